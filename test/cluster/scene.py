"""What every phase starts from and returns to: three servers, a worker in another subnet, an application and its client."""
import uuid
from typing import Any

from cluster import residue
from cluster.caller import HOST, PAGE, Caller, fetch
from cluster.cluster import VIRTUAL, Cluster, condition, eventually
from cluster.machines import Lab, Machine
from cluster.versions import Versions
from images import Layer
from oci_archive import Archive

IMAGE = "lab.test/app:1"
LARGE = 1 << 20
SERVE = "echo started; trap exit TERM; httpd -f -h /pages & wait"
# The pods wait before they stop, until every proxy has dropped them.
APPLICATION = """---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 4, selector: {matchLabels: {app: web}},
 template: {metadata: {labels: {app: web}}, spec: {
  topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule,
   nodeTaintsPolicy: Honor, labelSelector: {matchLabels: {app: web}}, matchLabelKeys: [pod-template-hash]}],
  containers: [{name: c, image: "%(image)s", resources: {requests: {cpu: 10m}},
   readinessProbe: {httpGet: {port: 80}, periodSeconds: 1, timeoutSeconds: 10},
   lifecycle: {preStop: {exec: {command: [sleep, "5"]}}}}]}}}}
---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {minAvailable: 2,
 selector: {matchLabels: {app: web}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: %(type)s, selector: {app: web}, ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {rules: [{host: %(host)s,
 http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: probe}, spec: {selector: {matchLabels: {app: probe}},
 template: {metadata: {labels: {app: probe}}, spec: {containers: [{name: c, image: "%(image)s"}]}}}}
---
{apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {value: %(secret)s}}
"""
# Five and two minutes by default.
INIT = ("init", f"--virtual-address={VIRTUAL}", "--extra-config=kubelet.eviction-pressure-transition-period=10s",
        "--extra-config=kubelet.minimum-image-ttl-duration=10s")


def write_image(path: str) -> str:
    layer, archive = Layer(), Archive()
    layer.add_busybox(("cat", "httpd", "ping", "sh", "sleep", "timeout", "wc", "wget"))
    layer.add("pages/index.html", PAGE)
    layer.add("pages/large", bytes(LARGE))
    archive.add_image(IMAGE, [layer.finish()], {"Env": ["PATH=/bin"], "Cmd": ["sh", "-c", SERVE]}, compress=False)
    archive.write(path)
    return path


class Scene(Cluster):
    """Without `ingress`, the image of the controller, the client calls a LoadBalancer service instead."""

    caller: Caller

    def __init__(self, lab: Lab, versions: Versions, ingress: str, **hardware: Any) -> None:
        super().__init__(lab, versions.packages(), [write_image(f"{lab.folder}/app.tar"), *filter(None, [ingress])], **hardware)
        self.versions, self.has_ingress = versions, bool(ingress)
        self.secret = f"secret{uuid.uuid4().hex}"
        self.fresh: dict[str, set[str]] = {}  # each machine's state before its first keelson command
        self.records: list[str] = []  # the addresses that the client knows

    def new_machine(self, name: str, subnet: int = 0, **hardware: Any) -> Machine:
        machine = super().new_machine(name, subnet, **hardware)
        self.fresh[name] = residue.state(machine)
        return machine

    @property
    def init_words(self) -> tuple[str, ...]:
        return INIT if self.has_ingress else (*INIT, "--disable=ingress")

    def start(self) -> None:
        self.build(self.new_machine("s1"), [self.new_machine("s2"), self.new_machine("s3"), self.new_machine("w1", 1)],
                   *self.init_words)
        self.endpoint = VIRTUAL
        self.deploy()
        self.caller = Caller(self.lab, lambda: self.records)

    def deploy(self) -> None:
        self.apply(APPLICATION % {"image": IMAGE, "host": HOST, "secret": self.secret,
                                  "type": "ClusterIP" if self.has_ingress else "LoadBalancer"})
        self.settle()

    def publish(self) -> None:
        self.records = [machine.address for machine in self.members]

    def check_served(self, machines: list[Machine], host: str = HOST) -> None:
        """By each of these, often enough to reach every replica."""
        for machine in machines:
            for _ in range(12):
                fault = fetch(self.lab.connect(machine.address, 80, 2), host)
                assert not fault, f"the application through {machine}: {fault}"

    def settle(self) -> None:
        def check() -> None:
            self.check_healthy()
            self.check_served(self.members)
        eventually(check)
        self.publish()

    def pods(self, app: str) -> list[Any]:
        """The ready ones that are not being deleted."""
        return [pod for pod in self.get(f"/api/v1/namespaces/default/pods?labelSelector=app%3D{app}")["items"]
                if condition(pod, "Ready")["status"] == "True" and "deletionTimestamp" not in pod["metadata"]]

    def pod_on(self, machine: Machine, app: str = "probe") -> Any:
        found = [pod for pod in self.pods(app) if pod["spec"]["nodeName"] == machine.name]
        assert found, f"no ready pod of {app} on {machine}"
        return found[0]

    def in_pod(self, machine: Machine, script: str, app: str = "probe") -> str:
        return self.kubectl("exec", self.pod_on(machine, app)["metadata"]["name"], "--", "timeout", "20", "sh", "-ec", script)

    def roll_out(self) -> None:
        """Replaces the application's pods, which also spreads them over the nodes that are ready."""
        old = {pod["metadata"]["uid"] for pod in self.pods("web")}
        eventually(lambda: self.kubectl("patch", "deployment/web", "--patch", '{"spec": {"template": {"metadata": {"annotations": '
                                        f'{{"rollout": "{uuid.uuid4()}"}}}}}}}}}}'))

        def check() -> None:
            now = {pod["metadata"]["uid"] for pod in self.pods("web")}
            assert len(now) == 4 and not now & old, f"{len(now - old)} of 4 pods are replaced"
        eventually(check)

    def check_pods_work(self) -> None:
        """On each node: logs, exec, DNS, a service, and every other node's pod."""
        def check(machine: Machine) -> None:
            targets = ["web.default.svc.cluster.local", *(self.pod_on(other)["status"]["podIP"] for other in self.members)]
            pages = self.in_pod(machine, "; ".join(f"wget -qO- http://{target}/" for target in targets))
            assert pages == PAGE.decode() * len(targets), pages
            status, log = self.request(f"/api/v1/namespaces/default/pods/{self.pod_on(machine)['metadata']['name']}/log")
            assert status == 200 and log.startswith(b"started\n"), (status, log)
        for member in self.members:
            eventually(lambda: check(member))
