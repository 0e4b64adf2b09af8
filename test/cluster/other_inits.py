"""The disks of test machines without systemd. Both kinds have busybox's init, which starts OpenRC as on Alpine.

"busybox" has nothing else: no C library, machine ID, /etc/hosts or users, no mounted cgroups, and /run on its disk.
"""
import pathlib
import shutil

from harness.network import run
from images import BUSYBOX

OPENRC_PACKAGES = "openrc,nftables"
BOOTED = "/dev/booted"
INITTAB = {"busybox": "", "openrc": "::sysinit:/sbin/openrc sysinit\n::sysinit:/sbin/openrc boot\n::wait:/sbin/openrc default\n"
                                    "::shutdown:/sbin/openrc shutdown\n"}


def prepare(disk: pathlib.Path, init: str) -> None:
    """For OpenRC, the disk has Debian already."""
    if init == "busybox":
        for folder in ("bin", "dev", "etc/default", "mnt", "proc", "root", "run", "sys", "tmp", "usr/local", "var/lib", "var/log"):
            (disk / folder).mkdir(parents=True)
        for applet in set(run(BUSYBOX, "--list").split()) - {"busybox"}:
            (disk / "bin" / applet).symlink_to("busybox")
    else:
        # Debian's services would set the clock and cgroups of the real machine.
        for service in list(disk.glob("etc/runlevels/*/*")):
            service.unlink()
    shutil.copy(BUSYBOX, disk / "bin/busybox")
    (disk / "etc/inittab").write_text(f"::sysinit:/bin/hostname -F /etc/hostname\n{INITTAB[init]}::once:/bin/touch {BOOTED}\n")
