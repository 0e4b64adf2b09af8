#include "kube/node/proxy/driver/driver.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/backoff.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/node/proxy/driver/conntrack.h"
#include "kube/node/proxy/driver/driver_int.h"
#include "kube/node/proxy/driver/localhost_counter.h"
#include "kube/object/json/source.h"
#include "kube/object/meta/balanced.h"

enum { PAUSE_LEAST_MS = 500, PAUSE_MOST_MS = 30000 };

/* In fallback order, for when the requested mode does not work. */
static const struct proxy_kernel_ops *const driver_modes[] = {
    &proxy_kernel_iptables, &proxy_kernel_nftables, &proxy_kernel_userspace, &proxy_kernel_ipvs};

/* --- writing ---------------------------------------------------------------------------------- */

static void job_run(struct proxy_errand *errand)
{
    struct proxy_job *job = container_of(errand, struct proxy_job, errand);
    uint64_t began_ns = clock_ns(clock_system());

    job->status = 0;
    job->error.msg[0] = '\0';
    if (job->looks && !job->ops->stands(job->kernel, &job->error)) {
        job->status = KVS_E_NOT_FOUND;
    }
    for (int six = 0; six < 2 && job->status == 0 && !job->looks; six++) {
        if (job->scripts[six].len > 0) {
            job->status = job->ops->run(job->kernel, six != 0, (const char *)job->scripts[six].data,
                                        &job->error);
        }
    }
    job->took_ns = clock_ns(clock_system()) - began_ns;
    job->n_forgotten = 0;
    if (job->status == 0 && job->flows->n > 0 && !job->looks) {
        job->flows_status = conntrack_clean(job->flows, IPPROTO_UDP, &job->n_forgotten);
    }
    for (size_t i = 0; job->is_first && job->status == 0 && i < ARRAY_LEN(driver_modes); i++) {
        driver_modes[i]->clean(job->ops->mode); /* the node may have used another mode before */
    }
}

/* The kernel's state is unknown or lost: rewrite everything. */
static void driver_restart(struct proxy_driver *d)
{
    proxy_world_forget(&d->world);
    d->has_begun = false;
}

static void driver_failed(struct proxy_driver *d, const char *why)
{
    log_error(d->options.log, "failed to write rules; retrying with a full rewrite",
              LOG_STR("mode", d->ops->mode->name), LOG_STR("error", why),
              LOG_DURATION("pause", (uint64_t)d->pause_ms * 1000000));
    d->n_failures++;
    d->afresh = !d->has_begun;
    driver_restart(d);
    loop_timer_start(&d->pause, d->pause_ms);
    d->pause_ms = backoff_next(d->pause_ms, PAUSE_LEAST_MS, PAUSE_MOST_MS);
}

/* Called after the rules are written, so that no traffic arrives before it can be handled. */
static void driver_announce(struct proxy_driver *d)
{
    BUF(ips);

    proxy_world_announced(&d->world, &ips);
    proxy_announcer_set(d->announcer, (const void *)ips.data, ips.len / sizeof(struct kube_ip));
}

/* Call when the kernel's rules match the last script. */
static void driver_settle(struct proxy_driver *d)
{
    const struct clock *clock = loop_clock(d->options.loop);

    if (d->ops->written != NULL) {
        d->ops->written(d->kernel);
    }
    proxy_world_written(&d->world);
    proxy_balancers_update(&d->balancers, &d->world);
    driver_announce(d);
    proxy_latency_end(&d->latency, clock->wall_ns(clock->ctx));
    d->waiting_since = proxy_world_is_dirty(&d->world) ? loop_now_ms(d->options.loop) : 0;
}

static void driver_become_ready(struct proxy_driver *d)
{
    d->is_ready = true;
    if (d->options.ready != NULL) {
        d->options.ready(d->options.ctx);
    }
}

static void driver_written(struct proxy_driver *d)
{
    const struct clock *clock = loop_clock(d->options.loop);

    if (d->job.flows_status != 0) {
        log_warn(d->options.log, "failed to remove stale UDP conntrack entries",
                 LOG_STR("error", kvs_strerror(d->job.flows_status)));
    }
    driver_settle(d);
    metrics_observe_ns(&d->sync, d->job.took_ns);
    d->synced_wall_ns = clock->wall_ns(clock->ctx);
    d->has_begun = true;
    d->afresh = false;
    d->pause_ms = PAUSE_LEAST_MS;
    if (d->options.min_sync_ms > 0) {
        loop_timer_start(&d->pause, d->options.min_sync_ms);
    }
    if (!d->is_ready) {
        log_info(d->options.log, "rules of all services are in place",
                 LOG_STR("mode", d->ops->mode->name),
                 LOG_U64("services", d->world.objects[PROXY_SERVICES].count),
                 LOG_DURATION("took", d->job.took_ns));
        driver_become_ready(d);
    }
}

static void job_done(struct proxy_errand *errand)
{
    struct proxy_driver *d = container_of(errand, struct proxy_driver, job.errand);

    d->working = false;
    if (d->job.looks && d->job.status != 0) {
        log_warn(d->options.log,
                 d->job.error.msg[0] != '\0'
                     ? d->job.error.msg
                     : "rules were removed by another program; restoring them",
                 LOG_STR("mode", d->ops->mode->name));
        driver_restart(d);
    } else if (d->job.status != 0) {
        driver_failed(d, d->job.error.msg);
    } else if (!d->job.looks) {
        driver_written(d);
    }
    loop_hook_mark(&d->hook);
}

static void driver_submit(struct proxy_driver *d, bool looks)
{
    d->job.ops = d->ops;
    d->job.kernel = d->kernel;
    d->job.looks = looks;
    d->job.flows = &d->world.flows;
    d->job.flows_status = 0;
    d->job.is_first = !d->is_ready;
    d->job.errand = (struct proxy_errand){.run = job_run, .done = job_done};
    d->working = true;
    proxy_worker_do(&d->worker, &d->job.errand);
}

/* Lets the mode process its part of the scripts, and NUL-terminates them. */
static int driver_prepare(struct proxy_driver *d)
{
    int err = 0;

    for (int six = 0; six < 2 && err == 0; six++) {
        struct buf *script = &d->job.scripts[six];

        if (script->len > 0 && d->ops->prepare != NULL) {
            err = d->ops->prepare(d->kernel, six != 0, script, &d->job.error);
        }
        if (script->len > 0) {
            buf_append_u8(script, '\0');
        }
    }
    return err;
}

/* Builds scripts for the changes, or for everything if nothing is written yet. */
static int driver_script(struct proxy_driver *d, struct arena *arena)
{
    struct proxy_found found[2] = {{.remove_all = d->afresh}, {.remove_all = d->afresh}};
    int err = 0;

    buf_clear(&d->job.scripts[0]);
    buf_clear(&d->job.scripts[1]);
    if (!d->has_begun) { /* also after a failure: the counter may have been deleted */
        d->settings.counts_localhost = d->ops == &proxy_kernel_iptables &&
                                       !d->settings.no_localhost_node_ports &&
                                       localhost_counter_prepare();
    }
    for (int six = 0; six < 2 && err == 0 && !d->has_begun && !d->afresh; six++) {
        if (six == 0 || d->ops->has_six(d->kernel)) {
            err = d->ops->find(d->kernel, six != 0, arena, &found[six]);
        }
    }
    if (err == 0) {
        proxy_world_script(&d->world, d->has_begun ? NULL : found, d->job.scripts);
    }
    if (!d->ops->has_six(d->kernel)) {
        buf_clear(&d->job.scripts[1]);
    }
    return err == 0 ? driver_prepare(d) : err;
}

/* In NodeCIDR mode, writing waits for this node's pod CIDR. A new CIDR rewrites all rules. */
static bool driver_knows_pods(struct proxy_driver *d)
{
    struct proxy_settings *s = &d->settings;

    if (!d->options.has_pods_of_node || d->working) {
        return true;
    }
    if (!proxy_ranges_equal(&s->pods, &d->ranges)) {
        s->pods = d->ranges;
        driver_restart(d);
    }
    return s->pods.has[0] || s->pods.has[1];
}

static bool driver_may_write(const struct proxy_driver *d)
{
    return d->feeds[PROXY_SERVICES].loaded && d->feeds[PROXY_SLICES].loaded && !d->working &&
           !d->pause.active && (!d->has_begun || proxy_world_is_dirty(&d->world));
}

static void driver_work(struct loop_hook *hook)
{
    struct proxy_driver *d = container_of(hook, struct proxy_driver, hook);
    ARENA(arena);
    int err;

    if (d->settings.no_services && !d->is_ready) {
        driver_become_ready(d);
    }
    if (!driver_knows_pods(d) || !driver_may_write(d)) {
        return;
    }
    err = driver_script(d, &arena);
    proxy_latency_begin(&d->latency);
    if (err != 0) {
        driver_failed(d, kvs_strerror(err));
    } else if (d->job.scripts[0].len + d->job.scripts[1].len > 0 || d->world.flows.n > 0) {
        driver_submit(d, false); /* an endpoint without rules may still have had flows */
    } else {
        driver_settle(d); /* a change that changes no rule */
        if (proxy_world_is_dirty(&d->world)) {
            loop_hook_mark(&d->hook);
        }
    }
}

static void driver_pause_over(struct loop_timer *timer)
{
    loop_hook_mark(&container_of(timer, struct proxy_driver, pause)->hook);
}

static void driver_look(struct loop_timer *timer)
{
    struct proxy_driver *d = container_of(timer, struct proxy_driver, look);

    if (d->has_begun && !d->working) {
        driver_submit(d, true);
    }
}

/* --- watches ---------------------------------------------------------------------------------- */

static void driver_changed(struct proxy_feed *f)
{
    struct proxy_driver *d = f->driver;
    const struct clock *clock = loop_clock(d->options.loop);

    d->n_changes[f->kind]++;
    d->queued_wall_ns = clock->wall_ns(clock->ctx);
    if (d->waiting_since == 0) {
        d->waiting_since = loop_now_ms(d->options.loop);
    }
}

static void feed_reset(void *ctx)
{
    struct proxy_feed *f = ctx;

    proxy_world_list(&f->driver->world, f->kind);
}

static int feed_put(void *ctx, const struct kube_reflect_object *o)
{
    struct proxy_feed *f = ctx;

    driver_changed(f);
    proxy_world_put(&f->driver->world, f->kind, o->key, o->root);
    return 0;
}

/* Only watch events count towards latency; listed objects do not. */
static int feed_changed(void *ctx, const struct kube_reflect_object *o)
{
    struct proxy_feed *f = ctx;

    if (f->kind == PROXY_SLICES) {
        proxy_latency_note(&f->driver->latency, o->root);
    }
    return feed_put(ctx, o);
}

static int feed_deleted(void *ctx, const struct kube_reflect_object *o)
{
    struct proxy_feed *f = ctx;

    driver_changed(f);
    proxy_world_remove(&f->driver->world, f->kind, o->key);
    return 0;
}

static void feed_loaded(void *ctx, uint64_t revision)
{
    struct proxy_feed *f = ctx;

    (void)revision;
    f->loaded = true;
    proxy_world_listed(&f->driver->world, f->kind);
}

static void feed_progress(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static void feed_wake(void *ctx)
{
    loop_hook_mark(&((struct proxy_feed *)ctx)->driver->hook);
}

static const struct kube_reflect_ops feed_ops = {.reset = feed_reset,
                                                 .put = feed_put,
                                                 .loaded = feed_loaded,
                                                 .changed = feed_changed,
                                                 .deleted = feed_deleted,
                                                 .progress = feed_progress,
                                                 .wake = feed_wake};

static void node_reset(void *ctx)
{
    (void)ctx;
}

static bool node_leaves(yyjson_val *object)
{
    SOURCE_EACH(taint, yyjson_ptr_get(object, "/spec/taints")) {
        if (yyjson_equals_str(yyjson_obj_get(taint, "key"), "ToBeDeletedByClusterAutoscaler")) {
            return true;
        }
    }
    return yyjson_ptr_get(object, "/metadata/deletionTimestamp") != NULL;
}

static int node_put(void *ctx, const struct kube_reflect_object *o)
{
    struct proxy_feed *f = ctx;
    yyjson_val *labels = yyjson_ptr_get(o->root, "/metadata/labels");
    yyjson_val *zone = yyjson_obj_get(labels, "topology.kubernetes.io/zone");

    f->driver->node_leaves = node_leaves(o->root);
    proxy_ranges_read(o->root, &f->driver->ranges);
    if (f->driver->policies != NULL) {
        proxy_policies_set_node(f->driver->policies, o->root);
    }
    proxy_world_set_host_ports(&f->driver->world,
                               f->driver->settings.has_host_ports &&
                                   yyjson_obj_get(labels, KUBE_NOT_BALANCED_LABEL) == NULL);
    proxy_world_set_zone(&f->driver->world,
                         view_make(yyjson_is_str(zone) ? yyjson_get_str(zone) : "",
                                   yyjson_is_str(zone) ? yyjson_get_len(zone) : 0));
    return 0;
}

static int node_deleted(void *ctx, const struct kube_reflect_object *o)
{
    (void)ctx;
    (void)o;
    return 0;
}

static void node_loaded(void *ctx, uint64_t revision)
{
    struct proxy_feed *f = ctx;

    (void)revision;
    f->loaded = true;
    if (f->driver->policies != NULL) {
        proxy_policies_see_nodes_loaded(f->driver->policies);
    }
}

static const struct kube_reflect_ops node_ops = {.reset = node_reset,
                                                 .put = node_put,
                                                 .loaded = node_loaded,
                                                 .changed = node_put,
                                                 .deleted = node_deleted,
                                                 .progress = feed_progress,
                                                 .wake = feed_wake};

static void driver_follow(struct proxy_driver *d)
{
    /* Skip headless services, which need no rules, and those of other proxies. */
    static const char ours[] = "labelSelector=%21service.kubernetes.io%2Fheadless%2C"
                               "%21service.kubernetes.io%2Fservice-proxy-name";
    char this_node[320];
    const struct {
        const char *group;
        const char *plural;
        const char *query;
        const struct kube_reflect_ops *ops;
    } all[] = {{"", "services", ours, &feed_ops},
               {"discovery.k8s.io", "endpointslices", ours, &feed_ops},
               {"", "nodes", this_node, &node_ops}};

    (void)snprintf(this_node, sizeof this_node, "fieldSelector=metadata.name%%3D%s", d->node);
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        if (d->settings.no_services && all[i].ops == &feed_ops) {
            continue;
        }
        d->feeds[i] = (struct proxy_feed){.driver = d, .kind = (enum proxy_kind)i};
        must(kube_reflect_open(
            d->options.loop, d->options.log, d->https,
            kube_resource_find(view_str(all[i].group), view_str("v1"), view_str(all[i].plural)),
            all[i].query, all[i].ops, &d->feeds[i], &d->feeds[i].reflect));
    }
}

/* Opens the parts that have their own watches. */
static int driver_open_parts(struct proxy_driver *d, struct kvs_error *error)
{
    const struct proxy_policies_options policies = {.loop = d->options.loop,
                                                    .log = d->options.log,
                                                    .https = d->https,
                                                    .worker = &d->worker,
                                                    .node = d->node,
                                                    .sync_ms = d->options.sync_ms,
                                                    .has_output = d->ops->mode == &proxy_ipvs};
    const struct proxy_network_options network = {.loop = d->options.loop,
                                                  .log = d->options.log,
                                                  .https = d->https,
                                                  .worker = &d->worker,
                                                  .settings = d->options.settings,
                                                  .node = d->node,
                                                  .folder = d->options.cni_folder,
                                                  .sync_ms = d->options.sync_ms};

    if (d->settings.no_policies) {
        proxy_policies_clean();
    } else {
        d->policies = proxy_policies_open(&policies);
    }
    return network.folder == NULL ? 0 : proxy_network_open(&network, &d->network, error);
}

/* --- choosing a mode -------------------------------------------------------------------------- */

static int
driver_try(struct proxy_driver *d, const struct proxy_kernel_ops *ops, struct kvs_error *error)
{
    const struct proxy_kernel_options options = {
        .loop = d->options.loop, .log = d->options.log, .settings = &d->settings};
    int err = ops->open(&options, &d->kernel, error);

    if (err == 0) {
        d->ops = ops;
        if (!ops->has_six(d->kernel)) {
            log_warn(d->options.log,
                     "IPv6 rules are not supported by the kernel; IPv6 services will not work",
                     LOG_STR("mode", ops->mode->name));
        }
    } else {
        log_warn(d->options.log, "proxy mode does not work on this machine; trying another one",
                 LOG_STR("mode", ops->mode->name), LOG_STR("error", error->msg));
    }
    return err;
}

static const struct proxy_kernel_ops *mode_named(const char *name)
{
    for (size_t i = 0; name != NULL && i < ARRAY_LEN(driver_modes); i++) {
        if (strcmp(driver_modes[i]->mode->name, name) == 0) {
            return driver_modes[i];
        }
    }
    return NULL;
}

bool proxy_driver_has_mode(const char *name)
{
    return mode_named(name) != NULL;
}

static int driver_choose(struct proxy_driver *d, struct kvs_error *error)
{
    const struct proxy_kernel_ops *first = mode_named(d->options.mode);
    int err;

    err = first != NULL ? driver_try(d, first, error) : KVS_E_UNAVAILABLE;
    for (size_t i = 0; i < ARRAY_LEN(driver_modes) && err != 0; i++) {
        if (driver_modes[i] != first) {
            err = driver_try(d, driver_modes[i], error);
        }
    }
    return err;
}

/* --- life cycle ------------------------------------------------------------------------------- */

static void driver_free(struct proxy_driver *d)
{
    if (d->kernel != NULL) {
        d->ops->close(d->kernel);
    }
    buf_fini(&d->job.scripts[0]);
    buf_fini(&d->job.scripts[1]);
    proxy_latency_fini(&d->latency);
    proxy_world_fini(&d->world);
    kvs_free(d);
}

static void driver_unfollow(struct proxy_driver *d)
{
    for (size_t i = 0; i < ARRAY_LEN(d->feeds); i++) {
        kube_reflect_close(d->feeds[i].reflect);
    }
    proxy_network_close(d->network);
    proxy_policies_close(d->policies);
    kube_https_close(d->https);
    proxy_balancers_fini(&d->balancers);
    proxy_announcer_close(d->announcer);
    loop_timer_stop(&d->pause);
    loop_timer_stop(&d->look);
    loop_hook_fini(&d->hook);
}

int proxy_driver_open(const struct proxy_driver_options *options,
                      struct proxy_driver **ret_driver,
                      struct kvs_error *error)
{
    struct proxy_driver *d = kvs_calloc(1, sizeof *d);
    int err;

    d->options = *options;
    d->settings = *options->settings;
    d->pause_ms = PAUSE_LEAST_MS;
    (void)snprintf(d->node, sizeof d->node, "%s", options->node);
    proxy_latency_init(&d->latency);
    buf_init(&d->job.scripts[0]);
    buf_init(&d->job.scripts[1]);
    err = driver_choose(d, error);
    proxy_world_init(&d->world, err == 0 ? d->ops->mode : NULL, &d->settings, d->node);
    if (err != 0) {
        driver_free(d);
        return err;
    }
    proxy_balancers_init(&d->balancers, options->loop, options->log, options->front);
    proxy_worker_init(&d->worker, options->loop);
    loop_hook_init(options->loop, &d->hook, LOOP_PHASE_WORK, driver_work);
    loop_timer_init(options->loop, &d->pause, driver_pause_over);
    loop_timer_init(options->loop, &d->look, driver_look);
    loop_timer_start_repeat(&d->look, options->sync_ms, options->sync_ms);
    err = kube_https_open_at(options->loop, options->log, options->kubeconfig, options->server,
                             "kube-proxy", &d->https, error);
    if (err == 0) {
        d->announcer = proxy_announcer_open(options->loop, options->log);
        driver_follow(d);
        err = driver_open_parts(d, error);
    }
    if (err != 0) {
        driver_unfollow(d);
        driver_free(d);
        return err;
    }
    *ret_driver = d;
    return 0;
}

static void driver_closed(struct proxy_worker *worker)
{
    struct proxy_driver *d = container_of(worker, struct proxy_driver, worker);
    void (*cb)(void *ctx) = d->close_cb;
    void *ctx = d->close_ctx;

    driver_unfollow(d);
    driver_free(d);
    if (cb != NULL) {
        cb(ctx);
    }
}

void proxy_driver_close(struct proxy_driver *d, void (*cb)(void *ctx), void *ctx)
{
    d->close_cb = cb;
    d->close_ctx = ctx;
    proxy_worker_end(&d->worker, driver_closed);
}

void proxy_driver_clean_services(void)
{
    for (size_t i = 0; i < ARRAY_LEN(driver_modes); i++) {
        driver_modes[i]->clean(NULL);
    }
    localhost_counter_remove();
}

int proxy_driver_clean(struct kvs_error *error)
{
    int err;

    proxy_driver_clean_services(); /* first, so that nothing more is redirected to pods */
    err = proxy_network_clean(error);
    proxy_policies_clean();
    return err;
}

/* --- status and metrics ----------------------------------------------------------------------- */

const char *proxy_driver_mode(const struct proxy_driver *d)
{
    return d->ops->mode->name;
}

uint64_t proxy_driver_waiting_since(const struct proxy_driver *d)
{
    return d->waiting_since;
}

bool proxy_driver_is_eligible(const struct proxy_driver *d)
{
    return !d->node_leaves;
}

static void metrics_seconds(struct buf *to, const char *name, const char *help, uint64_t wall_ns)
{
    metrics_head(to, name, "gauge", help);
    metrics_f64(to, name, NULL, (double)wall_ns / 1e9);
}

void proxy_driver_metrics(const struct proxy_driver *d, struct buf *to)
{
    const size_t *pending = d->world.n_changes;
    uint64_t packets;

    if (d->settings.counts_localhost && localhost_counter_read(&packets)) {
        metrics_counter(to, "kubeproxy_iptables_localhost_nodeports_accepted_packets_total",
                        "[ALPHA] Packets accepted at node ports on loopback addresses", packets);
    }
    metrics_histogram(to, "kubeproxy_sync_proxy_rules_duration_seconds",
                      "[ALPHA] SyncProxyRules latency in seconds", &d->sync);
    proxy_latency_print(&d->latency, to);
    metrics_seconds(to, "kubeproxy_sync_proxy_rules_last_timestamp_seconds",
                    "[ALPHA] The last time proxy rules were successfully synced",
                    d->synced_wall_ns);
    metrics_seconds(to, "kubeproxy_sync_proxy_rules_last_queued_timestamp_seconds",
                    "[ALPHA] The last time a sync of proxy rules was queued", d->queued_wall_ns);
    metrics_gauge(to, "kubeproxy_sync_proxy_rules_endpoint_changes_pending",
                  "[ALPHA] Pending proxy rules Endpoint changes", pending[PROXY_SLICES]);
    metrics_counter(to, "kubeproxy_sync_proxy_rules_endpoint_changes_total",
                    "[ALPHA] Cumulative proxy rules Endpoint changes", d->n_changes[PROXY_SLICES]);
    metrics_gauge(to, "kubeproxy_sync_proxy_rules_service_changes_pending",
                  "[ALPHA] Pending proxy rules Service changes", pending[PROXY_SERVICES]);
    metrics_counter(to, "kubeproxy_sync_proxy_rules_iptables_restore_failures_total",
                    "[ALPHA] Cumulative proxy iptables restore failures",
                    d->ops == &proxy_kernel_iptables ? d->n_failures : 0);
    metrics_counter(to, "kubeproxy_sync_proxy_rules_service_changes_total",
                    "[ALPHA] Cumulative proxy rules Service changes", d->n_changes[PROXY_SERVICES]);
}
