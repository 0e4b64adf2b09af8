"""Where the scheduler puts pods, and what it says when it cannot."""
from scene import alone

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
BESIDE_DB = "{labelSelector: {matchLabels: {app: db}}, topologyKey: kubernetes.io/hostname}"


def cpu(amount):
    return f"resources: {{requests: {{cpu: '{amount}'}}}}"


def place(s, name, spec="", **more):
    s.status(s.pod(name, spec, **more), "phase: Running")


def refuse(s, name, spec="", **more):
    s.condition(s.pod(name, spec, **more), "PodScheduled", "False")


def case_schedule_by_node_selector(s):
    s.node("a")
    s.node("b", labels="disk: ssd")
    place(s, "p", "nodeSelector: {disk: ssd}")
    s.look("placed")


def case_schedule_by_node_affinity(s):
    for name, rank in zip("abc", (1, 5, 9)):
        s.node(name, labels=f"rank: '{rank}'")
    place(s, "required", f"affinity: {{nodeAffinity: {{{REQUIRED}: {{nodeSelectorTerms: [{{matchExpressions: [{{key: rank, "
                         "operator: Gt, values: ['1']}, {key: rank, operator: NotIn, values: ['9']}]}]}}}")
    place(s, "preferred", f"affinity: {{nodeAffinity: {{{PREFERRED}: [{{weight: 100, preference: {{matchExpressions: "
                          "[{key: rank, operator: Lt, values: ['2']}]}}]}}")
    s.look("placed")


def case_schedule_by_pod_affinity(s):
    s.node("a")
    s.node("b")
    place(s, "db", "nodeName: $NS-b", app="db")
    place(s, "near", f"affinity: {{podAffinity: {{{REQUIRED}: [{BESIDE_DB}]}}}}")
    place(s, "far", f"affinity: {{podAntiAffinity: {{{REQUIRED}: [{BESIDE_DB}]}}}}")
    place(s, "rather-near", f"affinity: {{podAffinity: {{{PREFERRED}: [{{weight: 100, podAffinityTerm: {BESIDE_DB}}}]}}}}")
    place(s, "rather-far", f"affinity: {{podAntiAffinity: {{{PREFERRED}: [{{weight: 100, podAffinityTerm: {BESIDE_DB}}}]}}}}")
    s.look("placed")


def case_schedule_by_topology_spread(s):
    s.node("a", labels="rack: a")
    s.node("b", labels="rack: b", cpu=1)
    place(s, "first", "nodeName: $NS-a")
    place(s, "second", "topologySpreadConstraints: [{maxSkew: 1, topologyKey: rack, whenUnsatisfiable: DoNotSchedule, "
                       "labelSelector: {matchLabels: {app: web}}}]", container=cpu("900m"))
    s.look("placed")


def case_schedule_around_taints(s):
    s.node("a", "spec: {taints: [{key: k, effect: PreferNoSchedule}]}")
    s.node("b", "spec: {taints: [{key: l, effect: NoSchedule}]}")
    place(s, "plain")
    place(s, "tolerant", "tolerations: [{key: l, operator: Exists}]")
    s.look("placed")


def case_schedule_to_the_emptier_node(s):
    s.node("a")
    s.node("b")
    place(s, "large", "nodeName: $NS-a", container=cpu(3))
    place(s, "small", container=cpu("500m"))
    s.look("placed")


def case_schedule_when_there_is_room(s):
    place(s, "first", container=cpu(3))
    refuse(s, "second", container=cpu(3))
    s.look("one waits")
    s.delete("Pod/first")
    s.status("Pod/second", "phase: Running")
    s.look("placed")


def case_scheduling_gates(s):
    refuse(s, "p", "schedulingGates: [{name: example.com/g}]")
    s.look("gated")
    s.patch("Pod/p", "spec: {schedulingGates: null}")
    s.running(1)
    s.look("placed")


def case_scheduler_name(s):
    s.pod("theirs", "schedulerName: other")
    place(s, "ours")
    s.look("one is placed")


def case_schedule_by_preemption(s):
    s.make("PriorityClass/high", "value: 100")
    s.make("PriorityClass/polite", "value: 100, preemptionPolicy: Never")
    place(s, "low", container=cpu(3))
    refuse(s, "polite", "priorityClassName: $NS-polite", container=cpu(3))
    s.look("no preemption")
    s.delete("Pod/polite")
    s.hold_pods()
    s.pod("high", "priorityClassName: $NS-high", container=cpu(3))
    s.status("Pod/high", "nominatedNodeName: $NS-a")
    s.look("the victim terminates")
    s.hold_pods(False)
    s.status("Pod/high", "phase: Running")
    s.look("placed")


@alone
def case_unschedulable_pods_are_told_why(s):
    s.node("a", cpu=1)
    s.node("b", "spec: {taints: [{key: k, value: v, effect: NoSchedule}]}")
    s.wait(s.node("c", "spec: {unschedulable: true}"), "spec: {taints: [{}]}")
    port = "ports: [{containerPort: 80, hostPort: 80}]"
    place(s, "db", container=port, app="db")
    refuse(s, "large", container=cpu(2))
    refuse(s, "port", container=port)
    refuse(s, "selector", "nodeSelector: {disk: ssd}")
    refuse(s, "far", f"affinity: {{podAntiAffinity: {{{REQUIRED}: [{BESIDE_DB}]}}}}")
    refuse(s, "claim", "volumes: [{name: v, persistentVolumeClaim: {claimName: missing}}]")
    s.look("five reasons")
