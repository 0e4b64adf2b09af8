"""Bugs that Kubernetes has fixed in its kubelet, on a simulated runtime; fixes.txt lists them."""
import pathlib
import re

from settings_kubelet import node_of, seeing
from settings_kubelet_logs import fetch
from settings_kubelet_memory import RANGE, run, tree
from settings_kubelet_numa import M as CRI, machine, resources_of, sized
from settings_kubelet_pods import EXITED, PODS, Runtime, create_pod, node, restart, wait_running

from harness.bench import Bench
from harness.messages import build_messages

M = build_messages("fixes", {
    "Id": "id 1 string",
    "Cpu": "timestamp 1 int64",
    "Stats": "attributes 1 .fixes.Id; cpu 2 .fixes.Cpu",
    "AllStats": "stats 1 .fixes.Stats *",
})


def case_reboot_is_told_once(b: Bench) -> None:
    def told() -> list[tuple]:
        return [(e["type"], e["message"], e["count"]) for e in b.get("/api/v1/events?fieldSelector=reason=Rebooted")["items"]]

    file = "/proc/sys/kernel/random/boot_id"
    with node(b, Runtime(), [], seeing(b, {file: "first\n"})):
        restart(b, "--max-pods=7")
        b.until(lambda: node_of(b)["status"]["capacity"]["pods"] == "7", "a report in the same boot")
        b.write(f"seen{file}", "second\n")
        restart(b)
        b.until(lambda: node_of(b)["status"]["nodeInfo"]["bootID"] == "second" and told(), "the event")
    assert told() == [("Warning", f"Node {b.node} has been rebooted, boot id: second", 1)], told()


def case_last_state_after_restart_of_all(b: Bench) -> None:
    def last_states() -> list[dict]:
        return [c["lastState"]["terminated"] for c in b.get(f"{PODS}/p")["status"]["containerStatuses"] if c["restartCount"] == 1]

    runtime, rule = Runtime(), {"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [0]}}
    with node(b, runtime):
        create_pod(b, "p", containers=[{**sized(9, name), "restartPolicy": "Never", "restartPolicyRules": [rule]} for name in "cd"])
        wait_running(b, "p")
        b.until(lambda: len(runtime.actions) == 2, "both containers")
        runtime.containers[0]["state"] = EXITED
        b.until(lambda: len(last_states()) == 2, "the restart")
        assert {(last["reason"], last["exitCode"]) for last in last_states()} == {("RestartingAllContainers", 137)}, last_states()


def with_swap(b: Bench) -> list[str]:
    return [*tree(b), *seeing(b, {"/proc/meminfo": "MemTotal: 4000000 kB\nMemFree: 3000000 kB\nSwapTotal: 9 kB\nSwapFree: 6 kB\n"})]


def case_swap_is_measured(b: Bench) -> None:
    runtime = Runtime()
    runtime.answers["ListContainerStats"] = M["AllStats"](stats=[{"attributes": {"id": "0"}, "cpu": {"timestamp": runtime.began}}])
    with node(b, runtime, [], with_swap(b), cgroupsPerQOS=True) as calls:
        run(b, calls, "p", "burstable", RANGE)
        cgroup = f"seen/sys/fs/cgroup/kubepods/burstable/pod{b.get(f'{PODS}/p')['metadata']['uid']}/0"
        b.write(f"{cgroup}/memory.swap.current", "1024\n")
        for limit in "2048", "0", "max":
            b.write(f"{cgroup}/memory.swap.max", limit)
            got = dict(re.findall(r"(?m)^(\w+_swap_\w+)_bytes\S* (\d+)", fetch(b, "/metrics/resource")[2]))
            assert got.pop("container_swap_limit", "max") == limit
            assert got == {"node_swap_usage": "3072", "pod_swap_usage": "1024", "container_swap_usage": "1024"}, got


def case_exclusive_cpus_have_no_quota(b: Bench) -> None:
    def quotas(name: str, cpu: str) -> tuple[int, str]:
        run(b, calls, name, "", sized(9, cpu=cpu)["resources"])
        uid = b.get(f"{PODS}/{name}")["metadata"]["uid"]
        of_pod = pathlib.Path(f"{b.folder}/seen/sys/fs/cgroup/kubepods/pod{uid}/cpu.max").read_text()
        return resources_of(calls, uid)[0].quota, of_pod

    with node(b, Runtime(), [], tree(b) + machine(b), cgroupsPerQOS=True, cpuManagerPolicy="static",
              reservedSystemCPUs="0") as calls:
        assert quotas("own", "1") == (-1, "max 100000")
        assert quotas("shared", "500m") == (50000, "50000 100000")
        restart(b, "--feature-gates=DisableCPUQuotaWithExclusiveCPUs=false")
        assert quotas("off", "1") == (100000, "100000 100000")


def case_interrupts_are_masked(b: Bench) -> None:
    thermal = [f"/sys/devices/system/cpu/cpu{n}/thermal_throttle" for n in (0, 11)]
    for path in thermal:
        b.write(f"seen{path}/core_throttle_count", "0")
    with node(b, Runtime(), [], machine(b)) as calls:
        create_pod(b, "p")
        wait_running(b, "p")
    masked = next(CRI["Create"].FromString(call[1]) for call in calls if call[0] == "CreateContainer").config.linux.security.masked
    assert "/proc/interrupts" in masked and [path for path in masked if "thermal" in path] == thermal, masked
