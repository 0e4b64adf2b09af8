/* A controller beside another writer that undoes its updates. */
#include "test_base.h"

#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube_world.h"

static void
queue_all(struct control_map *m, const struct kube_item *old, const struct kube_item *now)
{
    (void)old;
    (void)now;
    control_map_key(m, view_str("all"));
}

/* Copies `wanted` to `actual`, with the time. One key stands for all config maps. */
static void copier_sync(struct control_sync *s, struct kvs_view key)
{
    struct kube_item **items;
    size_t n = control_find(s, "configmaps", &(struct control_filter){0}, &items);
    char now[24];

    (void)key;
    (void)snprintf(now, sizeof now, "%llu", (unsigned long long)s->now_ns);
    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *object = control_read(s, items[i]);
        yyjson_mut_val *data = kube_json_get(object, "data");

        if (!view_equal(kube_json_get_str(data, "wanted"), kube_json_get_str(data, "actual"))) {
            edit_text(&s->edit, data, "actual", kube_json_get_str(data, "wanted"));
            edit_text(&s->edit, data, "lastUpdateTime", view_str(now));
            (void)control_update(s, "configmaps", NULL, object);
        }
    }
}

static struct kube_world *start(void)
{
    static const struct control_watch watches[] = {{"configmaps", queue_all}, {NULL, NULL}};
    static const struct controller copier = {
        .name = "copier", .watches = watches, .sync = copier_sync};
    static const struct controller *const all[] = {&copier, NULL};
    struct kube_world *w = world_new();

    world_control(w, all);
    return w;
}

static bool is_copied(struct kube_world *w, const char *name)
{
    struct kvs_view json;
    char key[20];

    (void)snprintf(key, sizeof key, "a/%s", name);
    json = kube_item_json(world_item(w, "configmaps", key));
    return memmem(json.data, json.len, "actual", strlen("actual")) != NULL;
}

/* Writes the object without `actual`. True if the controller adds that at once. */
static bool is_answered(struct kube_world *w, const char *name, unsigned wanted)
{
    char json[200];

    (void)snprintf(
        json, sizeof json,
        "{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'%s','namespace':'a','uid':'%s'},"
        "'data':{'wanted':'%u'}}",
        name, name, wanted);
    world_put(w, json);
    world_settle(w);
    return is_copied(w, name);
}

TEST(backs_off_and_says_so)
{
    static const unsigned pauses_s[] = {1, 2, 4, 8, 16, 32, 64, 64};
    struct kube_world *w = start();

    for (unsigned i = 0; i < 7; i++) {
        assert_int_equal(world_count(w, "events"), 0);
        assert_true(is_answered(w, "fought", 1));
    }
    for (unsigned i = 0; i < ARRAY_LEN(pauses_s); i++) {
        assert_false(is_answered(w, "fought", 1));
        assert_true(is_answered(w, "other", i));
        world_advance(w, pauses_s[i] * UINT64_C(1000) - 10);
        assert_false(is_copied(w, "fought"));
        world_advance(w, 12);
        assert_true(is_copied(w, "fought"));
    }
    assert_int_equal(world_count(w, "events"), 1);
    world_advance(w, 70000);
    assert_true(is_answered(w, "fought", 1));
    assert_true(is_answered(w, "fought", 1));
    world_free(w);
}

TEST(quick_changes_and_rare_repairs_are_no_contest)
{
    struct kube_world *w = start();
    BUF(page);

    for (unsigned i = 0; i < 20; i++) {
        assert_true(is_answered(w, "flapping", i % 2));
    }
    for (unsigned i = 0; i < 20; i++) {
        assert_true(is_answered(w, "repaired", 1));
        world_advance(w, 6000);
    }
    assert_int_equal(world_count(w, "events"), 0);
    control_metrics(w->control, &page);
    buf_append_u8(&page, 0);
    /* Each of the 40 changes and each update leads to a sync. */
    assert_non_null(strstr((char *)page.data, "\nworkqueue_adds_total{name=\"copier\"} 80\n"));
    assert_non_null(strstr((char *)page.data, "_duration_seconds_count{name=\"copier\"} 80\n"));
    world_free(w);
}
