/* A worker reads the pieces, one at a time, so that a slow disk holds up neither the loop nor the
 * other workers. */
#include "kube/api/api_downloads.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/api/relay/params.h"

#define ROUTE "/keelson/downloads/"

enum { NAME_LEN = 64, PIECE_MAX = 512 << 10 };

/* It lives in the call's arena. The server does not close before the call is complete. */
struct download {
    struct list node; /* in kube_api.downloads, while it waits */
    struct loop_work work;
    struct api_call *call;
    const char *folder;
    struct kvs_view name;
    int64_t offset;
    int64_t size;
    int reason; /* an errno value; ERANGE if the offset is beyond the end */
    struct buf json;
};

/* --- on the worker ---------------------------------------------------------------------------- */

static int read_piece(int fd, int64_t offset, uint8_t *to, size_t len)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = pread(fd, to + done, len - done, offset + (int64_t)done);

        if (n == 0) {
            return ENODATA; /* the file has shrunk meanwhile */
        }
        if (n < 0 && errno != EINTR) {
            return errno;
        }
        done += n < 0 ? 0 : (size_t)n;
    }
    return 0;
}

static int encode_piece(struct download *d, struct kvs_view piece)
{
    buf_printf(&d->json, "{\"size\":%" PRId64 ",\"data\":\"", d->size);
    char *text = (char *)buf_reserve(&d->json, base64_size(piece.len) + sizeof "\"}\n");

    if (text != NULL) {
        base64_encode(text, piece);
        d->json.len += base64_size(piece.len);
    }
    buf_append_str(&d->json, "\"}\n");
    return d->json.failed ? ENOMEM : 0;
}

static int read_open_file(struct download *d, int fd)
{
    struct stat info;
    BUF(piece);

    if (fstat(fd, &info) != 0) {
        return errno;
    }
    if (!S_ISREG(info.st_mode)) {
        return ENOENT;
    }
    d->size = info.st_size;
    if (d->offset > d->size) {
        return ERANGE;
    }
    size_t len = d->size - d->offset < PIECE_MAX ? (size_t)(d->size - d->offset) : PIECE_MAX;
    uint8_t *bytes = buf_reserve(&piece, len + 1);
    int reason = bytes == NULL ? ENOMEM : read_piece(fd, d->offset, bytes, len);

    return reason != 0 ? reason : encode_piece(d, view_make(bytes, len));
}

/* Opening a FIFO or a device has effects, so the type is checked first. The flags and the second
 * check are for an entry that is replaced in between. */
static int read_file(struct download *d)
{
    char path[PATH_MAX];
    struct stat info;

    if (!path_format(path, sizeof path, "%s/%.*s", d->folder, PRINT_VIEW(d->name)) ||
        lstat(path, &info) != 0) {
        return errno;
    }
    if (!S_ISREG(info.st_mode)) {
        return ENOENT;
    }
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

    if (fd < 0) {
        return errno == ELOOP || errno == ENXIO ? ENOENT : errno;
    }
    int reason = read_open_file(d, fd);

    (void)close(fd);
    return reason;
}

static void download_run(struct loop_work *w)
{
    struct download *d = container_of(w, struct download, work);

    d->reason = read_file(d);
}

/* --- on the loop ------------------------------------------------------------------------------ */

static void reply(struct download *d)
{
    struct buf json = d->json; /* the reply frees `d` */
    struct kube_status status;

    if (d->reason == 0) {
        api_reply_plain(d->call, 200, &json);
        return;
    }
    buf_fini(&json);
    kube_status_init(&status);
    if (d->reason == ENOENT || d->reason == ENOTDIR) {
        kube_status_plain(&status, 404, view_str("there is no such download"));
    } else if (d->reason == ERANGE) {
        kube_status_bad_request(&status,
                                "invalid offset %" PRId64 ": the file has %" PRId64 " bytes",
                                d->offset, d->size);
    } else {
        kube_status_internal(&status, "cannot read the download: %s", strerror(d->reason));
    }
    api_reply_status(d->call, &status);
    kube_status_fini(&status);
}

/* A call that ends can let another one in, so the queue is read again after each. */
static void read_next(struct kube_api *api)
{
    while (!api->reads_download && !list_empty(&api->downloads)) {
        struct download *d = container_of(api->downloads.next, struct download, node);

        list_remove(&d->node);
        if (rpc_call_is_canceled(d->call->call)) {
            api_drop(d->call);
        } else if (loop_work_submit(api->loop, &d->work) != 0) {
            api_fail(d->call);
        } else {
            api->reads_download = true;
        }
    }
}

static void download_done(struct loop_work *w)
{
    struct download *d = container_of(w, struct download, work);
    struct kube_api *api = d->call->api;

    api->reads_download = false;
    read_next(api);
    reply(d);
}

static bool is_name(struct kvs_view name)
{
    const char *text = name.data;

    for (size_t i = 0; i < name.len; i++) {
        if ((text[i] < '0' || text[i] > '9') && (text[i] < 'a' || text[i] > 'f')) {
            return false;
        }
    }
    return name.len == NAME_LEN;
}

static bool read_offset(struct kvs_view query, int64_t *ret_offset)
{
    struct kvs_view name;
    struct kvs_view raw;

    *ret_offset = 0;
    while (relay_params_next(&query, &name, &raw)) {
        if (view_equal_str(name, "offset")) {
            return relay_params_number(raw, ret_offset) && *ret_offset >= 0;
        }
    }
    return true;
}

static void start(struct api_call *c, struct kvs_view name, int64_t offset)
{
    struct download *d = arena_alloc(c->arena, sizeof *d);

    if (d == NULL) {
        api_fail(c);
        return;
    }
    *d = (struct download){.work = {download_run, download_done},
                           .call = c,
                           .folder = c->api->download_dir,
                           .name = name,
                           .offset = offset};
    list_init(&d->node);
    list_push_back(&c->api->downloads, &d->node);
    read_next(c->api);
}

bool api_download(struct api_call *c)
{
    struct kvs_view path = rpc_call_path(c->call);
    struct kube_status status;
    int64_t offset;

    if (!view_starts_with(path, ROUTE)) {
        return false;
    }
    struct kvs_view name = view_skip(path, strlen(ROUTE));

    kube_status_init(&status);
    if (c->api->download_dir == NULL) {
        kube_status_plain(&status, 404, view_str("this API server has no directory of downloads"));
        api_reply_status(c, &status);
    } else if (!is_name(name)) {
        kube_status_plain(&status, 404,
                          view_str("a download's name is 64 lowercase hexadecimal characters"));
        api_reply_status(c, &status);
    } else if (api_refuse_method(c)) {
        /* The call is complete. */
    } else if (!read_offset(rpc_http_query(c->call), &offset)) {
        kube_status_bad_request(&status,
                                "invalid offset: expected a number from 0 to the file's size");
        api_reply_status(c, &status);
    } else {
        start(c, name, offset);
    }
    kube_status_fini(&status);
    return true;
}
