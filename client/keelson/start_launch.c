#include "start_launch.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/local/caller.h"
#include "cluster/local/extra_config.h"
#include "cluster/local/kubeconfig.h"
#include "cluster/local/pause.h"
#include "cluster/local/ports.h"
#include "cluster/local/rootless.h"
#include "cluster/local/throwaway.h"
#include "cluster/local/variables.h"
#include "cluster/script/activity.h"
#include "commands.h"
#include "local_nodes.h"

#define READY "ready"

struct start {
    struct cluster *c;
    struct launch *launch; /* NULL inside rootlesskit */
    struct supervisor supervisor;
    int64_t admin_changed_ns;
    bool is_ready;
    bool has_failed;
    int lock;
    int pause;      /* held until it is ready */
    int tell;       /* a pipe to who waits; -1: the screen is ours, or nobody waits any more */
    int complaints; /* of rootlesskit; -1: it is not used */
};

static int start_fail(const struct start *s, const char *why)
{
    (void)dprintf(s->tell < 0 ? STDERR_FILENO : s->tell, "keelson: %s\n", why);
    return 1;
}

/* --- the supervisor --------------------------------------------------------------------------- */

/* It waits for the nodes, while the supervisor must go on working. */
static void start_announce_beside(const struct start *s)
{
    sigset_t none;
    pid_t pid;

    activity_end();
    pid = fflush(stdout) == 0 ? fork() : -1;
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)sigemptyset(&none);
        (void)sigprocmask(SIG_SETMASK, &none, NULL);
        _exit(s->launch->announce(s->launch));
    }
    if (pid < 0) {
        (void)start_fail(s, textf("cannot check the cluster's nodes: %s", strerror(errno)));
    }
}

static void start_ready(void *ctx)
{
    struct start *s = ctx;
    struct cluster *c = s->c;
    struct kvs_error error = {0};

    /* Only now, so that a value that prevents the start is not remembered. */
    c->saved.extra_config = c->extra_config;
    c->saved.ports = c->ports;
    c->saved.is_unfinished_copy = false;
    if (cluster_save(c, &error) != 0 || variables_keep(c, &error) != 0 ||
        kubeconfig_write(c, &error) != 0) {
        s->has_failed = start_fail(s, error.msg) != 0;
        (void)raise(SIGTERM);
        return;
    }
    s->is_ready = true;
    (void)close(s->pause);
    if (s->tell < 0) {
        start_announce_beside(s);
        return;
    }
    (void)dprintf(s->tell, READY);
    (void)close(s->tell);
    s->tell = -1;
}

/* Nobody could stop a cluster whose directory is gone. */
static void start_tick(void *ctx)
{
    struct start *s = ctx;

    if (cluster_is_gone(s->c, s->lock) || throwaway_is_abandoned(s->c->dir)) {
        (void)raise(SIGTERM);
    }
    s->supervisor.is_paused = s->supervisor.is_paused && pause_is_wanted(s->c);
    if (s->is_ready) {
        kubeconfig_follow(s->c, &s->admin_changed_ns);
    }
}

/* `keelson node` has changed the settings, or `keelson save` begins or ends. */
static void start_reload(void *ctx)
{
    struct start *s = ctx;

    cluster_load(s->c);
    cluster_switch_machines(s->c);
    s->supervisor.is_paused = pause_is_wanted(s->c);
}

/* The supervisor is the last one left if all processes of `keelson run` were killed. */
static void start_delete_abandoned(struct start *s)
{
    struct cluster *c = s->c;

    if (!c->is_rootless && throwaway_is_abandoned(c->dir) && throwaway_adopt(c->dir, false) >= 0) {
        (void)close(s->lock);
        (void)close(c->record);
        (void)throwaway_delete(c);
    }
}

static int start_supervise(struct start *s)
{
    struct cluster *c = s->c;
    struct kvs_error error = {0};
    int err;

    s->pause = pause_hold(c);
    s->lock = cluster_lock(c);
    if (s->lock < 0 || chdir(c->dir) != 0) {
        cluster_release(c);
        return start_fail(s, s->lock < 0 ? "another process is already starting this cluster"
                                         : textf("%s: %s", c->dir, strerror(errno)));
    }
    (void)signal(SIGPIPE, SIG_IGN); /* who waits may have been killed */
    s->supervisor = (struct supervisor){.parts = c->parts,
                                        .n_parts = c->n_parts,
                                        .log_dir = c->log_dir,
                                        .state_dir = c->run_dir,
                                        .socket_dir = CLUSTER_SOCKETS,
                                        .ready = start_ready,
                                        .tick = start_tick,
                                        .reload = start_reload,
                                        .ctx = s};
    err = supervisor_run(&s->supervisor, &error);
    cluster_release(c);
    if (err != 0) {
        (void)dprintf(s->tell < 0 ? STDERR_FILENO : s->tell, "keelson: %s\n%s", error.msg,
                      extra_config_hint(c));
    }
    start_delete_abandoned(s);
    return err != 0 || s->has_failed ? 1 : 0;
}

/* --- another process -------------------------------------------------------------------------- */

/* The supervisor, away from the terminal. */
static void start_background(struct start *s)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);

    (void)setsid();
    (void)dup2(null, STDIN_FILENO);
    (void)dup2(null, STDOUT_FILENO);
    (void)dup2(null, STDERR_FILENO);
    _exit(start_supervise(s));
}

/* The same for an ordinary user, whose cluster needs more around it. What rootlesskit has to say is
 * of interest if it fails. */
static void start_rootless(struct start *s)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);

    if (s->launch->foreground) {
        (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
    } else {
        (void)setsid();
        (void)dup2(null, STDIN_FILENO);
    }
    (void)dup2(s->tell, STDOUT_FILENO);
    (void)dup2(s->complaints, STDERR_FILENO);
    (void)!chdir("/");
    rootless_run(s->c);
    _exit(start_fail(s, textf("rootlesskit: %s", strerror(errno))));
}

static bool ends_with_ready(const char *text, size_t len)
{
    return len >= strlen(READY) && memcmp(text + len - strlen(READY), READY, strlen(READY)) == 0;
}

/* Prints why the cluster has not started. */
static bool start_wait(const struct start *s, int from)
{
    char text[4096];
    size_t len = 0;
    ssize_t got;

    /* Others than the cluster may have the pipe open for longer. */
    while (!ends_with_ready(text, len) && len < sizeof text - 1 &&
           (got = read(from, text + len, sizeof text - 1 - len)) > 0) {
        len += (size_t)got;
    }
    if (ends_with_ready(text, len)) {
        return true;
    }
    if (len == 0 && s->complaints >= 0) {
        got = pread(s->complaints, text, sizeof text - 1, 0);
        len = got > 0 ? (size_t)got : 0;
    }
    text[len] = '\0';
    (void)fprintf(stderr, "%s",
                  len == 0 ? "keelson: the supervisor process exited unexpectedly\n" : text);
    return false;
}

/* What Ctrl-C sends goes to all of them; this one ends last. */
static int start_stay(pid_t pid)
{
    int status = 0;

    (void)signal(SIGINT, SIG_IGN);
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

/* In another process, of which this one hears when the cluster is ready. */
static int start_apart(struct start *s, bool rootless)
{
    int ends[2];
    int status;
    pid_t pid;

    s->complaints = rootless ? memfd_create("complaints", MFD_CLOEXEC) : -1;
    if (pipe2(ends, O_CLOEXEC) != 0 || (pid = fork()) < 0) {
        const char *reason = strerror(errno);

        cluster_release(s->c);
        return start_fail(s, reason);
    }
    if (pid == 0) {
        (void)close(ends[0]);
        s->tell = ends[1];
        caller_close_descriptors();
        if (rootless) {
            start_rootless(s);
        }
        start_background(s);
    }
    (void)close(ends[1]);
    if (!start_wait(s, ends[0])) {
        return 1;
    }
    status = s->launch->announce(s->launch);
    return s->launch->foreground && (status == 0 || status == LOCAL_NODE_NOT_READY)
               ? start_stay(pid)
               : status;
}

int start_launch(struct launch *l)
{
    struct start s = {.c = l->c, .launch = l, .tell = -1, .complaints = -1};
    bool rootless = geteuid() != 0 && l->c->options.machines > 0;
    struct kvs_error error = {0};

    if (!rootless && cluster_prepare(l->c, &error) != 0) {
        cluster_release(l->c);
        return start_fail(&s, error.msg);
    }
    if (rootless || !l->foreground) {
        return start_apart(&s, rootless);
    }
    caller_keep_descriptors();
    return start_supervise(&s);
}

int cmd_start_inside(struct cluster *c)
{
    struct start s = {.c = c, .tell = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3), .complaints = -1};
    const char *config = getenv(ROOTLESS_CONFIG);
    struct kvs_error error = {0};

    caller_keep_descriptors();
    c->is_rootless = true;
    c->options.replaces_flags = true;
    c->options.config = config != NULL ? json_parse(view_str(config)) : NULL;
    (void)unsetenv(ROOTLESS_CONFIG);
    if (cluster_settle(c, &error) != 0 || !extra_config_settle(c) || !ports_settle(c) ||
        cluster_prepare(c, &error) != 0) {
        return start_fail(&s, error.msg);
    }
    return start_supervise(&s);
}
