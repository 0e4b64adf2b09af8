/* What the kubelet and the child that parses for it tell each other. `id` names a job. Each
 * question gets one answer, and only then may the next one of that job be asked. */
#ifndef KUBELET_PARSER_MESSAGES_H
#define KUBELET_PARSER_MESSAGES_H

#include "kube/node/kubelet/pod/log_lines.h"
#include "kube/node/kubelet/worker/http_get.h"
#include "loop/channel.h"

enum parse_question {
    /* These begin a job, and come with a connected socket or a log file. */
    PARSE_HTTP,    /* struct kubelet_http_get, `number` bytes of its target, and the request */
    PARSE_GRPC,    /* struct net_addr, and the service's name */
    PARSE_LOG,     /* struct parse_log */
    PARSE_LOG_END, /* the last output, for a termination message */

    PARSE_MORE, /* of a response's body or a log; a file replaces the log's previous one */
    PARSE_PING, /* without a job */
    PARSE_STOP, /* ends a job, and gets no answer */
};

struct parse_log {
    struct kubelet_log_lines lines;
    int64_t last_lines; /* negative: all */
    bool follows;       /* else the log ends where the file ends now */
};

enum parsed_answer {
    PARSED_FAILED,    /* to any question; bytes: why */
    PARSED_STATUS,    /* number: that of HTTP, or the ServingStatus of gRPC */
    PARSED_NO_TLS,    /* the server speaks plain HTTP */
    PARSED_REDIRECT,  /* number: the port, with the bits below; bytes: the target */
    PARSED_RPC_ERROR, /* number: enum rpc_status; bytes: its text */
    PARSED_DATA,      /* number: enum parsed_rest */
    PARSED_PONG,
};

enum parsed_rest { PARSED_GOES_ON, PARSED_FILE_ENDS, PARSED_ALL };

enum {
    PARSED_TLS_BIT = 1 << 16,
    PARSED_LEFT_HOST_BIT = 1 << 17,
    PARSED_GRPC_STATES = 4,
    PARSED_TEXT_MAX = 1024,
    PARSED_LOG_END_MAX = 2048,
    PARSED_BYTES_MAX = 64 * 1024,
};

/* Whether `m` can be the answer to a job's question. */
bool parsed_is_valid(enum parse_question question, const struct channel_message *m);

#endif
