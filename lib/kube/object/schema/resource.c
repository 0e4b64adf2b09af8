/* The table, in the order in which `kubectl api-resources` of 1.32 lists it. */
#include "kube/object/schema/resource.h"

#include <string.h>

#include "base/assert.h"
#include "base/view.h"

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
#define METRICS        "metrics.k8s.io", "v1beta1"
#define NETWORKING     "networking.k8s.io", "v1"
#define NODE           "node.k8s.io", "v1"
#define POLICY         "policy", "v1"
#define RBAC           "rbac.authorization.k8s.io", "v1"
#define REGISTRATION   "apiregistration.k8s.io", "v1"
#define SCHEDULING     "scheduling.k8s.io", "v1"
#define STORAGE        "storage.k8s.io", "v1"

/* group and version, kind, plural, singular, short names, categories, storage, verbs,
 * subresources, namespaced, graceful, shows deleted, no custom resource */
static const struct kube_resource resources[] = {
    {CORE, "Binding", "bindings", "binding", "", "", NULL, REVIEW, 0, true, false, false, NULL},
    {CORE, "ComponentStatus", "componentstatuses", "componentstatus", "cs", "", NULL, READ_ONLY, 0,
     false, false, false, NULL},
    {CORE, "ConfigMap", "configmaps", "configmap", "cm", "", "configmaps", ALL, 0, true, false,
     false, NULL},
    {CORE, "Endpoints", "endpoints", "endpoints", "ep", "", "services/endpoints", ALL, 0, true,
     false, false, NULL},
    {CORE, "Event", "events", "event", "ev", "", "events", ALL, 0, true, false, false, NULL},
    {CORE, "LimitRange", "limitranges", "limitrange", "limits", "", "limitranges", ALL, 0, true,
     false, false, NULL},
    {CORE, "Namespace", "namespaces", "namespace", "ns", "", "namespaces",
     ALL & ~KUBE_VERB_DELETECOLLECTION, KUBE_SUB_STATUS | KUBE_SUB_FINALIZE, false, false, false,
     NULL},
    {CORE, "Node", "nodes", "node", "no,nod", "", "minions", ALL, KUBE_SUB_STATUS | KUBE_SUB_PROXY,
     false, false, false, NULL},
    {CORE, "PersistentVolumeClaim", "persistentvolumeclaims", "persistentvolumeclaim", "pvc", "",
     "persistentvolumeclaims", ALL, KUBE_SUB_STATUS, true, false, true, NULL},
    {CORE, "PersistentVolume", "persistentvolumes", "persistentvolume", "pv", "",
     "persistentvolumes", ALL, KUBE_SUB_STATUS, false, false, true, NULL},
    {CORE, "Pod", "pods", "pod", "po", "all", "pods", ALL,
     KUBE_SUB_STATUS | KUBE_SUB_BINDING | KUBE_SUB_EVICTION | KUBE_SUB_EPHEMERALCONTAINERS |
         KUBE_SUB_LOG | KUBE_SUB_EXEC | KUBE_SUB_ATTACH | KUBE_SUB_PORTFORWARD | KUBE_SUB_PROXY,
     true, true, true, NULL},
    {CORE, "PodTemplate", "podtemplates", "podtemplate", "", "", "podtemplates", ALL, 0, true,
     false, true, NULL},
    {CORE, "ReplicationController", "replicationcontrollers", "replicationcontroller", "rc", "all",
     "controllers", ALL, KUBE_SUB_STATUS | KUBE_SUB_SCALE, true, false, false, NULL},
    {CORE, "ResourceQuota", "resourcequotas", "resourcequota", "quota", "", "resourcequotas", ALL,
     KUBE_SUB_STATUS, true, false, true, NULL},
    {CORE, "Secret", "secrets", "secret", "", "", "secrets", ALL, 0, true, false, false, NULL},
    {CORE, "ServiceAccount", "serviceaccounts", "serviceaccount", "sa", "", "serviceaccounts", ALL,
     KUBE_SUB_TOKEN, true, false, true, NULL},
    {CORE, "Service", "services", "service", "svc", "all", "services/specs", ALL,
     KUBE_SUB_STATUS | KUBE_SUB_PROXY, true, false, true, NULL},
    {ADMISSION, "MutatingWebhookConfiguration", "mutatingwebhookconfigurations",
     "mutatingwebhookconfiguration", "", "api-extensions", "mutatingwebhookconfigurations", ALL, 0,
     false, false, false, NULL},
    {ADMISSION, "ValidatingAdmissionPolicy", "validatingadmissionpolicies",
     "validatingadmissionpolicy", "", "api-extensions", "validatingadmissionpolicies", ALL,
     KUBE_SUB_STATUS, false, false, false, NULL},
    {ADMISSION, "ValidatingAdmissionPolicyBinding", "validatingadmissionpolicybindings",
     "validatingadmissionpolicybinding", "", "api-extensions", "validatingadmissionpolicybindings",
     ALL, 0, false, false, false, NULL},
    {ADMISSION, "ValidatingWebhookConfiguration", "validatingwebhookconfigurations",
     "validatingwebhookconfiguration", "", "api-extensions", "validatingwebhookconfigurations", ALL,
     0, false, false, false, NULL},
    {EXTENSIONS, "CustomResourceDefinition", "customresourcedefinitions",
     "customresourcedefinition", "crd,crds", "api-extensions",
     "apiextensions.k8s.io/customresourcedefinitions", ALL, KUBE_SUB_STATUS, false, false, false,
     NULL},
    {REGISTRATION, "APIService", "apiservices", "apiservice", "", "api-extensions",
     "apiregistration.k8s.io/apiservices", ALL, KUBE_SUB_STATUS, false, false, false, NULL},
    {APPS, "ControllerRevision", "controllerrevisions", "controllerrevision", "", "",
     "controllerrevisions", ALL, 0, true, false, false, NULL},
    {APPS, "DaemonSet", "daemonsets", "daemonset", "ds", "all", "daemonsets", ALL, KUBE_SUB_STATUS,
     true, false, false, NULL},
    {APPS, "Deployment", "deployments", "deployment", "deploy", "all", "deployments", ALL,
     KUBE_SUB_STATUS | KUBE_SUB_SCALE, true, false, false, NULL},
    {APPS, "ReplicaSet", "replicasets", "replicaset", "rs", "all", "replicasets", ALL,
     KUBE_SUB_STATUS | KUBE_SUB_SCALE, true, false, false, NULL},
    {APPS, "StatefulSet", "statefulsets", "statefulset", "sts", "all", "statefulsets", ALL,
     KUBE_SUB_STATUS | KUBE_SUB_SCALE, true, false, false, NULL},
    {AUTHENTICATION, "SelfSubjectReview", "selfsubjectreviews", "selfsubjectreview", "", "", NULL,
     REVIEW, 0, false, false, false, NULL},
    {AUTHENTICATION, "TokenReview", "tokenreviews", "tokenreview", "", "", NULL, REVIEW, 0, false,
     false, false, NULL},
    {AUTHORIZATION, "LocalSubjectAccessReview", "localsubjectaccessreviews",
     "localsubjectaccessreview", "", "", NULL, REVIEW, 0, true, false, false, NULL},
    {AUTHORIZATION, "SelfSubjectAccessReview", "selfsubjectaccessreviews",
     "selfsubjectaccessreview", "", "", NULL, REVIEW, 0, false, false, false, NULL},
    {AUTHORIZATION, "SelfSubjectRulesReview", "selfsubjectrulesreviews", "selfsubjectrulesreview",
     "", "", NULL, REVIEW, 0, false, false, false, NULL},
    {AUTHORIZATION, "SubjectAccessReview", "subjectaccessreviews", "subjectaccessreview", "", "",
     NULL, REVIEW, 0, false, false, false, NULL},
    {AUTOSCALING, "v2", "HorizontalPodAutoscaler", "horizontalpodautoscalers",
     "horizontalpodautoscaler", "hpa", "all", "horizontalpodautoscalers", ALL, KUBE_SUB_STATUS,
     true, false, false, NULL},
    {AUTOSCALING, "v1", "HorizontalPodAutoscaler", "horizontalpodautoscalers",
     "horizontalpodautoscaler", "hpa", "all", "horizontalpodautoscalers", ALL, KUBE_SUB_STATUS,
     true, false, false, NULL},
    {BATCH, "CronJob", "cronjobs", "cronjob", "cj", "all", "cronjobs", ALL, KUBE_SUB_STATUS, true,
     false, false, NULL},
    {BATCH, "Job", "jobs", "job", "", "all", "jobs", ALL, KUBE_SUB_STATUS, true, false, false,
     NULL},
    {CERTIFICATES, "CertificateSigningRequest", "certificatesigningrequests",
     "certificatesigningrequest", "csr", "", "certificatesigningrequests", ALL,
     KUBE_SUB_STATUS | KUBE_SUB_APPROVAL, false, false, false, NULL},
    {COORDINATION, "Lease", "leases", "lease", "", "", "leases", ALL, 0, true, false, false, NULL},
    {DISCOVERY, "EndpointSlice", "endpointslices", "endpointslice", "", "", "endpointslices", ALL,
     0, true, false, false, NULL},
    {EVENTS, "Event", "events", "event", "ev", "", "events", ALL, 0, true, false, false, NULL},
    {FLOWCONTROL, "FlowSchema", "flowschemas", "flowschema", "", "", "flowschemas", ALL,
     KUBE_SUB_STATUS, false, false, false, NULL},
    {FLOWCONTROL, "PriorityLevelConfiguration", "prioritylevelconfigurations",
     "prioritylevelconfiguration", "", "", "prioritylevelconfigurations", ALL, KUBE_SUB_STATUS,
     false, false, false, NULL},
    {METRICS, "NodeMetrics", "nodes", "", "", "", NULL, READ_ONLY, 0, false, false, false, NULL},
    {METRICS, "PodMetrics", "pods", "", "", "", NULL, READ_ONLY, 0, true, false, false, NULL},
    {NETWORKING, "IngressClass", "ingressclasses", "ingressclass", "", "", "ingressclasses", ALL, 0,
     false, false, false, NULL},
    {NETWORKING, "Ingress", "ingresses", "ingress", "ing", "", "ingress", ALL, KUBE_SUB_STATUS,
     true, false, false, NULL},
    {NETWORKING, "NetworkPolicy", "networkpolicies", "networkpolicy", "netpol", "",
     "networkpolicies", ALL, 0, true, false, false, NULL},
    {NODE, "RuntimeClass", "runtimeclasses", "runtimeclass", "", "", "runtimeclasses", ALL, 0,
     false, false, false, NULL},
    {POLICY, "PodDisruptionBudget", "poddisruptionbudgets", "poddisruptionbudget", "pdb", "",
     "poddisruptionbudgets", ALL, KUBE_SUB_STATUS, true, false, false, NULL},
    {RBAC, "ClusterRoleBinding", "clusterrolebindings", "clusterrolebinding", "", "",
     "clusterrolebindings", ALL, 0, false, false, false, NULL},
    {RBAC, "ClusterRole", "clusterroles", "clusterrole", "", "", "clusterroles", ALL, 0, false,
     false, false, NULL},
    {RBAC, "RoleBinding", "rolebindings", "rolebinding", "", "", "rolebindings", ALL, 0, true,
     false, false, NULL},
    {RBAC, "Role", "roles", "role", "", "", "roles", ALL, 0, true, false, false, NULL},
    {SCHEDULING, "PriorityClass", "priorityclasses", "priorityclass", "pc", "", "priorityclasses",
     ALL, 0, false, false, false, NULL},
    {STORAGE, "CSIDriver", "csidrivers", "csidriver", "", "", "csidrivers", ALL, 0, false, false,
     true, NULL},
    {STORAGE, "CSINode", "csinodes", "csinode", "", "", "csinodes", ALL, 0, false, false, true,
     NULL},
    {STORAGE, "CSIStorageCapacity", "csistoragecapacities", "csistoragecapacity", "", "",
     "csistoragecapacities", ALL, 0, true, false, false, NULL},
    {STORAGE, "StorageClass", "storageclasses", "storageclass", "sc", "", "storageclasses", ALL, 0,
     false, false, true, NULL},
    {STORAGE, "VolumeAttachment", "volumeattachments", "volumeattachment", "", "",
     "volumeattachments", ALL, KUBE_SUB_STATUS, false, false, true, NULL},
};

enum { N_RESOURCES = sizeof resources / sizeof resources[0] };

static const char *const only_v1[] = {"v1", NULL};
static const char *const only_v1beta1[] = {"v1beta1", NULL};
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
    {"flowcontrol.apiserver.k8s.io", only_v1},
    {"metrics.k8s.io", only_v1beta1},
};

static const char *const subresource_names[KUBE_SUB_COUNT] = {
    "status", "scale", "binding", "eviction", "ephemeralcontainers", "finalize", "approval",
    "token",  "log",   "exec",    "attach",   "portforward",         "proxy",
};

size_t kube_resource_count(void)
{
    return N_RESOURCES;
}

const struct kube_resource *kube_resource_at(size_t i)
{
    kvs_assert(i < N_RESOURCES);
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
    return r->storage != NULL && strcmp(r->storage, "events") == 0;
}

bool kube_resource_has_versions(const struct kube_resource *r)
{
    if (r->custom != NULL) {
        return r->custom->has_versions;
    }
    return strcmp(r->kind, "Event") == 0 || strcmp(r->kind, "HorizontalPodAutoscaler") == 0;
}

const struct kube_resource *kube_resource_storage(const struct kube_resource *r)
{
    if (r->custom != NULL) {
        return r->custom->storage;
    }
    if (!kube_resource_has_versions(r)) {
        return r;
    }
    for (size_t i = 0; i < N_RESOURCES; i++) {
        if (resources[i].storage != NULL && strcmp(resources[i].storage, r->storage) == 0) {
            return &resources[i];
        }
    }
    return r;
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
