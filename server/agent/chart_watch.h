/* Notices changes of HelmChart objects and their Jobs, with a server's credentials. Loop thread. */
#ifndef KEELSON_AGENT_CHART_WATCH_H
#define KEELSON_AGENT_CHART_WATCH_H

#include "kube/storage/client/https.h"

/* Caller's storage, zeroed at first, for the rest of the process. */
struct chart_watch {
    bool has_news; /* the caller clears it */

    bool is_broken;
    struct kube_https *https;
    struct chart_stream {
        struct rpc_client_http http;
        struct chart_watch *owner;
    } streams[3];
};

/* Opens or closes the watches. Call it regularly: it also replaces those that have ended. */
void chart_watch_keep(struct chart_watch *w, struct loop *loop, bool is_wanted);

#endif
