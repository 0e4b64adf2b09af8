/* Mirrors, credentials and TLS settings of image registries:
 *
 *     mirrors   {HOST or "*": {endpoint: [URL]}}
 *     configs   {HOST: {auth: {username, password, auth, identity_token},
 *                       tls: {ca_file, cert_file, key_file, ca, cert, key, insecure_skip_verify}}}
 *               and {"*": {tls}}, for the registries without an entry
 */
#ifndef KEELSON_HOST_REGISTRIES_H
#define KEELSON_HOST_REGISTRIES_H

#include "cluster/script/scratch.h"

/* The server behind the name docker.io. */
#define REGISTRIES_DOCKER_HUB "registry-1.docker.io"

/* Validates the settings (NULL is allowed) and replaces each `X_file` with `X`, the content of the
 * file, so that they work on other nodes. Relative paths start at HOST_ETC. */
bool registries_check(yyjson_mut_val *registries);

/* Brings the files below `root` up to date, and appends the registry tables
 * of containerd's configuration (version 2) to `toml`. These contain passwords. containerd reads
 * the files for each pull, and the tables only when it starts. */
bool registries_write(yyjson_mut_val *registries, const char *root, struct buf *toml);

#endif
