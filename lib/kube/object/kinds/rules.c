#include "kube/object/kinds/network/ip_fields.h"
#include "kube/object/kinds/markers.h"
#include "kube/object/kinds/warn.h"
#include "kube/object/codec/decode.h"
#include "kube/object/kinds/rules.h"

#include <string.h>

#include "base/attr.h"
#include "base/saturate.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/json/tree.h"
#include "kube/object/custom/custom.h"
#include "kube/object/kinds/gated.h"
#include "kube/object/kinds/operation.h"
#include "kube/object/kinds/ratchet.h"
#include "kube/object/kinds/strategy.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/unsupported.h"
#include "kube/object/meta/condition.h"
#include "kube/object/meta/field_error.h"
#include "kube/object/meta/meta_validate.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/rest/list.h"

enum { POD_GRACE_S = 30 };

/* What the garbage collector has to do before an object goes, and then takes away. */
#define FINALIZER_ORPHAN     "orphan"
#define FINALIZER_FOREGROUND "foregroundDeletion"

/* --- members ---------------------------------------------------------------------------------- */

static bool
rules_put(struct kube_rules *rules, yyjson_mut_val *object, const char *name, yyjson_mut_val *value)
{
    return value != NULL && yyjson_mut_obj_put(object, yyjson_mut_str(rules->doc, name), value);
}

static bool rules_put_str(struct kube_rules *rules,
                          yyjson_mut_val *object,
                          const char *name,
                          struct kvs_view text)
{
    return rules_put(rules, object, name, yyjson_mut_strncpy(rules->doc, text.data, text.len));
}

/* A copy of `from`'s member, or none if it has none. */
static bool
rules_carry(struct kube_rules *rules, yyjson_mut_val *to, yyjson_mut_val *from, const char *name)
{
    yyjson_mut_val *value = kube_json_get(from, name);

    if (value == NULL) {
        (void)yyjson_mut_obj_remove_key(to, name);
        return true;
    }
    return rules_put(rules, to, name, kube_json_copy(rules->doc, value));
}

static struct kube_time rules_time(uint64_t at_ns)
{
    return (struct kube_time){.seconds = (int64_t)(at_ns / 1000000000),
                              .nanos = (int32_t)(at_ns % 1000000000)};
}

/* --- creation --------------------------------------------------------------------------------- */

static int rules_check_namespace(struct kube_rules *rules, yyjson_mut_val *metadata)
{
    struct kvs_view given = kube_json_get_str(metadata, "namespace");

    if (!rules->route->resource->namespaced) {
        (void)yyjson_mut_obj_remove_key(metadata, "namespace"); /* kubeadm's roles have one */
        return 0;
    }
    if (given.len > 0 && !view_equal(given, rules->route->namespace)) {
        kube_status_bad_request(rules->status,
                                "the namespace of the provided object does not match the namespace "
                                "sent on the request");
        return KVS_E_INVALID;
    }
    if (rules->route->namespace.len > 0 &&
        !rules_put_str(rules, metadata, "namespace", rules->route->namespace)) {
        return KVS_E_NOMEM;
    }
    return 0;
}

static void rules_random(struct kube_rules *rules, uint8_t to[16])
{
    uint64_t words[2] = {rng_next(rules->rng), rng_next(rules->rng)};

    memcpy(to, words, sizeof words);
}

static struct kube_meta_rules rules_of_metadata(const struct kube_rules *rules, bool is_new)
{
    const struct kube_resource *r = rules->route->resource;
    bool is_relaxed =
        r->id == KUBE_RES_SERVICE &&
        (is_new ? kube_gates_is_on(rules->gates, KUBE_GATE_RelaxedServiceNameValidation)
                : kube_gates_minor(rules->gates) >= 34);

    return (struct kube_meta_rules){.name = is_relaxed ? KUBE_NAME_LABEL : r->name_rule,
                                    .is_namespaced = r->namespaced,
                                    .is_custom = kube_resource_has(r, KUBE_TRAIT_ANY_FINALIZER)};
}

/* 0, or the status says what is invalid. Ends `errors`. */
static int
rules_conclude(struct kube_rules *rules, yyjson_mut_val *object, struct kube_errors *errors)
{
    int err = kube_errors_result(errors);

    if (err == KVS_E_INVALID && rules->add_errors != NULL) {
        rules->add_errors(rules->ctx, errors);
        err = kube_errors_result(errors);
    }
    if (err == KVS_E_INVALID) {
        kube_status_invalid(rules->status, rules->route->resource, kube_meta_name(object), errors);
    }
    kube_errors_fini(errors);
    return err;
}

static struct kube_change rules_change(const struct kube_rules *rules)
{
    return (struct kube_change){.resource = rules->route->resource,
                                .sub = rules->route->sub,
                                .doc = rules->doc,
                                .stored = rules->stored,
                                .gates = rules->gates,
                                .warnings = rules->warnings};
}

static int rules_warn(struct kube_rules *rules, yyjson_mut_val *object, yyjson_mut_val *old)
{
    struct kube_change change = rules_change(rules);

    change.old = old;
    if (rules->warnings != NULL) {
        kube_strategy_warn(&change, object, rules->warnings);
        ip_fields_warn(&change, object, rules->warnings);
    }
    if (rules->warnings != NULL && change.sub == KUBE_SUB_NONE) {
        kube_warn_unsupported(change.resource, object, old, !rules->has_no_nodes, rules->warnings);
    }
    return rules->warnings != NULL && rules->warnings->failed ? KVS_E_NOMEM : 0;
}

static int rules_validate(struct kube_rules *rules, yyjson_mut_val *object)
{
    const struct kube_change change = rules_change(rules);
    const struct kube_meta_rules meta = rules_of_metadata(rules, true);
    struct kube_path path = kube_path_root("metadata");
    struct kube_errors errors;
    int err;

    kube_errors_init(&errors);
    errors.minor = kube_gates_minor(rules->gates);
    kube_meta_validate(object, &meta, &path, &errors);
    kube_strategy_validate(&change, object, &errors);
    ip_fields_validate(&change, object, &errors);
    markers_validate(&change, object, &errors);
    err = rules_conclude(rules, object, &errors);
    return err == 0 ? rules_warn(rules, object, NULL) : err;
}

static int
rules_validate_update(struct kube_rules *rules, yyjson_mut_val *object, yyjson_mut_val *old)
{
    struct kube_change change = rules_change(rules);
    const struct kube_meta_rules meta = rules_of_metadata(rules, false);
    struct kube_path path = kube_path_root("metadata");
    struct kube_errors errors;
    char now[KUBE_TIME_TEXT_MAX];
    bool is_valid;
    int err;

    change.now = view_make(now, kube_time_print(rules_time(rules->now_ns), now));
    kube_errors_init(&errors);
    errors.minor = kube_gates_minor(rules->gates);
    kube_meta_validate_update(object, old, &meta, &path, &errors);
    kube_strategy_validate_update(&change, object, old, &errors);
    is_valid = errors.count == 0;
    if (change.resource->custom == NULL) {
        kube_ratchet(&change, &meta, old, &errors);
    }
    change.old = old;
    ip_fields_validate(&change, object, &errors);
    if (is_valid) { /* or the markers would bring back errors that were just forgiven */
        markers_validate(&change, object, &errors);
    }
    err = rules_conclude(rules, object, &errors);
    return err == 0 ? rules_warn(rules, object, old) : err;
}

/* What is not stored. */
static int rules_drop(struct kube_rules *rules, yyjson_mut_val *object, yyjson_mut_val *old)
{
    const struct kube_resource *r = rules->route->resource;
    const struct kube_kind *kind =
        r->custom != NULL
            ? NULL
            : kube_kind_find(view_str(r->group), view_str(r->version), view_str(r->kind));
    struct kube_change change = rules_change(rules);

    if (kind != NULL && r->id != KUBE_RES_CUSTOM_RESOURCE_DEFINITION) {
        kube_null_empty_lists(kube_kind_message(kind), object);
        kube_null_empty_lists(kube_kind_message(kind), old); /* as earlier releases stored it */
    }
    change.old = old;
    change.warnings = rules->has_no_nodes ? NULL : rules->warnings;
    return kube_drop_gated(&change, object, rules->owner);
}

static int rules_prepare_create(struct kube_rules *rules, yyjson_mut_val *object)
{
    struct kube_change change = rules_change(rules);
    int err = rules_drop(rules, object, NULL);

    change.now = kube_meta_text(object, "creationTimestamp");
    return err != 0 ? err : kube_strategy_prepare_create(&change, object);
}

static int
rules_prepare_update(struct kube_rules *rules, yyjson_mut_val *object, yyjson_mut_val *old)
{
    struct kube_change change = rules_change(rules);
    char now[KUBE_TIME_TEXT_MAX];
    int err;

    change.now = view_make(now, kube_time_print(rules_time(rules->now_ns), now));
    err = kube_strategy_prepare_update(&change, object, old);
    return err != 0 ? err : rules_drop(rules, object, old);
}

/* Pods have a generation since 1.33. */
static bool rules_has_generation(const struct kube_rules *rules, unsigned trait)
{
    const struct kube_resource *r = rules->route->resource;

    if (r->id == KUBE_RES_HORIZONTAL_POD_AUTOSCALER) {
        return kube_gates_is_on(rules->gates, KUBE_GATE_HPAGeneration);
    }
    return r->id == KUBE_RES_POD ? kube_gates_minor(rules->gates) >= 33
                                 : kube_resource_has(r, trait);
}

int kube_rules_create(struct kube_rules *rules, yyjson_mut_val *object)
{
    const struct kube_resource *r = rules->route->resource;
    yyjson_mut_val *metadata = kube_json_get(object, "metadata");
    yyjson_mut_val *deleted = kube_json_get(metadata, "deletionTimestamp");
    uint8_t random[16];
    int err;

    err = rules_check_namespace(rules, metadata);
    if (err != 0) {
        return err;
    }
    err = kube_operation_confine(rules->route, rules->doc, object, NULL);
    if (err != 0) {
        return err;
    }
    rules_random(rules, random);
    err =
        kube_meta_prepare_create(rules->doc, object, rules_time(rules->now_ns), random, rules->rng);
    /* The applier owns it, and could not apply the same again without it. A pod must not get one:
     * quotas would not count it. Since 1.37, no object gets one. */
    if (err == 0 && deleted != NULL && rules->route->action == KUBE_ACTION_PATCH &&
        kube_gates_minor(rules->gates) < 37 && !kube_resource_has(r, KUBE_TRAIT_GRACEFUL) &&
        !rules_put(rules, kube_meta_get(object), "deletionTimestamp", deleted)) {
        err = KVS_E_NOMEM;
    }
    if (err == 0 && rules_has_generation(rules, KUBE_TRAIT_SETS_GENERATION)) {
        err = kube_meta_set_number(rules->doc, object, "generation", 1);
    }
    if (err == 0) {
        err = rules_prepare_create(rules, object);
    }
    return err != 0 ? err : rules_validate(rules, object);
}

int kube_rules_check_unstored(struct kube_rules *rules, yyjson_mut_val *object)
{
    struct kvs_view version = kube_meta_resource_version(object);
    bool is_number = version.len > 0 && strspn(version.data, "0123456789") == version.len;

    if (is_number && strspn(version.data, "0") < version.len) {
        kube_status_plain(rules->status, 500,
                          view_str("resourceVersion should not be set on objects to be created"));
        return KVS_E_INVALID;
    }
    return 0;
}

/* --- changes ---------------------------------------------------------------------------------- */

/* The Status names the resource where others name the kind. */
static int rules_refuse_unconditional(struct kube_rules *rules)
{
    struct kube_resource named = *rules->route->resource;
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path path = kube_path_child(&metadata, "resourceVersion");
    struct kube_errors errors;
    int err;

    named.kind = named.plural;
    kube_errors_init(&errors);
    errors.minor = kube_gates_minor(rules->gates);
    kube_errors_invalid(&errors, &path, kube_bad_text(view_str("0x0")),
                        "must be specified for an update");
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(rules->status, &named, rules->route->name, &errors);
    }
    kube_errors_fini(&errors);
    return err;
}

/* The version that was read has to be the stored one; none and "0" stand for any. */
static int rules_check_version(struct kube_rules *rules, struct kvs_view given, struct kvs_view now)
{
    uint64_t wanted;
    uint64_t found;
    bool is_any;

    if (kube_revision_parse(given, &wanted, rules->status) != 0 ||
        kube_revision_parse(now, &found, rules->status) != 0) {
        return KVS_E_INVALID;
    }
    is_any = wanted == 0;
    if (is_any && rules->route->action != KUBE_ACTION_PATCH &&
        rules->route->sub != KUBE_SUB_SCALE &&
        kube_resource_has(rules->route->resource, KUBE_TRAIT_NEEDS_VERSION)) {
        return rules_refuse_unconditional(rules);
    }
    if (!is_any && wanted != found) {
        kube_status_modified(rules->status, rules->route->resource, rules->route->name);
        return KVS_E_INVALID;
    }
    return 0;
}

static int rules_check_identity(struct kube_rules *rules,
                                yyjson_mut_val *metadata,
                                yyjson_mut_val *old_metadata)
{
    struct kvs_view name = kube_json_get_str(metadata, "name");
    struct kvs_view uid = kube_json_get_str(metadata, "uid");
    struct kvs_view old_uid = kube_json_get_str(old_metadata, "uid");
    int err;

    if (name.len == 0) {
        kube_status_bad_request(rules->status,
                                "the name of the object (%.*s based on URL) was undeterminable: "
                                "name must be provided",
                                (int)rules->route->name.len, (const char *)rules->route->name.data);
        return KVS_E_INVALID;
    }
    if (!view_equal(name, rules->route->name)) {
        kube_status_bad_request(rules->status,
                                "the name of the object (%.*s) does not match the name on the URL "
                                "(%.*s)",
                                (int)name.len, (const char *)name.data, (int)rules->route->name.len,
                                (const char *)rules->route->name.data);
        return KVS_E_INVALID;
    }
    err = rules_check_namespace(rules, metadata);
    if (err != 0) {
        return err;
    }
    /* In a patch it is no condition but a change, and validation has to say about it. */
    if (uid.len > 0 && !view_equal(uid, old_uid) && rules->route->action != KUBE_ACTION_PATCH) {
        kube_status_conflict(rules->status, rules->route->resource, rules->route->name,
                             "Precondition failed: UID in precondition: %.*s, UID in object meta: "
                             "%.*s",
                             (int)uid.len, (const char *)uid.data, (int)old_uid.len,
                             old_uid.len == 0 ? "" : (const char *)old_uid.data);
        return KVS_E_INVALID;
    }
    return rules_check_version(rules, kube_json_get_str(metadata, "resourceVersion"),
                               kube_json_get_str(old_metadata, "resourceVersion"));
}

static bool
rules_carry_metadata(struct kube_rules *rules, yyjson_mut_val *metadata, yyjson_mut_val *old)
{
    static const char *const carried[] = {"selfLink", "resourceVersion", "generation",
                                          "creationTimestamp"};
    static const char since[] = "deletionTimestamp";
    static const char grace[] = "deletionGracePeriodSeconds";
    /* Otherwise these two are the client's, and validation refuses a change. */
    bool is_ignored = rules->route->sub == KUBE_SUB_STATUS &&
                      kube_resource_has(rules->route->resource, KUBE_TRAIT_GRACEFUL);

    if (((is_ignored || kube_json_get(old, since) != NULL) &&
         !rules_carry(rules, metadata, old, since)) ||
        (kube_json_get(metadata, grace) == NULL && !rules_carry(rules, metadata, old, grace))) {
        return false;
    }

    for (size_t i = 0; i < sizeof carried / sizeof carried[0]; i++) {
        if (!rules_carry(rules, metadata, old, carried[i])) {
            return false;
        }
    }
    return kube_json_get_str(metadata, "uid").len > 0 || rules_carry(rules, metadata, old, "uid");
}

/* All members but these are the specification: "spec" of most, "webhooks", "rules" of some. So is
 * the status of a custom resource that has no subresource for it. */
static int rules_spec_changed(const struct kube_resource *r,
                              yyjson_mut_val *object,
                              yyjson_mut_val *old,
                              bool *ret_changed)
{
    bool has_status = r->custom == NULL || (r->subresources & KUBE_SUB_STATUS) != 0;
    yyjson_mut_obj_iter iter;
    yyjson_mut_val *key;

    /* A member may have been removed. */
    *ret_changed =
        yyjson_mut_obj_size(object) - (has_status && kube_json_get(object, "status") != NULL) !=
        yyjson_mut_obj_size(old) - (has_status && kube_json_get(old, "status") != NULL);
    yyjson_mut_obj_iter_init(object, &iter);
    while (!*ret_changed && (key = yyjson_mut_obj_iter_next(&iter)) != NULL) {
        struct kvs_view name = kube_json_str(key);
        yyjson_mut_val *before = kube_json_get_view(old, name);
        bool equal = false;
        int err = 0;

        if (view_equal_str(name, "metadata") || (has_status && view_equal_str(name, "status"))) {
            continue;
        }
        if (before != NULL) {
            err = kube_tree_equal(yyjson_mut_obj_iter_get_val(key), before, &equal);
        }
        if (err != 0) {
            return err;
        }
        *ret_changed = !equal;
    }
    return 0;
}

/* A deployment's annotations are copied to its replica sets, and a slice's labels say whose it is:
 * they are part of what the object asks for. */
static bool
rules_metadata_counts(struct kube_rules *rules, yyjson_mut_val *object, yyjson_mut_val *old)
{
    const struct kube_resource *r = rules->route->resource;
    bool is_slice = r->id == KUBE_RES_ENDPOINT_SLICE;
    yyjson_mut_val *now = is_slice ? kube_meta_labels(object) : kube_meta_annotations(object);
    yyjson_mut_val *before = is_slice ? kube_meta_labels(old) : kube_meta_annotations(old);

    return (is_slice || r->id == KUBE_RES_DEPLOYMENT) && rules->route->sub == KUBE_SUB_NONE &&
           yyjson_mut_obj_size(now) + yyjson_mut_obj_size(before) > 0 &&
           !kube_json_equal(now, before);
}

static bool rules_count(struct kube_rules *rules, yyjson_mut_val *object)
{
    int64_t generation = kube_meta_generation(object);

    return kube_meta_set_number(rules->doc, object, "generation",
                                generation + (generation < INT64_MAX)) == 0;
}

static bool rules_is_finished(yyjson_mut_val *metadata)
{
    return kube_json_get_str(metadata, "deletionTimestamp").len > 0 &&
           yyjson_mut_arr_size(kube_json_get(metadata, "finalizers")) == 0 &&
           kube_json_get_int(metadata, "deletionGracePeriodSeconds", 0) == 0;
}

/* A namespace's own finalizers stand in its spec. */
static bool rules_has_spec_finalizers(const struct kube_resource *r, yyjson_mut_val *object)
{
    return r->id == KUBE_RES_NAMESPACE &&
           yyjson_mut_arr_size(kube_json_get(kube_json_get(object, "spec"), "finalizers")) > 0;
}

int kube_rules_update(struct kube_rules *rules,
                      yyjson_mut_val *object,
                      yyjson_mut_val *old,
                      bool *ret_same,
                      bool *ret_gone)
{
    const struct kube_resource *r = rules->route->resource;
    yyjson_mut_val *metadata = kube_json_get(object, "metadata");
    yyjson_mut_val *old_metadata = kube_json_get(old, "metadata");
    /* Counts even if what differs is dropped afterwards. */
    bool has_other_endpoints =
        r->id == KUBE_RES_ENDPOINT_SLICE &&
        yyjson_mut_arr_size(kube_json_get(object, "endpoints")) > 0 &&
        !kube_json_equal(kube_json_get(object, "endpoints"), kube_json_get(old, "endpoints"));
    bool has_other_devices =
        r->id == KUBE_RES_RESOURCE_SLICE &&
        !kube_json_equal(kube_json_get(object, "spec"), kube_json_get(old, "spec"));
    bool changed = false;
    int err = rules_check_identity(rules, metadata, old_metadata);

    if (err != 0) {
        return err;
    }
    err = rules_carry_metadata(rules, metadata, old_metadata)
              ? kube_operation_confine(rules->route, rules->doc, object, old)
              : KVS_E_NOMEM;
    if (err == 0) {
        err = rules_prepare_update(rules, object, old);
    }
    if (err == 0 && rules->route->sub != KUBE_SUB_STATUS) {
        err = rules_spec_changed(r, object, old, &changed);
    }
    changed = changed || has_other_endpoints || has_other_devices ||
              rules_metadata_counts(rules, object, old);
    if (err == 0 && changed && rules_has_generation(rules, KUBE_TRAIT_COUNTS_GENERATION) &&
        !rules_count(rules, object)) {
        err = KVS_E_NOMEM;
    }
    if (err == 0) {
        err = kube_tree_equal(object, old, ret_same);
    }
    *ret_gone = rules_is_finished(kube_meta_get(object)) && !rules_has_spec_finalizers(r, object);
    return err == 0 ? rules_validate_update(rules, object, old) : err;
}

/* --- deletion --------------------------------------------------------------------------------- */

/* A precondition that does not hold. */
struct rules_mismatch {
    const char *what; /* NULL: they hold */
    struct kvs_view wanted;
    struct kvs_view found;
};

static struct rules_mismatch rules_mismatch(const struct kube_delete_options *options,
                                            yyjson_mut_val *object)
{
    yyjson_mut_val *metadata = kube_json_get(object, "metadata");
    struct kvs_view uid = kube_json_get_str(metadata, "uid");
    struct kvs_view version = kube_json_get_str(metadata, "resourceVersion");

    if (options->uid.len > 0 && !view_equal(options->uid, uid)) {
        return (struct rules_mismatch){"UID", options->uid, uid};
    }
    if (options->resource_version.len > 0 && !view_equal(options->resource_version, version)) {
        return (struct rules_mismatch){"ResourceVersion", options->resource_version, version};
    }
    return (struct rules_mismatch){.what = NULL};
}

int kube_rules_precondition(struct kube_rules *rules,
                            const struct kube_delete_options *options,
                            yyjson_mut_val *object)
{
    struct rules_mismatch m = rules_mismatch(options, object);

    if (m.what == NULL) {
        return 0;
    }
    kube_status_conflict(rules->status, rules->route->resource, rules->route->name,
                         "Precondition failed: %s in precondition: %.*s, %s in object meta: %.*s",
                         m.what, (int)m.wanted.len, (const char *)m.wanted.data, m.what,
                         (int)m.found.len, m.found.len == 0 ? "" : (const char *)m.found.data);
    return KVS_E_INVALID;
}

/* Of a deletion kube-apiserver says it in other words, and names the kind. */
static int rules_check_delete(struct kube_rules *rules,
                              const struct kube_delete_options *options,
                              yyjson_mut_val *object)
{
    struct rules_mismatch m = rules_mismatch(options, object);
    struct kube_resource named = *rules->route->resource;

    if (m.what == NULL) {
        return 0;
    }
    named.plural = named.kind;
    kube_status_conflict(rules->status, &named, rules->route->name,
                         "the %s in the precondition (%.*s) does not match the %s in record "
                         "(%.*s). The object might have been %s",
                         m.what, (int)m.wanted.len, (const char *)m.wanted.data, m.what,
                         (int)m.found.len, m.found.len == 0 ? "" : (const char *)m.found.data,
                         *m.what == 'U' ? "deleted and then recreated" : "modified");
    return KVS_E_INVALID;
}

/* Propagation is remembered as a finalizer that the garbage collector removes. */
static bool
rules_set_finalizer(struct kube_rules *rules, yyjson_mut_val *object, const char *name, bool wanted)
{
    if (!wanted) {
        (void)kube_meta_remove_finalizer(object, view_str(name));
        return true;
    }
    return kube_meta_add_finalizer(rules->doc, object, view_str(name)) == 0;
}

/* Without a word about it, what the object's finalizers say holds; else the kind's habit: what
 * replication controllers and jobs have made stays, as it did when these were the only version. */
static enum kube_propagation rules_propagation(const struct kube_resource *r,
                                               const struct kube_delete_options *options,
                                               yyjson_mut_val *object)
{
    if (options->propagation != KUBE_PROPAGATION_DEFAULT) {
        return options->propagation;
    }
    if (kube_meta_has_finalizer(object, view_str(FINALIZER_ORPHAN))) {
        return KUBE_PROPAGATION_ORPHAN;
    }
    if (kube_meta_has_finalizer(object, view_str(FINALIZER_FOREGROUND))) {
        return KUBE_PROPAGATION_FOREGROUND;
    }
    return kube_resource_has(r, KUBE_TRAIT_ORPHANS) ? KUBE_PROPAGATION_ORPHAN
                                                    : KUBE_PROPAGATION_BACKGROUND;
}

/* Nothing belongs to an event, so nobody would take its finalizers away. */
static bool rules_set_propagation(struct kube_rules *rules,
                                  const struct kube_delete_options *options,
                                  yyjson_mut_val *object,
                                  bool *ret_changed)
{
    const struct kube_resource *r = rules->route->resource;
    enum kube_propagation how = kube_resource_is_event(r) ? KUBE_PROPAGATION_BACKGROUND
                                                          : rules_propagation(r, options, object);
    bool orphans = how == KUBE_PROPAGATION_ORPHAN;
    bool waits = how == KUBE_PROPAGATION_FOREGROUND;

    *ret_changed = kube_meta_has_finalizer(object, view_str(FINALIZER_ORPHAN)) != orphans ||
                   kube_meta_has_finalizer(object, view_str(FINALIZER_FOREGROUND)) != waits;
    return rules_set_finalizer(rules, object, FINALIZER_ORPHAN, orphans) &&
           rules_set_finalizer(rules, object, FINALIZER_FOREGROUND, waits);
}

/* How long a kubelet has to stop the pod; 0 if no kubelet has it, or it has ended. */
static int64_t rules_pod_grace(const struct kube_delete_options *options, yyjson_mut_val *pod)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");
    struct kvs_view phase = kube_json_get_str(kube_json_get(pod, "status"), "phase");
    yyjson_mut_val *own = kube_json_get(spec, "terminationGracePeriodSeconds");

    if (kube_json_get_str(spec, "nodeName").len == 0 || view_equal_str(phase, "Succeeded") ||
        view_equal_str(phase, "Failed")) {
        return 0;
    }
    if (options->grace_period_s >= 0) {
        return options->grace_period_s;
    }
    if (own == NULL) {
        return POD_GRACE_S;
    }
    return yyjson_mut_get_sint(own) < 0 ? 1 : yyjson_mut_get_sint(own);
}

static bool rules_mark(struct kube_rules *rules, yyjson_mut_val *object, int64_t grace_s)
{
    const int64_t last_s = 253402300799; /* the end of the year 9999: clients parse no later time */
    int64_t end_s = saturate_add(rules_time(rules->now_ns).seconds, grace_s);
    struct kube_time end = {.seconds = end_s < last_s ? end_s : last_s};
    bool was_marked = kube_meta_text(object, "deletionTimestamp").len > 0;

    return kube_meta_set_time(rules->doc, object, "deletionTimestamp", end) == 0 &&
           kube_meta_set_number(rules->doc, object, "deletionGracePeriodSeconds", grace_s) == 0 &&
           (was_marked || kube_meta_generation(object) == 0 || rules_count(rules, object));
}

static bool rules_terminate_namespace(struct kube_rules *rules, yyjson_mut_val *namespace)
{
    yyjson_mut_val *status = kube_json_get(namespace, "status");

    if (rules->route->resource->id != KUBE_RES_NAMESPACE) {
        return true;
    }
    kube_meta_remove(namespace, "deletionGracePeriodSeconds");
    if (status == NULL) {
        status = yyjson_mut_obj(rules->doc);
        if (!rules_put(rules, namespace, "status", status)) {
            return false;
        }
    }
    return rules_put_str(rules, status, "phase", view_str("Terminating"));
}

/* A definition goes when its objects have gone, whatever the propagation policy is. */
static bool rules_end_definition(struct kube_rules *rules, yyjson_mut_val *object)
{
    const struct kube_condition ending = {
        .type = "Terminating",
        .status = "True",
        .reason = "InstanceDeletionPending",
        .message = VIEW_LITERAL("CustomResourceDefinition marked for deletion; CustomResource "
                                "deletion will begin soon")};
    char now[KUBE_TIME_TEXT_MAX];

    return kube_meta_add_finalizer(rules->doc, object, view_str(KUBE_DEFINITIONS_FINALIZER)) == 0 &&
           kube_condition_set(rules->doc, object, &ending,
                              view_make(now, kube_time_print(rules_time(rules->now_ns), now))) == 0;
}

int kube_rules_delete(struct kube_rules *rules,
                      const struct kube_delete_options *options,
                      yyjson_mut_val *object,
                      bool *ret_same,
                      bool *ret_gone)
{
    const struct kube_resource *r = rules->route->resource;
    yyjson_mut_val *metadata = kube_json_get(object, "metadata");
    bool pending = kube_json_get_str(metadata, "deletionTimestamp").len > 0;
    int64_t before = kube_json_get_int(metadata, "deletionGracePeriodSeconds", 0);
    bool is_graceful = kube_resource_has(r, KUBE_TRAIT_GRACEFUL);
    int64_t grace = is_graceful ? rules_pod_grace(options, object) : 0;
    int err = rules_check_delete(rules, options, object);
    bool changed = false;
    bool waits;

    if (err != 0) {
        return err;
    }
    if (rules->warnings != NULL && options->propagation == KUBE_PROPAGATION_DEFAULT &&
        r->id == KUBE_RES_JOB) {
        warn_say(rules->warnings,
                 "child pods are preserved by default when jobs are deleted; set "
                 "propagationPolicy=Background to remove them or set propagationPolicy=Orphan to "
                 "suppress this warning");
    }
    if (r->id == KUBE_RES_CUSTOM_RESOURCE_DEFINITION && !pending
            ? !rules_end_definition(rules, object)
            : !rules_set_propagation(rules, options, object, &changed)) {
        return KVS_E_NOMEM;
    }
    waits = yyjson_mut_arr_size(kube_json_get(metadata, "finalizers")) > 0 ||
            rules_has_spec_finalizers(r, object);
    *ret_gone = !waits && grace == 0;
    *ret_same = pending && !*ret_gone && grace >= before && !changed;
    /* A pod is marked even if it goes at once: the answer shows it. */
    if ((*ret_gone && !is_graceful) || (pending && grace >= before)) {
        return 0;
    }
    if (r->id == KUBE_RES_CUSTOM_RESOURCE_DEFINITION) { /* no grace period, no new generation */
        return kube_meta_set_time(rules->doc, object, "deletionTimestamp",
                                  rules_time(rules->now_ns));
    }
    return rules_mark(rules, object, grace) && rules_terminate_namespace(rules, object)
               ? 0
               : KVS_E_NOMEM;
}
