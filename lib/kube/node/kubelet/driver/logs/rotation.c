/* Rotation of container logs. A log that is too large is renamed, and the runtime opens a new one:
 *
 *   NAMESPACE_NAME_UID/CONTAINER/ATTEMPT.log                    what `kubectl logs` reads
 *                                ATTEMPT.log.20261221-160000    the previous part
 *                                ATTEMPT.log.20261221-155000.gz older parts, up to the limit */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/path.h"
#include "kube/node/kubelet/driver/logs/log_files.h"

void rotation_path(const struct pod *p,
                   const char *container,
                   unsigned attempt,
                   char path[PATH_BYTES])
{
    if (p->process_log != NULL) {
        (void)path_format(path, PATH_BYTES, "%s", p->process_log);
        return;
    }
    (void)path_format(path, PATH_BYTES, "%s/%s_%s_%s/%s/%u.log", p->kubelet->options.log_dir,
                      p->worker->namespace, p->worker->name, p->worker->uid, container, attempt);
}

void rotation_link(const struct pod *p, int container, unsigned attempt, const char *id)
{
    const char *name = p->worker->containers[container].name;
    char path[PATH_BYTES];

    rotation_path(p, name, attempt, path);
    links_add(p, name, id, path);
}

void rotation_remove(const struct pod *p, const char *container, unsigned attempt)
{
    char path[PATH_BYTES];

    rotation_path(p, container, attempt, path);
    parts_remove(path, 0);
    (void)unlink(path);
}

/* --- rotating --------------------------------------------------------------------------------- */

struct rotation {
    struct kubelet *kubelet;
    char path[PATH_BYTES];
    char part[PATH_BYTES + 32];
};

/* If the runtime could not open a new file, it keeps writing to the old one, so the rename is
 * undone. */
static void log_reopened(void *ctx, const struct cri_result *result)
{
    struct rotation *t = ctx;

    if (result->status != RPC_OK && !t->kubelet->stopping) {
        failure_note(t->kubelet, "FailedRotateLog", t->path, result->text);
        if (access(t->path, F_OK) != 0) {
            (void)rename(t->part, t->path);
        }
    } else if (!t->kubelet->stopping) {
        parts_compress(t->kubelet, t->path);
    }
    kvs_free(t);
}

static void rotate(struct kubelet *k, const char *path, const char *id)
{
    struct rotation *t = kvs_calloc(1, sizeof *t);
    time_t now = (time_t)(kubelet_now_ms(k) / 1000);
    char stamp[32];
    struct tm tm;

    t->kubelet = k;
    (void)strftime(stamp, sizeof stamp, "%Y%m%d-%H%M%S", gmtime_r(&now, &tm));
    (void)path_format(t->path, sizeof t->path, "%s", path);
    (void)path_format(t->part, sizeof t->part, "%s.%s", path, stamp);
    if (access(t->part, F_OK) == 0) { /* rotated within this second; the next check tries again */
        kvs_free(t);
        return;
    }
    parts_remove(path, k->settings.log_files - 2);
    if (rename(t->path, t->part) != 0) {
        failure_note(k, "FailedRotateLog", path, strerror(errno));
        kvs_free(t);
        return;
    }
    runtime_call(k, CRI_REOPEN_LOG, CRI_CONTAINER(id), log_reopened, t);
}

static void look_at(struct pod *p, const struct kubelet_container *c)
{
    struct kubelet *k = p->kubelet;
    char path[PATH_BYTES];
    struct stat st;

    if (c->state != KUBELET_RUNNING || c->run.id == NULL ||
        runtime_is_pending(k, CRI_REOPEN_LOG, c->run.id)) {
        return;
    }
    rotation_path(p, c->name, c->restarts, path);
    if (stat(path, &st) != 0) {
        /* The log is missing if a kubelet exited between the two steps of a rotation. */
        runtime_call(k, CRI_REOPEN_LOG, CRI_CONTAINER(c->run.id), NULL, NULL);
    } else if (st.st_size >= k->settings.log_bytes) {
        rotate(k, path, c->run.id);
    }
}

static void look(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, rotation_timer);

    LIST_FOREACH(it, &k->pods)
    {
        struct pod *p = list_entry(it, struct pod, node);

        for (size_t i = 0; p->process == NULL && i < p->worker->n_containers; i++) {
            look_at(p, &p->worker->containers[i]);
        }
    }
    loop_timer_start(t, k->settings.log_check_ms);
}

void rotation_open(struct kubelet *k)
{
    loop_timer_init(k->loop, &k->rotation_timer, look);
    loop_timer_start(&k->rotation_timer, k->settings.log_check_ms);
}

void rotation_close(struct kubelet *k)
{
    loop_timer_stop(&k->rotation_timer);
}
