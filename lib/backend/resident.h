/* The heap of the backend's thread after large batches. */
#ifndef BACKEND_RESIDENT_H
#define BACKEND_RESIDENT_H

#include "backend/backend.h"

/* Undoes backend_prepare_heap, on the same thread, and frees the huge pages beyond the heap's end.
 * It costs about a thousand page faults, or nothing if the heap is not prepared. */
void backend_shed_heap(struct backend_heap *h);

/* LMDB allocates lists of 3 MiB when it opens, and hardly uses them. As fresh mappings they cost
 * nothing, but in a gap of the heap they are resident. These blocks fill the large gaps of the
 * calling thread's heap meanwhile. */
struct backend_fillers {
    void *blocks[128];
    size_t n;
};

void backend_fill_gaps(struct backend_fillers *f);
void backend_free_gaps(struct backend_fillers *f);

#endif
