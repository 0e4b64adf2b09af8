/* Counts and times the HTTP requests of all clients on a loop, as Kubernetes' rest_client_*. A
 * program has several clients, and some live briefly. Loop thread. */
#ifndef LOOP_REQUESTS_H
#define LOOP_REQUESTS_H

#include "base/buf.h"
#include "loop/loop.h"

/* `status` 0: there was no response. `began_ns` is from the loop's clock. */
void loop_requests_count(
    struct loop *l, const char *host, const char *method, unsigned status, uint64_t began_ns);
void loop_requests_metrics(const struct loop *l, struct buf *to);

#endif
