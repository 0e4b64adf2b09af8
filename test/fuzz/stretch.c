/* Long inputs for every target. libFuzzer keeps only what reaches new code, so by itself it hardly
 * ever climbs to a limit of many kilobytes. Here an input may end with a note that says "repeat
 * this piece until the input has that length". The target gets the long input, and the file in the
 * corpus stays short. The linker puts this between libFuzzer and the target. */
#include <stdio.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/rand.h"
#include "input.h"

#define MARK "\nSTRETCH"

enum {
    NOTE_BYTES = 12 + sizeof MARK - 1, /* the fields of struct note, little-endian, and MARK */
    TOTAL_MAX = 16 << 20,
    /* Each mutation earns so many bytes for long inputs, which bounds their share of the time. */
    EARNED_BYTES = 256,
};

struct note {
    uint32_t at; /* of the piece */
    uint32_t len;
    uint32_t total;
};

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
int __real_LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int __wrap_LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned seed);

static size_t longest;
static size_t n_stretched;

static bool note_read(const uint8_t *data, size_t size, struct note *ret)
{
    if (size <= NOTE_BYTES || !view_ends_with(view_make(data, size), MARK)) {
        return false;
    }
    size -= NOTE_BYTES;
    *ret = (struct note){load_le32(data + size), load_le32(data + size + 4),
                         load_le32(data + size + 8)};
    return ret->len > 0 && (uint64_t)ret->at + ret->len <= size && ret->total >= size &&
           ret->total <= TOTAL_MAX;
}

/* The piece is a byte, an item of a list, the end of the input, or any few bytes. */
static struct note note_choose(struct rng *rng, const uint8_t *data, size_t size, size_t total)
{
    size_t at = rng_below(rng, size);
    size_t left = size - at;
    const uint8_t *again = memchr(data + at + 1, data[at], left - 1);
    const size_t lens[] = {1, again != NULL ? (size_t)(again - data) - at : 1, left,
                           rng_between(rng, 1, left < 16 ? left : 16)};

    return (struct note){(uint32_t)at, (uint32_t)lens[rng_below(rng, ARRAY_LEN(lens))],
                         (uint32_t)total};
}

/* Most limits are powers of two. */
static size_t total_choose(struct rng *rng, size_t size, size_t size_max)
{
    size_t power = (size_t)1 << rng_between(rng, 7, 24);
    const size_t totals[] = {size_max, rng_below(rng, size_max), power + rng_below(rng, size + 2),
                             rng_below(rng, power)};

    return totals[rng_below(rng, ARRAY_LEN(totals))];
}

__attribute__((weak)) size_t
mutate_input(uint8_t *data, size_t size, size_t size_max, unsigned seed)
{
    size_t grown = size + size / 4 + 64; /* short inputs are quick */

    (void)seed;
    return LLVMFuzzerMutate(data, size, grown < size_max ? grown : size_max);
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t size_max, unsigned seed)
{
    static int64_t earned;
    struct note note;
    struct rng rng;
    size_t total;

    rng_init(&rng, ~(uint64_t)seed);
    size -= note_read(data, size, &note) ? NOTE_BYTES : 0;
    total = longest < size_max ? size_max : total_choose(&rng, size, size_max);
    earned += EARNED_BYTES;
    if (earned < 0 || size == 0 || total > size_max || total < size + NOTE_BYTES) {
        size = mutate_input(data, size, size_max, seed);
        /* A note that was copied from another input has not been paid for. */
        return note_read(data, size, &note) ? size - 1 : size;
    }
    note = note_choose(&rng, data, size, total);
    /* Whole pieces leave the rest of the input well-formed. */
    note.total -= total < size_max ? (uint32_t)((total - size) % note.len) : 0;
    earned -= (int64_t)(total > 4096 ? total : 4096);
    store_le32(data + size, note.at);
    store_le32(data + size + 4, note.len);
    store_le32(data + size + 8, note.total);
    memcpy(data + size + 12, MARK, sizeof MARK - 1);
    return size + NOTE_BYTES;
}

/* For tools/run-fuzz. */
__attribute__((destructor)) static void report(void)
{
    (void)fprintf(stderr, "Stretched %zu inputs, up to %zu bytes\n", n_stretched, longest);
}

int __wrap_LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct note note;
    uint8_t *input;
    size_t added;
    int result;

    if (!note_read(data, size, &note)) {
        return __real_LLVMFuzzerTestOneInput(data, size);
    }
    size -= NOTE_BYTES;
    added = note.total - size;
    input = malloc(note.total);
    kvs_assert(input != NULL);
    memcpy(input, data, note.at);
    for (size_t i = 0; i < added; i++) {
        input[note.at + i] = data[note.at + i % note.len];
    }
    memcpy(input + note.at + added, data + note.at, size - note.at);
    n_stretched++;
    longest = note.total > longest ? note.total : longest;
    result = __real_LLVMFuzzerTestOneInput(input, note.total);
    free(input);
    return result;
}
