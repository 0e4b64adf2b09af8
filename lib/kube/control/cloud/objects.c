#include "kube/control/cloud/objects.h"

#include "kube/control/controllers/sync.h"
#include "kube/object/json/lists.h"
#include "kube/object/json/ring.h"
#include "kube/object/meta/object_meta.h"

static yyjson_mut_val *
show(struct control_sync *s, yyjson_mut_val *object, const char *kind, const char *const *members)
{
    struct kube_edit *e = &s->edit;
    yyjson_mut_val *from = kube_json_get(object, "metadata");
    yyjson_mut_val *shown = edit_new(e);
    yyjson_mut_val *metadata;

    edit_text(e, shown, "apiVersion", VIEW_LITERAL("v1"));
    edit_text(e, shown, "kind", view_str(kind));
    metadata = edit_object(e, shown, "metadata");
    for (; *members != NULL; members++) {
        edit_copy(e, metadata, *members, kube_json_get(from, *members));
    }
    return shown;
}

yyjson_mut_val *cloud_show_node(struct control_sync *s, yyjson_mut_val *node)
{
    static const char *const members[] = {"name", "uid", "labels", "annotations", NULL};
    struct kube_edit *e = &s->edit;
    yyjson_mut_val *shown = show(s, node, "Node", members);
    struct kvs_view id = kube_json_get_str(kube_json_get(node, "spec"), "providerID");
    yyjson_mut_val *addresses = kube_json_get(kube_json_get(node, "status"), "addresses");

    if (id.len > 0) {
        edit_text(e, edit_object(e, shown, "spec"), "providerID", id);
    }
    if (addresses != NULL) {
        edit_copy(e, edit_object(e, shown, "status"), "addresses", addresses);
    }
    return shown;
}

yyjson_mut_val *cloud_show_service(struct control_sync *s, yyjson_mut_val *service)
{
    static const char *const members[] = {"name",   "namespace",   "uid",
                                          "labels", "annotations", NULL};
    yyjson_mut_val *shown = show(s, service, "Service", members);

    edit_copy(&s->edit, shown, "spec", kube_json_get(service, "spec"));
    return shown;
}

bool cloud_ask_about(struct control_sync *s,
                     yyjson_mut_val *node,
                     const char *method,
                     struct cloud_answer *ret_answer)
{
    const char *subject = sync_print(s, "%s/%.*s", method, PRINT_VIEW(kube_meta_uid(node))).data;
    yyjson_mut_val *arguments;

    if (cloud_answered(s, subject, ret_answer)) {
        return true;
    }
    arguments = edit_new(&s->edit);
    edit_put(&s->edit, arguments, "node", cloud_show_node(s, node));
    control_consult(s, subject, arguments);
    return false;
}

static yyjson_mut_val *taints_of(yyjson_mut_val *node)
{
    return kube_json_get(kube_json_get(node, "spec"), "taints");
}

yyjson_mut_val *cloud_find_taint(yyjson_mut_val *node, const char *key)
{
    return kube_json_list_find(taints_of(node), "key", view_str(key));
}

void cloud_remove_taint(yyjson_mut_val *node, const char *key)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(taints_of(node));
    yyjson_mut_val *taint;

    while ((taint = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (kube_json_is(taint, "key", key)) {
            ring_remove_item(&iter);
        }
    }
    if (yyjson_mut_arr_size(taints_of(node)) == 0) {
        kube_json_remove(kube_json_get(node, "spec"), "taints");
    }
}
