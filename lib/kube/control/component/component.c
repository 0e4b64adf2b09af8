#include "kube/control/component/component.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/metrics.h"
#include "client/trial.h"
#include "kube/storage/client/client_https.h"
#include "kube/storage/client/client_store.h"
#include "kube/control/component/serving.h"
#include "kube/control/runner/control.h"
#include "kube/control/runner/election.h"
#include "kube/storage/registry/registry.h"
#include "kube/object/schema/version.h"
#include "loop/heap.h"
#include "loop/isolated.h"
#include "loop/requests.h"

enum { HOST_MAX = 128, IDENTITY_MAX = 192, RESOURCES_MAX = 256, LEASE_LABEL_MAX = 272 };

enum component_work {
    WORK_NONE,
    WORK_RUNNING,
    WORK_STOPPING,
};

struct component {
    const struct kube_component_options *options;
    struct kvs_error *error;
    struct kube_component shared; /* what the work sees */
    char host[HOST_MAX];
    char identity[IDENTITY_MAX];
    struct kube_store *store;
    struct kube_registry *registry;
    struct control_election *election;
    struct component_serving *serving;
    struct kube_client *api; /* beside a store; closed with the client */
    enum component_work work;
    bool loaded; /* the caches */
    bool is_trial;
    bool leading;
    bool stopping;
    int status;
};

static int component_fail(struct component *c, int code, const char *what, const char *why)
{
    if (c->error->code == 0) {
        c->error->code = code;
        (void)snprintf(c->error->msg, sizeof c->error->msg, "%s: %s", what, why);
    }
    return code;
}

/* --- stopping, backwards ---------------------------------------------------------------------- */

static void component_registry_closed(void *ctx)
{
    struct component *c = ctx;

    c->registry = NULL;
    loop_stop(c->shared.loop);
}

static void component_client_closed(void *ctx)
{
    struct component *c = ctx;

    c->shared.client = NULL;
    if (c->registry != NULL) {
        kube_registry_close(c->registry, component_registry_closed, c);
    } else {
        loop_stop(c->shared.loop);
    }
}

static void component_election_closed(void *ctx)
{
    struct component *c = ctx;

    c->election = NULL;
    if (c->shared.client != NULL) {
        kube_client_close(c->shared.client, component_client_closed, c);
    } else {
        component_client_closed(c);
    }
}

static void component_close(struct component *c)
{
    kvs_assert(c->stopping && c->work == WORK_NONE);
    if (c->election != NULL) {
        control_election_close(c->election, component_election_closed, c);
    } else {
        component_election_closed(c);
    }
}

static void component_start_work(struct component *c);

static void component_work_stopped(void *ctx)
{
    struct component *c = ctx;

    kvs_assert(c->work == WORK_STOPPING);
    c->work = WORK_NONE;
    if (c->stopping) {
        component_close(c);
    } else if (c->leading) {
        component_start_work(c); /* it was lost and won again meanwhile */
    }
}

static void component_stop_work(struct component *c)
{
    kvs_assert(c->work == WORK_RUNNING);
    c->work = WORK_STOPPING;
    c->options->stop(c->options->ctx, component_work_stopped, c);
}

static void component_stop(struct component *c, int status)
{
    if (c->stopping) {
        return;
    }
    c->stopping = true;
    c->status = status;
    if (c->work == WORK_RUNNING) {
        component_stop_work(c);
    } else if (c->work == WORK_NONE) {
        component_close(c);
    }
}

static void component_on_signal(void *ctx, int signum)
{
    struct component *c = ctx;

    log_info(c->shared.log, "stopping", LOG_I64("signal", signum));
    component_stop(c, 0);
}

/* --- working ---------------------------------------------------------------------------------- */

static void component_start_work(struct component *c)
{
    int err;

    kvs_assert(c->work == WORK_NONE && c->leading && !c->stopping);
    err = c->options->start(c->options->ctx, &c->shared);
    if (err != 0) {
        component_stop(c, component_fail(c, err, c->options->name, kvs_strerror(err)));
        return;
    }
    c->work = WORK_RUNNING;
}

static void component_lead(void *ctx)
{
    struct component *c = ctx;

    kvs_assert(!c->leading);
    c->leading = true;
    if (c->work == WORK_NONE && !c->stopping) {
        component_start_work(c);
    }
}

static void component_lost(void *ctx)
{
    struct component *c = ctx;

    kvs_assert(c->leading);
    c->leading = false;
    if (c->work == WORK_RUNNING && !c->stopping) {
        component_stop_work(c);
    }
}

/* An API server creates namespaces before it is ready. */
static void component_check_prefix(const struct component *c)
{
    const struct kube_cache *namespaces = kube_client_cache(
        c->shared.client, kube_resource_find(view_str(""), view_str("v1"), view_str("namespaces")));

    if (c->registry != NULL && namespaces != NULL && namespaces->objects.count == 0) {
        log_warn(c->shared.log, "the store has no namespaces; unless the API server has yet to "
                                "start, check --store and --etcd-prefix");
    }
}

static int component_open_election(struct component *c)
{
    const char *lease = c->options->lease_name;
    const struct control_election_options o = {.loop = c->shared.loop,
                                               .client = c->shared.client,
                                               .clock = c->shared.clock,
                                               .log = c->shared.log,
                                               .name = lease != NULL ? lease : c->options->name,
                                               .namespace = c->options->lease_namespace,
                                               .identity = c->identity,
                                               .lease_ms = c->options->lease_ms,
                                               .renew_ms = c->options->renew_ms,
                                               .retry_ms = c->options->retry_ms,
                                               .lead = component_lead,
                                               .lost = component_lost,
                                               .ctx = c};

    return control_election_open(&o, &c->election);
}

static void component_ready(void *ctx)
{
    struct component *c = ctx;

    if (c->stopping) {
        return;
    }
    c->loaded = true;
    log_info(c->shared.log, "caches synced");
    component_check_prefix(c);
    if (c->options->ready != NULL) {
        c->options->ready(c->options->ctx);
    }
    if (c->election == NULL) {
        component_lead(c);
    } else if (!c->stopping) {
        control_election_hurry(c->election);
    }
}

/* --- what others see of it -------------------------------------------------------------------- */

static bool component_runs(const void *ctx)
{
    (void)ctx;
    return true;
}

static bool component_is_loaded(const void *ctx)
{
    const struct component *c = ctx;

    for (size_t i = 0; c->loaded && !c->stopping && i < kube_resource_count(); i++) {
        const struct kube_cache *cache = kube_client_cache(c->shared.client, kube_resource_at(i));

        if (cache != NULL && (cache->is_stuck || cache->sealed)) {
            return false;
        }
    }
    return c->loaded;
}

static bool component_stays(const void *ctx)
{
    return !((const struct component *)ctx)->stopping;
}

static const struct kube_health_check component_checks[] = {
    {"ping", KUBE_HEALTH_ALL, component_runs},
    {"informer-sync", KUBE_HEALTH_READY, component_is_loaded},
    {"shutdown", KUBE_HEALTH_READY, component_stays},
    {NULL, 0, NULL},
};

static void component_metrics(void *ctx, struct buf *to)
{
    const struct component *c = ctx;
    const char *lease = c->options->lease_name;
    char name[LEASE_LABEL_MAX];

    (void)snprintf(name, sizeof name, "name=\"%s\"", lease != NULL ? lease : c->options->name);
    metrics_head(to, "leader_election_master_status", "gauge",
                 "[ALPHA] 1 if this process is the leader, 0 if it is on standby.");
    metrics_u64(to, "leader_election_master_status", name, c->leading);
    if (c->work == WORK_RUNNING) {
        c->options->metrics(c->options->ctx, to);
    }
    loop_requests_metrics(c->shared.loop, to);
    kube_version_metrics(to);
    metrics_process(to);
}

static void component_serving_failed(void *ctx, const char *why)
{
    struct component *c = ctx;

    if (!c->stopping) {
        component_stop(c, component_fail(c, KVS_E_INVALID, "cannot look up the client CA", why));
    }
}

static int component_serve(struct component *c)
{
    const struct component_serving_options o = {.loop = c->shared.loop,
                                                .log = c->shared.log,
                                                .where = &c->options->serving,
                                                .name = c->options->name,
                                                .gates = &c->options->gates,
                                                .checks = component_checks,
                                                .is_trial = c->is_trial,
                                                .metrics = component_metrics,
                                                .failed = component_serving_failed,
                                                .ctx = c};

    return o.where->port == 0 ? 0 : component_serving_open(&o, &c->serving, c->error);
}

/* --- starting --------------------------------------------------------------------------------- */

/* Resources that the default release lacks cost nothing until their gates are on. */
static bool component_may_follow(const struct component *c, const struct kube_resource *r)
{
    return kube_gates_is_on(NULL, r->gate) || kube_gates_is_on(&c->options->gates, r->gate);
}

/* What to follow; `all` has room for every resource. */
static size_t component_resources(const struct component *c, const struct kube_resource **all)
{
    const char *const *names = c->options->resources;
    size_t n = 0;

    if (names != NULL) {
        for (; names[n] != NULL; n++) {
            all[n] = control_resource(names[n]);
        }
        return n;
    }
    for (size_t i = 0; i < kube_resource_count(); i++) {
        if (kube_resource_at(i)->storage != NULL && !kube_resource_is_event(kube_resource_at(i)) &&
            component_may_follow(c, kube_resource_at(i))) {
            all[n++] = kube_resource_at(i);
        }
    }
    return n;
}

/* A client of the API server; without `follows` it only makes calls. */
static int component_open_https(struct component *c,
                                const char *kubeconfig,
                                bool follows,
                                struct kube_client **ret_client)
{
    const struct kube_resource *all[RESOURCES_MAX];
    struct kube_client_follow follow[RESOURCES_MAX];
    const struct kube_client_https_options o = {.loop = c->shared.loop,
                                                .log = c->shared.log,
                                                .kubeconfig = kubeconfig,
                                                .server = c->options->server,
                                                .agent = c->options->name,
                                                .account = c->options->account,
                                                .follow = follow,
                                                .n_follow =
                                                    follows ? component_resources(c, all) : 0};

    for (size_t i = 0; i < o.n_follow; i++) {
        follow[i] = (struct kube_client_follow){.resource = all[i]};
    }
    return kube_client_open_https(&o, ret_client, c->error);
}

static int component_fill_encrypted(void *ctx, struct kube_cache *cache)
{
    const struct component *c = ctx;

    return c->stopping ? KVS_E_CLOSED : kube_client_fill(c->api, cache);
}

static int component_open_store(struct component *c, const char *kubeconfig)
{
    const struct kube_resource *all[RESOURCES_MAX];
    struct kvs_client_options o;
    struct kvs_client *client = NULL;
    struct kube_registry_options r = {.loop = c->shared.loop,
                                      .prefix = c->options->store_prefix,
                                      .clock = c->shared.clock,
                                      .log = c->shared.log,
                                      .seed = c->shared.seed};
    int err;

    kvs_client_options_init(&o);
    o.endpoints = c->options->store;
    o.tls = c->options->store_tls;
    err = c->is_trial ? client_check_options(&o, c->error) : kvs_client_open(&o, &client, c->error);
    if (err == 0 && !c->is_trial) {
        err = kube_store_new(c->shared.loop, client, &c->store);
    }
    if (err == 0 && (kubeconfig != NULL || c->options->server != NULL)) {
        err = component_open_https(c, kubeconfig, false, &c->api);
        c->shared.client = c->api; /* to be closed, should a later step fail */
        r.fill_encrypted = component_fill_encrypted;
        r.fill_ctx = c;
    }
    if (c->is_trial) {
        return err;
    }
    if (err == 0) {
        r.store = c->store;
        r.gates = c->options->gates;
        r.follow = all;
        r.n_follow = component_resources(c, all);
        /* One watch of the store covers all resources. */
        for (const char *const *name = c->options->later_resources; name != NULL && *name != NULL;
             name++) {
            if (component_may_follow(c, control_resource(*name))) {
                all[r.n_follow++] = control_resource(*name);
            }
        }
        err = kube_registry_open(&r, &c->registry);
    }
    return err != 0
               ? err
               : kube_client_open_store(c->registry, c->api, c->options->name, &c->shared.client);
}

static int component_connect(struct component *c)
{
    const struct kube_component_options *o = c->options;

    if (o->store != NULL && *o->store != '\0') {
        return component_open_store(c,
                                    o->kubeconfig != NULL ? o->kubeconfig : o->metrics_kubeconfig);
    }
    if (o->kubeconfig == NULL && o->server == NULL) {
        return component_fail(c, KVS_E_INVALID, "no cluster specified",
                              "use --kubeconfig for an API server or --store for a store");
    }
    return component_open_https(c, o->kubeconfig, true, &c->shared.client);
}

/* Nothing here reads what lean items lack, and an API server keeps the managedFields in an update
 * that has none. Writes to the store itself start from the cached object. Pods pack better whole.
 */
static void component_make_lean(struct component *c)
{
    bool writes_directly = c->registry != NULL && c->api == NULL;

    for (size_t i = 0; !writes_directly && i < kube_resource_count(); i++) {
        struct kube_cache *cache = kube_client_cache(c->shared.client, kube_resource_at(i));

        if (cache != NULL) {
            cache->is_lean = cache->resource->id != KUBE_RES_POD;
        }
    }
}

static int component_begin(struct component *c)
{
    int err;

    kvs_assert(kube_resource_count() <= RESOURCES_MAX);
    (void)snprintf(c->identity, sizeof c->identity, "%s_%016llx", c->shared.host,
                   (unsigned long long)c->shared.seed);
    c->shared.gates = &c->options->gates;
    c->shared.clock = loop_clock(c->shared.loop);
    err = component_serve(c);
    if (err == 0) {
        err = component_connect(c);
    }
    if (err == 0 && !c->is_trial && c->options->leader_elect) {
        err = component_open_election(c);
    }
    if (err == 0 && !c->is_trial) {
        component_make_lean(c);
        kube_client_on_ready(c->shared.client, component_ready, c);
    }
    return err;
}

static int component_open(struct component *c)
{
    int err;

    if (getrandom(&c->shared.seed, sizeof c->shared.seed, 0) != (ssize_t)sizeof c->shared.seed) {
        return component_fail(c, KVS_E_INTERNAL, "getrandom", "cannot get random bytes");
    }
    if (gethostname(c->host, sizeof c->host - 1) != 0) {
        (void)snprintf(c->host, sizeof c->host, "localhost");
    }
    c->shared.host = c->host;
    err = loop_signal(c->shared.loop, SIGTERM, component_on_signal, c);
    if (err == 0) {
        err = loop_signal(c->shared.loop, SIGINT, component_on_signal, c);
    }
    return err != 0 ? err : component_begin(c);
}

int kube_component_start(const struct kube_component_options *options,
                         const struct kube_component *process,
                         struct kube_component **ret_component,
                         struct kvs_error *error)
{
    struct component *c = kvs_calloc(1, sizeof *c);

    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    *c = (struct component){.options = options, .error = error, .shared = *process};
    *ret_component = &c->shared;
    return component_begin(c);
}

void kube_component_stop(struct kube_component *component)
{
    component_stop(container_of(component, struct component, shared), 0);
}

static int
component_run(const struct kube_component_options *options, bool is_trial, struct kvs_error *error)
{
    struct component c = {.options = options, .error = error, .is_trial = is_trial};
    struct heap_care heap;
    int err = loop_new(&c.shared.loop);

    if (err != 0) {
        return component_fail(&c, err, options->name, kvs_strerror(err));
    }
    if (is_trial) {
        loop_isolate(c.shared.loop, clock_system());
    } else {
        c.shared.log = log_new(options->log_level, options->log_format, NULL, NULL);
    }
    err = component_open(&c);
    if (err != 0 || is_trial) {
        component_stop(&c, err);
    }
    if (!c.stopping || c.registry != NULL || c.shared.client != NULL) {
        heap_care_start(&heap, c.shared.loop);
        loop_run(c.shared.loop);
        heap_care_stop(&heap);
    }
    component_serving_free(c.serving);
    kube_store_free(c.store);
    loop_free(c.shared.loop);
    log_free(c.shared.log);
    if (c.status != 0) {
        (void)component_fail(&c, c.status, options->name, kvs_strerror(c.status));
    }
    return c.status;
}

int kube_component_run(const struct kube_component_options *options, struct kvs_error *error)
{
    return component_run(options, false, error);
}

int kube_component_check(const struct kube_component_options *options, struct kvs_error *error)
{
    return component_run(options, true, error);
}
