#include "kube/node/kubelet/resources/usage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/view.h"

void kubelet_usage_add(struct kubelet_usage *sum, const struct kubelet_usage *more)
{
    sum->at_ms = more->at_ms > sum->at_ms ? more->at_ms : sum->at_ms;
    sum->cpu_ns += more->cpu_ns;
    sum->used_bytes += more->used_bytes;
    sum->working_bytes += more->working_bytes;
    sum->rss_bytes += more->rss_bytes;
    sum->nano_cores += more->nano_cores;
    sum->has_rate = sum->has_rate || more->has_rate;
    sum->is_absent = sum->is_absent || more->is_absent;
}

void kubelet_usage_rate(struct kube_answer_cache *before,
                        const char *id,
                        struct kubelet_usage *usage)
{
    enum { LEAST_MS = 1000, KEPT_MS = 600 * 1000 };
    struct kvs_view known;
    struct kubelet_usage last;

    if (kube_answer_cache_get(before, view_str(id), (uint64_t)usage->at_ms, &known)) {
        memcpy(&last, known.data, sizeof last);
        if (usage->at_ms < last.at_ms + LEAST_MS) {
            usage->nano_cores = last.nano_cores;
            usage->has_rate = last.has_rate;
            return;
        }
        usage->has_rate = usage->cpu_ns >= last.cpu_ns;
        usage->nano_cores = usage->has_rate ? (usage->cpu_ns - last.cpu_ns) * 1000 /
                                                  (uint64_t)(usage->at_ms - last.at_ms)
                                            : 0;
    }
    kube_answer_cache_put(before, view_str(id), view_make(usage, sizeof *usage),
                          (uint64_t)usage->at_ms + KEPT_MS);
}

/* --- interfaces ------------------------------------------------------------------------------- */

static bool link_counts(const char *name, size_t len)
{
    static const char *const others[] = {"lo", "veth", "docker"}; /* as in cAdvisor */

    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        size_t n = strlen(others[i]);

        if (len >= n && memcmp(name, others[i], n) == 0) {
            return false;
        }
    }
    return len > 0;
}

/* "  eth0: 1 2 3 4 ...": eight columns of what was received, eight of what was sent. */
static bool read_link(const char *at, struct kubelet_link *ret)
{
    enum { COLUMNS = 8 };
    size_t len;

    at += strspn(at, " ");
    len = strcspn(at, ":\n");
    if (at[len] != ':' || !link_counts(at, len)) {
        return false;
    }
    *ret = (struct kubelet_link){0};
    (void)snprintf(ret->name, sizeof ret->name, "%.*s", (int)len, at);
    at += len + 1;
    for (int i = 0; i < 2 * COLUMNS; i++) {
        uint64_t count = strtoull(at, (char **)(uintptr_t)&at, 10);

        if (i % COLUMNS < KUBELET_LINK_COUNTS) {
            (i < COLUMNS ? ret->received : ret->sent)[i % COLUMNS] = count;
        }
    }
    return true;
}

struct kubelet_links kubelet_usage_links(const char *text, struct arena *arena)
{
    struct kubelet_links links = {0};
    size_t n_lines = 1;

    for (const char *end = text; (end = strchr(end, '\n')) != NULL; end++) {
        n_lines++;
    }
    links.items = arena_calloc(arena, n_lines, sizeof *links.items);
    while (*text != '\0') {
        links.n += read_link(text, &links.items[links.n]);
        text += strcspn(text, "\n");
        text += *text == '\n';
    }
    return links;
}
