/* Finds the parameters of a policy's binding. */
#include "kube/api/hooks/policy_int.h"

static int params_fail(struct policy_params *each, const char *why)
{
    each->failure = why;
    return 0;
}

static int params_with(struct policy_params *each, const struct kube_item *item)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct rcbuf *json = kube_packed_share(&item->json);
    yyjson_mut_val *params = NULL;
    bool is_read = json != NULL &&
                   kube_json_read_into(each->q->doc, rcbuf_view(json), &limits, &params, NULL) == 0;

    rcbuf_unref(json);
    return is_read ? each->found(each->ctx, params) : KVS_E_NOMEM;
}

static int params_with_named(struct policy_params *each,
                             struct kube_cache *cache,
                             struct kvs_view namespace,
                             struct kvs_view name,
                             size_t *ret_n)
{
    const struct kube_item *item;
    struct buf key;

    buf_init(&key);
    if (cache->resource->namespaced) {
        buf_append_view(&key, namespace);
        buf_append_str(&key, "/");
    }
    buf_append_view(&key, name);
    if (key.failed) {
        return KVS_E_NOMEM;
    }
    item = kube_cache_get(cache, buf_view(&key));
    buf_fini(&key);
    *ret_n = item != NULL;
    return item == NULL ? 0 : params_with(each, item);
}

static int params_with_selected(struct policy_params *each,
                                struct kube_cache *cache,
                                struct kvs_view namespace,
                                yyjson_mut_val *selector_of,
                                size_t *ret_n)
{
    struct kube_keymap_at at = kube_cache_seek(cache, namespace);
    struct kube_label_selector selector;
    const struct kube_item *item;
    int err = 0;

    if (kube_label_selector_read(selector_of, &selector, NULL) != 0) {
        return KVS_E_NOMEM;
    }
    while (err == 0 && (item = kube_cache_next(cache, &at, namespace)) != NULL) {
        if (kube_label_selector_matches_labels(&selector, item->labels, item->n_labels)) {
            (*ret_n)++;
            err = params_with(each, item);
        }
    }
    kube_label_selector_fini(&selector);
    return err;
}

int policy_each_params(const struct api_policies *p,
                       const struct api_binding *binding,
                       struct policy_params *each)
{
    yyjson_mut_val *kind = policy_param_kind(binding);
    yyjson_mut_val *reference = kube_json_get(kube_json_get(binding->object, "spec"), "paramRef");
    const struct kube_resource *r = policy_params_resource(p, kind);
    struct kube_cache *cache = r == NULL ? NULL : kube_registry_cache(p->api->registry, r);
    struct kvs_view name = kube_json_get_str(reference, "name");
    struct kvs_view namespace;
    size_t n = 0;
    int err;

    if (!kube_json_is_set(kind) || !kube_json_is_set(reference)) {
        return each->found(each->ctx, NULL);
    }
    if (cache == NULL || !cache->loaded) {
        return params_fail(each, "failed to find resource referenced by paramKind");
    }
    namespace = kube_json_get_str(reference, "namespace");
    if (namespace.len == 0 && r->namespaced) {
        namespace = each->q->route->namespace;
    }
    if (namespace.len == 0 && r->namespaced) {
        return params_fail(each, "cannot use namespaced paramRef in policy binding that matches "
                                 "cluster-scoped resources");
    }
    err = name.len > 0 ? params_with_named(each, cache, namespace, name, &n)
                       : params_with_selected(each, cache, namespace,
                                              kube_json_get(reference, "selector"), &n);
    if (err == 0 && n == 0 && !kube_json_is(reference, "parameterNotFoundAction", "Allow")) {
        err = params_fail(each,
                          "no params found for policy binding with `Deny` parameterNotFoundAction");
    }
    return err;
}
