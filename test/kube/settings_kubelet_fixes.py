"""Bugs that Kubernetes has fixed in its kubelet, on a simulated runtime; fixes.txt lists them."""
import pathlib
import re
from concurrent import futures
from typing import Any

import grpc
from settings_kubelet import node_of, seeing
from settings_kubelet_logs import fetch
from settings_kubelet_memory import RANGE, run, tree
from settings_kubelet_numa import M as CRI, ask, machine, resources_of, sized
from settings_kubelet_pods import EXITED, PODS, Runtime, create_pod, node, restart, wait_running
from settings_kubelet_runtime import Runtime as Service
from settings_kubelet_versions import INFO

from harness.bench import Bench
from harness.messages import build_messages

M = build_messages("fixes", {
    "Id": "id 1 string",
    "Cpu": "timestamp 1 int64",
    "Stats": "attributes 1 .fixes.Id; cpu 2 .fixes.Cpu",
    "AllStats": "stats 1 .fixes.Stats *",
    "Claim": "uid 2 string; name 3 string",
    "Claims": "claims 1 .fixes.Claim *",
    "Entry": "key 1 string; value 2 .fixes.Id",
    "Prepared": "claims 1 .fixes.Entry *",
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
        b.write(f"{cgroup}/../memory.swap.current", "1536\n")
        for limit in "2048", "0", "max":
            b.write(f"{cgroup}/memory.swap.max", limit)
            got = dict(re.findall(r"(?m)^(\w+_swap_\w+)_bytes\S* (\d+)", fetch(b, "/metrics/resource")[2]))
            assert got.pop("container_swap_limit", "max") == limit
            assert got == {"node_swap_usage": "3072", "pod_swap_usage": "1536", "container_swap_usage": "1024"}, got


def case_exclusive_cpus_have_no_quota(b: Bench) -> None:
    def quotas(name: str, cpu: str) -> tuple[int, str]:
        run(b, calls, name, "", sized(9, cpu=cpu)["resources"])
        uid = b.get(f"{PODS}/{name}")["metadata"]["uid"]
        of_pod = pathlib.Path(f"{b.folder}/seen/sys/fs/cgroup/kubepods/pod{uid}/cpu.max").read_text()
        return resources_of(calls, uid)[0].quota, of_pod

    with node(b, Runtime(), [], tree(b) + machine(b), cgroupsPerQOS=True, cpuManagerPolicy="static",
              reservedSystemCPUs="0") as calls:
        assert quotas("own", "1") == (0, "max 100000")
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


def case_swap_is_not_resized(b: Bench) -> None:
    with node(b, Runtime(), [], with_swap(b), cgroupsPerQOS=True, memorySwap={"swapBehavior": "LimitedSwap"}) as calls:
        run(b, calls, "p", "burstable", RANGE)
        change = {"op": "replace", "path": "/spec/containers/0/resources/requests/memory", "value": "200Mi"}
        assert b.server.call("PATCH", f"{PODS}/p/resize", [change], "application/json-patch+json")[0] == 200
        b.until(lambda: any(c.get("reason") == "Infeasible" and "swap" in c["message"]
                            for c in b.get(f"{PODS}/p")["status"]["conditions"]), "the refusal")


def case_ended_pods_have_no_resources(b: Bench) -> None:
    runtime = Runtime()
    with node(b, runtime):
        for name in "ends", "stays":
            create_pod(b, name, restartPolicy="Never")
            wait_running(b, name)
        assert len(ask(b, "List").pods) == 2
        runtime.containers[0]["state"] = EXITED
        b.until(lambda: [pod.name for pod in ask(b, "List").pods] == ["stays"], "a list without the pod")


def reserve_claim(b: Bench, name: str, users: dict[str, str]) -> None:
    path = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims"
    claim = b.server.create(path, {"metadata": {"name": name}, "spec": {
        "devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "c"}}]}}})
    assert b.server.call("PUT", f"{path}/{name}/status", {**claim, "status": {
        "allocation": {"devices": {"results": [{"request": "r", "driver": "own.test", "pool": "p", "device": name}]}},
        "reservedFor": [{"resource": "pods", "name": pod, "uid": uid} for pod, uid in users.items()]}})[0] == 200


def case_claim_beside_a_prepared_one(b: Bench) -> None:
    def prepare(request: bytes) -> Any:
        claims = M["Claims"].FromString(request).claims
        prepared.extend(claim.name for claim in claims)
        return M["Prepared"](claims=[{"key": claim.uid, "value": {}} for claim in claims])

    prepared: list[str] = []
    pods = {"first": ["shared"], "second": ["shared", "own"]}
    driver = Service({"GetInfo": INFO(type="DRAPlugin", name="own.test", versions=["v1.DRAPlugin"]),
                      "NodePrepareResources": prepare})
    server = grpc.server(futures.ThreadPoolExecutor(1), handlers=[driver])
    pathlib.Path(f"{b.folder}/root/plugins_registry").mkdir(parents=True)
    server.add_insecure_port(f"unix://{b.folder}/root/plugins_registry/own")
    server.start()
    try:
        with node(b, Runtime()):
            b.until(lambda: any(call[0] == "NotifyRegistrationStatus" for call in driver.calls), "the registration")
            uids = {pod: create_pod(b, pod, nodeName="", resourceClaims=[{"name": c, "resourceClaimName": c} for c in claims])
                    for pod, claims in pods.items()}
            reserve_claim(b, "shared", uids | {f"other-{n}": str(n) for n in range(254)})
            reserve_claim(b, "own", uids)
            for pod, claims in pods.items():
                b.server.create("/api/v1/namespaces/default/bindings", {"metadata": {"name": pod}, "target": {"name": b.node}})
                wait_running(b, pod)
                assert prepared == claims, prepared
    finally:
        server.stop(None).wait()
