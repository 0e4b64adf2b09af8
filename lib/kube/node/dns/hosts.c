#include "kube/node/dns/hosts.h"

#include <string.h>

#include "base/checksum.h"
#include "base/must.h"

enum { ARENA_CHUNK_BYTES = 4096, ADDRESS_MAX = 64 };

struct host {
    struct host *next_of_name; /* of the same hash */
    struct host *next_of_ip;
    uint8_t ip[KUBE_IP_BYTES];
    uint8_t len;
    uint8_t wire[];
};

void dns_hosts_init(struct dns_hosts *h)
{
    *h = (struct dns_hosts){.n = 0};
    arena_init(&h->arena, 0);
    arena_set_chunk(&h->arena, ARENA_CHUNK_BYTES);
}

void dns_hosts_fini(struct dns_hosts *h)
{
    map_fini(&h->names);
    map_fini(&h->ips);
    arena_fini(&h->arena);
}

/* --- reading ---------------------------------------------------------------------------------- */

/* The next word of a line, which ends at a comment. */
static struct kvs_view next_word(struct kvs_view *line)
{
    const char *at = line->data;
    const char *end = at + line->len;
    const char *from;

    while (at < end && (*at == ' ' || *at == '\t' || *at == '\r')) {
        at++;
    }
    from = at;
    while (at < end && *at != ' ' && *at != '\t' && *at != '\r' && *at != '#') {
        at++;
    }
    *line = at < end && *at == '#' ? view_make(end, 0) : view_make(at, (size_t)(end - at));
    return view_make(from, (size_t)(at - from));
}

static void hosts_put(struct dns_hosts *h, const struct dns_name *name, const struct kube_ip *ip)
{
    struct host *host = arena_alloc(&h->arena, sizeof *host + name->len);
    uint64_t name_hash = checksum64(name->wire, name->len, 0);
    uint64_t ip_hash = checksum64(ip->bytes, KUBE_IP_BYTES, 0);

    memcpy(host->ip, ip->bytes, sizeof host->ip);
    memcpy(host->wire, name->wire, name->len);
    host->len = name->len;
    host->next_of_name = map_get(&h->names, name_hash);
    host->next_of_ip = map_get(&h->ips, ip_hash);
    h->n++;
    must(map_put(&h->names, name_hash, host));
    must(map_put(&h->ips, ip_hash, host));
}

static void hosts_add_line(struct dns_hosts *h, struct kvs_view line)
{
    struct kvs_view address = next_word(&line);
    const char *link = address.len > 0 ? memchr(address.data, '%', address.len) : NULL;
    struct kube_ip ip;
    struct kvs_view word;

    if (link != NULL) {
        address.len = (size_t)(link - (const char *)address.data);
    }
    if (address.len == 0 || address.len >= ADDRESS_MAX || !kube_ip_parse(address, &ip)) {
        return;
    }
    while ((word = next_word(&line)).len > 0) {
        struct dns_name name;

        if (dns_name_parse(word, &name) == 0) {
            hosts_put(h, &name, &ip);
        }
    }
}

void dns_hosts_add(struct dns_hosts *h, struct kvs_view text)
{
    const char *at = text.data;
    size_t left = text.len;

    while (left > 0) {
        const char *end = memchr(at, '\n', left);
        size_t len = end != NULL ? (size_t)(end - at) : left;

        hosts_add_line(h, view_make(at, len));
        at += len + (end != NULL);
        left -= len + (end != NULL);
    }
}

/* --- answering -------------------------------------------------------------------------------- */

static enum dns_result hosts_answer_reverse(const struct dns_hosts *h,
                                            const struct dns_hosts_options *o,
                                            const struct dns_query *q,
                                            struct dns_writer *w)
{
    unsigned n_before = w->counts[DNS_ANSWER];
    struct kube_ip ip;

    if (o->no_reverse || !dns_name_to_ip(&q->name, &ip)) {
        return DNS_RESULT_NEXT;
    }
    for (const struct host *host = map_get(&h->ips, checksum64(ip.bytes, KUBE_IP_BYTES, 0));
         host != NULL; host = host->next_of_ip) {
        struct dns_name name = {.len = host->len};

        memcpy(name.wire, host->wire, host->len);
        if (memcmp(host->ip, ip.bytes, KUBE_IP_BYTES) == 0) {
            dns_write_target(w, DNS_ANSWER, NULL, DNS_TYPE_PTR, o->ttl, &name);
        }
    }
    return w->counts[DNS_ANSWER] > n_before ? DNS_RESULT_DONE : DNS_RESULT_NEXT;
}

enum dns_result dns_hosts_answer(const struct dns_hosts *h,
                                 const struct dns_hosts_options *o,
                                 const struct dns_query *q,
                                 struct dns_writer *w)
{
    bool is_known = false;

    if (q->type == DNS_TYPE_PTR) {
        enum dns_result result = hosts_answer_reverse(h, o, q, w);

        w->flags |= result == DNS_RESULT_DONE ? DNS_FLAG_AUTHORITY : 0;
        return result;
    }
    if (dns_zones_match(&o->zones, &q->name) == NULL) {
        return DNS_RESULT_NEXT;
    }
    for (const struct host *host = map_get(&h->names, checksum64(q->name.wire, q->name.len, 0));
         host != NULL; host = host->next_of_name) {
        if (!view_equal(view_make(host->wire, host->len), dns_name_view(&q->name))) {
            continue;
        }
        is_known = true;
        if (q->type == (dns_ip_is_four(host->ip) ? DNS_TYPE_A : DNS_TYPE_AAAA)) {
            dns_write_address(w, DNS_ANSWER, NULL, o->ttl, host->ip);
        }
    }
    if (!is_known && dns_falls_through(&o->fallthrough, &q->name)) {
        return DNS_RESULT_NEXT;
    }
    /* A negative response is not cacheable without an SOA record, so respond with SERVFAIL. */
    w->rcode = is_known || w->counts[DNS_ANSWER] > 0 ? w->rcode : DNS_SERVER_FAILURE;
    w->flags |= is_known ? DNS_FLAG_AUTHORITY : 0;
    return DNS_RESULT_DONE;
}
