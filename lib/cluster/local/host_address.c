#include "cluster/local/host_address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>

#define KEY "hostAddress"

const char *host_address(const struct cluster *c)
{
    const char *noted = json_str(c->saved.config, KEY);

    return *noted != '\0' ? noted : c->saved.fabric.host;
}

/* Inside, the addresses of slirp4netns and of bridges like ours lead elsewhere. */
static const char *usable_address(const struct ifaddrs *interface)
{
    char text[INET_ADDRSTRLEN] = "";
    struct sockaddr_in address;

    if (interface->ifa_addr == NULL || interface->ifa_addr->sa_family != AF_INET ||
        (interface->ifa_flags & IFF_UP) == 0 ||
        view_starts_with(view_str(interface->ifa_name), "keelson")) {
        return NULL;
    }
    memcpy(&address, interface->ifa_addr, sizeof address);
    (void)inet_ntop(AF_INET, &address.sin_addr, text, sizeof text);
    return view_starts_with(view_str(text), "127.") || view_starts_with(view_str(text), "10.0.2.")
               ? NULL
               : textf("%s", text);
}

void host_address_note(const struct cluster *c)
{
    struct ifaddrs *all = NULL;
    const char *found = NULL;

    if (getifaddrs(&all) == 0) {
        for (const struct ifaddrs *at = all; at != NULL && found == NULL; at = at->ifa_next) {
            found = usable_address(at);
        }
        freeifaddrs(all);
    }
    json_set_str(c->saved.config, KEY, found != NULL ? found : "");
}
