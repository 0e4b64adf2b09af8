/* Nodes: registered once, then heard of: a lease every ten seconds, a report every five minutes.
 * Node objects are watched, too, for what others decide about them: uid and addresses of pods. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "hollow.h"

enum { RETRY_MS = 1000, FIRST_ADDRESS = 2, LAST_ADDRESS = 254 };

#define MERGE_PATCH "application/strategic-merge-patch+json"

/* --- addresses -------------------------------------------------------------------------------- */

void address_print(uint32_t address, char text[ADDRESS_MAX])
{
    (void)snprintf(text, ADDRESS_MAX, "%u.%u.%u.%u", address >> 24, address >> 16 & 255,
                   address >> 8 & 255, address & 255);
}

void node_host_ip(const struct node *n, char text[ADDRESS_MAX])
{
    address_print(n->address, text);
}

/* As long as nobody gives out ranges, nodes have some of their own: another one for each address.
 */
static uint32_t node_pod_net(const struct node *n)
{
    return n->pod_net != 0 ? n->pod_net : (10u << 24 | 128u << 16) + ((n->address & 32767) << 8);
}

uint32_t node_take_address(struct node *n)
{
    for (uint32_t i = FIRST_ADDRESS; i <= LAST_ADDRESS; i++) {
        if ((n->used[i / 32] & 1u << i % 32) == 0) {
            n->used[i / 32] |= 1u << i % 32;
            return node_pod_net(n) + i;
        }
    }
    return 0;
}

static void node_mark_address(struct node *n, uint32_t address)
{
    if ((address & ~255u) == node_pod_net(n)) {
        n->used[(address & 255) / 32] |= 1u << (address & 255) % 32;
    }
}

uint32_t node_keep_address(struct node *n, const char *text)
{
    struct in_addr parsed;
    uint32_t address = inet_pton(AF_INET, text, &parsed) == 1 ? ntohl(parsed.s_addr) : 0;

    node_mark_address(n, address);
    return address;
}

void node_release_address(struct node *n, uint32_t address)
{
    if ((address & ~255u) == node_pod_net(n)) {
        n->used[(address & 255) / 32] &= ~(1u << (address & 255) % 32);
    }
}

/* --- telling ---------------------------------------------------------------------------------- */

static void node_tell(struct node *n, const char *reason, const char *message)
{
    /* The uid of a node in its events is its name: kubectl looks for that. */
    struct event_about about = {.kind = "Node", .namespace = "", .name = n->name, .uid = n->name};
    char text[NODE_NAME_MAX + 80];

    if (message == NULL) {
        (void)snprintf(text, sizeof text, "Node %s status is now: %s", n->name, reason);
        message = text;
    }
    if (n->hollow->events != NULL) {
        events_tell(n->hollow->events, n, &about, false, reason, message);
    }
}

static void node_tell_start(struct node *n)
{
    node_tell(n, "Starting", "Starting kubelet.");
    node_tell(n, "NodeHasSufficientMemory", NULL);
    node_tell(n, "NodeHasNoDiskPressure", NULL);
    node_tell(n, "NodeHasSufficientPID", NULL);
    node_tell(n, "NodeReady", NULL);
}

/* --- reports ---------------------------------------------------------------------------------- */

static void node_path(const struct node *n, const char *suffix, struct buf *to)
{
    buf_init(to);
    buf_printf(to, "/api/v1/nodes%s%s%s", suffix == NULL ? "" : "/", suffix == NULL ? "" : n->name,
               suffix == NULL ? "" : suffix);
}

/* Nodes that began together do not stay together: the first interval has any length. */
static uint64_t node_next_ms(struct hollow *h, uint64_t interval_ms, bool first)
{
    return interval_ms - rng_below(&h->rng, first ? interval_ms : interval_ms / 20 + 1);
}

/* Nodes with their own connections are not held back by a shared limit of requests. */
static uint64_t node_retry_ms(const struct node *n)
{
    return n->link->is_own ? 1 + n->hollow->lease_ms / 3 : RETRY_MS;
}

static void node_reported(void *ctx, const struct kube_call *call)
{
    struct node *n = ctx;
    struct hollow *h = n->hollow;
    bool exists = call->code == 409 && !n->registered;
    uint64_t next_ms = node_retry_ms(n);

    n->reporting = false;
    if (kube_call_is_ok(call) || exists) {
        next_ms = exists || n->report_again ? 1 : node_next_ms(h, h->status_ms, !n->reported);
        n->reported = !exists;
        if (!n->registered) {
            node_tell_start(n);
        }
        n->registered = true;
    } else {
        log_info(h->log, "the API server rejected a node's status", LOG_STR("node", n->name),
                 LOG_I64("status", call->status), LOG_U64("code", call->code));
    }
    if (!n->stopped) {
        loop_timer_start(&n->report_timer, next_ms);
    }
}

static void node_report(struct job *job)
{
    struct node *n = container_of(job, struct node, report);
    struct buf path;
    struct buf body;

    n->report_again = n->reporting;
    if (n->reporting || n->stopped) {
        return;
    }
    n->reporting = true;
    buf_init(&body);
    if (n->registered) {
        node_path(n, "/status", &path);
        node_write_status(n, &body);
        calls_send(n, "PATCH", MERGE_PATCH, &path, &body, node_reported, n);
    } else {
        node_path(n, NULL, &path);
        node_write_object(n, &body);
        calls_send(n, "POST", NULL, &path, &body, node_reported, n);
    }
}

static void node_report_due(struct loop_timer *t)
{
    struct node *n = container_of(t, struct node, report_timer);

    calls_queue(&n->hollow->calls, QUEUE_NODE, &n->report);
}

/* --- leases ----------------------------------------------------------------------------------- */

static uint64_t revision_in(struct kvs_view json)
{
    yyjson_doc *doc = yyjson_read(json.data, json.len, 0);
    const char *text =
        yyjson_get_str(yyjson_ptr_get(yyjson_doc_get_root(doc), "/metadata/resourceVersion"));
    uint64_t revision = text != NULL ? strtoull(text, NULL, 10) : 0;

    yyjson_doc_free(doc);
    return revision;
}

/* Made, renewed, or read after somebody else has written it. */
static void node_leased(void *ctx, const struct kube_call *call)
{
    struct node *n = ctx;
    struct hollow *h = n->hollow;
    uint64_t next_ms;

    n->leasing = false;
    if (kube_call_is_ok(call)) {
        bool was_read = call->revision == 0;

        n->lease_revision = was_read ? revision_in(call->json) : call->revision;
        next_ms = was_read ? 1 : node_next_ms(h, h->lease_ms, !n->leased);
        n->lease_exists = true;
        n->leased = !was_read;
    } else {
        n->lease_exists = call->code == 409 ? true : call->code == 404 ? false : n->lease_exists;
        n->lease_revision = call->code == 409 || call->code == 404 ? 0 : n->lease_revision;
        next_ms = call->code == 409 ? 1 : node_retry_ms(n);
    }
    if (!n->stopped) {
        loop_timer_start(&n->lease_timer, next_ms);
    }
}

static void node_renew(struct job *job)
{
    static const char leases[] = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
    struct node *n = container_of(job, struct node, lease);
    const char *method = !n->lease_exists ? "POST" : n->lease_revision == 0 ? "GET" : "PUT";
    struct buf path;
    struct buf body;

    if (n->leasing || n->stopped || n->uid[0] == '\0') {
        return;
    }
    n->leasing = true;
    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, "%s%s%s", leases, n->lease_exists ? "/" : "", n->lease_exists ? n->name : "");
    if (method[0] == 'P') {
        node_write_lease(n, &body);
    }
    calls_send(n, method, NULL, &path, &body, node_leased, n);
}

static void node_lease_due(struct loop_timer *t)
{
    struct node *n = container_of(t, struct node, lease_timer);

    calls_queue(&n->hollow->calls, QUEUE_NODE, &n->lease);
}

/* --- on command ------------------------------------------------------------------------------- */

void node_stop(struct node *n)
{
    n->stopped = true;
    loop_timer_stop(&n->report_timer);
    loop_timer_stop(&n->lease_timer);
    job_cancel(&n->report);
    job_cancel(&n->lease);
}

void node_start(struct node *n)
{
    n->stopped = false;
    n->registered = n->uid[0] != '\0';
    n->ready_ms = hollow_now_ms(n->hollow);
    calls_queue(&n->hollow->calls, QUEUE_NODE, &n->report);
    calls_queue(&n->hollow->calls, QUEUE_NODE, &n->lease);
    node_tell_start(n);
    pods_resume(n);
}

/* --- what others decide ----------------------------------------------------------------------- */

struct node *nodes_find(const struct hollow *h, struct kvs_view name)
{
    size_t prefix = strlen(h->options.prefix);
    const char *digits = (const char *)name.data + prefix;
    size_t number = 0;

    if (h->options.name != NULL) {
        return view_equal_str(name, h->options.name) ? &h->nodes[0] : NULL;
    }
    if (name.len <= prefix || name.len - prefix > 9 ||
        memcmp(name.data, h->options.prefix, prefix) != 0) {
        return NULL;
    }
    for (size_t i = 0; i < name.len - prefix; i++) {
        number = number * 10 + (size_t)(digits[i] - '0');
    }
    number -= h->options.first;
    return number < h->n_nodes && view_equal_str(name, h->nodes[number].name) ? &h->nodes[number]
                                                                              : NULL;
}

/* "10.244.3.0/24". Pods keep the addresses that they have; some may be of this range, if this
 * process was started again and has heard of them before. */
static void node_set_pod_net(struct node *n, const char *range)
{
    char address[ADDRESS_MAX];
    struct in_addr parsed;
    uint32_t net;

    (void)snprintf(address, sizeof address, "%.*s", (int)strcspn(range, "/"), range);
    net = inet_pton(AF_INET, address, &parsed) == 1 ? ntohl(parsed.s_addr) : 0;
    if (net == n->pod_net) {
        return;
    }
    n->pod_net = net;
    memset(n->used, 0, sizeof n->used);
    LIST_FOREACH(it, &n->pods)
    {
        node_mark_address(n, list_entry(it, struct hollow_pod, of_node)->address);
    }
}

/* Reports again until what is allocatable follows. */
static void node_set_extended(struct node *n, yyjson_val *status)
{
    struct buf members;

    buf_init(&members);
    node_write_extended(status, &members);
    buf_append_u8(&members, 0);
    kvs_free(n->extended);
    n->extended =
        !members.failed && members.len > 1 ? kvs_strdup((const char *)members.data) : NULL;
    buf_fini(&members);
    if (n->extended != NULL) {
        calls_queue(&n->hollow->calls, QUEUE_NODE, &n->report);
    }
}

/* The node controller sets Ready to Unknown when leases are late; only a report sets it back. */
static void node_restore_ready(struct node *n, yyjson_val *status)
{
    yyjson_arr_iter iter = yyjson_arr_iter_with(yyjson_obj_get(status, "conditions"));
    yyjson_val *condition;

    while ((condition = yyjson_arr_iter_next(&iter)) != NULL) {
        if (!n->stopped && yyjson_equals_str(yyjson_obj_get(condition, "type"), "Ready") &&
            !yyjson_equals_str(yyjson_obj_get(condition, "status"), "True")) {
            n->ready_ms = hollow_now_ms(n->hollow);
            calls_queue(&n->hollow->calls, QUEUE_NODE, &n->report);
        }
    }
}

static int node_on_object(void *ctx, const struct kube_reflect_object *o)
{
    const struct link *link = ctx;
    struct node *n = nodes_find(link->hollow, o->key);
    const char *uid = yyjson_get_str(yyjson_ptr_get(o->root, "/metadata/uid"));
    const char *net = yyjson_get_str(yyjson_ptr_get(o->root, "/spec/podCIDR"));

    if (n == NULL) {
        return 0;
    }
    if (uid != NULL && strcmp(uid, n->uid) != 0) {
        (void)snprintf(n->uid, sizeof n->uid, "%s", uid);
        calls_queue(&n->hollow->calls, QUEUE_NODE, &n->lease); /* it belongs to the object */
        static_show(n->hollow);                                /* so do mirror pods */
    }
    if (net != NULL) {
        node_set_pod_net(n, net);
    }
    node_set_extended(n, yyjson_obj_get(o->root, "status"));
    node_restore_ready(n, yyjson_obj_get(o->root, "status"));
    return 0;
}

static int node_on_deleted(void *ctx, const struct kube_reflect_object *o)
{
    const struct link *link = ctx;
    struct node *n = nodes_find(link->hollow, o->key);

    if (n != NULL) {
        n->uid[0] = '\0';
        n->pod_net = 0;
    }
    return 0;
}

/* Pods come after what is known of their nodes: the ranges of their addresses. */
static void node_on_loaded(void *ctx, uint64_t revision)
{
    struct link *link = ctx;

    if (link->pod_watch == NULL) {
        pods_follow(link);
        if (link->is_own) {
            link_watch_services(link, revision);
        }
    }
}

static const struct kube_reflect_ops node_ops = {
    .reset = link_ignore,
    .put = node_on_object,
    .loaded = node_on_loaded,
    .changed = node_on_object,
    .deleted = node_on_deleted,
    .progress = link_ignore_revision,
    .wake = link_ignore,
};

/* --- life ------------------------------------------------------------------------------------- */

static void node_init(struct hollow *h, struct node *n, unsigned index, uint32_t first_address)
{
    n->hollow = h;
    n->index = index;
    n->ready_ms = hollow_now_ms(h);
    n->address = first_address + index;
    if (h->options.name != NULL) {
        (void)snprintf(n->name, sizeof n->name, "%s", h->options.name);
    } else {
        (void)snprintf(n->name, sizeof n->name, "%s%02u", h->options.prefix,
                       index + h->options.first);
    }
    list_init(&n->pods);
    job_init(&n->report, node_report);
    job_init(&n->lease, node_renew);
    loop_timer_init(h->loop, &n->report_timer, node_report_due);
    loop_timer_init(h->loop, &n->lease_timer, node_lease_due);
    calls_queue(&h->calls, QUEUE_NODE, &n->report);
}

int nodes_open(struct hollow *h)
{
    struct in_addr address;

    if (inet_pton(AF_INET, h->options.address, &address) != 1) {
        return KVS_E_ADDRESS;
    }
    h->nodes = kvs_calloc(h->options.nodes, sizeof *h->nodes);
    if (h->nodes == NULL) {
        return KVS_E_NOMEM;
    }
    h->n_nodes = h->options.nodes;
    for (unsigned i = 0; i < h->n_nodes; i++) {
        node_init(h, &h->nodes[i], i, ntohl(address.s_addr));
    }
    return 0;
}

void nodes_follow(struct link *link)
{
    link_watch(link, "nodes", "metadata.name", &node_ops, &link->node_watch);
}

void nodes_close(struct hollow *h)
{
    for (size_t i = 0; i < h->n_nodes; i++) {
        node_stop(&h->nodes[i]);
        kvs_free(h->nodes[i].extended);
    }
    kvs_free(h->nodes);
}
