/* A worker's end of the tunnel. It connects to all servers, and gives each packet to the first one
 * that reaches its destination. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/must.h"
#include "cluster/installed/network/nat.h"
#include "cluster/plan/components.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "tunnel_int.h"

/* At a first join, the servers start to listen a moment after the worker starts to call. */
enum { QUICK_RETRIES = 25, QUICK_RETRY_MS = 200, RETRY_MS = 2000, STATE_BYTES = 256 };

struct uplink {
    struct tunnel_link link;
    struct tunnel *tunnel;
    const char *name;
    struct net_addr address;
    struct buf routes; /* struct tunnel_range */
    struct loop_timer retry;
    unsigned n_failures;
    int state_fd;
    char state[STATE_BYTES];
};

struct uplinks {
    size_t n;
    struct uplink all[];
};

/* All of the array is written, so that a reader never finds the file empty. */
static void uplink_report(struct uplink *u, const char *state)
{
    if (text_is(state, u->state)) {
        return;
    }
    log_info(u->tunnel->log, "the tunnel to a server has changed", LOG_STR("server", u->name),
             LOG_STR("state", state));
    memset(u->state, 0, sizeof u->state);
    (void)snprintf(u->state, sizeof u->state, "%s", state);
    if (lseek(u->state_fd, 0, SEEK_SET) != 0 || write(u->state_fd, u->state, sizeof u->state) < 0) {
        log_warn(u->tunnel->log, "cannot write to " NAT_STATES, LOG_STR("error", strerror(errno)));
    }
}

/* Any node can get a certificate for a server's address, but not one with a server's name. */
static bool uplink_opened(struct tunnel_link *link, const char *node)
{
    return text_is(node, container_of(link, struct uplink, link)->name);
}

static void uplink_received(void *link, unsigned type, struct kvs_view body)
{
    struct uplink *u = container_of((struct tunnel_link *)link, struct uplink, link);

    if (type == TUNNEL_PACKET) {
        tunnel_deliver(u->tunnel, body);
    } else if (type == TUNNEL_ROUTES) {
        buf_clear(&u->routes);
        buf_append_view(&u->routes, body);
        u->n_failures = 0;
        uplink_report(u, NAT_CONNECTED);
    }
}

static void uplink_closed(struct tunnel_link *link, const char *reason)
{
    struct uplink *u = container_of(link, struct uplink, link);

    buf_clear(&u->routes);
    uplink_report(u, reason);
    loop_timer_start(&u->retry, u->n_failures++ < QUICK_RETRIES ? QUICK_RETRY_MS : RETRY_MS);
}

static void uplink_connect(struct loop_timer *timer)
{
    struct uplink *u = container_of(timer, struct uplink, retry);

    must(stream_connect(u->tunnel->loop, &u->address, u->tunnel->tls, NULL, &tunnel_link_ops,
                        &u->link, &u->link.stream));
    tunnel_link_watch(&u->link, u->tunnel->loop);
}

static struct tunnel_link *uplinks_route(void *end, const struct tunnel_range *to)
{
    struct uplinks *uplinks = end;

    for (size_t i = 0; i < uplinks->n; i++) {
        if (tunnel_find(buf_view(&uplinks->all[i].routes), sizeof *to, to) != NULL) {
            return &uplinks->all[i].link;
        }
    }
    return NULL;
}

static bool uplink_init(struct uplink *u, struct tunnel *t, const char *name, const char *address)
{
    const char *path = textf(NAT_STATES "/%s", name);

    *u = (struct uplink){
        .link = {.on_open = uplink_opened, .on_frame = uplink_received, .on_close = uplink_closed},
        .tunnel = t,
        .name = name,
        .address = {.port = (uint16_t)components[COMPONENT_TUNNEL].port, .tls = true}};
    (void)snprintf(u->address.host, sizeof u->address.host, "%s", address);
    u->state_fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    return u->state_fd >= 0 || fail("cannot write %s: %s", path, strerror(errno));
}

static bool uplinks_start(struct tunnel *t)
{
    struct uplinks *uplinks = t->end;

    for (size_t i = 0; i < uplinks->n; i++) {
        loop_timer_init(t->loop, &uplinks->all[i].retry, uplink_connect);
        loop_timer_start(&uplinks->all[i].retry, 1);
    }
    return true;
}

bool tunnel_worker_open(struct tunnel *t, const struct host *h)
{
    const struct tls_options options = {.cert_file = HOST_PKI "/node.pem",
                                        .key_file = HOST_PKI "/node.pem",
                                        .ca_text = h->cluster.trust.kubelet};
    yyjson_mut_val *servers = h->cluster.servers;
    size_t n = yyjson_mut_obj_size(servers);
    struct uplinks *uplinks = scratch_alloc(sizeof *uplinks + n * sizeof *uplinks->all);
    /* Workers start at different servers, to spread the load. */
    size_t at = (uint16_t)checksum64(h->name, strlen(h->name), 0);
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};
    bool ok = files_make_dir(NAT_STATES, 0700);

    uplinks->n = n;
    t->end = uplinks;
    t->start = uplinks_start;
    t->route = uplinks_route;
    JSON_EACH_KEY(name, servers) {
        ok = ok && uplink_init(&uplinks->all[at++ % n], t, json_str(name, ""),
                               json_str(yyjson_mut_obj_iter_get_val(name), ""));
    }
    return ok && (tls_context_new_client(&options, &t->tls, &error) == 0 || fail("%s", error.msg));
}
