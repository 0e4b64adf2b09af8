/* What pods get for the failure of their node, and from their runtime class. */
#include "base/attr.h"
#include "kube/access/admission/admission_int.h"
#include "kube/access/admission/config.h"
#include "kube/object/json/json.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/quantity.h"

/* --- DefaultTolerationSeconds ----------------------------------------------------------------- */

/* Any toleration of it counts, however long: the pod has an opinion. */
static bool pod_tolerates(yyjson_mut_val *tolerations, const char *taint)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(tolerations);
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        struct kvs_view key = kube_json_get_str(item, "key");
        struct kvs_view effect = kube_json_get_str(item, "effect");

        if ((key.len == 0 || view_equal_str(key, taint)) &&
            (effect.len == 0 || view_equal_str(effect, "NoExecute"))) {
            return true;
        }
    }
    return false;
}

/* Time for a node that is not ready or out of reach to come back. */
void admit_tolerations(struct kube_admission *a)
{
    const struct {
        const char *taint;
        int64_t seconds;
    } added[] = {
        {"node.kubernetes.io/not-ready",
         a->config == NULL ? KUBE_TOLERATION_S : a->config->not_ready_s},
        {"node.kubernetes.io/unreachable",
         a->config == NULL ? KUBE_TOLERATION_S : a->config->unreachable_s},
    };
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");

    if (!admit_is(a, KUBE_RES_POD) || a->operation == KUBE_OPERATION_DELETE || spec == NULL) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(added); i++) {
        if (!pod_tolerates(kube_json_get(spec, "tolerations"), added[i].taint)) {
            yyjson_mut_val *toleration = edit_new(&a->edit);

            edit_text(&a->edit, toleration, "key", view_str(added[i].taint));
            edit_text(&a->edit, toleration, "operator", view_str("Exists"));
            edit_text(&a->edit, toleration, "effect", view_str("NoExecute"));
            edit_int(&a->edit, toleration, "tolerationSeconds", added[i].seconds);
            edit_append(&a->edit, spec, "tolerations", toleration);
        }
    }
}

/* --- RuntimeClass ----------------------------------------------------------------------------- */

/* NULL: the pod names none, or the request is refused. */
static yyjson_mut_val *runtime_class(struct kube_admission *a)
{
    struct kvs_view name = kube_json_get_str(kube_json_get(a->object, "spec"), "runtimeClassName");
    yyjson_mut_val *class;

    if (name.len == 0) {
        return NULL;
    }
    class = admit_find(a, KUBE_RES_RUNTIME_CLASS, view_str(""), name);
    if (class == NULL && !a->edit.failed) {
        admit_forbid_stale(a, "pod rejected: RuntimeClass \"%s\" not found", admit_text(a, name));
    }
    return class;
}

/* Amounts by name, equal in value however they are written. */
static bool amounts_equal(yyjson_mut_val *one, yyjson_mut_val *other)
{
    yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(one);
    yyjson_mut_val *key;

    if (yyjson_mut_obj_size(one) != yyjson_mut_obj_size(other)) {
        return false;
    }
    while ((key = yyjson_mut_obj_iter_next(&at)) != NULL) {
        yyjson_mut_val *same = kube_json_get_view(other, kube_json_str(key));
        struct kube_quantity a;
        struct kube_quantity b;

        if (kube_quantity_parse(kube_json_str(yyjson_mut_obj_iter_get_val(key)), &a, NULL) != 0 ||
            kube_quantity_parse(kube_json_str(same), &b, NULL) != 0 ||
            kube_quantity_compare(&a, &b) != 0) {
            return false;
        }
    }
    return true;
}

static void
runtime_set_overhead(struct kube_admission *a, yyjson_mut_val *spec, yyjson_mut_val *overhead)
{
    yyjson_mut_val *given = kube_json_get(spec, "overhead");

    if (!kube_json_is_set(overhead)) {
        return;
    }
    if (!kube_json_is_empty(given) && !amounts_equal(given, kube_json_get(overhead, "podFixed"))) {
        admit_forbid(a, "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined "
                        "Overhead");
        return;
    }
    edit_copy(&a->edit, spec, "overhead", kube_json_get(overhead, "podFixed"));
}

/* The pod goes where both the class and the pod itself want it. */
static void
runtime_set_selector(struct kube_admission *a, yyjson_mut_val *spec, yyjson_mut_val *selector)
{
    yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(selector);
    yyjson_mut_val *key;

    while (a->err == 0 && (key = yyjson_mut_obj_iter_next(&at)) != NULL) {
        struct kvs_view name = kube_json_str(key);
        struct kvs_view value = kube_json_str(yyjson_mut_obj_iter_get_val(key));
        yyjson_mut_val *own = kube_json_get_view(kube_json_get(spec, "nodeSelector"), name);

        if (own != NULL && !view_equal(kube_json_str(own), value)) {
            admit_forbid(a,
                         "conflict: runtimeClass.scheduling.nodeSelector[%s] = %s; "
                         "pod.spec.nodeSelector[%s] = %s",
                         admit_text(a, name), admit_text(a, value), admit_text(a, name),
                         admit_text(a, kube_json_str(own)));
        } else if (own == NULL) {
            edit_map(&a->edit, edit_object(&a->edit, spec, "nodeSelector"), name, value);
        }
    }
}

static void
runtime_add_tolerations(struct kube_admission *a, yyjson_mut_val *spec, yyjson_mut_val *tolerations)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(tolerations);
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        yyjson_mut_val *own = edit_list(&a->edit, spec, "tolerations");
        yyjson_mut_arr_iter others = yyjson_mut_arr_iter_with(own);
        yyjson_mut_val *other;
        bool there = false;

        while (!there && (other = yyjson_mut_arr_iter_next(&others)) != NULL) {
            there = kube_json_equal(item, other);
        }
        if (!there) {
            edit_push(&a->edit, own, kube_json_copy(a->doc, item));
        }
    }
}

static bool runtime_concerns(const struct kube_admission *a)
{
    return a->operation == KUBE_OPERATION_CREATE && admit_is(a, KUBE_RES_POD);
}

void admit_runtime_mutate(struct kube_admission *a)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    yyjson_mut_val *class = runtime_concerns(a) ? runtime_class(a) : NULL;
    yyjson_mut_val *scheduling = kube_json_get(class, "scheduling");

    if (class == NULL) {
        return;
    }
    runtime_set_overhead(a, spec, kube_json_get(class, "overhead"));
    if (a->err == 0) {
        runtime_set_selector(a, spec, kube_json_get(scheduling, "nodeSelector"));
    }
    if (a->err == 0) {
        runtime_add_tolerations(a, spec, kube_json_get(scheduling, "tolerations"));
    }
}

void admit_runtime_validate(struct kube_admission *a)
{
    yyjson_mut_val *given = kube_json_get(kube_json_get(a->object, "spec"), "overhead");
    yyjson_mut_val *defined;

    if (!runtime_concerns(a) || kube_json_is_empty(given)) {
        return;
    }
    defined = kube_json_get(runtime_class(a), "overhead");
    if (a->err != 0) {
        return;
    }
    if (!kube_json_is_set(defined)) {
        admit_forbid(a, "pod rejected: Pod Overhead set without corresponding RuntimeClass defined "
                        "Overhead");
    } else if (!amounts_equal(given, kube_json_get(defined, "podFixed"))) {
        admit_forbid(a, "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined "
                        "Overhead");
    }
}
