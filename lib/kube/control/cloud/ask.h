/* What controllers need to talk with a provider: answers taken apart. */
#ifndef KUBE_CLOUD_ASK_H
#define KUBE_CLOUD_ASK_H

#include <stdbool.h>

#include "kube/control/cloud/cloud.h"

enum {
    CLOUD_RETRY_MS = 5000,       /* after a refusal */
    CLOUD_RETRY_MAX_MS = 300000, /* where the time between attempts grows */
};

struct cloud_answer {
    bool is_ok;
    bool is_unsupported;    /* the provider has no such function */
    yyjson_mut_val *result; /* if it is ok; in the sync's document */
    struct kvs_view why;    /* if it is not, in words */
};

/* False: an earlier sync of this key has not asked that. `subject` as in control_consult. */
bool cloud_answered(struct control_sync *s, const char *subject, struct cloud_answer *ret_answer);

static inline const struct cloud_config *cloud_config(const struct control_sync *s)
{
    return s->config;
}

#endif
