/* Updates a volume's files atomically: readers see all old files or all new files.
 *
 *     ..2026_12_01_10_00_00.000000000/config/app.yaml    one version, never changed
 *     ..data -> ..2026_12_01_10_00_00.000000000          the current version
 *     config -> ..data/config                            what containers open
 *
 * A new version is written beside the old one, then ..data is replaced in one step. A crash leaves
 * either the old or the new contents, and the next write removes the leftovers. Nothing is synced:
 * after a power loss the next write detects the difference.
 *
 * Blocking; one writer per directory at a time. */
#ifndef KUBE_KUBELET_ATOMIC_DIR_H
#define KUBE_KUBELET_ATOMIC_DIR_H

#include "kube/node/kubelet/pod/payload.h"
#include "kube/object/text/timestamp.h"

/* Makes the files in the existing directory `dir` match `payload`; `ret_changed` is false if they
 * already did. Other entries in `dir` are kept. KVS_E_IO with a message in `why`; KVS_E_INVALID for
 * a path that leaves `dir`. After an error the old files remain. */
KVS_MUST_USE int atomic_dir_write(const char *dir,
                                  const struct kubelet_payload *payload,
                                  struct kube_time now,
                                  bool *ret_changed,
                                  struct buf *why);

#endif
