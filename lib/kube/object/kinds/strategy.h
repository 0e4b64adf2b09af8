/* What a kind adds to the rules of all kinds (rules.h): its defaults, what its server sets in a new
 * or changed object, and what makes it valid. One table by resource id; the texts and the order
 * of errors are those of Kubernetes 1.32.
 *
 * In a request:  decode -> default -> rules of all kinds -> prepare -> validate
 *
 * Pure: objects in, changed objects or errors out. Any thread that owns the objects. */
#ifndef KUBE_STRATEGY_H
#define KUBE_STRATEGY_H

#include "kube/object/json/json.h"
#include "kube/object/meta/field_error.h"
#include "kube/object/schema/gates.h"
#include "kube/object/schema/resource.h"

/* What the strategy is asked for. */
struct kube_change {
    const struct kube_resource *resource;
    enum kube_subresource sub; /* KUBE_SUB_NONE: the object itself */
    yyjson_mut_doc *doc;       /* of the objects; new values are taken from it */
    struct kvs_view now;       /* RFC 3339, seconds; for what is stamped */
    yyjson_mut_val *stored;    /* what is being changed, in the version in which its resource is
                                  stored; NULL if that is the request's */
    yyjson_mut_val *old;       /* what is being changed, set for validation; NULL: a new object */
    const struct kube_gates *gates; /* NULL: the defaults */
    struct buf *warnings;           /* for what is found while an object is prepared; may be NULL */
};

/* Fills what a client left out. Works on objects as a client sent them and on stored ones, for
 * which it does nothing new. KVS_E_NOMEM. */
KVS_MUST_USE int kube_strategy_default(const struct kube_change *change, yyjson_mut_val *object);

/* `object` is about to be created: has its metadata, defaults, and no status. KVS_E_NOMEM. */
KVS_MUST_USE int kube_strategy_prepare_create(const struct kube_change *change,
                                              yyjson_mut_val *object);

/* `object` is about to replace `old`: what its kind never lets a client change is carried over.
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_strategy_prepare_update(const struct kube_change *change,
                                              yyjson_mut_val *object,
                                              yyjson_mut_val *old);

/* Adds what is wrong with an object, metadata apart. */
void kube_strategy_validate(const struct kube_change *change,
                            yyjson_mut_val *object,
                            struct kube_errors *errors);

/* Likewise for a change: what is wrong with the object, and what may not change. */
void kube_strategy_validate_update(const struct kube_change *change,
                                   yyjson_mut_val *object,
                                   yyjson_mut_val *old,
                                   struct kube_errors *errors);

/* Appends what the client should know of a valid object, `change->old` being what it was: texts,
 * each ended by a 0 byte. */
void kube_strategy_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out);

/* True if clients from outside reach a service with this specification. */
bool kube_service_is_exposed(yyjson_mut_val *spec);

#endif
