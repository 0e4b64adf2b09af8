/* The certificates and requests in these kinds. Callers free the results, which are NULL for what
 * Go does not parse. */
#ifndef KUBE_KINDS_X509_H
#define KUBE_KINDS_X509_H

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "kube/object/kinds/check.h"

X509 *signer_read_certificate(struct kvs_view der);
/* Reads a spec's stubPKCS10Request, or adds an error. */
X509_REQ *signer_read_stub(const struct check *spec);

#endif
