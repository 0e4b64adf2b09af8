/* Validates the apiVersion, kind and metadata of embedded resources. */
#include "base/view.h"
#include "kube/object/custom/judge.h"
#include "kube/object/custom/kind_name.h"
#include "kube/object/meta/meta_validate.h"
#include "kube/object/meta/object_meta.h"

static void
check_api_version(struct kube_errors *errors, struct kvs_view text, const struct kube_path *path)
{
    const char *slash = text.len == 0 ? NULL : memchr(text.data, '/', text.len);
    size_t behind = slash == NULL ? 0 : text.len - (size_t)(slash - (const char *)text.data) - 1;
    BUF(why);

    if (text.len == 0) {
        kube_errors_invalid(errors, path, kube_bad_string(text), "must not be empty");
        return;
    }
    if (slash == NULL || memchr(slash + 1, '/', behind) == NULL) {
        return;
    }
    buf_append_str(&why, "unexpected GroupVersion string: ");
    buf_append_view(&why, text);
    buf_append_u8(&why, 0);
    if (why.failed) {
        errors->failed = true;
    } else {
        kube_errors_invalid(errors, path, kube_bad_string(text), (const char *)why.data);
    }
}

static void
check_kind(struct kube_errors *errors, struct kvs_view kind, const struct kube_path *path)
{
    if (kind.len == 0) {
        kube_errors_invalid(errors, path, kube_bad_string(kind), "must not be empty");
    } else {
        kube_name_check_kind(errors, path, kind);
    }
}

/* Unlike other objects, an embedded one needs no name, so it is checked with a placeholder. */
static void
check_metadata(struct kube_errors *errors, yyjson_mut_val *resource, const struct kube_path *path)
{
    struct kube_meta_rules rules = {.name = KUBE_NAME_PATH_SEGMENT,
                                    .is_namespaced = kube_meta_namespace(resource).len > 0,
                                    .is_custom = true};
    yyjson_mut_val *metadata = kube_json_get(resource, "metadata");
    yyjson_mut_doc *doc;
    yyjson_mut_val *copy;

    if (!yyjson_mut_is_obj(metadata)) {
        return;
    }
    if (kube_meta_name(resource).len > 0) {
        kube_meta_validate(resource, &rules, path, errors);
        return;
    }
    doc = kube_json_new(kube_json_heap());
    copy = doc == NULL ? NULL : yyjson_mut_obj(doc);
    if (copy != NULL &&
        yyjson_mut_obj_add_val(doc, copy, "metadata", kube_json_copy(doc, metadata)) &&
        kube_meta_set_text(doc, copy, "name", VIEW_LITERAL("fakename")) == 0) {
        kube_meta_validate(copy, &rules, path, errors);
    } else {
        errors->failed = true;
    }
    yyjson_mut_doc_free(doc);
}

static void
check_resource(struct kube_errors *errors, yyjson_mut_val *resource, const struct kube_path *path)
{
    static const struct {
        const char *name;
        void (*check)(struct kube_errors *errors,
                      struct kvs_view text,
                      const struct kube_path *path);
    } texts[] = {{"apiVersion", check_api_version}, {"kind", check_kind}};
    struct kube_path metadata = kube_path_child(path, "metadata");

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct kube_path at = kube_path_child(path, texts[i].name);

        if (kube_json_get(resource, texts[i].name) == NULL) {
            kube_errors_required(errors, &at, "must not be empty");
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct kube_path at = kube_path_child(path, texts[i].name);
        yyjson_mut_val *value = kube_json_get(resource, texts[i].name);

        if (value != NULL) {
            texts[i].check(errors, kube_json_str(value), &at);
        }
    }
    check_metadata(errors, resource, &metadata);
}

void kube_judge_embedded(struct kube_errors *errors,
                         const struct kube_node *node,
                         yyjson_mut_val *value,
                         const struct kube_path *path)
{
    if (yyjson_mut_is_obj(value) && (node->flags & KUBE_NODE_EMBEDDED) != 0) {
        check_resource(errors, value, path);
    }
    kube_judge_parts(kube_judge_embedded, errors, node, value, path);
}
