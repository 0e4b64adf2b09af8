/* CEL expressions: an object must satisfy the rules of its schema, and the expressions in
 * definitions and admission policies must compile. */

#include "kube/object/cel/device.h"
#include "kube/object/cel/environment.h"
#include "kube/object/cel/policy.h"
#include "kube/object/cel/rules.h"
#include "kube/object/kinds/ratchet.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/registry_int.h"

/* Rules that cost more, about 5 ms, start again on a worker. */
enum { LOOP_COST_MAX = 100000 };

static void rules_free(void *rules)
{
    kube_cel_rules_free(rules);
}

/* Compiles the rules on first use. */
static int rules_of(const struct kube_request *q, const struct kube_cel_rules **ret_rules)
{
    struct kube_defined *defined = kube_defined_of(q->route->resource);
    const struct kube_structural *schema;
    struct kube_cel_rules *rules;
    int err = 0;

    if (defined->free_rules == NULL) {
        err = kube_custom_schema(defined, &schema);
        if (err == 0) {
            err = kube_cel_rules_new(schema, NULL, kube_gates_minor(&q->registry->gates), NULL,
                                     &rules);
        }
        if (err != 0) {
            return err;
        }
        defined->rules = rules;
        defined->free_rules = rules_free;
    }
    *ret_rules = defined->rules;
    return 0;
}

/* The errors in an object's expressions. */
struct findings {
    unsigned minor; /* the emulated version */
    struct kube_errors errors;
    struct kube_errors defaults; /* of a definition: defaults that break rules; reported first */
};

typedef int compile_fn(yyjson_mut_val *object, struct findings *found);

static yyjson_mut_val *schema_of(yyjson_mut_val *version)
{
    return kube_json_get(kube_json_get(version, "schema"), "openAPIV3Schema");
}

static int schema_compile(yyjson_mut_val *schema,
                          const struct kube_path *in,
                          uint64_t *budget,
                          struct findings *found)
{
    const struct kube_path path = kube_path_child(in, "openAPIV3Schema");
    struct kube_structural *compiled = NULL;
    struct kube_cel_rules *rules = NULL;
    yyjson_doc *doc;
    int err;

    if (schema == NULL) {
        return 0;
    }
    doc = yyjson_mut_val_imut_copy(schema, kube_json_heap());
    err =
        doc == NULL ? KVS_E_NOMEM : kube_structural_new(yyjson_doc_get_root(doc), &compiled, NULL);
    if (err == 0) {
        err = kube_cel_rules_new(compiled, &path, found->minor, &found->errors, &rules);
    }
    /* Defaults are checked like stored objects, with the functions that the next release allows.
     * 1.32 does not yet have all those of 1.33. */
    if (err == 0 && found->errors.count > 0 && found->minor >= 33) {
        struct kube_errors ignored;

        kube_cel_rules_free(rules);
        rules = NULL;
        kube_errors_init(&ignored);
        err = kube_cel_rules_new(compiled, &path, found->minor + 1, &ignored, &rules);
        kube_errors_fini(&ignored);
    }
    if (rules != NULL) {
        kube_cel_rules_check_defaults(rules, &path, budget, &found->defaults);
    }
    kube_cel_rules_free(rules);
    kube_structural_free(compiled);
    yyjson_doc_free(doc);
    return err;
}

/* Compiles the rules of all versions, whose schemas are already validated. Kubernetes reports a
 * schema that all versions share once, as spec.validation. */
static int definition_compile(yyjson_mut_val *definition, struct findings *found)
{
    const struct kube_path spec = kube_path_root("spec");
    const struct kube_path common = kube_path_child(&spec, "validation");
    const struct kube_path path = kube_path_child(&spec, "versions");
    yyjson_mut_val *versions = kube_json_get(kube_json_get(definition, "spec"), "versions");
    yyjson_mut_val *first = schema_of(yyjson_mut_arr_get_first(versions));
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(versions);
    uint64_t budget = KUBE_CEL_OBJECT_COST_MAX;
    yyjson_mut_val *version;
    bool is_common = true;
    int err = 0;

    while (is_common && (version = yyjson_mut_arr_iter_next(&it)) != NULL) {
        is_common = kube_json_equal(schema_of(version), first);
    }
    if (is_common) {
        return schema_compile(first, &common, &budget, found);
    }
    it = yyjson_mut_arr_iter_with(versions);
    for (size_t i = 0; err == 0 && (version = yyjson_mut_arr_iter_next(&it)) != NULL; i++) {
        const struct kube_path at = kube_path_index(&path, i);
        const struct kube_path in = kube_path_child(&at, "schema");

        err = schema_compile(schema_of(version), &in, &budget, found);
    }
    return err;
}

static int compile_at(yyjson_mut_val *from,
                      const struct kube_path *path,
                      bool is_webhook,
                      struct findings *found)
{
    struct kube_cel_policy *policy = NULL;
    int err = kube_cel_policy_new(from, path, is_webhook, found->minor, &found->errors, &policy);

    kube_cel_policy_free(policy);
    return err;
}

static int policy_compile(yyjson_mut_val *policy, struct findings *found)
{
    const struct kube_path path = kube_path_root("spec");

    return compile_at(kube_json_get(policy, "spec"), &path, false, found);
}

static int webhooks_compile(yyjson_mut_val *configuration, struct findings *found)
{
    const struct kube_path path = kube_path_root("webhooks");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(configuration, "webhooks"));
    yyjson_mut_val *hook;
    size_t i = 0;
    int err = 0;

    while (err == 0 && (hook = yyjson_mut_arr_iter_next(&it)) != NULL) {
        const struct kube_path at = kube_path_index(&path, i++);

        if (yyjson_mut_arr_size(kube_json_get(hook, "matchConditions")) > 0) {
            err = compile_at(hook, &at, true, found);
        }
    }
    return err;
}

static int selectors_compile(yyjson_mut_val *object, struct findings *found)
{
    return kube_cel_devices_check(object, &found->errors);
}

/* Which objects have expressions, besides custom resources. */
static compile_fn *const compilers[KUBE_RES_COUNT] = {
    [KUBE_RES_DEVICE_CLASS] = selectors_compile,
    [KUBE_RES_RESOURCE_CLAIM] = selectors_compile,
    [KUBE_RES_RESOURCE_CLAIM_TEMPLATE] = selectors_compile,
    [KUBE_RES_CUSTOM_RESOURCE_DEFINITION] = definition_compile,
    [KUBE_RES_VALIDATING_ADMISSION_POLICY] = policy_compile,
    [KUBE_RES_MUTATING_ADMISSION_POLICY] = policy_compile,
    [KUBE_RES_MUTATING_WEBHOOK_CONFIGURATION] = webhooks_compile,
    [KUBE_RES_VALIDATING_WEBHOOK_CONFIGURATION] = webhooks_compile,
};

static compile_fn *compiler_of(const struct kube_request *q)
{
    if (q->route->resource->id == KUBE_RES_RESOURCE_CLAIM && q->old != NULL &&
        kube_gates_minor(&q->registry->gates) >= 35) {
        return NULL; /* Its spec cannot change, and is not checked again. */
    }
    return q->route->sub == KUBE_SUB_NONE ? compilers[q->route->resource->id] : NULL;
}

static void findings_init(struct findings *found, const struct kube_request *q)
{
    found->minor = kube_gates_minor(&q->registry->gates);
    kube_errors_init(&found->errors);
    kube_errors_init(&found->defaults);
}

static void findings_fini(struct findings *found)
{
    kube_errors_fini(&found->errors);
    kube_errors_fini(&found->defaults);
}

/* Expressions that an earlier release has stored may stay, even if they are invalid today. */
static int compile_changes(struct kube_request *q, compile_fn *compile, struct findings *found)
{
    struct findings known;
    int err = compile(q->object, found);

    if (err != 0 || q->old == NULL || found->errors.count + found->defaults.count == 0) {
        return err;
    }
    findings_init(&known, q);
    err = compile(q->old, &known);
    kube_ratchet_known(&found->errors, &known.errors);
    kube_ratchet_known(&found->defaults, &known.defaults);
    findings_fini(&known);
    return err;
}

/* A rule that an unchanged value breaks is only a warning, except in a write to the status
 * before 1.33: there Kubernetes checks the whole object as it is. False if the rules cost too much
 * for the loop: `errors` mean nothing then. */
static bool
check_object(struct kube_request *q, const struct kube_cel_rules *rules, struct kube_errors *errors)
{
    struct kube_errors tolerated;
    bool is_strict = q->route->sub == KUBE_SUB_STATUS && kube_gates_minor(&q->registry->gates) < 33;
    struct kube_errors *unchanged = is_strict ? errors : &tolerated;
    bool is_complete = true;

    kube_errors_init(&tolerated);
    if (q->pacer == NULL || q->pace.step != NULL) {
        kube_cel_rules_check(rules, q->object, q->old, errors, unchanged);
    } else {
        is_complete =
            kube_cel_rules_try(rules, q->object, q->old, LOOP_COST_MAX, errors, unchanged);
    }
    for (size_t i = 0; is_complete && i < tolerated.count; i++) {
        buf_printf(&q->warnings, "%s: %s", tolerated.items[i].field, tolerated.items[i].body);
        buf_append_u8(&q->warnings, 0);
    }
    kube_errors_fini(&tolerated);
    return is_complete;
}

/* An object that is invalid anyway is not worth a worker. */
static bool rules_are_too_expensive(struct kube_request *q, const struct kube_cel_rules *rules)
{
    struct kube_errors ignored;
    bool is_complete;

    if (q->pacer == NULL || q->pace.step != NULL) {
        return false;
    }
    kube_errors_init(&ignored);
    is_complete = kube_cel_rules_try(rules, q->object, q->old, LOOP_COST_MAX, &ignored, &ignored);
    kube_errors_fini(&ignored);
    return !is_complete;
}

/* Rules rely on the types and sizes that the schema gives. */
static bool keeps_rules_from_running(const struct kube_errors *errors)
{
    for (size_t i = 0; i < errors->count; i++) {
        enum kube_error_type type = errors->items[i].type;

        if (type == KUBE_ERROR_NOT_SUPPORTED || type == KUBE_ERROR_REQUIRED ||
            type == KUBE_ERROR_TOO_LONG || type == KUBE_ERROR_TOO_MANY ||
            type == KUBE_ERROR_TYPE_INVALID) {
            return true;
        }
    }
    return errors->count >= KUBE_ERRORS_MAX;
}

void request_add_rule_errors(void *ctx, struct kube_errors *errors)
{
    struct kube_request *q = ctx;
    compile_fn *compile = compiler_of(q);
    const struct kube_cel_rules *rules = NULL;
    int err = q->route->resource->custom == NULL ? 0 : rules_of(q, &rules);

    if (rules != NULL && (keeps_rules_from_running(errors) || rules_are_too_expensive(q, rules))) {
        kube_errors_invalid(errors, NULL, kube_bad_null(),
                            "some validation rules were not checked because the object was "
                            "invalid; correct the existing errors to complete validation");
    } else if (rules != NULL) {
        (void)check_object(q, rules, errors);
    } else if (compile != NULL && compile != definition_compile) {
        struct findings found = {.errors = *errors};

        err = compile(q->object, &found);
        *errors = found.errors;
    }
    errors->failed = errors->failed || err != 0;
}

static int rules_check(struct kube_request *q)
{
    const struct kube_resource *r = q->route->resource;
    compile_fn *compile = compiler_of(q);
    const struct kube_cel_rules *rules = NULL;
    const struct kube_errors *errors;
    struct findings found;
    int err = 0;

    findings_init(&found, q);
    err = compile != NULL ? compile_changes(q, compile, &found) : rules_of(q, &rules);
    if (rules != NULL && !check_object(q, rules, &found.errors)) {
        findings_fini(&found);
        return request_offload(q, rules_check);
    }
    errors = kube_errors_result(&found.defaults) != 0 ? &found.defaults : &found.errors;
    if (err == 0) {
        err = kube_errors_result(errors);
    }
    if (err == KVS_E_INVALID) {
        kube_status_invalid(&q->status, r, kube_meta_name(q->object), errors);
    }
    findings_fini(&found);
    return err;
}

bool request_rules_are_compiled(const struct kube_request *q)
{
    const struct kube_resource *r = q->route->resource;

    return r->custom == NULL || kube_defined_of(r)->free_rules != NULL;
}

int request_check_rules(struct kube_request *q)
{
    const struct kube_resource *r = q->route->resource;
    const struct kube_cel_rules *rules = NULL;
    int err = r->custom == NULL ? 0 : rules_of(q, &rules);

    return err == 0 && (rules != NULL || compiler_of(q) != NULL) ? request_compute(q, rules_check)
                                                                 : err;
}
