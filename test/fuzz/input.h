/* What targets share: libFuzzer's entry points, and ways to divide an input. */
#ifndef TEST_FUZZ_INPUT_H
#define TEST_FUZZ_INPUT_H

#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t size_max);
/* A target may define this in place of LLVMFuzzerCustomMutator, which stretch.c has. */
size_t mutate_input(uint8_t *data, size_t size, size_t size_max, unsigned seed);

/* Takes up to `most` bytes off the text. */
static inline struct kvs_view take_bytes(struct kvs_view *text, size_t most)
{
    const struct kvs_view taken = view_make(text->data, most < text->len ? most : text->len);

    *text = view_make((const char *)text->data + taken.len, text->len - taken.len);
    return taken;
}

/* 0 if the text is empty. */
static inline uint8_t take_byte(struct kvs_view *text)
{
    return text->len == 0 ? 0 : *(const uint8_t *)take_bytes(text, 1).data;
}

/* Takes what comes before `end` off the text, and drops `end`. */
static inline struct kvs_view take(struct kvs_view *text, uint8_t end)
{
    const char *found = text->len == 0 ? NULL : memchr(text->data, end, text->len);
    const struct kvs_view taken =
        take_bytes(text, found == NULL ? text->len : (size_t)(found - (const char *)text->data));

    (void)take_byte(text);
    return taken;
}

#endif
