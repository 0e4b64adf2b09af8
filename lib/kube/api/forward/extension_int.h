/* Shared by the files for extension API servers. */
#ifndef KUBE_API_EXTENSION_INT_H
#define KUBE_API_EXTENSION_INT_H

#include "base/list.h"
#include "base/rand.h"
#include "kube/api/forward/backend.h"
#include "kube/api/forward/extension.h"
#include "kube/api/upkeep/follow.h"
#include "kube/api/upkeep/writer.h"
#include "kube/object/meta/condition.h"
#include "kube/object/meta/object_meta.h"
#include "rpc/http_fetch.h"

enum { EXTENSION_WHY_MAX = 600 };

/* The user headers of this server's own requests. */
extern const struct rpc_http_field extension_our_name[];

/* An APIService that names a service. */
struct api_extension {
    struct list node; /* in api_extensions.all */
    struct api_extensions *set;
    yyjson_mut_doc *doc; /* the APIService; views borrow from it */
    struct kvs_view name;
    struct kvs_view group;
    struct kvs_view version;
    struct api_backend backend;
    struct tls_context *tls; /* NULL: its certificates cannot be read */
    bool is_seen;            /* by the reload in progress */
    bool gone;               /* the APIService was deleted; freed when the check ends */
    /* Result of the last check: */
    bool is_checked;
    bool is_available;
    const char *reason; /* of the condition; static */
    char why[EXTENSION_WHY_MAX];
    struct buf resources; /* its APIResourceList */
    /* The check: */
    struct loop_timer timer;
    struct http_fetch check;
    unsigned delay_ms; /* until the next check */
    unsigned n_misses; /* failed requests of this check */
    /* Its OpenAPI document (kube_foreign_take), and when it was fetched: */
    struct buf document;  /* empty: nothing yet */
    uint64_t document_ms; /* 0: not with this spec */
    struct http_fetch asking;
    bool is_asked;
};

struct api_extensions {
    struct kube_api *api;
    const char *cert_file; /* the client certificate; NULL: none */
    const char *key_file;
    const struct kube_resource *resource; /* apiservices */
    struct kube_cache *cache;
    struct api_follow follow;
    struct kube_writer writer; /* of conditions */
    struct list all;           /* struct api_extension.node, by name */
    struct rng chance;
    unsigned n_checks;  /* checks and document requests in progress */
    uint64_t documents; /* counts their changes */
    struct metrics_family outages;
    char outage[METRICS_VALUE_BYTES + 64]; /* labels of the one that is being written; "": none */
    bool stopped;
};

/* Checks the server now, and then periodically until it is freed. */
void extension_check(struct api_extension *e);
/* Its APIService was deleted: frees it when no request is in progress. */
void extension_drop(struct api_extension *e);
void extension_free_if_gone(struct api_extension *e);

/* True if this server serves the same group version. */
bool extension_replaces_ours(const struct api_extension *e);
/* True for a working metrics-server of v1beta1. Clients would prefer our v1 to it. */
bool extension_hides_our_metrics(const struct api_extension *e);

/* Fetches its OpenAPI document, if that is due. */
void extension_ask_document(struct api_extension *e);

/* Called before a write that turns Available from True to False, and after every write. */
void extension_outage_begin(const struct api_extension *e);
void extensions_outage_end(struct api_extensions *x, bool written);

void extensions_writer_init(struct api_extensions *x);
/* Writes the first condition that differs from the result of its check. */
void extensions_write(struct api_extensions *x);

#endif
