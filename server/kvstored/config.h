/* kvstored's settings: etcd's flags, environment variables and file onto the options of a node. */
#ifndef KVSTORED_CONFIG_H
#define KVSTORED_CONFIG_H

#include <stdbool.h>

#include "base/arena.h"
#include "flags/flags.h"
#include "kvstore/node.h"

struct config {
    struct kvs_node_options node;
    bool version;
    bool help;
    bool check_files;
    /* As given; checked and turned into `node`'s fields by config_load. */
    const char *config_file;
    const char *initial_cluster_state;
    const char *join_secret_file;
    const char *metrics;
    const char *feature_gates;
    const char *log_level;
    const char *log_format;
    bool debug;
    /* For log_output.h. */
    const char *log_outputs;
    bool log_rotation;
    const char *log_rotation_json;
    char data_dir[4096]; /* the default, made from the name */
    bool ignored;        /* target of flags without effect */
    struct arena texts;  /* of the file */
};

/* Reads command line and environment, or else the file that one of them names, into `c`. Strings
 * are borrowed from all of these, until config_fini. KVS_E_INVALID and others with words in
 * `ret_error`. */
KVS_MUST_USE int config_load(struct config *c,
                             int argc,
                             char **argv,
                             flags_warn_fn warn,
                             void *warn_ctx,
                             struct kvs_error *ret_error);
void config_fini(struct config *c);

/* Prints the help text. */
void config_usage(struct config *c);

#endif
