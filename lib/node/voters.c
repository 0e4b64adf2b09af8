#include "node/voters.h"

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
        if (m->votes && !m->leads && (worst == NULL || m->away_ms > worst->away_ms)) {
            worst = m;
        }
        if (!m->votes && m->may_vote && m->away_ms == 0 &&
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
    return best != NULL && worst->away_ms >= away_ms_max ? (struct voters_step){best->id, worst->id}
                                                         : (struct voters_step){0};
}
