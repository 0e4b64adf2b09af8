#include "kube/storage/registry/filter.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/custom/custom.h"
#include "kube/object/json/json.h"
#include "kube/object/kinds/convert.h"
#include "kube/object/select/selectable.h"
#include "kube/object/text/quote.h"

/* Kinds with fields of their own say it in other words than those that only have a name. */
static void filter_unknown(const struct kube_resource *r, struct kvs_view field, struct buf *why)
{
    const struct kube_selectable *f = kube_selectables(r);

    while (f->name != NULL && strncmp(f->name, "metadata.", 9) == 0) {
        f++;
    }
    if (f->name != NULL || r->custom != NULL) {
        buf_append_str(why, "field label not supported: ");
        buf_append_view(why, field);
        return;
    }
    kube_quote(why, field);
    buf_append_str(
        why, " is not a known field selector: only \"metadata.name\", \"metadata.namespace\"");
}

/* What a definition lists in its selectableFields. */
static bool filter_is_defined(const struct kube_resource *r, struct kvs_view field)
{
    const char *list = r->custom == NULL ? NULL : kube_defined_of(r)->selectable;
    struct kvs_view item;

    while (list != NULL && view_next_item(&list, &item)) {
        if (view_equal(item, field)) {
            return true;
        }
    }
    return false;
}

static int filter_fields(const struct kube_resource *r,
                         const struct kube_gates *gates,
                         struct kvs_view text,
                         struct kube_filter *f,
                         struct buf *why)
{
    struct kube_field_selector *fields = &f->fields;
    int err = kube_field_selector_parse(text, fields, why);

    for (size_t i = 0; err == 0 && i < fields->count; i++) {
        const char *name = kube_selectable_name(r, fields->items[i].field);

        if (name != NULL &&
            (kube_gates_minor(gates) >= 37 || strcmp(name, "spec.pool.name") != 0)) {
            fields->items[i].field = view_str(name);
        } else if (filter_is_defined(r, fields->items[i].field)) {
            f->version = r;
        } else {
            filter_unknown(r, fields->items[i].field, why);
            kube_field_selector_fini(fields);
            err = KVS_E_INVALID;
        }
    }
    return err;
}

int kube_filter_parse(const struct kube_route *route,
                      const struct kube_query *query,
                      const struct kube_gates *gates,
                      struct kube_filter *ret_filter,
                      struct kube_status *status)
{
    struct kube_filter f = {.namespace = route->namespace};
    struct buf why;
    int err = 0;

    buf_init(&why);
    if (query->label_selector.len > 0) {
        err = kube_label_selector_parse(query->label_selector, &f.labels, &why);
        f.has_labels = err == 0;
    }
    if (err == 0 && query->field_selector.len > 0) {
        err = filter_fields(route->resource, gates, query->field_selector, &f, &why);
        f.has_fields = err == 0;
    }
    if (err == KVS_E_INVALID) {
        kube_status_bad_request(status, "%.*s", (int)why.len,
                                why.len == 0 ? "" : (const char *)why.data);
    }
    buf_fini(&why);
    if (err != 0) {
        kube_filter_fini(&f);
        return err;
    }
    *ret_filter = f;
    return 0;
}

void kube_filter_fini(struct kube_filter *f)
{
    if (f->has_labels) {
        kube_label_selector_fini(&f->labels);
    }
    if (f->has_fields) {
        kube_field_selector_fini(&f->fields);
    }
}

enum { NUMBER_CHARS = 32 };

/* An object whose fields are asked for. Those that a definition has made selectable are looked up
 * in its text, which is parsed when the first of them is. */
struct filter_object {
    const struct kube_item *item;
    yyjson_doc *doc;
    char number[NUMBER_CHARS];
};

static yyjson_val *filter_walk(yyjson_val *value, struct kvs_view path)
{
    const char *at = path.data;
    const char *end = at + path.len;

    while (value != NULL && at < end) {
        const char *dot = memchr(at, '.', (size_t)(end - at));
        size_t len = (size_t)((dot == NULL ? end : dot) - at);

        value = yyjson_obj_getn(value, at, len);
        at += len + (dot != NULL);
    }
    return value;
}

/* Clients may ask for the namespace of what is in none; definitions list no metadata. */
static bool filter_is_metadata(struct kvs_view field)
{
    return field.len > 9 && memcmp(field.data, "metadata.", 9) == 0;
}

static struct kvs_view filter_field(void *ctx, struct kvs_view field)
{
    struct filter_object *o = ctx;
    struct kvs_view json = kube_item_json(o->item);
    struct kvs_view value = {NULL, 0};
    yyjson_val *found;

    if (kube_item_field(o->item, field, &value) || filter_is_metadata(field)) {
        return value;
    }
    if (o->doc == NULL) {
        o->doc = yyjson_read_opts((char *)(uintptr_t)json.data, json.len, YYJSON_READ_NOFLAG,
                                  kube_json_heap(), NULL);
    }
    found = filter_walk(yyjson_doc_get_root(o->doc), field);
    if (yyjson_is_str(found)) {
        return view_make(yyjson_get_str(found), yyjson_get_len(found));
    }
    if (yyjson_is_bool(found)) {
        return view_str(yyjson_get_bool(found) ? "true" : "false");
    }
    if (yyjson_is_int(found)) {
        (void)snprintf(o->number, sizeof o->number, "%" PRId64, yyjson_get_sint(found));
        return view_str(o->number);
    }
    return value;
}

static bool filter_fields_match(const struct kube_filter *f, const struct kube_item *item)
{
    struct filter_object object = {.item = item};
    struct kube_item *shown = NULL;
    bool matches;

    if (f->version != NULL) {
        /* The item only remembers its shape. */
        int err = kube_convert_item(f->version, (struct kube_item *)(uintptr_t)item, &shown);

        if (err != 0) {
            return err == KUBE_CONVERT_ASKS;
        }
        object.item = shown;
    }
    matches = kube_field_selector_matches(&f->fields, filter_field, &object);
    yyjson_doc_free(object.doc);
    kube_item_unref(shown);
    return matches;
}

bool kube_filter_needs_webhook(const struct kube_filter *f)
{
    return f->version != NULL && kube_convert_by_webhook(f->version);
}

struct kvs_view kube_filter_requires(const struct kube_filter *f, const char *field)
{
    struct kvs_view value = {NULL, 0};

    if (f->has_fields && f->version == NULL) {
        (void)kube_field_selector_exact(&f->fields, view_str(field), &value);
    }
    return value;
}

uint16_t kube_filter_topic(const struct kube_filter *f)
{
    struct kvs_view name = kube_filter_requires(f, "metadata.name");
    struct kvs_view node = kube_filter_requires(f, "spec.nodeName");

    return kube_cache_topic(name.len > 0 ? name : node.len > 0 ? node : f->namespace);
}

bool kube_filter_matches(const struct kube_filter *f, const struct kube_item *item)
{
    if (f->namespace.len > 0 && !view_equal(f->namespace, item->namespace)) {
        return false;
    }
    if (f->has_labels &&
        !kube_label_selector_matches_labels(&f->labels, item->labels, item->n_labels)) {
        return false;
    }
    return !f->has_fields || filter_fields_match(f, item);
}

int kube_filter_collect(const struct kube_filter *f,
                        const struct kube_cache *cache,
                        struct arena *arena,
                        struct kube_item ***ret_items,
                        size_t *ret_n)
{
    struct kube_keymap_at at = kube_cache_seek(cache, f->namespace);
    size_t most = kube_objects_left(&cache->objects, at, f->namespace);
    struct kube_item **items = arena_calloc(arena, most + 1, sizeof *items);
    struct kube_item *item;
    size_t n = 0;

    if (items == NULL) {
        return KVS_E_NOMEM;
    }
    while ((item = kube_cache_next(cache, &at, f->namespace)) != NULL) {
        if (kube_filter_matches(f, item)) {
            items[n++] = kube_item_ref(item);
        }
    }
    *ret_items = items;
    *ret_n = n;
    return 0;
}
