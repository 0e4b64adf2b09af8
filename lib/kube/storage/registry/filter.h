/* Which objects of a resource a list, a watch or the deletion of a collection means: namespace,
 * name, label selector, field selector. */
#ifndef KUBE_FILTER_H
#define KUBE_FILTER_H

#include "kube/object/cache/cache.h"
#include "kube/object/rest/route.h"
#include "kube/object/select/field_selector.h"
#include "kube/object/select/label_selector.h"

struct kube_filter {
    struct kvs_view namespace; /* empty: all; borrowed */
    bool has_labels;
    bool has_fields;
    /* The version whose own selectableFields the selector names; NULL: it names none. */
    const struct kube_resource *version;
    struct kube_label_selector labels;
    struct kube_field_selector fields;
};

/* From a request, whose namespace it borrows; ended with fini. KVS_E_INVALID with `status` set,
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_filter_parse(const struct kube_route *route,
                                   const struct kube_query *query,
                                   const struct kube_gates *gates,
                                   struct kube_filter *ret_filter,
                                   struct kube_status *status);
void kube_filter_fini(struct kube_filter *f);

/* A custom resource's own fields are those of the object as it is shown. If only the webhook can
 * tell and has not yet, they count as matching: see kube_filter_needs_webhook. */
bool kube_filter_matches(const struct kube_filter *f, const struct kube_item *item);

/* True if what matches has to be converted, and the result matched again. */
bool kube_filter_needs_webhook(const struct kube_filter *f);

/* The value that the selector requires of a built-in field; empty if it requires none. */
struct kvs_view kube_filter_requires(const struct kube_filter *f, const char *field);
/* For kube_cache_watch.topic. */
uint16_t kube_filter_topic(const struct kube_filter *f);

/* True if all objects of the namespace match. */
static inline bool kube_filter_is_everything(const struct kube_filter *f)
{
    return !f->has_labels && !f->has_fields;
}

/* The objects of the cache that match, in order, one reference each; the array is `arena`'s.
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_filter_collect(const struct kube_filter *f,
                                     const struct kube_cache *cache,
                                     struct arena *arena,
                                     struct kube_item ***ret_items,
                                     size_t *ret_n);

#endif
