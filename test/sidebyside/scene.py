"""What a scenario is given. Objects are named "Kind/name"; their bodies are YAML in flow style without the outer braces, in
which $NS stands for the scenario's namespace. Objects without a namespace get it in front of their name: Node/a is $NS-a.
"""
import time
import zlib

import yaml

from harness.kube import STEP_S
from harness.processes import wait_until
from kubelet import Kubelets, now, status_of
from mirror import HERDS, KINDS, Client, Mirror, Space, path_of
from normal import Normaliser


def alone(case):
    """For a scenario that depends on all nodes of the cluster: no other one runs meanwhile."""
    case.is_alone = True
    return case


def _merge(base, more):
    for key, value in more.items():
        base[key] = _merge(base[key], value) if isinstance(value, dict) and isinstance(base.get(key), dict) else value
    return base


def _has(found, wanted):
    """None stands for absent; each item of a list has to match some item."""
    if isinstance(wanted, dict):
        return all(_has((found or {}).get(key), value) for key, value in wanted.items())
    if isinstance(wanted, list):
        return all(any(_has(item, one) for item in found or ()) for one in wanted)
    return found == wanted


class Stage:
    """What the scenarios on one control plane share."""

    def __init__(self, plane, patience_s):
        self.client = Client(plane)
        self.client.must("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", HERDS)
        wait_until(lambda: self.client.call("GET", path_of("Herd"))[0] == 200, STEP_S, "the custom resource being served")
        plane.start_controllers()
        self.mirror = Mirror(plane)
        self.kubelets = Kubelets(self.client)
        self.patience_s = patience_s


class Scene:
    def __init__(self, name, is_alone, stage, judge):
        self.ns = f"n{zlib.crc32(name.encode()):08x}"
        self.client = stage.client
        self.mirror = stage.mirror
        self.kubelets = stage.kubelets
        self.patience_s = stage.patience_s
        self.judge = judge
        self.space = stage.mirror.spaces[self.ns] = Space(self.ns)
        self.space.on_change = self._notice
        self.made = set()
        self.normalise = Normaliser(self.space, self.made, is_alone)
        self.answers = {}
        self.stops_pods = True
        self.has_nodes = False

    def _notice(self, kind, found):
        if kind == "Pod":
            self.kubelets.notice(found, self.stops_pods)

    def _parse(self, body):
        return yaml.load("{" + body.replace("$NS", self.ns) + "}", yaml.CSafeLoader)

    def _key(self, ref):
        kind, name = ref.split("/")
        if not KINDS[kind][2] and not name.startswith((self.ns, "csi-")):
            name = f"{self.ns}-{name}" if name else self.ns
        return kind, name

    def _path(self, ref, sub=""):
        kind, name = self._key(ref)
        return path_of(kind, self.ns, name, sub)

    def begin(self):
        self.make("Namespace/")
        self.wait("ServiceAccount/default")
        self.wait("ConfigMap/kube-root-ca.crt")

    def clear(self):
        """Removes what would disturb the next scenario that runs alone."""
        for kind, name in sorted(self.keys("Pod") + self.keys("Node"), reverse=True):
            self.client.call("DELETE", path_of(kind, self.ns, name), {"gracePeriodSeconds": 0})
        self.client.call("DELETE", self._path("Namespace/"))
        self.until("the nodes going", lambda: not self.keys("Node"))

    # Reading and waiting

    def keys(self, kind):
        with self.space.changed:
            return sorted(key for key in self.space.objects if key[0] == kind)

    def until(self, what, condition):
        """The first true value of `condition`, which is tried after each change."""
        with self.space.changed:
            value = self.space.changed.wait_for(condition, self.patience_s)
        if not value:
            raise TimeoutError(f"{what} did not happen")
        return value

    def wait(self, ref, body=""):
        """The object, once it exists and has all that `body` says."""
        key, wanted, objects = self._key(ref), self._parse(body), self.space.objects
        try:
            return self.until(ref, lambda: key in objects and _has(objects[key], wanted) and objects[key])
        except TimeoutError:
            raise TimeoutError(f"{ref} did not get {body}: {objects.get(key, {}).get('status')}") from None

    def status(self, ref, body):
        """Waits for that status, of the present generation where the kind tells."""
        self.wait(ref, f"status: {{{body}}}")
        found = self.space.objects[self._key(ref)]
        if "observedGeneration" in found["status"]:
            self.wait(ref, f"status: {{observedGeneration: {found['metadata']['generation']}, {body}}}")

    def condition(self, ref, kind, value="True", more=""):
        self.wait(ref, f"status: {{conditions: [{{type: {kind}, status: '{value}', {more}}}]}}")

    def gone(self, *refs):
        self.until(f"{refs} going", lambda: all(self._key(ref) not in self.space.objects for ref in refs))

    def some(self, kind, n, body=""):
        """The names ("Kind/name"), once exactly `n` objects of the kind have all that `body` says."""
        wanted = self._parse(body)

        def matching():
            refs = ["/".join(key) for key in self.keys(kind) if _has(self.space.objects[key], wanted)]
            return len(refs) == n and [refs]
        return self.until(f"{n} of {kind} with {{{body}}}", matching)[0]

    def running(self, n):
        return self.some("Pod", n, "status: {phase: Running}")

    def event(self, reason):
        self.until(f"the event {reason}", lambda: any(self.space.objects[key]["reason"] == reason for key in self.keys("Event")))

    def uid(self, ref):
        return self.wait(ref)["metadata"]["uid"]

    def look(self, label):
        """Compares all objects and events, and the answers that were noted, once they have come to rest."""
        self.judge.look(self, label)

    def rest(self, quiet_s):
        """The normalised objects, once none has changed for that long. That nothing more happens cannot be awaited."""
        begin = time.monotonic()
        with self.space.changed:
            while (left_s := max(begin, self.space.changed_at) + quiet_s - time.monotonic()) > 0:
                if time.monotonic() > begin + 2 * STEP_S:
                    raise TimeoutError("the objects keep changing")
                self.space.changed.wait(left_s)
            return {**self.normalise(), "Answers": dict(self.answers)}

    # Writing: each call returns once the watches show the write.

    def _write(self, method, path, body, **how):
        code, answer = self.client.call(method, path, body, **how)
        if code >= 300:
            raise AssertionError(f"{method} {path}: {code} {answer}")
        return answer

    def _await(self, written):
        uid, version, seen = written["metadata"]["uid"], int(written["metadata"]["resourceVersion"]), self.space.seen
        self.until("the watch showing a write", lambda: uid in seen and int(seen[uid]["metadata"]["resourceVersion"]) >= version)

    def _object(self, ref, bodies):
        kind, name = self._key(ref)
        found = {"apiVersion": KINDS[kind][0], "kind": kind, "metadata": {"name": name}}
        for body in bodies:
            _merge(found, self._parse(body))
        return path_of(kind, self.ns), found

    def make(self, ref, *bodies):
        """Creates the object of the merged `bodies`."""
        made = self._write("POST", *self._object(ref, bodies))
        self.made.add(made["metadata"]["uid"])
        self._await(made)
        return ref

    def attempt(self, ref, *bodies):
        """A creation that may be refused; the answer is noted."""
        code, answer = self.client.call("POST", *self._object(ref, bodies))
        self._note(f"create {ref}", code, answer)
        if code < 300:
            self.made.add(answer["metadata"]["uid"])
            self._await(answer)

    def _note(self, what, code, answer):
        self.answers[f"{len(self.answers) + 1} {what}"] = f"{code} {answer.get('message', '')}".replace(self.ns, "NS").strip()

    def patch(self, ref, body, sub="", patch="merge"):
        self._await(self._write("PATCH", self._path(ref, sub), self._parse(body), patch=patch))

    def delete(self, ref, propagation="Background"):
        uid, key, objects = self.uid(ref), self._key(ref), self.space.objects
        self._write("DELETE", self._path(ref), {"propagationPolicy": propagation})
        self.until("the watch showing a deletion", lambda: key not in objects or objects[key]["metadata"]["uid"] != uid
                   or "deletionTimestamp" in objects[key]["metadata"])

    def evict(self, ref):
        """The answer is noted."""
        self._note("evict", *self.client.call("POST", self._path(ref, "eviction"), {
            "apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": self._key(ref)[1]}}))

    def owner(self, ref, more=""):
        """An owner reference to the object."""
        kind, name = self._key(ref)
        return f"{{apiVersion: {KINDS[kind][0]}, kind: {kind}, name: {name}, uid: {self.uid(ref)}, {more}}}"

    # Nodes and kubelets

    def node(self, name, body="", labels="", cpu=4):
        """A ready node. Without any, a scenario's first pod or workload brings Node/a."""
        self.has_nodes = True
        size = f"{{cpu: '{cpu}', memory: 4Gi, pods: '110'}}"
        ref = self.make(f"Node/{name}",
                        f"metadata: {{labels: {{scenario: $NS, kubernetes.io/hostname: $NS-{name}, {labels}}}}}",
                        f"status: {{capacity: {size}, allocatable: {size}, conditions: [{{type: Ready, status: 'True'}}]}}", body)
        self.until("the node losing its first taint", lambda: not _has(
            self.space.objects[self._key(ref)], {"spec": {"taints": [{"key": "node.kubernetes.io/not-ready"}]}}))
        return ref

    def node_condition(self, ref, kind, value):
        self.patch(ref, f"status: {{conditions: [{{type: {kind}, status: '{value}', lastHeartbeatTime: '{now()}'}}]}}", "status",
                   "strategic-merge")

    def report(self, ref, **state):
        """As the pod's kubelet: see kubelet.status_of."""
        body = {"status": status_of(self.wait(ref, "status: {phase: Running}"), **state)}
        self._await(self._write("PATCH", self._path(ref, "status"), body, patch="strategic-merge"))

    def hold_pods(self, holds=True):
        """Deleted pods stay terminating."""
        self.stops_pods = not holds
        with self.space.changed:
            for key in self.keys("Pod"):
                self._notice("Pod", self.space.objects[key])

    # Pods and workloads, which stay on the scenario's nodes

    def pod_spec(self, image="app:1", container=""):
        if not self.has_nodes:
            self.node("a")
        return (f"{{automountServiceAccountToken: false, nodeSelector: {{scenario: $NS}}, "
                f"containers: [{{name: c, image: '{image}', {container}}}]}}")

    def pod(self, name, spec="", meta="", image="app:1", container="", app="web"):
        return self.make(f"Pod/{name}", f"metadata: {{labels: {{app: {app}}}}}, spec: {self.pod_spec(image, container)}",
                         f"metadata: {{{meta}}}, spec: {{{spec}}}")

    def workload(self, ref, spec="", pod="", image="app:1", meta="", container=""):
        """Its pods have the label app=NAME."""
        kind, name = self._key(ref)
        labels = f"{{app: {name}}}"
        parts = [f"template: {{metadata: {{labels: {labels}}}, spec: {self.pod_spec(image, container)}}}"]
        if kind in ("Job", "CronJob"):
            parts.append("template: {spec: {restartPolicy: Never}}")
        else:
            parts.append(f"selector: {labels}" if kind == "ReplicationController" else f"selector: {{matchLabels: {labels}}}")
        if kind == "StatefulSet":
            parts.append(f"serviceName: {name}")
        parts.append(f"template: {{spec: {{{pod}}}}}")
        if kind == "CronJob":
            parts = [f"jobTemplate: {{spec: {{{part}}}}}" for part in parts]
        return self.make(ref, *(f"spec: {{{part}}}" for part in (*parts, spec)), f"metadata: {{{meta}}}")

    def set_image(self, ref, image):
        self.patch(ref, f"spec: {{template: {{spec: {{containers: [{{name: c, image: '{image}'}}]}}}}}}", patch="strategic-merge")

    def scale(self, ref, replicas):
        self.patch(ref, f"spec: {{replicas: {replicas}}}")
