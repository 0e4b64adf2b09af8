/* The command line of runc, or of another program that has the same one, and its JSON files. */
#ifndef SHIM_RUNC_H
#define SHIM_RUNC_H

#include <sys/types.h>

#include "base/buf.h"

#define RUNC_ARGUMENTS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define RUNC_INIT_FILES     "init" /* the stem of the files of a container's first process */

/* containerd.runc.v1.Options. The texts are owned, and "" if they are not set. */
struct runc {
    char *program;
    char *root;
    char *shim_cgroup;
    bool uses_systemd;
    bool no_pivot_root;
    bool no_new_keyring;
    uid_t io_uid;
    gid_t io_gid;
};

/* `any` is a google.protobuf.Any, or empty. False if it has options of another type. Call runc_fini
 * in both cases. */
KVS_MUST_USE bool runc_init(struct runc *r, struct kvs_view any);
void runc_fini(struct runc *r);

/* The options in a bundle, in the files that containerd's own shim has, because either shim may be
 * asked to clean up after the other. runc_save returns false with errno. */
KVS_MUST_USE bool runc_save(const struct runc *r, const char *bundle);
void runc_load(struct runc *r, const char *bundle);

const char *runc_program(const struct runc *r);

/* In a child: runs a command of runc, with the log `bundle`/`stem`.log. Arguments that are "" are
 * left out. */
KVS_NORETURN void runc_exec(const struct runc *r,
                            const char *namespace,
                            const char *bundle,
                            const char *stem,
                            const char *const *arguments);

/* Why such a command has failed: the last error in its log, or else its output. In `to`. */
const char *runc_error(
    const char *bundle, const char *stem, unsigned status, const char *output, struct buf *to);

/* What the shim needs of a bundle's config.json. */
struct runc_config {
    char *group;       /* containers with the same one share a shim; owned, or NULL */
    bool has_own_pids; /* a new PID namespace: all processes end with the first */
};

KVS_MUST_USE bool runc_read_config(struct kvs_view json, struct runc_config *ret_config);

/* Appends the JSON of a process, with "terminal" set. False if it is no object. */
KVS_MUST_USE bool runc_write_process(struct kvs_view json, bool has_terminal, struct buf *to);

#endif
