"""Device plugins, the static CPU policy and the pod resources API."""
import contextlib
import json
import os
import subprocess
import sys
import threading

from cases_takeover import find, kubernetes_kubelet, use_kubelet
from cases_volumes import CRASHES, EMPTY, SLEEP, at, crash
from harness.processes import wait_until
from space import STEP_S, Skip, alone, container, equal, slow

PLUGIN = f"{os.path.dirname(os.path.abspath(__file__))}/device_plugin.py"
NODE = -1
EXPIRY_S = 300
CPUS = "sed -n 's/Cpus_allowed_list:\\s*//p' /proc/1/status"


def ask(s, method, socket="pod-resources", **request):
    return json.loads(s.cluster.on_node(f"{sys.executable} {PLUGIN} call {socket} {method} '{json.dumps(request)}'", NODE))


def listed(s, pod):
    """The pod's containers in the pod resources API, by name."""
    found = next(item for item in ask(s, "List")["pods"] if (item["namespace"], item["name"]) == (s.name, pod))
    return {item.pop("name"): item for item in found["containers"]}


def node_status(s):
    return json.loads(s.api.must("GET", f"/api/v1/nodes/{s.cluster.nodes[NODE]}"))["status"]


class Plugin(contextlib.AbstractContextManager):
    """The plugin of a resource of this case, on the last node."""

    def __init__(self, s, *ids, how="register", suffix=""):
        self.s, self.resource, self.calls = s, f"example.com/{s.name}{suffix}", []
        self.process = subprocess.Popen(
            [f"{s.cluster.bindir}/keelson", "ssh", "--dir", s.cluster.dir, s.cluster.nodes[NODE], "--", sys.executable, PLUGIN,
             "serve", self.resource, how], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        threading.Thread(target=lambda: self.calls.extend(map(json.loads, self.process.stdout)), daemon=True).start()
        self.report(dict.fromkeys(ids, "Healthy"))

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.wait()

    def report(self, devices):
        print(json.dumps(devices), file=self.process.stdin, flush=True)
        self.wait_amounts(len(devices), list(devices.values()).count("Healthy"))

    def wait_amounts(self, *expected):
        def amounts(status):
            return tuple(int(status[of].get(self.resource, -1)) for of in ("capacity", "allocatable"))

        self.s.wait(lambda: amounts(node_status(self.s)) == expected, f"the capacity and allocatable {expected}")

    def wait_registered(self, times):
        self.s.wait(lambda: self.calls.count(["registered"]) >= times, "the plugin's registration")

    def wants(self, count):
        return {"limits": {self.resource: count}}

    def asked(self, method):
        return [ids for name, *ids in self.calls if name == method]


def rejection(s, name, resources):
    s.pod(name, container(SLEEP, resources=resources), nodeName=s.cluster.nodes[NODE])
    status = s.wait_phase(name, "Failed")
    equal(status["reason"], "UnexpectedAdmissionError")
    return status["message"].removeprefix("Pod was rejected: Allocate failed due to ").removesuffix(", which is unexpected")


def case_container_gets_devices(s):
    with Plugin(s, "a", "b", "c-0", "d-1") as plugin:
        first = [container("echo $DEVICES", "init", resources=plugin.wants(1)),
                 container("echo $0", "word", resources=plugin.wants(1), args=["$(DEVICES)"])]
        s.pod("p", container(SLEEP, resources=plugin.wants(2), env=[{"name": "MODE", "value": "own"}]),
              container(SLEEP, "plain"), initContainers=first)
        s.wait_ready("p")
        equal((s.logs("p", "init"), s.logs("p", "word")), ("d-1\n", "d-1\n"))
        equal(s.exec("p", "echo $DEVICES $MODE /dev/gadget-*; head -c 3 /dev/gadget-c-0 | wc -c; ls /driver/device_plugin.py"),
              "c-0,d-1 own /dev/gadget-c-0 /dev/gadget-d-1\n3\n/driver/device_plugin.py\n")
        equal(s.exec("p", "grep ' /driver ' /proc/mounts | cut -d' ' -f4 | cut -c-3"), "ro,\n")
        equal(s.exec("p", "echo $DEVICES /dev/gadget-*", "plain"), "/dev/gadget-*\n")
        equal(plugin.asked("PreStartContainer"), [["d-1"], ["d-1"], ["c-0", "d-1"]])
        held = listed(s, "p")
        held["c"]["devices"].sort(key=lambda item: item["ids"])
        equal(held, {"plain": {}, "c": {"devices": [
            {"resource": plugin.resource, "ids": ["c-0"], "topology": {"nodes": [{}]}},
            {"resource": plugin.resource, "ids": ["d-1"], "topology": {"nodes": [{"id": "1"}]}}]}})
        equal(rejection(s, "greedy", plugin.wants(3)),
              f"requested number of devices unavailable for {plugin.resource}. Requested: 3, Available: 2")
        equal(s.output("rest", container("echo $DEVICES", resources=plugin.wants(2))), "a,b\n")
        s.delete("pods/p")
        equal(s.output("all", container("echo $DEVICES", resources=plugin.wants(4))), "a,b,c-0,d-1\n")


def case_sidecar_keeps_its_device(s):
    with Plugin(s, "a", "b", how="registry") as plugin:
        side = container(f"echo $DEVICES; {SLEEP}", "side", resources=plugin.wants(1), restartPolicy="Always")
        equal(s.output("p", container("echo $DEVICES", resources=plugin.wants(1)), initContainers=[side]), "a\n")
        equal(plugin.asked("Allocate"), [["b"], ["a"]])


def case_health_of_devices(s):
    with Plugin(s, "a", "b") as plugin:
        plugin.report({"a": "Healthy", "b": "Unhealthy"})
        equal([item["ids"] for item in ask(s, "GetAllocatableResources")["devices"] if item["resource"] == plugin.resource],
              [["a"]])
        equal(s.output("p", container("echo $DEVICES", resources=plugin.wants(1))), "a\n")
        plugin.report({"broken": "Healthy"})
        equal(rejection(s, "failing", plugin.wants(1)), "rpc error: code = Internal desc = the device is broken")
    plugin.wait_amounts(1, 0)
    equal(rejection(s, "late", plugin.wants(1)),
          f"no healthy devices present; cannot allocate unhealthy devices {plugin.resource}")


@slow
def case_resources_of_gone_plugins(s):
    """They lose their capacity after five minutes, and are forgotten after five more unless a pod holds a device."""
    def checkpoint():
        return s.cluster.on_node("cat /var/lib/kubelet/device-plugins/kubelet_internal_checkpoint", NODE)

    with Plugin(s, "a", suffix="-idle") as idle:
        with Plugin(s, "a", "b", suffix="-used") as used:
            s.pod("p", container("exec sleep 1000000", resources=used.wants(1)))
            s.wait_ready("p")
        used.wait_amounts(2, 0)  # so it expires first
    assert idle.resource in checkpoint()
    wait_until(lambda: node_status(s)["capacity"][idle.resource] == "0", EXPIRY_S + STEP_S, "the loss of the capacity", 2)
    used.wait_amounts(0, 0)
    wait_until(lambda: idle.resource not in checkpoint(), EXPIRY_S + STEP_S, "the removal of the idle resource", 5)
    assert s.is_upstream or used.resource in json.loads(checkpoint())["Data"]["RegisteredDevices"]
    with Plugin(s, "a", "b", suffix="-used"):
        equal(s.output("next", container("echo $DEVICES", resources=used.wants(1))), "a\n")
        equal((s.exec("p", "echo $DEVICES"), s.container_status("p")["restartCount"]), ("b\n", 0))


def case_refused_registrations(s):
    def register(socket="device-plugins", **changes):
        return ask(s, "Register", socket, **{"version": "v1beta1", "endpoint": "x.sock", "resource": "example.com/x", **changes})

    equal(register(version="v2")["error"],
          'requested API version "v2" is not supported by kubelet. Supported version is ["v1beta1"]')
    for name in "cpu", "kubernetes.io/gpu", "example.com/two words", "requests.example.com/x":
        equal(register(resource=name)["error"], f'the ResourceName "{name}" is invalid')
    equal(register("pod-resources")["code"], "UNIMPLEMENTED")
    equal(ask(s, "List", "device-plugins")["code"], "UNIMPLEMENTED")


def case_second_registration(s):
    """Neither one that fails nor one that succeeds disturbs the allocation in flight."""
    with Plugin(s, "slow") as plugin:
        s.pod("p", container("echo $DEVICES", resources=plugin.wants(1)), restartPolicy="Never")
        s.wait(lambda: plugin.asked("Allocate"), "the call")
        request = {"version": "v1beta1", "resource": plugin.resource}
        equal(ask(s, "Register", "device-plugins", endpoint="none.sock", **request)["code"], "UNKNOWN")
        equal(ask(s, "Register", "device-plugins", endpoint=f"{s.name}.sock", **request), {})
        plugin.report({"slow": "Healthy", "other": "Healthy"})
        equal(s.wait_phase("p", "Succeeded", "Failed")["phase"], "Succeeded")


def case_one_pod_in_pod_resources(s):
    s.pod("p", container(SLEEP), nodeName=s.cluster.nodes[NODE])
    s.wait_ready("p")
    found = ask(s, "Get", name="p", namespace=s.name)
    if s.is_upstream and "disabled" in found.get("error", ""):
        raise Skip("Kubernetes serves Get from 1.34 on")
    equal(found, {"pod": {"name": "p", "namespace": s.name, "containers": [{"name": "c"}]}})
    equal(ask(s, "Get", name="q", namespace=s.name)["error"], f"pod q in namespace {s.name} not found")


def case_cdi_device(s):
    spec = {"cdiVersion": "0.5.0", "kind": "example.com/gadget",
            "devices": [{"name": "cdi", "containerEdits": {"env": ["FROM_CDI=yes"]}}]}
    s.cluster.on_node(f"mkdir -p /var/run/cdi; echo '{json.dumps(spec)}' >/var/run/cdi/gadget.json", NODE)
    version = node_status(s)["nodeInfo"]["containerRuntimeVersion"]
    if not version.startswith(("containerd://2", "cri-o")) and (s.is_upstream or not version.startswith("containerd://1.6")):
        raise Skip("the runtime has no CDI by default")
    with Plugin(s, "cdi") as plugin:
        seen = s.output("p", container("echo $FROM_CDI", resources=plugin.wants(1)))
        if version.startswith("containerd://1.6"):
            s.wait_event("p", "CDINotSupported")
        else:
            equal(seen, "yes\n")


def keeps_devices(s, plugin, restarts):
    """`restarts`: functions that each replace the kubelet."""
    s.pod("p", container(CRASHES, resources=plugin.wants(1), volumeMounts=[at("e")]), volumes=[EMPTY])
    s.wait_ready("p")
    for number, restart in enumerate(restarts):
        restart()
        plugin.wait_registered(number + 2)
        s.wait(lambda: plugin.resource in str(ask(s, "GetAllocatableResources")), "the plugin's devices")
        equal(s.output(f"next-{number}", container("echo $DEVICES", resources=plugin.wants(1))), "a\n")
        equal(listed(s, "p")["c"]["devices"][0]["ids"], ["b-1"])
    equal(s.container_status("p")["restartCount"], 0)
    crash(s, "p")
    equal(s.exec("p", "echo $DEVICES"), "b-1\n")
    equal((plugin.asked("Allocate").count(["b-1"]), plugin.asked("PreStartContainer").count(["b-1"])), (1, 2))


@alone
def case_devices_survive_kill(s):
    with Plugin(s, "a", "b-1") as plugin:
        keeps_devices(s, plugin, [lambda: s.cluster.restart("kubelet", 9, NODE)])


@alone
def case_plugin_returns_after_kubelet(s):
    if s.is_upstream:
        raise Skip("Kubernetes' kubelet fails the new pod")
    with Plugin(s, "a") as plugin:
        s.pod("old", container(CRASHES, resources=plugin.wants(1), volumeMounts=[at("e")]), volumes=[EMPTY])
        s.wait_ready("old")
    s.cluster.restart("kubelet", node=NODE)
    s.pod("new", container("echo $DEVICES", resources=plugin.wants(1)), restartPolicy="Never", nodeName=s.cluster.nodes[NODE])
    s.wait(lambda: ask(s, "Get", name="new", namespace=s.name).get("pod"), "the new pod on the node")
    with Plugin(s, "b") as plugin:
        equal((s.wait_phase("new", "Succeeded", "Failed")["phase"], s.logs("new")), ("Succeeded", "b\n"))
        s.exec("old", "touch /e/crash", check=False)
        s.wait_event("old", "Failed", "previously allocated devices are no longer healthy")


@alone
def case_devices_pass_between_kubelets(s):
    theirs = kubernetes_kubelet(find(s, "KEELSON_UPSTREAM"))
    with Plugin(s, "a", "b-1") as plugin:
        try:
            keeps_devices(s, plugin, [lambda: use_kubelet(s, NODE, theirs), lambda: use_kubelet(s, NODE, None)])
        finally:
            use_kubelet(s, NODE, None)


@contextlib.contextmanager
def static_policy(s, **more):
    """All CPUs but one are reserved, in part, so that the DNS pod still fits. Yields the reserved ones and the other."""
    def configure(**settings):
        for node in range(s.cluster.machines if s.is_upstream else 0):
            s.cluster.on_node("rm -f /var/lib/kubelet/cpu_manager_state", node)  # Kubernetes' kubelet requires it
        s.cluster.configure_kubelet(**settings)

    online = os.sched_getaffinity(0)
    if len(online) < 2 or len(online) != os.cpu_count():
        raise Skip("needs two CPUs, and all of the machine's")
    others = f"/api/v1/pods?fieldSelector=metadata.namespace!%3Dkube-system,spec.nodeName%3D{s.cluster.nodes[NODE]}"
    s.wait(lambda: '"cpu"' not in json.dumps([pod["spec"] for pod in json.loads(s.api.must("GET", others))["items"]]),
           "the end of earlier cases' pods")
    try:
        configure(cpuManagerPolicy="static", kubeReserved={"cpu": f"{len(online) - 2}.1"}, cpuManagerReconcilePeriod="1s", **more)
        free, = s.wait(lambda: ask(s, "GetAllocatableResources").get("cpus"), "the CPU manager")
        yield online - {int(free)}, int(free)
    finally:
        s.kubectl("delete", "pods", "--all")
        configure(cpuManagerPolicy=None, kubeReserved=None, cpuManagerReconcilePeriod=None, **dict.fromkeys(more))


def cpus(text):
    return {cpu for part in text.split(",") for cpu in range(int(part.split("-")[0]), int(part.split("-")[-1]) + 1)}


def guaranteed(cpu):
    return {"limits": {"cpu": cpu, "memory": "50Mi"}}


def pinned_pod(s):
    s.pod("own", container(CRASHES, resources=guaranteed(1), volumeMounts=[at("e")]), volumes=[EMPTY],
          initContainers=[container(CPUS, "init", resources=guaranteed(1))], nodeName=s.cluster.nodes[NODE])
    s.wait_ready("own")


@alone
def case_exclusive_cpus(s):
    with static_policy(s) as (reserved, free):
        here = {"nodeName": s.cluster.nodes[NODE]}
        s.pod("shared", container(SLEEP), **here)
        s.wait_ready("shared")
        equal(cpus(s.output("part", container(CPUS, resources=guaranteed("500m")), **here)), {*reserved, free})
        pinned_pod(s)
        equal((s.logs("own", "init"), s.exec("own", CPUS)), (f"{free}\n", f"{free}\n"))
        s.wait(lambda: cpus(s.exec("shared", CPUS)) == reserved, "a smaller shared pool")
        s.cluster.restart("kubelet", 9, NODE)
        equal(cpus(s.output("later", container(CPUS), **here)), reserved)
        equal(listed(s, "own"), {"c": {"cpus": [str(free)]}})
        crash(s, "own")
        equal(s.exec("own", CPUS), f"{free}\n")
        s.delete("pods/own")
        s.wait(lambda: cpus(s.exec("shared", CPUS)) == {*reserved, free}, "the whole shared pool")


@alone
def case_cpus_pass_between_kubelets(s):
    theirs = kubernetes_kubelet(find(s, "KEELSON_UPSTREAM"))
    with static_policy(s) as (reserved, free):
        pinned_pod(s)
        try:
            for name, program in ("theirs", theirs), ("ours", None):
                use_kubelet(s, NODE, program)
                equal(cpus(s.output(name, container(CPUS), nodeName=s.cluster.nodes[NODE])), reserved)
                equal(listed(s, "own"), {"c": {"cpus": [str(free)]}})
        finally:
            use_kubelet(s, NODE, None)
    try:
        use_kubelet(s, NODE, theirs)  # it would not start beside the state of the static policy
        s.output("without-policy", container("true"), nodeName=s.cluster.nodes[NODE])
    finally:
        use_kubelet(s, NODE, None)
