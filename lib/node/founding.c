#include "node/founding.h"

#include "base/assert.h"

bool founding_grant(struct founding *f, uint64_t candidate, uint64_t now_ms)
{
    if (f->granted_to != 0 && f->granted_to != candidate && now_ms < f->granted_until_ms) {
        return false;
    }
    f->granted_to = candidate;
    f->granted_until_ms = now_ms + FOUNDING_GRANT_MS;
    return true;
}

size_t founding_count(const struct founding *f)
{
    size_t n = 0;

    for (size_t i = 0; i < f->n_addresses; i++) {
        size_t first = 0;

        while (f->others[first] != f->others[i]) {
            first++;
        }
        n += first == i && f->others[i] != 0;
    }
    return n;
}

static bool founding_is_candidate(const struct founding *f)
{
    uint64_t least = UINT64_MAX;

    for (size_t i = 0; i < f->n_addresses; i++) {
        least = f->others[i] < least ? f->others[i] : least;
    }
    return f->is_whole && least == f->id && founding_count(f) >= f->n_needed;
}

void founding_begin(struct founding *f, size_t n_addresses, bool is_whole)
{
    kvs_assert(n_addresses <= FOUNDING_ADDRESSES_MAX && f->id != 0);
    f->n_addresses = n_addresses;
    f->is_whole = is_whole;
    f->at = 0;
    f->step = n_addresses > 0 ? FOUNDING_ASK : FOUNDING_WAIT;
}

void founding_answered(struct founding *f, uint64_t newcomer, uint64_t now_ms)
{
    kvs_assert(f->step == FOUNDING_ASK || f->step == FOUNDING_CLAIM);
    if (f->step == FOUNDING_ASK) {
        f->others[f->at++] = newcomer;
    } else if (f->others[f->at++] != newcomer) {
        f->step = FOUNDING_WAIT;
        return;
    }
    if (f->at < f->n_addresses) {
        return;
    }
    if (f->step == FOUNDING_CLAIM) {
        f->step = now_ms - f->claim_began_ms < FOUNDING_CLAIM_MS ? FOUNDING_FOUND : FOUNDING_WAIT;
    } else if (founding_is_candidate(f) && founding_grant(f, f->id, now_ms)) {
        f->step = FOUNDING_CLAIM;
        f->claim_began_ms = now_ms;
        f->at = 0;
    } else {
        f->step = FOUNDING_WAIT;
    }
}
