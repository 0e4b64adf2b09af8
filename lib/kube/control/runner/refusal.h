/* A call that the API refused: a line in the log, with the words of the API. */
#ifndef KUBE_CONTROL_REFUSAL_H
#define KUBE_CONTROL_REFUSAL_H

#include "base/log.h"
#include "kube/storage/client/client.h"

/* Nothing if it was not refused; a warning unless it is usual. `who` called `verb` on `what`. `log`
 * may be NULL. Inside of the call's callback. */
void control_refused(struct log *log,
                     const char *who,
                     const char *verb,
                     struct kvs_view what,
                     const struct kube_call *answer);

#endif
