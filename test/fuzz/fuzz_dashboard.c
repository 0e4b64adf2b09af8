/* What the dashboard reads as a stream: metrics, and watches of the store. Pieces must give the
 * same result as the whole. */
#include "base/assert.h"
#include "base/utf8.h"
#include "dashboard/changes.h"
#include "dashboard/samples.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct kvs_view feed(const uint8_t *data, size_t size, size_t step)
{
    static const char *const series[SERIES_MAX] = {"a", "b,c"};
    struct changes changes = {0};
    struct samples samples;
    struct kvs_view lines;
    struct buf out;
    bool ok = true;

    buf_init(&out);
    buf_init(&changes.line);
    samples_init(&samples, series);
    for (size_t at = 0; at < size; at += step) {
        struct kvs_view piece = view_make(data + at, size - at < step ? size - at : step);

        samples_feed(&samples, piece);
        if (ok) {
            ok = changes_feed(&changes, piece, &lines);
            buf_append_view(&out, lines);
        }
    }
    buf_fini(&changes.line);
    buf_append_str(&out, json_text(jsonf("[%.0f,%.0f]", samples.sums[0], samples.sums[1])));
    return text_take(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view whole = feed(data, size, size);

    kvs_assert(utf8_is_valid(whole) && view_equal(whole, feed(data, size, 1 + size % 7)));
    scratch_reset();
    return 0;
}
