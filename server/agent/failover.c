#include "failover.h"

#include "cluster/installed/content/runtime_classes.h"
#include "cluster/installed/identity/removal.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/installed/network/nat.h"
#include "cluster/plan/paths.h"
#include "kube/object/schema/version.h"

enum {
    CHECK_EVERY_MS = 2000,
    CHECK_ALONE_MS = 10000, /* with one server, the check only keeps the watch alive */
    CHECK_TIMEOUT_MS = 3000,
    RETRY_MS = 500, /* after all servers have failed */
};

static bool addr_equal(const struct net_addr *a, const struct net_addr *b)
{
    return a->port == b->port && text_is(a->host, b->host);
}

/* An event is a line that starts with its type. For nodes, those of the type MODIFIED are frequent,
 * and change nothing for this machine. */
static void on_events(struct rpc_client_call *call, struct kvs_view bytes)
{
    struct failover_watch *w = container_of(call, struct failover_watch, http.call);
    struct failover *f = w->owner;
    const char *text = bytes.data;

    for (size_t i = 0; i < bytes.len && w->http.code == 200; i++) {
        f->has_news = f->has_news || w == &f->settings ||
                      (w->column == strlen("{\"type\":\"") && text[i] != 'M');
        w->column = text[i] == '\n' ? 0 : w->column + 1;
    }
}

static void on_watch_end(struct rpc_client_call *call,
                         enum rpc_status status,
                         const char *text,
                         struct kvs_view body)
{
    struct failover_watch *w = container_of(call, struct failover_watch, http.call);
    struct failover *f = w->owner;

    (void)status;
    (void)text;
    (void)body;
    w->owner = NULL;
    if (w->http.code == 200 && !f->is_checking) {
        loop_timer_start(&f->timer, 1); /* the server may be stopping */
    }
}

static void keep_watching(struct failover *f, struct failover_watch *w, const char *path)
{
    const struct rpc_http_question question = {.method = "GET", .path = view_str(path)};

    if (w->owner == NULL) {
        w->http =
            (struct rpc_client_http){.call = {.on_done = on_watch_end, .on_message = on_events}};
        w->column = 0;
        w->owner = kube_https_start(f->https, &w->http, &question) == 0 ? f : NULL;
    }
}

static void check_failed(struct failover *f, const char *reason)
{
    if (f->n_failures++ == 0) {
        log_warn(f->log, "API server health check failed",
                 LOG_STR("server", f->servers[f->checked].host), LOG_STR("reason", reason));
    }
    f->checked = (f->checked + 1) % f->n_servers;
    f->must_reconnect = true;
    loop_timer_start(&f->timer, f->n_failures % f->n_servers == 0 ? RETRY_MS : 1);
}

static void use_server(struct failover *f, const struct net_addr *server)
{
    if (!addr_equal(&f->active, server)) {
        log_info(f->log, "switching to another API server", LOG_STR("server", server->host));
        f->active = *server;
        forwarder_switch(f->forwarder, server);
    }
}

static void on_checked(struct rpc_client_call *call,
                       enum rpc_status status,
                       const char *text,
                       struct kvs_view body)
{
    struct failover *f = container_of(call, struct failover, check.call);

    (void)body;
    f->is_checking = false;
    if (f->must_reconnect) {
        loop_timer_start(&f->timer, 1);
    } else if (status != RPC_OK || f->check.code != 200) {
        if (f->check.code == 401 && !f->is_refused) { /* a sync finds out why */
            f->is_refused = true;
            f->has_news = true;
        }
        check_failed(f, status != RPC_OK ? text : "not ready");
    } else {
        if (f->n_failures > 0 && f->is_behind_nat) {
            forwarder_switch(f->forwarder, &f->active); /* the NAT may have forgotten them all */
        }
        f->n_failures = 0;
        f->is_refused = false;
        use_server(f, &f->servers[f->checked]);
        keep_watching(f, &f->settings,
                      SHARED_SECRETS "?watch=1&fieldSelector=metadata.name%3Dkeelson-cluster");
        if (f->is_server) {
            keep_watching(f, &f->leavers, "/api/v1/nodes?watch=1&labelSelector=" REMOVAL_LABEL);
            keep_watching(f, &f->new_runtimes, RUNTIME_CLASSES_NODES "&watch=1");
        }
        keep_watching(f, &f->nat_nodes, NAT_NODES "&watch=1");
        loop_timer_start(&f->timer, f->n_servers > 1 ? CHECK_EVERY_MS : CHECK_ALONE_MS);
    }
}

static void check(struct loop_timer *t)
{
    const struct rpc_http_question question = {
        .method = "GET", .path = VIEW_LITERAL("/readyz"), .timeout_ms = CHECK_TIMEOUT_MS};
    struct failover *f = container_of(t, struct failover, timer);
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};
    char url[NET_TEXT_MAX];

    if (f->must_reconnect) {
        struct net_addr server = f->servers[f->checked];

        kube_https_close(f->https);
        f->https = NULL;
        f->must_reconnect = false;
        loop_timer_stop(&f->timer); /* the requests that just ended have started it */
        server.tls = true;
        if (kube_https_open_at(f->loop, NULL, HOST_NODE_CONF, net_addr_url(&server, url),
                               "keelson-agent/" KUBE_VERSION, &f->https, &error) != 0) {
            check_failed(f, error.msg);
            return;
        }
    }
    f->check = (struct rpc_client_http){.call.on_done = on_checked};
    f->is_checking = kube_https_start(f->https, &f->check, &question) == 0;
    if (!f->is_checking) {
        check_failed(f, error.msg);
    }
}

void failover_init(struct failover *f,
                   struct loop *loop,
                   struct log *log,
                   struct forwarder *forwarder)
{
    *f = (struct failover){.loop = loop, .log = log, .forwarder = forwarder};
    loop_timer_init(loop, &f->timer, check);
}

bool failover_set_servers(struct failover *f, yyjson_mut_val *servers)
{
    struct net_addr parsed;
    size_t n = 0;

    JSON_EACH(server, servers) {
        if (n < FAILOVER_SERVERS_MAX && net_addr_parse(json_str(server, ""), &parsed) == 0) {
            f->servers[n++] = parsed;
        }
    }
    if (n == 0) {
        return fail("no API server is known; run keelson join with the address of one");
    }
    f->n_servers = n;
    f->checked = 0;
    f->must_reconnect = true;
    for (size_t i = 0; i < n; i++) {
        if (addr_equal(&f->servers[i], &f->active)) {
            f->checked = i;
        }
    }
    loop_timer_start(&f->timer, 1);
    if (f->forwarder->watch != NULL) {
        return true;
    }
    f->active = f->servers[0];
    return forwarder_listen(f->forwarder, f->loop, &f->active);
}

void failover_reconnect(struct failover *f)
{
    forwarder_switch(f->forwarder, &f->active);
    f->must_reconnect = true;
    loop_timer_start(&f->timer, 1);
}
