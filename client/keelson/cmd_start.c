/* keelson start: the supervisor in the foreground, or in the background with this process waiting
 * until everything is ready. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/path.h"
#include "cluster/local/dns_relay.h"
#include "cluster/local/encryption.h"
#include "cluster/local/extra_config.h"
#include "cluster/local/kubeconfig.h"
#include "cluster/local/ports.h"
#include "cluster/local/rootless.h"
#include "cluster/local/variables.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/shell.h"
#include "commands.h"
#include "kube/object/schema/version.h"
#include "start_options.h"

struct start {
    struct cluster *c;
    struct timespec began;
    bool merge;
    int64_t admin_changed_ns;
    int tell;       /* a pipe to who waits; -1: the screen is ours */
    int complaints; /* of rootlesskit; -1: it is not used */
};

#define READY "ready"

static void say_program(const struct cluster *c, const char *name)
{
    char path[2 * CLUSTER_PATH_MAX];

    (void)path_format(path, sizeof path, "%s/%s", c->bin, name);
    shell_write(stdout, path);
}

static void say_list(const char *flag, const struct flag_list *list)
{
    for (size_t i = 0; i < list->n; i++) {
        (void)printf("Using %s ", flag);
        shell_write(stdout, list->items[i]);
        (void)putchar('\n');
    }
}

static void start_say(struct start *s)
{
    const struct cluster *c = s->c;
    struct timespec now;
    double seconds;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    seconds =
        (double)(now.tv_sec - s->began.tv_sec) + (double)(now.tv_nsec - s->began.tv_nsec) / 1e9;
    say_list("--extra-config", &c->extra_config);
    if (c->options.machines > 0) {
        say_list("--ports", &c->ports);
    }
    (void)printf(
        "\nKubernetes %s is up after %.1f s at https://127.0.0.1:%u. In another terminal:\n\n"
        "  eval \"$(",
        KUBE_VERSION, seconds, c->options.port);
    say_program(c, "keelson");
    (void)printf(" env --dir ");
    shell_write(stdout, c->dir);
    (void)printf(")\"   # for kubectl, etcdctl and kvctl\n"
                 "  kubectl get nodes\n"
                 "  kubectl create deployment nginx --image=nginx --replicas=3\n"
                 "  kubectl expose deployment nginx --port=80\n"
                 "  kubectl get pods,endpointslices -o wide\n"
                 "  etcdctl endpoint status --cluster -w table\n"
                 "  ");
    say_program(c, "kvctl");
    (void)printf(" get --prefix --keys-only /registry/pods/\n\n");
    (void)fflush(stdout);
}

/* The API server has made the administrator's credentials: they go where people look for them. */
static int start_finish(struct start *s)
{
    struct kvs_error error = {0};

    if (variables_keep(s->c, &error) != 0 || kubeconfig_write(s->c, &error) != 0) {
        (void)fprintf(stderr, "keelson: %s\n", error.msg);
        return 1;
    }
    start_say(s);
    if (s->c->options.machines > 0) {
        resolvers_warn();
    }
    return s->merge ? cmd_merge(s->c) : 0;
}

static void start_ready(void *ctx)
{
    struct start *s = ctx;
    struct kvs_error error = {0};

    /* Only now, so that a value that prevents the start is not remembered. */
    s->c->saved.extra_config = s->c->extra_config;
    s->c->saved.ports = s->c->ports;
    if (cluster_save(s->c, &error) != 0) {
        (void)dprintf(s->tell < 0 ? STDERR_FILENO : s->tell, "keelson: %s\n", error.msg);
        (void)raise(SIGTERM);
        return;
    }
    if (s->tell < 0) {
        (void)start_finish(s);
        (void)printf("Ctrl-C stops it.\n");
        (void)fflush(stdout);
        return;
    }
    (void)dprintf(s->tell, READY);
    (void)close(s->tell);
}

static void start_tick(void *ctx)
{
    kubeconfig_follow(((struct start *)ctx)->c, &((struct start *)ctx)->admin_changed_ns);
}

/* `keelson node` has changed the settings. */
static void start_reload(void *ctx)
{
    const struct start *s = ctx;

    cluster_load(s->c);
    cluster_switch_machines(s->c);
}

static int start_run(struct start *s)
{
    struct cluster *c = s->c;
    struct supervisor supervisor = {.parts = c->parts,
                                    .n_parts = c->n_parts,
                                    .log_dir = c->log_dir,
                                    .state_dir = c->run_dir,
                                    .ready = start_ready,
                                    .tick = start_tick,
                                    .reload = start_reload,
                                    .ctx = s};
    struct kvs_error error = {0};
    int err;

    err = supervisor_run(&supervisor, &error);
    cluster_release(c);
    if (err != 0) {
        (void)dprintf(s->tell < 0 ? STDERR_FILENO : s->tell, "keelson: %s\n%s", error.msg,
                      extra_config_hint(c));
        return 1;
    }
    return 0;
}

/* The supervisor, away from the terminal. */
static void start_background(struct start *s)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);

    (void)setsid();
    (void)dup2(null, STDIN_FILENO);
    (void)dup2(null, STDOUT_FILENO);
    (void)dup2(null, STDERR_FILENO);
    if (!cluster_lock(s->c)) {
        (void)dprintf(s->tell, "keelson: another process is already starting this cluster\n");
        _exit(1);
    }
    _exit(start_run(s));
}

/* The same for an ordinary user, whose cluster needs more around it. What rootlesskit has to say is
 * of interest if it fails. */
static void start_rootless(struct start *s, bool foreground)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);

    if (!foreground) {
        (void)setsid();
        (void)dup2(null, STDIN_FILENO);
    }
    (void)dup2(s->tell, STDOUT_FILENO);
    (void)dup2(s->complaints, STDERR_FILENO);
    rootless_run(s->c);
    (void)dprintf(s->tell, "keelson: rootlesskit: %s\n", strerror(errno));
    _exit(1);
}

static bool ends_with_ready(const char *text, size_t len)
{
    return len >= strlen(READY) && memcmp(text + len - strlen(READY), READY, strlen(READY)) == 0;
}

static int start_wait(struct start *s, int from)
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
        return start_finish(s);
    }
    if (len == 0 && s->complaints >= 0) {
        got = pread(s->complaints, text, sizeof text - 1, 0);
        len = got > 0 ? (size_t)got : 0;
    }
    text[len] = '\0';
    (void)fprintf(stderr, "%s",
                  len == 0 ? "keelson: the supervisor process exited unexpectedly\n" : text);
    return 1;
}

/* What Ctrl-C sends goes to all of them; this one ends last. */
static int start_stay(pid_t pid)
{
    int status = 0;

    (void)signal(SIGINT, SIG_IGN);
    (void)printf("Ctrl-C stops it.\n");
    (void)fflush(stdout);
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

/* In another process, of which this one hears when the cluster is ready. */
static int start_apart(struct start *s, bool rootless, bool foreground)
{
    int ends[2];
    int status;
    pid_t pid;

    s->complaints = rootless ? memfd_create("complaints", MFD_CLOEXEC) : -1;
    if (pipe2(ends, O_CLOEXEC) != 0 || (pid = fork()) < 0) {
        (void)fprintf(stderr, "keelson: %s\n", strerror(errno));
        return 1;
    }
    if (pid == 0) {
        (void)close(ends[0]);
        s->tell = ends[1];
        if (rootless) {
            start_rootless(s, foreground);
        }
        start_background(s);
    }
    (void)close(ends[1]);
    status = start_wait(s, ends[0]);
    return status == 0 && foreground ? start_stay(pid) : status;
}

static int start_fail(const struct kvs_error *error)
{
    (void)fprintf(stderr, "keelson: %s\n", error->msg);
    return 1;
}

int cmd_start(struct cluster *c, bool foreground, bool merge)
{
    struct start s = {.c = c, .merge = merge, .tell = -1, .complaints = -1};
    struct kvs_error error = {0};
    struct plan_settings settings;
    bool rootless;

    (void)clock_gettime(CLOCK_MONOTONIC, &s.began);
    if (cluster_pid(c) != 0) {
        (void)fprintf(stderr, "keelson: the cluster in %s is already running\n", c->dir);
        if (c->options.ports.n > 0 || c->options.extra_config.n > 0) {
            (void)fputs("keelson: to change its flags, run keelson stop first\n", stderr);
        }
        return 1;
    }
    if (cluster_exists(c)) {
        user_flags_warn_of_registration(&c->options.extra_config);
    }
    if (cluster_settle(c, &error) != 0 || variables_restore(c, &error) != 0) {
        return start_fail(&error);
    }
    if (!extra_config_settle(c) || !extra_config_check(c) || !ports_settle(c) || !ports_check(c)) {
        return 1;
    }
    settings = cluster_plan_settings(c);
    if (!encryption_check(&settings, variables_name_own_key(c->dir))) {
        return 1;
    }
    rootless = geteuid() != 0 && c->options.machines > 0;
    if (!rootless && cluster_prepare(c, &error) != 0) {
        cluster_release(c);
        return start_fail(&error);
    }
    if (c->missing[0] != '\0') {
        (void)printf("Pods are simulated: containers need %s.\n", c->missing);
        (void)fflush(stdout);
    }
    if (rootless || !foreground) {
        return start_apart(&s, rootless, foreground);
    }
    if (cluster_lock(c)) {
        return start_run(&s);
    }
    (void)fprintf(stderr, "keelson: another process is already starting this cluster\n");
    return 1;
}

int cmd_run(struct cluster *c)
{
    struct start s = {.c = c, .tell = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3), .complaints = -1};
    const char *config = getenv(ROOTLESS_CONFIG);
    struct kvs_error error = {0};

    c->is_rootless = true;
    c->options.replaces_flags = true;
    c->options.config = config != NULL ? json_parse(view_str(config)) : NULL;
    (void)unsetenv(ROOTLESS_CONFIG);
    if (cluster_settle(c, &error) != 0 || !extra_config_settle(c) || !ports_settle(c) ||
        cluster_prepare(c, &error) != 0) {
        (void)dprintf(s.tell, "keelson: %s\n", error.msg);
        return 1;
    }
    if (!cluster_lock(c)) {
        (void)dprintf(s.tell, "keelson: another process is already starting this cluster\n");
        return 1;
    }
    return start_run(&s);
}

static int run_start(const char *const *words, size_t n_words)
{
    int status;
    struct cluster *c = local_cluster(NO_CLUSTER_NEEDED, &status);

    (void)words;
    (void)n_words;
    if (c == NULL) {
        return status;
    }
    return start_options_apply(c) ? cmd_start(c, local_given.foreground, local_given.merge) : 1;
}

static const struct flag flags[] = {START_FLAGS};

const struct subcommand start_command = {
    .name = "start",
    .summary = "start a cluster and show how to use it",
    .description =
        "Starts the cluster, and creates it first if needed. Returns when all components "
        "are ready. Nodes run containers if this machine can; otherwise they simulate "
        "pods.",
    LOCAL_SHOWING(flags, "dir foreground merge " START_SHOWN),
    .run = run_start};
