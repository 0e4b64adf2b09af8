#include "kube/control/scheduler/tally.h"

#include "base/alloc.h"

#define TALLY_FIRST_CAPACITY 8

void tally_fini(struct tally *t)
{
    kvs_free(t->slots);
    *t = (struct tally){0};
}

/* The slot of `key`, or the free one where it would go. */
static uint32_t tally_find(const struct tally *t, uint32_t key)
{
    uint32_t i = tally_home(t, key);

    while (t->slots[i].sum != 0 && t->slots[i].key != key) {
        i = (i + 1) & (t->capacity - 1);
    }
    return i;
}

static int tally_grow(struct tally *t)
{
    struct tally larger = {.capacity = t->capacity > 0 ? t->capacity * 2 : TALLY_FIRST_CAPACITY,
                           .count = t->count};

    larger.slots = kvs_calloc(larger.capacity, sizeof *larger.slots);
    if (larger.slots == NULL) {
        return KVS_E_NOMEM;
    }
    for (uint32_t i = 0; i < t->capacity; i++) {
        if (t->slots[i].sum != 0) {
            larger.slots[tally_find(&larger, t->slots[i].key)] = t->slots[i];
        }
    }
    kvs_free(t->slots);
    *t = larger;
    return 0;
}

/* Frees slot `gap` and moves back whatever was only behind it because of it. */
static void tally_close(struct tally *t, uint32_t gap)
{
    uint32_t mask = t->capacity - 1;

    t->slots[gap].sum = 0;
    for (uint32_t i = (gap + 1) & mask; t->slots[i].sum != 0; i = (i + 1) & mask) {
        uint32_t home = tally_home(t, t->slots[i].key);

        if (((i - home) & mask) >= ((i - gap) & mask)) {
            t->slots[gap] = t->slots[i];
            t->slots[i].sum = 0;
            gap = i;
        }
    }
}

int tally_add(struct tally *t, uint32_t key, int64_t amount)
{
    uint32_t i = t->count > 0 ? tally_find(t, key) : 0;

    if (amount == 0) {
        return 0;
    }
    if (t->count > 0 && t->slots[i].sum != 0) {
        t->slots[i].sum += amount;
        if (t->slots[i].sum == 0) {
            t->count--;
            tally_close(t, i);
        }
        return 0;
    }
    if ((uint64_t)(t->count + 1) * 4 > (uint64_t)t->capacity * 3 && tally_grow(t) != 0) {
        return KVS_E_NOMEM;
    }
    t->slots[tally_find(t, key)] = (struct tally_slot){key, amount};
    t->count++;
    return 0;
}

int64_t tally_min(const struct tally *t)
{
    int64_t least = 0;

    for (uint32_t i = 0; i < t->capacity; i++) {
        if (t->slots[i].sum != 0 && (least == 0 || t->slots[i].sum < least)) {
            least = t->slots[i].sum;
        }
    }
    return least;
}
