#include "kube/node/proxy/driver/cni_chain.h"

#include "base/must.h"
#include "kube/object/json/json.h"

static bool is_foreign(yyjson_mut_val *plugin)
{
    return kube_json_get_str(plugin, "type").len > 0 &&
           !kube_json_is(plugin, "type", "keelson-cni") &&
           !kube_json_is(plugin, "type", "bridge") && !kube_json_is(plugin, "type", "portmap");
}

struct kvs_view cni_chain_merge(struct kvs_view ours,
                                struct kvs_view present,
                                struct arena *arena,
                                bool *ret_is_invalid)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const yyjson_alc alc = kube_json_arena(arena);
    yyjson_mut_doc *doc = kube_json_new(&alc);
    yyjson_mut_val *merged;
    yyjson_mut_val *old = NULL;
    bool is_extended = false;

    *ret_is_invalid =
        present.len > 0 && kube_json_read_into(doc, present, &limits, &old, NULL) != 0;
    if (present.len == 0 || *ret_is_invalid ||
        kube_json_read_into(doc, ours, &limits, &merged, NULL) != 0) {
        return ours;
    }
    JSON_EACH(plugin, kube_json_get(old, "plugins")) {
        if (is_foreign(plugin)) {
            is_extended = yyjson_mut_arr_append(kube_json_get(merged, "plugins"),
                                                yyjson_mut_val_mut_copy(doc, plugin));
        }
    }
    if (yyjson_mut_equals(merged, old)) {
        return present;
    }
    if (is_extended) {
        BUF(text);

        must(kube_json_write(&text, merged));
        must(arena_copy(arena, buf_view(&text), &ours));
    }
    return ours;
}
