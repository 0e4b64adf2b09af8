/* Typed messages between a process and a child that it does not trust, over a Unix stream socket.
 * Only the parent sends descriptors. It reads nothing while much of its output waits, whereas the
 * child always reads. For programs that call kvs_alloc_exit_on_failure. Loop thread. */
#ifndef LOOP_CHANNEL_H
#define LOOP_CHANNEL_H

#include "kvstore/types.h"
#include "loop/loop.h"

struct channel;

struct channel_message {
    uint32_t type;
    uint32_t number;
    uint64_t id;
    struct kvs_view bytes;
};

struct channel_owner {
    /* `m` dies with the callback, which owns `fd` (-1: none, or too many files are open). False if
     * the message is invalid. */
    bool (*on_message)(void *ctx, const struct channel_message *m, int fd);
    /* The last callback. `why` is a constant, such as "has ended". */
    void (*on_lost)(void *ctx, const char *why);
    void *ctx;
};

/* Both borrow `socket`, and shut it down in the end. A child's message with more than `bytes_max`
 * is invalid. */
struct channel *
channel_to_child(struct loop *l, int socket, size_t bytes_max, struct channel_owner owner);
struct channel *channel_to_parent(struct loop *l, int socket, struct channel_owner owner);

/* Copies the message, and takes `fd` (-1: none). Both are dropped if the channel is lost. */
void channel_send(struct channel *c, struct channel_message m, int fd);

/* True if the other side is so far behind that no new work should begin. */
bool channel_is_full(const struct channel *c);

/* Drops what is queued; no callback follows. Also from a callback. */
void channel_close(struct channel *c);

#endif
