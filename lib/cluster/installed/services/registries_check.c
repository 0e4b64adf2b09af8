/* Validation of the registry settings. Names and URLs are limited to characters that need no
 * escaping in a path or in TOML. */
#include "base/text_file.h"
#include "base/utf8.h"
#include "cluster/installed/services/registries.h"
#include "cluster/plan/paths.h"
#include "kube/access/pki/pair.h"
#include "kube/access/pki/signing.h"

#define DIGITS       "0123456789"
#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS

enum { HOST_LEN_MAX = 255, PEM_BYTES_MAX = 256 << 10 };

/* As a C string, the text would end early. */
static bool has_nul(yyjson_mut_val *text)
{
    return strlen(json_str(text, "")) != kube_json_str(text).len;
}

/* `known` is a list of keys, separated by ", "; NULL allows any. */
static bool check_map(yyjson_mut_val *map, const char *at, const char *known)
{
    if (kube_json_is_set(map) && !yyjson_mut_is_obj(map)) {
        return fail("%s: must be a map", at);
    }
    JSON_EACH_KEY(key, map) {
        const char *name = json_str(key, "");

        if (has_nul(key)) {
            return fail("%s: the key %s contains a NUL character", at, json_text(key));
        }
        if (known != NULL && (strchr(name, ',') != NULL ||
                              strstr(textf(" %s,", known), textf(" %s,", name)) == NULL)) {
            return fail("%s: unknown key %s; the keys are %s", at, text_quoted(name), known);
        }
    }
    return true;
}

/* The length of the HOST[:PORT] that `text` begins with; 0 if there is none. */
static size_t host_length(const char *text)
{
    size_t len = strspn(text, ALPHANUMERIC) == 0 ? 0 : strspn(text, ALPHANUMERIC ".-_");

    if (text[0] == '[') {
        len = 1 + strspn(text + 1, DIGITS "abcdefABCDEF:");
        len = text[len] == ']' ? len + 1 : 0;
    }
    if (len > 0 && text[len] == ':' && strspn(text + len + 1, DIGITS) > 0) {
        len += 1 + strspn(text + len + 1, DIGITS);
    }
    return len > HOST_LEN_MAX ? 0 : len;
}

static bool check_host(const char *host, const char *at)
{
    return (*host != '\0' && host_length(host) == strlen(host)) ||
           fail("%s: %s is not a host name with an optional port", at, text_quoted(host));
}

static bool is_endpoint(const char *url)
{
    const char *host;
    const char *path;

    if (!view_starts_with(view_str(url), "https://") &&
        !view_starts_with(view_str(url), "http://")) {
        return false;
    }
    host = strchr(url, '/') + 2;
    path = host + host_length(host);
    return path != host && (*path == '\0' || *path == '/') &&
           path[strspn(path, ALPHANUMERIC "/.-_~")] == '\0';
}

static bool check_mirror(yyjson_mut_val *mirror, const char *at)
{
    yyjson_mut_val *endpoints = json_find(mirror, "endpoint");
    yyjson_mut_val *seen = jsonf("{}");

    if (!check_map(mirror, at, "endpoint")) {
        return false;
    }
    if (yyjson_mut_arr_size(endpoints) == 0) {
        return fail("%s.endpoint: must be a list of URLs", at);
    }
    JSON_EACH(endpoint, endpoints) {
        const char *url = json_str(endpoint, "");

        /* Not quoted in the message, since it may contain a password. */
        if (has_nul(endpoint) || !is_endpoint(url)) {
            return fail("%s.endpoint: item %zu must have the form https://HOST[:PORT][/PATH], or "
                        "the same with http",
                        at, yyjson_mut_obj_size(seen) + 1);
        }
        if (kube_json_get(seen, url) != NULL) {
            return fail("%s.endpoint: %s is listed twice", at, url);
        }
        json_set_str(seen, url, "");
    }
    return true;
}

static bool check_auth(yyjson_mut_val *auth, const char *at)
{
    const char *encoded = json_str(auth, "auth");
    struct kvs_view decoded = text_from_base64(encoded);
    bool has_user = *json_str(auth, "username") != '\0';

    if (!check_map(auth, at, "username, password, auth, identity_token")) {
        return false;
    }
    JSON_EACH_KEY(key, auth) {
        struct kvs_view text = kube_json_str(yyjson_mut_obj_iter_get_val(key));

        if (text.len == 0) {
            return fail("%s.%s: must be a string that is not empty", at, json_str(key, ""));
        }
        for (const uint8_t *c = text.data; c < (const uint8_t *)text.data + text.len; c++) {
            if (*c < ' ' || *c == 0x7f) {
                return fail("%s.%s: contains a line break or another control character", at,
                            json_str(key, ""));
            }
        }
    }
    if (has_user != (json_find(auth, "password") != NULL) ||
        yyjson_mut_obj_size(auth) > (has_user ? 2U : 1U)) {
        return fail("%s: needs either username and password, or auth, or identity_token", at);
    }
    return *encoded == '\0' ||
           (decoded.data != NULL && memchr(decoded.data, ':', decoded.len) != NULL) ||
           fail("%s.auth: must be USERNAME:PASSWORD in base64", at);
}

static bool inline_file(yyjson_mut_val *tls, const char *at, const char *name)
{
    const char *file_key = textf("%s_file", name);
    const char *path = json_str(tls, file_key);
    struct kvs_error error = {0};
    struct kvs_view pem;
    BUF(text);
    int err;

    if (json_find(tls, file_key) == NULL) {
        return json_find(tls, name) == NULL || *json_str(tls, name) != '\0' ||
               fail("%s.%s: must be PEM text", at, name);
    }
    if (*path == '\0' || has_nul(json_find(tls, file_key)) || json_find(tls, name) != NULL) {
        return fail("%s.%s: must be a path, and cannot be combined with %s", at, file_key, name);
    }
    err = text_file_read(path[0] == '/' ? path : textf(HOST_ETC "/%s", path), PEM_BYTES_MAX, &text,
                         &error);
    pem = text_take(&text);
    if (err != 0) {
        return fail("%s.%s: %s", at, file_key, error.msg);
    }
    if (pem.len == 0 || !utf8_is_valid(pem)) {
        return fail("%s.%s: %s is not a PEM file", at, file_key, path);
    }
    json_set(tls, file_key, NULL);
    json_set_str(tls, name, pem.data);
    return true;
}

static bool check_tls(yyjson_mut_val *tls, const char *at)
{
    yyjson_mut_val *skip = json_find(tls, "insecure_skip_verify");
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};
    struct kube_pki_life life;
    struct kvs_view cert;
    struct kvs_view key;
    struct kvs_view ca;

    if (!check_map(tls, at, "ca_file, cert_file, key_file, ca, cert, key, insecure_skip_verify") ||
        !inline_file(tls, at, "ca") || !inline_file(tls, at, "cert") ||
        !inline_file(tls, at, "key")) {
        return false;
    }
    if (skip != NULL && !yyjson_mut_is_bool(skip)) {
        return fail("%s.insecure_skip_verify: must be true or false", at);
    }
    ca = kube_json_get_str(tls, "ca");
    cert = kube_json_get_str(tls, "cert");
    key = kube_json_get_str(tls, "key");
    if (ca.len > 0 && kube_pki_check_certificates(ca, &error) != 0) {
        return fail("%s: the CA is invalid: %s", at, error.msg);
    }
    if ((cert.len > 0) != (key.len > 0)) {
        return fail("%s: a client certificate needs both cert_file and key_file", at);
    }
    return cert.len == 0 || kube_pki_check_pair(cert, key, NULL, &life, &error) == 0 ||
           fail("%s: the client certificate is invalid: %s", at, error.msg);
}

bool registries_check(yyjson_mut_val *registries)
{
    yyjson_mut_val *mirrors = json_find(registries, "mirrors");
    yyjson_mut_val *configs = json_find(registries, "configs");
    bool ok = check_map(registries, "registries", "mirrors, configs") &&
              check_map(mirrors, "registries.mirrors", NULL) &&
              check_map(configs, "registries.configs", NULL);

    JSON_EACH_KEY(key, mirrors) {
        const char *host = json_str(key, "");

        ok = (text_is(host, "*") || check_host(host, "registries.mirrors")) &&
             check_mirror(yyjson_mut_obj_iter_get_val(key), textf("registries.mirrors.%s", host)) &&
             ok;
    }
    JSON_EACH_KEY(key, configs) {
        yyjson_mut_val *config = yyjson_mut_obj_iter_get_val(key);
        const char *at = textf("registries.configs.%s", json_str(key, ""));
        bool is_for_all = yyjson_mut_equals_str(key, "*");

        ok = (is_for_all || check_host(json_str(key, ""), "registries.configs")) &&
             check_map(config, at, is_for_all ? "tls" : "auth, tls") &&
             check_auth(json_find(config, "auth"), textf("%s.auth", at)) &&
             check_tls(json_find(config, "tls"), textf("%s.tls", at)) && ok;
    }
    if (kube_json_get(configs, "docker.io") != NULL &&
        kube_json_get(configs, REGISTRIES_DOCKER_HUB) != NULL) {
        return fail("registries.configs: docker.io and " REGISTRIES_DOCKER_HUB
                    " are the same registry");
    }
    return ok;
}
