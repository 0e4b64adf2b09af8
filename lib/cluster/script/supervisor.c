#include "cluster/script/supervisor.h"

#include <time.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/path.h"
#include "cluster/script/files.h"
#include "cluster/script/deadline.h"

enum {
    PATH_LEN_MAX = 1024,
    PAUSE_MIN_MS = 100,
    PAUSE_MAX_MS = 10000,
    FAILURES_AT_START = 3,
    TICK_MS = 5000,
    STOP_MS = 15000,
    LASTING_PAUSE_MS = 1000,
    ADOPTED_POLL_MS = 500,
    LOG_END = 190,
    APART = CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWUTS | CLONE_NEWIPC,
};

struct running {
    struct supervisor *s;
    struct kvs_error *error;
    int signals;
    int notices;
    char socket_path[PATH_LEN_MAX];
    bool was_ready;
    bool stopping;
    int status;
};

static int running_fail(struct running *r, int code, const char *what, const char *why)
{
    r->error->code = code;
    (void)snprintf(r->error->msg, sizeof r->error->msg, "%.60s: %.190s", what, why);
    return code;
}

/* --- one process ------------------------------------------------------------------------------ */

/* Tells a process from a later one with the same ID. "" once all its threads have ended. */
static const char *process_birth(pid_t pid)
{
    const char *fields = strrchr(text_of(files_read(textf("/proc/%d/stat", (int)pid))), ')');
    char state;
    char threads[24];
    char birth[24];

    if (fields == NULL ||
        sscanf(fields,
               ") %c %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %23s %*s %23s",
               &state, threads, birth) != 3 ||
        (state == 'Z' && text_is(threads, "1"))) {
        return "";
    }
    return textf("%s", birth);
}

struct part_record supervisor_record(const char *state_dir, const char *name)
{
    yyjson_mut_val *record = json_parse(files_read(textf("%s/%s.json", state_dir, name)));
    pid_t pid = (pid_t)kube_json_get_int(record, "pid", 0);
    const char *birth = process_birth(pid);
    bool runs = *birth != '\0' && text_is(birth, json_str(record, "birth"));

    return (struct part_record){runs ? pid : 0, runs && kube_json_get_bool(record, "ready"),
                                (unsigned)kube_json_get_int(record, "starts", 0)};
}

static void part_write_record(const struct running *r, const struct part *p, pid_t pid)
{
    const char *record =
        textf("{\"pid\":%d,\"birth\":\"%s\",\"ready\":%s,\"starts\":%u}\n", (int)pid,
              process_birth(pid), p->state == PART_READY ? "true" : "false", p->starts);

    (void)files_write(textf("%s/%s.json", r->s->state_dir, p->name), view_str(record), 0600);
}

/* It counts as ready, since it may have said so while nobody listened. */
static void part_adopt(const struct running *r, struct part *p)
{
    struct part_record record = supervisor_record(r->s->state_dir, p->name);
    siginfo_t info;

    p->starts = record.starts;
    p->pid = record.pid;
    if (p->pid != 0) {
        p->state = PART_READY;
        p->is_adopted = waitid(P_PID, (id_t)p->pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0;
    }
}

static void part_write_pid(const struct running *r, const struct part *p)
{
    char path[PATH_LEN_MAX];
    FILE *file;

    if (r->s->is_lasting) {
        part_write_record(r, p, p->pid);
        return;
    }
    (void)path_format(path, sizeof path, "%s/%s.pid", r->s->state_dir, p->name);
    if (p->pid == 0) {
        (void)unlink(path);
        return;
    }
    file = fopen(path, "we");
    if (file != NULL) {
        (void)fprintf(file, "%d %s\n", (int)p->pid, p->state == PART_READY ? "ready" : "starting");
        (void)fclose(file);
    }
}

/* In the child. */
static void part_become(const struct running *r, const struct part *p, int log, pid_t parent)
{
    sigset_t none;

    /* Nobody outlives the supervisor. The first process of a namespace only gets signals that it
     * has a handler for, or blocks: SIGTERM stays blocked until it reads it. */
    (void)prctl(PR_SET_PDEATHSIG, p->apart || r->s->is_single_use ? SIGKILL : SIGTERM);
    (void)signal(SIGHUP, SIG_DFL);
    (void)signal(SIGPIPE, SIG_DFL);
    if (!p->apart) {
        (void)sigemptyset(&none);
        (void)sigprocmask(SIG_SETMASK, &none, NULL);
        if (getppid() != parent) {
            _exit(1);
        }
    }
    if (r->s->is_lasting) {
        /* Once the next supervisor can find it, it may outlive this one. */
        part_write_record(r, p, getpid());
        (void)setsid();
        (void)prctl(PR_SET_PDEATHSIG, 0);
    }
    if (log >= 0) {
        (void)dup2(log, STDOUT_FILENO);
        (void)dup2(log, STDERR_FILENO);
    }
    (void)execvp(p->args[0], p->args);
    (void)dprintf(STDERR_FILENO, "%s: %s\n", p->args[0], strerror(errno));
    _exit(127);
}

/* As fork does, which knows no flags. */
static pid_t part_fork(const struct part *p)
{
    return p->apart ? (pid_t)syscall(SYS_clone, APART | SIGCHLD, 0, 0, 0, 0) : fork();
}

static int part_open_log(struct running *r, const struct part *p, int *ret_log)
{
    char path[PATH_LEN_MAX];

    if (!path_format(path, sizeof path, "%s/%s.log", r->s->log_dir, p->name)) {
        return running_fail(r, KVS_E_IO, path, strerror(errno));
    }
    *ret_log = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (*ret_log < 0 && r->s->is_lasting) {
        *ret_log = open("/dev/null", O_WRONLY | O_CLOEXEC); /* the disk may be full */
    }
    return *ret_log >= 0 ? 0 : running_fail(r, KVS_E_IO, path, strerror(errno));
}

static int part_start(struct running *r, struct part *p)
{
    pid_t parent = getpid();
    int log = -1;

    if (r->s->is_lasting) {
        p->start_at_ms = deadline_now_ms() + LASTING_PAUSE_MS;
    }
    if (r->s->log_dir != NULL && part_open_log(r, p, &log) != 0) {
        return KVS_E_IO;
    }
    p->starts++;
    p->is_told_to_stop = false;
    p->pid = part_fork(p);
    if (p->pid == 0) {
        part_become(r, p, log, parent);
    }
    if (log >= 0) {
        (void)close(log);
    }
    if (p->pid < 0) {
        p->pid = 0;
        return running_fail(r, KVS_E_IO, "fork", strerror(errno));
    }
    p->state = PART_STARTING;
    part_write_pid(r, p);
    return 0;
}

/* The last lines of a log, whole ones if there are some, for people who wait in front of the
 * screen.
 */
static void part_log_end(const struct running *r, const struct part *p, char text[LOG_END + 1])
{
    char path[PATH_LEN_MAX];
    const char *line;
    ssize_t len = 0;
    int fd;

    (void)path_format(path, sizeof path, "%s/%s.log", r->s->log_dir, p->name);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)lseek(fd, -LOG_END, SEEK_END); /* fails for shorter files, which are read whole */
        len = read(fd, text, LOG_END);
        (void)close(fd);
    }
    text[len > 0 ? len : 0] = '\0';
    line = len == LOG_END ? strchr(text, '\n') : NULL;
    if (line != NULL && line[strspn(line, "\n")] != '\0') {
        line += strspn(line, "\n");
        memmove(text, line, strlen(line) + 1);
    } else if (len == LOG_END) {
        memset(text, '.', 3);
    }
}

static const char *how_it_ended(int status)
{
    return WIFSIGNALED(status) ? textf(" by signal %d", WTERMSIG(status))
                               : textf(" with status %d", WEXITSTATUS(status));
}

static void part_log_exit(const struct running *r, const struct part *p, int status)
{
    int log = open(textf("%s/%s.log", r->s->log_dir, p->name), O_WRONLY | O_APPEND | O_CLOEXEC);

    if (log >= 0) {
        (void)dprintf(log, "time=\"%s\" level=info msg=\"process %d has ended%s\"\n",
                      text_time(time(NULL)), (int)p->pid,
                      p->is_adopted ? "" : how_it_ended(status));
        (void)close(log);
    }
}

static void part_ended(struct running *r, struct part *p, int status)
{
    bool gives_up = p->apart && WIFEXITED(status) && WEXITSTATUS(status) == PART_GIVES_UP;
    unsigned doublings = p->failures < 7 ? p->failures : 7;
    unsigned pause_ms = PAUSE_MIN_MS << doublings;
    char text[LOG_END + 1];

    if (r->s->is_lasting) {
        part_log_exit(r, p, status);
        (void)kill(-p->pid, SIGTERM); /* its children; containers have groups of their own */
        p->pid = 0;
        p->is_adopted = false;
        p->state = PART_WAITING;
        return;
    }
    p->pid = 0;
    p->failures = p->state == PART_READY ? 0 : p->failures + 1;
    p->state = PART_WAITING;
    p->start_at_ms = deadline_now_ms() + (pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS);
    part_write_pid(r, p);
    if (r->s->is_single_use && !r->stopping) {
        r->status =
            running_fail(r, KVS_E_UNAVAILABLE, p->name, textf("ended%s", how_it_ended(status)));
        r->stopping = true;
    } else if (!r->was_ready && !r->stopping && (gives_up || p->failures == FAILURES_AT_START)) {
        part_log_end(r, p, text);
        r->status = running_fail(r, KVS_E_UNAVAILABLE, p->name, text);
        r->stopping = true;
    }
}

/* --- all of them ------------------------------------------------------------------------------ */

static bool part_may_start(const struct running *r, const struct part *p)
{
    return !p->off && !r->s->is_paused && p->state == PART_WAITING && p->pid == 0 &&
           (p->after < 0 || r->s->parts[p->after].state == PART_READY);
}

/* Starts what may start; returns milliseconds until the next one may, -1 for never. */
static int running_start(struct running *r)
{
    uint64_t now = deadline_now_ms();
    int wait_ms = -1;

    for (size_t i = 0; i < r->s->n_parts && !r->stopping; i++) {
        struct part *p = &r->s->parts[i];

        if (!part_may_start(r, p)) {
            continue;
        }
        if (p->start_at_ms > now) {
            int left = (int)(p->start_at_ms - now);

            wait_ms = wait_ms < 0 || left < wait_ms ? left : wait_ms;
        } else if (part_start(r, p) != 0 && !r->s->is_lasting) {
            r->status = r->error->code;
            r->stopping = true;
        }
    }
    return wait_ms;
}

static void running_on_ready(struct running *r, pid_t pid)
{
    size_t n_ready = 0;

    for (size_t i = 0; i < r->s->n_parts; i++) {
        struct part *p = &r->s->parts[i];

        if (p->pid == pid && p->state == PART_STARTING) {
            p->state = PART_READY;
            part_write_pid(r, p);
        }
        n_ready += p->state == PART_READY || p->off;
    }
    if (n_ready == r->s->n_parts && !r->was_ready && !r->s->is_lasting) {
        r->was_ready = true;
        r->s->ready(r->s->ctx);
    }
}

/* As the first process of a node, also those that belong to nobody else any more. */
static void running_reap(struct running *r)
{
    pid_t pid;
    int status;

    while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
        for (size_t i = 0; i < r->s->n_parts; i++) {
            struct part *p = &r->s->parts[i];

            if (p->pid == pid && p->once && status == 0) {
                running_on_ready(r, pid);
                p->pid = 0;
                part_write_pid(r, p);
            } else if (p->pid == pid) {
                part_ended(r, p, status);
            }
        }
    }
}

/* A datagram "READY=1", with the sender's pid from the kernel. */
static void running_notice(struct running *r)
{
    char text[256];
    char control[CMSG_SPACE(sizeof(struct ucred))];
    struct iovec part = {text, sizeof text - 1};
    struct msghdr message = {.msg_iov = &part,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof control};
    ssize_t len = recvmsg(r->notices, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    struct cmsghdr *head = len > 0 ? CMSG_FIRSTHDR(&message) : NULL;
    struct ucred sender;

    if (head == NULL || head->cmsg_type != SCM_CREDENTIALS) {
        return;
    }
    text[len] = '\0';
    memcpy(&sender, CMSG_DATA(head), sizeof sender);
    if (strstr(text, "READY=1") != NULL) {
        running_on_ready(r, sender.pid);
    }
}

static void running_stop_unwanted(struct running *r)
{
    for (size_t i = 0; i < r->s->n_parts; i++) {
        struct part *p = &r->s->parts[i];

        if ((p->off || r->s->is_paused) && p->pid != 0 && !p->is_told_to_stop) {
            p->is_told_to_stop = true;
            (void)kill(p->pid, SIGTERM);
        }
        if (r->s->is_paused && p->once && p->pid == 0) {
            p->state = PART_WAITING;
        }
    }
}

static void running_reload(struct running *r)
{
    if (r->s->reload == NULL || r->stopping) {
        return;
    }
    r->s->reload(r->s->ctx);
    running_stop_unwanted(r);
}

static void running_signal(struct running *r)
{
    struct signalfd_siginfo info;

    while (read(r->signals, &info, sizeof info) == (ssize_t)sizeof info) {
        if (info.ssi_signo == SIGUSR1) {
            running_reload(r);
        } else if (info.ssi_signo != SIGCHLD) {
            r->stopping = true;
        }
    }
    running_reap(r);
}

/* Their end causes no SIGCHLD. Returns how much of `wait_ms` the caller may wait. */
static int running_poll_adopted(struct running *r, int wait_ms)
{
    for (size_t i = 0; i < r->s->n_parts; i++) {
        struct part *p = &r->s->parts[i];

        if (p->is_adopted && supervisor_record(r->s->state_dir, p->name).pid == 0) {
            part_ended(r, p, 0);
            wait_ms = 0;
        } else if (p->is_adopted && wait_ms > ADOPTED_POLL_MS) {
            wait_ms = ADOPTED_POLL_MS;
        }
    }
    return wait_ms;
}

static void running_wait(struct running *r, int wait_ms)
{
    struct pollfd fds[] = {{.fd = r->signals, .events = POLLIN},
                           {.fd = r->notices, .events = POLLIN}};

    if (poll(fds, 2, running_poll_adopted(r, wait_ms)) <= 0) {
        return;
    }
    if (fds[1].revents != 0) {
        running_notice(r);
    }
    if (fds[0].revents != 0) {
        running_signal(r);
    }
}

/* Backwards, each part after those that need it; who does not end is killed. Nodes take longest,
 * and none needs another. */
static void running_stop(struct running *r)
{
    for (size_t i = 0; i < r->s->n_parts; i++) {
        if (r->s->parts[i].apart && r->s->parts[i].pid != 0) {
            (void)kill(r->s->parts[i].pid, SIGTERM);
        }
    }
    for (size_t i = r->s->n_parts; i-- > 0;) {
        struct part *p = &r->s->parts[i];
        uint64_t until = deadline_now_ms() + STOP_MS;

        if (p->pid != 0) {
            (void)kill(p->pid, p->is_stateless ? SIGKILL : SIGTERM);
        }
        while (p->pid != 0) {
            uint64_t now = deadline_now_ms();

            if (now >= until) {
                (void)kill(p->pid, SIGKILL);
                until = now + STOP_MS;
            }
            running_wait(r, (int)(until - now));
        }
    }
}

/* --- life ------------------------------------------------------------------------------------- */

static int running_open_socket(struct running *r)
{
    const char *folder = r->s->socket_dir != NULL ? r->s->socket_dir : r->s->state_dir;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int on = 1;

    if (!path_format(r->socket_path, sizeof r->socket_path, "%s/notify", folder) ||
        !path_format(address.sun_path, sizeof address.sun_path, "%s", r->socket_path)) {
        return running_fail(r, KVS_E_INVALID, r->socket_path, "path too long for a socket");
    }
    (void)unlink(r->socket_path);
    r->notices = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (r->notices < 0 || setsockopt(r->notices, SOL_SOCKET, SO_PASSCRED, &on, sizeof on) != 0 ||
        bind(r->notices, (struct sockaddr *)&address, sizeof address) != 0 ||
        setenv("NOTIFY_SOCKET", r->socket_path, 1) != 0) {
        return running_fail(r, KVS_E_IO, r->socket_path, strerror(errno));
    }
    return 0;
}

static int running_open(struct running *r)
{
    sigset_t set;

    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGCHLD);
    (void)sigaddset(&set, SIGTERM);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGUSR1);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    r->signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    if (r->signals < 0) {
        return running_fail(r, KVS_E_IO, "signalfd", strerror(errno));
    }
    return running_open_socket(r);
}

int supervisor_run(struct supervisor *s, struct kvs_error *error)
{
    struct running r = {.s = s, .error = error, .signals = -1, .notices = -1};
    int err = running_open(&r);

    for (size_t i = 0; i < s->n_parts; i++) {
        if (s->is_lasting) {
            part_adopt(&r, &s->parts[i]);
        }
        part_write_pid(&r, &s->parts[i]); /* a crash may have left some */
    }
    running_stop_unwanted(&r);
    while (err == 0 && !r.stopping) {
        bool was_paused = s->is_paused;
        int wait_ms = running_start(&r);

        if (s->tick != NULL) {
            s->tick(s->ctx);
            wait_ms = wait_ms < 0 || wait_ms > TICK_MS ? TICK_MS : wait_ms;
            wait_ms = was_paused && !s->is_paused ? 0 : wait_ms;
        }
        if (!r.stopping) {
            running_wait(&r, wait_ms);
        }
    }
    r.stopping = true;
    running_stop(&r);
    if (r.notices >= 0) {
        (void)close(r.notices);
        (void)unlink(r.socket_path);
    }
    if (r.signals >= 0) {
        (void)close(r.signals);
    }
    return err != 0 ? err : r.status;
}
