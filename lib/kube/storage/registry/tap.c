#include "kube/storage/registry/tap.h"

#include <string.h>

#include "base/view.h"
#include "kube/object/cache/version_text.h"
#include "kube/storage/encryption/covers.h"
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

void feed_tap(struct kube_feed *f, kvs_revision to, const struct kvs_watch_resp *resp)
{
    const struct kube_tap_span span = {(uint64_t)f->tapped, (uint64_t)to,
                                       resp != NULL ? resp->events : NULL,
                                       resp != NULL ? resp->n_events : 0};

    if (f->tap != NULL && to >= f->tapped) {
        f->tapped = to;
        f->tap->cb(f->tap, &span);
    }
}

static const struct kube_item *replaced_item(const struct kube_feed_target *t,
                                             const struct kvs_kv *kv)
{
    uint64_t revision = (uint64_t)kv->mod_revision;
    const struct kube_item *item = NULL;
    const struct kube_event *e;
    struct kube_cache_watch w;

    if (kube_cache_watch_open(t->cache, &w, revision - 1, NULL) != 0) {
        return NULL;
    }
    while (item == NULL && (e = kube_cache_watch_next(t->cache, &w)) != NULL &&
           e->revision == revision) {
        item = view_equal(e->item->key, feed_key(t, kv->key)) ? e->prev : NULL;
    }
    kube_cache_watch_close(&w);
    return item;
}

int kube_registry_replaced(struct kube_registry *r, const struct kvs_kv *kv, struct buf *to)
{
    const struct kube_feed_target *t = feed_target(r->feed, kv->key);
    const struct kube_item *item;
    char version[KUBE_VERSION_MEMBER_MAX];
    uint8_t *at;
    size_t len;

    t = t != NULL ? t : feed_custom_target(r, kv->key);
    if (t == NULL || !t->cache->loaded ||
        kube_sealer_covers(kube_store_sealer(r->store), kv->key)) {
        return KVS_E_NOT_FOUND;
    }
    item = replaced_item(t, kv);
    if (item == NULL) {
        return t->cache->revision < (uint64_t)kv->mod_revision ? KVS_E_FUTURE_REV : KVS_E_NOT_FOUND;
    }
    kube_packed_append(&item->json, 0, item->json.len, to);
    if (to->failed) {
        return KVS_E_NOMEM;
    }
    len = kube_version_member(item->revision, version).len;
    at = memmem(to->data, to->len, version, len);
    if (at != NULL) {
        to->len -= len;
        memmove(at, at + len, to->len - (size_t)(at - to->data));
    }
    return 0;
}
