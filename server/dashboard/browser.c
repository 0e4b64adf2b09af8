/* Opens the page. Every user of the machine can read a browser's command line, so that gets a
 * ticket instead of the token. The ticket works once, and only on a connection of our own user. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cluster/script/run.h"
#include "dashboard.h"

void browser_open(struct dashboard *d)
{
    const char *program = getenv("BROWSER");

    if (program == NULL || *program == '\0') {
        if (getenv("DISPLAY") == NULL && getenv("WAYLAND_DISPLAY") == NULL) {
            (void)fprintf(stderr,
                          "There is no display. To open the URL on another machine: ssh -L "
                          "%u:127.0.0.1:%u HOST\n",
                          d->port, d->port);
            return;
        }
        program = "xdg-open";
    }
    secret_make(d->ticket);
    if (!run_detached(program, textf("http://127.0.0.1:%u/open/%s", d->port, d->ticket))) {
        (void)fail("%s: %s; open the URL yourself", program, strerror(ENOENT));
    }
}

static bool is_own_user(const struct dashboard *d, const struct stream_peer *peer)
{
    unsigned loopback = htonl(INADDR_LOOPBACK);
    struct net_addr from;
    bool is_own = false;
    const char *wanted;
    char line[256];
    char uid[16];
    FILE *table;

    if (peer == NULL || net_addr_parse(peer->address, &from) != 0 ||
        !text_is(from.host, "127.0.0.1") || (table = fopen("/proc/net/tcp", "re")) == NULL) {
        return false;
    }
    /* Only an established socket (state 01) shows its owner. */
    wanted = textf(": %08X:%04X %08X:%04X 01 ", loopback, from.port, loopback, d->port);
    while (!is_own && fgets(line, sizeof line, table) != NULL) {
        const char *at = strstr(line, wanted);

        is_own = at != NULL && sscanf(at + strlen(wanted), "%*s %*s %*s %15s", uid) == 1 &&
                 text_is(uid, textf("%u", geteuid()));
    }
    (void)fclose(table);
    return is_own;
}

void browser_redeem(struct dashboard *d, struct rpc_call *call, struct kvs_view ticket)
{
    struct rpc_http_field location = {"location", "/"}; /* the page then asks for the printed URL */

    if (secret_matches(d->ticket, ticket) && is_own_user(d, rpc_call_peer(call))) {
        d->ticket[0] = '\0';
        location.value = textf("/#token=%s", d->token);
    }
    rpc_http_reply(call, 303, NULL, &location, 1, (struct kvs_blob){0});
}
