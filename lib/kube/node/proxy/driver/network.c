#include "kube/node/proxy/driver/network.h"

#include <limits.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/backoff.h"
#include "base/error.h"
#include "base/must.h"
#include "base/path.h"
#include "base/program.h"
#include "base/view.h"
#include "kube/storage/client/reflect.h"
#include "kube/node/proxy/driver/conf_file.h"
#include "kube/node/proxy/driver/forward.h"
#include "kube/node/proxy/driver/nat_link.h"
#include "kube/node/proxy/driver/nft.h"
#include "kube/node/proxy/driver/pod_mtu.h"
#include "kube/node/proxy/driver/publisher.h"
#include "kube/node/proxy/driver/routes.h"
#include "kube/node/proxy/driver/service_routes.h"
#include "kube/node/proxy/driver/sysctl.h"
#include "kube/node/proxy/driver/tunnel.h"
#include "kube/node/proxy/driver/underlay.h"
#include "kube/node/proxy/driver/wireguard.h"
#include "kube/node/proxy/pod_network.h"

#define FILE_NAME     "10-pods.conflist"
#define BRIDGE_FILTER "net/bridge/bridge-nf-call-iptables"

enum { AGAIN_LEAST_MS = 500, SETTLE_MS = 100 };

enum part {
    PART_FORWARDING,
    PART_BRIDGE,
    PART_FIREWALL,
    PART_ROUTES,
    PART_RULES,
    PART_HOST_PORTS,
    PART_TUNNEL,
    PART_NAT,
    PART_PLUGINS,
    PART_FILE,
    PART_SERVICES,
    PART_MTU,
    PART_COUNT
};

static const char *const part_troubles[PART_COUNT] = {
    [PART_FORWARDING] = "pods cannot reach other nodes: set net.ipv4.ip_forward=1",
    [PART_BRIDGE] = "services hide the addresses of clients on the same node: load br_netfilter",
    [PART_FIREWALL] =
        "failed to allow pod traffic in the iptables FORWARD chain, which drops it by default",
    [PART_ROUTES] = "no route to the pods of another node; do the nodes share a subnet?",
    [PART_RULES] = "failed to write masquerading rules; pods cannot leave the cluster",
    [PART_HOST_PORTS] = "failed to restore the rules of host ports",
    [PART_TUNNEL] = "failed to set up the tunnel; pods cannot reach other nodes through it",
    [PART_NAT] = "failed to set up the device for nodes behind NAT",
    [PART_PLUGINS] = "CNI plugins are missing; new pods will not start",
    [PART_FILE] = "failed to write the CNI configuration; new pods will not start",
    [PART_SERVICES] = "failed to add a route to the services; this node cannot reach them",
    [PART_MTU] = ("failed to change the MTU of running pods; restart them, unless Keelson's agent "
                  "runs here, which changes it"),
};

/* A job for the worker. */
struct network_job {
    struct proxy_errand errand;
    struct arena arena; /* of the plan */
    struct pod_network_plan plan;
    const struct proxy_settings *settings;
    unsigned device; /* with the node's address */
    const char *folder;
    struct pod_key private_key; /* of WireGuard */
    struct pod_key public_key;
    const char *plugin_folder; /* of keelson-cni; NULL: it is not used */
    bool has_rules;            /* they were written before */
    bool was_flushed;          /* until the host ports are restored */
    enum conf_file_change file_change;
    struct kvs_error errors[PART_COUNT];
};

struct proxy_network {
    struct proxy_network_options options;
    struct pod_network nodes;
    struct kube_reflect *reflect;
    struct loop_hook hook;
    struct loop_timer look;
    struct loop_timer settle; /* collects a burst of the kernel's notifications */
    struct loop_ready *underlay;
    struct proxy_publisher publisher;
    struct pod_published published; /* what this node's annotations should say */
    unsigned mtu;
    struct network_job job;
    struct buf rules;                                          /* as last written */
    char told[PART_COUNT][sizeof((struct kvs_error *)0)->msg]; /* errors already logged */
    uint32_t again_ms;                                         /* retry delay after an error */
    bool loaded;
    bool is_due;
    bool working;
};

/* --- the worker ------------------------------------------------------------------------------- */

static void job_set(struct network_job *job)
{
    struct kvs_error *forwarding = &job->errors[PART_FORWARDING];
    struct kvs_error *bridge = &job->errors[PART_BRIDGE];

    for (int six = 0; six < 2; six++) {
        if (job->plan.pods.has[six]) {
            (void)sysctl_forward(six != 0, forwarding);
        }
    }
    if (sysctl_set(BRIDGE_FILTER, 1, bridge) == 0 && job->plan.pods.has[1]) {
        (void)sysctl_set("net/bridge/bridge-nf-call-ip6tables", 1, bridge);
    }
}

/* A node also forwards the clients of a service to the pods of other nodes. */
static void job_accept(struct network_job *job)
{
    const struct proxy_ranges *cluster = &job->settings->pods;
    struct proxy_ranges pods = job->plan.pods;

    for (int six = 0; six < 2; six++) {
        if (cluster->has[six] && kube_ip_range_has(&cluster->of[six], &pods.of[six].ip)) {
            pods.of[six] = cluster->of[six];
        }
    }
    job->errors[PART_FIREWALL].code = forward_accept(&pods, &job->errors[PART_FIREWALL]);
}

/* True if the kernel has these rules. */
static bool job_write_rules(struct network_job *job)
{
    static const char *const tables[] = {"table ip ", "table ip6 "};
    struct kvs_error *error = &job->errors[PART_RULES];
    bool stands = true;

    for (int six = 0; six < 2 && stands; six++) {
        stands = job->plan.pods.has[six]
                     ? nft_has_rules(six != 0, "pod-network", "postrouting")
                     : strstr(job->plan.rules.data, tables[six]) == NULL ||
                           nft_has_chain(six != 0, "pod-network", "postrouting");
    }
    job->was_flushed = job->was_flushed || !stands;
    error->code =
        job->has_rules && stands ? 0 : nft_run(false, false, job->plan.rules.data, NULL, error);
    return error->code == 0;
}

/* What removes our table, such as a firewall's reload, also removes the plugin's. */
static void job_restore_ports(struct network_job *job)
{
    struct kvs_error *error = &job->errors[PART_HOST_PORTS];
    char path[PATH_MAX];

    if (job->was_flushed && job->plugin_folder != NULL) {
        (void)path_format(path, sizeof path, "%s/keelson-cni", job->plugin_folder);
        error->code = program_run((const char *const[]){path, "--restore-host-ports", NULL},
                                  job->plan.config, NULL, error);
    }
    job->was_flushed = error->code != 0;
}

/* The rules guard the tunnel, so it is left alone without them. The CNI configuration comes last,
 * because it makes the node ready for pods. */
static void job_run(struct proxy_errand *errand)
{
    struct network_job *job = container_of(errand, struct network_job, errand);
    const struct pod_key *key = job->private_key.is_set ? &job->private_key : NULL;
    const struct proxy_network_settings *s = &job->settings->network;
    unsigned tunnel = 0;

    job_set(job);
    (void)service_routes_apply(s->services, s->n_services, job->device,
                               &job->errors[PART_SERVICES]);
    job_accept(job);
    if (job_write_rules(job)) {
        (void)tunnel_apply(&job->plan, key, &tunnel, &job->public_key, &job->errors[PART_TUNNEL]);
    } else if (key != NULL) {
        routes_block();
        return;
    } else if (job->plan.tunnel.device != NULL) {
        tunnel = if_nametoindex(job->plan.tunnel.device);
    }
    job_restore_ports(job);
    (void)nat_link_apply(&job->plan.pods, &job->errors[PART_NAT]);
    (void)routes_apply(job->plan.routes, job->plan.n_routes, tunnel, &job->errors[PART_ROUTES]);
    (void)conf_file_write(job->folder, FILE_NAME, job->plan.config, &job->file_change,
                          &job->errors[PART_FILE]);
    if (s->shares_mtu && job->plan.tunnel.mtu != 0) {
        (void)pod_mtu_apply(job->plan.tunnel.mtu, &job->errors[PART_MTU]);
    }
}

/* --- the loop --------------------------------------------------------------------------------- */

/* Logs each error once, and again if it changes. True if there is none. */
static bool network_tell(struct proxy_network *n)
{
    bool is_well = true;

    for (int i = 0; i < PART_COUNT; i++) {
        struct kvs_error *error = &n->job.errors[i];

        error->msg[0] = error->code == 0 ? '\0' : error->msg[0];
        if (error->code != 0 && strcmp(n->told[i], error->msg) != 0) {
            log_warn(n->options.log, part_troubles[i], LOG_STR("error", error->msg));
        }
        memcpy(n->told[i], error->msg, sizeof n->told[i]);
        is_well = is_well && (error->code == 0 || error->code == KVS_E_NOT_FOUND);
    }
    return is_well;
}

/* A key is published once the device has it, and stays while the device is being repaired. */
static void network_publish(struct proxy_network *n)
{
    const struct pod_published *now = pod_network_published(&n->nodes);

    if (now == NULL) {
        return;
    }
    n->published.key =
        n->job.private_key.is_set && !n->job.public_key.is_set ? now->key : n->job.public_key;
    if (n->options.settings->network.shares_mtu) {
        n->published.mtu = n->mtu >= POD_MTU_MIN && n->mtu <= POD_MTU_MAX ? n->mtu : now->mtu;
    }
    if (!pod_published_equal(now, &n->published)) {
        proxy_publisher_send(&n->publisher, &n->published, loop_now_ms(n->options.loop));
    }
}

static void network_done(struct proxy_errand *errand)
{
    struct proxy_network *n = container_of(errand, struct proxy_network, job.errand);
    bool is_well = network_tell(n);

    n->working = false;
    network_publish(n);
    buf_clear(&n->rules);
    if (n->job.errors[PART_RULES].code == 0) {
        buf_append_view(&n->rules, n->job.plan.rules);
    }
    if (n->job.file_change == CONF_FILE_REPAIRED) {
        log_warn(n->options.log,
                 "replaced a CNI configuration that was not valid JSON; added plugins are lost",
                 LOG_STR("folder", n->options.folder), LOG_STR("file", FILE_NAME));
    } else if (n->job.file_change == CONF_FILE_WRITTEN) {
        log_info(n->options.log, "wrote the CNI configuration of the pod network",
                 LOG_STR("folder", n->options.folder), LOG_STR("file", FILE_NAME),
                 LOG_U64("routes", n->job.plan.n_routes));
    }
    is_well = is_well && n->publisher.request == NULL; /* it may fail */
    n->again_ms =
        is_well ? AGAIN_LEAST_MS : backoff_next(n->again_ms, AGAIN_LEAST_MS, n->options.sync_ms);
    loop_timer_start(&n->look, is_well ? n->options.sync_ms : n->again_ms);
    arena_reset(&n->job.arena);
    loop_hook_mark(&n->hook);
}

/* Reads the MTU and the subnets of this node's addresses. While an address is missing, as during a
 * DHCP renewal, the last MTU stays. */
static void network_inspect(struct proxy_network *n)
{
    struct proxy_ranges *subnets = &n->published.subnets;
    uint64_t bridge_filter;
    struct kvs_error error;

    *subnets = (struct proxy_ranges){0};
    for (int six = 1; six >= 0; six--) {
        const struct kube_ip *address = pod_network_address(&n->nodes, six != 0);
        struct underlay found;

        if (address == NULL || !underlay_find(address, &found)) {
            continue;
        }
        if ((six != 0) == pod_network_is_over_six(&n->nodes)) {
            n->mtu = found.mtu;
            n->job.device = found.index;
        }
        if (n->options.settings->network.mode == POD_NETWORK_AUTO) {
            subnets->of[six] = (struct kube_ip_range){*address, found.bits};
            subnets->has[six] = true;
        }
    }
    n->nodes.lacks_bridge_filter = sysctl_get(BRIDGE_FILTER, &bridge_filter, &error) != 0;
}

static bool folder_has(const char *folder, const char *program)
{
    char path[PATH_MAX];

    (void)path_format(path, sizeof path, "%s/%s", folder, program);
    return access(path, X_OK) == 0;
}

/* The folder of keelson-cni; NULL if it is not to be used.
 * Runtimes load plugins from one directory, which always has `loopback`. In ipvs mode, service
 * addresses are local to the node, and only portmap's rules avoid taking their ports. */
static const char *network_find_plugin(const char *given, struct kvs_error *error)
{
    static const char *const folders[] = {"/opt/cni/bin", "/usr/lib/cni", "/usr/libexec/cni"};
    bool is_ipvs = if_nametoindex("kube-ipvs0") != 0;
    const char *folder = given;
    bool has_plugin;

    for (size_t i = 0; i < ARRAY_LEN(folders) && folder == NULL; i++) {
        folder = folder_has(folders[i], "loopback") ? folders[i] : NULL;
    }
    has_plugin = folder != NULL && !is_ipvs && folder_has(folder, "keelson-cni");
    if (given != NULL && !has_plugin && !folder_has(given, "bridge")) {
        error_set(error, KVS_E_UNAVAILABLE, "%s needs %sbridge, host-local and portmap", given,
                  is_ipvs ? "in ipvs mode: " : "keelson-cni, or ");
    }
    return has_plugin ? folder : NULL;
}

static void network_work(struct loop_hook *hook)
{
    struct proxy_network *n = container_of(hook, struct proxy_network, hook);
    struct network_job *job = &n->job;

    if (!n->loaded || n->working || (!n->is_due && !n->nodes.is_dirty)) {
        return;
    }
    n->is_due = false;
    memset(job->errors, 0, sizeof job->errors);
    job->plugin_folder =
        network_find_plugin(n->options.settings->network.plugin_folder, &job->errors[PART_PLUGINS]);
    n->nodes.has_plugin = job->plugin_folder != NULL;
    network_inspect(n);
    job->plan = pod_network_plan(&n->nodes, n->mtu, &job->arena);
    if (job->plan.config.len == 0) {
        log_info(n->options.log,
                 "waiting for the controller manager to assign a pod CIDR to this node",
                 LOG_STR("node", n->options.node));
    } else {
        job->file_change = CONF_FILE_SAME;
        job->has_rules = view_equal(buf_view(&n->rules), job->plan.rules);
        n->working = true;
        proxy_worker_do(n->options.worker, &job->errand);
    }
}

static void network_look(struct loop_timer *timer)
{
    struct proxy_network *n = container_of(timer, struct proxy_network, look);

    n->is_due = true;
    loop_hook_mark(&n->hook);
}

static void network_settled(struct loop_timer *timer)
{
    network_look(&container_of(timer, struct proxy_network, settle)->look);
}

static void network_notified(void *ctx)
{
    struct proxy_network *n = ctx;

    if (underlay_has_changed(n->underlay) && !n->settle.active) {
        loop_timer_start(&n->settle, SETTLE_MS);
    }
}

/* --- watching --------------------------------------------------------------------------------- */

static void nodes_reset(void *ctx)
{
    pod_network_list(&((struct proxy_network *)ctx)->nodes);
}

static int nodes_put(void *ctx, const struct kube_reflect_object *o)
{
    pod_network_put(&((struct proxy_network *)ctx)->nodes, o->key, o->root);
    return 0;
}

static int nodes_deleted(void *ctx, const struct kube_reflect_object *o)
{
    pod_network_remove(&((struct proxy_network *)ctx)->nodes, o->key);
    return 0;
}

static void nodes_loaded(void *ctx, uint64_t revision)
{
    struct proxy_network *n = ctx;

    (void)revision;
    n->loaded = true;
    pod_network_listed(&n->nodes);
}

static void nodes_progress(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static void nodes_wake(void *ctx)
{
    loop_hook_mark(&((struct proxy_network *)ctx)->hook);
}

static const struct kube_reflect_ops nodes_ops = {.reset = nodes_reset,
                                                  .put = nodes_put,
                                                  .loaded = nodes_loaded,
                                                  .changed = nodes_put,
                                                  .deleted = nodes_deleted,
                                                  .progress = nodes_progress,
                                                  .wake = nodes_wake};

/* --- life cycle ------------------------------------------------------------------------------- */

static void network_free(struct proxy_network *n)
{
    loop_ready_close(n->underlay);
    proxy_publisher_fini(&n->publisher);
    arena_fini(&n->job.arena);
    buf_fini(&n->rules);
    pod_network_fini(&n->nodes);
    kvs_free(n);
}

int proxy_network_open(const struct proxy_network_options *options,
                       struct proxy_network **ret_network,
                       struct kvs_error *error)
{
    const struct proxy_network_settings *settings = &options->settings->network;
    struct proxy_network *n = kvs_calloc(1, sizeof *n);
    int err;

    n->options = *options;
    n->job.errand = (struct proxy_errand){.run = job_run, .done = network_done};
    n->job.folder = options->folder;
    n->job.settings = options->settings;
    n->again_ms = AGAIN_LEAST_MS;
    arena_init(&n->job.arena, 0);
    buf_init(&n->rules);
    pod_network_init(&n->nodes, options->settings, options->node);
    n->publisher = (struct proxy_publisher){
        .https = options->https, .log = options->log, .node = options->node};
    err = settings->mode == POD_NETWORK_WIREGUARD
              ? wireguard_prepare(settings->key_folder, &n->job.private_key, error)
              : 0;
    if (err != 0) {
        routes_block();
    }
    err = err != 0 ? err : underlay_watch(options->loop, network_notified, n, &n->underlay);
    if (err != 0) {
        network_free(n);
        return err;
    }
    must(kube_reflect_open(options->loop, options->log, options->https,
                           kube_resource_find(view_str(""), view_str("v1"), view_str("nodes")),
                           NULL, &nodes_ops, n, &n->reflect));
    loop_hook_init(options->loop, &n->hook, LOOP_PHASE_WORK, network_work);
    loop_timer_init(options->loop, &n->look, network_look);
    loop_timer_init(options->loop, &n->settle, network_settled);
    *ret_network = n;
    return 0;
}

void proxy_network_close(struct proxy_network *n)
{
    if (n != NULL) {
        kube_reflect_close(n->reflect);
        loop_timer_stop(&n->look);
        loop_timer_stop(&n->settle);
        loop_hook_fini(&n->hook);
        network_free(n);
    }
}
