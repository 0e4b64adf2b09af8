"""Keys, signed releases and their faults, for the tests of install.sh and keelson upgrade."""
import hashlib
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

SIGN = Path(__file__).resolve().parents[2] / "tools/sign"
PUBLIC = "openssl pkey -in private -pubout -out public"
P256 = f"openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out private; {PUBLIC}"
USUAL = (
    P256,
    "openssl ecparam -name secp384r1 -genkey -out private; openssl ec -in private -pubout -out public",
    "openssl genrsa -out private 2048; openssl rsa -in private -pubout -out public",
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-521 -nodes -subj /CN=a -keyout private -out certificate; "
    "openssl x509 -in certificate -pubkey -noout >public",
    f"{P256}; sed -i -e '1i The key of our releases' -e 's/$/\\r/' public",  # from a web page, by way of Windows
)
SSH = "ssh-keygen -q -t ecdsa -m PEM -N '' -f private; ssh-keygen -e -m PKCS8 -f private.pub >public"


class Fault(NamedTuple):
    archive: Path
    key: Path
    error: str


def new_key(folder: Path, command: str = P256) -> tuple[Path, Path]:
    """The private and the public key."""
    folder.mkdir(parents=True)
    subprocess.run(["sh", "-ec", command], cwd=folder, check=True, capture_output=True)
    return folder / "private", folder / "public"


def usual_keys(work: Path) -> Iterator[tuple[Path, Path]]:
    for number, command in enumerate(USUAL + ((SSH,) if shutil.which("ssh-keygen") else ())):
        yield new_key(work / f"key {number}", command)


def sign(private: Path, folder: Path, error: str = "") -> subprocess.CompletedProcess[str]:
    done = subprocess.run([SIGN, private, folder], capture_output=True, text=True, check=False)
    assert done.returncode == (1 if error else 0) and error in done.stderr, done
    return done


def list_archive(archive: Path) -> None:
    with archive.open("rb") as file:
        archive.with_name("SHA256SUMS").write_text(f"{hashlib.file_digest(file, 'sha256').hexdigest()}  {archive.name}\n")


def stand_in(folder: Path, program: str, command: str) -> Path:
    """A folder for the PATH, whose `program` runs the command before it does its work."""
    folder.mkdir(exist_ok=True)
    (folder / program).write_text(f'#!/bin/sh\n{command}\nexec {shutil.which(program)} "$@"\n')
    (folder / program).chmod(0o755)
    return folder


def faults(work: Path, good: Path, key: Path) -> Iterator[Fault]:
    """`good` is a small archive that `key` verifies. Each fault is valid until the next one is asked for."""
    folder = work / "release"
    archive, sums, signature = folder / good.name, folder / "SHA256SUMS", folder / "SHA256SUMS.sig"

    def restore() -> None:
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        for path in archive, sums, signature:
            shutil.copy(good.with_name(path.name), path)

    restore()
    other_private, other_public = new_key(work / "other")
    edwards = new_key(work / "edwards", f"openssl genpkey -algorithm ed25519 -out private; {PUBLIC}")[1]
    (work / "cut").write_text(key.read_text()[:80])
    for path, error in ((other_public, "is not a signature"), (edwards, "is not a signature"),
                        (other_private, "is not a public key"),
                        (work / "cut", "is not a public key"), (Path(os.devnull), "is not a public key"),
                        (work / "absent", "cannot read"), (work, "cannot read"), (Path("/dev/zero"), "larger than 1 MiB")):
        yield Fault(archive, path, error)

    for damaged in b"", signature.read_bytes()[:-1]:
        signature.write_bytes(damaged)
        yield Fault(archive, key, "is not a signature")
    for path in signature, sums:
        restore()
        path.unlink()
        yield Fault(archive, key, "copy it together with the archive")

    restore()
    archive.write_bytes(good.read_bytes() + b"\0")
    yield Fault(archive, key, "does not match")
    for name in f"a-{good.name}", good.name[1:], f"a\n{sums.read_text()}{good.name}":
        yield Fault(Path(shutil.copy(archive, folder / name)), key, "is not listed")
    list_archive(archive)
    yield Fault(archive, key, "is not a signature")
    sign(other_private, folder)
    yield Fault(archive, key, "is not a signature")
