#include "base/checksum_avx2.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

uint64_t checksum64_avx2(const void *data, size_t len, uint64_t seed)
{
    return XXH3_64bits_withSeed(data, len, seed);
}
