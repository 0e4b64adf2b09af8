/* Builds a volume's files from API objects. */
#include "base/must.h"
#include "kube/node/kubelet/pod/payload.h"

#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/node/kubelet/containers.h"

enum {
    MODE_DEFAULT = 0644,
    MODE_TOKEN = 0600,
    MODE_OF_GROUP = 0440, /* added by fsGroup; these volumes are read-only */
    PATH_MAX_BYTES = 4096,
    NAME_MAX_BYTES = 255,
    TOKEN_DEFAULT_S = 3600,
    REASONS_MAX = 16, /* more than an event has room for */
};

/* A later file of the same path wins. */
struct entry {
    struct kubelet_file file;
    size_t order;
};

/* A volume being put together. All sources are processed, even after an error. */
struct gathering {
    const struct kubelet_pod *pod;
    const struct kubelet_lookup *objects;
    struct arena *arena;
    struct entry *entries;
    size_t n;
    size_t capacity;
    unsigned default_mode;
    int64_t owner; /* of tokens; -1: containers run as several users, or as the image's */
    int64_t group; /* -1: none */
    struct kvs_view reasons[REASONS_MAX]; /* distinct error messages */
    size_t n_reasons;
    struct buf text; /* the current error's message */
    int err;         /* the first error */
};

/* --- errors ----------------------------------------------------------------------------------- */

/* Notes an error, with its text in `g->text`. */
static void note(struct gathering *g, int err)
{
    size_t i = 0;

    if (err == 0) {
        return;
    }
    g->err = g->err == 0 ? err : g->err;
    while (i < g->n_reasons && !view_equal(g->reasons[i], buf_view(&g->text))) {
        i++;
    }
    if (i == g->n_reasons && i < REASONS_MAX) {
        g->reasons[i] = arena_dup(g->arena, buf_view(&g->text));
        g->n_reasons++;
    }
    buf_clear(&g->text);
}

/* One reason as it is, several as "[a, b]". */
static void explain(const struct gathering *g, struct buf *why)
{
    for (size_t i = 0; i < g->n_reasons; i++) {
        buf_append_str(why, i > 0 ? ", " : g->n_reasons > 1 ? "[" : "");
        buf_append_view(why, g->reasons[i]);
    }
    buf_append_str(why, g->n_reasons > 1 ? "]" : "");
}

/* --- files ------------------------------------------------------------------------------------ */

static int check_path(struct kvs_view path, struct buf *why)
{
    const char *text = path.data;

    if (path.len == 0) {
        buf_append_str(why, "invalid path: must not be empty: \"\"");
    } else if (*text == '/') {
        buf_printf(why, "invalid path: must be relative path: %.*s", PRINT_VIEW(path));
    } else if (path.len > PATH_MAX_BYTES) {
        buf_printf(why, "invalid path: must be less than or equal to %d characters",
                   PATH_MAX_BYTES);
    } else {
        return 0;
    }
    return KVS_E_INVALID;
}

/* Appends one path component to the normalized copy. */
static int
add_name(char *clean, size_t *len, struct kvs_view name, struct kvs_view path, struct buf *why)
{
    const char *text = name.data;

    if (name.len == 0 || view_equal_str(name, ".")) {
        return 0;
    }
    if (view_equal_str(name, "..")) {
        buf_printf(why, "invalid path: must not contain '..': %.*s", PRINT_VIEW(path));
        return KVS_E_INVALID;
    }
    if (*len == 0 && name.len > 2 && memcmp(text, "..", 2) == 0) {
        buf_printf(why, "invalid path: must not start with '..': %.*s", PRINT_VIEW(path));
        return KVS_E_INVALID;
    }
    if (name.len > NAME_MAX_BYTES) {
        buf_printf(why, "invalid path: filenames must be less than or equal to %d characters",
                   NAME_MAX_BYTES);
        return KVS_E_INVALID;
    }
    if (*len > 0) {
        clean[(*len)++] = '/';
    }
    memcpy(clean + *len, text, name.len);
    *len += name.len;
    return 0;
}

/* Normalizes the path, and rejects one that leaves the volume. */
static int
clean_path(struct kvs_view path, struct arena *arena, struct kvs_view *ret_path, struct buf *why)
{
    const char *at = path.data;
    const char *end = path.len == 0 ? at : at + path.len;
    char *clean;
    size_t len = 0;
    int err = check_path(path, why);

    if (err != 0) {
        return err;
    }
    clean = arena_alloc(arena, path.len);
    while (err == 0 && at < end) {
        const char *slash = memchr(at, '/', (size_t)(end - at));
        const char *stop = slash == NULL ? end : slash;

        err = add_name(clean, &len, view_make(at, (size_t)(stop - at)), path, why);
        at = slash == NULL ? end : slash + 1;
    }
    if (err == 0 && len == 0) {
        buf_printf(why, "invalid path: must not be empty: \"%.*s\"", PRINT_VIEW(path));
        return KVS_E_INVALID;
    }
    *ret_path = view_make(clean, len);
    return err;
}

static int add_file(struct gathering *g, const struct kubelet_file *file)
{
    struct entry *entry;
    int err;

    if (g->n == g->capacity) {
        size_t capacity = g->capacity == 0 ? 16 : g->capacity * 2;
        struct entry *entries = arena_calloc(g->arena, capacity, sizeof *entries);

        if (g->n > 0) {
            memcpy(entries, g->entries, g->n * sizeof *entries);
        }
        g->entries = entries;
        g->capacity = capacity;
    }
    entry = &g->entries[g->n];
    *entry = (struct entry){.file = *file, .order = g->n};
    err = clean_path(file->path, g->arena, &entry->file.path, &g->text);
    if (err == 0) {
        entry->file.mode |= g->group >= 0 ? MODE_OF_GROUP : 0;
        g->n++;
    }
    return err;
}

/* The mode of an item, or the volume's. */
static unsigned mode_of(const struct gathering *g, yyjson_mut_val *item)
{
    return (unsigned)kube_json_get_int(item, "mode", g->default_mode) & 07777;
}

/* --- configMaps and secrets ------------------------------------------------------------------- */

/* Where an object has its values, and which of them are base64. */
struct values {
    const char *member;
    bool is_base64;
};

static const struct values of_config_maps[] = {{"data", false}, {"binaryData", true}};
static const struct values of_secrets[] = {{"data", true}};

struct object_source {
    enum kubelet_object kind;
    yyjson_mut_val *reference;
    yyjson_mut_val *object; /* NULL: missing, treated as empty */
    const struct values *values;
    size_t n_values;
};

static int add_value(struct gathering *g,
                     const struct values *in,
                     yyjson_mut_val *value,
                     struct kubelet_file f)
{
    int err = 0;

    f.content = kube_json_str(value);
    f.owner = -1;
    if (in->is_base64) {
        err = kubelet_decode(g->arena, f.content, &f.content, &g->text);
    }
    return err != 0 ? err : add_file(g, &f);
}

static int add_all(struct gathering *g, const struct object_source *s)
{
    int err = 0;

    for (size_t i = 0; i < s->n_values; i++) {
        yyjson_mut_val *map = kube_json_get(s->object, s->values[i].member);
        yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(map);
        yyjson_mut_val *key;

        while (err == 0 && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
            err = add_value(
                g, &s->values[i], yyjson_mut_obj_iter_get_val(key),
                (struct kubelet_file){.path = kube_json_str(key), .mode = g->default_mode});
        }
    }
    return err;
}

/* One key under another path. */
static int add_item(struct gathering *g, const struct object_source *s, yyjson_mut_val *item)
{
    struct kvs_view key = kube_json_get_str(item, "key");

    for (size_t i = 0; i < s->n_values; i++) {
        yyjson_mut_val *map = kube_json_get(s->object, s->values[i].member);
        yyjson_mut_val *value = kube_json_get_view(map, key);

        if (value != NULL) {
            return add_value(g, &s->values[i], value,
                             (struct kubelet_file){.path = kube_json_get_str(item, "path"),
                                                   .mode = mode_of(g, item)});
        }
    }
    if (kube_json_get_bool(s->reference, "optional")) {
        return 0;
    }
    buf_printf(&g->text, "%s: %.*s",
               s->kind == KUBELET_SECRET ? "references non-existent secret key"
                                         : "configmap references non-existent config key",
               PRINT_VIEW(key));
    return KVS_E_NOT_FOUND;
}

static void add_object(struct gathering *g,
                       enum kubelet_object kind,
                       yyjson_mut_val *reference,
                       const char *name)
{
    struct object_source s = {
        .kind = kind,
        .reference = reference,
        .values = kind == KUBELET_SECRET ? of_secrets : of_config_maps,
        .n_values = kind == KUBELET_SECRET ? ARRAY_LEN(of_secrets) : ARRAY_LEN(of_config_maps),
    };
    yyjson_mut_val *items = kube_json_get(reference, "items");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(items);
    yyjson_mut_val *item;
    int err = kubelet_lookup(g->objects, kind, reference, kube_json_get_str(reference, name),
                             &s.object, &g->text);

    if (err == 0 && yyjson_mut_arr_size(items) == 0) {
        err = add_all(g, &s);
    }
    while (err == 0 && (item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        err = add_item(g, &s, item);
    }
    note(g, err);
}

/* --- the pod itself --------------------------------------------------------------------------- */

static void add_downward(struct gathering *g, yyjson_mut_val *source)
{
    JSON_EACH(item, kube_json_get(source, "items")) {
        yyjson_mut_val *field = kube_json_get(item, "fieldRef");
        yyjson_mut_val *resource = kube_json_get(item, "resourceFieldRef");
        struct kubelet_file file = {
            .path = kube_json_get_str(item, "path"),
            .mode = mode_of(g, item),
            .owner = -1,
        };
        int err = 0;

        if (kube_json_is_set(field)) {
            err = kubelet_downward_metadata(g->pod->pod, kube_json_get_str(field, "fieldPath"),
                                            g->arena, &file.content, &g->text);
        } else if (kube_json_is_set(resource)) {
            err = kubelet_downward_resource(g->pod, NULL, resource, g->arena, &file.content,
                                            &g->text);
        }
        note(g, err != 0 ? err : add_file(g, &file));
    }
}

/* Tokens, keys and certificates belong to the pod's user, if that is known. */
static void add_private(struct gathering *g, struct kvs_view path, struct kubelet_file file)
{
    file.path = path;
    file.mode = g->owner >= 0 || g->group >= 0 ? MODE_TOKEN : g->default_mode;
    file.owner = g->owner;
    note(g, add_file(g, &file));
}

static void add_token(struct gathering *g, yyjson_mut_val *source)
{
    const struct kubelet_file file = {
        .is_token = true,
        .audience = kube_json_get_str(source, "audience"),
        .expiration_s = kube_json_get_int(source, "expirationSeconds", TOKEN_DEFAULT_S),
    };

    add_private(g, kube_json_get_str(source, "path"), file);
}

static void add_certificate(struct gathering *g, yyjson_mut_val *source, size_t index)
{
    static const struct {
        const char *member;
        bool has_key;
        bool has_chain;
    } files[] = {{"credentialBundlePath", true, true},
                 {"keyPath", true, false},
                 {"certificateChainPath", false, true}};

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        struct kvs_view path = kube_json_get_str(source, files[i].member);
        const struct kubelet_file file = {
            .has_key = files[i].has_key, .has_chain = files[i].has_chain, .source_index = index};

        if (path.len > 0) {
            add_private(g, path, file);
        }
    }
}

/* The user that all containers run as; -1 if they differ, or the image decides. */
static int64_t common_user(yyjson_mut_val *pod)
{
    yyjson_mut_val *context = kube_json_get(kube_json_get(pod, "spec"), "securityContext");
    int64_t of_pod = kube_json_get_int(context, "runAsUser", -1);
    struct kubelet_containers all = kubelet_containers(pod);
    yyjson_mut_val *container;
    int64_t common = -1;

    while ((container = kubelet_containers_next(&all)) != NULL) {
        int64_t user =
            kube_json_get_int(kube_json_get(container, "securityContext"), "runAsUser", of_pod);

        if (user < 0 || (common >= 0 && user != common)) {
            return -1;
        }
        common = user;
    }
    return common;
}

/* --- volumes ---------------------------------------------------------------------------------- */

static void add_projected(struct gathering *g, yyjson_mut_val *volume)
{
    JSON_EACH(source, kube_json_get(volume, "sources")) {
        yyjson_mut_val *secret = kube_json_get(source, "secret");
        yyjson_mut_val *config_map = kube_json_get(source, "configMap");
        yyjson_mut_val *downward = kube_json_get(source, "downwardAPI");
        yyjson_mut_val *token = kube_json_get(source, "serviceAccountToken");
        yyjson_mut_val *bundle = kube_json_get(source, "clusterTrustBundle");
        yyjson_mut_val *certificate = kube_json_get(source, "podCertificate");

        if (kube_json_is_set(secret)) {
            add_object(g, KUBELET_SECRET, secret, "name");
        } else if (kube_json_is_set(config_map)) {
            add_object(g, KUBELET_CONFIG_MAP, config_map, "name");
        } else if (kube_json_is_set(downward)) {
            add_downward(g, downward);
        } else if (kube_json_is_set(token)) {
            add_token(g, token);
        } else if (kube_json_is_set(bundle)) {
            add_private(g, kube_json_get_str(bundle, "path"),
                        (struct kubelet_file){.trust_bundle = bundle});
        } else if (kube_json_is_set(certificate)) {
            add_certificate(g, certificate, JSON_INDEX(source));
        } else if (!kube_json_is_empty(source)) { /* a dropped field leaves an empty source */
            buf_append_str(&g->text, "a source of the projected volume is of an unknown type");
            note(g, KVS_E_UNSUPPORTED);
        }
    }
}

static const struct {
    const char *member;
    enum { OF_CONFIG_MAP, OF_SECRET, OF_POD, OF_SEVERAL } kind;
} kinds[] = {
    {"configMap", OF_CONFIG_MAP},
    {"secret", OF_SECRET},
    {"downwardAPI", OF_POD},
    {"projected", OF_SEVERAL},
};

static size_t kind_of(yyjson_mut_val *volume)
{
    size_t i = 0;

    while (i < ARRAY_LEN(kinds) && !kube_json_is_set(kube_json_get(volume, kinds[i].member))) {
        i++;
    }
    return i;
}

bool kubelet_has_payload(yyjson_mut_val *volume)
{
    return kind_of(volume) < ARRAY_LEN(kinds);
}

static int entry_order(const void *a, const void *b)
{
    const struct entry *one = a;
    const struct entry *other = b;
    int order = view_compare(one->file.path, other->file.path);

    return order != 0 ? order : one->order < other->order ? -1 : one->order > other->order;
}

/* Sorts by path, and keeps the last file of each path. */
static struct kubelet_payload finish(struct gathering *g)
{
    struct kubelet_file *files = arena_calloc(g->arena, g->n, sizeof *files);
    size_t n = 0;

    if (g->n > 0) {
        qsort(g->entries, g->n, sizeof *g->entries, entry_order);
    }
    for (size_t i = 0; i < g->n; i++) {
        if (i + 1 == g->n || !view_equal(g->entries[i].file.path, g->entries[i + 1].file.path)) {
            files[n++] = g->entries[i].file;
        }
    }
    return (struct kubelet_payload){.files = files, .n = n, .group = g->group};
}

int kubelet_payload(const struct kubelet_pod *pod,
                    const struct kubelet_lookup *objects,
                    yyjson_mut_val *volume,
                    struct arena *arena,
                    struct kubelet_payload *ret_payload,
                    struct buf *why)
{
    yyjson_mut_val *spec = kube_json_get(pod->pod, "spec");
    size_t kind = kind_of(volume);
    yyjson_mut_val *source;
    struct gathering g = {
        .pod = pod,
        .objects = objects,
        .arena = arena,
        .owner = common_user(pod->pod),
        .group = kube_json_get_int(kube_json_get(spec, "securityContext"), "fsGroup", -1),
    };
    int err;

    if (kind == ARRAY_LEN(kinds)) {
        buf_append_str(why,
                       "the volume is not a configMap, secret, downwardAPI or projected volume");
        return KVS_E_UNSUPPORTED;
    }
    source = kube_json_get(volume, kinds[kind].member);
    g.default_mode = (unsigned)kube_json_get_int(source, "defaultMode", MODE_DEFAULT) & 07777;
    buf_init(&g.text);
    switch (kinds[kind].kind) {
    case OF_CONFIG_MAP:
        add_object(&g, KUBELET_CONFIG_MAP, source, "name");
        break;
    case OF_SECRET:
        add_object(&g, KUBELET_SECRET, source, "secretName");
        break;
    case OF_POD:
        add_downward(&g, source);
        break;
    case OF_SEVERAL:
        add_projected(&g, source);
        break;
    }
    buf_fini(&g.text);
    err = g.err;
    if (err == 0) {
        *ret_payload = finish(&g);
    } else {
        explain(&g, why);
    }
    return err;
}
