/* The life cycle of the process.
 *
 *     read the Corefile --> watch the cluster --loaded, or 5 s--> SERVING --SIGTERM--> lameduck
 *                                                                  ^  |                   |
 *                                             the Corefile changes `--'               close all */
#include "base/error.h"
#include "kube/node/dns/driver/server.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <signal.h>
#include <string.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "kube/node/dns/driver/server_int.h"
#include "loop/heap.h"

enum {
    START_MS = 5000, /* until it serves without the cluster's objects */
    SECOND_MS = 1000,
};

void server_fail(struct dns_server *s, int code, const char *text)
{
    if (s->status == 0) {
        s->status = code;
        error_set(s->error, code, "%s", text);
    }
    s->stopping = true;
    loop_stop(s->loop);
}

/* --- serving ---------------------------------------------------------------------------------- */

static void server_serve(struct dns_server *s)
{
    struct kvs_error error = {0};
    int err;

    if (s->serving || s->stopping) {
        return;
    }
    loop_timer_stop(&s->start);
    err = ports_open(s, &s->setup->config, &error);
    if (err != 0) {
        server_fail(s, err, error.code != 0 ? error.msg : kvs_strerror(err));
        return;
    }
    s->serving = true;
    log_info(s->log, "serving", LOG_BOOL("cluster", follow_is_loaded(s)));
    forward_find_loops(s);
    if (s->options->ready != NULL) {
        s->options->ready(s->options->ctx);
    }
}

void server_on_loaded(struct dns_server *s)
{
    server_serve(s);
}

static void server_on_start(struct loop_timer *t)
{
    struct dns_server *s = container_of(t, struct dns_server, start);

    log_warn(s->log, "serving without cluster names: the API server's objects are not loaded yet");
    server_serve(s);
}

static void server_on_second(struct loop_timer *t)
{
    struct dns_server *s = container_of(t, struct dns_server, second);

    s->world.now_s = loop_now_ms(s->loop) / 1000;
    setup_refresh_hosts(s, s->setup);
}

/* Writes the query log in batches. */
static void server_on_log(struct loop_hook *h)
{
    struct dns_server *s = container_of(h, struct dns_server, log_hook);

    if (s->options->print != NULL) {
        s->options->print(s->options->ctx, buf_view(&s->log_lines));
    }
    buf_clear(&s->log_lines);
}

/* --- reloading -------------------------------------------------------------------------------- */

static bool text_equal(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

static bool cluster_equal(const struct dns_cluster_options *a, const struct dns_cluster_options *b)
{
    return a->is_on == b->is_on && a->endpoints == b->endpoints && a->pods == b->pods &&
           a->pod_names == b->pod_names && text_equal(a->kubeconfig, b->kubeconfig) &&
           text_equal(a->labels, b->labels) && text_equal(a->namespace_labels, b->namespace_labels);
}

/* Carries over the counters of zones that remain. */
static void counts_take_over(struct dns_setup *setup, const struct dns_setup *old)
{
    for (size_t i = 0; i < setup->config.n_blocks; i++) {
        const struct dns_block *b = &setup->config.blocks[i];

        for (size_t j = 0; j < b->n_keys; j++) {
            const struct dns_place place = {.port = b->keys[j].port};
            const struct dns_key *key;
            const struct dns_block *before =
                dns_config_match(&old->config, &place, &b->keys[j].zone, &key);

            if (before != NULL && dns_name_equal(&key->zone, &b->keys[j].zone)) {
                setup->sites[i].counts[j] =
                    old->sites[before - old->config.blocks].counts[key - before->keys];
            }
        }
    }
}

/* Opens the DNS and HTTP ports first, because they may be in use. */
static int server_use(struct dns_server *s, struct dns_setup *setup, struct kvs_error *error)
{
    struct dns_setup *old = s->setup;
    int err = s->serving ? ports_open(s, &setup->config, error) : 0;

    if (err != 0) {
        return err;
    }
    s->setup = setup;
    err = pages_open(s, error);
    if (err == 0 && !cluster_equal(&setup->config.cluster, &old->config.cluster)) {
        follow_close(s);
        err = follow_open(s, error);
    }
    return err;
}

static int server_change(struct dns_server *s, struct dns_setup *setup, struct kvs_error *error)
{
    struct dns_setup *old = s->setup;
    struct kvs_error again;
    int err;

    counts_take_over(setup, old);
    err = server_use(s, setup, error);
    if (err == 0) {
        setup_unref(old);
    } else if (server_use(s, old, &again) != 0) {
        s->setup = old;
        server_fail(s, err, again.msg);
    }
    return err;
}

static void server_start_reload(struct dns_server *s)
{
    const struct dns_config *c = &s->setup->config;

    if (c->reload_ms > 0) {
        loop_timer_start(&s->reload,
                         c->reload_ms + rng_below(&s->world.rng, c->reload_jitter_ms + 1));
    }
}

static void server_on_reload(struct loop_timer *t)
{
    struct dns_server *s = container_of(t, struct dns_server, reload);
    struct kvs_error error = {0};
    struct dns_setup *setup;
    int err = setup_new(s, &setup, &error);

    if (err == 0 && setup->hash == s->setup->hash) {
        setup_unref(setup);
    } else if (err == 0) {
        err = server_change(s, setup, &error);
        if (err == 0) {
            log_info(s->log, "reloaded the Corefile");
            forward_find_loops(s);
        } else {
            setup_unref(setup);
        }
    }
    if (err != 0) {
        s->n_reload_failures++;
        log_error(s->log, "cannot use the changed Corefile; keeping the previous one",
                  LOG_STR("reason", error.code != 0 ? error.msg : kvs_strerror(err)));
    }
    server_start_reload(s);
}

/* --- stopping --------------------------------------------------------------------------------- */

static void server_on_lameduck(struct loop_timer *t)
{
    loop_stop(container_of(t, struct dns_server, lameduck)->loop);
}

/* Keeps serving for the lameduck period, so that others notice the shutdown first. */
static void server_on_signal(void *ctx, int signum)
{
    struct dns_server *s = ctx;
    uint32_t ms = 0;

    if (s->stopping) {
        loop_stop(s->loop);
        return;
    }
    s->stopping = true;
    for (size_t i = 0; i < s->setup->config.n_blocks; i++) {
        uint32_t its = s->setup->config.blocks[i].lameduck_ms;

        ms = its > ms ? its : ms;
    }
    log_info(s->log, "stopping", LOG_I64("signal", signum), LOG_U64("lameduck_ms", ms));
    loop_timer_start(&s->lameduck, ms + 1);
}

static void server_close(struct dns_server *s)
{
    while (!list_empty(&s->requests)) {
        request_free(list_entry(s->requests.next, struct dns_request, node));
    }
    ports_close(s);
    pages_close(s);
    follow_close(s);
    loop_timer_stop(&s->start);
    loop_timer_stop(&s->second);
    loop_timer_stop(&s->reload);
    loop_timer_stop(&s->lameduck);
    if (s->log_lines.len > 0) {
        server_on_log(&s->log_hook);
    }
    loop_hook_fini(&s->log_hook);
    setup_unref(s->setup);
    buf_fini(&s->log_lines);
    kvs_free(s->answer);
}

/* --- starting --------------------------------------------------------------------------------- */

/* Finds the machine's own addresses, which identify the service in front of this server. */
static void server_find_ips(struct dns_server *s)
{
    struct ifaddrs *all = NULL;

    s->world.self.ips = s->ips;
    if (getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *a = all; a != NULL && s->world.self.n_ips < ARRAY_LEN(s->ips);
         a = a->ifa_next) {
        char text[INET6_ADDRSTRLEN] = "";
        struct kube_ip ip;

        if (a->ifa_addr != NULL && a->ifa_addr->sa_family == AF_INET) {
            (void)inet_ntop(AF_INET,
                            &((const struct sockaddr_in *)(const void *)a->ifa_addr)->sin_addr,
                            text, sizeof text);
        } else if (a->ifa_addr != NULL && a->ifa_addr->sa_family == AF_INET6) {
            (void)inet_ntop(AF_INET6,
                            &((const struct sockaddr_in6 *)(const void *)a->ifa_addr)->sin6_addr,
                            text, sizeof text);
        }
        if (strncmp(text, "127.", 4) != 0 && strcmp(text, "::1") != 0 &&
            strncmp(text, "fe80:", 5) != 0 && kube_ip_parse(view_str(text), &ip)) {
            s->ips[s->world.self.n_ips++] = ip;
        }
    }
    freeifaddrs(all);
}

static int server_init(struct dns_server *s)
{
    uint64_t seed;

    list_init(&s->ports);
    list_init(&s->requests);
    buf_init(&s->log_lines);
    dns_cluster_init(&s->cluster);
    s->clock = clock_system();
    s->world.cluster = &s->cluster;
    s->world.now_s = loop_now_ms(s->loop) / 1000;
    if (getrandom(&seed, sizeof seed, 0) != (ssize_t)sizeof seed) {
        return KVS_E_INTERNAL;
    }
    rng_init(&s->world.rng, seed);
    server_find_ips(s);
    loop_hook_init(s->loop, &s->log_hook, LOOP_PHASE_FLUSH, server_on_log);
    loop_timer_init(s->loop, &s->start, server_on_start);
    loop_timer_init(s->loop, &s->second, server_on_second);
    loop_timer_init(s->loop, &s->reload, server_on_reload);
    loop_timer_init(s->loop, &s->lameduck, server_on_lameduck);
    s->answer = kvs_malloc(DNS_MESSAGE_MAX);
    return 0;
}

static int server_open(struct dns_server *s, struct kvs_error *error)
{
    int err = server_init(s);

    if (err == 0) {
        err = loop_signal(s->loop, SIGTERM, server_on_signal, s);
    }
    if (err == 0) {
        err = loop_signal(s->loop, SIGINT, server_on_signal, s);
    }
    if (err == 0) {
        err = setup_new(s, &s->setup, error);
    }
    if (err == 0) {
        err = pages_open(s, error);
    }
    if (err == 0) {
        err = follow_open(s, error);
    }
    if (err != 0) {
        return err;
    }
    server_start_reload(s);
    loop_timer_start_repeat(&s->second, SECOND_MS, SECOND_MS);
    loop_timer_start(&s->start, s->setup->config.cluster.is_on ? START_MS : 1);
    return 0;
}

int dns_server_run(const struct dns_server_options *options, struct kvs_error *error)
{
    struct dns_server s = {.options = options, .error = error};
    struct heap_care heap = {.free_bytes = 0};
    int err = loop_new(&s.loop);

    *error = (struct kvs_error){0};
    if (err == 0) {
        s.log = log_new(options->log_level, LOG_FORMAT_JSON, NULL, NULL);
        err = server_open(&s, error);
        if (err == 0) {
            heap_care_start(&heap, s.loop);
            loop_run(s.loop);
            heap_care_stop(&heap);
            err = s.status;
        }
        server_close(&s);
        loop_free(s.loop);
        log_free(s.log);
    }
    if (err != 0 && error->code == 0) {
        error_set(error, err, "%s", kvs_strerror(err));
    }
    return err;
}

int dns_server_check(const struct dns_server_options *options, struct kvs_error *error)
{
    struct dns_config config;
    uint64_t hash;
    int err = setup_read_config(options, &config, &hash, error);

    if (err == 0) {
        dns_config_fini(&config);
    }
    return err;
}
