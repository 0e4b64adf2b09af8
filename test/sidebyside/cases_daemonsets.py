"""Daemon sets."""
import time

AGENT = "DaemonSet/agent"
TAINT = "spec: {taints: [{key: k, effect: %s}]}"
SURGE = "updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}"


def nodes(s, names="ab"):
    for name in names:
        s.node(name)


def ready(s, n):
    s.status(AGENT, f"numberAvailable: {n}, updatedNumberScheduled: {n}, desiredNumberScheduled: {n}")
    s.some("Pod", n)


def case_daemonset_follows_nodes(s):
    s.node("a")
    s.workload(AGENT)
    ready(s, 1)
    s.node("b")
    ready(s, 2)
    s.look("a new node")
    s.patch("Node/a", "metadata: {labels: {scenario: null}}")
    ready(s, 1)
    s.look("a node that no longer matches")


def case_daemonset_node_affinity(s):
    s.node("a", labels="disk: ssd")
    s.node("b")
    s.workload(AGENT, pod="affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: "
                          "[{matchExpressions: [{key: disk, operator: Exists}]}]}}}")
    ready(s, 1)
    s.look("one node")


def case_daemonset_taints(s):
    s.node("a", TAINT % "NoSchedule")
    s.node("b", TAINT % "PreferNoSchedule")
    s.node("c", "spec: {unschedulable: true}")
    s.workload(AGENT)
    ready(s, 2)
    s.look("two nodes")
    s.patch("Node/b", TAINT % "NoSchedule")
    s.patch(AGENT, "spec: {revisionHistoryLimit: 5}")  # later versions do not count again for the taint alone
    s.status(AGENT, "numberMisscheduled: 1")
    s.look("a running pod stays")


def case_daemonset_tolerations(s):
    s.node("a", TAINT % "NoExecute")
    s.workload(AGENT, pod="hostNetwork: true, tolerations: [{key: k, operator: Exists}, {key: node.kubernetes.io/not-ready, "
                          "operator: Exists, effect: NoExecute, tolerationSeconds: 9}]")
    ready(s, 1)
    s.look("its own and the standard ones")


def case_daemonset_rolling_update(s):
    nodes(s)
    s.workload(AGENT)
    ready(s, 2)
    s.set_image(AGENT, "app:2")
    ready(s, 2)
    s.look("rolled out")


def case_daemonset_max_unavailable(s):
    nodes(s)
    s.workload(AGENT, "updateStrategy: {rollingUpdate: {maxUnavailable: 51%}}")
    ready(s, 2)
    s.set_image(AGENT, "unready:2")
    s.status(AGENT, "updatedNumberScheduled: 2")
    s.running(2)
    s.look("both at once")


def case_daemonset_max_surge(s):
    s.workload(AGENT, SURGE)
    ready(s, 1)
    time.sleep(1)  # the status counts a node's oldest pod; within one second their random names decide which that is
    s.set_image(AGENT, "unready:2")
    s.running(2)
    s.look("two on the node")
    s.report(s.some("Pod", 1, "spec: {containers: [{image: 'unready:2'}]}")[0], ready=True)
    ready(s, 1)
    s.look("the old one has gone")


def case_daemonset_surge_after_a_toleration_is_removed(s):
    s.node("a")
    s.node("b", TAINT % "NoSchedule")
    s.workload(AGENT, SURGE, "tolerations: [{key: k, operator: Exists}]")
    ready(s, 2)
    s.patch(AGENT, "spec: {template: {spec: {tolerations: null}}}")
    ready(s, 1)
    s.look("the tainted node has no pod")


def case_daemonset_on_delete(s):
    s.workload(AGENT, "updateStrategy: {type: OnDelete}")
    ready(s, 1)
    s.set_image(AGENT, "app:2")
    s.status(AGENT, "updatedNumberScheduled: null")
    s.look("nothing is replaced")
    s.delete(s.running(1)[0])
    ready(s, 1)
    s.look("the deleted one is")


def case_daemonset_min_ready_seconds(s):
    s.workload(AGENT, "minReadySeconds: 500")
    s.status(AGENT, "numberReady: 1")
    s.look("ready, not available")


def case_daemonset_revision_history_limit(s):
    s.workload(AGENT, "revisionHistoryLimit: 1")
    for image in ("app:2", "app:3", "app:2"):
        ready(s, 1)
        s.set_image(AGENT, image)
    ready(s, 1)
    s.some("ControllerRevision", 2)
    s.look("one old revision")


def case_daemonset_replaces_a_failed_pod(s):
    s.workload(AGENT)
    pod, = s.running(1)
    s.report(pod, exit_code=1)
    s.gone(pod)
    ready(s, 1)
    s.look("replaced")


def case_daemonset_selector_adopts(s):
    s.pod("stray", "nodeName: $NS-a", app="agent")
    s.running(1)
    s.workload(AGENT, "updateStrategy: {type: OnDelete}")
    s.status(AGENT, "numberReady: 1")
    s.look("adopted")


def case_daemonset_surge_replaces_an_unready_pod_at_once(s):
    nodes(s)
    s.workload(AGENT, SURGE, image="unready:1")
    s.running(2)
    s.set_image(AGENT, "unready:2")
    s.status(AGENT, "updatedNumberScheduled: 2")
    s.some("Pod", 2)
    s.look("both nodes")


def case_daemonset_leaves_a_node_with_a_no_execute_taint(s):
    nodes(s)
    s.workload(AGENT, pod="tolerations: [{key: k, operator: Exists}]", spec="updateStrategy: {type: OnDelete}")
    s.patch("Node/b", TAINT % "NoExecute")
    ready(s, 2)
    s.patch(AGENT, "spec: {template: {spec: {tolerations: null}}}")
    s.some("Pod", 1)
    s.look("one node")


def case_daemonset_node_name(s):
    nodes(s)
    s.workload(AGENT, pod="nodeName: $NS-b")
    ready(s, 1)
    s.look("one node")


def case_daemonset_pod_that_does_not_fit(s):
    s.workload(AGENT, container="resources: {requests: {cpu: '9'}}")
    s.event("FailedScheduling")
    s.look("pending")
