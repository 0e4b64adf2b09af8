/* Turns registries.yaml into the setting `registries`, which is stricter than k3s about its form.
 */
#include "cluster/installed/services/registries.h"
#include "cluster/installed/state/spelling.h"
#include "cluster/migrate/k3s_int.h"
#include "cluster/script/address_text.h"

/* k3s takes an endpoint without a scheme for HTTPS, except on loopback with another port. */
static const char *endpoint_url(const char *endpoint)
{
    const char *server = text_of(view_make(endpoint, strcspn(endpoint, "/")));
    bool is_plain = options_match("localhost, 127.*, ::1", address_without_port(server)) &&
                    options_match("*:[0-9]*[!]]", server) && !options_match("*:443", server);
    const char *url = strstr(endpoint, "://") != NULL
                          ? endpoint
                          : textf("http%s://%s", is_plain ? "" : "s", endpoint);
    struct kvs_view rest;

    if (view_cut_prefix(view_str(url), "https://docker.io", &rest) &&
        options_match("/*", textf("%s/", text_of(rest)))) {
        url = textf("https://" REGISTRIES_DOCKER_HUB "%s", text_of(rest));
    }
    return url;
}

static void take_mirrors(const struct k3s *k, yyjson_mut_val *old, yyjson_mut_val *to)
{
    JSON_EACH_KEY(host, old) {
        yyjson_mut_val *mirror = yyjson_mut_obj_iter_get_val(host);
        yyjson_mut_val *urls = jsonf("[]");

        JSON_EACH(endpoint, json_find(mirror, "endpoint")) {
            const char *url = endpoint_url(json_str(endpoint, ""));

            if (*json_str(endpoint, "") != '\0' && !json_has(urls, url)) {
                json_push(urls, url);
            }
        }
        if (!kube_json_is_empty(json_find(mirror, "rewrite"))) {
            origin_warn(k->origin,
                        textf("The mirror of %s, which rewrites names.", json_text(host)));
        } else if (!kube_json_is_empty(urls)) {
            json_set(json_object(json_object(to, "mirrors"), json_str(host, "")), "endpoint", urls);
        }
    }
}

/* k3s ignores other keys, and empty values. */
static yyjson_mut_val *pick(yyjson_mut_val *from, const char *keys)
{
    yyjson_mut_val *picked = jsonf("{}");

    for (struct kvs_view key; view_next_item(&keys, &key);) {
        yyjson_mut_val *value = kube_json_get_view(from, key);

        if (yyjson_mut_is_true(value) || *json_str(value, "") != '\0') {
            json_set(picked, text_of(key), value);
        }
    }
    return kube_json_is_empty(picked) ? NULL : picked;
}

/* In containerd's order of preference. */
static yyjson_mut_val *pick_auth(yyjson_mut_val *auth)
{
    return pick(auth, *json_str(auth, "username") != '\0'         ? "username, password"
                      : *json_str(auth, "identity_token") != '\0' ? "identity_token"
                                                                  : "auth");
}

static void take_config(const char *host, yyjson_mut_val *old, yyjson_mut_val *to)
{
    yyjson_mut_val *config = jsonf("{}");

    /* containerd never looks for credentials under "*". */
    json_set(config, "auth", text_is(host, "*") ? NULL : pick_auth(json_find(old, "auth")));
    json_set(config, "tls",
             pick(json_find(old, "tls"), "ca_file, cert_file, key_file, insecure_skip_verify"));
    if (!kube_json_is_empty(config)) {
        json_set(json_object(to, "configs"), host, config);
    }
}

static void take_configs(const struct k3s *k, yyjson_mut_val *old, yyjson_mut_val *to)
{
    JSON_EACH_KEY(key, old) {
        const char *host = json_str(key, "");

        if (strchr(host, '/') != NULL) {
            origin_warn(k->origin, textf("The settings for the registry %s, which is no host name.",
                                         json_text(key)));
        } else if (!text_is(host, "docker.io") ||
                   kube_json_get(old, REGISTRIES_DOCKER_HUB) == NULL) {
            take_config(host, yyjson_mut_obj_iter_get_val(key), to);
        }
    }
}

/* The file with the spellings of config.yaml, so that a password of digits stays as it is. */
static yyjson_mut_val *read_file(const struct k3s *k, const char *path)
{
    yyjson_mut_val *file = origin_yaml(k->origin, path);

    if (file != NULL) {
        spelling_normalize_part("registries", file, view_str(origin_text(k->origin, path)));
    }
    return file;
}

bool k3s_read_registries(const struct k3s *k)
{
    const char *path =
        options_last(k->options, "private-registry", "/etc/rancher/k3s/registries.yaml");
    yyjson_mut_val *old = k3s_has(k, path) ? read_file(k, path) : jsonf("{}");
    yyjson_mut_val *registries = jsonf("{}");

    take_mirrors(k, json_find(old, "mirrors"), registries);
    take_configs(k, json_find(old, "configs"), registries);
    if (!kube_json_is_empty(registries)) {
        json_set(k->origin->settings, "registries", registries);
        origin_note(k->origin, "It gives all machines the registries.yaml of the first server.");
    }
    return old != NULL;
}
