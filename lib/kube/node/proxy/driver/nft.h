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

/* Whether the chain exists, and whether it has a rule; false also if the kernel cannot be asked.
 * These use netlink directly, so periodic checks do not need the library. */
bool nft_has_chain(bool is_six, const char *table, const char *chain);
bool nft_has_rules(bool is_six, const char *table, const char *chain);

#endif
