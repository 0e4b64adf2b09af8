"""The ways in which Keelson gets onto a test machine. None needs a network."""
import glob
import os
import pathlib
import shutil

from bundle import RUNTIME, RUNTIME_FOLDER
from cluster.machines import Machine
from harness.network import run
from harness.runner import Skip
from oci_archive import libraries

PROGRAMS = ("keelson", "keelson-cni", "kube-apiserver", "kube-controller-manager", "kube-dns", "kube-proxy", "kube-scheduler",
            "kubelet", "kvctl", "kvstored")
SHIM = "containerd-shim-keelson-v1"
PACKAGES = ("keelson", "kvstored", "kvctl")


def from_build(machine: Machine, build: str) -> None:
    """For development: copies a build directory's programs and data, and the included runtime, to /usr/local."""
    files = {f"bin/{name}": f"{build}/bin/{name}" for name in PROGRAMS if os.path.exists(f"{build}/bin/{name}")}
    files |= {f"libexec/keelson/{name}": f"{RUNTIME_FOLDER}/programs/{name}" for name in RUNTIME}
    if os.path.exists(f"{build}/bin/{SHIM}"):
        files[f"libexec/keelson/{SHIM}"] = f"{build}/bin/{SHIM}"
    for library in {library for program in files.values() for library in libraries(program)}:
        if machine.init_system == "busybox":
            machine.copy_in(library, library)
        elif not os.path.lexists(machine.disk + library):
            files[f"lib/{os.path.basename(library)}"] = library
    for folder, _, names in os.walk(f"{build}/share", followlinks=True):
        files |= {os.path.relpath(f"{folder}/{name}", build): f"{folder}/{name}" for name in names}
    for path, source in files.items():
        target = pathlib.Path(machine.disk, "usr/local", path)
        target.parent.mkdir(parents=True, exist_ok=True)
        target.unlink(missing_ok=True)
        shutil.copy(source, target)
    if machine.init_system != "busybox":
        machine.run("ldconfig")


def only(pattern: str) -> str:
    """The one file that matches; ARCH stands for this machine's architecture."""
    found = glob.glob(pattern.replace("ARCH", run("dpkg", "--print-architecture").strip()))
    assert len(found) == 1, f"expected one {pattern}, found {found}"
    return found[0]


def packages_in(folder: str) -> list[str]:
    return [only(f"{folder}/{name}_*_ARCH.deb") for name in PACKAGES]


def from_packages(machine: Machine, folder: str) -> None:
    for package in packages_in(folder):
        machine.copy_in(package, f"/tmp/packages/{os.path.basename(package)}")
    # apt-get spends seconds on four checksums of each package before it calls dpkg, so only the first server uses it.
    command = "apt-get install --yes" if machine.name == "s1" else "dpkg --install"
    machine.sh(f"cd /tmp/packages; trap 'rm -r /tmp/packages' EXIT; {command} ./*.deb")


def from_archive(machine: Machine, archive: str) -> None:
    machine.copy_in(archive, "/tmp/archive")
    machine.sh("mkdir /tmp/unpacked; tar -xzf /tmp/archive -C /tmp/unpacked; /tmp/unpacked/*/install.sh; "
               "rm -r /tmp/archive /tmp/unpacked")


def archive_of(source: str) -> str:
    if os.path.isfile(source):
        return source
    if not glob.glob(f"{source}/keelson-*.tar.gz"):
        raise Skip(f"{source} has no archive")
    return only(f"{source}/keelson-*-linux-ARCH.tar.gz")


def is_build(source: str) -> bool:
    return os.path.exists(f"{source}/bin/keelson")


def package(build: str, folder: str, kind: str) -> str:
    run(str(pathlib.Path(__file__).resolve().parents[2] / "tools/package"), "--quick", build, folder, kind)
    return folder


def install(machine: Machine, source: str) -> None:
    """`source` is a build directory, a directory of packages or an archive."""
    if os.path.isfile(source):
        from_archive(machine, source)
    elif is_build(source):
        from_build(machine, source)
    elif machine.init_system == "busybox":
        from_archive(machine, archive_of(source))
    else:
        from_packages(machine, source)
