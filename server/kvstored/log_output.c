#include "log_output.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/confine.h"
#include "base/error.h"
#include "base/thread.h"
#include "base/view.h"
#include "shared/log_rotation.h"

enum { OUTPUTS_MAX = 8 };

struct log_file {
    int fd;
    bool is_ours; /* to close */
    char path[LOG_PATH_MAX];
};

struct log_output {
    struct log_file files[OUTPUTS_MAX];
    size_t n_files;
    bool is_trial; /* no file is opened */
    /* With rotation there is one file. */
    bool rotates;
    struct log_rotation rotation;
    uint64_t size_bytes;
    atomic_bool tidying; /* by a thread of its own */
    pthread_t tidier;
    bool has_tidier; /* not joined yet */
};

static int output_fail(struct kvs_error *ret_error, int code, const char *path, const char *why)
{
    return error_set(ret_error, code, "--log-outputs: %s%s%s", path, *path != '\0' ? ": " : "",
                     why);
}

static int file_open(struct log_file *f)
{
    f->fd = open(f->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    f->is_ours = f->fd >= 0;
    return f->fd >= 0 ? 0 : KVS_E_IO;
}

/* False, with errno, if file_open would fail. */
static bool file_may_open(const struct log_file *f)
{
    struct log_file copy = *f;
    struct stat st;

    if (stat(f->path, &st) != 0) {
        return errno == ENOENT && access(dirname(copy.path), W_OK) == 0;
    }
    errno = EISDIR;
    return !S_ISDIR(st.st_mode) && access(f->path, W_OK) == 0;
}

/* --- rotation --------------------------------------------------------------------------------- */

static void *output_tidy(void *arg)
{
    struct log_output *o = arg;

    log_rotation_tidy(&o->rotation, o->files[0].path);
    atomic_store(&o->tidying, false);
    return NULL;
}

static void output_start_tidying(struct log_output *o)
{
    if (atomic_load(&o->tidying)) {
        return; /* the next time */
    }
    if (o->has_tidier) {
        (void)pthread_join(o->tidier, NULL);
    }
    atomic_store(&o->tidying, true);
    o->has_tidier = thread_start(&o->tidier, NULL, output_tidy, o) == 0;
    if (!o->has_tidier) {
        atomic_store(&o->tidying, false);
    }
}

/* Who cannot begin a new file goes on with the old one. */
static void output_rotate(struct log_output *o)
{
    struct log_file *f = &o->files[0];
    int old = f->fd;

    if (log_rotation_move(&o->rotation, f->path) != 0) {
        return;
    }
    if (file_open(f) != 0) {
        f->fd = old;
        f->is_ours = true;
        return;
    }
    (void)close(old);
    o->size_bytes = 0;
    output_start_tidying(o);
}

/* --- lines ------------------------------------------------------------------------------------ */

/* One call a line, so that lines of several processes do not mix. */
static void output_write(void *ctx, const char *line, size_t len)
{
    struct log_output *o = ctx;

    if (o->rotates && o->size_bytes > 0 && o->size_bytes + len > o->rotation.size_bytes) {
        output_rotate(o);
    }
    for (size_t i = 0; i < o->n_files; i++) {
        ssize_t n = write(o->files[i].fd, line, len);

        (void)n; /* nobody is left to be told */
    }
    o->size_bytes += len;
}

/* --- life ------------------------------------------------------------------------------------- */

static int output_add(struct log_output *o, struct kvs_view name, struct kvs_error *ret_error)
{
    struct log_file *f = &o->files[o->n_files];

    if (o->n_files == OUTPUTS_MAX || name.len >= sizeof f->path) {
        return output_fail(ret_error, KVS_E_INVALID, "", "too many outputs, or a path is too long");
    }
    o->n_files++;
    memcpy(f->path, name.data, name.len);
    if (view_equal_str(name, "default") || view_equal_str(name, "stderr") ||
        view_equal_str(name, "systemd/journal")) { /* the service manager passes it on */
        f->fd = STDERR_FILENO;
    } else if (view_equal_str(name, "stdout")) {
        f->fd = STDOUT_FILENO;
    } else if (o->is_trial) {
        f->fd = -1;
        f->is_ours = true;
        return file_may_open(f) ? 0 : output_fail(ret_error, KVS_E_IO, f->path, strerror(errno));
    } else if (file_open(f) != 0) {
        return output_fail(ret_error, KVS_E_IO, f->path, strerror(errno));
    } else {
        confine_allow(f->path, CONFINE_OUTPUT);
    }
    return 0;
}

static int
output_set_up_rotation(struct log_output *o, const struct config *c, struct kvs_error *ret_error)
{
    struct stat st;

    if (!c->log_rotation) {
        return 0;
    }
    if (o->n_files != 1 || !o->files[0].is_ours) {
        return output_fail(ret_error, KVS_E_INVALID, "",
                           "--enable-log-rotation needs exactly one file");
    }
    o->rotates = true;
    o->size_bytes = fstat(o->files[0].fd, &st) == 0 ? (uint64_t)st.st_size : 0;
    return log_rotation_parse(c->log_rotation_json, &o->rotation, ret_error);
}

int log_output_open(struct config *c, struct log_output **ret_output, struct kvs_error *ret_error)
{
    const char *rest = c->log_outputs;
    struct log_output *o;
    struct kvs_view name;
    int err = 0;

    *ret_output = NULL;
    if (strcmp(c->log_outputs, "default") == 0 && !c->log_rotation) {
        return 0;
    }
    o = kvs_calloc(1, sizeof *o);
    if (o == NULL) {
        return KVS_E_NOMEM;
    }
    o->is_trial = c->check_files;
    while (err == 0 && view_next_item(&rest, &name)) {
        err = output_add(o, name, ret_error);
    }
    if (err == 0) {
        err = output_set_up_rotation(o, c, ret_error);
    }
    if (err != 0) {
        log_output_close(o);
        return err;
    }
    c->node.log_fn = output_write;
    c->node.log_ctx = o;
    *ret_output = o;
    return 0;
}

void log_output_close(struct log_output *o)
{
    if (o == NULL) {
        return;
    }
    if (o->has_tidier) {
        (void)pthread_join(o->tidier, NULL);
    }
    for (size_t i = 0; i < o->n_files; i++) {
        if (o->files[i].is_ours && !o->is_trial) {
            (void)close(o->files[i].fd);
        }
    }
    kvs_free(o);
}
