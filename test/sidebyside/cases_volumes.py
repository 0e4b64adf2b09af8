"""Persistent volumes and claims, ephemeral volumes, attachments."""
from scene import alone

CLAIM = "PersistentVolumeClaim/c"
USES = "volumes: [{name: v, persistentVolumeClaim: {claimName: c}}]"
BODY = "storageClassName: $NS-class, accessModes: [ReadWriteOnce], resources: {requests: {storage: 2Gi}}"


def volume(s, name, spec="", size="2Gi", meta=""):
    ref = s.make(f"PersistentVolume/{name}", f"spec: {{storageClassName: $NS-class, accessModes: [ReadWriteOnce], "
                 f"capacity: {{storage: {size}}}, csi: {{driver: $NS-driver, volumeHandle: {name}}}}}",
                 f"spec: {{{spec}}}, metadata: {{{meta}}}")
    s.status(ref, "phase: Available")
    return ref


def claim(s, spec=""):
    s.make(CLAIM, f"spec: {{{BODY}}}", f"spec: {{{spec}}}")


def bound(s, spec=""):
    claim(s, spec)
    s.status(CLAIM, "phase: Bound")


def storage_class(s, body="", provisioner="example.com/p"):
    s.make("StorageClass/class", f"provisioner: {provisioner}, {body}")


def case_claim_takes_the_smallest_volume_that_fits(s):
    for name, size in (("small", "1Gi"), ("right", "3Gi"), ("large", "9Gi")):
        volume(s, name, size=size)
    volume(s, "read-only", "accessModes: [ReadOnlyMany]")
    volume(s, "block", "volumeMode: Block")
    bound(s)
    s.look("bound")


def case_claim_selector(s):
    volume(s, "plain")
    volume(s, "chosen", size="5Gi", meta="labels: {tier: gold}")
    bound(s, "selector: {matchLabels: {tier: gold}}")
    s.look("bound")


def case_claim_volume_name(s):
    volume(s, "plain")
    volume(s, "named", size="5Gi")
    bound(s, "volumeName: $NS-named")
    s.look("bound")


def case_claim_of_a_volume_that_is_too_small(s):
    volume(s, "small", size="1Gi")
    claim(s, "volumeName: $NS-small")
    s.event("VolumeMismatch")
    s.look("pending")


def case_volume_claim_ref(s):
    volume(s, "plain")
    volume(s, "reserved", "claimRef: {namespace: $NS, name: c}", "5Gi")
    bound(s)
    s.look("bound")


def case_claim_of_a_missing_class(s):
    claim(s)
    s.event("ProvisioningFailed")
    s.look("pending")
    volume(s, "late", "claimRef: {namespace: $NS, name: other}")
    s.patch("PersistentVolume/late", "spec: {claimRef: null}")
    s.status(CLAIM, "phase: Bound")
    s.look("a volume has come")


def case_claim_waits_for_a_provisioner(s):
    storage_class(s)
    s.look("a class")
    claim(s)
    s.event("ExternalProvisioning")
    s.look("pending")


def case_claim_waits_for_its_first_consumer(s):
    storage_class(s, "volumeBindingMode: WaitForFirstConsumer", "kubernetes.io/no-provisioner")
    s.node("a")
    s.node("b")
    volume(s, "v", "nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, "
                   "operator: In, values: [$NS-b]}]}]}}")
    s.look("a volume")
    claim(s)
    s.event("WaitForFirstConsumer")
    s.look("pending")
    s.pod("p", USES)
    s.running(1)
    s.look("the pod is where the volume is")


def case_volume_reclaim_retain(s):
    ref = volume(s, "v")
    bound(s)
    s.delete(CLAIM)
    s.status(ref, "phase: Released")
    s.look("released")
    s.patch(ref, "spec: {claimRef: null}")
    s.status(ref, "phase: Available")
    s.look("available again")


def case_volume_reclaim_delete_is_left_to_its_provisioner(s):
    ref = volume(s, "v", "persistentVolumeReclaimPolicy: Delete",
                 meta="annotations: {pv.kubernetes.io/provisioned-by: example.com/p}")
    bound(s)
    s.delete(CLAIM)
    s.status(ref, "phase: Released")
    s.look("released")


def case_claim_and_volume_protection(s):
    ref = volume(s, "v")
    bound(s)
    s.pod("p", f"nodeName: $NS-a, {USES}")
    s.running(1)
    s.look("in use")
    s.delete(ref)
    s.delete(CLAIM)
    s.look("both stay")
    s.delete("Pod/p")
    s.gone(CLAIM, ref)
    s.look("both have gone")


def case_claim_is_lost(s):
    ref = volume(s, "v")
    bound(s)
    s.delete(ref)
    s.patch(ref, "metadata: {finalizers: null}")
    s.status(CLAIM, "phase: Lost")
    s.look("lost")


def case_claim_expansion(s):
    storage_class(s, "allowVolumeExpansion: true")
    volume(s, "v")
    bound(s)
    s.look("bound")
    s.patch(CLAIM, "spec: {resources: {requests: {storage: 3Gi}}}")
    s.event("ExternalExpanding")
    s.look("left to the driver")


def case_ephemeral_volume(s):
    s.pod("p", "schedulerName: none, volumes: [{name: v, ephemeral: {volumeClaimTemplate: {metadata: {labels: {l: x}}, "
               f"spec: {{{BODY}}}}}}}}}]")
    s.event("ProvisioningFailed")
    s.look("the pod has its claim")
    s.delete("Pod/p")
    s.gone("PersistentVolumeClaim/p-v")
    s.look("both have gone")


def attachable(s, driver):
    s.make("CSIDriver/driver", f"spec: {{{driver}}}")
    s.node("a", "metadata: {annotations: {volumes.kubernetes.io/controller-managed-attach-detach: 'true'}}")
    volume(s, "v")
    bound(s)
    s.look("bound")
    s.pod("p", f"nodeName: $NS-a, {USES}")
    s.running(1)


def case_volume_is_attached_and_detached(s):
    attachable(s, "attachRequired: true")
    attachment, = s.some("VolumeAttachment", 1)
    s.patch(attachment, "status: {attached: true}", "status")
    s.event("SuccessfulAttachVolume")
    s.look("attached")
    s.delete("Pod/p")
    s.gone(attachment)
    s.look("detached")


def disk_nodes(s):
    for name in "ab":
        s.node(name, "metadata: {annotations: {volumes.kubernetes.io/controller-managed-attach-detach: 'true'}}")


def case_disk_moves_after_its_release(s):
    name = "'kubernetes.io/iscsi/127.0.0.1:iqn.2000-01.test:moves:3'"
    disk_nodes(s)
    volume(s, "v", "csi: null, iscsi: {targetPortal: 127.0.0.1, iqn: 'iqn.2000-01.test:moves', lun: 3}")
    bound(s)
    s.look("bound")
    s.pod("p", f"nodeName: $NS-a, {USES}")
    s.wait("Node/a", f"status: {{volumesAttached: [{{name: {name}}}]}}")
    s.patch("Node/a", f"status: {{volumesInUse: [{name}]}}", "status")
    s.pod("q", f"nodeName: $NS-b, {USES}")
    s.event("FailedAttachVolume")
    s.look("refused")
    s.delete("Pod/p")
    s.gone("Pod/p")
    s.look("still in use")
    s.patch("Node/a", "status: {volumesInUse: null}", "status")
    s.wait("Node/b", f"status: {{volumesAttached: [{{name: {name}}}]}}")
    s.look("moved")


def case_disk_in_a_pod_is_attached(s):
    disk_nodes(s)
    s.pod("p", "nodeName: $NS-a, volumes: [{name: v, fc: {targetWWNs: [50a1, 50a2], lun: 2}}]")
    s.pod("q", "nodeName: $NS-b, volumes: [{name: v, fc: {wwids: [36a1, 36a2]}}]")
    s.running(2)
    s.event("SuccessfulAttachVolume")
    s.look("attached")


def case_volume_needs_no_attachment(s):
    attachable(s, "attachRequired: false")
    s.look("no attachment")


@alone
def case_claim_gets_a_default_class_later(s):
    s.make(CLAIM, f"spec: {{{BODY}}}", "spec: {storageClassName: null}")
    s.event("FailedBinding")
    storage_class(s, "metadata: {annotations: {storageclass.kubernetes.io/is-default-class: 'true'}}")
    s.event("ExternalProvisioning")
    s.look("assigned")
    s.delete("StorageClass/class")


def case_claim_is_provisioned_for_a_selected_node(s):
    storage_class(s, "volumeBindingMode: WaitForFirstConsumer")
    s.look("a class")
    claim(s)
    s.event("WaitForFirstConsumer")
    s.look("pending")
    s.pod("p", USES)
    s.event("ExternalProvisioning")
    s.look("the node is selected")


def case_ephemeral_volume_does_not_take_a_foreign_claim(s):
    s.make("PersistentVolumeClaim/p-v", f"spec: {{{BODY}}}")
    s.look("a claim")
    s.pod("p", f"schedulerName: none, volumes: [{{name: v, ephemeral: {{volumeClaimTemplate: {{spec: {{{BODY}}}}}}}}}]")
    s.event("FailedBinding")
    s.look("refused")
