"""Cases of the mode ipvs alone."""
from __future__ import annotations

import pathlib
import re
import socket
import struct

from harness import network
from harness.kube import STEP_S
from harness.processes import wait_until


def servers() -> dict[str, tuple[str, dict[str, int]]]:
    """What the kernel has for IPv4: {"10.0.0.1:80": ("rr", {"10.244.0.2:8080": weight})}"""
    def text(hexed: str) -> str:
        address, port = hexed.split(":")
        return f"{socket.inet_ntoa(bytes.fromhex(address))}:{int(port, 16)}"

    found: dict[str, tuple[str, dict[str, int]]] = {}
    with open("/proc/net/ip_vs", encoding="ascii") as f:
        for line in f:
            if match := re.match(r"(?:TCP|UDP) +([0-9A-F]{8}:[0-9A-F]{4}) (\w+)", line):
                found[text(match[1])] = (match[2], {})
            elif match := re.match(r" +-> ([0-9A-F]{8}:[0-9A-F]{4}) +Masq +(\d+)", line):
                found[next(reversed(found))][1][text(match[1])] = int(match[2])
    return found


def restart(w, *flags: str) -> None:  # type: ignore[no-untyped-def]
    w.stop_proxy()
    w.start_proxy(*w.flags, *flags)


def case_graceful_end(w) -> None:  # type: ignore[no-untyped-def]
    """An endpoint that is gone keeps its connections, gets no new ones, and goes with the last of them."""
    restart(w, "--ipvs-sync-period=1s")
    address = w.service("leaving")
    w.endpoints("leaving", "a")
    wait_until(lambda: network.ask(w.pods["c"], address, 80)[0] == "a", STEP_S, "an answer")
    with w.pods["c"].inside():
        connection = socket.create_connection((address, 80), STEP_S)
    assert connection.recv(100).startswith(b"a ")
    old, new = (f"{w.pods[pod].ip}:8080" for pod in "ab")
    w.endpoints("leaving", "b")
    wait_until(lambda: servers()[f"{address}:80"][1] == {old: 0, new: 1}, STEP_S, "the old endpoint's getting nothing new")
    assert {network.ask(w.pods["c"], address, 80)[0] for _ in range(6)} == {"b"}
    connection.sendall(b"still there?")
    assert connection.recv(100) == b"still there?"
    w.endpoints("leaving", "ab")
    wait_until(lambda: servers()[f"{address}:80"][1] == {old: 1, new: 1}, STEP_S, "its coming back")
    w.endpoints("leaving", "b")
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # the kernel forgets it sooner
    connection.close()
    wait_until(lambda: servers()[f"{address}:80"][1] == {new: 1}, 200, "the old endpoint's being gone")
    restart(w)


def case_only_its_ports(w) -> None:  # type: ignore[no-untyped-def]
    """A service's address is the node's, but the node's own ports do not answer there."""
    address = w.service("strict")
    w.endpoints("strict", "a")
    wait_until(lambda: network.ask(w.pods["c"], address, 80)[0] == "a", STEP_S, "an answer")
    with socket.create_server(("", 8099)):
        assert network.ask(w.pods["c"], address, 8099) == "refused"
        assert network.ask(w.pods["c"], "10.244.0.1", 8099) != "refused"


def case_scheduler(w) -> None:  # type: ignore[no-untyped-def]
    """The one that was asked for; what the kernel does not have is no reason to do without services."""
    address = w.service("chosen")
    w.endpoints("chosen", "a")
    restart(w, "--ipvs-scheduler=lc")
    wait_until(lambda: servers().get(f"{address}:80", ("", {}))[0] == "lc", STEP_S, "the scheduler lc")
    restart(w, "--ipvs-scheduler=nothing")
    wait_until(lambda: "the kernel has no scheduler nothing" in w.log() and "KUBE-SVC-" in network.run("iptables-save"), STEP_S,
               "iptables in its place")
    wait_until(lambda: servers() == {} and "kube-ipvs0" not in network.run("ip", "link"), STEP_S, "nothing being left of ipvs")
    assert network.ask(w.pods["c"], address, 80)[0] == "a"
    restart(w)
    wait_until(lambda: f"{address}:80" in servers(), STEP_S, "its being back")


def case_other_servers(w) -> None:  # type: ignore[no-untyped-def]
    """Those of other programs stay where they were said to be."""
    for address in ("198.51.100.5:80", "198.51.101.5:80"):
        network.run("ipvsadm", "-A", "-t", address, "-s", "rr")
    restart(w, "--ipvs-exclude-cidrs=198.51.100.0/24")
    wait_until(lambda: "198.51.101.5:80" not in servers(), STEP_S, "the other one's being gone")
    assert "198.51.100.5:80" in servers()
    network.run("ipvsadm", "-D", "-t", "198.51.100.5:80")
    restart(w)


def case_servers_by_file(w) -> None:  # type: ignore[no-untyped-def]
    """The scheduler and the excluded ranges, from the configuration file."""
    address = w.service("by-file")
    w.endpoints("by-file", "a")
    for other in ("198.51.100.5:80", "198.51.101.5:80"):
        network.run("ipvsadm", "-A", "-t", other, "-s", "rr")
    w.restart_with(w.config_flag(ipvs={"scheduler": "sh", "excludeCIDRs": ["198.51.101.0/24"]}))
    found = servers()
    assert found[f"{address}:80"][0] == "sh" and "198.51.101.5:80" in found and "198.51.100.5:80" not in found, found
    w.restart_with()


def case_timeouts(w) -> None:  # type: ignore[no-untyped-def]
    """What is not set stays as it is in the kernel."""
    for flags, seconds in ((["--ipvs-tcp-timeout=101s", "--ipvs-tcpfin-timeout=102s", "--ipvs-udp-timeout=103s"], "101 102 103"),
                           ([w.config_flag(ipvs={"tcpTimeout": "15m", "tcpFinTimeout": "2m", "udpTimeout": "5m"})], "900 120 300"),
                           (["--ipvs-udp-timeout=4m"], "900 120 240")):
        w.restart_with(*flags)
        shown = network.run("ipvsadm", "-L", "--timeout")
        assert shown.strip() == f"Timeout (tcp tcpfin udp): {seconds}", shown
    w.restart_with()


def case_strict_arp(w) -> None:  # type: ignore[no-untyped-def]
    """A neighbour that asks for a service's address gets an answer by default, and none with the setting."""
    def is_resolved() -> bool:
        with w.outside.inside():
            network.run("ip", "neighbour", "flush", "dev", "eth0")
            network.ask(None, address, 80)
            return "lladdr" in network.run("ip", "neighbour", "show", address)

    address = w.service("unannounced")
    w.endpoints("unannounced", "a")
    with w.outside.inside():
        network.run("ip", "route", "add", address, "dev", "eth0")
    settings = [pathlib.Path(f"/proc/sys/net/ipv4/conf/all/arp_{name}") for name in ("ignore", "announce")]
    for flag in ("--ipvs-strict-arp", w.config_flag(ipvs={"strictARP": True})):
        wait_until(is_resolved, STEP_S, "an ARP reply")
        w.restart_with(flag)
        assert not is_resolved() and [file.read_text(encoding="ascii") for file in settings] == ["1\n", "2\n"], flag
        for file in settings:
            file.write_text("0", encoding="ascii")
    w.restart_with()
