/* Members that have moved find each other, and a copy of a member finds the original.
 *
 * Whoever dials writes, so a member at a new address can send but hears nothing. It asks "who is
 * there?" on connections of their own, which need no leader. The question may name the asker's new
 * address, which the other side then dials too. The answer identifies the process, and says where
 * it is connected to the asker's id.
 *
 * At the start, if the table has another address than the options, it asks at both. Another process
 * with our id is the original. If only the options' address leads here, we have moved.
 *
 * After a move, or without a leader, it asks all members and options.join_urls. Once there is a
 * leader, it puts the new address into the table. */
#include <inttypes.h>
#include <string.h>

#include "base/alloc.h"
#include "base/backoff.h"
#include "base/bytes.h"
#include "base/checksum.h"
#include "base/error.h"
#include "base/view.h"
#include "node/join_list.h"
#include "node/kvs_node.h"
#include "node/ident_info.h"

enum {
    LOCATE_TIMEOUT_MS = 2000,
    LOCATE_PAUSE_MS_MIN = 250,
    LOCATE_PAUSE_MS_MAX = 4000,
    LOCATE_SILENT_TIMEOUTS = 3, /* election timeouts without a leader, before it asks */
};

struct locator {
    struct kvs_node *k;
    struct kvs_view *urls; /* of the options */
    size_t n_urls;
    bool is_here;    /* they lead to this process, and the table is to have them */
    bool is_settled; /* the table has them, or what it has works */
    bool has_told;
    uint64_t led_ms; /* when there was a leader last */
    uint64_t due_ms;
    unsigned pause_ms;
    struct list questions;
    struct join_list list;
    bool resolving;
    struct node_change change;
    bool changing;
    struct kvs_error verdict; /* code 0: this process may go on */
    void (*ended)(struct kvs_node *k);
};

struct question {
    struct list link;
    struct locator *l;
    struct net_addr addr;
    struct peer_info_request request;
    bool finds_original; /* another process with our id at this address is the one that counts */
    bool *ret_is_us;     /* may be NULL */
};

static void
locate_ask(struct locator *l, const struct net_addr *addr, bool finds_original, bool *ret_is_us);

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
    } else if (url.len > 0 && k->node != NULL) {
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

static void locate_on_own_id(const struct question *q, uint64_t process)
{
    struct kvs_node *k = q->l->k;
    char text[NET_TEXT_MAX];

    if (q->ret_is_us != NULL) {
        *q->ret_is_us = process == locate_process(k);
    }
    if (q->finds_original && process != locate_process(k)) {
        (void)error_set(&q->l->verdict, KVS_E_MEMBER_EXISTS,
                        "member %" PRIx64 " already runs at %s, and %s is a copy of its data; "
                        "empty that directory to start a new member",
                        k->member_id, net_addr_url(&q->addr, text), k->options.data_dir);
    }
}

static void locate_on_other(const struct question *q, uint64_t id, struct kvs_view our_url)
{
    struct kvs_node *k = q->l->k;
    char text[NET_TEXT_MAX];
    struct net_addr ours;

    if (peer_transport_linked(k->transport, id) == NULL) {
        node_peer_hint(k->node, id, view_str(net_addr_url(&q->addr, text)));
    }
    if (!q->finds_original && replica_leader(node_replica(k->node)) == 0 &&
        locate_parse(our_url, &ours)) {
        locate_ask(q->l, &ours, true, NULL);
    }
}

static void locate_answered_cb(struct peer_info_request *r)
{
    struct question *q = container_of(r, struct question, request);
    struct locator *l = q->l;
    bool counts = l->ended == NULL && !l->k->stopping;

    if (counts && r->removed) {
        (void)error_set(&l->verdict, KVS_E_MEMBER_NOT_FOUND, "removed from the cluster: %s",
                        kvs_strerror(KVS_E_MEMBER_NOT_FOUND));
    } else if (counts && r->status == 0 && r->info.len >= 8 && r->member_id == l->k->member_id) {
        locate_on_own_id(q, load_le64(r->info.data));
    } else if (counts && r->status == 0 && r->info.len >= 8 && q->ret_is_us == NULL) {
        locate_on_other(q, r->member_id, view_skip(r->info, 8));
    }
    list_remove(&q->link);
    kvs_free(q);
    locate_maybe_end(l);
}

/* A question that cannot be sent is like one that gets no answer. */
static void
locate_ask(struct locator *l, const struct net_addr *addr, bool finds_original, bool *ret_is_us)
{
    struct kvs_node *k = l->k;
    const struct peer_locate_question what = {k->cluster_id, k->member_id,
                                              l->is_here ? l->urls[0] : (struct kvs_view){0}};
    struct question *q = kvs_malloc(sizeof *q);

    if (q == NULL) {
        return;
    }
    *q = (struct question){
        .l = l, .addr = *addr, .request.cb = locate_answered_cb, .finds_original = finds_original};
    q->ret_is_us = ret_is_us;
    if (peer_locate_fetch(k->loop, addr, k->peer_client_tls, LOCATE_TIMEOUT_MS, &what,
                          &q->request) == 0) {
        list_push_back(&l->questions, &q->link);
    } else {
        kvs_free(q);
    }
}

static void locate_resolved_cb(struct join_list *list)
{
    struct locator *l = container_of(list, struct locator, list);

    l->resolving = false;
    for (size_t i = 0; l->ended == NULL && i < list->n_addresses; i++) {
        locate_ask(l, &list->addresses[i], false, NULL);
    }
    locate_maybe_end(l);
}

static void locate_ask_all(struct locator *l)
{
    struct kvs_node *k = l->k;
    size_t n_members;
    const struct kvs_member *members = apply_members(node_apply(k->node), &n_members);
    struct net_addr addr;

    for (size_t i = 0; i < n_members; i++) {
        if (members[i].id != k->member_id && members[i].n_peer_urls > 0 &&
            locate_parse(members[i].peer_urls[0], &addr)) {
            locate_ask(l, &addr, false, NULL);
        }
    }
    l->list.cb = locate_resolved_cb;
    l->resolving = k->options.join_urls != NULL && join_list_resolve(k, &l->list) == 0;
}

static void locate_changed_cb(struct node_change *change)
{
    container_of(change, struct locator, change)->changing = false; /* or it is tried again */
}

static void locate_adopt(struct locator *l, const struct kvs_member *self, bool has_leader)
{
    struct kvs_node *k = l->k;
    char known[NET_TEXT_MAX] = "";
    struct net_addr addr;

    if (!l->has_told && self->n_peer_urls > 0 && locate_parse(self->peer_urls[0], &addr)) {
        l->has_told = true;
        log_warn(k->log, "the cluster has another address for this member; changing it",
                 LOG_STR("old", net_addr_url(&addr, known)),
                 LOG_STR("new", k->options.initial_advertise_peer_urls));
    }
    if (has_leader && !l->changing) {
        l->change = (struct node_change){.cb = locate_changed_cb,
                                         .type = NODE_CHANGE_UPDATE,
                                         .member_id = k->member_id,
                                         .peer_urls = l->urls,
                                         .n_peer_urls = l->n_urls};
        l->changing = node_change_members(k->node, &l->change) == 0;
    }
}

/* With etcd's flags, the advertised address of a member with data may be outdated or a default. So
 * it counts only once the table's has proved useless. */
static bool locate_is_moving(struct locator *l, const struct kvs_member *self, bool is_silent)
{
    struct kvs_node *k = l->k;
    bool has_secret = k->options.join_secret != NULL;
    bool differs = self != NULL && !ident_has_urls(self, l->urls, l->n_urls);

    if (node_is_ready(k->node) && node_is_current(k->node) &&
        (!differs || (!has_secret && !l->has_told))) {
        l->is_settled = true;
    }
    return l->is_here && !l->is_settled && differs && (has_secret || is_silent || l->has_told);
}

int kvs_node_locate_tick(struct kvs_node *k, struct kvs_error *ret_error)
{
    struct locator *l = k->locator;
    uint64_t now_ms = loop_now_ms(k->loop);
    const struct kvs_member *self = apply_member_find(node_apply(k->node), k->member_id);
    bool has_leader = replica_leader(node_replica(k->node)) != 0;
    bool is_silent;
    bool is_moving;

    if (l == NULL) {
        return 0;
    }
    l->led_ms = has_leader || l->led_ms == 0 ? now_ms : l->led_ms;
    is_silent = now_ms - l->led_ms >= (uint64_t)LOCATE_SILENT_TIMEOUTS * k->options.election_ms;
    is_moving = locate_is_moving(l, self, is_silent);
    if (is_moving) {
        locate_adopt(l, self, has_leader);
    }
    if (!is_moving && !is_silent) {
        l->pause_ms = 0;
    } else if (now_ms >= l->due_ms && !l->resolving && list_empty(&l->questions)) {
        l->pause_ms = backoff_next(l->pause_ms, LOCATE_PAUSE_MS_MIN, LOCATE_PAUSE_MS_MAX);
        l->due_ms = now_ms + l->pause_ms;
        locate_ask_all(l);
    }
    *ret_error = l->verdict;
    return l->verdict.code;
}

static bool locate_is_loopback(const struct net_addr *addr)
{
    return strcmp(addr->host, "localhost") == 0 || strcmp(addr->host, "::1") == 0 ||
           view_starts_with(view_str(addr->host), "127.");
}

static void locate_self(struct locator *l, const struct kvs_member *self)
{
    struct net_addr known;
    struct net_addr given;
    bool known_is_us = false;
    bool given_is_us = false;

    if (self->n_peer_urls == 0 || !locate_parse(self->peer_urls[0], &known) ||
        !locate_parse(l->urls[0], &given)) {
        return;
    }
    locate_ask(l, &known, true, &known_is_us);
    locate_ask(l, &given, false, &given_is_us);
    while (!list_empty(&l->questions)) {
        (void)loop_turn(l->k->loop, true);
    }
    l->is_here =
        given_is_us && !known_is_us && (locate_is_loopback(&known) || !locate_is_loopback(&given));
}

int kvs_node_locate_begin(struct kvs_node *k, struct kvs_error *ret_error)
{
    const struct kvs_member *self = apply_member_find(node_apply(k->node), k->member_id);
    struct kvs_view *urls;
    struct locator *l;
    size_t n_urls;

    if (k->options.listen_peer_urls == NULL ||
        ident_parse_urls(kvs_node_peer_urls(&k->options), &k->arena, &urls, &n_urls) != 0) {
        return 0;
    }
    l = kvs_calloc(1, sizeof *l);
    if (l == NULL) {
        return KVS_E_NOMEM;
    }
    l->k = k;
    l->urls = urls;
    l->n_urls = n_urls;
    list_init(&l->questions);
    k->locator = l;
    if (self != NULL && !ident_has_urls(self, urls, n_urls)) {
        locate_self(l, self);
    } else {
        l->is_here = k->options.join_secret != NULL;
    }
    return l->verdict.code == 0 ? 0 : error_set(ret_error, l->verdict.code, "%s", l->verdict.msg);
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
