/* The life of a store of the flat API, and its descriptor. */
#include <limits.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "client/flat_int.h"
#include "base/fork.h"

static void db_inbox_task(struct client_task *task)
{
    struct kvs_db *db = container_of(task, struct kvs_db, inbox_task);
    struct list tasks;

    list_init(&tasks);
    (void)mbox_take(db->inbox, &tasks);
    while (!list_empty(&tasks)) {
        struct client_task *next = list_entry(list_pop_front(&tasks), struct client_task, node);

        next->run(next);
    }
}

static void db_wake_client(void *ctx)
{
    struct kvs_db *db = ctx;
    int err = db->client != NULL ? client_submit(db->client, &db->inbox_task) : 0;

    kvs_assert(err == 0);
}

static void db_wake_program(void *ctx)
{
    const struct kvs_db *db = ctx;

    (void)eventfd_write(db->fd, 1); /* fails only if it is readable already */
}

void flat_db_unref(struct kvs_db *db)
{
    if (atomic_fetch_sub(&db->refs, 1) == 1) {
        mbox_free(db->inbox);
        mbox_free(db->ready);
        (void)sem_destroy(&db->has_left);
        arena_fini(&db->arena);
        kvs_free(db);
    }
}

struct kvs_db *kvs_db_new(void)
{
    struct kvs_db *db = kvs_calloc(1, sizeof *db);

    if (db == NULL) {
        return NULL;
    }
    atomic_init(&db->refs, 1);
    db->fork_generation = fork_generation();
    arena_init(&db->arena, 0);
    list_init(&db->ready_taken);
    list_init(&db->listeners);
    list_init(&db->holds);
    (void)sem_init(&db->has_left, 0, 0); /* fails only for a value that is too large */
    kvs_node_options_init(&db->node_options);
    db->node_options.log_level = KVS_LOG_WARN;
    db->node_options.event_fn = flat_events_on_node;
    db->node_options.event_ctx = db;
    kvs_client_options_init(&db->client_options);
    db->client_options.endpoints = NULL;
    db->inbox_task.run = db_inbox_task;
    db->inbox = mbox_new(db_wake_client, db);
    db->ready = mbox_new(db_wake_program, db);
    if (db->inbox == NULL || db->ready == NULL ||
        (db->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) < 0) {
        flat_db_unref(db);
        return NULL;
    }
    return db;
}

static void db_no_task(struct client_task *task)
{
    (void)task;
}

static int db_open_node(struct kvs_db *db)
{
    int err;

    /* Events may come before there is a client. An inbox that is not empty wakes nobody. */
    db->first_task.run = db_no_task;
    mbox_post(db->inbox, &db->first_task.node);
    err = kvs_node_open(&db->node_options, &db->node, &db->error);
    if (err == 0) {
        err = kvs_client_open_node(db->node, &db->client, &db->error);
    }
    if (err == 0) {
        db->client->call_timeout_ms = db->client_options.call_timeout_ms;
        db_wake_client(db);
    }
    return err;
}

static int db_open(struct kvs_db *db)
{
    bool is_remote = db->client_options.endpoints != NULL;
    const char *stray = is_remote ? db->node_option : db->remote_option;

    if (stray != NULL) {
        return error_set(&db->error, KVS_E_INVALID, "the option %s cannot be used %s endpoints",
                         stray, is_remote ? "with" : "without");
    }
    return is_remote ? kvs_client_open(&db->client_options, &db->client, &db->error)
                     : db_open_node(db);
}

int kvs_db_restore(struct kvs_db *db, const char *path)
{
    if (db == NULL || db->error.code != 0) {
        return db == NULL ? KVS_E_NOMEM : db->error.code;
    }
    if (db->client != NULL || db->client_options.endpoints != NULL || path == NULL) {
        return error_set(&db->error, KVS_E_INVALID,
                         "a restore needs a file, and an embedded store that is not open");
    }
    return kvs_snapshot_restore(path, &db->node_options, false, &db->error);
}

/* Only one thread may call kvs_node_wait, and the client's does. */
static int db_why_stopped(struct kvs_db *db)
{
    struct kvs_call *events = kvs_db_events(db);
    int err;

    do {
        err = kvs_call_step(events, KVS_FOREVER);
    } while (err == KVS_ROW);
    (void)client_error_set(&db->error, err, kvs_call_error(events));
    kvs_call_free(events);
    return err;
}

int kvs_db_open(struct kvs_db *db, int timeout_ms)
{
    int err;

    if (db == NULL) {
        return KVS_E_NOMEM;
    }
    if (db->error.code == 0 && db->client == NULL) {
        db->error.code = db_open(db);
    }
    if (db->error.code != 0 || db->node == NULL) {
        return db->error.code;
    }
    do {
        err = kvs_node_wait_ready(db->node, timeout_ms < 0 ? UINT_MAX : (unsigned)timeout_ms);
    } while (err == KVS_E_TIMEOUT && timeout_ms < 0);
    if (err == KVS_E_TIMEOUT) {
        (void)error_set(&db->error, 0, "the store has no leader yet");
        return KVS_PENDING;
    }
    return err == 0 ? 0 : db_why_stopped(db);
}

const char *kvs_db_error(const struct kvs_db *db)
{
    return db != NULL ? db->error.msg : "out of memory or file descriptors";
}

struct kvs_client *kvs_db_client(struct kvs_db *db)
{
    return db->client;
}

int kvs_db_fd(const struct kvs_db *db)
{
    return db->fd;
}

/* The descriptor is cleared before the mailbox is read, so that no wake-up is lost. */
static bool db_take_ready(struct kvs_db *db)
{
    eventfd_t count;

    (void)eventfd_read(db->fd, &count); /* fails if it is clear already */
    if (!mbox_take(db->ready, &db->ready_taken)) {
        return false;
    }
    db_wake_program(db); /* which need not take all tags in one turn of its loop */
    return true;
}

uint64_t kvs_db_ready(struct kvs_db *db)
{
    uint64_t tag = 0;

    while (tag == 0 && (!list_empty(&db->ready_taken) || db_take_ready(db))) {
        struct kvs_call *call =
            list_entry(list_pop_front(&db->ready_taken), struct kvs_call, ready_node);

        atomic_store(&call->is_ready, false);
        tag = atomic_load(&call->tag);
        flat_unref(call);
    }
    return tag;
}

void kvs_db_close(struct kvs_db *db)
{
    if (db == NULL || flat_is_inherited(db)) {
        return;
    }
    if (db->client != NULL) {
        flat_holds_leave(db);
    }
    mbox_stop(db->inbox);
    mbox_stop(db->ready);
    kvs_client_close(db->client);
    db_inbox_task(&db->inbox_task); /* what is left if there never was a client */
    flat_events_end(db, KVS_E_CANCELED, NULL);
    kvs_node_close(db->node);
    while (kvs_db_ready(db) != 0) {
    }
    (void)close(db->fd);
    flat_db_unref(db);
}
