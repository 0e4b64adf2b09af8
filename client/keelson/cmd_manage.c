/* keelson status, stop, delete, kubeconfig: what is there, from the cluster's folder. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "commands.h"
#include "kubeconfig.h"
#include "node.h"
#include "resolvers.h"

enum { STOP_WAIT_MS = 60000 };

/* --- status ----------------------------------------------------------------------------------- */

/* "Running", "Starting" or "Stopped". `folder`: where its supervisor notes it. */
static const char *status_of(const struct cluster *c, const char *folder, const char *part)
{
    char path[CLUSTER_PATH_MAX + NODE_PATH_MAX];
    char state[32] = "";
    FILE *file;
    int pid = 0;

    (void)snprintf(path, sizeof path, "%s/%s.pid", folder, part);
    file = fopen(path, "re");
    if (file != NULL) {
        if (fscanf(file, "%d %31s", &pid, state) != 2) {
            pid = 0;
        }
        (void)fclose(file);
    }
    if (pid == 0 || cluster_pid(c) == 0) {
        return "Stopped";
    }
    return strcmp(state, "ready") == 0 ? "Running" : "Starting";
}

/* A part of a node that runs containers. */
static const char *status_in(const struct cluster *c, unsigned number, const char *part)
{
    char name[CLUSTER_NAME_MAX];
    char node[32];
    char folder[NODE_PATH_MAX];

    cluster_machine(c, number, name);
    (void)snprintf(node, sizeof node, "node-%u", number);
    node_folder(c->dir, name, folder);
    (void)snprintf(folder + strlen(folder), sizeof folder - strlen(folder), "%s", NODE_STATE);
    return strcmp(status_of(c, c->run_dir, node), "Stopped") == 0 ? "Stopped"
                                                                  : status_of(c, folder, part);
}

static void status_machines(const struct cluster *c)
{
    char name[CLUSTER_NAME_MAX];
    int width = (int)strlen("NODE");

    for (unsigned i = 1; i <= c->saved.machines; i++) {
        cluster_machine(c, i, name);
        width = (int)strlen(name) > width ? (int)strlen(name) : width;
    }
    if (c->saved.machines > 0) {
        (void)printf("%-*s   CONTAINERD   KUBELET    KUBE-PROXY\n", width, "NODE");
    }
    for (unsigned i = 1; i <= c->saved.machines; i++) {
        cluster_machine(c, i, name);
        (void)printf("%-*s   %-10s   %-8s   %s\n", width, name, status_in(c, i, "containerd"),
                     status_in(c, i, "kubelet"), status_in(c, i, "kube-proxy"));
    }
    (void)fputs(c->saved.machines > 0 ? "\n" : "", stdout);
}

int cmd_status(struct cluster *c)
{
    const char *apiserver = status_of(c, c->run_dir, "kube-apiserver");
    bool running = cluster_pid(c) != 0;

    (void)printf(
        "%s\ntype: Control Plane\nhost: %s\nkubelet: %s\napiserver: %s\nkubeconfig: %s\n"
        "controller-manager: %s\nscheduler: %s\n\n",
        c->saved.name[0] != '\0' ? c->saved.name : "minikube", running ? "Running" : "Stopped",
        c->saved.machines > 0 ? status_in(c, 1, "kubelet") : status_of(c, c->run_dir, "kubelet"),
        apiserver, access(c->kubeconfig, R_OK) == 0 ? "Configured" : "Misconfigured",
        status_of(c, c->run_dir, "kube-controller-manager"),
        status_of(c, c->run_dir, "kube-scheduler"));
    status_machines(c);
    if (running && c->saved.machines > 0) {
        resolvers_warn();
    }
    return strcmp(apiserver, "Running") == 0 ? 0
                                             : 7; /* as minikube's: a bit for each that is down */
}

/* --- stop, delete ----------------------------------------------------------------------------- */

int cmd_stop(struct cluster *c)
{
    pid_t pid = cluster_pid(c);
    struct pollfd end;

    if (pid == 0) {
        (void)printf("The cluster is not running.\n");
        return 0;
    }
    end = (struct pollfd){.fd = (int)syscall(SYS_pidfd_open, pid, 0), .events = POLLIN};
    if (end.fd < 0 || kill(pid, SIGTERM) != 0) {
        (void)fprintf(stderr, "keelson: cannot stop process %d: %s\n", (int)pid, strerror(errno));
        return 1;
    }
    if (poll(&end, 1, STOP_WAIT_MS) != 1) {
        (void)fprintf(stderr, "keelson: the cluster did not stop within %d s\n",
                      STOP_WAIT_MS / 1000);
        return 1;
    }
    (void)close(end.fd);
    (void)printf("Stopped. The data stays in %s.\n", c->dir);
    return 0;
}

int cmd_delete(struct cluster *c)
{
    struct kvs_error error = {0};

    if (cluster_pid(c) != 0 && cmd_stop(c) != 0) {
        return 1;
    }
    if (kubeconfig_forget(c, &error) != 0) {
        (void)fprintf(stderr,
                      "keelson: cannot remove the cluster's context from your kubeconfig: %s\n",
                      error.msg);
    }
    if (cluster_remove(c, &error) != 0) {
        (void)fprintf(stderr, "keelson: %s\n", error.msg);
        return 1;
    }
    if (access(c->dir, F_OK) != 0) {
        (void)printf("Deleted %s.\n", c->dir);
    } else {
        (void)printf("Deleted the cluster in %s, but not the other files there.\n", c->dir);
    }
    return 0;
}

/* --- kubeconfig ------------------------------------------------------------------------------ */

static int copy_out(const char *path)
{
    char bytes[65536];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t len;

    if (fd < 0) {
        (void)fprintf(stderr, "keelson: %s: %s\n", path, strerror(errno));
        return 1;
    }
    while ((len = read(fd, bytes, sizeof bytes)) > 0) {
        (void)fwrite(bytes, 1, (size_t)len, stdout);
    }
    (void)close(fd);
    return 0;
}

int cmd_kubeconfig(struct cluster *c, bool merge)
{
    return merge ? cmd_merge(c) : copy_out(c->kubeconfig);
}

int cmd_merge(const struct cluster *c)
{
    char file[CLUSTER_PATH_MAX];
    char name[CONTEXT_MAX];
    struct kvs_error error = {0};

    if (kubeconfig_merge(c, file, &error) != 0) {
        (void)fprintf(stderr, "keelson: %s\n", error.msg);
        return 1;
    }
    kubeconfig_context(c, name);
    (void)printf("Added the context %s to %s and made it the current one.\n", name, file);
    return 0;
}

int cmd_env(struct cluster *c)
{
    return copy_out(c->env);
}
