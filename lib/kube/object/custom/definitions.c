/* Derives resources from definitions, and keeps each version's names and features up to date. */
#include "kube/object/custom/custom.h"
#include "kube/object/custom/served.h"

#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/checksum.h"
#include "base/map.h"
#include "base/view.h"
#include "kube/object/custom/definitions_int.h"
#include "kube/object/json/source.h"
#include "kube/object/schema/catalog_gates.h"

/* ---- strings ---- */

/* NULL if out of memory. */
static const char *definition_intern(struct definition *d, struct kvs_view text)
{
    uint64_t id = checksum64(text.data, text.len, 0);
    struct definition_text *first = map_get(&d->texts, id);
    struct definition_text *made;

    for (struct definition_text *t = first; t != NULL; t = t->next) {
        if (view_equal_str(text, t->text)) {
            return t->text;
        }
    }
    made = kvs_malloc(sizeof *made + text.len + 1);
    if (made == NULL) {
        return NULL;
    }
    made->next = first;
    if (text.len > 0) {
        memcpy(made->text, text.data, text.len);
    }
    made->text[text.len] = '\0';
    if (map_put(&d->texts, id, made) != 0) {
        kvs_free(made);
        return NULL;
    }
    return made->text;
}

/* Reads a definition. If out of memory, fields read as empty and `failed` is set. */
struct definition_reader {
    struct kube_definitions *d;
    struct definition *definition;
    bool failed;
};

static const char *reader_keep(struct definition_reader *r, struct kvs_view text)
{
    const char *kept = definition_intern(r->definition, text);

    r->failed = r->failed || kept == NULL;
    return kept == NULL ? "" : kept;
}

/* "" if the member is not a string. */
static const char *reader_text(struct definition_reader *r, yyjson_val *object, const char *name)
{
    return reader_keep(r, kube_source_get_text(object, name));
}

/* The strings of a list, joined with commas. */
static const char *reader_words(struct definition_reader *r, yyjson_val *object, const char *name)
{
    BUF(text);

    SOURCE_EACH(value, yyjson_obj_get(object, name)) {
        if (yyjson_is_str(value)) {
            buf_append_str(&text, text.len == 0 ? "" : ",");
            buf_append(&text, yyjson_get_str(value), yyjson_get_len(value));
        }
    }
    r->failed = r->failed || text.failed;
    return reader_keep(r, buf_view(&text));
}

/* ---- versions ---- */

struct kube_defined *kube_definitions_at(const struct kube_definitions *d, size_t i)
{
    return i < d->n_versions ? &d->versions[i]->defined : NULL;
}

static struct kube_defined *version_find(const struct kube_definitions *d,
                                         const struct definition *definition,
                                         struct kvs_view version)
{
    for (size_t i = 0; i < d->n_versions; i++) {
        if (d->versions[i]->definition == definition &&
            view_equal_str(version, d->versions[i]->defined.resource.version)) {
            return &d->versions[i]->defined;
        }
    }
    return NULL;
}

/* Finds the version, or makes one that is not served. NULL if there is no memory. */
static struct definition_version *definitions_version(struct definition_reader *r,
                                                      const char *group,
                                                      const char *version,
                                                      const char *plural)
{
    struct kube_definitions *d = r->d;
    struct kube_defined *found = version_find(d, r->definition, view_str(version));
    struct definition_version **versions;
    struct definition_version *v;

    if (found != NULL) {
        return version_of(found);
    }
    versions = kvs_realloc(d->versions, (d->n_versions + 1) * sizeof(struct definition_version *));
    if (versions == NULL) {
        return NULL;
    }
    d->versions = versions;
    v = kvs_calloc(1, sizeof *v);
    if (v == NULL) {
        return NULL;
    }
    v->defined.resource = (struct kube_resource){.group = group,
                                                 .version = version,
                                                 .plural = plural,
                                                 .kind = "",
                                                 .singular = "",
                                                 .short_names = "",
                                                 .categories = "",
                                                 .storage = "",
                                                 .traits = KUBE_TRAITS_CUSTOM,
                                                 .custom = &v->defined.custom};
    v->definition = r->definition;
    v->defined.of = d;
    v->defined.custom = (struct kube_custom){.storage = &v->defined.resource,
                                             .name = "",
                                             .list_kind = "",
                                             .number = (unsigned)d->n_versions};
    d->versions[d->n_versions++] = v;
    return v;
}

/* ---- a definition ---- */

static void
version_read_columns(struct definition_reader *r, struct definition_version *v, yyjson_val *from)
{
    yyjson_val *list = yyjson_obj_get(from, "additionalPrinterColumns");
    size_t n = 0;

    if (yyjson_arr_size(list) == 0) {
        return;
    }
    v->columns = kvs_calloc(yyjson_arr_size(list), sizeof *v->columns);
    if (v->columns == NULL) {
        r->failed = true;
        return;
    }
    SOURCE_EACH(value, list) {
        v->columns[n++] = (struct kube_custom_column){
            .name = reader_text(r, value, "name"),
            .type = reader_text(r, value, "type"),
            .format = reader_text(r, value, "format"),
            .description = reader_text(r, value, "description"),
            .path = reader_text(r, value, "jsonPath"),
            .priority = (unsigned)yyjson_get_int(yyjson_obj_get(value, "priority"))};
    }
    v->defined.columns = v->columns;
    v->defined.n_columns = n;
}

static void
version_read_subresources(struct definition_reader *r, struct kube_defined *c, yyjson_val *from)
{
    yyjson_val *subs = yyjson_obj_get(from, "subresources");
    yyjson_val *scale = yyjson_obj_get(subs, "scale");

    c->resource.subresources = yyjson_is_obj(yyjson_obj_get(subs, "status")) ? KUBE_SUB_STATUS : 0;
    c->scale = (struct kube_custom_scale){0};
    if (yyjson_is_obj(scale)) {
        c->resource.subresources |= KUBE_SUB_SCALE;
        c->scale =
            (struct kube_custom_scale){.spec_path = reader_text(r, scale, "specReplicasPath"),
                                       .status_path = reader_text(r, scale, "statusReplicasPath"),
                                       .selector_path = reader_text(r, scale, "labelSelectorPath")};
    }
}

static const char *version_read_selectable(struct definition_reader *r, yyjson_val *from)
{
    BUF(text);

    SOURCE_EACH(value, yyjson_obj_get(from, "selectableFields")) {
        const char *path = reader_text(r, value, "jsonPath");

        buf_append_str(&text, text.len == 0 ? "" : ",");
        buf_append_str(&text, path[0] == '.' ? path + 1 : path);
    }
    r->failed = r->failed || text.failed;
    return reader_keep(r, buf_view(&text));
}

/* The newest version that is served and not deprecated; NULL if there is none. */
static const char *versions_recommended(yyjson_val *versions)
{
    const char *newest = NULL;

    SOURCE_EACH(version, versions) {
        const char *name = yyjson_get_str(yyjson_obj_get(version, "name"));

        if (name != NULL && yyjson_is_true(yyjson_obj_get(version, "served")) &&
            !yyjson_is_true(yyjson_obj_get(version, "deprecated")) &&
            (newest == NULL || kube_version_order(name, newest) < 0)) {
            newest = name;
        }
    }
    return newest;
}

static const char *version_read_warning(struct definition_reader *r,
                                        const struct kube_resource *c,
                                        const char *recommended,
                                        yyjson_val *from)
{
    const char *given = reader_text(r, from, "deprecationWarning");
    BUF(text);

    if (!yyjson_is_true(yyjson_obj_get(from, "deprecated")) || given[0] != '\0') {
        return given[0] == '\0' ? NULL : given;
    }
    buf_printf(&text, "%s/%s %s is deprecated", c->group, c->version, c->kind);
    if (recommended != NULL && kube_version_order(recommended, c->version) < 0) {
        buf_printf(&text, "; use %s/%s %s", c->group, recommended, c->kind);
    }
    r->failed = r->failed || text.failed;
    return reader_keep(r, buf_view(&text));
}

/* A definition can add a version to APIService or CustomResourceDefinition. Its objects then share
 * the built-in resource's keys, so they must pass that resource's validation. */
static enum kube_resource_id storage_id(const char *storage)
{
    for (size_t i = 0; i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);

        if (r->storage != NULL && strcmp(r->storage, storage) == 0) {
            return r->id;
        }
    }
    return KUBE_RES_OTHER;
}

/* What all versions have in common. */
struct definition_facts {
    struct rcbuf *json;
    yyjson_val *names;
    const char *group;
    const char *plural;
    const char *storage;
    const char *name;
    const char *recommended;
    bool is_namespaced;
    bool is_ending;
    bool is_named;
    bool has_versions;
    bool has_webhook;
};

static void version_read(struct definition_reader *r,
                         struct definition_version *v,
                         const struct definition_facts *facts,
                         yyjson_val *from)
{
    struct kube_defined *c = &v->defined;

    definition_version_forget(v);
    v->json = rcbuf_ref(facts->json);
    c->checksum = checksum64(facts->json->data, facts->json->len, 0);
    c->is_named = facts->is_named;
    v->is_served = yyjson_is_true(yyjson_obj_get(from, "served"));
    c->resource.kind = reader_text(r, facts->names, "kind");
    c->resource.singular = reader_text(r, facts->names, "singular");
    c->resource.short_names = reader_words(r, facts->names, "shortNames");
    c->resource.categories = reader_words(r, facts->names, "categories");
    c->resource.storage = facts->storage;
    c->resource.id = storage_id(facts->storage);
    c->resource.namespaced = facts->is_namespaced;
    c->resource.verbs = facts->is_ending ? KUBE_VERB_ALL & ~KUBE_VERB_CREATE : KUBE_VERB_ALL;
    c->custom.name = facts->name;
    c->custom.is_preferred = false;
    c->custom.list_kind = reader_text(r, facts->names, "listKind");
    c->warning = version_read_warning(r, &c->resource, facts->recommended, from);
    c->custom.has_versions = facts->has_versions;
    c->has_webhook = facts->has_webhook;
    version_read_columns(r, v, from);
    c->selectable = version_read_selectable(r, from);
    version_read_subresources(r, c, from);
}

/* Points all known versions of a resource to the storage version. */
static void definitions_set_storage(struct kube_definitions *d,
                                    const struct definition_facts *facts,
                                    const struct kube_defined *storage)
{
    for (size_t i = 0; storage != NULL && i < d->n_versions; i++) {
        struct kube_defined *c = &d->versions[i]->defined;

        if (c->resource.group == facts->group && c->resource.plural == facts->plural) {
            c->custom.storage = &storage->resource;
        }
    }
}

/* The preferred version is the first served one in Kubernetes' order. */
static void definitions_set_preferred(struct kube_definitions *d,
                                      const struct definition_facts *facts)
{
    struct definition_version *first = NULL;

    for (size_t i = 0; i < d->n_versions; i++) {
        struct definition_version *v = d->versions[i];
        const struct kube_resource *r = &v->defined.resource;

        if (v->is_served && r->group == facts->group && r->plural == facts->plural &&
            (first == NULL ||
             kube_version_order(r->version, first->defined.resource.version) < 0)) {
            first = v;
        }
    }
    if (first != NULL) {
        first->defined.custom.is_preferred = true;
    }
}

static void definitions_forget(struct kube_definitions *d, const char *group, const char *plural)
{
    for (size_t i = 0; i < d->n_versions; i++) {
        const struct kube_resource *r = &d->versions[i]->defined.resource;

        if (r->group == group && r->plural == plural) {
            definition_version_forget(d->versions[i]);
        }
    }
}

static void definition_read(struct definition_reader *r,
                            const struct definition_facts *facts,
                            yyjson_val *versions)
{
    yyjson_arr_iter it = yyjson_arr_iter_with(versions);
    const struct kube_defined *storage = NULL;
    yyjson_val *from;

    definitions_forget(r->d, facts->group, facts->plural);
    while (!r->failed && (from = yyjson_arr_iter_next(&it)) != NULL) {
        struct definition_version *v =
            definitions_version(r, facts->group, reader_text(r, from, "name"), facts->plural);

        if (v == NULL || r->failed) {
            r->failed = true;
            return;
        }
        version_read(r, v, facts, from);
        if (yyjson_is_true(yyjson_obj_get(from, "storage"))) {
            storage = &v->defined;
        }
    }
    definitions_set_storage(r->d, facts, storage);
    definitions_set_preferred(r->d, facts);
}

static bool definition_is(yyjson_val *status, const char *type)
{
    SOURCE_EACH(condition, yyjson_obj_get(status, "conditions")) {
        if (yyjson_equals_str(yyjson_obj_get(condition, "type"), type)) {
            return yyjson_equals_str(yyjson_obj_get(condition, "status"), "True");
        }
    }
    return false;
}

/* "a/b", or with a dot. */
static const char *
reader_join(struct definition_reader *r, const char *a, const char *between, const char *b)
{
    BUF(text);

    buf_printf(&text, "%s%s%s", a, between, b);
    r->failed = r->failed || text.failed;
    return reader_keep(r, buf_view(&text));
}

int kube_definitions_put(struct kube_definitions *d, struct rcbuf *json)
{
    struct definition_reader r = {.d = d};
    yyjson_doc *doc = yyjson_read_opts((char *)json->data, json->len, 0, kube_json_heap(), NULL);
    yyjson_val *object = yyjson_doc_get_root(doc);
    yyjson_val *spec = yyjson_obj_get(object, "spec");
    yyjson_val *status = yyjson_obj_get(object, "status");
    yyjson_val *versions = yyjson_obj_get(spec, "versions");
    struct definition_facts facts = {.json = json,
                                     .names = yyjson_obj_get(status, "acceptedNames"),
                                     .recommended = versions_recommended(versions),
                                     .has_versions = yyjson_arr_size(versions) > 1};

    if (doc == NULL) {
        return KVS_E_MALFORMED;
    }
    r.definition =
        definition_named(d, kube_source_get_text(yyjson_obj_get(object, "metadata"), "name"));
    if (r.definition == NULL) {
        yyjson_doc_free(doc);
        return KVS_E_NOMEM;
    }
    facts.group = reader_text(&r, spec, "group");
    facts.plural = reader_text(&r, yyjson_obj_get(spec, "names"), "plural");
    facts.storage = reader_join(&r, facts.group, "/", facts.plural);
    facts.name = reader_join(&r, facts.plural, ".", facts.group);
    facts.is_namespaced = yyjson_equals_str(yyjson_obj_get(spec, "scope"), "Namespaced");
    facts.is_ending = definition_is(status, "Terminating");
    facts.is_named = definition_is(status, "NamesAccepted") &&
                     yyjson_equals(facts.names, yyjson_obj_get(spec, "names"));
    facts.has_webhook = yyjson_equals_str(
        yyjson_obj_get(yyjson_obj_get(spec, "conversion"), "strategy"), "Webhook");
    if (!r.failed && definition_is(status, "Established")) {
        definition_read(&r, &facts, versions);
    } else if (!r.failed) {
        definitions_forget(d, facts.group, facts.plural);
    }
    yyjson_doc_free(doc);
    return r.failed ? KVS_E_NOMEM : 0;
}

/* ---- the catalog ---- */

int kube_definitions_commit(struct kube_definitions *d)
{
    const struct kube_resource **served =
        kvs_calloc(d->n_versions + 1, sizeof(struct kube_resource *));
    size_t n = 0;
    int err;

    if (served == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < d->n_versions; i++) {
        if (d->versions[i]->is_served && !d->versions[i]->definition->is_deleted) {
            served[n++] = &d->versions[i]->defined.resource;
        }
    }
    err = kube_catalog_set(d->catalog, served, n);
    d->is_committed = err == 0;
    kvs_free(served);
    return err;
}

int kube_definitions_hide(struct kube_definitions *d,
                          const bool *hidden,
                          const struct kube_gates *gates)
{
    kube_catalog_set_gates(d->catalog, gates);
    return kube_catalog_hide(d->catalog, hidden);
}

const struct kube_catalog *kube_definitions_catalog(const struct kube_definitions *d)
{
    return d->catalog;
}

/* ---- parts of a definition ---- */

/* NULL only if out of memory: the JSON was parsed before. */
static yyjson_doc *version_open(const struct definition_version *v)
{
    struct kvs_view json = v->json == NULL ? VIEW_LITERAL("{}") : rcbuf_view(v->json);

    return yyjson_read_opts((char *)(uintptr_t)json.data, json.len, 0, kube_json_heap(), NULL);
}

struct kube_defined *kube_custom_version(const struct kube_defined *c, struct kvs_view api_version)
{
    struct kvs_view group = view_str(c->resource.group);

    if (api_version.len <= group.len || ((const char *)api_version.data)[group.len] != '/' ||
        memcmp(api_version.data, group.data, group.len) != 0) {
        return NULL;
    }
    return version_find(
        c->of, version_of(c)->definition,
        view_make((const char *)api_version.data + group.len + 1, api_version.len - group.len - 1));
}

int kube_custom_webhook(const struct kube_defined *c, yyjson_mut_doc **ret_doc)
{
    yyjson_doc *doc = version_open(version_of(c));
    yyjson_val *spec = yyjson_obj_get(yyjson_doc_get_root(doc), "spec");
    yyjson_val *webhook = yyjson_obj_get(yyjson_obj_get(spec, "conversion"), "webhook");

    *ret_doc = doc == NULL ? NULL : kube_json_new(kube_json_heap());
    if (*ret_doc != NULL) {
        yyjson_mut_doc_set_root(*ret_doc, yyjson_val_mut_copy(*ret_doc, webhook));
    }
    yyjson_doc_free(doc);
    return *ret_doc == NULL ? KVS_E_NOMEM : 0;
}

int kube_custom_source(const struct kube_defined *c, yyjson_doc **ret_doc, yyjson_val **ret_schema)
{
    *ret_schema = NULL;
    *ret_doc = version_open(version_of(c));
    if (*ret_doc == NULL) {
        return KVS_E_NOMEM;
    }
    SOURCE_EACH(from,
                yyjson_obj_get(yyjson_obj_get(yyjson_doc_get_root(*ret_doc), "spec"), "versions")) {
        if (yyjson_equals_str(yyjson_obj_get(from, "name"), c->resource.version)) {
            *ret_schema = yyjson_obj_get(yyjson_obj_get(from, "schema"), "openAPIV3Schema");
        }
    }
    return 0;
}

int kube_custom_schema(const struct kube_defined *c, const struct kube_structural **ret_schema)
{
    struct definition_version *v = version_of(c);
    yyjson_val *source;
    yyjson_doc *doc;
    int err = 0;

    if (v->schema == NULL) {
        err = kube_custom_source(c, &doc, &source);
        if (err == 0) {
            err = kube_structural_new(source, &v->schema, NULL);
            yyjson_doc_free(doc);
        }
    }
    *ret_schema = v->schema;
    return err;
}

struct kube_defined *kube_custom_copy(const struct kube_defined *c)
{
    struct rcbuf *json = version_of(c)->json;
    struct definition_version *v = kvs_calloc(1, sizeof *v);

    if (v == NULL) {
        return NULL;
    }
    v->json = json == NULL ? NULL : rcbuf_ref(json);
    v->defined = (struct kube_defined){.resource = c->resource,
                                       .custom = c->custom,
                                       .checksum = c->checksum,
                                       .has_webhook = c->has_webhook,
                                       .scale = c->scale};
    v->defined.resource.custom = &v->defined.custom;
    v->defined.custom.storage = &v->defined.resource;
    return &v->defined;
}

void kube_custom_copy_free(struct kube_defined *c)
{
    if (c != NULL) {
        definition_version_forget(version_of(c));
        kvs_free(version_of(c));
    }
}
