/* Priority: the number behind the name of a pod's priority class. There is at most one class for
 * pods that name none, and those of the cluster's own parts stay. */
#include "base/attr.h"
#include "kube/access/admission/admission_int.h"
#include "kube/object/meta/object_meta.h"
#include <string.h>

/* Of several, which only a race can make, the lowest. NULL: none. */
static yyjson_mut_val *priority_default_class(struct kube_admission *a)
{
    yyjson_mut_val *found = NULL;
    struct admit_walk walk;
    const struct kube_item *item;

    admit_walk_begin(a, KUBE_RES_PRIORITY_CLASS, view_str(""), &walk);
    while ((item = admit_walk_next(&walk)) != NULL) {
        static const char name[] = "globalDefault";
        struct kvs_view text = kube_item_json(item);
        yyjson_mut_val *class = memmem(text.data, text.len, name, sizeof name - 1) != NULL
                                    ? admit_parse(a, item)
                                    : NULL;

        if (kube_json_get_bool(class, name) &&
            (found == NULL ||
             kube_json_get_int(class, "value", 0) < kube_json_get_int(found, "value", 0))) {
            found = class;
        }
    }
    return found;
}

/* --- pods ------------------------------------------------------------------------------------- */

static yyjson_mut_val *priority_class_of(struct kube_admission *a, yyjson_mut_val *spec)
{
    struct kvs_view name = kube_json_get_str(spec, "priorityClassName");
    yyjson_mut_val *class;

    if (name.len == 0) {
        class = priority_default_class(a);
        if (class != NULL) {
            edit_text(&a->edit, spec, "priorityClassName", kube_meta_name(class));
        }
        return class;
    }
    class = admit_find(a, KUBE_RES_PRIORITY_CLASS, view_str(""), name);
    if (class == NULL && !a->edit.failed) {
        admit_forbid_stale(a, "no PriorityClass with name %s was found", admit_text(a, name));
    }
    return class;
}

/* A client that says the number has to be right about it. */
static void priority_set(struct kube_admission *a, yyjson_mut_val *spec, int64_t priority)
{
    yyjson_mut_val *given = kube_json_get(spec, "priority");

    if (yyjson_mut_is_int(given) && yyjson_mut_get_sint(given) != priority) {
        admit_forbid(
            a,
            "the integer value of priority (%lld) must not be provided in pod spec; "
            "priority admission controller computed %lld from the given PriorityClass name",
            (long long)yyjson_mut_get_sint(given), (long long)priority);
        return;
    }
    edit_put(&a->edit, spec, "priority", yyjson_mut_sint(a->doc, priority));
}

static void priority_set_policy(struct kube_admission *a, yyjson_mut_val *spec, const char *policy)
{
    struct kvs_view given = kube_json_get_str(spec, "preemptionPolicy");

    if (kube_json_is_set(kube_json_get(spec, "preemptionPolicy")) &&
        !view_equal_str(given, policy)) {
        admit_forbid(a,
                     "the string value of PreemptionPolicy (%s) must not be provided in pod spec; "
                     "priority admission controller computed %s from the given PriorityClass name",
                     admit_text(a, given), policy);
        return;
    }
    edit_text(&a->edit, spec, "preemptionPolicy", view_str(policy));
}

static void priority_admit(struct kube_admission *a, yyjson_mut_val *spec)
{
    yyjson_mut_val *class = priority_class_of(a, spec);
    const char *policy = admit_member(a, class, "preemptionPolicy");

    if (a->err == 0) {
        priority_set(a, spec, kube_json_get_int(class, "value", 0));
    }
    if (a->err == 0) {
        priority_set_policy(a, spec, policy[0] == '\0' ? "PreemptLowerPriority" : policy);
    }
}

/* A client that does not know the fields leaves them out when it updates. */
static void priority_keep(struct kube_admission *a, yyjson_mut_val *spec, const char *name)
{
    yyjson_mut_val *before = kube_json_get(kube_json_get(a->old, "spec"), name);

    if (!kube_json_is_set(kube_json_get(spec, name)) && kube_json_is_set(before)) {
        edit_copy(&a->edit, spec, name, before);
    }
}

/* Those of the cluster's own parts. */
static void class_keep(struct kube_admission *a)
{
    static const char *const kept[] = {"system-cluster-critical", "system-node-critical"};

    for (size_t i = 0; i < ARRAY_LEN(kept); i++) {
        if (view_equal_str(a->route->name, kept[i])) {
            admit_forbid(a, "this is a system priority class and cannot be deleted");
            return;
        }
    }
}

void admit_priority_mutate(struct kube_admission *a)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");

    if (a->operation == KUBE_OPERATION_DELETE && admit_is(a, KUBE_RES_PRIORITY_CLASS)) {
        class_keep(a);
    }
    if (!admit_is(a, KUBE_RES_POD)) {
        return;
    }
    if (a->operation == KUBE_OPERATION_CREATE) {
        priority_admit(a, spec);
    } else if (a->operation == KUBE_OPERATION_UPDATE && spec != NULL) {
        priority_keep(a, spec, "priority");
        priority_keep(a, spec, "preemptionPolicy");
    }
}

/* --- classes ---------------------------------------------------------------------------------- */

void admit_priority_validate(struct kube_admission *a)
{
    yyjson_mut_val *other;

    if (!admit_is(a, KUBE_RES_PRIORITY_CLASS) || !kube_json_get_bool(a->object, "globalDefault")) {
        return;
    }
    other = priority_default_class(a);
    if (other != NULL && (a->operation == KUBE_OPERATION_CREATE ||
                          !view_equal(kube_meta_name(other), kube_meta_name(a->object)))) {
        admit_forbid_stale(a,
                           "PriorityClass %s is already marked as default. Only one default can "
                           "exist",
                           admit_text(a, kube_meta_name(other)));
    }
}
