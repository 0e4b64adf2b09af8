/* containerd.task.v3.Task: finds the process of each call, and answers those that need no child. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"
#include "base/view.h"
#include "files.h"
#include "publisher.h"
#include "task.h"

enum { PROCESSES_MAX = 4096 };

static void tell_state(struct process *p, struct call *call)
{
    bool is_frozen = p->container->init->state == PROCESS_PAUSED;
    /* An exec that could not be started remains created, as it does in containerd's shim. */
    enum process_state state = p->pid == 0 ? PROCESS_CREATED : p->state;
    bool has_stopped = state == PROCESS_STOPPED;
    BUF(reply);

    wire_put_text(&reply, 1, p->id);
    wire_put_text(&reply, 2, p->container->bundle);
    wire_put_number(&reply, 3, (uint64_t)p->pid);
    wire_put_number(&reply, 4, is_frozen && !has_stopped ? PROCESS_PAUSED : state);
    for (unsigned i = 0; i < STREAM_COUNT; i++) {
        wire_put_text(&reply, 5 + i, p->streams.paths[i]);
    }
    wire_put_number(&reply, 8, p->streams.has_terminal);
    if (has_stopped) {
        wire_put_number(&reply, 9, p->exit_status);
        wire_put_time(&reply, 10, p->exited_at);
    }
    call_reply(call, &reply);
}

static void await_exit(struct process *p, struct call *call)
{
    if (p->state == PROCESS_STOPPED && p->delivery.due == NULL) {
        process_tell_exit(p, call);
    } else {
        call->only_waits = true;
        list_push_back(&p->waiters, &call->node);
    }
}

static size_t count_processes(const struct container *c)
{
    size_t n = 0;

    LIST_FOREACH(it, &c->processes)
    {
        n++;
    }
    return n;
}

static void add_exec(struct process *init, struct call *call)
{
    const struct wire_fields *f = &call->fields;
    struct container *c = init->container;
    struct wire_fields any;
    char name[NAME_MAX];
    struct process *p;
    BUF(json);

    if (process_find(c, f->bytes[2]) != NULL) {
        call_fail(call, CALL_EXISTS, "id %.*s: already exists", PRINT_VIEW(f->bytes[2]));
    } else if (init->state == PROCESS_STOPPED || init->state == PROCESS_PAUSED || init->pid == 0 ||
               c->is_removed) {
        call_fail(call, CALL_UNKNOWN, "cannot exec in a %s state",
                  init->state == PROCESS_PAUSED ? "paused" : "stopped");
    } else if (count_processes(c) > PROCESSES_MAX) {
        call_fail(call, CALL_UNKNOWN, "the container already has %d execs", PROCESSES_MAX);
    } else if (f->bytes[2].len == 0 || !wire_read(f->bytes[7], 0, &any) ||
               !runc_write_process(any.bytes[2], f->number[3] != 0, &json)) {
        call_fail(call, CALL_INVALID, "an exec needs an ID and a process in JSON");
    } else {
        p = process_new(c, f->bytes[2], &f->bytes[4], f->number[3] != 0);
        (void)path_format(name, sizeof name, "%s.json", p->stem);
        if (files_write(c->bundle, name, buf_view(&json))) {
            process_publish(p, "exec-added", "TaskExecAdded", false);
            call_reply(call, NULL);
        } else {
            call_fail(call, CALL_UNKNOWN, "cannot write %s/%s: %s", c->bundle, name,
                      strerror(errno));
            process_remove(p);
        }
    }
}

static void resize(struct process *p, struct call *call)
{
    if (streams_resize(&p->streams, (unsigned)call->fields.number[3],
                       (unsigned)call->fields.number[4])) {
        call_reply(call, NULL);
    } else {
        call_fail(call, CALL_UNKNOWN, "cannot resize the terminal: %s", strerror(errno));
    }
}

/* It is queued, so that it is not lost while the process starts. */
static void close_input(struct process *p, struct call *call)
{
    (void)call;
    streams_close_input(&p->streams);
    process_reply(p, NULL);
}

static void tell_stats(struct process *p, struct call *call)
{
    BUF(reply);

    if (cgroup_put_metrics(&p->container->cgroup, &reply, 1)) {
        call_reply(call, &reply);
    } else {
        call_fail(call, CALL_NOT_FOUND, "cgroup does not exist: not found");
    }
}

static void tell_pids(struct process *p, struct call *call)
{
    BUF(reply);

    wire_put_number(&reply, 1, (uint64_t)getpid());
    wire_put_number(&reply, 2, p != NULL ? (uint64_t)p->pid : 0);
    call_reply(call, &reply);
}

static void shut_down(struct process *p, struct call *call)
{
    (void)p;
    call_reply(call, NULL);
    shim.has_had_shutdown = true;
    shim_close_if_unused();
}

static const struct method methods[] = {
    {"Create", lifecycle_create, WIRE_TEXT(2) | WIRE_TEXT(5) | WIRE_TEXT(6) | WIRE_TEXT(7),
     .needs_none = true},
    {"Start", lifecycle_start, .names_process = true, .is_queued = true},
    {"Delete", lifecycle_delete, .names_process = true, .is_queued = true},
    {"Kill", command_kill, .names_process = true, .is_queued = true},
    {"CloseIO", close_input, .names_process = true, .is_queued = true},
    {"Pause", command_pause, .is_queued = true},
    {"Resume", command_resume, .is_queued = true},
    {"Update", command_update, .is_queued = true},
    {"Pids", command_pids, .is_queued = true},
    {"Exec", add_exec, .texts = WIRE_TEXT(2) | WIRE_TEXT(4) | WIRE_TEXT(5) | WIRE_TEXT(6)},
    {"State", tell_state, .names_process = true},
    {"Wait", await_exit, .names_process = true},
    {"ResizePty", resize, .names_process = true},
    {"Stats", tell_stats, .is_queued = false},
    {"Connect", tell_pids, .needs_none = true},
    {"Shutdown", shut_down, .needs_none = true},
};

static const struct method *find_method(const struct call *call)
{
    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        if (view_equal_str(call->name, methods[i].name) &&
            view_equal_str(call->service, "containerd.task.v3.Task")) {
            return &methods[i];
        }
    }
    return NULL;
}

void service_handle(struct call *call)
{
    const struct method *method = find_method(call);
    struct container *c;
    struct process *p;

    if (method == NULL) {
        call_fail(call, CALL_UNIMPLEMENTED, "%.*s of %.*s needs containerd's own shim",
                  PRINT_VIEW(call->name), PRINT_VIEW(call->service));
        return;
    }
    if (!wire_read(call->payload, WIRE_TEXT(1) | method->texts, &call->fields)) {
        call_fail(call, CALL_INVALID, "the request is malformed");
        return;
    }
    call->method = method;
    c = container_find(call->fields.bytes[1]);
    p = c == NULL ? NULL
        : method->names_process && call->fields.bytes[2].len > 0
            ? process_find(c, call->fields.bytes[2])
            : c->init;
    if (p == NULL && !method->needs_none) {
        call_fail(call, CALL_NOT_FOUND, "%s: not found",
                  c == NULL ? "container not created" : "process does not exist");
    } else if (method->is_queued) {
        process_queue(p, call);
    } else {
        method->handle(p, call);
    }
}
