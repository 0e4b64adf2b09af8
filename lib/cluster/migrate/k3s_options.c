/* The options with which k3s runs: from its variables, its files and its command line. */
#include "cluster/migrate/k3s_int.h"
#include "cluster/migrate/ledger.h"
#include "cluster/plan/paths.h"
#include "cluster/script/run.h"

static const char *read_unit(struct origin *origin)
{
    static const char *const units[] = {"k3s.service", "k3s-agent.service", "k3s-node.service"};
    const char *text;

    if (!origin_is_live(origin)) {
        text = text_of(files_read(origin_path(origin, HOST_UNITS "/k3s.service")));
        if (*text == '\0') {
            origin_warn(origin,
                        "The flags of k3s, since the copy lacks " HOST_UNITS "/k3s.service.");
        }
        return text;
    }
    for (size_t i = 0; i < ARRAY_LEN(units); i++) {
        /* Without its servers, it may be restarting. */
        (void)run_quietly(ARGS("systemctl", "is-active", units[i]), &text);
        if (options_match("active, activating", text) &&
            run_quietly(ARGS("systemctl", "cat", units[i]), &text)) {
            origin->unit = units[i];
            return text;
        }
    }
    (void)fail("the service k3s or k3s-agent must be running");
    return NULL;
}

/* K3S_NODE_NAME becomes the option node-name. */
static void add_variables(struct origin *origin, yyjson_mut_val *options, const char *line)
{
    JSON_EACH(each, options_split(*line == '#' ? "" : line)) {
        const char *word = json_str(each, "");
        const char *value = strchr(word, '=');
        char *name = (char *)options_lower(text_of(view_make(word, strcspn(word, "="))));

        for (char *at = name; (at = strchr(at, '_')) != NULL;) {
            *at = '-';
        }
        if (value != NULL && options_match("k3s-*", name)) {
            options_add(options, textf("%s%s", name + strlen("k3s-"), value));
        } else if (value != NULL && options_match("*http-proxy, *https-proxy, *no-proxy", name)) {
            name += options_match("containerd-*", name) ? strlen("containerd-") : 0;
            origin_set(origin->machine, textf("%.*sProxy", (int)strcspn(name, "-"), name),
                       value + 1);
        } else if (value != NULL) {
            ledger_meet(origin, "variable", name,
                        textf("The variable %s of k3s", text_of(view_between(word, value))));
        }
    }
}

static yyjson_mut_val *read_variables(struct origin *origin, const char *unit)
{
    const char *service = origin_is_live(origin) ? origin->unit : "k3s";
    yyjson_mut_val *options = jsonf("{}");

    JSON_EACH(line, options_of_unit(unit, "Environment")) {
        add_variables(origin, options, json_str(line, ""));
    }
    JSON_EACH(file, options_of_unit(unit, "EnvironmentFile")) {
        const char *path = text_of(view_trim(kube_json_str(file), "-"));
        const char *text;

        if (view_ends_with(view_str(path), "/%N")) {
            path = textf("%s/%.*s", files_parent(path), (int)strcspn(service, "."), service);
        }
        text = text_of(files_read(origin_path(origin, path)));
        for (const char *line; text_next_line(&text, &line);) {
            add_variables(origin, options, line);
        }
    }
    return options;
}

static bool add_file(struct origin *origin, yyjson_mut_val *options, const char *path)
{
    yyjson_mut_val *mapping = origin_yaml(origin, path);

    options_add_mapping(options, mapping);
    return mapping != NULL;
}

static void resolve_aliases(yyjson_mut_val *options)
{
    static const char *const aliases[][2] = {
        {"c", "config"},
        {"config-file", "config"},
        {"d", "data-dir"},
        {"i", "node-ip"},
        {"l", "log"},
        {"o", "write-kubeconfig"},
        {"s", "server"},
        {"t", "token"},
        {"url", "server"},
        {"kubeconfig-output", "write-kubeconfig"},
        {"kubeconfig-mode", "write-kubeconfig-mode"},
        {"kubeconfig-group", "write-kubeconfig-group"},
        {"kubeconfig-name", "write-kubeconfig-name"},
        {"kube-controller-arg", "kube-controller-manager-arg"},
        {"kube-cloud-controller-arg", "kube-cloud-controller-manager-arg"}};

    for (size_t i = 0; i < ARRAY_LEN(aliases); i++) {
        if (kube_json_get(options, aliases[i][0]) != NULL) {
            json_extend(json_list(options, aliases[i][1]), kube_json_get(options, aliases[i][0]));
            json_set(options, aliases[i][0], NULL);
        }
    }
}

bool k3s_read_options(struct k3s *k)
{
    struct origin *origin = k->origin;
    const char *unit = read_unit(origin);
    yyjson_mut_val *flags = jsonf("{}");
    yyjson_mut_val *options;
    yyjson_mut_val *words;
    const char *path;
    bool ok;

    if (unit == NULL) {
        return false;
    }
    words =
        options_split(json_str(yyjson_mut_arr_get_last(options_of_unit(unit, "ExecStart")), ""));
    if (strchr(json_text(words), '$') != NULL) {
        return fail("the command line of k3s has variables; move those options to its config.yaml");
    }
    origin->is_server = !yyjson_mut_equals_str(yyjson_mut_arr_get(words, 1), "agent");
    options = read_variables(origin, unit);
    options_add_words(flags, words);
    path = options_last(flags, "config", options_last(flags, "c", "/etc/rancher/k3s/config.yaml"));
    path = options_last(options, "config-file", path);
    ok = !files_exists(origin_path(origin, path)) || add_file(origin, options, path);
    JSON_EACH(name, files_list(origin_path(origin, textf("%s.d", path)))) {
        if (options_match("*.yaml, *.yml", options_lower(json_str(name, "")))) {
            ok = ok && add_file(origin, options, textf("%s.d/%s", path, json_str(name, "")));
        }
    }
    options_add_words(options, words);
    resolve_aliases(options);
    k->options = options;
    return ok;
}

yyjson_mut_val *k3s_flags_in(const struct k3s *k, const char *name, yyjson_mut_val *own)
{
    yyjson_mut_val *flags = jsonf("{}");

    JSON_EACH(each, kube_json_get(k->options, name)) {
        const char *word = json_str(each, "") + strspn(json_str(each, ""), "-");
        const char *end = word + strcspn(word, "=");
        const char *flag = text_of(view_trim(view_between(word, end), "+-"));
        const char *sign = word + strlen(flag);
        yyjson_mut_val *values;

        if (sign < end && kube_json_get(flags, flag) == NULL) {
            json_set(flags, flag, kube_json_get(own, flag));
        }
        options_add(flags, textf("%s%s", flag, end));
        values = kube_json_get(flags, flag);
        if (*sign == '-') {
            (void)yyjson_mut_arr_prepend(values, yyjson_mut_arr_remove_last(values));
        }
    }
    return flags;
}
