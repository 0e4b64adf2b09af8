/* Serves a container's log from the runtime's files. With follow, the file is polled several times
 * a second until the container exits. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/pod/log_lines.h"
#include "kube/node/kubelet/driver/server/serve.h"

enum { PIECE_BYTES = 64 * 1024, FOLLOW_MS = 100, QUIET_MS = 1000 };

struct reader {
    struct kubelet *kubelet;
    struct rpc_call *call;
    struct kubelet_log_lines lines;
    struct loop_timer timer;
    int fd;
    bool follows;
    bool rotated;     /* the open file was renamed, and a new one exists */
    uint64_t read_ms; /* time of the last read that returned data */
    bool ended;
    char path[PATH_BYTES];
    char namespace[256];
    char pod[256];
    char uid[64];
    char id[256]; /* of the container */
};

/* --- choosing the attempt --------------------------------------------------------------------- */

/* The container by its name; NULL if the pod has none. */
static const struct kubelet_container *find_container(const struct pod *p, const char *name)
{
    for (size_t i = 0; i < p->worker->n_containers; i++) {
        if (strcmp(p->worker->containers[i].name, name) == 0) {
            return &p->worker->containers[i];
        }
    }
    return NULL;
}

/* Returns 0 for the current run and 1 for the previous. -1 if there is none; `why` then has
 * Kubernetes' message. */
static int
choose_run(const struct kubelet_container *c, const char *pod, bool previous, char why[512])
{
    const char *reason = c->waiting != NULL ? c->waiting : "ContainerCreating";

    if (previous) {
        if (c->has_last && c->last.id != NULL) {
            return 1;
        }
        (void)snprintf(why, 512, "previous terminated container \"%s\" in pod \"%s\" not found",
                       c->name, pod);
        return -1;
    }
    if (c->state != KUBELET_WAITING) {
        return 0;
    }
    if (c->has_last) {
        return 1;
    }
    if (strcmp(reason, "ErrImagePull") == 0) {
        reason = "image can't be pulled";
    } else if (strcmp(reason, "ImagePullBackOff") == 0) {
        reason = "trying and failing to pull image";
    }
    (void)snprintf(why, 512, "container \"%s\" in pod \"%s\" is waiting to start: %s", c->name, pod,
                   reason);
    return -1;
}

/* `restarts` is the number of the last attempt that was created, even if it has not started. */
static unsigned attempt_of(const struct kubelet_container *c, int run)
{
    bool made = c->state != KUBELET_WAITING || c->run.id != NULL;

    return run == 0 || !made ? c->restarts : c->restarts - 1;
}

/* --- reading ---------------------------------------------------------------------------------- */

static void reader_free(struct reader *r)
{
    loop_timer_stop(&r->timer);
    kubelet_log_lines_fini(&r->lines);
    if (r->fd >= 0) {
        (void)close(r->fd);
    }
    kvs_free(r);
}

static bool container_runs(const struct reader *r)
{
    const struct pod *p = pods_find(r->kubelet, r->namespace, r->pod, r->uid);

    for (size_t i = 0; p != NULL && i < p->worker->n_containers; i++) {
        const struct kubelet_container *c = &p->worker->containers[i];

        if (c->run.id != NULL && strcmp(c->run.id, r->id) == 0) {
            return c->state == KUBELET_RUNNING;
        }
    }
    return false;
}

/* Call at the end of a file. True if the next file was opened. After a rotation the runtime may
 * still write to the old file, so that must be idle for a while first. */
static bool reader_moves_on(struct reader *r)
{
    struct stat open_file;
    struct stat named;
    int fd;

    r->rotated = r->follows && fstat(r->fd, &open_file) == 0 && stat(r->path, &named) == 0 &&
                 open_file.st_ino != named.st_ino;
    if (!r->rotated || loop_now_ms(r->kubelet->loop) - r->read_ms < QUIET_MS) {
        return false;
    }
    fd = open(r->path, O_RDONLY | O_CLOEXEC);
    r->rotated = false;
    if (fd < 0) {
        return false;
    }
    (void)close(r->fd);
    r->fd = fd;
    return true;
}

/* Sends lines until the queue is full; on_writable resumes. */
static void reader_go_on(struct reader *r)
{
    static uint8_t piece[PIECE_BYTES];
    bool runs = r->follows && container_runs(r); /* before reading, so no output is lost */
    bool more = true;
    ssize_t n = 1;

    if (r->ended) {
        return;
    }
    while (more && n > 0 && !rpc_queue_is_full(r->call)) {
        BUF(out);

        n = read(r->fd, piece, sizeof piece);
        if (n > 0) {
            r->read_ms = loop_now_ms(r->kubelet->loop);
        } else if (reader_moves_on(r)) {
            n = 1;
            continue;
        }
        more = n <= 0 || kubelet_log_lines_feed(&r->lines, view_make(piece, (size_t)n), &out);
        if (out.len > 0 && rpc_http_write(r->call, buf_view(&out)) != 0) {
            more = false;
        }
    }
    if (!more || (n <= 0 && !runs && !r->rotated)) {
        r->ended = true;
        rpc_http_end(r->call); /* on_closed frees */
    } else if (n <= 0) {
        loop_timer_start(&r->timer, FOLLOW_MS);
    }
}

static void reader_due(struct loop_timer *t)
{
    reader_go_on(container_of(t, struct reader, timer));
}

static void reader_on_writable(struct rpc_call *call)
{
    reader_go_on(rpc_call_user(call));
}

static void reader_on_closed(struct rpc_call *call, bool canceled)
{
    (void)canceled;
    reader_free(rpc_call_user(call));
}

static const struct rpc_stream_ops reader_ops = {.on_writable = reader_on_writable,
                                                 .on_closed = reader_on_closed};

/* Seeks to the start of the last `lines` lines. */
static void reader_seek(struct reader *r, int64_t lines)
{
    static uint8_t piece[PIECE_BYTES];
    off_t end = lseek(r->fd, 0, SEEK_END);
    off_t at = end;
    int64_t from = -1;

    while (lines > 0 && from < 0 && at > 0) {
        size_t len = at < PIECE_BYTES ? (size_t)at : PIECE_BYTES;
        bool is_last = at == end;

        at -= (off_t)len;
        if (pread(r->fd, piece, len, at) != (ssize_t)len) {
            break;
        }
        from = kubelet_log_lines_from_end(view_make(piece, len), is_last, &lines);
    }
    (void)lseek(r->fd, at + (from > 0 ? from : 0), SEEK_SET);
}

/* --- requests --------------------------------------------------------------------------------- */

static bool is_on(const char *value)
{
    return value != NULL && strcmp(value, "0") != 0 && strcmp(value, "false") != 0;
}

/* False if the option is present and is not a non-negative integer. */
static bool option_number(const struct serve_request *r, const char *name, int64_t *ret_number)
{
    const char *text = serve_option(r, name);
    char *end;

    if (text == NULL) {
        return true;
    }
    errno = 0;
    *ret_number = strtoll(text, &end, 10);
    return errno == 0 && end != text && *end == '\0' && *ret_number >= 0;
}

/* Parses the query. False if it is invalid. */
static bool
reader_configure(struct reader *r, const struct serve_request *request, int64_t *ret_lines)
{
    const char *time = serve_option(request, "sinceTime");
    int64_t since_s = -1;
    bool ok;

    r->follows = is_on(serve_option(request, "follow"));
    r->lines.timestamps = is_on(serve_option(request, "timestamps"));
    r->lines.left_bytes = -1;
    ok = option_number(request, "tailLines", ret_lines) &&
         option_number(request, "limitBytes", &r->lines.left_bytes) &&
         option_number(request, "sinceSeconds", &since_s) &&
         (time == NULL || kube_time_parse(view_str(time), &r->lines.since, NULL) == 0);
    if (ok && since_s >= 0) {
        r->lines.since.seconds = kubelet_now_ms(r->kubelet) / 1000 - since_s;
    }
    return ok;
}

static bool
reader_open(struct reader *r, const struct pod *p, const char *container, unsigned attempt)
{
    rotation_path(p, container, attempt, r->path);
    r->lines.plain = p->process != NULL;
    (void)snprintf(r->namespace, sizeof r->namespace, "%s", p->worker->namespace);
    (void)snprintf(r->pod, sizeof r->pod, "%s", p->worker->name);
    (void)snprintf(r->uid, sizeof r->uid, "%s", p->worker->uid);
    r->fd = open(r->path, O_RDONLY | O_CLOEXEC);
    return r->fd >= 0;
}

static void serve_run(const struct serve_request *request,
                      const struct pod *p,
                      const struct kubelet_container *c,
                      int run)
{
    struct reader *r = kvs_calloc(1, sizeof *r);
    int64_t lines = -1;

    r->kubelet = request->kubelet;
    r->call = request->call;
    r->fd = -1;
    loop_timer_init(r->kubelet->loop, &r->timer, reader_due);
    (void)snprintf(r->id, sizeof r->id, "%s", cri_text(run == 0 ? c->run.id : c->last.id));
    if (!reader_configure(r, request, &lines)) {
        serve_text(request->call, 422, "{\"message\": \"Invalid request.\"}");
        reader_free(r);
    } else if (!reader_open(r, p, c->name, attempt_of(c, run))) {
        serve_text(request->call, 400, "failed to open log file \"%s\": %s", r->path,
                   strerror(errno));
        reader_free(r);
    } else {
        if (lines >= 0) {
            reader_seek(r, lines);
        }
        rpc_call_set_user(r->call, r);
        rpc_http_begin(r->call, 200, "text/plain", NULL, 0, &reader_ops);
        reader_go_on(r);
    }
}

void serve_logs(const struct serve_request *r)
{
    const char *pod = r->parts[2];
    const struct pod *p = pods_find(r->kubelet, r->parts[1], pod, NULL);
    const struct kubelet_container *c = p != NULL ? find_container(p, r->parts[3]) : NULL;
    char why[512];
    int run;

    if (p == NULL) {
        serve_text(r->call, 404, "pod \"%s\" does not exist", pod);
        return;
    }
    if (c == NULL) {
        serve_text(r->call, 404, "container \"%s\" not found in pod \"%s\"", r->parts[3], pod);
        return;
    }
    run = choose_run(c, pod, is_on(serve_option(r, "previous")), why);
    if (run < 0) {
        serve_text(r->call, 400, "%s", why);
        return;
    }
    serve_run(r, p, c, run);
}
