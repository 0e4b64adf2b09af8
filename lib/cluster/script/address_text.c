#include "cluster/script/address_text.h"

#include <arpa/inet.h>

#include "kube/object/text/ip.h"

bool address_is_valid(const char *text)
{
    struct in6_addr address;

    return inet_pton(AF_INET, text, &address) == 1 ||
           (inet_pton(AF_INET6, text, &address) == 1 && !IN6_IS_ADDR_V4MAPPED(&address));
}

bool address_is_six(const char *text)
{
    return text[strcspn(text, ":,")] == ':';
}

const char *address_family(bool is_six)
{
    return is_six ? "IPv6" : "IPv4";
}

const char *address_host(const char *host)
{
    return address_is_six(host) ? textf("[%s]", host) : host;
}

const char *address_without_port(const char *text)
{
    if (*text == '[') {
        return text_of(view_make(text + 1, strcspn(text + 1, "]")));
    }
    return strchr(text, ':') != strrchr(text, ':') ? text
                                                   : text_of(view_make(text, strcspn(text, ":")));
}

yyjson_mut_val *address_split(const char *list)
{
    yyjson_mut_val *items = jsonf("[]");
    struct kvs_view item;

    for (const char *at = list; view_next_item(&at, &item);) {
        json_push(items, text_of(item));
    }
    return items;
}

const char *address_of_family(const char *list, bool is_six)
{
    JSON_EACH(item, address_split(list)) {
        if (address_is_six(json_str(item, "")) == is_six) {
            return json_str(item, "");
        }
    }
    return NULL;
}

static bool parse_range(const char *text, struct kube_ip_range *ret_range)
{
    ret_range->bits = address_is_six(text) ? 128 : 32;
    return kube_ip_parse(view_str(text), &ret_range->ip) ||
           kube_ip_range_parse(view_str(text), ret_range);
}

bool address_ranges_overlap(const char *a, const char *b)
{
    struct kube_ip_range first;
    struct kube_ip_range second;

    JSON_EACH(one, address_split(a)) {
        JSON_EACH(other, address_split(b)) {
            if (parse_range(json_str(one, ""), &first) &&
                parse_range(json_str(other, ""), &second) &&
                (kube_ip_range_has(&first, &second.ip) || kube_ip_range_has(&second, &first.ip))) {
                return true;
            }
        }
    }
    return false;
}
