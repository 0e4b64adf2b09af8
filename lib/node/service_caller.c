#include "node/service_caller.h"

#include "auth/token.h"
#include "base/alloc.h"
#include "base/view.h"

/* What follows `word` and any blanks; false if `text` begins otherwise. */
static bool token_behind(struct kvs_view text, const char *word, struct kvs_view *ret_token)
{
    size_t at = strlen(word);
    const char *bytes = text.data;

    if (text.len < at || memcmp(bytes, word, at) != 0) {
        return false;
    }
    while (at < text.len && bytes[at] == ' ') {
        at++;
    }
    *ret_token = view_make(bytes + at, text.len - at);
    return true;
}

/* The metadata of a gRPC client, and the header of the gateway's, with or without "Bearer". A web
 * page that opens a WebSocket offers the token as if it were a protocol. */
static struct kvs_view token_of(struct rpc_call *call)
{
    struct kvs_view token = {0};
    struct kvs_view protocols;

    if (rpc_call_header(call, "token", &token)) {
        return token;
    }
    if (rpc_call_header(call, "authorization", &token)) {
        (void)token_behind(token, "Bearer ", &token);
    } else if (rpc_call_header(call, "sec-websocket-protocol", &protocols)) {
        (void)token_behind(protocols, "Bearer,", &token);
    }
    return token;
}

/* A gateway in front of the store shows its own certificate, not that of who asks. */
static struct kvs_view name_of(struct service *s, struct rpc_call *call)
{
    const struct stream_peer *peer = rpc_call_peer(call);
    struct kvs_view gateway;

    if (!node_config(s->node)->client_cert_auth || peer == NULL || !peer->verified ||
        peer->common_name == NULL || rpc_call_is_json(call) ||
        rpc_call_header(call, "grpcgateway-accept", &gateway)) {
        return (struct kvs_view){0};
    }
    return view_str(peer->common_name);
}

void service_login_read(struct service *s, struct rpc_call *call, struct service_login *ret_login)
{
    ret_login->token = token_of(call);
    ret_login->name = name_of(s, call);
}

int service_login_caller(struct service *s,
                         const struct service_login *login,
                         struct auth_caller *ret_caller)
{
    const struct auth_state *state = auth_state(apply_auth_store(node_apply(s->node)));
    struct kvs_view secret;
    uint64_t index;

    *ret_caller = (struct auth_caller){0};
    if (!state->enabled) {
        return 0;
    }
    if (login->token.len > 0 && node_config(s->node)->jwt != NULL) {
        return node_jwt_user(s->node, login->token, ret_caller) ? 0 : KVS_E_INVALID_AUTH_TOKEN;
    }
    if (login->token.len > 0) {
        return auth_token_read(login->token, &secret, &index) &&
                       node_token_user(s->node, secret, ret_caller)
                   ? 0
                   : KVS_E_INVALID_AUTH_TOKEN;
    }
    if (login->name.len > 0) {
        *ret_caller = (struct auth_caller){AUTH_CALLER_USER, login->name, state->revision};
    }
    return 0;
}

int service_check_root(struct service *s, struct rpc_call *call)
{
    struct service_login login;
    struct auth_caller caller;
    int err;

    service_login_read(s, call, &login);
    err = service_login_caller(s, &login, &caller);
    return err != 0 ? err : auth_check_root(apply_auth_store(node_apply(s->node)), &caller);
}

/* True if this member may not know the token yet. */
static bool service_login_is_ahead(const struct service *s, const struct service_login *login)
{
    struct kvs_view secret;
    uint64_t index;

    return auth_token_read(login->token, &secret, &index) &&
           index > mvcc_applied_index(node_mvcc(s->node));
}

int service_login_own(struct service_login *login)
{
    size_t len = login->token.len + login->name.len;
    char *bytes = len > 0 ? kvs_malloc(len) : NULL;

    if (len == 0) {
        return 0;
    }
    if (bytes == NULL) {
        *login = (struct service_login){0};
        return KVS_E_NOMEM;
    }
    if (login->token.len > 0) {
        memcpy(bytes, login->token.data, login->token.len);
    }
    if (login->name.len > 0) {
        memcpy(bytes + login->token.len, login->name.data, login->name.len);
    }
    login->token.data = bytes;
    login->name.data = bytes + login->token.len;
    return 0;
}

void service_login_free(struct service_login *login)
{
    kvs_free((void *)(uintptr_t)login->token.data); /* the first of the two */
    *login = (struct service_login){0};
}

/* --- Calls that wait -------------------------------------------------------------------------- */

/* In the call's arena. */
struct held_call {
    struct list link;
    struct rpc_call *call;
    struct service_login login;
    rpc_handler go_on;
    enum service_lag lag;
    uint64_t until_ms;
};

/* As long as etcd waits for an entry. */
static uint64_t hold_until_ms(struct service *s)
{
    return loop_now_ms(s->loop) + 5000 + 2 * (uint64_t)node_config(s->node)->election_ms;
}

static bool
must_wait(const struct service *s, const struct service_login *login, enum service_lag lag)
{
    return (lag != SERVICE_LAG_HARMLESS && !node_is_current(s->node)) ||
           service_login_is_ahead(s, login);
}

/* 0, or why the call ends here. */
static int lag_check(struct service *s, struct rpc_call *call, enum service_lag lag)
{
    int err;

    if (lag == SERVICE_LAG_HARMLESS || node_is_current(s->node)) {
        return 0;
    }
    err = s->ending ? KVS_E_STOPPED : node_serve_check(s->node, true);
    return err != 0 ? err : service_check_leader(s, call);
}

bool service_hold(struct service *s, struct rpc_call *call, enum service_lag lag, rpc_handler go_on)
{
    int err = lag_check(s, call, lag);
    struct held_call *held;
    struct service_login login;

    service_login_read(s, call, &login);
    if (err == 0 && (s->ending || !must_wait(s, &login, lag))) {
        return false;
    }
    held = err == 0 ? arena_alloc(rpc_call_arena(call), sizeof *held) : NULL;
    if (held == NULL) {
        rpc_fail_err(call, err != 0 ? err : KVS_E_NOMEM);
        return true;
    }
    *held = (struct held_call){
        .call = call, .login = login, .go_on = go_on, .lag = lag, .until_ms = hold_until_ms(s)};
    list_push_back(&s->held, &held->link);
    return true;
}

void service_hold_stream(struct service *s, struct service_stream *stream)
{
    if (!s->ending && must_wait(s, &stream->login, SERVICE_LAG_WAITS)) {
        rpc_stream_pause(stream->call);
        list_push_back(&s->held_streams, &stream->held);
    }
}

static void held_go_on(struct service *s, struct held_call *held)
{
    struct rpc_call *call = held->call;
    int err = rpc_call_is_canceled(call) ? KVS_E_CANCELED : lag_check(s, call, held->lag);

    list_remove(&held->link);
    if (err == 0 && held->lag == SERVICE_LAG_WAITS && !node_is_current(s->node)) {
        err = KVS_E_TIMEOUT;
    }
    if (err != 0) {
        rpc_fail_err(call, err);
    } else {
        held->go_on(s, call);
    }
}

void service_turn(struct service *s)
{
    LIST_FOREACH_SAFE(it, after, &s->held)
    {
        struct held_call *held = list_entry(it, struct held_call, link);

        if (s->ending || !must_wait(s, &held->login, held->lag) ||
            rpc_call_is_canceled(held->call) || loop_now_ms(s->loop) >= held->until_ms) {
            held_go_on(s, held);
        }
    }
    LIST_FOREACH_SAFE(it, after, &s->held_streams)
    {
        struct service_stream *stream = list_entry(it, struct service_stream, held);

        if (s->ending || !must_wait(s, &stream->login, SERVICE_LAG_WAITS)) {
            list_remove(&stream->held);
            rpc_stream_resume(stream->call);
        }
    }
}
