/* The outcome of an entry as one number, which members compare (node/node_audit.h). What goes into
 * it is part of their protocol (docs/internals/log-format.md, "Digests and clocks"), and must not
 * depend on a member's settings, its file's format, or whether it answers a client. */
#ifndef MVCC_OUTCOME_H
#define MVCC_OUTCOME_H

#include <stdint.h>

/* One-to-one in each argument, so a single different fact always gives another outcome. */
static inline uint64_t outcome_add(uint64_t outcome, uint64_t fact)
{
    return ((outcome << 29 | outcome >> 35) ^ ~fact) * UINT64_C(0x9e3779b97f4a7c15);
}

#endif
