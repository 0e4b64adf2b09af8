"""Options in a query that clients rarely send. The cases also pass on Kubernetes (run --real)."""
from cases_api import expect, refused
from harness.kube import ApiServer

CORE = "/api/v1/namespaces/default"


def case_upstream134_force_is_only_for_apply(server: ApiServer) -> None:
    body = {"metadata": {"name": "a"}}
    expect(server.call("POST", f"{CORE}/configmaps?force=true", body)[0] == 201, "a create ignores it")
    expect(server.call("PUT", f"{CORE}/configmaps/a?force=true", body)[0] == 200, "an update ignores it")
    refused(server.call("PATCH", f"{CORE}/configmaps/a?force=false", {}, "application/merge-patch+json"), 422, "Invalid",
            "force: Forbidden: may not be specified for non-apply patch")


def case_upstream134_encoded_log_options(server: ApiServer) -> None:
    server.create(f"{CORE}/serviceaccounts", {"metadata": {"name": "a"}})
    server.create("/api/v1/nodes", {"metadata": {"name": "n"}})
    server.create(f"{CORE}/pods", {"metadata": {"name": "p"}, "spec": {
        "nodeName": "n", "serviceAccountName": "a", "containers": [{"name": "a", "image": "a"}]}})
    for name in "tailLines", "limitBytes", "sinceSeconds":
        refused(server.call("GET", f"{CORE}/pods/p/log?{name}=%2D%31"), 422, "Invalid", f"{name}: Invalid value: -1")
    refused(server.call("GET", f"{CORE}/pods/p/log?tailLines=%78"), 400, "BadRequest", 'parsing "x": invalid syntax')
