/* Decodes a provider's responses for the controllers. */
#ifndef KUBE_CLOUD_ASK_H
#define KUBE_CLOUD_ASK_H

#include <stdbool.h>

#include "kube/control/cloud/cloud.h"

enum {
    CLOUD_RETRY_MS = 5000,       /* after an error */
    CLOUD_RETRY_MAX_MS = 300000, /* the limit of exponential backoff */
};

struct cloud_answer {
    bool is_ok;
    bool is_unsupported;    /* the provider does not implement the method */
    yyjson_mut_val *result; /* if it is ok; in the sync's document */
    struct kvs_view why;    /* the error message, if it is not ok */
};

/* False if no earlier sync of this key sent the request. `subject` as in control_consult. */
bool cloud_answered(struct control_sync *s, const char *subject, struct cloud_answer *ret_answer);

static inline const struct cloud_config *cloud_config(const struct control_sync *s)
{
    return s->config;
}

#endif
