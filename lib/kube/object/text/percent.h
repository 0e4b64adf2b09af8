/* Percent-encoding for the parts of a URL. Pure; any thread. */
#ifndef KUBE_PERCENT_H
#define KUBE_PERCENT_H

#include <ctype.h>
#include <string.h>

#include "base/buf.h"

#define PERCENT_UNRESERVED "-._~"

/* Appends `text`, with each byte escaped that is not an ASCII letter, a digit or in `kept`. */
static inline void percent_encode(struct buf *to, struct kvs_view text, const char *kept)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = ((const uint8_t *)text.data)[i];

        if (c != 0 && c < 0x7f && (isalnum(c) || strchr(kept, c) != NULL)) {
            buf_append_u8(to, c);
        } else {
            buf_printf(to, "%%%02X", c);
        }
    }
}

#endif
