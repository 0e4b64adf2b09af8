/* Faults that pass. Each run enables only a few kinds, so that one kind does not hide the others,
 * and so that the checks which a kind rules out still apply in most runs. */
#ifndef SIM_CLUSTER_FAULTS_H
#define SIM_CLUSTER_FAULTS_H

#include "sim.h"

/* What no controller can prevent once such a fault has happened. */
enum harm {
    HARM_PODS = 1U << 0,    /* pods fail or are evicted */
    HARM_REPEATS = 1U << 1, /* a write is repeated, or arrives after later ones */
    HARM_LEADERS = 1U << 2, /* two leaders act at once */
};

void faults_choose(void);
/* May start one. Runs the cluster if the fault is an operator's action. */
void faults_strike(void);
/* Makes a program's watch of a resource lag for some seconds, or lose that time. */
void faults_aim(const char *program, enum kube_resource_id id, bool loses, uint64_t least_ms);
/* Runs the cluster until all have passed. */
void faults_end(void);
/* True if a fault so far has one of these bits of enum harm. */
bool faults_did(unsigned harms);

#endif
