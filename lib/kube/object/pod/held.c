#include "kube/object/pod/held.h"

#include "kube/object/json/edit.h"
#include "kube/object/json/list_index.h"
#include "kube/object/json/lists.h"
#include "kube/object/pod/amounts.h"

enum source { GREATEST, WANTED, ALLOCATED, ACTUAL, SOURCES };
enum { REQUESTS = 2, AMOUNTS = 4 };

static const struct {
    const char *list;
    const char *name;
} amounts[AMOUNTS] = {
    {"requests", "cpu"}, {"requests", "memory"}, {"limits", "cpu"}, {"limits", "memory"}};

struct holding {
    struct kube_edit edit; /* without a document, differences are only detected */
    enum source sources[AMOUNTS]; /* for containers */
    bool by_totals;
    bool is_infeasible;
    bool differs;
};

static bool is_infeasible(yyjson_mut_val *status)
{
    yyjson_mut_val *condition = kube_json_list_find(kube_json_get(status, "conditions"), "type",
                                                    view_str("PodResizePending"));

    return kube_json_is(condition, "reason", "Infeasible");
}

static yyjson_mut_val *greater(yyjson_mut_val *a, yyjson_mut_val *b)
{
    struct kube_quantity x;
    struct kube_quantity y;

    if (b == NULL || view_equal(kube_json_str(a), kube_json_str(b)) ||
        kube_quantity_parse(kube_json_str(b), &y, NULL) != 0) {
        return a;
    }
    return a != NULL && kube_quantity_parse(kube_json_str(a), &x, NULL) == 0 && x.nano >= y.nano
               ? a
               : b;
}

/* `owner` is a container or the pod's spec. A resize cannot remove an amount, so those that it
 * lacks need no look. */
static void hold(struct holding *h, yyjson_mut_val *owner, yyjson_mut_val *status, bool by_totals)
{
    yyjson_mut_val *resources = kube_json_get(status, "resources");

    for (size_t i = 0; (resources != NULL || by_totals) && i < AMOUNTS; i++) {
        const char *name = amounts[i].name;
        yyjson_mut_val *list = kube_json_get(kube_json_get(owner, "resources"), amounts[i].list);
        yyjson_mut_val *allocated =
            i < REQUESTS ? kube_json_get(status, "allocatedResources") : NULL;
        yyjson_mut_val *actual = kube_json_get(resources, amounts[i].list);
        yyjson_mut_val *wanted = kube_json_get(list, name);
        yyjson_mut_val *from[SOURCES] = {[WANTED] = h->is_infeasible ? NULL : wanted};
        yyjson_mut_val *held;

        from[ALLOCATED] = allocated != NULL ? kube_json_get(allocated, name) : from[WANTED];
        from[ACTUAL] = actual != NULL ? kube_json_get(actual, name) : from[ALLOCATED];
        from[GREATEST] = greater(from[WANTED], greater(from[ACTUAL], from[ALLOCATED]));
        held = from[by_totals ? h->sources[i] : GREATEST];
        if (wanted == NULL || held == wanted) {
            continue;
        }
        h->differs = true;
        if (h->edit.doc != NULL) {
            edit_copy(&h->edit, list, name, held);
        }
    }
}

static void hold_containers(struct holding *h, yyjson_mut_val *containers, yyjson_mut_val *statuses)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(containers);
    struct kube_list_index by_name;
    yyjson_mut_val *container;

    kube_list_index_init(&by_name, statuses, "name");
    while (statuses != NULL && (container = yyjson_mut_arr_iter_next(&it)) != NULL) {
        hold(h, container, kube_list_index_find(&by_name, container), h->by_totals);
    }
    kube_list_index_fini(&by_name);
}

static void hold_pod(struct holding *h, yyjson_mut_val *spec, yyjson_mut_val *status)
{
    hold(h, spec, status, false);
    hold_containers(h, kube_json_get(spec, "containers"),
                    kube_json_get(status, "containerStatuses"));
    hold_containers(h, kube_json_get(spec, "initContainers"),
                    kube_json_get(status, "initContainerStatuses"));
}

static yyjson_mut_val *hold_copy(struct holding *h, yyjson_mut_val *pod)
{
    yyjson_mut_val *copy = h->edit.doc != NULL ? kube_json_copy(h->edit.doc, pod) : NULL;

    h->edit.failed = h->edit.failed || copy == NULL;
    hold_pod(h, kube_json_get(copy, "spec"), kube_json_get(pod, "status"));
    return copy;
}

/* Each amount comes from the source with the greatest total. */
static void choose_sources(struct holding *h, struct arena *arena, yyjson_mut_val *pod)
{
    struct kube_quantity most[AMOUNTS] = {0};

    for (enum source source = WANTED; source < SOURCES; source++) {
        struct holding trial = *h;
        yyjson_mut_val *spec;

        for (size_t i = 0; i < AMOUNTS; i++) {
            trial.sources[i] = source;
        }
        spec = kube_json_get(hold_copy(&trial, pod), "spec");
        for (size_t i = 0; i < AMOUNTS; i++) {
            struct kube_amounts all = kube_amounts_of_containers(arena, spec, amounts[i].list);
            const struct kube_amount *total = kube_amounts_find(&all, view_str(amounts[i].name));

            h->edit.failed = h->edit.failed || trial.edit.failed || all.failed;
            if (total != NULL && total->value.nano > most[i].nano) {
                most[i] = total->value;
                h->sources[i] = source;
            }
        }
    }
}

yyjson_mut_val *kube_pod_as_held(struct arena *arena, yyjson_mut_val *pod, unsigned minor)
{
    yyjson_mut_val *status = kube_json_get(pod, "status");
    struct holding h = {.by_totals = minor >= 37, .is_infeasible = is_infeasible(status)};
    yyjson_alc alc = kube_json_arena(arena);

    hold_pod(&h, kube_json_get(pod, "spec"), status);
    if (!h.differs) {
        return pod;
    }
    h.edit.doc = kube_json_new(&alc);
    if (h.by_totals) {
        choose_sources(&h, arena, pod);
    }
    pod = hold_copy(&h, pod);
    return h.edit.failed ? NULL : pod;
}
