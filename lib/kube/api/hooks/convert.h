/* Calls the conversion webhooks of custom resources. Calls are independent, so a slow one delays
 * only the requests that wait for it. Requests for the same objects share one call. Loop thread. */
#ifndef KUBE_API_CONVERT_H
#define KUBE_API_CONVERT_H

#include "kube/api/api_int.h"

struct api_converter;

/* Installs itself as the registry's converter. KVS_E_NOMEM. */
KVS_MUST_USE int api_converter_new(struct kube_api *api, struct api_converter **ret_converter);
/* Cancels all calls; they end soon, with api_close_if_unused. */
void api_converter_stop(struct api_converter *c);
bool api_converter_is_idle(const struct api_converter *c);
void api_converter_free(struct api_converter *c); /* NULL is allowed */

/* Forgets the webhooks of deleted definitions. */
void api_converter_drop_deleted(struct api_converter *c);

#endif
