/* Approves kubelets' requests for client certificates if the requester is authorized: a node that
 * renews its own certificate, or a joining node with a bootstrap token. The roles are
 * system:certificates.k8s.io:certificatesigningrequests:selfnodeclient and :nodeclient; kubeadm
 * binds them. If configured, also approves a node's requests for its serving certificate. */
#include <string.h>

#include "kube/access/auth/joining.h"
#include "kube/access/auth/rbac.h"
#include "kube/control/controllers/identity/certificate.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/json/fields.h"
#include "kube/object/rest/proxy_user.h"
#include "kube/object/text/ip.h"

#define NODE_USER "system:node:"

struct approver {
    struct kube_rbac *rbac; /* created on first use */
};

static bool is_decided(yyjson_mut_val *status)
{
    return condition_is(status, "Approved", "True") || condition_is(status, "Denied", "True") ||
           kube_json_get_str(status, "certificate").len > 0;
}

/* --- the requester ---------------------------------------------------------------------------- */

/* Omits the user's extra fields: webhooks use them, RBAC does not. */
static struct kube_user read_user(struct control_sync *s, yyjson_mut_val *spec)
{
    yyjson_mut_val *list = kube_json_get(spec, "groups");
    struct kvs_view *groups = arena_calloc(s->arena, yyjson_mut_arr_size(list) + 1, sizeof *groups);
    size_t n = 0;

    JSON_EACH(group, list) {
        groups[n++] = kube_json_str(group);
    }
    return (struct kube_user){
        .name = kube_json_get_str(spec, "username"), .groups = groups, .n_groups = n};
}

static struct kube_rbac *approver_rbac(struct control_sync *s)
{
    struct approver *a = s->state;
    const struct kube_rbac_caches caches = {
        .roles = control_cache(s->control, "roles"),
        .cluster_roles = control_cache(s->control, "clusterroles"),
        .role_bindings = control_cache(s->control, "rolebindings"),
        .cluster_role_bindings = control_cache(s->control, "clusterrolebindings"),
    };

    if (a->rbac == NULL && kube_rbac_new(&caches, &a->rbac) != 0) {
        s->edit.failed = true;
    }
    return a->rbac;
}

/* `kind`: "nodeclient", "selfnodeclient". */
static bool may_create(struct control_sync *s, const struct kube_user *user, const char *kind)
{
    const struct kube_access access = {.verb = view_str("create"),
                                       .is_resource = true,
                                       .group = view_str("certificates.k8s.io"),
                                       .version = view_str("*"),
                                       .resource = view_str("certificatesigningrequests"),
                                       .sub = view_str(kind)};
    struct kube_rbac *rbac = approver_rbac(s);

    return rbac != NULL &&
           (kube_user_in(user, KUBE_GROUP_MASTERS) || kube_rbac_allows(rbac, user, &access, NULL));
}

/* --- approving -------------------------------------------------------------------------------- */

static void approve(struct control_sync *s, yyjson_mut_val *object, const char *message)
{
    const struct condition approved = {.type = "Approved",
                                       .status = "True",
                                       .reason = "AutoApproved",
                                       .message = view_str(message),
                                       .second_time = "lastUpdateTime"};

    condition_put(s, edit_object(&s->edit, object, "status"), &approved);
    (void)control_update(s, "certificatesigningrequests", "approval", object);
}

/* The rule of joining.h. */
static bool may_become(struct control_sync *s, const struct kube_user *user, struct kvs_view name)
{
    struct corev1_node node = JSON_AS(corev1_node, control_get(s, "nodes", view_make("", 0), name));
    struct kube_access access = {.verb = view_str(KUBE_JOINING_VERB),
                                 .is_resource = true,
                                 .group = view_str(KUBE_JOINING_API_GROUP),
                                 .version = view_str("*"),
                                 .resource = view_str("nodes"),
                                 .namespace = view_str("kube-system")};
    struct kube_rbac *rbac = approver_rbac(s);
    struct kvs_view machine =
        kube_json_get_str(FIELD(node, metadata, annotations).json, KUBE_JOINING_MACHINE);

    if (node.json == NULL) {
        return true;
    }
    access.name = sync_print(s, "%.*s/%.*s", PRINT_VIEW(name), PRINT_VIEW(machine));
    return rbac != NULL && kube_rbac_allows(rbac, user, &access, NULL);
}

static void deny_existing(struct control_sync *s, yyjson_mut_val *object, struct kvs_view node)
{
    struct condition denied = {.type = "Denied",
                               .status = "True",
                               .reason = "NodeExists",
                               .second_time = "lastUpdateTime"};
    const char *name = sync_print(s, "%.*s", PRINT_VIEW(node)).data;

    denied.message = sync_print(s, KUBE_JOINING_REFUSAL, name, name, name);
    condition_put(s, edit_object(&s->edit, object, "status"), &denied);
    (void)control_update(s, "certificatesigningrequests", "approval", object);
}

/* `node`: the user name in the requested certificate. */
static void decide(struct control_sync *s, yyjson_mut_val *object, struct kvs_view node)
{
    struct kube_user user = read_user(s, kube_json_get(object, "spec"));
    struct kvs_view name;

    if (view_cut_prefix(node, KUBE_PROXY_USER, &name)) {
        struct kvs_view own;

        if (kube_user_node(&user, &own) && view_equal(own, name) &&
            may_create(s, &user, "selfproxyclient")) {
            approve(s, object, "Auto approving the client certificate of the node's kube-proxy.");
        }
    } else if (kube_user_in(&user, KUBE_JOINING_USERS) && view_cut_prefix(node, NODE_USER, &name) &&
               !may_become(s, &user, name)) {
        deny_existing(s, object, name);
    } else if (view_equal(user.name, node) && may_create(s, &user, "selfnodeclient")) {
        approve(s, object,
                "Auto approving self kubelet client certificate after SubjectAccessReview.");
    } else if (may_create(s, &user, "nodeclient")) {
        approve(s, object, "Auto approving kubelet client certificate after SubjectAccessReview.");
    }
}

/* --- serving certificates --------------------------------------------------------------------- */

static bool is_same_host(struct kvs_view a, struct kvs_view b)
{
    struct kube_ip ip_a;
    struct kube_ip ip_b;

    return view_equal(a, b) || (kube_ip_parse(a, &ip_a) && kube_ip_parse(b, &ip_b) &&
                                memcmp(ip_a.bytes, ip_b.bytes, sizeof ip_a.bytes) == 0);
}

static bool node_has_name(yyjson_mut_val *node, struct kvs_view name)
{
    JSON_EACH(address, kube_json_get(kube_json_get(node, "status"), "addresses")) {
        if (is_same_host(kube_json_get_str(address, "address"), name)) {
            return true;
        }
    }
    return is_same_host(kube_json_get_str(kube_json_get(node, "metadata"), "name"), name);
}

/* `names`: the subject's user and then the requested names, each ended by a zero byte. */
static void decide_serving(struct control_sync *s, yyjson_mut_val *object, struct kvs_view names)
{
    struct kvs_view name = view_str(names.data);
    struct kvs_view node_name;
    yyjson_mut_val *node;
    struct kube_user user = read_user(s, kube_json_get(object, "spec"));

    if (!view_equal(user.name, name) || !kube_user_in(&user, "system:nodes") ||
        !view_cut_prefix(name, NODE_USER, &node_name)) {
        return;
    }
    node = control_get(s, "nodes", view_make("", 0), node_name);
    while (node != NULL && names.len > name.len + 1) {
        names = view_skip(names, name.len + 1);
        name = view_str(names.data);
        if (!node_has_name(node, name)) {
            return;
        }
    }
    if (node != NULL) {
        approve(s, object, "Auto approving kubelet serving certificate for the node's addresses.");
    }
}

/* The JSON text of a Node's status.addresses; empty if it has none. */
static struct kvs_view addresses_text(const struct kube_item *node)
{
    static const char start[] = "\"addresses\":[";
    struct kvs_view json = kube_item_json(node);
    const char *at = memmem(json.data, json.len, start, sizeof start - 1);
    const char *end =
        at == NULL ? NULL : memchr(at, ']', json.len - (size_t)(at - (const char *)json.data));

    return end == NULL ? view_make("", 0) : view_between(at, end);
}

/* A kubelet may send its request before its Node exists, or before the Node has a new address. */
static void
map_node(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct kube_cache *requests =
        control_cache(control_map_control(m), "certificatesigningrequests");
    struct kube_keymap_at at = kube_cache_seek(requests, view_make("", 0));
    const struct kube_item *request;

    if (now == NULL || (old != NULL && view_equal(addresses_text(old), addresses_text(now)))) {
        return;
    }
    while ((request = kube_cache_next(requests, &at, view_make("", 0))) != NULL) {
        struct kvs_view json = kube_item_json(request);

        if (memmem(json.data, json.len, now->key.data, now->key.len) != NULL) {
            control_map_key(m, request->key);
        }
    }
}

/* --- the controller --------------------------------------------------------------------------- */

static void approver_sync(struct control_sync *s, struct kvs_view name)
{
    const struct controllers_config *config = controllers_config(s);
    yyjson_mut_val *object = control_get(s, "certificatesigningrequests", view_make("", 0), name);
    struct controllers_signing request;
    BUF(node);

    if (object == NULL || config->node_request == NULL ||
        is_decided(kube_json_get(object, "status")) ||
        !certificate_read(s, kube_json_get(object, "spec"), &request)) {
        return;
    }
    if (config->node_request(&request, &node) == 0) {
        decide(s, object, buf_view(&node));
    } else if (config->serving_request != NULL && config->serving_request(&request, &node) == 0) {
        buf_append_u8(&node, 0);
        decide_serving(s, object, buf_view(&node));
    }
}

static void approver_fini(void *state)
{
    kube_rbac_free(((struct approver *)state)->rbac);
}

/* Role changes trigger no sync: a client that was not authorized yet sends a new request. */
static void
nothing_to_do(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    (void)m;
    (void)old;
    (void)now;
}

static const struct control_watch approver_watches[] = {
    {"certificatesigningrequests", control_map_self},
    {"nodes", map_node},
    {"roles", nothing_to_do},
    {"clusterroles", nothing_to_do},
    {"rolebindings", nothing_to_do},
    {"clusterrolebindings", nothing_to_do},
    {NULL, NULL},
};

const struct controller controller_certificate_approver = {
    .name = "certificatesigningrequest-approving-controller",
    .watches = approver_watches,
    .sync = approver_sync,
    .state_size = sizeof(struct approver),
    .state_fini = approver_fini,
};
