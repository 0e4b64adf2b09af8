"""An API server and a scheduler, ours or Kubernetes' own. Cases make their objects first and then start the scheduler, so that it
knows all of them; pods come one at a time."""
import json
import signal
import subprocess

from harness.kube import STEP_S, ApiServer
from harness.processes import complaint, wait_until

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
        self.scheduler = f"{real or folder}/kube-scheduler"
        self.api = ApiServer(f"{folder}/kube-apiserver", flags=[
            "--disable-admission-plugins", "ServiceAccount,TaintNodesByCondition,Priority,DefaultStorageClass"])
        self.api.version = "1.32"  # of the recording
        self.log = f"{self.api.folder}/scheduler.log"
        self.process = None
        self.lines = []

    def start(self, **config):
        self.stop_scheduler()
        path = f"{self.api.folder}/config"
        with open(path, "w", encoding="utf-8") as f:
            json.dump({"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
                       "clientConnection": {"kubeconfig": self.api.kubeconfig, **({"qps": 1000} if self.real else {})},
                       "leaderElection": {"leaderElect": False}, **config}, f)
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen([self.scheduler, "--config", path, "--secure-port", "0",
                                             f"--emulated-version={self.api.version}"], stdout=log, stderr=log)

    def stop_scheduler(self):
        if self.process is not None:
            self.process.send_signal(signal.SIGKILL if self.real else signal.SIGTERM)
            if self.process.wait(STEP_S) != 0 and not self.real:
                raise AssertionError("the scheduler ended with an error")
            self.process = None

    def stop(self):
        self.stop_scheduler()
        self.api.stop()
        if not self.real and complaint(self.log_text()):
            raise AssertionError(complaint(self.log_text()))

    def remove(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()
        self.api.remove()

    def log_text(self):
        with open(self.log, "a+", errors="replace", encoding="utf-8") as f:
            f.seek(0)
            return f.read()

    def say(self, text):
        self.lines.append(text)

    def call(self, method, path, body=None, kind="application/json"):
        status, answer = self.api.call(method, path, body, kind)
        if status >= 300:
            raise AssertionError(f"{method} {path}: {status} {answer}")
        return answer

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
        def check():
            if self.process.poll() is not None:
                raise AssertionError("the scheduler has ended")
            return condition()
        return wait_until(check, STEP_S, what, 0.01)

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
