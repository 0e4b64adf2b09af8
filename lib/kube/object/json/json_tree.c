/* JSON trees: members by name, copies, comparison, members that are there twice. */
#include <stdlib.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/unzeroed.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/json/json_member.h"
#include "kube/object/json/ring.h"
#include "kube/object/json/tree.h"
#include "kube/object/text/timestamp.h"

struct kvs_view kube_json_str(yyjson_mut_val *value)
{
    if (!yyjson_mut_is_str(value)) {
        return (struct kvs_view){NULL, 0};
    }
    return view_make(yyjson_mut_get_str(value), yyjson_mut_get_len(value));
}

/* Among the `n` members from `key` on. */
__attribute__((noinline)) static yyjson_mut_val *
member_find(yyjson_mut_val *key, size_t n, struct kvs_view name)
{
    for (; n > 0; n--, key = key->next->next) {
        if (short_equal(ring_text(key), name)) {
            return key->next;
        }
    }
    return NULL;
}

/* Most names that are looked up are absent. The lengths alone mostly show that. */
yyjson_mut_val *kube_json_get_view(yyjson_mut_val *object, struct kvs_view name)
{
    size_t n = name.data == NULL ? 0 : yyjson_mut_obj_size(object);

    for (yyjson_mut_val *key = n == 0 ? NULL : ring_first(object); n > 0; n--) {
        if (ring_text(key).len == name.len) {
            return member_find(key, n, name);
        }
        key = key->next->next;
    }
    return NULL;
}

struct kvs_view kube_json_get_text(yyjson_mut_val *object, struct kvs_view name)
{
    return kube_json_str(kube_json_get_view(object, name));
}

bool kube_json_is(yyjson_mut_val *object, const char *name, const char *text)
{
    return view_equal_str(kube_json_get_str(object, name), text);
}

bool kube_json_get_bool(yyjson_mut_val *object, const char *name)
{
    return yyjson_mut_get_bool(kube_json_get(object, name));
}

int64_t kube_json_get_int(yyjson_mut_val *object, const char *name, int64_t absent)
{
    yyjson_mut_val *value = kube_json_get(object, name);

    return yyjson_mut_is_int(value) ? yyjson_mut_get_sint(value) : absent;
}

int64_t kube_json_get_time(yyjson_mut_val *object, const char *name)
{
    struct kvs_view text = kube_json_get_str(object, name);
    struct kube_time t;

    return text.len > 0 && kube_time_parse(text, &t, NULL) == 0 ? t.seconds : 0;
}

void kube_json_remove(yyjson_mut_val *object, const char *name)
{
    (void)yyjson_mut_obj_remove_key(object, name); /* NULL: it was not there */
}

/* ---- comparison ---- */

static bool numbers_equal(yyjson_mut_val *a, yyjson_mut_val *b)
{
    if (yyjson_mut_is_real(a) || yyjson_mut_is_real(b)) {
        double x = yyjson_mut_get_num(a);
        double y = yyjson_mut_get_num(b);

        return x <= y && x >= y;
    }
    if (yyjson_mut_is_sint(a) != yyjson_mut_is_sint(b) &&
        (yyjson_mut_get_sint(a) < 0 || yyjson_mut_get_sint(b) < 0)) {
        return false; /* a negative number has the bits of a large positive one */
    }
    return yyjson_mut_get_uint(a) == yyjson_mut_get_uint(b);
}

static bool arrays_equal(yyjson_mut_val *a, yyjson_mut_val *b)
{
    yyjson_mut_arr_iter x = yyjson_mut_arr_iter_with(a);
    yyjson_mut_arr_iter y = yyjson_mut_arr_iter_with(b);
    yyjson_mut_val *value;

    while ((value = yyjson_mut_arr_iter_next(&x)) != NULL) {
        if (!kube_json_equal(value, yyjson_mut_arr_iter_next(&y))) {
            return false;
        }
    }
    return true;
}

/* The `n` members from `key` on. Without memory for an index it only takes longer. */
__attribute__((noinline)) static bool rest_equal(yyjson_mut_val *key, size_t n, yyjson_mut_val *b)
{
    KVS_UNZEROED struct kube_tree_index index;
    bool is_indexed = kube_tree_index_init(&index, b) == 0;
    bool equal = true;

    for (; equal && n > 0; n--, key = key->next->next) {
        const struct kube_tree_slot *slot = kube_tree_index_find(&index, kube_json_str(key));
        yyjson_mut_val *other = slot != NULL  ? kube_tree_slot_value(slot)
                                : !is_indexed ? kube_json_get_view(b, kube_json_str(key))
                                              : NULL;

        equal = kube_json_equal(yyjson_mut_obj_iter_get_val(key), other);
    }
    kube_tree_index_fini(&index);
    return equal;
}

/* Trees are mostly in the same order. */
static bool objects_equal(yyjson_mut_val *a, yyjson_mut_val *b)
{
    yyjson_mut_val *key = ring_first(a);
    yyjson_mut_val *other = ring_first(b);

    for (size_t n = unsafe_yyjson_get_len(a); n > 0; n--) {
        if (!short_equal(ring_text(key), ring_text(other))) {
            return rest_equal(key, n, b);
        }
        if (!ring_is_same(key->next, other->next) && !kube_json_equal(key->next, other->next)) {
            return false;
        }
        key = key->next->next;
        other = other->next->next;
    }
    return true;
}

/* `raw` is compact JSON, so another order of its members has the same length. Without memory to
 * read it, the values count as different. */
__attribute__((noinline)) static bool raw_equal(yyjson_mut_val *raw, yyjson_mut_val *other)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_view text = ring_text(raw);
    yyjson_mut_doc *doc = NULL;
    bool equal;

    if (yyjson_mut_is_raw(other) &&
        (text.len != ring_text(other).len || view_equal(text, ring_text(other)))) {
        return text.len == ring_text(other).len;
    }
    equal = kube_json_read(text, &limits, kube_json_heap(), &doc, NULL) == 0 &&
            kube_json_equal(doc->root, other);
    yyjson_mut_doc_free(doc);
    return equal;
}

bool kube_json_equal(yyjson_mut_val *a, yyjson_mut_val *b)
{
    if (yyjson_mut_is_raw(a) || yyjson_mut_is_raw(b)) {
        return yyjson_mut_is_raw(a) ? raw_equal(a, b) : raw_equal(b, a);
    }
    if (a == NULL || b == NULL || yyjson_mut_get_type(a) != yyjson_mut_get_type(b)) {
        return a == b;
    }
    switch (yyjson_mut_get_type(a)) {
    case YYJSON_TYPE_NUM:
        return numbers_equal(a, b);
    case YYJSON_TYPE_BOOL:
        return yyjson_mut_get_bool(a) == yyjson_mut_get_bool(b);
    case YYJSON_TYPE_STR:
        return short_equal(ring_text(a), ring_text(b));
    case YYJSON_TYPE_ARR:
        return yyjson_mut_arr_size(a) == yyjson_mut_arr_size(b) && arrays_equal(a, b);
    case YYJSON_TYPE_OBJ:
        return yyjson_mut_obj_size(a) == yyjson_mut_obj_size(b) && objects_equal(a, b);
    default:
        return true;
    }
}

/* ---- members by order ---- */

struct kvs_view kube_member_name(const struct kube_member *m)
{
    return kube_json_str(m->key);
}

static int compare_members(const void *a, const void *b)
{
    const struct kube_member *x = a;
    const struct kube_member *y = b;
    int order = short_compare(ring_text(x->key), ring_text(y->key));

    if (order != 0) {
        return order;
    }
    return x->at < y->at ? -1 : 1;
}

static int compare_places(const void *a, const void *b)
{
    const struct kube_member *x = a;
    const struct kube_member *y = b;

    return x->at < y->at ? -1 : x->at > y->at;
}

static bool members_ascend(yyjson_mut_val *object)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(object);
    yyjson_mut_val *before = yyjson_mut_obj_iter_next(&it);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        if (short_compare(ring_text(before), ring_text(key)) >= 0) {
            return false;
        }
        before = key;
    }
    return true;
}

static void members_take(yyjson_mut_val *object, struct kube_member *members)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(object);
    yyjson_mut_val *key;
    size_t n = 0;

    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        members[n] = (struct kube_member){key, yyjson_mut_obj_iter_get_val(key), n};
        n++;
    }
}

/* Sorted members, equal names in the order of the text; the last of each stays. */
static size_t members_unique(struct kube_member *members,
                             size_t n,
                             const struct kube_json_path *path,
                             kube_json_found_fn *found,
                             void *ctx)
{
    size_t kept = 0;

    for (size_t i = 0; i < n; i++) {
        if (i + 1 < n && short_equal(ring_text(members[i].key), ring_text(members[i + 1].key))) {
            struct kube_json_path at = {path, KUBE_JSON_KEY, kube_member_name(&members[i]), 0};

            if (found != NULL) {
                found(ctx, &at);
            }
            continue;
        }
        members[kept++] = members[i];
    }
    return kept;
}

enum { FEW_MEMBERS = 64 };

/* Most objects are small, and sorted except for a member that was just added. */
static void members_sort(struct kube_member *members, size_t n)
{
    if (n > FEW_MEMBERS) {
        qsort(members, n, sizeof *members, compare_members);
        return;
    }
    for (size_t i = 1; i < n; i++) {
        struct kube_member member = members[i];
        size_t at = i;

        for (; at > 0 && compare_members(&member, &members[at - 1]) < 0; at--) {
            members[at] = members[at - 1];
        }
        members[at] = member;
    }
}

int kube_json_sort_members(yyjson_mut_val *object,
                           bool keep_order,
                           const struct kube_json_path *path,
                           kube_json_found_fn *found,
                           void *ctx)
{
    size_t n = yyjson_mut_obj_size(object);
    KVS_UNZEROED struct kube_member few[FEW_MEMBERS];
    struct kube_member *members;
    size_t kept;

    if (n < 2 || members_ascend(object)) {
        return 0;
    }
    members = n <= FEW_MEMBERS ? few : kvs_calloc(n, sizeof *members);
    if (members == NULL) {
        return KVS_E_NOMEM;
    }
    members_take(object, members);
    members_sort(members, n);
    kept = members_unique(members, n, path, found, ctx);
    if (keep_order) {
        qsort(members, kept, sizeof *members, compare_places);
    }
    if (!keep_order || kept < n) {
        (void)yyjson_mut_obj_clear(object);
        for (size_t i = 0; i < kept; i++) {
            (void)yyjson_mut_obj_add(object, members[i].key, members[i].value);
        }
    }
    if (members != few) {
        kvs_free(members);
    }
    return 0;
}

struct duplicates {
    kube_json_found_fn *found;
    void *ctx;
};

static int
drop_below(yyjson_mut_val *value, const struct kube_json_path *path, const struct duplicates *d)
{
    struct kube_json_path at = {path, KUBE_JSON_INDEX, {NULL, 0}, 0};
    yyjson_mut_arr_iter elements = yyjson_mut_arr_iter_with(value);
    yyjson_mut_obj_iter members;
    yyjson_mut_val *next;
    int err = 0;

    while (err == 0 && (next = yyjson_mut_arr_iter_next(&elements)) != NULL) {
        err = drop_below(next, &at, d);
        at.index++;
    }
    if (!yyjson_mut_is_obj(value)) {
        return err;
    }
    err = kube_json_sort_members(value, true, path, d->found, d->ctx);
    members = yyjson_mut_obj_iter_with(value);
    at.step = KUBE_JSON_KEY;
    while (err == 0 && (next = yyjson_mut_obj_iter_next(&members)) != NULL) {
        at.name = kube_json_str(next);
        err = drop_below(yyjson_mut_obj_iter_get_val(next), &at, d);
    }
    return err;
}

int kube_json_drop_duplicates(yyjson_mut_val *value, kube_json_found_fn *found, void *ctx)
{
    struct duplicates d = {found, ctx};

    return drop_below(value, NULL, &d);
}
