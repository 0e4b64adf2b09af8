#include "shared/sockets.h"

#include <stdio.h>

#include "base/confine.h"
#include "base/view.h"
#include "loop/addr.h"

void sockets_allow(const char *urls)
{
    struct kvs_view item;

    while (urls != NULL && view_next_item(&urls, &item)) {
        char url[NET_TEXT_MAX];
        struct net_addr addr;

        (void)snprintf(url, sizeof url, "%.*s", (int)item.len, (const char *)item.data);
        if (net_addr_parse(url, &addr) == 0 && net_addr_is_unix(&addr)) {
            confine_allow(addr.host, CONFINE_OUTPUT);
        }
    }
}
