/* The webhook configurations, or the policies and bindings, in the files of one admission plugin.
 * They are defaulted and validated as new objects are. Pure; one thread at a time. */
#ifndef KUBE_API_STATIC_SET_H
#define KUBE_API_STATIC_SET_H

#include "kube/object/cache/cache.h"

struct static_set {
    enum kube_resource_id kinds[2]; /* the second is that of bindings, or KUBE_RES_OTHER */
    struct kube_keymap objects[2];  /* struct kube_item of each kind, by name */
};

/* Fills an empty set that has its `kinds`. `files` has a path and a text for each file, each ended
 * by a 0 byte. All errors but KVS_E_NOMEM are described in `error`. Needs fini in any case. */
KVS_MUST_USE int static_set_read(struct static_set *set,
                                 struct kvs_view files,
                                 const struct kube_gates *gates,
                                 struct kvs_error *error);
void static_set_fini(struct static_set *set);

#endif
