/* What a conversion webhook is asked, and which of its answers count. */
#include "kube/access/webhook/conversion.h"

#include "base/attr.h"
#include "base/view.h"
#include "json_doc.h"
#include "test_base.h"

static const struct kube_resource routes = {.group = "example.com",
                                            .version = "v2",
                                            .kind = "Route",
                                            .plural = "routes",
                                            .storage = "example.com/routes",
                                            .namespaced = true};

static struct kube_item *item_of(const char *json)
{
    struct kube_item *item;

    assert_int_equal(kube_item_new(&routes, view_str("ns/a"), view_str(json), 0, &item), 0);
    return item;
}

#define METADATA "\"metadata\":{\"name\":\"a\",\"uid\":\"u1\",\"labels\":{\"x\":\"y\"}}"
#define BEFORE   "{\"apiVersion\":\"example.com/v1\",\"kind\":\"Route\"," METADATA "}"
#define AFTER    "{\"apiVersion\":\"example.com/v2\",\"kind\":\"Route\"," METADATA ",\"spec\":{}}"
#define WITH(m)  "{\"apiVersion\":\"example.com/v2\",\"kind\":\"Route\",\"metadata\":" m "}"
#define REVIEW(r)                                                                                  \
    "{\"kind\":\"ConversionReview\",\"apiVersion\":\"apiextensions.k8s.io/v1\",\"response\":" r "}"
#define SUCCESS       "\"uid\":\"u\",\"result\":{\"status\":\"Success\"},\"convertedObjects\":"
#define OBJECTS(list) REVIEW("{" SUCCESS list "}")

TEST(test_question)
{
    struct kube_item *item = item_of(BEFORE);
    struct kube_item *items[] = {item, item};
    const struct kube_conversion_review review = {
        .version = "v1", .uid = "u", .to = &routes, .items = items, .n = 2};
    BUF(text);

    assert_int_equal(kube_conversion_write(&review, &text), 0);
    assert_true(view_equal_str(
        buf_view(&text),
        "{\"kind\":\"ConversionReview\",\"apiVersion\":\"apiextensions.k8s.io/v1\",\"request\":{"
        "\"uid\":\"u\",\"desiredAPIVersion\":\"example.com/v2\",\"objects\":[" BEFORE "," BEFORE
        "]},\"response\":{\"uid\":\"\",\"convertedObjects\":null,\"result\":{\"metadata\":{}}}}"));
    kube_item_unref(item);
}

TEST(test_versions)
{
    static const struct {
        const char *listed;
        const char *taken; /* "" for none */
    } cases[] = {{"[\"v1\"]", "v1"},
                 {"[\"v3\",\"v1beta1\",\"v1\"]", "v1beta1"},
                 {"[\"v3\"]", ""},
                 {"[1]", ""},
                 {"null", ""}};
    const struct kube_json_limits limits = kube_json_limits_default();

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(doc) = NULL;
        const char *found;
        BUF(text);

        buf_printf(&text, "{\"conversionReviewVersions\":%s}", cases[i].listed);
        assert_int_equal(kube_json_read(buf_view(&text), &limits, kube_json_heap(), &doc, NULL), 0);
        found = kube_conversion_version(yyjson_mut_doc_get_root(doc));
        assert_string_equal(found == NULL ? "" : found, cases[i].taken);
    }
}

/* `says` stands behind "conversion webhook for example.com/v1, Kind=Route"; NULL: it is an answer.
 */
static void check(const char *version, size_t n, const char *body, const char *says)
{
    static const char start[] = "conversion webhook for example.com/v1, Kind=Route";
    struct kube_item *item = item_of(BEFORE);
    struct kube_item *items[] = {item, item};
    const struct kube_conversion_review review = {
        .version = version, .uid = "u", .to = &routes, .items = items, .n = n};
    DOC(doc) = kube_json_new(kube_json_heap());
    yyjson_mut_val *objects;
    BUF(why);

    print_message("%s\n", body);
    assert_int_equal(kube_conversion_read(&review, view_str(body), doc, &objects, &why),
                     says == NULL ? 0 : KVS_E_INVALID);
    if (says == NULL) {
        assert_int_equal(why.len, 0);
        assert_int_equal(yyjson_mut_arr_size(objects), n);
    } else {
        buf_append_u8(&why, 0);
        assert_memory_equal(why.data, start, sizeof start - 1);
        assert_string_equal((const char *)why.data + sizeof start - 1, says);
    }
    kube_item_unref(item);
}

TEST(test_answers)
{
    static const struct {
        const char *body;
        const char *says;
    } cases[] = {
        {OBJECTS("[" AFTER "]"), NULL},
        {OBJECTS("[" WITH("{\"name\":\"a\",\"uid\":\"u1\",\"labels\":null}") "]"), NULL},
        {"<html>", " failed: the response is not a ConversionReview"},
        {"{}", " failed: expected webhook response of apiextensions.k8s.io/v1, "
               "Kind=ConversionReview, got , Kind="},
        {REVIEW("null"), " failed: no response provided"},
        {REVIEW("{\"uid\":\"v\"}"), " failed: expected response.uid=\"u\", got \"v\""},
        {REVIEW("{\"uid\":\"u\"}"), " failed: response.result.status was '', not 'Success'"},
        {REVIEW("{\"uid\":\"u\",\"result\":{\"status\":\"Failure\",\"message\":\"no\"}}"),
         " failed: no"},
        {OBJECTS("null"), " returned 0 objects, expected 1"},
        {OBJECTS("[" AFTER "," AFTER "]"), " returned 2 objects, expected 1"},
        {OBJECTS("[1]"), " returned invalid object at index 0: invalid groupVersion (expected "
                         "example.com/v2, received )"},
        {OBJECTS("[{\"apiVersion\":\"example.com/v2\",\"kind\":\"A\"}]"),
         " returned invalid object at index 0: invalid kind (expected Route, received A)"},
        {OBJECTS("[" WITH("{\"name\":\"b\",\"uid\":\"u1\"}") "]"),
         " returned invalid object: must have the same name: a != b"},
        {OBJECTS("[" WITH("{\"name\":\"a\",\"uid\":\"u2\"}") "]"),
         " returned invalid object: must have the same UID: u1 != u2"},
        {OBJECTS("[" WITH("{\"name\":\"a\",\"uid\":\"u1\",\"labels\":{\"x\":1}}") "]"),
         " returned invalid metadata: metadata.labels[x] must be a string in converted object"},
        {OBJECTS("[" WITH("{\"name\":\"a\",\"uid\":\"u1\",\"annotations\":[]}") "]"),
         " returned invalid metadata: invalid metadata.annotations in converted object: not an "
         "object"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        check("v1", 1, cases[i].body, cases[i].says);
    }
    check("v1", 2, OBJECTS("[" AFTER "," BEFORE "]"),
          " returned invalid converted object at index 1: invalid groupVersion (expected "
          "example.com/v2, received example.com/v1)");
    check("v1beta1", 1,
          "{\"response\":{\"result\":{\"status\":\"Success\"},\"convertedObjects\":[" AFTER "]}}",
          NULL);
}

/* Labels and annotations are the webhook's, the rest is what it was. */
TEST(test_metadata)
{
    static const char body[] = OBJECTS(
        "[" WITH("{\"name\":\"a\",\"uid\":\"u1\",\"generation\":7,\"labels\":{\"z\":\"1\"}}") "]");
    struct kube_item *item = item_of(BEFORE);
    const struct kube_conversion_review review = {
        .version = "v1", .uid = "u", .to = &routes, .items = &item, .n = 1};
    DOC(doc) = kube_json_new(kube_json_heap());
    yyjson_mut_val *objects;
    yyjson_mut_val *metadata;
    BUF(why);

    assert_int_equal(kube_conversion_read(&review, view_str(body), doc, &objects, &why), 0);
    metadata = kube_json_get(yyjson_mut_arr_get_first(objects), "metadata");
    assert_null(kube_json_get(metadata, "generation"));
    assert_true(kube_json_is(kube_json_get(metadata, "labels"), "z", "1"));
    assert_null(kube_json_get(kube_json_get(metadata, "labels"), "x"));
    assert_true(kube_json_is(metadata, "uid", "u1"));
    kube_item_unref(item);
}
