"""Cases for the periods and limits that all modes have, each set by its flag and by the configuration file."""
from __future__ import annotations

import os
import pathlib
import time

from harness import network
from harness.kube import STEP_S
from harness.processes import wait_until

DEFAULT_SYNC_S = 30


def await_endpoint(w, address: str, service: str, pod: str) -> None:  # type: ignore[no-untyped-def]
    w.endpoints(service, pod)
    wait_until(lambda: network.ask(w.pods["c"], address, 80)[0] == pod, STEP_S, f"an answer of {pod}")


def case_sync_period(w) -> None:  # type: ignore[no-untyped-def]
    """Removed rules are restored twice in less than the default period. A slow machine gets further tries."""
    def is_repaired_again() -> bool:
        if w.mode == "nftables":
            if "table ip kube-proxy\n" not in network.run("nft", "list", "tables"):
                return False
            network.run("nft", "delete", "table", "ip", "kube-proxy")
        else:
            if "KUBE-SERVICES" not in network.run("iptables", "-w", "-t", "nat", "-S", "PREROUTING"):
                return False
            network.run("iptables", "-w", "-t", "nat", "-F", "PREROUTING")
        removals.append(time.monotonic())
        return len(removals) > 2 and removals[-1] - removals[-2] < DEFAULT_SYNC_S - 5

    if w.mode == "userspace":
        return  # it has no section of its own
    section = {"syncPeriod": "200ms"}
    fields = {"iptables": {"iptables": section}, "nftables": {"nftables": section}, "ipvs": {"ipvs": section}}[w.mode]
    for flag in ("--ipvs-sync-period=200ms" if w.mode == "ipvs" else "--iptables-sync-period=200ms", w.config_flag(**fields)):
        w.restart_with(flag)
        removals: list[float] = []
        wait_until(is_repaired_again, 4 * STEP_S, f"frequent repairs with {flag}")
    if w.mode != "nftables":
        network.run("iptables", "-w", "-F")
        wait_until(lambda: "-j KUBE-PROXY-FIREWALL" in network.run("iptables", "-w", "-S", "INPUT"), STEP_S, "the table filter")
    w.restart_with()


def case_min_sync_period(w) -> None:  # type: ignore[no-untyped-def]
    """The second of two changes reaches the kernel a whole period after the first."""
    if w.mode == "userspace":
        return
    period_s = 15 if w.mode == "ipvs" else 1  # an emulated machine is slow without any pause
    section = {"minSyncPeriod": f"{period_s}s"}
    fields = {"iptables": {"iptables": section}, "nftables": {"nftables": section}, "ipvs": {"ipvs": section}}[w.mode]
    name = "--ipvs-min-sync-period" if w.mode == "ipvs" else "--iptables-min-sync-period"
    address = w.service("paced")
    await_endpoint(w, address, "paced", "b")
    for flag in (f"{name}={period_s}s", w.config_flag(**fields)):
        w.restart_with(flag)
        began = time.monotonic()
        for pod in "ab":
            await_endpoint(w, address, "paced", pod)
        assert time.monotonic() - began >= period_s, flag
    w.restart_with()


def case_connection_limit(w) -> None:  # type: ignore[no-untyped-def]
    """The limit belongs to the whole machine, so plain files cover the kernel's in this test's mount namespace."""
    cores = os.sysconf("SC_NPROCESSORS_ONLN")
    files = {f"/proc/sys/net/netfilter/nf_conntrack_{name}": pathlib.Path(w.server.folder, name) for name in ("max", "buckets")}

    def written(*flags: str) -> list[int]:
        for file in files.values():
            file.write_text("1\n", encoding="ascii")
        w.restart_with(*flags)
        return [int(file.read_text(encoding="ascii")) for file in files.values()]

    if w.mode != "nftables":
        return  # it is the same code in all modes
    for path, file in files.items():
        file.touch()
        network.run("mount", "--bind", str(file), path)
    assert written("--conntrack-max-per-core=4000", "--conntrack-min=100") == [4000 * cores, 1000 * cores]
    assert written("--conntrack-max-per-core=2000000") == [1048576, 262144]
    assert written("--conntrack-max-per-core=1", "--conntrack-min=40000") == [40000, 10000]
    assert written(w.config_flag(conntrack={"maxPerCore": 8000, "min": 100})) == [8000 * cores, 2000 * cores]
    assert written(w.config_flag(conntrack={"maxPerCore": 1, "min": 80000})) == [80000, 20000]
    assert written(w.config_flag(conntrack={"maxPerCore": 0})) == [1, 1]
    w.restart_with()
    for path in files:
        network.run("umount", path)
