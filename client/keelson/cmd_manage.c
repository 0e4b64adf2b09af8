/* keelson stop, delete, kubeconfig: what is there, from the cluster's folder. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cluster/local/kubeconfig.h"
#include "cluster/local/rootless.h"
#include "commands.h"

enum { STOP_WAIT_MS = 60000 };

/* --- stop, delete ----------------------------------------------------------------------------- */

int cmd_stop(struct cluster *c)
{
    pid_t pid = cluster_pid(c);
    struct pollfd end;

    if (pid == 0) {
        cluster_release(c); /* what a crash has left */
        (void)printf("The cluster is not running.\n");
        return 0;
    }
    end = (struct pollfd){.fd = (int)syscall(SYS_pidfd_open, rootless_outermost(c), 0),
                          .events = POLLIN};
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
    cluster_release(c);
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
