/* What a kubelet may do: what every node needs, and of the rest only what its own pods refer to, so
 * that one node that is taken over does not give away the others' secrets.
 *
 * Each question reads the specifications of the node's pods in one namespace. */
#include <string.h>

#include "base/attr.h"
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/access/auth/authorizer_int.h"
#include "kube/access/auth/rbac_int.h"
#include "kube/object/json/fields.h"
#include "kube/object/kinds/pods/pod_reference.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/select/field_selector.h"

struct node_question {
    struct kube_authorizer *authorizer;
    struct kvs_view node;
    const struct kube_access *access;
    struct buf *reason; /* may be NULL */
};

static bool node_question_refuse(const struct node_question *q, const char *why)
{
    if (q->reason != NULL) {
        buf_append_str(q->reason, why);
    }
    return false;
}

static bool node_verb_in(const struct node_question *q, const char *verbs)
{
    struct kvs_view verb = q->access->verb;
    const char *at = verbs;

    while (*at != '\0') {
        size_t len = strcspn(at, " ");

        if (view_equal(verb, view_make(at, len))) {
            return true;
        }
        at += len + (at[len] == ' ');
    }
    return false;
}

/* --- pods of the node ------------------------------------------------------------------------- */

static bool node_has_pod(const struct node_question *q, const struct kube_item *pod)
{
    struct kvs_view node;

    return kube_item_field(pod, VIEW_LITERAL("spec.nodeName"), &node) && view_equal(node, q->node);
}

/* Nodes create mirror pods themselves, so those give them no access. */
static bool pod_names(const struct kube_item *item, enum pod_reference kind, struct kvs_view name)
{
    yyjson_mut_doc *doc;
    struct kvs_view hash;
    bool found = false;

    if (rbac_parse(item, &doc) == 0) {
        yyjson_mut_val *pod = yyjson_mut_doc_get_root(doc);

        found = !kube_meta_annotation(pod, VIEW_LITERAL("kubernetes.io/config.mirror"), &hash) &&
                pod_refers_to(pod, kind, name);
        yyjson_mut_doc_free(doc);
    }
    return found;
}

/* True if a pod of the node refers to that object. */
static bool node_any_pod(const struct node_question *q,
                         struct kvs_view namespace,
                         enum pod_reference kind,
                         struct kvs_view name)
{
    const struct kube_keymap *pods = kube_cache_of_node(q->authorizer->caches.pods, q->node);
    struct kube_keymap_at at = kube_objects_seek(pods, namespace);
    const struct kube_item *pod;

    while (namespace.len > 0 && (pod = kube_objects_next(pods, &at, namespace)) != NULL) {
        if (node_has_pod(q, pod) && pod_names(pod, kind, name)) {
            return true;
        }
    }
    return false;
}

static bool node_unrelated(const struct node_question *q)
{
    if (q->reason != NULL) {
        buf_append_str(q->reason, "no relationship found between node '");
        buf_append_view(q->reason, q->node);
        buf_append_str(q->reason, "' and this object");
    }
    return false;
}

static bool node_has_name(const struct node_question *q)
{
    return q->access->name.len > 0 || node_question_refuse(q, "No Object name found");
}

static bool node_gets_one(const struct node_question *q)
{
    if (!node_verb_in(q, "get")) {
        return node_question_refuse(q, "can only get individual resources of this type");
    }
    if (q->access->sub.len > 0) {
        return node_question_refuse(q, "cannot get subresource");
    }
    return node_has_name(q);
}

/* --- volumes ---------------------------------------------------------------------------------- */

/* The volume's claimRef decides. A claim's volumeName is only a wish that any user can write. */
static bool node_has_volume(const struct node_question *q, yyjson_mut_val *volume)
{
    struct corev1_object_reference claim =
        FIELD(JSON_AS(corev1_persistent_volume, volume), spec, claimRef);

    return node_any_pod(q, FIELD_TEXT(claim, namespace), POD_CLAIM, FIELD_TEXT(claim, name));
}

static bool node_mounts_with(const struct node_question *q)
{
    const struct kube_cache *volumes = q->authorizer->caches.volumes;
    const struct kube_access *a = q->access;
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *item;
    yyjson_mut_doc *doc;
    bool found = false;

    while (!found && (item = kube_keymap_next(&volumes->objects, &at, NULL)) != NULL) {
        struct kvs_view json = kube_item_json(item);

        /* The search only saves parsing; it allows nothing. */
        if (memmem(json.data, json.len, a->name.data, a->name.len) != NULL &&
            rbac_parse(item, &doc) == 0) {
            yyjson_mut_val *volume = yyjson_mut_doc_get_root(doc);

            found = volume_mount_needs_secret(volume, a->namespace, a->name) &&
                    node_has_volume(q, volume);
            yyjson_mut_doc_free(doc);
        }
    }
    return found;
}

/* --- one kind after the other ----------------------------------------------------------------- */

static bool node_reads_named(const struct node_question *q, enum pod_reference kind)
{
    const struct kube_access *a = q->access;

    if (!node_verb_in(q, "get list watch")) {
        return node_question_refuse(q, "can only read resources of this type");
    }
    if (a->sub.len > 0) {
        return node_question_refuse(q, "cannot read subresource");
    }
    if (a->namespace.len == 0) {
        return node_question_refuse(q, "can only read namespaced object of this type");
    }
    if (!node_has_name(q)) {
        return false;
    }
    return node_any_pod(q, a->namespace, kind, a->name) ||
           (kind == POD_SECRET && node_mounts_with(q)) || node_unrelated(q);
}

static bool node_secret(const struct node_question *q)
{
    return node_reads_named(q, POD_SECRET);
}

static bool node_config_map(const struct node_question *q)
{
    return node_reads_named(q, POD_CONFIG_MAP);
}

static bool node_claim(const struct node_question *q)
{
    const struct kube_access *a = q->access;
    bool is_status = view_equal_str(a->sub, "status");

    if (is_status && !node_verb_in(q, "update patch")) {
        return node_question_refuse(q, "can only get/update/patch this type");
    }
    return (is_status ? node_has_name(q) : node_gets_one(q)) &&
           (node_any_pod(q, a->namespace, POD_CLAIM, a->name) || node_unrelated(q));
}

static bool node_volume(const struct node_question *q)
{
    const struct kube_item *item = kube_cache_get(q->authorizer->caches.volumes, q->access->name);
    yyjson_mut_doc *doc;
    bool own = false;

    if (!node_gets_one(q)) {
        return false;
    }
    if (item != NULL && rbac_parse(item, &doc) == 0) {
        own = node_has_volume(q, yyjson_mut_doc_get_root(doc));
        yyjson_mut_doc_free(doc);
    }
    return own || node_unrelated(q);
}

static bool node_attachment(const struct node_question *q)
{
    const struct kube_item *item =
        kube_cache_get(q->authorizer->caches.attachments, q->access->name);
    yyjson_mut_doc *doc;
    bool own = false;

    if (!node_gets_one(q)) {
        return false;
    }
    if (item != NULL && rbac_parse(item, &doc) == 0) {
        struct storagev1_volume_attachment object = {.json = yyjson_mut_doc_get_root(doc)};

        own = view_equal(FIELD_TEXT(object, spec, nodeName), q->node);
        yyjson_mut_doc_free(doc);
    }
    return own || node_unrelated(q);
}

static bool node_token(const struct node_question *q)
{
    const struct kube_gates *gates = q->authorizer->caches.gates;
    const struct kube_access *a = q->access;

    if (node_verb_in(q, "get") && a->sub.len == 0 &&
        (kube_gates_is_on(gates, KUBE_GATE_KubeletServiceAccountTokenForCredentialProviders) ||
         kube_gates_is_on(gates, KUBE_GATE_PodCertificateRequest))) {
        return node_reads_named(q, POD_SERVICE_ACCOUNT);
    }
    if (!node_verb_in(q, "create") || a->name.len == 0) {
        return node_question_refuse(q, "can only create tokens for individual service accounts");
    }
    if (!view_equal_str(a->sub, "token")) {
        return node_question_refuse(q, "can only create token subresource of serviceaccount");
    }
    return node_any_pod(q, a->namespace, POD_SERVICE_ACCOUNT, a->name) || node_unrelated(q);
}

static bool node_lease(const struct node_question *q)
{
    const struct kube_access *a = q->access;

    if (!node_verb_in(q, "get create update patch delete")) {
        return node_question_refuse(q,
                                    "can only get, create, update, patch, or delete a node lease");
    }
    if (!view_equal_str(a->namespace, "kube-node-lease")) {
        return node_question_refuse(
            q, "can only access leases in the \"kube-node-lease\" system namespace");
    }
    if (!node_verb_in(q, "create") && !view_equal(a->name, q->node)) {
        return node_question_refuse(
            q, "can only access node lease with the same name as the requesting "
               "node");
    }
    return true;
}

static bool node_csi_node(const struct node_question *q)
{
    const struct kube_access *a = q->access;

    if (a->sub.len > 0) {
        return node_question_refuse(q, "cannot authorize CSINode subresources");
    }
    if (!node_verb_in(q, "get create update patch delete")) {
        return node_question_refuse(q, "can only get, create, update, patch, or delete a CSINode");
    }
    if (!node_verb_in(q, "create") && !view_equal(a->name, q->node)) {
        return node_question_refuse(
            q, "can only access CSINode with the same name as the requesting node");
    }
    return true;
}

/* Writing is limited to its own object by admission, as upstream has it. */
static bool node_itself(const struct node_question *q)
{
    const struct kube_access *a = q->access;

    if (a->sub.len > 0 || !node_verb_in(q, "get list watch")) {
        return view_equal_str(a->sub, "status")
                   ? node_verb_in(q, "update patch")
                   : a->sub.len == 0 && node_verb_in(q, "create update patch");
    }
    if (view_equal(a->name, q->node)) {
        return true;
    }
    if (q->reason != NULL) {
        buf_printf(q->reason, "node '%.*s' cannot read ", (int)q->node.len,
                   (const char *)q->node.data);
        if (a->name.len == 0) {
            buf_append_str(q->reason, "all nodes");
        } else {
            buf_printf(q->reason, "'%.*s'", (int)a->name.len, (const char *)a->name.data);
        }
        buf_append_str(q->reason, ", only its own Node object");
    }
    return false;
}

/* A list or watch is to say spec.nodeName=NODE. */
static bool node_selects_itself(const struct node_question *q)
{
    struct kube_field_selector fields;
    struct kvs_view value;
    bool own;

    if (kube_field_selector_parse(q->access->fields, &fields, NULL) != 0) {
        return false;
    }
    own = kube_field_selector_exact(&fields, VIEW_LITERAL("spec.nodeName"), &value) &&
          view_equal(value, q->node);
    kube_field_selector_fini(&fields);
    return own;
}

/* True if the requested object of a namespace has the node as its spec.nodeName. */
static bool node_is_named_in(const struct node_question *q, const struct kube_cache *cache)
{
    const struct kube_item *item;
    BUF(key);

    buf_append_view(&key, q->access->namespace);
    buf_append_str(&key, "/");
    buf_append_view(&key, q->access->name);
    item = key.failed || cache == NULL ? NULL : kube_cache_get(cache, buf_view(&key));
    return (item != NULL && node_has_pod(q, item)) || node_unrelated(q);
}

static bool node_pod(const struct node_question *q)
{
    const struct kube_access *a = q->access;

    if (view_equal_str(a->sub, "status")) {
        return node_verb_in(q, "update patch");
    }
    if (a->sub.len > 0) {
        return view_equal_str(a->sub, "eviction") && node_verb_in(q, "create");
    }
    if (node_verb_in(q, "create delete")) {
        return true;
    }
    if (!node_verb_in(q, "get list watch")) {
        return false;
    }
    if (node_verb_in(q, "get") && !node_has_name(q)) {
        return false;
    }
    if (!node_verb_in(q, "get") && node_selects_itself(q)) {
        return true;
    }
    if (a->name.len == 0) {
        return node_question_refuse(q,
                                    "can only list/watch pods with spec.nodeName field selector");
    }
    return node_is_named_in(q, q->authorizer->caches.pods);
}

/* NodeRestriction checks new requests. */
static bool node_pod_certificate(const struct node_question *q)
{
    if (!kube_gates_is_on(q->authorizer->caches.gates, KUBE_GATE_PodCertificateRequest)) {
        return false;
    }
    if (q->access->sub.len > 0) {
        return node_question_refuse(
            q, "nodes may not access the status subresource of PodCertificateRequests");
    }
    if (node_verb_in(q, "create")) {
        return true;
    }
    if (node_verb_in(q, "get")) {
        return node_has_name(q) && node_is_named_in(q, q->authorizer->caches.pod_certificates);
    }
    if (node_verb_in(q, "list watch")) {
        return node_selects_itself(q) ||
               node_question_refuse(
                   q, "can only list/watch podcertificaterequests with nodeName field selector");
    }
    if (q->reason != NULL) {
        buf_printf(q->reason, "nodes may not %.*s podcertificaterequests",
                   PRINT_VIEW(q->access->verb));
    }
    return false;
}

static bool node_resource_claim(const struct node_question *q)
{
    return node_gets_one(q) &&
           (node_any_pod(q, q->access->namespace, POD_RESOURCE_CLAIM, q->access->name) ||
            node_unrelated(q));
}

/* NodeRestriction checks the node name of new slices. */
static bool node_slice(const struct node_question *q)
{
    const struct kube_item *slice = kube_cache_get(q->authorizer->caches.slices, q->access->name);

    if (q->access->sub.len > 0) {
        return node_question_refuse(q, "cannot authorize ResourceSlice subresources");
    }
    if (node_verb_in(q, "list watch deletecollection")) {
        return node_selects_itself(q) ||
               node_question_refuse(q, "can only list/watch/deletecollection resourceslices with "
                                       "nodeName field selector");
    }
    if (node_verb_in(q, "get update patch delete")) {
        return node_has_name(q) && ((slice != NULL && node_has_pod(q, slice)) || node_unrelated(q));
    }
    return node_verb_in(q, "create");
}

static const struct node_resource {
    const char *group;
    const char *resource;
    bool (*allows)(const struct node_question *q);
    bool reads_pods;
} node_resources[] = {
    {"", "secrets", node_secret, true},
    {"", "configmaps", node_config_map, true},
    {"", "persistentvolumeclaims", node_claim, true},
    {"", "persistentvolumes", node_volume, true},
    {"storage.k8s.io", "volumeattachments", node_attachment, false},
    {"", "serviceaccounts", node_token, true},
    {"certificates.k8s.io", "podcertificaterequests", node_pod_certificate, true},
    {"coordination.k8s.io", "leases", node_lease, false},
    {"storage.k8s.io", "csinodes", node_csi_node, false},
    {"resource.k8s.io", "resourceclaims", node_resource_claim, true},
    {"resource.k8s.io", "resourceslices", node_slice, false},
    {"", "nodes", node_itself, false},
    {"", "pods", node_pod, true},
};

static const struct node_resource *node_resource_of(const struct kube_access *access)
{
    for (size_t i = 0; access->is_resource && i < ARRAY_LEN(node_resources); i++) {
        if (view_equal_str(access->resource, node_resources[i].resource) &&
            view_equal_str(access->group, node_resources[i].group)) {
            return &node_resources[i];
        }
    }
    return NULL;
}

bool kube_authorizer_reads_pods(const struct kube_access *access)
{
    const struct node_resource *r = node_resource_of(access);

    return r != NULL && r->reads_pods;
}

bool node_allows(struct kube_authorizer *a,
                 struct kvs_view node,
                 const struct kube_access *access,
                 struct buf *reason)
{
    const struct node_question q = {a, node, access, reason};
    const struct node_resource *r = node_resource_of(access);

    return r != NULL ? r->allows(&q)
                     : rbac_rules_allow(a->node_rules, access, rbac_verb_bit(access->verb));
}
