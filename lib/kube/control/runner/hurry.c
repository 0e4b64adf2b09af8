/* Catches up caches that a sync found to be stale. The cache of an idle resource receives no events
 * with the store's later revisions, so it must query its source. */
#include "base/alloc.h"
#include "base/view.h"
#include "kube/control/runner/control_int.h"
#include "kube/object/custom/lifetime.h"

enum { BEHIND_RETRY_MS = 100, UNLISTED_RETRY_MS = 2000, OK = 200 };

/* At most one for each cache. */
struct control_hurry {
    struct list node;
    const struct kube_cache *cache;
    struct kube_cache_wait wait;
};

static void hurry_end(struct kube_cache_wait *wait)
{
    struct control_hurry *h = container_of(wait, struct control_hurry, wait);

    list_remove(&h->node);
    kvs_free(h);
}

static void hurry_begin(struct control *c, struct kube_cache *cache, uint64_t revision)
{
    struct control_hurry *h;

    LIST_FOREACH(it, &c->hurries)
    {
        if (list_entry(it, struct control_hurry, node)->cache == cache) {
            return;
        }
    }
    h = kvs_calloc(1, sizeof *h);
    h->cache = cache;
    h->wait.cb = hurry_end;
    list_push_back(&c->hurries, &h->node);
    kube_client_wait(c->options.client, cache, &h->wait, revision);
}

bool control_has_seen(struct control_sync *s, struct kube_cache *cache, uint64_t revision)
{
    const struct control_run *r = s->inner;

    if (cache->loaded && cache->revision >= revision) {
        return true;
    }
    if (r->explain == NULL) {
        hurry_begin(s->control, cache, revision);
    }
    control_again(s, cache->loaded ? BEHIND_RETRY_MS : UNLISTED_RETRY_MS);
    return false;
}

bool control_get_live(struct control_sync *s,
                      const struct kube_resource *r,
                      struct kvs_view namespace,
                      struct kvs_view name,
                      yyjson_mut_val **ret_object)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct kvs_view path = control_path(s, r, NULL, namespace, name);
    const char *text = arena_strndup(s->arena, path.data, path.len);
    const struct control_answer *answer = control_answer(s, text);

    if (answer == NULL || answer->status != 0 || answer->code != OK ||
        kube_json_read_into(s->edit.doc, answer->json, &limits, ret_object, NULL) != 0) {
        *ret_object = NULL;
    }
    return answer != NULL;
}

static bool answer_is_empty_list(struct control_sync *s, const struct control_answer *answer)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *list;

    return kube_json_read_into(s->edit.doc, answer->json, &limits, &list, NULL) == 0 &&
           yyjson_mut_arr_size(kube_json_get(list, "items")) == 0 &&
           kube_json_get_str(kube_json_get(list, "metadata"), "continue").len == 0;
}

/* Lists at most one object; NULL while the request is pending. */
static const struct control_answer *
ask_for_one(struct control_sync *s, const struct kube_resource *r, struct kvs_view namespace)
{
    BUF(path);

    buf_append_view(&path, control_path(s, r, NULL, namespace, view_make("", 0)));
    buf_append_str(&path, "?limit=1");
    buf_append_u8(&path, 0);
    return control_answer(s, (const char *)path.data);
}

enum control_knowledge control_knows_all(struct control_sync *s,
                                         const struct kube_resource *r,
                                         struct kvs_view namespace,
                                         uint64_t revision)
{
    struct kube_cache *cache = control_cache(s->control, control_name(r));
    const struct control_answer *answer;

    if (cache == NULL) {
        s->edit.failed = true;
        return CONTROL_PENDING;
    }
    if (cache->loaded && cache->revision >= revision) {
        return CONTROL_KNOWN;
    }
    /* Listing a namespace without such objects needs no conversion webhook. Unlike a watch, a list
     * also makes Kubernetes' API server fetch the store's current revision. */
    answer = ask_for_one(s, r, namespace);
    if (answer == NULL) {
        return CONTROL_PENDING;
    }
    if (answer->status == 0 && answer->code == OK && answer_is_empty_list(s, answer)) {
        return CONTROL_KNOWN;
    }
    hurry_begin(s->control, cache, revision);
    if (cache->loaded && !cache->unserved && (answer->status != 0 || answer->code == OK)) {
        control_again(s, BEHIND_RETRY_MS);
        return CONTROL_PENDING;
    }
    control_again(s, UNLISTED_RETRY_MS);
    return CONTROL_UNKNOWN;
}

enum control_knowledge control_knows_resources(struct control_sync *s, uint64_t revision)
{
    const struct kube_resource *r = kube_resource_of(KUBE_RES_CUSTOM_RESOURCE_DEFINITION);
    const struct kube_cache *definitions = kube_client_cache(s->control->options.client, r);

    return definitions == NULL || definitions->unserved
               ? CONTROL_KNOWN
               : control_knows_all(s, r, VIEW_LITERAL(""), revision);
}

void control_close_hurries(struct control *c, bool only_deleted)
{
    LIST_FOREACH_SAFE(it, after, &c->hurries)
    {
        struct control_hurry *h = list_entry(it, struct control_hurry, node);

        if (!only_deleted || kube_resource_is_deleted(h->cache->resource)) {
            kube_cache_wait_cancel(&h->wait);
            hurry_end(&h->wait);
        }
    }
}
