/* Pods that have a node and wait for their ResourceClaims. Each claim gets the finalizer, then the
 * allocation and the pod as a user; the pod is bound when all claims are seen like that. */
#include <stdio.h>

#include "base/must.h"
#include "kube/control/scheduler/devices_int.h"
#include "kube/control/scheduler/hint.h"

struct sched_reservation {
    struct list node; /* in sched_devices.idle or .stirred */
    struct sched_pod *pod;
    uint64_t until_ms;
    char serial[24];
    struct buf pod_patch; /* until it has been written */
    bool is_patching_pod;
    size_t n;
    struct device_object *claims[]; /* NULL: deleted since */
};

static void move_to(struct list *list, struct sched_reservation *r)
{
    list_remove(&r->node);
    list_push_back(list, &r->node);
}

void device_stir(struct sched_devices *d, const struct device_object *claim, bool is_gone)
{
    for (uint32_t i = 0; i < claim->waiters.count; i++) {
        struct sched_reservation *r = claim->waiters.at[i];

        move_to(&d->stirred, r);
        for (size_t k = 0; is_gone && k < r->n; k++) {
            r->claims[k] = r->claims[k] == claim ? NULL : r->claims[k];
        }
    }
}

/* Holding an allocation invalidates the search, so all are written first. */
static int allocations_hold(struct sched_cycle *c, const struct sched_reservation *r)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *allocations = yyjson_mut_arr(e.doc);
    struct device_search x;

    device_search(c, c->pod->node, UINT64_MAX, &x); /* it has succeeded before */
    e.failed = !x.found;
    for (size_t i = 0; !e.failed && i < r->n; i++) {
        if (device_allocation(r->claims[i]) == NULL) {
            edit_push(&e, allocations, device_result(&e, &x, r->claims[i]));
        }
    }
    device_search_fini(&x);
    for (size_t i = 0; !e.failed && i < r->n; i++) {
        if (device_allocation(r->claims[i]) == NULL) {
            e.failed = device_hold(c->sched->devices, r->claims[i],
                                   yyjson_mut_arr_remove_first(allocations)) != 0;
        }
    }
    yyjson_mut_doc_free(e.doc);
    return e.failed ? KVS_E_NOMEM : 0;
}

/* The pod's status has to name the claim for its extended resources, or none. */
static void pod_patch_write(struct buf *to, const struct sched_pod *pod, yyjson_mut_val *status)
{
    buf_append_str(to, "{\"metadata\":{\"uid\":");
    kube_json_quote(to, pod->uid);
    buf_append_str(to, "},\"status\":{\"extendedResourceClaimStatus\":");
    if (status == NULL) {
        buf_append_str(to, "null");
    } else if (kube_json_write(to, status) != 0) {
        to->failed = true;
    }
    buf_append_str(to, "}}");
}

static int reservation_new(struct sched_cycle *c, const struct device_draft *draft, uint64_t now_ms)
{
    struct sched_devices *devices = c->sched->devices;
    struct sched_reservation *r =
        kvs_calloc(1, sizeof *r + (c->class->n_device_claims + 1) * sizeof(struct device_object *));
    struct device_object *claim;

    r->pod = c->pod;
    r->until_ms = now_ms + c->class->profile->device_timeout_ms;
    (void)snprintf(r->serial, sizeof r->serial, "%llu",
                   (unsigned long long)++devices->n_reservations);
    c->pod->reservation = r;
    list_push_back(&devices->stirred, &r->node);
    if (draft->status != NULL || c->pod->names_extended_claim) {
        c->pod->names_extended_claim = true;
        pod_patch_write(&r->pod_patch, c->pod, draft->status);
    }
    if (draft->status != NULL && c->extended_claim == NULL) {
        c->extended_claim = device_draft_keep(devices, &draft->claim);
    }
    while ((claim = device_cycle_claim(c, r->n)) != NULL) {
        r->claims[r->n++] = claim;
        buf_clear(&claim->refusal);
        must(pointers_add(&claim->waiters, r));
    }
    return r->pod_patch.failed ? KVS_E_NOMEM : allocations_hold(c, r);
}

int sched_devices_reserve(struct sched_cycle *c, uint64_t now_ms, struct sched_decision *d)
{
    struct device_draft draft;
    int err;

    if (!c->uses_devices && !c->pod->names_extended_claim) {
        return 0;
    }
    err = device_draft_init(&draft, c, c->pod->node);
    if (err == 0 &&
        (c->class->n_device_claims > 0 || draft.status != NULL || c->pod->names_extended_claim)) {
        d->outcome = SCHED_PREPARE;
        err = device_setup(c->sched);
        err = err != 0 ? err : reservation_new(c, &draft, now_ms);
    }
    device_draft_fini(&draft);
    return err;
}

void sched_pod_status_written(struct sched *s, struct kvs_view key, struct kvs_view version)
{
    struct sched_pod *pod = kube_keymap_get(&s->pods, key);

    if (pod != NULL && pod->reservation != NULL &&
        view_equal_str(version, pod->reservation->serial)) {
        buf_clear(&pod->reservation->pod_patch);
        move_to(&s->devices->stirred, pod->reservation);
    }
}

void sched_devices_release(struct sched *s, struct sched_pod *pod)
{
    struct sched_reservation *r = pod->reservation;

    if (r == NULL) {
        return;
    }
    for (size_t i = 0; i < r->n; i++) {
        if (r->claims[i] != NULL && r->claims[i]->is_draft) {
            device_claim_forget(s->devices, r->claims[i]);
        } else if (r->claims[i] != NULL) {
            pointers_remove(&r->claims[i]->waiters, r);
            device_let_go(s->devices, r->claims[i]);
        }
    }
    list_remove(&r->node);
    buf_fini(&r->pod_patch);
    kvs_free(r);
    pod->reservation = NULL;
}

/* --- writes ----------------------------------------------------------------------------------- */

typedef void
patch_fn(struct kube_edit *e, yyjson_mut_val *patch, const struct device_object *claim);

static void
patch_finalizer(struct kube_edit *e, yyjson_mut_val *patch, const struct device_object *claim)
{
    edit_copy(e, kube_meta_get(patch), "finalizers", kube_meta_finalizers(claim->doc->root));
    edit_append(e, kube_meta_get(patch), "finalizers",
                yyjson_mut_str(e->doc, KUBE_CLAIM_FINALIZER));
}

/* One write serves all pods that wait for the claim. */
static void
patch_users(struct kube_edit *e, yyjson_mut_val *patch, const struct device_object *claim)
{
    yyjson_mut_val *status = edit_object(e, patch, "status");
    yyjson_mut_val *users;

    edit_copy(e, status, "allocation", yyjson_mut_doc_get_root(claim->pending));
    edit_copy(e, status, "reservedFor", kube_claim_users(claim->doc->root));
    users = edit_list(e, status, "reservedFor");
    for (uint32_t i = 0;
         i < claim->waiters.count && yyjson_mut_arr_size(users) < KUBE_CLAIM_USERS_MAX; i++) {
        const struct sched_pod *pod = ((struct sched_reservation *)claim->waiters.at[i])->pod;

        if (kube_claim_find(users, "uid", pod->uid) == NULL) {
            yyjson_mut_val *user = edit_new(e);

            edit_text(e, user, "resource", VIEW_LITERAL("pods"));
            edit_text(e, user, "name", pod->name);
            edit_text(e, user, "uid", pod->uid);
            edit_push(e, users, user);
        }
    }
}

static void
patch_deallocation(struct kube_edit *e, yyjson_mut_val *patch, const struct device_object *claim)
{
    (void)claim;
    edit_put(
        e, patch, "status",
        edit_json(e, VIEW_LITERAL("{\"allocation\":null,\"reservedFor\":null,\"devices\":null}")));
}

static void
body_of_deletion(struct kube_edit *e, yyjson_mut_val *body, const struct device_object *claim)
{
    (void)claim;
    edit_copy(e, body, "preconditions", kube_meta_get(body));
    kube_json_remove(body, "metadata");
}

/* `fill` NULL: the body is the claim itself. */
static int claim_write(struct sched_devices *devices,
                       struct device_object *claim,
                       enum sched_write_kind kind,
                       patch_fn *fill,
                       struct sched_decision *d)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    struct kvs_view version = kube_meta_resource_version(claim->doc->root);
    yyjson_mut_val *body = claim->doc->root;

    if (fill != NULL) {
        body = edit_new(&e);
        edit_text(&e, edit_object(&e, body, "metadata"), "resourceVersion", version);
        fill(&e, body, claim);
    }
    buf_clear(&devices->patch);
    e.failed = e.failed || kube_json_write(&devices->patch, body) != 0;
    yyjson_mut_doc_free(e.doc);
    claim->is_writing = true;
    d->write = (struct sched_write){kind, claim->key, version, buf_view(&devices->patch)};
    return e.failed ? KVS_E_NOMEM : 0;
}

/* The next write towards a claim that is allocated and reserved. */
static int claim_write_next(struct sched_devices *devices,
                            struct device_object *claim,
                            struct sched_decision *d)
{
    if (claim->is_draft) {
        return claim_write(devices, claim, SCHED_CREATE_CLAIM, NULL, d);
    }
    if (claim->pending != NULL &&
        !kube_meta_has_finalizer(claim->doc->root, VIEW_LITERAL(KUBE_CLAIM_FINALIZER))) {
        return claim_write(devices, claim, SCHED_PATCH_CLAIM, patch_finalizer, d);
    }
    return claim_write(devices, claim, SCHED_PATCH_CLAIM_STATUS, patch_users, d);
}

/* The next write towards a claim that is deallocated, and then deleted. */
static int claim_write_back(struct sched_devices *devices,
                            struct device_object *claim,
                            struct sched_decision *d)
{
    if (claim->pending != NULL) { /* its write got no answer, and has to be settled first */
        return claim_write_next(devices, claim, d);
    }
    return device_allocation(claim) != NULL
               ? claim_write(devices, claim, SCHED_PATCH_CLAIM_STATUS, patch_deallocation, d)
               : claim_write(devices, claim, SCHED_DELETE_CLAIM, body_of_deletion, d);
}

void sched_claim_write_failed(struct sched *s,
                              struct kvs_view key,
                              struct kvs_view version,
                              bool is_certain,
                              struct kvs_view why)
{
    struct device_object *claim = kube_keymap_get(&s->devices->claims, key);

    if (claim != NULL && view_equal(version, kube_meta_resource_version(claim->doc->root))) {
        claim->is_writing = false;
        claim->may_be_written = claim->may_be_written || !is_certain;
        buf_clear(&claim->refusal);
        buf_printf(&claim->refusal, "could not be %s: %.*s",
                   claim->is_draft ? "created" : "updated", PRINT_VIEW(why));
        device_stir(s->devices, claim, false);
        /* A suspended cycle may rely on the allocation. */
        if (s->question.state == SCHED_NOT_ASKING) {
            device_let_go(s->devices, claim);
        }
    }
}

/* All its users are pods that wait in the queue. */
static bool claim_is_idle(struct sched *s, const struct device_object *claim)
{
    JSON_EACH(user, kube_claim_users(claim->doc->root)) {
        const struct sched_pod *pod = device_pod_named(s, claim, user);

        if (pod == NULL || pod->node != NULL) {
            return false;
        }
    }
    return claim->waiters.count == 0 && !claim->is_writing;
}

int sched_devices_give_up(struct sched_cycle *c, struct sched_decision *d)
{
    struct sched *s = c->sched;
    const char *text =
        c->verdict == SCHED_FITS ? "still not schedulable" : "no new claims to deallocate";
    int err = 0;

    if (!c->uses_devices || !c->class->profile->deallocates) {
        return 0;
    }
    for (size_t i = 0; device_cycle_claim(c, i) != NULL; i++) {
        struct device_object *claim = device_cycle_claim(c, i);

        if ((claim->is_in_the_way || claim == c->extended_claim) && claim_is_idle(s, claim)) {
            err = claim_write_back(s->devices, claim, d);
            text = "deallocation of ResourceClaim completed";
            break;
        }
    }
    buf_printf(&s->message, " %s%s", text, c->class->profile->preempts ? "," : "");
    return err;
}

/* --- waiting ---------------------------------------------------------------------------------- */

static size_t count_true(yyjson_mut_val *types, yyjson_mut_val *conditions)
{
    size_t n = 0;

    JSON_EACH(type, types) {
        n += kube_json_is(kube_claim_find(conditions, "type", kube_json_str(type)), "status",
                          "True");
    }
    return n;
}

enum device_binding device_binding_of(const struct sched *s,
                                      const struct sched_profile *profile,
                                      const struct device_object *claim)
{
    yyjson_mut_val *object = claim->doc->root;
    yyjson_mut_val *reports = kube_json_get(kube_json_get(object, "status"), "devices");
    bool waits = false;
    int64_t since_s;

    JSON_EACH(result, device_has_binding_conditions(s) ? kube_claim_results(object) : NULL) {
        yyjson_mut_val *conditions =
            kube_json_get(kube_claim_find_device(reports, result), "conditions");
        yyjson_mut_val *needed = kube_json_get(result, "bindingConditions");

        if (count_true(kube_json_get(result, "bindingFailureConditions"), conditions) > 0) {
            return DEVICE_FAILED;
        }
        waits = waits || count_true(needed, conditions) < yyjson_mut_arr_size(needed);
    }
    if (!waits) {
        return DEVICE_READY;
    }
    since_s = kube_json_get_time(kube_claim_allocation(object), "allocationTimestamp");
    return since_s > 0 && s->wall_s - since_s > (int64_t)(profile->device_timeout_ms / 1000)
               ? DEVICE_LATE
               : DEVICE_WAITS;
}

static bool is_reserved(const struct device_object *claim, const struct sched_pod *pod)
{
    return kube_claim_find(kube_claim_users(claim->doc->root), "uid", pod->uid) != NULL;
}

/* Why the pod cannot have the claim after all; empty if it can. */
static struct kvs_view
claim_problem(const struct sched *s, const struct device_object *claim, const struct sched_pod *pod)
{
    enum device_binding binding;

    if (claim == NULL || kube_meta_is_deleting(claim->doc->root)) {
        return VIEW_LITERAL("got deleted in the meantime");
    }
    if (device_allocation(claim) == NULL) {
        return VIEW_LITERAL("got deallocated elsewhere in the meantime");
    }
    if (!device_claim_reaches(claim, pod->node)) {
        return VIEW_LITERAL("got allocated elsewhere in the meantime");
    }
    if (!is_reserved(claim, pod) &&
        yyjson_mut_arr_size(kube_claim_users(claim->doc->root)) >= KUBE_CLAIM_USERS_MAX) {
        return VIEW_LITERAL("has too many users");
    }
    binding = device_binding_of(s, pod->class->profile, claim);
    if (binding >= DEVICE_FAILED) {
        return view_str(binding == DEVICE_FAILED ? "binding failed" : "binding timeout");
    }
    return buf_view(&claim->refusal);
}

static int reservation_fail(struct sched *s,
                            struct sched_pod *pod,
                            const struct device_object *claim,
                            struct kvs_view why,
                            uint64_t now_ms,
                            struct sched_decision *d)
{
    buf_clear(&s->message);
    buf_printf(&s->message, "running PreBind plugin \"DynamicResources\": claim %.*s %.*s",
               PRINT_VIEW(claim == NULL ? VIEW_LITERAL("of the pod") : claim->key),
               PRINT_VIEW(why));
    d->outcome = SCHED_FAILED;
    d->is_error = true;
    d->node = VIEW_LITERAL("");
    d->message = buf_view(&s->message);
    return sched_unbind(s, pod->key, pod->uid, now_ms);
}

static int reservation_advance(struct sched *s,
                               struct sched_reservation *r,
                               uint64_t now_ms,
                               struct sched_decision *d,
                               bool *ret_decided)
{
    const struct device_object *awaited = NULL;
    struct sched_pod *pod = r->pod;

    *d = sched_decision_of(s, pod);
    d->follows_prepare = true;
    d->node = pod->node->name;
    *ret_decided = true;
    for (size_t i = 0; i < r->n; i++) {
        struct device_object *claim = r->claims[i];
        struct kvs_view problem = claim_problem(s, claim, pod);

        if (claim == NULL || problem.len > 0) {
            return reservation_fail(s, pod, claim, problem, now_ms, d);
        }
        if (!is_reserved(claim, pod) && !claim->is_writing) {
            d->outcome = SCHED_PREPARE;
            return claim_write_next(s->devices, claim, d);
        }
        /* A write in flight may be a deallocation. */
        if (claim->is_writing || device_binding_of(s, pod->class->profile, claim) != DEVICE_READY) {
            awaited = claim;
        }
    }
    if (awaited != NULL && now_ms >= r->until_ms) {
        return reservation_fail(s, pod, awaited, VIEW_LITERAL("binding timeout"), now_ms, d);
    }
    if (awaited == NULL && r->pod_patch.len > 0) {
        d->outcome = SCHED_PREPARE;
        d->write = (struct sched_write){SCHED_PATCH_POD_STATUS, pod->key, view_str(r->serial),
                                        buf_view(&r->pod_patch)};
        *ret_decided = !r->is_patching_pod;
        r->is_patching_pod = true;
        move_to(&s->devices->idle, r);
        return 0;
    }
    d->outcome = SCHED_BIND;
    *ret_decided = awaited == NULL && pod->prepared == NULL; /* its volumes may take longer */
    if (awaited == NULL) {
        sched_devices_release(s, pod);
    } else {
        move_to(&s->devices->idle, r);
        s->devices->due_ms = r->until_ms < s->devices->due_ms ? r->until_ms : s->devices->due_ms;
    }
    return 0;
}

int sched_devices_next(struct sched *s,
                       uint64_t now_ms,
                       struct sched_decision *d,
                       bool *ret_decided)
{
    struct sched_devices *devices = s->devices;
    int err = 0;

    if (devices == NULL) {
        return 0;
    }
    if (now_ms >= devices->due_ms) {
        devices->due_ms = UINT64_MAX;
        list_splice_back(&devices->stirred, &devices->idle);
    }
    while (err == 0 && !*ret_decided && !list_empty(&devices->stirred)) {
        struct sched_reservation *r =
            list_entry(devices->stirred.next, struct sched_reservation, node);

        /* The controller removes a deleted pod from the claim; it must not be added again. */
        err = r->pod->deleting ? sched_unbind(s, r->pod->key, r->pod->uid, now_ms)
                               : reservation_advance(s, r, now_ms, d, ret_decided);
    }
    if (err == 0 && devices->has_freed) {
        devices->has_freed = false;
        must(sched_hint_devices(s, now_ms));
    }
    return err;
}

uint64_t sched_devices_due_ms(const struct sched *s)
{
    return s->devices == NULL ? UINT64_MAX : s->devices->due_ms;
}
