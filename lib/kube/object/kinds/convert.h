/* Versions of one resource: stored as one of them, served as each. They are few: events of the core
 * and of events.k8s.io, autoscalers v1 and v2, and custom resources, whose objects also follow the
 * schema when that changes.
 *
 * Any thread that owns the objects. */
#ifndef KUBE_CONVERT_H
#define KUBE_CONVERT_H

#include "kube/object/cache/item.h"
#include "kube/object/json/json.h"
#include "kube/object/schema/resource.h"

/* The version of the same resource that `object` says it is of; `r` if it does not say. */
const struct kube_resource *kube_convert_version(const struct kube_resource *r,
                                                 yyjson_mut_val *object);

/* Makes an object of `from` one of `to`, in place; the result has to be brought into normal form.
 * `kept` (may be NULL) is what it replaces, in `to`: what `from` has no words for stays as it is
 * there. KVS_E_NOMEM. */
KVS_MUST_USE int kube_convert(yyjson_mut_doc *doc,
                              yyjson_mut_val *object,
                              const struct kube_resource *from,
                              const struct kube_resource *to,
                              yyjson_mut_val *kept);

/* The webhook of the definition has to be asked: after kube_convert_keep the answer is there. */
enum { KUBE_CONVERT_ASKS = 1 };

/* The item as one of `r`: itself, or a new one. A reference of the caller's. KUBE_CONVERT_ASKS;
 * KVS_E_MALFORMED, KVS_E_NOMEM. */
KVS_MUST_USE int kube_convert_item(const struct kube_resource *r,
                                   struct kube_item *item,
                                   struct kube_item **ret_item);

/* --- custom resources: convert_custom.c --- */

/* True if the definition has another version stored now than that of the value. False for all that
 * is built in. */
bool kube_convert_is_outdated(const struct kube_resource *r, struct kvs_view value);

/* Versions of the resource are made of each other by a webhook. */
bool kube_convert_by_webhook(const struct kube_resource *r);

/* kube_convert_item of one. */
KVS_MUST_USE int kube_convert_custom(const struct kube_resource *r,
                                     struct kube_item *item,
                                     struct kube_item **ret_item);

/* The item as the webhook is to see it: one of its own version, `r` being any. A reference of the
 * caller's. KVS_E_MALFORMED, KVS_E_NOMEM. */
KVS_MUST_USE int kube_convert_source(const struct kube_resource *r,
                                     struct kube_item *item,
                                     struct kube_item **ret_item);

/* The webhook has made `object` (of `doc`) of the item, as one of `r`. KVS_E_MALFORMED: it does not
 * fit the schema; KVS_E_NOMEM. */
KVS_MUST_USE int kube_convert_keep(const struct kube_resource *r,
                                   struct kube_item *item,
                                   yyjson_mut_doc *doc,
                                   yyjson_mut_val *object);

#endif
