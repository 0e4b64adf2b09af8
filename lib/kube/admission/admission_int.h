/* What the plugins share. Each is a function over the request; the first that refuses ends the
 * chain. */
#ifndef KUBE_ADMISSION_INT_H
#define KUBE_ADMISSION_INT_H

#include "kube/admission/admission.h"

typedef void admit_fn(struct kube_admission *a);

/* Each file has a subject; admission.c the table of them. */
admit_fn admit_namespace;
admit_fn admit_limits_mutate, admit_limits_validate;
admit_fn admit_account;
admit_fn admit_node;
admit_fn admit_taints;
admit_fn admit_security;
admit_fn admit_priority_mutate, admit_priority_validate;
admit_fn admit_tolerations;
admit_fn admit_storage_class;
admit_fn admit_storage_protection;
admit_fn admit_claim_resize;
admit_fn admit_runtime_mutate, admit_runtime_validate;
admit_fn admit_ingress_class;

/* No plugins: the user in a new request for a certificate; a word on webhooks. */
admit_fn admit_requester;

/* True if the request is about the object itself, of the resource stored under `storage`. */
bool admit_is(const struct kube_admission *a, const char *storage);

/* `pods "web" is forbidden: ...`; the chain ends. */
void admit_forbid(struct kube_admission *a, const char *format, ...) KVS_PRINTF(2, 3);
/* The same, for want of something that the caches may only not show yet. */
void admit_forbid_stale(struct kube_admission *a, const char *format, ...) KVS_PRINTF(2, 3);

/* The name that messages have: of the URL, of the object, or what its name will begin with. */
struct kvs_view admit_name(const struct kube_admission *a);

/* An object of the caches; NULL if it is not there, or after a failure. `namespace` empty: the
 * resource has none. */
const struct kube_item *admit_get(struct kube_admission *a,
                                  const char *storage,
                                  struct kvs_view namespace,
                                  struct kvs_view name);
/* The same, parsed into the request's document. */
yyjson_mut_val *admit_find(struct kube_admission *a,
                           const char *storage,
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
                      const char *storage,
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

#endif
