/* /logs/: files and directories of the node's /var/log. Symbolic links are followed only if they
 * end inside it, since pods with a hostPath volume can create them. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/listing.h"
#include "kube/object/rest/query.h"
#include "kube/node/kubelet/driver/server/serve.h"
#include "kube/node/kubelet/driver/volumes/subpath.h"
#include "kube/object/text/percent.h"

#define TOP   "/var/log"
#define ROUTE "/logs"

enum { PIECE_BYTES = 64 * 1024, SNIFF_BYTES = 512 };

static void reply_errno(struct rpc_call *call, int error)
{
    if (error == EACCES || error == EPERM) {
        serve_text(call, 403, "403 Forbidden\n");
    } else if (error == ENOENT || error == ENOTDIR || error == ELOOP || error == EXDEV ||
               error == ENAMETOOLONG) {
        serve_text(call, 404, "404 page not found\n");
    } else {
        serve_text(call, 500, "%s\n", strerror(error));
    }
}

/* --- files ------------------------------------------------------------------------------------ */

/* In the call's arena. */
struct download {
    int fd;     /* -1 after the end */
    off_t left; /* of the initial size, so that a growing file ends */
};

static void download_close(struct rpc_call *call, bool canceled)
{
    struct download *d = rpc_call_user(call);

    (void)canceled;
    if (d->fd >= 0) {
        (void)close(d->fd);
        d->fd = -1;
    }
}

static void download_continue(struct rpc_call *call)
{
    static uint8_t piece[PIECE_BYTES];
    struct download *d = rpc_call_user(call);

    while (d->fd >= 0 && !rpc_queue_is_full(call)) {
        ssize_t n = read(d->fd, piece, d->left < PIECE_BYTES ? (size_t)d->left : PIECE_BYTES);

        if (n == 0) {
            download_close(call, false);
            rpc_http_end(call);
            return;
        }
        if (n < 0 || rpc_http_write(call, view_make(piece, (size_t)n)) != 0) {
            download_close(call, false);
            rpc_fail(call, RPC_INTERNAL, "the file cannot be sent");
            return;
        }
        d->left -= n;
    }
}

/* `path` must be a regular file. It is never sent as HTML, whatever it contains. */
static void send_file(struct rpc_call *call, const char *path, off_t size)
{
    static const struct rpc_stream_ops ops = {.on_writable = download_continue,
                                              .on_closed = download_close};
    static const struct rpc_http_field field = {"x-content-type-options", "nosniff"};
    struct download *d = arena_alloc(rpc_call_arena(call), sizeof *d);
    const char *type = "text/plain; charset=utf-8";
    char start[SNIFF_BYTES];
    ssize_t n;

    if (d == NULL) {
        reply_errno(call, ENOMEM);
        return;
    }
    *d = (struct download){.fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC), .left = size};
    if (d->fd < 0) {
        reply_errno(call, errno);
        return;
    }
    n = pread(d->fd, start, sizeof start, 0);
    if (n > 0 && memchr(start, '\0', (size_t)n) != NULL) {
        type = "application/octet-stream";
    }
    rpc_call_set_user(call, d);
    rpc_http_begin(call, 200, type, &field, 1, &ops);
    download_continue(call);
}

/* --- directories ------------------------------------------------------------------------------ */

static void append_html(struct buf *to, const char *name)
{
    static const char special[] = "&<>\"'";
    static const char *const escaped[] = {"&amp;", "&lt;", "&gt;", "&#34;", "&#39;"};

    for (const char *at = name; *at != '\0'; at++) {
        const char *found = strchr(special, *at);

        if (found != NULL) {
            buf_append_str(to, escaped[found - special]);
        } else {
            buf_append_u8(to, (uint8_t)*at);
        }
    }
}

static void send_listing(struct rpc_call *call, const char *path)
{
    struct listing list;
    int error = listing_read(&list, path, "");
    struct buf page;

    if (error != 0) {
        listing_fini(&list);
        reply_errno(call, error);
        return;
    }
    buf_init(&page);
    buf_append_str(&page, "<!doctype html>\n"
                          "<meta name=\"viewport\" content=\"width=device-width\">\n<pre>\n");
    for (size_t i = 0; i < list.n; i++) {
        const char *slash = list.entries[i].is_directory ? "/" : "";

        buf_append_str(&page, "<a href=\"");
        percent_encode(&page, view_str(list.entries[i].name), PERCENT_UNRESERVED);
        buf_printf(&page, "%s\">", slash);
        append_html(&page, list.entries[i].name);
        buf_printf(&page, "%s</a>\n", slash);
    }
    listing_fini(&list);
    buf_append_str(&page, "</pre>\n");
    serve_body(call, 200, "text/html; charset=utf-8", &page);
}

/* The links of a listing are relative, so its address has to end with a slash. */
static void redirect_to_listing(struct rpc_call *call, const char *name)
{
    BUF(location);

    percent_encode(&location, view_str(name), PERCENT_UNRESERVED);
    buf_append_str(&location, "/");
    buf_append_u8(&location, 0);
    if (rpc_http_add_field(call, "location", (const char *)location.data) != 0) {
        reply_errno(call, ENOMEM);
    } else {
        serve_text(call, 301, "Moved Permanently\n");
    }
}

/* --- requests --------------------------------------------------------------------------------- */

/* An O_PATH descriptor of TOP + `name`, or -1 with errno. The links in /var/log/containers are
 * absolute, so they are resolved first; the kernel then checks the result, which may be outdated.
 */
static int open_inside(const char *name)
{
    char top[PATH_MAX];
    char path[PATH_MAX];
    char resolved[PATH_MAX];
    size_t len;
    int folder;
    int fd;

    if (!path_format(path, sizeof path, TOP "%s/", name) || strstr(path, "/../") != NULL) {
        errno = ENOENT;
        return -1;
    }
    for (len = strlen(path); path[len - 1] == '/'; len--) {
        path[len - 1] = '\0';
    }
    if (realpath(TOP, top) == NULL || realpath(path, resolved) == NULL) {
        return -1;
    }
    len = strlen(top);
    if (strncmp(resolved, top, len) != 0 || (resolved[len] != '/' && resolved[len] != '\0')) {
        errno = ENOENT;
        return -1;
    }
    folder = open(top, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0) {
        return -1;
    }
    fd = subpath_open_below(folder, resolved[len] == '/' ? resolved + len + 1 : ".");
    (void)close(folder);
    return fd;
}

/* `route` is the decoded path of the request. */
static void send_path(struct rpc_call *call, const char *route)
{
    const char *last = strrchr(route, '/') + 1;
    int fd = open_inside(route + strlen(ROUTE));
    char path[32];
    struct stat st;

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    if (fd < 0 || fstat(fd, &st) != 0) {
        reply_errno(call, errno);
    } else if (S_ISREG(st.st_mode)) {
        send_file(call, path, st.st_size);
    } else if (!S_ISDIR(st.st_mode)) {
        reply_errno(call, EACCES); /* a pipe or a device may block, or never end */
    } else if (last[0] != '\0') {
        redirect_to_listing(call, last);
    } else {
        send_listing(call, path);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

bool serve_log_file(struct rpc_call *call, const char *name)
{
    int fd = open_inside(name);
    char path[32];
    struct stat st;
    bool found = fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode);

    if (found) {
        (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
        send_file(call, path, st.st_size);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return found;
}

void serve_node_logs(const struct serve_request *r)
{
    struct arena *arena = rpc_call_arena(r->call);
    const char *route = NULL;
    struct kvs_view decoded;

    if (!r->kubelet->settings.node_logs) {
        serve_text(r->call, 405, "logs endpoint is disabled.\n");
        return;
    }
    if (!view_equal_str(rpc_http_method(r->call), "GET")) {
        serve_text(r->call, 405, "405: Method Not Allowed");
        return;
    }
    if (r->kubelet->settings.log_query && serve_log_query(r)) {
        return;
    }
    if (kube_percent_decode(arena, rpc_call_path(r->call), false, &decoded) == 0) {
        route = arena_strndup(arena, decoded.data, decoded.len);
    }
    if (route == NULL || strlen(route) != decoded.len) {
        serve_text(r->call, 400, "invalid URL path\n");
    } else {
        send_path(r->call, route);
    }
}
