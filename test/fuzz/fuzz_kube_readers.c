/* An object that has not been validated, as kube-proxy and the printers of tables read it. A row is
 * JSON, with one cell for each column. */
#include "input.h"

#include "kube/node/proxy/policy/object.h"
#include "kube/object/printer/printer.h"
#include "request_mutator.h"

static void check_row(const struct kube_printer *printer, yyjson_mut_val *object, unsigned minor)
{
    yyjson_doc *cells;
    BUF(row);

    buf_append_u8(&row, '[');
    kube_printer_write(printer, object, UINT64_C(1800000000000000000), minor, &row);
    buf_append_u8(&row, ']');
    cells = yyjson_read((const char *)row.data, row.len, 0);
    kvs_assert(yyjson_arr_size(yyjson_doc_get_root(cells)) == printer->n_columns);
    yyjson_doc_free(cells);
    if (printer->conditions != NULL) {
        (void)printer->conditions(object);
    }
}

static void read_as_proxy(yyjson_val *object)
{
    static const struct proxy_node node = {.name = "o", .zone = "o"};
    struct proxy_ranges ranges;

    proxy_ranges_read(object, &ranges);
    kvs_assert(proxy_ranges_equal(&ranges, &ranges));
    proxy_service_free(proxy_service_read(object));
    proxy_slice_free(proxy_slice_read(object, &node));
    policy_free(policy_read(object, view_str("o")));
    policy_pod_free(policy_pod_read(object, node.name));
    policy_namespace_free(policy_namespace_read(object));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc;
    yyjson_doc *fixed;

    if (kube_json_read(view_make(data, size), &limits, kube_json_heap(), &doc, NULL) != 0) {
        return 0;
    }
    for (size_t i = 0; i < kube_resource_count(); i++) {
        if (view_equal_str(kube_json_get_str(doc->root, "kind"), kube_resource_at(i)->kind)) {
            for (unsigned minor = KUBE_MINOR_OLDEST; minor <= KUBE_MINOR_LATEST;
                 minor += KUBE_MINOR_LATEST - KUBE_MINOR_OLDEST) {
                check_row(kube_printer_find(kube_resource_at(i), minor), doc->root, minor);
            }
        }
    }
    fixed = yyjson_read((const char *)data, size, 0);
    read_as_proxy(yyjson_doc_get_root(fixed));
    yyjson_doc_free(fixed);
    yyjson_mut_doc_free(doc);
    return 0;
}

size_t mutate_input(uint8_t *data, size_t size, size_t size_max, unsigned seed)
{
    struct rng rng;
    BUF(next);

    rng_init(&rng, seed);
    if (rng_percent(&rng, 60) && mutator_write(&rng, view_make(data, size), &next) &&
        next.len <= size_max) {
        memcpy(data, next.data, next.len);
        return next.len;
    }
    return LLVMFuzzerMutate(data, size, size_max);
}
