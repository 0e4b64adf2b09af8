#include "kube/node/kubelet/csi/members.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/json/lists.h"
#include "kube/object/meta/object_meta.h"

enum { COUNT_MAX = INT32_MAX };

/* --- CSINode ---------------------------------------------------------------------------------- */

static int by_key(const void *a, const void *b)
{
    return view_compare(((const struct csi_segment *)a)->key, ((const struct csi_segment *)b)->key);
}

static yyjson_mut_val *entry_of(struct kube_edit *e, const struct csi_member *m)
{
    yyjson_mut_val *entry = edit_new(e);
    int64_t most = m->info.volumes_max;

    edit_text(e, entry, "name", view_str(m->name));
    edit_text(e, entry, "nodeID", view_str(m->info.id));
    if (m->info.n_topology > 0) {
        qsort(m->info.topology, m->info.n_topology, sizeof *m->info.topology, by_key);
        for (size_t i = 0; i < m->info.n_topology; i++) {
            struct kvs_view key = m->info.topology[i].key;

            edit_append(e, entry, "topologyKeys", yyjson_mut_strncpy(e->doc, key.data, key.len));
        }
    } else {
        edit_put(e, entry, "topologyKeys", yyjson_mut_null(e->doc));
    }
    if (most > 0) {
        edit_int(e, edit_object(e, entry, "allocatable"), "count",
                 most < COUNT_MAX ? most : COUNT_MAX);
    }
    return entry;
}

static const struct csi_member *
member_of(const struct csi_member *members, size_t n, struct kvs_view name)
{
    for (size_t i = 0; i < n; i++) {
        if (view_equal_str(name, members[i].name)) {
            return &members[i];
        }
    }
    return NULL;
}

static bool is_listed(yyjson_mut_val *drivers, const char *name)
{
    return kube_json_list_find(drivers, "name", view_str(name)) != NULL;
}

bool csi_members_list(struct kube_edit *e,
                      yyjson_mut_val *csi_node,
                      const struct csi_member *members,
                      size_t n)
{
    yyjson_mut_val *spec = edit_object(e, csi_node, "spec");
    yyjson_mut_val *before = kube_json_get(spec, "drivers");
    yyjson_mut_val *after = yyjson_mut_arr(e->doc);
    bool changed;

    JSON_EACH(entry, before) {
        const struct csi_member *m = member_of(members, n, kube_json_get_str(entry, "name"));

        if (m == NULL) {
            edit_push(e, after, kube_json_copy(e->doc, entry));
        } else if (!m->gone) {
            edit_push(e, after, entry_of(e, m));
        }
    }
    for (size_t i = 0; i < n; i++) {
        if (!members[i].gone && !is_listed(before, members[i].name)) {
            edit_push(e, after, entry_of(e, &members[i]));
        }
    }
    changed = before == NULL || !kube_json_equal(before, after);
    edit_put(e, spec, "drivers", after);
    return changed;
}

/* --- Node ------------------------------------------------------------------------------------- */

/* Parses the annotation: a JSON map from driver names to node IDs. */
static yyjson_mut_val *ids_of(struct kube_edit *e, struct kvs_view text)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *ids = NULL;

    if (text.len == 0 || kube_json_read_into(e->doc, text, &limits, &ids, NULL) != 0 ||
        !yyjson_mut_is_obj(ids)) {
        return edit_new(e);
    }
    return ids;
}

static void patch_ids(struct kube_edit *e,
                      yyjson_mut_val *node,
                      const struct csi_member *members,
                      size_t n,
                      yyjson_mut_val *metadata)
{
    struct kvs_view before = {NULL, 0};
    yyjson_mut_val *ids;
    yyjson_mut_val *annotations;
    BUF(text);

    (void)kube_meta_annotation(node, VIEW_LITERAL(CSI_NODE_IDS), &before);
    ids = ids_of(e, before);
    for (size_t i = 0; i < n; i++) {
        (void)yyjson_mut_obj_remove_key(ids, members[i].name);
        if (!members[i].gone) {
            edit_map(e, ids, view_str(members[i].name), view_str(members[i].info.id));
        }
    }
    e->failed = kube_json_write_go(&text, ids) != 0 || e->failed;
    if (!e->failed && !view_equal(buf_view(&text), before) &&
        (before.len > 0 || yyjson_mut_obj_size(ids) > 0)) {
        annotations = edit_object(e, metadata, "annotations");
        if (yyjson_mut_obj_size(ids) > 0) {
            edit_text(e, annotations, CSI_NODE_IDS, buf_view(&text));
        } else {
            edit_put(e, annotations, CSI_NODE_IDS, yyjson_mut_null(e->doc));
        }
    }
}

static void patch_labels(struct kube_edit *e,
                         yyjson_mut_val *node,
                         const struct csi_node_info *info,
                         yyjson_mut_val *metadata)
{
    for (size_t i = 0; i < info->n_topology; i++) {
        const struct csi_segment *segment = &info->topology[i];
        struct kvs_view value;

        if (!kube_meta_label(node, segment->key, &value)) {
            edit_map(e, edit_object(e, metadata, "labels"), segment->key, segment->value);
        }
    }
}

void csi_members_patch(struct kube_edit *e,
                       yyjson_mut_val *node,
                       const struct csi_member *members,
                       size_t n,
                       struct buf *to)
{
    yyjson_mut_val *patch = edit_new(e);
    yyjson_mut_val *metadata = edit_object(e, patch, "metadata");

    patch_ids(e, node, members, n, metadata);
    for (size_t i = 0; i < n; i++) {
        patch_labels(e, node, &members[i].info, metadata);
    }
    if (!e->failed && !kube_json_is_empty(metadata)) {
        e->failed = kube_json_write(to, patch) != 0;
    }
}

bool csi_member_fits(yyjson_mut_val *node, const struct csi_node_info *info, struct buf *why)
{
    for (size_t i = 0; i < info->n_topology; i++) {
        const struct csi_segment *s = &info->topology[i];
        struct kvs_view value;

        if (kube_meta_label(node, s->key, &value) && !view_equal(value, s->value)) {
            buf_append_str(why, "detected topology value collision: driver reported ");
            buf_append_json(why, s->key);
            buf_append_str(why, ":");
            buf_append_json(why, s->value);
            buf_append_str(why, " but existing label is ");
            buf_append_json(why, s->key);
            buf_append_str(why, ":");
            buf_append_json(why, value);
            return false;
        }
    }
    return true;
}

bool csi_versions_fit(const char *const *versions, size_t n, struct buf *why)
{
    for (size_t i = 0; i < n; i++) {
        const char *text = versions[i][0] == 'v' ? versions[i] + 1 : versions[i];
        char *end;

        if (strtoul(text, &end, 10) == 1 && end != text && *end == '.') {
            return true;
        }
    }
    if (n == 0) {
        buf_append_str(why, "Plugin returned an empty list for supported versions");
        return false;
    }
    buf_append_str(why, "None of the versions specified [");
    for (size_t i = 0; i < n; i++) {
        buf_append_str(why, i > 0 ? " " : "");
        buf_append_json(why, view_str(versions[i]));
    }
    buf_append_str(why, "] are supported");
    return false;
}
