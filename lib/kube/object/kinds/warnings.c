/* What is deprecated, or has no effect, in objects other than pods. */
#include <string.h>

#include "base/alloc.h"
#include "base/base64.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/kinds/warn.h"

#define STORAGE_CLASS_ANNOTATION "volume.beta.kubernetes.io/storage-class"

static yyjson_mut_val *annotation(yyjson_mut_val *object, const char *key)
{
    return kube_json_get(kube_json_get(kube_json_get(object, "metadata"), "annotations"), key);
}

/* "metadata.annotations[KEY]: text", if the object has it. */
static void
warn_of_annotation(struct buf *out, yyjson_mut_val *object, const char *key, const char *text)
{
    struct kube_path metadata = kube_path_root("metadata");
    struct kube_path annotations = kube_path_child(&metadata, "annotations");
    struct kube_path path = kube_path_key(&annotations, view_str(key));

    if (annotation(object, key) != NULL) {
        warn_at(out, &path, NULL, text);
    }
}

/* --- services and ingresses ------------------------------------------------------------------- */

typedef void warn_text_fn(struct buf *out, const struct kube_path *path, struct kvs_view text);

static void
warn_each(struct buf *out, const struct kube_path *path, yyjson_mut_val *list, warn_text_fn *fn)
{
    JSON_EACH(item, list) {
        struct kube_path at = kube_path_index(path, JSON_INDEX(item));

        fn(out, &at, kube_json_str(item));
    }
}

static void warn_headless(yyjson_mut_val *spec, struct buf *out)
{
    if (kube_json_get_str(spec, "loadBalancerIP").len > 0) {
        warn_say(out, "spec.loadBalancerIP is ignored for headless services");
    }
    if (!kube_json_is_empty(kube_json_get(spec, "externalIPs"))) {
        warn_say(out, "spec.externalIPs is ignored for headless services");
    }
    if (!kube_json_is(spec, "sessionAffinity", "None")) {
        warn_say(out, "spec.SessionAffinity is ignored for headless services");
    }
}

void service_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    static const struct {
        const char *name;
        warn_text_fn *fn;
    } lists[] = {{"clusterIPs", warn_of_ip},
                 {"externalIPs", warn_of_ip},
                 {"loadBalancerSourceRanges", warn_of_range}};
    struct kube_path path = kube_path_root("spec");
    struct kube_path balancer = kube_path_child(&path, "loadBalancerIP");
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    bool external = kube_json_is(spec, "type", "ExternalName");
    bool headless =
        kube_json_is(spec, "type", "ClusterIP") && kube_json_is(spec, "clusterIP", "None");

    if (annotation(object, "service.kubernetes.io/topology-aware-hints") != NULL) {
        warn_say(out, "annotation service.kubernetes.io/topology-aware-hints is deprecated, please "
                      "use service.kubernetes.io/topology-mode instead");
    }
    for (size_t i = 0; i < ARRAY_LEN(lists) && !change_since(change, 33); i++) {
        struct kube_path at = kube_path_child(&path, lists[i].name);

        warn_each(out, &at, kube_json_get(spec, lists[i].name), lists[i].fn);
    }
    if (!change_since(change, 33)) { /* later: ip_fields.h */
        warn_of_ip(out, &balancer, kube_json_get_str(spec, "loadBalancerIP"));
    }
    if (headless && change_since(change, 34)) {
        warn_headless(spec, out);
    }
    if (!headless && !external && change_since(change, 36) &&
        !kube_json_is_empty(kube_json_get(spec, "externalIPs"))) {
        warn_say(
            out,
            "spec.externalIPs is deprecated and may no longer be implemented in some clusters");
    }
    if (change_since(change, 35) && kube_json_is(spec, "trafficDistribution", "PreferClose")) {
        warn_say(out,
                 "spec.trafficDistribution: \"PreferClose\" is deprecated; use \"PreferSameZone\"");
    }
    if (external && !kube_json_is_empty(kube_json_get(spec, "externalIPs"))) {
        warn_say(out, "spec.externalIPs is ignored when spec.type is \"ExternalName\"");
    }
    if (!external && kube_json_get_str(spec, "externalName").len > 0) {
        warn_say(out, "spec.externalName is ignored when spec.type is not \"ExternalName\"");
    }
}

void ingress_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    static const char key[] = "kubernetes.io/ingress.class";

    if (change->old == NULL && annotation(object, key) != NULL &&
        !kube_json_is_set(kube_json_get(kube_json_get(object, "spec"), "ingressClassName"))) {
        warn_say(out, "annotation \"kubernetes.io/ingress.class\" is deprecated, please use "
                      "'spec.ingressClassName' instead");
    }
}

void endpointslice_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    if (change->old == NULL && kube_json_is(object, "addressType", "FQDN")) {
        warn_say(out, "spec.addressType: FQDN endpoints are deprecated");
    }
}

/* --- storage ---------------------------------------------------------------------------------- */

void volume_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    static const char *const sources[][3] = {
        {"cephfs", "cephfs", "deprecated in v1.28, non-functional in v1.31+"},
        {"photonPersistentDisk", "photonPersistentDisk",
         "deprecated in v1.11, non-functional in v1.16+"},
        {"scaleIO", "scaleIO", "deprecated in v1.16, non-functional in v1.22+"},
        {"storageos", "storageOS", "deprecated in v1.22, non-functional in v1.25+"},
        {"glusterfs", "glusterfs", "deprecated in v1.25, non-functional in v1.26+"},
        {"rbd", "rbd", "deprecated in v1.28, non-functional in v1.31+"},
    };
    struct kube_path path = kube_path_root("spec");
    struct kube_path affinity = kube_path_child(&path, "nodeAffinity");
    struct kube_path required = kube_path_child(&affinity, "required");
    struct kube_path terms = kube_path_child(&required, "nodeSelectorTerms");
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *selector = kube_json_get(kube_json_get(spec, "nodeAffinity"), "required");
    size_t n = 0;

    (void)change;
    warn_of_annotation(out, object, STORAGE_CLASS_ANNOTATION,
                       "deprecated since v1.8; use \"storageClassName\" attribute instead");
    warn_of_annotation(out, object, "volume.beta.kubernetes.io/mount-options",
                       "deprecated since v1.31; use \"mountOptions\" attribute instead");
    if (kube_json_is(spec, "persistentVolumeReclaimPolicy", "Recycle")) {
        warn_at(out, &path, "persistentVolumeReclaimPolicy",
                "The Recycle reclaim policy is deprecated. Instead, the recommended approach is to "
                "use dynamic provisioning.");
    }
    JSON_EACH(term, kube_json_get(selector, "nodeSelectorTerms")) {
        struct kube_path at = kube_path_index(&terms, n++);

        warn_of_node_term(out, &at, term);
    }
    for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
        if (kube_json_is_set(kube_json_get(spec, sources[i][0]))) {
            warn_at(out, &path, sources[i][1], sources[i][2]);
        }
    }
}

void claim_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    static const char *const maps[] = {"requests", "limits"};
    struct kube_path spec = kube_path_root("spec");
    struct kube_path resources = kube_path_child(&spec, "resources");
    yyjson_mut_val *amounts = kube_json_get(kube_json_get(object, "spec"), "resources");

    (void)change;
    warn_of_annotation(out, object, STORAGE_CLASS_ANNOTATION,
                       "deprecated since v1.8; use \"storageClassName\" attribute instead");
    for (size_t i = 0; i < ARRAY_LEN(maps); i++) {
        struct kube_path map = kube_path_child(&resources, maps[i]);

        warn_of_fraction(out, &map, kube_json_get(amounts, maps[i]), "storage");
    }
}

void storage_class_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    struct kube_path path = kube_path_root("allowedTopologies");

    (void)change;
    JSON_EACH(term, kube_json_get(object, "allowedTopologies")) {
        struct kube_path at = kube_path_index(&path, JSON_INDEX(term));
        struct kube_path list = kube_path_child(&at, "matchLabelExpressions");

        JSON_EACH(expression, kube_json_get(term, "matchLabelExpressions")) {
            const char *why = warn_of_node_label(kube_json_get_str(expression, "key"));
            struct kube_path item = kube_path_index(&list, JSON_INDEX(expression));

            if (why != NULL) {
                warn_at(out, &item, "key", why);
            }
        }
    }
}

/* --- nodes, runtimes, accounts ---------------------------------------------------------------- */

void node_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");

    (void)change;
    if (kube_json_is_set(kube_json_get(spec, "configSource"))) {
        warn_say(out, "spec.configSource: the feature is removed");
    }
    if (kube_json_get_str(spec, "externalID").len > 0) {
        warn_say(out, "spec.externalID: this field is deprecated, and is unused by Kubernetes");
    }
}

void runtime_class_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    struct kube_path path = kube_path_root("scheduling");

    (void)change;
    JSON_EACH_KEY(key, kube_json_get(kube_json_get(object, "scheduling"), "nodeSelector")) {
        const char *why = warn_of_node_label(kube_json_str(key));

        if (why != NULL) {
            warn_at(out, &path, "nodeSelector", why);
        }
    }
}

void service_account_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    static const char key[] = "kubernetes.io/enforce-mountable-secrets";

    if (annotation(change->old, key) == NULL) {
        warn_of_annotation(out, object, key,
                           "deprecated in v1.32+; prefer separate namespaces to isolate access to "
                           "mounted secrets");
    }
}

static bool has_pem(yyjson_mut_val *secret, const char *key, struct buf *out)
{
    struct kvs_view text = kube_json_get_str(kube_json_get(secret, "data"), key);
    uint8_t *bytes = kvs_malloc(text.len + 4);
    size_t len = 0;
    size_t ignored;
    bool has = bytes != NULL && base64_decode(bytes, text, &len, &ignored) &&
               memmem(bytes, len, "-----BEGIN ", strlen("-----BEGIN ")) != NULL;

    out->failed = out->failed || bytes == NULL;
    kvs_free(bytes);
    return has;
}

/* Whether key and certificate belong together is not checked. */
void secret_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    (void)change;
    if (!kube_json_is(object, "type", "kubernetes.io/tls")) {
        return;
    }
    if (!has_pem(object, "tls.crt", out)) {
        warn_say(out, "tls: failed to find any PEM data in certificate input");
    } else if (!has_pem(object, "tls.key", out)) {
        warn_say(out, "tls: failed to find any PEM data in key input");
    }
}

void storage_capacity_warn(const struct kube_change *change,
                           yyjson_mut_val *object,
                           struct buf *out)
{
    struct kube_path path = kube_path_root("nodeTopology");
    struct kube_path labels = kube_path_child(&path, "matchLabels");
    yyjson_mut_val *selector = kube_json_get(object, "nodeTopology");

    (void)change;
    warn_of_node_term(out, &path, selector);
    JSON_EACH_KEY(key, kube_json_get(selector, "matchLabels")) {
        const char *why = warn_of_node_label(kube_json_str(key));

        if (why != NULL) {
            warn_at(out, &labels, yyjson_mut_get_str(key), why);
        }
    }
}

/* --- quotas ----------------------------------------------------------------------------------- */

static bool amount_in(yyjson_mut_val *map, const char *name, struct kube_quantity *ret_amount)
{
    return kube_quantity_parse(kube_json_get_str(map, name), ret_amount, NULL) == 0;
}

void quota_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    /* The limit, the request, and the request's other name. */
    static const char *const names[][3] = {
        {"limits.cpu", "requests.cpu", "cpu"},
        {"limits.memory", "requests.memory", "memory"},
        {"limits.storage", "requests.storage", NULL},
        {"limits.ephemeral-storage", "requests.ephemeral-storage", NULL}};
    yyjson_mut_val *hard = kube_json_get(kube_json_get(object, "spec"), "hard");

    if (change->old != NULL || !change_since(change, 35)) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *name = names[i][kube_json_get(hard, names[i][1]) != NULL ? 1 : 2];
        struct kube_quantity request;
        struct kube_quantity limit;

        if (name != NULL && amount_in(hard, name, &request) &&
            amount_in(hard, names[i][0], &limit) && kube_quantity_compare(&request, &limit) > 0) {
            buf_printf(out, "ResourceQuota %s (%.*s) should be less than %s (%.*s)", name,
                       PRINT_VIEW(kube_json_get_str(hard, name)), names[i][0],
                       PRINT_VIEW(kube_json_get_str(hard, names[i][0])));
            buf_append_u8(out, 0);
        }
    }
}
