/* Validates a webhook's response, and reads its decision, patch and warnings. */
#include "kube/access/webhook/review.h"

#include <string.h>

#include "base/alloc.h"
#include "base/base64.h"
#include "base/view.h"
#include "kube/object/patch/patch_json.h"

enum { FAILURE_LEAST = 400, FAILURE_MOST = 999 /* HTTP has three digits */ };

/* ---- denials --------------------------------------------------------------------------------- */

static const char *told_text(struct kube_status *status, yyjson_mut_val *object, const char *name)
{
    struct kvs_view text = kube_json_get_str(object, name);
    const char *copy =
        text.len == 0 ? "" : arena_strndup(&status->arena, text.data, strnlen(text.data, text.len));

    return copy == NULL ? "" : copy;
}

static void told_causes(struct kube_status *status, yyjson_mut_val *causes)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(causes);
    yyjson_mut_val *cause;

    status->causes =
        arena_calloc(&status->arena, yyjson_mut_arr_size(causes) + 1, sizeof *status->causes);
    while (status->causes != NULL && (cause = yyjson_mut_arr_iter_next(&it)) != NULL) {
        status->causes[status->n_causes++] =
            (struct kube_cause){.reason = told_text(status, cause, "reason"),
                                .message = view_str(told_text(status, cause, "message")),
                                .field = view_str(told_text(status, cause, "field"))};
    }
}

/* Clients tell refusals apart by reason and details, so these are passed on. */
static void told_details(struct kube_status *status, yyjson_mut_val *result)
{
    yyjson_mut_val *details = kube_json_get(result, "details");
    int64_t retry_after_s = kube_json_get_int(details, "retryAfterSeconds", 0);

    status->reason = told_text(status, result, "reason");
    if (!yyjson_mut_is_obj(details)) {
        return;
    }
    status->has_details = true;
    status->name = view_str(told_text(status, details, "name"));
    status->group = told_text(status, details, "group");
    status->kind = told_text(status, details, "kind");
    status->uid = view_str(told_text(status, details, "uid"));
    status->retry_after_s =
        retry_after_s < 0 || retry_after_s > INT32_MAX ? 0 : (unsigned)retry_after_s;
    told_causes(status, kube_json_get(details, "causes"));
}

static int
answer_refuse(const struct kube_hook *hook, yyjson_mut_val *result, struct kube_status *status)
{
    int64_t code = kube_json_get_int(result, "code", 0);
    struct kvs_view said = kube_json_get_str(result, "message");
    BUF(text);

    if (said.len == 0) {
        said = kube_json_get_str(result, "reason");
    }
    buf_printf(&text, "admission webhook \"%.*s\" denied the request%s", (int)hook->name.len,
               (const char *)hook->name.data, said.len == 0 ? " without explanation" : ": ");
    buf_append_view(&text, said);
    kube_status_plain(status,
                      code < FAILURE_LEAST || code > FAILURE_MOST ? FAILURE_LEAST : (unsigned)code,
                      buf_view(&text));
    told_details(status, result);
    return KVS_E_INVALID;
}

/* ---- validation ------------------------------------------------------------------------------ */

static int answer_malformed(struct buf *why, const char *text)
{
    buf_printf(why, "received invalid webhook response: %s", text);
    return KVS_E_MALFORMED;
}

/* Most of these checks do not apply to v1beta1. */
static int
answer_check(const struct kube_hook *hook, const char *uid, yyjson_mut_val *review, struct buf *why)
{
    yyjson_mut_val *response = kube_json_get(review, "response");
    yyjson_mut_val *allowed = kube_json_get(response, "allowed");
    struct kvs_view said = kube_json_get_str(response, "uid");
    bool has_patch = kube_json_get_str(response, "patch").len > 0;
    bool has_type = kube_json_is_set(kube_json_get(response, "patchType"));

    if (kube_json_is_set(allowed) && !yyjson_mut_is_bool(allowed)) {
        return answer_malformed(why, "response.allowed is neither true nor false");
    }
    if (hook->wants_beta) {
        return 0;
    }
    if (!view_equal_str(said, uid)) {
        buf_printf(why, "received invalid webhook response: expected response.uid=\"%s\", got ",
                   uid);
        kube_json_quote(why, said);
        return KVS_E_MALFORMED;
    }
    if (!kube_json_is(review, "kind", "AdmissionReview") ||
        !kube_json_is(review, "apiVersion", "admission.k8s.io/v1")) {
        struct kvs_view version = kube_json_get_str(review, "apiVersion");
        struct kvs_view kind = kube_json_get_str(review, "kind");

        buf_printf(why,
                   "received invalid webhook response: expected webhook response of "
                   "admission.k8s.io/v1, Kind=AdmissionReview, got %.*s, Kind=%.*s",
                   (int)version.len, version.len == 0 ? "" : (const char *)version.data,
                   (int)kind.len, kind.len == 0 ? "" : (const char *)kind.data);
        return KVS_E_MALFORMED;
    }
    if (!hook->mutates && (has_patch || has_type)) {
        return answer_malformed(why, has_patch
                                         ? "validating webhook may not return response.patch"
                                         : "validating webhook may not return response.patchType");
    }
    if (has_patch != has_type) {
        return answer_malformed(
            why, has_patch ? "webhook returned response.patch but not response.patchType"
                           : "webhook returned response.patchType but not response.patch");
    }
    return 0;
}

static int answer_patch(const struct kube_hook *hook,
                        yyjson_mut_val *response,
                        yyjson_mut_doc *doc,
                        struct kube_review_answer *answer,
                        struct buf *why)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_view text = kube_json_get_str(response, "patch");
    uint8_t *patch;
    size_t len;
    size_t bad_at;
    BUF(fault);
    int err = KVS_E_MALFORMED;

    if (text.len == 0 || !hook->mutates) {
        return 0;
    }
    if (!hook->wants_beta && !kube_json_is(response, "patchType", "JSONPatch")) {
        buf_append_str(why, "unsupported patch type ");
        kube_json_quote(why, kube_json_get_str(response, "patchType"));
        return KVS_E_MALFORMED;
    }
    patch = kvs_malloc(text.len / 4 * 3 + 3);
    if (patch == NULL) {
        return KVS_E_NOMEM;
    }
    if (base64_decode(patch, text, &len, &bad_at)) {
        err = kube_json_read_into(doc, view_make(patch, len), &limits, &answer->patch, NULL);
    }
    kvs_free(patch);
    if (err == 0 && !kube_patch_json_is_list(answer->patch, &fault)) {
        buf_append_str(why, "received undecodable patch in webhook response: ");
        buf_append_view(why, buf_view(&fault));
        return KVS_E_MALFORMED;
    }
    return err == 0 || err == KVS_E_NOMEM ? err
                                          : answer_malformed(why, "the patch is not a JSON patch");
}

static void answer_warn(yyjson_mut_val *response, struct buf *warnings)
{
    JSON_EACH(value, kube_json_get(response, "warnings")) {
        buf_append_view(warnings, kube_json_str(value));
        buf_append_u8(warnings, 0);
    }
}

int kube_review_read(const struct kube_hook *hook,
                     const char *uid,
                     struct kvs_view body,
                     yyjson_mut_doc *doc,
                     struct kube_review_answer *ret_answer,
                     struct buf *warnings,
                     struct kube_status *status,
                     struct buf *why)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *review;
    yyjson_mut_val *response;
    int err = kube_json_read_into(doc, body, &limits, &review, NULL);

    *ret_answer = (struct kube_review_answer){0};
    if (err == KVS_E_NOMEM) {
        return err;
    }
    if (err != 0 || !yyjson_mut_is_obj(review)) {
        return answer_malformed(why, "the response is not a JSON object");
    }
    response = kube_json_get(review, "response");
    if (!yyjson_mut_is_obj(response)) {
        return answer_malformed(why, "webhook response was absent");
    }
    err = answer_check(hook, uid, review, why);
    if (err != 0) {
        return err;
    }
    answer_warn(response, warnings);
    ret_answer->is_allowed = kube_json_get_bool(response, "allowed");
    return ret_answer->is_allowed ? answer_patch(hook, response, doc, ret_answer, why)
                                  : answer_refuse(hook, kube_json_get(response, "status"), status);
}
