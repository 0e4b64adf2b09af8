/* Answers that hold for a while: bytes by the bytes of a question. One thread at a time. */
#ifndef KUBE_KUBELET_ANSWERS_H
#define KUBE_KUBELET_ANSWERS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "kvstore/types.h"

enum { KUBELET_ANSWERS_MAX = 4096 };

struct kubelet_answers {
    struct list items; /* the oldest first */
    size_t n;
};

void kubelet_answers_init(struct kubelet_answers *a);
void kubelet_answers_fini(struct kubelet_answers *a);

/* Copies both; the oldest answer goes if there are too many. Without memory nothing is kept. */
void kubelet_answers_put(struct kubelet_answers *a,
                         struct kvs_view question,
                         struct kvs_view answer,
                         uint64_t until_ms);

/* False: there is none, or none that still holds. `ret_answer` lives until the next change. */
bool kubelet_answers_get(struct kubelet_answers *a,
                         struct kvs_view question,
                         uint64_t now_ms,
                         struct kvs_view *ret_answer);

#endif
