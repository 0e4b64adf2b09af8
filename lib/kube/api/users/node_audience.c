/* A node gets a pod's tokens only for the audiences that the pod's volumes need, unless it has been
 * granted others. */
#include "base/view.h"
#include "kube/api/api_auth.h"
#include "kube/api/users/decide.h"
#include "kube/object/meta/object_meta.h"

struct search {
    struct kube_registry *registry;
    struct kvs_view audience;
    yyjson_mut_doc *doc;
    bool failed; /* out of memory */
};

/* NULL if there is no such object. */
static yyjson_mut_val *spec_of(struct search *s, enum kube_resource_id id, struct kvs_view key)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    const struct kube_item *item =
        key.len == 0 ? NULL
                     : kube_cache_get(kube_registry_cache(s->registry, kube_resource_of(id)), key);
    yyjson_mut_val *object = NULL;

    if (item != NULL &&
        kube_json_read_into(s->doc, kube_item_json(item), &limits, &object, NULL) != 0) {
        s->failed = true;
        return NULL;
    }
    return kube_json_get(object, "spec");
}

/* The spec of the persistent volume behind a pod's volume; NULL: none. */
static yyjson_mut_val *claimed_volume(struct search *s, yyjson_mut_val *pod, yyjson_mut_val *volume)
{
    yyjson_mut_val *claim;
    BUF(key);

    buf_append_view(&key, kube_meta_namespace(pod));
    buf_append_str(&key, "/");
    if (kube_json_is_set(kube_json_get(volume, "ephemeral"))) {
        buf_append_view(&key, kube_meta_name(pod));
        buf_append_str(&key, "-");
        buf_append_view(&key, kube_json_get_str(volume, "name"));
    } else {
        buf_append_view(
            &key, kube_json_get_str(kube_json_get(volume, "persistentVolumeClaim"), "claimName"));
    }
    s->failed = s->failed || key.failed;
    claim = spec_of(s, KUBE_RES_PERSISTENT_VOLUME_CLAIM, buf_view(&key));
    return spec_of(s, KUBE_RES_PERSISTENT_VOLUME, kube_json_get_str(claim, "volumeName"));
}

/* `field`: where an item has its request for a token; NULL: it is one. */
static bool list_names(const struct search *s, yyjson_mut_val *list, const char *field)
{
    JSON_EACH(item, list) {
        yyjson_mut_val *request = field == NULL ? item : kube_json_get(item, field);

        if (kube_json_is_set(request) &&
            view_equal(kube_json_get_str(request, "audience"), s->audience)) {
            return true;
        }
    }
    return false;
}

static bool volume_names(struct search *s, yyjson_mut_val *pod, yyjson_mut_val *volume)
{
    yyjson_mut_val *csi = kube_json_get(volume, "csi");
    yyjson_mut_val *driver;
    bool found;

    if (list_names(s, kube_json_get(kube_json_get(volume, "projected"), "sources"),
                   "serviceAccountToken")) {
        return true;
    }
    s->doc = kube_json_new(kube_json_heap());
    if (s->doc == NULL) {
        s->failed = true;
        return false;
    }
    if (!kube_json_is_set(csi)) {
        csi = kube_json_get(claimed_volume(s, pod, volume), "csi");
    }
    driver = spec_of(s, KUBE_RES_CSI_DRIVER, kube_json_get_str(csi, "driver"));
    found = list_names(s, kube_json_get(driver, "tokenRequests"), NULL);
    yyjson_mut_doc_free(s->doc);
    return found;
}

int api_node_audience_check(struct api_call *c,
                            struct kube_request *q,
                            yyjson_mut_val *pod,
                            struct kvs_view audience)
{
    yyjson_mut_arr_iter it =
        yyjson_mut_arr_iter_with(kube_json_get(kube_json_get(pod, "spec"), "volumes"));
    struct search s = {.registry = c->api->registry, .audience = audience};
    struct kube_access access = c->access;
    struct api_decision decision = {.allowed = false};
    yyjson_mut_val *volume;
    int err;

    while (!decision.allowed && (volume = yyjson_mut_arr_iter_next(&it)) != NULL) {
        decision.allowed = volume_names(&s, pod, volume);
    }
    if (s.failed || decision.allowed) {
        return s.failed ? KVS_E_NOMEM : 0;
    }
    access.verb = VIEW_LITERAL("request-serviceaccounts-token-audience");
    access.resource = audience;
    access.sub = VIEW_LITERAL("");
    err = api_decide(c, &c->user, &access, NULL, &decision);
    if (err != 0 || decision.allowed) {
        return err;
    }
    kube_status_forbidden(&q->status, c->route.resource, c->route.name,
                          "audience \"%.*s\" not found in pod spec volume, %.*s is not authorized "
                          "to request tokens for this audience",
                          (int)audience.len, (const char *)audience.data, (int)c->user.name.len,
                          (const char *)c->user.name.data);
    return KVS_E_INVALID;
}
