/* How many keys to ask the store for at once. A page has a fixed time to arrive, and large objects
 * on a slow link can miss it every time. Pages therefore shrink after a miss, and grow again while
 * they come quickly. */
#ifndef KUBE_PAGE_SIZE_H
#define KUBE_PAGE_SIZE_H

#include "kube/storage/registry/store.h"

enum { KUBE_PAGE_QUICK_MS = 1000, KUBE_PAGE_SHRINKS_BY = 4 };

/* All zero at first. */
struct kube_page_size {
    int64_t most; /* keys; 0: as many as are wanted */
    int64_t asked;
    uint64_t asked_ms;
};

/* Returns the limit of the request that is sent now. */
static inline int64_t kube_page_size_ask(struct kube_page_size *s, int64_t wanted, uint64_t now_ms)
{
    s->most = s->most < wanted ? s->most : 0;
    s->asked = s->most > 0 ? s->most : wanted;
    s->asked_ms = now_ms;
    return s->asked;
}

/* Takes that request's status. True if it should be repeated, for a smaller page. */
static inline bool kube_page_size_retries(struct kube_page_size *s, int status, uint64_t now_ms)
{
    if (status == KVS_E_DEADLINE_EXCEEDED && s->asked > 1) {
        s->most = (s->asked + KUBE_PAGE_SHRINKS_BY - 1) / KUBE_PAGE_SHRINKS_BY;
        return true;
    }
    if (status == 0 && now_ms - s->asked_ms < KUBE_PAGE_QUICK_MS) {
        s->most *= 2;
    }
    return false;
}

#endif
