/* One round, every ten seconds:
 *
 *   GRANT a lease -> WRITE the own key -> LIST all keys -> service, endpoints, slice: WRITE those
 *   that are missing or differ -> timer
 *
 * A peer WRITEs its second key and LISTs those of all peers after its first key.
 *
 * A lease lives for one round and a half, so a server that was killed is gone after 15 s. */
#include "kube/api/presence.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/registry/direct.h"

enum { PERIOD_MS = 10000, LEASE_S = 15, SERVERS_MAX = 64 };

static const char leases[] = KUBE_SERVERS_PREFIX;
static const char peers[] = "masterpeers/";

/* A server: what its key says. */
struct presence_server {
    struct kube_ip ip;
    uint16_t port;
};

struct kube_presence {
    struct kube_presence_options options;
    struct loop_timer timer;
    struct kube_store_grant grant;
    struct kube_store_write write;
    struct kube_store_list list;
    struct kube_store_list peer_list;
    struct presence_server servers[SERVERS_MAX]; /* in order */
    size_t n_servers;
    size_t at; /* of the objects that are looked at in turn */
    struct arena arena;
    struct kube_route route;
    struct kube_query query;
    struct kube_request request;
    struct buf key;
    struct buf value;
    struct buf peer_key;
    struct buf peer_value;
    struct buf body;
    bool busy;
    bool closing;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

/* --- this machine ----------------------------------------------------------------------------- */

static bool address_take(const char *text, bool is_six, char ret_text[KUBE_IP_TEXT_MAX])
{
    static const char *const unusable[] = {"0.0.0.0/32", "127.0.0.0/8", "169.254.0.0/16", "::/127",
                                           "fe80::/10"};
    struct kube_ip_range range;
    struct kube_ip ip;
    bool ok = kube_ip_parse(view_str(text), &ip) && ip.is_four != is_six;

    for (size_t i = 0; ok && i < ARRAY_LEN(unusable); i++) {
        ok = kube_ip_range_parse(view_str(unusable[i]), &range) && !kube_ip_range_has(&range, &ip);
    }
    return ok && kube_ip_print(&ip, ret_text) > 0;
}

static bool address_of_interface(bool is_six, char ret_text[KUBE_IP_TEXT_MAX])
{
    int family = is_six ? AF_INET6 : AF_INET;
    size_t at =
        is_six ? offsetof(struct sockaddr_in6, sin6_addr) : offsetof(struct sockaddr_in, sin_addr);
    struct ifaddrs *all;
    bool found = false;

    if (getifaddrs(&all) != 0) {
        return false;
    }
    for (const struct ifaddrs *i = all; i != NULL && !found; i = i->ifa_next) {
        char text[KUBE_IP_TEXT_MAX];

        found = i->ifa_addr != NULL && i->ifa_addr->sa_family == family &&
                (i->ifa_flags & IFF_UP) != 0 &&
                inet_ntop(family, (const char *)i->ifa_addr + at, text, sizeof text) != NULL &&
                address_take(text, is_six, ret_text);
    }
    freeifaddrs(all);
    return found;
}

bool kube_presence_address(const char *advertised, bool is_six, char ret_text[KUBE_IP_TEXT_MAX])
{
    return (advertised != NULL && address_take(advertised, is_six, ret_text)) ||
           address_of_interface(is_six, ret_text);
}

/* --- the end of a round ----------------------------------------------------------------------- */

static void presence_free(struct kube_presence *p)
{
    void (*cb)(void *ctx) = p->close_cb;
    void *ctx = p->close_ctx;

    loop_timer_stop(&p->timer);
    arena_fini(&p->arena);
    buf_fini(&p->key);
    buf_fini(&p->value);
    buf_fini(&p->peer_key);
    buf_fini(&p->peer_value);
    buf_fini(&p->body);
    kvs_free(p);
    if (cb != NULL) {
        cb(ctx);
    }
}

static void presence_leave(struct kube_presence *p);

static void presence_end(struct kube_presence *p, int err)
{
    void (*first)(void *ctx) = p->options.first;

    p->busy = false;
    if (p->closing) {
        presence_leave(p);
        return;
    }
    if (err != 0) {
        log_warn(p->options.log, "cannot update the kubernetes Service",
                 LOG_STR("reason", kvs_strerror(err)));
    }
    loop_timer_start(&p->timer, PERIOD_MS);
    p->options.first = NULL;
    if (first != NULL) {
        first(p->options.ctx);
    }
}

/* --- objects ---------------------------------------------------------------------------------- */

static void ip_print(const struct kube_ip *ip, struct buf *to)
{
    char text[KUBE_IP_TEXT_MAX];

    buf_append(to, text, kube_ip_print(ip, text));
}

static void service_write(struct kube_presence *p)
{
    char ip[KUBE_IP_TEXT_MAX];

    kube_address_of_api(p->options.ranges, ip);
    buf_append_str(&p->body,
                   "{\"metadata\":{\"name\":\"kubernetes\",\"labels\":{\"component\":"
                   "\"apiserver\",\"provider\":\"kubernetes\"}},\"spec\":{\"clusterIP\":\"");
    buf_append_str(&p->body, ip);
    buf_printf(&p->body, "\",\"ports\":[{\"name\":\"https\",\"port\":443,\"targetPort\":%u",
               p->options.port);
    if (p->options.node_port != 0) {
        buf_printf(&p->body, ",\"nodePort\":%u}],\"type\":\"NodePort\"}}", p->options.node_port);
    } else {
        buf_append_str(&p->body, "}]}}");
    }
}

/* The servers on the port of the one at `from`: they stand together. Returns where the next begin.
 */
static size_t
addresses_write(struct kube_presence *p, size_t from, const char *head, const char *tail)
{
    size_t i = from;

    for (; i < p->n_servers && p->servers[i].port == p->servers[from].port; i++) {
        buf_append_str(&p->body, i == from ? "" : ",");
        buf_append_str(&p->body, head);
        ip_print(&p->servers[i].ip, &p->body);
        buf_append_str(&p->body, tail);
    }
    return i;
}

static void port_write(struct kube_presence *p, uint16_t port)
{
    buf_printf(&p->body, "],\"ports\":[{\"name\":\"https\",\"port\":%u,\"protocol\":\"TCP\"}]}",
               port);
}

static void endpoints_write(struct kube_presence *p)
{
    buf_append_str(&p->body,
                   "{\"metadata\":{\"name\":\"kubernetes\",\"labels\":{"
                   "\"endpointslice.kubernetes.io/skip-mirror\":\"true\"}},\"subsets\":[");
    for (size_t i = 0; i < p->n_servers;) {
        uint16_t port = p->servers[i].port;

        buf_append_str(&p->body, i == 0 ? "" : ",");
        buf_append_str(&p->body, "{\"addresses\":[");
        i = addresses_write(p, i, "{\"ip\":\"", "\"}");
        port_write(p, port);
    }
    buf_append_str(&p->body, "]}");
}

/* A slice has one port, so it shows the servers of the first only. */
static void slice_write(struct kube_presence *p)
{
    buf_printf(&p->body,
               "{\"metadata\":{\"name\":\"kubernetes\",\"labels\":{"
               "\"kubernetes.io/service-name\":\"kubernetes\"}},\"addressType\":\"%s\","
               "\"endpoints\":[",
               p->options.ranges->is_six_first ? "IPv6" : "IPv4");
    (void)addresses_write(p, 0, "{\"addresses\":[\"", "\"],\"conditions\":{\"ready\":true}}");
    port_write(p, p->servers[0].port);
}

static const struct {
    const char *group;
    const char *plural;
    void (*write)(struct kube_presence *p);
    const char *compared[2]; /* members that have to be as they are written; else being there is
                                enough */
} objects[] = {
    {"", "services", service_write, {NULL, NULL}},
    {"", "endpoints", endpoints_write, {"subsets", NULL}},
    {"discovery.k8s.io", "endpointslices", slice_write, {"endpoints", "ports"}},
};

/* True if the object that is there says what p->body says. */
static bool object_is_right(const struct kube_presence *p, const struct kube_item *item)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *found;
    yyjson_mut_val *wanted;
    bool same = doc != NULL &&
                kube_json_read_into(doc, kube_item_json(item), &limits, &found, NULL) == 0 &&
                kube_json_read_into(doc, buf_view(&p->body), &limits, &wanted, NULL) == 0;

    for (size_t i = 0; same && i < ARRAY_LEN(objects[0].compared); i++) {
        const char *name = objects[p->at].compared[i];
        yyjson_mut_val *value = name == NULL ? NULL : kube_json_get(found, name);

        same =
            name == NULL || (value != NULL && kube_json_equal(value, kube_json_get(wanted, name)));
    }
    yyjson_mut_doc_free(doc);
    return same;
}

static void presence_next_object(struct kube_presence *p);

static void presence_wrote(struct kube_request *q)
{
    struct kube_presence *p = container_of(q, struct kube_presence, request);

    if (q->status.code != 0) { /* Another server may have been faster: the next round sees. */
        log_debug(p->options.log, "cannot write an object of the kubernetes Service",
                  LOG_STR("resource", objects[p->at].plural),
                  LOG_I64("code", (int64_t)q->status.code));
    }
    kube_request_fini(q);
    p->at++;
    presence_next_object(p);
}

static int presence_write(struct kube_presence *p, const struct kube_resource *r, bool exists)
{
    int err;

    arena_reset(&p->arena);
    p->route = (struct kube_route){.kind = KUBE_ROUTE_RESOURCE,
                                   .resource = r,
                                   .namespace = VIEW_LITERAL("default"),
                                   .name = exists ? view_str("kubernetes") : view_str(""),
                                   .action = exists ? KUBE_ACTION_UPDATE : KUBE_ACTION_CREATE};
    p->query = (struct kube_query){.grace_period_s = -1};
    kube_request_init(&p->request);
    p->request.cb = presence_wrote;
    p->request.arena = &p->arena;
    p->request.route = &p->route;
    p->request.query = &p->query;
    p->request.media = KUBE_MEDIA_JSON;
    p->request.user_agent = VIEW_LITERAL("kube-apiserver");
    p->request.body = buf_view(&p->body);
    err = kube_registry_submit(p->options.registry, &p->request);
    if (err != 0) {
        kube_request_fini(&p->request);
    }
    return err;
}

/* Writes the next object that is not what it should be; at the end the round is over. */
static void presence_next_object(struct kube_presence *p)
{
    size_t n = p->n_servers == 0 || p->options.no_endpoints ? 1 : ARRAY_LEN(objects);

    for (; p->at < n && !p->closing; p->at++) {
        const struct kube_resource *r = kube_resource_find(
            view_str(objects[p->at].group), view_str("v1"), view_str(objects[p->at].plural));
        const struct kube_item *item = kube_cache_get(kube_registry_cache(p->options.registry, r),
                                                      view_str("default/kubernetes"));
        int err;

        buf_clear(&p->body);
        objects[p->at].write(p);
        if (!p->body.failed && item != NULL && object_is_right(p, item)) {
            continue;
        }
        err = p->body.failed ? KVS_E_NOMEM : presence_write(p, r, item != NULL);
        if (err != 0) {
            presence_end(p, err);
        }
        return;
    }
    presence_end(p, 0);
}

/* --- servers ---------------------------------------------------------------------------------- */

static int server_order(const void *a, const void *b)
{
    const struct presence_server *one = a;
    const struct presence_server *other = b;

    if (one->port != other->port) {
        return one->port < other->port ? -1 : 1;
    }
    return memcmp(one->ip.bytes, other->ip.bytes, KUBE_IP_BYTES);
}

/* "10.0.0.1:6443", or "fd00::1:6443" */
static bool server_parse(struct kvs_view text, struct presence_server *ret_server)
{
    char copy[KUBE_IP_TEXT_MAX];
    char *colon;
    unsigned port;

    if (text.len >= sizeof copy) {
        return false;
    }
    memcpy(copy, text.data, text.len);
    copy[text.len] = '\0';
    colon = strrchr(copy, ':');
    if (colon == NULL || sscanf(colon + 1, "%5u", &port) != 1 || port > UINT16_MAX) {
        return false;
    }
    ret_server->port = (uint16_t)port;
    return kube_ip_parse(view_between(copy, colon), &ret_server->ip);
}

static size_t presence_prefix(const struct kube_presence *p)
{
    return strlen(kube_registry_prefix(p->options.registry)) + sizeof leases - 1;
}

static void presence_listed(struct kube_store_list *l)
{
    struct kube_presence *p = container_of(l, struct kube_presence, list);
    size_t prefix = presence_prefix(p);

    p->n_servers = 0;
    for (size_t i = 0; i < l->n && p->n_servers < SERVERS_MAX; i++) {
        struct kvs_view key = l->kvs[i].key;

        p->n_servers += server_parse(view_make((const char *)key.data + prefix, key.len - prefix),
                                     &p->servers[p->n_servers]);
    }
    qsort(p->servers, p->n_servers, sizeof p->servers[0], server_order);
    if (l->status != 0) {
        presence_end(p, l->status);
        return;
    }
    p->at = 0;
    presence_next_object(p);
}

static int presence_look(struct kube_presence *p)
{
    p->list.cb = presence_listed;
    return kube_store_list(kube_registry_store(p->options.registry),
                           view_make(p->key.data, presence_prefix(p)), &p->list);
}

/* --- the own keys ----------------------------------------------------------------------------- */

static int presence_put(struct kube_presence *p,
                        const struct buf *key,
                        const struct buf *value,
                        void (*cb)(struct kube_store_write *w))
{
    p->write = (struct kube_store_write){.cb = cb,
                                         .op = KUBE_STORE_PUT,
                                         .key = buf_view(key),
                                         .value = buf_view(value),
                                         .expected = KUBE_STORE_ANY,
                                         .lease = p->grant.lease};
    return kube_store_write(kube_registry_store(p->options.registry), &p->write);
}

static void presence_peers_listed(struct kube_store_list *l)
{
    struct kube_presence *p = container_of(l, struct kube_presence, peer_list);
    int err = l->status;

    if (err == 0) {
        p->options.peers(p->options.ctx, l);
        err = presence_look(p);
    }
    if (err != 0) {
        presence_end(p, err);
    }
}

static void presence_peer_shown(struct kube_store_write *w)
{
    struct kube_presence *p = container_of(w, struct kube_presence, write);
    size_t prefix = strlen(kube_registry_prefix(p->options.registry)) + sizeof peers - 1;
    int err = w->status;

    if (err == 0) {
        p->peer_list.cb = presence_peers_listed;
        err = kube_store_list(kube_registry_store(p->options.registry),
                              view_make(p->peer_key.data, prefix), &p->peer_list);
    }
    if (err != 0) {
        presence_end(p, err);
    }
}

static void presence_shown(struct kube_store_write *w)
{
    struct kube_presence *p = container_of(w, struct kube_presence, write);
    int err = w->status;

    if (err == 0) {
        err = p->options.peers == NULL
                  ? presence_look(p)
                  : presence_put(p, &p->peer_key, &p->peer_value, presence_peer_shown);
    }
    if (err != 0) {
        presence_end(p, err);
    }
}

static void presence_granted(struct kube_store_grant *g)
{
    struct kube_presence *p = container_of(g, struct kube_presence, grant);
    int err = g->status == 0 ? presence_put(p, &p->key, &p->value, presence_shown) : g->status;

    if (err != 0) {
        presence_end(p, err);
    }
}

static int presence_begin(struct kube_presence *p)
{
    int err;

    p->grant.cb = presence_granted;
    p->grant.ttl_s = LEASE_S;
    err = kube_store_grant(kube_registry_store(p->options.registry), &p->grant);
    p->busy = err == 0;
    return err;
}

static void presence_again(struct loop_timer *t)
{
    struct kube_presence *p = container_of(t, struct kube_presence, timer);
    int err = presence_begin(p);

    if (err != 0) {
        presence_end(p, err);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

int kube_presence_open(const struct kube_presence_options *options,
                       struct kube_presence **ret_presence)
{
    struct kube_presence *p = kvs_calloc(1, sizeof *p);
    int err;

    if (p == NULL) {
        return KVS_E_NOMEM;
    }
    p->options = *options;
    arena_init(&p->arena, 0);
    buf_init(&p->key);
    buf_init(&p->value);
    kube_direct_announce(options->strict_setting, options->plugins, &p->value);
    buf_init(&p->body);
    buf_printf(&p->key, "%s%s%s:%u", kube_registry_prefix(options->registry), leases,
               options->address == NULL ? "" : options->address, options->port);
    if (options->peers != NULL) {
        buf_printf(&p->peer_key, "%s%s%s", kube_registry_prefix(options->registry), peers,
                   options->peer_address);
        buf_append_view(&p->peer_value, options->peer_value);
    }
    loop_timer_init(options->loop, &p->timer, presence_again);
    err = p->key.failed || p->value.failed || p->peer_key.failed || p->peer_value.failed
              ? KVS_E_NOMEM
              : presence_begin(p);
    if (err != 0) {
        presence_free(p);
        return err;
    }
    *ret_presence = p;
    return 0;
}

static void presence_left(struct kube_store_write *w)
{
    struct kube_presence *p = container_of(w, struct kube_presence, write);

    if (p->peer_key.len > 0 && w->status == 0) {
        buf_clear(&p->peer_key);
        presence_leave(p);
    } else {
        presence_free(p);
    }
}

/* The others learn from the missing key; if it cannot be deleted, from the lease. */
static void presence_leave(struct kube_presence *p)
{
    p->write =
        (struct kube_store_write){.cb = presence_left,
                                  .op = KUBE_STORE_DELETE,
                                  .key = buf_view(p->peer_key.len > 0 ? &p->peer_key : &p->key),
                                  .expected = KUBE_STORE_ANY};
    if (kube_store_write(kube_registry_store(p->options.registry), &p->write) != 0) {
        presence_free(p);
    }
}

void kube_presence_close(struct kube_presence *p, void (*cb)(void *ctx), void *ctx)
{
    p->closing = true;
    p->close_cb = cb;
    p->close_ctx = ctx;
    loop_timer_stop(&p->timer);
    if (!p->busy) {
        presence_leave(p);
    }
}
