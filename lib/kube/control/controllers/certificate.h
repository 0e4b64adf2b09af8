/* What the controllers of CertificateSigningRequests share. */
#ifndef KUBE_CONTROLLERS_CERTIFICATE_H
#define KUBE_CONTROLLERS_CERTIFICATE_H

#include "kube/control/controllers/config.h"

/* Signer, PEM and usages of a request, in the sync's arena. False if its PEM is no base64, or there
 * is no memory (s->edit.failed). */
bool certificate_read(struct control_sync *s,
                      yyjson_mut_val *spec,
                      struct controllers_signing *ret_request);

#endif
