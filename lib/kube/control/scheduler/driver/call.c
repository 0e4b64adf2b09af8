/* Decisions as calls to the API. Each pod's call is a struct of its own, so that many are under way
 * at once.
 *
 *   BIND      POST binding ----> Scheduled            refused: the pod is given back
 *   PREPARE   PATCH claims, volumes (prepare.c)           refused: likewise
 *   TELL      PATCH status       why not, and which node has been promised
 *   MARK      PATCH status ----> DELETE ----> Preempted     a victim: first the reason, then the
 * end RELEASE   PATCH status       a promise is withdrawn
 */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/control/runner/control.h"
#include "kube/control/runner/refusal.h"
#include "kube/object/meta/object_meta.h"
#include "kube/control/scheduler/driver/driver_int.h"
#include "kube/object/text/timestamp.h"

enum { NOT_FOUND = 404, CONFLICT = 409, SERVER_ERROR = 500 };
enum { MESSAGE_MAX = 1024, LOG_PERIOD_MS = 5000 };

static const char strategic[] = "application/strategic-merge-patch+json";

/* ---- sending ---- */

static struct kvs_view keep(char **at, struct kvs_view text)
{
    struct kvs_view kept = view_make(*at, text.len);

    if (text.len > 0) {
        memcpy(*at, text.data, text.len);
    }
    *at += text.len;
    return kept;
}

struct driver_call *driver_call_new(struct sched_driver *d,
                                    enum call_kind kind,
                                    struct kvs_view pod,
                                    struct kvs_view uid,
                                    const struct sched_decision *by)
{
    size_t len = pod.len + uid.len + by->node.len + by->pod.len + by->uid.len;
    struct driver_call *c = kvs_calloc(1, sizeof *c + len);
    char *at;

    if (c == NULL) {
        return NULL;
    }
    at = c->texts;
    c->driver = d;
    c->kind = kind;
    c->profile = by->profile;
    c->history = by->history;
    c->attempt_ns = d->timing.attempt_ns;
    c->pod = keep(&at, pod);
    c->uid = keep(&at, uid);
    c->node = keep(&at, by->node);
    c->by = keep(&at, by->pod);
    c->by_uid = keep(&at, by->uid);
    return c;
}

static void call_ended(struct kube_call *call);

bool driver_call_send(struct driver_call *c,
                      const char *method,
                      const struct buf *path,
                      const char *type,
                      const struct buf *body)
{
    c->call = (struct kube_call){.cb = call_ended,
                                 .method = method,
                                 .path = buf_view(path),
                                 .content_type = type,
                                 .body = buf_view(body)};
    return !path->failed && !body->failed &&
           kube_client_call(c->driver->options.client, &c->call) == 0;
}

/* Sends to the pod, or to one of its subresources. Frees `body`. False if nothing was sent. */
static bool call_send(
    struct driver_call *c, const char *method, const char *sub, const char *type, struct buf *body)
{
    struct kvs_view namespace;
    struct kvs_view name;
    struct buf path;
    bool sent;

    control_split_key(c->pod, &namespace, &name);
    buf_init(&path);
    buf_append_str(&path, "/api/v1/namespaces/");
    buf_append_view(&path, namespace);
    buf_append_str(&path, "/pods/");
    buf_append_view(&path, name);
    buf_append_str(&path, sub);
    sent = driver_call_send(c, method, &path, type, body);
    buf_fini(&path);
    buf_fini(body);
    return sent;
}

/* ---- events ---- */

enum said { SAID_SCHEDULED, SAID_FAILED, SAID_PREEMPTED };

/* What is told, and what the scheduler was about. */
static const struct {
    const char *type;
    const char *reason;
    const char *action;
} said[] = {
    [SAID_SCHEDULED] = {"Normal", "Scheduled", "Binding"},
    [SAID_FAILED] = {"Warning", "FailedScheduling", "Scheduling"},
    [SAID_PREEMPTED] = {"Normal", "Preempted", "Preempting"},
};

struct control_events *driver_recorder(const struct driver_call *c)
{
    return c->driver->events[c->profile - c->driver->options.sched.config->profiles];
}

static void post(struct driver_call *c, enum said what, struct kvs_view message)
{
    struct control_event event = {
        .about = {.api_version = VIEW_LITERAL("v1"), .kind = VIEW_LITERAL("Pod"), .uid = c->uid},
        .type = view_str(said[what].type),
        .reason = view_str(said[what].reason),
        .message = message,
        .action = view_str(said[what].action),
        .wall_ns = c->bound_wall_ns};

    control_split_key(c->pod, &event.about.namespace, &event.about.name);
    control_events_post(driver_recorder(c), &event);
}

static void post_text(struct driver_call *c, enum said what, struct buf *text)
{
    if (!text->failed) { /* An event may get lost. */
        post(c, what, buf_view(text));
    }
    buf_fini(text);
}

/* ---- ends ---- */

/* What the Status says, or why there was no answer; empty if neither is known. */
static struct kvs_view refusal(struct driver_call *c)
{
    struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc;
    yyjson_alc alc;

    if (c->call.status != 0) {
        return view_str(control_unanswered(&c->call));
    }
    arena_reset(&c->driver->arena);
    alc = kube_json_arena(&c->driver->arena);
    if (kube_json_read(c->call.json, &limits, &alc, &doc, NULL) != 0) {
        return view_make("", 0);
    }
    return kube_json_get_str(yyjson_mut_doc_get_root(doc), "message");
}

static bool is_answered_with(const struct driver_call *c, unsigned code)
{
    return c->call.status == 0 && c->call.code == code;
}

static void call_log(struct driver_call *c)
{
    struct sched_driver *d = c->driver;
    uint64_t now_ms = clock_ms(d->options.clock);
    char object[MESSAGE_MAX];
    char reason[MESSAGE_MAX];
    struct kvs_view why;

    if (kube_call_is_ok(&c->call) || is_answered_with(c, NOT_FOUND) || d->closing) {
        return;
    }
    d->n_untold += c->kind == CALL_TELL || c->kind == CALL_MARK || c->kind == CALL_RELEASE;
    if (now_ms < d->quiet_ms) {
        return;
    }
    d->quiet_ms = now_ms + LOG_PERIOD_MS;
    why = refusal(c);
    (void)snprintf(object, sizeof object, "%.*s", PRINT_VIEW(c->pod));
    (void)snprintf(reason, sizeof reason, "%.*s", PRINT_VIEW(why));
    log_warn(d->options.log, "a request failed",
             LOG_STR("component", c->profile == NULL ? NULL : c->profile->name),
             LOG_STR("key", object), LOG_STR("verb", c->call.method), LOG_U64("code", c->call.code),
             LOG_STR("reason", reason));
}

static void carry_failure(struct sched_driver *d, const struct sched_decision *decision);

/* The pod does not get to its node; `what` was refused. */
static void place_lost(struct driver_call *c, const char *what)
{
    struct sched_driver *d = c->driver;
    struct buf text;

    driver_time_attempt(d, c->profile, "error", c->attempt_ns);
    driver_tell(d, false, c->pod, c->uid);
    if (is_answered_with(c, NOT_FOUND)) {
        d->n_refused++;
        return;
    }
    buf_init(&text);
    buf_append_str(&text, what);
    buf_append_view(&text, refusal(c));
    /* Without a plain refusal the pod may be bound after all, so its condition is left alone. */
    if (c->call.status != 0 || c->call.code == CONFLICT || c->call.code > SERVER_ERROR ||
        d->closing || text.failed) {
        d->n_refused++;
        post_text(c, SAID_FAILED, &text);
        return;
    }
    carry_failure(d, &(struct sched_decision){.outcome = SCHED_FAILED,
                                              .pod = c->pod,
                                              .uid = c->uid,
                                              .profile = c->profile,
                                              .is_error = true,
                                              .message = buf_view(&text)});
    buf_fini(&text);
}

/* Moves the call. */
static void bound(struct driver_call *c)
{
    c->driver->n_scheduled++;
    driver_time_attempt(c->driver, c->profile, "scheduled", c->attempt_ns);
    driver_time_pod(c->driver, &c->history);
    driver_backlog_add(c);
}

void driver_post_scheduled(struct driver_call *c)
{
    struct buf text;

    buf_init(&text);
    buf_append_str(&text, "Successfully assigned ");
    buf_append_view(&text, c->pod);
    buf_append_str(&text, " to ");
    buf_append_view(&text, c->node);
    post_text(c, SAID_SCHEDULED, &text);
}

/* The pod that needed the room looks again. */
static void victim_stays(struct driver_call *c)
{
    struct buf text;

    buf_init(&text);
    buf_printf(&text, "preempting %.*s: ", PRINT_VIEW(c->pod));
    buf_append_view(&text, refusal(c));
    c->pod = c->by;
    c->uid = c->by_uid;
    post_text(c, SAID_FAILED, &text);
    c->driver->n_refused++;
    driver_tell(c->driver, true, c->by, c->by_uid);
}

/* True if another call of the same struct is under way. */
static bool victim_delete(struct driver_call *c)
{
    struct buf body;

    if (c->call.status == 0 && c->call.code == NOT_FOUND) {
        return false;
    }
    /* Whether the reason could be written or not: the room is needed. */
    buf_init(&body);
    buf_append_str(&body, "{\"kind\":\"DeleteOptions\",\"apiVersion\":\"v1\",\"preconditions\":{"
                          "\"uid\":\"");
    buf_append_view(&body, c->uid);
    buf_append_str(&body, "\"}}");
    c->kind = CALL_DELETE;
    if (call_send(c, "DELETE", "", NULL, &body)) {
        return true;
    }
    c->call.status = KVS_E_NOMEM;
    victim_stays(c);
    return false;
}

static void victim_deleted(struct driver_call *c)
{
    struct buf text;

    if (!kube_call_is_ok(&c->call)) {
        if (c->call.status != 0 || (c->call.code != NOT_FOUND && c->call.code != CONFLICT)) {
            victim_stays(c);
        }
        return;
    }
    buf_init(&text);
    buf_append_str(&text, "Preempted by pod ");
    buf_append_view(&text, c->by_uid);
    buf_append_str(&text, " on node ");
    buf_append_view(&text, c->node);
    post_text(c, SAID_PREEMPTED, &text);
}

static void call_ended(struct kube_call *call)
{
    struct driver_call *c = container_of(call, struct driver_call, call);
    struct sched_driver *d = c->driver;
    bool goes_on = false;

    kvs_assert(d->n_calls > 0);
    d->written = call->revision > d->written ? call->revision : d->written;
    call_log(c);
    switch (c->kind) {
    case CALL_BIND:
        if (kube_call_is_ok(call)) {
            bound(c);
            c = NULL;
        } else {
            place_lost(c, "binding rejected: running Bind plugin \"DefaultBinder\": ");
        }
        break;
    case CALL_PREPARE:
        if (!kube_call_is_ok(call)) {
            place_lost(c, "running PreBind plugin \"VolumeBinding\": ");
        }
        break;
    case CALL_CLAIM:
        driver_claim_written(c, refusal(c));
        break;
    case CALL_NAME_CLAIM:
        if (!kube_call_is_ok(call)) {
            c->uid = c->by_uid;
            place_lost(c, "running PreBind plugin \"DynamicResources\": ");
        } else if (d->sched != NULL) {
            sched_pod_status_written(d->sched, c->pod, c->uid);
        }
        break;
    case CALL_MARK:
        goes_on = !d->closing && victim_delete(c);
        break;
    case CALL_DELETE:
        victim_deleted(c);
        break;
    case CALL_TELL: /* Told again with the next attempt, if it was not. */
    case CALL_RELEASE:
        break;
    }
    if (!goes_on) {
        kvs_free(c);
        driver_call_ended(d);
    }
}

/* ---- what has to be said ---- */

static void now_print(const struct sched_driver *d, char text[KUBE_TIME_TEXT_MAX])
{
    const struct clock *clock = d->options.clock;
    struct kube_time now = {.seconds = (int64_t)(clock->wall_ns(clock->ctx) / 1000000000)};

    (void)kube_time_print(now, text);
}

/* A text as JSON. */
static void append_text(struct buf *to, struct kvs_view text)
{
    yyjson_mut_val value;

    (void)memset(&value, 0, sizeof value);
    (void)yyjson_mut_set_strn(&value, text.data, text.len);
    to->failed = kube_json_write(to, &value) != 0 || to->failed;
}

/* "{metadata: {uid}, status: {": a change of this pod's status and of no other's. */
static void status_begin(struct buf *body, struct kvs_view uid)
{
    buf_append_str(body, "{\"metadata\":{\"uid\":");
    append_text(body, uid);
    buf_append_str(body, "},\"status\":{");
}

static void condition_append(struct buf *body,
                             int64_t generation,
                             const char *type,
                             const char *status,
                             const char *reason,
                             struct kvs_view message,
                             const char *since)
{
    buf_printf(body,
               "\"conditions\":[{\"type\":\"%s\",\"status\":\"%s\",\"reason\":\"%s\",\"message\":",
               type, status, reason);
    append_text(body, message);
    if (since != NULL) {
        buf_printf(body, ",\"lastTransitionTime\":\"%s\"", since);
    }
    if (generation > 0) {
        buf_printf(body, ",\"observedGeneration\":%lld", (long long)generation);
    }
    buf_append_str(body, "}]");
}

static int64_t generation_of(struct sched_driver *d, struct kvs_view key)
{
    struct kube_item *item = kube_cache_get(d->feeds[SCHED_POD].cache, key);
    yyjson_mut_val *pod;

    return item != NULL && driver_read(d, item, &pod) == 0 ? kube_meta_generation(pod) : 0;
}

static yyjson_mut_val *scheduled_condition(yyjson_mut_val *pod)
{
    yyjson_mut_val *list = kube_json_get(kube_json_get(pod, "status"), "conditions");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *condition;

    while ((condition = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_json_is(condition, "type", "PodScheduled")) {
            return condition;
        }
    }
    return NULL;
}

static bool announces_nodes(const struct sched_driver *d)
{
    return kube_gates_is_on(d->options.sched.gates, KUBE_GATE_NominatedNodeNameForExpectation);
}

static bool is_nominated(yyjson_mut_val *pod, struct kvs_view node)
{
    return view_equal(kube_json_get_str(kube_json_get(pod, "status"), "nominatedNodeName"), node);
}

/* False if the pod's status says all of this already. */
static bool tell_body(struct sched_driver *d,
                      const struct sched_decision *decision,
                      struct kvs_view message,
                      struct buf *body)
{
    struct kube_item *item = kube_cache_get(d->feeds[SCHED_POD].cache, decision->pod);
    const char *reason = decision->is_error ? "SchedulerError" : "Unschedulable";
    char now[KUBE_TIME_TEXT_MAX];
    yyjson_mut_val *condition;
    yyjson_mut_val *pod;
    bool was_false;
    bool renominate;

    if (item == NULL || driver_read(d, item, &pod) != 0 ||
        kube_json_get_str(kube_json_get(pod, "spec"), "nodeName").len > 0) {
        return false;
    }
    condition = scheduled_condition(pod);
    was_false = kube_json_is(condition, "status", "False");
    renominate = decision->renominate || (announces_nodes(d) && !is_nominated(pod, decision->node));
    if (was_false && !renominate && kube_json_is(condition, "reason", reason) &&
        kube_json_get_int(condition, "observedGeneration", INT64_MAX) >=
            kube_meta_generation(pod) &&
        view_equal(kube_json_get_str(condition, "message"), message)) {
        return false;
    }
    now_print(d, now);
    status_begin(body, decision->uid);
    condition_append(body, kube_meta_generation(pod), "PodScheduled", "False", reason, message,
                     was_false ? NULL : now);
    if (renominate) {
        buf_append_str(body, ",\"nominatedNodeName\":");
        if (decision->node.len > 0) {
            append_text(body, decision->node);
        } else {
            buf_append_str(body, "null");
        }
    }
    buf_append_str(body, "}}");
    return true;
}

/* ---- decisions ---- */

void driver_call_begun(struct driver_call *c, bool sent)
{
    c->driver->n_calls++;
    if (!sent) {
        c->call.status = KVS_E_NOMEM;
        call_ended(&c->call);
    }
}

void driver_bind(struct driver_call *c)
{
    struct kvs_view namespace;
    struct kvs_view name;
    struct buf body;

    kvs_assert(c->kind == CALL_BIND);
    control_split_key(c->pod, &namespace, &name);
    buf_init(&body);
    buf_append_str(&body, "{\"apiVersion\":\"v1\",\"kind\":\"Binding\",\"metadata\":{\"name\":");
    append_text(&body, name);
    buf_append_str(&body, ",\"namespace\":");
    append_text(&body, namespace);
    buf_append_str(&body, ",\"uid\":");
    append_text(&body, c->uid);
    buf_append_str(&body, "},\"target\":{\"kind\":\"Node\",\"name\":");
    append_text(&body, c->node);
    buf_append_str(&body, "}}");
    driver_call_begun(c, call_send(c, "POST", "/binding", NULL, &body));
}

static void carry_bind(struct sched_driver *d, const struct sched_decision *decision)
{
    struct driver_call *c = driver_call_new(d, CALL_BIND, decision->pod, decision->uid, decision);

    if (c == NULL) {
        driver_restart(d);
    } else {
        driver_bind(c);
    }
}

/* Upstream's limit for the text of an event. */
static void message_cut(struct kvs_view message, struct buf *to)
{
    static const char dots[] = " ...";
    size_t max = MESSAGE_MAX - (sizeof dots - 1);

    while (message.len > MESSAGE_MAX && max > 0 &&
           (((const uint8_t *)message.data)[max] & 0xc0) == 0x80) {
        max--; /* not within a character */
    }
    buf_append(to, message.data, message.len <= MESSAGE_MAX ? message.len : max);
    buf_append_str(to, message.len <= MESSAGE_MAX ? "" : dots);
}

static void carry_failure(struct sched_driver *d, const struct sched_decision *decision)
{
    struct driver_call *c = driver_call_new(d, CALL_TELL, decision->pod, decision->uid, decision);
    struct buf message;
    struct buf body;

    d->n_refused += decision->is_error;
    d->n_unschedulable += !decision->is_error;
    if (c == NULL) {
        return; /* It is told with the next attempt. */
    }
    buf_init(&message);
    buf_init(&body);
    message_cut(decision->message, &message);
    if (!message.failed) {
        post(c, SAID_FAILED, buf_view(&message));
    }
    if (!message.failed && tell_body(d, decision, buf_view(&message), &body)) {
        driver_call_begun(c, call_send(c, "PATCH", "/status", strategic, &body));
    } else {
        buf_fini(&body);
        kvs_free(c);
    }
    buf_fini(&message);
}

void driver_bound_by_extender(struct driver_call *c, struct kvs_view failure)
{
    const struct sched_decision failed = {.outcome = SCHED_FAILED,
                                          .pod = c->pod,
                                          .uid = c->uid,
                                          .profile = c->profile,
                                          .is_error = true,
                                          .message = failure};

    kvs_assert(c->kind == CALL_BIND);
    if (failure.len == 0) {
        bound(c);
    } else {
        driver_time_attempt(c->driver, c->profile, "error", c->attempt_ns);
        driver_tell(c->driver, false, c->pod, c->uid);
        carry_failure(c->driver, &failed);
        kvs_free(c);
    }
}

static void carry_victim(struct sched_driver *d,
                         const struct sched_victim *victim,
                         const struct sched_decision *decision)
{
    struct driver_call *c = driver_call_new(d, CALL_MARK, victim->pod, victim->uid, decision);
    char now[KUBE_TIME_TEXT_MAX];
    struct buf message;
    struct buf body;

    if (c == NULL) {
        driver_restart(d);
        return;
    }
    now_print(d, now);
    buf_init(&message);
    buf_init(&body);
    buf_append_str(&message, decision->profile->name);
    buf_append_str(&message, ": preempting to accommodate a higher priority pod");
    status_begin(&body, victim->uid);
    condition_append(&body, generation_of(d, victim->pod), "DisruptionTarget", "True",
                     "PreemptionByScheduler", buf_view(&message), now);
    buf_append_str(&body, "}}");
    buf_fini(&message);
    driver_call_begun(c, call_send(c, "PATCH", "/status", strategic, &body));
}

static void
carry_displaced(struct sched_driver *d, struct kvs_view pod, const struct sched_decision *decision)
{
    struct driver_call *c = driver_call_new(d, CALL_RELEASE, pod, view_make("", 0), decision);
    struct buf body;

    if (c != NULL) {
        buf_init(&body);
        buf_append_str(&body, "{\"status\":{\"nominatedNodeName\":null}}");
        driver_call_begun(c, call_send(c, "PATCH", "/status", strategic, &body));
    }
}

/* Tells node autoscalers where a pod will go once its volumes and devices are ready. */
static void carry_expectation(struct sched_driver *d, const struct sched_decision *decision)
{
    struct kube_item *item = kube_cache_get(d->feeds[SCHED_POD].cache, decision->pod);
    struct driver_call *c;
    yyjson_mut_val *pod;
    struct buf body;

    if (!announces_nodes(d) || decision->follows_prepare || item == NULL ||
        driver_read(d, item, &pod) != 0 || is_nominated(pod, decision->node)) {
        return;
    }
    c = driver_call_new(d, CALL_TELL, decision->pod, decision->uid, decision);
    if (c != NULL) {
        buf_init(&body);
        status_begin(&body, decision->uid);
        buf_append_str(&body, "\"nominatedNodeName\":");
        append_text(&body, decision->node);
        buf_append_str(&body, "}}");
        driver_call_begun(c, call_send(c, "PATCH", "/status", strategic, &body));
    }
}

void driver_carry_out(struct sched_driver *d, const struct sched_decision *decision)
{
    kvs_assert(d->sched != NULL && !d->closing);
    if (decision->write.kind != SCHED_WRITE_NOTHING) {
        driver_write_claim(d, decision);
    }
    if (d->sched == NULL) {
        return;
    }
    if (decision->outcome == SCHED_ASK) {
        driver_ask(d, decision);
        return;
    }
    if (decision->outcome == SCHED_BIND && decision->extender != NULL) {
        driver_bind_by_extender(d, decision);
        return;
    }
    if (decision->outcome == SCHED_BIND) {
        carry_bind(d, decision);
        return;
    }
    if (decision->outcome == SCHED_PREPARE) {
        carry_expectation(d, decision);
        driver_prepare(d, decision);
        return;
    }
    driver_time_attempt(d, decision->profile, decision->is_error ? "error" : "unschedulable",
                        d->timing.attempt_ns);
    carry_failure(d, decision);
    for (size_t i = 0; i < decision->n_victims && d->sched != NULL; i++) {
        carry_victim(d, &decision->victims[i], decision);
    }
    for (size_t i = 0; i < decision->n_displaced && d->sched != NULL; i++) {
        carry_displaced(d, decision->displaced[i], decision);
    }
}
