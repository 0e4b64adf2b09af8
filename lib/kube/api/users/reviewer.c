#include "kube/api/users/reviewer.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/log.h"
#include "base/view.h"
#include "kube/api/users/exchange.h"
#include "kube/api/users/wait.h"
#include "kube/access/auth/name_table.h"
#include "kube/storage/client/kubeconfig.h"

enum {
    ASKING_MAX = 500,          /* concurrent requests; each has a connection */
    REVIEWS_MAX = 8192,        /* cached responses */
    QUESTION_KEPT_MAX = 10000, /* bytes; clients control the content of longer ones */
    TRIES_MAX = 5,
    RETRY_MS = 500, /* grows by half with each retry */
};

struct api_reviewer {
    struct kube_api *api;
    struct api_reviewer_options options;
    struct kubeconfig config;
    struct tls_context *tls; /* NULL: no TLS */
    char path[600];
    char url[900];    /* for messages */
    uint64_t id;      /* identifies its responses in calls */
    bool is_released; /* freed when its last request ends */
    unsigned n_asking;
    struct name_table reviews;
    struct list known; /* struct review.node, in the order in which they were answered */
};

struct review {
    struct name_entry entry; /* name: the request body */
    struct list node;        /* of reviewer.known */
    struct api_reviewer *reviewer;
    struct http_fetch exchange;
    struct loop_timer pause;
    unsigned tries;
    struct list waiting; /* struct api_wait.node */
    uint64_t until_ms;
    struct buf answer;
    char question[];
};

/* --- lifecycle -------------------------------------------------------------------------------- */

static void review_free(struct review *v)
{
    name_table_remove(&v->reviewer->reviews, &v->entry);
    loop_timer_stop(&v->pause);
    http_fetch_fini(&v->exchange);
    buf_fini(&v->answer);
    kvs_free(v);
}

static void reviewer_forget(struct api_reviewer *r)
{
    struct list *node;

    while ((node = list_pop_front(&r->known)) != NULL) {
        review_free(container_of(node, struct review, node));
    }
}

static void reviewer_end(struct api_reviewer *r)
{
    name_table_fini(&r->reviews);
    kubeconfig_fini(&r->config);
    tls_context_free(r->tls);
    kvs_free(r);
}

static int reviewer_set_up(struct api_reviewer *r, struct kvs_error *error)
{
    const struct kubeconfig *c = &r->config;
    char host[NET_TEXT_MAX];
    char path[API_EXCHANGE_PATH_BYTES];
    int err = api_exchange_path(c->prefix, path, error);

    if (err != 0) {
        return err;
    }
    (void)snprintf(r->path, sizeof r->path, "%s?timeout=%us", path, r->options.timeout_ms / 1000);
    (void)snprintf(r->url, sizeof r->url, "%s://%s%s", c->server.tls ? "https" : "http",
                   net_addr_text(&c->server, host), r->path);
    return c->server.tls ? tls_context_new_client(&c->tls, &r->tls, error) : 0;
}

int api_reviewer_new(struct kube_api *api,
                     const struct api_reviewer_options *options,
                     struct api_reviewer **ret_reviewer,
                     struct kvs_error *error)
{
    struct api_reviewer *r = kvs_calloc(1, sizeof *r);
    int err;

    if (r == NULL) {
        return KVS_E_NOMEM;
    }
    r->api = api;
    r->options = *options;
    r->id = ++api->n_reviewers;
    list_init(&r->known);
    err = kubeconfig_read(options->kubeconfig, &r->config, error);
    if (err != 0) {
        kvs_free(r);
        return err;
    }
    err = reviewer_set_up(r, error);
    if (err != 0) {
        reviewer_end(r);
        return err;
    }
    *ret_reviewer = r;
    return 0;
}

void api_reviewer_free(struct api_reviewer *r)
{
    if (r == NULL) {
        return;
    }
    reviewer_forget(r);
    r->is_released = true;
    if (r->n_asking == 0) {
        reviewer_end(r);
    }
}

/* --- the response ----------------------------------------------------------------------------- */

/* How long to cache the response. */
static uint32_t review_keep_ms(struct review *v, int err)
{
    struct api_reviewer *r = v->reviewer;

    return err != 0 || r->is_released || v->entry.name.len > QUESTION_KEPT_MAX
               ? 0
               : r->options.keep(r->options.ctx, buf_view(&v->answer));
}

static void review_keep(struct review *v, uint32_t ms)
{
    struct api_reviewer *r = v->reviewer;

    if (ms == 0) {
        review_free(v);
        return;
    }
    v->until_ms = loop_now_ms(r->api->loop) + ms;
    list_push_back(&r->known, &v->node);
    if (r->reviews.count > REVIEWS_MAX) {
        review_free(container_of(list_pop_front(&r->known), struct review, node));
    }
}

/* Resumes the calls last: they may send another review or stop the server. */
static void review_answered(struct review *v, int err)
{
    struct api_reviewer *r = v->reviewer;
    struct kube_api *api = r->api;
    uint32_t keep_ms = review_keep_ms(v, err);
    struct list waiting;

    list_init(&waiting);
    list_splice_back(&waiting, &v->waiting);
    LIST_FOREACH(it, &waiting)
    {
        api_wait_hear(container_of(it, struct api_wait, node), r->id, v->entry.name, err,
                      buf_view(&v->answer));
    }
    r->n_asking--;
    review_keep(v, keep_ms);
    if (r->is_released && r->n_asking == 0) {
        reviewer_end(r);
    }
    api_wait_end(api, &waiting);
}

/* Uses the wording of Kubernetes' clients. */
static void review_failed(struct review *v, const char *why)
{
    struct api_reviewer *r = v->reviewer;

    log_warn(r->api->log, "failed calling an authentication or authorization webhook",
             LOG_STR("url", r->url), LOG_STR("reason", why));
    buf_clear(&v->answer);
    buf_printf(&v->answer, "Post \"%s\": %s", r->url, why);
    review_answered(v, v->answer.failed ? KVS_E_NOMEM : KVS_E_UNAVAILABLE);
}

/* --- the request ------------------------------------------------------------------------------ */

static int review_send(struct review *v)
{
    struct api_reviewer *r = v->reviewer;
    const struct http_fetch_options o = {.loop = r->api->loop,
                                         .target = &r->config.server,
                                         .tls = r->tls,
                                         .method = VIEW_LITERAL("POST"),
                                         .path = view_str(r->path),
                                         .agent = "kube-apiserver",
                                         .token = r->config.token,
                                         .body = v->entry.name,
                                         .timeout_ms = r->options.timeout_ms,
                                         .among = &r->api->asks};

    return http_fetch_start(&v->exchange, &o);
}

static void review_again(struct loop_timer *t)
{
    struct review *v = container_of(t, struct review, pause);

    if (review_send(v) != 0) {
        review_failed(v, "the request cannot be sent");
    }
}

/* A server that is overloaded or starting may respond a moment later. */
static bool review_retries(struct review *v)
{
    uint64_t pause_ms = RETRY_MS;

    unsigned code = v->exchange.code;

    if ((code != 429 && code != 500 && code != 504) || v->tries == TRIES_MAX ||
        v->reviewer->api->drained) {
        return false;
    }
    for (unsigned i = 1; i < v->tries; i++) {
        pause_ms += pause_ms / 2;
    }
    v->tries++;
    loop_timer_start(&v->pause, pause_ms);
    return true;
}

static void review_ended(struct http_fetch *x, const char *failure)
{
    struct review *v = container_of(x, struct review, exchange);
    char host[NET_TEXT_MAX];
    char why[64];

    api_metrics_posted(&v->reviewer->api->metrics,
                       view_str(net_addr_text(&v->reviewer->config.server, host)),
                       failure != NULL ? 0 : x->code);
    if (failure != NULL) {
        review_failed(v, failure);
    } else if (x->code / 100 == 2) {
        buf_append_view(&v->answer, buf_view(&x->body));
        review_answered(v, v->answer.failed ? KVS_E_NOMEM : 0);
    } else if (!review_retries(v)) {
        (void)snprintf(why, sizeof why, "the server answered %u", x->code);
        review_failed(v, why);
    }
}

static struct review *review_new(struct api_reviewer *r, struct kvs_view question)
{
    struct review *v = kvs_calloc(1, sizeof *v + question.len + 1);

    if (v == NULL) {
        return NULL;
    }
    memcpy(v->question, question.data, question.len);
    v->entry.name = view_make(v->question, question.len);
    v->reviewer = r;
    v->tries = 1;
    http_fetch_init(&v->exchange, review_ended);
    buf_init(&v->answer);
    list_init(&v->node);
    list_init(&v->waiting);
    loop_timer_init(r->api->loop, &v->pause, review_again);
    if (name_table_add(&r->reviews, &v->entry) != 0) {
        kvs_free(v);
        return NULL;
    }
    if (review_send(v) != 0) {
        review_free(v);
        return NULL;
    }
    r->n_asking++;
    return v;
}

/* NULL: not cached, or expired. */
static struct review *review_find(struct api_reviewer *r, struct kvs_view question)
{
    struct name_entry *e = name_table_find(&r->reviews, 0, view_make("", 0), question);
    struct review *v = e == NULL ? NULL : container_of(e, struct review, entry);

    if (v != NULL && v->until_ms > 0 && v->until_ms <= loop_now_ms(r->api->loop)) {
        list_remove(&v->node);
        review_free(v);
        return NULL;
    }
    return v;
}

int api_reviewer_ask(struct api_reviewer *r,
                     struct api_call *c,
                     struct kvs_view question,
                     struct kvs_view *ret_answer)
{
    struct review *v;
    int err;

    if (api_wait_heard(c, r->id, question, &err, ret_answer)) {
        return err;
    }
    v = review_find(r, question);
    if (v != NULL && v->until_ms > 0) {
        /* The call keeps a copy: the cached response may expire before the call runs again. */
        api_wait_hear(&c->wait, r->id, question, 0, buf_view(&v->answer));
        return api_wait_heard(c, r->id, question, &err, ret_answer) ? err : KVS_E_NOMEM;
    }
    if (c->go_on == NULL) {
        *ret_answer = VIEW_LITERAL("the webhook cannot be called at this point; try again");
        return KVS_E_UNAVAILABLE;
    }
    if (v == NULL && r->n_asking >= ASKING_MAX) {
        *ret_answer = VIEW_LITERAL("too many requests are waiting for the webhook; try again");
        return KVS_E_UNAVAILABLE;
    }
    v = v == NULL ? review_new(r, question) : v;
    if (v == NULL) {
        return KVS_E_NOMEM;
    }
    api_wait_begin(c, &v->waiting);
    return API_WAITS;
}
