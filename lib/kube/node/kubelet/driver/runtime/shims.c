#include "kube/node/kubelet/driver/runtime/shims.h"

#include <string.h>

#include "base/alloc.h"
#include "kube/node/kubelet/driver/node/machine.h"
#include "kube/object/json/fields.h"

#define GROUP "io.containerd.runc.v2.group"

enum {
    PATIENCE_MS = 30000,
    JOINS_MAX = 1000,           /* a shim was not written to outlive countless pods */
    BYTES_PER_START = 24 << 20, /* several times its need, so that the page cache is spared */
    STARTS_LEAST = 2,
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

static bool makes_sandbox(const struct shim_turn *t)
{
    return t->what == KUBELET_RUN_SANDBOX;
}

/* A stop frees memory, so it neither waits for any nor counts. */
static bool waits_for_memory(const struct shim_turn *t, int64_t available_bytes)
{
    int64_t n = 0;

    LIST_FOREACH(it, &t->pod->kubelet->runtime.turns)
    {
        n += list_entry(it, struct shim_turn, node)->what != KUBELET_STOP_SANDBOX;
    }
    return t->what != KUBELET_STOP_SANDBOX && n >= STARTS_LEAST &&
           n >= available_bytes / BYTES_PER_START;
}

/* A namespace has a turn for each CPU. More would only add to the memory of runc's processes. */
static bool waits_for_shim(const struct shim_turn *t)
{
    const struct kubelet *k = t->pod->kubelet;
    unsigned n = 0;

    LIST_FOREACH(it, &k->runtime.turns)
    {
        const struct shim_turn *other = list_entry(it, struct shim_turn, node);
        bool makes_shim = makes_sandbox(other) && other->pod->shim == NULL;

        if (t->may_share && other->may_share && are_neighbours(t->pod, other->pod) &&
            (++n >= k->node.machine.cpus || (makes_shim && makes_sandbox(t)))) {
            return true;
        }
    }
    return false;
}

void shims_advance(struct kubelet *k)
{
    int64_t available_bytes = list_empty(&k->runtime.waiting_turns) ? 0 : machine_available_bytes();

    LIST_FOREACH_SAFE(it, after, &k->runtime.waiting_turns)
    {
        struct shim_turn *t = list_entry(it, struct shim_turn, node);
        struct shim *s;

        if (!k->stopping && (waits_for_memory(t, available_bytes) || waits_for_shim(t))) {
            continue;
        }
        s = t->may_share && makes_sandbox(t) ? find_shim(t->pod) : NULL;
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
                 "the runtime has not answered; other pods no longer wait for this one");
    if (t->pod->shim != NULL) {
        t->pod->shim->joins_left = 0;
    }
    list_remove(&t->node);
    shims_advance(t->pod->kubelet);
}

void shims_take_turn(struct pod *p,
                     struct shim_turn *t,
                     enum kubelet_do what,
                     void (*go)(struct shim_turn *t))
{
    struct kubelet *k = p->kubelet;
    bool shares = may_share(p);

    if (what == KUBELET_STOP_SANDBOX && !shares) {
        go(t);
        return;
    }
    *t = (struct shim_turn){.pod = p, .what = what, .may_share = shares, .go = go};
    if (makes_sandbox(t)) {
        shims_leave(p);
    }
    loop_timer_init(k->loop, &t->patience, lose_patience);
    /* Pods that have begun are finished first. */
    (makes_sandbox(t) ? list_push_back : list_push_front)(&k->runtime.waiting_turns, &t->node);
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
    if (!t->may_share || !makes_sandbox(t)) {
        return;
    }
    if (!answer->ok) {
        release_shim(p);
    } else if (p->shim == NULL) {
        p->shim = kvs_malloc(sizeof *p->shim);
        *p->shim =
            (struct shim){.group = kvs_strdup(answer->id), .n_pods = 1, .joins_left = JOINS_MAX};
    }
}

const char *shims_id(const struct pod *p)
{
    return p->shim != NULL ? p->shim->group : cri_text(p->worker->sandbox_id);
}
