"""Dynamic resource allocation, from a ResourceClaim to the devices in a container."""
import contextlib
import json
import os
import subprocess
import sys
import threading

from cases_devices import NODE, Plugin, listed, node_status
from cases_volumes import CRASHES, EMPTY, SLEEP, at, crash
from space import Skip, alone, container, equal, slow

DRIVER = f"{os.path.dirname(os.path.abspath(__file__))}/dra_driver.py"
API = "/apis/resource.k8s.io/v1"
SHOW = "echo -n $DEVICE_a,$DEVICE_b"
WHOLE = {"claims": [{"name": "r"}]}


@contextlib.contextmanager
def driver(s, version="v1", outcome="registered"):
    """Runs the driver of this case on the last node. Yields the list of its calls."""
    calls = []
    with subprocess.Popen([f"{s.cluster.bindir}/keelson", "ssh", "--dir", s.cluster.dir, s.cluster.nodes[NODE], "--",
                           sys.executable, DRIVER, f"{s.name}.test", version],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        reader = threading.Thread(target=lambda: calls.extend(map(str.strip, process.stdout)))
        reader.start()
        try:
            s.wait(lambda: outcome in calls, "the driver's registration")
            yield calls
        finally:
            process.stdin.close()
            reader.join()


def publish(s, name):
    s.api.must("POST", f"{API}/resourceslices", {"metadata": {"name": name}, "spec": {
        "driver": f"{name}.test", "nodeName": s.cluster.nodes[NODE], "devices": [{"name": "a"}, {"name": "b"}],
        "pool": {"name": "pool", "generation": 1, "resourceSliceCount": 1}}})


def claim(s, name, is_template=False):
    """Returns the resourceClaims of a pod."""
    publish(s, s.name)
    s.api.must("POST", f"{API}/deviceclasses", {"metadata": {"name": s.name}, "spec": {
        "selectors": [{"cel": {"expression": f"device.driver == '{s.name}.test'"}}]}})
    spec = {"devices": {"requests": [{"name": request, "exactly": {"deviceClassName": s.name}} for request in "ab"]}}
    s.api.must("POST", f"{API}/namespaces/{s.name}/resourceclaim{'template' * is_template}s",
               {"metadata": {"name": name}, "spec": {"spec": spec} if is_template else spec})
    return [{"name": "r", "resourceClaimTemplateName" if is_template else "resourceClaimName": name}]


def has_cdi(s):
    return not node_status(s)["nodeInfo"]["containerRuntimeVersion"].startswith(("containerd://1.", "docker"))


def case_devices_of_containers(s):
    with driver(s) as calls:
        s.pod("cdi", container(SHOW, resources=WHOLE), container(SHOW, "none"),
              container(SHOW, "part", resources={"claims": [{"name": "r", "request": "b"}]}),
              resourceClaims=claim(s, "t", is_template=True), restartPolicy="Never")
        if has_cdi(s):
            name = s.wait_phase("cdi", "Succeeded")["resourceClaimStatuses"][0]["resourceClaimName"]
            equal([s.logs("cdi", one) for one in ("c", "part", "none")], [f"{name},{name}", f",{name}", ","])
        elif s.is_upstream:
            raise Skip("Kubernetes' kubelet starts the pod without its devices")
        else:
            s.wait_event("cdi", "FailedPrepareDynamicResources", "CDI devices need")
            equal(s.status("cdi")["phase"], "Pending")
            s.delete("pods/cdi")
        s.wait(lambda: [call.split()[0] for call in calls] == ["registered", "prepare", "unprepare"], "the release")


def case_extended_resources(s):
    if s.is_upstream:
        raise Skip("the feature is off in Kubernetes 1.34")
    name = "cdi" if has_cdi(s) else "plain"
    resources = (f"{s.name}.test/gadget", f"deviceclass.resource.kubernetes.io/{s.name}")
    with driver(s) as calls:
        publish(s, s.name)
        s.api.must("POST", f"{API}/deviceclasses", {"metadata": {"name": s.name}, "spec": {
            "extendedResourceName": resources[0], "selectors": [{"cel": {"expression": f"device.driver == '{s.name}.test'"}}]}})
        s.pod(name, *(container(SHOW, one, resources={"limits": {resource: 1}}) for one, resource in zip("ab", resources)),
              container(SHOW, "none"), restartPolicy="Never")
        made = s.wait_phase(name, "Succeeded")["extendedResourceClaimStatus"]["resourceClaimName"]
        if name == "cdi":
            equal([s.logs(name, one) for one in ("a", "b", "none")], [f"{made},", f",{made}", ","])
        s.wait(lambda: calls[1:] == [f"prepare {made}", f"unprepare {made}"], "the release")


def case_retries(s):
    with driver(s, "v9", "refused"):
        s.pod("p", container("true", resources=WHOLE), resourceClaims=claim(s, "flaky"), restartPolicy="Never")
        s.wait_event("p", "FailedPrepareDynamicResources", "is not registered")
    with driver(s, "v1beta1") as calls:
        s.wait_event("p", "FailedPrepareDynamicResources", "not this time")
        s.wait_phase("p", "Succeeded")
    equal(calls[1:], ["prepare flaky"] * 2 + ["unprepare flaky"] * 2)


def case_status_while_a_claim_is_held(s):
    """Only the phase waits for the driver."""
    with driver(s):
        s.pod("p", container("until [ -e /tmp/end ]; do sleep 0.2; done", resources=WHOLE), resourceClaims=claim(s, "c"),
              restartPolicy="Never")
        s.wait_ready("p")
    s.exec("p", "touch /tmp/end", check=False)
    s.wait(lambda: "terminated" in s.container_status("p")["state"], "the container's exit")
    equal((s.status("p")["phase"], s.condition("p", "Ready")["status"]), ("Running", "False"))
    with driver(s):
        s.wait_phase("p", "Succeeded")


def case_deleted_without_a_driver(s):
    with driver(s, "v9", "refused"):
        s.pod("p", container("true", resources=WHOLE), resourceClaims=claim(s, "c"))
        s.wait_event("p", "FailedPrepareDynamicResources", "is not registered")
        s.delete("pods/p")
        s.wait_gone("pods/p")


def case_not_reserved(s):
    with driver(s) as calls:
        s.pod("p", container("true", resources=WHOLE), resourceClaims=claim(s, "c"), nodeName=s.cluster.nodes[NODE])
        s.wait_event("p", "FailedPrepareDynamicResources", "not allowed" if s.is_upstream else "not reserved")
    equal(calls, ["registered"])


def case_health(s):
    def wait_health(name, *expected):
        entry = {"name": name, "resources": [dict(zip(("resourceID", "health", "message"), one)) for one in expected]}
        s.wait(lambda: entry in s.container_status("p").get("allocatedResourcesStatus", []), f"the health {entry}")

    if s.is_upstream:
        raise Skip("needs 1.36")
    a, b = (f"{s.name}.test/pool/{name}" for name in "ab")
    with driver(s), Plugin(s, "x") as plugin:
        s.pod("p", container(SLEEP, resources={**WHOLE, **plugin.wants(1)}), resourceClaims=claim(s, "c"))
        wait_health("claim:r", (a, "Healthy"), (b, "Unhealthy", "\u00e9" * 510 + "..."))
        wait_health(plugin.resource, ("x", "Healthy"))
        plugin.report({"x": "Unhealthy"})
        wait_health(plugin.resource, ("x", "Unhealthy"))
    wait_health("claim:r", (a, "Unknown"), (b, "Unknown"))
    with driver(s):
        s.delete("pods/p")
        s.wait_gone("pods/p")


@alone
def case_shared_over_restart(s):
    name = "cdi" if has_cdi(s) else "plain"
    claims = claim(s, name)
    with driver(s) as calls:
        s.pod("p", container(CRASHES, resources=WHOLE, volumeMounts=[at("e")]), resourceClaims=claims, volumes=[EMPTY])
        s.wait_ready("p")
        s.pod("q", container(SLEEP, resources=WHOLE), resourceClaims=claims)
        s.wait_ready("q")
    equal(calls[1:], [f"prepare {name}"])
    s.cluster.restart("kubelet", 9, NODE)
    s.delete("pods/q")
    s.wait_gone("pods/q")  # without the driver, since the claim is still in use
    crash(s, "p")
    equal(s.exec("p", SHOW), "cdi,cdi" if name == "cdi" else ",")
    (held,) = listed(s, "p")["c"]["claims"]
    equal((held["namespace"], held["name"]), (s.name, name))
    equal([(one["driver"], one["pool"], one["name"]) for one in held["devices"]], [(f"{s.name}.test", "pool", d) for d in "ab"])
    s.delete("pods/p", gracePeriodSeconds=0)
    s.cluster.restart("kubelet", 9, NODE)
    with driver(s) as calls:
        s.wait(lambda: f"unprepare {name}" in calls, "the release for a pod that no longer exists")


@slow
def case_slices_of_gone_driver(s):
    def slices():
        return [item["metadata"]["name"] for item in json.loads(s.api.must("GET", f"{API}/resourceslices"))["items"]]

    with driver(s):
        publish(s, s.name)
        publish(s, f"{s.name}-other")
    s.wait(lambda: s.name not in slices(), "the removal of the slice")
    assert f"{s.name}-other" in slices()
