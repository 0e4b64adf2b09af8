/* PodSecurity: the labels pod-security.kubernetes.io/{enforce,audit,warn}[-version] of a namespace
 * select the standard that its pods must meet, or that is reported if they do not. */
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "kube/access/admission/admission_int.h"
#include "kube/access/admission/config.h"
#include "kube/access/admission/pod_security_int.h"
#include "kube/object/meta/object_meta.h"

#define PREFIX "pod-security.kubernetes.io/"

/* Checking the pods of a namespace holds the only thread. */
enum { EXISTING_PODS_MAX = 3000, EXISTING_BYTES_MAX = 8 << 20, LABEL_MAX = 64 };

static const struct kube_pod_security *settings_of(const struct kube_admission *a)
{
    static const struct kube_pod_security none;

    return a->config != NULL ? &a->config->pod_security : &none;
}

static bool names_have(struct security_names names, struct kvs_view name)
{
    for (size_t i = 0; i < names.n; i++) {
        if (view_equal(names.at[i], name)) {
            return true;
        }
    }
    return false;
}

static bool runtime_is_exempt(const struct kube_admission *a, yyjson_mut_val *pod)
{
    return names_have(settings_of(a)->exempt_runtime_classes,
                      kube_json_get_str(kube_json_get(pod, "spec"), "runtimeClassName"));
}

/* Moves `text` into the warnings. */
static void security_warn(struct kube_admission *a, struct buf *text)
{
    if (a->warnings != NULL) {
        buf_append_view(a->warnings, buf_view(text));
        buf_append_u8(a->warnings, 0);
    }
    a->edit.failed = a->edit.failed || text->failed;
    buf_clear(text);
}

static void security_annotate(struct kube_admission *a, const char *key, struct kvs_view value)
{
    struct buf text;

    buf_init(&text);
    buf_append_view(&text, a->audit);
    buf_printf(&text, ",\"" PREFIX "%s\":", key);
    kube_json_quote(&text, value);
    if (text.failed || arena_copy(a->arena, buf_view(&text), &a->audit) != 0) {
        a->edit.failed = true;
    }
    buf_fini(&text);
}

/* --- the policy of a namespace ---------------------------------------------------------------- */

struct policy {
    struct security_standard modes[SECURITY_MODE_COUNT];
    bool is_labeled[SECURITY_MODE_COUNT];
    struct kube_errors errors; /* of invalid labels */
};

/* A namespace as an object, or else as an item of the cache; both NULL: it has no labels. */
struct labeled {
    yyjson_mut_val *object;
    const struct kube_item *item;
};

enum label_state { LABEL_ABSENT, LABEL_VALID, LABEL_INVALID };

static enum label_state
policy_read_label(struct policy *p, struct labeled from, enum security_mode mode, bool is_level)
{
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path labels = kube_path_child(&metadata, "labels");
    struct kube_path path;
    struct kvs_view value;
    const char *key = is_level ? security_level_key(mode) : security_version_key(mode);
    char name[LABEL_MAX] = PREFIX;

    memcpy(name + strlen(PREFIX), key, strlen(key) + 1);
    if (from.item != NULL ? !kube_item_label(from.item, view_str(name), &value)
                          : !kube_meta_label(from.object, view_str(name), &value)) {
        return LABEL_ABSENT;
    }
    p->is_labeled[mode] = true;
    if ((is_level ? security_parse_level : security_parse_version)(value, &p->modes[mode])) {
        return LABEL_VALID;
    }
    path = kube_path_key(&labels, view_str(name));
    kube_errors_invalid(&p->errors, &path, kube_bad_string(value),
                        is_level ? SECURITY_BAD_LEVEL : SECURITY_BAD_VERSION);
    return LABEL_INVALID;
}

/* An invalid level enforces restricted, and neither audits nor warns. The caller finishes
 * p->errors. */
static void policy_read(const struct kube_admission *a, struct labeled from, struct policy *p)
{
    struct security_standard *warn = &p->modes[SECURITY_WARN];
    const struct security_standard *enforce = &p->modes[SECURITY_ENFORCE];
    enum label_state levels[SECURITY_MODE_COUNT];
    enum label_state versions[SECURITY_MODE_COUNT];

    *p = (struct policy){0};
    kube_errors_init(&p->errors);
    for (enum security_mode mode = 0; mode < SECURITY_MODE_COUNT; mode++) {
        p->modes[mode] = settings_of(a)->defaults[mode];
        levels[mode] = policy_read_label(p, from, mode, true);
        versions[mode] = policy_read_label(p, from, mode, false);
        if (levels[mode] == LABEL_INVALID && mode != SECURITY_ENFORCE) {
            p->modes[mode].level = SECURITY_PRIVILEGED;
        }
    }
    /* Otherwise nobody would learn that the pods of a workload are going to be refused. */
    if (levels[SECURITY_WARN] == LABEL_ABSENT && levels[SECURITY_ENFORCE] == LABEL_VALID &&
        enforce->level > warn->level) {
        warn->level = enforce->level;
        if (versions[SECURITY_WARN] == LABEL_ABSENT) {
            *warn = *enforce;
        }
    }
}

static bool versions_equal(struct security_standard a, struct security_standard b)
{
    return a.is_pinned == b.is_pinned && a.minor == b.minor;
}

/* --- pods and workloads ----------------------------------------------------------------------- */

/* `VERB PodSecurity "baseline:latest": ...` in the empty `to`. False if the pod passes. */
static bool violation(const struct kube_admission *a,
                      struct security_standard standard,
                      yyjson_mut_val *pod,
                      const char *verb,
                      struct buf *to)
{
    size_t head;

    if (standard.level == SECURITY_PRIVILEGED) {
        return false;
    }
    buf_printf(to, "%s PodSecurity \"", verb);
    security_print(to, standard);
    buf_append_str(to, "\": ");
    head = to->len;
    security_evaluate(standard, kube_gates_minor(a->gates), pod, true, to);
    if (to->len == head && !to->failed) {
        buf_clear(to);
        return false;
    }
    return true;
}

static void judge(struct kube_admission *a, struct policy *p, yyjson_mut_val *pod, bool enforces)
{
    struct buf texts[SECURITY_MODE_COUNT + 2];
    struct buf *enforced = &texts[SECURITY_MODE_COUNT];
    struct buf *invalid = enforced + 1;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        buf_init(&texts[i]);
    }
    if (p->errors.count > 0) {
        buf_append_str(invalid, "Failed to parse policy: ");
        kube_errors_print(&p->errors, invalid);
        security_annotate(a, "error", buf_view(invalid));
    }
    if (violation(a, p->modes[SECURITY_AUDIT], pod, "would violate", &texts[SECURITY_AUDIT])) {
        security_annotate(a, "audit-violations", buf_view(&texts[SECURITY_AUDIT]));
    }
    if (enforces) {
        security_print(enforced, p->modes[SECURITY_ENFORCE]);
        security_annotate(a, "enforce-policy", buf_view(enforced));
    }
    if (enforces &&
        violation(a, p->modes[SECURITY_ENFORCE], pod, "violates", &texts[SECURITY_ENFORCE])) {
        admit_forbid_stale(a, "%s", admit_text(a, buf_view(&texts[SECURITY_ENFORCE])));
    } else if (violation(a, p->modes[SECURITY_WARN], pod, "would violate", &texts[SECURITY_WARN])) {
        security_warn(a, &texts[SECURITY_WARN]);
    }
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        a->edit.failed = a->edit.failed || texts[i].failed;
        buf_fini(&texts[i]);
    }
}

/* A pod that a stricter policy has overtaken can still be labeled or deleted, but runs no new
 * code. */
static bool update_adds_code(const struct kube_admission *a)
{
    static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers"};

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_arr_iter now =
            yyjson_mut_arr_iter_with(kube_json_get(kube_json_get(a->object, "spec"), lists[i]));
        yyjson_mut_arr_iter before =
            yyjson_mut_arr_iter_with(kube_json_get(kube_json_get(a->old, "spec"), lists[i]));
        yyjson_mut_val *container;

        while ((container = yyjson_mut_arr_iter_next(&now)) != NULL) {
            yyjson_mut_val *old = yyjson_mut_arr_iter_next(&before);

            if (old == NULL || !view_equal(kube_json_get_str(container, "image"),
                                           kube_json_get_str(old, "image"))) {
                return true;
            }
        }
    }
    return false;
}

/* NULL: the request is not about a workload, or that has no template. */
static yyjson_mut_val *template_of(const struct kube_admission *a)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");

    if (a->route->sub != KUBE_SUB_NONE) {
        return NULL;
    }
    switch (a->route->resource->pod_spec) {
    case KUBE_POD_SPEC_IN_TEMPLATE:
        return kube_json_get(a->object, "template");
    case KUBE_POD_SPEC_IN_SPEC_TEMPLATE:
        return kube_json_get(spec, "template");
    case KUBE_POD_SPEC_IN_JOB_TEMPLATE:
        return kube_json_get(kube_json_get(kube_json_get(spec, "jobTemplate"), "spec"), "template");
    case KUBE_POD_SPEC_NONE:
    case KUBE_POD_SPEC_OWN:
        break;
    }
    return NULL;
}

static void admit_pod(struct kube_admission *a, yyjson_mut_val *pod, bool enforces)
{
    const struct kube_pod_security *settings = settings_of(a);
    struct labeled namespace = {0};
    struct policy p;

    if (names_have(settings->exempt_namespaces, a->route->namespace)) {
        security_annotate(a, "exempt", VIEW_LITERAL("namespace"));
    } else if (a->user != NULL && names_have(settings->exempt_users, a->user->name)) {
        security_annotate(a, "exempt", VIEW_LITERAL("user"));
    } else if (runtime_is_exempt(a, pod)) {
        security_annotate(a, "exempt", VIEW_LITERAL("runtimeClass"));
    } else if (!enforces || a->old == NULL || update_adds_code(a)) {
        namespace.item = admit_get(a, KUBE_RES_NAMESPACE, view_str(""), a->route->namespace);
        policy_read(a, namespace, &p);
        judge(a, &p, pod, enforces);
        kube_errors_fini(&p.errors);
    }
}

/* --- pods that exist when a namespace becomes stricter ---------------------------------------- */

/* Pods that fail the same checks. */
struct offenders {
    struct kvs_view reasons;
    struct kvs_view first; /* by name */
    size_t count;
};

struct survey {
    struct offenders *groups; /* room for EXISTING_PODS_MAX */
    size_t n_groups;
    size_t n_checked;
    size_t n_pods;
};

static void survey_note(struct kube_admission *a,
                        struct survey *s,
                        struct kvs_view name,
                        struct kvs_view reasons)
{
    struct offenders *group = s->groups;

    while (group < s->groups + s->n_groups && !view_equal(group->reasons, reasons)) {
        group++;
    }
    if (group->count++ == 0) {
        group->first = name;
        group->reasons = view_str(admit_text(a, reasons));
        s->n_groups++;
    }
}

static void survey_pod(struct kube_admission *a,
                       struct survey *s,
                       const struct kube_item *item,
                       struct security_standard standard)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *pod = e.doc == NULL ? NULL : edit_json(&e, kube_item_json(item));
    struct buf reasons;

    buf_init(&reasons);
    if (pod != NULL && !runtime_is_exempt(a, pod)) {
        security_evaluate(standard, kube_gates_minor(a->gates), pod, false, &reasons);
    }
    if (reasons.len > 0) {
        survey_note(a, s, item->name, buf_view(&reasons));
    }
    s->n_checked += pod != NULL && !reasons.failed;
    buf_fini(&reasons);
    yyjson_mut_doc_free(e.doc);
}

static void
survey_report(struct kube_admission *a, const struct survey *s, struct security_standard standard)
{
    struct buf text;

    buf_init(&text);
    if (s->n_checked < s->n_pods) {
        buf_printf(&text,
                   "new PodSecurity enforce level only checked against the first %zu of %zu "
                   "existing pods",
                   s->n_checked, s->n_pods);
        security_warn(a, &text);
    }
    if (s->n_groups > 0) {
        buf_printf(&text,
                   "existing pods in namespace \"%s\" violate the new PodSecurity enforce level \"",
                   admit_text(a, a->route->name));
        security_print(&text, standard);
        buf_append_str(&text, "\"");
        security_warn(a, &text);
    }
    for (size_t i = 0; i < s->n_groups; i++) {
        size_t others = s->groups[i].count - 1;

        buf_append_view(&text, s->groups[i].first);
        if (others > 0) {
            buf_printf(&text, " (and %zu other pod%s)", others, others == 1 ? "" : "s");
        }
        buf_append_str(&text, ": ");
        buf_append_view(&text, s->groups[i].reasons);
        security_warn(a, &text);
    }
    buf_fini(&text);
}

static void survey_namespace(struct kube_admission *a, struct security_standard standard)
{
    struct survey s = {.groups = arena_calloc(a->arena, EXISTING_PODS_MAX, sizeof *s.groups)};
    const struct kube_item *pod;
    struct admit_walk walk;
    size_t bytes = 0;

    if (s.groups == NULL) {
        a->edit.failed = true;
        return;
    }
    admit_walk_begin(a, KUBE_RES_POD, a->route->name, &walk);
    while ((pod = admit_walk_next(&walk)) != NULL) {
        if (s.n_pods++ < EXISTING_PODS_MAX && bytes < EXISTING_BYTES_MAX) {
            bytes += kube_item_json(pod).len;
            survey_pod(a, &s, pod, standard);
        }
    }
    survey_report(a, &s, standard);
}

/* --- namespaces ------------------------------------------------------------------------------- */

static void warn_of_exemption(struct kube_admission *a, const struct policy *p)
{
    const struct security_standard *defaults = settings_of(a)->defaults;
    const char *separator = "";
    bool differs = false;
    struct buf text;

    buf_init(&text);
    buf_printf(&text, "namespace \"%s\" is exempt from Pod Security, and the policy (",
               admit_text(a, kube_meta_name(a->object)));
    for (enum security_mode mode = 0; mode < SECURITY_MODE_COUNT; mode++) {
        struct security_standard standard = p->modes[mode];
        bool restricts = standard.level != SECURITY_PRIVILEGED;

        differs = differs || standard.level != defaults[mode].level ||
                  (restricts && !versions_equal(standard, defaults[mode]));
        if (restricts && p->is_labeled[mode]) {
            buf_printf(&text, "%s%s=", separator, security_level_key(mode));
            security_print(&text, standard);
            separator = ", ";
        }
    }
    buf_append_str(&text, ") will be ignored");
    if (differs && separator[0] != '\0') {
        security_warn(a, &text);
    }
    buf_fini(&text);
}

static bool errors_equal(const struct kube_errors *a, const struct kube_errors *b)
{
    bool equal = a->count == b->count;

    for (size_t i = 0; equal && i < a->count; i++) {
        equal = strcmp(a->items[i].field, b->items[i].field) == 0 &&
                strcmp(a->items[i].body, b->items[i].body) == 0;
    }
    return equal;
}

static bool is_stricter(struct security_standard now, struct security_standard before)
{
    return now.level != SECURITY_PRIVILEGED &&
           (now.level > before.level || !versions_equal(now, before));
}

/* Invalid labels that are already stored do not block other changes. */
static void admit_labels(struct kube_admission *a)
{
    struct kvs_view name = view_str(admit_text(a, kube_meta_name(a->object)));
    struct policy now;
    struct policy before;

    policy_read(a, (struct labeled){.object = a->object}, &now);
    policy_read(a, (struct labeled){.object = a->old}, &before);
    if (now.errors.failed) {
        a->edit.failed = true;
    } else if (now.errors.count > 0 && !errors_equal(&now.errors, &before.errors)) {
        kube_status_invalid(a->status, a->route->resource, name, &now.errors);
        a->err = KVS_E_INVALID;
    } else if (a->old == NULL ||
               is_stricter(now.modes[SECURITY_ENFORCE], before.modes[SECURITY_ENFORCE])) {
        if (names_have(settings_of(a)->exempt_namespaces, name)) {
            warn_of_exemption(a, &now);
        } else if (a->old != NULL) {
            survey_namespace(a, now.modes[SECURITY_ENFORCE]);
        }
    }
    kube_errors_fini(&now.errors);
    kube_errors_fini(&before.errors);
}

void admit_security(struct kube_admission *a)
{
    yyjson_mut_val *template;

    if (a->operation == KUBE_OPERATION_DELETE) {
        return;
    }
    template = template_of(a);
    if (template != NULL) {
        admit_pod(a, template, false);
    } else if (admit_is(a, KUBE_RES_POD) || a->route->sub == KUBE_SUB_EPHEMERALCONTAINERS) {
        admit_pod(a, a->object, true);
    } else if (admit_is(a, KUBE_RES_NAMESPACE)) {
        admit_labels(a);
    }
}
