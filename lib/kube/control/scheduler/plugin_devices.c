/* DynamicResources: a pod goes where its ResourceClaims are allocated, or can be. */
#include "base/must.h"
#include "kube/control/scheduler/devices_int.h"
#include "kube/control/scheduler/plugin.h"

enum {
    POD_STEPS_MAX = 10000000, /* over all nodes; after that, each gets only ... */
    LATE_NODE_STEPS_MAX = 2000,
    FIRST_CHOICE_SCORE = 8,
};

/* --- the claims of a pod ---------------------------------------------------------------------- */

bool sched_pod_needs_devices(yyjson_mut_val *pod)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");

    return !kube_json_is_empty(kube_json_get(spec, "resourceClaims")) &&
           kube_json_is(spec, "nodeName", "");
}

/* Several entries may name the same claim. */
static void
class_add(struct sched_class *class, struct kube_keymap *seen, struct sched_device_claim claim)
{
    if (kube_keymap_get(seen, claim.key) != NULL) {
        return;
    }
    class->device_claims[class->n_device_claims++] = claim;
    must(sched_keep(seen, claim.key, class));
}

void sched_class_read_devices(struct sched *s, yyjson_mut_val *pod, struct sched_class *class)
{
    yyjson_mut_val *entries = kube_json_get(kube_json_get(pod, "spec"), "resourceClaims");
    struct kube_keymap seen;
    struct kvs_view name;

    if (class->profile == NULL ||
        (class->profile->filters.bits & 1U << SCHED_PLUGIN_DEVICES) == 0 ||
        !kube_gates_is_on(s->gates, KUBE_GATE_DynamicResourceAllocation)) {
        return;
    }
    device_asks_read(s, kube_json_get(pod, "spec"), class);
    if (!sched_pod_needs_devices(pod)) {
        return;
    }
    s->wants_devices = true;
    class->device_claims =
        arena_calloc(&class->arena, yyjson_mut_arr_size(entries), sizeof *class->device_claims);
    kube_keymap_init(&seen);
    JSON_EACH(entry, entries) {
        class->gated = class->gated || !kube_claim_name_of(pod, entry, &name);
        if (!class->gated && name.len > 0) {
            struct kvs_view key = arena_printf(
                &class->arena, "%.*s/%.*s", PRINT_VIEW(kube_meta_namespace(pod)), PRINT_VIEW(name));

            class_add(
                class, &seen,
                (struct sched_device_claim){key, kube_json_is(entry, "resourceClaimName", "")});
        }
    }
    kube_keymap_fini(&seen);
}

static bool claim_is_ready(struct device_object *claim, const struct sched_pod *pod, bool is_owned)
{
    if (claim == NULL || claim->is_draft || kube_meta_is_deleting(claim->doc->root)) {
        return false;
    }
    claim->is_in_the_way = false;
    return !is_owned ||
           view_equal(kube_json_get_str(kube_meta_controller(claim->doc->root), "uid"), pod->uid);
}

bool sched_devices_are_ready(const struct sched *s, const struct sched_pod *pod)
{
    struct device_object *extended = device_extended_claim(s, pod);

    for (size_t i = 0; i < pod->class->n_device_claims; i++) {
        if (s->devices == NULL || device_claim_at(s, pod->class, i) == extended ||
            !claim_is_ready(device_claim_at(s, pod->class, i), pod,
                            pod->class->device_claims[i].from_template)) {
            return false;
        }
    }
    return extended == NULL || claim_is_ready(extended, pod, true);
}

bool sched_devices_set_apart(const struct sched *s, const struct sched_pod *pod)
{
    return device_extended_claim(s, pod) != NULL;
}

/* --- before any node -------------------------------------------------------------------------- */

static void option_check(struct sched *s,
                         const struct device_object *claim,
                         yyjson_mut_val *request,
                         yyjson_mut_val *option,
                         sched_verdict *verdict)
{
    struct kvs_view class = kube_json_get_str(option, "deviceClassName");
    struct kvs_view name = kube_json_get_str(request, "name");
    struct kvs_view sub = kube_json_get_str(option, "name");

    if (*verdict != SCHED_FITS) {
        return;
    }
    if (sub.len > 0 && !kube_gates_is_on(s->gates, KUBE_GATE_DRAPrioritizedList)) {
        must(sched_verdict_say(s, SCHED_PLUGIN_DEVICES, verdict,
                               "resource claim %.*s, request %.*s: has subrequests, but the "
                               "DRAPrioritizedList feature is disabled",
                               PRINT_VIEW(claim->key), PRINT_VIEW(name)));
        return;
    }
    if (kube_keymap_get(&s->devices->classes, class) != NULL) {
        return;
    }
    must(sched_verdict_say(s, SCHED_PLUGIN_DEVICES, verdict,
                           "request %.*s%s%.*s: device class %.*s does not exist", PRINT_VIEW(name),
                           sub.len > 0 ? "/" : "", PRINT_VIEW(sub), PRINT_VIEW(class)));
}

static void claim_check(struct sched *s, const struct device_object *claim, sched_verdict *verdict)
{
    JSON_EACH(request, kube_claim_requests(claim->doc->root)) {
        yyjson_mut_val *subs = kube_json_get(request, "firstAvailable");

        JSON_EACH(sub, subs) {
            option_check(s, claim, request, sub, verdict);
        }
        if (kube_json_is_empty(subs)) {
            option_check(s, claim, request, kube_json_get(request, "exactly"), verdict);
        }
    }
}

static int devices_begin(struct sched_cycle *c, sched_verdict *ret_verdict, bool *ret_idle)
{
    c->extended_claim = device_extended_claim(c->sched, c->pod);
    c->uses_devices = device_cycle_claim(c, 0) != NULL || device_has_provider(c->sched, c->class);
    *ret_idle = !c->uses_devices;
    for (size_t i = 0; device_cycle_claim(c, i) != NULL; i++) {
        const struct device_object *claim = device_cycle_claim(c, i);
        yyjson_mut_val *users = kube_claim_users(claim->doc->root);

        if (device_allocation(claim) == NULL) {
            claim_check(c->sched, claim, ret_verdict);
        } else if (yyjson_mut_arr_size(users) >= KUBE_CLAIM_USERS_MAX &&
                   kube_claim_find(users, "uid", c->pod->uid) == NULL) {
            must(sched_verdict_say(c->sched, SCHED_PLUGIN_DEVICES, ret_verdict,
                                   "resourceclaim in use"));
            return 0;
        }
    }
    return 0;
}

/* --- one node --------------------------------------------------------------------------------- */

static void score_keep(const struct device_search *x)
{
    struct tally *scores = &x->sched->devices->scores;
    int64_t change = -tally_get(scores, x->node->slot);

    for (uint32_t i = 0; i < x->requests.count; i++) {
        const struct device_request *r = x->requests.at[i];

        if (r->chosen->name.len > r->name.len) {
            change += FIRST_CHOICE_SCORE - (r->chosen - r->options);
        }
    }
    if (change != 0) {
        must(tally_add(scores, x->node->slot, change));
    }
}

static const char *why_not(const struct device_search *x)
{
    if (x->steps > x->steps_max) {
        return "timed out trying to allocate devices";
    }
    return x->unusable != NULL && x->unusable->is_invalid
               ? "invalid resource pools were encountered"
               : "cannot allocate all claims";
}

static int
claims_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    struct sched *s = c->sched;
    struct device_search x;
    bool reaches = true;

    for (size_t i = 0; device_cycle_claim(c, i) != NULL; i++) {
        struct device_object *claim = device_cycle_claim(c, i);

        if (!device_claim_reaches(claim, n) ||
            device_binding_of(s, c->class->profile, claim) >= DEVICE_FAILED) {
            claim->is_in_the_way = true;
            reaches = false;
        }
    }
    if (!reaches || s->question.failure.len > 0) {
        must(sched_verdict_say(s, SCHED_PLUGIN_DEVICES, ret_verdict,
                               "resourceclaim not available on the node"));
        return 0;
    }
    device_search(c, n,
                  c->device_steps < POD_STEPS_MAX ? c->class->profile->device_steps_max
                                                  : LATE_NODE_STEPS_MAX,
                  &x);
    c->device_steps += x.steps;
    if (x.err == KVS_E_INVALID) { /* fails the whole attempt */
        buf_printf(&s->question.failure, "running \"DynamicResources\" filter plugin: %.*s",
                   PRINT_VIEW(buf_view(&x.why)));
    }
    if (x.found) {
        score_keep(&x);
    } else {
        must(sched_verdict_say(s, SCHED_PLUGIN_DEVICES, ret_verdict, "%s", why_not(&x)));
    }
    device_search_fini(&x);
    return x.err == KVS_E_NOMEM ? x.err : 0;
}

static int
devices_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    struct device_object *earlier = c->extended_claim;
    struct device_draft draft;
    int err = device_draft_init(&draft, c, n);

    if (err == 0 && earlier != NULL &&
        (draft.status == NULL ||
         !device_draft_matches(draft.claim.doc->root, earlier->doc->root))) {
        must(sched_verdict_say(c->sched, SCHED_PLUGIN_DEVICES, ret_verdict,
                               "cannot schedule extended resource claim"));
    } else if (err == 0) {
        c->extended_claim = earlier == NULL && draft.status != NULL ? &draft.claim : earlier;
        err = claims_filter(c, n, ret_verdict);
        c->extended_claim = earlier;
    }
    device_draft_fini(&draft);
    return err;
}

/* Since 1.35, nodes that satisfy an earlier entry of a prioritized list are preferred. */
static int devices_rank(struct sched_cycle *c, bool *ret_idle)
{
    *ret_idle = c->class->n_device_claims == 0 || kube_gates_minor(c->sched->gates) < 35;
    return 0;
}

static int64_t devices_score(const struct sched_cycle *c, const struct sched_node *n)
{
    return tally_get(&c->sched->devices->scores, n->slot);
}

const struct sched_plugin sched_plugin_devices = {
    .normalize = SCHED_MOST,
    .begin = devices_begin,
    .filter = devices_filter,
    .rank = devices_rank,
    .score = devices_score,
};
