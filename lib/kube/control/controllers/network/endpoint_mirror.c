/* Endpoints that somebody keeps by hand, for a service without a selector, as EndpointSlices. */
#include "base/view.h"
#include "kube/control/controllers/controllers.h"
#include "kube/control/controllers/network/endpoint.h"
#include "kube/control/controllers/sync.h"
#include "kube/control/controllers/network/slices.h"
#include "kube/object/meta/object_meta.h"

enum { MIRRORED_MAX = 1000 }; /* of a subset */

static const struct kvs_view manager = VIEW_LITERAL("endpointslicemirroring-controller.k8s.io");

/* --- the endpoints ---------------------------------------------------------------------------- */

static const char *address_type(struct kvs_view ip)
{
    return ip.len > 0 && memchr(ip.data, ':', ip.len) != NULL ? "IPv6" : "IPv4";
}

static yyjson_mut_val *
mirror_address(struct control_sync *s, yyjson_mut_val *address, bool is_ready)
{
    struct kvs_view ip = endpoint_canonical_ip(s, kube_json_get_str(address, "ip"));
    struct kvs_view hostname = kube_json_get_str(address, "hostname");
    struct kvs_view node = kube_json_get_str(address, "nodeName");
    yyjson_mut_val *target = kube_json_get(address, "targetRef");
    yyjson_mut_val *to = edit_new(&s->edit);

    edit_append(&s->edit, to, "addresses", yyjson_mut_strncpy(s->edit.doc, ip.data, ip.len));
    edit_bool(&s->edit, edit_object(&s->edit, to, "conditions"), "ready", is_ready);
    if (hostname.len > 0) {
        edit_text(&s->edit, to, "hostname", hostname);
    }
    if (target != NULL) {
        edit_copy(&s->edit, to, "targetRef", target);
    }
    if (node.len > 0) {
        edit_text(&s->edit, to, "nodeName", node);
    }
    return to;
}

static yyjson_mut_val *mirror_ports(struct control_sync *s, yyjson_mut_val *subset)
{
    yyjson_mut_val *ports = kube_json_copy(s->edit.doc, kube_json_get(subset, "ports"));
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *port;

    if (ports == NULL) {
        ports = yyjson_mut_arr(s->edit.doc);
    }
    iter = yyjson_mut_arr_iter_with(ports);
    while ((port = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (!kube_json_is_set(kube_json_get(port, "name"))) {
            edit_text(&s->edit, port, "name", VIEW_LITERAL(""));
        }
    }
    return ports;
}

/* They are few, and made at once. */
static yyjson_mut_val *mirror_made(struct control_sync *s, const void *ctx, const void *from)
{
    (void)s;
    (void)ctx;
    return (yyjson_mut_val *)(uintptr_t)from;
}

static void mirror_add(struct control_sync *s,
                       yyjson_mut_val *subset,
                       const char *list,
                       bool is_ready,
                       struct slice_group *group)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(subset, list));
    yyjson_mut_val *address;

    while ((address = yyjson_mut_arr_iter_next(&iter)) != NULL &&
           group->n_endpoints < MIRRORED_MAX) {
        struct kvs_view ip = endpoint_canonical_ip(s, kube_json_get_str(address, "ip"));

        if (ip.len > 0 && strcmp(address_type(ip), group->address_type) == 0) {
            group->endpoints[group->n_endpoints++] = (struct slice_endpoint){
                .id = slice_endpoint_id(
                    ip, kube_json_get_str(kube_json_get(address, "targetRef"), "uid")),
                .ip = ip,
                .from = mirror_address(s, address, is_ready)};
        }
    }
}

/* A group for each subset and kind of address that is in it. */
static size_t
mirror_groups(struct control_sync *s, yyjson_mut_val *endpoints, struct slice_group **ret)
{
    static const char *const types[] = {"IPv4", "IPv6"};
    yyjson_mut_val *subsets = kube_json_get(endpoints, "subsets");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(subsets);
    struct slice_group *groups =
        arena_calloc(s->arena, 2 * yyjson_mut_arr_size(subsets) + 1, sizeof *groups);
    yyjson_mut_val *subset;
    size_t n_skipped = 0;
    size_t n = 0;

    s->edit.failed = s->edit.failed || groups == NULL;
    while (!s->edit.failed && (subset = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        n_skipped += yyjson_mut_arr_size(kube_json_get(subset, "addresses")) +
                     yyjson_mut_arr_size(kube_json_get(subset, "notReadyAddresses"));
        for (size_t i = 0; i < 2 && !s->edit.failed; i++) {
            struct slice_group group = {
                .address_type = types[i],
                .make = mirror_made,
                .endpoints = arena_calloc(s->arena, MIRRORED_MAX, sizeof *group.endpoints)};

            if (group.endpoints == NULL) {
                s->edit.failed = true;
                break;
            }
            mirror_add(s, subset, "addresses", true, &group);
            mirror_add(s, subset, "notReadyAddresses", false, &group);
            n_skipped -= group.n_endpoints;
            if (group.n_endpoints > 0) {
                group.ports = mirror_ports(s, subset);
                groups[n++] = group;
            }
        }
    }
    if (n_skipped > 0) {
        control_event(s, endpoints, "Warning", "TooManyAddressesToMirror",
                      "%zu addresses are in no EndpointSlice: the limit is %d for each subset",
                      n_skipped, MIRRORED_MAX);
    }
    *ret = groups;
    return n;
}

/* --- the object ------------------------------------------------------------------------------- */

/* Services with a selector have slices of their own; what others lock with is no address. NULL if
 * there is nothing to mirror. */
static yyjson_mut_val *
mirror_source(struct control_sync *s, struct kvs_view namespace, struct kvs_view name)
{
    yyjson_mut_val *service = control_get(s, "services", namespace, name);
    struct kvs_view value = {NULL, 0};
    yyjson_mut_val *endpoints;

    if (service == NULL ||
        yyjson_mut_obj_size(kube_json_get(kube_json_get(service, "spec"), "selector")) > 0) {
        return NULL;
    }
    endpoints = control_get(s, "endpoints", namespace, name);
    if (kube_meta_annotation(endpoints, VIEW_LITERAL("control-plane.alpha.kubernetes.io/leader"),
                             &value) ||
        (kube_meta_label(endpoints, VIEW_LITERAL("endpointslice.kubernetes.io/skip-mirror"),
                         &value) &&
         view_equal_str(value, "true"))) {
        return NULL;
    }
    return endpoints;
}

static yyjson_mut_val *mirror_annotations(struct control_sync *s, yyjson_mut_val *endpoints)
{
    yyjson_mut_val *annotations = kube_json_copy(s->edit.doc, kube_meta_annotations(endpoints));

    (void)yyjson_mut_obj_remove_key(annotations,
                                    "endpoints.kubernetes.io/last-change-trigger-time");
    (void)yyjson_mut_obj_remove_key(annotations,
                                    "kubectl.kubernetes.io/last-applied-configuration");
    return annotations == NULL ? edit_new(&s->edit) : annotations;
}

static void mirror_sync(struct control_sync *s, struct kvs_view key)
{
    struct slice_group *groups = NULL;
    struct kvs_view namespace;
    struct kvs_view name;
    yyjson_mut_val *endpoints;
    size_t n = 0;

    control_split_key(key, &namespace, &name);
    endpoints = mirror_source(s, namespace, name);
    if (endpoints != NULL) {
        n = mirror_groups(s, endpoints, &groups);
    }
    if (!s->edit.failed) {
        const struct slice_owner owner = {.kind = "Endpoints",
                                          .namespace = namespace,
                                          .name = name,
                                          .uid = kube_meta_uid(endpoints),
                                          .service = name,
                                          .manager = manager,
                                          .labels = kube_meta_labels(endpoints),
                                          .annotations = mirror_annotations(s, endpoints)};

        slices_settle(s, NULL, &owner, groups, n, NULL);
    }
}

/* A slice that is new to this controller may have lost its Endpoints, and its owner with them. */
static void
mirror_map_slice(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    struct kvs_view by;
    struct kvs_view service;
    BUF(key);

    if (old != NULL) {
        control_map_owner(m, "Endpoints", old, now);
    } else if (kube_item_label(now, VIEW_LITERAL("endpointslice.kubernetes.io/managed-by"), &by) &&
               view_equal(by, manager) && !control_map_is_own(m) &&
               kube_item_label(now, VIEW_LITERAL("kubernetes.io/service-name"), &service)) {
        buf_printf(&key, "%.*s/%.*s", PRINT_VIEW(now->namespace), PRINT_VIEW(service));
        control_map_key(m, buf_view(&key));
    }
}

static const struct control_watch mirror_watches[] = {
    {"endpoints", control_map_self},
    {"services", control_map_self},
    {"endpointslices", mirror_map_slice},
    {NULL, NULL},
};

const struct controller controller_endpoint_mirror = {
    .name = "endpoint-slice-mirroring-controller",
    .watches = mirror_watches,
    .sync = mirror_sync,
    .may_overlap = true,
};
