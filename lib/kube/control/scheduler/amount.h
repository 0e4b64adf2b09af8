/* Amounts of resources, as pods ask for them and nodes have them. */
#ifndef KUBE_SCHED_AMOUNT_H
#define KUBE_SCHED_AMOUNT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "kvstore/types.h"

struct kube_quantity;
struct sched;

enum { SCHED_CPU, SCHED_MEMORY, SCHED_STORAGE, SCHED_AMOUNT_COUNT };

extern const char *const sched_amount_names[SCHED_AMOUNT_COUNT];

/* Anything but processors (thousandths), memory and ephemeral storage (bytes). */
struct sched_extra {
    uint32_t resource; /* index in sched.resources */
    int64_t amount;    /* asked for; of a node: allocatable */
    int64_t used;      /* of a node */
};

struct sched_port {
    struct kvs_view ip; /* "0.0.0.0": all */
    uint32_t number;    /* port and protocol */
};

/* The number of a resource: processors, memory and storage have fixed ones, others from
 * SCHED_AMOUNT_COUNT on. KVS_E_NOMEM. */
KVS_MUST_USE int sched_resource_get(struct sched *s, struct kvs_view name, uint32_t *ret_resource);
struct kvs_view sched_resource_name(const struct sched *s, uint32_t resource);

/* Such as example.com/gpu: with a domain that is not Kubernetes' own. */
bool sched_resource_is_extended(struct kvs_view name);

/* More than any machine has, and little enough for sums and percentages of it to be numbers. */
#define SCHED_AMOUNT_MAX ((int64_t)1 << 50)

/* Millicores for CPU, otherwise whole units; rounded up and limited to 0..SCHED_AMOUNT_MAX. */
int64_t sched_amount_of(uint32_t resource, const struct kube_quantity *q);

/* The same for a text; 0 if it is not a quantity. */
int64_t sched_amount(uint32_t resource, struct kvs_view text);

#endif
