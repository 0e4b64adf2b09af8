/* The containers and processes of the shim, their queues of calls, and their exits. */
#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/path.h"
#include "base/view.h"
#include "files.h"
#include "publisher.h"
#include "task.h"

enum { EARLY_EXITS_MAX = 4096, UNKNOWN_STATUS = 255, STALL_MS = 2000, ABANDONED_MS = 5000 };

struct early_exit {
    pid_t pid;
    unsigned status;
};

struct shim shim = {.containers = {&shim.containers, &shim.containers}};

/* A process can end before runc has reported its pid, so unknown exits are kept meanwhile. */
static struct buf early_exits;
static unsigned n_starting;
static unsigned n_execs;

#define PROCESS_AT(it) list_entry(it, struct process, node)

/* --- the tables ------------------------------------------------------------------------------- */

void shim_close_if_unused(void)
{
    if (shim.has_had_shutdown && list_empty(&shim.containers) && !shim.is_closing) {
        shim.is_closing = true;
        (void)unlink(shim.socket);
        publisher_finish(&shim.is_done);
    }
}

static bool is_gone(const char *bundle)
{
    return access(bundle, F_OK) != 0 && errno == ENOENT;
}

void shim_close_if_forgotten(void)
{
    bool is_forgotten = is_gone(shim.bundle);

    LIST_FOREACH(it, &shim.containers)
    {
        const struct container *c = list_entry(it, struct container, node);

        is_forgotten = is_forgotten && is_gone(c->bundle) && c->init->call == NULL &&
                       (c->init->pid == 0 || c->init->has_exited);
    }
    shim.is_done = shim.is_done || is_forgotten;
}

struct container *container_new(struct kvs_view bundle, const struct runc *runc)
{
    struct container *c = kvs_malloc(sizeof *c);

    *c = (struct container){.bundle = wire_text(bundle), .runc = *runc};
    list_init(&c->processes);
    list_push_back(&shim.containers, &c->node);
    return c;
}

struct container *container_find(struct kvs_view id)
{
    LIST_FOREACH(it, &shim.containers)
    {
        struct container *c = list_entry(it, struct container, node);

        if (view_equal_str(id, c->init->id)) {
            return c;
        }
    }
    return NULL;
}

static bool is_generated_id(const char *id)
{
    return strspn(id, "0123456789abcdef") == ID_DIGITS && id[ID_DIGITS] == '\0';
}

/* The kubelet finds an exec's process by the file ID.pid, as containerd's shim names it. An ID that
 * a user has chosen never becomes part of a path. */
struct process *process_new(struct container *c,
                            struct kvs_view id,
                            const struct kvs_view paths[STREAM_COUNT],
                            bool has_terminal)
{
    struct process *p = kvs_malloc(sizeof *p);

    *p = (struct process){
        .container = c, .id = wire_text(id), .stem = RUNC_INIT_FILES, .state = PROCESS_CREATED};
    if (c->init == NULL) {
        c->init = p;
    } else if (is_generated_id(p->id)) {
        memcpy(p->stem, p->id, sizeof p->stem);
    } else {
        (void)snprintf(p->stem, sizeof p->stem, "exec-%u", ++n_execs);
    }
    streams_init(&p->streams, paths, has_terminal);
    list_init(&p->waiters);
    list_init(&p->queue);
    list_push_back(&c->processes, &p->node);
    return p;
}

struct process *process_find(const struct container *c, struct kvs_view id)
{
    LIST_FOREACH(it, &c->processes)
    {
        if (PROCESS_AT(it) != c->init && view_equal_str(id, PROCESS_AT(it)->id)) {
            return PROCESS_AT(it);
        }
    }
    return NULL;
}

static void remove_files(const struct process *p)
{
    static const char *const endings[] = {"pid", "log", "json"};
    char name[NAME_MAX];

    for (size_t i = 0; i < ARRAY_LEN(endings); i++) {
        (void)path_format(name, sizeof name, "%s.%s", p->stem, endings[i]);
        files_remove(p->container->bundle, name);
    }
}

static void tell_waiters(struct process *p)
{
    struct list *node;

    timer_stop(&p->delivery);
    while ((node = list_pop_front(&p->waiters)) != NULL) {
        process_tell_exit(p, list_entry(node, struct call, node));
    }
}

void process_remove(struct process *p)
{
    struct container *c = p->container;
    struct list *node;

    kvs_assert(p->call == NULL && !p->is_starting && !child_runs(&p->child));
    if (p->state == PROCESS_STOPPED) {
        tell_waiters(p);
    }
    list_splice_back(&p->queue, &p->waiters);
    while ((node = list_pop_front(&p->queue)) != NULL) {
        call_fail(list_entry(node, struct call, node), CALL_NOT_FOUND, "%s was deleted: not found",
                  p->id);
    }
    list_remove(&p->node);
    if (p == c->init) {
        kvs_assert(list_empty(&c->processes) && !child_runs(&c->sweeper));
        list_remove(&c->node);
        cgroup_close(&c->cgroup);
        runc_fini(&c->runc);
        kvs_free(c->bundle);
        kvs_free(c);
    } else {
        remove_files(p);
    }
    timer_stop(&p->next_call);
    streams_fini(&p->streams);
    kvs_free(p->failure);
    kvs_free(p->id);
    kvs_free(p);
}

/* --- calls ------------------------------------------------------------------------------------ */

static void begin_next_call(struct timer *t)
{
    struct process *p = container_of(t, struct process, next_call);

    if (p->call == NULL && !list_empty(&p->queue)) {
        p->call = list_entry(list_pop_front(&p->queue), struct call, node);
        p->call->only_waits = false;
        p->call->method->handle(p, p->call);
    }
}

void process_queue(struct process *p, struct call *call)
{
    call->only_waits = true;
    list_push_back(&p->queue, &call->node);
    begin_next_call(&p->next_call);
}

/* A containerd that starts waits for each container's Pids, without a limit. So a command that
 * hangs must not outlive the containerd that has asked for it. */
void processes_see_abandoned(struct call *call)
{
    call->deadline_ms = poller_now_ms() + ABANDONED_MS;
    LIST_FOREACH(at, &shim.containers)
    {
        LIST_FOREACH(it, &list_entry(at, struct container, node)->processes)
        {
            if (PROCESS_AT(it)->call == call) {
                child_limit(&PROCESS_AT(it)->child, call->deadline_ms);
            }
        }
    }
}

static struct call *end_call(struct process *p)
{
    struct call *call = p->call;

    p->call = NULL;
    timer_start(&p->next_call, 0, begin_next_call);
    return call;
}

void process_reply(struct process *p, const struct buf *message)
{
    call_reply(end_call(p), message);
}

void process_fail(struct process *p, enum call_code code, const char *what, const char *why)
{
    call_fail(end_call(p), code, "%s: %s", what, why);
}

void process_exec_runc(const struct process *p, const char *const *arguments)
{
    runc_exec(&p->container->runc, shim.namespace, p->container->bundle, p->stem, arguments);
}

void process_publish(const struct process *p, const char *topic, const char *type, bool with_pid)
{
    unsigned number = 1;
    BUF(event);

    wire_put_text(&event, number++, p->container->init->id);
    if (p != p->container->init) {
        wire_put_text(&event, number++, p->id);
    }
    wire_put_number(&event, number, with_pid ? (uint64_t)p->pid : 0);
    publish(topic, type, &event);
}

/* --- exits ------------------------------------------------------------------------------------ */

void process_tell_exit(const struct process *p, struct call *call)
{
    BUF(reply);

    wire_put_number(&reply, 1, p->exit_status);
    wire_put_time(&reply, 2, p->exited_at);
    call_reply(call, &reply);
}

/* No event tells that a FIFO has become empty. */
static void await_delivery(struct timer *t)
{
    struct process *p = container_of(t, struct process, delivery);
    uint64_t left = streams_undelivered(&p->streams);
    uint64_t now_ms = poller_now_ms();

    /* The CRI takes an exit from Wait, but its reason from the event. */
    left += p->container->cgroup.n_kills > 0 ? publisher_backlog() : 0;
    if (left < p->undelivered) {
        p->undelivered = left;
        p->progress_at_ms = now_ms;
    }
    if (left == 0 || now_ms - p->progress_at_ms >= STALL_MS) {
        tell_waiters(p);
    } else {
        timer_start(t, 1 + (now_ms - p->progress_at_ms) / 8, await_delivery);
    }
}

static void stop(struct process *p)
{
    BUF(event);

    p->state = PROCESS_STOPPED;
    streams_see_exit(&p->streams);
    if (p->pid > 0) {
        wire_put_text(&event, 1, p->container->init->id);
        wire_put_text(&event, 2, p->id);
        wire_put_number(&event, 3, (uint64_t)p->pid);
        wire_put_number(&event, 4, p->exit_status);
        wire_put_time(&event, 5, p->exited_at);
        publish("exit", "TaskExit", &event);
    }
    p->undelivered = UINT64_MAX;
    await_delivery(&p->delivery);
}

static void settle(struct container *c);

static void swept(struct child *sweeper, unsigned status, const char *output)
{
    if (status != 0) {
        warnx("cannot kill the remaining processes of a container: %s", output);
    }
    settle(container_of(sweeper, struct container, sweeper));
}

/* Stops the processes whose exits need not be held back any longer. */
static void settle(struct container *c)
{
    bool has_running_exec = false;

    LIST_FOREACH(it, &c->processes)
    {
        struct process *p = PROCESS_AT(it);

        if (p != c->init && p->has_exited && !p->is_starting && p->state != PROCESS_STOPPED) {
            stop(p);
        }
        has_running_exec =
            has_running_exec || (p != c->init && (p->is_starting || p->state == PROCESS_RUNNING));
    }
    if (!c->init->has_exited || c->init->is_starting || c->init->state == PROCESS_STOPPED) {
        return;
    }
    if (c->has_others && !child_runs(&c->sweeper)) {
        c->has_others = false;
        if (child_fork(&c->sweeper, 0, swept)) {
            child_keep(NULL, 0);
            runc_exec(&c->runc, shim.namespace, c->bundle, "sweep",
                      RUNC_ARGUMENTS("kill", "--all", c->init->id, "9"));
        }
    }
    if (!child_runs(&c->sweeper) && !has_running_exec) {
        stop(c->init);
    }
}

static void record_exit(struct process *p, unsigned status)
{
    p->has_exited = true;
    p->exit_status = status;
    (void)clock_gettime(CLOCK_REALTIME, &p->exited_at);
    cgroup_check_kills(&p->container->cgroup, p == p->container->init && status == KILLED_STATUS);
}

void process_give_up(struct process *p)
{
    if (!p->has_exited) {
        record_exit(p, p->pid > 0 ? KILLED_STATUS : UNKNOWN_STATUS);
    }
    settle(p->container);
}

void processes_see_exit(pid_t pid, unsigned status)
{
    LIST_FOREACH(at, &shim.containers)
    {
        struct container *c = list_entry(at, struct container, node);

        LIST_FOREACH(it, &c->processes)
        {
            if (PROCESS_AT(it)->pid == pid && !PROCESS_AT(it)->has_exited) {
                record_exit(PROCESS_AT(it), status);
                settle(c);
                return;
            }
        }
    }
    if (n_starting > 0 && early_exits.len < EARLY_EXITS_MAX * sizeof(struct early_exit)) {
        buf_append(&early_exits, &(struct early_exit){pid, status}, sizeof(struct early_exit));
    }
}

/* --- starts ----------------------------------------------------------------------------------- */

void process_begin_start(struct process *p)
{
    kvs_assert(!p->is_starting);
    p->is_starting = true;
    n_starting++;
}

static unsigned early_status(pid_t pid)
{
    unsigned status = UNKNOWN_STATUS;

    for (size_t at = 0; at < early_exits.len; at += sizeof(struct early_exit)) {
        struct early_exit early;

        memcpy(&early, early_exits.data + at, sizeof early);
        status = early.pid == pid ? early.status : status;
    }
    return status;
}

/* Only the pid of a child that is not reaped yet is ever signalled. */
bool process_take_pid(struct process *p)
{
    char name[NAME_MAX];
    siginfo_t info;
    uint64_t pid;
    BUF(text);

    (void)path_format(name, sizeof name, "%s.pid", p->stem);
    pid = files_number(files_read(p->container->bundle, name, &text), "");
    if (pid == 0 || pid > INT32_MAX) {
        errno = ESRCH;
        return false;
    }
    p->pid = (pid_t)pid;
    if (waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0) {
        record_exit(p, early_status(p->pid));
    }
    return true;
}

void process_end_start(struct process *p)
{
    kvs_assert(p->is_starting && n_starting > 0);
    p->is_starting = false;
    if (--n_starting == 0) {
        buf_fini(&early_exits);
        buf_init(&early_exits);
    }
    settle(p->container);
}
