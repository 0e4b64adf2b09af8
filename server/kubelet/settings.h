/* How a kubelet behaves: defaults, then its configuration file, then the command line. */
#ifndef KUBELET_SETTINGS_H
#define KUBELET_SETTINGS_H

#include "kvstore/err.h"
#include "kube/node/kubelet/driver/options.h"

struct field_flags;

void settings_init(struct kubelet_settings *s);
void settings_fini(struct kubelet_settings *s);

/* "Webhook" or "AlwaysAllow"; false for anything else. */
bool settings_set_mode(struct kubelet_settings *s, struct kvs_view mode);

/* Takes over what a KubeletConfiguration file (NULL: none) and `flags` say. KVS_E_IO,
 * KVS_E_MALFORMED, KVS_E_INVALID, KVS_E_NOMEM, in words in `error`. Warns on standard error of what
 * has no effect. */
KVS_MUST_USE int settings_read(struct kubelet_settings *s,
                               const char *file,
                               const struct field_flags *flags,
                               struct kvs_error *error);

/* What file and flags say together has to make sense. KVS_E_INVALID, in words in `error`. Applies
 * the feature gates, and warns on standard error of those without effect. */
KVS_MUST_USE int settings_check(struct kubelet_settings *s, struct kvs_error *error);

/* Appends `{"kubeletconfig":{...}}`: what is in force, by the names that the file has. KVS_E_NOMEM.
 */
KVS_MUST_USE int settings_write(const struct kubelet_settings *s, struct buf *to);

#endif
