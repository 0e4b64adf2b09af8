/* The k3s or kubeadm installation that a machine comes from, in Keelson's terms. Reading it changes
 * nothing. A migration adds its progress, and stores it. Texts are never NULL. Scratch memory. */
#ifndef CLUSTER_MIGRATE_ORIGIN_H
#define CLUSTER_MIGRATE_ORIGIN_H

#include "cluster/plan/components.h"
#include "cluster/script/scratch.h"

struct origin {
    yyjson_mut_val *stored; /* as it was read, with the members of later releases */
    const char *root;       /* a copy of the machine's files; "": this machine. It is not stored */
    const char *kind;       /* "k3s" or "kubeadm" */
    bool is_server;

    /* The old service. */
    const char *unit;
    yyjson_mut_val *dependencies; /* the lines that say what it waits for */
    yyjson_mut_val *commands;     /* {PROGRAM: words} of its control plane */

    /* Paths on the old machine, and ways to the old cluster. */
    const char *store; /* etcd's folder, or kine's database */
    const char *data_dir;
    const char *ca;
    const char *node_kubeconfig;
    struct {
        const char *kubeconfig; /* an administrator's; only servers have one */
        const char *server;     /* "": the kubeconfig's */
    } api;
    struct {
        const char *endpoints; /* "": it has no etcd */
        const char *ca_file;
        const char *cert_file;
        const char *key_file;
    } etcd;
    yyjson_mut_val *nodes;   /* their names */
    yyjson_mut_val *peers;   /* the other servers' addresses, or that of the one it has joined */
    yyjson_mut_val *stopped; /* those that the user has stopped */

    /* What Keelson takes over. */
    yyjson_mut_val *settings; /* the cluster's and the machine's, with the keys of config.yaml */
    yyjson_mut_val *machine;
    yyjson_mut_val *keys; /* these two as in a backup */
    yyjson_mut_val *files;

    /* The sentences of the plan. */
    yyjson_mut_val *notes;
    yyjson_mut_val *warnings;
    yyjson_mut_val *unknown; /* {NAME: sentence}; these two stop the migration */
    yyjson_mut_val *refused;
    yyjson_mut_val *ignored; /* the values of --ignore */

    /* The progress. */
    yyjson_mut_val *pods;     /* see pod_stop_plan */
    yyjson_mut_val *baseline; /* see baseline.h; NULL if nothing was measured */
    yyjson_mut_val *steps;    /* the names of those that were reached */
};

struct origin *origin_blank(void);
/* `source` names the record in the error. NULL if it is damaged, or has a later format. */
struct origin *origin_from_json(yyjson_mut_val *json, const char *source);
yyjson_mut_val *origin_to_json(const struct origin *origin);

/* `root` is a copy of a server's files; NULL: this machine, which is running it. */
struct origin *origin_read(const char *root);
bool origin_is_k3s(struct origin *origin);
bool origin_has_external_store(struct origin *origin);
/* Whether the user has accepted this loss with --ignore. */
bool origin_ignores(struct origin *origin, const char *name);
/* For a precaution that has failed: true if it is ignored. Otherwise says how to go on `without`.
 */
bool origin_may_skip(struct origin *origin, const char *name, const char *without);
/* Prints the settings and both lists of notes. */
void origin_print(struct origin *origin, bool with_cluster);

/* The rest is for the readers of this module. */

bool kubeadm_read(struct origin *origin);
bool k3s_read(struct origin *origin);

bool origin_is_live(struct origin *origin);
/* Where a file of the old machine is now. */
const char *origin_path(struct origin *origin, const char *path);
/* These two take a path of the old machine. NULL after an error. */
const char *origin_text(struct origin *origin, const char *path);
yyjson_mut_val *origin_yaml(struct origin *origin, const char *path);

/* Something that the user should know, and something that will not work. */
void origin_note(struct origin *origin, const char *text);
void origin_warn(struct origin *origin, const char *text);
/* Sets a member of `settings` or `machine`, unless the value is "". */
void origin_set(yyjson_mut_val *part, const char *key, const char *value);
void origin_set_addon(struct origin *origin, const char *name, bool is_on);
void origin_add_name(struct origin *origin, const char *name);
/* `name` is relative to HOST_ETC. */
void origin_add_file(struct origin *origin, const char *name, struct kvs_view content);
/* The flags that a component will get: the cluster's for servers, else this machine's. */
yyjson_mut_val *origin_flags(struct origin *origin, enum component_id id);
/* Takes over `options` (options.h), except those that Keelson sets itself. Warns of those that our
 * program refuses. False if the migration cannot work without one. */
bool origin_take_flags(struct origin *origin, enum component_id id, yyjson_mut_val *options);
/* Copies the static pods in a folder, except those of the control plane. */
bool origin_take_static_pods(struct origin *origin, const char *folder);

#endif
