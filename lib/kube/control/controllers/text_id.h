/* Texts as keys of struct map: names and uids by their sum of 64 bits. */
#ifndef KUBE_CONTROLLERS_TEXT_ID_H
#define KUBE_CONTROLLERS_TEXT_ID_H

#include <stdint.h>

#include "base/checksum.h"
#include "kvstore/types.h"

static inline uint64_t text_id(struct kvs_view text)
{
    return checksum64(text.len == 0 ? "" : text.data, text.len, 0);
}

/* Of a text that follows others: `id` is theirs. */
static inline uint64_t text_id_add(uint64_t id, struct kvs_view text)
{
    return checksum64(text.len == 0 ? "" : text.data, text.len, id);
}

#endif
