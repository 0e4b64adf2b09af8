/* Predicts what the kernel's packet filter does with the first packet of a connection, from the
 * listings of iptables and nft. Pure; scratch memory.
 *
 * Both become {CHAIN: [RULE]}. A rule is {tests: [{key, values, negated}], verdict, target}.
 * A test that is not understood may or may not match. */
#ifndef CLUSTER_INSTALLED_PACKET_FILTER_H
#define CLUSTER_INSTALLED_PACKET_FILTER_H

#include "cluster/script/scratch.h"

/* NULL or 0: not known. */
struct packet {
    bool is_six;
    bool is_forwarded;
    bool is_translated; /* it was sent to a service */
    const char *protocol;
    unsigned port;
    const char *from; /* an address or a range */
    const char *to;
    const char *pods; /* a range that no unknown address is in */
    const char *in;   /* an interface; never the loopback */
    const char *out;
};

/* The chains in the output of `iptables -S`, and of `nft --json list table`. */
yyjson_mut_val *packet_filter_from_iptables(const char *listing);
yyjson_mut_val *packet_filter_from_nft(yyjson_mut_val *listing);

enum packet_doubt {
    PACKET_CERTAIN, /* dropped, whether or not the doubtful rules match */
    PACKET_LIKELY,  /* dropped if none of them matches */
};

/* `drops_rest`: the chain's policy. */
bool packet_filter_drops(yyjson_mut_val *chains,
                         const char *chain,
                         bool drops_rest,
                         const struct packet *packet,
                         enum packet_doubt doubt);

#endif
