/* The memory that batches need and leave in this process: the mapped file's pages, and the heap.
 *
 * LMDB takes a block of 4 KiB for each page that it changes, 12 MB or more for a large batch of
 * random keys. glibc makes the heap of a thread writable page by page, and the first touch of each
 * is a fault: after a pause they were a third of what a batch cost and more. Huge pages need one
 * fault for 2 MiB.
 *
 * LMDB reads through a shared mapping: each page that was ever touched counts as ours until it is
 * unmapped, although it is the kernel's page cache that holds it. Dropping our reference costs a
 * minor fault at the next touch. */
#include "backend/resident.h"

#include <malloc.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "backend/backend_int.h"
#include "base/alloc.h"
#include "base/process_memory.h"

/* Small enough to come from the heap and not from a mapping of its own; together nearly all that
 * glibc gives to one heap (64 MiB). */
#define HEAP_BLOCK_BYTES ((size_t)120 << 10)
#define HEAP_BLOCKS      500
#define HEAP_GAP_BYTES   64 /* between neighbours, at most: what malloc keeps there */

enum {
    SMALL_FILE_BYTES = 512 << 10, /* stays mapped: the faults would cost more than it takes */
    SCAN_LOOK_VALUES_MIN = 32,
    SCAN_LOOK_VALUES_MAX = 1024,
    SCAN_MAPPED_BYTES = 48 << 20,
    SCAN_DISK_READS = 8,
    BLOCKS_OF_A_PAGE = 8,   /* in the unit of ru_inblock */
    FILLER_BYTES = 1 << 20, /* the smaller of LMDB's lists */
};

void backend_release_map(struct backend *b)
{
    size_t n_scanned = b->n_scanned;
    bool is_scanning = atomic_exchange(&b->n_released, n_scanned) != n_scanned;
    struct backend_state *state = backend_state_ref(b);
    bool is_small = state->n_pages << b->page_shift <= SMALL_FILE_BYTES;

    backend_state_unref(state);
    if (b->map.base != NULL) {
        /* Advice: nothing is lost if it is not taken. */
        if (!is_small) {
            (void)madvise(b->map.base, b->map.bytes, MADV_DONTNEED);
        }
        if (!is_scanning) {
            b->scan_overflowed = false;
        }
        if (!is_scanning && atomic_exchange(&b->reads_ahead, false)) {
            (void)madvise(b->map.base, b->map.bytes, MADV_RANDOM);
        }
    }
}

/* One fault maps 64 KiB, or a folio of up to 2 MiB, so neither faults nor values tell how much is
 * mapped. The process's other files count too, which at worst releases the map once more. Without
 * /proc it is released at each look. Returns by how much the map has grown since the last one. */
static uint64_t scan_limit_map(struct backend *b)
{
    uint64_t mapped = process_memory().mapped_bytes;
    uint64_t before = atomic_exchange(&b->mapped_bytes, mapped);

    if (mapped == 0 || mapped > b->released_bytes + SCAN_MAPPED_BYTES) {
        (void)madvise(b->map.base, b->map.bytes, MADV_DONTNEED);
        b->released_bytes = b->mapped_bytes = process_memory().mapped_bytes;
        b->scan_overflowed = true;
    } else if (mapped < b->released_bytes) {
        b->released_bytes = mapped;
    }
    return mapped > before ? mapped - before : 0;
}

/* Pages that are copied cause no faults, and not every kernel counts the blocks that are read. */
static void scan_watch_disk(struct backend *b, const struct rusage *usage)
{
    long pages = usage->ru_inblock / BLOCKS_OF_A_PAGE;
    long reads = pages > usage->ru_majflt ? pages : usage->ru_majflt;
    bool is_cold = reads - atomic_exchange(&b->disk_reads, reads) > SCAN_DISK_READS;

    b->scan_is_cold = is_cold;
    if (is_cold && !atomic_exchange(&b->reads_ahead, true)) {
        (void)madvise(b->map.base, b->map.bytes, MADV_NORMAL);
    }
}

/* Looks more often while the map grows quickly. Concurrent scans may disturb each other's counts,
 * which changes only the times of the looks. */
void backend_note_scan(struct backend_txn *txn, size_t n)
{
    struct backend *b = txn->backend;
    size_t scanned = atomic_fetch_add(&b->n_scanned, n);
    unsigned slowness = b->scan_slowness;
    size_t values = (size_t)SCAN_LOOK_VALUES_MIN << slowness;
    struct rusage usage;
    uint64_t grown = 0;

    if (scanned % values + n < values || b->map.base == NULL ||
        getrusage(RUSAGE_SELF, &usage) != 0) {
        return;
    }
    if (usage.ru_minflt != atomic_exchange(&b->minor_faults, usage.ru_minflt)) {
        grown = scan_limit_map(b);
    }
    b->scan_slowness = grown > SCAN_MAPPED_BYTES       ? 0
                       : grown > SCAN_MAPPED_BYTES / 4 ? slowness
                                                       : slowness + (values < SCAN_LOOK_VALUES_MAX);
    if (scanned % SCAN_LOOK_VALUES_MAX + n >= SCAN_LOOK_VALUES_MAX) {
        scan_watch_disk(b, &usage);
    }
}

bool backend_take_was_read(struct backend *b)
{
    return atomic_exchange_explicit(&b->was_read, false, memory_order_relaxed);
}

/* Advice: nothing is lost if it is not taken, or if the addresses have another use by now. */
static void heap_advise(const struct backend_heap *h, int advice)
{
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
    uintptr_t begin = (h->begin + page - 1) & ~(page - 1);
    uintptr_t end = h->end & ~(page - 1);

    if (begin < end) {
        (void)madvise((void *)begin, end - begin, advice); /* NOLINT: an address of the heap */
    }
}

/* Finds the longest range that the thread's heap grows into. */
static void heap_find(struct backend_heap *h)
{
    void *blocks[HEAP_BLOCKS];
    size_t n = 0;

    while (n < HEAP_BLOCKS && (blocks[n] = kvs_malloc(HEAP_BLOCK_BYTES)) != NULL) {
        n++;
    }
    for (size_t i = 0, first = 0; i < n; i++) {
        uintptr_t end = (uintptr_t)blocks[i] + HEAP_BLOCK_BYTES;

        if (i + 1 == n || (uintptr_t)blocks[i + 1] - end > HEAP_GAP_BYTES) {
            if (end - (uintptr_t)blocks[first] > h->end - h->begin) {
                *h = (struct backend_heap){(uintptr_t)blocks[first], end};
            }
            first = i + 1;
        }
    }
    /* In this order only the last is at the end of the heap, which is then given back at once. */
    for (size_t i = 0; i < n; i++) {
        kvs_free(blocks[i]);
    }
}

void backend_prepare_heap(struct backend_heap *h)
{
    if (h->end == 0) {
        heap_find(h);
    }
    heap_advise(h, MADV_HUGEPAGE);
}

void backend_release_heap(const struct backend_heap *h)
{
    /* Otherwise khugepaged fills the gaps again, 2 MiB around each page that is still in use. */
    heap_advise(h, MADV_NOHUGEPAGE);
    (void)malloc_trim(0);
}

/* When glibc shrinks the heap, it frees pages only up to the heap's old end, which lay somewhere in
 * a huge page. The rest of each such page stays, until the heap grows past it and shrinks again. */
void backend_shed_heap(struct backend_heap *h)
{
    if (h->end != 0) {
        heap_advise(h, MADV_NOHUGEPAGE);
        heap_find(h);
        *h = (struct backend_heap){0};
    }
}

/* The blocks are never written, so one too many costs a page. */
void backend_fill_gaps(struct backend_fillers *f)
{
    struct rlimit limit;
    /* Under `ulimit -v`, the map may need their addresses. */
    bool has_room = getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur == RLIM_INFINITY;
    size_t most = has_room ? mallinfo2().fordblks / FILLER_BYTES : 0;

    for (f->n = 0; f->n < most && f->n < ARRAY_LEN(f->blocks); f->n++) {
        f->blocks[f->n] = kvs_malloc(FILLER_BYTES);
    }
}

void backend_free_gaps(struct backend_fillers *f)
{
    while (f->n > 0) {
        kvs_free(f->blocks[--f->n]);
    }
}
