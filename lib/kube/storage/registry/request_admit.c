/* Admission within a request: the chain of kube/access/admission around the rules, and the keys
 * that have to be written with the object: addresses that a service takes and gives back, quotas
 * that are charged. All go into one transaction, so there is nothing to undo and nothing that
 * leaks.
 *
 *   decode -> request_admit (mutate, choose addresses) -> rules -> request_charge -> write
 *                ^                                                                     |
 *                `---- an address is taken, a quota has changed: caches catch up ------' */
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/access/admission/config.h"
#include "kube/access/admission/ip_address.h"
#include "kube/access/admission/quota.h"
#include "kube/object/managed/managed_fields.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/registry_int.h"

/* So often an address is left to chance; after that it is looked up what is free. */
enum { CHANCES = 3, PARTS_TRIES_MAX = 1000 };
enum { IPS_MAX = 4 }; /* that one request takes and releases */

/* --- the chain -------------------------------------------------------------------------------- */

static void admit_prepare(struct kube_request *q,
                          enum kube_operation operation,
                          yyjson_mut_val *object,
                          yyjson_mut_val *old)
{
    struct kube_registry *r = q->registry;

    q->admission = (struct kube_admission){.operation = operation,
                                           .route = q->route,
                                           .gates = &r->gates,
                                           .plugins = kube_registry_plugins(r),
                                           .config = r->admission,
                                           .caches = r->by_resource,
                                           .user = q->user,
                                           .doc = q->doc,
                                           .arena = q->arena,
                                           .object = object,
                                           .old = old,
                                           .rng = q->batch.is_running ? &q->pace.rng : &r->rng,
                                           .status = &q->status,
                                           .warnings = &q->warnings};
    q->plan = (struct kube_address_plan){0};
    q->n_parts = 0;
}

/* A refusal that rests on caches which may be behind is not said before they are up to date, nor
 * before controllers have had their time. */
static int admit_judge(struct kube_request *q, int err)
{
    if (err != KVS_E_INVALID || !q->admission.stale || (q->is_fresh && !request_await(q))) {
        return err;
    }
    kube_status_fini(&q->status);
    kube_status_init(&q->status);
    return q->is_fresh ? REQUEST_WAITING : REQUEST_REFRESH;
}

/* A second try may start to wait for a controller. Admitting a namespace views packed pods. */
bool request_admit_is_pure(const struct kube_request *q)
{
    return !q->is_fresh && q->route->resource->id != KUBE_RES_NAMESPACE;
}

/* Requests take turns to charge a quota, and IPAddresses use the registry's random numbers. */
bool request_charge_is_pure(const struct kube_request *q)
{
    return request_admit_is_pure(q) && q->route->resource->id != KUBE_RES_SERVICE &&
           !kube_quota_may_charge(&q->admission);
}

int request_admit(struct kube_request *q, yyjson_mut_val *old)
{
    int err;

    admit_prepare(q, old == NULL ? KUBE_OPERATION_CREATE : KUBE_OPERATION_UPDATE, q->object, old);
    err = kube_admission_mutate(&q->admission);
    if (err == 0) {
        err = kube_addresses_plan(&q->admission, &q->registry->ranges, q->parts_lost >= CHANCES,
                                  &q->plan);
    }
    return admit_judge(q, err);
}

int request_admit_delete(struct kube_request *q, yyjson_mut_val *old)
{
    admit_prepare(q, KUBE_OPERATION_DELETE, NULL, old);
    return admit_judge(q, kube_admission_mutate(&q->admission));
}

/* --- other keys ------------------------------------------------------------------------------- */

static struct kube_store_part *part_add(struct kube_request *q, enum kube_store_op op)
{
    struct kube_store_part *part = &q->parts[q->n_parts++];

    *part = (struct kube_store_part){.op = q->dry_run ? KUBE_STORE_CHECK : op};
    return part;
}

static int part_key(struct kube_request *q, const char *below, struct kvs_view *ret_key)
{
    size_t prefix = strlen(q->registry->prefix);
    size_t len = strlen(below);
    char *text = arena_alloc(q->arena, prefix + len);

    if (text == NULL) {
        return KVS_E_NOMEM;
    }
    memcpy(text, q->registry->prefix, prefix);
    memcpy(text + prefix, below, len);
    *ret_key = view_make(text, prefix + len);
    return 0;
}

static int part_of_address(struct kube_request *q,
                           const struct kube_address *address,
                           bool taken,
                           struct kvs_view owner)
{
    struct kube_store_part *part = part_add(q, taken ? KUBE_STORE_PUT : KUBE_STORE_DELETE);
    char key[KUBE_ADDRESS_KEY_MAX];

    kube_address_key(address, key);
    part->value = owner;
    part->expected = taken ? 0 : KUBE_STORE_ANY; /* a service only has what is its own */
    return part_key(q, key, &part->key);
}

/* The IPAddress of a cluster IP. One that a server without them has left behind is replaced; the
 * plan has refused all others. */
static int part_of_ip(struct kube_request *q,
                      const struct kube_address *address,
                      bool taken,
                      struct kvs_view owner)
{
    struct kube_registry *r = q->registry;
    const struct kube_cache *cache =
        r->by_resource[kube_resource_index(kube_resource_of(KUBE_RES_IP_ADDRESS))];
    char key[KUBE_ADDRESS_KEY_MAX];
    struct kvs_view name = kube_ip_address_key(address, key);
    const struct kube_item *item = cache == NULL ? NULL : kube_cache_get(cache, name);
    bool is_foreign = item != NULL && !kube_ip_address_is_managed(item);
    struct kube_store_part *part;
    int err;

    if (address->kind == KUBE_ADDRESS_PORT || (taken ? !r->ranges.has_cidrs : is_foreign)) {
        return 0;
    }
    part = part_add(q, taken ? KUBE_STORE_PUT : KUBE_STORE_DELETE);
    part->expected = KUBE_STORE_ANY;
    err = part_key(q, key, &part->key);
    if (err != 0 || !taken) {
        return err;
    }
    part->expected = item == NULL || is_foreign ? 0 : item->revision;
    return kube_ip_address_make(address, owner, r->clock->wall_ns(r->clock->ctx), &r->rng, q->arena,
                                &part->value);
}

/* "default/web": whose address it is. */
static int address_owner(struct kube_request *q, struct kvs_view *ret_owner)
{
    yyjson_mut_val *service = q->object;
    struct buf text;
    int err;

    buf_init(&text);
    buf_append_view(&text, kube_meta_namespace(service));
    buf_append_str(&text, "/");
    buf_append_view(&text, kube_meta_name(service));
    err = text.failed ? KVS_E_NOMEM : arena_copy(q->arena, buf_view(&text), ret_owner);
    buf_fini(&text);
    return err;
}

static int parts_of_plan(struct kube_request *q)
{
    const struct kube_address_plan *plan = &q->plan;
    struct kvs_view owner = {NULL, 0};
    int err = plan->taken.n == 0 ? 0 : address_owner(q, &owner);

    for (size_t i = 0; err == 0 && i < plan->taken.n; i++) {
        err = part_of_address(q, &plan->taken.items[i], true, owner);
    }
    for (size_t i = 0; err == 0 && i < plan->released.n; i++) {
        err = part_of_address(q, &plan->released.items[i], false, view_make(NULL, 0));
    }
    for (size_t i = 0; err == 0 && i < plan->taken.n; i++) {
        err = part_of_ip(q, &plan->taken.items[i], true, owner);
    }
    for (size_t i = 0; err == 0 && i < plan->released.n; i++) {
        err = part_of_ip(q, &plan->released.items[i], false, owner);
    }
    return err;
}

/* The quota's status has been written by this server, as its managedFields say. */
static int quota_manage(struct kube_request *q, const struct kube_charge *charge)
{
    const struct kube_resource *r =
        kube_resource_find(view_str(""), view_str("v1"), view_str("resourcequotas"));
    const struct clock *clock = q->registry->clock;
    const struct kube_manager manager = {.doc = q->doc,
                                         .type = kube_kind_message(request_kind_of(r)),
                                         .name = VIEW_LITERAL("kube-apiserver"),
                                         .api_version = VIEW_LITERAL("v1"),
                                         .subresource = "status",
                                         .now_s =
                                             (int64_t)(clock->wall_ns(clock->ctx) / 1000000000),
                                         .has_status = true};
    yyjson_mut_val *old;
    int err =
        request_decode_stored(q, r, kube_item_json(charge->item), charge->item->revision, &old);

    if (err == 0) {
        err = kube_managed_update(&manager, old, charge->quota);
    }
    return err == 0 ? request_normalise(q, r, charge->quota) : err;
}

static int part_of_quota(struct kube_request *q, const struct kube_charge *charge)
{
    struct kube_store_part *part = part_add(q, KUBE_STORE_PUT);
    const struct kube_resource *r =
        kube_resource_find(view_str(""), view_str("v1"), view_str("resourcequotas"));
    int err = quota_manage(q, charge);
    struct buf text;

    if (err != 0) {
        return err;
    }
    kube_meta_remove(charge->quota, "resourceVersion");
    buf_init(&text);
    err = kube_json_write(&text, charge->quota);
    if (err == 0) {
        err = text.failed ? KVS_E_NOMEM : arena_copy(q->arena, buf_view(&text), &part->value);
    }
    buf_fini(&text);
    part->expected = charge->item->revision;
    return err != 0 ? err
                    : request_key_of(q, r, charge->item->namespace, charge->item->name, &part->key);
}

/* What is created in a namespace is written on the condition that this is what it was: once it has
 * begun to end nothing comes after, so its controller knows when it is empty. */
static int part_of_namespace(struct kube_request *q)
{
    const struct kube_cache *namespaces = q->registry->namespaces;
    const struct kube_item *item = kube_cache_get(namespaces, q->route->namespace);
    struct kube_store_part *part;

    if (item == NULL) {
        return 0; /* The plugin that minds is off. */
    }
    part = part_add(q, KUBE_STORE_CHECK);
    part->expected = item->revision;
    return request_key_of(q, namespaces->resource, view_make(NULL, 0), item->name, &part->key);
}

/* Likewise for a custom object: it would outlive its definition, and return with the next one. */
static int part_of_definition(struct kube_request *q)
{
    const struct kube_resource *r = kube_resource_of(KUBE_RES_CUSTOM_RESOURCE_DEFINITION);
    const struct kube_item *item = kube_cache_get(kube_registry_cache(q->registry, r),
                                                  view_str(q->route->resource->custom->name));
    struct kube_store_part *part;

    if (item == NULL || item->is_deleting) {
        kube_status_forbidden(&q->status, q->route->resource, kube_meta_name(q->object),
                              "create not allowed while custom resource definition is terminating");
        return KVS_E_INVALID;
    }
    part = part_add(q, KUBE_STORE_CHECK);
    part->expected = item->revision;
    return request_key_of(q, r, view_make(NULL, 0), item->name, &part->key);
}

/* The Endpoints of a Service go with it. Those that have finalizers are left to the controller,
 * which starts their deletion. After a few lost tries, the cache is no longer waited for. */
static int part_of_endpoints(struct kube_request *q)
{
    static const char finalizers[] = "\"finalizers\":[";
    const struct kube_resource *r = kube_resource_of(KUBE_RES_ENDPOINTS);
    const struct kube_cache *cache = kube_registry_cache(q->registry, r);
    const struct kube_item *item = cache == NULL ? NULL : request_cached(q, cache);
    struct kube_store_part *part;

    if (item != NULL) {
        struct kvs_view json = kube_item_json(item);

        if (memmem(json.data, json.len, finalizers, strlen(finalizers)) != NULL) {
            return 0;
        }
    }
    part = part_add(q, KUBE_STORE_DELETE);
    part->expected = q->parts_lost >= CHANCES ? KUBE_STORE_ANY : item == NULL ? 0 : item->revision;
    return request_key_of(q, r, q->route->namespace, q->route->name, &part->key);
}

/* Puts the transaction together. */
static int parts_collect(struct kube_request *q, const struct kube_charges *charges)
{
    bool is_inside = q->base_revision == 0 && q->route->namespace.len > 0;
    bool is_defined = q->base_revision == 0 && q->route->resource->custom != NULL;
    size_t n_addresses = q->plan.taken.n + q->plan.released.n;
    bool ends_service = q->gone && q->route->resource->id == KUBE_RES_SERVICE;
    size_t n = n_addresses + (n_addresses > 0 ? IPS_MAX : 0) + charges->n + is_inside + is_defined +
               ends_service;
    int err;

    q->n_parts = 0;
    if (n == 0) {
        return 0;
    }
    if (n > KUBE_STORE_PARTS_MAX) {
        kube_status_internal(&q->status, "the request affects too many quotas and addresses");
        return KVS_E_INVALID;
    }
    q->parts = arena_calloc(q->arena, n, sizeof *q->parts);
    err = q->parts == NULL ? KVS_E_NOMEM : parts_of_plan(q);
    for (size_t i = 0; err == 0 && i < charges->n; i++) {
        err = part_of_quota(q, &charges->items[i]);
    }
    if (err == 0 && ends_service) {
        err = part_of_endpoints(q);
    }
    if (err == 0 && is_defined) {
        err = part_of_definition(q);
    }
    return err == 0 && is_inside ? part_of_namespace(q) : err;
}

int request_charge(struct kube_request *q)
{
    struct kube_charges charges = {0};
    int err = kube_admission_validate(&q->admission);

    if (err == 0) {
        err = kube_quota_charge(&q->admission, &charges);
    }
    if (err != 0) {
        return admit_judge(q, err);
    }
    if (charges.n > 0 && !q->dry_run && !request_take_turn(q)) {
        return REQUEST_WAITING;
    }
    return parts_collect(q, &charges);
}

int request_admit_same(struct kube_request *q)
{
    int err = kube_admission_validate(&q->admission);

    if (err == 0) {
        return REQUEST_ANSWERED;
    }
    buf_clear(&q->json);
    return admit_judge(q, err);
}

int request_release(struct kube_request *q, yyjson_mut_val *old)
{
    const struct kube_charges none = {0};
    /* An update that removes the last finalizer is admitted like any other. */
    int err = q->route->action == KUBE_ACTION_UPDATE || q->route->action == KUBE_ACTION_PATCH
                  ? kube_admission_validate(&q->admission)
                  : 0;

    if (err != 0) {
        return admit_judge(q, err);
    }
    q->plan = (struct kube_address_plan){0};
    if (q->route->resource->id == KUBE_RES_SERVICE &&
        kube_addresses_held(q->arena, old, &q->plan.released) != 0) {
        return KVS_E_NOMEM;
    }
    return parts_collect(q, &none);
}

/* --- a lost transaction ----------------------------------------------------------------------- */

int request_check_taken(struct kube_request *q)
{
    for (size_t i = 0; i < q->plan.taken.n && i < q->n_parts; i++) {
        if (!q->parts[i].held && !q->plan.taken.items[i].chosen) {
            return kube_address_refuse(&q->admission, &q->plan.taken.items[i]);
        }
    }
    return 0;
}

int request_parts_lost(struct kube_request *q)
{
    if (++q->parts_lost >= PARTS_TRIES_MAX) {
        kube_status_modified(&q->status, q->route->resource, kube_meta_name(q->object));
        return KVS_E_INVALID;
    }
    q->is_fresh = false; /* The caches do not show yet what somebody else has written. */
    q->seen = q->write.revision;
    return REQUEST_REFRESH;
}
