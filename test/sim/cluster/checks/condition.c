/* "COUNT RESOURCE PATTERN TEST...". COUNT is exact, or ends with + (at least) or - (at most). A
 * test is "active", "new" (created in the last minute), a condition's type, or POINTER=PATTERN. */
#include <fnmatch.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "checks.h"
#include "kube/object/text/timestamp.h"
#include "story.h"
#include "user.h"

static bool is_new(const struct object *o)
{
    struct kube_time created;

    kvs_assert(kube_time_parse(view_str(object_text(o, "/metadata/creationTimestamp")), &created,
                               NULL) == 0);
    return created.seconds + 60 >= (int64_t)(sim_wall_ms() / 1000);
}

static const char *text_at(const struct object *o, const char *path)
{
    yyjson_val *value = object_get(o, path);

    if (yyjson_is_int(value)) {
        return sim_text("%d", yyjson_get_int(value));
    }
    return yyjson_is_obj(value) ? "object" : object_text(o, path);
}

static bool passes(const struct object *o, const char *test)
{
    const char *equals = strchr(test, '=');
    const char *path;

    if (equals == NULL) {
        return same(test, "active") ? object_pod_is_active(o)
               : same(test, "new")  ? is_new(o)
                                    : object_has(o, test);
    }
    path = sim_text("%.*s", (int)(equals - test), test);
    return fnmatch(equals + 1, text_at(o, path), 0) == 0;
}

bool condition_holds(const char *condition)
{
    char *copy = kvs_strdup(condition);
    char *rest = copy;
    char *bound;
    long wanted = strtol(story_word(&rest), &bound, 10);
    enum kube_resource_id id = user_resource(story_word(&rest))->id;
    const char *pattern = story_word(&rest);
    const char *tests[8];
    size_t n_tests = 0;
    long count = 0;
    bool holds;

    while (*rest != '\0') {
        kvs_assert(n_tests < ARRAY_LEN(tests));
        tests[n_tests++] = story_word(&rest);
    }
    EACH_OBJECT(o, id) {
        bool matches = fnmatch(pattern, o->name, 0) == 0;

        for (size_t i = 0; matches && i < n_tests; i++) {
            matches = passes(o, tests[i]);
        }
        count += matches;
    }
    holds = *bound == '+' ? count >= wanted : *bound == '-' ? count <= wanted : count == wanted;
    kvs_free(copy);
    return holds;
}
