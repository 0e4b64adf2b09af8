"""What the server says of objects besides storing them: refusals, warnings, what it adds and what it leaves out."""
import json

from cases_api import expect, refused

SCALERS = "/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers"
INGRESSES = "/apis/networking.k8s.io/v1/namespaces/default/ingresses"
SERVICES = "/api/v1/namespaces/default/services"


def warnings(server, method, path, body):
    connection = server.connect()
    connection.request(method, path, json.dumps(body), {"Content-Type": "application/json"})
    response = connection.getresponse()
    response.read()
    return response.status, response.headers.get_all("Warning") or []


def case_warnings_of_deprecated_members(server):
    ingress = {"metadata": {"name": "a", "annotations": {"kubernetes.io/ingress.class": "x"}},
               "spec": {"defaultBackend": {"service": {"name": "s", "port": {"number": 80}}}}}
    expect(warnings(server, "POST", INGRESSES, ingress) == (201, [
        "299 - \"annotation \\\"kubernetes.io/ingress.class\\\" is deprecated, please use 'spec.ingressClassName' "
        "instead\""]), "a new one")
    made = server.call("GET", f"{INGRESSES}/a")[1]
    made["metadata"]["labels"] = {"a": "b"}
    expect(warnings(server, "PUT", f"{INGRESSES}/a", made) == (200, []), "one that had it")
    node = {"metadata": {"name": "n"}, "spec": {"externalID": "x"}}
    expect(warnings(server, "POST", "/api/v1/nodes", node) == (201, [
        '299 - "spec.externalID: this field is deprecated, and is unused by Kubernetes"']), "a node")


def case_autoscalers_have_a_target(server):
    """Version 1 shows what version 2 fills in."""
    target = {"kind": "Deployment", "name": "d", "apiVersion": "apps/v1"}
    code, made = server.call("POST", SCALERS, {"metadata": {"name": "a"}, "spec": {"scaleTargetRef": target, "maxReplicas": 3}})
    expect(code == 201 and made["spec"]["targetCPUUtilizationPercentage"] == 80, made)
    expect(server.call("GET", f"{SCALERS}/a")[1]["spec"] == made["spec"], "as it was created")
    refused(server.call("POST", SCALERS, {"metadata": {"name": "b"}, "spec": {"scaleTargetRef": target, "maxReplicas": 0}}),
            422, "Invalid", "spec.maxReplicas: Required value: must be set and greater than 0")


def case_updates_that_name_no_version(server):
    lease = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
    made = server.call("POST", lease, {"metadata": {"name": "a"}, "spec": {"holderIdentity": "x"}})[1]
    del made["metadata"]["resourceVersion"]
    refused(server.call("PUT", f"{lease}/a", made), 422, "Invalid",
            "metadata.resourceVersion: Invalid value: 0: must be specified for an update")
    code, _ = server.call("PATCH", f"{lease}/a", {"spec": {"holderIdentity": "y"}}, "application/merge-patch+json")
    expect(code == 200, "a patch is of the version at hand")


def case_a_service_keeps_its_outside(server):
    body = {"metadata": {"name": "a"}, "spec": {"externalIPs": ["192.0.2.1"], "ports": [{"port": 80}]}}
    made = server.call("POST", SERVICES, body)[1]
    expect(made["spec"]["externalTrafficPolicy"] == "Cluster", made)
    del made["spec"]["externalIPs"]
    code, made = server.call("PUT", f"{SERVICES}/a", made)
    expect(code == 200 and "externalTrafficPolicy" not in made["spec"], made)


def case_events_by_their_source(server):
    core = "/api/v1/namespaces/default/events"
    new = "/apis/events.k8s.io/v1/namespaces/default/events"
    for name, extra in (("a", {"source": {"component": "kubelet"}}), ("b", {"reportingComponent": "x.y/c"})):
        event = {"metadata": {"name": name}, "involvedObject": {"kind": "Pod", "name": name, "namespace": "default"}, **extra}
        expect(server.call("POST", core, event)[0] == 201, name)
    for path, selector, names in ((core, "source=kubelet", ["a"]), (core, "source=x.y/c", ["b"]),
                                  (core, "reportingComponent=x.y/c", ["b"]), (new, "regarding.name=a", ["a"]),
                                  (new, "reportingController=x.y/c,regarding.kind=Pod", ["b"])):
        code, body = server.call("GET", f"{path}?fieldSelector={selector}")
        expect(code == 200 and [e["metadata"]["name"] for e in body["items"]] == names, (selector, body))
    refused(server.call("GET", f"{new}?fieldSelector=source%3Dkubelet"), 400, "BadRequest", "field label not supported: source")
