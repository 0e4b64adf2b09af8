#include "base/process_memory.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct process_memory process_memory(void)
{
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    FILE *statm = fopen("/proc/self/statm", "re");
    struct process_memory m = {0};
    char line[160];

    if (statm == NULL) {
        return m;
    }
    if (fgets(line, sizeof line, statm) != NULL) {
        char *at = line;

        m.virtual_bytes = strtoull(at, &at, 10) * page;
        m.resident_bytes = strtoull(at, &at, 10) * page;
        m.mapped_bytes = strtoull(at, &at, 10) * page;
    }
    (void)fclose(statm);
    return m;
}
