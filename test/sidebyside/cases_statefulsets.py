"""Stateful sets and their claims."""

DB = "StatefulSet/db"
CLAIM = "spec: {storageClassName: '', accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}"
CLAIMS = f"volumeClaimTemplates: [{{metadata: {{name: d, labels: {{use: data}}, annotations: {{note: x}}}}, {CLAIM}}}]"


def ready(s, n):
    s.status(DB, f"replicas: {n}, readyReplicas: {n}")


def with_claims(s, replicas, policy):
    """The pods are placed without the scheduler, which would wait for volumes."""
    s.workload(DB, f"replicas: {replicas}, {CLAIMS}, persistentVolumeClaimRetentionPolicy: {{{policy}}}", "nodeName: $NS-a")
    ready(s, replicas)


def claim(ordinal):
    return f"PersistentVolumeClaim/d-db-{ordinal}"


def case_statefulset_ordered_ready(s):
    s.workload(DB, "replicas: 3, serviceName: peers", image="unready:1")
    s.running(1)
    s.look("the first is not ready")
    s.report("Pod/db-0", ready=True)
    s.running(2)
    s.look("the second is not ready")


def case_statefulset_parallel(s):
    s.workload(DB, "replicas: 3, podManagementPolicy: Parallel", image="unready:1")
    s.running(3)
    s.look("all at once")
    s.hold_pods()
    s.scale(DB, 1)
    s.some("Pod", 2, "metadata: {deletionGracePeriodSeconds: 30}")
    s.look("two terminate")


def case_statefulset_shrinks_in_order(s):
    s.workload(DB, "replicas: 3")
    ready(s, 3)
    s.hold_pods()
    s.scale(DB, 1)
    s.wait("Pod/db-2", "metadata: {deletionGracePeriodSeconds: 30}")
    s.look("the last terminates")
    s.hold_pods(False)
    ready(s, 1)
    s.look("one is left")


def case_statefulset_rolling_update(s):
    s.workload(DB, "replicas: 2")
    ready(s, 2)
    s.set_image(DB, "app:2")
    s.some("Pod", 2, "spec: {containers: [{image: 'app:2'}]}")
    ready(s, 2)
    s.look("rolled out")


def case_statefulset_rollout_stops_at_a_broken_pod(s):
    s.workload(DB, "replicas: 2")
    ready(s, 2)
    s.set_image(DB, "unready:2")
    s.wait("Pod/db-1", "spec: {containers: [{image: 'unready:2'}]}, status: {phase: Running}")
    s.look("stuck")


def case_statefulset_partition(s):
    s.workload(DB, "replicas: 3, updateStrategy: {rollingUpdate: {partition: 2}}")
    ready(s, 3)
    s.set_image(DB, "app:2")
    s.status(DB, "updatedReplicas: 1, readyReplicas: 3")
    uid = s.uid("Pod/db-0")
    s.delete("Pod/db-0")
    s.some("Pod", 0, f"metadata: {{uid: {uid}}}")
    s.running(3)
    s.look("below the partition the old template stays")


def case_statefulset_partition_with_start_ordinal(s):
    s.workload(DB, "replicas: 3, ordinals: {start: 5}, updateStrategy: {rollingUpdate: {partition: 2}}")
    ready(s, 3)
    s.set_image(DB, "app:2")
    s.status(DB, "updatedReplicas: 1, readyReplicas: 3")
    s.look("the last is updated")


def case_statefulset_on_delete(s):
    s.workload(DB, "replicas: 2, updateStrategy: {type: OnDelete}")
    ready(s, 2)
    s.set_image(DB, "app:2")
    s.some("ControllerRevision", 2)
    s.look("nothing is replaced")
    s.delete("Pod/db-0")
    s.status(DB, "updatedReplicas: 1, readyReplicas: 2")
    s.look("the deleted one is")


def case_statefulset_start_ordinal(s):
    s.workload(DB, "replicas: 2, ordinals: {start: 3}")
    ready(s, 2)
    s.look("from three")
    s.patch(DB, "spec: {ordinals: {start: 4}}")
    s.gone("Pod/db-3")
    s.look("from four")


def case_statefulset_min_ready_seconds(s):
    s.workload(DB, "replicas: 2, minReadySeconds: 500")
    s.status(DB, "readyReplicas: 1")
    s.look("the second waits")
    s.patch(DB, "spec: {minReadySeconds: 1}")
    s.status(DB, "availableReplicas: 2")
    s.look("both are available")


def case_statefulset_revision_history_limit(s):
    s.workload(DB, "revisionHistoryLimit: 0")
    ready(s, 1)
    s.set_image(DB, "app:2")
    s.wait("Pod/db-0", "spec: {containers: [{image: 'app:2'}]}, status: {phase: Running}")
    s.some("ControllerRevision", 1)
    s.look("one revision")


def case_statefulset_replaces_a_failed_pod(s):
    s.workload(DB)
    ready(s, 1)
    s.report("Pod/db-0", exit_code=1)
    s.running(1)
    s.look("replaced")


def case_statefulset_selector_adopts(s):
    s.pod("db-0", app="db")
    s.pod("db-x", app="db")
    s.running(2)
    s.workload(DB, "updateStrategy: {type: OnDelete}")
    ready(s, 1)
    s.look("only the pod with an ordinal")


def case_statefulset_claims_are_retained(s):
    with_claims(s, 2, "")
    s.look("created")
    s.scale(DB, 1)
    s.gone("Pod/db-1")
    s.delete(DB)
    s.gone("Pod/db-0")
    s.look("the claims stay")


def case_statefulset_claims_go_when_deleted(s):
    with_claims(s, 2, "whenDeleted: Delete")
    s.scale(DB, 1)
    s.gone("Pod/db-1")
    s.look("shrunk")
    s.delete(DB)
    s.gone(claim(0), claim(1))
    s.look("deleted")


def case_statefulset_claims_go_when_scaled(s):
    with_claims(s, 2, "whenScaled: Delete, whenDeleted: Delete")
    s.hold_pods()
    s.scale(DB, 1)
    s.wait("Pod/db-1", "metadata: {deletionGracePeriodSeconds: 30}")
    s.look("the pod owns its claim")
    s.hold_pods(False)
    s.gone(claim(1))
    s.look("both have gone")


def case_statefulset_retention_changed_to_retain(s):
    with_claims(s, 1, "whenDeleted: Delete")
    s.patch(DB, "spec: {persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain}}")
    s.wait(claim(0), "metadata: {ownerReferences: null}")
    s.delete(DB)
    s.gone("Pod/db-0")
    s.look("the claim stays")


def case_statefulset_retention_changed_to_delete(s):
    with_claims(s, 1, "")
    s.patch(DB, "spec: {persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}}")
    s.wait(claim(0), "metadata: {ownerReferences: [{name: db}]}")
    s.look("the set owns the claim")


def case_statefulset_foreign_claim(s):
    keeper = s.make("ConfigMap/keeper")
    s.make(claim(0), f"metadata: {{ownerReferences: [{s.owner(keeper, 'controller: true')}]}}", CLAIM)
    with_claims(s, 1, "whenScaled: Delete")
    s.scale(DB, 0)
    s.gone("Pod/db-0")
    s.look("the claim stays")


def case_statefulset_claim_lost(s):
    s.workload(DB, CLAIMS, "schedulerName: none")
    s.wait("Pod/db-0")
    uid = s.wait(claim(0), "metadata: {finalizers: [kubernetes.io/pvc-protection]}")["metadata"]["uid"]
    s.delete(claim(0))
    s.some("PersistentVolumeClaim", 0, f"metadata: {{uid: {uid}}}")
    s.patch("Pod/db-0", "metadata: {annotations: {look: again}}")
    s.wait(claim(0))
    s.look("the claim is there again")


def case_statefulset_retention_of_claims_without_a_pod(s):
    with_claims(s, 2, "whenDeleted: Delete")
    s.scale(DB, 1)
    s.gone("Pod/db-1")
    s.patch(DB, "spec: {persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain}}")
    s.wait(claim(0), "metadata: {ownerReferences: null}")
    s.look("retained")


def case_statefulset_grows_again_while_a_pod_terminates(s):
    with_claims(s, 2, "whenScaled: Delete")
    s.hold_pods()
    s.scale(DB, 1)
    s.wait(claim(1), "metadata: {ownerReferences: [{name: db-1}]}")
    s.wait("Pod/db-1", "metadata: {deletionGracePeriodSeconds: 30}")
    s.scale(DB, 2)
    s.status(DB, "replicas: 2")
    s.look("the pod still terminates")


def case_statefulset_parallel_rolling_update(s):
    s.workload(DB, "replicas: 3, podManagementPolicy: Parallel, updateStrategy: {rollingUpdate: {maxUnavailable: 2}}")
    ready(s, 3)
    s.set_image(DB, "unready:2")
    s.wait("Pod/db-2", "spec: {containers: [{image: 'unready:2'}]}, status: {phase: Running}")
    s.look("one at a time")


def case_statefulset_rollback(s):
    s.workload(DB, meta="annotations: {kubernetes.io/change-cause: first}")
    for image in ("app:2", "app:1"):
        ready(s, 1)
        s.set_image(DB, image)
        s.wait("Pod/db-0", f"spec: {{containers: [{{image: '{image}'}}]}}, status: {{phase: Running}}")
    s.look("the first revision is the newest")


def case_statefulset_claim_replaces_a_volume_of_the_template(s):
    s.workload(DB, CLAIMS, "nodeName: $NS-a, volumes: [{name: other, emptyDir: {}}, {name: d, emptyDir: {}}]")
    ready(s, 1)
    s.look("created")


def case_statefulset_is_orphaned_with_its_claims(s):
    with_claims(s, 1, "whenDeleted: Delete")
    s.look("created")
    s.delete(DB, "Orphan")
    s.gone(DB)
    s.look("all stays")
