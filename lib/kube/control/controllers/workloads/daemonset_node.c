/* Which nodes a daemon set means. There may be 5,000 of them, and most of the time none has
 * changed: what was found out about a state of a node is remembered for a generation of the set. */
#include "kube/control/controllers/workloads/daemonset_int.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/cache/cache.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/workloads/node_match.h"
#include "kube/object/meta/object_meta.h"

struct daemon_verdict {
    uint64_t id; /* of a state of a node and a generation of a set; 0: free */
    bool should_run;
    bool should_stay;
};

/* The spec of the set's pods. Most syncs find all verdicts cached and never read `needs`. */
struct daemon_template {
    yyjson_mut_val *spec;
    struct kube_needs *needs; /* owned; NULL until the first use */
};

/* The toleration of the spec that is for this taint; NULL if there is none. */
static yyjson_mut_val *toleration_find(yyjson_mut_val *spec, const char *key, const char *effect)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(spec, "tolerations"));
    yyjson_mut_val *toleration;

    while ((toleration = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (kube_json_is(toleration, "key", key) && kube_json_is(toleration, "effect", effect) &&
            kube_json_is(toleration, "operator", "Exists")) {
            return toleration;
        }
    }
    return NULL;
}

void daemonset_tolerate(struct control_sync *s, yyjson_mut_val *spec)
{
    static const struct {
        const char *key;
        const char *effect;
        bool with_host_network;
    } taints[] = {
        {"node.kubernetes.io/not-ready", "NoExecute", false},
        {"node.kubernetes.io/unreachable", "NoExecute", false},
        {"node.kubernetes.io/disk-pressure", "NoSchedule", false},
        {"node.kubernetes.io/memory-pressure", "NoSchedule", false},
        {"node.kubernetes.io/pid-pressure", "NoSchedule", false},
        {"node.kubernetes.io/unschedulable", "NoSchedule", false},
        {"node.kubernetes.io/network-unavailable", "NoSchedule", true},
    };

    for (size_t i = 0; i < sizeof taints / sizeof taints[0]; i++) {
        yyjson_mut_val *toleration;

        if (taints[i].with_host_network && !kube_json_get_bool(spec, "hostNetwork")) {
            continue;
        }
        toleration = toleration_find(spec, taints[i].key, taints[i].effect);
        if (toleration != NULL) {
            kube_json_remove(toleration, "tolerationSeconds");
            continue;
        }
        toleration = edit_new(&s->edit);
        edit_text(&s->edit, toleration, "key", view_str(taints[i].key));
        edit_text(&s->edit, toleration, "operator", VIEW_LITERAL("Exists"));
        edit_text(&s->edit, toleration, "effect", view_str(taints[i].effect));
        edit_append(&s->edit, spec, "tolerations", toleration);
    }
}

/* Taints that nothing tolerates keep pods away; those that execute drive them out. */
static struct daemon_verdict
daemon_judge(struct control_sync *s, const struct kube_item *node, struct daemon_template *t)
{
    struct daemon_verdict verdict = {.should_run = false, .should_stay = false};
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *object;

    if (t->needs == NULL && kube_needs_read(t->spec, &t->needs) != 0) {
        s->edit.failed = true;
        return verdict;
    }
    if (!node_match_spec(node, t->spec, t->needs)) {
        return verdict;
    }
    verdict.should_run = true;
    verdict.should_stay = true;
    iter = yyjson_mut_arr_iter_with(node_match_taints(s, node));
    while ((object = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        const struct kube_taint taint = kube_taint_read(object);
        bool executes = taint.effect == KUBE_EFFECT_NO_EXECUTE;

        if ((executes || taint.effect == KUBE_EFFECT_NO_SCHEDULE) &&
            !kube_needs_tolerate(t->needs, &taint)) {
            verdict.should_run = false;
            verdict.should_stay = verdict.should_stay && !executes;
        }
    }
    return verdict;
}

static void daemon_memory_grow(struct daemon_memory *m, size_t n_nodes)
{
    size_t n = m->n_verdicts == 0 ? 256 : m->n_verdicts;
    struct daemon_verdict *verdicts;

    if (n_nodes <= m->n_verdicts / 4) {
        return;
    }
    while (n < 4 * n_nodes) {
        n *= 2;
    }
    verdicts = kvs_calloc(n, sizeof *verdicts);
    if (verdicts != NULL) {
        kvs_free(m->verdicts);
        m->verdicts = verdicts;
        m->n_verdicts = n;
    }
}

static uint64_t daemon_state_id(const struct daemonset *d, const struct kube_item *node)
{
    uint64_t id = pod_place(kube_meta_uid(d->object)) ^ pod_place(node->uid);

    id = (id + (uint64_t)kube_meta_generation(d->object)) * UINT64_C(0x9e3779b97f4a7c15);
    id = (id ^ node->revision) * UINT64_C(0x9e3779b97f4a7c15);
    id ^= id >> 32;
    return id == 0 ? 1 : id;
}

static void daemon_decide(struct daemonset *d, struct daemon_node *n, struct daemon_template *t)
{
    struct daemon_memory *m = d->memory;
    uint64_t id = daemon_state_id(d, n->node);
    struct daemon_verdict *known =
        m->n_verdicts == 0 ? NULL : &m->verdicts[id & (m->n_verdicts - 1)];
    struct daemon_verdict verdict;

    if (known != NULL && known->id == id) {
        verdict = *known;
    } else {
        verdict = daemon_judge(d->s, n->node, t);
        verdict.id = d->s->edit.failed ? 0 : id;
        if (known != NULL) {
            *known = verdict;
        }
    }
    n->should_run = verdict.should_run;
    n->should_stay = verdict.should_stay;
    d->n_wanted += verdict.should_run;
}

/* --- pods of nodes ---------------------------------------------------------------------------- */

static uint64_t place_of(const struct pod *pod)
{
    return pod->node.len > 0 ? pod_place(pod->node) : pod->facts.target;
}

static int place_order(const void *left, const void *right)
{
    const struct pod *a = left;
    const struct pod *b = right;
    uint64_t x = place_of(a);
    uint64_t y = place_of(b);

    if (x != y) {
        return x < y ? -1 : 1;
    }
    if (a->facts.created_s != b->facts.created_s) {
        return a->facts.created_s < b->facts.created_s ? -1 : 1;
    }
    return view_compare(a->item->name, b->item->name);
}

static void daemon_find_pods(const struct daemonset *d, struct daemon_node *n)
{
    uint64_t place = pod_place(n->node->name);
    size_t low = 0;
    size_t high = d->n_pods;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (place_of(&d->pods[middle]) < place) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    n->pods = &d->pods[low];
    while (low + n->n_pods < d->n_pods && place_of(&n->pods[n->n_pods]) == place) {
        n->n_pods++;
    }
}

bool daemonset_read_nodes(struct daemonset *d)
{
    struct control_filter all = {.field = NULL};
    struct kube_item **items = NULL;
    size_t n = control_find(d->s, "nodes", &all, &items);
    yyjson_mut_val *template = kube_json_get(d->spec, "template");
    yyjson_mut_val *spec = kube_json_copy(d->s->edit.doc, kube_json_get(template, "spec"));
    struct daemon_template t = {.spec = spec};

    d->nodes = arena_calloc(d->s->arena, n + 1, sizeof *d->nodes);
    if (spec == NULL || d->nodes == NULL) {
        d->s->edit.failed = true;
        return false;
    }
    daemonset_tolerate(d->s, spec);
    daemon_memory_grow(d->memory, n);
    if (d->n_pods > 0) {
        qsort(d->pods, d->n_pods, sizeof *d->pods, place_order);
    }
    for (size_t i = 0; i < n && !d->s->edit.failed; i++) {
        d->nodes[i].node = items[i];
        daemon_decide(d, &d->nodes[i], &t);
        daemon_find_pods(d, &d->nodes[i]);
    }
    kube_needs_unref(t.needs);
    d->n_nodes = n;
    return !d->s->edit.failed;
}
