#include "kube/control/scheduler/amount.h"

#include <string.h>

#include "base/view.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/object/text/quantity.h"

const char *const sched_amount_names[SCHED_AMOUNT_COUNT] = {
    [SCHED_CPU] = "cpu", [SCHED_MEMORY] = "memory", [SCHED_STORAGE] = "ephemeral-storage"};

bool sched_resource_is_extended(struct kvs_view name)
{
    static const char own[] = "kubernetes.io/";

    return name.len > 0 && memchr(name.data, '/', name.len) != NULL &&
           memmem(name.data, name.len, own, sizeof own - 1) == NULL;
}

int sched_resource_get(struct sched *s, struct kvs_view name, uint32_t *ret_resource)
{
    char *copy;

    for (uint32_t i = 0; i < SCHED_AMOUNT_COUNT; i++) {
        if (view_equal_str(name, sched_amount_names[i])) {
            *ret_resource = i;
            return 0;
        }
    }
    for (uint32_t i = 0; i < s->resources.count; i++) {
        if (view_equal_str(name, s->resources.at[i])) {
            *ret_resource = SCHED_AMOUNT_COUNT + i;
            return 0;
        }
    }
    copy = kvs_strndup(name.len > 0 ? name.data : "", name.len);
    if (copy == NULL || pointers_add(&s->resources, copy) != 0) {
        kvs_free(copy);
        return KVS_E_NOMEM;
    }
    *ret_resource = SCHED_AMOUNT_COUNT + s->resources.count - 1;
    return 0;
}

struct kvs_view sched_resource_name(const struct sched *s, uint32_t resource)
{
    return view_str(s->resources.at[resource - SCHED_AMOUNT_COUNT]);
}

int64_t sched_amount_of(uint32_t resource, const struct kube_quantity *q)
{
    int64_t amount = resource == SCHED_CPU ? kube_quantity_milli(q) : kube_quantity_value(q);

    if (amount < 0) {
        return 0;
    }
    return amount > SCHED_AMOUNT_MAX ? SCHED_AMOUNT_MAX : amount;
}

int64_t sched_amount(uint32_t resource, struct kvs_view text)
{
    struct kube_quantity q;

    return kube_quantity_parse(text, &q, NULL) == 0 ? sched_amount_of(resource, &q) : 0;
}
