/* Validation of RuntimeClasses. */
#include <string.h>

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/meta/meta_validate.h"
#include "kube/object/text/quote.h"
#include "kube/object/kinds/versions.h"

/* The overhead is validated like a container's limits, and errors name it so. */
static void check_overhead(const struct check *root)
{
    struct kube_path path = kube_path_root("overhead");
    const struct check overhead = {
        .change = root->change,
        .errors = root->errors,
        .path = &path,
        .object = kube_json_get(kube_json_get(root->object, "overhead"), "podFixed")};

    pod_check_overhead(&overhead);
}

/* Omits tolerationSeconds unless `whole`. */
static void print_toleration(struct buf *out, yyjson_mut_val *toleration, bool whole)
{
    static const char *const members[][2] = {{"core.Toleration{Key:", "key"},
                                             {", Operator:", "operator"},
                                             {", Value:", "value"},
                                             {", Effect:", "effect"}};
    yyjson_mut_val *seconds = kube_json_get(toleration, "tolerationSeconds");

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        buf_append_str(out, members[i][0]);
        kube_quote(out, check_text_of(kube_json_get(toleration, members[i][1])));
    }
    if (whole) {
        buf_append_str(out, ", TolerationSeconds:(*int64)");
        buf_append_str(out, yyjson_mut_is_int(seconds) ? "<PTR>}" : "(nil)}");
    }
}

static void check_toleration_once(const struct check *toleration, void *ctx)
{
    BUF(text);

    (void)ctx;
    print_toleration(&text, toleration->object, false);
    if (text.failed) {
        toleration->errors->failed = true;
    } else if (check_seen_text(toleration, buf_view(&text))) {
        buf_clear(&text);
        print_toleration(&text, toleration->object, true);
        kube_errors_duplicate(toleration->errors, toleration->path, kube_bad_text(buf_view(&text)));
    }
}

void runtime_class_validate(const struct kube_change *change,
                            yyjson_mut_val *object,
                            struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};
    struct kube_path path;
    struct kube_path selector;
    struct kube_path tolerations_path;
    struct check scheduling;
    struct check tolerations;

    if (!change_since(change, 36) || check_required(&root, "handler")) {
        check_always(&root, "handler", kube_name_dns1123_label);
    }
    check_overhead(&root);
    check_enter(&root, "scheduling", &path, &scheduling);
    selector = kube_path_child(&path, "nodeSelector");
    kube_meta_validate_labels(kube_json_get(scheduling.object, "nodeSelector"), &selector, errors);
    tolerations_path = kube_path_child(&path, "tolerations");
    tolerations = scheduling;
    if (!change_since(change, 35)) {
        tolerations.path = &tolerations_path; /* errors say "tolerations.tolerations" */
    }
    check_tolerations(&tolerations);
    check_each(&scheduling, "tolerations", check_toleration_once, NULL);
}

void runtime_class_validate_update(const struct kube_change *change,
                                   yyjson_mut_val *object,
                                   yyjson_mut_val *old,
                                   struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};

    check_immutable(&root, old, "handler");
}
