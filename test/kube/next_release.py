"""For the cases about controllers and scheduler of 1.37. Kubernetes 1.36 stands in for it, with gates and beta versions."""
import contextlib
import json

from resource_claims import cluster

GATES = "--feature-gates=" + ",".join(f"{gate}=true" for gate in (
    "DRADeviceTaintRules", "HPAScaleToZero", "MaxUnavailableStatefulSet", "PersistentVolumeClaimUnusedSinceTime",
    "StorageCapacityScoring", "StorageVersionMigrator", "VolumeLimitScaling"))
BETA = "--runtime-config=resource.k8s.io/v1beta2=true,storagemigration.k8s.io/v1beta1=true"


@contextlib.contextmanager
def upgraded(server):
    if hasattr(server, "upstream"):
        server.upstream_flags = [GATES, BETA]
    else:
        server.version = "1.37"
    server.restart()
    with cluster(server) as c:
        c.flags += [GATES] if c.real else []
        yield c


def condition(c, path, kind):
    """Empty if the object has none of this type."""
    return next((x for x in c.must("GET", path).get("status", {}).get("conditions", ()) if x["type"] == kind), {})


def await_condition(c, path, kind, **wanted):
    def found():
        now = condition(c, path, kind)
        return wanted.items() <= now.items() and now
    return c.until(found, f"{kind} of {path} with {wanted}")


def table(c, path):
    """(column, cell) for one object."""
    c.connection.request("GET", path, headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})
    answer = json.load(c.connection.getresponse())
    return list(zip((column["name"] for column in answer["columnDefinitions"]), answer["rows"][0]["cells"]))


def refusal(c, method, path, body):
    """The invalid fields."""
    code, answer = c.call(method, path, body)
    assert code == 422, answer
    return [cause["field"] for cause in answer["details"]["causes"]]
