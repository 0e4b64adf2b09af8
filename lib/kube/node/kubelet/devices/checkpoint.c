#include "kube/node/kubelet/devices/checkpoint.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/view.h"
#include "kube/node/kubelet/worker/container_hash.h"
#include "kube/object/json/json.h"

enum { NO_NUMA_NODE = -1 };

/* The file lists a device once for each of its NUMA nodes. */
struct placed {
    int64_t numa_node;
    const char *id;
};

static int by_node(const void *a, const void *b)
{
    const struct placed *x = a;
    const struct placed *y = b;

    return x->numa_node != y->numa_node ? (x->numa_node < y->numa_node ? -1 : 1)
                                        : strcmp(x->id, y->id);
}

static int by_id(const void *a, const void *b)
{
    int order = strcmp(((const struct placed *)a)->id, ((const struct placed *)b)->id);

    return order != 0 ? order : by_node(a, b);
}

/* --- writing ---------------------------------------------------------------------------------- */

/* The checksum is a hash of the data as Go dumps it, so that text is written along with the JSON.
 */
struct writing {
    struct buf *json;
    struct buf dump;
};

static void write_both(struct writing *w, const char *json, const char *dump)
{
    buf_append_str(w->json, json);
    buf_append_str(&w->dump, dump);
}

static void write_text(struct writing *w, const char *text)
{
    buf_append_json(w->json, view_str(text));
    buf_append_str(&w->dump, text);
}

static void write_ids(struct writing *w, const struct device_grant *g)
{
    struct placed *all;
    BUF(memory);
    size_t n;

    for (const struct device *d = g->devices; d < g->devices + g->n_devices; d++) {
        for (size_t i = 0; i == 0 || i < d->n_numa_nodes; i++) {
            buf_append(
                &memory,
                &(struct placed){d->n_numa_nodes > 0 ? d->numa_nodes[i] : NO_NUMA_NODE, d->id},
                sizeof *all);
        }
    }
    all = (void *)memory.data;
    n = memory.len / sizeof *all;
    if (n > 0) {
        qsort(all, n, sizeof *all, by_node);
    }
    for (size_t i = 0; i < n; i++) {
        write_both(w, i > 0 ? "," : "", i > 0 ? " " : "");
        if (i == 0 || all[i - 1].numa_node != all[i].numa_node) {
            buf_printf(w->json, "\"%" PRId64 "\":[", all[i].numa_node);
            buf_printf(&w->dump, "%" PRId64 ":[", all[i].numa_node);
        }
        write_text(w, all[i].id);
        if (i + 1 == n || all[i + 1].numa_node != all[i].numa_node) {
            write_both(w, "]", "]");
        }
    }
}

static void write_response(struct writing *w, struct kvs_view response)
{
    uint8_t *room = buf_reserve(w->json, base64_size(response.len) + 1);

    base64_encode((char *)room, response);
    w->json->len += base64_size(response.len);
    for (size_t i = 0; i < response.len; i++) {
        buf_printf(&w->dump, "%s%u", i > 0 ? " " : "", ((const uint8_t *)response.data)[i]);
    }
}

static void write_grant(struct writing *w, const struct device_grant *g)
{
    write_both(w, "{\"PodUID\":", "{PodUID:(string)");
    write_text(w, g->uid);
    write_both(w, ",\"ContainerName\":", " ContainerName:(string)");
    write_text(w, g->container);
    write_both(w, ",\"ResourceName\":", " ResourceName:(string)");
    write_text(w, g->resource);
    write_both(w, ",\"DeviceIDs\":{", " DeviceIDs:(checkpoint.DevicesPerNUMA)map[");
    write_ids(w, g);
    write_both(w, "},\"AllocResp\":\"", "] AllocResp:([]uint8)[");
    write_response(w, g->response);
    write_both(w, "\"}", "]}");
}

void device_checkpoint_write(const struct device_inventory *all, struct buf *to)
{
    struct writing w = {.json = to};

    buf_init(&w.dump);
    write_both(&w, "{\"Data\":{\"PodDeviceEntries\":[",
               "(checkpoint.checkpointData){PodDeviceEntries:([]checkpoint.PodDevicesEntry)[");
    LIST_FOREACH(it, &all->grants)
    {
        if (it != all->grants.next) {
            write_both(&w, ",", " ");
        }
        write_grant(&w, list_entry(it, struct device_grant, node));
    }
    write_both(&w, "],\"RegisteredDevices\":{", "] RegisteredDevices:(map[string][]string)map[");
    LIST_FOREACH(it, &all->resources)
    {
        if (it != all->resources.next) {
            write_both(&w, ",", " ");
        }
        write_text(&w, list_entry(it, struct device_resource, node)->name);
        write_both(&w, ":[]", ":[]");
    }
    write_both(&w, "}}", "]}");
    buf_append_u8(&w.dump, 0);
    buf_printf(to, ",\"Checksum\":%" PRIu32 "}", kubelet_dump_hash((const char *)w.dump.data));
    buf_fini(&w.dump);
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Appends a struct placed for each ID. False if one is not a string. */
static bool read_ids(yyjson_mut_val *by_numa_node, struct buf *to)
{
    JSON_EACH_KEY(node, by_numa_node) {
        JSON_EACH(id, yyjson_mut_obj_iter_get_val(node)) {
            if (!yyjson_mut_is_str(id)) {
                return false;
            }
            buf_append(to,
                       &(struct placed){strtoll(yyjson_mut_get_str(node), NULL, 10),
                                        yyjson_mut_get_str(id)},
                       sizeof(struct placed));
        }
    }
    return to->len > 0;
}

static void add_devices(struct device_grant *g, struct placed *all, size_t n)
{
    int64_t *nodes = arena_calloc(&g->arena, n, sizeof *nodes);
    size_t n_nodes = 0;

    qsort(all, n, sizeof *all, by_id);
    for (size_t i = 0; i < n; i++) {
        if (all[i].numa_node != NO_NUMA_NODE) {
            nodes[n_nodes++] = all[i].numa_node;
        }
        if (i + 1 == n || strcmp(all[i].id, all[i + 1].id) != 0) {
            device_grant_add(
                g, &(struct device){.id = all[i].id, .numa_nodes = nodes, .n_numa_nodes = n_nodes});
            n_nodes = 0;
        }
    }
}

static int read_response(struct device_grant *g, struct kvs_view text)
{
    uint8_t *bytes = arena_alloc(&g->arena, text.len / 4 * 3 + 3);
    ARENA(scratch);
    size_t bad_at;
    bool ok;

    g->response.data = bytes;
    ok = base64_decode(bytes, text, &g->response.len, &bad_at) &&
         pbc_unpack(&scratch, &dp__container_allocate_response__descriptor, g->response) != NULL;
    return ok ? 0 : KVS_E_MALFORMED;
}

static int read_grant(yyjson_mut_val *entry, struct device_inventory *all)
{
    const char *uid = kube_json_get_str(entry, "PodUID").data;
    const char *container = kube_json_get_str(entry, "ContainerName").data;
    const char *resource = kube_json_get_str(entry, "ResourceName").data;
    struct device_grant *g = NULL;
    BUF(ids);
    int err = KVS_E_MALFORMED;

    if (uid != NULL && container != NULL && resource != NULL &&
        read_ids(kube_json_get(entry, "DeviceIDs"), &ids)) {
        size_t n = ids.len / sizeof(struct placed);

        (void)inventory_add(all, resource);
        g = device_grant_new(uid, container, resource, n);
        add_devices(g, (void *)ids.data, n);
        err = 0;
    }
    err = err != 0 ? err : read_response(g, kube_json_get_str(entry, "AllocResp"));
    if (err == 0) {
        g->is_restored = true;
        list_push_back(&all->grants, &g->node);
    } else {
        device_grant_free(g);
    }
    return err;
}

int device_checkpoint_read(struct kvs_view text, struct device_inventory *all)
{
    const struct kube_json_limits limits = {.bytes_max = SIZE_MAX,
                                            .depth_max = KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc = NULL;
    int err = kube_json_read(text, &limits, kube_json_heap(), &doc, NULL);
    yyjson_mut_val *data = kube_json_get(yyjson_mut_doc_get_root(doc), "Data");
    yyjson_mut_arr_iter entries = yyjson_mut_arr_iter_with(kube_json_get(data, "PodDeviceEntries"));
    yyjson_mut_obj_iter resources =
        yyjson_mut_obj_iter_with(kube_json_get(data, "RegisteredDevices"));
    yyjson_mut_val *item;

    if (!yyjson_mut_is_obj(data)) {
        err = KVS_E_MALFORMED;
    }
    while (err == 0 && (item = yyjson_mut_obj_iter_next(&resources)) != NULL) {
        (void)inventory_add(all, yyjson_mut_get_str(item));
    }
    while (err == 0 && (item = yyjson_mut_arr_iter_next(&entries)) != NULL) {
        err = read_grant(item, all);
    }
    yyjson_mut_doc_free(doc);
    return err;
}
