/* Where Kubernetes 1.32 judges pods otherwise than 1.20, with the reason. Whoever
 * compares verdicts with those of an older server finds the differences explained here. */

#include "kube_refused.h"

#define CONTAINER(more) "{'spec':{'containers':[{'name':'c','image':'i'," more "}]}}"
#define SPREAD(selector)                                                                           \
    "{'spec':{'containers':[{'name':'c','image':'i'}],'topologySpreadConstraints':[{"              \
    "'maxSkew':1,'topologyKey':'zone','whenUnsatisfiable':'DoNotSchedule','labelSelector'"         \
    ":" selector "}]}}"

struct rule {
    const char *why;
    struct sample sample;
};

static const struct rule rules[] = {
    {"Variables may have any printable ASCII name without '=' (RelaxedEnvironmentVariableValidation"
     " is on): programs that are not written in C or shell use such names.",
     {"v1/pods", CONTAINER("'env':[{'name':'A b'},{'name':'1'}]"), NULL, ""}},
    {"The prefix of imported variables is judged as their names are.",
     {"v1/pods", CONTAINER("'envFrom':[{'prefix':'1','configMapRef':{'name':'m'}}]"), NULL, ""}},
    {"A selector that selects nothing by mistake spread nothing, and nobody was told.",
     {"v1/pods", SPREAD("{'matchLabels':{'app':'A b'}}"), NULL,
      "spec.topologySpreadConstraints[0].labelSelector.matchLabels: Invalid value: \"A b\": a "
      "valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', "
      "and must start and end with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  or "
      "'12345', regex used for validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')"}},
    {"So that old pods can still be changed, a pod keeps such a selector.",
     {"v1/pods", SPREAD("{'matchLabels':{'app':'A b'}}"), SPREAD("{'matchLabels':{'app':'A b'}}"),
      ""}},
};

TEST(test_changed_rules)
{
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        print_message("%s\n", rules[i].why);
        check(&rules[i].sample);
    }
}
