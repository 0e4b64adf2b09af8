/* Writes a volume's files so that whoever reads them sees all of the old or all of the new:
 *
 *     ..2026_12_01_10_00_00.000000000/config/app.yaml    one version, never changed
 *     ..data -> ..2026_12_01_10_00_00.000000000          the one that counts
 *     config -> ..data/config                            what containers open
 *
 * A new version is written beside the old one, then ..data is replaced in one step. Whoever is
 * killed in between leaves the volume as it was or as it should be; the next write removes what he
 * left lying about. Nothing is synced: after a loss of power the next write finds the difference.
 *
 * Blocking; one writer of a folder at a time. */
#ifndef KUBE_KUBELET_ATOMIC_DIR_H
#define KUBE_KUBELET_ATOMIC_DIR_H

#include "kube/node/kubelet/payload.h"
#include "kube/object/text/timestamp.h"

/* Makes the files in `dir`, which exists, those of `payload`; `ret_changed` is false if they were.
 * Other things in `dir` stay. KVS_E_IO with a text in `why`; KVS_E_INVALID for a path that leads
 * out of `dir`. The files that were there are still there then. */
KVS_MUST_USE int atomic_dir_write(const char *dir,
                                  const struct kubelet_payload *payload,
                                  struct kube_time now,
                                  bool *ret_changed,
                                  struct buf *why);

#endif
