#include "kube/node/kubelet/driver/node/machine.h"
#include "kube/object/schema/version.h"
#include "kube/node/kubelet/driver/listing.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/object/text/ip.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

/* The first line; "" if there is none. */
static void read_line(const char *path, char text[MACHINE_TEXT_MAX])
{
    FILE *file = fopen(path, "re");

    text[0] = '\0';
    if (file != NULL) {
        if (fgets(text, MACHINE_TEXT_MAX, file) == NULL) {
            text[0] = '\0';
        }
        text[strcspn(text, "\n")] = '\0';
        (void)fclose(file);
    }
}

/* What follows `key` in a file of lines such as "MemTotal:  4026 kB"; false if there is none. */
static bool find_line(const char *path, const char *key, char value[MACHINE_TEXT_MAX])
{
    FILE *file = fopen(path, "re");
    bool found = false;

    while (file != NULL && !found && fgets(value, MACHINE_TEXT_MAX, file) != NULL) {
        if (strncmp(value, key, strlen(key)) == 0) {
            memmove(value, value + strlen(key), strlen(value + strlen(key)) + 1);
            value[strcspn(value, "\n")] = '\0';
            found = true;
        }
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    return found;
}

static int64_t memory_line(const char *key)
{
    char value[MACHINE_TEXT_MAX];

    return find_line("/proc/meminfo", key, value) ? strtoll(value, NULL, 10) * 1024 : 0;
}

/* The first line of /proc/stat: user, nice, system, idle, iowait, irq, softirq, steal. */
static uint64_t cpu_ns(void)
{
    enum { IDLE = 3, IOWAIT = 4, COLUMNS = 8 };
    const uint64_t tick_ns = 1000000000 / (uint64_t)sysconf(_SC_CLK_TCK);
    char line[MACHINE_TEXT_MAX] = "";
    char *at = line;
    uint64_t ticks = 0;

    if (!find_line("/proc/stat", "cpu ", line)) {
        return 0;
    }
    for (int i = 0; i < COLUMNS; i++) {
        uint64_t column = strtoull(at, &at, 10);

        ticks += i == IDLE || i == IOWAIT ? 0 : column;
    }
    return ticks * tick_ns;
}

void machine_processes(int64_t *ret_available, int64_t *ret_most)
{
    char line[MACHINE_TEXT_MAX];
    int64_t pids;
    int64_t threads;
    const char *slash;

    read_line("/proc/sys/kernel/pid_max", line);
    pids = strtoll(line, NULL, 10);
    read_line("/proc/sys/kernel/threads-max", line);
    threads = strtoll(line, NULL, 10);
    read_line("/proc/loadavg", line); /* "0.20 0.18 0.12 1/80 11206": 80 */
    slash = strchr(line, '/');
    *ret_most = pids < threads ? pids : threads;
    *ret_available = slash != NULL ? *ret_most - strtoll(slash + 1, NULL, 10) : *ret_most;
}

int64_t machine_available_bytes(void)
{
    return memory_line("MemAvailable:");
}

int64_t machine_began_ms(void)
{
    char value[MACHINE_TEXT_MAX];

    return find_line("/proc/stat", "btime ", value) ? strtoll(value, NULL, 10) * 1000 : 0;
}

/* On a very small machine the kernel's own memory is too large a part to leave out. And starting a
 * few pods can make nearly all of the page cache active, until the kernel balances it again. */
static void small_machine_usage(int64_t total, int64_t *ret_used, int64_t *dropped)
{
    int64_t active = memory_line("Active(file):");

    *ret_used = total - memory_line("MemFree:") - memory_line("SReclaimable:");
    *dropped = active > *dropped ? (active + *dropped) / 2 : *dropped;
}

/* As for Kubernetes, the memory in use is the anonymous memory and the page cache. Huge pages count
 * too, because nothing else can use them. What else is not free consists mostly of caches that the
 * kernel gives back, such as inodes and that of ZFS. */
void machine_usage(struct kubelet_usage *ret_usage)
{
    enum { SMALL_BYTES = 384 << 20 };
    int64_t total = memory_line("MemTotal:");
    int64_t anonymous = memory_line("AnonPages:");
    int64_t used =
        anonymous + memory_line("Cached:") + memory_line("Buffers:") + memory_line("Hugetlb:");
    int64_t dropped = memory_line("Inactive(file):");

    if (total < SMALL_BYTES) {
        small_machine_usage(total, &used, &dropped);
    }
    *ret_usage =
        (struct kubelet_usage){.cpu_ns = cpu_ns(),
                               .used_bytes = (uint64_t)used,
                               .working_bytes = (uint64_t)(used > dropped ? used - dropped : 0),
                               .rss_bytes = (uint64_t)anonymous};
}

static void set_value(struct kubelet_cgroup_usage *to, enum kubelet_cgroup_value which, int64_t n)
{
    to->values[which] = (uint64_t)n;
    to->is_known[which] = true;
}

void machine_paging(struct kubelet_cgroup_usage *ret_usage)
{
    int64_t swap_bytes = memory_line("SwapTotal:");
    char value[MACHINE_TEXT_MAX];

    *ret_usage = (struct kubelet_cgroup_usage){.limits_swap = true};
    set_value(ret_usage, KUBELET_MEMORY_LIMIT_BYTES, memory_line("MemTotal:"));
    set_value(ret_usage, KUBELET_SWAP_LIMIT_BYTES, swap_bytes);
    set_value(ret_usage, KUBELET_SWAP_BYTES, swap_bytes - memory_line("SwapFree:"));
    if (find_line("/proc/vmstat", "pgfault ", value)) {
        set_value(ret_usage, KUBELET_PAGE_FAULTS, strtoll(value, NULL, 10));
    }
    if (find_line("/proc/vmstat", "pgmajfault ", value)) {
        set_value(ret_usage, KUBELET_MAJOR_PAGE_FAULTS, strtoll(value, NULL, 10));
    }
}

static void read_os(char text[MACHINE_TEXT_MAX])
{
    char value[MACHINE_TEXT_MAX] = "";

    if (!find_line("/etc/os-release", "PRETTY_NAME=", value)) {
        (void)snprintf(text, MACHINE_TEXT_MAX, "Linux");
        return;
    }
    value[strcspn(value + 1, "\"'") + 1] = '\0';
    (void)snprintf(text, MACHINE_TEXT_MAX, "%s", value + (value[0] == '"' || value[0] == '\''));
}

/* The interface of the default route; "" if there is none. */
static void default_interface(bool is_six, char name[IF_NAMESIZE])
{
    FILE *file = fopen(is_six ? "/proc/net/ipv6_route" : "/proc/net/route", "re");
    char line[MACHINE_TEXT_MAX];
    char found[IF_NAMESIZE];
    unsigned long destination; /* of IPv6, its prefix length */

    name[0] = '\0';
    while (file != NULL && name[0] == '\0' && fgets(line, sizeof line, file) != NULL) {
        int n = is_six
                    ? sscanf(line, "%*s %lx %*s %*s %*s %*s %*s %*s %*s %15s", &destination, found)
                    : sscanf(line, "%15s %lx", found, &destination);

        if (n == 2 && destination == 0 && strcmp(found, "lo") != 0) {
            memcpy(name, found, sizeof found);
        }
    }
    if (file != NULL) {
        (void)fclose(file);
    }
}

static void read_address(bool is_six, char text[64])
{
    int family = is_six ? AF_INET6 : AF_INET;
    char wanted[IF_NAMESIZE];
    struct ifaddrs *all = NULL;

    text[0] = '\0';
    default_interface(is_six, wanted);
    if (getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *a = all; a != NULL; a = a->ifa_next) {
        const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)a->ifa_addr;
        bool fits = a->ifa_addr != NULL && a->ifa_addr->sa_family == family &&
                    !(is_six && IN6_IS_ADDR_LINKLOCAL(&in6->sin6_addr)) &&
                    (a->ifa_flags & IFF_LOOPBACK) == 0 && (a->ifa_flags & IFF_UP) != 0;

        if (fits && (text[0] == '\0' || strcmp(a->ifa_name, wanted) == 0)) {
            const struct sockaddr_in *in = (const struct sockaddr_in *)a->ifa_addr;

            (void)inet_ntop(family, is_six ? (const void *)&in6->sin6_addr : &in->sin_addr, text,
                            64);
            if (strcmp(a->ifa_name, wanted) == 0) {
                break;
            }
        }
    }
    freeifaddrs(all);
}

static void read_any_address(bool prefers_six, char text[64])
{
    read_address(prefers_six, text);
    if (text[0] == '\0') {
        read_address(!prefers_six, text);
    }
}

static bool is_unspecified(const char *address)
{
    return strcmp(address, "0.0.0.0") == 0 || strcmp(address, "::") == 0;
}

bool machine_set_addresses(struct machine *m, const char *node_ip)
{
    struct kube_ip ips[2] = {{.is_four = true}};
    struct kvs_view item;
    size_t n = 0;

    for (; node_ip != NULL && view_next_item(&node_ip, &item); n++) {
        if (n == 2 || !kube_ip_parse(item, &ips[n])) {
            return false;
        }
        (void)kube_ip_print(&ips[n], n == 0 ? m->address : m->second_address);
    }
    if (n == 2 && (ips[0].is_four == ips[1].is_four || is_unspecified(m->address) ||
                   is_unspecified(m->second_address))) {
        return false;
    }
    if (is_unspecified(m->address)) {
        read_any_address(!ips[0].is_four, m->address);
    }
    (void)snprintf(m->addresses, sizeof m->addresses, "%s%s%s", m->address, n == 2 ? "," : "",
                   m->second_address);
    return true;
}

static void read_pools(struct machine *m)
{
    static const char folder[] = "/sys/kernel/mm/hugepages";
    static const char prefix[] = "hugepages-";
    struct listing sizes;

    (void)listing_read(&sizes, folder, prefix);
    for (size_t i = 0; i < sizes.n && m->n_pools < KUBELET_PAGE_SIZES_MAX; i++) {
        int64_t page_bytes = strtoll(sizes.entries[i].name + sizeof prefix - 1, NULL, 10) * 1024;
        char path[2 * MACHINE_TEXT_MAX];
        char count[MACHINE_TEXT_MAX];

        (void)path_format(path, sizeof path, "%s/%s/nr_hugepages", folder, sizes.entries[i].name);
        read_line(path, count);
        m->pools[m->n_pools] =
            (struct kubelet_page_pool){page_bytes, page_bytes * strtoll(count, NULL, 10)};
        m->n_pools += m->pools[m->n_pools].total_bytes > 0;
    }
    listing_fini(&sizes);
}

bool machine_numa_memory(const struct machine *m,
                         unsigned node,
                         int64_t *ret_bytes,
                         int64_t *ret_pool_bytes)
{
    static const char folder[] = "/sys/devices/system/node";
    bool has_numa = access(folder, F_OK) == 0;
    char path[MACHINE_TEXT_MAX];
    char value[MACHINE_TEXT_MAX];
    char key[32];

    (void)path_format(path, sizeof path, "%s/node%u/meminfo", folder, node);
    (void)snprintf(key, sizeof key, "Node %u MemTotal:", node);
    if (has_numa && !find_line(path, key, value)) {
        return false;
    }
    *ret_bytes = has_numa ? strtoll(value, NULL, 10) * 1024 : m->memory_bytes;
    for (size_t i = 0; i < m->n_pools; i++) {
        (void)path_format(path, sizeof path, "%s/node%u/hugepages/hugepages-%lldkB/nr_hugepages",
                          folder, node, (long long)m->pools[i].page_bytes / 1024);
        read_line(path, value);
        ret_pool_bytes[i] =
            has_numa ? strtoll(value, NULL, 10) * m->pools[i].page_bytes : m->pools[i].total_bytes;
    }
    return true;
}

/* The initial namespace maps all IDs in one range. A kernel without namespaces has no map. */
static bool is_in_user_namespace(void)
{
    char map[MACHINE_TEXT_MAX];

    read_line("/proc/self/uid_map", map);
    return map[0] != '\0' && strstr(map, " 4294967295") == NULL;
}

void machine_read(struct machine *m, const char *root_dir)
{
    struct statvfs disk;
    struct utsname system;

    *m = (struct machine){.architecture = KUBE_ARCHITECTURE};
    if (uname(&system) == 0) {
        (void)snprintf(m->kernel, sizeof m->kernel, "%s", system.release);
        (void)snprintf(m->hostname, sizeof m->hostname, "%s", system.nodename);
    }
    read_line("/etc/machine-id", m->machine_id);
    read_line("/sys/class/dmi/id/product_uuid", m->system_uuid);
    read_line("/proc/sys/kernel/random/boot_id", m->boot_id);
    if (m->system_uuid[0] == '\0') {
        memcpy(m->system_uuid, m->machine_id, sizeof m->system_uuid);
    }
    read_os(m->os_image);
    m->in_user_namespace = is_in_user_namespace();
    m->cpus = (unsigned)sysconf(_SC_NPROCESSORS_ONLN);
    m->memory_bytes = memory_line("MemTotal:");
    m->swap_bytes = memory_line("SwapTotal:");
    read_any_address(false, m->address);
    read_pools(m);
    if (statvfs(root_dir, &disk) == 0) {
        m->disk_bytes = (int64_t)disk.f_blocks * (int64_t)disk.f_frsize;
    }
}
