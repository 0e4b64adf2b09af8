/* The list of what a salvage has lost. */
#include <stdlib.h>

#include "base/alloc.h"
#include "base/view.h"
#include "node/salvage.h"

void salvage_lose(struct salvage *s, struct kvs_loss loss)
{
    struct salvage_report *r = s->report;

    if (arena_copy(&r->names, loss.name, &loss.name) != 0 ||
        arena_copy(&r->names, loss.range_end, &loss.range_end) != 0) {
        r->losses.failed = true;
    }
    buf_append(&r->losses, &loss, sizeof loss);
    r->is.complete = r->is.complete && loss.kind == KVS_LOSS_HISTORY;
    r->is.exact = r->is.exact && loss.kind != KVS_LOSS_UNKNOWN && loss.kind != KVS_LOSS_UNCERTAIN;
}

void salvage_unknown(struct salvage *s, const char *sentence)
{
    salvage_lose(s, (struct kvs_loss){.kind = KVS_LOSS_UNKNOWN, .name = view_str(sentence)});
}

void salvage_doubt(struct salvage *s, struct kvs_view key, struct kvs_view range_end)
{
    salvage_lose(
        s, (struct kvs_loss){.kind = KVS_LOSS_UNCERTAIN, .name = key, .range_end = range_end});
    s->keys_differ = true;
    s->diverged = true;
}

void salvage_doubt_all(struct salvage *s, const char *sentence)
{
    salvage_unknown(s, sentence);
    salvage_doubt(s, view_make("", 1), view_make("", 1));
}

static int loss_compare(const void *left, const void *right)
{
    const struct kvs_loss *a = left;
    const struct kvs_loss *b = right;
    int order = a->kind != b->kind ? (int)a->kind - (int)b->kind : view_compare(a->name, b->name);

    if (order == 0) {
        order = view_compare(a->range_end, b->range_end);
    }
    return order != 0 ? order : (a->first > b->first) - (a->first < b->first);
}

int salvage_report_end(struct salvage_report *report)
{
    struct kvs_loss *all = (void *)report->losses.data;
    size_t n = report->losses.len / sizeof *all;

    if (n > 1) {
        qsort(all, n, sizeof *all, loss_compare);
    }
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || loss_compare(&all[i], &all[i - 1]) != 0) {
            all[report->is.n_losses++] = all[i];
        }
    }
    report->is.losses = all;
    return report->losses.failed ? KVS_E_NOMEM : 0;
}

void kvs_salvage_report_free(struct kvs_salvage_report *report)
{
    if (report != NULL) {
        struct salvage_report *r = container_of(report, struct salvage_report, is);

        buf_fini(&r->losses);
        arena_fini(&r->names);
        kvs_free(r);
    }
}
