/* Parts separated by NUL: the profiles, the extenders, and then what the extenders answer. Whatever
 * configuration is accepted schedules a few pods, and the scheduler's sums stay right. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/control/scheduler/scheduler.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define NODE(name)                                                                                 \
    "{\"metadata\":{\"name\":\"" name "\",\"labels\":{\"zone\":\"" name "\"}},\"status\":{"        \
    "\"allocatable\":{\"cpu\":\"2\",\"memory\":\"1Gi\",\"pods\":\"9\",\"a.b/c\":\"4\"}}}"
#define POD(name, spec)                                                                            \
    "{\"metadata\":{\"name\":\"" name "\",\"namespace\":\"n\",\"uid\":\"" name "\",\"labels\":{"   \
    "\"app\":\"x\"}},\"spec\":{" spec ",\"containers\":[{\"resources\":{\"requests\":{\"cpu\":"    \
    "\"1\",\"a.b/c\":\"1\"}}}]}}"

static const struct {
    enum sched_kind kind;
    const char *key;
    const char *json;
} objects[] = {
    {SCHED_NODE, "a", NODE("a")},
    {SCHED_NODE, "b", NODE("b")},
    {SCHED_SERVICE, "n/s", "{\"spec\":{\"selector\":{\"app\":\"x\"}}}"},
    {SCHED_POD, "n/p", POD("p", "\"nodeName\":\"a\"")},
    {SCHED_POD, "n/q", POD("q", "\"nodeName\":\"b\"")},
    {SCHED_POD, "n/r", POD("r", "\"priority\":3")},
    {SCHED_POD, "n/s", POD("s", "\"priority\":2")},
    {SCHED_POD, "n/t", POD("t", "\"priority\":1")},
};

static struct kvs_view part_next(struct kvs_view *rest)
{
    const uint8_t *at = rest->data;
    const uint8_t *end = rest->len > 0 ? memchr(at, '\0', rest->len) : NULL;
    struct kvs_view part = view_make(at, end != NULL ? (size_t)(end - at) : rest->len);

    *rest = end != NULL ? view_make(end + 1, rest->len - part.len - 1) : view_make("", 0);
    return part;
}

static struct kvs_view no_object(void *ctx, enum sched_kind kind, struct kvs_view key)
{
    (void)ctx;
    (void)kind;
    (void)key;
    return view_make("", 0);
}

static void run(struct sched *s, struct kvs_view answers)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct sched_decision d;
    bool decided = true;
    yyjson_mut_doc *doc;
    struct buf text;

    for (size_t i = 0; i < ARRAY_LEN(objects); i++) {
        kvs_assert(
            kube_json_read(view_str(objects[i].json), &limits, kube_json_heap(), &doc, NULL) == 0);
        kvs_assert(sched_apply(s, objects[i].kind, view_str(objects[i].key),
                               yyjson_mut_doc_get_root(doc), 0) == 0);
        yyjson_mut_doc_free(doc);
    }
    while (decided) {
        kvs_assert(sched_next(s, 0, &d, &decided) == 0);
        buf_init(&text);
        if (decided && d.outcome == SCHED_ASK) {
            sched_question_write(s, no_object, NULL, &text);
            kvs_assert(kube_json_read(buf_view(&text), &limits, kube_json_heap(), &doc, NULL) == 0);
            yyjson_mut_doc_free(doc);
            sched_answer(s, part_next(&answers), view_make("", 0));
        } else if (decided && d.outcome == SCHED_BIND && d.extender != NULL) {
            sched_binding_check(d.extender, part_next(&answers), &text);
        }
        buf_fini(&text);
    }
    sched_check(s);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view rest = view_make(data, size);
    struct kvs_view profiles = part_next(&rest);
    struct kvs_view extenders = part_next(&rest);
    struct sched_config *config;
    struct sched *s;

    if (sched_config_read(profiles, extenders, NULL, &config, NULL) == 0) {
        kvs_assert(sched_new(&(struct sched_options){.seed = 1, .config = config}, &s) == 0);
        run(s, rest);
        sched_free(s);
        sched_config_free(config);
    }
    return 0;
}
