/* Text on its way from or to nodes: a container's log, a kubelet's page of metrics, and the query
 * of a request for logs or a command. The first byte says which. */
#include "input.h"

#include "base/metrics_native.h"
#include "base/pb_wire.h"
#include "kube/api/relay/params.h"
#include "kube/api/usage/usage.h"
#include "kube/node/kubelet/pod/log_lines.h"
#include "kube/object/json/json.h"
#include "kube/object/rest/metrics_format.h"

enum { NOW_S = 1600000200 };

static void
read_log(struct kubelet_log_lines lines, struct kvs_view file, size_t piece, struct buf *to)
{
    while (file.len > 0 && kubelet_log_lines_feed(&lines, take_bytes(&file, piece), to)) {
    }
    kubelet_log_lines_fini(&lines);
}

/* The output is within its limit, and does not depend on how the file is read. */
static void check_log(struct kvs_view file)
{
    uint8_t flags = take_byte(&file);
    size_t number = take_byte(&file) + 1U;
    const struct kubelet_log_lines lines = {.timestamps = (flags & 1) != 0,
                                            .plain = (flags & 2) != 0,
                                            .since = {.seconds = (flags & 4) != 0 ? NOW_S : 0},
                                            .left_bytes = (flags & 8) != 0 ? (int64_t)number : -1};
    BUF(whole);
    BUF(pieces);
    BUF(last);

    read_log(lines, file, SIZE_MAX, &whole);
    read_log(lines, file, number, &pieces);
    kvs_assert(view_equal(buf_view(&whole), buf_view(&pieces)));
    kvs_assert(lines.left_bytes < 0 || whole.len <= number);
    kubelet_log_lines_last(file, flags >> 4, number, &last);
    kvs_assert(last.len <= number);
}

static void check_usage(const struct usage_page *page, bool is_pod)
{
    const char *json = is_pod ? "{\"metadata\":{\"namespace\":\"n\",\"name\":\"p\"}}"
                              : "{\"metadata\":{\"name\":\"n\"}}";
    const struct kube_resource *r =
        kube_resource_find(view_str(""), view_str("v1"), view_str(is_pod ? "pods" : "nodes"));
    struct kube_item *item;
    BUF(text);

    kvs_assert(kube_item_new(r, view_str(is_pod ? "n/p" : "n"), view_str(json), 1, &item) == 0);
    if ((is_pod ? usage_write_pod : usage_write_node)(page, item, "v1beta1", NOW_S, &text)) {
        yyjson_doc *doc = yyjson_read((const char *)text.data, text.len, 0);

        kvs_assert(doc != NULL);
        yyjson_doc_free(doc);
    }
    kube_item_unref(item);
}

/* In protobuf, any text becomes a row of whole messages. */
static void check_protobuf(struct kvs_view text)
{
    struct pb_reader reader;
    BUF(page);

    metrics_native_switch(true);
    (void)kube_metrics_format(text, &page);
    buf_append_view(&page, text);
    (void)kube_metrics_format(view_str("application/vnd.google.protobuf;encoding=delimited;"
                                       "proto=io.prometheus.client.MetricFamily"),
                              &page);
    reader = pb_reader_make(buf_view(&page));
    while (reader.at < reader.end) {
        kvs_assert(pb_skip(&reader, PB_WIRE_LEN));
    }
}

/* Pages are divided by form feeds. What is made of them is JSON. */
static void check_pages(struct kvs_view text)
{
    struct usage_page *last = NULL;

    check_protobuf(text);
    while (text.len > 0) {
        struct usage_page *page;

        kvs_assert(usage_page_read(take(&text, '\f'), NOW_S * INT64_C(1000), last, &page) == 0);
        usage_page_free(last);
        last = page;
        check_usage(page, false);
        check_usage(page, true);
    }
    usage_page_free(last);
}

/* A value that is forwarded cannot add another option. */
static void check_query(struct kvs_view query)
{
    struct kvs_view name;
    struct kvs_view value;
    int64_t number;
    ARENA(arena);

    kvs_assert(relay_params_text(query, "container", &arena, &value) != 0 ||
               value.len <= query.len);
    (void)relay_params_bool(query, "follow");
    while (relay_params_next(&query, &name, &value)) {
        kvs_assert(value.len == 0 || memchr(value.data, '&', value.len) == NULL);
        kvs_assert(!relay_params_number(value, &number) || value.len > 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const checks[])(struct kvs_view) = {check_log, check_pages, check_query};
    struct kvs_view text = view_make(data, size);
    size_t which = take_byte(&text) % ARRAY_LEN(checks);

    checks[which](text);
    return 0;
}
