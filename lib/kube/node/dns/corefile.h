/* The text of a Corefile as a tree: server blocks, their plugins, and the lines inside those. What
 * the words mean is config.h's.
 *
 *     cluster.local:53 {            a block with its keys
 *         forward . 10.0.0.1 {      a plugin with its words ...
 *             max_concurrent 1000   ... and its lines
 *         }
 *     }
 */
#ifndef KUBE_DNS_COREFILE_H
#define KUBE_DNS_COREFILE_H

#include "base/arena.h"
#include "base/buf.h"

struct corefile_word {
    const char *text;
    const char *file;
    unsigned line;
    bool quoted;
};

/* Words of one line; the first is what it is about. */
struct corefile_line {
    const struct corefile_word *words;
    size_t n_words;
};

struct corefile_plugin {
    struct corefile_line head;
    const struct corefile_line *lines;
    size_t n_lines;
};

struct corefile_block {
    struct corefile_line keys;
    const struct corefile_plugin *plugins;
    size_t n_plugins;
};

struct corefile {
    const struct corefile_block *blocks;
    size_t n_blocks;
};

/* Where the text comes from, and what it may ask for. */
struct corefile_source {
    const char *file; /* for messages */
    struct kvs_view text;
    /* The value of an environment variable; NULL: none. */
    const char *(*environment)(void *ctx, const char *name);
    /* Appends the files that `pattern` means to `to`; none is no error. KVS_E_IO, in words in
     * `error`. NULL: nothing can be imported. */
    int (*import)(void *ctx, const char *pattern, struct buf *to, struct kvs_error *error);
    void *ctx;
};

/* The tree lives in the arena. KVS_E_INVALID with file and line in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int corefile_parse(const struct corefile_source *source,
                                struct arena *arena,
                                struct corefile *ret_corefile,
                                struct kvs_error *error);

/* "FILE:LINE - Error during parsing: ...", as CoreDNS has it. Returns KVS_E_INVALID. */
int corefile_fail(struct kvs_error *error,
                  const struct corefile_word *where,
                  const char *format,
                  ...) KVS_PRINTF(3, 4);

#endif
