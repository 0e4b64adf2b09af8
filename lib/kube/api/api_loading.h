/* Holds calls back while a cache that they depend on is being loaded, at the start or after the
 * store has compacted changes that this server has not seen. Authentication, authorization and
 * admission would take what is not loaded yet for absent. Loop thread. */
#ifndef KUBE_API_LOADING_H
#define KUBE_API_LOADING_H

#include "kube/api/api_int.h"

/* `is_early` as in the server's options. `go` continues a call that can be served. */
void api_loading_init(struct kube_api *api, bool is_early, void (*go)(struct api_call *c));

/* A call that waits too long is refused with status 429. */
void api_loading_enter(struct api_call *c);

/* For a call that has entered, and may have waited for something else since. True if it was refused
 * because the caches are being loaded again. */
bool api_loading_refuse(struct api_call *c);

/* Refuses the calls that wait. The server is closing. */
void api_loading_stop(struct kube_api *api);

#endif
