/* A response that is put together from requests to several servers.
 *
 * A report is a function that runs from its start each time a response arrives, until it replies.
 * The first report_ask of a question sends it and returns a pending answer; later runs get the
 * response. So the code is sequential, and independent requests still run at the same time. */
#ifndef KEELSON_DASHBOARD_REPORT_H
#define KEELSON_DASHBOARD_REPORT_H

#include "dashboard.h"
#include "samples.h"

struct report;
typedef void (*report_fn)(struct report *r);

struct report {
    struct dashboard *dashboard;
    struct rpc_call *call; /* NULL: completed, or handed on */
    uint64_t started_ms;
    unsigned n_pending; /* pending answers that this run has got */

    report_fn write; /* private from here on */
    struct list requests;
    unsigned n_open;
    unsigned n_ended;
};

struct question {
    const char *url;         /* NULL: the API server, with the user's credentials */
    struct tls_context *tls; /* for `url` */
    const char *path;
    const char *body;          /* JSON to POST; NULL: GET */
    const char *const *series; /* static; for a page of metrics, as in samples.h */
};

/* Valid during one run. */
struct answer {
    bool is_pending;
    bool ok;
    unsigned status;     /* 0: no response */
    const char *problem; /* "" if `ok` */
    unsigned arrival;    /* in which order the responses came */
    yyjson_mut_val *json;
    double sums[SERIES_MAX]; /* negative: unknown */
};

void report_start(struct dashboard *d, struct rpc_call *call, report_fn write);
struct answer report_ask(struct report *r, struct question q);
struct answer report_get(struct report *r, const char *api_path);
/* The question as an HTTP request. Empty if its URL or path is invalid. */
struct kvs_view
report_request(const struct report *r, struct question q, struct net_addr *ret_target);
/* A parameter of the query; empty if it is absent or malformed. */
struct kvs_view report_param(const struct report *r, const char *name);

/* Does nothing while answers are pending. Adds the member `time`. */
void report_reply(struct report *r, yyjson_mut_val *body);
void report_fail(struct report *r, unsigned status, const char *reason, const char *message);
/* Whether the answer is a success. Fails the report if it is an error. */
bool report_needs(struct report *r, struct answer a);

/* The reports; README.md describes their JSON. */
void report_components(struct report *r); /* control_plane.c */
void report_node(struct report *r);       /* nodes.c */
void report_members(struct report *r);    /* members.c */
void report_keys(struct report *r);       /* keys.c */
void report_value(struct report *r);
void report_changes(struct report *r);

#endif
