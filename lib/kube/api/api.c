#include "kube/api/api.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/api/api_audit.h"
#include "kube/api/api_auth.h"
#include "kube/api/api_body.h"
#include "kube/api/api_downloads.h"
#include "kube/api/browsers.h"
#include "kube/api/hooks/convert.h"
#include "kube/api/users/decide.h"
#include "kube/api/forward/extension.h"
#include "kube/api/forward/peers.h"
#include "kube/api/api_flow.h"
#include "kube/api/api_history.h"
#include "kube/api/api_loading.h"
#include "kube/api/hooks/hook.h"
#include "kube/api/users/login.h"
#include "kube/api/api_plugins.h"
#include "kube/api/hooks/policy.h"
#include "kube/api/hooks/static_folders.h"
#include "kube/api/api_sealed.h"
#include "kube/api/api_share.h"
#include "kube/api/forward/usage_ask.h"
#include "kube/object/rest/query.h"
#include "kube/object/text/quote.h"
#include "kube/api/users/signer.h"
#include "kube/api/tracing.h"
#include "kube/object/custom/lifetime.h"
#include "loop/stream.h"
#include "rpc/http_fetch.h"

enum {
    /* What is somewhat too large is read all the same: it is refused with a Status then. */
    BODY_MAX = API_BODY_MAX + (1 << 20),
    STREAMS_MAX = 250,
    BODY_TIMEOUT_MS = 60 * 1000,
    IDLE_TIMEOUT_MS = 90 * 1000,
    ANONYMOUS_BYTES_MAX = 16 << 20,
};

/* --- what ------------------------------------------------------------------------------------- */

static void api_dispatch(struct api_call *c, struct kube_status *status)
{
    const struct kube_resource *r = c->route.resource;

    if (c->route.kind == KUBE_ROUTE_OTHER &&
        (api_openapi(c) || api_metrics_page(c) || api_flow_page(c) || api_history(c) ||
         api_download(c) || api_index(c))) {
        return;
    }
    if (c->route.kind != KUBE_ROUTE_RESOURCE) {
        api_discovery(c);
        return;
    }
    if (c->route.sub == KUBE_SUB_TOKEN) {
        api_token(c);
        return;
    }
    if (r->storage == NULL && (api_component(c) || api_usage(c) ||
                               (c->route.action == KUBE_ACTION_CREATE && api_review(c)))) {
        return;
    }
    if (c->route.action != KUBE_ACTION_LIST && c->route.action != KUBE_ACTION_WATCH) {
        api_object(c);
    } else if (r->storage == NULL) {
        bool lists = (r->verbs & KUBE_VERB_LIST) != 0;

        kube_status_no_method(status, lists ? r : NULL, kube_action_name(c->route.action));
        api_reply_status(c, status);
    } else if (c->route.action == KUBE_ACTION_LIST) {
        api_list(c);
    } else {
        api_watch(c);
    }
}

static bool api_check_options(const struct api_call *c, struct kube_status *status)
{
    unsigned minor = kube_gates_minor(kube_registry_gates(c->api->registry));
    int err = c->route.kind != KUBE_ROUTE_RESOURCE
                  ? 0
                  : kube_query_check(&c->query, c->route.action, minor, status);

    if (err == KVS_E_NOMEM) {
        kube_status_internal(status, "out of memory");
    }
    return err == 0;
}

/* The call's path is known, or says what is wrong with it. */
static void api_routed_to(struct api_call *c, int err, struct kube_status *status)
{
    if (err == KVS_E_NOMEM) {
        kube_status_internal(status, "out of memory");
    }
    api_routed(c);
    if (!api_limit_enter(c)) {
        return;
    }
    if (err == 0 && (api_sealed_refuse(c) || api_relay(c))) {
        return;
    }
    if (err == 0 && api_negotiate(c, status) && api_check_options(c, status) &&
        api_table_check(c, status)) {
        api_dispatch(c, status);
    } else {
        api_reply_status(c, status);
    }
}

static int api_parse(struct api_call *c, struct kube_status *status)
{
    int err = kube_route_parse(c->arena, kube_registry_catalog(c->api->registry),
                               rpc_http_method(c->call), rpc_call_path(c->call),
                               rpc_http_query(c->call), &c->route, &c->query, status);

    kube_resource_release(c->held);
    c->held = kube_resource_hold(c->route.resource);
    return err;
}

static void api_parse_again(struct api_fresh *f)
{
    struct api_call *c = container_of(f, struct api_call, definitions);
    struct kube_status status;

    kube_status_init(&status);
    /* 404 would say that there are no such objects. */
    if (f->status != 0 && kube_group_find(c->access.group) == NULL) {
        kube_status_store(&status, f->status);
        api_reply_status(c, &status);
    } else {
        api_routed_to(c, api_parse(c, &status), &status);
    }
    kube_status_fini(&status);
}

/* Below a named group. */
static bool api_is_named(struct kvs_view path)
{
    static const char root[] = "/apis/";

    return path.len >= sizeof root && memcmp(path.data, root, sizeof root - 1) == 0;
}

static struct kube_cache *api_definitions(const struct kube_api *api)
{
    return kube_registry_cache(api->registry,
                               kube_resource_of(KUBE_RES_CUSTOM_RESOURCE_DEFINITION));
}

/* A resource that is not there may have been defined a moment ago, by way of another server. True
 * if the call waits for that. */
static bool api_awaits_definition(struct api_call *c)
{
    if (!api_is_named(rpc_call_path(c->call))) {
        return false;
    }
    api_fresh_start(&c->definitions, c->api->registry, api_definitions(c->api), 0, api_parse_again);
    return true;
}

/* Nobody could say whether the call may go on: in Kubernetes' words, which are no Status. */
static void api_reply_failure(struct api_call *c)
{
    static const struct rpc_http_field fields[] = {{"x-content-type-options", "nosniff"}};
    struct kvs_view query = rpc_http_query(c->call);
    struct buf uri;
    struct buf text;

    buf_init(&uri);
    buf_init(&text);
    buf_append_view(&uri, rpc_call_path(c->call));
    buf_append_str(&uri, query.len > 0 ? "?" : "");
    buf_append_view(&uri, query);
    buf_append_str(&text, "Internal Server Error: ");
    kube_quote(&text, buf_view(&uri));
    buf_printf(&text, ": %s\n", c->failure);
    buf_fini(&uri);
    api_reply(c, 500, "text/plain; charset=utf-8", fields, ARRAY_LEN(fields), &text);
}

/* A check that may have to wait for somebody's word about the user: `again` runs after that. True
 * if the call has passed; else it waits, or is complete. */
static bool api_passes(struct api_call *c,
                       int (*check)(struct api_call *c, struct kube_status *status),
                       void (*again)(struct api_call *c))
{
    struct kube_status status;
    int err;

    if (rpc_call_is_canceled(c->call)) {
        api_drop(c);
        return false;
    }
    kube_status_init(&status);
    c->go_on = again;
    err = check(c, &status);
    if (err != API_WAITS) {
        c->go_on = NULL;
    }
    if (err < 0 && c->failure != NULL) {
        api_reply_failure(c);
    } else if (err < 0) {
        api_reply_status(c, &status);
    }
    kube_status_fini(&status);
    return err == 0;
}

static void api_proceed(struct api_call *c)
{
    struct kube_status status;
    int err;

    if (api_loading_refuse(c) || !api_passes(c, api_may, api_proceed) || api_late_refuse(c) ||
        api_open_path(c) || api_issuer(c) || api_body_is_missing(c) || api_extension(c) ||
        api_peer(c)) {
        return;
    }
    kube_status_init(&status);
    err = api_parse(c, &status);
    if (err != KVS_E_INVALID || c->route.kind == KUBE_ROUTE_OTHER || c->route.resource != NULL ||
        !api_awaits_definition(c)) {
        api_routed_to(c, err, &status);
    }
    kube_status_fini(&status);
}

/* There is a place for it. */
static void api_admitted(struct api_call *c)
{
    struct api_shares *shares = api_share_start(c);

    api_metrics_wait_end(c);
    c->timing.is_admitted = true;
    api_late_start(c);
    api_proceed(c);
    api_share_stop(shares);
}

static void api_has_turn(struct api_call *c)
{
    if (c->api->flow == NULL) {
        api_admitted(c);
    } else {
        api_flow_enter(c, api_admitted);
    }
}

/* A call takes a seat only now, so that slow bodies hold none. */
static void api_has_body(struct api_call *c)
{
    api_metrics_wait_begin(c);
    api_share_enter(c, api_has_turn);
}

static void api_arrived(struct api_call *c)
{
    if (api_passes(c, api_identify, api_arrived) && api_share_charge(c)) {
        struct api_shares *shares = api_share_start(c);

        api_body_read(c, api_has_body);
        api_share_stop(shares);
    }
}

static void api_handle(void *ctx, struct rpc_call *call)
{
    struct arena *arena = rpc_call_arena(call);
    struct api_call *c = arena_calloc(arena, 1, sizeof *c);

    if (c == NULL) {
        rpc_fail(call, RPC_RESOURCE_EXHAUSTED, "out of memory");
        return;
    }
    c->api = ctx;
    c->call = call;
    c->arena = arena;
    c->begun_ns = clock_ns(loop_clock(c->api->loop));
    if (api_audit_assign_id(c) != 0) {
        rpc_fail(call, RPC_RESOURCE_EXHAUSTED, "out of memory");
    } else if (c->api->browsers == NULL || !api_browsers_handle(c->api->browsers, call)) {
        api_loading_enter(c);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

static void api_definition_changed(struct api_follow *f, const struct kube_event *e)
{
    struct kube_api *api = container_of(f, struct kube_api, definitions);

    if (e == NULL || e->type == KUBE_EVENT_DELETED) {
        (void)kube_registry_catalog(api->registry); /* it may not have read the event yet */
        api_watch_end_deleted(api);
        api_metrics_drop_deleted(&api->metrics);
        api_converter_drop_deleted(api->converter);
    }
}

static void api_free(struct kube_api *api)
{
    rpc_server_free(api->server);
    api_openapi_free(api->openapi);
    api_usage_free(api->usage);
    api_browsers_free(api->browsers);
    api_tracer_free(api->tracer);
    api_hooks_free(api->hooks);
    api_converter_free(api->converter);
    api_policies_free(api->policies);
    static_folders_free(api->static_folders);
    api_extensions_free(api->extensions);
    api_peers_free(api->peers);
    api_plugins_free(api->plugins);
    api_flow_free(api->flow);
    api_shares_free(api->shares);
    api_metrics_fini(&api->metrics);
    tls_context_free(api->tls);
    tls_context_free(api->kubelets.tls);
    tls_context_free(api->kubelets.unverified_tls);
    tls_context_free(api->kubelets.any_tls);
    if (api->cluster_proxy != NULL) {
        tls_context_free(api->cluster_proxy->tls);
        kvs_free(api->cluster_proxy);
    }
    api_auth_free(api->auth);
    kvs_free(api);
}

/* On each address of a list, at the same port. */
static int api_listen_all(struct kube_api *api,
                          const struct kube_api_options *options,
                          struct kvs_error *error)
{
    struct net_addr addr = {.port = options->port, .tls = true};
    int err = 0;

    for (const char *at = options->bind_address; err == 0 && *at != '\0';) {
        size_t len = strcspn(at, ",");

        (void)snprintf(addr.host, sizeof addr.host, "%.*s", (int)len, at);
        err = rpc_listen(api->server, &addr, api->tls, RPC_LISTEN_HTTP, 0, &api->port, error);
        addr.port = api->port;
        api->self = addr;
        if (strcmp(addr.host, "0.0.0.0") == 0 || strcmp(addr.host, "::") == 0) {
            /* Either address listens for both families. */
            (void)snprintf(api->self.host, sizeof api->self.host, "127.0.0.1");
        }
        at += len + (at[len] == ',');
    }
    return err;
}

static int
api_listen(struct kube_api *api, const struct kube_api_options *options, struct kvs_error *error)
{
    const struct tls_options tls = {.cert_file = options->cert_file,
                                    .key_file = options->key_file,
                                    .ca_file = options->client_ca_file,
                                    .proxy_ca_file =
                                        options->proxies == NULL ? NULL : options->proxies->ca_file,
                                    .policy = options->tls_policy,
                                    .admit_unverified = true}; /* they may have a token */
    int err = tls_context_new_server(&tls, &api->tls, error);

    return err != 0 ? err : api_listen_all(api, options, error);
}

/* Kubelets sign their own certificates unless somebody gives them one, so without a CA any is good,
 * as it is to kube-apiserver. */
static int api_open_kubelets(struct kube_api *api,
                             const struct kube_api_options *options,
                             struct kvs_error *error)
{
    const struct tls_options any = {.insecure_skip_verify = true};
    const struct tls_options tls = {.cert_file = options->kubelet_cert_file,
                                    .key_file = options->kubelet_key_file,
                                    .ca_file = options->kubelet_ca_file,
                                    .insecure_skip_verify = options->kubelet_ca_file == NULL};
    const struct tls_options unverified = {
        .cert_file = tls.cert_file, .key_file = tls.key_file, .insecure_skip_verify = true};
    int err = tls_context_new_client(&tls, &api->kubelets.tls, error);

    if (err == 0 && tls.ca_file != NULL) {
        err = tls_context_new_client(&unverified, &api->kubelets.unverified_tls, error);
    }
    api->kubelets.address_types = options->kubelet_address_types == NULL
                                      ? KUBE_KUBELET_ADDRESS_TYPES
                                      : options->kubelet_address_types;
    return err != 0 ? err : tls_context_new_client(&any, &api->kubelets.any_tls, error);
}

static int api_open_cluster_proxy(struct kube_api *api,
                                  const struct kube_cluster_proxy *given,
                                  struct kvs_error *error)
{
    const struct tls_options tls = {
        .ca_file = given->ca_file, .cert_file = given->cert_file, .key_file = given->key_file};
    struct net_addr address;

    if (given->url == NULL) {
        return 0;
    }
    if ((given->url[0] == '/' ? net_addr_unix : net_addr_parse)(given->url, &address) != 0 ||
        address.host[0] == '\0') {
        error->code = KVS_E_INVALID;
        (void)snprintf(error->msg, sizeof error->msg,
                       "egress proxy \"%.120s\": expected a host and a port, or the absolute path "
                       "of a socket",
                       given->url);
        return KVS_E_INVALID;
    }
    api->cluster_proxy = kvs_calloc(1, sizeof *api->cluster_proxy);
    if (api->cluster_proxy == NULL) {
        return KVS_E_NOMEM;
    }
    api->cluster_proxy->address = address;
    return address.tls ? tls_context_new_client(&tls, &api->cluster_proxy->tls, error) : 0;
}

static int api_open_hooks(struct kube_api *api,
                          const struct kube_api_options *options,
                          struct kvs_error *error)
{
    int err = static_folders_open(api, options->admission, error);

    err = err != 0 ? err : api_hooks_new(api, &api->hooks);
    err = err != 0 ? err : api_converter_new(api, &api->converter);
    return err != 0 ? err : api_policies_new(api, KUBE_HOOK_VALIDATE, &api->policies);
}

static int api_serve(struct kube_api *api, unsigned streams_max)
{
    const struct rpc_limits limits = {.http_body_max = BODY_MAX,
                                      .streams_max = streams_max == 0 ? STREAMS_MAX : streams_max,
                                      .http_headers_first = true,
                                      .body_timeout_ms = BODY_TIMEOUT_MS,
                                      .h2_idle_timeout_ms = IDLE_TIMEOUT_MS,
                                      .recv_total_max = SIZE_MAX / 2, /* the budgets hold instead */
                                      .anonymous_bytes_max = ANONYMOUS_BYTES_MAX};
    int err = api_shares_new(api->loop, &api->shares);

    return err != 0 ? err : rpc_server_new(api->loop, &limits, api->log, &api->server);
}

static void api_set_address(struct kube_api *api, const char *host)
{
    struct net_addr addr = {.port = api->port};

    (void)snprintf(addr.host, sizeof addr.host, "%s", host);
    (void)net_addr_text(&addr, api->address);
}

int kube_api_open(const struct kube_api_options *options,
                  struct kube_api **ret_api,
                  struct kvs_error *error)
{
    struct kube_api *api = kvs_calloc(1, sizeof *api);
    int err;

    if (api == NULL) {
        return KVS_E_NOMEM;
    }
    api->loop = options->loop;
    api->registry = options->registry;
    api->log = options->log;
    api->audit = options->audit;
    api->flags = options->flags;
    api->started_file = options->started_file;
    api->version = options->version;
    api->health_ports = options->health_ports;
    api->disabled_metrics = options->disabled_metrics;
    api->download_dir = options->download_dir;
    api->watch_timeout_s = options->watch_timeout_s;
    api->request_timeout_ms = options->request_timeout_ms;
    if (!options->fairness) {
        api->limits[0].max = options->reads_max;
        api->limits[1].max = options->writes_max;
    }
    rng_init(&api->audit_ids, clock_system()->wall_ns(clock_system()->ctx));
    list_init(&api->watches);
    relay_set_init(&api->relays, api_relays_idle);
    api_metrics_init(&api->metrics);
    list_init(&api->asks);
    list_init(&api->downloads);
    list_init(&api->removals.waiting);
    api_loading_init(api, options->is_early, api_arrived);
    err = api_auth_new(options, &api->auth, error);
    if (err == 0) {
        err = api_login_new(api, options, &api->auth->login, error);
    }
    if (err == 0 && options->tokens.signer != NULL) {
        err = api_signer_new(api, &api->auth->signer);
    }
    if (err == 0 && options->tracing.is_on) {
        err = api_tracer_new(api, &options->tracing, &api->tracer);
    }
    if (err == 0) {
        err = api_decisions_new(api, options, &api->auth->decisions, error);
    }
    if (err == 0) {
        err = api_browsers_new(options, &api->browsers, error);
    }
    if (err == 0) {
        err = api_openapi_new(options->loop, &api->openapi);
    }
    if (err == 0) {
        err = api_usage_new(api, &api->usage);
    }
    if (err == 0) {
        err = api_open_hooks(api, options, error);
    }
    if (err == 0) {
        err = api_extensions_new(api, options, &api->extensions);
    }
    if (err == 0) {
        err = api_peers_open(api, options, error);
    }
    if (err == 0 && options->fairness && options->reads_max + options->writes_max > 0) {
        err = api_flow_new(api, options->reads_max + options->writes_max, &api->flow);
    }
    if (err == 0) {
        err = api_plugins_new(api, options->admission, &api->plugins, error);
    }
    if (err == 0) {
        err = api_open_kubelets(api, options, error);
    }
    if (err == 0) {
        err = api_open_cluster_proxy(api, &options->cluster_proxy, error);
    }
    if (err == 0) {
        err = api_serve(api, options->streams_max);
    }
    if (err == 0 && options->bind_address != NULL) {
        rpc_http(api->server, api_handle, api);
        err = api_listen(api, options, error);
    }
    if (err != 0) {
        api_free(api);
        return err;
    }
    api_set_address(api, options->advertise == NULL ? "127.0.0.1" : options->advertise);
    api_follow_events(&api->definitions, api->registry, api_definitions(api),
                      api_definition_changed);
    *ret_api = api;
    return 0;
}

uint16_t kube_api_port(const struct kube_api *api)
{
    return api->port;
}

void kube_api_retire(struct kube_api *api)
{
    api->retiring = true;
}

static void api_closed_cb(struct loop_task *t)
{
    struct kube_api *api = container_of(t, struct kube_api, closed);
    void (*cb)(void *ctx) = api->close_cb;
    void *close_ctx = api->close_ctx;

    api_free(api);
    if (cb != NULL) {
        cb(close_ctx);
    }
}

static void api_drained(void *ctx)
{
    struct kube_api *api = ctx;

    api->drained = true;
    api_converter_stop(api->converter);
    /* They end later. */
    LIST_FOREACH(it, &api->asks)
    {
        http_fetch_cut(container_of(it, struct http_fetch, node), "the server is stopping");
    }
    api_close_if_unused(api);
}

void kube_api_close(struct kube_api *api, unsigned grace_ms, void (*cb)(void *ctx), void *ctx)
{
    kvs_assert(!api->closing);
    api->closing = true;
    api->close_cb = cb;
    api->close_ctx = ctx;
    loop_task_init(&api->closed, api_closed_cb);
    api_follow_close(&api->definitions);
    api_loading_stop(api);
    api_watch_stop(api);
    relay_set_stop(&api->relays);
    api_usage_stop(api->usage);
    api_extensions_stop(api->extensions);
    rpc_drain(api->server, grace_ms, api_drained, api);
}
