/* Access reviews, which are answered and not stored. Any thread. */
#ifndef KUBE_KINDS_REVIEW_H
#define KUBE_KINDS_REVIEW_H

#include "kube/object/kinds/strategy.h"

enum kube_review_kind { KUBE_REVIEW_SELF, KUBE_REVIEW_OTHER, KUBE_REVIEW_LOCAL };

/* Appends to `errors`. The metadata must already lack what the server removes from every new
 * object. */
void kube_review_validate(const struct kube_change *change,
                          enum kube_review_kind kind,
                          yyjson_mut_val *review,
                          struct kube_errors *errors);

/* Reads the selectors of valid resourceAttributes. Appends them as text to `fields` and `labels`,
 * and what was not understood to `ignored`, after a "; " if that has text. Selectors only narrow a
 * request, so ignoring a part never allows more. Out of memory marks the buffers. */
void kube_review_selectors(yyjson_mut_val *attributes,
                           struct buf *fields,
                           struct buf *labels,
                           struct buf *ignored);

#endif
