/* The certificates of this machine. Each is a file HOST_PKI/NAME.pem that also holds its key, so
 * that both are replaced together. A certificate is renewed when less than a third of its validity
 * is left, when its names or its CA have changed, or when it is from the future. */
#ifndef KEELSON_HOST_CERTIFICATES_H
#define KEELSON_HOST_CERTIFICATES_H

#include "cluster/installed/state/keys.h"
#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

#define CERTIFICATES_ADMIN_GROUP "keelson:cluster-admins"

/* Writes the trusted CAs. On a server, also writes the keys and issues what is due, or everything
 * with `renew`. */
bool certificates_write(const struct host *h, bool renew);

/* Whether the CAs are not valid yet: release 0.3.0 made them while the clock was ahead. */
bool certificates_need_backdating(const struct keys *keys);
/* Repairs that; a shared_keys_fn. Their keys stay, and so does what they have signed. */
bool certificates_backdate(struct keys *keys, const void *unused);

/* An administrator's certificate and key that last as long as the CA. */
const char *certificates_for_successor(const struct keys *keys);

/* For servers: issues kube-proxy's certificate, which is then renewed with the others. */
bool certificates_add_proxy(const struct host *h);

/* For workers: requests the certificate "node", "kubelet" or "proxy" if it is due. */
bool certificates_request(const struct host *h, struct api *api, const char *name, bool renew);

/* The machine's certificates and CAs: a list of {name, starts, expires (seconds since 1970; 0 if it
 * cannot be read), authority (bool)}. */
yyjson_mut_val *certificates_list(const struct host *h);

#endif
