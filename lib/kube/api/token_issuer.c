#include "kube/api/token_issuer.h"

#include <string.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/backoff.h"
#include "base/base64.h"
#include "base/view.h"
#include "kube/api/api_auth.h"
#include "kube/api/upkeep/follow.h"
#include "kube/access/auth/secret_token.h"
#include "kube/object/json/edit.h"
#include "kube/object/meta/object_meta.h"
#include "rpc/http_fetch.h"

#define ACCOUNT "kubernetes.io/service-account."

enum {
    KEY_POLL_MS = 50,
    RETRY_MS = 5000,
    RETRY_MAX_MS = 300000,
    WRITE_MS = 60000,
    TOKEN_BYTES = 33
};

struct queued_secret {
    struct list node;
    char key[];
};

struct kube_token_issuer {
    struct api_auth *auth;
    struct loop *loop;
    struct log *log;
    struct net_addr server;
    struct tls_context *tls;
    struct http_fetch write;
    bool busy;
    bool closing;
    uint32_t retry_ms; /* after a write that failed */
    struct api_follow secrets;
    struct api_follow accounts;
    struct kube_cache *config_maps;
    struct list queue;      /* struct queued_secret.node */
    struct loop_task turn;  /* takes the next one off the queue */
    struct loop_timer scan; /* queues all token secrets */
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

static void issuer_wake(struct kube_token_issuer *t)
{
    loop_task_post(t->loop, &t->turn);
}

static void issuer_retry(struct kube_token_issuer *t, uint64_t delay_ms)
{
    if (!t->closing) {
        loop_timer_start(&t->scan, delay_ms);
    }
}

/* --- one secret ------------------------------------------------------------------------------- */

/* NULL if the account does not exist, or was recreated under the same name. */
static const struct kube_item *
secret_account(const struct kube_token_issuer *t, struct kube_edit *e, yyjson_mut_val *secret)
{
    struct kvs_view uid = kube_json_get_str(kube_meta_annotations(secret), ACCOUNT "uid");
    const struct kube_item *account;
    BUF(key);

    buf_append_view(&key, kube_meta_namespace(secret));
    buf_append_str(&key, "/");
    buf_append_view(&key, kube_json_get_str(kube_meta_annotations(secret), ACCOUNT "name"));
    account = key.failed ? NULL : kube_cache_get(t->accounts.cache, buf_view(&key));
    e->failed = e->failed || key.failed;
    return account != NULL && (uid.len == 0 || view_equal(uid, account->uid)) ? account : NULL;
}

static void
secret_set(struct kube_edit *e, yyjson_mut_val *secret, const char *key, struct kvs_view bytes)
{
    size_t len = base64_size(bytes.len);
    char *text = kvs_malloc(len + 1);

    if (text == NULL) {
        e->failed = true;
        return;
    }
    base64_encode(text, bytes);
    edit_text(e, edit_object(e, secret, "data"), key, view_make(text, len));
    kvs_free(text);
}

/* The CA that the controller manager publishes. The clients' CA is only a guess at the server's. */
static struct kvs_view issuer_root_ca(const struct kube_token_issuer *t, struct kube_edit *e)
{
    const struct kube_item *item =
        kube_cache_get(t->config_maps, VIEW_LITERAL("kube-system/kube-root-ca.crt"));
    yyjson_mut_val *map = item == NULL ? NULL : edit_json(e, kube_item_json(item));
    struct kvs_view ca = kube_json_get_str(kube_json_get(map, "data"), "ca.crt");

    return ca.len > 0 ? ca : buf_view(&t->auth->ca);
}

static void secret_fill(const struct kube_token_issuer *t,
                        struct kube_edit *e,
                        yyjson_mut_val *secret,
                        const struct kube_item *account)
{
    const struct kube_account_token claims = {
        .is_legacy = true,
        .namespace = account->namespace,
        .account = {.name = account->name, .uid = account->uid},
        .secret = {.name = kube_meta_name(secret)}};
    BUF(payload);
    BUF(token);

    kube_account_token_write(&claims, &payload);
    if (payload.failed || jwt_sign(t->auth->key, buf_view(&payload), &token) != 0) {
        e->failed = true;
    } else {
        secret_set(e, secret, "token", buf_view(&token));
        secret_set(e, secret, "ca.crt", issuer_root_ca(t, e));
        secret_set(e, secret, "namespace", account->namespace);
        edit_text(e, kube_meta_annotations(secret), ACCOUNT "uid", account->uid);
    }
}

/* Through the server's own port, so that it is authorized, admitted and audited like any write. */
static bool
issuer_write(struct kube_token_issuer *t, const struct kube_item *item, yyjson_mut_val *secret)
{
    struct http_fetch_options o = {.loop = t->loop,
                                   .target = &t->server,
                                   .tls = t->tls,
                                   .method = VIEW_LITERAL("PUT"),
                                   .agent = "kube-apiserver/tokens-controller",
                                   .token = t->auth->issuer_token,
                                   .timeout_ms = WRITE_MS};
    BUF(path);
    BUF(body);

    buf_printf(&path, "/api/v1/namespaces/%.*s/secrets/%.*s", (int)item->namespace.len,
               (const char *)item->namespace.data, (int)item->name.len,
               (const char *)item->name.data);
    if (kube_json_write(&body, secret) == 0 && !path.failed) {
        o.path = buf_view(&path);
        o.body = buf_view(&body);
        t->busy = http_fetch_start(&t->write, &o) == 0;
    }
    return t->busy;
}

static void issuer_fill(struct kube_token_issuer *t, const struct kube_item *item)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *secret = e.doc == NULL ? NULL : edit_json(&e, kube_item_json(item));
    const struct kube_item *account = NULL;

    if (secret != NULL && kube_json_is(secret, "type", KUBE_TOKEN_TYPE) &&
        !kube_json_get_bool(secret, "immutable") &&
        kube_json_get_str(kube_json_get(secret, "data"), "token").len == 0) {
        account = secret_account(t, &e, secret);
    }
    if (account != NULL) {
        secret_fill(t, &e, secret, account);
    }
    if (secret == NULL || e.failed || (account != NULL && !issuer_write(t, item, secret))) {
        issuer_retry(t, RETRY_MS);
    }
    yyjson_mut_doc_free(e.doc);
}

/* --- the queue -------------------------------------------------------------------------------- */

static void issuer_queue(struct kube_token_issuer *t, const struct kube_item *secret)
{
    struct queued_secret *queued;
    struct kvs_view type;

    if (!kube_item_field(secret, VIEW_LITERAL("type"), &type) ||
        !view_equal_str(type, KUBE_TOKEN_TYPE) || secret->is_deleting) {
        return;
    }
    queued = kvs_calloc(1, sizeof *queued + secret->key.len + 1);
    if (queued == NULL) {
        issuer_retry(t, RETRY_MS);
        return;
    }
    memcpy(queued->key, secret->key.data, secret->key.len);
    list_push_back(&t->queue, &queued->node);
    issuer_wake(t);
}

/* `namespace` empty: all. */
static void issuer_queue_all(struct kube_token_issuer *t, struct kvs_view namespace)
{
    struct kube_keymap_at at = kube_cache_seek(t->secrets.cache, namespace);
    const struct kube_item *secret;

    while ((secret = kube_cache_next(t->secrets.cache, &at, namespace)) != NULL) {
        issuer_queue(t, secret);
    }
}

static void issuer_clear(struct kube_token_issuer *t)
{
    while (!list_empty(&t->queue)) {
        kvs_free(list_entry(list_pop_front(&t->queue), struct queued_secret, node));
    }
}

static void issuer_scan(struct loop_timer *timer)
{
    struct kube_token_issuer *t = container_of(timer, struct kube_token_issuer, scan);

    issuer_clear(t);
    issuer_queue_all(t, view_str(""));
}

static void issuer_saw_secret(struct api_follow *f, const struct kube_event *event)
{
    struct kube_token_issuer *t = container_of(f, struct kube_token_issuer, secrets);

    if (event == NULL) {
        issuer_retry(t, 1);
    } else if (event->type != KUBE_EVENT_DELETED) {
        issuer_queue(t, event->item);
    }
}

static void issuer_saw_account(struct api_follow *f, const struct kube_event *event)
{
    struct kube_token_issuer *t = container_of(f, struct kube_token_issuer, accounts);

    if (event != NULL && event->type != KUBE_EVENT_ADDED) {
        return;
    }
    if (event != NULL && list_empty(&t->queue)) {
        issuer_queue_all(t, event->item->namespace);
    } else {
        issuer_retry(t, 1); /* a scan replaces the queue, so that it stays bounded */
    }
}

static void issuer_free(struct kube_token_issuer *t)
{
    void (*cb)(void *ctx) = t->close_cb;
    void *ctx = t->close_ctx;

    issuer_clear(t);
    http_fetch_fini(&t->write);
    tls_context_free(t->tls);
    api_auth_unref(t->auth);
    kvs_free(t);
    cb(ctx);
}

/* One secret in each turn of the loop: signing takes a millisecond. */
static void issuer_turn(struct loop_task *task)
{
    struct kube_token_issuer *t = container_of(task, struct kube_token_issuer, turn);
    struct queued_secret *queued;
    const struct kube_item *secret;

    if (t->busy || (list_empty(&t->queue) && !t->closing)) {
        return;
    }
    if (t->closing) {
        issuer_free(t);
        return;
    }
    if (t->auth->tokens.signer != NULL) {
        log_warn(t->auth->log,
                 "token secrets are not filled with --service-account-signing-endpoint");
        issuer_clear(t);
        return;
    }
    if (t->auth->key == NULL) {
        issuer_clear(t);
        if (t->auth->making_key) {
            issuer_retry(t, KEY_POLL_MS);
        }
        return;
    }
    if (kube_registry_loaded(t->secrets.registry) != KUBE_LOADED_ALL) {
        issuer_clear(t);
        issuer_retry(t, RETRY_MS);
        return;
    }
    queued = list_entry(list_pop_front(&t->queue), struct queued_secret, node);
    secret = kube_cache_get(t->secrets.cache, view_str(queued->key));
    kvs_free(queued);
    if (secret != NULL) {
        issuer_fill(t, secret);
    }
    issuer_wake(t);
}

/* A conflict or a deletion needs no retry: the cache delivers the change. */
static void issuer_written(struct http_fetch *x, const char *failure)
{
    struct kube_token_issuer *t = container_of(x, struct kube_token_issuer, write);

    t->busy = false;
    if (failure == NULL && (x->code == 200 || x->code == 404 || x->code == 409)) {
        t->retry_ms = RETRY_MS;
    } else if (!t->closing) {
        log_warn(t->log, "cannot write a token into a secret; trying again",
                 LOG_U64("status", x->code), LOG_STR("reason", failure != NULL ? failure : ""));
        if (!t->scan.active) {
            issuer_retry(t, t->retry_ms);
            t->retry_ms = backoff_next(t->retry_ms, RETRY_MS, RETRY_MAX_MS);
        }
    }
    issuer_wake(t);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static struct kube_cache *issuer_cache(struct kube_registry *registry, const char *plural)
{
    return kube_registry_cache(registry,
                               kube_resource_find(view_str(""), view_str("v1"), view_str(plural)));
}

int kube_token_issuer_open(struct kube_api *api, struct kube_token_issuer **ret_issuer)
{
    struct kube_token_issuer *t = kvs_calloc(1, sizeof *t);
    struct kube_registry *registry = api->registry;
    const struct tls_options any = {.insecure_skip_verify = true}; /* this process owns the port */
    uint8_t token[TOKEN_BYTES];

    if (t == NULL) {
        return KVS_E_NOMEM;
    }
    if (getrandom(token, sizeof token, 0) != (ssize_t)sizeof token ||
        tls_context_new_client(&any, &t->tls, NULL) != 0) {
        kvs_free(t);
        return KVS_E_INTERNAL;
    }
    t->auth = api_auth_ref(api->auth);
    base64_encode(t->auth->issuer_token, view_make(token, sizeof token));
    t->loop = api->loop;
    t->log = api->log;
    t->server = api->self;
    t->config_maps = issuer_cache(registry, "configmaps");
    t->retry_ms = RETRY_MS;
    http_fetch_init(&t->write, issuer_written);
    list_init(&t->queue);
    loop_task_init(&t->turn, issuer_turn);
    loop_timer_init(kube_registry_loop(registry), &t->scan, issuer_scan);
    api_follow_events(&t->secrets, registry, issuer_cache(registry, "secrets"), issuer_saw_secret);
    api_follow_events(&t->accounts, registry, issuer_cache(registry, "serviceaccounts"),
                      issuer_saw_account);
    issuer_queue_all(t, view_str(""));
    *ret_issuer = t;
    return 0;
}

void kube_token_issuer_close(struct kube_token_issuer *t, void (*cb)(void *ctx), void *ctx)
{
    t->closing = true;
    http_fetch_cut(&t->write, "the server is stopping");
    t->close_cb = cb;
    t->close_ctx = ctx;
    loop_timer_stop(&t->scan);
    api_follow_close(&t->secrets);
    api_follow_close(&t->accounts);
    issuer_wake(t);
}
