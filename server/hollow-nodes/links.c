/* Connections to the API server with their watches: one for all nodes, or one for each. */
#include <limits.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/must.h"
#include "base/path.h"
#include "base/view.h"
#include "hollow.h"

enum { RECONNECT_MS = 3000 }; /* quick retries by thousands of nodes would take half a core */

static const struct kube_resource *core_resource(const char *plural)
{
    return kube_resource_find(view_str(""), view_str("v1"), view_str(plural));
}

void link_watch(struct link *link,
                const char *plural,
                const char *node_field,
                const struct kube_reflect_ops *ops,
                struct kube_reflect **ret_watch)
{
    struct hollow *h = link->hollow;
    char query[NODE_NAME_MAX + 64];

    (void)snprintf(query, sizeof query, "fieldSelector=%s%s%s", node_field,
                   link->n_nodes == 1 ? "%3D" : "!%3D",
                   link->n_nodes == 1 ? link->nodes->name : "");
    must(kube_reflect_open(h->loop, h->log, link->https, core_resource(plural), query, ops, link,
                           ret_watch));
}

void link_ignore(void *ctx)
{
    (void)ctx;
}

void link_ignore_revision(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static int link_on_service(void *ctx, const struct kube_reflect_object *o)
{
    struct link *link = ctx;

    (void)o;
    link->hollow->services_received++;
    return 0;
}

/* The first list is skipped: real nodes do not all start in the same second. */
void link_watch_services(struct link *link, uint64_t revision)
{
    static const struct kube_reflect_ops ops = {.reset = link_ignore,
                                                .put = link_on_service,
                                                .loaded = link_ignore_revision,
                                                .changed = link_on_service,
                                                .deleted = link_on_service,
                                                .progress = link_ignore_revision,
                                                .wake = link_ignore};
    struct hollow *h = link->hollow;

    must(kube_reflect_open_after(h->loop, h->log, link->https, core_resource("services"), NULL,
                                 revision, &ops, link, &link->service_watch));
}

static int link_open(struct link *link, struct kvs_error *error)
{
    struct hollow *h = link->hollow;
    char file[PATH_MAX];
    int err;

    kube_keymap_init(&link->pods);
    for (size_t i = 0; i < link->n_nodes; i++) {
        link->nodes[i].link = link;
    }
    if (link->is_own) {
        if (!path_format(file, sizeof file, "%s/%s.conf", h->options.node_kubeconfigs,
                         link->nodes->name)) {
            return error_errno(error, file);
        }
    }
    err = kube_https_open(h->loop, h->log, link->is_own ? file : h->options.kubeconfig,
                          HOLLOW_AGENT, &link->https, error);
    if (err != 0) {
        return err;
    }
    if (link->is_own) {
        kube_https_set_backoff(link->https, RECONNECT_MS);
    }
    nodes_follow(link);
    return 0;
}

int links_open(struct hollow *h, struct kvs_error *error)
{
    bool own = h->options.node_kubeconfigs != NULL;
    int err = 0;

    h->n_links = own ? h->n_nodes : 1;
    h->links = kvs_calloc(h->n_links, sizeof *h->links);
    h->calls.limit += own ? (unsigned)h->n_nodes : 0;
    for (size_t i = 0; err == 0 && i < h->n_links; i++) {
        h->links[i] = (struct link){
            .hollow = h, .is_own = own, .nodes = &h->nodes[i], .n_nodes = own ? 1 : h->n_nodes};
        err = link_open(&h->links[i], error);
    }
    return err;
}

void links_close(struct hollow *h)
{
    for (size_t i = 0; i < h->n_links; i++) {
        struct link *link = &h->links[i];

        kube_reflect_close(link->service_watch);
        kube_reflect_close(link->pod_watch);
        kube_reflect_close(link->node_watch);
        kube_https_close(link->https);
        pods_close(link);
    }
    kvs_free(h->links);
}
