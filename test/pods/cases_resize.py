"""In-place resize and pod-level resources, as the kernel has them."""
import json

from cases_resources import limits
from cases_volumes import SLEEP, at
from harness import cgroups
from space import Skip, alone, container, equal

FILES = "cpu.max memory.max" if cgroups.UNIFIED else "cpu/cpu.cfs_quota_us memory/memory.limit_in_bytes"
RESTARTS = [{"resourceName": "memory", "restartPolicy": "RestartContainer"}]


def size(cpu, mebibytes):
    amounts = {"cpu": f"{cpu}m", "memory": f"{mebibytes}Mi"}
    return {"limits": amounts, "requests": amounts}


def inside(s, pod, name="c"):
    """The limits that the container sees, in the units of `size`."""
    quota, memory = s.exec(pod, f"cd /sys/fs/cgroup; cut -d' ' -f1 {FILES}", name).split()
    return int(quota) // 100, int(memory) >> 20


def has_pod_limits(s, pod, cpu, mebibytes):
    equal(limits(s, pod), {"weight": cgroups.weight(cpu), "quota": cpu * 100, "memory": mebibytes << 20})


def resize(s, pod, **sizes):
    """The containers `side` and `init` are init containers."""
    spec = {}
    for name, resources in sizes.items():
        spec.setdefault("initContainers" if name in ("side", "init") else "containers", []).append(
            {"name": name, "resources": resources})
    s.patch(f"pods/{pod}/resize", {"spec": spec})


def wait_resized(s, pod):
    def is_done():
        found = s.get(f"pods/{pod}")
        parts = [found["status"], *found["status"]["conditions"]]
        return all(part.get("observedGeneration") == found["metadata"]["generation"] and "Resize" not in part.get("type", "")
                   for part in parts)

    s.wait(is_done, f"the resize of {pod}")


def wait_reason(s, pod, kind, reason):
    return s.wait(lambda: (found := s.condition(pod, kind)).get("reason") == reason and found, f"{kind} with {reason}")["message"]


def case_up_and_down(s):
    item = {"path": "cpu", "resourceFieldRef": {"containerName": "c", "resource": "limits.cpu", "divisor": "1m"}}
    s.pod("p", container(SLEEP, resources=size(100, 30), volumeMounts=[at("d")]),
          initContainers=[container(SLEEP, "side", restartPolicy="Always", resources=size(50, 30))],
          volumes=[{"name": "d", "downwardAPI": {"items": [item]}}])
    s.wait_ready("p")
    for main, side in ((200, 80), (60, 40)), ((70, 90), (80, 20)), ((60, 20), (50, 20)):
        resize(s, "p", c=size(*main), side=size(*side))
        wait_resized(s, "p")
        equal((inside(s, "p"), inside(s, "p", "side")), (main, side))
        has_pod_limits(s, "p", main[0] + side[0], main[1] + side[1])
        status = s.container_status("p")
        equal((status["resources"], status["allocatedResources"], status["restartCount"]), (size(*main), size(*main)["limits"], 0))
    s.wait(lambda: s.exec("p", "cat /d/cpu") == "60", "the new limit in the volume")


def case_policy(s):
    s.pod("p", container(SLEEP, resources=size(100, 30), resizePolicy=RESTARTS))
    s.wait_ready("p")
    for restarts, wanted in enumerate(((120, 30), (150, 40))):
        resize(s, "p", c=size(*wanted))
        wait_resized(s, "p")
        s.wait(lambda n=restarts: (status := s.container_status("p"))["ready"] and status["restartCount"] == n, "the container")
        equal(inside(s, "p"), wanted)


def case_below_usage(s):
    s.pod("p", container(SLEEP, resources=size(100, 60)))
    s.wait_ready("p")
    s.exec("p", "dd if=/dev/zero of=/dev/shm/f bs=1M count=30")
    resize(s, "p", c=size(100, 20))
    assert "below current usage" in wait_reason(s, "p", "PodResizeInProgress", "Error")
    equal((inside(s, "p"), s.container_status("p")["resources"]["limits"]["memory"]), ((100, 60), "60Mi"))
    has_pod_limits(s, "p", 100, 60)
    s.exec("p", "rm /dev/shm/f")
    wait_resized(s, "p")
    equal((inside(s, "p"), s.container_status("p")["restartCount"]), ((100, 20), 0))


def case_quota_is_given_back(s):
    def wait_used(amount):
        s.wait(lambda: s.get("resourcequotas/q")["status"].get("used") == {"cpu": amount}, f"a usage of {amount}")

    s.create("resourcequotas", {"metadata": {"name": "q"}, "spec": {"hard": {"cpu": "1"}}})
    wait_used("0")
    s.pod("p", container(SLEEP, resources=size(100, 30)))
    s.wait_ready("p")
    resize(s, "p", c=size(50, 30))
    wait_used("50m")


def case_init_container(s):
    if s.is_upstream:
        raise Skip("needs 1.36")
    s.pod("p", container(SLEEP, resources=size(50, 20)),
          initContainers=[container("until [ -e /tmp/go ]; do sleep 0.2; done", "init", resources=size(100, 30))])
    s.wait(lambda: "running" in s.container_status("p", "init").get("state", {}), "the init container")
    resize(s, "p", init=size(150, 40), c=size(100, 30))
    wait_resized(s, "p")
    equal(inside(s, "p", "init"), (150, 40))
    s.exec("p", "touch /tmp/go", "init", check=False)
    s.wait_ready("p")
    equal(inside(s, "p"), (100, 30))


def case_pod_level(s):
    env = [{"name": "LIMIT", "valueFrom": {"resourceFieldRef": {"resource": "limits.memory", "divisor": "1Mi"}}}]
    s.pod("p", container(SLEEP, env=env), container(SLEEP, "own", resources=size(50, 20)), resources=size(150, 60))
    s.wait_ready("p")
    equal((s.status("p")["qosClass"], s.exec("p", "echo -n $LIMIT")), ("Guaranteed", "60"))
    equal((inside(s, "p"), inside(s, "p", "own")), ((150, 60), (50, 20)))
    has_pod_limits(s, "p", 150, 60)
    for wanted in () if s.is_upstream else ((200, 80), (100, 40)):
        s.patch("pods/p/resize", {"spec": {"resources": size(*wanted)}})
        wait_resized(s, "p")
        equal((inside(s, "p"), inside(s, "p", "own"), s.status("p")["resources"]), (wanted, (50, 20), size(*wanted)))
        has_pod_limits(s, "p", *wanted)


def case_unscheduled_pod(s):
    s.pod("p", container(SLEEP, resources=size(100, 1 << 30)))
    for generation, mebibytes in (1, 1 << 29), (2, 30):
        s.wait(lambda n=generation: s.condition("p", "PodScheduled").get("observedGeneration") == n, "the scheduler's verdict")
        resize(s, "p", c=size(100, mebibytes))
    s.wait_ready("p")
    equal(inside(s, "p"), (100, 30))


@alone
def case_pending_over_restart(s):
    node = s.cluster.nodes[-1]
    memory = json.loads(s.api.must("GET", f"/api/v1/nodes/{node}"))["status"]["allocatable"]["memory"]
    most = int(memory.removesuffix("Ki")) // 1024 * 6 // 10
    s.pod("p", container(SLEEP, resources=size(100, 20)), nodeName=node)
    s.pod("huge", container(SLEEP, resources=size(100, 30)), nodeName=node)
    s.wait_ready("p")
    s.wait_ready("huge")
    resize(s, "p", c=size(100, 30))
    wait_resized(s, "p")
    resize(s, "huge", c=size(100, most * 2))
    assert "enough capacity: memory" in wait_reason(s, "huge", "PodResizePending", "Infeasible")
    s.pod("other", container(SLEEP, resources=size(100, most)), nodeSelector={"kubernetes.io/hostname": node})
    s.wait_ready("other")  # neither scheduler nor kubelet counts the infeasible amount
    resize(s, "p", c=size(100, most))
    assert "enough resource: memory" in wait_reason(s, "p", "PodResizePending", "Deferred")
    s.cluster.restart("kubelet", 9, -1)
    for pod, reason in ("p", "Deferred"), ("huge", "Infeasible"):
        s.patch(f"pods/{pod}", {"spec": {"activeDeadlineSeconds": 9999}})
        s.wait(lambda p=pod: s.status(p)["observedGeneration"] == s.get(f"pods/{p}")["metadata"]["generation"], "the new kubelet")
        wait_reason(s, pod, "PodResizePending", reason)
        equal((inside(s, pod), s.container_status(pod)["allocatedResources"]["memory"]), ((100, 30), "30Mi"))
        has_pod_limits(s, pod, 100, 30)
    s.delete("pods/other")
    resize(s, "huge", c=size(100, 30))
    wait_resized(s, "p")
    wait_resized(s, "huge")
    equal((inside(s, "p"), s.container_status("p")["restartCount"]), ((100, most), 0))
    s.delete("pods/p")
    s.wait_gone("pods/p")
