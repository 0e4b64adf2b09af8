/* Decides which of several processes without data founds their cluster. No I/O and no clock.
 *
 *   ask every address -> all are newcomers, enough of them, and we have the least id
 *                     -> claim every address -> all have granted it in time -> found
 *
 * An address that has data or does not answer rules founding out, since a cluster may exist. Two
 * candidates can have different addresses for one name. They cannot both win if they have one
 * process in common, because it grants only one claim at a time. */
#ifndef NODE_FOUNDING_H
#define NODE_FOUNDING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A grant binds for longer than a candidate may take from its own grant to the last one. */
enum { FOUNDING_CLAIM_MS = 5000, FOUNDING_GRANT_MS = 15000 };

struct founding_grant {
    uint64_t to; /* 0: nobody yet */
    uint64_t until_ms;
};

/* Whether `candidate`, which may be this process, gets the grant. */
bool founding_grant(struct founding_grant *grant, uint64_t candidate, uint64_t now_ms);

/* How many different processes there are among `ids`. */
size_t founding_count(const uint64_t *ids, size_t n_ids);

/* `ids` has the answer of each address, with 0 for any that is not a newcomer. */
bool founding_is_candidate(uint64_t own_id, const uint64_t *ids, size_t n_ids, size_t n_needed);

#endif
