"""The admission plugins that are off by default, and the flags of admission."""
import base64
import contextlib
import json

from cases_api import expect
from cases_auth import alice
from cases_decide import tokens
from cases_flags import CORE, start_with
from cases_installers import write
from harness.issuer import HttpsServer, Reviewer
from harness.kube import STEP_S
from harness.processes import wait_until

NAMESPACES = "/api/v1/namespaces"
RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
MERGE = "application/merge-patch+json"
ANNOTATION = "scheduler.alpha.kubernetes.io/"


def pod(container=None, **spec):
    return {"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "image": "i:1", **(container or {})}], **spec}}


def admitted(server, body, namespace="default"):
    answer = server.create(f"{NAMESPACES}/{namespace}/pods?dryRun=All", body)
    return answer["spec"]


def refused(answer, code, ending):
    expect(answer[0] == code and answer[1]["message"].endswith(ending), (answer, ending))


def tolerations(spec):
    return [(item.get("key", "").rpartition("/")[2], item.get("tolerationSeconds")) for item in spec["tolerations"]]


def check_pods(server):
    for name, annotations in (("own", {"node-selector": "zone=a, disk=ssd",
                                       "defaultTolerations": '[{"key":"own","operator":"Exists"}]'}),
                              ("strict", {"tolerationsWhitelist": '[{"operator":"Exists","effect":"NoExecute"}]',
                                          "defaultTolerations": "", "node-selector": ""})):
        server.call("POST", NAMESPACES, {"metadata": {"name": name,
                                                      "annotations": {ANNOTATION + k: v for k, v in annotations.items()}}})
    usual = [("not-ready", 20), ("unreachable", 40)]
    spec = admitted(server, pod(initContainers=[{"name": "i", "image": "i:2", "imagePullPolicy": "Never"}]))
    expect({c["imagePullPolicy"] for c in spec["containers"] + spec["initContainers"]} == {"Always"}, spec)
    expect(spec["nodeSelector"] == {"pool": "all"} and tolerations(spec) == [*usual, ("cluster", None)], spec)
    spec = admitted(server, pod({"resources": {"limits": {"example.com/gpu": "1", "cpu": "1"}}},
                                tolerations=[{"key": "own", "operator": "Equal", "value": "x"}]), "own")
    expect(spec["nodeSelector"] == {"zone": "a", "disk": "ssd"}, spec)
    expect(tolerations(spec) == [*usual, ("own", None), ("memory-pressure", None), ("gpu", None)], spec)
    spec = admitted(server, pod(), "strict")
    expect("nodeSelector" not in spec and tolerations(spec) == usual, spec)
    apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "zone"}]}}
    for namespace, body, code, ending in (
            ("own", pod(nodeSelector={"zone": "b"}), 403, "conflicts with its namespace node label selector"),
            ("strict", pod(nodeSelector={"zone": "b"}), 403, "conflict with its namespace whitelist"),
            ("strict", pod(tolerations=[{"key": "x", "operator": "Exists"}]), 500, "conflict with its namespace whitelist"),
            ("default", pod(affinity=apart), 403, "has TopologyKey zone but only key kubernetes.io/hostname is allowed"),
            ("default", pod({"securityContext": {"privileged": True}}), 422,
             "spec.containers[0].securityContext.privileged: Forbidden: disallowed by cluster policy"),
            ("default", pod({"image": "bad"}), 403, "image policy webhook backend denied one or more images: not signed")):
        refused(server.call("POST", f"{NAMESPACES}/{namespace}/pods", body), code, ending)
    template = {"spec": pod({"securityContext": {"privileged": True}}, restartPolicy="Never")["spec"]}
    refused(server.call("POST", "/apis/batch/v1/namespaces/default/jobs",
                        {"metadata": {"name": "j"}, "spec": {"template": template}}),
            422, "spec.template.spec.containers[0].securityContext.privileged: Forbidden: disallowed by cluster policy")


def check_images(server, backend):
    body = pod(initContainers=[{"name": "i", "image": "first"}])
    body["metadata"]["annotations"] = {"a.image-policy.k8s.io/ticket": "7", "other": "x"}
    expect(server.call("POST", f"{CORE}/pods", body)[0] == 201, "good images")
    expect(backend.seen[-1]["spec"] == {"containers": [{"image": "i:1"}, {"image": "first"}], "namespace": "default",
                                        "annotations": {"a.image-policy.k8s.io/ticket": "7"}}, backend.seen[-1])
    refused(server.call("PATCH", f"{CORE}/pods/p", [{"op": "replace", "path": "/spec/containers/0/image", "value": "bad"}],
                        "application/json-patch+json"), 403, "not signed")
    refused(server.call("PATCH", f"{CORE}/pods/p/ephemeralcontainers",
                        {"spec": {"ephemeralContainers": [{"name": "e", "image": "bad"}]}},
                        MERGE), 403, "not signed")
    backend.code = 400
    expect(server.call("POST", f"{CORE}/pods?dryRun=All", pod({"image": "new"}))[0] == 403, "a backend that fails")
    backend.code = 200


def check_owners(server):
    maps = f"{CORE}/configmaps"
    server.call("POST", f"{RBAC}/roles", {"metadata": {"name": "a"}, "rules": [
        {"apiGroups": [""], "resources": ["configmaps"], "verbs": ["create", "update", "list"]},
        {"apiGroups": [""], "resources": ["pods/finalizers"], "resourceNames": ["mine"], "verbs": ["update"]}]})
    server.call("POST", f"{RBAC}/rolebindings", {"metadata": {"name": "a"}, "subjects": [{"kind": "User", "name": "alice"}],
                                                 "roleRef": {"kind": "Role", "name": "a", "apiGroup": "rbac.authorization.k8s.io"}})
    wait_until(lambda: alice(server, "GET", maps)[0] == 200, STEP_S, "the role")
    for method, name, owner, blocks, code in (("POST", "a", "other", False, 201), ("POST", "b", "other", True, 403),
                                              ("POST", "b", "mine", True, 201), ("PUT", "b", "mine", True, 200),
                                              ("PUT", "a", "mine", False, 403)):
        reference = {"apiVersion": "v1", "kind": "Pod", "name": owner, "uid": owner, "blockOwnerDeletion": blocks}
        answer = alice(server, method, maps if method == "POST" else f"{maps}/{name}",
                       {"metadata": {"name": name, "ownerReferences": [reference]}})
        expect(answer[0] == code, (method, name, answer))


def check_events(server):
    def create(namespace, query=""):
        return server.call("POST", f"{NAMESPACES}/{namespace}/events{query}",
                           {"metadata": {"generateName": "e"}, "involvedObject": {"namespace": namespace}})

    expect(create("own")[0] == 201, "the first event")
    refused(wait_until(lambda: (answer := create("own"))[0] != 201 and answer, STEP_S, "the limit"), 429,
            "limit reached on type Namespace for key own")
    expect(create("own", "?dryRun=All")[0] == create("strict")[0] == 201, "a dry run, and another namespace")
    wait_until(lambda: create("own")[0] == 201, STEP_S, "a new token")


def check_webhook_paths(server):
    paths = []

    def answer(_method, path, body):
        review = json.loads(body)
        paths.append(path.partition("?")[0])
        return 200, {**review, "response": {"uid": review["request"]["uid"], "allowed": True}}

    with contextlib.closing(HttpsServer(server.folder, "hook", answer)) as hook, open(hook.certificate, "rb") as f:
        bundle = base64.b64encode(f.read()).decode()
        server.call("POST", "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", {
            "metadata": {"name": "a"}, "webhooks": [{
                "name": f"n{i}.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
                "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
                           "resources": ["pods", "namespaces"]}],
                "clientConfig": {"caBundle": bundle, "url": hook.url + path}} for i, path in enumerate(("//a", "/b/./x/..//c/"))]})
        wait_until(lambda: admitted(server, pod({"image": f"i:{len(paths)}"}), "own") and paths, STEP_S, "the webhooks")
        expect(sorted(paths) == ["/a", "/b/c"], paths)
        expect(server.call("POST", f"{NAMESPACES}/fresh/configmaps", {"metadata": {"name": "a"}})[0] == 201, "a new namespace")
        expect(server.call("GET", f"{NAMESPACES}/fresh")[0] == 200 and len(paths) == 4, paths)


def case_upstream_optional_plugins(server):
    def review(spec):
        return {"allowed": {"image": "bad"} not in spec["containers"], "reason": "not signed"}

    write(f"{server.folder}/events.yaml", "apiVersion: eventratelimit.admission.k8s.io/v1alpha1\nkind: Configuration\n"
                                          "limits:\n- {type: Namespace, qps: 1, burst: 1, cacheSize: 10}\n")
    with contextlib.closing(Reviewer(server.folder, "images", review)) as backend:
        config = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration", "plugins": [
            {"name": "EventRateLimit", "path": "events.yaml"},
            {"name": "PodNodeSelector",
             "configuration": {"podNodeSelectorPluginConfig": {"clusterDefaultNodeSelector": "pool=all", "strict": "zone=a"}}},
            {"name": "PodTolerationRestriction", "configuration": {
                "apiVersion": "podtolerationrestriction.admission.k8s.io/v1alpha1", "kind": "Configuration",
                "default": [{"key": "cluster", "operator": "Exists"}]}},
            {"name": "ImagePolicyWebhook", "configuration": {"imagePolicy": {
                "kubeConfigFile": backend.kubeconfig, "allowTTL": 50, "denyTTL": 50, "retryBackoff": 500, "defaultAllow": False}}}]}
        server.restart(tokens(server), "--authorization-mode=RBAC", "--allow-privileged=false",
                       "--admission-control-config-file=" + write(f"{server.folder}/admission.json", config),
                       "--default-not-ready-toleration-seconds=20", "--default-unreachable-toleration-seconds=40",
                       "--enable-admission-plugins=AlwaysAdmit,AlwaysPullImages,DenyServiceExternalIPs,EventRateLimit",
                       "--enable-admission-plugins=PodTolerationRestriction,LimitPodHardAntiAffinityTopology",
                       "--enable-admission-plugins=PodNodeSelector,ExtendedResourceToleration",
                       "--enable-admission-plugins=OwnerReferencesPermissionEnforcement,NamespaceAutoProvision,ImagePolicyWebhook",
                       "--enable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook")
        check_pods(server)
        check_images(server, backend)
        check_owners(server)
        check_events(server)
        refused(server.call("POST", f"{CORE}/services", {"metadata": {"name": "s"}, "spec": {
            "ports": [{"port": 1}], "externalIPs": ["192.0.2.1"]}}), 403, "Use of external IPs is denied by admission control")
        check_webhook_paths(server)


def case_plugins_spare_earlier_objects(server):
    server.call("POST", f"{CORE}/pods", pod({"securityContext": {"privileged": True}}))
    server.call("POST", f"{CORE}/services", {"metadata": {"name": "s"},
                                             "spec": {"ports": [{"port": 1}], "externalIPs": ["192.0.2.1"]}})
    server.restart("--allow-privileged=false",
                   "--enable-admission-plugins=AlwaysPullImages,DenyServiceExternalIPs,NamespaceExists",
                   "--disable-admission-plugins=NamespaceLifecycle")
    for path in ("pods/p", "services/s"):
        expect(server.call("PATCH", f"{CORE}/{path}", {"metadata": {"labels": {"a": "b"}}}, MERGE)[0] == 200, path)
    expect(server.call("PATCH", f"{CORE}/services/s", {"spec": {"externalIPs": ["192.0.2.2"]}}, MERGE)[0] == 403, "a new address")
    refused(server.call("POST", f"{NAMESPACES}/none/pods", pod()), 404, 'namespaces "none" not found')
    start_with(server, "--enable-admission-plugins=AlwaysDeny")
    refused(server.call("DELETE", f"{CORE}/pods/p"), 403, "admission control is denying all modifications")
