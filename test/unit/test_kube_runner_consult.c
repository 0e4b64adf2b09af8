/* Questions that controllers put to somebody else than the API: who is slow to answer holds up only
 * the controller that asked. */
#include "test_base.h"

#include <string.h>

#include "base/view.h"
#include "kube_world.h"

enum { ASKED_MAX = 8 };

/* Whoever is asked, in no hurry. */
struct oracle {
    struct kube_call *slow[ASKED_MAX]; /* questions of the controller with a limit */
    struct kube_call *quick[ASKED_MAX];
    size_t n_slow;
    size_t n_quick;
    bool is_closed;
};

static size_t n_answered;

static int consult(void *ctx, struct kube_call *c)
{
    struct oracle *o = ctx;
    bool is_slow = view_equal_str(c->path, "slow");

    assert_string_equal(c->method, "ASK");
    assert_true(view_equal_str(c->body, "{\"a\":1}"));
    assert_true(o->n_slow < ASKED_MAX && o->n_quick < ASKED_MAX);
    if (is_slow) {
        assert_int_equal(n_answered, o->n_slow); /* the last answer has been read */
        o->slow[o->n_slow++] = c;
    } else {
        o->quick[o->n_quick++] = c;
    }
    return 0;
}

static void answer(struct kube_call *c)
{
    c->code = 200;
    c->json = VIEW_LITERAL("{\"b\":2}");
    c->cb(c);
}

static void ask_once(struct control_sync *s, const char *subject)
{
    const struct control_answer *found = control_find_answer(s, subject);
    yyjson_mut_val *arguments = yyjson_mut_obj(s->edit.doc);

    assert_null(control_find_answer(s, "other"));
    if (found != NULL) {
        assert_true(view_equal_str(found->json, "{\"b\":2}"));
        n_answered++;
        return;
    }
    assert_true(yyjson_mut_obj_add_int(s->edit.doc, arguments, "a", 1));
    control_consult(s, subject, arguments);
}

static void slow_sync(struct control_sync *s, struct kvs_view key)
{
    (void)key;
    ask_once(s, "slow");
}

static void quick_sync(struct control_sync *s, struct kvs_view key)
{
    (void)key;
    ask_once(s, "quick");
}

static void closed(void *ctx)
{
    ((struct oracle *)ctx)->is_closed = true;
}

TEST(limit)
{
    static const struct control_watch watches[] = {{"configmaps", control_map_self}, {NULL, NULL}};
    static const struct controller slow = {
        .name = "slow", .watches = watches, .sync = slow_sync, .syncs_max = 1};
    static const struct controller quick = {
        .name = "quick", .watches = watches, .sync = quick_sync};
    static const struct controller *const controllers[] = {&slow, &quick, NULL};
    struct kube_world *w = world_new();
    struct oracle o = {.n_slow = 0};
    const struct control_options options = {.loop = w->loop,
                                            .client = &w->client,
                                            .clock = &w->clock,
                                            .consult = consult,
                                            .consult_ctx = &o};
    struct control *control;

    for (size_t i = 0; i < 3; i++) {
        char text[] =
            "{'apiVersion':'v1','kind':'ConfigMap','metadata':{'name':'c0','namespace':'a'}}";

        *strchr(text, '0') = (char)('0' + i);
        world_put(w, text);
    }
    assert_int_equal(control_open(&options, controllers, &control), 0);
    while (o.n_quick < 3) {
        (void)loop_turn(w->loop, true);
    }
    for (size_t i = 0; i < 3; i++) {
        while (o.n_slow <= i) {
            (void)loop_turn(w->loop, true);
        }
        assert_int_equal(o.n_slow, i + 1);
        answer(o.slow[i]);
    }
    while (n_answered < 3) {
        (void)loop_turn(w->loop, true);
    }
    for (size_t i = 0; i < 3; i++) {
        answer(o.quick[i]);
    }
    control_close(control, closed, &o);
    while (!o.is_closed) {
        (void)loop_turn(w->loop, true);
    }
    world_free(w);
}
