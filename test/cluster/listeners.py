"""The sockets on which a machine receives from others, and the rights of the processes that hold them."""
import collections
import contextlib
import ipaddress
import os
import pathlib
import struct
from typing import NamedTuple

from cluster.cluster import Cluster, eventually, until
from cluster.machines import Machine

TCP_LISTEN = "0A"
FORWARDER = 6444


class Listener(NamedTuple):
    kind: str
    port: int  # of raw and packet sockets, the protocol
    is_reachable: bool  # from another machine or a pod
    name: str
    pid: int
    is_privileged: bool
    is_filtered: bool  # by seccomp


def _is_loopback(hexadecimal: str) -> bool:
    address = ipaddress.ip_address(b"".join(struct.pack("=I", int(hexadecimal[at:at + 8], 16))
                                            for at in range(0, len(hexadecimal), 8)))
    return (getattr(address, "ipv4_mapped", None) or address).is_loopback


def _sockets(machine: Machine) -> dict[str, tuple[str, int, bool]]:
    """By inode."""
    def rows(kind: str) -> list[list[str]]:
        return [line.split() for line in pathlib.Path(f"/proc/{machine.init}/net/{kind}").read_text("ascii").splitlines()[1:]]

    found = {row[8]: ("packet", int(row[3], 16), row[3] != "0000") for row in rows("packet")}  # protocol 0 only sends
    for kind in "tcp", "tcp6", "udp", "udp6", "raw", "raw6":
        for row in rows(kind):
            address, port = row[1].split(":")
            if row[3] == TCP_LISTEN or not kind.startswith("tcp"):
                found[row[9]] = kind.removesuffix("6"), int(port, 16), not _is_loopback(address)
    return found


def listeners_of(machine: Machine) -> set[Listener]:
    """One for each process that holds such a socket. The kernel's own, as for VXLAN, have none."""
    holders = collections.defaultdict(list)
    for process in pathlib.Path(f"/proc/{machine.init}/root/proc").glob("[0-9]*"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            status = {name: value.split() for name, _, value in (
                line.partition(":") for line in (process / "status").read_text(errors="replace").splitlines())}
            holder = (" ".join(status["Name"]), int(process.name), "0" in status["Uid"] or int(status["CapPrm"][0], 16) != 0,
                      status["Seccomp"] == ["2"] and status["NoNewPrivs"] == ["1"])
            for descriptor in (process / "fd").iterdir():
                with contextlib.suppress(FileNotFoundError):
                    holders[os.readlink(descriptor)].append(holder)
    return {Listener(*socket, *holder) for inode, socket in _sockets(machine).items() for holder in holders[f"socket:[{inode}]"]}


def _exposed(machine: Machine) -> list[Listener]:
    return sorted(each for each in listeners_of(machine) if each.is_reachable and each.is_privileged)


def confined_holder(machine: Machine, port: int) -> Listener:
    found = [each for each in listeners_of(machine) if (each.kind, each.port) == ("tcp", port)]
    assert len(found) == 1 and found[0].is_filtered and not found[0].is_privileged, f"port {port} of {machine}: {found}"
    return found[0]


def listeners(c: Cluster) -> None:
    """No process with user ID 0 or a capability holds a TCP, UDP, raw or packet socket that others can reach."""
    def check() -> None:
        for machine in c.members:
            ports = {each.port for each in listeners_of(machine) if each.is_reachable}
            assert ports >= {10250, 10256, *([2379, 2380, 6443] if machine in c.servers else [])}, f"{machine} has only {ports}"
            confined_holder(machine, FORWARDER)
        exposed = [f"{machine}: {each}" for machine in c.members for each in _exposed(machine)]
        assert not exposed, "\n".join(["these are privileged:", *exposed])

    for kind, flags in ("tcp", []), ("udp", ["--datagram"]):
        c.server.run("systemd-run", f"--unit=as-root-{kind}", "systemd-socket-activate", *flags, "--listen=7777", "true")
    until(lambda: {each.kind for each in _exposed(c.server) if each.port == 7777} == {"tcp", "udp"}, "root's sockets to be found")
    c.server.run("systemctl", "stop", "as-root-tcp", "as-root-udp")
    eventually(check, 15)  # root's commands use a UDP socket for a moment, to find a route
