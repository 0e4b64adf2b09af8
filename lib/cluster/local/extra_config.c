#include "cluster/local/extra_config.h"

#include <stdio.h>

#include "cluster/local/caller.h"
#include "cluster/plan/user_flags.h"
#include "cluster/script/run.h"
#include "cluster/script/scratch.h"

enum { ITEM_MAX = 8192 };

yyjson_mut_val *extra_config_flags(const struct flag_list *list)
{
    yyjson_mut_val *all = jsonf("{}");

    (void)user_flags_change(all, list); /* extra_config_settle refuses a damaged list */
    return all;
}

/* --emulated-version names the kubelet in any cluster. */
static bool have_nodes(const struct cluster *c, const struct flag_list *changes)
{
    for (size_t i = 0; c->options.machines == 0 && i < changes->n; i++) {
        const char *name = user_flags_component(changes->items[i]);

        if (strchr(changes->items[i], '=') != NULL &&
            !view_starts_with(view_str(changes->items[i]), "kubelet.emulated-version=") &&
            (text_is(name, "kubelet") || text_is(name, "kube-proxy"))) {
            return fail("invalid --extra-config %.100s: this cluster only simulates nodes",
                        changes->items[i]);
        }
    }
    return true;
}

static void anchor_paths(struct flag_list *changes)
{
    for (size_t i = 0; i < changes->n; i++) {
        const char *item = changes->items[i];
        const char *equals = strchr(item, '=');
        const char *dot = strchr(item, '.');

        if (equals != NULL && dot != NULL && dot < equals) {
            changes->items[i] =
                textf("%.*s=%s", (int)(equals - item), item,
                      caller_anchor(text_of(view_between(dot + 1, equals)), equals + 1));
        }
    }
}

bool extra_config_settle(struct cluster *c)
{
    yyjson_mut_val *all = jsonf("{}");
    yyjson_mut_val *items = jsonf("[]");

    anchor_paths(&c->saved.extra_config); /* earlier releases saved them as they were given */
    anchor_paths(&c->options.extra_config);
    if ((!c->options.replaces_flags && !user_flags_change(all, &c->saved.extra_config)) ||
        !user_flags_change(all, &c->options.extra_config) || !user_flags_check(all, true) ||
        !have_nodes(c, &c->options.extra_config)) {
        return false;
    }
    JSON_EACH_KEY(name, all) {
        user_flags_push(items, textf("%s.", json_str(name, "")), yyjson_mut_obj_iter_get_val(name));
    }
    c->extra_config.n = 0;
    JSON_EACH(item, items) {
        if (c->extra_config.n == FLAG_LIST_MAX || yyjson_mut_get_len(item) > ITEM_MAX) {
            return fail("invalid --extra-config %.100s: a cluster keeps at most %d flags, each of "
                        "at most 8 KiB",
                        json_str(item, ""), FLAG_LIST_MAX);
        }
        c->extra_config.items[c->extra_config.n++] = json_str(item, "");
    }
    return true;
}

static bool program_accepts(const struct cluster *c, enum component_id id, yyjson_mut_val *flags)
{
    yyjson_mut_val *command = jsonf("[]");
    const char *output;

    json_push(command, textf("%s/%s", c->bin, components[id].program));
    json_push(command, components[id].is_for_servers ? "--version" : "--check-config");
    if (id == COMPONENT_PROXY) {
        json_push(command, "--kubeconfig=/dev/null");
    }
    user_flags_push(command, "--", flags);
    if (!run_quietly(run_args(command), &output)) {
        (void)fail("invalid --extra-config for %s: %s", components[id].name, output);
        (void)fputs(extra_config_hint(c), stderr);
        return false;
    }
    for (const char *line; text_next_line(&output, &line);) {
        if (strstr(line, "warning") != NULL) {
            (void)fprintf(stderr, "%s\n", line);
        }
    }
    return true;
}

bool extra_config_check(const struct cluster *c)
{
    yyjson_mut_val *all = extra_config_flags(&c->extra_config);

    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        yyjson_mut_val *flags = kube_json_get(all, components[id].name);

        if (flags != NULL && !program_accepts(c, id, flags)) {
            return false;
        }
    }
    return true;
}

const char *extra_config_hint(const struct cluster *c)
{
    const char *text = "";

    for (size_t i = 0; i < c->extra_config.n; i++) {
        const char *item = c->extra_config.items[i];
        bool is_saved = false;

        for (size_t s = 0; s < c->saved.extra_config.n; s++) {
            is_saved = is_saved || text_is(item, c->saved.extra_config.items[s]);
        }
        text = is_saved ? textf("%skeelson: --extra-config %.100s is from an earlier start; "
                                "--extra-config %.*s- removes it\n",
                                text, item, (int)strcspn(item, "="), item)
                        : textf("%skeelson: --extra-config %.100s was not saved\n", text, item);
    }
    return text;
}
