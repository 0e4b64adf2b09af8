/* The binder's cache of volumes and waiting claims. Parsing an object costs far more than matching
 * it, and each new claim is matched against all volumes. */
#include "base/alloc.h"
#include "base/attr.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/control/controllers/storage/binder_int.h"
#include "kube/control/controllers/text_id.h"

/* How long a chosen volume stays reserved for its claim, unless the volume changes. */
#define CHOSEN_NS UINT64_C(10000000000)

struct binder_volume {
    struct volume_face *face; /* its name is the key */
    uint64_t revision;
    uint64_t chosen_for; /* the claim's uid, as text_id; 0: not reserved */
    uint64_t chosen_ns;
};

struct binder_waiting {
    struct claim_face *face;
    char key[]; /* ended by a NUL */
};

static yyjson_mut_doc *item_parse(const struct kube_item *item)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc = NULL;

    return kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) == 0 ? doc
                                                                                            : NULL;
}

/* --- volumes ---------------------------------------------------------------------------------- */

static void volume_free(struct binder_volume *v)
{
    if (v != NULL) {
        volume_face_free(v->face);
        kvs_free(v);
    }
}

void binder_forget_volume(struct binder *b, struct kvs_view name)
{
    volume_free(kube_keymap_remove(&b->volumes, name));
}

static struct binder_volume *volume_read(struct binder *b, const struct kube_item *item)
{
    yyjson_mut_doc *doc = item_parse(item);
    struct binder_volume *v;
    void *old = NULL;

    if (doc == NULL) {
        return NULL;
    }
    v = kvs_calloc(1, sizeof *v);
    must(volume_face_new(yyjson_mut_doc_get_root(doc), &v->face));
    yyjson_mut_doc_free(doc);
    v->revision = item->revision;
    must(kube_keymap_put(&b->volumes, v->face->name, v, &old));
    volume_free(old);
    return v;
}

static struct binder_volume *volume_find(struct binder *b, const struct kube_item *item)
{
    struct binder_volume *v = kube_keymap_get(&b->volumes, item->name);

    return v != NULL && v->revision == item->revision ? v : volume_read(b, item);
}

const struct volume_face *binder_face(struct binder *b, const struct kube_item *volume)
{
    const struct binder_volume *v = volume_find(b, volume);

    return v == NULL ? NULL : v->face;
}

static bool volume_is_promised(const struct binder_volume *v, uint64_t claim, uint64_t now_ns)
{
    return v->chosen_for != 0 && v->chosen_for != claim && now_ns - v->chosen_ns < CHOSEN_NS;
}

/* Prefers fewer access modes, then the smaller size. */
static bool volume_is_better(const struct volume_face *a, const struct volume_face *b)
{
    int modes = __builtin_popcount(a->modes) - __builtin_popcount(b->modes);

    return modes != 0 ? modes < 0 : kube_quantity_compare(&a->size, &b->size) < 0;
}

const struct kube_item *
binder_choose(struct control_sync *s, const struct claim_face *claim, bool only_own)
{
    const struct kube_cache *cache = control_cache(s->control, "persistentvolumes");
    uint64_t uid = text_id(claim->uid);
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *item;
    const struct kube_item *best = NULL;
    struct binder_volume *chosen = NULL;

    while ((item = kube_keymap_next(&cache->objects, &at, NULL)) != NULL) {
        struct binder_volume *v = volume_find(s->state, item);

        if (v == NULL) {
            s->edit.failed = true;
            return NULL;
        }
        if (volume_holds(v->face, claim)) {
            return item;
        }
        if (!only_own && volume_suits(v->face, claim) &&
            !volume_is_promised(v, uid, s->steady_ns) &&
            (chosen == NULL || volume_is_better(v->face, chosen->face))) {
            chosen = v;
            best = item;
        }
    }
    if (chosen != NULL) {
        chosen->chosen_for = uid;
        chosen->chosen_ns = s->steady_ns;
    }
    return best;
}

/* --- claims ----------------------------------------------------------------------------------- */

struct claim_face *binder_read_claim(const struct kube_item *item)
{
    yyjson_mut_doc *doc = item_parse(item);
    struct claim_face *face = NULL;

    if (doc != NULL && claim_face_new(yyjson_mut_doc_get_root(doc), &face) != 0) {
        face = NULL;
    }
    yyjson_mut_doc_free(doc);
    return face;
}

static void waiting_free(struct binder_waiting *w)
{
    if (w != NULL) {
        claim_face_free(w->face);
        kvs_free(w);
    }
}

void binder_forget_claim(struct binder *b, struct kvs_view key)
{
    waiting_free(kube_keymap_remove(&b->waiting, key));
}

void binder_wait(struct binder *b, struct kvs_view key, struct claim_face *face)
{
    struct binder_waiting *w = kvs_calloc(1, sizeof *w + key.len + 1);
    void *old = NULL;

    w->face = face;
    memcpy(w->key, key.data, key.len);
    must(kube_keymap_put(&b->waiting, view_make(w->key, key.len), w, &old));
    waiting_free(old);
}

void binder_wake_for_volume(struct control_map *m, const struct volume_face *volume)
{
    const struct binder *b = control_map_state(m);
    struct kube_keymap_at at = {0, 0};
    const struct binder_waiting *w;

    while ((w = kube_keymap_next(&b->waiting, &at, NULL)) != NULL) {
        if (volume_suits(volume, w->face)) {
            control_map_key(m, view_str(w->key));
        }
    }
}

void binder_wake_for_class(struct control_map *m, struct kvs_view name)
{
    const struct binder *b = control_map_state(m);
    struct kube_keymap_at at = {0, 0};
    const struct binder_waiting *w;

    while ((w = kube_keymap_next(&b->waiting, &at, NULL)) != NULL) {
        if (!w->face->has_class || view_equal(w->face->storage_class, name)) {
            control_map_key(m, view_str(w->key));
        }
    }
}

void binder_fini(void *state)
{
    struct binder *b = state;
    struct kube_keymap_at at = {0, 0};
    void *object;

    while ((object = kube_keymap_next(&b->volumes, &at, NULL)) != NULL) {
        volume_free(object);
    }
    kube_keymap_fini(&b->volumes);
    at = (struct kube_keymap_at){0, 0};
    while ((object = kube_keymap_next(&b->waiting, &at, NULL)) != NULL) {
        waiting_free(object);
    }
    kube_keymap_fini(&b->waiting);
}
