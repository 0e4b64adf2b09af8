#include "kube/access/webhook/conversion.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/meta/field_error.h"
#include "kube/object/meta/meta_validate.h"

#define GROUP "apiextensions.k8s.io"

/* ---- the request ----------------------------------------------------------------------------- */

const char *kube_conversion_version(yyjson_mut_val *webhook)
{
    static const char *const known[] = {"v1", "v1beta1"};
    yyjson_mut_val *versions = kube_json_get(webhook, "conversionReviewVersions");

    JSON_EACH(version, versions) {
        for (size_t i = 0; i < ARRAY_LEN(known); i++) {
            if (yyjson_mut_equals_str(version, known[i])) {
                return known[i];
            }
        }
    }
    return NULL;
}

int kube_conversion_write(const struct kube_conversion_review *review, struct buf *to)
{
    buf_printf(to,
               "{\"kind\":\"ConversionReview\",\"apiVersion\":\"" GROUP "/%s\",\"request\":{"
               "\"uid\":\"%s\",\"desiredAPIVersion\":\"%s/%s\",\"objects\":[",
               review->version, review->uid, review->to->group, review->to->version);
    for (size_t i = 0; i < review->n; i++) {
        buf_append_str(to, i == 0 ? "" : ",");
        buf_append_view(to, kube_item_json(review->items[i]));
    }
    buf_append_str(to, "]},\"response\":{\"uid\":\"\",\"convertedObjects\":null,"
                       "\"result\":{\"metadata\":{}}}}");
    return to->failed ? KVS_E_NOMEM : 0;
}

/* ---- error messages -------------------------------------------------------------------------- */

/* A response while it is parsed. */
struct reading {
    const struct kube_conversion_review *review;
    yyjson_mut_doc *doc;
    size_t at; /* index of the current object */
    struct buf *why;
};

static void put_kind(struct buf *to, yyjson_mut_val *object)
{
    buf_append_view(to, kube_json_get_str(object, "apiVersion"));
    buf_append_str(to, ", Kind=");
    buf_append_view(to, kube_json_get_str(object, "kind"));
}

void kube_conversion_name(const struct kube_conversion_review *review, struct buf *to)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;

    buf_append_str(to, "conversion webhook for ");
    if (kube_json_read(kube_item_json(review->items[0]), &limits, kube_json_heap(), &doc, NULL) !=
        0) {
        to->failed = true; /* out of memory: the JSON is known to be valid */
        return;
    }
    put_kind(to, yyjson_mut_doc_get_root(doc));
    yyjson_mut_doc_free(doc);
}

/* The response as a whole is unusable. */
static int reading_failed(struct reading *r, const char *text)
{
    kube_conversion_name(r->review, r->why);
    buf_append_str(r->why, " failed: ");
    buf_append_str(r->why, text);
    return r->why->failed ? KVS_E_NOMEM : KVS_E_INVALID;
}

/* The message about an object depends on whether it is the only one in the review. */
enum complaint { ABOUT_TYPE, ABOUT_IDENTITY, ABOUT_METADATA };

static void reading_complain(struct reading *r, enum complaint about)
{
    static const char *const alone[] = {
        "invalid object at index 0: ", "invalid object: ", "invalid metadata: "};
    static const char *const among[] = {"invalid converted object at index ",
                                        "invalid converted object at index ",
                                        "invalid metadata in object at index "};

    kube_conversion_name(r->review, r->why);
    buf_append_str(r->why, " returned ");
    if (r->review->n == 1) {
        buf_append_str(r->why, alone[about]);
    } else {
        buf_printf(r->why, "%s%zu: ", among[about], r->at);
    }
}

static int reading_refused(const struct reading *r)
{
    return r->why->failed ? KVS_E_NOMEM : KVS_E_INVALID;
}

/* ---- one object ------------------------------------------------------------------------------ */

static int check_type(struct reading *r, yyjson_mut_val *before, yyjson_mut_val *object)
{
    const struct kube_resource *to = r->review->to;
    struct kvs_view version = kube_json_get_str(object, "apiVersion");
    struct kvs_view kind = kube_json_get_str(object, "kind");
    struct kvs_view kind_before = kube_json_get_str(before, "kind");
    char wanted[KUBE_API_VERSION_MAX];

    (void)snprintf(wanted, sizeof wanted, "%s/%s", to->group, to->version);
    if (view_equal_str(version, wanted) && view_equal(kind, kind_before)) {
        return 0;
    }
    reading_complain(r, ABOUT_TYPE);
    if (!view_equal_str(version, wanted)) {
        buf_printf(r->why, "invalid groupVersion (expected %s, received ", wanted);
        buf_append_view(r->why, version);
    } else {
        buf_append_str(r->why, "invalid kind (expected ");
        buf_append_view(r->why, kind_before);
        buf_append_str(r->why, ", received ");
        buf_append_view(r->why, kind);
    }
    buf_append_str(r->why, ")");
    return reading_refused(r);
}

static int check_identity(struct reading *r, yyjson_mut_val *before, yyjson_mut_val *object)
{
    static const char *const members[][2] = {
        {"name", "name"}, {"namespace", "namespace"}, {"uid", "UID"}};
    yyjson_mut_val *old = kube_json_get(before, "metadata");
    yyjson_mut_val *new = kube_json_get(object, "metadata");

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        struct kvs_view a = kube_json_get_str(old, members[i][0]);
        struct kvs_view b = kube_json_get_str(new, members[i][0]);

        if (!view_equal(a, b)) {
            reading_complain(r, ABOUT_IDENTITY);
            buf_printf(r->why, "must have the same %s: ", members[i][1]);
            buf_append_view(r->why, a);
            buf_append_str(r->why, " != ");
            buf_append_view(r->why, b);
            return reading_refused(r);
        }
    }
    return 0;
}

/* Labels or annotations must be a map of strings. */
static int check_texts(struct reading *r, const char *name, yyjson_mut_val *map)
{
    if (!yyjson_mut_is_obj(map)) {
        reading_complain(r, ABOUT_METADATA);
        buf_printf(r->why, "invalid metadata.%s in converted object: not an object", name);
        return reading_refused(r);
    }
    JSON_EACH_KEY(key, map) {
        if (!yyjson_mut_is_str(yyjson_mut_obj_iter_get_val(key))) {
            reading_complain(r, ABOUT_METADATA);
            buf_printf(r->why, "metadata.%s[", name);
            buf_append_view(r->why, kube_json_str(key));
            buf_append_str(r->why, "] must be a string in converted object");
            return reading_refused(r);
        }
    }
    return 0;
}

/* A map that the webhook has changed is validated like a client's. */
static int check_map(struct reading *r, const char *name, yyjson_mut_val *map, yyjson_mut_val *old)
{
    bool is_labels = strcmp(name, "labels") == 0;
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path path = kube_path_child(&metadata, is_labels ? "labels" : "annotation");
    struct kube_errors errors;
    int err = check_texts(r, name, map);

    if (err != 0 || (old != NULL && kube_json_equal(map, old))) {
        return err;
    }
    kube_errors_init(&errors);
    if (is_labels) {
        kube_meta_validate_labels(map, &path, &errors);
    } else {
        kube_meta_validate_annotations(map, &path, &errors);
    }
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        reading_complain(r, ABOUT_METADATA);
        kube_errors_print(&errors, r->why);
        err = reading_refused(r);
    }
    kube_errors_fini(&errors);
    return err;
}

/* Restores the original metadata, except for the webhook's labels and annotations. */
static int restore_metadata(struct reading *r, yyjson_mut_val *before, yyjson_mut_val *object)
{
    static const char *const maps[] = {"labels", "annotations"};
    yyjson_mut_val *old = kube_json_get(before, "metadata");
    yyjson_mut_val *new = kube_json_get(object, "metadata");
    struct kube_edit e = {.doc = r->doc};

    if (!yyjson_mut_is_obj(new)) {
        reading_complain(r, ABOUT_METADATA);
        buf_append_str(r->why, new == NULL ? "missing metadata in converted object"
                                           : "invalid metadata in converted object");
        return reading_refused(r);
    }
    for (size_t i = 0; i < ARRAY_LEN(maps); i++) {
        yyjson_mut_val *map = kube_json_get(new, maps[i]);
        int err =
            kube_json_is_set(map) ? check_map(r, maps[i], map, kube_json_get(old, maps[i])) : 0;

        if (err != 0) {
            return err;
        }
        edit_copy(&e, old, maps[i], kube_json_is_set(map) ? map : NULL);
    }
    edit_copy(&e, object, "metadata", old);
    return e.failed ? KVS_E_NOMEM : 0;
}

static int read_object(struct reading *r, yyjson_mut_val *object)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *before;
    int err = kube_json_read_into(r->doc, kube_item_json(r->review->items[r->at]), &limits, &before,
                                  NULL);

    if (err != 0) {
        return KVS_E_NOMEM; /* the JSON is known to be valid */
    }
    err = check_type(r, before, object);
    if (err == 0) {
        err = check_identity(r, before, object);
    }
    return err != 0 ? err : restore_metadata(r, before, object);
}

/* ---- the response ---------------------------------------------------------------------------- */

/* v1beta1 was never this strict, and its webhooks rely on that. */
static int check_review(struct reading *r,
                        yyjson_mut_val *answer,
                        yyjson_mut_val *response,
                        const char *version)
{
    struct kvs_view uid = kube_json_get_str(response, "uid");
    BUF(text);
    int err = 0;

    if (strcmp(version, "v1") != 0) {
        return 0;
    }
    if (!kube_json_is(answer, "apiVersion", GROUP "/v1") ||
        !kube_json_is(answer, "kind", "ConversionReview")) {
        buf_append_str(&text,
                       "expected webhook response of " GROUP "/v1, Kind=ConversionReview, got ");
        put_kind(&text, answer);
    } else if (yyjson_mut_is_obj(response) && !view_equal_str(uid, r->review->uid)) {
        buf_printf(&text, "expected response.uid=\"%s\", got ", r->review->uid);
        kube_json_quote(&text, uid);
    }
    if (text.len > 0 || text.failed) {
        buf_append_u8(&text, 0);
        err = text.failed ? KVS_E_NOMEM : reading_failed(r, (const char *)text.data);
    }
    return err;
}

static int check_result(struct reading *r, yyjson_mut_val *result)
{
    struct kvs_view message = kube_json_get_str(result, "message");
    BUF(text);

    if (kube_json_is(result, "status", "Success")) {
        return 0;
    }
    if (message.len > 0) {
        buf_append_view(&text, message);
    } else {
        buf_append_str(&text, "response.result.status was '");
        buf_append_view(&text, kube_json_get_str(result, "status"));
        buf_append_str(&text, "', not 'Success'");
    }
    buf_append_u8(&text, 0);
    return text.failed ? KVS_E_NOMEM : reading_failed(r, (const char *)text.data);
}

static int read_objects(struct reading *r, yyjson_mut_val *objects)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(objects);
    size_t n = yyjson_mut_arr_size(objects);
    yyjson_mut_val *object;
    int err = 0;

    if (n != r->review->n) {
        kube_conversion_name(r->review, r->why);
        buf_printf(r->why, " returned %zu objects, expected %zu", n, r->review->n);
        return reading_refused(r);
    }
    while (err == 0 && (object = yyjson_mut_arr_iter_next(&it)) != NULL) {
        err = read_object(r, object);
        r->at++;
    }
    return err;
}

int kube_conversion_read(const struct kube_conversion_review *review,
                         struct kvs_view body,
                         yyjson_mut_doc *doc,
                         yyjson_mut_val **ret_objects,
                         struct buf *why)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct reading r = {.review = review, .doc = doc, .why = why};
    yyjson_mut_val *answer;
    yyjson_mut_val *response;
    int err = kube_json_read_into(doc, body, &limits, &answer, NULL);

    if (err != 0) {
        return err == KVS_E_NOMEM ? err
                                  : reading_failed(&r, "the response is not a ConversionReview");
    }
    response = kube_json_get(answer, "response");
    err = check_review(&r, answer, response, review->version);
    if (err == 0 && !yyjson_mut_is_obj(response)) {
        err = reading_failed(&r, "no response provided");
    }
    if (err == 0) {
        err = check_result(&r, kube_json_get(response, "result"));
    }
    *ret_objects = kube_json_get(response, "convertedObjects");
    return err != 0 ? err : read_objects(&r, *ret_objects);
}
