/* Objects that went while nobody looked. */
#include "base/view.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/devices.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler_int.h"

static struct kube_keymap *map_of(struct sched *s, enum sched_kind kind)
{
    struct kube_keymap *const maps[SCHED_KIND_COUNT] = {
        [SCHED_NAMESPACE] = &s->namespaces,
        [SCHED_NODE] = &s->nodes,
        [SCHED_SERVICE] = &s->owners,
        [SCHED_REPLICATION_CONTROLLER] = &s->owners,
        [SCHED_REPLICA_SET] = &s->owners,
        [SCHED_STATEFUL_SET] = &s->owners,
        [SCHED_BUDGET] = &s->budgets,
        [SCHED_CSI_DRIVER] = &s->csi_drivers,
        [SCHED_CSI_NODE] = &s->csi_nodes,
        [SCHED_CAPACITY] = &s->capacities,
        [SCHED_ATTACHMENT] = &s->attachments,
        [SCHED_STORAGE_CLASS] = &s->storage_classes,
        [SCHED_VOLUME] = &s->volumes,
        [SCHED_CLAIM] = &s->claims,
        [SCHED_POD] = &s->pods,
    };

    return kind >= SCHED_DEVICE_CLASS ? sched_devices_map(s, kind) : maps[kind];
}

/* The key of the object behind an entry, in `to`; false if the entry is none of this kind, or only
 * a name that others have used. */
static bool key_of(enum sched_kind kind, struct kvs_view entry, const void *value, struct buf *to)
{
    buf_clear(to);
    switch (kind) {
    case SCHED_SERVICE:
    case SCHED_REPLICATION_CONTROLLER:
    case SCHED_REPLICA_SET:
    case SCHED_STATEFUL_SET:
        return sched_owner_object(kind, entry, to);
    case SCHED_NODE:
        buf_append_view(to, entry);
        return ((const struct sched_node *)value)->exists;
    case SCHED_NAMESPACE:
        buf_append_view(to, entry);
        return ((const struct sched_namespace *)value)->n_labels > 0;
    case SCHED_BUDGET:
    case SCHED_CSI_DRIVER:
    case SCHED_CSI_NODE:
    case SCHED_CAPACITY:
    case SCHED_ATTACHMENT:
    case SCHED_STORAGE_CLASS:
    case SCHED_VOLUME:
    case SCHED_CLAIM:
    case SCHED_POD:
    case SCHED_DEVICE_CLASS:
    case SCHED_DEVICE_SLICE:
    case SCHED_DEVICE_CLAIM:
    case SCHED_DEVICE_RULE:
    case SCHED_KIND_COUNT:
        break;
    }
    buf_append_view(to, entry);
    return true;
}

/* The keys of all that has gone, each ended by a 0 byte. */
static int gone_collect(struct sched *s,
                        enum sched_kind kind,
                        bool (*exists)(void *ctx, struct kvs_view key),
                        void *ctx,
                        struct buf *gone)
{
    struct kube_keymap_at at = {0};
    struct kvs_view entry;
    const void *value;
    struct buf key;
    bool failed = false;

    buf_init(&key);
    while ((value = kube_keymap_next(map_of(s, kind), &at, &entry)) != NULL) {
        bool is_one = key_of(kind, entry, value, &key);

        failed = failed || key.failed;
        if (is_one && !exists(ctx, buf_view(&key))) {
            buf_append_view(gone, buf_view(&key));
            buf_append_u8(gone, '\0');
        }
    }
    buf_fini(&key);
    return failed || gone->failed ? KVS_E_NOMEM : 0;
}

int sched_retain(struct sched *s,
                 enum sched_kind kind,
                 bool (*exists)(void *ctx, struct kvs_view key),
                 void *ctx,
                 uint64_t now_ms)
{
    struct buf gone;
    int err;

    if (kind >= SCHED_DEVICE_CLASS && s->devices == NULL) {
        return 0;
    }
    buf_init(&gone);
    err = gone_collect(s, kind, exists, ctx, &gone);
    for (size_t at = 0; err == 0 && at < gone.len;) {
        struct kvs_view key = view_str((const char *)gone.data + at);

        err = sched_apply(s, kind, key, NULL, now_ms);
        at += key.len + 1;
    }
    buf_fini(&gone);
    return err;
}
