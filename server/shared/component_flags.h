/* The command line and the frame of main() for kube-scheduler and both controller managers.
 *
 *     component_flags_init(&shared, &options);    `options` has its name and port
 *     component_flags_add(&shared);               or only some of component_flags_add_...
 *     component_flags_parse(&shared, ...);        afterwards, stop if `shared.done`
 *     component_flags_settle(&shared, error);     completes `options`
 *     component_main_run(&shared, error);
 *     component_main_end(&shared, err, error);
 *
 * Main thread only. */
#ifndef SHARED_COMPONENT_FLAGS_H
#define SHARED_COMPONENT_FLAGS_H

#include "base/arena.h"
#include "kube/control/component/component.h"
#include "shared/named_files.h"
#include "flags/process_flags.h"

/* Must not move. The options borrow from it until component_main_end. */
struct component_flags {
    struct kube_component_options *options;
    struct named_files files;
    struct flag_table table; /* the program adds its own flags here */
    bool given[FLAG_TABLE_MAX];
    struct arena arena;
    struct process_flags process;
    const char *prefix;
    const char *emulated_version;
    const char *gates;
    char default_port[8];
    const char *version;
    bool help;
    bool check_files;
    bool done; /* the help or the version has been printed */
};

/* Sets the defaults in `options`, which it borrows. */
void component_flags_init(struct component_flags *c, struct kube_component_options *options);

/* The flags for the cluster connection, leader election, access control and the HTTPS port. */
void component_flags_add(struct component_flags *c);
/* The two parts of those that cloud-controller-manager has. */
void component_flags_add_election(struct component_flags *c);
void component_flags_add_serving(struct component_flags *c);
/* --version and --help. */
void component_flags_add_help(struct component_flags *c);
/* --check-files. */
void component_flags_add_check(struct component_flags *c);

/* Reads the environment and the command line, and prints the help or the version if requested.
 * KVS_E_INVALID with a message in `error`. */
KVS_MUST_USE int component_flags_parse(struct component_flags *c,
                                       const char *env_prefix,
                                       int argc,
                                       char **argv,
                                       struct kvs_error *error);
bool component_flags_is_given(const struct component_flags *c, const char *name);

/* Validates the flags of component_flags_add and `c->process`. KVS_E_INVALID with a message in
 * `error`; KVS_E_NOMEM. */
KVS_MUST_USE int component_flags_settle(struct component_flags *c, struct kvs_error *error);

/* Prepares the process and blocks in kube_component_run. Reports readiness to systemd. With
 * --check-files, it only checks. */
KVS_MUST_USE int component_main_run(struct component_flags *c, struct kvs_error *error);

/* Prints `error` if `err` is not 0, and frees what `c` holds. */
void component_main_end(struct component_flags *c, int err, const struct kvs_error *error);

#endif
