#include "kube/access/admission/config.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/path.h"
#include "base/text_file.h"
#include "kube/access/admission/admission_int.h"
#include "kube/object/json/yaml.h"

enum { PATH_BYTES_MAX = 4096, EVENT_CACHE_SIZE = 4096, TTL_MAX_S = 1800, RETRY_MS = 500 };

struct reader {
    struct kube_admission_config *config;
    const char *path;   /* of the AdmissionConfiguration */
    const char *plugin; /* being read; "": none */
    enum kube_plugin id;
    struct kvs_error *error;
};

static int KVS_PRINTF(2, 3) reader_fail(const struct reader *r, const char *format, ...)
{
    int n = snprintf(r->error->msg, sizeof r->error->msg, "%.90s: %.40s%s", r->path, r->plugin,
                     r->plugin[0] == '\0' ? "" : ": ");
    va_list args;

    r->error->code = KVS_E_INVALID;
    va_start(args, format);
    (void)vsnprintf(r->error->msg + n, sizeof r->error->msg - (size_t)n, format, args);
    va_end(args);
    return KVS_E_INVALID;
}

static const char *text_of(yyjson_mut_val *object, const char *name)
{
    const char *text = yyjson_mut_get_str(kube_json_get(object, name));

    return text == NULL ? "" : text;
}

/* `known` is a comma-separated list. A misspelt security setting must not be ignored. */
static int reader_members(const struct reader *r, yyjson_mut_val *object, const char *known)
{
    if (!yyjson_mut_is_obj(object)) {
        return reader_fail(r, "expected an object with the fields %s", known);
    }
    JSON_EACH_KEY(key, object) {
        const char *names = known;
        struct kvs_view name;
        bool found = false;

        while (!found && view_next_item(&names, &name)) {
            found = view_equal(name, kube_json_str(key));
        }
        if (!found) {
            return reader_fail(r, "unknown field \"%s\"", yyjson_mut_get_str(key));
        }
    }
    return 0;
}

static int reader_kind(const struct reader *r, yyjson_mut_val *object, const char *version)
{
    return kube_json_is(object, "apiVersion", version) &&
                   kube_json_is(object, "kind", "Configuration")
               ? 0
               : reader_fail(r, "expected a Configuration of %s", version);
}

/* A missing field is 0. */
static int reader_number(const struct reader *r,
                         yyjson_mut_val *object,
                         const char *name,
                         int64_t least,
                         int64_t most,
                         int64_t *ret_number)
{
    yyjson_mut_val *value = kube_json_get(object, name);

    *ret_number = kube_json_get_int(object, name, 0);
    if ((kube_json_is_set(value) && !yyjson_mut_is_int(value)) || *ret_number < least ||
        *ret_number > most) {
        return reader_fail(r, "%s must be a number from %lld to %lld", name, (long long)least,
                           (long long)most);
    }
    return 0;
}

/* --- plugins ---------------------------------------------------------------------------------- */

static int
read_event_limit(const struct reader *r, yyjson_mut_val *from, struct kube_event_limit *to)
{
    static const char *const types[] = {[KUBE_EVENT_SERVER] = "Server",
                                        [KUBE_EVENT_NAMESPACE] = "Namespace",
                                        [KUBE_EVENT_USER] = "User",
                                        [KUBE_EVENT_SOURCE] = "SourceAndObject"};

    if (reader_members(r, from, "type,qps,burst,cacheSize") != 0 ||
        reader_number(r, from, "qps", 1, INT32_MAX, &to->qps) != 0 ||
        reader_number(r, from, "burst", 1, INT32_MAX, &to->burst) != 0 ||
        reader_number(r, from, "cacheSize", 0, INT32_MAX, &to->cache_size) != 0) {
        return KVS_E_INVALID;
    }
    to->cache_size = to->cache_size == 0 ? EVENT_CACHE_SIZE : to->cache_size;
    for (unsigned i = 0; i < ARRAY_LEN(types); i++) {
        if (kube_json_is(from, "type", types[i])) {
            to->scope = (enum kube_event_scope)i;
            to->type = types[i];
            return 0;
        }
    }
    return reader_fail(r, "type must be Server, Namespace, User or SourceAndObject");
}

static int read_event_limits(const struct reader *r, yyjson_mut_val *from)
{
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(kube_json_get(from, "limits"));
    struct kube_admission_config *c = r->config;
    yyjson_mut_val *item;
    int err = 0;

    if (reader_kind(r, from, "eventratelimit.admission.k8s.io/v1alpha1") != 0 ||
        reader_members(r, from, "apiVersion,kind,limits") != 0) {
        return KVS_E_INVALID;
    }
    if (at.max == 0 || at.max > KUBE_EVENT_LIMITS_MAX) {
        return reader_fail(r, "limits must be a list of 1 to %d items", KUBE_EVENT_LIMITS_MAX);
    }
    while (err == 0 && (item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        err = read_event_limit(r, item, &c->event_limits[c->n_event_limits++]);
    }
    return err;
}

static int read_node_selectors(const struct reader *r, yyjson_mut_val *from)
{
    static const char name[] = "podNodeSelectorPluginConfig";
    yyjson_mut_val *texts = kube_json_get(from, name);
    yyjson_mut_obj_iter at = yyjson_mut_obj_iter_with(texts);
    struct kube_edit e = {.doc = r->config->doc};
    yyjson_mut_val *key;

    if (reader_members(r, from, name) != 0) {
        return KVS_E_INVALID;
    }
    if (kube_json_is_set(texts) && !yyjson_mut_is_obj(texts)) {
        return reader_fail(r, "%s must map namespaces to selectors", name);
    }
    r->config->node_selectors = edit_new(&e);
    while (!e.failed && (key = yyjson_mut_obj_iter_next(&at)) != NULL) {
        yyjson_mut_val *text = yyjson_mut_obj_iter_get_val(key);
        yyjson_mut_val *labels = admit_labels_parse(&e, kube_json_str(text));

        if (!e.failed && (labels == NULL || (kube_json_is_set(text) && !yyjson_mut_is_str(text)))) {
            return reader_fail(r, "%s: expected labels such as \"a=b,c=d\"",
                               yyjson_mut_get_str(key));
        }
        edit_put(&e, r->config->node_selectors, yyjson_mut_get_str(key), labels);
    }
    return e.failed ? KVS_E_NOMEM : 0;
}

static int read_toleration_list(const struct reader *r,
                                yyjson_mut_val *from,
                                const char *name,
                                yyjson_mut_val **ret_list)
{
    yyjson_mut_val *list = kube_json_get(from, name);
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *item;
    int err = admit_tolerations_are_valid(list)
                  ? 0
                  : reader_fail(r, "%s must be a list of at most 100 tolerations", name);

    while (err == 0 && (item = yyjson_mut_arr_iter_next(&at)) != NULL) {
        err = reader_members(r, item, "key,operator,value,effect,tolerationSeconds");
    }
    *ret_list = list;
    return err;
}

static int read_tolerations(const struct reader *r, yyjson_mut_val *from)
{
    if (reader_kind(r, from, "podtolerationrestriction.admission.k8s.io/v1alpha1") != 0 ||
        reader_members(r, from, "apiVersion,kind,default,whitelist") != 0 ||
        read_toleration_list(r, from, "default", &r->config->default_tolerations) != 0) {
        return KVS_E_INVALID;
    }
    return read_toleration_list(r, from, "whitelist", &r->config->allowed_tolerations);
}

/* 0 is the default; -1 turns the cache off. */
static uint32_t ttl_ms(int64_t seconds, uint32_t default_s)
{
    return 1000 * (seconds == 0 ? default_s : seconds < 0 ? 0 : (uint32_t)seconds);
}

static int read_image_policy(const struct reader *r, yyjson_mut_val *from)
{
    yyjson_mut_val *policy = kube_json_get(from, "imagePolicy");
    yyjson_mut_val *allows = kube_json_get(policy, "defaultAllow");
    int64_t allow_s;
    int64_t deny_s;

    if (reader_members(r, from, "imagePolicy") != 0 ||
        reader_members(r, policy, "kubeConfigFile,allowTTL,denyTTL,retryBackoff,defaultAllow") !=
            0 ||
        reader_number(r, policy, "allowTTL", -1, TTL_MAX_S, &allow_s) != 0 ||
        reader_number(r, policy, "denyTTL", -1, TTL_MAX_S, &deny_s) != 0) {
        return KVS_E_INVALID;
    }
    if (kube_json_get_int(policy, "retryBackoff", 0) != 0 &&
        kube_json_get_int(policy, "retryBackoff", 0) != RETRY_MS) {
        return reader_fail(r, "a retryBackoff other than %d is not supported", RETRY_MS);
    }
    if (text_of(policy, "kubeConfigFile")[0] == '\0' ||
        (kube_json_is_set(allows) && !yyjson_mut_is_bool(allows))) {
        return reader_fail(r, "kubeConfigFile must name a file, and defaultAllow be true or false");
    }
    r->config->image_policy =
        (struct kube_image_policy){.kubeconfig = text_of(policy, "kubeConfigFile"),
                                   .allow_ttl_ms = ttl_ms(allow_s, 300),
                                   .deny_ttl_ms = ttl_ms(deny_s, 30),
                                   .allows_on_failure = yyjson_mut_is_true(allows)};
    return 0;
}

static int read_pod_security(const struct reader *r, yyjson_mut_val *from)
{
    struct kvs_error why = {.msg = "out of memory"};
    int err = kube_pod_security_read(from, &r->config->arena, &r->config->pod_security, &why);

    return err == 0 ? 0 : reader_fail(r, "%s", why.msg);
}

static int read_manifest_folder(const struct reader *r, yyjson_mut_val *from)
{
    static const char *const kinds[] = {
        [KUBE_PLUGIN_MUTATING_POLICY] = "MutatingAdmissionPolicyConfiguration",
        [KUBE_PLUGIN_MUTATING_WEBHOOK] = "WebhookAdmissionConfiguration",
        [KUBE_PLUGIN_VALIDATING_POLICY] = "ValidatingAdmissionPolicyConfiguration",
        [KUBE_PLUGIN_VALIDATING_WEBHOOK] = "WebhookAdmissionConfiguration"};
    yyjson_mut_val *folder = kube_json_get(from, "staticManifestsDir");

    if (!kube_json_is(from, "apiVersion", "apiserver.config.k8s.io/v1") ||
        !kube_json_is(from, "kind", kinds[r->id])) {
        return reader_fail(r, "expected a %s of apiserver.config.k8s.io/v1", kinds[r->id]);
    }
    if (reader_members(r, from, "apiVersion,kind,kubeConfigFile,staticManifestsDir") != 0) {
        return KVS_E_INVALID;
    }
    if (text_of(from, "kubeConfigFile")[0] != '\0') {
        return reader_fail(r, "kubeConfigFile is not supported");
    }
    if (!kube_json_is_set(folder) || yyjson_mut_equals_str(folder, "")) {
        return 0;
    }
    if (!view_starts_with(kube_json_str(folder), "/")) {
        return reader_fail(r, "staticManifestsDir must be an absolute path");
    }
    r->config->manifest_folders[r->id] = yyjson_mut_get_str(folder);
    return (r->config->plugins & KUBE_PLUGIN_BIT(r->id)) != 0
               ? 0
               : reader_fail(r, "staticManifestsDir is set, but the plugin is disabled");
}

static int (*const readers[KUBE_PLUGIN_COUNT])(const struct reader *r, yyjson_mut_val *from) = {
    [KUBE_PLUGIN_IMAGE_POLICY] = read_image_policy,
    [KUBE_PLUGIN_POD_SECURITY] = read_pod_security,
    [KUBE_PLUGIN_NODE_SELECTOR] = read_node_selectors,
    [KUBE_PLUGIN_TOLERATION_RESTRICTION] = read_tolerations,
    [KUBE_PLUGIN_EVENT_RATE] = read_event_limits,
    [KUBE_PLUGIN_MUTATING_POLICY] = read_manifest_folder,
    [KUBE_PLUGIN_MUTATING_WEBHOOK] = read_manifest_folder,
    [KUBE_PLUGIN_VALIDATING_POLICY] = read_manifest_folder,
    [KUBE_PLUGIN_VALIDATING_WEBHOOK] = read_manifest_folder,
};

/* --- files ------------------------------------------------------------------------------------ */

static int reader_load(const struct reader *r, const char *path, yyjson_mut_val **ret_root)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_error why = {.msg = "out of memory"};
    BUF(text);
    int err;

    err = text_file_read(path, KUBE_JSON_BYTES_MAX, &text, &why);
    if (err == 0) {
        err = kube_yaml_read_into(r->config->doc, buf_view(&text), &limits, ret_root, NULL, &why);
    }
    return err == 0 ? 0 : reader_fail(r, "%s", why.msg);
}

/* A relative path is resolved against the directory of the AdmissionConfiguration. */
static int reader_load_beside(const struct reader *r, const char *path, yyjson_mut_val **ret_root)
{
    const char *slash = strrchr(r->path, '/');
    int folder = path[0] == '/' || slash == NULL ? 0 : (int)(slash - r->path) + 1;
    char whole[PATH_BYTES_MAX];

    (void)path_format(whole, sizeof whole, "%.*s%s", folder, r->path, path);
    return reader_load(r, whole, ret_root);
}

/* `seen` has the bits of the plugins that have been read. */
static int reader_entry(struct reader *r, yyjson_mut_val *entry, uint64_t *seen)
{
    yyjson_mut_val *config = kube_json_get(entry, "configuration");
    const char *path = text_of(entry, "path");
    unsigned i = 0;
    int err;

    r->plugin = text_of(entry, "name");
    err = reader_members(r, entry, "name,path,configuration");
    if (err != 0 || (!kube_json_is_set(config) && path[0] == '\0')) {
        return err;
    }
    while (i < KUBE_PLUGIN_COUNT && strcmp(kube_plugin_name(i), r->plugin) != 0) {
        i++;
    }
    if (i == KUBE_PLUGIN_COUNT || readers[i] == NULL) {
        return reader_fail(r, "a configuration for this plugin is not supported");
    }
    if ((*seen & KUBE_PLUGIN_BIT(i)) != 0) {
        return reader_fail(r, "the plugin is configured twice");
    }
    *seen |= KUBE_PLUGIN_BIT(i);
    r->id = (enum kube_plugin)i;
    err = kube_json_is_set(config) ? 0 : reader_load_beside(r, path, &config);
    return err != 0 ? err : readers[i](r, config);
}

static int reader_root(struct reader *r, yyjson_mut_val *root)
{
    yyjson_mut_val *plugins = kube_json_get(root, "plugins");
    yyjson_mut_arr_iter at = yyjson_mut_arr_iter_with(plugins);
    yyjson_mut_val *entry;
    uint64_t seen = 0;
    int err;

    /* Two plugins predate AdmissionConfiguration: their own file may be given instead. */
    if (kube_json_get(root, "imagePolicy") != NULL) {
        return read_image_policy(r, root);
    }
    if (kube_json_get(root, "podNodeSelectorPluginConfig") != NULL) {
        return read_node_selectors(r, root);
    }
    if (!kube_json_is(root, "kind", "AdmissionConfiguration") ||
        !(kube_json_is(root, "apiVersion", "apiserver.config.k8s.io/v1") ||
          kube_json_is(root, "apiVersion", "apiserver.k8s.io/v1alpha1")) ||
        (kube_json_is_set(plugins) && !yyjson_mut_is_arr(plugins))) {
        return reader_fail(r, "expected an AdmissionConfiguration of apiserver.config.k8s.io/v1 "
                              "with a list of plugins");
    }
    err = reader_members(r, root, "apiVersion,kind,plugins");
    while (err == 0 && (entry = yyjson_mut_arr_iter_next(&at)) != NULL) {
        err = reader_entry(r, entry, &seen);
    }
    return err;
}

static int reader_require(struct reader *r, enum kube_plugin plugin, bool is_configured)
{
    r->path = "--admission-control-config-file";
    r->plugin = kube_plugin_name(plugin);
    return is_configured || (r->config->plugins & KUBE_PLUGIN_BIT(plugin)) == 0
               ? 0
               : reader_fail(r, "the plugin is enabled and needs a configuration");
}

int kube_admission_config_read(struct kube_admission_config *c,
                               const char *path,
                               struct kvs_error *error)
{
    struct reader r = {.config = c, .path = path, .plugin = "", .error = error};
    yyjson_mut_val *root = NULL;
    int err = 0;

    if (path != NULL && path[0] != '\0') {
        c->doc = kube_json_new(kube_json_heap());
        err = c->doc == NULL ? KVS_E_NOMEM : reader_load(&r, path, &root);
        if (err == 0) {
            err = reader_root(&r, root);
        }
    }
    if (err == 0) {
        err = reader_require(&r, KUBE_PLUGIN_EVENT_RATE, c->n_event_limits > 0);
    }
    return err != 0
               ? err
               : reader_require(&r, KUBE_PLUGIN_IMAGE_POLICY, c->image_policy.kubeconfig != NULL);
}

void kube_admission_config_init(struct kube_admission_config *c)
{
    *c = (struct kube_admission_config){.plugins = KUBE_PLUGINS_DEFAULT,
                                        .not_ready_s = KUBE_TOLERATION_S,
                                        .unreachable_s = KUBE_TOLERATION_S,
                                        .allows_privileged = true};
    arena_init(&c->arena, 0);
}

void kube_admission_config_fini(struct kube_admission_config *c)
{
    yyjson_mut_doc_free(c->doc);
    c->doc = NULL;
    arena_fini(&c->arena);
}
