/* Eviction order and eviction messages. */
#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/node/kubelet/containers.h"
#include "kube/node/kubelet/resources/eviction.h"
#include "kube/object/pod/amounts.h"

/* --- disk usage of a pod ---------------------------------------------------------------------- */

struct use {
    uint64_t bytes;
    uint64_t inodes;
};

static void use_add(struct use *sum, const struct kubelet_disk *disk)
{
    sum->bytes += disk->used_bytes;
    sum->inodes += disk->inodes_used;
}

/* True if the volume counts as the pod's local ephemeral storage. */
static bool is_ephemeral(yyjson_mut_val *pod, const struct kubelet_volume_usage *usage)
{
    JSON_EACH(volume, kube_json_get(kube_json_get(pod, "spec"), "volumes")) {
        if (kube_json_is(volume, "name", usage->name)) {
            return !usage->is_elsewhere && !kube_json_is_set(kube_json_get(volume, "ephemeral")) &&
                   !kube_json_is_set(kube_json_get(volume, "persistentVolumeClaim"));
        }
    }
    return false;
}

/* `written`: count writable layers; `kept`: count logs, volumes and /etc/hosts. */
static struct use use_of(const struct kubelet_candidate *c, bool written, bool kept)
{
    struct use sum = {0};

    for (size_t i = 0; i < c->usage->n_containers; i++) {
        const struct kubelet_container_usage *container = &c->usage->containers[i];

        if (written) {
            use_add(&sum, &container->written);
        }
        if (kept) {
            use_add(&sum, &container->logs);
        }
    }
    if (kept) {
        use_add(&sum, &c->usage->hosts);
    }
    for (size_t i = 0; i < c->usage->n_volumes && kept; i++) {
        if (is_ephemeral(c->pod, &c->usage->volumes[i])) {
            use_add(&sum, &c->usage->volumes[i].disk);
        }
    }
    return sum;
}

/* --- order ------------------------------------------------------------------------------------ */

struct rank {
    struct kubelet_candidate candidate;
    bool unknown;
    bool exceeds;
    int64_t priority;
    int64_t excess; /* over what was requested */
    size_t order;
};

static int rank_compare(const void *a, const void *b)
{
    const struct rank *x = a;
    const struct rank *y = b;

    if (x->unknown != y->unknown) {
        return x->unknown ? -1 : 1;
    }
    if (x->exceeds != y->exceeds) {
        return x->exceeds ? -1 : 1;
    }
    if (x->priority != y->priority) {
        return x->priority < y->priority ? -1 : 1;
    }
    if (x->excess != y->excess) {
        return x->excess > y->excess ? -1 : 1;
    }
    return x->order < y->order ? -1 : 1;
}

static int64_t requested(yyjson_mut_val *pod, const char *resource, struct arena *arena)
{
    struct kube_amounts all = kube_amounts_of_pod(arena, pod, "requests", true);
    const struct kube_amount *found = kube_amounts_find(&all, view_str(resource));

    return found != NULL ? kube_quantity_value(&found->value) : 0;
}

static int64_t used(const struct kubelet_candidate *c, enum kubelet_signal signal, bool own_disk)
{
    struct use use;

    if (signal == KUBELET_MEMORY_AVAILABLE) {
        return (int64_t)c->usage->usage.working_bytes;
    }
    if (signal == KUBELET_PID_AVAILABLE) {
        return (int64_t)c->processes;
    }
    if (signal == KUBELET_IMAGEFS_AVAILABLE || signal == KUBELET_IMAGEFS_INODES) {
        use = use_of(c, true, !own_disk);
    } else {
        use = use_of(c, !own_disk, true);
    }
    return (int64_t)(strcmp(kubelet_signal_resource(signal), "inodes") == 0 ? use.inodes
                                                                            : use.bytes);
}

static struct rank rank_of(const struct kubelet_candidate *c,
                           enum kubelet_signal signal,
                           bool own_disk,
                           struct arena *arena)
{
    struct rank r = {.candidate = *c,
                     .unknown = c->usage == NULL ||
                                (signal == KUBELET_MEMORY_AVAILABLE && c->usage->usage.is_absent),
                     .priority = kube_json_get_int(kube_json_get(c->pod, "spec"), "priority", 0)};

    if (!r.unknown) {
        r.excess =
            used(c, signal, own_disk) - requested(c->pod, kubelet_signal_resource(signal), arena);
        /* Pods cannot request PIDs, so priority comes first. */
        r.exceeds = r.excess > 0 && signal != KUBELET_PID_AVAILABLE;
    }
    return r;
}

void kubelet_eviction_rank(struct kubelet_candidate *candidates,
                           size_t n,
                           enum kubelet_signal signal,
                           bool own_image_disk)
{
    ARENA(arena);
    struct rank *ranks;

    ranks = arena_calloc(&arena, n, sizeof *ranks);
    for (size_t i = 0; i < n; i++) {
        ranks[i] = rank_of(&candidates[i], signal, own_image_disk, &arena);
        ranks[i].order = i;
    }
    if (n > 1) {
        qsort(ranks, n, sizeof *ranks, rank_compare);
    }
    for (size_t i = 0; i < n; i++) {
        candidates[i] = ranks[i].candidate;
    }
}

/* --- messages --------------------------------------------------------------------------------- */

static void write_amount(int64_t amount, bool bytes, struct buf *to)
{
    const struct kube_quantity q =
        kube_quantity_make(amount, 0, bytes ? KUBE_QUANTITY_BINARY_SI : KUBE_QUANTITY_DECIMAL_SI);

    kube_amount_print(&q, to);
}

static yyjson_mut_val *container_named(yyjson_mut_val *pod, const char *name)
{
    struct kubelet_containers all = kubelet_containers(pod);
    yyjson_mut_val *container;

    while ((container = kubelet_containers_next(&all)) != NULL) {
        if (kube_json_is(container, "name", name)) {
            break;
        }
    }
    return container;
}

/* Zero if it is not set. */
static struct kube_quantity
amount_in(yyjson_mut_val *container, const char *which, const char *resource)
{
    yyjson_mut_val *amounts = kube_json_get(kube_json_get(container, "resources"), which);
    struct kube_quantity amount;

    return kube_quantity_parse(kube_json_get_str(amounts, resource), &amount, NULL) == 0
               ? amount
               : kube_quantity_make(0, 0, KUBE_QUANTITY_DECIMAL_SI);
}

static void write_container(yyjson_mut_val *pod,
                            const struct kubelet_container_usage *c,
                            const char *resource,
                            struct buf *to)
{
    int64_t bytes = strcmp(resource, "memory") == 0
                        ? (int64_t)c->usage.working_bytes
                        : (int64_t)(c->written.used_bytes + c->logs.used_bytes);
    struct kube_quantity request = amount_in(container_named(pod, c->name), "requests", resource);

    if (bytes > kube_quantity_value(&request)) {
        buf_printf(to, "Container %s was using ", c->name);
        write_amount(bytes, true, to);
        buf_append_str(to, ", request is ");
        kube_amount_print(&request, to);
        buf_printf(to, ", has larger consumption of %s. ", resource);
    }
}

void kubelet_eviction_message(const struct kubelet_candidate *candidate,
                              const struct kubelet_threshold *threshold,
                              const struct kubelet_observation *observed,
                              struct buf *to)
{
    const char *resource = kubelet_signal_resource(threshold->signal);
    const struct kubelet_observation *o = &observed[threshold->signal];
    bool bytes = strcmp(resource, "memory") == 0 || strcmp(resource, "ephemeral-storage") == 0;

    buf_printf(to, "The node was low on resource: %s. Threshold quantity: ", resource);
    write_amount(kubelet_part_of(&threshold->least, o->capacity), bytes, to);
    buf_append_str(to, ", available: ");
    write_amount(o->available, bytes, to);
    buf_append_str(to, ". ");
    for (size_t i = 0; bytes && candidate->usage != NULL && i < candidate->usage->n_containers;
         i++) {
        write_container(candidate->pod, &candidate->usage->containers[i], resource, to);
    }
}

/* --- limits ----------------------------------------------------------------------------------- */

static struct kube_quantity size_limit(yyjson_mut_val *volume)
{
    struct kvs_view text = kube_json_get_str(kube_json_get(volume, "emptyDir"), "sizeLimit");
    struct kube_quantity limit;

    return kube_quantity_parse(text, &limit, NULL) == 0
               ? limit
               : kube_quantity_make(0, 0, KUBE_QUANTITY_DECIMAL_SI);
}

static bool exceeds_volume(const struct kubelet_candidate *c, struct buf *to)
{
    JSON_EACH(volume, kube_json_get(kube_json_get(c->pod, "spec"), "volumes")) {
        struct kube_quantity limit = size_limit(volume);

        for (size_t i = 0; i < c->usage->n_volumes && limit.nano > 0; i++) {
            const struct kubelet_volume_usage *v = &c->usage->volumes[i];

            if (kube_json_is(volume, "name", v->name) &&
                (int64_t)v->disk.used_bytes > kube_quantity_value(&limit)) {
                buf_printf(to, "Usage of EmptyDir volume \"%s\" exceeds the limit \"", v->name);
                kube_amount_print(&limit, to);
                buf_append_str(to, "\". ");
                return true;
            }
        }
    }
    return false;
}

/* Compares the pod's total usage with the sum of its containers' limits. */
static bool exceeds_total(const struct kubelet_candidate *c, struct buf *to)
{
    struct use use = use_of(c, true, true);
    const struct kube_amount *limit;
    struct kube_amounts limits;
    ARENA(arena);
    bool exceeds;

    limits = kube_amounts_of_pod(&arena, c->pod, "limits", false);
    limit = kube_amounts_find(&limits, VIEW_LITERAL("ephemeral-storage"));
    exceeds = limit != NULL && (int64_t)use.bytes > kube_quantity_value(&limit->value);
    if (exceeds) {
        buf_append_str(to, "Pod ephemeral local storage usage exceeds the total limit of "
                           "containers ");
        kube_amount_print(&limit->value, to);
        buf_append_str(to, ". ");
    }
    return exceeds;
}

static bool exceeds_container(const struct kubelet_candidate *c, bool own_disk, struct buf *to)
{
    for (size_t i = 0; i < c->usage->n_containers; i++) {
        const struct kubelet_container_usage *u = &c->usage->containers[i];
        struct kube_quantity limit =
            amount_in(container_named(c->pod, u->name), "limits", "ephemeral-storage");
        uint64_t bytes = u->logs.used_bytes + (own_disk ? 0 : u->written.used_bytes);

        if (limit.nano > 0 && (int64_t)bytes > kube_quantity_value(&limit)) {
            buf_printf(to, "Container %s exceeded its local ephemeral storage limit \"", u->name);
            kube_amount_print(&limit, to);
            buf_append_str(to, "\". ");
            return true;
        }
    }
    return false;
}

const char *
kubelet_exceeds_disk(const struct kubelet_candidate *candidate, bool own_image_disk, struct buf *to)
{
    if (candidate->usage == NULL) {
        return NULL;
    }
    if (exceeds_volume(candidate, to)) {
        return KUBELET_EMPTYDIR_LIMIT;
    }
    if (exceeds_total(candidate, to)) {
        return KUBELET_POD_LIMIT;
    }
    return exceeds_container(candidate, own_image_disk, to) ? KUBELET_CONTAINER_LIMIT : NULL;
}

bool kubelet_limits_disk(yyjson_mut_val *pod)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    yyjson_mut_arr_iter volumes = yyjson_mut_arr_iter_with(kube_json_get(spec, "volumes"));
    struct kubelet_containers containers = kubelet_containers(pod);
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&volumes)) != NULL) {
        if (size_limit(item).nano > 0 &&
            !kube_json_is(kube_json_get(item, "emptyDir"), "medium", "Memory")) {
            return true;
        }
    }
    while ((item = kubelet_containers_next(&containers)) != NULL) {
        if (amount_in(item, "limits", "ephemeral-storage").nano > 0) {
            return true;
        }
    }
    return false;
}
