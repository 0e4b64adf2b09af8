/* Can this machine run containers? */
#ifndef KEELSON_CAPABLE_H
#define KEELSON_CAPABLE_H

#include <stdbool.h>
#include <stddef.h>

/* False: `ret_missing` says what it lacks, for people, such as "containerd, runc". Ordinary users
 * need more than root does (rootless.h). */
bool capable_of_containers(char *ret_missing, size_t size);

/* In a user namespace, root is not the machine's. */
bool capable_is_guest(void);

/* May this process limit what containers use? Users often may not. */
bool capable_of_cgroups(void);

/* The directory of the container runtime that is installed with the programs in `bin`; NULL: none.
 */
const char *capable_runtime(const char *bin);
/* 1, or 2 for any later one, as the program `ctr` prints it; 0, silently, if that fails. */
unsigned capable_containerd_version(const char *ctr);

/* Where the network plugins are; NULL: nowhere. */
const char *capable_plugins(void);

/* Does the kernel accept the OOM score that a container runtime gives to sandboxes? */
bool capable_of_lower_scores(void);

/* Is this a container of Keelson's own image? */
bool capable_is_in_image(void);

#endif
