/* What containerd and its shim keep on disk for a running container. */
#ifndef KUBELET_STATE_FILES_H
#define KUBELET_STATE_FILES_H

#include "kube/node/kubelet/driver/kubelet.h"

struct state_files {
    char io[PATH_BYTES];   /* has NUMBER/COMMAND-stdin, -stdout and -stderr */
    char task[PATH_BYTES]; /* has init.pid for the first process, and COMMAND.pid after a start */
};

/* `config` is containerd's verbose status. False if that lacks the state directory. */
KVS_MUST_USE bool
state_files_find(const Cri__StatusResponse *config, const char *container, struct state_files *ret);

/* `name` is "init" or the ID of a command. 0 if there is no such pid file yet. */
int state_files_pid(const struct state_files *files, const char *name);

#endif
