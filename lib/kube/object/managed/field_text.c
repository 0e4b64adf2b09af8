#include "kube/object/managed/field_text.h"

#include <endian.h>
#include <string.h>

#include "kube/object/json/plain.h"
#include "kube/object/json/stored.h"
#include "kube/object/json/tree.h"

enum {
    DEPTH_MAX = 32,
    SETS_MAX = 16,
    GAP_BYTES_MAX = 400, /* between the sets of two entries */
    USUAL_BYTES = 4096,
};

/* ---- reading ---- */

/* Skips `"key":{`, and leaves at least two bytes before `end`. NULL if there is anything else. */
static const char *skip_key(const char *at, const char *end)
{
    if (*at++ != '"') {
        return NULL;
    }
    while (end - at >= 12) {
        uint64_t special = plain_special_bytes(le64toh(short_load(at, 0, 8)));

        if (special == 0) {
            at += 8;
            continue;
        }
        at += __builtin_ctzll(special) / 8;
        if (at[0] != '\\' || (at[1] != '"' && at[1] != '\\')) {
            return memcmp(at, "\":{", 3) == 0 ? at + 3 : NULL;
        }
        at += 2;
    }
    return NULL;
}

/* NULL unless a set begins here that qualifies. */
static const char *skip_set(const char *at, const char *end)
{
    unsigned depth = 1;

    if (end - at < 2 || *at++ != '{') {
        return NULL;
    }
    while (++depth <= DEPTH_MAX && (at = skip_key(at, end)) != NULL) {
        if (*at != '}') {
            continue;
        }
        for (; at < end && *at == '}'; at++) {
            if (--depth == 0) {
                return at + 1;
            }
        }
        if (end - at < 2 || *at++ != ',') {
            break;
        }
    }
    return NULL;
}

/* Copies `text` to `rest` with `null` for each set. Returns their number; 0 if one does not
 * qualify. */
static size_t cut_sets(struct kvs_view text, struct kvs_view sets[SETS_MAX], struct buf *rest)
{
    static const char name[] = "\"fieldsV1\":";
    const char *at = text.data;
    const char *end = at + text.len;
    const char *set;
    size_t ahead = text.len;
    size_t n = 0;

    while ((set = memmem(at, ahead, name, sizeof name - 1)) != NULL) {
        set += sizeof name - 1;
        buf_append_view(rest, view_between(at, set));
        buf_append_str(rest, "null");
        at = skip_set(set, end);
        if (at == NULL || n == SETS_MAX) {
            return 0;
        }
        sets[n++] = view_between(set, at);
        ahead = end - at < GAP_BYTES_MAX ? (size_t)(end - at) : GAP_BYTES_MAX;
    }
    buf_append_view(rest, view_between(at, end));
    return n;
}

/* False if they were not the object's own: a template can have some, too. */
static bool
restore_sets(yyjson_mut_doc *doc, yyjson_mut_val *object, const struct kvs_view *sets, size_t n)
{
    yyjson_mut_val *entries = kube_json_get(kube_json_get(object, "metadata"), "managedFields");

    if (yyjson_mut_arr_size(entries) != n) {
        return false;
    }
    JSON_EACH(entry, entries) {
        yyjson_mut_val *place = kube_json_get(entry, "fieldsV1");
        yyjson_mut_val *set = yyjson_mut_rawncpy(doc, sets->data, sets->len);

        if (set == NULL || !yyjson_mut_is_null(place)) {
            return false;
        }
        kube_tree_assign(place, set);
        sets++;
    }
    return true;
}

int kube_field_text_read_object(yyjson_mut_doc *doc,
                                struct kvs_view text,
                                yyjson_mut_val **ret_object)
{
    struct kvs_view sets[SETS_MAX];
    BUF(rest);
    size_t n =
        text.len > 0 && buf_reserve(&rest, text.len) != NULL ? cut_sets(text, sets, &rest) : 0;

    if (n > 0 && kube_stored_read_into(doc, buf_view(&rest), ret_object) == 0 &&
        restore_sets(doc, *ret_object, sets, n)) {
        return 0;
    }
    return kube_stored_read_into(doc, text, ret_object);
}

/* ---- writing ---- */

/* Up to what is below the node. `scratch` is for the JSON of keys. */
static bool write_node(struct buf *to, const struct kube_field_node *node, struct buf *scratch)
{
    struct kvs_view name = node->element.name;
    char *at;

    if (node->element.kind != KUBE_ELEMENT_FIELD) {
        scratch->len = 0;
        if (kube_json_write(scratch, node->element.value) != 0) {
            return false;
        }
        name = buf_view(scratch);
    }
    at = plain_room(to, 2 * name.len + sizeof "\"f:\":{\".\":{},");
    if (at == NULL) {
        return false;
    }
    *at++ = '"';
    *at++ = "fkvi"[node->element.kind];
    *at++ = ':';
    at = plain_is(name) ? short_copy(at, name) : plain_escape(at, name);
    if (at == NULL) {
        return false;
    }
    at = node->below == NULL ? short_copy(at, VIEW_LITERAL("\":{},"))
         : node->is_member   ? short_copy(at, VIEW_LITERAL("\":{\".\":{},"))
                             : short_copy(at, VIEW_LITERAL("\":{"));
    to->len = (size_t)((uint8_t *)at - to->data);
    return true;
}

/* Writes the nodes, the closing brace and a comma. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static bool
write_set(struct buf *to, const struct kube_field_set *set, unsigned depth, struct buf *scratch)
{
    for (const struct kube_field_node *node = set->nodes; node < set->nodes + set->n; node++) {
        if (depth == DEPTH_MAX || !write_node(to, node, scratch) ||
            (node->below != NULL && !write_set(to, node->below, depth + 1, scratch))) {
            return false;
        }
    }
    if (plain_room(to, 1) == NULL) {
        return false;
    }
    to->data[to->len - 1] = '}';
    to->data[to->len++] = ',';
    return true;
}

int kube_field_text_write(yyjson_mut_doc *doc,
                          const struct kube_field_set *set,
                          yyjson_mut_val **ret_fields)
{
    BUF(text);
    BUF(scratch);

    (void)buf_reserve(&text, USUAL_BYTES);
    buf_append_u8(&text, '{');
    if (set == NULL || !write_set(&text, set, 1, &scratch)) {
        return kube_field_set_write(doc, set, ret_fields);
    }
    *ret_fields = yyjson_mut_rawncpy(doc, (const char *)text.data, text.len - 1);
    return *ret_fields == NULL ? KVS_E_NOMEM : 0;
}
