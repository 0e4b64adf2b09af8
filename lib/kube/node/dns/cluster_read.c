/* Parses API objects in two passes: one to measure, one to fill a single allocation. */
#include <string.h>

#include "base/alloc.h"
#include "kube/node/dns/cluster_int.h"
#include "kube/object/json/source.h"

/* NUL-terminated strings after the structs. The first byte is a NUL, so offset 0 means "none". */
struct texts {
    char *base;
    size_t len;
};

static size_t texts_add(struct texts *t, struct kvs_view text)
{
    size_t at = t->len;

    if (text.len == 0) {
        return 0;
    }
    memcpy(t->base + at, text.data, text.len);
    t->base[at + text.len] = '\0';
    t->len += text.len + 1;
    return at;
}

static bool ip_of(struct kvs_view text, uint8_t ret_ip[KUBE_IP_BYTES])
{
    struct kube_ip ip;

    if (!kube_ip_parse(text, &ip)) {
        return false;
    }
    memcpy(ret_ip, ip.bytes, KUBE_IP_BYTES);
    return true;
}

/* --- ports ------------------------------------------------------------------------------------ */

static const char *protocol_of(yyjson_val *port)
{
    struct kvs_view text = kube_source_get_text(port, "protocol");

    return view_equal_str(text, "UDP") ? "udp" : view_equal_str(text, "SCTP") ? "sctp" : "tcp";
}

static size_t ports_size(yyjson_val *list)
{
    size_t size = yyjson_arr_size(list) * sizeof(struct dns_port);

    SOURCE_EACH(port, list) {
        size += kube_source_get_text(port, "name").len + 1;
    }
    return size;
}

static void ports_read(yyjson_val *list, struct dns_port *to, struct texts *texts)
{
    SOURCE_EACH(port, list) {
        to->name = texts->base + texts_add(texts, kube_source_get_text(port, "name"));
        to->protocol = protocol_of(port);
        to->number = (uint16_t)yyjson_get_int(yyjson_obj_get(port, "port"));
        to++;
    }
}

/* --- services --------------------------------------------------------------------------------- */

/* clusterIPs has them all; older objects have clusterIP alone. */
static unsigned service_ips(yyjson_val *spec, struct dns_address *to)
{
    yyjson_val *list = yyjson_obj_get(spec, "clusterIPs");
    unsigned n = 0;

    SOURCE_EACH(ip, list) {
        if (yyjson_is_str(ip) &&
            ip_of(view_make(yyjson_get_str(ip), yyjson_get_len(ip)), to[n].ip)) {
            to[n++].kind = DNS_CLUSTER_IP;
        }
    }
    if (n == 0 && ip_of(kube_source_get_text(spec, "clusterIP"), to[0].ip)) {
        to[n++].kind = DNS_CLUSTER_IP;
    }
    return n;
}

struct dns_service_spec *dns_read_service(yyjson_val *object, enum dns_service_type *ret_type)
{
    yyjson_val *spec = yyjson_obj_get(object, "spec");
    yyjson_val *ports = yyjson_obj_get(spec, "ports");
    size_t n_ips = yyjson_arr_size(yyjson_obj_get(spec, "clusterIPs")) + 1;
    struct kvs_view external = kube_source_get_text(spec, "externalName");
    size_t ports_at = sizeof(struct dns_service_spec) + n_ips * sizeof(struct dns_address);
    size_t texts_at = ports_at + yyjson_arr_size(ports) * sizeof(struct dns_port);
    struct dns_service_spec *s = kvs_calloc(1, ports_at + ports_size(ports) + external.len + 2);
    struct texts texts = {(char *)s + texts_at, 1};

    s->ips = (struct dns_address *)(s + 1);
    s->n_ips = service_ips(spec, s->ips);
    s->ports = (struct dns_port *)((char *)s + ports_at);
    s->n_ports = (unsigned)yyjson_arr_size(ports);
    ports_read(ports, (struct dns_port *)((char *)s + ports_at), &texts);
    s->external_name = texts.base + texts_add(&texts, external);
    *ret_type = view_equal_str(kube_source_get_text(spec, "type"), "ExternalName")
                    ? DNS_SERVICE_CNAME
                : s->n_ips > 0 ? DNS_SERVICE_IP
                               : DNS_SERVICE_HEADLESS;
    return s;
}

/* --- slices ----------------------------------------------------------------------------------- */

/* An endpoint without the condition is ready. */
static bool endpoint_is_ready(yyjson_val *endpoint)
{
    yyjson_val *ready = yyjson_obj_get(yyjson_obj_get(endpoint, "conditions"), "ready");

    return !yyjson_is_false(ready);
}

/* Its hostname; else its pod's name, if that is wanted and can be a label. */
static struct kvs_view endpoint_name(yyjson_val *endpoint, bool with_pod_names, bool *ret_is_pod)
{
    struct kvs_view name = kube_source_get_text(endpoint, "hostname");

    *ret_is_pod = with_pod_names && name.len == 0;
    if (*ret_is_pod) {
        name = kube_source_get_text(yyjson_obj_get(endpoint, "targetRef"), "name");
    }
    return name.len <= DNS_LABEL_MAX ? name : view_make("", 0);
}

struct slice_size {
    size_t n_endpoints;
    size_t text_bytes;
};

static struct slice_size slice_measure(yyjson_val *endpoints, bool with_pod_names)
{
    struct slice_size size = {0, 1};
    bool is_pod_name;

    SOURCE_EACH(e, endpoints) {
        if (endpoint_is_ready(e)) {
            size.n_endpoints += yyjson_arr_size(yyjson_obj_get(e, "addresses"));
            size.text_bytes += endpoint_name(e, with_pod_names, &is_pod_name).len + 1;
        }
    }
    return size;
}

static void slice_read_endpoint(struct dns_slice *slice,
                                yyjson_val *endpoint,
                                bool with_pod_names,
                                struct texts *texts)
{
    bool is_pod_name;
    size_t name_at = texts_add(texts, endpoint_name(endpoint, with_pod_names, &is_pod_name));

    SOURCE_EACH(ip, yyjson_obj_get(endpoint, "addresses")) {
        struct dns_address *a = &slice->endpoints[slice->n_endpoints];

        if (yyjson_is_str(ip) && ip_of(view_make(yyjson_get_str(ip), yyjson_get_len(ip)), a->ip)) {
            a->kind = DNS_ENDPOINT;
            a->name_at = (uint32_t)name_at;
            a->is_pod_name = is_pod_name;
            slice->n_endpoints++;
        }
    }
}

struct dns_slice *dns_read_slice(struct kvs_view key, yyjson_val *object, bool with_pod_names)
{
    yyjson_val *endpoints = yyjson_obj_get(object, "endpoints");
    yyjson_val *ports = yyjson_obj_get(object, "ports");
    struct slice_size size = slice_measure(endpoints, with_pod_names);
    size_t ports_at = sizeof(struct dns_slice) + size.n_endpoints * sizeof(struct dns_address);
    size_t texts_at = ports_at + yyjson_arr_size(ports) * sizeof(struct dns_port);
    struct dns_slice *s =
        kvs_calloc(1, ports_at + ports_size(ports) + size.text_bytes + key.len + 1);
    struct texts texts = {(char *)s + texts_at, 1};

    s->text = texts.base;
    s->endpoints = (struct dns_address *)(s + 1);
    s->ports = (struct dns_port *)((char *)s + ports_at);
    s->n_ports = (unsigned)yyjson_arr_size(ports);
    ports_read(ports, (struct dns_port *)((char *)s + ports_at), &texts);
    SOURCE_EACH(e, endpoints) {
        if (endpoint_is_ready(e)) {
            slice_read_endpoint(s, e, with_pod_names, &texts);
        }
    }
    s->object.key = texts.base + texts_add(&texts, key);
    s->object.key_len = (uint16_t)key.len;
    return s;
}

struct kvs_view dns_read_slice_service(yyjson_val *object)
{
    return kube_source_get_text(yyjson_obj_get(yyjson_obj_get(object, "metadata"), "labels"),
                                "kubernetes.io/service-name");
}

/* --- pods ------------------------------------------------------------------------------------- */

/* A pod that has ended has given its address back. */
static bool pod_has_ended(yyjson_val *status)
{
    struct kvs_view phase = kube_source_get_text(status, "phase");

    return view_equal_str(phase, "Succeeded") || view_equal_str(phase, "Failed");
}

struct dns_pod *dns_read_pod(struct kvs_view key, yyjson_val *object)
{
    yyjson_val *status = yyjson_obj_get(object, "status");
    yyjson_val *ips = yyjson_obj_get(status, "podIPs");
    size_t texts_at = sizeof(struct dns_pod) + yyjson_arr_size(ips) * sizeof(struct dns_address);
    struct dns_pod *pod = kvs_calloc(1, texts_at + key.len + 2);
    struct texts texts = {(char *)pod + texts_at, 1};
    yyjson_arr_iter iter;
    yyjson_val *ip;

    pod->object.key = texts.base + texts_add(&texts, key);
    pod->object.key_len = (uint16_t)key.len;
    yyjson_arr_iter_init(ips, &iter);
    while (!pod_has_ended(status) && (ip = yyjson_arr_iter_next(&iter)) != NULL) {
        if (ip_of(kube_source_get_text(ip, "ip"), pod->ips[pod->n_ips].ip)) {
            pod->ips[pod->n_ips++].kind = DNS_POD;
        }
    }
    return pod;
}
