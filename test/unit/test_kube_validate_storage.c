/* What makes volumes, claims, storage classes and drivers wrong. Texts are those of Kubernetes
 * 1.32. */

#include "kube_refused.h"

#define CLASS    "storage.k8s.io/v1/storageclasses"
#define DRIVER   "storage.k8s.io/v1/csidrivers"
#define NODE     "storage.k8s.io/v1/csinodes"
#define ATTACH   "storage.k8s.io/v1/volumeattachments"
#define CAPACITY "storage.k8s.io/v1/csistoragecapacities"

#define VOLUME(source)                                                                             \
    "{'spec':{'capacity':{'storage':'1Gi'},'accessModes':['ReadWriteOnce']," source "}}"
#define DIR          "'hostPath':{'path':'/d'}"
#define CSI(more)    VOLUME("'csi':{'driver':'a.b','volumeHandle':'h'" more "}")
#define SECRET(name) CSI(",'" name "':{'name':'s'}")

static const struct sample volumes[] = {
    {"v1/persistentvolumes", VOLUME(DIR), NULL, ""},
    {"v1/persistentvolumes", "{'spec':{}}", NULL,
     "[spec.accessModes: Required value, spec.capacity: Required value, spec.capacity: Unsupported "
     "value: core.ResourceList(nil): supported values: \"storage\", spec: Required value: must "
     "specify a volume type]"},
    {"v1/persistentvolumes",
     "{'spec':{'capacity':{'cpu':'1'},'accessModes':['ReadWriteTwice'],'hostPath':{'path':'../"
     "d'}}}",
     NULL,
     "[spec.accessModes: Unsupported value: \"ReadWriteTwice\": supported values: "
     "\"ReadOnlyMany\", \"ReadWriteMany\", \"ReadWriteOnce\", \"ReadWriteOncePod\", spec.capacity: "
     "Unsupported value: core.ResourceList{\"cpu\":\"1\"}: supported values: \"storage\", "
     "spec.hostPath.path: Invalid value: \"../d\": must not contain '..']"},
    {"v1/persistentvolumes",
     "{'spec':{'capacity':{'storage':'0'},'accessModes':['ReadWriteOnce','ReadWriteOncePod']," DIR
     "}}",
     NULL,
     "[spec.accessModes: Forbidden: may not use ReadWriteOncePod with other access modes, "
     "spec.capacity[storage]: Invalid value: \"0\": must be greater than zero]"},
    {"v1/persistentvolumes", VOLUME(DIR ",'nfs':{'server':'s','path':'/p'}"), NULL,
     "spec.nfs: Forbidden: may not specify more than 1 volume type"},
    {"v1/persistentvolumes", VOLUME(DIR ",'persistentVolumeReclaimPolicy':'Burn'"), NULL,
     "spec.persistentVolumeReclaimPolicy: Unsupported value: \"Burn\": supported values: "
     "\"Delete\", \"Recycle\", \"Retain\""},
    {"v1/persistentvolumes",
     VOLUME("'hostPath':{'path':'/'},'persistentVolumeReclaimPolicy':'Recycle'"), NULL,
     "spec.persistentVolumeReclaimPolicy: Forbidden: may not be 'recycle' for a hostPath mount of "
     "'/'"},
    {"v1/persistentvolumes", VOLUME(DIR ",'storageClassName':'A','volumeMode':'Tape'"), NULL,
     "[spec.storageClassName: Invalid value: \"A\": a lowercase RFC 1123 subdomain must consist of "
     "lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), spec.volumeMode: "
     "Unsupported value: \"Tape\": supported values: \"Block\", \"Filesystem\"]"},
    {"v1/persistentvolumes", VOLUME("'nfs':{'path':'p'}"), NULL,
     "[spec.nfs.server: Required value, spec.nfs.path: Invalid value: \"p\": must be an absolute "
     "path]"},
    {"v1/persistentvolumes", VOLUME("'local':{'path':'/d'}"), NULL,
     "spec.nodeAffinity: Required value: Local volume requires node affinity"},
    {"v1/persistentvolumes",
     VOLUME("'local':{'path':'/d'},'nodeAffinity':{'required':{'nodeSelectorTerms':[{"
            "'matchExpressions':[{'key':'a','operator':'In','values':['b']}]}]}}"),
     NULL, ""},
    {"v1/persistentvolumes", VOLUME(DIR ",'nodeAffinity':{}"), NULL,
     "spec.nodeAffinity.required: Required value: must specify required node constraints"},
    {"v1/persistentvolumes", VOLUME("'iscsi':{'iqn':'x','lun':256,'chapAuthSession':true}"), NULL,
     "[spec.iscsi.targetPortal: Required value, spec.iscsi.iqn: Invalid value: \"x\": must be "
     "valid format, spec.iscsi.lun: Invalid value: 256: must be between 0 and 255, inclusive, "
     "spec.iscsi.secretRef: Required value]"},
    {"v1/persistentvolumes", VOLUME("'fc':{}"), NULL,
     "spec.fc.targetWWNs: Required value: must specify either targetWWNs or wwids, but not both"},
    {"v1/persistentvolumes", VOLUME("'rbd':{}"), NULL,
     "[spec.rbd.monitors: Required value, spec.rbd.image: Required value]"},
    {"v1/persistentvolumes", VOLUME("'azureFile':{}"), NULL,
     "[spec.azureFile.secretName: Required value, spec.azureFile.shareName: Required value]"},
    {"v1/persistentvolumes", VOLUME("'gcePersistentDisk':{'partition':256}"), NULL,
     "[spec.persistentDisk.pdName: Required value, spec.persistentDisk.partition: Invalid value: "
     "256: must be between 1 and 255, inclusive]"},
    {"v1/persistentvolumes", VOLUME("'flexVolume':{}"), NULL,
     "spec.flexVolume.driver: Required value"},
    {"v1/persistentvolumes", VOLUME("'hostPath':{'type':'Disk'}"), NULL,
     "spec.hostPath.path: Required value"},
    {"v1/persistentvolumes", VOLUME(DIR ",'cephfs':{'monitors':['m']}"), NULL,
     "spec.cephFS: Forbidden: may not specify more than 1 volume type"},
    {"v1/persistentvolumes", VOLUME("'quobyte':{'registry':'a:1,b'}"), NULL,
     "[spec.quobyte.registry: Invalid value: \"a:1,b\": must be a host:port pair or multiple pairs "
     "separated by commas, spec.quobyte.volume: Required value]"},
    {"v1/persistentvolumes", VOLUME("'glusterfs':{'endpoints':'e','endpointsNamespace':''}"), NULL,
     "[spec.glusterfs.path: Required value, spec.glusterfs.endpointsNamespace: Invalid value: "
     "\"\": if the endpointnamespace is set, it must be a valid namespace name]"},
    {"v1/persistentvolumes",
     VOLUME("'azureFile':{'secretName':'s','shareName':'s','secretNamespace':''}"), NULL,
     "spec.azureFile.secretNamespace: Required value"},
    {"v1/persistentvolumes", VOLUME("'cinder':{'volumeID':'v','secretRef':{}}"), NULL,
     "[spec.cinder.secretRef.name: Required value, spec.cinder.secretRef.namespace: Required "
     "value]"},
    {"v1/persistentvolumes",
     VOLUME("'iscsi':{'targetPortal':'portal.of.a.name.that.is.far.too.long.for.the.directory.it."
            "gets:3260','lun':1,'initiatorName':'x'}"),
     NULL,
     "[spec.iscsi.targetportal: Invalid value: \"portal.of.a.name.that.is.far.too.long.for.the."
     "directory.it.gets:3260\": Total length of <volume name>:<iscsi.targetPortal> must be under "
     "64 "
     "characters if iscsi.initiatorName is specified., spec.iscsi.iqn: Required value, "
     "spec.iscsi.initiatorname: Invalid value: \"x\": must be valid format]"},
    {"v1/persistentvolumes", CSI(""), NULL, ""},
    {"v1/persistentvolumes", VOLUME("'csi':{}"), NULL,
     "[spec.csi.driver: Required value, spec.csi.driver: Invalid value: \"\": a lowercase RFC 1123 "
     "subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and "
     "end with an alphanumeric character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), spec.csi.volumeHandle: "
     "Required value]"},
    {"v1/persistentvolumes", VOLUME("'csi':{'driver':'-','volumeHandle':'h'}"), NULL,
     "spec.csi.driver: Invalid value: \"-\": a lowercase RFC 1123 subdomain must consist of lower "
     "case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')"},
    {"v1/persistentvolumes", SECRET("controllerPublishSecretRef"), NULL,
     "spec.csi.controllerPublishSecretRef.namespace: Required value"},
    {"v1/persistentvolumes", SECRET("nodeStageSecretRef"), NULL, ""},
};

static const struct sample volume_changes[] = {
    {"v1/persistentvolumes", VOLUME("'hostPath':{'path':'/e'}"), VOLUME(DIR),
     "spec.persistentvolumesource: Forbidden: spec.persistentvolumesource is immutable after "
     "creation"},
    {"v1/persistentvolumes", VOLUME(DIR ",'volumeMode':'Block'"), VOLUME(DIR),
     "volumeMode: Invalid value: \"Block\": field is immutable"},
    {"v1/persistentvolumes", VOLUME(DIR ",'persistentVolumeReclaimPolicy':'Delete'"), VOLUME(DIR),
     ""},
};

#define CLAIM(more)                                                                                \
    "{'spec':{'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}" more "}" \
    "}"
#define CLAIM_OF(size, phase, more)                                                                \
    "{'spec':{'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'" size           \
    "'}}" more "},'status':{'phase':'" phase "','capacity':{'storage':'2Gi'}}}"

static const struct sample claims[] = {
    {"v1/persistentvolumeclaims", CLAIM(""), NULL, ""},
    {"v1/persistentvolumeclaims", "{'spec':{}}", NULL,
     "[spec.accessModes: Required value: at least 1 access mode is required, "
     "spec.resources[storage]: Required value]"},
    {"v1/persistentvolumeclaims",
     "{'spec':{'accessModes':['ReadWriteOncePod','ReadOnlyMany','X'],'resources':{'requests':{"
     "'storage':'-1'}}}}",
     NULL,
     "[spec.accessModes: Unsupported value: \"X\": supported values: \"ReadOnlyMany\", "
     "\"ReadWriteMany\", \"ReadWriteOnce\", \"ReadWriteOncePod\", spec.accessModes: Forbidden: may "
     "not use ReadWriteOncePod with other access modes, spec.resources[storage]: Invalid value: "
     "\"-1\": must be greater than zero]"},
    {"v1/persistentvolumeclaims", CLAIM(",'storageClassName':'A','volumeMode':'Tape'"), NULL,
     "[spec.storageClassName: Invalid value: \"A\": a lowercase RFC 1123 subdomain must consist of "
     "lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), spec.volumeMode: "
     "Unsupported value: \"Tape\": supported values: \"Block\", \"Filesystem\"]"},
    {"v1/persistentvolumeclaims", CLAIM(",'selector':{'matchLabels':{'a':'b c'}}"), NULL,
     "spec.selector.matchLabels: Invalid value: \"b c\": a valid label must be an empty string or "
     "consist of alphanumeric characters, '-', '_' or '.', and must start and end with an "
     "alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for "
     "validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')"},
    {"v1/persistentvolumeclaims", CLAIM(",'dataSource':{'kind':'PersistentVolumeClaim'}"), NULL,
     "[spec.dataSource.name: Required value, spec.dataSourceRef.name: Required value]"},
    {"v1/persistentvolumeclaims", CLAIM(",'dataSource':{'kind':'K','name':'n'}"), NULL, ""},
    {"v1/persistentvolumeclaims",
     CLAIM(",'dataSourceRef':{'apiGroup':'a.b','kind':'K','name':'n',"
           "'namespace':'x'}"),
     NULL, ""},
    {"v1/persistentvolumeclaims", CLAIM(",'volumeAttributesClassName':''"), NULL, ""},
    {"v1/persistentvolumeclaims", CLAIM(",'dataSourceRef':{'kind':'K','name':'n'}"), NULL,
     "[spec.dataSource: Invalid value: \"K\": must be 'PersistentVolumeClaim' when referencing the "
     "default apiGroup, spec.dataSourceRef: Invalid value: \"K\": must be 'PersistentVolumeClaim' "
     "when referencing the default apiGroup]"},
};

static const struct sample claim_changes[] = {
    {"v1/persistentvolumeclaims", CLAIM_OF("3Gi", "Bound", ",'volumeName':'v'"),
     CLAIM_OF("2Gi", "Bound", ",'volumeName':'v'"), ""},
    {"v1/persistentvolumeclaims", CLAIM_OF("1Gi", "Bound", ",'volumeName':'v'"),
     CLAIM_OF("3Gi", "Bound", ",'volumeName':'v'"),
     "spec.resources.requests.storage: Forbidden: field can not be less than status.capacity"},
    {"v1/persistentvolumeclaims", CLAIM_OF("3Gi", "Pending", ""), CLAIM_OF("2Gi", "Pending", ""),
     "spec: Forbidden: spec is immutable after creation except resources.requests and "
     "volumeAttributesClassName for bound claims"},
    {"v1/persistentvolumeclaims", CLAIM_OF("2Gi", "Pending", ",'volumeName':'v'"),
     CLAIM_OF("2Gi", "Pending", ""), ""},
    {"v1/persistentvolumeclaims", CLAIM_OF("2Gi", "Pending", ",'storageClassName':'c'"),
     CLAIM_OF("2Gi", "Pending", ""), ""},
    {"v1/persistentvolumeclaims", CLAIM_OF("2Gi", "Bound", ",'volumeMode':'Block'"),
     CLAIM_OF("2Gi", "Bound", ""),
     "[spec: Forbidden: spec is immutable after creation except resources.requests and "
     "volumeAttributesClassName for bound claims, volumeMode: Invalid value: \"Block\": field is "
     "immutable]"},
};

static const struct sample storage[] = {
    {CLASS, "{'provisioner':'a.b/c'}", NULL, ""},
    {CLASS, "{}", NULL, "provisioner: Required value"},
    {CLASS,
     "{'provisioner':'A/b/c','parameters':{'':'x'},'reclaimPolicy':'Burn','volumeBindingMode':'Now'"
     "}",
     NULL,
     "[provisioner: Invalid value: \"a/b/c\": a qualified name must consist of alphanumeric "
     "characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. "
     "'MyName',  or 'my.name',  or '123-abc', regex used for validation is "
     "'([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]') with an optional DNS subdomain prefix and '/' "
     "(e.g. 'example.com/MyName'), parameters: Invalid value: \"\": field can not be empty., "
     "reclaimPolicy: Unsupported value: \"Burn\": supported values: \"Delete\", \"Retain\", "
     "volumeBindingMode: Unsupported value: \"Now\": supported values: \"Immediate\", "
     "\"WaitForFirstConsumer\"]"},
    {CLASS,
     "{'provisioner':'a','allowedTopologies':[{'matchLabelExpressions':[{'key':'a b','values':[]},{"
     "'key':'a','values':['x','x']}]}]}",
     NULL,
     "[allowedTopologies[0].matchLabelExpressions[0].values: Required value, "
     "allowedTopologies[0].matchLabelExpressions[0].key: Invalid value: \"a b\": name part must "
     "consist of alphanumeric characters, '-', '_' or '.', and must start and end with an "
     "alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for "
     "validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), "
     "allowedTopologies[0].matchLabelExpressions[1].values[1]: Duplicate value: \"x\"]"},
    {CLASS,
     "{'provisioner':'a','allowedTopologies':[{'matchLabelExpressions':[{'key':'a','values':['x']},"
     "{'key':'a','values':['y']}]},{'matchLabelExpressions':[{'key':'b','values':['x']}]},{"
     "'matchLabelExpressions':[{'key':'b','values':['x']}]}]}",
     NULL,
     "[allowedTopologies[0].matchLabelExpressions[1].key: Duplicate value: \"a\", "
     "allowedTopologies[2].matchLabelExpressions: Duplicate value: \"\"]"},
    {CLASS, "{'provisioner':'a','allowedTopologies':[{}]}", NULL,
     "allowedTopologies[0].matchLabelExpressions: Duplicate value: \"\""},
    {CLASS, "{'provisioner':'b','parameters':{'a':'c'},'reclaimPolicy':'Retain'}",
     "{'provisioner':'a','parameters':{'a':'b'}}",
     "[parameters: Forbidden: updates to parameters are forbidden., provisioner: Forbidden: "
     "updates to provisioner are forbidden., reclaimPolicy: Forbidden: updates to reclaimPolicy "
     "are forbidden.]"},
    {DRIVER, "{'metadata':{'name':'a.b'},'spec':{}}", NULL, ""},
    {DRIVER,
     "{'metadata':{'name':'a.b'},'spec':{'volumeLifecycleModes':['Forever'],'fsGroupPolicy':'X',"
     "'tokenRequests':[{'audience':'a','expirationSeconds':60},{'audience':'a'}]}}",
     NULL,
     "[spec.fsGroupPolicy: Unsupported value: \"X\": supported values: \"File\", \"None\", "
     "\"ReadWriteOnceWithFSType\", spec.tokenRequests[0].expirationSeconds: Invalid value: 60: may "
     "not specify a duration less than 10 minutes, spec.tokenRequests[1].audience: Duplicate "
     "value: \"a\", spec.volumeLifecycleModes: Unsupported value: \"Forever\": supported values: "
     "\"Persistent\", \"Ephemeral\"]"},
    {DRIVER, "{'metadata':{'name':'a.b'},'spec':{'attachRequired':false}}",
     "{'metadata':{'name':'a.b'},'spec':{'attachRequired':true}}",
     "spec.attachedRequired: Invalid value: false: field is immutable"},
    {NODE, "{'spec':{'drivers':[{'name':'a.b','nodeID':'n','topologyKeys':null}]}}", NULL, ""},
    {NODE,
     "{'spec':{'drivers':[{'name':'a','nodeID':'','topologyKeys':['','a b','x','x'],'allocatable':{"
     "'count':-1}},{'name':'a','nodeID':'n','topologyKeys':[]}]}}",
     NULL,
     "[spec.drivers[0].nodeID: Required value, spec.drivers[0].allocatable.count: Invalid value: "
     "-1: must be greater than or equal to 0, spec.drivers[0]: Required value, spec.drivers[0]: "
     "Invalid value: \"\": name part must be non-empty, spec.drivers[0]: Invalid value: \"\": name "
     "part must consist of alphanumeric characters, '-', '_' or '.', and must start and end with "
     "an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for "
     "validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), spec.drivers[0]: Invalid value: "
     "\"a b\": name part must consist of alphanumeric characters, '-', '_' or '.', and must start "
     "and end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex "
     "used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'), spec.drivers[0]: "
     "Duplicate value: \"x\", spec.drivers[1].name: Duplicate value: \"a\"]"},
    {NODE, "{'spec':{'drivers':[{'name':'a.b','nodeID':'m'}]}}",
     "{'spec':{'drivers':[{'name':'a.b','nodeID':'n'}]}}",
     "CSINodeDriver: Invalid value: {\"name\":\"a.b\",\"nodeID\":\"m\",\"topologyKeys\":null}: "
     "field is immutable"},
    {ATTACH, "{'spec':{'attacher':'a.b','nodeName':'n','source':{'persistentVolumeName':'v'}}}",
     NULL, ""},
    {ATTACH, "{'spec':{'source':{}}}", NULL,
     "[spec.attacher: Required value, spec.source: Required value: must specify exactly one of "
     "inlineVolumeSpec and persistentVolumeName, spec.nodeName: Invalid value: \"\": a lowercase "
     "RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must "
     "start and end with an alphanumeric character (e.g. 'example.com', regex used for validation "
     "is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), spec.attacher: "
     "Invalid value: \"\": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric "
     "characters, '-' or '.', and must start and end with an alphanumeric character (e.g. "
     "'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')]"},
    {ATTACH, "{'spec':{'attacher':'a.b','nodeName':'n','source':{'persistentVolumeName':'w'}}}",
     "{'spec':{'attacher':'a.b','nodeName':'n','source':{'persistentVolumeName':'v'}}}",
     "spec: Invalid value: "
     "{\"attacher\":\"a.b\",\"source\":{\"persistentVolumeName\":\"w\"},\"nodeName\":\"n\"}: field "
     "is immutable"},
    {CAPACITY, "{'storageClassName':'a','capacity':'1Gi'}", NULL, ""},
    {CAPACITY, "{'capacity':'-1','maximumVolumeSize':'-1'}", NULL,
     "[storageClassName: Invalid value: \"\": a lowercase RFC 1123 subdomain must consist of lower "
     "case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric "
     "character (e.g. 'example.com', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'), capacity: Invalid "
     "value: \"-1\": must be greater than or equal to 0]"},
    {CAPACITY, "{'storageClassName':'b','nodeTopology':{}}", "{'storageClassName':'a'}",
     "[nodeTopology: Invalid value: {}: field is immutable, storageClassName: Invalid value: "
     "\"b\": field is immutable]"},
};

TEST(test_volumes)
{
    run(volumes, ARRAY_LEN(volumes));
    run(volume_changes, ARRAY_LEN(volume_changes));
}

TEST(test_claims)
{
    run(claims, ARRAY_LEN(claims));
    run(claim_changes, ARRAY_LEN(claim_changes));
}

TEST(test_storage)
{
    run(storage, ARRAY_LEN(storage));
}
