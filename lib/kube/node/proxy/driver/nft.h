/* Runs scripts through libnftables, in this process: a program for each change would take longer
 * than the change. Blocking; any thread. */
#ifndef KUBE_PROXY_NFT_H
#define KUBE_PROXY_NFT_H

#include <stdbool.h>

#include "base/buf.h"
#include "kvstore/err.h"

/* All of the script, or nothing. `dry`: the kernel checks it, and changes nothing. `output` (may be
 * NULL) gets what it lists, without the elements of sets. KVS_E_INTERNAL with the kernel's words in
 * `error`, which name the family; KVS_E_NOMEM. */
KVS_MUST_USE int
nft_run(bool is_six, bool dry, const char *script, struct buf *output, struct kvs_error *error);

#endif
