#include "kube/node/kubelet/driver/node/logind.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/node/bus_message.h"
#include "loop/ready.h"

#define LOGIND     "org.freedesktop.login1"
#define LOGIND_AT  "/org/freedesktop/login1"
#define MANAGER    "org.freedesktop.login1.Manager"
#define BUS        "org.freedesktop.DBus"
#define CONF_DIR   "/etc/systemd/logind.conf.d"
#define DELAY_FILE CONF_DIR "/99-kubelet.conf"

enum { AGAIN_MS = 60 * 1000, PART_BYTES = 4096, UNITS_MAX = 20 };

/* The reply that is expected next. */
enum step {
    STEP_AUTH,
    STEP_DESCRIPTORS,
    STEP_HELLO,
    STEP_MATCH,
    STEP_DELAY,
    STEP_RELOAD,
    STEP_NEW_DELAY,
    STEP_LOCK,
    STEP_WATCH,
};

struct logind {
    struct logind_options options;
    struct loop_ready *ready; /* the connection; NULL: none */
    struct loop_timer again;
    struct buf in;
    uint8_t step; /* enum step */
    uint32_t serial;
    int received; /* the last received descriptor, or -1 */
    int lock;     /* -1: not held */
    bool complained;
};

/* The call that starts each step. */
static const struct bus_call calls[] = {
    [STEP_HELLO] = {BUS, "/org/freedesktop/DBus", BUS, "Hello", {NULL}, 0, false},
    [STEP_MATCH] = {BUS,
                    "/org/freedesktop/DBus",
                    BUS,
                    "AddMatch",
                    {"type='signal',interface='" MANAGER
                     "',member='PrepareForShutdown',path='" LOGIND_AT "'"},
                    0,
                    false},
    [STEP_DELAY] = {LOGIND,
                    LOGIND_AT,
                    "org.freedesktop.DBus.Properties",
                    "Get",
                    {MANAGER, "InhibitDelayMaxUSec"},
                    0,
                    false},
    [STEP_RELOAD] = {"org.freedesktop.systemd1",
                     "/org/freedesktop/systemd1",
                     "org.freedesktop.systemd1.Manager",
                     "KillUnit",
                     {"systemd-logind.service", "all"},
                     1, /* SIGHUP */
                     true},
    [STEP_NEW_DELAY] = {LOGIND,
                        LOGIND_AT,
                        "org.freedesktop.DBus.Properties",
                        "Get",
                        {MANAGER, "InhibitDelayMaxUSec"},
                        0,
                        false},
    [STEP_LOCK] = {LOGIND,
                   LOGIND_AT,
                   MANAGER,
                   "Inhibit",
                   {"shutdown", "kubelet", "Kubelet needs time to handle node shutdown", "delay"},
                   0,
                   false},
};

/* --- the connection --------------------------------------------------------------------------- */

static void drop(int *fd)
{
    if (*fd >= 0) {
        (void)close(*fd);
    }
    *fd = -1;
}

/* Keeps the lock: during a shutdown the bus may stop first. */
static void disconnect(struct logind *l)
{
    loop_ready_close(l->ready);
    l->ready = NULL;
    buf_clear(&l->in);
    drop(&l->received);
}

static void fail(struct logind *l, const char *why)
{
    if (!l->complained) {
        log_warn(l->options.log, "graceful node shutdown is unavailable", LOG_STR("why", why));
    }
    l->complained = true;
    disconnect(l);
    loop_timer_start(&l->again, AGAIN_MS);
}

/* Messages are short, so a partial write means that the bus is not reading. */
static void send_text(struct logind *l, const void *data, size_t len)
{
    if (send(loop_ready_fd(l->ready), data, len, MSG_NOSIGNAL) != (ssize_t)len) {
        fail(l, "cannot write to D-Bus");
    }
}

static void call(struct logind *l, enum step step)
{
    BUF(message);

    l->step = (uint8_t)step;
    bus_write_call(&calls[step], ++l->serial, &message);
    send_text(l, message.data, message.len);
}

/* --- the maximum delay ------------------------------------------------------------------------ */

/* Writes the same file as upstream's kubelet. False after an error, which `why` describes. */
static bool write_delay(const struct logind *l, char why[256])
{
    char text[96];
    FILE *file;
    bool ok;

    (void)snprintf(text, sizeof text, "# Kubelet logind override\n[Login]\nInhibitDelayMaxSec=%u\n",
                   (l->options.delay_ms + 999) / 1000);
    (void)mkdir(CONF_DIR, 0755); /* fopen reports any error */
    file = fopen(DELAY_FILE, "we");
    ok = file != NULL && fputs(text, file) >= 0;
    if (file != NULL) {
        ok = fclose(file) == 0 && ok;
    }
    if (!ok) {
        (void)snprintf(why, 256, DELAY_FILE ": %s", strerror(errno));
    }
    return ok;
}

static void take_delay(struct logind *l, const struct bus_message *m)
{
    uint64_t delay_us = 0;
    char why[256];

    if (!bus_get_u64(m, &delay_us)) {
        fail(l, "cannot read InhibitDelayMaxUSec from logind");
    } else if (delay_us / 1000 >= l->options.delay_ms) {
        call(l, STEP_LOCK);
    } else if (l->step == STEP_NEW_DELAY) {
        (void)snprintf(why, sizeof why,
                       "logind waits for %" PRIu64 " s only: InhibitDelayMaxSec is overridden "
                       "somewhere in /etc/systemd",
                       delay_us / 1000000);
        fail(l, why);
    } else if (write_delay(l, why)) {
        call(l, STEP_RELOAD);
    } else {
        fail(l, why);
    }
}

/* --- input ------------------------------------------------------------------------------------ */

static void take_answer(struct logind *l, const struct bus_message *m)
{
    char why[256];

    if (m->type == BUS_ERROR) {
        struct kvs_view text = bus_get_text(m);

        (void)snprintf(why, sizeof why, "%s: %.*s", calls[l->step].member,
                       (int)(text.len < 200 ? text.len : 200), (const char *)text.data);
        fail(l, why);
        return;
    }
    if (l->step == STEP_DELAY || l->step == STEP_NEW_DELAY) {
        take_delay(l, m);
    } else if (l->step == STEP_LOCK && l->received < 0) {
        fail(l, "logind returned no inhibitor lock");
    } else if (l->step == STEP_LOCK) {
        drop(&l->lock);
        l->lock = l->received;
        l->received = -1;
        l->step = STEP_WATCH;
        l->complained = false;
        log_info(l->options.log, "graceful node shutdown is enabled");
    } else {
        call(l, l->step + 1);
    }
}

static void take_message(struct logind *l, const struct bus_message *m)
{
    bool goes_down;

    if (m->type == BUS_SIGNAL && view_equal_str(m->member, "PrepareForShutdown") &&
        bus_get_bool(m, &goes_down)) {
        if (!goes_down && l->step == STEP_WATCH && l->lock < 0) {
            call(l, STEP_LOCK); /* canceled: take the lock for the next shutdown */
        }
        l->options.told(l->options.ctx, goes_down);
    } else if ((m->type == BUS_RETURN || m->type == BUS_ERROR) && m->answers == l->serial &&
               l->step != STEP_WATCH) {
        take_answer(l, m);
    }
}

/* Handles a line of the authentication handshake. */
static void take_line(struct logind *l, const char *line, size_t len)
{
    static const char begin[] = "BEGIN\r\n";
    static const char descriptors[] = "NEGOTIATE_UNIX_FD\r\n";

    if (l->step == STEP_AUTH && len > 3 && memcmp(line, "OK ", 3) == 0) {
        l->step = STEP_DESCRIPTORS;
        send_text(l, descriptors, sizeof descriptors - 1);
    } else if (l->step == STEP_DESCRIPTORS && len >= 13 && memcmp(line, "AGREE_UNIX_FD", 13) == 0) {
        send_text(l, begin, sizeof begin - 1);
        if (l->ready != NULL) {
            call(l, STEP_HELLO);
        }
    } else {
        fail(l, "D-Bus authentication failed");
    }
}

/* Handles one line or message. False if none is complete, or the connection has failed. */
static bool take_piece(struct logind *l)
{
    struct bus_message m;
    int len;

    if (l->step < STEP_HELLO) {
        const char *end = memchr(l->in.data, '\n', l->in.len);

        if (end == NULL) {
            return false;
        }
        len = (int)(end + 1 - (const char *)l->in.data);
        take_line(l, (const char *)l->in.data, (size_t)len);
    } else {
        len = bus_read(buf_view(&l->in), &m);
        if (len == 0) {
            return false;
        }
        if (len < 0) {
            fail(l, "malformed D-Bus message");
        } else {
            take_message(l, &m);
        }
    }
    if (l->ready != NULL) {
        buf_consume(&l->in, (size_t)len);
    }
    return l->ready != NULL;
}

/* Also receives a descriptor. The only one expected is the lock. */
static ssize_t receive(struct logind *l, char *part)
{
    union {
        char bytes[CMSG_SPACE(sizeof(int))];
        struct cmsghdr align;
    } control;
    struct iovec into = {.iov_base = part, .iov_len = PART_BYTES};
    struct msghdr message = {.msg_iov = &into,
                             .msg_iovlen = 1,
                             .msg_control = control.bytes,
                             .msg_controllen = sizeof control.bytes};
    ssize_t n = recvmsg(loop_ready_fd(l->ready), &message, MSG_CMSG_CLOEXEC | MSG_DONTWAIT);
    struct cmsghdr *c = n > 0 ? CMSG_FIRSTHDR(&message) : NULL;

    if (c != NULL && c->cmsg_level == SOL_SOCKET && c->cmsg_type == SCM_RIGHTS &&
        c->cmsg_len == CMSG_LEN(sizeof(int))) {
        drop(&l->received);
        memcpy(&l->received, CMSG_DATA(c), sizeof(int));
    }
    return n;
}

static void readable(void *ctx)
{
    struct logind *l = ctx;
    char part[PART_BYTES];
    ssize_t n = receive(l, part);

    if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (n <= 0) {
        fail(l, "D-Bus closed the connection");
        return;
    }
    buf_append(&l->in, part, (size_t)n);
    while (l->in.len > 0 && take_piece(l)) {
    }
}

/* --- connecting ------------------------------------------------------------------------------- */

static const char *bus_path(void)
{
    const char *address = getenv("DBUS_SYSTEM_BUS_ADDRESS");
    static const char unix_path[] = "unix:path=";

    return address != NULL && strncmp(address, unix_path, sizeof unix_path - 1) == 0
               ? address + sizeof unix_path - 1
               : "/run/dbus/system_bus_socket";
}

static int reach(struct logind *l, char why[256])
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0 ||
        !path_format(address.sun_path, sizeof address.sun_path, "%.*s",
                     (int)strcspn(bus_path(), ",;"), bus_path()) ||
        connect(fd, (struct sockaddr *)&address, sizeof address) != 0) {
        (void)snprintf(why, 256, "%s: %s; does this machine run systemd?", bus_path(),
                       strerror(errno));
        drop(&fd);
        return KVS_E_IO;
    }
    return loop_ready_new(l->options.loop, fd, readable, l, &l->ready);
}

static void begin(struct loop_timer *t)
{
    struct logind *l = container_of(t, struct logind, again);
    char why[256] = "out of memory";
    char auth[2 * UNITS_MAX + 20];
    char user[UNITS_MAX];
    int len;

    if (reach(l, why) != 0) {
        fail(l, why);
        return;
    }
    l->step = STEP_AUTH;
    l->serial = 0;
    (void)snprintf(user, sizeof user, "%u", geteuid());
    len = snprintf(auth, sizeof auth, "%cAUTH EXTERNAL ", '\0');
    for (const char *at = user; *at != '\0'; at++) {
        len += snprintf(auth + len, sizeof auth - (size_t)len, "%02x", (unsigned)*at);
    }
    len += snprintf(auth + len, sizeof auth - (size_t)len, "\r\n");
    send_text(l, auth, (size_t)len);
}

struct logind *logind_open(const struct logind_options *options)
{
    struct logind *l = kvs_calloc(1, sizeof *l);

    l->options = *options;
    l->received = -1;
    l->lock = -1;
    buf_init(&l->in);
    loop_timer_init(options->loop, &l->again, begin);
    loop_timer_start(&l->again, 1);
    return l;
}

void logind_release(struct logind *l)
{
    drop(&l->lock);
}

void logind_close(struct logind *l)
{
    if (l != NULL) {
        loop_timer_stop(&l->again);
        disconnect(l);
        drop(&l->lock);
        buf_fini(&l->in);
        kvs_free(l);
    }
}
