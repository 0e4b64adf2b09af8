/* Who may delete an object that cannot be read. Loop thread. */
#ifndef KUBE_API_UNSAFE_H
#define KUBE_API_UNSAFE_H

#include "kube/api/api_int.h"

/* Results as for kube_request.permit_unsafe. */
KVS_MUST_USE int api_unsafe_permit(struct api_call *c, struct kube_request *q);

#endif
