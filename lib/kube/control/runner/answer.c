/* What the answer to an effect leads to: events, a log line, and what the next sync gets to know.
 */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/control/runner/control_int.h"
#include "kube/control/runner/refusal.h"

enum { NOT_FOUND = 404, CONFLICT = 409, TEXT_MAX = 1024 };

/* In each period, a key logs one failure and a controller LINES_MAX. A conflict or a missing object
 * is only logged after USUAL_FAILURES in a row. */
enum { LINES_MAX = 30, USUAL_FAILURES = 8 };
#define LOG_PERIOD_NS UINT64_C(30000000000)

/* The message of an event with "%N" or "%M" filled in. */
static void answer_fill_in(struct control_run *r,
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
        buf_append_view(to, e->call.status != 0 ? view_str(control_unanswered(&e->call)) : value);
    }
}

static void answer_notify(struct control_run *r, const struct control_effect *e, bool ok)
{
    for (size_t i = 0; i < e->n_notices; i++) {
        struct control_event event = e->notices[i].event;
        BUF(message);

        if (e->notices[i].if_failed == ok) {
            continue;
        }
        answer_fill_in(r, e, event.message, &message);
        event.message = buf_view(&message);
        control_events_post(r->worker->events, &event);
    }
}

/* For the next sync of this key, a refusal too. */
static void answer_keep(struct control_run *r, const struct control_effect *e)
{
    size_t len = e->call.status == 0 ? e->call.json.len : 0;
    struct control_answer *answer = kvs_calloc(1, sizeof *answer + len + e->path.len + 1);
    char *text = (char *)(answer + 1);

    *answer = (struct control_answer){r->key->answers, text + len, e->call.status, e->call.code,
                                      view_make(text, len)};
    if (len > 0) {
        memcpy(text, e->call.json.data, len);
    }
    memcpy(text + len, e->path.data, e->path.len);
    r->key->answers = answer;
}

static bool answer_may_log(struct control_key *k)
{
    struct control_worker *w = k->worker;
    uint64_t now_ns = clock_ns(w->control->options.clock);

    if (now_ns >= w->log_ns) {
        w->log_ns = now_ns + LOG_PERIOD_NS;
        w->n_logged = 0;
    }
    if (now_ns < k->quiet_ns || w->n_logged == LINES_MAX) {
        w->n_unlogged++;
        return false;
    }
    k->quiet_ns = now_ns + LOG_PERIOD_NS;
    w->n_logged++;
    return true;
}

void control_tell_no_memory(struct control_key *k)
{
    char key[TEXT_MAX];

    if (answer_may_log(k)) {
        (void)snprintf(key, sizeof key, "%.*s", PRINT_VIEW(k->text));
        log_warn(k->worker->control->options.log, "a sync failed",
                 LOG_STR("component", k->worker->controller->name), LOG_STR("key", key),
                 LOG_STR("reason", kvs_strerror(KVS_E_NOMEM)));
    }
}

static void answer_log(const struct control_effect *e, const char *why)
{
    const struct control_run *r = e->run;
    struct control_worker *w = r->worker;
    bool is_usual = e->call.status == 0 && control_refusal_is_usual(&e->call);
    bool is_quiet = w->control->closing || (is_usual && r->key->failures < USUAL_FAILURES);
    enum log_level level = !is_quiet && answer_may_log(r->key) ? LOG_WARN : LOG_DEBUG;
    bool is_refusal = e->call.status == 0 && !is_usual && !control_is_question(e);
    char resource[TEXT_MAX];
    char key[TEXT_MAX];

    (void)snprintf(resource, sizeof resource, "%.*s", PRINT_VIEW(e->path));
    (void)snprintf(key, sizeof key, "%.*s", PRINT_VIEW(r->key->text));
    LOG_AT(w->control->options.log, level,
           is_refusal ? "the API server refused a request" : "a request failed",
           LOG_STR("component", w->controller->name), LOG_STR("key", key), LOG_STR("verb", e->verb),
           LOG_STR("resource", resource), LOG_U64("code", e->call.code), LOG_STR("reason", why),
           LOG_U64("suppressed", w->n_unlogged));
    w->n_unlogged = level == LOG_WARN ? 0 : w->n_unlogged;
}

static void answer_refuse(struct control_effect *e, const char *why)
{
    struct control_run *r = e->run;

    if (!r->has_refusal && why[0] != '\0') {
        kvs_free(r->key->refusal);
        r->key->refusal = kvs_strdup(why);
        r->has_refusal = true;
    }
    /* A quota would refuse the other pods as well, so they keep their order. */
    if (e->method == CONTROL_CREATE) {
        control_turns_note(e, e->resource->id == KUBE_RES_POD &&
                                  strstr(why, "exceeded quota: ") != NULL);
    }
    answer_notify(r, e, false);
}

static void answer_fail(struct control_effect *e)
{
    bool has_lost = e->call.status == 0 && e->call.code == CONFLICT && e->method != CONTROL_CREATE;
    BUF(message);
    const char *why;

    answer_fill_in(e->run, e, VIEW_LITERAL("%M"), &message);
    buf_append_u8(&message, 0);
    why = (const char *)message.data;
    answer_log(e, why);
    if (control_is_question(e)) {
        e->run->worker->n_retries++; /* The controller decides when. */
    } else {
        e->run->failed = true;
        if (!has_lost) {
            answer_refuse(e, why);
        }
    }
}

bool control_judge(struct control_effect *e)
{
    const struct kube_call *c = &e->call;
    bool is_absent = c->status == 0 && c->code == NOT_FOUND;

    if (control_is_question(e)) {
        answer_keep(e->run, e);
        if (!kube_call_is_ok(c) && !is_absent && c->status != KVS_E_UNSUPPORTED) {
            answer_fail(e);
        }
        return true;
    }
    if (is_absent && (e->method == CONTROL_DELETE || e->method == CONTROL_PATCH)) {
        return true;
    }
    if (!kube_call_is_ok(c)) {
        answer_fail(e);
        return false;
    }
    if (e->method == CONTROL_CREATE) {
        control_turns_note(e, true);
    }
    control_contest_note(e);
    answer_notify(e->run, e, true);
    return true;
}
