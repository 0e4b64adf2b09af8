/* Parses one provider: its keys, or the endpoint of its KMS plugin. */
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/base64.h"
#include "base/duration.h"
#include "base/view.h"
#include "kube/storage/encryption/config_int.h"
#include "loop/addr.h"

enum { TIMEOUT_MS = 3000, TIMEOUT_MAX_MS = 3600000 };

static const char *const method_names[] = {
    [SEAL_IDENTITY] = "identity",   [SEAL_AESCBC] = "aescbc", [SEAL_AESGCM] = "aesgcm",
    [SEAL_SECRETBOX] = "secretbox", [SEAL_KMS] = "kms",       [SEAL_METHOD_COUNT] = NULL};

const char *seal_method_name(enum seal_method method)
{
    return method_names[method];
}

/* --- keys ------------------------------------------------------------------------------------- */

/* Messages never contain a key. */
static void key_wrong(struct config_reader *r, const struct kube_path *at, const char *why)
{
    kube_errors_invalid(&r->errors, at, kube_bad_string(view_str("REDACTED")), why);
}

static void key_secret(struct config_reader *r,
                       struct kvs_view text,
                       const struct kube_path *at,
                       enum seal_method method,
                       struct seal_key *to)
{
    uint8_t bytes[2 * SEAL_KEY_BYTES_MAX];
    char why[96];
    size_t bad_at;
    size_t len;

    if (text.len > sizeof bytes) {
        key_wrong(r, at, "secret is too long");
    } else if (!base64_decode(bytes, text, &len, &bad_at)) {
        key_wrong(r, at, "secrets must be base64 encoded");
    } else if (len != 32 && (method == SEAL_SECRETBOX || (len != 16 && len != 24))) {
        (void)snprintf(why, sizeof why,
                       "secret is not of the expected length, got %zu, expected one of %s", len,
                       method == SEAL_SECRETBOX ? "[32]" : "[16 24 32]");
        key_wrong(r, at, why);
    } else {
        memcpy(to->bytes, bytes, len);
        to->len = len;
    }
}

static void key_read(struct config_reader *r,
                     yyjson_mut_val *value,
                     const struct kube_path *at,
                     enum seal_method method,
                     struct seal_named_key *to)
{
    static const char *const known[] = {"name", "secret", NULL};
    struct kube_path name = kube_path_child(at, "name");
    struct kube_path secret = kube_path_child(at, "secret");
    struct kvs_view text = kube_json_get_str(value, "secret");

    if (!config_look_at(r, value, at, known)) {
        return;
    }
    to->name = config_copy(r, kube_json_get_str(value, "name"));
    if (to->name.len == 0) {
        kube_errors_required(&r->errors, &name, "name is a mandatory field for a key");
    }
    if (text.len == 0) {
        kube_errors_required(&r->errors, &secret, "secret is a mandatory field for a key");
    } else {
        key_secret(r, text, &secret, method, &to->key);
    }
}

static void provider_keys(struct config_reader *r,
                          yyjson_mut_val *value,
                          const struct kube_path *at,
                          struct seal_provider *p)
{
    static const char *const known[] = {"keys", NULL};
    struct kube_path keys = kube_path_child(at, "keys");
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *list;
    size_t n;

    if (!config_look_at(r, value, at, known)) {
        return;
    }
    list = config_list(r, value, &keys, &n);
    p->keys = arena_calloc(&r->config->arena, n + 1, sizeof *p->keys);
    r->failed = r->failed || p->keys == NULL;
    if (p->keys == NULL || n == 0) {
        return;
    }
    yyjson_mut_arr_iter_init(list, &iter);
    for (size_t i = 0; i < n; i++) {
        struct kube_path path = kube_path_index(&keys, i);

        key_read(r, yyjson_mut_arr_iter_next(&iter), &path, p->method, &p->keys[i]);
    }
    p->n_keys = n;
}

/* --- KMS -------------------------------------------------------------------------------------- */

static void kms_name(struct config_reader *r, const struct kube_path *kms, struct seal_provider *p)
{
    struct kube_path at = kube_path_child(kms, "name");

    if (p->name[0] == '\0') {
        kube_errors_required(&r->errors, &at, "name is a mandatory field for a provider");
    }
    if (strchr(p->name, ':') != NULL) {
        kube_errors_invalid(&r->errors, &at, kube_bad_string(view_str(p->name)),
                            "the name of a KMS provider must not contain ':'");
    }
    for (const struct seal_provider *other = r->config->providers; other != NULL;
         other = other->next) {
        if (other != p && other->method == SEAL_KMS && strcmp(other->name, p->name) == 0) {
            kube_errors_duplicate(&r->errors, &at, kube_bad_string(view_str(p->name)));
            return;
        }
    }
}

static void
kms_endpoint(struct config_reader *r, const struct kube_path *kms, struct seal_provider *p)
{
    static const char scheme[] = "unix://";
    struct kube_path at = kube_path_child(kms, "endpoint");
    struct net_addr addr;

    if (p->endpoint[0] == '\0') {
        kube_errors_required(&r->errors, &at, "endpoint is a mandatory field for a kms");
    } else if (strncmp(p->endpoint, scheme, strlen(scheme)) != 0 ||
               net_addr_unix(p->endpoint, &addr) != 0) {
        kube_errors_invalid(&r->errors, &at, kube_bad_string(view_str(p->endpoint)),
                            "must be unix:// and the absolute path of a socket");
    }
}

static void kms_timeout(struct config_reader *r,
                        yyjson_mut_val *value,
                        const struct kube_path *kms,
                        struct seal_provider *p)
{
    struct kube_path at = kube_path_child(kms, "timeout");
    struct kvs_view text = kube_json_get_str(value, "timeout");
    uint64_t ms = TIMEOUT_MS;

    if (kube_json_is_set(kube_json_get(value, "timeout")) &&
        (!duration_parse_ms((const char *)config_copy(r, text).data, TIMEOUT_MAX_MS, &ms) ||
         ms == 0)) {
        kube_errors_invalid(&r->errors, &at, kube_bad_string(text),
                            "must be a positive duration of at most 1h, such as 3s");
    }
    p->timeout_ms = (unsigned)ms;
}

static void provider_kms(struct config_reader *r,
                         yyjson_mut_val *value,
                         const struct kube_path *at,
                         struct seal_provider *p)
{
    static const char *const known[] = {"apiVersion", "name",      "endpoint",
                                        "timeout",    "cachesize", NULL};
    struct kube_path version = kube_path_child(at, "apiVersion");
    struct kube_path cache = kube_path_child(at, "cachesize");
    struct kvs_view given = kube_json_get_str(value, "apiVersion");

    p->name = "";
    if (!config_look_at(r, value, at, known)) {
        return;
    }
    p->name = config_copy(r, kube_json_get_str(value, "name")).data;
    p->endpoint = config_copy(r, kube_json_get_str(value, "endpoint")).data;
    kms_name(r, at, p);
    kms_endpoint(r, at, p);
    kms_timeout(r, value, at, p);
    if (!view_equal_str(given, "v2")) {
        kube_errors_invalid(&r->errors, &version,
                            kube_bad_string(given.len == 0 ? view_str("v1") : given),
                            "only v2 of the KMS interface is supported");
    } else if (kube_json_is_set(kube_json_get(value, "cachesize"))) {
        kube_errors_invalid(&r->errors, &cache, kube_bad_omitted(),
                            "cachesize is not supported in v2");
    }
}

/* --- a provider ------------------------------------------------------------------------------- */

/* The only field that is set; its name is the provider's type. */
static yyjson_mut_val *provider_method(struct config_reader *r,
                                       yyjson_mut_val *value,
                                       const struct kube_path *at,
                                       enum seal_method *ret_method)
{
    size_t n_errors = r->errors.count;
    yyjson_mut_val *found = NULL;

    if (!config_look_at(r, value, at, method_names)) {
        return NULL;
    }
    for (enum seal_method method = 0; method < SEAL_METHOD_COUNT; method++) {
        yyjson_mut_val *member = kube_json_get(value, method_names[method]);

        if (kube_json_is_set(member) && found != NULL) {
            kube_errors_invalid(&r->errors, at, kube_bad_omitted(),
                                "more than one provider specified in a single element, should "
                                "split into different list elements");
            return NULL;
        }
        if (kube_json_is_set(member)) {
            found = member;
            *ret_method = method;
        }
    }
    if (found == NULL && r->errors.count == n_errors) {
        kube_errors_required(&r->errors, at,
                             "a provider: identity, aescbc, aesgcm, secretbox or kms");
    }
    return found;
}

struct seal_provider *
config_provider(struct config_reader *r, yyjson_mut_val *value, const struct kube_path *at)
{
    static const char *const nothing[] = {NULL};
    enum seal_method method = SEAL_IDENTITY;
    yyjson_mut_val *member = provider_method(r, value, at, &method);
    struct kube_path path = kube_path_child(at, method_names[method]);
    struct seal_provider *p;

    if (member == NULL) {
        return NULL;
    }
    p = arena_calloc(&r->config->arena, 1, sizeof *p);
    if (p == NULL) {
        r->failed = true;
        return NULL;
    }
    p->method = method;
    *r->end = p;
    r->end = &p->next;
    if (method == SEAL_KMS) {
        provider_kms(r, member, &path, p);
    } else if (method == SEAL_IDENTITY) {
        (void)config_look_at(r, member, &path, nothing);
    } else {
        provider_keys(r, member, &path, p);
    }
    return p;
}
