/* The rules of default roles that depend on a feature gate or on the emulated version. */
#include "kube/access/auth/policy_int.h"

#define READ       "get list watch"
#define WRITE      "create delete deletecollection patch update"
#define CHANGE     "patch update"
#define DEVICES    "resource.k8s.io"
#define NETWORKING "networking.k8s.io"

#define EDIT      "system:aggregate-to-edit"
#define VIEW      "system:aggregate-to-view"
#define SCHEDULER "system:kube-scheduler"
#define CLAIMS    "resource-claim-controller"
#define TAINTS    "device-taint-eviction-controller"
#define RANGES    "service-cidrs-controller"
#define CLASSES   "volumeattributesclass-protection-controller"
#define LOCKING   "system::leader-locking-"

#define WITH(name) .gate = KUBE_GATE_##name
#define WITH_DRA   WITH(DynamicResourceAllocation)

const struct policy_optional_role policy_optional_roles[] = {
    {CLAIMS, KUBE_GATE_DynamicResourceAllocation},
    {CLASSES, KUBE_GATE_VolumeAttributesClass},
    {RANGES, KUBE_GATE_MultiCIDRServiceAllocator},
    {"storage-version-migrator-controller", KUBE_GATE_StorageVersionMigrator},
    {TAINTS, KUBE_GATE_DRADeviceTaints},
    {"kube-apiserver-serving-clustertrustbundle-publisher", KUBE_GATE_ClusterTrustBundle},
    {"system:cluster-trust-bundle-discovery", KUBE_GATE_ClusterTrustBundle},
    {"podcertificaterequestcleaner", KUBE_GATE_PodCertificateRequest},
    {"selinux-warning-controller", KUBE_GATE_SELinuxChangePolicy},
    {NULL, KUBE_GATE_NONE},
};

const struct policy_optional_rule policy_optional_rules[] = {
    {{EDIT, WRITE, DEVICES, "resourceclaims resourceclaimtemplates", NULL}, WITH_DRA},
    {{EDIT, WRITE, "events.k8s.io", "events", NULL}, .since = 35},
    {{VIEW, READ, DEVICES, "resourceclaims resourceclaims/status resourceclaimtemplates", NULL},
     WITH_DRA},
    {{VIEW, READ, "events.k8s.io", "events", NULL}, .since = 35},

    {{"system:kubelet-api-admin", "*", "core", "nodes/configz nodes/healthz nodes/pods", NULL},
     WITH(KubeletFineGrainedAuthz)},
    {{"system:monitoring", "get", "core", "nodes/metrics", NULL}, .since = 33},
    {{"system:monitoring", "get", NULL, "/flagz", NULL}, WITH(ComponentFlagz)},
    {{"system:monitoring", "get", NULL, "/statusz", NULL}, WITH(ComponentStatusz)},
    {{"system:node", "get", DEVICES, "resourceclaims", NULL}, WITH_DRA},
    {{"system:node", "deletecollection", DEVICES, "resourceslices", NULL}, WITH_DRA},
    {{"system:node", READ, "certificates.k8s.io", "clustertrustbundles", NULL},
     WITH(ClusterTrustBundle)},
    {{"system:node", "create " READ, "certificates.k8s.io", "podcertificaterequests", NULL},
     WITH(PodCertificateRequest)},
    {{"system:node", "get", "core", "serviceaccounts", NULL},
     WITH(KubeletServiceAccountTokenForCredentialProviders)},
    {{"system:node", "create patch update", "events.k8s.io", "events", NULL}, .since = 35},
    {{"system:node-proxier", "list watch", NETWORKING, "servicecidrs", NULL},
     WITH(MultiCIDRServiceAllocator)},

    {{SCHEDULER, READ, DEVICES, "deviceclasses resourceslices", NULL}, WITH_DRA},
    {{SCHEDULER, "get list patch update watch", DEVICES, "resourceclaims resourceclaims/status",
      NULL},
     WITH_DRA},
    {{SCHEDULER, "update", "core", "pods/finalizers", NULL}, WITH_DRA},
    {{SCHEDULER, "create delete", DEVICES, "resourceclaims", NULL}, WITH(DRAExtendedResource)},
    {{SCHEDULER, READ, DEVICES, "devicetaintrules", NULL}, WITH(DRADeviceTaintRules)},
    {{SCHEDULER, CHANGE, DEVICES, "resourceclaims/binding", NULL},
     WITH(DRAResourceClaimGranularStatusAuthorization)},

    {{TAINTS, CHANGE, DEVICES, "devicetaintrules/status", NULL}, WITH(DRADeviceTaintRules)},
    {{TAINTS, READ, DEVICES, "devicetaintrules", NULL}, WITH(DRADeviceTaintRules)},
    {{CLAIMS, CHANGE, DEVICES, "resourceclaims/binding", NULL},
     WITH(DRAResourceClaimGranularStatusAuthorization)},
    {{"node-controller", READ, "coordination.k8s.io", "leases", NULL}, .since = 37},
    {{"pvc-protection-controller", "update", "core", "persistentvolumeclaims/status", NULL},
     .since = 36},

    {{LOCKING "kube-controller-manager", "watch", "core", "configmaps", NULL}, .until = 35},
    {{LOCKING "kube-controller-manager", "get update", "core", "configmaps",
      "kube-controller-manager"},
     .until = 35},
    {{LOCKING "kube-scheduler", "watch", "core", "configmaps", NULL}, .until = 35},
    {{LOCKING "kube-scheduler", "get update", "core", "configmaps", "kube-scheduler"}, .until = 35},
    {.rule.role = NULL},
};
