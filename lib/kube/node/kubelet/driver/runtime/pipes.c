#include "kube/node/kubelet/driver/runtime/pipes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/path.h"
#include "loop/ready.h"

enum { OUTPUT, ERRORS, OUTPUT_COUNT };
enum {
    SETTLE_MS = 5,
    DRAIN_MS = 25,
    START_MS = 30000,   /* a command's output is not held any longer without a pid file */
    PAUSE_MS = 3000,    /* input then resumes, in case the command was another call's */
    PATIENCE_MS = 1000, /* for each step, if the command may be another call's */
};
enum { HANDSHAKE_BYTES = 4096 }; /* containerd sends less before a command has output */

/* A directory of pipes, and the process that uses them. */
struct command {
    struct list node;
    struct pipes *pipes;
    char folder[PATH_BYTES];
    char id[128];               /* "": the pipes do not exist yet */
    int held[OUTPUT_COUNT];     /* -1: not open */
    struct loop_ready *process; /* until the process exits */
    struct loop_ready *input;   /* after it has exited */
    struct loop_timer start;    /* until the process is found */
    struct loop_timer settle;
    uint64_t received_bytes; /* at the last check */
    uint64_t step_ms;        /* when the present step of settling began */
    bool drained;            /* input was discarded since the last check */
    bool has_paused;         /* the client's input */
};

struct pipes {
    struct kubelet *kubelet;
    struct rpc_call *call;
    struct loop_ready *notify; /* until the call's own command has certainly started */
    struct loop_timer notify_end;
    int io_watch;
    struct state_files files;
    struct list commands; /* oldest first */
    unsigned n_seen;      /* commands with input; one of them is the call's own */
    struct loop_timer resume;
    bool paused;
};

static void command_let_go(struct command *c)
{
    loop_timer_stop(&c->settle);
    for (unsigned i = 0; i < OUTPUT_COUNT; i++) {
        if (c->held[i] >= 0) {
            (void)close(c->held[i]);
            c->held[i] = -1;
        }
    }
}

static void command_free(struct command *c)
{
    command_let_go(c);
    loop_timer_stop(&c->start);
    list_remove(&c->node);
    loop_ready_close(c->process);
    loop_ready_close(c->input);
    kvs_free(c);
}

/* --- after the command exits ------------------------------------------------------------------ */

static void input_readable(void *ctx)
{
    static uint8_t unread[64 * 1024];
    struct command *c = ctx;
    ssize_t n = read(loop_ready_fd(c->input), unread, sizeof unread);

    c->drained = c->drained || n > 0;
    if (n == 0) {
        command_free(c); /* containerd has closed it too */
    }
}

static bool command_has_output(const struct command *c)
{
    int n = 0;

    for (unsigned i = 0; i < OUTPUT_COUNT && n == 0; i++) {
        if (c->held[i] >= 0 && ioctl(c->held[i], FIONREAD, &n) != 0) {
            n = 0;
        }
    }
    return n > 0;
}

/* Nothing links pipes to a connection. The call's own command is the first one after its request,
 * unless several start at the same moment. */
static bool command_is_first(const struct command *c)
{
    LIST_FOREACH(it, &c->pipes->commands)
    {
        const struct command *other = list_entry(it, struct command, node);

        if (other->id[0] != '\0') {
            return other == c;
        }
    }
    return false;
}

static void pipes_resume(struct loop_timer *t)
{
    struct pipes *p = container_of(t, struct pipes, resume);
    bool waits;

    (void)relay_received(p->call, &waits);
    if (waits) {
        loop_timer_start(&p->resume, PAUSE_MS); /* containerd may still have output to send */
    } else {
        p->paused = false;
        relay_pause_input(p->call, false);
    }
}

/* containerd closes the connection soon after the outputs end. If input is unread then, or arrives
 * later, the kernel resets the connection and discards unsent output and the exit status. So the
 * output is forwarded first, then the input is paused and drained, and only then the outputs end.
 *
 * A call must not hold back another call's command for long, since its client may be waiting for
 * that one to end. If the command may be another's, the pause protects the unsent output. */
static void command_settle(struct loop_timer *t)
{
    struct command *c = container_of(t, struct command, settle);
    struct pipes *p = c->pipes;
    uint64_t now_ms = loop_now_ms(p->kubelet->loop);
    bool is_patient = p->n_seen == 1 || now_ms - c->step_ms < PATIENCE_MS;
    bool has_input = c->drained || relay_is_sending(p->call);

    if (!c->has_paused) {
        bool waits;
        uint64_t received_bytes = relay_received(p->call, &waits);
        bool is_busy = waits || received_bytes != c->received_bytes;

        c->received_bytes = received_bytes;
        if (command_has_output(c)) {
            c->step_ms = now_ms;
            loop_timer_start(&c->settle, DRAIN_MS);
            return;
        }
        if (is_busy && is_patient) {
            loop_timer_start(&c->settle, SETTLE_MS);
            return;
        }
        if (waits || (has_input && command_is_first(c))) {
            c->has_paused = p->paused = is_patient = true;
            c->step_ms = now_ms;
            relay_pause_input(p->call, true);
            loop_timer_start(&p->resume, PAUSE_MS);
        }
    }
    if (c->has_paused && p->paused && has_input && is_patient) {
        c->drained = false;
        loop_timer_start(&c->settle, DRAIN_MS);
    } else {
        command_let_go(c);
    }
}

static void command_ended(void *ctx)
{
    struct command *c = ctx;
    char path[PATH_BYTES + 160];
    int fd;

    loop_ready_close(c->process);
    c->process = NULL;
    c->step_ms = loop_now_ms(c->pipes->kubelet->loop);
    loop_timer_start(&c->settle, SETTLE_MS);
    (void)path_format(path, sizeof path, "%s/%s-stdin", c->folder, c->id);
    fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || loop_ready_new(c->pipes->kubelet->loop, fd, input_readable, c, &c->input) != 0) {
        command_free(c);
    }
}

/* --- while the command starts ----------------------------------------------------------------- */

/* True if the pid refers to the same process here as in containerd, and that process still exists:
 * it has the mount namespace of the container's first process. */
static bool is_of_container(int pid, int first)
{
    char path[64];
    struct stat its;
    struct stat firsts;

    (void)snprintf(path, sizeof path, "/proc/%d/ns/mnt", pid);
    if (stat(path, &its) != 0) {
        return false;
    }
    (void)snprintf(path, sizeof path, "/proc/%d/ns/mnt", first);
    return stat(path, &firsts) == 0 && its.st_ino == firsts.st_ino;
}

/* Finds the process, if it has started. May free `c`. */
static void command_find_process(struct command *c)
{
    int pid = state_files_pid(&c->pipes->files, c->id);
    int fd;

    if (pid == 0) {
        return;
    }
    loop_timer_stop(&c->start);
    fd = (int)syscall(SYS_pidfd_open, pid, 0);
    if (fd >= 0 && !is_of_container(pid, state_files_pid(&c->pipes->files, "init"))) {
        (void)close(fd);
        fd = -1;
    }
    if (fd < 0 || loop_ready_new(c->pipes->kubelet->loop, fd, command_ended, c, &c->process) != 0) {
        command_ended(c);
    }
}

/* Opening a pipe for reading and writing never blocks. */
static void command_hold(struct command *c, unsigned which, const char *name)
{
    char path[PATH_BYTES + 300];

    if (c->held[which] < 0) {
        (void)path_format(path, sizeof path, "%s/%s", c->folder, name);
        c->held[which] = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    }
}

/* containerd creates the input pipe first. */
static void command_find_pipes(struct command *c)
{
    DIR *folder = opendir(c->folder);

    for (struct dirent *e; folder != NULL && (e = readdir(folder)) != NULL;) {
        const char *kind = strrchr(e->d_name, '-');

        if (kind != NULL && strcmp(kind, "-stdout") == 0) {
            (void)snprintf(c->id, sizeof c->id, "%.*s", (int)(kind - e->d_name), e->d_name);
            command_hold(c, OUTPUT, e->d_name);
        } else if (kind != NULL && strcmp(kind, "-stderr") == 0) {
            command_hold(c, ERRORS, e->d_name);
        }
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
}

static bool command_has_input(const struct command *c)
{
    char path[PATH_BYTES + 160];

    (void)path_format(path, sizeof path, "%s/%s-stdin", c->folder, c->id);
    return access(path, F_OK) == 0;
}

static void command_give_up(struct loop_timer *t)
{
    command_free(container_of(t, struct command, start));
}

static void command_new(struct pipes *p, const char *name)
{
    struct command *c = kvs_calloc(1, sizeof *c);

    c->pipes = p;
    c->held[OUTPUT] = c->held[ERRORS] = -1;
    c->received_bytes = UINT64_MAX;
    loop_timer_init(p->kubelet->loop, &c->settle, command_settle);
    if (!path_format(c->folder, sizeof c->folder, "%s/%s", p->files.io, name) ||
        inotify_add_watch(loop_ready_fd(p->notify), c->folder, IN_CREATE) < 0) {
        kvs_free(c);
        return;
    }
    loop_timer_init(p->kubelet->loop, &c->start, command_give_up);
    loop_timer_start(&c->start, START_MS);
    list_push_back(&p->commands, &c->node);
}

/* --- all commands of a container -------------------------------------------------------------- */

static bool command_is_starting(const struct command *c)
{
    return c->process == NULL && c->input == NULL;
}

/* A command that starts after the call has had output is another call's. */
static bool pipes_expects_command(const struct pipes *p)
{
    bool waits;

    return p->n_seen == 0 || relay_received(p->call, &waits) <= HANDSHAKE_BYTES;
}

/* containerd gives a client 30 s to begin. A session may last for days, and each user has only a
 * few inotify instances. */
static void pipes_end_notify(struct loop_timer *t)
{
    struct pipes *p = container_of(t, struct pipes, notify_end);
    bool is_needed = p->n_seen == 0;

    LIST_FOREACH(it, &p->commands)
    {
        is_needed = is_needed || command_is_starting(list_entry(it, struct command, node));
    }
    if (is_needed) {
        loop_timer_start(&p->notify_end, START_MS);
    } else {
        loop_ready_close(p->notify);
        p->notify = NULL;
    }
}

/* A directory of pipes, a pipe or a pid file was created. */
static void pipes_changed(void *ctx)
{
    struct pipes *p = ctx;
    union {
        struct inotify_event event;
        char bytes[4096];
    } read_;
    ssize_t n = read(loop_ready_fd(p->notify), &read_, sizeof read_);

    for (const char *at = read_.bytes; n > 0 && at < read_.bytes + n;) {
        const struct inotify_event *e = (const void *)at;

        if (e->wd == p->io_watch && (e->mask & IN_ISDIR) != 0 && pipes_expects_command(p)) {
            command_new(p, e->name);
        }
        at += sizeof *e + e->len;
    }
    LIST_FOREACH_SAFE(it, after, &p->commands)
    {
        struct command *c = list_entry(it, struct command, node);
        bool is_new = c->id[0] == '\0';

        if (!command_is_starting(c)) {
            continue;
        }
        command_find_pipes(c);
        if (c->id[0] != '\0' && !command_has_input(c)) {
            command_free(c);
        } else if (c->id[0] != '\0') {
            p->n_seen += is_new;
            command_find_process(c);
        }
    }
}

struct pipes *pipes_guard(struct kubelet *k, struct rpc_call *call, const struct state_files *files)
{
    struct pipes *p = kvs_calloc(1, sizeof *p);
    int fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);

    if (fd < 0) {
        log_warn(k->log, "an exec session may lose input or output; raise the limits on inotify",
                 LOG_STR("reason", strerror(errno)));
    }
    if (fd < 0 || loop_ready_new(k->loop, fd, pipes_changed, p, &p->notify) != 0) {
        kvs_free(p);
        return NULL;
    }
    p->kubelet = k;
    p->call = call;
    list_init(&p->commands);
    loop_timer_init(k->loop, &p->resume, pipes_resume);
    loop_timer_init(k->loop, &p->notify_end, pipes_end_notify);
    loop_timer_start(&p->notify_end, START_MS);
    p->files = *files;
    p->io_watch = inotify_add_watch(fd, p->files.io, IN_CREATE);
    /* With a shim that writes no pid files, the end of a command would never be seen. */
    if (p->io_watch < 0 || state_files_pid(files, "init") == 0 ||
        inotify_add_watch(fd, p->files.task, IN_CLOSE_WRITE | IN_MOVED_TO) < 0) {
        pipes_release(p);
        return NULL;
    }
    return p;
}

void pipes_release(struct pipes *p)
{
    if (p == NULL) {
        return;
    }
    LIST_FOREACH_SAFE(it, after, &p->commands)
    {
        command_free(list_entry(it, struct command, node));
    }
    loop_timer_stop(&p->resume);
    loop_timer_stop(&p->notify_end);
    loop_ready_close(p->notify);
    kvs_free(p);
}
