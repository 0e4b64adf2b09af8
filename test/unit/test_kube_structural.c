/* Schemas of custom resources: what stays of an object, what is filled in, what is refused. The
 * expectations are what kube-apiserver stores and says. */
#include "kube_json_text.h"

#include <stdio.h>

#include "base/attr.h"
#include "json_doc.h"
#include "kube/object/custom/structural.h"

static struct kube_structural *structural_of(const char *schema)
{
    struct buf text = text_of(schema);
    yyjson_doc *doc = yyjson_read((const char *)text.data, text.len, 0);
    struct kube_structural *s = NULL;
    struct kvs_error error = {0};

    assert_non_null(doc);
    if (kube_structural_new(yyjson_doc_get_root(doc), &s, &error) != 0) {
        fail_msg("%s: %s", schema, error.msg);
    }
    yyjson_doc_free(doc);
    buf_fini(&text);
    return s;
}

/* ---- normal form and defaults ---- */

#define SPEC(schema) "{'type':'object','properties':{'spec':" schema "}}"
#define KEEP         "'x-kubernetes-preserve-unknown-fields':true"

TEST(test_normal_form)
{
    static const struct {
        const char *schema, *json, *want;
        const char *findings; /* with blanks between them */
    } cases[] = {
        {SPEC("{'type':'object','properties':{'b':{'type':'string'},'a':{'type':'integer'}}}"),
         "{'spec':{'b':'x','a':1,'c':2},'kind':'K','apiVersion':'g/v1','top':1}",
         "{'apiVersion':'g/v1','kind':'K','spec':{'a':1,'b':'x'}}",
         "unknown field \"spec.c\";unknown field \"top\";"},
        {SPEC("{'type':'object'}"), "{'metadata':{'name':'n','foo':1,'labels':{'b':'1','a':'2'}}}",
         "{'metadata':{'labels':{'a':'2','b':'1'},'name':'n'}}", "unknown field \"metadata.foo\";"},
        {SPEC("{'type':'object'," KEEP "}"),
         "{'spec':{'b':{'d':1,'c':[{'f':1,'e':null}]},'a':1.0}}",
         "{'spec':{'a':1,'b':{'c':[{'e':null,'f':1}],'d':1}}}", ""},
        {SPEC("{'type':'object'," KEEP ",'properties':{'a':{'type':'object'}}}"),
         "{'spec':{'a':{'x':1},'b':{'y':1}}}", "{'spec':{'a':{},'b':{'y':1}}}",
         "unknown field \"spec.a.x\";"},
        {SPEC("{'type':'array','items':{'type':'object','properties':{'a':{'type':'string'}}}}"),
         "{'spec':[{'a':'1'},{'b':'2'}]}", "{'spec':[{'a':'1'},{}]}",
         "unknown field \"spec[1].b\";"},
        {SPEC("{'type':'object','additionalProperties':{'type':'object','properties':{'a':"
              "{'type':'string'}}}}"),
         "{'spec':{'x':{'a':'1','b':'2'}}}", "{'spec':{'x':{'a':'1'}}}",
         "unknown field \"spec.x.b\";"},
        {SPEC("{'type':'object','additionalProperties':true}"), "{'spec':{'x':{'b':'2'},'y':null}}",
         "{'spec':{'x':{},'y':null}}", "unknown field \"spec.x.b\";"},
        /* Nulls that the schema does not allow: gone, but for those with a default. */
        {SPEC("{'type':'object','properties':{'a':{'type':'string'},'b':{'type':'string',"
              "'nullable':true},'c':{'type':'string','default':'C'}}}"),
         "{'spec':{'a':null,'b':null,'c':null}}", "{'spec':{'b':null,'c':'C'}}", ""},
        {SPEC("{'type':'object','properties':{'a':{'type':'string','default':'A','nullable':true}}"
              "}"),
         "{'spec':{'a':null}}", "{'spec':{'a':null}}", ""},
        {SPEC("{'type':'object','additionalProperties':{'type':'string','default':'A'}}"),
         "{'spec':{'a':null,'b':'B'}}", "{'spec':{'a':'A','b':'B'}}", ""},
        {SPEC("{'type':'array','items':{'type':'string','default':'A'}}"), "{'spec':[null,'b']}",
         "{'spec':['A','b']}", ""},
        {SPEC("{'type':'array','items':{'type':'string'}}"), "{'spec':[null,'b']}",
         "{'spec':[null,'b']}", ""},
        /* Defaults of what is absent, also within defaults and in lists. */
        {SPEC("{'type':'object','default':{},'properties':{'z':{'type':'integer','default':0},"
              "'m':{'type':'object','default':{'y':1,'x':{}},'properties':{'x':{'type':'object',"
              "'properties':{'q':{'type':'boolean','default':false}}},'y':{'type':'integer'}}}}}"),
         "{'kind':'K'}", "{'kind':'K','spec':{'m':{'x':{'q':false},'y':1},'z':0}}", ""},
        {SPEC("{'type':'array','items':{'type':'object','properties':{'a':{'type':'string',"
              "'default':'A'},'b':{'type':'string'}}}}"),
         "{'spec':[{'b':'1'},{'a':'2'},{}]}", "{'spec':[{'a':'A','b':'1'},{'a':'2'},{'a':'A'}]}",
         ""},
        /* What the schema does not know goes from a default, too. */
        {SPEC("{'type':'object','additionalProperties':{'type':'object','default':{'a':'1','b':1},"
              "'properties':{'a':{'type':'string'}}}}"),
         "{'spec':{'x':null}}", "{'spec':{'x':{'a':'1'}}}", ""},
        {SPEC("{'type':'object','additionalProperties':{'type':'object','default':{'kind':'K',"
              "'metadata':{'name':1}},'x-kubernetes-embedded-resource':true}}"),
         "{'spec':{'x':null}}", "{'spec':{'x':{'kind':'K'}}}", ""},
        /* Members that are there twice: the last one counts. */
        {SPEC("{'type':'object','properties':{'a':{'type':'integer'}}}"), "{'spec':{'a':1,'a':2}}",
         "{'spec':{'a':2}}", "duplicate field \"spec.a\";"},
        {SPEC("{'type':'object'}"), "{'metadata':{'name':'a'},'metadata':{'name':'b','foo':1}}",
         "{'metadata':{'name':'b'}}",
         "duplicate field \"metadata\";unknown field \"metadata.foo\";"},
        /* Embedded resources have metadata of their own. */
        {SPEC("{'type':'object','x-kubernetes-embedded-resource':true," KEEP "}"),
         "{'spec':{'kind':'Pod','apiVersion':'v1','metadata':{'name':'n','foo':1},'spec':{'x':1}}}",
         "{'spec':{'apiVersion':'v1','kind':'Pod','metadata':{'name':'n'},'spec':{'x':1}}}",
         "unknown field \"spec.metadata.foo\";"},
        {SPEC("{'type':'object','x-kubernetes-embedded-resource':true,'properties':{'spec':{'type':"
              "'object'}}}"),
         "{'spec':{'kind':'Pod','apiVersion':'v1','metadata':null,'data':{},'spec':{'x':1}}}",
         "{'spec':{'apiVersion':'v1','kind':'Pod','metadata':{},'spec':{}}}",
         "unknown field \"spec.data\";unknown field \"spec.spec.x\";"},
        {NULL, "{'b':{'z':1,'y':null},'a':[]}", "{'a':[],'b':{'y':null,'z':1}}", ""},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kube_structural *s = NULL;
        DOC(doc) = doc_of(cases[i].json);
        yyjson_mut_val *object = yyjson_mut_doc_get_root(doc);
        struct kube_report report;
        BUF(findings);

        kube_report_init(&report, true);
        if (cases[i].schema != NULL) {
            s = structural_of(cases[i].schema);
        } else {
            assert_int_equal(kube_structural_new(NULL, &s, NULL), 0);
        }
        assert_int_equal(kube_structural_prune(s, doc, object, &report), 0);
        assert_int_equal(kube_structural_default(s, doc, object), 0);
        assert_json(object, cases[i].want);
        for (size_t n = 0; n < report.n_findings; n++) {
            buf_printf(&findings, "%s;", kube_report_finding(&report, n));
        }
        buf_append_u8(&findings, 0);
        assert_string_equal((const char *)findings.data, cases[i].findings);
        /* Once normal, always normal. */
        assert_int_equal(kube_structural_prune(s, doc, object, &report), 0);
        assert_int_equal(kube_structural_default(s, doc, object), 0);
        assert_json(object, cases[i].want);
        kube_report_fini(&report);
        kube_structural_free(s);
    }
}

TEST(test_what_does_not_fit)
{
    static const struct {
        const char *schema, *json, *error;
    } cases[] = {
        {SPEC("{'type':'object'}"), "{'metadata':{'name':1}}",
         "json: cannot unmarshal number into Go struct field ObjectMeta.name of type string"},
        {SPEC("{'type':'object'}"), "{'metadata':[]}",
         "json: cannot unmarshal array into Go value of type v1.ObjectMeta"},
        {SPEC("{'type':'object','x-kubernetes-embedded-resource':true," KEEP "}"),
         "{'spec':{'kind':[1.5,'x',{'a':null}]}}",
         "spec.kind: Invalid value: []interface {}{1.5, \"x\", map[string]interface "
         "{}{\"a\":interface {}(nil)}}: must be a string"},
        {SPEC("{'type':'object','x-kubernetes-embedded-resource':true," KEEP "}"),
         "{'spec':{'metadata':{'labels':1000000}}}",
         "spec.metadata: Invalid value: map[string]interface {}{\"labels\":1000000}: json: cannot "
         "unmarshal number into Go struct field ObjectMeta.labels of type map[string]string"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kube_structural *s = structural_of(cases[i].schema);
        DOC(doc) = doc_of(cases[i].json);
        struct kube_report report;

        kube_report_init(&report, true);
        assert_int_equal(kube_structural_prune(s, doc, yyjson_mut_doc_get_root(doc), &report),
                         KVS_E_INVALID);
        buf_append_u8(&report.error, 0);
        assert_string_equal((const char *)report.error.data, cases[i].error);
        kube_report_fini(&report);
        kube_structural_free(s);
    }
}

/* ---- validation ---- */

/* One property for each kind of restriction. */
#define ENGINE                                                                                     \
    "{'type':'object','required':['engine'],'properties':{"                                        \
    "'size':{'type':'integer','minimum':1,'maximum':9},"                                           \
    "'engine':{'type':'string','enum':['fast','safe']},"                                           \
    "'name':{'type':'string','pattern':'^[a-z]+$','minLength':2,'maxLength':8},"                   \
    "'port':{'x-kubernetes-int-or-string':true},"                                                  \
    "'ratio':{'type':'number','exclusiveMinimum':true,'minimum':0,'multipleOf':0.5},"              \
    "'below':{'type':'integer','exclusiveMaximum':true,'maximum':5,'multipleOf':2},"               \
    "'when':{'type':'string','format':'date-time'},'on':{'type':'boolean'},"                       \
    "'maybe':{'type':'string','nullable':true},'level':{'type':'integer','enum':[1,2]},"           \
    "'tags':{'type':'array','items':{'type':'string'},'x-kubernetes-list-type':'set','minItems':1" \
    ",'maxItems':3},"                                                                              \
    "'parts':{'type':'array','x-kubernetes-list-type':'map','x-kubernetes-list-map-keys':['id'],"  \
    "'items':{'type':'object','required':['id'],'properties':{'id':{'type':'string'},'weight':{"   \
    "'type':'integer','maximum':5}}}},"                                                            \
    "'pairs':{'type':'array','x-kubernetes-list-type':'map','x-kubernetes-list-map-keys':['p','n'" \
    "],'items':{'type':'object','properties':{'n':{'type':'integer'},'p':{'type':'string'}}}},"    \
    "'unique':{'type':'array','uniqueItems':true,'items':{'type':'integer'}},"                     \
    "'limits':{'type':'object','additionalProperties':{'type':'integer'},'minProperties':1,"       \
    "'maxProperties':2},"                                                                          \
    "'pod':{'type':'object','x-kubernetes-embedded-resource':true," KEEP "},"                      \
    "'either':{'type':'object','properties':{'a':{'type':'string'},'b':{'type':'string'}},"        \
    "'oneOf':[{'required':['a']},{'required':['b']}]},"                                            \
    "'any':{'type':'object','properties':{'a':{'type':'integer'},'b':{'type':'integer'}},"         \
    "'anyOf':[{'required':['a'],'properties':{'a':{'minimum':5}}},{'required':['b']}]},"           \
    "'all':{'type':'integer','allOf':[{'minimum':2},{'maximum':4},{'multipleOf':1}]},"             \
    "'no':{'type':'string','not':{'enum':['x']}}}}"

static void errors_of(const char *schema, const char *json, const char *old, struct buf *to)
{
    struct kube_structural *s = structural_of(schema);
    DOC(doc) = doc_of(json);
    DOC(before) = old == NULL ? NULL : doc_of(old);
    struct kube_errors errors;

    kube_errors_init(&errors);
    kube_structural_validate(s, yyjson_mut_doc_get_root(doc),
                             before == NULL ? NULL : yyjson_mut_doc_get_root(before), 0, &errors);
    assert_false(errors.failed);
    kube_errors_print(&errors, to);
    kube_errors_fini(&errors);
    kube_structural_free(s);
}

TEST(test_validation)
{
    /* What follows `'engine':'fast'` in the specification. */
    static const struct {
        const char *members, *errors;
    } cases[] = {
        {"", ""},
        {",'size':9,'name':'abcd','port':'http','ratio':1.5,'when':'2026-12-01T00:00:00Z',"
         "'on':false,'maybe':null,'tags':['x','y'],'parts':[{'id':'p','weight':2},{'id':'q'}],"
         "'limits':{'cpu':1},'pod':{'apiVersion':'v1','kind':'Pod','metadata':{'name':'inner'},"
         "'spec':{'x':1}},'either':{'a':'1'},'any':{'a':5},'all':3,'no':'y'",
         ""},
        /* types */
        {",'size':'1'", "spec.size: Invalid value: \"string\": spec.size in body must be of type "
                        "integer: \"string\""},
        {",'size':1.5", "spec.size: Invalid value: \"number\": spec.size in body must be of type "
                        "integer: \"number\""},
        {",'size':2.0", ""},
        {",'size':null", "spec.size: Invalid value: \"null\": spec.size in body must be of type "
                         "integer: \"null\""},
        {",'name':{}", "spec.name: Invalid value: \"object\": spec.name in body must be of type "
                       "string: \"object\""},
        {",'on':'true'", "spec.on: Invalid value: \"string\": spec.on in body must be of type "
                         "boolean: \"string\""},
        {",'tags':'x'", "spec.tags: Invalid value: \"string\": spec.tags in body must be of type "
                        "array: \"string\""},
        {",'limits':[]", "spec.limits: Invalid value: \"array\": spec.limits in body must be of "
                         "type object: \"array\""},
        {",'port':80", ""},
        {",'port':true", "spec.port: Invalid value: \"boolean\": spec.port in body must be of type "
                         "integer,string: \"boolean\""},
        {",'maybe':1", "spec.maybe: Invalid value: \"integer\": spec.maybe in body must be of type "
                       "string: \"integer\""},
        /* numbers */
        {",'size':70000", "spec.size: Invalid value: 70000: spec.size in body should be less than "
                          "or equal to 9"},
        {",'size':0", "spec.size: Invalid value: 0: spec.size in body should be greater than or "
                      "equal to 1"},
        {",'ratio':0", "spec.ratio: Invalid value: 0: spec.ratio in body should be greater than 0"},
        {",'ratio':0.7",
         "spec.ratio: Invalid value: 0.7: spec.ratio in body should be a multiple of 0.5"},
        {",'ratio':3", ""},
        {",'below':5", "[spec.below: Invalid value: 5: spec.below in body should be a multiple of "
                       "2, spec.below: Invalid value: 5: spec.below in body should be less than "
                       "5]"},
        /* texts */
        {",'name':'A b'",
         "spec.name: Invalid value: \"A b\": spec.name in body should match '^[a-z]+$'"},
        {",'name':''",
         "spec.name: Invalid value: \"\": spec.name in body should be at least 2 chars long"},
        {",'name':'abcdefghi'", "spec.name: Too long: may not be more than 8 bytes"},
        {",'name':'\xc3\xa9'",
         "spec.name: Invalid value: \"\xc3\xa9\": spec.name in body should be at least 2 chars "
         "long"},
        {",'when':'x'", "spec.when: Invalid value: \"x\": spec.when in body must be of type "
                        "date-time: \"x\""},
        {",'when':''", "spec.when: Invalid value: \"\": spec.when in body must be of type "
                       "date-time: \"\""},
        /* enumerated values */
        {",'level':3", "spec.level: Unsupported value: 3: supported values: \"1\", \"2\""},
        {",'level':2", ""},
        /* lists */
        {",'tags':[]",
         "spec.tags: Invalid value: 0: spec.tags in body should have at least 1 items"},
        {",'tags':['a','b','c','d']", "spec.tags: Too many: 4: must have at most 3 items"},
        {",'tags':['x','y','x']", "spec.tags[2]: Duplicate value: \"x\""},
        {",'tags':['x','x','x']", "spec.tags[1]: Duplicate value: \"x\""},
        {",'tags':['a',null]", "spec.tags[1]: Invalid value: \"null\": spec.tags[1] in body must "
                               "be of type string: \"null\""},
        {",'unique':[1,2,1]", "spec.unique: Invalid value: \"\": spec.unique in body shouldn't "
                              "contain duplicates"},
        {",'parts':[{'id':'p'},{'id':'q'},{'id':'p','weight':1}]",
         "spec.parts[2]: Duplicate value: map[string]interface {}{\"id\":\"p\"}"},
        {",'parts':[{'weight':1}]", "spec.parts[0].id: Required value"},
        {",'pairs':[{'n':1,'p':'a'},{'n':1},{'n':1,'p':'a'},{'n':1}]",
         "[spec.pairs[2]: Duplicate value: map[string]interface {}{\"n\":1, \"p\":\"a\"}, "
         "spec.pairs[3]: Duplicate value: map[string]interface {}{\"n\":1}]"},
        /* maps */
        {",'limits':{}",
         "spec.limits: Invalid value: 0: spec.limits in body should have at least 1 properties"},
        {",'limits':{'a':1,'b':2,'c':3}", "spec.limits: Too many: 3: must have at most 2 items"},
        {",'limits':{'a':'1'}", "spec.limits.a: Invalid value: \"string\": spec.limits.a in body "
                                "must be of type integer: \"string\""},
        /* alternatives */
        {",'either':{}", "[<nil>: Invalid value: \"\": \"spec.either\" must validate one and only "
                         "one schema (oneOf). Found none valid, spec.either.a: Required value]"},
        {",'either':{'a':'1','b':'2'}",
         "<nil>: Invalid value: \"\": \"spec.either\" must validate one and only one schema "
         "(oneOf). Found 2 valid alternatives"},
        {",'any':{'a':4}",
         "[<nil>: Invalid value: \"\": \"spec.any\" must validate at least one schema (anyOf), "
         "spec.any.a: Invalid value: 4: spec.any.a in body should be greater than or equal to 5]"},
        {",'any':{'a':4,'b':1}", ""},
        {",'all':5", "[spec.all: Invalid value: 5: spec.all in body should be less than or equal "
                     "to 4, <nil>: Invalid value: \"\": \"spec.all\" must validate all the schemas "
                     "(allOf)]"},
        {",'no':'x'", "<nil>: Invalid value: \"\": \"spec.no\" must not validate the schema (not)"},
        /* embedded resources */
        {",'pod':{}", "[spec.pod.apiVersion: Required value: must not be empty, spec.pod.kind: "
                      "Required value: must not be empty]"},
        {",'pod':{'apiVersion':'a/b/c','kind':''}",
         "[spec.pod.apiVersion: Invalid value: \"a/b/c\": unexpected GroupVersion string: a/b/c, "
         "spec.pod.kind: Invalid value: \"\": must not be empty]"},
        {",'pod':{'apiVersion':'v1','kind':'-a.'}",
         "spec.pod.kind: Invalid value: \"-a.\": may have mixed case, but should otherwise match: "
         "a "
         "DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an "
         "alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or "
         "'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')"},
        {",'pod':{'apiVersion':'v1','kind':'Pod','metadata':{'labels':{'a':'A b'}}}",
         "spec.pod.metadata.labels: Invalid value: \"A b\": a valid label must be an empty string "
         "or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an "
         "alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for "
         "validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')"},
    };
    char json[1024];
    BUF(got);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)snprintf(json, sizeof json, "{'spec':{'engine':'fast'%s}}", cases[i].members);
        errors_of(SPEC(ENGINE), json, NULL, &got);
        buf_append_u8(&got, 0);
        assert_string_equal((const char *)got.data, cases[i].errors);
        buf_clear(&got);
    }
}

TEST(test_required_and_enum)
{
    BUF(got);

    errors_of(SPEC(ENGINE), "{'spec':{}}", NULL, &got);
    buf_append_str(&got, "\n");
    errors_of(SPEC(ENGINE), "{'spec':{'engine':'x'}}", NULL, &got);
    buf_append_u8(&got, 0);
    assert_string_equal((const char *)got.data,
                        "spec.engine: Required value\n"
                        "spec.engine: Unsupported value: \"x\": supported values: \"fast\", "
                        "\"safe\"");
}

/* What was wrong and has not changed may stay. */
TEST(test_updates)
{
    static const struct {
        const char *old, *json, *errors;
    } cases[] = {
        {"{'spec':{'engine':'x','size':1}}", "{'spec':{'engine':'x','size':2}}", ""},
        {"{'spec':{'engine':'x','size':1}}", "{'spec':{'engine':'y','size':1}}",
         "spec.engine: Unsupported value: \"y\": supported values: \"fast\", \"safe\""},
        {"{'spec':{'size':1}}", "{'spec':{'size':2}}", "spec.engine: Required value"},
        {"{'spec':{'size':1}}", "{'kind':'K','spec':{'size':1}}", ""},
        {"{'spec':{'engine':'fast','parts':[{'id':'a','weight':9},{'id':'b','weight':8}]}}",
         "{'spec':{'engine':'fast','parts':[{'id':'b','weight':8},{'id':'a','weight':7}]}}",
         "spec.parts[1].weight: Invalid value: 7: spec.parts[1].weight in body should be less than "
         "or equal to 5"},
        {"{'spec':{'engine':'fast','tags':['a','a']}}",
         "{'spec':{'engine':'fast','tags':['a','a','b']}}", ""},
        {"{'spec':{'engine':'fast','tags':['a','b']}}",
         "{'spec':{'engine':'fast','tags':['a','a']}}", "spec.tags[1]: Duplicate value: \"a\""},
    };
    BUF(got);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        errors_of(SPEC(ENGINE), cases[i].json, cases[i].old, &got);
        buf_append_u8(&got, 0);
        assert_string_equal((const char *)got.data, cases[i].errors);
        buf_clear(&got);
    }
}

/* Each with texts that fit and texts that do not. */
TEST(test_formats)
{
    static const struct {
        const char *format, *right[4], *wrong[4];
    } cases[] = {
        {"bsonobjectid", {"507f1f77bcf86cd799439011"}, {"507f1f77bcf86cd79943901"}},
        {"byte", {"aGVsbG8=", "aA=="}, {"", "aA=", "a=b=", "aGVs "}},
        {"cidr", {"10.0.0.0/8", "::/0"}, {"10.0.0.0", "10.0.0.0/33"}},
        {"creditcard", {"4111 1111 1111 1111", "340000000000009"}, {"4111111111111112", "1"}},
        {"date", {"2024-02-29"}, {"2026-02-30", "2026-1-1", ""}},
        {"date-time",
         {"2026-12-01T00:00:00Z", "2026-12-01t23:59:59.5+01:00"},
         {"2026-12-01T24:00:00Z", "2026-12-01T00:00:00", "2026-02-30T00:00:00Z"}},
        {"duration", {"1h30m", "2 days", "0", "10 microseconds"}, {"5", "1 x", "day"}},
        {"email", {"a@b", "A <a.b@c.d>"}, {"a", "a@", "a..b@c", "a b@c"}},
        {"hexcolor", {"#fff", "FFFFFF"}, {"#ffff"}},
        {"hostname", {"a", "www.example.com"}, {"-a", "a_b", "a..b", "a."}},
        {"ipv4", {"1.2.3.4", "01.2.3.4"}, {"::1", "1.2.3", "256.1.1.1"}},
        {"ipv6", {"::1"}, {"1.2.3.4", "g::"}},
        {"isbn", {"0321751043", "978-0321751041", "080442957X"}, {"0321751044"}},
        {"isbn10", {"0321751043"}, {"978-0321751041"}},
        {"isbn13", {"978-0321751041"}, {"0321751043"}},
        {"mac", {"01:02:03:04:05:06", "0102.0304.0506"}, {"01:02:03:04:05", "01:02-03:04:05:06"}},
        {"password", {"", "x"}, {NULL}},
        {"rgbcolor", {"rgb(255, 0,1)"}, {"rgb(256,0,0)", "rgb(1,2)"}},
        {"ssn", {"111-11-1111"}, {"111111111"}},
        {"uri", {"http://a/b", "/a", "mailto:x"}, {"a", "", "http://a b"}},
        {"uuid", {"a8098c1a-f86e-11da-bd1a-00112444be1e"}, {"a8098c1a"}},
        {"uuid3", {"bcd02e2268f03046a512327cca9def8f"}, {"bcd02e2268f04046a512327cca9def8f"}},
        {"uuid4",
         {"025b0d74-00a2-4048-bf57-227c5111bb34"},
         {"025b0d74-00a2-4048-cf57-227c5111bb34"}},
        {"uuid5",
         {"886313e1-3b8a-5372-9b90-0c9aee199e5d"},
         {"886313e1-3b8a-5372-7b90-0c9aee199e5d"}},
        {"int32", {"x", ""}, {NULL}}, /* no format of texts: ignored */
        {"no-such-format-at-all", {"x"}, {NULL}},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        for (size_t n = 0; n < 8; n++) {
            const char *text = n < 4 ? cases[i].right[n] : cases[i].wrong[n - 4];
            char schema[120];
            char json[120];
            BUF(got);

            if (text == NULL) {
                continue;
            }
            (void)snprintf(schema, sizeof schema, SPEC("{'type':'string','format':'%s'}"),
                           cases[i].format);
            (void)snprintf(json, sizeof json, "{'spec':'%s'}", text);
            errors_of(schema, json, NULL, &got);
            if ((got.len == 0) != (n < 4)) {
                fail_msg("%s: %s", cases[i].format, text);
            }
        }
    }
}

/* ---- limits ---- */

static yyjson_doc *memory_schema; /* read before memory fails */

static int with_little_memory(void)
{
    static const char json[] =
        "{\"metadata\":{\"name\":\"a\",\"labels\":{\"b\":\"1\",\"a\":\"2\"}},\"spec\":{\"tags\":"
        "[\"x\",\"x\"],\"name\":\"A\",\"engine\":\"fast\",\"either\":{},\"size\":\"1\",\"z\":1}}";
    struct kube_json_limits limits = kube_json_limits_default();
    struct kube_structural *s = NULL;
    DOC(doc) = NULL;
    struct kube_errors errors;
    struct kube_report report;
    int err;

    kube_report_init(&report, true);
    kube_errors_init(&errors);
    err = kube_json_read(view_str(json), &limits, kube_json_heap(), &doc, NULL);
    err = err != 0 ? err : kube_structural_new(yyjson_doc_get_root(memory_schema), &s, NULL);
    if (err == 0) {
        yyjson_mut_val *object = yyjson_mut_doc_get_root(doc);

        err = kube_structural_prune(s, doc, object, &report);
        err = err != 0 ? err : kube_structural_default(s, doc, object);
        if (err == 0) {
            kube_structural_validate(s, object, NULL, 0, &errors);
            err = errors.failed ? KVS_E_NOMEM : 0;
            assert_true(errors.failed || errors.count == 5);
        }
    }
    kube_structural_free(s);
    kube_errors_fini(&errors);
    kube_report_fini(&report);
    return err;
}

TEST(test_out_of_memory)
{
    struct buf text = text_of(SPEC(ENGINE));

    memory_schema = yyjson_read((const char *)text.data, text.len, 0);
    assert_non_null(memory_schema);
    fail_each_allocation(with_little_memory);
    yyjson_doc_free(memory_schema);
    buf_fini(&text);
}

/* Go matches this pattern in linear time; here it would take longer than anybody waits. */
TEST(test_costs_are_limited)
{
    BUF(json);
    BUF(got);

    buf_append_str(&json, "{'spec':[");
    for (int i = 0; i < 1000; i++) {
        buf_append_str(&json,
                       i > 0 ? ",'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaac'" : "'a'");
    }
    buf_append_str(&json, "]}");
    buf_append_u8(&json, 0);
    errors_of(SPEC("{'type':'array','items':{'type':'string','pattern':'^(a+)+$'}}"),
              (const char *)json.data, NULL, &got);
    buf_append_u8(&got, 0);
    assert_non_null(strstr((const char *)got.data,
                           "spec[1] in body should match '^(a+)+$', but matching takes too long"));
    assert_non_null(strstr((const char *)got.data, "<nil>: Invalid value: \"\": takes too long"));
}

TEST(test_what_is_no_schema)
{
    static const struct {
        const char *schema, *error;
    } cases[] = {
        {"[]", "a schema must be an object"},
        {"{'properties':{'a':{'items':{'type':'x'}}}}",
         "properties.a.items: type must be object, array, string, integer, number or boolean"},
        {"{'anyOf':[{},{'$ref':'#/a'}]}", "anyOf[1]: $ref is not supported"},
        {"{'items':{'pattern':'a**'}}",
         "items: error parsing regexp: invalid nested repetition operator: `**`"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct buf text = text_of(cases[i].schema);
        yyjson_doc *doc = yyjson_read((const char *)text.data, text.len, 0);
        struct kube_structural *s = NULL;
        struct kvs_error error = {0};

        assert_int_equal(kube_structural_new(yyjson_doc_get_root(doc), &s, &error), KVS_E_INVALID);
        assert_string_equal(error.msg, cases[i].error);
        yyjson_doc_free(doc);
        buf_fini(&text);
    }
}
