/* Carries the questions of node_locate.c over sockets, and answers those of other members. */
#include <string.h>

#include "base/alloc.h"
#include "base/bytes.h"
#include "base/checksum.h"
#include "base/error.h"
#include "base/view.h"
#include "node/join_list.h"
#include "node/kvs_node.h"
#include "node/node_locate.h"

enum { LOCATE_TIMEOUT_MS = 2000 };

struct locator {
    struct locate locate;
    struct kvs_node *k;
    struct list questions;
    struct join_list list;
    bool resolving;
    void (*ended)(struct kvs_node *k);
};

struct question {
    struct list link;
    struct locator *l;
    struct net_addr addr;
    enum locate_target target;
    struct peer_info_request request;
};

/* The seed itself is secret, since it keys hash tables. */
static uint64_t locate_process(const struct kvs_node *k)
{
    return checksum64(&k->seed, sizeof k->seed, 0);
}

static bool locate_parse(struct kvs_view url, struct net_addr *ret_addr)
{
    char text[NET_TEXT_MAX];

    if (url.len == 0 || url.len >= sizeof text) {
        return false;
    }
    memcpy(text, url.data, url.len);
    text[url.len] = '\0';
    return net_addr_parse(text, ret_addr) == 0;
}

/* --- the member that is asked --- */

void kvs_node_tell_place(void *ctx,
                         struct peer_question *question,
                         uint64_t from,
                         struct kvs_view url)
{
    struct kvs_node *k = ctx;
    const struct net_addr *linked =
        k->transport != NULL ? peer_transport_linked(k->transport, from) : NULL;
    char text[NET_TEXT_MAX];
    BUF(answer);

    buf_append_le64(&answer, locate_process(k));
    if (linked != NULL) {
        buf_append_view(&answer, view_str(net_addr_url(linked, text)));
    } else if (url.len > 0 && k->node != NULL && from != k->member_id) {
        node_peer_hint(k->node, from, url);
    }
    peer_question_answer(question, answer.failed ? (struct kvs_view){0} : buf_view(&answer));
}

/* --- the member that asks --- */

static void locate_maybe_end(struct locator *l)
{
    struct kvs_node *k = l->k;
    void (*ended)(struct kvs_node * k) = l->ended;

    if (ended != NULL && !l->resolving && list_empty(&l->questions)) {
        kvs_free(l);
        k->locator = NULL;
        ended(k);
    }
}

static void locate_answered_cb(struct peer_info_request *r)
{
    struct question *q = container_of(r, struct question, request);
    struct locator *l = q->l;
    struct locate_answer answer = {.removed = r->removed, .member_id = r->member_id};
    bool has_answered = r->status == 0 && r->info.len >= 8;
    char url[NET_TEXT_MAX];

    if (has_answered) {
        answer.process = load_le64(r->info.data);
        answer.our_url = view_skip(r->info, 8);
    }
    if (l->ended == NULL && !l->k->stopping && (has_answered || r->removed)) {
        locate_answered(&l->locate, view_str(net_addr_url(&q->addr, url)), q->target, &answer);
    }
    list_remove(&q->link);
    kvs_free(q);
    locate_maybe_end(l);
}

/* A question that cannot be sent is like one that gets no answer. */
static void locate_send(struct locator *l, const struct net_addr *addr, enum locate_target target)
{
    struct kvs_node *k = l->k;
    const struct peer_locate_question what = {k->cluster_id, k->member_id,
                                              locate_new_url(&l->locate)};
    struct question *q = kvs_malloc(sizeof *q);

    if (q == NULL) {
        return;
    }
    *q = (struct question){
        .l = l, .addr = *addr, .target = target, .request.cb = locate_answered_cb};
    if (peer_locate_fetch(k->loop, addr, k->peer_client_tls, LOCATE_TIMEOUT_MS, &what,
                          &q->request) == 0) {
        list_push_back(&l->questions, &q->link);
    } else {
        kvs_free(q);
    }
}

static void locate_ask(struct locate *locate, struct kvs_view url, enum locate_target target)
{
    struct net_addr addr;

    if (locate_parse(url, &addr)) {
        locate_send(container_of(locate, struct locator, locate), &addr, target);
    }
}

static void locate_resolved_cb(struct join_list *list)
{
    struct locator *l = container_of(list, struct locator, list);

    l->resolving = false;
    for (size_t i = 0; l->ended == NULL && i < list->n_addresses; i++) {
        locate_send(l, &list->addresses[i], LOCATE_MEMBER);
    }
    locate_maybe_end(l);
}

static void locate_ask_list(struct locate *locate)
{
    struct locator *l = container_of(locate, struct locator, locate);

    l->list.cb = locate_resolved_cb;
    l->resolving = l->k->options.join_urls != NULL && join_list_resolve(l->k, &l->list) == 0;
}

static bool locate_is_asking(struct locate *locate)
{
    const struct locator *l = container_of(locate, struct locator, locate);

    return l->resolving || !list_empty(&l->questions);
}

int kvs_node_locate_tick(struct kvs_node *k, struct kvs_error *ret_error)
{
    if (k->locator == NULL) {
        return 0;
    }
    locate_tick(&k->locator->locate);
    *ret_error = k->locator->locate.verdict;
    return ret_error->code;
}

int kvs_node_locate_begin(struct kvs_node *k, struct kvs_error *ret_error)
{
    static const struct locate_ops ops = {locate_ask, locate_ask_list, locate_is_asking};
    struct locate locate = {.ops = &ops,
                            .node = k->node,
                            .process = locate_process(k),
                            .data_dir = k->options.data_dir};
    const struct kvs_error *verdict;
    struct locator *l;

    if (k->options.listen_peer_urls == NULL ||
        ident_parse_urls(kvs_node_peer_urls(&k->options), &k->arena, &locate.urls,
                         &locate.n_urls) != 0) {
        return 0;
    }
    l = kvs_calloc(1, sizeof *l);
    if (l == NULL) {
        return KVS_E_NOMEM;
    }
    l->locate = locate;
    l->k = k;
    list_init(&l->questions);
    k->locator = l;
    locate_begin(&l->locate);
    k->has_moved = l->locate.is_elsewhere;
    while (!list_empty(&l->questions)) {
        (void)loop_turn(k->loop, true);
    }
    verdict = &l->locate.verdict;
    return verdict->code == 0 ? 0 : error_set(ret_error, verdict->code, "%s", verdict->msg);
}

void kvs_node_locate_end(struct kvs_node *k, void (*then)(struct kvs_node *k))
{
    struct locator *l = k->locator;

    if (l == NULL) {
        then(k);
        return;
    }
    l->ended = then;
    LIST_FOREACH(it, &l->questions)
    {
        peer_info_cancel(&list_entry(it, struct question, link)->request);
    }
    locate_maybe_end(l);
}
