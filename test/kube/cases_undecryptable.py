"""Lists, watches and deletions beside an object whose key is lost."""
from cases_api import refused
from cases_next_release import NEXT
from cases_seal import keys, restart
from harness.checks import equal
from harness.upstream import UpstreamApiServer

PATH, ELSEWHERE = (f"/api/v1/namespaces/{name}/podtemplates" for name in ("default", "kube-public"))
UNSAFE = {"ignoreStoreReadErrorWithClusterBreakingPotential": True}


def create(server, path, name):
    server.create(path, {"metadata": {"name": name}, "template": {"spec": {"containers": [{"name": "c", "image": "i"}]}}})


def lose_a_key(server, flag):
    server.flags.append(flag)
    server.ready_path = "/version"  # Kubernetes' server is not ready while it has such an object
    restart(server, keys("aesgcm", 0), resources=["podtemplates"])
    create(server, PATH, "lost")
    restart(server, keys("aesgcm", 1), resources=["podtemplates"])
    create(server, ELSEWHERE, "readable")


def case_upstream136_undecryptable_object_stops_watches(server):
    lose_a_key(server, "--feature-gates=AllowUnsafeMalformedObjectDeletion=true")
    failed = server.call("GET", f"{PATH}?limit=500")
    refused(failed, 500, "StorageReadError")
    equal([(cause["reason"], cause["field"]) for cause in failed[1]["details"]["causes"]],
          [("UnexpectedServerResponse", "/registry/podtemplates/default/lost")])
    revision = server.must("GET", f"{ELSEWHERE}?limit=500")["metadata"]["resourceVersion"]
    watch = f"{ELSEWHERE}?watch=1&timeoutSeconds=1"
    for query in "", f"&resourceVersion={revision}", "&fieldSelector=metadata.name=readable":
        equal(server.call("GET", watch + query)[0], 429 if isinstance(server, UpstreamApiServer) else 500)
    server.must("DELETE", f"{PATH}/lost", UNSAFE)
    server.until(lambda: server.call("GET", watch)[1].get("type") == "ADDED", "a watch", 60)


def case_next_unsafe_deletion(server):
    lose_a_key(server, NEXT)
    refused(server.call("DELETE", f"{ELSEWHERE}/readable", UNSAFE), 409, "Conflict", "the object is decodable")
    server.must("DELETE", f"{PATH}/lost", {**UNSAFE, "dryRun": ["All"]})
    equal(server.call("GET", f"{PATH}/lost")[0], 500)
    server.must("DELETE", f"{PATH}/lost", UNSAFE)
    equal(server.call("GET", f"{PATH}/lost")[0], 404)
