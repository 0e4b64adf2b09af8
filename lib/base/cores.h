/* How many threads of this process can compute at once. Blocking; any thread. */
#ifndef BASE_CORES_H
#define BASE_CORES_H

/* The cores in its affinity mask, or fewer if its cgroup has a CPU quota. At least 1. */
unsigned cores_available(void);

/* The lowest quota of `group` and its ancestors in the hierarchy mounted at `root`, rounded up to
 * whole cores; UINT_MAX if there is none. */
unsigned cores_of_cgroup(const char *root, const char *group);

#endif
