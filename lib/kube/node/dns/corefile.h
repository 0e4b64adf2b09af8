/* Parses a Corefile into a tree: server blocks, their plugins, and the lines inside those. config.h
 * interprets the tree.
 *
 *     cluster.local:53 {            a block with its keys
 *         forward . 10.0.0.1 {      a plugin with its words ...
 *             max_concurrent 1000   ... and its lines
 *         }
 *     } */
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

/* The words of one line; the first is the directive. */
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

/* The text, and callbacks for its variables and imports. */
struct corefile_source {
    const char *file; /* for messages */
    struct kvs_view text;
    /* The value of an environment variable; NULL: none. */
    const char *(*environment)(void *ctx, const char *name);
    /* Appends the files that match `pattern` to `to`; no match is not an error. KVS_E_IO, with a
     * message in `error`. NULL: imports are not supported. */
    int (*import)(void *ctx, const char *pattern, struct buf *to, struct kvs_error *error);
    void *ctx;
};

/* The tree lives in the arena. KVS_E_INVALID with file and line in `error`. */
KVS_MUST_USE int corefile_parse(const struct corefile_source *source,
                                struct arena *arena,
                                struct corefile *ret_corefile,
                                struct kvs_error *error);

/* Returns one more zeroed element of a list that began empty and has grown only by this function.
 * The list may move. */
void *corefile_add(struct arena *arena, const void **list, size_t *n, size_t size);

/* Sets "FILE:LINE - Error during parsing: ...", as in CoreDNS. Returns KVS_E_INVALID. */
int corefile_fail(struct kvs_error *error,
                  const struct corefile_word *where,
                  const char *format,
                  ...) KVS_PRINTF(3, 4);

#endif
