#include "kube/api/users/keys.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/log.h"
#include "base/view.h"
#include "jws/key_set.h"
#include "kube/api/users/exchange.h"
#include "kube/api/users/wait.h"

enum {
    FETCH_TIMEOUT_MS = 30000,
    PAUSE_MS = 10000,     /* between two fetches */
    REFRESH_MS = 3600000, /* keys that the issuer has withdrawn expire then */
};

struct api_keys {
    struct kube_api *api;
    const struct login_issuer *issuer;
    struct tls_context *tls;
    struct http_fetch exchange;
    struct loop_timer timer; /* until the next fetch */
    struct buf place;        /* URL of the keys; empty: not known */
    bool is_asking;
    bool asks_for_keys; /* false: fetching the discovery document */
    bool is_released;
    uint64_t ended_ms; /* of the last fetch; 0: there was none */
    struct jws_key_set *set;
    struct api_keys_fetches fetches;
    struct list waiting; /* struct api_wait.node */
};

static void keys_end(struct api_keys *k)
{
    loop_timer_stop(&k->timer);
    jws_key_set_free(k->set);
    tls_context_free(k->tls);
    http_fetch_fini(&k->exchange);
    buf_fini(&k->place);
    kvs_free(k);
}

/* --- fetching --------------------------------------------------------------------------------- */

static void keys_settled(struct api_keys *k, const char *failure)
{
    struct kube_api *api = k->api;
    struct list waiting;

    list_init(&waiting);
    list_splice_back(&waiting, &k->waiting);
    k->is_asking = false;
    k->ended_ms = loop_now_ms(api->loop);
    if (k->is_released) {
        keys_end(k);
    } else {
        if (k->asks_for_keys) {
            api_keys_fetches_note(&k->fetches, failure == NULL ? buf_view(&k->exchange.body)
                                                               : view_make(NULL, 0));
        }
        if (failure != NULL) {
            log_warn(api->log, "cannot fetch the keys of an OpenID issuer",
                     LOG_STR("issuer", k->issuer->url), LOG_STR("reason", failure));
            buf_clear(&k->place);
        }
        loop_timer_start(&k->timer, failure == NULL ? REFRESH_MS : PAUSE_MS);
    }
    api_wait_end(api, &waiting);
}

static int keys_ask(struct api_keys *k, struct kvs_view url)
{
    struct net_addr target;
    struct http_fetch_options o = {.loop = k->api->loop,
                                   .target = &target,
                                   .tls = k->tls,
                                   .method = VIEW_LITERAL("GET"),
                                   .agent = "kube-apiserver",
                                   .timeout_ms = FETCH_TIMEOUT_MS,
                                   .among = &k->api->asks};
    int err = api_exchange_target(url, &target, &o.path);

    o.via = k->issuer->egress == LOGIN_EGRESS_CLUSTER ? k->api->cluster_proxy : NULL;
    return err == 0 ? http_fetch_start(&k->exchange, &o) : err;
}

/* Reads jwks_uri from the discovery document. Returns an error text, or NULL. */
static const char *keys_read_place(struct api_keys *k)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const char *failure = NULL;
    struct kvs_view place;
    yyjson_mut_doc *doc;
    yyjson_mut_val *root;

    if (kube_json_read(buf_view(&k->exchange.body), &limits, kube_json_heap(), &doc, NULL) != 0) {
        return "the discovery document is not valid JSON";
    }
    root = yyjson_mut_doc_get_root(doc);
    place = kube_json_get_str(root, "jwks_uri");
    if (!kube_json_is(root, "issuer", k->issuer->url)) {
        failure = "the discovery document names a different issuer";
    } else if (place.len == 0) {
        failure = "the discovery document has no jwks_uri";
    }
    buf_clear(&k->place);
    buf_append_view(&k->place, place);
    yyjson_mut_doc_free(doc);
    return k->place.failed ? "out of memory" : failure;
}

static const char *keys_read_set(struct api_keys *k)
{
    struct jws_key_set *set;

    if (jws_key_set_read(buf_view(&k->exchange.body), &set) != 0) {
        return "the response is not a JSON Web Key Set";
    }
    jws_key_set_free(k->set);
    k->set = set;
    return NULL;
}

static void keys_answered(struct http_fetch *x, const char *failure)
{
    struct api_keys *k = container_of(x, struct api_keys, exchange);
    char why[64];

    if (failure == NULL && x->code != 200) {
        (void)snprintf(why, sizeof why, "the server answered %u", x->code);
        failure = why;
    }
    if (k->is_released || failure != NULL) {
        keys_settled(k, failure);
        return;
    }
    failure = k->asks_for_keys ? keys_read_set(k) : keys_read_place(k);
    if (failure == NULL && !k->asks_for_keys) {
        k->asks_for_keys = true;
        if (keys_ask(k, buf_view(&k->place)) == 0) {
            return;
        }
        failure = "jwks_uri in the discovery document is not an https URL";
    }
    keys_settled(k, failure);
}

static void keys_fetch(struct loop_timer *t)
{
    struct api_keys *k = container_of(t, struct api_keys, timer);

    if (k->is_asking || k->api->drained) {
        return;
    }
    k->asks_for_keys = k->place.len > 0;
    if (keys_ask(k, k->asks_for_keys ? buf_view(&k->place) : view_str(k->issuer->discovery)) == 0) {
        k->is_asking = true;
    } else {
        loop_timer_start(&k->timer, PAUSE_MS);
    }
}

/* --- the keys of one issuer ------------------------------------------------------------------- */

int api_keys_new(struct kube_api *api,
                 const struct login_issuer *issuer,
                 struct api_keys **ret_keys,
                 struct kvs_error *error)
{
    const struct tls_options tls = {.ca_text = issuer->authority};
    struct api_keys *k = kvs_calloc(1, sizeof *k);
    int err;

    if (k == NULL) {
        return KVS_E_NOMEM;
    }
    k->api = api;
    k->issuer = issuer;
    http_fetch_init(&k->exchange, keys_answered);
    buf_init(&k->place);
    list_init(&k->waiting);
    loop_timer_init(api->loop, &k->timer, keys_fetch);
    err = tls_context_new_client(&tls, &k->tls, error);
    if (err != 0) {
        keys_end(k);
        return err;
    }
    loop_timer_start(&k->timer, 0); /* the server's start may still fail */
    *ret_keys = k;
    return 0;
}

void api_keys_free(struct api_keys *k)
{
    if (k == NULL) {
        return;
    }
    if (!k->is_asking) {
        keys_end(k);
        return;
    }
    k->is_released = true;
    loop_timer_stop(&k->timer);
    http_fetch_cut(&k->exchange, "the issuer's configuration has changed");
}

const struct api_keys_fetches *api_keys_fetches(const struct api_keys *k)
{
    return &k->fetches;
}

static bool keys_may_fetch(const struct api_keys *k)
{
    return k->ended_ms == 0 || loop_now_ms(k->api->loop) >= k->ended_ms + PAUSE_MS;
}

int api_keys_verify(struct api_keys *k,
                    struct api_call *c,
                    struct kvs_view token,
                    struct buf *payload,
                    struct buf *why)
{
    struct jws_header header;
    BUF(memory);
    int err;

    err = jws_header_read(token, &memory, &header);
    if (err == 0 && !login_takes(k->issuer, header.method)) {
        buf_printf(why,
                   "oidc: verify token: oidc: id token signed with unsupported algorithm \"%s\"",
                   jws_method_name(header.method));
        err = KVS_E_INVALID;
    } else if (err == 0) {
        err = k->set == NULL
                  ? KVS_E_INVALID
                  : jws_key_set_verify(k->set, header.method, header.key, token, payload);
        if (err == KVS_E_INVALID && c->go_on != NULL && !k->is_asking && keys_may_fetch(k)) {
            keys_fetch(&k->timer);
        }
        if (err == KVS_E_INVALID && c->go_on != NULL && k->is_asking) {
            api_wait_begin(c, &k->waiting);
            err = API_WAITS;
        } else if (err == KVS_E_INVALID) {
            buf_append_str(why, k->set == NULL ? "oidc: authenticator not initialized"
                                               : "oidc: verify token: failed to verify signature: "
                                                 "failed to verify id token signature");
        }
    }
    return err;
}
