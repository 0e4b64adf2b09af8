/* Inside lib/backend only: a checksum for each page of a file. They are kept apart from the pages,
 * so an older version of a page, or another page in its place, does not match. A page gets its sum
 * when it is verified (verify.h), and keeps it until LMDB writes the page again.
 *
 * The writer's thread changes them. Any thread may compare the pages of a snapshot that it holds.
 */
#ifndef BACKEND_PAGE_SUMS_H
#define BACKEND_PAGE_SUMS_H

#include "backend/pages.h"

enum { PAGE_SUMS_SEGMENTS = 32, PAGE_SUMS_BLOCK = 512 };

struct page_sum {
    uint32_t sum;
    uint32_t tally; /* see struct pages_run */
};

struct page_sums {
    /* Each is twice as long as the one before it. They never move, so readers need no lock. */
    struct page_sum *segments[PAGE_SUMS_SEGMENTS];
    unsigned n_segments;
    uint8_t *used;    /* a bit for each page of the last commit */
    uint8_t *unsaved; /* a bit for each block of sums */
    uint64_t n_used;
    uint32_t tally; /* of the used pages */
    uint64_t check; /* of all entries, for their file */
};

/* Frees everything, and leaves `s` empty, as all zeros are. */
void page_sums_clear(struct page_sums *s);

/* Makes room for the pages below `n_pages`. KVS_E_NOMEM. */
KVS_MUST_USE int page_sums_reserve(struct page_sums *s, uint64_t n_pages);

/* The unused pages of `run` are in use from now on. */
void page_sums_add(struct page_sums *s, const struct pages_run *run);

/* Those of the first `n_pages` that have a bit in `free` are no longer in use. */
void page_sums_drop(struct page_sums *s, const uint8_t *free, uint64_t n_pages);

const struct page_sum *page_sums_entry(const struct page_sums *s, uint64_t number);
bool page_sums_match(const struct page_sums *s, uint64_t number, struct kvs_view bytes);

/* Their file only saves the next start from reading the whole store. It is not synced, and counts
 * only if it is complete and belongs to the commit in `p`. Loading marks all pages as used. */
void page_sums_save(struct page_sums *s, const struct pages *p, const char *path);
bool page_sums_load(struct page_sums *s, const struct pages *p, const char *path);

#endif
