#include "kube/access/webhook/hooks.h"

#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/json/fields.h"
#include "kube/object/meta/object_meta.h"

enum { TIMEOUT_S = 10 };

const char *kube_hook_operation_name(enum kube_hook_operation operation)
{
    static const char *const names[] = {"CREATE", "UPDATE", "DELETE", "CONNECT"};

    return names[operation];
}

/* ---- reading --------------------------------------------------------------------------------- */

/* An invalid selector selects everything, so that a webhook that enforces a rule is not skipped. */
static int hook_read_selector(struct metav1_label_selector value,
                              struct kube_label_selector *ret_selector)
{
    int err = KVS_E_INVALID;

    if (yyjson_mut_is_obj(value.json)) {
        err = kube_label_selector_read(value.json, ret_selector, NULL);
    }
    return err == KVS_E_INVALID ? kube_label_selector_parse(view_make("", 0), ret_selector, NULL)
                                : err;
}

/* The first supported version in admissionReviewVersions decides. */
static bool hook_wants_beta(struct admissionregistrationv1_mutating_webhook config)
{
    FIELD_EACH(version, config, admissionReviewVersions) {
        if (field_is(version, "v1")) {
            return false;
        }
        if (field_is(version, "v1beta1")) {
            return true;
        }
    }
    return false;
}

/* A mutating webhook has all fields of a validating one. */
static int hook_read(struct kube_hook *hook,
                     struct admissionregistrationv1_mutating_webhook config,
                     bool mutates)
{
    int64_t timeout_s = field_int(FIELD(config, timeoutSeconds), TIMEOUT_S);
    int err;

    *hook = (struct kube_hook){
        .name = FIELD_TEXT(config, name),
        .config = config.json,
        .timeout_s = timeout_s < 1 || timeout_s > 30 ? TIMEOUT_S : (unsigned)timeout_s,
        .ignores_failure = field_is(FIELD(config, failurePolicy), "Ignore"),
        .has_side_effects = !field_is(FIELD(config, sideEffects), "None") &&
                            !field_is(FIELD(config, sideEffects), "NoneOnDryRun"),
        .is_exact = field_is(FIELD(config, matchPolicy), "Exact"),
        .runs_again = field_is(FIELD(config, reinvocationPolicy), "IfNeeded"),
        .mutates = mutates,
        .wants_beta = hook_wants_beta(config)};
    err = hook_read_selector(FIELD(config, namespaceSelector), &hook->namespaces);
    if (err != 0) {
        return err;
    }
    err = hook_read_selector(FIELD(config, objectSelector), &hook->objects);
    if (err != 0) {
        kube_label_selector_fini(&hook->namespaces);
    }
    return err;
}

int kube_hooks_add(struct kube_hooks *hooks, struct kvs_view json)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc **docs =
        kvs_realloc(hooks->docs, (hooks->n_docs + 1) * sizeof(yyjson_mut_doc *));
    struct kube_hook *items;
    yyjson_mut_val *list;
    yyjson_mut_val *config;
    yyjson_mut_val *root;
    yyjson_mut_arr_iter it;
    int err = 0;

    if (docs == NULL) {
        return KVS_E_NOMEM;
    }
    hooks->docs = docs;
    if (kube_json_read(json, &limits, kube_json_heap(), &docs[hooks->n_docs], NULL) != 0) {
        return KVS_E_NOMEM; /* the JSON is known to be valid */
    }
    root = yyjson_mut_doc_get_root(docs[hooks->n_docs++]);
    list = kube_json_get(root, "webhooks");
    if (yyjson_mut_arr_size(list) == 0) {
        return 0;
    }
    items = kvs_realloc(hooks->items, (hooks->n + yyjson_mut_arr_size(list)) * sizeof *items);
    if (items == NULL) {
        return KVS_E_NOMEM;
    }
    hooks->items = items;
    it = yyjson_mut_arr_iter_with(list);
    while (err == 0 && (config = yyjson_mut_arr_iter_next(&it)) != NULL) {
        err = hook_read(&items[hooks->n], JSON_AS(admissionregistrationv1_mutating_webhook, config),
                        kube_json_is(root, "kind", "MutatingWebhookConfiguration"));
        hooks->n += err == 0;
    }
    return err;
}

void kube_hooks_clear(struct kube_hooks *hooks)
{
    for (size_t i = 0; i < hooks->n; i++) {
        kube_label_selector_fini(&hooks->items[i].namespaces);
        kube_label_selector_fini(&hooks->items[i].objects);
    }
    for (size_t i = 0; i < hooks->n_docs; i++) {
        yyjson_mut_doc_free(hooks->docs[i]);
    }
    kvs_free(hooks->items);
    kvs_free(hooks->docs);
    *hooks = (struct kube_hooks){0};
}

/* ---- rules ----------------------------------------------------------------------------------- */

static bool rule_lists(struct field_text_items list, const char *text)
{
    ITEMS_EACH(value, list) {
        if (field_is(value, "*") || field_is(value, text)) {
            return true;
        }
    }
    return false;
}

/* "pods" or "pods/status". The part before or after the slash may be a star. */
static bool resource_fits(struct kvs_view wanted, const char *plural, const char *sub)
{
    const char *at = wanted.data;
    const char *slash = wanted.len == 0 ? NULL : memchr(at, '/', wanted.len);
    struct kvs_view first = wanted;
    struct kvs_view second = view_make("", 0);

    if (slash != NULL) {
        first.len = (size_t)(slash - at);
        second = view_make(slash + 1, wanted.len - first.len - 1);
    }
    return (view_equal_str(first, "*") || view_equal_str(first, plural)) &&
           (view_equal_str(second, "*") || view_equal_str(second, sub));
}

static bool rule_has_resource(struct field_text_items list, const char *plural, const char *sub)
{
    ITEMS_EACH(value, list) {
        if (resource_fits(field_text(value), plural, sub)) {
            return true;
        }
    }
    return false;
}

static bool rule_has_name(struct field_text_items names, struct kvs_view name)
{
    ITEMS_EACH(value, names) {
        if (view_equal(field_text(value), name)) {
            return true;
        }
    }
    return yyjson_mut_arr_size(names.json) == 0;
}

static bool rule_has_scope(struct kvs_view scope, bool namespaced)
{
    return scope.len == 0 || view_equal_str(scope, "*") ||
           view_equal_str(scope, namespaced ? "Namespaced" : "Cluster");
}

static bool hook_has_rule(const struct kube_hook *hook,
                          const struct kube_hook_request *request,
                          const struct kube_resource *r)
{
    /* The rules of admission policies come here too, and may also have names. */
    struct admissionregistrationv1_named_rule_with_operations_items rules = {
        .json = FIELD(JSON_AS(admissionregistrationv1_mutating_webhook, hook->config), rules).json};

    ITEMS_EACH(rule, rules) {
        if (rule_lists(FIELD(rule, operations), kube_hook_operation_name(request->operation)) &&
            rule_lists(FIELD(rule, apiGroups), r->group) &&
            rule_lists(FIELD(rule, apiVersions), r->version) &&
            rule_has_scope(FIELD_TEXT(rule, scope), r->namespaced) &&
            rule_has_resource(FIELD(rule, resources), r->plural, request->subresource) &&
            rule_has_name(FIELD(rule, resourceNames), request->name)) {
            return true;
        }
    }
    return false;
}

/* The version that a rule matches: the request's, or another one of the same resource. */
static const struct kube_resource *hook_version(const struct kube_hook *hook,
                                                const struct kube_hook_request *request)
{
    const struct kube_resource *r = request->resource;

    if (hook_has_rule(hook, request, r)) {
        return r;
    }
    if (hook->is_exact || !kube_resource_has_versions(r)) {
        return NULL;
    }
    for (size_t i = 0; i < kube_catalog_count(request->catalog); i++) {
        const struct kube_resource *other = kube_catalog_at(request->catalog, i);

        if (other != r && other->storage != NULL && strcmp(other->storage, r->storage) == 0 &&
            hook_has_rule(hook, request, other)) {
            return other;
        }
    }
    return NULL;
}

bool kube_hook_shape_of(const struct kube_hook_request *request,
                        const struct kube_resource *r,
                        struct kube_hook_shape *ret_shape)
{
    const struct kube_hook_shape own = {
        .resource = r, .object = request->object, .old = request->old};
    const struct kube_hook_shape *shape = request->shapes;

    if (r == request->resource || request->type != NULL || request->options != NULL) {
        *ret_shape = own;
        return true;
    }
    while (shape != NULL && shape->resource != r) {
        shape = shape->next;
    }
    if (shape != NULL) {
        *ret_shape = *shape;
    }
    return shape != NULL;
}

/* ---- selectors ------------------------------------------------------------------------------- */

/* A namespace is selected by its own labels. Other cluster-scoped objects are always selected. */
static bool hook_selects_namespace(const struct kube_hook *hook,
                                   const struct kube_hook_request *request)
{
    if (kube_label_selector_is_everything(&hook->namespaces)) {
        return true;
    }
    if (request->resource->namespaced) {
        return request->has_namespace &&
               kube_label_selector_matches_labels(&hook->namespaces, request->namespace_labels,
                                                  request->n_namespace_labels);
    }
    return request->resource->id != KUBE_RES_NAMESPACE ||
           kube_label_selector_matches(
               &hook->namespaces,
               kube_meta_labels(request->object != NULL ? request->object : request->old));
}

static bool hook_selects_object(const struct kube_hook *hook,
                                const struct kube_hook_request *request)
{
    return kube_label_selector_is_everything(&hook->objects) ||
           (request->object != NULL &&
            kube_label_selector_matches(&hook->objects, kube_meta_labels(request->object))) ||
           (request->old != NULL &&
            kube_label_selector_matches(&hook->objects, kube_meta_labels(request->old)));
}

bool kube_hook_matches(const struct kube_hook *hook,
                       const struct kube_hook_request *request,
                       const struct kube_resource **ret_resource)
{
    *ret_resource = hook_version(hook, request);
    return *ret_resource != NULL && hook_selects_namespace(hook, request) &&
           hook_selects_object(hook, request);
}
