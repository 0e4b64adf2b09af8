/* Watches the API server and keeps a compact copy of the cluster's objects. */

#include "base/must.h"
#include "base/saturate.h"
#include "kube/node/dns/driver/server_int.h"
#include "kube/object/text/percent.h"
#include "kube/object/text/timestamp.h"

static const struct {
    const char *group;
    const char *version;
    const char *plural;
} follow_resources[DNS_KIND_COUNT] = {
    [DNS_SERVICES] = {"", "v1", "services"},
    [DNS_SLICES] = {"discovery.k8s.io", "v1", "endpointslices"},
    [DNS_NAMESPACES] = {"", "v1", "namespaces"},
    [DNS_PODS] = {"", "v1", "pods"},
};

bool follow_is_loaded(const struct dns_server *s)
{
    for (unsigned i = 0; i < DNS_KIND_COUNT; i++) {
        if (s->follows[i].reflect != NULL && !s->cluster.loaded[i]) {
            return false;
        }
    }
    return true;
}

/* The zone's serial number is the second of its last change. */
static void follow_touch(struct dns_follow *f)
{
    const struct clock *c = f->server->clock;

    f->server->cluster.serial = (uint32_t)(c->wall_ns(c->ctx) / 1000000000);
}

static void follow_on_reset(void *ctx)
{
    struct dns_follow *f = ctx;

    dns_cluster_begin_list(&f->server->cluster, f->kind);
}

static int follow_on_object(void *ctx, const struct kube_reflect_object *o)
{
    struct dns_follow *f = ctx;

    follow_touch(f);
    dns_cluster_put(&f->server->cluster, f->kind, o->key, o->root);
    return 0;
}

/* Measures the delay from a change of a pod or service until its names are served. */
static void follow_measure(struct dns_follow *f, const struct kube_reflect_object *o)
{
    const struct clock *c = f->server->clock;
    yyjson_val *annotations = yyjson_obj_get(yyjson_obj_get(o->root, "metadata"), "annotations");
    yyjson_val *value =
        yyjson_obj_get(annotations, "endpoints.kubernetes.io/last-change-trigger-time");
    struct kube_time t;
    uint64_t now_ns = c->wall_ns(c->ctx);
    uint64_t then_ns;

    if (!yyjson_is_str(value) ||
        kube_time_parse(view_make(yyjson_get_str(value), yyjson_get_len(value)), &t, NULL) != 0) {
        return;
    }
    then_ns = saturate_ns(t.seconds) + (uint64_t)t.nanos;
    dns_histogram_add_ns(&f->server->programming, now_ns > then_ns ? now_ns - then_ns : 0);
}

static int follow_on_changed(void *ctx, const struct kube_reflect_object *o)
{
    struct dns_follow *f = ctx;

    if (f->kind == DNS_SLICES) {
        follow_measure(f, o);
    }
    return follow_on_object(ctx, o);
}

static int follow_on_deleted(void *ctx, const struct kube_reflect_object *o)
{
    struct dns_follow *f = ctx;

    follow_touch(f);
    dns_cluster_remove(&f->server->cluster, f->kind, o->key);
    return 0;
}

static void follow_on_loaded(void *ctx, uint64_t revision)
{
    struct dns_follow *f = ctx;

    (void)revision;
    dns_cluster_end_list(&f->server->cluster, f->kind);
    if (follow_is_loaded(f->server)) {
        server_on_loaded(f->server);
    }
}

static void follow_on_progress(void *ctx, uint64_t revision)
{
    (void)ctx;
    (void)revision;
}

static void follow_on_wake(void *ctx)
{
    (void)ctx;
}

static const struct kube_reflect_ops follow_ops = {.reset = follow_on_reset,
                                                   .put = follow_on_object,
                                                   .loaded = follow_on_loaded,
                                                   .changed = follow_on_changed,
                                                   .deleted = follow_on_deleted,
                                                   .progress = follow_on_progress,
                                                   .wake = follow_on_wake};

/* Encodes a selector as a URL query. */
static void selector_query(const char *selector, struct buf *to)
{
    buf_append_str(to, "labelSelector=");
    percent_encode(to, view_str(selector), PERCENT_UNRESERVED);
    buf_append_u8(to, 0);
}

static void follow_kind(struct dns_server *s, enum dns_kind kind, const char *selector)
{
    struct dns_follow *f = &s->follows[kind];
    const struct kube_resource *resource = kube_resource_find(
        view_str(follow_resources[kind].group), view_str(follow_resources[kind].version),
        view_str(follow_resources[kind].plural));
    BUF(query);

    *f = (struct dns_follow){.server = s, .kind = kind};
    if (selector != NULL) {
        selector_query(selector, &query);
    }
    must(kube_reflect_open(s->loop, s->log, s->https, resource,
                           selector != NULL ? (const char *)query.data : NULL, &follow_ops, f,
                           &f->reflect));
}

int follow_open(struct dns_server *s, struct kvs_error *error)
{
    const struct dns_cluster_options *o = &s->setup->config.cluster;
    const char *kubeconfig = o->kubeconfig != NULL ? o->kubeconfig : s->options->kubeconfig;
    int err;

    dns_cluster_init(&s->cluster);
    s->cluster.keep_pod_names = o->pod_names;
    if (!o->is_on) {
        return 0;
    }
    err = kube_https_open(s->loop, s->log, kubeconfig, "kube-dns", &s->https, error);
    if (err != 0) {
        return err;
    }
    follow_kind(s, DNS_SERVICES, o->labels);
    follow_kind(s, DNS_NAMESPACES, o->namespace_labels);
    if (o->endpoints) {
        follow_kind(s, DNS_SLICES, o->labels);
    }
    if (o->pods) {
        follow_kind(s, DNS_PODS, NULL);
    }
    s->cluster.loaded[DNS_SLICES] = !o->endpoints;
    s->cluster.loaded[DNS_PODS] = !o->pods;
    return 0;
}

void follow_close(struct dns_server *s)
{
    for (unsigned i = 0; i < DNS_KIND_COUNT; i++) {
        kube_reflect_close(s->follows[i].reflect);
        s->follows[i].reflect = NULL;
    }
    kube_https_close(s->https);
    s->https = NULL;
    dns_cluster_fini(&s->cluster);
}
