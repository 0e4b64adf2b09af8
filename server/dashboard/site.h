/* Access to the store and the control plane with this machine's certificates, which bypass RBAC. */
#ifndef KEELSON_DASHBOARD_SITE_H
#define KEELSON_DASHBOARD_SITE_H

#include "report.h"

/* Sets the kind and loads the certificates. `given`: those for `store_urls`. Prints errors. */
bool site_open(struct site *s, const struct net_addr *api, const struct tls_options *given);

enum site_need {
    SITE_HEALTH,   /* a recent check will do, or the last one while the cluster does not respond */
    SITE_CONTENTS, /* checked now */
};

struct verdict {
    unsigned status; /* 200, an error, or 0: pending */
    const char *reason;
    const char *message;
    const char *member; /* for SITE_CONTENTS: the URL that was checked */
};

/* Checks that the user has all rights in the cluster, and that the store is that cluster's. */
struct verdict site_check(struct report *r, enum site_need need);
/* The same, and fails the report if the check does. `ret_member` may be NULL. */
bool site_require(struct report *r, enum site_need need, const char **ret_member);

/* A request to the JSON gateway of one member. */
struct answer store_ask(struct report *r, const char *url, const char *path, const char *body);
/* Asks all members, and waits only for the first success. `ret_url` may be NULL. */
struct answer
store_ask_any(struct report *r, const char *path, const char *body, const char **ret_url);

#endif
