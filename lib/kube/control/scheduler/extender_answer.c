/* Responses of extenders. Each is validated completely before it takes effect, because an invalid
 * response from an ignorable extender is ignored. With KVS_E_INVALID, the reason is in the
 * question's `failure`. */
#include <string.h>
#include <strings.h>

#include "base/must.h"
#include "base/view.h"
#include "kube/object/meta/object_meta.h"
#include "kube/control/scheduler/extender.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/preempt.h"
#include "kube/control/scheduler/scheduler_int.h"

/* Scores should be 0 to 10, but Kubernetes accepts any. This limit prevents overflow of the
 * sums. */
enum { SCORE_MAX = 1000000000 };

/* Go matches names without regard to case, and extenders rely on that. NULL if it is null. */
static yyjson_mut_val *member(yyjson_mut_val *object, const char *name)
{
    JSON_EACH_KEY(key, object) {
        if (strcasecmp(yyjson_mut_get_str(key), name) == 0 &&
            kube_json_is_set(yyjson_mut_obj_iter_get_val(key))) {
            return yyjson_mut_obj_iter_get_val(key);
        }
    }
    return NULL;
}

static int malformed(const struct sched_extender *e, struct buf *why)
{
    buf_printf(why, "extender \"%s\" sent a malformed answer", e->url);
    return KVS_E_INVALID;
}

/* Checks the member Error of filter and bind responses. */
static int error_check(const struct sched_extender *e, yyjson_mut_val *answer, struct buf *why)
{
    yyjson_mut_val *error = member(answer, "Error");

    if ((!yyjson_mut_is_obj(answer) && !yyjson_mut_is_null(answer)) ||
        (error != NULL && !yyjson_mut_is_str(error))) {
        return malformed(e, why);
    }
    buf_append_view(why, kube_json_str(error));
    return kube_json_str(error).len > 0 ? KVS_E_INVALID : 0;
}

/* --- filter and prioritize -------------------------------------------------------------------- */

/* Maps a node's slot to its index in the cycle + 1, or 0 if it was not in the request. */
static uint32_t *places_new(const struct sched_cycle *c)
{
    uint32_t *places = kvs_calloc(c->sched->slots_max, sizeof *places);

    for (size_t i = 0; i < c->n_nodes; i++) {
        places[c->nodes[i]->slot] = (uint32_t)i + 1;
    }
    return places;
}

static uint32_t place_of(const struct sched *s, const uint32_t *places, struct kvs_view name)
{
    const struct sched_node *n = kube_keymap_get(&s->nodes, name);

    return n == NULL ? 0 : places[n->slot];
}

enum fate { DROPPED, KEPT, COUNTED };

static int
kept_read(struct sched *s, yyjson_mut_val *answer, const uint32_t *places, uint8_t *fates)
{
    struct sched_question *q = &s->question;
    yyjson_mut_val *names = q->extender->knows_nodes ? member(answer, "NodeNames") : NULL;
    yyjson_mut_val *list = names != NULL ? names : member(member(answer, "Nodes"), "items");

    if (list != NULL && !yyjson_mut_is_arr(list)) {
        return malformed(q->extender, &q->failure);
    }
    JSON_EACH(node, list) {
        struct kvs_view name = names != NULL ? kube_json_str(node) : kube_meta_name(node);
        uint32_t place = place_of(s, places, name);

        if (place == 0) {
            buf_printf(&q->failure,
                       "extender \"%s\" claims a filtered node \"%.*s\" which is not found in the "
                       "input node list",
                       q->extender->url, PRINT_VIEW(name));
            return KVS_E_INVALID;
        }
        fates[place - 1] = KEPT;
    }
    return 0;
}

static void reasons_count(
    struct sched *s, yyjson_mut_val *map, bool resolvable, const uint32_t *places, uint8_t *fates)
{
    JSON_EACH_KEY(key, map) {
        const char *text = yyjson_mut_get_str(yyjson_mut_obj_iter_get_val(key));
        uint32_t place = place_of(s, places, kube_json_str(key));
        sched_verdict verdict;

        if (place == 0 || fates[place - 1] != DROPPED || text == NULL) {
            continue;
        }
        must(sched_verdict_get(s, SCHED_PLUGIN_EXTENDER, resolvable,
                               view_make(text, strlen(text) + 1), &verdict));
        fates[place - 1] = COUNTED;
        s->verdicts[verdict].count++;
        s->question.cycle.n_extender_refused += resolvable;
    }
}

static int filter_read(struct sched *s, yyjson_mut_val *answer, const uint32_t *places)
{
    struct sched_cycle *c = &s->question.cycle;
    uint8_t *fates = kvs_calloc(c->n_nodes, 1);
    int err = error_check(s->question.extender, answer, &s->question.failure);
    size_t n = 0;

    err = err != 0 ? err : kept_read(s, answer, places, fates);
    if (err == 0) {
        reasons_count(s, member(answer, "FailedAndUnresolvableNodes"), false, places, fates);
        reasons_count(s, member(answer, "FailedNodes"), true, places, fates);
    }
    for (size_t i = 0; err == 0 && i < c->n_nodes; i++) {
        if (fates[i] == KEPT) {
            c->nodes[n++] = c->nodes[i];
        }
    }
    c->n_nodes = err == 0 ? n : c->n_nodes;
    kvs_free(fates);
    return err;
}

static void scores_read(struct sched *s, yyjson_mut_val *answer, uint32_t *places)
{
    JSON_EACH(entry, answer) {
        uint32_t place = place_of(s, places, kube_json_str(member(entry, "Host")));
        int64_t score = yyjson_mut_get_sint(member(entry, "Score"));

        if (place > 0 && score >= -SCORE_MAX && score <= SCORE_MAX) {
            s->totals[place - 1] += score * 10 * s->question.extender->weight;
            places[s->question.cycle.nodes[place - 1]->slot] = 0; /* count a node once */
        }
    }
}

/* --- preempt ---------------------------------------------------------------------------------- */

static struct sched_pod *pod_on(const struct sched_node *n, struct kvs_view uid)
{
    LIST_FOREACH(it, &n->pods)
    {
        struct sched_pod *pod = list_entry(it, struct sched_pod, on_node);

        if (view_equal(pod->uid, uid)) {
            return pod;
        }
    }
    return NULL;
}

static int
victims_read(struct sched *s, struct sched_node *n, yyjson_mut_val *list, struct pointers *victims)
{
    JSON_EACH(entry, list) {
        struct kvs_view uid = kube_json_str(member(entry, "UID"));
        struct sched_pod *pod = pod_on(n, uid);

        if (pod == NULL) {
            buf_printf(&s->question.failure,
                       "extender: %s claims to preempt pod (UID: &{%.*s}) on node: %.*s, but the "
                       "pod is not found on that node",
                       s->question.extender->url, PRINT_VIEW(uid), PRINT_VIEW(n->name));
            return KVS_E_INVALID;
        }
        pointers_remove(victims, pod); /* it may be listed twice */
        must(pointers_add(victims, pod));
    }
    return 0;
}

static int candidate_read(struct sched *s, yyjson_mut_val *key, struct pointers *candidates)
{
    struct sched_question *q = &s->question;
    struct sched_node *n = kube_keymap_get(&s->nodes, kube_json_str(key));
    yyjson_mut_val *from = yyjson_mut_obj_iter_get_val(key);
    struct pointers victims = {0};
    int err;

    if (n == NULL || !n->exists) {
        buf_printf(&q->failure, "nodeinfo not found for node name \"%s\"", yyjson_mut_get_str(key));
        return KVS_E_INVALID;
    }
    err = victims_read(s, n, member(from, "Pods"), &victims);
    if (err == 0 && victims.count > 0) {
        must(sched_candidate_add(candidates, n, &victims,
                                 yyjson_mut_get_sint(member(from, "NumPDBViolations"))));
    } else if (err == 0 && !q->extender->ignorable) {
        buf_printf(&q->failure, "expected at least one victim pod on node \"%.*s\"",
                   PRINT_VIEW(n->name));
        err = KVS_E_INVALID;
    }
    pointers_fini(&victims);
    return err;
}

static int candidates_read(struct sched *s, yyjson_mut_val *answer)
{
    yyjson_mut_val *map = member(answer, "NodeNameToMetaVictims");
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(map);
    struct pointers candidates = {0};
    yyjson_mut_val *key;
    int err = 0;

    if (!yyjson_mut_is_obj(answer) || (map != NULL && !yyjson_mut_is_obj(map))) {
        return malformed(s->question.extender, &s->question.failure);
    }
    while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        err = candidate_read(s, key, &candidates);
    }
    if (err != 0) {
        sched_candidates_fini(&candidates);
        return err;
    }
    sched_candidates_fini(&s->candidates);
    s->candidates = candidates;
    return 0;
}

/* --- entry points ----------------------------------------------------------------------------- */

static int answer_parse(const struct sched_extender *e,
                        struct kvs_view body,
                        yyjson_mut_doc **ret_doc,
                        struct buf *why)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    int err = kube_json_read(body, &limits, kube_json_heap(), ret_doc, NULL);

    return err == 0 ? 0 : malformed(e, why);
}

static int answer_read(struct sched *s, yyjson_mut_val *answer)
{
    uint32_t *places;
    int err = 0;

    if (s->question.verb == SCHED_VERB_PREEMPT) {
        return candidates_read(s, answer);
    }
    places = places_new(&s->question.cycle);
    if (s->question.verb == SCHED_VERB_FILTER) {
        err = filter_read(s, answer, places);
    } else {
        scores_read(s, answer, places);
    }
    kvs_free(places);
    return err;
}

void sched_answer(struct sched *s, struct kvs_view body, struct kvs_view failure)
{
    struct sched_question *q = &s->question;
    yyjson_mut_doc *doc = NULL;

    kvs_assert(q->state == SCHED_ASKED);
    q->state = SCHED_ANSWERED;
    buf_append_view(&q->failure, failure);
    if (failure.len == 0 && answer_parse(q->extender, body, &doc, &q->failure) == 0) {
        (void)answer_read(s, yyjson_mut_doc_get_root(doc)); /* an error is in q->failure */
    }
    yyjson_mut_doc_free(doc);
    if (q->extender->ignorable || q->verb == SCHED_VERB_PRIORITIZE) {
        buf_clear(&q->failure);
    }
}

void sched_binding_check(const struct sched_extender *e, struct kvs_view body, struct buf *why)
{
    yyjson_mut_doc *doc = NULL;

    if (answer_parse(e, body, &doc, why) == 0) {
        (void)error_check(e, yyjson_mut_doc_get_root(doc), why);
    }
    yyjson_mut_doc_free(doc);
}
