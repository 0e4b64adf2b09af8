"""Deployments, replica sets and replication controllers."""

WEB = "Deployment/web"
ONE_BY_ONE = "strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}"


def rolled_out(s, n):
    s.status(WEB, f"replicas: {n}, updatedReplicas: {n}, availableReplicas: {n}")
    s.some("Pod", n)


def deploy(s, n, spec="", **more):
    s.workload(WEB, f"replicas: {n}, {spec}", **more)
    rolled_out(s, n)


def case_deployment_replicas(s):
    deploy(s, 2)
    s.look("created")
    s.scale(WEB, 3)
    rolled_out(s, 3)
    s.look("grown")
    s.scale(WEB, 0)
    s.some("Pod", 0)
    s.look("at zero")


def case_deployment_rolling_update(s):
    deploy(s, 2, ONE_BY_ONE)
    s.set_image(WEB, "app:2")
    s.some("Pod", 2, "spec: {containers: [{image: 'app:2'}]}")
    rolled_out(s, 2)
    s.look("rolled out")


def case_deployment_max_surge(s):
    deploy(s, 4, "strategy: {rollingUpdate: {maxSurge: 50%, maxUnavailable: 0}}")
    s.set_image(WEB, "unready:2")
    s.running(6)
    s.look("stuck")


def case_deployment_max_unavailable(s):
    deploy(s, 4, "strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 60%}}")
    s.set_image(WEB, "unready:2")
    s.status(WEB, "updatedReplicas: 2, availableReplicas: 2")
    s.look("stuck")


def case_deployment_recreate(s):
    deploy(s, 2, "strategy: {type: Recreate}")
    s.hold_pods()
    s.set_image(WEB, "app:2")
    s.status(WEB, "replicas: null")
    s.look("old pods terminate")
    s.hold_pods(False)
    rolled_out(s, 2)
    s.look("recreated")


def case_deployment_proportional_scaling(s):
    deploy(s, 4, "strategy: {rollingUpdate: {maxSurge: 2, maxUnavailable: 0}}")
    s.set_image(WEB, "unready:2")
    s.running(6)
    s.status(WEB, "replicas: 6")
    s.scale(WEB, 7)
    s.running(9)
    s.look("scaled during the rollout")


def case_deployment_paused(s):
    deploy(s, 1, ONE_BY_ONE)
    s.patch(WEB, "spec: {paused: true}")
    s.set_image(WEB, "app:2")
    s.condition(WEB, "Progressing", "Unknown")
    s.scale(WEB, 2)
    s.running(2)
    s.look("paused")
    s.patch(WEB, "spec: {paused: false}")
    rolled_out(s, 2)
    s.look("resumed")


def case_deployment_progress_deadline(s):
    s.workload(WEB, "progressDeadlineSeconds: 2", image="unready:1")
    s.condition(WEB, "Progressing", "False")
    s.look("exceeded")


def case_deployment_min_ready_seconds(s):
    s.workload(WEB, "minReadySeconds: 500")
    s.status(WEB, "readyReplicas: 1")
    s.look("ready, not available")
    s.patch(WEB, "spec: {minReadySeconds: 0}")
    rolled_out(s, 1)
    s.look("available")


def case_deployment_revision_history_limit(s):
    deploy(s, 1, f"revisionHistoryLimit: 1, {ONE_BY_ONE}")
    for image in ("app:2", "app:3"):
        s.set_image(WEB, image)
        s.some("Pod", 1, f"spec: {{containers: [{{image: '{image}'}}]}}")
        rolled_out(s, 1)
    s.some("ReplicaSet", 2)
    s.look("one old set")


def case_deployment_rollback(s):
    deploy(s, 1, ONE_BY_ONE)
    for image in ("app:2", "app:1"):
        s.set_image(WEB, image)
        s.some("Pod", 1, f"spec: {{containers: [{{image: '{image}'}}]}}")
        rolled_out(s, 1)
    s.look("the first set is the newest")


def case_deployment_annotations_raise_generation(s):
    deploy(s, 1)
    s.patch(WEB, "metadata: {labels: {team: a}}")
    s.look("a label")
    s.patch(WEB, "metadata: {annotations: {kubernetes.io/change-cause: why}}")
    s.some("ReplicaSet", 1, "metadata: {annotations: {kubernetes.io/change-cause: why}}")
    s.look("an annotation")


def case_deployment_template_metadata(s):
    deploy(s, 1, "template: {metadata: {labels: {tier: front}, annotations: {note: x}}}, "
                 "selector: {matchExpressions: [{key: tier, operator: In, values: [front]}]}")
    s.look("created")


def case_deployment_adopts_its_old_set(s):
    deploy(s, 1)
    s.delete(WEB, "Orphan")
    s.gone(WEB)
    s.look("orphaned")
    deploy(s, 1)
    s.look("adopted")


def case_deployment_replica_failure(s):
    s.make("ResourceQuota/q", "spec: {hard: {pods: '1'}}")
    s.wait("ResourceQuota/q", "status: {used: {pods: '0'}}")
    s.workload(WEB, "replicas: 2")
    s.condition(WEB, "ReplicaFailure")
    s.status(WEB, "readyReplicas: 1")
    s.look("refused")


def case_deployment_deleted_set_comes_back(s):
    deploy(s, 1)
    pod, = s.running(1)
    s.delete(s.some("ReplicaSet", 1)[0])
    s.gone(pod)
    rolled_out(s, 1)
    s.look("again")


def case_replicaset_replaces_pods(s):
    s.workload("ReplicaSet/web", "replicas: 2")
    deleted, failed = s.running(2)
    s.delete(deleted)
    s.report(failed, exit_code=1)
    s.gone(deleted)
    s.running(2)
    s.look("replaced")


def case_replicaset_adopts_and_releases(s):
    s.pod("stray")
    s.running(1)
    s.workload("ReplicaSet/web", "replicas: 1")
    s.status("ReplicaSet/web", "readyReplicas: 1")
    s.look("adopted")
    s.patch("Pod/stray", "metadata: {labels: {app: other}}")
    s.running(2)
    s.look("released")


def case_replicaset_deletes_unready_and_cheap_pods_first(s):
    s.pod("unready", image="unready:1")
    s.pod("cheap", meta="annotations: {controller.kubernetes.io/pod-deletion-cost: '-5'}")
    s.pod("dear", meta="annotations: {controller.kubernetes.io/pod-deletion-cost: '5'}")
    s.running(3)
    s.workload("ReplicaSet/web", "replicas: 2")
    s.gone("Pod/unready")
    s.look("two")
    s.scale("ReplicaSet/web", 1)
    s.gone("Pod/cheap")
    s.look("one")


def case_replicaset_min_ready_seconds(s):
    s.workload("ReplicaSet/slow", "minReadySeconds: 500")
    s.workload("ReplicaSet/quick", "minReadySeconds: 1")
    s.status("ReplicaSet/slow", "readyReplicas: 1")
    s.status("ReplicaSet/quick", "availableReplicas: 1")
    s.look("one is available")


def case_replicaset_fully_labeled(s):
    s.pod("plain")
    s.workload("ReplicaSet/web", "replicas: 2, template: {metadata: {labels: {more: x}, finalizers: [example.com/hold]}}")
    s.status("ReplicaSet/web", "readyReplicas: 2")
    s.look("one has all labels")


def case_replicationcontroller_replicas(s):
    ref = s.workload("ReplicationController/web", "replicas: 2")
    s.status(ref, "availableReplicas: 2")
    s.look("created")
    s.scale(ref, 1)
    s.some("Pod", 1)
    s.look("shrunk")


def case_replicationcontroller_selector_and_min_ready_seconds(s):
    ref = s.workload("ReplicationController/web", "minReadySeconds: 500")
    s.status(ref, "readyReplicas: 1")
    s.look("ready, not available")
    s.patch(ref, "spec: {selector: {app: other}, template: {metadata: {labels: {app: other}}}}")
    s.running(2)
    s.look("the first pod is released")


def case_deployment_rollover(s):
    deploy(s, 1, ONE_BY_ONE)
    s.set_image(WEB, "unready:2")
    s.running(2)
    s.status(WEB, "replicas: 2")
    s.set_image(WEB, "app:3")
    s.some("Pod", 1, "spec: {containers: [{image: 'app:3'}]}")
    rolled_out(s, 1)
    s.look("the broken set was skipped")


def case_deployment_created_paused(s):
    s.workload(WEB, "paused: true")
    s.condition(WEB, "Progressing", "Unknown")
    s.look("no set")


def case_deployment_loses_availability(s):
    deploy(s, 1)
    s.report(s.running(1)[0], ready=False)
    s.condition(WEB, "Available", "False")
    s.look("unavailable")


def case_deployment_without_a_progress_deadline(s):
    deploy(s, 1, "progressDeadlineSeconds: 2147483647")
    s.look("no condition Progressing")
