/* Rows of tables, cached with their items so that a list parses no object twice. */
#ifndef KUBE_API_ROW_H
#define KUBE_API_ROW_H

#include "kube/object/cache/item.h"
#include "kube/object/printer/printer.h"

/* `row` has just been written: its cells from `begin` to `cells_end` of its buffer, and the item's
 * metadata from `metadata` to the end. Does nothing if the row cannot be cached. */
void api_row_keep(struct kube_item *item,
                  const struct kube_row *row,
                  size_t begin,
                  size_t cells_end,
                  size_t metadata);

/* Appends the cells with current ages. False if the item has no row by this printer. */
bool api_row_cells(const struct kube_item *item,
                   const struct kube_printer *printer,
                   uint64_t now_ns,
                   struct buf *to);

/* Appends the metadata of an item that has a row. */
void api_row_metadata(const struct kube_item *item, struct buf *to);

#endif
