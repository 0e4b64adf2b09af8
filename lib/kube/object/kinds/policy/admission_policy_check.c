/* Validation of admission policies and their bindings. Expressions must be present and named; their
 * content is checked when they are compiled. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/among.h"
#include "base/view.h"
#include "kube/object/kinds/policy/admission.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/meta/object_meta.h"

/* --- matching requests ------------------------------------------------------------------------ */

static void check_resource_name(const struct check *name, void *ctx)
{
    (void)ctx;
    check_item(name, kube_name_path_segment);
    check_item_once(name);
}

static void check_named_rule(const struct check *rule, void *ctx)
{
    check_each(rule, "resourceNames", check_resource_name, ctx);
    check_admission_rule(rule, ctx);
}

static void need_selector(const struct check *match, const char *name)
{
    if (kube_json_is_set(kube_json_get(match->object, name))) {
        check_selector(match, name, false);
    } else {
        check_need(match, name, "");
    }
}

static void check_match_resources(const struct check *match)
{
    static const char *const policies[] = {"Equivalent", "Exact"};

    if (kube_json_is_set(kube_json_get(match->object, "matchPolicy"))) {
        check_plain_choice(match, "matchPolicy", policies, ARRAY_LEN(policies));
    } else {
        check_need(match, "matchPolicy", "");
    }
    need_selector(match, "namespaceSelector");
    need_selector(match, "objectSelector");
    check_each(match, "resourceRules", check_named_rule, NULL);
    check_each(match, "excludeResourceRules", check_named_rule, NULL);
}

static bool is_mutating(const struct check *c)
{
    return c->change->resource->id == KUBE_RES_MUTATING_ADMISSION_POLICY ||
           c->change->resource->id == KUBE_RES_MUTATING_ADMISSION_POLICY_BINDING;
}

/* A deletion has no object to mutate. Kubernetes reports this without indexes. */
static void check_mutable_operations(const struct check *match)
{
    static const char *const allowed[] = {"*", "CONNECT", "CREATE", "UPDATE"};
    const struct kube_path list = kube_path_child(match->path, "resourceRules");
    const struct kube_path path = kube_path_child(&list, "operations");
    yyjson_mut_arr_iter rules =
        yyjson_mut_arr_iter_with(kube_json_get(match->object, "resourceRules"));
    yyjson_mut_val *rule;

    while (is_mutating(match) && (rule = yyjson_mut_arr_iter_next(&rules)) != NULL) {
        JSON_EACH(operation, kube_json_get(rule, "operations")) {
            if (!view_is_among(check_text_of(operation), allowed, ARRAY_LEN(allowed))) {
                kube_errors_not_supported(match->errors, &path,
                                          kube_bad_string(check_text_of(operation)), allowed,
                                          ARRAY_LEN(allowed));
            }
        }
    }
}

/* --- policies --------------------------------------------------------------------------------- */

static bool is_blank(yyjson_mut_val *value)
{
    return view_trim_space(kube_json_str(value)).len == 0;
}

static bool has_lines(struct kvs_view text)
{
    return text.len > 0 &&
           (memchr(text.data, '\n', text.len) != NULL || memchr(text.data, '\r', text.len) != NULL);
}

/* A valid CEL identifier. */
static bool is_identifier(struct kvs_view text)
{
    static const char *const reserved[] = {
        "true",     "false",   "null",      "in",       "as",  "break",  "const",
        "continue", "else",    "for",       "function", "if",  "import", "let",
        "loop",     "package", "namespace", "return",   "var", "void",   "while"};
    struct kube_name_messages messages;

    return kube_name_c_identifier(text, &messages) &&
           !view_is_among(text, reserved, ARRAY_LEN(reserved));
}

static void
check_joined(const struct check *c, const char *name, struct kvs_view text, kube_name_fn grammar)
{
    struct kube_path path = kube_path_child(c->path, name);
    struct check at = {.errors = c->errors, .path = &path};
    struct kube_name_messages messages;

    if (!grammar(text, &messages)) {
        check_say_joined(&at, text, &messages, ",");
    }
}

static void check_param_kind_name(const struct check *kind)
{
    struct kvs_view text = kube_json_get_str(kind->object, "kind");
    struct kube_name_messages messages;
    BUF(lower);
    BUF(why);

    if (!check_required(kind, "kind")) {
        return;
    }
    buf_append_view(&lower, text);
    for (size_t i = 0; i < lower.len; i++) {
        lower.data[i] = (uint8_t)tolower(lower.data[i]);
    }
    if (!kube_name_dns1035_label(buf_view(&lower), &messages)) {
        buf_append_str(&why, "may have mixed case, but should otherwise match: ");
        for (size_t i = 0; i < messages.count; i++) {
            buf_printf(&why, "%s%s", i == 0 ? "" : ",", messages.text[i]);
        }
        buf_append_u8(&why, 0);
        check_say(kind, "kind", kube_bad_string(text), why.failed ? "" : (const char *)why.data);
    }
    kind->errors->failed = kind->errors->failed || lower.failed || why.failed;
}

static void check_param_version(const struct check *kind)
{
    struct kvs_view text = kube_json_get_str(kind->object, "apiVersion");
    const char *p = text.data;
    const char *slash = text.len == 0 ? NULL : memchr(p, '/', text.len);
    struct kvs_view group = view_make(p, slash == NULL ? 0 : (size_t)(slash - p));
    struct kvs_view version;

    if (!check_required(kind, "apiVersion")) {
        return;
    }
    version = slash == NULL ? text : view_make(slash + 1, text.len - group.len - 1);
    if (version.len > 0 && memchr(version.data, '/', version.len) != NULL) {
        char why[sizeof "unexpected GroupVersion string: " + 256];

        (void)snprintf(why, sizeof why, "unexpected GroupVersion string: %.*s", (int)text.len,
                       (const char *)text.data);
        check_say(kind, "apiVersion", kube_bad_string(text), why);
        return;
    }
    if (group.len > 0) {
        check_joined(kind, "apiVersion", group, kube_name_dns1123_subdomain);
    }
    if (version.len == 0) {
        check_say(kind, "apiVersion", kube_bad_string(text), "version must be specified");
    } else {
        check_joined(kind, "apiVersion", version, kube_name_dns1035_label);
    }
}

static void check_variable(const struct check *variable, void *ctx)
{
    (void)ctx;
    if (is_blank(kube_json_get(variable->object, "name"))) {
        check_need(variable, "name", "name is not specified");
    } else if (!is_identifier(kube_json_get_str(variable->object, "name"))) {
        check_say(variable, "name", kube_bad_string(kube_json_get_str(variable->object, "name")),
                  "name is not a valid CEL identifier");
    }
    if (is_blank(kube_json_get(variable->object, "expression"))) {
        check_need(variable, "expression", "expression is not specified");
    }
}

static void check_validation(const struct check *validation, void *ctx)
{
    static const char *const reasons[] = {"Forbidden", "Invalid", "RequestEntityTooLarge"};
    yyjson_mut_val *message = kube_json_get(validation->object, "message");
    yyjson_mut_val *computed = kube_json_get(validation->object, "messageExpression");
    struct kvs_view text = kube_json_str(message);

    (void)ctx;
    if (is_blank(kube_json_get(validation->object, "expression"))) {
        check_need(validation, "expression", "expression is not specified");
    }
    if (kube_json_str(computed).len > 0 && is_blank(computed)) {
        check_say(validation, "messageExpression", kube_bad_string(kube_json_str(computed)),
                  "must be non-empty if specified");
    }
    if (text.len > 0 && is_blank(message)) {
        check_say(validation, "message", kube_bad_string(text),
                  "message must be non-empty if specified");
    } else if (has_lines(view_trim_space(text))) {
        check_say(validation, "message", kube_bad_string(text),
                  "message must not contain line breaks");
    }
    check_choice(validation, "reason", reasons, ARRAY_LEN(reasons));
}

/* `ctx`: the policy, whose name comes before the key in the audit log. */
static void check_audit_annotation(const struct check *annotation, void *ctx)
{
    enum { VALUE_MAX_BYTES = 5120 };
    struct kvs_view value = kube_json_get_str(annotation->object, "valueExpression");
    struct kvs_view key = check_text_of(kube_json_get(annotation->object, "key"));
    struct kube_path path = kube_path_child(annotation->path, "key");
    BUF(name);

    buf_append_view(&name, kube_meta_name(ctx));
    buf_append_u8(&name, '/');
    buf_append_view(&name, key);
    if (name.failed) {
        annotation->errors->failed = true;
    } else {
        check_text(annotation, "key", buf_view(&name), kube_name_qualified);
    }
    if (is_blank(kube_json_get(annotation->object, "valueExpression"))) {
        check_need(annotation, "valueExpression", "valueExpression is not specified");
    } else if (view_trim_space(value).len > VALUE_MAX_BYTES) {
        check_need(annotation, "valueExpression", "must not exceed 5120 bytes in length");
    }
    if (check_seen(annotation, "key")) {
        kube_errors_duplicate(annotation->errors, &path, kube_bad_string(key));
    }
}

static void check_param_kind(const struct check *spec)
{
    struct kube_path path;
    struct check kind;

    check_enter(spec, "paramKind", &path, &kind);
    if (kube_json_is_set(kind.object)) {
        check_param_version(&kind);
        check_param_kind_name(&kind);
    }
}

static void check_constraints(const struct check *spec)
{
    struct kube_path path;
    struct check match;

    check_enter(spec, "matchConstraints", &path, &match);
    if (!kube_json_is_set(match.object)) {
        check_need(spec, "matchConstraints", "");
        return;
    }
    check_match_resources(&match);
    if (kube_json_is_empty(kube_json_get(match.object, "resourceRules"))) {
        check_need(&match, "resourceRules", "");
    }
    check_mutable_operations(&match);
}

static void check_mutation(const struct check *mutation, void *ctx)
{
    static const char *const types[] = {"ApplyConfiguration", "JSONPatch"};
    static const char *const fields[] = {"applyConfiguration", "jsonPatch"};
    static const char *const shown[] = {"{applyConfiguration}", "{jsonPatch}"};
    size_t own = kube_json_is(mutation->object, "patchType", types[1]);
    struct kube_path path;
    struct check body;
    char why[80];

    (void)ctx;
    if (!kube_json_is(mutation->object, "patchType", types[own])) {
        check_required_one_of(mutation, "patchType", types, ARRAY_LEN(types));
        return;
    }
    check_enter(mutation, fields[own], &path, &body);
    if (!kube_json_is_set(body.object)) {
        (void)snprintf(why, sizeof why, "must be specified when patchType is %s", types[own]);
        check_need(mutation, fields[own], why);
    } else if (is_blank(kube_json_get(body.object, "expression"))) {
        check_need(&body, "expression", "");
    }
    if (kube_json_is_set(kube_json_get(mutation->object, fields[1 - own]))) {
        (void)snprintf(why, sizeof why, "must not be specified when patchType is %s", types[own]);
        check_say(mutation, fields[1 - own], kube_bad_string(view_str(shown[1 - own])), why);
    }
}

static void check_mutations(const struct check *spec)
{
    static const char *const policies[] = {"IfNeeded", "Never"};

    if (kube_json_is_empty(kube_json_get(spec->object, "mutations"))) {
        check_need(spec, "mutations", "mutations must contain at least one item");
    }
    check_each(spec, "mutations", check_mutation, NULL);
    check_required_one_of(spec, "reinvocationPolicy", policies, ARRAY_LEN(policies));
}

void admission_policy_validate(const struct kube_change *change,
                               yyjson_mut_val *object,
                               struct kube_errors *errors)
{
    static const char *const failures[] = {"Fail", "Ignore"};
    static const char none[] = "validations or auditAnnotations must contain at least one item";
    struct kube_path path = kube_path_root("spec");
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};

    if (kube_json_is_set(kube_json_get(spec.object, "failurePolicy"))) {
        check_plain_choice(&spec, "failurePolicy", failures, ARRAY_LEN(failures));
    } else {
        check_need(&spec, "failurePolicy", "");
    }
    check_param_kind(&spec);
    check_constraints(&spec);
    check_match_conditions(&spec);
    check_each(&spec, "variables", check_variable, NULL);
    if (is_mutating(&spec)) {
        check_mutations(&spec);
        return;
    }
    if (kube_json_is_empty(kube_json_get(spec.object, "validations")) &&
        kube_json_is_empty(kube_json_get(spec.object, "auditAnnotations"))) {
        check_need(&spec, "validations", none);
        check_need(&spec, "auditAnnotations", none);
    }
    check_each(&spec, "validations", check_validation, NULL);
    check_each(&spec, "auditAnnotations", check_audit_annotation, object);
}

/* --- bindings --------------------------------------------------------------------------------- */

static void check_param_ref(const struct check *ref)
{
    static const char *const actions[] = {"Deny", "Allow"};
    static const char both[] = "name and selector are mutually exclusive";
    bool has_name = kube_json_get_str(ref->object, "name").len > 0;
    bool has_selector = kube_json_is_set(kube_json_get(ref->object, "selector"));

    check_name(ref, "name", kube_name_path_segment);
    if (has_name && has_selector) {
        check_forbid(ref, "name", both);
    }
    check_selector(ref, "selector", false);
    if (has_name && has_selector) {
        check_forbid(ref, "selector", both);
    }
    if (!has_name && !has_selector) {
        kube_errors_required(ref->errors, ref->path, "one of name or selector must be specified");
    }
    check_required_one_of(ref, "parameterNotFoundAction", actions, ARRAY_LEN(actions));
}

static void check_action(const struct check *action, void *ctx)
{
    static const char *const actions[] = {"Audit", "Deny", "Warn"};
    struct kvs_view text = check_text_of(action->object);

    (void)ctx;
    if (!view_is_among(text, actions, ARRAY_LEN(actions))) {
        kube_errors_not_supported(action->errors, action->path, kube_bad_string(text), actions,
                                  ARRAY_LEN(actions));
    }
    check_item_once(action);
}

static void check_actions(const struct check *spec)
{
    yyjson_mut_val *list = kube_json_get(spec->object, "validationActions");

    check_each(spec, "validationActions", check_action, NULL);
    if (check_list_has(list, "Deny") && check_list_has(list, "Warn")) {
        check_say_list(spec, "validationActions", "admissionregistration.ValidationAction",
                       "must not contain both Deny and Warn (repeating the same validation failure "
                       "information in the API response and headers serves no purpose)");
    }
    if (kube_json_is_empty(list)) {
        check_need(spec, "validationActions", "at least one validation action is required");
    }
}

void admission_binding_validate(const struct kube_change *change,
                                yyjson_mut_val *object,
                                struct kube_errors *errors)
{
    struct kube_path path = kube_path_root("spec");
    struct kube_path part_path;
    struct check spec = {
        .change = change, .errors = errors, .path = &path, .object = kube_json_get(object, "spec")};
    struct check part;

    check_filled(&spec, "policyName", "", kube_name_dns1123_subdomain);
    check_enter(&spec, "paramRef", &part_path, &part);
    if (kube_json_is_set(part.object)) {
        check_param_ref(&part);
    }
    check_enter(&spec, "matchResources", &part_path, &part);
    if (kube_json_is_set(part.object)) {
        check_match_resources(&part);
        check_mutable_operations(&part);
    }
    if (!is_mutating(&spec)) {
        check_actions(&spec);
    }
}
