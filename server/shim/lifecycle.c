/* Create, Start and Delete. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/path.h"
#include "base/view.h"
#include "files.h"
#include "mounts.h"
#include "publisher.h"
#include "task.h"

#define PROCESS_OF(ended) container_of(ended, struct process, child)

enum { DRAIN_MS = 10 * 1000, UNDO_MS = 30 * 1000, SETTLE_MS = 10, SIGNAL_BASE = 128 };

static void reply_pid(struct process *p)
{
    BUF(reply);

    wire_put_number(&reply, 1, (uint64_t)p->pid);
    process_reply(p, &reply);
}

static bool prepare_streams(struct process *p)
{
    static unsigned n_consoles;
    char console[PATH_MAX];

    /* A path in the bundle would be too long for a socket. */
    return path_format(console, sizeof console, "%s.%u", shim.socket, ++n_consoles) &&
           streams_prepare(&p->streams, &p->container->runc, console);
}

static const char *console_flag(const struct process *p, char ret_flag[PATH_MAX])
{
    (void)path_format(ret_flag, PATH_MAX, "--console-socket=%s",
                      p->streams.has_terminal ? p->streams.console_path : "");
    return p->streams.has_terminal ? ret_flag : "";
}

/* --- Delete ----------------------------------------------------------------------------------- */

static void reply_deleted(struct process *p)
{
    BUF(reply);
    BUF(event);

    wire_put_number(&reply, 1, (uint64_t)p->pid);
    wire_put_number(&reply, 2, p->pid > 0 ? p->exit_status : 0);
    wire_put_time(&reply, 3, p->exited_at);
    if (p == p->container->init) {
        wire_put_text(&event, 1, p->id);
        wire_put_number(&event, 2, (uint64_t)p->pid);
        wire_put_number(&event, 3, p->exit_status);
        wire_put_time(&event, 4, p->exited_at);
        publish("delete", "TaskDelete", &event);
    }
    process_reply(p, &reply);
}

static void exec_abandoned(struct streams *s)
{
    (void)s;
}

/* The container's execs go with it. Those that have a call or a logger are awaited. */
static bool remove_execs(struct container *c)
{
    LIST_FOREACH_SAFE(it, after, &c->processes)
    {
        struct process *p = list_entry(it, struct process, node);

        if (p == c->init || p->call != NULL || p->streams.drained != NULL) {
            continue;
        }
        process_give_up(p);
        if (child_runs(&p->streams.logger.child)) {
            streams_drain(&p->streams, 0, exec_abandoned);
        } else {
            process_remove(p);
        }
    }
    return c->processes.next == c->processes.prev;
}

static void finish_removal(struct timer *t)
{
    struct container *c = container_of(t, struct container, removal);
    struct process *p = c->init;
    /* containerd may have given up and sent its Shutdown, which it does not repeat. */
    bool may_be_forgotten = p->failure != NULL || p->call->link == NULL;

    if (!remove_execs(c) || child_runs(&c->sweeper)) {
        timer_start(t, SETTLE_MS, finish_removal);
        return;
    }
    if (p->failure != NULL) {
        process_fail(p, CALL_UNKNOWN, "OCI runtime create failed", p->failure);
    } else {
        process_give_up(p);
        reply_deleted(p);
    }
    process_remove(p);
    if (may_be_forgotten) {
        shim_close_if_unused();
    }
}

static void unmounted(struct child *child, unsigned status, const char *output)
{
    struct process *p = PROCESS_OF(child);

    if (status != 0 && p->failure == NULL) {
        process_fail(p, CALL_UNKNOWN, "failed to delete task", output);
        return;
    }
    p->container->is_removed = true;
    p->container->has_others = false;
    finish_removal(&p->container->removal);
}

static void unmount(struct process *p)
{
    if (child_fork(&p->child, 0, unmounted)) {
        child_keep(NULL, 0);
        mounts_remove(p->container->bundle);
        _exit(0);
    }
}

static void runc_has_deleted(struct child *child, unsigned status, const char *output)
{
    struct process *p = PROCESS_OF(child);
    BUF(text);
    const char *why = runc_error(p->container->bundle, p->stem, status, output, &text);

    if (status != 0 && p->failure == NULL && strstr(why, "does not exist") == NULL) {
        process_fail(p, CALL_UNKNOWN, "failed to delete task", why);
    } else {
        unmount(p);
    }
}

static void drained(struct streams *s)
{
    struct process *p = container_of(s, struct process, streams);

    if (p != p->container->init) {
        process_give_up(p);
        reply_deleted(p);
        process_remove(p);
    } else if (child_fork(&p->child, p->call->deadline_ms, runc_has_deleted)) {
        child_keep(NULL, 0);
        process_exec_runc(p, RUNC_ARGUMENTS("delete", p->failure != NULL ? "--force" : "", p->id));
    }
}

void lifecycle_delete(struct process *p, struct call *call)
{
    (void)call;
    if (p->state == PROCESS_RUNNING || p->state == PROCESS_PAUSED) {
        process_fail(p, CALL_WRONG_STATE, "cannot delete a running process", "failed precondition");
        return;
    }
    /* Processes that it has left behind may keep its output open. */
    streams_drain(&p->streams, p->state == PROCESS_STOPPED ? DRAIN_MS : 0, drained);
}

/* --- Create ----------------------------------------------------------------------------------- */

/* runc cleans up after its own failures, and the ID may then be that of another container. */
static void undo_creation(struct process *p, const char *why, bool is_left)
{
    p->failure = kvs_strdup(why);
    p->call->deadline_ms = poller_now_ms() + UNDO_MS; /* its own may be the cause */
    p->container->has_others = false;
    p->pid = 0; /* its exit is not published */
    process_end_start(p);
    if (is_left) {
        streams_drain(&p->streams, 0, drained);
    } else {
        unmount(p);
    }
}

static void publish_oom(struct cgroup *g)
{
    process_publish(container_of(g, struct container, cgroup)->init, "oom", "TaskOOM", false);
}

static void publish_creation(const struct process *p)
{
    struct kvs_view request = p->call->payload;
    struct kvs_view mount;
    BUF(event);
    BUF(io);

    wire_put_text(&event, 1, p->id);
    wire_put_text(&event, 2, p->container->bundle);
    while (wire_next(&request, 3, &mount)) {
        wire_put_bytes(&event, 3, mount);
    }
    for (unsigned i = 0; i < STREAM_COUNT; i++) {
        wire_put_text(&io, 1 + i, p->streams.paths[i]);
    }
    wire_put_number(&io, 4, p->streams.has_terminal);
    wire_put_message(&event, 4, &io);
    wire_put_number(&event, 6, (uint64_t)p->pid);
    publish("create", "TaskCreate", &event);
}

/* NULL if the process that runc has started is taken over, and otherwise why not. */
static const char *
take_over(struct process *p, unsigned status, const char *output, struct buf *text)
{
    if (status != 0) {
        return runc_error(p->container->bundle, p->stem, status, output, text);
    }
    if (!process_take_pid(p)) {
        return "the runtime has written no pid";
    }
    if (!streams_start(&p->streams, shim.namespace, p->id)) {
        buf_printf(text, "cannot connect the process' streams: %s%c", strerror(errno), 0);
        return (const char *)text->data;
    }
    return NULL;
}

static void runc_has_created(struct child *child, unsigned status, const char *output)
{
    struct process *p = PROCESS_OF(child);
    BUF(text);
    const char *why = take_over(p, status, output, &text);

    if (why == NULL && p->call->link == NULL) {
        why = "containerd has closed the connection";
    }
    if (why != NULL) {
        undo_creation(p, why, status == 0 || status > SIGNAL_BASE);
        return;
    }
    cgroup_open(&p->container->cgroup, p->pid, publish_oom);
    publish_creation(p);
    reply_pid(p);
    process_end_start(p);
}

/* Returns why one of the request's mounts is refused, or NULL. */
static const char *each_mount(struct kvs_view request,
                              const char *bundle,
                              void (*apply)(const struct mount_plan *plan, const char *bundle))
{
    const char *why = NULL;
    struct kvs_view mount;

    while (why == NULL && wire_next(&request, 3, &mount)) {
        struct mount_plan plan;

        why = mounts_plan(mount, &plan);
        if (why == NULL && apply != NULL) {
            apply(&plan, bundle);
        }
        mounts_plan_fini(&plan);
    }
    return why;
}

static KVS_NORETURN void exec_create(const struct process *p)
{
    const struct container *c = p->container;
    char console[PATH_MAX];

    child_keep(p->streams.theirs, STREAM_COUNT);
    (void)each_mount(p->call->payload, c->bundle, mounts_apply);
    process_exec_runc(p, RUNC_ARGUMENTS("create", "--bundle", c->bundle, "--pid-file",
                                        (RUNC_INIT_FILES ".pid"), console_flag(p, console),
                                        c->runc.no_pivot_root ? "--no-pivot" : "",
                                        c->runc.no_new_keyring ? "--no-new-keyring" : "", p->id));
}

static bool has_own_pids(const char *bundle)
{
    struct runc_config config;
    BUF(json);
    bool has;

    (void)files_read(bundle, "config.json", &json);
    has = runc_read_config(buf_view(&json), &config) && config.has_own_pids;
    kvs_free(config.group);
    return has;
}

static const char *check_creation(const struct call *call)
{
    const struct wire_fields *f = &call->fields;

    if (shim.is_closing) {
        return "the shim is shutting down";
    }
    if (f->bytes[1].len == 0 || view_starts_with(f->bytes[1], "-") ||
        !view_starts_with(f->bytes[2], "/")) {
        return "it needs an ID and the absolute path of its bundle";
    }
    return f->bytes[8].len > 0 ? "checkpoints need containerd's own shim"
                               : each_mount(call->payload, "", NULL);
}

void lifecycle_create(struct process *existing, struct call *call)
{
    const struct wire_fields *f = &call->fields;
    const char *why = check_creation(call);
    struct process *p;
    struct runc runc;

    if (existing != NULL) {
        call_fail(call, CALL_EXISTS, "container %s: already exists", existing->id);
        return;
    }
    if (!runc_init(&runc, f->bytes[10]) || why != NULL) {
        call_fail(call, CALL_INVALID, "cannot create the container: %s",
                  why != NULL ? why : "its options are not those of runc");
        runc_fini(&runc);
        return;
    }
    p = process_new(container_new(f->bytes[2], &runc), f->bytes[1], &f->bytes[5],
                    f->number[4] != 0);
    p->call = call;
    p->container->has_others = !has_own_pids(p->container->bundle);
    process_begin_start(p);
    if (!runc_save(&runc, p->container->bundle) || !prepare_streams(p)) {
        undo_creation(p, strerror(errno), false);
    } else if (child_fork(&p->child, call->deadline_ms, runc_has_created)) {
        exec_create(p);
    }
}

/* --- Start ------------------------------------------------------------------------------------ */

static void runc_has_started(struct child *child, unsigned status, const char *output)
{
    struct process *p = PROCESS_OF(child);
    BUF(text);

    if (status != 0) {
        process_fail(p, CALL_UNKNOWN, "OCI runtime start failed",
                     runc_error(p->container->bundle, p->stem, status, output, &text));
    } else {
        p->state = PROCESS_RUNNING;
        process_publish(p, "start", "TaskStart", true);
        reply_pid(p);
    }
    process_end_start(p);
}

static void fail_exec(struct process *p, const char *why)
{
    process_fail(p, CALL_UNKNOWN, "OCI runtime exec failed", why);
    if (p->pid > 0 && !p->has_exited) {
        (void)kill(p->pid, SIGKILL);
    }
    p->pid = 0; /* its exit is not published */
    process_give_up(p);
}

static void runc_has_executed(struct child *child, unsigned status, const char *output)
{
    struct process *p = PROCESS_OF(child);
    char name[NAME_MAX];
    BUF(text);
    const char *why = take_over(p, status, output, &text);

    (void)path_format(name, sizeof name, "%s.json", p->stem);
    files_remove(p->container->bundle, name);
    if (why != NULL) {
        fail_exec(p, why);
    } else {
        p->state = PROCESS_RUNNING;
        process_publish(p, "exec-started", "TaskExecStarted", true);
        reply_pid(p);
    }
    process_end_start(p);
}

static KVS_NORETURN void exec_exec(const struct process *p)
{
    char console[PATH_MAX];
    char process[NAME_MAX];
    char pid[NAME_MAX];

    (void)path_format(process, sizeof process, "%s.json", p->stem);
    (void)path_format(pid, sizeof pid, "%s.pid", p->stem);
    child_keep(p->streams.theirs, STREAM_COUNT);
    process_exec_runc(p, RUNC_ARGUMENTS("exec", "--process", process, console_flag(p, console),
                                        "--detach", "--pid-file", pid, p->container->init->id));
}

void lifecycle_start(struct process *p, struct call *call)
{
    const struct process *init = p->container->init;

    if (p->state != PROCESS_CREATED || init->has_exited || p->container->is_removed) {
        process_fail(p, CALL_WRONG_STATE,
                     init->has_exited ? "the container is not running"
                                      : "the process was started already",
                     "failed precondition");
        return;
    }
    process_begin_start(p);
    if (p == init) {
        if (child_fork(&p->child, call->deadline_ms, runc_has_started)) {
            child_keep(NULL, 0);
            process_exec_runc(p, RUNC_ARGUMENTS("start", p->id));
        }
    } else if (!prepare_streams(p)) {
        fail_exec(p, strerror(errno));
        process_end_start(p);
    } else if (child_fork(&p->child, call->deadline_ms, runc_has_executed)) {
        exec_exec(p);
    }
}
