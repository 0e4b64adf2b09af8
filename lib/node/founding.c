#include "node/founding.h"

bool founding_grant(struct founding_grant *grant, uint64_t candidate, uint64_t now_ms)
{
    if (grant->to != 0 && grant->to != candidate && now_ms < grant->until_ms) {
        return false;
    }
    *grant = (struct founding_grant){candidate, now_ms + FOUNDING_GRANT_MS};
    return true;
}

size_t founding_count(const uint64_t *ids, size_t n_ids)
{
    size_t n = 0;

    for (size_t i = 0; i < n_ids; i++) {
        size_t first = 0;

        while (ids[first] != ids[i]) {
            first++;
        }
        n += first == i && ids[i] != 0;
    }
    return n;
}

bool founding_is_candidate(uint64_t own_id, const uint64_t *ids, size_t n_ids, size_t n_needed)
{
    uint64_t least = UINT64_MAX;

    for (size_t i = 0; i < n_ids; i++) {
        least = ids[i] < least ? ids[i] : least;
    }
    return least == own_id && founding_count(ids, n_ids) >= n_needed;
}
