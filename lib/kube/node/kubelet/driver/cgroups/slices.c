#include "kube/node/kubelet/driver/cgroups/slices.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/error.h"
#include "base/view.h"
#include "kube/node/kubelet/node/bus_message.h"
#include "kube/node/kubelet/resources/cgroup.h"

#define SOCKET  "/run/systemd/private"
#define SYSTEMD "org.freedesktop.systemd1"

enum { PATIENCE_S = 30, PART_BYTES = 4096, PROPERTIES_MAX = 12, DEFAULT_PERIOD_US = 100000 };

struct connection {
    int fd;
    uint32_t serial;
    struct buf in;
    size_t taken;      /* length of the last message in `in` */
    char refusal[128]; /* error name of the last reply; "": none */
    struct kvs_error *error;
};

/* --- the connection --------------------------------------------------------------------------- */

static bool fail(const struct connection *c, struct kvs_view why)
{
    error_set(c->error, KVS_E_IO, "systemd (" SOCKET "): %.*s", PRINT_VIEW(why));
    return false;
}

static bool send_all(const struct connection *c, struct kvs_view bytes)
{
    return send(c->fd, bytes.data, bytes.len, MSG_NOSIGNAL) == (ssize_t)bytes.len ||
           fail(c, view_str(strerror(errno)));
}

static bool receive(struct connection *c)
{
    uint8_t *to = buf_reserve(&c->in, PART_BYTES);
    ssize_t n = -1;

    while ((n = recv(c->fd, to, PART_BYTES, 0)) < 0 && errno == EINTR) {
    }
    if (n <= 0) {
        return fail(c, view_str(n == 0 || errno == EAGAIN ? "no response" : strerror(errno)));
    }
    c->in.len += (size_t)n;
    return true;
}

/* `ret` is valid until the next message is read. */
static bool read_message(struct connection *c, struct bus_message *ret)
{
    int len;

    buf_consume(&c->in, c->taken);
    c->taken = 0;
    while ((len = bus_read(buf_view(&c->in), ret)) == 0) {
        if (!receive(c)) {
            return false;
        }
    }
    c->taken = len > 0 ? (size_t)len : 0;
    return len > 0 || fail(c, view_str("malformed message"));
}

/* Call disconnect whatever this returns. "30" is the user id 0, in hexadecimal ASCII. */
static bool connect_systemd(struct connection *c, struct kvs_error *error)
{
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = SOCKET};
    const struct timeval patience = {.tv_sec = PATIENCE_S};
    const uint8_t *end = NULL;

    *c = (struct connection){.fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), .error = error};
    buf_init(&c->in);
    if (c->fd < 0 || setsockopt(c->fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience) != 0 ||
        setsockopt(c->fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience) != 0 ||
        connect(c->fd, (const struct sockaddr *)&address, sizeof address) != 0) {
        return fail(c, view_str(strerror(errno)));
    }
    if (!send_all(c, VIEW_LITERAL("\0AUTH EXTERNAL 30\r\nBEGIN\r\n"))) {
        return false;
    }
    while (end == NULL) {
        if (!receive(c)) {
            return false;
        }
        end = memchr(c->in.data, '\n', c->in.len);
    }
    c->taken = (size_t)(end + 1 - c->in.data);
    return (c->taken > 3 && memcmp(c->in.data, "OK ", 3) == 0) ||
           fail(c, view_str("access denied"));
}

static void disconnect(struct connection *c)
{
    if (c->fd >= 0) {
        (void)close(c->fd);
    }
    buf_fini(&c->in);
}

/* Sends the call and waits for its reply. */
static bool call(struct connection *c, struct bus_call request)
{
    struct bus_message m = {0};
    BUF(out);
    bool ok;

    request.service = SYSTEMD;
    request.path = "/org/freedesktop/systemd1";
    request.interface = SYSTEMD ".Manager";
    bus_write_call(&request, ++c->serial, &out);
    ok = send_all(c, buf_view(&out));
    while (ok && (m.type == BUS_SIGNAL || m.answers != c->serial)) {
        ok = read_message(c, &m);
    }
    c->refusal[0] = '\0';
    if (ok && m.type == BUS_ERROR) {
        (void)snprintf(c->refusal, sizeof c->refusal, "%s", (const char *)m.error.data);
        ok = fail(c, bus_get_text(&m));
    }
    return ok;
}

/* systemd sends its signals to every client of this socket. */
static bool await_job(struct connection *c, const char *unit)
{
    struct kvs_view name;
    struct kvs_view result;
    struct bus_message m;

    while (read_message(c, &m)) {
        if (bus_get_job_end(&m, &name, &result) && view_equal_str(name, unit)) {
            return view_equal_str(result, "done") || fail(c, result);
        }
    }
    return false;
}

/* --- units ------------------------------------------------------------------------------------ */

/* systemd writes these to the cgroup again at each reload. DefaultDependencies comes last because
 * it can be set only at creation. If it were true, systemd would stop pods before the kubelet
 * can. */
static size_t properties_of(const struct kubelet_resources *r, int version, struct bus_property *to)
{
    size_t n = 0;

    to[n++] = (struct bus_property){"CPUAccounting", 'b', true};
    to[n++] = (struct bus_property){"MemoryAccounting", 'b', true};
    to[n++] = (struct bus_property){"TasksAccounting", 'b', true};
    to[n++] = version == 1
                  ? (struct bus_property){"CPUShares", 't', r->cpu_shares}
                  : (struct bus_property){"CPUWeight", 't', kubelet_cpu_weight(r->cpu_shares)};
    if (r->cpu_quota_us > 0) {
        /* systemd stores whole percents of a CPU. */
        int64_t percent = (r->cpu_quota_us * 100 + r->cpu_period_us - 1) / r->cpu_period_us;

        to[n++] = (struct bus_property){"CPUQuotaPerSecUSec", 't', percent * 10000};
    }
    if (r->cpu_quota_us > 0 && r->cpu_period_us != DEFAULT_PERIOD_US) {
        to[n++] = (struct bus_property){"CPUQuotaPeriodUSec", 't', r->cpu_period_us};
    }
    if (r->memory_bytes > 0) {
        to[n++] =
            (struct bus_property){version == 1 ? "MemoryLimit" : "MemoryMax", 't', r->memory_bytes};
    }
    if (r->memory_qos.is_set) {
        int64_t high = r->memory_qos.high_bytes;

        to[n++] = (struct bus_property){"MemoryMin", 't', r->memory_qos.min_bytes};
        to[n++] = (struct bus_property){"MemoryLow", 't', r->memory_qos.low_bytes};
        if (high >= 0) {
            to[n++] = (struct bus_property){"MemoryHigh", 't', high > 0 ? high : -1};
        }
    }
    if (r->pids_max > 0) {
        to[n++] = (struct bus_property){"TasksMax", 't', r->pids_max};
    }
    to[n++] = (struct bus_property){"DefaultDependencies", 'b', false};
    return n;
}

static bool
start_unit(struct connection *c, const char *unit, const struct bus_property *properties, size_t n)
{
    if (call(c, (struct bus_call){.member = "StartTransientUnit",
                                  .texts = {unit, "replace"},
                                  .unit = {properties, n, .is_new = true}})) {
        return await_job(c, unit);
    }
    return strcmp(c->refusal, SYSTEMD ".UnitExists") == 0 &&
           call(c, (struct bus_call){.member = "SetUnitProperties",
                                     .texts = {unit},
                                     .unit = {properties, n - 1, .is_new = false}}) &&
           call(c, (struct bus_call){.member = "StartUnit", .texts = {unit, "replace"}}) &&
           await_job(c, unit);
}

int slices_apply(const char *unit,
                 const struct kubelet_resources *limits,
                 int version,
                 struct kvs_error *error)
{
    struct bus_property properties[PROPERTIES_MAX];
    size_t n = properties_of(limits, version, properties);
    struct connection c;
    bool ok = connect_systemd(&c, error) && start_unit(&c, unit, properties, n);

    disconnect(&c);
    return ok ? 0 : KVS_E_IO;
}

int slices_stop(const char *unit, struct kvs_error *error)
{
    struct connection c;
    bool ok = connect_systemd(&c, error) &&
              call(&c, (struct bus_call){.member = "StopUnit", .texts = {unit, "replace"}}) &&
              await_job(&c, unit);

    ok = ok || strcmp(c.refusal, SYSTEMD ".NoSuchUnit") == 0;
    disconnect(&c);
    return ok ? 0 : KVS_E_IO;
}
