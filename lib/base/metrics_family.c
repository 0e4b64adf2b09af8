#include "base/metrics_family.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/metrics.h"
#include "base/metrics_native.h"

enum { BOUND_BYTES = 32 };

struct series {
    const char *labels; /* stored behind the counts */
    uint64_t id;
    double sum;
    struct metrics_native *native;
    uint64_t counts[];
};

void metrics_family_fini(struct metrics_family *f)
{
    struct series *s;
    size_t at = 0;

    while ((s = map_next(&f->series, &at)) != NULL) {
        kvs_free(s->native);
        kvs_free(s);
    }
    map_fini(&f->series);
}

void metrics_family_forget(struct metrics_family *f, const char *text)
{
    struct series *s;
    size_t at = 0;

    while ((s = map_next(&f->series, &at)) != NULL) {
        if (strstr(s->labels, text) != NULL) {
            kvs_free(s->native);
            kvs_free(map_remove(&f->series, s->id));
            at = 0;
        }
    }
}

/* NULL if there is none: `ret_id` is free for it. Labels with the same hash take the next id. */
static struct series *series_find(struct metrics_family *f, const char *labels, uint64_t *ret_id)
{
    uint64_t id = checksum64(labels, strlen(labels), 0);
    struct series *s;

    while ((s = map_get(&f->series, id)) != NULL && strcmp(s->labels, labels) != 0) {
        id++;
    }
    *ret_id = id;
    return s;
}

static struct series *series_get(struct metrics_family *f, size_t n_counts, const char *labels)
{
    uint64_t id;
    struct series *s = series_find(f, labels, &id);

    if (s == NULL && f->series.count >= METRICS_SERIES_MAX) {
        labels = "overflow=\"true\"";
        s = series_find(f, labels, &id);
    }
    if (s != NULL) {
        return s;
    }
    s = kvs_calloc(1, sizeof *s + n_counts * sizeof *s->counts + strlen(labels) + 1);
    if (s == NULL || map_put(&f->series, id, s) != 0) {
        kvs_free(s);
        return NULL;
    }
    s->id = id;
    s->labels = memcpy(s->counts + n_counts, labels, strlen(labels) + 1);
    return s;
}

size_t metrics_bucket(const struct metrics_spec *spec, double value)
{
    size_t i = 0;

    while (i < spec->n_bounds && value > spec->bounds[i]) {
        i++;
    }
    return i;
}

void metrics_family_add(struct metrics_family *f,
                        const struct metrics_spec *spec,
                        const char *labels,
                        double value)
{
    struct series *s = series_get(f, spec->n_bounds + 1, labels);

    if (s != NULL) {
        s->counts[metrics_bucket(spec, value)]++;
        s->sum += value;
        if (spec->bounds != NULL) {
            metrics_native_add(&s->native, value);
        }
    }
}

static void
write_sample(const char *name, const char *suffix, const char *labels, double value, struct buf *to)
{
    buf_printf(to, labels[0] != '\0' ? "%s%s{%s} %.15g\n" : "%s%s%s %.15g\n", name, suffix, labels,
               value);
}

/* The label is compared as text, so it is written as Go does: with the fewest digits that
 * give the same number. */
static const char *bound_text(double bound, char to[BOUND_BYTES])
{
    int digits = 6;

    (void)snprintf(to, BOUND_BYTES, "%g", bound);
    while (digits < 17 && strtod(to, NULL) != bound) {
        (void)snprintf(to, BOUND_BYTES, "%.*g", ++digits, bound);
    }
    return to;
}

void metrics_buckets_write(const struct metrics_spec *spec,
                           const char *labels,
                           const uint64_t *counts,
                           double sum,
                           struct buf *to)
{
    const char *comma = labels[0] != '\0' ? "," : "";
    char bound[BOUND_BYTES];
    uint64_t total = 0;

    for (size_t i = 0; i < spec->n_bounds; i++) {
        total += counts[i];
        buf_printf(to, "%s_bucket{%s%sle=\"%s\"} %" PRIu64 "\n", spec->name, labels, comma,
                   bound_text(spec->bounds[i], bound), total);
    }
    total += counts[spec->n_bounds];
    buf_printf(to, "%s_bucket{%s%sle=\"+Inf\"} %" PRIu64 "\n", spec->name, labels, comma, total);
    write_sample(spec->name, "_sum", labels, sum, to);
    write_sample(spec->name, "_count", labels, (double)total, to);
}

void metrics_family_write(const struct metrics_family *f,
                          const struct metrics_spec *spec,
                          struct buf *to)
{
    const struct series *s;
    size_t at = 0;

    metrics_head(to, spec->name, spec->bounds != NULL ? "histogram" : "counter", spec->help);
    while ((s = map_next(&f->series, &at)) != NULL) {
        if (spec->bounds != NULL) {
            metrics_native_write(s->native, spec->name, to);
            metrics_buckets_write(spec, s->labels, s->counts, s->sum, to);
        } else {
            write_sample(spec->name, "", s->labels, s->sum, to);
        }
    }
}

const char *metrics_label_value(struct kvs_view text, char to[METRICS_VALUE_BYTES])
{
    size_t len = text.len < METRICS_VALUE_BYTES ? text.len : METRICS_VALUE_BYTES - 1;
    const char *from = text.data;

    for (size_t i = 0; i < len; i++) {
        to[i] = from[i];
        if (to[i] < ' ' || to[i] > '~' || to[i] == '"' || to[i] == '\\') {
            to[i] = '?';
        }
    }
    to[len] = '\0';
    return to;
}
