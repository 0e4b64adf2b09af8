/* What the machine is: capacity, system, address. */
#ifndef KUBELET_MACHINE_H
#define KUBELET_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/node/kubelet/usage.h"

enum { MACHINE_TEXT_MAX = 256 };

struct machine {
    char hostname[MACHINE_TEXT_MAX];
    char address[64]; /* of the interface with the default route, or of the first that has one */
    char machine_id[MACHINE_TEXT_MAX];
    char system_uuid[MACHINE_TEXT_MAX];
    char boot_id[MACHINE_TEXT_MAX];
    char kernel[MACHINE_TEXT_MAX];
    char os_image[MACHINE_TEXT_MAX];
    const char *architecture; /* as Go names it */
    unsigned cpus;
    int64_t memory_bytes;
    int64_t disk_bytes; /* of the file system below the kubelet's folder */
};

/* Reads all of it; what cannot be read is "" or 0. Blocking, for some hundred microseconds. */
void machine_read(struct machine *m, const char *root_dir);

/* How many more processes and threads there can be, and how many altogether. */
void machine_processes(int64_t *ret_available, int64_t *ret_most);

/* When the system started, since 1970. */
int64_t machine_began_ms(void);

/* What all processes use together. */
void machine_usage(struct kubelet_usage *ret_usage);

#endif
