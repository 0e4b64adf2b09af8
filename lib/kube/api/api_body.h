/* A request's body is read only after the request is authenticated and authorized. */
#ifndef KUBE_API_BODY_H
#define KUBE_API_BODY_H

#include "kube/api/api_int.h"

/* Runs `go`, possibly before returning, once the body has been read, or skipped because the request
 * is not authorized. If the body cannot be read, completes the call instead. */
void api_body_read(struct api_call *c, void (*go)(struct api_call *c));

/* True if the body was skipped and the user has been authorized since. The call is then complete,
 * and the client is told to retry. */
bool api_body_is_missing(struct api_call *c);

#endif
