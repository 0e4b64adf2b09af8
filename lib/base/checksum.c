#include "base/checksum.h"

#include <xxhash.h>

#include "base/checksum_avx2.h"

uint64_t checksum64(const void *data, size_t len, uint64_t seed)
{
#ifdef __x86_64__
    if (__builtin_cpu_supports("avx2")) {
        return checksum64_avx2(data, len, seed);
    }
#endif
    return XXH3_64bits_withSeed(data, len, seed);
}
