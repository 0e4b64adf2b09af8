#include "cluster/migrate/facts.h"

#include "base/must.h"
#include "cluster/installed/identity/access.h"
#include "cluster/installed/identity/shared.h"
#include "cluster/migrate/options.h"
#include "kube/object/meta/object_meta.h"

static bool is_replaced(struct corev1_pod pod)
{
    yyjson_mut_val *labels = FIELD(pod, metadata, labels).json;

    return kube_json_get(labels, "svccontroller.k3s.cattle.io/svcname") != NULL ||
           (kube_json_is(labels, "tier", "control-plane") &&
            options_match("etcd, kube-apiserver, kube-controller-manager, kube-scheduler",
                          text_of(kube_json_get_str(labels, "component"))));
}

bool facts_read_pods(struct observer *o)
{
    yyjson_mut_val *all;

    if (o->pods.json != NULL) {
        return true;
    }
    all = api_get_items(
        o->api, o->is_first ? "/api/v1/pods"
                            : textf("/api/v1/pods?fieldSelector=spec.nodeName%%3D%s", o->node));
    o->pods.json = all != NULL ? jsonf("[]") : NULL;
    for (yyjson_mut_val *pod; (pod = yyjson_mut_arr_remove_first(all)) != NULL;) {
        (void)(is_replaced(JSON_AS(corev1_pod, pod)) || yyjson_mut_arr_append(o->pods.json, pod));
    }
    return all != NULL;
}

bool facts_read_nodes(struct observer *o)
{
    if (o->nodes.json == NULL) {
        o->nodes.json = api_get_items(o->api, "/api/v1/nodes");
    }
    return o->nodes.json != NULL;
}

bool facts_is_own_pod(const struct observer *o, struct corev1_pod pod)
{
    return field_is(FIELD(pod, spec, nodeName), o->node);
}

bool facts_is_migrated(struct corev1_node node)
{
    return *access_annotation(node.json, SHARED_MACHINE) != '\0';
}

const char *facts_name_of(yyjson_mut_val *object)
{
    struct kvs_view space = kube_meta_namespace(object);

    return textf("%s%s%s", text_of(space), space.len > 0 ? "/" : "",
                 text_of(kube_meta_name(object)));
}

static void index_put(struct kube_keymap *index, yyjson_mut_val *fact)
{
    void *old;

    must(kube_keymap_put(index, kube_json_get_str(fact, "name"), fact, &old));
}

yyjson_mut_val *facts_add(yyjson_mut_val *facts, struct kube_keymap *index, const char *name)
{
    yyjson_mut_val *fact = index != NULL ? kube_keymap_get(index, view_str(name)) : NULL;

    if (fact == NULL) {
        fact = yyjson_mut_arr_add_obj(json_doc(), facts);
        json_set_str(fact, "name", name);
        if (index != NULL) {
            index_put(index, fact);
        }
    }
    return fact;
}

struct kube_keymap facts_index(yyjson_mut_val *facts)
{
    struct kube_keymap index;

    kube_keymap_init(&index);
    JSON_EACH(fact, facts) {
        index_put(&index, fact);
    }
    return index;
}
