#include "kube/node/proxy/driver/network.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/storage/client/reflect.h"
#include "kube/node/proxy/driver/conf_file.h"
#include "kube/node/proxy/driver/forward.h"
#include "kube/node/proxy/driver/nft.h"
#include "kube/node/proxy/driver/routes.h"
#include "kube/node/proxy/driver/sysctl.h"
#include "kube/node/proxy/pod_network.h"

#define FILE_NAME "10-pods.conflist"

enum { AGAIN_LEAST_MS = 500 };

enum part {
    PART_FORWARDING,
    PART_BRIDGE,
    PART_FIREWALL,
    PART_ROUTES,
    PART_RULES,
    PART_FILE,
    PART_COUNT
};

static const char *const part_troubles[PART_COUNT] = {
    [PART_FORWARDING] = "pods cannot reach other nodes: set net.ipv4.ip_forward=1",
    [PART_BRIDGE] = "services may not work between pods of this node: load br_netfilter",
    [PART_FIREWALL] =
        "failed to allow pod traffic in the iptables FORWARD chain, which drops it by default",
    [PART_ROUTES] = "no route to the pods of another node; do the nodes share a subnet?",
    [PART_RULES] = "failed to write masquerading rules; pods cannot leave the cluster",
    [PART_FILE] = "failed to write the CNI configuration; new pods will not start",
};

/* A job for the worker. */
struct network_job {
    struct proxy_errand errand;
    struct arena arena; /* of the plan */
    struct pod_network_plan plan;
    const char *folder;
    bool has_rules; /* they were written before */
    bool changed_file;
    struct kvs_error errors[PART_COUNT];
};

struct proxy_network {
    struct proxy_network_options options;
    struct pod_network nodes;
    struct kube_reflect *reflect;
    struct loop_hook hook;
    struct loop_timer look;
    struct network_job job;
    struct buf rules;                                          /* as last written */
    char told[PART_COUNT][sizeof((struct kvs_error *)0)->msg]; /* errors already logged */
    uint32_t again_ms;                                         /* retry delay after an error */
    bool loaded;
    bool is_due;
    bool working;
};

/* --- the worker ------------------------------------------------------------------------------- */

static bool plan_has_six(const struct network_job *job)
{
    return memmem(job->plan.rules.data, job->plan.rules.len, "table ip6 ", 10) != NULL;
}

static void job_set(struct network_job *job)
{
    struct kvs_error *forwarding = &job->errors[PART_FORWARDING];
    struct kvs_error *bridge = &job->errors[PART_BRIDGE];

    if (sysctl_set("net/ipv4/ip_forward", 1, forwarding) == 0 && plan_has_six(job)) {
        (void)sysctl_set("net/ipv6/conf/all/forwarding", 1, forwarding);
    }
    if (sysctl_set("net/bridge/bridge-nf-call-iptables", 1, bridge) == 0 && plan_has_six(job)) {
        (void)sysctl_set("net/bridge/bridge-nf-call-ip6tables", 1, bridge);
    }
}

static void job_write_rules(struct network_job *job)
{
    const char *look = plan_has_six(job) ? "list chain ip6 pod-network postrouting"
                                         : "list chain ip pod-network postrouting";
    struct kvs_error *error = &job->errors[PART_RULES];

    if (!job->has_rules || nft_run(false, false, look, NULL, error) != 0) {
        error->code = nft_run(false, false, job->plan.rules.data, NULL, error);
    }
}

/* The CNI configuration comes last, because it makes the node ready for pods. */
static void job_run(struct proxy_errand *errand)
{
    struct network_job *job = container_of(errand, struct network_job, errand);

    job_set(job);
    job->errors[PART_FIREWALL].code = forward_accept(&job->plan.pods, &job->errors[PART_FIREWALL]);
    (void)routes_apply(job->plan.routes, job->plan.n_routes, &job->errors[PART_ROUTES]);
    job_write_rules(job);
    (void)conf_file_write(job->folder, FILE_NAME, job->plan.config, &job->changed_file,
                          &job->errors[PART_FILE]);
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

static void network_done(struct proxy_errand *errand)
{
    struct proxy_network *n = container_of(errand, struct proxy_network, job.errand);
    bool is_well = network_tell(n);

    n->working = false;
    buf_clear(&n->rules);
    if (n->job.errors[PART_RULES].code == 0) {
        buf_append_view(&n->rules, n->job.plan.rules);
    }
    if (n->job.changed_file) {
        log_info(n->options.log, "wrote the CNI configuration of the pod network",
                 LOG_STR("folder", n->options.folder), LOG_STR("file", FILE_NAME),
                 LOG_U64("routes", n->job.plan.n_routes));
    }
    n->again_ms = is_well ? AGAIN_LEAST_MS : n->again_ms * 2;
    loop_timer_start(&n->look, is_well || n->again_ms > n->options.sync_ms ? n->options.sync_ms
                                                                           : n->again_ms);
    arena_reset(&n->job.arena);
    loop_hook_mark(&n->hook);
}

/* The MTU of the interface with this address; 0 if there is none. Ignores the loopback. */
static unsigned network_mtu(const struct kube_ip *address)
{
    struct ifreq request = {0};
    struct ifaddrs *all = NULL;
    int s = address == NULL || getifaddrs(&all) != 0 ? -1 : socket(AF_INET, SOCK_DGRAM, 0);

    for (const struct ifaddrs *i = s < 0 ? NULL : all; i != NULL; i = i->ifa_next) {
        const void *bytes =
            i->ifa_addr == NULL || (i->ifa_flags & IFF_LOOPBACK) != 0 ? NULL
            : i->ifa_addr->sa_family == AF_INET
                ? (const void *)&((const struct sockaddr_in *)(void *)i->ifa_addr)->sin_addr
            : i->ifa_addr->sa_family == AF_INET6
                ? &((const struct sockaddr_in6 *)(void *)i->ifa_addr)->sin6_addr
                : NULL;

        if (bytes != NULL && (i->ifa_addr->sa_family == AF_INET) == address->is_four &&
            memcmp(bytes, address->bytes + (address->is_four ? 12 : 0),
                   address->is_four ? 4 : KUBE_IP_BYTES) == 0) {
            (void)snprintf(request.ifr_name, sizeof request.ifr_name, "%s", i->ifa_name);
        }
    }
    if (request.ifr_name[0] == '\0' || ioctl(s, SIOCGIFMTU, &request) != 0) {
        request.ifr_mtu = 0;
    }
    if (s >= 0) {
        (void)close(s);
    }
    if (all != NULL) {
        freeifaddrs(all);
    }
    return (unsigned)request.ifr_mtu;
}

/* Runtimes load plugins from one directory, which always has `loopback`. In ipvs mode, service
 * addresses are local to the node, and only portmap's rules avoid taking their ports. */
static bool network_has_plugin(void)
{
    static const char *const folders[] = {"/opt/cni/bin", "/usr/lib/cni", "/usr/libexec/cni"};
    char path[64];

    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        (void)snprintf(path, sizeof path, "%s/loopback", folders[i]);
        if (access(path, X_OK) == 0) {
            (void)snprintf(path, sizeof path, "%s/keelson-cni", folders[i]);
            return access(path, X_OK) == 0 && if_nametoindex("kube-ipvs0") == 0;
        }
    }
    return false;
}

static void network_work(struct loop_hook *hook)
{
    struct proxy_network *n = container_of(hook, struct proxy_network, hook);
    struct network_job *job = &n->job;
    const struct kube_ip *address = pod_network_address(&n->nodes, false);

    if (!n->loaded || n->working || (!n->is_due && !n->nodes.is_dirty)) {
        return;
    }
    n->is_due = false;
    n->nodes.has_plugin = network_has_plugin();
    address = address != NULL ? address : pod_network_address(&n->nodes, true);
    if (pod_network_plan(&n->nodes, network_mtu(address), &job->arena, &job->plan) != 0) {
        loop_timer_start(&n->look, AGAIN_LEAST_MS);
    } else if (job->plan.config.len == 0) {
        log_info(n->options.log,
                 "waiting for the controller manager to assign a pod CIDR to this node",
                 LOG_STR("node", n->options.node));
    } else {
        memset(job->errors, 0, sizeof job->errors);
        job->changed_file = false;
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

/* --- watching --------------------------------------------------------------------------------- */

static void nodes_reset(void *ctx)
{
    pod_network_list(&((struct proxy_network *)ctx)->nodes);
}

static int nodes_put(void *ctx, const struct kube_reflect_object *o)
{
    return pod_network_put(&((struct proxy_network *)ctx)->nodes, o->key, o->root);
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
    arena_fini(&n->job.arena);
    buf_fini(&n->rules);
    pod_network_fini(&n->nodes);
    kvs_free(n);
}

int proxy_network_open(const struct proxy_network_options *options,
                       struct proxy_network **ret_network)
{
    struct proxy_network *n = kvs_calloc(1, sizeof *n);
    int err;

    if (n == NULL) {
        return KVS_E_NOMEM;
    }
    n->options = *options;
    n->job.errand = (struct proxy_errand){.run = job_run, .done = network_done};
    n->job.folder = options->folder;
    n->again_ms = AGAIN_LEAST_MS;
    arena_init(&n->job.arena, 0);
    buf_init(&n->rules);
    pod_network_init(&n->nodes, options->settings, options->node);
    err = kube_reflect_open(options->loop, options->log, options->https,
                            kube_resource_find(view_str(""), view_str("v1"), view_str("nodes")),
                            NULL, &nodes_ops, n, &n->reflect);
    if (err != 0) {
        network_free(n);
        return err;
    }
    loop_hook_init(options->loop, &n->hook, LOOP_PHASE_WORK, network_work);
    loop_timer_init(options->loop, &n->look, network_look);
    *ret_network = n;
    return 0;
}

void proxy_network_close(struct proxy_network *n)
{
    if (n != NULL) {
        kube_reflect_close(n->reflect);
        loop_timer_stop(&n->look);
        loop_hook_fini(&n->hook);
        network_free(n);
    }
}

void proxy_network_clean(void)
{
    static const char *const scripts[] = {
        "add table ip pod-network\ndelete table ip pod-network",
        "add table ip6 pod-network\ndelete table ip6 pod-network"};
    struct kvs_error error;

    forward_clean();
    (void)routes_apply(NULL, 0, &error);
    for (int six = 0; six < 2; six++) {
        if (nft_run(six != 0, false, scripts[six], NULL, &error) != 0) {
            return; /* without nftables there is nothing of ours */
        }
    }
}
