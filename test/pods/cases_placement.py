"""The options of the static CPU policy, and the topology manager."""
import contextlib
import os

from cases_devices import CPUS, NODE, Plugin, cpus, guaranteed, static_policy
from cases_volumes import SLEEP
from space import Skip, alone, container, equal

ONLINE = "/sys/devices/system/node/online"
SIBLINGS = "/sys/devices/system/cpu/cpu[0-9]*/topology/thread_siblings_list"
SHOWS = "echo $DEVICES"


def refusal(s, name, *containers):
    s.pod(name, *containers, nodeName=s.cluster.nodes[NODE])
    status = s.wait_phase(name, "Failed")
    return status["reason"], status["message"].removeprefix("Pod was rejected: ")


@alone
def case_strictly_reserved_cpus(s):
    with static_policy(s, cpuManagerPolicyOptions={"strict-cpu-reservation": "true"}) as (_, free):
        equal(cpus(s.output("shared", container(CPUS), nodeName=s.cluster.nodes[NODE])), {free})
        assert "no CPU would be left" in refusal(s, "own", container(SLEEP, resources=guaranteed(1)))[1]


@contextlib.contextmanager
def seeing(s, files, text):
    """The last node sees `text` in the files that the pattern names."""
    s.cluster.on_node(f"echo {text} >/run/seen && for file in {files}; do mount --bind /run/seen $file; done", NODE)
    try:
        yield
    finally:
        s.cluster.on_node(f"umount {files}", NODE)


@alone
def case_whole_cores(s):
    """All CPUs appear as the threads of one core."""
    with (seeing(s, SIBLINGS, f"0-{os.cpu_count() - 1}"),
          static_policy(s, cpuManagerPolicyOptions={"full-pcpus-only": "true"})):
        equal(refusal(s, "thread", container(SLEEP, resources=guaranteed(1))),
              ("SMTAlignmentError", f"SMT Alignment Error: requested 1 cpus not multiple cpus per core = {os.cpu_count()}"))


def two_numa_nodes(s):
    """The second one has no CPUs."""
    if not os.path.exists(ONLINE) or s.cluster.on_node(f"cat {ONLINE}", NODE).strip() != "0":
        raise Skip("needs a machine with one NUMA node")
    return seeing(s, ONLINE, "0-1")


@alone
def case_numa_nodes(s):
    """A device's name ends with its node. Without a policy, the last names are chosen first."""
    unaligned = "TopologyAffinityError", "Resources cannot be allocated with Topology locality"
    here = {"nodeName": s.cluster.nodes[NODE]}

    def pinned(count):
        return {"limits": {**guaranteed(1)["limits"], **plugin.wants(count)["limits"]}}

    def restart(**settings):
        seen = plugin.calls.count(["registered"])
        s.cluster.configure_kubelet(**settings)
        plugin.wait_registered(seen + 1)

    with (two_numa_nodes(s), static_policy(s, topologyManagerPolicy="single-numa-node", topologyManagerScope="container",
                                           topologyManagerPolicyOptions={"max-allowable-numa-nodes": "8"}),
          Plugin(s, "a-0", "b-1", "c-1") as plugin):
        equal(s.output("near", container(SHOWS, resources=pinned(1)), **here), "a-0\n")
        equal(s.output("pair", container(SHOWS, resources=plugin.wants(2)), **here), "b-1,c-1\n")
        equal(refusal(s, "far", container(SLEEP, resources=pinned(2))), unaligned)
        equal(refusal(s, "wide", container(SLEEP, resources=plugin.wants(3))), unaligned)
        parts = container(SHOWS, resources=plugin.wants(2)), container(SHOWS, "other", resources=plugin.wants(1))
        s.pod("parts", *parts, restartPolicy="Never", **here)
        s.wait_phase("parts", "Succeeded")
        equal((s.logs("parts"), s.logs("parts", "other")), ("b-1,c-1\n", "a-0\n"))
        restart(topologyManagerScope="pod")
        equal(refusal(s, "whole", *parts), unaligned)
        restart(topologyManagerPolicy="restricted")
        equal(s.output("all", container(SHOWS, resources=plugin.wants(3)), **here), "a-0,b-1,c-1\n")
        equal(refusal(s, "still-far", container(SLEEP, resources=pinned(2))), unaligned)
        restart(topologyManagerPolicy="best-effort")
        equal(s.output("anyway", container(SHOWS, resources=pinned(2)), **here).count("-"), 2)
