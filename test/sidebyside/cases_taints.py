"""Taints that follow from a node's conditions, and eviction by taints."""

TAINT = "spec: {taints: [{key: k, value: v, effect: NoExecute}]}"


def case_taints_follow_conditions(s):
    node = s.node("a")
    for kind in ("MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable"):
        s.node_condition(node, kind, "True")
    s.wait(node, "spec: {taints: [{key: node.kubernetes.io/network-unavailable}]}")
    s.look("four taints")
    s.node_condition(node, "DiskPressure", "False")
    s.look("three")


def case_taint_of_a_cordoned_node(s):
    node = s.node("a", "spec: {unschedulable: true}")
    s.wait(node, "spec: {taints: [{key: node.kubernetes.io/unschedulable}]}")
    s.look("cordoned")
    s.patch(node, "spec: {unschedulable: false}")
    s.wait(node, "spec: {taints: null}")
    s.look("uncordoned")


def case_taints_of_a_node_that_is_not_ready(s):
    node = s.node("a")
    s.node("b")
    s.pod("patient", "nodeName: $NS-a", image="unready:1")
    s.pod("hasty", "nodeName: $NS-a, tolerations: [{key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, "
                   "tolerationSeconds: 0}]", image="unready:1")
    s.running(2)
    s.node_condition(node, "Ready", "False")
    s.gone("Pod/hasty")
    s.look("not ready")
    s.node_condition(node, "Ready", "True")
    s.wait(node, "spec: {taints: null}")
    s.look("ready again")


def case_taint_evicts(s):
    s.pod("plain")
    s.pod("tolerant", "tolerations: [{key: k, operator: Equal, value: v}]")
    s.pod("other-value", "tolerations: [{key: k, operator: Equal, value: w}]")
    s.pod("other-effect", "tolerations: [{key: k, operator: Exists, effect: NoSchedule}]")
    s.running(4)
    s.hold_pods()
    s.patch("Node/a", TAINT)
    s.some("Pod", 3, "metadata: {deletionGracePeriodSeconds: 30}")
    s.look("three terminate")


def case_taint_toleration_seconds(s):
    for name, seconds in (("brief", 1), ("long", 3600)):
        s.pod(name, f"tolerations: [{{key: k, operator: Exists, effect: NoExecute, tolerationSeconds: {seconds}}}]")
    s.running(2)
    s.patch("Node/a", TAINT)
    s.gone("Pod/brief")
    s.look("one is evicted")
    s.patch("Node/a", "spec: {taints: null}")
    s.look("the other one stays")


def case_taint_evicts_a_pod_that_is_bound_later(s):
    s.node("a", TAINT)
    s.pod("late", "nodeName: $NS-a")
    s.gone("Pod/late")
    s.look("evicted")


def case_node_gets_its_old_labels(s):
    s.node("a", labels="kubernetes.io/os: linux, kubernetes.io/arch: amd64, beta.kubernetes.io/os: other")
    s.look("labelled")
