"""Rollouts of StatefulSets at 1.37. Nothing runs the pods, so a deleted one stays until the case removes it."""
from next_release import refusal, upgraded
from resource_claims import PODS, named, same

SETS = "/apis/apps/v1/namespaces/default/statefulsets"


def stateful_set(name, **spec):
    return named(name, replicas=5, selector={"matchLabels": {"set": name}}, **spec, template={
        "metadata": {"labels": {"set": name}}, "spec": {"nodeName": "n1", "containers": [{"name": "c", "image": "i"}]}})


class Rollout:
    def __init__(self, c, name, strategy, policy="Parallel", unready=()):
        self.c, self.name, self.path = c, name, f"{SETS}/{name}"
        c.must("POST", SETS, stateful_set(name, updateStrategy=strategy, podManagementPolicy=policy))
        self.start(*(i for i in range(5) if i not in unready))
        c.until(lambda: (self.status()["replicas"], self.status().get("readyReplicas")) == (5, 5 - len(unready)), "all pods")
        self.change(template={"metadata": {"labels": {"new": ""}}})

    def status(self):
        return self.c.must("GET", self.path)["status"]

    def change(self, **spec):
        generation = self.c.must("PATCH", self.path, {"spec": spec})["metadata"]["generation"]
        self.c.until(lambda: self.status().get("observedGeneration") == generation, "a sync")

    def start(self, *ordinals):
        ready = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}
        for i in ordinals:
            self.c.until(lambda: self.c.call("PATCH", f"{PODS}/{self.name}-{i}/status", ready)[0] == 200, f"pod {i}")

    def replace(self, *ordinals):
        for i in ordinals:
            self.c.remove(f"{self.name}-{i}")
        self.start(*ordinals)

    def deletes(self, *ordinals):
        def leaving():
            pods = [pod["metadata"] for pod in self.c.must("GET", f"{PODS}?labelSelector=set={self.name}")["items"]]
            return {int(pod["name"][-1]) for pod in pods if "deletionTimestamp" in pod}
        self.c.until(lambda: leaving() >= set(ordinals), f"the deletion of {ordinals}")
        self.change(revisionHistoryLimit=20 + self.status()["observedGeneration"])  # one more sync must delete no others
        same(leaving(), set(ordinals))


def case_upstream136_stateful_max_unavailable(server):
    with upgraded(server) as c:
        same(c.must("POST", f"{SETS}?dryRun=All", stateful_set("s"))["spec"]["updateStrategy"]["rollingUpdate"],
             {"maxUnavailable": 1, "partition": 0})
        same(refusal(c, "POST", SETS, stateful_set("s", updateStrategy={"rollingUpdate": {"maxUnavailable": 0}})),
             ["spec.updateStrategy.rollingUpdate.maxUnavailable"])
        c.manage("statefulset")
        for name, policy, then in (("parallel", "Parallel", (2, 4)), ("ordered", "OrderedReady", (4,))):
            rollout = Rollout(c, name, {"rollingUpdate": {"maxUnavailable": "59%", "partition": 2}}, policy)
            rollout.deletes(3, 4)
            rollout.replace(3)
            rollout.deletes(*then)
            rollout.replace(4)
            rollout.deletes(2)
        Rollout(c, "least", {"rollingUpdate": {"maxUnavailable": "1%"}}).deletes(4)
        assert c.event("least", "SuccessfulDelete").startswith("Delete Pod least-4")


def case_stateful_fixes_of_137(server):
    server.create(SETS, stateful_set("old"))
    with upgraded(server) as c:
        same(c.must("PATCH", f"{SETS}/old", {"metadata": {"labels": {"a": "b"}}})["metadata"]["generation"], 1)
        c.manage("statefulset")
        Rollout(c, "broken", {}, unready=(0, 2)).deletes(0, 2)
        Rollout(c, "ailing", {"rollingUpdate": {"maxUnavailable": 2}}, unready=(1,)).deletes(1, 4)
        manual = Rollout(c, "manual", {"type": "OnDelete"})
        assert manual.status()["currentRevision"] != manual.status()["updateRevision"]
        manual.replace(*range(5))
        c.until(lambda: manual.status()["currentRevision"] == manual.status()["updateRevision"], "the end of the rollout")
