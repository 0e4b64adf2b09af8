/* Brings custom objects into normal form: unknown fields are removed and members are sorted.
 * Upstream keeps such objects as maps, which Go writes sorted by name. */
#include <math.h>

#include "base/view.h"
#include "kube/object/custom/go_value.h"
#include "kube/object/custom/structural_int.h"
#include "kube/object/json/json_member.h"
#include "kube/schema_sizes.h"

struct pruner {
    yyjson_mut_doc *doc;
    struct kube_report *report;
    bool drops; /* drop embedded metadata that does not decode, instead of rejecting it */
};

/* Stands in for a missing schema: all members are unknown, and null is allowed. */
static const struct kube_node no_node = {.flags = KUBE_NODE_NULLABLE, .list_keys = ""};

bool kube_custom_is_meta(struct kvs_view name)
{
    return view_equal_str(name, "apiVersion") || view_equal_str(name, "kind") ||
           view_equal_str(name, "metadata");
}

/* ---- order ---- */

static void found_duplicate(void *ctx, const struct kube_json_path *path)
{
    if (ctx != NULL) {
        kube_report_add(ctx, "duplicate field", path);
    }
}

static void make_whole(yyjson_mut_val *number)
{
    double value = yyjson_mut_get_real(number);

    if (fabs(value) <= 0x1p53 && (double)(int64_t)value == value) {
        (void)yyjson_mut_set_sint(number, (int64_t)value);
    }
}

int kube_custom_sort(yyjson_mut_val *value,
                     const struct kube_json_path *path,
                     struct kube_report *report)
{
    struct kube_json_path at = {path, KUBE_JSON_INDEX, {NULL, 0}, 0};
    yyjson_mut_arr_iter elements = yyjson_mut_arr_iter_with(value);
    yyjson_mut_obj_iter members;
    yyjson_mut_val *next;
    int err = 0;

    if (yyjson_mut_is_real(value)) {
        make_whole(value);
    }
    while (err == 0 && (next = yyjson_mut_arr_iter_next(&elements)) != NULL) {
        err = kube_custom_sort(next, &at, report);
        at.index++;
    }
    if (err != 0 || !yyjson_mut_is_obj(value)) {
        return err;
    }
    err = kube_json_sort_members(value, false, path, found_duplicate, report);
    members = yyjson_mut_obj_iter_with(value);
    at.step = KUBE_JSON_KEY;
    while (err == 0 && (next = yyjson_mut_obj_iter_next(&members)) != NULL) {
        if (!yyjson_mut_is_str(next->next) && !kube_json_is_empty(next->next)) {
            at.name = kube_json_str(next);
            err = kube_custom_sort(next->next, &at, report);
        }
    }
    return err;
}

/* ---- metadata ---- */

static int
prune_metadata(struct pruner *p, yyjson_mut_val *value, const struct kube_json_path *path)
{
    const struct kube_message *meta = kube_message_at(KUBE_MESSAGE_META_V1_OBJECTMETA);
    int err;

    p->report->within = path;
    err = kube_decode(p->doc, meta, value, p->report);
    p->report->within = NULL;
    if (err != 0) {
        return err;
    }
    if (yyjson_mut_is_null(kube_json_get(value, "creationTimestamp"))) {
        kube_json_remove(value, "creationTimestamp");
    }
    return kube_custom_sort(value, NULL, NULL);
}

/* Prefixes the error with the path and the value. */
static int
refuse(struct pruner *p, yyjson_mut_val *value, const struct kube_json_path *path, const char *why)
{
    BUF(text);

    kube_json_path_write(&text, path, false);
    buf_append_str(&text, ": Invalid value: ");
    kube_go_value(&text, value);
    buf_append_str(&text, ": ");
    buf_append_str(&text, why);
    buf_append_view(&text, buf_view(&p->report->error));
    buf_clear(&p->report->error);
    buf_append_view(&p->report->error, buf_view(&text));
    p->report->error.failed = p->report->error.failed || text.failed;
    return p->report->error.failed ? KVS_E_NOMEM : KVS_E_INVALID;
}

/* The apiVersion, kind or metadata of an embedded resource. */
static int prune_meta(struct pruner *p, yyjson_mut_val *value, const struct kube_json_path *path)
{
    int err;

    if (!view_equal_str(path->name, "metadata")) {
        return yyjson_mut_is_str(value) ? 0 : refuse(p, value, path, "must be a string");
    }
    err = prune_metadata(p, value, path);
    return err == KVS_E_INVALID ? refuse(p, value, path, "") : err;
}

/* ---- unknown fields ---- */

static int prune_value(struct pruner *p,
                       const struct kube_node *node,
                       bool keeps,
                       yyjson_mut_val *value,
                       const struct kube_json_path *path);

static int prune_items(struct pruner *p,
                       const struct kube_node *node,
                       bool keeps,
                       yyjson_mut_val *list,
                       const struct kube_json_path *path)
{
    struct kube_json_path at = {path, KUBE_JSON_INDEX, {NULL, 0}, 0};
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *value;
    int err = 0;

    if (node->items == NULL && keeps) {
        return 0;
    }
    while (err == 0 && (value = yyjson_mut_arr_iter_next(&it)) != NULL) {
        err = prune_value(p, node->items == NULL ? &no_node : node->items, keeps, value, &at);
        at.index++;
    }
    return err;
}

static bool is_spare_null(const struct kube_node *node, yyjson_mut_val *value)
{
    return yyjson_mut_is_null(value) && (node->flags & KUBE_NODE_NULLABLE) == 0 &&
           node->default_value == NULL;
}

static int prune_members(struct pruner *p,
                         const struct kube_node *node,
                         bool keeps,
                         yyjson_mut_val *object,
                         const struct kube_json_path *path)
{
    bool is_resource = path == NULL || (node->flags & KUBE_NODE_EMBEDDED) != 0;
    struct kube_json_path at = {path, KUBE_JSON_KEY, {NULL, 0}, 0};
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(object);
    yyjson_mut_val *key;
    size_t next = 0;
    int err = 0;

    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);
        const struct kube_node *member;

        at.name = kube_json_str(key);
        member = kube_node_member_next(node, at.name, &next);
        member = member == NULL ? node->values : member;
        if (member != NULL && is_spare_null(member, value)) {
            (void)yyjson_mut_obj_iter_remove(&it);
        } else if (is_resource && kube_custom_is_meta(at.name)) {
            err = path == NULL ? 0 : prune_meta(p, value, &at);
            if (err == KVS_E_INVALID && p->drops) {
                (void)yyjson_mut_obj_iter_remove(&it);
                err = 0;
            }
        } else if (member != NULL) {
            err = yyjson_mut_is_ctn(value) ? prune_value(p, member, false, value, &at) : 0;
        } else if (!keeps) {
            kube_report_add(p->report, "unknown field", &at);
            (void)yyjson_mut_obj_iter_remove(&it);
        }
    }
    return err;
}

/* `keeps` is true for items of a list whose unknown fields are preserved. */
static int prune_value(struct pruner *p,
                       const struct kube_node *node,
                       bool keeps,
                       yyjson_mut_val *value,
                       const struct kube_json_path *path)
{
    keeps = keeps || (node->flags & KUBE_NODE_PRESERVES) != 0;
    if (yyjson_mut_is_arr(value)) {
        return prune_items(p, node, keeps, value, path);
    }
    return yyjson_mut_is_obj(value) ? prune_members(p, node, keeps, value, path) : 0;
}

int kube_custom_prune(const struct kube_node *node,
                      yyjson_mut_doc *doc,
                      yyjson_mut_val *value,
                      const struct kube_json_path *path,
                      struct kube_report *report)
{
    struct pruner p = {.doc = doc, .report = report};

    return prune_value(&p, node, false, value, path);
}

int kube_custom_prune_default(const struct kube_node *node,
                              yyjson_mut_doc *doc,
                              yyjson_mut_val *value)
{
    struct kube_json_path root = {NULL, KUBE_JSON_KEY, VIEW_LITERAL("default"), 0};
    struct kube_report report;
    struct pruner p = {.doc = doc, .report = &report, .drops = true};
    int err = kube_custom_sort(value, NULL, NULL);

    if (err != 0 || !yyjson_mut_is_ctn(value)) {
        return err;
    }
    kube_report_init(&report, false);
    err = prune_value(&p, node, false, value, &root);
    kube_report_fini(&report);
    return err;
}

int kube_structural_prune(const struct kube_structural *s,
                          yyjson_mut_doc *doc,
                          yyjson_mut_val *object,
                          struct kube_report *report)
{
    struct kube_json_path at = {NULL, KUBE_JSON_KEY, VIEW_LITERAL("metadata"), 0};
    struct pruner p = {.doc = doc, .report = report};
    int err = kube_custom_sort(object, NULL, report);
    yyjson_mut_val *metadata = kube_json_get(object, "metadata"); /* the last, if there are two */

    if (err == 0 && metadata != NULL) {
        err = prune_metadata(&p, metadata, &at);
    }
    err = err != 0 ? err : prune_value(&p, &s->root, false, object, NULL);
    return err == 0 && report->findings.failed ? KVS_E_NOMEM : err;
}
