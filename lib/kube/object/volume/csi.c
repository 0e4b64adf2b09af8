#include "kube/object/volume/csi.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"

/* Hashes the concatenation of the parts. */
static void hash_of(const struct kvs_view *parts, size_t n, char ret_hash[CSI_HASH_BYTES])
{
    unsigned char sum[EVP_MAX_MD_SIZE];
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool ok = ctx != NULL && EVP_DigestInit_ex(ctx, EVP_sha256(), NULL) == 1;

    for (size_t i = 0; i < n && ok; i++) {
        ok = EVP_DigestUpdate(ctx, parts[i].data, parts[i].len) == 1;
    }
    ok = ok && EVP_DigestFinal_ex(ctx, sum, NULL) == 1;
    EVP_MD_CTX_free(ctx);
    kvs_assert(ok); /* another name would be another volume */
    for (size_t i = 0; i < (CSI_HASH_BYTES - 1) / 2; i++) {
        (void)snprintf(ret_hash + 2 * i, 3, "%02x", sum[i]);
    }
}

void csi_hash(struct kvs_view handle, char ret_hash[CSI_HASH_BYTES])
{
    hash_of(&handle, 1, ret_hash);
}

void csi_attachment_id(struct kvs_view handle,
                       struct kvs_view driver,
                       struct kvs_view node,
                       char ret_id[CSI_ID_BYTES])
{
    const struct kvs_view parts[] = {handle, driver, node};

    memcpy(ret_id, "csi-", 4);
    hash_of(parts, 3, ret_id + 4);
}

void csi_inline_handle(struct kvs_view pod_uid, struct kvs_view name, char ret_id[CSI_ID_BYTES])
{
    const struct kvs_view parts[] = {pod_uid, name};

    memcpy(ret_id, "csi-", 4);
    hash_of(parts, 2, ret_id + 4);
}

void csi_write_unique(struct kvs_view driver, struct kvs_view handle, struct buf *to)
{
    buf_append_str(to, "kubernetes.io/csi/");
    buf_append_view(to, driver);
    buf_append_str(to, "^");
    buf_append_view(to, handle);
}
