/* The heap of the backend's thread after large batches. */
#ifndef BACKEND_RESIDENT_H
#define BACKEND_RESIDENT_H

#include "backend/backend.h"

/* Undoes backend_prepare_heap, on the same thread, and frees the huge pages beyond the heap's end.
 * It costs about a thousand page faults, or nothing if the heap is not prepared. */
void backend_shed_heap(struct backend_heap *h);

#endif
