/* The fields that matching needs: read once, since each claim is compared with each volume. */
#include "kube/object/volume/volume.h"

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/object/meta/object_meta.h"

enum { CHUNK_BYTES = 256 };

/* Unknown ones do not get past validation. */
static unsigned modes_read(yyjson_mut_val *list)
{
    static const char *const names[] = {"ReadWriteOnce", "ReadOnlyMany", "ReadWriteMany",
                                        "ReadWriteOncePod"};
    unsigned modes = 0;

    JSON_EACH(mode, list) {
        for (size_t i = 0; i < ARRAY_LEN(names); i++) {
            modes |= view_equal_str(kube_json_str(mode), names[i]) ? 1u << i : 0;
        }
    }
    return modes;
}

static struct kube_quantity size_read(yyjson_mut_val *amounts)
{
    struct kube_quantity size = {0};

    if (kube_quantity_parse(kube_json_get_str(amounts, "storage"), &size, NULL) != 0) {
        size = (struct kube_quantity){0};
    }
    return size;
}

/* The name of the storage class; the legacy annotation takes precedence. False: there is none. */
static bool class_read(yyjson_mut_val *object, struct kvs_view *ret_name)
{
    yyjson_mut_val *name = kube_json_get(kube_json_get(object, "spec"), "storageClassName");

    if (kube_meta_annotation(object, VIEW_LITERAL("volume.beta.kubernetes.io/storage-class"),
                             ret_name)) {
        return true;
    }
    *ret_name = kube_json_str(name);
    return kube_json_is_set(name);
}

/* --- volumes ---------------------------------------------------------------------------------- */

static int labels_read(struct volume_face *v, yyjson_mut_val *map)
{
    v->labels = arena_calloc(&v->arena, yyjson_mut_obj_size(map), sizeof *v->labels);
    if (v->labels == NULL) {
        return KVS_E_NOMEM;
    }
    JSON_EACH_KEY(key, map) {
        struct kube_label *label = &v->labels[v->n_labels++];

        if (arena_copy(&v->arena, kube_json_str(key), &label->key) != 0 ||
            arena_copy(&v->arena, kube_json_str(yyjson_mut_obj_iter_get_val(key)), &label->value) !=
                0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

static int volume_read(struct volume_face *v, yyjson_mut_val *volume)
{
    yyjson_mut_val *spec = kube_json_get(volume, "spec");
    yyjson_mut_val *claim = kube_json_get(spec, "claimRef");
    struct kvs_view storage_class;

    v->size = size_read(kube_json_get(spec, "capacity"));
    v->modes = modes_read(kube_json_get(spec, "accessModes"));
    v->is_block = kube_json_is(spec, "volumeMode", "Block");
    v->is_available = kube_json_is(kube_json_get(volume, "status"), "phase", "Available");
    v->is_deleting = kube_meta_is_deleting(volume);
    v->has_claim = kube_json_is_set(claim);
    (void)class_read(volume, &storage_class);
    if (arena_copy(&v->arena, kube_meta_name(volume), &v->name) != 0 ||
        arena_copy(&v->arena, storage_class, &v->storage_class) != 0 ||
        arena_copy(&v->arena, kube_json_get_str(spec, "volumeAttributesClassName"),
                   &v->attributes) != 0 ||
        arena_copy(&v->arena, kube_json_get_str(claim, "namespace"), &v->claim_namespace) != 0 ||
        arena_copy(&v->arena, kube_json_get_str(claim, "name"), &v->claim_name) != 0 ||
        arena_copy(&v->arena, kube_json_get_str(claim, "uid"), &v->claim_uid) != 0) {
        return KVS_E_NOMEM;
    }
    return labels_read(v, kube_meta_labels(volume));
}

int volume_face_new(yyjson_mut_val *volume, struct volume_face **ret_face)
{
    struct volume_face *v = kvs_calloc(1, sizeof *v);

    if (v == NULL) {
        return KVS_E_NOMEM;
    }
    arena_set_chunk(&v->arena, CHUNK_BYTES);
    if (volume_read(v, volume) != 0) {
        volume_face_free(v);
        return KVS_E_NOMEM;
    }
    *ret_face = v;
    return 0;
}

void volume_face_free(struct volume_face *v)
{
    if (v != NULL) {
        arena_fini(&v->arena);
        kvs_free(v);
    }
}

/* --- claims ----------------------------------------------------------------------------------- */

static int selector_read(struct claim_face *c, yyjson_mut_val *selector)
{
    int err = 0;

    if (kube_json_is_set(selector)) {
        err = kube_label_selector_read(selector, &c->selector, NULL);
        if (err == KVS_E_INVALID) {
            err = kube_label_selector_read(NULL, &c->selector, NULL); /* selects nothing */
        }
        c->has_selector = err == 0;
    }
    return err;
}

static int claim_read(struct claim_face *c, yyjson_mut_val *claim)
{
    yyjson_mut_val *spec = kube_json_get(claim, "spec");
    struct kvs_view storage_class;
    struct kvs_view node = {NULL, 0};
    struct kvs_view yes;

    c->size = size_read(kube_json_get(kube_json_get(spec, "resources"), "requests"));
    c->modes = modes_read(kube_json_get(spec, "accessModes"));
    c->is_block = kube_json_is(spec, "volumeMode", "Block");
    c->is_deleting = kube_meta_is_deleting(claim);
    c->is_bound = kube_meta_annotation(claim, VIEW_LITERAL(VOLUME_BIND_COMPLETED), &yes);
    c->has_class = class_read(claim, &storage_class);
    (void)kube_meta_annotation(claim, VIEW_LITERAL(VOLUME_SELECTED_NODE), &node);
    if (arena_copy(&c->arena, kube_meta_namespace(claim), &c->namespace) != 0 ||
        arena_copy(&c->arena, kube_meta_name(claim), &c->name) != 0 ||
        arena_copy(&c->arena, kube_meta_uid(claim), &c->uid) != 0 ||
        arena_copy(&c->arena, storage_class, &c->storage_class) != 0 ||
        arena_copy(&c->arena, kube_json_get_str(spec, "volumeAttributesClassName"),
                   &c->attributes) != 0 ||
        arena_copy(&c->arena, kube_json_get_str(spec, "volumeName"), &c->volume) != 0 ||
        arena_copy(&c->arena, node, &c->node) != 0) {
        return KVS_E_NOMEM;
    }
    return selector_read(c, kube_json_get(spec, "selector"));
}

int claim_face_new(yyjson_mut_val *claim, struct claim_face **ret_face)
{
    struct claim_face *c = kvs_calloc(1, sizeof *c);

    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    arena_set_chunk(&c->arena, CHUNK_BYTES);
    if (claim_read(c, claim) != 0) {
        claim_face_free(c);
        return KVS_E_NOMEM;
    }
    *ret_face = c;
    return 0;
}

void claim_face_free(struct claim_face *c)
{
    if (c == NULL) {
        return;
    }
    if (c->has_selector) {
        kube_label_selector_fini(&c->selector);
    }
    arena_fini(&c->arena);
    kvs_free(c);
}
