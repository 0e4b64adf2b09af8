/* HTTP endpoints: /health, /ready and /metrics, each at the address that its plugin names. */
#include <string.h>

#include "base/alloc.h"
#include "kube/api/pages/pages.h"
#include "kube/node/dns/driver/server_int.h"
#include "rpc/rpc_server.h"

enum page { PAGE_HEALTH, PAGE_READY, PAGE_METRICS, PAGE_COUNT };

enum { PLACES_MAX = 32 };

struct dns_pages {
    struct dns_server *server;
    struct rpc_server *rpc;
    struct dns_place places[PLACES_MAX];
    enum page pages[PLACES_MAX];
    size_t n;
};

static void pages_handle(void *ctx, struct rpc_call *call)
{
    static const char *const paths[PAGE_COUNT] = {"/health", "/ready", "/metrics"};
    static const char plain[] = "text/plain; charset=utf-8";
    struct dns_pages *pages = ctx;
    struct dns_server *s = pages->server;
    enum page page = (enum page)rpc_call_listener_tag(call);
    struct buf body;

    buf_init(&body);
    if (!view_equal_str(rpc_call_path(call), paths[page])) {
        buf_append_str(&body, "404 page not found\n");
        kube_page_reply(call, KUBE_PAGE_BARE, 404, plain, &body);
    } else if (page == PAGE_METRICS) {
        counts_write(s, &body);
        kube_page_reply(call, KUBE_PAGE_BARE, 200, "text/plain; version=0.0.4; charset=utf-8",
                        &body);
    } else if (page == PAGE_HEALTH) {
        buf_append_str(&body, s->stopping ? "Shutting down" : "OK");
        kube_page_reply(call, KUBE_PAGE_BARE, s->stopping ? 503 : 200, plain, &body);
    } else {
        bool ready = s->serving && !s->stopping && follow_is_loaded(s);

        buf_append_str(&body, ready ? "OK" : "kubernetes");
        kube_page_reply(call, KUBE_PAGE_BARE, ready ? 200 : 503, plain, &body);
    }
}

static void pages_add(struct dns_pages *p, enum page page, const struct dns_place *place)
{
    if (place == NULL || p->n == PLACES_MAX) {
        return;
    }
    for (size_t i = 0; i < p->n; i++) {
        if (p->pages[i] == page && p->places[i].port == place->port &&
            strcmp(p->places[i].host, place->host) == 0) {
            return;
        }
    }
    p->places[p->n] = *place;
    p->pages[p->n++] = page;
}

static int pages_listen(struct dns_pages *p, struct kvs_error *error)
{
    struct dns_server *s = p->server;
    int err = rpc_server_new(s->loop, &rpc_limits_for_pages, s->log, &p->rpc);

    if (err != 0) {
        return err;
    }
    rpc_http(p->rpc, pages_handle, p);
    for (size_t i = 0; i < p->n && err == 0; i++) {
        err = kube_pages_listen(p->rpc, p->places[i].host, p->places[i].port, NULL, p->pages[i],
                                error);
    }
    return err;
}

static bool pages_equal(const struct dns_pages *a, const struct dns_pages *b)
{
    return a->n == b->n && memcmp(a->pages, b->pages, sizeof a->pages) == 0 &&
           memcmp(a->places, b->places, sizeof a->places) == 0;
}

int pages_open(struct dns_server *s, struct kvs_error *error)
{
    struct dns_pages *p = kvs_calloc(1, sizeof *p);
    int err;

    p->server = s;
    for (size_t i = 0; i < s->setup->config.n_blocks; i++) {
        const struct dns_block *b = &s->setup->config.blocks[i];

        pages_add(p, PAGE_HEALTH, b->health);
        pages_add(p, PAGE_READY, b->ready);
        pages_add(p, PAGE_METRICS, b->prometheus);
    }
    if (s->pages != NULL && pages_equal(s->pages, p)) {
        kvs_free(p);
        return 0;
    }
    pages_close(s); /* the new ones may want the same ports */
    s->pages = p;
    err = pages_listen(p, error);
    if (err != 0) {
        pages_close(s);
    }
    return err;
}

void pages_close(struct dns_server *s)
{
    if (s->pages != NULL) {
        rpc_server_free(s->pages->rpc);
        kvs_free(s->pages);
        s->pages = NULL;
    }
}
