/* Where cgroups stand, and what is written into their files. Pure; any thread. */
#ifndef KUBE_KUBELET_CGROUP_H
#define KUBE_KUBELET_CGROUP_H

#include "kube/node/kubelet/resources.h"

/* Who makes cgroups; the runtime has to do it the same way. */
enum kubelet_cgroup_driver {
    KUBELET_CGROUPFS, /* /kubepods/burstable/podUID */
    KUBELET_SYSTEMD,  /* /kubepods.slice/kubepods-burstable.slice/kubepods-burstable-podUID.slice */
};

/* The path below the cgroups' root, of a class of pods, or of a pod if `uid` is not empty; for
 * KUBELET_GUARANTEED without a pod that is all pods' own. `root`: "/", or the cgroup that has the
 * node's pods. NUL-terminated, in `arena`. KVS_E_INVALID if a name cannot be part of a path (it
 * has a / or _, or is "..", or empty); KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_cgroup_path(enum kubelet_cgroup_driver driver,
                                     struct kvs_view root,
                                     enum kubelet_qos class,
                                     struct kvs_view uid,
                                     struct arena *arena,
                                     struct kvs_view *ret_path);

struct kubelet_cgroup_file {
    const char *controller; /* the folder that has the hierarchy in version 1: "cpu" */
    char name[48];          /* "cpu.max" */
    char value[48];
};

enum { KUBELET_CGROUP_FILES_MAX = 5 + KUBELET_PAGE_SIZES_MAX };

/* The files that make the kernel keep to `r`, in the order in which they are written. `version` is
 * 1 or 2. Returns how many. */
size_t kubelet_cgroup_files(const struct kubelet_machine *machine,
                            const struct kubelet_resources *r,
                            int version,
                            struct kubelet_cgroup_file ret_files[KUBELET_CGROUP_FILES_MAX]);

/* Shares from 2 to 262144, of version 1, as weights from 1 to 10000. */
int64_t kubelet_cpu_weight(int64_t shares);

/* 2097152 is "2MB", as cgroups and runtimes name the size of huge pages. */
void kubelet_page_size_print(int64_t bytes, char *ret_text, size_t size);

#endif
