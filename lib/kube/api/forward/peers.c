#include "kube/api/forward/peers.h"

#include "base/alloc.h"
#include "base/view.h"
#include "kube/api/forward/extension.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/lists.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/openapi/discovery.h"
#include "kube/object/schema/catalog_gates.h"

struct api_peers {
    struct tls_context *tls;
    yyjson_mut_doc *doc; /* the list of announcements, with our own; NULL: none yet */
    struct rng chance;
};

int api_peers_open(struct kube_api *api,
                   const struct kube_api_options *options,
                   struct kvs_error *error)
{
    const struct tls_options tls = {.cert_file = options->proxy_cert_file,
                                    .key_file = options->proxy_key_file,
                                    .ca_file = options->peer_ca_file,
                                    .server_name = "kubernetes.default.svc"};

    if (tls.ca_file == NULL) {
        return 0;
    }
    api->peers = kvs_calloc(1, sizeof *api->peers);
    if (api->peers == NULL) {
        return KVS_E_NOMEM;
    }
    rng_init(&api->peers->chance, clock_ns(loop_clock(api->loop)));
    return tls_context_new_client(&tls, &api->peers->tls, error);
}

void api_peers_free(struct api_peers *p)
{
    if (p != NULL) {
        tls_context_free(p->tls);
        yyjson_mut_doc_free(p->doc);
        kvs_free(p);
    }
}

/* --- announcements ---------------------------------------------------------------------------- */

void api_peers_announce(struct kube_api *api, const struct net_addr *address, struct buf *to)
{
    struct kube_catalog *built_in = kube_catalog_new();
    bool *hidden = kvs_calloc(kube_resource_count(), sizeof *hidden);
    char url[NET_TEXT_MAX];

    for (size_t i = 0; hidden != NULL && i < kube_resource_count(); i++) {
        hidden[i] = !kube_catalog_serves(kube_registry_catalog(api->registry), kube_resource_at(i));
    }
    if (built_in == NULL || hidden == NULL || kube_catalog_hide(built_in, hidden) != 0) {
        to->failed = true;
    } else {
        kube_catalog_set_gates(built_in, kube_registry_gates(api->registry));
        buf_printf(to, "{\"url\":\"%s\",\"core\":", net_addr_url(address, url));
        kube_discovery_aggregated(built_in, true, "v2", to);
        buf_append_str(to, ",\"named\":");
        kube_discovery_aggregated(built_in, false, "v2", to);
        buf_append_str(to, "}");
    }
    kube_catalog_free(built_in);
    kvs_free(hidden);
}

void api_peers_set(struct kube_api *api, const struct kube_store_list *list)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = api->peers == NULL ? NULL : kube_json_new(kube_json_heap());
    yyjson_mut_val *peer;

    if (doc == NULL) {
        return;
    }
    yyjson_mut_doc_set_root(doc, yyjson_mut_arr(doc));
    for (size_t i = 0; i < list->n; i++) {
        if (kube_json_read_into(doc, list->kvs[i].value, &limits, &peer, NULL) != 0 ||
            !yyjson_mut_arr_append(yyjson_mut_doc_get_root(doc), peer)) {
            log_warn(api->log, "cannot read the announcement of another API server");
        }
    }
    yyjson_mut_doc_free(api->peers->doc);
    api->peers->doc = doc;
}

static yyjson_mut_val *group_find(yyjson_mut_val *discovery, struct kvs_view name)
{
    JSON_EACH(group, kube_json_get(discovery, "items")) {
        if (view_equal(kube_meta_name(group), name)) {
            return group;
        }
    }
    return NULL;
}

/* --- requests --------------------------------------------------------------------------------- */

static bool peer_serves(yyjson_mut_val *peer, const struct kube_access *a)
{
    yyjson_mut_val *group =
        group_find(kube_json_get(peer, a->group.len == 0 ? "core" : "named"), a->group);
    yyjson_mut_val *version =
        kube_json_list_find(kube_json_get(group, "versions"), "version", a->version);

    return kube_json_list_find(kube_json_get(version, "resources"), "resource", a->resource) !=
           NULL;
}

bool api_peer(struct api_call *c)
{
    struct api_peers *p = c->api->peers;
    const struct kube_access *a = &c->access;
    const char *url = NULL;
    struct net_addr target;
    struct kvs_view mark;
    uint64_t n = 0;
    int err;

    if (p == NULL || !a->is_resource ||
        kube_catalog_find(kube_registry_catalog(c->api->registry), a->group, a->version,
                          a->resource) != NULL ||
        rpc_call_header(c->call, API_PEER_HEADER, &mark)) {
        return false;
    }
    JSON_EACH(peer, yyjson_mut_doc_get_root(p->doc)) {
        if (peer_serves(peer, a) && rng_below(&p->chance, ++n) == 0) {
            url = yyjson_mut_get_str(kube_json_get(peer, "url"));
        }
    }
    if (url == NULL || net_addr_parse(url, &target) != 0) {
        return false;
    }
    api_routed(c);
    c->timing.is_aggregated = true;
    err = api_forward(c, &target, p->tls, true);
    if (err != 0) {
        api_forward_failed(c, err);
    }
    return true;
}

/* --- discovery -------------------------------------------------------------------------------- */

static const char *version_name(yyjson_mut_val *version)
{
    const char *name = yyjson_mut_get_str(kube_json_get(version, "version"));

    return name == NULL ? "" : name;
}

static void version_merge(struct kube_edit *e, yyjson_mut_val *versions, yyjson_mut_val *theirs)
{
    yyjson_mut_val *ours = kube_json_list_find(versions, "version", view_str(version_name(theirs)));
    size_t at = 0;

    if (ours == NULL) {
        JSON_EACH(version, versions) {
            at += kube_version_order(version_name(version), version_name(theirs)) < 0;
        }
        e->failed |= !yyjson_mut_arr_insert(versions, kube_json_copy(e->doc, theirs), at);
        return;
    }
    JSON_EACH(resource, kube_json_get(theirs, "resources")) {
        if (kube_json_list_find(kube_json_get(ours, "resources"), "resource",
                                kube_json_get_str(resource, "resource")) == NULL) {
            edit_append(e, ours, "resources", kube_json_copy(e->doc, resource));
        }
    }
}

static void group_merge(struct kube_edit *e, yyjson_mut_val *root, yyjson_mut_val *theirs)
{
    yyjson_mut_val *ours = group_find(root, kube_meta_name(theirs));

    if (ours == NULL) {
        edit_append(e, root, "items", kube_json_copy(e->doc, theirs));
        return;
    }
    JSON_EACH(version, kube_json_get(theirs, "versions")) {
        version_merge(e, kube_json_get(ours, "versions"), version);
    }
}

void api_peers_tell(struct api_call *c, struct buf *json)
{
    static const char alone[] = "profile=nopeer";
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct kube_edit e = {0};
    struct kvs_view accept;

    if (c->api->peers == NULL || c->route.kind != KUBE_ROUTE_GROUPS ||
        c->format != API_AGGREGATED_V2 || !rpc_call_header(c->call, "accept", &accept) ||
        memmem(accept.data, accept.len, alone, sizeof alone - 1) != NULL) {
        return;
    }
    if (kube_json_read(buf_view(json), &limits, kube_json_heap(), &e.doc, NULL) != 0) {
        json->failed = true;
        return;
    }
    JSON_EACH(peer, yyjson_mut_doc_get_root(c->api->peers->doc)) {
        JSON_EACH(group, kube_json_get(kube_json_get(peer, "named"), "items")) {
            group_merge(&e, yyjson_mut_doc_get_root(e.doc), group);
        }
    }
    buf_clear(json);
    json->failed = e.failed || kube_json_write(json, yyjson_mut_doc_get_root(e.doc)) != 0;
    yyjson_mut_doc_free(e.doc);
}
