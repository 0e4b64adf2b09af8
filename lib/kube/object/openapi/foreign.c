#include "kube/object/openapi/foreign.h"

#include <string.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/map.h"
#include "base/view.h"
#include "kube/object/openapi/openapi_int.h"

static const char ref_v2[] = "#/definitions/";

static const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};

/* --- extracting a group version --------------------------------------------------------------- */

/* Definitions in the order of their first reference; each once. */
struct taker {
    yyjson_mut_val *definitions;
    yyjson_mut_val **keys; /* of those that are needed */
    size_t n;
    struct map known; /* by the checksum of their names */
    bool failed;
};

static void take_need(struct taker *t, struct kvs_view name)
{
    uint64_t id = checksum64(name.data, name.len, 0);
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(t->definitions);
    yyjson_mut_val *key;

    if (map_get(&t->known, id) != NULL) {
        return;
    }
    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL && !view_equal(kube_json_str(key), name)) {
    }
    t->failed = t->failed || (key != NULL && map_put(&t->known, id, key) != 0);
    if (key != NULL && !t->failed) {
        t->keys[t->n++] = key;
    }
}

static void take_refs(struct taker *t, yyjson_mut_val *value)
{
    const size_t skip = sizeof ref_v2 - 1;
    struct kvs_view ref = kube_json_get_str(value, "$ref");
    size_t i;
    size_t n;
    yyjson_mut_val *key;
    yyjson_mut_val *item;

    if (ref.len > skip && memcmp(ref.data, ref_v2, skip) == 0) {
        take_need(t, view_make((const char *)ref.data + skip, ref.len - skip));
    }
    yyjson_mut_obj_foreach(value, i, n, key, item)
    {
        take_refs(t, item);
    }
    yyjson_mut_arr_foreach(value, i, n, item)
    {
        take_refs(t, item);
    }
}

static int take_write(struct taker *t, const char *separator, yyjson_mut_val *key, struct buf *to)
{
    yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);
    int err;

    take_refs(t, value);
    buf_append_str(to, separator);
    err = kube_json_write(to, key);
    buf_append_str(to, ":");
    return err != 0 ? err : kube_json_write(to, value);
}

/* "/apis/GROUP/VERSION", or what is below it. */
static bool take_is_below(struct kvs_view path, struct kvs_view root)
{
    return path.len >= root.len && memcmp(path.data, root.data, root.len) == 0 &&
           (path.len == root.len || ((const char *)path.data)[root.len] == '/');
}

static int take_all(struct taker *t, yyjson_mut_val *document, struct kvs_view root, struct buf *to)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(kube_json_get(document, "paths"));
    const char *separator = "";
    yyjson_mut_val *key;
    int err = 0;

    buf_append_str(to, "{\"paths\":{");
    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        if (take_is_below(kube_json_str(key), root)) {
            err = take_write(t, separator, key, to);
            separator = ",";
        }
    }
    buf_append_str(to, "},\"definitions\":{");
    for (size_t i = 0; err == 0 && i < t->n; i++) {
        err = take_write(t, i == 0 ? "" : ",", t->keys[i], to);
    }
    buf_append_str(to, "}}");
    return err == 0 && (t->failed || to->failed) ? KVS_E_NOMEM : err;
}

int kube_foreign_take(struct kvs_view document,
                      struct kvs_view group,
                      struct kvs_view version,
                      struct buf *to)
{
    struct taker t = {0};
    yyjson_mut_val *object;
    yyjson_mut_doc *doc;
    BUF(root);
    int err = kube_json_read(document, &limits, kube_json_heap(), &doc, NULL);

    if (err != 0) {
        return err == KVS_E_NOMEM ? err : KVS_E_MALFORMED;
    }
    object = yyjson_mut_doc_get_root(doc);
    t.definitions = kube_json_get(object, "definitions");
    t.keys = kvs_calloc(yyjson_mut_obj_size(t.definitions) + 1, sizeof(yyjson_mut_val *));
    map_init(&t.known);
    buf_append_str(&root, "/apis/");
    buf_append_view(&root, group);
    buf_append_str(&root, "/");
    buf_append_view(&root, version);
    if (t.keys == NULL || root.failed) {
        err = KVS_E_NOMEM;
    } else {
        err = kube_json_is(object, "swagger", "2.0") ? take_all(&t, object, buf_view(&root), to)
                                                     : KVS_E_MALFORMED;
    }
    map_fini(&t.known);
    kvs_free(t.keys);
    yyjson_mut_doc_free(doc);
    return err;
}

/* --- as a part of v2 -------------------------------------------------------------------------- */

/* Every server has the common definitions, and ours are already in the document. */
static bool foreign_is_ours(const struct openapi *o, struct kvs_view name)
{
    for (unsigned i = 0; i < o->n_made; i++) {
        if (view_equal_str(name, openapi_definition_name(o->needed[i]))) {
            return true;
        }
    }
    return false;
}

static bool foreign_open(struct openapi *o, struct openapi_foreign *w)
{
    int err;

    yyjson_mut_doc_free(w->doc);
    w->doc = NULL;
    if (o->foreigns == NULL || w->next >= o->foreigns->n) {
        return false;
    }
    err = kube_json_read(o->foreigns->items[w->next++].taken, &limits, kube_json_heap(), &w->doc,
                         NULL);
    o->failed = o->failed || err != 0; /* it was JSON when it was taken */
    w->at = yyjson_mut_obj_iter_with(kube_json_get(yyjson_mut_doc_get_root(w->doc), w->member));
    return err == 0;
}

bool openapi_next_foreign(struct openapi *o,
                          struct openapi_foreign *w,
                          yyjson_mut_val **ret_key,
                          yyjson_mut_val **ret_piece)
{
    do {
        while (w->doc != NULL && (*ret_key = yyjson_mut_obj_iter_next(&w->at)) != NULL) {
            struct kvs_view name = kube_json_str(*ret_key);
            uint64_t id = checksum64(name.data, name.len, 0);

            if (map_get(&w->known, id) == NULL && !foreign_is_ours(o, name)) {
                o->failed = o->failed || map_put(&w->known, id, w) != 0;
                *ret_piece = yyjson_mut_obj_iter_get_val(*ret_key);
                return true;
            }
        }
    } while (foreign_open(o, w));
    map_fini(&w->known);
    map_init(&w->known);
    return false;
}
