/* What lies around the logs of containers: their older parts, and the links by which collectors of
 * logs find them. */
#ifndef KUBELET_LOG_FILES_H
#define KUBELET_LOG_FILES_H

#include "kube/node/kubelet/driver/kubelet.h"

/* --- log_parts.c: LOG.20261221-160000 and LOG.20261221-160000.gz ------------------------------ */

/* Removes all but the `keep` newest. */
void parts_remove(const char *log, unsigned keep);

/* Compresses all but the newest: whoever follows the log may still read that. */
void parts_compress(struct kubelet *k, const char *log);

/* --- log_links.c: /var/log/containers/POD_NAMESPACE_CONTAINER-ID.log -------------------------- */

/* For the container that begins to run; `log` is its file. */
void links_add(const struct pod *p, const char *container, const char *id, const char *log);

/* Removes those whose log is gone. */
void links_sweep(struct kubelet *k);

#endif
