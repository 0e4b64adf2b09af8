#include "kube/node/kubelet/admission/admit.h"

#include <inttypes.h>
#include <string.h>

#include "base/attr.h"
#include "base/must.h"
#include "base/saturate.h"
#include "base/view.h"
#include "kube/node/kubelet/admission/preempt.h"
#include "kube/node/kubelet/resources/resources.h"
#include "kube/node/kubelet/admission/sysctl.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/needs.h"
#include "kube/object/pod/resource_claims.h"

enum { SYSTEM_CRITICAL = 2000000000 };

bool kubelet_is_critical(yyjson_mut_val *pod)
{
    yyjson_mut_val *annotations = kube_json_get(kube_meta_get(pod), "annotations");
    struct kvs_view source = kube_json_get_str(annotations, "kubernetes.io/config.source");

    return (source.len > 0 && !view_equal_str(source, "api")) ||
           kube_json_get_int(kube_json_get(pod, "spec"), "priority", 0) >= SYSTEM_CRITICAL;
}

/* The state of one pod's admission. */
struct admission {
    const struct kubelet_place *place;
    yyjson_mut_val *pod;
    struct arena *arena;
    struct kubelet_verdict verdict;
    struct kubelet_shortage *shortages;
    size_t n_shortages;
    struct kube_needs *needs;
};

static const char *keep(struct admission *a, const struct buf *text)
{
    return arena_strndup(a->arena, (const char *)text->data, text->len);
}

/* Only the first reason is kept. */
static void refuse(struct admission *a, const char *reason, const char *message)
{
    if (a->verdict.reason == NULL) {
        a->verdict.reason = reason;
        a->verdict.message = message;
    }
}

/* --- checks that preemption cannot fix -------------------------------------------------------- */

/* "The node had condition: [MemoryPressure]. " */
static void refuse_pressure(struct admission *a)
{
    static const char *const names[] = {"MemoryPressure", "DiskPressure", "PIDPressure"};
    const char *gap = "";
    BUF(text);

    buf_append_str(&text, "The node had condition: [");
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if ((a->place->pressures & 1U << i) != 0) {
            buf_printf(&text, "%s%s", gap, names[i]);
            gap = " ";
        }
    }
    buf_append_str(&text, "]. ");
    refuse(a, "Evicted", keep(a, &text));
}

/* Under memory pressure alone, the node still admits pods that are not BestEffort or that tolerate
 * the taint. */
static void check_pressure(struct admission *a)
{
    static const struct kube_taint taint = {
        .key = {"node.kubernetes.io/memory-pressure",
                sizeof "node.kubernetes.io/memory-pressure" - 1},
        .value = {"", 0},
        .effect = KUBE_EFFECT_NO_SCHEDULE};

    if (a->place->pressures == 0 || kubelet_is_critical(a->pod)) {
        return;
    }
    if (a->place->pressures != KUBELET_MEMORY_PRESSURE ||
        (kubelet_qos(a->pod) == KUBELET_BEST_EFFORT && !kube_needs_tolerate(a->needs, &taint))) {
        refuse_pressure(a);
    }
}

static void check_sysctls(struct admission *a)
{
    BUF(why);

    if (!kubelet_sysctls_allow(a->place->sysctls, a->pod, &why)) {
        refuse(a, "SysctlForbidden", keep(a, &why));
    }
}

static void check_system(struct admission *a)
{
    yyjson_mut_val *labels = kube_json_get(kube_meta_get(a->pod), "labels");
    yyjson_mut_val *os = kube_json_get(kube_json_get(a->pod, "spec"), "os");

    if (kube_json_get(labels, "kubernetes.io/os") != NULL &&
        !kube_json_is(labels, "kubernetes.io/os", "linux")) {
        refuse(a, "PodOSSelectorNodeLabelDoesNotMatch",
               "Failed to admit pod as the `kubernetes.io/os` label doesn't match node label");
    } else if (os != NULL && !kube_json_is(os, "name", "linux")) {
        refuse(a, "PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS");
    }
}

/* --- amounts ---------------------------------------------------------------------------------- */

static int64_t has_of(const struct admission *a, struct kvs_view resource, bool *ret_known)
{
    const struct kube_amount *own = kube_amounts_find(a->place->allocatable, resource);
    yyjson_mut_val *declared =
        kube_json_get(kube_json_get(a->place->node, "status"), "allocatable");
    struct kvs_view text = kube_json_str(kube_json_get_view(declared, resource));
    struct kube_quantity amount;

    *ret_known = own != NULL || text.len > 0;
    if (own != NULL) {
        return view_equal_str(resource, "cpu") ? kube_quantity_milli(&own->value)
                                               : kube_quantity_value(&own->value);
    }
    return text.len > 0 && kube_quantity_parse(text, &amount, NULL) == 0
               ? kube_quantity_value(&amount)
               : 0;
}

/* Extended resources that the node lacks may be cluster-level, such as licences, and are
 * skipped. */
static bool is_extended(struct kvs_view resource)
{
    static const char own[] = "kubernetes.io/";
    const char *slash = memchr(resource.data, '/', resource.len);

    return slash != NULL && memmem(resource.data, resource.len, own, sizeof own - 1) == NULL;
}

static int64_t
used_of(const struct admission *a, const struct kube_amounts *used, struct kvs_view resource)
{
    int64_t sum = 0;

    for (size_t i = 0; i < a->place->n_pods; i++) {
        sum = saturate_add(sum, kubelet_request_of(&used[i], resource));
    }
    return sum;
}

static void check_amount(struct admission *a,
                         const struct kube_amounts *used,
                         struct kvs_view resource,
                         int64_t requested)
{
    bool is_known;
    int64_t has = has_of(a, resource, &is_known);
    int64_t in_use = requested > 0 ? used_of(a, used, resource) : 0;
    int64_t left = saturate_sub(has, in_use);
    BUF(reason);
    BUF(message);

    if (requested <= 0 || requested <= left || (!is_known && is_extended(resource)) ||
        kube_claim_provides(a->pod, resource)) {
        return;
    }
    buf_printf(&reason, "OutOf%.*s", (int)resource.len, (const char *)resource.data);
    buf_printf(&message,
               "Node didn't have enough resource: %.*s, requested: %" PRId64 ", used: %" PRId64
               ", capacity: %" PRId64,
               (int)resource.len, (const char *)resource.data, requested, in_use, has);
    a->shortages[a->n_shortages++] =
        (struct kubelet_shortage){.resource = resource, .amount = saturate_sub(requested, left)};
    refuse(a, keep(a, &reason), keep(a, &message));
}

static const struct kube_amounts *requests_of_others(struct admission *a)
{
    struct kube_amounts *used = arena_calloc(a->arena, a->place->n_pods, sizeof *used);

    for (size_t i = 0; i < a->place->n_pods; i++) {
        used[i] = kube_amounts_of_pod(a->arena, a->place->pods[i], "requests", true);
    }
    return used;
}

/* Checks the standard resources first, in Kubernetes' order. */
static void check_amounts(struct admission *a)
{
    static const char *const first[] = {"pods", "cpu", "memory", "ephemeral-storage"};
    struct kube_amounts wanted = kube_amounts_of_pod(a->arena, a->pod, "requests", true);
    const struct kube_amounts *used = requests_of_others(a);

    a->shortages = arena_calloc(a->arena, wanted.n + ARRAY_LEN(first), sizeof *a->shortages);
    for (size_t i = 0; i < ARRAY_LEN(first); i++) {
        check_amount(a, used, view_str(first[i]), kubelet_request_of(&wanted, view_str(first[i])));
    }
    for (size_t i = 0; i < wanted.n; i++) {
        bool is_first = false;

        for (size_t j = 0; j < ARRAY_LEN(first); j++) {
            is_first = is_first || view_equal_str(wanted.items[i].name, first[j]);
        }
        if (!is_first && (a->place->is_device == NULL ||
                          !a->place->is_device(a->place->ctx, wanted.items[i].name))) {
            check_amount(a, used, wanted.items[i].name,
                         kubelet_request_of(&wanted, wanted.items[i].name));
        }
    }
}

/* --- ports ------------------------------------------------------------------------------------ */

static bool is_any_address(struct kvs_view address)
{
    return address.len == 0 || view_equal_str(address, "0.0.0.0") || view_equal_str(address, "::");
}

static bool ports_clash(yyjson_mut_val *a, yyjson_mut_val *b)
{
    struct kvs_view x = kube_json_get_str(a, "hostIP");
    struct kvs_view y = kube_json_get_str(b, "hostIP");
    struct kvs_view protocol = kube_json_get_str(a, "protocol");
    struct kvs_view other = kube_json_get_str(b, "protocol");
    int64_t port = kube_json_get_int(a, "hostPort", 0);

    protocol = protocol.len > 0 ? protocol : VIEW_LITERAL("TCP");
    other = other.len > 0 ? other : VIEW_LITERAL("TCP");
    return port > 0 && port == kube_json_get_int(b, "hostPort", 0) && view_equal(protocol, other) &&
           (is_any_address(x) || is_any_address(y) || view_equal(x, y));
}

typedef bool port_fn(void *ctx, yyjson_mut_val *port);

/* True if `fn` is true for any port of a regular container or sidecar. */
static bool any_port(yyjson_mut_val *pod, port_fn *fn, void *ctx)
{
    static const char *const lists[] = {"initContainers", "containers"};

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        JSON_EACH(container, kube_json_get(kube_json_get(pod, "spec"), lists[i])) {
            yyjson_mut_arr_iter ports = yyjson_mut_arr_iter_with(kube_json_get(container, "ports"));
            yyjson_mut_val *port;

            while ((i > 0 || kube_json_is(container, "restartPolicy", "Always")) &&
                   (port = yyjson_mut_arr_iter_next(&ports)) != NULL) {
                if (fn(ctx, port)) {
                    return true;
                }
            }
        }
    }
    return false;
}

static bool clashes_with(void *ctx, yyjson_mut_val *port)
{
    return ports_clash(ctx, port);
}

static bool is_taken(void *ctx, yyjson_mut_val *port)
{
    const struct kubelet_place *place = ctx;

    for (size_t i = 0; i < place->n_pods; i++) {
        if (any_port(place->pods[i], clashes_with, port)) {
            return true;
        }
    }
    return false;
}

/* --- affinity and taints ---------------------------------------------------------------------- */

static bool is_untolerated(const struct admission *a)
{
    yyjson_mut_val *spec = kube_json_get(a->place->node, "spec");

    JSON_EACH(item, kube_json_get(spec, "taints")) {
        const struct kube_taint taint = {.key = kube_json_get_str(item, "key"),
                                         .value = kube_json_get_str(item, "value"),
                                         .effect =
                                             kube_effect_parse(kube_json_get_str(item, "effect"))};

        if (taint.effect == KUBE_EFFECT_NO_EXECUTE && !kube_needs_tolerate(a->needs, &taint)) {
            return true;
        }
    }
    return false;
}

static bool is_from_file(yyjson_mut_val *pod)
{
    yyjson_mut_val *annotations = kube_json_get(kube_meta_get(pod), "annotations");
    struct kvs_view source = kube_json_get_str(annotations, "kubernetes.io/config.source");

    return source.len > 0 && !view_equal_str(source, "api");
}

static void check_match(struct admission *a)
{
    struct kvs_view wanted = kube_json_get_str(kube_json_get(a->pod, "spec"), "nodeName");
    struct kube_node_view face = {.name = view_str(a->place->name)};
    struct kube_label *labels;

    must(kube_labels_read(kube_json_get(kube_meta_get(a->place->node), "labels"), a->arena, &labels,
                          &face.n_labels));
    face.labels = labels;
    if (!kube_needs_match(a->needs, &face)) {
        refuse(a, "NodeAffinity",
               "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector");
    }
    if (wanted.len > 0 && !view_equal(wanted, face.name)) {
        refuse(a, "NodeName",
               "Predicate NodeName failed: node(s) didn't match the requested node name");
    }
    if (any_port(a->pod, is_taken, (void *)a->place)) {
        refuse(a, "NodePorts",
               "Predicate NodePorts failed: node(s) didn't have free ports for the requested pod "
               "ports");
    }
    if (!is_from_file(a->pod) && is_untolerated(a)) {
        refuse(a, "TaintToleration",
               "Predicate TaintToleration failed: node(s) had taints that the pod didn't tolerate");
    }
}

/* --- preemption for critical pods ------------------------------------------------------------- */

static void make_room(struct admission *a)
{
    BUF(why);
    int err;

    a->verdict.reason = NULL;
    a->verdict.victims = arena_calloc(a->arena, a->place->n_pods, sizeof *a->verdict.victims);
    buf_append_str(&why, "Unexpected error while attempting to recover from admission failure: ");
    err = kubelet_preempt(a->pod, a->place->pods, a->place->n_pods, a->shortages, a->n_shortages,
                          a->arena, a->verdict.victims, &a->verdict.n_victims, &why);
    if (err != 0) {
        refuse(a, "UnexpectedAdmissionError", keep(a, &why));
    }
}

/* A critical pod that lacks resources preempts others, unless another check rejects it. */
static void check_room(struct admission *a)
{
    struct kubelet_verdict short_of;

    check_amounts(a);
    short_of = a->verdict;
    if (short_of.reason != NULL && kubelet_is_critical(a->pod)) {
        a->verdict.reason = NULL;
        check_match(a);
        if (a->verdict.reason == NULL) {
            make_room(a);
        }
    } else {
        check_match(a);
    }
}

int kubelet_admit(const struct kubelet_place *place,
                  yyjson_mut_val *pod,
                  struct arena *arena,
                  struct kubelet_verdict *ret_verdict)
{
    struct admission a = {.place = place, .pod = pod, .arena = arena};
    int err = kube_needs_read(kube_json_get(pod, "spec"), &a.needs);

    if (err != 0) {
        return err;
    }
    check_pressure(&a);
    check_sysctls(&a);
    check_system(&a);
    if (a.verdict.reason == NULL) {
        check_room(&a);
    }
    kube_needs_unref(a.needs);
    *ret_verdict = a.verdict;
    return 0;
}

struct kubelet_verdict kubelet_admit_resize(const struct kubelet_place *place,
                                            yyjson_mut_val *pod,
                                            yyjson_mut_val *wanted,
                                            struct arena *arena)
{
    static const char *const names[] = {"memory", "cpu"};
    struct kube_amounts had = kube_amounts_of_pod(arena, pod, "requests", true);
    struct kube_amounts needs = kube_amounts_of_pod(arena, wanted, "requests", true);
    struct kubelet_shortage shortages[ARRAY_LEN(names)];
    struct admission a = {.place = place, .arena = arena, .shortages = shortages};
    const struct kube_amounts *used = requests_of_others(&a);

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        int64_t request = kubelet_request_of(&needs, view_str(names[i]));
        int64_t capacity = kubelet_request_of(place->allocatable, view_str(names[i]));

        if (request > capacity) {
            return (struct kubelet_verdict){
                .reason = "Infeasible",
                .message = arena_printf(arena,
                                        "Node didn't have enough capacity: %s, requested: %" PRId64
                                        ", capacity: %" PRId64,
                                        names[i], request, capacity)
                               .data};
        }
        if (request > kubelet_request_of(&had, view_str(names[i]))) {
            check_amount(&a, used, view_str(names[i]), request);
        }
    }
    a.verdict.reason = a.verdict.reason != NULL ? "Deferred" : NULL;
    return a.verdict;
}
