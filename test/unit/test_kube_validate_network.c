/* What makes ingresses, network policies, services and their endpoints wrong. Texts are those of
 * Kubernetes 1.32. */

#include "kube_refused.h"

#define INGRESS "networking.k8s.io/v1/ingresses"
#define CLASS   "networking.k8s.io/v1/ingressclasses"
#define POLICY  "networking.k8s.io/v1/networkpolicies"
#define SLICE   "discovery.k8s.io/v1/endpointslices"

#define BACKEND          "'backend':{'service':{'name':'s','port':{'number':80}}}"
#define PATHS(all)       "{'spec':{'rules':[{'host':'a.b','http':{'paths':[" all "]}}]}}"
#define HOST(host)       "{'spec':{'rules':[{'host':'" host "'}]}}"
#define DEFAULT(backend) "{'spec':{'defaultBackend':{" backend "}}}"

static const struct sample ingresses[] = {
    {INGRESS, PATHS("{'path':'/','pathType':'Prefix'," BACKEND "}"), NULL, ""},
    {INGRESS, PATHS("{'path':'a','pathType':'ImplementationSpecific'," BACKEND "}"), NULL,
     "spec.rules[0].http.paths[0].path: Invalid value: \"a\": must be an absolute path"},
    {INGRESS, PATHS("{'path':'','pathType':'ImplementationSpecific'," BACKEND "}"), NULL, ""},
    {INGRESS, "{'spec':{}}", NULL,
     "spec: Invalid value: []networking.IngressRule(nil): either `defaultBackend` or `rules` must "
     "be specified"},
    {INGRESS, PATHS(""), NULL, "spec.rules[0].http.paths: Required value"},
    {INGRESS, PATHS("{'path':'/'," BACKEND "}"), NULL,
     "spec.rules[0].http.paths[0].pathType: Required value: pathType must be specified"},
    {INGRESS, PATHS("{'path':'/','pathType':'Regex'," BACKEND "}"), NULL,
     "spec.rules[0].http.paths[0].pathType: Unsupported value: \"Regex\": supported values: "
     "\"Exact\", \"ImplementationSpecific\", \"Prefix\""},
    {INGRESS, PATHS("{'path':'a','pathType':'Exact'," BACKEND "}"), NULL,
     "spec.rules[0].http.paths[0].path: Invalid value: \"a\": must be an absolute path"},
    {INGRESS, PATHS("{'path':'/a//b','pathType':'Prefix'," BACKEND "}"), NULL,
     "spec.rules[0].http.paths[0].path: Invalid value: \"/a//b\": must not contain '//'"},
    {INGRESS, PATHS("{'path':'/a/../%2F','pathType':'Prefix'," BACKEND "}"), NULL,
     "[spec.rules[0].http.paths[0].path: Invalid value: \"/a/../%2F\": must not contain '/../', "
     "spec.rules[0].http.paths[0].path: Invalid value: \"/a/../%2F\": must not contain '%2F']"},
    {INGRESS, PATHS("{'path':'/','pathType':'Prefix','backend':{}}"), NULL,
     "spec.rules[0].http.paths[0].backend: Invalid value: \"\": resource or service backend is "
     "required"},
    {INGRESS, HOST("10.0.0.1"), NULL,
     "spec.rules[0].host: Invalid value: \"10.0.0.1\": must be a DNS name, not an IP address"},
    {INGRESS, HOST("A.b"), NULL,
     "spec.rules[0].host: Invalid value: \"A.b\": a lowercase RFC 1123 subdomain must consist of "
     "lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"},
    {INGRESS, HOST("*.a.b"), NULL, ""},
    {INGRESS, HOST("a.*.b"), NULL,
     "spec.rules[0].host: Invalid value: \"a.*.b\": a wildcard DNS-1123 subdomain must start with "
     "'*.', followed by a valid DNS subdomain, which must consist of lower case alphanumeric "
     "characters, '-' or '.' and end with an alphanumeric character (e.g. '*.example.com', regex "
     "used for validation is "
     "'\\*\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"},
    {INGRESS, HOST("*"), NULL,
     "spec.rules[0].host: Invalid value: \"*\": a wildcard DNS-1123 subdomain must start with "
     "'*.', followed by a valid DNS subdomain, which must consist of lower case alphanumeric "
     "characters, '-' or '.' and end with an alphanumeric character (e.g. '*.example.com', regex "
     "used for validation is "
     "'\\*\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"},
    {INGRESS, DEFAULT("'service':{'name':'s','port':{'name':'http'}}"), NULL, ""},
    {INGRESS, DEFAULT("'service':{'name':'s','port':{'name':'http','number':80}}"), NULL,
     "spec.defaultBackend: Invalid value: \"\": cannot set both port name & port number"},
    {INGRESS, DEFAULT("'service':{'name':'S','port':{'name':'ht tp'}}"), NULL,
     "[spec.defaultBackend.service.name: Invalid value: \"S\": a DNS-1035 label must consist of "
     "lower case alphanumeric characters or '-', start with an alphabetic character, and end with "
     "an alphanumeric character (e.g. 'my-name',  or 'abc-123', regex used for validation is "
     "'[a-z]([-a-z0-9]*[a-z0-9])?'), spec.defaultBackend.service.port.name: Invalid value: \"ht "
     "tp\": must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)]"},
    {INGRESS, DEFAULT("'service':{'port':{'number':70000}}"), NULL,
     "[spec.defaultBackend.service.name: Required value, spec.defaultBackend.service.port.number: "
     "Invalid value: 70000: must be between 1 and 65535, inclusive]"},
    {INGRESS, DEFAULT("'service':{'name':'s','port':{}}"), NULL,
     "spec.defaultBackend: Required value: port name or number is required"},
    {INGRESS,
     DEFAULT("'service':{'name':'s','port':{'number':1}},'resource':{'kind':'K','name':'n'}"), NULL,
     "spec.defaultBackend: Invalid value: \"\": cannot set both resource and service backends"},
    {INGRESS, DEFAULT("'resource':{'kind':'K','name':'n','apiGroup':'A'}"), NULL,
     "spec.defaultBackend.resource.apiGroup: Invalid value: \"A\": a lowercase RFC 1123 subdomain "
     "must consist of lower case alphanumeric characters, '-' or '.', and must start and end with "
     "an alphanumeric character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"},
    {INGRESS,
     "{'spec':{'tls':[{'hosts':['a_b','*.a.b'],'secretName':'-'}],'ingressClassName':'A',"
     "'rules':[{}]}}",
     NULL,
     "[spec.tls[0].hosts[0]: Invalid value: \"a_b\": a lowercase RFC 1123 subdomain must consist "
     "of lower case alphanumeric characters, '-' or '.', and must start and end with an "
     "alphanumeric character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), spec.tls[0].secretName: "
     "Invalid value: \"-\": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric "
     "characters, '-' or '.', and must start and end with an alphanumeric character (e.g. "
     "'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), spec.ingressClassName: "
     "Invalid value: \"A\": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric "
     "characters, '-' or '.', and must start and end with an alphanumeric character (e.g. "
     "'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')]"},
};

static const struct sample classes[] = {
    {CLASS, "{'spec':{'controller':'a.b/c'}}", NULL, ""},
    {CLASS, "{'spec':{}}", NULL, "spec.controller: Required value"},
    {CLASS, "{'spec':{'controller':'a'}}", NULL,
     "spec.controller: Invalid value: \"a\": must be a domain-prefixed path (such as "
     "\"acme.io/foo\")"},
    {CLASS, "{'spec':{'controller':'a.b/c','parameters':{'kind':'K','name':'n'}}}", NULL, ""},
    {CLASS, "{'spec':{'controller':'a.b/c','parameters':{'kind':'K','name':'n','namespace':'x'}}}",
     NULL, "spec.parameters.namespace: Forbidden: `parameters.scope` is set to 'Cluster'"},
    {CLASS, "{'spec':{'controller':'a.b/c','parameters':{'scope':'Namespace'}}}", NULL,
     "[spec.parameters.kind: Required value: kind is required, spec.parameters.name: Required "
     "value: name is required, spec.parameters.namespace: Required value: `parameters.scope` is "
     "set to 'Namespace']"},
    {CLASS, "{'spec':{'controller':'a.b/c','parameters':{'kind':'K','name':'n','scope':'Here'}}}",
     NULL,
     "spec.parameters.scope: Unsupported value: \"Here\": supported values: \"Cluster\", "
     "\"Namespace\""},
    {CLASS, "{'spec':{'controller':'a.b/d'}}", "{'spec':{'controller':'a.b/c'}}",
     "spec.controller: Invalid value: \"a.b/d\": field is immutable"},
};

#define PORTS(port) "{'spec':{'podSelector':{},'ingress':[{'ports':[{" port "}]}]}}"
#define PEER(peer)  "{'spec':{'podSelector':{},'ingress':[{'from':[{" peer "}]}]}}"
#define TO(peer)    "{'spec':{'podSelector':{},'egress':[{'to':[{" peer "}]}]}}"

static const struct sample policies[] = {
    {POLICY, "{'spec':{'podSelector':{}}}", NULL, ""},
    {POLICY, "{'spec':{'podSelector':{'matchLabels':{'a b':'c'}}}}", NULL,
     "spec.podSelector.matchLabels: Invalid value: \"a b\": name part must consist of alphanumeric "
     "characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. "
     "'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"},
    {POLICY, "{'spec':{'podSelector':{},'policyTypes':['Ingress','Both']}}", NULL,
     "spec.policyTypes[1]: Unsupported value: \"Both\": supported values: \"Ingress\", \"Egress\""},
    {POLICY, "{'spec':{'podSelector':{},'policyTypes':['Ingress','Egress','Ingress']}}", NULL,
     "spec.policyTypes: Invalid value: []networking.PolicyType{\"Ingress\", \"Egress\", "
     "\"Ingress\"}: may not specify more than two policyTypes"},
    {POLICY, PORTS("'port':80,'endPort':90"), NULL, ""},
    {POLICY, PORTS("'port':80,'endPort':70"), NULL,
     "spec.ingress[0].ports[0].endPort: Invalid value: 70: must be greater than or equal to "
     "`port`"},
    {POLICY, PORTS("'endPort':70"), NULL,
     "spec.ingress[0].ports[0].endPort: Invalid value: 70: may not be specified when `port` is not "
     "specified"},
    {POLICY, PORTS("'port':'http','endPort':70"), NULL,
     "spec.ingress[0].ports[0].endPort: Invalid value: 70: may not be specified when `port` is "
     "non-numeric"},
    {POLICY, PORTS("'port':0"), NULL,
     "spec.ingress[0].ports[0].port: Invalid value: 0: must be between 1 and 65535, inclusive"},
    {POLICY, PORTS("'port':'a_b'"), NULL,
     "spec.ingress[0].ports[0].port: Invalid value: \"a_b\": must contain only alpha-numeric "
     "characters (a-z, 0-9), and hyphens (-)"},
    {POLICY, PORTS("'port':80,'protocol':'ICMP'"), NULL,
     "spec.ingress[0].ports[0].protocol: Unsupported value: \"ICMP\": supported values: \"TCP\", "
     "\"UDP\", \"SCTP\""},
    {POLICY, PEER(""), NULL, "spec.ingress[0].from[0]: Required value: must specify a peer"},
    {POLICY, PEER("'podSelector':{},'namespaceSelector':{}"), NULL, ""},
    {POLICY, PEER("'podSelector':{},'ipBlock':{'cidr':'10.0.0.0/8'}"), NULL,
     "spec.ingress[0].from[0]: Forbidden: may not specify both ipBlock and another peer"},
    {POLICY, PEER("'ipBlock':{'cidr':'10.0.0.0/8','except':['10.1.0.0/16']}"), NULL, ""},
    {POLICY, PEER("'ipBlock':{'cidr':'10.0.0.0/8','except':['11.0.0.0/16']}"), NULL,
     "spec.ingress[0].from[0].ipBlock.except[0]: Invalid value: \"11.0.0.0/16\": must be a strict "
     "subset of `cidr`"},
    {POLICY, PEER("'ipBlock':{'cidr':'10.0.0.0/8','except':['10.0.0.0/8','x']}"), NULL,
     "[spec.ingress[0].from[0].ipBlock.except[0]: Invalid value: \"10.0.0.0/8\": must be a strict "
     "subset of `cidr`, spec.ingress[0].from[0].ipBlock.except[1]: Invalid value: \"x\": must be a "
     "valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)]"},
    {POLICY, PEER("'ipBlock':{}"), NULL, "spec.ingress[0].from[0].ipBlock.cidr: Required value"},
    {POLICY, TO("'ipBlock':{'cidr':'10.0.0.0'}"), NULL,
     "spec.egress[0].to[0].ipBlock.cidr: Invalid value: \"10.0.0.0\": must be a valid CIDR value, "
     "(e.g. 10.9.8.0/24 or 2001:db8::/64)"},
    {POLICY,
     TO("'namespaceSelector':{'matchExpressions':[{'key':'a','operator':'Exists',"
        "'values':['b']}]}"),
     NULL,
     "spec.egress[0].to[0].namespaceSelector.matchExpressions[0].values: Forbidden: may not be "
     "specified when `operator` is 'Exists' or 'DoesNotExist'"},
};

#define SUBSET(more) "{'subsets':[{" more "}]}"
#define ADDRESS(ip)  "'addresses':[{'ip':'" ip "'}]"

static const struct sample endpoints[] = {
    {"v1/endpoints", SUBSET(ADDRESS("10.0.0.1") ",'ports':[{'port':80}]"), NULL, ""},
    {"v1/endpoints", SUBSET(""), NULL,
     "subsets[0]: Required value: must specify `addresses` or `notReadyAddresses`"},
    {"v1/endpoints", SUBSET(ADDRESS("10.0.0")), NULL,
     "[subsets[0].addresses[0].ip: Invalid value: \"10.0.0\": must be a valid IP address, (e.g. "
     "10.9.8.7 or 2001:db8::ffff), subsets[0].addresses[0].ip: Invalid value: \"10.0.0\": must be "
     "a valid IP address]"},
    {"v1/endpoints", SUBSET(ADDRESS("127.0.0.1")), NULL,
     "subsets[0].addresses[0].ip: Invalid value: \"127.0.0.1\": may not be in the loopback range "
     "(127.0.0.0/8, ::1/128)"},
    {"v1/endpoints", SUBSET(ADDRESS("169.254.1.1")), NULL,
     "subsets[0].addresses[0].ip: Invalid value: \"169.254.1.1\": may not be in the link-local "
     "range (169.254.0.0/16, fe80::/10)"},
    {"v1/endpoints", SUBSET(ADDRESS("224.0.0.1")), NULL,
     "subsets[0].addresses[0].ip: Invalid value: \"224.0.0.1\": may not be in the link-local "
     "multicast range (224.0.0.0/24, ff02::/10)"},
    {"v1/endpoints", SUBSET(ADDRESS("0.0.0.0")), NULL,
     "subsets[0].addresses[0].ip: Invalid value: \"0.0.0.0\": may not be unspecified (0.0.0.0)"},
    {"v1/endpoints", SUBSET("'addresses':[{'ip':'10.0.0.1','hostname':'a.b','nodeName':'N'}]"),
     NULL,
     "[subsets[0].addresses[0].hostname: Invalid value: \"a.b\": must not contain dots, "
     "subsets[0].addresses[0].nodeName: Invalid value: \"N\": a lowercase RFC 1123 subdomain must "
     "consist of lower case alphanumeric characters, '-' or '.', and must start and end with an "
     "alphanumeric character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')]"},
    {"v1/endpoints",
     SUBSET(ADDRESS("10.0.0.1") ",'ports':[{'port':80},{'name':'A','port':0,'protocol':'X'}]"),
     NULL,
     "[subsets[0].ports[0].name: Required value, subsets[0].ports[1].name: Invalid value: \"A\": a "
     "lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must "
     "start and end with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for "
     "validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?'), subsets[0].ports[1].port: Invalid value: 0: "
     "must be between 1 and 65535, inclusive, subsets[0].ports[1].protocol: Unsupported value: "
     "\"X\": supported values: \"SCTP\", \"TCP\", \"UDP\"]"},
};

#define SLICE_OF(type, more) "{'addressType':'" type "'," more "}"
#define ENDPOINT(more)       "'endpoints':[{'addresses':['10.0.0.1']" more "}]"

static const struct sample slices[] = {
    {SLICE, SLICE_OF("IPv4", ENDPOINT("")), NULL, ""},
    {SLICE, "{'endpoints':[]}", NULL, "addressType: Required value"},
    {SLICE, SLICE_OF("IPv5", ENDPOINT("")), NULL,
     "addressType: Unsupported value: \"IPv5\": supported values: \"FQDN\", \"IPv4\", \"IPv6\""},
    {SLICE, SLICE_OF("IPv6", ENDPOINT("")), NULL,
     "endpoints[0].addresses[0]: Invalid value: \"10.0.0.1\": must be a valid IPv6 address"},
    {SLICE, SLICE_OF("FQDN", "'endpoints':[{'addresses':['a.b','A','10.0.0.1']}]"), NULL,
     "endpoints[0].addresses[1]: Invalid value: \"A\": a lowercase RFC 1123 subdomain must consist "
     "of lower case alphanumeric characters, '-' or '.', and must start and end with an "
     "alphanumeric character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"},
    {SLICE,
     SLICE_OF("IPv4", "'endpoints':[{'addresses':[]},{'addresses':['10.0.0.1','127.0.0.1']}]"),
     NULL,
     "[endpoints[0].addresses: Required value: must contain at least 1 address, "
     "endpoints[1].addresses[1]: Invalid value: \"127.0.0.1\": may not be in the loopback range "
     "(127.0.0.0/8, ::1/128)]"},
    {SLICE, SLICE_OF("IPv4", ENDPOINT(",'hostname':'A','nodeName':'N N'")), NULL,
     "[endpoints[0].nodeName: Invalid value: \"N N\": a lowercase RFC 1123 subdomain must consist "
     "of lower case alphanumeric characters, '-' or '.', and must start and end with an "
     "alphanumeric character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), endpoints[0].hostname: "
     "Invalid value: \"A\": a lowercase RFC 1123 label must consist of lower case alphanumeric "
     "characters or '-', and must start and end with an alphanumeric character (e.g. 'my-name',  "
     "or '123-abc', regex used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?')]"},
    {SLICE, SLICE_OF("IPv4", ENDPOINT(",'deprecatedTopology':{'kubernetes.io/hostname':'a b'}")),
     NULL, ""}, /* dropped */
    {SLICE, SLICE_OF("IPv4", ENDPOINT(",'hints':{'forZones':[{'name':'a'},{'name':'a'}]}")), NULL,
     "endpoints[0].hints.forZones[1].name: Duplicate value: \"a\""},
    {SLICE,
     SLICE_OF("IPv4",
              "'ports':[{'port':80},{'port':81},{'name':'Ab','port':0,'protocol':'X',"
              "'appProtocol':'a b'}]"),
     NULL,
     "[ports[1].name: Duplicate value: \"\", ports[2].name: Invalid value: \"Ab\": a lowercase RFC "
     "1123 label must consist of lower case alphanumeric characters or '-', and must start and end "
     "with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?'), ports[2].protocol: Unsupported value: \"X\": supported "
     "values: \"SCTP\", \"TCP\", \"UDP\", ports[2].appProtocol: Invalid value: \"a b\": name part "
     "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an "
     "alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for "
     "validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')]"},
    {SLICE, SLICE_OF("IPv6", "'endpoints':[]"), SLICE_OF("IPv4", "'endpoints':[]"),
     "addressType: Invalid value: \"IPv6\": field is immutable"},
};

#define SERVICE(more) "{'spec':{'ports':[{'port':80}]," more "}}"

static const struct sample services[] = {
    {"v1/services", SERVICE("'externalIPs':['10.0.0.1','x','127.0.0.1']"), NULL,
     "[spec.externalIPs[1]: Invalid value: \"x\": must be a valid IP address, (e.g. 10.9.8.7 or "
     "2001:db8::ffff), spec.externalIPs[2]: Invalid value: \"127.0.0.1\": may not be in the "
     "loopback range (127.0.0.0/8, ::1/128)]"},
    {"v1/services",
     SERVICE("'sessionAffinity':'ClientIP','sessionAffinityConfig':{'clientIP':{"
             "'timeoutSeconds':90000}}"),
     NULL,
     "spec.sessionAffinityConfig.clientIP.timeoutSeconds: Invalid value: 90000: must be greater "
     "than 0 and less than 86400"},
    {"v1/services", SERVICE("'sessionAffinity':'None','sessionAffinityConfig':{'clientIP':{}}"),
     NULL, ""},
    {"v1/services", SERVICE("'loadBalancerSourceRanges':['10.0.0.0/8']"), NULL,
     "spec.LoadBalancerSourceRanges: Forbidden: may only be used when `type` is 'LoadBalancer'"},
    {"v1/services", SERVICE("'type':'LoadBalancer','loadBalancerSourceRanges':['10.0.0.0']"), NULL,
     "spec.LoadBalancerSourceRanges[0]: Invalid value: \"10.0.0.0\": must be a valid CIDR value, "
     "(e.g. 10.9.8.0/24 or 2001:db8::/64)"},
    {"v1/services", SERVICE("'externalTrafficPolicy':'Local'"), NULL,
     "spec.externalTrafficPolicy: Invalid value: \"Local\": may only be set for "
     "externally-accessible services"},
    {"v1/services", SERVICE("'externalIPs':['10.0.0.1'],'externalTrafficPolicy':'Local'"), NULL,
     ""},
    {"v1/services", SERVICE("'type':'NodePort','externalTrafficPolicy':'Global'"), NULL,
     "spec.externalTrafficPolicy: Unsupported value: \"Global\": supported values: \"Cluster\", "
     "\"Local\""},
    {"v1/services", SERVICE("'internalTrafficPolicy':'Global'"), NULL,
     "spec.internalTrafficPolicy: Unsupported value: \"Global\": supported values: \"Cluster\", "
     "\"Local\""},
    {"v1/services", SERVICE("'trafficDistribution':'Near'"), NULL,
     "spec.trafficDistribution: Unsupported value: \"Near\": supported values: \"PreferClose\""},
    {"v1/services", SERVICE("'allocateLoadBalancerNodePorts':true"), NULL,
     "spec.allocateLoadBalancerNodePorts: Forbidden: may only be used when `type` is "
     "'LoadBalancer'"},
    {"v1/services", SERVICE("'loadBalancerClass':'a b'"), NULL,
     "spec.loadBalancerClass: Forbidden: may only be used when `type` is 'LoadBalancer'"},
    {"v1/services",
     "{'spec':{'type':'LoadBalancer','loadBalancerClass':'b','ports':[{'port':80}]}}",
     "{'spec':{'type':'LoadBalancer','loadBalancerClass':'a','ports':[{'port':80}]}}",
     "spec.loadBalancerClass: Invalid value: \"b\": may not change once set"},
    {"v1/services", SERVICE("'clusterIP':'10.0.0.2','clusterIPs':['10.0.0.2']"),
     SERVICE("'clusterIP':'10.0.0.1','clusterIPs':['10.0.0.1']"),
     "spec.clusterIPs[0]: Invalid value: []string{\"10.0.0.2\"}: may not change once set"},
};

TEST(test_ingresses)
{
    run(ingresses, ARRAY_LEN(ingresses));
    run(classes, ARRAY_LEN(classes));
}

TEST(test_policies)
{
    run(policies, ARRAY_LEN(policies));
}

TEST(test_endpoints)
{
    run(endpoints, ARRAY_LEN(endpoints));
    run(slices, ARRAY_LEN(slices));
}

TEST(test_services)
{
    run(services, ARRAY_LEN(services));
}
