/* One seed on a cluster that has booted:
 *
 *   a story's actions, among faults --> the faults pass --> all converges, except what depends on
 *   the stuck call --> that call works again, and the user deletes everything --> nothing is left
 */
#ifndef SIM_CLUSTER_RUN_H
#define SIM_CLUSTER_RUN_H

#include "story.h"

/* Returns only if every check has passed. */
void run_story(const struct story *story);

#endif
