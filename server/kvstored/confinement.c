#include "confinement.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/confine.h"
#include "base/path.h"
#include "base/view.h"
#include "shared/sockets.h"

/* Of --auth-token=jwt,pub-key=FILE,priv-key=FILE. */
static void allow_token_keys(const char *options)
{
    struct kvs_view item;

    while (options != NULL && view_next_item(&options, &item)) {
        char option[PATH_MAX];

        if (view_starts_with(item, "pub-key=") || view_starts_with(item, "priv-key=")) {
            if (!path_format(option, sizeof option, "%.*s", (int)item.len,
                             (const char *)item.data)) {
                continue;
            }
            confine_allow(strchr(option, '=') + 1, CONFINE_READ);
        }
    }
}

/* Operators move these to other disks, and leave a link. */
static void allow_linked_parts(const char *data_dir)
{
    static const char *const parts[] = {"store", "wal", "member"};

    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        char path[PATH_MAX];

        (void)path_format(path, sizeof path, "%s/%s", data_dir, parts[i]);
        if (access(path, F_OK) == 0) {
            confine_allow(path, CONFINE_WRITE);
        }
    }
}

int confinement_of_member(const struct kvs_node_options *o, struct kvs_error *error)
{
    const char *const files[] = {o->client_tls.cert_file,       o->client_tls.key_file,
                                 o->client_tls.trusted_ca_file, o->client_access.crl_file,
                                 o->peer_tls.cert_file,         o->peer_tls.key_file,
                                 o->peer_tls.trusted_ca_file,   o->peer_access.crl_file,
                                 o->peer_client_cert_file,      o->peer_client_key_file};

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        confine_allow(files[i], CONFINE_READ);
    }
    allow_token_keys(o->auth_token);
    confine_allow(o->data_dir, CONFINE_STATE);
    confine_allow(o->wal_dir, CONFINE_STATE);
    allow_linked_parts(o->data_dir);
    sockets_allow(o->listen_client_urls);
    sockets_allow(o->listen_client_http_urls);
    sockets_allow(o->listen_peer_urls);
    sockets_allow(o->listen_metrics_urls);
    return confine_self("kvstored", CONFINE_RESTARTS, error);
}
