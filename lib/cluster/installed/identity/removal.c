#include "cluster/installed/identity/removal.h"

#include "cluster/script/deadline.h"
#include "cluster/script/random.h"
#include "kube/object/json/fields.h"

/* A tag is hexadecimal. At this length that is also base64, which a Secret needs. */
enum { TAG_LEN = 24, TAG_UID_LEN = 8, REQUEST_MS = 30000, CONFLICTS_MS = 15000 };

static yyjson_mut_val *data_of(struct api_response r)
{
    return FIELD(JSON_AS(corev1_secret, r.body), data).json;
}

bool removal_admit(struct host *h, struct api *api)
{
    struct api_response r = api_get(api, REMOVAL_SECRET);

    if (!r.ok && r.code != 403 && r.code != 404) { /* servers of 0.3.0 have no such Secret */
        return fail("cannot read the list of removed machines: %s", r.message);
    }
    h->node_tag = text_of(kube_json_get_str(data_of(r), h->name));
    /* An earlier attempt to join has failed, and was removed. */
    if (json_has(h->cluster.removed_servers, h->id)) {
        h->id = text_hex(keys_random(16));
    }
    return true;
}

bool removal_is_reported(struct api_response r)
{
    return r.code == 401 && strstr(r.message, KUBE_REMOVED_MESSAGE) != NULL;
}

/* A tag starts like the UID of the Node that asked for it ("": none did). A slow server thus sees
 * that another one has served the request, and does not lock out the next machine of that name. */
static bool write_tags(const struct host *h, struct api *api, const char *name, const char *uid)
{
    const char *start = textf("%.*s", TAG_UID_LEN, uid);
    const char *tag = textf("%.*s", TAG_LEN, textf("%s%s", start, text_hex(keys_random(TAG_LEN))));
    struct deadline deadline = deadline_in(CONFLICTS_MS);
    struct api_response r;

    do {
        r = api_get(api, REMOVAL_SECRET);
        if (!r.ok) {
            break;
        }
        if (name != NULL &&
            (*uid == '\0' || !view_starts_with(kube_json_get_str(data_of(r), name), start))) {
            json_set_str(json_object(r.body, "data"), name, tag);
        }
        JSON_EACH(id, h->cluster.removed_servers) {
            json_set_str(json_object(r.body, "data"), textf("_%s", json_str(id, "")), "");
        }
        r = api_call(api, "PUT", REMOVAL_SECRET, NULL, json_text(r.body));
    } while (r.code == 409 && deadline_pause(&deadline));
    return r.ok || fail("cannot revoke the machine's certificates: %s", r.message);
}

bool removal_revoke(const struct host *h, struct api *api, const char *name)
{
    return write_tags(h, api, name, "");
}

bool removal_request(const struct host *h, struct api *api)
{
    const char *node =
        textf("{\"metadata\":{\"name\":\"%s\",\"labels\":{\"" REMOVAL_LABEL "\":\"\"}}}", h->name);
    struct deadline deadline = deadline_in(REQUEST_MS);
    struct api_response r = api_get(api, REMOVAL_SECRET);

    if (r.ok) {
        r = api_call(api, "PATCH", textf("/api/v1/nodes/%s", h->name), API_MERGE_PATCH, node);
        if (r.code == 404) {
            r = api_call(api, "POST", "/api/v1/nodes", NULL, node);
        }
    }
    while (r.ok && deadline_pause(&deadline)) {
        r = api_get(api, "/version");
    }
    return removal_is_reported(r);
}

bool removal_serve(const struct host *h, struct api *api)
{
    struct api_response nodes = api_get(api, "/api/v1/nodes?labelSelector=" REMOVAL_LABEL);

    JSON_EACH(node, kube_json_get(nodes.body, "items")) {
        const char *name = text_of(FIELD_TEXT(JSON_AS(corev1_node, node), metadata, name));
        const char *uid = text_of(FIELD_TEXT(JSON_AS(corev1_node, node), metadata, uid));
        struct api_response r;

        if (cluster_has_server(&h->cluster, name)) {
            continue;
        }
        if (!write_tags(h, api, name, uid)) {
            return false;
        }
        r = api_call(api, "DELETE", textf("/api/v1/nodes/%s", name), NULL,
                     textf("{\"preconditions\":{\"uid\":%s}}", text_quoted(uid)));
        if (!r.ok && r.code != 404 && r.code != 409) {
            return fail("cannot delete the node %s: %s", name, r.message);
        }
    }
    return nodes.ok || fail("cannot list the nodes: %s", nodes.message);
}
