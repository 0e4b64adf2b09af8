#include "kube/object/kinds/pods/pod_warn.h"

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/versions.h"

static const char no_selector[] = "a null labelSelector results in matching no pod";

/* --- scheduling ------------------------------------------------------------------------------- */

static void warn_node_selector(struct pod_warnings *w)
{
    struct kube_path path = kube_path_child(w->spec->path, "nodeSelector");

    JSON_EACH_KEY(key, kube_json_get(w->spec->object, "nodeSelector")) {
        struct kube_path at = kube_path_key(&path, kube_json_str(key));
        const char *why = warn_of_node_label(kube_json_str(key));

        if (why != NULL) {
            warn_at(w->out, &at, NULL, why);
        }
    }
}

static void warn_required_term(const struct check *term, void *ctx)
{
    struct pod_warnings *w = ctx;

    warn_of_node_term(w->out, term->path, term->object);
}

static void warn_label_value(const struct check *value, void *ctx)
{
    struct pod_warnings *w = ctx;
    struct kube_name_messages messages;

    if (kube_name_label_value(kube_json_str(value->object), &messages)) {
        return;
    }
    for (size_t i = 0; i < messages.count; i++) {
        kube_path_print(value->path, w->out);
        buf_printf(w->out, ": %s is invalid, ", yyjson_mut_get_str(value->object));
        warn_say(w->out, messages.text[i]);
    }
}

static void warn_label_values(const struct check *expression, void *ctx)
{
    check_each(expression, "values", warn_label_value, ctx);
}

static void warn_preferred_term(const struct check *term, void *ctx)
{
    struct pod_warnings *w = ctx;
    struct kube_path path;
    struct check preference;

    check_enter(term, "preference", &path, &preference);
    warn_of_node_term(w->out, &path, preference.object);
    if (check_since(term, 33)) {
        check_each(&preference, "matchExpressions", warn_label_values, w);
    }
}

static void warn_node_affinity(struct pod_warnings *w)
{
    struct kube_path affinity_path;
    struct kube_path node_path;
    struct kube_path required_path;
    struct check affinity;
    struct check node;
    struct check required;

    check_enter(w->spec, "affinity", &affinity_path, &affinity);
    check_enter(&affinity, "nodeAffinity", &node_path, &node);
    check_enter(&node, "requiredDuringSchedulingIgnoredDuringExecution", &required_path, &required);
    check_each(&required, "nodeSelectorTerms", warn_required_term, w);
    check_each(&node, "preferredDuringSchedulingIgnoredDuringExecution", warn_preferred_term, w);
}

static void warn_spread(const struct check *spread, void *ctx)
{
    struct pod_warnings *w = ctx;
    struct kvs_view key = kube_json_get_str(spread->object, "topologyKey");
    const char *why = warn_of_node_label(key);
    struct kube_path path = kube_path_child(spread->path, "topologyKey");

    if (why != NULL) {
        kube_path_print(&path, w->out);
        buf_append_str(w->out, ": ");
        buf_append_view(w->out, key);
        buf_append_str(w->out, " is ");
        warn_say(w->out, why);
    }
    if (!yyjson_mut_is_obj(kube_json_get(spread->object, "labelSelector"))) {
        warn_at(w->out, spread->path, "labelSelector", no_selector);
    }
}

static void warn_pod_term(const struct check *term, void *ctx)
{
    struct pod_warnings *w = ctx;

    if (!yyjson_mut_is_obj(kube_json_get(term->object, "labelSelector"))) {
        warn_at(w->out, term->path, "labelSelector", no_selector);
    }
}

static void warn_weighted_term(const struct check *term, void *ctx)
{
    struct kube_path path;
    struct check inner;

    check_enter(term, "podAffinityTerm", &path, &inner);
    warn_pod_term(&inner, ctx);
}

static void warn_pod_affinity(struct pod_warnings *w)
{
    static const char *const kinds[] = {"podAffinity", "podAntiAffinity"};
    struct kube_path affinity_path;
    struct check affinity;

    check_enter(w->spec, "affinity", &affinity_path, &affinity);
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct kube_path path;
        struct check kind;

        check_enter(&affinity, kinds[i], &path, &kind);
        check_each(&kind, "requiredDuringSchedulingIgnoredDuringExecution", warn_pod_term, w);
        check_each(&kind, "preferredDuringSchedulingIgnoredDuringExecution", warn_weighted_term, w);
    }
}

/* --- the rest --------------------------------------------------------------------------------- */

static void warn_annotations(struct pod_warnings *w)
{
    static const char *const old[][2] = {
        {"scheduler.alpha.kubernetes.io/critical-pod",
         "non-functional in v1.16+; use the \"priorityClassName\" field instead"},
        {"security.alpha.kubernetes.io/sysctls",
         "non-functional in v1.11+; use the \"sysctls\" field instead"},
        {"security.alpha.kubernetes.io/unsafe-sysctls",
         "non-functional in v1.11+; use the \"sysctls\" field instead"},
    };

    for (size_t i = 0; i < ARRAY_LEN(old); i++) {
        struct kube_path path = kube_path_key(w->annotated, view_str(old[i][0]));

        if (kube_json_get(w->annotations, old[i][0]) != NULL) {
            warn_at(w->out, &path, NULL, old[i][1]);
        }
    }
}

static void warn_seccomp(struct pod_warnings *w)
{
    static const char key[] = "seccomp.security.alpha.kubernetes.io/pod";
    yyjson_mut_val *context = kube_json_get(w->spec->object, "securityContext");
    struct kube_path path = kube_path_key(w->annotated, view_str(key));

    if (!yyjson_mut_is_obj(kube_json_get(context, "seccompProfile")) &&
        kube_json_get(w->annotations, key) != NULL) {
        warn_at(w->out, &path, NULL,
                "non-functional in v1.27+; use the \"seccompProfile\" field instead");
    }
}

static void warn_host_alias(const struct check *alias, void *ctx)
{
    struct pod_warnings *w = ctx;
    struct kube_path path = kube_path_child(alias->path, "ip");

    if (check_seen(alias, "ip")) {
        warn_quoting(w->out, &path, "duplicate ip", pod_text(alias->object, "ip"), "");
    }
}

static void warn_pull_secret(const struct check *secret, void *ctx)
{
    struct pod_warnings *w = ctx;
    struct kube_path path = kube_path_child(secret->path, "name");
    struct kvs_view name = pod_text(secret->object, "name");

    if (check_seen(secret, "name")) {
        warn_quoting(w->out, &path, "duplicate name", name, "");
    }
    if (name.len == 0) {
        warn_quoting(w->out, &path, "invalid empty name", name, "");
    }
}

static void warn_spec(struct pod_warnings *w)
{
    yyjson_mut_val *spec = w->spec->object;
    yyjson_mut_val *grace = kube_json_get(spec, "terminationGracePeriodSeconds");
    struct kube_path overhead = kube_path_child(w->spec->path, "overhead");

    warn_node_selector(w);
    warn_node_affinity(w);
    check_each(w->spec, "topologySpreadConstraints", warn_spread, w);
    warn_annotations(w);
    pod_warn_volumes(w);
    check_each(w->spec, "hostAliases", warn_host_alias, w);
    check_each(w->spec, "imagePullSecrets", warn_pull_secret, w);
    warn_of_fraction(w->out, &overhead, kube_json_get(spec, "overhead"), "memory");
    warn_of_fraction(w->out, &overhead, kube_json_get(spec, "overhead"), "ephemeral-storage");
    warn_seccomp(w);
    pod_warn_containers(w);
    if (yyjson_mut_is_int(grace) && yyjson_mut_get_sint(grace) < 0) {
        warn_at(w->out, w->spec->path, "terminationGracePeriodSeconds",
                "must be >= 0; negative values are invalid and will be treated as 1");
    }
    warn_pod_affinity(w);
}

void pod_warn_template(const struct kube_change *change,
                       struct buf *out,
                       const struct kube_path *path,
                       yyjson_mut_val *template)
{
    struct kube_path metadata = kube_path_child(path, "metadata");
    struct kube_path annotated = kube_path_child(&metadata, "annotations");
    struct kube_path spec_path = kube_path_child(path, "spec");
    struct kube_errors errors; /* only records running out of memory */
    struct check spec = {.change = change,
                         .errors = &errors,
                         .path = &spec_path,
                         .object = kube_json_get(template, "spec")};
    struct pod_warnings w = {.out = out,
                             .spec = &spec,
                             .annotations =
                                 kube_json_get(kube_json_get(template, "metadata"), "annotations"),
                             .annotated = &annotated,
                             .is_pod = path == NULL};

    kube_errors_init(&errors);
    (void)check_index_map(&spec, &w.index, w.annotations);
    warn_spec(&w);
    kube_tree_index_fini(&w.index);
    out->failed = out->failed || errors.failed;
    kube_errors_fini(&errors);
}
