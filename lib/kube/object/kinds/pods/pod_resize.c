/* The subresource resize: which changes it keeps, and which it allows. */
#include "kube/object/kinds/pods/pod_resources.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/amounts.h"
#include "kube/object/pod/qos.h"

static const char *const container_lists[] = {"containers", "initContainers"};
static const char *const amount_lists[] = {"requests", "limits"};

static bool is_same_name(yyjson_mut_val *a, yyjson_mut_val *b)
{
    return view_equal(pod_text(a, "name"), pod_text(b, "name"));
}

/* A list with other containers stays as it was sent, for validation to refuse. */
static void
prepare_list(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *old, const char *list)
{
    yyjson_mut_arr_iter sent = yyjson_mut_arr_iter_with(kube_json_get(spec, list));
    yyjson_mut_val *kept;

    if (sent.max == 0 || sent.max != yyjson_mut_arr_size(kube_json_get(old, list))) {
        return;
    }
    kept = kube_json_copy(e->doc, kube_json_get(old, list));
    JSON_EACH(container, kept) {
        yyjson_mut_val *from = yyjson_mut_arr_iter_next(&sent);

        if (!is_same_name(container, from)) {
            return;
        }
        edit_copy(e, container, "resources", kube_json_get(from, "resources"));
        edit_copy(e, container, "resizePolicy", kube_json_get(from, "resizePolicy"));
    }
    edit_put(e, spec, list, kept);
}

void pod_resize_prepare(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *old)
{
    for (size_t i = 0; i < ARRAY_LEN(container_lists); i++) {
        prepare_list(e, spec, old, container_lists[i]);
    }
    if (!kube_gates_is_on(e->change->gates, KUBE_GATE_InPlacePodLevelResourcesVerticalScaling)) {
        edit_copy(e, spec, "resources", kube_json_get(old, "resources"));
    }
}

/* --- amounts ---------------------------------------------------------------------------------- */

struct difference {
    bool removes[2]; /* by amount_lists */
    bool of_others;  /* than cpu and memory */
};

static bool is_resizable(struct kvs_view name)
{
    return view_equal_str(name, "cpu") || view_equal_str(name, "memory");
}

/* True if `b` lacks a resource of `a`. */
static bool
compare_amounts(const struct kube_amounts *a, const struct kube_amounts *b, struct difference *d)
{
    bool lacks = false;

    for (size_t i = 0; i < a->n; i++) {
        const struct kube_amount *other = kube_amounts_find(b, a->items[i].name);

        lacks = lacks || other == NULL;
        if (!is_resizable(a->items[i].name) &&
            (other == NULL || other->value.nano != a->items[i].value.nano)) {
            d->of_others = true;
        }
    }
    return lacks;
}

/* Of two containers, or two specs. */
static struct difference compare(const struct check *c, yyjson_mut_val *old)
{
    yyjson_mut_val *now = kube_json_get(c->object, "resources");
    yyjson_mut_val *before = kube_json_get(old, "resources");
    struct difference d = {.of_others = !check_equal(c, kube_json_get(now, "claims"),
                                                     kube_json_get(before, "claims"))};
    ARENA(arena);

    for (size_t i = 0; i < ARRAY_LEN(amount_lists); i++) {
        struct kube_amounts had = kube_amounts_read(&arena, kube_json_get(before, amount_lists[i]));
        struct kube_amounts has = kube_amounts_read(&arena, kube_json_get(now, amount_lists[i]));

        d.removes[i] = compare_amounts(&had, &has, &d);
        (void)compare_amounts(&has, &had, &d);
        c->errors->failed = c->errors->failed || had.failed || has.failed;
    }
    return d;
}

static void say_removed(const struct check *owner, struct difference d, const char *const why[2])
{
    struct kube_path path;
    struct check resources;

    check_enter(owner, "resources", &path, &resources);
    for (size_t i = 0; i < ARRAY_LEN(amount_lists); i++) {
        if (d.removes[i]) {
            check_forbid(&resources, amount_lists[i], why[i]);
        }
    }
}

static void check_pod_level(const struct check *spec, yyjson_mut_val *old)
{
    static const char *const why[] = {"pod-level resource requests cannot be removed",
                                      "pod-level resource limits cannot be removed"};
    struct difference d = compare(spec, old);

    if (!kube_json_is_set(kube_json_get(spec->object, "resources"))) {
        check_forbid(spec, "resources", "pod-level resources cannot be removed");
        return;
    }
    say_removed(spec, d, why);
    if (d.of_others) {
        kube_errors_forbidden(spec->errors, spec->path,
                              "only cpu and memory resources are mutable at pod-level");
    }
}

/* --- containers ------------------------------------------------------------------------------- */

/* Walks a list of the old spec along with the new one. */
struct pairs {
    const struct check *spec;
    yyjson_mut_arr_iter old;
    bool is_init;
    bool is_reordered;
};

/* False if the lists do not match. */
static bool
each_pair(const struct check *spec, yyjson_mut_val *old, bool is_init, check_item_fn *fn)
{
    const char *list = container_lists[is_init];
    struct pairs p = {.spec = spec,
                      .old = yyjson_mut_arr_iter_with(kube_json_get(old, list)),
                      .is_init = is_init};

    if (yyjson_mut_arr_size(kube_json_get(spec->object, list)) != p.old.max) {
        check_forbid(spec, list,
                     is_init ? "initContainers may not be added or removed on resize"
                             : "containers may not be added or removed on resize");
        return false;
    }
    check_each(spec, list, fn, &p);
    return !p.is_reordered;
}

static void check_order(const struct check *container, void *ctx)
{
    struct pairs *p = ctx;

    if (!is_same_name(container->object, yyjson_mut_arr_iter_next(&p->old))) {
        p->is_reordered = true;
        check_forbid(container, "name",
                     p->is_init ? "initContainers may not be renamed or reordered on resize"
                                : "containers may not be renamed or reordered on resize");
    }
}

static bool is_plain_init(const struct pairs *p, yyjson_mut_val *container)
{
    return p->is_init && !kube_json_is(container, "restartPolicy", "Always");
}

static bool may_resize(const struct pairs *p, yyjson_mut_val *container)
{
    return !is_plain_init(p, container) ||
           kube_gates_is_on(p->spec->change->gates,
                            KUBE_GATE_InPlacePodVerticalScalingInitContainers);
}

static void check_removals(const struct check *container, void *ctx)
{
    static const char *const why[] = {"resource requests cannot be removed",
                                      "resource limits cannot be removed"};
    struct pairs *p = ctx;
    yyjson_mut_val *old = yyjson_mut_arr_iter_next(&p->old);

    if (may_resize(p, old)) {
        say_removed(container, compare(container, old), why);
    }
}

static void check_no_restart(const struct check *policy, void *ctx)
{
    (void)ctx;
    if (kube_json_is(policy->object, "restartPolicy", "RestartContainer")) {
        kube_errors_forbidden(policy->errors, policy->path->parent->parent,
                              "non-sidecar init containers with a resize policy of "
                              "RestartContainer cannot be resized");
    }
}

static void check_changes(const struct check *c, void *ctx)
{
    struct pairs *p = ctx;
    yyjson_mut_val *old = yyjson_mut_arr_iter_next(&p->old);

    if (check_equal(c, c->object, old)) {
        return;
    }
    if (!may_resize(p, old)) {
        kube_errors_forbidden(c->errors, p->spec->path,
                              "resources for non-sidecar init containers are immutable");
    } else if (!compare(c, old).of_others &&
               check_equal(c, kube_json_get(c->object, "resizePolicy"),
                           kube_json_get(old, "resizePolicy"))) {
        if (is_plain_init(p, old)) {
            check_each(c, "resizePolicy", check_no_restart, NULL);
        }
    } else if (p->is_init && kube_gates_minor(c->change->gates) >= 36) {
        kube_errors_forbidden(
            c->errors, c->path,
            "only cpu and memory resources for init or sidecar containers are mutable");
    } else {
        kube_errors_forbidden(
            c->errors, p->spec->path,
            p->is_init ? "only cpu and memory resources for sidecar containers are mutable"
                       : "only cpu and memory resources are mutable");
    }
}

/* --- the pod ---------------------------------------------------------------------------------- */

/* A kubelet that can resize reports the resources of running containers. */
static bool node_can_resize(yyjson_mut_val *status)
{
    JSON_EACH(one, kube_json_get(status, "containerStatuses")) {
        if (kube_json_is_set(kube_json_get(kube_json_get(one, "state"), "running"))) {
            return kube_json_is_set(kube_json_get(one, "resources"));
        }
    }
    return true;
}

/* NULL if such a pod can be resized. */
static const char *refusal(const struct kube_gates *gates, yyjson_mut_val *pod)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");

    if (kube_pod_has_own_amounts(spec) &&
        !kube_gates_is_on(gates, KUBE_GATE_InPlacePodLevelResourcesVerticalScaling)) {
        return "pods with pod-level resources cannot be resized";
    }
    if (kube_json_get(kube_meta_annotations(pod), "kubernetes.io/config.mirror") != NULL) {
        return "static pods cannot be resized";
    }
    return kube_json_is(kube_json_get(spec, "os"), "name", "windows")
               ? "windows pods cannot be resized"
               : NULL;
}

void pod_resize_check(const struct check *spec, yyjson_mut_val *old_pod)
{
    const struct kube_path root = kube_path_root("");
    const char *why = refusal(spec->change->gates, old_pod);
    yyjson_mut_val *old = kube_json_get(old_pod, "spec");
    yyjson_mut_val *status = kube_json_get(old_pod, "status");
    struct kvs_view class = pod_text(status, "qosClass");
    bool skips_empty =
        kube_gates_is_on(spec->change->gates, KUBE_GATE_PodLevelResourcesFixKubeletQOSClass);
    bool in_order;

    if (why != NULL) {
        kube_errors_forbidden(spec->errors, &root, why);
        return;
    }
    if (!view_equal_str(class.len > 0 ? class : view_str(kube_pod_qos(old, skips_empty)),
                        kube_pod_qos(spec->object, skips_empty))) {
        pod_say_here(spec, kube_bad_string(class),
                     "Pod QOS Class may not change as a result of resizing");
    }
    if (!node_can_resize(status)) {
        kube_errors_forbidden(spec->errors, spec->path,
                              "Pod running on node without support for resize");
    }
    if (kube_pod_has_own_amounts(old) || kube_pod_has_own_amounts(spec->object)) {
        check_pod_level(spec, old);
    }
    in_order = each_pair(spec, old, false, check_order);
    if (each_pair(spec, old, true, check_order) && in_order) {
        (void)each_pair(spec, old, true, check_removals);
        (void)each_pair(spec, old, false, check_removals);
        (void)each_pair(spec, old, false, check_changes);
        (void)each_pair(spec, old, true, check_changes);
    }
}
