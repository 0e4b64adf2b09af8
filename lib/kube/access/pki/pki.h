/* The cluster's own certificates, made at the first start: a CA, and what it signs. Keys are
 * ECDSA P-256; files are PEM, keys with mode 0600, written whole or not at all.
 * Several processes may start with one folder at the same time: each key is made by one of them.
 *
 * Blocking; any thread. */
#ifndef KUBE_PKI_H
#define KUBE_PKI_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"
#include "kvstore/err.h"

struct kube_pki_subject {
    const char *common_name;
    const char *organization; /* NULL: none */
    const char *const *names; /* of a server: DNS names and addresses; else NULL */
    size_t n_names;
    bool server;
    bool client;
    unsigned days;
    /* Of an installed machine, for authority.h and request.h: "keelson:TAG". NULL: none. */
    const char *uid;
    bool is_revocable; /* by kube_pki_revoke; its serial number then follows from its names */
};

/* A CA in `cert_file` and `key_file`, unless `cert_file` is there. KVS_E_IO, KVS_E_TLS,
 * KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int kube_pki_ensure_ca(const char *cert_file,
                                    const char *key_file,
                                    const char *common_name,
                                    struct kvs_error *error);

/* A key and its certificate, signed by the CA, unless `cert_file` is there. A certificate that this
 * function made is issued again, with the same key, if it expires soon, lacks a name, or is from an
 * earlier CA of the same name. Any other certificate is left alone, as is one whose CA has no key
 * here. Errors likewise. */
KVS_MUST_USE int kube_pki_ensure(const char *ca_cert_file,
                                 const char *ca_key_file,
                                 const char *cert_file,
                                 const char *key_file,
                                 const struct kube_pki_subject *subject,
                                 struct kvs_error *error);

/* A certificate and its key for `subject`, as PEM texts that are ended by a 0 byte: of a CA that is
 * forgotten at once, for a server that was given none. Errors likewise. */
KVS_MUST_USE int kube_pki_temporary(const struct kube_pki_subject *subject,
                                    struct buf *to_cert,
                                    struct buf *to_key,
                                    struct kvs_error *error);

/* Appends the certificates of both PEM texts, each once, without those that have expired.
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_pki_join(struct kvs_view a, struct kvs_view b, struct buf *to);

/* An RSA key pair for signing tokens. Writes only the files that are missing. Errors likewise. */
KVS_MUST_USE int
kube_pki_ensure_key(const char *private_file, const char *public_file, struct kvs_error *error);
/* The same with ECDSA P-256, which takes no time to make, but which not every verifier accepts. */
KVS_MUST_USE int
kube_pki_ensure_ec_key(const char *private_file, const char *public_file, struct kvs_error *error);

/* A kubeconfig that carries the three files' contents inside, mode 0600; replaced if it is there.
 * Errors likewise. */
KVS_MUST_USE int kube_pki_write_kubeconfig(const char *file,
                                           const char *server_url,
                                           const char *ca_cert_file,
                                           const char *cert_file,
                                           const char *key_file,
                                           const char *user,
                                           struct kvs_error *error);

/* True if `file` is missing, empty, or as kube_pki_write_kubeconfig wrote it. */
bool kube_pki_may_write_kubeconfig(const char *file);

/* Where the kubeconfig `file` embeds an earlier issue of our certificate in `cert_file`, puts the
 * current one there. Changes nothing else; skips a file that cannot be read. Errors likewise. */
KVS_MUST_USE int
kube_pki_refresh_kubeconfig(const char *file, const char *cert_file, struct kvs_error *error);

#endif
