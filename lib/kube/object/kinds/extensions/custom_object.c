#include "kube/object/kinds/extensions/custom_object.h"

#include <math.h>
#include <string.h>

#include "base/among.h"
#include "base/view.h"
#include "kube/object/custom/custom.h"
#include "kube/object/json/list_index.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/warn.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/quote.h"

/* `path`: ".spec.replicas". NULL if the object has no such field. */
static yyjson_mut_val *value_at(yyjson_mut_val *object, const char *path)
{
    while (*path == '.') {
        size_t len = strcspn(path + 1, ".");

        object = kube_json_get_view(object, view_make(path + 1, len));
        path += len + 1;
    }
    return object;
}

/* NULL if it is absent, null or unchanged. */
static yyjson_mut_val *changed_at(yyjson_mut_val *object, yyjson_mut_val *old, const char *path)
{
    yyjson_mut_val *value = *path == '\0' ? NULL : value_at(object, path);
    yyjson_mut_val *before = value_at(old, path);

    return !kube_json_is_set(value) || (before != NULL && kube_json_equal(value, before)) ? NULL
                                                                                          : value;
}

static void check_replicas(yyjson_mut_val *value, const char *field, struct kube_errors *errors)
{
    const struct kube_path path = kube_path_root(field);
    int64_t count = yyjson_mut_get_sint(value);

    if (value == NULL) {
        return;
    }
    if (!yyjson_mut_is_int(value) || count < 0) {
        kube_errors_invalid(errors, &path, kube_bad_int(count), "should be a non-negative integer");
    } else if (count > INT32_MAX) {
        kube_errors_invalid(errors, &path, kube_bad_int(count),
                            "should be less than or equal to 2147483647");
    }
}

void custom_object_check_scale(const struct kube_change *change,
                               yyjson_mut_val *object,
                               yyjson_mut_val *old,
                               struct kube_errors *errors)
{
    const struct kube_custom_scale *scale = &kube_defined_of(change->resource)->scale;
    yyjson_mut_val *selector;

    if (scale->spec_path == NULL) {
        return;
    }
    check_replicas(changed_at(object, old, scale->spec_path), scale->spec_path, errors);
    check_replicas(changed_at(object, old, scale->status_path), scale->status_path, errors);
    selector = changed_at(object, old, scale->selector_path);
    if (selector != NULL && !yyjson_mut_is_str(selector)) {
        const struct kube_path path = kube_path_root(scale->selector_path);

        kube_errors_invalid(errors, &path, kube_bad_string(VIEW_LITERAL("")), "should be a string");
    }
}

static void check_notation(yyjson_mut_val *object, const char *field, struct kube_errors *errors)
{
    const struct kube_path path = kube_path_root(field);
    yyjson_mut_val *value = value_at(object, field);
    double number = yyjson_mut_get_real(value);

    if (yyjson_mut_is_real(value) && fabs(number) <= 0x1p53 && (double)(int64_t)number == number) {
        kube_errors_invalid(errors, &path, kube_bad_int((int64_t)number),
                            "should be an integer, without a decimal point or an exponent");
    }
}

void custom_object_check_notation(const struct kube_change *change,
                                  yyjson_mut_val *object,
                                  struct kube_errors *errors)
{
    const struct kube_custom_scale *scale = &kube_defined_of(change->resource)->scale;

    if (scale->spec_path == NULL) {
        return;
    }
    if (change->sub == KUBE_SUB_NONE) {
        check_notation(object, scale->spec_path, errors);
    }
    if (change->sub == KUBE_SUB_STATUS || (change->resource->subresources & KUBE_SUB_STATUS) == 0) {
        check_notation(object, scale->status_path, errors);
    }
}

void custom_object_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    static const char *const standard[] = {"kubernetes", "orphan", "foregroundDeletion"};
    struct kube_list_index before;

    kube_list_index_init(&before, change->old == NULL ? NULL : kube_meta_finalizers(change->old),
                         NULL);
    JSON_EACH(item, kube_meta_finalizers(object)) {
        struct kvs_view name = kube_json_str(item);

        if (name.len == 0 || memchr(name.data, '/', name.len) != NULL ||
            view_is_among(name, standard, ARRAY_LEN(standard)) ||
            kube_list_index_find(&before, item) != NULL) {
            continue;
        }
        buf_append_str(out, "metadata.finalizers: ");
        kube_quote(out, name);
        warn_say(out, memchr(name.data, '.', name.len) != NULL
                          ? ": prefer a domain-qualified finalizer name including a path (/) to "
                            "avoid accidental conflicts with other finalizer writers"
                          : ": prefer a domain-qualified finalizer name to avoid accidental "
                            "conflicts with other finalizer writers");
    }
    kube_list_index_fini(&before);
}
