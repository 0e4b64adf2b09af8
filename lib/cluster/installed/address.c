#include "cluster/installed/address.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "kube/object/text/ip.h"

/* Reserved for documentation, so that only a default route leads there. */
#define ANY_REMOTE "203.0.113.1"

bool address_is_valid(const char *text)
{
    struct in_addr address;

    return inet_pton(AF_INET, text, &address) == 1;
}

static const char *address_text(const struct sockaddr *address)
{
    struct sockaddr_in in;
    char text[INET_ADDRSTRLEN] = "";

    memcpy(&in, address, sizeof in);
    (void)inet_ntop(AF_INET, &in.sin_addr, text, sizeof text);
    return textf("%s", text);
}

/* Unlike getifaddrs, this does not list the interfaces of all pods. */
static size_t address_list(struct ifreq **ret_list)
{
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifconf config = {0};

    if (ioctl(fd, SIOCGIFCONF, &config) == 0) {
        config.ifc_buf = scratch_alloc((size_t)config.ifc_len + 1);
    }
    if (config.ifc_buf == NULL || ioctl(fd, SIOCGIFCONF, &config) != 0) {
        config.ifc_len = 0;
    }
    (void)close(fd);
    *ret_list = config.ifc_req;
    return (size_t)config.ifc_len / sizeof(struct ifreq);
}

static struct ifreq *address_find(const char *address)
{
    struct ifreq *list;
    size_t n = address_list(&list);

    for (size_t i = 0; i < n; i++) {
        if (text_is(address_text(&list[i].ifr_addr), address)) {
            return &list[i];
        }
    }
    return NULL;
}

/* Without the ":LABEL" of an alias. */
static const char *address_device(const struct ifreq *entry)
{
    return text_of(view_make(entry->ifr_name, strcspn(entry->ifr_name, ":")));
}

const char *address_interface(const char *address)
{
    const struct ifreq *entry = address_find(address);

    return entry == NULL ? NULL : address_device(entry);
}

bool address_is_neighbor(const char *address, const char *other)
{
    struct ifreq *entry = address_find(address);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool has_mask = entry != NULL && ioctl(fd, SIOCGIFNETMASK, entry) == 0;
    in_addr_t mask = has_mask ? inet_addr(address_text(&entry->ifr_netmask)) : 0;
    in_addr_t host = inet_addr(other) & ~mask;

    (void)close(fd);
    return has_mask && ((inet_addr(address) ^ inet_addr(other)) & mask) == 0 && host != 0 &&
           host != ~mask;
}

static const char *address_source(const char *peer)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(9)};
    struct sockaddr from = {0};
    socklen_t len = sizeof from;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool ok = inet_pton(AF_INET, peer, &to.sin_addr) == 1 &&
              connect(fd, (const struct sockaddr *)&to, sizeof to) == 0 &&
              getsockname(fd, &from, &len) == 0;

    (void)close(fd);
    return ok && !text_is(address_text(&from), "0.0.0.0") ? address_text(&from) : NULL;
}

const char *address_towards(const char *peer)
{
    const char *source = peer == NULL ? NULL : address_source(peer);

    return source != NULL ? source : address_source(ANY_REMOTE);
}

static bool address_is_usable(const struct host *h, const char *address)
{
    return address != NULL && !text_is(address, json_str(h->cluster, "virtualAddress")) &&
           !view_starts_with(view_str(address), "169.254.");
}

const char *address_current(const struct host *h)
{
    const char *interface = json_str(h->machine, "interface");
    const char *fallback;
    struct ifreq *list;
    size_t n;

    if (address_find(h->address) != NULL) {
        return h->address;
    }
    n = address_list(&list);
    for (size_t i = 0; i < n; i++) {
        const char *address = address_text(&list[i].ifr_addr);

        if (text_is(address_device(&list[i]), interface) && address_is_usable(h, address)) {
            return address;
        }
    }
    /* While the interface exists, it may still be waiting for DHCP. */
    if (kube_json_get_bool(h->machine, "fixedAddress") || if_nametoindex(interface) != 0) {
        return NULL;
    }
    fallback = address_towards(NULL);
    return address_is_usable(h, fallback) ? fallback : NULL;
}

bool address_ranges_overlap(const char *a, const char *b)
{
    struct kube_ip_range first;
    struct kube_ip_range second;

    return kube_ip_range_parse(view_str(a), &first) && kube_ip_range_parse(view_str(b), &second) &&
           (kube_ip_range_has(&first, &second.ip) || kube_ip_range_has(&second, &first.ip));
}
