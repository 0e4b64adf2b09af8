/* Logging in with a user's password. The token that the store gives goes with every call and
 * stream; when it has ended, or users have changed, the next call that is refused asks for another
 * one and is made again. Whoever needs a token meanwhile waits here.
 *
 *   needed --(a call comes)--> going --> in        (a token, or the store wants none)
 *     ^                          |        |
 *     '----------- failed -------'        '--(a call is refused)--> needed */
#include "base/alloc.h"
#include "base/view.h"
#include "client/remote_int.h"
#include "rpc/etcd_pb.h"

enum { LOGIN_TIMEOUT_MS = 10000 };

static void login_start(struct remote_login *l);

bool login_is_needed(const struct remote *r)
{
    return r->login.user != NULL && r->login.state != LOGIN_IN;
}

bool login_is_over(struct remote *r, int code, uint64_t round)
{
    struct remote_login *l = &r->login;
    bool refused = code == KVS_E_INVALID_AUTH_TOKEN || code == KVS_E_AUTH_OLD_REVISION ||
                   code == KVS_E_USER_EMPTY;

    if (l->user == NULL || !refused) {
        return false;
    }
    if (l->state == LOGIN_IN && l->round == round) { /* else somebody was faster */
        l->state = LOGIN_NEEDED;
    }
    return true;
}

void login_show(struct remote *r, struct endpoint *ep)
{
    struct rpc_metadata token = {"token", {r->login.token.data, r->login.token.len}};
    size_t n = r->login.state == LOGIN_IN && r->login.token.len > 0 ? 1 : 0;

    if (rpc_client_set_metadata(ep->rpc, &token, n) != 0) {
        r->login.state = LOGIN_NEEDED; /* no memory: the next call tries again */
    }
}

/* Everybody who waits goes on, or ends with the error. */
static void login_end(struct remote_login *l, int code, const char *text)
{
    struct remote *r = l->remote;
    struct list waiters;

    l->state = code == 0 ? LOGIN_IN : LOGIN_NEEDED;
    l->round++;
    for (size_t i = 0; i < r->n_endpoints; i++) {
        login_show(r, r->endpoints[i]);
    }
    list_init(&waiters);
    list_splice_back(&waiters, &l->waiters);
    for (struct list *it = list_pop_front(&waiters); it != NULL; it = list_pop_front(&waiters)) {
        struct login_wait *w = list_entry(it, struct login_wait, node);

        w->go_on(w, code, text);
    }
}

static int token_take(struct remote_login *l, struct kvs_view response)
{
    struct kvs_auth_resp resp;
    ARENA(arena);
    int err;

    err = etcd_pb_decode_auth_token_resp(&arena, response, &resp);
    if (err == 0) {
        buf_clear(&l->token);
        buf_append_view(&l->token, resp.token);
        err = l->token.failed ? KVS_E_NOMEM : 0;
    }
    return err;
}

static void login_done_cb(struct rpc_client_call *rpc,
                          enum rpc_status status,
                          const char *text,
                          struct kvs_view response)
{
    struct remote_login *l = container_of(rpc, struct remote_login, rpc);
    int code = status == RPC_OK ? token_take(l, response) : remote_code(status, text);

    if (code == KVS_E_AUTH_NOT_ENABLED) {
        buf_clear(&l->token); /* then nobody is asked who he is */
        code = 0;
    }
    login_end(l, code, text);
}

static void login_ready_cb(struct endpoint_wait *w, struct endpoint *ep)
{
    struct remote_login *l = container_of(w, struct remote_login, wait);
    struct kvs_auth_req req = {.user = view_str(l->user), .password = view_str(l->password)};
    BUF(message);
    int err;

    etcd_pb_encode_auth_authenticate_req(&message, &req);
    login_show(l->remote, ep); /* without the old token */
    err = message.failed ? KVS_E_NOMEM
                         : rpc_client_unary(ep->rpc, &l->rpc, "/etcdserverpb.Auth/Authenticate",
                                            buf_view(&message), LOGIN_TIMEOUT_MS);
    if (err != 0) {
        login_end(l, err, NULL);
    }
}

static void login_failed_cb(struct endpoint_wait *w, int code, const char *text)
{
    login_end(container_of(w, struct remote_login, wait), code, text);
}

static void login_start(struct remote_login *l)
{
    struct endpoint *ep = endpoint_pick(l->remote, NULL);

    l->state = LOGIN_GOING;
    if (ep != NULL) {
        login_ready_cb(&l->wait, ep);
    } else {
        endpoint_wait_start(&l->wait, NULL, l->remote->dial_timeout_ms);
    }
}

static void login_begin(struct loop_task *t)
{
    struct remote_login *l = container_of(t, struct remote_login, begin);

    if (l->state == LOGIN_NEEDED && !list_empty(&l->waiters)) {
        login_start(l);
    }
}

void login_wait(struct remote *r, struct login_wait *w)
{
    list_push_back(&r->login.waiters, &w->node);
    loop_task_post(r->base.client->loop, &r->login.begin); /* later: `w` is not to go on at once */
}

int login_init(struct remote *r, const char *user, const char *password)
{
    struct remote_login *l = &r->login;

    l->remote = r;
    list_init(&l->waiters);
    buf_init(&l->token);
    endpoint_wait_init(r, &l->wait);
    l->wait.ready = login_ready_cb;
    l->wait.failed = login_failed_cb;
    l->rpc.on_done = login_done_cb;
    loop_task_init(&l->begin, login_begin);
    if (user == NULL || *user == '\0') {
        return 0;
    }
    l->user = kvs_strdup(user);
    l->password = kvs_strdup(password != NULL ? password : "");
    return l->user != NULL && l->password != NULL ? 0 : KVS_E_NOMEM;
}

void login_fini(struct remote *r)
{
    struct remote_login *l = &r->login;

    loop_task_cancel(&l->begin);
    endpoint_wait_stop(&l->wait);
    if (l->password != NULL) {
        explicit_bzero(l->password, strlen(l->password));
    }
    kvs_free(l->password);
    kvs_free(l->user);
    buf_fini(&l->token);
}
