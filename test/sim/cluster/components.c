/* The controller managers and the scheduler, as their programs put them together. Heartbeats are
 * less frequent than by default, because they would otherwise be most of a run's cost. */
#include "base/assert.h"
#include "base/view.h"
#include "cluster.h"
#include "kube/control/controllers/selection.h"
#include "kube/control/cloud/cloud.h"
#include "kube/control/component/component.h"
#include "kube/control/scheduler/driver/driver_int.h"
#include "neighbours/neighbours.h"
#include "story.h"

#define POD_RANGES "10.244.0.0/21,fd00:244::/60"

enum { CHECK_MS = 5000 };

struct work {
    struct kube_component_options options;
    struct kvs_error error;
    struct selection selection;
    struct controllers_config config;
    struct control *control;
    struct sched_config *profiles;
    struct sched_links links;
    struct sched_driver *driver;
};

static void work_begin(struct work *w, struct sim_process *p, struct program *program)
{
    const struct kube_component process = {
        .loop = p->loop, .log = p->log, .seed = rng_next(sim_rng()), .host = p->name};

    w->options.kubeconfig = w->options.name;
    w->options.store = cluster_has("store") ? "store" : NULL;
    w->options.leader_elect = cluster_has("election");
    w->options.lease_ms = 45000;
    w->options.renew_ms = 30000;
    w->options.retry_ms = 12000;
    w->options.ctx = w;
    if (kube_component_start(&w->options, &process, &program->component, &w->error) != 0) {
        sim_fail("start", "%s: %s", p->name, w->error.msg);
    }
}

/* --- controllers ------------------------------------------------------------------------------ */

static int manager_start(void *ctx, const struct kube_component *c)
{
    struct work *w = ctx;
    const struct control_options options = {.loop = c->loop,
                                            .client = c->client,
                                            .clock = c->clock,
                                            .seed = c->seed,
                                            .log = c->log,
                                            .consult = cloud_provider_call,
                                            .consult_ctx = cloud_provider()};

    return control_open(&options, w->selection.controllers, &w->control);
}

static void manager_stop(void *ctx, void (*done)(void *done_ctx), void *done_ctx)
{
    control_close(((struct work *)ctx)->control, done, done_ctx);
}

/* A simulated request is the text of its subject, so that a run needs no cryptography. */
static int manager_sign(void *ctx,
                        const struct controllers_signing *request,
                        struct buf *to_cert,
                        struct kvs_error *error)
{
    (void)ctx;
    if (!view_starts_with(request->pem, "system:node:")) {
        *error = (struct kvs_error){KVS_E_INVALID, "the subject is not a node"};
        return KVS_E_INVALID;
    }
    buf_append_view(to_cert, request->pem);
    return 0;
}

static int manager_read_client(const struct controllers_signing *request, struct buf *to_user)
{
    if (!view_ends_with(request->signer, "client-kubelet")) {
        return KVS_E_INVALID;
    }
    buf_append_view(to_user, request->pem);
    return 0;
}

static int manager_read_serving(const struct controllers_signing *request, struct buf *to_user)
{
    buf_printf(to_user, "%.*s%c10.0.0.1", PRINT_VIEW(request->pem), 0);
    return view_ends_with(request->signer, "kubelet-serving") ? 0 : KVS_E_INVALID;
}

void manager_main(struct sim_process *p, void *program)
{
    struct work *w = sim_alloc(sizeof *w);
    struct controllers_config *c = &w->config;

    *c = *controllers_config_default();
    c->root_ca = view_str("the root certificate");
    c->cluster_cidr = POD_RANGES;
    c->service_cidr = "10.96.0.0/27";
    c->node_monitor_grace_ms = 100000;
    c->terminated_pod_gc_threshold = 8;
    c->autoscaler_downscale_ms = 45000;
    c->sign = manager_sign;
    c->node_request = manager_read_client;
    c->serving_request = manager_read_serving;
    c->signing_s = 3600;
    c->token_clean_up_s = 60;
    c->load_balancer_ranges = cluster_has("pool") ? "192.0.2.10-192.0.2.11,2001:db8::/126" : NULL;
    c->load_balancer_node_addresses = !cluster_has("pool") && !cluster_has("cloud");
    kvs_assert(selection_make(&w->selection, "*,bootstrap-signer,token-cleaner", c, &w->error) ==
               0);
    w->options = (struct kube_component_options){
        .name = "kube-controller-manager", .start = manager_start, .stop = manager_stop};
    work_begin(w, p, program);
}

void cloud_manager_main(struct sim_process *p, void *program)
{
    static const struct controller *const controllers[] = {
        &cloud_controller_node, &cloud_controller_lifecycle, &cloud_controller_service,
        &cloud_controller_route};
    static const struct cloud_config config = {"cluster", POD_RANGES, 20000};
    static const char *const resources[] = {"nodes", "services", NULL};
    struct work *w = sim_alloc(sizeof *w);

    for (size_t i = 0; i < ARRAY_LEN(controllers); i++) {
        w->selection.copies[i] = *controllers[i];
        w->selection.copies[i].config = &config;
        w->selection.copies[i].period_ms =
            controllers[i] == &cloud_controller_node || controllers[i] == &cloud_controller_route
                ? 60000
                : controllers[i]->period_ms;
        w->selection.controllers[i] = &w->selection.copies[i];
    }
    w->options = (struct kube_component_options){.name = "cloud-controller-manager",
                                                 .resources = resources,
                                                 .start = manager_start,
                                                 .stop = manager_stop};
    work_begin(w, p, program);
}

/* --- the scheduler ---------------------------------------------------------------------------- */

static void scheduler_check(void *ctx)
{
    const struct work *w = ctx;

    if (w->driver != NULL) {
        if (w->driver->sched != NULL) {
            sched_check(w->driver->sched);
        }
        sim_after(sim_current(), CHECK_MS, scheduler_check, ctx);
    }
}

static int scheduler_start(void *ctx, const struct kube_component *c)
{
    struct work *w = ctx;
    const struct sched_driver_options options = {.loop = c->loop,
                                                 .client = c->client,
                                                 .clock = c->clock,
                                                 .log = c->log,
                                                 .sched = {.seed = c->seed,
                                                           .config = w->profiles,
                                                           .gates = c->gates,
                                                           .backoff_ms = 1000,
                                                           .backoff_max_ms = 10000},
                                                 .links = &w->links,
                                                 .host = c->host};

    sim_after(sim_current(), CHECK_MS, scheduler_check, w);
    return sched_driver_open(&options, &w->driver);
}

static void scheduler_stop(void *ctx, void (*done)(void *done_ctx), void *done_ctx)
{
    struct work *w = ctx;

    sched_driver_close(w->driver, done, done_ctx);
    w->driver = NULL;
}

void scheduler_main(struct sim_process *p, void *program)
{
    struct work *w = sim_alloc(sizeof *w);
    BUF(profiles);
    BUF(extenders);

    if (cluster_has("profiles")) {
        story_json("$scheduler_profiles", &profiles);
        story_json("$scheduler_extenders", &extenders);
    }
    if (sched_config_read(buf_view(&profiles), buf_view(&extenders), NULL, &w->profiles,
                          &w->error) != 0 ||
        sched_links_init(&w->links, w->profiles, &w->error) != 0) {
        sim_fail("start", "%s", w->error.msg);
    }
    w->options = (struct kube_component_options){.name = "kube-scheduler",
                                                 .resources = sched_driver_resources,
                                                 .later_resources = sched_driver_later_resources,
                                                 .start = scheduler_start,
                                                 .stop = scheduler_stop};
    work_begin(w, p, program);
}
