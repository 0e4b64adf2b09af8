/* Finds the addresses in a workload's variables, arguments and ConfigMaps, which show whom it talks
 * to; and checks those of Services. */
#include "kube/object/pod/containers.h"
#include "preview_engine/checks/dependencies.h"
#include "preview_engine/checks/survey.h"

struct search {
    struct mention_search of_text;
    struct state *state;
};

static bool is_namespace(const struct mention_search *of_text, struct kvs_view name)
{
    const struct search *x = container_of(of_text, const struct search, of_text);
    BUF(key);

    preview_key(&key, STORAGE(NAMESPACE), NO_NAMESPACE, name);
    return preview_store_get(&x->state->preview->store, buf_view(&key)) != NULL ||
           kube_keymap_get(&x->state->preview->journal, buf_view(&key)) != NULL;
}

static void search_config_map(void *ctx, const struct dependency *d)
{
    const struct search *x = ctx;
    yyjson_mut_val *object = d->id == KUBE_RES_CONFIG_MAP ? state_get(x->state, STORAGE(CONFIG_MAP),
                                                                      x->of_text.namespace, d->name)
                                                          : NULL;

    JSON_EACH_KEY(key, kube_json_get(object, "data")) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);

        if (yyjson_mut_is_str(value) &&
            (d->key.len == 0 || view_equal(d->key, kube_json_str(key)))) {
            mention_search(&x->of_text, yyjson_mut_get_str(key), yyjson_mut_get_str(value));
        }
    }
}

static void search_words(const struct search *x, yyjson_mut_val *words)
{
    JSON_EACH(word, words) {
        const char *text = yyjson_mut_is_str(word) ? yyjson_mut_get_str(word) : "";
        const char *value = *text == '-' ? strchr(text, '=') : NULL;

        if (value != NULL) {
            mention_search(&x->of_text,
                           arena_strndup(&x->state->arena, text, (size_t)(value - text)),
                           value + 1);
        } else {
            mention_search(&x->of_text,
                           arena_printf(&x->state->arena, "argument-%zu", JSON_INDEX(word)).data,
                           text);
        }
    }
}

void mention_each(struct state *s, const struct workload *w, mention_fn *fn, void *ctx)
{
    struct search x = {{.arena = &s->arena,
                        .namespace = w->namespace,
                        .is_namespace = is_namespace,
                        .fn = fn,
                        .ctx = ctx,
                        .is_own = true},
                       s};

    POD_EACH_CONTAINER(container, w->spec) {
        FIELD_EACH(variable, container, env) {
            if (FIELD_TEXT(variable, name).len > 0 && FIELD_TEXT(variable, value).len > 0) {
                mention_search(&x.of_text, FIELD_TEXT(variable, name).data,
                               FIELD_TEXT(variable, value).data);
            }
        }
        search_words(&x, FIELD(container, command).json);
        search_words(&x, FIELD(container, args).json);
    }
    x.of_text.is_own = false;
    dependency_each(w->spec, search_config_map, &x);
}

struct client {
    struct survey *survey;
    struct state *state;
    const struct workload *workload;
};

/* A headless Service gives the pods' addresses, at which any port works. */
static void test_mention(void *ctx, const struct mention *m)
{
    const struct client *c = ctx;
    struct survey *v = c->survey;
    struct survey_test test = {
        {RULE_MISSING_REFERENCE, c->workload->subject, .problem_type = "unreachable"},
        m->is_certain ? IF_NEW_WARNS : IF_NEW_PASSES,
        m->place};
    yyjson_mut_val *service;
    BUF(why);

    if (m->service.len == 0) {
        return;
    }
    service = state_get(c->state, STORAGE(SERVICE), m->namespace, m->service);
    if (backend_fault(
            c->state, m->namespace, m->service,
            m->port > 0 &&
                    !field_is(FIELD(JSON_AS(corev1_service, service), spec, clusterIP), "None")
                ? yyjson_mut_sint(c->state->edit.doc, m->port)
                : NULL,
            &why) == BACKEND_NOT_READY) {
        buf_clear(&why); /* That is the Service's own finding. */
    }
    test.effect.cause = survey_blame(
        v, preview_ref_to(v->preview, KUBE_RES_SERVICE, m->namespace, m->service), NULL);
    survey_result(v, c->state, test,
                  why.len == 0
                      ? buf_view(&why)
                      : survey_print(v, "has the address %.*s in its configuration, but %.*s",
                                     PRINT_VIEW(m->host), PRINT_VIEW(buf_view(&why))));
}

static void test_governing_service(const struct client *c)
{
    const struct workload *w = c->workload;
    struct kvs_view name = FIELD_TEXT(JSON_AS(appsv1_stateful_set, w->object), spec, serviceName);
    struct survey *v = c->survey;
    yyjson_mut_val *service = preview_ref_to(v->preview, KUBE_RES_SERVICE, w->namespace, name);

    if (name.len > 0 && !preview_is_unknown(v->preview, KUBE_RES_SERVICE, w->namespace)) {
        survey_result(
            v, c->state,
            (struct survey_test){
                {RULE_MISSING_REFERENCE, w->subject, service, .problem_type = "unreachable"},
                IF_NEW_PASSES,
                VIEW_LITERAL("serviceName")},
            state_get(c->state, STORAGE(SERVICE), w->namespace, name) != NULL
                ? VIEW_LITERAL("")
                : survey_print(v, "its pods have no DNS names: the Service %.*s does not exist",
                               PRINT_VIEW(name)));
    }
}

void check_addresses(struct survey *v, struct state *s, struct kvs_view namespace)
{
    if (v->preview->moves_nodes) {
        return;
    }
    WORKLOAD_EACH(w, s, namespace) {
        const struct client c = {v, s, w};

        mention_each(s, w, test_mention, (void *)&c);
        test_governing_service(&c);
    }
}
