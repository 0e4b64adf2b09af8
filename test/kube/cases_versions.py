"""Emulated versions. versions.json has the answers of kube-apiserver 1.32.3, 1.34.3 and 1.36.3.

With --real, RECORD=1 writes them again."""
import json
import os
import pathlib
import re
import subprocess
import threading

from access import Client, expect_none
from cases_custom import DEFINITIONS, VERSION, WIDGETS, define, definition
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.upstream import UpstreamApiServer

RECORDED = pathlib.Path(__file__).with_name("versions.json")
RECORDING = threading.Lock()
CORE = "/api/v1/namespaces/default"
APPS = "/apis/apps/v1/namespaces/default"
# On by default in 1.36, and available in 1.34.
LATER_GATES = ("ContainerRestartRules", "EnvFiles", "HostnameOverride", "ImageVolume", "RelaxedServiceNameValidation",
               "StrictIPCIDRValidation")
LABELS = {"app": "a"}


def pod(container=None, **spec):
    return f"{CORE}/pods", {"metadata": {"labels": LABELS},
                            "spec": {"containers": [{"name": "c", "image": "i", **(container or {})}], **spec}}


def stateful_set(container=None, **spec):
    return f"{APPS}/statefulsets", {"spec": {"selector": {"matchLabels": LABELS}, "template": pod(container)[1], **spec}}


def service(name="a", **spec):
    return f"{CORE}/services", {"metadata": {"name": name}, "spec": {"clusterIP": "None", **spec}}


def policy(*ranges):
    return "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies", {
        "spec": {"podSelector": {}, "ingress": [{"from": [{"ipBlock": {"cidr": text}} for text in ranges]}]}}


def from_file(**ref):
    return {"env": [{"name": "A", "valueFrom": {"fileKeyRef": ref}}]}


RULE = {"action": "Restart", "exitCodes": {"operator": "In", "values": [3]}}
CLAIM = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}}}
MOUNT = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
REQUESTS = {
    "user namespace": pod({"securityContext": {"procMount": "Unmasked"}}, hostUsers=False),
    "user namespace on the host's network": pod(hostUsers=False, hostNetwork=True),
    "image volume": pod(MOUNT, volumes=[{"name": "data", "image": {"reference": "i:1"}}]),
    "no sleep": pod({"lifecycle": {"preStop": {"sleep": {"seconds": 0}}}}),
    "searches": pod(dnsConfig={"searches": [".", "_sip._tcp.a_b."]}),
    "invalid searches": pod(dnsConfig={"searches": ["a_", "__a", "a..b"]}),
    "nameservers": pod(dnsConfig={"nameservers": ["010.0.0.1", "::ffff:10.0.0.1", "FD00::01"]}),
    "too many nameservers": pod(dnsConfig={"nameservers": ["10.0.0.1"] * 4}),
    "spread keys": pod(topologySpreadConstraints=[{
        "maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {},
        "matchLabelKeys": ["app"]}]),
    "port names": pod({"ports": [{"name": "web", "containerPort": 1}]},
                      initContainers=[{"name": "i", "image": "i", "ports": [{"name": "web", "containerPort": 2}]}]),
    "container's restart policy": pod({"restartPolicy": "Never"}),
    "claim template": stateful_set(MOUNT, volumeClaimTemplates=[CLAIM]),
    "no claim template": stateful_set(MOUNT, serviceName="a.b"),
    "other selector": stateful_set(selector={"matchLabels": {"app": "b"}}),
    "empty selector": stateful_set(selector={}),
    "service that begins with a digit": service("1a"),
    "headless affinity": service(sessionAffinity="ClientIP"),
    "ranges": policy("10.0.0.1/8", "010.0.0.0/8", "10.0.0.0/08", "FD00::/64"),
    "endpoints": (f"{CORE}/endpoints", {"metadata": {"name": "a"}}),
}
# With fields that 1.32 does not have.
NEWER_REQUESTS = {
    "restart rules": pod({"restartPolicy": "Never", "restartPolicyRules": [RULE]}),
    "incomplete restart rules": pod({"restartPolicyRules": [{"action": "Restart"}, {**RULE, "exitCodes": {"operator": "Is"}}]}),
    "variable from a file": pod(from_file(volumeName="v", path="f", key="K"), volumes=[{"name": "v"}]),
    "file outside": pod(from_file(volumeName="v", path="../f", key="K"), volumes=[{"name": "v", "hostPath": {"path": "/"}}]),
    "hostname": pod(hostnameOverride="a.example"),
    "invalid hostname": pod(hostnameOverride="a" * 65, hostNetwork=True, setHostnameAsFQDN=True),
    "stop signal": pod({"lifecycle": {"stopSignal": "SIGUSR1"}}, os={"name": "linux"}),
}


def runtime_class(**fields):
    return "/apis/node.k8s.io/v1/runtimeclasses", fields


def quota(hard):
    return f"{CORE}/resourcequotas", {"spec": {"hard": hard}}


def with_formats(**formats):
    properties = {kind: {"type": kind, "format": name} for kind, name in formats.items()}
    schema = {"openAPIV3Schema": {"type": "object", "properties": properties}}
    return DEFINITIONS, definition(versions=[{"name": "v1", "served": True, "storage": True, "schema": schema}])


LEVELS = "/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations"
REQUESTS.update({
    "level without a type": (LEVELS, {"spec": {}}),
    "level without a response": (LEVELS, {"spec": {"type": "Limited", "limited": {}}}),
    **{f"at most {most} replicas": ("/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers", {"spec": {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "a"}, "maxReplicas": most}}) for most in (0, -1)},
    "driver without a name": pod(volumes=[{"name": "v", "csi": {}}]),
    "request of zero": (pod()[0], {**pod({"resources": {"requests": {"cpu": "0"}, "limits": {"cpu": "1", "memory": "1Gi"}}})[1],
                                   "status": {"qosClass": ""}}),
    "class without a handler": runtime_class(),
    "class with a wrong toleration": runtime_class(handler="a", scheduling={"tolerations": [{"key": "a", "tolerationSeconds": 1}]}),
    "requests above limits": quota({"cpu": "3", "limits.cpu": "2", "requests.memory": "2Gi", "memory": "1",
                                    "limits.memory": "1Gi"}),
    "requests at limits": quota({"requests.cpu": "2", "cpu": "3", "limits.cpu": "2"}),
    "known formats": with_formats(integer="int32", number="float", string="date"),
    "unknown format of an integer": with_formats(integer="date"),
    "unknown format of a number": with_formats(number="int32"),
})
FEATURES = {f"declared features {' '.join(names)}": ("/api/v1/nodes", {"status": {"declaredFeatures": names}})
            for names in (["A", "A/b1/C"], ["a"], ["A/"], ["A//b"], ["A/1"], ["A-b"], ["A", "A"], ["B", "A"], ["A" * 254])}


def as_sent(stored, sent):
    """Without the defaults, but with what was put into an empty object."""
    if isinstance(sent, dict) and sent:
        return {key: as_sent(stored[key], sent[key]) for key in sent if key in stored}
    return [as_sent(*pair) for pair in zip(stored, sent)] if isinstance(sent, list) else stored


def answer(server, path, body):
    connection = server.connect()
    connection.request("POST", f"{path}?dryRun=All", json.dumps({**body, "metadata": {"name": "a", **body.get("metadata", {})}}),
                       {"Content-Type": "application/json"})
    response = connection.getresponse()
    got = json.load(response)
    connection.close()
    if response.status != 201:
        return sorted(f"{cause['field']}: {cause['message']}" for cause in got["details"]["causes"])
    return [json.dumps(as_sent(got, body)), *sorted(response.headers.get_all("Warning", []))]


def compare(server, version, requests):
    compare_found(server, version, {name: answer(server, *request) for name, request in requests.items()})


def compare_found(server, version, found):
    with RECORDING:
        recorded = json.loads(RECORDED.read_text("ascii"))
        if isinstance(server, UpstreamApiServer) and os.environ.get("RECORD"):
            recorded[version] = found
            RECORDED.write_text(json.dumps(recorded, indent=1, sort_keys=True) + "\n", "ascii")
    expect_none([f"{name}: {got}, not {recorded[version][name]}" for name, got in found.items() if got != recorded[version][name]])


def restart(server, version, *flags):
    server.stop()
    server.version = version
    server.flags += flags
    return Client(server.start())


def owns_nested_timestamp(server):
    made = Client(server).must("POST", f"{CORE}/replicationcontrollers?dryRun=All",
                               {"metadata": {"name": "a"}, "spec": {"template": pod()[1]}})
    return "f:creationTimestamp" in made["metadata"]["managedFields"][0]["fieldsV1"]["f:spec"]["f:template"]["f:metadata"]


def case_upstream_versions(server):
    assert owns_nested_timestamp(server)
    compare(server, "1.32", REQUESTS)


def case_upstream134_versions(server):
    assert not owns_nested_timestamp(server)
    compare(server, "1.34", {**REQUESTS, **NEWER_REQUESTS})
    restart(server, "1.34", "--feature-gates=" + ",".join(f"{name}=true" for name in LATER_GATES))
    compare(server, "1.34 with later gates", {**REQUESTS, **NEWER_REQUESTS})


def case_upstream136_versions(server):
    compare(server, "1.36", {**REQUESTS, **NEWER_REQUESTS, **FEATURES})


def case_upstream_merge_patch_drops_nulls_in_lists(server):
    """A limit of null would be stored as 0."""
    api = Client(server)
    api.must("POST", f"{CORE}/podtemplates", {"metadata": {"name": "a"}, "template": pod()[1]})
    stored = api.must("PATCH", f"{CORE}/podtemplates/a", {"template": pod({"resources": {"limits": {"cpu": None}}})[1]})
    assert stored["template"]["spec"]["containers"][0]["resources"] == {}, stored


def case_upstream134_refused_strategic_patch_is_shown(server):
    api = Client(server)
    api.must("POST", f"{CORE}/configmaps", {"metadata": {"name": "a"}})
    shown = [api.call("PATCH", f"{CORE}/configmaps/a{query}", patch, None, "application/strategic-merge-patch+json")[1]["message"]
             for query, patch in (("", {"immutable": True, "data": ["b", 1]}),
                                  ("?fieldValidation=Strict", {"other": [{"b": 1.5, "a": []}, "c"], "data": None}))]
    assert shown == [' "" is invalid: patch: Invalid value: ' + text for text in (
        '"map[data:[b 1] immutable:true]": cannot restore map from slice',
        '"map[data:<nil> other:[map[a:[] b:1.5] c]]": strict decoding error: unknown field "other"')], shown


def case_upstream134_unchanged_endpoints_are_not_checked(server):
    api, slices = Client(server), "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
    api.must("POST", slices, {"metadata": {"name": "a"}, "addressType": "IPv4", "endpoints": [{"addresses": ["10.0.0.1"]}]})
    refusal = api.call("PATCH", f"{slices}/a", {"addressType": "IPv6"})[1]
    assert [cause["field"] for cause in refusal["details"]["causes"]] == ["addressType"], refusal


def case_versions_decide_what_is_served(server):
    since = {"/apis/networking.k8s.io/v1/servicecidrs": 33, "/apis/resource.k8s.io/v1/deviceclasses": 34,
             "/apis/storage.k8s.io/v1/volumeattributesclasses": 34, "/openapi/v3/apis/resource.k8s.io/v1": 34,
             "/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies": 36}
    for minor in range(32, 38):
        version = restart(server, None, f"--emulated-version=kube=1.{minor}").must("GET", "/version")
        assert (version["minor"], version["emulationMinor"]) == ("36", str(minor)), version
        expect_none([(minor, path) for path in since if server.call("GET", path)[0] != (200 if minor >= since[path] else 404)])
        enabled = re.findall(r'kubernetes_feature_enabled\{name="(\w+)".* 1\n', server.call("GET", "/metrics")[1])
        assert ("ImageVolume" in enabled) == (minor >= 35), (minor, enabled)
    for flags, why in ((["--emulated-version=1.31"], "use 1.32 to 1.37"), (["--emulated-version=1.38"], "use 1.32 to 1.37"),
                       (["--feature-gates=ImageVolume=false"], "locked to true"),
                       (["--emulated-version=1.34", "--feature-gates=MutatingAdmissionPolicy=true"], "needs a later"),
                       (["--feature-gates=PodCertificateRequest=true"], "needs a later"),
                       (["--feature-gates=ClusterTrustBundleProjection=true"], "needs ClusterTrustBundle"),
                       (["--emulated-version=1.33", "--feature-gates=EnvFiles=true"], "does not exist")):
        ended = subprocess.run([server.binary, *flags, "--version"], capture_output=True, text=True, check=False)
        assert ended.returncode == 2 and why in ended.stderr, ended


def case_versions_leave_stored_values_valid(server):
    api = restart(server, "1.32")
    stored = (policy("10.0.0.1/8"), stateful_set(MOUNT, serviceName="a.b"), pod(dnsConfig={"nameservers": ["010.0.0.1"]}))
    for path, body in stored:
        api.must("POST", path, {**body, "metadata": {"name": "old"}})
    api = restart(server, None)
    ranges, sets, pods = (f"{path}/old" for path, _ in stored)
    api.must("PATCH", sets, {"spec": {"replicas": 2, "template": {"metadata": {"annotations": {"a": "b"}}}}})
    api.must("PATCH", pods, {"spec": {"activeDeadlineSeconds": 5}})
    api.must("PATCH", ranges, policy("192.168.0.0/16", "10.0.0.1/8")[1])
    code, status = server.call("PATCH", ranges, policy("10.0.0.2/8")[1], "application/merge-patch+json")
    assert code == 422 and "bits set beyond the prefix" in status["message"], status


def observed_generations(server):
    """Of a definition's status and of a condition, after a client has set both."""
    api, path = Client(server), f"{DEFINITIONS}/widgets.example.com/status"
    define(server, definition())
    conditions = [*api.must("GET", path)["status"]["conditions"], {"type": "Mine", "status": "True", "observedGeneration": 1}]
    status = api.must("PATCH", path, {"status": {"observedGeneration": 1, "conditions": conditions}})["status"]
    return status.get("observedGeneration"), status["conditions"][-1].get("observedGeneration")


def case_upstream134_definitions_have_no_observed_generation(server):
    assert observed_generations(server) == (None, None)


def case_upstream136_definitions_keep_an_observed_generation(server):
    assert observed_generations(server) == (1, 1)


def causes_of(api, method, path, body):
    code, answer = api.call(method, path, body)
    return code if code != 422 else sorted(f"{cause.get('field')}: {cause['reason']}" for cause in answer["details"]["causes"])


def updates_of_built_in_objects(api):
    classes, jobs = "/apis/storage.k8s.io/v1/storageclasses", "/apis/batch/v1/namespaces/default/jobs"
    api.must("POST", classes, {"metadata": {"name": "a"}, "provisioner": "a"})
    api.must("POST", jobs, {"metadata": {"name": "a"}, "spec": {"template": pod(restartPolicy="Never")[1]}})
    api.must("PATCH", f"{jobs}/a/status", {"status": {"startTime": "2026-01-01T00:00:00Z"}})
    changes = {"provisioner": "b", "parameters": {"a": "b"}, "reclaimPolicy": "Retain"}
    return {"class": causes_of(api, "PATCH", f"{classes}/a", changes),
            "start time": causes_of(api, "PATCH", f"{jobs}/a/status", {"status": {"startTime": None}})}


def updates_of_custom_objects(server, api):
    def versions(rules, **limits):
        numbers = {"small": {"type": "integer", "format": "int32"}, "rough": {"type": "number", "format": "float"}}
        return [{**VERSION, "subresources": {"status": {}}, "schema": {"openAPIV3Schema": {"type": "object", "properties": {
            "spec": {"type": "object", "properties": numbers, "x-kubernetes-validations": rules},
            "status": {"type": "object", "properties": {"size": {"type": "integer", **limits}, "other": {"type": "integer"}}}}}}}]

    def create(**spec):
        return causes_of(api, "POST", f"{WIDGETS}?dryRun=All", {**widget, "metadata": {"name": "b"}, "spec": spec})

    widget = {"apiVersion": "example.com/v1", "kind": "Widget"}
    define(server, definition(versions=versions([])))
    api.must("POST", WIDGETS, {**widget, "metadata": {"name": "a"}, "spec": {"small": 5}})
    api.must("PATCH", f"{WIDGETS}/a/status", {"status": {"size": 5}})
    found = {f"{name} {value}": create(**{name: value}) for name, values in (
        ("small", (2 ** 31 - 1, 2 ** 31, -2 ** 31, -2 ** 31 - 1)), ("rough", (3.4e38, 3.5e38, -3.5e38))) for value in values}
    api.must("PATCH", f"{DEFINITIONS}/widgets.example.com",
             {"spec": {"versions": versions([{"rule": "self.small < 5"}], maximum=1)}})
    wait_until(lambda: create(small=5) != 201, STEP_S, "the stricter definition")
    return {**found, **{f"status with {name}": causes_of(api, "PATCH", f"{WIDGETS}/a/status?dryRun=All", {"status": {name: 6}})
                        for name in ("other", "size")}}


def case_upstream136_ephemeral_containers_have_no_restart_rules(server):
    api = Client(server)
    api.must("POST", pod()[0], {**pod()[1], "metadata": {"name": "a"}})
    visitor = {"spec": {"ephemeralContainers": [{"name": "e", "image": "i", "restartPolicyRules": []}]}}
    assert causes_of(api, "PATCH", f"{CORE}/pods/a/ephemeralcontainers", visitor) == [
        "spec.ephemeralContainers[0].restartPolicyRules: FieldValueForbidden"]


def case_upstream136_attributes_of_volumes_are_fixed(server):
    api, path = Client(server), "/apis/storage.k8s.io/v1/volumeattributesclasses"
    api.must("POST", path, {"metadata": {"name": "a"}, "driverName": "a", "parameters": {"a": "b"}})
    assert causes_of(api, "PATCH", f"{path}/a", {"parameters": {"a": "c"}}) == ["parameters: FieldValueForbidden"]


def case_upstream136_patches_that_repeat_opaque_parameters_change_nothing(server):
    """Kubernetes compares their bytes, so it sees a change if they were created with white space."""
    config = {"config": [{"opaque": {"driver": "example.com", "parameters": {"a": "b"}}}]}
    api, group = Client(server), "/apis/resource.k8s.io/v1"
    for path, spec in (f"{group}/deviceclasses", config), (f"{group}/namespaces/default/resourceclaims", {"devices": config}):
        made = api.must("POST", path, json.dumps({"metadata": {"name": "a"}, "spec": spec}, separators=(",", ":")))
        code, patched = api.call("PATCH", f"{path}/a", {"spec": spec}, None, "application/strategic-merge-patch+json")
        assert (code, patched["metadata"].get("generation")) == (200, made["metadata"].get("generation")), patched


def compare_updates(server):
    api = Client(server)
    compare_found(server, f"{server.version} updates",
                  {**updates_of_built_in_objects(api), **updates_of_custom_objects(server, api)})


def case_upstream_versions_of_updates(server):
    compare_updates(server)


def case_upstream134_versions_of_updates(server):
    compare_updates(server)


def case_upstream136_versions_of_updates(server):
    compare_updates(server)
