#include "loop/heap.h"

#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/poison.h"
#include "base/spares.h"
#include "base/thread.h"

enum {
    LOOK_MS = 5000,
    PIECES_PER_MS = 10,  /* a look goes through every free piece, some 10,000 in a millisecond */
    IDLE_CPU_US = 50000, /* between two looks */
    MMAP_BYTES = 128 * 1024,
    BULK_BYTES = 8 << 20,
    HELD_BYTES = 32 << 20,
    SHRINKING_FREE_BYTES = 64 * 1024, /* freeing less does not make glibc shrink an arena */
    FREE_LEAST = 128 * 1024,
};

bool heap_care_is_due(struct heap_care *h, size_t used_bytes, size_t free_bytes)
{
    size_t last = h->free_bytes;
    size_t kept;

    h->given_bytes = h->given_bytes < free_bytes ? h->given_bytes : free_bytes;
    kept = free_bytes - h->given_bytes;
    h->free_bytes =
        kept >= FREE_LEAST && kept >= used_bytes / (h->is_idle ? 32 : 4) ? free_bytes : 0;
    if (h->free_bytes == 0 || last == 0 || (free_bytes < last && !h->is_idle)) {
        return false;
    }
    h->free_bytes = 0;
    h->given_bytes = free_bytes;
    return true;
}

void heap_care_count_faults(struct heap_care *h, uint64_t cpu_us, uint64_t faults)
{
    h->is_idle = cpu_us - h->cpu_us <= IDLE_CPU_US;
    if (h->is_idle) {
        uint64_t taken_bytes = (faults - h->faults) * (uint64_t)sysconf(_SC_PAGESIZE);

        h->given_bytes = taken_bytes < h->given_bytes ? h->given_bytes - (size_t)taken_bytes : 0;
        h->faults = faults;
    }
    h->cpu_us = cpu_us;
}

static uint64_t us_of(struct timeval time)
{
    return (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_usec;
}

uint64_t heap_care_pause_ms(size_t free_pieces)
{
    return LOOK_MS + free_pieces / PIECES_PER_MS;
}

/* Where all memory gets huge pages, as on Debian, khugepaged would fill the gaps again. */
static void heap_trim(const struct heap_care *h)
{
    char *end = sbrk(0);

    if (h->is_idle && end > h->begin) {
        (void)madvise(h->begin, (size_t)(end - h->begin), MADV_NOHUGEPAGE);
    }
    (void)malloc_trim(0);
}

/* Returns the time until the next look. */
static uint64_t heap_care_look(struct heap_care *h)
{
    struct mallinfo2 info = mallinfo2();
    struct rusage usage;

    if (getrusage(RUSAGE_SELF, &usage) == 0) {
        heap_care_count_faults(h, us_of(usage.ru_utime) + us_of(usage.ru_stime),
                               (uint64_t)usage.ru_minflt);
    }
    if (heap_care_is_due(h, info.uordblks, info.fordblks)) {
        heap_trim(h);
    }
    return heap_care_pause_ms(info.ordblks);
}

static void heap_care_init(struct heap_care *h)
{
    /* Large blocks go back at once, always: by default the limit grows with the first of them. */
    (void)mallopt(M_MMAP_THRESHOLD, MMAP_BYTES);
    if (!KVS_POISONS) { /* reusing a block at once would hide a late use from the sanitizer */
        spares_allow();
    }
    *h = (struct heap_care){.begin = sbrk(0)};
    h->begin -= (uintptr_t)h->begin % (uintptr_t)sysconf(_SC_PAGESIZE);
}

static void heap_care_due(struct loop_timer *t)
{
    loop_timer_start(t, heap_care_look(container_of(t, struct heap_care, timer)));
}

void heap_care_start(struct heap_care *h, struct loop *l)
{
    heap_care_init(h);
    loop_timer_init(l, &h->timer, heap_care_due);
    loop_timer_start(&h->timer, LOOK_MS);
}

static _Noreturn void *heap_care_run(void *h)
{
    for (uint64_t pause_ms = LOOK_MS;; pause_ms = heap_care_look(h)) {
        const struct timespec pause = {.tv_sec = (time_t)(pause_ms / 1000)};

        (void)nanosleep(&pause, NULL);
    }
}

void heap_care_start_thread(void)
{
    static struct heap_care h;
    pthread_t thread;

    heap_care_init(&h);
    if (thread_start(&thread, NULL, heap_care_run, &h) == 0) {
        (void)pthread_detach(thread);
    }
}

void heap_hold(bool on)
{
    static atomic_int n_holds;

    n_holds += on ? 1 : -1;
    if (!on) { /* malloc_trim does not shrink the arenas of other threads */
        void *volatile block = kvs_malloc(SHRINKING_FREE_BYTES);

        (void)mallopt(M_TRIM_THRESHOLD, MMAP_BYTES);
        kvs_free(block);
    }
    if (n_holds > 0) {
        (void)mallopt(M_TRIM_THRESHOLD, HELD_BYTES);
    }
}

void heap_set_bulk(bool on)
{
    (void)mallopt(M_MMAP_THRESHOLD, on ? BULK_BYTES : MMAP_BYTES);
    (void)mallopt(M_TOP_PAD, on ? BULK_BYTES : MMAP_BYTES);
    heap_hold(on);
}

void heap_use_one_arena(void)
{
    (void)mallopt(M_ARENA_MAX, 1);
}

void heap_care_stop(struct heap_care *h)
{
    loop_timer_stop(&h->timer);
}
