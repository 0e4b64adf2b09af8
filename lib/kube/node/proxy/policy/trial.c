/* Finds the policies that make the kernel reject a script, by bisecting those that it has not
 * accepted yet. A policy that changes while a script is being written (`is_changed`) was not in
 * it. */
#include "base/view.h"
#include "kube/node/proxy/policy/world_int.h"

#define EACH_POLICY(w, at, p)                                                                      \
    for (struct kube_keymap_at at =                                                                \
             kube_keymap_seek(&(w)->objects[POLICY_POLICIES], view_make("", 0));                   \
         ((p) = kube_keymap_next(&(w)->objects[POLICY_POLICIES], &(at), NULL)) != NULL;)

static bool is_on_trial(const struct world_policy *p)
{
    return p->trial == POLICY_UNTRIED && p->is_needed && !p->is_changed && p->policy != NULL;
}

static void trial_set(struct policy_world *w, struct world_policy *p, enum policy_trial trial)
{
    p->trial = trial;
    p->is_changed = true;
    w->chooses = true;
    w->is_dirty = true;
}

void world_accept(struct policy_world *w)
{
    struct world_policy *p;

    if (!w->has_trials) {
        return;
    }
    w->has_trials = false;
    EACH_POLICY(w, at, p)
    {
        if (is_on_trial(p)) {
            p->trial = POLICY_ACCEPTED;
        } else if (p->trial == POLICY_WAITING) {
            trial_set(w, p, POLICY_UNTRIED);
        }
    }
}

bool policy_world_rejected(struct policy_world *w)
{
    struct world_policy *p;
    size_t n = 0;
    size_t seen = 0;

    EACH_POLICY(w, at, p)
    {
        n += is_on_trial(p) ? 1 : 0;
    }
    EACH_POLICY(w, at, p)
    {
        if (n == 0 && (p->trial == POLICY_WAITING || p->trial == POLICY_REJECTED)) {
            trial_set(w, p, POLICY_UNTRIED); /* closing them has not helped */
        } else if (is_on_trial(p) && seen++ >= n / 2) {
            trial_set(w, p, n == 1 ? POLICY_REJECTED : POLICY_WAITING);
        }
    }
    return n > 0;
}

void policy_world_retry(struct policy_world *w)
{
    struct world_policy *p;

    EACH_POLICY(w, at, p)
    {
        if (p->trial == POLICY_REJECTED) {
            trial_set(w, p, POLICY_UNTRIED);
        }
    }
}

void policy_world_report(struct policy_world *w,
                         void (*report)(void *ctx, struct kvs_view key, bool is_too_large),
                         void *ctx)
{
    struct world_policy *p;

    EACH_POLICY(w, at, p)
    {
        if ((p->trial == POLICY_REJECTED || p->trial == POLICY_TOO_LARGE) && p->is_needed &&
            !p->is_reported) {
            p->is_reported = true;
            report(ctx, p->entry.key, p->trial == POLICY_TOO_LARGE);
        }
    }
}
