#include "node_mutants.h"

#include <string.h>

#include "base/sabotage.h"
#include "replica/core_int.h"

static bool repair_drops_log;

bool node_mutant_repair_drops_log(void)
{
    return repair_drops_log;
}

#ifdef KVS_SABOTAGE
#define REPAIR_MUTANT "repair-drops-log-and-vote"

enum sabotage sabotage_now;

/* Those of the core first, then those of whole nodes. */
static const char *const names[] = {"core: vote-before-persist",
                                    "core-ack-before-persist",
                                    "core-self-vote-before-persist",
                                    "core-own-disk-counts-early",
                                    "core-commit-old-term",
                                    "core-apply-before-commit",
                                    "core-follower-commits-unmatched",
                                    "core-read-without-quorum",
                                    "core-read-before-own-term",
                                    "core-truncate-always",
                                    "core-joint-ignores-old",
                                    "core-vote-ignores-log",
                                    "core-conf-not-rolled-back",
                                    "core-leave-joint-early",
                                    "core-vote-twice",
                                    "core-no-joint",
                                    "core-candidate-reuses-term",
                                    "core-wiped-member-votes",
#define X(name, text) text,
                                    SABOTAGE_MAP(X)
#undef X
};

_Static_assert(sizeof names / sizeof names[0] == MUTANT_COUNT - 1 + SABOTAGE_COUNT - 1,
               "each has a name");

const char *node_mutant_name(size_t at)
{
    const size_t n = sizeof names / sizeof names[0];

    return at < n ? names[at] : at == n ? REPAIR_MUTANT : NULL;
}

bool node_mutant_set(const char *name)
{
    core_sabotage = MUTANT_NONE;
    sabotage_now = SABOTAGE_NONE;
    repair_drops_log = strcmp(name, REPAIR_MUTANT) == 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(name, names[i]) == 0) {
            core_sabotage = i < MUTANT_COUNT - 1 ? (enum core_mutant)(i + 1) : MUTANT_NONE;
            sabotage_now =
                i < MUTANT_COUNT - 1 ? SABOTAGE_NONE : (enum sabotage)(i + 1 - (MUTANT_COUNT - 1));
            return true;
        }
    }
    return repair_drops_log;
}
#else
const char *node_mutant_name(size_t at)
{
    (void)at;
    return NULL;
}

bool node_mutant_set(const char *name)
{
    (void)name;
    return false;
}
#endif
