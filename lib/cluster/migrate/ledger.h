/* Judges what is found in an old installation, by the file for its kind in ledgers/.
 *
 * A file has sections such as "[option]". Each entry is "VERDICT PATTERN, PATTERN: text", and goes
 * on in indented lines. The first entry that matches counts. The verdicts are:
 *
 *     carried   it has the same effect afterwards; the text says how
 *     unneeded  nothing depends on it; the text says why
 *     lost      the plan names it, with the text as its consequence
 *     refused   this machine cannot be taken over; its snapshot can
 *     unknown   as if no entry matched: the plan stops, unless the user ignores it
 */
#ifndef CLUSTER_MIGRATE_LEDGER_H
#define CLUSTER_MIGRATE_LEDGER_H

#include "cluster/migrate/origin.h"

bool ledger_knows(struct origin *origin, const char *section, const char *name);
/* Records the verdict in the origin. `subject` begins a sentence: "The option x of k3s". */
void ledger_meet(struct origin *origin, const char *section, const char *name, const char *subject);
/* Warns of the lost entries of the section "default". */
void ledger_meet_defaults(struct origin *origin);
/* Fails if anything was refused, or is unknown and not ignored. */
bool ledger_check(struct origin *origin);

#endif
