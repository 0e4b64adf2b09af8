/* Inside of kvstore/flat.h.
 *
 *   the program's thread                        the client's thread
 *   kvs_db_put, ... ---- kvstore/client.h ----> callback
 *   kvs_call_step <----- call.mbox ------------ flat_push, flat_end
 *   kvs_db_ready <------ db.ready, db.fd -------'
 *   cancel, read on ---- db.inbox ------------> call.attend
 *
 * The inbox outlives the client and is stopped before it, so calls are safe after kvs_db_close. */
#ifndef CLIENT_FLAT_INT_H
#define CLIENT_FLAT_INT_H

#include <semaphore.h>

#include "base/mbox.h"
#include "client/client_int.h"
#include "kvstore/flat.h"
#include "kvstore/node.h"

enum {
    FLAT_WATCH_BATCHES_MAX = 16,
    FLAT_UNREAD_MAX = 1024, /* rows of a call that cannot be paused */
    FLAT_TOPICS = 3,        /* of events: repair, leader, quorum */
};

/* Rows that arrive together: `n_rows` of `events`, or of `kvs`, or else `kv` alone. */
struct flat_batch {
    struct list node;
    const void *resp; /* which the rows point into, or NULL */
    size_t n_rows;
    const struct kvs_event *events;
    const struct kvs_kv *kvs;
    struct kvs_kv kv;
    struct kvs_header header;
    int64_t count;
    uint64_t leader;
    int type;
};

struct kvs_call {
    struct kvs_db *db;
    atomic_uint refs; /* the program's, and one for each callback to come and each queue */
    struct mbox *mbox;
    atomic_size_t n_batches; /* that the program has not begun to read */
    atomic_bool canceled;
    _Atomic uint64_t tag;
    struct list ready_node;
    atomic_bool is_ready; /* ready_node is in use */
    struct client_task attend_task;
    atomic_bool attend_posted;
    void (*attend)(struct kvs_call *call); /* never after the end; NULL: nothing to cancel */
    /* The client's thread; `last` and `outcome` are the program's once `last` is posted: */
    bool ended;
    struct flat_batch last;
    struct kvs_error outcome;
    /* The program's thread: */
    struct list batches;
    struct flat_batch *batch; /* the current one, or NULL */
    size_t n_read;            /* of its rows */
    const struct kvs_kv *row; /* NULL: none */
};

struct kvs_db {
    atomic_uint refs;   /* the program's, and one for each call */
    struct arena arena; /* the options' strings */
    struct kvs_node_options node_options;
    struct kvs_client_options client_options;
    const char *node_option;   /* the name of one that was set, or NULL */
    const char *remote_option; /* likewise */
    struct kvs_error error;
    unsigned fork_generation;
    struct kvs_node *node;
    struct kvs_client *client;
    struct mbox *inbox; /* of struct client_task */
    struct client_task inbox_task;
    struct client_task first_task;
    int fd;
    struct mbox *ready;
    struct list ready_taken; /* the thread of kvs_db_ready */
    /* The node's thread posts each of these once: */
    struct client_task stopped_task;
    struct client_task lost_task;
    struct client_task leave_task;
    sem_t has_left; /* of flat_holds_leave */
    /* The client's thread: */
    struct list holds; /* that have a lease and are not being released */
    size_t n_revoking;
    bool is_leaving;
    struct list listeners;
    struct flat_batch latest[FLAT_TOPICS];
    struct kvs_error events_end; /* code 0: events go on */
};

void flat_db_unref(struct kvs_db *db);

/* This is a child of the process that made it. */
bool flat_is_inherited(const struct kvs_db *db);

/* A call with one response. Copies `req`. */
struct kvs_call *flat_unary(struct kvs_db *db, enum client_method_id method, const void *req);

/* A zeroed struct of `size` bytes that begins with a call. NULL if out of memory. */
struct kvs_call *flat_call_new(struct kvs_db *db, size_t size);

/* Takes the reference for a callback. False if the call is NULL, or has failed because the store is
 * not open. */
bool flat_begin(struct kvs_call *call);

/* After flat_begin and a function of the client: with an error, which means that no callback will
 * come, ends the call and drops that reference. */
void flat_begun(struct kvs_call *call, int err);
void flat_unref(struct kvs_call *call);

/* Copies `batch` to the reader and keeps its response. Out of memory, the call ends. */
void flat_push(struct kvs_call *call, const struct flat_batch *batch);

/* Posts call->last with an outcome. Nothing is posted after the first end. `text` may be NULL. */
void flat_end(struct kvs_call *call, int code, const char *text);

/* Has call->attend run on the client's thread, unless the store is closed. Any thread. */
void flat_ask_attention(struct kvs_call *call);

/* Turns an `end` of length KVS_PREFIX into a range. `*ret_memory` is for kvs_free. KVS_E_NOMEM. */
int flat_range(struct kvs_view *key, struct kvs_view *end, void **ret_memory);

/* Before the store closes: gives up every place in the line for a lock, and waits a moment until
 * those leases and the ones of cancelled calls are revoked. The program's thread. */
void flat_holds_leave(struct kvs_db *db);

/* The node's event_fn; `ctx` is the store. */
void flat_events_on_node(void *ctx, enum kvs_node_event event, uint64_t leader_id);

/* Ends all present and future calls of kvs_db_events. */
void flat_events_end(struct kvs_db *db, int code, const char *text);

#endif
