#include "extremes.h"

#include <signal.h>
#include <stdio.h>
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/common_interface_defs.h>
#endif

#include "test_base.h"

#include "base/rand.h"
#include "base/text_file.h"
#include "json_doc.h"
#include "kube/object/codec/decode.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/yaml.h"
#include "kube/object/kinds/strategy.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/number.h"

enum { OBJECTS_MAX = 32, SPOTS_MAX = 1024, VALUES_MAX = 6, ROUNDS = 40 };

/* As JSON, the greatest first. The second of 64 bits is the first whose nanoseconds do not fit. */
static const char *const values[KUBE_TYPE_COUNT][VALUES_MAX] = {
    [KUBE_TYPE_INT32] = {"2147483647", "-2147483648", "0"},
    [KUBE_TYPE_INT64] = {"9223372036854775807", "-9223372036854775808", "0", "9223372037"},
    [KUBE_TYPE_STRING] = {"\"9223372036854775807\"", "\"-9223372036854775808\"", "\"1\""},
    [KUBE_TYPE_QUANTITY] = {"\"9e30\"", "\"-9e30\"", "\"0\"", "\"7Ei\"", "\"1n\""},
    [KUBE_TYPE_INT_OR_STRING] = {"2147483647", "-2147483648", "0", "\"9223372036854775807%\"",
                                 "\"100%\""},
    [KUBE_TYPE_TIME] = {"\"9999-12-31T23:59:59Z\"", "\"0001-01-01T00:00:01Z\""},
    [KUBE_TYPE_MICRO_TIME] = {"\"9999-12-31T23:59:59.999999Z\"", "\"0001-01-01T00:00:01.000000Z\""},
    [KUBE_TYPE_DURATION] = {"\"2562047h\"", "\"-2562047h\"", "\"0s\""},
};

/* A member that can take extreme values. */
struct spot {
    size_t object;
    yyjson_mut_val *parent;
    const char *name;
    enum kube_type type;
    yyjson_mut_val *usual; /* NULL: absent */
    yyjson_mut_val *now;
};

struct scene {
    struct kube_edit edit;
    yyjson_mut_val *given[OBJECTS_MAX];
    yyjson_mut_doc *usual[OBJECTS_MAX];   /* as the API server would store `given` */
    yyjson_mut_doc *changed[OBJECTS_MAX]; /* the same with extreme values; NULL: it has none */
    struct extreme_object shown[OBJECTS_MAX];
    size_t n_objects;
    struct spot spots[SPOTS_MAX];
    size_t n_spots;
    extremes_fn *fn;
    void *ctx;
    size_t n_calls;
};

static const struct scene *running;

static void print_changes(void)
{
    for (size_t i = 0; running != NULL && i < running->n_spots; i++) {
        const struct spot *spot = &running->spots[i];
        yyjson_mut_val *object = running->given[spot->object];
        BUF(text);

        if (spot->now != spot->usual && kube_json_write(&text, spot->now) == 0) {
            (void)fprintf(
                stderr, "%.*s %.*s: %s is %.*s\n", PRINT_VIEW(kube_json_get_str(object, "kind")),
                PRINT_VIEW(kube_meta_name(object)), spot->name, PRINT_VIEW(buf_view(&text)));
        }
    }
}

/* cmocka replaces the sanitizer's handler, whose report says where an overflow has trapped. */
static struct sigaction on_trap;

__attribute__((constructor)) static void keep_trap_handler(void)
{
    (void)sigaction(SIGILL, NULL, &on_trap);
#ifdef __SANITIZE_ADDRESS__
    __sanitizer_set_death_callback(print_changes);
#endif
}

/* --- objects ---------------------------------------------------------------------------------- */

static const struct kube_kind *kind_of(yyjson_mut_val *object)
{
    const struct kube_kind *kind = kube_kind_find_api(kube_json_get_str(object, "apiVersion"),
                                                      kube_json_get_str(object, "kind"));

    assert_non_null(kind);
    return kind;
}

/* A patch may have directives, which are unknown fields. */
static bool decode(yyjson_mut_doc *doc, yyjson_mut_val *object, bool is_patch, struct buf *why)
{
    struct kube_report report;
    bool ok;

    kube_report_init(&report, true);
    ok = kube_decode(doc, kube_kind_message(kind_of(object)), object, &report) == 0 &&
         (is_patch || report.n_findings == 0);
    if (!ok) {
        buf_printf(why, "%.*s %s", PRINT_VIEW(buf_view(&report.error)),
                   report.n_findings > 0 ? kube_report_finding(&report, 0) : "");
    }
    kube_report_fini(&report);
    return ok;
}

void extremes_assert_readable(yyjson_mut_val *object)
{
    DOC(doc) = kube_json_new(kube_json_heap());
    BUF(why);

    if (!decode(doc, kube_json_copy(doc, object), true, &why)) {
        print_changes();
        fail_msg("%.*s", PRINT_VIEW(buf_view(&why)));
    }
}

/* As if the object were created, and then got its status. */
static bool validate(struct kube_change change, yyjson_mut_val *object, struct buf *why)
{
    struct kube_errors errors;
    bool ok;

    kube_errors_init(&errors);
    kube_strategy_validate(&change, object, &errors);
    if (errors.count == 0 && kube_json_get(object, "status") != NULL) {
        yyjson_mut_val *old = kube_json_copy(change.doc, object);

        kube_json_remove(old, "status");
        change.sub = KUBE_SUB_STATUS;
        kube_strategy_validate_update(&change, object, old, &errors);
    }
    ok = errors.count == 0;
    if (!ok) {
        buf_printf(why, "%s: %s", errors.items[0].field, errors.items[0].body);
    }
    kube_errors_fini(&errors);
    return ok;
}

/* What the API server would store; NULL if it would refuse. */
static yyjson_mut_doc *admit(yyjson_mut_val *given, struct buf *why)
{
    const struct kube_kind *kind = kind_of(given);
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *object = kube_json_copy(doc, given);
    const struct kube_change change = {
        .resource = kube_resource_by_kind(view_str(kube_string(kind->group)),
                                          view_str(kube_string(kind->version)),
                                          view_str(kube_string(kind->kind))),
        .doc = doc};

    if (!decode(doc, object, false, why) || kube_strategy_default(&change, object) != 0 ||
        !validate(change, object, why)) {
        yyjson_mut_doc_free(doc);
        return NULL;
    }
    yyjson_mut_doc_set_root(doc, object);
    return doc;
}

/* --- spots ------------------------------------------------------------------------------------ */

static void add_spot(struct scene *s, yyjson_mut_val *parent, const char *name, enum kube_type type)
{
    yyjson_mut_val *usual = kube_json_get(parent, name);
    int64_t number;

    if (type == KUBE_TYPE_STRING ? number_parse(kube_json_str(usual), &number)
                                 : values[type][0] != NULL) {
        assert_true(s->n_spots < SPOTS_MAX);
        s->spots[s->n_spots++] = (struct spot){s->n_objects, parent, name, type, usual, usual};
    }
}

static void find_spots(struct scene *s, const struct kube_message *m, yyjson_mut_val *object)
{
    for (size_t i = 0; yyjson_mut_is_obj(object) && i < m->n_flat; i++) {
        const struct kube_field *f = kube_field_flat(m, i);
        const struct kube_message *inner = kube_field_message(f);
        const char *name = kube_field_name(f);
        yyjson_mut_val *value = kube_json_get(object, name);

        if (f->shape == KUBE_SHAPE_MAP) {
            JSON_EACH_KEY(key, value) {
                if (inner != NULL) {
                    find_spots(s, inner, yyjson_mut_obj_iter_get_val(key));
                } else if (f->type != KUBE_TYPE_STRING || strcmp(name, "annotations") == 0) {
                    add_spot(s, value, yyjson_mut_get_str(key), f->type);
                }
            }
        } else if (inner != NULL) {
            find_spots(s, inner, value);
            JSON_EACH(item, value) {
                find_spots(s, inner, item);
            }
        } else if (f->shape == KUBE_SHAPE_ONE && f->type != KUBE_TYPE_STRING) {
            add_spot(s, object, name, f->type);
        }
    }
}

static void put(struct scene *s, struct spot *spot, yyjson_mut_val *value)
{
    spot->now = value;
    edit_copy(&s->edit, spot->parent, spot->name, value);
    assert_false(s->edit.failed);
}

/* False if there is no such value, or the object would be invalid with it. */
static bool try_value(struct scene *s, struct spot *spot, size_t column)
{
    const char *text = values[spot->type][column];
    yyjson_mut_val *before = spot->now;
    yyjson_mut_doc *doc;
    BUF(why);

    if (text == NULL) {
        return false;
    }
    put(s, spot, edit_json(&s->edit, view_str(text)));
    doc = admit(s->given[spot->object], &why);
    if (doc == NULL) {
        put(s, spot, before);
        return false;
    }
    yyjson_mut_doc_free(s->changed[spot->object]);
    s->changed[spot->object] = doc;
    return true;
}

/* Calls the test, and undoes the changes. */
static void show(struct scene *s)
{
    for (size_t i = 0; i < s->n_objects; i++) {
        bool is_changed = s->changed[i] != NULL;

        s->shown[i].json = yyjson_mut_doc_get_root(is_changed ? s->changed[i] : s->usual[i]);
        s->shown[i].is_new = s->shown[i].is_new || is_changed;
    }
    s->fn(s->ctx, s->shown, s->n_objects);
    s->n_calls++;
    for (size_t i = 0; i < s->n_objects; i++) {
        s->shown[i].is_new = s->changed[i] != NULL;
        yyjson_mut_doc_free(s->changed[i]);
        s->changed[i] = NULL;
    }
    for (size_t i = 0; i < s->n_spots; i++) {
        if (s->spots[i].now != s->spots[i].usual) {
            put(s, &s->spots[i], s->spots[i].usual);
        }
    }
}

/* Every other round keeps to one column of values, so that sums overflow. A value that was refused
 * gets a second try, because it may need another: a request cannot exceed its limit. */
static void change_many(struct scene *s, unsigned round)
{
    size_t refused[SPOTS_MAX];
    size_t n_refused = 0;
    size_t column = round % 8 == 6 ? 3 : round % 8 == 4;
    struct rng rng;

    rng_init(&rng, round);
    for (size_t i = 0; i < s->n_spots; i++) {
        /* Times are changed less often: little is computed for objects that are being deleted. */
        bool is_time = s->spots[i].type == KUBE_TYPE_TIME;

        if (rng_below(&rng, is_time ? 8 : 1 + round / 8) != 0) {
            continue;
        }
        if (round % 2 != 0) {
            (void)try_value(s, &s->spots[i], rng_below(&rng, VALUES_MAX));
        } else if (!try_value(s, &s->spots[i], column)) {
            refused[n_refused++] = i;
        }
    }
    while (n_refused > 0) {
        (void)try_value(s, &s->spots[refused[--n_refused]], column);
    }
}

static void add_object(struct scene *s, yyjson_mut_val *object)
{
    size_t at = s->n_objects;
    BUF(why);

    assert_true(at < OBJECTS_MAX);
    s->usual[at] = admit(object, &why);
    if (s->usual[at] == NULL) {
        fail_msg("%.*s: %.*s", PRINT_VIEW(kube_meta_name(object)), PRINT_VIEW(buf_view(&why)));
    }
    s->given[at] = kube_json_copy(s->edit.doc, yyjson_mut_doc_get_root(s->usual[at]));
    s->shown[at].is_new = true;
    find_spots(s, kube_kind_message(kind_of(object)), s->given[at]);
    s->n_objects++;
}

size_t extremes_run(yyjson_mut_doc *doc, yyjson_mut_val *objects, extremes_fn *fn, void *ctx)
{
    static struct scene s;

    s = (struct scene){.edit.doc = doc, .fn = fn, .ctx = ctx};
    JSON_EACH(object, objects) {
        add_object(&s, object);
    }
    assert_int_equal(sigaction(SIGILL, &on_trap, NULL), 0);
    running = &s;
    show(&s);
    for (size_t i = 0; i < s.n_spots * VALUES_MAX; i++) {
        if (try_value(&s, &s.spots[i / VALUES_MAX], i % VALUES_MAX)) {
            show(&s);
        }
    }
    for (unsigned round = 0; round < ROUNDS; round++) {
        change_many(&s, round);
        show(&s);
    }
    running = NULL;
    for (size_t i = 0; i < s.n_objects; i++) {
        yyjson_mut_doc_free(s.usual[i]);
    }
    return s.n_calls;
}

yyjson_mut_doc *extremes_read(const char *name)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct kvs_error error;
    yyjson_mut_val *root;
    BUF(path);
    BUF(text);

    buf_printf(&path, EXTREME_SCENES "/%s.yaml%c", name, '\0');
    assert_int_equal(text_file_read((const char *)path.data, 1 << 20, &text, NULL), 0);
    if (kube_yaml_read_into(doc, buf_view(&text), &limits, &root, NULL, &error) != 0) {
        fail_msg("%s: %s", name, error.msg);
    }
    yyjson_mut_doc_set_root(doc, root);
    return doc;
}
