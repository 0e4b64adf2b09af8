/* What a pod asks for: amounts of each resource over all of its containers. */
#include <string.h>

#include "base/view.h"
#include "kube/control/scheduler/config.h"
#include "kube/object/json/json.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/object/pod/amounts.h"

/* What a container counts for when nodes are compared, if it says nothing itself. */
#define SCHED_DEFAULT_CPU    100
#define SCHED_DEFAULT_MEMORY ((int64_t)200 << 20)

static bool is_ignored(const struct sched *s, const struct sched_profile *p, uint32_t resource)
{
    struct kvs_view name = sched_resource_name(s, resource);
    const char *slash;

    if (p == NULL || !sched_resource_is_extended(name)) {
        return false;
    }
    slash = memchr(name.data, '/', name.len);
    return sched_texts_have(&s->config->unfitted, name) ||
           sched_texts_have(&p->ignored_resources, name) ||
           sched_texts_have(&p->ignored_groups,
                            view_make(name.data, (size_t)(slash - (const char *)name.data)));
}

static void extra_add(const struct sched *s, struct sched_class *class, struct sched_extra extra)
{
    size_t at = class->n_extras++;

    if (!is_ignored(s, class->profile, extra.resource)) {
        class->extras[at] = class->extras[class->n_fitted];
        at = class->n_fitted++;
    }
    class->extras[at] = extra;
}

static int requests_read(struct sched *s, const struct kube_amounts *sum, struct sched_class *class)
{
    class->extras = arena_calloc(&class->arena, sum->n, sizeof *class->extras);
    if (sum->failed || class->extras == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < sum->n; i++) {
        struct sched_extra one = {0};

        if (sched_resource_get(s, sum->items[i].name, &one.resource) != 0) {
            return KVS_E_NOMEM;
        }
        one.amount = sched_amount_of(one.resource, &sum->items[i].value);
        if (one.resource < SCHED_AMOUNT_COUNT) {
            class->request[one.resource] = one.amount;
        } else if (one.amount > 0) {
            extra_add(s, class, one);
        }
    }
    return 0;
}

static int scored_read(yyjson_mut_val *spec, struct arena *arena, struct sched_class *class)
{
    const struct kube_amount defaults[] = {
        {VIEW_LITERAL("cpu"), kube_quantity_make(SCHED_DEFAULT_CPU, -3, KUBE_QUANTITY_DECIMAL_SI)},
        {VIEW_LITERAL("memory"),
         kube_quantity_make(SCHED_DEFAULT_MEMORY, 0, KUBE_QUANTITY_BINARY_SI)},
    };
    struct kube_amounts sum = kube_amounts_requested(arena, spec, defaults, ARRAY_LEN(defaults));

    for (uint32_t i = 0; i < SCHED_AMOUNT_COUNT; i++) {
        const struct kube_amount *one = kube_amounts_find(&sum, view_str(sched_amount_names[i]));

        class->scored[i] = one == NULL ? 0 : sched_amount_of(i, &one->value);
    }
    return sum.failed ? KVS_E_NOMEM : 0;
}

int sched_class_read_requests(struct sched *s, yyjson_mut_val *spec, struct sched_class *class)
{
    struct kube_amounts sum;
    struct arena arena;
    int err;

    arena_init(&arena, 0);
    sum = kube_amounts_requested(&arena, spec, NULL, 0);
    err = requests_read(s, &sum, class);
    arena_reset(&arena);
    if (err == 0) {
        err = scored_read(spec, &arena, class);
    }
    arena_fini(&arena);
    return err;
}
