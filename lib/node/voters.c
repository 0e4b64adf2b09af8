#include "node/voters.h"

/* One that is stopping goes first: the majority may depend on the vote that it can still give. */
static bool voters_is_worse(const struct voters_member *m, const struct voters_member *than)
{
    bool is_stopping = m->resigns_ms > 0 && m->away_ms == 0;

    if (than == NULL || is_stopping != (than->resigns_ms > 0 && than->away_ms == 0)) {
        return than == NULL || is_stopping;
    }
    return m->away_ms > than->away_ms;
}

uint64_t voters_leaving(const struct voters_member *members, size_t n)
{
    const struct voters_member *chosen = NULL;

    for (const struct voters_member *m = members; m < members + n; m++) {
        if (m->leaves && m->resigns_ms > 0 &&
            (chosen == NULL || chosen->leads || (chosen->votes && !m->votes))) {
            chosen = m;
        }
    }
    return chosen != NULL ? chosen->id : 0;
}

uint64_t voters_absent(const struct voters_member *members, size_t n, uint64_t away_ms_max)
{
    const struct voters_member *longest = NULL;

    for (const struct voters_member *m = members; m < members + n; m++) {
        if (m->away_ms >= away_ms_max && (longest == NULL || m->away_ms > longest->away_ms)) {
            longest = m;
        }
    }
    return longest != NULL ? longest->id : 0;
}

struct voters_step
voters_next(const struct voters_member *members, size_t n, size_t wanted, uint64_t away_ms_max)
{
    const struct voters_member *best = NULL;  /* of the learners */
    const struct voters_member *worst = NULL; /* of the voters */
    size_t n_voters = 0;
    size_t n_answering = 0;

    for (const struct voters_member *m = members; m < members + n; m++) {
        n_voters += m->votes;
        n_answering += m->votes && m->away_ms == 0;
        if (m->votes && !m->leads && voters_is_worse(m, worst)) {
            worst = m;
        }
        if (!m->votes && m->may_vote && m->away_ms == 0 && m->resigns_ms == 0 &&
            (best == NULL || m->match > best->match)) {
            best = m;
        }
    }
    if (wanted == 0 || n_voters < wanted) {
        return (struct voters_step){.promote = best != NULL ? best->id : 0};
    }
    if (worst == NULL || n_answering <= n_voters / 2) {
        return (struct voters_step){0};
    }
    if (n_voters > wanted) {
        return (struct voters_step){.demote = worst->id};
    }
    /* Both at once: the voters that stay are then a majority even if the new one fails. */
    return best != NULL && (worst->away_ms >= away_ms_max || worst->resigns_ms > 0)
               ? (struct voters_step){best->id, worst->id}
               : (struct voters_step){0};
}
