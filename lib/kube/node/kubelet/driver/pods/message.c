/* Termination messages. They come from the file at terminationMessagePath or, with
 * FallbackToLogsOnError, from the end of a failed container's log. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/pod/log_lines.h"

enum { MESSAGE_MAX = 4096, OUTPUT_MAX = 2048, OUTPUT_LINES = 80, LOG_END_BYTES = 64 * 1024 };

static bool wants_output(const struct pod *p, int container, const Cri__ContainerStatus *c)
{
    struct kvs_view policy =
        kube_json_get_str(pod_container(p, container), "terminationMessagePolicy");

    return c->exit_code != 0 && view_equal_str(policy, "FallbackToLogsOnError");
}

static void read_output(const struct pod *p, const char *name, unsigned attempt, struct buf *to)
{
    char path[PATH_BYTES];
    char real[PATH_MAX]; /* with Docker, the log is a symbolic link */
    BUF(log);

    rotation_path(p, name, attempt, path);
    if (realpath(path, real) != NULL && folder_read_end(real, LOG_END_BYTES, &log)) {
        kubelet_log_lines_last(buf_view(&log), OUTPUT_LINES, OUTPUT_MAX, to);
    }
}

/* Kubernetes' kubelet gives the file a random name, which only the runtime's list of mounts
 * records. */
static void find_file(const struct pod *p,
                      const char *name,
                      const Cri__ContainerStatus *c,
                      char path[PATH_BYTES])
{
    size_t len;

    folder_path(p, path, "/containers/%s/", name);
    len = strlen(path);
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (strncmp(c->mounts[i]->host_path, path, len) == 0) {
            (void)snprintf(path, PATH_BYTES, "%s", c->mounts[i]->host_path);
            return;
        }
    }
    folder_path(p, path, "/containers/%s/%u", name, c->metadata->attempt);
}

void message_read(const struct pod *p, int container, const Cri__ContainerStatus *c, struct buf *to)
{
    const char *name = p->worker->containers[container].name;
    const char *reason = cri_text(c->message);
    char path[PATH_BYTES];
    BUF(own);

    find_file(p, name, c, path);
    (void)folder_read_end(path, MESSAGE_MAX, &own);
    if (own.len == 0 && wants_output(p, container, c)) {
        read_output(p, name, c->metadata->attempt, &own);
    }
    for (size_t i = 0; i < own.len; i++) {
        if (own.data[i] == 0) {
            own.data[i] = 0xff; /* shown as U+FFFD; a NUL would end the text */
        }
    }
    buf_append_str(to, reason);
    if (reason[0] != '\0' && own.len > 0) {
        buf_append_str(to, ": ");
    }
    buf_append_view(to, buf_view(&own));
}
