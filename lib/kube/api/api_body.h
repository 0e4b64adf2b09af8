/* A request's body is read only after its user is known and may make the request. */
#ifndef KUBE_API_BODY_H
#define KUBE_API_BODY_H

#include "kube/api/api_int.h"

/* Runs `go`, perhaps from within, when the body is there or has been skipped because the user may
 * not make the request. If the body cannot be read, completes the call instead. */
void api_body_read(struct api_call *c, void (*go)(struct api_call *c));

/* True if the body was skipped and the user has got the right since: the call is complete, and the
 * client is told to try again. */
bool api_body_is_missing(struct api_call *c);

#endif
