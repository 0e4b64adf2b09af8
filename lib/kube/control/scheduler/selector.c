#include "kube/control/scheduler/selector.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/pod/needs.h"

static int selector_new(struct sched_selector **ret_selector)
{
    struct sched_selector *s = kvs_calloc(1, sizeof *s);

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->refs = 1;
    s->labels.nothing = true;
    s->namespace_labels.nothing = true;
    arena_init(&s->arena, 0);
    arena_init(&s->labels.arena, 0);
    arena_init(&s->namespace_labels.arena, 0);
    buf_init(&s->text);
    *ret_selector = s;
    return 0;
}

struct sched_selector *sched_selector_ref(struct sched_selector *s)
{
    s->refs++;
    return s;
}

void sched_selector_unref(struct sched_selector *s)
{
    if (s == NULL || --s->refs > 0) {
        return;
    }
    kube_label_selector_fini(&s->labels);
    kube_label_selector_fini(&s->namespace_labels);
    arena_fini(&s->arena);
    buf_fini(&s->text);
    kvs_free(s);
}

static int view_order(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

static int namespaces_read(struct sched_selector *s, yyjson_mut_val *list, struct kvs_view own)
{
    size_t n = yyjson_mut_arr_size(list);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);

    s->namespaces = arena_calloc(&s->arena, n + 1, sizeof *s->namespaces);
    if (s->namespaces == NULL) {
        return KVS_E_NOMEM;
    }
    for (s->n_namespaces = 0; s->n_namespaces < n; s->n_namespaces++) {
        if (arena_copy(&s->arena, kube_json_str(yyjson_mut_arr_iter_next(&it)),
                       &s->namespaces[s->n_namespaces]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    if (n == 0 && !s->by_labels) {
        s->n_namespaces = 1;
        return arena_copy(&s->arena, own, &s->namespaces[0]);
    }
    if (n > 1) {
        qsort(s->namespaces, n, sizeof *s->namespaces, view_order);
    }
    return 0;
}

/* Reads a LabelSelector over `to`; what is none, or wrong, leaves one that selects nothing. */
static int labels_read(yyjson_mut_val *object, struct kube_label_selector *to)
{
    struct kube_label_selector read;
    int err = kube_label_selector_read(object, &read, NULL);

    if (err == 0) {
        kube_label_selector_fini(to);
        *to = read;
    }
    return err == KVS_E_NOMEM ? err : 0;
}

/* Appends "key in (value)" for the keys that the pod has a label of. */
static void
keys_print(yyjson_mut_val *keys, const char *op, const struct sched_who *pod, struct buf *to)
{
    size_t n = yyjson_mut_arr_size(keys);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(keys);

    for (size_t i = 0; i < n; i++) {
        const struct kube_label *label = kube_label_find(
            pod->labels, pod->n_labels, kube_json_str(yyjson_mut_arr_iter_next(&it)));

        if (label != NULL) {
            buf_append_str(to, to->len > 0 ? "," : "");
            buf_append_view(to, label->key);
            buf_append_str(to, op);
            buf_append_view(to, label->value);
            buf_append_str(to, ")");
        }
    }
}

/* Replaces the labels by what the text says; one that cannot be read selects nothing. */
static int labels_parse(struct sched_selector *s, struct kvs_view text)
{
    struct kube_label_selector read;
    int err = kube_label_selector_parse(text, &read, NULL);

    kube_label_selector_fini(&s->labels);
    s->labels = (struct kube_label_selector){.nothing = true};
    arena_init(&s->labels.arena, 0);
    if (err == 0) {
        s->labels = read;
    }
    return err == KVS_E_NOMEM ? err : 0;
}

/* Adds what the pod's own labels ask for. Selecting nothing stays that. */
static int labels_add_keys(struct sched_selector *s,
                           yyjson_mut_val *same,
                           yyjson_mut_val *other,
                           const struct sched_who *pod)
{
    struct buf text;
    size_t before;
    int err = 0;

    if (s->labels.nothing || yyjson_mut_arr_size(same) + yyjson_mut_arr_size(other) == 0) {
        return 0;
    }
    buf_init(&text);
    kube_label_selector_print(&s->labels, &text);
    before = text.len;
    keys_print(same, " in (", pod, &text);
    keys_print(other, " notin (", pod, &text);
    if (text.failed) {
        err = KVS_E_NOMEM;
    } else if (text.len > before) {
        err = labels_parse(s, buf_view(&text));
    }
    buf_fini(&text);
    return err;
}

/* The text that tells equal selectors. */
static int selector_seal(struct sched_selector *s)
{
    for (size_t i = 0; i < s->n_namespaces; i++) {
        buf_append_view(&s->text, s->namespaces[i]);
        buf_append_u8(&s->text, ' ');
    }
    if (s->by_labels) {
        buf_append_str(&s->text, s->namespace_labels.nothing ? "+!" : "+");
        kube_label_selector_print(&s->namespace_labels, &s->text);
    }
    buf_append_str(&s->text, s->labels.nothing ? "|!" : "|");
    kube_label_selector_print(&s->labels, &s->text);
    return s->text.failed ? KVS_E_NOMEM : 0;
}

int sched_selector_read_term(yyjson_mut_val *term,
                             const struct sched_who *pod,
                             struct sched_selector **ret_selector)
{
    yyjson_mut_val *by_labels = kube_json_get(term, "namespaceSelector");
    struct sched_selector *s;

    if (selector_new(&s) != 0) {
        return KVS_E_NOMEM;
    }
    s->by_labels = yyjson_mut_is_obj(by_labels);
    if (namespaces_read(s, kube_json_get(term, "namespaces"), pod->namespace) != 0 ||
        labels_read(by_labels, &s->namespace_labels) != 0 ||
        labels_read(kube_json_get(term, "labelSelector"), &s->labels) != 0 ||
        labels_add_keys(s, kube_json_get(term, "matchLabelKeys"),
                        kube_json_get(term, "mismatchLabelKeys"), pod) != 0 ||
        selector_seal(s) != 0) {
        sched_selector_unref(s);
        return KVS_E_NOMEM;
    }
    *ret_selector = s;
    return 0;
}

int sched_selector_read_labels(yyjson_mut_val *selector,
                               yyjson_mut_val *keys,
                               const struct sched_who *pod,
                               struct sched_selector **ret_selector)
{
    struct sched_selector *s;

    if (selector_new(&s) != 0) {
        return KVS_E_NOMEM;
    }
    if (namespaces_read(s, NULL, pod->namespace) != 0 || labels_read(selector, &s->labels) != 0 ||
        labels_add_keys(s, keys, NULL, pod) != 0 || selector_seal(s) != 0) {
        sched_selector_unref(s);
        return KVS_E_NOMEM;
    }
    *ret_selector = s;
    return 0;
}

int sched_selector_parse(struct kvs_view text,
                         struct kvs_view namespace,
                         struct sched_selector **ret_selector)
{
    struct sched_selector *s;

    if (selector_new(&s) != 0) {
        return KVS_E_NOMEM;
    }
    if (namespaces_read(s, NULL, namespace) != 0 || labels_parse(s, text) != 0 ||
        selector_seal(s) != 0) {
        sched_selector_unref(s);
        return KVS_E_NOMEM;
    }
    *ret_selector = s;
    return 0;
}

bool sched_selector_matches(const struct sched_selector *s, const struct sched_who *pod)
{
    bool meant = false;

    for (size_t i = 0; i < s->n_namespaces && !meant; i++) {
        meant = view_equal(s->namespaces[i], pod->namespace);
    }
    if (!meant && s->by_labels) {
        meant = kube_label_selector_matches_labels(&s->namespace_labels, pod->namespace_labels,
                                                   pod->n_namespace_labels);
    }
    return meant && kube_label_selector_matches_labels(&s->labels, pod->labels, pod->n_labels);
}

static uint64_t bits_of(struct kvs_view key, struct kvs_view value)
{
    uint64_t hash = checksum64(value.data, value.len, checksum64(key.data, key.len, 0));

    return UINT64_C(1) << hash % 64 | UINT64_C(1) << (hash >> 6) % 64;
}

uint64_t sched_label_bits(const struct kube_label *labels, size_t n_labels)
{
    uint64_t bits = 0;

    for (size_t i = 0; i < n_labels; i++) {
        bits |= bits_of(labels[i].key, labels[i].value);
    }
    return bits;
}

uint64_t sched_selector_bits(const struct sched_selector *s)
{
    uint64_t bits = 0;

    for (size_t i = 0; i < s->labels.count; i++) {
        const struct kube_label_requirement *r = &s->labels.items[i];

        if ((r->op == KUBE_LABEL_EQUALS || r->op == KUBE_LABEL_IN) && r->n_values == 1) {
            bits |= bits_of(r->key, r->values[0]);
        }
    }
    return bits;
}
