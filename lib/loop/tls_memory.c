/* OpenSSL allocates a buffer of 16 kB for each record that it reads or writes. */
#include <openssl/crypto.h>

#include "base/spares.h"
#include "loop/heap.h"

static void *memory_malloc(size_t size, const char *file, int line)
{
    (void)file;
    (void)line;
    return size == 0 ? NULL : spares_malloc(size);
}

static void memory_free(void *block, const char *file, int line)
{
    (void)file;
    (void)line;
    if (block != NULL) {
        spares_free(block);
    }
}

void heap_share_with_tls(void)
{
    (void)CRYPTO_set_mem_functions(memory_malloc, NULL, memory_free);
}
