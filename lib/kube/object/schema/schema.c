#include "kube/object/schema/schema.h"

#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/short_view.h"
#include "kube/schema_sizes.h"
#include <stdatomic.h>

/* All tables together are meant to stay small (lib/kube/README.md). */
_Static_assert(sizeof(struct kube_field) == 20, "a field is 20 bytes");
_Static_assert(sizeof(struct kube_message) == 12, "a message is 12 bytes");
_Static_assert(sizeof(struct kube_kind) == 20, "a kind is 20 bytes");
_Static_assert(KUBE_N_FIELDS < UINT16_MAX, "fields are numbered by 16 bits");

size_t kube_n_kinds(void)
{
    return KUBE_N_KINDS;
}

size_t kube_n_messages(void)
{
    return KUBE_N_MESSAGES;
}

const struct kube_kind *kube_kind_at(size_t n)
{
    return n < KUBE_N_KINDS ? &kube_table_kinds[n] : NULL;
}

const struct kube_message *kube_message_at(size_t id)
{
    return id < KUBE_N_MESSAGES ? &kube_table_messages[id] : NULL;
}

const struct kube_group_version *kube_group_version_at(size_t n)
{
    return n < KUBE_N_GROUP_VERSIONS ? &kube_table_group_versions[n] : NULL;
}

size_t kube_message_id_of(const struct kube_message *m)
{
    return (size_t)(m - kube_table_messages);
}

static int compare_str(struct kvs_view text, uint32_t at)
{
    const uint8_t *x = text.data;
    const uint8_t *y = (const uint8_t *)kube_string(at);

    for (size_t i = 0; i < text.len; i++) {
        if (y[i] == '\0' || x[i] != y[i]) {
            return x[i] < y[i] ? -1 : 1;
        }
    }
    return y[text.len] == '\0' ? 0 : -1;
}

static int kind_compare(const struct kube_kind *k,
                        struct kvs_view group,
                        struct kvs_view version,
                        struct kvs_view kind)
{
    int order = compare_str(group, k->group);

    if (order == 0) {
        order = compare_str(version, k->version);
    }
    return order != 0 ? order : compare_str(kind, k->kind);
}

static const struct kube_kind *
kind_search(struct kvs_view group, struct kvs_view version, struct kvs_view kind)
{
    size_t low = 0;
    size_t high = KUBE_N_KINDS;

    while (low < high) {
        size_t mid = low + (high - low) / 2;
        int order = kind_compare(&kube_table_kinds[mid], group, version, kind);

        if (order == 0) {
            return &kube_table_kinds[mid];
        }
        if (order < 0) {
            high = mid;
        } else {
            low = mid + 1;
        }
    }
    return NULL;
}

/* Status is at home in "v1", the options in meta.k8s.io/v1. */
static const struct kube_kind *kind_of_any_group(struct kvs_view kind)
{
    static const char *const homes[] = {"meta.k8s.io", ""};

    for (size_t i = 0; i < ARRAY_LEN(homes); i++) {
        const struct kube_kind *k = kind_search(view_str(homes[i]), VIEW_LITERAL("v1"), kind);

        if (k != NULL && (k->flags & KUBE_KIND_ANY_GROUP) != 0) {
            return k;
        }
    }
    return NULL;
}

const struct kube_kind *
kube_kind_find(struct kvs_view group, struct kvs_view version, struct kvs_view kind)
{
    const struct kube_kind *k = kind_search(group, version, kind);

    return k != NULL ? k : kind_of_any_group(kind);
}

const struct kube_kind *kube_kind_find_api(struct kvs_view api_version, struct kvs_view kind)
{
    const char *slash = api_version.len > 0 ? memchr(api_version.data, '/', api_version.len) : NULL;
    size_t group_len;

    if (slash == NULL) {
        return kube_kind_find(VIEW_LITERAL(""), api_version, kind);
    }
    group_len = (size_t)(slash - (const char *)api_version.data);
    return kube_kind_find(view_make(api_version.data, group_len),
                          view_make(slash + 1, api_version.len - group_len - 1), kind);
}

const struct kube_kind *kube_kind_preferred(struct kvs_view group, struct kvs_view kind)
{
    for (size_t i = 0; i < KUBE_N_GROUP_VERSIONS; i++) {
        const struct kube_group_version *gv = &kube_table_group_versions[i];
        const struct kube_kind *k = NULL;

        if (compare_str(group, gv->group) == 0) {
            k = kind_search(group, view_str(kube_string(gv->version)), kind);
        }
        if (k != NULL) {
            return k;
        }
    }
    return NULL;
}

const struct kube_kind *kube_kind_item(const struct kube_kind *kind)
{
    return kind->item == KUBE_NO_KIND ? NULL : kube_kind_at(kind->item);
}

const struct kube_message *kube_message_find(struct kvs_view name)
{
    size_t low = 0;
    size_t high = KUBE_N_MESSAGES;

    while (low < high) {
        size_t mid = low + (high - low) / 2;
        int order = compare_str(name, kube_table_messages[mid].name);

        if (order == 0) {
            return &kube_table_messages[mid];
        }
        if (order < 0) {
            high = mid;
        } else {
            low = mid + 1;
        }
    }
    return NULL;
}

const char *kube_message_go_name(const struct kube_message *m)
{
    return strrchr(kube_message_name(m), '.') + 1;
}

const char *kube_message_go_type(const struct kube_message *m)
{
    const char *at = kube_message_go_name(m) - 1;

    while (at > kube_message_name(m) && at[-1] != '.') {
        at--;
    }
    return at;
}

/* The mark holds the length. Without a call to memcmp, a look-up needs no stack frame. */
static inline bool
field_is(const struct kube_message *m, size_t pos, struct kvs_view name, size_t mark)
{
    const char *own;

    if (pos >= m->n_flat || kube_table_marks[m->first_flat + pos] != mark) {
        return false;
    }
    own = kube_field_name(kube_field_flat(m, pos));
    for (; name.len > 16; name.len -= 8) {
        if (short_load(name.data, name.len - 8, 8) != short_load(own, name.len - 8, 8)) {
            return false;
        }
    }
    return short_equal(name, view_make(own, name.len));
}

__attribute__((noinline)) static int field_search(const struct kube_message *m,
                                                  struct kvs_view name,
                                                  size_t mark,
                                                  size_t hint,
                                                  _Atomic uint8_t *guess)
{
    for (size_t i = 0; i < m->n_flat; i++, hint++) {
        hint = hint < m->n_flat ? hint : 0;
        if (field_is(m, hint, name, mark)) {
            atomic_store_explicit(guess, (uint8_t)hint, memory_order_relaxed);
            return (int)hint;
        }
    }
    return -1;
}

/* Where a name was found last. A guess is checked, so any thread may overwrite it. */
static _Atomic uint8_t *guess_for(uint32_t hash)
{
    enum { GUESS_BITS = 13 };
    static _Atomic uint8_t guesses[1 << GUESS_BITS];

    return &guesses[hash * 0x9e3779b1U >> (32 - GUESS_BITS)];
}

/* tools/kube-schema computes the same mark. */
__attribute__((noinline)) static int
field_by_text(const struct kube_message *m, struct kvs_view name, size_t hint)
{
    const uint8_t *at = name.data;
    _Atomic uint8_t *guess;
    size_t mark;
    size_t pos;

    if (name.len == 0) {
        return -1;
    }
    mark = name.len << 8 | (uint8_t)(at[0] + 3 * at[name.len / 2] + 7 * at[name.len - 1]);
    guess = guess_for((uint32_t)(mark << 16 | m->first_flat));
    pos = atomic_load_explicit(guess, memory_order_relaxed);
    return field_is(m, pos, name, mark) ? (int)pos : field_search(m, name, mark, hint, guess);
}

__attribute__((noinline)) static int
field_learn(const struct kube_message *m, struct kvs_view name, size_t hint, _Atomic uint8_t *guess)
{
    int pos = field_by_text(m, name, hint);

    atomic_store_explicit(guess, (uint8_t)pos, memory_order_relaxed);
    return pos;
}

int kube_field_find(const struct kube_message *m, struct kvs_view name, size_t hint)
{
    _Atomic uint8_t *guess;
    uint32_t at;
    size_t pos;

    if (!kube_is_schema_string(name.data)) {
        return field_by_text(m, name, hint);
    }
    at = (uint32_t)((const char *)name.data - kube_table_strings);
    guess = guess_for(at << 13 ^ m->first_flat);
    pos = atomic_load_explicit(guess, memory_order_relaxed);
    return pos < m->n_flat && kube_field_flat(m, pos)->name == at &&
                   (size_t)(kube_table_marks[m->first_flat + pos] >> 8) == name.len
               ? (int)pos
               : field_learn(m, name, hint, guess);
}

const struct kube_field *kube_field_named(const struct kube_message *m, struct kvs_view name)
{
    int pos = kube_field_find(m, name, 0);

    return pos < 0 ? NULL : kube_field_flat(m, (size_t)pos);
}

const struct kube_field *kube_field_numbered(const struct kube_message *m, uint32_t number)
{
    size_t low = 0;
    size_t high = m->n_fields;

    if (number == 0) {
        return NULL;
    }
    while (low < high) {
        size_t mid = low + (high - low) / 2;
        const struct kube_field *f = kube_field_by_number(m, mid);

        if (f->number == number) {
            return f;
        }
        if (number < f->number) {
            high = mid;
        } else {
            low = mid + 1;
        }
    }
    return NULL;
}

static const struct kube_enum *field_enum(const struct kube_field *f)
{
    return &kube_table_enums[f->type == KUBE_TYPE_STRING ? f->target : 0];
}

size_t kube_field_n_enum(const struct kube_field *f)
{
    return field_enum(f)->n;
}

const char *kube_field_enum(const struct kube_field *f, size_t n)
{
    kvs_assert(n < kube_field_n_enum(f));
    return kube_string(kube_table_enum_values[field_enum(f)->first + n]);
}

bool kube_rule_key(const struct kube_rule *rule, size_t n, struct kvs_view *ret_key)
{
    const char *at = kube_string(rule->list_keys);
    size_t len = 0;

    for (; n > 0 && *at != '\0'; at++) {
        n -= *at == ',';
    }
    while (at[len] != ',' && at[len] != '\0') {
        len++;
    }
    *ret_key = view_make(at, len);
    return len > 0;
}
