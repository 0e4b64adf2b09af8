#include "kube/node/kubelet/driver/runtime/turns.h"

#include "kube/node/kubelet/driver/node/machine.h"
#include "kube/node/kubelet/driver/runtime/shims.h"

enum {
    PATIENCE_MS = 30000,
    BYTES_PER_START = 24 << 20, /* several times its need, so that the page cache is spared */
    STARTS_LEAST = 2,
};

static bool makes_sandbox(const struct pod_turn *t)
{
    return t->what == KUBELET_RUN_SANDBOX;
}

/* A stop frees memory, so it neither waits for any nor counts. */
static bool waits_for_memory(const struct pod_turn *t, int64_t available_bytes)
{
    int64_t n = 0;

    LIST_FOREACH(it, &t->pod->kubelet->runtime.turns)
    {
        n += list_entry(it, struct pod_turn, node)->what != KUBELET_STOP_SANDBOX;
    }
    return t->what != KUBELET_STOP_SANDBOX && n >= STARTS_LEAST &&
           n >= available_bytes / BYTES_PER_START;
}

/* A namespace has a turn for each CPU. More would only add to the memory of runc's processes. */
static bool waits_for_shim(const struct pod_turn *t)
{
    const struct kubelet *k = t->pod->kubelet;
    unsigned n = 0;

    LIST_FOREACH(it, &k->runtime.turns)
    {
        const struct pod_turn *other = list_entry(it, struct pod_turn, node);
        bool makes_shim = makes_sandbox(other) && other->pod->shim == NULL;

        if (t->may_share && other->may_share && shims_are_neighbours(t->pod, other->pod) &&
            (++n >= k->node.machine.cpus || (makes_shim && makes_sandbox(t)))) {
            return true;
        }
    }
    return false;
}

void pod_turns_advance(struct kubelet *k)
{
    int64_t available_bytes = list_empty(&k->runtime.waiting_turns) ? 0 : machine_available_bytes();

    LIST_FOREACH_SAFE(it, after, &k->runtime.waiting_turns)
    {
        struct pod_turn *t = list_entry(it, struct pod_turn, node);

        if (!k->stopping && (waits_for_memory(t, available_bytes) || waits_for_shim(t))) {
            continue;
        }
        if (t->may_share && makes_sandbox(t)) {
            shims_join(t->pod);
        }
        list_remove(&t->node);
        list_push_back(&k->runtime.turns, &t->node);
        loop_timer_start(&t->patience, PATIENCE_MS);
        t->go(t);
    }
}

void pod_turns_abandon(struct pod *p)
{
    LIST_FOREACH_SAFE(it, after, &p->kubelet->runtime.waiting_turns)
    {
        struct pod_turn *t = list_entry(it, struct pod_turn, node);

        /* Containers are first in the queue, and a failed start would be shown in their status. */
        if (t->pod == p && makes_sandbox(t)) {
            list_remove(&t->node);
            t->abandoned = true;
            t->go(t);
        }
    }
}

static void lose_patience(struct loop_timer *timer)
{
    struct pod_turn *t = container_of(timer, struct pod_turn, patience);

    failure_note(t->pod->kubelet, "SlowStart", t->pod->worker->name,
                 "the runtime has not answered; other pods no longer wait for this one");
    shims_distrust(t->pod);
    list_remove(&t->node);
    pod_turns_advance(t->pod->kubelet);
}

void pod_turn_take(struct pod *p,
                   struct pod_turn *t,
                   enum kubelet_do what,
                   void (*go)(struct pod_turn *t))
{
    struct kubelet *k = p->kubelet;
    bool shares = shims_may_share(p);

    if (what == KUBELET_STOP_SANDBOX && !shares) {
        go(t);
        return;
    }
    *t = (struct pod_turn){.pod = p, .what = what, .may_share = shares, .go = go};
    if (makes_sandbox(t)) {
        shims_leave(p);
    }
    loop_timer_init(k->loop, &t->patience, lose_patience);
    /* Pods that have begun are finished first. */
    (makes_sandbox(t) ? list_push_back : list_push_front)(&k->runtime.waiting_turns, &t->node);
    pod_turns_advance(k);
}

void pod_turn_end(struct pod_turn *t, const struct kubelet_answer *answer)
{
    if (t->pod == NULL) {
        return;
    }
    list_remove(&t->node);
    loop_timer_stop(&t->patience);
    if (t->may_share && makes_sandbox(t)) {
        shims_see_sandbox(t->pod, answer);
    }
}
