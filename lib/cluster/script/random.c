#include "cluster/script/random.h"

#include "base/assert.h"
#include "kube/storage/encryption/cipher.h"

struct kvs_view keys_random(size_t n_bytes)
{
    uint8_t *bytes = scratch_alloc(n_bytes);
    int err = seal_random(bytes, n_bytes);

    kvs_assert(err == 0);
    return view_make(bytes, n_bytes);
}

yyjson_mut_val *keys_new_encryption(void)
{
    return jsonf("{\"name\":\"key-%s\",\"secret\":\"%s\"}", text_hex(keys_random(4)),
                 text_base64(keys_random(KEYS_KEY_BYTES)));
}
