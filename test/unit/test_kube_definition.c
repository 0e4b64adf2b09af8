/* Definitions of custom resources: what is filled in, and what kube-apiserver says of wrong ones.
 * Each row changes a valid definition in one place. */
#include "kube_json_text.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "json_doc.h"
#include "kube/object/custom/definition.h"
#include "kube/object/patch/patch_json.h"
#include "kube/schema_sizes.h"

#define LABEL                                                                                      \
    "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an "   \
    "alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or 'abc-123'"  \
    ", regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')"
#define TYPES                                                                                      \
    "supported values: \"array\", \"boolean\", \"integer\", \"number\", \"object\", \"string\""

static const char definition[] =
    "{'apiVersion':'apiextensions.k8s.io/v1','kind':'CustomResourceDefinition',"
    "'metadata':{'name':'engines.example.com'},'spec':{'group':'example.com','scope':'Namespaced',"
    "'names':{'plural':'engines','kind':'Engine','shortNames':['eng'],'categories':['all']},"
    "'versions':[{'name':'v1','served':true,'storage':true,"
    "'additionalPrinterColumns':[{'name':'Size','type':'integer','jsonPath':'.spec.size'}],"
    "'selectableFields':[{'jsonPath':'.spec.size'}],"
    "'subresources':{'status':{},'scale':{'specReplicasPath':'.spec.size',"
    "'statusReplicasPath':'.status.size'}},"
    "'schema':{'openAPIV3Schema':{'type':'object','description':'an engine','properties':{"
    "'spec':{'type':'object','properties':{"
    "'size':{'type':'integer','minimum':1,'default':3},"
    "'port':{'x-kubernetes-int-or-string':true,'anyOf':[{'type':'integer'},{'type':'string'}]},"
    "'tags':{'type':'array','items':{'type':'string'},'x-kubernetes-list-type':'set'},"
    "'parts':{'type':'array','x-kubernetes-list-type':'map','x-kubernetes-list-map-keys':['id'],"
    "'items':{'type':'object','required':['id'],'properties':{'id':{'type':'string'}}}},"
    "'limits':{'type':'object','additionalProperties':{'type':'integer'}},"
    "'pod':{'type':'object','x-kubernetes-embedded-resource':true,"
    "'x-kubernetes-preserve-unknown-fields':true},"
    "'either':{'type':'object','properties':{'a':{'type':'string'}},'oneOf':[{'required':['a']}]}"
    "}},'status':{'type':'object','properties':{'size':{'type':'integer'}}}}}}},"
    "{'name':'v1beta1','served':true,'storage':false,'deprecated':true,'deprecationWarning':'use "
    "v1'"
    ",'schema':{'openAPIV3Schema':{'type':'object','x-kubernetes-preserve-unknown-fields':true}}}]}"
    "}";

/* Decodes a definition, as a request or the store has it, and applies a JSON patch of one step. */
static yyjson_mut_doc *changed(const char *patch)
{
    yyjson_mut_doc *doc = doc_of(definition);
    yyjson_mut_val *root = yyjson_mut_doc_get_root(doc);
    struct kube_edit edit = {.doc = doc};
    struct kube_report report;
    char list[600];

    if (patch[0] != '\0') {
        DOC(steps) = NULL;
        BUF(why);

        assert_true(snprintf(list, sizeof list, "[{%s}]", patch) < (int)sizeof list);
        steps = doc_of(list);
        if (kube_patch_json(doc, root, yyjson_mut_doc_get_root(steps), &root, &why) != 0) {
            fail_msg("%s: %.*s", patch, (int)why.len, (const char *)why.data);
        }
        yyjson_mut_doc_set_root(doc, root);
    }
    kube_report_init(&report, true);
    if (kube_decode(doc, kube_message_at(KUBE_MESSAGE_APIEXTENSIONS_V1_CUSTOMRESOURCEDEFINITION),
                    root, &report) != 0) {
        fail_msg("%s: %.*s", patch, (int)report.error.len, (const char *)report.error.data);
    }
    assert_int_equal(report.n_findings, 0);
    kube_report_fini(&report);
    kube_definition_default(&edit, root);
    kube_definition_prepare(&edit, root);
    assert_false(edit.failed);
    return doc;
}

static void assert_errors(const char *patch, const char *old_patch, const char *want)
{
    DOC(doc) = changed(patch);
    DOC(old) = old_patch == NULL ? NULL : changed(old_patch);
    struct kube_errors errors;
    BUF(got);

    kube_errors_init(&errors);
    kube_definition_validate(yyjson_mut_doc_get_root(doc),
                             old == NULL ? NULL : yyjson_mut_doc_get_root(old), &errors);
    assert_false(errors.failed);
    kube_errors_print(&errors, &got);
    buf_append_u8(&got, 0);
    if (strcmp((const char *)got.data, want) != 0) {
        fail_msg("%s\n  got  %s\n  want %s", patch, (const char *)got.data, want);
    }
    kube_errors_fini(&errors);
}

#define PUT(path, value) "'op':'add','path':'" path "','value':" value
#define CUT(path)        "'op':'remove','path':'" path "'"

TEST(test_definitions)
{
#define V0 "spec.versions[0]."
    static const struct {
        const char *patch, *errors;
    } cases[] = {
        {"", ""},
        /* names */
        {PUT("/metadata/name", "'x'"),
         "metadata.name: Invalid value: \"x\": must be spec.names.plural+\".\"+spec.group"},
        {PUT("/spec/group", "'1'"),
         "[metadata.name: Invalid value: \"engines.example.com\": must be "
         "spec.names.plural+\".\"+spec.group, spec.group: Invalid value: \"1\": should be a domain "
         "with at least one dot]"},
        {CUT("/spec/group"), "[metadata.name: Invalid value: \"engines.example.com\": must be "
                             "spec.names.plural+\".\"+spec.group, spec.group: Required value]"},
        {CUT("/spec/scope"), "spec.scope: Required value"},
        {PUT("/spec/scope", "'x'"),
         "spec.scope: Unsupported value: \"x\": supported values: \"Cluster\", \"Namespaced\""},
        {CUT("/spec/names/kind"),
         "[spec.names.singular: Required value, spec.names.kind: Required value, "
         "spec.names.listKind: Required value]"},
        {PUT("/spec/names/singular", "'1'"), "spec.names.singular: Invalid value: \"1\": " LABEL},
        {PUT("/spec/names/listKind", "'-a.'"),
         "spec.names.listKind: Invalid value: \"-a.\": may have mixed case, but should otherwise "
         "match: " LABEL},
        {PUT("/spec/names/listKind", "'Engine'"),
         "spec.names.listKind: Invalid value: \"Engine\": kind and listKind may not be the same"},
        {PUT("/spec/names/shortNames/0", "'A b'"),
         "spec.names.shortNames[0]: Invalid value: \"A b\": " LABEL},
        {PUT("/spec/names/categories/0", "'-'"),
         "spec.names.categories[0]: Invalid value: \"-\": " LABEL},
        /* versions */
        {CUT("/spec/versions"), "[spec.versions: Invalid value: "
                                "[]apiextensions.CustomResourceDefinitionVersion(nil): must "
                                "have exactly one version marked as storage version, "
                                "status.storedVersions: Invalid value: "
                                "[]string(nil): must have at least one stored version]"},
        {PUT("/spec/versions/1/storage", "true"),
         "[spec.versions: Invalid value: []apiextensions.CustomResourceDefinitionVersion{\"v1\", "
         "\"v1beta1\"}: must have exactly one version marked as storage version, "
         "status.storedVersions: Invalid value: []string{\"v1\"}: must have the storage version "
         "v1beta1]"},
        {PUT("/spec/versions/1/name", "'v1'"),
         "spec.versions: Invalid value: []apiextensions.CustomResourceDefinitionVersion{\"v1\", "
         "\"v1\"}: must contain unique version names"},
        {PUT("/spec/versions/1/name", "'V'"),
         "spec.versions[1].name: Invalid value: \"V\": " LABEL},
        {CUT("/spec/versions/1/deprecated"),
         "spec.versions[1].deprecationWarning: Invalid value: \"use v1\": can only be set for "
         "deprecated versions"},
        {PUT("/spec/versions/1/deprecationWarning", "''"),
         "spec.versions[1].deprecationWarning: Invalid value: \"\": must not be an empty string"},
        {CUT("/spec/versions/1/schema"),
         "spec.versions[1].schema.openAPIV3Schema: Required value: schemas are required"},
        {PUT("/spec/preserveUnknownFields", "true"),
         "spec.preserveUnknownFields: Invalid value: true: cannot set to true, set "
         "x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead"},
        /* columns, subresources, fields */
        {PUT("/spec/versions/0/additionalPrinterColumns/0/type", "'x'"),
         V0 "additionalPrinterColumns[0].type: Invalid value: \"x\": must be one of "
            "boolean,date,integer,number,string"},
        {PUT("/spec/versions/0/additionalPrinterColumns/0/format", "'x'"),
         V0 "additionalPrinterColumns[0].format: Invalid value: \"x\": must be one of "
            "byte,date,date-time,double,float,int32,int64,password"},
        {PUT("/spec/versions/0/additionalPrinterColumns/0/jsonPath", "'x'"), V0
         "additionalPrinterColumns[0].JSONPath: Invalid value: \"x\": must be a simple json path "
         "starting with ."},
        {PUT("/spec/versions/0/additionalPrinterColumns/0", "{'name':'','type':'','jsonPath':''}"),
         "[" V0 "additionalPrinterColumns[0].name: Required value, " V0
         "additionalPrinterColumns[0].type: Required value: must be one of "
         "boolean,date,integer,number,string, " V0
         "additionalPrinterColumns[0].JSONPath: Required value]"},
        {PUT("/spec/versions/0/subresources/scale/specReplicasPath", "'.status.size'"), V0
         "subresources.scale.specReplicasPath: Invalid value: \".status.size\": should be a json "
         "path under .spec"},
        {PUT("/spec/versions/0/subresources/scale/labelSelectorPath", "'.x'"),
         V0 "subresources.scale.labelSelectorPath: Invalid value: \".x\": should be a json path "
            "under either .spec or .status"},
        {PUT("/spec/versions/0/selectableFields/0/jsonPath", "'.spec.x'"), V0
         "selectableFields[0].jsonPath: Invalid value: \".spec.x\": is an invalid path: does not "
         "refer to a valid field"},
        {PUT("/spec/versions/0/selectableFields/0/jsonPath", "'.spec.limits'"), V0
         "selectableFields[0].jsonPath: Invalid value: \".spec.limits\": must point to a field of "
         "type string, boolean or integer. Enum string fields and strings with formats are "
         "allowed."},
        {PUT("/spec/versions/0/selectableFields/1", "{'jsonPath':'.spec.size'}"),
         V0 "selectableFields[1].jsonPath: Duplicate value: \".spec.size\""},
        /* conversion */
        {PUT("/spec/conversion", "{'strategy':'x'}"),
         "spec.conversion.strategy: Unsupported value: \"x\": supported values: \"None\", "
         "\"Webhook\""},
        {PUT("/spec/conversion", "{'strategy':'Webhook'}"),
         "[spec.conversion.webhookClientConfig: Required value: required when strategy is set to "
         "Webhook, spec.conversion.conversionReviewVersions: Required value]"},
        {PUT("/spec/conversion",
             "{'strategy':'Webhook','webhook':{'conversionReviewVersions':['v2'],"
             "'clientConfig':{'service':{'name':'a','namespace':'b'}}}}"),
         "spec.conversion.conversionReviewVersions: Invalid value: []string{\"v2\"}: must include "
         "at "
         "least one of v1, v1beta1"},
        {PUT("/spec/conversion",
             "{'strategy':'Webhook','webhook':{'conversionReviewVersions':['v1'],"
             "'clientConfig':{'url':'http://a'}}}"),
         "spec.conversion.webhookClientConfig.url: Invalid value: \"http\": 'https' is the only "
         "allowed URL scheme; desired format: https://host[/path]"},
        {PUT("/spec/conversion",
             "{'strategy':'None','webhook':{'conversionReviewVersions':['v1']}}"),
         "spec.conversion.conversionReviewVersions: Forbidden: should not be set when strategy is "
         "not set to Webhook"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_errors(cases[i].patch, NULL, cases[i].errors);
    }
}

TEST(test_schemas)
{
#define S    "/spec/versions/0/schema/openAPIV3Schema"
#define P    S "/properties/spec/properties"
#define AT   "spec.versions[0].schema.openAPIV3Schema"
#define AT_P AT ".properties[spec].properties"
    static const struct {
        const char *patch, *errors;
    } cases[] = {
        /* structure */
        {CUT(S "/type"), AT ".type: Required value: must not be empty at the root"},
        {CUT(S "/properties/spec/type"), AT
         ".properties[spec].type: Required value: must not be empty for specified object fields"},
        {CUT(P "/tags/items/type"),
         AT_P "[tags].items.type: Required value: must not be empty for specified array items"},
        {CUT(P "/tags/items"), AT_P "[tags].items: Required value: must be specified"},
        {PUT(P "/tags/items/type", "'x'"),
         AT_P "[tags].items.type: Unsupported value: \"x\": " TYPES},
        {PUT(S "/additionalProperties", "true"),
         "[" AT ": Invalid value: \"additionalProperties\": only [Description Type Format Title "
         "Maximum ExclusiveMaximum Minimum ExclusiveMinimum MaxLength MinLength Pattern MaxItems "
         "MinItems UniqueItems MultipleOf Required Items Properties ExternalDocs Example "
         "XPreserveUnknownFields XValidations] fields are allowed at the root of the schema if the "
         "status subresource is enabled, " AT
         ".additionalProperties: Forbidden: must not be used at the root]"},
        {PUT(S "/properties/metadata",
             "{'type':'object','properties':{'labels':{'type':'object'}}}"),
         AT ".properties[metadata]: Forbidden: must not specify anything other than name and "
            "generateName, but metadata is implicitly specified"},
        {PUT(S "/properties/metadata", "{'type':'object','properties':{'name':{'type':'string',"
                                       "'maxLength':9}}}"),
         ""},
        {PUT(P "/either/oneOf/0/type", "'object'"),
         AT_P "[either].oneOf[0].type: Forbidden: must be empty to be structural"},
        {PUT(P "/size/anyOf", "[{'type':'integer'},{'type':'string'}]"), ""},
        {PUT(P "/size/not", "{'properties':{'metadata':{}}}"),
         AT_P "[size].not.properties[metadata]: Forbidden: must not be specified in a nested "
              "context"},
        {CUT(P "/pod/x-kubernetes-preserve-unknown-fields"), AT_P
         "[pod].properties: Required value: must not be empty if x-kubernetes-embedded-resource "
         "is true without x-kubernetes-preserve-unknown-fields"},
        {PUT(P "/port/x-kubernetes-preserve-unknown-fields", "true"),
         AT_P "[port].x-kubernetes-preserve-unknown-fields: Invalid value: true: must be false if "
              "x-kubernetes-int-or-string is true"},
        {PUT(P "/size/pattern", "'(a'"), AT_P
         "[size].pattern: Invalid value: \"(a\": must be a valid regular expression, but isn't: "
         "error parsing regexp: missing closing ): `(a`"},
        /* defaults */
        {PUT(P "/size/default", "0"),
         AT_P "[size].default: Invalid value: 0:  in body should be greater than or equal to 1"},
        {PUT(P "/size/default", "'x'"),
         AT_P "[size].default: Invalid value: \"string\":  in body must be of type integer: "
              "\"string\""},
        {PUT(P "/limits/default", "{'a':'b'}"),
         AT_P "[limits].default.a: Invalid value: \"string\": a in body must be of type integer: "
              "\"string\""},
        {PUT(P "/either/default", "{'a':'b','c':1}"), AT_P
         "[either].default: Invalid value: map[string]interface {}{\"a\":\"b\", \"c\":1}: must "
         "not have unknown fields"},
        {PUT(S "/properties/kind", "{'type':'string','default':'x'}"),
         AT ".properties[kind].default: Forbidden: must not be set in top-level kind"},
        /* keywords */
        {PUT(P "/size/$ref", "'x'"), AT_P "[size].$ref: Forbidden: $ref is not supported"},
        {PUT(P "/size/definitions", "{'a':{}}"),
         AT_P "[size].definitions: Forbidden: definitions is not supported"},
        {PUT(P "/tags/uniqueItems", "true"),
         AT_P "[tags].uniqueItems: Forbidden: uniqueItems cannot be set to true since the runtime "
              "complexity becomes quadratic"},
        {PUT(P "/either/additionalProperties", "{'type':'string'}"),
         AT_P "[either].additionalProperties: Forbidden: additionalProperties and properties are "
              "mutual exclusive"},
        {PUT(P "/pod/x-kubernetes-preserve-unknown-fields", "false"),
         AT_P "[pod].x-kubernetes-preserve-unknown-fields: Invalid value: false: must be true or "
              "undefined"},
        /* types of lists and maps */
        {PUT(P "/tags/x-kubernetes-list-type", "'x'"),
         AT_P "[tags].x-kubernetes-list-type: Unsupported value: \"x\": supported values: "
              "\"atomic\", \"set\", \"map\""},
        {PUT(P "/size/x-kubernetes-list-type", "'set'"),
         AT_P "[size].type: Invalid value: \"integer\": must be array if x-kubernetes-list-type is "
              "specified"},
        {PUT(P "/size/x-kubernetes-map-type", "'atomic'"),
         AT_P "[size].type: Invalid value: \"integer\": must be object if x-kubernetes-map-type is "
              "specified"},
        {PUT(P "/tags/items/nullable", "true"),
         AT_P "[tags].items.nullable: Forbidden: cannot be nullable when x-kubernetes-list-type is "
              "set"},
        {PUT(P "/tags/items", "{'type':'object'}"),
         AT_P "[tags].items.x-kubernetes-map-type: Invalid value: \"null\": must be atomic as item "
              "of a list with x-kubernetes-list-type=set"},
        {CUT(P "/parts/x-kubernetes-list-map-keys"),
         AT_P "[parts].x-kubernetes-list-map-keys: Required value: must not be empty if "
              "x-kubernetes-list-type is map"},
        {PUT(P "/parts/x-kubernetes-list-map-keys", "['x']"), AT_P
         "[parts].x-kubernetes-list-map-keys: Invalid value: []string{\"x\"}: entries must all "
         "be names of item properties"},
        {PUT(P "/parts/x-kubernetes-list-map-keys/1", "'id'"), AT_P
         "[parts].x-kubernetes-list-map-keys: Invalid value: []string{\"id\", \"id\"}: must not "
         "contain duplicate entries"},
        {CUT(P "/parts/x-kubernetes-list-type"),
         AT_P "[parts].x-kubernetes-list-type: Required value: must be map if "
              "x-kubernetes-list-map-keys is non-empty"},
        {CUT(P "/parts/items/required"),
         AT_P "[parts].items.properties[id].default: Required value: this property is in "
              "x-kubernetes-list-map-keys, so it must have a default or be a required property"},
        {PUT(P "/parts/items/properties/id/nullable", "true"),
         AT_P "[parts].items.properties[id].nullable: Forbidden: this property is in "
              "x-kubernetes-list-map-keys, so it cannot be nullable"},
        /* rules */
        {PUT(P "/size/x-kubernetes-validations", "[{'rule':' '}]"),
         AT_P "[size].x-kubernetes-validations[0].rule: Required value: rule is not specified"},
        {PUT(P "/size/x-kubernetes-validations", "[{'rule':'a','reason':'x'}]"),
         AT_P "[size].x-kubernetes-validations[0].reason: Unsupported value: \"x\": supported "
              "values: \"FieldValueDuplicate\", \"FieldValueForbidden\", \"FieldValueInvalid\", "
              "\"FieldValueRequired\""},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_errors(cases[i].patch, NULL, cases[i].errors);
    }
}

/* What all versions have in common is named as a part of the specification. */
TEST(test_one_version)
{
    assert_errors(
        PUT("/spec/versions", "[{'name':'v1','served':true,'storage':true,'schema':{"
                              "'openAPIV3Schema':{'type':'object','properties':{'a':{}}}},"
                              "'additionalPrinterColumns':[{'name':'a','type':'x',"
                              "'jsonPath':'.a'}]}]"),
        NULL,
        "[spec.validation.openAPIV3Schema.properties[a].type: Required value: must not be "
        "empty for specified object fields, spec.additionalPrinterColumns[0].type: Invalid "
        "value: \"x\": must be one of boolean,date,integer,number,string]");
}

TEST(test_changes)
{
#define READY                                                                                      \
    PUT("/status", "{'conditions':[{'type':'Established','status':'True'}],"                       \
                   "'acceptedNames':{'plural':'engines','kind':'Engine'},"                         \
                   "'storedVersions':['v1']}")
    assert_errors("", "", "");
    assert_errors(PUT("/spec/scope", "'Cluster'"), "", "");
    assert_errors(PUT("/spec/scope", "'Cluster'"), READY,
                  "spec.scope: Invalid value: \"Cluster\": field is immutable");
    assert_errors(PUT("/spec/names/kind", "'Motor'"), READY,
                  "spec.names.kind: Invalid value: \"Motor\": field is immutable");
    assert_errors(PUT("/spec/group", "'a.b'"), "",
                  "spec.group: Invalid value: \"a.b\": field is immutable");
    assert_errors(PUT("/status", "{'acceptedNames':{'plural':'','kind':''},'conditions':[],"
                                 "'storedVersions':['v0']}"),
                  "",
                  "status.storedVersions[0]: Invalid value: \"v0\": must appear in spec.versions");
}

TEST(test_protected_groups)
{
#define GROUP(annotations)                                                                         \
    "'op':'replace','path':'','value':{'metadata':{'name':'a.x.k8s.io'" annotations "},'spec':{"   \
    "'group':'x.k8s.io','scope':'Cluster','names':{'plural':'a','kind':'A'},'versions':[{'name':"  \
    "'v1','served':true,'storage':true,'schema':{'openAPIV3Schema':{'type':'object'}}}]}}"
#define APPROVED(text) GROUP(",'annotations':{'api-approved.kubernetes.io':'" text "'}")
    assert_errors(GROUP(""), NULL,
                  "metadata.annotations[api-approved.kubernetes.io]: Required value: protected "
                  "groups must have approval annotation \"api-approved.kubernetes.io\", see "
                  "https://github.com/kubernetes/enhancements/pull/1111");
    assert_errors(
        APPROVED("x"), NULL,
        "metadata.annotations[api-approved.kubernetes.io]: Invalid value: \"x\": protected "
        "groups must have approval annotation \"api-approved.kubernetes.io\" with either a "
        "URL or a reason starting with \"unapproved\", see "
        "https://github.com/kubernetes/enhancements/pull/1111");
    assert_errors(APPROVED("unapproved, a test"), NULL, "");
    assert_errors(APPROVED("https://github.com/kubernetes/kubernetes/pull/1"), NULL, "");
}

TEST(test_defaults)
{
    DOC(doc) = changed(PUT("/spec/conversion",
                           "{'strategy':'Webhook','webhook':{'conversionReviewVersions':"
                           "['v1'],'clientConfig':{'service':{'name':'a','namespace':"
                           "'b'}}}}"));
    yyjson_mut_val *spec = kube_json_get(yyjson_mut_doc_get_root(doc), "spec");
    DOC(plain) = changed("");

    assert_json(kube_json_get(spec, "names"),
                "{'plural':'engines','shortNames':['eng'],'kind':'Engine','categories':['all'],"
                "'singular':'engine','listKind':'EngineList'}");
    assert_json(
        kube_json_get(spec, "conversion"),
        "{'strategy':'Webhook','webhook':{'clientConfig':{'service':{'namespace':'b','name':"
        "'a','port':443}},'conversionReviewVersions':['v1']}}");
    spec = kube_json_get(yyjson_mut_doc_get_root(plain), "spec");
    assert_json(kube_json_get(spec, "conversion"), "{'strategy':'None'}");
    assert_json(
        kube_json_get(kube_json_get(yyjson_mut_doc_get_root(plain), "status"), "storedVersions"),
        "['v1']");
}
