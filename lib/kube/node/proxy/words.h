/* Parses the lines of a mode's script that this process executes itself. Pure; any thread. */
#ifndef KUBE_PROXY_WORDS_H
#define KUBE_PROXY_WORDS_H

#include "kube/node/proxy/plan.h"

/* The next line, without its newline; advances `text`. False after the last one. */
bool words_line(struct kvs_view *text, struct kvs_view *ret_line);

/* The next word; advances `line`. False at its end. */
bool words_next(struct kvs_view *line, struct kvs_view *ret_word);

/* "10.1.0.1:80", "[fd00::1]:80" */
bool words_endpoint(struct kvs_view word, struct proxy_target *ret_target);

/* The endpoints that a line ends with, freed by the caller. */
struct proxy_target *words_endpoints(struct kvs_view line, size_t *ret_n);

/* A number; 0 if it is none. */
uint32_t words_number(struct kvs_view word);

#endif
