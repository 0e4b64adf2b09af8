/* Finding a cluster's CA by its pin: the SHA-256 hash of its certificate, or of its public key.
 * Blocking; any thread. */
#ifndef KUBE_PKI_PIN_H
#define KUBE_PKI_PIN_H

#include "kube/access/pki/pki.h"

enum { KUBE_PKI_PIN_BYTES = 32 };

/* The same hash, of any bytes. */
void kube_pki_hash(struct kvs_view data, uint8_t ret_hash[KUBE_PKI_PIN_BYTES]);

/* The pin of the first certificate in a PEM text. False if there is none. */
KVS_MUST_USE bool kube_pki_pin(struct kvs_view cert, uint8_t ret_pin[KUBE_PKI_PIN_BYTES]);

/* The other pin, which is known before the certificate is made. */
KVS_MUST_USE bool kube_pki_pin_key(struct kvs_view cert, uint8_t ret_pin[KUBE_PKI_PIN_BYTES]);
/* Does a TLS handshake on the connected socket `fd`, sends nothing else, and appends the
 * certificate of the server's chain that has this pin, as PEM. This does not authenticate the
 * server: connect again with the result as the CA. KVS_E_TLS (no handshake), KVS_E_NOT_FOUND,
 * described in `error`. */
KVS_MUST_USE int kube_pki_fetch_pinned(int fd,
                                       const uint8_t pin[KUBE_PKI_PIN_BYTES],
                                       struct buf *to,
                                       struct kvs_error *error);

#endif
