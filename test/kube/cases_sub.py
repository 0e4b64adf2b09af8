"""Subresources: scale, binding, eviction, ephemeral containers, approval, finalizers of namespaces."""
import concurrent.futures

from cases_api import expect, refused
from harness.kube import signing_request

PODS = "/api/v1/namespaces/default/pods"
MERGE = "application/merge-patch+json"
SUCCESS = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "code": 201}


def pod(name, **spec):
    return {"metadata": {"name": name, "labels": {"app": "web"}},
            "spec": {"containers": [{"name": "c", "image": "i"}], **spec}}


def make_pod(server, name, phase=None, ready=True, **spec):
    code, body = server.call("POST", PODS, pod(name, **spec))
    expect(code == 201, body)
    if phase:
        status = {"phase": phase, "conditions": [{"type": "Ready", "status": str(ready)}]}
        code, body = server.call("PATCH", f"{PODS}/{name}/status", {"status": status}, MERGE)
        expect(code == 200, body)
    return body


def create(server, path, name, **members):
    return server.create(path, {"metadata": {"name": name}, **members})


def workload(replicas):
    labels = {"app": "web", "tier": "1"}
    return {"metadata": {"name": "d"}, "spec": {"replicas": replicas, "selector": {"matchLabels": labels}, "template": {
        "metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}}


def case_scale(server):
    for group, plural in (("apps/v1", "deployments"), ("apps/v1", "replicasets"), ("apps/v1", "statefulsets"),
                          ("v1", "replicationcontrollers")):
        root = f"/{'api' if group == 'v1' else 'apis'}/{group}/namespaces/default/{plural}"
        body = workload(2)
        if group == "v1":
            body["spec"]["selector"] = body["spec"]["selector"]["matchLabels"]
        made = server.create(root, body)
        code, scale = server.call("GET", f"{root}/d/scale")
        meta = {k: made["metadata"][k] for k in ("name", "namespace", "uid", "resourceVersion", "creationTimestamp")}
        expect(code == 200 and scale == {"kind": "Scale", "apiVersion": "autoscaling/v1", "metadata": meta, "spec": {
            "replicas": 2}, "status": {"replicas": 0, "selector": "app=web,tier=1"}}, scale)
        scale["spec"]["replicas"] = 5
        code, answer = server.call("PUT", f"{root}/d/scale", scale)
        expect(code == 200 and answer["spec"] == {"replicas": 5}
               and answer["metadata"]["resourceVersion"] != meta["resourceVersion"], answer)
        refused(server.call("PUT", f"{root}/d/scale", scale), 409, "Conflict", "the object has been modified")
        code, answer = server.call("PATCH", f"{root}/d/scale", {"spec": {"replicas": 0}}, MERGE)
        expect(code == 200 and answer["spec"] == {}, answer)
        now = server.call("GET", f"{root}/d")[1]
        expect(now["spec"]["replicas"] == 0 and now["metadata"].get("generation") ==
               (3 if "generation" in made["metadata"] else None), now)
        expect(now["spec"]["template"] == made["spec"]["template"], "nothing else has changed")
        expect(any(e["subresource"] == "scale" for e in now["metadata"]["managedFields"] if "subresource" in e), now)
        refused(server.call("PATCH", f"{root}/d/scale", {"spec": {"replicas": -1}}, MERGE), 422, "Invalid",
                'Scale.autoscaling "d" is invalid: spec.replicas: Invalid value: -1: must be greater than or equal to 0')
        dot = "" if group == "v1" else ".apps"
        refused(server.call("GET", f"{root}/none/scale"), 404, "NotFound", f'{plural}/scale{dot} "none" not found')
        refused(server.call("DELETE", f"{root}/d/scale"), 405, "MethodNotAllowed")


def case_scale_by_apply(server):
    path = "/apis/apps/v1/namespaces/default/deployments"
    expect(server.call("POST", path, workload(1))[0] == 201, "create")
    text = "apiVersion: autoscaling/v1\nkind: Scale\nmetadata: {name: d}\nspec: {replicas: 4}"
    code, body = server.call("PATCH", f"{path}/d/scale?fieldManager=hpa&force=true", text, "application/apply-patch+yaml")
    expect(code == 200 and body["kind"] == "Scale" and body["spec"] == {"replicas": 4}, body)
    owned = [e["fieldsV1"] for e in server.call("GET", f"{path}/d")[1]["metadata"]["managedFields"]
             if e["manager"] == "hpa" and e["subresource"] == "scale" and e["operation"] == "Apply"]
    expect(owned == [{"f:spec": {"f:replicas": {}}}], owned)


def binding(name, node="n1", **metadata):
    return {"metadata": {"name": name, **metadata}, "target": {"kind": "Node", "name": node}}


def case_binding(server):
    make_pod(server, "a")
    code, body = server.call("POST", f"{PODS}/a/binding", binding("a", annotations={"x": "y"}))
    expect((code, body) == (201, SUCCESS), body)
    bound = server.call("GET", f"{PODS}/a")[1]
    expect(bound["spec"]["nodeName"] == "n1" and bound["metadata"]["annotations"] == {"x": "y"}, bound)
    condition = bound["status"]["conditions"][0]
    expect(condition["type"] == "PodScheduled" and condition["status"] == "True" and condition["lastTransitionTime"]
           and condition["lastProbeTime"] is None, bound)
    refused(server.call("POST", f"{PODS}/a/binding", binding("a", "n2")), 409, "Conflict", 'Operation cannot be '
            'fulfilled on pods/binding "a": pod a is already assigned to node "n1"')
    refused(server.call("POST", f"{PODS}/b/binding", binding("b")), 404, "NotFound", 'pods "b" not found')
    refused(server.call("POST", f"{PODS}/a/binding", binding("b")), 400, "BadRequest", "name in URL does not match")
    refused(server.call("GET", f"{PODS}/a/binding"), 405, "MethodNotAllowed")
    made = make_pod(server, "b", schedulingGates=[{"name": "x/y"}])
    refused(server.call("POST", f"{PODS}/b/binding", binding("b")), 409, "Conflict",
            "pod b has non-empty .spec.schedulingGates")
    refused(server.call("POST", f"{PODS}/b/binding", binding("b", uid="other")), 409, "Conflict", "UID in precondition")
    code, body = server.call("POST", f"{PODS}/b/binding", {"metadata": {"name": "b"}, "target": {"kind": "Cloud"}})
    expect(code == 500 and body["message"] == '[target.kind: Unsupported value: "Cloud": supported values: "Node", '
           '"<empty>", target.name: Required value]', body)
    make_pod(server, "c", finalizers=None)
    code, body = server.call("POST", "/api/v1/namespaces/default/bindings", binding("c"))
    expect((code, body) == (201, SUCCESS) and server.call("GET", f"{PODS}/c")[1]["spec"]["nodeName"] == "n1", body)
    expect(server.call("DELETE", f"{PODS}/c")[0] == 200 and made, "delete")
    refused(server.call("POST", f"{PODS}/c/binding", binding("c")), 409, "Conflict",
            "pod c is being deleted, cannot be assigned to a host")


def case_a_pod_is_bound_once(server):
    make_pod(server, "a")
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        codes = sorted(pool.map(lambda i: server.call("POST", f"{PODS}/a/binding", binding("a", f"n{i}"))[0], range(16)))
    expect(codes == [201] + [409] * 15, codes)


def eviction(name, **options):
    return {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name},
            **({"deleteOptions": options} if options else {})}


def evict(server, name, **options):
    return server.call("POST", f"{PODS}/{name}/eviction", eviction(name, **options))


BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"


def make_budget(server, name, allowed, healthy=3, **spec):
    budget = {"metadata": {"name": name}, "spec": {"selector": {"matchLabels": {"app": "web"}}, **spec}}
    expect(server.call("POST", BUDGETS, budget)[0] == 201, "budget")
    status = {"observedGeneration": 1, "disruptionsAllowed": allowed, "currentHealthy": healthy, "desiredHealthy": 2,
              "expectedPods": 3}
    code, body = server.call("PATCH", f"{BUDGETS}/{name}/status", {"status": status}, MERGE)
    expect(code == 200, body)


def case_eviction(server):
    for i in range(8):
        make_pod(server, f"p{i}", "Running")
    expect(evict(server, "p0") == (201, SUCCESS), "without a budget")
    expect(server.call("GET", f"{PODS}/p0")[0] == 404, "no kubelet has it: it is gone")
    make_budget(server, "b", 2)
    expect(evict(server, "p1", dryRun=["All"]) == (201, SUCCESS), "dry run")
    expect(server.call("GET", f"{PODS}/p1")[1]["status"]["phase"] == "Running", "is still there")
    with concurrent.futures.ThreadPoolExecutor(7) as pool:
        answers = list(pool.map(lambda i: evict(server, f"p{i}"), range(1, 8)))
    expect(sorted(code for code, _ in answers) == [201] * 2 + [429] * 5, answers)
    left = next(body for code, body in answers if code == 429)
    expect(left["reason"] == "TooManyRequests"
           and left["message"] == "Cannot evict pod as it would violate the pod's disruption budget."
           and left["details"]["causes"] == [{"reason": "DisruptionBudget", "message": "The disruption budget b needs 2 "
                                              "healthy pods and has 3 currently"}], left)
    status = server.call("GET", f"{BUDGETS}/b")[1]["status"]
    expect(status["disruptionsAllowed"] == 0 and len(status["disruptedPods"]) == 2
           and status["conditions"][0]["reason"] == "InsufficientPods", status)
    make_pod(server, "pending")
    expect(evict(server, "pending")[0] == 201, "nobody counts on what does not run")
    make_pod(server, "ill", "Running", ready=False)
    expect(evict(server, "ill")[0] == 201, "the others are enough")
    make_budget(server, "c", 1)
    code, body = next(a for a in (evict(server, f"p{i}") for i in range(1, 8)) if a[0] != 404)
    expect(code == 500 and "more than one PodDisruptionBudget" in body["message"], body)
    refused(evict(server, "none"), 404, "NotFound", 'pods "none" not found')


def case_eviction_waits_for_the_kubelet(server):
    make_pod(server, "a", "Running", nodeName="n1")
    old = dict(eviction("a"), apiVersion="policy/v1beta1")
    expect(server.call("POST", f"{PODS}/a/eviction", old) == (201, SUCCESS), "as kubectl 1.20 sends it")
    body = server.call("GET", f"{PODS}/a")[1]
    expect(body["metadata"]["deletionGracePeriodSeconds"] == 30 and body["status"]["conditions"][-1]["reason"] ==
           "EvictionByEvictionAPI", body)


def case_deletion_dry_run_in_the_body(server):
    make_pod(server, "a")
    expect(server.call("DELETE", f"{PODS}/a", {"kind": "DeleteOptions", "dryRun": ["All"]})[0] == 200, "dry run")
    expect(server.call("GET", f"{PODS}/a")[0] == 200, "is still there")


def case_ephemeral_containers(server):
    path = f"{PODS}/a/ephemeralcontainers"
    make_pod(server, "a")
    debug = {"name": "debug", "image": "busybox", "targetContainerName": "c"}
    patch = {"metadata": {"labels": {"no": "way"}}, "spec": {"nodeName": "n1", "ephemeralContainers": [debug]}}
    code, body = server.call("PATCH", path, patch, "application/strategic-merge-patch+json")
    expect(code == 200 and body["spec"]["ephemeralContainers"][0]["name"] == "debug" and "nodeName" not in body["spec"]
           and "no" not in body["metadata"]["labels"], body)
    refused(server.call("PATCH", path, {"spec": {"ephemeralContainers": []}}, MERGE), 422, "Invalid",
            'spec.ephemeralContainers: Forbidden: existing ephemeral containers "debug" may not be removed')
    two = [debug, {"name": "c", "image": "i", "ports": [{"containerPort": 80}], "targetContainerName": "x"}]
    answer = server.call("PATCH", path, {"spec": {"ephemeralContainers": two}}, "application/strategic-merge-patch+json")
    for text in ('Duplicate value: "c"', 'targetContainerName: Not found: "x"',
                 "ports: Forbidden: cannot be set for an Ephemeral Container"):
        refused(answer, 422, "Invalid", text)


def case_signing_requests_are_checked(server):
    """What no signer could do anything with is refused at once."""
    path = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    right = {"request": signing_request("/CN=x"), "signerName": "x.org/y", "usages": ["client auth"]}
    admins = signing_request("/O=system:masters/CN=x")
    client = "kubernetes.io/kube-apiserver-client"
    form = "must be a fully qualified domain and path of the form 'example.com/signer-name'"
    for change, text in (
            ({"request": "eHk="},
             "spec.request: Invalid value: []byte{0x78, 0x79}: PEM block type must be CERTIFICATE REQUEST"),
            ({"usages": []}, "spec.usages: Required value: usages must be provided"),
            ({"usages": ["client auth", "x"]}, 'spec.usages[1]: Unsupported value: "x": supported values: "any", "cert sign"'),
            ({"usages": ["any", "any"]}, 'spec.usages[1]: Duplicate value: "any"'),
            ({"signerName": "x"}, f'spec.signerName: Invalid value: "x": {form}'),
            ({"signerName": "x/y/z"}, f'spec.signerName: Invalid value: "x/y/z": {form}'),
            ({"signerName": "x/y"}, 'spec.signerName: Invalid value: "x": should be a domain with at least two segments'),
            ({"signerName": "x.org/Y"}, 'spec.signerName: Invalid value: "Y": validating label "Y": a lowercase RFC 1123'),
            ({"signerName": "kubernetes.io/legacy-unknown"}, "the legacy signerName is not allowed via this API version"),
            ({"expirationSeconds": 599}, "spec.expirationSeconds: Invalid value: 599: may not specify a duration less than")):
        code, body = server.call("POST", path, {"metadata": {"name": "a"}, "spec": {**right, **change}})
        expect(code == 422 and text in body["message"], (change, body))
    refused(server.call("POST", path, {"metadata": {"name": "a"}, "spec": {**right, "request": admins, "signerName": client}}),
            403, "Forbidden", 'certificatesigningrequests.certificates.k8s.io "a" is forbidden: '
            f"use of {client} signer with system:masters group is not allowed")
    for name, change in (("least", {"expirationSeconds": 600}), ("others", {"request": admins})):
        server.create(path, {"metadata": {"name": name}, "spec": {**right, **change}})


def case_signers_have_their_people(server):
    """Who may approve for one signer may not for another."""
    path = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    rbac = "/apis/rbac.authorization.k8s.io/v1"
    group = {"apiGroups": ["certificates.k8s.io"]}
    create(server, f"{rbac}/clusterroles", "some", rules=[
        {**group, "resources": ["certificatesigningrequests/approval", "certificatesigningrequests/status"],
         "verbs": ["update"]},
        {**group, "resources": ["signers"], "resourceNames": ["x.org/a", "y.org/*"], "verbs": ["approve"]}])
    create(server, f"{rbac}/clusterrolebindings", "some", subjects=[{"kind": "User", "name": "bob"}],
           roleRef={"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "some"})
    request = signing_request("/CN=x")
    for name, signer, allowed in (("a", "x.org/a", True), ("b", "x.org/b", False), ("c", "y.org/c", True)):
        made = create(server, path, name, spec={"request": request, "signerName": signer, "usages": ["client auth"]})
        made["status"] = {"conditions": [{"type": "Approved", "status": "True"}]}
        answer = server.call("PUT", f"{path}/{name}/approval", made, headers={"Impersonate-User": "bob"})
        if allowed:
            expect(answer[0] == 200, answer)
            answer[1]["status"]["conditions"].append({"type": "Failed", "status": "True"})
            refused(server.call("PUT", f"{path}/{name}/status", answer[1], headers={"Impersonate-User": "bob"}), 403,
                    "Forbidden", f'user not permitted to sign requests with signerName "{signer}"')
        else:
            refused(answer, 403, "Forbidden", f'certificatesigningrequests.certificates.k8s.io "{name}" is forbidden: user '
                    f'not permitted to approve requests with signerName "{signer}"')


def case_approval(server):
    path = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    csr = {"metadata": {"name": "a"}, "spec": {"request": signing_request("/CN=x"), "signerName": "x.org/y",
                                               "usages": ["client auth"],
                                               "username": "system:admin", "uid": "1", "groups": ["g"]}}
    code, made = server.call("POST", path, csr)
    expect(code == 201 and made["spec"]["username"] == "kubernetes-admin" and "uid" not in made["spec"]
           and made["spec"]["groups"] == ["system:masters", "system:authenticated"], made["spec"])
    made["status"] = {"conditions": [{"type": "Approved", "status": "True", "reason": "R", "message": "M"}],
                      "certificate": "eA=="}
    made["metadata"].update(labels={"team": "a"}, annotations={"seen-by": "bob"})
    code, body = server.call("PUT", f"{path}/a/approval", made)
    expect(code == 200 and "certificate" not in body["status"] and body["status"]["conditions"][0]["lastUpdateTime"], body)
    expect((body["metadata"]["labels"], body["metadata"]["annotations"]) == ({"team": "a"}, {"seen-by": "bob"}), body)
    refused(server.call("PUT", f"{path}/a/status", dict(body, status={})), 422, "Invalid",
            'updates may not remove a condition of type "Approved"')
    code, same = server.call("PUT", f"{path}/a/status", body)
    expect(code == 200 and same["status"]["conditions"][0]["type"] == "Approved", same)
    same["status"]["conditions"].append({"type": "Denied", "status": "True"})
    refused(server.call("PUT", f"{path}/a/approval", same), 422, "Invalid",
            "Approved and Denied conditions are mutually exclusive")


def case_namespaces_are_finalized(server):
    path = "/api/v1/namespaces/x"
    code, made = server.call("POST", "/api/v1/namespaces", {"metadata": {"name": "x"}})
    expect(code == 201 and made["spec"]["finalizers"] == ["kubernetes"], made)
    expect(server.call("POST", f"{path}/configmaps", {"metadata": {"name": "a"}})[0] == 201, "at once")
    code, body = server.call("DELETE", path)
    expect(code == 200 and body["status"]["phase"] == "Terminating" and body["metadata"]["deletionTimestamp"], body)
    refused(server.call("POST", f"{path}/configmaps", {"metadata": {"name": "b"}}), 403, "Forbidden", 'configmaps "b" is '
            "forbidden: unable to create new content in namespace x because it is being terminated")
    body["spec"]["finalizers"] = []
    code, body = server.call("PUT", f"{path}/finalize", body)
    expect(code == 200 and server.call("GET", path)[0] == 404, body)
