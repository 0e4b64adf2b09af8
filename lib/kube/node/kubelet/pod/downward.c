/* Fields and amounts of a pod as text. */
#include "base/must.h"
#include "kube/node/kubelet/pod/downward.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/view.h"
#include "kube/object/kinds/pods/subscript.h"
#include "kube/node/kubelet/containers.h"
#include "kube/object/text/quantity.h"
#include "kube/object/text/quote.h"

/* --- labels and annotations ------------------------------------------------------------------- */

struct entry {
    struct kvs_view key;
    struct kvs_view value;
};

static int entry_order(const void *a, const void *b)
{
    return view_compare(((const struct entry *)a)->key, ((const struct entry *)b)->key);
}

/* A map as lines of key="value", by key. */
static struct kvs_view print_map(yyjson_mut_val *map, struct arena *arena)
{
    struct entry *entries = arena_calloc(arena, yyjson_mut_obj_size(map), sizeof *entries);
    BUF(out);
    size_t n = 0;

    JSON_EACH_KEY(key, map) {
        entries[n].key = kube_json_str(key);
        entries[n++].value = kube_json_str(yyjson_mut_obj_iter_get_val(key));
    }
    qsort(entries, n, sizeof *entries, entry_order);
    for (size_t i = 0; i < n; i++) {
        buf_append_str(&out, i == 0 ? "" : "\n");
        buf_append_view(&out, entries[i].key);
        buf_append_str(&out, "=");
        kube_quote(&out, entries[i].value);
    }
    return arena_dup(arena, buf_view(&out));
}

/* Reads one label or annotation; KVS_E_NOT_FOUND if `path` has no subscript. */
static int entry_of(yyjson_mut_val *metadata,
                    struct kvs_view path,
                    struct kvs_view *ret_value,
                    struct buf *why)
{
    struct kvs_view map;
    struct kvs_view key;

    if (!kube_subscript_split(path, &map, &key)) {
        return KVS_E_NOT_FOUND;
    }
    if (view_equal_str(map, "metadata.labels")) {
        *ret_value = kube_json_str(kube_json_get_view(kube_json_get(metadata, "labels"), key));
        return 0;
    }
    if (view_equal_str(map, "metadata.annotations")) {
        *ret_value = kube_json_str(kube_json_get_view(kube_json_get(metadata, "annotations"), key));
        return 0;
    }
    buf_printf(why, "field label does not support subscript: %.*s", PRINT_VIEW(path));
    return KVS_E_INVALID;
}

/* --- fields ----------------------------------------------------------------------------------- */

int kubelet_downward_metadata(yyjson_mut_val *pod,
                              struct kvs_view path,
                              struct arena *arena,
                              struct kvs_view *ret_value,
                              struct buf *why)
{
    static const char *const texts[] = {"name", "namespace", "uid"};
    static const char *const maps[] = {"annotations", "labels"};
    yyjson_mut_val *metadata = kube_json_get(pod, "metadata");
    int err = entry_of(metadata, path, ret_value, why);
    struct kvs_view member;

    if (err != KVS_E_NOT_FOUND) {
        return err;
    }
    if (path.len > strlen("metadata.") && memcmp(path.data, "metadata.", 9) == 0) {
        member = view_make((const char *)path.data + 9, path.len - 9);
        for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
            if (view_equal_str(member, texts[i])) {
                *ret_value = kube_json_get_str(metadata, texts[i]);
                return 0;
            }
        }
        for (size_t i = 0; i < ARRAY_LEN(maps); i++) {
            if (view_equal_str(member, maps[i])) {
                *ret_value = print_map(kube_json_get(metadata, maps[i]), arena);
                return 0;
            }
        }
    }
    buf_printf(why, "unsupported fieldPath: %.*s", PRINT_VIEW(path));
    return KVS_E_INVALID;
}

/* Joins addresses with commas. */
static struct kvs_view print_ips(const struct kvs_view *ips, size_t n, struct arena *arena)
{
    struct kvs_view all = view_make("", 0);

    for (size_t i = 0; i < n; i++) {
        all = arena_printf(arena, "%.*s%s%.*s", PRINT_VIEW(all), i == 0 ? "" : ",",
                           PRINT_VIEW(ips[i]));
    }
    return all;
}

/* status.hostIP, podIP and their plurals; KVS_E_NOT_FOUND for any other path. */
static int address_of(const struct kubelet_pod *of,
                      struct kvs_view path,
                      struct arena *arena,
                      struct kvs_view *ret_value,
                      struct buf *why)
{
    bool of_host = view_equal_str(path, "status.hostIP") || view_equal_str(path, "status.hostIPs");
    bool of_pod = view_equal_str(path, "status.podIP") || view_equal_str(path, "status.podIPs");
    bool all = path.len > 0 && ((const char *)path.data)[path.len - 1] == 's';
    const struct kvs_view *ips = of_host ? of->host_ips : of->pod_ips;
    size_t n = of_host ? of->n_host_ips : of->n_pod_ips;

    if (!of_host && !of_pod) {
        return KVS_E_NOT_FOUND;
    }
    if (of_host && n == 0) {
        buf_append_str(why, "host IP unknown; known addresses: []");
        return KVS_E_INVALID;
    }
    if (n == 0 && kube_json_get_bool(kube_json_get(of->pod, "spec"), "hostNetwork")) {
        ips = of->host_ips;
        n = of->n_host_ips;
    }
    *ret_value = print_ips(ips, all || n == 0 ? n : 1, arena);
    return 0;
}

int kubelet_downward_field(const struct kubelet_pod *of,
                           yyjson_mut_val *field_ref,
                           struct arena *arena,
                           struct kvs_view *ret_value,
                           struct buf *why)
{
    struct kvs_view path = kube_json_get_str(field_ref, "fieldPath");
    struct kvs_view version = kube_json_get_str(field_ref, "apiVersion");
    yyjson_mut_val *spec = kube_json_get(of->pod, "spec");
    int err;

    if (version.len > 0 && !view_equal_str(version, "v1")) {
        buf_printf(why, "unsupported pod version: %.*s", PRINT_VIEW(version));
        return KVS_E_INVALID;
    }
    if (view_equal_str(path, "spec.nodeName") || view_equal_str(path, "spec.host")) {
        *ret_value = kube_json_get_str(spec, "nodeName");
        return 0;
    }
    if (view_equal_str(path, "spec.serviceAccountName")) {
        *ret_value = kube_json_get_str(spec, "serviceAccountName");
        return 0;
    }
    err = address_of(of, path, arena, ret_value, why);
    return err != KVS_E_NOT_FOUND ? err
                                  : kubelet_downward_metadata(of->pod, path, arena, ret_value, why);
}

/* --- resources -------------------------------------------------------------------------------- */

static yyjson_mut_val *find_container(yyjson_mut_val *pod, struct kvs_view name)
{
    struct kubelet_containers all = kubelet_containers(pod);
    yyjson_mut_val *container;

    do {
        container = kubelet_containers_next(&all);
    } while (container != NULL && !view_equal(kube_json_get_str(container, "name"), name));
    return container;
}

static struct kube_quantity amount_of(yyjson_mut_val *list, struct kvs_view name)
{
    struct kube_quantity q;

    if (kube_quantity_parse(kube_json_str(kube_json_get_view(list, name)), &q, NULL) != 0) {
        q = kube_quantity_make(0, 0, KUBE_QUANTITY_DECIMAL_SI);
    }
    return q;
}

/* `of` in units of `divisor`, rounded up. `milli` is for CPUs. */
static int64_t divide_up(struct kube_quantity of, struct kube_quantity divisor, bool milli)
{
    int64_t a = kube_quantity_scaled(&of, milli ? -3 : 0);
    int64_t b = kube_quantity_scaled(&divisor, milli ? -3 : 0);

    return b <= 0 ? a : a / b + (a % b > 0);
}

/* "limits.cpu" and the like. */
struct resource {
    struct kvs_view name;
    bool is_limit;
    bool is_pages; /* huge pages: a missing limit does not default to allocatable */
};

static bool read_resource(struct kvs_view text, struct resource *ret)
{
    static const char *const known[] = {"cpu", "memory", "ephemeral-storage"};
    const char *dot = text.len == 0 ? NULL : memchr(text.data, '.', text.len);
    size_t at = dot == NULL ? 0 : (size_t)(dot - (const char *)text.data);
    struct kvs_view list = view_make(text.data, at);

    if (!view_equal_str(list, "limits") && !view_equal_str(list, "requests")) {
        return false;
    }
    ret->name = view_make(dot + 1, text.len - at - 1);
    ret->is_limit = view_equal_str(list, "limits");
    ret->is_pages = ret->name.len > 10 && memcmp(ret->name.data, "hugepages-", 10) == 0;
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (view_equal_str(ret->name, known[i])) {
            return true;
        }
    }
    return ret->is_pages;
}

int kubelet_downward_resource(const struct kubelet_pod *of,
                              yyjson_mut_val *container,
                              yyjson_mut_val *resource_ref,
                              struct arena *arena,
                              struct kvs_view *ret_value,
                              struct buf *why)
{
    struct kvs_view name = kube_json_get_str(resource_ref, "containerName");
    struct kvs_view what = kube_json_get_str(resource_ref, "resource");
    struct kube_quantity divisor = amount_of(resource_ref, VIEW_LITERAL("divisor"));
    yyjson_mut_val *resources;
    struct kube_quantity amount;
    struct resource r;

    container = name.len > 0 || container == NULL ? find_container(of->pod, name) : container;
    if (container == NULL) {
        buf_printf(why, "container %.*s not found", PRINT_VIEW(name));
        return KVS_E_INVALID;
    }
    if (!read_resource(what, &r)) {
        buf_printf(why, "unsupported container resource : %.*s", PRINT_VIEW(what));
        return KVS_E_INVALID;
    }
    resources = kube_json_get(container, "resources");
    amount = amount_of(kube_json_get(resources, r.is_limit ? "limits" : "requests"), r.name);
    if (r.is_limit && !r.is_pages && kube_quantity_is_zero(&amount)) {
        amount = amount_of(yyjson_mut_ptr_get(of->pod, "/spec/resources/limits"), r.name);
    }
    if (r.is_limit && !r.is_pages && kube_quantity_is_zero(&amount)) {
        amount = amount_of(of->allocatable, r.name);
    }
    if (kube_quantity_is_zero(&divisor)) {
        divisor = kube_quantity_make(1, 0, KUBE_QUANTITY_DECIMAL_SI);
    }
    *ret_value =
        arena_printf(arena, "%" PRId64, divide_up(amount, divisor, view_equal_str(r.name, "cpu")));
    return 0;
}
