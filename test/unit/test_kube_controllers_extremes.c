/* Controllers beside valid objects with extreme values (extremes.h). They first work on a scene, so
 * that it has replica sets, pods and statuses. Then their writes are refused, and all objects are
 * varied. What they try to write must be readable. */
#include "test_base.h"

#include "extremes.h"
#include "json_doc.h"
#include "kube/control/controllers/selection.h"
#include "kube_world.h"

static const struct kube_client_ops *world_ops;

static int check_call(struct kube_client *client, struct kube_call *call)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    DOC(doc) = kube_json_new(kube_json_heap());
    yyjson_mut_val *body;

    if (call->body.len > 0 && kube_json_read_into(doc, call->body, &limits, &body, NULL) == 0 &&
        kube_json_get(body, "kind") != NULL) {
        extremes_assert_readable(body);
    }
    return world_ops->call(client, call);
}

static unsigned refuse_writes(void *ctx, const char *method, struct kvs_view path)
{
    (void)ctx;
    (void)path;
    return strcmp(method, "GET") == 0 ? 0 : 403;
}

static void put(struct kube_world *w, yyjson_mut_val *object)
{
    BUF(text);

    assert_int_equal(kube_json_write(&text, object), 0);
    buf_append_u8(&text, '\0');
    world_put(w, (const char *)text.data);
}

static void vary(void *ctx, const struct extreme_object *objects, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (objects[i].is_new) {
            put(ctx, objects[i].json);
        }
    }
    world_advance(ctx, 1000); /* the longest back-off of a key that has changed */
}

static void
copy_all(struct kube_world *w, const char *resource, struct kube_edit *e, yyjson_mut_val *to)
{
    const struct kube_cache *cache = kube_client_cache(&w->client, control_resource(resource));
    struct kube_keymap_at at = {0, 0};
    const struct kube_item *item;

    assert_true(cache->objects.count > 0);
    while ((item = kube_keymap_next(&cache->objects, &at, NULL)) != NULL) {
        edit_push(e, to, edit_json(e, kube_item_json(item)));
    }
}

/* Does a kubelet's part. */
static void start_pods(struct kube_world *w, struct kube_edit *e, yyjson_mut_val *status)
{
    yyjson_mut_val *pods = yyjson_mut_arr(e->doc);

    copy_all(w, "pods", e, pods);
    JSON_EACH(pod, pods) {
        edit_copy(e, pod, "status", status);
        put(w, pod);
    }
}

static void take_step(struct kube_world *w, struct kube_edit *e, yyjson_mut_val *step)
{
    yyjson_mut_val *patch = kube_json_get(step, "patch");
    BUF(text);

    JSON_EACH(object, kube_json_get(step, "put")) {
        yyjson_mut_val *metadata = kube_json_get(object, "metadata");

        edit_copy(e, metadata, "uid", kube_json_get(metadata, "name"));
        edit_time(e, metadata, "creationTimestamp", (int64_t)(w->now_ns / 1000000000));
        put(w, object);
    }
    if (kube_json_get(step, "pods") != NULL) {
        start_pods(w, e, kube_json_get(step, "pods"));
    }
    if (patch != NULL) {
        assert_int_equal(kube_json_write(&text, kube_json_get(step, "with")), 0);
        buf_append_u8(&text, '\0');
        world_call(w, "PATCH", yyjson_mut_get_str(patch), (const char *)text.data);
    }
    world_advance(w, 1000 * (uint64_t)kube_json_get_int(step, "wait", 1));
}

static size_t run_scene(yyjson_mut_doc *doc, yyjson_mut_val *scene)
{
    static struct selection selection;
    const char *names = yyjson_mut_get_str(kube_json_get(scene, "controllers"));
    struct kube_world *w = world_new();
    struct kube_client_ops checking = *w->client.ops;
    yyjson_mut_val *objects = yyjson_mut_arr(doc);
    struct kube_edit e = {.doc = doc};
    struct kvs_error error;
    size_t n;

    if (selection_make(&selection, names, controllers_config_default(), &error) != 0) {
        fail_msg("%s", error.msg);
    }
    world_control(w, selection.controllers);
    JSON_EACH(step, kube_json_get(scene, "steps")) {
        take_step(w, &e, step);
    }
    JSON_EACH(resource, kube_json_get(scene, "vary")) {
        copy_all(w, yyjson_mut_get_str(resource), &e, objects);
    }
    assert_false(e.failed);
    world_ops = w->client.ops;
    checking.call = check_call;
    w->client.ops = &checking;
    w->refuse = refuse_writes;
    n = extremes_run(doc, objects, vary, w);
    print_message("%s: %zu variations\n", names, n);
    world_free(w);
    return n;
}

TEST(no_controller_overflows)
{
    DOC(doc) = extremes_read("controllers");
    size_t n = 0;

    JSON_EACH(scene, kube_json_get(yyjson_mut_doc_get_root(doc), "scenes")) {
        n += run_scene(doc, scene);
    }
    assert_true(n > 1500);
}
