/* Requests of users, and of add-ons that are not under test. Their link has no faults. */
#ifndef SIM_CLUSTER_USER_H
#define SIM_CLUSTER_USER_H

#include "base/buf.h"
#include "sim.h"

void user_start(void);

/* By its plural name; "widgets" is a custom resource. Fails the run if there is none. */
const struct kube_resource *user_resource(const char *plural);
/* `name` may be empty, or end with a subresource. As sim_text. */
const char *user_path(const struct kube_resource *r, const char *namespace, const char *name);

/* Runs the cluster until there is an answer, and returns its code and, until the next call, its
 * body. The request is repeated while the API server fails. A PATCH is a JSON patch if the body is
 * an array, and otherwise a merge patch. */
unsigned
user_call(const char *method, const char *path, struct kvs_view json, struct kvs_view *ret_body);
/* Sends it once, and ignores the answer. */
void user_send(const char *method, const char *path, const char *yaml);

/* Appends the JSON of `yaml`. With `r`, the object gets that kind and apiVersion. */
void user_json(const char *yaml, const struct kube_resource *r, struct buf *to);

#endif
