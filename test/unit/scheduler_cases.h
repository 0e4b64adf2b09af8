/* Scheduling cases as data: what a cluster is like, a pod, and where it may go or why it may not.
 * Files of them are in scheduler/; what may be said in them is in its README. */
#ifndef UNIT_SCHEDULER_CASES_H
#define UNIT_SCHEDULER_CASES_H

#include <stdio.h>

#include "test_base.h"

#include "base/buf.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/json/yaml.h"
#include "kube/control/scheduler/scheduler.h"

/* ---- short forms into objects ---- */

static inline yyjson_mut_val *obj(yyjson_mut_doc *doc)
{
    yyjson_mut_val *value = yyjson_mut_obj(doc);

    assert_non_null(value);
    return value;
}

static inline void set(yyjson_mut_doc *doc, yyjson_mut_val *to, const char *key, yyjson_mut_val *v)
{
    assert_true(yyjson_mut_obj_put(to, yyjson_mut_strcpy(doc, key), v));
}

static inline void
set_text(yyjson_mut_doc *doc, yyjson_mut_val *to, const char *key, struct kvs_view text)
{
    set(doc, to, key, yyjson_mut_strncpy(doc, text.data, text.len));
}

/* A copy of a member, if it is there. */
static inline void take(yyjson_mut_doc *doc,
                        yyjson_mut_val *to,
                        const char *key,
                        yyjson_mut_val *from,
                        const char *name)
{
    yyjson_mut_val *value = kube_json_get(from, name);

    if (value != NULL) {
        set(doc, to, key, kube_json_copy(doc, value));
    }
}

static inline yyjson_mut_val *copy_or_obj(yyjson_mut_doc *doc, yyjson_mut_val *from)
{
    return from != NULL ? kube_json_copy(doc, from) : obj(doc);
}

/* Amounts are texts in objects, and numbers where they are convenient. */
static inline void
set_amount(yyjson_mut_doc *doc, yyjson_mut_val *to, struct kvs_view key, yyjson_mut_val *value)
{
    char text[32];

    if (yyjson_mut_is_int(value)) {
        (void)snprintf(text, sizeof text, "%lld", (long long)yyjson_mut_get_sint(value));
        value = yyjson_mut_strcpy(doc, text);
    } else {
        value = kube_json_copy(doc, value);
    }
    assert_true(yyjson_mut_obj_put(to, yyjson_mut_strncpy(doc, key.data, key.len), value));
}

static inline void set_amounts(yyjson_mut_doc *doc, yyjson_mut_val *to, yyjson_mut_val *from)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(from);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        set_amount(doc, to, kube_json_str(key), yyjson_mut_obj_iter_get_val(key));
    }
}

static inline yyjson_mut_val *images_of(yyjson_mut_doc *doc, yyjson_mut_val *from)
{
    yyjson_mut_val *images = yyjson_mut_arr(doc);
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(from);
    yyjson_mut_val *key;

    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        yyjson_mut_val *image = obj(doc);
        yyjson_mut_val *names = yyjson_mut_arr(doc);
        int64_t mega = yyjson_mut_get_sint(yyjson_mut_obj_iter_get_val(key));

        assert_true(yyjson_mut_arr_append(names, kube_json_copy(doc, key)));
        set(doc, image, "names", names);
        set(doc, image, "sizeBytes", yyjson_mut_sint(doc, mega << 20));
        assert_true(yyjson_mut_arr_append(images, image));
    }
    return images;
}

/* {name, labels, taints, cordoned, has: {cpu: 4, ...}, images: {name: MiB}} */
static inline yyjson_mut_val *node_of(yyjson_mut_doc *doc, yyjson_mut_val *from)
{
    yyjson_mut_val *meta = obj(doc);
    yyjson_mut_val *spec = obj(doc);
    yyjson_mut_val *status = obj(doc);
    yyjson_mut_val *amounts = obj(doc);
    yyjson_mut_val *node = obj(doc);
    yyjson_mut_val *labels = copy_or_obj(doc, kube_json_get(from, "labels"));
    struct kvs_view name = kube_json_get_str(from, "name");

    if (kube_json_get(labels, "kubernetes.io/hostname") == NULL &&
        kube_json_get(from, "nameless") == NULL) {
        set_text(doc, labels, "kubernetes.io/hostname", name);
    }
    set_text(doc, meta, "name", name);
    set(doc, meta, "labels", labels);
    take(doc, spec, "taints", from, "taints");
    take(doc, spec, "unschedulable", from, "cordoned");
    set_text(doc, amounts, "cpu", VIEW_LITERAL("4"));
    set_text(doc, amounts, "memory", VIEW_LITERAL("8Gi"));
    set_text(doc, amounts, "pods", VIEW_LITERAL("110"));
    set_amounts(doc, amounts, kube_json_get(from, "has"));
    set(doc, status, "allocatable", amounts);
    set(doc, status, "images", images_of(doc, kube_json_get(from, "images")));
    set(doc, node, "metadata", meta);
    set(doc, node, "spec", spec);
    set(doc, node, "status", status);
    return node;
}

static inline yyjson_mut_val *pod_meta_of(yyjson_mut_doc *doc, yyjson_mut_val *from)
{
    yyjson_mut_val *meta = obj(doc);
    struct kvs_view name = kube_json_get_str(from, "name");
    yyjson_mut_val *owner = kube_json_get(from, "owner");

    set_text(doc, meta, "name", name.len > 0 ? name : VIEW_LITERAL("pod"));
    set_text(doc, meta, "namespace", VIEW_LITERAL("default"));
    set_text(doc, meta, "uid", name.len > 0 ? name : VIEW_LITERAL("uid"));
    take(doc, meta, "namespace", from, "namespace");
    take(doc, meta, "labels", from, "labels");
    if (kube_json_get(from, "deleting") != NULL) {
        set_text(doc, meta, "deletionTimestamp", VIEW_LITERAL("2026-01-01T00:00:00Z"));
    }
    if (owner != NULL) {
        yyjson_mut_val *list = yyjson_mut_arr(doc);
        yyjson_mut_val *reference = kube_json_copy(doc, owner);

        set(doc, reference, "controller", yyjson_mut_true(doc));
        assert_true(yyjson_mut_arr_append(list, reference));
        set(doc, meta, "ownerReferences", list);
    }
    return meta;
}

/* needs, prefers: of nodes; near, apart, likes, dislikes: of pods. */
static inline yyjson_mut_val *affinity_of(yyjson_mut_doc *doc, yyjson_mut_val *from)
{
    static const char required[] = "requiredDuringSchedulingIgnoredDuringExecution";
    static const char preferred[] = "preferredDuringSchedulingIgnoredDuringExecution";
    yyjson_mut_val *affinity = obj(doc);
    yyjson_mut_val *nodes = obj(doc);
    yyjson_mut_val *near = obj(doc);
    yyjson_mut_val *apart = obj(doc);

    if (kube_json_get(from, "needs") != NULL) {
        yyjson_mut_val *terms = obj(doc);

        take(doc, terms, "nodeSelectorTerms", from, "needs");
        set(doc, nodes, required, terms);
    }
    take(doc, nodes, preferred, from, "prefers");
    take(doc, near, required, from, "near");
    take(doc, near, preferred, from, "likes");
    take(doc, apart, required, from, "apart");
    take(doc, apart, preferred, from, "dislikes");
    set(doc, affinity, "nodeAffinity", nodes);
    set(doc, affinity, "podAffinity", near);
    set(doc, affinity, "podAntiAffinity", apart);
    return affinity;
}

/* One container that asks for what `asks` says, unless the specification has its own. */
static inline yyjson_mut_val *pod_spec_of(yyjson_mut_doc *doc, yyjson_mut_val *from)
{
    yyjson_mut_val *spec = copy_or_obj(doc, kube_json_get(from, "spec"));
    yyjson_mut_val *containers = yyjson_mut_arr(doc);
    yyjson_mut_val *container = obj(doc);
    yyjson_mut_val *resources = obj(doc);
    yyjson_mut_val *requests = obj(doc);

    set_amounts(doc, requests, kube_json_get(from, "asks"));
    set(doc, resources, "requests", requests);
    set(doc, container, "resources", resources);
    set_text(doc, container, "image", VIEW_LITERAL("nginx"));
    take(doc, container, "image", from, "image");
    take(doc, container, "ports", from, "ports");
    assert_true(yyjson_mut_arr_append(containers, container));
    if (kube_json_get(spec, "containers") == NULL) {
        set(doc, spec, "containers", containers);
    }
    take(doc, spec, "nodeName", from, "at");
    take(doc, spec, "priority", from, "priority");
    take(doc, spec, "tolerations", from, "tolerations");
    take(doc, spec, "topologySpreadConstraints", from, "spread");
    take(doc, spec, "nodeSelector", from, "selector");
    if (kube_json_get(spec, "affinity") == NULL) {
        set(doc, spec, "affinity", affinity_of(doc, from));
    }
    return spec;
}

/* {name, namespace, labels, at, asks, priority, deleting, owner, started, nominated, spec, ...} */
static inline yyjson_mut_val *pod_of(yyjson_mut_doc *doc, yyjson_mut_val *from)
{
    yyjson_mut_val *pod = obj(doc);
    yyjson_mut_val *status = copy_or_obj(doc, kube_json_get(from, "status"));

    take(doc, status, "startTime", from, "started");
    take(doc, status, "nominatedNodeName", from, "nominated");
    set(doc, pod, "metadata", pod_meta_of(doc, from));
    set(doc, pod, "spec", pod_spec_of(doc, from));
    set(doc, pod, "status", status);
    return pod;
}

/* ---- into the scheduler ---- */

static inline void apply(struct sched *s, enum sched_kind kind, yyjson_mut_val *object)
{
    yyjson_mut_val *meta = kube_json_get(object, "metadata");
    struct kvs_view namespace = kube_json_get_str(meta, "namespace");
    struct kvs_view name = kube_json_get_str(meta, "name");
    struct buf key;

    buf_init(&key);
    if (namespace.len > 0) {
        buf_append_view(&key, namespace);
        buf_append_u8(&key, '/');
    }
    buf_append_view(&key, name);
    assert_int_equal(sched_apply(s, kind, buf_view(&key), object, 0), 0);
    buf_fini(&key);
}

static inline void apply_objects(struct sched *s, yyjson_mut_val *list)
{
    static const char *const kinds[SCHED_KIND_COUNT] = {
        [SCHED_NAMESPACE] = "Namespace",
        [SCHED_NODE] = "Node",
        [SCHED_SERVICE] = "Service",
        [SCHED_REPLICATION_CONTROLLER] = "ReplicationController",
        [SCHED_REPLICA_SET] = "ReplicaSet",
        [SCHED_STATEFUL_SET] = "StatefulSet",
        [SCHED_BUDGET] = "PodDisruptionBudget",
        [SCHED_CSI_DRIVER] = "CSIDriver",
        [SCHED_CSI_NODE] = "CSINode",
        [SCHED_CAPACITY] = "CSIStorageCapacity",
        [SCHED_ATTACHMENT] = "VolumeAttachment",
        [SCHED_STORAGE_CLASS] = "StorageClass",
        [SCHED_VOLUME] = "PersistentVolume",
        [SCHED_CLAIM] = "PersistentVolumeClaim",
        [SCHED_POD] = "Pod",
        [SCHED_DEVICE_CLASS] = "DeviceClass",
        [SCHED_DEVICE_SLICE] = "ResourceSlice",
        [SCHED_DEVICE_CLAIM] = "ResourceClaim",
    };
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *object;

    while ((object = yyjson_mut_arr_iter_next(&it)) != NULL) {
        int kind = 0;

        while (kind < SCHED_KIND_COUNT &&
               !view_equal_str(kube_json_get_str(object, "kind"), kinds[kind])) {
            kind++;
        }
        assert_true(kind < SCHED_KIND_COUNT);
        apply(s, (enum sched_kind)kind, object);
    }
}

static inline void
apply_short(struct sched *s, yyjson_mut_doc *doc, enum sched_kind kind, yyjson_mut_val *list)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *from;

    while ((from = yyjson_mut_arr_iter_next(&it)) != NULL) {
        apply(s, kind, kind == SCHED_NODE ? node_of(doc, from) : pod_of(doc, from));
    }
}

/* ---- files ---- */

static inline yyjson_mut_doc *cases_read(const char *path)
{
    struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    struct kvs_error error = {0};
    FILE *file = fopen(path, "r");
    yyjson_mut_val *root;
    struct buf text;
    size_t n = 1;

    if (file == NULL) {
        fail_msg("%s cannot be read", path);
    }
    buf_init(&text);
    while (n > 0) {
        uint8_t *to = buf_reserve(&text, 65536);

        assert_non_null(to);
        n = fread(to, 1, 65536, file);
        text.len += n;
    }
    (void)fclose(file);
    if (kube_yaml_read_into(doc, buf_view(&text), &limits, &root, NULL, &error) != 0) {
        fail_msg("%s: %s", path, error.msg);
    }
    buf_fini(&text);
    yyjson_mut_doc_set_root(doc, root);
    return doc;
}

#endif
