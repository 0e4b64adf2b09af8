#include "placement.h"

#include <err.h>
#include <stdio.h>
#include <string.h>

#include "flags/flags.h"
#include "kube/node/kubelet/pairs.h"
#include "kube/object/text/quote.h"

enum { NUMA_NODES_DEFAULT = 8 };

static int refuse(struct buf *why, const char *field, struct kvs_view word, const char *problem)
{
    buf_printf(why, "%s: ", field);
    kube_quote(why, word);
    buf_printf(why, " %s", problem);
    return KVS_E_INVALID;
}

/* The same spellings as for a flag. */
static bool parse_as(enum flag_type type, struct kvs_view value, void *to)
{
    const struct flag flag = {.type = type, .target = to};
    char text[24];

    return snprintf(text, sizeof text, "%.*s", PRINT_VIEW(value)) < (int)sizeof text &&
           flag_assign(&flag, text) == 0;
}

static int read_switch(
    const char *field, struct kvs_view name, struct kvs_view value, bool *to, struct buf *why)
{
    return parse_as(FLAG_BOOL, value, to) ? 0 : refuse(why, field, name, "must be true or false");
}

static int read_cpu_option(struct kvs_view name,
                           struct kvs_view value,
                           struct kubelet_placement *p,
                           struct buf *why)
{
    static const char field[] = "cpuManagerPolicyOptions";
    const struct {
        const char *name;
        bool *to;
    } options[] = {{"full-pcpus-only", &p->whole_cores},
                   {"distribute-cpus-across-numa", &p->across_numa},
                   {"strict-cpu-reservation", &p->strict_reservation},
                   {"prefer-align-cpus-by-uncorecache", &p->by_cache}};

    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        if (view_equal_str(name, options[i].name)) {
            return read_switch(field, name, value, options[i].to, why);
        }
    }
    return refuse(why, field, name, "is unknown, or an alpha option");
}

static int read_numa_option(struct kvs_view name,
                            struct kvs_view value,
                            struct kubelet_placement *p,
                            struct buf *why)
{
    static const char field[] = "topologyManagerPolicyOptions";
    int64_t most = 0;

    if (view_equal_str(name, "prefer-closest-numa-nodes")) {
        return read_switch(field, name, value, &p->prefers_closest, why);
    }
    if (!view_equal_str(name, "max-allowable-numa-nodes")) {
        return refuse(why, field, name, "is unknown");
    }
    if (!parse_as(FLAG_I64, value, &most) || most < NUMA_NODES_DEFAULT || most > KUBELET_NUMA_MAX) {
        return refuse(why, field, name, "must be a number from 8 to 12");
    }
    p->numa_nodes_max = (unsigned)most;
    return 0;
}

static int
read_numa_policy(const struct kubelet_settings *s, struct kubelet_placement *p, struct buf *why)
{
    static const char *const names[] = {[KUBELET_NUMA_NONE] = "none",
                                        [KUBELET_NUMA_BEST_EFFORT] = "best-effort",
                                        [KUBELET_NUMA_RESTRICTED] = "restricted",
                                        [KUBELET_NUMA_SINGLE] = "single-numa-node"};
    struct kvs_view policy = view_str(s->numa_policy);
    struct kvs_view scope = view_str(s->numa_scope);

    p->aligns_pods = view_equal_str(scope, "pod");
    if (scope.len > 0 && !p->aligns_pods && !view_equal_str(scope, "container")) {
        return refuse(why, "topologyManagerScope", scope, "is not one of: container pod");
    }
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (policy.len == 0 || view_equal_str(policy, names[i])) {
            p->numa_policy = (enum kubelet_numa_policy)i;
            return 0;
        }
    }
    return refuse(why, "topologyManagerPolicy", policy,
                  "is not one of: none best-effort restricted single-numa-node");
}

static int
read_memory_policy(const struct kubelet_settings *s, struct kubelet_placement *p, struct buf *why)
{
    bool reserves = false;

    for (size_t node = 0; node < KUBELET_NUMA_MAX; node++) {
        reserves = reserves || s->reserved_memory[node] > 0;
    }
    p->pins_memory = strcmp(s->memory_policy, "Static") == 0;
    if (reserves && !p->pins_memory) {
        warnx("warning: reservedMemory has no effect: memoryManagerPolicy is None");
    }
    return p->pins_memory && !reserves
               ? refuse(why, "memoryManagerPolicy", view_str("Static"), "needs reservedMemory")
               : 0;
}

int placement_read(struct kubelet_settings *s, struct buf *why)
{
    bool is_static = strcmp(s->cpu_policy, "static") == 0;
    struct kubelet_placement *p = &s->placement;
    const char *cpu_options = s->cpu_options;
    const char *numa_options = s->numa_options;
    struct kvs_view name;
    struct kvs_view value;
    int err;

    *p = (struct kubelet_placement){.numa_nodes_max = NUMA_NODES_DEFAULT};
    err = read_numa_policy(s, p, why);
    err = err != 0 ? err : read_memory_policy(s, p, why);
    while (err == 0 && kubelet_next_pair(&cpu_options, '=', &name, &value)) {
        err = is_static ? read_cpu_option(name, value, p, why)
                        : refuse(why, "cpuManagerPolicyOptions", name, "needs the policy static");
    }
    while (err == 0 && kubelet_next_pair(&numa_options, '=', &name, &value)) {
        err = read_numa_option(name, value, p, why);
    }
    if (err == 0 && p->by_cache && p->across_numa) {
        buf_append_str(why, "cpuManagerPolicyOptions: prefer-align-cpus-by-uncorecache and "
                            "distribute-cpus-across-numa exclude each other");
        err = KVS_E_INVALID;
    }
    return err;
}
