#include "kube/object/volume/disk.h"

#include <inttypes.h>

#include "base/buf.h"
#include "base/view.h"

bool volume_is_disk(yyjson_mut_val *spec)
{
    return kube_json_is_set(kube_json_get(spec, "iscsi")) ||
           kube_json_is_set(kube_json_get(spec, "fc"));
}

static void write_fc(yyjson_mut_val *fc, struct buf *to)
{
    bool has_targets = yyjson_mut_arr_size(kube_json_get(fc, "targetWWNs")) > 0;
    yyjson_mut_arr_iter it =
        yyjson_mut_arr_iter_with(kube_json_get(fc, has_targets ? "targetWWNs" : "wwids"));
    yyjson_mut_val *item;

    buf_append_str(to, VOLUME_FC_PREFIX "[");
    while ((item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        buf_printf(to, "%s%.*s", it.idx > 1 ? " " : "", PRINT_VIEW(kube_json_str(item)));
    }
    buf_append_str(to, "]");
    if (has_targets) {
        buf_printf(to, ":%" PRId64, kube_json_get_int(fc, "lun", 0));
    }
}

struct kvs_view volume_disk_name(yyjson_mut_val *spec, struct arena *arena)
{
    yyjson_mut_val *iscsi = kube_json_get(spec, "iscsi");
    struct kvs_view name = {0};
    BUF(text);

    if (kube_json_is_set(iscsi)) {
        return arena_printf(arena, VOLUME_ISCSI_PREFIX "%.*s:%.*s:%" PRId64,
                            PRINT_VIEW(kube_json_get_str(iscsi, "targetPortal")),
                            PRINT_VIEW(kube_json_get_str(iscsi, "iqn")),
                            kube_json_get_int(iscsi, "lun", 0));
    }
    write_fc(kube_json_get(spec, "fc"), &text);
    if (!text.failed) {
        name = arena_printf(arena, "%.*s", PRINT_VIEW(buf_view(&text)));
    }
    return name;
}

bool volume_is_listed(yyjson_mut_val *node, const char *member, struct kvs_view name)
{
    JSON_EACH(item, kube_json_get(kube_json_get(node, "status"), member)) {
        if (view_equal(kube_json_str(yyjson_mut_is_obj(item) ? kube_json_get(item, "name") : item),
                       name)) {
            return true;
        }
    }
    return false;
}
