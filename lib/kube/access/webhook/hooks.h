/* The webhooks of a cluster, and which of them match a request by rules, selectors and versions. As
 * k8s.io/apiserver/pkg/admission/plugin/webhook 1.32.
 *
 *     configurations (JSON) --> struct kube_hooks --match--> those to call, in order
 *
 * Pure; the thread that owns them. */
#ifndef KUBE_WEBHOOK_HOOKS_H
#define KUBE_WEBHOOK_HOOKS_H

#include "kube/object/json/json.h"
#include "kube/object/schema/catalog.h"
#include "kube/object/select/label_selector.h"

enum kube_hook_operation {
    KUBE_HOOK_CREATE,
    KUBE_HOOK_UPDATE,
    KUBE_HOOK_DELETE,
    KUBE_HOOK_CONNECT, /* a stream or a proxy; the object is its options */
};

/* "CREATE" */
const char *kube_hook_operation_name(enum kube_hook_operation operation);

/* One webhook of one configuration. Lives as long as the hooks. */
struct kube_hook {
    struct kvs_view name;
    yyjson_mut_val *config; /* its entry */
    struct kube_label_selector namespaces;
    struct kube_label_selector objects;
    unsigned timeout_s;
    bool ignores_failure;
    bool has_side_effects; /* must not be called in a dry run */
    bool is_exact;         /* matchPolicy Exact: other versions do not match */
    bool runs_again;       /* reinvocationPolicy IfNeeded */
    bool mutates;
    bool wants_beta; /* AdmissionReview in version v1beta1 */
};

struct kube_hooks {
    yyjson_mut_doc **docs;
    size_t n_docs;
    struct kube_hook *items;
    size_t n;
};

/* Adds a configuration. Add them in the order of their names. KVS_E_NOMEM. */
KVS_MUST_USE int kube_hooks_add(struct kube_hooks *hooks, struct kvs_view json);
/* Removes all hooks. */
void kube_hooks_clear(struct kube_hooks *hooks);

/* The objects of a request in one version. */
struct kube_hook_shape {
    const struct kube_hook_shape *next;
    const struct kube_resource *resource;
    yyjson_mut_val *object; /* as in the request */
    yyjson_mut_val *old;
};

/* The attributes of a request. */
struct kube_hook_request {
    enum kube_hook_operation operation;
    const struct kube_resource *resource;
    const char *subresource; /* "" for none */
    /* The object's type if the subresource has its own kind (Scale, Eviction); else NULL. It is the
     * same in every version of the resource. */
    const struct kube_resource *type;
    const char *options;  /* for a CONNECT, their kind ("PodExecOptions"); else NULL */
    struct kvs_view name; /* of the object; for the resourceNames of policies */
    const struct kube_catalog *catalog;
    const struct kube_label *namespace_labels; /* of the namespace; NULL: there is none */
    size_t n_namespace_labels;
    bool has_namespace;
    yyjson_mut_val *object;               /* NULL: a deletion */
    yyjson_mut_val *old;                  /* NULL: a creation */
    const struct kube_hook_shape *shapes; /* the objects in other versions; borrowed */
};

/* Gets the objects in version `r`, as returned by kube_hook_matches. False: they have to be
 * converted first. */
bool kube_hook_shape_of(const struct kube_hook_request *request,
                        const struct kube_resource *r,
                        struct kube_hook_shape *ret_shape);

/* True if the hook has to be called; `ret_resource` is the version in which it wants the object. */
bool kube_hook_matches(const struct kube_hook *hook,
                       const struct kube_hook_request *request,
                       const struct kube_resource **ret_resource);

#endif
