#include "kube/api/users/wait.h"

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"

/* A response, in the call's arena. */
struct api_heard {
    struct api_heard *next;
    uint64_t who;
    struct kvs_view question;
    struct kvs_view answer;
    int err;
};

void api_wait_begin(struct api_call *c, struct list *waiting)
{
    kvs_assert(c->go_on != NULL);
    list_push_back(waiting, &c->wait.node);
    c->api->n_waiting++;
}

void api_wait_end(struct kube_api *api, struct list *waiting)
{
    struct list *node;

    while ((node = list_pop_front(waiting)) != NULL) {
        struct api_call *c = container_of(node, struct api_call, wait.node);

        api->n_waiting--;
        c->go_on(c);
    }
    api_close_if_unused(api);
}

void api_wait_hear(
    struct api_wait *w, uint64_t who, struct kvs_view question, int err, struct kvs_view answer)
{
    struct api_call *c = container_of(w, struct api_call, wait);
    struct api_heard *heard = arena_calloc(c->arena, 1, sizeof *heard);

    if (heard == NULL || arena_copy(c->arena, question, &heard->question) != 0 ||
        arena_copy(c->arena, answer, &heard->answer) != 0) {
        w->failed = true;
        return;
    }
    heard->who = who;
    heard->err = err;
    heard->next = w->heard;
    w->heard = heard;
}

bool api_wait_heard(struct api_call *c,
                    uint64_t who,
                    struct kvs_view question,
                    int *ret_err,
                    struct kvs_view *ret_answer)
{
    if (c->wait.failed) {
        *ret_err = KVS_E_NOMEM;
        return true;
    }
    for (struct api_heard *h = c->wait.heard; h != NULL; h = h->next) {
        if (h->who == who && view_equal(h->question, question)) {
            *ret_err = h->err;
            *ret_answer = h->answer;
            return true;
        }
    }
    return false;
}
