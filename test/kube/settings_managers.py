"""Further flags of the controller managers and of simulated nodes. Each case has an API server of its own."""
import contextlib
import pathlib
import threading
import urllib.error
import urllib.request

from harness.clock import Clock
from harness.cloud import Cloud
from harness.kube import STEP_S, ApiServer
from harness.processes import free_ports
from harness.runner import Skip
from settings_components import components

NODES = "/api/v1/nodes"
PODS = "/api/v1/namespaces/default/pods"
POD = {"containers": [{"name": "c", "image": "i"}]}
UNINITIALIZED = {"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"}


@contextlib.contextmanager
def own_server(b, *flags):
    shared, b.server = b.server, ApiServer(b.server.binary)
    b.server.flags += flags
    try:
        yield b.server.share_token_key().start()
        b.stop_all()
        if b.server.process.poll() is None:
            b.server.stop()
    finally:
        b.server.remove()
        b.server = shared


def manage(b, *flags, program="kube-controller-manager", **options):
    b.stop_all()
    b.start(program, f"--kubeconfig={b.server.kubeconfig}", "--leader-elect=false", "--secure-port=0", *flags, **options)


def manage_cloud(b, *flags, **config):
    path = b.write("cloud.json", {"apiVersion": "keelson.io/v1", "kind": "SocketCloudProvider",
                                  "socket": f"{b.folder}/cloud", **config})
    manage(b, "--cloud-provider=socket", f"--cloud-config={path}", *flags, program="cloud-controller-manager")


def make_node(b, name, ready, **spec):
    b.server.create(NODES, {"metadata": {"name": name}, "spec": spec,
                            "status": {"conditions": [{"type": "Ready", "status": str(ready)}]}})


def accounts(b):
    return b.get("/api/v1/namespaces/kube-system/serviceaccounts")["items"]


def case_leader_resigns_after_its_server_restarts(b):
    """As in an upgrade. After seven failures, the scheduler would not try to connect for two seconds."""
    with own_server(b) as server:
        b.start("kube-scheduler", f"--kubeconfig={server.kubeconfig}", "--secure-port=0", "--leader-elect-lease-duration=2h",
                "--leader-elect-renew-deadline=1h", "--leader-elect-retry-period=10m")
        b.until(lambda: '"msg":"leading"' in b.logs(), "its leading")
        server.stop()
        b.until(lambda: b.logs().count("cannot connect to the API server") >= 7, "its failures")
        server.start()
        b.stop_all()
        assert b.get("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-scheduler")["spec"]["holderIdentity"] == ""


def case_leaders_give_up(b):
    """The patient ones lose their server first, and still outlast the others."""
    def logging_to(name):
        return "sh", "-c", f'exec "$@" 2>>{b.folder}/{name}', "sh"

    def count(name, message):
        return pathlib.Path(b.folder, name).read_text(encoding="utf-8").count(f'"msg":"{message}"')

    def start(name, *times):
        b.write(name, "")
        for program, flags in components(b):
            b.start(program, *flags, f"--kubeconfig={b.server.kubeconfig}", "--secure-port=0", *times, wrapper=logging_to(name))

    with own_server(b) as first:
        start("patient", "--leader-elect-lease-duration=2h", "--leader-elect-renew-deadline=1h")
        b.start("kube-scheduler", "--secure-port=0", "--config=" + b.write("scheduler.json", {
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
            "clientConnection": {"kubeconfig": first.kubeconfig},
            "leaderElection": {"resourceName": "second", "leaseDuration": "2h", "renewDeadline": "1h"}}),
            wrapper=logging_to("patient"))
        b.until(lambda: count("patient", "leading") == 4, "their leading")
        first.kill()
        with own_server(b) as second:
            # Their deadline is cut to 10 s, since others would take the lease after 15 s.
            start("usual", "--leader-elect-renew-deadline=1h")
            b.until(lambda: count("usual", "leading") == 3, "their leading")
            second.kill()
            b.until(lambda: count("usual", "leadership lost") == 3, "their giving up")
            assert count("patient", "leadership lost") == 0
            for process in list(b.running):
                b.kill(process)


def case_managers_use_accounts(b):
    with own_server(b):
        for number, flag in enumerate(("--use-service-account-credentials=false", "--use-service-account-credentials=true")):
            manage(b, "--controllers=node-ipam", "--allocate-node-cidrs", "--cluster-cidr=10.1.0.0/16", flag)
            make_node(b, f"n{number}", True)
            b.until(lambda number=number: b.get(f"{NODES}/n{number}")["spec"].get("podCIDR"), "its range")
            assert bool(accounts(b)) == bool(number), accounts(b)


def case_managers_collect_pods(b):
    with own_server(b) as server:
        for name in "abc":
            server.call("POST", PODS, {"metadata": {"name": name}, "spec": POD})
            server.call("PATCH", f"{PODS}/{name}/status", {"status": {"phase": "Failed"}}, "application/merge-patch+json")
        manage(b, "--controllers=pod-garbage-collector", "--terminated-pod-gc-threshold=1")
        b.until(lambda: len(b.get(PODS)["items"]) == 1, "one pod being left")


def case_managers_evict_at_a_rate(b):
    """Five of ten nodes have failed. At the default rate the fifth would be tainted after 40 s."""
    def tainted():
        return sum(taint["effect"] == "NoExecute" for node in b.get(NODES)["items"] for taint in node["spec"].get("taints", ()))

    for flags in (["--node-eviction-rate=100"],
                  ["--secondary-node-eviction-rate=100", "--large-cluster-size-threshold=9", "--unhealthy-zone-threshold=0.4"]):
        with own_server(b):
            for number in range(10):
                make_node(b, f"n{number}", number < 5)
            manage(b, "--controllers=node-lifecycle", "--node-monitor-grace-period=1h", *flags)
            b.until(lambda: tainted() == 5, "five taints")


def case_nodes_outlive_a_jump_of_the_clock(b):
    def told(reason):
        return {event["involvedObject"]["name"] for event in b.get("/api/v1/events")["items"] if event["reason"] == reason}

    clock = Clock(b.binaries, b.folder)
    if not clock.is_usable():
        raise Skip("the clock cannot be set in this build")
    with own_server(b) as server:
        for name in "abc":
            make_node(b, name, True)
        manage(b, "--controllers=node-lifecycle", "--node-monitor-grace-period=1h", wrapper=clock.wrapper)
        b.until(lambda: told("RegisteredNode") == set("abc"), "the first look at the nodes")
        clock.set(1)
        for name in "bc":  # only a pass over all nodes notices that one is gone
            server.call("DELETE", f"{NODES}/{name}")
            b.until(lambda name=name: name in told("RemovingNode"), "another pass")
        assert [c["status"] for c in b.get(f"{NODES}/a")["status"]["conditions"] if c["type"] == "Ready"] == ["True"]


def calls(cloud, method):
    return [params for name, params in cloud.calls if name == method]


def case_cloud_periods(b):
    """The defaults of 5 s and more would not reach these counts."""
    with own_server(b), Cloud(f"{b.folder}/cloud") as cloud:
        cloud.instances = {name: {"providerID": f"own://{name}"} for name in ("up", "down")}
        make_node(b, "up", True, podCIDR="10.1.0.0/24", providerID="own://up")
        make_node(b, "down", False, providerID="own://down")
        routing = ["--allocate-node-cidrs", "--cluster-cidr=10.1.0.0/16", "--route-reconciliation-period=50ms"]
        manage_cloud(b, *routing, "--node-monitor-period=50ms", "--node-status-update-frequency=50ms", "--cluster-name=mine",
                     "--use-service-account-credentials=false")
        b.until(lambda: all(len(calls(cloud, method)) > 15 for method in ("routes.list", "instances.exists", "instances.metadata")),
                "repeated calls")
        assert calls(cloud, "routes.list")[0]["clusterName"] == "mine" and not accounts(b)
        b.stop_all()
        cloud.forget_calls()
        manage_cloud(b, *routing, "--configure-cloud-routes=false", "--node-monitor-period=50ms",
                     "--node-status-update-frequency=50ms", "--controllers=*,-cloud-node")
        b.until(lambda: len(calls(cloud, "instances.exists")) > 15, "repeated calls")
        assert not calls(cloud, "routes.list") and not calls(cloud, "instances.metadata")
        manage_cloud(b, *routing, "--controllers=route")
        make_node(b, "new", True, podCIDR="10.1.1.0/24")
        b.until(lambda: accounts(b), "the account of the controller")


def case_cloud_calls_at_a_time(b):
    """The cloud answers none of them."""
    with own_server(b) as server, Cloud(f"{b.folder}/cloud") as cloud:
        cloud.held = dict.fromkeys(("instances.metadata", "loadBalancers.ensure"), threading.Event())
        for name in "abc":
            make_node(b, name, True, taints=[UNINITIALIZED])
            server.call("POST", "/api/v1/namespaces/default/services",
                        {"metadata": {"name": name}, "spec": {"type": "LoadBalancer", "ports": [{"port": 80}]}})
        manage_cloud(b, "--concurrent-node-syncs=3", "--concurrent-service-syncs=3", timeout="1h")
        b.until(lambda: [len(calls(cloud, method)) for method in cloud.held] == [3, 3], "three calls of each kind")
        manage_cloud(b, timeout="50ms")
        b.until(lambda: len(calls(cloud, "loadBalancers.ensure")) > 6, "calls after those that timed out")


def case_simulated_pods(b):
    """The plain node is the clock: its pod comes last."""
    def phase(name):
        return b.get(f"{PODS}/{name}")["status"]["phase"]

    def stop(**headers):
        request = urllib.request.Request(f"http://127.0.0.1:{control}/nodes/plain/stop", method="POST", headers=headers)
        try:
            with urllib.request.urlopen(request, timeout=STEP_S) as answer:
                return answer.status
        except urllib.error.HTTPError as error:
            return error.code

    control, token = free_ports(1)[0], f"{b.folder}/token"
    with own_server(b) as server:
        for name, flags in (("idle", ["--run-pods=false"]), ("slow", ["--pod-delay=1h"]),
                            ("plain", [f"--control=127.0.0.1:{control}", f"--control-token-file={token}"])):
            server.call("POST", PODS, {"metadata": {"name": name}, "spec": {**POD, "nodeName": name}})
            b.start("hollow-nodes", f"--kubeconfig={server.kubeconfig}", "--nodes=1", f"--name={name}", *flags)
            b.until(lambda name=name: b.get(f"{NODES}/{name}"), "the node")
        b.until(lambda: phase("plain") == "Running", "the pod")
        assert (phase("idle"), phase("slow")) == ("Pending", "Pending")
        with open(token, encoding="ascii") as file:
            assert (stop(), stop(Authorization=f"Bearer {file.read().strip()}")) == (401, 200)


def case_managers_without_some_apis(b):
    """The others run; a job whose owner cannot be looked up stays; the one that needs the API starts when it is back."""
    def make(path, body):
        return b.server.create(path, body)

    batch, job = "/apis/batch/v1/namespaces/default", {"template": {"spec": {**POD, "restartPolicy": "Never"}}}
    with own_server(b):
        owner = make(f"{batch}/cronjobs", {"metadata": {"name": "c"},
                                           "spec": {"schedule": "@yearly", "jobTemplate": {"spec": job}}})
        make(f"{batch}/jobs", {"spec": job, "metadata": {"name": "j", "ownerReferences": [
            {"apiVersion": "batch/v1", "kind": "CronJob", "name": "c", "uid": owner["metadata"]["uid"]}]}})
        b.server.stop()
        b.server.flags.append("--runtime-config=batch/v1/cronjobs=false,autoscaling/v2=false")
        b.server.start()
        manage(b)
        b.until(lambda: b.get(PODS)["items"], "the pod of the job")
        make("/api/v1/namespaces", {"metadata": {"name": "n"}})
        b.server.call("DELETE", "/api/v1/namespaces/n")
        b.until(lambda: b.server.call("GET", "/api/v1/namespaces/n")[0] == 404, "the deletion of a namespace")
        assert b.get(f"{batch}/jobs/j") and "does not serve a resource" in b.logs()
        b.server.stop()
        b.server.flags.pop()
        b.server.start()
        b.server.call("DELETE", f"{batch}/cronjobs/c")
        b.until(lambda: b.server.call("GET", f"{batch}/jobs/j")[0] == 404, "the collection of the job")
