/* Releases zero all local variables. This exempts a large one that every request uses, and that is
 * read only as far as it was written. */
#ifndef BASE_UNZEROED_H
#define BASE_UNZEROED_H

#if __has_attribute(uninitialized)
#define KVS_UNZEROED __attribute__((uninitialized))
#else
#define KVS_UNZEROED
#endif

#endif
