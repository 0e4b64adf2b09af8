/* Asks a member for its level whenever the connection to it comes up, since it may have been
 * upgraded or rolled back. The question is one for the hash at a revision that no store reaches,
 * because each release reacts to that in its own way (docs/internals/format.md, "Levels"). */
#include "base/alloc.h"
#include "base/backoff.h"
#include "node/kvs_node.h"
#include "node/node_level.h"

enum {
    PROBE_CONNECT_MS = 5000,
    PROBE_PAUSE_MS_MIN = 50,
    PROBE_PAUSE_MS_MAX = 2000,
    /* A process that is ending hangs up too, but then the connection for Raft goes as well. */
    PROBE_HANG_UPS = 2,
};

struct probe {
    struct list link;
    struct kvs_node *k;
    uint64_t id;
    struct net_addr addr;
    struct peer_info_request request;
    struct loop_timer pause;
    unsigned pause_ms;
    unsigned hang_ups;
    bool asking;
    bool outdated; /* the connection that it was made for is gone */
};

static void probe_free(struct probe *p)
{
    struct kvs_node *k = p->k;

    loop_timer_stop(&p->pause);
    list_remove(&p->link);
    kvs_free(p);
    if (list_empty(&k->probes) && k->probes_ended != NULL) {
        k->probes_ended(k);
    }
}

static void probe_later(struct probe *p)
{
    loop_timer_start(&p->pause, p->pause_ms);
    p->pause_ms = backoff_next(p->pause_ms, PROBE_PAUSE_MS_MIN, PROBE_PAUSE_MS_MAX);
}

/* False: the level is still open. */
static bool probe_conclude(struct probe *p)
{
    const struct peer_info_request *r = &p->request;
    struct node *n = p->k->node;

    p->hang_ups = r->hung_up ? p->hang_ups + 1 : 0;
    if (p->hang_ups >= PROBE_HANG_UPS) {
        node_level_observed(n, p->id, FEATURE_LEVEL_FIRST);
        return true;
    }
    if (r->status != 0) {
        return false;
    }
    if (node_level_reported(n, p->id, r->info) != 0) {
        node_level_observed(n, p->id, FEATURE_LEVEL_AUTH); /* it took the question literally */
    }
    return true;
}

static void probe_answered_cb(struct peer_info_request *request)
{
    struct probe *p = container_of(request, struct probe, request);

    p->asking = false;
    if (p->outdated || p->k->node == NULL || probe_conclude(p)) {
        probe_free(p);
    } else {
        probe_later(p);
    }
}

static void probe_ask(struct probe *p)
{
    struct kvs_node *k = p->k;
    const struct peer_hash_question question = {
        .cluster_id = k->cluster_id,
        .from = k->member_id,
        .to = p->id,
        .revision = KVS_NODE_PROBE_REVISION,
    };

    p->request.cb = probe_answered_cb;
    p->asking = peer_hash_fetch(k->loop, &p->addr, k->peer_client_tls, PROBE_CONNECT_MS, &question,
                                &p->request) == 0;
    if (!p->asking) {
        probe_later(p);
    }
}

static void probe_pause_cb(struct loop_timer *timer)
{
    probe_ask(container_of(timer, struct probe, pause));
}

static void probe_start(struct kvs_node *k, uint64_t id, const struct net_addr *addr)
{
    struct probe *p = kvs_calloc(1, sizeof *p);

    if (p == NULL) {
        return; /* newer features wait until the next connection */
    }
    *p = (struct probe){.k = k, .id = id, .addr = *addr, .pause_ms = PROBE_PAUSE_MS_MIN};
    loop_timer_init(k->loop, &p->pause, probe_pause_cb);
    list_push_back(&k->probes, &p->link);
    probe_ask(p);
}

static void probes_cancel(struct kvs_node *k, uint64_t id)
{
    LIST_FOREACH_SAFE(it, after, &k->probes)
    {
        struct probe *p = list_entry(it, struct probe, link);

        if (p->id == id && p->asking) {
            p->outdated = true;
            peer_info_cancel(&p->request);
        } else if (p->id == id) {
            probe_free(p);
        }
    }
}

void kvs_node_peer_link(void *ctx, uint64_t id, const struct net_addr *addr)
{
    struct kvs_node *k = ctx;

    probes_cancel(k, id);
    if (k->node == NULL) {
        return;
    }
    node_level_connected(k->node, id, addr != NULL);
    if (addr != NULL) {
        probe_start(k, id, addr);
    }
}

void kvs_node_tell_levels(struct kvs_node *k, struct peer_question *question)
{
    BUF(report);

    node_levels_report(k->node, &report);
    peer_question_answer(question, report.failed ? (struct kvs_view){0} : buf_view(&report));
}

void kvs_node_end_probes(struct kvs_node *k, void (*then)(struct kvs_node *k))
{
    if (list_empty(&k->probes)) {
        then(k);
    } else {
        k->probes_ended = then;
    }
}
