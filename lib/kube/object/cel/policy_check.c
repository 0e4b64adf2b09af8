#include "kube/object/cel/policy_check.h"

#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/cel/policy_int.h"
#include "kube/object/cel/resource_type.h"
#include "kube/object/json/lists.h"

enum { KINDS_MAX = 10 };

struct checked {
    const struct kube_resource *resource;
    struct kube_cel_policy *policy; /* with its variables; NULL: the kind has no schema */
};

struct check {
    struct checked kinds[KINDS_MAX];
    size_t n;
};

/* --- which kinds ------------------------------------------------------------------------------ */

static bool list_has(yyjson_mut_val *rule, const char *list, const char *text)
{
    return kube_json_list_has(kube_json_get(rule, list), view_str(text));
}

static bool is_named(yyjson_mut_val *rules, const struct kube_resource *r)
{
    JSON_EACH(rule, rules) {
        if (list_has(rule, "resources", r->plural) && list_has(rule, "apiGroups", r->group) &&
            list_has(rule, "apiVersions", r->version)) {
            return true;
        }
    }
    return false;
}

static int resource_compare(const struct kube_resource *a, const struct kube_resource *b)
{
    int order = strcmp(a->group, b->group);

    order = order != 0 ? order : strcmp(a->version, b->version);
    return order != 0 ? order : strcmp(a->kind, b->kind);
}

/* Keeps the first KINDS_MAX kinds, sorted. */
static void kind_insert(struct check *c, const struct kube_resource *r)
{
    size_t at = c->n;

    for (; at > 0 && resource_compare(c->kinds[at - 1].resource, r) > 0; at--) {
        if (at < KINDS_MAX) {
            c->kinds[at] = c->kinds[at - 1];
        }
    }
    if (at < KINDS_MAX) {
        c->kinds[at].resource = r;
        c->n += c->n < KINDS_MAX;
    }
}

static bool is_kind(yyjson_mut_val *kind, const struct kube_resource *r)
{
    char version[400];

    if (!kube_json_is(kind, "kind", r->kind)) {
        return false;
    }
    (void)snprintf(version, sizeof version, "%s%s%s", r->group, *r->group == '\0' ? "" : "/",
                   r->version);
    return kube_json_is(kind, "apiVersion", version);
}

static int check_open(struct check *c,
                      yyjson_mut_val *spec,
                      const struct kube_catalog *catalog,
                      struct arena *arena)
{
    yyjson_mut_val *rules = kube_json_get(kube_json_get(spec, "matchConstraints"), "resourceRules");
    const struct cel_type *types[VAR_COUNT] = {
        [VAR_REQUEST] = kube_cel_message_type(
            kube_message_find(VIEW_LITERAL("io.k8s.api.admission.v1.AdmissionRequest")), arena),
        [VAR_NAMESPACE] = kube_cel_message_type(
            kube_message_find(VIEW_LITERAL("io.k8s.api.core.v1.Namespace")), arena)};
    int err = types[VAR_REQUEST] == NULL || types[VAR_NAMESPACE] == NULL ? KVS_E_NOMEM : 0;

    for (size_t i = 0; err == 0 && i < kube_catalog_count(catalog); i++) {
        const struct kube_resource *r = kube_catalog_at(catalog, i);

        if (is_named(rules, r)) {
            kind_insert(c, r);
        }
        if (is_kind(kube_json_get(spec, "paramKind"), r)) {
            err = kube_cel_resource_type(r, arena, &types[VAR_PARAMS]);
        }
    }
    for (size_t i = 0; err == 0 && i < c->n; i++) {
        err = kube_cel_resource_type(c->kinds[i].resource, arena, &types[VAR_OBJECT]);
        types[VAR_OLD_OBJECT] = types[VAR_OBJECT];
        if (err == 0 && types[VAR_OBJECT] != NULL) {
            err = policy_new_typed(spec, types, &c->kinds[i].policy);
        }
    }
    return err;
}

/* --- expressions ------------------------------------------------------------------------------ */

/* Appends a paragraph for each kind for which the expression does not compile. */
static int expression_check(const struct check *c, struct kvs_view text, struct buf *to)
{
    for (size_t i = 0; i < c->n && text.len > 0; i++) {
        const struct kube_resource *r = c->kinds[i].resource;
        struct cel_program *program = NULL;
        size_t len = to->len;
        int err;

        if (c->kinds[i].policy == NULL) {
            continue;
        }
        buf_printf(to, "%s%s/%s, Kind=%s: ", len > 0 ? "\n" : "", r->group, r->version, r->kind);
        err = cel_compile(c->kinds[i].policy->env, text, 0, &program, to);
        buf_append_str(to, "\n");
        cel_program_free(program);
        if (to->failed || err == KVS_E_NOMEM) {
            return KVS_E_NOMEM;
        }
        to->len = err == 0 ? len : to->len;
    }
    return 0;
}

static int validation_check(const struct check *c,
                            yyjson_mut_val *validation,
                            size_t index,
                            struct kube_edit *e,
                            yyjson_mut_val *checking)
{
    static const char *const fields[] = {"expression", "messageExpression"};
    BUF(text);
    int err = 0;

    for (size_t i = 0; err == 0 && i < ARRAY_LEN(fields); i++) {
        buf_clear(&text);
        err = expression_check(c, kube_json_get_str(validation, fields[i]), &text);
        if (err == 0 && text.len > 0) {
            yyjson_mut_val *warning = edit_new(e);
            char path[80];

            (void)snprintf(path, sizeof path, "spec.validations[%zu].%s", index, fields[i]);
            edit_text(e, warning, "fieldRef", view_str(path));
            edit_text(e, warning, "warning", buf_view(&text));
            edit_append(e, checking, "expressionWarnings", warning);
        }
    }
    return err;
}

int kube_cel_policy_check(yyjson_mut_val *spec,
                          const struct kube_catalog *catalog,
                          struct kube_edit *e,
                          yyjson_mut_val *checking)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(spec, "validations"));
    struct check c = {0};
    ARENA(arena);
    int err;

    err = check_open(&c, spec, catalog, &arena);
    for (size_t i = 0; err == 0 && i < it.max; i++) {
        err = validation_check(&c, yyjson_mut_arr_iter_next(&it), i, e, checking);
    }
    for (size_t i = 0; i < c.n; i++) {
        kube_cel_policy_free(c.kinds[i].policy);
    }
    return err == 0 && e->failed ? KVS_E_NOMEM : err;
}
