/* What the client takes, out of what there is: clauses of the Accept header by their weight, as
 * kube-apiserver reads them (k8s.io/apiserver/pkg/endpoints/handlers/negotiation).
 *
 *     application/json;as=Table;v=v1;g=meta.k8s.io, application/json
 */
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/api/api_int.h"
#include "kube/object/rest/accept.h"

/* --- choosing --------------------------------------------------------------------------------- */

static const struct {
    const char *subtype; /* of application */
    enum api_format format;
    enum api_text text;
} media_types[] = {
    {"json", API_JSON, API_COMPACT},
    {"yaml", API_JSON, API_YAML},
    {"vnd.kubernetes.protobuf", API_PROTO, API_COMPACT},
};

/* Tables and the metadata alone: v1 or v1beta1 of meta.k8s.io. */
static bool
media_transforms(struct api_call *c, const struct media_clause *m, unsigned forms, bool is_proto)
{
    bool is_table = view_equal_str(m->as, "Table");
    bool is_list = view_equal_str(m->as, "PartialObjectMetadataList");

    c->is_beta = view_equal_str(m->version, "v1beta1");
    if (!view_equal_str(m->group, "meta.k8s.io") ||
        !(c->is_beta || view_equal_str(m->version, "v1"))) {
        return false;
    }
    if (is_table) {
        c->format = API_TABLE;
        return (forms & API_FORM_TABLE) != 0 && !is_proto;
    }
    c->is_partial = true;
    c->is_partial_list = is_list;
    return (forms & API_FORM_METADATA) != 0 &&
           (is_list || view_equal_str(m->as, "PartialObjectMetadata"));
}

/* Discovery of everything at once is made in JSON only. */
static bool
media_aggregates(struct api_call *c, const struct media_clause *m, unsigned forms, bool is_proto)
{
    bool is_v2 = view_equal_str(m->version, "v2");

    c->format = is_v2 ? API_AGGREGATED_V2 : API_AGGREGATED_V2BETA1;
    return (forms & API_FORM_AGGREGATED) != 0 && !is_proto &&
           view_equal_str(m->group, "apidiscovery.k8s.io") &&
           view_equal_str(m->as, "APIGroupDiscoveryList") &&
           (is_v2 || view_equal_str(m->version, "v2beta1"));
}

static void media_reset(struct api_call *c, enum api_format format, enum api_text text)
{
    c->format = format;
    c->text = text;
    c->is_partial = false;
    c->is_partial_list = false;
    c->is_beta = false;
}

/* Sets what the clause makes of the type number `type`; false if that cannot be had. */
static bool
media_suits(struct api_call *c, const struct media_clause *m, size_t type, unsigned forms)
{
    bool is_proto = media_types[type].format == API_PROTO;
    bool is_yaml = media_types[type].text == API_YAML;

    media_reset(c, media_types[type].format, media_types[type].text);
    if (m->indented && c->text == API_COMPACT) {
        c->text = API_INDENTED;
    }
    if (m->stream.len > 0 &&
        (is_yaml || (forms & API_FORM_STREAM) == 0 || !view_equal_str(m->stream, "watch"))) {
        return false;
    }
    if (m->as.len + m->group.len + m->version.len == 0) {
        return !is_proto || (forms & API_FORM_CUSTOM) == 0;
    }
    return (forms & API_FORM_AGGREGATED) != 0 ? media_aggregates(c, m, forms, is_proto)
                                              : media_transforms(c, m, forms, is_proto);
}

static bool media_choose(struct api_call *c, const struct media_clause *m, unsigned forms)
{
    size_t n = (forms & API_FORM_JSON_ONLY) != 0 ? 1 : ARRAY_LEN(media_types);

    if (!view_equal_str(m->type, "application") && !view_equal_str(m->type, "*")) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        if ((view_equal_str(m->subtype, "*") ||
             view_equal_str(m->subtype, media_types[i].subtype)) &&
            media_suits(c, m, i, forms)) {
            return true;
        }
    }
    return false;
}

/* Chooses by the best clause of the header that can be served. */
static bool media_choose_best(struct api_call *c, struct kvs_view header, unsigned forms)
{
    struct media_clause best = {.weight = 0};
    struct media_clause clause;
    struct kvs_view text;
    bool found = false;
    bool is_set = false; /* no failed attempt has changed the call since `best` */

    while (media_next(&header, ',', &text)) {
        if (media_clause(text, &clause) && (!found || media_goes_before(&clause, &best))) {
            is_set = media_choose(c, &clause, forms);
            best = is_set ? clause : best;
            found = found || is_set;
        }
    }
    return is_set || (found && media_choose(c, &best, forms));
}

/* People read what curl and browsers show; programs say what they want. */
static bool media_is_for_people(struct api_call *c)
{
    static const char *const readers[] = {"curl", "Wget", "Mozilla/5.0"};
    static const char *const yes[] = {"1", "t", "T", "true", "TRUE", "True"};
    struct kvs_view agent;

    if (c->query.pretty.len > 0) {
        for (size_t i = 0; i < ARRAY_LEN(yes); i++) {
            if (view_equal_str(c->query.pretty, yes[i])) {
                return true;
            }
        }
        return false;
    }
    if (!rpc_call_header(c->call, "user-agent", &agent)) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_LEN(readers); i++) {
        size_t len = strlen(readers[i]);

        if (agent.len >= len && memcmp(agent.data, readers[i], len) == 0) {
            return true;
        }
    }
    return false;
}

bool api_accept(struct api_call *c, unsigned forms)
{
    struct kvs_view header = {NULL, 0};
    bool found;

    media_reset(c, API_JSON, API_COMPACT);
    found = !rpc_call_header(c->call, "accept", &header) || header.len == 0 ||
            media_choose_best(c, header, forms);
    if (!found) {
        media_reset(c, API_JSON, API_INDENTED);
    } else if (c->text == API_COMPACT && media_is_for_people(c)) {
        c->text = API_INDENTED;
    }
    return found;
}

/* --- what there is ---------------------------------------------------------------------------- */

/* What only answers, and what does not answer with the object, has no columns. */
static bool media_has_table(const struct kube_route *route)
{
    static const unsigned without = (unsigned)KUBE_SUB_BINDING | KUBE_SUB_EVICTION | KUBE_SUB_TOKEN;

    return (route->resource->verbs & KUBE_VERB_GET) != 0 && (route->sub & without) == 0;
}

static unsigned media_forms(const struct kube_route *route)
{
    switch (route->kind) {
    case KUBE_ROUTE_VERSIONS:
    case KUBE_ROUTE_GROUPS:
        return API_FORM_AGGREGATED;
    case KUBE_ROUTE_RESOURCE:
        return API_FORM_METADATA | API_FORM_STREAM |
               (media_has_table(route) ? API_FORM_TABLE : 0u) |
               (route->resource->custom != NULL && route->sub != KUBE_SUB_SCALE ? API_FORM_CUSTOM
                                                                                : 0u);
    case KUBE_ROUTE_GROUP:
    case KUBE_ROUTE_LIST:
    case KUBE_ROUTE_OTHER:
        break;
    }
    return 0;
}

/* The type is upstream's name of the object in its texts: *core.PodList. */
static bool media_refuse_shape(const struct api_call *c, struct kube_status *status)
{
    const struct kube_resource *r = c->route.resource;
    bool is_list = c->route.action == KUBE_ACTION_LIST;
    const char *group = r->group[0] == '\0' ? "core" : r->group;

    kube_status_not_acceptable(
        status, "you requested %s, but the requested object is %s (*%.*s.%s%s)",
        c->is_partial_list ? "PartialObjectMetadataList" : "PartialObjectMetadata",
        is_list ? "a list" : "not a list", (int)strcspn(group, "."), group, r->kind,
        is_list ? "List" : "");
    return false;
}

bool api_negotiate(struct api_call *c, struct kube_status *status)
{
    bool is_watch = c->route.kind == KUBE_ROUTE_RESOURCE && c->route.action == KUBE_ACTION_WATCH;
    unsigned forms = media_forms(&c->route);

    if (c->route.kind == KUBE_ROUTE_OTHER) {
        return true; /* these have one form each */
    }
    /* Before 1.34, a table cannot carry the annotation that ends the initial events. */
    if (is_watch && c->query.send_initial_events && c->query.bookmarks &&
        kube_gates_minor(kube_registry_gates(c->api->registry)) < 34) {
        forms &= ~(unsigned)API_FORM_TABLE;
    }
    if (!api_accept(c, forms) || (is_watch && c->text == API_YAML)) {
        kube_status_not_acceptable(
            status, "only the following media types are accepted: %s",
            is_watch ? "application/json;stream=watch, " API_PROTO_TYPE ";stream=watch"
                     : "application/json, application/yaml, " API_PROTO_TYPE);
        return false;
    }
    if (c->is_partial && !is_watch && c->is_partial_list != (c->route.action == KUBE_ACTION_LIST)) {
        return media_refuse_shape(c, status);
    }
    return true;
}
