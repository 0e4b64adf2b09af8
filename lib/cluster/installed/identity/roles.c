#include "cluster/installed/identity/roles.h"

#include "cluster/installed/identity/certificates.h"
#include "cluster/installed/identity/lock.h"
#include "cluster/installed/identity/removal.h"
#include "kube/object/meta/behind_nat.h"
#include "kube/object/rest/proxy_user.h"

#define RBAC   "/apis/rbac.authorization.k8s.io/v1"
#define NODES  "{kind: Group, name: \"system:nodes\"}"
#define JOINER "{kind: Group, name: \"" ROLES_JOINERS "\"}"

static const struct role {
    const char *name;
    const char *subjects;
    const char *existing; /* a default ClusterRole to bind; NULL: one of `rules` */
    const char *rules;
    bool is_namespaced; /* in kube-system */
} roles[] = {
    {"keelson:cluster-admins", "{kind: Group, name: \"" CERTIFICATES_ADMIN_GROUP "\"}",
     "cluster-admin", NULL, false},
    {"keelson:kubelet-api", "{kind: User, name: kube-apiserver-kubelet-client}",
     "system:kubelet-api-admin", NULL, false},
    {"keelson:proxies", "{kind: Group, name: \"" KUBE_PROXY_GROUP "\"}", "system:node-proxier",
     NULL, false},
    {"keelson:approve-proxy", NODES, NULL,
     "{apiGroups: [certificates.k8s.io], "
     "resources: [certificatesigningrequests/selfproxyclient], verbs: [create]}",
     false},
    {"keelson:proxy-approver",
     "{kind: ServiceAccount, namespace: kube-system, name: certificate-controller}", NULL,
     "{apiGroups: [certificates.k8s.io], resources: [signers], "
     "resourceNames: [kubernetes.io/kube-apiserver-client], verbs: [approve]}",
     false},
    /* For our commands. With the endpoints, services also keep working while a node goes back to
     * release 0.3.0. */
    {"keelson:topology", NODES, NULL,
     "{apiGroups: [\"\"], resources: [nodes], verbs: [get, list, watch]}, "
     "{apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}",
     false},
    {"keelson:node-bootstrapper", JOINER, "system:node-bootstrapper", NULL, false},
    {"keelson:approve-join", JOINER,
     "system:certificates.k8s.io:certificatesigningrequests:nodeclient", NULL, false},
    {"keelson:approve-renewal", NODES,
     "system:certificates.k8s.io:certificatesigningrequests:selfnodeclient", NULL, false},
    {"keelson:check-node-name", JOINER, NULL,
     "{apiGroups: [\"\"], resources: [nodes], verbs: [get, list]}", false},
    {"keelson:client-address", NODES ", " JOINER, NULL,
     "{nonResourceURLs: [" NAT_ECHO_PATH "], verbs: [get]}", false},
    {"keelson:downloads", NODES, NULL,
     "{nonResourceURLs: [\"" ROLES_DOWNLOADS "/*\"], verbs: [get]}", false},
    /* For `keelson reset`. NodeRestriction limits a node to its own object. */
    {"keelson:leave", NODES, NULL, "{apiGroups: [\"\"], resources: [nodes], verbs: [delete]}",
     false},
    {"keelson:settings", NODES ", " JOINER, NULL,
     "{apiGroups: [\"\"], resources: [secrets], resourceNames: [keelson-cluster], "
     "verbs: [get, list, watch]}",
     true},
    {"keelson:removed", NODES ", " JOINER, NULL,
     "{apiGroups: [\"\"], resources: [secrets], resourceNames: [" KUBE_REMOVED_SECRET "], "
     "verbs: [get, list, watch]}",
     true},
    {"keelson:lock", NODES, NULL,
     "{apiGroups: [\"\"], resources: [configmaps], resourceNames: [keelson-lock], "
     "verbs: [get, update]}",
     true},
};

static bool role_apply(struct api *api, const struct role *r)
{
    const char *kind = r->is_namespaced ? "Role" : "ClusterRole";
    const char *place =
        r->is_namespaced ? RBAC "/namespaces/kube-system/role" : RBAC "/clusterrole";

    return (r->existing != NULL ||
            api_apply(api, textf("%ss/%s", place, r->name),
                      textf("{apiVersion: rbac.authorization.k8s.io/v1, kind: %s, "
                            "metadata: {name: \"%s\"}, rules: [%s]}",
                            kind, r->name, r->rules))) &&
           api_apply(api, textf("%sbindings/%s", place, r->name),
                     textf("{apiVersion: rbac.authorization.k8s.io/v1, kind: %sBinding, "
                           "metadata: {name: \"%s\"}, subjects: [%s], roleRef: "
                           "{apiGroup: rbac.authorization.k8s.io, kind: %s, name: \"%s\"}}",
                           kind, r->name, r->subjects, kind,
                           r->existing != NULL ? r->existing : r->name));
}

bool roles_apply(struct api *api)
{
    for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
        if (!role_apply(api, &roles[i])) {
            return false;
        }
    }
    return api_apply(api, REMOVAL_SECRET,
                     "{apiVersion: v1, kind: Secret, metadata: {name: " KUBE_REMOVED_SECRET "}}") &&
           api_apply(api, LOCK_PATH,
                     "{apiVersion: v1, kind: ConfigMap, metadata: {name: keelson-lock}}");
}
