#include "kube/api/users/signer.h"

#include <signer.pb-c.h>

#include "base/alloc.h"
#include "base/base64.h"
#include "base/view.h"
#include "jws/token.h"
#include "kube/api/api_auth.h"
#include "kube/api/users/wait.h"
#include "kube/object/pbc/pbc.h"

#define SERVICE "/v1.ExternalJWTSigner/"

enum {
    TIMEOUT_MS = 10000,
    RETRY_MS = 1000,
    PAUSE_MS = 100, /* before a fetch for an unknown key, which any client can cause */
    REFRESH_MAX_S = 24 * 3600,
    LIFETIME_LEAST_S = 600,
    KEY_ID_MAX = 1024,
    MESSAGE_MAX = 1 << 20,
};

struct api_signer {
    struct kube_api *api;
    struct rpc_client *client;
    struct rpc_client_call call;
    struct loop_timer timer;
    int64_t lifetime_max_s; /* 0: not known yet */
    struct list waiting;    /* calls that wait for the running fetch */
    struct list next;       /* and for the one after it */
    bool is_fetching;
    bool is_failing;
    bool is_closing;
};

/* --- keys ------------------------------------------------------------------------------------- */

static void fetch_end(struct api_signer *s, const char *failure, uint64_t next_ms)
{
    if (failure != NULL && !s->is_failing) {
        log_warn(s->api->log, "cannot get the keys of the token signer",
                 LOG_STR("reason", failure));
    }
    s->is_failing = failure != NULL;
    s->is_fetching = false;
    loop_timer_start(&s->timer, !list_empty(&s->next) ? PAUSE_MS
                                : s->is_failing       ? RETRY_MS
                                                      : next_ms);
    if (!list_empty(&s->waiting)) {
        api_wait_end(s->api, &s->waiting);
    }
}

/* Returns NULL, or why the keys are refused. */
static const char *
keys_take(struct api_auth *auth, const Signer__KeysResponse *r, struct kvs_error *error)
{
    struct jwt_key *key = jwt_key_new();
    const char *failure = key == NULL                    ? "out of memory"
                          : r->n_keys == 0               ? "it has no keys"
                          : r->refresh_hint_seconds <= 0 ? "its refresh hint is not positive"
                                                         : NULL;

    for (size_t i = 0; failure == NULL && i < r->n_keys; i++) {
        const Signer__Key *k = r->keys[i];

        if (k->key_id.len == 0 || k->key_id.len > KEY_ID_MAX) {
            failure = "a key id is empty or longer than 1 kB";
        } else if (jwt_key_add_named(key, pbc_view(k->key_id), pbc_view(k->key),
                                     k->exclude_from_oidc_discovery, error) != 0) {
            failure = error->msg;
        }
    }
    if (failure != NULL) {
        jwt_key_free(key);
        return failure;
    }
    kube_authenticator_set_key(auth->authenticator, key);
    jwt_key_free(auth->key);
    auth->key = key;
    return NULL;
}

static void fetch_send(struct api_signer *s)
{
    if (rpc_client_unary(s->client, &s->call,
                         s->lifetime_max_s == 0 ? SERVICE "Metadata" : SERVICE "FetchKeys",
                         VIEW_LITERAL(""), TIMEOUT_MS) != 0) {
        fetch_end(s, "out of memory", 0);
    }
}

static void got_keys(struct api_signer *s, const Signer__KeysResponse *r)
{
    struct kvs_error error;
    const char *failure =
        r == NULL ? "cannot decode the response" : keys_take(s->api->auth, r, &error);
    int64_t next_s = failure != NULL ? 0 : r->refresh_hint_seconds;

    fetch_end(s, failure, (uint64_t)(next_s < REFRESH_MAX_S ? next_s : REFRESH_MAX_S) * 1000);
}

static void got_metadata(struct api_signer *s, const Signer__MetadataResponse *r)
{
    if (r == NULL || r->max_token_expiration_seconds < LIFETIME_LEAST_S) {
        fetch_end(s, "it must allow tokens of at least 600 seconds", 0);
        return;
    }
    s->lifetime_max_s = r->max_token_expiration_seconds;
    fetch_send(s);
}

static void fetch_done(struct rpc_client_call *call,
                       enum rpc_status status,
                       const char *text,
                       struct kvs_view response)
{
    struct api_signer *s = container_of(call, struct api_signer, call);
    ARENA(arena);

    if (s->is_closing) {
        return;
    }
    if (status != RPC_OK) {
        fetch_end(s, text, 0);
    } else if (s->lifetime_max_s == 0) {
        got_metadata(s, pbc_unpack(&arena, &signer__metadata_response__descriptor, response));
    } else {
        got_keys(s, pbc_unpack(&arena, &signer__keys_response__descriptor, response));
    }
}

static void fetch_begin(struct loop_timer *timer)
{
    struct api_signer *s = container_of(timer, struct api_signer, timer);

    s->is_fetching = true;
    list_splice_back(&s->waiting, &s->next);
    fetch_send(s);
}

/* Tokens of OpenID issuers have unknown keys too, but other claims. */
static bool has_unknown_key(struct api_call *c, struct kvs_view token)
{
    const struct jwt_key *key = c->api->auth->key;
    struct kube_account_token claims;
    struct jws_header header;
    BUF(text);
    bool is_hidden;
    bool is_unknown;

    is_unknown = jws_header_read(token, &text, &header) == 0 &&
                 (key == NULL || !jwt_key_has(key, header.key, &is_hidden));
    buf_clear(&text);
    is_unknown = is_unknown && jws_peek(token, &text) == 0 &&
                 kube_account_token_read(c->arena, buf_view(&text), &claims) == 0 &&
                 view_equal_str(claims.issuer, c->api->auth->issuer);
    return is_unknown;
}

bool api_signer_awaits_key(struct api_signer *s, struct api_call *c, struct kvs_view token)
{
    struct kvs_view ignored;
    int err;

    if (c->go_on == NULL || api_wait_heard(c, (uintptr_t)s, token, &err, &ignored) ||
        !has_unknown_key(c, token)) {
        return false;
    }
    api_wait_hear(&c->wait, (uintptr_t)s, token, 0, VIEW_LITERAL("")); /* it waits only once */
    if (!s->is_fetching && list_empty(&s->next)) {
        loop_timer_start(&s->timer, PAUSE_MS);
    }
    api_wait_begin(c, &s->next);
    return true;
}

/* --- signing ---------------------------------------------------------------------------------- */

static const char *header_fault(const struct jwt_key *key, yyjson_mut_val *header)
{
    struct kvs_view id = kube_json_get_str(header, "kid");
    bool is_hidden;

    if (yyjson_mut_obj_size(header) != 3 || !kube_json_is(header, "typ", "JWT") || id.len == 0 ||
        id.len > KEY_ID_MAX) {
        return "the signer's header must have exactly alg, kid and typ JWT";
    }
    if (!kube_json_is(header, "alg", "RS256") && !kube_json_is(header, "alg", "ES256") &&
        !kube_json_is(header, "alg", "ES384") && !kube_json_is(header, "alg", "ES512")) {
        return "bad signing algorithm";
    }
    return jwt_key_has(key, id, &is_hidden) && is_hidden
               ? "the signing key is excluded from OIDC discovery"
               : NULL;
}

static const char *signing_join(struct api_signing *signing, const Signer__SignResponse *r)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const struct api_signer *s = signing->call.ctx;
    const char *failure = "the signer's header or signature is malformed";
    struct buf *to = signing->token;
    yyjson_mut_doc *doc;

    buf_clear(to);
    if (r == NULL || !base64url_decode(pbc_view(r->header), to) ||
        kube_json_read(buf_view(to), &limits, kube_json_heap(), &doc, NULL) != 0) {
        return failure;
    }
    if (r->signature.len > 0 && base64url_decode(pbc_view(r->signature), to)) {
        failure = header_fault(s->api->auth->key, yyjson_mut_doc_get_root(doc));
    }
    yyjson_mut_doc_free(doc);
    buf_clear(to);
    buf_append_view(to, pbc_view(r->header));
    buf_append_str(to, ".");
    base64url_encode(signing->payload, to);
    buf_append_str(to, ".");
    buf_append_view(to, pbc_view(r->signature));
    return to->failed ? "out of memory" : failure;
}

static void signing_done(struct rpc_client_call *call,
                         enum rpc_status status,
                         const char *text,
                         struct kvs_view response)
{
    struct api_signing *signing = container_of(call, struct api_signing, call);
    ARENA(arena);

    signing->done(signing,
                  status != RPC_OK
                      ? text
                      : signing_join(signing, pbc_unpack(&arena, &signer__sign_response__descriptor,
                                                         response)));
}

int api_signer_sign(struct api_signer *s, struct api_signing *signing)
{
    Signer__SignRequest request = {.claims = {0}};
    BUF(bytes);

    base64url_encode(signing->payload, signing->token);
    request.claims = pbc_bytes(buf_view(signing->token));
    pbc_pack(&bytes, &signer__sign_request__descriptor, &request);
    signing->call = (struct rpc_client_call){.on_done = signing_done, .ctx = s};
    return bytes.failed || signing->token->failed
               ? KVS_E_NOMEM
               : rpc_client_unary(s->client, &signing->call, SERVICE "Sign", buf_view(&bytes),
                                  TIMEOUT_MS);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

bool api_signer_is_missing(const struct kube_api *api)
{
    return api->auth->signer != NULL && api->auth->key == NULL;
}

int64_t api_signer_limit(const struct api_signer *s, int64_t seconds)
{
    return s != NULL && (seconds == 0 || seconds > s->lifetime_max_s) ? s->lifetime_max_s : seconds;
}

int api_signer_new(struct kube_api *api, struct api_signer **ret_signer)
{
    struct rpc_client_options o = {.authority = "localhost", .recv_message_max = MESSAGE_MAX};
    struct api_signer *s = kvs_calloc(1, sizeof *s);
    int err = s == NULL ? KVS_E_NOMEM : net_addr_unix(api->auth->tokens.signer, &o.target);

    if (err == 0) {
        err = rpc_client_new(api->loop, &o, &s->client);
    }
    if (err != 0) {
        kvs_free(s);
        return err;
    }
    s->api = api;
    s->call.on_done = fetch_done;
    list_init(&s->waiting);
    list_init(&s->next);
    loop_timer_init(api->loop, &s->timer, fetch_begin);
    loop_timer_start(&s->timer, 1);
    *ret_signer = s;
    return 0;
}

void api_signer_free(struct api_signer *s)
{
    if (s != NULL) {
        s->is_closing = true;
        rpc_client_free(s->client);
        loop_timer_stop(&s->timer);
        kvs_free(s);
    }
}
