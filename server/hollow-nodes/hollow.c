/* The process from its start to its end. */
#include "hollow.h"
#include "base/notify.h"

#include <signal.h>
#include <stdio.h>

#include "base/alloc.h"
#include "kube/storage/client/client_https.h"
#include "rpc/rpc_server.h"

int64_t hollow_now_ms(const struct hollow *h)
{
    const struct clock *clock = loop_clock(h->loop);

    return (int64_t)(clock->wall_ns(clock->ctx) / 1000000);
}

/* What was under way has ended; answers have found everything in place. */
static void hollow_closed(void *ctx)
{
    struct hollow *h = ctx;

    loop_stop(h->loop);
}

static void hollow_on_signal(void *ctx, int signum)
{
    struct hollow *h = ctx;

    (void)signum;
    if (h->client == NULL) {
        return; /* the second one */
    }
    for (size_t i = 0; i < h->n_nodes; i++) {
        node_stop(&h->nodes[i]);
    }
    calls_stop(&h->calls);
    kube_client_close(h->client, hollow_closed, h);
    h->client = NULL;
}

static int hollow_connect(struct hollow *h, struct kvs_error *error)
{
    const struct kube_client_https_options options = {
        .loop = h->loop, .log = h->log, .kubeconfig = h->options.kubeconfig, .agent = HOLLOW_AGENT};

    return kube_client_open_https(&options, &h->client, error);
}

static int hollow_start(struct hollow *h, struct kvs_error *error)
{
    int err = hollow_connect(h, error);

    if (err != 0) {
        return err;
    }
    calls_init(&h->calls, h->loop, h->client);
    kubelet_effects_init(&h->effects);
    arena_init(&h->objects, 0);
    kubelet_config_open(h);
    err = h->options.events ? events_open(h, &h->events) : 0;
    if (err == 0) {
        err = nodes_open(h);
    }
    if (err == 0) {
        err = links_open(h, error);
    }
    if (err == 0) {
        static_open(h);
    }
    if (err == 0 && h->options.control != NULL) {
        err = control_open(h, h->options.control, error);
    }
    if (err == 0) {
        err = loop_signal(h->loop, SIGTERM, hollow_on_signal, h);
    }
    return err == 0 ? loop_signal(h->loop, SIGINT, hollow_on_signal, h) : err;
}

static void hollow_free(struct hollow *h)
{
    rpc_server_free(h->control);
    links_close(h);
    static_close(h);
    kubelet_config_close(h);
    nodes_close(h);
    events_close(h->events);
    calls_fini(&h->calls);
    kubelet_effects_fini(&h->effects);
    arena_fini(&h->objects);
    for (size_t i = 0; i < h->n_images; i++) {
        kvs_free(h->images[i]);
    }
    log_free(h->log);
    loop_free(h->loop);
}

int hollow_run(const struct hollow_options *options, struct kvs_error *error)
{
    struct hollow h = {.options = *options};
    int err = loop_new(&h.loop);

    if (err != 0) {
        return err;
    }
    h.log = log_new(LOG_INFO, LOG_FORMAT_JSON, NULL, NULL);
    rng_init(&h.rng, (uint64_t)hollow_now_ms(&h));
    err = hollow_start(&h, error);
    if (err != 0) {
        if (error->msg[0] == '\0') {
            (void)snprintf(error->msg, sizeof error->msg, "%s", kvs_strerror(err));
        }
        return err; /* the process ends */
    }
    notify_service_manager("READY=1");
    loop_run(h.loop);
    hollow_free(&h);
    return 0;
}
