#include "streams.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/file.h"
#include "base/view.h"
#include "files.h"
#include "link.h"

#define LOGGER_SCHEME "binary://"
#define FILE_SCHEME   "file://"

/* --- the end ---------------------------------------------------------------------------------- */

static void close_console(struct streams *s)
{
    if (s->console >= 0) {
        (void)unlink(s->console_path);
        files_close(&s->console);
    }
}

static void close_all(struct streams *s)
{
    for (int i = 0; i < STREAM_COUNT; i++) {
        files_close(&s->theirs[i]);
        files_close(&s->ours[i]);
        copy_stop(&s->copies[i]);
    }
    files_close(&s->own_writer);
    close_console(s);
}

static void stop_waiting(struct timer *t)
{
    struct streams *s = container_of(t, struct streams, patience);
    void (*drained)(struct streams * s) = s->drained;

    close_all(s);
    if (child_runs(&s->logger.child)) {
        logger_stop(&s->logger);
        return;
    }
    s->drained = NULL;
    drained(s);
}

static void check_drained(struct streams *s)
{
    if (s->drained != NULL && !copy_runs(&s->copies[STREAM_OUT]) &&
        !copy_runs(&s->copies[STREAM_ERRORS])) {
        timer_start(&s->patience, 0, stop_waiting);
    }
}

void streams_drain(struct streams *s, uint64_t patience_ms, void (*drained)(struct streams *s))
{
    s->drained = drained;
    s->copies[STREAM_OUT].is_hurried = s->copies[STREAM_ERRORS].is_hurried = true;
    timer_start(&s->patience, patience_ms, stop_waiting);
    check_drained(s);
}

/* At the end of its input a terminal is closed, which sends SIGHUP to the process. */
static void copy_ended(struct copy *c)
{
    struct streams *s = c->owner;

    if (s->has_terminal && c == &s->copies[STREAM_IN]) {
        s->copies[STREAM_OUT].is_hurried = true;
        copy_finish(&s->copies[STREAM_OUT]);
    }
    check_drained(s);
}

static void logger_ended(struct logger *l)
{
    check_drained(container_of(l, struct streams, logger));
}

void streams_see_exit(struct streams *s)
{
    for (int i = STREAM_OUT; i < STREAM_COUNT; i++) {
        s->at_exit[i] = copy_produced(&s->copies[i]);
    }
    if (s->has_terminal) {
        copy_finish(&s->copies[STREAM_OUT]);
    }
}

/* A terminal does not tell all that it holds, so its copy has to end. */
uint64_t streams_undelivered(const struct streams *s)
{
    uint64_t n = 0;

    for (int i = STREAM_OUT; i < STREAM_COUNT; i++) {
        const struct copy *c = &s->copies[i];
        uint64_t due = s->has_terminal ? copy_produced(c) + copy_runs(c) : s->at_exit[i];
        uint64_t done = s->is_fifo[i] && due > 0 ? copy_delivered(c, s->paths[i]) : due;

        n += due > done ? due - done : 0;
    }
    return n;
}

void streams_fini(struct streams *s)
{
    kvs_assert(!child_runs(&s->logger.child) && s->drained == NULL);
    close_all(s);
    for (int i = 0; i < STREAM_COUNT; i++) {
        kvs_free(s->paths[i]);
    }
    kvs_free(s->console_path);
}

/* --- before the process ----------------------------------------------------------------------- */

void streams_init(struct streams *s, const struct kvs_view paths[STREAM_COUNT], bool has_terminal)
{
    *s = (struct streams){.has_terminal = has_terminal,
                          .own_writer = -1,
                          .console = -1,
                          .logger.ended = logger_ended};
    for (int i = 0; i < STREAM_COUNT; i++) {
        s->paths[i] = wire_text(paths[i]);
        s->theirs[i] = s->ours[i] = -1;
        copy_init(&s->copies[i], copy_ended, s);
    }
}

/* The owner of a pipe can open it again as /dev/stdout. */
static bool make_pipe(struct streams *s, int stream, const struct runc *options)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0) {
        return false;
    }
    s->theirs[stream] = ends[stream != STREAM_IN];
    s->ours[stream] = ends[stream == STREAM_IN];
    return fcntl(s->ours[stream], F_SETFL, O_NONBLOCK) == 0 &&
           fchown(s->theirs[stream], options->io_uid, options->io_gid) == 0;
}

bool streams_prepare(struct streams *s, const struct runc *options, const char *console_path)
{
    for (int i = 0; i < STREAM_COUNT; i++) {
        if (s->has_terminal || s->paths[i][0] == '\0') {
            s->theirs[i] = open("/dev/null", O_RDWR | O_CLOEXEC);
        } else if (!make_pipe(s, i, options)) {
            return false;
        }
        if (s->theirs[i] < 0) {
            return false;
        }
    }
    if (s->has_terminal) {
        s->console_path = kvs_strdup(console_path);
        (void)unlink(console_path);
        s->console = link_listen(console_path);
    }
    return !s->has_terminal || s->console >= 0;
}

/* --- after its start -------------------------------------------------------------------------- */

/* There is room for exactly one descriptor, and the kernel closes any further ones. */
static int receive_descriptor(int socket)
{
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
    char name[PATH_MAX];
    struct iovec data = {name, sizeof name};
    struct msghdr message = {.msg_iov = &data,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = CMSG_LEN(sizeof(int))};
    const struct cmsghdr *head;
    int fd = -1;

    if (recvmsg(socket, &message, MSG_CMSG_CLOEXEC | MSG_DONTWAIT) >= 0 &&
        (head = CMSG_FIRSTHDR(&message)) != NULL && head->cmsg_level == SOL_SOCKET &&
        head->cmsg_type == SCM_RIGHTS && head->cmsg_len == CMSG_LEN(sizeof fd)) {
        memcpy(&fd, CMSG_DATA(head), sizeof fd);
    }
    return fd;
}

/* The terminal was opened inside the container, so it is checked to be one. */
static bool receive_terminal(struct streams *s)
{
    int connection = accept4(s->console, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    int master = connection >= 0 ? receive_descriptor(connection) : -1;
    unsigned number;

    files_close(&connection);
    close_console(s);
    s->ours[STREAM_OUT] = master;
    if (master < 0 || ioctl(master, TIOCGPTN, &number) != 0 ||
        fcntl(master, F_SETFL, O_NONBLOCK) != 0) {
        errno = ENOTTY;
        return false;
    }
    if (s->paths[STREAM_IN][0] != '\0') {
        s->ours[STREAM_IN] = fcntl(master, F_DUPFD_CLOEXEC, 0);
        return s->ours[STREAM_IN] >= 0;
    }
    return true;
}

static int take(int *fd)
{
    int taken = *fd;

    *fd = -1;
    return taken;
}

static bool start_input(struct streams *s)
{
    int from = open(s->paths[STREAM_IN], O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct stat info;

    if (from >= 0 && fstat(from, &info) == 0 && S_ISFIFO(info.st_mode)) {
        s->own_writer = open(s->paths[STREAM_IN], O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    }
    if (from >= 0) {
        copy_start(&s->copies[STREAM_IN], from, take(&s->ours[STREAM_IN]));
    }
    return from >= 0;
}

static int open_log_file(const char *uri)
{
    BUF(path);
    char *slash;

    if (logger_words(uri, &path) == 0 || (slash = strrchr((char *)path.data, '/')) == NULL) {
        errno = EINVAL;
        return -1;
    }
    *slash = '\0';
    (void)file_make_dirs((const char *)path.data, 0755);
    *slash = '/';
    return open((const char *)path.data, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK,
                0644);
}

static bool start_output(struct streams *s, int stream)
{
    const char *path = s->paths[stream][0] != '\0' ? s->paths[stream] : "/dev/null";
    struct stat info;
    int to;

    if (stat(path, &info) == 0 && S_ISFIFO(info.st_mode)) {
        s->is_fifo[stream] = true;
        copy_start_to_fifo(&s->copies[stream], take(&s->ours[stream]), path);
        return true;
    }
    to = view_starts_with(view_str(path), FILE_SCHEME)
             ? open_log_file(path + strlen(FILE_SCHEME))
             : open(path, O_WRONLY | O_APPEND | O_CLOEXEC | O_NONBLOCK);
    if (to >= 0) {
        copy_start(&s->copies[stream], take(&s->ours[stream]), to);
    }
    return to >= 0;
}

static bool start_logger(struct streams *s, const char *namespace, const char *id)
{
    int pipes[2];

    if (!logger_start(&s->logger, s->paths[STREAM_OUT] + strlen(LOGGER_SCHEME), namespace, id,
                      pipes)) {
        return false;
    }
    for (int i = STREAM_OUT; i < STREAM_COUNT; i++) {
        if (s->ours[i] >= 0) {
            copy_start(&s->copies[i], take(&s->ours[i]), take(&pipes[i - STREAM_OUT]));
        }
        files_close(&pipes[i - STREAM_OUT]);
    }
    return true;
}

bool streams_start(struct streams *s, const char *namespace, const char *id)
{
    for (int i = 0; i < STREAM_COUNT; i++) {
        files_close(&s->theirs[i]);
    }
    if ((s->has_terminal && !receive_terminal(s)) || (s->ours[STREAM_IN] >= 0 && !start_input(s))) {
        return false;
    }
    if (view_starts_with(view_str(s->paths[STREAM_OUT]), LOGGER_SCHEME)) {
        return start_logger(s, namespace, id);
    }
    return (s->ours[STREAM_OUT] < 0 || start_output(s, STREAM_OUT)) &&
           (s->ours[STREAM_ERRORS] < 0 || start_output(s, STREAM_ERRORS));
}

void streams_close_input(struct streams *s)
{
    files_close(&s->own_writer);
}

bool streams_resize(struct streams *s, unsigned width, unsigned height)
{
    const struct winsize size = {.ws_col = (unsigned short)width, .ws_row = (unsigned short)height};
    const struct copy *output = &s->copies[STREAM_OUT];

    return !s->has_terminal || !copy_runs(output) || ioctl(output->from.fd, TIOCSWINSZ, &size) == 0;
}
