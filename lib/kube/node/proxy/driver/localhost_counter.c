#include "kube/node/proxy/driver/localhost_counter.h"

#include <endian.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_acct.h>

#include "kube/node/proxy/driver/iptables.h"
#include "kube/node/proxy/driver/netlink.h"
#include "kube/node/proxy/ipt.h"

static int counter_take_packets(const struct nlattr *a, void *ctx)
{
    if (mnl_attr_get_type(a) == NFACCT_PKTS && mnl_attr_validate(a, MNL_TYPE_U64) == 0) {
        *(uint64_t *)ctx = be64toh(mnl_attr_get_u64(a));
    }
    return MNL_CB_OK;
}

static int counter_take(const struct nlmsghdr *message, void *ctx)
{
    return mnl_attr_parse(message, sizeof(struct nfgenmsg), counter_take_packets, ctx);
}

static bool counter_ask(uint16_t command, unsigned flags, uint64_t *ret_packets)
{
    const struct nfgenmsg head = {.version = NFNETLINK_V0};
    char room[NETLINK_MESSAGE_BYTES];
    struct netlink link;
    int err = netlink_open(&link, NETLINK_NETFILTER);

    *ret_packets = 0;
    if (err == 0) {
        struct nlmsghdr *message =
            netlink_message(&link, room, (uint16_t)(NFNL_SUBSYS_ACCT << 8 | command),
                            NLM_F_ACK | flags, &head, sizeof head);

        mnl_attr_put_strz(message, NFACCT_NAME, IPT_LOCALHOST_COUNTER);
        err = netlink_ask(&link, message, counter_take, ret_packets);
    }
    netlink_close(&link);
    return err == 0;
}

bool localhost_counter_read(uint64_t *ret_packets)
{
    return counter_ask(NFNL_MSG_ACCT_GET, 0, ret_packets);
}

void localhost_counter_remove(void)
{
    uint64_t packets;

    (void)counter_ask(NFNL_MSG_ACCT_DEL, 0, &packets);
}

bool localhost_counter_prepare(void)
{
    /* Really written: with --test, the kernel never sees the rule. */
    static const char trial[] = "*nat\n:KUBE-NFACCT-TRIAL - [0:0]\n"
                                "-A KUBE-NFACCT-TRIAL " IPT_COUNT_LOCALHOST "\nCOMMIT\n"
                                "*nat\n:KUBE-NFACCT-TRIAL - [0:0]\n-X KUBE-NFACCT-TRIAL\nCOMMIT\n";
    struct kvs_error error;
    uint64_t packets;

    return (localhost_counter_read(&packets) ||
            counter_ask(NFNL_MSG_ACCT_NEW, NLM_F_CREATE, &packets)) &&
           iptables_restore(false, false, trial, &error) == 0;
}
