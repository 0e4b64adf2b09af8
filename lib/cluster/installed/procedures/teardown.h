/* Removes what a member has on this machine, and nothing else. */
#ifndef KEELSON_HOST_TEARDOWN_H
#define KEELSON_HOST_TEARDOWN_H

#include "cluster/installed/state/state.h"

/* Directories that only a member uses. Ends with NULL. */
extern const char *const teardown_own_paths[];

/* What exists, before a machine becomes a member, in directories that other software uses too: a
 * list of paths, for `found` in its state. */
yyjson_mut_val *teardown_find_existing(void);

/* Whether any pod has a process. */
bool teardown_has_pods(void);
/* Ends the processes of all pods. The kubelet must have stopped. */
bool teardown_stop_pods(void);

/* The same with half a minute for them to exit. Their cgroups stay for the next kubelet. */
bool teardown_end_pods(void);
/* Ends the processes that a stopped systemd service has left, and removes its folder in /run. */
bool teardown_end_service(const char *unit, const char *folder);

enum teardown_mode {
    TEARDOWN_UNSTARTED, /* the pods and the network are another installation's */
    TEARDOWN_HAND_BACK, /* the kubelet's folders stay, with the data and mounts of pods */
    TEARDOWN_KEEP_VOLUMES,
    TEARDOWN_ALL,
};

/* Stops components and containers, and removes units, mounts, cgroups, network rules and files.
 * Backups and the user's files stay. The state goes last, so that this can be repeated. */
bool teardown_run(const struct host *h, enum teardown_mode mode);

#endif
