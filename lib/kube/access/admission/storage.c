/* Storage and ingresses: classes that the cluster chooses, volumes and claims that are not taken
 * from under those who use them. */
#include "base/attr.h"
#include "kube/access/admission/admission_int.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/quantity.h"

/* --- DefaultStorageClass, DefaultIngressClass ------------------------------------------------- */

static const char class_annotation[] = "volume.beta.kubernetes.io/storage-class";

struct kvs_view admit_claim_class(yyjson_mut_val *claim)
{
    struct kvs_view name;

    return kube_meta_annotation(claim, view_str(class_annotation), &name)
               ? name
               : kube_json_get_str(kube_json_get(claim, "spec"), "storageClassName");
}

static bool class_is_default(yyjson_mut_val *class, const char *annotation)
{
    struct kvs_view value;

    return kube_meta_annotation(class, view_str(annotation), &value) &&
           view_equal_str(value, "true");
}

/* The youngest of those that are marked; of two of one age the first by name. NULL: none. */
static yyjson_mut_val *
class_default(struct kube_admission *a, enum kube_resource_id id, const char *annotation)
{
    yyjson_mut_val *found = NULL;
    struct admit_walk walk;
    const struct kube_item *item;

    admit_walk_begin(a, id, view_str(""), &walk);
    while ((item = admit_walk_next(&walk)) != NULL) {
        yyjson_mut_val *class = admit_parse(a, item);

        if (!class_is_default(class, annotation)) {
            continue;
        }
        /* RFC 3339 in UTC sorts as text. */
        if (found == NULL || view_compare(kube_meta_text(class, "creationTimestamp"),
                                          kube_meta_text(found, "creationTimestamp")) > 0) {
            found = class;
        }
    }
    return found;
}

void admit_storage_class(struct kube_admission *a)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    yyjson_mut_val *class;
    struct kvs_view beta;

    if (a->operation != KUBE_OPERATION_CREATE || !admit_is(a, KUBE_RES_PERSISTENT_VOLUME_CLAIM) ||
        kube_json_is_set(kube_json_get(spec, "storageClassName")) ||
        kube_meta_annotation(a->object, view_str(class_annotation), &beta)) {
        return; /* An empty name is a choice, too. */
    }
    class = class_default(a, KUBE_RES_STORAGE_CLASS, "storageclass.kubernetes.io/is-default-class");
    if (class != NULL) {
        edit_text(&a->edit, spec, "storageClassName", kube_meta_name(class));
    }
}

void admit_ingress_class(struct kube_admission *a)
{
    yyjson_mut_val *spec = kube_json_get(a->object, "spec");
    yyjson_mut_val *class;
    struct kvs_view older;

    if (a->operation != KUBE_OPERATION_CREATE || !admit_is(a, KUBE_RES_INGRESS) || spec == NULL ||
        kube_json_is_set(kube_json_get(spec, "ingressClassName")) ||
        kube_meta_annotation(a->object, view_str("kubernetes.io/ingress.class"), &older)) {
        return;
    }
    class = class_default(a, KUBE_RES_INGRESS_CLASS, "ingressclass.kubernetes.io/is-default-class");
    if (class != NULL) {
        edit_text(&a->edit, spec, "ingressClassName", kube_meta_name(class));
    }
}

/* --- StorageObjectInUseProtection ------------------------------------------------------------- */

void admit_storage_protection(struct kube_admission *a)
{
    const char *finalizer = NULL;

    if (admit_is(a, KUBE_RES_PERSISTENT_VOLUME_CLAIM)) {
        finalizer = "kubernetes.io/pvc-protection";
    } else if (admit_is(a, KUBE_RES_PERSISTENT_VOLUME)) {
        finalizer = "kubernetes.io/pv-protection";
    } else if (admit_is(a, KUBE_RES_VOLUME_ATTRIBUTES_CLASS)) {
        finalizer = "kubernetes.io/vac-protection";
    }
    if (a->operation == KUBE_OPERATION_CREATE && finalizer != NULL &&
        kube_meta_add_finalizer(a->doc, a->object, view_str(finalizer)) != 0) {
        a->edit.failed = true;
    }
}

/* --- PersistentVolumeClaimResize -------------------------------------------------------------- */

static bool claim_size(yyjson_mut_val *claim, struct kube_quantity *ret_size)
{
    yyjson_mut_val *resources = kube_json_get(kube_json_get(claim, "spec"), "resources");
    yyjson_mut_val *requests = kube_json_get(resources, "requests");

    return kube_quantity_parse(kube_json_get_str(requests, "storage"), ret_size, NULL) == 0;
}

static bool claim_may_grow(struct kube_admission *a)
{
    struct kvs_view name = admit_claim_class(a->old);
    yyjson_mut_val *class =
        name.len == 0 ? NULL : admit_find(a, KUBE_RES_STORAGE_CLASS, view_str(""), name);

    return kube_json_get_bool(class, "allowVolumeExpansion");
}

void admit_claim_resize(struct kube_admission *a)
{
    struct kube_quantity size;
    struct kube_quantity before;

    if (a->operation != KUBE_OPERATION_UPDATE || !admit_is(a, KUBE_RES_PERSISTENT_VOLUME_CLAIM) ||
        !claim_size(a->object, &size) || !claim_size(a->old, &before) ||
        kube_quantity_compare(&size, &before) <= 0) {
        return;
    }
    if (!kube_json_is(kube_json_get(a->old, "status"), "phase", "Bound")) {
        admit_forbid(a, "Only bound persistent volume claims can be expanded");
    } else if (!claim_may_grow(a)) {
        admit_forbid_stale(a, "only dynamically provisioned pvc can be resized and the "
                              "storageclass that provisions the pvc must support resize");
    }
}
