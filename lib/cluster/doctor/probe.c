#include "cluster/doctor/probe.h"

#include <errno.h>
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include "cluster/installed/machine/address.h"
#include "cluster/script/deadline.h"
#include "kube/node/dns/message.h"

enum { REPEAT_MS = 50, SMALL_BYTES = 100, PACKET_BYTES_MAX = 65535, SIZE_STEPS = 8 };

static unsigned ip_header_bytes(const struct probe *p)
{
    return address_is_six(p->addresses[0]) ? 40 : 20;
}

static void send_ping(const struct probe *p, int fd, unsigned size)
{
    uint8_t packet[PACKET_BYTES_MAX] = {0};

    packet[0] = address_is_six(p->addresses[0]) ? ICMP6_ECHO_REQUEST : ICMP_ECHO;
    dns_put16(packet + 2, 0xffffU - dns_get16(packet)); /* the checksum of IPv4 */
    if (size >= SMALL_BYTES && size <= sizeof packet) {
        (void)send(fd, packet, size - ip_header_bytes(p), 0);
    }
}

/* The sizes in between find the limit. Where a router reports it, the kernel fragments the next
 * ping, which then passes: TCP copes with such a path too. */
static void send_pings(const struct probe *p, int fd)
{
    send_ping(p, fd, SMALL_BYTES);
    for (unsigned i = 1; p->largest > 0 && i < SIZE_STEPS; i++) {
        send_ping(p, fd, p->largest + (p->size - p->largest) * i / SIZE_STEPS);
    }
    send_ping(p, fd, p->size);
}

static void send_query(const struct probe *p, int fd)
{
    uint8_t packet[DNS_UDP_BYTES] = {0};
    struct dns_name name;

    if (dns_name_parse(view_str(p->query), &name) == 0) {
        uint8_t *end = mempcpy(packet + DNS_HEADER_BYTES, name.wire, name.len);

        dns_put16(packet + 2, DNS_FLAG_RECURSION_WANTED);
        dns_put16(packet + 4, 1);
        dns_put16(end, DNS_TYPE_A);
        dns_put16(end + 2, DNS_CLASS_IN);
        (void)send(fd, packet, (size_t)(end + 4 - packet), 0);
    }
}

static void end_attempt(struct pollfd *attempt)
{
    if (attempt->fd >= 0) {
        (void)close(attempt->fd);
    }
    attempt->fd = -1;
}

/* With a new socket each time: the kernel applies a service's new rules only to new flows. */
static struct pollfd start_attempt(struct probe *p, const char *address)
{
    const union address_socket to = address_to_socket(address, p->port);
    bool is_six = to.any.sa_family == AF_INET6;
    bool is_tcp = p->kind == PROBE_CONNECT || p->kind == PROBE_REACH;
    int datagrams = p->kind == PROBE_SIZE ? SOCK_RAW : SOCK_DGRAM;
    int icmp = is_six ? IPPROTO_ICMPV6 : IPPROTO_ICMP;
    struct pollfd attempt = {
        .fd = socket(to.any.sa_family,
                     (is_tcp ? SOCK_STREAM : datagrams) | SOCK_NONBLOCK | SOCK_CLOEXEC,
                     p->kind == PROBE_SIZE ? icmp : 0),
        .events = is_tcp ? POLLOUT : POLLIN};

    if (attempt.fd >= 0 && is_tcp) {
        (void)setsockopt(attempt.fd, is_six ? SOL_IPV6 : SOL_IP, is_six ? IPV6_RECVERR : IP_RECVERR,
                         &(int){1}, sizeof(int));
    }
    if (attempt.fd < 0 || (connect(attempt.fd, &to.any, sizeof to) != 0 && errno != EINPROGRESS)) {
        p->error = strerror(errno);
        end_attempt(&attempt);
    } else if (p->kind == PROBE_DNS) {
        send_query(p, attempt.fd);
    } else if (p->kind == PROBE_SIZE) {
        send_pings(p, attempt.fd);
    }
    return attempt;
}

/* A firewall's ICMP error also appears as ECONNREFUSED, but is in the socket's queue of errors. */
static void read_connection(struct probe *p, int fd)
{
    int err = 0;
    char unused;

    (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &(socklen_t){sizeof err});
    p->was_answered = err == 0 || (err == ECONNREFUSED && recv(fd, &unused, 1, MSG_ERRQUEUE) < 0);
    p->error = err == 0 || (p->was_answered && p->kind == PROBE_REACH) ? NULL : strerror(err);
}

/* Only with IPv4 does the packet start with its IP header. */
static void read_ping(struct probe *p, const uint8_t *packet, unsigned len)
{
    bool is_six = address_is_six(p->addresses[0]);
    unsigned size = is_six ? len + ip_header_bytes(p) : len;

    if (size >= SMALL_BYTES &&
        (is_six ? packet[0] == ICMP6_ECHO_REPLY : packet[ip_header_bytes(p)] == ICMP_ECHOREPLY)) {
        p->was_answered = true;
        p->largest = size > p->largest ? size : p->largest;
        p->error = p->largest >= p->size ? NULL : p->error;
    }
}

static void read_datagram(struct probe *p, int fd)
{
    uint8_t packet[PACKET_BYTES_MAX];
    ssize_t len = recv(fd, packet, sizeof packet, 0);
    char word[DNS_WORD_MAX];

    if (len < 0) {
        p->error = strerror(errno);
    } else if (p->kind == PROBE_SIZE) {
        read_ping(p, packet, (unsigned)len);
    } else if (len >= DNS_HEADER_BYTES) {
        unsigned code = dns_get16(packet + 2) & DNS_FLAG_RCODE;

        p->was_answered = true;
        p->error = code == DNS_OK ? NULL : textf("%s", dns_rcode_word(code, word));
    }
}

static void step(struct probe *p, const char *address, struct pollfd *attempt, bool repeats)
{
    if (p->error != NULL && attempt->revents != 0 && attempt->events == POLLIN) {
        read_datagram(p, attempt->fd);
    } else if (p->error != NULL && attempt->revents != 0) {
        read_connection(p, attempt->fd);
        end_attempt(attempt);
    }
    if (repeats || p->error == NULL) {
        end_attempt(attempt);
    }
    if (repeats && p->error != NULL && address != NULL) {
        *attempt = start_attempt(p, address);
    }
}

static bool has_failed(const struct probe *p)
{
    return p->error != NULL && (p->kind != PROBE_SIZE || p->was_answered || p->needs_answer);
}

static bool step_all(struct probe *first, struct pollfd *attempt, bool repeats)
{
    bool ok = true;

    for (struct probe *p = first; p != NULL; p = p->next) {
        for (size_t i = 0; i < PROBE_ADDRESSES_MAX; i++) {
            step(p, p->addresses[i], attempt++, repeats);
        }
        ok = ok && !has_failed(p);
    }
    return ok;
}

bool probe_run(struct probe *first, unsigned timeout_ms)
{
    uint64_t start_ms = deadline_now_ms();
    struct pollfd *attempts;
    struct rlimit files;
    uint64_t next_ms = 0;
    bool ok = false;
    size_t n = 0;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    for (struct probe *p = first; p != NULL; p = p->next) {
        p->error = "no answer";
        n += PROBE_ADDRESSES_MAX;
    }
    attempts = scratch_alloc((n + 1) * sizeof *attempts);
    for (size_t i = 0; i < n; i++) {
        attempts[i].fd = -1;
    }
    /* The pauses grow, so that a slow answer finds its socket at last. */
    for (uint64_t ms = 0; !ok && ms < timeout_ms; ms = deadline_now_ms() - start_ms) {
        if (ms >= next_ms) {
            (void)poll(attempts, n, 0);
            (void)step_all(first, attempts, true);
            next_ms = ms + REPEAT_MS + ms / 2;
        }
        (void)poll(attempts, n, REPEAT_MS);
        ok = step_all(first, attempts, false);
    }
    for (size_t i = 0; i < n; i++) {
        end_attempt(&attempts[i]);
    }
    for (struct probe *p = first; p != NULL; p = p->next) {
        p->error = has_failed(p) ? p->error : NULL;
    }
    return ok;
}
