/* The steps in which a request builds an object. At their end the object is on its way to the
 * store, or the request has its answer. */
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/codec/null_times.h"
#include "kube/object/custom/custom.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/stored.h"
#include "kube/object/json/tree.h"
#include "kube/object/kinds/convert.h"
#include "kube/object/kinds/strategy.h"
#include "kube/object/managed/managed_fields.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/registry_int.h"

/* --- keys ------------------------------------------------------------------------------------- */

int request_key_of(struct kube_request *q,
                   const struct kube_resource *resource,
                   struct kvs_view namespace,
                   struct kvs_view name,
                   struct kvs_view *ret_key)
{
    const struct kvs_view parts[] = {view_str(q->registry->prefix),
                                     view_str(resource->storage),
                                     VIEW_LITERAL("/"),
                                     namespace,
                                     view_make("/", namespace.len > 0),
                                     name};
    size_t len = 0;
    char *text;

    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        len += parts[i].len;
    }
    text = arena_alloc(q->arena, len + 1);
    if (text == NULL) {
        return KVS_E_NOMEM;
    }
    *ret_key = view_make(text, len);
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        text = parts[i].len > 0 ? mempcpy(text, parts[i].data, parts[i].len) : text;
    }
    *text = '\0';
    return 0;
}

int request_set_key(struct kube_request *q, struct kvs_view name)
{
    return request_key_of(q, q->route->resource, q->route->namespace, name, &q->key);
}

/* --- building --------------------------------------------------------------------------------- */

static bool has_no_nodes(struct kube_registry *r)
{
    const struct kube_cache *nodes = kube_registry_cache(r, kube_resource_of(KUBE_RES_NODE));

    return nodes != NULL && nodes->objects.count == 0;
}

struct kube_rules request_rules(struct kube_request *q)
{
    struct kube_registry *r = q->registry;
    bool is_on_worker = q->pace.step != NULL;

    return (struct kube_rules){.route = q->route,
                               .query = q->query,
                               .doc = q->doc,
                               .now_ns = r->clock->wall_ns(r->clock->ctx),
                               .rng = is_on_worker || q->batch.is_running ? &q->pace.rng : &r->rng,
                               .status = &q->status,
                               .stored = q->kept,
                               .warnings = &q->warnings,
                               .gates = &r->gates,
                               .add_errors = request_add_rule_errors,
                               .ctx = q,
                               .has_no_nodes =
                                   is_on_worker ? q->pace.has_no_nodes : has_no_nodes(r)};
}

/* Tells of what the client has sent, unless it is a patch. */
static int build_tell(struct kube_request *q)
{
    if (q->heard != NULL && q->route->action != KUBE_ACTION_PATCH &&
        q->route->sub != KUBE_SUB_SCALE) {
        q->heard(q, q->object);
    }
    return 0;
}

/* A try begins with a document of its own. */
int request_fresh(struct kube_request *q)
{
    request_drop_doc(q);
    kube_custom_copy_free(q->pace.defined);
    q->pace.defined = NULL;
    kube_item_unref(q->source);
    q->source = NULL;
    kube_store_draft_fini(&q->draft);
    q->gone = false;
    q->n_parts = 0;
    buf_clear(&q->warnings);
    return request_new_doc(q);
}

int request_default(struct kube_request *q, yyjson_mut_val *object)
{
    const struct kube_change change = {.resource = q->route->resource,
                                       .sub = q->route->sub,
                                       .doc = q->doc,
                                       .gates = &q->registry->gates};

    return kube_strategy_default(&change, object);
}

/* The last word of whoever made the request. What it refuses may rest on caches that are behind. */
static int build_ask(struct kube_request *q)
{
    int err = q->check == NULL ? 0 : q->check(q, q->old);

    if (err != KVS_E_INVALID || q->is_fresh) {
        return err;
    }
    kube_status_fini(&q->status);
    kube_status_init(&q->status);
    return REQUEST_REFRESH;
}

/* --- steps ------------------------------------------------------------------------------------
 *
 * A try goes through a list of them. Each returns 0, and the next one follows; anything else is an
 * outcome. Between the hooks others may be asked, and the try waits for them. What goes through
 * request_compute may run on a worker thread: see request_pace.c for what it may touch. */

typedef int build_step(struct kube_request *q);

static int build_hook(struct kube_request *q, enum kube_hook_stage stage)
{
    int err = q->hook == NULL ? 0 : q->hook(q, stage);

    return err == KUBE_HOOK_WAITS ? REQUEST_WAITING : err;
}

static int build_mutate(struct kube_request *q)
{
    return build_hook(q, KUBE_HOOK_MUTATE);
}

static int compute_mutated(struct kube_request *q)
{
    int err = request_check_remade(q);

    return err == 0 ? request_default(q, q->object) : err;
}

static int build_mutated(struct kube_request *q)
{
    return q->hook == NULL ? 0 : request_compute(q, compute_mutated);
}

static int compute_managed(struct kube_request *q)
{
    return request_manage(q, q->old);
}

static int build_managed(struct kube_request *q)
{
    return request_compute(q, compute_managed);
}

static int build_owners(struct kube_request *q)
{
    return yyjson_mut_arr_size(kube_meta_owner_references(q->object)) < 2
               ? 0
               : request_compute(q, request_unique_owners);
}

static int build_admit(struct kube_request *q)
{
    return request_admit(q, q->old);
}

static int build_validate(struct kube_request *q)
{
    return build_hook(q, KUBE_HOOK_VALIDATE);
}

/* ... of a creation */

/* Hooks see where the object will be. */
static int request_place(struct kube_request *q)
{
    return q->hook == NULL || !q->route->resource->namespaced ||
                   kube_meta_namespace(q->object).len > 0
               ? 0
               : kube_meta_set_text(q->doc, q->object, "namespace", q->route->namespace);
}

static int request_refuse_deleted(struct kube_request *q, struct kvs_view uid)
{
    kube_status_conflict(&q->status, q->route->resource, q->route->name,
                         "StorageError: invalid object, Code: 4, Key: %.*s, ResourceVersion: 0, "
                         "AdditionalErrorMsg: Precondition failed: UID in precondition: %.*s, UID "
                         "in object meta: ",
                         (int)q->key.len, (const char *)q->key.data, (int)uid.len,
                         (const char *)uid.data);
    return KVS_E_INVALID;
}

int request_missing(struct kube_request *q)
{
    struct kvs_view uid;
    int err;

    /* A large body is not decoded on the loop just to choose between two refusals. */
    if (q->route->action != KUBE_ACTION_UPDATE || q->route->sub == KUBE_SUB_SCALE ||
        q->body.len >= KUBE_LARGE_BYTES) {
        return request_not_found(q);
    }
    err = request_fresh(q);
    if (err == 0) {
        err = request_decode(q, &q->object);
    }
    if (err == 0 && q->heard != NULL) {
        err = request_default(q, q->object);
        err = err == 0 ? build_tell(q) : err;
    }
    if (err == 0) {
        err = request_check_applied_name(q);
    }
    if (err != 0) {
        return err;
    }
    uid = kube_meta_uid(q->object);
    return uid.len > 0 ? request_refuse_deleted(q, uid) : request_not_found(q);
}

/* An update or apply is about to create the object. With a uid, it was meant for one that has been
 * deleted, and does not bring that back. */
static int request_check_missing(struct kube_request *q)
{
    struct kvs_view uid = kube_meta_uid(q->object);
    int err = request_check_applied_name(q);

    if (err == 0 && uid.len > 0 && q->route->action == KUBE_ACTION_UPDATE) {
        return request_refuse_deleted(q, uid);
    }
    if (err == 0 && uid.len > 0) {
        kube_status_conflict(&q->status, q->route->resource, q->route->name,
                             "uid mismatch: the provided object specified UID %.*s, and no "
                             "existing object was found",
                             (int)uid.len, (const char *)uid.data);
        return KVS_E_INVALID;
    }
    kube_meta_remove(q->object, "resourceVersion");
    return err;
}

static int compute_new(struct kube_request *q)
{
    int outcome = q->route->action == KUBE_ACTION_PATCH ? request_patch(q, NULL, &q->object)
                                                        : request_decode(q, &q->object);

    if (outcome == 0 && q->route->action != KUBE_ACTION_CREATE) {
        outcome = request_check_missing(q);
    }
    return outcome == 0 ? request_default(q, q->object) : outcome;
}

static int build_new(struct kube_request *q)
{
    int err = request_fresh(q);

    return err == 0 ? request_compute(q, compute_new) : err;
}

/* Before the field manager sees them: the client cannot own what the server removes. */
static int build_new_metadata(struct kube_request *q)
{
    if (q->route->action != KUBE_ACTION_PATCH) {
        kube_meta_remove(q->object, "deletionTimestamp");
        kube_meta_remove(q->object, "deletionGracePeriodSeconds");
    }
    return request_place(q);
}

static int compute_new_rules(struct kube_request *q)
{
    struct kube_rules rules = request_rules(q);

    rules.owner = q->owner;
    return kube_rules_create(&rules, q->object);
}

static int build_new_rules(struct kube_request *q)
{
    int outcome;

    q->owner = NULL;
    outcome = request_find_owner(q, &q->owner);
    return outcome == 0 ? request_compute(q, compute_new_rules) : outcome;
}

static int build_new_version(struct kube_request *q)
{
    struct kube_rules rules = request_rules(q);

    return q->dry_run ? 0 : kube_rules_check_unstored(&rules, q->object);
}

static int compute_new_key(struct kube_request *q)
{
    return request_set_key(q, kube_json_get_str(kube_json_get(q->object, "metadata"), "name"));
}

/* Starts a batch for the sake of the steps that follow. */
static int build_new_key(struct kube_request *q)
{
    return q->batch.is_on && request_charge_is_pure(q) ? request_compute(q, compute_new_key)
                                                       : compute_new_key(q);
}

/* ... of a change: a client has said what the object shall be, or its status, or its scale */

static int compute_changed(struct kube_request *q)
{
    int outcome = q->route->action == KUBE_ACTION_PATCH ? request_patch(q, q->old, &q->object)
                                                        : request_decode(q, &q->object);

    return outcome == 0 ? request_default(q, q->object) : outcome;
}

/* What kubelets send. No default of a pod's metadata or status depends on its spec. */
static bool patches_only_pod_status(const struct kube_request *q)
{
    return q->route->resource->id == KUBE_RES_POD && q->route->sub == KUBE_SUB_STATUS &&
           q->route->action == KUBE_ACTION_PATCH && q->media == KUBE_MEDIA_STRATEGIC_PATCH &&
           q->hook == NULL && q->body.len > 0 &&
           memmem(q->body.data, q->body.len, "spec\"", 5) == NULL;
}

/* The old spec is in normal form and has its defaults, so it is set aside meanwhile. */
static int compute_pod_status(struct kube_request *q)
{
    yyjson_mut_val *spec = kube_json_get(q->old, "spec");
    yyjson_mut_val aside = *spec;
    int outcome;

    (void)yyjson_mut_set_obj(spec);
    outcome = compute_changed(q);
    kube_tree_assign(spec, &aside);
    return outcome != 0 ? outcome
                        : kube_tree_set(q->doc, q->object, VIEW_LITERAL("spec"),
                                        kube_json_copy(q->doc, spec));
}

/* Decoding a Scale calls q->heard, so it stays on the loop. */
static int build_changed(struct kube_request *q)
{
    int outcome;

    if (q->route->sub != KUBE_SUB_SCALE) {
        return request_compute(q,
                               patches_only_pod_status(q) ? compute_pod_status : compute_changed);
    }
    outcome = request_scale(q, q->old, &q->object);
    return outcome == 0 ? request_default(q, q->object) : outcome;
}

static int compute_changed_rules(struct kube_request *q)
{
    struct kube_rules rules = request_rules(q);

    return kube_rules_update(&rules, q->object, q->old, &q->same, &q->gone);
}

static int build_changed_rules(struct kube_request *q)
{
    return request_compute(q, compute_changed_rules);
}

static bool needs_no_write(const struct kube_request *q)
{
    return q->same && !q->stale && !q->is_outdated;
}

/* The response is written ahead, while admission may still refuse. */
static int compute_unchanged(struct kube_request *q)
{
    int outcome;

    q->same = q->same || kube_managed_only_times(q->doc, q->object, q->old);
    outcome = needs_no_write(q) ? request_answer_same(q) : 0;
    return outcome == REQUEST_ANSWERED ? 0 : outcome;
}

static int build_unchanged(struct kube_request *q)
{
    if (q->gone) {
        return 0;
    }
    return q->batch.is_on ? request_compute(q, compute_unchanged) : compute_unchanged(q);
}

static int build_changed_charge(struct kube_request *q)
{
    if (q->gone) {
        return request_release(q, q->old);
    }
    return needs_no_write(q) ? request_admit_same(q) : request_charge(q);
}

/* ... of a deletion */

static build_step *const steps_of_unsafe[] = {request_check_unsafe, request_permit_unsafe,
                                              request_delete_unsafely, request_make_normal,
                                              request_write};

static int build_ending(struct kube_request *q)
{
    struct kube_delete_options options;
    int err = request_delete_options(q, &options); /* Bad ones are nobody else's business. */

    q->object = q->old;
    if (err != 0) {
        return err;
    }
    if (request_is_unsafe(q)) {
        q->steps = steps_of_unsafe;
        q->step = 0;
        return 0;
    }
    return q->unreadable == KVS_E_PERMISSION ? request_sealed(q)
                                             : request_admit_delete(q, q->object);
}

static int build_ended(struct kube_request *q)
{
    struct kube_rules rules = request_rules(q);
    struct kube_delete_options options;
    int outcome = request_delete_options(q, &options);

    if (outcome == 0) {
        outcome = kube_rules_delete(&rules, &options, q->object, &q->same, &q->gone);
    }
    if (outcome == 0 && q->gone) {
        return request_release(q, q->object);
    }
    return outcome == 0 && q->same ? request_answer_same(q) : outcome;
}

/* ... of the deletion of an object that cannot be read: nobody could ever remove its finalizers */

static int build_discarded(struct kube_request *q)
{
    struct kube_delete_options options;
    int err = request_delete_options(q, &options);
    struct kvs_view version =
        kube_json_get_str(kube_json_get(q->old, "metadata"), "resourceVersion");
    struct kvs_view uid = kube_json_get_str(kube_json_get(q->old, "metadata"), "uid");

    if (err == 0 &&
        ((options.uid.len > 0 && !view_equal(options.uid, uid)) ||
         (options.resource_version.len > 0 && !view_equal(options.resource_version, version)))) {
        kube_status_modified(&q->status, q->route->resource, q->route->name);
        return KVS_E_INVALID;
    }
    q->gone = true;
    return err;
}

static int build_connected(struct kube_request *q)
{
    q->code = 200;
    return REQUEST_ANSWERED;
}

static build_step *const steps_of_connect[] = {build_mutate, build_validate, build_connected};
static build_step *const steps_of_create[] = {
    build_new,           build_tell,          build_new_metadata,  build_managed,
    build_admit,         build_mutate,        build_mutated,       build_owners,
    build_new_rules,     build_ask,           request_check_rules, request_spaces_check,
    build_validate,      build_new_key,       request_charge,      build_new_version,
    request_convert_new, request_make_normal, request_make_value,  request_write};
static build_step *const steps_of_change[] = {
    build_changed,      build_tell,           build_managed,        build_admit,
    build_mutate,       build_mutated,        build_owners,         build_changed_rules,
    build_ask,          request_check_rules,  request_spaces_check, build_validate,
    build_unchanged,    build_changed_charge, request_convert_new,  request_make_normal,
    request_make_value, request_write};
static build_step *const steps_of_delete[] = {
    build_ending,        build_mutate,        build_validate,     build_ended,
    request_convert_new, request_make_normal, request_make_value, request_write};
static build_step *const steps_of_discard[] = {build_ending,    build_mutate,        build_validate,
                                               build_discarded, request_make_normal, request_write};
static build_step *const steps_of_action[] = {
    request_read_action,  request_manage_action, build_mutate,
    request_check_action, build_validate,        request_act,
    request_make_normal,  request_make_value,    request_write};
static build_step *const steps_of_mutate[] = {request_manage_action, build_mutate,
                                              request_check_action, build_connected};
static build_step *const steps_of_validate[] = {build_validate, build_connected};

bool request_step_is_pure(const struct kube_request *q)
{
    build_step *step = q->steps[q->step];

    if (step == build_ask) {
        return q->batch.check_is_pure;
    }
    if (step == request_check_rules) {
        return request_rules_are_compiled(q);
    }
    if (step == build_admit || step == build_new_rules) {
        return request_admit_is_pure(q);
    }
    if (step == request_charge || step == build_changed_charge) {
        return request_charge_is_pure(q);
    }
    if (step == build_mutate || step == build_mutated || step == build_validate) {
        return q->hook == NULL;
    }
    if (step == request_convert_new || step == request_make_value) {
        return !q->batch.had_versions;
    }
    return step == build_new_metadata || step == build_managed || step == build_owners ||
           step == build_changed_rules || step == build_new_version ||
           step == request_spaces_check || step == build_new_key || step == build_unchanged ||
           step == request_make_normal || (step == build_tell && q->heard == NULL) ||
           (step == build_changed && q->route->sub != KUBE_SUB_SCALE);
}

bool request_is_built(const struct kube_request *q)
{
    return q->steps[q->step] == request_write;
}

/* The last step always has an outcome. */
int request_go_on(struct kube_request *q)
{
    int outcome = request_check_loaded(q);

    while (outcome == 0) {
        outcome = q->steps[q->step++](q);
    }
    return outcome;
}

static int request_begin_steps(struct kube_request *q, build_step *const *steps)
{
    q->batch.check_is_pure =
        q->prepare_check != NULL && q->prepare_check(q, steps == steps_of_create);
    q->steps = steps;
    q->step = 0;
    q->same = false;
    return request_go_on_paced(q);
}

/* The stored value as an object of the request's version, with what it lacks. */
static int request_open(struct kube_request *q, struct kvs_view stored, yyjson_mut_val **ret_old)
{
    const struct kube_resource *storage = kube_resource_storage(q->route->resource);
    int err = q->is_cached && q->is_normal && storage == q->route->resource
                  ? request_read_stored(q, stored, ret_old)
                  : request_decode_stored(q, q->route->resource, stored, q->base_revision, ret_old);

    if (err == 0 && storage != q->route->resource && storage->custom == NULL) {
        err = request_decode_stored(q, storage, stored, q->base_revision, &q->kept);
    }
    /* It was stored before the field was known, or by others. */
    return err == 0 ? request_default(q, *ret_old) : err;
}

static int compute_open(struct kube_request *q)
{
    return request_open(q, buf_view(&q->value), &q->old);
}

/* From the stored value, in the request's version: what it becomes. */
static int request_build_change(struct kube_request *q, struct kvs_view stored, uint64_t revision)
{
    int err = request_fresh(q);

    (void)revision;
    /* A deletion must know at once whether the object can be read. */
    if (err == 0 && q->batch.is_on && !q->batch.had_versions &&
        q->route->action != KUBE_ACTION_DELETE) {
        buf_clear(&q->value);
        (void)buf_reserve(&q->value, 2 * q->batch.bytes); /* as request_encode will */
        buf_append_view(&q->value, stored);
        err = q->value.failed ? KVS_E_NOMEM : 0;
        q->batch.step = err == 0 ? compute_open : NULL;
    } else if (err == 0) {
        err = request_open(q, stored, &q->old);
    }
    if (err != 0) {
        return err;
    }
    request_spaces_open(q, stored);
    return request_begin_steps(q, request_is_action(q)                     ? steps_of_action
                                  : q->route->action == KUBE_ACTION_DELETE ? steps_of_delete
                                                                           : steps_of_change);
}

/* A value that is encrypted may only lack its key here. */
static bool request_is_unreadable(struct kube_request *q, struct kvs_view stored)
{
    static const char sealed[] = "k8s:enc:";
    yyjson_mut_val *object;

    return (stored.len < sizeof sealed || memcmp(stored.data, sealed, sizeof sealed - 1) != 0) &&
           request_fresh(q) == 0 &&
           request_decode_stored(q, kube_resource_storage(q->route->resource), stored,
                                 q->base_revision, &object) == KVS_E_MALFORMED;
}

/* Admission and the client see what is known of the object without reading it. */
int request_discard(struct kube_request *q)
{
    const struct kube_resource *r = q->route->resource;
    const struct kube_cache *cache = kube_registry_cache(q->registry, r);
    const struct kube_item *item = cache == NULL ? NULL : request_cached(q, cache);
    struct kube_edit e = {.doc = q->doc};
    char text[KUBE_API_VERSION_MAX];
    yyjson_mut_val *metadata;

    q->old = edit_new(&e);
    (void)snprintf(text, sizeof text, "%s%s%s", r->group, r->group[0] == '\0' ? "" : "/",
                   r->version);
    edit_text(&e, q->old, "kind", view_str(r->kind));
    edit_text(&e, q->old, "apiVersion", view_str(text));
    metadata = edit_object(&e, q->old, "metadata");
    edit_text(&e, metadata, "name", q->route->name);
    if (r->namespaced) {
        edit_text(&e, metadata, "namespace", q->route->namespace);
    }
    if (item != NULL && item->revision == q->base_revision) {
        edit_text(&e, metadata, "uid", item->uid);
    }
    (void)snprintf(text, sizeof text, "%llu", (unsigned long long)q->base_revision);
    edit_text(&e, metadata, "resourceVersion", view_str(text));
    return e.failed ? KVS_E_NOMEM : request_begin_steps(q, steps_of_discard);
}

int request_change(struct kube_request *q, struct kvs_view stored)
{
    int outcome;

    if (request_waits_for_lease(q)) {
        return REQUEST_WAITING;
    }
    request_weigh(q, stored.len);
    q->unreadable = 0;
    q->is_outdated = kube_convert_is_outdated(q->route->resource, stored);
    q->keeps_null_times = q->route->sub != KUBE_SUB_NONE && !(q->is_cached && q->is_normal) &&
                          kube_null_times_occur(stored);
    outcome = request_in_version(q, stored, q->base_revision, request_build_change);
    if (outcome == KVS_E_MALFORMED && q->route->action == KUBE_ACTION_DELETE &&
        request_is_unreadable(q, stored)) {
        q->unreadable = KVS_E_MALFORMED;
        return request_discard(q);
    }
    return outcome;
}

int request_connect(struct kube_request *q)
{
    return request_begin_steps(q, steps_of_connect);
}

int request_ask_at(struct kube_request *q, enum kube_hook_stage stage)
{
    return request_begin_steps(q, stage == KUBE_HOOK_MUTATE ? steps_of_mutate : steps_of_validate);
}

int request_create(struct kube_request *q)
{
    request_weigh(q, 0);
    return request_waits_for_lease(q) ? REQUEST_WAITING : request_begin_steps(q, steps_of_create);
}
