/* The table, in the order in which `kubectl api-resources` lists it. */
#include "kube/object/schema/resource.h"

#include "base/assert.h"
#include "base/view.h"
#include "kube/object/schema/schema.h"

#define READ_ONLY (KUBE_VERB_GET | KUBE_VERB_LIST)
#define ALL       KUBE_VERB_ALL
#define REVIEW    KUBE_VERB_CREATE

#define ADMISSION      "admissionregistration.k8s.io", "v1"
#define APPS           "apps", "v1"
#define AUTHENTICATION "authentication.k8s.io", "v1"
#define AUTHORIZATION  "authorization.k8s.io", "v1"
#define AUTOSCALING    "autoscaling"
#define BATCH          "batch", "v1"
#define CERTIFICATES   "certificates.k8s.io", "v1"
#define COORDINATION   "coordination.k8s.io", "v1"
#define CORE           "", "v1"
#define DISCOVERY      "discovery.k8s.io", "v1"
#define EVENTS         "events.k8s.io", "v1"
#define EXTENSIONS     "apiextensions.k8s.io", "v1"
#define FLOWCONTROL    "flowcontrol.apiserver.k8s.io", "v1"
#define METRICS        "metrics.k8s.io", "v1"
#define METRICS_BETA   "metrics.k8s.io", "v1beta1"
#define MIGRATION      "storagemigration.k8s.io", "v1"
#define NETWORKING     "networking.k8s.io", "v1"
#define NODE           "node.k8s.io", "v1"
#define POLICY         "policy", "v1"
#define RBAC           "rbac.authorization.k8s.io", "v1"
#define REGISTRATION   "apiregistration.k8s.io", "v1"
#define RESOURCE       "resource.k8s.io", "v1"
#define SCHEDULING     "scheduling.k8s.io", "v1"
#define STORAGE        "storage.k8s.io", "v1"

#define GENERATIONS (KUBE_TRAIT_SETS_GENERATION | KUBE_TRAIT_COUNTS_GENERATION)

/* id, group and version, kind, plural, singular, short names, categories, storage */
static const struct kube_resource resources[] = {
    {KUBE_RES_BINDING, CORE, "Binding", "bindings", "binding", "", "", NULL, .verbs = REVIEW,
     .namespaced = true},
    {KUBE_RES_COMPONENT_STATUS, CORE, "ComponentStatus", "componentstatuses", "componentstatus",
     "cs", "", NULL, .verbs = READ_ONLY},
    {KUBE_RES_CONFIG_MAP, CORE, "ConfigMap", "configmaps", "configmap", "cm", "", "configmaps",
     .verbs = ALL, .namespaced = true, .traits = KUBE_TRAIT_QUOTA_BY_PLURAL},
    {KUBE_RES_ENDPOINTS, CORE, "Endpoints", "endpoints", "endpoints", "ep", "",
     "services/endpoints", .verbs = ALL, .namespaced = true,
     .traits = KUBE_TRAIT_CREATED_BY_UPDATE},
    {KUBE_RES_EVENT, CORE, "Event", "events", "event", "ev", "", "events", .verbs = ALL,
     .namespaced = true, .name_rule = KUBE_NAME_PATH_SEGMENT,
     .traits = KUBE_TRAIT_VERSIONS | KUBE_TRAIT_CREATED_BY_UPDATE},
    {KUBE_RES_LIMIT_RANGE, CORE, "LimitRange", "limitranges", "limitrange", "limits", "",
     "limitranges", .verbs = ALL, .namespaced = true,
     .traits = KUBE_TRAIT_CREATED_BY_UPDATE | KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_NAMESPACE, CORE, "Namespace", "namespaces", "namespace", "ns", "", "namespaces",
     .verbs = ALL & ~KUBE_VERB_DELETECOLLECTION,
     .subresources = KUBE_SUB_STATUS | KUBE_SUB_FINALIZE, .name_rule = KUBE_NAME_LABEL,
     .traits = KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_NODE, CORE, "Node", "nodes", "node", "no,nod", "", "minions", .verbs = ALL,
     .subresources = KUBE_SUB_STATUS | KUBE_SUB_PROXY, .traits = KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_PERSISTENT_VOLUME_CLAIM, CORE, "PersistentVolumeClaim", "persistentvolumeclaims",
     "persistentvolumeclaim", "pvc", "", "persistentvolumeclaims", .verbs = ALL,
     .subresources = KUBE_SUB_STATUS, .namespaced = true, .traits = KUBE_TRAIT_SHOWS_DELETED},
    {KUBE_RES_PERSISTENT_VOLUME, CORE, "PersistentVolume", "persistentvolumes", "persistentvolume",
     "pv", "", "persistentvolumes", .verbs = ALL, .subresources = KUBE_SUB_STATUS,
     .traits = KUBE_TRAIT_SHOWS_DELETED},
    {KUBE_RES_POD, CORE, "Pod", "pods", "pod", "po", "all", "pods", .verbs = ALL,
     .subresources = KUBE_SUB_STATUS | KUBE_SUB_BINDING | KUBE_SUB_EVICTION |
                     KUBE_SUB_EPHEMERALCONTAINERS | KUBE_SUB_LOG | KUBE_SUB_EXEC | KUBE_SUB_ATTACH |
                     KUBE_SUB_PORTFORWARD | KUBE_SUB_PROXY | KUBE_SUB_RESIZE,
     .namespaced = true, .pod_spec = KUBE_POD_SPEC_OWN,
     .traits = KUBE_TRAIT_GRACEFUL | KUBE_TRAIT_SHOWS_DELETED},
    {KUBE_RES_POD_TEMPLATE, CORE, "PodTemplate", "podtemplates", "podtemplate", "", "",
     "podtemplates", .verbs = ALL, .namespaced = true, .pod_spec = KUBE_POD_SPEC_IN_TEMPLATE,
     .traits = GENERATIONS | KUBE_TRAIT_SHOWS_DELETED},
    {KUBE_RES_REPLICATION_CONTROLLER, CORE, "ReplicationController", "replicationcontrollers",
     "replicationcontroller", "rc", "all", "controllers", .verbs = ALL,
     .subresources = KUBE_SUB_STATUS | KUBE_SUB_SCALE, .namespaced = true,
     .pod_spec = KUBE_POD_SPEC_IN_SPEC_TEMPLATE,
     .traits = GENERATIONS | KUBE_TRAIT_ORPHANS | KUBE_TRAIT_QUOTA_BY_PLURAL},
    {KUBE_RES_RESOURCE_QUOTA, CORE, "ResourceQuota", "resourcequotas", "resourcequota", "quota", "",
     "resourcequotas", .verbs = ALL, .subresources = KUBE_SUB_STATUS, .namespaced = true,
     .traits = KUBE_TRAIT_SHOWS_DELETED | KUBE_TRAIT_QUOTA_BY_PLURAL | KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_SECRET, CORE, "Secret", "secrets", "secret", "", "", "secrets", .verbs = ALL,
     .namespaced = true, .traits = KUBE_TRAIT_QUOTA_BY_PLURAL},
    {KUBE_RES_SERVICE_ACCOUNT, CORE, "ServiceAccount", "serviceaccounts", "serviceaccount", "sa",
     "", "serviceaccounts", .verbs = ALL, .subresources = KUBE_SUB_TOKEN, .namespaced = true,
     .traits = KUBE_TRAIT_SHOWS_DELETED | KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_SERVICE, CORE, "Service", "services", "service", "svc", "all", "services/specs",
     .verbs = ALL, .subresources = KUBE_SUB_STATUS | KUBE_SUB_PROXY, .namespaced = true,
     .name_rule = KUBE_NAME_DNS1035,
     .traits = KUBE_TRAIT_CREATED_BY_UPDATE | KUBE_TRAIT_SHOWS_DELETED | KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_MUTATING_ADMISSION_POLICY, ADMISSION, "MutatingAdmissionPolicy",
     "mutatingadmissionpolicies", "mutatingadmissionpolicy", "", "api-extensions",
     "mutatingadmissionpolicies", .verbs = ALL,
     .traits = GENERATIONS | KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_ANY_FINALIZER |
               KUBE_TRAIT_ALWAYS_CACHED,
     .gate = KUBE_GATE_MutatingAdmissionPolicy},
    {KUBE_RES_MUTATING_ADMISSION_POLICY_BINDING, ADMISSION, "MutatingAdmissionPolicyBinding",
     "mutatingadmissionpolicybindings", "mutatingadmissionpolicybinding", "", "api-extensions",
     "mutatingadmissionpolicybindings", .verbs = ALL,
     .traits = GENERATIONS | KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_ANY_FINALIZER,
     .gate = KUBE_GATE_MutatingAdmissionPolicy},
    {KUBE_RES_MUTATING_WEBHOOK_CONFIGURATION, ADMISSION, "MutatingWebhookConfiguration",
     "mutatingwebhookconfigurations", "mutatingwebhookconfiguration", "", "api-extensions",
     "mutatingwebhookconfigurations", .verbs = ALL,
     .traits = GENERATIONS | KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_ANY_FINALIZER |
               KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_VALIDATING_ADMISSION_POLICY, ADMISSION, "ValidatingAdmissionPolicy",
     "validatingadmissionpolicies", "validatingadmissionpolicy", "", "api-extensions",
     "validatingadmissionpolicies", .verbs = ALL, .subresources = KUBE_SUB_STATUS,
     .traits = GENERATIONS | KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_STATUS_KEEPS_METADATA |
               KUBE_TRAIT_ANY_FINALIZER | KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_VALIDATING_ADMISSION_POLICY_BINDING, ADMISSION, "ValidatingAdmissionPolicyBinding",
     "validatingadmissionpolicybindings", "validatingadmissionpolicybinding", "", "api-extensions",
     "validatingadmissionpolicybindings", .verbs = ALL,
     .traits = GENERATIONS | KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_ANY_FINALIZER},
    {KUBE_RES_VALIDATING_WEBHOOK_CONFIGURATION, ADMISSION, "ValidatingWebhookConfiguration",
     "validatingwebhookconfigurations", "validatingwebhookconfiguration", "", "api-extensions",
     "validatingwebhookconfigurations", .verbs = ALL,
     .traits = GENERATIONS | KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_ANY_FINALIZER |
               KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_CUSTOM_RESOURCE_DEFINITION, EXTENSIONS, "CustomResourceDefinition",
     "customresourcedefinitions", "customresourcedefinition", "crd,crds", "api-extensions",
     "apiextensions.k8s.io/customresourcedefinitions", .verbs = ALL,
     .subresources = KUBE_SUB_STATUS,
     .traits = GENERATIONS | KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_ANY_FINALIZER |
               KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_API_SERVICE, REGISTRATION, "APIService", "apiservices", "apiservice", "",
     "api-extensions", "apiregistration.k8s.io/apiservices", .verbs = ALL,
     .subresources = KUBE_SUB_STATUS, .name_rule = KUBE_NAME_PATH_SEGMENT,
     .traits =
         KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_STATUS_KEEPS_METADATA | KUBE_TRAIT_ANY_FINALIZER},
    {KUBE_RES_CONTROLLER_REVISION, APPS, "ControllerRevision", "controllerrevisions",
     "controllerrevision", "", "", "controllerrevisions", .verbs = ALL, .namespaced = true},
    {KUBE_RES_DAEMON_SET, APPS, "DaemonSet", "daemonsets", "daemonset", "ds", "all", "daemonsets",
     .verbs = ALL, .subresources = KUBE_SUB_STATUS, .namespaced = true,
     .pod_spec = KUBE_POD_SPEC_IN_SPEC_TEMPLATE, .traits = GENERATIONS},
    {KUBE_RES_DEPLOYMENT, APPS, "Deployment", "deployments", "deployment", "deploy", "all",
     "deployments", .verbs = ALL, .subresources = KUBE_SUB_STATUS | KUBE_SUB_SCALE,
     .namespaced = true, .pod_spec = KUBE_POD_SPEC_IN_SPEC_TEMPLATE, .traits = GENERATIONS},
    {KUBE_RES_REPLICA_SET, APPS, "ReplicaSet", "replicasets", "replicaset", "rs", "all",
     "replicasets", .verbs = ALL, .subresources = KUBE_SUB_STATUS | KUBE_SUB_SCALE,
     .namespaced = true, .pod_spec = KUBE_POD_SPEC_IN_SPEC_TEMPLATE, .traits = GENERATIONS},
    {KUBE_RES_STATEFUL_SET, APPS, "StatefulSet", "statefulsets", "statefulset", "sts", "all",
     "statefulsets", .verbs = ALL, .subresources = KUBE_SUB_STATUS | KUBE_SUB_SCALE,
     .namespaced = true, .name_rule = KUBE_NAME_LABEL, .pod_spec = KUBE_POD_SPEC_IN_SPEC_TEMPLATE,
     .traits = GENERATIONS},
    {KUBE_RES_SELF_SUBJECT_REVIEW, AUTHENTICATION, "SelfSubjectReview", "selfsubjectreviews",
     "selfsubjectreview", "", "", NULL, .verbs = REVIEW},
    {KUBE_RES_TOKEN_REVIEW, AUTHENTICATION, "TokenReview", "tokenreviews", "tokenreview", "", "",
     NULL, .verbs = REVIEW},
    {KUBE_RES_LOCAL_SUBJECT_ACCESS_REVIEW, AUTHORIZATION, "LocalSubjectAccessReview",
     "localsubjectaccessreviews", "localsubjectaccessreview", "", "", NULL, .verbs = REVIEW,
     .namespaced = true},
    {KUBE_RES_SELF_SUBJECT_ACCESS_REVIEW, AUTHORIZATION, "SelfSubjectAccessReview",
     "selfsubjectaccessreviews", "selfsubjectaccessreview", "", "", NULL, .verbs = REVIEW},
    {KUBE_RES_SELF_SUBJECT_RULES_REVIEW, AUTHORIZATION, "SelfSubjectRulesReview",
     "selfsubjectrulesreviews", "selfsubjectrulesreview", "", "", NULL, .verbs = REVIEW},
    {KUBE_RES_SUBJECT_ACCESS_REVIEW, AUTHORIZATION, "SubjectAccessReview", "subjectaccessreviews",
     "subjectaccessreview", "", "", NULL, .verbs = REVIEW},
    {KUBE_RES_HORIZONTAL_POD_AUTOSCALER, AUTOSCALING, "v2", "HorizontalPodAutoscaler",
     "horizontalpodautoscalers", "horizontalpodautoscaler", "hpa", "all",
     "horizontalpodautoscalers", .verbs = ALL, .subresources = KUBE_SUB_STATUS, .namespaced = true,
     .traits = KUBE_TRAIT_VERSIONS},
    {KUBE_RES_HORIZONTAL_POD_AUTOSCALER, AUTOSCALING, "v1", "HorizontalPodAutoscaler",
     "horizontalpodautoscalers", "horizontalpodautoscaler", "hpa", "all",
     "horizontalpodautoscalers", .verbs = ALL, .subresources = KUBE_SUB_STATUS, .namespaced = true,
     .traits = KUBE_TRAIT_VERSIONS},
    {KUBE_RES_CRON_JOB, BATCH, "CronJob", "cronjobs", "cronjob", "cj", "all", "cronjobs",
     .verbs = ALL, .subresources = KUBE_SUB_STATUS, .namespaced = true,
     .pod_spec = KUBE_POD_SPEC_IN_JOB_TEMPLATE, .traits = GENERATIONS},
    {KUBE_RES_JOB, BATCH, "Job", "jobs", "job", "", "all", "jobs", .verbs = ALL,
     .subresources = KUBE_SUB_STATUS, .namespaced = true,
     .pod_spec = KUBE_POD_SPEC_IN_SPEC_TEMPLATE, .traits = GENERATIONS | KUBE_TRAIT_ORPHANS},
    {KUBE_RES_CERTIFICATE_SIGNING_REQUEST, CERTIFICATES, "CertificateSigningRequest",
     "certificatesigningrequests", "certificatesigningrequest", "csr", "",
     "certificatesigningrequests", .verbs = ALL,
     .subresources = KUBE_SUB_STATUS | KUBE_SUB_APPROVAL, .name_rule = KUBE_NAME_PATH_SEGMENT},
    {KUBE_RES_CLUSTER_TRUST_BUNDLE, CERTIFICATES, "ClusterTrustBundle", "clustertrustbundles",
     "clustertrustbundle", "", "", "clustertrustbundles", .verbs = ALL,
     .name_rule = KUBE_NAME_PATH_SEGMENT, .traits = KUBE_TRAIT_NEEDS_VERSION,
     .gate = KUBE_GATE_ClusterTrustBundle},
    {KUBE_RES_POD_CERTIFICATE_REQUEST, CERTIFICATES, "PodCertificateRequest",
     "podcertificaterequests", "podcertificaterequest", "", "", "podcertificaterequests",
     .verbs = ALL, .subresources = KUBE_SUB_STATUS, .namespaced = true,
     .traits = KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_STATUS_KEEPS_METADATA,
     .gate = KUBE_GATE_PodCertificateRequest},
    {KUBE_RES_LEASE, COORDINATION, "Lease", "leases", "lease", "", "", "leases", .verbs = ALL,
     .namespaced = true,
     .traits = KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_CREATED_BY_UPDATE | KUBE_TRAIT_ANY_FINALIZER},
    {KUBE_RES_ENDPOINT_SLICE, DISCOVERY, "EndpointSlice", "endpointslices", "endpointslice", "", "",
     "endpointslices", .verbs = ALL, .namespaced = true, .traits = GENERATIONS},
    {KUBE_RES_EVENT, EVENTS, "Event", "events", "event", "ev", "", "events", .verbs = ALL,
     .namespaced = true, .traits = KUBE_TRAIT_VERSIONS | KUBE_TRAIT_CREATED_BY_UPDATE},
    {KUBE_RES_FLOW_SCHEMA, FLOWCONTROL, "FlowSchema", "flowschemas", "flowschema", "", "",
     "flowschemas", .verbs = ALL, .subresources = KUBE_SUB_STATUS,
     .traits = GENERATIONS | KUBE_TRAIT_STATUS_KEEPS_METADATA},
    {KUBE_RES_PRIORITY_LEVEL_CONFIGURATION, FLOWCONTROL, "PriorityLevelConfiguration",
     "prioritylevelconfigurations", "prioritylevelconfiguration", "", "",
     "prioritylevelconfigurations", .verbs = ALL, .subresources = KUBE_SUB_STATUS,
     .traits = GENERATIONS | KUBE_TRAIT_STATUS_KEEPS_METADATA},
    {KUBE_RES_NODE_METRICS, METRICS_BETA, "NodeMetrics", "nodes", "", "", "", NULL,
     .verbs = READ_ONLY},
    {KUBE_RES_POD_METRICS, METRICS_BETA, "PodMetrics", "pods", "", "", "", NULL, .verbs = READ_ONLY,
     .namespaced = true},
    {KUBE_RES_NODE_METRICS, METRICS, "NodeMetrics", "nodes", "", "", "", NULL, .verbs = READ_ONLY},
    {KUBE_RES_POD_METRICS, METRICS, "PodMetrics", "pods", "", "", "", NULL, .verbs = READ_ONLY,
     .namespaced = true},
    {KUBE_RES_INGRESS_CLASS, NETWORKING, "IngressClass", "ingressclasses", "ingressclass", "", "",
     "ingressclasses", .verbs = ALL, .traits = GENERATIONS | KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_INGRESS, NETWORKING, "Ingress", "ingresses", "ingress", "ing", "", "ingress",
     .verbs = ALL, .subresources = KUBE_SUB_STATUS, .namespaced = true, .traits = GENERATIONS},
    {KUBE_RES_IP_ADDRESS, NETWORKING, "IPAddress", "ipaddresses", "ipaddress", "ip", "",
     "ipaddresses", .verbs = ALL, .name_rule = KUBE_NAME_PATH_SEGMENT,
     .gate = KUBE_GATE_MultiCIDRServiceAllocator},
    {KUBE_RES_NETWORK_POLICY, NETWORKING, "NetworkPolicy", "networkpolicies", "networkpolicy",
     "netpol", "", "networkpolicies", .verbs = ALL, .namespaced = true, .traits = GENERATIONS},
    {KUBE_RES_SERVICE_CIDR, NETWORKING, "ServiceCIDR", "servicecidrs", "servicecidr", "", "",
     "servicecidrs", .verbs = ALL, .subresources = KUBE_SUB_STATUS,
     .traits = KUBE_TRAIT_STATUS_KEEPS_METADATA, .gate = KUBE_GATE_MultiCIDRServiceAllocator},
    {KUBE_RES_RUNTIME_CLASS, NODE, "RuntimeClass", "runtimeclasses", "runtimeclass", "", "",
     "runtimeclasses", .verbs = ALL,
     .traits = KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_CREATED_BY_UPDATE | KUBE_TRAIT_ANY_FINALIZER |
               KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_POD_DISRUPTION_BUDGET, POLICY, "PodDisruptionBudget", "poddisruptionbudgets",
     "poddisruptionbudget", "pdb", "", "poddisruptionbudgets", .verbs = ALL,
     .subresources = KUBE_SUB_STATUS, .namespaced = true, .name_rule = KUBE_NAME_PATH_SEGMENT,
     .traits = GENERATIONS | KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_ANY_FINALIZER |
               KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_CLUSTER_ROLE_BINDING, RBAC, "ClusterRoleBinding", "clusterrolebindings",
     "clusterrolebinding", "", "", "clusterrolebindings", .verbs = ALL,
     .name_rule = KUBE_NAME_PATH_SEGMENT, .traits = KUBE_TRAIT_CREATED_BY_UPDATE},
    {KUBE_RES_CLUSTER_ROLE, RBAC, "ClusterRole", "clusterroles", "clusterrole", "", "",
     "clusterroles", .verbs = ALL, .name_rule = KUBE_NAME_PATH_SEGMENT,
     .traits = KUBE_TRAIT_CREATED_BY_UPDATE},
    {KUBE_RES_ROLE_BINDING, RBAC, "RoleBinding", "rolebindings", "rolebinding", "", "",
     "rolebindings", .verbs = ALL, .namespaced = true, .name_rule = KUBE_NAME_PATH_SEGMENT,
     .traits = KUBE_TRAIT_CREATED_BY_UPDATE},
    {KUBE_RES_ROLE, RBAC, "Role", "roles", "role", "", "", "roles", .verbs = ALL,
     .namespaced = true, .name_rule = KUBE_NAME_PATH_SEGMENT,
     .traits = KUBE_TRAIT_CREATED_BY_UPDATE},
    {KUBE_RES_DEVICE_CLASS, RESOURCE, "DeviceClass", "deviceclasses", "deviceclass", "", "",
     "deviceclasses", .verbs = ALL, .traits = GENERATIONS | KUBE_TRAIT_SHOWS_DELETED,
     .gate = KUBE_GATE_DynamicResourceAllocation},
    {KUBE_RES_DEVICE_TAINT_RULE, RESOURCE, "DeviceTaintRule", "devicetaintrules", "devicetaintrule",
     "", "", "devicetaintrules", .verbs = ALL, .subresources = KUBE_SUB_STATUS,
     .traits = GENERATIONS | KUBE_TRAIT_STATUS_KEEPS_METADATA | KUBE_TRAIT_SHOWS_DELETED,
     .gate = KUBE_GATE_DRADeviceTaintRules},
    {KUBE_RES_RESOURCE_CLAIM, RESOURCE, "ResourceClaim", "resourceclaims", "resourceclaim", "", "",
     "resourceclaims", .verbs = ALL, .subresources = KUBE_SUB_STATUS, .namespaced = true,
     .traits = KUBE_TRAIT_STATUS_KEEPS_METADATA | KUBE_TRAIT_SHOWS_DELETED,
     .gate = KUBE_GATE_DynamicResourceAllocation},
    {KUBE_RES_RESOURCE_CLAIM_TEMPLATE, RESOURCE, "ResourceClaimTemplate", "resourceclaimtemplates",
     "resourceclaimtemplate", "", "", "resourceclaimtemplates", .verbs = ALL, .namespaced = true,
     .traits = KUBE_TRAIT_SHOWS_DELETED, .gate = KUBE_GATE_DynamicResourceAllocation},
    {KUBE_RES_RESOURCE_SLICE, RESOURCE, "ResourceSlice", "resourceslices", "resourceslice", "", "",
     "resourceslices", .verbs = ALL, .traits = GENERATIONS | KUBE_TRAIT_SHOWS_DELETED,
     .gate = KUBE_GATE_DynamicResourceAllocation},
    {KUBE_RES_PRIORITY_CLASS, SCHEDULING, "PriorityClass", "priorityclasses", "priorityclass", "pc",
     "", "priorityclasses", .verbs = ALL,
     .traits = KUBE_TRAIT_SETS_GENERATION | KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_CSI_DRIVER, STORAGE, "CSIDriver", "csidrivers", "csidriver", "", "", "csidrivers",
     .verbs = ALL,
     .traits = KUBE_TRAIT_COUNTS_GENERATION | KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_SHOWS_DELETED},
    {KUBE_RES_CSI_NODE, STORAGE, "CSINode", "csinodes", "csinode", "", "", "csinodes", .verbs = ALL,
     .traits = KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_SHOWS_DELETED},
    {KUBE_RES_CSI_STORAGE_CAPACITY, STORAGE, "CSIStorageCapacity", "csistoragecapacities",
     "csistoragecapacity", "", "", "csistoragecapacities", .verbs = ALL, .namespaced = true,
     .traits = KUBE_TRAIT_NEEDS_VERSION},
    {KUBE_RES_STORAGE_CLASS, STORAGE, "StorageClass", "storageclasses", "storageclass", "sc", "",
     "storageclasses", .verbs = ALL, .traits = KUBE_TRAIT_SHOWS_DELETED | KUBE_TRAIT_ALWAYS_CACHED},
    {KUBE_RES_VOLUME_ATTACHMENT, STORAGE, "VolumeAttachment", "volumeattachments",
     "volumeattachment", "", "", "volumeattachments", .verbs = ALL, .subresources = KUBE_SUB_STATUS,
     .traits =
         KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_STATUS_KEEPS_METADATA | KUBE_TRAIT_SHOWS_DELETED},
    {KUBE_RES_VOLUME_ATTRIBUTES_CLASS, STORAGE, "VolumeAttributesClass", "volumeattributesclasses",
     "volumeattributesclass", "vac", "", "volumeattributesclasses", .verbs = ALL,
     .traits = KUBE_TRAIT_SHOWS_DELETED, .gate = KUBE_GATE_VolumeAttributesClass},
    {KUBE_RES_STORAGE_VERSION_MIGRATION, MIGRATION, "StorageVersionMigration",
     "storageversionmigrations", "storageversionmigration", "", "", "storageversionmigrations",
     .verbs = ALL, .subresources = KUBE_SUB_STATUS,
     .traits = KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_STATUS_KEEPS_METADATA,
     .gate = KUBE_GATE_StorageVersionMigrator},
};

enum { N_RESOURCES = sizeof resources / sizeof resources[0] };

static const char *const only_v1[] = {"v1", NULL};
static const char *const v1_v1beta1[] = {"v1", "v1beta1", NULL};
static const char *const v2_v1[] = {"v2", "v1", NULL};

/* In the order of kube-apiserver's priorities. */
static const struct kube_group groups[] = {
    {"apiregistration.k8s.io", only_v1},
    {"apps", only_v1},
    {"events.k8s.io", only_v1},
    {"authentication.k8s.io", only_v1},
    {"authorization.k8s.io", only_v1},
    {"autoscaling", v2_v1},
    {"batch", only_v1},
    {"certificates.k8s.io", only_v1},
    {"networking.k8s.io", only_v1},
    {"policy", only_v1},
    {"rbac.authorization.k8s.io", only_v1},
    {"storage.k8s.io", only_v1},
    {"admissionregistration.k8s.io", only_v1},
    {"apiextensions.k8s.io", only_v1},
    {"scheduling.k8s.io", only_v1},
    {"coordination.k8s.io", only_v1},
    {"node.k8s.io", only_v1},
    {"discovery.k8s.io", only_v1},
    {"resource.k8s.io", only_v1},
    {"flowcontrol.apiserver.k8s.io", only_v1},
    {"storagemigration.k8s.io", only_v1},
    {"metrics.k8s.io", v1_v1beta1},
};

static const char *const subresource_names[KUBE_SUB_COUNT] = {
    "status", "scale", "binding", "eviction", "ephemeralcontainers", "finalize", "approval",
    "token",  "log",   "exec",    "attach",   "portforward",         "proxy",    "resize",
};

bool kube_resource_is_enabled(const struct kube_resource *r, const struct kube_gates *gates)
{
    const struct kube_kind *kind =
        kube_kind_find(view_str(r->group), view_str(r->version), view_str(r->kind));

    return kube_gates_is_on(gates, r->gate) && kind->introduced <= kube_gates_minor(gates);
}

size_t kube_resource_count(void)
{
    return N_RESOURCES;
}

const struct kube_resource *kube_resource_at(size_t i)
{
    kvs_assert(i < N_RESOURCES);
    return &resources[i];
}

const struct kube_resource *kube_resource_of(enum kube_resource_id id)
{
    size_t i = 0;

    while (resources[i].id != id) {
        i++;
        kvs_assert(i < N_RESOURCES);
    }
    return &resources[i];
}

static bool
resource_in(const struct kube_resource *r, struct kvs_view group, struct kvs_view version)
{
    return view_equal_str(group, r->group) && view_equal_str(version, r->version);
}

const struct kube_resource *
kube_resource_find(struct kvs_view group, struct kvs_view version, struct kvs_view plural)
{
    for (size_t i = 0; i < N_RESOURCES; i++) {
        if (view_equal_str(plural, resources[i].plural) &&
            resource_in(&resources[i], group, version)) {
            return &resources[i];
        }
    }
    return NULL;
}

const struct kube_resource *
kube_resource_by_kind(struct kvs_view group, struct kvs_view version, struct kvs_view kind)
{
    for (size_t i = 0; i < N_RESOURCES; i++) {
        if (view_equal_str(kind, resources[i].kind) && resource_in(&resources[i], group, version)) {
            return &resources[i];
        }
    }
    return NULL;
}

bool kube_resource_is_event(const struct kube_resource *r)
{
    return r->id == KUBE_RES_EVENT;
}

bool kube_resource_has_versions(const struct kube_resource *r)
{
    if (r->custom != NULL) {
        return r->custom->has_versions;
    }
    return kube_resource_has(r, KUBE_TRAIT_VERSIONS);
}

const struct kube_resource *kube_resource_storage(const struct kube_resource *r)
{
    if (r->custom != NULL) {
        return r->custom->storage;
    }
    return kube_resource_has_versions(r) ? kube_resource_of(r->id) : r;
}

size_t kube_resource_index(const struct kube_resource *r)
{
    kvs_assert(r >= resources && r < resources + N_RESOURCES);
    return (size_t)(r - resources);
}

size_t kube_group_count(void)
{
    return sizeof groups / sizeof groups[0];
}

const struct kube_group *kube_group_at(size_t i)
{
    kvs_assert(i < kube_group_count());
    return &groups[i];
}

const struct kube_group *kube_group_find(struct kvs_view name)
{
    for (size_t i = 0; i < kube_group_count(); i++) {
        if (view_equal_str(name, groups[i].name)) {
            return &groups[i];
        }
    }
    return NULL;
}

const char *kube_subresource_name(enum kube_subresource sub)
{
    for (unsigned i = 0; i < KUBE_SUB_COUNT; i++) {
        if (sub == 1u << i) {
            return subresource_names[i];
        }
    }
    return NULL;
}

enum kube_subresource kube_subresource_find(struct kvs_view name)
{
    for (unsigned i = 0; i < KUBE_SUB_COUNT; i++) {
        if (view_equal_str(name, subresource_names[i])) {
            return (enum kube_subresource)(1u << i);
        }
    }
    return KUBE_SUB_NONE;
}
