"""Profiles, plugins and their arguments."""
import random
import time

from placement_extenders import Extender
from placement_world import MERGE, ZONE, off, on, profile

GPU = "example.com/gpu"
CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
STORAGE = "/apis/storage.k8s.io/v1"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"


def in_zones(*zones):
    return {"matchExpressions": [{"key": ZONE, "operator": "In", "values": list(zones)}]}


def at(node):
    return {"nodeSelector": {"kubernetes.io/hostname": node}}


def uses(*claims):
    return [{"name": f"v{i}", "persistentVolumeClaim": {"claimName": name}} for i, name in enumerate(claims)]


def volume(w, name, mode="ReadWriteMany", labels=None, driver="d.example.com"):
    w.make("/api/v1/persistentvolumes", name, {"labels": labels or {}}, spec={
        "accessModes": [mode], "capacity": {"storage": "1Gi"}, "csi": {"driver": driver, "volumeHandle": name}})


def claim(w, name, mode="ReadWriteMany", phase="Bound", metadata=None, **spec):
    bound = {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}} if "volumeName" in spec else {}
    w.make(CLAIMS, name, {**bound, **(metadata or {})},
           spec={"accessModes": [mode], "resources": {"requests": {"storage": "1Gi"}}, **spec})
    if bound:
        w.call("PATCH", f"{CLAIMS}/{name}/status", {"status": {"phase": phase}}, MERGE)


def bound(w, name, mode="ReadWriteMany", **more):
    volume(w, name, mode, **more)
    claim(w, name, mode, volumeName=name)


def case_one_pod_for_a_claim(w):
    w.node("a")
    w.node("b")
    bound(w, "once", "ReadWriteOncePod")
    w.start(profiles=[profile("default-scheduler"), profile("careless", multiPoint=off("VolumeRestrictions"))])
    w.place("first", volumes=uses("once"), keep=True, **at("a"))
    w.place("careless", "careless", volumes=uses("once"), **at("b"))
    w.place("second", volumes=uses("once"), keep=True, **at("b"))
    w.delete("first")
    w.arrives("second")
    w.place("important", volumes=uses("once"), priority=10, keep=True)
    w.victims(1)
    w.delete("second")
    w.arrives("important")


def case_disks_in_pods(w):
    def rbd(*monitors, **more):
        return {"rbd": {"monitors": list(monitors), "image": "i", **more}}

    def iscsi(**more):
        return {"iscsi": {"targetPortal": "192.0.2.1", "iqn": "iqn.2001-04.com.example:a", "lun": 0, **more}}

    there = [{"gcePersistentDisk": {"pdName": "g", "readOnly": True}},
             {"awsElasticBlockStore": {"volumeID": "e", "readOnly": True}},
             rbd("m1", "m2"), iscsi(readOnly=True)]
    w.node("a")
    w.pod("there", nodeName="a", volumes=[{"name": f"v{i}", **source} for i, source in enumerate(there)])
    w.start()
    for i, source in enumerate([*there, {"gcePersistentDisk": {"pdName": "g"}}, {"gcePersistentDisk": {"pdName": "h"}},
                                rbd("m3", "m2", readOnly=True), rbd("m3"), rbd("m1", pool="other"), iscsi()]):
        w.place(f"p{i}", volumes=[{"name": "v", **source}])


def case_claims_and_zones(w):
    w.node("a", {ZONE: "z1"})
    w.node("b", {ZONE: "z2", "topology.kubernetes.io/region": "r"})
    w.node("bare")
    for name, labels in (("z2", {ZONE: "z2"}), ("both", {ZONE: "z3__z1"}),
                         ("old", {"failure-domain.beta.kubernetes.io/zone": "z1"}),
                         ("region", {"topology.kubernetes.io/region": "r"})):
        bound(w, name, labels=labels)
    claim(w, "dangling", volumeName="gone")
    claim(w, "lost", volumeName="gone", phase="Lost")
    claim(w, "unbound")
    claim(w, "foreign-v")
    w.start(profiles=[profile("default-scheduler"), profile("no-zones", multiPoint=off("VolumeZone")),
                      profile("late", preFilter=off("VolumeZone")), profile("no-binding", multiPoint=off("VolumeBinding"))])
    for name in ("z2", "both", "old", "region"):
        for node in ("a", "b", "bare"):
            w.place(f"{name}-{node}", volumes=uses(name), **at(node))
    for by in ("default-scheduler", "no-zones", "late", "no-binding"):
        for name in ("z2", "dangling", "lost", "unbound", "missing"):
            w.place(f"{by}-{name}", by, volumes=uses(name), **at("a"))
    template = {"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}
    for name in ("early", "foreign"):
        w.place(name, volumes=[{"name": "v", "ephemeral": {"volumeClaimTemplate": template}}])


def case_volume_limits(w):
    w.make(f"{STORAGE}/storageclasses", "late", provisioner="d.example.com", volumeBindingMode="WaitForFirstConsumer")
    for node in ("a", "b"):
        w.node(node)
        w.make(f"{STORAGE}/csinodes", node,
               spec={"drivers": [{"name": "d.example.com", "nodeID": node, "allocatable": {"count": 2}}]})
    for name in ("v1", "v2", "v3", "v4"):
        bound(w, name)
    bound(w, "other", driver="e.example.com")
    claim(w, "new", storageClassName="late")
    w.pod("there", nodeName="a", volumes=uses("v1", "v2", "v3"))
    w.pod("waits", nodeName="b", volumes=uses("new"))
    w.make(f"{STORAGE}/volumeattachments", "left",
           spec={"attacher": "d.example.com", "nodeName": "b", "source": {"persistentVolumeName": "v1"}})
    w.start(profiles=[profile("default-scheduler"), profile("unlimited", filter=off("NodeVolumeLimits"))])
    for name in ("v1", "v4", "other", "new"):
        w.place(name, volumes=uses(name), **at("a"))
    w.place("unlimited", "unlimited", volumes=uses("v4"), **at("a"))
    w.place("behind", volumes=uses("v4"), keep=True, **at("b"))
    w.call("DELETE", f"{STORAGE}/volumeattachments/left")
    w.arrives("behind")


def case_binding_times_out(w):
    w.node("a")
    w.make(f"{STORAGE}/storageclasses", "late", provisioner="d.example.com", volumeBindingMode="WaitForFirstConsumer")
    claim(w, "slow", storageClassName="late")
    claim(w, "quick", storageClassName="late")
    w.start(profiles=[profile("default-scheduler"), profile("hasty", {"VolumeBinding": {"bindTimeoutSeconds": 1}})])
    w.pod("patient", volumes=uses("slow"))
    w.place("hasty", "hasty", volumes=uses("quick"))
    w.say(f"patient: {w.outcome('patient')}")


def case_extension_points(w):
    w.node("a", {ZONE: "z1"}, taints=[{"key": "t", "effect": "NoSchedule"}], unschedulable=True)
    w.pod("there", nodeName="a", labels={"app": "x"}, container={"ports": [{"containerPort": 80, "hostPort": 80}]})
    filters = ["NodeUnschedulable", "TaintToleration", "NodeAffinity", "NodePorts", "NodeResourcesFit", "PodTopologySpread",
               "InterPodAffinity"]
    profiles = [profile(f"without-{n}", filter=off(*filters[:n])) for n in range(len(filters))]
    profiles += [profile(f"first-{name.lower()}", filter=on(name)) for name in filters]
    profiles += [profile("last", filter={**off("NodeUnschedulable"), **on("NodeUnschedulable")}),
                 profile("only", filter={**off("*"), **on("InterPodAffinity", "NodePorts")}),
                 profile("multi", multiPoint={**off("*"), **on("PrioritySort", "DefaultBinder", "NodeResourcesFit", "NodePorts")}),
                 profile("no-preemption", postFilter=off("*")),
                 # These come last: Kubernetes forgets that a port is in use when one of two pods that have it leaves.
                 profile("without-7", filter=off(*filters)), profile("no-gates", preEnqueue=off("*"), filter=off("*"))]
    w.start(profiles=profiles + [profile("unnamed", preFilter=off("NodeAffinity"), filter=off(*filters[:2]))])
    w.pod("foreign")
    for name in (p["schedulerName"] for p in profiles):
        w.place(name, name, {"cpu": "5"}, container={"ports": [{"containerPort": 80, "hostPort": 80}]}, nodeSelector={ZONE: "z2"},
                topologySpreadConstraints=[{"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule"}],
                affinity={"podAntiAffinity": {REQUIRED: [{"topologyKey": ZONE, "labelSelector": {"matchLabels": {"app": "x"}}}]}})
    for name in ("without-2", "unnamed"):
        w.place(f"{name}-b", name, affinity={"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": [
            {"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["b"]}]}]}}})
    w.pod("gated", "without-7", schedulingGates=[{"name": "example.com/wait"}])
    w.pod("ungated", "no-gates", schedulingGates=[{"name": "example.com/wait"}])
    w.say("ungated is tried by " + w.event("ungated", "FailedScheduling")["reportingComponent"])
    w.say(f"gated: {w.outcome('gated')}, foreign: {w.outcome('foreign')}")


def case_ignored_resources(w):
    w.node("a")
    w.start(profiles=[profile("default-scheduler"), profile("some", {"NodeResourcesFit": {
        "ignoredResources": [GPU, "memory"], "ignoredResourceGroups": ["example.org"]}})])
    for i, asks in enumerate(({GPU: "1"}, {"example.org/x": "1"}, {GPU: "1", "example.com/y": "1"}, {"memory": "9Gi"})):
        w.place(f"default-{i}", asks=asks)
        w.place(f"some-{i}", "some", asks)


def case_default_constraints(w):
    w.node("a", {ZONE: "z1"})
    w.node("b", {ZONE: "z2"}, {"cpu": "50m"})
    w.node("bare")
    w.make("/api/v1/namespaces/default/services", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]})
    w.start(profiles=[profile("default-scheduler", {"PodTopologySpread": {"defaultingType": "List", "defaultConstraints": [
        {"maxSkew": 2, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule"}]}})])
    for i in range(3):
        w.place(f"web{i}", labels={"app": "web"}, keep=True)
    w.place("alone", labels={"app": "alone"}, **at("bare"))
    w.delete("web0")
    w.arrives("web2")


def case_policies_of_default_constraints(w):
    """Zone z1 has one pod of the service. z2 has none, and its node is tainted. matchLabelKeys has no effect in Kubernetes."""
    settings = {"plain": {}, "taints": {"nodeTaintsPolicy": "Honor"}, "affinity": {"nodeAffinityPolicy": "Ignore"},
                "domains": {"nodeTaintsPolicy": "Honor", "minDomains": 2}, "keys": {"matchLabelKeys": ["version"]}}
    w.node("a", {ZONE: "z1"})
    w.node("b", {ZONE: "z2"}, taints=[{"key": "k", "effect": "NoSchedule"}])
    w.make("/api/v1/namespaces/default/services", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]})
    w.pod("there", labels={"app": "web", "version": "1"}, nodeName="a")
    w.start(profiles=[profile(name, {"PodTopologySpread": {"defaultingType": "List", "defaultConstraints": [
        {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule", **more}]}}, postFilter=off("*"))
        for name, more in settings.items()])
    for name in ("plain", "taints", "domains", "keys"):
        w.place(name, name, labels={"app": "web", "version": "2"})
    for name in ("plain", "affinity"):
        w.place(f"{name}-selects-a", name, labels={"app": "web"}, **at("a"))
    assert w.real or "has matchLabelKeys, which have no effect" in w.scheduler.whole_log()


def case_added_affinity_to_a_field(w):
    def to(node):
        term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}
        return profile(f"to-{node}", {"NodeAffinity": {"addedAffinity": {REQUIRED: {"nodeSelectorTerms": [term]}}}})

    w.node("a")
    w.node("b")
    w.start(profiles=[to("a"), to("b")])
    w.place("first", "to-a")
    w.place("second", "to-b")


def case_profile_without_defaults(w):
    """Each plugin is named at its extension points. The node has room for one of the first two pods."""
    w.node("a")
    w.make(f"{STORAGE}/storageclasses", "late", provisioner="d.example.com", volumeBindingMode="WaitForFirstConsumer")
    claim(w, "data", storageClassName="late")
    w.pod("early", asks={"cpu": "3"})
    w.pod("important", asks={"cpu": "3"}, priority=10)
    filters = on("NodeResourcesFit", "VolumeBinding")
    w.start(profiles=[profile("default-scheduler", multiPoint=off("*"), queueSort=on("PrioritySort"), preFilter=filters,
                              filter=filters, reserve=on("VolumeBinding"), preBind=on("VolumeBinding"), bind=on("DefaultBinder"))])
    w.arrives("important")
    w.pod("user", volumes=uses("data"))
    w.say("the claim's node: " + w.until("the claim's node", lambda: w.call("GET", f"{CLAIMS}/data")["metadata"].get(
        "annotations", {}).get("volume.kubernetes.io/selected-node")))


def case_backoff(w):
    """The default would retry after 1 s, and a limit of 10 s would put the sixth attempt after 34 s."""
    times = []
    w.node("a")
    with Extender(filter=lambda _: times.append(time.monotonic()) or 500) as failing:
        w.start(podInitialBackoffSeconds=2, podMaxBackoffSeconds=2, extenders=[failing.config()])
        w.pod("p")
        w.until("six attempts", lambda: len(times) >= 6)
        w.stop_scheduler()
    w.say(f"each pause is at least 1.9 s: {all(b - a >= 1.9 for a, b in zip(times, times[1:]))}")


def case_own_lease(w):
    w.node("a")
    w.start(leaderElection={"leaderElect": True, "resourceName": "second", "resourceNamespace": "default"})
    w.place("p")
    leases = w.call("GET", "/apis/coordination.k8s.io/v1/leases")["items"]
    w.say(str([(m["namespace"], m["name"]) for m in (lease["metadata"] for lease in leases) if "apiserver" not in m["name"]]))


WEIGHTS = {"TaintToleration": 3, "NodeAffinity": 2, "NodeResourcesFit": 1, "PodTopologySpread": 2, "InterPodAffinity": 2,
           "NodeResourcesBalancedAllocation": 1, "ImageLocality": 1}


def random_profile(rng, name):
    """Weights are in hundreds, so that an extender's scores only decide between equal nodes."""
    def resources(weighted):
        names = ["cpu"] + rng.sample(["memory", "ephemeral-storage", GPU], rng.randrange(4))
        return [{"name": n, "weight": rng.randrange(1, 6) if weighted else 1} for n in names]

    strategy = {"type": rng.choice(["LeastAllocated", "MostAllocated", "RequestedToCapacityRatio"]), "resources": resources(True)}
    if strategy["type"] == "RequestedToCapacityRatio":
        strategy["requestedToCapacityRatio"] = {"shape": [
            {"utilization": u, "score": rng.randrange(11)} for u in sorted(rng.sample(range(101), rng.randrange(2, 5)))]}
    args = {"NodeResourcesFit": {"scoringStrategy": strategy}, "NodeResourcesBalancedAllocation": {"resources": resources(False)},
            "InterPodAffinity": {"hardPodAffinityWeight": rng.choice([0, 1, 100]),
                                 "ignorePreferredTermsOfExistingPods": rng.random() < 0.3},
            "NodeAffinity": {"addedAffinity": rng.choice([
                None, {REQUIRED: {"nodeSelectorTerms": [in_zones("z0", "z1")]}},
                {PREFERRED: [{"weight": 30, "preference": in_zones("z2")}]}])},
            "PodTopologySpread": rng.choice([{}, {"defaultingType": "List"}, {"defaultingType": "List", "defaultConstraints": [
                {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "ScheduleAnyway"},
                {"maxSkew": 2, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule"}]}])}
    weights = {plugin: 100 * rng.choice([usual, usual, 1, 7]) for plugin, usual in WEIGHTS.items() if rng.random() < 0.7}
    if rng.random() < 0.5:
        return profile(name, args, score={**off("*"), **on(**weights)})
    return profile(name, args, multiPoint=on(**weights), score=off(*(plugin for plugin in WEIGHTS if plugin not in weights)))


def random_pod(rng):
    def term():
        return {"topologyKey": rng.choice([ZONE, "kubernetes.io/hostname"]),
                "labelSelector": {"matchLabels": {"app": rng.choice("xyz")}}}

    asks = {"cpu": f"{rng.randrange(1, 12)}00m"}
    for name, amount in (("memory", f"{rng.randrange(1, 20)}00Mi"), ("ephemeral-storage", "3Gi"), (GPU, "1")):
        if rng.random() < 0.4:
            asks[name] = amount
    affinity = rng.choice([{}, {}, {},
                           {"nodeAffinity": {PREFERRED: [{"weight": rng.randrange(1, 101), "preference": in_zones("z1")}]}},
                           {"podAffinity": {REQUIRED: [term()]}},
                           {"podAffinity": {PREFERRED: [{"weight": 20, "podAffinityTerm": term()}]}},
                           {"podAntiAffinity": {PREFERRED: [{"weight": 50, "podAffinityTerm": term()}]}}])
    return {"asks": asks, "labels": {"app": rng.choice("xyz")}, "affinity": affinity,
            "container": {"image": rng.choice(["big:1", "x"])}}


def scores(w, seed):
    rng = random.Random(seed)
    for i in range(9):
        w.node(f"n{i}", {ZONE: f"z{i % 3}"} if i > 0 else {},
               {"cpu": str(rng.randrange(3, 12)), "memory": f"{rng.randrange(4, 20)}Gi", "ephemeral-storage": "40Gi",
                GPU: str(rng.randrange(6))},
               {"images": [{"names": ["big:1"], "sizeBytes": 900 << 20}] if rng.random() < 0.4 else []},
               taints=[{"key": "t", "effect": "PreferNoSchedule"}] if rng.random() < 0.2 else [])
    w.make("/api/v1/namespaces/default/services", "x", spec={"selector": {"app": "x"}, "ports": [{"port": 80}]})
    with Extender(prioritize=lambda asked: [{"Host": name, "Score": int(name[1:])} for name in asked["NodeNames"]]) as ties:
        w.start(profiles=[random_profile(rng, f"s{i}") for i in range(12)],
                extenders=[ties.config(weight=1, nodeCacheCapable=True)])
        for i in range(70):
            if not w.place(f"p{i}", f"s{rng.randrange(12)}", keep=True, **random_pod(rng)).startswith("n"):
                w.delete(f"p{i}")


def case_scores_1(w):
    scores(w, 1)


def case_scores_2(w):
    scores(w, 2)


def case_scores_3(w):
    scores(w, 3)


def case_part_of_the_nodes(w):
    """An extender sees how many nodes the search has found, and how many preemption has."""
    for i in range(250):
        w.node(f"n{i}", has={"cpu": "1"})
    for i in range(20):
        w.pod(f"low{i}", asks={"cpu": "1"}, nodeName=f"n{i}")
        w.call("PATCH", f"/api/v1/nodes/n{i}", {"metadata": {"labels": {"full": "yes"}}}, MERGE)
    with Extender(filter=lambda asked: {"NodeNames": asked["NodeNames"][:1]}, preempt=lambda asked: {}) as x:
        w.start(percentageOfNodesToScore=60, parallelism=1, extenders=[x.config(nodeCacheCapable=True)], profiles=[
            profile("inherits"), {**profile("own"), "percentageOfNodesToScore": 80},
            {**profile("auto"), "percentageOfNodesToScore": 0},
            profile("few", {"DefaultPreemption": {"minCandidateNodesPercentage": 0, "minCandidateNodesAbsolute": 3}}),
            profile("half", {"DefaultPreemption": {"minCandidateNodesPercentage": 50, "minCandidateNodesAbsolute": 3}})])
        for name in ("inherits", "own", "auto"):
            w.pod(name, name)
            w.until("a node", lambda n=name: w.outcome(n))
            w.say(f"{name}: {len(x.last('filter', name)['NodeNames'])} nodes")
        for name in ("few", "half", "own"):
            w.pod(f"high-{name}", name, priority=10, nodeSelector={"full": "yes"})
            w.until("a failure", lambda n=name: w.outcome(f"high-{n}"))
            w.say(f"{name}: {len(x.last('preempt', f'high-{name}')['NodeNameToMetaVictims'])} candidates")
