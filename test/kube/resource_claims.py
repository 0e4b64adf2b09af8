"""For the cases about dynamic resource allocation: objects, and a scheduler and a controller manager with their default roles."""
import contextlib
import os

from access import Client
from harness.bench import Bench

API = "/apis/resource.k8s.io/v1"
CLASSES, SLICES = f"{API}/deviceclasses", f"{API}/resourceslices"
CLAIMS, TEMPLATES = f"{API}/namespaces/default/resourceclaims", f"{API}/namespaces/default/resourceclaimtemplates"
PODS = "/api/v1/namespaces/default/pods"
DRIVER = "gpu.example.com"
FULL = "cannot allocate all claims"
ADMIN = {"metadata": {"labels": {"resource.kubernetes.io/admin-access": "true"}}}


def same(got, expected):
    assert got == expected, f"\n     got {got}\nexpected {expected}"


def named(name, **spec):
    return {"metadata": {"name": name}, "spec": spec}


def cel(*expressions):
    """`A` and `C` stand for the attributes and the capacity in the driver's domain."""
    return [{"cel": {"expression": text.replace("A.", f"device.attributes['{DRIVER}'].")
                     .replace("C.", f"device.capacity['{DRIVER}'].")}} for text in expressions]


def exactly(name="r", **more):
    return {"name": name, "exactly": {"deviceClassName": "gpu", **more}}


def first(**options):
    return {"name": "r", "firstAvailable": [{"name": name, "deviceClassName": "gpu", **more} for name, more in options.items()]}


def slice_of(name, devices, pool=None, **where):
    return named(name, driver=DRIVER, pool={"name": name, "resourceSliceCount": 1, **(pool or {})}, devices=devices,
                 **(where or {"nodeName": "n1"}))


def plain(count):
    return [{"name": f"d{i}", "attributes": {"index": {"int": i}}} for i in range(count)]


def on_node(name):
    return {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [name]}]}]}


class Cluster(Client):
    def __init__(self, server, flags):
        super().__init__(server)
        self.server, self.real = server, getattr(server, "upstream", None)
        self.bench = Bench(self.real or os.path.dirname(server.binary), server)
        self.until = self.bench.until
        self.flags = ["--secure-port=0", "--leader-elect=false", *flags, f"--emulated-version={server.version or '1.36'}"]
        self.scheduler = None

    def schedule(self, plugin="DynamicResources", **args):
        """Kills the scheduler, if there is one. The new one knows all objects that exist now."""
        if self.scheduler:
            self.bench.kill(self.scheduler)
        self.scheduler = self.bench.start("kube-scheduler", *self.flags, "--config=" + self.bench.write("scheduler.json", {
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration", "podMaxBackoffSeconds": 1,
            "clientConnection": {"kubeconfig": self.server.write_kubeconfig("system:kube-scheduler")},
            "profiles": [{"pluginConfig": [{"name": plugin, "args": args}]}]}))

    def manage(self, *more):
        controllers = ",".join(f"{name}-controller" for name in ("resourceclaim", "garbage-collector", *more))
        return self.bench.start("kube-controller-manager", *self.flags, f"--controllers={controllers}",
                                "--use-service-account-credentials",
                                "--kubeconfig=" + self.server.write_kubeconfig("system:kube-controller-manager"))

    def node(self, name):
        self.must("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": {"rack": name}},
                                            "status": {"allocatable": {"pods": "110"}}})
        self.must("PATCH", f"/api/v1/nodes/{name}", {"spec": {"taints": None}})

    def slice(self, *arguments, **where):
        return self.must("POST", SLICES, slice_of(*arguments, **where))

    def claim(self, name, *requests, **more):
        return self.must("POST", CLAIMS, named(name, devices={"requests": list(requests) or [exactly()], **more}))

    def pod(self, name, *claims, template=None, **spec):
        entries = [{"name": f"c{i}", "resourceClaimName": claim} for i, claim in enumerate(claims)]
        entries += [{"name": "own", "resourceClaimTemplateName": template}] if template else []
        return self.must("POST", PODS, named(name, **{"containers": [{"name": "c", "image": "i"}], "resourceClaims": entries,
                                                      **spec}))

    def remove(self, pod):
        self.must("DELETE", f"{PODS}/{pod}?gracePeriodSeconds=0")

    def status(self, claim):
        return self.must("GET", f"{CLAIMS}/{claim}")["status"]

    def results(self, claim):
        return self.until(lambda: self.status(claim).get("allocation"), f"devices for {claim}")["devices"]["results"]

    def users(self, claim):
        return sorted(user["name"] for user in self.status(claim).get("reservedFor", ()))

    def node_of(self, pod):
        return self.until(lambda: self.must("GET", f"{PODS}/{pod}")["spec"].get("nodeName"), f"a node for {pod}")

    def outcome(self, name):
        """The pod's node, or why it has none."""
        def decided():
            pod = self.must("GET", f"{PODS}/{name}")
            return pod["spec"].get("nodeName") or next((c["message"] for c in pod["status"].get("conditions", ())), None)
        return self.until(decided, f"a decision about {name}")

    def ask(self, name, *requests, **more):
        """A claim and a pod for it. Returns "request=device ...", or why the pod fits nowhere; such a pod is deleted."""
        self.claim(name, *requests, **more)
        self.pod(name, name)
        outcome = self.outcome(name)
        if " " in outcome:
            self.remove(name)
            return FULL if f"2 {FULL}" in outcome else outcome
        return " ".join(f"{result['request']}={result['device']}" for result in self.results(name))

    def event(self, pod, reason):
        path = f"/api/v1/namespaces/default/events?fieldSelector=involvedObject.name={pod},reason={reason}"
        return self.until(lambda: self.must("GET", path)["items"], f"{reason} for {pod}")[0]["message"]


@contextlib.contextmanager
def cluster(server, *gates):
    """With the nodes n1 and n2, and the class gpu."""
    flags = ["--feature-gates=" + ",".join(f"{gate}=true" for gate in gates)] if gates and server.version else []
    if flags:
        server.stop()
        server.flags += flags
        server.upstream_flags = ["--runtime-config=resource.k8s.io/v1alpha3=true"]  # 1.34 needs it for device taints
        server.start()
    c = Cluster(server, flags)
    try:
        c.node("n1")
        c.node("n2")
        c.must("POST", CLASSES, named("gpu", selectors=cel(f"device.driver == '{DRIVER}'")))
        yield c
        if not c.real:
            c.bench.stop_all()
    except Exception as error:
        raise AssertionError(c.bench.logs()[-2500:]) from error
    finally:
        c.bench.remove()
