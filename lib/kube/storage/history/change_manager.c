/* Who made a change, by the managedFields. A write renews its manager's time. If that shows
 * nothing, as within one second or for a scale, the writer is the owner of the changed values.
 * Whoever only removes fields, or deletes the object, leaves no trace. */
#include "kube/object/json/list_index.h"
#include "kube/object/json/tree.h"
#include "kube/storage/history/change.h"

enum {
    REQUEST_S = 90,      /* an older entry is not of this write: clients may send entries too */
    STEPS_MAX = 1000000, /* beyond which the manager stays unknown */
};

struct search {
    yyjson_mut_doc *doc;
    size_t steps;
    yyjson_mut_val *name;
    bool has_several;
};

static bool has_keys(yyjson_mut_val *item, yyjson_mut_val *keys)
{
    JSON_EACH_KEY(key, keys) {
        yyjson_mut_val *value = kube_json_get_view(item, kube_json_str(key));

        if (value == NULL || !kube_json_equal(value, yyjson_mut_obj_iter_get_val(key))) {
            return false;
        }
    }
    return true;
}

/* What "f:NAME" or "k:{KEYS}" of a field set names in `parent`. */
static yyjson_mut_val *child(struct search *s, yyjson_mut_val *parent, struct kvs_view step)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *keys;

    s->steps += yyjson_mut_arr_size(parent) + yyjson_mut_obj_size(parent);
    if (view_cut_prefix(step, "f:", &step)) {
        return kube_json_get_view(parent, step);
    }
    if (view_cut_prefix(step, "k:", &step) &&
        kube_json_read_into(s->doc, step, &limits, &keys, NULL) == 0) {
        JSON_EACH(item, parent) {
            if (has_keys(item, keys)) {
                return item;
            }
        }
    }
    return NULL;
}

/* A map or a list without members in the set may be shared with others, so only scalars count. */
static bool owns_change(struct search *s, yyjson_mut_val *set, yyjson_mut_val *a, yyjson_mut_val *b)
{
    if (!yyjson_mut_is_ctn(b)) {
        return b != NULL && (a == NULL || !kube_json_equal(a, b));
    }
    JSON_EACH_KEY(key, set) {
        struct kvs_view step = kube_json_str(key);

        if (s->steps < STEPS_MAX && owns_change(s, yyjson_mut_obj_iter_get_val(key),
                                                child(s, a, step), child(s, b, step))) {
            return true;
        }
    }
    return false;
}

static void suspect(struct search *s, const struct history_record *r, yyjson_mut_val *entry)
{
    yyjson_mut_val *name = kube_json_get(entry, "manager");
    int64_t time_s = kube_json_get_time(entry, "time");

    if (yyjson_mut_is_str(name) && !yyjson_mut_equals_str(name, "before-first-apply") &&
        (time_s == 0 ? r->kind == HISTORY_UPDATE
                     : (r->flags & HISTORY_LATE) != 0 || time_s + REQUEST_S >= r->time_s)) {
        s->has_several |= s->name != NULL && !kube_json_equal(s->name, name);
        s->name = name;
    }
}

static yyjson_mut_val *entries_of(yyjson_mut_val *object)
{
    return kube_json_get(kube_json_get(object, "metadata"), "managedFields");
}

yyjson_mut_val *history_manager(yyjson_mut_doc *doc,
                                const struct history_record *r,
                                yyjson_mut_val *before,
                                yyjson_mut_val *after)
{
    struct search s = {.doc = doc};
    struct kube_list_index earlier;

    kube_list_index_init(&earlier, entries_of(before), "manager,operation,subresource,time");
    JSON_EACH(entry, entries_of(after)) {
        if (kube_list_index_find(&earlier, entry) == NULL) {
            suspect(&s, r, entry);
        }
    }
    kube_list_index_fini(&earlier);
    JSON_EACH(entry, s.name == NULL ? entries_of(after) : NULL) {
        if (owns_change(&s, kube_json_get(entry, "fieldsV1"), before, after)) {
            suspect(&s, r, entry);
        }
    }
    return s.has_several || s.steps >= STEPS_MAX ? NULL : s.name;
}
