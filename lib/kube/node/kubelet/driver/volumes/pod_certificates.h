/* The podCertificate sources of projected volumes. Each gets a key and a PodCertificateRequest, and
 * new ones when the signer says so. Nothing is saved: a new kubelet asks again, and the pod keeps
 * its files until the answer. Requests are watched while a pod has such a source. Loop thread. */
#ifndef KUBELET_POD_CERTIFICATES_H
#define KUBELET_POD_CERTIFICATES_H

#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/pod/payload.h"

/* Both may be repeated. `index` is that of the source in the volume. */
void pod_certificates_want(struct pod *p, yyjson_mut_val *volume, size_t index);
void pod_certificates_release(struct pod *p);

/* True if one of them has had no answer yet. */
bool pod_certificates_are_awaited(const struct pod *p);

/* Appends the file's content. Errors are described in `why`. */
KVS_MUST_USE int pod_certificates_read(const struct pod *p,
                                       yyjson_mut_val *volume,
                                       const struct kubelet_file *file,
                                       struct buf *to,
                                       struct buf *why);

void pod_certificates_metrics(const struct kubelet *k, struct buf *to);

#endif
