#include "kube/node/kubelet/driver/runtime/shims.h"

#include <string.h>

#include "base/alloc.h"
#include "kube/object/json/fields.h"

#define GROUP "io.containerd.runc.v2.group"

enum {
    PATIENCE_MS = 30000,
    JOINS_MAX = 1000, /* a shim was not written to outlive countless pods */
};

struct shim {
    char *group; /* the ID of its first sandbox; under another name it leaves its socket behind */
    unsigned n_pods;
    unsigned joins_left;
};

/* Other volumes and devices can make a start hang, and a neighbour's start can make a probe's
 * command time out. */
static bool may_share(const struct pod *p)
{
    struct corev1_pod_spec spec = FIELD(JSON_AS(corev1_pod, pod_object(p)), spec);

    if (p->kubelet->options.pods_per_shim < 2 || FIELD_IS_SET(spec, runtimeClassName) ||
        FIELD_IS_SET(spec, resourceClaims)) {
        return false;
    }
    FIELD_EACH(v, spec, volumes) {
        if (!FIELD_IS_SET(v, emptyDir) && !FIELD_IS_SET(v, configMap) && !FIELD_IS_SET(v, secret) &&
            !FIELD_IS_SET(v, projected) && !FIELD_IS_SET(v, downwardAPI)) {
            return false;
        }
    }
    for (size_t i = 0; i < p->worker->n_containers; i++) {
        struct corev1_container c = JSON_AS(corev1_container, pod_container(p, (int)i));

        if (FIELD_IS_SET(c, livenessProbe, exec) || FIELD_IS_SET(c, readinessProbe, exec) ||
            FIELD_IS_SET(c, startupProbe, exec)) {
            return false;
        }
    }
    return true;
}

static bool are_neighbours(const struct pod *a, const struct pod *b)
{
    return strcmp(a->worker->namespace, b->worker->namespace) == 0;
}

static bool is_ending(const struct pod *p)
{
    return p->worker->deleting || p->worker->over;
}

/* A shim ends with its last pod, so it needs one that stays while the new pod starts. */
static struct shim *find_shim(const struct pod *p)
{
    LIST_FOREACH(it, &p->kubelet->pods)
    {
        const struct pod *other = list_entry(it, struct pod, node);
        struct shim *s = other->shim;

        if (s != NULL && s->joins_left > 0 && s->n_pods < p->kubelet->options.pods_per_shim &&
            other->worker->sandbox == KUBELET_SANDBOX_READY && !is_ending(other) &&
            are_neighbours(p, other)) {
            return s;
        }
    }
    return NULL;
}

static void release_shim(struct pod *p)
{
    if (p->shim != NULL && --p->shim->n_pods == 0) {
        kvs_free(p->shim->group);
        kvs_free(p->shim);
    }
    p->shim = NULL;
}

void shims_leave(struct pod *p)
{
    if (p->shim != NULL && !is_ending(p)) {
        p->shim->joins_left = 0; /* the shim may have crashed */
    }
    release_shim(p);
}

void shims_annotate(const struct pod *p, struct arena *arena, Cri__PodSandboxConfig *config)
{
    Cri__Annotation **kept;
    size_t n = 0;

    if (p->kubelet->options.pods_per_shim < 2) {
        return;
    }
    kept = pbc_list(arena, config->n_annotations + 1, sizeof **kept);
    for (size_t i = 0; i < config->n_annotations; i++) {
        if (strcmp(config->annotations[i]->key, GROUP) != 0) {
            kept[n++] = config->annotations[i];
        }
    }
    if (p->shim != NULL) {
        *kept[n++] = (Cri__Annotation){.key = GROUP, .value = pbc_bytes(view_str(p->shim->group))};
    }
    config->annotations = kept;
    config->n_annotations = n;
}

/* --- turns ------------------------------------------------------------------------------------ */

/* A namespace has a turn for each CPU. More would only add to the memory of runc's processes. */
static bool must_wait(const struct shim_turn *t)
{
    const struct kubelet *k = t->pod->kubelet;
    unsigned n = 0;

    LIST_FOREACH(it, &k->runtime.turns)
    {
        const struct shim_turn *other = list_entry(it, struct shim_turn, node);
        bool makes_shim = other->makes_sandbox && other->pod->shim == NULL;

        if (are_neighbours(t->pod, other->pod) &&
            (++n >= k->node.machine.cpus || (makes_shim && t->makes_sandbox))) {
            return true;
        }
    }
    return false;
}

void shims_advance(struct kubelet *k)
{
    LIST_FOREACH_SAFE(it, after, &k->runtime.waiting_turns)
    {
        struct shim_turn *t = list_entry(it, struct shim_turn, node);
        struct shim *s;

        if (!k->stopping && must_wait(t)) {
            continue;
        }
        s = t->makes_sandbox ? find_shim(t->pod) : NULL;
        if (s != NULL) {
            s->n_pods++;
            s->joins_left--;
            t->pod->shim = s;
        }
        list_remove(&t->node);
        list_push_back(&k->runtime.turns, &t->node);
        loop_timer_start(&t->patience, PATIENCE_MS);
        t->go(t);
    }
}

static void lose_patience(struct loop_timer *timer)
{
    struct shim_turn *t = container_of(timer, struct shim_turn, patience);

    failure_note(t->pod->kubelet, "SlowStart", t->pod->worker->name,
                 "the runtime has not answered; new pods get another shim");
    if (t->pod->shim != NULL) {
        t->pod->shim->joins_left = 0;
    }
    list_remove(&t->node);
    shims_advance(t->pod->kubelet);
}

void shims_take_turn(struct pod *p,
                     struct shim_turn *t,
                     bool makes_sandbox,
                     void (*go)(struct shim_turn *t))
{
    struct kubelet *k = p->kubelet;

    if (makes_sandbox) {
        shims_leave(p);
    }
    if (!may_share(p)) {
        go(t);
        return;
    }
    *t = (struct shim_turn){.pod = p, .makes_sandbox = makes_sandbox, .go = go};
    loop_timer_init(k->loop, &t->patience, lose_patience);
    /* Pods that have begun are finished first. */
    (makes_sandbox ? list_push_back : list_push_front)(&k->runtime.waiting_turns, &t->node);
    shims_advance(k);
}

void shims_end_turn(struct shim_turn *t, const struct kubelet_answer *answer)
{
    struct pod *p = t->pod;

    if (p == NULL) {
        return;
    }
    list_remove(&t->node);
    loop_timer_stop(&t->patience);
    if (t->makes_sandbox && !answer->ok) {
        release_shim(p);
    } else if (t->makes_sandbox && p->shim == NULL) {
        p->shim = kvs_malloc(sizeof *p->shim);
        *p->shim =
            (struct shim){.group = kvs_strdup(answer->id), .n_pods = 1, .joins_left = JOINS_MAX};
    }
}

const char *shims_id(const struct pod *p)
{
    return p->shim != NULL ? p->shim->group : cri_text(p->worker->sandbox_id);
}
