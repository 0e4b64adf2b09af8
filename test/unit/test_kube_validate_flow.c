/* What is wrong with flow schemas and priority levels, in Kubernetes' words. */

#include "kube_refused.h"

#define SCHEMA "flowcontrol.apiserver.k8s.io/v1/flowschemas"
#define LEVEL  "flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations"

#define SPEC(more, rules)                                                                          \
    "{'metadata':{'name':'a'},'spec':{'priorityLevelConfiguration':{'name':'l'}" more              \
    ",'rules':[" rules "]}}"
#define SUBJECT(text)                                                                              \
    "{'subjects':[" text "],'nonResourceRules':[{'verbs':['get'],'nonResourceURLs':['/']}]}"
#define EVERYBODY "{'kind':'User','user':{'name':'*'}}"
#define PATHS(text)                                                                                \
    "{'subjects':[" EVERYBODY "],'nonResourceRules':[{'verbs':['get'],'nonResourceURLs':[" text    \
    "]}]}"
#define RESOURCES(text) "{'subjects':[" EVERYBODY "],'resourceRules':[{" text "}]}"
#define LIMITED(text)                                                                              \
    "{'metadata':{'name':'a'},'spec':{'type':'Limited','limited':{'limitResponse':{" text "}}}}"

static const struct sample samples[] = {
    {SCHEMA, SPEC("", SUBJECT(EVERYBODY)), NULL, ""},
    {SCHEMA, SPEC(",'matchingPrecedence':-1", ""), NULL,
     "spec.matchingPrecedence: Invalid value: -1: must be a positive value"},
    {SCHEMA, SPEC(",'matchingPrecedence':1", ""), NULL,
     "spec.matchingPrecedence: Invalid value: 1: only the schema named 'exempt' may have "
     "matchingPrecedence 1"},
    {SCHEMA, SPEC(",'distinguisherMethod':{'type':'ByName'}", ""), NULL,
     "spec.distinguisherMethod.type: Unsupported value: \"ByName\": supported values: "
     "\"ByNamespace\", \"ByUser\""},
    {SCHEMA, "{'metadata':{'name':'a'},'spec':{}}", NULL,
     "spec.priorityLevelConfiguration.name: Required value: must reference a priority level"},
    {SCHEMA, SPEC("", "{}"), NULL,
     "[spec.rules[0].subjects: Required value: subjects must contain at least one value, "
     "spec.rules[0]: Required value: at least one of resourceRules and nonResourceRules has to be "
     "non-empty]"},
    {SCHEMA, SPEC("", SUBJECT("{'kind':'ServiceAccount','serviceAccount':{'name':'*'}}")), NULL,
     "spec.rules[0].subjects[0].serviceAccount.namespace: Required value: must specify namespace "
     "for service account"},
    {SCHEMA, SPEC("", PATHS("'a','/a b','/a//b','/a*','/a/*'")), NULL,
     "[spec.rules[0].nonResourceRules[0].nonResourceURLs[0]: Invalid value: \"a\": must start with "
     "slash, spec.rules[0].nonResourceRules[0].nonResourceURLs[1]: Invalid value: \"/a b\": must "
     "not contain white-space, spec.rules[0].nonResourceRules[0].nonResourceURLs[2]: Invalid "
     "value: \"/a//b\": must not contain double slash, "
     "spec.rules[0].nonResourceRules[0].nonResourceURLs[3]: Invalid value: \"/a*\": wildcard can "
     "only do suffix matching]"},
    {SCHEMA, SPEC("", RESOURCES("'verbs':['get'],'apiGroups':['*',''],'resources':['pods']")), NULL,
     "[spec.rules[0].resourceRules[0].apiGroups: Invalid value: []string{\"*\", \"\"}: if '*' is "
     "present, must not specify other api groups, spec.rules[0].resourceRules[0].namespaces: "
     "Required value: resource rules that are not cluster scoped must supply at least one "
     "namespace]"},
    {LEVEL, LIMITED("'type':'Reject'"), NULL, ""},
    {LEVEL, LIMITED("'type':'Queue','queuing':{}"), NULL, ""},
    {LEVEL, LIMITED("'type':'Queue'"), NULL,
     "spec.limited.limitResponse.queuing: Required value: must not be empty if "
     "limited.limitResponse.type is Limited"},
    {LEVEL, LIMITED("'type':'Reject','queuing':{}"), NULL,
     "spec.limited.limitResponse.queuing: Forbidden: must be nil if limited.limitResponse.type is "
     "not Limited"},
    {LEVEL, LIMITED("'type':'Queue','queuing':{'queues':2,'handSize':3,'queueLengthLimit':-1}"),
     NULL,
     "[spec.limited.limitResponse.queuing.queueLengthLimit: Invalid value: -1: must be positive, "
     "spec.limited.limitResponse.queuing.handSize: Invalid value: 3: should not be greater than "
     "queues (2)]"},
    {LEVEL, "{'metadata':{'name':'a'},'spec':{'type':'Exempt'}}", NULL,
     "spec.type: Invalid value: \"Exempt\": type must be 'Exempt' if and only if name is 'exempt'"},
    {LEVEL, "{'metadata':{'name':'a'},'spec':{'type':'Limited'}}", NULL,
     "spec.limited: Required value: must not be empty when type is Limited"},
};

TEST(test_flow)
{
    size_t n_wrong = 0;

    for (size_t i = 0; i < ARRAY_LEN(samples); i++) {
        n_wrong += !check(&samples[i]);
    }
    assert_int_equal(n_wrong, 0);
}
