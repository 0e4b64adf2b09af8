#include "kube/node/kubelet/images/provider.h"

#include <string.h>

#include "base/view.h"
#include "kube/node/kubelet/images/credentials.h"
#include "kube/node/kubelet/pod/nul.h"
#include "kube/object/json/lists.h"
#include "kube/object/text/duration.h"
#include "kube/object/text/quote.h"

#define REQUIRED_KEYS "requiredServiceAccountAnnotationKeys"
#define OPTIONAL_KEYS "optionalServiceAccountAnnotationKeys"

static bool is_text(yyjson_mut_val *value)
{
    return yyjson_mut_is_str(value) && !kubelet_has_nul(kube_json_str(value));
}

static bool is_version_of(yyjson_mut_val *object, const char *group)
{
    struct kvs_view version;

    return view_cut_prefix(kube_json_get_str(object, "apiVersion"), group, &version) &&
           (view_equal_str(version, "/v1") || view_equal_str(version, "/v1beta1") ||
            view_equal_str(version, "/v1alpha1"));
}

static bool read_duration(yyjson_mut_val *value, uint64_t *ret_ms)
{
    int64_t ns;

    if (!yyjson_mut_is_str(value) || kube_duration_parse(kube_json_str(value), &ns, NULL) != 0 ||
        ns < 0) {
        return false;
    }
    *ret_ms = (uint64_t)ns / 1000000;
    return true;
}

/* --- the configuration ------------------------------------------------------------------------ */

/* `names` ends with NULL. */
static bool has_only(yyjson_mut_val *object, const char *const *names, struct buf *why)
{
    JSON_EACH_KEY(key, object) {
        const char *const *name = names;

        while (*name != NULL && !yyjson_mut_equals_str(key, *name)) {
            name++;
        }
        if (*name == NULL) {
            buf_append_str(why, "unknown field ");
            kube_quote(why, kube_json_str(key));
            return false;
        }
    }
    return true;
}

/* An absent list is empty. */
static bool is_list_of(yyjson_mut_val *list, bool (*is_valid)(yyjson_mut_val *item))
{
    JSON_EACH(item, list) {
        if (!is_valid(item)) {
            return false;
        }
    }
    return yyjson_mut_is_arr(list) || !kube_json_is_set(list);
}

static bool is_variable(yyjson_mut_val *item)
{
    yyjson_mut_val *value = kube_json_get(item, "value");

    return is_text(kube_json_get(item, "name")) && (!kube_json_is_set(value) || is_text(value)) &&
           yyjson_mut_obj_size(item) == (value != NULL ? 2U : 1U);
}

static bool is_pattern(yyjson_mut_val *item)
{
    const char *text = yyjson_mut_get_str(item);

    return is_text(item) && text[0] != '\0' && strchr(text, ' ') == NULL &&
           strstr(text, "://") == NULL;
}

static bool is_file_name(yyjson_mut_val *name)
{
    const char *text = yyjson_mut_get_str(name);

    return is_text(name) && text[0] != '\0' && strpbrk(text, "/ ") == NULL &&
           strcmp(text, ".") != 0 && strcmp(text, "..") != 0;
}

static bool is_taken(yyjson_mut_val *all, struct kvs_view name)
{
    return kube_json_list_find(all, "name", name) != NULL;
}

static const char *token_fault(yyjson_mut_val *provider)
{
    yyjson_mut_val *token = kube_json_get(provider, "tokenAttributes");
    yyjson_mut_val *is_required = kube_json_get(token, "requireServiceAccount");

    if (!kube_json_is_set(token)) {
        return NULL;
    }
    if (!kube_json_is(provider, "apiVersion", "credentialprovider.kubelet.k8s.io/v1")) {
        return "tokenAttributes needs the apiVersion credentialprovider.kubelet.k8s.io/v1";
    }
    if (kube_json_get_str(token, "serviceAccountTokenAudience").len == 0 ||
        !yyjson_mut_is_bool(is_required)) {
        return "tokenAttributes needs serviceAccountTokenAudience and requireServiceAccount";
    }
    if (!kube_json_is(token, "cacheType", "Token") &&
        !kube_json_is(token, "cacheType", "ServiceAccount")) {
        return "tokenAttributes.cacheType must be Token or ServiceAccount";
    }
    if (!is_list_of(kube_json_get(token, REQUIRED_KEYS), is_text) ||
        !is_list_of(kube_json_get(token, OPTIONAL_KEYS), is_text)) {
        return "the annotation keys of tokenAttributes must be lists of strings";
    }
    return yyjson_mut_is_false(is_required) &&
                   !kube_json_is_empty(kube_json_get(token, REQUIRED_KEYS))
               ? REQUIRED_KEYS " needs requireServiceAccount"
               : NULL;
}

/* NULL if the provider is valid. */
static const char *provider_fault(yyjson_mut_val *provider, yyjson_mut_val *all)
{
    yyjson_mut_val *patterns = kube_json_get(provider, "matchImages");
    uint64_t keep_ms;

    if (!is_file_name(kube_json_get(provider, "name"))) {
        return "name must be a file name without spaces";
    }
    if (is_taken(all, kube_json_get_str(provider, "name"))) {
        return "name is used twice";
    }
    if (!is_version_of(provider, "credentialprovider.kubelet.k8s.io")) {
        return "apiVersion must be credentialprovider.kubelet.k8s.io/v1, v1beta1 or v1alpha1";
    }
    if (yyjson_mut_arr_size(patterns) == 0 || !is_list_of(patterns, is_pattern)) {
        return "matchImages must list at least one registry, such as *.example.com";
    }
    if (!read_duration(kube_json_get(provider, "defaultCacheDuration"), &keep_ms)) {
        return "defaultCacheDuration must be a duration of 0s or more";
    }
    if (!is_list_of(kube_json_get(provider, "args"), is_text)) {
        return "args must be a list of strings";
    }
    if (!is_list_of(kube_json_get(provider, "env"), is_variable)) {
        return "env must be a list of names and values, both strings";
    }
    return token_fault(provider);
}

int kubelet_providers_take(yyjson_mut_val *config, yyjson_mut_val *all, struct buf *why)
{
    static const char *const of_config[] = {"apiVersion", "kind", "providers", NULL};
    static const char *const of_provider[] = {
        "name", "apiVersion", "matchImages",     "defaultCacheDuration",
        "args", "env",        "tokenAttributes", NULL};
    static const char *const of_token[] = {"serviceAccountTokenAudience",
                                           "cacheType",
                                           "requireServiceAccount",
                                           REQUIRED_KEYS,
                                           OPTIONAL_KEYS,
                                           NULL};
    yyjson_mut_val *providers = kube_json_get(config, "providers");
    yyjson_mut_val *provider;

    if (!kube_json_is(config, "kind", "CredentialProviderConfig") ||
        !is_version_of(config, "kubelet.config.k8s.io")) {
        buf_append_str(why, "not a CredentialProviderConfig of kubelet.config.k8s.io");
        return KVS_E_INVALID;
    }
    if (!has_only(config, of_config, why)) {
        return KVS_E_INVALID;
    }
    for (size_t i = 0; (provider = yyjson_mut_arr_remove_first(providers)) != NULL; i++) {
        const char *fault = provider_fault(provider, all);

        if (!has_only(provider, of_provider, why) ||
            !has_only(kube_json_get(provider, "tokenAttributes"), of_token, why)) {
            return KVS_E_INVALID;
        }
        if (fault != NULL) {
            buf_printf(why, "providers[%zu]: %s", i, fault);
            return KVS_E_INVALID;
        }
        (void)yyjson_mut_arr_append(all, provider);
    }
    return 0;
}

/* --- requests and responses ------------------------------------------------------------------- */

bool kubelet_provider_matches(yyjson_mut_val *provider, const char *repository)
{
    JSON_EACH(pattern, kube_json_get(provider, "matchImages")) {
        if (kubelet_registry_serves(yyjson_mut_get_str(pattern), repository)) {
            return true;
        }
    }
    return false;
}

bool kubelet_provider_annotations(yyjson_mut_val *provider, yyjson_mut_val *account, struct buf *to)
{
    static const char *const lists[] = {REQUIRED_KEYS, OPTIONAL_KEYS};
    yyjson_mut_val *all = kube_json_get(kube_json_get(account, "metadata"), "annotations");
    const char *gap = "";

    buf_append_str(to, "{");
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        JSON_EACH(key, kube_json_get(kube_json_get(provider, "tokenAttributes"), lists[i])) {
            yyjson_mut_val *value = kube_json_get_view(all, kube_json_str(key));

            if (value != NULL) {
                buf_append_str(to, gap);
                buf_append_json(to, kube_json_str(key));
                buf_append_str(to, ":");
                buf_append_json(to, kube_json_str(value));
                gap = ",";
            } else if (i == 0) {
                return false;
            }
        }
    }
    buf_append_str(to, "}");
    return true;
}

void kubelet_provider_request(yyjson_mut_val *provider,
                              const char *repository,
                              const char *token,
                              struct kvs_view annotations,
                              struct buf *to)
{
    buf_append_str(to, "{\"kind\":\"CredentialProviderRequest\",\"apiVersion\":");
    buf_append_json(to, kube_json_get_str(provider, "apiVersion"));
    buf_append_str(to, ",\"image\":");
    buf_append_json(to, view_str(repository));
    if (token != NULL) {
        buf_append_str(to, ",\"serviceAccountToken\":");
        buf_append_json(to, view_str(token));
        buf_append_str(to, ",\"serviceAccountAnnotations\":");
        buf_append_view(to, annotations);
    }
    buf_append_str(to, "}\n");
}

const char *kubelet_provider_response(yyjson_mut_val *provider,
                                      yyjson_mut_val *response,
                                      struct kubelet_provided *ret)
{
    static const char *const scopes[] = {[KUBELET_FOR_IMAGE] = "Image",
                                         [KUBELET_FOR_REGISTRY] = "Registry",
                                         [KUBELET_FOR_ALL] = "Global"};
    yyjson_mut_val *duration = kube_json_get(response, "cacheDuration");

    if (!kube_json_is(response, "kind", "CredentialProviderResponse")) {
        return "the output is not a CredentialProviderResponse";
    }
    if (!view_equal(kube_json_get_str(response, "apiVersion"),
                    kube_json_get_str(provider, "apiVersion"))) {
        return "the response's apiVersion differs from the configured one";
    }
    if (!read_duration(kube_json_is_set(duration) ? duration
                                                  : kube_json_get(provider, "defaultCacheDuration"),
                       &ret->keep_ms)) {
        return "cacheDuration is not a duration of 0s or more";
    }
    ret->registries = kube_json_get(response, "auth");
    if (kube_json_is_set(ret->registries) && !yyjson_mut_is_obj(ret->registries)) {
        return "auth is not a map";
    }
    for (size_t i = 0; i < ARRAY_LEN(scopes); i++) {
        if (kube_json_is(response, "cacheKeyType", scopes[i])) {
            ret->scope = (enum kubelet_provider_scope)i;
            return NULL;
        }
    }
    return "cacheKeyType must be Image, Registry or Global";
}

bool kubelet_provider_covers(enum kubelet_provider_scope scope,
                             const char *asked,
                             const char *repository)
{
    const char *end = scope == KUBELET_FOR_REGISTRY ? "/" : "";

    return scope == KUBELET_FOR_ALL || view_equal(view_make(asked, strcspn(asked, end)),
                                                  view_make(repository, strcspn(repository, end)));
}
