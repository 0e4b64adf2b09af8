/* Requests to the API server: a few hundred under way, the others wait in three queues. Heartbeats
 * go first, since a cluster gives up nodes that are late; events last. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "hollow.h"
#include "kube/storage/client/https_call.h"

struct sent {
    struct kube_call call;
    struct calls *calls;
    answer_fn *answer;
    void *ctx;
    struct loop_task failed; /* it could not even be sent */
};

void job_init(struct job *job, void (*start)(struct job *job))
{
    list_init(&job->node);
    job->start = start;
}

void job_cancel(struct job *job)
{
    list_remove(&job->node);
}

static struct job *calls_next(struct calls *calls)
{
    for (size_t i = 0; i < QUEUE_COUNT; i++) {
        struct list *node = list_pop_front(&calls->queues[i]);

        if (node != NULL) {
            return container_of(node, struct job, node);
        }
    }
    return NULL;
}

static void calls_pump(struct loop_task *t)
{
    struct calls *calls = container_of(t, struct calls, pump);
    struct job *job;

    while (!calls->stopped && calls->under_way < calls->limit &&
           (job = calls_next(calls)) != NULL) {
        job->start(job);
    }
}

void calls_init(struct calls *calls, struct loop *l, struct kube_client *client)
{
    *calls = (struct calls){.loop = l, .client = client, .limit = CALLS_MAX};
    for (size_t i = 0; i < QUEUE_COUNT; i++) {
        list_init(&calls->queues[i]);
    }
    loop_task_init(&calls->pump, calls_pump);
}

void calls_stop(struct calls *calls)
{
    calls->stopped = true;
}

void calls_fini(struct calls *calls)
{
    loop_task_cancel(&calls->pump);
    for (size_t i = 0; i < QUEUE_COUNT; i++) {
        while (list_pop_front(&calls->queues[i]) != NULL) {
        }
    }
}

void calls_queue(struct calls *calls, enum queue queue, struct job *job)
{
    if (list_empty(&job->node)) {
        list_push_back(&calls->queues[queue], &job->node);
        loop_task_post(calls->loop, &calls->pump);
    }
}

static void sent_end(struct sent *s)
{
    struct calls *calls = s->calls;

    calls->under_way--;
    calls->failed += !kube_call_is_ok(&s->call);
    s->answer(s->ctx, &s->call);
    kvs_free(s);
    loop_task_post(calls->loop, &calls->pump);
}

static void sent_answered(struct kube_call *call)
{
    sent_end(container_of(call, struct sent, call));
}

static void sent_failed(struct loop_task *t)
{
    sent_end(container_of(t, struct sent, failed));
}

void calls_send(const struct node *from,
                const char *method,
                const char *content_type,
                struct buf *path,
                struct buf *body,
                answer_fn *answer,
                void *ctx)
{
    struct calls *calls = &from->hollow->calls;
    struct sent *s = kvs_calloc(1, sizeof *s);

    kvs_assert(s != NULL); /* a simulator has nothing better to do without memory */
    s->call = (struct kube_call){.cb = sent_answered,
                                 .method = method,
                                 .content_type = content_type,
                                 .path = buf_view(path),
                                 .body = buf_view(body)};
    s->calls = calls;
    s->answer = answer;
    s->ctx = ctx;
    calls->under_way++;
    calls->sent++;
    if (path->failed || body->failed) {
        s->call.status = KVS_E_NOMEM;
    } else if (from->link->is_own) {
        s->call.status = kube_https_call(from->link->https, &calls->stopped, NULL, &s->call);
    } else {
        s->call.status = kube_client_call(calls->client, &s->call);
    }
    if (s->call.status != 0) {
        loop_task_init(&s->failed, sent_failed);
        loop_task_post(calls->loop, &s->failed);
    }
    buf_fini(path);
    buf_fini(body);
}
