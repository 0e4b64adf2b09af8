#include "base/metrics_native.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "base/alloc.h"

enum { FIRST_SCHEMA = 3, STEPS = 1 << FIRST_SCHEMA, BUCKETS_MAX = 160 };

struct bucket {
    bool is_negative;
    int index;
    uint64_t count;
};

struct metrics_native {
    int n_halvings;
    unsigned n;
    uint64_t zeros;
    struct bucket at[];
};

static bool is_on;

void metrics_native_switch(bool on)
{
    is_on = on;
}

bool metrics_native_is_on(void)
{
    return is_on;
}

static int divide_up(int index, int by)
{
    return (index > 0 ? index + by - 1 : index) / by;
}

/* The least i with size <= 2^(i / STEPS). */
static int index_of(double size)
{
    static const double bounds[STEPS] = {0.5,
                                         0.5452538663326288,
                                         0.5946035575013605,
                                         0.6484197773255048,
                                         0.7071067811865476,
                                         0.7711054127039704,
                                         0.8408964152537145,
                                         0.9170040432046712};
    int exponent;
    double fraction = frexp(size, &exponent);
    int step = 0;

    while (step < STEPS && fraction > bounds[step]) {
        step++;
    }
    return (exponent - 1) * STEPS + step;
}

static int compare(const struct bucket *a, const struct bucket *b)
{
    return a->is_negative != b->is_negative ? a->is_negative - b->is_negative : a->index - b->index;
}

static void halve(struct metrics_native *h)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < h->n; i++) {
        h->at[i].index = divide_up(h->at[i].index, 2);
        if (kept > 0 && compare(&h->at[kept - 1], &h->at[i]) == 0) {
            h->at[kept - 1].count += h->at[i].count;
        } else {
            h->at[kept++] = h->at[i];
        }
    }
    h->n = kept;
    h->n_halvings++;
}

static void add_to_bucket(struct metrics_native **series, double value)
{
    struct metrics_native *h = *series;
    const struct bucket b = {value < 0, divide_up(index_of(fabs(value)), 1 << h->n_halvings), 1};
    unsigned i = 0;

    while (i < h->n && compare(&h->at[i], &b) < 0) {
        i++;
    }
    if (i < h->n && compare(&h->at[i], &b) == 0) {
        h->at[i].count++;
    } else if ((h = kvs_realloc(h, sizeof *h + (h->n + 1) * sizeof b)) != NULL) {
        memmove(h->at + i + 1, h->at + i, (h->n - i) * sizeof b);
        h->at[i] = b;
        h->n++;
        while (h->n > BUCKETS_MAX) {
            halve(h);
        }
        *series = h;
    }
}

void metrics_native_add(struct metrics_native **series, double value)
{
    if (!is_on || (*series == NULL && (*series = kvs_calloc(1, sizeof **series)) == NULL)) {
        return;
    }
    if (fabs(value) <= METRICS_NATIVE_ZERO) {
        (*series)->zeros++;
    } else if (isfinite(value)) {
        add_to_bucket(series, value);
    }
}

void metrics_native_write(const struct metrics_native *h, const char *name, struct buf *to)
{
    if (!is_on) {
        return;
    }
    buf_printf(to, METRICS_NATIVE_LINE "%s %d %" PRIu64, name,
               FIRST_SCHEMA - (h == NULL ? 0 : h->n_halvings), h == NULL ? 0 : h->zeros);
    for (unsigned i = 0; h != NULL && i < h->n; i++) {
        buf_printf(to, " %d %d %" PRIu64, h->at[i].is_negative, h->at[i].index, h->at[i].count);
    }
    buf_append_u8(to, '\n');
}
