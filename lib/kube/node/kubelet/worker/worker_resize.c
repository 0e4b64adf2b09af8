/* What a pod's status says about its generation, its resources and their resize. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "kube/node/kubelet/containers.h"
#include "kube/node/kubelet/resources/resources.h"
#include "kube/node/kubelet/worker/worker_int.h"
#include "kube/object/json/edit.h"
#include "kube/object/meta/object_meta.h"

/* Frees `text`. */
static void replace(struct kubelet_worker *w, char **shown, struct buf *text)
{
    buf_append_u8(text, 0);
    if (!text->failed && (*shown == NULL || strcmp(*shown, (const char *)text->data) != 0)) {
        worker_set_text(shown, (const char *)text->data);
        w->changed = true;
    }
    buf_fini(text);
}

static void write_member(const char *name, yyjson_mut_val *value, struct buf *to)
{
    buf_printf(to, "\"%s\":", name);
    if (value == NULL) {
        buf_append_str(to, "{}");
    } else if (kube_json_write(to, value) != 0) {
        to->failed = true;
    }
    buf_append_u8(to, ',');
}

static void
show(struct kubelet_worker *w, char **shown, yyjson_mut_val *allocated, yyjson_mut_val *actual)
{
    struct buf text;

    buf_init(&text);
    if (!kube_json_is_empty(allocated)) {
        write_member("allocatedResources", allocated, &text);
    }
    write_member("resources", actual, &text);
    replace(w, shown, &text);
}

static yyjson_mut_val *
totals(struct kube_edit *e, struct arena *arena, yyjson_mut_val *pod, const char *which)
{
    struct kube_amounts all = kube_amounts_of_pod(arena, pod, which, false);
    yyjson_mut_val *map = edit_new(e);

    for (size_t i = 0; i < all.n; i++) {
        struct kvs_view name = all.items[i].name;
        char text[KUBE_QUANTITY_TEXT_MAX];

        if (kube_amount_is_pod_level(name) &&
            (strcmp(which, "requests") == 0 || kubelet_pod_is_limited(pod, name.data))) {
            edit_map(e, map, name, view_make(text, kube_quantity_print(&all.items[i].value, text)));
        }
    }
    return map;
}

static void show_pod(struct kubelet_worker *w, yyjson_mut_val *allocated, yyjson_mut_val *actual)
{
    struct arena arena;
    yyjson_alc alc = kube_json_arena(&arena);
    struct kube_edit e = {0};
    yyjson_mut_val *resources;
    yyjson_mut_val *requests;

    arena_init(&arena, 0);
    e.doc = kube_json_new(&alc);
    resources = edit_new(&e);
    requests = totals(&e, &arena, allocated, "requests");
    edit_put(&e, resources, "limits", totals(&e, &arena, actual, "limits"));
    edit_put(&e, resources, "requests", totals(&e, &arena, actual, "requests"));
    if (!e.failed) {
        show(w, &w->resources, requests, resources);
    }
    arena_fini(&arena);
}

void kubelet_worker_show_resources(struct kubelet_worker *w,
                                   const struct kube_gates *gates,
                                   yyjson_mut_val *allocated,
                                   yyjson_mut_val *actual)
{
    struct kubelet_containers given = kubelet_containers(allocated);
    struct kubelet_containers running = kubelet_containers(actual);
    yyjson_mut_val *container;

    if (kube_gates_is_on(gates, KUBE_GATE_PodObservedGenerationTracking) &&
        w->generation != kube_meta_generation(allocated)) {
        w->generation = kube_meta_generation(allocated);
        w->changed = true;
    }
    if (!kube_gates_is_on(gates, KUBE_GATE_InPlacePodVerticalScaling)) {
        return;
    }
    for (size_t i = 0; i < w->n_containers && (container = kubelet_containers_next(&given)) != NULL;
         i++) {
        show(w, &w->containers[i].resources,
             kube_json_get(kube_json_get(container, "resources"), "requests"),
             kube_json_get(kubelet_containers_next(&running), "resources"));
    }
    if (kube_gates_is_on(gates, KUBE_GATE_InPlacePodLevelResourcesVerticalScaling)) {
        show_pod(w, allocated, actual);
    }
}

void kubelet_worker_show_health(struct kubelet_worker *w, size_t container, yyjson_mut_val *list)
{
    struct buf text;

    buf_init(&text);
    write_member("allocatedResourcesStatus", list, &text);
    replace(w, &worker_container(w, container)->health, &text);
}

bool kubelet_worker_show_resize(struct kubelet_worker *w,
                                enum kubelet_resize_stage stage,
                                const char *reason,
                                const char *message,
                                int64_t generation,
                                int64_t now_ms)
{
    struct kubelet_resize_condition *c;
    bool is_same;

    if (w->resize == NULL) {
        w->resize = kvs_calloc(KUBELET_RESIZE_STAGES, sizeof *w->resize);
        w->changed = true;
    }
    c = &w->resize[stage];
    is_same = reason == NULL || c->reason == NULL
                  ? reason == c->reason
                  : strcmp(reason, c->reason) == 0 && generation == c->generation;
    if (is_same) {
        return false;
    }
    *c = (struct kubelet_resize_condition){.reason = reason,
                                           .generation = generation,
                                           .since_ms = c->reason != NULL ? c->since_ms : now_ms};
    (void)snprintf(c->message, sizeof c->message, "%s", message);
    w->changed = true;
    return true;
}
