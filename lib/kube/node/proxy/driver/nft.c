#include "kube/node/proxy/driver/nft.h"

#include <nftables/libnftables.h>
#include <stdio.h>
#include <string.h>

/* For one command or script: what the library remembers of the table takes megabytes among 1,000
 * services, and is worth nothing after the next change. NULL without memory. */
static struct nft_ctx *nft_open(void)
{
    struct nft_ctx *nft = nft_ctx_new(NFT_CTX_DEFAULT);

    if (nft != NULL && (nft_ctx_buffer_error(nft) != 0 || nft_ctx_buffer_output(nft) != 0)) {
        nft_ctx_free(nft);
        return NULL;
    }
    if (nft != NULL) {
        nft_ctx_output_set_flags(nft, NFT_CTX_OUTPUT_TERSE);
    }
    return nft;
}

/* The first line of the library's complaint, without its "Error: ". */
static int nft_fail(struct nft_ctx *nft, bool is_six, struct kvs_error *error)
{
    const char *text = nft_ctx_get_error_buffer(nft);
    size_t len;

    text += strncmp(text, "Error: ", 7) == 0 ? 7 : 0;
    len = strcspn(text, "\n");
    error->code = KVS_E_INTERNAL;
    (void)snprintf(error->msg, sizeof error->msg, "%s: %.*s",
                   is_six ? "nftables, IPv6" : "nftables", len > 180 ? 180 : (int)len, text);
    return KVS_E_INTERNAL;
}

int nft_run(bool is_six, bool dry, const char *script, struct buf *output, struct kvs_error *error)
{
    struct nft_ctx *nft = nft_open();
    int err;

    if (nft == NULL) {
        return KVS_E_NOMEM;
    }
    nft_ctx_set_dry_run(nft, dry);
    err = nft_run_cmd_from_buffer(nft, script) == 0 ? 0 : nft_fail(nft, is_six, error);
    if (err == 0 && output != NULL) {
        buf_append_str(output, nft_ctx_get_output_buffer(nft));
    }
    nft_ctx_free(nft);
    return err;
}
