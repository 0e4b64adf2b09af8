/* Ports of the node that lead to pods (hostPort), as one nftables table for each family. It is
 * written anew from the records whenever they change, behind kube-proxy's own rules. */
#ifndef CNI_PORTS_H
#define CNI_PORTS_H

#include "records.h"

/* Appends the script that makes one family's table. Pure. */
void ports_script(const struct cni_records *r,
                  const struct cni_call *call,
                  bool is_six,
                  struct buf *to);

/* Makes the kernel's rules as the records are now. */
KVS_MUST_USE int
ports_apply(const struct cni_records *r, const struct cni_call *call, struct cni_fault *fault);

/* The same after the rules were flushed, with the guard of the node's loopback. */
KVS_MUST_USE int
ports_restore(const struct cni_records *r, const struct cni_call *call, struct cni_fault *fault);

/* Has the kernel forget where UDP clients and unanswered connections of the pod's ports were sent
 * before. */
void ports_forget(const struct cni_call *call, const struct kube_ip ips[2]);

#endif
