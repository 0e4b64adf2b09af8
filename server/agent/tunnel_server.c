/* A server's end of the tunnel. It admits the cluster's nodes, passes packets among them and this
 * machine, and tells each what it reaches. It holds only the keys that any node has. */
#include <errno.h>
#include <sys/mman.h>

#include "base/alloc.h"
#include "base/file.h"
#include "base/must.h"
#include "cluster/plan/components.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/files.h"
#include "kube/access/auth/removed.h"
#include "kube/object/schema/version.h"
#include "kube/storage/client/reflect.h"
#include "tunnel_int.h"
#include "tunnel_nodes.h"

enum { ANNOUNCE_MS = 100 };

struct hub {
    struct tunnel *tunnel;
    const char *name;
    const char *kubeconfig;
    struct tunnel_nodes nodes;
    struct list guests;
    struct loop_timer announce; /* collects a burst of changes */
    uint64_t version;           /* of the routes */
    struct listener *listener;
    struct kube_https *https;
    struct kube_reflect *nodes_watch;
    struct kube_reflect *removed_watch;
    struct kube_resource secrets;
    yyjson_mut_doc *removed; /* the Secret of removed.h; NULL: not read yet */
};

struct guest {
    struct tunnel_link link;
    struct list in_hub;
    struct hub *hub;
    struct tunnel_node *node; /* NULL unless it is admitted */
    uint64_t version;         /* of the routes that it has */
};

static void hub_announce(struct loop_timer *timer)
{
    struct hub *hub = container_of(timer, struct hub, announce);
    struct kvs_view table = tunnel_nodes_owners(&hub->nodes);
    const struct tunnel_owner *owners = table.data;
    BUF(routes);

    for (size_t i = 0; i < table.len / sizeof *owners && routes.len < TUNNEL_FRAME_BYTES_MAX; i++) {
        if (owners[i].node->link != NULL || text_is(owners[i].node->name, hub->name)) {
            buf_append(&routes, &owners[i].range, sizeof owners[i].range);
        }
    }
    LIST_FOREACH(at, &hub->guests)
    {
        struct guest *g = list_entry(at, struct guest, in_hub);

        if (g->node == NULL || g->version == hub->version ||
            tunnel_link_send(&g->link, TUNNEL_ROUTES, buf_view(&routes))) {
            g->version = hub->version;
        } else {
            loop_timer_start(timer, ANNOUNCE_MS);
        }
    }
}

static void hub_changed(struct hub *hub)
{
    hub->version++;
    if (!hub->announce.active) {
        loop_timer_start(&hub->announce, ANNOUNCE_MS);
    }
}

static struct tunnel_link *hub_route(void *end, const struct tunnel_range *to)
{
    const struct tunnel_node *node = tunnel_nodes_owner(&((struct hub *)end)->nodes, to);

    return node != NULL ? node->link : NULL;
}

/* --- connections ------------------------------------------------------------------------------ */

static void guest_leave(struct guest *g, const char *reason)
{
    log_info(g->hub->tunnel->log, "a node has left the tunnel", LOG_STR("node", g->node->name),
             LOG_STR("reason", reason));
    g->node->link = NULL;
    g->node = NULL;
    hub_changed(g->hub);
}

static void node_disconnect(struct tunnel_node *node, const char *reason)
{
    if (node->link != NULL) {
        tunnel_link_close(node->link, reason);
        guest_leave(container_of(node->link, struct guest, link), reason);
    }
}

static bool guest_is_revoked(const struct guest *g, const char *name)
{
    return g->hub->removed == NULL ||
           kube_removed_has_node(yyjson_mut_doc_get_root(g->hub->removed), view_str(name),
                                 stream_peer(g->link.stream)->uid);
}

static bool guest_opened(struct tunnel_link *link, const char *name)
{
    struct guest *g = container_of(link, struct guest, link);
    struct tunnel_node *node = kube_keymap_get(&g->hub->nodes.by_name, view_str(name));

    if (node == NULL || text_is(name, g->hub->name) || guest_is_revoked(g, name)) {
        return false;
    }
    node_disconnect(node, "it has connected again");
    log_info(g->hub->tunnel->log, "a node has entered the tunnel", LOG_STR("node", name),
             LOG_STR("from", stream_peer(link->stream)->address));
    node->link = link;
    g->node = node;
    hub_changed(g->hub);
    return true;
}

static void guest_received(void *link, unsigned type, struct kvs_view body)
{
    struct guest *g = container_of((struct tunnel_link *)link, struct guest, link);
    const struct tunnel_node *to =
        type == TUNNEL_PACKET ? tunnel_nodes_receiver(&g->hub->nodes, g->node, body) : NULL;

    if (to != NULL && to->link != NULL) {
        (void)tunnel_link_send(to->link, TUNNEL_PACKET, body);
    } else if (to != NULL && text_is(to->name, g->hub->name)) {
        tunnel_deliver(g->hub->tunnel, body);
    }
}

static void guest_closed(struct tunnel_link *link, const char *reason)
{
    struct guest *g = container_of(link, struct guest, link);

    if (g->node != NULL) {
        guest_leave(g, reason);
    }
    list_remove(&g->in_hub);
    kvs_free(g);
}

static void hub_accept(void *ctx, struct stream *stream)
{
    struct guest *g = kvs_calloc(1, sizeof *g);

    g->hub = ctx;
    g->link = (struct tunnel_link){.on_open = guest_opened,
                                   .on_frame = guest_received,
                                   .on_close = guest_closed,
                                   .stream = stream};
    list_push_back(&g->hub->guests, &g->in_hub);
    tunnel_link_watch(&g->link, g->hub->tunnel->loop);
    stream_set_ops(stream, &tunnel_link_ops, &g->link);
}

/* --- nodes ------------------------------------------------------------------------------------ */

static void node_remove(struct hub *hub, struct tunnel_node *node)
{
    if (node != NULL) {
        node_disconnect(node, "it was deleted");
        tunnel_nodes_remove(&hub->nodes, node);
        hub_changed(hub);
    }
}

static int nodes_put(void *ctx, const struct kube_reflect_object *o)
{
    yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
    struct corev1_node object = JSON_AS(corev1_node, yyjson_val_mut_copy(doc, o->root));
    struct hub *hub = ctx;

    if (object.json != NULL) {
        tunnel_nodes_put(&hub->nodes, object)->is_listed = true;
    }
    if (hub->nodes.is_dirty) {
        hub_changed(hub);
    }
    yyjson_mut_doc_free(doc);
    return object.json != NULL ? 0 : KVS_E_NOMEM;
}

static int nodes_deleted(void *ctx, const struct kube_reflect_object *o)
{
    node_remove(ctx, kube_keymap_get(&((struct hub *)ctx)->nodes.by_name, o->key));
    return 0;
}

/* Traffic goes on while the nodes are listed again. */
static void nodes_reset(void *ctx)
{
    const struct kube_keymap *all = &((struct hub *)ctx)->nodes.by_name;
    struct kube_keymap_at at = kube_keymap_seek(all, view_make("", 0));
    struct tunnel_node *node;

    while ((node = kube_keymap_next(all, &at, NULL)) != NULL) {
        node->is_listed = false;
    }
}

static void nodes_loaded(void *ctx, uint64_t revision)
{
    const struct kube_keymap *all = &((struct hub *)ctx)->nodes.by_name;
    struct kube_keymap_at at = kube_keymap_seek(all, view_make("", 0));
    struct tunnel_node *node;

    (void)revision;
    while ((node = kube_keymap_next(all, &at, NULL)) != NULL) {
        if (!node->is_listed) {
            node_remove(ctx, node);
            at = kube_keymap_seek(all, view_make("", 0));
        }
    }
}

static void ignore_revision(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static void ignore(void *ctx)
{
    (void)ctx;
}

static const struct kube_reflect_ops nodes_ops = {.reset = nodes_reset,
                                                  .put = nodes_put,
                                                  .loaded = nodes_loaded,
                                                  .changed = nodes_put,
                                                  .deleted = nodes_deleted,
                                                  .progress = ignore_revision,
                                                  .wake = ignore};

/* --- removed machines ------------------------------------------------------------------------- */

static int removed_put(void *ctx, const struct kube_reflect_object *o)
{
    yyjson_mut_doc *doc = yyjson_mut_doc_new(NULL);
    yyjson_mut_val *secret = yyjson_val_mut_copy(doc, o->root);
    struct hub *hub = ctx;

    if (secret == NULL) {
        yyjson_mut_doc_free(doc);
        return KVS_E_NOMEM;
    }
    yyjson_mut_doc_set_root(doc, secret);
    yyjson_mut_doc_free(hub->removed);
    hub->removed = doc;
    LIST_FOREACH(at, &hub->guests)
    {
        struct guest *g = list_entry(at, struct guest, in_hub);

        if (g->node != NULL && guest_is_revoked(g, g->node->name)) {
            node_disconnect(g->node, "it was removed");
        }
    }
    return 0;
}

/* A deleted Secret applies until a server writes a new one. */
static const struct kube_reflect_ops removed_ops = {.reset = ignore,
                                                    .put = removed_put,
                                                    .loaded = ignore_revision,
                                                    .changed = removed_put,
                                                    .deleted = removed_put,
                                                    .progress = ignore_revision,
                                                    .wake = ignore};

/* --- starting --------------------------------------------------------------------------------- */

static bool hub_start(struct tunnel *t)
{
    const struct net_addr any = {.port = (uint16_t)components[COMPONENT_TUNNEL].port, .tls = true};
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};
    struct hub *hub = t->end;

    loop_timer_init(t->loop, &hub->announce, hub_announce);
    if (stream_listen(t->loop, &any, t->tls, NULL, hub_accept, hub, &hub->listener, &error) != 0 ||
        kube_https_open(t->loop, t->log, hub->kubeconfig, "keelson-tunnel/" KUBE_VERSION,
                        &hub->https, &error) != 0) {
        return fail("%s", error.msg);
    }
    listener_set_log(hub->listener, t->log);
    must(kube_reflect_open(t->loop, t->log, hub->https,
                           kube_resource_find(view_str(""), view_str("v1"), view_str("nodes")),
                           NULL, &nodes_ops, hub, &hub->nodes_watch));
    /* A node may not ask for it across all namespaces. */
    hub->secrets = *kube_resource_find(view_str(""), view_str("v1"), view_str("secrets"));
    hub->secrets.plural = "namespaces/kube-system/secrets";
    must(kube_reflect_open(t->loop, t->log, hub->https, &hub->secrets,
                           "fieldSelector=metadata.name%3D" KUBE_REMOVED_SECRET, &removed_ops, hub,
                           &hub->removed_watch));
    return true;
}

/* Returns the path of a kubeconfig for the node that stays readable without any rights. */
static const char *kubeconfig_in_memory(const struct host *h)
{
    struct kvs_view pair = files_read(HOST_PKI "/node.pem");
    const char *text;
    int fd;

    if (pair.data == NULL) {
        (void)fail("cannot read " HOST_PKI "/node.pem: %s", strerror(errno));
        return NULL;
    }
    text = plan_kubeconfig(textf("server: \"https://127.0.0.1:" HOST_BALANCER_PORT
                                 "\", tls-server-name: %s, "
                                 "certificate-authority-data: %s",
                                 plan_server_name(h->cluster.restores),
                                 text_base64(files_read(HOST_PKI "/cluster-ca.crt"))),
                           textf("client-certificate-data: %s, client-key-data: %s",
                                 text_base64(pair), text_base64(pair)));
    fd = memfd_create("kubeconfig", MFD_CLOEXEC);
    if (fd < 0 || file_write_all(fd, view_str(text)) != 0) {
        (void)fail("cannot create a kubeconfig in memory: %s", strerror(errno));
        return NULL;
    }
    return textf("/proc/self/fd/%d", fd);
}

bool tunnel_server_open(struct tunnel *t, const struct host *h)
{
    const struct tls_options options = {.cert_file = HOST_PKI "/kubelet.pem",
                                        .key_file = HOST_PKI "/kubelet.pem",
                                        .ca_file = HOST_PKI "/cluster-ca.crt",
                                        .require_peer_cert = true,
                                        .min_version = TLS_VERSION_1_3};
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};
    struct hub *hub = scratch_alloc(sizeof *hub);

    if (tls_context_new_server(&options, &t->tls, &error) != 0) {
        return fail("%s", error.msg);
    }
    *hub = (struct hub){.tunnel = t,
                        .name = h->name,
                        .kubeconfig = kubeconfig_in_memory(h),
                        .nodes.cluster_ranges = h->cluster.pod_cidr};
    kube_keymap_init(&hub->nodes.by_name);
    list_init(&hub->guests);
    t->end = hub;
    t->start = hub_start;
    t->route = hub_route;
    return hub->kubeconfig != NULL;
}
