#include "kube/access/auth/answer_cache.h"

#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"

struct answer {
    struct list node;
    uint64_t until_ms;
    size_t question_len;
    size_t answer_len;
    char text[]; /* the question, then the answer */
};

void kube_answer_cache_init(struct kube_answer_cache *a)
{
    list_init(&a->items);
    a->n = 0;
}

static void answer_drop(struct kube_answer_cache *a, struct answer *old)
{
    list_remove(&old->node);
    a->n--;
    kvs_free(old);
}

void kube_answer_cache_fini(struct kube_answer_cache *a)
{
    while (!list_empty(&a->items)) {
        answer_drop(a, list_entry(a->items.next, struct answer, node));
    }
}

static struct answer *answer_find(const struct kube_answer_cache *a, struct kvs_view question)
{
    LIST_FOREACH(it, &a->items)
    {
        struct answer *known = list_entry(it, struct answer, node);

        if (view_equal(view_make(known->text, known->question_len), question)) {
            return known;
        }
    }
    return NULL;
}

void kube_answer_cache_put(struct kube_answer_cache *a,
                           struct kvs_view question,
                           struct kvs_view answer,
                           uint64_t until_ms)
{
    struct answer *old = answer_find(a, question);
    struct answer *new = kvs_malloc(sizeof *new + question.len + answer.len);

    if (old == NULL && a->n == KUBE_ANSWER_CACHE_MAX) {
        old = list_entry(a->items.next, struct answer, node);
    }
    if (old != NULL) {
        answer_drop(a, old);
    }
    if (new == NULL) {
        return;
    }
    new->until_ms = until_ms;
    new->question_len = question.len;
    new->answer_len = answer.len;
    memcpy(new->text, question.data, question.len);
    if (answer.len > 0) {
        memcpy(new->text + question.len, answer.data, answer.len);
    }
    list_push_back(&a->items, &new->node);
    a->n++;
}

bool kube_answer_cache_get(struct kube_answer_cache *a,
                           struct kvs_view question,
                           uint64_t now_ms,
                           struct kvs_view *ret_answer)
{
    struct answer *known = answer_find(a, question);

    if (known != NULL && known->until_ms <= now_ms) {
        answer_drop(a, known);
        known = NULL;
    }
    if (known != NULL) {
        *ret_answer = view_make(known->text + known->question_len, known->answer_len);
    }
    return known != NULL;
}
