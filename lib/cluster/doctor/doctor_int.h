/* The checks, and what they share. A check that returns false has found a cause that would make
 * the later ones fail too. */
#ifndef CLUSTER_DOCTOR_DOCTOR_INT_H
#define CLUSTER_DOCTOR_DOCTOR_INT_H

#include "cluster/doctor/doctor.h"
#include "cluster/installed/manager.h"
#include "cluster/plan/paths.h"

/* Takes the fields of a struct finding. */
#define DOCTOR_FIND(d, ...) finding_add((d)->findings, (struct finding){.id = __VA_ARGS__})

/* survey.c: asks the components, the servers and the API, all at once. */
struct doctor doctor_survey(const struct host *h, enum doctor_depth depth);
/* A request to the API with this machine's credentials. */
struct api_request doctor_request(const struct doctor *d, const char *path);
const char *doctor_node_name(struct corev1_node node);
int64_t doctor_age_s(struct field_time then);
/* "a, b, c"; a long list is cut. */
const char *doctor_names(yyjson_mut_val *names);

/* machine.c */
bool doctor_check_address(struct doctor *d);
bool doctor_check_disk_space(struct doctor *d);
void doctor_check_disk_speed(struct doctor *d);
/* clocks.c */
bool doctor_check_certificates(struct doctor *d);
void doctor_check_clocks(struct doctor *d);
/* servers.c */
bool doctor_check_servers(struct doctor *d);
/* components.c: with `has_cause`, reports only those that someone has stopped. */
bool doctor_check_components(struct doctor *d, bool has_cause);
/* nodes.c */
bool doctor_check_own_node(struct doctor *d);
void doctor_check_other_nodes(struct doctor *d);
/* traffic.c */
void doctor_check_traffic(struct doctor *d);

#endif
