"""Where new pods land, and which do not."""
from world import APART, APPLY, HOST, SPREAD, USES_CLAIM, WEB, Change, cpu, rolling

PORT = "ports: [{containerPort: 80, hostPort: 8080}]"


def case_some_replicas_do_not_fit(s):
    s.web(1, container=cpu("1500m"))
    s.node("b", cpu=2)
    s.edit(WEB, "spec: {replicas: 5}")
    return Change(APPLY, f"pods {WEB}: 1/1 +4 -0 3/5, pending {WEB}: 2, nodes {WEB}: a b", "pending", "2 Insufficient cpu")


def case_rollout_sticks_on_memory(s):
    s.web(4)
    s.edit_pods(WEB, container="resources: {limits: {memory: 5Gi}}")
    return Change(APPLY, f"pods {WEB}: 4/4 +2 -1 3/5, pending {WEB}: 2, fewest Service/web: 3", "pending", "Insufficient memory")


def case_rollout_on_a_full_node(s):
    s.web(2, rolling(1, 1), container=cpu(2))
    s.edit_pods(WEB, container=cpu(2))
    return Change(APPLY, f"pods {WEB}: 2/2 +2 -2 2/2, fewest Service/web: 1")


def case_anti_affinity_blocks_the_surge(s):
    s.node("a")
    s.node("b")
    s.web(2, pod=APART)
    s.edit_pods(WEB)
    return Change(APPLY, f"pods {WEB}: 2/2 +1 -0 2/3, pending {WEB}: 1", "pending", "didn't match pod anti-affinity rules")


def case_pod_affinity(s):
    s.web(1, container=cpu(3))
    s.node("b")
    s.draft()
    s.app("Deployment/cache", 2, pod=APART.replace("podAnti", "pod"))
    return Change(APPLY, "pods Deployment/cache: 0/0 +2 -0 2/2, nodes Deployment/cache: a a")


def case_node_affinity(s):
    s.web(2)
    s.node("b")
    s.edit_pods(WEB, "affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: "
                     f"[{{matchExpressions: [{{key: {HOST}, operator: NotIn, values: [$NS-a]}}]}}]}}}}}}")
    return Change(APPLY, f"pods {WEB}: 2/2 +2 -2 2/2, nodes {WEB}: b b")


def case_spread_with_a_small_zone(s):
    s.node("a")
    s.node("b", zone="y", cpu=1)
    s.draft()
    s.web(5, pod=SPREAD, container=cpu(1))
    return Change(APPLY, f"pods {WEB}: 0/0 +5 -0 3/5, pending {WEB}: 2, nodes {WEB}: a a b", "pending", "topology spread")


def case_taint_and_toleration(s):
    s.node("a", "spec: {taints: [{key: gpu, effect: NoSchedule}]}")
    s.draft()
    s.app(WEB, 1)
    s.app("Deployment/train", 1, pod="tolerations: [{key: gpu, operator: Exists}]")
    return Change(APPLY, f"pods {WEB}: 0/0 +1 -0 0/1, pending {WEB}: 1, pods Deployment/train: 0/0 +1 -0 1/1", "pending", "taint")


def case_new_taint_evicts(s):
    s.web(2)
    s.app("Deployment/train", 1, pod="tolerations: [{key: gpu, operator: Exists}]")
    s.node("b")
    s.edit("Node/a", "spec: {taints: [{key: gpu, effect: NoExecute}]}")
    return Change(APPLY, f"pods {WEB}: 2/2 +2 -2 2/2, evicted {WEB}: 2, nodes {WEB}: b b, fewest Service/web: 0", "outage")


def case_host_port(s):
    s.web(1, container=PORT)
    s.node("b")
    s.edit(WEB, "spec: {replicas: 3}")
    return Change(APPLY, f"pods {WEB}: 1/1 +2 -0 2/3, pending {WEB}: 1, nodes {WEB}: b", "pending", "free ports")


def urgent(s, policy):
    s.web(4, container=cpu(1))
    s.make("PriorityClass/high", f"value: 1000, preemptionPolicy: {policy}")
    s.draft()
    s.pod("urgent", "priorityClassName: $NS-high", container=cpu(2), app="urgent")


def case_preemption(s):
    urgent(s, "PreemptLowerPriority")
    return Change(APPLY, f"pods {WEB}: 4/4 +2 -2 2/4, preempted {WEB}: 2, pending {WEB}: 2, nodes Pod/urgent: a", "pending")


def case_priority_without_preemption(s):
    urgent(s, "Never")
    return Change(APPLY, "pending Pod/urgent: 1", "pending", "Insufficient cpu")


def case_gate_and_other_scheduler(s):
    s.node("a")
    s.draft()
    s.pod("gated", "schedulingGates: [{name: example.com/wait}]")
    s.pod("other", "schedulerName: other")
    return Change(APPLY, "pending Pod/gated SchedulingGated: 1, pending Pod/other OtherScheduler: 1")


def case_claim_of_a_missing_class(s):
    s.node("a")
    s.draft()
    s.claim()
    s.app(WEB, 1, pod=USES_CLAIM)
    return Change(APPLY, f"pods {WEB}: 0/0 +1 -0 0/1, pending {WEB}: 1, storage PersistentVolumeClaim/data: pending", "pending",
                  "unbound immediate PersistentVolumeClaims")
