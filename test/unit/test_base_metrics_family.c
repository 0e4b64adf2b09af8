/* Counters and histograms with labels. */
#include "test_base.h"

#include <stdio.h>
#include <string.h>

#include "base/metrics_family.h"
#include "base/view.h"

/* Frees the family. */
static const char *page(struct metrics_family *f, const struct metrics_spec *spec, struct buf *to)
{
    buf_init(to);
    metrics_family_write(f, spec, to);
    metrics_family_fini(f);
    buf_append_u8(to, 0);
    assert_false(to->failed);
    return (const char *)to->data;
}

TEST(histogram)
{
    static const double bounds[] = {0, 1.220703125, 2592000};
    static const struct metrics_spec spec = {"h", "Help.", bounds, 3};
    struct metrics_family f = {0};
    struct buf text;

    metrics_family_add(&f, &spec, "", -1);
    metrics_family_add(&f, &spec, "", 2592000);
    metrics_family_add(&f, &spec, "", 2592000.5);
    assert_string_equal(page(&f, &spec, &text), "# HELP h Help.\n# TYPE h histogram\n"
                                                "h_bucket{le=\"0\"} 1\n"
                                                "h_bucket{le=\"1.220703125\"} 1\n"
                                                "h_bucket{le=\"2.592e+06\"} 2\n"
                                                "h_bucket{le=\"+Inf\"} 3\n"
                                                "h_sum 5183999.5\nh_count 3\n");
    buf_fini(&text);
}

TEST(series_are_limited)
{
    static const struct metrics_spec spec = {.name = "c", .help = "Help."};
    struct metrics_family f = {0};
    struct buf text;
    char labels[32];

    for (int i = 0; i < METRICS_SERIES_MAX + 50; i++) {
        (void)snprintf(labels, sizeof labels, "n=\"%d\"", i);
        metrics_family_add(&f, &spec, labels, 1);
    }
    metrics_family_add(&f, &spec, "n=\"7\"", 2);
    assert_int_equal(f.series.count, METRICS_SERIES_MAX + 1);
    assert_non_null(strstr(page(&f, &spec, &text), "\nc{overflow=\"true\"} 50\n"));
    assert_non_null(strstr((const char *)text.data, "\nc{n=\"7\"} 3\n"));
    buf_fini(&text);
}

TEST(values_are_safe)
{
    char value[METRICS_VALUE_BYTES];
    char wide[2 * METRICS_VALUE_BYTES];

    assert_string_equal(metrics_label_value(VIEW_LITERAL("a.b\"\\\n\xff\0z"), value), "a.b?????z");
    memset(wide, 'x', sizeof wide);
    assert_int_equal(strlen(metrics_label_value(view_make(wide, sizeof wide), value)),
                     METRICS_VALUE_BYTES - 1);
}
