/* A cache of parsed VolumeAttachments, because the sync of each node scans all of them. */
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/must.h"
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/control/controllers/storage/attacher_int.h"

static struct kvs_view keep(char **at, struct kvs_view text)
{
    char *copy = *at;

    if (text.len > 0) {
        memcpy(copy, text.data, text.len);
    }
    *at += text.len;
    return view_make(copy, text.len);
}

static struct attachment *attachment_new(struct kvs_view name,
                                         struct kvs_view node,
                                         struct kvs_view volume,
                                         struct kvs_view error)
{
    struct attachment *a = kvs_calloc(1, sizeof *a + name.len + node.len + volume.len + error.len);
    char *at = (char *)(a + 1);

    a->name = keep(&at, name);
    a->node = keep(&at, node);
    a->volume = keep(&at, volume);
    a->error = keep(&at, error);
    return a;
}

static struct attachment *attachment_parse(const struct kube_item *item, yyjson_mut_val *object)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *status = kube_json_get(object, "status");
    struct attachment *a =
        attachment_new(item->name, kube_json_get_str(spec, "nodeName"),
                       kube_json_get_str(kube_json_get(spec, "source"), "persistentVolumeName"),
                       kube_json_get_str(kube_json_get(status, "attachError"), "message"));

    a->revision = item->revision;
    a->is_attached = kube_json_get_bool(status, "attached");
    a->is_deleting = item->is_deleting;
    return a;
}

static void attachment_put(struct attacher *a, struct attachment *now)
{
    void *replaced = NULL;

    must(kube_keymap_put(&a->attachments, now->name, now, &replaced));
    kvs_free(replaced);
}

struct attachment *attacher_read(struct attacher *a, const struct kube_item *item)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct attachment *old = kube_keymap_get(&a->attachments, item->name);
    struct attachment *now = NULL;
    yyjson_mut_doc *doc = NULL;

    if (old != NULL && old->revision == item->revision) {
        return old;
    }
    if (kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) == 0) {
        now = attachment_parse(item, yyjson_mut_doc_get_root(doc));
    }
    yyjson_mut_doc_free(doc);
    if (now == NULL) {
        return NULL;
    }
    if (old != NULL) {
        now->unwanted_ns = old->unwanted_ns;
        now->was_unused = old->was_unused;
    }
    attachment_put(a, now);
    return now;
}

void attacher_order(struct attacher *a,
                    const char *name,
                    struct kvs_view node,
                    struct kvs_view volume,
                    uint64_t now_ns)
{
    struct attachment *now = attachment_new(view_str(name), node, volume, view_make(NULL, 0));

    now->ordered_ns = now_ns;
    attachment_put(a, now);
}

void attacher_forget(struct attacher *a, struct kvs_view name)
{
    kvs_free(kube_keymap_remove(&a->attachments, name));
}

/* --- nodes that wait -------------------------------------------------------------------------- */

struct waiting {
    size_t len;
    char node[];
};

bool attacher_wait(struct attacher *a, struct kvs_view node)
{
    struct waiting *w = NULL;
    void *old;

    if (kube_keymap_get(&a->waiting, node) != NULL) {
        return false;
    }
    w = kvs_calloc(1, sizeof *w + node.len);
    w->len = node.len;
    memcpy(w->node, node.data, node.len);
    must(kube_keymap_put(&a->waiting, view_make(w->node, w->len), w, &old));
    return true;
}

void attacher_wake(struct control_map *m)
{
    struct attacher *a = control_map_state(m);
    struct waiting *w;

    for (;;) {
        struct kube_keymap_at at = {0, 0};

        w = kube_keymap_next(&a->waiting, &at, NULL);
        if (w == NULL) {
            return;
        }
        control_map_key(m, view_make(w->node, w->len));
        (void)kube_keymap_remove(&a->waiting, view_make(w->node, w->len));
        kvs_free(w);
    }
}

void attacher_fini(void *state)
{
    struct attacher *a = state;
    struct kube_keymap *const maps[] = {&a->attachments, &a->waiting, &a->holds};

    for (size_t i = 0; i < ARRAY_LEN(maps); i++) {
        struct kube_keymap_at at = {0, 0};
        void *object;

        while ((object = kube_keymap_next(maps[i], &at, NULL)) != NULL) {
            kvs_free(object);
        }
        kube_keymap_fini(maps[i]);
    }
}
