/* The memory of this process, as the kernel counts it. Any thread. */
#ifndef BASE_PROCESS_MEMORY_H
#define BASE_PROCESS_MEMORY_H

#include <stdint.h>

struct process_memory {
    uint64_t virtual_bytes;
    uint64_t resident_bytes;
    uint64_t mapped_bytes; /* the resident pages of files */
};

/* All zero if /proc cannot be read. */
struct process_memory process_memory(void);

#endif
