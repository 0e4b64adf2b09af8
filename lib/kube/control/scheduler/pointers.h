/* A growing set of pointers in no order. */
#ifndef KUBE_SCHED_POINTERS_H
#define KUBE_SCHED_POINTERS_H

#include <stdint.h>

#include "base/alloc.h"

struct pointers {
    void **at;
    uint32_t count;
    uint32_t capacity;
};

/* Adds without looking whether it is there. KVS_E_NOMEM leaves it as it was. */
KVS_MUST_USE static inline int pointers_add(struct pointers *p, void *pointer)
{
    if (p->count == p->capacity) {
        uint32_t capacity = p->capacity > 0 ? p->capacity * 2 : 4;
        void **at = kvs_realloc(p->at, capacity * sizeof *at);

        if (at == NULL) {
            return KVS_E_NOMEM;
        }
        p->at = at;
        p->capacity = capacity;
    }
    p->at[p->count++] = pointer;
    return 0;
}

/* Harmless if it is not there. */
static inline void pointers_remove(struct pointers *p, const void *pointer)
{
    for (uint32_t i = 0; i < p->count; i++) {
        if (p->at[i] == pointer) {
            p->at[i] = p->at[--p->count];
            return;
        }
    }
}

static inline void pointers_fini(struct pointers *p)
{
    kvs_free(p->at);
    *p = (struct pointers){0};
}

#endif
