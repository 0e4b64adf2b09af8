/* kube-scheduler: the scheduler as a program, with Kubernetes' flags where they mean something.
 * What it thinks is in lib/kube/scheduler, what it does in lib/kube/scheduler/driver. */
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "config.h"
#include "flags/flags.h"
#include "kube/component/component.h"
#include "kube/scheduler/driver/driver.h"
#include "kube/schema/version.h"
#include "shared/limits.h"
#include "shared/notify.h"

struct arguments {
    struct kube_component_options component;
    struct scheduler_config config;
    const char *kubeconfig;
    const char *config_file;
    const char *log_level;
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

static int main_parse(struct arguments *a, int argc, char **argv, struct kvs_error *error)
{
    struct kube_component_options *o = &a->component;
    struct scheduler_config *c = &a->config;
    const struct flag table[] = {
        {"Cluster", "store", FLAG_STRING, &o->store, "",
         "watch the store at these endpoints instead of the API server: "
         "https://a:2379,https://b:2379"},
        {NULL, "etcd-cafile", FLAG_STRING, &o->store_tls.ca_file, "",
         "CA of the store's server certificates"},
        {NULL, "etcd-certfile", FLAG_STRING, &o->store_tls.cert_file, "",
         "client certificate for the store"},
        {NULL, "etcd-keyfile", FLAG_STRING, &o->store_tls.key_file, "", "key of --etcd-certfile"},
        {NULL, "kubeconfig", FLAG_STRING, &a->kubeconfig, "",
         "the API server to use; with --store it gets the writes"},
        {NULL, "config", FLAG_STRING, &a->config_file, "",
         "file with a KubeSchedulerConfiguration"},
        {"Leading", "leader-elect", FLAG_BOOL, &c->leader_elect, "true",
         "work only while holding the Lease kube-system/kube-scheduler"},
        {NULL, "leader-elect-lease-duration", FLAG_DURATION_MS, &c->lease_ms, "15s",
         "how long others wait after the last renewal before taking over"},
        {NULL, "leader-elect-renew-deadline", FLAG_DURATION_MS, &c->renew_ms, "10s",
         "how long the leader retries a renewal before it gives up"},
        {NULL, "leader-elect-retry-period", FLAG_DURATION_MS, &c->retry_ms, "2s",
         "time between attempts to acquire or renew the Lease"},
        {"Serving", "secure-port", FLAG_UINT, &o->serving.port, "10259",
         "HTTPS port for /healthz, /livez, /readyz and /metrics; 0: disabled"},
        {NULL, "bind-address", FLAG_STRING, &o->serving.address, "127.0.0.1",
         "address to listen on"},
        {NULL, "tls-cert-file", FLAG_STRING, &o->serving.cert_file, "",
         "server certificate; empty: self-signed"},
        {NULL, "tls-private-key-file", FLAG_STRING, &o->serving.key_file, "",
         "key of --tls-cert-file"},
        {NULL, "client-ca-file", FLAG_STRING, &o->serving.client_ca_file, "",
         "CA of client certificates for /metrics; groups system:masters and system:monitoring have "
         "access"},
        {"Other", "log-level", FLAG_STRING, &a->log_level, "info", "debug, info, warn or error"},
        {NULL, "version", FLAG_BOOL, &a->version, "", "print the version and exit"},
        {NULL, "help", FLAG_BOOL, &a->help, "", "print this text and exit"},
    };
    const struct flags flags = {
        .table = table, .n = sizeof table / sizeof table[0], .env_prefix = "KEELSON_SCHEDULER_"};
    int err = flags_parse(&flags, argc, argv, error);

    if (err == 0 && a->help) {
        flags_print(&flags);
    }
    return err;
}

/* Where both speak, the file wins over flags, as upstream has it. */
static int main_settle(struct arguments *a, struct kvs_error *error)
{
    struct kube_component_options *o = &a->component;
    int level = log_level_parse(a->log_level);
    int err = config_read(a->config_file, &a->config, error);

    if (err == 0 && level < 0) {
        error->code = KVS_E_INVALID;
        (void)snprintf(error->msg, sizeof error->msg,
                       "invalid --log-level \"%s\": use debug, info, warn or error", a->log_level);
        err = KVS_E_INVALID;
    }
    o->log_level = (enum log_level)level;
    o->kubeconfig = a->config.kubeconfig[0] != '\0' ? a->config.kubeconfig : a->kubeconfig;
    o->leader_elect = a->config.leader_elect;
    o->lease_name = a->config.lease_name;
    o->lease_namespace = a->config.lease_namespace;
    o->lease_ms = a->config.lease_ms;
    o->renew_ms = a->config.renew_ms;
    o->retry_ms = a->config.retry_ms;
    return err;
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
        .component = {.name = "kube-scheduler", .serving = {.address = "127.0.0.1", .port = 10259}},
        .config = {.leader_elect = true, .lease_ms = 15000, .renew_ms = 10000, .retry_ms = 2000},
        .log_level = "info"};
    struct kvs_error error = {0};
    int err = main_parse(&a, argc, argv, &error);

    if (err == 0 && a.help) {
        return 0;
    }
    if (err == 0 && a.version) {
        (void)printf("Kubernetes %s\n", KUBE_VERSION);
        return 0;
    }
    if (err == 0) {
        err = main_settle(&a, &error);
    }
    if (err == 0) {
        err = main_run(&a, &error);
    }
    if (err != 0) {
        (void)fprintf(stderr, "kube-scheduler: %s\n", error.msg);
    }
    sched_config_free(a.config.sched);
    return err == 0 ? 0 : 1;
}
