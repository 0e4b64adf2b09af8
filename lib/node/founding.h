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

enum { FOUNDING_ADDRESSES_MAX = 64 };

enum founding_step {
    FOUNDING_ASK,   /* the address `at`: who is there? */
    FOUNDING_CLAIM, /* the address `at` */
    FOUNDING_FOUND, /* the attempt is over, and this process founds the cluster */
    FOUNDING_WAIT,  /* the attempt is over */
};

/* Of one process, for all its attempts. */
struct founding {
    uint64_t id;             /* in */
    size_t n_needed;         /* in: processes */
    enum founding_step step; /* out */
    size_t at;               /* out */
    size_t n_addresses;
    bool is_whole;
    uint64_t others[FOUNDING_ADDRESSES_MAX]; /* the newcomer at each address; 0: none */
    uint64_t claim_began_ms;
    uint64_t granted_to; /* 0: nobody yet */
    uint64_t granted_until_ms;
};

/* An attempt begins. `is_whole`: the addresses are all that the list stands for. */
void founding_begin(struct founding *f, size_t n_addresses, bool is_whole);

/* Ends the step. `newcomer` is the id of the process there, or 0 if it has data, has not answered,
 * or has refused the claim. */
void founding_answered(struct founding *f, uint64_t newcomer, uint64_t now_ms);

/* Whether `candidate` gets the grant of this process. */
bool founding_grant(struct founding *f, uint64_t candidate, uint64_t now_ms);

/* How many different newcomers the last attempt has found. */
size_t founding_count(const struct founding *f);

#endif
