"""Test machines: sets of namespaces with systemd as init on a fresh Debian, in two subnets behind a router with no way out.

A lab is a directory and a keeper process, the init of the namespaces that hold all machines, their disks and the router.
All state is in the directory, so another process can open a running lab by its name.
"""
from __future__ import annotations

import contextlib
import ctypes
import fcntl
import glob
import os
import pathlib
import shutil
import signal
import socket
import struct
import subprocess
import sys
import time
import uuid
import zlib
from collections.abc import Collection, Iterator

from cluster import debian, other_inits
from cluster import surroundings as around
from harness import network
from harness.processes import wait_until
from harness.runner import Skip, absent
from real_node import CGROUPS, make_cgroups, remove_cgroups

HERE = os.path.dirname(os.path.abspath(__file__))
LABS = "/var/tmp/keelson-lab-"
SUBNETS = ("192.168.81", "192.168.82")
CLIENT = "192.168.83.2"
STEP_S = float(os.environ.get("KEELSON_STEP_S", "180"))
# These reach the real machine's clock, kernel, kernel log and audit.
DROPPED = "-sys_time,-sys_module,-sys_rawio,-syslog,-audit_control,-audit_read,-mac_admin,-wake_alarm"
PROFILES = "LLVM_PROFILE_FILE=/dev/shm/%m%c.profraw"  # see boot
ENVIRONMENT = ("PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/bin", "HOME=/root", "DEBIAN_FRONTEND=noninteractive",
               PROFILES)
SANITIZERS = "ASAN_OPTIONS=quarantine_size_mb=16:malloc_context_size=6"  # a lab runs some thirty servers
MASKED = ("console-getty.service", "getty.target", "timers.target", "systemd-journald-audit.socket", "dev-hugepages.mount",
          "sys-fs-fuse-connections.mount", "firewalld.service")
FILES = {"etc/systemd/journald.conf": "[Journal]\nStorage=persistent\nReadKMsg=no\nAudit=no\nRateLimitBurst=0\nSystemMaxUse=128M\n",
         "etc/systemd/system.conf": f"[Manager]\nDefaultEnvironment={SANITIZERS} {PROFILES.replace('%', '%%')}\nShowStatus=no\n"}
NETWORK = f"""link set lo up
link add lan0 up type bridge
link add lan1 up type bridge
link set lan0 address 02:00:00:00:00:01
link set lan1 address 02:00:00:00:00:02
address add {SUBNETS[0]}.1/24 dev lan0
address add {SUBNETS[1]}.1/24 dev lan1
link add client up type veth peer name eth0 netns {{client}}
address add 192.168.83.1/24 dev client
"""
CLIENT_NETWORK = f"link set lo up\nlink set eth0 up\naddress add {CLIENT}/24 dev eth0\nroute add default via 192.168.83.1\n"
Result = subprocess.CompletedProcess[str]


def missing(release: int = 12) -> str:
    """What this machine lacks for a lab, or ""."""
    return network.missing("nsenter", "cc") or debian.missing(release) or (
        "" if any(os.access(path, os.W_OK) for path in (f"{CGROUPS}/cgroup.procs", f"{CGROUPS}/systemd/tasks"))
        else "writable cgroups")


def execute(command: list[str], stdin: str = "", check: bool = True, timeout_s: float = 3 * STEP_S) -> Result:
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, errors="replace", check=False, timeout=timeout_s)
    if check and done.returncode != 0:
        shown = command[command.index(SANITIZERS) + 1:] if SANITIZERS in command else command
        raise AssertionError(f"{' '.join(shown)}: exit status {done.returncode}\n{done.stdout[-4000:]}{done.stderr[-4000:]}")
    return done


def _running(record: str) -> int:
    """The process whose /proc/PID/stat was copied to this file, or 0 if it has ended."""
    try:
        then = pathlib.Path(record).read_text(encoding="ascii")
        pid = int(then.split()[0])
        now = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rsplit(")", 1)[1].split()
    except (OSError, IndexError):
        return 0
    return pid if now[19] == then.rsplit(")", 1)[1].split()[19] and now[0] != "Z" else 0


def _remove(folder: str) -> None:
    for machine in glob.glob(f"{folder}/machines/*"):
        name = f"{os.path.basename(folder)}-{os.path.basename(machine)}"
        wait_until(lambda: remove_cgroups(name), STEP_S, f"the end of the processes in {name}")
    shutil.rmtree(folder)


def _remove_if_abandoned(folder: str) -> None:
    with contextlib.suppress(FileNotFoundError, BlockingIOError):
        held = os.open(folder, os.O_RDONLY)
        try:
            fcntl.flock(held, fcntl.LOCK_EX | fcntl.LOCK_NB)
            _remove(folder)
        finally:
            os.close(held)


def keep(folder: str, detached: bool) -> None:
    """The keeper's parent, which removes the lab once the keeper is killed or, unless `detached`, standard input ends."""
    script = f'read -r status </proc/self/stat; echo "$status" >"$0/keeper"; {"sleep infinity" if detached else "cat"}; exit'
    subprocess.run(["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", script, folder], check=False)
    _remove(folder)


class Lab:
    def __init__(self, name: str = "") -> None:
        self.folder = LABS + (name or uuid.uuid4().hex[:8])
        self._parent: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Lab:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    @property
    def keeper(self) -> int:
        return _running(f"{self.folder}/keeper")

    def start(self, detached: bool = False) -> None:
        """Unless `detached`, the lab ends with this process, however that ends."""
        with open(f"{LABS[:-1]}.lock", "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            for other in glob.glob(f"{LABS}*"):  # left if the keeper's parent was killed too
                _remove_if_abandoned(other)
            os.mkdir(self.folder, 0o700)
            held = os.open(self.folder, os.O_RDONLY)
            fcntl.flock(held, fcntl.LOCK_EX)
        self._parent = subprocess.Popen(
            [sys.executable, f"{HERE}/lab", "keep", self.folder, *(["--detached"] if detached else [])], stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, pass_fds=[held], start_new_session=True, cwd="/")
        os.close(held)
        wait_until(lambda: self.keeper, STEP_S, "the lab's keeper")
        client = f"{self.folder}/client"
        pathlib.Path(client).touch()
        # Not unshare --net=FILE: it would look up its process ID in the real machine's /proc.
        self.run("unshare", "--net", "mount", "--bind", "/proc/self/ns/net", client)
        assert not os.path.samefile(self.client, "/proc/self/ns/net")
        self.run("ip", "-batch", "-", stdin=NETWORK.format(client=client))
        self.run("nsenter", f"--net={client}", "ip", "-batch", "-", stdin=CLIENT_NETWORK)
        self.run("tee", "/proc/sys/net/ipv4/ip_forward", stdin="1")

    def stop(self) -> None:
        if keeper := self.keeper:
            os.kill(keeper, signal.SIGKILL)
        if self._parent is not None:
            self._parent.communicate()
        wait_until(lambda: not os.path.exists(self.folder), STEP_S, "the removal of the lab")

    def enter(self) -> list[str]:
        """The beginning of a command that runs on the router, with this machine's programs and the machines' disks."""
        if not (keeper := self.keeper):
            raise RuntimeError(f"the lab {self.folder.removeprefix(LABS)} is not running")
        return ["nsenter", f"--target={keeper}", "--net", "--mount", "--pid", "--"]

    def run(self, *command: str, stdin: str = "") -> str:
        return execute([*self.enter(), *command], stdin).stdout

    @property
    def client(self) -> str:
        """The network namespace of a host outside both subnets."""
        return f"/proc/{self.keeper}/root{self.folder}/client"

    def on_client(self) -> list[str]:
        """The beginning of a command that runs there, with this machine's files."""
        return ["nsenter", f"--net={self.client}", "--"]

    @contextlib.contextmanager
    def as_client(self) -> Iterator[None]:
        """Sockets and threads that this thread makes meanwhile are the client's."""
        setns = ctypes.CDLL(None, use_errno=True).setns
        with open("/proc/thread-self/ns/net", "rb") as home, open(self.client, "rb") as there:
            if setns(there.fileno(), network.CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), "setns")
            try:
                yield
            finally:
                setns(home.fileno(), network.CLONE_NEWNET)

    def connect(self, address: str, port: int, timeout_s: float) -> socket.socket:
        with self.as_client():
            return socket.create_connection((address, port), timeout_s)

    def machines(self) -> list[Machine]:
        return [Machine(self, os.path.basename(path)) for path in sorted(glob.glob(f"{self.folder}/machines/*"))]

    def add(self, name: str, address: str, release: int = 12, disk_mib: int = 4096, movable_clock: bool = False,
            surroundings: Collection[str] = (), init: str = "systemd", packages: str = "") -> Machine:
        """Makes and boots a machine. Its disk is in memory, or with `disk_mib` 0 a directory of the real disk. It has its own
        copy of every file, so hard links work and no page is shared with another machine. For `init`, see other_inits."""
        chosen = [around.ALL[each] for each in surroundings]
        if lacks := absent(*(each.program for each in chosen if each.program)):
            raise Skip(f"this machine lacks {lacks}")
        packages = ",".join(filter(None, [*(each.packages for each in chosen), packages]))
        machine = Machine(self, name)
        root = f"{machine.folder}/root"
        os.makedirs(root)
        pathlib.Path(machine.folder, "surroundings").write_text(" ".join(surroundings), encoding="ascii")
        if disk_mib:
            self.run("mount", "-t", "tmpfs", "-o", f"size={disk_mib}m,mode=755", "disk", root)
        pathlib.Path(machine.folder, "init-system").write_text(f"{init}\n", encoding="ascii")
        files = {"etc/hostname": f"{name}\n", "etc/resolv.conf": "nameserver 192.168.83.1\n"}
        if init != "busybox":
            base = debian.PACKAGES if init == "systemd" else other_inits.OPENRC_PACKAGES
            self.run("cp", "-a", f"{debian.root(release, packages, base)}/.", root)
            files["etc/hosts"] = f"127.0.0.1 localhost\n127.0.1.1 {name}\n"
        if init == "systemd":
            files |= {**FILES, "etc/machine-id": f"{uuid.uuid4().hex}\n"}
        else:
            other_inits.prepare(pathlib.Path(machine.disk), init)
            files["etc/default/keelson"] = f"{SANITIZERS}\n{PROFILES}\n"
        if movable_clock:
            execute(["cc", "-O2", "-shared", "-fPIC", "-o", f"{machine.disk}/usr/lib/clock.so", f"{HERE}/clock.c"])
            pathlib.Path(machine.disk, "etc/clock-offset").write_bytes(struct.pack("q", self.clock_offset_s))
            files["etc/ld.so.preload"] = "/usr/lib/clock.so\n"
        for path, text in files.items():
            pathlib.Path(machine.disk, path).write_text(text, encoding="ascii")
        for unit in MASKED if init == "systemd" else ():
            os.symlink("/dev/null", f"{machine.disk}/etc/systemd/system/{unit}")
        machine.boot(address, vpn_delay_s=0)
        for script in (each.set_up for each in chosen if each.set_up):
            machine.sh(script)
        if "http-proxy" in surroundings:
            self._start_proxy()
        return machine

    def _start_proxy(self) -> None:
        config = pathlib.Path(self.folder, "proxy.conf")
        if not config.exists():
            config.write_text(around.PROXY_CONFIG % self.folder, encoding="ascii")
            self.run("sh", "-c", 'tinyproxy -c "$0" >/dev/null 2>&1', str(config))

    @property
    def clock_offset_s(self) -> int:
        offset = pathlib.Path(self.folder, "clock")
        return int(offset.read_text(encoding="ascii")) if offset.exists() else 0

    def now(self) -> float:
        """The machines' wall clock."""
        return time.time() + self.clock_offset_s

    def move_clock(self, seconds: int) -> None:
        """Of all machines at once; they need `movable_clock`."""
        offset_s = self.clock_offset_s + seconds
        pathlib.Path(self.folder, "clock").write_text(str(offset_s), encoding="ascii")
        for machine in self.machines():
            with open(f"{machine.disk}/etc/clock-offset", "r+b") as file:
                file.write(struct.pack("q", offset_s))


class Machine:
    def __init__(self, lab: Lab, name: str) -> None:
        self.lab = lab
        self.name = name
        self.folder = f"{lab.folder}/machines/{name}"
        self.cgroup = f"{os.path.basename(lab.folder)}-{name}"
        self._link = f"to-{name}"

    def __repr__(self) -> str:
        return self.name

    @property
    def disk(self) -> str:
        """Its root directory as this process sees it, also while it is off. Absolute symbolic links lead out of it."""
        return f"/proc/{self.lab.keeper}/root{self.folder}/root"

    @property
    def surroundings(self) -> list[str]:
        return pathlib.Path(self.folder, "surroundings").read_text(encoding="ascii").split()

    @property
    def address(self) -> str:
        """The one that the cluster should use."""
        return around.address(self.surroundings, self.lan_address)

    @property
    def lan_address(self) -> str:
        return pathlib.Path(self.folder, "address").read_text(encoding="ascii")

    @property
    def init_system(self) -> str:
        return pathlib.Path(self.folder, "init-system").read_text(encoding="ascii").strip()

    @property
    def init(self) -> int:
        """The process ID of its init, or 0 while it is off."""
        return _running(f"{self.folder}/init")

    def _set_address(self, address: str) -> tuple[str, str]:
        """Returns the bridge and the gateway."""
        subnet = address.rsplit(".", 1)[0]
        bridge = f"lan{SUBNETS.index(subnet)}"
        pathlib.Path(self.folder, "address").write_text(address, encoding="ascii")
        return bridge, f"{subnet}.1"

    def boot(self, address: str = "", vpn_delay_s: int = around.VPN_DELAY_S) -> None:
        """Returns when a user could log in; services may still be starting."""
        assert not self.init, f"{self} is running"
        self.power_off()
        bridge, gateway = self._set_address(address or self.lan_address)
        chosen = [around.ALL[name] for name in self.surroundings]
        for file, parts in ("router", [each.router for each in chosen]), ("network", [each.machine for each in chosen]):
            pathlib.Path(self.folder, file).write_text(around.script(self.lan_address, *parts), encoding="ascii")
        make_cgroups(self.cgroup)
        if os.path.exists(f"{CGROUPS}/unified/cgroup.procs"):
            os.mkdir(f"{CGROUPS}/unified/{self.cgroup}")
        # A cgroup would otherwise undo `nice`. The machine weighs as much as four processes.
        for path, normal in ((f"cpu/{self.cgroup}/cpu.shares", 1024), (f"{self.cgroup}/cpu.weight", 100)):
            if os.path.exists(f"{CGROUPS}/{path}"):
                pathlib.Path(CGROUPS, path).write_text(str(round(4 * normal / 1.25 ** os.nice(0))), encoding="ascii")
        mac = "02:01:" + zlib.crc32(self.name.encode()).to_bytes(4, "big").hex(":")
        log = pathlib.Path(self.folder, "console")
        with open(log, "wb") as console:
            subprocess.run([*self.lab.enter(), "setsid", "--fork", f"{HERE}/boot", self.folder, self.cgroup, bridge, self._link,
                            mac, self.lan_address, gateway, DROPPED], stdin=subprocess.DEVNULL, stdout=console, stderr=console,
                           check=True)

        def is_up() -> bool:
            assert self.init or not log.stat().st_size, f"{self} does not boot: {log.read_text(encoding='utf-8')}"
            if self.init_system != "systemd":
                return os.path.exists(f"/proc/{self.init}/root{other_inits.BOOTED}")
            return bool(self.init) and os.path.exists(f"/proc/{self.init}/root/run/systemd/private") and self.ask(
                "systemctl", "is-active", "systemd-user-sessions", "systemd-logind").stdout == "active\n" * 2
        wait_until(is_up, STEP_S, f"the boot of {self}", 0.1)
        if "late-vpn" in self.surroundings:
            self.start_vpn(vpn_delay_s)

    def start_vpn(self, delay_s: int = 0) -> None:
        """Does not wait for the delay."""
        script = around.script(self.lan_address, around.VPN_UP)
        self.inspect("sh", "-ec", f"(sleep {delay_s}; {script}) >/dev/null 2>&1 &" if delay_s else script)

    def stop_vpn(self) -> None:
        self.inspect("ip", "link", "delete", "vpn0")

    def power_off(self) -> None:
        """Nothing more reaches the wire. What was written but not synced is kept, unlike on real hardware."""
        execute([*self.lab.enter(), "ip", "link", "set", self._link, "nomaster"], check=False)
        if init := self.init:
            os.kill(init, signal.SIGKILL)
        wait_until(lambda: not self.init and remove_cgroups(self.cgroup), STEP_S, f"the end of {self}")
        execute([*self.lab.enter(), "ip", "link", "delete", self._link], check=False)

    def shut_down(self) -> None:
        self.ask("systemctl" if self.init_system == "systemd" else "busybox", "poweroff")
        wait_until(lambda: not self.init, STEP_S, f"the shutdown of {self}")
        self.power_off()

    def reboot(self) -> None:
        self.shut_down()
        self.boot()

    def destroy(self) -> None:
        self.power_off()
        execute([*self.lab.enter(), "umount", "--lazy", f"{self.folder}/root"], check=False)
        shutil.rmtree(self.folder)

    def change_address(self, address: str) -> None:
        """While it runs, as a DHCP client would."""
        old = self.lan_address
        bridge, gateway = self._set_address(address)
        self.lab.run("ip", "link", "set", self._link, "master", bridge)
        self.inspect("ip", "-batch", "-", stdin=f"address delete {old}/24 dev eth0\naddress add {address}/24 dev eth0\n"
                                                f"route replace default via {gateway}\n")

    def enter(self) -> list[str]:
        """The beginning of a command that runs there as root."""
        if not (init := self.init):
            raise RuntimeError(f"{self} is off")
        nsenter = ["nsenter", f"--target={init}", "--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup"]
        login = ["/usr/bin/setpriv", f"--bounding-set={DROPPED}", "/usr/bin/env", "-i", "--chdir=/root", *ENVIRONMENT,
                 *(variable for name in self.surroundings for variable in around.ALL[name].environment), SANITIZERS]
        return [*login, *nsenter, "--wdns=/root", "--"] if self.init_system == "busybox" else [*nsenter, "--", *login]

    def ask(self, *command: str, stdin: str = "") -> Result:
        """Runs a command there, whatever its exit status."""
        return execute([*self.enter(), *command], stdin, check=False)

    def run(self, *command: str, stdin: str = "") -> str:
        """Runs a command there, which must succeed. Returns its standard output."""
        try:
            return execute([*self.enter(), *command], stdin).stdout
        except AssertionError as error:
            raise AssertionError(f"on {self}: {error}") from None

    def sh(self, script: str) -> str:
        return self.run("sh", "-ec", script)

    def inspect(self, *command: str, stdin: str = "") -> str:
        """Runs a program of the real machine, such as ip, in the machine's network."""
        return execute(["nsenter", f"--target={self.init}", "--net", "--", *command], stdin).stdout

    def write(self, path: str, text: str) -> None:
        self.run("sh", "-ec", 'umask 022; mkdir -p "$(dirname "$0")"; rm -f "$0"; cat >"$0"', path, stdin=text)

    def copy_in(self, source: str, path: str) -> None:
        with open(source, "rb") as file:
            subprocess.run([*self.enter(), "sh", "-ec", 'mkdir -p "${0%/*}/"; rm -f "$0"; cat >"$0"; chmod "$1" "$0"', path,
                            f"{os.stat(source).st_mode & 0o777:o}"], stdin=file, check=True)

    def copy_out(self, path: str, target: str) -> None:
        with open(target, "wb") as file:
            subprocess.run([*self.enter(), "cat", path], stdout=file, check=True)

    def delay_syncs(self, milliseconds: int) -> None:
        """In the processes that have started since the first call."""
        delay = pathlib.Path(self.disk, "etc/sync-delay")
        if not delay.exists():
            delay.write_bytes(struct.pack("I", 0))
            execute(["cc", "-shared", "-fPIC", "-o", f"{self.disk}/usr/lib/slow.so", f"{HERE}/slow_disk.c"])
            self.sh("umask 022; echo /usr/lib/slow.so >>/etc/ld.so.preload")
        with open(delay, "r+b") as file:
            file.write(struct.pack("I", milliseconds))

    def processes_of_units(self) -> dict[str, str]:
        """The main process of each of Keelson's running services."""
        shown = self.run("systemctl", "show", "--property=Id,MainPID", "--state=running", "keelson-*.service")
        units = [dict(line.split("=") for line in unit.split()) for unit in shown.split("\n\n")]
        return {unit["Id"]: unit["MainPID"] for unit in units}

    def fill_disk(self) -> None:
        self.ask("sh", "-c", "cat /dev/zero >>/var/filler")

    def free_disk(self) -> None:
        self.run("rm", "/var/filler")

    def journal(self, *options: str) -> str:
        """Of all boots."""
        return self.ask("journalctl", "--no-pager", "--quiet", *options).stdout
