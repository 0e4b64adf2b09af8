/* cloud-controller-manager: what a cloud does for a cluster, as a program, with Kubernetes' flags
 * where they mean something. The controllers are in lib/kube/control/cloud; how they run is in
 * lib/kube/control/runner. */
#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/view.h"
#include "config.h"
#include "flags/flags.h"
#include "kube/control/cloud/cloud.h"
#include "kube/control/cloud/socket.h"
#include "kube/control/component/component.h"
#include "kube/object/text/ip.h"
#include "selection.h"
#include "shared/component_flags.h"

/* Questions under way: those of a pass over all routes, and one for each sync. */
enum { CALLS_MAX = 1024, SYNCS_MAX = 256 };

struct arguments {
    struct kube_component_options component;
    struct component_flags shared;
    struct cloud_config config;
    struct selection_options selection;
    const char *provider;
    const char *provider_file;
    const char *log_level;
    uint32_t monitor_ms;
    uint32_t refresh_ms;
    uint32_t routes_ms;
    bool own_accounts;
    bool allocate_node_cidrs;
    bool configure_routes;
};

/* The controllers at work, and whom they ask. */
struct manager {
    struct selection selection;
    struct provider_config provider_config;
    struct cloud_provider *provider;
    struct control *control;
    void (*stopped)(void *ctx);
    void *stopped_ctx;
};

/* --- work ------------------------------------------------------------------------------------- */

static int cloud_open(struct manager *m, const struct kube_component *component)
{
    const struct cloud_socket_options options = {.loop = component->loop,
                                                 .log = component->log,
                                                 .path = m->provider_config.socket,
                                                 .timeout_ms = m->provider_config.timeout_ms};

    return cloud_socket_open(&options, &m->provider);
}

static int manager_start(void *ctx, const struct kube_component *component)
{
    struct manager *m = ctx;
    struct control_options options = {.loop = component->loop,
                                      .client = component->client,
                                      .clock = component->clock,
                                      .seed = component->seed,
                                      .log = component->log,
                                      .syncs_max = m->selection.syncs_max,
                                      .calls_max = CALLS_MAX,
                                      .consult = cloud_provider_call};
    int err = cloud_open(m, component);

    options.consult_ctx = m->provider;
    return err != 0 ? err : control_open(&options, m->selection.controllers, &m->control);
}

static void manager_metrics(void *ctx, struct buf *to)
{
    control_metrics(((const struct manager *)ctx)->control, to);
}

static void manager_is_idle(void *ctx)
{
    struct manager *m = ctx;

    m->provider->ops->close(m->provider, m->stopped, m->stopped_ctx);
}

/* The controllers end when their questions have. */
static void manager_stop(void *ctx, void (*done)(void *done_ctx), void *done_ctx)
{
    struct manager *m = ctx;

    m->stopped = done;
    m->stopped_ctx = done_ctx;
    m->provider->ops->cancel(m->provider);
    control_close(m->control, manager_is_idle, m);
}

/* --- flags ------------------------------------------------------------------------------------ */

static int main_parse(struct arguments *a, int argc, char **argv, struct kvs_error *error)
{
    struct kube_component_options *o = &a->component;
    const struct flag own[] = {
        {"Cloud", "cloud-provider", FLAG_STRING, &a->provider, "",
         "type of provider; only socket: a program that listens on a Unix socket"},
        {NULL, "cloud-config", FLAG_STRING, &a->provider_file, "",
         "file with the socket's path, kind SocketCloudProvider"},
        {NULL, "cluster-name", FLAG_STRING, &a->config.cluster_name, "kubernetes",
         "cluster name that the provider gets with load balancers and routes"},
        {"Cluster", "kubeconfig", FLAG_STRING, &o->kubeconfig, "", "kubeconfig for the API server"},
        {NULL, "use-service-account-credentials", FLAG_BOOL, &a->own_accounts, "true",
         "run each controller as its own service account, with tokens requested by the "
         "kubeconfig's user"},
        {"Controllers", "controllers", FLAG_STRING, &a->selection.names, "*",
         "controllers to run: * for all, NAME to add one, -NAME to remove one; cloud-node, "
         "cloud-node-lifecycle, service, route"},
        {NULL, "node-monitor-period", FLAG_DURATION_MS, &a->monitor_ms, "5s",
         "how often to query the cloud about a node that is not ready"},
        {NULL, "node-status-update-frequency", FLAG_DURATION_MS, &a->refresh_ms, "5m",
         "how often addresses and labels of all nodes are compared with the cloud's"},
        {NULL, "concurrent-node-syncs", FLAG_UINT, &a->selection.node_syncs, "1",
         "number of nodes to initialize or update concurrently"},
        {NULL, "concurrent-service-syncs", FLAG_UINT, &a->selection.service_syncs, "1",
         "number of load balancers to update concurrently"},
        {NULL, "allocate-node-cidrs", FLAG_BOOL, &a->allocate_node_cidrs, "false",
         "nodes have pod address ranges; required for routes"},
        {NULL, "configure-cloud-routes", FLAG_BOOL, &a->configure_routes, "true",
         "with --allocate-node-cidrs, create cloud routes to the nodes' pod address ranges"},
        {NULL, "cluster-cidr", FLAG_STRING, &a->config.cluster_cidr, "",
         "address ranges for pods; routes to other addresses are not changed"},
        {NULL, "route-reconciliation-period", FLAG_DURATION_MS, &a->routes_ms, "10s",
         "how often to reconcile routes with nodes"},
    };
    const struct flag client_ca[] = {
        {NULL, "client-ca-file", FLAG_STRING, &o->serving.client_ca_file, "",
         "CA of client certificates for /metrics; groups system:masters and system:monitoring have "
         "access"},
    };
    const struct flag log_level[] = {
        {NULL, "log-level", FLAG_STRING, &a->log_level, "info", "debug, info, warn or error"},
    };
    struct component_flags *c = &a->shared;

    flag_table_add(&c->table, own, ARRAY_LEN(own));
    component_flags_add_election(c);
    component_flags_add_serving(c);
    flag_table_add(&c->table, client_ca, ARRAY_LEN(client_ca));
    component_flags_add_help(c);
    flag_table_add(&c->table, log_level, ARRAY_LEN(log_level));
    return component_flags_parse(c, "KEELSON_CLOUD_CONTROLLER_MANAGER_", argc, argv, error);
}

static int main_fail(struct kvs_error *error, const char *what, const char *value)
{
    return error_set(error, KVS_E_INVALID, "%s%s", what, value);
}

static int main_provider(struct arguments *a, struct manager *m, struct kvs_error *error)
{
    const struct named_file file = {"--cloud-config", a->provider_file, NAMED_TEXT, NAMED_REQUIRED};
    int err;

    if (a->provider == NULL) {
        return main_fail(error, "--cloud-provider is required: socket", "");
    }
    if (strcmp(a->provider, "socket") != 0) {
        return main_fail(error, "--cloud-provider: only socket is supported, not ", a->provider);
    }
    if (a->provider_file == NULL) {
        return main_fail(error, "--cloud-config is required: a file with the socket's path", "");
    }
    err = named_files_check(&a->shared.files, &file, 1, error);
    return err != 0 ? err : provider_config_read(a->provider_file, &m->provider_config, error);
}

static int main_routes(struct arguments *a, struct kvs_error *error)
{
    const char *list = a->config.cluster_cidr;
    struct kube_ip_range range;
    struct kvs_view item;

    a->selection.without_routes = !a->allocate_node_cidrs || !a->configure_routes;
    if (a->selection.without_routes) {
        return 0;
    }
    if (list == NULL) {
        return main_fail(error,
                         "--allocate-node-cidrs needs --cluster-cidr, or "
                         "--configure-cloud-routes=false",
                         "");
    }
    while (view_next_item(&list, &item)) {
        if (!kube_ip_range_parse(item, &range)) {
            return main_fail(error,
                             "--cluster-cidr: not an address range: ", a->config.cluster_cidr);
        }
    }
    return 0;
}

static int main_numbers(const struct arguments *a, struct kvs_error *error)
{
    const unsigned syncs[] = {a->selection.node_syncs, a->selection.service_syncs};

    for (size_t i = 0; i < sizeof syncs / sizeof syncs[0]; i++) {
        if (syncs[i] == 0 || syncs[i] > SYNCS_MAX) {
            return main_fail(error,
                             i == 0 ? "--concurrent-node-syncs" : "--concurrent-service-syncs",
                             " must be 1 to 256");
        }
    }
    if (a->monitor_ms == 0 || a->refresh_ms == 0 || a->routes_ms == 0) {
        return main_fail(error,
                         "--node-monitor-period, --node-status-update-frequency and "
                         "--route-reconciliation-period must be greater than 0",
                         "");
    }
    return 0;
}

/* What the table of flags cannot say. */
static int main_settle(struct arguments *a, struct manager *m, struct kvs_error *error)
{
    int level = log_level_parse(a->log_level);
    int err = main_provider(a, m, error);

    if (err == 0 && a->component.kubeconfig == NULL) {
        err = main_fail(error, "--kubeconfig is required", "");
    }
    if (err == 0 && level < 0) {
        err = main_fail(error, "--log-level: ", a->log_level);
    }
    if (err == 0) {
        err = main_numbers(a, error);
    }
    if (err == 0) {
        err = main_routes(a, error);
    }
    a->config.monitor_ms = a->monitor_ms;
    a->selection.refresh_ms = a->refresh_ms;
    a->selection.routes_ms = a->routes_ms;
    a->selection.config = &a->config;
    a->component.log_level = (enum log_level)level;
    return err != 0 ? err : selection_make(&m->selection, &a->selection, error);
}

static int main_run(struct arguments *a, struct manager *m, struct kvs_error *error)
{
    static const char *const resources[] = {"nodes", "services", NULL};

    a->component.resources = resources;
    a->component.account = a->own_accounts ? selection_account : NULL;
    a->component.start = manager_start;
    a->component.stop = manager_stop;
    a->component.metrics = manager_metrics;
    a->component.ctx = m;
    return component_main_run(&a->shared, error);
}

int main(int argc, char **argv)
{
    struct arguments a = {
        .component = {.name = "cloud-controller-manager", .serving = {.port = 10258}},
        .config = {.cluster_name = "kubernetes"},
        .selection = {.names = "*", .service_syncs = 1, .node_syncs = 1},
        .log_level = "info",
        .own_accounts = true,
        .configure_routes = true,
        .monitor_ms = 5000,
        .refresh_ms = 300000,
        .routes_ms = 10000};
    struct manager m = {.control = NULL};
    struct kvs_error error = {0};
    int status = 2; /* invalid flags or configuration: a restart would not help */
    int err;

    kvs_alloc_exit_on_failure();
    component_flags_init(&a.shared, &a.component);
    err = main_parse(&a, argc, argv, &error);
    if (err == 0 && !a.shared.done) {
        err = main_settle(&a, &m, &error);
        if (err == 0) {
            status = 1;
            err = main_run(&a, &m, &error);
        }
    }
    component_main_end(&a.shared, err, &error);
    return err == 0 ? 0 : status;
}
