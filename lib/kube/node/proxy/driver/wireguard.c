#include "kube/node/proxy/driver/wireguard.h"

#include <errno.h>
#include <limits.h>
#include <linux/genetlink.h>
#include <linux/wireguard.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/node/proxy/driver/netlink.h"

enum { KEY_FILE_MAX = 1024 };

/* --- the key ---------------------------------------------------------------------------------- */

static int key_make(const char *folder, const char *path)
{
    static const struct file_options options = {.mode = 0600, .sync = true, .create_only = true};
    unsigned char bytes[POD_KEY_BYTES];
    char text[POD_KEY_TEXT_LEN + 1];
    int why = file_make_dirs(folder, 0700);

    if (why == 0 && getrandom(bytes, sizeof bytes, 0) != (ssize_t)sizeof bytes) {
        why = errno;
    }
    if (why != 0) {
        return why;
    }
    base64_encode(text, view_make(bytes, sizeof bytes));
    text[POD_KEY_TEXT_LEN] = '\n';
    return file_replace(path, view_make(text, sizeof text), &options);
}

static int key_read(const char *folder, struct pod_key *ret_key, struct kvs_error *error)
{
    char path[PATH_MAX];
    BUF(text);
    int err = !path_format(path, sizeof path, "%s/private.key", folder) ? ENAMETOOLONG
              : access(path, F_OK) != 0                                 ? key_make(folder, path)
                                                                        : 0;

    if (err != 0) {
        return error_set(error, KVS_E_IO, "%s: %s", path, strerror(err));
    }
    err = text_file_read(path, KEY_FILE_MAX, &text, error);
    if (err == 0 && !pod_key_parse(view_trim_space(buf_view(&text)), ret_key)) {
        err = error_set(error, KVS_E_INVALID,
                        "%s is not a WireGuard key; delete it to get a new one", path);
    }
    /* Clamped (RFC 7748) as the kernel stores it: only then does it see that a key is unchanged. */
    ret_key->bytes[0] &= 248;
    ret_key->bytes[POD_KEY_BYTES - 1] = (ret_key->bytes[POD_KEY_BYTES - 1] & 127) | 64;
    return err;
}

int wireguard_prepare(const char *folder, struct pod_key *ret_private_key, struct kvs_error *error)
{
    struct netlink link;
    uint16_t family;
    int why = netlink_open_generic(&link, WG_GENL_NAME, &family);

    netlink_close(&link);
    if (why != 0) {
        return error_set(error, KVS_E_UNAVAILABLE, "--pod-network=wireguard: %s",
                         why == EOPNOTSUPP
                             ? "the kernel has no WireGuard; load the module wireguard"
                             : strerror(why));
    }
    error->code = key_read(folder, ret_private_key, error);
    return error->code;
}

/* --- the device's state ----------------------------------------------------------------------- */

struct session {
    struct netlink link;
    uint16_t family;
    struct pod_key public_key;
    struct buf peers; /* struct known, sorted by key */
};

/* A peer in the kernel. */
struct known {
    struct pod_key key;
    struct proxy_ranges pods;
    size_t n_ranges;
    bool is_wanted;
};

static void key_get(const struct nlattr *a, struct pod_key *ret_key)
{
    ret_key->is_set = mnl_attr_get_payload_len(a) == POD_KEY_BYTES;
    if (ret_key->is_set) {
        memcpy(ret_key->bytes, mnl_attr_get_payload(a), POD_KEY_BYTES);
    }
}

static int range_attribute(const struct nlattr *a, void *ctx)
{
    struct kube_ip_range *range = ctx;

    if (mnl_attr_get_type(a) == WGALLOWEDIP_A_IPADDR) {
        netlink_get_ip(a, &range->ip);
    } else if (mnl_attr_get_type(a) == WGALLOWEDIP_A_CIDR_MASK) {
        range->bits = mnl_attr_get_u8(a);
    }
    return MNL_CB_OK;
}

static int range_listed(const struct nlattr *a, void *ctx)
{
    struct kube_ip_range range = {0};
    struct known *peer = ctx;
    int state = mnl_attr_parse_nested(a, range_attribute, &range);

    peer->pods.of[!range.ip.is_four] = range;
    peer->pods.has[!range.ip.is_four] = true;
    peer->n_ranges++;
    return state;
}

static int peer_attribute(const struct nlattr *a, void *ctx)
{
    if (mnl_attr_get_type(a) == WGPEER_A_PUBLIC_KEY) {
        key_get(a, &((struct known *)ctx)->key);
    }
    return mnl_attr_get_type(a) == WGPEER_A_ALLOWEDIPS ? mnl_attr_parse_nested(a, range_listed, ctx)
                                                       : MNL_CB_OK;
}

/* A peer whose ranges do not fit into one message continues in the next. */
static int peer_listed(const struct nlattr *a, void *ctx)
{
    struct buf *peers = ctx;
    struct known peer = {0};
    struct known *last =
        peers->len > 0 ? (struct known *)(void *)(peers->data + peers->len - sizeof peer) : NULL;
    int state = mnl_attr_parse_nested(a, peer_attribute, &peer);

    if (last != NULL && memcmp(&last->key, &peer.key, sizeof peer.key) == 0) {
        return mnl_attr_parse_nested(a, peer_attribute, last);
    }
    buf_append(peers, &peer, sizeof peer);
    return state;
}

static int device_attribute(const struct nlattr *a, void *ctx)
{
    struct session *s = ctx;

    if (mnl_attr_get_type(a) == WGDEVICE_A_PUBLIC_KEY) {
        key_get(a, &s->public_key);
    }
    return mnl_attr_get_type(a) == WGDEVICE_A_PEERS
               ? mnl_attr_parse_nested(a, peer_listed, &s->peers)
               : MNL_CB_OK;
}

static int device_listed(const struct nlmsghdr *message, void *ctx)
{
    return mnl_attr_parse(message, sizeof(struct genlmsghdr), device_attribute, ctx);
}

static int key_compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct pod_key));
}

/* --- changes ---------------------------------------------------------------------------------- */

static struct nlmsghdr *session_message(struct session *s, char *room, uint8_t command)
{
    const struct genlmsghdr head = {.cmd = command, .version = WG_GENL_VERSION};
    struct nlmsghdr *message =
        netlink_message(&s->link, room, s->family,
                        command == WG_CMD_GET_DEVICE ? NLM_F_DUMP : NLM_F_ACK, &head, sizeof head);

    mnl_attr_put_strz(message, WGDEVICE_A_IFNAME, POD_WIREGUARD_DEVICE);
    return message;
}

static void put_peer(struct nlmsghdr *message, const struct pod_peer *peer)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(POD_WIREGUARD_PORT)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(POD_WIREGUARD_PORT)};
    struct nlattr *ranges;

    memcpy(&four.sin_addr, peer->address.bytes + 12, sizeof four.sin_addr);
    memcpy(&six.sin6_addr, peer->address.bytes, sizeof six.sin6_addr);
    mnl_attr_put(message, WGPEER_A_ENDPOINT, peer->address.is_four ? sizeof four : sizeof six,
                 peer->address.is_four ? (const void *)&four : &six);
    ranges = mnl_attr_nest_start(message, WGPEER_A_ALLOWEDIPS);
    for (int i = 0; i < 2; i++) {
        if (peer->pods.has[i]) {
            struct nlattr *range = mnl_attr_nest_start(message, 0);

            mnl_attr_put_u16(message, WGALLOWEDIP_A_FAMILY, i == 0 ? AF_INET : AF_INET6);
            netlink_put_ip(message, WGALLOWEDIP_A_IPADDR, &peer->pods.of[i].ip);
            mnl_attr_put_u8(message, WGALLOWEDIP_A_CIDR_MASK, (uint8_t)peer->pods.of[i].bits);
            mnl_attr_nest_end(message, range);
        }
    }
    mnl_attr_nest_end(message, ranges);
}

/* `peer` is NULL for a removal. */
static int peer_change(struct session *s,
                       const struct pod_key *key,
                       const struct pod_peer *peer,
                       uint32_t flags)
{
    char room[NETLINK_MESSAGE_BYTES];
    struct nlmsghdr *message = session_message(s, room, WG_CMD_SET_DEVICE);
    struct nlattr *peers = mnl_attr_nest_start(message, WGDEVICE_A_PEERS);
    struct nlattr *one = mnl_attr_nest_start(message, 0);

    mnl_attr_put(message, WGPEER_A_PUBLIC_KEY, POD_KEY_BYTES, key->bytes);
    mnl_attr_put_u32(message, WGPEER_A_FLAGS, flags);
    if (peer != NULL) {
        put_peer(message, peer);
    }
    mnl_attr_nest_end(message, one);
    mnl_attr_nest_end(message, peers);
    return netlink_ask(&s->link, message, NULL, NULL);
}

/* Replacing a peer's ranges drops packets for a moment, so it is done only if they differ. */
static int peers_settle(struct session *s, const struct pod_tunnel *t)
{
    struct known *all = (struct known *)(void *)s->peers.data;
    size_t n = s->peers.len / sizeof *all;
    int first = 0;

    if (n > 0) {
        qsort(all, n, sizeof *all, key_compare);
    }
    for (size_t i = 0; i < t->n_peers; i++) {
        const struct pod_peer *peer = &t->peers[i];
        struct known *old = n == 0 ? NULL : bsearch(&peer->key, all, n, sizeof *all, key_compare);
        bool is_same = old != NULL && proxy_ranges_equal(&old->pods, &peer->pods) &&
                       old->n_ranges == (size_t)peer->pods.has[0] + peer->pods.has[1];
        int err = peer_change(s, &peer->key, peer, is_same ? 0 : WGPEER_F_REPLACE_ALLOWEDIPS);

        first = first != 0 ? first : err;
        if (old != NULL) {
            old->is_wanted = true;
        }
    }
    for (size_t i = 0; i < n; i++) {
        int err = all[i].is_wanted ? 0 : peer_change(s, &all[i].key, NULL, WGPEER_F_REMOVE_ME);

        first = first != 0 ? first : err;
    }
    return first;
}

int wireguard_settle(const struct pod_tunnel *t,
                     const struct pod_key *private_key,
                     struct pod_key *ret_public_key)
{
    struct session s = {0};
    char room[NETLINK_MESSAGE_BYTES];
    int err = netlink_open_generic(&s.link, WG_GENL_NAME, &s.family);

    buf_init(&s.peers);
    if (err == 0) {
        struct nlmsghdr *message = session_message(&s, room, WG_CMD_SET_DEVICE);

        mnl_attr_put(message, WGDEVICE_A_PRIVATE_KEY, POD_KEY_BYTES, private_key->bytes);
        mnl_attr_put_u16(message, WGDEVICE_A_LISTEN_PORT, POD_WIREGUARD_PORT);
        err = netlink_ask(&s.link, message, NULL, NULL);
    }
    if (err == 0) {
        err = netlink_ask(&s.link, session_message(&s, room, WG_CMD_GET_DEVICE), device_listed, &s);
    }
    err = err != 0 ? err : peers_settle(&s, t);
    *ret_public_key = s.public_key;
    buf_fini(&s.peers);
    netlink_close(&s.link);
    return err;
}
