/* The kubelet's settings: defaults, overridden by the configuration file, then by the command
 * line. */
#ifndef KUBELET_SETTINGS_H
#define KUBELET_SETTINGS_H

#include "kvstore/err.h"
#include "kube/node/kubelet/driver/options.h"

struct field_flags;

void settings_init(struct kubelet_settings *s);
void settings_fini(struct kubelet_settings *s);

/* "Webhook" or "AlwaysAllow"; false for anything else. */
bool settings_set_mode(struct kubelet_settings *s, struct kvs_view mode);

/* Applies a KubeletConfiguration file, a directory of drop-in files (NULL: none) and `flags`. Warns
 * on standard error about fields without effect. KVS_E_IO, KVS_E_MALFORMED, KVS_E_INVALID,
 * KVS_E_NOMEM; sets `error`. */
KVS_MUST_USE int settings_read(struct kubelet_settings *s,
                               const char *file,
                               const char *directory,
                               const struct field_flags *flags,
                               struct kvs_error *error);

/* Validates the combined settings and applies the feature gates. Warns on standard error about
 * gates without effect. KVS_E_INVALID; sets `error`. */
KVS_MUST_USE int settings_check(struct kubelet_settings *s, struct kvs_error *error);

/* Appends the body of /configz, `{"kubeletconfig":{...}}`, with the field names of the file.
 * KVS_E_NOMEM. */
KVS_MUST_USE int settings_write(const struct kubelet_settings *s, struct buf *to);

#endif
