/* What makes nodes, quotas, roles, autoscalers and the other kinds around workloads wrong. Texts
 * are those of Kubernetes 1.32. */

#include "kube_refused.h"

#define EVENT   "events.k8s.io/v1/events"
#define RUNTIME "node.k8s.io/v1/runtimeclasses"
#define LEASE   "coordination.k8s.io/v1/leases"
#define CLASS   "scheduling.k8s.io/v1/priorityclasses"
#define BUDGET  "policy/v1/poddisruptionbudgets"
#define RBAC(x) "rbac.authorization.k8s.io/v1/" x

/* --- nodes and namespaces --------------------------------------------------------------------- */

#define TAINTS(all) "{'spec':{'taints':[" all "]}}"

static const struct sample nodes[] = {
    {"v1/nodes", "{}", NULL, ""},
    {"v1/nodes", TAINTS("{'key':'a','effect':'NoSchedule'},{'key':'a','effect':'NoExecute'}"), NULL,
     ""},
    {"v1/nodes", TAINTS("{'key':'a','effect':'NoSchedule'},{'key':'a','effect':'NoSchedule'}"),
     NULL,
     "metadata.taints[1]: Duplicate value: core.Taint{Key:\"a\", Value:\"\", "
     "Effect:\"NoSchedule\", TimeAdded:<nil>}: taints must be unique by key and effect pair"},
    {"v1/nodes", TAINTS("{'key':'','value':'a b','effect':'Never'},{'key':'a'}"), NULL,
     "[metadata.taints[0].key: Invalid value: \"\": name part must be non-empty, "
     "metadata.taints[0].key: Invalid value: \"\": name part must consist of alphanumeric "
     "characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. "
     "'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), metadata.taints[0].value: Invalid value: \"a "
     "b\": a valid label must be an empty string or consist of alphanumeric characters, '-', '_' "
     "or '.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or "
     "'my_value',  or '12345', regex used for validation is "
     "'(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?'), metadata.taints[0].effect: Unsupported "
     "value: \"Never\": supported values: \"NoSchedule\", \"PreferNoSchedule\", \"NoExecute\", "
     "metadata.taints[1].effect: Required value]"},
    {"v1/nodes", "{'spec':{'podCIDRs':['10.0.0.0/24','x']}}", NULL,
     "[spec.podCIDRs[1]: Invalid value: \"x\": must be a valid CIDR value, (e.g. 10.9.8.0/24 or "
     "2001:db8::/64), spec.podCIDRs: Internal error: invalid PodCIDRs: failed to check for dual "
     "stack, spec.podCIDRs: Invalid value: []string{\"10.0.0.0/24\", \"x\"}: may specify "
     "no more than one CIDR for each IP family]"},
    {"v1/nodes", "{'spec':{'podCIDRs':['10.0.1.0/24'],'podCIDR':'10.0.1.0/24'}}",
     "{'spec':{'podCIDRs':['10.0.0.0/24'],'podCIDR':'10.0.0.0/24'}}",
     "spec.podCIDRs: Forbidden: node updates may not change podCIDR except from \"\" to valid"},
    {"v1/nodes", "{'spec':{'providerID':'b'}}", "{'spec':{'providerID':'a'}}",
     "spec.providerID: Forbidden: node updates may not change providerID except from \"\" to "
     "valid"},
    {"v1/nodes", "{'spec':{'providerID':'b'}}", "{'spec':{}}", ""},
    {"v1/namespaces", "{'spec':{'finalizers':['kubernetes','a']}}", NULL,
     "spec.finalizers: Invalid value: \"a\": name is neither a standard finalizer name nor is it "
     "fully qualified"},
};

/* --- limits ----------------------------------------------------------------------------------- */

#define LIMIT(more) "{'spec':{'limits':[{'type':'Container'," more "}]}}"
#define QUOTA(more) "{'spec':{" more "}}"

static const struct sample quotas[] = {
    {"v1/limitranges", LIMIT("'max':{'cpu':'2'},'min':{'cpu':'1'}"), NULL, ""},
    {"v1/limitranges", LIMIT("'max':{'cpu':'1'},'min':{'cpu':'2'}"), NULL,
     "[spec.limits[0].min[cpu]: Invalid value: \"2\": min value 2 is greater than max value 1, "
     "spec.limits[0].defaultRequest[cpu]: Invalid value: \"1\": min value 2 is greater than "
     "default request value 1, spec.limits[0].default[cpu]: Invalid value: \"2\": min value 2 is "
     "greater than default value 1]"},
    {"v1/limitranges", LIMIT("'default':{'cpu':'1'},'defaultRequest':{'cpu':'2'}"), NULL,
     "spec.limits[0].defaultRequest[cpu]: Invalid value: \"2\": default request value 2 is greater "
     "than default limit value 1"},
    {"v1/limitranges", LIMIT("'max':{'cpu':'1'},'default':{'cpu':'2'}"), NULL,
     "[spec.limits[0].defaultRequest[cpu]: Invalid value: \"2\": default request value 2 is "
     "greater than max value 1, spec.limits[0].default[cpu]: Invalid value: \"1\": default value 2 "
     "is greater than max value 1]"},
    {"v1/limitranges", LIMIT("'maxLimitRequestRatio':{'cpu':'500m'}"), NULL,
     "spec.limits[0].maxLimitRequestRatio[cpu]: Invalid value: \"500m\": ratio 500m is less than "
     "1"},
    {"v1/limitranges", LIMIT("'max':{'storage':'1','a b':'1','requests.x/y':'1'}"), NULL,
     "[spec.limits[0].max[a b]: Invalid value: \"a b\": name part must consist of alphanumeric "
     "characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. "
     "'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), spec.limits[0].max[a b]: Invalid value: \"a "
     "b\": must be a standard resource for containers, spec.limits[0].max[requests.x/y]: Invalid "
     "value: \"requests.x/y\": doesn't follow extended resource name standard, "
     "spec.limits[0].max[storage]: Invalid value: \"storage\": must be a standard resource for "
     "containers, spec.limits[0].default[a b]: Invalid value: \"a b\": name part must consist of "
     "alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), spec.limits[0].default[a b]: Invalid value: \"a "
     "b\": must be a standard resource for containers, spec.limits[0].default[requests.x/y]: "
     "Invalid value: \"requests.x/y\": doesn't follow extended resource name standard, "
     "spec.limits[0].default[storage]: Invalid value: \"storage\": must be a standard resource for "
     "containers, spec.limits[0].defaultRequest[a b]: Invalid value: \"a b\": name part must "
     "consist of alphanumeric characters, '-', '_' or '.', and must start and end with an "
     "alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for "
     "validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), spec.limits[0].defaultRequest[a "
     "b]: Invalid value: \"a b\": must be a standard resource for containers, "
     "spec.limits[0].defaultRequest[requests.x/y]: Invalid value: \"requests.x/y\": doesn't follow "
     "extended resource name standard, spec.limits[0].defaultRequest[storage]: Invalid value: "
     "\"storage\": must be a standard resource for containers]"},
    {"v1/limitranges", "{'spec':{'limits':[{'type':'Pod','default':{'cpu':'1'}},{'type':'Pod'}]}}",
     NULL,
     "[spec.limits[0].default: Forbidden: may not be specified when `type` is 'Pod', "
     "spec.limits[1].type: Duplicate value: \"Pod\"]"},
    {"v1/limitranges", "{'spec':{'limits':[{'type':'PersistentVolumeClaim'},{'type':'Disk'}]}}",
     NULL,
     "[spec.limits[0].limits: Required value: either minimum or maximum storage value is required, "
     "but neither was provided, spec.limits[1].type: Invalid value: \"Disk\": must be a standard "
     "limit type or fully qualified]"},
    {"v1/resourcequotas", QUOTA("'hard':{'cpu':'1','pods':'5','count/a.b':'3'}"), NULL, ""},
    {"v1/resourcequotas", QUOTA("'hard':{'pods':'1500m','cpu':'-1','tables':'1'}"), NULL,
     "[spec.hard[cpu]: Invalid value: \"-1\": must be greater than or equal to 0, spec.hard[pods]: "
     "Invalid value: \"1500m\": must be an integer, spec.hard[tables]: Invalid value: \"tables\": "
     "must be a standard resource type or fully qualified, spec.hard[tables]: Invalid value: "
     "\"tables\": must be a standard resource for quotas]"},
    {"v1/resourcequotas", QUOTA("'hard':{'services':'1'},'scopes':['Terminating']"), NULL,
     "spec.scopes: Invalid value: []core.ResourceQuotaScope{\"Terminating\"}: unsupported scope "
     "applied to resource"},
    {"v1/resourcequotas", QUOTA("'hard':{'pods':'1'},'scopes':['Terminating','NotTerminating']"),
     NULL,
     "spec.scopes: Invalid value: []core.ResourceQuotaScope{\"Terminating\", \"NotTerminating\"}: "
     "conflicting scopes"},
    {"v1/resourcequotas", QUOTA("'hard':{'pods':'1'},'scopes':['Slow']"), NULL,
     "spec.scopes: Invalid value: []core.ResourceQuotaScope{\"Slow\"}: unsupported scope"},
    {"v1/resourcequotas",
     QUOTA(
         "'hard':{'pods':'1'},'scopeSelector':{'matchExpressions':[{'scopeName':'PriorityClass',"
         "'operator':'In'},{'scopeName':'BestEffort','operator':'In','values':['x']},{'scopeName':"
         "'PriorityClass','operator':'Like'}]}"),
     NULL,
     "[spec.scopeSelector.matchExpressions.values: Required value: must be at least one value when "
     "`operator` is 'In' or 'NotIn' for scope selector, "
     "spec.scopeSelector.matchExpressions.operator: Invalid value: \"In\": must be 'Exists' when "
     "scope is any of ResourceQuotaScopeTerminating, ResourceQuotaScopeNotTerminating, "
     "ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or "
     "ResourceQuotaScopeCrossNamespacePodAffinity, spec.scopeSelector.matchExpressions.operator: "
     "Invalid value: \"Like\": not a valid selector operator]"},
    {"v1/resourcequotas", QUOTA("'hard':{'pods':'1'},'scopes':['BestEffort']"),
     QUOTA("'hard':{'pods':'1'}"),
     "spec.scopes: Invalid value: []core.ResourceQuotaScope{\"BestEffort\"}: field is immutable"},
};

/* --- what pods use ---------------------------------------------------------------------------- */

static const struct sample data[] = {
    {"v1/configmaps", "{'data':{'a b':'c'}}", NULL,
     "data[a b]: Invalid value: \"a b\": a valid config key must consist of alphanumeric "
     "characters, '-', '_' or '.' (e.g. 'key.name',  or 'KEY_NAME',  or 'key-name', regex used for "
     "validation is '[-._a-zA-Z0-9]+')"},
    {"v1/configmaps", "{'data':{'a':'c'},'binaryData':{'a':'YQ=='}}", NULL,
     "data[a]: Invalid value: \"a\": duplicate of key present in binaryData"},
    {"v1/configmaps", "{'data':{'..':'c'}}", NULL,
     "data[..]: Invalid value: \"..\": must not be '..'"},
    {"v1/configmaps", "{'data':{'a':'c'}}", "{'immutable':true,'data':{'a':'b'}}",
     "[immutable: Forbidden: field is immutable when `immutable` is set, data: Forbidden: field is "
     "immutable when `immutable` is set]"},
    {"v1/secrets", "{'type':'kubernetes.io/tls'}", NULL,
     "[data[tls.crt]: Required value, data[tls.key]: Required value]"},
    {"v1/secrets", "{'type':'kubernetes.io/basic-auth'}", NULL,
     "[data[username]: Required value, data[password]: Required value]"},
    {"v1/secrets", "{'type':'kubernetes.io/ssh-auth','data':{'ssh-privatekey':''}}", NULL,
     "data[ssh-privatekey]: Required value"},
    {"v1/secrets", "{'type':'kubernetes.io/service-account-token'}", NULL,
     "metadata.annotations[kubernetes.io/service-account.name]: Required value"},
    {"v1/secrets", "{'type':'kubernetes.io/dockerconfigjson'}", NULL,
     "data[.dockerconfigjson]: Required value"},
    {"v1/secrets",
     "{'type':'kubernetes.io/dockerconfigjson','data':{'.dockerconfigjson':'eyJhIjog'}}", NULL,
     "data[.dockerconfigjson]: Invalid value: \"<secret contents redacted>\": unexpected end of "
     "JSON input"},
    {"v1/secrets", "{'type':'b'}", "{'type':'a'}",
     "type: Invalid value: \"b\": field is immutable"},
    {"v1/secrets", "{'immutable':false,'type':'a','data':{'a':'YQ=='}}",
     "{'immutable':true,'type':'a'}",
     "[immutable: Forbidden: field is immutable when `immutable` is set, data: Forbidden: field is "
     "immutable when `immutable` is set]"},
    {RUNTIME, "{'handler':'runc'}", NULL, ""},
    {RUNTIME,
     "{'handler':'A','scheduling':{'nodeSelector':{'a b':'c'},'tolerations':[{'operator':"
     "'Exists','value':'a'}]},'overhead':{'podFixed':{'cpu':'-1'}}}",
     NULL,
     "[handler: Invalid value: \"A\": a lowercase RFC 1123 label must consist of lower case "
     "alphanumeric characters or '-', and must start and end with an alphanumeric character (e.g. "
     "'my-name',  or '123-abc', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?'), "
     "overhead.limits[cpu]: Invalid value: \"-1\": must be greater than or equal to 0, "
     "scheduling.nodeSelector: Invalid value: \"a b\": name part must consist of alphanumeric "
     "characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. "
     "'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), scheduling.tolerations.tolerations[0].operator: "
     "Invalid value: core.Toleration{Key:\"\", Operator:\"Exists\", Value:\"a\", Effect:\"\", "
     "TolerationSeconds:(*int64)(nil)}: value must be empty when `operator` is 'Exists']"},
    {RUNTIME, "{'handler':'b'}", "{'handler':'a'}",
     "handler: Invalid value: \"b\": field is immutable"},
    {CLASS, "{'metadata':{'name':'a'},'value':2000000000}", NULL,
     "value: Forbidden: maximum allowed value of a user defined priority is 1000000000"},
    {CLASS, "{'metadata':{'name':'system-a'},'value':1,'preemptionPolicy':'Always'}", NULL,
     "[metadata.name: Forbidden: priority class names with 'system-' prefix are reserved for "
     "system use only. error: system-a is not a known system priority class, preemptionPolicy: "
     "Unsupported value: \"Always\": supported values: \"PreemptLowerPriority\", \"Never\"]"},
    {CLASS, "{'metadata':{'name':'a'},'value':2}", "{'metadata':{'name':'a'},'value':1}",
     "value: Forbidden: may not be changed in an update."},
    {LEASE, "{'spec':{'leaseDurationSeconds':0,'leaseTransitions':-1,'holderIdentity':''}}", NULL,
     "[spec.leaseDurationSeconds: Invalid value: 0: must be greater than 0, spec.leaseTransitions: "
     "Invalid value: -1: must be greater than or equal to 0]"},
};

/* --- who may do what -------------------------------------------------------------------------- */

#define ROLE(rule) "{'rules':[{" rule "}]}"
#define BIND(ref, subject)                                                                         \
    "{'roleRef':{'apiGroup':'rbac.authorization.k8s.io'," ref "},'subjects':[{" subject "}]}"
#define USER "'kind':'User','name':'u','apiGroup':'rbac.authorization.k8s.io'"

static const struct sample roles[] = {
    {RBAC("roles"), ROLE("'verbs':['get'],'apiGroups':[''],'resources':['pods']"), NULL, ""},
    {RBAC("roles"), ROLE("'apiGroups':[''],'resources':['pods']"), NULL,
     "rules[0].verbs: Required value: verbs must contain at least one value"},
    {RBAC("roles"), ROLE("'verbs':['get']"), NULL,
     "[rules[0].apiGroups: Required value: resource rules must supply at least one api group, "
     "rules[0].resources: Required value: resource rules must supply at least one resource]"},
    {RBAC("roles"), ROLE("'verbs':['get'],'nonResourceURLs':['/a']"), NULL,
     "rules[0].nonResourceURLs: Invalid value: []string{\"/a\"}: namespaced rules cannot apply to "
     "non-resource URLs"},
    {RBAC("clusterroles"), ROLE("'verbs':['get'],'nonResourceURLs':['/a']"), NULL, ""},
    {RBAC("clusterroles"), ROLE("'verbs':['get'],'nonResourceURLs':['/a'],'apiGroups':['']"), NULL,
     "rules[0].nonResourceURLs: Invalid value: []string{\"/a\"}: rules cannot apply to both "
     "regular resources and non-resource URLs"},
    {RBAC("clusterroles"), "{'aggregationRule':{}}", NULL,
     "aggregationRule.clusterRoleSelectors: Required value: at least one clusterRoleSelector "
     "required if aggregationRule is non-nil"},
    {RBAC("rolebindings"), BIND("'kind':'Role','name':'r'", USER), NULL, ""},
    {RBAC("rolebindings"), BIND("'kind':'Group','name':''", USER), NULL,
     "[roleRef.kind: Unsupported value: \"Group\": supported values: \"Role\", \"ClusterRole\", "
     "roleRef.name: Required value]"},
    {RBAC("rolebindings"), BIND("'kind':'Role','name':'a/b'", "'kind':'Robot','name':''"), NULL,
     "[roleRef.name: Invalid value: \"a/b\": may not contain '/', subjects[0].name: Required "
     "value, subjects[0].kind: Unsupported value: \"Robot\": supported values: \"ServiceAccount\", "
     "\"User\", \"Group\"]"},
    {RBAC("rolebindings"),
     BIND("'kind':'Role','name':'r'", "'kind':'ServiceAccount','name':'A','apiGroup':'x'"), NULL,
     "[subjects[0].name: Invalid value: \"A\": a lowercase RFC 1123 subdomain must consist of "
     "lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), subjects[0].apiGroup: "
     "Unsupported value: \"x\": supported values: \"\"]"},
    {RBAC("clusterrolebindings"),
     BIND("'kind':'Role','name':'r'", "'kind':'ServiceAccount','name':'a'"), NULL,
     "[roleRef.kind: Unsupported value: \"Role\": supported values: \"ClusterRole\", "
     "subjects[0].namespace: Required value]"},
    {RBAC("rolebindings"), BIND("'kind':'Role','name':'s'", USER),
     BIND("'kind':'Role','name':'r'", USER),
     "roleRef: Invalid value: rbac.RoleRef{APIGroup:\"rbac.authorization.k8s.io\", Kind:\"Role\", "
     "Name:\"s\"}: cannot change roleRef"},
};

/* --- how many there are ----------------------------------------------------------------------- */

#define SCALER(more) "{'spec':{'scaleTargetRef':{'kind':'K','name':'n'},'maxReplicas':3" more "}}"
#define METRIC(more) SCALER(",'metrics':[{" more "}]")
#define V1           "autoscaling/v1/horizontalpodautoscalers"
#define V2           "autoscaling/v2/horizontalpodautoscalers"

static const struct sample counts[] = {
    {V1, SCALER(""), NULL, ""},
    {V1, "{'spec':{'scaleTargetRef':{},'maxReplicas':0}}", NULL,
     "[spec.maxReplicas: Invalid value: 0: must be greater than 0, spec.maxReplicas: Invalid "
     "value: 0: must be greater than or equal to `minReplicas`, spec.scaleTargetRef.kind: Required "
     "value, spec.scaleTargetRef.name: Required value]"},
    {V1, SCALER(",'minReplicas':4"), NULL,
     "spec.maxReplicas: Invalid value: 3: must be greater than or equal to `minReplicas`"},
    {V1, SCALER(",'minReplicas':0,'targetCPUUtilizationPercentage':0"), NULL,
     "[spec.minReplicas: Invalid value: 0: must be greater than or equal to 1, spec.metrics: "
     "Forbidden: must specify at least one Object or External metric to support scaling to zero "
     "replicas, "
     "spec.metrics[0].resource.target.averageUtilization: Invalid value: 0: must be greater than "
     "0]"},
    {V2, SCALER(""), NULL, ""},
    {V2, "{'spec':{'scaleTargetRef':{'kind':'a/b','name':'..'},'maxReplicas':3}}", NULL,
     "[spec.scaleTargetRef.kind: Invalid value: \"a/b\": may not contain '/', "
     "spec.scaleTargetRef.name: Invalid value: \"..\": may not be '..']"},
    {V2, METRIC("'type':'Resource'"), NULL,
     "spec.metrics[0].resource: Required value: must populate information for the given metric "
     "source"},
    {V2, METRIC("'type':'Weather'"), NULL,
     "spec.metrics[0].type: Unsupported value: \"Weather\": supported values: "
     "\"ContainerResource\", \"External\", \"Object\", \"Pods\", \"Resource\""},
    {V2, METRIC("'type':'Resource','resource':{'name':'cpu','target':{'type':'Utilization'}}"),
     NULL,
     "spec.metrics[0].resource.target.averageUtilization: Required value: must set either a target "
     "raw value or a target utilization"},
    {V2,
     METRIC("'type':'Resource','resource':{'name':'cpu','target':{'type':'Value','value':'0',"
            "'averageUtilization':5,'averageValue':'1'}}"),
     NULL,
     "[spec.metrics[0].resource.target.value: Invalid value: \"0\": must be positive, "
     "spec.metrics[0].resource.target.averageValue: Forbidden: may not set both a target raw value "
     "and a target utilization]"},
    {V2, METRIC("'type':'Pods','pods':{'metric':{},'target':{'type':'Average'}}"), NULL,
     "[spec.metrics[0].pods.metric.name: Required value: must specify a metric name, "
     "spec.metrics[0].pods.target.type: Invalid value: \"Average\": must be either Utilization, "
     "Value, or AverageValue, spec.metrics[0].pods.target.averageValue: Required value: must "
     "specify a positive target averageValue]"},
    {V2,
     METRIC("'type':'Object','object':{'describedObject':{},'metric':{'name':'a/b'},'target':{"
            "'type':'Value'}}"),
     NULL,
     "[spec.metrics[0].object.describedObject.kind: Required value, "
     "spec.metrics[0].object.describedObject.name: Required value, "
     "spec.metrics[0].object.metric.name: Invalid value: \"a/b\": may not contain '/', "
     "spec.metrics[0].object.target.averageValue: Required value: must set either a target value "
     "or averageValue]"},
    {V2,
     METRIC("'type':'External','external':{'metric':{'name':'a'},'target':{'type':'Value','value':"
            "'1','averageValue':'1'}}"),
     NULL,
     "spec.metrics[0].external.target.value: Forbidden: may not set both a target value for metric "
     "and a per-pod target"},
    {V2,
     SCALER(",'behavior':{'scaleUp':{'stabilizationWindowSeconds':4000,'selectPolicy':'Avg',"
            "'policies':[{'type':'Pods','value':0,'periodSeconds':0},{'type':'X','value':1,"
            "'periodSeconds':2000}]},'scaleDown':{'policies':[]}}"),
     NULL,
     "[spec.behavior.scaleUp.stabilizationWindowSeconds: Invalid value: 4000: must be less than or "
     "equal to 3600, spec.behavior.scaleUp.selectPolicy: Unsupported value: \"Avg\": supported "
     "values: \"Disabled\", \"Max\", \"Min\", spec.behavior.scaleUp.policies[0].value: Invalid "
     "value: 0: must be greater than zero, spec.behavior.scaleUp.policies[0].periodSeconds: "
     "Invalid value: 0: must be greater than zero, spec.behavior.scaleUp.policies[1].type: "
     "Unsupported value: \"X\": supported values: \"Percent\", \"Pods\", "
     "spec.behavior.scaleUp.policies[1].periodSeconds: Invalid value: 2000: must be less than or "
     "equal to 1800, spec.behavior.scaleDown.policies: Required value: must specify at least one "
     "Policy]"},
    {BUDGET, "{'spec':{'minAvailable':1}}", NULL, ""},
    {BUDGET, "{'spec':{'minAvailable':1,'maxUnavailable':1}}", NULL,
     "spec: Invalid value: {\"minAvailable\":1,\"maxUnavailable\":1}: minAvailable and "
     "maxUnavailable cannot be both set"},
    {BUDGET, "{'spec':{'minAvailable':'x','unhealthyPodEvictionPolicy':'Maybe'}}", NULL,
     "[spec.minAvailable: Invalid value: intstr.IntOrString{Type:1, IntVal:0, StrVal:\"x\"}: a "
     "valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or "
     "'93%', regex used for validation is '[0-9]+%'), spec.unhealthyPodEvictionPolicy: Unsupported "
     "value: \"Maybe\": supported values: \"AlwaysAllow\", \"IfHealthyBudget\"]"},
    {BUDGET, "{'spec':{'maxUnavailable':-1}}", NULL,
     "spec.maxUnavailable: Invalid value: -1: must be greater than or equal to 0"},
};

/* --- events ----------------------------------------------------------------------------------- */

#define EVENT_OF(type, reason, namespace)                                                          \
    "{'metadata':{'namespace':'default','name':'e'},'eventTime':'2024-01-01T00:00:00.000000Z',"    \
    "'reportingController':'a.b/c','reportingInstance':'i','action':'A','reason':'" reason         \
    "','type':'" type "','regarding':{'kind':'Pod','namespace':'" namespace "'}}"

static const struct sample events[] = {
    {EVENT, EVENT_OF("Normal", "R", "default"), NULL, ""},
    {EVENT, "{'metadata':{'namespace':'default','name':'e'}}", NULL,
     "[eventTime: Required value, type: Invalid value: \"\": has invalid value: ]"},
    {EVENT,
     "{'metadata':{'namespace':'default','name':'e'},'eventTime':'2024-01-01T00:00:00.000000Z',"
     "'deprecatedCount':1,'series':{'count':1}}",
     NULL,
     "[reportingController: Required value, reportingController: Invalid value: \"\": name part "
     "must be non-empty, reportingController: Invalid value: \"\": name part must consist of "
     "alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), reportingInstance: Required value, action: "
     "Required value, reason: Required value, series.count: Invalid value: \"\": should be at "
     "least 2, series.lastObservedTime: Required value, type: Invalid value: \"\": has invalid "
     "value: , count: Invalid value: \"\": needs to be unset]"},
    {EVENT, EVENT_OF("Loud", "R", "other"), NULL,
     "type: Invalid value: \"\": has invalid value: Loud"},
    {EVENT, EVENT_OF("Normal", "S", "default"), EVENT_OF("Normal", "R", "default"),
     "reason: Invalid value: \"S\": field is immutable"},
    {"v1/events", "{'metadata':{'namespace':'x'},'involvedObject':{'namespace':'y','kind':'Pod'}}",
     NULL, "involvedObject.namespace: Invalid value: \"y\": does not match event.namespace"},
    {"v1/events", "{'metadata':{'namespace':'x'},'involvedObject':{'kind':'Pod'}}", NULL,
     "involvedObject.namespace: Invalid value: \"\": does not match event.namespace"},
    {"v1/events", "{'metadata':{'namespace':'default'},'involvedObject':{'kind':'Node'}}", NULL,
     ""},
};

#define TEST_OF(table)                                                                             \
    TEST(test_##table)                                                                             \
    {                                                                                              \
        run(table, ARRAY_LEN(table));                                                              \
    }

TEST_OF(nodes)
TEST_OF(quotas)
TEST_OF(data)
TEST_OF(roles)
TEST_OF(counts)
TEST_OF(events)
