#include "base/spares.h"

#include <malloc.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/assert.h"

/* The classes follow glibc's sizes, which include a header. Few bytes are lost by rounding up. */
enum {
    HEADER = 8,
    FINE_STEP = 16,
    FINE_MAX = 1024,
    COARSE_STEP = 64,
    COARSE_BASE = FINE_MAX / FINE_STEP - FINE_MAX / COARSE_STEP,
    N_CLASSES = COARSE_BASE + SPARES_BLOCK_MAX / COARSE_STEP + 2,
};

struct spare {
    struct spare *next;
    uintptr_t seal;
};

struct spare_class {
    struct spare *first;
    size_t n_owed; /* a thread keeps only as many as it has allocated, and not those of others */
};

struct spares {
    uintptr_t secret;
    size_t bytes;
    struct spare_class classes[N_CLASSES];
};

static atomic_bool is_allowed;
static _Thread_local struct spares *own;
static _Thread_local unsigned n_freed;

void spares_allow(void)
{
    is_allowed = true;
}

static size_t bytes_of(size_t rank)
{
    return (rank <= FINE_MAX / FINE_STEP ? rank * FINE_STEP : (rank - COARSE_BASE) * COARSE_STEP) -
           HEADER;
}

/* The rank of the largest class whose size fits into `usable` bytes. */
static size_t class_within(size_t usable)
{
    size_t whole = usable + HEADER;

    return whole <= FINE_MAX ? whole / FINE_STEP : COARSE_BASE + whole / COARSE_STEP;
}

static size_t class_for(size_t size)
{
    return class_within((size > sizeof(struct spare) ? size : sizeof(struct spare)) - 1) + 1;
}

static uintptr_t seal_of(const struct spares *s, const struct spare *spare)
{
    return (s->secret ^ (uintptr_t)spare) * UINT64_C(0x9e3779b97f4a7c15) ^ (uintptr_t)spare->next;
}

static void *take(struct spares *s, size_t rank)
{
    struct spare *spare = s->classes[rank].first;

    kvs_assert(spare->seal == seal_of(s, spare));
    s->classes[rank].first = spare->next;
    s->bytes -= bytes_of(rank);
    __builtin_prefetch(spare->next);
    *spare = (struct spare){0};
    return spare;
}

static struct spares *spares_new(void)
{
    struct spares *s = calloc(1, sizeof *s);

    if (s != NULL && getrandom(&s->secret, sizeof s->secret, GRND_NONBLOCK) != sizeof s->secret) {
        free(s);
        return NULL;
    }
    return s;
}

void spares_keep(bool on)
{
    if (on && own == NULL && is_allowed) {
        own = spares_new();
    } else if (!on && own != NULL) {
        for (size_t rank = 0; rank < N_CLASSES; rank++) {
            while (own->classes[rank].first != NULL) {
                free(take(own, rank));
            }
        }
        kvs_assert(own->bytes == 0);
        free(own);
        own = NULL;
    }
}

unsigned spares_n_freed(void)
{
    return n_freed;
}

void *spares_malloc(size_t size)
{
    struct spares *s = is_allowed && size <= SPARES_BLOCK_MAX ? own : NULL;
    size_t rank = class_for(size);

    if (s == NULL) {
        return malloc(size);
    }
    s->classes[rank].n_owed++;
    return s->classes[rank].first != NULL ? take(s, rank) : malloc(bytes_of(rank));
}

static bool keep(struct spares *s, struct spare *spare)
{
    size_t rank = class_within(malloc_usable_size(spare));

    if (rank < class_for(0) || rank >= N_CLASSES) {
        return false;
    }
    kvs_assert(spare->seal != seal_of(s, spare)); /* It has been freed already. */
    if (s->classes[rank].n_owed == 0 || s->bytes + bytes_of(rank) > SPARES_BYTES_MAX) {
        return false;
    }
    spare->next = s->classes[rank].first;
    spare->seal = seal_of(s, spare);
    s->classes[rank].first = spare;
    s->classes[rank].n_owed--;
    s->bytes += bytes_of(rank);
    return true;
}

void spares_free(void *block)
{
    if (is_allowed) {
        n_freed++;
        if (own != NULL && keep(own, block)) {
            return;
        }
    }
    free(block);
}
