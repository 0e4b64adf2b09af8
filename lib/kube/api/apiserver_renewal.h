/* While the API server runs: renews the certificates in its directory, and warns about those that
 * others have to renew. TLS contexts and clients notice the new files by themselves. Loop thread.
 */
#ifndef KUBE_APISERVER_RENEWAL_H
#define KUBE_APISERVER_RENEWAL_H

#include "kube/api/apiserver_files.h"

struct apiserver_renewal {
    /* Set by the owner; borrowed. */
    const struct kube_apiserver_options *options;
    const struct paths *paths;
    struct log *log;

    struct loop_timer timer; /* private from here */
    int64_t checked_s;       /* by the wall clock */
    int64_t warned_s;
    bool failed;
};

void apiserver_renewal_start(struct apiserver_renewal *r, struct loop *loop);
void apiserver_renewal_stop(struct apiserver_renewal *r);

#endif
