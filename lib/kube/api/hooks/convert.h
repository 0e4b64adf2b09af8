/* Conversion webhooks of custom resources: asks the servers that definitions name for objects in
 * another version. Each question goes its own way, so one that is slow holds up only those who wait
 * for its answer; who wants the same objects meanwhile waits with them. Loop thread. */
#ifndef KUBE_API_CONVERT_H
#define KUBE_API_CONVERT_H

#include "kube/api/api_int.h"

struct api_converter;

/* The registry's converter from here on. KVS_E_NOMEM. */
KVS_MUST_USE int api_converter_new(struct kube_api *api, struct api_converter **ret_converter);
/* Nobody waits any more: questions end soon, with api_close_if_unused. */
void api_converter_stop(struct api_converter *c);
bool api_converter_is_idle(const struct api_converter *c);
void api_converter_free(struct api_converter *c); /* NULL is allowed */

#endif
