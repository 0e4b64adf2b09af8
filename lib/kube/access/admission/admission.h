/* Admission: what a request that is allowed and well-formed has to pass before it is written, and
 * what the cluster adds to it. The order is that of Kubernetes 1.32:
 *
 *   decode -> defaults -> [ mutate ] -> rules, validation -> [ validate ] -> quota -> write
 *
 * Pure: an object and the caches in, a changed object or a refusal out. Caches may lag behind the
 * store. A refusal that rests on what they do not show (yet) says so in `stale`: the caller brings
 * the caches up to date and asks once more.
 *
 * Requests may be admitted in parallel while the caches' thread waits. So a plugin changes nothing
 * outside its request, and views cached pods or events only to admit a namespace. */
#ifndef KUBE_ADMISSION_H
#define KUBE_ADMISSION_H

#include "base/arena.h"
#include "base/rand.h"
#include "kube/object/cache/cache.h"
#include "kube/object/json/edit.h"
#include "kube/object/rest/route.h"
#include "kube/object/rest/status.h"
#include "kube/object/rest/user.h"
#include "kube/object/schema/gates.h"

/* In the order of the chain. */
enum kube_plugin {
    KUBE_PLUGIN_ALWAYS_ADMIT,
    KUBE_PLUGIN_NAMESPACE_PROVISION,
    KUBE_PLUGIN_NAMESPACE_LIFECYCLE,
    KUBE_PLUGIN_NAMESPACE_EXISTS,
    KUBE_PLUGIN_ANTI_AFFINITY,
    KUBE_PLUGIN_LIMIT_RANGER,
    KUBE_PLUGIN_SERVICE_ACCOUNT,
    KUBE_PLUGIN_NODE_RESTRICTION,
    KUBE_PLUGIN_TAINT_NODES,
    KUBE_PLUGIN_ALWAYS_PULL,
    KUBE_PLUGIN_IMAGE_POLICY,
    KUBE_PLUGIN_POD_SECURITY,
    KUBE_PLUGIN_NODE_SELECTOR,
    KUBE_PLUGIN_PRIORITY,
    KUBE_PLUGIN_DEFAULT_TOLERATIONS,
    KUBE_PLUGIN_TOLERATION_RESTRICTION,
    KUBE_PLUGIN_EVENT_RATE,
    KUBE_PLUGIN_EXTENDED_TOLERATION,
    KUBE_PLUGIN_DEFAULT_STORAGE_CLASS,
    KUBE_PLUGIN_STORAGE_PROTECTION,
    KUBE_PLUGIN_OWNER_PERMISSION,
    KUBE_PLUGIN_CLAIM_RESIZE,
    KUBE_PLUGIN_RUNTIME_CLASS,
    KUBE_PLUGIN_CERTIFICATE_APPROVAL,
    KUBE_PLUGIN_CERTIFICATE_SIGNING,
    KUBE_PLUGIN_BUNDLE_ATTEST,
    KUBE_PLUGIN_CERTIFICATE_SUBJECT,
    KUBE_PLUGIN_DEFAULT_INGRESS_CLASS,
    KUBE_PLUGIN_DENY_EXTERNAL_IPS,
    KUBE_PLUGIN_TOPOLOGY_LABELS,
    KUBE_PLUGIN_NODE_FEATURES,
    KUBE_PLUGIN_POD_RESIZE,
    KUBE_PLUGIN_MUTATING_POLICY,
    KUBE_PLUGIN_MUTATING_WEBHOOK,
    KUBE_PLUGIN_VALIDATING_POLICY,
    KUBE_PLUGIN_VALIDATING_WEBHOOK,
    KUBE_PLUGIN_RESOURCE_QUOTA,
    KUBE_PLUGIN_ALWAYS_DENY,
    KUBE_PLUGIN_COUNT,
};

#define KUBE_PLUGIN_BIT(plugin) (UINT64_C(1) << (plugin))

#define KUBE_PLUGINS_OPTIONAL                                                                      \
    (KUBE_PLUGIN_BIT(KUBE_PLUGIN_ALWAYS_ADMIT) |                                                   \
     KUBE_PLUGIN_BIT(KUBE_PLUGIN_NAMESPACE_PROVISION) |                                            \
     KUBE_PLUGIN_BIT(KUBE_PLUGIN_NAMESPACE_EXISTS) | KUBE_PLUGIN_BIT(KUBE_PLUGIN_ANTI_AFFINITY) |  \
     KUBE_PLUGIN_BIT(KUBE_PLUGIN_ALWAYS_PULL) | KUBE_PLUGIN_BIT(KUBE_PLUGIN_IMAGE_POLICY) |        \
     KUBE_PLUGIN_BIT(KUBE_PLUGIN_NODE_SELECTOR) |                                                  \
     KUBE_PLUGIN_BIT(KUBE_PLUGIN_TOLERATION_RESTRICTION) |                                         \
     KUBE_PLUGIN_BIT(KUBE_PLUGIN_EVENT_RATE) | KUBE_PLUGIN_BIT(KUBE_PLUGIN_EXTENDED_TOLERATION) |  \
     KUBE_PLUGIN_BIT(KUBE_PLUGIN_OWNER_PERMISSION) |                                               \
     KUBE_PLUGIN_BIT(KUBE_PLUGIN_DENY_EXTERNAL_IPS) | KUBE_PLUGIN_BIT(KUBE_PLUGIN_ALWAYS_DENY))

#define KUBE_PLUGINS_DEFAULT ((KUBE_PLUGIN_BIT(KUBE_PLUGIN_COUNT) - 1) & ~KUBE_PLUGINS_OPTIONAL)

struct kube_admission_config; /* config.h */

/* "NamespaceLifecycle"; as --disable-admission-plugins has it. */
const char *kube_plugin_name(enum kube_plugin plugin);

/* Removes the plugins of a list (names with commas between them, "" for none) from `plugins`.
 * KVS_E_INVALID with a text in `error`: there is no such plugin. */
KVS_MUST_USE int
kube_plugins_disable(const char *names, uint64_t *plugins, struct kvs_error *error);

/* Likewise adds them. */
KVS_MUST_USE int kube_plugins_enable(const char *names, uint64_t *plugins, struct kvs_error *error);

enum kube_operation {
    KUBE_OPERATION_CREATE,
    KUBE_OPERATION_UPDATE,
    KUBE_OPERATION_DELETE,
    KUBE_OPERATION_COUNT,
};

/* One request on its way through the chain. */
struct kube_admission {
    enum kube_operation operation;
    const struct kube_route *route;
    const struct kube_gates *gates;
    uint64_t plugins;                           /* bits of those that are on */
    const struct kube_admission_config *config; /* NULL: the defaults */
    struct kube_cache *const *caches;           /* by kube_resource_index */
    const struct kube_user *user;               /* who asks; NULL: the server itself */
    yyjson_mut_doc *doc;                        /* of the objects; new values are taken from it */
    struct arena *arena;                        /* outlives the answer */
    yyjson_mut_val *object;                     /* NULL: a deletion */
    yyjson_mut_val *old;                        /* NULL: a creation */
    struct rng *rng;
    struct kube_status *status; /* set with KVS_E_INVALID */
    struct buf *warnings;       /* texts, each ended by a 0 byte; may be NULL */
    struct kvs_view
        audit;  /* out: audit annotations, JSON members each after a comma; in the arena */
    bool stale; /* out: see above */
    /* out, with `stale`: an object that a controller is about to make; empty: none */
    const struct kube_resource *awaited_resource;
    struct kvs_view awaited; /* its key in the cache; in the arena */
    struct kube_edit edit;   /* the chain's own, from here on */
    int err;
};

/* Fills in what the cluster decides; refuses what cannot be filled in. KVS_E_INVALID, KVS_E_NOMEM.
 */
KVS_MUST_USE int kube_admission_mutate(struct kube_admission *a);

/* Judges the object as it would be written, quotas apart (quota.h). Errors as above. */
KVS_MUST_USE int kube_admission_validate(struct kube_admission *a);

/* After kube_admission_mutate for a pod's binding: adds the node's topology labels to the Binding.
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_admission_label_binding(struct kube_admission *a, yyjson_mut_val *binding);

#endif
