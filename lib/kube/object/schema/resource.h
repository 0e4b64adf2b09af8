/* The built-in resources of the API: what exists under which group, version and name, how it is
 * called on a command line, and where it is stored. Discovery, routing, authorization and storage
 * all read this one table, most by way of catalog.h, which adds the custom resources; what an
 * object of a kind looks like is the schema's business.
 *
 * Facts: Kubernetes 1.32 (`kubectl api-resources -o wide`, `kubectl get --raw /apis`); storage
 * prefixes as kube-apiserver writes them. Everything is constant; any thread. */
#ifndef KUBE_RESOURCE_H
#define KUBE_RESOURCE_H

#include <stdbool.h>
#include <stddef.h>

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
};

enum { KUBE_SUB_COUNT = 13 };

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
    bool namespaced;
    bool graceful;                    /* deletion waits for somebody: pods */
    bool shows_deleted;               /* a deletion answers with the object, else with a Status */
    const struct kube_custom *custom; /* NULL: it is built in */
};

size_t kube_resource_count(void);
const struct kube_resource *kube_resource_at(size_t i);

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
