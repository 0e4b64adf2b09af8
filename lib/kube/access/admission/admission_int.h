/* What the plugins share. Each is a function over the request; the first that refuses ends the
 * chain. */
#ifndef KUBE_ADMISSION_INT_H
#define KUBE_ADMISSION_INT_H

#include "kube/access/admission/admission.h"

typedef void admit_fn(struct kube_admission *a);

/* Each file has a subject; admission.c the table of them. */
admit_fn admit_namespace;
admit_fn admit_limits_mutate, admit_limits_validate;
admit_fn admit_account;
admit_fn admit_node;
void admit_node_certificate(struct kube_admission *a, const char *node);
admit_fn admit_taints;
admit_fn admit_topology;
admit_fn admit_security;
admit_fn admit_priority_mutate, admit_priority_validate;
admit_fn admit_tolerations;
admit_fn admit_storage_class;
admit_fn admit_storage_protection;
admit_fn admit_claim_resize;
admit_fn admit_runtime_mutate, admit_runtime_validate;
admit_fn admit_ingress_class;
admit_fn admit_namespace_exists;
admit_fn admit_anti_affinity;
admit_fn admit_pull_mutate, admit_pull_validate;
admit_fn admit_selector_mutate, admit_selector_validate;
admit_fn admit_restriction_mutate, admit_restriction_validate;
admit_fn admit_extended;
admit_fn admit_external_ips;
admit_fn admit_deny;

/* No plugin: --allow-privileged=false. */
admit_fn admit_privileged;
admit_fn admit_device_admin;
admit_fn admit_node_features;
admit_fn admit_resize_fits;

/* The request's namespace, parsed. NULL: it is missing, and the request is refused. */
yyjson_mut_val *admit_own_namespace(struct kube_admission *a);

/* "a=b,c=d" as a map in `e`'s document. NULL: it is none, or out of memory. */
yyjson_mut_val *admit_labels_parse(struct kube_edit *e, struct kvs_view text);

/* A list of at most 100 tolerations with members of the right types. */
bool admit_tolerations_are_valid(yyjson_mut_val *list);

/* Texts, sorted for look-ups. In the arena; a failure marks the request's edit. */
struct admit_set {
    struct kvs_view *items;
    size_t n;
};

struct admit_set admit_set_new(struct kube_admission *a, size_t room);
void admit_set_add(struct admit_set *set, struct kvs_view text);
void admit_set_sort(struct admit_set *set);
bool admit_set_has(const struct admit_set *set, struct kvs_view text);

/* No plugins: the user in a new request for a certificate; a word on webhooks. */
admit_fn admit_requester;

/* True if the request is for an object of this resource, not for a subresource. */
bool admit_is(const struct kube_admission *a, enum kube_resource_id id);

/* `pods "web" is forbidden: ...`; the chain ends. */
void admit_forbid(struct kube_admission *a, const char *format, ...) KVS_PRINTF(2, 3);
/* The same, for want of something that the caches may only not show yet. */
void admit_forbid_stale(struct kube_admission *a, const char *format, ...) KVS_PRINTF(2, 3);

/* The name that messages have: of the URL, of the object, or what its name will begin with. */
struct kvs_view admit_name(const struct kube_admission *a);

const struct kube_cache *admit_cache(const struct kube_admission *a, enum kube_resource_id id);

/* An object of the caches; NULL if it is not there, or after a failure. `namespace` empty: the
 * resource has none. */
const struct kube_item *admit_get(struct kube_admission *a,
                                  enum kube_resource_id id,
                                  struct kvs_view namespace,
                                  struct kvs_view name);
/* The same, parsed into the request's document. */
yyjson_mut_val *admit_find(struct kube_admission *a,
                           enum kube_resource_id id,
                           struct kvs_view namespace,
                           struct kvs_view name);
yyjson_mut_val *admit_parse(struct kube_admission *a, const struct kube_item *item);

/* The items of a cache, or of one namespace of it, in order of their names. */
struct admit_walk {
    const struct kube_cache *cache;
    struct kube_keymap_at at;
    struct kvs_view namespace; /* empty: all */
};

void admit_walk_begin(const struct kube_admission *a,
                      enum kube_resource_id id,
                      struct kvs_view namespace,
                      struct admit_walk *ret_walk);
/* NULL at the end. */
const struct kube_item *admit_walk_next(struct admit_walk *w);

/* A copy with a NUL, for messages: they are rare. "" after a failure. */
const char *admit_text(struct kube_admission *a, struct kvs_view text);
/* The same of a text member. */
const char *admit_member(struct kube_admission *a, yyjson_mut_val *object, const char *name);

/* A pod that a kubelet shows because its machine runs it: nobody here decides about it. */
bool admit_is_mirror_pod(yyjson_mut_val *pod);

/* The name of a claim's storage class; the old annotation wins over the field. Empty: none. */
struct kvs_view admit_claim_class(yyjson_mut_val *claim);

#endif
