/* What the server derives in the spec of a new pod: selectors from matchLabelKeys, and AppArmor
 * profiles in both of their forms. */
#include <ctype.h>

#include "base/view.h"
#include "kube/object/json/tree.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/kinds/warn.h"
#include "kube/object/meta/object_meta.h"

#define APP_ARMOR "container.apparmor.security.beta.kubernetes.io/"
#define LOCALHOST "localhost/"

enum { LABEL_VALUE_MAX = 63 };

/* --- affinity --------------------------------------------------------------------------------- */

static void term_add_keys(struct kube_edit *e, yyjson_mut_val *term, struct kube_tree_index *labels)
{
    static const char *const lists[][2] = {{"matchLabelKeys", "In"},
                                           {"mismatchLabelKeys", "NotIn"}};
    yyjson_mut_val *selector = kube_json_get(term, "labelSelector");

    for (size_t i = 0; selector != NULL && i < ARRAY_LEN(lists); i++) {
        JSON_EACH(key, kube_json_get(term, lists[i][0])) {
            struct kube_tree_slot *label = kube_tree_index_find(labels, kube_json_str(key));
            struct kvs_view value =
                kube_json_str(label == NULL ? NULL : kube_tree_slot_value(label));
            yyjson_mut_val *requirement;

            if (label == NULL) {
                continue;
            }
            /* A value that is too long stays invalid, but must not be multiplied in full. */
            value.len = value.len > LABEL_VALUE_MAX ? LABEL_VALUE_MAX + 1 : value.len;
            requirement = edit_new(e);
            edit_copy(e, requirement, "key", key);
            edit_text(e, requirement, "operator", view_str(lists[i][1]));
            edit_append(e, requirement, "values", yyjson_mut_strn(e->doc, value.data, value.len));
            edit_append(e, selector, "matchExpressions", requirement);
        }
    }
}

void pod_prepare_affinity(struct kube_edit *e, yyjson_mut_val *pod)
{
    static const char *const kinds[] = {"podAffinity", "podAntiAffinity"};
    static const char *const lists[] = {"preferredDuringSchedulingIgnoredDuringExecution",
                                        "requiredDuringSchedulingIgnoredDuringExecution"};
    yyjson_mut_val *affinity = kube_json_get(kube_json_get(pod, "spec"), "affinity");
    yyjson_mut_arr_iter spreads = yyjson_mut_arr_iter_with(
        kube_json_get(kube_json_get(pod, "spec"), "topologySpreadConstraints"));
    struct kube_tree_index labels;

    if (affinity == NULL && !yyjson_mut_arr_iter_has_next(&spreads)) {
        return;
    }
    if (kube_tree_index_init(&labels, kube_meta_labels(pod)) != 0) {
        e->failed = true;
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(kinds) * ARRAY_LEN(lists); i++) {
        JSON_EACH(term, kube_json_get(kube_json_get(affinity, kinds[i / 2]), lists[i % 2])) {
            term_add_keys(e, i % 2 == 0 ? kube_json_get(term, "podAffinityTerm") : term, &labels);
        }
    }
    while (yyjson_mut_arr_iter_has_next(&spreads) &&
           kube_gates_is_on(e->change->gates,
                            KUBE_GATE_MatchLabelKeysInPodTopologySpreadSelectorMerge)) {
        term_add_keys(e, yyjson_mut_arr_iter_next(&spreads), &labels);
    }
    kube_tree_index_fini(&labels);
}

/* --- AppArmor --------------------------------------------------------------------------------- */

struct armor {
    struct kube_edit *edit;
    yyjson_mut_val *of_pod; /* its profile */
    struct kube_tree_index annotations;
    yyjson_mut_val *added; /* annotations, until the index is no longer used */
    struct buf key;
    size_t room; /* bytes that may still be added; more makes the pod invalid anyway */
};

static void armor_annotate(struct armor *a, yyjson_mut_val *profile)
{
    yyjson_mut_doc *doc = a->edit->doc;
    BUF(value);

    if (kube_json_is(profile, "type", "Unconfined")) {
        buf_append_str(&value, "unconfined");
    } else if (kube_json_is(profile, "type", "RuntimeDefault")) {
        buf_append_str(&value, "runtime/default");
    } else if (kube_json_is(profile, "type", "Localhost") &&
               kube_json_get(profile, "localhostProfile") != NULL && a->room > 0) {
        buf_append_str(&value, LOCALHOST);
        buf_append_view(&value, pod_text(profile, "localhostProfile"));
        a->room -= value.len < a->room ? value.len : a->room;
    }
    if (value.failed ||
        (value.len > 0 &&
         !yyjson_mut_obj_add(a->added,
                             yyjson_mut_strncpy(doc, (const char *)a->key.data, a->key.len),
                             yyjson_mut_strncpy(doc, (const char *)value.data, value.len)))) {
        a->edit->failed = true;
    }
}

/* NULL if the annotation has no valid equivalent as a field. */
static yyjson_mut_val *armor_profile(struct kube_edit *e, struct kvs_view annotation)
{
    enum { PREFIX = sizeof LOCALHOST - 1, LONGEST = 4095 };
    const char *text = annotation.data;
    yyjson_mut_val *profile = edit_new(e);

    if (view_equal_str(annotation, "unconfined")) {
        edit_text(e, profile, "type", view_str("Unconfined"));
    } else if (view_equal_str(annotation, "runtime/default")) {
        edit_text(e, profile, "type", view_str("RuntimeDefault"));
    } else if (view_starts_with(annotation, LOCALHOST) && annotation.len > PREFIX &&
               annotation.len <= PREFIX + LONGEST && isspace((unsigned char)text[PREFIX]) == 0 &&
               isspace((unsigned char)text[annotation.len - 1]) == 0) {
        edit_text(e, profile, "type", view_str("Localhost"));
        edit_text(e, profile, "localhostProfile",
                  view_make(text + PREFIX, annotation.len - PREFIX));
    } else {
        return NULL;
    }
    return profile;
}

static void armor_set_field(struct armor *a, yyjson_mut_val *container, struct kvs_view annotation)
{
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path annotations = kube_path_child(&metadata, "annotations");
    struct kube_path path = kube_path_key(&annotations, buf_view(&a->key));
    struct kube_edit *e = a->edit;
    yyjson_mut_val *profile = armor_profile(e, annotation);

    if (profile != NULL && a->of_pod != NULL && kube_json_equal(profile, a->of_pod)) {
        return;
    }
    if (profile != NULL) {
        edit_put(e, edit_object(e, container, "securityContext"), "appArmorProfile", profile);
    }
    if (e->change->warnings != NULL) {
        warn_at(e->change->warnings, &path, NULL,
                "deprecated since v1.30; use the \"appArmorProfile\" field instead");
    }
}

static void armor_container(const struct check *container, void *ctx)
{
    struct armor *a = ctx;
    yyjson_mut_val *own =
        kube_json_get(kube_json_get(container->object, "securityContext"), "appArmorProfile");
    struct kube_tree_slot *annotation;

    buf_clear(&a->key);
    buf_append_str(&a->key, APP_ARMOR);
    buf_append_view(&a->key, pod_text(container->object, "name"));
    if (a->key.failed) {
        a->edit->failed = true;
        return;
    }
    annotation = kube_tree_index_find(&a->annotations, buf_view(&a->key));
    if (annotation == NULL) {
        if (!change_since(a->edit->change, 34)) {
            armor_annotate(a, own != NULL ? own : a->of_pod);
        }
    } else if (own == NULL) {
        armor_set_field(a, container->object, kube_json_str(kube_tree_slot_value(annotation)));
    }
}

void pod_prepare_app_armor(struct kube_edit *e, yyjson_mut_val *pod)
{
    enum { ANNOTATIONS_MAX = 256 * 1024 };
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    struct armor a = {.edit = e,
                      .of_pod =
                          kube_json_get(kube_json_get(spec, "securityContext"), "appArmorProfile"),
                      .added = edit_new(e),
                      .room = ANNOTATIONS_MAX};
    yyjson_mut_obj_iter it;
    yyjson_mut_val *key;

    if (kube_json_is(kube_json_get(spec, "os"), "name", "windows")) {
        return;
    }
    if (kube_tree_index_init(&a.annotations, kube_meta_annotations(pod)) != 0) {
        e->failed = true;
        return;
    }
    buf_init(&a.key);
    pod_each_container(&(struct check){.object = spec}, armor_container, &a);
    buf_fini(&a.key);
    kube_tree_index_fini(&a.annotations);
    it = yyjson_mut_obj_iter_with(a.added);
    while (!e->failed && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        e->failed = !yyjson_mut_obj_add(
            edit_object(e, edit_object(e, pod, "metadata"), "annotations"),
            kube_json_copy(e->doc, key), kube_json_copy(e->doc, yyjson_mut_obj_iter_get_val(key)));
    }
}
