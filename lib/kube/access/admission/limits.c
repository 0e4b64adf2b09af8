/* LimitRanger: what the limit ranges of a namespace give containers that say nothing, and how much
 * they let containers, pods and claims ask for. */
#include <stdlib.h>

#include "base/attr.h"
#include "kube/access/admission/admission_int.h"
#include "kube/object/cache/keymap.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/amounts.h"

static bool limits_concern(const struct kube_admission *a)
{
    return a->route->sub == KUBE_SUB_RESIZE ||
           (admit_is(a, KUBE_RES_POD) && a->operation == KUBE_OPERATION_CREATE) ||
           (admit_is(a, KUBE_RES_PERSISTENT_VOLUME_CLAIM) &&
            a->operation != KUBE_OPERATION_DELETE &&
            /* A later limit must not block the removal of finalizers. */
            kube_meta_text(a->old, "deletionTimestamp").len == 0);
}

/* --- defaults --------------------------------------------------------------------------------- */

/* The defaults of one limit range: a map like limits or requests, the last word counts. */
static yyjson_mut_val *
limits_defaults(struct kube_admission *a, yyjson_mut_val *range, const char *which)
{
    yyjson_mut_val *limits = kube_json_get(kube_json_get(range, "spec"), "limits");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(limits);
    yyjson_mut_val *all = yyjson_mut_obj(a->doc);
    yyjson_mut_val *limit;
    yyjson_mut_val *key;

    while ((limit = yyjson_mut_arr_iter_next(&at)) != NULL) {
        yyjson_mut_obj_iter map = yyjson_mut_obj_iter_with(kube_json_get(limit, which));

        while (kube_json_is(limit, "type", "Container") &&
               (key = yyjson_mut_obj_iter_next(&map)) != NULL) {
            edit_map(&a->edit, all, kube_json_str(key),
                     kube_json_str(yyjson_mut_obj_iter_get_val(key)));
        }
    }
    return all;
}

static int name_order(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

/* "; cpu, memory request for container web" */
static void limits_note(struct kube_admission *a,
                        struct kvs_view *names,
                        size_t n,
                        const char *what,
                        yyjson_mut_val *container,
                        struct buf *note)
{
    if (n == 0) {
        return;
    }
    qsort(names, n, sizeof *names, name_order);
    buf_append_str(note, note->len == 0 ? "" : "; ");
    for (size_t i = 0; i < n; i++) {
        buf_append_str(note, i == 0 ? "" : ", ");
        buf_append_view(note, names[i]);
    }
    buf_printf(note, " %s %s", what, admit_member(a, container, "name"));
}

/* Copies into a container's map what it lacks. */
static void limits_fill(struct kube_admission *a,
                        yyjson_mut_val *container,
                        const char *which,
                        yyjson_mut_val *defaults,
                        const char *what,
                        struct buf *note)
{
    yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(defaults);
    size_t size = yyjson_mut_obj_size(defaults);
    struct kvs_view *set = arena_calloc(a->arena, size + 1, sizeof *set);
    yyjson_mut_val *map;
    yyjson_mut_val *key;
    size_t n = 0;

    if (set == NULL || size == 0) {
        a->edit.failed = a->edit.failed || set == NULL;
        return;
    }
    map = edit_object(&a->edit, edit_object(&a->edit, container, "resources"), which);
    while ((key = yyjson_mut_obj_iter_next(&at)) != NULL) {
        struct kvs_view name = kube_json_str(key);

        if (kube_json_get_view(map, name) == NULL) {
            edit_map(&a->edit, map, name, kube_json_str(yyjson_mut_obj_iter_get_val(key)));
            set[n++] = name;
        }
    }
    limits_note(a, set, n, what, container, note);
}

static void limits_default_in(struct kube_admission *a, yyjson_mut_val *range, struct buf *note)
{
    static const struct {
        const char *list;
        const char *request;
        const char *limit;
    } parts[] = {{"containers", "request for container", "limit for container"},
                 {"initContainers", "request for init container", "limit for init container"}};
    yyjson_mut_val *requests = limits_defaults(a, range, "defaultRequest");
    yyjson_mut_val *limits = limits_defaults(a, range, "default");
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");

    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, parts[i].list));
        yyjson_mut_val *container;

        while ((container = yyjson_mut_arr_iter_next(&at)) != NULL) {
            limits_fill(a, container, "requests", requests, parts[i].request, note);
            limits_fill(a, container, "limits", limits, parts[i].limit, note);
        }
    }
}

void admit_limits_mutate(struct kube_admission *a)
{
    static const char head[] = "LimitRanger plugin set: ";
    struct admit_walk walk;
    const struct kube_item *item;

    if (!limits_concern(a) || a->route->resource->id != KUBE_RES_POD) {
        return;
    }
    admit_walk_begin(a, KUBE_RES_LIMIT_RANGE, a->route->namespace, &walk);
    while ((item = admit_walk_next(&walk)) != NULL) {
        struct buf note;
        struct buf text;
        struct kvs_view value;

        buf_init(&note);
        buf_init(&text);
        limits_default_in(a, admit_parse(a, item), &note);
        buf_append_str(&text, head);
        buf_append_view(&text, buf_view(&note));
        value = buf_view(&text);
        if (note.failed || text.failed ||
            (note.len > 0 &&
             kube_meta_set_annotation(a->doc, a->object, view_str("kubernetes.io/limit-ranger"),
                                      &value) != 0)) {
            a->edit.failed = true;
        }
        buf_fini(&note);
        buf_fini(&text);
    }
}

/* --- limits ----------------------------------------------------------------------------------- */

enum { FINDINGS_MAX = 1000 };

/* What is wrong, each text once, as Kubernetes joins errors: "a", or "[a, b]". */
struct findings {
    struct kube_admission *a;
    struct kube_keymap seen;
    struct buf text;
};

static void findings_add(struct findings *f, struct buf *text)
{
    struct kvs_view copy;
    void *old;

    if (text->failed || arena_copy(f->a->arena, buf_view(text), &copy) != 0) {
        f->a->edit.failed = true;
    } else if (f->seen.count < FINDINGS_MAX && kube_keymap_get(&f->seen, copy) == NULL) {
        if (kube_keymap_put(&f->seen, copy, f, &old) != 0) {
            f->a->edit.failed = true;
        }
        buf_append_str(&f->text, f->text.len == 0 ? "" : ", ");
        buf_append_view(&f->text, copy);
    }
    buf_fini(text);
}

/* One bound of a limit range, and whom it is about. */
struct bound {
    struct findings *findings;
    const char *type; /* "Container" */
    struct kvs_view name;
    struct kube_quantity value;
    const struct kube_amount *request; /* NULL: not given */
    const struct kube_amount *limit;
};

/* "minimum cpu usage per Container is 50m, but request is 10m" */
static void bound_say(const struct bound *b,
                      const char *which,
                      const char *what,
                      const struct kube_amount *given)
{
    struct buf text;

    buf_init(&text);
    buf_printf(&text, "%s ", which);
    buf_append_view(&text, b->name);
    buf_printf(&text, " usage per %s is ", b->type);
    kube_amount_print(&b->value, &text);
    if (given == NULL) {
        buf_printf(&text, ".  No %s is specified", what);
    } else {
        buf_printf(&text, ", but %s is ", what);
        kube_amount_print(&given->value, &text);
    }
    findings_add(b->findings, &text);
}

static bool bound_is_below(const struct bound *b, const struct kube_amount *given)
{
    return given != NULL && kube_quantity_compare(&given->value, &b->value) < 0;
}

static bool bound_is_above(const struct bound *b, const struct kube_amount *given)
{
    return given != NULL && kube_quantity_compare(&given->value, &b->value) > 0;
}

static void bound_min(const struct bound *b)
{
    if (b->request == NULL || bound_is_below(b, b->request)) {
        bound_say(b, "minimum", "request", b->request);
    } else if (bound_is_below(b, b->limit)) {
        bound_say(b, "minimum", "limit", b->limit);
    }
}

static void bound_max(const struct bound *b)
{
    if (b->limit == NULL || bound_is_above(b, b->limit)) {
        bound_say(b, "maximum", "limit", b->limit);
    } else if (bound_is_above(b, b->request)) {
        bound_say(b, "maximum", "request", b->request);
    }
}

/* Claims have requests only. */
static void bound_max_request(const struct bound *b)
{
    if (b->request == NULL || bound_is_above(b, b->request)) {
        bound_say(b, "maximum", "request", b->request);
    }
}

static void bound_ratio(const struct bound *b)
{
    bool no_request = b->request == NULL || kube_quantity_is_zero(&b->request->value);
    bool no_limit = b->limit == NULL || kube_quantity_is_zero(&b->limit->value);
    double ratio = no_request || no_limit ? 0
                                          : kube_quantity_float(&b->limit->value) /
                                                kube_quantity_float(&b->request->value);
    struct buf text;

    if (!no_request && !no_limit && ratio <= kube_quantity_float(&b->value)) {
        return;
    }
    buf_init(&text);
    buf_append_view(&text, b->name);
    buf_printf(&text, " max limit to request ratio per %s is ", b->type);
    kube_amount_print(&b->value, &text);
    if (no_request) {
        buf_append_str(&text, ", but no request is specified or request is 0");
    } else if (no_limit) {
        buf_append_str(&text, ", but no limit is specified or limit is 0");
    } else {
        buf_printf(&text, ", but provided ratio is %f", ratio);
    }
    findings_add(b->findings, &text);
}

/* Who is judged by one limit of a range. */
struct subject {
    const char *type;
    struct kube_amounts requests;
    struct kube_amounts limits;
};

static void limits_apply(struct findings *f,
                         const struct subject *s,
                         yyjson_mut_val *bounds,
                         void (*check)(const struct bound *b))
{
    struct kube_amounts amounts = kube_amounts_read(f->a->arena, bounds);

    f->a->edit.failed =
        f->a->edit.failed || amounts.failed || s->requests.failed || s->limits.failed;
    for (size_t i = 0; i < amounts.n; i++) {
        const struct bound b = {.findings = f,
                                .type = s->type,
                                .name = amounts.items[i].name,
                                .value = amounts.items[i].value,
                                .request = kube_amounts_find(&s->requests, amounts.items[i].name),
                                .limit = kube_amounts_find(&s->limits, amounts.items[i].name)};

        check(&b);
    }
}

static void
limits_check(struct findings *f, const struct subject *s, yyjson_mut_val *limit, bool is_claim)
{
    limits_apply(f, s, kube_json_get(limit, "min"), bound_min);
    limits_apply(f, s, kube_json_get(limit, "max"), is_claim ? bound_max_request : bound_max);
    if (!is_claim) {
        limits_apply(f, s, kube_json_get(limit, "maxLimitRequestRatio"), bound_ratio);
    }
}

static void limits_check_containers(struct findings *f, const char *list, yyjson_mut_val *limit)
{
    yyjson_mut_val *spec = kube_json_get(f->a->object, "spec");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(spec, list));
    yyjson_mut_val *container;

    while ((container = yyjson_mut_arr_iter_next(&at)) != NULL) {
        yyjson_mut_val *resources = kube_json_get(container, "resources");
        const struct subject s = {
            .type = "Container",
            .requests = kube_amounts_read(f->a->arena, kube_json_get(resources, "requests")),
            .limits = kube_amounts_read(f->a->arena, kube_json_get(resources, "limits"))};

        limits_check(f, &s, limit, false);
    }
}

static void limits_check_pod(struct findings *f, yyjson_mut_val *limit)
{
    struct arena *arena = f->a->arena;
    const struct subject s = {.type = "Pod",
                              .requests =
                                  kube_amounts_of_pod(arena, f->a->object, "requests", false),
                              .limits = kube_amounts_of_pod(arena, f->a->object, "limits", false)};

    limits_check(f, &s, limit, false);
}

static void limits_check_claim(struct findings *f, yyjson_mut_val *limit)
{
    yyjson_mut_val *resources = kube_json_get(kube_json_get(f->a->object, "spec"), "resources");
    const struct subject s = {
        .type = "PersistentVolumeClaim",
        .requests = kube_amounts_read(f->a->arena, kube_json_get(resources, "requests"))};

    limits_check(f, &s, limit, true);
}

static void limits_check_range(struct findings *f, yyjson_mut_val *range)
{
    yyjson_mut_val *limits = kube_json_get(kube_json_get(range, "spec"), "limits");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(limits);
    bool is_pod = f->a->route->resource->id == KUBE_RES_POD;
    yyjson_mut_val *limit;

    while ((limit = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (is_pod && kube_json_is(limit, "type", "Container")) {
            limits_check_containers(f, "containers", limit);
            limits_check_containers(f, "initContainers", limit);
        } else if (is_pod && kube_json_is(limit, "type", "Pod")) {
            limits_check_pod(f, limit);
        } else if (!is_pod && kube_json_is(limit, "type", "PersistentVolumeClaim")) {
            limits_check_claim(f, limit);
        }
    }
}

/* The first range that is broken is told, with all that breaks it. */
void admit_limits_validate(struct kube_admission *a)
{
    struct admit_walk walk;
    const struct kube_item *item;

    if (!limits_concern(a)) {
        return;
    }
    admit_walk_begin(a, KUBE_RES_LIMIT_RANGE, a->route->namespace, &walk);
    while (a->err == 0 && (item = admit_walk_next(&walk)) != NULL) {
        struct findings f = {.a = a};

        kube_keymap_init(&f.seen);
        buf_init(&f.text);
        limits_check_range(&f, admit_parse(a, item));
        if (f.seen.count > 0) {
            admit_forbid_stale(a, f.seen.count == 1 ? "%s" : "[%s]",
                               admit_text(a, buf_view(&f.text)));
        }
        buf_fini(&f.text);
        kube_keymap_fini(&f.seen);
    }
}
