#include "cluster/installed/identity/shared.h"

#include "cluster/installed/state/keys.h"
#include "cluster/script/deadline.h"

#define KEYS SHARED_SECRETS "/keelson-keys"

enum { CONFLICTS_MS = 15000 };

struct cluster_state *shared_decode_cluster(struct api_response r)
{
    yyjson_mut_val *json = json_parse(text_from_base64(json_str(r.body, "data.cluster")));
    struct cluster_state *cluster = scratch_alloc(sizeof *cluster);

    return json != NULL && cluster_from_json(cluster, json) == NULL ? cluster : NULL;
}

static struct cluster_state *cluster_of(struct api_response r)
{
    struct cluster_state *cluster = shared_decode_cluster(r);

    if (r.code == 401) {
        (void)fail("the API server rejects this machine's credentials; if they have expired, run "
                   "keelson join with a token from keelson token create --allow-node NAME");
    } else if (!r.ok) {
        (void)fail("cannot read the cluster's settings: %s", r.message);
    } else if (cluster == NULL || *cluster->trust.cluster == '\0') {
        (void)fail("the Secret kube-system/keelson-cluster is damaged; delete it, and a server "
                   "writes it again");
    } else {
        return cluster;
    }
    return NULL;
}

/* During a rotation of the seal, either key may be in use. */
static struct keys *keys_of(struct api_response r, const char *seal_key, const char *next_key)
{
    const char *sealed = json_str(r.body, "data.keys");
    const char *text = keys_unseal(seal_key, sealed);

    if (!r.ok) {
        (void)fail("cannot read the cluster's keys: %s", r.message);
        return NULL;
    }
    if (text == NULL && (text = keys_unseal(next_key, sealed)) == NULL) {
        (void)fail("cannot decrypt the Secret kube-system/keelson-keys; delete it, and a server "
                   "writes it again");
        return NULL;
    }
    return keys_from_json(json_parse(view_str(text)), "the Secret kube-system/keelson-keys");
}

struct cluster_state *shared_get_cluster(struct api *api)
{
    return cluster_of(api_get(api, SHARED_CLUSTER));
}

struct keys *shared_get_keys(struct api *api, const char *seal_key)
{
    return keys_of(api_get(api, KEYS), seal_key, "");
}

struct keys *shared_read_keys(struct api *api, const struct keys *own)
{
    return keys_of(api_get(api, KEYS), own->seal_key, own->next_seal_key);
}

void shared_set_trust(struct cluster_state *cluster, const struct keys *keys)
{
    cluster->trust.cluster = keys_bundle(keys, "cluster");
    cluster->trust.kubelet = keys_bundle(keys, "kubelet");
}

static const char *encode_keys(const struct keys *keys)
{
    return keys_seal(keys->seal_key, json_text(keys_to_json(keys)));
}

static const char *encode_cluster(const struct cluster_state *cluster)
{
    return text_base64(view_str(json_text(cluster_to_json(cluster))));
}

static bool publish(struct api *api, const char *name, const char *base64)
{
    return base64 != NULL &&
           api_apply(api, textf(SHARED_SECRETS "/keelson-%s", name),
                     textf("{\"apiVersion\":\"v1\",\"kind\":\"Secret\",\"metadata\":{\"name\":"
                           "\"keelson-%s\"},\"data\":{\"%s\":\"%s\"}}",
                           name, name, base64));
}

bool shared_publish_cluster(struct api *api, const struct cluster_state *cluster)
{
    return publish(api, "cluster", encode_cluster(cluster));
}

bool shared_publish(const struct host *h, struct api *api)
{
    struct keys *keys = keys_load();

    return keys != NULL && publish(api, "keys", encode_keys(keys)) &&
           shared_publish_cluster(api, &h->cluster);
}

static bool fetch_keys(struct api *api)
{
    struct keys *keys = keys_load();
    struct api_response r;

    if (keys == NULL) {
        return false;
    }
    r = api_get(api, KEYS);
    if (r.code == 404) {
        return publish(api, "keys", encode_keys(keys));
    }
    keys = keys_of(r, keys->seal_key, keys->next_seal_key);
    return keys != NULL && keys_save(keys);
}

bool shared_fetch(struct host *h, struct api *api)
{
    struct api_response r = api_get(api, SHARED_CLUSTER);
    const struct cluster_state *cluster;

    if (r.code == 404 && h->is_server) {
        return shared_publish_cluster(api, &h->cluster) && fetch_keys(api) && host_save(h);
    }
    cluster = cluster_of(r);
    if (cluster != NULL && !text_is(cluster->id, h->cluster.id)) {
        return fail("the API server belongs to another cluster");
    }
    if (cluster == NULL || (h->is_server && !fetch_keys(api))) {
        return false;
    }
    h->cluster = *cluster;
    return host_save(h);
}

/* Writes to the Secret that was read as `r`, unless it has changed since. */
static struct api_response replace(
    struct api *api, const char *path, struct api_response r, const char *key, const char *base64)
{
    json_set_str(json_object(r.body, "data"), key, base64);
    return api_call(api, "PUT", path, NULL, json_text(r.body));
}

bool shared_change(struct host *h, struct api *api, shared_cluster_fn *change, const void *argument)
{
    struct deadline deadline = deadline_in(CONFLICTS_MS);
    struct cluster_state *cluster;
    struct api_response r;

    do {
        r = api_get(api, SHARED_CLUSTER);
        cluster = cluster_of(r);
        if (cluster == NULL || !change(cluster, argument)) {
            return false;
        }
        if (!kube_json_equal(cluster_to_json(cluster), cluster->stored)) {
            cluster->generation++;
            r = replace(api, SHARED_CLUSTER, r, "cluster", encode_cluster(cluster));
        }
    } while (r.code == 409 && deadline_pause(&deadline));
    if (!r.ok) {
        return fail("cannot change the cluster's settings: %s", r.message);
    }
    h->cluster = *cluster;
    return host_save(h);
}

static bool announce_keys(struct cluster_state *cluster, const void *keys)
{
    shared_set_trust(cluster, keys);
    cluster->generation++;
    return true;
}

bool shared_change_keys(struct host *h,
                        struct api *api,
                        shared_keys_fn *change,
                        const void *argument)
{
    struct deadline deadline = deadline_in(CONFLICTS_MS);
    const struct keys *own = keys_load();
    struct api_response r;
    struct keys *keys;

    if (own == NULL) {
        return false;
    }
    do {
        const char *sealed;

        r = api_get(api, KEYS);
        keys = keys_of(r, own->seal_key, own->next_seal_key);
        if (keys == NULL || !change(keys, argument) || (sealed = encode_keys(keys)) == NULL) {
            return false;
        }
        r = replace(api, KEYS, r, "keys", sealed);
    } while (r.code == 409 && deadline_pause(&deadline));
    if (!r.ok) {
        return fail("cannot change the cluster's keys: %s", r.message);
    }
    return keys_save(keys) && shared_change(h, api, announce_keys, keys);
}

static bool add_server(struct cluster_state *cluster, const void *host)
{
    const struct host *h = host;

    json_set_str(cluster->servers, h->name, h->address);
    json_set_str(cluster->server_ids, h->name, h->id);
    return true;
}

static bool withdraw_server(struct cluster_state *cluster, const void *name)
{
    json_set(cluster->servers, name, NULL);
    json_set(cluster->server_ids, name, NULL);
    return true;
}

static bool remove_server(struct cluster_state *cluster, const void *name)
{
    yyjson_mut_val *id = kube_json_get(cluster->server_ids, name);

    if (id != NULL) {
        json_push(cluster->removed_servers, json_str(id, ""));
    }
    return withdraw_server(cluster, name);
}

bool shared_add_server(struct host *h, struct api *api)
{
    return shared_change(h, api, add_server, h);
}

bool shared_withdraw_server(struct host *h, struct api *api)
{
    return shared_change(h, api, withdraw_server, h->name);
}

bool shared_remove_server(struct host *h, struct api *api, const char *name)
{
    return shared_change(h, api, remove_server, name);
}
