/* kube-scheduler: the scheduler as a program, with Kubernetes' flags where they mean something.
 * What it thinks is in lib/kube/control/scheduler, what it does in
 * lib/kube/control/scheduler/driver. */
#include "base/alloc.h"
#include "base/confine.h"
#include "base/error.h"
#include "config.h"
#include "flags/flags.h"
#include "kube/control/component/component.h"
#include "kube/control/scheduler/driver/driver.h"
#include "shared/component_flags.h"

struct arguments {
    struct kube_component_options component;
    struct scheduler_config config;
    struct component_flags shared;
    const char *config_file;
};

/* --- work ------------------------------------------------------------------------------------- */

struct work {
    const struct scheduler_config *config;
    struct sched_links links;
    struct sched_driver *driver;
};

static int work_start(void *ctx, const struct kube_component *component)
{
    struct work *w = ctx;
    const struct sched_driver_options options = {
        .loop = component->loop,
        .client = component->client,
        .clock = component->clock,
        .log = component->log,
        .sched = {.seed = component->seed,
                  .config = w->config->sched,
                  .gates = component->gates,
                  .backoff_ms = 1000 * (uint64_t)w->config->backoff_s,
                  .backoff_max_ms = 1000 * (uint64_t)w->config->backoff_max_s,
                  .percentage_of_nodes = w->config->percentage_of_nodes},
        .links = &w->links,
        .host = component->host};

    return sched_driver_open(&options, &w->driver);
}

static void work_metrics(void *ctx, struct buf *to)
{
    sched_driver_metrics(((const struct work *)ctx)->driver, to);
}

static void work_stop(void *ctx, void (*done)(void *done_ctx), void *done_ctx)
{
    struct work *w = ctx;

    sched_driver_close(w->driver, done, done_ctx);
}

/* --- flags ------------------------------------------------------------------------------------ */

/* As upstream, the file's kubeconfig wins over the flag, and the flags for leader election win over
 * the file. */
static int main_read_config(struct arguments *a, struct kvs_error *error)
{
    const struct component_flags *flags = &a->shared;
    struct kube_component_options *o = &a->component;
    struct scheduler_config *c = &a->config;
    int err;

    c->leader_elect = o->leader_elect;
    c->lease_ms = o->lease_ms;
    c->renew_ms = o->renew_ms;
    c->retry_ms = o->retry_ms;
    err = config_read(a->config_file, c, error);
    if (c->kubeconfig[0] != '\0') {
        o->kubeconfig = c->kubeconfig;
    }
    if (!component_flags_is_given(flags, "leader-elect")) {
        o->leader_elect = c->leader_elect;
    }
    if (!component_flags_is_given(flags, "leader-elect-resource-name")) {
        o->lease_name = c->lease_name;
    }
    if (!component_flags_is_given(flags, "leader-elect-resource-namespace")) {
        o->lease_namespace = c->lease_namespace;
    }
    if (!component_flags_is_given(flags, "leader-elect-lease-duration")) {
        o->lease_ms = c->lease_ms;
    }
    if (!component_flags_is_given(flags, "leader-elect-renew-deadline")) {
        o->renew_ms = c->renew_ms;
    }
    if (!component_flags_is_given(flags, "leader-elect-retry-period")) {
        o->retry_ms = c->retry_ms;
    }
    return err;
}

static int main_parse(struct arguments *a, int argc, char **argv, struct kvs_error *error)
{
    const struct flag own[] = {
        {"Scheduling", "config", FLAG_STRING, &a->config_file, "",
         "file with a KubeSchedulerConfiguration"},
        {NULL, "pod-max-in-unschedulable-pods-duration", FLAG_REFUSED, NULL, "5m0s",
         "unschedulable pods are tried again after 5m0s at the latest"},
        {NULL, "write-config-to", FLAG_REFUSED, NULL, "",
         "write the file by hand; see kube-scheduler(8)"},
    };
    struct component_flags *c = &a->shared;

    component_flags_add(c);
    flag_table_add(&c->table, own, ARRAY_LEN(own));
    component_flags_add_help(c);
    component_flags_add_check(c);
    process_flags_add_tls(&c->table, &c->process);
    process_flags_add(&c->table, &c->process);
    return component_flags_parse(c, "KEELSON_SCHEDULER_", argc, argv, error);
}

static int main_check_gates(const struct arguments *a, struct kvs_error *error)
{
    for (size_t i = 0; i < a->config.sched->n_profiles; i++) {
        if (a->config.sched->profiles[i].volume_shape.n > 0 &&
            !kube_gates_is_on(&a->component.gates, KUBE_GATE_StorageCapacityScoring)) {
            return error_set(error, KVS_E_INVALID,
                             "--config: profiles[%zu]: args.shape of VolumeBinding needs the "
                             "feature gate StorageCapacityScoring",
                             i);
        }
    }
    return 0;
}

static int main_settle(struct arguments *a, struct kvs_error *error)
{
    const struct named_file files[] = {
        {"--config", a->config_file, NAMED_TEXT, NAMED_REQUIRED},
        {"clientConnection.kubeconfig", a->config.kubeconfig, NAMED_KUBECONFIG, NAMED_REQUIRED},
    };
    int err = named_files_check(&a->shared.files, &files[0], 1, error);

    err = err != 0 ? err : main_read_config(a, error);
    err = err != 0 ? err : named_files_check(&a->shared.files, &files[1], 1, error);
    err = err != 0 ? err : component_flags_settle(&a->shared, error);
    return err != 0 ? err : main_check_gates(a, error);
}

static int main_run(struct arguments *a, struct kvs_error *error)
{
    struct work w = {.config = &a->config};
    int err = sched_links_init(&w.links, a->config.sched, error);

    a->component.resources = sched_driver_resources;
    a->component.later_resources = sched_driver_later_resources;
    a->component.start = work_start;
    a->component.stop = work_stop;
    a->component.metrics = work_metrics;
    a->component.ctx = &w;
    err = err != 0 ? err : component_main_run(&a->shared, error);
    sched_links_fini(&w.links);
    return err;
}

int main(int argc, char **argv)
{
    struct arguments a = {
        .component = {.name = "kube-scheduler",
                      .serving = {.port = 10259, .access = {.tolerate_lookup_failure = true}}}};
    struct kvs_error error = {0};
    int err;

    kvs_alloc_exit_on_failure();
    confine_prepare(); /* the certificates for extenders */
    component_flags_init(&a.shared, &a.component);
    err = main_parse(&a, argc, argv, &error);
    if (err == 0 && !a.shared.done) {
        err = main_settle(&a, &error);
        err = err != 0 ? err : main_run(&a, &error);
    }
    sched_config_free(a.config.sched);
    component_main_end(&a.shared, err, &error);
    return err == 0 ? 0 : 1;
}
