/* Logs calls that the API server refused, with the server's message. */
#ifndef KUBE_CONTROL_REFUSAL_H
#define KUBE_CONTROL_REFUSAL_H

#include "base/log.h"
#include "kube/storage/client/client.h"

/* Does nothing if the call succeeded. Logs expected errors at debug level and others as warnings.
 * `who` called `verb` on `what`. `log` may be NULL. Call from the call's callback. */
void control_refused(struct log *log,
                     const char *who,
                     const char *verb,
                     struct kvs_view what,
                     const struct kube_call *answer);

/* True for a refusal that follows from a change which this program sees shortly afterwards. */
bool control_refusal_is_usual(const struct kube_call *answer);

#endif
