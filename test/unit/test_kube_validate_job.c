/* Jobs and schedules of jobs: counts, indexes, policies, and what may change. Texts are those of
 * Kubernetes 1.32. */

#include "kube_refused.h"

static const struct sample jobs[] = {
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'template':{'spec':{'containers':[{'name':'c',"
     "'image':'i'}],'restartPolicy':'Never'}}}}",
     NULL, ""},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'completionMode':'Indexed',"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     NULL, ""},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'completionMode':'Indexed','completions':200000,"
     "'parallelism':200000,'backoffLimitPerIndex':1,'template':{'spec':{'containers':[{'name':'c',"
     "'image':'i'}],'restartPolicy':'Never'}}}}",
     NULL,
     "[spec.parallelism: Invalid value: 200000: must be less than or equal to 100000 when "
     "completion mode is Indexed, spec.maxFailedIndexes: Required value: must be specified when "
     "completions is above 100000, spec.parallelism: Invalid value: 200000: must be less than or "
     "equal to 10000 when completions are above 100000 and used with backoff limit per index]"},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'completionMode':'Each','backoffLimitPerIndex':1,"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     NULL,
     "spec.completionMode: Unsupported value: \"Each\": supported values: \"NonIndexed\", "
     "\"Indexed\""},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'backoffLimitPerIndex':1,'maxFailedIndexes':1,"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     NULL,
     "[spec.backoffLimitPerIndex: Invalid value: 1: requires indexed completion mode, spec."
     "maxFailedIndexes: Invalid value: 1: requires indexed completion mode]"},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'managedBy':'me',"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     NULL,
     "spec.managedBy: Invalid value: \"me\": must be a domain-prefixed path (such as \"acme."
     "io/foo\")"},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'managedBy':'example.com/me',"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     NULL, ""},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'podReplacementPolicy':'Never',"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     NULL,
     "spec.podReplacementPolicy: Unsupported value: \"Never\": supported values: \"Failed\", "
     "\"TerminatingOrFailed\""},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'podFailurePolicy':{'rules':[{'action':'FailJob',"
     "'onExitCodes':{'operator':'In','values':[3,1,1,0],'containerName':'d'}}]},"
     "'podReplacementPolicy':'TerminatingOrFailed','template':{'spec':{'containers':[{'name':'c',"
     "'image':'i'}],'restartPolicy':'OnFailure'}}}}",
     NULL,
     "[spec.podFailurePolicy.rules[0].onExitCodes.containerName: Invalid value: \"d\": must be one "
     "of the container or initContainer names in the pod template, spec.podFailurePolicy.rules[0]."
     "onExitCodes.values[2]: Duplicate value: 1, spec.podFailurePolicy.rules[0].onExitCodes."
     "values[3]: Invalid value: 0: must not be 0 for the In operator, spec.podFailurePolicy."
     "rules[0].onExitCodes.values: Invalid value: [3,1,1,0]: must be ordered, spec."
     "podReplacementPolicy: Unsupported value: \"TerminatingOrFailed\": supported values: "
     "\"Failed\", spec.template.spec.restartPolicy: Invalid value: \"OnFailure\": only \"Never\" "
     "is supported when podFailurePolicy is specified]"},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'podFailurePolicy':{'rules':[{'action':'FailIndex'"
     ",'onPodConditions':[{'type':'a b','status':'Off'}]},{'action':'Ignore'},"
     "{'onExitCodes':{'operator':'Is','values':[]},'onPodConditions':[{'type':'A'}]}]},"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     NULL,
     "[spec.podFailurePolicy.rules[0].action: Invalid value: \"FailIndex\": requires the "
     "backoffLimitPerIndex to be set, spec.podFailurePolicy.rules[0].onPodConditions[0].type: "
     "Invalid value: \"a b\": name part must consist of alphanumeric characters, '-', '_' or '.', "
     "and must start and end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or "
     "'123-abc', regex used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), spec."
     "podFailurePolicy.rules[0].onPodConditions[0].status: Unsupported value: \"Off\": supported "
     "values: \"False\", \"True\", \"Unknown\", spec.podFailurePolicy.rules[1]: Invalid value: "
     "specifying one of OnExitCodes and OnPodConditions is required, spec.podFailurePolicy."
     "rules[2].action: Required value: valid values: [\"Count\" \"FailIndex\" \"FailJob\" "
     "\"Ignore\"], spec.podFailurePolicy.rules[2].onExitCodes.operator: Unsupported value: \"Is\": "
     "supported values: \"In\", \"NotIn\", spec.podFailurePolicy.rules[2].onExitCodes.values: "
     "Invalid value: []: at least one value is required, spec.podFailurePolicy.rules[2]: Invalid "
     "value: specifying both OnExitCodes and OnPodConditions is not supported]"},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'successPolicy':{'rules':[{'succeededCount':1}]},"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     NULL,
     "spec.successPolicy: Invalid value: {\"rules\":[{\"succeededCount\":1}]}: requires indexed "
     "completion mode"},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'completionMode':'Indexed','completions':5,"
     "'successPolicy':{'rules':[{'succeededIndexes':'0-1,3','succeededCount':4},"
     "{'succeededIndexes':'3,1'},{'succeededIndexes':'1-7'},{'succeededIndexes':'a'},"
     "{'succeededIndexes':'1-2-3'},{}]},'template':{'spec':{'containers':[{'name':'c',"
     "'image':'i'}],'restartPolicy':'Never'}}}}",
     NULL,
     "[spec.successPolicy.rules[0].succeededCount: Invalid value: 4: must be less than or equal to "
     "3 (the number of indexes in the specified succeededIndexes field), spec.successPolicy."
     "rules[1].succeededIndexes: Invalid value: \"3,1\": error parsing succeededIndexes: "
     "non-increasing order, previous: 3, current: 1, spec.successPolicy.rules[2].succeededIndexes: "
     "Invalid value: \"1-7\": error parsing succeededIndexes: too large index: \"7\", spec."
     "successPolicy.rules[3].succeededIndexes: Invalid value: \"a\": error parsing "
     "succeededIndexes: cannot convert string to integer for index: \"a\", spec.successPolicy."
     "rules[4].succeededIndexes: Invalid value: \"1-2-3\": error parsing succeededIndexes: the "
     "fragment \"1-2-3\" violates the requirement that an index interval can have at most two "
     "parts separated by '-', spec.successPolicy.rules[5]: Required value: at least one of "
     "succeededCount or succeededIndexes must be specified]"},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'selector':{'matchLabels':{'a':'b'}},"
     "'template':{'metadata':{'labels':{'job-name':'k','a':'b'}},'spec':{'containers':[{'name':'c',"
     "'image':'i'}],'restartPolicy':'Never'}}}}",
     NULL,
     "[spec.template.metadata.labels[job-name]: Invalid value: map[string]string{\"a\":\"b\", "
     "\"job-name\":\"k\", \"batch.kubernetes.io/controller-uid\":\"u\", \"controller-uid\":\"u\", "
     "\"batch.kubernetes.io/job-name\":\"j\"}: must be 'j', spec.selector: Invalid value: v1."
     "LabelSelector{MatchLabels:map[string]string{\"a\":\"b\", \"batch.kubernetes."
     "io/controller-uid\":\"u\"}, MatchExpressions:[]v1.LabelSelectorRequirement(nil)}: `selector` "
     "not auto-generated]"},
    {"batch/v1/jobs",
     "{'metadata':{'name':'a.b','uid':'u'},'spec':{'completionMode':'Indexed','completions':2,"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     NULL,
     "metadata.name: Invalid value: \"a.b\": will not able to create pod with invalid DNS label: a."
     "b-1"},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'suspend':true,'manualSelector':true,'selector':{'"
     "matchLabels':{}},"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never',"
     "'nodeSelector':{'a':'b'}}}}}",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'suspend':true,'manualSelector':true,'selector':{'"
     "matchLabels':{}},"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     ""},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'manualSelector':true,'selector':{'matchLabels':{}"
     "},"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never',"
     "'nodeSelector':{'a':'b'}}}}}",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'manualSelector':true,'selector':{'matchLabels':{}"
     "},"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     "spec.template: Invalid value: {\"metadata\":{},"
     "\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\",\"resources\":{},"
     "\"imagePullPolicy\":\"Always\",\"terminationMessagePath\":\"/dev/termination-log\","
     "\"terminationMessagePolicy\":\"File\"}],\"restartPolicy\":\"Never\","
     "\"nodeSelector\":{\"a\":\"b\"},\"dnsPolicy\":\"ClusterFirst\","
     "\"schedulerName\":\"default-scheduler\",\"terminationGracePeriodSeconds\":30,"
     "\"securityContext\":{}}}: field is immutable"},
    {"batch/v1/jobs",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'manualSelector':true,'selector':{'matchLabels':{}"
     "},"
     "'completionMode':'Indexed','completions':3,'parallelism':2,"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     "{'metadata':{'name':'j','uid':'u'},'spec':{'manualSelector':true,'selector':{'matchLabels':{}"
     "},"
     "'completionMode':'Indexed','completions':2,'parallelism':2,"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}",
     "spec.completions: Invalid value: 3: can only be modified in tandem with spec.parallelism"},
    {"batch/v1/cronjobs",
     "{'spec':{'schedule':'* * * * *','timeZone':'local',"
     "'jobTemplate':{'spec':{'manualSelector':true,'selector':{'matchLabels':{'a':'b'}},"
     "'template':{'spec':{'containers':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}}}",
     NULL,
     "[spec.timeZone: Invalid value: \"local\": timeZone must be an explicit time zone as defined "
     "in https://www.iana.org/time-zones, spec.jobTemplate.spec.selector: Invalid value: v1."
     "LabelSelector{MatchLabels:map[string]string{\"a\":\"b\"}, MatchExpressions:[]v1."
     "LabelSelectorRequirement(nil)}: `selector` will be auto-generated, spec.jobTemplate.spec."
     "manualSelector: Unsupported value: true: supported values: \"nil\", \"false\"]"},
    {"batch/v1/cronjobs",
     "{'spec':{'schedule':'TZ=UTC * * * * *','jobTemplate':{'spec':{'template':{'spec':{'containers"
     "':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}}}",
     "{'spec':{'schedule':'TZ=UTC 1 * * * *','jobTemplate':{'spec':{'template':{'spec':{'containers"
     "':[{'name':'c','image':'i'}],'restartPolicy':'Never'}}}}}}",
     ""},
    {"v1/replicationcontrollers", "{'spec':{'selector':{'a':'b'}}}", NULL,
     "spec.template: Required value"},
    {"apps/v1/statefulsets",
     "{'spec':{'selector':{'matchLabels':{'a':'b'}},'ordinals':{'start':-1},"
     "'updateStrategy':{'type':'OnDelete','rollingUpdate':{'partition':1}},"
     "'template':{'metadata':{'labels':{'a':'b'}},'spec':{'restartPolicy':'Never',"
     "'containers':[]}}}}",
     NULL,
     "[spec.updateStrategy.rollingUpdate: Invalid value: {\"partition\":1}: only allowed for "
     "updateStrategy 'RollingUpdate', spec.ordinals.start: Invalid value: -1: must be greater than "
     "or equal to 0, spec.template.spec.restartPolicy: Unsupported value: \"Never\": supported "
     "values: \"Always\"]"},
};

TEST(test_jobs)
{
    run(jobs, ARRAY_LEN(jobs));
}
