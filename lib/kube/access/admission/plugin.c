/* Helpers for plugins: rejecting a request, and finding objects in the caches. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "kube/access/admission/admission_int.h"
#include "kube/object/meta/object_meta.h"

/* --- rejections ------------------------------------------------------------------------------- */

struct kvs_view admit_name(const struct kube_admission *a)
{
    yyjson_mut_val *object = a->object == NULL ? a->old : a->object;
    struct kvs_view name = a->route->name;

    if (name.len == 0) {
        name = kube_meta_name(object);
    }
    if (name.len == 0) {
        name = kube_meta_text(object, "generateName");
    }
    return name.len == 0 ? view_str("Unknown") : name;
}

/* The name is copied, since the object may be rebuilt. */
static void admit_refuse(struct kube_admission *a, const char *format, va_list args)
{
    const char *text = arena_vprintf(a->arena, format, args).data;
    struct kvs_view name;

    if (text == NULL || arena_copy(a->arena, admit_name(a), &name) != 0) {
        a->err = KVS_E_NOMEM;
        return;
    }
    kube_status_forbidden(a->status, a->route->resource, name, "%s", text);
    a->err = KVS_E_INVALID;
}

void admit_forbid(struct kube_admission *a, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    admit_refuse(a, format, args);
    va_end(args);
}

void admit_forbid_stale(struct kube_admission *a, const char *format, ...)
{
    va_list args;

    a->stale = true;
    va_start(args, format);
    admit_refuse(a, format, args);
    va_end(args);
}

const char *admit_text(struct kube_admission *a, struct kvs_view text)
{
    const char *copy = text.len == 0 ? "" : arena_strndup(a->arena, text.data, text.len);

    a->edit.failed = a->edit.failed || copy == NULL;
    return copy == NULL ? "" : copy;
}

const char *admit_member(struct kube_admission *a, yyjson_mut_val *object, const char *name)
{
    return admit_text(a, kube_json_get_str(object, name));
}

/* --- cache lookups ---------------------------------------------------------------------------- */

bool admit_is(const struct kube_admission *a, enum kube_resource_id id)
{
    return a->route->sub == KUBE_SUB_NONE && a->route->resource->id == id;
}

const struct kube_cache *admit_cache(const struct kube_admission *a, enum kube_resource_id id)
{
    return a->caches[kube_resource_index(kube_resource_of(id))];
}

yyjson_mut_val *admit_parse(struct kube_admission *a, const struct kube_item *item)
{
    return edit_json(&a->edit, kube_item_json(item));
}

const struct kube_item *admit_get(struct kube_admission *a,
                                  enum kube_resource_id id,
                                  struct kvs_view namespace,
                                  struct kvs_view name)
{
    BUF(key);

    buf_append_view(&key, namespace);
    buf_append_str(&key, namespace.len == 0 ? "" : "/");
    buf_append_view(&key, name);
    if (key.failed) {
        a->edit.failed = true;
        return NULL;
    }
    return kube_cache_get(admit_cache(a, id), buf_view(&key));
}

yyjson_mut_val *admit_find(struct kube_admission *a,
                           enum kube_resource_id id,
                           struct kvs_view namespace,
                           struct kvs_view name)
{
    const struct kube_item *item = admit_get(a, id, namespace, name);

    return item == NULL ? NULL : admit_parse(a, item);
}

void admit_walk_begin(const struct kube_admission *a,
                      enum kube_resource_id id,
                      struct kvs_view namespace,
                      struct admit_walk *ret_walk)
{
    ret_walk->cache = admit_cache(a, id);
    ret_walk->at = kube_cache_seek(ret_walk->cache, namespace);
    ret_walk->namespace = namespace;
}

const struct kube_item *admit_walk_next(struct admit_walk *w)
{
    return kube_cache_next(w->cache, &w->at, w->namespace);
}

/* --- string sets ------------------------------------------------------------------------------ */

static int text_order(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

struct admit_set admit_set_new(struct kube_admission *a, size_t room)
{
    struct admit_set set = {arena_calloc(a->arena, room + 1, sizeof *set.items), 0};

    a->edit.failed = a->edit.failed || set.items == NULL;
    return set;
}

void admit_set_add(struct admit_set *set, struct kvs_view text)
{
    if (set->items != NULL) {
        set->items[set->n++] = text;
    }
}

void admit_set_sort(struct admit_set *set)
{
    if (set->n > 0) {
        qsort(set->items, set->n, sizeof *set->items, text_order);
    }
}

bool admit_set_has(const struct admit_set *set, struct kvs_view text)
{
    return set->n > 0 && bsearch(&text, set->items, set->n, sizeof text, text_order) != NULL;
}
