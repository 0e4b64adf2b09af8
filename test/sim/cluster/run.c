#include "run.h"

#include "api.h"
#include "base/alloc.h"
#include "checks/checks.h"
#include "cluster.h"
#include "faults.h"
#include "store.h"
#include "stuck.h"

static struct buf clean_up; /* steps that delete what the story made outside its namespace */

/* From no pause, which races with the controllers, to one in which they finish. */
static void run_pause(void)
{
    static const uint64_t longest_ms[] = {20, 200, 2000, 8000, 25000};

    sim_run_for(rng_below(sim_rng(), longest_ms[rng_below(sim_rng(), ARRAY_LEN(longest_ms))]));
}

static void run_stick(const struct story *story)
{
    static const enum stuck_fate fates[] = {STUCK_REFUSED, STUCK_REFUSED, STUCK_SLOW, STUCK_HANGS};
    char *rule = story_any(story, STORY_STUCK);

    if (rule != NULL) {
        stuck_begin(rule, fates[rng_below(sim_rng(), ARRAY_LEN(fates))]);
    }
    kvs_free(rule);
}

static void run_actions(const struct story *story)
{
    uint64_t n = rng_between(sim_rng(), 2, 6);
    uint64_t stuck_at = rng_below(sim_rng(), 5); /* 0 or 1: before or after the first objects */

    for (uint64_t i = 0; i <= n; i++) {
        if (i == stuck_at && i < 2) {
            run_stick(story);
        }
        faults_strike();
        if (i == 0) {
            story_play(story, STORY_FIRST);
        } else {
            char *steps = story_any(story, STORY_ACTION);

            story_do(steps);
            kvs_free(steps);
        }
        run_pause();
    }
}

/* Objects that a controller has made must go without help. */
static void run_note_creation(const struct object *old, const struct object *now)
{
    if (old == NULL && api_writer() != NULL && same(api_writer()->user, "user") &&
        now->id != KUBE_RES_OTHER && !same(now->namespace, CLUSTER_NAMESPACE) &&
        object_get(now, "/spec/claimRef/uid") == NULL) {
        buf_printf(&clean_up, "in %s delete %s %s;",
                   now->namespace[0] != '\0' ? now->namespace : "-",
                   kube_resource_of(now->id)->plural, now->name);
    }
}

static void run_clean_up(uint64_t boot_revision)
{
    safety_forget_kept();
    stuck_end();
    buf_append_str(&clean_up, "delete namespaces " CLUSTER_NAMESPACE);
    story_do(kvs_strndup((const char *)clean_up.data, clean_up.len));
    settled_expect_empty(boot_revision);
    settled_await();
}

void run_story(const struct story *story)
{
    uint64_t boot_revision = store_revision();

    sim_trace("story: %s", story->name);
    objects_on_change(run_note_creation);
    safety_start();
    faults_choose();
    story_play(story, STORY_LET);
    run_actions(story);
    faults_end();
    story_play(story, STORY_LAST);
    story_play(story, STORY_EXPECT);
    settled_await();
    run_clean_up(boot_revision);
}
