/* Facts about the machine: capacity, operating system, address. */
#ifndef KUBELET_MACHINE_H
#define KUBELET_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/node/kubelet/resources/reserve.h"
#include "kube/node/kubelet/resources/resources.h"
#include "kube/node/kubelet/resources/usage.h"

enum { MACHINE_TEXT_MAX = 256 };

struct machine {
    char hostname[MACHINE_TEXT_MAX];
    char address[64];        /* of the default route's interface, else the first found */
    char second_address[64]; /* of the other IP family; "": none */
    char addresses[128];     /* both, with a comma */
    char machine_id[MACHINE_TEXT_MAX];
    char system_uuid[MACHINE_TEXT_MAX];
    char boot_id[MACHINE_TEXT_MAX];
    char kernel[MACHINE_TEXT_MAX];
    char os_image[MACHINE_TEXT_MAX];
    const char *architecture; /* as Go names it */
    bool in_user_namespace;
    unsigned cpus;
    int64_t memory_bytes;
    int64_t swap_bytes;
    struct kubelet_page_pool pools[KUBELET_PAGE_SIZES_MAX]; /* only those that have pages */
    size_t n_pools;
    int64_t disk_bytes; /* of the file system that holds the root directory */
};

/* Fills in `m`; unreadable values are "" or 0. Blocks for less than a millisecond. */
void machine_read(struct machine *m, const char *root_dir);

/* After machine_read, sets the addresses from the value of --node-ip. Without one, or with
 * "0.0.0.0" or "::", which name the preferred family, it is an interface's. False: not one address,
 * nor one of each family. */
bool machine_set_addresses(struct machine *m, const char *node_ip);

/* A NUMA node's memory, and the part of it that is in each of m->pools. False if unreadable. */
bool machine_numa_memory(const struct machine *m,
                         unsigned node,
                         int64_t *ret_bytes,
                         int64_t *ret_pool_bytes);

/* The number of free process IDs, and their total. */
void machine_processes(int64_t *ret_available, int64_t *ret_most);

/* The machine's page faults and swap, with its memory and swap space as the limits. */
void machine_paging(struct kubelet_cgroup_usage *ret_usage);

/* The boot time, in milliseconds since 1970. */
int64_t machine_began_ms(void);

/* The kernel's estimate of the memory that new processes can have; 0 if it cannot be read. */
int64_t machine_available_bytes(void);

/* The CPU and memory usage of the whole machine. */
void machine_usage(struct kubelet_usage *ret_usage);

#endif
