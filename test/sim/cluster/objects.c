#include "objects.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/object/cache/keymap.h"

static struct {
    struct kube_keymap by_key;
    struct object *first[KUBE_RES_COUNT];
    objects_change_fn *listeners[8];
    size_t n_listeners;
    bool prints;
} all;

yyjson_val *json_next(yyjson_val *list, yyjson_val *item)
{
    yyjson_val *next = item == NULL ? yyjson_arr_get_first(list) : unsafe_yyjson_get_next(item);

    return next != NULL && next < unsafe_yyjson_get_next(list) ? next : NULL;
}

const char *json_text(yyjson_val *value, const char *path)
{
    const char *text = yyjson_get_str(yyjson_ptr_get(value, path));

    return text != NULL ? text : "";
}

yyjson_val *object_get(const struct object *o, const char *path)
{
    return o != NULL ? yyjson_ptr_get(o->root, path) : NULL;
}

const char *object_text(const struct object *o, const char *path)
{
    return o != NULL ? json_text(o->root, path) : "";
}

int object_int(const struct object *o, const char *path)
{
    yyjson_val *value = object_get(o, path);

    return yyjson_is_true(value) ? 1 : yyjson_get_int(value);
}

bool object_is(const struct object *o, const char *path, const char *text)
{
    return same(object_text(o, path), text);
}

bool object_has(const struct object *o, const char *condition)
{
    EACH_ITEM(c, object_get(o, "/status/conditions")) {
        if (same(json_text(c, "/type"), condition)) {
            return same(json_text(c, "/status"), "True");
        }
    }
    return false;
}

bool object_matches(const struct object *o, yyjson_val *labels)
{
    yyjson_val *own = object_get(o, "/metadata/labels");
    yyjson_obj_iter it = yyjson_obj_iter_with(labels);
    yyjson_val *key;

    while ((key = yyjson_obj_iter_next(&it)) != NULL) {
        if (!yyjson_equals(yyjson_obj_get(own, yyjson_get_str(key)),
                           yyjson_obj_iter_get_val(key))) {
            return false;
        }
    }
    return true;
}

bool object_pod_is_finished(const struct object *pod)
{
    const char *phase = object_text(pod, "/status/phase");

    return same(phase, "Succeeded") || same(phase, "Failed");
}

bool object_pod_is_active(const struct object *pod)
{
    return !pod->is_deleting && !object_pod_is_finished(pod);
}

const struct object *objects_first(enum kube_resource_id id)
{
    return all.first[id];
}

const struct object *objects_find(enum kube_resource_id id, const char *namespace, const char *name)
{
    EACH_OBJECT(o, id) {
        if (same(o->name, name) && (o->namespace[0] == '\0' || same(o->namespace, namespace))) {
            return o;
        }
    }
    return NULL;
}

const struct object *objects_by_uid(const char *uid)
{
    for (enum kube_resource_id id = 0; id < KUBE_RES_COUNT && uid[0] != '\0'; id++) {
        EACH_OBJECT(o, id) {
            if (same(o->uid, uid)) {
                return o;
            }
        }
    }
    return NULL;
}

static enum kube_resource_id resource_of_kind(const char *kind)
{
    for (size_t i = 0; i < kube_resource_count(); i++) {
        if (same(kube_resource_at(i)->kind, kind)) {
            return kube_resource_at(i)->id;
        }
    }
    return KUBE_RES_OTHER;
}

/* NULL for a deletion, and for the registry's records of node ports. */
static struct object *object_new(const struct kvs_kv *kv, const struct object *old)
{
    yyjson_doc *doc = yyjson_read(kv->value.data, kv->value.len, 0);
    yyjson_val *metadata = yyjson_obj_get(yyjson_doc_get_root(doc), "metadata");
    struct object *o;

    if (metadata == NULL) {
        yyjson_doc_free(doc);
        return NULL;
    }
    o = sim_alloc(sizeof *o);
    *o = (struct object){.kind = json_text(yyjson_doc_get_root(doc), "/kind"),
                         .namespace = json_text(metadata, "/namespace"),
                         .name = json_text(metadata, "/name"),
                         .uid = json_text(metadata, "/uid"),
                         .owner = "",
                         .is_deleting = yyjson_obj_get(metadata, "deletionTimestamp") != NULL,
                         .created_revision = (uint64_t)kv->create_revision,
                         .revision = (uint64_t)kv->mod_revision,
                         .root = yyjson_doc_get_root(doc),
                         .doc = doc};
    o->id = old != NULL ? old->id : resource_of_kind(o->kind);
    EACH_ITEM(owner, yyjson_obj_get(metadata, "ownerReferences")) {
        if (yyjson_is_true(yyjson_obj_get(owner, "controller"))) {
            o->owner = json_text(owner, "/uid");
        }
    }
    return o;
}

static void objects_replace(struct kvs_view key, struct object *old, struct object *now)
{
    struct object **at = &all.first[now != NULL ? now->id : old->id];
    void *replaced;

    while (*at != old) {
        at = &(*at)->next;
    }
    if (now != NULL) {
        now->next = old != NULL ? old->next : NULL;
        *at = now;
        kvs_assert(kube_keymap_put(&all.by_key, key, now, &replaced) == 0);
    } else {
        *at = old->next;
        (void)kube_keymap_remove(&all.by_key, key);
    }
}

void objects_apply(const struct kvs_event *event)
{
    const struct kvs_kv *kv = &event->kv;
    struct object *old;
    struct object *now;

    sim_trace_bytes(kv->value);
    if (view_starts_with(kv->key, "/registry/leases/") ||
        view_starts_with(kv->key, "/registry/events/")) {
        return;
    }
    if (all.prints && sim_prints()) {
        printf("         %.*s @%d %.*s\n", PRINT_VIEW(kv->key), (int)kv->mod_revision,
               PRINT_VIEW(kv->value));
    }
    old = kube_keymap_get(&all.by_key, kv->key);
    now = object_new(kv, old);
    if (old == NULL && now == NULL) {
        return;
    }
    objects_replace(kv->key, old, now);
    for (size_t i = 0; i < all.n_listeners; i++) {
        all.listeners[i](old, now);
    }
    if (old != NULL) {
        yyjson_doc_free(old->doc);
        kvs_free(old);
    }
}

void objects_on_change(objects_change_fn *fn)
{
    kvs_assert(all.n_listeners < ARRAY_LEN(all.listeners));
    all.listeners[all.n_listeners++] = fn;
}

void objects_print_values(void)
{
    all.prints = true;
}
