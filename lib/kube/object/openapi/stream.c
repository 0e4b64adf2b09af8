/* The subresources that carry a stream instead of an object: log, exec, attach, portforward and
 * proxy. Clients are generated from their operations' ids and parameters. */
#include <stdio.h>

#include "base/view.h"
#include "kube/object/openapi/openapi_int.h"

#define CONTAINER                                                                                  \
    {                                                                                              \
        "container", "string", "Name of the container. Optional if the pod has only one."          \
    }

static const struct openapi_parameter log_parameters[] = {
    CONTAINER,
    {"follow", "boolean", "Keep the response open, and send new lines as they are written."},
    {"insecureSkipTLSVerifyBackend", "boolean", "Do not verify the kubelet's certificate."},
    {"limitBytes", "integer", "End the response after this many bytes, even within a line."},
    {"pretty", "string", "Has no effect on a log."},
    {"previous", "boolean", "Return the log of the container's previous run."},
    {"sinceSeconds", "integer", "Return only the lines of the last so many seconds."},
    {"stream", "string", "Belongs to the alpha feature PodLogsQuerySplitStreams, which is off."},
    {"tailLines", "integer", "Begin this many lines before the end."},
    {"timestamps", "boolean", "Begin each line with its time, in the format of RFC 3339."},
    {0},
};

/* Those of attach begin at the second. */
static const struct openapi_parameter exec_parameters[] = {
    {"command", "string", "The program and its arguments; repeat the parameter for each word."},
    CONTAINER,
    {"stderr", "boolean", "Connect standard error."},
    {"stdin", "boolean", "Connect standard input."},
    {"stdout", "boolean", "Connect standard output."},
    {"tty", "boolean", "Use a terminal."},
    {0},
};

static const struct openapi_parameter forward_parameters[] = {
    {"ports", "integer", "The pod's ports, if the client uses a WebSocket."},
    {0},
};

static const struct openapi_parameter proxy_parameters[] = {
    {"path", "string", "Is passed on like any other parameter. The URL's path selects the page."},
    {0},
};

static const struct openapi_parameter proxy_path = {"path", "string", "path on the other server"};

struct method {
    const char *name;
    const char *in_id;
};

/* A stream has the first `n_methods` of these. */
static const struct method methods[] = {{"get", "Get"},        {"post", "Post"},   {"put", "Put"},
                                        {"delete", "Delete"},  {"patch", "Patch"}, {"head", "Head"},
                                        {"options", "Options"}};

struct stream {
    enum kube_subresource sub;
    const char *in_id;
    const char *description;
    size_t n_methods;
    const struct openapi_parameter *parameters;
};

static const struct stream streams[] = {
    {KUBE_SUB_LOG, "Log", "read a container's log", 1, log_parameters},
    {KUBE_SUB_EXEC, "Exec", "run a command in a container", 2, exec_parameters},
    {KUBE_SUB_ATTACH, "Attach", "attach to a running container", 2, exec_parameters + 1},
    {KUBE_SUB_PORTFORWARD, "Portforward", "forward ports of the pod", 2, forward_parameters},
    {KUBE_SUB_PROXY, "Proxy", "pass the request on", ARRAY_LEN(methods), proxy_parameters},
};

static const struct stream *stream_find(enum kube_subresource sub)
{
    for (size_t i = 0; i < ARRAY_LEN(streams); i++) {
        if (streams[i].sub == sub) {
            return &streams[i];
        }
    }
    return NULL;
}

bool openapi_is_stream(enum kube_subresource sub)
{
    return stream_find(sub) != NULL;
}

static void stream_put_responses(struct openapi *o, yyjson_mut_val *operation, const char *type)
{
    yyjson_mut_val *responses = openapi_object(o);
    yyjson_mut_val *ok = openapi_json(o, "{\"description\":\"OK\"}");
    yyjson_mut_val *types = o->v3 ? openapi_object(o) : openapi_array(o);

    if (o->v3) {
        openapi_put(o, types, type, openapi_json(o, "{\"schema\":{\"type\":\"string\"}}"));
        openapi_put(o, ok, "content", types);
    } else {
        openapi_add(o, types, openapi_text(o, type));
        openapi_put(o, ok, "schema", openapi_json(o, "{\"type\":\"string\"}"));
        openapi_put(o, operation, "consumes", openapi_json(o, "[\"*/*\"]"));
        openapi_put(o, operation, "produces", types);
    }
    openapi_put(o, responses, "200", ok);
    openapi_put(o, responses, "401", openapi_json(o, "{\"description\":\"Unauthorized\"}"));
    openapi_put(o, operation, "responses", responses);
}

/* All these resources are in the core group. */
static yyjson_mut_val *stream_operation(struct openapi *o,
                                        const struct kube_resource *r,
                                        const struct kube_sub_facts *facts,
                                        const struct method *method,
                                        bool has_path)
{
    const struct stream *s = stream_find(facts->sub);
    bool is_log = facts->sub == KUBE_SUB_LOG;
    yyjson_mut_val *operation = openapi_object(o);
    yyjson_mut_val *gvk = openapi_json(o, "{\"group\":\"\",\"version\":\"v1\"}");
    char text[OPENAPI_NAME_MAX];

    openapi_put_text(o, operation, "description", s->description);
    (void)snprintf(text, sizeof text, "%sCoreV1%s%s%s%s%s", is_log ? "read" : "connect",
                   is_log ? "" : method->in_id, r->namespaced ? "Namespaced" : "", r->kind,
                   s->in_id, has_path ? "WithPath" : "");
    openapi_put(o, operation, "operationId", openapi_copy(o, view_str(text)));
    openapi_put(o, operation, "tags", openapi_json(o, "[\"core_v1\"]"));
    stream_put_responses(o, operation, is_log ? "text/plain" : "*/*");
    openapi_put_text(o, operation, "x-kubernetes-action", is_log ? "get" : "connect");
    (void)snprintf(text, sizeof text, "%s%s", is_log || s->sub == KUBE_SUB_PROXY ? r->kind : "",
                   is_log ? "" : facts->kind);
    openapi_put(o, gvk, "kind", openapi_copy(o, view_str(text)));
    openapi_put(o, operation, "x-kubernetes-group-version-kind", gvk);
    return operation;
}

yyjson_mut_val *openapi_stream(struct openapi *o,
                               const struct kube_resource *r,
                               const struct kube_sub_facts *facts,
                               bool has_path)
{
    const struct stream *s = stream_find(facts->sub);
    yyjson_mut_val *item = openapi_object(o);
    yyjson_mut_val *parameters = openapi_array(o);

    for (size_t i = 0; i < s->n_methods; i++) {
        openapi_put(o, item, methods[i].name, stream_operation(o, r, facts, &methods[i], has_path));
    }
    openapi_add_path_parameters(o, parameters, true, r->namespaced);
    if (has_path) {
        openapi_add(o, parameters, openapi_parameter(o, &proxy_path, "path"));
    }
    for (const struct openapi_parameter *p = s->parameters; p->name != NULL; p++) {
        openapi_add(o, parameters, openapi_parameter(o, p, "query"));
    }
    openapi_put(o, item, "parameters", parameters);
    return item;
}
