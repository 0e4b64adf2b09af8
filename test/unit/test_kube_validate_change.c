/* What of a pod may change once it is there. Texts are those of
 * Kubernetes 1.32. */

#include "kube_refused.h"

static const struct sample changes[] = {
    {"v1/pods",
     "{'spec':{'containers':[{'name':'c','image':'i'}],'tolerations':[{'key':'a',"
     "'operator':'Exists'}],'activeDeadlineSeconds':5}}",
     "{'spec':{'containers':[{'name':'c','image':'i'}]}}", ""},
    {"v1/pods", "{'spec':{'containers':[{'name':'c','image':'j'}]}}",
     "{'spec':{'containers':[{'name':'c','image':'i'}]}}", ""},
    {"v1/pods", "{'spec':{'containers':[{'name':'c','image':'j '}]}}",
     "{'spec':{'containers':[{'name':'c','image':'i:1'}]}}",
     "spec.containers[0].image: Invalid value: \"j \": must not have leading or trailing "
     "whitespace"},
    {"v1/pods",
     "{'spec':{'containers':[{'name':'c','image':'i'}],'schedulingGates':[{'name':'g'}],"
     "'nodeSelector':{'a':'b','c':'d'}}}",
     "{'spec':{'containers':[{'name':'c','image':'i'}],'schedulingGates':[{'name':'g'}],"
     "'nodeSelector':{'a':'b'}}}",
     ""},
    {"v1/pods", "{'spec':{'containers':[{'name':'c','image':'i'}],'nodeSelector':{'a':'c'}}}",
     "{'spec':{'containers':[{'name':'c','image':'i'}],'schedulingGates':[{'name':'g'}],"
     "'nodeSelector':{'a':'b'}}}",
     "spec.nodeSelector: Invalid value: map[string]string{\"a\":\"c\"}: only additions to spec."
     "nodeSelector are allowed (no mutations or deletions)"},
    {"v1/pods",
     "{'spec':{'containers':[{'name':'c','image':'i'}],"
     "'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{'nodeSelectorTe"
     "rms':[{'matchExpressions':[{'key':'a','operator':'Exists'}]}]}}}}}",
     "{'spec':{'containers':[{'name':'c','image':'i'}],'schedulingGates':[{'name':'g'}]}}", ""},
    {"v1/pods",
     "{'spec':{'containers':[{'name':'c','image':'i'}],"
     "'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{'nodeSelectorTe"
     "rms':[{'matchExpressions':[{'key':'b','operator':'Exists'}]}]}}}}}",
     "{'spec':{'containers':[{'name':'c','image':'i'}],'schedulingGates':[{'name':'g'}],"
     "'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{'nodeSelectorTe"
     "rms':[{'matchExpressions':[{'key':'a','operator':'Exists'}]}]}}}}}",
     "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution."
     "nodeSelectorTerms[0]: Invalid value: {\"matchExpressions\":[{\"key\":\"b\","
     "\"operator\":\"Exists\"}]}: only additions are allowed (no mutations or deletions)"},
    {"v1/pods", "{'spec':{'containers':[{'name':'c','image':'i'}]}}",
     "{'spec':{'containers':[{'name':'c','image':'i'}],'schedulingGates':[{'name':'g'}],"
     "'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{'nodeSelectorTe"
     "rms':[{'matchExpressions':[{'key':'a','operator':'Exists'}]}]}}}}}",
     "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms: "
     "Invalid value: null: no additions/deletions to non-empty NodeSelectorTerms list are allowed"},
    {"v1/pods",
     "{'metadata':{'annotations':{'kubernetes.io/config.mirror':'a'}},"
     "'spec':{'containers':[{'name':'c','image':'i'}],'nodeName':'n'}}",
     "{'spec':{'containers':[{'name':'c','image':'i'}],'nodeName':'n'}}",
     "metadata.annotations[kubernetes.io/config.mirror]: Forbidden: may not add mirror pod "
     "annotation"},
    {"v1/pods", "{'spec':{'containers':[{'name':'c','image':'i'}]}}",
     "{'metadata':{'annotations':{'container.apparmor.security.beta.kubernetes."
     "io/c':'unconfined'}},'spec':{'containers':[{'name':'c','image':'i'}]}}",
     "metadata.annotations[container.apparmor.security.beta.kubernetes.io/c]: Forbidden: may not "
     "remove or update AppArmor annotations"},
};

TEST(test_changes)
{
    run(changes, ARRAY_LEN(changes));
}
