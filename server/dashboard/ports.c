#include "ports.h"

#include <stdio.h>

#include "base/alloc.h"
#include "kube/object/text/names.h"
#include "reply.h"

enum { FORWARDS_MAX = 32 };

void ports_list(struct dashboard *d, struct rpc_call *call)
{
    yyjson_mut_val *all = jsonf("[]");

    LIST_FOREACH_SAFE(it, after, &d->ports)
    {
        const struct port_forward *f = list_entry(it, struct port_forward, node);

        (void)yyjson_mut_arr_append(
            all, jsonf("{\"namespace\":\"%s\",\"service\":\"%s\",\"pod\":\"%s\",\"port\":%s,"
                       "\"localPort\":%u,\"connections\":%u,\"error\":%s}",
                       f->namespace, f->service, f->pod, f->port, listener_port(f->listener),
                       f->n_connections, text_quoted(text_valid(view_str(f->error)).data)));
    }
    reply_json(call, 200, all);
}

/* 0 if it is absent, -1 if it is no port. */
static int port_number(yyjson_mut_val *value)
{
    if (value == NULL) {
        return 0;
    }
    return yyjson_mut_is_int(value) && yyjson_mut_get_uint(value) <= UINT16_MAX
               ? yyjson_mut_get_int(value)
               : -1;
}

static bool take_name(char *to, size_t size, const char *name)
{
    struct kube_name_messages unused;

    return kube_name_dns1123_subdomain(view_str(name), &unused) &&
           (size_t)snprintf(to, size, "%s", name) < size;
}

/* Returns what is wrong, or NULL. */
static const char *ports_open(struct port_forward *f, yyjson_mut_val *wish)
{
    const char *service = json_str(wish, "service");
    int local = port_number(json_find(wish, "localPort"));
    int remote = port_number(json_find(wish, "port"));
    const struct net_addr address = {.host = "127.0.0.1", .port = (uint16_t)local};
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};

    if (!take_name(f->namespace, sizeof f->namespace, json_str(wish, "namespace")) ||
        !take_name(f->pod, sizeof f->pod, json_str(wish, "pod")) ||
        (*service != '\0' && !take_name(f->service, sizeof f->service, service))) {
        return "the name of the namespace, pod or service is invalid";
    }
    if (local < 0 || remote <= 0) {
        return "a port must be between 1 and 65535";
    }
    if (f->dashboard->n_ports == FORWARDS_MAX) {
        return textf("at most %d ports can be forwarded", FORWARDS_MAX);
    }
    (void)snprintf(f->port, sizeof f->port, "%u", (uint16_t)remote);
    if (stream_listen(f->dashboard->loop, &address, NULL, NULL, port_connection_accept, f,
                      &f->listener, &error) != 0) {
        return textf("%s", error.msg);
    }
    return NULL;
}

void ports_start(struct dashboard *d, struct rpc_call *call)
{
    struct port_forward *f = kvs_calloc(1, sizeof *f);
    const char *problem;

    if (f == NULL) {
        rpc_fail_err(call, KVS_E_NOMEM);
        return;
    }
    f->dashboard = d;
    if ((problem = ports_open(f, request_json(call))) != NULL) {
        kvs_free(f);
        reply_error(call, 400, "BadRequest", problem);
        return;
    }
    list_init(&f->connections);
    list_init(&f->node);
    list_push_back(&d->ports, &f->node);
    d->n_ports++;
    ports_list(d, call);
}

void ports_stop(struct dashboard *d, struct rpc_call *call)
{
    int local = port_number(json_find(request_json(call), "localPort"));

    LIST_FOREACH_SAFE(it, after, &d->ports)
    {
        struct port_forward *f = list_entry(it, struct port_forward, node);

        if (listener_port(f->listener) == local) {
            listener_close(f->listener);
            port_connections_cut(f);
            list_remove(it);
            d->n_ports--;
            ports_list(d, call);
            kvs_free(f);
            return;
        }
    }
    reply_error(call, 404, "NotFound", "this port is not forwarded");
}
