/* Runs scripts through libnftables, in this process: starting a program would take longer than the
 * change itself. Blocking; any thread. */
#ifndef KUBE_PROXY_NFT_H
#define KUBE_PROXY_NFT_H

#include <stdbool.h>

#include "base/buf.h"
#include "kvstore/err.h"

/* Applies the script atomically. `dry`: the kernel only checks it. `output` (may be NULL) gets
 * listings, without set elements. KVS_E_INTERNAL with the family and the kernel's message in
 * `error`; KVS_E_NOMEM. */
KVS_MUST_USE int
nft_run(bool is_six, bool dry, const char *script, struct buf *output, struct kvs_error *error);

#endif
