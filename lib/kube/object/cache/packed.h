/* Bytes that are kept as their differences from similar bytes, their base. The pods of a workload
 * differ in a few names, addresses and times, so each takes about a tenth of its size.
 *
 * One thread, except where stated. */
#ifndef KUBE_PACKED_H
#define KUBE_PACKED_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/rcbuf.h"

enum {
    KUBE_PACKED_MAX = 32 * 1024, /* longer values stay as they are */
    KUBE_PACKED_VIEWS = 4,
};

struct kube_packer; /* the scratch memory of related values; counted */
struct kube_base;

/* All zero: there is no value. */
struct kube_packed {
    struct rcbuf *bytes;    /* the value, or its differences */
    struct kube_base *base; /* NULL: `bytes` is the value */
    size_t len;             /* of the value */
};

/* NULL if out of memory. */
KVS_MUST_USE struct kube_packer *kube_packer_new(void);
/* NULL is allowed. */
void kube_packer_unref(struct kube_packer *packer);

/* The bases of a family, from the newest to the oldest; borrowed. NULL at the end, or if `packer`
 * is NULL. */
struct kube_base *kube_packer_newest(const struct kube_packer *packer, uint64_t family);
struct kube_base *kube_base_older(const struct kube_base *base);
/* Prepares for packing many values against this base. */
void kube_base_keep_index(const struct kube_base *base);

/* Moves `bytes`, which may be NULL. */
struct kube_packed kube_packed_make(struct rcbuf *bytes);
void kube_packed_fini(struct kube_packed *p);

/* The next four calls end views of `p`, and leave it as it is if memory is short. */

/* False if `base` is NULL or not similar enough. */
bool kube_packed_pack(struct kube_packed *p, struct kube_base *base);
/* The same for a value that has not been viewed. Any thread, while the packer's thread waits. */
bool kube_packed_pack_ahead(struct kube_packed *p, struct kube_base *base);
/* Makes the value a base that others can be packed against. Values that are likely to be similar
 * have the same `family`; 0 is none. */
void kube_packed_make_base(struct kube_packed *p, struct kube_packer *packer, uint64_t family);
/* `p` is a second encoding of `first`: packs it against that of others with the same base. */
void kube_packed_pack_beside(struct kube_packed *p, const struct kube_packed *first);

/* A view of a packed value ends when KUBE_PACKED_VIEWS others of its packer have been viewed. */
struct kvs_view kube_packed_view(const struct kube_packed *p);

/* Writes `len` bytes of the value, from `at` on. Any thread, while `p` does not change. */
void kube_packed_read(const struct kube_packed *p, size_t at, size_t len, uint8_t *to);
void kube_packed_append(const struct kube_packed *p, size_t at, size_t len, struct buf *to);

/* The value with a reference of the caller's; NULL if out of memory. Any thread, while `p` does not
 * change. */
KVS_MUST_USE struct rcbuf *kube_packed_share(const struct kube_packed *p);

#endif
