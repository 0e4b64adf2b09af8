/* checksum64 for x86-64 processors with AVX2. The packaged library uses SSE2, which takes more than
 * twice as long for a page of the store. */
#ifndef BASE_CHECKSUM_AVX2_H
#define BASE_CHECKSUM_AVX2_H

#include <stddef.h>
#include <stdint.h>

uint64_t checksum64_avx2(const void *data, size_t len, uint64_t seed);

#endif
