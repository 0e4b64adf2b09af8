#include "kube/object/kinds/ratchet.h"

#include <stdlib.h>
#include <string.h>

static int error_order(const void *left, const void *right)
{
    const struct kube_error *a = left;
    const struct kube_error *b = right;
    int order = strcmp(a->field, b->field);

    return order != 0 ? order : strcmp(a->body, b->body);
}

void kube_ratchet_known(struct kube_errors *errors, struct kube_errors *known)
{
    size_t n = 0;

    errors->failed = errors->failed || known->failed;
    if (known->count == 0 || errors->count >= KUBE_ERRORS_MAX) {
        return;
    }
    qsort(known->items, known->count, sizeof known->items[0], error_order);
    for (size_t i = 0; i < errors->count; i++) {
        if (bsearch(&errors->items[i], known->items, known->count, sizeof known->items[0],
                    error_order) == NULL) {
            errors->items[n++] = errors->items[i];
        }
    }
    errors->count = n;
}

void kube_ratchet(const struct kube_change *change,
                  const struct kube_meta_rules *meta,
                  yyjson_mut_val *old,
                  struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("metadata");
    struct kube_errors known;

    /* A full list may lack errors that are new. */
    if (errors->count == 0 || errors->count >= KUBE_ERRORS_MAX) {
        return;
    }
    kube_errors_init(&known);
    known.minor = errors->minor;
    kube_meta_validate_update(old, old, meta, &path, &known);
    /* These refuse some pods whatever the change is, and that must not be forgiven. */
    if (change->sub != KUBE_SUB_RESIZE && change->sub != KUBE_SUB_EPHEMERALCONTAINERS) {
        kube_strategy_validate_update(change, old, old, &known);
    }
    /* An update skips a pod spec that is unchanged, so the old one is checked as if it were new. */
    if (change->sub != KUBE_SUB_STATUS) {
        kube_strategy_validate(change, old, &known);
    }
    kube_ratchet_known(errors, &known);
    kube_errors_fini(&known);
}
