/* Events of the embedded node go from its thread to the client's, and from there to each call of
 * kvs_db_events. */
#include "base/alloc.h"
#include "client/flat_int.h"

struct events_listener {
    struct kvs_call call;
    struct list node; /* in db.listeners, with a reference */
};

struct events_message {
    struct client_task task;
    struct kvs_db *db;
    struct flat_batch row;
};

static void events_leave(struct events_listener *l, int code, const char *text)
{
    list_remove(&l->node);
    flat_end(&l->call, code, text);
    flat_unref(&l->call);
}

void flat_events_end(struct kvs_db *db, int code, const char *text)
{
    (void)client_error_set(&db->events_end, code, text);
    LIST_FOREACH_SAFE(it, after, &db->listeners)
    {
        events_leave(list_entry(it, struct events_listener, node), code, text);
    }
}

static size_t events_topic(int type)
{
    if (type == KVS_NODE_EVENT_REPAIR_STARTED || type == KVS_NODE_EVENT_REPAIR_FINISHED) {
        return 0;
    }
    return type == KVS_NODE_EVENT_QUORUM_GAINED || type == KVS_NODE_EVENT_QUORUM_LOST ? 2 : 1;
}

static void events_message_task(struct client_task *task)
{
    struct events_message *m = container_of(task, struct events_message, task);

    m->db->latest[events_topic(m->row.type)] = m->row;
    for (size_t i = 0; i < FLAT_TOPICS; i++) {
        m->db->latest[i].leader = m->row.leader;
    }
    LIST_FOREACH_SAFE(it, after, &m->db->listeners)
    {
        struct events_listener *l = list_entry(it, struct events_listener, node);

        flat_push(&l->call, &m->row);
        if (l->call.ended || atomic_load(&l->call.n_batches) >= FLAT_UNREAD_MAX) {
            events_leave(l, KVS_E_TOO_LONG, "too many events are unread");
        }
    }
    kvs_free(m);
}

static void events_stopped_task(struct client_task *task)
{
    struct kvs_db *db = container_of(task, struct kvs_db, stopped_task);
    struct kvs_error why = {.code = KVS_E_STOPPED};

    (void)kvs_node_wait(db->node, &why); /* its thread is about to return */
    flat_events_end(db, why.code, why.msg);
}

static void events_lost_task(struct client_task *task)
{
    flat_events_end(container_of(task, struct kvs_db, lost_task), KVS_E_NOMEM, NULL);
}

void flat_events_on_node(void *ctx, enum kvs_node_event event, uint64_t leader_id)
{
    struct kvs_db *db = ctx;
    struct events_message *m = NULL;
    struct client_task *task = NULL;

    if (event == KVS_NODE_EVENT_STOPPED) {
        task = &db->stopped_task;
        task->run = events_stopped_task;
    } else if ((m = kvs_malloc(sizeof *m)) != NULL) {
        m->db = db;
        m->row = (struct flat_batch){.n_rows = 1, .type = (int)event, .leader = leader_id};
        task = &m->task;
        task->run = events_message_task;
    } else if (db->lost_task.run == NULL) {
        task = &db->lost_task;
        task->run = events_lost_task;
    }
    if (task != NULL && !mbox_offer(db->inbox, &task->node)) {
        kvs_free(m);
    }
}

static void events_attend(struct kvs_call *call)
{
    struct events_listener *l = container_of(call, struct events_listener, call);
    struct kvs_db *db = call->db;

    if (list_empty(&l->node)) {
        list_push_back(&db->listeners, &l->node);
        for (size_t i = 0; i < FLAT_TOPICS; i++) {
            if (db->latest[i].n_rows > 0) {
                flat_push(call, &db->latest[i]);
            }
        }
    }
    if (db->node == NULL) {
        events_leave(l, KVS_E_UNSUPPORTED, "only an embedded store has events");
    } else if (db->events_end.code != 0 || call->ended || atomic_load(&call->canceled)) {
        events_leave(l, db->events_end.code, db->events_end.msg);
    }
}

struct kvs_call *kvs_db_events(struct kvs_db *db)
{
    struct kvs_call *call = flat_call_new(db, sizeof(struct events_listener));

    if (flat_begin(call)) {
        list_init(&container_of(call, struct events_listener, call)->node);
        call->attend = events_attend;
        flat_ask_attention(call);
    }
    return call;
}
