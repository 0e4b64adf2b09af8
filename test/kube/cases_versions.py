"""Emulated versions. versions.json has the answers of kube-apiserver 1.32.3 and 1.34.3; with --real, RECORD=1 writes them again."""
import json
import os
import pathlib
import re
import subprocess
import threading

from access import Client, expect_none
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
    found = {name: answer(server, *request) for name, request in requests.items()}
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


def case_versions_default(server):
    compare(server, "1.34 with later gates", {**REQUESTS, **NEWER_REQUESTS})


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
    for minor in range(32, 37):
        version = restart(server, None, f"--emulated-version=kube=1.{minor}").must("GET", "/version")
        assert (version["minor"], version["emulationMinor"]) == ("36", str(minor)), version
        expect_none([(minor, path) for path in since if server.call("GET", path)[0] != (200 if minor >= since[path] else 404)])
        enabled = re.findall(r'kubernetes_feature_enabled\{name="(\w+)".* 1\n', server.call("GET", "/metrics")[1])
        assert ("ImageVolume" in enabled) == (minor >= 35), (minor, enabled)
    for flags, why in ((["--emulated-version=1.31"], "use 1.32 to 1.36"), (["--emulated-version=1.37"], "use 1.32 to 1.36"),
                       (["--feature-gates=ImageVolume=false"], "locked to true"),
                       (["--emulated-version=1.34", "--feature-gates=MutatingAdmissionPolicy=true"], "needs a later"),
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
