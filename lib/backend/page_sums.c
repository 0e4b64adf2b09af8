#include "backend/page_sums.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/checksum.h"

#define BLOCK_BYTES (PAGE_SUMS_BLOCK * sizeof(struct page_sum))

/* The first block of the file (docs/internals/format.md). */
struct head {
    char magic[4];
    uint32_t version;
    uint64_t inode;
    uint64_t meta_sum;
    uint64_t check;
};

static uint64_t blocks_in(unsigned n_segments)
{
    return ((uint64_t)1 << n_segments) - 1;
}

static struct page_sum *entry_of(const struct page_sums *s, uint64_t number)
{
    unsigned segment = 63 - (unsigned)__builtin_clzll(number / PAGE_SUMS_BLOCK + 1);

    return &s->segments[segment][number - blocks_in(segment) * PAGE_SUMS_BLOCK];
}

static uint64_t entry_check(const struct page_sum *entry, uint64_t number)
{
    return entry->sum == 0 && entry->tally == 0 ? 0 : checksum64(entry, sizeof *entry, number);
}

static uint32_t sum_of(struct kvs_view bytes)
{
    return (uint32_t)checksum64(bytes.data, bytes.len, 0);
}

void page_sums_clear(struct page_sums *s)
{
    for (unsigned i = 0; i < s->n_segments; i++) {
        kvs_free(s->segments[i]);
    }
    kvs_free(s->used);
    kvs_free(s->unsaved);
    *s = (struct page_sums){0};
}

static bool bits_grow(uint8_t **bits, uint64_t n_old, uint64_t n_new, uint8_t fill)
{
    size_t old_len = (n_old + 7) / 8;
    size_t len = (n_new + 7) / 8;
    uint8_t *grown = kvs_realloc(*bits, len);

    if (grown != NULL) {
        memset(grown + old_len, fill, len - old_len);
        *bits = grown;
    }
    return grown != NULL;
}

int page_sums_reserve(struct page_sums *s, uint64_t n_pages)
{
    for (; blocks_in(s->n_segments) * PAGE_SUMS_BLOCK < n_pages; s->n_segments++) {
        uint64_t n_old = blocks_in(s->n_segments);
        uint64_t n_new = blocks_in(s->n_segments + 1);

        if (s->n_segments == PAGE_SUMS_SEGMENTS || !bits_grow(&s->unsaved, n_old, n_new, 0xff) ||
            !bits_grow(&s->used, n_old * PAGE_SUMS_BLOCK, n_new * PAGE_SUMS_BLOCK, 0) ||
            (s->segments[s->n_segments] = kvs_calloc(n_new - n_old, BLOCK_BYTES)) == NULL) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

static void entry_use(struct page_sums *s, uint64_t number)
{
    const struct page_sum *entry = entry_of(s, number);

    kvs_assert(!bits_has(s->used, number));
    bits_set(s->used, number);
    s->n_used++;
    s->tally += entry->tally;
    s->check += entry_check(entry, number);
}

void page_sums_add(struct page_sums *s, const struct pages_run *run)
{
    struct page_sum first = {sum_of(run->bytes), run->tally};

    for (uint64_t number = run->first; number < run->first + run->count; number++) {
        struct page_sum *entry = entry_of(s, number);

        s->check -= entry_check(entry, number);
        *entry = number == run->first ? first : (struct page_sum){0};
        entry_use(s, number);
        bits_set(s->unsaved, number / PAGE_SUMS_BLOCK);
    }
}

void page_sums_drop(struct page_sums *s, const uint8_t *free, uint64_t n_pages)
{
    for (uint64_t i = 0; i * 8 < n_pages; i++) {
        while ((s->used[i] & free[i]) != 0) {
            uint64_t number = i * 8 + (unsigned)__builtin_ctz(s->used[i] & free[i]);

            bits_clear(s->used, number);
            s->n_used--;
            s->tally -= entry_of(s, number)->tally;
        }
    }
}

const struct page_sum *page_sums_entry(const struct page_sums *s, uint64_t number)
{
    return entry_of(s, number);
}

bool page_sums_match(const struct page_sums *s, uint64_t number, struct kvs_view bytes)
{
    return entry_of(s, number)->sum == sum_of(bytes);
}

static struct head head_of(const struct page_sums *s, const struct pages *p)
{
    return (struct head){
        {'K', 'V', 'S', 'P'}, 1, p->inode, checksum64(p->meta, sizeof p->meta, 0), s->check};
}

void page_sums_save(struct page_sums *s, const struct pages *p, const char *path)
{
    const struct head head = head_of(s, p);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0) {
        return;
    }
    for (uint64_t i = 0; i * PAGE_SUMS_BLOCK < p->n_pages; i++) {
        if (bits_has(s->unsaved, i) && pwrite(fd, entry_of(s, i * PAGE_SUMS_BLOCK), BLOCK_BYTES,
                                              (off_t)((i + 1) * BLOCK_BYTES)) == BLOCK_BYTES) {
            bits_clear(s->unsaved, i);
        }
    }
    (void)!pwrite(fd, &head, sizeof head, 0);
    (void)close(fd);
}

static bool load_from(struct page_sums *s, const struct pages *p, int fd)
{
    struct head expected;
    struct head head;

    for (uint64_t i = 0; i * PAGE_SUMS_BLOCK < p->n_pages; i++) {
        uint64_t first = i * PAGE_SUMS_BLOCK;
        size_t len = (p->n_pages - first) * sizeof(struct page_sum);

        len = len < BLOCK_BYTES ? len : BLOCK_BYTES;
        if (pread(fd, entry_of(s, first), len, (off_t)((i + 1) * BLOCK_BYTES)) != (ssize_t)len) {
            return false;
        }
    }
    for (uint64_t number = PAGES_METAS; number < p->n_pages; number++) {
        entry_use(s, number);
    }
    expected = head_of(s, p);
    return pread(fd, &head, sizeof head, 0) == sizeof head &&
           memcmp(&head, &expected, sizeof head) == 0;
}

bool page_sums_load(struct page_sums *s, const struct pages *p, const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool loaded = fd >= 0 && page_sums_reserve(s, p->n_pages) == 0 && load_from(s, p, fd);

    if (fd >= 0) {
        (void)close(fd);
    }
    return loaded;
}
