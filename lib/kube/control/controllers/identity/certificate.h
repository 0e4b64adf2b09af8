/* What the controllers of CertificateSigningRequests share. */
#ifndef KUBE_CONTROLLERS_CERTIFICATE_H
#define KUBE_CONTROLLERS_CERTIFICATE_H

#include "kube/control/controllers/config.h"

/* Reads the signer, PEM and usages of a request into the sync's arena. False if the PEM is not
 * valid base64, or if the sync has failed. */
bool certificate_read(struct control_sync *s,
                      yyjson_mut_val *spec,
                      struct controllers_signing *ret_request);

#endif
