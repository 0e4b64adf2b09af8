/* A container's throttling, cache, swap and OOM kills, from the files of its cgroup. */
#include <stdlib.h>
#include <string.h>

#include "kube/node/kubelet/resources/usage.h"

struct source {
    const char *controller;
    const char *file;
    const char *key; /* the prefix of its line; "": the file is a number */
    uint64_t factor;
};

/* By cgroup version; the CPU quota follows the values. */
static const struct source sources[2][KUBELET_CGROUP_VALUES + 1] = {
    {
        [KUBELET_CFS_PERIODS] = {"cpu", "cpu.stat", "nr_periods ", 1},
        [KUBELET_CFS_THROTTLED] = {"cpu", "cpu.stat", "nr_throttled ", 1},
        [KUBELET_CFS_THROTTLED_NS] = {"cpu", "cpu.stat", "throttled_time ", 1},
        [KUBELET_CACHE_BYTES] = {"memory", "memory.stat", "total_cache ", 1},
        [KUBELET_SWAP_BYTES] = {"memory", "memory.stat", "total_swap ", 1},
        [KUBELET_OOM_KILLS] = {"memory", "memory.oom_control", "oom_kill ", 1},
        [KUBELET_CGROUP_VALUES] = {"cpu", "cpu.cfs_quota_us", "", 1},
    },
    {
        [KUBELET_CFS_PERIODS] = {"cpu", "cpu.stat", "nr_periods ", 1},
        [KUBELET_CFS_THROTTLED] = {"cpu", "cpu.stat", "nr_throttled ", 1},
        [KUBELET_CFS_THROTTLED_NS] = {"cpu", "cpu.stat", "throttled_usec ", 1000},
        [KUBELET_CACHE_BYTES] = {"memory", "memory.stat", "file ", 1},
        [KUBELET_SWAP_BYTES] = {"memory", "memory.swap.current", "", 1},
        [KUBELET_OOM_KILLS] = {"memory", "memory.events", "oom_kill ", 1},
        [KUBELET_CGROUP_VALUES] = {"cpu", "cpu.max", "", 1},
    },
};

/* False if the key is missing or no number follows it, as in "max" and "-1". */
static bool find_number(const struct buf *text, const struct source *s, uint64_t *ret_value)
{
    const char *at = (const char *)text->data;
    size_t len = strlen(s->key);

    while (at != NULL && strncmp(at, s->key, len) != 0) {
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
    uint64_t quota;
    bool is_limited;

    *ret_usage = (struct kubelet_cgroup_usage){0};
    load(read_file, ctx, &all[KUBELET_CGROUP_VALUES], &text);
    is_limited = find_number(&text, &all[KUBELET_CGROUP_VALUES], &quota);
    for (size_t i = is_limited ? 0 : KUBELET_CACHE_BYTES; i < KUBELET_CGROUP_VALUES; i++) {
        if (strcmp(loaded, all[i].file) != 0) {
            load(read_file, ctx, &all[i], &text);
            loaded = all[i].file;
        }
        ret_usage->is_known[i] = find_number(&text, &all[i], &ret_usage->values[i]);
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
