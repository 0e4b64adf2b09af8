/* What becomes of an object by a request's patch. Texts as kube-apiserver's patch handler has them:
 * a patch whose result is no object of the kind is not a bad request but an invalid one, and shows
 * the patch. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/codec/decode.h"
#include "kube/object/kinds/convert.h"
#include "kube/object/patch/patch_json.h"
#include "kube/object/patch/patch_merge.h"
#include "kube/object/patch/patch_strategic.h"
#include "kube/storage/registry/registry_int.h"
#include "kube/storage/registry/request_type.h"

static const char accepted_custom[] = "application/json-patch+json, application/merge-patch+json, "
                                      "application/apply-patch+yaml";
static const char accepted_patches[] = "application/json-patch+json, application/merge-patch+json, "
                                       "application/strategic-merge-patch+json, "
                                       "application/apply-patch+yaml";

/* --- a patch as Go prints it ------------------------------------------------------------------ */

struct member {
    struct kvs_view name;
    yyjson_mut_val *value;
};

static int member_compare(const void *a, const void *b)
{
    return view_compare(((const struct member *)a)->name, ((const struct member *)b)->name);
}

static void patch_print(struct arena *arena, struct buf *to, yyjson_mut_val *value);

/* Maps come sorted. */
static void patch_print_map(struct arena *arena, struct buf *to, yyjson_mut_val *object)
{
    size_t n = yyjson_mut_obj_size(object);
    struct member *members = arena_calloc(arena, n + 1, sizeof *members);
    yyjson_mut_obj_iter iter;
    yyjson_mut_val *key;

    if (members == NULL) {
        to->failed = true;
        return;
    }
    yyjson_mut_obj_iter_init(object, &iter);
    for (size_t i = 0; (key = yyjson_mut_obj_iter_next(&iter)) != NULL; i++) {
        members[i] = (struct member){kube_json_str(key), yyjson_mut_obj_iter_get_val(key)};
    }
    qsort(members, n, sizeof *members, member_compare);
    buf_append_str(to, "map[");
    for (size_t i = 0; i < n; i++) {
        buf_append_str(to, i == 0 ? "" : " ");
        buf_append_view(to, members[i].name);
        buf_append_u8(to, ':');
        patch_print(arena, to, members[i].value);
    }
    buf_append_u8(to, ']');
}

static void patch_print_list(struct arena *arena, struct buf *to, yyjson_mut_val *list)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *value;

    yyjson_mut_arr_iter_init(list, &iter);
    buf_append_u8(to, '[');
    for (size_t i = 0; (value = yyjson_mut_arr_iter_next(&iter)) != NULL; i++) {
        buf_append_str(to, i == 0 ? "" : " ");
        patch_print(arena, to, value);
    }
    buf_append_u8(to, ']');
}

/* As deep as JSON may be that was read. */
static void patch_print(struct arena *arena, struct buf *to, yyjson_mut_val *value)
{
    if (yyjson_mut_is_obj(value)) {
        patch_print_map(arena, to, value);
    } else if (yyjson_mut_is_arr(value)) {
        patch_print_list(arena, to, value);
    } else if (yyjson_mut_is_str(value)) {
        buf_append_view(to, kube_json_str(value));
    } else if (yyjson_mut_is_null(value)) {
        buf_append_str(to, "<nil>");
    } else if (kube_json_write(to, value) != 0) {
        to->failed = true;
    }
}

/* --- refusals --------------------------------------------------------------------------------- */

/* What a strategic patch, which never becomes JSON again, says of a value of the wrong type, made
 * from what decoding says: "json: cannot unmarshal string into ... of type int32". */
static void patch_explain(struct buf *to, struct kvs_view why)
{
    static const char start[] = "json: cannot unmarshal ";
    static const char type_start[] = " of type ";
    const char *text = (const char *)why.data;
    const char *type = why.len == 0 ? NULL : memmem(text, why.len, type_start, strlen(type_start));
    struct kvs_view go_type;
    const char *given;

    if (type == NULL || !view_starts_with(why, start)) {
        buf_append_view(to, why);
        return;
    }
    type += strlen(type_start);
    go_type = view_make(type, why.len - (size_t)(type - text));
    given = text[strlen(start)] == 'o'   ? "map"
            : text[strlen(start)] == 'a' ? "slice"
            : text[strlen(start)] == 'n' ? "int64"
            : text[strlen(start)] == 'b' ? "bool"
                                         : "string";
    if (view_starts_with(go_type, "[]")) {
        buf_printf(to, "cannot restore slice from %s", given);
    } else if (view_starts_with(go_type, "map[")) {
        buf_printf(to, "cannot restore map from %s", given);
    } else if (memchr(go_type.data, '.', go_type.len) != NULL) {
        buf_printf(to, "cannot restore struct from: %s", given);
    } else {
        buf_append_str(to, "unrecognized type: ");
        buf_append_view(to, go_type);
    }
}

/* The result is not what the resource is. */
static int patch_invalid(struct kube_request *q,
                         yyjson_mut_val *patch,
                         yyjson_mut_val *object,
                         struct kvs_view why)
{
    static const struct kube_resource none = {.group = "", .kind = ""};
    struct kube_path path = kube_path_root("patch");
    struct kube_errors errors;
    struct buf value;
    struct buf text;
    int err;

    kube_errors_init(&errors);
    buf_init(&value);
    buf_init(&text);
    if (q->media == KUBE_MEDIA_STRATEGIC_PATCH) {
        struct arena arena;

        arena_init(&arena, 0);
        patch_print(&arena, &value, patch);
        arena_fini(&arena);
        patch_explain(&text, why);
    } else {
        value.failed = kube_json_write(&value, object) != 0 || value.failed;
        buf_append_view(&text, why);
    }
    buf_append_u8(&text, '\0');
    err = value.failed || text.failed ? KVS_E_NOMEM : 0;
    if (err == 0) {
        kube_errors_invalid(&errors, &path, kube_bad_string(buf_view(&value)),
                            (const char *)text.data);
        err = kube_errors_result(&errors);
    }
    if (err == KVS_E_INVALID) {
        kube_status_invalid(&q->status, &none, view_make("", 0), &errors);
    }
    buf_fini(&value);
    buf_fini(&text);
    kube_errors_fini(&errors);
    return err;
}

/* What a patch that does not apply is called: by the code of the answer. */
static int patch_failed(struct kube_request *q, int err, const struct buf *why)
{
    if (err == KVS_E_NOMEM) {
        return err;
    }
    if (err == KVS_E_TOO_LONG) {
        kube_status_too_much(&q->status, why->len > 0 ? buf_view(why) : view_str(REQUEST_TOO_DEEP));
    } else if (err == KVS_E_INVALID) {
        kube_status_unprocessable(&q->status);
    } else if (err == KVS_E_NOT_FOUND) {
        kube_status_plain(&q->status, 500, buf_view(why));
    } else {
        kube_status_bad_request(&q->status, "%.*s", (int)why->len, (const char *)why->data);
    }
    return KVS_E_INVALID;
}

static int patch_no_list(struct kube_request *q, yyjson_mut_val *patch)
{
    const char *type = yyjson_mut_is_obj(patch)    ? "object"
                       : yyjson_mut_is_str(patch)  ? "string"
                       : yyjson_mut_is_bool(patch) ? "bool"
                                                   : "number";

    kube_status_bad_request(&q->status,
                            "error decoding patch: json: cannot unmarshal %s into Go value of type "
                            "[]handlers.jsonPatchOp",
                            type);
    return KVS_E_INVALID;
}

/* In a strategic patch, Kubernetes takes 2.0 for an integer. */
static void patch_make_integers(yyjson_mut_val *value)
{
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(value);
    yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(value);
    double real = yyjson_mut_get_real(value);
    yyjson_mut_val *inner;

    if (yyjson_mut_is_real(value) && fabs(real) <= 0x1p53 && (double)(int64_t)real == real) {
        (void)yyjson_mut_set_sint(value, (int64_t)real);
    }
    while ((inner = yyjson_mut_obj_iter_next(&members)) != NULL) {
        patch_make_integers(yyjson_mut_obj_iter_get_val(inner));
    }
    while ((inner = yyjson_mut_arr_iter_next(&items)) != NULL) {
        patch_make_integers(inner);
    }
}

static int patch_apply(struct kube_request *q, yyjson_mut_val **target, yyjson_mut_val *patch)
{
    struct buf why;
    int err;

    if (yyjson_mut_is_null(patch) && q->media != KUBE_MEDIA_MERGE_PATCH) {
        return 0;
    }
    if (q->media == KUBE_MEDIA_JSON_PATCH && !yyjson_mut_is_arr(patch)) {
        return patch_no_list(q, patch);
    }
    buf_init(&why);
    if (q->media == KUBE_MEDIA_JSON_PATCH) {
        err = kube_patch_json(q->doc, *target, patch, target, &why);
    } else if (q->media == KUBE_MEDIA_STRATEGIC_PATCH) {
        patch_make_integers(patch);
        err = kube_patch_strategic(q->doc, kube_kind_message(request_kind_of(kube_request_type(q))),
                                   *target, patch, target, &why);
    } else {
        kube_patch_merge_prune(patch);
        err = kube_patch_merge(q->doc, *target, patch, &why);
    }
    if (err != 0) {
        err = patch_failed(q, err, &why);
    }
    buf_fini(&why);
    return err;
}

/* A list of operations, or an object. */
static int patch_read(struct kube_request *q, yyjson_mut_val **ret_patch)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const char *what = q->media == KUBE_MEDIA_STRATEGIC_PATCH ? "" : "error decoding patch: ";
    struct kvs_error error = {0};
    int err = kube_json_read_into(q->doc, q->body, &limits, ret_patch, &error);

    if (err == 0 || err == KVS_E_NOMEM) {
        return err;
    }
    if (error.code == KVS_E_TOO_LONG) {
        kube_status_too_much(&q->status, view_str(error.msg));
    } else {
        kube_status_bad_request(&q->status, "%s%s", what, error.msg);
    }
    return KVS_E_INVALID;
}

int request_check_patch_media(struct kube_request *q)
{
    bool is_custom = q->route->resource->custom != NULL; /* there are no merge keys */

    if (q->media == KUBE_MEDIA_MERGE_PATCH || q->media == KUBE_MEDIA_JSON_PATCH ||
        q->media == KUBE_MEDIA_APPLY_PATCH ||
        (q->media == KUBE_MEDIA_STRATEGIC_PATCH && !is_custom)) {
        return 0;
    }
    kube_status_unsupported_media(&q->status, is_custom ? accepted_custom : accepted_patches);
    return KVS_E_INVALID;
}

static int patch_copy(struct kube_request *q,
                      yyjson_mut_val *old,
                      yyjson_mut_val **ret_patch,
                      yyjson_mut_val **ret_object)
{
    yyjson_mut_val *target = kube_json_copy(q->doc, old);
    int err;

    if (target == NULL) {
        return KVS_E_NOMEM;
    }
    err = patch_read(q, ret_patch);
    if (err == 0) {
        err = patch_apply(q, &target, *ret_patch);
    }
    if (err == 0 && !yyjson_mut_is_obj(target)) {
        kube_status_unprocessable(&q->status);
        err = KVS_E_INVALID;
    }
    *ret_object = target;
    return err;
}

/* The result in normal form; what the patch brought that the kind does not have is judged. */
static int patch_typed(struct kube_request *q,
                       const struct kube_resource *type,
                       yyjson_mut_val *patch,
                       yyjson_mut_val *object)
{
    struct kube_report report;
    struct buf text;
    int err;

    kube_report_init(&report, q->query->validation != KUBE_VALIDATION_IGNORE);
    report.omits_keys = q->media == KUBE_MEDIA_STRATEGIC_PATCH;
    buf_init(&text);
    err = request_decode_as(q, type, object, &report);
    if (err == KVS_E_INVALID) {
        err = patch_invalid(q, patch, object, buf_view(&report.error));
    } else if (err == KVS_E_TOO_LONG) {
        err = patch_invalid(q, patch, object, view_str("exceeded max depth"));
    } else if (err == 0 && q->query->validation == KUBE_VALIDATION_STRICT &&
               kube_report_finding(&report, 0) != NULL) {
        kube_report_strict(&report, &text);
        err = patch_invalid(q, patch, object, buf_view(&text));
    } else if (err == 0) {
        request_warn(q, &report);
    }
    buf_fini(&text);
    kube_report_fini(&report);
    return err;
}

static int patch_check_rollback(struct kube_request *q, yyjson_mut_val *object)
{
    if (request_bad_rollback(q, object).len == 0) {
        return 0;
    }
    if (q->media == KUBE_MEDIA_MERGE_PATCH || q->media == KUBE_MEDIA_JSON_PATCH) {
        return patch_invalid(q, NULL, object, view_str(REQUEST_BAD_ROLLBACK));
    }
    kube_status_plain(&q->status, 500, view_str(REQUEST_BAD_ROLLBACK));
    return KVS_E_INVALID;
}

static int patch_settle_type(struct kube_request *q,
                             yyjson_mut_val *patch,
                             yyjson_mut_val *object,
                             const struct kube_resource **type)
{
    BUF(why);
    int err = request_settle_type(q, object, type, &why);

    return err == KVS_E_MALFORMED ? patch_invalid(q, patch, object, buf_view(&why)) : err;
}

int request_patch(struct kube_request *q, yyjson_mut_val *old, yyjson_mut_val **ret_object)
{
    const struct kube_resource *type = kube_request_type(q);
    const struct kube_resource *given = type;
    yyjson_mut_val *patch;
    int err;

    if (q->media == KUBE_MEDIA_APPLY_PATCH) {
        err = request_apply(q, old, ret_object);
        if (err == 0) {
            err = request_check_kind(q, q->route->resource, *ret_object);
        }
        err = err == 0 ? patch_check_rollback(q, *ret_object) : err;
        return err == 0 ? request_typed(q, q->route->resource, *ret_object, false) : err;
    }
    err = patch_copy(q, old, &patch, ret_object);
    if (err == 0) {
        err = patch_settle_type(q, patch, *ret_object, &given);
    }
    if (err == 0) {
        err = request_check_replicas(q, *ret_object);
    }
    err = err == 0 ? patch_check_rollback(q, *ret_object) : err;
    err = err == 0 ? patch_typed(q, given, patch, *ret_object) : err;
    if (err != 0 || given == type) {
        return err;
    }
    err = kube_convert(q->doc, *ret_object, given, type, NULL);
    return err == 0 ? request_normalise(q, type, *ret_object) : err;
}
