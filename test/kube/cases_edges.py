"""Edges of validation and field management that generated requests have found, at each version that has a real server."""
import json

from access import Client, expect_none
from cases_custom import DEFINITIONS, VERSION, WIDGETS, define, definition
from cases_versions import APPS, CLAIM, CORE, LABELS, from_file, pod, service

DEVICES = "/apis/resource.k8s.io/v1"
CLAIMS = f"{DEVICES}/namespaces/default/resourceclaims"
TEMPLATES = f"{DEVICES}/namespaces/default/resourceclaimtemplates"
CONFIG = {"config": [{"opaque": {"driver": "example.com", "parameters": {"a": "b"}}}]}
SCHEMA = "spec.validation.openAPIV3Schema.properties[a]"
RANGES = "service.beta.kubernetes.io/load-balancer-source-ranges"
STRATEGIC = "application/strategic-merge-patch+json"
LABELLED = {"metadata": {"labels": {"new": "label"}}}


def named(body, name):
    return {**body, "metadata": {"name": name, **body.get("metadata", {})}}


class Edges(Client):
    def __init__(self, server):
        super().__init__(server)
        self.minor, self.wrong = int(server.version.split(".")[1]), []

    def store(self, path, body, name="a"):
        return f"{path}/{self.must('POST', path, named(body, name))['metadata']['name']}"

    def send(self, path, body, fields="", method="POST"):
        """A dry run, which must be refused for exactly these fields."""
        code, answer = self.call(method, f"{path}?dryRun=All", named(body, "new") if method == "POST" else body)
        found = {cause.get("field", "") for cause in answer["details"]["causes"]} if code == 422 else set()
        if found != set(fields.split()) or code not in (200, 201, 422):
            self.wrong.append((body, fields, code, answer.get("message")))
        return answer

    def patch(self, path, body, fields=""):
        return self.send(path, body, fields, "PATCH")

    def since(self, minor, now, before=""):
        return now if self.minor >= minor else before


def with_property(**schema):
    return definition(versions=[{**VERSION, "schema": {"openAPIV3Schema": {"type": "object", "properties": {"a": schema}}}}])


def check_definitions(api, server):
    for limit in {"minimum": 0.5}, {"maximum": 2 ** 31}, {"default": 2 ** 31}:
        api.send(DEFINITIONS, with_property(type="integer", format="int32", **{"default": 1, **limit}),
                 api.since(36, f"{SCHEMA}.default"))
    api.send(DEFINITIONS, with_property(type="x", default=1), f"{SCHEMA}.default {SCHEMA}.type")
    api.send(DEFINITIONS, with_property(type="string", allOf=[{"x-kubernetes-validations": [{"rule": "true"}]}]),
             f"{SCHEMA}.allOf[0].x-kubernetes-validations")
    sorts = {"x-kubernetes-validations": [{"rule": "[1].sort() == [1]"}]}
    api.send(DEFINITIONS, with_property(type="string", default="a", **sorts),
             {32: f"{SCHEMA}.default", 34: f"{SCHEMA}.x-kubernetes-validations[0].rule", 36: ""}[api.minor])
    api.send(DEFINITIONS, definition(versions=with_property(type="string")["spec"]["versions"] * 2),
             "spec.versions status.storedVersions")
    define(server, with_property(type="integer", minimum=0.5))
    api.send(WIDGETS, {"apiVersion": "example.com/v1", "kind": "Widget", "a": 1}, api.since(36, "<nil>"))
    api.call("PATCH", f"{DEFINITIONS}/widgets.example.com?dryRun=All", with_property(type="string", odd=1), None, STRATEGIC)
    assert api.warnings == ['unknown field "spec.versions[0].schema.openAPIV3Schema.properties.odd"'], api.warnings
    ending = api.must("DELETE", f"{DEFINITIONS}/widgets.example.com?dryRun=All&propagationPolicy=Orphan")
    assert ending["metadata"]["finalizers"] == ["customresourcecleanup.apiextensions.k8s.io"], ending


def check_addresses(api):
    path, balancer = service(clusterIP="", type="LoadBalancer", ports=[{"port": 80}])
    api.send(*service(clusterIP="", type="LoadBalancer", ports=[{"port": 10250}]), api.since(33, "", "spec.ports[0]"))
    api.send(path, {**balancer, "metadata": {"annotations": {RANGES: "10.0.0.0/8, 10.0.0.1/8"}}},
             api.since(36, f"metadata.annotations[{RANGES}]"))
    api.send(path, {"spec": {**balancer["spec"], "loadBalancerSourceRanges": ["10.0.0.1/8"]}},
             api.since(36, "spec.LoadBalancerSourceRanges[0]"))
    if api.minor >= 36:
        api.send(*service(clusterIP="010.96.0.77", ports=[{"port": 80}]), "spec.clusterIPs[0]")
    stored = api.store(*service(clusterIP="", ports=[{"port": 80}]))
    api.wrong += api.wrong_answers(None, [
        ("PATCH", stored, {"spec": {"type": "NodePort", "ports": [{"port": 80, "nodePort": 30001}] * 2}}, 500, "{TCP 30001}"),
        ("POST", path, named({"spec": {**balancer["spec"], "externalTrafficPolicy": "Local", "healthCheckNodePort": -1}}, "b"),
         500, "NodePort -1: provided port is not in the valid range")])
    api.patch(stored, {"spec": {"ipFamilies": ["x"]}}, "spec.ipFamilies[0]")
    api.patch(f"{stored}/status", {"status": {"loadBalancer": {"ingress": [{"ip": "010.0.0.1"}]}}}, "status.loadBalancer.ingress")
    api.send("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices",
             {"addressType": "FQDN", "endpoints": [{"addresses": ["010.0.0.1"]}]})
    assert any("non-standard IP" in text for text in api.warnings) == (api.minor >= 33), api.warnings


def check_nodes(api):
    path = "/api/v1/nodes"
    api.send(path, {"status": {"nodeInfo": {"swap": {"capacity": 0}}}}, api.since(33, "metadata.nodeSwapStatus.capacity"))
    api.send(path, {"status": {"allocatable": {"a b/c": "1m", "requests.a.b/c": "1m", "a.b/c": "1m"}}}, "status.allocatable.a.b/c")
    refusal = api.send(path, {"spec": {"podCIDRs": ["10.0.0.0/24", "fd00::/64", ""]}}, "spec.podCIDRs spec.podCIDRs[2]")
    assert "Internal error" in refusal["message"], refusal


def check_pods(api):
    stored, kind = api.store(*pod()), "requiredDuringSchedulingIgnoredDuringExecution"
    term = f"spec.affinity.podAffinity.{kind}[0]"
    api.send(*pod(affinity={"podAffinity": {kind: [{"topologyKey": "a", "matchLabelKeys": ["a"], "mismatchLabelKeys": ["a"]}]}}),
             f"{term}.matchLabelKeys {term}.matchLabelKeys[0] {term}.mismatchLabelKeys")
    refusal = api.send(*pod({"resources": {"requests": {"storage": "1m"}}}), "spec.containers[0].resources.requests[storage]")
    assert "must be an integer" not in refusal["message"], refusal
    api.patch(f"{stored}/status", {"status": {"podIP": "010.0.0.1"}}, api.since(36, "status.podIPs[0]"))
    api.patch(f"{stored}/ephemeralcontainers",
              {"spec": {"ephemeralContainers": [{"name": "e", "image": "i", "restartPolicyRules": []}]}},
              api.since(35, "spec.ephemeralContainers[0].restartPolicyRules"))
    api.patch(stored, {"metadata": {"ownerReferences": [{"apiVersion": "v1", "kind": "A", "name": "a", "uid": "1"}] * 2}})
    assert "after mutating admission" in api.warnings[0], api.warnings
    if api.minor >= 34:
        path, claiming = pod(nodeName="n", resourceClaims=[{"name": "a", "resourceClaimName": "a"}])
        api.send(path, {**claiming, "metadata": {"annotations": {"kubernetes.io/config.mirror": "a"}}}, "[]")
        api.patch(f"{api.store(path, claiming, 'b')}/status",
                  {"status": {"resourceClaimStatuses": [{"name": "a", "resourceClaimName": "A b"}]}},
                  "status.resourceClaimStatuses[0]." + api.since(36, "resourceClaimName", "name"))
    if api.minor >= 36:
        api.send(*pod(from_file(volumeName="v", path="f", key="K"), volumes=[{"name": "v", "emptyDir": {}, "nfs": {}}]),
                 "spec.volumes[0].nfs")
        field = "extendedResourceClaimStatus"
        api.patch(f"{stored}/status", {"status": {field: {"resourceClaimName": "a", "requestMappings": [{}]}}},
                  f"status.{field}.requestName status.{field}.requestMappings[0].containerName")


def check_workloads(api):
    selector = {"selector": {"matchLabels": LABELS}}
    made = api.send(f"{APPS}/daemonsets",
                    {"spec": {**selector, "template": pod()[1], "updateStrategy": {"type": "OnDelete", "rollingUpdate": {}}}})
    assert made["spec"]["updateStrategy"]["rollingUpdate"] == {"maxSurge": 0, "maxUnavailable": 0}, made
    deployment = api.store(f"{APPS}/deployments", {"spec": {**selector, "template": pod()[1]}})
    rollback = {"metadata": {"annotations": {"deprecated.deployment.rollback.to": " 1"}}}
    api.patch(deployment, rollback, "patch")
    assert api.call("PATCH", deployment, rollback, None, STRATEGIC)[0] == 500
    job = api.store("/apis/batch/v1/namespaces/default/jobs",
                    {"spec": {**selector, "manualSelector": True, "template": pod(restartPolicy="Never")[1]}})
    api.patch(job, {"spec": {"manualSelector": False}},
              "spec.selector spec.template.metadata.labels[controller-uid] spec.template.metadata.labels[job-name]")
    scaler = api.store("/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers",
                       {"spec": {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "a"}, "maxReplicas": 2}})
    for percent in 50, 51:  # The first makes an annotation, which then overrules the field.
        status = api.must("PATCH", f"{scaler}/status", {"status": {"currentCPUUtilizationPercentage": percent}})["status"]
        assert status["currentCPUUtilizationPercentage"] == 50, status
    assert "managedFields" not in api.send(f"{CORE}/serviceaccounts", {"secrets": [{}]})["metadata"]


def check_storage(api):
    attachment = api.store("/apis/storage.k8s.io/v1/volumeattachments",
                           {"spec": {"attacher": "a", "nodeName": "n", "source": {"persistentVolumeName": "a"}}})
    api.patch(attachment, {"spec": {"attacher": "A b"}}, api.since(36, "spec spec.attacher", "spec"))
    claim = api.store(f"{CORE}/persistentvolumeclaims",
                      {"spec": {**CLAIM["spec"], "dataSourceRef": {"apiGroup": "example.com", "kind": "A", "name": "a"}}})
    api.patch(claim, {"spec": {"dataSourceRef": {"apiGroup": "A b"}}}, "spec")
    refusal = api.patch(claim, {"spec": {"dataSourceRef": {"namespace": "b"}}}, "spec")
    assert "when dataSourceRef.namespace is specified" in refusal["message"], refusal


def check_white_space(api):
    """json.dumps writes spaces, which a patch takes out of the parameters."""
    claim = api.store(CLAIMS, {"spec": {"devices": CONFIG}}, "spaced")
    api.must("PUT", claim, named({**LABELLED, "spec": {"devices": CONFIG}}, "spaced"))
    api.must("PATCH", f"{claim}/status", {"status": {"allocation": {}}})
    api.patch(claim, LABELLED, "spec")
    api.patch(api.store(TEMPLATES, {"spec": {"spec": {"devices": CONFIG}}}, "spaced"), LABELLED, "spec")
    spaced = api.store(f"{DEVICES}/deviceclasses", {"spec": CONFIG})
    assert [api.must("PATCH", spaced, {})["metadata"]["generation"] for _ in range(2)] == [2, 2]


def check_devices(api):
    def spec(**exactly):
        return {"spec": {"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "a", **exactly}}],
                                     "constraints": [{"distinctAttribute": "example.com/a"}]}}}

    claim, exactly = api.store(CLAIMS, spec()), "spec.devices.requests[0].exactly"
    api.patch(claim, LABELLED)
    api.patch(claim, spec(capacity={"requests": {"a": "1"}}), "spec")
    api.patch(claim, spec(selectors=[{"cel": {"expression": "x"}}]),
              api.since(35, "spec", f"spec {exactly}.selectors[0].cel.expression"))
    api.patch(api.store(TEMPLATES, {"spec": spec()}), {"spec": spec(deviceClassName="")}, f"spec spec.{exactly}.deviceClassName")
    path, pool = f"{DEVICES}/resourceslices", {"driver": "a.b", "nodeName": "n", "pool": {"name": "p", "resourceSliceCount": 1}}
    stored = api.store(path, {"spec": {**pool, "devices": [{"name": "d"}]}})
    for emptied in api.send(path, {"spec": {**pool, "devices": []}}), api.patch(stored, {"spec": {"devices": None}}):
        assert ("f:devices" in json.dumps(emptied)) == (api.minor < 35) and not emptied["spec"].get("devices"), emptied


def check_streamed_table(server):
    watch = server.watch(f"{CORE}/secrets?watch=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan"
                         "&sendInitialEvents=true&includeObject=None", "application/json;as=Table;v=v1;g=meta.k8s.io")
    event = watch.next()
    watch.close()
    assert event["object"]["rows"][0]["object"]["metadata"]["annotations"] == {"k8s.io/initial-events-end": "true"}, event


def check_edges(server):
    api = Edges(server)
    check_definitions(api, server)
    for check in check_addresses, check_nodes, check_pods, check_workloads, check_storage:
        check(api)
    if api.minor >= 34:
        check_white_space(api)
        check_devices(api)
        check_streamed_table(server)
    expect_none(api.wrong)


def case_upstream_edges(server):
    check_edges(server)


def case_upstream134_edges(server):
    check_edges(server)


def case_upstream136_edges(server):
    check_edges(server)


def case_white_space_stops_neither_the_scheduler_nor_older_claims(server):
    api, claim = Client(server), {"spec": {"devices": CONFIG}}
    api.must("POST", CLAIMS, named(claim, "a"))
    api.must("PATCH", f"{CLAIMS}/a", {"metadata": {"finalizers": ["a.b/c"]}}, "system:kube-scheduler")
    api.must("POST", CLAIMS, json.dumps(named(claim, "unmarked"), separators=(",", ":")))
    api.must("PUT", f"{CLAIMS}/unmarked", named(claim, "unmarked"))
