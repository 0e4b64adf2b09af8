/* kube-scheduler: the scheduler as a program, with Kubernetes' flags where they mean something.
 * What it thinks is in lib/kube/control/scheduler, what it does in
 * lib/kube/control/scheduler/driver. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "config.h"
#include "flags/flags.h"
#include "kube/control/component/component.h"
#include "kube/control/scheduler/driver/driver.h"
#include "kube/object/schema/version.h"
#include "shared/component_flags.h"
#include "shared/limits.h"
#include "base/notify.h"

struct arguments {
    struct kube_component_options component;
    struct scheduler_config config;
    struct component_flags shared;
    const char *config_file;
    bool version;
    bool help;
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

static void work_ready(void *ctx)
{
    (void)ctx;
    notify_service_manager("READY=1");
}

static void work_stop(void *ctx, void (*done)(void *done_ctx), void *done_ctx)
{
    struct work *w = ctx;

    sched_driver_close(w->driver, done, done_ctx);
}

/* --- flags ------------------------------------------------------------------------------------ */

static bool is_given(const struct flags *flags, const char *name)
{
    for (size_t i = 0; i < flags->n; i++) {
        if (strcmp(flags->table[i].name, name) == 0) {
            return flags->given[i];
        }
    }
    return false;
}

/* As upstream, the file's kubeconfig wins over the flag, and the flags for leader election win over
 * the file. */
static int main_read_config(struct arguments *a, const struct flags *flags, struct kvs_error *error)
{
    struct kube_component_options *o = &a->component;
    struct scheduler_config *c = &a->config;
    int err;

    c->leader_elect = o->leader_elect;
    c->lease_ms = o->lease_ms;
    c->renew_ms = o->renew_ms;
    c->retry_ms = o->retry_ms;
    err = config_read(a->config_file, c, error);
    o->kubeconfig = c->kubeconfig[0] != '\0' ? c->kubeconfig : o->kubeconfig;
    o->leader_elect = is_given(flags, "leader-elect") ? o->leader_elect : c->leader_elect;
    o->lease_name = is_given(flags, "leader-elect-resource-name") ? o->lease_name : c->lease_name;
    o->lease_namespace = is_given(flags, "leader-elect-resource-namespace") ? o->lease_namespace
                                                                            : c->lease_namespace;
    o->lease_ms = is_given(flags, "leader-elect-lease-duration") ? o->lease_ms : c->lease_ms;
    o->renew_ms = is_given(flags, "leader-elect-renew-deadline") ? o->renew_ms : c->renew_ms;
    o->retry_ms = is_given(flags, "leader-elect-retry-period") ? o->retry_ms : c->retry_ms;
    return err;
}

static int main_parse(struct arguments *a, int argc, char **argv, struct kvs_error *error)
{
    const struct flag own[] = {
        {NULL, "secure-port", FLAG_UINT, &a->component.serving.port, "10259",
         "HTTPS port for /healthz, /livez, /readyz and /metrics; 0: disabled"},
        {"Scheduling", "config", FLAG_STRING, &a->config_file, "",
         "file with a KubeSchedulerConfiguration"},
        {NULL, "pod-max-in-unschedulable-pods-duration", FLAG_REFUSED, NULL, "5m0s",
         "unschedulable pods are tried again after 5m0s at the latest"},
        {NULL, "write-config-to", FLAG_REFUSED, NULL, "",
         "write the file by hand; see kube-scheduler(8)"},
        {"Other", "version", FLAG_BOOL, &a->version, "", "print the version and exit"},
        {NULL, "help", FLAG_BOOL, &a->help, "", "print this text and exit"},
    };
    bool given[FLAG_TABLE_MAX] = {false};
    struct flag_table table = {.n = 0};
    struct flags flags = {.table = table.items,
                          .env_prefix = "KEELSON_SCHEDULER_",
                          .arena = &a->shared.arena,
                          .given = given};
    int err;

    component_flags_add(&table, &a->shared);
    flag_table_add(&table, own, ARRAY_LEN(own));
    process_flags_add_tls(&table, &a->shared.process);
    process_flags_add(&table, &a->shared.process);
    flags.n = table.n;
    err = flags_parse(&flags, argc, argv, error);
    if (err == 0 && a->help) {
        flags_print(&flags);
    }
    if (err != 0 || a->help || a->version) {
        return err;
    }
    err = main_read_config(a, &flags, error);
    return err != 0 ? err : component_flags_settle(&a->shared, error);
}

static int main_run(struct arguments *a, struct kvs_error *error)
{
    struct work w = {.config = &a->config};
    int err = sched_links_init(&w.links, a->config.sched, error);

    a->component.resources = sched_driver_resources;
    a->component.ready = work_ready;
    a->component.start = work_start;
    a->component.stop = work_stop;
    a->component.metrics = work_metrics;
    a->component.ctx = &w;
    (void)signal(SIGPIPE, SIG_IGN);
    limits_raise_files();
    err = err != 0 ? err : kube_component_run(&a->component, error);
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

    component_flags_init(&a.shared, &a.component);
    err = main_parse(&a, argc, argv, &error);
    if (err == 0 && !a.help && a.version) {
        (void)printf("Kubernetes %s\n", KUBE_VERSION);
    } else if (err == 0 && !a.help) {
        err = main_run(&a, &error);
    }
    if (err != 0) {
        (void)fprintf(stderr, "kube-scheduler: %s\n", error.msg);
    }
    sched_config_free(a.config.sched);
    component_flags_fini(&a.shared);
    return err == 0 ? 0 : 1;
}
