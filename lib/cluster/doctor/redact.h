/* Removes secrets from what goes into a bug report. When in doubt, it removes too much. Scratch
 * memory. */
#ifndef CLUSTER_DOCTOR_REDACT_H
#define CLUSTER_DOCTOR_REDACT_H

#include "cluster/script/scratch.h"

/* A copy of a document of state.h in which only the strings that are known to be harmless remain.
 * Appends the others to the list `secrets`. */
yyjson_mut_val *redact_settings(yyjson_mut_val *document, yyjson_mut_val *secrets);
/* Removes the strings in `secrets`, and whatever looks like a key, a token or a password. */
const char *redact_text(const char *text, yyjson_mut_val *secrets);

#endif
