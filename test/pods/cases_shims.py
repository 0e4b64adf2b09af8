"""A shim that is stopped or killed affects only its own pod."""
import contextlib
import json
import os
import signal

from cases_metrics import scrape
from cases_volumes import EMPTY, SLEEP, at
from space import Skip, alone, container, equal, slow

# The pid of the shim of the sandbox $1. Its command line names that sandbox.
SHIM = """for p in /proc/[0-9]*; do
    if tr '\\0' ' ' <$p/cmdline 2>/dev/null | grep -q "^[^ ]*containerd-shim.* -id $1"; then echo ${p#/proc/}; fi
done"""


def shim_of(s, pod):
    if s.runtime != "containerd" or s.is_upstream:
        raise Skip("needs our kubelet and containerd")
    container_id = s.container_status(pod)["containerID"].split("//")[1]
    sandbox = json.loads(s.cluster.on_node(f"ctr --namespace=k8s.io containers info {container_id}"))
    sandbox = sandbox["Spec"]["annotations"]["io.kubernetes.cri.sandbox-id"]
    return int(s.cluster.on_node(f"set -- {sandbox}; {SHIM}"))


def start(s, *names):
    for name in names:
        s.pod(name, container(SLEEP), nodeName=s.cluster.nodes[0])
    for name in names:
        s.wait_ready(name)


def measured(s):
    page = scrape(s, "/resource")
    return [name for name in ("one", "other") if page.sum("container_memory_working_set_bytes", namespace=s.name, pod=name)]


def is_undisturbed(s, pod):
    equal((s.exec(pod, "echo here"), s.container_status(pod)["restartCount"]), ("here\n", 0))
    equal([event["reason"] for event in s.events(pod) if event["type"] == "Warning"], [])


@contextlib.contextmanager
def stopped(s, shim):
    s.cluster.on_node(f"kill -STOP {shim}")
    try:
        yield
    finally:
        s.cluster.on_node(f"kill -CONT {shim} || true")


def case_killed(s):
    start(s, "one", "other")
    assert shim_of(s, "one") != shim_of(s, "other")
    s.cluster.on_node(f"kill -KILL {shim_of(s, 'one')}")
    s.wait_event("one", "SandboxChanged")
    s.wait(lambda: s.container_status("one")["restartCount"] == 1 and s.container_status("one")["ready"], "the new container")
    equal(measured(s), ["one", "other"])
    is_undisturbed(s, "other")


@slow
@alone
def case_stopped(s):
    start(s, "one", "other")
    with stopped(s, shim_of(s, "one")):
        equal(measured(s), ["one", "other"])
        summary = json.loads(s.api.must("GET", f"/api/v1/nodes/{s.cluster.nodes[0]}/proxy/stats/summary"))
        equal({pod["podRef"]["name"]: "rootfs" in pod["containers"][0] for pod in summary["pods"]
               if pod["podRef"]["namespace"] == s.name}, {"one": False, "other": True})
        s.wait_event("one", "ShimNotResponding")
        message, = {event["message"] for event in s.events("one") if event["reason"] == "ShimNotResponding"}
        assert str(shim_of(s, "one")) in s.cluster.on_node(message.split("`")[1]).split(), message
        equal(s.output("new", container("echo runs"), nodeName=s.cluster.nodes[0]), "runs\n")
        is_undisturbed(s, "other")
        s.cluster.restart("containerd")
        s.wait(lambda: s.exec("other", "echo here", check=False) == "here\n", "exec after the restart of containerd")
        equal((measured(s)[-1], s.container_status("other")["restartCount"]), ("other", 0))


@slow
@alone
def case_eviction_without_shim(s):
    """The pod that takes the memory cannot be stopped through its shim. It ends all the same, and its neighbour stays."""
    memory = int(s.node_status["capacity"]["memory"].removesuffix("Ki"))
    grows = container("until [ -e /e/go ]; do sleep 0.2; done; dd if=/dev/zero bs=320M | sleep 1000", volumeMounts=[at("e")])
    try:
        s.cluster.configure_kubelet(systemReserved={"memory": f"{memory - (400 << 10)}Ki"})
        uid = s.pod("one", grows, volumes=[EMPTY], nodeName=s.cluster.nodes[0])["metadata"]["uid"]
        start(s, "other")
        s.wait_ready("one")
        with stopped(s, shim_of(s, "one")):
            s.cluster.on_node(f"touch /var/lib/kubelet/pods/{uid}/volumes/kubernetes.io~empty-dir/e/go")
            s.wait_event("one", "Evicted", "low on resource: memory")
            s.wait(lambda: (scrape(s, "/resource").sum("pod_memory_working_set_bytes", pod="one") or 0) < 50 << 20,
                   "the release of the memory")
            is_undisturbed(s, "other")
        equal(s.wait_phase("one", "Failed")["reason"], "Evicted")
    finally:
        s.cluster.configure_kubelet(systemReserved=None)


@alone
def case_exit_while_containerd_is_down(s):
    """containerd is stopped before the container exits, and killed afterwards."""
    if "keelson" not in os.path.basename(os.environ.get("KEELSON_SHIM", "")):
        raise Skip("containerd forgets the exit status if its own shim has it")
    s.pod("p", container("until [ -e /tmp/go ]; do sleep 0.1; done; echo last words; exit 9"), nodeName=s.cluster.nodes[0],
          restartPolicy="Never")
    s.wait_ready("p")
    name = s.container_status("p")["containerID"].split("//")[1]
    pid = s.cluster.on_node(f"cat /run/containerd/io.containerd.runtime.v2.task/k8s.io/{name}/init.pid")
    s.cluster.on_node("kill -STOP $(cut -d' ' -f1 /run/keelson/state/containerd.pid); "
                      f"touch /proc/{pid}/root/tmp/go; while [ -e /proc/{pid} ]; do sleep 0.1; done")
    s.cluster.restart("containerd", signal.SIGKILL)
    s.wait_phase("p", "Failed")
    equal(s.container_status("p")["state"]["terminated"]["exitCode"], 9)
    equal(s.logs("p"), "last words\n")
