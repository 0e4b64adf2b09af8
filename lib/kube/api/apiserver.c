/* Order of life: certificates, store, registry (lists everything), first objects, addresses put
 * right, the folder's objects, HTTP, the service that leads here; backwards when a signal comes:
 * HTTP drains, registry, client, node. In a large cluster, HTTP begins during the list. */
#include "kube/api/apiserver.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/clock.h"
#include "base/cores.h"
#include "base/log.h"
#include "base/text_file.h"
#include "client/trial.h"
#include "kube/access/admission/config.h"
#include "kube/api/api.h"
#include "kube/api/upkeep/default_cidr.h"
#include "kube/api/users/decide.h"
#include "kube/api/users/login.h"
#include "kube/api/apiserver_files.h"
#include "kube/api/apiserver_options.h"
#include "kube/api/apiserver_renewal.h"
#include "kube/api/apiserver_trial.h"
#include "kube/api/bootstrap.h"
#include "kube/api/compactor.h"
#include "kube/api/upkeep/flow_keeper.h"
#include "kube/api/forward/peers.h"
#include "kube/api/manifests.h"
#include "kube/api/presence.h"
#include "kube/api/upkeep/definer.h"
#include "kube/api/upkeep/registrar.h"
#include "kube/api/store_loss.h"
#include "kube/api/token_issuer.h"
#include "kube/api/token_usage.h"
#include "kube/api/upkeep/upkeep.h"
#include "kube/access/audit/policy.h"
#include "kube/access/pki/pki_store.h"
#include "kube/storage/history/history.h"
#include "kube/storage/registry/repair.h"
#include "loop/heap.h"
#include "loop/isolated.h"
#include "loop/workers.h"

enum { GRACE_MS = 10000, STORE_READY_MS = 30000, COMPACTION_MS = 300000, START_RETRIES = 5 };

static const char embedded_prefix[] = "embedded:";

struct apiserver {
    const struct kube_apiserver_options *options;
    struct kvs_error *error;
    struct apiserver_trial *trial; /* NULL: a real start */

    struct loop *loop;
    struct log *log;
    struct kvs_node *node;      /* NULL: a store elsewhere */
    struct kube_sealer *sealer; /* NULL: nothing is encrypted */
    struct kube_store *store;
    struct kube_registry *registry;
    struct kube_history *history;         /* NULL: none */
    struct kube_repair *repair;           /* NULL until the registry is ready */
    struct kube_api *api;                 /* NULL until it serves */
    struct kube_presence *presence;       /* likewise */
    struct kube_upkeep *upkeep;           /* likewise */
    struct kube_token_usage *token_usage; /* likewise */
    struct kube_token_issuer *issuer;     /* likewise */
    struct kube_definer *definer;         /* likewise */
    struct kube_registrar *registrar;     /* likewise */
    struct kube_flow_keeper *flow_keeper; /* likewise */
    struct kube_default_cidr *cidr;       /* likewise */
    char address[KUBE_IP_TEXT_MAX];
    struct paths paths;
    struct kube_front_proxy proxies; /* settled */
    struct kube_trust trust;
    struct kube_address_ranges ranges;
    struct kube_compactor compactor;
    struct store_loss store_loss;
    struct audit_webhook *audit_webhook; /* NULL: none, or not yet */
    struct audit_policy *audit;          /* NULL: nothing is recorded */
    struct kube_loading_wait loading;
    struct loop_timer delay; /* until it stops */
    bool creating;           /* the initial objects or the manifests, through the registry */
    bool close_waits;        /* for the end of that */
    bool stopping;
    unsigned n_retries;
    uint64_t n_loads; /* of the registry, when the initial objects were begun */
    int status;
};

static int apiserver_error(struct kvs_error *error, int code, const char *what, const char *why)
{
    error->code = code;
    (void)snprintf(error->msg, sizeof error->msg, "%s: %s", what, why);
    return code;
}

/* --- the store -------------------------------------------------------------------------------- */

/* The embedded store's own port. `files` lives until the node is open. */
static int apiserver_listen_store(const struct apiserver *s,
                                  struct kvs_node_options *o,
                                  struct kube_pki_store *files)
{
    int err;

    if (s->options->store_listen == NULL) {
        return 0;
    }
    if (strstr(s->options->store_listen, "http://") != NULL) {
        log_warn(s->log,
                 "--store-listen with http: whoever can connect controls the cluster; use https",
                 LOG_STR("url", s->options->store_listen));
    }
    err = kube_pki_ensure_store(s->options->cert_dir, files, s->error);
    o->listen_client_urls = s->options->store_listen;
    o->advertise_client_urls = s->options->store_listen;
    if (strncmp(s->options->store_listen, "https:", 6) == 0) {
        o->client_tls = (struct kvs_tls_files){.cert_file = files->server_cert,
                                               .key_file = files->server_key,
                                               .trusted_ca_file = files->ca_cert,
                                               .client_cert_auth = true};
    }
    return err;
}

static int apiserver_open_node(struct apiserver *s, const char *dir, struct kvs_client **ret_client)
{
    struct kube_pki_store files;
    struct kvs_node_options o;
    int err;

    if (s->trial != NULL ? !apiserver_is_dir_name(dir) : apiserver_make_dir(dir) != 0) {
        return apiserver_error(s->error, KVS_E_INVALID, dir, "not a writable directory");
    }
    if (s->trial != NULL) {
        return 0;
    }
    kvs_node_options_init(&o);
    o.name = "keelson";
    o.data_dir = dir;
    o.listen_client_urls = NULL;
    o.listen_peer_urls = NULL;
    o.log_level = KVS_LOG_WARN;
    if (s->options->compaction_ms == KUBE_COMPACTION_DEFAULT) {
        o.auto_compaction_mode = "periodic";
        /* History lasts one to two of these. Clients expect it to be gone within ten minutes. */
        o.auto_compaction_retention = "4m30s";
    }
    err = apiserver_listen_store(s, &o, &files);
    if (err != 0) {
        return err;
    }
    err = kvs_node_open(&o, &s->node, s->error);
    if (err == 0) {
        err = kvs_node_wait_ready(s->node, STORE_READY_MS);
        if (err != 0) {
            return apiserver_error(s->error, err, dir, kvs_strerror(err));
        }
        err = kvs_client_open_node(s->node, ret_client, s->error);
    }
    return err;
}

static int apiserver_open_store(struct apiserver *s)
{
    const char *where = s->options->store;
    struct kvs_client_options o;
    struct kvs_client *client = NULL;
    int err;

    if (strncmp(where, embedded_prefix, sizeof embedded_prefix - 1) == 0) {
        err = apiserver_open_node(s, where + sizeof embedded_prefix - 1, &client);
    } else {
        kvs_client_options_init(&o);
        o.endpoints = where;
        o.tls = s->options->store_tls;
        err = s->trial != NULL ? client_check_options(&o, s->error)
                               : kvs_client_open(&o, &client, s->error);
    }
    if (err == 0 && s->trial != NULL) {
        return kube_store_new(s->loop, apiserver_trial_client(s->trial, s->loop), &s->store);
    }
    if (err == 0) {
        err = kube_store_new(s->loop, client, &s->store);
    }
    if (err == 0) {
        kube_store_set_sealer(s->store, s->sealer);
    }
    return err;
}

static int apiserver_open_sealer(struct apiserver *s)
{
    const struct kube_sealer_options o = {.loop = s->loop,
                                          .log = s->log,
                                          .path = s->options->encryption,
                                          .prefix = s->options->store_prefix,
                                          .reloads = s->options->encryption_reloads};

    if (o.path == NULL) {
        return o.reloads ? apiserver_error(s->error, KVS_E_INVALID,
                                           "--encryption-provider-config-automatic-reload",
                                           "requires --encryption-provider-config")
                         : 0;
    }
    return kube_sealer_open(&o, &s->sealer, s->error);
}

/* --- life ------------------------------------------------------------------------------------- */

/* Closes the next of what is open; called again when that is done. */
static void apiserver_close_next(void *ctx)
{
    struct apiserver *s = ctx;
    struct kube_api *api = s->api;
    struct audit_webhook *audit_webhook = s->audit_webhook;
    struct kube_presence *presence = s->presence;
    struct kube_upkeep *upkeep = s->upkeep;
    struct kube_token_usage *token_usage = s->token_usage;
    struct kube_token_issuer *issuer = s->issuer;
    struct kube_definer *definer = s->definer;
    struct kube_registrar *registrar = s->registrar;
    struct kube_flow_keeper *flow_keeper = s->flow_keeper;
    struct kube_default_cidr *cidr = s->cidr;
    struct kube_repair *repair = s->repair;
    struct kube_history *history = s->history;
    struct kube_registry *registry = s->registry;

    if (api != NULL) {
        s->api = NULL;
        kube_api_close(api, GRACE_MS, apiserver_close_next, s);
    } else if (presence != NULL) {
        s->presence = NULL;
        kube_presence_close(presence, apiserver_close_next, s);
    } else if (audit_webhook != NULL) {
        s->audit_webhook = NULL;
        audit_webhook_close(audit_webhook, apiserver_close_next, s);
    } else if (upkeep != NULL) {
        s->upkeep = NULL;
        kube_upkeep_close(upkeep, apiserver_close_next, s);
    } else if (token_usage != NULL) {
        s->token_usage = NULL;
        kube_token_usage_close(token_usage, apiserver_close_next, s);
    } else if (issuer != NULL) {
        s->issuer = NULL;
        kube_token_issuer_close(issuer, apiserver_close_next, s);
    } else if (definer != NULL) {
        s->definer = NULL;
        kube_definer_close(definer, apiserver_close_next, s);
    } else if (flow_keeper != NULL) {
        s->flow_keeper = NULL;
        kube_flow_keeper_close(flow_keeper, apiserver_close_next, s);
    } else if (cidr != NULL) {
        s->cidr = NULL;
        kube_default_cidr_close(cidr, apiserver_close_next, s);
    } else if (registrar != NULL) {
        s->registrar = NULL;
        kube_registrar_close(registrar, apiserver_close_next, s);
    } else if (repair != NULL) {
        s->repair = NULL;
        kube_repair_close(repair, apiserver_close_next, s);
    } else if (s->creating) {
        s->close_waits = true;
    } else if (history != NULL) {
        s->history = NULL;
        kube_history_close(history, apiserver_close_next, s);
    } else if (registry != NULL) {
        s->registry = NULL;
        kube_registry_close(registry, apiserver_close_next, s);
    } else {
        loop_stop(s->loop);
    }
}

static void apiserver_stop(struct apiserver *s, int status)
{
    if (s->stopping) {
        return;
    }
    if (s->loading.cb != NULL) {
        list_remove(&s->loading.node);
    }
    loop_timer_stop(&s->delay);
    kube_compactor_stop(&s->compactor);
    store_loss_stop(&s->store_loss);
    s->stopping = true;
    s->status = status;
    apiserver_close_next(s);
}

static void apiserver_delay_over(struct loop_timer *t)
{
    apiserver_stop(container_of(t, struct apiserver, delay), 0);
}

static void apiserver_store_lost(struct store_loss *loss)
{
    struct apiserver *s = container_of(loss, struct apiserver, store_loss);

    log_warn(s->log, "the store is unavailable; stopping, so that clients use another server");
    apiserver_stop(s, KVS_E_UNAVAILABLE);
}

/* A second signal does not wait. */
static void apiserver_on_signal(void *ctx, int signum)
{
    struct apiserver *s = ctx;

    if (s->options->shutdown_delay_ms > 0 && s->api != NULL && !s->delay.active) {
        log_info(s->log, "stopping after a delay", LOG_I64("signal", signum),
                 LOG_U64("delay-ms", s->options->shutdown_delay_ms));
        kube_api_retire(s->api);
        loop_timer_init(s->loop, &s->delay, apiserver_delay_over);
        loop_timer_start(&s->delay, s->options->shutdown_delay_ms);
        return;
    }
    log_info(s->log, "stopping", LOG_I64("signal", signum));
    apiserver_stop(s, 0);
}

static const char *apiserver_file(const char *given, const char *own)
{
    return given == NULL ? own : given;
}

static void apiserver_audit(void *ctx, struct kvs_blob line)
{
    const struct apiserver *s = ctx;

    if (s->audit_webhook != NULL) {
        audit_webhook_add(s->audit_webhook, (struct kvs_view){line.data, line.len});
    }
    if (s->options->audit_write != NULL) {
        s->options->audit_write(s->options->audit_ctx, line);
    } else {
        kvs_free(line.data);
    }
}

/* Where the public half of a new signing key goes. A key file that exists is never overwritten. */
static const char *apiserver_public_file(const struct apiserver *s)
{
    const struct kube_token_options *tokens = &s->options->tokens;

    return tokens->n_key_files > 0 && access(tokens->key_files[0], F_OK) != 0
               ? tokens->key_files[0]
               : s->paths.token_public;
}

static int apiserver_open_api(struct apiserver *s)
{
    const struct paths *p = &s->paths;
    const struct kube_apiserver_options *given = s->options;
    bool own = given->kubelet_cert_file == NULL;
    bool own_proxy = given->proxy_cert_file == NULL;
    struct kube_api_options o = {
        .loop = s->loop,
        .registry = s->registry,
        .log = s->log,
        .audit = {.policy =
                      given->audit_write == NULL && s->audit_webhook == NULL ? NULL : s->audit,
                  .write = apiserver_audit,
                  .ctx = s},
        .bind_address = s->options->bind_address,
        .port = s->options->port,
        .advertise = s->options->advertise_address,
        .health_ports = given->health_ports,
        .version = given->version,
        .reads_max = given->reads_max,
        .writes_max = given->writes_max,
        .fairness = given->fairness,
        .request_timeout_ms = given->request_timeout_ms,
        .cert_file = apiserver_file(given->tls_cert_file, p->server_cert),
        .key_file = apiserver_file(given->tls_key_file, p->server_key),
        .client_ca_file = apiserver_file(given->client_ca_file, p->ca_cert),
        .proxies = &s->proxies,
        .token_key_file = apiserver_file(given->token_key_file, p->token_key),
        .token_public_file = apiserver_public_file(s),
        .tokens = given->tokens,
        .tls_policy = given->tls_policy,
        .flags = given->flags,
        .started_file = given->started_file,
        .cors_origins = given->cors_origins,
        .hsts_directives = given->hsts_directives,
        .disabled_metrics = given->disabled_metrics,
        .download_dir = given->download_dir,
        .admission = given->admission,
        .streams_max = given->streams_max,
        .watch_timeout_s = given->watch_timeout_s,
        .token_file = s->options->token_file,
        .token_usage = s->token_usage,
        .bootstrap_tokens = s->options->bootstrap_tokens,
        .proxy_cert_file = own_proxy ? p->proxy_cert : given->proxy_cert_file,
        .proxy_key_file = own_proxy ? p->proxy_key : given->proxy_key_file,
        .peer_ca_file = given->peer_ca_file,
        .kubelet_cert_file = own ? p->kubelet_cert : given->kubelet_cert_file,
        .kubelet_key_file = own ? p->kubelet_key : given->kubelet_key_file,
        .kubelet_ca_file = given->kubelet_ca_file,
        .cluster_proxy = given->cluster_proxy,
        .tracing = given->tracing,
        .kubelet_address_types = given->kubelet_address_types,
        .issuer = s->options->issuer,
        .is_early = true,
        .login = given->login,
        .decisions = given->decisions};
    int err = s->trial != NULL ? apiserver_trial_adapt(s->trial, &o, s->error) : 0;

    return err != 0 ? err : kube_api_open(&o, &s->api, s->error);
}

static int apiserver_listen(struct apiserver *s)
{
    int err = kube_token_usage_open(s->registry, s->log, &s->token_usage);

    if (err == 0 && s->options->audit_webhook.kubeconfig != NULL) {
        err = audit_webhook_open(&s->options->audit_webhook, s->loop, s->log, &s->audit_webhook,
                                 s->error);
    }
    err = err != 0 ? err : apiserver_open_api(s);
    if (err == 0 && s->trial == NULL) {
        store_loss_start(&s->store_loss, s->loop, s->registry, s->options->store_loss_ms,
                         apiserver_store_lost);
    }
    return err;
}

/* All is there: whoever waits for this server may begin. */
static void apiserver_shown(void *ctx)
{
    struct apiserver *s = ctx;
    int err = s->stopping ? KVS_E_CLOSED
                          : apiserver_kubeconfigs(s->options, &s->paths, kube_api_port(s->api),
                                                  s->log, s->error);

    if (err != 0) {
        apiserver_stop(s, err);
        return;
    }
    kube_api_started(s->api);
    log_info(s->log, "serving", LOG_I64("port", kube_api_port(s->api)));
    if (s->options->ready != NULL) {
        s->options->ready(s->options->ready_ctx, kube_api_port(s->api));
    }
}

static void apiserver_peers_listed(void *ctx, const struct kube_store_list *list)
{
    struct apiserver *s = ctx;

    if (s->api != NULL) {
        api_peers_set(s->api, list);
    }
}

static int apiserver_show_as_peer(struct apiserver *s, struct kube_presence_options o)
{
    const struct kube_apiserver_options *given = s->options;
    struct net_addr address = {.host = "127.0.0.1",
                               .port = given->peer_port != 0 ? (uint16_t)given->peer_port : o.port,
                               .tls = true};
    char text[NET_TEXT_MAX];
    BUF(value);

    if (given->peer_ip != NULL) {
        (void)snprintf(address.host, sizeof address.host, "%s", given->peer_ip);
    } else {
        (void)kube_presence_address(given->advertise_address, s->ranges.is_six_first, address.host);
    }
    api_peers_announce(s->api, &address, &value);
    o.peer_address = net_addr_text(&address, text);
    o.peer_value = buf_view(&value);
    o.peers = apiserver_peers_listed;
    return value.failed ? KVS_E_NOMEM : kube_presence_open(&o, &s->presence);
}

static int apiserver_show(struct apiserver *s)
{
    const struct kube_admission_config *admission = s->options->admission;
    const struct kube_presence_options o = {
        .loop = s->loop,
        .registry = s->registry,
        .ranges = &s->ranges,
        .address =
            !s->options->no_endpoints && kube_presence_address(s->options->advertise_address,
                                                               s->ranges.is_six_first, s->address)
                ? s->address
                : NULL,
        .node_port = s->options->service_node_port,
        .no_endpoints = s->options->no_endpoints,
        .port = kube_api_port(s->api),
        .strict_setting = apiserver_strict_setting(s->options),
        .plugins = admission != NULL ? admission->plugins : KUBE_PLUGINS_DEFAULT,
        .log = s->log,
        .first = apiserver_shown,
        .ctx = s};

    return s->options->is_peer ? apiserver_show_as_peer(s, o)
                               : kube_presence_open(&o, &s->presence);
}

static void apiserver_cidr_kept(void *ctx)
{
    struct apiserver *s = ctx;
    int err = s->stopping ? 0 : apiserver_show(s);

    if (err != 0) {
        apiserver_stop(s, err);
    }
}

static void apiserver_registered(void *ctx)
{
    struct apiserver *s = ctx;

    if (s->stopping || !s->ranges.has_cidrs) {
        apiserver_cidr_kept(s);
    } else if (kube_default_cidr_open(s->registry, &s->ranges, s->log, apiserver_cidr_kept, s,
                                      &s->cidr) != 0) {
        apiserver_stop(s, KVS_E_NOMEM);
    }
}

/* Flow schemas and priority levels are there. */
static void apiserver_flows_kept(void *ctx)
{
    struct apiserver *s = ctx;
    int err = s->stopping ? 0
                          : kube_registrar_open(s->registry, s->log, apiserver_registered, s,
                                                &s->registrar);

    if (err != 0) {
        apiserver_stop(s, err);
    }
}

static void apiserver_start_compactor(struct apiserver *s)
{
    uint32_t interval_ms = s->options->compaction_ms;

    if (interval_ms == KUBE_COMPACTION_DEFAULT) {
        interval_ms = s->node != NULL ? 0 : COMPACTION_MS; /* an embedded store does it itself */
    }
    kube_compactor_start(&s->compactor, s->loop, s->store, s->log, interval_ms);
}

/* Returns whether the start goes on. */
static bool apiserver_end_creating(struct apiserver *s)
{
    s->creating = false;
    if (s->close_waits) {
        apiserver_close_next(s);
    }
    return !s->stopping;
}

static void apiserver_await_caches(struct apiserver *s);

static void apiserver_start_again(struct apiserver *s)
{
    if (s->repair != NULL) {
        kube_repair_close(s->repair, NULL, NULL); /* idle, so it is freed at once */
        s->repair = NULL;
    }
    *s->error = (struct kvs_error){0};
    apiserver_await_caches(s);
}

/* Writes are refused if the caches are loaded again meanwhile. True if the start is repeated. */
static bool apiserver_was_reloaded(struct apiserver *s, int status)
{
    if (status == 0 || s->stopping || s->n_loads == kube_registry_n_loads(s->registry)) {
        return false;
    }
    apiserver_start_again(s);
    return true;
}

static void apiserver_created(void *ctx, int status)
{
    struct apiserver *s = ctx;

    if (!apiserver_end_creating(s) || apiserver_was_reloaded(s, status)) {
        return;
    }
    if (status == 0 && s->api == NULL) {
        status = apiserver_listen(s);
    }
    if (status == 0) {
        kube_api_serve_all(s->api);
    }
    if (s->trial != NULL) {
        apiserver_stop(s, status);
        return;
    }
    if (status == 0 && s->history != NULL) {
        kube_history_start(s->history);
    }
    if (status == 0) {
        status = kube_token_issuer_open(s->api, &s->issuer);
    }
    if (status == 0) {
        apiserver_start_compactor(s);
        status = kube_upkeep_open(&s->trust, s->log, &s->upkeep);
    }
    if (status == 0) {
        status = kube_definer_open(s->registry, s->log, &s->definer);
    }
    if (status == 0) {
        status =
            kube_flow_keeper_open(s->registry, s->log, apiserver_flows_kept, s, &s->flow_keeper);
    }
    if (status != 0) {
        apiserver_stop(s, status);
    }
}

/* One member of the store may have failed during a request. Returns false to give up. */
static bool apiserver_retry(struct apiserver *s, int status)
{
    if (apiserver_was_reloaded(s, status)) {
        return true;
    }
    if ((status != KVS_E_UNAVAILABLE && status != KVS_E_TIMEOUT) ||
        s->n_retries++ == START_RETRIES) {
        return false;
    }
    log_warn(s->log, "a store request failed during startup; retrying",
             LOG_STR("reason", kvs_strerror(status)));
    apiserver_start_again(s);
    return true;
}

static void apiserver_repaired(void *ctx, int status)
{
    struct apiserver *s = ctx;
    const struct kube_manifests_options o = {.registry = s->registry,
                                             .folder = s->options->manifests,
                                             .trust = s->trust,
                                             .error = s->error,
                                             .cb = apiserver_created,
                                             .ctx = s};

    if (apiserver_retry(s, status)) {
        return;
    }
    if (status != 0) {
        (void)apiserver_error(s->error, status, "cannot check the addresses of services",
                              kvs_strerror(status));
    } else if (!s->stopping) {
        status = kube_manifests_start(&o);
        s->creating = status == 0;
    }
    if (status != 0) {
        apiserver_stop(s, status);
    }
}

static void apiserver_bootstrapped(void *ctx, int status)
{
    struct apiserver *s = ctx;

    if (!apiserver_end_creating(s) || apiserver_retry(s, status)) {
        return;
    }
    if (status == 0) {
        status = kube_repair_open(s->registry, apiserver_repaired, s, &s->repair);
    }
    if (status != 0) {
        apiserver_stop(s, apiserver_error(s->error, status, "cannot create the initial objects",
                                          kvs_strerror(status)));
    }
}

static void apiserver_loaded(struct apiserver *s)
{
    int err;

    s->n_loads = kube_registry_n_loads(s->registry);
    if (s->trial != NULL) {
        apiserver_created(s, kube_manifests_check(s->options->manifests, s->error));
        return;
    }
    err = kube_bootstrap_start(s->registry, apiserver_bootstrapped, s);
    s->creating = err == 0;
    if (err != 0) {
        apiserver_stop(s, apiserver_error(s->error, err, "namespaces", kvs_strerror(err)));
    }
}

/* Leaders and nodes lose their leases if they have to wait for all pods of a large cluster. */
static void apiserver_listen_early(struct apiserver *s)
{
    int err = apiserver_listen(s);

    if (err != 0) {
        apiserver_stop(s, err);
        return;
    }
    log_info(s->log, "serving leases and nodes while loading the rest",
             LOG_I64("port", kube_api_port(s->api)));
}

static void apiserver_loaded_more(struct kube_loading_wait *w)
{
    apiserver_await_caches(container_of(w, struct apiserver, loading));
}

static void apiserver_await_caches(struct apiserver *s)
{
    enum kube_loaded loaded;

    if (s->stopping) {
        return;
    }
    loaded = kube_registry_loaded(s->registry);
    if (loaded == KUBE_LOADED_ALL) {
        apiserver_loaded(s);
        return;
    }
    s->loading.cb = apiserver_loaded_more;
    kube_registry_await_more(s->registry, &s->loading);
    if (loaded == KUBE_LOADED_EARLY && s->api == NULL && s->trial == NULL) {
        apiserver_listen_early(s);
    }
}

static int apiserver_open_history(struct apiserver *s)
{
    const struct kube_history_options o = {.registry = s->registry,
                                           .log = s->log,
                                           .dir = s->options->history_dir,
                                           .age_s =
                                               (int64_t)((s->options->history_age_ms + 999) / 1000),
                                           .bytes = (uint64_t)s->options->history_megabytes << 20};

    return o.dir == NULL || o.age_s == 0 || o.bytes == 0 ? 0 : kube_history_open(&o, &s->history);
}

static int apiserver_open_registry(struct apiserver *s)
{
    struct kube_registry_options o = {.loop = s->loop,
                                      .store = s->store,
                                      .clock = clock_system(),
                                      .log = s->log,
                                      .event_ttl_s = s->options->event_ttl_s,
                                      .serves = true};
    int err;

    s->ranges.has_cidrs = kube_gates_is_on(&s->options->gates, KUBE_GATE_MultiCIDRServiceAllocator);
    o.ranges = &s->ranges;
    o.prefix = s->options->store_prefix;
    o.admission = s->options->admission;
    o.not_served = s->options->not_served;
    o.gates = s->options->gates;
    if (getrandom(&o.seed, sizeof o.seed, 0) != (ssize_t)sizeof o.seed) {
        return apiserver_error(s->error, KVS_E_INTERNAL, "getrandom", "cannot get random bytes");
    }
    err = kube_registry_open(&o, &s->registry);
    if (err == 0) {
        s->trust = (struct kube_trust){
            .registry = s->registry,
            .client_ca_file = apiserver_file(s->options->client_ca_file, s->paths.ca_cert),
            .proxies = &s->proxies};
        apiserver_await_caches(s);
        err = s->trial != NULL ? 0 : apiserver_open_history(s);
    }
    return err;
}

/* The KMS providers have been asked. */
static void apiserver_has_keys(void *ctx)
{
    struct apiserver *s = ctx;
    int err = s->stopping ? 0 : apiserver_open_registry(s);

    if (err != 0) {
        apiserver_stop(s, err);
    }
}

/* Also without a log to write to: a policy that is wrong is better known today. */
static int apiserver_read_audit(struct apiserver *s)
{
    const char *path = s->options->audit_policy;
    struct kvs_error why = {0};
    struct buf unknown;
    struct buf text;
    int err;

    if (path == NULL) {
        return 0;
    }
    buf_init(&text);
    buf_init(&unknown);
    err = text_file_read(path, KUBE_JSON_BYTES_MAX, &text, s->error);
    if (err == 0) {
        err = audit_policy_read(buf_view(&text), &s->audit, &unknown, &why);
        if (err != 0) {
            s->error->code = err;
            (void)snprintf(s->error->msg, sizeof s->error->msg, "audit policy %.90s: %.150s", path,
                           err == KVS_E_NOMEM ? "out of memory" : why.msg);
        }
    }
    if (err == 0 && unknown.len > 0) {
        buf_append_u8(&unknown, 0);
        log_warn(s->log, "the audit policy has unknown fields; they are ignored",
                 LOG_STR("members", unknown.failed ? "" : (const char *)unknown.data));
    }
    buf_fini(&unknown);
    buf_fini(&text);
    return err;
}

static int apiserver_read_options(struct apiserver *s)
{
    const struct kube_apiserver_options *o = s->options;
    int err = kube_address_ranges_parse(o->service_ips, o->node_ports, &s->ranges, s->error);

    if (err == 0) {
        err = apiserver_read_audit(s);
    }
    if (err == 0) {
        err = api_login_check(&o->login, &o->gates, o->issuer, s->error);
    }
    if (err == 0) {
        err = api_decisions_check(&o->decisions, s->error);
    }
    apiserver_paths(o, &s->paths);
    s->proxies = o->proxies;
    return err != 0 ? err : kube_front_proxy_settle(&s->proxies, s->paths.proxy_ca_cert, s->error);
}

static int apiserver_open(struct apiserver *s)
{
    int err = apiserver_read_options(s);

    if (err == 0) {
        err = apiserver_open_sealer(s);
    }
    if (err == 0) {
        char service_ip[KUBE_IP_TEXT_MAX];

        kube_address_of_api(&s->ranges, service_ip);
        err = apiserver_certificates(s->options, &s->paths, service_ip,
                                     s->trial != NULL ? s->trial->pending : NULL, s->error);
    }
    if (err == 0 && s->options->check_files != NULL) {
        err = s->options->check_files(s->options->check_ctx, s->error);
    }
    if (err == 0 && s->trial != NULL) {
        /* A check makes no connections, so later log lines would only report that. */
        kube_sealer_free(s->sealer);
        s->sealer = NULL;
        log_free(s->log);
        s->log = NULL;
        err = apiserver_open_store(s);
        return err != 0 ? err : apiserver_open_registry(s);
    }
    if (err == 0) {
        apiserver_check_names(s->options, &s->paths, s->log);
        err = apiserver_open_store(s);
    }
    if (err == 0) {
        err = loop_signal(s->loop, SIGTERM, apiserver_on_signal, s);
    }
    if (err == 0) {
        err = loop_signal(s->loop, SIGINT, apiserver_on_signal, s);
    }
    if (err == 0 && s->sealer != NULL && !kube_sealer_is_ready(s->sealer)) {
        kube_sealer_on_ready(s->sealer, apiserver_has_keys, s);
    } else if (err == 0) {
        err = apiserver_open_registry(s);
    }
    return err;
}

static int apiserver_end(struct apiserver *s, int err)
{
    kube_store_free(s->store);
    kube_sealer_free(s->sealer);
    kvs_node_close(s->node);
    if (s->loop != NULL) {
        loop_free(s->loop);
    }
    audit_policy_free(s->audit);
    log_free(s->log);
    if (err != 0 && s->error->code == 0) {
        (void)apiserver_error(s->error, err, "kube-apiserver", kvs_strerror(err));
    }
    return err;
}

int kube_apiserver_check(const struct kube_apiserver_options *options,
                         struct apiserver_pending *pending,
                         struct kvs_error *error)
{
    struct apiserver_trial trial = {.pending = pending};
    struct apiserver s = {.options = options, .error = error, .trial = &trial};
    int err = loop_new(&s.loop);

    if (err == 0) {
        loop_isolate(s.loop, clock_system());
        s.log = log_new(LOG_WARN, options->log_format, NULL, NULL);
        err = apiserver_open(&s);
    }
    if (err == 0) {
        loop_run(s.loop);
        err = s.status;
    }
    err = apiserver_end(&s, err);
    apiserver_trial_fini(&trial);
    return err;
}

int kube_apiserver_run(const struct kube_apiserver_options *options, struct kvs_error *error)
{
    struct apiserver s = {.options = options, .error = error};
    struct heap_care heap;
    int err = loop_new(&s.loop);

    err = err != 0 ? err : loop_use_workers(s.loop, cores_available());
    if (err == 0) {
        s.log = log_new(options->log_level, options->log_format, NULL, NULL);
        err = apiserver_open(&s);
    }
    if (err == 0) {
        struct apiserver_renewal renewal = {.options = options, .paths = &s.paths, .log = s.log};

        heap_care_start(&heap, s.loop);
        apiserver_renewal_start(&renewal, s.loop);
        loop_run(s.loop);
        apiserver_renewal_stop(&renewal);
        heap_care_stop(&heap);
        err = s.status;
    }
    return apiserver_end(&s, err);
}
