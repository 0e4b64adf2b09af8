#include "kube/node/proxy/driver/nft.h"

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <nftables/libnftables.h>
#include <string.h>

#include "base/error.h"
#include "kube/node/proxy/driver/netlink.h"

/* A context for one command or script: the library's cache takes megabytes with 1,000 services, and
 * is useless after the next change. NULL if out of memory. */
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

/* Reports the first line of the library's error, without its "Error: ". */
static int nft_fail(struct nft_ctx *nft, bool is_six, struct kvs_error *error)
{
    const char *text = nft_ctx_get_error_buffer(nft);
    size_t len;

    text += strncmp(text, "Error: ", 7) == 0 ? 7 : 0;
    len = strcspn(text, "\n");
    return error_set(error, KVS_E_INTERNAL, "%s: %.*s", is_six ? "nftables, IPv6" : "nftables",
                     len > 180 ? 180 : (int)len, text);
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

static int on_found(const struct nlmsghdr *message, void *ctx)
{
    (void)message;
    *(bool *)ctx = true;
    return MNL_CB_OK;
}

static bool nft_finds(bool is_six, const char *table, const char *chain, bool rules)
{
    const struct nfgenmsg head = {.nfgen_family = is_six ? NFPROTO_IPV6 : NFPROTO_IPV4};
    uint16_t type = NFNL_SUBSYS_NFTABLES << 8 | (rules ? NFT_MSG_GETRULE : NFT_MSG_GETCHAIN);
    char room[NETLINK_MESSAGE_BYTES];
    struct netlink n;
    bool found = false;

    if (netlink_open(&n, NETLINK_NETFILTER) == 0) {
        struct nlmsghdr *m =
            netlink_message(&n, room, type, rules ? NLM_F_DUMP : NLM_F_ACK, &head, sizeof head);

        mnl_attr_put_strz(m, rules ? NFTA_RULE_TABLE : NFTA_CHAIN_TABLE, table);
        mnl_attr_put_strz(m, rules ? NFTA_RULE_CHAIN : NFTA_CHAIN_NAME, chain);
        (void)netlink_ask(&n, m, on_found, &found);
    }
    netlink_close(&n);
    return found;
}

bool nft_has_chain(bool is_six, const char *table, const char *chain)
{
    return nft_finds(is_six, table, chain, false);
}

bool nft_has_rules(bool is_six, const char *table, const char *chain)
{
    return nft_finds(is_six, table, chain, true);
}
