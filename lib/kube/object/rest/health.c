#include "kube/object/rest/health.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"

static const struct {
    const char *name;
    unsigned page;
} pages[] = {
    {"/livez", KUBE_HEALTH_LIVE}, {"/readyz", KUBE_HEALTH_READY}, {"/healthz", KUBE_HEALTH_OLD}};

/* An option of the query: present, or with this value. */
static bool health_option(struct kvs_view query, const char *name, const char *value)
{
    const char *at = query.len == 0 ? "" : query.data;
    const char *end = at + query.len;
    size_t len = strlen(name);

    while (at < end) {
        const char *stop = memchr(at, '&', (size_t)(end - at));
        size_t size = (size_t)((stop == NULL ? end : stop) - at);

        if (size >= len && memcmp(at, name, len) == 0 &&
            (value == NULL ? size == len || at[len] == '='
                           : size > len && at[len] == '=' &&
                                 view_equal_str(view_make(at + len + 1, size - len - 1), value))) {
            return true;
        }
        at += size + 1;
    }
    return false;
}

static unsigned health_page(const struct kube_health_check *checks,
                            const void *ctx,
                            size_t page,
                            struct kvs_view query,
                            struct buf *to)
{
    bool is_well = true;
    struct buf report;

    buf_init(&report);
    for (const struct kube_health_check *check = checks; check->name != NULL; check++) {
        if ((check->pages & pages[page].page) == 0) {
            continue;
        }
        if (health_option(query, "exclude", check->name)) {
            buf_printf(&report, "[+]%s excluded: ok\n", check->name);
        } else if (check->is_well(ctx)) {
            buf_printf(&report, "[+]%s ok\n", check->name);
        } else {
            buf_printf(&report, "[-]%s failed: reason withheld\n", check->name);
            is_well = false;
        }
    }
    if (is_well && !health_option(query, "verbose", NULL)) {
        buf_append_str(to, "ok");
    } else {
        buf_append_view(to, buf_view(&report));
        buf_printf(to, "%s check %s\n", pages[page].name + 1, is_well ? "passed" : "failed");
    }
    to->failed = to->failed || report.failed;
    buf_fini(&report);
    return is_well ? 200 : 500;
}

static unsigned health_one(const struct kube_health_check *checks,
                           const void *ctx,
                           size_t page,
                           struct kvs_view name,
                           struct buf *to)
{
    for (const struct kube_health_check *check = checks; check->name != NULL; check++) {
        if ((check->pages & pages[page].page) != 0 && view_equal_str(name, check->name)) {
            bool is_well = check->is_well(ctx);

            buf_append_str(to, is_well ? "ok" : "internal server error: health check failed\n");
            return is_well ? 200 : 500;
        }
    }
    return 0;
}

unsigned kube_health(const struct kube_health_check *checks,
                     const void *ctx,
                     struct kvs_view path,
                     struct kvs_view query,
                     struct buf *to)
{
    const char *text = path.data;

    for (size_t i = 0; i < ARRAY_LEN(pages); i++) {
        size_t len = strlen(pages[i].name);

        if (path.len < len || memcmp(text, pages[i].name, len) != 0) {
            continue;
        }
        if (path.len == len) {
            return health_page(checks, ctx, i, query, to);
        }
        if (text[len] == '/') {
            return health_one(checks, ctx, i, view_make(text + len + 1, path.len - len - 1), to);
        }
    }
    return 0;
}

void kube_health_metrics(const struct kube_health_check *checks, const void *ctx, struct buf *to)
{
    buf_append_str(to, "# HELP kubernetes_healthcheck 1 if the health check passes, else 0.\n"
                       "# TYPE kubernetes_healthcheck gauge\n");
    for (const struct kube_health_check *check = checks; check->name != NULL; check++) {
        for (size_t i = 0; i < ARRAY_LEN(pages); i++) {
            if ((check->pages & pages[i].page) != 0) {
                buf_printf(to, "kubernetes_healthcheck{name=\"%s\",type=\"%s\"} %d\n", check->name,
                           pages[i].name + 1, check->is_well(ctx));
            }
        }
    }
}

bool kube_health_path(const struct kube_health_check *checks, size_t i, char *to, size_t size)
{
    for (size_t page = 0; page < ARRAY_LEN(pages); page++) {
        if (i-- == 0) {
            (void)snprintf(to, size, "%s", pages[page].name);
            return true;
        }
        for (const struct kube_health_check *check = checks; check->name != NULL; check++) {
            if ((check->pages & pages[page].page) != 0 && i-- == 0) {
                (void)snprintf(to, size, "%s/%s", pages[page].name, check->name);
                return true;
            }
        }
    }
    return false;
}
