#include "subcommand.h"

#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/error.h"
#include "base/view.h"
#include "base/notify.h"

enum { SUBCOMMAND_ARGS_MAX = 64 };

int subcommand_fail(struct kvs_error *ret_error, const char *what, const char *value)
{
    return error_set(ret_error, KVS_E_INVALID, "%s: %s", what, value);
}

/* ---- the command line ---- */

int subcommand_parse(
    const struct flags *flags, const bool *help, int argc, char **argv, struct kvs_error *ret_error)
{
    char *rest[SUBCOMMAND_ARGS_MAX];
    int n = 0;
    bool start = false;
    int err;

    if (argc > SUBCOMMAND_ARGS_MAX) {
        return subcommand_fail(ret_error, "too many arguments", argv[SUBCOMMAND_ARGS_MAX]);
    }
    for (int i = 0; i < argc; i++) {
        if (!start && strcmp(argv[i], "start") == 0) {
            start = true;
        } else {
            rest[n++] = argv[i];
        }
    }
    err = flags_parse_command_line(flags, n, rest, ret_error);
    if (err == 0 && (*help || !start)) {
        (void)printf("Usage: kvstored %s start [flags]\n", argv[0]);
        flags_print(flags);
    }
    if (err == 0 && !*help && !start) {
        err = subcommand_fail(ret_error, "missing command", "start");
    }
    return err;
}

/* ---- addresses ---- */

static struct addrinfo *endpoint_look_up(const struct net_addr *addr)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;

    return getaddrinfo(addr->host, NULL, &hints, &found) == 0 ? found : NULL;
}

static bool endpoint_is_same(const struct net_addr *one, const struct net_addr *other)
{
    struct addrinfo *here = endpoint_look_up(one);
    struct addrinfo *there = endpoint_look_up(other);
    bool same = false;

    for (const struct addrinfo *a = here; a != NULL; a = a->ai_next) {
        for (const struct addrinfo *b = there; b != NULL; b = b->ai_next) {
            same = same || (a->ai_addrlen == b->ai_addrlen &&
                            memcmp(a->ai_addr, b->ai_addr, a->ai_addrlen) == 0);
        }
    }
    if (here != NULL) {
        freeaddrinfo(here);
    }
    if (there != NULL) {
        freeaddrinfo(there);
    }
    return same;
}

static int endpoint_parse(const char *text,
                          const struct net_addr *listen,
                          struct net_addr *ret_endpoint,
                          struct kvs_error *ret_error)
{
    if (net_addr_parse(text, ret_endpoint) != 0) {
        return subcommand_fail(ret_error, "an address in --endpoints is not host:port or a URL",
                               text);
    }
    if (ret_endpoint->port == listen->port && endpoint_is_same(ret_endpoint, listen)) {
        return subcommand_fail(ret_error, "--endpoints contains the address of --listen-addr",
                               text);
    }
    return 0;
}

int subcommand_endpoints(const char *list,
                         const struct net_addr *listen,
                         struct net_addr *ret_endpoints,
                         size_t n_max,
                         size_t *ret_n,
                         struct kvs_error *ret_error)
{
    struct kvs_view item;
    size_t n = 0;
    int err = 0;

    while (err == 0 && view_next_item(&list, &item)) {
        char text[NET_TEXT_MAX];

        (void)snprintf(text, sizeof text, "%.*s", (int)item.len, (const char *)item.data);
        if (item.len >= sizeof text) {
            err = subcommand_fail(ret_error, "an address in --endpoints is too long", text);
        } else if (n == n_max) {
            err =
                subcommand_fail(ret_error, "too many addresses in --endpoints, starting at", text);
        } else {
            err = endpoint_parse(text, listen, &ret_endpoints[n++], ret_error);
        }
    }
    if (err == 0 && n == 0) {
        err = subcommand_fail(ret_error, "no address in --endpoints", "");
    }
    *ret_n = n;
    return err;
}

/* ---- at work ---- */

struct subcommand {
    void (*stop)(void *ctx);
    void *ctx;
};

static void subcommand_on_signal(void *ctx, int signal_number)
{
    struct subcommand *s = ctx;
    void (*stop)(void *) = s->stop;

    (void)signal_number;
    notify_service_manager("STOPPING=1");
    s->stop = NULL; /* once, however many signals come */
    if (stop != NULL) {
        stop(s->ctx);
    }
}

int subcommand_run(struct loop *loop, void (*stop)(void *ctx), void *ctx)
{
    struct subcommand s = {stop, ctx};
    int err = loop_signal(loop, SIGTERM, subcommand_on_signal, &s);

    if (err == 0) {
        err = loop_signal(loop, SIGINT, subcommand_on_signal, &s);
    }
    if (err == 0) {
        notify_service_manager("READY=1");
        loop_run(loop);
    }
    return err;
}
