"""What is on a machine, to compare before `keelson init` and after `keelson reset`."""
import re
import shutil

from cluster.machines import Machine
from cluster.processes import processes

# Debian's own bookkeeping, the test's, and the lock of our commands, which cannot be removed while it is held.
IGNORED = re.compile(r"file (/var/log/(journal|apt)|/var/cache|/var/lib/(dpkg|apt|systemd)|/run/(systemd|openrc|log|credentials)|"
                     r"/(var/)?tmp/systemd-private|/root/)|(mount|cgroup) .*(/run/credentials|\.mount$|/systemd-[^/]*\.service)|"
                     r"process \(|file /run/keelson\.lock$|file /tmp/namespace-dev-\w+(/dev)?$")


def state(machine: Machine) -> set[str]:
    """A line for each process, rule, route, link, address, mount, cgroup, unit and file."""
    found = {
        "process": "\n".join(each.name for each in processes(machine)),
        "nftables": (machine.inspect if machine.init_system == "busybox" else machine.run)("nft", "--stateless", "list", "ruleset"),
        "iptables": machine.inspect("iptables-legacy-save") if shutil.which("iptables-legacy-save") else "",
        "route": machine.inspect("ip", "-4", "route", "show", "table", "all"),
        "rule": machine.inspect("ip", "rule"),
        "link": re.sub(r"[@ ].*", "", machine.inspect("ip", "-brief", "link")),
        "address": "\n".join(re.findall(r"inet (\S+)", machine.inspect("ip", "-4", "address"))),
        "mount": machine.run("cut", "-d", " ", "-f2", "/proc/mounts"),
        "cgroup": machine.ask("find", "/sys/fs/cgroup", "-type", "d").stdout,
        "unit": "\n".join(re.findall(r"^\S*(?:keelson|kube|containerd)\S* +\S+", machine.ask(
            "sh", "-c", "systemctl --plain list-units --all; systemctl list-unit-files").stdout.replace("  ", " "), re.M)),
        "file": machine.ask("find", "/", "/run", "/dev/shm", "-xdev", "!", "-name", "*.profraw").stdout}
    lines = {f"{kind} {' '.join(line.split())}" for kind, text in found.items() for line in text.splitlines()}
    # systemd adds its own cgroups to further hierarchies when a service asks for a controller.
    return {line for line in lines if not IGNORED.match(line) and not re.fullmatch(
        r"cgroup /sys/fs/cgroup(/[^/]+)?/(init\.scope|system\.slice(/dbus\.\w+|/systemd-.*|/system-\w+\.slice)?|user\.slice)",
        line)}


def moved(lines: set[str], old: str, new: str) -> set[str]:
    """The same state with another address in the same subnet."""
    return {re.sub(re.escape(old) + r"\b", new, line) for line in lines}


def check_unchanged(machine: Machine, before: set[str], kept: tuple[str, ...] = ()) -> None:
    """`kept` are paths that may have appeared, with their parents and contents."""
    def is_kept(line: str) -> bool:
        path = line.removeprefix("file ") + "/"
        return any(path.startswith(f"{each}/") or f"{each}/".startswith(path) for each in kept)

    now = state(machine)
    left, lost = sorted(line for line in now - before if not is_kept(line)), sorted(before - now)
    assert not left and not lost, f"on {machine}:\n" + "\n".join([*(f"  left: {line}" for line in left[:40]),
                                                                  *(f"  lost: {line}" for line in lost[:40])])
