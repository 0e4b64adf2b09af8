/* What a request carries: an object or options, decoded and checked against the resource that it
 * was sent to. Texts as kube-apiserver's handlers have them. */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/codec/decode.h"
#include "kube/object/codec/proto.h"
#include "kube/object/json/stored.h"
#include "kube/object/json/yaml.h"
#include "kube/object/kinds/convert.h"
#include "kube/object/kinds/extensions/custom_object.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/registry_int.h"
#include "kube/storage/registry/request_type.h"
#include "kube/object/rest/query.h"
#include "kube/object/managed/field_text.h"

/* Options, reviews, bindings and the like are decoded on the loop. This leaves room for the most
 * annotations that an object may have. */
enum { UNSTORED_BYTES_MAX = 320 * 1024, UNSTORED_YAML_BYTES_MAX = 64 * 1024 };

static const char accepted_objects[] =
    "application/json, application/yaml, application/vnd.kubernetes.protobuf";

enum kube_media kube_media_parse(struct kvs_view content_type)
{
    static const struct {
        const char *name;
        enum kube_media media;
    } names[] = {
        {"application/json", KUBE_MEDIA_JSON},
        {"application/vnd.kubernetes.protobuf", KUBE_MEDIA_PROTOBUF},
        {"application/yaml", KUBE_MEDIA_YAML},
        {"application/json-patch+json", KUBE_MEDIA_JSON_PATCH},
        {"application/merge-patch+json", KUBE_MEDIA_MERGE_PATCH},
        {"application/strategic-merge-patch+json", KUBE_MEDIA_STRATEGIC_PATCH},
        {"application/apply-patch+yaml", KUBE_MEDIA_APPLY_PATCH},
    };
    size_t len = 0;

    while (len < content_type.len && ((const char *)content_type.data)[len] != ';' &&
           ((const char *)content_type.data)[len] != ' ') {
        len++;
    }
    if (len == 0) {
        return KUBE_MEDIA_NONE;
    }
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (len == strlen(names[i].name) &&
            strncasecmp(content_type.data, names[i].name, len) == 0) {
            /* Kubernetes compares the types of patches as plain text. */
            bool is_exact = view_starts_with(content_type, names[i].name) &&
                            !view_starts_with(view_skip(content_type, len), " ");

            return is_exact || strstr(names[i].name, "patch") == NULL ? names[i].media
                                                                      : KUBE_MEDIA_UNKNOWN;
        }
    }
    return KUBE_MEDIA_UNKNOWN;
}

/* --- objects ---------------------------------------------------------------------------------- */

const struct kube_kind *request_kind_of(const struct kube_resource *r)
{
    const struct kube_kind *kind =
        kube_kind_find(view_str(r->group), view_str(r->version), view_str(r->kind));

    kvs_assert(kind != NULL); /* test_kube_resource: the tables fit together */
    return kind;
}

static int request_parse_failed(struct kube_request *q, const struct kvs_error *error)
{
    if (q->body.len > KUBE_JSON_BYTES_MAX) {
        kube_status_too_large(&q->status, KUBE_JSON_BYTES_MAX);
    } else {
        kube_status_bad_request(&q->status,
                                "the object provided is unrecognized (must be of type %s): "
                                "couldn't get version/kind; json parse error: %s",
                                kube_request_type(q)->kind, error->msg);
    }
    return KVS_E_INVALID;
}

static int request_read_json(struct kube_request *q, yyjson_mut_val **ret_value)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_error error = {0};
    int err = kube_json_read_into(q->doc, q->body, &limits, ret_value, &error);

    return err == 0 || err == KVS_E_NOMEM ? err : request_parse_failed(q, &error);
}

static int request_read_proto(struct kube_request *q, yyjson_mut_val **ret_value)
{
    const struct kube_kind *kind;
    int err = kube_proto_decode(q->doc, q->body, &kind, ret_value);

    if (err == 0 || err == KVS_E_NOMEM) {
        return err;
    }
    kube_status_bad_request(&q->status,
                            "the object provided is unrecognized (must be of type %s): %s",
                            kube_request_type(q)->kind, kvs_strerror(err));
    return KVS_E_INVALID;
}

static int request_read_yaml(struct kube_request *q, yyjson_mut_val **ret_value)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_error error = {0};
    int err = kube_yaml_read_into(q->doc, q->body, &limits, ret_value, NULL, &error);

    if (err == 0 || err == KVS_E_NOMEM) {
        return err;
    }
    kube_status_bad_request(&q->status,
                            "the object provided is unrecognized (must be of type %s): error "
                            "converting YAML to JSON: %s",
                            kube_request_type(q)->kind, error.msg);
    return KVS_E_INVALID;
}

static int request_read(struct kube_request *q, yyjson_mut_val **ret_value)
{
    if (q->media == KUBE_MEDIA_YAML) {
        return request_read_yaml(q, ret_value);
    }
    if (q->media == KUBE_MEDIA_NONE || q->media == KUBE_MEDIA_JSON) {
        return request_read_json(q, ret_value);
    }
    if (q->media == KUBE_MEDIA_PROTOBUF) {
        return request_read_proto(q, ret_value);
    }
    kube_status_unsupported_media(&q->status, accepted_objects);
    return KVS_E_INVALID;
}

/* Evictions of older clients mean the same, and every version has the DeleteOptions. */
static bool request_is_same_type(const struct kube_resource *type, struct kvs_view api_version)
{
    return strcmp(type->kind, "Eviction") == 0 ? view_equal_str(api_version, "policy/v1beta1")
                                               : strcmp(type->kind, "DeleteOptions") == 0;
}

/* Another type than the resource's: one that there is not, one that cannot become the resource's,
 * or another version of that. */
static int request_bad_type(struct kube_request *q,
                            const struct kube_resource *r,
                            struct kvs_view api_version,
                            struct kvs_view kind)
{
    struct kvs_view version = api_version;
    const char *slash = memchr(api_version.data, '/', api_version.len);
    struct buf why;

    if (slash != NULL) {
        version.len -= (size_t)(slash + 1 - (const char *)api_version.data);
        version.data = slash + 1;
    }
    buf_init(&why);
    if (kube_kind_find_api(api_version, kind) == NULL || !view_equal_str(kind, r->kind)) {
        request_explain_type(r, api_version, kind, &why);
    } else {
        kube_status_bad_request(&q->status,
                                "the API version in the data (%.*s) does not match the expected "
                                "API version (%s%s%s)",
                                (int)api_version.len, (const char *)api_version.data, r->group,
                                r->group[0] == '\0' ? "" : "/", r->version);
        return KVS_E_INVALID;
    }
    kube_status_bad_request(&q->status, "%.*s in version \"%.*s\" cannot be handled as a %s: %.*s",
                            (int)kind.len, (const char *)kind.data, (int)version.len,
                            (const char *)version.data, r->kind, (int)why.len,
                            why.len == 0 ? "" : (const char *)why.data);
    buf_fini(&why);
    return KVS_E_INVALID;
}

/* The member's text, or `otherwise` if there is none. KVS_E_INVALID if it is no text. */
static int request_type_member(struct kube_request *q,
                               yyjson_mut_val *object,
                               const char *name,
                               const char *otherwise,
                               struct kvs_view *ret_text)
{
    yyjson_mut_val *value = kube_json_get(object, name);

    if (value != NULL && !yyjson_mut_is_null(value) && !yyjson_mut_is_str(value)) {
        kube_status_bad_request(&q->status,
                                "the object provided is unrecognized (must be of type %s): "
                                "couldn't get version/kind; %s is not a string",
                                kube_request_type(q)->kind, name);
        return KVS_E_INVALID;
    }
    *ret_text = kube_json_str(value);
    if (ret_text->len == 0) {
        *ret_text = view_str(otherwise);
    }
    return 0;
}

int request_check_kind(struct kube_request *q,
                       const struct kube_resource *r,
                       yyjson_mut_val *object)
{
    struct kvs_view api_version;
    struct kvs_view kind;
    char expected[KUBE_API_VERSION_MAX];
    int err;

    (void)snprintf(expected, sizeof expected, "%s%s%s", r->group, r->group[0] == '\0' ? "" : "/",
                   r->version);
    err = request_type_member(q, object, "apiVersion", expected, &api_version);
    if (err == 0) {
        err = request_type_member(q, object, "kind", r->kind, &kind);
    }
    if (err != 0) {
        return err;
    }
    if (!view_equal_str(kind, r->kind) ||
        (!view_equal_str(api_version, expected) && !request_is_same_type(r, api_version))) {
        return request_bad_type(q, r, api_version, kind);
    }
    if (!yyjson_mut_obj_put(object, yyjson_mut_str(q->doc, "apiVersion"),
                            yyjson_mut_strcpy(q->doc, expected)) ||
        !yyjson_mut_obj_put(object, yyjson_mut_str(q->doc, "kind"),
                            yyjson_mut_str(q->doc, r->kind))) {
        return KVS_E_NOMEM;
    }
    return 0;
}

static int request_cannot_be(struct kube_request *q, const char *what, struct kvs_view why)
{
    const struct kube_resource *r = kube_request_type(q);

    kube_status_bad_request(&q->status, "%s in version \"%s\" cannot be handled as a %s: %s%.*s",
                            r->kind, r->version, r->kind, what, (int)why.len,
                            why.len == 0 ? "" : (const char *)why.data);
    return KVS_E_INVALID;
}

void request_warn(struct kube_request *q, const struct kube_report *report)
{
    for (size_t i = 0; kube_report_finding(report, i) != NULL; i++) {
        const char *finding = kube_report_finding(report, i);

        buf_append(&q->warnings, finding, strlen(finding) + 1);
    }
}

/* What fieldValidation makes of findings. */
static int request_judge(struct kube_request *q, const struct kube_report *report)
{
    struct buf text;

    if (kube_report_finding(report, 0) == NULL) {
        return 0;
    }
    if (q->query->validation == KUBE_VALIDATION_STRICT) {
        buf_init(&text);
        kube_report_strict(report, &text);
        (void)request_cannot_be(q, "", buf_view(&text));
        buf_fini(&text);
        return KVS_E_INVALID;
    }
    request_warn(q, report);
    return 0;
}

int request_decode_as(struct kube_request *q,
                      const struct kube_resource *type,
                      yyjson_mut_val *object,
                      struct kube_report *report)
{
    const struct kube_structural *schema;
    int err;

    if (type->custom == NULL) {
        return kube_decode(q->doc, kube_kind_message(request_kind_of(type)), object, report);
    }
    err = kube_custom_schema(kube_defined_of(type), &schema);
    return err != 0 ? err : kube_structural_prune(schema, q->doc, object, report);
}

int request_typed(struct kube_request *q,
                  const struct kube_resource *type,
                  yyjson_mut_val *object,
                  bool judge)
{
    struct kube_report report;
    int err;

    kube_report_init(&report, judge && q->query->validation != KUBE_VALIDATION_IGNORE);
    err = request_decode_as(q, type, object, &report);
    if (err == KVS_E_INVALID) {
        err = request_cannot_be(q, "", buf_view(&report.error));
    } else if (err == KVS_E_TOO_LONG) {
        err = request_cannot_be(q, "exceeded max depth", view_make(NULL, 0));
    } else if (err == 0 && judge) {
        err = request_judge(q, &report);
    }
    kube_report_fini(&report);
    return err;
}

static int request_normalise_any(struct kube_request *q,
                                 const struct kube_resource *resource,
                                 yyjson_mut_val *object,
                                 bool mend)
{
    struct kube_report report;
    int err;

    kube_report_init(&report, false);
    report.mend = mend;
    err = request_decode_as(q, resource, object, &report);
    kube_report_fini(&report);
    return err;
}

int request_normalise(struct kube_request *q,
                      const struct kube_resource *resource,
                      yyjson_mut_val *object)
{
    return request_normalise_any(q, resource, object, false);
}

int request_check_remade(struct kube_request *q)
{
    const struct kube_resource *r = q->route->resource;
    int err = request_check_kind(q, r, q->object);
    struct buf why;

    if (err == 0) {
        err = request_typed(q, r, q->object, false);
    }
    if (err != KVS_E_INVALID) {
        return err;
    }
    buf_init(&why);
    buf_append_view(&why, buf_view(&q->status.message));
    kube_status_internal(&q->status, "an admission webhook or policy returned an invalid %s: %.*s",
                         r->kind, (int)why.len, why.len == 0 ? "" : (const char *)why.data);
    buf_fini(&why);
    return err;
}

/* Of a body that is not the object itself, such as an eviction. */
static int request_check_namespace(struct kube_request *q, yyjson_mut_val *body)
{
    struct kvs_view given = kube_json_get_str(kube_json_get(body, "metadata"), "namespace");

    if (given.len == 0 || q->route->namespace.len == 0 || view_equal(given, q->route->namespace)) {
        return 0;
    }
    kube_status_bad_request(&q->status, "the namespace of the provided object does not match the "
                                        "namespace sent on the request");
    return KVS_E_INVALID;
}

int request_check_replicas(struct kube_request *q, yyjson_mut_val *object)
{
    const struct kube_change change = {.resource = kube_request_type(q), .sub = q->route->sub};
    struct kube_errors errors;
    int err;

    if (change.resource->custom == NULL || q->media == KUBE_MEDIA_YAML) {
        return 0;
    }
    kube_errors_init(&errors);
    custom_object_check_notation(&change, object, &errors);
    err = kube_errors_result(&errors);
    if (err == KVS_E_INVALID) {
        kube_status_invalid(&q->status, change.resource, kube_meta_name(object), &errors);
    }
    kube_errors_fini(&errors);
    return err;
}

struct kvs_view request_bad_rollback(const struct kube_request *q, yyjson_mut_val *object)
{
    static const char key[] = "deprecated.deployment.rollback.to";
    const struct kube_resource *type = kube_request_type(q);
    struct kvs_view text;
    char *end;

    if (type->id != KUBE_RES_DEPLOYMENT) {
        return VIEW_LITERAL("");
    }
    text = kube_json_get_str(kube_meta_annotations(object), key);
    if (text.len == 0 ||
        (q->old != NULL &&
         view_equal(text, kube_json_get_str(kube_meta_annotations(q->old), key)))) {
        return VIEW_LITERAL("");
    }
    errno = 0;
    (void)strtoll(text.data, &end, 10);
    if (errno == 0 && end == (const char *)text.data + text.len &&
        !isspace(*(const unsigned char *)text.data)) {
        return VIEW_LITERAL("");
    }
    return text;
}

static int request_check_rollback(struct kube_request *q, yyjson_mut_val *object)
{
    struct kvs_view text = request_bad_rollback(q, object);

    return text.len == 0 ? 0 : request_cannot_be(q, REQUEST_BAD_ROLLBACK ": ", text);
}

int request_check_size(struct kube_request *q)
{
    const struct kube_resource *r = q->route->resource;
    size_t most = q->media == KUBE_MEDIA_YAML || q->media == KUBE_MEDIA_APPLY_PATCH
                      ? UNSTORED_YAML_BYTES_MAX
                      : UNSTORED_BYTES_MAX;

    if (q->body.len > most && (r->storage == NULL || kube_request_type(q) != r)) {
        kube_status_too_large(&q->status, most);
        return KVS_E_INVALID;
    }
    return 0;
}

int request_decode(struct kube_request *q, yyjson_mut_val **ret_object)
{
    const struct kube_resource *type = kube_request_type(q);
    int err = request_read(q, ret_object);

    if (err == 0 && yyjson_mut_is_null(*ret_object)) { /* nothing is said of any member */
        *ret_object = yyjson_mut_obj(q->doc);
        err = *ret_object == NULL ? KVS_E_NOMEM : 0;
    }
    if (err == 0 && !yyjson_mut_is_obj(*ret_object)) {
        err = request_cannot_be(q, "the body is not an object", view_make(NULL, 0));
    }
    if (err == 0) {
        err = request_check_kind(q, type, *ret_object);
    }
    if (err == 0) {
        err = request_check_replicas(q, *ret_object);
    }
    if (err == 0) {
        err = request_typed(q, type, *ret_object, q->route->action != KUBE_ACTION_DELETE);
    }
    if (err == 0 && q->route->sub != KUBE_SUB_NONE && q->route->action == KUBE_ACTION_CREATE) {
        err = request_check_namespace(q, *ret_object);
    }
    if (err == 0) {
        err = request_check_rollback(q, *ret_object);
    }
    if (err == 0 && q->heard != NULL && type != q->route->resource) {
        q->heard(q, *ret_object); /* options, a scale: nothing is added to these */
    }
    return err;
}

int kube_request_read(struct kube_request *q)
{
    int err = request_check_size(q);

    err = err != 0 ? err : request_new_doc(q);
    return err != 0 ? err : request_explain_memory(q, request_decode(q, &q->object));
}

/* --- stored objects --------------------------------------------------------------------------- */

int request_read_stored(struct kube_request *q, struct kvs_view json, yyjson_mut_val **ret_object)
{
    return request_has_field_text(q) ? kube_field_text_read_object(q->doc, json, ret_object)
                                     : kube_stored_read_into(q->doc, json, ret_object);
}

int request_decode_stored(struct kube_request *q,
                          const struct kube_resource *resource,
                          struct kvs_view value,
                          uint64_t revision,
                          yyjson_mut_val **ret_object)
{
    const struct kube_kind *kind;
    char text[24];
    int err = kube_proto_is_envelope(value) ? kube_proto_decode(q->doc, value, &kind, ret_object)
                                            : request_read_stored(q, value, ret_object);
    const struct kube_resource *stored_as;
    yyjson_mut_val *metadata;
    yyjson_mut_val *version;

    if (err != 0) {
        return err == KVS_E_NOMEM ? err : KVS_E_MALFORMED;
    }
    metadata = kube_json_get(*ret_object, "metadata");
    (void)snprintf(text, sizeof text, "%" PRIu64, revision);
    version = yyjson_mut_strcpy(q->doc, text);
    if (!yyjson_mut_is_obj(metadata)) {
        return KVS_E_MALFORMED;
    }
    if (version == NULL ||
        !yyjson_mut_obj_put(metadata, yyjson_mut_str(q->doc, "resourceVersion"), version)) {
        return KVS_E_NOMEM;
    }
    stored_as = kube_convert_version(resource, *ret_object);
    if (resource->custom != NULL) { /* the schema that counts is that of the version asked for */
        err = kube_convert(q->doc, *ret_object, stored_as, resource, NULL);
        stored_as = resource;
    }
    err = err != 0 ? err : request_normalise_any(q, stored_as, *ret_object, true);
    if (err == 0 && stored_as != resource) {
        err = kube_convert(q->doc, *ret_object, stored_as, resource, NULL);
        if (err == 0) {
            err = request_normalise(q, resource, *ret_object);
        }
    }
    return err == KVS_E_INVALID || err == KVS_E_TOO_LONG ? KVS_E_MALFORMED : err;
}

/* --- options of a deletion -------------------------------------------------------------------- */

/* The options of a body are those of a query, and judged as such. */
static void request_options_as_query(yyjson_mut_val *options, struct kube_query *query)
{
    yyjson_mut_val *orphan = kube_json_get(options, "orphanDependents");
    yyjson_mut_val *propagation = kube_json_get(options, "propagationPolicy");
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *value;

    *query = (struct kube_query){.grace_period_s = -1};
    if (yyjson_mut_is_bool(orphan)) {
        kube_query_set(query, VIEW_LITERAL("orphanDependents"),
                       view_str(yyjson_mut_get_bool(orphan) ? "true" : "false"));
    }
    if (yyjson_mut_is_str(propagation)) {
        kube_query_set(query, VIEW_LITERAL("propagationPolicy"), kube_json_str(propagation));
    }
    yyjson_mut_arr_iter_init(kube_json_get(options, "dryRun"), &iter);
    while ((value = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        kube_query_set(query, VIEW_LITERAL("dryRun"), kube_json_str(value));
    }
}

int request_read_options(struct kube_request *q,
                         struct kube_delete_options *o,
                         yyjson_mut_val *options)
{
    yyjson_mut_val *grace = kube_json_get(options, "gracePeriodSeconds");
    yyjson_mut_val *conditions = kube_json_get(options, "preconditions");
    struct kube_query query;
    int err;

    request_options_as_query(options, &query);
    err = kube_query_check(&query, KUBE_ACTION_DELETE, kube_gates_minor(&q->registry->gates),
                           &q->status);
    if (err != 0) {
        return err;
    }
    if (yyjson_mut_is_int(grace)) {
        int64_t seconds = yyjson_mut_get_sint(grace);

        o->grace_period_s = seconds < 0 ? 1 : seconds;
    }
    if (query.propagation != KUBE_PROPAGATION_DEFAULT) {
        o->propagation = query.propagation;
    }
    o->uid = kube_json_get_str(conditions, "uid");
    o->resource_version = kube_json_get_str(conditions, "resourceVersion");
    q->dry_run = q->dry_run || query.dry_run;
    return 0;
}

int request_delete_options(struct kube_request *q, struct kube_delete_options *ret_options)
{
    yyjson_mut_val *options;
    int err;

    *ret_options = (struct kube_delete_options){.grace_period_s = q->query->grace_period_s,
                                                .propagation = q->query->propagation,
                                                .dry_run = q->query->dry_run};
    if (q->body.len == 0) {
        return 0;
    }
    err = request_decode(q, &options);
    q->options = err == 0 ? options : NULL;
    return err != 0 ? err : request_read_options(q, ret_options, options);
}
