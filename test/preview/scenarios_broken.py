"""Clusters that were partly broken before. The preview must neither blame the change for that, nor heal it."""
from world import APPLY, DB, WEB, Change, cpu


def case_neighbours(s):
    s.app("Deployment/huge", 1, ready=0, container=cpu(9))
    s.app("Deployment/sick", 1, ready=0, image="unready:1")
    s.condition(s.workload("Deployment/refused", pod="serviceAccountName: absent"), "ReplicaFailure")
    s.service("sick")
    s.web(2)
    s.edit_pods(WEB)
    return Change(APPLY, f"pods {WEB}: 2/2 +2 -2 2/2")


def case_room_for_a_pending_pod(s):
    s.app("Deployment/hog", 1, container=cpu(3))
    s.web(2, ready=1, container=cpu(1))
    return Change("delete deployment hog", f"pods Deployment/hog: 1/1 +0 -1 0/0, pods {WEB}: 1/2 +0 -0 2/2, scheduled {WEB}: 1")


def case_image_is_fixed(s):
    s.web(2, ready=0, image="pending:1")
    for pod in s.some("Pod", 2, "spec: {nodeName: $NS-a}"):
        s.patch(pod, "status: {containerStatuses: [{name: c, state: {waiting: {reason: ImagePullBackOff}}}]}", "status")
    s.edit_pods(WEB)
    return Change(APPLY, f"pods {WEB}: 0/2 +2 -2 2/2, endpoints Service/web: 0 to 2")


def case_stuck_rollout_is_undone(s):
    s.web(2)
    s.set_image(WEB, "unready:2")
    s.running(3)
    s.edit(WEB)
    return Change(APPLY, f"pods {WEB}: 2/3 +0 -1 2/2, fewest Service/web: none")


def case_statefulset_waits_for_a_sick_pod(s):
    s.app(DB, 2)
    s.report("Pod/db-0", ready=False)
    s.status(DB, "readyReplicas: 1")
    s.edit_pods(DB)
    return Change(APPLY, "created ControllerRevision/db-*: 1")


def case_sick_pod_uses_up_the_budget(s):
    s.app(DB, 1, container=cpu(3))
    s.node("b")
    s.scale(DB, 2)
    s.report("Pod/db-1", ready=False)
    s.status(DB, "replicas: 2, readyReplicas: 1")
    s.budget("db", "maxUnavailable: 1", 1)
    return Change("drain $NS-a", "blocks PodDisruptionBudget/db: 1", "budget")


def case_spare_nodes_are_unfit(s):
    s.web(1)
    s.node("b", "spec: {unschedulable: true}")
    s.node_condition(s.node("c"), "Ready", "False")
    s.node_condition(s.node("d"), "DiskPressure", "True")
    s.some("Node", 3, "spec: {taints: [{effect: NoSchedule}]}")
    return Change("drain $NS-a", f"pods {WEB}: 1/1 +1 -1 0/1, pending {WEB}: 1", "pending outage")
