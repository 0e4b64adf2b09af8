/* A watch of the flat API. It pauses while the program is behind. */
#include "base/alloc.h"
#include "client/flat_int.h"
#include "client/watch_int.h"

_Static_assert(KVS_TYPE_PUT == (int)KVS_EVENT_PUT && KVS_TYPE_DELETE == (int)KVS_EVENT_DELETE,
               "rows have the types of their events");

struct flat_watch {
    struct kvs_call call;
    struct kvs_watch *watch;
    bool started;
    bool paused;
};

static void flat_watch_attend(struct kvs_call *call)
{
    struct flat_watch *w = container_of(call, struct flat_watch, call);
    bool is_full = atomic_load(&call->n_batches) >= FLAT_WATCH_BATCHES_MAX;

    if (call->ended || atomic_load(&call->canceled)) {
        flat_end(call, KVS_DONE, NULL);
        kvs_watch_close(w->watch);
    } else if (is_full && !w->paused) {
        w->paused = true;
        watch_pause(w->watch);
    } else if (!is_full && w->paused) {
        w->paused = false;
        watch_resume(w->watch);
    }
}

static void flat_watch_cb(void *ctx,
                          struct kvs_watch *watch,
                          enum kvs_watch_what what,
                          const struct kvs_error *error,
                          const struct kvs_watch_resp *resp)
{
    struct flat_watch *w = ctx;
    struct flat_batch batch = {.n_rows = 1, .type = KVS_TYPE_STARTED};

    (void)watch;
    if (what == KVS_WATCH_ENDED) {
        flat_end(&w->call, error->code, error->msg);
        flat_unref(&w->call);
        return;
    }
    if (what == KVS_WATCH_EVENTS) {
        batch = (struct flat_batch){.resp = resp, .events = resp->events, .n_rows = resp->n_events};
    } else if (what != KVS_WATCH_STARTED || w->started) {
        return;
    }
    w->started = true;
    batch.header = resp->header;
    flat_push(&w->call, &batch);
    if (!w->paused || w->call.ended) { /* a stream is not resumed from its own callback */
        flat_watch_attend(&w->call);
    }
}

struct kvs_call *kvs_db_watch(struct kvs_db *db,
                              const void *key,
                              size_t key_len,
                              const void *end,
                              size_t end_len,
                              int64_t revision)
{
    struct kvs_watch_create_req req = {
        .key = {key, key_len}, .range_end = {end, end_len}, .start_revision = revision};
    struct kvs_call *call = flat_call_new(db, sizeof(struct flat_watch));

    if (flat_begin(call)) {
        struct flat_watch *w = container_of(call, struct flat_watch, call);
        void *memory = NULL;
        int err = flat_range(&req.key, &req.range_end, &memory);

        call->attend = flat_watch_attend;
        flat_begun(call,
                   err != 0 ? err : kvs_watch_open(db->client, &req, flat_watch_cb, w, &w->watch));
        kvs_free(memory);
    }
    return call;
}
