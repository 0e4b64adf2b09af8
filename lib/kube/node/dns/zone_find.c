/* What a name of the zone stands for.
 *
 *     [[_port.]_protocol.|host.]service.namespace.svc.ZONE
 *                          1-2-3-4.namespace.pod.ZONE
 */
#include <string.h>

#include "kube/node/dns/zone_int.h"

enum { LABELS_MAX = 5 };

bool zone_shows(const struct dns_zone_options *o,
                const struct dns_cluster *c,
                struct kvs_view namespace)
{
    bool is_listed = o->n_namespaces == 0;

    for (size_t i = 0; i < o->n_namespaces && !is_listed; i++) {
        is_listed = view_equal(o->namespaces[i], namespace);
    }
    return is_listed && dns_cluster_has_namespace(c, namespace);
}

/* --- endpoints -------------------------------------------------------------------------------- */

struct kvs_view
endpoint_label(const struct dns_address *a, bool pod_names, char text[ENDPOINT_LABEL_MAX])
{
    const struct dns_slice *slice = a->owner;
    struct kube_ip ip = {.is_four = dns_ip_is_four(a->ip)};
    size_t len;

    if (a->name_at != 0 && (pod_names || !a->is_pod_name)) {
        return view_str(slice->text + a->name_at);
    }
    memcpy(ip.bytes, a->ip, sizeof ip.bytes);
    len = kube_ip_print(&ip, text);
    for (size_t i = 0; i < len; i++) {
        text[i] = text[i] == '.' || text[i] == ':' ? '-' : text[i];
    }
    if (text[len - 1] == '-') {
        text[len++] = '0'; /* a label does not end with a dash */
    }
    return view_make(text, len);
}

/* "172-0-0-2" or "2001-db8--1". */
static bool label_to_ip(struct kvs_view label, struct kube_ip *ret_ip)
{
    const char *from = label.data;
    char text[DNS_LABEL_MAX];
    unsigned n_dashes = 0;
    bool has_pair = false;
    char mark;

    for (size_t i = 0; i < label.len; i++) {
        if (from[i] == '.' || from[i] == ':') {
            return false;
        }
        n_dashes += from[i] == '-';
        has_pair = has_pair || (i > 0 && from[i] == '-' && from[i - 1] == '-');
    }
    mark = n_dashes == 3 && !has_pair ? '.' : ':';
    for (size_t i = 0; i < label.len; i++) {
        text[i] = from[i] == '-' ? mark : from[i];
    }
    return kube_ip_parse(view_make(text, label.len), ret_ip);
}

bool found_has_port(const struct found *f, const struct dns_port *port)
{
    return (f->port.len == 0 || view_equal_str(f->port, port->name)) &&
           (f->protocol.len == 0 || view_equal_str(f->protocol, port->protocol));
}

bool found_has_ports(const struct found *f, const struct dns_port *ports, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        if (found_has_port(f, &ports[i])) {
            return true;
        }
    }
    return n == 0 && f->port.len == 0 && f->protocol.len == 0;
}

static bool found_has_endpoint(const struct found *f, const struct dns_address *a)
{
    const struct dns_slice *slice = a->owner;
    char text[ENDPOINT_LABEL_MAX];

    return found_has_ports(f, slice->ports, slice->n_ports) &&
           (f->host.len == 0 || view_equal(f->host, endpoint_label(a, f->pod_names, text)));
}

/* Slices may have an endpoint in common while it moves between them. */
static bool endpoint_is_repeated(const struct found *f, const struct dns_address *a)
{
    const struct dns_address *other = a;

    while ((other = dns_cluster_same_address(other->next, a->ip)) != NULL) {
        if (other->kind == DNS_ENDPOINT &&
            ((const struct dns_slice *)other->owner)->service == f->service &&
            found_has_endpoint(f, other)) {
            return true;
        }
    }
    return false;
}

void found_begin(const struct found *f, uint32_t begin, struct found_walk *w)
{
    w->slice = f->service->slices;
    w->left = f->service->n_endpoints;
    while (w->slice != NULL && begin >= w->slice->n_endpoints) {
        begin -= w->slice->n_endpoints;
        w->slice = w->slice->next_of_service;
    }
    w->at = w->slice != NULL ? begin : 0;
}

const struct dns_address *found_next(const struct found *f, struct found_walk *w)
{
    while (w->left > 0) {
        const struct dns_address *a;

        while (w->slice == NULL || w->at >= w->slice->n_endpoints) {
            w->slice = w->slice != NULL ? w->slice->next_of_service : NULL;
            w->slice = w->slice != NULL ? w->slice : f->service->slices;
            w->at = 0;
        }
        a = &w->slice->endpoints[w->at++];
        w->left--;
        if (found_has_endpoint(f, a) && !endpoint_is_repeated(f, a)) {
            return a;
        }
    }
    return NULL;
}

/* --- names ------------------------------------------------------------------------------------ */

static void find_pod(const struct dns_zone_options *o,
                     const struct dns_cluster *c,
                     const struct kvs_view *labels,
                     size_t n,
                     struct found *f)
{
    struct kvs_view namespace = labels[n - 2];
    const struct dns_address *a;
    struct kube_ip ip;

    if (o->pods == DNS_PODS_DISABLED || !zone_shows(o, c, namespace)) {
        return;
    }
    if (n == 2) {
        f->kind = FOUND_NAME;
        return;
    }
    if (!label_to_ip(labels[n - 3], &ip)) {
        return;
    }
    memcpy(f->ip, ip.bytes, sizeof f->ip);
    if (o->pods == DNS_PODS_INSECURE) {
        f->kind = FOUND_POD;
        return;
    }
    for (a = dns_cluster_address(c, f->ip); a != NULL;
         a = dns_cluster_same_address(a->next, f->ip)) {
        if (a->kind == DNS_POD &&
            view_equal(dns_object_namespace(&((const struct dns_pod *)a->owner)->object),
                       namespace)) {
            f->kind = FOUND_POD;
            return;
        }
    }
}

static void find_endpoints(const struct dns_zone_options *o, struct found *f)
{
    struct found_walk walk;

    if (o->no_endpoints) {
        return;
    }
    found_begin(f, 0, &walk);
    if (found_next(f, &walk) != NULL) {
        f->kind = FOUND_ENDPOINTS;
    }
}

static struct kvs_view without_underscore(struct kvs_view label)
{
    const char *text = label.data;

    return label.len > 1 && text[0] == '_' ? view_make(text + 1, label.len - 1) : label;
}

static void find_service(const struct dns_zone_options *o,
                         const struct dns_cluster *c,
                         const struct kvs_view *labels,
                         size_t n,
                         struct found *f)
{
    if (!zone_shows(o, c, labels[n - 2])) {
        return;
    }
    if (n == 2) {
        f->kind = FOUND_NAME;
        return;
    }
    f->service = dns_cluster_service(c, labels[n - 2], labels[n - 3]);
    if (f->service == NULL) {
        return;
    }
    if (n == 4) {
        f->host = labels[0];
    } else if (n == 5) {
        f->port = without_underscore(labels[0]);
        f->protocol = without_underscore(labels[1]);
    }
    if (f->service->type == DNS_SERVICE_CNAME) {
        f->kind =
            n == 3 && f->service->spec->external_name[0] != '\0' ? FOUND_ALIAS : FOUND_NOTHING;
    } else if (f->service->type == DNS_SERVICE_HEADLESS || n == 4) {
        find_endpoints(o, f);
    } else if ((!o->ignore_empty_service || f->service->n_endpoints > 0) &&
               found_has_ports(f, f->service->spec->ports, f->service->spec->n_ports)) {
        f->kind = FOUND_SERVICE;
    }
}

void zone_find(const struct dns_zone_options *o,
               const struct dns_cluster *c,
               const struct dns_name *zone,
               const struct dns_name *name,
               struct found *ret_found)
{
    struct kvs_view labels[LABELS_MAX];
    size_t n = dns_name_labels(name, zone, labels, LABELS_MAX);
    struct found *f = ret_found;
    bool is_service;
    bool is_pod;

    *f = (struct found){.kind = FOUND_NOTHING, .pod_names = o->endpoint_pod_names};
    if (n == 0 || n > LABELS_MAX) {
        f->kind = n == 0 ? FOUND_NAME : FOUND_NOTHING;
        return;
    }
    is_service = view_equal_str(labels[n - 1], "svc");
    is_pod = view_equal_str(labels[n - 1], "pod");
    if (n == 1 && (is_service || is_pod)) {
        f->kind = FOUND_NAME;
    } else if (n == 1 && view_equal_str(labels[0], "dns-version")) {
        f->kind = FOUND_VERSION;
    } else if (n == 2 && view_equal_str(labels[0], "ns") && view_equal_str(labels[1], "dns")) {
        f->kind = FOUND_SERVER;
    } else if (is_service) {
        find_service(o, c, labels, n, f);
    } else if (is_pod && n <= 3) {
        find_pod(o, c, labels, n, f);
    }
}
