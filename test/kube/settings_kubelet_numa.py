"""The memory manager, and what the kubelet reads from sysfs, on a simulated machine with a simulated runtime."""
import contextlib
from collections.abc import Iterator, Sequence
from typing import Any

import grpc
from settings_kubelet import seeing, start
from settings_kubelet_pods import EXITED, PODS, Runtime, create_pod, node, restart, wait_running

from harness.bench import Bench
from harness.kube import STEP_S
from harness.messages import build_messages

M = build_messages("numa", {
    "Pair": "key 1 string; value 2 string",
    "Resources": "quota 2 int64; cpus 6 string; mems 7 string; unified 9 .numa.Pair *",
    "Security": "masked 13 string *",
    "Linux": "resources 1 .numa.Resources; security 2 .numa.Security",
    "Config": "labels 9 .numa.Pair *; linux 15 .numa.Linux",
    "Create": "config 2 .numa.Config",
    "Node": "id 1 int64",
    "Topology": "nodes 1 .numa.Node *",
    "Memory": "type 1 string; size 2 uint64; topology 3 .numa.Topology",
    "Container": "memory 4 .numa.Memory *",
    "Pod": "name 1 string; containers 3 .numa.Container *",
    "List": "pods 1 .numa.Pod *",
    "GetAllocatableResources": "memory 3 .numa.Memory *",
})
PAGES = "hugepages/hugepages-2048kB/nr_hugepages"
STATIC: dict[str, Any] = {"memoryManagerPolicy": "Static", "systemReserved": {"memory": "99Mi"},
                          "reservedMemory": [{"numaNode": 0, "limits": {"memory": "100Mi"}}]}
NO_ROOM, UNALIGNED = "UnexpectedAdmissionError", "TopologyAffinityError"


def machine(b: Bench, distances: Sequence[str] = ("10 20", "20 10")) -> list[str]:
    """Each node has 400 MiB and six CPUs, three on each cache. Node 1 also has 20 MiB of huge pages."""
    files = {"node/online": f"0-{len(distances) - 1}", "cpu/online": f"0-{6 * len(distances) - 1}"}
    for n, row in enumerate(distances):
        pages = 10 if n == 1 else 0
        files |= {f"node/node{n}/distance": row, f"node/node{n}/{PAGES}": str(pages),
                  f"node/node{n}/meminfo": f"Node {n} MemTotal:   {(400 + 2 * pages) * 1024} kB"}
    for cpu in range(6 * len(distances)):
        files |= {f"cpu/cpu{cpu}/node{cpu // 6}": "",
                  f"cpu/cpu{cpu}/cache/index3/shared_cpu_list": f"{cpu // 3 * 3}-{cpu // 3 * 3 + 2}"}
    for name, text in files.items():
        b.write(f"seen/sys/devices/system/{name}", text + "\n")
    b.write(f"seen/sys/kernel/mm/{PAGES}", "10\n")
    return seeing(b, {"/sys/devices/system": None, "/sys/kernel/mm": None})


def sized(mib: int, name: str = "c", cpu: str = "10m", pages: int = 0) -> dict:
    limits = {"cpu": cpu, "memory": f"{mib}Mi", **({"hugepages-2Mi": f"{pages}Mi"} if pages else {})}
    return {"name": name, "image": "own.test/i", "resources": {"limits": limits}}


def resources_of(calls: list, uid: str) -> list:
    """What the runtime was given for each container of the pod."""
    configs = [M["Create"].FromString(request).config for method, request, _ in calls if method == "CreateContainer"]
    return [config.linux.resources for config in configs if uid in [label.value for label in config.labels]]


class Placer:
    def __init__(self, b: Bench, calls: list, runtime: Runtime) -> None:
        self.b, self.calls, self.runtime = b, calls, runtime

    def __call__(self, name: str, *containers: dict, show: str = "{0.mems}", **spec: Any) -> str:
        """Creates a pod. Returns where its first containers are, or the reason of its rejection."""
        def outcome() -> list[str]:
            given, status = resources_of(self.calls, uid), self.b.get(f"{PODS}/{name}")["status"]
            if status["phase"] == "Failed":
                return [status["reason"]]
            return sorted(show.format(one) for one in given) if len(given) == len(containers) else []

        uid = create_pod(self.b, name, containers=containers, **spec)
        return " ".join(self.b.until(outcome, f"the admission of {name}"))

    def delete(self, *names: str) -> None:
        for name in names:
            assert self.b.server.call("DELETE", f"{PODS}/{name}?gracePeriodSeconds=0")[0] == 200


@contextlib.contextmanager
def placing(b: Bench, wrapper: Sequence[str], *flags: str, **config: Any) -> Iterator[Placer]:
    runtime = Runtime()
    with node(b, runtime, flags, wrapper, **config) as calls:
        yield Placer(b, calls, runtime)


def ask(b: Bench, method: str) -> Any:
    with grpc.insecure_channel(f"unix://{b.folder}/root/pod-resources/kubelet.sock") as channel:
        return M[method].FromString(channel.unary_unary(f"/v1.PodResourcesLister/{method}")(b"", STEP_S, wait_for_ready=True))


def blocks(owner: Any) -> list[tuple]:
    return sorted(([n.id for n in block.topology.nodes], block.type, block.size >> 20) for block in owner.memory)


def case_memory_manager(b: Bench) -> None:
    with placing(b, machine(b), memoryManagerPolicy="Static", kubeReserved={"memory": "99Mi"},
                 reservedMemory=[{"limits": {"memory": 100 << 20}}]) as place:
        assert blocks(ask(b, "GetAllocatableResources")) == [([0], "memory", 300), ([1], "hugepages-2Mi", 20), ([1], "memory", 400)]
        assert place("burstable", sized(10, cpu="0")) == ""
        assert place("pages", sized(100, pages=4)) == "1"
        assert place("across", sized(500)) == NO_ROOM
        assert place("two", sized(250), sized(250, "d")) == "0 1"
        assert place("rest", sized(60)) == NO_ROOM
        listed = {pod.name: blocks(pod.containers[0]) for pod in ask(b, "List").pods}
        assert listed == {"burstable": [], "pages": [([1], "hugepages-2Mi", 4), ([1], "memory", 100)],
                          "two": [([0], "memory", 250)]}, listed
        place.delete("pages", "two")
        assert place("wide", sized(500)) == "0-1"
        assert place("small", sized(10)) == "0-1"
        wait_running(b, "small")
        b.server.call("PATCH", f"{PODS}/small/resize", {"spec": {"containers": [sized(20)]}}, "application/merge-patch+json")
        b.until(lambda: "alongside Memory Manager" in str(b.get(f"{PODS}/small")["status"]), "the refusal of the resize")


def case_memory_manager_remembers(b: Bench) -> None:
    """Without its state, the kubelet would move the second pod to the node that the first has left."""
    with placing(b, machine(b), **STATIC) as place:
        assert [place(name, sized(300)) for name in ("first", "second")] == ["0", "1"]
        wait_running(b, "second")
        place.delete("first")
        restart(b)
        assert place("large", sized(350)) == NO_ROOM
        assert place("init", sized(200), initContainers=[sized(250, "i")]) == "0"
        b.until(lambda: "start 2" in place.runtime.actions, "the init container")
        place.runtime.containers[2]["state"] = EXITED
        wait_running(b, "init")
        assert [place(name, sized(50)) for name in ("fits", "next")] == ["0", "1"]


def case_memory_is_aligned(b: Bench) -> None:
    flags = "--memory-manager-policy=Static", "--reserved-memory=0:memory=99Mi", "--reserved-memory=1:memory=1Mi"
    with placing(b, machine(b), *flags, systemReserved={"memory": "99Mi"}, cpuManagerPolicy="static", reservedSystemCPUs="0",
                 topologyManagerPolicy="single-numa-node", topologyManagerScope="pod") as place:
        assert place("wide", sized(250), sized(250, "d")) == UNALIGNED
        assert place("by-cpus", sized(10, cpu="6"), show="{0.cpus}@{0.mems}") == "6-11@1"
        assert place("apart", sized(350, cpu="1")) == UNALIGNED
        place.delete("by-cpus")
        assert place("by-memory", sized(160, cpu="1"), sized(160, "d", cpu="1"), show="{0.cpus}@{0.mems}") == "6@1 7@1"


def case_memory_as_in_kubernetes(b: Bench) -> None:
    """The outcomes are those of the kubelet 1.36.3 on the same four nodes."""
    pods = (([sized(20)], "0"), ([sized(450), sized(110, "d")], "1-2 1-2"), ([sized(170, pages=4)], UNALIGNED),
            ([sized(330)], "3"), ([sized(170)], "0"), ([sized(60)], "0"), ([sized(170)], UNALIGNED))
    with placing(b, machine(b, [""] * 4), **STATIC, topologyManagerPolicy="restricted", topologyManagerScope="pod") as place:
        for n, (containers, expected) in enumerate(pods):
            assert place(f"p{n}", *containers) == expected, n


def case_caches_and_distances(b: Bench) -> None:
    """Without them, the choices would be the CPUs 1-3 and the nodes 0-1."""
    wrapper = machine(b, ("10 30 20", "30 10 30", "20 30 10"))
    with placing(b, wrapper, cpuManagerPolicy="static", reservedSystemCPUs="0",
                 cpuManagerPolicyOptions={"prefer-align-cpus-by-uncorecache": "true"}) as place:
        assert place("cache", sized(10, cpu="3"), show="{0.cpus}") == "3-5"
    with placing(b, wrapper, **STATIC, topologyManagerPolicy="restricted",
                 topologyManagerPolicyOptions={"prefer-closest-numa-nodes": "true"}) as place:
        assert place("near", sized(500)) == "0,2"


def case_bad_reserved_memory(b: Bench) -> None:
    wrapper = machine(b)
    b.write("root/memory_manager_state", {"entries": {"u": {"c": [{"numaAffinity": [2], "type": "memory", "size": 1}]}}})
    for value, status, says in (("", 2, "needs reservedMemory"), ("0:memory=1Mi,hugepages-2Mi=2Mi", 2, "NODE:memory=SIZE"),
                                ("0:memory=1Mi;0:memory=1Mi", 2, "occur once"), ("0:memory=0", 2, "such as 1Gi"),
                                ("2:memory=100Mi", 1, "node 2 does not exist"), ("0:memory=99Mi", 1, "must equal the 104857600"),
                                ("0:memory=99Mi;1:memory=1Mi", 1, "now offline; drain the node")):
        assert b.ended(start(b, STATIC, [f"--reserved-memory={value}"], wrapper)) == status and says in b.logs(), value
