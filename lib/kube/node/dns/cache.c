#include "kube/node/dns/cache.h"

#include <string.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/must.h"

struct entry {
    struct list order;
    struct entry *next; /* of the same hash */
    uint64_t hash;
    uint64_t expires_s;
    enum dns_cache_kind kind;
    uint16_t type;
    bool wants_dnssec;
    bool unchecked;
    uint8_t name_len;
    uint16_t message_len;
    uint8_t bytes[]; /* name, message */
};

void dns_cache_init(struct dns_cache *c, const struct dns_cache_options *options, uint64_t seed)
{
    *c = (struct dns_cache){.options = options, .seed = seed};
    for (unsigned i = 0; i < DNS_CACHE_KIND_COUNT; i++) {
        list_init(&c->order[i]);
    }
}

static uint64_t cache_hash(const struct dns_cache *c, const struct dns_query *q)
{
    return checksum64(q->name.wire, q->name.len, c->seed + q->type);
}

static bool entry_is(const struct entry *e, const struct dns_query *q)
{
    return e->type == q->type && e->wants_dnssec == q->wants_dnssec &&
           e->unchecked == ((q->flags & DNS_FLAG_UNCHECKED) != 0) &&
           view_equal(view_make(e->bytes, e->name_len), dns_name_view(&q->name));
}

static struct entry *cache_find(const struct dns_cache *c, const struct dns_query *q)
{
    struct entry *e = map_get(&c->entries, cache_hash(c, q));

    while (e != NULL && !entry_is(e, q)) {
        e = e->next;
    }
    return e;
}

static void cache_remove(struct dns_cache *c, struct entry *e)
{
    struct entry *first = map_remove(&c->entries, e->hash);
    struct entry **at = &first;

    while (*at != e) {
        at = &(*at)->next;
    }
    *at = e->next;
    if (first != NULL) {
        must(map_put(&c->entries, e->hash, first));
    }
    list_remove(&e->order);
    c->n[e->kind]--;
    kvs_free(e);
}

void dns_cache_fini(struct dns_cache *c)
{
    for (unsigned i = 0; i < DNS_CACHE_KIND_COUNT; i++) {
        while (!list_empty(&c->order[i])) {
            cache_remove(c, list_entry(c->order[i].next, struct entry, order));
        }
    }
    map_fini(&c->entries);
}

struct kvs_view dns_cache_get(
    struct dns_cache *c, const struct dns_query *q, uint64_t now_s, bool stale, uint32_t *ret_ttl)
{
    struct entry *e = cache_find(c, q);

    if (e == NULL ||
        (e->expires_s <= now_s && (!stale || e->expires_s + c->options->stale_s <= now_s))) {
        c->n_misses += !stale;
        return view_make(NULL, 0);
    }
    list_remove(&e->order);
    list_push_back(&c->order[e->kind], &e->order);
    c->n_hits[e->kind]++;
    c->n_stale += stale;
    *ret_ttl = e->expires_s > now_s ? (uint32_t)(e->expires_s - now_s) : 0;
    return view_make(e->bytes + e->name_len, e->message_len);
}

/* --- storing responses ------------------------------------------------------------------------ */

static uint32_t clamp(uint32_t n, uint32_t least, uint32_t most)
{
    n = n > least ? n : least;
    return n < most ? n : most;
}

/* The lowest TTL of the records. A negative response has it in its SOA record (RFC 2308). */
static bool message_ttl(struct kvs_view message, uint32_t *ret_ttl, bool *ret_has_answer)
{
    uint32_t least = UINT32_MAX;
    struct dns_record r;
    struct dns_walk walk;
    int more = 0;

    *ret_has_answer = false;
    if (!dns_walk_begin(&walk, message)) {
        return false;
    }
    while ((more = dns_walk_next(&walk, &r)) > 0) {
        const uint8_t *end = (const uint8_t *)message.data + r.end;

        if (r.type == DNS_TYPE_OPT) {
            continue;
        }
        *ret_has_answer = *ret_has_answer || r.section == DNS_ANSWER;
        least = r.ttl < least ? r.ttl : least;
        if (r.type == DNS_TYPE_SOA && r.section == DNS_AUTHORITY && r.end - r.data >= 22) {
            uint32_t minimum = dns_get32(end - 4);

            least = minimum < least ? minimum : least;
        }
    }
    *ret_ttl = least != UINT32_MAX ? least : 0;
    return more == 0;
}

static bool zones_cover(const struct dns_zones *zones, const struct dns_name *name)
{
    return zones->n == 0 || dns_zones_match(zones, name) != NULL;
}

/* False if the response must not be cached. */
static bool cache_judge(const struct dns_cache *c,
                        const struct dns_name *name,
                        struct kvs_view message,
                        enum dns_cache_kind *ret_kind,
                        uint32_t *ret_ttl)
{
    const struct dns_cache_options *o = c->options;
    const uint8_t *data = message.data;
    unsigned rcode;
    bool has_answer;
    uint32_t ttl;

    if (!message_ttl(message, &ttl, &has_answer) ||
        (dns_get16(data + 2) & DNS_FLAG_TRUNCATED) != 0) {
        return false;
    }
    rcode = dns_get16(data + 2) & DNS_FLAG_RCODE;
    if (rcode == DNS_OK && has_answer) {
        *ret_kind = DNS_CACHE_SUCCESS;
        *ret_ttl = clamp(ttl, o->success_ttl_min, o->success_ttl);
        return !(o->no_success && zones_cover(&o->no_success_zones, name));
    }
    *ret_kind = DNS_CACHE_DENIAL;
    *ret_ttl =
        rcode == DNS_SERVER_FAILURE ? o->failure_ttl : clamp(ttl, o->denial_ttl_min, o->denial_ttl);
    return !(o->no_denial && zones_cover(&o->no_denial_zones, name)) && *ret_ttl > 0 &&
           (rcode == DNS_OK || rcode == DNS_NAME_ERROR || rcode == DNS_SERVER_FAILURE);
}

static struct entry *
entry_new(const struct dns_query *q, struct kvs_view message, enum dns_cache_kind kind)
{
    struct entry *e = kvs_malloc(sizeof *e + q->name.len + message.len);

    *e = (struct entry){.kind = kind,
                        .type = q->type,
                        .wants_dnssec = q->wants_dnssec,
                        .unchecked = (q->flags & DNS_FLAG_UNCHECKED) != 0,
                        .name_len = q->name.len,
                        .message_len = (uint16_t)message.len};
    memcpy(e->bytes, q->name.wire, q->name.len);
    memcpy(e->bytes + q->name.len, message.data, message.len);
    return e;
}

uint32_t dns_cache_put(struct dns_cache *c,
                       const struct dns_query *q,
                       struct kvs_view message,
                       uint64_t now_s)
{
    struct entry *old = cache_find(c, q);
    enum dns_cache_kind kind;
    struct entry *e;
    uint32_t ttl;
    size_t max;

    if (message.len > DNS_MESSAGE_MAX || !cache_judge(c, &q->name, message, &kind, &ttl)) {
        return 0;
    }
    if (old != NULL) {
        cache_remove(c, old);
    }
    max = kind == DNS_CACHE_SUCCESS ? c->options->success_max : c->options->denial_max;
    while (c->n[kind] >= max) {
        cache_remove(c, list_entry(c->order[kind].next, struct entry, order));
        c->n_evicted++;
    }
    e = entry_new(q, message, kind);
    e->expires_s = now_s + ttl;
    e->hash = cache_hash(c, q);
    e->next = map_get(&c->entries, e->hash);
    must(map_put(&c->entries, e->hash, e));
    list_push_back(&c->order[kind], &e->order);
    c->n[kind]++;
    return ttl;
}
