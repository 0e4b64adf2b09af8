#include "grpcproxy/grpcproxy.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "grpcproxy/follow.h"
#include "grpcproxy/methods.h"
#include "grpcproxy/pages.h"

enum { PROXY_GRACE_MS = 2000 }; /* for calls at the end */

struct grpcproxy {
    struct loop *loop;
    struct log *log;
    struct arena arena; /* of the space */
    struct rpc_server *server;
    struct passage_way way;
    struct methods methods;
    struct follow follow;
    struct roster roster;
    struct pages pages;
};

static int proxy_connect(struct grpcproxy *p, const struct grpcproxy_options *options)
{
    const struct upstream_options upstream = {
        .members = options->members,
        .n_members = options->n_members,
        .tls = options->member_tls,
        .recv_message_max = options->response_max,
        .ping_interval_ms = options->member_ping_interval_ms,
        .ping_timeout_ms = options->member_ping_timeout_ms,
    };

    return upstream_new(p->loop, p->log, &upstream, &p->way.upstream);
}

static int
proxy_serve(struct grpcproxy *p, const struct grpcproxy_options *options, struct kvs_error *error)
{
    const struct rpc_limits limits = {
        .recv_message_max = options->request_max,
        .streams_max = options->streams_max,
        .ping_min_interval_ms = options->ping_min_interval_ms,
        .ping_interval_ms = options->ping_interval_ms,
        .ping_timeout_ms = options->ping_timeout_ms,
    };
    int err = rpc_server_new(p->loop, &limits, p->log, &p->server);

    if (err == 0) {
        err = methods_register(&p->methods, &p->way, &p->roster, p->server);
    }
    if (err == 0) {
        err = follow_register(&p->follow, p->server);
    }
    if (err == 0) {
        p->pages = (struct pages){&p->way, p->server, &p->follow};
        rpc_http(p->server, pages_handle, &p->pages);
    }
    if (err == 0) {
        err = rpc_listen(p->server, &options->listen, options->listen_tls, RPC_LISTEN_ALL, 0, NULL,
                         error);
    }
    if (err == 0 && options->metrics.port != 0) {
        err = rpc_listen(p->server, &options->metrics,
                         options->metrics.tls ? options->listen_tls : NULL, RPC_LISTEN_HTTP, 0,
                         NULL, error);
    }
    return err;
}

int grpcproxy_new(struct loop *loop,
                  struct log *log,
                  const struct grpcproxy_options *options,
                  struct grpcproxy **ret_proxy,
                  struct kvs_error *error)
{
    struct grpcproxy *p = kvs_calloc(1, sizeof *p);
    int err;

    if (p == NULL) {
        return KVS_E_NOMEM;
    }
    p->loop = loop;
    p->log = log;
    p->way.loop = loop;
    p->way.log = log;
    list_init(&p->way.streams);
    arena_init(&p->arena, 0);
    follow_init(&p->follow, &p->way);
    roster_init(&p->roster, &p->way, log, options->advertise, options->resolver_prefix,
                options->resolver_ttl_s);
    err = space_init(&p->way.space, view_str(options->space), &p->arena);
    if (err == 0) {
        err = proxy_connect(p, options);
    }
    if (err == 0) {
        err = proxy_serve(p, options, error);
    }
    if (err != 0) {
        grpcproxy_free(p);
        return err;
    }
    roster_start(&p->roster);
    *ret_proxy = p;
    return 0;
}

/* Who waits for an answer has had the time for it: the server goes first, so that nothing new is
 * asked of the members. */
static void proxy_on_drained(void *ctx)
{
    struct grpcproxy *p = ctx;

    rpc_server_free(p->server);
    p->server = NULL;
    upstream_free(p->way.upstream);
    p->way.upstream = NULL;
}

void grpcproxy_stop(struct grpcproxy *p)
{
    roster_stop(&p->roster);
    passage_end_streams(&p->way);
    follow_end_streams(&p->follow);
    rpc_drain(p->server, PROXY_GRACE_MS, proxy_on_drained, p);
}

void grpcproxy_free(struct grpcproxy *p)
{
    rpc_server_free(p->server);
    upstream_free(p->way.upstream);
    kvs_assert(list_empty(&p->way.streams));
    follow_fini(&p->follow);
    arena_fini(&p->arena);
    kvs_free(p);
}
