/* A container's limits, throttling, cache, swap and OOM kills, from the files of its cgroup. */
#include <stdlib.h>
#include <string.h>

#include "kube/node/kubelet/resources/usage.h"

#define LIMIT_MAX (UINT64_C(1) << 62)

struct source {
    const char *controller;
    const char *file;
    const char
        *key; /* the prefix of its line; "": the file is a number; NULL: its second word is */
    uint64_t factor;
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

static void
load(kubelet_cgroup_read_fn *read_file, void *ctx, const struct source *s, struct buf *text)
{
    buf_clear(text);
    read_file(ctx, s->controller, s->file, text);
    buf_append_u8(text, 0);
}

void kubelet_usage_cgroup(int version,
                          kubelet_cgroup_read_fn *read_file,
                          void *ctx,
                          struct kubelet_cgroup_usage *ret_usage)
{
    const struct source *all = sources[version - 1];
    const char *loaded = "";
    BUF(text);
    uint64_t *values = ret_usage->values;
    bool *is_known = ret_usage->is_known;

    *ret_usage = (struct kubelet_cgroup_usage){0};
    for (size_t i = 0; i < KUBELET_CGROUP_VALUES; i++) {
        if (strcmp(loaded, all[i].file) != 0) {
            load(read_file, ctx, &all[i], &text);
            loaded = all[i].file;
        }
        is_known[i] = find_number(&text, &all[i], &values[i]);
        if (i == KUBELET_SWAP_LIMIT_BYTES) {
            ret_usage->limits_swap = is_known[i] && values[i] <= LIMIT_MAX;
        }
        if (i >= KUBELET_MEMORY_LIMIT_BYTES) { /* no limit is "max", or a huge number */
            is_known[i] = text.len > 1;
            values[i] = values[i] > LIMIT_MAX ? 0 : values[i];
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

/* "ID", "crio-ID", "cri-containerd-ID.scope", "docker-ID.scope"; not CRI-O's monitor beside it. */
bool kubelet_usage_is_cgroup_of(const char *name, const char *id)
{
    const char *at = id[0] != '\0' ? strstr(name, id) : NULL;
    const char *rest = at != NULL ? at + strlen(id) : NULL;

    return at != NULL && (at == name || at[-1] == '-') &&
           (rest[0] == '\0' || strcmp(rest, ".scope") == 0) && strstr(name, "conmon-") == NULL;
}
