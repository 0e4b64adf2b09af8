#include "samples.h"

#include <stdlib.h>

void samples_init(struct samples *s, const char *const *series)
{
    *s = (struct samples){.series = series};
    for (size_t i = 0; i < SERIES_MAX; i++) {
        s->sums[i] = -1;
    }
}

static void add_line(struct samples *s)
{
    struct kvs_view name = view_make(s->line, strcspn(s->line, "{ "));
    const char *labels_end = strrchr(s->line, '}');
    const char *number = labels_end != NULL ? labels_end + 1 : s->line + name.len;

    for (size_t i = 0; i < SERIES_MAX; i++) {
        const char *names = s->series[i];

        for (struct kvs_view wanted; names != NULL && view_next_item(&names, &wanted);) {
            double value = view_equal(name, wanted) ? strtod(number, NULL) : -1;

            if (value >= 0 && value < 1e18) {
                s->sums[i] = value + (s->sums[i] > 0 ? s->sums[i] : 0);
            }
        }
    }
}

void samples_feed(struct samples *s, struct kvs_view data)
{
    const char *bytes = data.data;

    for (size_t i = 0; i < data.len; i++) {
        if (s->len == sizeof s->line) {
            s->len = bytes[i] == '\n' ? 0 : s->len;
        } else if (bytes[i] != '\n') {
            s->line[s->len++] = bytes[i];
        } else {
            s->line[s->len] = '\0';
            add_line(s);
            s->len = 0;
        }
    }
}
