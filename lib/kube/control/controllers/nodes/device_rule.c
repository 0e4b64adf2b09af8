/* Evicts pods for one DeviceTaintRule, and reports that in its condition EvictionInProgress. For
 * the effect None, the condition says what NoExecute would do. */
#include "base/alloc.h"
#include "base/must.h"
#include "kube/control/controllers/condition.h"
#include "kube/control/controllers/nodes/device_eviction_int.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/text_id.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/resource_claims.h"
#include "kube/object/pod/taint_rule.h"

#define IN_PROGRESS "EvictionInProgress"

struct rule_memory {
    uint64_t uid;
    struct map deleted; /* the pods whose deletion has been ordered, by uid */
};

struct rule {
    struct control_sync *s;
    struct resourcev1_device_taint_rule object;
    struct rule_memory *memory;
    yyjson_mut_val *taint; /* with the effect NoExecute */
    bool evicts;
    struct map pending; /* pods by uid; the value is the rule once the pod's eviction is ordered */
    struct kvs_view namespace; /* of the last pending pod */
    size_t n_namespaces;
    size_t n_allocated;
    size_t n_evicted;
};

static void memory_free(struct rule_memory *memory)
{
    if (memory != NULL) {
        map_fini(&memory->deleted);
        kvs_free(memory);
    }
}

void eviction_forget_rules(struct map *rules)
{
    struct rule_memory *memory;
    size_t at = 0;

    while ((memory = map_next(rules, &at)) != NULL) {
        memory_free(memory);
    }
    map_fini(rules);
}

/* --- pods and devices ------------------------------------------------------------------------- */

/* A pod is visited once for each of its claims. */
static void visit_pod(struct rule *r, yyjson_mut_val *pod, bool is_due)
{
    uint64_t uid = text_id(kube_meta_uid(pod));
    void *seen = map_remove(&r->pending, uid);
    bool was_deleted = map_get(&r->memory->deleted, uid) != NULL;

    r->n_evicted -= seen == NULL && was_deleted;
    r->n_namespaces += !view_equal(r->namespace, kube_meta_namespace(pod));
    r->namespace = kube_meta_namespace(pod);
    if (is_due && seen != r && eviction_evict(r->s, pod) && !was_deleted) {
        must(map_put(&r->memory->deleted, uid, r->memory));
    }
    must(map_put(&r->pending, uid, is_due || seen == r ? (void *)r : (void *)pod));
}

static void visit_claim(struct rule *r, const struct kube_item *item)
{
    struct resourcev1_resource_claim claim =
        JSON_AS(resourcev1_resource_claim, control_read(r->s, item));
    int64_t due_s = NEVER;

    FIELD_EACH(result, claim, status, allocation, devices, results) {
        if (kube_taint_rule_selects(r->object, FIELD_TEXT(result, driver), FIELD_TEXT(result, pool),
                                    FIELD_TEXT(result, device))) {
            due_s = earlier(due_s, eviction_due_s(r->taint, FIELD(result, tolerations).json));
            r->n_allocated++;
        }
    }
    JSON_EACH(user, kube_claim_users(claim.json)) {
        yyjson_mut_val *pod = due_s == NEVER ? NULL : eviction_pod_of(r->s, item, user);

        if (pod != NULL) {
            visit_pod(r, pod, r->evicts && eviction_is_due(r->s, due_s));
        }
    }
}

static void visit_claims(struct rule *r)
{
    const struct control_filter all = {.field = NULL};
    struct kvs_view pool = FIELD_TEXT(r->object, spec, deviceSelector, pool);
    struct kube_item **claims;
    size_t n = control_find(r->s, "resourceclaims", &all, &claims);

    r->taint = kube_json_copy(r->s->edit.doc, FIELD(r->object, spec, taint).json);
    edit_text(&r->s->edit, r->taint, "effect", VIEW_LITERAL("NoExecute"));
    for (size_t i = 0; i < n; i++) {
        if (pool.len == 0 || item_mentions(claims[i], pool)) {
            visit_claim(r, claims[i]);
        }
    }
}

static size_t count_published(const struct rule *r)
{
    const struct control_filter all = {.field = NULL};
    struct kube_item **slices;
    size_t n = control_find(r->s, "resourceslices", &all, &slices);
    size_t total = 0;

    for (size_t i = 0; i < n; i++) {
        struct resourcev1_resource_slice_spec spec =
            FIELD(JSON_AS(resourcev1_resource_slice, control_read(r->s, slices[i])), spec);
        size_t selected = 0;

        FIELD_EACH(device, spec, devices) {
            selected +=
                kube_taint_rule_selects(r->object, FIELD_TEXT(spec, driver),
                                        FIELD_TEXT(spec, pool, name), FIELD_TEXT(device, name));
        }
        total += selected > 0 && !eviction_is_outdated(r->s, spec.json) ? selected : 0;
    }
    return total;
}

/* --- the condition ---------------------------------------------------------------------------- */

static void say(struct buf *to, size_t n, const char *one, const char *many, const char *rest)
{
    buf_printf(to, "%s%zu %s%s", to->len > 0 ? " " : "", n, n == 1 ? one : many, rest);
}

/* Returns the reason. */
static const char *describe(const struct rule *r, struct buf *to)
{
    if (field_is(FIELD(r->object, spec, taint, effect), "None")) {
        say(to, count_published(r), "published device", "published devices", " selected.");
        say(to, r->n_allocated, "allocated device", "allocated devices", " selected.");
        say(to, r->pending.count, "pod", "pods", " would be evicted in");
        say(to, r->n_namespaces, "namespace", "different namespaces",
            " if the effect was NoExecute. This information will not be updated again. "
            "Recreate the DeviceTaintRule to trigger an update.");
        return "NoEffect";
    }
    if (!r->evicts) {
        buf_append_str(to, "Eviction only happens for the NoExecute effect.");
        return "OtherEffect";
    }
    if (r->pending.count == 0) {
        return r->n_evicted > 0 ? "Completed" : "NotStarted";
    }
    say(to, r->pending.count, "pod needs", "pods need", " to be evicted in");
    say(to, r->n_namespaces, "namespace", "different namespaces", ".");
    return "PodsPendingEviction";
}

static void write_status(const struct rule *r)
{
    struct kube_edit *e = &r->s->edit;
    yyjson_mut_val *status = edit_new(e);
    BUF(message);
    struct condition c = {.type = IN_PROGRESS,
                          .status = r->evicts && r->pending.count > 0 ? "True" : "False",
                          .reason = describe(r, &message)};

    if (r->n_evicted > 0) {
        say(&message, r->n_evicted, "pod", "pods", " evicted since starting the controller.");
    }
    c.message = message.len > 0 ? buf_view(&message) : VIEW_LITERAL("");
    edit_copy(e, status, "conditions", FIELD(r->object, status, conditions).json);
    condition_put(r->s, status, &c);
    edit_count(e, condition_find(status, IN_PROGRESS), "observedGeneration",
               kube_meta_generation(r->object.json));
    (void)status_update(r->s, EVICTION_RULES, r->object.json, status);
}

void eviction_sync_rule(struct control_sync *s, struct map *rules, struct kvs_view name)
{
    struct rule r = {.s = s,
                     .object.json = control_get(s, EVICTION_RULES, VIEW_LITERAL(""), name),
                     .memory = map_get(rules, text_id(name))};
    yyjson_mut_val *reported = condition_find(FIELD(r.object, status).json, IN_PROGRESS);
    uint64_t uid = text_id(kube_meta_uid(r.object.json));

    if (r.memory != NULL && r.memory->uid != uid) {
        memory_free(map_remove(rules, text_id(name)));
        r.memory = NULL;
    }
    r.evicts = field_is(FIELD(r.object, spec, taint, effect), "NoExecute");
    if (r.object.json == NULL ||
        (!r.evicts && kube_json_get_int(reported, "observedGeneration", -1) ==
                          kube_meta_generation(r.object.json))) {
        return;
    }
    if (r.memory == NULL) {
        r.memory = kvs_calloc(1, sizeof *r.memory);
        r.memory->uid = uid;
        must(map_put(rules, text_id(name), r.memory));
    }
    r.n_evicted = r.memory->deleted.count;
    visit_claims(&r);
    write_status(&r);
    map_fini(&r.pending);
}
