#include "records.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "base/view.h"

enum { RECORD_BYTES_MAX = 16 * 1024 };

/* --- files ------------------------------------------------------------------------------------ */

static int records_fail(const char *path, struct cni_fault *fault)
{
    return cni_fail(fault, CNI_IO, "%.200s: %s", path, strerror(errno));
}

static void path_of(const struct cni_records *r, const char *name, char ret_path[RECORDS_PATH_MAX])
{
    (void)path_format(ret_path, RECORDS_PATH_MAX, "%s/%s", r->folder, name);
}

/* "" if there is nothing to read. */
static char *read_text(const struct cni_records *r, const char *name)
{
    char text[RECORD_BYTES_MAX];
    char path[RECORDS_PATH_MAX];
    ssize_t len;
    int fd;

    path_of(r, name, path);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    len = fd < 0 ? 0 : read(fd, text, sizeof text);
    if (fd >= 0) {
        (void)close(fd);
    }
    return arena_strndup(r->arena, text, len < 0 ? 0 : (size_t)len);
}

/* Atomic, but not synced: every pod start waits for this, and pods do not survive a reboot. All
 * records share one temporary name, which the lock protects and which is not an address. */
static int
write_text(const struct cni_records *r, const char *name, struct kvs_view text, struct cni_fault *f)
{
    char path[RECORDS_PATH_MAX];
    char temporary[RECORDS_PATH_MAX];
    const struct file_options options = {.mode = 0644, .temporary = temporary};

    path_of(r, ".new", temporary);
    path_of(r, name, path);
    errno = file_replace(path, text, &options);
    return errno == 0 ? 0 : records_fail(path, f);
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Ends the line at `*at` and moves on to the next. */
static const char *next_line(char **at)
{
    char *line = *at;
    size_t len = strcspn(line, "\r\n");

    *at = line + len + strspn(line + len, "\r\n");
    line[len] = '\0';
    return line;
}

static void record_free(struct cni_records *r, struct cni_record *record)
{
    r->freed_ports = r->freed_ports || record->ports[0] != '\0';
    record->is_free = true;
}

static void record_read(struct cni_records *r, const char *name)
{
    struct cni_record *record = &r->all[r->n];
    char *at;

    if (!kube_ip_parse(view_str(name), &record->ip)) {
        return; /* the lock, and what host-local has given last */
    }
    at = read_text(r, name);
    record->container = next_line(&at);
    record->interface = next_line(&at);
    record->link = next_line(&at);
    record->ports = at;
    r->n++;
    if (record->container[0] == '\0' ||
        (record->link[0] != '\0' && if_nametoindex(record->link) == 0)) {
        record_free(r, record);
    }
}

static int compare_records(const void *a, const void *b)
{
    return memcmp(((const struct cni_record *)a)->ip.bytes,
                  ((const struct cni_record *)b)->ip.bytes, KUBE_IP_BYTES);
}

static int records_read(struct cni_records *r, struct cni_fault *fault)
{
    struct dirent **names = NULL;
    int n = scandir(r->folder, &names, NULL, NULL);
    int err = n < 0 ? errno : 0;

    r->all = arena_calloc(r->arena, (size_t)(n < 0 ? 0 : n) + 2, sizeof *r->all);
    for (int i = 0; i < n; i++) {
        record_read(r, names[i]->d_name);
        free(names[i]);
    }
    free(names);
    if (err == 0) {
        qsort(r->all, r->n, sizeof *r->all, compare_records);
        return 0;
    }
    errno = err;
    return records_fail(r->folder, fault);
}

int records_open(struct cni_records *r,
                 const struct cni_call *call,
                 struct arena *arena,
                 struct cni_fault *fault)
{
    char path[RECORDS_PATH_MAX];

    *r = (struct cni_records){.arena = arena};
    (void)path_format(r->folder, sizeof r->folder, "%s/%s", call->folder, call->network);
    path_of(r, "lock", path);
    r->lock = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0644);
    if (r->lock < 0) {
        (void)file_make_dirs(r->folder, 0755); /* open reports a failure */
        r->lock = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0644);
    }
    while (r->lock >= 0 && flock(r->lock, LOCK_EX) != 0) {
        if (errno != EINTR) {
            return records_fail(path, fault);
        }
    }
    return r->lock < 0 ? records_fail(path, fault) : records_read(r, fault);
}

void records_close(struct cni_records *r)
{
    if (r->lock >= 0) {
        (void)close(r->lock);
    }
    r->lock = -1;
}

/* --- addresses -------------------------------------------------------------------------------- */

static struct kube_ip ip_after(struct kube_ip ip)
{
    for (size_t i = KUBE_IP_BYTES; i-- > 0 && ++ip.bytes[i] == 0;) {
    }
    return ip;
}

struct kube_ip records_gateway(const struct kube_ip_range *range)
{
    return ip_after(range->ip);
}

static bool is_taken(const struct cni_records *r, const struct kube_ip *ip)
{
    const struct cni_record wanted = {.ip = *ip};
    const struct cni_record *found =
        r->n == 0 ? NULL : bsearch(&wanted, r->all, r->n, sizeof *r->all, compare_records);

    return found != NULL && !found->is_free;
}

/* The one after `ip`, which is the range's first again after its last. IPv4's last is everybody's.
 */
static struct kube_ip ip_next(const struct kube_ip_range *range, const struct kube_ip *ip)
{
    struct kube_ip next = ip_after(*ip);
    struct kube_ip beyond = next.is_four ? ip_after(next) : next;

    return kube_ip_range_has(range, &next) && kube_ip_range_has(range, &beyond)
               ? next
               : ip_after(records_gateway(range));
}

/* False: every address has its pod. */
static bool find_free(const struct cni_records *r,
                      const struct kube_ip_range *range,
                      const char *last,
                      struct kube_ip *ret_ip)
{
    struct kube_ip gateway = records_gateway(range);
    struct kube_ip ip;

    if (!kube_ip_parse(view_make(last, strcspn(last, "\r\n")), &ip) ||
        !kube_ip_range_has(range, &ip) || memcmp(ip.bytes, gateway.bytes, KUBE_IP_BYTES) < 0) {
        ip = gateway;
    }
    /* Each record is in the way at most once. */
    for (size_t i = 0; i <= r->n; i++) {
        ip = ip_next(range, &ip);
        if (!is_taken(r, &ip)) {
            *ret_ip = ip;
            return true;
        }
    }
    return false;
}

static void print_ports(const struct cni_call *call, bool is_six, struct buf *to)
{
    char at[KUBE_IP_TEXT_MAX] = "";

    for (size_t i = 0; i < call->n_ports; i++) {
        const struct cni_port *port = &call->ports[i];

        if (port->has_address && port->at.is_four == is_six) {
            continue;
        }
        at[0] = '\0';
        if (port->has_address) {
            (void)kube_ip_print(&port->at, at);
        }
        buf_printf(to, "%s %u %u %s\r\n", port->protocol, port->host, port->container, at);
    }
}

static int record_write(struct cni_records *r, struct cni_record *record, struct cni_fault *fault)
{
    char name[KUBE_IP_TEXT_MAX];
    BUF(text);

    (void)kube_ip_print(&record->ip, name);
    buf_printf(&text, "%s\r\n%s\r\n%s\r\n%s", record->container, record->interface, record->link,
               record->ports);
    return text.len >= RECORD_BYTES_MAX ? cni_fail(fault, CNI_FAILED, "too many host ports")
                                        : write_text(r, name, buf_view(&text), fault);
}

int records_take(struct cni_records *r,
                 const struct cni_call *call,
                 const char *link,
                 bool is_six,
                 struct kube_ip *ret_ip,
                 struct cni_fault *fault)
{
    const char *last_name = is_six ? "last_reserved_ip.1" : "last_reserved_ip.0";
    const struct kube_ip_range *range = &call->subnets[is_six];
    struct cni_record record = {.container = call->environment.container,
                                .interface = call->environment.interface,
                                .link = link};
    const char *last = read_text(r, last_name);
    char name[KUBE_IP_TEXT_MAX];
    BUF(ports);
    int code;

    if (!find_free(r, range, last, &record.ip)) {
        (void)kube_ip_range_print(range, name);
        return cni_fail(fault, CNI_TRY_AGAIN, "all addresses of %s are in use", name);
    }
    print_ports(call, is_six, &ports);
    record.ports = ports.len == 0 ? "" : arena_strndup(r->arena, (char *)ports.data, ports.len);
    code = record_write(r, &record, fault);
    if (code != 0) {
        return code;
    }
    r->all[r->n++] = record;
    qsort(r->all, r->n, sizeof *r->all, compare_records);
    *ret_ip = record.ip;
    (void)kube_ip_print(&record.ip, name);
    return write_text(r, last_name, view_str(name), fault);
}

bool record_is_of(const struct cni_record *record, const struct cni_call *call)
{
    return !record->is_free && strcmp(record->container, call->environment.container) == 0 &&
           strcmp(record->interface, call->environment.interface) == 0;
}

void records_release(struct cni_records *r, const struct cni_call *call)
{
    for (size_t i = 0; i < r->n; i++) {
        if (record_is_of(&r->all[i], call)) {
            record_free(r, &r->all[i]);
        }
    }
}

void records_drop(struct cni_records *r)
{
    char name[KUBE_IP_TEXT_MAX];
    char path[RECORDS_PATH_MAX];
    size_t kept = 0;

    for (size_t i = 0; i < r->n; i++) {
        if (r->all[i].is_free) {
            (void)kube_ip_print(&r->all[i].ip, name);
            path_of(r, name, path);
            (void)unlink(path); /* if it stays, the next call finds it without its pod */
        } else {
            r->all[kept++] = r->all[i];
        }
    }
    r->n = kept;
    r->freed_ports = false;
}
