/* An item is one allocation: the struct, its pairs, then the text that they point to. The JSON is
 * apart, since it is shared with connections that are still sending it. */
#include "kube/object/cache/item.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/object/cache/lean_text.h"
#include "kube/object/cache/version_text.h"
#include "kube/object/codec/decode.h"
#include "kube/object/codec/proto.h"
#include "kube/object/json/json.h"
#include "kube/object/json/stored.h"
#include "kube/object/select/selectable.h"
#include "kube/object/json/json_copy.h"
#include "base/unzeroed.h"

enum { REVISION_TEXT_MAX = 24, PATH_PART_MAX = 64, DRAFT_VALUES_MAX = 2048 };

enum item_flags {
    ITEM_NORMAL = 1, /* the text is known to be in normal form */
    ITEM_LEAN = 2,
};

/* --- the encoded object ----------------------------------------------------------------------- */

/* resourceVersion stands where Kubernetes writes it: behind the uid. */
static bool item_set_revision(yyjson_mut_doc *doc, yyjson_mut_val *metadata, uint64_t revision)
{
    char text[REVISION_TEXT_MAX];
    yyjson_mut_val *key;
    yyjson_mut_val *value;
    yyjson_mut_obj_iter iter;
    size_t at = 0;
    size_t behind = 0;

    (void)snprintf(text, sizeof text, "%" PRIu64, revision);
    value = yyjson_mut_strcpy(doc, text);
    if (value == NULL) {
        return false;
    }
    if (yyjson_mut_obj_replace(metadata, yyjson_mut_str(doc, "resourceVersion"), value)) {
        return true;
    }
    yyjson_mut_obj_iter_init(metadata, &iter);
    while ((key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        at++;
        if (yyjson_mut_equals_str(key, "name") || yyjson_mut_equals_str(key, "generateName") ||
            yyjson_mut_equals_str(key, "namespace") || yyjson_mut_equals_str(key, "selfLink") ||
            yyjson_mut_equals_str(key, "uid")) {
            behind = at;
        }
    }
    return yyjson_mut_obj_insert(metadata, yyjson_mut_str(doc, "resourceVersion"), value, behind);
}

/* An object that others have written. */
static int item_write(yyjson_doc *from, uint64_t revision, struct rcbuf **ret_json)
{
    yyjson_mut_doc *doc = yyjson_doc_mut_copy(from, kube_json_heap());
    yyjson_mut_val *metadata;
    char *text = NULL;
    size_t len = 0;

    if (doc == NULL) {
        return KVS_E_NOMEM;
    }
    metadata = yyjson_mut_obj_get(yyjson_mut_doc_get_root(doc), "metadata");
    if (item_set_revision(doc, metadata, revision)) {
        text = yyjson_mut_write_opts(doc, 0, kube_json_heap(), &len, NULL);
    }
    yyjson_mut_doc_free(doc);
    if (text == NULL) {
        return KVS_E_NOMEM;
    }
    *ret_json = rcbuf_copy(view_make(text, len));
    kvs_free(text);
    return *ret_json == NULL ? KVS_E_NOMEM : 0;
}

/* The sorted metadata of a custom object ends with its uid. The parser's strings lie in a copy of
 * the text, at their original offsets. 0 if the text has to be rewritten. */
static size_t item_end_of_uid(yyjson_doc *doc, struct kvs_view text)
{
    yyjson_val *uid = yyjson_obj_get(yyjson_obj_get(doc->root, "metadata"), "uid");
    size_t end;

    if (!yyjson_is_str(uid) || yyjson_get_subtype(uid) != YYJSON_SUBTYPE_NOESC ||
        memchr(text.data, '\n', text.len) != NULL) {
        return 0;
    }
    end = (size_t)(yyjson_get_str(uid) - doc->str_pool) + yyjson_get_len(uid);
    return end < text.len && view_starts_with(view_skip(text, end), "\"}") ? end + 1 : 0;
}

static int item_encode(const struct kube_resource *r,
                       yyjson_doc *from,
                       struct kvs_view text,
                       uint64_t revision,
                       struct rcbuf **ret_json)
{
    yyjson_val *known =
        yyjson_obj_get(yyjson_obj_get(yyjson_doc_get_root(from), "metadata"), "resourceVersion");
    size_t begin;
    size_t end;

    if (revision == 0 && known == NULL) {
        *ret_json = rcbuf_copy(text);
        return *ret_json == NULL ? KVS_E_NOMEM : 0;
    }
    if (kube_version_find(text, &begin, &end) && (known != NULL) == (begin < end)) {
        *ret_json = kube_version_splice(text, begin, end, revision);
        return *ret_json == NULL ? KVS_E_NOMEM : 0;
    }
    end = known == NULL && r->custom != NULL ? item_end_of_uid(from, text) : 0;
    if (end > 0) {
        *ret_json = kube_version_splice(text, end, end, revision);
        return *ret_json == NULL ? KVS_E_NOMEM : 0;
    }
    return item_write(from, revision, ret_json);
}

/* --- labels and fields ------------------------------------------------------------------------ */

/* What field selectors may name. A cluster has many items, so this is compact. */
struct kube_item_fields {
    const struct kube_selectable *table;
    uint32_t at[]; /* value i lies between at[i] and at[i + 1], from the start of this struct */
};

/* What is about to become pairs: views into the parsed document. */
struct item_facts {
    struct kube_label *labels;
    size_t n_labels;
    const struct kube_selectable *table;
    struct kvs_view fields[KUBE_SELECTABLES_MAX];
    char numbers[KUBE_SELECTABLES_MAX][REVISION_TEXT_MAX];
    size_t n_fields;
    struct kvs_view uid;
    bool is_deleting;
    bool is_ready;
    yyjson_val *owners;
    size_t n_owners;
    size_t text_bytes;
};

static int item_pair_order(const void *a, const void *b)
{
    return view_compare(((const struct kube_label *)a)->key, ((const struct kube_label *)b)->key);
}

static int item_find_labels(yyjson_val *metadata, struct item_facts *f)
{
    yyjson_val *labels = yyjson_obj_get(metadata, "labels");
    yyjson_val *key;
    yyjson_obj_iter iter;

    f->labels = kvs_calloc(yyjson_obj_size(labels) + 1, sizeof *f->labels);
    if (f->labels == NULL) {
        return KVS_E_NOMEM;
    }
    yyjson_obj_iter_init(labels, &iter);
    while ((key = yyjson_obj_iter_next(&iter)) != NULL) {
        yyjson_val *value = yyjson_obj_iter_get_val(key);
        struct kube_label *pair = &f->labels[f->n_labels++];

        pair->key = view_make(yyjson_get_str(key), yyjson_get_len(key));
        pair->value = yyjson_is_str(value) ? view_make(yyjson_get_str(value), yyjson_get_len(value))
                                           : view_make(NULL, 0);
        f->text_bytes += pair->key.len + pair->value.len;
    }
    qsort(f->labels, f->n_labels, sizeof *f->labels, item_pair_order);
    return 0;
}

static yyjson_val *item_walk(yyjson_val *root, const char *path)
{
    while (root != NULL && *path != '\0') {
        size_t part = strcspn(path, ".");

        root = yyjson_obj_getn(root, path, part);
        path += part + (path[part] == '.');
    }
    return root;
}

static struct kvs_view item_text_of(yyjson_val *value, const char *absent, char *number)
{
    if (yyjson_is_str(value)) {
        return view_make(yyjson_get_str(value), yyjson_get_len(value));
    }
    if (yyjson_is_bool(value)) {
        return view_str(yyjson_get_bool(value) ? "true" : "false");
    }
    if (yyjson_is_int(value)) {
        (void)snprintf(number, REVISION_TEXT_MAX, "%" PRId64, yyjson_get_sint(value));
        return view_str(number);
    }
    return view_str(absent);
}

static void item_find_fields(const struct kube_resource *r, yyjson_val *root, struct item_facts *f)
{
    const struct kube_selectable *table = kube_selectables(r);

    for (f->table = table; table->name != NULL; table++) {
        yyjson_val *value = item_walk(root, table->path == NULL ? table->name : table->path);
        struct kvs_view *text = &f->fields[f->n_fields];

        kvs_assert(f->n_fields < KUBE_SELECTABLES_MAX);
        if (table->second != NULL && yyjson_get_len(value) == 0) {
            value = item_walk(root, table->second);
        }
        *text = item_text_of(value, table->absent, f->numbers[f->n_fields]);
        f->text_bytes += text->len;
        f->n_fields++;
    }
}

static struct kvs_view item_str(yyjson_val *value)
{
    return yyjson_is_str(value) ? view_make(yyjson_get_str(value), yyjson_get_len(value))
                                : view_make(NULL, 0);
}

static bool item_find_ready(yyjson_val *root)
{
    yyjson_val *condition;
    yyjson_arr_iter iter;

    yyjson_arr_iter_init(yyjson_obj_get(yyjson_obj_get(root, "status"), "conditions"), &iter);
    while ((condition = yyjson_arr_iter_next(&iter)) != NULL) {
        if (yyjson_equals_str(yyjson_obj_get(condition, "type"), "Ready")) {
            return yyjson_equals_str(yyjson_obj_get(condition, "status"), "True");
        }
    }
    return false;
}

static void item_find_identity(yyjson_val *metadata, struct item_facts *f)
{
    yyjson_val *owner;
    yyjson_arr_iter iter;

    f->uid = item_str(yyjson_obj_get(metadata, "uid"));
    f->is_deleting = yyjson_is_str(yyjson_obj_get(metadata, "deletionTimestamp"));
    f->owners = yyjson_obj_get(metadata, "ownerReferences");
    f->n_owners = yyjson_arr_size(f->owners);
    f->text_bytes += f->uid.len;
    yyjson_arr_iter_init(f->owners, &iter);
    while ((owner = yyjson_arr_iter_next(&iter)) != NULL) {
        f->text_bytes += item_str(yyjson_obj_get(owner, "kind")).len +
                         item_str(yyjson_obj_get(owner, "name")).len +
                         item_str(yyjson_obj_get(owner, "uid")).len;
    }
}

static struct kvs_view item_keep(char **text, struct kvs_view from)
{
    struct kvs_view kept = view_make(*text, from.len);

    if (from.len > 0) {
        memcpy(*text, from.data, from.len);
    }
    *text += from.len;
    return kept;
}

/* --- the item --------------------------------------------------------------------------------- */

static void item_set_key(struct kube_item *item, bool namespaced)
{
    const char *slash = namespaced ? memchr(item->key.data, '/', item->key.len) : NULL;

    if (slash != NULL) {
        size_t at = (size_t)(slash - (const char *)item->key.data);

        item->namespace = view_make(item->key.data, at);
        item->name = view_make(slash + 1, item->key.len - at - 1);
    } else {
        item->name = item->key;
    }
}

static void item_keep_owners(struct kube_item *item,
                             struct kube_item_owner *to,
                             yyjson_val *owners,
                             char **text)
{
    yyjson_val *owner;
    yyjson_arr_iter iter;

    item->owners = to;
    yyjson_arr_iter_init(owners, &iter);
    while ((owner = yyjson_arr_iter_next(&iter)) != NULL) {
        to->kind = item_keep(text, item_str(yyjson_obj_get(owner, "kind")));
        to->name = item_keep(text, item_str(yyjson_obj_get(owner, "name")));
        to->uid = item_keep(text, item_str(yyjson_obj_get(owner, "uid")));
        to->is_controller = yyjson_is_true(yyjson_obj_get(owner, "controller"));
        if (to->is_controller && item->owner.uid.len == 0) {
            item->owner = *to;
        }
        to++;
        item->n_owners++;
    }
}

/* Returns the end of their text. */
static char *item_keep_fields(struct kube_item_fields *to, const struct item_facts *f)
{
    char *text = (char *)&to->at[f->n_fields + 1];

    to->table = f->table;
    to->at[0] = (uint32_t)(text - (char *)to);
    for (size_t i = 0; i < f->n_fields; i++) {
        to->at[i + 1] = to->at[i] + (uint32_t)item_keep(&text, f->fields[i]).len;
    }
    return text;
}

static struct kube_item *item_build(struct kvs_view key, const struct item_facts *f)
{
    bool has_only_controller =
        f->n_owners == 1 &&
        yyjson_is_true(yyjson_obj_get(yyjson_arr_get_first(f->owners), "controller"));
    size_t n_owners = has_only_controller ? 0 : f->n_owners;
    size_t table_bytes = f->n_labels * sizeof(struct kube_label) +
                         n_owners * sizeof(struct kube_item_owner) +
                         sizeof(struct kube_item_fields) + (f->n_fields + 1) * sizeof(uint32_t);
    struct kube_item *item = kvs_malloc(sizeof *item + table_bytes + key.len + f->text_bytes);
    struct kube_item_fields *fields;
    struct kube_item_owner *owners;
    struct kube_label *pair;
    char *text;

    if (item == NULL) {
        return NULL;
    }
    *item = (struct kube_item){.refs = 1, .is_deleting = f->is_deleting, .is_ready = f->is_ready};
    pair = (struct kube_label *)(item + 1);
    owners = (struct kube_item_owner *)(pair + f->n_labels);
    fields = (struct kube_item_fields *)(owners + n_owners);
    text = item_keep_fields(fields, f);
    item->fields = fields;
    item->key = item_keep(&text, key);
    item->uid = item_keep(&text, f->uid);
    item_keep_owners(item, has_only_controller ? &item->owner : owners, f->owners, &text);
    item->labels = pair;
    item->n_labels = f->n_labels;
    for (size_t i = 0; i < f->n_labels; i++) {
        pair->key = item_keep(&text, f->labels[i].key);
        pair->value = item_keep(&text, f->labels[i].value);
        pair++;
    }
    return item;
}

/* NULL for what the tables do not know. */
static const struct kube_kind *item_kind(yyjson_val *root)
{
    return kube_kind_find_api(item_str(yyjson_obj_get(root, "apiVersion")),
                              item_str(yyjson_obj_get(root, "kind")));
}

static bool item_is_normal(yyjson_val *root)
{
    const struct kube_kind *kind = item_kind(root);

    return kind == NULL || kube_amounts_are_normal(kube_kind_message(kind), root);
}

/* Without text and revision. NULL if out of memory. */
static struct kube_item *
item_describe(const struct kube_resource *r, struct kvs_view key, yyjson_val *root)
{
    yyjson_val *metadata = yyjson_obj_get(root, "metadata");
    struct item_facts f = {0};
    struct kube_item *item;

    if (item_find_labels(metadata, &f) != 0) {
        return NULL;
    }
    item_find_fields(r, root, &f);
    item_find_identity(metadata, &f);
    f.is_ready = item_find_ready(root);
    item = item_build(key, &f);
    kvs_free(f.labels);
    if (item != NULL) {
        item_set_key(item, r->namespaced);
    }
    return item;
}

struct kube_item *
kube_item_draft(const struct kube_resource *r, struct kvs_view key, yyjson_mut_val *object)
{
    enum { LEVELS = 4 }; /* item_describe reads as deep as status.conditions[0].type */
    KVS_UNZEROED yyjson_val values[DRAFT_VALUES_MAX];

    return kube_json_flatten(object, LEVELS, values, ARRAY_LEN(values))
               ? item_describe(r, key, values)
               : NULL;
}

static int item_from_doc(const struct kube_resource *r,
                         struct kvs_view key,
                         yyjson_doc *doc,
                         struct kvs_view text,
                         uint64_t revision,
                         struct kube_item **ret_item)
{
    struct kube_item *item;
    struct rcbuf *json = NULL;
    int err;

    if (!yyjson_is_obj(yyjson_obj_get(doc->root, "metadata"))) {
        return KVS_E_MALFORMED;
    }
    item = item_describe(r, key, doc->root);
    err = item == NULL ? KVS_E_NOMEM : item_encode(r, doc, text, revision, &json);
    if (err != 0) {
        kube_item_unref(item);
        return err;
    }
    item->json = kube_packed_make(json);
    item->revision = revision;
    *ret_item = item;
    return 0;
}

/* The text of an object that an earlier release has written, as this one would write it; what
 * cannot be decoded stays as it is. */
static int item_normalise(yyjson_doc *from, struct kvs_view text, struct buf *json)
{
    yyjson_mut_doc *doc = yyjson_doc_mut_copy(from, kube_json_heap());
    yyjson_mut_val *object = yyjson_mut_doc_get_root(doc);
    struct kube_report report;
    int err;

    if (doc == NULL) {
        return KVS_E_NOMEM;
    }
    kube_report_init(&report, false);
    report.mend = true;
    err =
        kube_decode(doc, kube_kind_message(item_kind(yyjson_doc_get_root(from))), object, &report);
    if (err == 0) {
        err = kube_json_write(json, object);
    } else if (err != KVS_E_NOMEM) {
        buf_append_view(json, text);
        err = json->failed ? KVS_E_NOMEM : 0;
    }
    kube_report_fini(&report);
    yyjson_mut_doc_free(doc);
    return err;
}

/* The text of an object that is too deep to be read as it is. */
static int item_make_readable(struct kvs_view text, struct buf *json)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *object;
    int err = doc == NULL ? KVS_E_NOMEM : kube_stored_read_into(doc, text, &object);

    if (err == 0) {
        err = kube_json_write(json, object);
    }
    yyjson_mut_doc_free(doc);
    return err;
}

bool kube_item_lean_lacks_data(const struct kube_resource *r,
                               struct kvs_view namespace,
                               struct kvs_view name)
{
    return (r->id == KUBE_RES_CONFIG_MAP || r->id == KUBE_RES_SECRET) &&
           !view_equal_str(namespace, "kube-system") && !view_equal_str(namespace, "kube-public") &&
           !view_equal_str(name, "kube-root-ca.crt");
}

static bool item_has_unread_data(const struct kube_resource *r, yyjson_val *root)
{
    yyjson_val *metadata = yyjson_obj_get(root, "metadata");

    return kube_item_lean_lacks_data(r, item_str(yyjson_obj_get(metadata, "namespace")),
                                     item_str(yyjson_obj_get(metadata, "name"))) &&
           (yyjson_obj_get(root, "data") != NULL || yyjson_obj_get(root, "binaryData") != NULL);
}

static int item_write_without_data(yyjson_doc *from, struct buf *json)
{
    yyjson_mut_doc *doc = yyjson_doc_mut_copy(from, kube_json_heap());
    yyjson_mut_val *object = yyjson_mut_doc_get_root(doc);
    int err = KVS_E_NOMEM;

    if (doc != NULL) {
        (void)yyjson_mut_obj_remove_key(object, "data");
        (void)yyjson_mut_obj_remove_key(object, "binaryData");
        err = kube_json_write(json, object);
    }
    yyjson_mut_doc_free(doc);
    return err;
}

static int item_from_json(const struct kube_resource *r,
                          struct kvs_view key,
                          struct kvs_view value,
                          uint64_t revision,
                          unsigned flags,
                          struct kube_item **ret_item)
{
    yyjson_read_err error;
    yyjson_doc *doc = yyjson_read_opts((char *)(uintptr_t)value.data, value.len, YYJSON_READ_NOFLAG,
                                       kube_json_heap(), &error);
    bool is_readable;
    BUF(json);
    int err;

    if (doc == NULL) {
        return error.code == YYJSON_READ_ERROR_MEMORY_ALLOCATION ? KVS_E_NOMEM : KVS_E_MALFORMED;
    }
    is_readable = kube_stored_is_readable(doc);
    if (is_readable && (flags & ITEM_LEAN) != 0 && item_has_unread_data(r, doc->root)) {
        err = item_write_without_data(doc, &json);
        if (err == 0) {
            err = item_from_json(r, key, buf_view(&json), revision, flags, ret_item);
        }
    } else if (is_readable &&
               ((flags & ITEM_NORMAL) != 0 || item_is_normal(yyjson_doc_get_root(doc)))) {
        value = (flags & ITEM_LEAN) != 0 ? kube_lean_text(doc, value, &json) : value;
        err = item_from_doc(r, key, doc, value, revision, ret_item);
    } else {
        err = is_readable ? item_normalise(doc, value, &json) : item_make_readable(value, &json);
        if (err == 0) {
            flags |= is_readable ? ITEM_NORMAL : 0;
            err = item_from_json(r, key, buf_view(&json), revision, flags, ret_item);
        }
    }
    yyjson_doc_free(doc);
    return err;
}

/* A value that kube-apiserver has written. */
static int item_from_proto(const struct kube_resource *r,
                           struct kvs_view key,
                           struct kvs_view value,
                           uint64_t revision,
                           unsigned flags,
                           struct kube_item **ret_item)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    const struct kube_kind *kind;
    yyjson_mut_val *object;
    struct buf json;
    int err = doc == NULL ? KVS_E_NOMEM : kube_proto_decode(doc, value, &kind, &object);

    buf_init(&json);
    if (err == 0) {
        err = kube_json_write(&json, object);
    }
    if (err == 0) {
        err = item_from_json(r, key, buf_view(&json), revision, flags, ret_item);
    }
    buf_fini(&json);
    yyjson_mut_doc_free(doc);
    return err == 0 || err == KVS_E_NOMEM ? err : KVS_E_MALFORMED;
}

int kube_item_new(const struct kube_resource *r,
                  struct kvs_view key,
                  struct kvs_view value,
                  uint64_t revision,
                  struct kube_item **ret_item)
{
    return kube_proto_is_envelope(value) ? item_from_proto(r, key, value, revision, 0, ret_item)
                                         : item_from_json(r, key, value, revision, 0, ret_item);
}

int kube_item_new_lean(const struct kube_resource *r,
                       struct kvs_view key,
                       struct kvs_view value,
                       uint64_t revision,
                       struct kube_item **ret_item)
{
    kvs_assert(r->custom == NULL);
    return kube_proto_is_envelope(value)
               ? item_from_proto(r, key, value, revision, ITEM_LEAN, ret_item)
               : item_from_json(r, key, value, revision, ITEM_LEAN, ret_item);
}

int kube_item_at_revision(const struct kube_resource *r,
                          const struct kube_item *item,
                          uint64_t revision,
                          struct kube_item **ret_item)
{
    int err = kube_item_new(r, item->key, kube_item_json(item), revision, ret_item);

    if (err == 0) {
        (void)kube_packed_pack(&(*ret_item)->json, item->json.base);
    }
    return err;
}

/* --- shapes ----------------------------------------------------------------------------------- */

static struct kube_item_shape *item_find_shape(const struct kube_item *item,
                                               const struct kube_resource *r)
{
    struct kube_item_shape *s = item->shapes;

    while (s != NULL && s->as != r) {
        s = s->next;
    }
    return s;
}

const struct kube_item_shape *
kube_item_shape(const struct kube_item *item, const struct kube_resource *r, uint64_t definition)
{
    const struct kube_item_shape *s = item_find_shape(item, r);

    return s != NULL && s->definition == definition ? s : NULL;
}

int kube_item_set_shape(struct kube_item *item,
                        const struct kube_resource *r,
                        uint64_t definition,
                        struct kube_item *shape)
{
    struct kube_item_shape *s = item_find_shape(item, r);

    if (s == NULL) {
        s = kvs_calloc(1, sizeof *s);
        if (s == NULL) {
            kube_item_unref(shape);
            return KVS_E_NOMEM;
        }
        s->next = item->shapes;
        s->as = r;
        item->shapes = s;
    }
    kube_item_unref(s->item);
    s->item = shape;
    s->definition = definition;
    return 0;
}

static void item_drop_shapes(struct kube_item *item)
{
    while (item->shapes != NULL) {
        struct kube_item_shape *s = item->shapes;

        item->shapes = s->next;
        kube_item_unref(s->item);
        kvs_free(s);
    }
}

/* --- references ------------------------------------------------------------------------------- */

struct kube_item *kube_item_ref(struct kube_item *item)
{
    kvs_assert(item->refs > 0);
    item->refs++;
    return item;
}

void kube_item_unref(struct kube_item *item)
{
    if (item == NULL) {
        return;
    }
    kvs_assert(item->refs > 0);
    if (--item->refs == 0) {
        kube_packed_fini(&item->json);
        kube_packed_fini(&item->proto);
        kvs_free(item->row);
        item_drop_shapes(item);
        kvs_free(item);
    }
}

bool kube_item_label(const struct kube_item *item, struct kvs_view name, struct kvs_view *ret_value)
{
    struct kube_label wanted = {.key = name};
    const struct kube_label *found;

    found = bsearch(&wanted, item->labels, item->n_labels, sizeof wanted, item_pair_order);
    if (found == NULL) {
        return false;
    }
    *ret_value = found->value;
    return true;
}

bool kube_item_field(const struct kube_item *item, struct kvs_view name, struct kvs_view *ret_value)
{
    const struct kube_item_fields *f = item->fields;

    for (size_t i = 0; f->table[i].name != NULL; i++) {
        if (view_equal_str(name, f->table[i].name)) {
            *ret_value = view_make((const char *)f + f->at[i], f->at[i + 1] - f->at[i]);
            return true;
        }
    }
    return false;
}

bool kube_item_is_owned_by(const struct kube_item *item, struct kvs_view uid, bool controller_only)
{
    for (size_t i = 0; i < item->n_owners; i++) {
        if (view_equal(item->owners[i].uid, uid) &&
            (item->owners[i].is_controller || !controller_only)) {
            return true;
        }
    }
    return false;
}
