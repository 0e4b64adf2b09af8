/* Volumes of pods: each kind of source, and what is wrong with it. Texts are those of
 * Kubernetes 1.32. */

#include "kube_refused.h"

#define POD(more)      "{'spec':{'containers':[{'name':'c','image':'i'}]," more "}}"
#define VOLUME(source) POD("'volumes':[{'name':'v'," source "}]")

static const struct sample volumes[] = {
    {"v1/pods", VOLUME("'emptyDir':{'medium':'Memory','sizeLimit':'64Mi'}"), NULL, ""},
    {"v1/pods", VOLUME("'emptyDir':{'sizeLimit':'-1'}"), NULL,
     "spec.volumes[0].emptyDir.sizeLimit: Forbidden: SizeLimit field must be a valid resource "
     "quantity"},
    {"v1/pods", VOLUME("'hostPath':{'path':'/a/../b'}"), NULL,
     "spec.volumes[0].hostPath.path: Invalid value: \"/a/../b\": must not contain '..'"},
    {"v1/pods", VOLUME("'gitRepo':{'directory':'/x'}"), NULL,
     "[spec.volumes[0].gitRepo.repository: Required value, spec.volumes[0].gitRepo.directory: "
     "Invalid value: \"/x\": must be a relative path]"},
    {"v1/pods", VOLUME("'gitRepo':{'repository':'r','directory':'a/..'}"), NULL,
     "spec.volumes[0].gitRepo.directory: Invalid value: \"a/..\": must not contain '..'"},
    {"v1/pods", VOLUME("'gcePersistentDisk':{'partition':256}"), NULL,
     "[spec.volumes[0].persistentDisk.pdName: Required value, spec.volumes[0].persistentDisk."
     "partition: Invalid value: 256: must be between 1 and 255, inclusive]"},
    {"v1/pods", VOLUME("'awsElasticBlockStore':{'volumeID':'v','partition':-1}"), NULL,
     "spec.volumes[0].awsElasticBlockStore.partition: Invalid value: -1: must be between 1 and 255,"
     " inclusive"},
    {"v1/pods", VOLUME("'secret':{'secretName':'s','items':[{'key':'k','path':'../x','mode':-1}]}"),
     NULL,
     "[spec.volumes[0].secret.items[0].path: Invalid value: \"../x\": must not contain '..', spec."
     "volumes[0].secret.items[0].mode: Invalid value: -1: must be a number between 0 and 0777 "
     "(octal), both inclusive]"},
    {"v1/pods", VOLUME("'secret':{'secretName':'s','items':[{'path':'..x'}]}"), NULL,
     "[spec.volumes[0].secret.items[0].key: Required value, spec.volumes[0].secret.items[0].path: "
     "Invalid value: \"..x\": must not start with '..']"},
    {"v1/pods", VOLUME("'nfs':{}"), NULL,
     "[spec.volumes[0].nfs.server: Required value, spec.volumes[0].nfs.path: Required value, spec."
     "volumes[0].nfs.path: Invalid value: \"\": must be an absolute path]"},
    {"v1/pods", VOLUME("'iscsi':{'targetPortal':'t','iqn':'iqn.2026-01.com.example:disk','lun':0}"),
     NULL, ""},
    {"v1/pods", VOLUME("'iscsi':{'targetPortal':'t','iqn':'iqn.26-01.com.example:disk','lun':256}"),
     NULL,
     "[spec.volumes[0].iscsi.iqn: Invalid value: \"iqn.26-01.com.example:disk\": must be valid "
     "format, spec.volumes[0].iscsi.lun: Invalid value: 256: must be between 0 and 255, "
     "inclusive]"},
    {"v1/pods", VOLUME("'iscsi':{'iqn':'disk','lun':1,'chapAuthSession':true}"), NULL,
     "[spec.volumes[0].iscsi.targetPortal: Required value, spec.volumes[0].iscsi.iqn: Invalid "
     "value: \"disk\": must be valid format starting with iqn, eui, or naa, spec.volumes[0].iscsi."
     "secretRef: Required value]"},
    {"v1/pods",
     VOLUME("'iscsi':{'targetPortal':'t','iqn':'eui.0123456789abcdef','lun':1,"
            "'initiatorName':'naa.01'}"),
     NULL, "spec.volumes[0].iscsi.initiatorname: Invalid value: \"naa.01\": must be valid format"},
    {"v1/pods",
     VOLUME("'iscsi':{'targetPortal':'portal.of.a.name.that.is.far.too.long.for.the.directory.it."
            "gets:3260','iqn':'eui.0123456789abcdef','lun':1,"
            "'initiatorName':'eui.0123456789abcdef'}"),
     NULL,
     "spec.volumes[0].name: Invalid value: \"v\": Total length of <volume name>:<iscsi."
     "targetPortal> must be under 64 characters if iscsi.initiatorName is specified."},
    {"v1/pods", VOLUME("'glusterfs':{}"), NULL,
     "[spec.volumes[0].glusterfs.endpoints: Required value, spec.volumes[0].glusterfs.path: "
     "Required value]"},
    {"v1/pods", VOLUME("'flocker':{}"), NULL,
     "spec.volumes[0].flocker: Required value: one of datasetName and datasetUUID is required"},
    {"v1/pods", VOLUME("'flocker':{'datasetName':'a/b','datasetUUID':'u'}"), NULL,
     "[spec.volumes[0].flocker: Invalid value: \"resource\": datasetName and datasetUUID can not "
     "be specified simultaneously, spec.volumes[0].flocker.datasetName: Invalid value: \"a/b\": "
     "must not contain '/']"},
    {"v1/pods", VOLUME("'rbd':{'monitors':[]}"), NULL,
     "[spec.volumes[0].rbd.monitors: Required value, spec.volumes[0].rbd.image: Required value]"},
    {"v1/pods", VOLUME("'cinder':{'secretRef':{}}"), NULL,
     "[spec.volumes[0].cinder.volumeID: Required value, spec.volumes[0].cinder.secretRef.name: "
     "Required value]"},
    {"v1/pods", VOLUME("'cephfs':{'monitors':[]}"), NULL,
     "spec.volumes[0].cephfs.monitors: Required value"},
    {"v1/pods", VOLUME("'emptyDir':{},'cephfs':{'monitors':['m']}"), NULL,
     "spec.volumes[0].cephFS: Forbidden: may not specify more than 1 volume type"},
    {"v1/pods", VOLUME("'quobyte':{'volume':'v'}"), NULL,
     "spec.volumes[0].quobyte.registry: Required value: must be a host:port pair or multiple pairs "
     "separated by commas"},
    {"v1/pods", VOLUME("'quobyte':{'registry':'a:1,b','volume':'v'}"), NULL,
     "spec.volumes[0].quobyte.registry: Invalid value: \"a:1,b\": must be a host:port pair or "
     "multiple pairs separated by commas"},
    {"v1/pods", VOLUME("'quobyte':{'registry':'a:1,[::1]:2','volume':'v'}"), NULL, ""},
    {"v1/pods", VOLUME("'downwardAPI':{'items':[{'path':'/a'}]}"), NULL,
     "[spec.volumes[0].downwardAPI.path: Invalid value: \"/a\": must be a relative path, spec."
     "volumes[0].downwardAPI: Required value: one of fieldRef and resourceFieldRef is required]"},
    {"v1/pods",
     VOLUME("'downwardAPI':{'items':[{'path':'a','fieldRef':{'fieldPath':'metadata.labels'},"
            "'resourceFieldRef':{'resource':'limits.cpu'}}]}"),
     NULL,
     "spec.volumes[0].downwardAPI: Invalid value: \"resource\": fieldRef and resourceFieldRef can "
     "not be specified simultaneously"},
    {"v1/pods",
     VOLUME("'downwardAPI':{'items':[{'path':'a','fieldRef':{'fieldPath':'spec.nodeName'}}]}"),
     NULL,
     "spec.volumes[0].downwardAPI.fieldRef.fieldPath: Unsupported value: \"spec.nodeName\": "
     "supported values: \"metadata.annotations\", \"metadata.labels\", \"metadata.name\", "
     "\"metadata.namespace\", \"metadata.uid\""},
    {"v1/pods",
     VOLUME("'downwardAPI':{'items':[{'path':'a','resourceFieldRef':{'resource':'limits.cpu'}}]}"),
     NULL, "spec.volumes[0].downwardAPI.resourceFieldRef.containerName: Required value"},
    {"v1/pods", VOLUME("'fc':{}"), NULL,
     "spec.volumes[0].fc.targetWWNs: Required value: must specify either targetWWNs or wwids, but "
     "not both"},
    {"v1/pods", VOLUME("'fc':{'targetWWNs':['w'],'wwids':['i']}"), NULL,
     "[spec.volumes[0].fc.targetWWNs: Invalid value: []string{\"w\"}: targetWWNs and wwids can not "
     "be specified simultaneously, spec.volumes[0].fc.lun: Required value: lun is required if "
     "targetWWNs is specified]"},
    {"v1/pods",
     VOLUME(
         "'flexVolume':{'driver':'d','options':{'a.Kubernetes.io/b':'c','mykubernetes.io':'c'}}"),
     NULL,
     "spec.volumes[0].flexVolume.options[a.Kubernetes.io/b]: Invalid value: \"a.Kubernetes.io/b\": "
     "kubernetes.io and k8s.io namespaces are reserved"},
    {"v1/pods", VOLUME("'azureFile':{}"), NULL,
     "[spec.volumes[0].azureFile.secretName: Required value, spec.volumes[0].azureFile.shareName: "
     "Required value]"},
    {"v1/pods", VOLUME("'vsphereVolume':{}"), NULL,
     "spec.volumes[0].vsphereVolume.volumePath: Required value"},
    {"v1/pods", VOLUME("'photonPersistentDisk':{}"), NULL,
     "spec.volumes[0].photonPersistentDisk.pdID: Required value"},
    {"v1/pods", VOLUME("'portworxVolume':{}"), NULL,
     "spec.volumes[0].portworxVolume.volumeID: Required value"},
    {"v1/pods", VOLUME("'azureDisk':{'diskName':'d','diskURI':'u','cachingMode':'Some'}"), NULL,
     "[spec.volumes[0].azureDisk.cachingMode: Unsupported value: \"Some\": supported values: "
     "\"None\", \"ReadOnly\", \"ReadWrite\", spec.volumes[0].azureDisk.diskURI: Unsupported value: "
     "\"u\": supported values: \"https://{account-name}.blob.core.windows."
     "net/{container-name}/{disk-name}.vhd\"]"},
    {"v1/pods", VOLUME("'azureDisk':{'diskName':'d','diskURI':'https://a','kind':'Managed'}"), NULL,
     "spec.volumes[0].azureDisk.diskURI: Unsupported value: \"https://a\": supported values: "
     "\"/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft."
     "compute/disks/{disk-id}\""},
    {"v1/pods", VOLUME("'storageos':{'volumeName':'V','secretRef':{}}"), NULL,
     "[spec.volumes[0].storageos.volumeName: Invalid value: \"V\": a lowercase RFC 1123 label must "
     "consist of lower case alphanumeric characters or '-', and must start and end with an "
     "alphanumeric character (e.g. 'my-name',  or '123-abc', regex used for validation is "
     "'[a-z0-9]([-a-z0-9]*[a-z0-9])?'), spec.volumes[0].storageos.secretRef.name: Required value]"},
    {"v1/pods", VOLUME("'scaleIO':{'gateway':'g','secretRef':{}}"), NULL,
     "[spec.volumes[0].scaleIO.system: Required value, spec.volumes[0].scaleIO.volumeName: "
     "Required value]"},
    {"v1/pods", VOLUME("'csi':{'driver':'CSI.example.com','nodePublishSecretRef':{}}"), NULL,
     "spec.volumes[0].csi.nodePublishSecretRef.name: Required value"},
    {"v1/pods", VOLUME("'csi':{'driver':''}"), NULL,
     "[spec.volumes[0].csi.driver: Required value, spec.volumes[0].csi.driver: Invalid value: "
     "\"\": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' "
     "or '.', and must start and end with an alphanumeric character (e.g. 'example.com', regex "
     "used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')]"},
    {"v1/pods",
     VOLUME("'csi':{'driver':'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa'}"),
     NULL, "spec.volumes[0].csi.driver: Too long: may not be more than 63 bytes"},
    {"v1/pods", VOLUME("'image':{'reference':'r','pullPolicy':'Often'}"), NULL,
     "spec.volumes[0].image.pullPolicy: Unsupported value: \"Often\": supported values: \"Always\","
     " \"IfNotPresent\", \"Never\""},
    {"v1/pods", VOLUME("'image':{}"), NULL, "spec.volumes[0].image.reference: Required value"},
    {"v1/pods", VOLUME("'ephemeral':{}"), NULL,
     "spec.volumes[0].ephemeral.volumeClaimTemplate: Required value"},
    {"v1/pods",
     VOLUME(
         "'ephemeral':{'volumeClaimTemplate':{'metadata':{'name':'n'},"
         "'spec':{'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}}}}"),
     NULL, "spec.volumes[0].ephemeral.volumeClaimTemplate.metadata.name: Forbidden: cannot be set"},
    {"v1/pods",
     VOLUME("'projected':{'sources':[{'secret':{'items':[{'key':'a','path':'p'}]}},"
            "{'configMap':{'name':'m','items':[{'key':'a','path':'p'}]}}]}"),
     NULL,
     "[spec.volumes[0].projected.sources[0].secret.name: Required value, spec.volumes[0]."
     "projected: Invalid value: \"m\": conflicting duplicate paths]"},
    {"v1/pods",
     VOLUME("'projected':{'sources':[{'serviceAccountToken':{'path':'t','expirationSeconds':5}}]}"),
     NULL,
     "[spec.volumes[0].projected.sources[0].serviceAccountToken.expirationSeconds: Invalid value: "
     "5: may not specify a duration less than 10 minutes, spec.volumes[0].projected.sources[0]."
     "serviceAccountToken: Forbidden: must not be specified when serviceAccountName is not set]"},
    {"v1/pods",
     VOLUME("'projected':{'sources':[{'secret':{'name':'s'},'configMap':{'name':'m'}}],"
            "'defaultMode':512}"),
     NULL,
     "[spec.volumes[0].projected.defaultMode: Invalid value: 512: must be a number between 0 and "
     "0777 (octal), both inclusive, spec.volumes[0].projected.sources[0]: Forbidden: may not "
     "specify more than 1 volume type per source]"},
    {"v1/pods", VOLUME("'projected':{'sources':[{'downwardAPI':{'items':[{'path':'a'}]}}]}"), NULL,
     "spec.volumes[0].projected.sources[0].downwardAPI: Required value: one of fieldRef and "
     "resourceFieldRef is required"},
    {"v1/pods",
     VOLUME("'projected':{'sources':[{'clusterTrustBundle':{'path':'p'}},"
            "{'clusterTrustBundle':{'name':'n','signerName':'s','path':'p'}}]}"),
     NULL,
     "[spec.volumes[0].projected.sources[0].clusterTrustBundle: Required value: either name or "
     "signerName must be specified, spec.volumes[0].projected.sources[1].clusterTrustBundle: "
     "Invalid value: {\"name\":\"n\",\"signerName\":\"s\",\"path\":\"p\"}: only one of name and "
     "signerName may be used, spec.volumes[0].projected: Invalid value: \"p\": conflicting "
     "duplicate paths]"},
    {"v1/pods",
     POD("'volumes':[{'name':'v','nfs':{}}],'initContainers':[{'name':'d','image':'i',"
         "'volumeMounts':[{'name':'v','mountPath':'/v'}]}]"),
     NULL,
     "[spec.volumes[0].nfs.server: Required value, spec.volumes[0].nfs.path: Required value, spec."
     "volumes[0].nfs.path: Invalid value: \"\": must be an absolute path, spec.initContainers[0]."
     "volumeMounts[0].name: Not found: \"v\"]"},
    {"v1/pods",
     "{'metadata':{'name':'p'},'spec':{'containers':[{'name':'c','image':'i'}],"
     "'volumes':[{'name':'v','ephemeral':{'volumeClaimTemplate':{'spec':{'accessModes':['ReadWriteO"
     "nce'],'resources':{'requests':{'storage':'1Gi'}}}}}},{'name':'w',"
     "'persistentVolumeClaim':{'claimName':'p-v'}}]}}",
     NULL,
     "spec.volumes[1].persistentVolumeClaim.claimName: Invalid value: \"p-v\": must not reference "
     "a PVC that gets created for an ephemeral volume"},
};

TEST(test_volumes)
{
    run(volumes, ARRAY_LEN(volumes));
}
