"""Memory QoS, on a simulated runtime and with ordinary files in place of cgroup v2."""
import os
import pathlib

from settings_kubelet import seeing, start
from settings_kubelet_numa import resources_of
from settings_kubelet_pods import Runtime, create_pod, node, restart, wait_running
from settings_kubelet_versions import NEXT

from harness.bench import Bench

FILES = "memory.min", "memory.low", "memory.high"
MIB = 1 << 20
RANGE = {"requests": {"memory": "128Mi"}, "limits": {"memory": "256Mi"}}
NOTHING = ["0", "0", "max"]


def make_cgroup(b: Bench, path: str) -> None:
    for name in *FILES, "memory.max", "cpu.weight", "cpu.max", "pids.max":
        b.write(f"seen/sys/fs/cgroup/kubepods/{path}/{name}", "")


def values(b: Bench, path: str) -> list[str]:
    return [pathlib.Path(f"{b.folder}/seen/sys/fs/cgroup/kubepods/{path}/{name}").read_text() for name in FILES]


def tree(b: Bench, controllers: str = "cpu memory pids") -> list[str]:
    b.write("seen/sys/fs/cgroup/cgroup.controllers", controllers)
    b.write("seen/sys/fs/cgroup/cgroup.procs", "")
    for path in "", "burstable", "besteffort":
        make_cgroup(b, path)
    return seeing(b, {"/sys/fs/cgroup": None})


def run(b: Bench, calls: list, name: str, parent: str, own: dict, **spec: dict) -> tuple[list, list]:
    """The values of the container and of the pod. It is bound once its cgroup has files."""
    uid = create_pod(b, name, nodeName="", containers=[{"name": "c", "image": "own.test/i", "resources": own}], **spec)
    make_cgroup(b, f"{parent}/pod{uid}")
    b.server.create("/api/v1/namespaces/default/bindings", {"metadata": {"name": name}, "target": {"name": b.node}})
    wait_running(b, name)
    unified = {pair.key: pair.value for pair in resources_of(calls, uid)[0].unified}
    return [unified.get(file, "") for file in FILES], values(b, f"{parent}/pod{uid}")


def case_memory_qos(b: Bench) -> None:
    low, high = str(128 * MIB), str(192 * MIB)
    with node(b, Runtime(), [NEXT], tree(b), cgroupsPerQOS=True, memoryReservationPolicy="TieredReservation",
              memoryThrottlingFactor=0.5) as calls:
        half = os.sysconf("SC_PHYS_PAGES") // 2 * os.sysconf("SC_PAGESIZE")
        assert run(b, calls, "guaranteed", "", {"limits": {"cpu": "10m", "memory": "128Mi"}}) == ([low, "0", "max"],) * 2
        assert run(b, calls, "burstable", "burstable", RANGE) == (["0", low, high], ["0", low, "max"])
        assert run(b, calls, "whole", "burstable", {}, resources=RANGE) == (NOTHING, ["0", low, high])
        assert run(b, calls, "none", "besteffort", {}) == (["0", "0", str(half)], NOTHING)
        assert values(b, "") == [str(384 * MIB), str(256 * MIB), ""] and values(b, "burstable") == ["0", str(256 * MIB), ""]


def case_memory_qos_defaults(b: Bench) -> None:
    with node(b, Runtime(), [], tree(b), cgroupsPerQOS=True) as calls:
        assert run(b, calls, "off", "burstable", RANGE) == ([""] * 3,) * 2
        b.write("seen/sys/fs/cgroup/kubepods/memory.min", "9")
        restart(b)
        b.until(lambda: values(b, "") == ["0", "0", ""], "the end of an earlier protection")
        restart(b, "--feature-gates=MemoryQoS=true")
        assert int(run(b, calls, "alpha", "burstable", RANGE)[0][2]) // MIB == 243
        restart(b, NEXT)
        assert run(b, calls, "beta", "burstable", RANGE) == (NOTHING, NOTHING)
    assert b.ended(start(b, {"memoryReservationPolicy": "TieredReservation"})) == 2 and "needs the gate MemoryQoS" in b.logs()
    assert b.ended(start(b, {"memoryThrottlingFactor": 1.5}, [NEXT])) == 2 and "between 0 and 1" in b.logs()
    start(b, {"memoryThrottlingFactor": 1}, [NEXT], tree(b, "cpu"))
    b.until(lambda: "they need the memory controller" in b.logs(), "the warning")
