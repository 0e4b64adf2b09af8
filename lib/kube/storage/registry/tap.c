#include "kube/storage/registry/tap.h"

#include "kube/storage/registry/feed_int.h"
#include "kube/storage/registry/registry_int.h"

void kube_registry_set_tap(struct kube_registry *r, struct kube_tap *tap)
{
    r->feed->tap = tap;
}

struct kube_tap *kube_registry_tap(const struct kube_registry *r)
{
    return r->feed->tap;
}

void feed_tap(struct kube_feed *f, kvs_revision to, const struct kvs_event *events, size_t n)
{
    const struct kube_tap_span span = {(uint64_t)f->tapped, (uint64_t)to, events, n};

    if (f->tap != NULL && to >= f->tapped) {
        f->tapped = to;
        f->tap->cb(f->tap, &span);
    }
}
