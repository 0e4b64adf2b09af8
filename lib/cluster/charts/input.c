#include "cluster/charts/input.h"

#include "base/checksum.h"
#include "cluster/charts/release.h"
#include "cluster/plan/template.h"
#include "cluster/script/shell.h"
#include "kube/object/json/fields.h"
#include "kube/object/text/names.h"

struct reader {
    const struct chart *chart;
    struct chart_input input;
    struct buf settings; /* for helm.sh */
    const char *access;  /* flags for the repository, without spaces in them */
    uint64_t hash;
};

static void hash_text(struct reader *r, const char *text)
{
    r->hash = checksum64(text, strlen(text) + 1, r->hash);
}

static void export(struct reader *r, const char *name, const char *value)
{
    buf_printf(&r->settings, "export %s=%s\n", name, shell_word(value));
}

static void set_variable(struct reader *r, const char *name, const char *value)
{
    export(r, name, value);
    hash_text(r, value);
}

static void add_flag(struct reader *r, const char *flag)
{
    buf_printf(&r->settings, "set -- \"$@\" %s\n", shell_word(flag));
}

static void add_option(struct reader *r, const char *name, const char *value)
{
    if (*value != '\0') {
        add_flag(r, textf("--%s=%s", name, value));
        hash_text(r, textf("%s=%s", name, value));
    }
}

static void add_file(struct reader *r, const char *name, const char *base64)
{
    json_set_str(r->input.files, name, base64);
    hash_text(r, base64);
}

static const char *text_or(yyjson_mut_val *value, const char *otherwise)
{
    return *json_str(value, "") != '\0' ? json_str(value, "") : otherwise;
}

static yyjson_mut_val *overridden(const struct chart *c, const char *field)
{
    return json_find(json_find(c->config, field) != NULL ? c->config : c->spec, field);
}

/* The `data` of a Secret or ConfigMap. Its UID keeps others from guessing it by the hash. */
static yyjson_mut_val *
read_data(struct reader *r, const char *kind, yyjson_mut_val *reference, bool is_optional)
{
    const char *name = json_str(reference, "name");
    struct api_response got = {.message = "the name is not valid"};
    struct kube_name_messages messages;

    if (reference == NULL) {
        return NULL;
    }
    if (kube_name_dns1123_subdomain(view_str(name), &messages)) {
        got = api_get(r->chart->api,
                      textf("/api/v1/namespaces/%s/%ss/%s", r->chart->space, kind, name));
    }
    if (!got.ok && !(is_optional && got.code == 404)) {
        r->input.problem = textf("cannot read the %s %s: %s", kind, text_quoted(name), got.message);
    }
    hash_text(r, text_of(FIELD_TEXT(JSON_AS(corev1_secret, got.body), metadata, uid)));
    return FIELD(JSON_AS(corev1_secret, got.body), data).json;
}

static const char *require_key(struct reader *r, yyjson_mut_val *data, const char *key)
{
    if (kube_json_get(data, key) == NULL && r->input.problem == NULL) {
        r->input.problem = textf("a Secret that it names lacks the key %s", text_quoted(key));
    }
    return text_of(kube_json_get_str(data, key));
}

/* --- values, each of which overrides those before it ------------------------------------------ */

static void add_values(struct reader *r, const char *base64)
{
    const char *name = textf("values-%zu", yyjson_mut_obj_size(r->input.files));

    if (*base64 != '\0') {
        add_file(r, name, base64);
        add_flag(r, textf("--values=%s", name));
    }
}

static void read_values(struct reader *r, yyjson_mut_val *spec)
{
    add_values(r, text_base64(view_str(json_str(spec, "valuesContent"))));
    if (kube_json_is_set(json_find(spec, "values"))) {
        add_values(r, text_base64(view_str(json_text(json_find(spec, "values")))));
    }
    JSON_EACH(source, json_find(spec, "valuesSecrets")) {
        bool is_ignored = kube_json_get_bool(source, "ignoreUpdates");
        uint64_t before = r->hash;
        yyjson_mut_val *data = read_data(r, "secret", source, is_ignored);

        JSON_EACH(key, json_find(source, "keys")) {
            if (!is_ignored || kube_json_get(data, json_str(key, "")) != NULL) {
                add_values(r, require_key(r, data, json_str(key, "")));
            }
        }
        r->hash = is_ignored ? before : r->hash;
    }
}

/* Helm would split the value at a comma that the user has not escaped. */
static const char *escape_commas(const char *text)
{
    bool is_escaped = false;
    BUF(b);

    for (; *text != '\0'; text++) {
        buf_printf(&b, "%s%c", *text == ',' && !is_escaped ? "\\" : "", *text);
        is_escaped = *text == '\\' && !is_escaped;
    }
    return text_take(&b).data;
}

static void read_single_values(struct reader *r)
{
    JSON_EACH_KEY(key, json_find(r->chart->spec, "set")) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);
        const char *text = yyjson_mut_is_str(value) ? json_str(value, "") : json_text(value);
        bool is_typed = !yyjson_mut_is_str(value) || strcasecmp(text, "true") == 0 ||
                        strcasecmp(text, "false") == 0 || strcasecmp(text, "null") == 0;

        add_option(r, is_typed ? "set" : "set-string",
                   textf("%s=%s", json_str(key, ""), escape_commas(text)));
    }
}

/* --- where the chart comes from --------------------------------------------------------------- */

static void allow(struct reader *r, bool is_wanted, const char *flag)
{
    r->access = is_wanted ? textf("%s %s", r->access, flag) : r->access;
}

static void read_trust(struct reader *r, yyjson_mut_val *spec)
{
    yyjson_mut_val *more = read_data(r, "configmap", json_find(spec, "repoCAConfigMap"), false);
    const char *authorities = json_str(spec, "repoCA");

    JSON_EACH_KEY(key, more) {
        authorities = textf("%s\n%s", authorities, json_str(yyjson_mut_obj_iter_get_val(key), ""));
    }
    add_file(r, "ca.pem", text_base64(view_str(authorities)));
    allow(r, *authorities != '\0', "--ca-file=/input/ca.pem");
    allow(r, kube_json_get_bool(spec, "insecureSkipTLSVerify"), "--insecure-skip-tls-verify");
    allow(r, kube_json_get_bool(spec, "authPassCredentials"), "--pass-credentials");
}

/* Whether they include a password. */
static bool read_credentials(struct reader *r, yyjson_mut_val *spec)
{
    yyjson_mut_val *registry = json_find(spec, "dockerRegistrySecret");
    yyjson_mut_val *secret = json_find(spec, "authSecret");
    yyjson_mut_val *data = read_data(r, "secret", secret, false);
    bool is_pair = kube_json_get(data, "tls.crt") != NULL;

    if (registry != NULL) {
        add_file(r, "registries.json",
                 require_key(r, read_data(r, "secret", registry, false), ".dockerconfigjson"));
        add_flag(r, "--registry-config=/input/registries.json");
    }
    for (const char *const *key = is_pair ? ARGS("tls.crt", "tls.key")
                                          : ARGS("username", "password");
         secret != NULL && *key != NULL; key++) {
        add_file(r, *key, require_key(r, data, *key));
    }
    allow(r, is_pair, "--cert-file=/input/tls.crt --key-file=/input/tls.key");
    return secret != NULL && !is_pair;
}

static void read_source(struct reader *r, yyjson_mut_val *spec)
{
    const char *repository = json_str(spec, "repo");
    const char *chart = json_str(spec, "chart");

    if (*json_str(spec, "chartContent") != '\0') {
        add_file(r, "chart.tgz", json_str(spec, "chartContent"));
        set_variable(r, "CHART", "/input/chart.tgz");
        return;
    }
    if (*chart == '\0' || strstr(chart, "%{KUBERNETES_API}%") != NULL) {
        r->input.problem = "it needs chartContent, or a chart from a repository or URL; the API "
                           "server serves no files";
    }
    read_trust(r, spec);
    add_option(r, "version", json_str(spec, "version"));
    if (!read_credentials(r, spec)) {
        add_option(r, "repo", repository);
    } else if (*repository == '\0') {
        r->input.problem = "authSecret needs repo; for an OCI registry, use dockerRegistrySecret";
    } else {
        set_variable(r, "REPOSITORY", repository);
        chart = textf("source/%s", chart);
    }
    set_variable(r, "CHART", chart);
}

static void read_installation(struct reader *r)
{
    static const char *const switches[][2] = {{"createNamespace", "create-namespace"},
                                              {"takeOwnership", "take-ownership"},
                                              {"plainHTTP", "plain-http"}};
    const struct chart *c = r->chart;
    bool forces_conflicts = yyjson_mut_is_true(overridden(c, "forceConflicts"));

    for (size_t i = 0; i < ARRAY_LEN(switches); i++) {
        add_option(r, switches[i][1],
                   yyjson_mut_is_true(overridden(c, switches[i][0])) ? "true" : "");
    }
    /* The script decides on this flag. The hash is as if it were an option. */
    if (forces_conflicts) {
        hash_text(r, "force-conflicts=true");
    }
    export(r, "FORCES_CONFLICTS", forces_conflicts ? "true" : "");
    export(r, "SERVER_SIDE", json_str(overridden(c, "serverSide"), ""));
    add_option(r, "server-side", json_str(overridden(c, "serverSide"), ""));
    read_source(r, c->spec);
    read_values(r, c->spec);
    read_values(r, c->config);
    read_single_values(r);
    set_variable(r, "POLICY", text_or(overridden(c, "failurePolicy"), "retry"));
    set_variable(r, "ACCESS", r->access);
}

struct chart_input chart_input_read(const struct chart *c)
{
    static const char *const of_job[] = {"bootstrap", "jobImage", "backOffLimit",
                                         "podSecurityContext", "securityContext"};
    struct reader r = {.chart = c, .input.files = jsonf("{}"), .access = ""};
    const char *proxy = c->proxy != NULL ? c->proxy : "";

    buf_init(&r.settings);
    set_variable(&r, "ACTION", c->is_deleted ? "delete" : "install");
    set_variable(&r, "RELEASE", c->name);
    set_variable(&r, "TIMEOUT", text_or(json_find(c->spec, "timeout"), "5m"));
    set_variable(&r, "HELM_NAMESPACE", chart_release_of(c->object).space);
    set_variable(&r, "HELM_DRIVER", chart_release_of(c->object).driver);
    if (!c->is_deleted) {
        read_installation(&r);
    }
    hash_text(&r, json_str(c->object, "metadata.uid"));
    for (size_t i = 0; i < ARRAY_LEN(of_job); i++) {
        hash_text(&r, json_text(json_find(c->spec, of_job[i])));
    }
    /* The rest differs between servers and releases, so it is not in the hash. */
    for (const char *line; text_next_line(&proxy, &line);) {
        buf_printf(&r.settings, "export %s\n", shell_word(line));
    }
    json_set_str(r.input.files, "settings", text_base64(text_take(&r.settings)));
    json_set_str(r.input.files, "run", text_base64(view_str(template_text("helm.sh"))));
    r.input.hash = textf("%016llx", (unsigned long long)r.hash);
    return r.input;
}
