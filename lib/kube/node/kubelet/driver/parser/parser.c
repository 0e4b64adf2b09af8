#include "kube/node/kubelet/driver/parser/parser.h"

#include <unistd.h>

#include "base/alloc.h"
#include "base/map.h"
#include "base/must.h"
#include "base/view.h"

enum { STUCK_MS = 500 };

struct kubelet_parser {
    struct channel *channel;
    struct map waiting; /* struct parse_job */
    uint64_t last_id;
    uint64_t pinged_ms; /* 0: no ping is unanswered */
};

static bool parser_on_message(void *ctx, const struct channel_message *m, int fd)
{
    struct kubelet_parser *p = ((struct kubelet *)ctx)->parser;
    struct parse_job *job = map_get(&p->waiting, m->id);

    (void)fd;
    p->pinged_ms = 0;
    if (job == NULL) {
        return m->id <= p->last_id; /* a pong, or the job was stopped meanwhile */
    }
    if (!parsed_is_valid(job->question, m)) {
        return false;
    }
    (void)map_remove(&p->waiting, job->id);
    job->waits = false;
    job->on_answer(job, m);
    return true;
}

static void parser_on_lost(void *ctx, const char *why)
{
    kubelet_lose_child(ctx, "parses probes and logs", why);
}

bool parse_job_ask(struct kubelet *k,
                   struct parse_job *job,
                   struct channel_message question,
                   int fd)
{
    struct kubelet_parser *p = k->parser;

    kvs_assert(!job->waits);
    if (k->stopping || (job->id == 0 && channel_is_full(p->channel))) {
        if (fd >= 0) {
            (void)close(fd);
        }
        return false;
    }
    question.id = job->id = job->id != 0 ? job->id : ++p->last_id;
    job->question = (enum parse_question)question.type;
    job->waits = true;
    must(map_put(&p->waiting, job->id, job));
    channel_send(p->channel, question, fd);
    return true;
}

void parse_job_stop(struct kubelet *k, struct parse_job *job)
{
    struct kubelet_parser *p = k->parser;

    if (job->id != 0 && p != NULL) {
        (void)map_remove(&p->waiting, job->id);
        channel_send(p->channel, (struct channel_message){.type = PARSE_STOP, .id = job->id}, -1);
        if (job->waits && p->pinged_ms == 0) {
            p->pinged_ms = loop_now_ms(k->loop);
            channel_send(p->channel, (struct channel_message){.type = PARSE_PING}, -1);
        }
    }
    job->id = 0;
    job->waits = false;
}

bool kubelet_parser_is_stuck(const struct kubelet *k)
{
    return k->parser != NULL && k->parser->pinged_ms != 0 &&
           loop_now_ms(k->loop) - k->parser->pinged_ms >= STUCK_MS;
}

void kubelet_parser_open(struct kubelet *k)
{
    k->parser = kvs_calloc(1, sizeof *k->parser);
    map_init(&k->parser->waiting);
    k->parser->channel =
        channel_to_child(k->loop, k->options.parser_socket, PARSED_BYTES_MAX,
                         (struct channel_owner){parser_on_message, parser_on_lost, k});
}

void kubelet_parser_close(struct kubelet *k)
{
    struct kubelet_parser *p = k->parser;

    for (struct parse_job *job; (job = map_next(&p->waiting, &(size_t){0})) != NULL;) {
        (void)parser_on_message(k,
                                &(struct channel_message){PARSED_FAILED, 0, job->id,
                                                          view_str("the kubelet is stopping")},
                                -1);
    }
    channel_close(p->channel);
    map_fini(&p->waiting);
    kvs_free(p);
    k->parser = NULL;
}
