/* Arbitrary objects told to the scheduler: parts separated by NUL, each a letter for its kind and
 * JSON; "-" in front of the letter takes the object away. Whatever the objects say, its sums are
 * right, and every pod is decided about or waits. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/object/json/json.h"
#include "kube/object/meta/object_meta.h"
#include "kube/control/scheduler/scheduler.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { FUZZ_DECISIONS_MAX = 64 };

static void fuzz_apply(struct sched *s, enum sched_kind kind, yyjson_mut_val *object, bool gone)
{
    struct kvs_view namespace = kube_meta_namespace(object);
    struct kvs_view name = kube_meta_name(object);
    struct buf key;

    buf_init(&key);
    if (namespace.len > 0) {
        buf_append_view(&key, namespace);
        buf_append_u8(&key, '/');
    }
    buf_append_view(&key, name.len > 0 ? name : view_str("x"));
    kvs_assert(sched_apply(s, kind, buf_view(&key), gone ? NULL : object, 0) == 0);
    buf_fini(&key);
}

static void fuzz_part(struct sched *s, struct kvs_view part)
{
    struct kube_json_limits limits = kube_json_limits_default();
    const char *text = part.data;
    bool gone = part.len > 0 && text[0] == '-';
    yyjson_mut_doc *doc;

    if (part.len < 2U + gone) {
        return;
    }
    if (kube_json_read(view_make(text + gone + 1, part.len - gone - 1), &limits, kube_json_heap(),
                       &doc, NULL) != 0) {
        return;
    }
    fuzz_apply(s, (enum sched_kind)((uint8_t)text[gone] % SCHED_KIND_COUNT),
               yyjson_mut_doc_get_root(doc), gone);
    yyjson_mut_doc_free(doc);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct sched_options options = {.seed = 1};
    struct sched_decision d;
    struct sched *s;
    bool decided = true;

    kvs_assert(sched_new(&options, &s) == 0);
    while (size > 0) {
        const uint8_t *end = memchr(data, '\0', size);
        size_t len = end != NULL ? (size_t)(end - data) : size;

        fuzz_part(s, view_make(data, len));
        data += len + (end != NULL);
        size -= len + (end != NULL);
    }
    for (int i = 0; decided && i < FUZZ_DECISIONS_MAX; i++) {
        kvs_assert(sched_next(s, 0, &d, &decided) == 0);
    }
    sched_check(s);
    sched_free(s);
    return 0;
}
