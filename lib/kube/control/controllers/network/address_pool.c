#include "kube/control/controllers/network/address_pool.h"

#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/must.h"
#include "base/view.h"

enum { BYTE_BITS = 8, FOUR_AT_BITS = 96 };

struct address_holder {
    struct kube_ip ips[ADDRESSES_MAX];
    size_t n;
    struct kvs_view service; /* stored after the struct */
};

static struct kvs_view bytes_of(const struct kube_ip *ip)
{
    return view_make(ip->bytes, sizeof ip->bytes);
}

/* --- ranges ----------------------------------------------------------------------------------- */

/* Increments `ip`. False on overflow. */
static bool step(struct kube_ip *ip)
{
    size_t i = sizeof ip->bytes;

    while (i > 0 && ++ip->bytes[i - 1] == 0) {
        i--;
    }
    return i > 0;
}

static bool is_within(const struct address_span *s, const struct kube_ip *ip)
{
    return ip->is_four == s->first.is_four &&
           view_compare(bytes_of(&s->first), bytes_of(ip)) <= 0 &&
           view_compare(bytes_of(ip), bytes_of(&s->last)) <= 0;
}

static bool read_prefix(struct kvs_view text, struct address_span *s)
{
    struct kube_ip_range range;
    unsigned bits;

    if (!kube_ip_range_parse(text, &range)) {
        return false;
    }
    range = kube_ip_range_masked(&range);
    s->first = s->last = range.ip;
    bits = range.bits + (range.ip.is_four ? FOUR_AT_BITS : 0);
    for (unsigned i = bits; i < sizeof s->last.bytes * BYTE_BITS; i++) {
        s->last.bytes[i / BYTE_BITS] |= (unsigned char)(0x80U >> i % BYTE_BITS);
    }
    return true;
}

static bool read_span(struct kvs_view text, struct address_span *s)
{
    const char *dash = memchr(text.data, '-', text.len);
    size_t at = dash == NULL ? text.len : (size_t)(dash - (const char *)text.data);

    if (memchr(text.data, '/', text.len) != NULL) {
        return read_prefix(text, s);
    }
    if (!kube_ip_parse(view_make(text.data, at), &s->first)) {
        return false;
    }
    s->last = s->first;
    return dash == NULL ||
           (kube_ip_parse(view_make(dash + 1, text.len - at - 1), &s->last) &&
            is_within(&(struct address_span){s->first, s->last, s->first}, &s->last));
}

int address_pool_init(struct address_pool *p, const char *ranges, struct kvs_error *error)
{
    struct kvs_view item;

    *p = (struct address_pool){0};
    kube_keymap_init(&p->by_ip);
    kube_keymap_init(&p->by_service);
    while (view_next_item(&ranges, &item)) {
        struct address_span *more = kvs_realloc(p->spans, (p->n_spans + 1) * sizeof *more);

        p->spans = more;
        if (!read_span(item, &p->spans[p->n_spans])) {
            error_set(error, KVS_E_INVALID,
                      "%.*s is not an address range, such as 192.0.2.10-192.0.2.20 or "
                      "192.0.2.16/28",
                      item.len < 64 ? (int)item.len : 64, (const char *)item.data);
            address_pool_fini(p);
            return KVS_E_INVALID;
        }
        p->spans[p->n_spans].next = p->spans[p->n_spans].first;
        p->n_spans++;
    }
    return 0;
}

void address_pool_fini(struct address_pool *p)
{
    struct kube_keymap_at at = {0, 0};
    struct address_holder *h;

    while ((h = kube_keymap_next(&p->by_service, &at, NULL)) != NULL) {
        kvs_free(h);
    }
    kube_keymap_fini(&p->by_service);
    kube_keymap_fini(&p->by_ip);
    kvs_free(p->spans);
    *p = (struct address_pool){0};
}

bool address_pool_has(const struct address_pool *p, const struct kube_ip *ip)
{
    size_t i = 0;

    while (i < p->n_spans && !is_within(&p->spans[i], ip)) {
        i++;
    }
    return i < p->n_spans;
}

bool address_pool_has_family(const struct address_pool *p, bool is_four)
{
    size_t i = 0;

    while (i < p->n_spans && p->spans[i].first.is_four != is_four) {
        i++;
    }
    return i < p->n_spans;
}

/* --- assignments ------------------------------------------------------------------------------ */

struct kvs_view address_pool_holder(const struct address_pool *p, const struct kube_ip *ip)
{
    const struct address_holder *h = kube_keymap_get(&p->by_ip, bytes_of(ip));

    return h == NULL ? view_make("", 0) : h->service;
}

size_t address_pool_held(const struct address_pool *p,
                         struct kvs_view service,
                         struct kube_ip ret_ips[ADDRESSES_MAX])
{
    const struct address_holder *h = kube_keymap_get(&p->by_service, service);

    if (h != NULL) {
        memcpy(ret_ips, h->ips, sizeof h->ips);
    }
    return h == NULL ? 0 : h->n;
}

static bool is_usual(const struct kube_ip *ip)
{
    unsigned char last = ip->bytes[sizeof ip->bytes - 1];

    return !ip->is_four || (last != 0 && last != UINT8_MAX);
}

bool address_pool_find(struct address_pool *p, bool is_four, struct kube_ip *ret_ip)
{
    for (size_t i = 0; i < p->n_spans; i++) {
        struct address_span *s = &p->spans[i];
        bool is_left = is_four == s->first.is_four && is_within(s, &s->next);

        while (is_left &&
               (!is_usual(&s->next) || kube_keymap_get(&p->by_ip, bytes_of(&s->next)) != NULL)) {
            is_left = step(&s->next) && is_within(s, &s->next);
        }
        if (is_left) {
            *ret_ip = s->next;
            return true;
        }
    }
    return false;
}

/* Frees the address, and moves the search position back to it if needed. */
static void give_back(struct address_pool *p, const struct kube_ip *ip)
{
    (void)kube_keymap_remove(&p->by_ip, bytes_of(ip));
    for (size_t i = 0; i < p->n_spans; i++) {
        struct address_span *s = &p->spans[i];

        if (is_within(s, ip) && view_compare(bytes_of(ip), bytes_of(&s->next)) < 0) {
            s->next = *ip;
        }
    }
}

bool address_pool_release(struct address_pool *p, struct kvs_view service)
{
    struct address_holder *h = kube_keymap_remove(&p->by_service, service);

    if (h == NULL) {
        return false;
    }
    for (size_t i = 0; i < h->n; i++) {
        give_back(p, &h->ips[i]);
    }
    kvs_free(h);
    return true;
}

void address_pool_assign(struct address_pool *p,
                         struct kvs_view service,
                         const struct kube_ip *ips,
                         size_t n)
{
    struct address_holder *h = kvs_calloc(1, sizeof *h + service.len);
    void *old;

    (void)address_pool_release(p, service);
    memcpy(h + 1, service.data, service.len);
    h->service = view_make(h + 1, service.len);
    must(kube_keymap_put(&p->by_service, h->service, h, &old));
    for (size_t i = 0; i < n && h->n < ADDRESSES_MAX; i++) {
        struct kube_ip *ip = &h->ips[h->n];

        *ip = ips[i];
        if (address_pool_holder(p, ip).len > 0) {
            continue;
        }
        must(kube_keymap_put(&p->by_ip, bytes_of(ip), h, &old));
        h->n++;
    }
}
