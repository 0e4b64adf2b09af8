/* The calls that are one command of runc: Kill, Pause, Resume, Update and Pids. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <yyjson.h>

#include "base/view.h"
#include "files.h"
#include "task.h"

#define RESOURCES_FILE "resources.json"

enum { NUMBER_BYTES = 24 };

static void run(struct process *p,
                void (*ended)(struct child *c, unsigned status, const char *output),
                const char *const *arguments)
{
    if (child_fork(&p->child, p->call->deadline_ms, ended)) {
        child_keep(NULL, 0);
        process_exec_runc(p, arguments);
    }
}

/* The process whose command has succeeded. Otherwise its call fails, and this returns NULL. */
static struct process *
succeeded(struct child *child, unsigned status, const char *output, const char *what)
{
    struct process *p = container_of(child, struct process, child);
    BUF(text);

    if (status == 0) {
        return p;
    }
    process_fail(p, CALL_UNKNOWN, what,
                 runc_error(p->container->bundle, p->stem, status, output, &text));
    return NULL;
}

/* --- Kill ------------------------------------------------------------------------------------- */

static void fail_as_finished(struct process *p)
{
    process_fail(p, CALL_NOT_FOUND, "process already finished", "not found");
}

static void runc_has_killed(struct child *child, unsigned status, const char *output)
{
    struct process *p = container_of(child, struct process, child);
    BUF(text);
    const char *why = runc_error(p->container->bundle, p->stem, status, output, &text);

    if (status != 0 &&
        (p->has_exited || strstr(why, "not running") != NULL ||
         strstr(why, "does not exist") != NULL || strcasestr(why, "no such process") != NULL ||
         strstr(why, "already finished") != NULL)) {
        fail_as_finished(p);
    } else if (succeeded(child, status, output, "OCI runtime kill failed") != NULL) {
        process_reply(p, NULL);
    }
}

void command_kill(struct process *p, struct call *call)
{
    uint64_t number = call->fields.number[3];
    bool is_for_all = call->fields.number[4] != 0;
    char text[NUMBER_BYTES];

    (void)snprintf(text, sizeof text, "%u", (unsigned)number);
    if (number >= NSIG) {
        process_fail(p, CALL_INVALID, "there is no such signal", "invalid argument");
    } else if (p->has_exited && !(is_for_all && p == p->container->init)) {
        fail_as_finished(p);
    } else if (p == p->container->init) {
        run(p, runc_has_killed, RUNC_ARGUMENTS("kill", is_for_all ? "--all" : "", p->id, text));
    } else if (p->pid == 0) {
        process_fail(p, CALL_WRONG_STATE, "process not created", "failed precondition");
    } else if (kill(p->pid, (int)number) != 0) {
        process_fail(p, CALL_UNKNOWN, "cannot signal the process", strerror(errno));
    } else {
        process_reply(p, NULL);
    }
}

/* --- Pause and Resume ------------------------------------------------------------------------- */

static void
change_state(struct process *p, enum process_state state, const char *topic, const char *type)
{
    if (p != NULL) {
        p->state = p->state == PROCESS_STOPPED ? p->state : state;
        process_publish(p, topic, type, false);
        process_reply(p, NULL);
    }
}

static void runc_has_paused(struct child *child, unsigned status, const char *output)
{
    change_state(succeeded(child, status, output, "OCI runtime pause failed"), PROCESS_PAUSED,
                 "paused", "TaskPaused");
}

static void runc_has_resumed(struct child *child, unsigned status, const char *output)
{
    change_state(succeeded(child, status, output, "OCI runtime resume failed"), PROCESS_RUNNING,
                 "resumed", "TaskResumed");
}

void command_pause(struct process *p, struct call *call)
{
    (void)call;
    if (p->state != PROCESS_RUNNING) {
        process_fail(p, CALL_WRONG_STATE, "cannot pause a container that is not running",
                     "failed precondition");
    } else {
        run(p, runc_has_paused, RUNC_ARGUMENTS("pause", p->id));
    }
}

void command_resume(struct process *p, struct call *call)
{
    (void)call;
    if (p->state != PROCESS_PAUSED) {
        process_fail(p, CALL_WRONG_STATE, "cannot resume a container that is not paused",
                     "failed precondition");
    } else {
        run(p, runc_has_resumed, RUNC_ARGUMENTS("resume", p->id));
    }
}

/* --- Update ----------------------------------------------------------------------------------- */

static void runc_has_updated(struct child *child, unsigned status, const char *output)
{
    struct process *p = succeeded(child, status, output, "OCI runtime update failed");

    if (p != NULL) {
        process_reply(p, NULL);
    }
}

void command_update(struct process *p, struct call *call)
{
    struct wire_fields any;

    if (p->state == PROCESS_STOPPED) {
        process_fail(p, CALL_WRONG_STATE, "cannot update a stopped container",
                     "failed precondition");
    } else if (!wire_read(call->fields.bytes[2], 0, &any)) {
        process_fail(p, CALL_INVALID, "the resources are malformed", "invalid argument");
    } else if (!files_write(p->container->bundle, RESOURCES_FILE, any.bytes[2])) {
        process_fail(p, CALL_UNKNOWN, "cannot write " RESOURCES_FILE, strerror(errno));
    } else {
        run(p, runc_has_updated, RUNC_ARGUMENTS("update", "--resources", RESOURCES_FILE, p->id));
    }
}

/* --- Pids ------------------------------------------------------------------------------------- */

static void put_process(const struct container *c, uint64_t pid, struct buf *to)
{
    BUF(details);
    BUF(info);

    wire_put_number(&info, 1, pid);
    LIST_FOREACH(it, &c->processes)
    {
        const struct process *p = list_entry(it, struct process, node);

        if (p != c->init && (uint64_t)p->pid == pid && !p->has_exited) {
            wire_put_text(&details, 1, p->id);
            wire_put_any(&info, 2, "containerd.runc.v1.ProcessDetails", buf_view(&details));
        }
    }
    wire_put_message(to, 1, &info);
}

static void runc_has_listed(struct child *child, unsigned status, const char *output)
{
    struct process *p = succeeded(child, status, output, "OCI runtime ps failed");
    yyjson_doc *doc = p != NULL ? yyjson_read(output, strlen(output), 0) : NULL;
    yyjson_arr_iter iter = yyjson_arr_iter_with(yyjson_doc_get_root(doc));
    yyjson_val *pid;
    BUF(reply);

    while ((pid = yyjson_arr_iter_next(&iter)) != NULL) {
        put_process(p->container, yyjson_get_uint(pid), &reply);
    }
    /* A containerd that starts deletes a task without processes, and with it the exit status. */
    if (doc != NULL && reply.len == 0 && p->pid > 0) {
        put_process(p->container, (uint64_t)p->pid, &reply);
    }
    if (doc != NULL) {
        process_reply(p, &reply);
    } else if (p != NULL) {
        process_fail(p, CALL_UNKNOWN, "the runtime's list of processes is not JSON", output);
    }
    yyjson_doc_free(doc);
}

void command_pids(struct process *p, struct call *call)
{
    (void)call;
    run(p, runc_has_listed, RUNC_ARGUMENTS("ps", "--format", "json", p->id));
}
