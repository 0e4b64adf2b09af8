#include "kube/object/kinds/network/ip_fields.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "kube/object/kinds/versions.h"
#include "kube/object/kinds/warn.h"
#include "kube/object/text/ip.h"

enum {
    RANGE = 1,
    STATUS = 2,
    WARNING_ONLY = 4,
    IN_ITEM = 8 /* errors name the item, not its member */
};

/* Lists on a path are entered. */
static const struct ip_field {
    enum kube_resource_id resource; /* KUBE_RES_OTHER: in any pod spec */
    unsigned flags;
    const char *path;
} fields[] = {
    {KUBE_RES_OTHER, 0, "dnsConfig.nameservers"},
    {KUBE_RES_OTHER, 0, "hostAliases.ip"},
    {KUBE_RES_POD, STATUS | IN_ITEM, "status.podIPs.ip"},
    {KUBE_RES_POD, STATUS | IN_ITEM, "status.hostIPs.ip"},
    {KUBE_RES_NODE, RANGE, "spec.podCIDRs"},
    {KUBE_RES_SERVICE, 0, "spec.clusterIPs"},
    {KUBE_RES_SERVICE, 0, "spec.externalIPs"},
    {KUBE_RES_SERVICE, WARNING_ONLY, "spec.loadBalancerIP"},
    {KUBE_RES_SERVICE, RANGE, "spec.loadBalancerSourceRanges"},
    {KUBE_RES_SERVICE, STATUS, "status.loadBalancer.ingress.ip"},
    {KUBE_RES_INGRESS, STATUS, "status.loadBalancer.ingress.ip"},
    {KUBE_RES_ENDPOINTS, 0, "subsets.addresses.ip"},
    {KUBE_RES_ENDPOINTS, 0, "subsets.notReadyAddresses.ip"},
    {KUBE_RES_ENDPOINT_SLICE, 0, "endpoints.addresses"},
    {KUBE_RES_NETWORK_POLICY, RANGE, "spec.ingress.from.ipBlock.cidr"},
    {KUBE_RES_NETWORK_POLICY, RANGE, "spec.ingress.from.ipBlock.except"},
    {KUBE_RES_NETWORK_POLICY, RANGE, "spec.egress.to.ipBlock.cidr"},
    {KUBE_RES_NETWORK_POLICY, RANGE, "spec.egress.to.ipBlock.except"},
};

static const char *const pod_specs[] = {
    [KUBE_POD_SPEC_OWN] = "spec",
    [KUBE_POD_SPEC_IN_TEMPLATE] = "template.spec",
    [KUBE_POD_SPEC_IN_SPEC_TEMPLATE] = "spec.template.spec",
    [KUBE_POD_SPEC_IN_JOB_TEMPLATE] = "spec.jobTemplate.spec.template.spec",
};

/* A value that is not in its canonical form. */
struct spelling {
    struct kvs_view text;
    struct kube_ip_range range;
    char canonical[KUBE_IP_TEXT_MAX];
    bool is_range;
    bool has_zeros;
    bool has_host_bits;
};

struct search {
    const struct kube_change *change;
    const struct ip_field *field;
    void (*found)(struct search *s, const struct kube_path *path, const struct spelling *value);
    struct kube_keymap old;
    bool has_read_old;
    struct kube_errors *errors;
    struct buf *out;
};

/* In a decimal number: a part of an IPv4 address, or the prefix length. */
static bool has_leading_zeros(struct kvs_view text)
{
    const char *p = text.data;

    for (size_t from = 0, to = 0; from < text.len; from = ++to) {
        while (to < text.len && isxdigit((unsigned char)p[to])) {
            to++;
        }
        if (p[from] == '0' && to - from > 1 &&
            ((from > 0 && p[from - 1] != ':') || (to < text.len && p[to] == '.'))) {
            return true;
        }
    }
    return false;
}

static void inspect(struct search *s, const struct kube_path *path, struct kvs_view text)
{
    struct spelling v = {.text = text, .is_range = (s->field->flags & RANGE) != 0};

    if (v.is_range && kube_ip_range_parse(text, &v.range)) {
        struct kube_ip_range masked = kube_ip_range_masked(&v.range);

        v.has_host_bits = memcmp(masked.ip.bytes, v.range.ip.bytes, KUBE_IP_BYTES) != 0;
        (void)kube_ip_range_print(&masked, v.canonical);
    } else if (!v.is_range && kube_ip_parse(text, &v.range.ip)) {
        (void)kube_ip_print(&v.range.ip, v.canonical);
    } else {
        return;
    }
    if (!view_equal_str(text, v.canonical)) {
        v.has_zeros = has_leading_zeros(text);
        s->found(s, path, &v);
    }
}

/* Follows the path `rest`, and after it `then`. NOLINTNEXTLINE(misc-no-recursion) */
static void descend(struct search *s,
                    yyjson_mut_val *value,
                    const struct kube_path *path,
                    const char *rest,
                    const char *then)
{
    JSON_EACH(item, value) {
        struct kube_path at = kube_path_index(path, JSON_INDEX(item));

        descend(s, item, &at, rest, then);
    }
    if (yyjson_mut_is_str(value)) {
        inspect(s, path,
                s->errors != NULL ? view_trim_space(kube_json_str(value)) : kube_json_str(value));
    } else if (yyjson_mut_is_obj(value)) {
        size_t len = strcspn(rest, ".");
        struct kube_path at = {.parent = path, .name = view_make(rest, len)};
        bool is_last = rest[len] == '\0';

        if (s->errors != NULL && strcmp(rest, "loadBalancerSourceRanges") == 0) {
            at.name = VIEW_LITERAL("LoadBalancerSourceRanges"); /* as in Kubernetes' errors */
        }
        descend(s, yyjson_mut_obj_getn(value, rest, len), &at, is_last ? then : rest + len + 1,
                is_last ? "" : then);
    }
}

static void search_all(struct search *s, yyjson_mut_val *object)
{
    const struct kube_resource *r = s->change->resource;

    if (r->custom != NULL || (s->errors != NULL && kube_json_is(object, "addressType", "FQDN"))) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        s->field = &fields[i];
        if (((s->field->flags & STATUS) != 0) != (s->change->sub == KUBE_SUB_STATUS)) {
            continue;
        }
        if (s->field->resource == KUBE_RES_OTHER && r->pod_spec != KUBE_POD_SPEC_NONE) {
            descend(s, object, NULL, pod_specs[r->pod_spec], s->field->path);
        } else if (s->field->resource == r->id) {
            descend(s, object, NULL, s->field->path, "");
        }
    }
}

/* --- errors ----------------------------------------------------------------------------------- */

static void remember(struct search *s, const struct kube_path *path, const struct spelling *v)
{
    void *before = NULL;

    (void)path;
    if (kube_keymap_put(&s->old, v->text, s->errors, &before) != 0) {
        s->errors->failed = true;
    }
}

static const char *problem_of(const struct spelling *v)
{
    if (v->has_zeros) {
        return v->is_range ? "must not have leading 0s in IP or prefix length"
                           : "must not have leading 0s";
    }
    if (v->range.ip.is_mapped) {
        return v->is_range ? "must not have an IPv4-mapped IPv6 address"
                           : "must not be an IPv4-mapped IPv6 address";
    }
    return v->has_host_bits ? "must not have bits set beyond the prefix length" : NULL;
}

static void refuse(struct search *s, const struct kube_path *path, const struct spelling *v)
{
    const char *problem = problem_of(v);

    if (problem == NULL || (s->field->flags & WARNING_ONLY) != 0) {
        return;
    }
    if (!s->has_read_old) {
        struct search before = *s;

        before.found = remember;
        search_all(&before, s->change->old);
        s->old = before.old;
        s->has_read_old = true;
    }
    if (kube_keymap_get(&s->old, v->text) == NULL) {
        kube_errors_invalid(s->errors, (s->field->flags & IN_ITEM) != 0 ? path->parent : path,
                            kube_bad_string(v->text), problem);
    }
}

void ip_fields_validate(const struct kube_change *change,
                        yyjson_mut_val *object,
                        struct kube_errors *errors)
{
    struct search s = {.change = change, .found = refuse, .errors = errors};

    /* Such a status is refused as a whole. */
    if (change->resource->id == KUBE_RES_SERVICE && change->sub == KUBE_SUB_STATUS &&
        !kube_json_is(kube_json_get(object, "spec"), "type", "LoadBalancer")) {
        return;
    }
    if (kube_gates_is_on(change->gates, KUBE_GATE_StrictIPCIDRValidation)) {
        kube_keymap_init(&s.old);
        search_all(&s, object);
        kube_keymap_fini(&s.old);
    }
}

static void refuse_new(struct search *s, const struct kube_path *path, const struct spelling *v)
{
    if (problem_of(v) != NULL) {
        kube_errors_invalid(s->errors, path, kube_bad_string(v->text), problem_of(v));
    }
}

void ip_fields_need_unambiguous(struct kube_errors *errors,
                                const struct kube_path *path,
                                struct kvs_view text,
                                bool is_range)
{
    const struct ip_field field = {.flags = is_range ? RANGE : 0};

    inspect(&(struct search){.field = &field, .found = refuse_new, .errors = errors}, path, text);
}

static void refuse_any(struct search *s, const struct kube_path *path, const struct spelling *v)
{
    char why[KUBE_IP_TEXT_MAX + 32];

    (void)snprintf(why, sizeof why, "must be in canonical form (\"%s\")", v->canonical);
    kube_errors_invalid(s->errors, path, kube_bad_string(v->text),
                        problem_of(v) != NULL ? problem_of(v) : why);
}

void ip_fields_need_canonical(struct kube_errors *errors,
                              const struct kube_path *path,
                              struct kvs_view text,
                              bool is_range)
{
    const struct ip_field field = {.flags = is_range ? RANGE : 0};
    struct kube_name_messages messages;

    if ((is_range ? kube_name_cidr : kube_name_ip)(text, &messages)) {
        inspect(&(struct search){.field = &field, .found = refuse_any, .errors = errors}, path,
                text);
    } else {
        kube_errors_names(errors, path, text, &messages);
    }
}

/* --- warnings --------------------------------------------------------------------------------- */

static void warn(struct search *s, const struct kube_path *path, const struct spelling *v)
{
    char after[2 * KUBE_IP_TEXT_MAX + 96];
    char host[KUBE_IP_TEXT_MAX];

    if ((s->field->flags & STATUS) != 0 && s->field->resource != KUBE_RES_POD) {
        path = path->parent; /* as in Kubernetes */
    }
    if (v->has_host_bits) {
        (void)kube_ip_print(&v->range.ip, host);
        (void)snprintf(
            after, sizeof after, " is ambiguous in this context (should be \"%s\" or \"%s/%d\"?)",
            v->canonical, host, v->range.ip.is_four && !v->range.ip.is_mapped ? 32 : 128);
        warn_quoting(s->out, path, "CIDR value", v->text, after);
    }
    if (v->has_zeros || v->range.ip.is_mapped) {
        (void)snprintf(after, sizeof after, " %s: use \"%s\"",
                       change_since(s->change, 36)
                           ? "is invalid"
                           : "will be considered invalid in a future Kubernetes release",
                       v->canonical);
        warn_quoting(s->out, path,
                     v->is_range ? "non-standard CIDR value" : "non-standard IP address", v->text,
                     after);
    } else if (!v->has_host_bits) {
        (void)snprintf(after, sizeof after, " should be in RFC 5952 canonical format (\"%s\")",
                       v->canonical);
        warn_quoting(s->out, path, v->is_range ? "IPv6 CIDR value" : "IPv6 address", v->text,
                     after);
    }
}

void ip_fields_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    struct search s = {.change = change, .found = warn, .out = out};

    /* The addresses in a pod's spec cannot change. */
    if (change_since(change, 33) && (change->resource->id != KUBE_RES_POD || change->old == NULL ||
                                     change->sub == KUBE_SUB_STATUS)) {
        search_all(&s, object);
    }
}
