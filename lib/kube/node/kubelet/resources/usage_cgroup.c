/* Usage, limits, throttling and OOM kills, from the files of a cgroup. */
#include <stdlib.h>
#include <string.h>

#include "kube/node/kubelet/resources/usage.h"

#define LIMIT_MAX (UINT64_C(1) << 62)
#define TICK_NS   UINT64_C(10000000) /* USER_HZ is 100 on all of our architectures */

struct source {
    const char *controller;
    const char *file;
    /* The prefix of its line; "": the file is a number; NULL: its second word is. */
    const char *key;
    uint64_t factor; /* 0: the value is the number of lines */
};

/* By cgroup version. */
static const struct source sources[2][KUBELET_CGROUP_VALUES] = {
    {
        [KUBELET_CFS_PERIODS] = {"cpu", "cpu.stat", "nr_periods ", 1},
        [KUBELET_CFS_THROTTLED] = {"cpu", "cpu.stat", "nr_throttled ", 1},
        [KUBELET_CFS_THROTTLED_NS] = {"cpu", "cpu.stat", "throttled_time ", 1},
        [KUBELET_CACHE_BYTES] = {"memory", "memory.stat", "total_cache ", 1},
        [KUBELET_SWAP_BYTES] = {"memory", "memory.stat", "total_swap ", 1},
        [KUBELET_OOM_KILLS] = {"memory", "memory.oom_control", "oom_kill ", 1},
        [KUBELET_CPU_QUOTA_US] = {"cpu", "cpu.cfs_quota_us", "", 1},
        [KUBELET_CPU_PERIOD_US] = {"cpu", "cpu.cfs_period_us", "", 1},
        [KUBELET_CPU_SHARES] = {"cpu", "cpu.shares", "", 1},
        [KUBELET_MEMORY_LIMIT_BYTES] = {"memory", "memory.limit_in_bytes", "", 1},
        [KUBELET_SWAP_LIMIT_BYTES] = {"memory", "memory.memsw.limit_in_bytes", "", 1},
        [KUBELET_RESERVATION_BYTES] = {"memory", "memory.soft_limit_in_bytes", "", 1},
        [KUBELET_CPU_NS] = {"cpuacct", "cpuacct.usage", "", 1},
        [KUBELET_CPU_USER_NS] = {"cpuacct", "cpuacct.stat", "user ", TICK_NS},
        [KUBELET_CPU_SYSTEM_NS] = {"cpuacct", "cpuacct.stat", "system ", TICK_NS},
        [KUBELET_USED_BYTES] = {"memory", "memory.usage_in_bytes", "", 1},
        [KUBELET_PEAK_BYTES] = {"memory", "memory.max_usage_in_bytes", "", 1},
        [KUBELET_LIMIT_HITS] = {"memory", "memory.failcnt", "", 1},
        [KUBELET_RSS_BYTES] = {"memory", "memory.stat", "total_rss ", 1},
        [KUBELET_MAPPED_BYTES] = {"memory", "memory.stat", "total_mapped_file ", 1},
        [KUBELET_ACTIVE_FILE_BYTES] = {"memory", "memory.stat", "total_active_file ", 1},
        [KUBELET_INACTIVE_FILE_BYTES] = {"memory", "memory.stat", "total_inactive_file ", 1},
        [KUBELET_PAGE_FAULTS] = {"memory", "memory.stat", "pgfault ", 1},
        [KUBELET_MAJOR_PAGE_FAULTS] = {"memory", "memory.stat", "pgmajfault ", 1},
        [KUBELET_PROCESSES] = {"memory", "cgroup.procs", "", 0},
        [KUBELET_THREADS] = {"pids", "pids.current", "", 1},
    },
    {
        [KUBELET_CFS_PERIODS] = {"cpu", "cpu.stat", "nr_periods ", 1},
        [KUBELET_CFS_THROTTLED] = {"cpu", "cpu.stat", "nr_throttled ", 1},
        [KUBELET_CFS_THROTTLED_NS] = {"cpu", "cpu.stat", "throttled_usec ", 1000},
        [KUBELET_CACHE_BYTES] = {"memory", "memory.stat", "file ", 1},
        [KUBELET_SWAP_BYTES] = {"memory", "memory.swap.current", "", 1},
        [KUBELET_OOM_KILLS] = {"memory", "memory.events", "oom_kill ", 1},
        [KUBELET_CPU_QUOTA_US] = {"cpu", "cpu.max", "", 1},
        [KUBELET_CPU_PERIOD_US] = {"cpu", "cpu.max", NULL, 1},
        [KUBELET_CPU_SHARES] = {"cpu", "cpu.weight", "", 1},
        [KUBELET_MEMORY_LIMIT_BYTES] = {"memory", "memory.max", "", 1},
        [KUBELET_SWAP_LIMIT_BYTES] = {"memory", "memory.swap.max", "", 1},
        [KUBELET_RESERVATION_BYTES] = {"memory", "memory.min", "", 1},
        [KUBELET_CPU_NS] = {"cpu", "cpu.stat", "usage_usec ", 1000},
        [KUBELET_CPU_USER_NS] = {"cpu", "cpu.stat", "user_usec ", 1000},
        [KUBELET_CPU_SYSTEM_NS] = {"cpu", "cpu.stat", "system_usec ", 1000},
        [KUBELET_USED_BYTES] = {"memory", "memory.current", "", 1},
        [KUBELET_PEAK_BYTES] = {"memory", "memory.peak", "", 1},
        [KUBELET_LIMIT_HITS] = {"memory", "memory.events", "max ", 1},
        [KUBELET_RSS_BYTES] = {"memory", "memory.stat", "anon ", 1},
        [KUBELET_MAPPED_BYTES] = {"memory", "memory.stat", "file_mapped ", 1},
        [KUBELET_ACTIVE_FILE_BYTES] = {"memory", "memory.stat", "active_file ", 1},
        [KUBELET_INACTIVE_FILE_BYTES] = {"memory", "memory.stat", "inactive_file ", 1},
        [KUBELET_PAGE_FAULTS] = {"memory", "memory.stat", "pgfault ", 1},
        [KUBELET_MAJOR_PAGE_FAULTS] = {"memory", "memory.stat", "pgmajfault ", 1},
        [KUBELET_PROCESSES] = {"memory", "cgroup.procs", "", 0},
        [KUBELET_THREADS] = {"pids", "pids.current", "", 1},
    },
};

/* False if the key is missing or no number follows it, as in "max" and "-1". */
static bool find_number(const struct buf *text, const struct source *s, uint64_t *ret_value)
{
    const char *at = (const char *)text->data;
    size_t len = s->key != NULL ? strlen(s->key) : 1;

    at = s->key != NULL ? at : strchr(at, ' ');
    while (at != NULL && s->key != NULL && strncmp(at, s->key, len) != 0) {
        at = strchr(at, '\n');
        at = at != NULL ? at + 1 : NULL;
    }
    if (at == NULL || at[len] < '0' || at[len] > '9') {
        return false;
    }
    *ret_value = strtoull(at + len, NULL, 10) * s->factor;
    return true;
}

static uint64_t count_lines(const struct buf *text)
{
    uint64_t n = 0;

    for (size_t i = 0; i < text->len; i++) {
        n += text->data[i] == '\n';
    }
    return n;
}

static void take_value(const struct buf *text,
                       const struct source *s,
                       size_t i,
                       struct kubelet_cgroup_usage *to)
{
    if (s->factor == 0) {
        to->values[i] = count_lines(text);
        to->is_known[i] = to->values[i] > 0;
        return;
    }
    to->is_known[i] = find_number(text, s, &to->values[i]);
    if (i == KUBELET_SWAP_LIMIT_BYTES) {
        to->limits_swap = to->is_known[i] && to->values[i] <= LIMIT_MAX;
    }
    /* No limit is "max", or a huge number. */
    if (i >= KUBELET_MEMORY_LIMIT_BYTES && i <= KUBELET_RESERVATION_BYTES) {
        to->is_known[i] = text->len > 1;
        to->values[i] = to->values[i] > LIMIT_MAX ? 0 : to->values[i];
    }
}

void kubelet_usage_cgroup(int version,
                          kubelet_cgroup_read_fn *read_file,
                          void *ctx,
                          struct kubelet_cgroup_usage *ret_usage)
{
    const struct source *all = sources[version - 1];
    bool is_taken[KUBELET_CGROUP_VALUES] = {false};
    BUF(text);
    uint64_t *values = ret_usage->values;
    bool *is_known = ret_usage->is_known;

    *ret_usage = (struct kubelet_cgroup_usage){0};
    for (size_t first = 0; first < KUBELET_CGROUP_VALUES; first++) {
        if (is_taken[first]) {
            continue;
        }
        buf_clear(&text);
        read_file(ctx, all[first].controller, all[first].file, &text);
        buf_append_u8(&text, 0);
        for (size_t i = first; i < KUBELET_CGROUP_VALUES; i++) {
            if (strcmp(all[i].file, all[first].file) == 0) {
                take_value(&text, &all[i], i, ret_usage);
                is_taken[i] = true;
            }
        }
    }
    for (size_t i = KUBELET_CFS_PERIODS; i <= KUBELET_CFS_THROTTLED_NS; i++) {
        is_known[i] = is_known[i] && is_known[KUBELET_CPU_QUOTA_US];
    }
    /* Weights from 1 to 10,000 stand for shares from 2 to 262,144. */
    if (version == 2 && values[KUBELET_CPU_SHARES] > 0) {
        values[KUBELET_CPU_SHARES] = 2 + (values[KUBELET_CPU_SHARES] - 1) * 262142 / 9999;
    }
}

bool kubelet_usage_of_cgroup(const struct kubelet_cgroup_usage *cgroup,
                             int64_t at_ms,
                             struct kubelet_usage *ret_usage)
{
    uint64_t used = cgroup->values[KUBELET_USED_BYTES];
    uint64_t inactive = cgroup->values[KUBELET_INACTIVE_FILE_BYTES];

    if (used == 0 || !cgroup->is_known[KUBELET_CPU_NS]) {
        return false;
    }
    *ret_usage = (struct kubelet_usage){.at_ms = at_ms,
                                        .cpu_ns = cgroup->values[KUBELET_CPU_NS],
                                        .used_bytes = used,
                                        .working_bytes = used > inactive ? used - inactive : 0,
                                        .rss_bytes = cgroup->values[KUBELET_RSS_BYTES]};
    return true;
}

/* "ID", "crio-ID", "cri-containerd-ID.scope", "docker-ID.scope"; not CRI-O's monitor beside it. */
bool kubelet_usage_is_cgroup_of(const char *name, const char *id)
{
    const char *at = id[0] != '\0' ? strstr(name, id) : NULL;
    const char *rest = at != NULL ? at + strlen(id) : NULL;

    return at != NULL && (at == name || at[-1] == '-') &&
           (rest[0] == '\0' || strcmp(rest, ".scope") == 0) && strstr(name, "conmon-") == NULL;
}
