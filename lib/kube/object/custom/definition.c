#include "kube/object/custom/definition.h"

#include "base/view.h"
#include "kube/object/custom/kind_name.h"

/* "CronTab" is "crontab", and a list of them a "CronTabList". */
static void default_names(struct kube_edit *e, yyjson_mut_val *names)
{
    struct kvs_view kind = kube_json_get_str(names, "kind");
    BUF(text);

    buf_append_view(&text, kind);
    kube_name_lower(&text);
    if (kind.len > 0 && kube_json_get_str(names, "singular").len == 0) {
        edit_text(e, names, "singular", buf_view(&text));
    }
    buf_clear(&text);
    buf_append_view(&text, kind);
    buf_append_str(&text, "List");
    if (kind.len > 0 && kube_json_get_str(names, "listKind").len == 0) {
        edit_text(e, names, "listKind", buf_view(&text));
    }
    e->failed = e->failed || text.failed;
}

void kube_definition_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = edit_object(e, object, "spec");
    yyjson_mut_val *conversion = kube_json_get(spec, "conversion");
    yyjson_mut_val *service = kube_json_get(
        kube_json_get(kube_json_get(conversion, "webhook"), "clientConfig"), "service");

    default_names(e, edit_object(e, spec, "names"));
    if (!kube_json_is_set(conversion)) {
        edit_text(e, edit_object(e, spec, "conversion"), "strategy", VIEW_LITERAL("None"));
    }
    if (yyjson_mut_is_obj(service)) {
        edit_default_int(e, service, "port", 443);
    }
}

void kube_definition_prepare(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *versions = kube_json_get(kube_json_get(object, "spec"), "versions");
    yyjson_mut_val *status = edit_object(e, object, "status");
    yyjson_mut_val *stored = kube_json_get(status, "storedVersions");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(versions);
    yyjson_mut_val *version;
    struct kvs_view name;

    do {
        version = yyjson_mut_arr_iter_next(&it);
    } while (version != NULL && !kube_json_get_bool(version, "storage"));
    name = kube_json_get_str(version, "name");
    it = yyjson_mut_arr_iter_with(stored);
    while ((stored = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (view_equal(kube_json_str(stored), name)) {
            return;
        }
    }
    if (version != NULL) {
        edit_append(e, status, "storedVersions", yyjson_mut_strncpy(e->doc, name.data, name.len));
    }
}
