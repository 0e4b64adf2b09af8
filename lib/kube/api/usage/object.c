/* Writes metrics as API objects. Names and labels need no JSON escaping: the API server has
 * validated them. */
#include "base/view.h"
#include "kube/object/text/duration.h"
#include "kube/object/text/quantity.h"
#include "kube/object/text/timestamp.h"
#include "kube/api/usage/usage_int.h"

enum { NS_PER_MS = 1000000, NANO = -9 };

static int64_t window_ms(const struct usage_container *c)
{
    return c->now.at_ms - c->before.at_ms;
}

static bool has_rate(const struct usage_container *c)
{
    return c->before.at_ms > 0 && window_ms(c) > 0;
}

bool usage_page_is_complete(const struct usage_page *p)
{
    return has_rate(&p->node);
}

static void write_amount(const struct kube_quantity *q, const char *name, struct buf *to)
{
    char text[KUBE_QUANTITY_TEXT_MAX];

    (void)kube_quantity_print(q, text);
    buf_printf(to, "\"%s\":\"%s\"", name, text);
}

static void write_usage(const struct usage_container *c, struct buf *to)
{
    double nano_cores = (double)(c->now.cpu_ns - c->before.cpu_ns) * 1000 / (double)window_ms(c);
    const struct kube_quantity cpu = kube_quantity_make(
        (int64_t)(nano_cores < 1e18 ? nano_cores : 1e18), NANO, KUBE_QUANTITY_DECIMAL_SI);
    const struct kube_quantity memory =
        kube_quantity_make((int64_t)c->now.memory_bytes, 0, KUBE_QUANTITY_BINARY_SI);

    buf_append_str(to, "\"usage\":{");
    write_amount(&cpu, "cpu", to);
    buf_append_str(to, ",");
    write_amount(&memory, "memory", to);
    buf_append_str(to, "}");
}

static void write_time(int64_t seconds, const char *name, struct buf *to)
{
    char text[KUBE_TIME_TEXT_MAX];

    (void)kube_time_print((struct kube_time){.seconds = seconds}, text);
    buf_printf(to, "\"%s\":\"%s\"", name, text);
}

static void write_metadata(const struct kube_item *item, int64_t now_s, struct buf *to)
{
    buf_printf(to, "\"metadata\":{\"name\":\"%.*s\",", (int)item->name.len,
               (const char *)item->name.data);
    if (item->namespace.len > 0) {
        buf_printf(to, "\"namespace\":\"%.*s\",", (int)item->namespace.len,
                   (const char *)item->namespace.data);
    }
    write_time(now_s, "creationTimestamp", to);
    for (size_t i = 0; i < item->n_labels; i++) {
        const struct kube_label *l = &item->labels[i];

        buf_printf(to, "%s\"%.*s\":\"%.*s\"", i == 0 ? ",\"labels\":{" : ",", (int)l->key.len,
                   (const char *)l->key.data, (int)l->value.len, (const char *)l->value.data);
    }
    buf_append_str(to, item->n_labels > 0 ? "}}," : "},");
}

static void write_window(const struct usage_container *c, struct buf *to)
{
    char text[KUBE_DURATION_TEXT_MAX];

    write_time(c->now.at_ms / 1000, "timestamp", to);
    (void)kube_duration_print(window_ms(c) * NS_PER_MS, text);
    buf_printf(to, ",\"window\":\"%s\",", text);
}

bool usage_write_node(const struct usage_page *p,
                      const struct kube_item *item,
                      const char *version,
                      int64_t now_s,
                      struct buf *to)
{
    if (!has_rate(&p->node)) {
        return false;
    }
    buf_printf(to, "{\"kind\":\"NodeMetrics\",\"apiVersion\":\"metrics.k8s.io/%s\",", version);
    write_metadata(item, now_s, to);
    write_window(&p->node, to);
    write_usage(&p->node, to);
    buf_append_str(to, "}");
    return true;
}

/* The index of a pod's first container, or where it would be inserted. */
static size_t find_pod(const struct usage_page *p, const struct usage_container *first)
{
    size_t low = 0;
    size_t high = p->n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (usage_compare(&p->containers[middle], first) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

bool usage_write_pod(const struct usage_page *p,
                     const struct kube_item *item,
                     const char *version,
                     int64_t now_s,
                     struct buf *to)
{
    const struct usage_container first = {.namespace = item->namespace, .pod = item->name};
    size_t from = find_pod(p, &first);
    const struct usage_container *earliest = NULL;
    size_t end;

    for (end = from; end < p->n && view_equal(p->containers[end].pod, item->name) &&
                     view_equal(p->containers[end].namespace, item->namespace);
         end++) {
        const struct usage_container *c = &p->containers[end];

        if (!has_rate(c)) {
            return false;
        }
        earliest = earliest == NULL || c->now.at_ms < earliest->now.at_ms ? c : earliest;
    }
    if (earliest == NULL) {
        return false;
    }
    buf_printf(to, "{\"kind\":\"PodMetrics\",\"apiVersion\":\"metrics.k8s.io/%s\",", version);
    write_metadata(item, now_s, to);
    write_window(earliest, to);
    buf_append_str(to, "\"containers\":[");
    for (size_t i = from; i < end; i++) {
        buf_printf(to, "%s{\"name\":\"%.*s\",", i == from ? "" : ",",
                   (int)p->containers[i].name.len, (const char *)p->containers[i].name.data);
        write_usage(&p->containers[i], to);
        buf_append_str(to, "}");
    }
    buf_append_str(to, "]}");
    return true;
}
