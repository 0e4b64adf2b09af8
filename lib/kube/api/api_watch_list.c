#include "kube/api/api_watch_list.h"

#include "base/base64.h"
#include "kube/object/rest/query.h"

int api_list_options_check(struct api_call *c, struct kube_status *status)
{
    struct kube_query query = c->query;

    query.send_initial_events =
        query.send_initial_events ||
        kube_query_has(c->arena, rpc_http_query(c->call), "sendInitialEvents");
    return kube_list_options_check(&query, status);
}

/* An empty list in the encoding of the events. Clients decode it and add the objects to it. */
static void blueprint_write(const struct api_call *c, struct buf *to)
{
    const struct kube_resource *r = api_shape_resource(c);
    const struct kube_list_facts facts = {0};

    if (c->format == API_PROTO) {
        to->failed = api_proto_list_begin(r, &facts, 0, to) != 0;
    } else if (r->custom != NULL) {
        buf_printf(to,
                   "{\"apiVersion\":\"%s/%s\",\"items\":[],\"kind\":\"%s\","
                   "\"metadata\":{\"resourceVersion\":\"\"}}\n",
                   r->group, r->version, r->custom->list_kind);
    } else {
        buf_printf(to,
                   "{\"kind\":\"%sList\",\"apiVersion\":\"%s%s%s\",\"metadata\":{},"
                   "\"items\":null}\n",
                   r->kind, r->group, r->group[0] == '\0' ? "" : "/", r->version);
    }
}

void api_watch_list_annotations(const struct api_call *c, struct buf *to)
{
    BUF(list);
    uint8_t *encoded;

    if (kube_gates_minor(kube_registry_gates(c->api->registry)) >= 34) {
        buf_append_str(to, "{\"k8s.io/initial-events-end\":\"true\"}");
        return;
    }
    blueprint_write(c, &list);
    buf_append_str(to, "{\"k8s.io/initial-events-end\":\"true\","
                       "\"kubernetes.io/initial-events-list-blueprint\":\"");
    encoded = buf_reserve(to, base64_size(list.len));
    if (encoded != NULL) {
        base64_encode((char *)encoded, buf_view(&list));
        to->len += base64_size(list.len);
    }
    buf_append_str(to, "\"}");
    to->failed = to->failed || list.failed;
}
