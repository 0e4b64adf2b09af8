/* NodeRestriction: a kubelet writes about its own node and the pods on it, and cannot draw work to
 * itself by labels or taints. TaintNodesByCondition: a node is not ready until it says so. */
#include <stdlib.h>

#include "base/attr.h"
#include "kube/access/admission/admission_int.h"
#include "kube/object/json/fields.h"
#include "kube/object/kinds/pods/pod_reference.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/rest/proxy_user.h"

/* --- TaintNodesByCondition -------------------------------------------------------------------- */

void admit_taints(struct kube_admission *a)
{
    static const char taint[] =
        "{\"key\":\"node.kubernetes.io/not-ready\",\"effect\":\"NoSchedule\"}";
    yyjson_mut_val *taints;
    yyjson_mut_arr_iter at;
    yyjson_mut_val *item;

    if (a->operation != KUBE_OPERATION_CREATE || !admit_is(a, KUBE_RES_NODE)) {
        return;
    }
    taints = edit_list(&a->edit, edit_object(&a->edit, a->object, "spec"), "taints");
    at = yyjson_mut_arr_iter_with(taints);
    while ((item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        if (kube_json_is(item, "key", "node.kubernetes.io/not-ready") &&
            kube_json_is(item, "effect", "NoSchedule")) {
            return;
        }
    }
    edit_push(&a->edit, taints, edit_json(&a->edit, view_str(taint)));
}

/* --- comparing with the stored object --------------------------------------------------------- */

/* An absent field equals an empty list or map. */
static bool values_differ(yyjson_mut_val *a, yyjson_mut_val *b)
{
    if (kube_json_is_empty(a) || kube_json_is_empty(b)) {
        return kube_json_is_empty(a) != kube_json_is_empty(b);
    }
    return !kube_json_equal(a, b);
}

#define CHANGED(a, type, ...)                                                                      \
    values_differ(FIELD(JSON_AS(type, (a)->object), __VA_ARGS__).json,                             \
                  FIELD(JSON_AS(type, (a)->old), __VA_ARGS__).json)

/* The name that the object will have; generateName does not count. */
static struct kvs_view exact_name(const struct kube_admission *a)
{
    return a->route->name.len > 0 ? a->route->name : kube_meta_name(a->object);
}

/* --- pods ------------------------------------------------------------------------------------- */

static void
node_check_owner(struct kube_admission *a, const char *node, struct metav1_owner_reference owner)
{
    yyjson_mut_val *found;

    if (!field_is(FIELD(owner, apiVersion), "v1") || !field_is(FIELD(owner, kind), "Node") ||
        !field_is(FIELD(owner, name), node)) {
        admit_forbid(a, "node \"%s\" can only create pods with an owner reference set to itself",
                     node);
    } else if (!FIELD_IS_TRUE(owner, controller)) {
        admit_forbid(a,
                     "node \"%s\" can only create pods with a controller owner reference set to "
                     "itself",
                     node);
    } else if (FIELD_IS_TRUE(owner, blockOwnerDeletion)) {
        admit_forbid(a, "node \"%s\" must not set blockOwnerDeletion on an owner reference", node);
    } else {
        found = admit_find(a, KUBE_RES_NODE, view_str(""), view_str(node));
        if (found == NULL) {
            admit_forbid_stale(a, "error looking up node %s to verify uid: node \"%s\" not found",
                               node, node);
        } else if (!view_equal(kube_meta_uid(found), FIELD_TEXT(owner, uid))) {
            admit_forbid_stale(a, "node %s UID mismatch: expected %s got %s", node,
                               admit_text(a, FIELD_TEXT(owner, uid)),
                               admit_text(a, kube_meta_uid(found)));
        }
    }
}

/* What a kubelet could read by creating a pod that names it. */
static void node_check_references(struct kube_admission *a, const char *node)
{
    static const struct {
        enum pod_reference kind;
        const char *name;
    } kinds[] = {
        {POD_SERVICE_ACCOUNT, "a service account"},
        {POD_SECRET, "secrets"},
        {POD_CONFIG_MAP, "configmaps"},
        {POD_TRUST_BUNDLE, "clustertrustbundles"},
        {POD_SIGNER, "podcertificates"},
        {POD_CLAIM, "persistentvolumeclaims"},
        {POD_RESOURCE_CLAIM, "resourceclaims"},
    };

    for (size_t i = 0; a->err == 0 && i < ARRAY_LEN(kinds); i++) {
        if (pod_refers_to_any(a->object, kinds[i].kind)) {
            admit_forbid(a, "node \"%s\" can not create pods that reference %s", node,
                         kinds[i].name);
        }
    }
}

/* From 1.34 on, volumes that need other API objects are refused too. */
static void node_check_volumes(struct kube_admission *a, const char *node)
{
    if (kube_gates_minor(a->gates) < 34) {
        return;
    }
    FIELD_EACH(volume, JSON_AS(corev1_pod, a->object), spec, volumes) {
        bool is_csi = FIELD_IS_SET(volume, csi);

        if (a->err == 0 && (is_csi || FIELD_IS_SET(volume, glusterfs))) {
            admit_forbid(a, "node \"%s\" can not create pods that reference %s", node,
                         is_csi ? "csidrivers (via CSI volumes)"
                                : "endpoints (via glusterFS volumes)");
        }
    }
}

static void node_create_pod(struct kube_admission *a, const char *node)
{
    yyjson_mut_val *owners = kube_meta_owner_references(a->object);

    if (!admit_is_mirror_pod(a->object)) {
        admit_forbid(
            a,
            "pod does not have \"kubernetes.io/config.mirror\" annotation, node \"%s\" can "
            "only create mirror pods",
            node);
    } else if (!field_is(FIELD(JSON_AS(corev1_pod, a->object), spec, nodeName), node)) {
        admit_forbid(a, "node \"%s\" can only create pods with spec.nodeName set to itself", node);
    } else if (yyjson_mut_arr_size(owners) > 1) {
        admit_forbid(a,
                     "node \"%s\" can only create pods with a single owner reference set to itself",
                     node);
    } else {
        node_check_owner(a, node,
                         JSON_AS(metav1_owner_reference, yyjson_mut_arr_get_first(owners)));
    }
    if (a->err == 0) {
        node_check_references(a, node);
        node_check_volumes(a, node);
    }
}

static void node_pod_status(struct kube_admission *a, const char *node)
{
    if (!field_is(FIELD(JSON_AS(corev1_pod, a->old), spec, nodeName), node)) {
        admit_forbid(a,
                     "node \"%s\" can only update pod status for pods with spec.nodeName set to "
                     "itself",
                     node);
    } else if (CHANGED(a, corev1_pod, metadata, labels)) {
        admit_forbid(a, "node \"%s\" cannot update labels through pod status", node);
    } else if (CHANGED(a, corev1_pod, status, resourceClaimStatuses)) {
        admit_forbid(a, "node \"%s\" cannot update resource claim statuses", node);
    } else if (CHANGED(a, corev1_pod, status, extendedResourceClaimStatus)) {
        admit_forbid(a, "node \"%s\" cannot update extended resource claim status", node);
    }
}

static void node_pod(struct kube_admission *a, const char *node)
{
    const char *sub = kube_subresource_name(a->route->sub);

    if (a->route->sub == KUBE_SUB_STATUS) {
        node_pod_status(a, node);
    } else if (a->route->sub != KUBE_SUB_NONE && a->route->sub != KUBE_SUB_EVICTION) {
        admit_forbid(
            a, "unexpected pod subresource \"%s\", only 'status' and 'eviction' are allowed", sub);
    } else if (a->operation == KUBE_OPERATION_CREATE && a->route->sub == KUBE_SUB_NONE) {
        node_create_pod(a, node);
    } else if (a->operation == KUBE_OPERATION_DELETE || a->route->sub == KUBE_SUB_EVICTION) {
        if (!field_is(FIELD(JSON_AS(corev1_pod, a->old), spec, nodeName), node)) {
            admit_forbid(a, "node \"%s\" can only %s pods with spec.nodeName set to itself", node,
                         a->operation == KUBE_OPERATION_DELETE ? "delete" : "evict");
        }
    } else {
        admit_forbid(
            a,
            "unexpected operation \"UPDATE\", node \"%s\" can only create and delete mirror "
            "pods",
            node);
    }
}

/* --- its own node ----------------------------------------------------------------------------- */

static bool domain_is(struct kvs_view domain, const char *wanted)
{
    size_t len = strlen(wanted);
    const char *text = domain.data;

    return view_equal_str(domain, wanted) ||
           (domain.len > len && text[domain.len - len - 1] == '.' &&
            memcmp(text + domain.len - len, wanted, len) == 0);
}

/* Labels of Kubernetes that a kubelet may set: what it knows about its machine. */
static bool label_is_of_kubelet(struct kvs_view label, struct kvs_view domain)
{
    static const char *const known[] = {
        "kubernetes.io/hostname",
        "kubernetes.io/arch",
        "kubernetes.io/os",
        "beta.kubernetes.io/arch",
        "beta.kubernetes.io/os",
        "beta.kubernetes.io/instance-type",
        "topology.kubernetes.io/region",
        "topology.kubernetes.io/zone",
        "failure-domain.beta.kubernetes.io/region",
        "failure-domain.beta.kubernetes.io/zone",
    };

    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (view_equal_str(label, known[i])) {
            return true;
        }
    }
    return domain_is(domain, "kubelet.kubernetes.io") || domain_is(domain, "node.kubernetes.io");
}

static bool label_is_forbidden(struct kvs_view label)
{
    const char *slash = label.len == 0 ? NULL : memchr(label.data, '/', label.len);
    struct kvs_view domain =
        view_make(label.data, slash == NULL ? 0 : (size_t)(slash - (const char *)label.data));

    if (domain_is(domain, "node-restriction.kubernetes.io")) {
        return true;
    }
    return (domain_is(domain, "kubernetes.io") || domain_is(domain, "k8s.io")) &&
           !label_is_of_kubelet(label, domain);
}

static int label_order(const void *a, const void *b)
{
    const struct kube_label *x = a;
    const struct kube_label *y = b;

    return view_compare(x->key, y->key);
}

/* Appends the labels of `object` that a kubelet may not set; returns the new count. */
static size_t labels_collect(yyjson_mut_val *object, struct kube_label *to, size_t n)
{
    yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(kube_meta_labels(object));
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&at)) != NULL) {
        if (label_is_forbidden(kube_json_str(key))) {
            to[n++] = (struct kube_label){kube_json_str(key),
                                          kube_json_str(yyjson_mut_obj_iter_get_val(key))};
        }
    }
    return n;
}

/* Sorted together, a label that has not changed is a pair of equal neighbors. */
static void labels_changed(struct kube_admission *a, struct buf *to)
{
    size_t n = yyjson_mut_obj_size(kube_meta_labels(a->object)) +
               yyjson_mut_obj_size(kube_meta_labels(a->old));
    struct kube_label *labels = arena_calloc(a->arena, n + 1, sizeof *labels);

    if (labels == NULL) {
        to->failed = true;
        return;
    }
    n = labels_collect(a->old, labels, labels_collect(a->object, labels, 0));
    qsort(labels, n, sizeof *labels, label_order);
    for (size_t i = 0; i < n; i++) {
        bool is_pair = i + 1 < n && view_equal(labels[i].key, labels[i + 1].key);

        if (!is_pair || !view_equal(labels[i].value, labels[i + 1].value)) {
            buf_append_str(to, to->len == 0 ? "" : ", ");
            buf_append_view(to, labels[i].key);
        }
        i += is_pair;
    }
}

static void node_check_labels(struct kube_admission *a, const char *node)
{
    struct buf found;

    buf_init(&found);
    labels_changed(a, &found);
    if (found.failed) {
        a->edit.failed = true;
    } else if (found.len > 0 && a->operation == KUBE_OPERATION_CREATE) {
        admit_forbid(a, "node \"%s\" is not allowed to set the following labels: %s", node,
                     admit_text(a, buf_view(&found)));
    } else if (found.len > 0) {
        admit_forbid(a, "is not allowed to modify labels: %s", admit_text(a, buf_view(&found)));
    }
    buf_fini(&found);
}

static void node_itself(struct kube_admission *a, const char *node)
{
    bool is_update = a->operation == KUBE_OPERATION_UPDATE;
    bool sets_source = FIELD_IS_SET(JSON_AS(corev1_node, a->object), spec, configSource);

    if (!view_equal_str(exact_name(a), node)) {
        admit_forbid(a, "node \"%s\" is not allowed to modify node \"%s\"", node,
                     admit_text(a, exact_name(a)));
    } else if (sets_source && (!is_update || CHANGED(a, corev1_node, spec, configSource))) {
        admit_forbid(a, "node \"%s\" is not allowed to set a new configSource", node);
    } else if (is_update && CHANGED(a, corev1_node, spec, taints)) {
        admit_forbid(a, "node \"%s\" is not allowed to modify taints", node);
    } else if (is_update && CHANGED(a, corev1_node, metadata, ownerReferences)) {
        /* The garbage collector would delete the node, which could register again without its
         * taints (CVE-2025-5187). */
        admit_forbid(a, "node \"%s\" is not allowed to modify ownerReferences", node);
    } else if (a->operation != KUBE_OPERATION_DELETE) {
        node_check_labels(a, node);
    }
}

/* Whether `to` has all annotations of `from`, apart from those of the pod network. */
static bool keeps_annotations(yyjson_mut_val *from, yyjson_mut_val *to)
{
    yyjson_mut_val *kept = FIELD(JSON_AS(corev1_node, to), metadata, annotations).json;

    JSON_EACH_KEY(key, FIELD(JSON_AS(corev1_node, from), metadata, annotations).json) {
        if (!yyjson_mut_equals_str(key, "keelson.io/mtu") &&
            !yyjson_mut_equals_str(key, "keelson.io/subnets") &&
            !yyjson_mut_equals_str(key, "keelson.io/wireguard-public-key") &&
            !yyjson_mut_equals(yyjson_mut_obj_iter_get_val(key),
                               kube_json_get_view(kept, kube_json_str(key)))) {
            return false;
        }
    }
    return true;
}

static void node_by_proxy(struct kube_admission *a)
{
    if (a->operation != KUBE_OPERATION_UPDATE || CHANGED(a, corev1_node, spec) ||
        CHANGED(a, corev1_node, metadata, labels) ||
        CHANGED(a, corev1_node, metadata, finalizers) ||
        CHANGED(a, corev1_node, metadata, ownerReferences) ||
        !keeps_annotations(a->old, a->object) || !keeps_annotations(a->object, a->old)) {
        admit_forbid(a, "kube-proxy may only change the annotations of the pod network");
    }
}

/* --- claims ----------------------------------------------------------------------------------- */

static bool claim_field_is_free(struct kvs_view field)
{
    static const char *const fields[] = {
        "resourceVersion",    "managedFields",             /* of the metadata */
        "capacity",           "conditions",                /* of the status */
        "allocatedResources", "allocatedResourceStatuses", /* likewise */
    };

    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        if (view_equal_str(field, fields[i])) {
            return true;
        }
    }
    return false;
}

/* A field of `a` that is different in `b` and that a kubelet may not change; empty: none. */
static struct kvs_view claim_changed_field(yyjson_mut_val *a, yyjson_mut_val *b)
{
    yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(a);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&at)) != NULL) {
        struct kvs_view name = kube_json_str(key);

        if (!claim_field_is_free(name) &&
            values_differ(yyjson_mut_obj_iter_get_val(key), kube_json_get_view(b, name))) {
            return name;
        }
    }
    return view_str("");
}

/* A kubelet reports how far it has expanded a volume, and nothing else. */
static void node_claim(struct kube_admission *a, const char *node)
{
    static const char *const parts[] = {"metadata", "spec", "status"};

    if (a->route->sub != KUBE_SUB_STATUS) {
        admit_forbid(a, "may only update PVC status");
    }
    for (size_t i = 0; a->err == 0 && i < ARRAY_LEN(parts); i++) {
        yyjson_mut_val *now = kube_json_get(a->object, parts[i]);
        yyjson_mut_val *before = kube_json_get(a->old, parts[i]);
        struct kvs_view field = claim_changed_field(now, before);

        if (field.len == 0) {
            field = claim_changed_field(before, now);
        }
        if (field.len > 0) {
            admit_forbid(a,
                         "node \"%s\" is not allowed to update fields other than status.quantity "
                         "and status.conditions: %s.%s",
                         node, parts[i], admit_text(a, field));
        }
    }
}

/* --- the plugin ------------------------------------------------------------------------------- */

/* The node name is immutable, so the authorizer covers updates. */
static void node_slice(struct kube_admission *a, const char *node)
{
    bool creates = a->operation == KUBE_OPERATION_CREATE;

    if (a->operation != KUBE_OPERATION_UPDATE &&
        !field_is(
            FIELD(JSON_AS(resourcev1_resource_slice, creates ? a->object : a->old), spec, nodeName),
            node)) {
        admit_forbid(a, "can only %s ResourceSlice with the same NodeName as the requesting node",
                     creates ? "create" : "delete");
    }
}

static void node_admit(struct kube_admission *a, const char *node)
{
    enum kube_resource_id id = a->route->resource->id;

    if (id == KUBE_RES_POD) {
        node_pod(a, node);
    } else if (id == KUBE_RES_NODE) {
        node_itself(a, node);
    } else if (id == KUBE_RES_PERSISTENT_VOLUME_CLAIM) {
        node_claim(a, node);
    } else if (id == KUBE_RES_RESOURCE_SLICE) {
        node_slice(a, node);
    } else if (id == KUBE_RES_POD_CERTIFICATE_REQUEST) {
        admit_node_certificate(a, node);
    } else if (id == KUBE_RES_LEASE) {
        if (!view_equal_str(a->route->namespace, "kube-node-lease")) {
            admit_forbid(a, "can only access leases in the \"kube-node-lease\" system namespace");
        } else if (!view_equal_str(exact_name(a), node)) {
            admit_forbid(a, "can only access node lease with the same name as the requesting node");
        }
    } else if (id == KUBE_RES_CSI_NODE && !view_equal_str(exact_name(a), node)) {
        admit_forbid(a, "can only access CSINode with the same name as the requesting node");
    }
}

void admit_node(struct kube_admission *a)
{
    struct kvs_view node;

    if (a->user != NULL && a->route->resource->id == KUBE_RES_NODE &&
        kube_user_proxy(a->user, &node)) {
        node_by_proxy(a);
    }
    if (a->user == NULL || !kube_user_in(a->user, KUBE_GROUP_NODES)) {
        return;
    }
    if (kube_user_node(a->user, &node)) {
        node_admit(a, admit_text(a, node));
    } else {
        admit_forbid(a, "could not determine node from user \"%s\"", admit_text(a, a->user->name));
    }
}
