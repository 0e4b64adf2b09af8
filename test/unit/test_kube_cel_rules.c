/* x-kubernetes-validations: which rules are refused, and what objects have to keep. */
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/cel/rules.h"
#include "kvstore/err.h"
#include "test_base.h"

/* The errors of a schema's rules, and then those of an object. ' stands for ". */
static void judge(const char *schema,
                  const char *object,
                  const char *old,
                  struct buf *refused,
                  struct buf *broken)
{
    struct kube_json_limits limits = kube_json_limits_default();
    struct kube_path path = kube_path_root("schema");
    struct kube_cel_rules *rules;
    struct kube_structural *structural;
    yyjson_mut_doc *docs[2] = {NULL, NULL};
    const char *texts[2] = {object, old};
    char *text = strdup(schema);
    struct kube_errors errors;
    struct kvs_error error;
    yyjson_doc *doc;

    for (char *at = text; (at = strchr(at, '\'')) != NULL;) {
        *at = '"';
    }
    for (char *at = text; (at = strchr(at, '`')) != NULL;) {
        *at = '\'';
    }
    doc = yyjson_read(text, strlen(text), 0);
    assert_non_null(doc);
    assert_int_equal(kube_structural_new(yyjson_doc_get_root(doc), &structural, &error), 0);
    kube_errors_init(&errors);
    assert_int_equal(kube_cel_rules_new(structural, &path, 32, &errors, &rules), 0);
    kube_errors_print(&errors, refused);
    kube_errors_fini(&errors);
    kube_errors_init(&errors);
    for (size_t i = 0; i < 2; i++) {
        if (texts[i] != NULL) {
            assert_int_equal(
                kube_json_read(view_str(texts[i]), &limits, kube_json_heap(), &docs[i], NULL), 0);
        }
    }
    if (object != NULL && rules != NULL) {
        kube_cel_rules_check(rules, yyjson_mut_doc_get_root(docs[0]),
                             docs[1] == NULL ? NULL : yyjson_mut_doc_get_root(docs[1]), &errors,
                             NULL);
        kube_errors_print(&errors, broken);
    }
    kube_errors_fini(&errors);
    yyjson_mut_doc_free(docs[0]);
    yyjson_mut_doc_free(docs[1]);
    kube_cel_rules_free(rules);
    kube_structural_free(structural);
    yyjson_doc_free(doc);
    free(text);
}

#define RULE(rule) "'x-kubernetes-validations': [{'rule': '" rule "'}]"
#define SPEC(keywords, properties)                                                                 \
    "{'type': 'object', 'properties': {'spec': {'type': 'object', " keywords                       \
    ", 'properties': {" properties "}}}}"
#define SIZES "'min': {'type': 'integer'}, 'max': {'type': 'integer'}"

TEST(objects)
{
    static const struct {
        const char *schema;
        const char *object;
        const char *old;
        const char *error;
    } cases[] = {
        {SPEC(RULE("self.min <= self.max"), SIZES), "{\"spec\": {\"min\": 1, \"max\": 2}}", NULL,
         ""},
        {SPEC(RULE("self.min <= self.max"), SIZES), "{\"spec\": {\"min\": 3, \"max\": 2}}", NULL,
         "spec: Invalid value: \"object\": failed rule: self.min <= self.max"},
        {SPEC(RULE("self.min <= self.max"), SIZES), "{\"spec\": {\"min\": 3}}", NULL,
         "spec: Invalid value: \"object\": no such key: max evaluating rule: self.min <= self.max"},
        {SPEC("'x-kubernetes-validations': [{'rule': 'self.min <= self.max', 'message': 'min is "
              "above max',"
              " 'fieldPath': '.min', 'reason': 'FieldValueForbidden'}]",
              SIZES),
         "{\"spec\": {\"min\": 3, \"max\": 2}}", NULL, "spec.min: Forbidden: min is above max"},
        {SPEC("'x-kubernetes-validations': [{'rule': 'self.min <= self.max',"
              " 'messageExpression': '`%d is above %d`.format([self.min, self.max])'}]",
              SIZES),
         "{\"spec\": {\"min\": 3, \"max\": 2}}", NULL,
         "spec: Invalid value: \"object\": 3 is above 2"},
        /* Rules that compare with the old value run on updates only. */
        {SPEC("'description': ''", "'size': {'type': 'integer', " RULE("self >= oldSelf") "}"),
         "{\"spec\": {\"size\": 1}}", NULL, ""},
        {SPEC("'description': ''", "'size': {'type': 'integer', " RULE("self >= oldSelf") "}"),
         "{\"spec\": {\"size\": 1}}", "{\"spec\": {\"size\": 2}}",
         "spec.size: Invalid value: \"integer\": failed rule: self >= oldSelf"},
        {SPEC("'description': ''",
              "'size': {'type': 'integer', 'x-kubernetes-validations': [{'rule':"
              " 'oldSelf.hasValue() || self == 1', 'optionalOldSelf': true}]}"),
         "{\"spec\": {\"size\": 2}}", NULL,
         "spec.size: Invalid value: \"integer\": failed rule: oldSelf.hasValue() || self == 1"},
        /* What was wrong before may stay. */
        {SPEC(RULE("self.min <= self.max"), SIZES ", 'a': {'type': 'string'}"),
         "{\"spec\": {\"min\": 3, \"max\": 2}}", "{\"spec\": {\"min\": 3, \"max\": 2}}", ""},
        {SPEC(RULE("self.min <= self.max"), SIZES ", 'a': {'type': 'string'}"),
         "{\"spec\": {\"min\": 3, \"max\": 2, \"a\": \"\"}}",
         "{\"spec\": {\"min\": 3, \"max\": 2}}",
         "spec: Invalid value: \"object\": failed rule: self.min <= self.max"},
        /* Lists, by their keys; maps. */
        {SPEC("'description': ''",
              "'ports': {'type': 'array', 'maxItems': 9, 'x-kubernetes-list-type': 'map',"
              " 'x-kubernetes-list-map-keys': ['name'], 'items': {'type': 'object', 'required': "
              "['name'],"
              " " RULE("self.port == oldSelf.port") ", 'properties': {'name': {'type': 'string'},"
                                                    " 'port': {'type': 'integer'}}}}"),
         "{\"spec\": {\"ports\": [{\"name\": \"b\", \"port\": 2}, {\"name\": \"a\", \"port\": "
         "5}]}}",
         "{\"spec\": {\"ports\": [{\"name\": \"a\", \"port\": 1}, {\"name\": \"b\", \"port\": "
         "2}]}}",
         "spec.ports[1]: Invalid value: \"object\": failed rule: self.port == oldSelf.port"},
        {SPEC("'description': ''",
              "'labels': {'type': 'object', 'maxProperties': 9,"
              " 'additionalProperties': {'type': 'string', 'maxLength': 9, " RULE(
                  "self != ``") "}}"),
         "{\"spec\": {\"labels\": {\"a\": \"x\", \"b\": \"\"}}}", NULL,
         "spec.labels[b]: Invalid value: \"string\": failed rule: self != ''"},
        {"{'type': 'object', " RULE("self.metadata.name.startsWith(`a`)") "}",
         "{\"metadata\": {\"name\": \"b\"}}", NULL,
         "<nil>: Invalid value: \"object\": failed rule: self.metadata.name.startsWith('a')"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        BUF(refused);
        BUF(broken);

        judge(cases[i].schema, cases[i].object, cases[i].old, &refused, &broken);
        buf_append_u8(&refused, 0);
        buf_append_u8(&broken, 0);
        assert_string_equal((char *)refused.data, "");
        assert_string_equal((char *)broken.data, cases[i].error);
    }
}

#define AT "schema.properties[spec].x-kubernetes-validations[0].rule: "
#define VALUE(rule, message)                                                                       \
    "Invalid value: apiextensions.ValidationRule{Rule:\"" rule "\", Message:\"\", "                \
    "MessageExpression:\"" message                                                                 \
    "\", Reason:(*apiextensions.FieldValueErrorReason)(nil), FieldPath:\"\", "                     \
    "OptionalOldSelf:(*bool)(nil)}: "
#define EXCEEDS(factor)                                                                            \
    " exceeds budget by factor of " factor " (try simplifying the rule, or adding maxItems, "      \
    "maxProperties, and maxLength where arrays, maps, and strings are declared)"
#define TOTAL                                                                                      \
    "Forbidden: contributed to estimated rule cost total exceeding cost limit for entire "         \
    "OpenAPIv3 schema, schema: Forbidden: x-kubernetes-validations estimated rule cost total for " \
    "entire OpenAPIv3 schema" EXCEEDS("more than 100x")
/* A list that may have some items of some length, each searched for a word. */
#define SEARCH(items, length)                                                                      \
    SPEC("'description': ''",                                                                      \
         "'tags': {'type': 'array', 'maxItems': " items ", 'items': {'type': 'string', "           \
         "'maxLength': " length "}, " RULE("self.all(x, x.contains(`gpu`))") "}")
#define TAGS "schema.properties[spec].properties[tags].x-kubernetes-validations[0].rule: "

/* Where the limits are was measured with upstream's validation of definitions. */
TEST(schemas)
{
    static const struct {
        const char *schema;
        const char *error;
    } cases[] = {
        {SPEC(RULE("self.mim > 0"), SIZES),
         AT VALUE("self.mim > 0", "") "compilation failed: ERROR: <input>:1:5: "
                                      "undefined field 'mim'\n | self.mim > 0\n | "
                                      "....^"},
        {SPEC(RULE("self.min"), SIZES),
         AT VALUE("self.min", "") "cel expression must evaluate to a bool"},
        {SPEC(RULE("self.names.all(a, self.names.all(b, a != b))"),
              "'names': {'type': 'array', 'items': {'type': 'string'}}"),
         "[" AT "Forbidden: estimated rule cost" EXCEEDS("more than 100x") ", " AT TOTAL "]"},
        {SEARCH("909090", "16"), ""},
        {SEARCH("909091", "16"), TAGS "Forbidden: estimated rule cost" EXCEEDS("1.000000x")},
        {SEARCH("333333", "63"), ""},
        {SEARCH("333334", "63"), TAGS "Forbidden: estimated rule cost" EXCEEDS("1.000002x")},
        {SEARCH("94339", "253"), ""},
        {SEARCH("94340", "253"), TAGS "Forbidden: estimated rule cost" EXCEEDS("1.000004x")},
        {SEARCH("24154", "1024"), ""},
        {SEARCH("24155", "1024"), TAGS "Forbidden: estimated rule cost" EXCEEDS("1.000017x")},
        {SPEC("'x-kubernetes-validations': [{'rule': 'self.min < self.max', 'messageExpression': "
              "'`min is %d`.format([self.min])'}]",
              SIZES),
         ""},
        {SPEC("'x-kubernetes-validations': [{'rule': 'self.min < self.max', 'messageExpression': "
              "'self.min'}]",
              SIZES),
         "schema.properties[spec].x-kubernetes-validations[0].messageExpression: " VALUE(
             "self.min < self.max", "self.min") "messageExpression must evaluate to a string"},
        {SPEC("'x-kubernetes-validations': [{'rule': 'self.min < self.max', 'messageExpression': "
              "'`min is ` + string(self.min)'}]",
              SIZES),
         "[schema.properties[spec].x-kubernetes-validations[0].messageExpression: Forbidden: "
         "estimated messageExpression cost" EXCEEDS(
             "more than 100x") ", schema.properties[spec].x-kubernetes-validations[0]."
                               "messageExpression: " TOTAL "]"},
        {SPEC("'description': ''",
              "'a': {'type': 'array', 'maxItems': 5, 'items': {'type': 'integer', " RULE(
                  "self >= oldSelf") "}}"),
         "schema.properties[spec].properties[a].items.x-kubernetes-validations[0].rule: Invalid "
         "value: \"self >= oldSelf\": oldSelf cannot be used on the uncorrelatable portion of the "
         "schema within schema.properties[spec].properties[a]"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        BUF(refused);

        judge(cases[i].schema, NULL, NULL, &refused, NULL);
        buf_append_u8(&refused, 0);
        assert_string_equal((char *)refused.data, cases[i].error);
    }
}

static int allocations_left; /* -1: as many as wanted */

static void *limited_realloc(void *ctx, void *memory, size_t size)
{
    (void)ctx;
    if (allocations_left == 0) {
        return NULL;
    }
    allocations_left -= allocations_left > 0 ? 1 : 0;
    return realloc(memory, size);
}

static void limited_free(void *ctx, void *memory)
{
    (void)ctx;
    free(memory);
}

/* No allocation that fails lets an object through. */
TEST(without_memory)
{
    static const char schema[] =
        "{\"type\": \"object\", \"properties\": {\"sizes\": {\"type\": \"array\", \"items\": "
        "{\"type\": \"integer\", \"x-kubernetes-validations\": [{\"rule\": \"self < 5\", "
        "\"messageExpression\": \"'%d'.format([self])\"}]}, \"x-kubernetes-validations\": "
        "[{\"rule\": \"self.all(x, self.all(y, x == y))\"}]}}}";
    static const struct kvs_allocator limited = {limited_realloc, limited_free, NULL};
    struct kube_json_limits limits = kube_json_limits_default();
    yyjson_doc *doc = yyjson_read(schema, sizeof schema - 1, 0);
    struct kube_structural *structural;
    yyjson_mut_doc *object;
    struct kvs_error error;
    int n = 0;
    int err;

    assert_int_equal(kube_structural_new(yyjson_doc_get_root(doc), &structural, &error), 0);
    assert_int_equal(kube_json_read(VIEW_LITERAL("{\"sizes\": [3, 7]}"), &limits, kube_json_heap(),
                                    &object, NULL),
                     0);
    kvs_alloc_set(&limited);
    do {
        struct kube_path path = kube_path_root("schema");
        struct kube_cel_rules *rules = NULL;
        struct kube_errors errors;

        kube_errors_init(&errors);
        allocations_left = n++;
        err = kube_cel_rules_new(structural, &path, 32, &errors, &rules);
        if (err == 0) {
            assert_non_null(rules);
            kube_errors_fini(&errors);
            kube_errors_init(&errors);
            kube_cel_rules_check(rules, yyjson_mut_doc_get_root(object), NULL, &errors, NULL);
            assert_int_not_equal(kube_errors_result(&errors), 0);
            err = allocations_left == 0 ? KVS_E_NOMEM : 0;
        } else {
            assert_int_equal(err, KVS_E_NOMEM);
            assert_null(rules);
        }
        allocations_left = -1;
        kube_cel_rules_free(rules);
        kube_errors_fini(&errors);
    } while (err != 0);
    kvs_alloc_set(NULL);
    assert_true(n > 10);
    yyjson_mut_doc_free(object);
    kube_structural_free(structural);
    yyjson_doc_free(doc);
}
