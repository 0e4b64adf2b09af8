/* keelson serve: the first process of a container. It runs `keelson start`, hands out the
 * kubeconfig, prints the logs, and ends with the cluster. keelson ready waits for it. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "cluster/installed/procedures/settings.h"
#include "cluster/local/cgroups.h"
#include "cluster/script/activity.h"
#include "cluster/script/capable.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "commands.h"
#include "local_nodes.h"
#include "nested_cgroups.h"
#include "options.h"
#include "outside_kubeconfig.h"
#include "start_options.h"

enum { POLL_MS = 50, READY_WAIT_MS = 60000 };

static struct {
    const char *file;
    const char *mode;
    const char *server;
    const char *wait;
} given = {.mode = "0600"};

struct serve {
    struct cluster *c;
    sigset_t signals;
    const char *url;
    mode_t mode;
    struct timespec source_changed; /* of the kubeconfig that was last handed out */
    bool is_stopping;
};

/* --- readiness -------------------------------------------------------------------------------- */

/* An abstract socket is bound while the cluster is served. Unlike a file, it cannot be left over.
 */
static int ready_socket(const struct cluster *c, bool binds)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    (void)snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "keelson-serve-%08x",
                   cgroups_id(c->dir));
    if (fd >= 0 && (binds ? bind(fd, (struct sockaddr *)&address, sizeof address)
                          : connect(fd, (struct sockaddr *)&address, sizeof address)) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

static int run_ready(const char *const *words, size_t n_words)
{
    uint64_t began_ms = deadline_now_ms();
    uint32_t wait_ms = READY_WAIT_MS;
    int status;
    struct cluster *c = local_cluster(NO_CLUSTER_NEEDED, &status);
    int fd;

    (void)words;
    (void)n_words;
    if (c == NULL) {
        return status;
    }
    if (!options_timeout("wait", given.wait, &wait_ms)) {
        return SUBCOMMAND_USAGE;
    }
    activity_set("Wait for keelson serve");
    while ((fd = ready_socket(c, false)) < 0) {
        if (deadline_now_ms() - began_ms >= wait_ms) {
            (void)fail("keelson serve has no ready cluster in %s; see the container's log", c->dir);
            return 1;
        }
        (void)poll(NULL, 0, POLL_MS);
    }
    (void)close(fd);
    c = local_cluster(1, &status);
    return c != NULL && cmd_status(c) == 0 ? 0 : 1;
}

/* --- the kubeconfig --------------------------------------------------------------------------- */

/* Root gives the file to the folder's owner, who could not read it otherwise. */
static bool hand_out(const struct serve *s)
{
    struct kvs_view text = outside_kubeconfig(s->c, s->url);
    struct file_options options = {.mode = s->mode, .exact_mode = true, .concurrent = true};
    const char *parent = files_parent(given.file);
    struct stat folder;
    int err = file_make_dirs(parent, 0755);

    if (text.data == NULL) {
        return false;
    }
    if (geteuid() == 0 && stat(parent, &folder) == 0 && folder.st_uid != 0) {
        options.set_owner = true;
        options.uid = folder.st_uid;
        options.gid = folder.st_gid;
    }
    err = err != 0 ? err : file_replace(given.file, text, &options);
    if (err == EPERM && options.set_owner) { /* without CAP_CHOWN */
        options.set_owner = false;
        err = file_replace(given.file, text, &options);
    }
    return err == 0 ||
           fail("user %u cannot write %s: %s", (unsigned)geteuid(), given.file, strerror(err));
}

/* The certificate in it is renewed from time to time. */
static bool hand_out_if_changed(struct serve *s)
{
    struct stat source = {0};

    (void)stat(s->c->kubeconfig, &source);
    if (given.file == NULL || (source.st_mtim.tv_sec == s->source_changed.tv_sec &&
                               source.st_mtim.tv_nsec == s->source_changed.tv_nsec)) {
        return true;
    }
    s->source_changed = source.st_mtim;
    return hand_out(s);
}

/* --- processes -------------------------------------------------------------------------------- */

static pid_t serve_fork(const struct serve *s)
{
    pid_t pid = fflush(stdout) == 0 ? fork() : -1;

    if (pid == 0) {
        (void)sigprocmask(SIG_UNBLOCK, &s->signals, NULL);
    } else if (pid < 0) {
        (void)fail("cannot start a process: %s", strerror(errno));
    }
    return pid;
}

/* Waits a second at most, and reaps orphans too. Returns the exit status of `pid`, or -1. */
static int serve_wait(struct serve *s, pid_t pid)
{
    int signal = sigtimedwait(&s->signals, NULL, &(struct timespec){.tv_sec = 1});
    int result = -1;
    int status;

    s->is_stopping = s->is_stopping || (signal > 0 && signal != SIGCHLD);
    for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (ended == pid) {
            result = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
        }
    }
    return result;
}

static pid_t serve_supervisor(const struct serve *s)
{
    cluster_load(s->c);
    return cluster_pid(s->c);
}

/* What `start` prints is meant for a terminal on the same machine. Its errors stay. */
static int serve_start(struct serve *s)
{
    pid_t pid = serve_fork(s);
    int status = pid < 0 ? 1 : -1;

    if (pid == 0) {
        (void)dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), STDOUT_FILENO);
        local_given.foreground = false;
        activity_begin("Start the cluster");
        status = start_command.run((const char *const[]){NULL}, 0);
        /* The cause may be stored in the cluster, so that has to stay up for its repair. */
        while (status == LOCAL_NODE_NOT_READY && serve_supervisor(s) != 0) {
            status = local_nodes_await(s->c, cluster_started_s(s->c)) ? 0 : status;
        }
        activity_end();
        exit(status);
    }
    while (status < 0) {
        pid_t supervisor = s->is_stopping ? serve_supervisor(s) : 0;

        if (supervisor > 0) {
            (void)kill(supervisor, SIGTERM);
        }
        status = serve_wait(s, pid);
    }
    return status;
}

static pid_t serve_logs(const struct serve *s)
{
    pid_t pid = serve_fork(s);

    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGTERM);
        exit(cmd_logs(s->c, &(struct logs_wanted){.words = (const char *const[]){NULL},
                                                  .follow = true,
                                                  .only_problems = true}));
    }
    return pid;
}

static bool serve_announce(struct serve *s)
{
    const struct cluster_saved *saved = &s->c->saved;
    char missing[sizeof s->c->missing];

    if (!hand_out_if_changed(s)) {
        return false;
    }
    if (saved->machines > 0) {
        (void)printf("Pods run in real containers.\n");
    } else if (!saved->wants_no_machines && !capable_of_containers(missing, sizeof missing)) {
        (void)printf("Pods are simulated: containers need %s.\n", missing);
    } else {
        (void)printf("Pods are simulated, as --machines 0 asks.\n");
    }
    if (given.file != NULL) {
        (void)printf("The kubeconfig is in %s.\n", given.file);
    } else {
        (void)printf("For a kubeconfig, run in this container: keelson kubeconfig --server "
                     "HOST:PUBLISHED_PORT\n");
    }
    if (ready_socket(s->c, true) < 0) { /* open until the process ends */
        return fail("cannot bind the socket for keelson ready");
    }
    (void)printf("Keelson is ready on port %u.\n", saved->port);
    return true;
}

static int serve_run(struct serve *s)
{
    int status = serve_start(s);
    pid_t supervisor = status == 0 ? serve_supervisor(s) : 0;
    bool has_failed;

    if (supervisor <= 0) {
        return s->is_stopping ? 0 : status != 0 ? status : 1;
    }
    has_failed = !s->is_stopping && (!serve_announce(s) || serve_logs(s) < 0);
    do {
        if (s->is_stopping || has_failed) {
            (void)kill(supervisor, SIGTERM);
        } else {
            (void)hand_out_if_changed(s); /* the earlier file is valid for a while yet */
        }
        status = serve_wait(s, supervisor);
        /* Without root, the supervisor of real nodes is another process's child. */
        status = status < 0 && kill(supervisor, 0) != 0 ? 0 : status;
    } while (status < 0);
    if (status != 0) {
        (void)fail("the cluster's supervisor has ended with status %d", status);
    } else {
        (void)printf("Keelson has stopped.\n");
    }
    return has_failed ? 1 : status;
}

/* --- before the start ------------------------------------------------------------------------- */

static bool serve_read_flags(struct serve *s)
{
    char *end;
    unsigned long mode = strtoul(given.mode, &end, 8);

    if (end == given.mode || *end != '\0' || mode > 0777) {
        return fail("--write-kubeconfig-mode: %s is not an octal mode such as 0644",
                    text_quoted(given.mode));
    }
    if (given.file == NULL ? given.server != NULL : *given.file == '\0') {
        return fail("--write-kubeconfig needs a file, and --server needs --write-kubeconfig");
    }
    s->mode = (mode_t)mode;
    s->url = given.server != NULL ? outside_url(given.server) : NULL;
    return given.server == NULL || s->url != NULL;
}

static bool serve_choose_address(void)
{
    yyjson_mut_val *file =
        start_given.config != NULL ? settings_read_file(start_given.config) : jsonf("{}");

    if (start_given.bind_address == NULL && json_find(file, "local.bindAddress") == NULL) {
        start_given.bind_address = "0.0.0.0";
    }
    return file != NULL;
}

/* Only in our image: elsewhere, the cgroups and mounts are somebody else's. */
static bool serve_prepare_nodes(void)
{
    char missing[256];

    if (!capable_is_in_image() || !capable_of_containers(missing, sizeof missing)) {
        return true;
    }
    /* With --read-only. The runtime needs it for commands in pods. */
    if (access("/tmp", W_OK) != 0 &&
        mount("tmp", "/tmp", "tmpfs", MS_NOSUID | MS_NODEV, NULL) != 0) {
        return fail("cannot mount /tmp: %s", strerror(errno));
    }
    return !capable_of_cgroups() || nested_cgroups_prepare();
}

static bool serve_prepare(const struct serve *s)
{
    const char *place = files_exists(s->c->dir) ? s->c->dir : files_parent(s->c->dir);

    if (access(place, W_OK) != 0 && errno != ENOENT) {
        return fail("user %u cannot write to %s: %s; mount a volume or a tmpfs that it can write "
                    "to, or run as the user who made the cluster",
                    (unsigned)geteuid(), place, strerror(errno));
    }
    if (cluster_pid(s->c) != 0) {
        return fail("the cluster in %s is already running", s->c->dir);
    }
    if (given.file != NULL &&
        files_is_within(files_resolve(given.file), files_resolve(s->c->dir))) {
        return fail("--write-kubeconfig: choose a file outside of %s", s->c->dir);
    }
    /* Whoever waits for the file must not find that of an earlier cluster. */
    if (given.file != NULL && unlink(given.file) != 0 && errno != ENOENT) {
        return fail("cannot replace %s: %s", given.file, strerror(errno));
    }
    return serve_choose_address() && serve_prepare_nodes();
}

static int run_serve(const char *const *words, size_t n_words)
{
    static const int signals[] = {SIGCHLD, SIGTERM, SIGINT, SIGHUP};
    struct serve s = {0};
    int status;

    (void)words;
    (void)n_words;
    (void)sigemptyset(&s.signals);
    for (size_t i = 0; i < ARRAY_LEN(signals); i++) {
        (void)sigaddset(&s.signals, signals[i]);
    }
    (void)sigprocmask(SIG_BLOCK, &s.signals, NULL);
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1); /* `start` leaves the supervisor behind */
    if (!serve_read_flags(&s)) {
        return SUBCOMMAND_USAGE;
    }
    s.c = local_cluster(NO_CLUSTER_NEEDED, &status);
    if (s.c == NULL) {
        return status;
    }
    return serve_prepare(&s) ? serve_run(&s) : 1;
}

static const struct flag serve_flags[] = {
    START_FLAGS,
    {NULL, "write-kubeconfig", FLAG_STRING, &given.file, "FILE",
     "replace this file with the administrator's kubeconfig when the cluster is ready"},
    {NULL, "write-kubeconfig-mode", FLAG_STRING, &given.mode, "MODE",
     "the permissions of that file (default 0600)"},
    {NULL, "server", FLAG_STRING, &given.server, "ADDRESS",
     "the address in that file, as a URL or HOST:PORT (default 127.0.0.1 with the API server's "
     "port)"},
};

const struct subcommand serve_command = {
    .name = "serve",
    .summary = "run a cluster as the first process of a container",
    .description = "Starts the cluster as start does, with the API server on all addresses. Prints "
                   "\"Keelson is ready\" and then the components' warnings and errors. SIGTERM "
                   "stops the cluster and keeps "
                   "its data. Keelson's image runs this command.",
    LOCAL_SHOWING(serve_flags, "dir write-kubeconfig write-kubeconfig-mode server " START_SHOWN),
    .need = NEED_LOCAL,
    .instead = "use keelson init",
    .creates = true,
    .is_silent = true,
    .run = run_serve};

static const struct flag ready_flags[] = {
    FLAG_DIR,
    FLAG_CLUSTER,
    {NULL, "wait", FLAG_STRING, &given.wait, "DURATION", "how long to wait (default 60s)"},
    FLAG_OUTPUT(""),
};

const struct subcommand ready_command = {
    .name = "ready",
    .summary = "wait until keelson serve is ready, and check its health",
    .description = "Waits until keelson serve has started the cluster and written its kubeconfig, "
                   "and then checks the components as status does. The exit status is 0 or 1, as "
                   "a container's health check needs it.",
    .flags = ready_flags,
    .n_flags = ARRAY_LEN(ready_flags),
    .letters = options_letters,
    .need = NEED_LOCAL,
    .instead = "use keelson status",
    .run = run_ready};
