/* Forwards one request to an extension server or a peer, with the path as the client sent it. */
#include <string.h>

#include "base/view.h"
#include "kube/api/api_auth.h"
#include "kube/api/forward/extension_int.h"
#include "kube/api/api_flow.h"
#include "kube/access/auth/front_proxy.h"
#include "kube/object/openapi/discovery.h"
#include "kube/object/openapi/extend.h"
#include "kube/api/relay/params.h"

struct extension_call {
    struct api_call *call;
    struct api_extensions *set;
};

/* --- routing ---------------------------------------------------------------------------------- */

/* The server of "/apis/GROUP/VERSION", or of what is below it. */
static struct api_extension *extensions_of(struct api_extensions *x, struct kvs_view path)
{
    static const char root[] = "/apis/";
    const size_t skip = sizeof root - 1;

    if (path.len <= skip || memcmp(path.data, root, skip) != 0) {
        return NULL;
    }
    path = view_make((const char *)path.data + skip, path.len - skip);
    LIST_FOREACH(it, &x->all)
    {
        struct api_extension *e = list_entry(it, struct api_extension, node);
        size_t len = e->group.len + 1 + e->version.len;
        const char *at = path.data;

        if (!e->gone && path.len >= len && memcmp(at, e->group.data, e->group.len) == 0 &&
            at[e->group.len] == '/' &&
            memcmp(at + e->group.len + 1, e->version.data, e->version.len) == 0 &&
            (path.len == len || at[len] == '/')) {
            return e;
        }
    }
    return NULL;
}

/* --- user headers ----------------------------------------------------------------------------- */

/* False: the value contains a line break. */
static bool header_put(struct buf *to, const char *name, struct kvs_view value)
{
    if (value.len > 0 && (memchr(value.data, '\n', value.len) != NULL ||
                          memchr(value.data, '\r', value.len) != NULL)) {
        return false;
    }
    buf_append_str(to, name);
    buf_append_str(to, ": ");
    buf_append_view(to, value);
    buf_append_str(to, "\r\n");
    return true;
}

/* Escapes the characters of a key that are not allowed in a header name. */
static void extra_name(struct buf *to, struct kvs_view key)
{
    static const char kept[] = "abcdefghijklmnopqrstuvwxyz0123456789-_.";
    const unsigned char *at = key.data;

    buf_append_str(to, "X-Remote-Extra-");
    for (size_t i = 0; i < key.len; i++) {
        if (at[i] != '\0' && strchr(kept, at[i]) != NULL) {
            buf_append_u8(to, at[i]);
        } else {
            buf_printf(to, "%%%02X", at[i]);
        }
    }
    buf_append_u8(to, 0);
}

static bool user_put(struct buf *to, const struct kube_user *user, bool with_uid)
{
    bool ok = header_put(to, "X-Remote-User", user->name) &&
              (!with_uid || user->uid.len == 0 || header_put(to, "X-Remote-Uid", user->uid));
    struct buf name;

    for (size_t i = 0; ok && i < user->n_groups; i++) {
        ok = header_put(to, "X-Remote-Group", user->groups[i]);
    }
    for (size_t i = 0; ok && i < user->n_extra; i++) {
        const struct kube_user_extra *extra = &user->extra[i];

        buf_init(&name);
        extra_name(&name, extra->key);
        for (size_t k = 0; ok && !name.failed && k < extra->n_values; k++) {
            ok = header_put(to, (const char *)name.data, extra->values[k]);
        }
        to->failed = to->failed || name.failed;
        buf_fini(&name);
    }
    return ok;
}

/* --- forwarding ------------------------------------------------------------------------------- */

static void call_refuse(struct api_call *c, struct kvs_view why)
{
    struct kube_status status;

    kube_status_init(&status);
    kube_status_unavailable(&status, why);
    api_reply_status(c, &status);
    kube_status_fini(&status);
}

/* The client would follow it with its credentials (CVE-2022-3172). */
static void call_refuse_redirect(struct api_call *c, struct kvs_view why)
{
    struct kube_status status;

    kube_status_init(&status);
    kube_status_plain(&status, RELAY_REDIRECT, why);
    api_reply_status(c, &status);
    kube_status_fini(&status);
}

static void call_on_refuse(void *ctx, unsigned code, struct kvs_view text)
{
    struct extension_call *f = ctx;
    struct api_extension *e;
    BUF(why);

    if (code == RELAY_GONE) {
        api_drop(f->call);
        return;
    }
    if (code == RELAY_REDIRECT) {
        call_refuse_redirect(f->call, text);
        return;
    }
    e = extensions_of(f->set, rpc_call_path(f->call->call));
    if (e != NULL) {
        extension_check(e);
    }
    buf_append_str(&why, "error trying to reach service: ");
    buf_append_view(&why, text);
    call_refuse(f->call, buf_view(&why));
}

static void call_on_ended(void *ctx, unsigned code)
{
    struct extension_call *f = ctx;

    api_count(f->call, code);
}

/* KVS_E_INVALID: the request cannot be forwarded. */
static int call_write(
    struct api_call *c, const struct net_addr *target, bool upgrade, bool to_peer, struct buf *to)
{
    struct kvs_view query = rpc_http_query(c->call);
    struct kvs_view given;
    BUF(path);
    bool ok;

    buf_append_view(&path, rpc_call_path(c->call));
    if (query.len > 0) {
        buf_append_str(&path, "?");
        buf_append_view(&path, query);
    }
    ok = !path.failed && http_request_begin(to, rpc_http_method(c->call), buf_view(&path), target);
    to->failed = to->failed || path.failed;
    ok = ok && user_put(to, &c->user,
                        kube_gates_is_on(kube_registry_gates(c->api->registry),
                                         KUBE_GATE_RemoteRequestHeaderUID));
    if (ok && !rpc_call_header(c->call, "audit-id", &given)) {
        buf_printf(to, "Audit-Id: %s\r\n", c->audit_id);
    }
    if (ok) {
        buf_append_str(to, to_peer ? API_PEER_HEADER ": true\r\n" : "");
        relay_request_fields_except(to, c->call, upgrade, kube_front_proxy_names_user,
                                    c->api->auth->proxies);
        relay_request_end(to, c->call);
    }
    return to->failed ? KVS_E_NOMEM : ok ? 0 : KVS_E_INVALID;
}

int api_forward(struct api_call *c,
                const struct net_addr *target,
                struct tls_context *tls,
                bool to_peer)
{
    struct extension_call *f = arena_calloc(c->arena, 1, sizeof *f);
    const struct relay_owner owner = {.refuse = call_on_refuse, .ended = call_on_ended, .ctx = f};
    bool upgrade = rpc_http_may_upgrade(c->call);
    BUF(request);
    int err;

    if (f == NULL) {
        return KVS_E_NOMEM;
    }
    *f = (struct extension_call){.call = c, .set = c->api->extensions};
    err = call_write(c, target, upgrade, to_peer, &request);
    if (err == 0) {
        const struct relay_options o = {
            .loop = c->api->loop,
            .set = &c->api->relays,
            .via = to_peer ? NULL : c->api->cluster_proxy,
            .target = target,
            .tls = tls,
            .request = buf_view(&request),
            .upgrade = upgrade,
            .refuses_redirects = true,
            .endless = upgrade || relay_params_bool(rpc_http_query(c->call), "watch")};

        err = relay_start(c->call, &o, &owner);
        if (err == 0 && o.endless) {
            api_flow_leave(c);
        }
    }
    return err;
}

void api_forward_failed(struct api_call *c, int err)
{
    if (err == KVS_E_NOMEM) {
        api_fail(c);
    } else {
        api_metrics_terminated(c, 503);
        call_refuse(c, view_str("service unavailable"));
    }
}

static int call_go(struct api_extension *e, struct api_call *c)
{
    struct net_addr target;
    const char *reason;
    int err =
        api_backend_find(c->api, &e->backend, rng_next(&e->set->chance), &target, &reason, NULL);

    return err != 0 ? err : api_forward(c, &target, e->tls, false);
}

/* "/apis/GROUP", which our own discovery may not know. */
static struct api_extension *extensions_of_group(struct api_extensions *x, struct kvs_view path)
{
    static const char root[] = "/apis/";
    const size_t skip = sizeof root - 1;

    LIST_FOREACH(it, &x->all)
    {
        struct api_extension *e = list_entry(it, struct api_extension, node);

        if (!e->gone && path.len == skip + e->group.len && memcmp(path.data, root, skip) == 0 &&
            memcmp((const char *)path.data + skip, e->group.data, e->group.len) == 0) {
            return e;
        }
    }
    return NULL;
}

static void call_tell_group(struct api_extension *e, struct api_call *c)
{
    BUF(json);
    int err;

    kube_discovery_groups(kube_registry_catalog(c->api->registry), &json);
    err = api_extensions_tell(e->set, &json);
    if (err == 0) {
        err = kube_extend_pick(&json, e->group);
    }
    if (err != 0) {
        api_fail(c);
    } else if (api_accept(c, 0)) {
        api_reply_json(c, 200, &json);
    } else {
        api_reply_plain(c, 200, &json);
    }
}

bool extension_replaces_ours(const struct api_extension *e)
{
    const struct kube_catalog *catalog = kube_registry_catalog(e->set->api->registry);

    for (size_t i = 0; i < kube_catalog_count(catalog); i++) {
        const struct kube_resource *r = kube_catalog_at(catalog, i);

        if (view_equal_str(e->group, r->group) && view_equal_str(e->version, r->version) &&
            kube_catalog_serves(catalog, r)) {
            return true;
        }
    }
    return false;
}

bool extension_hides_our_metrics(const struct api_extension *e)
{
    return e != NULL && e->is_available && view_equal_str(e->name, "v1beta1.metrics.k8s.io");
}

static bool call_refuse_hidden(struct api_extensions *x, struct api_call *c)
{
    struct kube_status status;

    if (!view_starts_with(rpc_call_path(c->call), "/apis/metrics.k8s.io/v1") ||
        !extension_hides_our_metrics(extensions_of(x, view_str("/apis/metrics.k8s.io/v1beta1")))) {
        return false;
    }
    kube_status_init(&status);
    kube_status_no_path(&status);
    api_reply_status(c, &status);
    kube_status_fini(&status);
    return true;
}

bool api_extension(struct api_call *c)
{
    struct api_extensions *x = c->api->extensions;
    struct api_extension *e = list_empty(&x->all) ? NULL : extensions_of(x, rpc_call_path(c->call));
    int err;

    if (e != NULL && !e->is_available && extension_replaces_ours(e)) {
        return false; /* `kubectl top` works while metrics-server does not */
    }
    if (e == NULL) {
        e = extensions_of_group(x, rpc_call_path(c->call));
        if (e != NULL) {
            call_tell_group(e, c);
        }
        return e != NULL || call_refuse_hidden(x, c);
    }
    api_routed(c);
    c->timing.is_aggregated = true;
    err = e->is_available ? call_go(e, c) : KVS_E_INVALID;
    if (err != 0) {
        api_forward_failed(c, err);
    }
    return true;
}
