/* What a pod asks for: amounts of each resource over all of its containers. */
#include <string.h>

#include "base/view.h"
#include "kube/control/scheduler/config.h"
#include "kube/object/json/json.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/object/pod/amounts.h"

/* For scoring, a container without these requests counts as requesting 100m and 200Mi. */
static const struct kube_amount scoring_defaults[] = {
    {{"cpu", sizeof "cpu" - 1}, {.nano = 100000000}},
    {{"memory", sizeof "memory" - 1}, {.nano = (INT64_C(200) << 20) * 1000000000}},
};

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

static int requests_copy(struct sched *s, const struct kube_requests *r, struct sched_class *class)
{
    class->extras = arena_calloc(&class->arena, r->stated.n, sizeof *class->extras);
    if (r->stated.failed || r->with_defaults.failed || class->extras == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < r->stated.n; i++) {
        struct sched_extra one = {0};

        if (sched_resource_get(s, r->stated.items[i].name, &one.resource) != 0) {
            return KVS_E_NOMEM;
        }
        one.amount = sched_amount_of(one.resource, &r->stated.items[i].value);
        if (one.resource < SCHED_AMOUNT_COUNT) {
            class->request[one.resource] = one.amount;
            class->scored[one.resource] =
                sched_amount_of(one.resource, &r->with_defaults.items[i].value);
        } else if (one.amount > 0) {
            extra_add(s, class, one);
        }
    }
    return 0;
}

int sched_class_read_requests(struct sched *s, yyjson_mut_val *spec, struct sched_class *class)
{
    struct kube_requests requests;
    struct arena arena;
    int err;

    arena_init(&arena, 0);
    requests = kube_requests_read(&arena, spec, scoring_defaults, ARRAY_LEN(scoring_defaults));
    err = requests_copy(s, &requests, class);
    arena_fini(&arena);
    return err;
}
