#include "kube/node/kubelet/driver/parser/parsing.h"

#include <unistd.h>

#include "base/alloc.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/parser/parser.h"

void parsing_answer(struct parsing *p,
                    enum parsed_answer type,
                    uint32_t number,
                    struct kvs_view bytes)
{
    struct channel_message m = {type, number, p->id, bytes};

    if ((type == PARSED_FAILED || type == PARSED_RPC_ERROR) && bytes.len > PARSED_TEXT_MAX) {
        m.bytes.len = PARSED_TEXT_MAX;
    }
    /* The kubelet ends if it gets an invalid answer, which a pod must not be able to cause. */
    if (!parsed_is_valid(p->question, &m)) {
        m = (struct channel_message){
            PARSED_FAILED, 0, p->id,
            view_str("the response is invalid, or its Location is too long")};
    }
    if (p->is_asked) {
        p->is_asked = false;
        channel_send(p->child->channel, m, -1);
    }
}

void parsing_send_output(struct parsing *p)
{
    size_t len = p->output.len < PARSED_BYTES_MAX ? p->output.len : PARSED_BYTES_MAX;

    if (p->is_asked && (len > 0 || p->exchange == NULL)) {
        parsing_answer(p, PARSED_DATA, len < p->output.len ? PARSED_GOES_ON : p->rest,
                       view_make(p->output.data, len));
        if (len < p->output.len) {
            buf_consume(&p->output, len);
        } else {
            kvs_free(buf_take(&p->output).data);
        }
    }
}

static void parsing_set_file(struct parsing *p, int fd)
{
    if (p->file >= 0) {
        (void)close(p->file);
    }
    p->file = fd;
}

void parsing_free_if_over(struct parsing *p)
{
    if (p->question == PARSE_STOP && p->exchange == NULL) {
        parsing_set_file(p, -1);
        rpc_client_free(p->client);
        kubelet_http_get_fini(&p->get);
        kubelet_log_lines_fini(&p->lines);
        buf_fini(&p->output);
        kvs_free(p);
    }
}

static void parsing_begin(struct parsing *p, const struct channel_message *m, int fd)
{
    if (fd < 0) {
        parsing_answer(p, PARSED_FAILED, 0, view_str("too many open files"));
    } else if (m->type == PARSE_HTTP) {
        parsing_http(p, m, fd);
    } else if (m->type == PARSE_GRPC) {
        parsing_grpc(p, m, fd);
    } else {
        p->file = fd;
        if (m->type == PARSE_LOG) {
            parsing_log(p, m);
        } else {
            parsing_log_end(p);
        }
        parsing_send_output(p);
    }
}

static bool parsing_on_message(void *ctx, const struct channel_message *m, int fd)
{
    struct parsing_child *child = ctx;
    struct parsing *p = map_get(&child->jobs, m->id);

    if (m->type == PARSE_PING) {
        channel_send(child->channel, (struct channel_message){.type = PARSED_PONG}, -1);
        return true;
    }
    if (p == NULL) {
        p = kvs_malloc(sizeof *p);
        *p = (struct parsing){.child = child, .id = m->id, .file = -1};
        must(map_put(&child->jobs, p->id, p));
    }
    p->question = (enum parse_question)m->type;
    p->is_asked = m->type != PARSE_STOP;
    if (m->type == PARSE_STOP) {
        (void)map_remove(&child->jobs, p->id);
        if (p->exchange != NULL) {
            rpc_exchange_close(p->exchange);
        }
        parsing_free_if_over(p);
    } else if (m->type == PARSE_MORE) {
        if (fd >= 0) {
            parsing_set_file(p, fd);
        }
        if (p->file >= 0 && p->output.len == 0) {
            parsing_log_more(p);
        }
        parsing_send_output(p);
    } else {
        parsing_begin(p, m, fd);
    }
    return true;
}

static void parsing_on_lost(void *ctx, const char *why)
{
    (void)why;
    loop_stop(((struct parsing_child *)ctx)->loop);
}

void kubelet_parser_serve(struct loop *l, int socket, const struct process_flags *flags)
{
    struct parsing_child child = {.loop = l, .piece = kvs_malloc(PIECE_BYTES)};

    (void)flags;
    map_init(&child.jobs);
    child.channel = channel_to_parent(
        l, socket, (struct channel_owner){parsing_on_message, parsing_on_lost, &child});
    loop_run(l);
}
