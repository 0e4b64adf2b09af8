/* Claims, volumes and their classes, as far as a pod has to wait for them or goes where they are.
 */
#include "base/view.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/json/edit.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler_int.h"

/* Objects that are one piece of memory: the struct, then its texts. */
struct texts {
    char *at;
};

static struct kvs_view text_keep(struct texts *t, struct kvs_view text)
{
    struct kvs_view kept = view_make(t->at, text.len);

    if (text.len > 0) {
        memcpy(t->at, text.data, text.len);
    }
    t->at += text.len;
    return kept;
}

/* --- claims --- */

enum { VOLUME_ONCE_POD = 1 << 3 }; /* among the modes of volume/face.c */

static void claim_free(struct sched_claim *c)
{
    if (c != NULL) {
        claim_face_free(c->face);
        kvs_free(c);
    }
}

int sched_claim_apply(struct sched *s, struct kvs_view key, yyjson_mut_val *object)
{
    struct kvs_view phase = kube_json_get_str(kube_json_get(object, "status"), "phase");
    struct kvs_view owner = kube_json_get_str(kube_meta_controller(object), "uid");
    struct sched_claim *c;
    struct texts texts;

    s->volumes_moved = true;
    claim_free(kube_keymap_remove(&s->claims, key));
    if (object == NULL) {
        return 0;
    }
    c = kvs_calloc(1, sizeof *c + key.len + owner.len);
    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    texts.at = (char *)(c + 1);
    c->key = text_keep(&texts, key);
    c->owner = text_keep(&texts, owner);
    c->lost = view_equal_str(phase, "Lost");
    if (claim_face_new(object, &c->face) != 0 || sched_keep(&s->claims, c->key, c) != 0) {
        claim_free(c);
        return KVS_E_NOMEM;
    }
    c->for_one_pod = (c->face->modes & VOLUME_ONCE_POD) != 0;
    /* Named and not yet bound is not bound. */
    c->volume = view_equal_str(phase, "Bound") ? c->face->volume : view_make("", 0);
    return 0;
}

/* --- volumes --- */

static void volume_free(struct sched_volume *v)
{
    if (v != NULL) {
        kube_needs_unref(v->needs);
        volume_face_free(v->face);
        kvs_free(v);
    }
}

int sched_volume_apply(struct sched *s, struct kvs_view key, yyjson_mut_val *object)
{
    yyjson_mut_val *affinity = kube_json_get(kube_json_get(object, "spec"), "nodeAffinity");
    struct kvs_view driver =
        kube_json_get_str(kube_json_get(kube_json_get(object, "spec"), "csi"), "driver");
    struct sched_volume *v;
    struct texts texts;

    s->volumes_moved = true;
    volume_free(kube_keymap_remove(&s->volumes, key));
    if (object == NULL) {
        return 0;
    }
    v = kvs_calloc(1, sizeof *v + key.len + driver.len);
    if (v == NULL) {
        return KVS_E_NOMEM;
    }
    texts.at = (char *)(v + 1);
    v->key = text_keep(&texts, key);
    v->driver = text_keep(&texts, driver);
    if (volume_face_new(object, &v->face) != 0 ||
        kube_needs_make(NULL, kube_json_get(affinity, "required"), NULL, NULL, &v->needs) != 0 ||
        sched_keep(&s->volumes, v->key, v) != 0) {
        volume_free(v);
        return KVS_E_NOMEM;
    }
    return 0;
}

/* --- classes --- */

static void storage_class_free(struct sched_storage_class *c)
{
    if (c != NULL) {
        kube_needs_unref(c->places);
        kvs_free(c);
    }
}

/* A topology's terms say of labels what a node selector says with In. */
static int places_read(yyjson_mut_val *topologies, struct kube_needs **ret_needs)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *selector = e.doc == NULL ? NULL : edit_new(&e);
    yyjson_mut_arr_iter terms = yyjson_mut_arr_iter_with(topologies);
    yyjson_mut_val *topology;
    int err = KVS_E_NOMEM;

    while (selector != NULL && (topology = yyjson_mut_arr_iter_next(&terms)) != NULL) {
        yyjson_mut_arr_iter it =
            yyjson_mut_arr_iter_with(kube_json_get(topology, "matchLabelExpressions"));
        yyjson_mut_val *term = edit_new(&e);
        yyjson_mut_val *label;

        while ((label = yyjson_mut_arr_iter_next(&it)) != NULL) {
            yyjson_mut_val *in = edit_new(&e);

            edit_copy(&e, in, "key", kube_json_get(label, "key"));
            edit_text(&e, in, "operator", VIEW_LITERAL("In"));
            edit_copy(&e, in, "values", kube_json_get(label, "values"));
            edit_append(&e, term, "matchExpressions", in);
        }
        edit_append(&e, selector, "nodeSelectorTerms", term);
    }
    if (selector != NULL && !e.failed) {
        err = kube_needs_make(NULL, selector, NULL, NULL, ret_needs);
    }
    yyjson_mut_doc_free(e.doc);
    return err;
}

int sched_storage_class_apply(struct sched *s, struct kvs_view key, yyjson_mut_val *object)
{
    yyjson_mut_val *topologies = kube_json_get(object, "allowedTopologies");
    struct kvs_view provisioner = kube_json_get_str(object, "provisioner");
    struct sched_storage_class *c;
    struct texts texts;

    storage_class_free(kube_keymap_remove(&s->storage_classes, key));
    if (object == NULL) {
        return 0;
    }
    c = kvs_calloc(1, sizeof *c + key.len + provisioner.len);
    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    texts.at = (char *)(c + 1);
    c->key = text_keep(&texts, key);
    c->provisioner = text_keep(&texts, provisioner);
    c->waits = kube_json_is(object, "volumeBindingMode", "WaitForFirstConsumer");
    c->provisions = provisioner.len > 0 && !view_equal_str(provisioner, VOLUME_NO_PROVISIONER);
    if ((!kube_json_is_empty(topologies) && places_read(topologies, &c->places) != 0) ||
        sched_keep(&s->storage_classes, c->key, c) != 0) {
        storage_class_free(c);
        return KVS_E_NOMEM;
    }
    return 0;
}

void sched_volumes_fini(struct sched *s)
{
    struct kube_keymap_at at = {0};
    void *object;

    while ((object = kube_keymap_next(&s->volumes, &at, NULL)) != NULL) {
        volume_free(object);
    }
    at = (struct kube_keymap_at){0};
    while ((object = kube_keymap_next(&s->claims, &at, NULL)) != NULL) {
        claim_free(object);
    }
    at = (struct kube_keymap_at){0};
    while ((object = kube_keymap_next(&s->storage_classes, &at, NULL)) != NULL) {
        storage_class_free(object);
    }
    kube_keymap_fini(&s->volumes);
    kube_keymap_fini(&s->claims);
    kube_keymap_fini(&s->storage_classes);
    kvs_free(s->wants);
    kvs_free(s->choice_list);
    pointers_fini(&s->offers);
}
