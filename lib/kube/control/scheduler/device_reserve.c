/* Pods that have a node and wait for their ResourceClaims. Each claim gets the finalizer, then the
 * allocation and the pod as a user; the pod is bound when all claims are seen like that. */
#include "kube/control/scheduler/devices_int.h"
#include "kube/control/scheduler/hint.h"

struct sched_reservation {
    struct list node; /* in sched_devices.idle or .stirred */
    struct sched_pod *pod;
    uint64_t until_ms;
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
    e.failed = allocations == NULL || !x.found;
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

int sched_devices_reserve(struct sched_cycle *c, uint64_t now_ms, struct sched_decision *d)
{
    size_t n = c->class->n_device_claims;
    struct sched_reservation *r;

    if (n == 0) {
        return 0;
    }
    r = kvs_calloc(1, sizeof *r + n * sizeof(struct device_object *));
    if (r == NULL) {
        return KVS_E_NOMEM;
    }
    r->pod = c->pod;
    r->until_ms = now_ms + c->class->profile->device_timeout_ms;
    c->pod->reservation = r;
    list_push_back(&c->sched->devices->stirred, &r->node);
    for (; r->n < n; r->n++) {
        r->claims[r->n] = device_claim_at(c->sched, c->class, r->n);
        buf_clear(&r->claims[r->n]->refusal);
        if (pointers_add(&r->claims[r->n]->waiters, r) != 0) {
            return KVS_E_NOMEM;
        }
    }
    d->outcome = SCHED_PREPARE;
    return allocations_hold(c, r);
}

void sched_devices_release(struct sched *s, struct sched_pod *pod)
{
    struct sched_reservation *r = pod->reservation;

    if (r == NULL) {
        return;
    }
    for (size_t i = 0; i < r->n; i++) {
        if (r->claims[i] != NULL) {
            pointers_remove(&r->claims[i]->waiters, r);
            device_let_go(s->devices, r->claims[i]);
        }
    }
    list_remove(&r->node);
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

static int claim_write(struct sched_devices *devices,
                       struct device_object *claim,
                       patch_fn *fill,
                       struct sched_decision *d)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    struct kvs_view version = kube_meta_resource_version(claim->doc->root);
    yyjson_mut_val *patch;

    if (e.doc == NULL) {
        return KVS_E_NOMEM;
    }
    patch = edit_new(&e);
    edit_text(&e, edit_object(&e, patch, "metadata"), "resourceVersion", version);
    fill(&e, patch, claim);
    buf_clear(&devices->patch);
    e.failed = e.failed || kube_json_write(&devices->patch, patch) != 0 || devices->patch.failed;
    yyjson_mut_doc_free(e.doc);
    claim->is_writing = true;
    d->write = (struct sched_claim_write){claim->key, version, buf_view(&devices->patch),
                                          fill != patch_finalizer};
    return e.failed ? KVS_E_NOMEM : 0;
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
        buf_printf(&claim->refusal, "could not be updated: %.*s", PRINT_VIEW(why));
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
    KUBE_EACH(user, kube_claim_users(claim->doc->root)) {
        const struct sched_pod *pod;

        buf_clear(&s->scratch);
        buf_printf(&s->scratch, "%.*s/%.*s", PRINT_VIEW(kube_meta_namespace(claim->doc->root)),
                   PRINT_VIEW(kube_json_get_str(user, "name")));
        pod = kube_keymap_get(&s->pods, buf_view(&s->scratch));
        if (pod == NULL || pod->node != NULL ||
            !view_equal(pod->uid, kube_json_get_str(user, "uid"))) {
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

    if (c->class->n_device_claims == 0 || !c->class->profile->deallocates) {
        return 0;
    }
    for (size_t i = 0; i < c->class->n_device_claims; i++) {
        struct device_object *claim = device_claim_at(s, c->class, i);

        if (claim->is_in_the_way && claim_is_idle(s, claim)) {
            /* An allocation whose write got no answer has to be stored before it can be removed. */
            err = claim_write(s->devices, claim,
                              claim->pending != NULL ? patch_users : patch_deallocation, d);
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

    KUBE_EACH(type, types) {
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

    KUBE_EACH(result, device_has_binding_conditions(s) ? kube_claim_results(object) : NULL) {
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
    return s->message.failed ? KVS_E_NOMEM : sched_unbind(s, pod->key, pod->uid, now_ms);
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
            bool is_protected =
                kube_meta_has_finalizer(claim->doc->root, VIEW_LITERAL(KUBE_CLAIM_FINALIZER));

            d->outcome = SCHED_PREPARE;
            return claim_write(
                s->devices, claim,
                claim->pending == NULL || is_protected ? patch_users : patch_finalizer, d);
        }
        /* A write in flight may be a deallocation. */
        if (claim->is_writing || device_binding_of(s, pod->class->profile, claim) != DEVICE_READY) {
            awaited = claim;
        }
    }
    if (awaited != NULL && now_ms >= r->until_ms) {
        return reservation_fail(s, pod, awaited, VIEW_LITERAL("binding timeout"), now_ms, d);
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
        err = sched_hint_devices(s, now_ms);
    }
    return err;
}

uint64_t sched_devices_due_ms(const struct sched *s)
{
    return s->devices == NULL ? UINT64_MAX : s->devices->due_ms;
}
