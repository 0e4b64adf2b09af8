/* Startup and shutdown. Containers keep running through both. */
#include "base/error.h"
#include "base/must.h"
#include "kube/node/kubelet/driver/kubelet.h"

#include <ctype.h>
#include <signal.h>
#include <stdio.h>

#include "base/assert.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/driver/pods/handlers.h"
#include "kube/node/kubelet/driver/node/identity.h"
#include "kube/storage/client/client_https.h"
#include "kube/node/kubelet/driver/server/measures.h"
#include "base/notify.h"
#include "base/path.h"
#include "loop/heap.h"
#include "kube/node/kubelet/driver/child.h"
#include "kube/node/kubelet/driver/runtime/hangs.h"
#include "kube/node/kubelet/driver/runtime/providers.h"
#include "kube/node/kubelet/driver/cpus/cpus.h"
#include "kube/node/kubelet/driver/cpus/numa.h"
#include "kube/node/kubelet/driver/memory/memory.h"
#include "kube/node/kubelet/driver/devices/devices.h"
#include "kube/node/kubelet/driver/node/watchdog.h"
#include "kube/node/kubelet/driver/dra/dra.h"
#include "kube/node/kubelet/driver/parser/parser.h"
#include "kube/node/kubelet/driver/trial.h"
#include "loop/isolated.h"

enum { END_MAX_MS = 2000 };

int64_t kubelet_now_ms(const struct kubelet *k)
{
    const struct clock *clock = loop_clock(k->loop);

    return (int64_t)(clock->wall_ns(clock->ctx) / 1000000);
}

uint64_t kubelet_poll_ms(const struct kubelet *k, uint64_t usual_ms)
{
    return k->options.poll_factor > 0 ? usual_ms * k->options.poll_factor : usual_ms;
}

static bool is_busy(struct kubelet *k)
{
    if (k->n_working > 0) {
        return true;
    }
    LIST_FOREACH(at, &k->pods)
    {
        if (list_entry(at, struct pod, node)->n_holds > 0) {
            return true;
        }
    }
    return false;
}

static void kubelet_end(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, end_timer);

    if (k->n_working > 0) {
        loop_timer_start(t, END_MAX_MS);
    } else {
        loop_stop(k->loop);
    }
}

/* Pending operations end soon after the runtime connection is closed. */
static void kubelet_closed(void *ctx)
{
    struct kubelet *k = ctx;

    k->closed = true;
    loop_timer_init(k->loop, &k->end_timer, kubelet_end);
    loop_timer_start(&k->end_timer, is_busy(k) ? END_MAX_MS : 1);
}

static void kubelet_end_if_idle(struct kubelet *k)
{
    if (k->closed && !is_busy(k)) {
        loop_stop(k->loop);
    }
}

void kubelet_end_work(struct kubelet *k)
{
    kvs_assert(k->n_working > 0);
    k->n_working--;
    kubelet_end_if_idle(k);
}

void pod_hold(struct pod *p)
{
    kvs_assert(p->stage != POD_REMOVING);
    p->n_holds++;
}

void pod_release(struct pod *p)
{
    kvs_assert(p->n_holds > 0);
    p->n_holds--;
    kubelet_end_if_idle(p->kubelet);
}

void kubelet_post_event(struct kubelet *k, const struct control_event *event)
{
    if (k->events != NULL) {
        control_events_post(k->events, event);
    }
}

static void kubelet_events_closed(void *ctx)
{
    struct kubelet *k = ctx;
    struct kube_client *client = k->client;

    /* Watches, timers and cancelled calls may still cause requests and events. */
    k->events = NULL;
    k->client = NULL;
    kube_client_close(client, kubelet_closed, k);
}

static void kubelet_stop(struct kubelet *k)
{
    k->stopping = true;
    identity_close(k);
    serve_close(k);
    handlers_close(k);
    kubelet_parser_close(k);
    children_close(k);
    rotation_close(k);
    images_close(k);
    eviction_close(k);
    hangs_close(k);
    cgroups_close(k);
    cpus_close(k);
    devices_close(k);
    dra_close(k);
    shutdown_close(k);
    runtime_close(k);
    node_status_close(k);
    plugins_close(k);
    csi_mount_close(k);
    LIST_FOREACH(at, &k->pods)
    {
        references_release(list_entry(at, struct pod, node));
    }
    control_events_close(k->events, kubelet_events_closed, k);
}

static void kubelet_on_signal(void *ctx, int signum)
{
    struct kubelet *k = ctx;

    if (k->stopping) {
        return; /* a second signal */
    }
    if (k->client == NULL) { /* still joining the cluster */
        k->stopping = true;
        loop_stop(k->loop);
        return;
    }
    log_info(k->log, "stopping; pods keep running", LOG_I64("signal", signum));
    kubelet_stop(k);
}

void kubelet_lose_child(struct kubelet *k, const char *task, const char *why)
{
    error_set(&k->lost, KVS_E_CLOSED, "the child process that %s %s", task, why);
    log_error(k->log, "stopping; pods keep running", LOG_STR("reason", k->lost.msg));
    kubelet_stop(k);
}

static int kubelet_open_clients(struct kubelet *k, struct kvs_error *error)
{
    const struct kube_client_https_options options = {.loop = k->loop,
                                                      .log = k->log,
                                                      .kubeconfig = k->options.kubeconfig,
                                                      .agent = KUBELET_AGENT};
    int err = kube_client_open_https(&options, &k->client, error);

    return err != 0 ? err
                    : kube_https_open(k->loop, k->log, options.kubeconfig, options.agent, &k->https,
                                      error);
}

int kubelet_connect(struct kubelet *k, struct kvs_error *error)
{
    const struct control_events_options events = {.loop = k->loop,
                                                  .clock = loop_clock(k->loop),
                                                  .log = k->log,
                                                  .component = "kubelet",
                                                  .host = k->options.hostname,
                                                  .qps = k->settings.event_qps,
                                                  .burst = k->settings.event_burst};
    struct control_events_options with_client = events;
    int err = folder_make_all(k->options.log_dir, error);

    if (err == 0) {
        err = kubelet_open_clients(k, error);
    }
    with_client.client = k->client;
    if (err == 0) {
        must(control_events_open(&with_client, &k->events));
    }
    return err == 0 ? runtime_open(k, error) : err;
}

int kubelet_start(struct kubelet *k, struct kvs_error *error)
{
    int err = capacity_open(k, error);

    if (err == 0) {
        err = numa_open(k, error);
    }
    if (err == 0) {
        err = cpus_open(k, error);
    }
    if (err == 0) {
        err = memory_open(k, error);
    }
    if (err == 0) {
        err = dra_open(k, error);
    }
    if (err == 0) {
        devices_open(k);
        cgroups_open(k);
        node_open(k);
        services_open(k);
        pods_open(k);
    }
    static_open(k);
    plugins_open(k);
    rotation_open(k);
    images_open(k);
    eviction_open(k);
    hangs_open(k);
    shutdown_open(k);
    return err;
}

static int kubelet_await_signals(struct kubelet *k)
{
    int err = loop_signal(k->loop, SIGTERM, kubelet_on_signal, k);

    return err == 0 ? loop_signal(k->loop, SIGINT, kubelet_on_signal, k) : err;
}

static void kubelet_free(struct kubelet *k)
{
    kube_reflect_close(k->pod_watch);
    services_close(k);
    kube_reflect_close(k->node.watch);
    kube_https_close(k->https);
    static_close(k);
    csi_release_close(k);
    pods_close(k);
    providers_close(k);
    memory_close(k);
    devices_free(k);
    dra_free(k);
    capacity_close(k);
    kubelet_effects_fini(&k->effects);
    kube_answer_cache_fini(&k->access.users);
    kube_answer_cache_fini(&k->access.rights);
    kube_answer_cache_fini(&k->measured);
    kubelet_images_fini(&k->images.known);
    cri_free(k->cri);
    measures_close(k);
    log_free(k->log);
    loop_free(k->loop);
}

/* Object names are lowercase, and kubeadm expects the node's name to be. */
static void write_lower(const char *from, char *to, size_t size)
{
    size_t i = 0;

    for (; from[i] != '\0' && i < size - 1; i++) {
        to[i] = (char)tolower((unsigned char)from[i]);
    }
    to[i] = '\0';
}

/* Fills in the defaults that depend on the machine: the node's name, and the
 * certificate directory. */
static void kubelet_name(struct kubelet *k)
{
    struct machine *m = &k->node.machine;

    machine_read(m, k->options.root_dir);
    write_lower(k->options.hostname != NULL ? k->options.hostname : m->hostname, k->identity.node,
                sizeof k->identity.node);
    k->options.hostname = k->identity.node;
    (void)snprintf(k->identity.user, sizeof k->identity.user, "system:node:%s",
                   k->options.hostname);
    if (k->options.cert_dir == NULL) {
        (void)path_format(k->identity.dir, sizeof k->identity.dir, "%s/pki", k->options.root_dir);
        k->options.cert_dir = k->identity.dir;
    }
}

/* Leaves room for the kubelet's own names and a pod's UID, so that only long names of users can
 * make a path too long. */
static int check_length(const char *flag, const char *folder, struct kvs_error *error)
{
    enum { FOLDER_MAX = PATH_BYTES - 256 };

    if (folder != NULL && strlen(folder) > FOLDER_MAX) {
        return error_set(error, KVS_E_INVALID, "%s: the path has more than %d bytes", flag,
                         FOLDER_MAX);
    }
    return 0;
}

static int kubelet_set_up(struct kubelet *k,
                          const struct kubelet_options *options,
                          struct loop *loop,
                          struct log *log,
                          bool is_trial,
                          struct kvs_error *error)
{
    int err;

    k->options = *options;
    k->settings = options->settings;
    k->loop = loop;
    k->log = log;
    list_init(&k->pods);
    list_init(&k->pod_watchers);
    list_init(&k->handlers);
    list_init(&k->children);
    list_init(&k->volume_tasks);
    list_init(&k->provider_answers);
    list_init(&k->static_pods);
    list_init(&k->csi.plugins);
    list_init(&k->csi.releases);
    csi_mount_open(k);
    kube_keymap_init(&k->by_key);
    kubelet_effects_init(&k->effects);
    kube_answer_cache_init(&k->access.users);
    kube_answer_cache_init(&k->access.rights);
    kube_answer_cache_init(&k->measured);
    measures_open(k);
    err = check_length("--root-dir", k->options.root_dir, error);
    err = err != 0 ? err : check_length("--pod-log-dir", k->options.log_dir, error);
    if (err == 0 && !is_trial) {
        err = folder_make_all(k->options.root_dir, error); /* needed to measure the disk capacity */
    }
    kubelet_name(k);
    if (err == 0 && !machine_set_addresses(&k->node.machine, k->options.node_ip)) {
        err = error_set(error, KVS_E_INVALID,
                        "invalid --node-ip \"%s\": must be an address, or one of each IP family",
                        k->options.node_ip);
    }
    return err;
}

int kubelet_init(struct kubelet *k,
                 const struct kubelet_options *options,
                 struct loop *loop,
                 struct log *log,
                 struct kvs_error *error)
{
    return kubelet_set_up(k, options, loop, log, false, error);
}

int kubelet_check(const struct kubelet_options *options, struct kvs_error *error)
{
    static struct kubelet k; /* too large for a stack */
    struct loop *loop;
    int err = loop_new(&loop);

    if (err != 0) {
        return error_set(error, err, "%s", kvs_strerror(err));
    }
    loop_isolate(loop, clock_system());
    err = kubelet_set_up(&k, options, loop,
                         log_new(LOG_WARN, options->settings.process.format, NULL, NULL), true,
                         error);
    if (err == 0) {
        const char *file = join_is_due(&k) ? options->bootstrap_kubeconfig : options->kubeconfig;

        err = kube_https_open(loop, k.log, file, KUBELET_AGENT, &k.https, error);
    }
    return err != 0 ? err : runtime_open(&k, error);
}

/* The ports come early, so that a second kubelet fails before it changes the first one's state. */
static int kubelet_start_serving(struct kubelet *k, struct kvs_error *error)
{
    int err = kubelet_connect(k, error);

    kubelet_parser_open(k);
    err = err == 0 ? serve_open(k, error) : err;
    err = err == 0 ? kubelet_start(k, error) : err;
    err = err == 0 ? devices_listen(k) : err;
    return err == 0 ? identity_open(k, error) : err;
}

int kubelet_run(const struct kubelet_options *options, struct kvs_error *error)
{
    static struct kubelet k; /* too large for a stack */
    const struct process_flags *process = &options->settings.process;
    struct heap_care heap = {0};
    struct loop_timer watchdog;
    struct loop *loop;
    int err = loop_new(&loop);

    if (err != 0) {
        return err;
    }
    watchdog_start(loop, &watchdog);
    err = kubelet_init(&k, options, loop, log_new(process->level, process->format, NULL, NULL),
                       error);
    err = err == 0 ? kubelet_await_signals(&k) : err;
    if (err == 0) {
        err = join_cluster(&k, error);
    }
    if (err == 0 && k.stopping) {
        return 0;
    }
    err = err == 0 ? kubelet_start_serving(&k, error) : err;
    if (err != 0) {
        if (error->msg[0] == '\0') {
            error_set(error, err, "%s", kvs_strerror(err));
        }
        return err; /* the process exits */
    }
    notify_service_manager("READY=1\nSTATUS=running as a node of the cluster");
    heap_care_start(&heap, k.loop);
    loop_run(k.loop);
    heap_care_stop(&heap);
    loop_timer_stop(&watchdog);
    kubelet_free(&k);
    *error = k.lost;
    return error->code;
}
