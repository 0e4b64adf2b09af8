"""Pod-level resources at the emulated version 1.37. The expected values follow its sources; no such server was run."""
from access import Client
from cases_admission import make_quota
from cases_versions import CORE, restart

PODS = f"{CORE}/pods"
SMALL = {"cpu": "1", "memory": "1Gi"}
PART = {"requests": {"cpu": "3"}}


def make(api, name, resources, *limits):
    containers = [{"name": f"c{n}", "image": "i", "resources": {"limits": own}} for n, own in enumerate(limits)]
    return outcome(api.must("POST", PODS, {"metadata": {"name": name}, "spec": {"resources": resources, "containers": containers}}))


def outcome(pod):
    return pod["status"]["qosClass"], pod["spec"].get("resources")


def case_pod_level_defaults(server):
    api = Client(server)
    assert make(api, "old-empty", {}, SMALL) == ("BestEffort", {})
    assert make(api, "old", PART, SMALL, SMALL) == ("Burstable", PART)
    api = restart(server, "1.37")
    whole = {"cpu": "3", "memory": "2Gi"}
    assert make(api, "empty", {"limits": {}}, SMALL) == ("Guaranteed", {})
    assert make(api, "whole", PART, SMALL, SMALL) == ("Guaranteed", {"limits": whole, "requests": whole})
    assert make(api, "open", PART, SMALL, {"memory": "1Gi"}) == ("Burstable", {"limits": {"memory": "2Gi"}, "requests": whole})
    dropped = api.must("PATCH", f"{PODS}/old", {"metadata": {"labels": {"a": "b"}}, "spec": {"resources": None}})
    assert outcome(dropped) == ("Burstable", PART) and dropped["metadata"]["generation"] == 1, dropped
    make(api, "resized", None, SMALL)
    resized = api.must("PATCH", f"{PODS}/resized/resize", {"spec": {"resources": PART}})
    assert outcome(resized)[1]["limits"] == {"cpu": "3", "memory": "1Gi"}, resized
    api.must("POST", f"{CORE}/limitranges", {"metadata": {"name": "a"}, "spec": {
        "limits": [{"type": "Container", "default": SMALL}]}})
    assert make(api, "admitted", {"limits": whole}, {}) == ("Burstable", {"limits": whole, "requests": SMALL})


def case_quota_counts_a_resize_by_totals(server):
    """One CPU moves between the containers of a pod that fills its quota."""
    def containers(*cpus):
        return [{"name": f"c{n}", "image": "i", "resources": {"requests": {"cpu": cpu}}} for n, cpu in enumerate(cpus)]

    def resize(*cpus):
        return server.call("PATCH", f"{PODS}/p/resize", {"spec": {"containers": containers(*cpus)}},
                           "application/strategic-merge-patch+json")

    make_quota(server, "q", cpu=3)
    api = Client(server)
    api.must("POST", PODS, {"metadata": {"name": "p"}, "spec": {"containers": containers("1", "2")}})
    api.must("PATCH", f"{PODS}/p/status", {"status": {"containerStatuses": containers("1", "2")}})
    assert "exceeded quota" in resize("2", "1")[1]["message"]
    restart(server, "1.37")
    assert "exceeded quota" in resize("2", "2")[1]["message"]
    assert resize("2", "1")[0] == 200
