/* The rules for matching volumes and claims. */
#include "base/view.h"
#include "kube/object/volume/volume.h"

bool volume_is_of(const struct volume_face *v, const struct claim_face *c)
{
    return v->has_claim && view_equal(v->claim_name, c->name) &&
           view_equal(v->claim_namespace, c->namespace) &&
           (v->claim_uid.len == 0 || view_equal(v->claim_uid, c->uid));
}

const char *volume_refuses(const struct volume_face *v, const struct claim_face *c)
{
    if (v->is_deleting) {
        return "the volume is marked for deletion";
    }
    if (kube_quantity_compare(&v->size, &c->size) < 0) {
        return "requested PV is too small";
    }
    if (!view_equal(v->storage_class, c->storage_class)) {
        return "storageClassName does not match";
    }
    if (!view_equal(v->attributes, c->attributes)) {
        return "volumeAttributesClassName does not match";
    }
    if (v->is_block != c->is_block) {
        return "incompatible volumeMode";
    }
    if ((c->modes & ~v->modes) != 0) {
        return "incompatible accessMode";
    }
    return NULL;
}

bool volume_suits(const struct volume_face *v, const struct claim_face *c)
{
    return v->is_available && !v->has_claim && volume_refuses(v, c) == NULL &&
           (!c->has_selector ||
            kube_label_selector_matches_labels(&c->selector, v->labels, v->n_labels));
}

bool volume_holds(const struct volume_face *v, const struct claim_face *c)
{
    return volume_is_of(v, c) && !v->is_deleting && v->is_block == c->is_block &&
           view_equal(v->attributes, c->attributes) &&
           kube_quantity_compare(&v->size, &c->size) >= 0;
}
