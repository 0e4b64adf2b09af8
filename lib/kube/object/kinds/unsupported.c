#include "kube/object/kinds/unsupported.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/object/json/zero.h"
#include "kube/object/kinds/warn.h"
#include "kube/object/schema/field_masks.h"

#define CONTROLLERS "not supported by Keelson's controller manager"
#define KUBELET     "not supported on nodes that run Keelson's kubelet"

struct unsupported {
    enum kube_message_id message;
    const char *field;
    const char *warning;
    const char *usual; /* JSON of the value that matches Keelson's behavior; may be NULL */
};

/* test/ledger reads this table, and prints docs/reference/unsupported.md from it. */
static const struct unsupported table[] = {
    {KUBE_MESSAGE_CORE_V1_NODESPEC, "configSource", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "awsElasticBlockStore", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "azureDisk", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "azureFile", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "cephfs", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "cinder", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "flocker", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "gcePersistentDisk", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "glusterfs", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "photonPersistentDisk", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "portworxVolume", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "quobyte", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "rbd", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "scaleIO", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "storageos", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PERSISTENTVOLUMESPEC, "vsphereVolume", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_PODSECURITYCONTEXT, "windowsOptions", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_SECURITYCONTEXT, "windowsOptions", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_TYPEDOBJECTREFERENCE, "namespace", CONTROLLERS, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "awsElasticBlockStore", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "azureDisk", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "azureFile", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "cephfs", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "cinder", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "flocker", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "gcePersistentDisk", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "gitRepo", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "glusterfs", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "photonPersistentDisk", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "portworxVolume", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "quobyte", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "rbd", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "scaleIO", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "storageos", KUBELET, NULL},
    {KUBE_MESSAGE_CORE_V1_VOLUME, "vsphereVolume", KUBELET, NULL},
};

static bool is_usual(const struct unsupported *u, yyjson_mut_val *value)
{
    BUF(json);

    if (kube_json_is_zero(value) && (u->usual == NULL || !yyjson_mut_is_bool(value))) {
        return true;
    }
    return u->usual != NULL && kube_json_write(&json, value) == 0 &&
           view_equal_str(buf_view(&json), u->usual);
}

static bool is_listed(size_t message)
{
    for (size_t i = 0; i < ARRAY_LEN(table); i++) {
        if (table[i].message == message) {
            return true;
        }
    }
    return false;
}

/* Some messages contain themselves, so each is visited once. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static bool leads_to_listed(const struct kube_field *f, bool visited[KUBE_N_MESSAGES])
{
    const struct kube_message *m = kube_field_message(f);

    if (m == NULL || f->shape == KUBE_SHAPE_MAP || visited[f->target]) {
        return false;
    }
    visited[f->target] = true;
    for (size_t pos = 0; pos < m->n_flat; pos++) {
        if (leads_to_listed(kube_field_flat(m, pos), visited)) {
            return true;
        }
    }
    return is_listed(f->target);
}

static bool is_entered(const struct kube_field *f)
{
    bool visited[KUBE_N_MESSAGES] = {false};

    return leads_to_listed(f, visited);
}

/* The reader of the object has limited its depth. */
static void walk(const struct kube_message *m, /* NOLINT(misc-no-recursion) */
                 yyjson_mut_val *value,
                 const struct kube_path *path,
                 bool has_nodes,
                 struct buf *out)
{
    static kube_field_masks masks;
    uint64_t entered = kube_fields_where(m, is_entered, masks);
    size_t id = kube_message_id_of(m);

    JSON_EACH(next, value) {
        struct kube_path at = kube_path_index(path, JSON_INDEX(next));

        walk(m, next, &at, has_nodes, out);
    }
    for (size_t i = 0; yyjson_mut_is_obj(value) && i < ARRAY_LEN(table); i++) {
        if (table[i].message == id && !is_usual(&table[i], kube_json_get(value, table[i].field)) &&
            (has_nodes || strcmp(table[i].warning, KUBELET) != 0)) {
            warn_at(out, path, table[i].field, table[i].warning);
        }
    }
    JSON_EACH_KEY(next, value) {
        int pos = yyjson_mut_is_ctn(next->next) ? kube_field_find(m, kube_json_str(next), 0) : -1;

        if (pos >= 0 && (entered >> pos & 1) != 0) {
            const struct kube_field *f = kube_field_flat(m, (size_t)pos);
            struct kube_path at = kube_path_child(path, kube_field_name(f));

            walk(kube_field_message(f), next->next, &at, has_nodes, out);
        }
    }
}

void kube_warn_unsupported(const struct kube_resource *resource,
                           yyjson_mut_val *object,
                           yyjson_mut_val *old,
                           bool has_nodes,
                           struct buf *out)
{
    const struct kube_kind *kind =
        resource->custom != NULL
            ? NULL
            : kube_kind_find(view_str(resource->group), view_str(resource->version),
                             view_str(resource->kind));
    const char *name = kube_json_get(object, "spec") != NULL ? "spec" : "template";
    struct kube_path path = kube_path_root(name);
    yyjson_mut_val *spec = kube_json_get(object, name);
    const struct kube_field *f;

    if (kind == NULL || spec == NULL || kube_json_equal(spec, kube_json_get(old, name))) {
        return;
    }
    f = kube_field_named(kube_kind_message(kind), view_str(name));
    if (f != NULL && f->type == KUBE_TYPE_MESSAGE) {
        walk(kube_field_message(f), spec, &path, has_nodes, out);
    }
}
