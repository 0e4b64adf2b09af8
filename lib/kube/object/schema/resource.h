/* The built-in resources of the API: their groups, versions and names, where they are stored, and
 * the traits in which they differ. Discovery, routing, authorization and storage all read this one
 * table, most through catalog.h, which adds the custom resources. The fields of an object are in
 * the schema.
 *
 * Facts: Kubernetes 1.36 (`kubectl api-resources -o wide`, `kubectl get --raw /apis`); storage
 * prefixes as kube-apiserver writes them. Everything is constant; any thread. */
#ifndef KUBE_RESOURCE_H
#define KUBE_RESOURCE_H

#include <stdbool.h>
#include <stddef.h>

#include "kube/object/schema/gates.h"
#include "kvstore/types.h"

enum kube_verb {
    KUBE_VERB_CREATE = 1u << 0,
    KUBE_VERB_DELETE = 1u << 1,
    KUBE_VERB_DELETECOLLECTION = 1u << 2,
    KUBE_VERB_GET = 1u << 3,
    KUBE_VERB_LIST = 1u << 4,
    KUBE_VERB_PATCH = 1u << 5,
    KUBE_VERB_UPDATE = 1u << 6,
    KUBE_VERB_WATCH = 1u << 7,
    KUBE_VERB_ALL = 0xffu,
};

/* Order is that of kube_resource.subresources' bits. */
enum kube_subresource {
    KUBE_SUB_NONE = 0,
    KUBE_SUB_STATUS = 1u << 0,
    KUBE_SUB_SCALE = 1u << 1,
    KUBE_SUB_BINDING = 1u << 2,
    KUBE_SUB_EVICTION = 1u << 3,
    KUBE_SUB_EPHEMERALCONTAINERS = 1u << 4,
    KUBE_SUB_FINALIZE = 1u << 5,
    KUBE_SUB_APPROVAL = 1u << 6,
    KUBE_SUB_TOKEN = 1u << 7,
    KUBE_SUB_LOG = 1u << 8,
    KUBE_SUB_EXEC = 1u << 9,
    KUBE_SUB_ATTACH = 1u << 10,
    KUBE_SUB_PORTFORWARD = 1u << 11,
    KUBE_SUB_PROXY = 1u << 12,
    KUBE_SUB_RESIZE = 1u << 13,
};

enum { KUBE_SUB_COUNT = 14 };

/* Identifies a built-in resource in code. All versions of a resource have the same id, and so do
 * the events of both groups. Modules above this one attach their functions by id. */
enum kube_resource_id {
    KUBE_RES_OTHER, /* a custom resource, or a type that is not in the table */
    KUBE_RES_BINDING,
    KUBE_RES_COMPONENT_STATUS,
    KUBE_RES_CONFIG_MAP,
    KUBE_RES_ENDPOINTS,
    KUBE_RES_EVENT,
    KUBE_RES_LIMIT_RANGE,
    KUBE_RES_NAMESPACE,
    KUBE_RES_NODE,
    KUBE_RES_PERSISTENT_VOLUME_CLAIM,
    KUBE_RES_PERSISTENT_VOLUME,
    KUBE_RES_POD,
    KUBE_RES_POD_TEMPLATE,
    KUBE_RES_REPLICATION_CONTROLLER,
    KUBE_RES_RESOURCE_QUOTA,
    KUBE_RES_SECRET,
    KUBE_RES_SERVICE_ACCOUNT,
    KUBE_RES_SERVICE,
    KUBE_RES_MUTATING_ADMISSION_POLICY,
    KUBE_RES_MUTATING_ADMISSION_POLICY_BINDING,
    KUBE_RES_MUTATING_WEBHOOK_CONFIGURATION,
    KUBE_RES_VALIDATING_ADMISSION_POLICY,
    KUBE_RES_VALIDATING_ADMISSION_POLICY_BINDING,
    KUBE_RES_VALIDATING_WEBHOOK_CONFIGURATION,
    KUBE_RES_CUSTOM_RESOURCE_DEFINITION,
    KUBE_RES_API_SERVICE,
    KUBE_RES_CONTROLLER_REVISION,
    KUBE_RES_DAEMON_SET,
    KUBE_RES_DEPLOYMENT,
    KUBE_RES_REPLICA_SET,
    KUBE_RES_STATEFUL_SET,
    KUBE_RES_SELF_SUBJECT_REVIEW,
    KUBE_RES_TOKEN_REVIEW,
    KUBE_RES_LOCAL_SUBJECT_ACCESS_REVIEW,
    KUBE_RES_SELF_SUBJECT_ACCESS_REVIEW,
    KUBE_RES_SELF_SUBJECT_RULES_REVIEW,
    KUBE_RES_SUBJECT_ACCESS_REVIEW,
    KUBE_RES_HORIZONTAL_POD_AUTOSCALER,
    KUBE_RES_CRON_JOB,
    KUBE_RES_JOB,
    KUBE_RES_CERTIFICATE_SIGNING_REQUEST,
    KUBE_RES_CLUSTER_TRUST_BUNDLE,
    KUBE_RES_POD_CERTIFICATE_REQUEST,
    KUBE_RES_LEASE,
    KUBE_RES_ENDPOINT_SLICE,
    KUBE_RES_FLOW_SCHEMA,
    KUBE_RES_PRIORITY_LEVEL_CONFIGURATION,
    KUBE_RES_NODE_METRICS,
    KUBE_RES_POD_METRICS,
    KUBE_RES_INGRESS_CLASS,
    KUBE_RES_INGRESS,
    KUBE_RES_IP_ADDRESS,
    KUBE_RES_NETWORK_POLICY,
    KUBE_RES_SERVICE_CIDR,
    KUBE_RES_RUNTIME_CLASS,
    KUBE_RES_POD_DISRUPTION_BUDGET,
    KUBE_RES_CLUSTER_ROLE_BINDING,
    KUBE_RES_CLUSTER_ROLE,
    KUBE_RES_ROLE_BINDING,
    KUBE_RES_ROLE,
    KUBE_RES_DEVICE_CLASS,
    KUBE_RES_DEVICE_TAINT_RULE,
    KUBE_RES_RESOURCE_CLAIM,
    KUBE_RES_RESOURCE_CLAIM_TEMPLATE,
    KUBE_RES_RESOURCE_SLICE,
    KUBE_RES_PRIORITY_CLASS,
    KUBE_RES_CSI_DRIVER,
    KUBE_RES_CSI_NODE,
    KUBE_RES_CSI_STORAGE_CAPACITY,
    KUBE_RES_STORAGE_CLASS,
    KUBE_RES_VOLUME_ATTACHMENT,
    KUBE_RES_VOLUME_ATTRIBUTES_CLASS,
    KUBE_RES_STORAGE_VERSION_MIGRATION,
    KUBE_RES_COUNT,
};

enum kube_trait {
    /* Served in several versions or groups. The first row with its id is the stored one. */
    KUBE_TRAIT_VERSIONS = 1u << 0,
    /* A new object gets metadata.generation 1. */
    KUBE_TRAIT_SETS_GENERATION = 1u << 1,
    /* A change of the specification increments metadata.generation. */
    KUBE_TRAIT_COUNTS_GENERATION = 1u << 2,
    /* An update must name the resourceVersion that it replaces. */
    KUBE_TRAIT_NEEDS_VERSION = 1u << 3,
    /* An update of a missing object creates it. */
    KUBE_TRAIT_CREATED_BY_UPDATE = 1u << 4,
    /* A write to the status subresource leaves the metadata unchanged. */
    KUBE_TRAIT_STATUS_KEEPS_METADATA = 1u << 5,
    /* Any finalizer may be unqualified (have no "/"), not only the standard ones. */
    KUBE_TRAIT_ANY_FINALIZER = 1u << 6,
    /* Deletion has a grace period. */
    KUBE_TRAIT_GRACEFUL = 1u << 7,
    /* Deletion orphans the dependents unless the request names a propagation policy. */
    KUBE_TRAIT_ORPHANS = 1u << 8,
    /* The response to a deletion is the object, not a Status. */
    KUBE_TRAIT_SHOWS_DELETED = 1u << 9,
    /* A quota limits the number of objects by the plain plural as well as by "count/PLURAL". */
    KUBE_TRAIT_QUOTA_BY_PLURAL = 1u << 10,
    /* Admission reads it, so every registry that executes requests caches it. */
    KUBE_TRAIT_ALWAYS_CACHED = 1u << 11,

    /* The traits of every custom resource. */
    KUBE_TRAITS_CUSTOM = KUBE_TRAIT_SETS_GENERATION | KUBE_TRAIT_COUNTS_GENERATION |
                         KUBE_TRAIT_NEEDS_VERSION | KUBE_TRAIT_STATUS_KEEPS_METADATA |
                         KUBE_TRAIT_ANY_FINALIZER,
};

/* The syntax of object names. */
enum kube_name_rule {
    KUBE_NAME_SUBDOMAIN,
    KUBE_NAME_LABEL,
    KUBE_NAME_DNS1035,
    KUBE_NAME_PATH_SEGMENT,
    KUBE_NAME_RULE_COUNT,
};

/* Where an object has a pod specification. */
enum kube_pod_spec_at {
    KUBE_POD_SPEC_NONE,
    KUBE_POD_SPEC_OWN,              /* spec */
    KUBE_POD_SPEC_IN_TEMPLATE,      /* template.spec */
    KUBE_POD_SPEC_IN_SPEC_TEMPLATE, /* spec.template.spec */
    KUBE_POD_SPEC_IN_JOB_TEMPLATE,  /* spec.jobTemplate.spec.template.spec */
};

/* What there is to know of a resource that is not built in. */
struct kube_custom {
    const struct kube_resource *storage; /* the version in which objects are stored */
    const char *name;                    /* "widgets.example.com" */
    const char *list_kind;
    unsigned number;   /* counts them, from 0 */
    bool has_versions; /* others are served, or may be stored */
    bool is_preferred; /* of the served ones, clients see this one first */
};

/* "GROUP/VERSION" with its end: a group may have 253 characters, a version 63. */
enum { KUBE_API_VERSION_MAX = 320 };

/* One resource in one version of its group. */
struct kube_resource {
    enum kube_resource_id id;
    const char *group; /* "" for the core */
    const char *version;
    const char *kind;
    const char *plural;
    const char *singular;
    const char *short_names; /* comma-separated; "" for none */
    const char *categories;  /* likewise */
    const char *storage;     /* below /registry/, "pods"; NULL: nothing is stored */
    unsigned verbs;          /* enum kube_verb */
    unsigned subresources;   /* enum kube_subresource */
    unsigned traits;         /* enum kube_trait */
    enum kube_name_rule name_rule;
    enum kube_pod_spec_at pod_spec;
    bool namespaced;
    enum kube_gate gate;
    const struct kube_custom *custom; /* NULL: it is built in */
};

static inline bool kube_resource_has(const struct kube_resource *r, enum kube_trait trait)
{
    return (r->traits & (unsigned)trait) != 0;
}

/* True if the emulated version has this built-in resource, and its gate is on. */
bool kube_resource_is_enabled(const struct kube_resource *r, const struct kube_gates *gates);

size_t kube_resource_count(void);
const struct kube_resource *kube_resource_at(size_t i);

/* The resource in the version in which it is stored. `id` is not KUBE_RES_OTHER. */
const struct kube_resource *kube_resource_of(enum kube_resource_id id);

/* NULL if there is none. `group` "" is the core. */
const struct kube_resource *
kube_resource_find(struct kvs_view group, struct kvs_view version, struct kvs_view plural);
const struct kube_resource *
kube_resource_by_kind(struct kvs_view group, struct kvs_view version, struct kvs_view kind);

/* Events, of either group: they end by themselves, belong to nobody, and are many. Who follows
 * everything leaves them out. */
bool kube_resource_is_event(const struct kube_resource *r);

/* True for those that are served in several versions: events, autoscalers, some custom ones. */
bool kube_resource_has_versions(const struct kube_resource *r);

/* The version in which objects of `r` are stored: `r` itself but for those. */
const struct kube_resource *kube_resource_storage(const struct kube_resource *r);

/* Position in the table, for arrays beside it. Not for custom resources. */
size_t kube_resource_index(const struct kube_resource *r);

/* A group and the versions that it is served in. */
struct kube_group {
    const char *name;
    const char *const *versions; /* preferred first, then NULL */
};

/* Named groups in the order in which discovery lists them; the core is not among them. */
size_t kube_group_count(void);
const struct kube_group *kube_group_at(size_t i);
const struct kube_group *kube_group_find(struct kvs_view name);

/* "status"; NULL for KUBE_SUB_NONE. */
const char *kube_subresource_name(enum kube_subresource sub);
/* KUBE_SUB_NONE if there is no such. */
enum kube_subresource kube_subresource_find(struct kvs_view name);

#endif
