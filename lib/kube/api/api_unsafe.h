/* Who may delete an object that cannot be read, and how they learn of it. Loop thread. */
#ifndef KUBE_API_UNSAFE_H
#define KUBE_API_UNSAFE_H

#include "kube/api/api_int.h"

/* Results as for kube_request.permit_unsafe. */
KVS_MUST_USE int api_unsafe_permit(struct api_call *c, struct kube_request *q);

/* Sets the status of a list that has reached `key`, which cannot be decrypted. Borrows `key`. */
void api_unsafe_list_status(struct api_call *c, struct kvs_view key, struct kube_status *s);

#endif
