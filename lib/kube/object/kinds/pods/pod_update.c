/* Validation of pod updates. Images and the deadline may change, and tolerations may be added; more
 * may change while the pod has scheduling gates. Ephemeral containers are added through their
 * subresource. */
#include <stdio.h>

#include "kube/object/json/list_index.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/kinds/pods/pod_resources.h"

static void check_deadline(const struct check *spec, yyjson_mut_val *old)
{
    static const char name[] = "activeDeadlineSeconds";
    yyjson_mut_val *value = kube_json_get(spec->object, name);
    yyjson_mut_val *before = kube_json_get(old, name);

    if (yyjson_mut_is_int(value) && yyjson_mut_is_int(before) &&
        yyjson_mut_get_sint(value) > yyjson_mut_get_sint(before)) {
        check_say(spec, name, kube_bad_int(yyjson_mut_get_sint(value)),
                  "must be less than or equal to previous value");
    } else if (!yyjson_mut_is_int(value) && yyjson_mut_is_int(before)) {
        check_say(spec, name, kube_bad_null(),
                  "must not update from a positive integer to nil value");
    }
}

/* Existing tolerations must stay, except for their tolerationSeconds. */
static void check_tolerations_kept(const struct check *spec, yyjson_mut_val *old)
{
    struct kube_list_index kept;

    kube_list_index_init(&kept, kube_json_get(spec->object, "tolerations"),
                         "key,operator,value,effect");
    JSON_EACH(toleration, kube_json_get(old, "tolerations")) {
        if (kube_list_index_find(&kept, toleration) == NULL) {
            check_forbid(spec, "tolerations",
                         "existing toleration can not be modified except its tolerationSeconds");
            break;
        }
    }
    kube_list_index_fini(&kept);
}

static void check_gate_known(const struct check *gate, void *ctx)
{
    struct kvs_view name = pod_text(gate->object, "name");
    char text[512];

    if (kube_keymap_get(ctx, name) == NULL) {
        (void)snprintf(text, sizeof text,
                       "only deletion is allowed, but found new scheduling gate '%.*s'",
                       (int)name.len, (const char *)name.data);
        check_forbid(gate, "name", text);
    }
}

/* Scheduling gates may be removed, but not added. */
static void check_gates_went(const struct check *spec, yyjson_mut_val *old)
{
    struct check before = *spec;
    struct kube_keymap names;

    before.object = old;
    check_index(&before, "schedulingGates", "name", &names);
    check_each(spec, "schedulingGates", check_gate_known, &names);
    kube_keymap_fini(&names);
}

static bool check_same_number(const struct check *spec, yyjson_mut_val *old, const char *list)
{
    if (yyjson_mut_arr_size(kube_json_get(spec->object, list)) ==
        yyjson_mut_arr_size(kube_json_get(old, list))) {
        return true;
    }
    check_forbid(spec, list, "pod updates may not add or remove containers");
    return false;
}

/* Restores the old images, so that only immutable fields are left to compare. */
static void edit_images(struct kube_edit *e, yyjson_mut_val *list, yyjson_mut_val *old)
{
    yyjson_mut_arr_iter before = yyjson_mut_arr_iter_with(old);

    JSON_EACH(container, list) {
        edit_copy(e, container, "image", kube_json_get(yyjson_mut_arr_iter_next(&before), "image"));
    }
}

/* --- pods with scheduling gates --------------------------------------------------------------- */

static bool is_gated(yyjson_mut_val *old)
{
    return !kube_json_is_empty(kube_json_get(old, "schedulingGates"));
}

static bool map_only_grew(yyjson_mut_val *map, yyjson_mut_val *old)
{
    JSON_EACH_KEY(key, old) {
        yyjson_mut_val *value = kube_json_get_view(map, kube_json_str(key));

        if (value == NULL ||
            !view_equal(kube_json_str(value), kube_json_str(yyjson_mut_obj_iter_get_val(key)))) {
            return false;
        }
    }
    return true;
}

static void check_selector_grew(const struct check *spec, yyjson_mut_val *old)
{
    yyjson_mut_val *selector = kube_json_get(spec->object, "nodeSelector");
    struct buf text;

    if (!map_only_grew(selector, kube_json_get(old, "nodeSelector"))) {
        buf_init(&text);
        check_print_map(&text, selector);
        check_say_text(spec, "nodeSelector", &text,
                       "only additions to spec.nodeSelector are allowed (no mutations or "
                       "deletions)");
    }
}

/* True if the old requirements are a prefix of the new ones. */
static bool list_only_grew(const struct check *c, yyjson_mut_val *list, yyjson_mut_val *old)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);

    JSON_EACH(rule, old) {
        if (!check_equal(c, yyjson_mut_arr_iter_next(&it), rule)) {
            return false;
        }
    }
    return true;
}

/* An empty term matches no node, so it has to stay empty. */
static bool term_only_grew(const struct check *c, yyjson_mut_val *term, yyjson_mut_val *old)
{
    static const char *const lists[] = {"matchExpressions", "matchFields"};
    bool was_empty = kube_json_is_empty(kube_json_get(old, lists[0])) &&
                     kube_json_is_empty(kube_json_get(old, lists[1]));

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_val *list = kube_json_get(term, lists[i]);

        if ((was_empty && !kube_json_is_empty(list)) ||
            !list_only_grew(c, list, kube_json_get(old, lists[i]))) {
            return false;
        }
    }
    return true;
}

static void check_terms_grew(const struct check *required, yyjson_mut_val *old_required)
{
    static const char name[] = "nodeSelectorTerms";
    yyjson_mut_val *terms = kube_json_get(required->object, name);
    yyjson_mut_val *old = kube_json_get(old_required, name);
    struct kube_path path = kube_path_child(required->path, name);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(terms);

    if (!kube_json_is_empty(old) && yyjson_mut_arr_size(terms) != yyjson_mut_arr_size(old)) {
        pod_say_json(required, name, terms,
                     "no additions/deletions to non-empty NodeSelectorTerms list are allowed");
        return;
    }
    JSON_EACH(was, old) {
        struct kube_path at = kube_path_index(&path, JSON_INDEX(was));
        struct check term = *required;

        term.path = &at;
        term.object = yyjson_mut_arr_iter_next(&it);
        if (!term_only_grew(required, term.object, was)) {
            pod_say_json(&term, NULL, term.object,
                         "only additions are allowed (no mutations or deletions)");
        }
    }
}

static void check_affinity_grew(const struct check *spec, yyjson_mut_val *old)
{
    static const char required[] = "requiredDuringSchedulingIgnoredDuringExecution";
    yyjson_mut_val *before = kube_json_get(kube_json_get(old, "affinity"), "nodeAffinity");
    struct kube_path paths[3];
    struct check at[3];

    check_enter(spec, "affinity", &paths[0], &at[0]);
    check_enter(&at[0], "nodeAffinity", &paths[1], &at[1]);
    check_enter(&at[1], required, &paths[2], &at[2]);
    check_terms_grew(&at[2], kube_json_get(before, required));
}

/* Restores the old values of the fields that may grow. */
static void munge_gated(struct kube_edit *e, yyjson_mut_val *munged, yyjson_mut_val *old)
{
    yyjson_mut_val *before = kube_json_get(old, "affinity");
    yyjson_mut_val *affinity = kube_json_get(munged, "affinity");

    edit_copy(e, munged, "nodeSelector", kube_json_get(old, "nodeSelector"));
    if (affinity == NULL && before == NULL) {
        return;
    }
    edit_copy(e, edit_object(e, munged, "affinity"), "nodeAffinity",
              kube_json_get(before, "nodeAffinity"));
    if (before == NULL && kube_json_is_empty(kube_json_get(munged, "affinity"))) {
        (void)yyjson_mut_obj_remove_key(munged, "affinity");
    }
}

/* --- everything else -------------------------------------------------------------------------- */

/* A copy of the spec with all mutable fields reset to their old values. */
static yyjson_mut_val *munge(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *old)
{
    static const char grace[] = "terminationGracePeriodSeconds";
    yyjson_mut_val *munged = kube_json_copy(e->doc, spec);

    if (munged == NULL) {
        e->failed = true;
        return NULL;
    }
    edit_images(e, kube_json_get(munged, "containers"), kube_json_get(old, "containers"));
    edit_images(e, kube_json_get(munged, "initContainers"), kube_json_get(old, "initContainers"));
    edit_copy(e, munged, "activeDeadlineSeconds", kube_json_get(old, "activeDeadlineSeconds"));
    edit_copy(e, munged, "tolerations", kube_json_get(old, "tolerations"));
    edit_copy(e, munged, "schedulingGates", kube_json_get(old, "schedulingGates"));
    if (kube_json_get_int(old, grace, 0) < 0 && kube_json_get_int(munged, grace, 0) == 1) {
        edit_copy(e, munged, grace, kube_json_get(old, grace));
    }
    if (is_gated(old)) {
        munge_gated(e, munged, old);
    }
    return munged;
}

static void print_side(struct buf *out, char sign, yyjson_mut_val *key, yyjson_mut_val *value)
{
    if (value == NULL) {
        return;
    }
    buf_printf(out, "%c \t%s: ", sign, yyjson_mut_get_str(key));
    if (kube_json_write(out, value) != 0) {
        out->failed = true;
    }
    buf_append_str(out, ",\n");
}

/* Prints the members of `from` that differ in `to`; with `only_absent`, those missing from it. */
static void print_differences(const struct check *c,
                              yyjson_mut_val *from,
                              yyjson_mut_val *to,
                              bool only_absent,
                              struct buf *out)
{
    JSON_EACH_KEY(key, from) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);
        yyjson_mut_val *other = kube_json_get_view(to, kube_json_str(key));

        if (only_absent) {
            print_side(out, '+', key, other == NULL ? value : NULL);
        } else if (!check_equal(c, value, other)) {
            print_side(out, '-', key, value);
            print_side(out, '+', key, other);
        }
    }
}

/* Kubernetes shows a diff of Go structs here, whose layout its library does not promise; this shows
 * the members in JSON. */
static void say_not_updatable(const struct check *c, yyjson_mut_val *munged, yyjson_mut_val *old)
{
    BUF(text);

    buf_append_str(
        &text,
        "pod updates may not change fields other than `spec.containers[*].image`,"
        "`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only "
        "additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be "
        "set to 1 if it was previously negative)\n  core.PodSpec{\n");
    print_differences(c, old, munged, false, &text);
    print_differences(c, munged, old, true, &text);
    buf_append(&text, "  }\n", sizeof "  }\n");
    if (text.failed) {
        c->errors->failed = true;
    } else {
        kube_errors_forbidden(c->errors, c->path, (const char *)text.data);
    }
}

/* Ephemeral containers may be added; those that are there stay as they are. */
static void check_ephemeral_kept(const struct check *spec, yyjson_mut_val *old)
{
    static const char list[] = "ephemeralContainers";
    struct kube_keymap now;
    struct buf text;

    check_index(spec, list, "name", &now);
    JSON_EACH(container, kube_json_get(old, list)) {
        struct kvs_view name = kube_json_get_str(container, "name");
        yyjson_mut_val *same = kube_keymap_get(&now, name);

        if (same != NULL && check_equal(spec, same, container)) {
            continue;
        }
        buf_init(&text);
        buf_printf(&text, "existing ephemeral containers \"%.*s\" may not be %s\n",
                   PRINT_VIEW(name), same == NULL ? "removed" : "changed");
        buf_append_u8(&text, 0);
        if (text.failed) {
            spec->errors->failed = true;
        } else {
            check_forbid(spec, list, (const char *)text.data);
        }
        buf_fini(&text);
    }
    kube_keymap_fini(&now);
}

static void check_changes(const struct check *spec, yyjson_mut_val *old)
{
    struct kube_edit e = {.doc = spec->change->doc, .change = spec->change};
    yyjson_mut_val *munged;
    int64_t deadline = kube_json_get_int(spec->object, "activeDeadlineSeconds", 0);

    if (!check_same_number(spec, old, "containers") ||
        !check_same_number(spec, old, "initContainers")) {
        return;
    }
    if (deadline < 0 || deadline > INT32_MAX) {
        return; /* The check of the spec has refused it. */
    }
    check_deadline(spec, old);
    check_tolerations_kept(spec, old);
    check_gates_went(spec, old);
    munged = munge(&e, spec->object, old);
    if (is_gated(old)) {
        check_selector_grew(spec, old);
        check_affinity_grew(spec, old);
    }
    if (e.failed) {
        spec->errors->failed = true;
    } else if (!check_equal(spec, munged, old)) {
        say_not_updatable(spec, munged, old);
    }
}

void pod_validate_update(const struct kube_change *change,
                         yyjson_mut_val *pod,
                         yyjson_mut_val *old_pod,
                         struct kube_errors *errors)
{
    struct kube_path metadata_path = kube_path_root("metadata");
    struct kube_path path = kube_path_root("spec");
    struct check metadata = {.change = change,
                             .errors = errors,
                             .path = &metadata_path,
                             .object = kube_json_get(pod, "metadata")};
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(pod, "spec")};
    yyjson_mut_val *old = kube_json_get(old_pod, "spec");

    pod_check_annotation_changes(&metadata, kube_json_get(old_pod, "metadata"));
    if (change->sub == KUBE_SUB_EPHEMERALCONTAINERS &&
        kube_json_get(kube_meta_annotations(old_pod), "kubernetes.io/config.mirror") != NULL) {
        path = kube_path_root("");
        kube_errors_forbidden(errors, &path, "static pods do not support ephemeral containers");
    } else if (change->sub == KUBE_SUB_EPHEMERALCONTAINERS) {
        check_ephemeral_kept(&spec, old);
    } else if (change->sub == KUBE_SUB_RESIZE) {
        pod_resize_check(&spec, old_pod);
    } else {
        check_changes(&spec, old);
    }
}
