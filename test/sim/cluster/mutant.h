/* Switches on one of the deliberate faults of mutants.txt. They exist only in the copies of the
 * product's sources that cluster_sim_sabotaged is built from. */
#ifndef SIM_CLUSTER_MUTANT_H
#define SIM_CLUSTER_MUTANT_H

#include <stdbool.h>

/* Their names, each between commas. */
#ifndef SIM_MUTANTS
#define SIM_MUTANTS ""
#endif

bool sim_mutant_is(const char *name);

#endif
