"""keelson upgrade with a signed release."""
import re
from pathlib import Path

from cluster.cluster import DATA, Cluster, keelson, refused
from cluster.machines import Machine
from harness import signing

PROGRAMS = f"{DATA}/programs"
ARCHIVE = "keelson-2-linux.tar.gz"
# It notes each call. Meanwhile somebody who can write to the folder replaces the archive.
TAR = f"""#!/bin/sh
touch /root/unpacked; mv /root/new/{ARCHIVE} /root/verified; cp /root/small/{ARCHIVE} /root/new
exec /bin/tar "$@"
"""


def inside(machine: Machine, path: Path) -> str:
    return str(path).removeprefix(machine.disk)


def state(machine: Machine) -> str:
    return machine.sh(f"ls {PROGRAMS}; readlink {PROGRAMS}/current; find {DATA}/backups -name '*upgrade*'; "
                      "test ! -e /root/unpacked")


def refusals(machine: Machine, private: Path, public: Path) -> None:
    """The archive is small and has no programs, so it is refused for that once it has been verified."""
    home = Path(machine.disk, "root")
    small, before = home / "small" / ARCHIVE, state(machine)
    signing.list_archive(small)
    for other_private, other_public in signing.usual_keys(home):
        signing.sign(other_private, small.parent)
        refused(machine, "not an unpacked archive", "upgrade", "--public-key", inside(machine, other_public),
                inside(machine, small))
    signing.sign(private, small.parent)
    machine.write("/usr/local/bin/tar", TAR)
    machine.sh("chmod +x /usr/local/bin/tar; mkfifo /root/pipe")
    for fault in signing.faults(home / "faults", small, public):
        refused(machine, re.escape(fault.error), "upgrade", "--force", f"--public-key={inside(machine, fault.key)}",
                inside(machine, fault.archive))
        assert state(machine) == before, fault
    key = f"--public-key={inside(machine, public)}"
    for cause, *words in (("is empty", "--public-key=", inside(machine, small)), ("cannot be verified", key),
                          ("only an archive", key, f"{PROGRAMS}/current"), ("only an archive", key, "/root/pipe")):
        refused(machine, cause, "upgrade", *words)
    assert state(machine) == before


def case_short_signed_upgrade(c: Cluster) -> None:
    machine = c.new_machine("s1")
    c.found(machine, "init", "--disable=ingress", "--disable=dns")
    # The next release has the same programs and one more file. It is not compressed, which saves time.
    machine.sh(f"""cd /root; mkdir -p new small keelson/share/keelson; echo 2 >keelson/share/keelson/mark
        tar -czf small/{ARCHIVE} keelson; tar -cf new/{ARCHIVE} keelson
        tar -rf new/{ARCHIVE} -C {PROGRAMS}/current --transform='s,^[.],keelson,' .""")
    home = Path(machine.disk, "root")
    private, public = signing.new_key(home / "key")
    signing.list_archive(home / "new" / ARCHIVE)
    signing.sign(private, home / "new")
    refusals(machine, private, public)

    words = ("upgrade", "--public-key", inside(machine, public), f"/root/new/{ARCHIVE}")
    said = keelson(machine, *words)
    assert "Verified" in said and "Upgraded" in said, said
    assert machine.run("cat", f"{PROGRAMS}/current/share/keelson/mark") == "2\n"
    assert len(machine.run("ls", PROGRAMS).split()) == 3, "only the two versions and the link may be left"

    # The second time, the version is there already, but its files have changed.
    machine.sh(f"rm /usr/local/bin/tar; mv /root/verified /root/new/{ARCHIVE}")
    machine.write(f"{PROGRAMS}/current/share/keelson/mark", "3\n")
    refused(machine, "mark is not as in the archive", *words)
    machine.write(f"{PROGRAMS}/current/share/keelson/mark", "2\n")
    assert "runs this version already" in keelson(machine, *words)
