/* A small cache with expiry. Keys (questions) and values (answers) are byte strings. One thread at
 * a time. */
#ifndef KUBE_AUTH_ANSWER_CACHE_H
#define KUBE_AUTH_ANSWER_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "kvstore/types.h"

enum { KUBE_ANSWER_CACHE_MAX = 4096 };

struct kube_answer_cache {
    struct list items; /* oldest first */
    size_t n;
};

void kube_answer_cache_init(struct kube_answer_cache *a);
void kube_answer_cache_fini(struct kube_answer_cache *a);

/* Copies both strings. Evicts the oldest entry if the cache is full. Stores nothing if out of
 * memory. */
void kube_answer_cache_put(struct kube_answer_cache *a,
                           struct kvs_view question,
                           struct kvs_view answer,
                           uint64_t until_ms);

/* False if the entry is missing or has expired. `ret_answer` is valid until the cache changes. */
bool kube_answer_cache_get(struct kube_answer_cache *a,
                           struct kvs_view question,
                           uint64_t now_ms,
                           struct kvs_view *ret_answer);

#endif
