"""The tables that Kubernetes has changed since 1.32, compared with the recordings of cases_versions.py."""
from access import Client
from cases_versions import CORE, compare_found, pod

TABLE = {"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"}
TWO = {"spec": {"containers": [{"name": name, "image": "i"} for name in "ab"], "restartPolicy": "Never"}}
JOB = {"spec": {"template": TWO, "completions": 1, "completionMode": "Indexed",
                "successPolicy": {"rules": [{"succeededCount": 1}]}}}


def ended(*states):
    """A state is an exit code, or None for a running container."""
    containers = [{"name": name, "image": "i", "imageID": "", "restartCount": 0, "ready": code is None,
                   "state": {"running": {}} if code is None else
                   {"terminated": {"exitCode": code, "reason": "Error" if code else "Completed"}}}
                  for name, code in zip("abc", states)]
    spec = {**TWO["spec"], "containers": [{"name": each["name"], "image": "i"} for each in containers]}
    return pod()[0], {"spec": spec}, {"phase": "Running", "containerStatuses": containers}


# The collection, the object, and its status.
OBJECTS = {
    "default": (f"{CORE}/serviceaccounts", {"secrets": [{"name": "s"}]}, None),
    "completed-and-failed": ended(0, 1),
    "completed-and-running": ended(0, None),
    "completed-failed-and-running": ended(0, 1, None),
    "successful-job": ("/apis/batch/v1/namespaces/default/jobs", JOB,
                       {"conditions": [{"type": "SuccessCriteriaMet", "status": "True"}]}),
    "node": ("/api/v1/nodes", {}, {"nodeInfo": {"kernelVersion": "6.1", "architecture": "arm64"}}),
    "default-class": ("/apis/networking.k8s.io/v1/ingressclasses", {
        "metadata": {"annotations": {"ingressclass.kubernetes.io/is-default-class": "true"}},
        "spec": {"controller": "example.com/c"}}, None),
    "quota": (f"{CORE}/resourcequotas", {"spec": {"hard": {"secrets": "1"}}}, {"hard": {"secrets": "1"}, "used": {"secrets": "0"}}),
}


def compare_tables(server):
    api, found = Client(server), {}
    for name, (path, body, status) in OBJECTS.items():
        api.call("DELETE", f"{path}/{name}")
        api.must("POST", path, {**body, "metadata": {"name": name, **body.get("metadata", {})}})
        if status:
            api.must("PATCH", f"{path}/{name}/status", {"status": status})
        table = server.call("GET", f"{path}/{name}", headers=TABLE)[1]
        found[name] = " | ".join(column["name"] + ("" if column["name"] in ("Age", "Selector") else f": {cell}")
                                 for column, cell in zip(table["columnDefinitions"], table["rows"][0]["cells"]))
    compare_found(server, f"{server.version} tables", found)


def case_upstream_changed_tables(server):
    compare_tables(server)


def case_upstream134_changed_tables(server):
    compare_tables(server)


def case_upstream136_changed_tables(server):
    compare_tables(server)
