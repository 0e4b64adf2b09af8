"""A virtual machine with Debian's own kernel, for what the kernel of this machine lacks. It sees the files of this machine,
and what it writes is gone with it. A `Board` has a disk of its own instead.

The kernel comes from a package linux-image-*, installed or only unpacked:
  apt-get download linux-image-6.1.0-NN-amd64 && dpkg-deb -x linux-image-*.deb FOLDER
"""
from __future__ import annotations

import contextlib
import glob
import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator

FOLDERS = ("/", "/usr/local/share/keelson/kernel")
# What no other module names although it needs it, and what shows this machine's files.
_ALWAYS = ("crc32c_generic", "virtio_pci", "9pnet_virtio", "9p", "overlay")
# Programs start several times faster so: a second processor costs more than it gives, and code at a random address is
# translated again each time.
_EMULATED = ["-accel", "tcg", "-cpu", "Nehalem"]
_EMULATED_SETTINGS = "norandmaps tsc=reliable clocksource=tsc init_on_alloc=0 preempt=none"
_SETTINGS = "console=ttyS0 quiet loglevel=3 panic=-1 no_timer_check mitigations=off"
_LOAD = """#!/bin/busybox sh
export PATH=/bin
busybox mount -t proc proc /proc
for module in $(busybox cat /modules); do
    busybox insmod /lib/$module || echo "insmod $module failed"
done
"""
_MOUNTS = """busybox mkdir -p /files /changes /root
busybox mount -t 9p -o trans=virtio,version=9p2000.L,msize=512000,cache=loose,ro files /files
busybox mount -t tmpfs tmpfs /changes
busybox mkdir /changes/up /changes/work
busybox mount -t overlay -o lowerdir=/files,upperdir=/changes/up,workdir=/changes/work overlay /root
busybox mount -t proc proc /root/proc
busybox mount -t sysfs sysfs /root/sys
busybox mount -t devtmpfs devtmpfs /root/dev
busybox mkdir -p /root/dev/shm /root/dev/pts
busybox mount -t tmpfs tmpfs /root/dev/shm
busybox mount -t tmpfs tmpfs /root/run
busybox ip link set lo up
"""
_RUN = """busybox chroot /root /bin/sh -c "$(busybox cat /command)"
echo "status $?"
busybox sync
busybox poweroff -f
"""
# With systemd as process 1, which mounts cgroup v2; a disk for what tests write; modules on demand, apart from
# those that kube-proxy and the runtime expect a distribution to have loaded.
_BOOT = """set -e
busybox cp /command /root/run/command
busybox mkdir /disk
busybox mount -t ext4 -o nobarrier /root/dev/vda /disk
busybox chmod 1777 /disk
busybox chroot /root /bin/sh -ec '
rm -f /.dockerenv
: >/etc/fstab
mkdir -p /lib/modules /run/lock /run/systemd/system
mount --bind {kernel}/kernel {modules}/{version}/kernel
mount --rbind {modules} /lib/modules
cat >/run/systemd/system/command.service <<END
[Unit]
DefaultDependencies=no
Wants=systemd-journald.service
SuccessAction=poweroff-immediate
FailureAction=poweroff-immediate
[Service]
Type=oneshot
ExecStartPre=/sbin/modprobe --all br_netfilter nf_conntrack tun
ExecStart=/bin/sh -c "sh /run/command; echo status \\$\\$?"
StandardOutput=tty
TasksMax=infinity
END'
busybox mount --bind /disk /root/var/tmp
busybox umount /root/proc /root/sys /proc
exec busybox switch_root /root /lib/systemd/systemd --unit=command.service --show-status=no
"""
_FROM_DISK = """set -e
busybox mkdir -p /root /dev
busybox mount -t devtmpfs devtmpfs /dev
busybox mount -t ext4 /dev/vda /root
busybox ip address add 10.0.2.15/24 dev eth0
busybox ip link set eth0 up
busybox ip route add default via 10.0.2.2
busybox umount /proc
exec busybox switch_root /root /lib/systemd/systemd --show-status=no
"""
_SHELL = """[Service]
ExecStart=/bin/sh -c 'exec <>/dev/ttyS1 >&0 2>&0; stty raw -echo; echo status 0; cat | sh'
Environment=HOME=/root SYSTEMD_COLORS=0 SYSTEMD_PAGER=
"""


def _find_kernel(folder: str) -> tuple[str, str] | None:
    """The newest image in it that has its modules, and their folder."""
    for image in sorted(glob.glob(f"{folder}/boot/vmlinuz-*"), reverse=True):
        version = image.rsplit("vmlinuz-", 1)[1]
        for modules in (f"{folder}/lib/modules/{version}", f"{folder}/usr/lib/modules/{version}"):
            if glob.glob(f"{modules}/kernel/fs/9p/9p.ko*"):
                return image, modules
    return None


def _folders() -> tuple[str, ...]:
    own = os.environ.get("KEELSON_KERNEL")
    return (own,) if own else FOLDERS


def _is_emulated() -> bool:
    """Some machines offer KVM without the processor's support. An ordinary kernel does not boot there in any useful time."""
    with open("/proc/cpuinfo", encoding="ascii", errors="replace") as file:
        has_support = re.search(r"^flags\s*:.* (vmx|svm)\b", file.read(), re.M)
    return bool(os.environ.get("KEELSON_EMULATE")) or not has_support or not os.access("/dev/kvm", os.W_OK)


def missing() -> str:
    """What this machine lacks for it, or ""."""
    lacks = [program for program in ("qemu-system-x86_64", "busybox", "xz") if shutil.which(program) is None]
    if not any(_find_kernel(folder) for folder in _folders()):
        lacks.append("a kernel of Debian (linux-image-amd64, or KEELSON_KERNEL=FOLDER with an unpacked one)")
    return ", ".join(lacks)


class _Modules:
    """Files of modules, with those that they need before them."""

    def __init__(self, folder: str) -> None:
        self._paths = {}
        for path in glob.glob(f"{folder}/kernel/**/*.ko*", recursive=True):
            self._paths[os.path.basename(path).split(".ko")[0].replace("-", "_")] = path
        self.files: dict[str, bytes] = {}

    def add(self, pattern: str) -> None:
        names = [name for name in self._paths if re.fullmatch(pattern, name)]
        for name in sorted(names):
            if f"{name}.ko" not in self.files:
                self._add_file(name)

    def _add_file(self, name: str) -> None:
        with open(self._paths[name], "rb") as f:
            content = f.read()
        if self._paths[name].endswith(".xz"):
            content = subprocess.run(["xz", "-dc"], input=content, capture_output=True, check=True).stdout
        needs = re.search(rb"\0depends=([^\0]*)\0", content)
        for other in needs[1].decode().split(",") if needs else []:
            if other.replace("-", "_") in self._paths:
                self.add(other.replace("-", "_"))
        self.files[f"{name}.ko"] = content


def _pack(folder: str, modules: _Modules, start: str, command: str, busybox: str) -> str:
    """The first files that the machine sees, as an archive."""
    root = f"{folder}/root"
    for name in ("bin", "lib", "proc"):
        os.makedirs(f"{root}/{name}")
    shutil.copy(busybox, f"{root}/bin/busybox")
    for name, content in modules.files.items():
        with open(f"{root}/lib/{name}", "wb") as f:
            f.write(content)
    for name, text in (("init", _LOAD + start), ("modules", "\n".join(modules.files)), ("command", command)):
        with open(f"{root}/{name}", "w", encoding="utf-8") as f:
            f.write(text)
    os.chmod(f"{root}/init", 0o755)
    with open(f"{folder}/initrd", "wb") as f:
        subprocess.run(["sh", "-c", "find . | busybox cpio -o -H newc"], cwd=root, stdout=f, stderr=subprocess.DEVNULL,
                       check=True)
    return f"{folder}/initrd"


def _prepare_boot(folder: str, kernel: str, root: str) -> str:
    """The disk and the index of the modules in `kernel`. Returns the end of the first program."""
    version = os.path.basename(kernel)
    index = f"{folder}/lib/modules/{version}"
    shutil.copytree(kernel, index, ignore=lambda *_: ["kernel"])
    os.symlink(f"{kernel}/kernel", f"{index}/kernel")
    subprocess.run(["depmod", "--basedir", folder, version], check=True)
    os.remove(f"{index}/kernel")
    os.mkdir(f"{index}/kernel")
    subprocess.run(["mkfs.ext4", "-q", "-O", "^has_journal", f"{folder}/disk", "8G"], check=True, stdout=subprocess.DEVNULL)
    return _BOOT.format(modules=os.path.dirname(index).removeprefix(root), kernel=kernel.removeprefix(root), version=version)


def run(command: list[str], modules: tuple[str, ...] = (), timeout_s: float = 600, memory_mib: int = 2048,
        systemd: bool = False, prefix: str = "", selinux: bool = False, emulated_cpus: int = 1, root: str = "") -> int:
    """Runs a command there, as root, and shows what it prints. `modules`: patterns of those that it needs; with `systemd`,
    which needs kmod and e2fsprogs, they are loaded on demand and /var/tmp is a disk. `prefix` starts each line. Returns
    its status. With `selinux` the kernel has that instead of AppArmor, without a policy. `root` is a folder that it sees
    instead of this machine's files, with a kernel and busybox for amd64 or arm64."""
    found = next(kernel for kernel in map(_find_kernel, (root,) if root else _folders()) if kernel)
    busybox = f"{root}/bin/busybox" if root else shutil.which("busybox") or ""
    needed = _Modules(found[1])
    for pattern in (*_ALWAYS, *modules, *(("ext4", "virtio_blk") if systemd else ())):
        needed.add(pattern)
    status = None
    with tempfile.TemporaryDirectory(prefix="keelson-machine-", dir=root or None) as folder:
        text = (f"export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin; "
                f"cd {shlex.quote('/' if root else os.getcwd())} && exec {shlex.join(command)} 2>&1")
        start = _prepare_boot(folder, found[1], root) if systemd else _RUN
        disk = ["-drive", f"file={folder}/disk,format=raw,if=virtio,cache=unsafe"] if systemd else []
        processor = ["-accel", "kvm", "-cpu", "max", "-smp", str(min(os.cpu_count() or 1, 4))]
        settings = _SETTINGS
        qemu = "qemu-system-x86_64"
        if found[0].endswith("arm64"):
            # Its clock counts instructions, so the programs' timeouts do not depend on how fast the emulator is.
            qemu, processor = "qemu-system-aarch64", ["-machine", "virt", "-cpu", "cortex-a72", "-icount", "shift=0"]
            settings = f"{settings.replace('ttyS0', 'ttyAMA0')} norandmaps init_on_alloc=0 cryptomgr.notests"
        elif _is_emulated():
            # Likewise, with one processor. Otherwise other work on this machine would make timeouts expire there.
            clock = ["-icount", "shift=0"] if emulated_cpus == 1 else []
            processor = [*_EMULATED, *clock, "-smp", str(emulated_cpus)]
            settings += f" {_EMULATED_SETTINGS} cryptomgr.notests"
        if selinux:
            settings += " security=selinux"
        machine = subprocess.Popen(
            ["timeout", str(timeout_s), qemu, *processor, *disk, "-m", str(memory_mib),
             "-display", "none", "-serial", "stdio", "-no-reboot", "-nic", "none",
             "-virtfs", f"local,path={root}/,mount_tag=files,security_model=none,readonly=on,multidevs=remap",
             "-kernel", found[0], "-initrd", _pack(folder, needed, _MOUNTS + start, text, busybox),
             "-append", settings],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, errors="replace")
        assert machine.stdout
        for line in machine.stdout:
            if match := re.match(r"status (\d+)\s*$", line):
                status = int(match[1])
            else:
                sys.stdout.write(prefix + line.rstrip("\r\n") + "\n")
                sys.stdout.flush()
        machine.wait()
    if status is None:
        raise RuntimeError("the machine ended before the command did")
    return status


class Board:
    """One core, and a slow disk with a copy of `root`, which has systemd and kmod. The kernel's modules are added to `root`.
    Its network leads nowhere; `ports` maps ports of this machine's loopback to its own."""

    # An SD card.
    THROTTLE = {"bps-read": 20_000_000, "bps-write": 10_000_000, "iops-read": 1500, "iops-write": 100}

    def __init__(self, folder: str, root: str, memory_mib: int, ports: dict[int, int]) -> None:
        image, modules = next(kernel for kernel in map(_find_kernel, _folders()) if kernel)
        version, needed = os.path.basename(modules), _Modules(modules)
        needed.add("crc32c_generic|ext4|virtio_(pci|blk|net)")
        shutil.copytree(modules, f"{root}/lib/modules/{version}", symlinks=True,
                        ignore=shutil.ignore_patterns("gpu", "media", "sound", "wireless", "ethernet", "scsi"))
        subprocess.run(["depmod", "--basedir", root, version], check=True)
        with open(f"{root}/etc/systemd/system/shell.service", "w", encoding="ascii") as f:
            f.write(_SHELL)
        os.symlink("../shell.service", f"{root}/etc/systemd/system/multi-user.target.wants/shell.service")
        # QEMU throttles by the real clock, against which that of a busy emulated machine is slow. So services are limited by both.
        with open(f"{root}/etc/systemd/system/system.slice", "w", encoding="ascii") as f:
            f.write(f"[Slice]\nIOReadBandwidthMax=/dev/vda {self.THROTTLE['bps-read']}\n"
                    f"IOReadIOPSMax=/dev/vda {self.THROTTLE['iops-read']}\n")
        subprocess.run(["mkfs.ext4", "-q", "-d", root, f"{folder}/disk", "4G"], check=True, stdout=subprocess.DEVNULL)
        processor, settings = ["-accel", "kvm", "-cpu", "max"], f"{_SETTINGS} systemd.mask=getty.target systemd.getty_auto=no"
        if _is_emulated():  # a billion instructions make a second of its clock
            processor, settings = [*_EMULATED, "-icount", "shift=0"], f"{settings} {_EMULATED_SETTINGS} cryptomgr.notests"
        throttle = "".join(f",throttling.{name}={most}" for name, most in self.THROTTLE.items())
        forwards = "".join(f",hostfwd=tcp:127.0.0.1:{outer}-:{inner}" for outer, inner in ports.items())
        self._command = ["qemu-system-x86_64", *processor, "-m", str(memory_mib), "-display", "none", "-serial", "stdio",
                         "-drive", f"file={folder}/disk,format=raw,if=virtio,cache=unsafe{throttle}",
                         "-nic", f"user,model=virtio-net-pci,restrict=on,ipv6=off{forwards}", "-kernel", image,
                         "-initrd", _pack(folder, needed, _FROM_DISK, "", shutil.which("busybox") or ""), "-append", settings]

    @contextlib.contextmanager
    def powered(self, timeout_s: float) -> Iterator[None]:
        """The timeout is for each boot and command."""
        ours, theirs = socket.socketpair()
        ours.settimeout(timeout_s)
        self._shell, self._answers = ours, ours.makefile(errors="replace")
        command = [*self._command, "-chardev", f"socket,id=shell,fd={theirs.fileno()}", "-serial", "chardev:shell"]
        with ours, subprocess.Popen(command, stdin=subprocess.DEVNULL, pass_fds=[theirs.fileno()]) as qemu:
            theirs.close()
            try:
                self._ask("")
                yield
            finally:
                qemu.kill()

    def _ask(self, script: str) -> str:
        self._shell.sendall(script.encode())
        output = ""
        for line in self._answers:
            if match := re.fullmatch(r"status (\d+)\n", line):
                assert match[1] == "0", f"{script}{output}{line}"
                return output.strip()
            output += line
        raise RuntimeError("the machine ended before the command did")

    def sh(self, script: str) -> str:
        return self._ask(f"({script}) </dev/null; printf '\\nstatus %d\\n' $?\n")

    def reboot(self) -> None:
        self._ask("systemctl reboot\n")
