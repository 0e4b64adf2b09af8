/* How long the proxy takes to have the kernel know many services, and one that changes; and what a
 * client's first packet costs among them. In a network namespace of its own, as root:
 *
 *     proxy_bench nftables|iptables [SERVICES [ENDPOINTS OF EACH]] */
#include <arpa/inet.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/node/proxy/driver/kernel.h"
#include "kube/node/proxy/world.h"

enum { CHANGES = 100, PACKETS = 2000 };

struct bench {
    const struct proxy_kernel_ops *ops;
    struct proxy_kernel *kernel;
    struct proxy_world world;
    struct buf scripts[2];
};

static double seconds(clockid_t clock)
{
    struct timespec t;

    (void)clock_gettime(clock, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void must(int err, const char *what)
{
    if (err != 0) {
        (void)fprintf(stderr, "proxy_bench: %s\n", what);
        exit(1);
    }
}

static void put(struct bench *b, enum proxy_kind kind, const char *key, const char *json)
{
    yyjson_doc *doc = yyjson_read(json, strlen(json), 0);

    proxy_world_put(&b->world, kind, view_str(key), yyjson_doc_get_root(doc));
    yyjson_doc_free(doc);
}

static void put_service(struct bench *b, unsigned i)
{
    char key[32];
    char json[256];

    (void)snprintf(key, sizeof key, "ns/service-%u", i);
    (void)snprintf(json, sizeof json,
                   "{\"spec\":{\"clusterIPs\":[\"10.96.%u.%u\"],\"ports\":[{\"name\":\"p\","
                   "\"port\":80,\"protocol\":\"UDP\"}]}}",
                   i / 250, i % 250 + 1);
    put(b, PROXY_SERVICES, key, json);
}

/* `first`: of the endpoints' addresses, so that another one is another set of them. */
static void put_slice(struct bench *b, unsigned i, unsigned n_endpoints, unsigned first)
{
    BUF(json);
    char key[32];

    (void)snprintf(key, sizeof key, "ns/slice-%u", i);
    buf_printf(&json,
               "{\"metadata\":{\"namespace\":\"ns\",\"labels\":{\"kubernetes.io/service-name\":"
               "\"service-%u\"}},\"addressType\":\"IPv4\",\"ports\":[{\"name\":\"p\",\"port\":8080,"
               "\"protocol\":\"UDP\"}],\"endpoints\":[",
               i);
    for (unsigned e = first; e < first + n_endpoints; e++) {
        buf_printf(&json, "%s{\"addresses\":[\"10.%u.%u.%u\"],\"nodeName\":\"other\"}",
                   e == first ? "" : ",", 100 + e, i / 250, i % 250 + 1);
    }
    buf_append_str(&json, "]}");
    buf_append_u8(&json, '\0');
    put(b, PROXY_SLICES, key, (const char *)json.data);
}

/* What the driver does with a change. Returns the kernel's part in seconds. */
static double sync_rules(struct bench *b, const struct proxy_found *found)
{
    struct kvs_error error = {0};
    double began;

    buf_clear(&b->scripts[0]);
    buf_clear(&b->scripts[1]);
    proxy_world_script(&b->world, found, b->scripts);
    buf_append_u8(&b->scripts[0], '\0');
    began = seconds(CLOCK_MONOTONIC);
    must(b->ops->run(b->kernel, false, (const char *)b->scripts[0].data, &error), error.msg);
    proxy_world_written(&b->world);
    return seconds(CLOCK_MONOTONIC) - began;
}

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a;
    double y = *(const double *)b;

    return x < y ? -1 : x > y;
}

static void print_spread(const char *what, double *times, size_t n, double unit, const char *name)
{
    qsort(times, n, sizeof *times, compare);
    (void)printf("%s: median %.2f, p99 %.2f %s\n", what, times[n / 2] * unit,
                 times[n * 99 / 100] * unit, name);
}

static void measure_packets(unsigned n_services)
{
    static double times[PACKETS];
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(80)};

    for (unsigned i = 0; i < PACKETS; i++) {
        unsigned service = i * 7919U % n_services;
        int fd = socket(AF_INET, SOCK_DGRAM, 0);
        double began = seconds(CLOCK_MONOTONIC);

        to.sin_addr.s_addr =
            htonl(10U << 24 | 96U << 16 | service / 250 << 8 | (service % 250 + 1));
        must(sendto(fd, "", 0, 0, (const struct sockaddr *)&to, sizeof to) < 0, "no way out");
        times[i] = seconds(CLOCK_MONOTONIC) - began;
        (void)close(fd);
    }
    print_spread("a client's first packet", times, PACKETS, 1e6, "us");
}

int main(int argc, char **argv)
{
    static const struct proxy_settings settings = {.masquerade_mark = 0x4000};
    static const struct proxy_found nothing[2];
    struct bench b = {.ops = argc > 1 && strcmp(argv[1], "iptables") == 0 ? &proxy_kernel_iptables
                                                                          : &proxy_kernel_nftables};
    unsigned n_services = argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 1000;
    unsigned n_endpoints = argc > 3 ? (unsigned)strtoul(argv[3], NULL, 10) : 2;
    struct kvs_error error = {0};
    double times[CHANGES];
    double began;
    double cpu;
    double kernel;

    kvs_alloc_exit_on_failure();
    must(unshare(CLONE_NEWNET), "needs root, for a network namespace of its own");
    must(system("ip link set lo up && ip route add default dev lo"), "needs ip");
    must(b.ops->open(&(struct proxy_kernel_options){.settings = &settings}, &b.kernel, &error),
         error.msg);
    proxy_world_init(&b.world, b.ops->mode, &settings, "me");
    buf_init(&b.scripts[0]);
    buf_init(&b.scripts[1]);
    for (unsigned i = 0; i < n_services; i++) {
        put_service(&b, i);
        put_slice(&b, i, n_endpoints, 0);
    }
    began = seconds(CLOCK_MONOTONIC);
    cpu = seconds(CLOCK_PROCESS_CPUTIME_ID);
    kernel = sync_rules(&b, nothing);
    (void)printf("%s, %u services with %u endpoints: %.3f s, of them %.3f s in the kernel and its "
                 "library; %.3f s of CPU\n",
                 b.ops->mode->name, n_services, n_endpoints, seconds(CLOCK_MONOTONIC) - began,
                 kernel, seconds(CLOCK_PROCESS_CPUTIME_ID) - cpu);
    for (unsigned i = 0; i < CHANGES; i++) {
        began = seconds(CLOCK_MONOTONIC);
        put_slice(&b, i * 7U % n_services, n_endpoints, 1 + i % 2);
        (void)sync_rules(&b, NULL);
        times[i] = seconds(CLOCK_MONOTONIC) - began;
    }
    print_spread("one service gets another endpoint", times, CHANGES, 1e3, "ms");
    measure_packets(n_services);
    proxy_world_fini(&b.world);
    b.ops->close(b.kernel);
    buf_fini(&b.scripts[0]);
    buf_fini(&b.scripts[1]);
    return 0;
}
