#include "kube/node/kubelet/resources/cpu_spread.h"

#include <stdlib.h>

#include "base/alloc.h"

struct share {
    unsigned numa;
    unsigned socket;
    int64_t unused;
    int64_t unused_in_socket; /* of all its nodes */
    int64_t count;
};

static int by_most_unused(const void *a, const void *b)
{
    const struct share *x = a;
    const struct share *y = b;

    if (x->unused != y->unused) {
        return x->unused > y->unused ? -1 : 1;
    }
    if (x->unused_in_socket != y->unused_in_socket) {
        return x->unused_in_socket < y->unused_in_socket ? -1 : 1;
    }
    return x->numa < y->numa ? -1 : x->numa > y->numa;
}

/* One for each NUMA node; returns their number. */
static size_t find_shares(const struct kubelet_cpu_machine *machine,
                          const struct kubelet_cpus *unused,
                          struct share *shares)
{
    size_t n = 0;

    for (const struct kubelet_cpu *cpu = machine->cpus; cpu < machine->cpus + machine->n; cpu++) {
        size_t at = 0;

        while (at < n && shares[at].numa != cpu->numa) {
            at++;
        }
        n += at == n;
        shares[at].numa = cpu->numa;
        shares[at].socket = cpu->socket;
        shares[at].unused += kubelet_cpus_has(unused, cpu->id);
    }
    for (size_t i = 0; i < n; i++) {
        for (size_t j = 0; j < n; j++) {
            shares[i].unused_in_socket +=
                shares[j].socket == shares[i].socket ? shares[j].unused : 0;
        }
    }
    qsort(shares, n, sizeof *shares, by_most_unused);
    return n;
}

/* Gives equal parts to the first `n`, and the rest to those that have the most left. */
static bool divide(struct share *shares, size_t n, int64_t count, int64_t unit)
{
    int64_t each = count / (int64_t)n / unit * unit;

    for (size_t i = 0; i < n; i++) {
        shares[i].count = each;
    }
    for (int64_t left = count - each * (int64_t)n; left > 0; left -= unit) {
        struct share *most = shares;

        for (struct share *s = shares; s < shares + n; s++) {
            most = s->unused - s->count > most->unused - most->count ? s : most;
        }
        most->count += unit;
    }
    for (size_t i = 0; i < n; i++) {
        if (shares[i].count > shares[i].unused || each == 0) {
            return false;
        }
    }
    return true;
}

int kubelet_spread_cpus(const struct kubelet_cpu_machine *machine,
                        const struct kubelet_cpus *unused,
                        int64_t count,
                        int64_t unit,
                        struct kubelet_cpus *ret)
{
    struct share *shares = kvs_calloc(machine->n, sizeof *shares);
    size_t n = find_shares(machine, unused, shares);
    size_t used = count % unit == 0 && count <= (int64_t)machine->n ? 1 : n + 1;
    int err = 0;

    while (used <= n && !divide(shares, used, count, unit)) {
        used++;
    }
    *ret = (struct kubelet_cpus){0};
    for (size_t i = 0; err == 0 && used <= n && i < used; i++) {
        struct kubelet_cpus here = {0};
        struct kubelet_cpus chosen;

        for (size_t at = 0; at < machine->n; at++) {
            if (machine->cpus[at].numa == shares[i].numa &&
                kubelet_cpus_has(unused, machine->cpus[at].id)) {
                kubelet_cpus_put(&here, machine->cpus[at].id);
            }
        }
        err = kubelet_choose_cpus(machine, &here, shares[i].count, false, &chosen);
        kubelet_cpus_add(ret, &chosen);
    }
    kvs_free(shares);
    return used <= n ? err : kubelet_choose_cpus(machine, unused, count, false, ret);
}
