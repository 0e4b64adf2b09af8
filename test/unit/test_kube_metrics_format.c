/* Native histograms, in the cases that a running server hardly shows. */
#include "test_base.h"

#include "base/alloc.h"
#include "base/metrics_native.h"
#include "base/search.h"
#include "kube/object/rest/metrics_format.h"

TEST(too_many_buckets_are_merged)
{
    struct metrics_native *h = NULL;
    double value = 0.75;
    BUF(page);

    metrics_native_switch(false);
    metrics_native_add(&h, 1);
    assert_null(h);
    metrics_native_switch(true);
    for (int i = 0; i < 160; i++) {
        metrics_native_add(&h, value);
        value *= 1.0905077;
    }
    metrics_native_write(h, "a", &page);
    assert_true(view_starts_with(buf_view(&page), "# BINS a 3 0 0 -3 1 0 -2 1 0 -1 1 0 0 1 "));
    metrics_native_add(&h, -2);
    metrics_native_add(&h, 1);
    metrics_native_add(&h, 0);
    metrics_native_write(h, "b", &page);
    assert_true(view_contains(buf_view(&page), "# BINS b 2 1 0 -1 2 0 0 3 0 1 2 "));
    assert_true(view_ends_with(buf_view(&page), " 0 78 2 1 4 1\n"));
    kvs_free(h);
}

TEST(escapes_negative_values_and_lost_ones)
{
    metrics_native_switch(true);
    for (int count = 1; count <= 2; count++) {
        BUF(page);

        buf_printf(&page,
                   "# HELP h x\n# TYPE h histogram\n# BINS h 3 0 1 8 1\nh_bucket{le=\"+Inf\"} %d\n"
                   "h_count{a=\"\\\"} \\n\\\\\"} %d\n",
                   count, count);
        (void)kube_metrics_format(view_str("application/vnd.google.protobuf;encoding=delimited;"
                                           "proto=io.prometheus.client.MetricFamily"),
                                  &page);
        assert_true(view_contains(buf_view(&page), "\x12\x05\"} \n\\"));
        /* The negative delta 1 and the span {8, 1}, or else nothing after the count. */
        assert_true(view_ends_with(buf_view(&page),
                                   count == 1 ? "\x50\x02\x4a\x04\x08\x10\x10\x01" : "\x08\x02"));
    }
}
