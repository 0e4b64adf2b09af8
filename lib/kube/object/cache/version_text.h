/* Sets the resourceVersion in an object's text without parsing it. Any thread. */
#ifndef KUBE_VERSION_TEXT_H
#define KUBE_VERSION_TEXT_H

#include "base/buf.h"
#include "base/rcbuf.h"

/* Finds where the text has its resourceVersion, or would have it (`*ret_begin == *ret_end`). False
 * if the text is not as servers write built-in kinds. */
bool kube_version_find(struct kvs_view text, size_t *ret_begin, size_t *ret_end);

enum { KUBE_VERSION_MEMBER_MAX = 48 };

/* Writes the member as it stands in that place, with its leading comma. The result is in `to`. */
struct kvs_view kube_version_member(uint64_t revision, char to[KUBE_VERSION_MEMBER_MAX]);

/* The text with `revision` in that place; NULL if out of memory. */
KVS_MUST_USE struct rcbuf *
kube_version_splice(struct kvs_view text, size_t begin, size_t end, uint64_t revision);

/* Appends `text`, which has no resourceVersion, with one at `at`. */
void kube_version_append(struct buf *to, struct kvs_view text, size_t at, uint64_t revision);

#endif
