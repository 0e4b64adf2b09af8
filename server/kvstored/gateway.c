#include "gateway.h"

#include <stdio.h>

#include "base/confine.h"
#include "shared/limits.h"
#include "shared/sockets.h"
#include "subcommand.h"
#include "loop/tcp_proxy.h"

struct gateway {
    const char *listen_addr;
    const char *endpoints;
    uint32_t retry_delay_ms;
    bool help;

    struct net_addr listen;
    struct net_addr targets[TCP_PROXY_TARGETS_MAX];
    size_t n_targets;
    struct loop *loop;
};

static int gateway_parse(struct gateway *g, int argc, char **argv, struct kvs_error *ret_error)
{
    const struct flag table[] = {
        {"Gateway", "listen-addr", FLAG_STRING, &g->listen_addr, "127.0.0.1:23790",
         "address to listen on"},
        {NULL, "endpoints", FLAG_STRING, &g->endpoints, "127.0.0.1:2379",
         "members to forward connections to, separated by commas"},
        {NULL, "retry-delay", FLAG_DURATION_MS, &g->retry_delay_ms, "1m0s",
         "how long to try other members first after a member failed to respond"},
        {NULL, "discovery-srv", FLAG_REFUSED, NULL, "", "list the members in --endpoints"},
        {NULL, "discovery-srv-name", FLAG_NO_EFFECT, NULL, "",
         "no effect: DNS discovery is not supported"},
        {NULL, "insecure-discovery", FLAG_NO_EFFECT_BOOL, NULL, "false",
         "no effect: DNS discovery is not supported"},
        {NULL, "trusted-ca-file", FLAG_NO_EFFECT, NULL, "",
         "no effect: DNS discovery is not supported"},
        {NULL, "help", FLAG_BOOL, &g->help, "false", "print this text and exit"},
    };
    const struct flags flags = {.table = table, .n = ARRAY_LEN(table)};

    return subcommand_parse(&flags, &g->help, argc, argv, ret_error);
}

static int gateway_read_addresses(struct gateway *g, struct kvs_error *ret_error)
{
    int err;

    if (net_addr_parse(g->listen_addr, &g->listen) != 0) {
        return subcommand_fail(ret_error, "--listen-addr must be host:port", g->listen_addr);
    }
    err = subcommand_endpoints(g->endpoints, &g->listen, g->targets, TCP_PROXY_TARGETS_MAX,
                               &g->n_targets, ret_error);
    for (size_t i = 0; i < g->n_targets; i++) {
        g->targets[i].tls = false; /* between client and member */
    }
    return err;
}

static void gateway_stop(void *ctx)
{
    tcp_proxy_stop(ctx);
}

static int gateway_serve(struct gateway *g, struct log *log, struct kvs_error *ret_error)
{
    struct tcp_proxy *proxy;
    int err = tcp_proxy_new(g->loop, log, &g->listen, g->targets, g->n_targets, g->retry_delay_ms,
                            &proxy, ret_error);

    if (err != 0) {
        return err;
    }
    log_info(log, "ready to proxy client requests", LOG_STR("endpoints", g->endpoints));
    err = subcommand_run(g->loop, gateway_stop, proxy);
    if (err == 0) {
        tcp_proxy_free(proxy);
    }
    return err;
}

int gateway_run(int argc, char **argv)
{
    struct gateway g = {
        .listen_addr = "127.0.0.1:23790", .endpoints = "127.0.0.1:2379", .retry_delay_ms = 60000};
    struct kvs_error error = {0};
    struct log *log = log_new(LOG_INFO, LOG_FORMAT_JSON, NULL, NULL);
    int err = gateway_parse(&g, argc, argv, &error);

    if (err == 0 && !g.help) {
        err = gateway_read_addresses(&g, &error);
    }
    if (err == 0 && !g.help) {
        limits_raise_files();
        err = log != NULL ? loop_new(&g.loop) : KVS_E_NOMEM;
        sockets_allow(g.listen_addr);
        err = err != 0 ? err : confine_self("kvstored gateway", CONFINE_SERVER, &error);
    }
    if (err == 0 && !g.help) {
        err = gateway_serve(&g, log, &error);
    }
    if (g.loop != NULL) {
        loop_free(g.loop);
    }
    log_free(log);
    if (err != 0) {
        (void)fprintf(stderr, "kvstored gateway: %s\n",
                      error.msg[0] != '\0' ? error.msg : kvs_strerror(err));
    }
    return err != 0 ? 1 : 0;
}
