"""An API server and a scheduler, ours or Kubernetes' own. Cases make their objects first and then start the scheduler, so that it
knows all of them; pods come one at a time."""

from harness.daemon import Daemon
from harness.files import write_json
from harness.kube import ApiServer

PODS = "/api/v1/namespaces/default/pods"
ZONE = "topology.kubernetes.io/zone"
MERGE = "application/merge-patch+json"


def profile(name, args=None, **plugins):
    return {"schedulerName": name, "plugins": plugins, "pluginConfig": [{"name": n, "args": a} for n, a in (args or {}).items()]}


def on(*names, **weights):
    return {"enabled": [{"name": name} for name in names] + [{"name": name, "weight": w} for name, w in weights.items()]}


def off(*names):
    return {"disabled": [{"name": name} for name in names]}


class World:
    def __init__(self, folder, real):
        self.real = real
        self.api = ApiServer(f"{folder}/kube-apiserver", flags=[
            "--disable-admission-plugins", "ServiceAccount,TaintNodesByCondition,Priority,DefaultStorageClass"]).share_token_key()
        self.api.version = "1.32"  # of the recording
        self.call = self.api.must
        self.config = f"{self.api.folder}/config"
        self.scheduler = Daemon(f"{self.api.folder}/scheduler.log", f"{real or folder}/kube-scheduler", "--config", self.config,
                                "--secure-port", "0", f"--emulated-version={self.api.version}")
        self.lines = []

    def start(self, **config):
        self.stop_scheduler()
        write_json(self.config, {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
                                 "clientConnection": {"kubeconfig": self.api.kubeconfig, **({"qps": 1000} if self.real else {})},
                                 "leaderElection": {"leaderElect": False}, **config})
        self.scheduler.launch()

    def stop_scheduler(self):
        if self.real:
            self.scheduler.kill()
        elif self.scheduler.process is not None:
            self.scheduler.stop()

    def say(self, text):
        self.lines.append(text)

    def make(self, path, name, metadata=None, **members):
        return self.call("POST", path, {"metadata": {"name": name, **(metadata or {})}, **members})

    def node(self, name, labels=None, has=None, status=None, **spec):
        self.make("/api/v1/nodes", name, {"labels": {"kubernetes.io/hostname": name, **(labels or {})}}, spec=spec,
                  status={"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110", **(has or {})}, **(status or {})})

    def pod(self, name, by="default-scheduler", asks=None, labels=None, container=None, **spec):
        asks = {"cpu": "100m", **(asks or {})}
        resources = {"requests": asks, "limits": {key: amount for key, amount in asks.items() if "/" in key}}
        return self.make(PODS, name, {"labels": labels or {}}, spec={
            "schedulerName": by, "containers": [{"name": "c", "image": "x", "resources": resources, **(container or {})}], **spec})

    def get(self, name):
        return self.call("GET", f"{PODS}/{name}")

    def delete(self, name):
        self.call("DELETE", f"{PODS}/{name}?gracePeriodSeconds=0")

    def until(self, what, condition):
        return self.scheduler.until(condition, what)

    def outcome(self, name):
        """Its node, or why it has none; None before the first attempt."""
        pod = self.get(name)
        if pod["spec"].get("nodeName"):
            return pod["spec"]["nodeName"]
        for condition in pod["status"].get("conditions", ()):
            if condition["type"] == "PodScheduled" and condition["reason"] != "SchedulingGated":
                nominated = pod["status"].get("nominatedNodeName")
                return f"nominated for {nominated}" if nominated else f"{condition['reason']}: {condition['message']}"
        return None

    def place(self, name, *arguments, keep=False, **more):
        """Makes a pod, says what becomes of it, and deletes it unless it is to be kept."""
        self.pod(name, *arguments, **more)
        outcome = self.until(f"a decision about {name}", lambda: self.outcome(name))
        self.say(f"{name}: {outcome}")
        if not keep:
            self.delete(name)
        return outcome

    def arrives(self, name):
        self.say(f"{name}, later: " + self.until(f"a node for {name}", lambda: self.get(name)["spec"].get("nodeName")))

    def victims(self, count):
        def going():
            names = [p["metadata"]["name"] for p in self.call("GET", PODS)["items"] if "deletionTimestamp" in p["metadata"]]
            return names if len(names) >= count else None
        self.say("victims: " + " ".join(self.until("the victims", going)))

    def event(self, name, reason):
        return self.until(f"the event {reason} of {name}", lambda: next((
            e for e in self.call("GET", "/api/v1/namespaces/default/events")["items"]
            if (e["involvedObject"]["name"], e["reason"]) == (name, reason)), None))
