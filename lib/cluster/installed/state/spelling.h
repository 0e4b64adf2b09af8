/* The usual ways to write a setting, brought to the one that is stored. Earlier releases read that
 * one too. */
#ifndef CLUSTER_INSTALLED_SPELLING_H
#define CLUSTER_INSTALLED_SPELLING_H

#include "cluster/script/scratch.h"

/* Replaces days and weeks with hours: "1d" becomes "24h". Other text stays. */
const char *spelling_duration(const char *text);
/* `settings` were read from the YAML in `document`. */
void spelling_normalize(yyjson_mut_val *settings, struct kvs_view document);
/* The same for a document that has only the value of the setting `key`. */
void spelling_normalize_part(const char *key, yyjson_mut_val *value, struct kvs_view document);
/* What to add to a syntax error in this YAML; "" unless it has a usual cause, such as a tab. */
const char *spelling_hint(struct kvs_view yaml, size_t first_line);

#endif
