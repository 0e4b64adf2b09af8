/* The facts that the API tells: objects, nodes and ready pods. */
#include "cluster/installed/identity/access.h"
#include "cluster/migrate/facts.h"
#include "cluster/migrate/options.h"
#include "cluster/migrate/origin.h"
#include "kube/object/meta/condition.h"
#include "kube/object/meta/object_meta.h"

/* --- objects ---------------------------------------------------------------------------------- */

/* Objects that a controller has made, or that are about to go, may vanish at any time. */
static bool is_lasting(yyjson_mut_val *object)
{
    struct metav1_object_meta meta = FIELD(JSON_AS(corev1_secret, object), metadata);

    return !FIELD_IS_SET(meta, ownerReferences) && !FIELD_IS_SET(meta, deletionTimestamp) &&
           kube_json_get(FIELD(meta, labels).json, "svccontroller.k3s.cattle.io/svcname") == NULL &&
           !options_match("kube-system/bootstrap-token-*, */sh.helm.release.*",
                          facts_name_of(object));
}

static bool record_objects(struct observer *o, yyjson_mut_val *facts)
{
    static const char *const lists[] = {"/api/v1/namespaces",
                                        "/api/v1/persistentvolumes",
                                        "/api/v1/persistentvolumeclaims",
                                        "/api/v1/secrets",
                                        "/api/v1/configmaps",
                                        "/api/v1/services",
                                        "/apis/apps/v1/deployments",
                                        "/apis/apps/v1/statefulsets",
                                        "/apis/apps/v1/daemonsets",
                                        "/apis/batch/v1/cronjobs",
                                        "/apis/networking.k8s.io/v1/ingresses",
                                        "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"};

    for (size_t i = 0; o->is_first && i < ARRAY_LEN(lists); i++) {
        yyjson_mut_val *items = api_get_items(o->api, lists[i]);

        if (items == NULL) {
            return false;
        }
        JSON_EACH(object, items) {
            const char *name = textf("%s %s", basename(lists[i]), facts_name_of(object));

            if (is_lasting(object)) {
                json_set_str(facts_add(facts, NULL, name), "uid", text_of(kube_meta_uid(object)));
            }
        }
    }
    return true;
}

static bool compare_objects(struct observer *o, yyjson_mut_val *facts)
{
    yyjson_mut_val *now = jsonf("[]");
    bool ok = record_objects(o, now);
    struct kube_keymap index = facts_index(now);

    JSON_EACH(fact, ok ? facts : NULL) {
        const char *name = json_str(fact, "name");
        yyjson_mut_val *found = kube_keymap_get(&index, view_str(name));

        if (found == NULL) {
            json_push(o->lost, textf("%s is gone", name));
        } else if (!kube_json_is(found, "uid", json_str(fact, "uid"))) {
            json_push(options_match("namespaces *, persistentvolume*", name) ? o->lost : o->changed,
                      textf("%s was deleted and created again", name));
        }
    }
    kube_keymap_fini(&index);
    return ok;
}

const struct fact_kind facts_objects = {"objects", "objects", record_objects, compare_objects,
                                        .takes_time = false};

/* --- nodes ------------------------------------------------------------------------------------ */

static bool record_nodes(struct observer *o, yyjson_mut_val *facts)
{
    if (o->is_first && !facts_read_nodes(o)) {
        return false;
    }
    ITEMS_EACH(node, o->nodes) {
        if (o->is_first && access_node_is_ready(node.json)) {
            (void)facts_add(facts, NULL, facts_name_of(node.json));
        }
    }
    return true;
}

static bool compare_nodes(struct observer *o, yyjson_mut_val *facts)
{
    yyjson_mut_val *now = jsonf("[]");
    struct kube_keymap index = facts_index(NULL);
    bool ok = facts_read_nodes(o);

    ITEMS_EACH(node, o->nodes) {
        json_set_str(facts_add(now, &index, facts_name_of(node.json)), "problem",
                     !facts_is_migrated(node)           ? "is not migrated"
                     : !access_node_is_ready(node.json) ? "is not ready"
                                                        : "");
    }
    JSON_EACH(fact, ok ? facts : NULL) {
        yyjson_mut_val *found = kube_keymap_get(&index, kube_json_get_str(fact, "name"));
        const char *problem = found != NULL ? json_str(found, "problem") : "is gone";

        if (*problem != '\0') {
            json_push(o->lost, textf("the node %s %s", json_str(fact, "name"), problem));
        }
    }
    kube_keymap_fini(&index);
    return ok;
}

const struct fact_kind facts_nodes = {
    "nodes",           "ready nodes", record_nodes, compare_nodes, .needs_all_machines = true,
    .takes_time = true};

/* --- pods ------------------------------------------------------------------------------------- */

/* A pod may be replaced, so pods are counted by their controller. NULL for those of Jobs. */
static const char *workload_of(struct corev1_pod pod)
{
    const char *hash =
        text_of(kube_json_get_str(FIELD(pod, metadata, labels).json, "pod-template-hash"));

    FIELD_EACH(owner, pod, metadata, ownerReferences) {
        struct kvs_view name = FIELD_TEXT(owner, name);
        const char *kind = text_of(FIELD_TEXT(owner, kind));

        if (!FIELD_IS_TRUE(owner, controller) || text_is(kind, "Node")) {
            continue;
        }
        if (text_is(kind, "ReplicaSet") && view_ends_with(name, textf("-%s", hash))) {
            name.len -= strlen(hash) + 1;
            kind = "Deployment";
        }
        return text_is(kind, "Job")
                   ? NULL
                   : textf("%s %s/%s", kind, text_of(FIELD_TEXT(pod, metadata, namespace)),
                           text_of(name));
    }
    return textf("Pod %s", facts_name_of(pod.json));
}

static const char *first_container(struct corev1_pod pod)
{
    FIELD_EACH(status, pod, status, containerStatuses) {
        return text_of(FIELD_TEXT(status, containerID));
    }
    return "";
}

/* "" if it is ready. Its status may still be the one that k3s wrote, with a container in `old`. */
static const char *problem_of(struct corev1_pod pod, yyjson_mut_val *old)
{
    if (kube_condition_is_true(pod.json, "Ready")) {
        return json_has(old, first_container(pod)) ? "it has not started again" : "";
    }
    FIELD_EACH(status, pod, status, containerStatuses) {
        if (FIELD_IS_SET(status, state, waiting, reason)) {
            return text_of(FIELD_TEXT(status, state, waiting, reason));
        }
    }
    return FIELD_IS_SET(pod, status, reason) ? text_of(FIELD_TEXT(pod, status, reason))
           : field_is(FIELD(pod, status, phase), "Running")
               ? "it is not ready"
               : text_of(FIELD_TEXT(pod, status, phase));
}

static void count_up(yyjson_mut_val *fact, const char *key)
{
    json_set(fact, key, yyjson_mut_sint(json_doc(), kube_json_get_int(fact, key, 0) + 1));
}

static bool record_pods(struct observer *o, yyjson_mut_val *facts)
{
    struct kube_keymap index = facts_index(NULL);
    bool ok = facts_read_pods(o);

    ITEMS_EACH(pod, o->pods) {
        const char *name = workload_of(pod);
        yyjson_mut_val *fact;

        if (name == NULL || FIELD_IS_SET(pod, metadata, deletionTimestamp) ||
            !kube_condition_is_true(pod.json, "Ready")) {
            continue;
        }
        fact = facts_add(facts, &index, name);
        count_up(fact, "ready");
        if (origin_is_k3s(o->origin)) {
            json_push(json_list(fact, "containers"), first_container(pod));
        }
    }
    kube_keymap_fini(&index);
    return ok;
}

static void judge_workload(struct observer *o, yyjson_mut_val *before, yyjson_mut_val *now)
{
    const char *name = json_str(before, "name");
    long long had = kube_json_get_int(before, "ready", 0);
    long long has = kube_json_get_int(now, "ready", 0);
    const char *problem = json_str(now, "problem");
    /* It may have been scaled down, or its pods may have moved to another machine. */
    bool is_content =
        *problem == '\0' && (has > 0 || !(o->is_first || options_match("Pod *", name)));

    if (has < had) {
        json_push(is_content ? o->changed : o->lost,
                  textf("%s has %lld ready pods%s, and had %lld%s", name, has,
                        o->is_first ? "" : " on this machine", had, problem));
    }
}

static bool compare_pods(struct observer *o, yyjson_mut_val *facts)
{
    struct kube_keymap before = facts_index(facts);
    struct kube_keymap index = facts_index(NULL);
    yyjson_mut_val *now = jsonf("[]");
    bool ok = facts_read_pods(o);

    ITEMS_EACH(pod, o->pods) {
        const char *name = workload_of(pod);
        yyjson_mut_val *old = name != NULL ? kube_keymap_get(&before, view_str(name)) : NULL;
        const char *problem = problem_of(pod, json_find(old, "containers"));

        if (old != NULL && *problem == '\0' && !FIELD_IS_SET(pod, metadata, deletionTimestamp)) {
            count_up(facts_add(now, &index, name), "ready");
        } else if (old != NULL) {
            json_set_str(facts_add(now, &index, name), "problem",
                         textf(" (%s: %s)", text_of(FIELD_TEXT(pod, metadata, name)),
                               *problem != '\0' ? problem : "it is being deleted"));
        }
    }
    JSON_EACH(fact, ok ? facts : NULL) {
        judge_workload(o, fact, kube_keymap_get(&index, kube_json_get_str(fact, "name")));
    }
    kube_keymap_fini(&before);
    kube_keymap_fini(&index);
    return ok;
}

const struct fact_kind facts_pods = {
    "workloads",       "workloads", record_pods, compare_pods, .needs_all_machines = true,
    .takes_time = true};
