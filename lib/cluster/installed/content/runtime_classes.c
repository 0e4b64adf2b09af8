#include "cluster/installed/content/runtime_classes.h"

#include "cluster/installed/machine/runtime.h"
#include "kube/object/json/fields.h"

#define CLASSES "/apis/node.k8s.io/v1/runtimeclasses"
#define MARKS                                                                                      \
    "{\"metadata\":{\"labels\":{\"" RUNTIME_CLASSES_LABEL "\":%s},"                                \
    "\"annotations\":{\"" RUNTIME_CLASSES_LABEL "\":%s}}}"

enum { HANDLERS_MAX = 32 };

static const char *class_of(const char *handler)
{
    return text_is(handler, "runsc") ? "gvisor" : handler;
}

static bool ask_for_missing(const struct host *h, struct api *api)
{
    const char *missing = "";

    JSON_EACH_KEY(name, runtime_handlers(h)) {
        if (api_get(api, textf(CLASSES "/%s", class_of(json_str(name, "")))).code == 404) {
            missing = textf("%s,%s", missing, json_str(name, ""));
        }
    }
    return *missing == '\0' || api_patch(api, textf("/api/v1/nodes/%s", h->name),
                                         textf(MARKS, "\"\"", text_quoted(missing + 1)));
}

/* A node's invalid request (422) must not make the servers fail. */
static bool create_classes(struct api *api, struct corev1_node node)
{
    const char *list =
        text_of(kube_json_get_str(FIELD(node, metadata, annotations).json, RUNTIME_CLASSES_LABEL));
    struct kvs_view handler;

    for (size_t n = 0; n < HANDLERS_MAX && view_next_item(&list, &handler); n++) {
        const char *name = text_quoted(class_of(text_of(handler)));
        struct api_response r = api_call(api, "POST", CLASSES, NULL,
                                         textf("{\"metadata\":{\"name\":%s},\"handler\":%s}", name,
                                               text_quoted(text_of(handler))));

        if (!r.ok && r.code != 409 && r.code != 422) {
            return fail("cannot create the RuntimeClass %s: %s", name, r.message);
        }
    }
    return api_patch(api, textf("/api/v1/nodes/%s", text_of(FIELD_TEXT(node, metadata, name))),
                     textf(MARKS, "null", "null"));
}

bool runtime_classes_sync(const struct host *h, struct api *api)
{
    bool ok = !runtime_is_ours(h) || ask_for_missing(h, api);
    struct api_response r;

    if (!h->is_server) {
        return ok;
    }
    r = api_get(api, RUNTIME_CLASSES_NODES);
    FIELD_EACH(node, JSON_AS(corev1_node_list, r.body), items) {
        ok = create_classes(api, node) && ok;
    }
    return r.ok ? ok : fail("cannot list the nodes: %s", r.message);
}
