/* kube-controller-manager: the controllers as a program, with Kubernetes' flags where they mean
 * something. What they do is in lib/kube/control/controllers; how they run in
 * lib/kube/control/runner. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/text_file.h"
#include "base/view.h"
#include "flags/flags.h"
#include "kube/access/pki/pki.h"
#include "kube/control/component/component.h"
#include "kube/control/controllers/network/address_pool.h"
#include "kube/control/controllers/config.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/nodes/node_ranges.h"
#include "kube/object/text/duration.h"
#include "kube/object/text/ip.h"
#include "kube/storage/client/kubeconfig.h"
#include "kube/control/controllers/selection.h"
#include "shared/component_flags.h"
#include "signers.h"
#include "unsupported.h"

enum { ROOT_CA_MAX = 1000 * 1000 };

struct arguments {
    struct kube_component_options component;
    struct component_flags shared;
    struct controllers_config config;
    const char *controllers;
    const char *root_ca_file;
    const char *eviction_rate;
    const char *secondary_eviction_rate;
    const char *unhealthy_zone_threshold;
    struct signers signers;
    const char *signing_duration;
    const char *token_clean_up_period;
    const char *autoscaler_tolerance;
    uint32_t autoscaler_period_ms;
    uint32_t autoscaler_downscale_ms;
    uint32_t autoscaler_cpu_initialization_ms;
    uint32_t autoscaler_readiness_delay_ms;
    uint32_t monitor_grace_ms;
    uint32_t startup_grace_ms;
    bool own_accounts;
    bool allocate_node_cidrs;
    bool no_effect;
};

/* The controllers at work. */
struct manager {
    struct selection selection;
    struct control *control;
    bool lacks_root_ca;
};

/* --- work ------------------------------------------------------------------------------------- */

static int manager_start(void *ctx, const struct kube_component *component)
{
    struct manager *m = ctx;
    const struct control_options options = {.loop = component->loop,
                                            .client = component->client,
                                            .clock = component->clock,
                                            .seed = component->seed,
                                            .log = component->log};

    if (m->lacks_root_ca) {
        log_warn(component->log, "there is no CA for kube-root-ca.crt, so pods cannot verify the "
                                 "API server; set --root-ca-file");
    }
    return control_open(&options, m->selection.controllers, &m->control);
}

static void manager_metrics(void *ctx, struct buf *to)
{
    control_metrics(((const struct manager *)ctx)->control, to);
}

static void manager_stop(void *ctx, void (*done)(void *done_ctx), void *done_ctx)
{
    struct manager *m = ctx;

    control_close(m->control, done, done_ctx);
}

/* --- flags ------------------------------------------------------------------------------------ */

static int main_parse(struct arguments *a, int argc, char **argv, struct kvs_error *error)
{
    struct kube_component_options *o = &a->component;
    struct controllers_config *c = &a->config;
    const struct flag own[] = {
        {"Controllers", "metrics-kubeconfig", FLAG_STRING, &o->metrics_kubeconfig, "",
         "with --store, the same as --kubeconfig"},
        {NULL, "use-service-account-credentials", FLAG_BOOL, &a->own_accounts, "true",
         "with --kubeconfig, run each controller as its own service account, with tokens requested "
         "by the kubeconfig's user"},
        {NULL, "controllers", FLAG_CSV, &a->controllers, "*",
         "controllers to run: * for all except bootstrap-signer and token-cleaner, NAME to add "
         "one, -NAME to remove one"},
        {NULL, "root-ca-file", FLAG_STRING, &a->root_ca_file, "",
         "CA file to publish in each namespace as ConfigMap kube-root-ca.crt; default: the CA of "
         "--kubeconfig"},
        {NULL, "cluster-signing-duration", FLAG_STRING, &a->signing_duration, "8760h",
         "maximum validity of signed certificates"},
        {NULL, "legacy-service-account-token-clean-up-period", FLAG_STRING,
         &a->token_clean_up_period, "8760h",
         "how long a token secret that its service account lists may be unused before it is marked "
         "as invalid, and then before it is deleted"},
        {NULL, "node-monitor-period", FLAG_NO_EFFECT, NULL, "5s",
         "accepted for compatibility; nodes are checked every 5 s"},
        {NULL, "node-monitor-grace-period", FLAG_DURATION_MS, &a->monitor_grace_ms, "40s",
         "time without a heartbeat after which a node is marked unreachable"},
        {NULL, "node-startup-grace-period", FLAG_DURATION_MS, &a->startup_grace_ms, "1m",
         "grace period for a node that has never been ready"},
        {NULL, "node-eviction-rate", FLAG_STRING, &a->eviction_rate, "0.1",
         "how many failed nodes per second have their pods evicted"},
        {NULL, "secondary-node-eviction-rate", FLAG_STRING, &a->secondary_eviction_rate, "0.01",
         "eviction rate in a large zone that is unhealthy"},
        {NULL, "large-cluster-size-threshold", FLAG_UINT, &c->large_cluster_size_threshold, "50",
         "a zone with more nodes than this is large"},
        {NULL, "unhealthy-zone-threshold", FLAG_STRING, &a->unhealthy_zone_threshold, "0.55",
         "fraction of failed nodes that makes a zone unhealthy"},
        {NULL, "pod-eviction-timeout", FLAG_NO_EFFECT, &a->no_effect, "5m",
         "set tolerationSeconds in the pods instead"},
        {NULL, "cloud-provider", FLAG_REFUSED, NULL, "external",
         "use external, and run cloud-controller-manager"},
        {NULL, "allocate-node-cidrs", FLAG_BOOL, &a->allocate_node_cidrs, "false",
         "assign each node an address range from --cluster-cidr"},
        {NULL, "cluster-cidr", FLAG_STRING, &c->cluster_cidr, "",
         "address range for pods; with a comma, one of IPv4 and one of IPv6"},
        {NULL, "service-cluster-ip-range", FLAG_STRING, &c->service_cidr, "",
         "service address ranges; they are excluded from the nodes' ranges"},
        {NULL, "node-cidr-mask-size", FLAG_UINT, &c->node_cidr_mask_size, "24",
         "mask size of a node's IPv4 range"},
        {NULL, "node-cidr-mask-size-ipv4", FLAG_UINT, &c->node_cidr_mask_size, "24",
         "alias of --node-cidr-mask-size"},
        {NULL, "node-cidr-mask-size-ipv6", FLAG_UINT, &c->node_cidr_mask_size_ipv6, "64",
         "mask size of a node's IPv6 range"},
        {NULL, "load-balancer-ip-ranges", FLAG_STRING, &c->load_balancer_ranges, "",
         "addresses for services of type LoadBalancer, which nodes announce: "
         "192.0.2.10-192.0.2.20,198.51.100.0/28; empty: no addresses are assigned"},
        {NULL, "load-balancer-node-addresses", FLAG_BOOL, &c->load_balancer_node_addresses, "false",
         "give services of type LoadBalancer the addresses of the ready nodes, unless "
         "--load-balancer-ip-ranges is set"},
        {NULL, "load-balancer-extra-addresses", FLAG_CSV, &c->load_balancer_extra_addresses, "",
         "with --load-balancer-node-addresses: further addresses that lead to a node, such as a "
         "virtual address"},
        {NULL, "terminated-pod-gc-threshold", FLAG_UINT, &c->terminated_pod_gc_threshold, "12500",
         "number of terminated pods to keep"},
        {NULL, "horizontal-pod-autoscaler-sync-period", FLAG_DURATION_MS, &a->autoscaler_period_ms,
         "15s", "how often each HorizontalPodAutoscaler is evaluated"},
        {NULL, "horizontal-pod-autoscaler-downscale-stabilization", FLAG_DURATION_MS,
         &a->autoscaler_downscale_ms, "5m",
         "how long a lower replica count must be recommended before scaling down, unless the "
         "autoscaler sets its own window"},
        {NULL, "horizontal-pod-autoscaler-tolerance", FLAG_STRING, &a->autoscaler_tolerance, "0.1",
         "fraction by which a metric may differ from its target without scaling"},
        {NULL, "horizontal-pod-autoscaler-cpu-initialization-period", FLAG_DURATION_MS,
         &a->autoscaler_cpu_initialization_ms, "5m",
         "period after a pod's start in which only CPU samples taken while it was ready count"},
        {NULL, "horizontal-pod-autoscaler-initial-readiness-delay", FLAG_DURATION_MS,
         &a->autoscaler_readiness_delay_ms, "30s",
         "an unready pod whose readiness last changed within this time of its start counts as "
         "never ready"},
    };
    struct component_flags *shared = &a->shared;

    component_flags_add(shared);
    flag_table_add(&shared->table, own, ARRAY_LEN(own));
    component_flags_add_help(shared);
    component_flags_add_check(shared);
    process_flags_add_tls(&shared->table, &shared->process);
    process_flags_add(&shared->table, &shared->process);
    signers_add_flags(&shared->table, &a->signers);
    unsupported_add_flags(&shared->table);
    return component_flags_parse(shared, "KEELSON_CONTROLLER_MANAGER_", argc, argv, error);
}

static int main_fail(struct kvs_error *error, const char *what, const char *value)
{
    error->code = KVS_E_INVALID;
    (void)snprintf(error->msg, sizeof error->msg, "%s: %.200s", what, value);
    return KVS_E_INVALID;
}

static int main_rate(const char *flag, const char *text, double *ret_rate, struct kvs_error *error)
{
    char *end;

    *ret_rate = strtod(text, &end);
    return *text != '\0' && *end == '\0' && *ret_rate >= 0 ? 0 : main_fail(error, flag, text);
}

/* Only the certificates: the file may hold a key, too. A bad kubeconfig is reported when it is
 * used. */
static int main_kubeconfig_ca(const char *file, const char *server, struct buf *to)
{
    struct kubeconfig config;
    struct buf text;
    int err;

    if (kubeconfig_read_for(file, server, &config, NULL) != 0) {
        return 0;
    }
    buf_init(&text);
    if (config.tls.ca_file != NULL &&
        text_file_read(config.tls.ca_file, ROOT_CA_MAX, &text, NULL) != 0) {
        buf_clear(&text);
    }
    err = kube_pki_join(view_str(config.tls.ca_text != NULL ? config.tls.ca_text : ""),
                        buf_view(&text), to);
    buf_fini(&text);
    kubeconfig_fini(&config);
    return err;
}

static int main_root_ca(struct arguments *a, struct kvs_error *error)
{
    static struct buf pem;
    const struct kube_component_options *o = &a->component;
    const char *kubeconfig = o->kubeconfig != NULL ? o->kubeconfig : o->metrics_kubeconfig;
    const struct named_file file = {"--root-ca-file", a->root_ca_file, NAMED_CERTS, NAMED_REQUIRED};
    int err = named_files_check(&a->shared.files, &file, 1, error);

    if (err == 0 && file.path != NULL && *file.path != '\0') {
        err = text_file_read(file.path, ROOT_CA_MAX, &pem, error);
    } else if (err == 0 && kubeconfig != NULL) {
        err = main_kubeconfig_ca(kubeconfig, o->server, &pem);
    }
    a->config.root_ca = pem.len > 0 ? buf_view(&pem) : view_str("");
    return err;
}

/* One range, or one of each family, which nodes can have parts of. */
static int main_pod_ranges(const struct controllers_config *c, struct kvs_error *error)
{
    const char *list = c->cluster_cidr;
    bool seen[2] = {false, false};
    struct node_ranges ranges;
    struct kvs_view cidr;

    while (view_next_item(&list, &cidr)) {
        int err =
            node_ranges_init(&ranges, cidr, c->node_cidr_mask_size, c->node_cidr_mask_size_ipv6);

        if (err == 0) {
            node_ranges_fini(&ranges);
        }
        if (err == KVS_E_INVALID || (err == 0 && seen[ranges.is_six])) {
            return main_fail(error, "--cluster-cidr or --node-cidr-mask-size", c->cluster_cidr);
        }
        if (err != 0) {
            return err;
        }
        seen[ranges.is_six] = true;
    }
    return 0;
}

static int main_balancers(const char *ranges, struct kvs_error *error)
{
    struct address_pool pool;
    struct kvs_error why = {0};
    int err = ranges == NULL ? 0 : address_pool_init(&pool, ranges, &why);

    if (err == 0 && ranges != NULL) {
        address_pool_fini(&pool);
    }
    return err == KVS_E_INVALID ? main_fail(error, "--load-balancer-ip-ranges", why.msg) : err;
}

static int main_extra_addresses(const struct controllers_config *c, struct kvs_error *error)
{
    static const char flag[] = "--load-balancer-extra-addresses";
    const char *list = c->load_balancer_extra_addresses;
    struct kvs_view item;
    struct kube_ip ip;

    while (list != NULL && view_next_item(&list, &item)) {
        if (!kube_ip_parse(item, &ip)) {
            return main_fail(error, flag, "must be IP addresses, separated by commas");
        }
        if (!c->load_balancer_node_addresses) {
            return main_fail(error, flag, "needs --load-balancer-node-addresses");
        }
    }
    return 0;
}

/* A positive duration, which may be longer than a FLAG_DURATION_MS. */
static int
main_seconds(const char *flag, const char *text, uint64_t *ret_s, struct kvs_error *error)
{
    int64_t ns;

    if (kube_duration_parse(view_str(text), &ns, NULL) != 0 || ns <= 0) {
        return main_fail(error, flag, text);
    }
    *ret_s = (uint64_t)ns / 1000000000;
    return 0;
}

static int main_signing(struct arguments *a, struct kvs_error *error)
{
    int err = signers_settle(&a->signers, &a->config, error);

    return err != 0 ? err
                    : main_seconds("--cluster-signing-duration", a->signing_duration,
                                   &a->config.signing_s, error);
}

static int main_service_ranges(const char *ranges, struct kvs_error *error)
{
    const char *list = ranges != NULL ? ranges : "";
    bool seen[2] = {false, false};
    struct kube_ip_range range;
    struct kvs_view cidr;

    while (view_next_item(&list, &cidr)) {
        if (!kube_ip_range_parse(cidr, &range) || seen[range.ip.is_four]) {
            return flag_invalid(error, "service-cluster-ip-range", ranges,
                                "use one CIDR, or one of each IP family");
        }
        seen[range.ip.is_four] = true;
    }
    return 0;
}

/* What the table of flags cannot say. */
static int main_settle(struct arguments *a, struct kvs_error *error)
{
    struct controllers_config *c = &a->config;
    int err = main_rate("--node-eviction-rate", a->eviction_rate, &c->node_eviction_rate, error);

    if (err == 0) {
        err = main_rate("--secondary-node-eviction-rate", a->secondary_eviction_rate,
                        &c->secondary_node_eviction_rate, error);
    }
    if (err == 0) {
        err = main_rate("--unhealthy-zone-threshold", a->unhealthy_zone_threshold,
                        &c->unhealthy_zone_threshold, error);
    }
    if (err == 0) {
        err = main_rate("--horizontal-pod-autoscaler-tolerance", a->autoscaler_tolerance,
                        &c->autoscaler_tolerance, error);
    }
    if (err == 0) {
        err = main_signing(a, error);
    }
    if (err == 0) {
        err = main_seconds("--legacy-service-account-token-clean-up-period",
                           a->token_clean_up_period, &c->token_clean_up_s, error);
    }
    if (err == 0) {
        err = main_balancers(c->load_balancer_ranges, error);
        err = err != 0 ? err : main_extra_addresses(c, error);
    }
    if (err == 0 && a->allocate_node_cidrs && c->cluster_cidr != NULL) {
        err = main_pod_ranges(c, error);
    }
    if (err == 0) {
        err = main_service_ranges(c->service_cidr, error);
    }
    if (!a->allocate_node_cidrs) {
        c->cluster_cidr = NULL;
    }
    c->gates = &a->component.gates;
    c->autoscaler_period_ms = a->autoscaler_period_ms;
    c->autoscaler_downscale_ms = a->autoscaler_downscale_ms;
    c->autoscaler_cpu_initialization_ms = a->autoscaler_cpu_initialization_ms;
    c->autoscaler_readiness_delay_ms = a->autoscaler_readiness_delay_ms;
    c->node_monitor_grace_ms = a->monitor_grace_ms;
    c->node_startup_grace_ms = a->startup_grace_ms;
    err = err != 0 ? err : component_flags_settle(&a->shared, error);
    err = err != 0 ? err : signers_check_files(&a->signers, &a->shared.files, error);
    return err != 0 ? err : main_root_ca(a, error);
}

static int main_run(struct arguments *a, struct kvs_error *error)
{
    struct manager m = {.lacks_root_ca = a->config.root_ca.len == 0};
    int err = selection_make(&m.selection, a->controllers != NULL ? a->controllers : "*",
                             &a->config, error);

    if (err != 0) {
        return err;
    }
    a->component.account = a->own_accounts ? selection_account : NULL;
    a->component.start = manager_start;
    a->component.stop = manager_stop;
    a->component.metrics = manager_metrics;
    a->component.ctx = &m;
    return component_main_run(&a->shared, error);
}

int main(int argc, char **argv)
{
    struct arguments a = {
        .component = {.name = "kube-controller-manager", .serving = {.port = 10257}},
        .config = *controllers_config_default(),
        .eviction_rate = "0.1",
        .secondary_eviction_rate = "0.01",
        .unhealthy_zone_threshold = "0.55",
        .signing_duration = "8760h",
        .token_clean_up_period = "8760h",
        .own_accounts = true,
        .autoscaler_tolerance = "0.1",
        .autoscaler_period_ms = 15000,
        .autoscaler_downscale_ms = 300000,
        .autoscaler_cpu_initialization_ms = 300000,
        .autoscaler_readiness_delay_ms = 30000,
        .monitor_grace_ms = 40000,
        .startup_grace_ms = 60000};
    struct kvs_error error = {0};
    int err;

    kvs_alloc_exit_on_failure();
    component_flags_init(&a.shared, &a.component);
    err = main_parse(&a, argc, argv, &error);
    if (err == 0 && !a.shared.done) {
        err = main_settle(&a, &error);
        err = err != 0 ? err : main_run(&a, &error);
    }
    component_main_end(&a.shared, err, &error);
    return err == 0 ? 0 : 1;
}
