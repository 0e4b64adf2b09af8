#include "kube/node/proxy/turns.h"

#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"

enum { TURNS_CLIENTS_MAX = 65536 };

struct turns_client {
    struct list node; /* in `by_age` */
    struct kube_ip ip;
    struct proxy_target target;
    uint64_t seen_ms;
};

void proxy_turns_init(struct proxy_turns *t)
{
    *t = (struct proxy_turns){0};
    kube_keymap_init(&t->clients);
    list_init(&t->by_age);
}

static void turns_forget(struct proxy_turns *t, struct turns_client *c)
{
    (void)kube_keymap_remove(&t->clients, view_make(c->ip.bytes, KUBE_IP_BYTES));
    list_remove(&c->node);
    kvs_free(c);
}

void proxy_turns_fini(struct proxy_turns *t)
{
    LIST_FOREACH_SAFE(it, after, &t->by_age)
    {
        turns_forget(t, list_entry(it, struct turns_client, node));
    }
    kube_keymap_fini(&t->clients);
    kvs_free(t->all);
    t->all = NULL;
    t->n = 0;
}

static bool target_equal(const struct proxy_target *a, const struct proxy_target *b)
{
    return a->port == b->port && memcmp(a->ip.bytes, b->ip.bytes, KUBE_IP_BYTES) == 0;
}

bool proxy_turns_has(const struct proxy_turns *t, const struct proxy_target *target)
{
    for (size_t i = 0; i < t->n; i++) {
        if (target_equal(&t->all[i], target)) {
            return true;
        }
    }
    return false;
}

void proxy_turns_set(struct proxy_turns *t,
                     const struct proxy_target *all,
                     size_t n,
                     uint32_t affinity_s)
{
    struct proxy_target *copy = kvs_calloc(n == 0 ? 1 : n, sizeof *copy);

    if (n > 0) {
        memcpy(copy, all, n * sizeof *copy);
    }
    kvs_free(t->all);
    t->all = copy;
    t->n = n;
    t->next = n == 0 ? 0 : t->next % n;
    t->affinity_s = affinity_s;
    LIST_FOREACH_SAFE(it, after, &t->by_age)
    {
        struct turns_client *c = list_entry(it, struct turns_client, node);

        if (affinity_s == 0 || !proxy_turns_has(t, &c->target)) {
            turns_forget(t, c);
        }
    }
}

/* Forgets expired clients, and the least recently seen if there are too many. */
static void turns_expire(struct proxy_turns *t, uint64_t now_ms)
{
    while (!list_empty(&t->by_age)) {
        struct turns_client *c = list_entry(t->by_age.next, struct turns_client, node);

        if (t->clients.count < TURNS_CLIENTS_MAX &&
            now_ms - c->seen_ms < (uint64_t)t->affinity_s * 1000) {
            return;
        }
        turns_forget(t, c);
    }
}

static struct turns_client *turns_meet(struct proxy_turns *t, const struct kube_ip *ip)
{
    struct turns_client *c = kvs_calloc(1, sizeof *c);
    void *old;

    c->ip = *ip;
    list_init(&c->node);
    must(kube_keymap_put(&t->clients, view_make(c->ip.bytes, KUBE_IP_BYTES), c, &old));
    return c;
}

const struct proxy_target *
proxy_turns_next(struct proxy_turns *t, const struct kube_ip *client, uint64_t now_ms, bool again)
{
    struct turns_client *c = NULL;
    const struct proxy_target *target;

    if (t->n == 0) {
        return NULL;
    }
    target = &t->all[t->next];
    if (t->affinity_s > 0) {
        turns_expire(t, now_ms);
        c = kube_keymap_get(&t->clients, view_make(client->bytes, KUBE_IP_BYTES));
    }
    if (c != NULL && !again) {
        target = &c->target;
    } else {
        t->next = (t->next + 1) % t->n;
        c = c == NULL && t->affinity_s > 0 ? turns_meet(t, client) : c;
    }
    if (c != NULL) {
        c->target = *target;
        c->seen_ms = now_ms;
        list_remove(&c->node);
        list_push_back(&t->by_age, &c->node);
    }
    return target;
}
