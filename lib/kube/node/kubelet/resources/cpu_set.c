#include "kube/node/kubelet/resources/cpu_set.h"

#include "base/view.h"

void kubelet_cpus_add(struct kubelet_cpus *to, const struct kubelet_cpus *more)
{
    for (size_t i = 0; i < ARRAY_LEN(to->words); i++) {
        to->words[i] |= more->words[i];
    }
}

void kubelet_cpus_remove(struct kubelet_cpus *from, const struct kubelet_cpus *some)
{
    for (size_t i = 0; i < ARRAY_LEN(from->words); i++) {
        from->words[i] &= ~some->words[i];
    }
}

bool kubelet_cpus_contain(const struct kubelet_cpus *set, const struct kubelet_cpus *part)
{
    struct kubelet_cpus outside = *part;

    kubelet_cpus_remove(&outside, set);
    return kubelet_cpus_count(&outside) == 0;
}

unsigned kubelet_cpus_count(const struct kubelet_cpus *set)
{
    unsigned n = 0;

    for (size_t i = 0; i < ARRAY_LEN(set->words); i++) {
        n += (unsigned)__builtin_popcountll(set->words[i]);
    }
    return n;
}

static bool take_number(struct kvs_view *text, unsigned *ret_cpu)
{
    const char *digits = text->data;
    size_t n = 0;

    *ret_cpu = 0;
    while (n < text->len && digits[n] >= '0' && digits[n] <= '9' && *ret_cpu < KUBELET_CPUS_MAX) {
        *ret_cpu = *ret_cpu * 10 + (unsigned)(digits[n++] - '0');
    }
    *text = view_skip(*text, n);
    return n > 0 && *ret_cpu < KUBELET_CPUS_MAX;
}

bool kubelet_cpus_parse(struct kvs_view text, struct kubelet_cpus *ret)
{
    *ret = (struct kubelet_cpus){0};
    text = view_trim_space(text);
    for (bool more = text.len > 0; more; more = view_cut_prefix(text, ",", &text)) {
        unsigned first;
        unsigned last;

        if (!take_number(&text, &first)) {
            return false;
        }
        last = first;
        if (view_cut_prefix(text, "-", &text) && (!take_number(&text, &last) || last < first)) {
            return false;
        }
        for (unsigned cpu = first; cpu <= last; cpu++) {
            kubelet_cpus_put(ret, cpu);
        }
    }
    return text.len == 0;
}

void kubelet_cpus_print(const struct kubelet_cpus *set, struct buf *to)
{
    const char *gap = "";

    for (unsigned cpu = 0; cpu < KUBELET_CPUS_MAX; cpu++) {
        unsigned first = cpu;

        if (!kubelet_cpus_has(set, cpu)) {
            continue;
        }
        while (cpu + 1 < KUBELET_CPUS_MAX && kubelet_cpus_has(set, cpu + 1)) {
            cpu++;
        }
        buf_printf(to, "%s%u", gap, first);
        if (cpu > first) {
            buf_printf(to, "-%u", cpu);
        }
        gap = ",";
    }
}
