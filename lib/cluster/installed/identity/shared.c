#include "cluster/installed/identity/shared.h"

#include "cluster/installed/state/keys.h"
#include "cluster/installed/procedures/settings.h"
#include "cluster/script/deadline.h"

#define KEYS SHARED_SECRETS "/keelson-keys"

enum { CONFLICTS_MS = 15000 };

yyjson_mut_val *shared_decode_cluster(struct api_response r)
{
    return json_parse(text_from_base64(json_str(r.body, "data.cluster")));
}

static yyjson_mut_val *cluster_of(struct api_response r)
{
    yyjson_mut_val *cluster = shared_decode_cluster(r);

    if (r.code == 401) {
        (void)fail("the API server rejects this machine's credentials; if they have expired, run "
                   "keelson join with a token from keelson token create --allow-node NAME");
    } else if (!r.ok) {
        (void)fail("cannot read the cluster's settings: %s", r.message);
    } else if (*json_str(cluster, "trust.cluster") == '\0') {
        (void)fail("the Secret kube-system/keelson-cluster is damaged; delete it, and a server "
                   "writes it again");
    } else {
        return cluster;
    }
    return NULL;
}

static yyjson_mut_val *keys_of(struct api_response r, const char *seal_key)
{
    const char *text = keys_unseal(seal_key, json_str(r.body, "data.keys"));

    if (!r.ok) {
        (void)fail("cannot read the cluster's keys: %s", r.message);
        return NULL;
    }
    if (text == NULL) {
        (void)fail("cannot decrypt the Secret kube-system/keelson-keys; delete it, and a server "
                   "writes it again");
        return NULL;
    }
    return json_parse(view_str(text));
}

yyjson_mut_val *shared_get_cluster(struct api *api)
{
    return cluster_of(api_get(api, SHARED_CLUSTER));
}

yyjson_mut_val *shared_get_keys(struct api *api, const char *seal_key)
{
    return keys_of(api_get(api, KEYS), seal_key);
}

void shared_set_trust(yyjson_mut_val *cluster, yyjson_mut_val *keys)
{
    json_set_str(json_object(cluster, "trust"), "cluster", keys_bundle(keys, "cluster"));
    json_set_str(json_object(cluster, "trust"), "kubelet", keys_bundle(keys, "kubelet"));
}

static bool publish(struct api *api, const char *name, const char *base64)
{
    return base64 != NULL &&
           api_apply(api, textf(SHARED_SECRETS "/keelson-%s", name),
                     textf("{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":"
                           "\"keelson-%s\"},\"data\":{\"%s\":\"%s\"}}",
                           name, name, base64));
}

static bool publish_keys(struct api *api, yyjson_mut_val *keys)
{
    return publish(api, "keys", keys_seal(json_str(keys, "sealKey"), json_text(keys)));
}

bool shared_publish_cluster(struct api *api, yyjson_mut_val *cluster)
{
    return publish(api, "cluster", text_base64(view_str(json_text(cluster))));
}

bool shared_publish(struct host *h, struct api *api)
{
    yyjson_mut_val *keys = keys_load();

    return keys != NULL && publish_keys(api, keys) && shared_publish_cluster(api, h->cluster);
}

static bool fetch_keys(struct api *api)
{
    yyjson_mut_val *keys = keys_load();
    struct api_response r = api_get(api, KEYS);

    if (keys != NULL && r.code == 404) {
        return publish_keys(api, keys);
    }
    keys = keys == NULL ? NULL : keys_of(r, json_str(keys, "sealKey"));
    return keys != NULL && keys_save(keys);
}

bool shared_fetch(struct host *h, struct api *api)
{
    struct api_response r = api_get(api, SHARED_CLUSTER);
    yyjson_mut_val *cluster = h->cluster;

    if (r.code == 404 && h->is_server) {
        cluster = shared_publish_cluster(api, cluster) ? cluster : NULL;
    } else {
        cluster = cluster_of(r);
    }
    if (cluster != NULL && !text_is(json_str(cluster, "id"), json_str(h->cluster, "id"))) {
        return fail("the API server belongs to another cluster");
    }
    if (cluster == NULL || (h->is_server && !fetch_keys(api))) {
        return false;
    }
    h->cluster = cluster;
    return host_save(h);
}

/* Writes to the Secret that was read as `r`, unless it has changed since. */
static struct api_response replace(
    struct api *api, const char *path, struct api_response r, const char *key, const char *base64)
{
    json_set_str(json_object(r.body, "data"), key, base64);
    return api_call(api, "PUT", path, NULL, json_text(r.body));
}

static void next_generation(yyjson_mut_val *cluster)
{
    json_set(cluster, "generation",
             jsonf("%lld", (long long)kube_json_get_int(cluster, "generation", 0) + 1));
}

bool shared_change(struct host *h, struct api *api, shared_change_fn *change, const void *argument)
{
    struct deadline deadline = deadline_in(CONFLICTS_MS);
    struct api_response r;
    yyjson_mut_val *cluster;

    do {
        r = api_get(api, SHARED_CLUSTER);
        cluster = cluster_of(r);
        if (cluster == NULL || !change(cluster, argument)) {
            return false;
        }
        if (!kube_json_equal(cluster, cluster_of(r))) {
            next_generation(cluster);
            r = replace(api, SHARED_CLUSTER, r, "cluster",
                        text_base64(view_str(json_text(cluster))));
        }
    } while (r.code == 409 && deadline_pause(&deadline));
    if (!r.ok) {
        return fail("cannot change the cluster's settings: %s", r.message);
    }
    h->cluster = cluster;
    return host_save(h);
}

static bool announce_keys(yyjson_mut_val *cluster, const void *keys)
{
    shared_set_trust(cluster, json_parse(view_str(keys)));
    next_generation(cluster);
    return true;
}

bool shared_change_keys(struct host *h,
                        struct api *api,
                        shared_change_fn *change,
                        const void *argument)
{
    struct deadline deadline = deadline_in(CONFLICTS_MS);
    yyjson_mut_val *keys = keys_load();
    const char *seal_key = json_str(keys, "sealKey");
    struct api_response r;

    do {
        const char *sealed;

        r = api_get(api, KEYS);
        keys = keys == NULL ? NULL : keys_of(r, seal_key);
        if (keys == NULL || !change(keys, argument)) {
            return false;
        }
        sealed = keys_seal(seal_key, json_text(keys));
        if (sealed == NULL) {
            return false;
        }
        r = replace(api, KEYS, r, "keys", sealed);
    } while (r.code == 409 && deadline_pause(&deadline));
    if (!r.ok) {
        return fail("cannot change the cluster's keys: %s", r.message);
    }
    return keys_save(keys) && shared_change(h, api, announce_keys, json_text(keys));
}

static bool merge(yyjson_mut_val *cluster, const void *given)
{
    return settings_merge(cluster, json_parse(view_str(given)), false);
}

bool shared_merge(struct host *h, struct api *api, yyjson_mut_val *given)
{
    return shared_change(h, api, merge, json_text(given));
}

static bool set_server(yyjson_mut_val *cluster, const void *argument)
{
    const char *const *entry = argument;
    yyjson_mut_val *ids = json_object(cluster, "serverIDs");
    yyjson_mut_val *id = kube_json_get(ids, entry[0]);

    if (entry[1] == NULL) {
        if (id != NULL) {
            json_push(json_list(cluster, "removedServers"), json_str(id, ""));
        }
        json_set(json_object(cluster, "servers"), entry[0], NULL);
        json_set(ids, entry[0], NULL);
    } else {
        json_set_str(json_object(cluster, "servers"), entry[0], entry[1]);
        json_set_str(ids, entry[0], entry[2]);
    }
    return true;
}

bool shared_set_server(struct host *h, struct api *api, const char *name, const char *address)
{
    return shared_change(h, api, set_server,
                         (const char *const[]){name, address, json_str(h->machine, "id")});
}
