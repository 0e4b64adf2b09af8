"""Bugs that Kubernetes has fixed since 1.32; test/kube/fixes.txt lists them."""
from cases_scheduling import cpu, place, refuse
from cases_volumes import USES, bound, volume
from scene import alone

SINCE = "1.34"


def case_job_suspended_without_work(s):
    s.condition(s.workload("Job/j", "suspend: true, completions: 0"), "Complete")
    s.look("complete")


def case_job_is_resumed_after_it_has_run(s):
    job = s.workload("Job/j")
    s.status(job, "ready: 1")
    s.patch(job, "spec: {suspend: true}")
    s.some("Pod", 0)
    s.look("suspended")
    s.patch(job, "spec: {suspend: false}")
    s.condition(job, "Suspended", "False")
    s.status(job, "ready: 1")
    s.look("resumed")


def case_daemon_is_no_longer_misscheduled(s):
    daemons = s.workload("DaemonSet/d")
    s.status(daemons, "numberReady: 1")
    s.patch("Node/a", "spec: {taints: [{key: k, effect: NoSchedule}]}")
    s.patch(daemons, "spec: {revisionHistoryLimit: 5}")  # Kubernetes does not count again for the taint alone
    s.status(daemons, "numberMisscheduled: 1")
    s.patch("Node/a", "spec: {taints: null}")
    s.status(daemons, "numberMisscheduled: 0")
    s.look("counted again")


def case_schedule_by_balance(s):
    for node, asks in ("a", "cpu: 1, memory: 1Gi"), ("b", "cpu: 2, memory: 0"):
        s.node(node)
        place(s, node, f"nodeSelector: {{kubernetes.io/hostname: $NS-{node}}}", container=f"resources: {{requests: {{{asks}}}}}")
    place(s, "one", container="resources: {requests: {cpu: 0, memory: 512Mi}}")
    s.look("placed")


def case_schedule_on_the_place_of_a_deleted_nominee(s):
    s.make("PriorityClass/high", "value: 100")
    place(s, "low", container=cpu(2))
    s.hold_pods()
    high = s.pod("high", "priorityClassName: $NS-high", container=cpu(3))
    s.status(high, "nominatedNodeName: $NS-a")
    refuse(s, "small", container=cpu(1))
    s.look("the place is promised")
    s.delete(high)
    s.status("Pod/small", "phase: Running")
    s.look("placed")


@alone
def case_pods_are_told_about_their_volume(s):
    modes = "accessModes: [ReadWriteOncePod]"
    s.node("a")
    s.node("b", labels="disk: here")
    volume(s, "v", modes + ", nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]}}")
    bound(s, modes)
    s.look("bound")
    refuse(s, "far", USES + ", nodeSelector: {kubernetes.io/hostname: $NS-a}")
    s.look("the volume is elsewhere")
    s.delete("Pod/far")
    place(s, "first", USES)
    refuse(s, "second", USES)
    s.look("the claim is in use")
