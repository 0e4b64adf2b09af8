/* iSCSI and Fibre Channel volumes have no VolumeAttachment. An entry in the node's volumesAttached
 * permits its kubelet to connect to the disk, and nothing else keeps a second node from it. So the
 * entry stays until the node has stopped using the disk. */
#include <string.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/rcbuf.h"
#include "base/search.h"
#include "base/view.h"
#include "kube/control/controllers/storage/attacher_int.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/volume/disk.h"

enum { RETRY_MS = 2000 };

/* Also covers what the cache of nodes does not show: writes under way, and deleted nodes. */
struct hold {
    struct kvs_view key; /* "NODE DISK" */
    struct kvs_view node;
    struct kvs_view disk;
    bool is_granted; /* else the node waits for the disk */
    bool is_wanted;  /* during a sync */
    bool was_refused;
    uint64_t ordered_ns; /* 0: the node's status has shown it */
    uint64_t unwanted_ns;
    char text[];
};

static bool mentions(const struct kube_item *item, const char *text)
{
    return view_contains(kube_item_json(item), text);
}

bool attacher_pod_may_have_disks(const struct kube_item *pod)
{
    return mentions(pod, "\"iscsi\"") || mentions(pod, "\"fc\"");
}

bool attacher_node_may_have_disks(const struct kube_item *node)
{
    return node != NULL &&
           (mentions(node, VOLUME_ISCSI_PREFIX) || mentions(node, VOLUME_FC_PREFIX));
}

/* Finds or adds it. NULL: the sync has failed. */
static struct hold *hold_of(struct control_sync *s, struct kvs_view node, struct kvs_view disk)
{
    struct attacher *state = s->state;
    struct kvs_view key = sync_print(s, "%.*s %.*s", PRINT_VIEW(node), PRINT_VIEW(disk));
    struct hold *h = s->edit.failed ? NULL : kube_keymap_get(&state->holds, key);
    void *old;

    if (h != NULL || s->edit.failed) {
        return h;
    }
    h = kvs_calloc(1, sizeof *h + key.len);
    memcpy(h->text, key.data, key.len);
    h->key = view_make(h->text, key.len);
    h->node = view_make(h->text, node.len);
    h->disk = view_skip(h->key, node.len + 1);
    must(kube_keymap_put(&state->holds, h->key, h, &old));
    return h;
}

static void adopt(struct control_sync *s, struct kvs_view node, yyjson_mut_val *object)
{
    JSON_EACH(entry, kube_json_get(kube_json_get(object, "status"), "volumesAttached")) {
        struct kvs_view disk = kube_json_get_str(entry, "name");
        bool is_disk =
            view_starts_with(disk, VOLUME_ISCSI_PREFIX) || view_starts_with(disk, VOLUME_FC_PREFIX);
        struct hold *h = is_disk ? hold_of(s, node, disk) : NULL;

        if (h != NULL) {
            h->is_granted = true;
            h->ordered_ns = 0;
        }
    }
}

/* A node that has the disk; empty if there is none. */
static struct kvs_view holder_of(struct control_sync *s, struct kvs_view disk)
{
    const struct kube_cache *nodes = control_cache(s->control, "nodes");
    struct attacher *state = s->state;
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *node;
    const struct hold *h;

    /* After a start, the other nodes may not have been synced yet. */
    while (!state->knows_holds && (node = kube_keymap_next(&nodes->objects, &at, NULL)) != NULL) {
        if (attacher_node_may_have_disks(node)) {
            adopt(s, node->name, control_read(s, node));
        }
    }
    state->knows_holds = !s->edit.failed;
    at = (struct kube_keymap_at){0, 0};
    while ((h = kube_keymap_next(&state->holds, &at, NULL)) != NULL) {
        if (h->is_granted && view_equal(h->disk, disk)) {
            return h->node;
        }
    }
    return view_make(NULL, 0);
}

static void grant(struct control_sync *s, const struct attach_wanted *w, struct hold *h)
{
    struct kvs_view other = attacher_is_shareable(w) ? view_make(NULL, 0) : holder_of(s, h->disk);

    if (other.len > 0) {
        if (!h->was_refused) {
            attacher_tell_refusal(s, w, other);
        }
        h->was_refused = true;
        control_again(s, RETRY_MS);
    } else if (!s->edit.failed) {
        h->is_granted = true;
        h->ordered_ns = s->steady_ns;
        attacher_tell_success(s, w);
    }
}

static bool is_kept(struct control_sync *s,
                    struct hold *h,
                    const struct kube_item *node,
                    yyjson_mut_val *object)
{
    if (h->is_wanted || !h->is_granted) {
        h->unwanted_ns = 0;
        return h->is_wanted;
    }
    if (h->ordered_ns != 0 && s->steady_ns - h->ordered_ns < ORDERED_NS) {
        control_again(s, RETRY_MS); /* a write without an answer may still take effect */
        return true;
    }
    return !attacher_may_detach(s, node, object,
                                node == NULL || volume_is_listed(object, "volumesInUse", h->disk),
                                &h->unwanted_ns);
}

bool attacher_list_disks(struct control_sync *s,
                         const struct attach_wanted *wanted,
                         struct kvs_view name,
                         yyjson_mut_val *object,
                         yyjson_mut_val *list)
{
    const struct kube_item *node = control_item(s->control, "nodes", view_make("", 0), name);
    struct attacher *state = s->state;
    struct kube_keymap_at at;
    bool has_any = false;
    struct hold *h;

    adopt(s, name, object);
    for (const struct attach_wanted *w = wanted; w != NULL; w = w->next) {
        h = w->is_disk ? hold_of(s, name, w->unique) : NULL;
        if (h != NULL) {
            h->is_wanted = true;
        }
        if (h != NULL && !h->is_granted) {
            grant(s, w, h);
        }
    }
    at = kube_keymap_seek(&state->holds, name);
    while ((h = kube_keymap_next(&state->holds, &at, NULL)) != NULL && view_equal(h->node, name)) {
        bool kept = s->edit.failed || is_kept(s, h, node, object);

        has_any = true;
        h->is_wanted = false;
        if (kept && h->is_granted) {
            attacher_list(s, list, h->disk);
        } else if (!kept && !volume_is_listed(object, "volumesAttached", h->disk)) {
            (void)kube_keymap_remove(&state->holds, h->key);
            at = kube_keymap_seek(&state->holds, h->key);
            kvs_free(h);
        }
    }
    return has_any;
}
