/* Sends the effects of a run: each when those that it needs have succeeded, and there is room. */
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/control/runner/control_int.h"

enum { RUN_CALLS_MAX = 512 }; /* slow ones included */

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the longest chain that a controller orders */
void control_send_drop(struct control_effect *e)
{
    kvs_assert(e->state != CONTROL_EFFECT_SENT);
    e->state = CONTROL_EFFECT_OVER;
    list_remove(&e->node);
    for (; e->dependents != NULL; e->dependents = e->dependents->next) {
        control_send_drop(e->dependents->effect);
    }
}

void control_send_begin(struct control_run *r)
{
    for (struct control_effect *e = r->effects; e != NULL; e = e->next) {
        if (e->state == CONTROL_EFFECT_BLOCKED && e->n_needed == 0) {
            e->state = CONTROL_EFFECT_READY;
            list_push_back(&r->lanes[e->lane].ready, &e->node);
        }
    }
}

static void send_end(struct control_effect *e)
{
    struct control_run *r = e->run;

    e->state = CONTROL_EFFECT_OVER;
    r->has_news = true;
    if (!control_judge(e)) {
        r->lanes[e->lane].is_stopped = e->lane != CONTROL_LANE_PLAIN;
        control_send_drop(e);
        return;
    }
    r->lanes[e->lane].extra++; /* Each success makes room for two. */
    /* What has been begun goes first: a pod comes before the claims of other pods. */
    for (; e->dependents != NULL; e->dependents = e->dependents->next) {
        struct control_effect *next = e->dependents->effect;

        if (--next->n_needed == 0 && next->state == CONTROL_EFFECT_BLOCKED) {
            next->state = CONTROL_EFFECT_READY;
            list_push_front(&r->lanes[next->lane].ready, &next->node);
        }
    }
}

static void send_answered(struct kube_call *call)
{
    struct control_effect *e = container_of(call, struct control_effect, call);
    struct control_run *r = e->run;
    struct control *c = r->worker->control;

    kvs_assert(e->state == CONTROL_EFFECT_SENT && r->n_calls > 0);
    send_end(e);
    r->worker->written[call->revision % CONTROL_WRITTEN] = call->revision;
    call->json = (struct kvs_view){NULL, 0}; /* it ends with this function */
    r->lanes[e->lane].n_calls--;
    r->n_calls--;
    c->n_calls -= !e->is_slow;
    list_remove(&r->node);
    control_send_starved(c); /* They have waited longer. */
    control_run_step(r);
}

static void send_call(struct control_run *r, struct control_effect *e)
{
    struct control *c = r->worker->control;
    int err;

    kvs_assert(e->state == CONTROL_EFFECT_READY && e->n_needed == 0);
    list_remove(&e->node);
    e->state = CONTROL_EFFECT_SENT;
    e->call = (struct kube_call){
        .cb = send_answered,
        .method = e->verb,
        .path = e->path,
        .content_type = strcmp(e->verb, "PATCH") == 0 ? "application/merge-patch+json" : NULL,
        .body = e->body};
    err = e->method == CONTROL_CONSULT ? c->options.consult(c->options.consult_ctx, &e->call)
                                       : kube_client_call(r->worker->client, &e->call);
    if (err != 0) {
        e->call.status = err;
        send_end(e);
        return;
    }
    r->lanes[e->lane].last = e->body;
    r->lanes[e->lane].n_calls++;
    r->n_calls++;
    c->n_calls++;
}

static struct control_effect *lane_first(const struct control_lane *lane)
{
    return list_empty(&lane->ready) ? NULL
                                    : list_entry(lane->ready.next, struct control_effect, node);
}

static struct control_effect *send_next(struct control_run *r)
{
    for (size_t i = 0; i < CONTROL_LANES; i++) {
        struct control_lane *lane = &r->lanes[i];

        while (lane->is_stopped && !list_empty(&lane->ready)) {
            control_send_drop(lane_first(lane));
        }
        if (!list_empty(&lane->ready) &&
            (i == CONTROL_LANE_PLAIN || lane->n_calls <= lane->extra)) {
            return lane_first(lane);
        }
    }
    return NULL;
}

void control_send(struct control_run *r)
{
    struct control *c = r->worker->control;
    struct control_effect *e;

    while (list_empty(&r->node) && r->n_calls < RUN_CALLS_MAX && (e = send_next(r)) != NULL) {
        if (c->n_calls < c->options.calls_max) {
            send_call(r, e);
        } else {
            list_push_back(&c->starved, &r->node);
        }
    }
}

void control_send_starved(struct control *c)
{
    while (c->n_calls < c->options.calls_max && !list_empty(&c->starved)) {
        control_run_step(list_entry(list_pop_front(&c->starved), struct control_run, node));
    }
}

void control_send_slow(struct control_run *r)
{
    struct control_lane *lane = &r->lanes[CONTROL_LANE_CREATE];
    const struct control_effect *next = lane_first(lane);

    for (struct control_effect *e = r->effects; e != NULL; e = e->next) {
        if (e->state == CONTROL_EFFECT_SENT && !e->is_slow && e->method != CONTROL_CONSULT) {
            e->is_slow = true;
            r->worker->control->n_calls--;
        }
    }
    /* The next creation may fare better, unless it is the same request. */
    if (next != NULL && lane->n_calls > lane->extra && !view_equal(next->body, lane->last)) {
        lane->extra++;
    }
}
