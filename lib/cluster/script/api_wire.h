/* The connections below api.h. api_wire.c also has api_open, api_open_text, api_close,
 * api_set_timeout and api_get_all. A test can link its own version of that file. */
#ifndef CLUSTER_SCRIPT_API_WIRE_H
#define CLUSTER_SCRIPT_API_WIRE_H

#include "cluster/script/api.h"

unsigned api_timeout(const struct api *api); /* in milliseconds */
/* As api_call, without retries. */
struct api_response api_exchange(struct api *api,
                                 const char *method,
                                 const char *path,
                                 const char *content_type,
                                 const char *body);

#endif
