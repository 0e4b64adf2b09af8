#include "kube/object/openapi/extend.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/lists.h"

/* --- in order --------------------------------------------------------------------------------- */

static int compare_numbers(int64_t a, int64_t b)
{
    return a > b ? -1 : a < b;
}

static int compare_views(struct kvs_view a, struct kvs_view b)
{
    size_t len = a.len < b.len ? a.len : b.len;
    int order = len == 0 ? 0 : memcmp(a.data, b.data, len);

    return order != 0 ? order : a.len < b.len ? -1 : a.len > b.len;
}

static int compare_extensions(const void *left, const void *right)
{
    const struct kube_extension *a = left;
    const struct kube_extension *b = right;
    int order = compare_numbers(a->group_priority, b->group_priority);

    order = order != 0 ? order : compare_views(a->group, b->group);
    order = order != 0 ? order : compare_numbers(a->version_priority, b->version_priority);
    return order != 0 ? order : compare_views(a->version, b->version);
}

/* --- plain ------------------------------------------------------------------------------------ */

static yyjson_mut_val *version_pair(struct kube_edit *e, const struct kube_extension *x)
{
    yyjson_mut_val *pair = edit_new(e);
    BUF(text);

    buf_append_view(&text, x->group);
    buf_append_str(&text, "/");
    buf_append_view(&text, x->version);
    e->failed = e->failed || text.failed;
    edit_text(e, pair, "groupVersion", buf_view(&text));
    edit_text(e, pair, "version", x->version);
    return pair;
}

static void extend_groups(struct kube_edit *e, yyjson_mut_val *root, const struct kube_extension *x)
{
    yyjson_mut_val *group = kube_json_list_find(kube_json_get(root, "groups"), "name", x->group);

    if (group == NULL) {
        group = edit_new(e);
        edit_text(e, group, "name", x->group);
        edit_append(e, group, "versions", version_pair(e, x));
        edit_put(e, group, "preferredVersion", version_pair(e, x));
        edit_append(e, root, "groups", group);
    } else if (kube_json_list_find(kube_json_get(group, "versions"), "version", x->version) ==
               NULL) {
        edit_append(e, group, "versions", version_pair(e, x));
    }
}

/* --- aggregated ------------------------------------------------------------------------------- */

static void put_kind(struct kube_edit *e,
                     yyjson_mut_val *to,
                     yyjson_mut_val *from,
                     const struct kube_extension *x)
{
    struct kvs_view group = kube_json_get_str(from, "group");
    struct kvs_view version = kube_json_get_str(from, "version");
    yyjson_mut_val *kind = edit_new(e);

    edit_text(e, kind, "group", version.len > 0 ? group : x->group);
    edit_text(e, kind, "version", version.len > 0 ? version : x->version);
    edit_text(e, kind, "kind", kube_json_get_str(from, "kind"));
    edit_put(e, to, "responseKind", kind);
}

/* "pods/status" comes after "pods" and becomes a part of it. */
static void put_subresource(struct kube_edit *e,
                            yyjson_mut_val *resources,
                            yyjson_mut_val *from,
                            struct kvs_view parent,
                            const struct kube_extension *x)
{
    struct kvs_view name = kube_json_get_str(from, "name");
    yyjson_mut_val *sub = edit_new(e);
    yyjson_mut_val *resource = kube_json_list_find(resources, "resource", parent);

    edit_text(e, sub, "subresource",
              view_make((const char *)name.data + parent.len + 1, name.len - parent.len - 1));
    put_kind(e, sub, from, x);
    edit_copy(e, sub, "verbs", kube_json_get(from, "verbs"));
    if (resource != NULL) {
        edit_append(e, resource, "subresources", sub);
    }
}

static void put_resource(struct kube_edit *e,
                         yyjson_mut_val *resources,
                         yyjson_mut_val *from,
                         const struct kube_extension *x)
{
    static const char *const same[] = {"verbs", "shortNames", "categories"};
    struct kvs_view name = kube_json_get_str(from, "name");
    const char *slash = name.len == 0 ? NULL : memchr(name.data, '/', name.len);
    yyjson_mut_val *resource;

    if (slash != NULL) {
        put_subresource(e, resources, from,
                        view_make(name.data, (size_t)(slash - (const char *)name.data)), x);
        return;
    }
    resource = edit_new(e);
    edit_text(e, resource, "resource", name);
    put_kind(e, resource, from, x);
    edit_text(e, resource, "scope",
              view_str(kube_json_get_bool(from, "namespaced") ? "Namespaced" : "Cluster"));
    edit_text(e, resource, "singularResource", kube_json_get_str(from, "singularName"));
    for (size_t i = 0; i < ARRAY_LEN(same); i++) {
        edit_copy(e, resource, same[i], kube_json_get(from, same[i]));
    }
    edit_push(e, resources, resource);
}

/* Another server's response is untrusted. NULL if it cannot be parsed. */
static yyjson_mut_val *resources_read(struct kube_edit *e, struct kvs_view json)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *list;

    return json.len > 0 && kube_json_read_into(e->doc, json, &limits, &list, NULL) == 0 ? list
                                                                                        : NULL;
}

static yyjson_mut_val *aggregated_version(struct kube_edit *e, const struct kube_extension *x)
{
    yyjson_mut_val *version = edit_new(e);
    yyjson_mut_val *resources = edit_list(e, version, "resources");
    yyjson_mut_val *list = resources_read(e, x->resources);

    JSON_EACH(from, kube_json_get(list, "resources")) {
        put_resource(e, resources, from, x);
    }
    edit_text(e, version, "version", x->version);
    edit_text(e, version, "freshness", view_str(x->is_current ? "Current" : "Stale"));
    return version;
}

static yyjson_mut_val *item_of(yyjson_mut_val *items, struct kvs_view group)
{
    JSON_EACH(item, items) {
        if (view_equal(kube_json_get_str(kube_json_get(item, "metadata"), "name"), group)) {
            return item;
        }
    }
    return NULL;
}

static void
extend_aggregated(struct kube_edit *e, yyjson_mut_val *root, const struct kube_extension *x)
{
    yyjson_mut_val *items = edit_list(e, root, "items");
    yyjson_mut_val *item = item_of(items, x->group);
    yyjson_mut_val *versions;

    if (item == NULL) {
        item = edit_new(e);
        edit_text(e, edit_object(e, item, "metadata"), "name", x->group);
        edit_push(e, items, item);
    }
    versions = edit_list(e, item, "versions");
    JSON_EACH(version, versions) {
        if (view_equal(kube_json_get_str(version, "version"), x->version)) {
            version = aggregated_version(e, x);
            e->failed =
                e->failed || yyjson_mut_arr_replace(versions, JSON_INDEX(version), version) == NULL;
            return;
        }
    }
    edit_push(e, versions, aggregated_version(e, x));
}

/* --- both ------------------------------------------------------------------------------------- */

static void group_remove(yyjson_mut_val *root, struct kvs_view name)
{
    bool is_plain = kube_json_is(root, "kind", "APIGroupList");
    yyjson_mut_val *groups = kube_json_get(root, is_plain ? "groups" : "items");

    JSON_EACH(group, groups) {
        yyjson_mut_val *named = is_plain ? group : kube_json_get(group, "metadata");

        if (view_equal(kube_json_get_str(named, "name"), name)) {
            (void)yyjson_mut_arr_remove(groups, JSON_INDEX(group));
            return;
        }
    }
}

int kube_extend_discovery(struct buf *json, struct kube_extension *list, size_t n)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *root;
    yyjson_mut_doc *doc;
    struct kube_edit e;
    int err = kube_json_read(buf_view(json), &limits, kube_json_heap(), &doc, NULL);

    if (err != 0) {
        return err;
    }
    qsort(list, n, sizeof *list, compare_extensions);
    root = yyjson_mut_doc_get_root(doc);
    e = (struct kube_edit){.doc = doc};
    for (size_t i = 0; i < n; i++) {
        if (list[i].hides_our_group) {
            group_remove(root, list[i].group);
        }
    }
    for (size_t i = 0; i < n; i++) {
        if (kube_json_is(root, "kind", "APIGroupList")) {
            extend_groups(&e, root, &list[i]);
        } else {
            extend_aggregated(&e, root, &list[i]);
        }
    }
    buf_clear(json);
    err = e.failed ? KVS_E_NOMEM : kube_json_write(json, root);
    yyjson_mut_doc_free(doc);
    return err;
}

int kube_extend_pick(struct buf *json, struct kvs_view group)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *found;
    yyjson_mut_doc *doc;
    struct kube_edit e;
    int err = kube_json_read(buf_view(json), &limits, kube_json_heap(), &doc, NULL);

    if (err != 0) {
        return err;
    }
    found =
        kube_json_list_find(kube_json_get(yyjson_mut_doc_get_root(doc), "groups"), "name", group);
    e = (struct kube_edit){.doc = doc};
    edit_text(&e, found, "kind", view_str("APIGroup"));
    edit_text(&e, found, "apiVersion", view_str("v1"));
    buf_clear(json);
    err = e.failed ? KVS_E_NOMEM : kube_json_write(json, found);
    yyjson_mut_doc_free(doc);
    return err;
}
