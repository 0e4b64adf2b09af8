#include "kube/node/kubelet/driver/runtime/pulls.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/listing.h"
#include "kube/node/kubelet/driver/runtime/providers.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/images/image_name.h"
#include "kube/object/volume/csi.h"

#define RECORDS "pulled"
#define INTENTS "pulling"
#define PREFIX  "sha256-"

enum { NAME_BYTES = sizeof PREFIX - 1 + CSI_HASH_BYTES };

static bool is_on(const struct kubelet *k)
{
    return kube_gates_is_on(&k->settings.gates, KUBE_GATE_KubeletEnsureSecretPulledImages);
}

/* --- files ------------------------------------------------------------------------------------ */

static const char *name_for(const char *key, char name[NAME_BYTES])
{
    memcpy(name, PREFIX, sizeof PREFIX);
    csi_hash(view_str(key), name + strlen(PREFIX));
    return name;
}

static const char *
path_of(const struct kubelet *k, const char *folder, const char *name, char path[PATH_BYTES])
{
    (void)path_format(path, PATH_BYTES, "%s/image_manager/%s/%s", k->options.root_dir, folder,
                      name);
    return path;
}

static const char *record_path(const struct kubelet *k, const char *id, char path[PATH_BYTES])
{
    char name[NAME_BYTES];

    return path_of(k, RECORDS, name_for(id, name), path);
}

/* An empty object if the file is missing or damaged. */
static yyjson_mut_val *load(struct kube_edit *e, const char *path)
{
    yyjson_doc *doc = yyjson_read_file(path, 0, NULL, NULL);
    yyjson_mut_val *root = yyjson_val_mut_copy(e->doc, yyjson_doc_get_root(doc));

    yyjson_doc_free(doc);
    return yyjson_mut_is_obj(root) ? root : edit_new(e);
}

static int save(struct kube_edit *e,
                const char *path,
                const char *kind,
                yyjson_mut_val *object,
                struct kvs_error *error)
{
    char folder[PATH_BYTES];
    BUF(json);
    int err;

    (void)path_format(folder, sizeof folder, "%.*s", (int)(strrchr(path, '/') - path), path);
    edit_text(e, object, "apiVersion", view_str("kubelet.config.k8s.io/v1beta1"));
    edit_text(e, object, "kind", view_str(kind));
    err = e->failed ? KVS_E_NOMEM : kube_json_write(&json, object);
    if (err == 0) {
        (void)file_make_dirs(folder, 0700);
        errno =
            file_replace(path, buf_view(&json), &(struct file_options){.mode = 0600, .sync = true});
        err = errno == 0 ? 0 : folder_fail(error, path);
    }
    return err;
}

static bool
save_record(const struct kubelet *k, struct kube_edit *e, const char *id, yyjson_mut_val *record)
{
    struct kvs_error error = {.msg = "out of memory"};
    char path[PATH_BYTES];

    edit_text(e, record, "imageRef", view_str(id));
    edit_time(e, record, "lastUpdatedTime", kubelet_now_ms(k) / 1000);
    if (save(e, record_path(k, id, path), "ImagePulledRecord", record, &error) != 0) {
        log_warn(k->log, "cannot record an image pull", LOG_STR("why", error.msg));
        return false;
    }
    return true;
}

/* --- pulling ---------------------------------------------------------------------------------- */

void pulls_begin(struct pull *pull,
                 const struct pod *p,
                 int container,
                 const char *image,
                 const Cri__Image *present)
{
    struct kube_edit *e = &pull->edit;
    char name[NAME_BYTES];
    char text[PATH_BYTES];
    yyjson_mut_val *intent;

    if (!is_on(p->kubelet)) {
        return;
    }
    e->doc = kube_json_new(kube_json_heap());
    (void)snprintf(text, sizeof text, "%s %d %s", p->worker->uid, container, image);
    (void)path_of(p->kubelet, INTENTS, name_for(text, name), text);
    pull->intent = yyjson_mut_get_str(yyjson_mut_strcpy(e->doc, text));
    pull->name = yyjson_mut_get_str(yyjson_mut_strcpy(e->doc, image));
    intent = edit_new(e);
    edit_text(e, intent, "image", view_str(image));
    if (present != NULL) {
        edit_text(e, intent, "previousImageRef", view_str(present->id));
    }
    pull->intended = intent;
}

int pulls_try(struct pull *pull, const struct kubelet_credential *c, struct kvs_error *error)
{
    pull->puller = pull->intent != NULL ? kubelet_puller(&pull->edit, c) : NULL;
    if (pull->puller == NULL) {
        return pull->edit.failed ? KVS_E_NOMEM : 0;
    }
    return save(&pull->edit, pull->intent, "ImagePullIntent", pull->intended, error);
}

static bool record_pull(struct pull *pull, const struct kubelet *k, const char *id)
{
    char path[PATH_BYTES];
    yyjson_mut_val *record = load(&pull->edit, record_path(k, id, path));
    const char *repository;
    ARENA(arena);

    repository = kubelet_repository(pull->name, &arena);
    if (!kubelet_pull_record_allows(record, pull->puller)) {
        kubelet_pull_record_add(&pull->edit, record, repository, pull->puller);
    } else if (utimensat(AT_FDCWD, path, NULL, 0) == 0) {
        return true; /* A sweep goes by its time. Saving it would block the loop in a sync. */
    }
    return save_record(k, &pull->edit, id, record);
}

void pulls_end(struct pull *pull, const struct kubelet *k, const Cri__Image *image)
{
    if (pull->intent != NULL && (image == NULL || record_pull(pull, k, image->id))) {
        (void)unlink(pull->intent);
    }
}

/* --- checking --------------------------------------------------------------------------------- */

static bool may_have_brought(yyjson_mut_val *intent, const Cri__Image *image)
{
    const char *name = cri_text(kube_json_get_str(intent, "image").data);
    BUF(full);

    if (kube_json_is(intent, "previousImageRef", image->id) ||
        kubelet_image_name_fault(name) != NULL) {
        return false;
    }
    kubelet_image_name_full(name, &full);
    return cri_image_is_named(image, (const char *)full.data);
}

/* False for a preloaded image. One from an unfinished pull gets a record that allows nobody;
 * `e->failed` is set if that cannot be done. */
static bool was_pulled(const struct kubelet *k, struct kube_edit *e, const Cri__Image *image)
{
    char path[PATH_BYTES];
    struct listing intents;
    bool found = false;
    int failure;

    if (access(record_path(k, image->id, path), F_OK) == 0 || errno != ENOENT) {
        return true;
    }
    failure = listing_read(&intents, path_of(k, INTENTS, "", path), PREFIX);
    for (size_t i = 0; i < intents.n && !found; i++) {
        found =
            may_have_brought(load(e, path_of(k, INTENTS, intents.entries[i].name, path)), image);
    }
    listing_fini(&intents);
    if ((failure != 0 && failure != ENOENT) ||
        (found && !save_record(k, e, image->id, edit_new(e)))) {
        e->failed = true;
    }
    return found || e->failed;
}

static bool has_pulled(struct pod *p,
                       const char *name,
                       yyjson_mut_val *record,
                       struct kube_edit *e,
                       struct arena *arena)
{
    const struct kubelet_lookup objects = references_lookup(p);
    const struct kubelet_credential own = {.account = providers_account(p)};
    bool found = kubelet_pull_record_allows(record, kubelet_puller(e, &own));
    struct kubelet_credentials all;
    BUF(missing);

    if (!found) {
        kubelet_credentials(pod_object(p), &objects, NULL, name, arena, &all, &missing);
        for (size_t i = 0; i < all.n && !found; i++) {
            found = kubelet_pull_record_allows(record, kubelet_puller(e, &all.items[i]));
        }
    }
    return found;
}

bool pulls_need_references(const struct pod *p)
{
    return is_on(p->kubelet) && (providers_use_accounts(p->kubelet) ||
                                 !kube_json_is_empty(kube_json_get(
                                     kube_json_get(pod_object(p), "spec"), "imagePullSecrets")));
}

bool pulls_allow(struct pod *p, const char *name, const Cri__Image *image)
{
    const struct kubelet *k = p->kubelet;
    struct kube_edit e = {0};
    char path[PATH_BYTES];
    const char *repository;
    ARENA(arena);
    bool allows;

    if (!is_on(k)) {
        return true;
    }
    e.doc = kube_json_new(kube_json_heap());
    repository = kubelet_repository(name, &arena);
    allows = !kubelet_pull_must_verify(k->settings.pull_policy, k->settings.pull_allowlist,
                                       repository, was_pulled(k, &e, image)) ||
             has_pulled(p, name, load(&e, record_path(k, image->id, path)), &e, &arena);
    yyjson_mut_doc_free(e.doc);
    return allows;
}

/* --- cleaning up ------------------------------------------------------------------------------ */

/* `kept` is a sequence of names. */
static void
remove_older(const struct kubelet *k, const char *folder, int64_t than_ms, struct kvs_view kept)
{
    char path[PATH_BYTES];
    struct listing files;
    struct stat st;

    (void)listing_read(&files, path_of(k, folder, "", path), PREFIX);
    for (size_t i = 0; i < files.n; i++) {
        const char *name = files.entries[i].name;

        if ((kept.len == 0 || memmem(kept.data, kept.len, name, strlen(name)) == NULL) &&
            stat(path_of(k, folder, name, path), &st) == 0 && st.st_mtime + 1 < than_ms / 1000) {
            (void)unlink(path);
        }
    }
    listing_fini(&files);
}

void pulls_sweep(const struct kubelet *k, const Cri__ListImagesResponse *list, int64_t listed_ms)
{
    struct kube_edit e = {.doc = is_on(k) ? kube_json_new(kube_json_heap()) : NULL};
    char name[NAME_BYTES];
    BUF(kept);

    if (e.doc == NULL) {
        return;
    }
    for (size_t i = 0; i < list->n_images; i++) {
        if (was_pulled(k, &e, list->images[i])) {
            buf_append_str(&kept, name_for(list->images[i]->id, name));
        }
    }
    if (!e.failed) {
        remove_older(k, RECORDS, listed_ms, buf_view(&kept));
        remove_older(k, INTENTS, k->node.began_ms, view_str(""));
    }
    yyjson_mut_doc_free(e.doc);
}
