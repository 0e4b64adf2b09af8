/* One run of a probe or hook, shared by handlers.c and handler_http.c. */
#ifndef KUBELET_HANDLERS_INT_H
#define KUBELET_HANDLERS_INT_H

#include "kube/node/kubelet/driver/pods/handlers.h"
#include "kube/node/kubelet/driver/parser/parser.h"
#include "loop/stream.h"

enum { HANDLER_OUTPUT_MAX = 1024 };

struct handler;

/* For the actions whose response the parser's process reads. */
struct handler_protocol {
    void (*ask)(struct handler *t, int socket); /* with handler_ask */
    /* Sets the result. `why` NULL: the time is over. */
    void (*fail)(struct handler *t, const char *why);
};

struct handler {
    struct list node; /* in kubelet->handlers, until handler_finish */
    struct pod *pod;
    int container;
    const char *name; /* of the probe or hook */
    bool is_hook;
    int64_t timeout_ms;
    handler_done_fn *done;
    void *ctx;
    enum kubelet_probe_answer answer;
    char output[HANDLER_OUTPUT_MAX];
    bool over; /* the result is set; connections may still be closing */
    struct net_addr address;
    struct loop_timer timeout;
    struct loop_task end;
    struct stream *stream;
    const struct handler_protocol *protocol; /* NULL: it has no such action */
    struct loop_timer dial;
    int socket; /* taken from `stream`, until that has closed; else -1 */
    struct parse_job job;
    struct kubelet_http_get get;
    struct buf request;
};

/* The action `kind` ("exec", "httpGet", ...) in the pod's current object; NULL if the handler has
 * another kind. */
yyjson_mut_val *handler_action(const struct handler *t, const char *kind);

/* Only the first result counts. */
void KVS_PRINTF(3, 4) handler_set_result(struct handler *t,
                                         enum kubelet_probe_answer answer,
                                         const char *format,
                                         ...);

/* Call once, when no connection is open any more. `done` is called later. */
void handler_finish(struct handler *t);

/* Connects to `address`, and goes on with `protocol`. Both end with handler_finish if they fail. */
void handler_dial(struct handler *t);
void handler_ask(struct handler *t, struct channel_message question, int socket);

/* handler_http.c: sends the request to `address`, and ends with handler_finish. */
void try_http(struct handler *t);

#endif
