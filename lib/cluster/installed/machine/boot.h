/* What containers need of a machine, and systemd would have set up at boot. */
#ifndef CLUSTER_INSTALLED_BOOT_H
#define CLUSTER_INSTALLED_BOOT_H

#include <stdbool.h>

/* The parent of the cgroups of the supervisor and the components. */
#define BOOT_CGROUP "keelson.services"

/* Unless the machine has mounted them. */
bool boot_mount_cgroups(void);
/* Cgroups, shared mounts, the files that containerd expects, and a HOST_RUN that does not survive
 * a reboot. May be repeated. */
bool boot_prepare(void);
/* If boot_prepare has mounted it. */
void boot_unmount_run(void);
/* Moves this process out of the cgroups of whatever started it, into BOOT_CGROUP/`name`. */
bool boot_enter_cgroup(const char *name);

#endif
