#include "base/cores.h"

#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/path.h"

/* The file's first or second number; not positive if it has none. */
static long number_in(const char *dir, const char *name, int position)
{
    char text[PATH_MAX + 32];
    char *at;
    FILE *file;
    long number = 0;

    (void)path_format(text, sizeof text, "%s/%s", dir, name);
    file = fopen(text, "re");
    if (file == NULL) {
        return 0;
    }
    at = fgets(text, sizeof text, file);
    for (int i = 0; at != NULL && i <= position; i++) {
        number = strtol(at, &at, 10);
    }
    (void)fclose(file);
    return number;
}

unsigned cores_of_cgroup(const char *root, const char *group)
{
    char dir[PATH_MAX];
    unsigned cores = UINT_MAX;

    if (!path_format(dir, sizeof dir, "%s%s/", root, group)) {
        return cores;
    }
    for (char *slash; (slash = strrchr(dir + strlen(root), '/')) != NULL;) {
        long quota;
        long period;

        *slash = '\0';
        quota = number_in(dir, "cpu.max", 0) + number_in(dir, "cpu.cfs_quota_us", 0);
        period = number_in(dir, "cpu.max", 1) + number_in(dir, "cpu.cfs_period_us", 0);
        if (quota > 0 && period > 0 && (quota - 1) / period < cores) {
            cores = (unsigned)((quota - 1) / period) + 1;
        }
    }
    return cores;
}

/* A line of /proc/self/cgroup. */
static unsigned cores_of_line(const char *line)
{
    const char *group = strchr(line, '/');

    if (group != NULL && strncmp(line, "0::", 3) == 0) {
        return cores_of_cgroup("/sys/fs/cgroup", group);
    }
    return group != NULL && (strstr(line, ":cpu:") != NULL || strstr(line, ":cpu,") != NULL)
               ? cores_of_cgroup("/sys/fs/cgroup/cpu", group)
               : UINT_MAX;
}

unsigned cores_available(void)
{
    FILE *file = fopen("/proc/self/cgroup", "re");
    char line[PATH_MAX];
    cpu_set_t set;
    long cores = sched_getaffinity(0, sizeof set, &set) == 0 ? CPU_COUNT(&set)
                                                             : sysconf(_SC_NPROCESSORS_ONLN);

    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        unsigned quota;

        line[strcspn(line, "\n")] = '\0';
        quota = cores_of_line(line);
        cores = quota < cores ? quota : cores;
    }
    if (file != NULL) {
        (void)fclose(file);
    }
    return cores < 1 ? 1 : (unsigned)cores;
}
