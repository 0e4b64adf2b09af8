/* Selects the extenders for a pod and writes the request bodies. */
#include "base/view.h"
#include "kube/control/scheduler/extender.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/preempt.h"
#include "kube/control/scheduler/scheduler_int.h"

static bool names_managed(const struct sched_extender *e, yyjson_mut_val *amounts)
{
    JSON_EACH_KEY(key, amounts) {
        if (sched_texts_have(&e->managed, kube_json_str(key))) {
            return true;
        }
    }
    return false;
}

static bool uses_managed(const struct sched_extender *e, yyjson_mut_val *containers)
{
    JSON_EACH(container, containers) {
        yyjson_mut_val *resources = kube_json_get(container, "resources");

        if (names_managed(e, kube_json_get(resources, "requests")) ||
            names_managed(e, kube_json_get(resources, "limits"))) {
            return true;
        }
    }
    return false;
}

uint32_t sched_extenders_of(const struct sched_config *config, yyjson_mut_val *spec)
{
    uint32_t bits = 0;

    for (size_t i = 0; i < config->n_extenders; i++) {
        const struct sched_extender *e = &config->extenders[i];

        if (e->managed.n == 0 || uses_managed(e, kube_json_get(spec, "containers")) ||
            uses_managed(e, kube_json_get(spec, "initContainers"))) {
            bits |= 1U << i;
        }
    }
    return bits;
}

const struct sched_extender *sched_extender_next(const struct sched_config *config,
                                                 uint32_t bits,
                                                 enum sched_verb verb,
                                                 size_t *next)
{
    while (*next < config->n_extenders) {
        size_t i = (*next)++;

        if ((bits & 1U << i) != 0 && *config->extenders[i].verbs[verb] != '\0') {
            return &config->extenders[i];
        }
    }
    return NULL;
}

/* --- bodies ----------------------------------------------------------------------------------- */

struct writer {
    const struct sched_question *question;
    sched_object_fn *object;
    void *ctx;
    struct buf *to;
};

/* Writes only the name of an object that has been deleted meanwhile. */
static void object_write(const struct writer *w,
                         enum sched_kind kind,
                         struct kvs_view key,
                         struct kvs_view name)
{
    struct kvs_view json = w->object(w->ctx, kind, key);

    if (json.len > 0) {
        buf_append_view(w->to, json);
        return;
    }
    buf_append_str(w->to, "{\"metadata\":{\"name\":");
    kube_json_quote(w->to, name);
    buf_append_str(w->to, "}}");
}

static void nodes_write(const struct writer *w)
{
    const struct sched_cycle *c = &w->question->cycle;
    bool by_name = w->question->extender->knows_nodes;

    buf_append_str(w->to, by_name ? "\"Nodes\":null,\"NodeNames\":["
                                  : "\"NodeNames\":null,\"Nodes\":{\"metadata\":{},\"items\":[");
    for (size_t i = 0; i < c->n_nodes; i++) {
        buf_append_str(w->to, i > 0 ? "," : "");
        if (by_name) {
            kube_json_quote(w->to, c->nodes[i]->name);
        } else {
            object_write(w, SCHED_NODE, c->nodes[i]->name, c->nodes[i]->name);
        }
    }
    buf_append_str(w->to, by_name ? "]" : "]}");
}

static void candidate_write(const struct writer *w, const struct sched_candidate *candidate)
{
    kube_json_quote(w->to, candidate->node->name);
    buf_append_str(w->to, ":{\"Pods\":[");
    for (uint32_t i = 0; i < candidate->victims.count; i++) {
        const struct sched_pod *victim = candidate->victims.at[i];

        buf_append_str(w->to, i > 0 ? "," : "");
        if (w->question->extender->knows_nodes) {
            buf_append_str(w->to, "{\"UID\":");
            kube_json_quote(w->to, victim->uid);
            buf_append_str(w->to, "}");
        } else {
            object_write(w, SCHED_POD, victim->key, victim->name);
        }
    }
    buf_printf(w->to, "],\"NumPDBViolations\":%lld}", (long long)candidate->violations);
}

static void candidates_write(const struct writer *w, const struct pointers *candidates)
{
    buf_append_str(w->to, w->question->extender->knows_nodes
                              ? "\"NodeNameToVictims\":null,\"NodeNameToMetaVictims\":{"
                              : "\"NodeNameToMetaVictims\":null,\"NodeNameToVictims\":{");
    for (uint32_t i = 0; i < candidates->count; i++) {
        buf_append_str(w->to, i > 0 ? "," : "");
        candidate_write(w, candidates->at[i]);
    }
    buf_append_str(w->to, "}");
}

void sched_question_write(const struct sched *s, sched_object_fn *object, void *ctx, struct buf *to)
{
    const struct writer w = {&s->question, object, ctx, to};
    const struct sched_pod *pod = s->question.cycle.pod;

    kvs_assert(s->question.state == SCHED_ASKED);
    buf_append_str(to, "{\"Pod\":");
    object_write(&w, SCHED_POD, pod->key, pod->name);
    buf_append_str(to, ",");
    if (s->question.verb == SCHED_VERB_PREEMPT) {
        candidates_write(&w, &s->candidates);
    } else {
        nodes_write(&w);
    }
    buf_append_str(to, "}");
}
