#include "kube/api/manifests.h"

#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/error.h"
#include "base/path.h"
#include "base/text_file.h"
#include "kube/api/manifest_folder.h"
#include "kube/object/json/yaml.h"

enum { NOT_FOUND = 404, CONFLICT = 409, PATH_LEN_MAX = 1024 };

struct manifests {
    struct kube_manifests_options options;
    struct manifest_folder files;
    int at;         /* in them; -1: the server's own object, -2: nothing yet */
    bool replacing; /* that is there, perhaps from an earlier version */
    char path[PATH_LEN_MAX];
    struct buf text;
    struct kvs_view documents; /* of it, those that are to come */
    struct buf body;           /* of the request */
    struct arena arena;        /* of one object */
    struct kube_route route;
    struct kube_query query;
    struct kube_request request;
};

static int manifests_next(struct manifests *m);

static int manifests_error(struct manifests *m, int code, const char *why)
{
    return m->path[0] == '\0' ? error_set(m->options.error, code, "%s", why)
                              : error_set(m->options.error, code, "%.120s: %s", m->path, why);
}

static void manifests_free(struct manifests *m)
{
    manifest_folder_fini(&m->files);
    buf_fini(&m->text);
    buf_fini(&m->body);
    arena_fini(&m->arena);
    kvs_free(m);
}

/* --- reading ---------------------------------------------------------------------------------- */

static int manifests_read(struct manifests *m, const char *path)
{
    (void)path_format(m->path, sizeof m->path, "%s", path);
    return text_file_read(path, KUBE_JSON_BYTES_MAX, &m->text, m->options.error);
}

/* The items of a list become documents, in front of those that are to come. */
static int manifests_unpack(struct manifests *m, yyjson_mut_val *items)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(items);
    yyjson_mut_val *item;
    struct buf text;
    int err = 0;

    buf_init(&text);
    while (err == 0 && (item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        err = kube_json_write(&text, item);
        buf_append_str(&text, "\n---\n");
    }
    buf_append_view(&text, m->documents);
    err = text.failed ? KVS_E_NOMEM : err;
    buf_fini(&m->text);
    m->text = text;
    m->documents = buf_view(&m->text);
    return err;
}

/* The file's next object becomes the document's root: NULL if there is none. */
static int manifests_read_object(struct manifests *m, yyjson_mut_doc *doc)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_error why = {0};
    yyjson_mut_val *root = NULL;
    struct kvs_view text;
    int err = 0;

    while (err == 0 && root == NULL && kube_yaml_next(&m->documents, &text)) {
        err = kube_yaml_read_into(doc, text, &limits, &root, NULL, &why);
        if (err != 0) {
            return err == KVS_E_NOMEM ? err : manifests_error(m, err, why.msg);
        }
        if (kube_json_get(root, "items") != NULL) {
            err = manifests_unpack(m, kube_json_get(root, "items"));
            root = NULL;
        } else if (yyjson_mut_is_null(root)) {
            root = NULL; /* comments only */
        }
    }
    yyjson_mut_doc_set_root(doc, root);
    return err;
}

/* Likewise, of this file and those behind it. */
static int manifests_read_next(struct manifests *m, yyjson_mut_doc *doc)
{
    char path[PATH_LEN_MAX];
    int err = manifests_read_object(m, doc);

    while (err == 0 && yyjson_mut_doc_get_root(doc) == NULL && ++m->at < m->files.n) {
        (void)path_format(path, sizeof path, "%s/%s", m->options.folder, m->files.names[m->at]);
        err = manifests_read(m, path);
        m->documents = buf_view(&m->text);
        err = err == 0 ? manifests_read_object(m, doc) : err;
    }
    return err;
}

/* --- one object ------------------------------------------------------------------------------- */

/* "apps/v1" and "Deployment" */
static const struct kube_resource *manifests_resource(yyjson_mut_val *root)
{
    struct kvs_view api = kube_json_get_str(root, "apiVersion");
    const char *slash = api.len > 0 ? memchr(api.data, '/', api.len) : NULL;
    size_t group = slash != NULL ? (size_t)(slash - (const char *)api.data) : 0;
    size_t skip = slash != NULL ? group + 1 : 0;

    return kube_resource_by_kind(view_make(api.data, group),
                                 view_make((const char *)api.data + skip, api.len - skip),
                                 kube_json_get_str(root, "kind"));
}

static int manifests_unknown(struct manifests *m)
{
    return manifests_error(m, KVS_E_INVALID, "unknown apiVersion or kind");
}

static int manifests_submit(struct manifests *m);

static void manifests_answered(struct kube_request *q)
{
    struct manifests *m = container_of(q, struct manifests, request);
    bool asked = m->route.action == KUBE_ACTION_GET;
    bool missing = asked && q->status.code == NOT_FOUND;
    bool exists = q->status.code == CONFLICT;
    int err = 0;

    if (q->status.code != 0 && !exists && !missing) {
        buf_append_u8(&q->status.message, 0);
        err = manifests_error(m, KVS_E_INVALID,
                              q->status.message.failed ? "out of memory"
                                                       : (const char *)q->status.message.data);
    }
    kube_request_fini(q);
    m->replacing = m->at == -1 && exists && !m->replacing;
    m->at -= m->replacing; /* the same once more */
    if (err == 0 && missing) {
        m->route.action = KUBE_ACTION_CREATE;
        m->route.name = view_make(NULL, 0);
        err = manifests_submit(m);
        if (err == 0) {
            return;
        }
    }
    err = err != 0 ? err : manifests_next(m);
    if (err != 0 || m->at == m->files.n) {
        struct kube_manifests_options o = m->options;

        manifests_free(m);
        o.cb(o.ctx, err);
    }
}

static int manifests_submit(struct manifests *m)
{
    struct kube_request *q = &m->request;
    int err;

    kube_request_init(q);
    q->cb = manifests_answered;
    q->arena = &m->arena;
    q->route = &m->route;
    q->query = &m->query;
    q->media = KUBE_MEDIA_JSON;
    q->user_agent = VIEW_LITERAL("kube-apiserver");
    q->body = m->route.action == KUBE_ACTION_GET ? view_make(NULL, 0) : buf_view(&m->body);
    err = kube_registry_submit(m->options.registry, q);
    if (err != 0) {
        kube_request_fini(q);
    }
    return err;
}

/* Files' objects are asked for first: that one of them exists is not always what its creation would
 * be refused for, such as a service whose address is taken, by itself. */
static int manifests_create(struct manifests *m, yyjson_mut_val *root)
{
    struct kvs_view namespace = kube_json_get_str(kube_json_get(root, "metadata"), "namespace");
    const struct kube_resource *resource = manifests_resource(root);
    int err;

    if (resource == NULL) {
        return manifests_unknown(m);
    }
    buf_clear(&m->body);
    err = kube_json_write(&m->body, root);
    if (err != 0 || m->body.failed) {
        return KVS_E_NOMEM;
    }
    m->route = (struct kube_route){
        .kind = KUBE_ROUTE_RESOURCE, .resource = resource, .action = KUBE_ACTION_CREATE};
    if (resource->namespaced) {
        m->route.namespace = namespace.len > 0 ? namespace : view_str("default");
    }
    if (m->replacing || m->at >= 0) {
        m->route.action = m->replacing ? KUBE_ACTION_UPDATE : KUBE_ACTION_GET;
        m->route.name = kube_json_get_str(kube_json_get(root, "metadata"), "name");
    }
    return manifests_submit(m);
}

/* The next object is under way, or all are done: then `at` is behind the last file. */
static int manifests_next(struct manifests *m)
{
    yyjson_alc alc;
    yyjson_mut_doc *doc;
    int err;

    arena_reset(&m->arena);
    alc = kube_json_arena(&m->arena);
    doc = kube_json_new(&alc);
    if (doc == NULL) {
        return KVS_E_NOMEM;
    }
    if (m->at < -1) {
        m->at++;
        err = kube_trust_describe(&m->options.trust, doc, m->options.error);
    } else {
        err = manifests_read_next(m, doc);
    }
    return err != 0 || m->at == m->files.n ? err
                                           : manifests_create(m, yyjson_mut_doc_get_root(doc));
}

/* --- all of them ------------------------------------------------------------------------------ */

/* Editors leave other files beside them. */
static bool manifests_is_one(const char *name)
{
    const char *dot = strrchr(name, '.');

    return name[0] != '.' && dot != NULL &&
           (strcmp(dot, ".yaml") == 0 || strcmp(dot, ".yml") == 0 || strcmp(dot, ".json") == 0);
}

static int manifests_new(const struct kube_manifests_options *options,
                         struct manifests **ret_manifests)
{
    struct manifests *m = kvs_calloc(1, sizeof *m);
    int err = 0;

    if (m == NULL) {
        return KVS_E_NOMEM;
    }
    m->options = *options;
    m->at = -2;
    m->query.grace_period_s = -1;
    arena_init(&m->arena, 0);
    buf_init(&m->text);
    buf_init(&m->body);
    if (options->folder != NULL) {
        err = manifest_folder_list(&m->files, options->folder, manifests_is_one, options->error);
    }
    if (err != 0) {
        manifests_free(m);
        return err;
    }
    *ret_manifests = m;
    return 0;
}

int kube_manifests_start(const struct kube_manifests_options *options)
{
    struct manifests *m;
    int err = manifests_new(options, &m);

    if (err == 0 && (err = manifests_next(m)) != 0) {
        manifests_free(m);
    }
    return err;
}

int kube_manifests_check(const char *folder, struct kvs_error *error)
{
    const struct kube_manifests_options options = {.folder = folder, .error = error};
    struct manifests *m;
    int err = manifests_new(&options, &m);

    if (err != 0) {
        return err;
    }
    for (m->at = -1; err == 0 && m->at < m->files.n; arena_reset(&m->arena)) {
        const yyjson_alc alc = kube_json_arena(&m->arena);
        yyjson_mut_doc *doc = kube_json_new(&alc);

        err = doc == NULL ? KVS_E_NOMEM : manifests_read_next(m, doc);
        if (err == 0 && m->at < m->files.n &&
            manifests_resource(yyjson_mut_doc_get_root(doc)) == NULL) {
            err = manifests_unknown(m);
        }
    }
    manifests_free(m);
    return err;
}
