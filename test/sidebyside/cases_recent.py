"""What controllers gained after 1.32. planes.py turns on the gates that 1.34 does not have by default."""
from cases_endpoints import WEB, ZONE, behind, service, start
from cases_volumes import BODY, CLAIM, USES, bound, claim, storage_class, volume
from scene import alone

SINCE = "1.34"
GOLD = "VolumeAttributesClass/gold"
WANTS_GOLD = "volumeAttributesClassName: $NS-gold"


@alone
def case_service_cidr_is_held_by_a_service(s):
    """Kubernetes would give addresses of these ranges to the services of other scenarios."""
    wide = s.make("ServiceCIDR/wide", "spec: {cidrs: [10.200.0.0/24]}")
    narrow = s.make("ServiceCIDR/narrow", "spec: {cidrs: [10.200.0.0/28]}")
    s.condition(wide, "Ready")
    s.condition(narrow, "Ready")
    s.look("ready")
    s.make(WEB, "spec: {clusterIP: 10.200.0.99, ports: [{port: 80}]}")
    s.make("Service/other", "spec: {clusterIP: 10.200.0.9, ports: [{port: 80}]}")
    s.delete(wide)
    s.condition(wide, "Ready", "False")
    s.look("in use")
    s.delete(WEB)
    s.gone(wide)
    s.look("the other range has the last address")


def case_attributes_class_binds_and_is_protected(s):
    s.make(GOLD, "driverName: $NS-driver, parameters: {iops: '9'}")
    volume(s, "plain")
    fast = volume(s, "fast", WANTS_GOLD, size="5Gi")
    bound(s, WANTS_GOLD)
    s.delete(GOLD)
    s.look("bound")
    s.patch(CLAIM, "spec: {volumeAttributesClassName: silver}")
    s.patch(fast, "spec: {volumeAttributesClassName: silver}")
    s.look("still the current class")
    s.patch(CLAIM, "status: {currentVolumeAttributesClassName: silver}", "status")
    s.gone(GOLD)
    s.look("modified")


def case_attributes_class_of_a_named_volume(s):
    volume(s, "fast", WANTS_GOLD)
    claim(s, "volumeName: $NS-fast")
    s.event("VolumeMismatch")
    s.look("not bound")


def case_attributes_class_quota(s):
    quota = s.make("ResourceQuota/q", "spec: {hard: {requests.storage: 3Gi}, scopeSelector: {matchExpressions: "
                   "[{scopeName: VolumeAttributesClass, operator: In, values: [$NS-gold]}]}}")
    s.status(quota, "used: {requests.storage: '0'}")
    volume(s, "plain")
    bound(s)
    s.look("not counted")
    s.patch(CLAIM, f"spec: {{{WANTS_GOLD}}}")
    s.status(quota, "used: {requests.storage: 2Gi}")
    s.attempt("PersistentVolumeClaim/second", f"spec: {{{BODY}, {WANTS_GOLD}}}")
    s.look("counted")


def case_traffic_prefers_the_same_node(s):
    s.node("a", labels=f"{ZONE}: east")
    s.node("b")
    start(s, "one", "nodeName: $NS-a")
    start(s, "two", "nodeName: $NS-b")
    start(s, "unready", "nodeName: $NS-a", image="unready:1")
    service(s, "trafficDistribution: PreferSameNode")
    behind(s, "one", "two", "unready")
    s.look("node")
    s.patch(WEB, "spec: {trafficDistribution: PreferSameZone}")
    s.look("zone")
    s.patch(WEB, "spec: {trafficDistribution: null}")
    s.look("none")


def case_terminating_replicas(s):
    web = s.workload("Deployment/web", "replicas: 2")
    s.status(web, "availableReplicas: 2")
    s.look("running")
    s.hold_pods()
    s.scale(web, 0)
    s.status(web, "terminatingReplicas: 2")
    s.look("terminating")
    s.hold_pods(False)
    s.status(web, "terminatingReplicas: 0")
    s.look("gone")


def case_namespace_deletes_pods_first(s):
    start(s, "one")
    s.make("ConfigMap/kept")
    s.hold_pods()
    s.delete("Namespace/")
    s.condition("Namespace/", "NamespaceDeletionContentFailure", "False")
    s.look("only the pod is deleted")
    s.hold_pods(False)
    s.gone("ConfigMap/kept", "Namespace/")


def case_pod_is_nominated_while_its_volume_is_made(s):
    storage_class(s, "volumeBindingMode: WaitForFirstConsumer")
    claim(s)
    s.event("WaitForFirstConsumer")
    pod = s.pod("one", USES)
    s.status(pod, "nominatedNodeName: $NS-a")
    s.event("ExternalProvisioning")
    s.look("nominated")
    s.make("PersistentVolume/made", "spec: {storageClassName: $NS-class, accessModes: [ReadWriteOnce], capacity: {storage: 2Gi}, "
           f"hostPath: {{path: /made}}, claimRef: {{namespace: $NS, name: c, uid: {s.uid(CLAIM)}}}}}")
    s.status(pod, "phase: Running")
    s.look("bound")
