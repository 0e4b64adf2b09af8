/* Differences are a series of steps: a struct step, then its literal bytes. */
#include "kube/object/cache/packed.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/map.h"
#include "base/unzeroed.h"
#include "base/short_view.h"

enum {
    PACKED_MIN = 256,
    SHARE_MAX = 5, /* the differences may take a fifth of the value */
    WORD = 8,
    MATCH_MIN = 16,
    MATCH_LONG = 256,
    STRIDE = 4,
    INDEX_BITS = 12,
    INDEXES = 4,
};

struct step {
    uint16_t n_literal;
    uint16_t n_copied;
    uint16_t from; /* in the base */
};

struct kube_base {
    atomic_uint refs; /* kube_packed_pack_ahead adds to it on any thread */
    struct kube_packer *packer;
    struct kube_base *second; /* of the second encoding; NULL */
    uint64_t family;          /* 0: none */
    struct kube_base *newer;  /* in its family; neither is counted */
    struct kube_base *older;
    struct rcbuf *bytes;
};

/* Only the bases that were used last have an index. */
struct base_index {
    const struct kube_base *base;
    uint16_t at[1 << INDEX_BITS]; /* by the hash of a word */
};

struct kube_packer {
    unsigned refs;
    unsigned n_indexed;
    unsigned n_viewed;
    const struct rcbuf *viewed; /* the differences of the last view */
    struct map families;        /* the newest base of each */
    struct base_index indexes[INDEXES];
    uint8_t views[KUBE_PACKED_VIEWS][KUBE_PACKED_MAX]; /* not resident beyond what is used */
};

struct kube_packer *kube_packer_new(void)
{
    struct kube_packer *packer = kvs_malloc(sizeof *packer);

    if (packer != NULL) {
        memset(packer, 0, offsetof(struct kube_packer, views));
        packer->refs = 1;
        map_init(&packer->families);
    }
    return packer;
}

void kube_packer_unref(struct kube_packer *packer)
{
    if (packer != NULL && --packer->refs == 0) {
        kvs_assert(packer->families.count == 0);
        map_fini(&packer->families);
        kvs_free(packer);
    }
}

/* Without memory, the base stays outside. */
static void family_join(struct kube_base *base, uint64_t family)
{
    struct kube_base *older = map_get(&base->packer->families, family);

    if (map_put(&base->packer->families, family, base) == 0) {
        base->family = family;
        base->older = older;
        if (older != NULL) {
            older->newer = base;
        }
    }
}

static void family_leave(const struct kube_base *base)
{
    struct map *families = &base->packer->families;

    if (base->older != NULL) {
        base->older->newer = base->newer;
    }
    if (base->newer != NULL) {
        base->newer->older = base->older;
        return;
    }
    (void)map_remove(families, base->family);
    if (base->older != NULL) {
        int err = map_put(families, base->family, base->older); /* The map has room now. */

        kvs_assert(err == 0);
    }
}

struct kube_base *kube_packer_newest(const struct kube_packer *packer, uint64_t family)
{
    return packer == NULL ? NULL : map_get(&packer->families, family);
}

struct kube_base *kube_base_older(const struct kube_base *base)
{
    return base->older;
}

static void base_unref(struct kube_base *base)
{
    while (base != NULL && --base->refs == 0) {
        struct kube_base *second = base->second;

        for (size_t i = 0; i < INDEXES; i++) {
            if (base->packer->indexes[i].base == base) {
                base->packer->indexes[i].base = NULL;
            }
        }
        if (base->family != 0) {
            family_leave(base);
        }
        kube_packer_unref(base->packer);
        rcbuf_unref(base->bytes);
        kvs_free(base);
        base = second;
    }
}

struct kube_packed kube_packed_make(struct rcbuf *bytes)
{
    return (struct kube_packed){.bytes = bytes, .len = bytes == NULL ? 0 : bytes->len};
}

void kube_packed_fini(struct kube_packed *p)
{
    if (p->base != NULL && p->base->packer->viewed == p->bytes) {
        p->base->packer->viewed = NULL;
    }
    rcbuf_unref(p->bytes);
    base_unref(p->base);
    *p = (struct kube_packed){0};
}

/* --- packing ---------------------------------------------------------------------------------- */

static size_t hash_at(const uint8_t *bytes, size_t at)
{
    uint64_t mixed = short_load(bytes, at, WORD) * 31 + short_load(bytes, at + WORD, WORD);

    return (size_t)(mixed * UINT64_C(0x9e3779b97f4a7c15) >> (64 - INDEX_BITS));
}

static const struct base_index *index_find(const struct kube_base *base)
{
    for (size_t i = 0; i < INDEXES; i++) {
        if (base->packer->indexes[i].base == base) {
            return &base->packer->indexes[i];
        }
    }
    return NULL;
}

static const struct base_index *index_make(const struct kube_base *base, struct base_index *index)
{
    *index = (struct base_index){.base = base};
    for (size_t at = base->bytes->len - MATCH_MIN; at >= STRIDE; at -= STRIDE) {
        index->at[hash_at(base->bytes->data, at)] = (uint16_t)at;
    }
    return index;
}

void kube_base_keep_index(const struct kube_base *base)
{
    if (index_find(base) == NULL) {
        (void)index_make(base, &base->packer->indexes[base->packer->n_indexed++ % INDEXES]);
    }
}

/* `a` has MATCH_MIN bytes at `i`. */
static inline bool is_match(const struct rcbuf *a, size_t i, const struct rcbuf *b, size_t j)
{
    return j + MATCH_MIN <= b->len && memcmp(a->data + i, b->data + j, MATCH_MIN) == 0;
}

static inline size_t match_len(const struct rcbuf *a, size_t i, const struct rcbuf *b, size_t j)
{
    size_t most = a->len - i < b->len - j ? a->len - i : b->len - j;
    size_t n = MATCH_MIN;

    while (n + MATCH_LONG <= most && memcmp(a->data + i + n, b->data + j + n, MATCH_LONG) == 0) {
        n += MATCH_LONG;
    }
    while (n + MATCH_MIN <= most && memcmp(a->data + i + n, b->data + j + n, MATCH_MIN) == 0) {
        n += MATCH_MIN;
    }
    while (n < most && a->data[i + n] == b->data[j + n]) {
        n++;
    }
    return n;
}

static size_t put_step(uint8_t *to, const uint8_t *literal, size_t n, size_t n_copied, size_t from)
{
    const struct step step = {(uint16_t)n, (uint16_t)n_copied, (uint16_t)from};

    memcpy(to, &step, sizeof step);
    memcpy(to + sizeof step, literal, n);
    return sizeof step + n;
}

/* Returns the length of the differences; 0 if it would exceed `room`. */
static size_t
differences(const struct rcbuf *value, const struct base_index *index, uint8_t *to, size_t room)
{
    const struct rcbuf *model = index->base->bytes;
    size_t len = 0;
    size_t done = 0;   /* of the value */
    size_t beside = 0; /* the same place in the base */

    for (size_t at = 0; at + MATCH_MIN <= value->len;) {
        size_t from = beside + (at - done); /* most differences keep the length */
        size_t n;

        if (len + sizeof(struct step) + (at - done) > room) {
            return 0;
        }
        if (!is_match(value, at, model, from)) {
            from = index->at[hash_at(value->data, at)];
        }
        if (!is_match(value, at, model, from)) {
            at++;
            continue;
        }
        n = match_len(value, at, model, from);
        for (; at > done && from > 0 && value->data[at - 1] == model->data[from - 1]; n++) {
            at--;
            from--;
        }
        len += put_step(to + len, value->data + done, at - done, n, from);
        at += n;
        done = at;
        beside = from + n;
    }
    return len + sizeof(struct step) + (value->len - done) > room
               ? 0
               : len + put_step(to + len, value->data + done, value->len - done, 0, 0);
}

static bool can_pack(const struct kube_packed *p)
{
    return p->base == NULL && p->len >= PACKED_MIN && p->len <= KUBE_PACKED_MAX;
}

bool kube_packed_pack_ahead(struct kube_packed *p, struct kube_base *base)
{
    KVS_UNZEROED uint8_t found[KUBE_PACKED_MAX / SHARE_MAX];
    KVS_UNZEROED struct base_index own;
    const struct base_index *index;
    struct rcbuf *bytes;
    size_t len;

    if (base == NULL || !can_pack(p)) {
        return false;
    }
    index = index_find(base);
    index = index != NULL ? index : index_make(base, &own);
    len = differences(p->bytes, index, found, p->len / SHARE_MAX);
    bytes = len == 0 ? NULL : rcbuf_copy(view_make(found, len));
    if (bytes == NULL) {
        return false;
    }
    rcbuf_unref(p->bytes);
    p->bytes = bytes;
    p->base = base;
    base->refs++;
    return true;
}

bool kube_packed_pack(struct kube_packed *p, struct kube_base *base)
{
    if (base != NULL && can_pack(p)) {
        kube_base_keep_index(base);
    }
    return kube_packed_pack_ahead(p, base);
}

void kube_packed_make_base(struct kube_packed *p, struct kube_packer *packer, uint64_t family)
{
    struct kube_base *base = can_pack(p) ? kvs_malloc(sizeof *base) : NULL;

    if (base != NULL) {
        *base = (struct kube_base){.refs = 1, .packer = packer, .bytes = rcbuf_ref(p->bytes)};
        packer->refs++;
        p->base = base;
        if (family != 0) {
            family_join(base, family);
        }
    }
}

void kube_packed_pack_beside(struct kube_packed *p, const struct kube_packed *first)
{
    if (first->base == NULL || kube_packed_pack(p, first->base->second)) {
        return;
    }
    kube_packed_make_base(p, first->base->packer, 0);
    if (p->base != NULL) {
        base_unref(first->base->second);
        first->base->second = p->base;
        p->base->refs++;
    }
}

/* --- unpacking -------------------------------------------------------------------------------- */

static bool is_whole(const struct kube_packed *p)
{
    return p->base == NULL || p->bytes == p->base->bytes;
}

struct reading {
    size_t skip;
    size_t left;
    uint8_t *to;
};

static inline void read_part(struct reading *r, const uint8_t *from, size_t len)
{
    size_t skipped = r->skip < len ? r->skip : len;
    size_t n = len - skipped < r->left ? len - skipped : r->left;

    r->to = (uint8_t *)short_copy((char *)r->to, view_make(from + skipped, n));
    r->skip -= skipped;
    r->left -= n;
}

void kube_packed_read(const struct kube_packed *p, size_t at, size_t len, uint8_t *to)
{
    struct reading r = {at, len, to};
    struct step step;

    kvs_assert(at + len <= p->len);
    if (is_whole(p)) {
        memcpy(to, p->bytes->data + at, len);
        return;
    }
    for (const uint8_t *from = p->bytes->data; r.left > 0; from += sizeof step + step.n_literal) {
        memcpy(&step, from, sizeof step);
        read_part(&r, from + sizeof step, step.n_literal);
        read_part(&r, p->base->bytes->data + step.from, step.n_copied);
    }
}

void kube_packed_append(const struct kube_packed *p, size_t at, size_t len, struct buf *to)
{
    uint8_t *room = buf_reserve(to, len);

    if (room != NULL) {
        kube_packed_read(p, at, len, room);
        to->len += len;
    }
}

struct kvs_view kube_packed_view(const struct kube_packed *p)
{
    struct kube_packer *packer;

    if (is_whole(p)) {
        return rcbuf_view(p->bytes);
    }
    packer = p->base->packer;
    if (packer->viewed != p->bytes) {
        packer->viewed = p->bytes;
        kube_packed_read(p, 0, p->len, packer->views[++packer->n_viewed % KUBE_PACKED_VIEWS]);
    }
    return view_make(packer->views[packer->n_viewed % KUBE_PACKED_VIEWS], p->len);
}

struct rcbuf *kube_packed_share(const struct kube_packed *p)
{
    struct rcbuf *whole = is_whole(p) ? rcbuf_ref(p->bytes) : rcbuf_new(p->len);

    if (whole != NULL && !is_whole(p)) {
        kube_packed_read(p, 0, p->len, whole->data);
    }
    return whole;
}
