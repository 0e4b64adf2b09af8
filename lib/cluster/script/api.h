/* Blocking requests to an API server. Responses are scratch memory (scratch.h). */
#ifndef KEELSON_HOST_API_H
#define KEELSON_HOST_API_H

#include "cluster/script/scratch.h"

#define API_MERGE_PATCH "application/merge-patch+json"
#define API_APPLY_PATCH "application/apply-patch+yaml"

struct api;

struct api_response {
    unsigned code;        /* HTTP status; 0 if there was no response */
    bool ok;              /* 2xx */
    yyjson_mut_val *body; /* NULL unless it is JSON */
    const char *message;  /* the reason if not `ok`, else "" */
    int64_t ahead_s;      /* by how much the server's clock is ahead of ours */
};

struct api_request {
    const char *kubeconfig; /* these two as for api_open */
    const char *server;
    const char *path; /* NULL: the request is skipped */
    struct api_response response;
};

/* `server` is a URL that replaces the kubeconfig's, or NULL. Connects on demand. */
struct api *api_open(const char *kubeconfig, const char *server);
/* The same with the text of a kubeconfig. Writes no file. */
struct api *api_open_text(const char *kubeconfig);
void api_close(struct api *api); /* NULL is allowed */

/* How long a request may take, including retries after connection errors, 429, 503 and 504.
 * Initially 15 s. */
void api_set_timeout(struct api *api, unsigned timeout_ms);

/* `content_type` NULL: JSON. `body` may be NULL. Prints nothing. */
struct api_response api_call(struct api *api,
                             const char *method,
                             const char *path,
                             const char *content_type,
                             const char *body);
struct api_response api_get(struct api *api, const char *path);
/* As api_call with JSON, without retries. */
struct api_response
api_once(struct api *api, const char *method, const char *path, const char *body);

/* Sends GET requests side by side, without retries. Prints nothing. Those without a `server` use
 * `api`, and fail if that is NULL. */
void api_get_all(struct api *api, struct api_request *requests, size_t n, unsigned timeout_ms);

/* All items of a list, which it reads in pages. NULL after an error. */
yyjson_mut_val *api_get_items(struct api *api, const char *path);
/* Forced server-side apply, as the field manager "keelson". */
bool api_apply(struct api *api, const char *path, const char *object);
/* JSON merge patch. */
bool api_patch(struct api *api, const char *path, const char *patch);
/* An absent object is no error. */
bool api_delete(struct api *api, const char *path);

#endif
