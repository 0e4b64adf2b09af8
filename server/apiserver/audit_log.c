#include "audit_log.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/list.h"
#include "base/mbox.h"
#include "base/path.h"

enum { WAITING_MAX = 256 << 20 }; /* bytes */

struct audit_line {
    struct list node;
    struct kvs_blob text;
};

struct audit_log {
    struct mbox *lines;
    pthread_t writer;
    _Atomic size_t waiting_bytes;
    atomic_bool loses; /* lines, and it has been told */
    /* The writer's: */
    char path[LOG_PATH_MAX];
    int fd;
    bool is_file;
    bool fails;
    uint64_t size_bytes;
    struct log_rotation rotation;
};

/* --- the writer ------------------------------------------------------------------------------- */

static int log_open_file(struct audit_log *log)
{
    struct stat st;

    log->fd = open(log->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (log->fd < 0) {
        return KVS_E_IO;
    }
    log->size_bytes = fstat(log->fd, &st) == 0 ? (uint64_t)st.st_size : 0;
    return 0;
}

/* Who cannot begin a new file goes on with the old one. */
static void log_rotate(struct audit_log *log)
{
    int old = log->fd;

    if (log_rotation_move(&log->rotation, log->path) != 0) {
        return;
    }
    if (log_open_file(log) != 0) {
        log->fd = old;
        return;
    }
    (void)close(old);
    log_rotation_tidy(&log->rotation, log->path);
}

static void log_write_line(struct audit_log *log, struct kvs_blob line)
{
    const char *at = line.data;
    size_t left = line.len;

    if (log->is_file && log->size_bytes > 0 && log->size_bytes + left > log->rotation.size_bytes) {
        log_rotate(log);
    }
    while (left > 0) {
        ssize_t n = write(log->fd, at, left);

        if (n < 0 && errno != EINTR) {
            break;
        }
        at += n > 0 ? n : 0;
        left -= n > 0 ? (size_t)n : 0;
    }
    if (left > 0 && !log->fails) {
        (void)fprintf(stderr, "kube-apiserver: cannot write the audit log %s: %s\n", log->path,
                      strerror(errno));
    }
    log->fails = left > 0;
    log->size_bytes += line.len - left;
}

static void *log_run(void *arg)
{
    struct audit_log *log = arg;
    struct list lines;

    list_init(&lines);
    while (mbox_wait(log->lines, &lines)) {
        while (!list_empty(&lines)) {
            struct audit_line *line = list_entry(lines.next, struct audit_line, node);

            list_remove(&line->node);
            log_write_line(log, line->text);
            atomic_fetch_sub(&log->waiting_bytes, line->text.len);
            kvs_free(line->text.data);
            kvs_free(line);
        }
        atomic_store(&log->loses, false);
    }
    return NULL;
}

/* --- everybody else --------------------------------------------------------------------------- */

void audit_log_write(void *ctx, struct kvs_blob text)
{
    struct audit_log *log = ctx;
    struct audit_line *line = NULL;

    if (atomic_load(&log->waiting_bytes) + text.len <= WAITING_MAX) {
        line = kvs_malloc(sizeof *line);
    }
    if (line == NULL) {
        if (!atomic_exchange(&log->loses, true)) {
            (void)fprintf(stderr, "kube-apiserver: audit events were dropped: %s is too slow\n",
                          log->path);
        }
        kvs_free(text.data);
        return;
    }
    atomic_fetch_add(&log->waiting_bytes, text.len);
    line->text = text;
    mbox_post(log->lines, &line->node);
}

static int log_start(struct audit_log *log, struct kvs_error *error)
{
    if (log->is_file && log_open_file(log) != 0) {
        return error_set(error, KVS_E_IO, "--audit-log-path: %s: %s", log->path, strerror(errno));
    }
    log->lines = mbox_new(NULL, NULL);
    if (log->lines == NULL || pthread_create(&log->writer, NULL, log_run, log) != 0) {
        return error_set(error, KVS_E_NOMEM, "cannot start a thread for the audit log");
    }
    return 0;
}

static void log_free(struct audit_log *log)
{
    if (log->lines != NULL) {
        mbox_free(log->lines);
    }
    if (log->is_file && log->fd >= 0) {
        (void)close(log->fd);
    }
    kvs_free(log);
}

int audit_log_open(const char *path,
                   const struct log_rotation *rotation,
                   struct audit_log **ret_log,
                   struct kvs_error *error)
{
    struct audit_log *log = kvs_calloc(1, sizeof *log);
    int err;

    if (log == NULL) {
        return KVS_E_NOMEM;
    }
    (void)path_format(log->path, sizeof log->path, "%s", path);
    log->rotation = *rotation;
    log->is_file = strcmp(path, "-") != 0;
    log->fd = log->is_file ? -1 : STDOUT_FILENO;
    err = log_start(log, error);
    if (err != 0) {
        log_free(log);
        return err;
    }
    *ret_log = log;
    return 0;
}

void audit_log_close(struct audit_log *log)
{
    if (log != NULL) {
        mbox_stop(log->lines);
        (void)pthread_join(log->writer, NULL);
        log_free(log);
    }
}
