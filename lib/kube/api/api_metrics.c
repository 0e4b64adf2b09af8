#include "kube/api/api_metrics.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/checksum.h"
#include "base/metrics.h"
#include "base/metrics_native.h"
#include "base/view.h"
#include "base/unzeroed.h"
#include "kube/api/api_int.h"
#include "kube/object/custom/lifetime.h"

static const double seconds[] = {0.005, 0.025, 0.05, 0.1,  0.2,  0.4,  0.6, 0.8,
                                 1.0,   1.25,  1.5,  2.0,  3.0,  4.0,  5.0, 6.0,
                                 8.0,   10.0,  15.0, 20.0, 30.0, 45.0, 60.0};
static const double lifetimes[] = {0,      1800,   3600,   7200,    21600,   43200,    86400,
                                   172800, 345600, 604800, 2592000, 7776000, 15552000, 31104000};

static const struct metrics_spec durations = {"apiserver_request_duration_seconds",
                                              "[STABLE] Request latency in seconds.", seconds,
                                              ARRAY_LEN(seconds)};
static const struct metrics_spec sli = {
    "apiserver_request_sli_duration_seconds",
    "[ALPHA] Request latency in seconds, without the time in queues and admission webhooks.",
    seconds + 2, ARRAY_LEN(seconds) - 2};
static const struct metrics_spec certificates = {
    "apiserver_client_certificate_expiration_seconds",
    "[ALPHA] Seconds until the client's certificate expires, for each request that has one.",
    lifetimes, ARRAY_LEN(lifetimes)};
static const struct metrics_spec terminations = {
    .name = "apiserver_request_terminations_total",
    .help = "[ALPHA] Requests ended because of load, a timeout or a missing extension server."};
static const struct metrics_spec outgoing = {
    .name = "rest_client_requests_total",
    .help =
        "[ALPHA] Requests to admission, conversion, authentication and authorization webhooks."};

enum { LABELS_BYTES = 5 * METRICS_VALUE_BYTES };

enum verb { GET, LIST, WATCH, POST, PUT, PATCH, APPLY, DELETE, CONNECT, OTHER };

static const char *const verbs[] = {"GET",   "LIST",  "WATCH",  "POST",    "PUT",
                                    "PATCH", "APPLY", "DELETE", "CONNECT", "other"};

struct code_count {
    struct code_count *next;
    unsigned code;
    uint64_t count;
};

struct histogram {
    uint64_t count;
    double sum_s;
    struct metrics_native *native;
    uint64_t buckets[ARRAY_LEN(seconds) + 1];
};

/* The requests that have all labels but the code in common. */
struct api_series {
    uint64_t id;
    const struct kube_resource *resource; /* held; may be NULL */
    struct code_count *codes;
    struct histogram duration;
    struct histogram sli; /* has no label dry_run: dry runs are in the series of the others */
    bool dry_run;
    char labels[]; /* from group to version */
};

void api_metrics_init(struct api_metrics *m)
{
    *m = (struct api_metrics){0};
}

static void series_free(struct api_series *s)
{
    kube_resource_release(s->resource);
    while (s->codes != NULL) {
        struct code_count *first = s->codes;

        s->codes = first->next;
        kvs_free(first);
    }
    kvs_free(s->duration.native);
    kvs_free(s->sli.native);
    kvs_free(s);
}

void api_metrics_drop_deleted(struct api_metrics *m)
{
    struct api_series *s;
    size_t at = 0;

    while ((s = map_next(&m->series, &at)) != NULL) {
        if (kube_resource_is_deleted(s->resource)) {
            series_free(map_remove(&m->series, s->id));
            at = 0;
        }
    }
}

void api_metrics_fini(struct api_metrics *m)
{
    struct api_series *s;
    size_t at = 0;

    while ((s = map_next(&m->series, &at)) != NULL) {
        series_free(s);
    }
    map_fini(&m->series);
    metrics_family_fini(&m->terminations);
    metrics_family_fini(&m->certificates);
    metrics_family_fini(&m->outgoing);
}

/* --- labels ----------------------------------------------------------------------------------- */

static bool is_apply(const struct api_call *c)
{
    struct kvs_view type;

    return rpc_call_header(c->call, "content-type", &type) &&
           view_starts_with(type, "application/apply-patch+yaml");
}

/* Not from the route, which a request that is refused early does not have. */
static enum verb verb_of(const struct api_call *c)
{
    struct kvs_view method = rpc_http_method(c->call);

    if (kube_access_is_long(&c->access)) {
        return view_equal_str(c->access.verb, "watch") ? WATCH : CONNECT;
    }
    if (view_equal_str(method, "GET") || view_equal_str(method, "HEAD")) {
        return view_equal_str(c->access.verb, "list") ? LIST : GET;
    }
    if (view_equal_str(method, "PATCH")) {
        return is_apply(c) ? APPLY : PATCH;
    }
    return view_equal_str(method, "POST")     ? POST
           : view_equal_str(method, "PUT")    ? PUT
           : view_equal_str(method, "DELETE") ? DELETE
                                              : OTHER;
}

static const char *scope_of(enum verb verb, struct kvs_view namespace, struct kvs_view name)
{
    if (name.len > 0 || verb == POST) {
        return "resource";
    }
    return namespace.len > 0 ? "namespace" : "cluster";
}

static uint64_t series_id(const struct kube_resource *r, uint64_t rest)
{
    if (r == NULL || r->custom == NULL) {
        return rest | (uint64_t)(r == NULL ? 0 : kube_resource_index(r) + 1) << 40;
    }
    return checksum64(r->custom->name, strlen(r->custom->name),
                      checksum64(r->version, strlen(r->version), rest));
}

static struct api_series *series_of(const struct api_call *c, enum verb verb, bool dry_run)
{
    struct map *all = &c->api->metrics.series;
    const struct kube_route *route = &c->route;
    const struct kube_resource *r =
        route->kind == KUBE_ROUTE_RESOURCE && !kube_resource_is_deleted(route->resource)
            ? route->resource
            : NULL;
    enum kube_subresource sub = r == NULL ? KUBE_SUB_NONE : route->sub;
    const char *scope = r == NULL ? "" : scope_of(verb, route->namespace, route->name);
    uint64_t id = series_id(r, (uint64_t)dry_run | (uint64_t)verb << 1 | (uint64_t)scope[0] << 8 |
                                   (uint64_t)sub << 16);
    struct api_series *s = map_get(all, id);
    KVS_UNZEROED char labels[LABELS_BYTES];

    if (s != NULL) {
        return s;
    }
    (void)snprintf(labels, sizeof labels,
                   "group=\"%s\",resource=\"%s\",scope=\"%s\",subresource=\"%s\",verb=\"%s\","
                   "version=\"%s\"",
                   r == NULL ? "" : r->group, r == NULL ? "" : r->plural, scope,
                   sub == KUBE_SUB_NONE ? "" : kube_subresource_name(sub), verbs[verb],
                   r == NULL ? "" : r->version);
    s = kvs_calloc(1, sizeof *s + strlen(labels) + 1);
    if (s == NULL || map_put(all, id, s) != 0) {
        kvs_free(s);
        return NULL;
    }
    s->id = id;
    s->resource = kube_resource_hold(r);
    s->dry_run = dry_run;
    memcpy(s->labels, labels, strlen(labels) + 1);
    return s;
}

/* --- measuring -------------------------------------------------------------------------------- */

static uint64_t now_ns(const struct api_call *c)
{
    return clock_ns(loop_clock(c->api->loop));
}

void api_metrics_wait_begin(struct api_call *c)
{
    if (c->timing.n_waits++ == 0) {
        c->timing.since_ns = now_ns(c);
    }
}

void api_metrics_wait_end(struct api_call *c)
{
    if (--c->timing.n_waits == 0) {
        c->timing.waited_ns += now_ns(c) - c->timing.since_ns;
    }
}

static void count_code(struct api_series *s, unsigned code)
{
    struct code_count *found = s->codes;

    while (found != NULL && found->code != code) {
        found = found->next;
    }
    if (found != NULL) {
        found->count++;
    } else if ((found = kvs_malloc(sizeof *found)) != NULL) {
        *found = (struct code_count){.next = s->codes, .code = code, .count = 1};
        s->codes = found;
    }
}

static void observe(struct histogram *h, const struct metrics_spec *spec, uint64_t took_ns)
{
    double took_s = (double)took_ns / 1e9;

    h->buckets[metrics_bucket(spec, took_s)]++;
    h->count++;
    h->sum_s += took_s;
    metrics_native_add(&h->native, took_s);
}

static void count_time(const struct api_call *c, enum verb verb, struct api_series *s)
{
    const struct api_timing *t = &c->timing;
    uint64_t end_ns = now_ns(c);

    observe(&s->duration, &durations, end_ns - c->begun_ns);
    s = s->dry_run ? series_of(c, verb, false) : s;
    if (s != NULL) {
        observe(&s->sli, &sli,
                (t->n_waits > 0 ? t->since_ns : end_ns) - c->begun_ns - t->waited_ns);
    }
}

/* Only certificates of our CAs: else anybody could raise the alert with a self-signed one. */
static void count_certificate(const struct api_call *c)
{
    const struct stream_peer *peer = rpc_call_peer(c->call);
    const struct clock *clock = loop_clock(c->api->loop);

    if (peer != NULL && (peer->verified || peer->is_proxy) && peer->not_after_s != 0) {
        metrics_family_add(&c->api->metrics.certificates, &certificates, "",
                           (double)peer->not_after_s - (double)clock->wall_ns(clock->ctx) / 1e9);
    }
}

void api_metrics_count(struct api_call *c, unsigned code)
{
    enum verb verb = verb_of(c);
    struct api_series *s = c->timing.is_aggregated ? NULL : series_of(c, verb, c->query.dry_run);

    count_certificate(c);
    if (s == NULL) {
        return;
    }
    count_code(s, code);
    if (verb != WATCH && c->timing.is_admitted) {
        count_time(c, verb, s);
    }
}

/* The call may have no route yet. Only names that the server knows become labels, never what a
 * client has made up: of an extension server, those are its group and version. */
void api_metrics_terminated(struct api_call *c, unsigned code)
{
    const struct kube_access *a = &c->access;
    const struct kube_resource *r = a->is_resource
                                        ? kube_catalog_find(kube_registry_catalog(c->api->registry),
                                                            a->group, a->version, a->resource)
                                        : NULL;
    enum kube_subresource sub =
        r != NULL && a->sub.len > 0 ? kube_subresource_find(a->sub) : KUBE_SUB_NONE;
    bool is_extension = c->timing.is_aggregated && code == 503;
    bool is_known = r != NULL || c->timing.is_aggregated;
    enum verb verb = verb_of(c);
    char group[METRICS_VALUE_BYTES];
    char version[METRICS_VALUE_BYTES];
    char labels[LABELS_BYTES];

    (void)snprintf(labels, sizeof labels,
                   "code=\"%u\",component=\"%s\",group=\"%s\",resource=\"%s\",scope=\"%s\","
                   "subresource=\"%s\",verb=\"%s\",version=\"%s\"",
                   code, is_extension ? "aggregator" : "apiserver",
                   is_known ? metrics_label_value(a->group, group) : "", r != NULL ? r->plural : "",
                   a->is_resource ? scope_of(verb, a->namespace, a->name) : "",
                   sub != KUBE_SUB_NONE ? kube_subresource_name(sub) : "", verbs[verb],
                   is_known ? metrics_label_value(a->version, version) : "");
    metrics_family_add(&c->api->metrics.terminations, &terminations, labels, 1);
}

void api_metrics_posted(struct api_metrics *m, struct kvs_view host, unsigned code)
{
    char value[METRICS_VALUE_BYTES];
    char labels[LABELS_BYTES];
    char number[16];

    (void)snprintf(number, sizeof number, "%u", code);
    (void)snprintf(labels, sizeof labels, "code=\"%s\",host=\"%s\",method=\"POST\"",
                   code == 0 ? "<error>" : number, metrics_label_value(host, value));
    metrics_family_add(&m->outgoing, &outgoing, labels, 1);
}

/* --- the page --------------------------------------------------------------------------------- */

static void write_totals(const struct api_metrics *m, struct buf *to)
{
    static const char name[] = "apiserver_request_total";
    char labels[LABELS_BYTES];
    const struct api_series *s;
    size_t at = 0;

    metrics_head(to, name, "counter", "[STABLE] Number of completed requests.");
    while ((s = map_next(&m->series, &at)) != NULL) {
        for (const struct code_count *n = s->codes; n != NULL; n = n->next) {
            (void)snprintf(labels, sizeof labels,
                           "code=\"%u\",component=\"apiserver\",dry_run=\"%s\",%s", n->code,
                           s->dry_run ? "All" : "", s->labels);
            metrics_u64(to, name, labels, n->count);
        }
    }
}

static void write_times(const struct api_metrics *m, bool is_sli, struct buf *to)
{
    const struct metrics_spec *spec = is_sli ? &sli : &durations;
    char labels[LABELS_BYTES];
    const struct api_series *s;
    size_t at = 0;

    metrics_head(to, spec->name, "histogram", spec->help);
    while ((s = map_next(&m->series, &at)) != NULL) {
        const struct histogram *h = is_sli ? &s->sli : &s->duration;
        const char *dry_run = s->dry_run ? "dry_run=\"All\"," : "dry_run=\"\",";

        if (h->count > 0) {
            (void)snprintf(labels, sizeof labels, "component=\"apiserver\",%s%s",
                           is_sli ? "" : dry_run, s->labels);
            metrics_native_write(h->native, spec->name, to);
            metrics_buckets_write(spec, labels, h->buckets, h->sum_s, to);
        }
    }
}

void api_metrics_write(const struct api_metrics *m, struct buf *to)
{
    write_totals(m, to);
    write_times(m, false, to);
    write_times(m, true, to);
    metrics_family_write(&m->terminations, &terminations, to);
    metrics_family_write(&m->certificates, &certificates, to);
    metrics_family_write(&m->outgoing, &outgoing, to);
}
