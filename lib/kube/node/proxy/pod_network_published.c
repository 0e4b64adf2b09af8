/* The annotations in which a node tells the others about its part of the pod network. */
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/view.h"
#include "kube/node/proxy/pod_network_int.h"

#define MTU        "keelson.io/mtu"
#define SUBNETS    "keelson.io/subnets"
#define PUBLIC_KEY "keelson.io/wireguard-public-key"

bool pod_key_parse(struct kvs_view text, struct pod_key *ret_key)
{
    uint8_t bytes[POD_KEY_TEXT_LEN];
    size_t len = 0;
    size_t bad_at;

    *ret_key = (struct pod_key){0};
    if (text.len == POD_KEY_TEXT_LEN && base64_decode(bytes, text, &len, &bad_at) &&
        len == POD_KEY_BYTES) {
        memcpy(ret_key->bytes, bytes, len);
        ret_key->is_set = true;
    }
    return ret_key->is_set;
}

unsigned pod_mtu_parse(const char *text)
{
    char *end;
    unsigned long mtu = strtoul(text != NULL ? text : "", &end, 10);

    return *end == '\0' && mtu >= POD_MTU_MIN && mtu <= POD_MTU_MAX ? (unsigned)mtu : 0;
}

void pod_published_read(yyjson_val *annotations, struct pod_published *p)
{
    const char *list = yyjson_get_str(yyjson_obj_get(annotations, SUBNETS));
    const char *key = yyjson_get_str(yyjson_obj_get(annotations, PUBLIC_KEY));
    struct kube_ip_range range;
    struct kvs_view item;

    while (list != NULL && view_next_item(&list, &item)) {
        if (kube_ip_range_parse(item, &range)) {
            p->subnets.of[!range.ip.is_four] = range;
            p->subnets.has[!range.ip.is_four] = true;
        }
    }
    (void)pod_key_parse(view_str(key != NULL ? key : ""), &p->key);
    p->mtu = pod_mtu_parse(yyjson_get_str(yyjson_obj_get(annotations, MTU)));
}

bool pod_published_equal(const struct pod_published *a, const struct pod_published *b)
{
    return proxy_ranges_equal(&a->subnets, &b->subnets) && a->mtu == b->mtu &&
           memcmp(&a->key, &b->key, sizeof a->key) == 0;
}

void pod_published_patch(const struct pod_published *p, struct buf *to)
{
    char text[KUBE_IP_TEXT_MAX];
    const char *between = "\"";

    buf_append_str(to, "{\"metadata\":{\"annotations\":{\"" SUBNETS "\":");
    for (int six = 0; six < 2; six++) {
        if (p->subnets.has[six]) {
            (void)kube_ip_range_print(&p->subnets.of[six], text);
            buf_printf(to, "%s%s", between, text);
            between = ",";
        }
    }
    buf_append_str(to, between[0] == ',' ? "\"" : "null");
    if (p->mtu != 0) {
        buf_printf(to, ",\"" MTU "\":\"%u\"", p->mtu);
    } else {
        buf_append_str(to, ",\"" MTU "\":null");
    }
    base64_encode(text, view_make(p->key.bytes, POD_KEY_BYTES));
    if (p->key.is_set) {
        buf_printf(to, ",\"" PUBLIC_KEY "\":\"%.*s\"}}}", POD_KEY_TEXT_LEN, text);
    } else {
        buf_append_str(to, ",\"" PUBLIC_KEY "\":null}}}");
    }
}
