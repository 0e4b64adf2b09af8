/* Long answers are made in pieces. A short turn of the loop runs one piece, and connections take
 * turns with each other:
 *
 *   server->working:  conn A --- conn B --- conn C      the first one's first call has the next
 *                       |          |          |         piece; then its connection goes to the end
 *                     call       call       call
 *                     call                  call
 *
 * When other work makes the turns long, more connections get a piece in each. Otherwise thousands
 * of clients that connect at once would start only one watch or list for each batch of handshakes.
 *
 * Calls that their client has given up wait for nobody: all that is left to do is to free them. */
#include "base/assert.h"
#include "rpc/rpc_call_int.h"

enum { MORE_PART = 4, MORE_NS_MAX = 10 * 1000 * 1000 };

static void turn_run_abandoned(struct rpc_server *s)
{
    struct list abandoned;

    list_init(&abandoned);
    list_splice_back(&abandoned, &s->abandoned);
    for (struct list *node = list_pop_front(&abandoned); node != NULL;
         node = list_pop_front(&abandoned)) {
        struct rpc_call *c = list_entry(node, struct rpc_call, turn);

        c->on_turn(c);
    }
}

static void turn_run_next(struct rpc_server *s)
{
    struct list *node = list_pop_front(&s->working);
    struct rpc_conn *conn;
    struct rpc_call *c;

    kvs_assert(node != NULL);
    conn = list_entry(node, struct rpc_conn, working);
    c = list_entry(list_pop_front(&conn->turns), struct rpc_call, turn);
    conn->last_turn = s->n_turns;
    if (!list_empty(&conn->turns)) {
        list_push_back(&s->working, &conn->working);
    }
    if (!list_empty(&s->working)) {
        loop_task_post(s->loop, &s->turn);
    }
    if (!c->started || (!c->answered && !c->canceled)) {
        c->on_turn(c);
    }
}

static bool turn_has_next(const struct rpc_server *s)
{
    return !list_empty(&s->working) &&
           list_entry(s->working.next, struct rpc_conn, working)->last_turn != s->n_turns;
}

/* Further pieces may take a quarter of the time for which they have waited. */
static void turn_run_pieces(struct rpc_server *s)
{
    const struct clock *clock = loop_clock(s->loop);
    uint64_t begun_ns = clock_ns(clock);
    uint64_t more_ns = s->left_ns == 0 ? 0 : (begun_ns - s->left_ns) / MORE_PART;
    uint64_t until_ns = begun_ns + (more_ns < MORE_NS_MAX ? more_ns : MORE_NS_MAX);
    uint64_t now_ns = begun_ns;

    s->n_turns++;
    for (bool is_first = true; turn_has_next(s) && (is_first || now_ns < until_ns);
         is_first = false) {
        turn_run_next(s);
        now_ns = clock_ns(clock);
    }
    s->left_ns = list_empty(&s->working) ? 0 : now_ns;
}

void server_run_turn(struct loop_task *t)
{
    struct rpc_server *s = container_of(t, struct rpc_server, turn);

    s->n_streams++; /* the last call may let the server go: not before this is done */
    turn_run_abandoned(s);
    turn_run_pieces(s);
    s->n_streams--;
    server_free_if_unused(s);
}

void rpc_call_in_turn(struct rpc_call *c, void (*fn)(struct rpc_call *c))
{
    kvs_assert(c->held);
    c->on_turn = fn;
    if (!list_empty(&c->turn)) {
        return;
    }
    if (c->conn == NULL) {
        if (c->started) {
            return; /* on_closed has come, or comes */
        }
        list_push_back(&c->server->abandoned, &c->turn);
    } else {
        list_push_back(&c->conn->turns, &c->turn);
        if (list_empty(&c->conn->working)) {
            list_push_back(&c->server->working, &c->conn->working);
        }
    }
    loop_task_post(c->server->loop, &c->server->turn);
}

bool call_leave_turns(struct rpc_call *c, struct rpc_conn *conn)
{
    if (list_empty(&c->turn)) {
        return false;
    }
    list_remove(&c->turn);
    if (conn != NULL && list_empty(&conn->turns)) {
        list_remove(&conn->working);
    }
    return true;
}

void call_abandon_turn(struct rpc_call *c, struct rpc_conn *conn)
{
    if (call_leave_turns(c, conn) && c->held && !c->started) {
        list_push_back(&c->server->abandoned, &c->turn);
        loop_task_post(c->server->loop, &c->server->turn);
    }
}
