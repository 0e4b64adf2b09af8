#include "kube/node/proxy/driver/balancers.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "rpc/front.h"

enum { FIRST_RETRY_MS = 200, RETRY_MS = 2000 };

struct balancer {
    struct list node;
    const struct proxy_balancers *all;
    struct loop_timer retry;
    unsigned n_failures;
    uint16_t port;
    size_t n_here;
    bool is_wanted;
    size_t name_len;
    char name[]; /* "namespace/name" */
};

/* --- responses -------------------------------------------------------------------------------- */

static void balancer_answer(void *ctx, struct rpc_call *call)
{
    const struct balancer *b = ctx;
    size_t namespace = (size_t)((const char *)memchr(b->name, '/', b->name_len) - b->name);
    char weight[24];
    const struct rpc_http_field fields[] = {{"x-content-type-options", "nosniff"},
                                            {"x-load-balancing-endpoint-weight", weight}};
    struct buf body;

    (void)snprintf(weight, sizeof weight, "%zu", b->n_here);
    buf_init(&body);
    buf_printf(&body,
               "{\n\t\"service\": {\n\t\t\"namespace\": \"%.*s\",\n\t\t\"name\": \"%.*s\"\n\t},\n"
               "\t\"localEndpoints\": %zu,\n\t\"serviceProxyHealthy\": true\n}",
               (int)namespace, b->name, (int)(b->name_len - namespace - 1), b->name + namespace + 1,
               b->n_here);
    rpc_http_reply(call, b->n_here > 0 ? 200 : 503, "application/json", fields, ARRAY_LEN(fields),
                   buf_take(&body));
}

/* --- ports ------------------------------------------------------------------------------------ */

static void balancer_free(struct balancer *b)
{
    list_remove(&b->node);
    loop_timer_stop(&b->retry);
    rpc_front_unlisten(b->all->front, b);
    kvs_free(b);
}

/* At the first attempt, the child may still have the port for another service. */
static void balancer_listen(struct loop_timer *retry)
{
    struct balancer *b = container_of(retry, struct balancer, retry);
    const struct net_addr addr = {.port = b->port};
    struct kvs_error error = {0};

    if (rpc_front_listen(b->all->front, &addr, 0, balancer_answer, b, &error) == 0) {
        return;
    }
    loop_timer_start(retry, ++b->n_failures == 1 ? FIRST_RETRY_MS : RETRY_MS);
    if (b->n_failures == 2) {
        log_error(b->all->log, "failed to open a health-check port", LOG_STR("service", b->name),
                  LOG_U64("port", b->port), LOG_STR("error", error.msg));
    }
}

static void balancers_add(struct proxy_balancers *all, const struct proxy_health *h)
{
    struct balancer *b = kvs_calloc(1, sizeof *b + h->service.len + 1);

    *b = (struct balancer){
        .all = all, .port = h->port, .n_here = h->n_here, .name_len = h->service.len};
    memcpy(b->name, h->service.data, h->service.len);
    list_push_back(&all->all, &b->node);
    loop_timer_init(all->loop, &b->retry, balancer_listen);
    balancer_listen(&b->retry);
}

static struct balancer *balancers_find(struct proxy_balancers *all, const struct proxy_health *h)
{
    LIST_FOREACH(it, &all->all)
    {
        struct balancer *b = list_entry(it, struct balancer, node);

        if (b->port == h->port && view_equal(view_make(b->name, b->name_len), h->service)) {
            return b;
        }
    }
    return NULL;
}

void proxy_balancers_update(struct proxy_balancers *all, const struct proxy_world *w)
{
    struct kvs_view at = view_make("", 0);
    struct proxy_health h;

    while (proxy_world_health(w, &at, &h)) {
        struct balancer *b = balancers_find(all, &h);

        if (b != NULL) {
            b->is_wanted = true;
            b->n_here = h.n_here;
        }
    }
    LIST_FOREACH_SAFE(it, after, &all->all)
    {
        struct balancer *b = list_entry(it, struct balancer, node);

        if (!b->is_wanted) {
            balancer_free(b);
        } else {
            b->is_wanted = false;
        }
    }
    for (at = view_make("", 0); proxy_world_health(w, &at, &h);) {
        if (balancers_find(all, &h) == NULL) {
            balancers_add(all, &h);
        }
    }
}

void proxy_balancers_init(struct proxy_balancers *b,
                          struct loop *l,
                          struct log *log,
                          struct rpc_front *front)
{
    b->front = front;
    b->loop = l;
    b->log = log;
    list_init(&b->all);
}

void proxy_balancers_fini(struct proxy_balancers *b)
{
    LIST_FOREACH_SAFE(it, after, &b->all)
    {
        balancer_free(list_entry(it, struct balancer, node));
    }
}
