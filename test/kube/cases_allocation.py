"""Dynamic resource allocation through API server, scheduler and controllers. With --real, all three are Kubernetes'."""
import itertools
import random
import time

from resource_claims import (ADMIN, CLAIMS, CLASSES, DRIVER, FULL, PODS, SLICES, TEMPLATES, cel, cluster, exactly, first, named,
                             on_node, plain, same)

RACK = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "rack", "operator": "In", "values": ["n2"]}]}]}
LONG_AGO = "2020-01-01T00:00:00Z"


def index(test):
    return cel(f"A.index {test}")


def opaque(value, **more):
    return {"opaque": {"driver": DRIVER, "parameters": {"from": value}}, **more}


def case_upstream134_devices_are_selected(server):
    with cluster(server) as c:
        c.slice("p", [{"name": f"d{i}", "capacity": {"memory": {"value": f"{i}Gi"}}, "attributes": {
            "index": {"int": i}, "odd": {"bool": i % 2 == 1}, "bus.example.com/root": {"string": "abcbcdeeeffg"[i]},
            "firmware": {"version": f"1.{i}.0-rc.{i}"}}} for i in range(12)])
        c.must("POST", CLASSES, named("odd", selectors=cel("A.odd"), config=[opaque("class")]))
        c.must("PATCH", "/api/v1/namespaces/default", ADMIN)
        c.schedule()
        root = {"matchAttribute": "bus.example.com/root"}
        same(c.ask("pair", exactly("a"), exactly("b"), exactly("c", selectors=index("< 1")),
                   constraints=[{**root, "requests": ["a", "b"]}]), "a=d1 b=d3 c=d0")
        same(c.status("pair")["allocation"]["nodeSelector"], on_node("n1"))
        same(c.ask("four", exactly(count=4), constraints=[root]), FULL)
        same(c.ask("memory", exactly(selectors=cel("C.memory.isGreaterThan(quantity('10Gi'))"))), "r=d11")
        same(c.ask("version", exactly(selectors=cel(
            "cel.bind(v, A.firmware, v.isGreaterThan(semver('1.10.0-rc.9')) && v.isLessThan(semver('v1.10', true)))",
            "!has(device.attributes['none'].x) && !('none' in device.attributes) && size(device.attributes) == 2",
            "device.attributes.exists(d, device.attributes[d].all(name, name == 'root'))"))), "r=d10")
        same(c.ask("list", first(all={"allocationMode": "All"}, many={"count": 20}, none={"selectors": index("> 20")},
                                 one={"deviceClassName": "odd"}),
                   config=[opaque("many", requests=["r/many"]), opaque("one", requests=["r/one"]), opaque("any")]), "r/one=d5")
        same([(entry["source"], entry["opaque"]) for entry in c.status("list")["allocation"]["devices"]["config"]],
             [("FromClass", opaque("class")["opaque"]), *(("FromClaim", opaque(name)["opaque"]) for name in ("one", "any"))])
        same(c.ask("busy", exactly(allocationMode="All", selectors=index("in [5, 6]"))), FULL)
        same(c.ask("empty", exactly(allocationMode="All", selectors=index("> 20"))), FULL)
        same(c.ask("admin", exactly(allocationMode="All", adminAccess=True, selectors=index("in [5, 6]"))), "r=d5 r=d6")
        same(c.ask("all", exactly(allocationMode="All", selectors=index("in [6, 7]"))), "r=d6 r=d7")
        failed = 'running "DynamicResources" filter plugin: claim default/'
        same(c.ask("typo", exactly(selectors=cel("A.typo"))), f"{failed}typo: selector #0: CEL runtime error: no such key: typo")
        same(c.ask("huge", exactly(count=33)), f"{failed}huge: number of requested devices 33 exceeds the claim limit of 32")
        same(c.ask("class", exactly(deviceClassName="none")),
             "0/2 nodes are available: request r: device class none does not exist. no new claims to deallocate, "
             "preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling.")


def first_solution(requests, groups, tied, taken):
    """By brute force. A request is a list of alternatives (devices, count); the requests in `tied` use one group of devices."""
    choices = [[(k, some) for k, (devices, count) in enumerate(request)
                for some in itertools.combinations(sorted(set(devices) - taken), count)] for request in requests]
    for choice in itertools.product(*choices):
        used = [device for _, some in choice for device in some]
        if len(set(used)) == len(used) and len({groups[device] for i in tied for device in choice[i][1]}) == 1:
            taken.update(used)
            return " ".join(f"r{i}/s{k}=d{device}" for i, (k, some) in enumerate(choice) for device in some)
    return FULL


def case_upstream134_devices_match_a_model(server):
    rng = random.Random(1)
    groups, taken, outcomes = [rng.randrange(2) for _ in range(128)], set(), set()
    with cluster(server) as c:
        c.slice("p", [{"name": f"d{i}", "attributes": {"index": {"int": i}, "group": {"int": group}}}
                      for i, group in enumerate(groups)])
        c.schedule()
        for n in range(40):
            requests = [[(rng.sample(range(3 * n, 3 * n + 7), 4), rng.randint(1, 2)) for _ in range(2)] for _ in range(3)]
            tied = rng.sample(range(3), 2)
            outcome = c.ask(f"c{n}", *({**first(**{f"s{k}": {"selectors": index(f"in {devices}"), "count": count}
                                                   for k, (devices, count) in enumerate(request)}), "name": f"r{i}"}
                                       for i, request in enumerate(requests)),
                            constraints=[{"matchAttribute": f"{DRIVER}/group", "requests": [f"r{i}" for i in tied]}])
            same(outcome, first_solution(requests, groups, tied, taken))
            outcomes.add(outcome)
        assert FULL in outcomes and len(outcomes) > 10, outcomes


def case_upstream134_devices_and_nodes(server):
    with cluster(server) as c:
        d = plain(4)
        c.slice("rack", d[:1], nodeSelector=RACK)
        c.slice("net", d[1:2], allNodes=True)
        c.slice("old", d[2:3], {"name": "p", "generation": 1})
        c.slice("new", d[3:], {"name": "p", "generation": 2})
        c.schedule()
        same(c.ask("rack", exactly(selectors=index("== 0"))), "r=d0")
        same((c.node_of("rack"), c.status("rack")["allocation"]["nodeSelector"]), ("n2", RACK))
        same(c.ask("net", exactly(selectors=index("== 1"))), "r=d1")
        assert "nodeSelector" not in c.status("net")["allocation"]
        same(c.ask("new"), "r=d3")
        c.pod("torn", "rack", "new")
        same(c.outcome("torn"), "0/2 nodes are available: 2 resourceclaim not available on the node. still not schedulable, "
                                "preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling.")
        # An allocation that nobody uses gives way, and the pod waits for a device.
        c.claim("stuck")
        c.must("PATCH", f"{CLAIMS}/stuck/status", {"status": {"allocation": {"nodeSelector": on_node("gone")}}})
        c.pod("stuck", "stuck")
        c.until(lambda: not c.status("stuck"), "the deallocation")
        c.slice("later", d[:1], nodeName="n2")
        same((c.node_of("stuck"), c.results("stuck")[0]["pool"]), ("n2", "later"))


def case_upstream134_devices_follow_pods(server):
    with cluster(server) as c:
        c.slice("p", plain(1))
        c.schedule()
        c.manage()
        c.pod("a", "shared")
        c.pod("b", "shared")
        c.pod("direct", "shared", nodeName="n1")
        c.claim("shared")
        same((c.node_of("a"), c.node_of("b")), ("n1", "n1"))
        c.until(lambda: c.users("shared") == ["a", "b", "direct"], "three users")
        pod = c.pod("job", template="t")
        assert 'PodResourceClaim own: resource claim template "t"' in c.event("job", "FailedResourceClaimCreation")
        c.must("POST", TEMPLATES, named("t", metadata={"labels": {"a": "b"}}, spec={"devices": {"requests": [exactly()]}}))
        assert FULL in c.outcome("job")
        (own,) = (claim["metadata"] for claim in c.must("GET", f"{CLAIMS}?labelSelector=a=b")["items"])
        same((own["generateName"], own["annotations"], own["ownerReferences"][0]["uid"]),
             ("job-own-", {"resource.kubernetes.io/pod-claim-name": "own"}, pod["metadata"]["uid"]))
        same(c.must("GET", f"{PODS}/job")["status"]["resourceClaimStatuses"], [{"name": "own", "resourceClaimName": own["name"]}])
        c.remove("a")
        c.remove("direct")
        c.until(lambda: c.users("shared") == ["b"], "one user")
        c.must("PATCH", f"{PODS}/b/status", {"status": {"phase": "Failed"}})
        same(c.node_of("job"), "n1")
        same(c.status("shared"), {})
        c.until(lambda: "finalizers" not in c.must("GET", f"{CLAIMS}/shared")["metadata"], "the end of the protection")
        c.must("PATCH", f"{PODS}/job/status", {"status": {"phase": "Succeeded"}})
        c.until(lambda: not c.bench.get(f"{CLAIMS}/{own['name']}"), "the deletion of the pod's claim")
        same(c.ask("kept"), "r=d0")
        c.must("DELETE", f"{CLAIMS}/kept")
        same(c.users("kept"), ["kept"])
        c.remove("kept")
        c.until(lambda: not c.bench.get(f"{CLAIMS}/kept"), "the deletion of the claim")


def case_devices_are_never_allocated_twice(server):
    """Replays every change of the claims, while pods compete and both programs are killed."""
    with cluster(server) as c:
        c.slice("p1", plain(8))
        c.slice("p2", plain(8), allNodes=True)
        made = c.must("POST", TEMPLATES, named("t", spec={"devices": {"requests": [exactly(count=2)]}}))
        watch = server.watch(f"{CLAIMS}?watch=1&resourceVersion={made['metadata']['resourceVersion']}")
        for i in range(24):
            c.pod(f"p{i}", template="t")
        manager = c.manage()
        c.schedule()
        for done in range(24):
            bound = c.until(lambda: c.must("GET", f"{PODS}?fieldSelector=spec.nodeName!=")["items"], "a bound pod")[0]
            same(c.users(bound["status"]["resourceClaimStatuses"][0]["resourceClaimName"]), [bound["metadata"]["name"]])
            if done in (0, 9):
                c.schedule()
                c.bench.kill(manager)
                manager = c.manage()
            c.remove(bound["metadata"]["name"])
        c.until(lambda: not c.must("GET", CLAIMS)["items"], "the deletion of all claims")
        c.claim("end")
        held, served = {}, set()
        while (claim := watch.next()["object"])["metadata"]["name"] != "end":
            results = claim["status"].get("allocation", {}).get("devices", {}).get("results", ())
            held[claim["metadata"]["name"]] = [(result["pool"], result["device"]) for result in results]
            served.update([claim["metadata"]["name"]] if results else [])
            devices = sum(held.values(), [])
            assert len(devices) == len(set(devices)), held
        same(len(served), 24)
        watch.close()


def case_devices_in_hard_cases(server):
    def watches():
        return [line for line in c.must("GET", "/metrics")["message"].splitlines() if 'resource="resourceslices"' in line
                and ('verb="LIST"' in line or 'verb="WATCH"' in line)]

    with cluster(server) as c:
        d = plain(40)
        c.slice("big", d[:31])
        c.slice("half", d[31:32], {"resourceSliceCount": 2}, nodeName="n2")
        c.slice("small", d[32:], nodeName="n2")
        c.schedule()
        c.pod("ordinary")
        c.node_of("ordinary")
        same(watches(), [])
        same(c.ask("too-many", exactly(count=32)), FULL)
        assert watches()
        same(c.ask("incomplete", exactly(selectors=index("== 31"))), FULL)
        assert f"resource pool {DRIVER}/half is currently being updated" in c.ask("all", exactly(allocationMode="All"))
        assert "1 timed out trying to allocate devices" in c.ask(
            "exponential", *(exactly(f"r{i}", selectors=index("< 20")) for i in range(21)))
        for i in range(32, 38):
            same(c.ask(f"best{i}", first(best={"selectors": index("> 31")}, any={})), f"r/best=d{i}")
        # A refused write gives the device back.
        policies = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolic"
        c.claim("refused", exactly(selectors=index("== 0")))
        c.must("POST", f"{policies}ies", named("no", validations=[{"expression": "object.metadata.name != 'refused'"}],
               matchConstraints={"resourceRules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["UPDATE"],
                                                    "resources": ["resourceclaims/status"]}]}))
        c.must("POST", f"{policies}ybindings", named("no", policyName="no", validationActions=["Deny"]))
        c.until(lambda: c.call("PATCH", f"{CLAIMS}/refused/status", {})[0] == 422, "the policy")
        c.pod("refused", "refused")
        assert "claim default/refused could not be updated" in c.outcome("refused")
        c.claim("next", exactly(selectors=index("== 0")))
        c.pod("next", "next")
        same(c.node_of("next"), "n1")
        c.schedule(filterTimeout="1ms")
        assert "1 timed out trying to allocate devices" in c.ask("hurried", exactly(count=30))


def case_upstream134_devices_with_taints(server):
    def tolerating(**more):
        return [{"key": "hot", "operator": "Equal", "value": "very", "effect": "NoExecute", **more}]

    def evicted(name):
        pod = c.must("GET", f"{PODS}/{name}")
        return "deletionTimestamp" in pod["metadata"] and [x["reason"] for x in pod["status"]["conditions"] if "reason" in x]

    with cluster(server, "DRADeviceTaints") as c:
        d = plain(5)
        made = c.slice("p", [{**d[0], "taints": [{"key": "worn", "effect": "NoSchedule"}]}, *d[1:]])
        assert made["spec"]["devices"][0]["taints"][0]["timeAdded"] > LONG_AGO
        c.schedule()
        c.manage("device-taint-eviction")
        same(c.ask("other", exactly(tolerations=tolerating(value="a-little"))), "r=d1")
        same(c.ask("brief", exactly(tolerations=tolerating(tolerationSeconds=2))), "r=d2")
        same(c.ask("long", exactly(tolerations=tolerating(tolerationSeconds=3600))), "r=d3")
        same(c.ask("always", first(a={"tolerations": tolerating()})), "r/a=d4")
        same(c.ask("none"), FULL)
        same(c.ask("worn", exactly(tolerations=[{"key": "worn", "operator": "Exists"}])), "r=d0")
        hot = {"key": "hot", "value": "very", "effect": "NoExecute", "timeAdded": time.strftime("%FT%TZ", time.gmtime())}
        c.must("PATCH", f"{SLICES}/p", {"spec": {"devices": [d[0], *({**device, "taints": [hot]} for device in d[1:])]}})
        for name in ("other", "brief"):
            same(c.until(lambda: evicted(name), f"the eviction of {name}"), ["DeletionByDeviceTaintManager"])
        assert not evicted("worn")
        if not c.real:  # the scheduler of 1.34 does not copy tolerations into the allocation; that of 1.36 does
            assert not evicted("long") and not evicted("always")
            same(c.event("other", "DeviceTaintManagerEviction"), "Marking for deletion")
        c.pod("late", "other")
        c.until(lambda: evicted("late"), "the eviction of a later user")


def case_upstream134_devices_in_partitions(server):
    def part(i, size, **where):
        return {**plain(4)[i], **where, "consumesCounters": [{"counterSet": "card", "counters": {"memory": {"value": size}}}]}

    with cluster(server, "DRAPartitionableDevices") as c:
        parts = [part(0, "8Gi", nodeName="n1"), part(1, "4Gi", nodeName="n1"), part(2, "4Gi", nodeSelector=RACK),
                 part(3, "4Gi", allNodes=True)]
        counters = {"sharedCounters": [{"name": "card", "counters": {"memory": {"value": "8Gi"}}}], "perDeviceNodeSelection": True}
        if server.version:
            c.slice("p", parts, **counters)
        else:  # since 1.35, counters have their own slice
            c.slice("p", parts, {"resourceSliceCount": 2}, perDeviceNodeSelection=True)
            c.slice("q", None, {"name": "p", "resourceSliceCount": 2}, **counters)
        c.schedule()
        c.manage()
        same(c.ask("both", exactly(count=2, selectors=index("< 2"))), FULL)
        same((c.ask("far", exactly(selectors=index("== 2"))), c.node_of("far")), ("r=d2", "n2"))
        same((c.ask("near", exactly(selectors=index("< 2"))), c.node_of("near")), ("r=d1", "n1"))
        same(c.ask("third"), FULL)
        c.remove("far")
        c.pod("again", "third", nodeSelector={"rack": "n1"})
        same(c.results("third")[0]["device"], "d3")


def case_devices_in_partitions(server):
    case_upstream134_devices_in_partitions(server)


def case_upstream134_devices_in_shares(server):
    def share(name, **amounts):
        outcome = c.ask(name, exactly(selectors=index("== 0"), capacity={"requests": amounts}))
        return outcome if outcome == FULL else c.results(name)[0]["consumedCapacity"]

    with cluster(server, "DRAConsumableCapacity") as c:
        capacity = {"memory": {"value": "10Gi", "requestPolicy": {"default": "1Gi", "validRange": {
            "min": "1Gi", "max": "5Gi", "step": "2Gi"}}},
            "lanes": {"value": "16", "requestPolicy": {"default": "1", "validValues": ["1", "4"]}}}
        d = plain(4)
        for device in d[:3]:  # 1.34 checks every share against the first device of its slice
            c.slice(device["name"], [{**device, "allowMultipleAllocations": True, "capacity": capacity}])
        c.slice("whole", [{**d[3], "capacity": {"memory": {"value": "20Gi"}}}])
        c.schedule()
        same([share("max", memory="6Gi"), share("values", lanes="5"), share("unknown", other="1")], [FULL] * 3)
        same(share("a", memory="2Gi", lanes="2"), {"memory": "3Gi", "lanes": "4"})
        same(share("b", memory="5Gi"), {"memory": "5Gi", "lanes": "1"})
        assert c.results("a")[0]["shareID"] != c.results("b")[0]["shareID"]
        c.schedule()
        same(share("c", memory="3Gi"), FULL)
        same(share("d", memory="1"), {"memory": "1Gi", "lanes": "1"})
        same(c.ask("too-much", *(exactly(name, selectors=index("== 0")) for name in "ab")), FULL)
        same(c.ask("twice", *(exactly(name, selectors=index("== 1")) for name in "ab")), "a=d1 b=d1")
        same(c.ask("apart", exactly("a", selectors=index("== 1")), exactly("b", selectors=index("in [1, 2]")),
                   constraints=[{"distinctAttribute": f"{DRIVER}/index"}]), "a=d1 b=d2")
        same(c.ask("whole", first(a={"capacity": {"requests": {"memory": "11Gi"}}})), "r/a=d3")
        assert "shareID" not in c.results("whole")[0]


def report(c, claim, condition):
    device = {key: c.results(claim)[0][key] for key in ("driver", "pool", "device")}
    c.must("PATCH", f"{CLAIMS}/{claim}/status", {"status": {"devices": [{**device, "conditions": [
        {"type": condition, "status": "True", "reason": "Test", "message": "", "lastTransitionTime": LONG_AGO}]}]}})


def attachable(count):
    return [{**device, "bindsToNode": True, "bindingConditions": ["attached"], "bindingFailureConditions": ["failed"]}
            for device in plain(count)]


def case_upstream134_devices_with_binding_conditions(server):
    with cluster(server, "DRADeviceBindingConditions") as c:
        c.slice("fabric", attachable(1), allNodes=True)
        c.slice("ready", plain(2)[1:], allNodes=True)
        c.schedule()
        same(c.ask("quick"), "r=d1")
        c.claim("slow")
        c.pod("slow", "slow")
        report(c, "slow", "failed")
        c.until(lambda: "devices" not in c.status("slow"), "the deallocation")
        same(c.results("slow")[0]["bindingConditions"], ["attached"])
        same(c.ask("third"), FULL)
        assert "nodeName" not in c.must("GET", f"{PODS}/slow")["spec"]
        report(c, "slow", "attached")
        same(on_node(c.node_of("slow")), c.status("slow")["allocation"]["nodeSelector"])


def case_devices_time_out_and_wait_for_volumes(server):
    with cluster(server) as c:
        c.slice("fabric", attachable(1), allNodes=True)
        c.must("POST", "/apis/storage.k8s.io/v1/storageclasses", {
            "metadata": {"name": "s"}, "provisioner": "example.com/none", "volumeBindingMode": "WaitForFirstConsumer"})
        volume = {"storageClassName": "s", "accessModes": ["ReadWriteOnce"]}
        c.must("POST", "/api/v1/persistentvolumes", named("v", capacity={"storage": "1"}, hostPath={"path": "/v"}, **volume))
        c.must("PATCH", "/api/v1/persistentvolumes/v/status", {"status": {"phase": "Available"}})
        c.must("POST", "/api/v1/namespaces/default/persistentvolumeclaims",
               named("v", resources={"requests": {"storage": "1"}}, **volume))
        c.schedule(bindingTimeout="1s")
        c.claim("slow")
        c.pod("slow", "slow", volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "v"}}])
        assert "claim default/slow binding timeout" in c.event("slow", "FailedScheduling")
        c.slice("ready", plain(1))
        c.until(lambda: c.results("slow")[0]["pool"] == "ready", "another device")
        assert "nodeName" not in c.must("GET", f"{PODS}/slow")["spec"]
        c.manage("persistentvolume-binder")
        same(c.node_of("slow"), "n1")
