/* The availability of APIServices in /metrics, as their stored conditions have it. */
#include <stdio.h>

#include "base/metrics.h"
#include "base/view.h"
#include "kube/api/forward/extension_int.h"

static const struct metrics_spec outages = {
    .name = "aggregator_unavailable_apiservice_total",
    .help = "[ALPHA] How often an APIService that was available has become unavailable."};

void extension_outage_begin(const struct api_extension *e)
{
    char name[METRICS_VALUE_BYTES];

    (void)snprintf(e->set->outage, sizeof e->set->outage, "name=\"%s\",reason=\"%s\"",
                   metrics_label_value(e->name, name), e->reason);
}

void extensions_outage_end(struct api_extensions *x, bool written)
{
    if (written && x->outage[0] != '\0') {
        metrics_family_add(&x->outages, &outages, x->outage, 1);
    }
    x->outage[0] = '\0';
}

static void write_unavailable(const char *name, const struct kube_item *item, struct buf *to)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    char value[METRICS_VALUE_BYTES];
    yyjson_mut_val *condition;
    yyjson_mut_doc *doc;

    if (kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) != 0) {
        return;
    }
    condition = kube_condition_find(yyjson_mut_doc_get_root(doc), "Available");
    if (condition != NULL) {
        buf_printf(to, "%s{name=\"%s\"} %d\n", name, metrics_label_value(item->name, value),
                   !kube_json_is(condition, "status", "True"));
    }
    yyjson_mut_doc_free(doc);
}

void api_extensions_metrics(const struct api_extensions *x, struct buf *to)
{
    static const char name[] = "aggregator_unavailable_apiservice";
    struct kube_keymap_at at = kube_cache_seek(x->cache, view_make(NULL, 0));
    const struct kube_item *item;

    metrics_head(to, name, "gauge", "[ALPHA] 1 if the APIService is unavailable, else 0.");
    while ((item = kube_cache_next(x->cache, &at, view_make(NULL, 0))) != NULL) {
        write_unavailable(name, item, to);
    }
    metrics_family_write(&x->outages, &outages, to);
}
