/* A unary call on remote endpoints.
 *
 *   pick -> started -> done
 *    | ^        |
 *    v |        v
 *   waiting   retry (repeatable and UNAVAILABLE, or refused by a learner; time left)
 *
 * What is not repeatable is tried once: it starts only on a connection that is up, so that a
 * failure before that is surely unsent and everything later may have happened. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/buf.h"
#include "client/remote_int.h"

enum {
    RETRY_DELAY_MS = 25, /* after each endpoint had its turn; etcd's client does the same */
    RETRIES_MAX = 100,
    LOGINS_MAX = 3, /* of one call */
};

struct remote_call {
    struct client_call *call;
    struct remote *remote;
    struct endpoint *only; /* NULL: any */
    struct endpoint *used; /* by the last try */
    struct rpc_client_call rpc;
    struct endpoint_wait wait;
    struct login_wait login;
    uint64_t login_round; /* of the token that the last try had */
    unsigned n_logins;
    struct loop_timer retry;
    unsigned n_tries;
    bool started;
    bool canceled;
    void *resp; /* one_shot: what came */
};

static void call_pick(struct remote_call *rc);

static void call_end(struct remote_call *rc, int code, const char *text, void *resp)
{
    struct client_call *call = rc->call;

    endpoint_wait_stop(&rc->wait);
    list_remove(&rc->login.node);
    loop_timer_stop(&rc->retry);
    kvs_resp_free(rc->resp);
    kvs_free(rc);
    client_call_done(call, code, text, resp);
}

/* Milliseconds left; UINT32_MAX without a deadline, 0 when it has passed. */
static uint64_t call_left_ms(const struct remote_call *rc)
{
    uint64_t now = loop_now_ms(rc->remote->base.client->loop);

    if (rc->call->deadline_ms == 0) {
        return UINT32_MAX;
    }
    return rc->call->deadline_ms > now ? rc->call->deadline_ms - now : 0;
}

/* ---- the end of a try ---- */

/* A learner refuses before it does anything, so even a write may go to another endpoint. */
static bool call_may_retry(const struct remote_call *rc, enum rpc_status status, int code)
{
    bool is_safe = code == KVS_E_NOT_SUPPORTED_FOR_LEARNER
                       ? rc->only == NULL && rc->remote->n_endpoints > 1
                       : status == RPC_UNAVAILABLE && rc->call->repeatable;

    return is_safe && !rc->canceled && rc->n_tries < RETRIES_MAX &&
           call_left_ms(rc) > RETRY_DELAY_MS;
}

static void call_retry_cb(struct loop_timer *t)
{
    struct remote_call *rc = container_of(t, struct remote_call, retry);

    rc->remote->n_picks = 0; /* do not stay with an endpoint that fails */
    call_pick(rc);
}

static void call_succeed(struct remote_call *rc, struct kvs_view response)
{
    void *resp = NULL;
    int err = client_resp_decode(rc->call->method->resp, response, &resp);

    if (err == 0 && rc->call->list != 0 && rc->only == NULL) {
        const struct kvs_range_resp *page = resp;

        if (rc->call->list > 0 || page->more) {
            rc->remote->list = rc->call->list > 0 ? rc->call->list : page->header.revision;
            rc->remote->list_endpoint = rc->used;
        }
    }
    call_end(rc, err, NULL, resp);
}

/* What was refused for its token was not done: it is asked again with another, whatever it is. */
static bool call_login_again(struct remote_call *rc, enum rpc_status status, const char *text)
{
    bool again = status != RPC_OK && !rc->canceled && rc->n_logins < LOGINS_MAX &&
                 login_is_over(rc->remote, remote_code(status, text), rc->login_round);

    if (again) {
        rc->n_logins++;
        loop_timer_start(&rc->retry, 1);
    }
    return again;
}

static void call_done_cb(struct rpc_client_call *rpc,
                         enum rpc_status status,
                         const char *text,
                         struct kvs_view response)
{
    struct remote_call *rc = container_of(rpc, struct remote_call, rpc);

    rc->started = false;
    if (rc->resp != NULL) {
        void *resp = rc->resp;

        rc->resp = NULL;
        call_end(rc, 0, NULL, resp);
    } else if (status == RPC_OK && !rc->call->method->one_shot) {
        call_succeed(rc, response);
    } else if (call_login_again(rc, status, text)) {
        return;
    } else if (status != RPC_OK && call_may_retry(rc, status, remote_code(status, text))) {
        unsigned round = rc->n_tries % (unsigned)rc->remote->n_endpoints;

        loop_timer_start(&rc->retry, round == 0 ? RETRY_DELAY_MS : 1);
    } else {
        call_end(rc, status == RPC_OK ? KVS_E_CLOSED : remote_code(status, text), text, NULL);
    }
}

static void call_message_cb(struct rpc_client_call *rpc, struct kvs_view message)
{
    struct remote_call *rc = container_of(rpc, struct remote_call, rpc);

    void *resp;

    if (rc->resp == NULL && client_resp_decode(rc->call->method->resp, message, &resp) == 0) {
        rc->resp = resp;
    }
    rpc_client_cancel(rpc); /* without a good message that ends in an error */
}

/* ---- a try ---- */

static int start_one_shot(struct remote_call *rc, struct endpoint *ep, uint32_t timeout_ms)
{
    struct kvs_view req = {rc->call->req.data, rc->call->req.len};
    int err =
        rpc_client_stream_start(ep->rpc, &rc->rpc, rc->call->method->path, NULL, 0, timeout_ms);

    if (err == 0 && rpc_client_send(&rc->rpc, req) != 0) {
        rpc_client_cancel(&rc->rpc); /* on_done tells */
    }
    return err;
}

static void call_start(struct remote_call *rc, struct endpoint *ep)
{
    struct kvs_view req = {rc->call->req.data, rc->call->req.len};
    uint64_t left = call_left_ms(rc);
    uint32_t timeout_ms = left == UINT32_MAX ? 0 : (uint32_t)left;
    int err;

    if (left == 0) { /* the endpoint came too late, and no time is not no limit */
        call_end(rc, KVS_E_DEADLINE_EXCEEDED, NULL, NULL);
        return;
    }
    rc->n_tries++;
    rc->used = ep;
    rc->login_round = rc->remote->login.round;
    if (rc->call->method->one_shot) {
        err = start_one_shot(rc, ep, timeout_ms);
    } else {
        err = rpc_client_unary(ep->rpc, &rc->rpc, rc->call->method->path, req, timeout_ms);
    }
    if (err != 0) {
        call_end(rc, err, NULL, NULL);
        return;
    }
    rc->started = true;
}

static void call_ready_cb(struct endpoint_wait *w, struct endpoint *ep)
{
    call_start(container_of(w, struct remote_call, wait), ep);
}

static void call_failed_cb(struct endpoint_wait *w, int code, const char *text)
{
    call_end(container_of(w, struct remote_call, wait), code, text, NULL);
}

static void call_login_cb(struct login_wait *w, int code, const char *text)
{
    struct remote_call *rc = container_of(w, struct remote_call, login);

    loop_timer_stop(&rc->retry);
    if (code == KVS_E_NOT_SUPPORTED_FOR_LEARNER &&
        call_may_retry(rc, RPC_FAILED_PRECONDITION, code)) {
        rc->n_tries++;
        loop_timer_start(&rc->retry, RETRY_DELAY_MS);
    } else if (code != 0) {
        call_end(rc, code, text, NULL);
    } else {
        call_pick(rc);
    }
}

/* A list stays with one member while its pages succeed: that member has read ahead in its file,
 * and has counted the remaining keys. */
static struct endpoint *call_endpoint(struct remote_call *rc)
{
    struct remote *r = rc->remote;
    struct endpoint *ep = NULL;

    if (rc->only == NULL && r->list != 0 && r->list == rc->call->list) {
        r->list = 0;
        ep = endpoint_pick(r, r->list_endpoint);
    }
    return ep != NULL ? ep : endpoint_pick(r, rc->only);
}

static void call_pick(struct remote_call *rc)
{
    /* Not before a login, which would then get every second endpoint only. */
    struct endpoint *ep = login_is_needed(rc->remote) ? NULL : call_endpoint(rc);
    uint64_t left = call_left_ms(rc);

    if (left == 0) {
        call_end(rc, KVS_E_DEADLINE_EXCEEDED, NULL, NULL);
    } else if (login_is_needed(rc->remote)) {
        list_remove(&rc->login.node);
        login_wait(rc->remote, &rc->login);
        if (left != UINT32_MAX) {
            loop_timer_start(&rc->retry, left); /* finds that the time is over */
        }
    } else if (ep != NULL) {
        call_start(rc, ep);
    } else {
        uint64_t dial = rc->remote->dial_timeout_ms;

        endpoint_wait_start(&rc->wait, rc->only, left < dial ? left : dial);
    }
}

/* ---- the backend's operations ---- */

void remote_call(struct client_backend *b, struct client_call *call)
{
    struct remote *r = container_of(b, struct remote, base);
    struct remote_call *rc = kvs_calloc(1, sizeof *rc);
    struct kvs_error error = {0};

    if (rc == NULL) {
        client_call_done(call, KVS_E_NOMEM, NULL, NULL);
        return;
    }
    rc->call = call;
    rc->remote = r;
    call->backend = rc;
    endpoint_wait_init(r, &rc->wait);
    rc->wait.ready = call_ready_cb;
    rc->wait.failed = call_failed_cb;
    list_init(&rc->login.node);
    rc->login.go_on = call_login_cb;
    loop_timer_init(b->client->loop, &rc->retry, call_retry_cb);
    rc->rpc.on_done = call_done_cb;
    rc->rpc.on_message = call->method->one_shot ? call_message_cb : NULL;
    if (call->endpoint != NULL && endpoint_get(r, call->endpoint, false, &rc->only, &error) != 0) {
        call_end(rc, error.code, error.msg, NULL);
        return;
    }
    call_pick(rc);
}

void remote_call_cancel(struct client_backend *b, struct client_call *call)
{
    struct remote_call *rc = call->backend;

    (void)b;
    rc->canceled = true;
    if (rc->started) {
        rpc_client_cancel(&rc->rpc);
    } else {
        call_end(rc, KVS_E_CANCELED, NULL, NULL);
    }
}
