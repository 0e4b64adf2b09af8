"""Controllers clean up after deletions that happened while they did not run."""
import contextlib
import itertools

from access import Client
from cases_api import expect
from cases_corners import CORE, WORKLOAD, named
from cases_hollow import program
from cases_service_deletion import SUBSETS
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.upstream import UpstreamApiServer

SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
JOBS = "/apis/batch/v1/namespaces/default/jobs"
CLAIMS = "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims"
BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
ATTACHMENTS, VOLUMES = "/apis/storage.k8s.io/v1/volumeattachments", "/api/v1/persistentvolumes"
POD, PORTS = WORKLOAD["template"]["spec"], [{"port": 80}]


@contextlib.contextmanager
def controllers(server, names):
    if isinstance(server, UpstreamApiServer):
        server.run_controller(names, f"--service-account-private-key-file={server.pki}/sa.key")
        yield
        server.others[-1].kill()
        server.others[-1].wait(STEP_S)
    else:
        with program(server, "kube-controller-manager", "--leader-elect=false", f"--controllers={names}"):
            yield


class Cluster(Client):
    def has(self, path):
        return self.call("GET", path)[0] == 200

    def items(self, path):
        return self.must("GET", path)["items"]

    def status(self, path):
        return self.must("GET", path).get("status", {})

    def slices(self, service):
        return self.items(f"{SLICES}?labelSelector=kubernetes.io/service-name={service}")


def until(**conditions):
    for what, condition in conditions.items():
        wait_until(condition, 2 * STEP_S, what.replace("_", " "))


def case_upstream134_missed_deletions_of_services(server):
    api, names = Cluster(server), "endpoint,endpointslice,endpointslicemirroring,garbagecollector"
    api.must("POST", f"{CORE}/services", named("chosen", spec={"ports": PORTS, "selector": {"a": "b"}}))
    for name, metadata in (("manual", {}), ("orphaned", {}), ("held", {"finalizers": ["a.test/b"]}), ("stays", {})):
        api.must("POST", f"{CORE}/services", named(name, spec={"ports": PORTS}))
        api.must("POST", f"{CORE}/endpoints", named(name, metadata, subsets=SUBSETS))
    with controllers(server, names):
        until(slices=lambda: all(api.slices(name) for name in ("chosen", "manual", "orphaned", "held", "stays")),
              endpoints=lambda: api.has(f"{CORE}/endpoints/chosen"))
    api.must("PATCH", f"{SLICES}/{api.slices('orphaned')[0]['metadata']['name']}", {"metadata": {"ownerReferences": None}})
    for name in ("chosen", "manual", "orphaned", "held"):
        api.must("DELETE", f"{CORE}/services/{name}")
    api.must("POST", f"{CORE}/endpoints", named("a-lock", {"annotations": {"control-plane.alpha.kubernetes.io/leader": "{}"}}))
    api.must("POST", f"{CORE}/endpoints", named("left", subsets=SUBSETS))
    with controllers(server, names):
        until(no_leftover=lambda: not api.has(f"{CORE}/endpoints/left"),
              terminating_endpoints=lambda: "deletionTimestamp" in api.must("GET", f"{CORE}/endpoints/held")["metadata"],
              no_slices=lambda: not any(api.slices(name) for name in ("chosen", "manual", "orphaned", "held")))
        api.must("POST", f"{CORE}/endpoints", named("early", subsets=SUBSETS))
        api.must("POST", f"{CORE}/services", named("later", spec={"ports": PORTS, "selector": {"a": "b"}}))
        until(later_endpoints=lambda: api.has(f"{CORE}/endpoints/later"))
    found = {one["metadata"]["name"] for one in api.items(f"{CORE}/endpoints")} - {"kubernetes"}
    expect(found == {"a-lock", "early", "held", "later", "stays"} and api.slices("stays"), found)


def make_storage(api):
    size = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
    api.must("POST", "/api/v1/nodes",
             named("n", {"annotations": {"volumes.kubernetes.io/controller-managed-attach-detach": "true"}}))
    api.must("POST", VOLUMES,
             named("v", spec={**size, "capacity": {"storage": "1"}, "csi": {"driver": "d", "volumeHandle": "h"}}))
    api.must("POST", f"{CORE}/persistentvolumeclaims",
             named("c", spec={**size, "volumeName": "v", "resources": {"requests": {"storage": "1"}}}))
    until(binding=lambda: api.status(f"{CORE}/persistentvolumeclaims/c").get("phase") == "Bound")


def make_user_of_storage_and_devices(api):
    request = {"name": "r", "exactly": {"deviceClassName": "c"}}
    api.must("POST", CLAIMS, named("c", {"finalizers": ["resource.kubernetes.io/delete-protection"]},
                                   spec={"devices": {"requests": [request]}}))
    api.must("PATCH", f"{CLAIMS}/c/status", {"status": {"allocation": {"devices": {"results": [
        {"request": "r", "driver": "d", "pool": "p", "device": "d"}]}}}})
    api.must("POST", f"{CORE}/pods", named("p", {"labels": {"user": "yes"}}, spec={
        **POD, "nodeName": "n", "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}],
        "resourceClaims": [{"name": "c", "resourceClaimName": "c"}]}))


def case_upstream134_missed_deletions_of_others(server):
    def is_detached():
        if isinstance(server, UpstreamApiServer):  # which waits for the node's next update
            api.must("PATCH", "/api/v1/nodes/n", {"metadata": {"labels": {"update": str(next(updates))}}})
        return not api.items(ATTACHMENTS)

    api, updates = Cluster(server), itertools.count()
    names = ("garbagecollector,job,resourcequota,serviceaccount,serviceaccount-token,namespace,disruption,attachdetach,"
             "persistentvolume-binder,pvc-protection,resourceclaim-controller")
    with controllers(server, names):
        until(account=lambda: api.has(f"{CORE}/serviceaccounts/default"))
        make_storage(api)
        make_user_of_storage_and_devices(api)
        api.must("POST", "/api/v1/namespaces", named("gone"))
        api.must("POST", f"{CORE}/serviceaccounts", named("a"))
        api.must("POST", f"{CORE}/secrets", named("token", {"annotations": {"kubernetes.io/service-account.name": "a"}},
                                                  type="kubernetes.io/service-account-token"))
        api.must("POST", JOBS, named("j", spec={"template": {"spec": {**POD, "restartPolicy": "Never"}}}))
        api.must("POST", BUDGETS, named("b", spec={"minAvailable": 1, "selector": {"matchLabels": {"user": "yes"}}}))
        until(pods=lambda: len(api.items(f"{CORE}/pods")) == 2)
        api.must("POST", f"{CORE}/resourcequotas", named("q", spec={"hard": {"pods": "9"}}))
        until(attachment=lambda: api.items(ATTACHMENTS), reservation=lambda: api.status(f"{CLAIMS}/c").get("reservedFor"),
              usage=lambda: api.status(f"{CORE}/resourcequotas/q").get("used") == {"pods": "2"},
              budget=lambda: api.status(f"{BUDGETS}/b").get("expectedPods") == 1)
    for path in (f"{JOBS}/j?propagationPolicy=Background", f"{CORE}/pods/p?gracePeriodSeconds=0", f"{CORE}/serviceaccounts/a",
                 f"{CORE}/serviceaccounts/default", f"{CORE}/persistentvolumeclaims/c", "/api/v1/namespaces/gone"):
        api.must("DELETE", path)
    with controllers(server, names):
        until(no_pods=lambda: not api.items(f"{CORE}/pods"), no_token=lambda: not api.has(f"{CORE}/secrets/token"),
              new_account=lambda: api.has(f"{CORE}/serviceaccounts/default"),
              no_claim=lambda: not api.has(f"{CORE}/persistentvolumeclaims/c"),
              released_volume=lambda: api.status(f"{VOLUMES}/v")["phase"] == "Released",
              no_attachment=is_detached, free_devices=lambda: not api.status(f"{CLAIMS}/c"),
              no_usage=lambda: api.status(f"{CORE}/resourcequotas/q")["used"] == {"pods": "0"},
              empty_budget=lambda: api.status(f"{BUDGETS}/b")["expectedPods"] == 0,
              no_namespace=lambda: not api.has("/api/v1/namespaces/gone"))
