/* Taints of nodes and tolerations of pods. Nothing here allocates. Any thread. */
#ifndef KUBE_TOLERATIONS_H
#define KUBE_TOLERATIONS_H

#include <stdbool.h>

#include <yyjson.h>

#include "base/view.h"

enum kube_effect {
    KUBE_EFFECT_ANY, /* only in a toleration */
    KUBE_EFFECT_NO_SCHEDULE,
    KUBE_EFFECT_PREFER_NO_SCHEDULE,
    KUBE_EFFECT_NO_EXECUTE,
    KUBE_EFFECT_UNKNOWN,
};

struct kube_taint {
    struct kvs_view key;
    struct kvs_view value;
    enum kube_effect effect;
};

struct kube_toleration {
    struct kube_taint taint; /* an empty key matches all keys */
    bool any_value;
};

/* An empty text is KUBE_EFFECT_ANY. */
enum kube_effect kube_effect_parse(struct kvs_view text);

/* The result borrows from `object`. */
struct kube_taint kube_taint_read(yyjson_mut_val *object);

/* The result borrows from `object`. False if the operator is unknown: such a toleration matches no
 * taint. */
bool kube_toleration_read(yyjson_mut_val *object, struct kube_toleration *ret_toleration);

static inline bool kube_toleration_matches(const struct kube_toleration *t,
                                           const struct kube_taint *taint)
{
    return (t->taint.effect == KUBE_EFFECT_ANY || t->taint.effect == taint->effect) &&
           (t->taint.key.len == 0 || view_equal(t->taint.key, taint->key)) &&
           (t->any_value || view_equal(t->taint.value, taint->value));
}

/* The first element of a list of tolerations (may be NULL) that matches; NULL if none does. */
yyjson_mut_val *kube_tolerations_find(yyjson_mut_val *tolerations, const struct kube_taint *taint);

#endif
