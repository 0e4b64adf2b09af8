/* One sync, and what it ordered, carried out:
 *
 *     sync --> stage 0: calls side by side --> stage 1 ... --> caches have seen it --> done
 *                  `--a call was refused: what is under way ends, nothing new starts --^
 *
 * The run ends in one place, run_end, when no call and no wait is left. */
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/control/runner/control_int.h"
#include "kube/control/runner/refusal.h"

enum { NOT_FOUND = 404, CONFLICT = 409, MS_IN_NS = 1000000 };

/* Answers are kept from sync to sync for as long as something is asked. */
static void run_drop_answers(struct control_run *r)
{
    const struct control_effect *e = r->effects;

    while (e != NULL && !control_is_question(e)) {
        e = e->next;
    }
    if (e == NULL) {
        control_answers_free(r->key->answers);
        r->key->answers = NULL;
    }
}

void control_run_init(struct control_run *r,
                      struct control_worker *w,
                      struct kvs_view key,
                      uint64_t now_ns,
                      struct rng *rng)
{
    yyjson_alc alc;

    r->worker = w;
    r->effects_end = &r->effects;
    r->said_end = &r->said;
    r->again_ms = UINT64_MAX;
    r->batch = 1;
    list_init(&r->node);
    arena_init(&r->arena, 0);
    alc = kube_json_arena(&r->arena);
    r->sync = (struct control_sync){.control = w->control,
                                    .arena = &r->arena,
                                    .edit = {.doc = kube_json_new(&alc)},
                                    .now_ns = now_ns,
                                    .epoch = kube_client_epoch(w->control->options.client),
                                    .rng = rng,
                                    .state = w->state,
                                    .config = w->controller->config,
                                    .inner = r};
    if (r->sync.edit.doc == NULL) {
        r->sync.edit.failed = true;
        return;
    }
    if (r->key != NULL && r->key->refusal != NULL) {
        r->sync.refusal = view_str(r->key->refusal);
    }
    r->sync.answer = r->key != NULL ? r->key->answers : r->answer;
    w->controller->sync(&r->sync, key);
    r->sync.answer = NULL;
    if (r->key != NULL) {
        run_drop_answers(r);
        kvs_free(r->key->refusal);
        r->key->refusal = NULL;
        r->sync.refusal = view_make(NULL, 0);
    }
}

void control_run_fini(struct control_run *r)
{
    yyjson_mut_doc_free(r->sync.edit.doc);
    arena_fini(&r->arena);
}

/* --- the end ---------------------------------------------------------------------------------- */

static void run_end(struct control_run *r)
{
    struct control_worker *w = r->worker;
    struct control *c = w->control;
    bool failed = r->failed || r->lost;
    uint64_t again_ms = r->again_ms;

    kvs_assert(r->n_calls == 0 && r->n_waits == 0 && list_empty(&r->node));
    if (r->key->text.len == 0 && w->controller->period_ms > 0 &&
        w->controller->period_ms < again_ms) {
        again_ms = w->controller->period_ms;
    }
    if (again_ms == 0) {
        again_ms = 1;
    }
    if (r->resting) {
        kvs_assert(c->n_resting > 0);
        c->n_resting--;
    }
    control_queue_done(r->key, failed, again_ms == UINT64_MAX ? 0 : again_ms * MS_IN_NS);
    loop_hook_mark(&c->hook); /* its place is free */
    control_run_fini(r);
    kvs_free(r);
    control_maybe_closed(c);
}

static void run_waited(struct kube_cache_wait *wait)
{
    struct control_effect *e = container_of(wait, struct control_effect, wait);
    struct control_run *r = e->run;

    kvs_assert(r->n_waits > 0);
    if (--r->n_waits == 0) {
        run_end(r);
    }
}

/* The next sync of this key has to see what this one wrote. */
static void run_rest(struct control_run *r)
{
    struct control *c = r->worker->control;
    struct kube_client *client = c->options.client;

    kvs_assert(r->n_waits == 0 && !r->resting);
    r->n_waits = 1; /* this function's */
    for (struct control_effect *e = r->effects; e != NULL; e = e->next) {
        struct kube_cache *cache =
            e->resource == NULL ? NULL : kube_client_cache(client, e->resource);

        if (cache != NULL && e->call.revision > cache->revision) {
            r->n_waits++;
            e->wait.cb = run_waited;
            kube_client_wait(client, cache, &e->wait, e->call.revision);
        }
    }
    if (--r->n_waits == 0) {
        run_end(r);
        return;
    }
    r->resting = true;
    c->n_resting++;
    loop_hook_mark(&c->hook);
}

/* --- answers ---------------------------------------------------------------------------------- */

/* The message of an event with "%N" or "%M" filled in. */
static void run_fill_in(struct control_run *r,
                        const struct control_effect *e,
                        struct kvs_view pattern,
                        struct buf *to)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const char *text = pattern.data;
    yyjson_mut_val *answer = NULL;
    struct kvs_view value;

    if (kube_json_read_into(r->sync.edit.doc, e->call.json, &limits, &answer, NULL) != 0) {
        answer = NULL; /* no answer: there is no name and no message */
    }
    for (size_t i = 0; i < pattern.len; i++) {
        if (text[i] != '%' || i + 1 == pattern.len || (text[i + 1] != 'N' && text[i + 1] != 'M')) {
            buf_append_u8(to, (uint8_t)text[i]);
            continue;
        }
        value = text[++i] == 'N' ? kube_json_get_str(kube_json_get(answer, "metadata"), "name")
                                 : kube_json_get_str(answer, "message");
        buf_append_view(to, value);
    }
}

static void run_notify(struct control_run *r, const struct control_effect *e, bool ok)
{
    struct control_event event;
    struct buf message;

    for (size_t i = 0; i < e->n_notices; i++) {
        if (e->notices[i].if_failed == ok) {
            continue;
        }
        buf_init(&message);
        event = e->notices[i].event;
        run_fill_in(r, e, event.message, &message);
        event.message = buf_view(&message);
        control_events_post(r->worker->events, &event);
        buf_fini(&message);
    }
}

/* The next sync of this key gets to know why; without memory it does not. */
static void run_remember(struct control_run *r, const struct control_effect *e)
{
    struct buf message;

    if (r->key->refusal != NULL || e->call.status != 0) {
        return;
    }
    buf_init(&message);
    run_fill_in(r, e, VIEW_LITERAL("%M"), &message);
    if (!message.failed && message.len > 0) {
        r->key->refusal = kvs_strndup((const char *)message.data, message.len);
    }
    buf_fini(&message);
}

/* For the next sync of this key, a refusal too. */
static void run_keep_answer(struct control_run *r, const struct control_effect *e)
{
    size_t len = e->call.status == 0 ? e->call.json.len : 0;
    struct control_answer *answer = kvs_calloc(1, sizeof *answer + len + e->path.len + 1);
    char *text = (char *)(answer + 1);

    if (answer == NULL) {
        r->failed = true;
        return;
    }
    *answer = (struct control_answer){r->key->answers, text + len, e->call.status, e->call.code,
                                      view_make(text, len)};
    if (len > 0) {
        memcpy(text, e->call.json.data, len);
    }
    memcpy(text + len, e->path.data, e->path.len);
    r->key->answers = answer;
}

static void run_judge(struct control_run *r, struct control_effect *e)
{
    const struct kube_call *c = &e->call;
    bool ok = kube_call_is_ok(c);

    if (control_is_question(e)) {
        run_keep_answer(r, e);
        return;
    }
    if (c->status == 0 && c->code == NOT_FOUND &&
        (e->method == CONTROL_DELETE || e->method == CONTROL_PATCH)) {
        ok = true;
        e->n_notices = 0;
    } else if (c->status == 0 && c->code == CONFLICT && e->method != CONTROL_CREATE) {
        r->lost = true;
        return;
    }
    if (!ok) {
        r->failed = true;
        control_refused(r->worker->control->options.log, r->worker->controller->name, e->verb,
                        e->path, c);
        run_remember(r, e);
    }
    run_notify(r, e, ok);
}

/* --- calls ------------------------------------------------------------------------------------ */

static void run_step(struct control_run *r);

static void run_called(struct kube_call *call)
{
    struct control_effect *e = container_of(call, struct control_effect, call);
    struct control_run *r = e->run;
    struct control *c = r->worker->control;
    struct list *node;

    kvs_assert(r->n_calls > 0 && r->n_calls <= c->n_calls);
    kvs_assert(r->key->state == CONTROL_KEY_BUSY);
    kvs_assert(e->stage == r->stage);
    run_judge(r, e);
    r->worker->written[call->revision % CONTROL_WRITTEN] = call->revision;
    call->json = (struct kvs_view){NULL, 0}; /* it ends with this function */
    r->n_calls--;
    c->n_calls--;
    if (r->n_calls == 0) {
        r->batch *= 2; /* the last ones went well, or nothing new starts */
    }
    node = list_pop_front(&c->starved);
    run_step(r);
    if (node != NULL) {
        control_run_resume(container_of(node, struct control_run, node));
    }
}

static int run_send(struct control_run *r, struct control_effect *e)
{
    const struct control_options *o = &r->worker->control->options;

    return e->method == CONTROL_CONSULT ? o->consult(o->consult_ctx, &e->call)
                                        : kube_client_call(r->worker->client, &e->call);
}

static int run_call(struct control_run *r, struct control_effect *e)
{
    int err;

    kvs_assert(e->run == r);
    kvs_assert(e->call.cb == NULL); /* an effect is sent at most once */
    e->call = (struct kube_call){
        .cb = run_called,
        .method = e->verb,
        .path = e->path,
        .content_type = e->method == CONTROL_PATCH ? "application/merge-patch+json" : NULL,
        .body = e->body};
    err = run_send(r, e);
    if (err == 0) {
        r->n_calls++;
        r->worker->control->n_calls++;
    } else if (control_is_question(e)) {
        e->call.status = err;
        run_keep_answer(r, e);
        err = 0;
    }
    return err;
}

/* Starts what may start now. */
static void run_start_calls(struct control_run *r)
{
    struct control *c = r->worker->control;

    while (r->next != NULL && r->next->stage == r->stage && !r->failed && !r->lost) {
        if (r->next->method == CONTROL_CREATE && r->n_calls >= r->batch) {
            return;
        }
        if (c->n_calls >= c->options.calls_max) {
            if (r->n_calls == 0 && list_empty(&r->node)) {
                list_push_back(&c->starved, &r->node);
            }
            return;
        }
        if (run_call(r, r->next) != 0) {
            r->failed = true;
            return;
        }
        r->next = r->next->next;
    }
}

static void run_step(struct control_run *r)
{
    for (;;) {
        run_start_calls(r);
        if (r->n_calls > 0 || !list_empty(&r->node)) {
            return;
        }
        if (r->next == NULL || r->failed || r->lost) {
            run_rest(r);
            return;
        }
        if (r->next->stage != r->stage) {
            kvs_assert(r->next->stage > r->stage);
            r->stage = r->next->stage;
            r->batch = 1;
        }
    }
}

void control_run_resume(struct control_run *r)
{
    kvs_assert(r->n_calls == 0 && r->next != NULL && list_empty(&r->node));
    run_step(r);
}

void control_run_start(struct control_run *r)
{
    kvs_assert(r->key->state == CONTROL_KEY_BUSY && r->key->worker == r->worker);
    if (r->sync.edit.failed) {
        r->failed = true;
    } else {
        for (struct control_said *said = r->said; said != NULL; said = said->next) {
            control_events_post(r->worker->events, &said->event);
        }
        r->next = r->effects;
        r->stage = r->next == NULL ? 0 : r->next->stage;
    }
    run_step(r);
}
