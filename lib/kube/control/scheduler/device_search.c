/* The allocator: a depth-first search for the first combination of a node's devices that satisfies
 * all requests. The problem is NP-hard, so the search counts its steps and gives up at a limit. */
#include "base/must.h"
#include "kube/control/scheduler/devices_int.h"
#include "kube/object/cel/device.h"

enum { SUITS_NOT = 1, SUITS = 2 };
enum { POD_DEVICES_MAX = 1024 }; /* bounds the recursion */

static bool step(struct device_search *x, size_t n)
{
    x->steps += n;
    return x->err == 0 && x->steps <= x->steps_max;
}

/* Starts the text of an error; the caller appends the rest. */
static struct buf *fail(struct device_search *x, const struct device_option *o)
{
    x->err = KVS_E_INVALID;
    buf_clear(&x->why);
    buf_printf(&x->why, "claim %.*s, request %.*s: ", PRINT_VIEW(o->request->claim->key),
               PRINT_VIEW(o->name));
    return &x->why;
}

static yyjson_mut_val *constraints_of(const struct device_option *o)
{
    return kube_json_get(kube_json_get(device_spec(o->request->claim), "devices"), "constraints");
}

bool device_applies(yyjson_mut_val *object, const struct device_option *o)
{
    yyjson_mut_val *names = kube_json_get(object, "requests");

    JSON_EACH(name, names) {
        if (view_equal(kube_json_str(name), o->name) ||
            view_equal(kube_json_str(name), o->request->name)) {
            return true;
        }
    }
    return kube_json_is_empty(names);
}

/* --- one device for one option ---------------------------------------------------------------- */

static void selector_explain(struct device_search *x, const struct device *d, struct kvs_view why)
{
    bool says_more =
        kube_gates_minor(x->sched->gates) >= 37 && view_starts_with(why, "CEL runtime");

    if (says_more) {
        buf_printf(&x->why, " on device %.*s/%.*s/%.*s",
                   PRINT_VIEW(kube_json_get_str(d->slice, "driver")),
                   PRINT_VIEW(kube_json_get_str(kube_json_get(d->slice, "pool"), "name")),
                   PRINT_VIEW(kube_json_get_str(d->json, "name")));
    }
    buf_printf(&x->why, ": %.*s", PRINT_VIEW(why));
    if (says_more && view_starts_with(why, "CEL runtime error: no such key:")) {
        buf_append_str(&x->why, ". consider using CEL optional chaining (.? followed by orValue()) "
                                "or guarding the check with has() for optional fields");
    }
}

static bool selectors_match(struct device_search *x,
                            yyjson_mut_val *owner,
                            const char *kind,
                            struct kvs_view name,
                            const struct device *d)
{
    bool matches = true;
    size_t i = 0;

    JSON_EACH(selector, kube_json_get(owner, "selectors")) {
        BUF(why);

        if (!matches || !step(x, 1)) {
            return false;
        }
        x->err = kube_cel_devices_match(
            x->sched->devices->cel, kube_json_get_str(kube_json_get(selector, "cel"), "expression"),
            kube_json_get_str(d->slice, "driver"), d->json, &x->steps, &matches, &why);
        if (x->err != 0) {
            buf_printf(&x->why, "%s %.*s: selector #%zu", kind, PRINT_VIEW(name), i);
            selector_explain(x, d, buf_view(&why));
        }
        i++;
    }
    return matches && x->err == 0;
}

static bool has_capacity(struct device_search *x,
                         const struct device_option *o,
                         const struct device *d,
                         bool if_unused)
{
    yyjson_mut_val *asked = kube_json_get(kube_json_get(o->json, "capacity"), "requests");
    size_t unknown = yyjson_mut_obj_size(asked);
    struct kube_quantity share;

    if (unknown == 0 && (!d->is_shareable || o->is_admin)) {
        return true;
    }
    if (unknown > d->n_capacities || !step(x, 4 * d->n_capacities)) {
        return false;
    }
    for (size_t i = 0; i < d->n_capacities; i++) {
        unknown -= kube_json_get_view(asked, d->capacities[i].name) != NULL;
        if (!device_share_of(&d->capacities[i], o->json, &share) ||
            share.nano > (if_unused ? d->capacities[i].total : d->capacities[i].left)) {
            return false;
        }
    }
    return unknown == 0;
}

static bool suits(struct device_search *x, const struct device_option *o, size_t i, bool if_unused)
{
    const struct device *d = x->candidates.at[i];

    if (o->suits[i] == 0) {
        o->suits[i] = selectors_match(x, device_spec(o->class), "class", o->class->key, d) &&
                              selectors_match(x, o->json, "claim", o->request->claim->key, d)
                          ? SUITS
                          : SUITS_NOT;
    }
    return o->suits[i] == SUITS && has_capacity(x, o, d, if_unused);
}

static bool
taint_repels(struct device_search *x, const struct device_option *o, yyjson_mut_val *json)
{
    yyjson_mut_val *tolerations = kube_json_get(o->json, "tolerations");
    struct kube_taint taint = kube_taint_read(json);

    return (taint.effect == KUBE_EFFECT_NO_SCHEDULE || taint.effect == KUBE_EFFECT_NO_EXECUTE) &&
           kube_gates_is_on(x->sched->gates, KUBE_GATE_DRADeviceTaints) &&
           (!step(x, yyjson_mut_arr_size(tolerations)) ||
            kube_tolerations_find(tolerations, &taint) == NULL);
}

static bool
is_tolerated(struct device_search *x, const struct device_option *o, const struct device *d)
{
    JSON_EACH(json, kube_json_get(d->json, "taints")) {
        if (taint_repels(x, o, json)) {
            return false;
        }
    }
    for (const struct device_taint *taint = d->rule_taints; taint != NULL; taint = taint->next) {
        if (taint_repels(x, o, taint->json)) {
            return false;
        }
    }
    return true;
}

static bool
is_free(const struct device_search *x, const struct device_option *o, const struct device *d)
{
    if (o->is_admin) {
        for (size_t i = o->request->first_pick; i < x->n_picks; i++) {
            if (x->picks[i].device == d) {
                return false;
            }
        }
        return true;
    }
    for (size_t i = 0; d->users == 0 && i < d->n_draws; i++) {
        if (d->draws[i].amount > *d->draws[i].left) {
            return false;
        }
    }
    return !d->is_taken && (d->is_shareable || d->picks == 0);
}

static yyjson_mut_val *attribute_of(const struct device *d, struct kvs_view name)
{
    yyjson_mut_val *attributes = kube_json_get(d->json, "attributes");
    yyjson_mut_val *value = kube_json_get_view(attributes, name);
    struct kvs_view domain;

    if (value == NULL && kube_claim_split(name, &domain, &name) &&
        view_equal(domain, kube_json_get_str(d->slice, "driver"))) {
        value = kube_json_get_view(attributes, name);
    }
    return value;
}

static bool meets_constraint(struct device_search *x,
                             const struct device_option *o,
                             const struct device *d,
                             unsigned index)
{
    yyjson_mut_val *constraint = yyjson_mut_arr_get(constraints_of(o), index);
    bool must_match = kube_json_get(constraint, "matchAttribute") != NULL;
    struct kvs_view name =
        kube_json_get_str(constraint, must_match ? "matchAttribute" : "distinctAttribute");
    yyjson_mut_val *value = attribute_of(d, name);

    for (size_t i = o->request->first_pick; value != NULL && i < x->n_picks; i++) {
        if ((x->picks[i].option->constraints >> index & 1) != 0 &&
            (!step(x, 2) ||
             kube_json_equal(value, attribute_of(x->picks[i].device, name)) != must_match)) {
            return false;
        }
    }
    return step(x, 2) && value != NULL;
}

/* Whether the candidate can be added to the picks. More picks never turn a no into a yes. */
static bool fits(struct device_search *x, const struct device_option *o, size_t i)
{
    const struct device *d = x->candidates.at[i];
    bool ok = is_free(x, o, d) && suits(x, o, i, false) && is_tolerated(x, o, d);

    for (uint32_t bits = o->constraints; ok && bits != 0; bits &= bits - 1) {
        ok = meets_constraint(x, o, d, (unsigned)__builtin_ctz(bits));
    }
    return ok;
}

/* The first candidate from `i` on that fits, if at least `count` do; otherwise SIZE_MAX. */
static size_t
first_of(struct device_search *x, const struct device_option *o, size_t i, size_t count)
{
    size_t first = SIZE_MAX;

    for (; count > 0 && i < x->candidates.count && step(x, 1); i++) {
        if (fits(x, o, i)) {
            first = first == SIZE_MAX ? i : first;
            count--;
        }
    }
    return count == 0 ? first : SIZE_MAX;
}

/* --- the search ------------------------------------------------------------------------------- */

static void pick_count(const struct device_pick *pick, int change)
{
    struct device *d = pick->device;
    struct kube_quantity share;

    d->picks += (unsigned)change;
    if (pick->option->is_admin) {
        return;
    }
    device_use(d, change);
    for (size_t i = 0; d->is_shareable && i < d->n_capacities; i++) {
        (void)device_share_of(&d->capacities[i], pick->option->json, &share);
        d->capacities[i].left -= change * share.nano;
    }
}

static bool solve(struct device_search *x, size_t request);

/* Picks `count` more devices for a request, from candidate `i` on, then solves the later ones. */
static bool solve_option(
    struct device_search *x, size_t request, const struct device_option *o, size_t i, size_t count)
{
    if (count == 0) {
        return solve(x, request + 1);
    }
    while ((i = first_of(x, o, i, count)) != SIZE_MAX) {
        struct device_pick *pick = &x->picks[x->n_picks++];
        bool found;

        *pick = (struct device_pick){x->candidates.at[i], o};
        pick_count(pick, 1);
        found = solve_option(x, request, o, ++i, count - 1);
        pick_count(pick, -1);
        if (found) {
            return true;
        }
        x->n_picks--;
    }
    return false;
}

static bool solve(struct device_search *x, size_t request)
{
    const struct device_request *before = request == 0 ? NULL : x->requests.at[request - 1];
    struct device_request *r;

    if (request == x->requests.count) {
        return true;
    }
    r = x->requests.at[request];
    r->first_pick = before != NULL && before->claim == r->claim ? before->first_pick : x->n_picks;
    for (r->chosen = r->options; r->chosen < r->options + r->n_options; r->chosen++) {
        size_t total = x->n_picks + r->chosen->count;

        if (r->chosen->count > 0 && total - r->first_pick <= KUBE_CLAIM_DEVICES_MAX &&
            total <= POD_DEVICES_MAX && solve_option(x, request, r->chosen, 0, r->chosen->count)) {
            return true;
        }
    }
    return false;
}

/* Rules out the common hopeless cases, which the search would take exponential time for. */
static bool is_plausible(struct device_search *x)
{
    size_t room = 0;

    for (uint32_t i = 0; i < x->candidates.count; i++) {
        const struct device *d = x->candidates.at[i];

        room += d->is_shareable ? POD_DEVICES_MAX : !d->is_taken;
    }
    for (uint32_t i = 0; i < x->requests.count; i++) {
        const struct device_request *r = x->requests.at[i];
        size_t least = SIZE_MAX;
        bool possible = false;

        for (const struct device_option *o = r->options; o < r->options + r->n_options; o++) {
            size_t count = o->is_admin ? 0 : o->count;

            possible = possible || first_of(x, o, 0, o->count) != SIZE_MAX;
            least = count < least ? count : least;
        }
        if (!possible || least > room) {
            return false;
        }
        room -= least;
    }
    return true;
}

/* --- setting up ------------------------------------------------------------------------------- */

static void pool_add(struct device_search *x, const struct device_pool *pool)
{
    for (uint32_t i = 0; x->err == 0 && i < pool->devices.count; i++) {
        struct device *d = pool->devices.at[i];

        if ((d->node.len > 0 && !view_equal(d->node, x->node->name)) ||
            (d->reach != NULL && !kube_needs_match(d->reach, &x->node->face))) {
            continue;
        }
        if (pool->is_invalid || pool->is_incomplete) {
            x->unusable = x->unusable == NULL || pool->is_invalid ? pool : x->unusable;
            return;
        }
        must(pointers_add(&x->candidates, d));
    }
}

/* "All" is a request for as many devices as there are suitable ones. Before 1.37, a device whose
 * capacity is used up does not count. */
static void option_count_all(struct device_search *x, struct device_option *o)
{
    if (x->unusable != NULL) {
        yyjson_mut_val *spec = x->unusable->spec;

        buf_printf(fail(x, o), "asks for all devices, but resource pool %.*s/%.*s is currently %s",
                   PRINT_VIEW(kube_json_get_str(spec, "driver")),
                   PRINT_VIEW(kube_json_get_str(kube_json_get(spec, "pool"), "name")),
                   x->unusable->is_invalid ? "invalid" : "being updated");
    }
    for (size_t i = 0; i < x->candidates.count && step(x, 1); i++) {
        o->count += suits(x, o, i, kube_gates_minor(x->sched->gates) >= 37);
    }
}

static void option_add(struct device_search *x,
                       struct device_request *r,
                       yyjson_mut_val *json,
                       struct kvs_view name)
{
    struct device_option *o = &r->options[r->n_options++];
    uint32_t bit = 1;

    *o = (struct device_option){.request = r, .json = json, .name = name};
    if (!step(x, 1 + x->candidates.count / 16)) {
        return;
    }
    o->class =
        kube_keymap_get(&x->sched->devices->classes, kube_json_get_str(json, "deviceClassName"));
    o->is_admin = kube_json_get_bool(json, "adminAccess");
    o->suits = arena_calloc(&x->arena, x->candidates.count, 1);
    JSON_EACH(constraint, constraints_of(o)) {
        o->constraints |= step(x, 1) && device_applies(constraint, o) ? bit : 0;
        bit <<= 1;
    }
    if (o->is_admin && !kube_gates_is_on(x->sched->gates, KUBE_GATE_DRAAdminAccess)) {
        buf_append_str(fail(x, o), "admin access is requested, but the feature is disabled");
    } else if (kube_json_get(json, "capacity") != NULL &&
               !kube_gates_is_on(x->sched->gates, KUBE_GATE_DRAConsumableCapacity)) {
        buf_append_str(fail(x, o),
                       "has capacity requests, but the DRAConsumableCapacity feature is disabled");
    } else if (kube_json_is(json, "allocationMode", "All")) {
        option_count_all(x, o);
    } else if (kube_json_is(json, "allocationMode", "ExactCount")) {
        o->count = (size_t)kube_json_get_int(json, "count", 1);
    } else {
        buf_append_str(fail(x, o), "unsupported count mode");
    }
}

/* Returns the fewest devices that satisfy it. */
static size_t
request_add(struct device_search *x, struct device_object *claim, yyjson_mut_val *json)
{
    yyjson_mut_val *subs = kube_json_get(json, "firstAvailable");
    struct device_option *options =
        arena_calloc(&x->arena, yyjson_mut_arr_size(subs) + 1, sizeof *options);
    struct device_request *r = arena_calloc(&x->arena, 1, sizeof *r);
    size_t least = INT32_MAX;

    must(pointers_add(&x->requests, r));
    *r = (struct device_request){
        .claim = claim, .name = kube_json_get_str(json, "name"), .options = options};
    JSON_EACH(sub, subs) {
        option_add(x, r, sub,
                   arena_printf(&x->arena, "%.*s/%.*s", PRINT_VIEW(r->name),
                                PRINT_VIEW(kube_json_get_str(sub, "name"))));
    }
    if (r->n_options == 0) {
        option_add(x, r, kube_json_get(json, "exactly"), r->name);
    }
    for (size_t i = 0; i < r->n_options; i++) {
        least = options[i].count < least ? options[i].count : least;
    }
    return least;
}

static void claim_add(struct device_search *x, struct device_object *claim)
{
    size_t least = 0;

    JSON_EACH(request, kube_claim_requests(claim->doc->root)) {
        least += request_add(x, claim, request);
    }
    if (x->err == 0 && least > KUBE_CLAIM_DEVICES_MAX) {
        x->err = KVS_E_INVALID;
        buf_printf(&x->why,
                   "claim %.*s: number of requested devices %zu exceeds the claim limit of %d",
                   PRINT_VIEW(claim->key), least, KUBE_CLAIM_DEVICES_MAX);
    }
}

void device_search(struct sched_cycle *c,
                   const struct sched_node *n,
                   uint64_t steps_max,
                   struct device_search *ret)
{
    struct device_search *x = ret;
    struct pointers pools = {0};

    *x = (struct device_search){.sched = c->sched, .node = n, .steps_max = steps_max};
    arena_init(&x->arena, 0);
    x->err = device_pools_of(c->sched, n, &pools);
    for (uint32_t i = 0; i < pools.count; i++) {
        pool_add(x, pools.at[i]);
    }
    pointers_fini(&pools);
    for (size_t i = 0; device_cycle_claim(c, i) != NULL && step(x, 1); i++) {
        struct device_object *claim = device_cycle_claim(c, i);

        if (device_allocation(claim) == NULL) {
            claim_add(x, claim);
        }
    }
    x->picks = arena_calloc(&x->arena, (c->class->n_device_claims + 1) * KUBE_CLAIM_DEVICES_MAX,
                            sizeof *x->picks);
    x->found = step(x, 1) && is_plausible(x) && solve(x, 0);
}

void device_search_fini(struct device_search *x)
{
    pointers_fini(&x->candidates);
    pointers_fini(&x->requests);
    arena_fini(&x->arena);
    buf_fini(&x->why);
}
