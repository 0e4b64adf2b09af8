/* A busy thread keeps the blocks that it frees, for its own next allocations. The C library does
 * that for seven blocks of each size up to a kilobyte, but a batch of requests frees hundreds, many
 * of them larger. Spares are ordinary blocks of malloc, so any thread may free them in any way.
 *
 * Every call but the first concerns only the calling thread. */
#ifndef BASE_SPARES_H
#define BASE_SPARES_H

#include <stdbool.h>
#include <stddef.h>

enum { SPARES_BLOCK_MAX = 32 * 1024, SPARES_BYTES_MAX = 4 << 20 };

/* For a program that has the process to itself. Without this, no thread counts or keeps blocks. */
void spares_allow(void);

/* Turning it off frees the thread's spares, and must precede the thread's end. If memory is short,
 * it stays off. */
void spares_keep(bool on);

/* How many blocks the thread has freed, kept or not. It wraps around. */
unsigned spares_n_freed(void);

/* As malloc and free. The process ends if a spare is freed again: at once on its own thread, and
 * otherwise before it is reused. So it does if a spare's link to the next was overwritten. */
void *spares_malloc(size_t size);
void spares_free(void *block);

#endif
