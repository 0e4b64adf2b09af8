#include "kube/storage/registry/mutation.h"

#include "base/view.h"
#include "kube/object/codec/decode.h"
#include "kube/object/custom/custom.h"
#include "kube/object/kinds/strategy.h"
#include "kube/object/managed/typed.h"
#include "kube/object/patch/patch_json.h"
#include "kube/storage/registry/registry_int.h"

static int refuse(struct buf *why, const char *what, const struct buf *cause)
{
    buf_append_str(why, what);
    buf_append_view(why, buf_view(cause));
    return cause->failed ? KVS_E_NOMEM : KVS_E_INVALID;
}

static int merge(struct kube_request *q,
                 const struct kube_resource *type,
                 yyjson_mut_val *patch,
                 yyjson_mut_val *object,
                 struct buf *why)
{
    const struct kube_message *message =
        type->custom != NULL ? NULL : kube_kind_message(request_kind_of(type));
    struct kube_typed t = {.arena = q->arena, .doc = q->doc};
    int err = message != NULL ? 0 : kube_custom_schema(kube_defined_of(type), &t.custom);
    BUF(cause);

    if (err != 0) {
        return err;
    }
    (void)yyjson_mut_obj_remove_key(patch, "apiVersion");
    (void)yyjson_mut_obj_remove_key(patch, "kind");
    err = kube_typed_validate(&t, message, patch, &cause);
    if (err == 0) {
        kube_typed_atomics(&t, message, patch, &cause);
        err = cause.len > 0 || cause.failed
                  ? refuse(why,
                           "error applying patch: invalid ApplyConfiguration: may not mutate "
                           "atomic arrays, maps or structs: ",
                           &cause)
                  : kube_typed_merge(&t, message, object, patch);
    } else if (err != KVS_E_NOMEM) {
        err = refuse(
            why, "error applying patch: failed to convert patch object to typed object: ", &cause);
    }
    return err;
}

/* `*object` becomes NULL if a test fails. */
static int
patch_json(struct kube_request *q, yyjson_mut_val *patch, yyjson_mut_val **object, struct buf *why)
{
    struct kvs_view rest;
    BUF(cause);
    int err;

    err = kube_patch_json(q->doc, *object, patch, object, &cause);
    if (err == KVS_E_INVALID && view_cut_prefix(buf_view(&cause), "testing value ", &rest)) {
        *object = NULL;
        err = 0;
    } else if (err != 0 && err != KVS_E_NOMEM) {
        err = refuse(why, "JSON Patch: ", &cause);
    }
    return err;
}

/* Unknown fields are errors, except in custom resources, where they are pruned. */
static int decode(struct kube_request *q,
                  const struct kube_resource *type,
                  yyjson_mut_val *object,
                  struct buf *why)
{
    struct kube_report report;
    int err;

    if (!yyjson_mut_is_obj(object)) {
        buf_append_str(why, "the result of the patch is not an object");
        return KVS_E_INVALID;
    }
    kube_report_init(&report, type->custom == NULL);
    err = request_decode_as(q, type, object, &report);
    buf_append_view(why, buf_view(&report.error));
    if (err == 0 && report.n_findings > 0) {
        kube_report_strict(&report, why);
        err = KVS_E_INVALID;
    }
    kube_report_fini(&report);
    return err;
}

int kube_request_mutate(struct kube_request *q,
                        const struct kube_resource *type,
                        yyjson_mut_val *patch,
                        yyjson_mut_val **object,
                        struct buf *why)
{
    const struct kube_change change = {
        .resource = type, .sub = q->route->sub, .doc = q->doc, .gates = &q->registry->gates};
    yyjson_mut_val *copy = kube_json_copy(q->doc, *object);
    bool is_json = yyjson_mut_is_arr(patch);
    int err = copy == NULL ? KVS_E_NOMEM
              : is_json    ? patch_json(q, patch, &copy, why)
                           : merge(q, type, patch, copy, why);

    if (err == 0 && copy != NULL) {
        err = decode(q, type, copy, why);
        err = err == KVS_E_INVALID && is_json ? KVS_E_MALFORMED : err;
    }
    if (err == KVS_E_TOO_LONG) {
        buf_append_str(why, "the result of the patch is nested too deeply");
        return KVS_E_INVALID;
    }
    if (err != 0 || copy == NULL) {
        return err;
    }
    *object = copy;
    if (kube_request_type(q) != q->route->resource) {
        return 0;
    }
    err = kube_strategy_default(&change, copy);
    return err != 0 ? err : request_normalise(q, type, copy);
}

int kube_request_readmit(struct kube_request *q, bool *ret_changed)
{
    yyjson_mut_val *before;
    int err;

    *ret_changed = false;
    if (q->admission.object == NULL) {
        return 0;
    }
    err = request_check_remade(q);
    if (err == 0) {
        err = request_default(q, q->object);
    }
    if (err != 0) {
        return err;
    }
    before = kube_json_copy(q->doc, q->object);
    if (before == NULL) {
        return KVS_E_NOMEM;
    }
    q->admission.object = q->object;
    err = kube_admission_mutate(&q->admission);
    *ret_changed = !kube_json_equal(before, q->object);
    return err;
}
