#include "kube/object/kinds/pods/pod_resources.h"

#include <stdio.h>

#include "kube/object/pod/amounts.h"

static bool is_pages(struct kvs_view name)
{
    return view_starts_with(name, "hugepages-");
}

/* --- defaults --------------------------------------------------------------------------------- */

/* Adds the pod-level amounts of `from` that `which` lacks: either huge pages or the others. */
static void fill(struct kube_edit *e,
                 yyjson_mut_val *resources,
                 const char *which,
                 struct kube_amounts from,
                 bool pages)
{
    struct kube_amounts has = kube_amounts_read(from.arena, kube_json_get(resources, which));
    struct kube_amounts requests =
        kube_amounts_read(from.arena, kube_json_get(resources, "requests"));

    e->failed = e->failed || from.failed || has.failed || requests.failed;
    for (size_t i = 0; i < from.n && !e->failed; i++) {
        struct kvs_view name = from.items[i].name;
        char text[KUBE_QUANTITY_TEXT_MAX];

        if (kube_amount_is_pod_level(name) && is_pages(name) == pages &&
            kube_amounts_find(&has, name) == NULL && kube_amounts_find(&requests, name) == NULL) {
            (void)kube_quantity_print(&from.items[i].value, text);
            e->failed = !yyjson_mut_obj_add(edit_object(e, resources, which),
                                            yyjson_mut_strncpy(e->doc, name.data, name.len),
                                            yyjson_mut_strcpy(e->doc, text));
        }
    }
}

static bool all_have_limit(yyjson_mut_val *spec, struct kvs_view name)
{
    static const char *const lists[] = {"containers", "initContainers", "ephemeralContainers"};

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        JSON_EACH(container, kube_json_get(spec, lists[i])) {
            yyjson_mut_val *limits = kube_json_get(kube_json_get(container, "resources"), "limits");

            if (kube_json_get_view(limits, name) == NULL) {
                return false;
            }
        }
    }
    return true;
}

/* A request without a limit gets the containers' total, or itself if that is more. */
static void fill_limits(struct kube_edit *e, yyjson_mut_val *spec, struct arena *arena)
{
    enum { NAMES_MAX = 64 }; /* each costs a search in every container, and no machine has more */
    yyjson_mut_val *resources = kube_json_get(spec, "resources");
    struct kube_amounts requests = kube_amounts_read(arena, kube_json_get(resources, "requests"));
    struct kube_amounts sums = kube_amounts_of_containers(arena, spec, "limits");

    e->failed = e->failed || requests.failed || sums.failed;
    for (size_t i = 0; i < requests.n && i < NAMES_MAX && !e->failed; i++) {
        const struct kube_amount *own = &requests.items[i];
        const struct kube_amount *sum = kube_amounts_find(&sums, own->name);
        char text[KUBE_QUANTITY_TEXT_MAX];

        if (sum != NULL && kube_amount_is_pod_level(own->name) && all_have_limit(spec, own->name) &&
            kube_json_get_view(kube_json_get(resources, "limits"), own->name) == NULL) {
            (void)kube_quantity_print(&(own->value.nano > sum->value.nano ? own : sum)->value,
                                      text);
            edit_map(e, edit_object(e, resources, "limits"), own->name, view_str(text));
        }
    }
}

static bool defaults_late(const struct kube_edit *e)
{
    return kube_gates_is_on(e->change->gates, KUBE_GATE_PodLevelResourcesFixDefaulting);
}

static void fill_all(struct kube_edit *e, yyjson_mut_val *spec)
{
    yyjson_mut_val *resources = kube_json_get(spec, "resources");
    struct kube_amounts limits;
    ARENA(arena);

    if (!kube_pod_has_own_amounts(spec) ||
        !kube_gates_is_on(e->change->gates, KUBE_GATE_PodLevelResources)) {
        return;
    }
    fill(e, resources, "limits", kube_amounts_of_containers(&arena, spec, "limits"), true);
    limits = kube_amounts_read(&arena, kube_json_get(resources, "limits"));
    if (limits.n > 0 || defaults_late(e)) {
        fill(e, resources, "requests", kube_amounts_of_containers(&arena, spec, "requests"), false);
    }
    fill(e, resources, "requests", limits, false);
    fill(e, resources, "requests", limits, true);
    if (defaults_late(e)) {
        fill_limits(e, spec, &arena);
    }
}

void pod_level_default(struct kube_edit *e, yyjson_mut_val *spec)
{
    if (!defaults_late(e)) {
        fill_all(e, spec);
    }
}

void pod_level_prepare(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *old)
{
    if (!defaults_late(e)) {
        return;
    }
    if (!kube_json_is_set(kube_json_get(spec, "resources")) &&
        kube_json_is_set(kube_json_get(old, "resources"))) {
        edit_copy(e, spec, "resources", kube_json_get(old, "resources")); /* old clients drop it */
    }
    if (old == NULL || e->change->sub == KUBE_SUB_RESIZE) {
        fill_all(e, spec);
    }
}

/* --- validation ------------------------------------------------------------------------------- */

static void say_amount(const struct check *c,
                       const struct kube_path *path,
                       const struct kube_amount *bad,
                       const char *rule,
                       const struct kube_amount *bound)
{
    char texts[2][KUBE_QUANTITY_TEXT_MAX];
    char why[160];

    (void)kube_quantity_print(&bad->value, texts[0]);
    (void)kube_quantity_print(&bound->value, texts[1]);
    (void)snprintf(why, sizeof why, "must be %s of %s", rule, texts[1]);
    kube_errors_invalid(c->errors, path, kube_bad_string(view_str(texts[0])), why);
}

/* Of the limits only those of huge pages count; the others can be overcommitted. */
static void
check_sum(const struct check *resources, yyjson_mut_val *spec, bool of_limits, struct arena *arena)
{
    const char *which = of_limits ? "limits" : "requests";
    struct kube_amounts own = kube_amounts_read(arena, kube_json_get(resources->object, which));
    struct kube_amounts sums = kube_amounts_of_containers(arena, spec, which);
    struct kube_path list = kube_path_child(resources->path, which);

    resources->errors->failed = resources->errors->failed || own.failed || sums.failed;
    for (size_t i = 0; i < own.n; i++) {
        const struct kube_amount *sum = kube_amounts_find(&sums, own.items[i].name);
        struct kube_path path = kube_path_key(&list, own.items[i].name);

        if (sum != NULL && sum->value.nano > own.items[i].value.nano &&
            (!of_limits || is_pages(sum->name))) {
            say_amount(resources, &path, &own.items[i],
                       of_limits ? "greater than or equal to aggregate container limits"
                                 : "greater than or equal to aggregate container requests",
                       sum);
        }
    }
}

static void check_container_limits(const struct check *container, void *ctx)
{
    const struct kube_amounts *of_pod = ctx;
    struct kube_amounts own = kube_amounts_read(
        of_pod->arena, kube_json_get(kube_json_get(container->object, "resources"), "limits"));

    container->errors->failed = container->errors->failed || own.failed || of_pod->failed;
    for (size_t i = 0; i < own.n; i++) {
        const struct kube_amount *most = kube_amounts_find(of_pod, own.items[i].name);
        struct kube_path key = kube_path_key(container->path, own.items[i].name);
        struct kube_path path = kube_path_child(&key, "limits");

        if (most != NULL && own.items[i].value.nano > most->value.nano) {
            say_amount(container, &path, &own.items[i], "less than or equal to pod limits", most);
        }
    }
}

void pod_level_check(const struct pod_rules *rules)
{
    struct check spec = *rules->spec;
    struct kube_amounts limits;
    struct check resources;
    struct kube_path path;
    ARENA(arena);

    if (!kube_json_is_set(kube_json_get(spec.object, "resources"))) {
        return;
    }
    if (kube_json_is(kube_json_get(spec.object, "os"), "name", "windows")) {
        check_forbid(&spec, "resources", "may not be set for a windows pod");
        return;
    }
    check_enter(&spec, "resources", &path, &resources);
    if (kube_json_is_set(kube_json_get(resources.object, "claims"))) {
        check_forbid(&resources, "claims", "claims may not be set for Resources at pod-level");
    }
    pod_check_resources(&resources, rules);
    check_sum(&resources, spec.object, false, &arena);
    check_sum(&resources, spec.object, true, &arena);
    limits = kube_amounts_read(&arena, kube_json_get(resources.object, "limits"));
    spec.path = &path; /* Kubernetes reports these as spec.resources.containers */
    check_each(&spec, "containers", check_container_limits, &limits);
}
