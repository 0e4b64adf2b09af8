/* Reads the objects of a manifest. */
#include "cluster/installed/apply_set.h"
#include "cluster/installed/spelling.h"
#include "kube/object/json/yaml.h"
#include "kube/object/text/names.h"

static bool is_path_segment(const char *text)
{
    struct kube_name_messages messages;

    return kube_name_path_segment(view_str(text), &messages);
}

static bool
add_object(struct apply_set *set, const char *file, const char *at, yyjson_mut_val *object)
{
    static const char *const required[] = {"apiVersion", "kind", "metadata.name"};
    /* In the output of kubectl get; they would make the request fail. */
    static const char *const generated[] = {"uid", "resourceVersion", "managedFields",
                                            "creationTimestamp"};
    yyjson_mut_val *metadata = json_find(object, "metadata");
    yyjson_mut_val *space = json_find(metadata, "namespace");
    yyjson_mut_val *annotations = json_find(metadata, "annotations");
    struct apply_item *item;

    for (size_t i = 0; i < ARRAY_LEN(required); i++) {
        if (*json_str(object, required[i]) == '\0') {
            return fail("%s: %s is missing or is not a string", at, required[i]);
        }
    }
    if (!is_path_segment(json_str(metadata, "name")) || !is_path_segment(json_str(space, "")) ||
        (kube_json_is_set(space) && !yyjson_mut_is_str(space))) {
        return fail("%s: metadata.name or metadata.namespace is not a valid name", at);
    }
    if (kube_json_is_set(annotations) && !yyjson_mut_is_obj(annotations)) {
        return fail("%s: metadata.annotations must be a map", at);
    }
    for (size_t i = 0; i < ARRAY_LEN(generated); i++) {
        json_set(metadata, generated[i], NULL);
    }
    item = scratch_alloc(sizeof *item);
    item->source = textf("%s: %s %s", file, json_str(object, "kind"), json_str(metadata, "name"));
    item->object = object;
    *(set->last == NULL ? &set->first : &set->last->next) = item;
    set->last = item;
    set->count++;
    return true;
}

static bool
add_value(struct apply_set *set, const char *file, const char *at, yyjson_mut_val *value)
{
    yyjson_mut_val *items = json_find(value, "items");
    unsigned n = 0;
    bool ok = true;

    if (!view_ends_with(kube_json_get_str(value, "kind"), "List") || !yyjson_mut_is_arr(items)) {
        return add_object(set, file, at, value);
    }
    JSON_EACH(item, items) {
        ok = add_value(set, file, textf("%s, item %u", at, ++n), item) && ok;
    }
    return ok;
}

static bool add_document(struct apply_set *set, const char *file, unsigned n, struct kvs_view text)
{
    const struct kube_json_limits limits = {.bytes_max = SIZE_MAX,
                                            .depth_max = KUBE_JSON_DEPTH_MAX};
    const char *at = textf("%s, document %u", file, n);
    yyjson_mut_val *value = json_parse(text); /* YAML 1.1 lacks some of JSON's escapes */
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};
    struct kvs_view twice;
    BUF(duplicates);
    int err = 0;

    if (value == NULL) {
        err = kube_yaml_read_into(json_doc(), text, &limits, &value, &duplicates, &error);
    }
    twice = view_trim_space(text_take(&duplicates));
    if (err != 0) {
        return fail("%s: %s%s", at, error.msg, spelling_hint(text));
    }
    /* Usually two objects that were joined, of which the first would be pruned. */
    if (twice.len > 0) {
        return fail("%s: %.*s; is a \"---\" missing?", at, (int)strcspn(twice.data, "\n"),
                    (const char *)twice.data);
    }
    return !kube_json_is_set(value) || add_value(set, file, at, value);
}

void apply_parse(struct apply_set *set, const char *source, struct kvs_view text)
{
    struct kvs_view document;
    unsigned n = 0;

    while (kube_yaml_next(&text, &document)) {
        if (view_trim_space(document).len > 0 && !add_document(set, source, ++n, document)) {
            set->is_incomplete = true;
        }
    }
}
