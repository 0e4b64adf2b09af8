/* The messages Metrics of io.containerd.cgroups.v1 and v2. Huge pages and RDMA are left out. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"
#include "base/view.h"
#include "cgroup.h"
#include "files.h"
#include "wire.h"

#define NAMES(...) ((const char *const[]){__VA_ARGS__, NULL})

enum { NAME_BYTES = 48, TICK_NS = 10000000 };

/* The values of `keys` in a file become the fields from `number` on. */
static void put_keys(const struct cgroup *g,
                     enum cgroup_controller controller,
                     const char *file,
                     const char *const *keys,
                     unsigned number,
                     struct buf *to)
{
    BUF(content);
    const char *text = cgroup_read(g, controller, file, &content);

    for (; *keys != NULL; keys++) {
        wire_put_number(to, number++, files_number(text, *keys));
    }
}

/* The same for files that hold one number, whose names have one prefix. */
static void put_files(const struct cgroup *g,
                      enum cgroup_controller controller,
                      const char *prefix,
                      const char *const *names,
                      unsigned number,
                      struct buf *to)
{
    char file[NAME_BYTES];

    for (; *names != NULL; names++) {
        (void)path_format(file, sizeof file, "%s.%s", prefix, *names);
        put_keys(g, controller, file, NAMES(""), number++, to);
    }
}

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

/* What follows `key` within the line; "" if it has none. */
static const char *after(const char *line, const char *key)
{
    const char *at = memmem(line, strcspn(line, "\n"), key, strlen(key));

    return at != NULL ? at + strlen(key) : "";
}

/* --- version 1 -------------------------------------------------------------------------------- */

static void put_cpu_1(const struct cgroup *g, struct buf *to)
{
    BUF(content);
    BUF(part);
    const char *times = cgroup_read(g, CGROUP_CPUACCT, "cpuacct.stat", &content);

    put_files(g, CGROUP_CPUACCT, "cpuacct", NAMES("usage"), 1, &part);
    wire_put_number(&part, 2, files_number(times, "system") * TICK_NS);
    wire_put_number(&part, 3, files_number(times, "user") * TICK_NS);
    wire_put_message(to, 1, &part);
    put_keys(g, CGROUP_CPU, "cpu.stat", NAMES("nr_periods", "nr_throttled", "throttled_time"), 1,
             &part);
    wire_put_message(to, 2, &part);
}

static void put_memory_1(const struct cgroup *g, struct buf *to)
{
    static const char *const kinds[] = {"memory", "memory.memsw", "memory.kmem", "memory.kmem.tcp"};
    enum { FIRST_KIND = 33 };
    BUF(part);

    put_keys(g, CGROUP_MEMORY, "memory.stat",
             NAMES("cache", "rss", "rss_huge", "mapped_file", "dirty", "writeback", "pgpgin",
                   "pgpgout", "pgfault", "pgmajfault", "inactive_anon", "active_anon",
                   "inactive_file", "active_file", "unevictable", "hierarchical_memory_limit",
                   "hierarchical_memsw_limit", "total_cache", "total_rss", "total_rss_huge",
                   "total_mapped_file", "total_dirty", "total_writeback", "total_pgpgin",
                   "total_pgpgout", "total_pgfault", "total_pgmajfault", "total_inactive_anon",
                   "total_active_anon", "total_inactive_file", "total_active_file",
                   "total_unevictable"),
             1, to);
    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++) {
        put_files(g, CGROUP_MEMORY, kinds[i],
                  NAMES("limit_in_bytes", "usage_in_bytes", "max_usage_in_bytes", "failcnt"), 1,
                  &part);
        wire_put_message(to, FIRST_KIND + i, &part);
    }
}

/* Lines such as "8:0 Read 512". */
static void put_blkio(const struct cgroup *g, const char *file, unsigned number, struct buf *to)
{
    BUF(content);
    BUF(entry);

    for (const char *line = cgroup_read(g, CGROUP_BLKIO, file, &content); *line != '\0';
         line = next_line(line)) {
        const char *operation = after(line, " ");

        if (after(line, ":")[0] != '\0') {
            wire_put_bytes(&entry, 1, view_make(operation, strcspn(operation, " \n")));
            wire_put_number(&entry, 3, files_number(line, ""));
            wire_put_number(&entry, 4, files_number(after(line, ":"), ""));
            wire_put_number(&entry, 5, files_number(after(operation, " "), ""));
            wire_put_message(to, number, &entry);
        }
    }
}

static void put_version_1(const struct cgroup *g, struct buf *to)
{
    BUF(content);
    BUF(part);
    uint64_t most = files_number(cgroup_read(g, CGROUP_PIDS, "pids.max", &content), "");

    put_files(g, CGROUP_PIDS, "pids", NAMES("current"), 1, &part);
    wire_put_number(&part, 2, most == UINT64_MAX ? 0 : most); /* no limit is 0 in this version */
    wire_put_message(to, 2, &part);
    put_cpu_1(g, &part);
    wire_put_message(to, 3, &part);
    put_memory_1(g, &part);
    wire_put_message(to, 4, &part);
    put_blkio(g, "blkio.throttle.io_service_bytes", 1, &part);
    put_blkio(g, "blkio.throttle.io_serviced", 2, &part);
    wire_put_message(to, 5, &part);
    put_keys(g, CGROUP_MEMORY, "memory.oom_control",
             NAMES("oom_kill_disable", "under_oom", "oom_kill"), 1, &part);
    wire_put_message(to, 9, &part);
}

/* --- version 2 -------------------------------------------------------------------------------- */

/* Lines such as "some avg10=0.00 avg60=0.00 avg300=0.00 total=7". */
static void put_pressure(const struct cgroup *g, const char *file, unsigned number, struct buf *to)
{
    BUF(content);
    BUF(both);
    BUF(one);

    for (const char *line = cgroup_read(g, CGROUP_MEMORY, file, &content); *line != '\0';
         line = next_line(line)) {
        wire_put_double(&one, 1, strtod(after(line, "avg10="), NULL));
        wire_put_double(&one, 2, strtod(after(line, "avg60="), NULL));
        wire_put_double(&one, 3, strtod(after(line, "avg300="), NULL));
        wire_put_number(&one, 4, files_number(after(line, "total="), ""));
        wire_put_message(&both, line[0] == 's' ? 1 : 2, &one);
    }
    wire_put_bytes(to, number, buf_view(&both));
}

static void put_memory_2(const struct cgroup *g, struct buf *to)
{
    enum { USAGE = 32, PRESSURE = 38 };

    put_keys(g, CGROUP_MEMORY, "memory.stat",
             NAMES("anon", "file", "kernel_stack", "slab", "sock", "shmem", "file_mapped",
                   "file_dirty", "file_writeback", "anon_thp", "inactive_anon", "active_anon",
                   "inactive_file", "active_file", "unevictable", "slab_reclaimable",
                   "slab_unreclaimable", "pgfault", "pgmajfault", "workingset_refault",
                   "workingset_activate", "workingset_nodereclaim", "pgrefill", "pgscan", "pgsteal",
                   "pgactivate", "pgdeactivate", "pglazyfree", "pglazyfreed", "thp_fault_alloc",
                   "thp_collapse_alloc"),
             1, to);
    put_files(g, CGROUP_MEMORY, "memory",
              NAMES("current", "max", "swap.current", "swap.max", "peak", "swap.peak"), USAGE, to);
    put_pressure(g, "memory.pressure", PRESSURE, to);
}

/* Lines such as "8:0 rbytes=512 wbytes=0 rios=1 wios=0". */
static void put_io(const struct cgroup *g, struct buf *to)
{
    static const char *const keys[] = {":", "rbytes=", "wbytes=", "rios=", "wios="};
    BUF(content);
    BUF(entry);

    for (const char *line = cgroup_read(g, CGROUP_BLKIO, "io.stat", &content); *line != '\0';
         line = next_line(line)) {
        wire_put_number(&entry, 1, files_number(line, ""));
        for (unsigned i = 0; i < ARRAY_LEN(keys); i++) {
            wire_put_number(&entry, 2 + i, files_number(after(line, keys[i]), ""));
        }
        wire_put_message(to, 1, &entry);
    }
    put_pressure(g, "io.pressure", 2, to);
}

static void put_version_2(const struct cgroup *g, struct buf *to)
{
    BUF(part);

    put_files(g, CGROUP_PIDS, "pids", NAMES("current", "max"), 1, &part);
    wire_put_message(to, 1, &part);
    put_keys(g, CGROUP_CPU, "cpu.stat",
             NAMES("usage_usec", "user_usec", "system_usec", "nr_periods", "nr_throttled",
                   "throttled_usec"),
             1, &part);
    put_pressure(g, "cpu.pressure", 7, &part);
    wire_put_message(to, 2, &part);
    put_memory_2(g, &part);
    wire_put_message(to, 4, &part);
    put_io(g, &part);
    wire_put_message(to, 6, &part);
    put_keys(g, CGROUP_MEMORY, "memory.events", NAMES("low", "high", "max", "oom", "oom_kill"), 1,
             &part);
    wire_put_message(to, 8, &part);
}

bool cgroup_put_metrics(const struct cgroup *g, struct buf *to, unsigned number)
{
    BUF(metrics);

    if (g->folders[CGROUP_MEMORY] == NULL || access(g->folders[CGROUP_MEMORY], F_OK) != 0) {
        return false;
    }
    (g->is_unified ? put_version_2 : put_version_1)(g, &metrics);
    wire_put_any(to, number,
                 g->is_unified ? "io.containerd.cgroups.v2.Metrics"
                               : "io.containerd.cgroups.v1.Metrics",
                 buf_view(&metrics));
    return true;
}
