#include "kube/object/managed/field_set.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/search.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/json/json_member.h"
#include "kube/object/json/ring.h"
#include "kube/object/json/stored.h"
#include "kube/object/json/plain.h"

/* ---- order ---- */

/* Numbers, strings, booleans, lists, maps, null. */
static int value_rank(yyjson_mut_val *v)
{
    if (yyjson_mut_is_num(v)) {
        return 0;
    }
    if (yyjson_mut_is_str(v)) {
        return 1;
    }
    if (yyjson_mut_is_bool(v)) {
        return 2;
    }
    return yyjson_mut_is_arr(v) ? 3 : yyjson_mut_is_obj(v) ? 4 : 5;
}

static int value_compare_numbers(yyjson_mut_val *a, yyjson_mut_val *b)
{
    double x = yyjson_mut_get_num(a);
    double y = yyjson_mut_get_num(b);

    if (yyjson_mut_is_int(a) && yyjson_mut_is_int(b)) {
        int64_t p = yyjson_mut_get_sint(a);
        int64_t q = yyjson_mut_get_sint(b);

        return p < q ? -1 : p > q;
    }
    return x < y ? -1 : x > y;
}

static int value_compare(yyjson_mut_val *a, yyjson_mut_val *b);

static int value_compare_lists(yyjson_mut_val *a, yyjson_mut_val *b)
{
    yyjson_mut_arr_iter x = yyjson_mut_arr_iter_with(a);
    yyjson_mut_arr_iter y = yyjson_mut_arr_iter_with(b);

    for (;;) {
        yyjson_mut_val *p = yyjson_mut_arr_iter_next(&x);
        yyjson_mut_val *q = yyjson_mut_arr_iter_next(&y);
        int order;

        if (p == NULL || q == NULL) {
            return p != NULL ? 1 : q != NULL ? -1 : 0;
        }
        order = value_compare(p, q);
        if (order != 0) {
            return order;
        }
    }
}

/* Members in their order: those of keys are sorted. */
static int value_compare_maps(yyjson_mut_val *a, yyjson_mut_val *b)
{
    size_t x = ring_size(a);
    size_t y = ring_size(b);
    yyjson_mut_val *p = ring_first(a);
    yyjson_mut_val *q = ring_first(b);

    for (size_t n = x < y ? x : y; n > 0; n--, p = p->next, q = q->next) {
        int order = ring_is_same(p, q) ? 0 : value_compare(p, q);

        if (order != 0) {
            return order;
        }
    }
    return x < y ? -1 : x > y;
}

static int value_compare(yyjson_mut_val *a, yyjson_mut_val *b)
{
    int x;
    int y;

    if (yyjson_mut_is_str(a) && yyjson_mut_is_str(b)) {
        return short_compare(ring_text(a), ring_text(b));
    }
    x = value_rank(a);
    y = value_rank(b);
    if (x != y) {
        return x < y ? -1 : 1;
    }
    switch (x) {
    case 0:
        return value_compare_numbers(a, b);
    case 2:
        return (int)yyjson_mut_get_bool(a) - (int)yyjson_mut_get_bool(b);
    case 3:
        return value_compare_lists(a, b);
    case 4:
        return value_compare_maps(a, b);
    default:
        return 0;
    }
}

int kube_element_compare(const struct kube_element *a, const struct kube_element *b)
{
    if (a->kind != b->kind) {
        return a->kind < b->kind ? -1 : 1;
    }
    if (a->kind == KUBE_ELEMENT_FIELD) {
        return short_compare(a->name, b->name);
    }
    return a->kind == KUBE_ELEMENT_KEY ? value_compare_maps(a->value, b->value)
                                       : value_compare(a->value, b->value);
}

static int node_compare(const void *a, const void *b)
{
    const struct kube_field_node *x = a;
    const struct kube_field_node *y = b;

    return kube_element_compare(&x->element, &y->element);
}

/* Most callers walk sorted entries, and most of the nodes that a comparison makes are empty.
 * Returns how many are not. */
static size_t nodes_sort(struct kube_field_node *nodes, size_t n, bool *ret_was_ascending)
{
    bool is_sorted = true;
    size_t kept = 0;

    for (size_t i = 0; i < n; i++) {
        if (nodes[i].is_member || nodes[i].below != NULL) {
            is_sorted = is_sorted && (kept == 0 || node_compare(&nodes[kept - 1], &nodes[i]) < 0);
            nodes[kept++] = nodes[i];
        }
    }
    if (!is_sorted) {
        qsort(nodes, kept, sizeof *nodes, node_compare);
    }
    *ret_was_ascending = is_sorted;
    return kept;
}

/* ---- making ---- */

static int set_new(struct arena *a, size_t room, struct kube_field_set **ret_set)
{
    *ret_set = arena_alloc(a, sizeof **ret_set + room * sizeof(*ret_set)->nodes[0]);
    if (*ret_set == NULL) {
        return KVS_E_NOMEM;
    }
    (*ret_set)->n = 0;
    return 0;
}

static const struct kube_field_set *set_or_none(const struct kube_field_set *set)
{
    return set->n == 0 ? NULL : set;
}

static void set_add(struct kube_field_set *set, const struct kube_field_node *node)
{
    if (node->is_member || node->below != NULL) {
        set->nodes[set->n++] = *node;
    }
}

int kube_field_set_make(struct arena *a,
                        struct kube_field_node *nodes,
                        size_t n,
                        const struct kube_field_set **ret_set)
{
    struct kube_field_set *set;
    bool is_unique;
    int err;

    n = nodes_sort(nodes, n, &is_unique);
    if (n == 0) {
        *ret_set = NULL;
        return 0;
    }
    err = set_new(a, n, &set);
    if (err != 0) {
        return err;
    }
    for (size_t i = 0; err == 0 && i < n; i++) {
        struct kube_field_node *last = is_unique || set->n == 0 ? NULL : &set->nodes[set->n - 1];

        if (last != NULL && kube_element_compare(&last->element, &nodes[i].element) == 0) {
            last->is_member = last->is_member || nodes[i].is_member;
            err = kube_field_set_union(a, last->below, nodes[i].below, &last->below);
        } else {
            set_add(set, &nodes[i]);
        }
    }
    *ret_set = set_or_none(set);
    return err;
}

/* ---- reading ---- */

static int element_read_value(yyjson_mut_doc *doc, struct kvs_view text, struct kube_element *e)
{
    const struct kube_json_limits limits = {KUBE_JSON_BYTES_MAX, 16};
    int err = kube_json_read_into(doc, text, &limits, &e->value, NULL);

    if (err == 0 && e->kind == KUBE_ELEMENT_KEY) {
        err = yyjson_mut_is_obj(e->value) && yyjson_mut_obj_size(e->value) > 0
                  ? kube_json_sort_members(e->value, false, NULL, NULL, NULL)
                  : KVS_E_MALFORMED;
    }
    if (err == 0 && e->kind == KUBE_ELEMENT_INDEX && !yyjson_mut_is_int(e->value)) {
        err = KVS_E_MALFORMED;
    }
    return err == KVS_E_TOO_LONG ? KVS_E_MALFORMED : err;
}

/* "f:name". KVS_E_NOT_FOUND: of a kind that nobody knows. */
static int element_read(yyjson_mut_doc *doc, struct kvs_view text, struct kube_element *ret)
{
    const char *at = text.data;

    if (text.len < 2 || at[1] != ':') {
        return KVS_E_MALFORMED;
    }
    *ret = (struct kube_element){.name = view_make(at + 2, text.len - 2)};
    switch (at[0]) {
    case 'f':
        return 0;
    case 'k':
        ret->kind = KUBE_ELEMENT_KEY;
        break;
    case 'v':
        ret->kind = KUBE_ELEMENT_VALUE;
        break;
    case 'i':
        ret->kind = KUBE_ELEMENT_INDEX;
        break;
    default:
        return KVS_E_NOT_FOUND;
    }
    return element_read_value(doc, ret->name, ret);
}

struct set_reader {
    struct arena *arena;
    yyjson_mut_doc *doc;
};

static int set_read(struct set_reader *r,
                    yyjson_mut_val *fields,
                    unsigned depth,
                    bool *ret_member,
                    const struct kube_field_set **ret_set)
{
    size_t room = yyjson_mut_obj_size(fields);
    struct kube_field_node *nodes = arena_calloc(r->arena, room + 1, sizeof *nodes);
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(fields);
    yyjson_mut_val *key;
    size_t n = 0;
    int err = 0;

    *ret_member = false;
    if (nodes == NULL || depth == 0) {
        return nodes == NULL ? KVS_E_NOMEM : KVS_E_TOO_LONG;
    }
    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        if (view_equal_str(kube_json_str(key), ".")) {
            *ret_member = true;
            continue;
        }
        err = element_read(r->doc, kube_json_str(key), &nodes[n].element);
        if (err == 0 && depth > 1 && yyjson_mut_obj_size(key->next) == 0) {
            nodes[n++].is_member = true;
        } else if (err == 0) {
            err = set_read(r, yyjson_mut_obj_iter_get_val(key), depth - 1, &nodes[n].is_member,
                           &nodes[n].below);
            n++;
        } else if (err == KVS_E_NOT_FOUND) {
            err = 0;
        }
    }
    if (err == 0) {
        err = kube_field_set_make(r->arena, nodes, n, ret_set);
    }
    if (err == 0 && *ret_set == NULL) {
        *ret_member = true;
    }
    return err;
}

int kube_field_set_read(struct arena *a,
                        yyjson_mut_doc *doc,
                        yyjson_mut_val *fields,
                        const struct kube_field_set **ret_set)
{
    struct set_reader r = {a, doc};
    const struct kube_field_set *set = NULL;
    bool member;
    int err =
        yyjson_mut_is_raw(fields) ? kube_stored_read_into(doc, ring_text(fields), &fields) : 0;

    err = err != 0 ? err : set_read(&r, fields, KUBE_FIELD_SET_DEPTH_MAX, &member, &set);
    if (err == 0) {
        *ret_set = set;
    }
    return err;
}

/* ---- writing ---- */

/* `scratch` is for the JSON of keys. */
static bool element_write(yyjson_mut_doc *doc,
                          const struct kube_element *e,
                          struct buf *scratch,
                          yyjson_mut_val *key)
{
    struct kvs_view name = e->name;
    char *text;

    if (e->kind != KUBE_ELEMENT_FIELD) {
        scratch->len = 0;
        if (kube_json_write(scratch, e->value) != 0) {
            return false;
        }
        name = buf_view(scratch);
    }
    text = unsafe_yyjson_mut_str_alc(doc, name.len + 2);
    if (text != NULL) {
        text[0] = "fkvi"[e->kind];
        text[1] = ':';
        *short_copy(text + 2, name) = '\0';
    }
    return yyjson_mut_set_strn(key, text, name.len + 2);
}

static bool set_write(yyjson_mut_doc *doc,
                      const struct kube_field_set *set,
                      yyjson_mut_val *to,
                      struct buf *scratch)
{
    for (size_t i = 0; i < set->n; i++) {
        const struct kube_field_node *node = &set->nodes[i];
        yyjson_mut_val *key = yyjson_mut_null(doc);
        yyjson_mut_val *value = yyjson_mut_obj(doc);

        if (!element_write(doc, &node->element, scratch, key) ||
            !yyjson_mut_obj_add(to, key, value)) {
            return false;
        }
        if (node->below != NULL &&
            ((node->is_member &&
              !yyjson_mut_obj_add(value, yyjson_mut_str(doc, "."), yyjson_mut_obj(doc))) ||
             !set_write(doc, node->below, value, scratch))) {
            return false;
        }
    }
    return true;
}

int kube_field_set_write(yyjson_mut_doc *doc,
                         const struct kube_field_set *set,
                         yyjson_mut_val **ret_fields)
{
    yyjson_mut_val *fields = yyjson_mut_obj(doc);
    struct buf scratch;
    bool ok;

    buf_init(&scratch);
    ok = fields != NULL && (set == NULL || set_write(doc, set, fields, &scratch));
    buf_fini(&scratch);
    if (ok) {
        *ret_fields = fields;
    }
    return ok ? 0 : KVS_E_NOMEM;
}

/* ---- algebra ---- */

const struct kube_field_node *kube_field_set_find(const struct kube_field_set *set,
                                                  const struct kube_element *element)
{
    const struct kube_field_node wanted = {.element = *element};

    return set == NULL ? NULL : bsearch(&wanted, set->nodes, set->n, sizeof wanted, node_compare);
}

/* Looks only for the names at the top of `set`, which are few. */
static bool text_may_overlap(struct kvs_view text, const struct kube_field_set *set)
{
    for (size_t i = 0; set != NULL && i < set->n; i++) {
        const struct kube_element *e = &set->nodes[i].element;

        if (e->kind != KUBE_ELEMENT_FIELD || !plain_is(e->name) || e->name.len == 0 ||
            view_search(text, e->name) != NULL) {
            return true;
        }
    }
    return false;
}

bool kube_field_set_may_overlap(yyjson_mut_val *fields, const struct kube_field_set *set)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(fields);
    yyjson_mut_val *key;

    if (yyjson_mut_is_raw(fields)) {
        return text_may_overlap(ring_text(fields), set);
    }
    while (set != NULL && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        struct kube_element element = {.kind = KUBE_ELEMENT_FIELD};
        const struct kube_field_node *node;

        if (view_equal_str(ring_text(key), ".")) {
            continue;
        }
        if (!view_cut_prefix(ring_text(key), "f:", &element.name)) {
            return true;
        }
        node = kube_field_set_find(set, &element);
        if (node != NULL &&
            (node->is_member || kube_field_set_may_overlap(key->next, node->below))) {
            return true;
        }
    }
    return false;
}

enum set_operation {
    SET_UNION,
    SET_INTERSECTION,
    SET_DIFFERENCE,
    SET_RECURSIVE_DIFFERENCE,
};

static int set_operate(struct arena *a,
                       const struct kube_field_set *x,
                       const struct kube_field_set *y,
                       enum set_operation op,
                       const struct kube_field_set **ret_set);

/* An element that both have. */
static int set_operate_node(struct arena *a,
                            const struct kube_field_node *x,
                            const struct kube_field_node *y,
                            enum set_operation op,
                            struct kube_field_set *to)
{
    struct kube_field_node node = *x;
    int err;

    if (op == SET_RECURSIVE_DIFFERENCE && y->is_member) {
        return 0;
    }
    switch (op) {
    case SET_UNION:
        node.is_member = x->is_member || y->is_member;
        break;
    case SET_INTERSECTION:
        node.is_member = x->is_member && y->is_member;
        break;
    case SET_DIFFERENCE:
    case SET_RECURSIVE_DIFFERENCE:
        node.is_member = x->is_member && !y->is_member;
        break;
    }
    err = set_operate(a, x->below, y->below, op, &node.below);
    set_add(to, &node);
    return err;
}

/* Not a union. The small sets of many managers are each compared with one large change, which is
 * not walked for each of them. */
static int set_operate_small(struct arena *a,
                             const struct kube_field_set *x,
                             const struct kube_field_set *y,
                             enum set_operation op,
                             const struct kube_field_set **ret_set)
{
    struct kube_field_set *set;
    int err = set_new(a, x->n, &set);

    for (size_t i = 0; err == 0 && i < x->n; i++) {
        const struct kube_field_node *other = kube_field_set_find(y, &x->nodes[i].element);

        if (other != NULL) {
            err = set_operate_node(a, &x->nodes[i], other, op, set);
        } else if (op != SET_INTERSECTION) {
            set_add(set, &x->nodes[i]);
        }
    }
    if (err == 0) {
        *ret_set = set_or_none(set);
    }
    return err;
}

static int set_operate(struct arena *a,
                       const struct kube_field_set *x,
                       const struct kube_field_set *y,
                       enum set_operation op,
                       const struct kube_field_set **ret_set)
{
    struct kube_field_set *set;
    size_t i = 0;
    size_t j = 0;
    int err;

    if (x == NULL || y == NULL) {
        *ret_set = op == SET_INTERSECTION ? NULL : op == SET_UNION && x == NULL ? y : x;
        return 0;
    }
    if (op != SET_UNION && x->n < y->n / 8) {
        return set_operate_small(a, x, y, op, ret_set);
    }
    err = set_new(a, x->n + y->n, &set);
    while (err == 0 && (i < x->n || j < y->n)) {
        int order = i == x->n ? 1 : j == y->n ? -1 : node_compare(&x->nodes[i], &y->nodes[j]);

        if (order == 0) {
            err = set_operate_node(a, &x->nodes[i++], &y->nodes[j++], op, set);
        } else if (order < 0) {
            if (op != SET_INTERSECTION) {
                set_add(set, &x->nodes[i]);
            }
            i++;
        } else {
            if (op == SET_UNION) {
                set_add(set, &y->nodes[j]);
            }
            j++;
        }
    }
    if (err == 0) {
        *ret_set = set_or_none(set);
    }
    return err;
}

int kube_field_set_union(struct arena *a,
                         const struct kube_field_set *x,
                         const struct kube_field_set *y,
                         const struct kube_field_set **ret_set)
{
    return set_operate(a, x, y, SET_UNION, ret_set);
}

int kube_field_set_intersection(struct arena *a,
                                const struct kube_field_set *x,
                                const struct kube_field_set *y,
                                const struct kube_field_set **ret_set)
{
    return set_operate(a, x, y, SET_INTERSECTION, ret_set);
}

int kube_field_set_difference(struct arena *a,
                              const struct kube_field_set *x,
                              const struct kube_field_set *y,
                              bool recursive,
                              const struct kube_field_set **ret_set)
{
    return set_operate(a, x, y, recursive ? SET_RECURSIVE_DIFFERENCE : SET_DIFFERENCE, ret_set);
}

bool kube_field_set_equal(const struct kube_field_set *x, const struct kube_field_set *y)
{
    if (x == NULL || y == NULL) {
        return x == y;
    }
    for (size_t i = 0; x->n == y->n && i < x->n; i++) {
        if (node_compare(&x->nodes[i], &y->nodes[i]) != 0 ||
            x->nodes[i].is_member != y->nodes[i].is_member ||
            !kube_field_set_equal(x->nodes[i].below, y->nodes[i].below)) {
            return false;
        }
    }
    return x->n == y->n;
}

/* ---- texts ---- */

static void value_print(struct buf *to, yyjson_mut_val *value)
{
    if (kube_json_write(to, value) != 0) {
        buf_append_u8(to, '?');
    }
}

static void element_print_keys(struct buf *to, yyjson_mut_val *keys)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(keys);
    const char *before = "[";
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        buf_append_str(to, before);
        buf_append_view(to, kube_json_str(key));
        buf_append_u8(to, '=');
        value_print(to, yyjson_mut_obj_iter_get_val(key));
        before = ",";
    }
    buf_append_u8(to, ']');
}

void kube_element_print(struct buf *to, const struct kube_element *e)
{
    switch (e->kind) {
    case KUBE_ELEMENT_FIELD:
        buf_append_u8(to, '.');
        buf_append_view(to, e->name);
        break;
    case KUBE_ELEMENT_KEY:
        element_print_keys(to, e->value);
        break;
    case KUBE_ELEMENT_VALUE:
    case KUBE_ELEMENT_INDEX:
        buf_append_str(to, e->kind == KUBE_ELEMENT_VALUE ? "[=" : "[");
        value_print(to, e->value);
        buf_append_u8(to, ']');
        break;
    }
}

static void
set_each(const struct kube_field_set *set, struct buf *path, kube_field_found_fn *found, void *ctx)
{
    size_t len = path->len;

    for (size_t i = 0; i < set->n; i++) {
        if (set->nodes[i].is_member) {
            kube_element_print(path, &set->nodes[i].element);
            if (!path->failed) {
                found(ctx, buf_view(path));
            }
            path->len = len;
        }
    }
    for (size_t i = 0; i < set->n; i++) {
        if (set->nodes[i].below != NULL) {
            kube_element_print(path, &set->nodes[i].element);
            set_each(set->nodes[i].below, path, found, ctx);
            path->len = len;
        }
    }
}

int kube_field_set_each(const struct kube_field_set *set, kube_field_found_fn *found, void *ctx)
{
    struct buf path;
    int err;

    buf_init(&path);
    if (set != NULL) {
        set_each(set, &path, found, ctx);
    }
    err = path.failed ? KVS_E_NOMEM : 0;
    buf_fini(&path);
    return err;
}
