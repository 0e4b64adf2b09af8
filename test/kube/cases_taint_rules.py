"""DeviceTaintRules: their API, and what scheduler and eviction controller make of them."""
from next_release import await_condition, refusal, table, upgraded
from resource_claims import API, DRIVER, FULL, PODS, SLICES, exactly, named, plain, same

LONG_AGO = "2020-01-01T00:00:00Z"


def rule(name, effect, **selector):
    return named(name, deviceSelector=selector, taint={"key": "hot", "effect": effect, "timeAdded": LONG_AGO})


def check_api(c, rules):
    same(refusal(c, "POST", rules, rule("r", "Soon", driver="-", pool="", device="")),
         ["spec.deviceSelector.driver", "spec.deviceSelector.pool", "spec.deviceSelector.device", "spec.taint.effect"])
    made = c.must("POST", rules, named("r", taint={"key": "k", "value": "v", "effect": "None"}))
    assert made["metadata"]["generation"] == 1 and made["spec"]["taint"]["timeAdded"] > LONG_AGO, made
    same(refusal(c, "PATCH", f"{rules}/r/status", {"status": {"conditions": [
        {"type": f"T{i}", "status": "True", "reason": "R", "lastTransitionTime": LONG_AGO} for i in range(9)]}}),
        ["status.conditions"])
    same(table(c, f"{rules}/r")[:4], [("Name", "r"), ("Key", "k"), ("Value", "v"), ("Effect", "None")])
    same(c.must("DELETE", f"{rules}/r")["kind"], "DeviceTaintRule")


def case_upstream136_taint_rules(server):
    def says(name, reason, message):
        await_condition(c, f"{rules}/{name}", "EvictionInProgress", reason=reason, message=message,
                        status=str(reason == "PodsPendingEviction"))

    def tolerating(**more):
        return exactly(tolerations=[{"key": "hot", "operator": "Exists", **more}])

    with upgraded(server) as c:
        rules = f"{API}{'beta2' if c.real else ''}/devicetaintrules"
        check_api(c, rules)
        c.slice("p", plain(5))
        for each in (rule("d0", "NoSchedule", device="d0"), rule("d4", "NoSchedule", driver=DRIVER, pool="p", device="d4"),
                     rule("pool", "NoExecute", pool="other"), rule("driver", "NoExecute", driver="other")):
            c.must("POST", rules, each)
        if not c.real:  # The scheduler of 1.36 applies it to all devices, against the API's description.
            c.must("POST", rules, named("nothing", taint={"key": "k", "effect": "NoExecute"}))
        c.schedule()
        same(c.ask("plain"), "r=d1")
        same(c.ask("long", tolerating(effect="NoExecute", tolerationSeconds=3600)), "r=d2")
        same(c.ask("always", tolerating(effect="NoExecute")), "r=d3")
        same(c.ask("tolerant", tolerating(effect="NoSchedule")), "r=d0")
        c.claim("waiting")
        c.pod("waiting", "waiting")
        assert FULL in c.outcome("waiting")
        c.must("DELETE", f"{rules}/d4")
        c.node_of("waiting")
        c.manage("device-taint-eviction")
        says("d0", "OtherEffect", "Eviction only happens for the NoExecute effect.")
        says("pool", "NotStarted", "")
        c.must("POST", rules, rule("all", "None"))
        says("all", "NoEffect", "5 published devices selected. 5 allocated devices selected. 4 pods would be evicted in 1 "
             "namespace if the effect was NoExecute. This information will not be updated again. Recreate the DeviceTaintRule to "
             "trigger an update.")
        c.must("PATCH", f"{rules}/all", {"spec": {"taint": {"effect": "NoExecute"}}})
        says("all", "PodsPendingEviction",
             "1 pod needs to be evicted in 1 namespace. 3 pods evicted since starting the controller.")
        same([pod["metadata"]["name"] for pod in c.must("GET", PODS)["items"] if "deletionTimestamp" not in pod["metadata"]],
             ["always", "long"])
        c.must("PATCH", f"{rules}/all", {"spec": {"taint": {"timeAdded": LONG_AGO}}})
        says("all", "Completed", "4 pods evicted since starting the controller.")


def case_slices_by_pool(server):
    path = f"{SLICES}?fieldSelector=spec.pool.name=b"
    same(server.call("GET", path)[1]["message"], "field label not supported: spec.pool.name")
    with upgraded(server) as c:
        c.slice("a", [])
        c.slice("second", [], {"name": "b"})
        same([item["metadata"]["name"] for item in c.must("GET", path)["items"]], ["second"])
