/* containerd-shim-keelson-v1. containerd runs it with one of three actions:
 *
 *   start    prints the address of the shim for a bundle, and starts that shim unless it runs
 *   delete   cleans up after a shim that has ended
 *   -info    prints the features of the runtime */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium/crypto_hash_sha256.h>
#include <sodium/utils.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/file.h"
#include "base/path.h"
#include "base/view.h"
#include "files.h"
#include "mounts.h"
#include "publisher.h"
#include "task.h"

#define NAME     "io.containerd.keelson.v1"
#define SOCKETS  "/run/containerd/s"
#define FEATURES "types.containerd.io/opencontainers/runtime-spec/1/features/Features"

enum {
    SOCKET_BYTES = sizeof SOCKETS + 1 + 2 * crypto_hash_sha256_BYTES,
    SCORE_MAX = 1000,
    NUMBER_BYTES = 32
};

struct arguments {
    const char *namespace;
    const char *address;
    const char *id;
    const char *bundle;
    const char *unused;
    const char *action;
};

/* The flags have Go's form: one or two dashes, and a value after a blank or "=". */
static struct arguments parse(int argc, char **argv)
{
    struct arguments a = {"", "", "", "", "", ""};
    const struct {
        const char *name;
        const char **value;
    } flags[] = {{"namespace", &a.namespace},
                 {"address", &a.address},
                 {"id", &a.id},
                 {"bundle", &a.bundle},
                 {"publish-binary", &a.unused}};

    for (int i = 1; i < argc; i++) {
        const char *word = argv[i] + strspn(argv[i], "-");
        struct kvs_view name = view_make(word, strcspn(word, "="));
        size_t f = 0;

        while (f < ARRAY_LEN(flags) && !view_equal_str(name, flags[f].name)) {
            f++;
        }
        if (f < ARRAY_LEN(flags) && (word[name.len] == '=' || i + 1 < argc)) {
            *flags[f].value = word[name.len] == '=' ? word + name.len + 1 : argv[++i];
        } else if (!view_equal_str(name, "debug") && a.action[0] == '\0') {
            a.action = word;
        } else if (!view_equal_str(name, "debug")) {
            errx(2, "unexpected argument %s", argv[i]);
        }
    }
    return a;
}

static void print(const struct buf *message)
{
    if (file_write_all(STDOUT_FILENO, buf_view(message)) != 0) {
        err(1, "standard output");
    }
}

/* The hash calls this. libsodium's own version would link all of its ciphers, which is 200 kB. */
void sodium_memzero(void *const pnt, const size_t len)
{
    explicit_bzero(pnt, len);
}

/* It is the name that containerd's shim has for the group, so a pod keeps the shim that it has. */
static void socket_path(const struct arguments *a, const char *group, char ret_path[SOCKET_BYTES])
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    char *at = stpcpy(ret_path, SOCKETS "/");
    BUF(text);

    buf_printf(&text, "%s/%s/%s", a->address, a->namespace, group);
    (void)crypto_hash_sha256(hash, text.data, text.len);
    for (size_t i = 0; i < sizeof hash; i++) {
        at += snprintf(at, 3, "%02x", hash[i]);
    }
}

/* A full queue of connections also shows that a shim is there. */
static bool is_served(const char *path)
{
    int fd = link_connect(path);
    bool is = fd >= 0 || errno == EAGAIN;

    files_close(&fd);
    return is;
}

/* Held from the test of a socket until it is removed or listens. Otherwise two starts for one group
 * could remove each other's socket. -1 with errno. */
static int lock_sockets(void)
{
    int fd = open(SOCKETS, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd >= 0 && flock(fd, LOCK_EX) != 0) {
        files_close(&fd);
    }
    return fd;
}

/* --- start ------------------------------------------------------------------------------------ */

/* The log is a FIFO that containerd reads while it runs. Its lines are dropped when that is full.
 */
static KVS_NORETURN void serve(const struct arguments *a, const char *socket, int listener)
{
    const char *events = getenv("TTRPC_ADDRESS");
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int log = open("log", O_RDWR | O_NONBLOCK | O_CLOEXEC);

    shim.bundle = getcwd(NULL, 0);
    if (shim.bundle == NULL || setsid() < 0 || dup2(null, STDIN_FILENO) < 0 ||
        dup2(null, STDOUT_FILENO) < 0 || dup2(log >= 0 ? log : null, STDERR_FILENO) < 0 ||
        chdir("/") != 0) {
        err(1, "cannot detach");
    }
    files_close(&null);
    files_close(&log);
    shim.namespace = a->namespace;
    shim.socket = socket;
    poller_open();
    children_open(processes_see_exit, &shim.is_done);
    publisher_open(events != NULL ? events + (strncmp(events, "unix://", 7) == 0 ? 7 : 0) : "",
                   a->namespace);
    calls_serve(listener, service_handle, processes_see_abandoned);
    calls_watch_absence(shim_close_if_forgotten);
    poller_run(&shim.is_done);
    if (!shim.is_closing) {
        (void)unlink(socket);
    }
    exit(0);
}

/* When memory runs out, the kernel is to kill a shim before containerd. */
static bool raise_oom_score(void)
{
    char number[NUMBER_BYTES];
    BUF(text);
    long score = strtol(files_read("/proc/self", "oom_score_adj", &text), NULL, 10);

    (void)snprintf(number, sizeof number, "%ld", score < SCORE_MAX ? score + 1 : score);
    return files_write("/proc/self", "oom_score_adj", view_str(number));
}

/* With containerd's setting sched_core, a pod never shares a core with other processes. */
static void separate_cores(void)
{
    enum {
        SCHED_CORE = 62,
        CREATE = 1,
        THREAD_GROUP = 1
    }; /* headers before Linux 5.16 lack them */
    const char *wish = getenv("SCHED_CORE");

    if (wish != NULL && wish[0] != '\0' && prctl(SCHED_CORE, CREATE, 0, THREAD_GROUP, 0) != 0) {
        err(1, "cannot enable core scheduling");
    }
}

static void join_cgroup(void)
{
    struct runc runc;
    BUF(options);

    (void)files_read_fd(STDIN_FILENO, &options);
    if (runc_init(&runc, buf_view(&options)) && runc.shim_cgroup[0] != '\0' &&
        !cgroup_join(runc.shim_cgroup, getpid())) {
        err(1, "cannot join the cgroup %s", runc.shim_cgroup);
    }
    runc_fini(&runc);
}

static void find_socket(const struct arguments *a, char ret_path[SOCKET_BYTES])
{
    struct runc_config config;
    BUF(json);

    (void)files_read(".", "config.json", &json);
    if (!runc_read_config(buf_view(&json), &config)) {
        errx(1, "the bundle has no valid config.json");
    }
    socket_path(a, config.group != NULL ? config.group : a->id, ret_path);
    kvs_free(config.group);
}

/* -1 if another start was faster. */
static int claim_socket(const char *socket)
{
    int listener = -1;
    int lock;

    (void)file_make_dirs("/run/containerd", 0711);
    (void)file_make_dirs(SOCKETS, 0700);
    if ((lock = lock_sockets()) < 0) {
        err(1, "cannot lock " SOCKETS);
    }
    if (!is_served(socket)) {
        (void)unlink(socket);
        if ((listener = link_listen(socket)) < 0) {
            err(1, "%s", socket);
        }
    }
    files_close(&lock);
    return listener;
}

static void start_shim(const struct arguments *a, const char *socket)
{
    int listener;
    pid_t pid;

    join_cgroup();
    separate_cores();
    if (!raise_oom_score()) {
        err(1, "cannot set the OOM score");
    }
    if ((listener = claim_socket(socket)) < 0) {
        return;
    }
    if ((pid = fork()) < 0) {
        (void)unlink(socket);
        err(1, "fork");
    }
    if (pid == 0) {
        serve(a, socket, listener);
    }
}

static void start(const struct arguments *a)
{
    char socket[SOCKET_BYTES];
    BUF(reply);

    find_socket(a, socket);
    if (!is_served(socket)) {
        start_shim(a, socket);
    }
    buf_printf(&reply, "{\"version\":3,\"address\":\"unix://%s\",\"protocol\":\"ttrpc\"}", socket);
    print(&reply);
}

/* --- delete and -info ------------------------------------------------------------------------- */

static struct {
    struct child child;
    bool is_done;
    unsigned status;
    struct buf output;
} awaited;

static void awaited_ended(struct child *c, unsigned status, const char *output)
{
    (void)c;
    awaited.is_done = true;
    awaited.status = status;
    buf_clear(&awaited.output);
    buf_append_str(&awaited.output, output);
}

/* True if the child that was just forked succeeds. */
static bool await_child(void)
{
    awaited.is_done = false;
    poller_run(&awaited.is_done);
    return !child_runs(&awaited.child) && awaited.status == 0;
}

static void remove_stale_socket(const struct arguments *a)
{
    char socket[SOCKET_BYTES];
    int lock = lock_sockets();

    socket_path(a, a->id, socket);
    if (lock >= 0 && !is_served(socket)) {
        (void)unlink(socket);
    }
    files_close(&lock);
}

static void delete (const struct arguments *a)
{
    char *bundle = path_absolute(a->bundle[0] != '\0' ? a->bundle : ".");
    struct timespec now;
    struct runc runc;
    BUF(reply);
    BUF(text);

    runc_load(&runc, bundle);
    if (child_fork(&awaited.child, 0, awaited_ended)) {
        runc_exec(&runc, a->namespace, bundle, "delete",
                  RUNC_ARGUMENTS("delete", "--force", a->id));
    }
    if (!await_child()) {
        warnx("cannot remove the container: %.*s", PRINT_VIEW(buf_view(&awaited.output)));
    }
    if (child_fork(&awaited.child, 0, awaited_ended)) {
        mounts_remove(bundle);
        _exit(0);
    }
    if (!await_child()) {
        warnx("%.*s", PRINT_VIEW(buf_view(&awaited.output)));
    }
    remove_stale_socket(a);
    (void)clock_gettime(CLOCK_REALTIME, &now);
    wire_put_number(&reply, 1, files_number(files_read(bundle, RUNC_INIT_FILES ".pid", &text), ""));
    wire_put_number(&reply, 2, KILLED_STATUS);
    wire_put_time(&reply, 3, now);
    print(&reply);
    runc_fini(&runc);
    kvs_free(bundle);
}

/* A runtime without the command `features` has none to report. */
static void tell_info(void)
{
    struct runc runc;
    BUF(options);
    BUF(version);
    BUF(reply);

    (void)files_read_fd(STDIN_FILENO, &options);
    if (!runc_init(&runc, buf_view(&options))) {
        errx(1, "the options are not those of runc");
    }
    if (child_fork(&awaited.child, 0, awaited_ended)) {
        child_keep((const int[]){-1, -1, open("/dev/null", O_WRONLY | O_CLOEXEC)}, STREAM_COUNT);
        (void)execlp(runc_program(&runc), runc_program(&runc), "features", (char *)NULL);
        child_fail("cannot run %s", runc_program(&runc));
    }
    wire_put_text(&reply, 1, NAME);
    wire_put_text(&version, 1, KEELSON_VERSION);
    wire_put_message(&reply, 2, &version);
    wire_put_bytes(&reply, 3, buf_view(&options));
    if (await_child()) {
        wire_put_any(&reply, 4, FEATURES, buf_view(&awaited.output));
    }
    print(&reply);
    runc_fini(&runc);
}

int main(int argc, char **argv)
{
    const struct arguments a = parse(argc, argv);
    bool names_task = a.namespace[0] != '\0' && a.id[0] != '\0';

    kvs_alloc_exit_on_failure();
    if (strcmp(a.action, "v") == 0 || strcmp(a.action, "version") == 0) {
        return puts("containerd-shim-keelson-v1 " KEELSON_VERSION) < 0;
    }
    if (strcmp(a.action, "start") == 0 && names_task) {
        start(&a);
        return 0;
    }
    poller_open();
    children_open(NULL, NULL);
    if (strcmp(a.action, "delete") == 0 && names_task) {
        delete (&a);
    } else if (strcmp(a.action, "info") == 0) {
        tell_info();
    } else {
        errx(2, "containerd runs this program; see containerd-shim-keelson-v1(8)");
    }
    return 0;
}
