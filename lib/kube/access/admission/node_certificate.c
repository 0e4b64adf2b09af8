/* NodeRestriction for PodCertificateRequests. Signers trust the identity in the spec, so it must be
 * that of a pod on the requesting node. kube/api/api_signers.c checks the signer. */
#include "kube/access/admission/admission_int.h"
#include "kube/object/meta/object_meta.h"

#define NAMED   "named in the PodCertificateRequest"
#define FOR_POD "PodCertificateRequest for pod \"%s/%s\" "

/* Kubernetes answers 500 where its caches may be behind. */
static void KVS_PRINTF(2, 3) doubt(struct kube_admission *a, const char *format, ...)
{
    struct kvs_view text;
    va_list args;

    va_start(args, format);
    text = arena_vprintf(a->arena, format, args);
    va_end(args);
    kube_status_plain(a->status, 500, text);
    a->stale = true;
    a->err = KVS_E_INVALID;
}

static void check_node(struct kube_admission *a, yyjson_mut_val *spec, const char *name)
{
    yyjson_mut_val *node = admit_find(a, KUBE_RES_NODE, view_str(""), view_str(name));
    const char *uid = admit_text(a, kube_meta_uid(node));

    if (!kube_json_is(spec, "nodeName", name)) {
        admit_forbid(
            a,
            "PodCertificateRequest.Spec.NodeName=\"%s\", which is not the requesting node \"%s\"",
            admit_member(a, spec, "nodeName"), name);
    } else if (node == NULL) {
        doubt(a, "while retrieving node \"%s\" " NAMED ": node \"%s\" not found", name, name);
    } else if (!kube_json_is(spec, "nodeUID", uid)) {
        doubt(a, FOR_POD "names node UID \"%s\", inconsistent with the running node (\"%s\")",
              admit_text(a, a->route->namespace), admit_member(a, spec, "podName"),
              admit_member(a, spec, "nodeUID"), uid);
    }
}

static void check_account(struct kube_admission *a, yyjson_mut_val *spec, const char *name)
{
    yyjson_mut_val *account =
        admit_find(a, KUBE_RES_SERVICE_ACCOUNT, a->route->namespace, view_str(name));
    const char *space = admit_text(a, a->route->namespace);
    const char *pod = admit_member(a, spec, "podName");
    const char *uid = admit_text(a, kube_meta_uid(account));

    if (!kube_json_is(spec, "serviceAccountName", name)) {
        admit_forbid(a,
                     FOR_POD
                     "contains serviceAccountName (\"%s\") that differs from running pod (\"%s\")",
                     space, pod, admit_member(a, spec, "serviceAccountName"), name);
    } else if (account == NULL) {
        doubt(a,
              "while retrieving service account \"%s/%s\" " NAMED
              ": serviceaccount \"%s\" not found",
              space, name, name);
    } else if (!kube_json_is(spec, "serviceAccountUID", uid)) {
        doubt(a,
              FOR_POD "names service account UID \"%s\", which differs from the running service "
                      "account (\"%s\")",
              space, pod, admit_member(a, spec, "serviceAccountUID"), uid);
    }
}

static void check_pod(struct kube_admission *a, yyjson_mut_val *spec, const char *node)
{
    yyjson_mut_val *pod =
        admit_find(a, KUBE_RES_POD, a->route->namespace, kube_json_get_str(spec, "podName"));
    const char *space = admit_text(a, a->route->namespace);
    const char *name = admit_member(a, spec, "podName");
    const char *uid = admit_text(a, kube_meta_uid(pod));

    if (pod == NULL) {
        doubt(a, "while retrieving pod \"%s/%s\" " NAMED ": pod \"%s\" not found", space, name,
              name);
    } else if (!kube_json_is(spec, "podUID", uid)) {
        doubt(a, FOR_POD "contains pod UID (\"%s\") which differs from running pod \"%s\"", space,
              name, admit_member(a, spec, "podUID"), uid);
    } else if (!kube_json_is(kube_json_get(pod, "spec"), "nodeName", node)) {
        admit_forbid_stale(a, "pod \"%s/%s\" is not running on node \"%s\" " NAMED, space, name,
                           node);
    } else if (admit_is_mirror_pod(pod)) {
        admit_forbid(a, "pod \"%s/%s\" is a mirror pod", space, name);
    } else {
        check_account(a, spec, admit_member(a, kube_json_get(pod, "spec"), "serviceAccountName"));
    }
}

void admit_node_certificate(struct kube_admission *a, const char *node)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");

    if (a->operation != KUBE_OPERATION_CREATE) {
        admit_forbid(a, "unexpected operation %s",
                     a->operation == KUBE_OPERATION_UPDATE ? "UPDATE" : "DELETE");
        return;
    }
    check_node(a, spec, node);
    if (a->err == 0) {
        check_pod(a, spec, node);
    }
}
