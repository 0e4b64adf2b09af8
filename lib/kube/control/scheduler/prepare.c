#include "kube/control/scheduler/prepare.h"

#include "base/must.h"
#include "kube/control/scheduler/config.h"
#include <stdlib.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/scheduler_int.h"

/* --- wants ------------------------------------------------------------------------------------ */

void sched_wants_clear(struct sched *s)
{
    s->n_wants = 0;
    s->offers.count = 0;
}

/* Finds the waiting pod that has reserved the claim or the volume; NULL if there is none. */
static const struct sched_prepared *
promise_find(const struct sched *s, struct kvs_view claim, struct kvs_view volume)
{
    LIST_FOREACH(it, &s->preparing)
    {
        const struct sched_prepared *p = list_entry(it, struct sched_prepared, node);

        for (size_t i = 0; i < p->n; i++) {
            if ((claim.len > 0 && view_equal(p->promises[i].claim, claim)) ||
                (volume.len > 0 && view_equal(p->promises[i].volume, volume))) {
                return p;
            }
        }
    }
    return NULL;
}

static int compare_offers(const void *a, const void *b)
{
    const struct sched_volume *const *left = a;
    const struct sched_volume *const *right = b;
    int order = kube_quantity_compare(&(*left)->face->size, &(*right)->face->size);

    return order != 0 ? order : view_compare((*left)->key, (*right)->key);
}

static void offers_collect(struct sched *s, struct sched_want *w)
{
    const struct claim_face *claim = w->claim->face;
    struct kube_keymap_at at = {0};
    struct sched_volume *v;

    while (!w->is_meant && (v = kube_keymap_next(&s->volumes, &at, NULL)) != NULL) {
        if (volume_holds(v->face, claim)) {
            w->is_meant = true;
            s->offers.count = w->first;
            must(pointers_add(&s->offers, v));
        } else if (volume_suits(v->face, claim) &&
                   promise_find(s, view_make("", 0), v->key) == NULL) {
            must(pointers_add(&s->offers, v));
        }
    }
    w->n_offers = s->offers.count - w->first;
    if (w->n_offers > 1) {
        qsort(s->offers.at + w->first, w->n_offers, sizeof *s->offers.at, compare_offers);
    }
}

/* Small claims choose first, which leaves the larger volumes for large claims. */
static void wants_insert(struct sched *s, const struct sched_want *w)
{
    size_t at = s->n_wants++;

    while (at > 0 &&
           kube_quantity_compare(&s->wants[at - 1].claim->face->size, &w->claim->face->size) > 0) {
        s->wants[at] = s->wants[at - 1];
        at--;
    }
    s->wants[at] = *w;
}

void sched_wants_add(struct sched *s,
                     const struct sched_claim *claim,
                     const struct sched_storage_class *storage)
{
    struct sched_want w = {.claim = claim, .storage = storage, .first = s->offers.count};
    const struct sched_prepared *other = promise_find(s, claim->key, view_make("", 0));

    if (s->n_wants == s->wants_max) {
        size_t max = s->wants_max > 0 ? s->wants_max * 2 : 4;
        struct sched_want *wants = kvs_realloc(s->wants, max * sizeof *wants);

        s->wants = wants;
        s->wants_max = max;
    }
    if (other != NULL) {
        w.is_prepared = true;
        w.node = other->pod->node->name;
    } else if (claim->face->node.len > 0) {
        w.node = claim->face->node;
    } else {
        offers_collect(s, &w);
    }
    wants_insert(s, &w);
}

static bool offer_is_taken(const struct sched *s, size_t n, const struct sched_volume *v)
{
    for (size_t i = 0; i < n; i++) {
        if (s->wants[i].chosen == v) {
            return true;
        }
    }
    return false;
}

static bool class_provisions(const struct sched_storage_class *storage, const struct sched_node *n)
{
    return storage->provisions &&
           (storage->places == NULL || kube_needs_match(storage->places, &n->face));
}

enum sched_said sched_wants_fit(struct sched *s, const struct sched_node *n)
{
    for (size_t i = 0; i < s->n_wants; i++) {
        struct sched_want *w = &s->wants[i];

        w->chosen = NULL;
        w->capacity = -1;
        for (uint32_t j = 0; j < w->n_offers && w->chosen == NULL; j++) {
            struct sched_volume *v = s->offers.at[w->first + j];

            if (kube_needs_match(v->needs, &n->face) && !offer_is_taken(s, i, v)) {
                w->chosen = v;
            }
        }
        if (w->node.len > 0 && !view_equal(w->node, n->name)) {
            return SCHED_SAID_NO_VOLUMES;
        }
        if (w->chosen != NULL || w->is_prepared) {
            continue;
        }
        if (w->is_meant || !class_provisions(w->storage, n)) {
            return SCHED_SAID_NO_VOLUMES;
        }
        if (!sched_has_room(s, w->storage, &w->claim->face->size, n, &w->capacity)) {
            return SCHED_SAID_NO_ROOM;
        }
    }
    return SCHED_FITS;
}

/* --- pods that wait for their claims ---------------------------------------------------------- */

static struct kvs_view text_keep(char **at, struct kvs_view text)
{
    struct kvs_view kept = view_make(*at, text.len);

    if (text.len > 0) {
        memcpy(*at, text.data, text.len);
    }
    *at += text.len;
    return kept;
}

static struct sched_prepared *prepared_new(const struct sched *s)
{
    size_t len = 0;
    struct sched_prepared *p;
    char *texts;

    for (size_t i = 0; i < s->n_wants; i++) {
        len += s->wants[i].claim->key.len +
               (s->wants[i].chosen != NULL ? s->wants[i].chosen->key.len : 0);
    }
    p = kvs_calloc(1, sizeof *p + s->n_wants * sizeof p->promises[0] + len);
    texts = (char *)(p->promises + s->n_wants);
    for (p->n = 0; p->n < s->n_wants; p->n++) {
        const struct sched_want *w = &s->wants[p->n];
        struct sched_promise *promise = &p->promises[p->n];

        promise->claim = text_keep(&texts, w->claim->key);
        promise->volume = text_keep(&texts, w->chosen != NULL ? w->chosen->key : view_make("", 0));
        promise->is_shared = w->is_prepared;
    }
    return p;
}

/* Profiles may have different timeouts. */
static void prepared_insert(struct sched *s, struct sched_prepared *p)
{
    struct list *after = s->preparing.prev;

    while (after != &s->preparing &&
           list_entry(after, struct sched_prepared, node)->until_ms > p->until_ms) {
        after = after->prev;
    }
    list_push_front(after, &p->node);
}

void sched_prepare(struct sched *s,
                   struct sched_pod *pod,
                   uint64_t now_ms,
                   struct sched_decision *d)
{
    bool fits = sched_wants_fit(s, pod->node) == SCHED_FITS; /* other nodes were tried since */
    struct sched_prepared *p = prepared_new(s);
    struct sched_choice *choices = kvs_calloc(s->n_wants, sizeof *choices);

    kvs_assert(fits && pod->prepared == NULL);
    kvs_free(s->choice_list);
    s->choice_list = choices;
    p->pod = pod;
    p->until_ms = now_ms + pod->class->profile->bind_timeout_ms;
    pod->prepared = p;
    prepared_insert(s, p);
    d->outcome = SCHED_PREPARE;
    d->choices = choices;
    for (size_t i = 0; i < p->n; i++) {
        if (!p->promises[i].is_shared) {
            choices[d->n_choices++] =
                (struct sched_choice){p->promises[i].claim, p->promises[i].volume};
        }
    }
}

void sched_prepare_end(struct sched_pod *pod)
{
    if (pod->prepared != NULL) {
        list_remove(&pod->prepared->node);
        kvs_free(pod->prepared);
        pod->prepared = NULL;
    }
}

static struct sched_pod *relies_on(const struct sched *s, const struct sched_prepared *gone)
{
    LIST_FOREACH(it, &s->preparing)
    {
        const struct sched_prepared *p = list_entry(it, struct sched_prepared, node);

        for (size_t i = 0; i < p->n; i++) {
            for (size_t j = 0; j < gone->n && p->promises[i].is_shared; j++) {
                if (view_equal(p->promises[i].claim, gone->promises[j].claim)) {
                    return p->pod;
                }
            }
        }
    }
    return NULL;
}

int sched_prepare_drop(struct sched *s, struct sched_pod *pod, uint64_t now_ms)
{
    struct sched_prepared *gone = pod->prepared;
    struct sched_pod *other;
    int err = 0;

    if (gone == NULL) {
        return 0;
    }
    list_remove(&gone->node);
    pod->prepared = NULL;
    while (err == 0 && (other = relies_on(s, gone)) != NULL) {
        err = sched_unbind(s, other->key, other->uid, now_ms);
    }
    kvs_free(gone);
    return err;
}

/* --- waiting for claims to be bound ----------------------------------------------------------- */

enum prepared_state { PREPARED_WAITS, PREPARED_READY, PREPARED_FAILED };

static enum prepared_state
promise_look(struct sched *s, struct sched_promise *p, const struct sched_node *n)
{
    const struct sched_claim *claim = kube_keymap_get(&s->claims, p->claim);
    const struct sched_volume *volume;

    buf_clear(&s->message);
    if (claim == NULL) {
        buf_printf(&s->message, "persistentvolumeclaim \"%.*s\" not found", (int)p->claim.len,
                   (const char *)p->claim.data);
        return PREPARED_FAILED;
    }
    if (claim->volume.len > 0) {
        volume = kube_keymap_get(&s->volumes, claim->volume);
        if (volume != NULL && !kube_needs_match(volume->needs, &n->face)) {
            buf_printf(&s->message,
                       "pv \"%.*s\" node affinity doesn't match node \"%.*s\": no matching "
                       "NodeSelectorTerms",
                       (int)volume->key.len, (const char *)volume->key.data, (int)n->name.len,
                       (const char *)n->name.data);
            return PREPARED_FAILED;
        }
        return volume == NULL ? PREPARED_WAITS : PREPARED_READY;
    }
    if (view_equal(claim->face->node, n->name)) {
        p->is_told = true;
    } else if (p->is_told) { /* the provisioner has removed the selected node */
        buf_printf(&s->message, "provisioning failed for PVC \"%.*s\"", (int)claim->face->name.len,
                   (const char *)claim->face->name.data);
        return PREPARED_FAILED;
    }
    return PREPARED_WAITS;
}

static enum prepared_state prepared_look(struct sched *s, struct sched_prepared *p, uint64_t now_ms)
{
    enum prepared_state state = PREPARED_READY;

    for (size_t i = 0; i < p->n && state != PREPARED_FAILED; i++) {
        enum prepared_state one = promise_look(s, &p->promises[i], p->pod->node);

        state = one == PREPARED_READY ? state : one;
    }
    if (state == PREPARED_WAITS && now_ms >= p->until_ms) {
        buf_clear(&s->message);
        buf_append_str(&s->message, "context deadline exceeded");
        state = PREPARED_FAILED;
    }
    return state;
}

/* The reason is in s->message. */
static int
prepared_fail(struct sched *s, struct sched_pod *pod, uint64_t now_ms, struct sched_decision *d)
{
    static const char what[] = "running PreBind plugin \"VolumeBinding\": binding volumes: ";
    struct buf why = s->message;

    buf_init(&s->message);
    buf_append_str(&s->message, what);
    buf_append_view(&s->message, buf_view(&why));
    buf_fini(&why);
    d->outcome = SCHED_FAILED;
    d->is_error = true;
    d->message = buf_view(&s->message);
    return sched_unbind(s, pod->key, pod->uid, now_ms);
}

static const struct sched_prepared *prepared_first(const struct sched *s)
{
    return list_empty(&s->preparing) ? NULL
                                     : list_entry(s->preparing.next, struct sched_prepared, node);
}

uint64_t sched_prepared_due_ms(const struct sched *s)
{
    const struct sched_prepared *p = prepared_first(s);

    return p == NULL ? UINT64_MAX : p->until_ms;
}

int sched_prepared_next(struct sched *s,
                        uint64_t now_ms,
                        struct sched_decision *d,
                        bool *ret_decided)
{
    *ret_decided = false;
    if (!s->volumes_moved && now_ms < sched_prepared_due_ms(s)) {
        return 0;
    }
    LIST_FOREACH_SAFE(it, after, &s->preparing)
    {
        struct sched_prepared *p = list_entry(it, struct sched_prepared, node);
        struct sched_pod *pod = p->pod;
        enum prepared_state state = prepared_look(s, p, now_ms);

        if (state == PREPARED_WAITS) {
            continue;
        }
        if (state == PREPARED_READY && pod->reservation != NULL) {
            sched_prepare_end(pod); /* it is bound when its devices are ready, too */
            continue;
        }
        *d = sched_decision_of(s, pod);
        d->follows_prepare = true;
        d->node = pod->node->name;
        *ret_decided = true;
        if (state == PREPARED_FAILED) {
            d->node = view_make("", 0);
            return prepared_fail(s, pod, now_ms, d);
        }
        d->outcome = SCHED_BIND;
        sched_prepare_end(pod);
        return 0;
    }
    s->volumes_moved = false;
    return 0;
}
