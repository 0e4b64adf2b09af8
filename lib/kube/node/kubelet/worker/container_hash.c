#include "kube/node/kubelet/worker/container_hash.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/checksum.h"

/* FNV-1a with 32 bits. */
static void hash_add(uint32_t *hash, const char *text)
{
    for (; *text != '\0'; text++) {
        *hash = (*hash ^ (uint8_t)*text) * UINT32_C(16777619);
    }
}

uint32_t kubelet_dump_hash(const char *dump)
{
    uint32_t hash = UINT32_C(2166136261);

    hash_add(&hash, dump);
    return hash;
}

/* What is hashed is a dump of the JSON text as a Go value: "([]uint8)[123 34 ...]". */
void kubelet_container_hash(yyjson_mut_val *container, char ret_hash[KUBELET_HASH_BYTES])
{
    uint32_t hash = UINT32_C(2166136261);
    BUF(json);

    buf_append_str(&json, "{\"image\":");
    buf_append_json(&json, kube_json_get_str(container, "image"));
    buf_append_str(&json, ",\"name\":");
    buf_append_json(&json, kube_json_get_str(container, "name"));
    buf_append_str(&json, "}");
    hash_add(&hash, "([]uint8)[");
    for (size_t i = 0; i < json.len; i++) {
        char number[8];

        (void)snprintf(number, sizeof number, "%u%c", json.data[i], i + 1 < json.len ? ' ' : ']');
        hash_add(&hash, number);
    }
    (void)snprintf(ret_hash, KUBELET_HASH_BYTES, "%" PRIx32, hash);
}

bool kubelet_container_has_hash(yyjson_mut_val *container, const char *hash)
{
    struct kvs_view image = kube_json_get_str(container, "image");
    char own[KUBELET_HASH_BYTES];

    kubelet_container_hash(container, own);
    if (strcmp(own, hash) == 0) {
        return true;
    }
    (void)snprintf(own, sizeof own, "%08" PRIx32, (uint32_t)checksum64(image.data, image.len, 0));
    return strcmp(own, hash) == 0;
}
