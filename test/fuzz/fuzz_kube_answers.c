/* What other servers answer the API server: admission webhooks an AdmissionReview, conversion
 * webhooks a ConversionReview, extension API servers a list of resources and an OpenAPI document.
 * Whatever they say, there is a reason for a failure, a patch leaves an object, a converted object
 * is the one that was sent, discovery stays a document with our own groups, and what is taken of
 * an OpenAPI document can be read. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/object/openapi/discovery.h"
#include "kube/object/openapi/extend.h"
#include "kube/object/openapi/foreign.h"
#include "kube/object/patch/patch_json.h"
#include "kube/access/webhook/conversion.h"
#include "kube/access/webhook/review.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static yyjson_mut_doc *fuzz_object(void)
{
    static const char text[] = "{\"metadata\":{\"name\":\"a\",\"labels\":{\"x\":\"y\"}},"
                               "\"spec\":{\"list\":[1,{\"a\":null},[]]}}";
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;

    kvs_assert(kube_json_read(view_str(text), &limits, kube_json_heap(), &doc, NULL) == 0);
    return doc;
}

static void fuzz_review(struct kvs_view body)
{
    const struct kube_hook hook = {.name = VIEW_LITERAL("a.example.com"), .mutates = true};
    yyjson_mut_doc *doc = fuzz_object();
    struct kube_review_answer answer = {0};
    struct kube_status status;
    yyjson_mut_val *patched;
    BUF(warnings);
    BUF(why);
    int err;

    kube_status_init(&status);
    err = kube_review_read(&hook, "uid", body, doc, &answer, &warnings, &status, &why);
    kvs_assert(err != KVS_E_MALFORMED || why.len > 0);
    kvs_assert(err != KVS_E_INVALID || (status.code >= 400 && status.code < 1000));
    if (err == 0 && answer.patch != NULL) {
        patched = yyjson_mut_doc_get_root(doc);
        err = kube_patch_json(doc, patched, answer.patch, &patched, NULL);
        kvs_assert(err != 0 || patched != NULL);
    }
    kube_status_fini(&status);
    yyjson_mut_doc_free(doc);
}

static void fuzz_conversion(struct kvs_view body)
{
    static const char text[] = "{\"apiVersion\":\"a.example.com/v1\",\"kind\":\"A\","
                               "\"metadata\":{\"name\":\"a\",\"labels\":{\"x\":\"y\"}}}";
    const struct kube_resource to = {
        .group = "a.example.com", .version = "v2", .kind = "A", .plural = "as", .storage = "as"};
    struct kube_item *item = NULL;
    const struct kube_conversion_review review = {
        .version = "v1", .uid = "uid", .to = &to, .items = &item, .n = 1};
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *objects;
    BUF(why);
    int err;

    kvs_assert(kube_item_new(&to, view_str("a"), view_str(text), 0, &item) == 0);
    err = kube_conversion_read(&review, body, doc, &objects, &why);
    kvs_assert((err == KVS_E_INVALID) == (why.len > 0));
    if (err == 0) {
        yyjson_mut_val *object = yyjson_mut_arr_get_first(objects);

        kvs_assert(kube_json_is(object, "kind", "A"));
        kvs_assert(kube_json_is(kube_json_get(object, "metadata"), "name", "a"));
    }
    kube_item_unref(item);
    yyjson_mut_doc_free(doc);
}

static void fuzz_discovery(struct kvs_view resources)
{
    struct kube_extension extension = {.group = VIEW_LITERAL("a.example.com"),
                                       .version = VIEW_LITERAL("v1"),
                                       .resources = resources,
                                       .is_current = true};
    BUF(json);

    kube_discovery_aggregated(NULL, false, "v2", &json);
    kvs_assert(kube_extend_discovery(&json, &extension, 1) == 0);
    kvs_assert(memmem(json.data, json.len, "\"name\":\"apps\"", 13) != NULL);
    kvs_assert(memmem(json.data, json.len, "a.example.com", 13) != NULL);
}

static void fuzz_document(struct kvs_view document)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;
    BUF(taken);
    BUF(v3);
    int err;

    err = kube_foreign_take(document, view_str("a.example.com"), view_str("v1"), &taken);
    kvs_assert(err == 0 || err == KVS_E_MALFORMED);
    if (err == 0) {
        kvs_assert(kube_foreign_v3(buf_view(&taken), &v3) == 0);
        kvs_assert(kube_json_read(buf_view(&v3), &limits, kube_json_heap(), &doc, NULL) == 0);
        yyjson_mut_doc_free(doc);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    fuzz_review(view_make(data, size));
    fuzz_conversion(view_make(data, size));
    fuzz_discovery(view_make(data, size));
    fuzz_document(view_make(data, size));
    return 0;
}
