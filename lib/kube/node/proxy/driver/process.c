#include "kube/node/proxy/driver/process.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "kube/node/proxy/driver/driver.h"
#include "kube/node/proxy/driver/limits.h"
#include "kube/node/proxy/driver/serving.h"
#include "kube/storage/client/https.h"
#include "loop/addr.h"
#include "loop/heap.h"
#include "loop/isolated.h"
#include "rpc/front.h"

enum { NODE_NAME_MAX = 254, PORT_HEALTH = 10256, PORT_METRICS = 10249 };

struct process {
    const struct proxy_process_options *options;
    struct loop *loop;
    struct log *log;
    struct proxy_driver *driver;
    struct proxy_serving *serving;
    struct rpc_front *front;
    const char *lost; /* what the child has done; NULL: it works */
    char node[NODE_NAME_MAX];
};

static void process_closed(void *ctx)
{
    loop_stop(((struct process *)ctx)->loop);
}

static void process_stop(struct process *p)
{
    struct proxy_driver *driver = p->driver;

    proxy_serving_close(p->serving);
    p->driver = NULL;
    proxy_driver_close(driver, process_closed, p);
}

static void process_on_signal(void *ctx, int signum)
{
    struct process *p = ctx;

    if (p->driver != NULL) {
        log_info(p->log, "stopping; rules stay in place", LOG_I64("signal", signum));
        process_stop(p);
    }
}

static void process_on_lost(void *ctx, const char *why)
{
    struct process *p = ctx;

    if (p->driver != NULL) {
        p->lost = why;
        process_stop(p);
    }
}

static void process_ready(void *ctx)
{
    const struct process *p = ctx;

    conntrack_limit(&p->options->conntrack, p->log);
    if (p->options->ready != NULL) {
        p->options->ready();
    }
}

/* Node names are lower case. */
static void process_name(struct process *p)
{
    if (p->options->node != NULL && *p->options->node != '\0') {
        (void)snprintf(p->node, sizeof p->node, "%s", p->options->node);
    } else if (gethostname(p->node, sizeof p->node - 1) != 0) {
        (void)snprintf(p->node, sizeof p->node, "localhost");
    }
    for (char *at = p->node; *at != '\0'; at++) {
        *at = (char)(*at >= 'A' && *at <= 'Z' ? *at - 'A' + 'a' : *at);
    }
}

/* Configuration files may omit the port. */
static int
process_address(const char *text, unsigned port, struct net_addr *ret_addr, struct kvs_error *error)
{
    char with_port[NET_TEXT_MAX];

    *ret_addr = (struct net_addr){0};
    (void)snprintf(with_port, sizeof with_port, strchr(text, ':') != NULL ? "[%s]:%u" : "%s:%u",
                   text, port);
    if (*text == '\0' || net_addr_parse(text, ret_addr) == 0 ||
        net_addr_parse(with_port, ret_addr) == 0) {
        ret_addr->tls = false;
        return 0;
    }
    return error_set(error, KVS_E_ADDRESS, "invalid address \"%s\": must be like 0.0.0.0:10256",
                     text);
}

static int process_open(struct process *p, struct kvs_error *error)
{
    const struct proxy_process_options *o = p->options;
    const struct proxy_driver_options driver = {.loop = p->loop,
                                                .log = p->log,
                                                .front = p->front,
                                                .kubeconfig = o->kubeconfig,
                                                .server = o->server,
                                                .node = p->node,
                                                .mode = o->mode,
                                                .sync_ms = o->sync_ms,
                                                .min_sync_ms = o->min_sync_ms,
                                                .settings = o->settings,
                                                .has_pods_of_node = o->has_pods_of_node,
                                                .cni_folder = o->cni_folder,
                                                .ready = process_ready,
                                                .ctx = p};
    struct net_addr health;
    struct net_addr metrics;
    struct proxy_serving_options serving = {.loop = p->loop,
                                            .log = p->log,
                                            .front = p->front,
                                            .process = o,
                                            .health = &health,
                                            .metrics = &metrics,
                                            .late_ms = 2 * o->sync_ms,
                                            .must = o->must_bind};
    int err = process_address(o->health_address, PORT_HEALTH, &health, error);

    if (err == 0) {
        err = process_address(o->metrics_address, PORT_METRICS, &metrics, error);
    }
    if (err == 0) {
        err = loop_signal(p->loop, SIGTERM, process_on_signal, p);
    }
    if (err == 0) {
        err = loop_signal(p->loop, SIGINT, process_on_signal, p);
    }
    if (err == 0) {
        err = proxy_driver_open(&driver, &p->driver, error);
    }
    if (err == 0) {
        serving.driver = p->driver;
        err = proxy_serving_open(&serving, &p->serving, error);
    }
    return err;
}

int proxy_process_check(const struct proxy_process_options *options, struct kvs_error *error)
{
    struct kube_https *https = NULL;
    struct net_addr addr;
    struct loop *loop;
    int err = process_address(options->health_address, PORT_HEALTH, &addr, error);

    err = err != 0 ? err : process_address(options->metrics_address, PORT_METRICS, &addr, error);
    if (err != 0) {
        return err;
    }
    err = loop_new(&loop);
    if (err != 0) {
        return error_set(error, err, "%s", kvs_strerror(err));
    }
    loop_isolate(loop, clock_system());
    err = kube_https_open_at(loop, NULL, options->kubeconfig, options->server, "kube-proxy", &https,
                             error);
    kube_https_close(https);
    loop_free(loop);
    return err;
}

int proxy_process_run(const struct proxy_process_options *options, struct kvs_error *error)
{
    struct process p = {.options = options};
    struct heap_care heap = {0};
    int err = loop_new(&p.loop);

    heap_use_one_arena(); /* for the worker's scripts, which are large and seldom */
    if (err != 0) {
        return err;
    }
    p.log = log_new(options->log_level, options->log_format, NULL, NULL);
    process_name(&p);
    p.front = rpc_front_open(p.loop, options->ports_socket, process_on_lost, &p);
    err = process_open(&p, error);
    if (err == 0) {
        heap_care_start(&heap, p.loop);
        loop_run(p.loop);
        heap_care_stop(&heap);
    } else if (p.driver != NULL) {
        process_stop(&p);
        loop_run(p.loop);
    }
    if (p.lost != NULL) {
        err = error_set(error, KVS_E_CLOSED, "the child process that serves the ports %s", p.lost);
    }
    rpc_front_close(p.front);
    loop_free(p.loop);
    log_free(p.log);
    if (err != 0 && error->msg[0] == '\0') {
        error_set(error, err, "%s", kvs_strerror(err));
    }
    return err;
}
