#include "kube/api/api_row.h"

#include "base/alloc.h"
#include "base/view.h"

enum { CELLS_BYTES_MAX = 2048, METADATA_BYTES_MAX = 32 * 1024 };

struct kube_item_row {
    const struct kube_printer *printer;
    uint32_t metadata_at; /* in the item's text */
    uint32_t metadata_len;
    uint32_t len; /* of the cells, which follow the ages */
    uint32_t n_ages;
    struct kube_row_age ages[];
};

void api_row_keep(struct kube_item *item,
                  const struct kube_row *row,
                  size_t begin,
                  size_t cells_end,
                  size_t metadata)
{
    struct kvs_view json = kube_item_json(item);
    struct kvs_view written = view_skip(buf_view(row->to), metadata);
    const char *brace = memchr((const char *)json.data + 1, '{', json.len - 1);
    size_t at = brace == NULL ? 0 : (size_t)(brace - (const char *)json.data);
    size_t len = cells_end - begin;
    struct kube_item_row *kept;

    /* Usually the metadata is the first object in the text, and is shown as it is. */
    if (item->row != NULL || row->to->failed || row->n_ages > KUBE_ROW_AGES_MAX ||
        len > CELLS_BYTES_MAX || written.len > METADATA_BYTES_MAX ||
        !view_has_prefix(view_skip(json, at), written)) {
        return;
    }
    kept = kvs_malloc(sizeof *kept + row->n_ages * sizeof kept->ages[0] + len);
    if (kept == NULL) {
        return;
    }
    *kept = (struct kube_item_row){row->printer, (uint32_t)at, (uint32_t)written.len, (uint32_t)len,
                                   (uint32_t)row->n_ages};
    for (size_t i = 0; i < row->n_ages; i++) {
        kept->ages[i] = row->ages[i];
        kept->ages[i].begin -= (uint32_t)begin;
        kept->ages[i].end -= (uint32_t)begin;
    }
    memcpy(kept->ages + kept->n_ages, row->to->data + begin, len);
    item->row = kept;
}

bool api_row_cells(const struct kube_item *item,
                   const struct kube_printer *printer,
                   uint64_t now_ns,
                   struct buf *to)
{
    const struct kube_item_row *row = item->row;
    const char *cells;
    size_t at = 0;

    if (row == NULL || row->printer != printer) {
        return false;
    }
    cells = (const char *)(row->ages + row->n_ages);
    for (size_t i = 0; i < row->n_ages; i++) {
        buf_append(to, cells + at, row->ages[i].begin - at);
        kube_printer_age(to, row->ages[i].since_ns, now_ns);
        at = row->ages[i].end;
    }
    buf_append(to, cells + at, row->len - at);
    return true;
}

void api_row_metadata(const struct kube_item *item, struct buf *to)
{
    kube_packed_append(&item->json, item->row->metadata_at, item->row->metadata_len, to);
}
