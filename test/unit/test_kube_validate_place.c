/* Names, DNS, and where pods may run. Texts are those of
 * Kubernetes 1.32. */

#include "kube_refused.h"

#define POD(more) "{'spec':{'containers':[{'name':'c','image':'i'}]," more "}}"

static const struct sample settings[] = {
    {"v1/pods", POD("'dnsPolicy':'None','dnsConfig':{}"), NULL,
     "spec.dnsConfig.nameservers: Required value: must provide at least one DNS nameserver when "
     "`dnsPolicy` is None"},
    {"v1/pods",
     POD("'dnsConfig':{'nameservers':['1.1.1.1','1.1.1','::1','1.1.1.2'],"
         "'searches':['a.example.','A'],'options':[{}]}"),
     NULL,
     "[spec.dnsConfig.nameservers: Invalid value: []string{\"1.1.1.1\", \"1.1.1\", \"::1\", \"1.1."
     "1.2\"}: must not have more than 3 nameservers, spec.dnsConfig.nameservers[1]: Invalid value: "
     "\"1.1.1\": must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff), spec.dnsConfig."
     "searches[1]: Invalid value: \"A\": a lowercase RFC 1123 subdomain must consist of lower case "
     "alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character "
     "(e.g. 'example.com', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\."
     "[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), spec.dnsConfig.options[0]: Required value: must not be "
     "empty]"},
    {"v1/pods", POD("'hostAliases':[{'ip':'x','hostnames':['a_b']}]"), NULL,
     "[spec.hostAliases[0].ip: Invalid value: \"x\": must be a valid IP address, (e.g. 10.9.8.7 or "
     "2001:db8::ffff), spec.hostAliases[0].hostnames[0]: Invalid value: \"a_b\": a lowercase RFC "
     "1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must "
     "start and end with an alphanumeric character (e.g. 'example.com', regex used for validation "
     "is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')]"},
    {"v1/pods", POD("'readinessGates':[{'conditionType':'a b'}]"), NULL,
     "spec.readinessGates[0].conditionType: Invalid value: \"a b\": name part must consist of "
     "alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"},
    {"v1/pods", POD("'nodeName':'n','schedulingGates':[{'name':'a'},{'name':'a'}]"), NULL,
     "[spec.schedulingGates[1]: Duplicate value: \"a\", spec.nodeName: Forbidden: cannot be set "
     "until all schedulingGates have been cleared]"},
    {"v1/pods", POD("'runtimeClassName':'','preemptionPolicy':'Maybe','overhead':{'cpu':'-1'}"),
     NULL,
     "[spec.runtimeClassName: Invalid value: \"\": a lowercase RFC 1123 subdomain must consist of "
     "lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), spec.preemptionPolicy: "
     "Unsupported value: \"Maybe\": supported values: \"PreemptLowerPriority\", \"Never\", spec."
     "overhead.limits[cpu]: Invalid value: \"-1\": must be greater than or equal to 0]"},
    {"v1/pods", POD("'terminationGracePeriodSeconds':-1"), NULL, ""},
    {"v1/pods", POD("'tolerations':[{'key':'a','value':'b c'}]"), NULL,
     "spec.tolerations[0].operator: Invalid value: \"b c\": a valid label must be an empty string "
     "or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an "
     "alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for "
     "validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')"},
    {"v1/pods",
     POD("'topologySpreadConstraints':[{'maxSkew':1,'topologyKey':'a b',"
         "'whenUnsatisfiable':'ScheduleAnyway','minDomains':0,'matchLabelKeys':['k']},{'maxSkew':1,"
         "'topologyKey':'a b','whenUnsatisfiable':'ScheduleAnyway',"
         "'labelSelector':{'matchLabels':{'k':'v'}},'matchLabelKeys':['k'],"
         "'nodeTaintsPolicy':'Some'}]"),
     NULL,
     "[spec.topologySpreadConstraints[0].{topologyKey, whenUnsatisfiable}: Duplicate value: \"{a b,"
     " ScheduleAnyway}\", spec.topologySpreadConstraints[0].minDomains: Invalid value: 0: must be "
     "greater than zero, spec.topologySpreadConstraints[0].minDomains: Invalid value: 0: can only "
     "use minDomains if whenUnsatisfiable=DoNotSchedule, not ScheduleAnyway, spec."
     "topologySpreadConstraints[0].matchLabelKeys: Forbidden: must not be specified when "
     "labelSelector is not set, spec.topologySpreadConstraints[1].nodeTaintsPolicy: Unsupported "
     "value: \"Some\": supported values: \"Honor\", \"Ignore\", spec.topologySpreadConstraints[1]."
     "matchLabelKeys[0]: Invalid value: \"k\": exists in both matchLabelKeys and labelSelector]"},
    {"v1/pods",
     POD("'affinity':{'podAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':[{'topol"
         "ogyKey':'z','namespaces':['A'],'labelSelector':{},'matchLabelKeys':['a'],"
         "'mismatchLabelKeys':['a','b c']}]}}"),
     NULL,
     "[spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].namespace: "
     "Invalid value: \"A\": a lowercase RFC 1123 label must consist of lower case alphanumeric "
     "characters or '-', and must start and end with an alphanumeric character (e.g. 'my-name',  "
     "or '123-abc', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?'), spec.affinity."
     "podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].matchLabelKeys[0]: Invalid "
     "value: \"a\": exists in both matchLabelKeys and mismatchLabelKeys, spec.affinity.podAffinity."
     "requiredDuringSchedulingIgnoredDuringExecution[0].mismatchLabelKeys[1]: Invalid value: \"b "
     "c\": name part must consist of alphanumeric characters, '-', '_' or '.', and must start and "
     "end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used "
     "for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')]"},
    {"v1/pods",
     POD("'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{'nodeS"
         "electorTerms':[{'matchFields':[{'key':'metadata.name','operator':'In','values':['n',"
         "'N']},{'key':'spec.x','operator':'Exists'}]}]}}}"),
     NULL,
     "[spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution."
     "nodeSelectorTerms[0].matchFields[0].values: Required value: must be only one value when "
     "`operator` is 'In' or 'NotIn' for node field selector, spec.affinity.nodeAffinity."
     "requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchFields[0]."
     "values[1]: Invalid value: \"N\": a lowercase RFC 1123 subdomain must consist of lower case "
     "alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character "
     "(e.g. 'example.com', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\."
     "[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), spec.affinity.nodeAffinity."
     "requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchFields[1].operator: "
     "Invalid value: \"Exists\": not a valid selector operator, spec.affinity.nodeAffinity."
     "requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchFields[1].key: "
     "Invalid value: \"spec.x\": not a valid field selector key]"},
    {"v1/pods",
     "{'spec':{'containers':[{'name':'c','image':'i'}],'volumes':[{'name':'t',"
     "'projected':{'sources':[{'serviceAccountToken':{'path':'t'}}]}}]}}",
     NULL,
     "spec.volumes[0].projected.sources[0].serviceAccountToken: Forbidden: must not be specified "
     "when serviceAccountName is not set"},
};

TEST(test_settings)
{
    run(settings, ARRAY_LEN(settings));
}
