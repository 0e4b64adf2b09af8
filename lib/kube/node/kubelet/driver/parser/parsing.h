/* A job as the child sees it. */
#ifndef KUBELET_PARSING_H
#define KUBELET_PARSING_H

#include "base/map.h"
#include "kube/node/kubelet/driver/parser/messages.h"
#include "rpc/rpc_client.h"
#include "rpc/rpc_exchange.h"

enum { PIECE_BYTES = 64 * 1024 };

struct parsing_child {
    struct loop *loop;
    struct channel *channel;
    struct map jobs;
    uint8_t *piece;          /* of the log that is being read */
    struct tls_context *tls; /* accepts any certificate; NULL until it is needed */
};

struct parsing {
    struct parsing_child *child;
    uint64_t id;
    enum parse_question question; /* the last one */
    bool is_asked;                /* it has no answer yet */
    struct buf output;
    enum parsed_rest rest; /* after `output` */
    struct rpc_exchange *exchange;
    struct kubelet_http_get get;
    struct rpc_client *client;
    struct rpc_client_call call;
    int file;           /* -1: it is no log */
    off_t unread_bytes; /* of the log, up to its end; negative if it is followed */
    struct kubelet_log_lines lines;
};

/* Both do nothing unless the job is asked. */
void parsing_answer(struct parsing *p,
                    enum parsed_answer type,
                    uint32_t number,
                    struct kvs_view bytes);
void parsing_send_output(struct parsing *p);

void parsing_free_if_over(struct parsing *p);

/* parsing_probe.c */
void parsing_http(struct parsing *p, const struct channel_message *m, int socket);
void parsing_grpc(struct parsing *p, const struct channel_message *m, int socket);

/* parsing_log.c: these fill `output` from `file`. */
void parsing_log(struct parsing *p, const struct channel_message *m);
void parsing_log_more(struct parsing *p);
void parsing_log_end(struct parsing *p);

#endif
