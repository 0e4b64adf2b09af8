/* Admission, plugin by plugin: what requests get, and why they are refused. */
#include "kube_admit.h"

#include "kube/access/admission/config.h"

#define ACCOUNTS                                                                                   \
    {"v1/namespaces", "default", "{'metadata':{'name':'default'},'status':{'phase':'Active'}}"},   \
    {                                                                                              \
        "v1/serviceaccounts", "default/default",                                                   \
            "{'metadata':{'name':'default','namespace':'default'}}"                                \
    }

/* A pod of one container and this specification besides. */
#define POD(spec)                                                                                  \
    "{'metadata':{'name':'p'},'spec':{'containers':[{'name':'c','image':'i'}]" spec "}}"
#define FORBIDDEN "pods 'p' is forbidden: "

/* --- namespaces ------------------------------------------------------------------------------- */

static void test_namespaces(void **state)
{
    static const struct thing missing[] = {
        {"v1/namespaces", "other", "{'metadata':{'name':'other'},'status':{'phase':'Active'}}"}};
    static const struct thing ending[] = {
        {"v1/namespaces", "default",
         "{'metadata':{'name':'default'},'status':{'phase':'Terminating'}}"}};
    static const struct request in_missing[] = {
        {"v1/configmaps", "{'metadata':{'name':'a'}}", NULL, NULL, "namespaces 'default' not found",
         NULL},
        {"v1/configmaps", "{'metadata':{'name':'a'},'data':{'a':'b'}}", "{'metadata':{'name':'a'}}",
         "data", "{'a':'b'}", NULL},
        {"v1/configmaps", NULL, "{'metadata':{'name':'a'}}", "", "", NULL},
        {"v1/namespaces", "{'metadata':{'name':'a'}}", NULL, "metadata.name", "'a'", NULL},
    };
    static const struct request in_ending[] = {
        {"v1/configmaps", "{'metadata':{'name':'a'}}", NULL, NULL,
         "configmaps 'a' is forbidden: unable to create new content in namespace default because "
         "it "
         "is being terminated",
         NULL},
        {"v1/configmaps", "{'metadata':{'generateName':'a-'}}", NULL, NULL,
         "configmaps 'a-' is forbidden: unable to create new content in namespace default because "
         "it is being terminated",
         NULL},
        {"v1/configmaps", NULL, "{'metadata':{'name':'a'}}", "", "", NULL},
        {"v1/namespaces", NULL, "{'metadata':{'name':'default'}}", NULL,
         "namespaces 'default' is forbidden: this namespace may not be deleted", NULL},
        {"v1/namespaces", NULL, "{'metadata':{'name':'kube-system'}}", NULL,
         "namespaces 'kube-system' is forbidden: this namespace may not be deleted", NULL},
        {"v1/namespaces", NULL, "{'metadata':{'name':'kube-public'}}", NULL,
         "namespaces 'kube-public' is forbidden: this namespace may not be deleted", NULL},
        {"v1/namespaces", NULL, "{'metadata':{'name':'kube-node-lease'}}", "", "", NULL},
    };

    (void)state;
    admit_all(missing, ARRAY_LEN(missing), in_missing, ARRAY_LEN(in_missing));
    admit_all(ending, ARRAY_LEN(ending), in_ending, ARRAY_LEN(in_ending));
}

/* --- service accounts ------------------------------------------------------------------------- */

#define MOUNT                                                                                      \
    "{'name':'kube-api-access-xxxxx','readOnly':true,'mountPath':"                                 \
    "'/var/run/secrets/kubernetes.io/serviceaccount'}"
#define VOLUME                                                                                     \
    "{'name':'kube-api-access-xxxxx','projected':{'sources':[{'serviceAccountToken':{"             \
    "'expirationSeconds':3607,'path':'token'}},{'configMap':{'name':'kube-root-ca.crt','items':["  \
    "{'key':'ca.crt','path':'ca.crt'}]}},{'downwardAPI':{'items':[{'path':'namespace','fieldRef':" \
    "{'apiVersion':'v1','fieldPath':'metadata.namespace'}}]}}],'defaultMode':420}}"
#define MIRROR "{'metadata':{'name':'p','annotations':{'kubernetes.io/config.mirror':'1'}},'spec':{"
#define BOX    "'containers':[{'name':'c','image':'i'"

static void test_service_accounts(void **state)
{
    static const struct thing things[] = {
        ACCOUNTS,
        {"v1/serviceaccounts", "default/quiet",
         "{'metadata':{'name':'quiet'},'automountServiceAccountToken':false,"
         "'imagePullSecrets':[{'name':'registry'}]}"},
        {"v1/serviceaccounts", "default/strict",
         "{'metadata':{'name':'strict','annotations':{'kubernetes.io/enforce-mountable-secrets':"
         "'true'}},'secrets':[{'name':'mine'}],'imagePullSecrets':[{'name':'registry'}]}"},
    };
    static const struct request requests[] = {
        {"v1/pods", POD(""), NULL, "spec.serviceAccountName", "'default'", NULL},
        {"v1/pods", POD(""), NULL, "spec.serviceAccount", "'default'", NULL},
        {"v1/pods", POD(""), NULL, "spec.volumes", "[" VOLUME "]", NULL},
        {"v1/pods", POD(""), NULL, "spec.containers.0.volumeMounts", "[" MOUNT "]", NULL},
        {"v1/pods", POD(",'initContainers':[{'name':'d','image':'i'}]"), NULL,
         "spec.initContainers.0.volumeMounts", "[" MOUNT "]", NULL},
        {"v1/pods", POD(",'volumes':[{'name':'v','emptyDir':{}}]"), NULL, "spec.volumes",
         "[{'name':'v','emptyDir':{}}," VOLUME "]", NULL},
        {"v1/pods",
         "{'metadata':{'name':'p'},'spec':{" BOX ",'volumeMounts':[{'name':'v','mountPath':"
         "'/var/run/secrets/kubernetes.io/serviceaccount'}]}],'volumes':[{'name':'v','emptyDir':{}"
         "}]}}",
         NULL, "spec.volumes", "[{'name':'v','emptyDir':{}}]", NULL},
        {"v1/pods", POD(",'automountServiceAccountToken':false"), NULL, "spec.volumes", "", NULL},
        {"v1/pods", POD(",'serviceAccountName':'quiet'"), NULL, "spec.volumes", "", NULL},
        {"v1/pods", POD(",'serviceAccountName':'quiet','automountServiceAccountToken':true"), NULL,
         "spec.volumes", "[" VOLUME "]", NULL},
        {"v1/pods", POD(",'serviceAccountName':'quiet'"), NULL, "spec.imagePullSecrets",
         "[{'name':'registry'}]", NULL},
        {"v1/pods", POD(",'serviceAccountName':'quiet','imagePullSecrets':[{'name':'own'}]"), NULL,
         "spec.imagePullSecrets", "[{'name':'own'}]", NULL},
        {"v1/pods", POD(",'serviceAccountName':'nope'"), NULL, NULL,
         FORBIDDEN "error looking up service account default/nope: serviceaccount 'nope' not found",
         NULL},
        {"v1/pods",
         POD(",'serviceAccountName':'strict','volumes':[{'name':'v','secret':{"
             "'secretName':'mine'}}]"),
         NULL, "spec.serviceAccountName", "'strict'", NULL},
        {"v1/pods",
         POD(",'serviceAccountName':'strict','volumes':[{'name':'v','secret':{"
             "'secretName':'other'}}]"),
         NULL, NULL,
         FORBIDDEN "volume with secret.secretName='other' is not allowed because service account "
                   "strict does not reference that secret",
         NULL},
        {"v1/pods",
         "{'metadata':{'name':'p'},'spec':{'serviceAccountName':'strict'," BOX
         ",'env':[{'name':'E','valueFrom':{'secretKeyRef':{'name':'other','key':'k'}}}]}]}}",
         NULL, NULL,
         FORBIDDEN "container c with envVar E referencing secret.secretName='other' is not allowed "
                   "because service account strict does not reference that secret",
         NULL},
        {"v1/pods",
         "{'metadata':{'name':'p'},'spec':{'serviceAccountName':'strict'," BOX
         ",'envFrom':[{'secretRef':{'name':'other'}}]}]}}",
         NULL, NULL,
         FORBIDDEN "container c with envFrom referencing secret.secretName='other' is not allowed "
                   "because service account strict does not reference that secret",
         NULL},
        {"v1/pods", POD(",'serviceAccountName':'strict','imagePullSecrets':[{'name':'own'}]"), NULL,
         NULL,
         FORBIDDEN "imagePullSecrets[0].name='own' is not allowed because service account strict "
                   "does not reference that imagePullSecret",
         NULL},
        {"v1/pods", MIRROR BOX "}]}}", NULL, "spec.serviceAccountName", "", NULL},
        {"v1/pods", MIRROR BOX "}]}}", NULL, "spec.volumes", "", NULL},
        {"v1/pods", MIRROR "'serviceAccountName':'default'," BOX "}]}}", NULL, NULL,
         FORBIDDEN "a mirror pod may not reference service accounts", NULL},
        {"v1/pods", MIRROR BOX "}],'volumes':[{'name':'v','secret':{'secretName':'s'}}]}}", NULL,
         NULL, FORBIDDEN "a mirror pod may not reference secrets", NULL},
        {"v1/pods",
         MIRROR BOX "}],'volumes':[{'name':'v','projected':{'sources':[{'serviceAccountToken':{"
                    "'path':'t'}}]}}]}}",
         NULL, NULL, FORBIDDEN "a mirror pod may not use ServiceAccountToken volume projections",
         NULL},
    };
    static const struct thing no_account[] = {
        {"v1/namespaces", "default", "{'metadata':{'name':'default'}}"}};
    static const struct request too_early[] = {
        {"v1/pods", POD(""), NULL, NULL,
         FORBIDDEN "error looking up service account default/default: serviceaccount 'default' not "
                   "found",
         NULL},
    };

    (void)state;
    admit_all(things, ARRAY_LEN(things), requests, ARRAY_LEN(requests));
    admit_all(no_account, ARRAY_LEN(no_account), too_early, ARRAY_LEN(too_early));
}

/* --- priority --------------------------------------------------------------------------------- */

static void test_priority(void **state)
{
    static const struct thing things[] = {
        ACCOUNTS,
        {"scheduling.k8s.io/v1/priorityclasses", "high",
         "{'metadata':{'name':'high'},'value':1000}"},
        {"scheduling.k8s.io/v1/priorityclasses", "polite",
         "{'metadata':{'name':'polite'},'value':-5,'preemptionPolicy':'Never'}"},
    };
    static const struct thing with_default[] = {
        ACCOUNTS,
        {"scheduling.k8s.io/v1/priorityclasses", "a",
         "{'metadata':{'name':'a'},'value':7,'globalDefault':true}"},
        {"scheduling.k8s.io/v1/priorityclasses", "b",
         "{'metadata':{'name':'b'},'value':6,'globalDefault':true}"},
    };
    static const struct request requests[] = {
        {"v1/pods", POD(""), NULL, "spec.priority", "0", NULL},
        {"v1/pods", POD(""), NULL, "spec.preemptionPolicy", "'PreemptLowerPriority'", NULL},
        {"v1/pods", POD(""), NULL, "spec.priorityClassName", "", NULL},
        {"v1/pods", POD(",'priorityClassName':'high'"), NULL, "spec.priority", "1000", NULL},
        {"v1/pods", POD(",'priorityClassName':'high','priority':1000"), NULL, "spec.priority",
         "1000", NULL},
        {"v1/pods", POD(",'priorityClassName':'polite'"), NULL, "spec.priority", "-5", NULL},
        {"v1/pods", POD(",'priorityClassName':'polite'"), NULL, "spec.preemptionPolicy", "'Never'",
         NULL},
        {"v1/pods", POD(",'priorityClassName':'nope'"), NULL, NULL,
         FORBIDDEN "no PriorityClass with name nope was found", NULL},
        {"v1/pods", POD(",'priority':5"), NULL, NULL,
         FORBIDDEN "the integer value of priority (5) must not be provided in pod spec; priority "
                   "admission controller computed 0 from the given PriorityClass name",
         NULL},
        {"v1/pods", POD(",'priorityClassName':'polite','preemptionPolicy':'PreemptLowerPriority'"),
         NULL, NULL,
         FORBIDDEN "the string value of PreemptionPolicy (PreemptLowerPriority) must not be "
                   "provided in pod spec; priority admission controller computed Never from the "
                   "given PriorityClass name",
         NULL},
        {"v1/pods", POD(""), POD(",'priority':9,'preemptionPolicy':'Never'"), "spec.priority", "9",
         NULL},
        {"v1/pods", POD(""), POD(",'priority':9,'preemptionPolicy':'Never'"),
         "spec.preemptionPolicy", "'Never'", NULL},
        {"scheduling.k8s.io/v1/priorityclasses",
         "{'metadata':{'name':'c'},'value':1,'globalDefault':true}", NULL, "globalDefault", "true",
         NULL},
        {"scheduling.k8s.io/v1/priorityclasses", NULL,
         "{'metadata':{'name':'system-node-critical'},'value':2000001000}", NULL,
         "priorityclasses.scheduling.k8s.io 'system-node-critical' is forbidden: this is a system "
         "priority class and cannot be deleted",
         NULL},
        {"scheduling.k8s.io/v1/priorityclasses", NULL,
         "{'metadata':{'name':'system-cluster-critical'},'value':2000000000}", NULL,
         "priorityclasses.scheduling.k8s.io 'system-cluster-critical' is forbidden: this is a "
         "system priority class and cannot be deleted",
         NULL},
        {"scheduling.k8s.io/v1/priorityclasses", NULL, "{'metadata':{'name':'high'},'value':1000}",
         "", "", NULL},
    };
    static const struct request defaulted[] = {
        {"v1/pods", POD(""), NULL, "spec.priority", "6", NULL},
        {"v1/pods", POD(""), NULL, "spec.priorityClassName", "'b'", NULL},
        {"scheduling.k8s.io/v1/priorityclasses",
         "{'metadata':{'name':'c'},'value':1,'globalDefault':true}", NULL, NULL,
         "priorityclasses.scheduling.k8s.io 'c' is forbidden: PriorityClass b is already marked as "
         "default. Only one default can exist",
         NULL},
        {"scheduling.k8s.io/v1/priorityclasses",
         "{'metadata':{'name':'b'},'value':6,'globalDefault':true,'description':'x'}",
         "{'metadata':{'name':'b'},'value':6,'globalDefault':true}", "description", "'x'", NULL},
    };

    (void)state;
    admit_all(things, ARRAY_LEN(things), requests, ARRAY_LEN(requests));
    admit_all(with_default, ARRAY_LEN(with_default), defaulted, ARRAY_LEN(defaulted));
}

/* --- tolerations, runtime classes ------------------------------------------------------------- */

#define NOT_READY                                                                                  \
    "{'key':'node.kubernetes.io/not-ready','operator':'Exists','effect':'NoExecute',"              \
    "'tolerationSeconds':300}"
#define UNREACHABLE                                                                                \
    "{'key':'node.kubernetes.io/unreachable','operator':'Exists','effect':'NoExecute',"            \
    "'tolerationSeconds':300}"

static void test_tolerations(void **state)
{
    static const struct thing things[] = {ACCOUNTS};
    static const struct request requests[] = {
        {"v1/pods", POD(""), NULL, "spec.tolerations", "[" NOT_READY "," UNREACHABLE "]", NULL},
        {"v1/pods", POD(",'tolerations':[{'key':'a','operator':'Exists'}]"), NULL,
         "spec.tolerations", "[{'key':'a','operator':'Exists'}," NOT_READY "," UNREACHABLE "]",
         NULL},
        {"v1/pods",
         POD(",'tolerations':[{'key':'node.kubernetes.io/not-ready','operator':'Exists','effect':"
             "'NoExecute','tolerationSeconds':5}]"),
         NULL, "spec.tolerations",
         "[{'key':'node.kubernetes.io/not-ready','operator':'Exists','effect':'NoExecute',"
         "'tolerationSeconds':5}," UNREACHABLE "]",
         NULL},
        {"v1/pods",
         POD(",'tolerations':[{'key':'node.kubernetes.io/not-ready','operator':'Exists','effect':"
             "'NoSchedule'}]"),
         NULL, "spec.tolerations.1", NOT_READY, NULL},
        {"v1/pods", POD(",'tolerations':[{'operator':'Exists'}]"), NULL, "spec.tolerations",
         "[{'operator':'Exists'}]", NULL},
        {"apps/v1/deployments", "{'metadata':{'name':'d'},'spec':{}}", NULL, "spec.tolerations", "",
         NULL},
    };

    (void)state;
    admit_all(things, ARRAY_LEN(things), requests, ARRAY_LEN(requests));
}

static void test_runtime_classes(void **state)
{
    static const struct thing things[] = {
        ACCOUNTS,
        {"node.k8s.io/v1/runtimeclasses", "plain", "{'metadata':{'name':'plain'},'handler':'p'}"},
        {"node.k8s.io/v1/runtimeclasses", "vm",
         "{'metadata':{'name':'vm'},'handler':'v','overhead':{'podFixed':{'memory':'64Mi'}},"
         "'scheduling':{'nodeSelector':{'vm':'yes'},'tolerations':[{'key':'vm','operator':"
         "'Exists'}]}}"},
    };
    static const struct request requests[] = {
        {"v1/pods", POD(",'runtimeClassName':'plain'"), NULL, "spec.overhead", "", NULL},
        {"v1/pods", POD(",'runtimeClassName':'vm'"), NULL, "spec.overhead", "{'memory':'64Mi'}",
         NULL},
        {"v1/pods", POD(",'runtimeClassName':'vm','nodeSelector':{'a':'b'}"), NULL,
         "spec.nodeSelector", "{'a':'b','vm':'yes'}", NULL},
        {"v1/pods", POD(",'runtimeClassName':'vm','nodeSelector':{'vm':'no'}"), NULL, NULL,
         FORBIDDEN "conflict: runtimeClass.scheduling.nodeSelector[vm] = yes; "
                   "pod.spec.nodeSelector[vm] = no",
         NULL},
        {"v1/pods", POD(",'runtimeClassName':'vm','tolerations':[{'operator':'Exists'}]"), NULL,
         "spec.tolerations.1", "{'key':'vm','operator':'Exists'}", NULL},
        {"v1/pods", POD(",'runtimeClassName':'vm','overhead':{'memory':'65536Ki'}"), NULL,
         "spec.overhead", "{'memory':'64Mi'}", NULL},
        {"v1/pods", POD(",'runtimeClassName':'vm','overhead':{'memory':'1Mi'}"), NULL, NULL,
         FORBIDDEN "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead",
         NULL},
        {"v1/pods", POD(",'overhead':{'memory':'1Mi'}"), NULL, NULL,
         FORBIDDEN "pod rejected: Pod Overhead set without corresponding RuntimeClass defined "
                   "Overhead",
         NULL},
        {"v1/pods", POD(",'runtimeClassName':'nope'"), NULL, NULL,
         FORBIDDEN "pod rejected: RuntimeClass 'nope' not found", NULL},
    };

    (void)state;
    admit_all(things, ARRAY_LEN(things), requests, ARRAY_LEN(requests));
}

/* --- storage, ingresses ----------------------------------------------------------------------- */

#define CLAIM(more, size, status)                                                                  \
    "{'metadata':{'name':'c'},'spec':{'accessModes':['ReadWriteOnce'],'resources':{'requests':{"   \
    "'storage':'" size "'}}" more "}" status "}"
#define BOUND     ",'status':{'phase':'Bound'}"
#define YES(kind) "'annotations':{'" kind ".kubernetes.io/is-default-class':'true'}"

static void test_storage(void **state)
{
    static const struct thing things[] = {
        {"v1/namespaces", "default", "{'metadata':{'name':'default'}}"},
        {"storage.k8s.io/v1/storageclasses", "old",
         "{'metadata':{'name':'old','creationTimestamp':'2020-01-01T00:00:00Z'," YES(
             "storageclass") "},'provisioner':'p'}"},
        {"storage.k8s.io/v1/storageclasses", "new",
         "{'metadata':{'name':'new','creationTimestamp':'2021-01-01T00:00:00Z'," YES(
             "storageclass") "},'provisioner':'p','allowVolumeExpansion':true}"},
        {"storage.k8s.io/v1/storageclasses", "newest",
         "{'metadata':{'name':'newest','creationTimestamp':'2022-01-01T00:00:00Z'},"
         "'provisioner':'p'}"},
        {"networking.k8s.io/v1/ingressclasses", "front",
         "{'metadata':{'name':'front'," YES("ingressclass") "}}"},
    };
    static const struct request requests[] = {
        {"v1/persistentvolumeclaims", CLAIM("", "1Gi", ""), NULL, "spec.storageClassName", "'new'",
         NULL},
        {"v1/persistentvolumeclaims", CLAIM(",'storageClassName':''", "1Gi", ""), NULL,
         "spec.storageClassName", "''", NULL},
        {"v1/persistentvolumeclaims", CLAIM(",'storageClassName':'old'", "1Gi", ""), NULL,
         "spec.storageClassName", "'old'", NULL},
        {"v1/persistentvolumeclaims", CLAIM("", "1Gi", ""), NULL, "metadata.finalizers",
         "['kubernetes.io/pvc-protection']", NULL},
        {"v1/persistentvolumes",
         "{'metadata':{'name':'v'},'spec':{'capacity':{'storage':'1Gi'},'accessModes':["
         "'ReadWriteOnce'],'hostPath':{'path':'/x'}}}",
         NULL, "metadata.finalizers", "['kubernetes.io/pv-protection']", NULL},
        {"v1/persistentvolumeclaims", CLAIM(",'storageClassName':'new'", "2Gi", BOUND),
         CLAIM(",'storageClassName':'new'", "1Gi", BOUND), "spec.resources.requests.storage",
         "'2Gi'", NULL},
        {"v1/persistentvolumeclaims", CLAIM(",'storageClassName':'old'", "2Gi", BOUND),
         CLAIM(",'storageClassName':'old'", "1Gi", BOUND), NULL,
         "persistentvolumeclaims 'c' is forbidden: only dynamically provisioned pvc can be resized "
         "and the storageclass that provisions the pvc must support resize",
         NULL},
        {"v1/persistentvolumeclaims", CLAIM(",'storageClassName':'new'", "2Gi", ""),
         CLAIM(",'storageClassName':'new'", "1Gi", ""), NULL,
         "persistentvolumeclaims 'c' is forbidden: Only bound persistent volume claims can be "
         "expanded",
         NULL},
        {"networking.k8s.io/v1/ingresses", "{'metadata':{'name':'i'},'spec':{}}", NULL,
         "spec.ingressClassName", "'front'", NULL},
        {"networking.k8s.io/v1/ingresses",
         "{'metadata':{'name':'i','annotations':{'kubernetes.io/ingress.class':'x'}},'spec':{}}",
         NULL, "spec.ingressClassName", "", NULL},
    };

    (void)state;
    admit_all(things, ARRAY_LEN(things), requests, ARRAY_LEN(requests));
}

/* --- nodes ------------------------------------------------------------------------------------ */

#define NODE "system:node:n1"
#define OWNED(name, uid, more)                                                                     \
    "{'metadata':{'name':'p','annotations':{'kubernetes.io/config.mirror':'1'},'ownerReferences':" \
    "[{'apiVersion':'v1','kind':'Node','name':'" name "','uid':'" uid "'" more                     \
    "}]},'spec':{'nodeName':'n1'," BOX "}]"
#define CONTROLS ",'controller':true"
#define LEASE    "{'metadata':{'name':'n1'}}"

static void test_nodes(void **state)
{
    static const struct thing things[] = {
        ACCOUNTS,
        {"v1/nodes", "n1", "{'metadata':{'name':'n1','uid':'u1'}}"},
    };
    static const struct request requests[] = {
        {"v1/nodes", "{'metadata':{'name':'n2'}}", NULL, "spec.taints",
         "[{'key':'node.kubernetes.io/not-ready','effect':'NoSchedule'}]", NULL},
        {"v1/nodes",
         "{'metadata':{'name':'n2'},'spec':{'taints':[{'key':'node.kubernetes.io/not-ready',"
         "'effect':'NoSchedule'}]}}",
         NULL, "spec.taints", "[{'key':'node.kubernetes.io/not-ready','effect':'NoSchedule'}]",
         NULL},
        {"v1/nodes", "{'metadata':{'name':'n1'}}", NULL, "metadata.name", "'n1'", NODE},
        {"v1/nodes", "{'metadata':{'name':'n2'}}", NULL, NULL,
         "nodes 'n2' is forbidden: node 'n1' is not allowed to modify node 'n2'", NODE},
        {"v1/nodes", "{'metadata':{'name':'n1'}}", NULL, NULL,
         "nodes 'n1' is forbidden: could not determine node from user 'eve'", "eve"},
        {"v1/nodes", "{'metadata':{'name':'n1','labels':{'kubernetes.io/hostname':'n1','a':'b'}}}",
         NULL, "metadata.labels.a", "'b'", NODE},
        {"v1/nodes", "{'metadata':{'name':'n1','labels':{'node-restriction.kubernetes.io/x':''}}}",
         NULL, NULL,
         "nodes 'n1' is forbidden: node 'n1' is not allowed to set the following labels: "
         "node-restriction.kubernetes.io/x",
         NODE},
        {"v1/nodes", "{'metadata':{'name':'n1','labels':{'node-role.kubernetes.io/master':''}}}",
         "{'metadata':{'name':'n1'}}", NULL,
         "nodes 'n1' is forbidden: is not allowed to modify labels: node-role.kubernetes.io/master",
         NODE},
        {"v1/nodes", "{'metadata':{'name':'n1'}}",
         "{'metadata':{'name':'n1','labels':{'node-role.kubernetes.io/master':''}}}", NULL,
         "nodes 'n1' is forbidden: is not allowed to modify labels: node-role.kubernetes.io/master",
         NODE},
        {"v1/nodes", "{'metadata':{'name':'n1'}}",
         "{'metadata':{'name':'n1'},'spec':{'taints':[{'key':'a','effect':'NoExecute'}]}}", NULL,
         "nodes 'n1' is forbidden: node 'n1' is not allowed to modify taints", NODE},
        {"v1/pods", OWNED("n1", "u1", CONTROLS) "}}", NULL, "spec.nodeName", "'n1'", NODE},
        {"v1/pods", MIRROR "'nodeName':'n2'," BOX "}]}}", NULL, NULL,
         FORBIDDEN "node 'n1' can only create pods with spec.nodeName set to itself", NODE},
        {"v1/pods", MIRROR "'nodeName':'n1'," BOX "}]}}", NULL, NULL,
         FORBIDDEN "node 'n1' can only create pods with an owner reference set to itself", NODE},
        {"v1/pods", OWNED("n1", "u1", "") "}}", NULL, NULL,
         FORBIDDEN "node 'n1' can only create pods with a controller owner reference set to itself",
         NODE},
        {"v1/pods", OWNED("n1", "u2", CONTROLS) "}}", NULL, NULL,
         FORBIDDEN "node n1 UID mismatch: expected u2 got u1", NODE},
        {"v1/pods",
         OWNED("n1", "u1", CONTROLS) ",'volumes':[{'name':'v','configMap':{'name':'m'}}]}}", NULL,
         NULL, FORBIDDEN "node 'n1' can not create pods that reference configmaps", NODE},
        {"v1/pods",
         OWNED("n1", "u1", CONTROLS) ",'volumes':[{'name':'v','persistentVolumeClaim':{"
                                     "'claimName':'m'}}]}}",
         NULL, NULL,
         FORBIDDEN "node 'n1' can not create pods that reference persistentvolumeclaims", NODE},
        {"v1/pods", POD(""), NULL, NULL,
         FORBIDDEN "pod does not have 'kubernetes.io/config.mirror' annotation, node 'n1' can only "
                   "create mirror pods",
         NODE},
        {"v1/pods", NULL, POD(",'nodeName':'n1'"), "", "", NODE},
        {"v1/pods", NULL, POD(",'nodeName':'n2'"), NULL,
         FORBIDDEN "node 'n1' can only delete pods with spec.nodeName set to itself", NODE},
        {"v1/pods", POD(""), POD(""), NULL,
         FORBIDDEN
         "unexpected operation 'UPDATE', node 'n1' can only create and delete mirror pods",
         NODE},
        {"coordination.k8s.io/v1/leases", LEASE, NULL, NULL,
         "leases.coordination.k8s.io 'n1' is forbidden: can only access leases in the "
         "'kube-node-lease' system namespace",
         NODE},
        {"storage.k8s.io/v1/csinodes", "{'metadata':{'name':'n2'},'spec':{'drivers':[]}}", NULL,
         NULL,
         "csinodes.storage.k8s.io 'n2' is forbidden: can only access CSINode with the same name as "
         "the requesting node",
         NODE},
        {"v1/persistentvolumeclaims", CLAIM("", "1Gi", ""), NULL, NULL,
         "persistentvolumeclaims 'c' is forbidden: may only update PVC status", NODE},
    };

    (void)state;
    admit_all(things, ARRAY_LEN(things), requests, ARRAY_LEN(requests));
}

/* --- pod security ----------------------------------------------------------------------------- */

#define LEVEL(mode, level) "'pod-security.kubernetes.io/" mode "':'" level "'"
#define NAMESPACE(labels)                                                                          \
    {                                                                                              \
        "v1/namespaces", "default", "{'metadata':{'name':'default','labels':{" labels "}}}"        \
    }
#define SAFE                                                                                       \
    "'securityContext':{'allowPrivilegeEscalation':false,'runAsNonRoot':true,'capabilities':{"     \
    "'drop':['ALL']},'seccompProfile':{'type':'RuntimeDefault'}}"
#define WITH(context) "{'metadata':{'name':'p'},'spec':{" BOX ",'securityContext':{" context "}}]}}"

static void test_pod_security(void **state)
{
    static const struct thing baseline[] = {
        NAMESPACE(LEVEL("enforce", "baseline")),
        {"v1/serviceaccounts", "default/default", "{'metadata':{'name':'default'}}"}};
    static const struct thing restricted[] = {
        NAMESPACE(LEVEL("enforce", "restricted") "," LEVEL("enforce-version", "v1.32")),
        {"v1/serviceaccounts", "default/default", "{'metadata':{'name':'default'}}"}};
    static const struct request loose[] = {
        {"v1/pods", POD(""), NULL, "metadata.name", "'p'", NULL},
        {"v1/pods", WITH("'privileged':true"), NULL, NULL,
         FORBIDDEN "violates PodSecurity 'baseline:latest': privileged (container 'c' must not set "
                   "securityContext.privileged=true)",
         NULL},
        {"v1/pods", POD(",'hostNetwork':true,'hostPID':true"), NULL, NULL,
         FORBIDDEN "violates PodSecurity 'baseline:latest': host namespaces (hostNetwork=true, "
                   "hostPID=true)",
         NULL},
        {"v1/pods",
         "{'metadata':{'name':'p'},'spec':{" BOX ",'ports':[{'containerPort':1,'hostPort':80}]}],"
         "'volumes':[{'name':'v','hostPath':{'path':'/'}}]}}",
         NULL, NULL,
         FORBIDDEN
         "violates PodSecurity 'baseline:latest': hostPath volumes (volume 'v'), hostPort "
         "(container 'c' uses hostPort 80)",
         NULL},
        {"v1/pods", WITH("'capabilities':{'add':['SYS_ADMIN','CHOWN']}"), NULL, NULL,
         FORBIDDEN
         "violates PodSecurity 'baseline:latest': non-default capabilities (container 'c' "
         "must not include 'SYS_ADMIN' in securityContext.capabilities.add)",
         NULL},
        {"v1/pods", WITH("'seccompProfile':{'type':'Unconfined'}"), NULL, NULL,
         FORBIDDEN "violates PodSecurity 'baseline:latest': seccompProfile (container 'c' must not "
                   "set securityContext.seccompProfile.type to 'Unconfined')",
         NULL},
        {"v1/pods", POD(",'securityContext':{'sysctls':[{'name':'kernel.msgmax','value':'1'}]}"),
         NULL, NULL,
         FORBIDDEN "violates PodSecurity 'baseline:latest': forbidden sysctls (kernel.msgmax)",
         NULL},
        {"apps/v1/deployments",
         "{'metadata':{'name':'d'},'spec':{'template':{'spec':{'hostNetwork':true}}}}", NULL,
         "metadata.name", "'d'", NULL},
    };
    static const struct request strict[] = {
        {"v1/pods", POD(""), NULL, NULL,
         FORBIDDEN "violates PodSecurity 'restricted:v1.32': allowPrivilegeEscalation != false "
                   "(container 'c' must set securityContext.allowPrivilegeEscalation=false), "
                   "unrestricted capabilities (container 'c' must set "
                   "securityContext.capabilities.drop=['ALL']), runAsNonRoot != true (pod or "
                   "container 'c' must set securityContext.runAsNonRoot=true), seccompProfile (pod "
                   "or container 'c' must set securityContext.seccompProfile.type to "
                   "'RuntimeDefault' or 'Localhost')",
         NULL},
        {"v1/pods", "{'metadata':{'name':'p'},'spec':{" BOX "," SAFE "}]}}", NULL, "metadata.name",
         "'p'", NULL},
        {"v1/pods",
         "{'metadata':{'name':'p'},'spec':{" BOX "," SAFE
         "}],'securityContext':{'runAsUser':0},'volumes':[{'name':'v','hostPath':{'path':'/'}}]}}",
         NULL, NULL,
         FORBIDDEN "violates PodSecurity 'restricted:v1.32': restricted volume types (volume 'v' "
                   "uses restricted volume type 'hostPath'), runAsUser=0 (pod must not set "
                   "runAsUser=0)",
         NULL},
    };

    (void)state;
    admit_all(baseline, ARRAY_LEN(baseline), loose, ARRAY_LEN(loose));
    admit_all(restricted, ARRAY_LEN(restricted), strict, ARRAY_LEN(strict));
}

static void test_pod_security_warns(void **state)
{
    static const struct thing things[] = {NAMESPACE(LEVEL("warn", "baseline"))};
    static const struct request deployment = {
        "apps/v1/deployments",
        "{'metadata':{'name':'d'},'spec':{'template':{'spec':{'hostIPC':true}}}}",
        NULL,
        "",
        "",
        NULL};
    struct buf warnings;
    struct cluster c;

    (void)state;
    buf_init(&warnings);
    cluster_init(&c, things, ARRAY_LEN(things));
    request_begin(&c, &deployment);
    c.a.warnings = &warnings;
    assert_int_equal(request_admit(&c), 0);
    assert_string_equal((char *)warnings.data,
                        "would violate PodSecurity \"baseline:latest\": host "
                        "namespaces (hostIPC=true)");
    buf_fini(&warnings);
    cluster_fini(&c);
}

#define SECURITY_CONFIG(rest)                                                                      \
    "{'apiVersion':'pod-security.admission.config.k8s.io/"                                         \
    "v1','kind':'PodSecurityConfiguration'," rest "}"

static int security_read(const char *quoted,
                         struct arena *arena,
                         struct kube_pod_security *settings,
                         struct kvs_error *error)
{
    struct buf text = text_of(quoted);
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    int err = kube_pod_security_read(edit_json(&e, buf_view(&text)), arena, settings, error);

    yyjson_mut_doc_free(e.doc);
    buf_fini(&text);
    return err;
}

static void test_pod_security_configuration(void **state)
{
    static const struct thing things[] = {NAMESPACE("")};
    static const struct {
        const char *configuration;
        int err;
        const char *annotation;
    } rows[] = {
        {SECURITY_CONFIG("'defaults':null"), 0, "enforce-policy\":\"privileged:latest"},
        {SECURITY_CONFIG(
             "'defaults':{'enforce':'baseline','enforce-version':'v1.30'},'exemptions':{'usernames'"
             ":['other'],'namespaces':['other'],'runtimeClasses':['other']}"),
         KVS_E_INVALID, "enforce-policy\":\"baseline:v1.30"},
        {SECURITY_CONFIG("'defaults':{'audit':'baseline'}"), 0, "audit-violations"},
        {SECURITY_CONFIG("'defaults':{'enforce':'baseline'},'exemptions':{'usernames':['eve']}"), 0,
         "exempt\":\"user"},
        {SECURITY_CONFIG(
             "'defaults':{'enforce':'baseline'},'exemptions':{'namespaces':['default']}"),
         0, "exempt\":\"namespace"},
        {SECURITY_CONFIG(
             "'defaults':{'enforce':'baseline'},'exemptions':{'runtimeClasses':['vm']}"),
         0, "exempt\":\"runtimeClass"},
    };
    static const struct request pod = {
        "v1/pods", POD(",'hostPID':true,'runtimeClassName':'vm'"), NULL, "", "", "eve"};

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct kube_admission_config config;
        struct kvs_error error = {0};
        struct cluster c;

        kube_admission_config_init(&config);
        cluster_init(&c, things, ARRAY_LEN(things));
        request_begin(&c, &pod);
        assert_int_equal(
            security_read(rows[i].configuration, &c.arena, &config.pod_security, &error), 0);
        c.a.config = &config;
        c.a.plugins = KUBE_PLUGIN_BIT(KUBE_PLUGIN_POD_SECURITY);
        assert_int_equal(kube_admission_validate(&c.a), rows[i].err);
        assert_non_null(
            memmem(c.a.audit.data, c.a.audit.len, rows[i].annotation, strlen(rows[i].annotation)));
        cluster_fini(&c);
    }
}

static void test_pod_security_configuration_is_refused(void **state)
{
    static const char *const rows[][2] = {
        {"{'kind':'PodSecurityConfiguration'}", "apiVersion"},
        {SECURITY_CONFIG("'default':{}"), "\"default\": unknown field"},
        {SECURITY_CONFIG("'defaults':'restricted'"), "must be an object"},
        {SECURITY_CONFIG("'defaults':{'enforce':'strict'}"), "enforce: \"strict\": must be one of"},
        {SECURITY_CONFIG("'defaults':{'warn-version':1.3}"), "warn-version"},
        {SECURITY_CONFIG("'exemptions':{'namespaces':['A']}"), "namespaces: \"A\": invalid name"},
        {SECURITY_CONFIG("'exemptions':{'usernames':['a','a']}"), "duplicate value"},
        {SECURITY_CONFIG("'exemptions':{'usernames':'a'}"), "must be a list"},
    };
    struct arena arena;

    (void)state;
    arena_init(&arena, 0);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct kube_pod_security settings;
        struct kvs_error error = {0};

        assert_int_equal(security_read(rows[i][0], &arena, &settings, &error), KVS_E_INVALID);
        assert_non_null(strstr(error.msg, rows[i][1]));
    }
    arena_fini(&arena);
}

/* --- the chain -------------------------------------------------------------------------------- */

static void test_plugins_can_be_off(void **state)
{
    static const struct thing things[] = {
        {"v1/namespaces", "default", "{'metadata':{'name':'default'}}"}};
    static const struct request request = {"v1/pods", POD(""), NULL, "spec.volumes", "", NULL};
    struct kvs_error error = {0};
    struct cluster c;

    (void)state;
    cluster_init(&c, things, ARRAY_LEN(things));
    request_begin(&c, &request);
    assert_int_equal(kube_plugins_disable("", &c.a.plugins, &error), 0);
    assert_int_equal(kube_plugins_disable("ServiceAccount,Priority", &c.a.plugins, &error), 0);
    assert_int_equal(c.a.plugins, KUBE_PLUGINS_DEFAULT &
                                      ~KUBE_PLUGIN_BIT(KUBE_PLUGIN_SERVICE_ACCOUNT) &
                                      ~KUBE_PLUGIN_BIT(KUBE_PLUGIN_PRIORITY));
    expect_outcome(&c, &request, request_admit(&c));
    assert_int_equal(kube_plugins_disable("JobValidation", &c.a.plugins, &error), 0);
    assert_int_equal(kube_plugins_disable("Nope", &c.a.plugins, &error), KVS_E_INVALID);
    assert_string_equal(error.msg, "admission plugin \"Nope\" is unknown");
    for (unsigned i = 0; i < KUBE_PLUGIN_COUNT; i++) {
        assert_int_equal(kube_plugins_disable(kube_plugin_name(i), &c.a.plugins, &error), 0);
    }
    assert_int_equal(c.a.plugins, 0);
    cluster_fini(&c);
}

/* What may only not be in the caches yet is said to be so. */
static void test_refusals_may_be_stale(void **state)
{
    static const struct thing things[] = {ACCOUNTS};
    static const struct {
        struct request request;
        bool stale;
    } cases[] = {
        {{"v1/pods", POD(",'serviceAccountName':'x'"), NULL, NULL, "", NULL}, true},
        {{"v1/pods", POD(",'priorityClassName':'x'"), NULL, NULL, "", NULL}, true},
        {{"v1/pods", POD(",'priority':5"), NULL, NULL, "", NULL}, false},
        {{"v1/namespaces", NULL, "{'metadata':{'name':'default'}}", NULL, "", NULL}, false},
    };
    struct cluster c;

    (void)state;
    cluster_init(&c, things, ARRAY_LEN(things));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        request_begin(&c, &cases[i].request);
        assert_int_equal(request_admit(&c), KVS_E_INVALID); /* whatever the text */
        assert_int_equal(c.a.stale, cases[i].stale);
    }
    cluster_fini(&c);
}

/* --- memory ----------------------------------------------------------------------------------- */

static struct cluster scarce;
static const struct request *scarce_request;

/* The request itself is made in peace: it is the chain that has to do without. */
static int admit_in_need(void)
{
    struct kube_address_ranges ranges;
    struct kube_address_plan plan;
    struct kube_charges charges;
    struct kvs_error error;
    size_t countdown = alloc_countdown;
    int err;

    alloc_countdown = 0;
    request_begin(&scarce, scarce_request);
    assert_int_equal(kube_address_ranges_parse(KUBE_SERVICE_IPS, KUBE_NODE_PORTS, &ranges, &error),
                     0);
    alloc_countdown = countdown;
    err = kube_admission_mutate(&scarce.a);
    if (err == 0) {
        err = kube_addresses_plan(&scarce.a, &ranges, true, &plan);
    }
    if (err == 0) {
        err = kube_admission_validate(&scarce.a);
    }
    return err == 0 ? kube_quota_charge(&scarce.a, &charges) : err;
}

static void test_without_memory(void **state)
{
    static const struct thing things[] = {
        ACCOUNTS,
        {"v1/limitranges", "default/l",
         "{'metadata':{'name':'l'},'spec':{'limits':[{'type':'Container','default':{'cpu':'1'},"
         "'defaultRequest':{'cpu':'1'},'max':{'cpu':'2'}}]}}"},
        {"v1/resourcequotas", "default/q",
         "{'metadata':{'name':'q'},'status':{'hard':{'pods':'2','services':'2','requests.cpu':'9'},"
         "'used':{'pods':'1','services':'1','requests.cpu':'1'}}}"},
        {"v1/services", "default/s",
         "{'metadata':{'name':'s'},'spec':{'type':'NodePort','clusterIP':'10.96.0.9','ports':[{"
         "'port':80,'nodePort':30001}]}}"},
    };
    static const struct request requests[] = {
        {"v1/pods", POD(""), NULL, "", "", NULL},
        {"v1/services",
         "{'metadata':{'name':'t'},'spec':{'type':'NodePort','ports':[{'port':80}]}}", NULL, "", "",
         NULL},
        {"v1/nodes", "{'metadata':{'name':'n1'}}", NULL, "", "", NODE},
    };

    (void)state;
    cluster_init(&scarce, things, ARRAY_LEN(things));
    for (size_t i = 0; i < ARRAY_LEN(requests); i++) {
        scarce_request = &requests[i];
        fail_each_allocation(admit_in_need);
    }
    cluster_fini(&scarce);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_namespaces),
        cmocka_unit_test(test_service_accounts),
        cmocka_unit_test(test_priority),
        cmocka_unit_test(test_tolerations),
        cmocka_unit_test(test_runtime_classes),
        cmocka_unit_test(test_storage),
        cmocka_unit_test(test_nodes),
        cmocka_unit_test(test_plugins_can_be_off),
        cmocka_unit_test(test_refusals_may_be_stale),
        cmocka_unit_test(test_without_memory),
        cmocka_unit_test(test_pod_security),
        cmocka_unit_test(test_pod_security_warns),
        cmocka_unit_test(test_pod_security_configuration),
        cmocka_unit_test(test_pod_security_configuration_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
