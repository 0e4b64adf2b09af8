/* Policies and bindings are reloaded when one of them changes. A binding whose policy does not
 * exist has no effect. */
#include "kube/api/hooks/policy_int.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/kinds/policy/admission_scope.h"
#include "kube/object/meta/object_meta.h"

/* --- reading ---------------------------------------------------------------------------------- */

/* Builds a webhook entry from the selectors of `match` (may be NULL) and its rules `name`. Without
 * rules it matches nothing, or with `else_all` everything that the selectors match. */
static int
scope_read(yyjson_mut_val *match, const char *name, bool else_all, struct kube_hooks *ret_hooks)
{
    static const char *const selectors[] = {"namespaceSelector", "objectSelector"};
    static const char all[] = "[{\"operations\":[\"*\"],\"apiGroups\":[\"*\"],"
                              "\"apiVersions\":[\"*\"],\"resources\":[\"*/*\"]}]";
    yyjson_mut_val *rules = kube_json_get(match, name);
    bool has_rules = yyjson_mut_arr_size(rules) > 0;
    yyjson_mut_val *selector;
    BUF(text);
    int err = 0;

    if (!has_rules && !else_all) {
        return 0;
    }
    buf_printf(&text, "{\"webhooks\":[{\"matchPolicy\":\"%s\",\"rules\":%s",
               kube_json_is(match, "matchPolicy", "Exact") ? "Exact" : "Equivalent",
               has_rules ? "" : all);
    if (has_rules) {
        err = kube_json_write(&text, rules);
    }
    for (size_t i = 0; err == 0 && i < 2; i++) {
        selector = kube_json_get(match, selectors[i]);
        if (kube_json_is_set(selector)) {
            buf_printf(&text, ",\"%s\":", selectors[i]);
            err = kube_json_write(&text, selector);
        }
    }
    buf_append_str(&text, "}]}");
    if (err == 0) {
        err = text.failed ? KVS_E_NOMEM : kube_hooks_add(ret_hooks, buf_view(&text));
    }
    return err;
}

static int scope_init(struct policy_scope *s, yyjson_mut_val *match)
{
    int err = scope_read(match, "resourceRules", true, &s->taken);

    return err != 0 ? err : scope_read(match, "excludeResourceRules", false, &s->left_out);
}

static void scope_fini(struct policy_scope *s)
{
    kube_hooks_clear(&s->taken);
    kube_hooks_clear(&s->left_out);
}

/* The version that the rules match; NULL: they do not match the request. */
static const struct kube_resource *scope_version(const struct policy_scope *s,
                                                 const struct kube_hook_request *request)
{
    const struct kube_resource *r;

    if (s->left_out.n > 0 && kube_hook_matches(&s->left_out.items[0], request, &r)) {
        return NULL;
    }
    return kube_hook_matches(&s->taken.items[0], request, &r) ? r : NULL;
}

static void policies_clear(struct api_policies *p)
{
    for (size_t i = 0; i < p->n_bindings; i++) {
        scope_fini(&p->bindings[i].scope);
        yyjson_mut_doc_free(p->bindings[i].doc);
    }
    for (size_t i = 0; i < p->n_policies; i++) {
        scope_fini(&p->policies[i].scope);
        kube_cel_policy_free(p->policies[i].compiled);
        yyjson_mut_doc_free(p->policies[i].doc);
    }
    kvs_free(p->bindings);
    kvs_free(p->policies);
    p->bindings = NULL;
    p->policies = NULL;
    p->n_bindings = 0;
    p->n_policies = 0;
    p->is_read = false;
}

static int
object_read(const struct kube_item *item, yyjson_mut_doc **ret_doc, yyjson_mut_val **ret_object)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};

    if (kube_json_read(kube_item_json(item), &limits, kube_json_heap(), ret_doc, NULL) != 0) {
        return KVS_E_NOMEM; /* it was JSON when it was stored */
    }
    *ret_object = yyjson_mut_doc_get_root(*ret_doc);
    return 0;
}

static int
policies_read_policy(struct api_policies *p, const struct kube_item *item, bool is_static)
{
    struct api_policy *policy = &p->policies[p->n_policies];
    const struct kube_path path = kube_path_root("spec");
    int err = object_read(item, &policy->doc, &policy->object);
    yyjson_mut_val *spec;

    if (err != 0) {
        return err;
    }
    p->n_policies++;
    policy->is_static = is_static;
    spec = kube_json_get(policy->object, "spec");
    err = scope_init(&policy->scope, kube_json_get(spec, "matchConstraints"));
    return err != 0 ? err : kube_cel_policy_new(spec, &path, false, 0, NULL, &policy->compiled);
}

const struct api_policy *
policies_find(const struct api_policies *p, struct kvs_view name, bool is_static)
{
    for (size_t i = 0; i < p->n_policies; i++) {
        if (p->policies[i].is_static == is_static &&
            view_equal(kube_meta_name(p->policies[i].object), name)) {
            return &p->policies[i];
        }
    }
    return NULL;
}

static int
policies_read_binding(struct api_policies *p, const struct kube_item *item, bool is_static)
{
    struct api_binding *binding = &p->bindings[p->n_bindings];
    yyjson_mut_val *spec;
    int err = object_read(item, &binding->doc, &binding->object);

    if (err != 0) {
        return err;
    }
    p->n_bindings++;
    spec = kube_json_get(binding->object, "spec");
    binding->policy = policies_find(p, kube_json_get_str(spec, "policyName"), is_static);
    return scope_init(&binding->scope, kube_json_get(spec, "matchResources"));
}

bool policies_are_current(const struct api_policies *p)
{
    for (size_t i = 0; i < SOURCE_COUNT; i++) {
        if (p->ends[i] != p->caches[i]->end || p->generations[i] != p->caches[i]->generation) {
            return false;
        }
    }
    return p->is_read && p->n_loads == p->files->n_loads;
}

static bool policies_are_served(const struct api_policies *p)
{
    return kube_catalog_serves(kube_registry_peek_catalog(p->api->registry),
                               p->caches[SOURCE_BINDINGS]->resource);
}

static int policies_read(struct api_policies *p, size_t source, bool is_static)
{
    const struct kube_keymap *objects =
        is_static ? &p->files->set.objects[source] : &p->caches[source]->objects;
    struct kube_keymap_at at = kube_keymap_seek(objects, view_make(NULL, 0));
    const struct kube_item *item;
    int err = 0;

    while (err == 0 && (item = kube_keymap_next(objects, &at, NULL)) != NULL) {
        err = source == SOURCE_POLICIES ? policies_read_policy(p, item, is_static)
                                        : policies_read_binding(p, item, is_static);
    }
    return err;
}

static size_t policies_count(const struct api_policies *p, size_t source)
{
    return p->files->set.objects[source].count +
           (policies_are_served(p) ? p->caches[source]->objects.count : 0);
}

int policies_refresh(struct api_policies *p)
{
    int err = 0;

    if (policies_are_current(p)) {
        return 0;
    }
    policies_clear(p);
    p->policies = kvs_calloc(policies_count(p, SOURCE_POLICIES) + 1, sizeof *p->policies);
    p->bindings = kvs_calloc(policies_count(p, SOURCE_BINDINGS) + 1, sizeof *p->bindings);
    if (p->policies == NULL || p->bindings == NULL) {
        return KVS_E_NOMEM;
    }
    p->n_loads = p->files->n_loads;
    for (size_t i = 0; err == 0 && i < SOURCE_COUNT; i++) {
        err = policies_read(p, i, true);
        if (err == 0 && policies_are_served(p)) {
            err = policies_read(p, i, false);
        }
        p->ends[i] = p->caches[i]->end;
        p->generations[i] = p->caches[i]->generation;
    }
    p->is_read = err == 0;
    return err;
}

/* --- matching --------------------------------------------------------------------------------- */

const struct kube_resource *policy_params_resource(const struct api_policies *p,
                                                   yyjson_mut_val *kind)
{
    const struct kube_catalog *catalog = kube_registry_peek_catalog(p->api->registry);
    struct kvs_view name = kube_json_get_str(kind, "kind");
    char version[400];

    for (size_t i = 0; name.len > 0 && i < kube_catalog_count(catalog); i++) {
        const struct kube_resource *r = kube_catalog_at(catalog, i);

        if (r->storage == NULL || !view_equal_str(name, r->kind)) {
            continue;
        }
        (void)snprintf(version, sizeof version, "%s%s%s", r->group, r->group[0] == '\0' ? "" : "/",
                       r->version);
        if (kube_json_is(kind, "apiVersion", version)) {
            return r;
        }
    }
    return NULL;
}

yyjson_mut_val *policy_param_kind(const struct api_binding *binding)
{
    return kube_json_get(kube_json_get(binding->policy->object, "spec"), "paramKind");
}

const struct kube_resource *policy_version(const struct api_binding *binding,
                                           const struct kube_hook_request *request)
{
    /* Stored policies do not apply to policies: otherwise a broken one could not be repaired. */
    if (binding->policy == NULL || admission_is_review(request->resource) ||
        (!binding->policy->is_static && admission_is_policy(request->resource))) {
        return NULL;
    }
    return scope_version(&binding->scope, request) != NULL
               ? scope_version(&binding->policy->scope, request)
               : NULL;
}

int api_policies_unread(struct api_policies *p,
                        const struct kube_hook_request *request,
                        struct kube_cache **ret_cache)
{
    int err = policies_refresh(p);

    *ret_cache = NULL;
    for (size_t i = 0; err == 0 && i < p->n_bindings; i++) {
        const struct api_binding *binding = &p->bindings[i];
        const struct kube_resource *r;
        struct kube_cache *cache;

        if (policy_version(binding, request) == NULL ||
            !kube_json_is_set(policy_param_kind(binding))) {
            continue;
        }
        r = policy_params_resource(p, policy_param_kind(binding));
        cache = r == NULL ? NULL : kube_registry_cache(p->api->registry, r);
        if (cache != NULL && !cache->loaded) {
            *ret_cache = cache;
            return 0;
        }
    }
    return err;
}

const struct kube_resource *api_policies_want(struct api_policies *p,
                                              const struct kube_hook_request *request)
{
    struct kube_hook_shape shape;

    for (size_t i = 0; i < p->n_bindings; i++) {
        const struct kube_resource *r = policy_version(&p->bindings[i], request);

        if (r != NULL && !kube_hook_shape_of(request, r, &shape)) {
            return r;
        }
    }
    return NULL;
}

bool api_policies_ask(struct api_policies *p, const struct kube_hook_request *request)
{
    bool asks = false;

    for (size_t i = 0; i < p->n_bindings && !asks; i++) {
        asks = policy_version(&p->bindings[i], request) != NULL &&
               kube_cel_policy_asks(p->bindings[i].policy->compiled);
    }
    return asks;
}

/* --- lifecycle -------------------------------------------------------------------------------- */

bool api_policies_exist(const struct api_policies *p)
{
    return p->is_on && policies_count(p, SOURCE_BINDINGS) > 0;
}

int api_policies_new(struct kube_api *api,
                     enum kube_hook_stage stage,
                     struct api_policies **ret_policies)
{
    static const char *const plurals[][SOURCE_COUNT] = {
        [KUBE_HOOK_MUTATE] = {"mutatingadmissionpolicies", "mutatingadmissionpolicybindings"},
        [KUBE_HOOK_VALIDATE] = {"validatingadmissionpolicies",
                                "validatingadmissionpolicybindings"}};
    enum kube_plugin plugin =
        stage == KUBE_HOOK_MUTATE ? KUBE_PLUGIN_MUTATING_POLICY : KUBE_PLUGIN_VALIDATING_POLICY;
    struct api_policies *p = kvs_calloc(1, sizeof *p);

    if (p == NULL) {
        return KVS_E_NOMEM;
    }
    p->api = api;
    p->is_on = api_has_plugin(api, plugin);
    p->files = static_folders_of(api->static_folders, plugin);
    for (size_t i = 0; i < SOURCE_COUNT; i++) {
        p->caches[i] = kube_registry_cache(
            api->registry, kube_resource_find(view_str("admissionregistration.k8s.io"),
                                              view_str("v1"), view_str(plurals[stage][i])));
    }
    *ret_policies = p;
    return 0;
}

void api_policies_free(struct api_policies *p)
{
    if (p != NULL) {
        policies_clear(p);
        kvs_free(p);
    }
}
