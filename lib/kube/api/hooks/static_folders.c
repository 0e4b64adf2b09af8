#include "kube/api/hooks/static_folders.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/metrics.h"
#include "base/path.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/api/manifest_folder.h"

enum { LOOK_MS = 1000 };

static const struct {
    enum kube_plugin id;
    enum kube_resource_id kinds[2];
} plugins[] = {
    {KUBE_PLUGIN_MUTATING_POLICY,
     {KUBE_RES_MUTATING_ADMISSION_POLICY, KUBE_RES_MUTATING_ADMISSION_POLICY_BINDING}},
    {KUBE_PLUGIN_MUTATING_WEBHOOK, {KUBE_RES_MUTATING_WEBHOOK_CONFIGURATION}},
    {KUBE_PLUGIN_VALIDATING_POLICY,
     {KUBE_RES_VALIDATING_ADMISSION_POLICY, KUBE_RES_VALIDATING_ADMISSION_POLICY_BINDING}},
    {KUBE_PLUGIN_VALIDATING_WEBHOOK, {KUBE_RES_VALIDATING_WEBHOOK_CONFIGURATION}},
};

struct reading {
    struct buf files;
    struct kvs_error error;
    int err;
};

struct static_folders {
    struct kube_api *api; /* NULL: the server has gone, and the end of `work` frees the rest */
    struct loop_timer timer;
    struct loop_work work;
    bool is_reading; /* a worker thread owns `readings` */
    struct reading readings[ARRAY_LEN(plugins)];
    struct static_folder folders[ARRAY_LEN(plugins)];
};

static bool is_manifest(const char *name)
{
    const char *dot = strrchr(name, '.');

    return dot != NULL && (strcasecmp(dot, ".yaml") == 0 || strcasecmp(dot, ".yml") == 0 ||
                           strcasecmp(dot, ".json") == 0);
}

static int
file_append(const char *folder, const char *name, struct buf *to, struct kvs_error *error)
{
    char path[PATH_MAX];
    struct stat about;
    BUF(text);
    int err;

    if (!path_format(path, sizeof path, "%s/%s", folder, name)) {
        return error_errno(error, path);
    }
    if (stat(path, &about) == 0 && !S_ISREG(about.st_mode)) {
        return S_ISDIR(about.st_mode) ? 0
                                      : error_set(error, KVS_E_IO, "%s: not a regular file", path);
    }
    err = text_file_read(path, KUBE_JSON_BYTES_MAX, &text, error);
    if (err != 0 || text.len == 0) {
        return err;
    }
    if (memchr(text.data, 0, text.len) != NULL) {
        return error_set(error, KVS_E_MALFORMED, "%s: not a text file", path);
    }
    if (to->len + text.len > KUBE_JSON_BYTES_MAX) {
        return error_set(error, KVS_E_TOO_LONG, "%s: more than 3 MiB of manifests", folder);
    }
    buf_append(to, path, strlen(path) + 1);
    buf_append_view(to, buf_view(&text));
    buf_append_u8(to, 0);
    return to->failed ? KVS_E_NOMEM : 0;
}

static void folder_read(const char *path, struct reading *r)
{
    struct manifest_folder files = {0};

    *r = (struct reading){.error.msg = "out of memory"};
    r->err = manifest_folder_list(&files, path, is_manifest, &r->error);
    for (int i = 0; r->err == 0 && i < files.n; i++) {
        r->err = file_append(path, files.names[i], &r->files, &r->error);
    }
    manifest_folder_fini(&files);
}

/* Uses up the folder's reading, whose `error` describes a fault. Returns each fault once. */
static int folder_load(struct static_folders *all, size_t i)
{
    struct static_folder *f = &all->folders[i];
    struct static_set next = {.kinds = {plugins[i].kinds[0], plugins[i].kinds[1]}};
    KVS_CLEANUP(buf_fini) struct buf files = all->readings[i].files;
    struct kvs_error *error = &all->readings[i].error;
    int err = all->readings[i].err;
    struct kvs_view seen = err == 0 ? buf_view(&files) : view_str(error->msg);

    buf_init(&all->readings[i].files);
    if (f->n_loads > 0 && view_equal(seen, buf_view(&f->seen))) {
        return 0;
    }
    buf_clear(&f->seen);
    buf_append_view(&f->seen, seen);
    if (err == 0) {
        err = static_set_read(&next, seen, kube_registry_gates(all->api->registry), error);
    }
    if (err != 0) {
        static_set_fini(&next);
        f->n_failures++;
        return err;
    }
    static_set_fini(&f->set);
    f->set = next;
    f->n_loads++;
    log_info(all->api->log, "loaded admission manifests", LOG_STR("folder", f->path),
             LOG_U64("objects", next.objects[0].count + next.objects[1].count));
    return 0;
}

static void folders_read(struct loop_work *work)
{
    struct static_folders *all = container_of(work, struct static_folders, work);

    for (size_t i = 0; i < ARRAY_LEN(plugins); i++) {
        if (all->folders[i].path != NULL) {
            folder_read(all->folders[i].path, &all->readings[i]);
        }
    }
}

static void folders_load(struct loop_work *work)
{
    struct static_folders *all = container_of(work, struct static_folders, work);

    all->is_reading = false;
    if (all->api == NULL) {
        static_folders_free(all);
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(plugins); i++) {
        if (all->folders[i].path != NULL && folder_load(all, i) != 0) {
            log_error(all->api->log,
                      "cannot load admission manifests; the previous ones still apply",
                      LOG_STR("error", all->readings[i].error.msg));
        }
    }
}

static void folders_look(struct loop_timer *t)
{
    struct static_folders *all = container_of(t, struct static_folders, timer);

    if (all->is_reading) {
        return;
    }
    all->is_reading = true;
    if (loop_work_submit(all->api->loop, &all->work) != 0) {
        folders_read(&all->work);
        folders_load(&all->work);
    }
}

static int folders_new(struct kube_api *api, struct kvs_error *error)
{
    struct static_folders *all;

    if (!kube_gates_is_on(kube_registry_gates(api->registry),
                          KUBE_GATE_ManifestBasedAdmissionControlConfig)) {
        return error_set(
            error, KVS_E_INVALID,
            "staticManifestsDir needs the feature gate ManifestBasedAdmissionControlConfig");
    }
    all = kvs_calloc(1, sizeof *all);
    if (all == NULL) {
        return KVS_E_NOMEM;
    }
    all->api = api;
    all->work = (struct loop_work){folders_read, folders_load};
    api->static_folders = all;
    loop_timer_init(api->loop, &all->timer, folders_look);
    loop_timer_start_repeat(&all->timer, LOOK_MS, LOOK_MS);
    return 0;
}

int static_folders_open(struct kube_api *api,
                        const struct kube_admission_config *config,
                        struct kvs_error *error)
{
    int err = 0;

    for (size_t i = 0; err == 0 && config != NULL && i < ARRAY_LEN(plugins); i++) {
        const char *path = config->manifest_folders[plugins[i].id];

        if (path != NULL && api->static_folders == NULL) {
            err = folders_new(api, error);
        }
        if (path != NULL && api->static_folders != NULL) {
            struct reading *r = &api->static_folders->readings[i];

            api->static_folders->folders[i].path = path;
            folder_read(path, r);
            err = folder_load(api->static_folders, i);
            err = err == 0 ? 0 : error_set(error, err, "%s", r->error.msg);
        }
    }
    return err;
}

void static_folders_free(struct static_folders *all)
{
    if (all == NULL) {
        return;
    }
    loop_timer_stop(&all->timer);
    all->api = NULL;
    if (all->is_reading) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(plugins); i++) {
        static_set_fini(&all->folders[i].set);
        buf_fini(&all->folders[i].seen);
        buf_fini(&all->readings[i].files);
    }
    kvs_free(all);
}

const struct static_folder *static_folders_of(const struct static_folders *all,
                                              enum kube_plugin plugin)
{
    static const struct static_folder none;

    for (size_t i = 0; all != NULL && i < ARRAY_LEN(plugins); i++) {
        if (plugins[i].id == plugin) {
            return &all->folders[i];
        }
    }
    return &none;
}

void static_folders_metrics(const struct static_folders *all, struct buf *to)
{
    static const char name[] =
        "apiserver_manifest_admission_config_controller_automatic_reloads_total";

    if (all == NULL) {
        return;
    }
    metrics_head(to, name, "counter",
                 "[ALPHA] Loads of admission manifests, by plugin and result.");
    for (size_t i = 0; i < ARRAY_LEN(plugins); i++) {
        const char *plugin = kube_plugin_name(plugins[i].id);

        buf_printf(to, "%s{plugin=\"%s\",status=\"failure\"} %" PRIu64 "\n", name, plugin,
                   all->folders[i].n_failures);
        buf_printf(to, "%s{plugin=\"%s\",status=\"success\"} %" PRIu64 "\n", name, plugin,
                   all->folders[i].n_loads);
    }
}
