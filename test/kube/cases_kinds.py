"""Validation, defaults and feature gates of built-in kinds. The values of case_upstream_* are those of kube-apiserver 1.32.3."""
import base64
import subprocess

from cases_api import expect
from cases_verdicts import warnings
from harness.kube import signing_request

CORE = "/api/v1/namespaces/default"
APPS = "/apis/apps/v1/namespaces/default"
JOBS = "/apis/batch/v1/namespaces/default/jobs"
CSRS = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
EVENTS = "/apis/events.k8s.io/v1/namespaces/default/events"
MERGE = "application/merge-patch+json"
T0, T1 = "2020-01-01T00:00:00Z", "2020-01-01T00:01:00Z"
ARMOR = "container.apparmor.security.beta.kubernetes.io/c"
CONTAINER = {"name": "c", "image": "i"}
POD = {"containers": [CONTAINER]}
ONCE = {**POD, "restartPolicy": "Never"}
SET = {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}}, "spec": POD}}
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
CONFINED = {**POD, "hostUsers": False, "securityContext": {"supplementalGroupsPolicy": "Strict"}}


def true(*types):
    return [{"type": each, "status": "True"} for each in types]


def state(**how):
    return {"containerStatuses": [{"name": "c", "state": how}]}


def causes(answer):
    """The fields that an answer refuses; "" if it is a success."""
    code, body = answer
    expect(code in (200, 201, 422), answer)
    return " ".join(sorted({cause["field"] for cause in body["details"]["causes"]})) if code == 422 else ""


def at(value, path):
    for step in path.split("|"):
        value = value[int(step)] if isinstance(value, list) else (value or {}).get(step)
    return value


# Collection, object, and the statuses that are written to it in turn, each with the fields for which it is refused.
STATUSES = (
    (f"{APPS}/replicasets", {"spec": SET}, (
        ({"replicas": 1, "readyReplicas": 2}, "status.readyReplicas"), ({"observedGeneration": -1}, "status.observedGeneration"),
        ({"replicas": 1, "availableReplicas": 1}, "status.availableReplicas"), ({"replicas": 1}, ""))),
    (f"{APPS}/deployments", {"spec": SET}, (({"collisionCount": 2}, ""), ({"collisionCount": 1}, "status.collisionCount"))),
    (f"{APPS}/statefulsets", {"spec": SET}, (({"currentReplicas": 1}, "status.currentReplicas"),)),
    (f"{APPS}/daemonsets", {"spec": SET}, (({"numberReady": -1}, "status.numberReady"),)),
    (JOBS, {"spec": {"completionMode": "Indexed", "completions": 6, "backoffLimitPerIndex": 1, "template": {"spec": ONCE}}}, (
        ({"conditions": true("Complete", "Failed")}, "status.completionTime status.conditions status.startTime"),
        ({"completedIndexes": "0-6"}, "status.completedIndexes"), ({"ready": 1}, "status.ready"),
        ({"completedIndexes": "0,2-3", "failedIndexes": "3"}, "status.failedIndexes"),
        ({"uncountedTerminatedPods": {"succeeded": ["u"], "failed": ["u"]}}, "status.uncountedTerminatedPods.failed[0]"),
        ({"startTime": T0, "failed": 1}, ""), ({"startTime": T1}, "status.startTime"), ({"failed": 0}, "status.failed"),
        ({"conditions": true("SuccessCriteriaMet", "Complete"), "completionTime": T1}, ""),
        ({"active": 1}, "status.active"), ({"conditions": true("Complete")}, "status.conditions"))),
    (f"{CORE}/pods", {"spec": ONCE}, (
        ({"podIP": "x"}, "status.podIPs[0]"), ({"podIPs": [{"ip": "10.0.0.1"}, {"ip": "10.0.0.2"}]}, "status.podIPs"),
        ({"hostIPs": [{"ip": "10.0.0.1"}]}, "status.hostIPs[0].ip"), ({"qosClass": "Guaranteed"}, "status.qosClass"),
        ({"conditions": true("a b")}, "metadata.conditions[0].Type"), (state(terminated={"exitCode": 1}), ""),
        (state(running={}), "status.containerStatuses[0].state"))),
    ("/api/v1/nodes", {}, (
        ({"capacity": {"pods": "1m"}, "allocatable": {"cpu": "-1"}}, "status.allocatable.cpu status.capacity.pods"),
        ({"addresses": [{"type": "Hostname", "address": "a"}] * 2}, "status.addresses[1]"))),
    (f"{CORE}/services", {"spec": {"ports": [{"port": 80}]}}, (
        ({"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}, "status.loadBalancer.ingress"),)),
    ("/api/v1/namespaces", {}, (({"phase": "Terminating"}, "status.Phase"),)),
    (f"{CORE}/resourcequotas", {}, (({"used": {"x": "1"}}, "status.used[x]"),)),
    (f"{CORE}/persistentvolumeclaims", {"spec": CLAIM}, (
        ({"allocatedResourceStatuses": {"storage": "x"}}, "status.allocatedResourceStatus"),)),
    ("/apis/policy/v1/namespaces/default/poddisruptionbudgets", {}, (
        ({"conditions": true("A")}, "status.conditions[0].lastTransitionTime status.conditions[0].reason"),)),
    (CSRS, {"spec": {"signerName": "example.com/a", "usages": ["client auth"]}}, (
        ({"conditions": true("Approved")}, "status.conditions"), ({"conditions": true("Denied")}, "status.conditions"),
        ({"certificate": base64.b64encode(b"x").decode()}, "status.certificate"), ({"conditions": true("Failed")}, ""),
        ({"conditions": None}, "status.conditions"))),
)

# Collection, a new object, and what is at paths of the stored one.
STORED = (
    (f"{CORE}/pods", {"spec": {
        **CONFINED, "resources": {"limits": {"cpu": "1"}}, "terminationGracePeriodSeconds": -1,
        "automountServiceAccountToken": False, "volumes": [{"name": "v", "image": {"reference": "i"}}],
        "containers": [{**CONTAINER, "securityContext": {"procMount": "Unmasked"},
                        "volumeMounts": [{"name": "v", "mountPath": "/v"}]}]}},
     {"spec|hostUsers": None, "spec|securityContext": {}, "spec|resources": None, "spec|volumes": None,
      "spec|containers|0|volumeMounts": None, "spec|containers|0|securityContext|procMount": "Default",
      "spec|terminationGracePeriodSeconds": 1}),
    (f"{CORE}/pods", {"metadata": {"labels": {"r": "1"}}, "spec": {
        "containers": [{**CONTAINER, "image": "Not valid"}], "securityContext": {"appArmorProfile": {"type": "Unconfined"}},
        "affinity": {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
            {"topologyKey": "z", "labelSelector": {}, "matchLabelKeys": ["r"]}]}}}},
     {f"metadata|annotations|{ARMOR}": "unconfined", "spec|containers|0|imagePullPolicy": "IfNotPresent",
      "spec|affinity|podAffinity|requiredDuringSchedulingIgnoredDuringExecution|0|labelSelector|matchExpressions":
      [{"key": "r", "operator": "In", "values": ["1"]}]}),
    (f"{CORE}/pods", {"metadata": {"annotations": {ARMOR: "localhost/p"}}, "spec": POD},
     {"spec|containers|0|securityContext|appArmorProfile": {"type": "Localhost", "localhostProfile": "p"}}),
    (f"{APPS}/statefulsets", {"spec": {**SET, "updateStrategy": {"rollingUpdate": {"maxUnavailable": 2}}}},
     {"spec|updateStrategy|rollingUpdate": {"partition": 0}}),
    (f"{CORE}/persistentvolumeclaims", {"spec": {**CLAIM, "volumeAttributesClassName": "a", "dataSourceRef": {
        "kind": "PersistentVolumeClaim", "name": "a", "namespace": "b"}}},
     {"spec|volumeAttributesClassName": None, "spec|dataSourceRef": None}),
    ("/api/v1/nodes", {"spec": {"configSource": {}}}, {"spec|configSource": None}),
    (f"{CORE}/limitranges", {"metadata": {"generation": 3}, "spec": {"limits": []}},
     {"spec": {"limits": None}, "metadata|generation": 3}),
    (f"{CORE}/serviceaccounts", {"secrets": [{"name": "a", "namespace": "b"}]}, {"secrets": [{"name": "a"}]}),
    (f"{CORE}/pods", {"spec": {"containers": [{**CONTAINER, "image": "a" * 64}]}},
     {"spec|containers|0|imagePullPolicy": "IfNotPresent"}),
    (f"{CORE}/services", {"spec": {"type": "ExternalName", "externalName": "a", "internalTrafficPolicy": "Local"}},
     {"spec|internalTrafficPolicy": None}),
    (CSRS, {"spec": {"signerName": "example.com/a", "usages": ["client auth"]}}, {"metadata|managedFields": None}),
)

# Collection, a new object, and the fields for which it is refused.
PORTS = {"ports": [{"port": 80}]}
REFUSED = (
    (f"{CORE}/services", {"spec": {**PORTS, "clusterIP": "010.001.001.001"}}, "spec.clusterIPs"),
    (f"{CORE}/services", {"spec": {**PORTS, "ipFamilyPolicy": ""}}, "spec.ipFamilyPolicy"),
    (f"{CORE}/services", {"spec": {**PORTS, "internalTrafficPolicy": ""}}, "spec.internalTrafficPolicy"),
    (f"{CORE}/services", {"spec": {"type": "NodePort", "ports": [{"port": 80, "nodePort": -1}]}}, "spec.ports[0].nodePort"),
    ("/apis/batch/v1/namespaces/default/jobs", {"spec": {"completionMode": "", "template": {"spec": ONCE}}},
     "spec.completionMode"),
    ("/apis/node.k8s.io/v1/runtimeclasses", {"handler": "h", "overhead": {"podFixed": {"example.com/a": "1m"}}},
     "overhead.limits[example.com/a]"),
)

# Collection, a valid object, a change, and the fields for which that is refused.
CHANGES = (
    (f"{CORE}/configmaps", {}, {"metadata": {"deletionTimestamp": T0}}, "metadata.deletionTimestamp"),
    (f"{CORE}/pods", {"spec": POD}, {"spec": {"ephemeralContainers": [{"name": "e", "image": "i"}]}}, "spec"),
    (f"{CORE}/pods", {"spec": POD}, {"metadata": {"annotations": {"scheduler.alpha.kubernetes.io/tolerations": "x"}}},
     "metadata.annotations"),
    (f"{APPS}/controllerrevisions", {"data": {"a": 1}}, {"data": {"a": 2}, "revision": -1}, "data revision"),
    (f"{CORE}/persistentvolumeclaims", {"spec": CLAIM},
     {"metadata": {"annotations": {"volume.beta.kubernetes.io/storage-class": "a"}}},
     "metadata.annotations.volume.beta.kubernetes.io/storage-class"),
    (EVENTS, {"eventTime": "2020-01-01T00:00:00.000000Z", "type": "Normal", "reason": "R", "action": "A",
              "reportingController": "c", "reportingInstance": "i"}, {"note": "n"}, "message"),
)


def make(server, path, name, body):
    if path == CSRS:
        body = {"spec": {**body["spec"], "request": signing_request("/CN=a")}}
    return server.create(path, {**body, "metadata": {**body.get("metadata", {}), "name": name}})


def case_upstream_kinds(server):
    wrong = []
    for path, body, statuses in STATUSES:
        make(server, path, "status", body)
        for status, wanted in statuses:
            found = causes(server.call("PATCH", f"{path}/status/status", {"status": status}, MERGE))
            wrong += [(path, status, found)] * (found != wanted)
    for i, (path, body, wanted) in enumerate(STORED):
        made = make(server, path, f"stored-{i}", body)
        wrong += [(path, place, at(made, place)) for place, value in wanted.items() if at(made, place) != value]
    for path, body, wanted in REFUSED:
        found = causes(server.call("POST", path, {**body, "metadata": {"name": "refused"}}))
        wrong += [(path, body, found)] * (found != wanted)
    for i, (path, body, change, wanted) in enumerate(CHANGES):
        make(server, path, f"changed-{i}", body)
        found = causes(server.call("PATCH", f"{path}/changed-{i}", change, MERGE))
        wrong += [(path, change, found)] * (found != wanted)
    # A resourceVersion is refused last, when the object is stored.
    codes = [server.call("POST", path, {"metadata": {"name": name, "resourceVersion": "5"}})[0] for path, name in (
        ("/api/v1/namespaces/none/configmaps", "a"), (f"{CORE}/configmaps", "A"), (f"{CORE}/configmaps?dryRun=All", "a"),
        (f"{CORE}/configmaps", "a"))]
    expect(not wrong and codes == [404, 422, 201, 500], (wrong, codes))


def case_upstream_reviews(server):
    """A node may list its own pods, and a review with a selector says so."""
    def ask(metadata=None, **selectors):
        return server.call("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", {"metadata": metadata or {}, "spec": {
            "user": "system:node:a", "groups": ["system:nodes"],
            "resourceAttributes": {"verb": "list", "resource": "pods", **selectors}}})

    def on_node(operator, *values):
        return {"requirements": [{"key": "spec.nodeName", "operator": operator, "values": values}]}

    for selectors, allowed, is_ignored in (
            ({}, False, False), ({"fieldSelector": on_node("In", "a")}, True, False),
            ({"fieldSelector": {"rawSelector": "spec.nodeName=a"}, "labelSelector": {"rawSelector": "("}}, True, True),
            ({"fieldSelector": on_node("In", "b,spec.nodeName=a")}, False, False),
            ({"fieldSelector": on_node("In", "a", "b")}, False, True), ({"labelSelector": on_node("New")}, False, True)):
        status = ask(**selectors)[1]["status"]
        expect((status["allowed"], "evaluationError" in status) == (allowed, is_ignored), (selectors, status))
    found = [causes(ask({"name": "a"})), causes(ask(fieldSelector={})), causes(ask(labelSelector=on_node("In")))]
    expect(found == ["metadata", "spec.resourceAttributes.fieldSelector.requirements",
                     "spec.resourceAttributes.labelSelector.requirements[0].values"], found)


def case_feature_gates(server):
    """What was stored while a gate was on keeps its fields, and so do the pods that a controller makes of it."""
    def confined(pod):
        return (pod["spec"].get("hostUsers"), pod["spec"]["securityContext"]) == (False, CONFINED["securityContext"])

    for value, why in (("Nothing=true", "is unknown"), ("SidecarContainers=false", "cannot be turned off"),
                       ("KMSv1=true", "cannot be turned on"), ("ImageVolume=yes", "needs the value"), ("AllBeta=false", "is not")):
        ended = subprocess.run([server.binary, f"--feature-gates=AppArmor=true,{value}", "--version"], capture_output=True,
                               text=True, check=False)
        expect(ended.returncode == 2 and f'"{value.partition("=")[0]}" {why}' in ended.stderr, ended)
    server.version = "1.32"
    server.restart("--feature-gates=UserNamespacesSupport=true, SidecarContainers=true",
                   "--feature-gates=kube:SupplementalGroupsPolicy=true")
    expect(confined(make(server, f"{CORE}/pods", "old", {"spec": CONFINED})), "the gates are on")
    sets = "/apis/apps/v1/namespaces/default/replicasets"
    uids = {name: make(server, sets, name, {"spec": {"selector": {"matchLabels": {"a": "b"}}, "template": {
        "metadata": {"labels": {"a": "b"}}, "spec": spec}}})["metadata"]["uid"]
        for name, spec in (("confined", CONFINED), ("plain", {"containers": CONFINED["containers"]}))}
    server.restart("--feature-gates=UserNamespacesSupport=false,SupplementalGroupsPolicy=false")
    expect(confined(server.call("PATCH", f"{CORE}/pods/old", {"spec": {"activeDeadlineSeconds": 9}}, MERGE)[1]), "an update")
    for i, (name, uid, keeps) in enumerate((("confined", uids["confined"], True), ("confined", "another", False),
                                            ("plain", uids["plain"], False), ("none", "u", False))):
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name, "uid": uid, "controller": True}
        pod = make(server, f"{CORE}/pods", f"owned-{i}", {"metadata": {"ownerReferences": [owner]}, "spec": CONFINED})
        expect(confined(pod) == keeps, (owner, pod))
    make(server, "/api/v1/nodes", "a", {})
    code, told = warnings(server, "POST", f"{CORE}/pods", {"metadata": {"name": "new"}, "spec": CONFINED})
    expect(code == 201 and sorted(text.split(":")[0] for text in told if "without this protection" in text) == [
        '299 - "spec.hostUsers', '299 - "spec.securityContext.supplementalGroupsPolicy'], told)
