#include "kube/object/openapi/v3.h"

#include <inttypes.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/object/openapi/openapi_int.h"
#include "kube/object/schema/version.h"

enum { NAME_SIZE = OPENAPI_NAME_MAX };

size_t kube_openapi_v3_count(void)
{
    struct openapi_doc doc;
    size_t n = 0;

    while (openapi_doc_at(n, &doc)) {
        n++;
    }
    return n;
}

void kube_openapi_v3_name(size_t n, char *to, size_t size)
{
    struct openapi_doc doc = {0};
    bool found = openapi_doc_at(n, &doc);

    kvs_assert(found);
    openapi_doc_name(&doc, to, size);
}

size_t kube_openapi_v3_find(const struct kube_catalog *catalog, struct kvs_view name)
{
    struct openapi_doc doc;
    char text[NAME_SIZE];
    size_t n = 0;

    for (; openapi_doc_at(n, &doc); n++) {
        openapi_doc_name(&doc, text, sizeof text);
        if (view_equal_str(name, text) && openapi_doc_is_served(catalog, &doc)) {
            break;
        }
    }
    return n;
}

/* Paths first: what they name are the definitions to come. */
static int openapi_v3_body(struct openapi *o, const struct openapi_doc *doc, struct buf *to)
{
    struct openapi_walk walk = {.doc = *doc};
    const char *separator = "";
    const char *name;
    yyjson_mut_val *piece;
    int err = 0;

    for (; err == 0 && openapi_next_path(o, &walk, &piece); separator = ",") {
        buf_printf(to, "%s\"%s\":", separator, walk.path);
        err = kube_json_write(to, piece);
    }
    buf_append_str(to, "},\"components\":{\"schemas\":{");
    for (separator = ""; err == 0 && openapi_next_definition(o, &name, &piece); separator = ",") {
        buf_printf(to, "%s\"%s\":", separator, name);
        err = kube_json_write(to, piece);
    }
    buf_append_str(to, "}}}");
    kvs_assert(err == 0 || err == KVS_E_NOMEM);
    return o->failed || to->failed ? KVS_E_NOMEM : err;
}

int kube_openapi_v3_write(const struct kube_catalog *catalog, size_t n, struct buf *to)
{
    struct openapi_doc doc = {0};
    struct openapi o;
    bool found = openapi_doc_at(n, &doc);
    int err;

    kvs_assert(found);
    openapi_init(&o, true);
    o.catalog = catalog;
    o.only_built_in = true;
    buf_append_str(to, "{\"openapi\":\"3.0.0\",\"info\":{\"title\":\"Kubernetes\",\"version\":"
                       "\"" KUBE_VERSION "\"},\"paths\":{");
    err = openapi_v3_body(&o, &doc, to);
    openapi_fini(&o);
    return err;
}

int kube_openapi_v3_write_custom(const struct kube_catalog *catalog,
                                 const char *group,
                                 const char *version,
                                 struct buf *to)
{
    const struct openapi_doc doc = {OPENAPI_DOC_GROUP_VERSION, group, version};
    struct openapi o;
    int err;

    openapi_init(&o, true);
    o.catalog = catalog;
    o.about = &doc;
    buf_append_str(to, "{\"openapi\":\"3.0.0\",\"info\":{\"title\":\"Kubernetes CRD Swagger\","
                       "\"version\":\"v0.1.0\"},\"paths\":{");
    err = openapi_v3_body(&o, &doc, to);
    openapi_fini(&o);
    return err;
}

void kube_openapi_hash_text(uint64_t hash, char *to)
{
    (void)snprintf(to, KUBE_OPENAPI_HASH_SIZE, "%016" PRIX64, hash);
}

static void write_entry(const char *name, uint64_t hash, struct buf *to)
{
    char text[KUBE_OPENAPI_HASH_SIZE];

    kube_openapi_hash_text(hash, text);
    buf_printf(to, "\"%s\":{\"serverRelativeURL\":\"/openapi/v3/%s?hash=%s\"}", name, name, text);
}

void kube_openapi_v3_index(const struct kube_catalog *catalog,
                           const struct kube_foreigns *foreigns,
                           const uint64_t *hashes,
                           struct buf *to)
{
    struct openapi_doc doc;
    char name[NAME_SIZE];
    size_t at = 0;

    buf_append_str(to, "{\"paths\":{");
    for (size_t n = 0; openapi_doc_at(n, &doc); n++) {
        if (!openapi_doc_is_served(catalog, &doc)) {
            continue;
        }
        openapi_doc_name(&doc, name, sizeof name);
        buf_append_str(to, n == 0 ? "" : ",");
        write_entry(name, hashes[n], to);
    }
    while (openapi_next_custom_doc(catalog, &at, &doc)) {
        openapi_doc_name(&doc, name, sizeof name);
        buf_append_str(to, ",");
        write_entry(name, kube_openapi_v3_custom_hash(catalog, doc.group, doc.version), to);
    }
    for (size_t i = 0; foreigns != NULL && i < foreigns->n; i++) {
        const struct kube_foreign *f = &foreigns->items[i];

        (void)snprintf(name, sizeof name, "apis/%.*s/%.*s", (int)f->group.len,
                       (const char *)f->group.data, (int)f->version.len,
                       (const char *)f->version.data);
        buf_append_str(to, ",");
        write_entry(name, f->hash, to);
    }
    buf_append_str(to, "}}");
}
