/* The steps of a story. A request may lose against the cluster (403, 404, 409, 429). One that is
 * invalid is a mistake in the story, unless it is marked with "try". */
#include <fnmatch.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/view.h"
#include "checks/checks.h"
#include "cluster.h"
#include "faults.h"
#include "kube/object/text/timestamp.h"
#include "story.h"
#include "stuck.h"
#include "user.h"

enum { NAMES_MAX = 64, ALLOW_MS = 40000, POLL_MS = 250 };

struct step {
    const char *namespace;
    bool may_be_invalid;
    bool is_for_all;
    const struct kube_resource *resource;
};

static bool has_given_up; /* the last wait for a condition */

/* "@(now SECONDS)" or "@(RESOURCE NAME)": a time, or the uid that an object has now. */
static void append_reference(const struct step *s, char *inside, struct buf *to)
{
    const char *what = story_word(&inside);
    char text[KUBE_TIME_TEXT_MAX];

    if (same(what, "now")) {
        int64_t seconds = (int64_t)(sim_wall_ms() / 1000) + strtol(inside, NULL, 10);

        buf_append(to, text, kube_time_print((struct kube_time){seconds, 0}, text));
    } else {
        const struct object *o = objects_find(user_resource(what)->id, s->namespace, inside);

        buf_append_str(to, o != NULL ? o->uid : "gone");
    }
}

static void
step_request(const struct step *s, const char *method, const char *name, const char *yaml)
{
    BUF(filled);
    BUF(json);
    struct kvs_view answer;
    const char *mark;
    unsigned code;

    for (; (mark = strstr(yaml, "@(")) != NULL; yaml = strchr(mark, ')') + 1) {
        char *inside = kvs_strndup(mark + 2, strcspn(mark + 2, ")"));

        buf_append_view(&filled, view_between(yaml, mark));
        append_reference(s, inside, &filled);
        kvs_free(inside);
    }
    buf_append(&filled, yaml, strlen(yaml) + 1);
    if (filled.len > 1) {
        user_json((const char *)filled.data, name[0] == '\0' ? s->resource : NULL, &json);
    }
    code = user_call(
        method, sim_text("%s?fieldValidation=Strict", user_path(s->resource, s->namespace, name)),
        buf_view(&json), &answer);
    if ((code == 400 || code == 405 || code == 415 || code == 422) && !s->may_be_invalid) {
        sim_fail("story", "%.*s: %s", PRINT_VIEW(answer), filled.data);
    }
}

/* `text` is "PATTERN[/SUBRESOURCE] BODY". For a drain, the pattern is the node. */
static void step_on_objects(const struct step *s, const char *verb, char *text)
{
    const char *target = story_word(&text);
    const char *sub = strchrnul(target, '/');
    const char *pattern = sim_text("%.*s", (int)(sub - target), target);
    char *names[NAMES_MAX];
    size_t chosen;
    size_t n = 0;

    EACH_OBJECT(o, s->resource->id) {
        if (n < NAMES_MAX && (o->namespace[0] == '\0' || same(o->namespace, s->namespace)) &&
            fnmatch(pattern, same(verb, "drain") ? object_text(o, "/spec/nodeName") : o->name, 0) ==
                0) {
            names[n++] = kvs_strdup(o->name);
        }
    }
    chosen = n > 0 ? rng_below(sim_rng(), n) : 0;
    for (size_t i = 0; i < n; i++) {
        if (same(verb, "drain")) {
            step_request(s, "POST", sim_text("%s/eviction", names[i]),
                         sim_text("{apiVersion: policy/v1, kind: Eviction, metadata: {name: %s}}",
                                  names[i]));
        } else if (s->is_for_all || i == chosen) {
            step_request(s, same(verb, "patch") ? "PATCH" : "DELETE",
                         sim_text("%s%s", names[i], sub), text);
        }
        kvs_free(names[i]);
    }
}

static void step_wait_for(const char *condition, bool is_required)
{
    uint64_t end_ms = sim_now_ms() + (is_required ? SETTLE_MS : ALLOW_MS);

    while (!condition_holds(condition) && sim_now_ms() < end_ms) {
        sim_run_for(POLL_MS);
    }
    has_given_up = !condition_holds(condition);
    if (is_required && has_given_up) {
        sim_fail("progress", "this never came true: %s", condition);
    }
}

static void step_do(struct step *s, char *text)
{
    const char *verb = story_word(&text);

    if (same(verb, "try") || same(verb, "all") || same(verb, "in")) {
        s->may_be_invalid = s->may_be_invalid || same(verb, "try");
        s->is_for_all = s->is_for_all || same(verb, "all");
        s->namespace = same(verb, "in") ? story_word(&text) : s->namespace;
        step_do(s, text);
    } else if (same(verb, "create")) {
        s->resource = user_resource(story_word(&text));
        step_request(s, "POST", "", text);
    } else if (same(verb, "patch") || same(verb, "delete") || same(verb, "drain")) {
        s->resource = user_resource(same(verb, "drain") ? "pods" : story_word(&text));
        step_on_objects(s, verb, text);
    } else if (same(verb, "wait")) {
        sim_run_for(1000 * strtoull(text, NULL, 10));
    } else if (same(verb, "await") || same(verb, "allow")) {
        step_wait_for(text, same(verb, "await"));
    } else if (same(verb, "lag") || same(verb, "lose")) {
        const char *program = story_word(&text);

        s->resource = user_resource(story_word(&text));
        faults_aim(program, s->resource->id, same(verb, "lose"), 1000 * strtoull(text, NULL, 10));
    } else if (same(verb, "refuse")) {
        stuck_begin(text, STUCK_REFUSED);
    } else if (same(verb, "keep")) {
        if (!has_given_up) {
            safety_keep(text);
        }
    } else if (verb[0] != '\0') {
        sim_fail("story", "there is no step \"%s\"", verb);
    }
}

void story_do(char *steps)
{
    char *rest = NULL;

    for (char *text = strtok_r(steps, ";", &rest); text != NULL;
         text = strtok_r(NULL, ";", &rest)) {
        sim_trace("step: %s", text);
        step_do(&(struct step){.namespace = CLUSTER_NAMESPACE}, text);
    }
}
