#include "cluster/doctor/targets.h"

#include "cluster/doctor/doctor_int.h"
#include "cluster/plan/paths.h"
#include "cluster/plan/plan.h"
#include "cluster/script/address_text.h"
#include "kube/object/meta/condition.h"
#include "kube/object/text/ip.h"

#define SYSTEM  "/api/v1/namespaces/kube-system"
#define PODS_ON "/api/v1/pods?limit=%d&fieldSelector=spec.nodeName%%3D%s,status.phase%%3D%s"

enum { PODS_PER_PEER = 10, PENDING_MAX = 250, STARTING_S = 180 };
enum { DISCARD_PORT = 9, DNS_PORT = 53, HTTPS_PORT = 443 };
enum list { LIST_POLICIES, LIST_PENDING, LIST_DNS_SERVICE, LIST_DNS_PODS, LIST_PEERS };

struct search {
    const struct doctor *doctor;
    struct api_request *lists;
    yyjson_mut_val *guarded; /* {NAMESPACE: ""} for those with a NetworkPolicy */
    struct targets targets;
    struct probe **end;
};

static void add(struct search *s, enum target_kind kind, const char *node, struct probe probe)
{
    struct target *t = scratch_alloc(sizeof *t);

    if (probe.addresses[0] != NULL && !json_has(s->doctor->explained, node)) {
        *t = (struct target){probe, kind, node};
        *s->end = &t->probe;
        s->end = &t->probe.next;
    }
}

static struct corev1_pod_items pods_of(const struct search *s, size_t list)
{
    return FIELD(JSON_AS(corev1_pod_list, s->lists[list].response.body), items);
}

static bool is_guarded(const struct search *s, struct corev1_pod pod)
{
    return !s->lists[LIST_POLICIES].response.ok ||
           kube_json_get_view(s->guarded, FIELD_TEXT(pod, metadata, namespace)) != NULL;
}

static bool is_serving(struct corev1_pod pod)
{
    return kube_condition_is_true(pod.json, "Ready") && !FIELD_IS_TRUE(pod, spec, hostNetwork) &&
           !FIELD_IS_SET(pod, metadata, deletionTimestamp);
}

/* A node has the first address of its range on the tunnel, and the second on the pods' bridge. */
static const char *address_in(const char *range, unsigned char n)
{
    char text[KUBE_IP_TEXT_MAX];
    struct kube_ip_range parsed;

    if (!kube_ip_range_parse(view_str(range), &parsed)) {
        return NULL;
    }
    parsed.ip.bytes[KUBE_IP_BYTES - 1] |= n;
    return text_of(view_make(text, kube_ip_print(&parsed.ip, text)));
}

/* Without a pod that must answer, the node's own addresses in its range stand in. */
static void
add_peer(struct search *s, const char *name, const char *range, size_t list, unsigned mtu)
{
    bool has_address = !text_is(s->doctor->host->cluster.pod_network, "routes");
    struct probe probe = {.kind = PROBE_SIZE, .port = DISCARD_PORT, .size = mtu};
    size_t n = 0;

    ITEMS_EACH(pod, pods_of(s, list)) {
        has_address = has_address || is_serving(pod);
        FIELD_EACH(ip, pod, status, podIPs) {
            const char *address = text_of(FIELD_TEXT(ip, ip));

            if (n < PROBE_ADDRESSES_MAX && is_serving(pod) && !is_guarded(s, pod) &&
                address_ranges_overlap(range, address)) {
                probe.addresses[n++] = address;
            }
        }
    }
    if (n == 0 && has_address) {
        probe.addresses[0] = address_in(range, 0);
        probe.addresses[1] = address_in(range, 1);
    }
    add(s, TARGET_SIZE, name, probe); /* first, since nobody waits for an unanswered ping */
    probe.kind = PROBE_REACH;
    add(s, TARGET_PEER, name, probe);
}

/* NULL while it may still be starting. */
static const char *dns_pod_problem(struct corev1_pod pod)
{
    struct corev1_pod_condition ready =
        JSON_AS(corev1_pod_condition, kube_condition_find(pod.json, "Ready"));
    const char *name = text_of(FIELD_TEXT(pod, metadata, name));

    FIELD_EACH(container, pod, status, containerStatuses) {
        const char *reason = text_of(FIELD_TEXT(container, state, waiting, reason));

        if (strstr(reason, "BackOff") != NULL || strstr(reason, "Err") != NULL) {
            return textf("the pod %s is in the state %s", name, reason);
        }
    }
    return doctor_age_s(ready.json != NULL ? FIELD(ready, lastTransitionTime)
                                           : FIELD(pod, metadata, creationTimestamp)) > STARTING_S
               ? textf("the pod %s has not been ready for minutes", name)
               : NULL;
}

/* Whether a policy isolates all pods of kube-system, and none admits anything. */
static bool system_is_closed(const struct search *s)
{
    bool is_closed = false;

    FIELD_EACH(policy,
               JSON_AS(networkingv1_network_policy_list, s->lists[LIST_POLICIES].response.body),
               items) {
        if (!field_is(FIELD(policy, metadata, namespace), "kube-system")) {
            continue;
        }
        if (yyjson_mut_arr_size(FIELD(policy, spec, ingress).json) > 0) {
            return false;
        }
        is_closed = is_closed || (yyjson_mut_obj_size(FIELD(policy, spec, podSelector).json) == 0 &&
                                  json_has(FIELD(policy, spec, policyTypes).json, "Ingress"));
    }
    return is_closed;
}

static void add_dns(struct search *s)
{
    yyjson_mut_val *services = s->lists[LIST_DNS_SERVICE].response.body;
    struct corev1_service service = JSON_AS(
        corev1_service,
        yyjson_mut_arr_get_first(FIELD(JSON_AS(corev1_service_list, services), items).json));
    const char *domain = s->doctor->host->cluster.domain;
    struct probe probe = {
        .kind = PROBE_DNS, .port = DNS_PORT, .query = textf("kubernetes.default.svc.%s", domain)};
    const char *problem = doctor_age_s(FIELD(service, metadata, creationTimestamp)) > STARTING_S
                              ? "it has no pod"
                              : NULL;

    ITEMS_EACH(pod, pods_of(s, LIST_DNS_PODS)) {
        problem = dns_pod_problem(pod);
        if (!is_serving(pod)) {
            continue;
        }
        if (is_guarded(s, pod)) {
            json_push(s->targets.notes, "DNS was not tried: kube-system has a NetworkPolicy.");
            s->targets.is_dns_closed = system_is_closed(s);
            return;
        }
        FIELD_EACH(ip, pod, status, podIPs) {
            probe.addresses[0] = text_of(FIELD_TEXT(ip, ip));
            add(s, TARGET_DNS, text_of(FIELD_TEXT(pod, spec, nodeName)), probe);
        }
    }
    if (service.json == NULL || probe.addresses[0] == NULL) {
        s->targets.dns_problem = service.json == NULL ? "its service was deleted" : problem;
        json_push(s->targets.notes, "DNS was not tried: the add-on is not ready.");
        return;
    }
    FIELD_EACH(ip, service, spec, clusterIPs) {
        probe.addresses[0] = text_of(field_text(ip));
        probe.kind = PROBE_DNS;
        add(s, TARGET_DNS_SERVICE, "", probe);
        probe.kind = PROBE_CONNECT;
        add(s, TARGET_DNS_SERVICE, "", probe);
    }
}

static void add_api(struct search *s)
{
    const struct doctor *d = s->doctor;
    struct probe probe = {.kind = PROBE_CONNECT, .port = components[COMPONENT_APISERVER].port};

    for (size_t i = 0; i < d->n_servers; i++) {
        probe.addresses[0] = d->servers[i].api.ok ? d->servers[i].address : NULL;
        add(s, TARGET_API, d->servers[i].name, probe);
    }
    probe.addresses[0] = plan_service_address(d->host->cluster.service_cidr, 1);
    probe.port = HTTPS_PORT;
    add(s, TARGET_SERVICE, "", probe);
}

static void read_lists(struct search *s)
{
    const struct doctor *d = s->doctor;
    struct api *as_proxy = d->host->is_server ? NULL : api_open(HOST_PROXY_CONF, NULL);
    size_t n = LIST_PEERS;

    s->lists = scratch_alloc((n + yyjson_mut_arr_size(d->peers.json)) * sizeof *s->lists);
    s->lists[LIST_POLICIES].path = "/apis/networking.k8s.io/v1/networkpolicies";
    s->lists[LIST_PENDING].path = textf(PODS_ON, PENDING_MAX, d->host->name, "Pending");
    s->lists[LIST_DNS_SERVICE].path = SYSTEM "/services?fieldSelector=metadata.name%3Dkube-dns";
    s->lists[LIST_DNS_PODS].path = SYSTEM "/pods?labelSelector=k8s-app%3Dkube-dns";
    ITEMS_EACH(node, d->peers) {
        s->lists[n++].path = textf(PODS_ON, PODS_PER_PEER, doctor_node_name(node), "Running");
    }
    /* A node may not list the pods of others. */
    api_get_all(as_proxy != NULL ? as_proxy : d->api, s->lists, n, d->patience_ms);
    api_close(as_proxy);
    FIELD_EACH(policy,
               JSON_AS(networkingv1_network_policy_list, s->lists[LIST_POLICIES].response.body),
               items) {
        json_set_str(s->guarded, text_of(FIELD_TEXT(policy, metadata, namespace)), "");
    }
}

/* kube-proxy blocks all unknown addresses of a node while an isolated pod there has none yet. */
static bool blocks_strangers(const struct search *s)
{
    ITEMS_EACH(pod, pods_of(s, LIST_PENDING)) {
        if (is_guarded(s, pod) && !FIELD_IS_SET(pod, status, podIP)) {
            return true;
        }
    }
    return false;
}

struct targets targets_find(const struct doctor *d, unsigned mtu)
{
    struct search s = {.doctor = d, .guarded = jsonf("{}"), .targets.notes = jsonf("[]")};
    size_t list = LIST_PEERS;

    s.end = &s.targets.first;
    read_lists(&s);
    s.targets.is_from_machine = mtu == 0 || blocks_strangers(&s);
    add_api(&s);
    if (mtu == 0) { /* other plugins have policies and address ranges of their own */
        json_push(s.targets.notes,
                  "Pods and DNS were not tried: the pod network is not Keelson's.");
        return s.targets;
    }
    ITEMS_EACH(node, d->peers) {
        FIELD_EACH(range, node, spec, podCIDRs) {
            add_peer(&s, doctor_node_name(node), text_of(field_text(range)), list, mtu);
        }
        list++;
    }
    if (plan_has_addon(d->host->cluster.addons, "dns") && s.lists[LIST_DNS_SERVICE].response.ok &&
        s.lists[LIST_DNS_PODS].response.ok) {
        add_dns(&s);
    }
    return s.targets;
}
