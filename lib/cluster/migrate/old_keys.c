#include "cluster/migrate/old_keys.h"

#include "cluster/installed/state/keys.h"
#include "cluster/migrate/origin.h"
#include "kube/access/pki/authority.h"

#define END_OF_CERT "-----END CERTIFICATE-----"

static void accept_also(yyjson_mut_val *signer, const char *certs)
{
    if (strstr(certs, END_OF_CERT) != NULL) {
        json_set_str(
            signer, "also",
            textf("%s%s\n", json_str(signer, "also"), text_of(view_trim_space(view_str(certs)))));
    }
}

static bool take_authority(struct origin *origin, const char *path, yyjson_mut_val *signer)
{
    const char *certs = origin_text(origin, textf("%s.crt", path));
    const char *key = certs == NULL ? NULL : origin_text(origin, textf("%s.key", path));
    struct kvs_error error = {.msg = "there is no certificate"};
    struct kube_pki_life life;
    const char *end;

    if (key == NULL) {
        return fail("Keelson needs each CA with its key, because it issues certificates itself");
    }
    end = strstr(certs, END_OF_CERT);
    if (end == NULL ||
        kube_pki_check_pair(view_str(certs), view_str(key), NULL, &life, &error) != 0) {
        return fail("%s.crt: %s", origin_path(origin, path), error.msg);
    }
    end += strlen(END_OF_CERT);
    json_set_str(signer, "cert", textf("%s\n", text_of(view_between(certs, end))));
    json_set_str(signer, "key", key);
    accept_also(signer, end);
    return true;
}

static yyjson_mut_val *take_authorities(struct origin *origin, const struct old_keys *old)
{
    yyjson_mut_val *all = keys_new_authorities();
    const char *clients = origin_text(origin, old->client_ca);

    if (all == NULL || clients == NULL ||
        !take_authority(origin, old->ca, json_find(all, "cluster")) ||
        !take_authority(origin, old->front_proxy_ca, json_find(all, "front-proxy")) ||
        (old->kubelet_ca != NULL &&
         !take_authority(origin, old->kubelet_ca, json_find(all, "kubelet")))) {
        return NULL;
    }
    if (!text_is(old->client_ca, textf("%s.crt", old->ca))) {
        accept_also(json_find(all, "cluster"), clients);
    }
    return all;
}

static bool take_token_keys(struct origin *origin, const struct old_keys *old, yyjson_mut_val *to)
{
    const char *text = origin_text(origin, old->token_key);

    if (text == NULL) {
        return false;
    }
    json_set_str(to, "private", text);
    JSON_EACH(path, old->accepted_token_keys) {
        if ((text = origin_text(origin, json_str(path, ""))) == NULL) {
            return false;
        }
        json_set_str(to, "public", textf("%s%s\n", json_str(to, "public"), text));
    }
    return true;
}

/* Secrets get an entry of their own, because a rotation rewrites nothing else. */
static void split_entries(yyjson_mut_val *entries, yyjson_mut_val *to)
{
    yyjson_mut_val *of_all = NULL;

    JSON_EACH(entry, entries) {
        yyjson_mut_val *resources = json_find(entry, "resources");
        yyjson_mut_val *providers = json_find(entry, "providers");
        yyjson_mut_val *others = jsonf("[]");

        JSON_EACH(name, resources) {
            if (!yyjson_mut_equals_str(name, "secrets")) {
                json_push(others, json_str(name, ""));
            } else {
                json_extend(json_list(to, "providers"), providers);
            }
        }
        if (of_all == NULL && (json_has(resources, "*.") || json_has(resources, "*.*"))) {
            of_all = providers;
        }
        if (!kube_json_is_empty(others)) {
            json_extend(json_list(to, "others"), jsonf("[{\"resources\":%s,\"providers\":%s}]",
                                                       json_text(others), json_text(providers)));
        }
    }
    if (json_find(to, "providers") == NULL) {
        json_set(to, "providers", of_all != NULL ? of_all : jsonf("[{\"identity\":{}}]"));
    }
}

static bool take_encryption(struct origin *origin, const char *path, yyjson_mut_val *to)
{
    yyjson_mut_val *config = path != NULL ? origin_yaml(origin, path) : jsonf("{}");
    yyjson_mut_val *entries = json_find(config, "resources");

    JSON_EACH(entry, entries) {
        JSON_EACH(provider, json_find(entry, "providers")) {
            if (json_find(provider, "kms") != NULL) {
                json_set(to, "whole", entries);
                origin_note(origin,
                            "It keeps using your KMS plugin, which must run on each server.");
                return true;
            }
        }
    }
    split_entries(entries, to);
    /* The old API servers read the same external store until they are migrated too. */
    if (origin_has_external_store(origin)) {
        json_set(to, "encrypts", jsonf("true"));
        origin_note(origin, "It encrypts Secrets as before. Once all servers are migrated, keelson "
                            "secrets rotate-key changes to its own key.");
    } else if (json_find(yyjson_mut_arr_get_first(json_find(to, "providers")), "identity") ==
               NULL) {
        json_set(to, "encrypts", jsonf("true"));
    } else {
        origin_note(origin, "It encrypts Secrets from now on; keelson secrets rotate-key also "
                            "encrypts the existing ones.");
    }
    return config != NULL;
}

bool old_keys_take(struct origin *origin, const struct old_keys *old)
{
    yyjson_mut_val *authorities = take_authorities(origin, old);
    yyjson_mut_val *keys;

    if (authorities == NULL) {
        return false;
    }
    keys = keys_to_json(keys_around(authorities));
    origin->keys = keys;
    origin_note(origin, "It keeps the CAs and keys, so kubeconfigs and tokens stay valid.");
    return take_token_keys(origin, old, json_object(keys, "serviceAccount")) &&
           take_encryption(origin, old->encryption, json_object(keys, "inherited"));
}
