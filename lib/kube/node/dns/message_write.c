/* Writes responses. Names are compressed against earlier ones, case-sensitively. */
#include "base/assert.h"
#include "kube/node/dns/message.h"
#include "kube/node/dns/record_text.h"

enum {
    POINTER = 0xc000,
    POINTER_TO_QUESTION = POINTER | DNS_HEADER_BYTES,
    POINTER_MAX = 0x3fff,
    SOA_TTL_MAX_S = 300,
    SOA_REFRESH_S = 7200,
    SOA_RETRY_S = 1800,
    SOA_EXPIRE_S = 86400,
};

/* --- bytes ------------------------------------------------------------------------------------ */

static uint8_t *writer_take(struct dns_writer *w, size_t n)
{
    uint8_t *to = w->data + w->len;

    if (w->overflow || w->len + n > w->capacity) {
        w->overflow = true;
        return NULL;
    }
    w->len += n;
    return to;
}

static void writer_bytes(struct dns_writer *w, const void *data, size_t len)
{
    uint8_t *to = writer_take(w, len);

    if (to != NULL && len > 0) {
        memcpy(to, data, len);
    }
}

static void writer_u16(struct dns_writer *w, unsigned value)
{
    uint8_t *to = writer_take(w, 2);

    if (to != NULL) {
        dns_put16(to, value);
    }
}

static void writer_u32(struct dns_writer *w, uint32_t value)
{
    uint8_t *to = writer_take(w, 4);

    if (to != NULL) {
        dns_put32(to, value);
    }
}

/* --- names ------------------------------------------------------------------------------------ */

/* True if the name at `at`, which this writer wrote, is `wire`. */
static bool writer_has_at(const struct dns_writer *w, size_t at, const uint8_t *wire)
{
    for (;;) {
        size_t n = w->data[at];

        if (n >= POINTER >> 8) {
            at = dns_get16(w->data + at) & ~(size_t)POINTER;
            continue;
        }
        if (n != *wire) {
            return false;
        }
        if (n == 0) {
            return true;
        }
        if (memcmp(w->data + at + 1, wire + 1, n) != 0) {
            return false;
        }
        at += n + 1;
        wire += n + 1;
    }
}

static void writer_remember(struct dns_writer *w, size_t at)
{
    if (w->n_known < DNS_KNOWN_MAX && at <= POINTER_MAX) {
        w->known[w->n_known++] = (uint16_t)at;
    }
}

static void writer_name(struct dns_writer *w, const struct dns_name *name)
{
    const uint8_t *wire = name->wire;

    while (*wire != 0) {
        for (unsigned i = 0; i < w->n_known; i++) {
            if (writer_has_at(w, w->known[i], wire)) {
                writer_u16(w, POINTER | w->known[i]);
                return;
            }
        }
        writer_bytes(w, wire, (size_t)*wire + 1);
        wire += (size_t)*wire + 1;
    }
    writer_bytes(w, wire, 1);
}

/* Writes a name that later ones can be compressed against. */
static void writer_owner(struct dns_writer *w, const struct dns_name *owner)
{
    size_t at = w->len;

    if (owner == NULL && w->owner.len == 0) {
        writer_u16(w, POINTER_TO_QUESTION);
        return;
    }
    owner = owner != NULL ? owner : &w->owner;
    writer_name(w, owner);
    if (!w->overflow && w->data[at] < POINTER >> 8) {
        for (; w->data[at] != 0 && w->data[at] < POINTER >> 8; at += (size_t)w->data[at] + 1) {
            writer_remember(w, at);
        }
    }
}

/* --- records ---------------------------------------------------------------------------------- */

struct writer_mark {
    size_t record;
    size_t data;
    unsigned n_known;
};

static bool writer_open(struct dns_writer *w,
                        const struct dns_name *owner,
                        unsigned type,
                        uint32_t ttl,
                        struct writer_mark *ret_mark)
{
    if (w->is_full) {
        return false;
    }
    ret_mark->record = w->len;
    ret_mark->n_known = w->n_known;
    w->overflow = false;
    writer_owner(w, owner);
    writer_u16(w, type);
    writer_u16(w, DNS_CLASS_IN);
    writer_u32(w, ttl);
    writer_u16(w, 0);
    ret_mark->data = w->len;
    return true;
}

static void
writer_close(struct dns_writer *w, enum dns_section section, const struct writer_mark *mark)
{
    if (w->overflow) {
        w->len = mark->record;
        w->n_known = mark->n_known;
        w->is_full = true;
        return;
    }
    dns_put16(w->data + mark->data - 2, (unsigned)(w->len - mark->data));
    w->counts[section]++;
}

void dns_write_address(struct dns_writer *w,
                       enum dns_section section,
                       const struct dns_name *owner,
                       uint32_t ttl,
                       const uint8_t ip[KUBE_IP_BYTES])
{
    bool is_four = dns_ip_is_four(ip);
    struct writer_mark mark;

    if (writer_open(w, owner, is_four ? DNS_TYPE_A : DNS_TYPE_AAAA, ttl, &mark)) {
        writer_bytes(w, is_four ? ip + 12 : ip, is_four ? 4 : 16);
        writer_close(w, section, &mark);
    }
}

void dns_write_target(struct dns_writer *w,
                      enum dns_section section,
                      const struct dns_name *owner,
                      enum dns_type type,
                      uint32_t ttl,
                      const struct dns_name *target)
{
    struct writer_mark mark;

    if (writer_open(w, owner, type, ttl, &mark)) {
        writer_owner(w, target);
        writer_close(w, section, &mark);
    }
}

void dns_write_srv(struct dns_writer *w,
                   uint32_t ttl,
                   unsigned weight,
                   unsigned port,
                   const struct dns_name *target)
{
    struct writer_mark mark;

    if (writer_open(w, NULL, DNS_TYPE_SRV, ttl, &mark)) {
        size_t at;

        writer_u16(w, 0); /* priority */
        writer_u16(w, weight);
        writer_u16(w, port);
        at = w->len;
        writer_bytes(w, target->wire, target->len); /* uncompressed, as RFC 2782 requires */
        if (!w->overflow) {
            writer_remember(w, at); /* its address follows */
        }
        writer_close(w, DNS_ANSWER, &mark);
    }
}

void dns_write_txt(struct dns_writer *w, uint32_t ttl, struct kvs_view text)
{
    struct writer_mark mark;
    uint8_t len = (uint8_t)text.len;

    kvs_assert(text.len <= UINT8_MAX);
    if (writer_open(w, NULL, DNS_TYPE_TXT, ttl, &mark)) {
        writer_bytes(w, &len, 1);
        writer_bytes(w, text.data, text.len);
        writer_close(w, DNS_ANSWER, &mark);
    }
}

void dns_write_soa(struct dns_writer *w,
                   enum dns_section section,
                   const struct dns_name *zone,
                   uint32_t ttl,
                   uint32_t serial)
{
    struct dns_name server = {7, "\2ns\3dns"};
    struct dns_name mailbox = {11, "\12hostmaster"};
    struct writer_mark mark;

    /* If the zone's name is too long for these prefixes, use it alone. */
    if (!dns_name_add(&server, zone) || !dns_name_add(&mailbox, zone)) {
        server = *zone;
        mailbox = *zone;
    }
    if (writer_open(w, zone, DNS_TYPE_SOA, ttl < SOA_TTL_MAX_S ? ttl : SOA_TTL_MAX_S, &mark)) {
        writer_owner(w, &server);
        writer_owner(w, &mailbox);
        writer_u32(w, serial);
        writer_u32(w, SOA_REFRESH_S);
        writer_u32(w, SOA_RETRY_S);
        writer_u32(w, SOA_EXPIRE_S);
        writer_u32(w, ttl);
        writer_close(w, section, &mark);
    }
}

void dns_write_record(struct dns_writer *w,
                      enum dns_section section,
                      const struct dns_record_text *r)
{
    struct writer_mark mark;

    if (writer_open(w, &r->owner, r->type, r->ttl, &mark)) {
        writer_bytes(w, r->data, r->data_len);
        writer_close(w, section, &mark);
    }
}

/* --- records of other messages ---------------------------------------------------------------- */

/* For types whose data may hold compressed names (RFC 3597): the bytes before the names, and their
 * number. */
static void copy_shape(unsigned type, size_t *ret_skip, unsigned *ret_names)
{
    *ret_skip = type == DNS_TYPE_MX ? 2 : type == DNS_TYPE_SRV ? 6 : 0;
    *ret_names = type == DNS_TYPE_SOA ? 2
                 : type == DNS_TYPE_NS || type == DNS_TYPE_CNAME || type == DNS_TYPE_PTR ||
                         type == DNS_TYPE_MX || type == DNS_TYPE_SRV || type == DNS_TYPE_DNAME
                     ? 1
                     : 0;
}

/* Copies a record, preserving case. `asked`: its owner is the queried name. */
static void write_copy(struct dns_writer *w,
                       struct kvs_view message,
                       const struct dns_record *r,
                       bool asked,
                       uint32_t ttl)
{
    const uint8_t *data = message.data;
    struct writer_mark mark;
    struct dns_name name;
    unsigned n_names;
    size_t skip;
    size_t at;

    if ((!asked && dns_name_read_as_is(message, r->at, &name) == 0) ||
        !writer_open(w, asked ? NULL : &name, r->type, ttl, &mark)) {
        return;
    }
    copy_shape(r->type, &skip, &n_names);
    at = r->data + skip <= r->end ? r->data + skip : r->end;
    writer_bytes(w, data + r->data, at - r->data);
    for (; n_names > 0 && at < r->end; n_names--) {
        size_t next = dns_name_read_as_is(message, at, &name);

        if (next == 0 || next > r->end) {
            break; /* copy malformed data unchanged */
        }
        writer_bytes(w, name.wire, name.len);
        at = next;
    }
    writer_bytes(w, data + at, r->end - at);
    writer_close(w, r->section, &mark);
}

void dns_write_answer(struct dns_writer *w,
                      struct kvs_view message,
                      const struct dns_name *asked,
                      uint32_t ttl)
{
    const uint8_t *data = message.data;
    bool is_alias = w->counts[DNS_ANSWER] > 0;
    struct dns_record r;
    struct dns_walk walk;
    unsigned flags;

    if (!dns_walk_begin(&walk, message)) {
        w->rcode = DNS_SERVER_FAILURE;
        return;
    }
    flags = dns_get16(data + 2);
    w->flags |= flags & (DNS_FLAG_RECURSION | DNS_FLAG_AUTHENTIC | DNS_FLAG_TRUNCATED);
    if (is_alias) {
        w->flags &= (uint16_t)~DNS_FLAG_AUTHENTIC; /* AD would also cover our CNAME */
    } else {
        w->flags |= flags & DNS_FLAG_AUTHORITY;
        w->rcode = flags & DNS_FLAG_RCODE;
    }
    while (dns_walk_next(&walk, &r) > 0) {
        /* After a CNAME the client has an answer, so copy only the answer section. */
        if (r.type != DNS_TYPE_OPT && (!is_alias || r.section == DNS_ANSWER)) {
            write_copy(w, message, &r, dns_name_equal(&r.name, asked),
                       ttl != DNS_TTL_KEEP ? ttl : r.ttl);
        }
    }
}

/* Walks the records written so far. */
static bool writer_walk(struct dns_writer *w, struct dns_walk *ret_walk)
{
    dns_put16(w->data + 4, 1);
    for (unsigned i = 0; i < DNS_SECTION_COUNT; i++) {
        dns_put16(w->data + 6 + 2 * (size_t)i, w->counts[i]);
    }
    return dns_walk_begin(ret_walk, view_make(w->data, w->len));
}

void dns_write_limit_ttl(struct dns_writer *w, uint32_t least, uint32_t most)
{
    struct dns_record r;
    struct dns_walk walk;

    if (!writer_walk(w, &walk)) {
        return;
    }
    while (dns_walk_next(&walk, &r) > 0) {
        dns_put32(w->data + r.fixed + 4, r.ttl < least ? least : r.ttl < most ? r.ttl : most);
    }
}

/* --- order ------------------------------------------------------------------------------------ */

/* The end of the record at `at` if it can be moved: an address whose name is a pointer. Else 0. An
 * upstream's address record can have any length; one of the wrong length is not moved. */
static size_t shuffle_end(const struct dns_writer *w, size_t at, unsigned *ret_type)
{
    size_t len;

    if (at + 12 > w->len || w->data[at] < POINTER >> 8) {
        return 0;
    }
    *ret_type = dns_get16(w->data + at + 2);
    len = *ret_type == DNS_TYPE_A ? 4 : *ret_type == DNS_TYPE_AAAA ? 16 : 0;
    return len != 0 && dns_get16(w->data + at + 10) == len ? at + 12 + len : 0;
}

static void shuffle_run(uint8_t *first, size_t size, size_t n, struct rng *rng)
{
    uint8_t kept[12 + KUBE_IP_BYTES];

    for (size_t i = n; i > 1; i--) {
        uint8_t *one = first + (i - 1) * size;
        uint8_t *two = first + rng_below(rng, i) * size;

        memcpy(kept, one, size);
        memmove(one, two, size);
        memcpy(two, kept, size);
    }
}

void dns_write_shuffle(struct dns_writer *w, struct rng *rng)
{
    struct dns_record r;
    struct dns_walk walk;

    if (w->counts[DNS_ANSWER] < 2 || !writer_walk(w, &walk)) {
        return;
    }
    while (dns_walk_next(&walk, &r) > 0 && r.section == DNS_ANSWER) {
        unsigned type;
        unsigned other;
        size_t end = shuffle_end(w, r.at, &type);
        size_t size = end - r.at;
        size_t n = 1;

        if (end == 0) {
            continue;
        }
        while (walk.left[DNS_ANSWER] > 0 && shuffle_end(w, end, &other) == end + size &&
               other == type) {
            end += size;
            n++;
            walk.left[DNS_ANSWER]--;
        }
        walk.at = end;
        shuffle_run(w->data + r.at, size, n, rng);
    }
}

/* --- the message ------------------------------------------------------------------------------ */

void dns_write_begin(struct dns_writer *w, uint8_t *data, size_t size, const struct dns_query *q)
{
    kvs_assert(size >= DNS_UDP_BYTES);
    w->data = data;
    w->capacity = size - (q->has_edns ? DNS_EDNS_BYTES : 0);
    w->len = DNS_HEADER_BYTES;
    w->flags =
        (uint16_t)(DNS_FLAG_RESPONSE |
                   (q->flags & (DNS_FLAG_OPCODE | DNS_FLAG_UNCHECKED | DNS_FLAG_RECURSION_WANTED)));
    w->rcode = DNS_OK;
    memset(w->counts, 0, sizeof w->counts);
    w->n_known = 0;
    w->owner.len = 0;
    w->is_full = false;
    w->overflow = false;
    w->has_edns = q->has_edns;
    w->wants_dnssec = q->wants_dnssec;
    w->udp_bytes = q->udp_bytes;
    dns_put16(data, q->id);
    writer_bytes(w, q->question.data, q->question.len);
    for (size_t at = DNS_HEADER_BYTES; at < w->len && data[at] != 0; at += (size_t)data[at] + 1) {
        writer_remember(w, at);
    }
}

size_t dns_write_end(struct dns_writer *w)
{
    uint8_t *to = w->data;
    unsigned flags = w->flags | (w->is_full ? DNS_FLAG_TRUNCATED : 0U);

    dns_put16(to + 2, flags | (w->rcode & DNS_FLAG_RCODE));
    dns_put16(to + 4, w->len > DNS_HEADER_BYTES ? 1 : 0);
    dns_put16(to + 6, w->counts[DNS_ANSWER]);
    dns_put16(to + 8, w->counts[DNS_AUTHORITY]);
    dns_put16(to + 10, w->counts[DNS_ADDITIONAL] + (w->has_edns ? 1U : 0U));
    if (w->has_edns) {
        to += w->len;
        to[0] = 0;
        dns_put16(to + 1, DNS_TYPE_OPT);
        dns_put16(to + 3, w->udp_bytes);
        dns_put32(to + 5, (uint32_t)(w->rcode >> 4) << 24 | (w->wants_dnssec ? 0x8000U : 0U));
        dns_put16(to + 9, 0);
        w->len += DNS_EDNS_BYTES;
    }
    return w->len;
}
