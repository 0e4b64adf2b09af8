/* What makes webhook configurations and admission policies wrong. Texts are those of Kubernetes
 * 1.32. */

#include "kube_refused.h"

#define HOOKS  "admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
#define MUTATE "admissionregistration.k8s.io/v1/mutatingwebhookconfigurations"
#define POLICY "admissionregistration.k8s.io/v1/validatingadmissionpolicies"
#define BIND   "admissionregistration.k8s.io/v1/validatingadmissionpolicybindings"

#define HOOK_OF(name, client, more)                                                                \
    "{'webhooks':[{'name':'" name "','admissionReviewVersions':['v1'],'sideEffects':'None',"       \
    "'clientConfig':{" client "}" more "}]}"
#define HOOK(more)    HOOK_OF("a.b.c", "'url':'https://h/p'", more)
#define URL(url)      HOOK_OF("a.b.c", "'url':'" url "'", "")
#define SERVICE(more) HOOK_OF("a.b.c", "'service':{'namespace':'n','name':'s'" more "}", "")
#define RULE(more)    HOOK(",'rules':[{" more "}]")
#define WHOLE_RULE                                                                                 \
    "'operations':['CREATE'],'apiGroups':['apps'],'apiVersions':['v1'],'resources':['deployments'" \
    "]"

static const struct sample webhooks[] = {
    {HOOKS, HOOK(""), NULL, ""},
    {HOOKS, "{}", NULL, ""},
    {HOOKS, HOOK_OF("a", "'url':'https://h/p'", ""), NULL,
     "webhooks[0].name: Invalid value: \"a\": should be a domain with at least three segments "
     "separated by dots"},
    {HOOKS, HOOK_OF("", "'url':'https://h/p'", ""), NULL, "webhooks[0].name: Required value"},
    {HOOKS, HOOK_OF("A.b.c", "'url':'https://h/p'", ""), NULL,
     "webhooks[0].name: Invalid value: \"A.b.c\": a lowercase RFC 1123 subdomain must consist of "
     "lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"},
    {HOOKS,
     "{'webhooks':[{'name':'a.b.c','clientConfig':{'url':'https://h'}},{'name':'a.b.c',"
     "'admissionReviewVersions':['v1','v1','V_2','v3'],'sideEffects':'Some',"
     "'clientConfig':{'url':'https://h'}}]}",
     NULL,
     "[webhooks[0].sideEffects: Required value: must specify one of None, NoneOnDryRun, "
     "webhooks[0].admissionReviewVersions: Required value: must specify one of v1, v1beta1, "
     "webhooks[1].sideEffects: Unsupported value: \"Some\": supported values: \"None\", "
     "\"NoneOnDryRun\", webhooks[1].admissionReviewVersions[1]: Invalid value: \"v1\": duplicate "
     "version, webhooks[1].admissionReviewVersions[2]: Invalid value: \"V_2\": a DNS-1035 label "
     "must consist of lower case alphanumeric characters or '-', start with an alphabetic "
     "character, and end with an alphanumeric character (e.g. 'my-name',  or 'abc-123', regex used "
     "for validation is '[a-z]([-a-z0-9]*[a-z0-9])?'), webhooks[1].name: Duplicate value: "
     "\"a.b.c\"]"},
    {HOOKS,
     "{'webhooks':[{'name':'a.b.c','admissionReviewVersions':['v2'],'sideEffects':'None',"
     "'clientConfig':{'url':'https://h'}}]}",
     NULL,
     "webhooks[0].admissionReviewVersions: Invalid value: []string{\"v2\"}: must include at least "
     "one of v1, v1beta1"},
    {HOOKS, HOOK(",'failurePolicy':'Wait','matchPolicy':'Fuzzy','timeoutSeconds':31"), NULL,
     "[webhooks[0].failurePolicy: Unsupported value: \"Wait\": supported values: \"Fail\", "
     "\"Ignore\", webhooks[0].matchPolicy: Unsupported value: \"Fuzzy\": supported values: "
     "\"Equivalent\", \"Exact\", webhooks[0].timeoutSeconds: Invalid value: 31: the timeout value "
     "must be between 1 and 30 seconds]"},
    {HOOKS, HOOK(",'timeoutSeconds':0"), NULL,
     "webhooks[0].timeoutSeconds: Invalid value: 0: the timeout value must be between 1 and 30 "
     "seconds"},
    {HOOKS, HOOK(",'namespaceSelector':{'matchLabels':{'a b':'c'}}"), NULL,
     "webhooks[0].namespaceSelector.matchLabels: Invalid value: \"a b\": name part must consist of "
     "alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"},
    {HOOKS, HOOK(",'objectSelector':{'matchExpressions':[{'key':'a','operator':'In'}]}"), NULL,
     "webhooks[0].objectSelector.matchExpressions[0].values: Required value: must be specified "
     "when `operator` is 'In' or 'NotIn'"},
    {MUTATE, HOOK(",'reinvocationPolicy':'Sometimes'"), NULL,
     "webhooks[0].reinvocationPolicy: Unsupported value: \"Sometimes\": supported values: "
     "\"IfNeeded\", \"Never\""},
    {MUTATE, HOOK(",'reinvocationPolicy':'IfNeeded'"), NULL, ""},
};

static const struct sample clients[] = {
    {HOOKS, HOOK_OF("a.b.c", "", ""), NULL,
     "webhooks[0].clientConfig: Required value: exactly one of url or service is required"},
    {HOOKS, HOOK_OF("a.b.c", "'url':'https://h','service':{'namespace':'n','name':'s'}", ""), NULL,
     "webhooks[0].clientConfig: Required value: exactly one of url or service is required"},
    {HOOKS, URL("http://h"), NULL,
     "webhooks[0].clientConfig.url: Invalid value: \"http\": 'https' is the only allowed URL "
     "scheme; desired format: https://host[/path]"},
    {HOOKS, URL("https://"), NULL,
     "webhooks[0].clientConfig.url: Invalid value: \"\": host must be provided; desired format: "
     "https://host[/path]"},
    {HOOKS, URL("https://u:p@h/a?b=c#d"), NULL,
     "[webhooks[0].clientConfig.url: Invalid value: \"u:p\": user information is not permitted in "
     "the URL, webhooks[0].clientConfig.url: Invalid value: \"d\": fragments are not permitted in "
     "the URL, webhooks[0].clientConfig.url: Invalid value: \"b=c\": query parameters are not "
     "permitted in the URL]"},
    {HOOKS, URL("h/p"), NULL,
     "[webhooks[0].clientConfig.url: Invalid value: \"\": 'https' is the only allowed URL scheme; "
     "desired format: https://host[/path], webhooks[0].clientConfig.url: Invalid value: \"\": host "
     "must be provided; desired format: https://host[/path]]"},
    {HOOKS, URL("https://h:99999x/"), NULL,
     "webhooks[0].clientConfig.url: Required value: url must be a valid URL: parse "
     "\"https://h:99999x/\": invalid port \":99999x\" after host; desired format: "
     "https://host[/path]"},
    {HOOKS, SERVICE(""), NULL, ""},
    {HOOKS, SERVICE(",'port':0"), NULL,
     "webhooks[0].clientConfig.service.port: Invalid value: 0: port is not valid: must be between "
     "1 and 65535, inclusive"},
    {HOOKS, SERVICE(",'port':65536"), NULL,
     "webhooks[0].clientConfig.service.port: Invalid value: 65536: port is not valid: must be "
     "between 1 and 65535, inclusive"},
    {HOOKS, SERVICE(",'path':'/a/b-c'"), NULL, ""},
    {HOOKS, SERVICE(",'path':'a/b'"), NULL,
     "[webhooks[0].clientConfig.service.path: Invalid value: \"a/b\": must start with a '/', "
     "webhooks[0].clientConfig.service.path: Invalid value: \"a/b\": segment[0] may not be empty]"},
    {HOOKS, SERVICE(",'path':'/'"), NULL, ""},
    {HOOKS, SERVICE(",'path':'//'"), NULL,
     "webhooks[0].clientConfig.service.path: Invalid value: \"//\": segment[0] may not be empty"},
    {HOOKS, SERVICE(",'path':'/a//b'"), NULL,
     "webhooks[0].clientConfig.service.path: Invalid value: \"/a//b\": segment[1] may not be "
     "empty"},
    {HOOKS, SERVICE(",'path':'/a/B/'"), NULL,
     "webhooks[0].clientConfig.service.path: Invalid value: \"/a/B/\": segment[1]: a lowercase RFC "
     "1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must "
     "start and end with an alphanumeric character (e.g. 'example.com', regex used for validation "
     "is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"},
    {HOOKS, HOOK_OF("a.b.c", "'service':{}", ""), NULL,
     "[webhooks[0].clientConfig.service.name: Required value: service name is required, "
     "webhooks[0].clientConfig.service.namespace: Required value: service namespace is required]"},
};

static const struct sample rules[] = {
    {HOOKS, RULE(WHOLE_RULE), NULL, ""},
    {HOOKS, RULE(""), NULL,
     "[webhooks[0].rules[0].operations: Required value, webhooks[0].rules[0].apiGroups: Required "
     "value, webhooks[0].rules[0].apiVersions: Required value, webhooks[0].rules[0].resources: "
     "Required value]"},
    {HOOKS,
     RULE("'operations':['*','CREATE'],'apiGroups':['*','a'],'apiVersions':['*','v1'],"
          "'resources':['*','pods']"),
     NULL,
     "[webhooks[0].rules[0].operations: Invalid value: "
     "[]admissionregistration.OperationType{\"*\", \"CREATE\"}: if '*' is present, must not "
     "specify other operations, webhooks[0].rules[0].apiGroups: Invalid value: []string{\"*\", "
     "\"a\"}: if '*' is present, must not specify other API groups, "
     "webhooks[0].rules[0].apiVersions: Invalid value: []string{\"*\", \"v1\"}: if '*' is present, "
     "must not specify other API versions, webhooks[0].rules[0].resources: Invalid value: "
     "[]string{\"*\", \"pods\"}: if '*' is present, must not specify other resources without "
     "subresources]"},
    {HOOKS, RULE("'operations':['READ'],'apiGroups':[''],'apiVersions':[''],'resources':['']"),
     NULL,
     "[webhooks[0].rules[0].operations[0]: Unsupported value: \"READ\": supported values: \"*\", "
     "\"CONNECT\", \"CREATE\", \"DELETE\", \"UPDATE\", webhooks[0].rules[0].apiVersions[0]: "
     "Required value, webhooks[0].rules[0].resources[0]: Required value]"},
    {HOOKS, RULE(WHOLE_RULE ",'scope':'Galaxy'"), NULL,
     "webhooks[0].rules[0].scope: Unsupported value: \"Galaxy\": supported values: \"*\", "
     "\"Cluster\", \"Namespaced\""},
    {HOOKS,
     RULE("'operations':['CREATE'],'apiGroups':[''],'apiVersions':['v1'],'resources':["
          "'pods/*','pods/status','*/*','pods']"),
     NULL,
     "[webhooks[0].rules[0].resources[1]: Invalid value: \"pods/status\": if 'pods/*' is present, "
     "must not specify pods/status, webhooks[0].rules[0].resources: Invalid value: "
     "[]string{\"pods/*\", \"pods/status\", \"*/*\", \"pods\"}: if '*/*' is present, must not "
     "specify other resources]"},
    {HOOKS,
     RULE("'operations':['CREATE'],'apiGroups':[''],'apiVersions':['v1'],'resources':["
          "'*/scale','pods/scale','a/']"),
     NULL,
     "webhooks[0].rules[0].resources[1]: Invalid value: \"pods/scale\": if '*/scale' is present, "
     "must not specify pods/scale"},
};

static const struct sample conditions[] = {
    {HOOKS, HOOK(",'matchConditions':[{'name':'a','expression':'true'}]"), NULL, ""},
    {HOOKS,
     HOOK(",'matchConditions':[{'name':'a','expression':' '},{'name':'a','expression':'1'},"
          "{'name':'a b','expression':'true'},{'expression':'true'}]"),
     NULL,
     "[webhooks[0].matchConditions[0].expression: Required value, "
     "webhooks[0].matchConditions[1].name: Duplicate value: \"a\", "
     "webhooks[0].matchConditions[2].name: Invalid value: \"a b\": name part must consist of "
     "alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), webhooks[0].matchConditions[3].name: Required "
     "value]"},
};

/* What an older server let pass is no reason to refuse a change. */
static const struct sample webhook_changes[] = {
    {HOOKS,
     "{'webhooks':[{'name':'a.b.c','admissionReviewVersions':['v9'],'sideEffects':'Unknown',"
     "'clientConfig':{'url':'https://h'}}]}",
     "{'webhooks':[{'name':'a.b.c','admissionReviewVersions':['v8'],'sideEffects':'Some',"
     "'clientConfig':{'url':'https://h'}}]}",
     ""},
    {HOOKS, HOOK(",'timeoutSeconds':31"), HOOK(""),
     "webhooks[0].timeoutSeconds: Invalid value: 31: the timeout value must be between 1 and 30 "
     "seconds"},
    {HOOKS,
     "{'webhooks':[{'name':'a.b.c','admissionReviewVersions':['v9'],'sideEffects':'None',"
     "'clientConfig':{'url':'https://h'}}]}",
     HOOK(""),
     "webhooks[0].admissionReviewVersions: Invalid value: []string{\"v9\"}: must include at least "
     "one of v1, v1beta1"},
};

#define CONSTRAINTS                                                                                \
    "'matchConstraints':{'resourceRules':[{'operations':['CREATE'],'apiGroups':['apps'],"          \
    "'apiVersions':['v1'],'resources':['deployments']}]}"
#define POLICY_OF(more) "{'metadata':{'name':'p'},'spec':{" CONSTRAINTS "," more "}}"
#define VALID           "'validations':[{'expression':'true'}]"

static const struct sample policies[] = {
    {POLICY, POLICY_OF(VALID), NULL, ""},
    {POLICY, "{'spec':{" VALID "}}", NULL, "spec.matchConstraints: Required value"},
    {POLICY, "{'spec':{'matchConstraints':{}," VALID "}}", NULL,
     "spec.matchConstraints.resourceRules: Required value"},
    {POLICY, "{'spec':{" CONSTRAINTS "}}", NULL,
     "[spec.validations: Required value: validations or auditAnnotations must contain at least one "
     "item, spec.auditAnnotations: Required value: validations or auditAnnotations must contain at "
     "least one item]"},
    {POLICY, POLICY_OF("'failurePolicy':'Wait'," VALID), NULL,
     "spec.failurePolicy: Unsupported value: \"Wait\": supported values: \"Fail\", \"Ignore\""},
    {POLICY, POLICY_OF("'paramKind':{}," VALID), NULL,
     "[spec.paramKind.apiVersion: Required value, spec.paramKind.kind: Required value]"},
    {POLICY, POLICY_OF("'paramKind':{'apiVersion':'a/b/c','kind':'K k'}," VALID), NULL,
     "[spec.paramKind.apiVersion: Invalid value: \"a/b/c\": unexpected GroupVersion string: a/b/c, "
     "spec.paramKind.kind: Invalid value: \"K k\": may have mixed case, but should otherwise "
     "match: a DNS-1035 label must consist of lower case alphanumeric characters or '-', start "
     "with an alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or "
     "'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')]"},
    {POLICY, POLICY_OF("'paramKind':{'apiVersion':'v1','kind':'ConfigMap'}," VALID), NULL, ""},
    {POLICY, POLICY_OF("'paramKind':{'apiVersion':'A/','kind':'Kind'}," VALID), NULL,
     "[spec.paramKind.apiVersion: Invalid value: \"A\": a lowercase RFC 1123 subdomain must "
     "consist of lower case alphanumeric characters, '-' or '.', and must start and end with an "
     "alphanumeric character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), "
     "spec.paramKind.apiVersion: Invalid value: \"A/\": version must be specified]"},
    {POLICY, POLICY_OF("'variables':[{'name':'namespace','expression':'1'}]," VALID), NULL,
     "spec.variables[0].name: Invalid value: \"namespace\": name is not a valid CEL identifier"},
    {POLICY, POLICY_OF("'validations':[{'expression':'true','message':' a \\n'}]"), NULL, ""},
    {POLICY, POLICY_OF("'validations':[{'expression':' '}]"), NULL,
     "spec.validations[0].expression: Required value: expression is not specified"},
    {POLICY, POLICY_OF("'validations':[{'expression':'true','message':' '}]"), NULL,
     "spec.validations[0].message: Invalid value: \" \": message must be non-empty if specified"},
    {POLICY, POLICY_OF("'validations':[{'expression':'true','message':'a\\nb'}]"), NULL,
     "spec.validations[0].message: Invalid value: \"a\\nb\": message must not contain line breaks"},
    {POLICY, POLICY_OF("'validations':[{'expression':'true','reason':'Dislike'}]"), NULL,
     "spec.validations[0].reason: Unsupported value: \"Dislike\": supported values: \"Forbidden\", "
     "\"Invalid\", \"RequestEntityTooLarge\""},
    {POLICY, POLICY_OF("'validations':[{'expression':'a\\nb'}]"), NULL, ""},
    {POLICY, POLICY_OF("'variables':[{'name':'a-b','expression':'1'},{'expression':''}]," VALID),
     NULL,
     "[spec.variables[0].name: Invalid value: \"a-b\": name is not a valid CEL identifier, "
     "spec.variables[1].name: Required value: name is not specified, spec.variables[1].expression: "
     "Required value: expression is not specified]"},
    {POLICY,
     POLICY_OF("'variables':[{'name':'a','expression':'1'},{'name':'a','expression':'2'}]," VALID),
     NULL, ""},
    {POLICY,
     POLICY_OF("'auditAnnotations':[{'key':'a','valueExpression':'1'},{'key':'a',"
               "'valueExpression':''}]"),
     NULL,
     "[spec.auditAnnotations[1].valueExpression: Required value: valueExpression is not specified, "
     "spec.auditAnnotations[1].key: Duplicate value: \"a\"]"},
    {POLICY, POLICY_OF("'auditAnnotations':[{'key':'a b','valueExpression':'1'},{}]"), NULL,
     "[spec.auditAnnotations[0].key: Invalid value: \"p/a b\": name part must consist of "
     "alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), spec.auditAnnotations[1].key: Invalid value: "
     "\"p/\": name part must be non-empty, spec.auditAnnotations[1].key: Invalid value: \"p/\": "
     "name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end "
     "with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for "
     "validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), "
     "spec.auditAnnotations[1].valueExpression: Required value: valueExpression is not specified]"},
    {POLICY, POLICY_OF("'matchConditions':[{'name':'a','expression':''}]," VALID), NULL,
     "spec.matchConditions[0].expression: Required value"},
};

static const struct sample bindings[] = {
    {BIND, "{'spec':{'policyName':'p','validationActions':['Deny']}}", NULL, ""},
    {BIND, "{'spec':{}}", NULL,
     "[spec.policyName: Required value, spec.validationActions: Required value: at least one "
     "validation action is required]"},
    {BIND, "{'spec':{'policyName':'P!','validationActions':['Deny','Warn','Deny','Shout']}}", NULL,
     "[spec.policyName: Invalid value: \"P!\": a lowercase RFC 1123 subdomain must consist of "
     "lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), "
     "spec.validationActions[2]: Duplicate value: \"Deny\", spec.validationActions[3]: Unsupported "
     "value: \"Shout\": supported values: \"Audit\", \"Deny\", \"Warn\", spec.validationActions: "
     "Invalid value: []admissionregistration.ValidationAction{\"Deny\", \"Warn\", \"Deny\", "
     "\"Shout\"}: must not contain both Deny and Warn (repeating the same validation failure "
     "information in the API response and headers serves no purpose)]"},
    {BIND, "{'spec':{'policyName':'p','validationActions':['Warn'],'paramRef':{}}}", NULL,
     "[spec.paramRef: Required value: one of name or selector must be specified, "
     "spec.paramRef.parameterNotFoundAction: Required value]"},
    {BIND,
     "{'spec':{'policyName':'p','validationActions':['Warn'],'paramRef':{'name':'a','selector':{},"
     "'parameterNotFoundAction':'Ask'}}}",
     NULL,
     "[spec.paramRef.name: Forbidden: name and selector are mutually exclusive, "
     "spec.paramRef.selector: Forbidden: name and selector are mutually exclusive, "
     "spec.paramRef.parameterNotFoundAction: Unsupported value: \"Ask\": supported values: "
     "\"Deny\", \"Allow\"]"},
    {BIND,
     "{'spec':{'policyName':'p','validationActions':['Warn'],'paramRef':{'name':'a',"
     "'parameterNotFoundAction':'Deny'}}}",
     NULL, ""},
    {BIND,
     "{'spec':{'policyName':'p','validationActions':['Warn'],'matchResources':{'resourceRules':[{"
     "'operations':['CREATE']}],'matchPolicy':'Fuzzy'}}}",
     NULL,
     "[spec.matchResources.matchPolicy: Unsupported value: \"Fuzzy\": supported values: "
     "\"Equivalent\", \"Exact\", spec.matchResources.resourceRules[0].apiGroups: Required value, "
     "spec.matchResources.resourceRules[0].apiVersions: Required value, "
     "spec.matchResources.resourceRules[0].resources: Required value]"},
};

TEST(test_webhooks)
{
    run(webhooks, ARRAY_LEN(webhooks));
    run(clients, ARRAY_LEN(clients));
    run(rules, ARRAY_LEN(rules));
    run(conditions, ARRAY_LEN(conditions));
}

TEST(test_webhook_changes)
{
    run(webhook_changes, ARRAY_LEN(webhook_changes));
}

TEST(test_policies)
{
    run(policies, ARRAY_LEN(policies));
    run(bindings, ARRAY_LEN(bindings));
}
