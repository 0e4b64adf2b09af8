/* Renews the certificates that kube_pki_ensure made, and reports those that expire soon. Goes by
 * the wall clock. Blocking; any thread. */
#ifndef KUBE_PKI_RENEWAL_H
#define KUBE_PKI_RENEWAL_H

#include <stdbool.h>

#include "base/log.h"
#include "kvstore/err.h"

struct kube_pki_subject;

/* Whether kube_pki_ensure would issue a certificate. Has its errors, but writes nothing. */
KVS_MUST_USE int kube_pki_foresee(const char *ca_cert_file,
                                  const char *ca_key_file,
                                  const char *cert_file,
                                  const char *key_file,
                                  const struct kube_pki_subject *subject,
                                  bool *ret_due,
                                  struct kvs_error *error);

/* Renews each of our DIR/NAME.crt that is due and whose CA is DIR/ca.crt or DIR/front-proxy-ca.crt,
 * and updates DIR/NAME.conf. Key, subject and names stay the same. Logs what it did; false if a
 * file could not be written. */
bool kube_pki_renew_dir(const char *dir, struct log *log);

/* Logs a warning if the first certificate in `file` is in the last quarter of its lifetime and has
 * less than 90 days left. A file that cannot be read is skipped. */
void kube_pki_warn_expiry(const char *file, struct log *log);
/* The same for each DIR/NAME.crt. */
void kube_pki_warn_dir(const char *dir, struct log *log);

/* True if the certificate in `file` is valid for the host name or IP address. */
bool kube_pki_has_name(const char *file, const char *name);

#endif
