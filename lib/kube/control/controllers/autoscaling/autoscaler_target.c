/* The pods of an autoscaler's target, and what they use. */
#include "kube/control/controllers/autoscaling/autoscaler_int.h"
#include "kube/object/meta/object_meta.h"

/* The index of the pod with this name; n if there is none. */
static size_t find_pod(const struct autoscaler_pods *pods, struct kvs_view name)
{
    size_t low = 0;
    size_t high = pods->n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = view_compare(pods->items[middle]->name, name);

        if (order == 0) {
            return middle;
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    return pods->n;
}

yyjson_mut_val **autoscaler_by_pod(struct control_sync *s,
                                   const struct autoscaler_pods *pods,
                                   yyjson_mut_val *figures,
                                   const char *member)
{
    yyjson_mut_val **all = arena_calloc(s->arena, pods->n + 1, sizeof(yyjson_mut_val *));

    JSON_EACH(one, figures) {
        all[find_pod(pods, kube_json_get_str(kube_json_get(one, member), "name"))] = one;
    }
    all[pods->n] = NULL; /* this slot received pods outside the target */
    return all;
}

/* One response has the usage for all resource metrics. */
static void read_use(struct control_sync *s,
                     yyjson_mut_val *object,
                     const struct autoscaler_target *t,
                     struct autoscaler_pods *pods)
{
    JSON_EACH(metric, kube_json_get(kube_json_get(object, "spec"), "metrics")) {
        if (kube_json_is(metric, "type", "Resource") ||
            kube_json_is(metric, "type", "ContainerResource")) {
            struct autoscaler_figures figures = autoscaler_told(s, object, metric, t);

            pods->refusal = figures.refusal;
            pods->used = autoscaler_by_pod(s, pods, figures.items, "metadata");
            return;
        }
    }
}

void autoscaler_read_pods(struct control_sync *s,
                          yyjson_mut_val *object,
                          const struct autoscaler_target *t,
                          struct autoscaler_pods *ret_pods)
{
    const struct control_filter filter = {.namespace = kube_meta_namespace(object),
                                          .selector = &t->selector};
    struct autoscaler_pods pods = {0};

    pods.n = control_find(s, "pods", &filter, &pods.items);
    pods.objects = arena_calloc(s->arena, pods.n + 1, sizeof(yyjson_mut_val *));
    for (size_t i = 0; i < pods.n; i++) {
        pods.objects[i] = control_read(s, pods.items[i]);
    }
    read_use(s, object, t, &pods);
    *ret_pods = pods;
}
