/* keelson ssh, image: inside nodes that run containers. */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/file.h"
#include "base/path.h"
#include "base/view.h"
#include "cluster/installed/content/images.h"
#include "cluster/local/rootless.h"
#include "cluster/plan/node_paths.h"
#include "cluster/script/run.h"
#include "cluster/script/scratch.h"
#include "commands.h"
#include "local_flags.h"

/* --- entering --------------------------------------------------------------------------------- */

/* Children of this process are in the node from here on, and so is what it opens. */
static bool machine_enter(int pid)
{
    static const char *const kinds[] = {"pid", "ipc", "uts", "net", "mnt"};
    int fds[ARRAY_LEN(kinds)];
    char path[64];
    bool ok = geteuid() == 0 || rootless_enter(pid);

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        (void)path_format(path, sizeof path, "/proc/%d/ns/%s", pid, kinds[i]);
        fds[i] = open(path, O_RDONLY | O_CLOEXEC);
    }
    for (size_t i = 0; ok && i < ARRAY_LEN(kinds); i++) {
        ok = fds[i] >= 0 && setns(fds[i], 0) == 0;
    }
    if (!ok) {
        (void)fprintf(stderr, "keelson: cannot enter the node: %s\n", strerror(errno));
    }
    return ok;
}

static int await_child(pid_t child)
{
    int status = 0;

    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    return child < 0 ? 1 : WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* The node's own commands come first. */
static void machine_set_path(void)
{
    const char *old = getenv("PATH");

    (void)setenv("PATH", textf(NODE_COMMANDS ":%s", old == NULL ? "/usr/bin:/bin" : old), 1);
}

/* In a child of this process, since there is no way back. It stays outside; only its own child is
 * among the node's processes. */
static int machine_run_inside(int pid, const char *const args[])
{
    pid_t child;

    if (!machine_enter(pid)) {
        return 1;
    }
    child = fork();
    if (child == 0) {
        (void)signal(SIGINT, SIG_DFL);
        (void)signal(SIGQUIT, SIG_DFL);
        (void)!chdir("/root");
        machine_set_path();
        (void)execvp(args[0], (char *const *)args);
        (void)fprintf(stderr, "keelson: %s: %s\n", args[0], strerror(errno));
        _exit(127);
    }
    return await_child(child);
}

/* Returns the exit status. `input`: its standard input. */
static int machine_run(int pid, int input, const char *const args[])
{
    pid_t child;

    (void)fflush(stdout);
    (void)signal(SIGINT, SIG_IGN); /* Ctrl-C is for the one in the node */
    (void)signal(SIGQUIT, SIG_IGN);
    child = fork();
    if (child == 0) {
        (void)dup2(input, STDIN_FILENO);
        _exit(machine_run_inside(pid, args));
    }
    return await_child(child);
}

bool machines_are_there(const struct cluster *c)
{
    if (cluster_pid(c) == 0) {
        (void)fprintf(stderr, "keelson: the cluster is not running; start it with keelson start\n");
    } else if (c->saved.machines == 0) {
        (void)fprintf(stderr, "keelson: this cluster only simulates nodes; keelson start lists the "
                              "requirements for running containers\n");
    } else {
        return true;
    }
    return false;
}

/* --- ssh -------------------------------------------------------------------------------------- */

/* The number of a node; 0: there is none of that name, and people are told which there are. */
static unsigned machine_find(const struct cluster *c, const char *name)
{
    char known[CLUSTER_NAME_MAX];

    for (unsigned i = 0; cluster_next_machine(c, &i);) {
        cluster_machine(c, i, known);
        if (name == NULL || strcmp(name, known) == 0) {
            return i;
        }
    }
    (void)fprintf(stderr, "keelson: there is no node \"%s\"; nodes with containers:", name);
    for (unsigned i = 0; cluster_next_machine(c, &i);) {
        cluster_machine(c, i, known);
        (void)fprintf(stderr, " %s", known);
    }
    (void)fprintf(stderr, ". Commands follow \"--\": keelson ssh -- %s\n", name);
    return 0;
}

int cmd_ssh(struct cluster *c, const char *node, const char *const command[])
{
    static const char *const shells[][2] = {{"/bin/bash", NULL}, {"/bin/sh", NULL}};
    unsigned number;

    if (!machines_are_there(c)) {
        return 1;
    }
    number = machine_find(c, node);
    if (number == 0) {
        return 1;
    }
    if (command[0] == NULL) {
        command = shells[access(shells[0][0], X_OK) == 0 ? 0 : 1];
    }
    return machine_run(cluster_machine_pid(c, number, NULL), STDIN_FILENO, command);
}

/* --- image ------------------------------------------------------------------------------------ */

static int machines_each(const struct cluster *c, int input, const char *const args[])
{
    int worst = 0;

    for (unsigned i = 0; cluster_next_machine(c, &i);) {
        (void)lseek(input, 0, SEEK_SET);
        worst = machine_run(cluster_machine_pid(c, i, NULL), input, args) != 0 ? 1 : worst;
    }
    return worst;
}

/* Every node reads it from its start, so that what comes through a pipe goes to a file first. */
static int image_open(const char *path)
{
    char bytes[65536];
    ssize_t len;
    int from = strcmp(path, "-") == 0 ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    int to;

    if (from < 0 || lseek(from, 0, SEEK_CUR) >= 0) {
        return from;
    }
    to = open("/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    while (to >= 0 && (len = read(from, bytes, sizeof bytes)) > 0) {
        if (file_write_all(to, view_make(bytes, (size_t)len)) != 0) {
            (void)close(to);
            to = -1;
        }
    }
    return to;
}

static int cmd_image_load(struct cluster *c, const char *path)
{
    static const char *const args[] = {
        "ctr", "--namespace=k8s.io", "images", "import", IMAGES_CTR_PLATFORM, "-", NULL};
    static const char pipeline[] =
        "\"$1\" -dc | ctr --namespace=k8s.io images import " IMAGES_CTR_PLATFORM " -";
    const char *piped[] = {"/bin/sh", "-c", pipeline, "sh", NULL, NULL};
    int input;
    int status;

    if (!machines_are_there(c)) {
        return 1;
    }
    input = image_open(path);
    if (input < 0) {
        (void)fprintf(stderr, "keelson: %s: %s\n", path, strerror(errno));
        return 1;
    }
    piped[4] = images_decompressor(input);
    status = machines_each(c, input, piped[4] == NULL ? args : piped);
    (void)close(input);
    return status;
}

static int cmd_image_list(struct cluster *c)
{
    /* Each is there by its name, and again by its hashes. */
    static const char list[] = "ctr --namespace=k8s.io images list --quiet | grep -v sha256:";
    static const char *const args[] = {"/bin/sh", "-c", list, NULL};

    return machines_are_there(c) ? machine_run(cluster_machine_pid(c, 1, NULL), STDIN_FILENO, args)
                                 : 1;
}

/* Who can build images here, with the same arguments as Docker. */
static const char *image_builder(void)
{
    static const char *const builders[] = {"docker", "podman"};

    for (size_t i = 0; i < ARRAY_LEN(builders); i++) {
        if (run_exists(builders[i])) {
            return builders[i];
        }
    }
    return NULL;
}

static int cmd_image_build(struct cluster *c, const char *name, const char *folder)
{
    const char *builder = image_builder();
    const char *const build[] = {builder, "build", "--tag", name, folder, NULL};
    char archive[] = "/tmp/keelson-image-XXXXXX";
    const char *const save[] = {builder, "save", "--output", archive, name, NULL};
    int status;
    int fd;

    if (!machines_are_there(c)) {
        return 1;
    }
    if (builder == NULL) {
        (void)fprintf(stderr, "keelson: building images needs docker or podman; to load an "
                              "existing image, run keelson image load FILE\n");
        return 1;
    }
    fd = mkstemp(archive);
    if (fd < 0) {
        (void)fprintf(stderr, "keelson: %s: %s\n", archive, strerror(errno));
        return 1;
    }
    (void)close(fd);
    status = run_visibly(build) && run_visibly(save) ? cmd_image_load(c, archive) : 1;
    (void)unlink(archive);
    return status;
}

static int run_image(const char *const *words, size_t n_words)
{
    const char *what = n_words > 0 ? words[0] : "";
    int status;
    struct cluster *c = local_cluster(1, &status);

    if (c == NULL) {
        return status;
    }
    if (strcmp(what, "list") == 0 && n_words == 1) {
        return cmd_image_list(c);
    }
    if (strcmp(what, "load") == 0 && n_words == 2) {
        return cmd_image_load(c, words[1]);
    }
    if (strcmp(what, "build") == 0 && n_words == 2 && local_given.tag != NULL) {
        return cmd_image_build(c, local_given.tag, words[1]);
    }
    return subcommand_usage(subcommand_find("image", true));
}

static const struct flag flags[] = {LOCAL_FLAGS};

const struct subcommand image_command = {
    .name = "image",
    .synopsis = "load FILE | build -t NAME DIR | list",
    .summary = "load, build or list container images",
    .description =
        "load imports an archive of `docker save` into all nodes; the file - is standard "
        "input.\nbuild builds an image with docker or podman, and loads it.\n"
        "list lists the images of the control plane node.",
    .words = (const char *const[]){"load", "build", "list", NULL},
    .max_words = 2,
    LOCAL_SHOWING(flags, "dir cluster tag"),
    .run = run_image};
