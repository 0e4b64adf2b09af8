#include "kube/control/controllers/workloads/index_set.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/view.h"

/* Adds a span that begins behind the beginning of the last one; there is room. */
static void index_set_push(struct index_set *set, struct index_span span)
{
    struct index_span *last = set->n_spans == 0 ? NULL : &set->spans[set->n_spans - 1];

    if (last == NULL || span.first > (int64_t)last->last + 1) {
        set->spans[set->n_spans++] = span;
        set->count += (int64_t)span.last - span.first + 1;
    } else if (span.last > last->last) {
        set->count += (int64_t)span.last - last->last;
        last->last = span.last;
    }
}

static struct index_set index_set_room(struct control_sync *s, size_t n)
{
    struct index_set set = {.spans = arena_calloc(s->arena, n + 1, sizeof(struct index_span))};

    s->edit.failed = s->edit.failed || set.spans == NULL;
    return set;
}

static int span_order(const void *a, const void *b)
{
    int32_t x = ((const struct index_span *)a)->first;
    int32_t y = ((const struct index_span *)b)->first;

    return x == y ? 0 : x < y ? -1 : 1;
}

/* --- texts ------------------------------------------------------------------------------------ */

/* The number at `*at`, which moves behind it; -1 if there is none. */
static int64_t read_number(const char **at, const char *end)
{
    int64_t number = *at < end && **at >= '0' && **at <= '9' ? 0 : -1;

    while (*at < end && **at >= '0' && **at <= '9') {
        number = number > INT32_MAX ? number : number * 10 + (**at - '0');
        (*at)++;
    }
    return number;
}

struct index_set index_set_read(struct control_sync *s, struct kvs_view text, int64_t end)
{
    const char *at = text.data;
    const char *stop = text.len == 0 ? at : at + text.len;
    struct index_span *spans;
    struct index_set set;
    size_t n = 0;

    set = index_set_room(s, text.len / 2 + 1);
    spans = arena_calloc(s->arena, text.len / 2 + 2, sizeof *spans);
    s->edit.failed = s->edit.failed || spans == NULL;
    while (!s->edit.failed && at < stop) {
        int64_t first = read_number(&at, stop);
        int64_t last = first;

        if (at < stop && *at == '-') {
            at++;
            last = read_number(&at, stop);
        }
        if (first >= 0 && last >= first && first < end) {
            spans[n++] =
                (struct index_span){(int32_t)first, (int32_t)(last < end ? last : end - 1)};
        }
        while (at < stop && *at != ',') {
            at++;
        }
        at += at < stop;
    }
    if (n > 0) {
        qsort(spans, n, sizeof *spans, span_order);
    }
    for (size_t i = 0; i < n; i++) {
        index_set_push(&set, spans[i]);
    }
    return set;
}

struct kvs_view index_set_print(struct control_sync *s, const struct index_set *set)
{
    struct kvs_view kept = {"", 0};
    struct buf text;

    buf_init(&text);
    for (size_t i = 0; i < set->n_spans; i++) {
        const struct index_span *span = &set->spans[i];

        buf_printf(&text, "%s%d", i == 0 ? "" : ",", span->first);
        if (span->last > span->first) {
            buf_printf(&text, "%c%d", span->last == span->first + 1 ? ',' : '-', span->last);
        }
    }
    if (text.failed || arena_copy(s->arena, buf_view(&text), &kept) != 0) {
        s->edit.failed = true;
    }
    buf_fini(&text);
    return kept;
}

/* --- sets ------------------------------------------------------------------------------------- */

static int number_order(const void *a, const void *b)
{
    int32_t x = *(const int32_t *)a;
    int32_t y = *(const int32_t *)b;

    return x == y ? 0 : x < y ? -1 : 1;
}

struct index_set index_set_of(struct control_sync *s, int32_t *numbers, size_t n)
{
    struct index_set set = index_set_room(s, n);

    if (n > 0) {
        qsort(numbers, n, sizeof *numbers, number_order);
    }
    for (size_t i = 0; i < n && !s->edit.failed; i++) {
        index_set_push(&set, (struct index_span){numbers[i], numbers[i]});
    }
    return set;
}

struct index_set
index_set_join(struct control_sync *s, const struct index_set *a, const struct index_set *b)
{
    struct index_set set = index_set_room(s, a->n_spans + b->n_spans);
    size_t i = 0;
    size_t j = 0;

    while (!s->edit.failed && (i < a->n_spans || j < b->n_spans)) {
        bool from_a = j == b->n_spans || (i < a->n_spans && a->spans[i].first <= b->spans[j].first);

        index_set_push(&set, from_a ? a->spans[i++] : b->spans[j++]);
    }
    return set;
}

bool index_set_has(const struct index_set *set, int32_t index)
{
    size_t low = 0;
    size_t high = set->n_spans;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (set->spans[middle].last < index) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < set->n_spans && set->spans[low].first <= index;
}

int64_t index_set_common(const struct index_set *set, const struct index_set *among)
{
    int64_t common = 0;
    size_t i = 0;
    size_t j = 0;

    while (i < set->n_spans && j < among->n_spans) {
        const struct index_span *a = &set->spans[i];
        const struct index_span *b = &among->spans[j];
        int64_t first = a->first > b->first ? a->first : b->first;
        int64_t last = a->last < b->last ? a->last : b->last;

        common += last >= first ? last - first + 1 : 0;
        if (a->last < b->last) {
            i++;
        } else {
            j++;
        }
    }
    return common;
}
