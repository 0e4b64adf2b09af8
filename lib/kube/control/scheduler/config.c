#include "kube/control/scheduler/config.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/among.h"
#include "base/view.h"
#include "kube/control/scheduler/config_int.h"

static const char default_name[] = "default-scheduler";

static void profile_read(const struct setting *from, bool is_alone, struct sched_profile *p)
{
    const struct sched_config *config = from->reader->config;
    struct setting name = setting_take(from, "schedulerName");
    struct setting plugins = setting_take(from, "plugins");
    struct setting args = setting_take(from, "pluginConfig");

    p->name = name.value == NULL && is_alone ? default_name : setting_as_text(&name);
    p->percentage_of_nodes = -1;
    if (kube_json_is_set(kube_json_get(from->value, "percentageOfNodesToScore"))) {
        p->percentage_of_nodes = (int)setting_int(from, "percentageOfNodesToScore", 0, 0, 100);
    }
    (void)setting_take(from, "percentageOfNodesToScore"); /* null */
    setting_end(from);
    if (*p->name == '\0') {
        setting_fail(&name, "is required");
    } else if (sched_config_profile(config, view_str(p->name)) != p) {
        setting_fail(&name, "is already used by another profile");
    }
    sched_config_plugins(&plugins, p);
    sched_config_args(&args, p);
}

static void profiles_read(const struct setting *list)
{
    struct sched_config *config = list->reader->config;
    size_t given = setting_count(list, SETTING_LIST_MAX);
    size_t n = given > 0 ? given : 1;

    config->profiles = arena_calloc(&config->arena, n, sizeof *config->profiles);
    for (size_t i = 0; i < n && list->reader->error.code == 0; i++) {
        struct setting from = setting_at(list, i);

        config->n_profiles++;
        profile_read(&from, n == 1, &config->profiles[i]);
    }
}

static struct setting list_parse(struct setting_reader *r, const char *name, struct kvs_view json)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct setting s = {.reader = r};
    int err = json.len == 0 ? 0 : kube_json_read_into(r->doc, json, &limits, &s.value, NULL);

    (void)snprintf(s.path, sizeof s.path, "%s", name);
    if (err != 0) {
        setting_fail(&s, "is not JSON");
    }
    return s;
}

int sched_config_read(struct kvs_view profiles,
                      struct kvs_view extenders,
                      struct buf *warnings,
                      struct sched_config **ret_config,
                      struct kvs_error *error)
{
    struct setting_reader r = {.config = kvs_calloc(1, sizeof *r.config),
                               .doc = kube_json_new(kube_json_heap()),
                               .warnings = warnings};
    struct setting list;

    arena_init(&r.config->arena, 0);
    list = list_parse(&r, "profiles", profiles);
    profiles_read(&list);
    list = list_parse(&r, "extenders", extenders);
    sched_config_extenders(&list);
    yyjson_mut_doc_free(r.doc);
    if (r.error.code == 0) {
        *ret_config = r.config;
        return 0;
    }
    sched_config_free(r.config);
    if (error != NULL) {
        *error = r.error;
    }
    return r.error.code;
}

void sched_config_free(struct sched_config *config)
{
    if (config == NULL) {
        return;
    }
    for (size_t i = 0; i < config->n_profiles; i++) {
        kube_needs_unref(config->profiles[i].added_affinity);
    }
    arena_fini(&config->arena);
    kvs_free(config);
}

const struct sched_profile *sched_config_profile(const struct sched_config *config,
                                                 struct kvs_view name)
{
    for (size_t i = 0; i < config->n_profiles; i++) {
        if (view_equal_str(name.len > 0 ? name : view_str(default_name),
                           config->profiles[i].name)) {
            return &config->profiles[i];
        }
    }
    return NULL;
}

int64_t sched_shape_at(struct sched_shape shape, int64_t utilization)
{
    const struct sched_shape_point *to = shape.at;
    const struct sched_shape_point *from;

    while (utilization > to->utilization && to + 1 < shape.at + shape.n) {
        to++;
    }
    if (to == shape.at || utilization > to->utilization) {
        return to->score;
    }
    from = to - 1;
    return from->score + (to->score - from->score) * (utilization - from->utilization) /
                             (to->utilization - from->utilization);
}

bool sched_texts_have(const struct sched_texts *texts, struct kvs_view text)
{
    return view_is_among(text, texts->at, texts->n);
}
