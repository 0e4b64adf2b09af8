#include "kube/api/token_usage.h"

#include <string.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/list.h"
#include "kube/api/upkeep/writer.h"
#include "kube/access/auth/secret_token.h"
#include "kube/object/json/edit.h"
#include "kube/object/meta/object_meta.h"

struct used_secret {
    struct list node;
    char key[];
};

struct kube_token_usage {
    struct kube_writer writer;
    struct list used; /* struct used_secret.node; the first stays until the cache shows its label */
    struct loop_task turn;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

/* Starts the write, unless none is needed or there is no memory. */
static bool usage_write(struct kube_token_usage *u, const char *key)
{
    const struct kube_resource *secrets =
        kube_resource_find(view_str(""), view_str("v1"), view_str("secrets"));
    const struct kube_item *item =
        kube_cache_get(kube_registry_cache(u->writer.registry, secrets), view_str(key));
    const struct clock *clock = clock_system();
    int64_t now_s = (int64_t)(clock->wall_ns(clock->ctx) / 1000000000);
    char text[KUBE_TIME_TEXT_MAX];
    struct kvs_view today = kube_token_day(now_s, text);
    struct kube_edit e = {.doc = item == NULL ? NULL : kube_json_new(kube_json_heap())};
    yyjson_mut_val *secret = e.doc == NULL ? NULL : edit_json(&e, kube_item_json(item));
    bool writes =
        secret != NULL && !kube_token_use_is_recorded(secret, now_s) &&
        kube_meta_set_label(e.doc, secret, VIEW_LITERAL(KUBE_TOKEN_LAST_USED), &today) == 0;

    if (writes) {
        u->writer.namespace = kube_meta_namespace(secret);
        kube_writer_start(&u->writer, secrets, KUBE_ACTION_UPDATE, KUBE_SUB_NONE,
                          kube_meta_name(secret), secret);
    }
    yyjson_mut_doc_free(e.doc);
    return writes;
}

static struct used_secret *usage_first(const struct kube_token_usage *u)
{
    return list_entry(u->used.next, struct used_secret, node);
}

static void usage_drop_first(struct kube_token_usage *u)
{
    kvs_free(list_entry(list_pop_front(&u->used), struct used_secret, node));
}

static void usage_turn(struct loop_task *t)
{
    struct kube_token_usage *u = container_of(t, struct kube_token_usage, turn);
    void (*cb)(void *ctx) = u->close_cb;
    void *ctx = u->close_ctx;

    if (u->writer.busy) {
        return;
    }
    while (!list_empty(&u->used) && (u->writer.closing || !usage_write(u, usage_first(u)->key))) {
        usage_drop_first(u);
    }
    if (u->writer.closing) {
        kvs_free(u);
        cb(ctx);
    }
}

static void usage_wake(struct kube_token_usage *u)
{
    loop_task_post(kube_registry_loop(u->writer.registry), &u->turn);
}

static void usage_written(struct kube_writer *w, bool ok)
{
    struct kube_token_usage *u = container_of(w, struct kube_token_usage, writer);

    if (!ok) {
        usage_drop_first(u);
    }
    usage_wake(u);
}

void kube_token_usage_record(struct kube_token_usage *u, struct kvs_view key)
{
    struct used_secret *used;

    LIST_FOREACH(it, &u->used)
    {
        if (view_equal_str(key, list_entry(it, struct used_secret, node)->key)) {
            return;
        }
    }
    used = kvs_calloc(1, sizeof *used + key.len + 1);
    if (used != NULL) {
        memcpy(used->key, key.data, key.len);
        list_push_back(&u->used, &used->node);
        usage_wake(u);
    }
}

int kube_token_usage_open(struct kube_registry *registry,
                          struct log *log,
                          struct kube_token_usage **ret_usage)
{
    struct kube_token_usage *u = kvs_calloc(1, sizeof *u);

    if (u == NULL) {
        return KVS_E_NOMEM;
    }
    u->writer = (struct kube_writer){
        .registry = registry, .log = log, .what = "the secret of a token", .cb = usage_written};
    list_init(&u->used);
    loop_task_init(&u->turn, usage_turn);
    *ret_usage = u;
    return 0;
}

void kube_token_usage_close(struct kube_token_usage *u, void (*cb)(void *ctx), void *ctx)
{
    u->writer.closing = true;
    u->close_cb = cb;
    u->close_ctx = ctx;
    usage_wake(u);
}
