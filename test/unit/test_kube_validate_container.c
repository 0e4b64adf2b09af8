/* Containers of pods: environment, mounts, amounts, probes, and visitors. Texts are those of
 * Kubernetes 1.32. */

#include "kube_refused.h"

#define CONTAINER(more) "{'spec':{'containers':[{'name':'c','image':'i'," more "}]}}"
#define POD(more)       "{'spec':{'containers':[{'name':'c','image':'i'}]," more "}}"

static const struct sample containers[] = {
    {"v1/pods",
     CONTAINER("'env':[{'name':'A',"
               "'valueFrom':{'fieldRef':{'fieldPath':'metadata.labels[\\u0027a/b\\u0027]'}}}]"),
     NULL, ""},
    {"v1/pods",
     CONTAINER("'env':[{'name':'A','valueFrom':{'fieldRef':{'fieldPath':'metadata.labels[\\u0027a "
               "b\\u0027]'}}}]"),
     NULL,
     "spec.containers[0].env[0].valueFrom.fieldRef: Invalid value: \"a b\": name part must consist "
     "of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"},
    {"v1/pods",
     CONTAINER("'env':[{'name':'A',"
               "'valueFrom':{'fieldRef':{'fieldPath':'metadata.name[\\u0027a\\u0027]'}}}]"),
     NULL,
     "spec.containers[0].env[0].valueFrom.fieldRef.fieldPath: Invalid value: \"metadata."
     "name['a']\": error converting fieldPath: field label does not support subscript: metadata."
     "name['a']"},
    {"v1/pods",
     CONTAINER("'env':[{'name':'A','valueFrom':{'fieldRef':{'fieldPath':'metadata.labels'}}}]"),
     NULL,
     "spec.containers[0].env[0].valueFrom.fieldRef.fieldPath: Unsupported value: \"metadata."
     "labels\": supported values: \"metadata.name\", \"metadata.namespace\", \"metadata.uid\", "
     "\"spec.nodeName\", \"spec.serviceAccountName\", \"status.hostIP\", \"status.hostIPs\", "
     "\"status.podIP\", \"status.podIPs\""},
    {"v1/pods",
     CONTAINER("'env':[{'name':'A','valueFrom':{'fieldRef':{'fieldPath':'status.phase'}}}]"), NULL,
     "spec.containers[0].env[0].valueFrom.fieldRef.fieldPath: Unsupported value: \"status.phase\": "
     "supported values: \"metadata.name\", \"metadata.namespace\", \"metadata.uid\", \"spec."
     "nodeName\", \"spec.serviceAccountName\", \"status.hostIP\", \"status.hostIPs\", \"status."
     "podIP\", \"status.podIPs\""},
    {"v1/pods", CONTAINER("'env':[{'name':'A','valueFrom':{'fieldRef':{'fieldPath':'spec.x'}}}]"),
     NULL,
     "spec.containers[0].env[0].valueFrom.fieldRef.fieldPath: Invalid value: \"spec.x\": error "
     "converting fieldPath: field label not supported: spec.x"},
    {"v1/pods",
     CONTAINER("'env':[{'name':'A','valueFrom':{'fieldRef':{'apiVersion':'v2',"
               "'fieldPath':'metadata.name'}}}]"),
     NULL,
     "spec.containers[0].env[0].valueFrom.fieldRef.fieldPath: Invalid value: \"metadata.name\": "
     "error converting fieldPath: unsupported pod version: v2"},
    {"v1/pods",
     CONTAINER("'env':[{'name':'A','valueFrom':{'fieldRef':{'fieldPath':'spec.host'}}}]"), NULL,
     ""},
    {"v1/pods",
     CONTAINER("'env':[{'name':'A','valueFrom':{'resourceFieldRef':{'resource':'limits.disk'}}}]"),
     NULL,
     "spec.containers[0].env[0].valueFrom.resourceFieldRef.resource: Unsupported value: \"limits."
     "disk\": supported values: \"limits.cpu\", \"limits.ephemeral-storage\", \"limits.memory\", "
     "\"requests.cpu\", \"requests.ephemeral-storage\", \"requests.memory\""},
    {"v1/pods",
     CONTAINER("'env':[{'name':'A','valueFrom':{'resourceFieldRef':{'resource':'limits.cpu',"
               "'divisor':'1k'}}}]"),
     NULL,
     "spec.containers[0].env[0].valueFrom.resourceFieldRef.divisor: Invalid value: \"limits.cpu\": "
     "only divisor's values 1m and 1 are supported with the cpu resource"},
    {"v1/pods",
     CONTAINER("'env':[{'name':'A','valueFrom':{'resourceFieldRef':{'resource':'limits.memory',"
               "'divisor':'2Mi'}}}]"),
     NULL,
     "spec.containers[0].env[0].valueFrom.resourceFieldRef.divisor: Invalid value: \"limits."
     "memory\": only divisor's values 1, 1k, 1M, 1G, 1T, 1P, 1E, 1Ki, 1Mi, 1Gi, 1Ti, 1Pi, 1Ei are "
     "supported with the memory resource"},
    {"v1/pods",
     CONTAINER("'env':[{'name':'A',"
               "'valueFrom':{'resourceFieldRef':{'resource':'requests.hugepages-2Mi',"
               "'divisor':'1Mi'}}}]"),
     NULL, ""},
    {"v1/pods",
     CONTAINER("'env':[{'name':'A','valueFrom':{'fieldRef':{'fieldPath':'metadata.name'},"
               "'secretKeyRef':{'name':'S','key':'k'}}}]"),
     NULL,
     "[spec.containers[0].env[0].valueFrom.secretKeyRef.name: Invalid value: \"S\": a lowercase "
     "RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must "
     "start and end with an alphanumeric character (e.g. 'example.com', regex used for validation "
     "is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), spec.containers[0]."
     "env[0].valueFrom: Invalid value: \"\": may not have more than one field specified at a "
     "time]"},
    {"v1/pods", CONTAINER("'envFrom':[{'prefix':'a=','configMapRef':{},'secretRef':{'name':'s'}}]"),
     NULL,
     "[spec.containers[0].envFrom[0].prefix: Invalid value: \"a=\": a valid environment variable "
     "name must consist only of printable ASCII characters other than '=', spec.containers[0]."
     "envFrom[0].configMapRef.name: Required value, spec.containers[0].envFrom: Invalid value: "
     "\"\": may not have more than one field specified at a time]"},
    {"v1/pods",
     "{'spec':{'volumes':[{'name':'v'},{'name':'p','persistentVolumeClaim':{'claimName':'p'}},"
     "{'name':'i','image':{'reference':'r'}}],'containers':[{'name':'c','image':'i',"
     "'volumeMounts':[{'name':'v','mountPath':'/v','mountPropagation':'Bidirectional'},{'name':'p',"
     "'mountPath':'/p'},{'name':'i','mountPath':'/i','subPath':'s'},{'name':'v','mountPath':'/w',"
     "'recursiveReadOnly':'Enabled'},{'name':'v','mountPath':'/x','subPath':'a',"
     "'subPathExpr':'$(B)'}],'volumeDevices':[{'name':'p','devicePath':'/p'},{'name':'v',"
     "'devicePath':'/../d'},{'name':'no','devicePath':'/e'}]}]}}",
     NULL,
     "[spec.containers[0].volumeMounts[0].name: Invalid value: \"v\": must not already exist in "
     "volumeDevices, spec.containers[0].volumeMounts.mountPropagation: Forbidden: Bidirectional "
     "mount propagation is available only to privileged containers, spec.containers[0]."
     "volumeMounts[1].name: Invalid value: \"p\": must not already exist in volumeDevices, spec."
     "containers[0].volumeMounts[1].mountPath: Invalid value: \"/p\": must not already exist as a "
     "path in volumeDevices, spec.containers[0].volumeMounts[2].subPath: Invalid value: \"s\": not "
     "allowed in image volume sources, spec.containers[0].volumeMounts[3].name: Invalid value: "
     "\"v\": must not already exist in volumeDevices, spec.containers[0].volumeMounts."
     "recursiveReadOnly: Forbidden: may only be specified when readOnly is true, spec."
     "containers[0].volumeMounts[4].name: Invalid value: \"v\": must not already exist in "
     "volumeDevices, spec.containers[0].volumeMounts[4].subPathExpr: Invalid value: \"$(B)\": "
     "subPathExpr and subPath are mutually exclusive, spec.containers[0].volumeDevices[0].name: "
     "Invalid value: \"p\": must not already exist in volumeMounts, spec.containers[0]."
     "volumeDevices[0].devicePath: Invalid value: \"/p\": must not already exist as a path in "
     "volumeMounts, spec.containers[0].volumeDevices[1].name: Invalid value: \"v\": can only use "
     "volume source type of PersistentVolumeClaim or Ephemeral for block mode, spec.containers[0]."
     "volumeDevices[1].devicePath: Invalid value: \"/../d\": can not contain backsteps ('..'), "
     "spec.containers[0].volumeDevices[1].name: Invalid value: \"v\": must not already exist in "
     "volumeMounts, spec.containers[0].volumeDevices[2].name: Not found: \"no\"]"},
    {"v1/pods",
     "{'spec':{'volumes':[{'name':'v'}],'containers':[{'name':'c','image':'i',"
     "'securityContext':{'privileged':true},'volumeMounts':[{'name':'v','mountPath':'/v',"
     "'mountPropagation':'Bidirectional','readOnly':true,'recursiveReadOnly':'Disabled'}]}]}}",
     NULL, ""},
    {"v1/pods", CONTAINER("'resources':{'limits':{'hugepages-2Mi':'3Mi'}}"), NULL,
     "[spec.containers[0].resources.limits[hugepages-2Mi]: Invalid value: \"3Mi\": 3Mi is not "
     "positive integer multiple of hugepages-2Mi, spec.containers[0].resources."
     "requests[hugepages-2Mi]: Invalid value: \"3Mi\": 3Mi is not positive integer multiple of "
     "hugepages-2Mi, spec.containers[0].resources: Forbidden: HugePages require cpu or memory]"},
    {"v1/pods",
     CONTAINER("'resources':{'limits':{'cpu':'1','hugepages-2Mi':'4Mi'},"
               "'requests':{'hugepages-2Mi':'2Mi'}}"),
     NULL,
     "spec.containers[0].resources.requests: Invalid value: \"2Mi\": must be equal to "
     "hugepages-2Mi limit of 4Mi"},
    {"v1/pods", CONTAINER("'resources':{'limits':{'kubernetes.io/x':'500m','requests.x/y':'1'}}"),
     NULL,
     "[spec.containers[0].resources.limits[requests.x/y]: Invalid value: \"requests.x/y\": doesn't "
     "follow extended resource name standard, spec.containers[0].resources.requests[requests.x/y]: "
     "Invalid value: \"requests.x/y\": doesn't follow extended resource name standard]"},
    {"v1/pods",
     CONTAINER("'resources':{'claims':[{'name':'a'},{'name':'a','request':'r'},{'name':''}]}"),
     NULL,
     "[spec.containers[0].resources.claims[0]: Not found: \"a\": must be one of the names in pod."
     "spec.resourceClaims which is empty, spec.containers[0].resources.claims[1]: Duplicate value: "
     "\"a\", spec.containers[0].resources.claims[1]: Not found: \"a\": must be one of the names in "
     "pod.spec.resourceClaims which is empty, spec.containers[0].resources.claims[2]: Required "
     "value]"},
    {"v1/pods",
     "{'spec':{'resourceClaims':[{'name':'a','resourceClaimName':'x'},{'name':'b'},{'name':'a',"
     "'resourceClaimTemplateName':'t'}],'containers':[{'name':'c','image':'i',"
     "'resources':{'claims':[{'name':'a','request':'r'},{'name':'a'},{'name':'b'},"
     "{'name':'d'}]}}]}}",
     NULL,
     "[spec.resourceClaims[1]: Invalid value: {\"name\":\"b\"}: must specify one of: "
     "`resourceClaimName`, `resourceClaimTemplateName`, spec.resourceClaims[2].name: Duplicate "
     "value: \"a\", spec.containers[0].resources.claims[1]: Duplicate value: \"a\", spec."
     "containers[0].resources.claims[3]: Not found: \"d\": must be one of the names in pod.spec."
     "resourceClaims: a, b]"},
    {"v1/pods", CONTAINER("'resizePolicy':[{'resourceName':'disk','restartPolicy':'NotRequired'}]"),
     NULL,
     "spec.containers[0].resizePolicy: Unsupported value: \"disk\": supported values: \"cpu\", "
     "\"memory\""},
    {"v1/pods", CONTAINER("'livenessProbe':{'grpc':{'port':0}}"), NULL,
     "spec.containers[0].livenessProbe.grpc.port: Invalid value: 0: must be between 1 and 65535, "
     "inclusive"},
    {"v1/pods", CONTAINER("'livenessProbe':{'httpGet':{'port':1,'httpHeaders':[{'name':'a b'}]}}"),
     NULL,
     "spec.containers[0].livenessProbe.httpGet.httpHeaders: Invalid value: \"a b\": a valid HTTP "
     "header must consist of alphanumeric characters or '-' (e.g. 'X-Header-Name', regex used for "
     "validation is '[-A-Za-z0-9]+')"},
    {"v1/pods",
     CONTAINER("'livenessProbe':{'exec':{'command':['x']},'terminationGracePeriodSeconds':0}"),
     NULL,
     "spec.containers[0].livenessProbe.terminationGracePeriodSeconds: Invalid value: 0: must be "
     "greater than 0"},
    {"v1/pods",
     CONTAINER("'readinessProbe':{'exec':{'command':['x']},'terminationGracePeriodSeconds':5}"),
     NULL,
     "spec.containers[0].readinessProbe.terminationGracePeriodSeconds: Invalid value: 5: must not "
     "be set for readinessProbes"},
    {"v1/pods", CONTAINER("'lifecycle':{'preStop':{'sleep':{'seconds':5}}}"), NULL, ""},
    {"v1/pods", CONTAINER("'lifecycle':{'preStop':{'sleep':{'seconds':31}}}"), NULL,
     "spec.containers[0].lifecycle.preStop.sleep: Invalid value: 31: must be greater than 0 and "
     "less than terminationGracePeriodSeconds (30). Enable AllowPodLifecycleSleepActionZeroValue "
     "feature gate for zero sleep."},
    {"v1/pods",
     POD("'initContainers':[{'name':'d','image':'i','restartPolicy':'Always','startupProbe':{}}]"),
     NULL, "spec.initContainers[0].startupProbe: Required value: must specify a handler type"},
    {"v1/pods",
     POD("'initContainers':[{'name':'d','image':'i','ports':[{'containerPort':1,'hostPort':1},"
         "{'containerPort':2,'hostPort':1}]},{'name':'e','image':'i',"
         "'ports':[{'containerPort':1,'hostPort':1}]}]"),
     NULL, "spec.initContainers[0].ports[1].hostPort: Duplicate value: \"TCP//1\""},
    {"v1/pods", "{'spec':{'containers':[{'name':'c','image':' i'}]}}", NULL,
     "spec.containers[0].image: Invalid value: \" i\": must not have leading or trailing "
     "whitespace"},
    {"apps/v1/deployments",
     "{'spec':{'selector':{'matchLabels':{'a':'b'}},'template':{'metadata':{'labels':{'a':'b'}},"
     "'spec':{'hostNetwork':true,'containers':[{'name':'c','image':' ',"
     "'ports':[{'containerPort':80}]}],'ephemeralContainers':[{'name':'e','image':'i'}]}}}}",
     NULL,
     "spec.template.spec.ephemeralContainers: Forbidden: ephemeral containers not allowed in pod "
     "template"},
    {"v1/pods",
     POD("'ephemeralContainers':[{'name':'c','image':'i','targetContainerName':'d',"
         "'ports':[{'containerPort':1}]}]"),
     NULL,
     "[spec.ephemeralContainers[0].name: Duplicate value: \"c\", spec.ephemeralContainers[0]."
     "targetContainerName: Not found: \"d\", spec.ephemeralContainers[0].ports: Forbidden: cannot "
     "be set for an Ephemeral Container, spec.ephemeralContainers: Forbidden: cannot be set on "
     "create]"},
};

TEST(test_containers)
{
    run(containers, ARRAY_LEN(containers));
}
