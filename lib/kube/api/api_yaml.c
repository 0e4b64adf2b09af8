/* YAML responses. A list is sent in pieces as in JSON, but its members are sorted by name:
 * apiVersion, items, kind, metadata. */
#include <string.h>

#include "kube/api/api_int.h"
#include "kube/object/json/json.h"
#include "kube/object/json/yaml.h"

/* If out of memory, marks the buffer and returns NULL. The JSON is known to be valid. */
static yyjson_mut_doc *yaml_read(struct kvs_view json, struct buf *to)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;

    if (kube_json_read(json, &limits, kube_json_heap(), &doc, NULL) != 0) {
        to->failed = true;
        return NULL;
    }
    return doc;
}

static void yaml_write(yyjson_mut_val *value, struct buf *to)
{
    if (kube_yaml_write(to, value) != 0) {
        to->failed = true;
    }
}

void api_yaml(struct kvs_view json, struct buf *to)
{
    yyjson_mut_doc *doc = yaml_read(json, to);

    if (doc != NULL) {
        yaml_write(yyjson_mut_doc_get_root(doc), to);
        yyjson_mut_doc_free(doc);
    }
}

/* Removes the last member, which is the list, and all members that sort after it. Returns the
 * latter. */
static yyjson_mut_val *yaml_split(yyjson_mut_doc *doc, yyjson_mut_val *root, const char **ret_list)
{
    yyjson_mut_val *behind = yyjson_mut_obj(doc);
    yyjson_mut_obj_iter iter;
    yyjson_mut_val *key;
    const char *list = "";
    bool ok = behind != NULL;

    (void)yyjson_mut_obj_iter_init(root, &iter);
    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        list = yyjson_mut_get_str(key);
    }
    (void)yyjson_mut_obj_iter_init(root, &iter);
    while (ok && (key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        int order = strcmp(yyjson_mut_get_str(key), list);

        if (order >= 0) {
            yyjson_mut_val *value = yyjson_mut_obj_iter_remove(&iter);

            ok = order == 0 || yyjson_mut_obj_add(behind, key, value);
        }
    }
    *ret_list = list;
    return ok ? behind : NULL;
}

void api_yaml_list(struct kvs_view head, bool is_empty, struct buf *to, struct buf *tail)
{
    yyjson_mut_val *behind;
    yyjson_mut_doc *doc;
    BUF(whole);
    const char *list;

    buf_append_view(&whole, head);
    buf_append_str(&whole, "]}");
    doc = whole.failed ? NULL : yaml_read(buf_view(&whole), to);
    behind = doc == NULL ? NULL : yaml_split(doc, yyjson_mut_doc_get_root(doc), &list);
    if (behind == NULL) {
        to->failed = true;
    } else {
        yaml_write(yyjson_mut_doc_get_root(doc), to);
        buf_printf(to, "%s:%s\n", list, is_empty ? " []" : "");
        if (yyjson_mut_obj_size(behind) > 0) {
            yaml_write(behind, tail);
        }
    }
    yyjson_mut_doc_free(doc);
}

void api_yaml_item(struct kvs_view json, bool is_typed, struct buf *to)
{
    yyjson_mut_doc *doc = yaml_read(json, to);
    yyjson_mut_val *object;
    yyjson_mut_val *list;

    if (doc == NULL) {
        return;
    }
    object = yyjson_mut_doc_get_root(doc);
    if (!is_typed) {
        (void)yyjson_mut_obj_remove_key(object, "kind");
        (void)yyjson_mut_obj_remove_key(object, "apiVersion");
    }
    list = yyjson_mut_arr(doc);
    if (list == NULL || !yyjson_mut_arr_append(list, object)) {
        to->failed = true;
    } else {
        yaml_write(list, to);
    }
    yyjson_mut_doc_free(doc);
}
