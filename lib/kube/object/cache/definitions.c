/* Follows the custom resource definitions: each change in the cache is applied to the catalog. */
#include "kube/object/cache/definitions.h"

#include "base/attr.h"
#include "base/view.h"

static void follow_waited(struct kube_cache_wait *w);

static void follow_put(struct kube_definitions_follow *f, const struct kube_item *item)
{
    int err = kube_definitions_put(f->definitions, item->json.bytes);

    if (err != 0) {
        log_error(f->log, "cannot serve a custom resource",
                  LOG_U64("revision-of-definition", item->revision),
                  LOG_STR("reason", kvs_strerror(err)));
    }
}

static void follow_commit(struct kube_definitions_follow *f)
{
    if (kube_definitions_commit(f->definitions) != 0) {
        log_error(f->log, "out of memory: new custom resources are not served yet");
    }
}

/* The cache was listed: definitions that are not in it have been deleted. */
static void follow_read_all(struct kube_definitions_follow *f)
{
    struct kube_keymap_at at = kube_cache_seek(f->cache, view_make(NULL, 0));
    const struct kube_defined *defined;
    const struct kube_item *item;

    for (size_t i = 0; (defined = kube_definitions_at(f->definitions, i)) != NULL; i++) {
        struct kvs_view name = view_str(defined->custom.name);

        if (kube_cache_get(f->cache, name) == NULL) {
            kube_definitions_remove(f->definitions, name);
        }
    }
    while ((item = kube_cache_next(f->cache, &at, view_make(NULL, 0))) != NULL) {
        follow_put(f, item);
    }
    follow_commit(f);
}

static void follow_wait(struct kube_definitions_follow *f)
{
    f->wait.cb = follow_waited;
    kube_cache_wait(f->cache, &f->wait, 1);
}

static void follow_readable(struct kube_cache_watch *w)
{
    struct kube_definitions_follow *f = container_of(w, struct kube_definitions_follow, watch);
    const struct kube_event *e;
    bool changed = false;

    while ((e = kube_cache_watch_next(f->cache, w)) != NULL) {
        if (e->type == KUBE_EVENT_DELETED) {
            kube_definitions_remove(f->definitions, e->item->name);
        } else {
            follow_put(f, e->item);
        }
        changed = true;
    }
    if (changed) {
        follow_commit(f);
    }
    if (kube_cache_watch_expired(f->cache, w)) {
        kube_cache_watch_close(w);
        f->is_watching = false;
        if (f->cache->loaded) {
            follow_waited(&f->wait); /* nothing would wake a new waiter before the next change */
        } else {
            follow_wait(f);
        }
    }
}

/* The definitions have been listed. */
static void follow_waited(struct kube_cache_wait *w)
{
    struct kube_definitions_follow *f = container_of(w, struct kube_definitions_follow, wait);

    follow_read_all(f);
    f->is_watching =
        kube_cache_watch_open(f->cache, &f->watch, f->cache->revision, follow_readable) == 0;
    if (f->is_watching) {
        follow_readable(&f->watch);
    }
}

int kube_definitions_follow_open(struct kube_definitions_follow *f,
                                 struct kube_cache *cache,
                                 struct log *log)
{
    *f = (struct kube_definitions_follow){
        .definitions = kube_definitions_new(), .cache = cache, .log = log};
    if (f->definitions == NULL) {
        f->cache = NULL; /* there is nothing to stop */
        return KVS_E_NOMEM;
    }
    follow_wait(f);
    return 0;
}

const struct kube_catalog *kube_definitions_follow_catalog(struct kube_definitions_follow *f)
{
    if (f->is_watching) {
        follow_readable(&f->watch); /* its callback may not have run yet */
    }
    return kube_definitions_catalog(f->definitions);
}

void kube_definitions_follow_stop(struct kube_definitions_follow *f)
{
    if (f->cache == NULL) {
        return;
    }
    if (f->is_watching) {
        kube_cache_watch_close(&f->watch);
        f->is_watching = false;
    }
    kube_cache_wait_cancel(&f->wait);
    f->cache = NULL;
}

void kube_definitions_follow_free(struct kube_definitions_follow *f)
{
    kube_definitions_free(f->definitions);
    f->definitions = NULL;
}
