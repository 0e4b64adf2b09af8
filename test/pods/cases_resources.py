"""Resources: the limits of pods, of their classes and of all pods together, as the kernel has them; eviction."""
import json

from cases_volumes import EMPTY, SLEEP, at, claim, pod_files
from harness import cgroups
from space import Skip, alone, container, equal, slow


def limits(s, pod, up=0):
    return cgroups.limits(pod_files(s, pod), s.get(f"pods/{pod}")["metadata"]["uid"], up)


def wants(cpu, mebibytes):
    return {"limits": {"cpu": f"{cpu}m", "memory": f"{mebibytes}Mi"}}


def case_pod_limits(s):
    """The sidecar counts with the init container after it, and with the main one."""
    s.apply({"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": s.name}, "handler": s.handler,
             "overhead": {"podFixed": {"cpu": "10m", "memory": "1Mi"}}})
    first = [container(SLEEP, "side", restartPolicy="Always", resources=wants(50, 20)),
             container("true", "init", resources=wants(50, 100))]
    s.pod("sum", container(SLEEP, resources=wants(100, 30)), initContainers=first, runtimeClassName=s.name)
    s.pod("part", container(SLEEP, resources=wants(100, 30)), container(SLEEP, "free"))
    s.pod("none", container(SLEEP))
    for name in "sum", "part", "none":
        s.wait_ready(name)
    equal(limits(s, "sum"), {"weight": cgroups.weight(160), "quota": 16000, "memory": 121 << 20})
    equal(limits(s, "part"), {"weight": cgroups.weight(100)})
    equal(limits(s, "none"), {"weight": cgroups.weight(0)})
    equal(limits(s, "none", 1), {"weight": cgroups.weight(0)})
    run, uid = pod_files(s, "sum"), s.get("pods/sum")["metadata"]["uid"]
    s.delete("pods/sum")
    s.wait(lambda: not run(cgroups.find(uid)), "the removal of the pod's cgroup")


@alone
def case_limits_of_all_pods(s):
    name = s.cluster.nodes[-1]
    capacity = json.loads(s.api.must("GET", f"/api/v1/nodes/{name}"))["status"]["capacity"]
    cpu, memory = int(capacity["cpu"]) * 1000, int(capacity["memory"].removesuffix("Ki")) << 10
    s.pod("old", container(SLEEP, resources={"requests": {"cpu": "100m"}}), nodeName=name)
    s.wait_ready("old")
    before = limits(s, "old", 2)
    equal((before["weight"], before["memory"]), (cgroups.weight(cpu), memory))
    try:
        s.cluster.configure_kubelet(kubeReserved={"cpu": "100m", "memory": "100Mi"}, podPidsLimit=20,
                                    systemReserved={"memory": "200Mi", "pid": "1000"})
        expected = {"weight": cgroups.weight(cpu - 100), "memory": memory - (300 << 20), "pids": before["pids"] - 1000}
        s.wait(lambda: limits(s, "old", 2) == expected, f"the limits {expected}")
        forks = "(while true; do sleep 1000 & done) 2>/tmp/why; while read -r why; do echo $why; done </tmp/why; exec sleep 1000"
        s.pod("new", container(forks, resources={"requests": {"cpu": "600m"}}), nodeName=name)
        s.wait_ready("new")
        s.wait(lambda: "can't fork" in s.logs("new"), "the end of the pod's processes")
        equal(limits(s, "new")["pids"], 20)
        assert limits(s, "old", 1)["weight"] >= cgroups.weight(700)
        s.delete("pods/new")
        s.wait(lambda: limits(s, "old", 1)["weight"] < cgroups.weight(700), "a lower weight of the burstable pods")
        s.cluster.configure_kubelet(enforceNodeAllocatable=["none"])
        s.wait(lambda: limits(s, "old", 2) == before, "limits without the reserves")
    finally:
        s.cluster.configure_kubelet(kubeReserved=None, systemReserved=None, podPidsLimit=None, enforceNodeAllocatable=None)


def child_runs_out_of_memory(s, name):
    """Returns the exit code of the container."""
    s.pod(name, container("dd if=/dev/zero of=/dev/null bs=100M count=1; sleep 1", resources=wants(500, 32)), restartPolicy="Never")
    s.wait_phase(name, "Succeeded", "Failed")
    return s.container_status(name)["state"]["terminated"]["exitCode"]


@alone
def case_child_out_of_memory(s):
    """With cgroup v2, the kernel kills the whole container."""
    equal(child_runs_out_of_memory(s, "usual"), 137 if cgroups.UNIFIED else 0)
    try:
        s.cluster.configure_kubelet(singleProcessOOMKill=True)
        equal(child_runs_out_of_memory(s, "single"), 0)
    finally:
        s.cluster.configure_kubelet(singleProcessOOMKill=None)


def case_ephemeral_storage_limit(s):
    def writes(path, name="c", **fields):
        return container(f"head -c 5000000 /dev/zero >>{path}; {SLEEP}", name, **fields)

    def limit(amount):
        return {"limits": {"ephemeral-storage": amount}}

    data = claim(s, "data", hostPath={"path": f"/var/lib/{s.name}", "type": "DirectoryOrCreate"})
    s.pod("claim", writes("/data/f", volumeMounts=[at("data")], resources=limit("2Mi")), volumes=[data])
    s.wait_ready("claim")
    s.pod("hosts", writes("/etc/hosts", resources=limit("2Mi")), nodeName=s.cluster.nodes[0])
    s.pod("volume", container(SLEEP), initContainers=[writes("/e/f", "fill", volumeMounts=[at("e")], restartPolicy="Always")],
          volumes=[{**EMPTY, "emptyDir": {"sizeLimit": "2Mi"}}], nodeName=s.cluster.nodes[0])
    for name in "hosts", "volume":
        equal(s.wait_phase(name, "Failed")["reason"], "Evicted")
    run = pod_files(s, "volume")
    s.wait(lambda: not run("find $D -name f 2>&1 || true"), "the removal of the evicted pod's emptyDir")
    equal(s.status("claim")["phase"], "Running")


@alone
def case_refused_limit_keeps_pod_from_starting(s):
    if s.is_upstream:
        raise Skip("Kubernetes' kubelet starts the pod")
    try:
        s.cluster.configure_kubelet(podPidsLimit=1 << 30)  # more than the kernel takes
        s.pod("p", container(SLEEP))
        s.wait_event("p", "FailedCreatePodContainer", "unable to ensure pod container exists")
        equal(s.status("p")["phase"], "Pending")
    finally:
        s.cluster.configure_kubelet(podPidsLimit=None)
    s.wait_ready("p")


@slow
@alone
def case_eviction_near_limit_of_all_pods(s):
    name = s.cluster.nodes[-1]
    memory = json.loads(s.api.must("GET", f"/api/v1/nodes/{name}"))["status"]["capacity"]["memory"]
    try:
        s.cluster.configure_kubelet(systemReserved={"memory": f"{int(memory.removesuffix('Ki')) - (400 << 10)}Ki"})
        fills = container(f"dd if=/dev/zero of=/e/f bs=1M count=290; dd if=/dev/zero of=/dev/shm/f bs=1M count=30; {SLEEP}",
                          volumeMounts=[at("e")])
        s.pod("p", fills, volumes=[{**EMPTY, "emptyDir": {"medium": "Memory"}}], nodeName=name)
        status = s.wait_phase("p", "Failed")
        assert status["reason"] == "Evicted" and "low on resource: memory" in status["message"], status
    finally:
        s.cluster.configure_kubelet(systemReserved=None)
