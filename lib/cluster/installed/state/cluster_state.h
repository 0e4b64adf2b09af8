/* What all members know about their cluster. The API server distributes it (identity/shared.h), and
 * every node can read it. Texts are never NULL; see record.h. Scratch memory. */
#ifndef CLUSTER_INSTALLED_CLUSTER_STATE_H
#define CLUSTER_INSTALLED_CLUSTER_STATE_H

#include "cluster/script/scratch.h"

/* See content/backup_settings.h. */
struct backup_settings {
    yyjson_mut_val *interval; /* a duration, or the number 0; may be NULL */
    long long keep;
    const char *to;
    const char *endpoint;
    const char *region;
    const char *ca;
    yyjson_mut_val *encrypt_to;
    bool volumes;
};

/* Asks one machine to upgrade itself; see procedures/rollout.h. */
struct upgrade_request {
    const char *id;
    const char *node;
    const char *archive; /* its SHA-256 sum */
    const char *server;  /* the address of the one that offers it */
};

struct cluster_state {
    const char *id;       /* "" until the machine knows its cluster */
    long long generation; /* counts changes */

    /* The user's settings. */
    const char *pod_cidr;
    const char *service_cidr;
    const char *domain;
    const char *pod_network;
    const char *virtual_address;
    long long mtu;              /* a limit for the network between the machines; 0: none */
    yyjson_mut_val *tls_sans;   /* a list of names */
    yyjson_mut_val *addons;     /* {NAME: bool}; absent names have their default */
    yyjson_mut_val *registries; /* see services/registries.h */
    yyjson_mut_val *components; /* {COMPONENT: {FLAG: VALUE}} */
    yyjson_mut_val *files;      /* that these flags name; see services/named_files.h */
    const char *external_store; /* its URLs, with commas between them; "": the servers run one */
    struct backup_settings backup;

    yyjson_mut_val *servers;         /* {NODE: ADDRESS}: the machines of the control plane */
    yyjson_mut_val *server_ids;      /* {NODE: `id` of its machine} */
    yyjson_mut_val *removed_servers; /* a list of former such IDs */
    const char *server_label;        /* the value of their label: "true" if it comes from k3s */
    const char
        *dns_memory; /* what a DNS pod requests; older clusters lack it and keep their pods */
    struct {
        const char *cluster; /* the accepted CAs as PEM; the first one signs */
        const char *kubelet;
    } trust;
    yyjson_mut_val *retired_token_keys; /* the IDs of keys whose tokens no pod may keep */
    /* See procedures/succession.h. */
    long long restores;
    long long restored_at_s;
    const char *replaced_by;
    struct upgrade_request upgrade;

    yyjson_mut_val *stored; /* as it was read, for the keys of other releases */
};

/* `json` may be NULL. Returns the name of a key that has the wrong type, or NULL. */
const char *cluster_from_json(struct cluster_state *c, yyjson_mut_val *json);
yyjson_mut_val *cluster_to_json(const struct cluster_state *c);
/* One that shares no list or map with `c`. */
struct cluster_state cluster_copy(const struct cluster_state *c);
/* The value of a setting by its key in the configuration file, even if it is empty. */
yyjson_mut_val *cluster_setting(const struct cluster_state *c, const char *key);

bool cluster_has_server(const struct cluster_state *c, const char *name);
/* "" if it has no such server. */
const char *cluster_server_address(const struct cluster_state *c, const char *name);
size_t cluster_count_servers(const struct cluster_state *c);
bool cluster_has_own_store(const struct cluster_state *c);

#endif
