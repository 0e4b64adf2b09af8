/* What pods write, their answers to probes and hooks and their logs, is parsed by a child without
 * rights. It can open neither a socket nor a file, and is not the child that serves the ports. */
#ifndef KUBELET_PARSER_H
#define KUBELET_PARSER_H

#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/driver/parser/messages.h"

/* The child: runs the loop until the parent is gone, and frees nothing. */
void kubelet_parser_serve(struct loop *l, int socket, const struct process_flags *flags);

void kubelet_parser_open(struct kubelet *k);
/* Jobs that wait get PARSED_FAILED from within. */
void kubelet_parser_close(struct kubelet *k);

/* True if the child has stopped answering, so that a timeout says nothing about a pod. */
bool kubelet_parser_is_stuck(const struct kubelet *k);

/* Caller's storage; all zero at first, except for `on_answer`. */
struct parse_job {
    /* `m` has passed parsed_is_valid, and dies with the callback. */
    void (*on_answer)(struct parse_job *job, const struct channel_message *m);
    uint64_t id; /* 0: it has not begun, or was stopped */
    enum parse_question question;
    bool waits;
};

/* Copies `question`, whose id is ignored, and takes `fd` (-1: none). False if a job cannot begin,
 * because the child is far behind or the kubelet is stopping. */
bool parse_job_ask(struct kubelet *k,
                   struct parse_job *job,
                   struct channel_message question,
                   int fd);

/* Every job that has begun needs this. No answer follows, and it may begin again. Twice is
 * harmless. */
void parse_job_stop(struct kubelet *k, struct parse_job *job);

#define PARSER_UNAVAILABLE "the kubelet's child process kubelet-parser does not answer"

#endif
