#include "kube/access/admission/ip_address.h"

#include <stdio.h>
#include <string.h>

#include "kube/access/admission/address_int.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/timestamp.h"

#define FAMILY     "ipaddress.kubernetes.io/ip-family"
#define MANAGED_BY "ipaddress.kubernetes.io/managed-by"
#define ALLOCATOR  "ipallocator.k8s.io"

struct kvs_view kube_ip_address_key(const struct kube_address *address,
                                    char ret_key[KUBE_ADDRESS_KEY_MAX])
{
    char text[ADDRESS_TEXT_MAX];

    address_print(address, text);
    (void)snprintf(ret_key, KUBE_ADDRESS_KEY_MAX, KUBE_IP_ADDRESS_PREFIX "%s", text);
    return view_str(ret_key + strlen(KUBE_IP_ADDRESS_PREFIX));
}

bool kube_ip_address_is_managed(const struct kube_item *item)
{
    struct kvs_view by;

    return kube_item_label(item, VIEW_LITERAL(MANAGED_BY), &by) && view_equal_str(by, ALLOCATOR);
}

static void split(struct kvs_view key, struct kvs_view *ret_namespace, struct kvs_view *ret_name)
{
    const char *text = key.data;
    const char *slash = memchr(text, '/', key.len);
    size_t len = slash == NULL ? 0 : (size_t)(slash - text);

    *ret_namespace = view_make(text, len);
    *ret_name = slash == NULL ? key : view_make(slash + 1, key.len - len - 1);
}

int kube_ip_address_make(const struct kube_address *address,
                         struct kvs_view service,
                         uint64_t now_ns,
                         struct rng *rng,
                         struct arena *arena,
                         struct kvs_view *ret_json)
{
    char text[ADDRESS_TEXT_MAX];
    char uid[KUBE_UID_TEXT_MAX];
    char now[KUBE_TIME_TEXT_MAX];
    size_t len =
        kube_time_print((struct kube_time){.seconds = (int64_t)(now_ns / 1000000000)}, now);
    uint8_t random[16];
    struct kvs_view namespace;
    struct kvs_view name;
    BUF(json);

    for (size_t i = 0; i < sizeof random; i++) {
        random[i] = (uint8_t)rng_below(rng, UINT8_MAX + 1);
    }
    kube_uid_print(random, uid);
    address_print(address, text);
    split(service, &namespace, &name);
    buf_printf(&json,
               "{\"kind\":\"IPAddress\",\"apiVersion\":\"networking.k8s.io/v1\",\"metadata\":{"
               "\"name\":\"%s\",\"uid\":\"%s\",\"creationTimestamp\":\"%.*s\",\"labels\":{"
               "\"" FAMILY "\":\"IPv%d\",\"" MANAGED_BY "\":\"" ALLOCATOR "\"}},"
               "\"spec\":{\"parentRef\":{\"resource\":\"services\",\"namespace\":",
               text, uid, (int)len, now, address->kind == KUBE_ADDRESS_IP ? 4 : 6);
    kube_json_quote(&json, namespace);
    buf_append_str(&json, ",\"name\":");
    kube_json_quote(&json, name);
    buf_append_str(&json, "}}}");
    return json.failed ? KVS_E_NOMEM : arena_copy(arena, buf_view(&json), ret_json);
}

bool kube_ip_address_is_of(const struct kube_item *item, struct kvs_view service)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct kvs_view namespace;
    struct kvs_view name;
    yyjson_mut_doc *doc;
    yyjson_mut_val *parent;
    bool is_of;

    if (kube_json_read(kube_item_json(item), &limits, kube_json_heap(), &doc, NULL) != 0) {
        return true;
    }
    split(service, &namespace, &name);
    parent = kube_json_get(kube_json_get(yyjson_mut_doc_get_root(doc), "spec"), "parentRef");
    is_of = view_equal(kube_json_get_str(parent, "namespace"), namespace) &&
            view_equal(kube_json_get_str(parent, "name"), name);
    yyjson_mut_doc_free(doc);
    return is_of;
}

bool kube_service_cidr_has(struct kvs_view cidr, const struct kube_ip *ip)
{
    struct kube_ip_range range;
    bool is_broadcast = ip->is_four;

    if (!kube_ip_range_parse(cidr, &range) || !kube_ip_range_has(&range, ip)) {
        return false;
    }
    for (unsigned bit = 0; is_broadcast && bit + range.bits < 32; bit++) {
        is_broadcast = (ip->bytes[KUBE_IP_BYTES - 1 - bit / 8] >> bit % 8 & 1) != 0;
    }
    return !is_broadcast && memcmp(range.ip.bytes, ip->bytes, KUBE_IP_BYTES) != 0;
}
