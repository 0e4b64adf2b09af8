#include "node/node_locate.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/backoff.h"
#include "base/error.h"
#include "base/view.h"
#include "node/ident_info.h"
#include "node/node_int.h"

enum {
    LOCATE_PAUSE_MS_MIN = 250,
    LOCATE_PAUSE_MS_MAX = 4000,
    LOCATE_SILENT_TIMEOUTS = 3, /* election timeouts without a leader, before it asks */
};

static const struct kvs_member *locate_self(const struct locate *l)
{
    return apply_member_find(l->node->apply, l->node->config.member_id);
}

static bool locate_is_here(const struct locate *l)
{
    return l->may_move && l->given_is_us && !l->listed_is_us;
}

struct kvs_view locate_new_url(const struct locate *l)
{
    return locate_is_here(l) ? l->urls[0] : (struct kvs_view){0};
}

static bool locate_is_loopback(struct kvs_view url)
{
    struct kvs_view host = view_skip(url, view_starts_with(url, "https://") ? 8 : 7);

    return view_starts_with(host, "localhost:") || view_starts_with(host, "[::1]:") ||
           view_starts_with(host, "127.");
}

void locate_begin(struct locate *l)
{
    const struct kvs_member *self = locate_self(l);

    if (self == NULL || ident_has_urls(self, l->urls, l->n_urls)) {
        l->may_move = l->given_is_us = l->node->config.has_secret;
    } else if (self->n_peer_urls > 0) {
        l->is_elsewhere = true;
        l->may_move = locate_is_loopback(self->peer_urls[0]) || !locate_is_loopback(l->urls[0]);
        l->ops->ask(l, self->peer_urls[0], LOCATE_LISTED);
        l->ops->ask(l, l->urls[0], LOCATE_GIVEN);
    }
}

/* --- answers --- */

static void
locate_on_own_id(struct locate *l, struct kvs_view url, enum locate_target target, bool is_us)
{
    if (target == LOCATE_GIVEN) {
        l->given_is_us = is_us;
    } else if (target == LOCATE_LISTED) {
        l->listed_is_us = is_us;
    }
    if (!is_us && (target == LOCATE_LISTED || target == LOCATE_LINKED)) {
        (void)error_set(&l->verdict, KVS_E_MEMBER_EXISTS,
                        "member %" PRIx64 " already runs at %.*s, and %s is a copy of its data; "
                        "empty that directory to start a new member",
                        l->node->config.member_id, (int)url.len, (const char *)url.data,
                        l->data_dir);
    }
}

void locate_answered(struct locate *l,
                     struct kvs_view url,
                     enum locate_target target,
                     const struct locate_answer *answer)
{
    struct node *n = l->node;

    if (answer->removed) {
        (void)error_set(&l->verdict, KVS_E_MEMBER_NOT_FOUND, "removed from the cluster: %s",
                        kvs_strerror(KVS_E_MEMBER_NOT_FOUND));
    } else if (answer->member_id == n->config.member_id) {
        locate_on_own_id(l, url, target, answer->process == l->process);
    } else if (target == LOCATE_MEMBER || target == LOCATE_LINKED) {
        if (!node_peer_is_connected(n, answer->member_id)) {
            node_peer_hint(n, answer->member_id, url);
        }
        if (target == LOCATE_MEMBER && replica_leader(n->replica) == 0 && answer->our_url.len > 0) {
            l->ops->ask(l, answer->our_url, LOCATE_LINKED);
        }
    }
}

/* --- a new address --- */

static void locate_changed_cb(struct node_change *change)
{
    container_of(change, struct locate, change)->changing = false; /* or it is tried again */
}

/* Members that have exchanged their addresses would wait for each other, since no two may have the
 * same one in the table. So one whose new address is still listed for another gives up its old one.
 * Meanwhile it is reached by hints. */
static bool locate_is_blocked(struct locate *l)
{
    size_t n_members;
    const struct kvs_member *members = apply_members(l->node->apply, &n_members);

    for (size_t i = 0; i < n_members; i++) {
        if (members[i].id != l->node->config.member_id &&
            ident_has_urls(&members[i], l->urls, l->n_urls)) {
            (void)snprintf(l->no_url_text, sizeof l->no_url_text,
                           "%s://moving-%" PRIx64 ".invalid:1",
                           view_starts_with(l->urls[0], "https://") ? "https" : "http",
                           l->node->config.member_id);
            l->no_url = view_str(l->no_url_text);
            return true;
        }
    }
    return false;
}

static void locate_tell(struct locate *l, const struct kvs_member *self)
{
    char old[256];
    char new[256];

    (void)snprintf(old, sizeof old, "%.*s", (int)self->peer_urls[0].len,
                   (const char *)self->peer_urls[0].data);
    (void)snprintf(new, sizeof new, "%.*s", (int)l->urls[0].len, (const char *)l->urls[0].data);
    log_warn(l->node->env.log, "the cluster has another address for this member; changing it",
             LOG_STR("old", old), LOG_STR("new", new));
    l->has_told = true;
    node_peer_hint(l->node, self->id, l->urls[0]);
}

static void locate_adopt(struct locate *l, const struct kvs_member *self)
{
    bool is_blocked = locate_is_blocked(l);

    if (is_blocked && ident_has_urls(self, &l->no_url, 1)) {
        return;
    }
    l->change = (struct node_change){.cb = locate_changed_cb,
                                     .type = NODE_CHANGE_UPDATE,
                                     .member_id = self->id,
                                     .peer_urls = is_blocked ? &l->no_url : l->urls,
                                     .n_peer_urls = is_blocked ? 1 : l->n_urls};
    l->changing = node_change_members(l->node, &l->change) == 0;
}

/* With etcd's flags, the advertised address of a member with data may be outdated or a default. So
 * it counts only once the table's has proved useless. */
static bool locate_is_moving(struct locate *l, const struct kvs_member *self, bool is_silent)
{
    bool has_secret = l->node->config.has_secret;
    bool differs = self != NULL && !ident_has_urls(self, l->urls, l->n_urls);

    if (node_is_ready(l->node) && node_is_current(l->node) &&
        (!differs || (!has_secret && !l->has_told))) {
        l->is_settled = true;
    }
    return locate_is_here(l) && !l->is_settled && differs &&
           (has_secret || is_silent || l->has_told);
}

static void locate_ask_all(struct locate *l)
{
    size_t n_members;
    const struct kvs_member *members = apply_members(l->node->apply, &n_members);

    for (size_t i = 0; i < n_members; i++) {
        if (members[i].id != l->node->config.member_id && members[i].n_peer_urls > 0) {
            l->ops->ask(l, members[i].peer_urls[0], LOCATE_MEMBER);
        }
    }
    l->ops->ask_list(l);
}

void locate_tick(struct locate *l)
{
    const struct node *n = l->node;
    const struct kvs_member *self = locate_self(l);
    uint64_t now_ms = node_now_ms(n);
    uint64_t leader = replica_leader(n->replica);
    /* A leader that has moved can be heard, but not answered. */
    bool has_leader = leader == n->config.member_id || node_peer_is_connected(n, leader);
    bool is_silent;
    bool is_moving;

    l->led_ms = has_leader || l->led_ms == 0 ? now_ms : l->led_ms;
    is_silent = now_ms - l->led_ms >= (uint64_t)LOCATE_SILENT_TIMEOUTS * n->config.election_ms;
    is_moving = locate_is_moving(l, self, is_silent);
    if (is_moving && !l->has_told && self->n_peer_urls > 0) {
        locate_tell(l, self);
    }
    if (is_moving && has_leader && !l->changing) {
        locate_adopt(l, self);
    }
    if (!is_moving && !is_silent) {
        l->pause_ms = 0;
    } else if (now_ms >= l->due_ms && !l->ops->is_asking(l)) {
        l->pause_ms = backoff_next(l->pause_ms, LOCATE_PAUSE_MS_MIN, LOCATE_PAUSE_MS_MAX);
        l->due_ms = now_ms + l->pause_ms;
        locate_ask_all(l);
    }
}
