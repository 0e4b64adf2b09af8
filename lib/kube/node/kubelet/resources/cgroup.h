/* Cgroup paths, and the values for their control files. Pure; any thread. */
#ifndef KUBE_KUBELET_CGROUP_H
#define KUBE_KUBELET_CGROUP_H

#include "kube/node/kubelet/resources/resources.h"

/* The runtime must use the same cgroup driver. */
enum kubelet_cgroup_driver {
    KUBELET_CGROUPFS, /* /kubepods/burstable/podUID */
    KUBELET_SYSTEMD,  /* /kubepods.slice/kubepods-burstable.slice/kubepods-burstable-podUID.slice */
};

/* The cgroup path of a QoS class, or of a pod if `uid` is not empty. KUBELET_GUARANTEED without a
 * uid gives the parent of all pods. `root` is "/" or the cgroup that contains the node's pods. The
 * result is NUL-terminated, in `arena`. KVS_E_INVALID if a name contains / or _, is ".." or is
 * empty. */
KVS_MUST_USE int kubelet_cgroup_path(enum kubelet_cgroup_driver driver,
                                     struct kvs_view root,
                                     enum kubelet_qos class,
                                     struct kvs_view uid,
                                     struct arena *arena,
                                     struct kvs_view *ret_path);

struct kubelet_cgroup_file {
    const char *controller; /* the hierarchy's directory in version 1: "cpu" */
    char name[48];          /* "cpu.max" */
    char value[48];
};

enum { KUBELET_CGROUP_FILES_MAX = 7 + KUBELET_PAGE_SIZES_MAX };

/* Lists the files that enforce `r`, in the order in which to write them. `version` is 1 or 2.
 * Returns their number. */
size_t kubelet_cgroup_files(const struct kubelet_machine *machine,
                            const struct kubelet_resources *r,
                            int version,
                            struct kubelet_cgroup_file ret_files[KUBELET_CGROUP_FILES_MAX]);

/* Converts version 1 shares (2 to 262144) to a weight (1 to 10000). */
int64_t kubelet_cpu_weight(int64_t shares);

/* 2097152 is "2MB", as cgroups and runtimes name the size of huge pages. */
void kubelet_page_size_print(int64_t bytes, char *ret_text, size_t size);

#endif
