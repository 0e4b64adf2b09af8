#include "kube/node/proxy/chain_name.h"

#include <openssl/sha.h>

#include "base/assert.h"

void chain_hash(struct kvs_view text, size_t len, char *ret_hash)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    unsigned char sum[SHA256_DIGEST_LENGTH];
    unsigned bits = 0;
    unsigned n_bits = 0;
    size_t at = 0;

    kvs_assert(len <= CHAIN_HASH_MAX);
    (void)SHA256(text.data, text.len, sum);
    for (size_t i = 0; i < len; i++) {
        if (n_bits < 5) {
            bits = bits << 8 | sum[at++];
            n_bits += 8;
        }
        n_bits -= 5;
        ret_hash[i] = letters[bits >> n_bits & 31];
    }
    ret_hash[len] = '\0';
}
