/* The command line of kube-apiserver, turned into its options. */
#ifndef APISERVER_ARGUMENTS_H
#define APISERVER_ARGUMENTS_H

#include "base/arena.h"
#include "kube/access/admission/config.h"
#include "kube/api/apiserver.h"
#include "kube/api/apiserver_files.h"
#include "shared/log_rotation.h"
#include "flags/process_flags.h"
#include "shared/named_files.h"

/* `options` points into the rest, so this must not move. */
struct arguments {
    struct kube_apiserver_options options;
    struct process_flags process;
    struct kube_admission_config admission;
    struct arena arena;
    const char *audit_path;
    struct log_rotation audit_rotation;
    const char *admission_file; /* not read yet */
    const char *tracing_file;   /* likewise */
    const char *egress_file;    /* likewise */
    bool version;
    struct named_files files;
    struct paths own; /* the files in --cert-dir */
    bool help;
    bool check_files;
    struct apiserver_pending pending; /* empty unless `check_files` */

    /* As given. */
    const char *etcd_servers;
    const char *prefix;
    const char *backend;
    const char *tls_sans;
    unsigned port;
    unsigned node_port;
    const char *peer_port;
    const char *reconciler;
    const char *runtime_config;
    uint32_t event_ttl_ms;
    bool anonymous;
    struct flag_list required_claims;
    struct flag_list issuers;
    struct flag_list key_files;
    const char *audience_names;
    uint64_t expiration_max_ms;
    const char *emulated_version;
    const char *gates;
    const char *plugins_on;
    const char *plugins_off;
    const char *audit_format;
    unsigned audit_megabytes;
    bool audit_throttles;
    const char *audit_qps;
};

/* Reads environment and command line, but no files; prints the flags if --help is given. Followed
 * by arguments_fini in any case. KVS_E_INVALID, KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int
arguments_parse(struct arguments *a, int argc, char **argv, struct kvs_error *error);
void arguments_fini(struct arguments *a);

void arguments_add_flags(struct flag_table *table, struct arguments *a); /* flag_tables.c */
void arguments_add_unsupported(struct flag_table *table);                /* unsupported.c */

#endif
