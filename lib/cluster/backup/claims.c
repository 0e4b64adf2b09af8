#include "cluster/backup/claims.h"

#include <linux/magic.h>
#include <stdlib.h>
#include <sys/vfs.h>

#include "base/must.h"
#include "cluster/script/files.h"
#include "cluster/script/printable.h"
#include "kube/object/json/fields.h"
#include "kube/object/pod/needs.h"

#define VOLUMES "/api/v1/persistentvolumes"

enum { ANSWER_MS = 5000 };

struct survey {
    const struct backup_claims_search *search;
    struct backup_claims result;
    yyjson_mut_val *claims;  /* by NAMESPACE/NAME */
    yyjson_mut_val *volumes; /* by name */
    yyjson_mut_val *node;    /* NULL on a worker, all of whose volumes are its own */
};

/* A volume that is a folder of this machine. */
struct local {
    const char *volume;
    const char *path;
    yyjson_mut_val *entry;
};

static struct metav1_object_meta meta_of(yyjson_mut_val *object)
{
    return FIELD(JSON_AS(corev1_persistent_volume, object), metadata);
}

static const char *key_of(yyjson_mut_val *object)
{
    const char *space = text_of(FIELD_TEXT(meta_of(object), namespace));

    return textf("%s%s%s", space, *space != '\0' ? "/" : "",
                 text_of(FIELD_TEXT(meta_of(object), name)));
}

/* --- reading the objects ---------------------------------------------------------------------- */

static bool read_all(struct survey *f)
{
    struct api *api = f->search->api;
    yyjson_mut_val *volumes = api_get_items(api, VOLUMES);
    yyjson_mut_val *claims =
        volumes != NULL ? api_get_items(api, "/api/v1/persistentvolumeclaims") : NULL;
    struct api_response node;

    if (claims == NULL) {
        return false;
    }
    node = api_get(api, textf("/api/v1/nodes/%s", f->search->node));
    if (!node.ok && node.code != 404) {
        return fail("%s", node.message);
    }
    f->node = node.ok ? node.body : jsonf("{}");
    JSON_EACH(volume, volumes) {
        json_set(f->volumes, key_of(volume), volume);
    }
    JSON_EACH(claim, claims) {
        json_set(f->claims, key_of(claim), claim);
    }
    return true;
}

/* A node may not read a claim or a volume that does not exist, or that is not bound yet. */
static bool read_one(struct survey *f, yyjson_mut_val *map, const char *path, const char **ret_next)
{
    struct api_response r = api_get(f->search->api, path);

    *ret_next =
        r.ok
            ? text_of(FIELD_TEXT(JSON_AS(corev1_persistent_volume_claim, r.body), spec, volumeName))
            : "";
    if (r.ok) {
        json_set(map, key_of(r.body), r.body);
    }
    return r.ok || r.code == 404 || fail("%s", r.message);
}

static bool read_those_of_pod(struct survey *f, struct corev1_pod pod)
{
    FIELD_EACH(volume, pod, spec, volumes) {
        const char *name = FIELD_IS_SET(volume, ephemeral)
                               ? textf("%s-%s", text_of(FIELD_TEXT(pod, metadata, name)),
                                       text_of(FIELD_TEXT(volume, name)))
                               : text_of(FIELD_TEXT(volume, persistentVolumeClaim, claimName));
        const char *bound = "";

        if ((*name != '\0' && !read_one(f, f->claims,
                                        textf("/api/v1/namespaces/%s/persistentvolumeclaims/%s",
                                              text_of(FIELD_TEXT(pod, metadata, namespace)), name),
                                        &bound)) ||
            (*bound != '\0' && !read_one(f, f->volumes, textf(VOLUMES "/%s", bound), &bound))) {
            return false;
        }
    }
    return true;
}

static bool read_those_of_node(struct survey *f)
{
    yyjson_mut_val *pods = api_get_items(
        f->search->api, textf("/api/v1/pods?fieldSelector=spec.nodeName%%3D%s", f->search->node));
    bool ok = pods != NULL;

    JSON_EACH(pod, pods) {
        ok = read_those_of_pod(f, JSON_AS(corev1_pod, pod)) && ok;
    }
    return ok;
}

/* Without ".", and without doubled or final slashes. */
static const char *tidy_path(const char *path)
{
    BUF(tidy);

    for (; *path != '\0'; path++) {
        if (view_starts_with(view_str(path), "/./") || text_is(path, "/.")) {
            path++;
        } else if (*path != '/' || (path[1] != '/' && path[1] != '\0')) {
            buf_append(&tidy, path, 1);
        }
    }
    return text_take(&tidy).data;
}

static const char *path_of(yyjson_mut_val *object)
{
    struct corev1_persistent_volume_spec spec =
        FIELD(JSON_AS(corev1_persistent_volume, object), spec);
    const char *path = text_of(FIELD_IS_SET(spec, local) ? FIELD_TEXT(spec, local, path)
                                                         : FIELD_TEXT(spec, hostPath, path));

    return *path != '\0' && *tidy_path(path) == '\0' ? "/" : tidy_path(path);
}

static bool is_declined(yyjson_mut_val *object)
{
    return kube_json_is(FIELD(meta_of(object), annotations).json, CLAIMS_WANTED, "false");
}

static const char *claim_of(yyjson_mut_val *volume)
{
    struct corev1_object_reference claim =
        FIELD(JSON_AS(corev1_persistent_volume, volume), spec, claimRef);

    return textf("%s/%s", text_of(FIELD_TEXT(claim, namespace)), text_of(FIELD_TEXT(claim, name)));
}

/* A volume stays in the backups while no pod uses it, until its folder is gone. */
static void recall(struct survey *f)
{
    yyjson_mut_val *known = json_parse(files_read(f->search->memory));
    yyjson_mut_val *kept = jsonf("{}");

    JSON_EACH_KEY(name, known) {
        yyjson_mut_val *volume = yyjson_mut_obj_iter_get_val(name);

        if (kube_json_get(f->volumes, json_str(name, "")) == NULL &&
            (files_exists(path_of(volume)) || f->search->missing_disk(path_of(volume)) != NULL)) {
            json_set(f->volumes, json_str(name, ""), volume);
        }
    }
    JSON_EACH_KEY(name, f->volumes) {
        yyjson_mut_val *volume = yyjson_mut_obj_iter_get_val(name);

        if (*path_of(volume) != '\0' && !is_declined(kube_json_get(f->claims, claim_of(volume)))) {
            json_set(kept, json_str(name, ""), volume);
        }
    }
    if (known != NULL || !kube_json_is_empty(kept)) {
        (void)files_write(f->search->memory, view_str(json_text(kept)), 0600);
    }
}

static void read_objects(struct survey *f)
{
    const struct backup_claims_search *s = f->search;
    const char *errors;
    bool ok = s->api != NULL;

    fail_hold();
    if (ok) {
        api_set_timeout(s->api, ANSWER_MS);
        ok = s->memory != NULL ? read_those_of_node(f) : read_all(f);
    }
    if (s->memory != NULL) {
        recall(f);
    }
    errors = fail_release();
    if (!ok) {
        f->result.unseen = textf("the claims could not be read: %.*s", (int)strcspn(errors, "\n"),
                                 text_of(text_valid(view_str(errors))));
    } else if (s->memory != NULL) {
        f->result.unseen = "a worker knows only the claims that its pods have used at the time of "
                           "a backup";
    }
}

/* --- judging a volume ------------------------------------------------------------------------- */

static bool is_on_node(const struct survey *f, yyjson_mut_val *required)
{
    struct kube_node_view view = {.name = view_str(f->search->node)};
    struct kube_label *labels;
    struct kube_needs *needs;
    bool matches;
    ARENA(arena);

    must(kube_labels_read(FIELD(meta_of(f->node), labels).json, &arena, &labels, &view.n_labels));
    view.labels = labels;
    must(kube_needs_make(NULL, required, NULL, NULL, &needs));
    matches = kube_needs_match(needs, &view);
    kube_needs_unref(needs);
    return matches;
}

static const char *other_node(struct corev1_node_selector required)
{
    FIELD_EACH(term, required, nodeSelectorTerms) {
        FIELD_EACH(wish, term, matchExpressions) {
            yyjson_mut_val *values = FIELD(wish, values).json;

            if (field_is(FIELD(wish, key), "kubernetes.io/hostname") &&
                field_is(FIELD(wish, operator), "In")) {
                return textf("it is on the node %s", text_joined(values, " or "));
            }
        }
    }
    return "it is on another node";
}

static bool is_remote(const char *path)
{
    static const uint32_t types[] = {NFS_SUPER_MAGIC,  CIFS_SUPER_MAGIC, SMB2_SUPER_MAGIC,
                                     CEPH_SUPER_MAGIC, FUSE_SUPER_MAGIC, V9FS_MAGIC};
    struct statfs info;
    bool is = false;

    for (size_t i = 0; i < ARRAY_LEN(types) && (i > 0 || statfs(path, &info) == 0); i++) {
        is = is || (uint32_t)info.f_type == types[i];
    }
    return is;
}

/* The empty mount point of a disk is not the volume. */
static const char *absence_of(const struct backup_claims_search *s, const char *path)
{
    const char *missing = s->missing_disk(path);

    if (missing != NULL) {
        return text_of(view_trim(view_str(missing), "."));
    }
    return files_is_dir(path) ? NULL
                              : textf("%s is %s on %s", path,
                                      files_exists(path) ? "not a folder" : "missing", s->node);
}

/* Why the folder of a volume on this node is not saved; NULL if it is. */
static const char *judge_folder(const struct backup_claims_search *s, const char *path)
{
    const char *real = files_resolve(path);

    if (absence_of(s, path) != NULL) {
        return absence_of(s, path);
    }
    if (files_is_within(path, s->folder)) {
        return NULL;
    }
    if (!volumes_may_be_at(path) || !volumes_may_be_at(real) ||
        files_is_within(files_resolve(s->own_data), real) ||
        files_is_within(files_resolve(s->folder), real)) {
        return textf("%s is a folder of the system", path);
    }
    return is_remote(path) ? textf("%s is on a network or FUSE file system", path) : NULL;
}

/* `claim` may be NULL. */
static const char *judge(const struct survey *f, yyjson_mut_val *volume, yyjson_mut_val *claim)
{
    struct corev1_persistent_volume_spec spec =
        FIELD(JSON_AS(corev1_persistent_volume, volume), spec);
    struct corev1_node_selector required = FIELD(spec, nodeAffinity, required);
    const char *path = path_of(volume);

    if (FIELD_IS_SET(spec, csi)) {
        return textf("it belongs to the CSI driver %s", text_of(FIELD_TEXT(spec, csi, driver)));
    }
    if (*path == '\0' || field_is(FIELD(spec, volumeMode), "Block")) {
        return *path == '\0' ? "it is not a folder of a node" : "it is a block device";
    }
    if (f->node != NULL && required.json != NULL && !is_on_node(f, required.json)) {
        return other_node(required);
    }
    if (!f->search->saves_volumes) {
        return "the backup was taken without volumes";
    }
    if ((is_declined(volume) || is_declined(claim)) && !files_is_within(path, f->search->folder)) {
        return "it has the annotation " CLAIMS_WANTED "=false";
    }
    return judge_folder(f->search, path);
}

/* --- the list --------------------------------------------------------------------------------- */

static yyjson_mut_val *add_entry(struct survey *f, const char *name, const char *reason)
{
    yyjson_mut_val *entry = jsonf("{\"name\":%s}", text_quoted(name));

    if (reason != NULL) {
        json_set_str(entry, "reason", reason);
    }
    (void)yyjson_mut_arr_append(f->result.list, entry);
    return entry;
}

/* What a reader should know before relying on the copy. */
static void add_details(const struct survey *f, yyjson_mut_val *volume, yyjson_mut_val *entry)
{
    const char *path = path_of(volume);
    const char *reason = json_str(entry, "reason");
    const char *absence = *path != '\0' ? absence_of(f->search, path) : NULL;

    if (absence != NULL && text_is(absence, reason)) {
        json_set(entry, "isAbsent", jsonf("true"));
    } else if (*reason == '\0' && files_is_empty(path)) {
        json_set_str(entry, "note", textf("the folder is empty on %s", f->search->node));
    } else if (*reason == '\0' &&
               !FIELD_IS_SET(JSON_AS(corev1_persistent_volume, volume), spec, nodeAffinity)) {
        json_set_str(entry, "note",
                     textf("as it is on %s; it is bound to no node", f->search->node));
    }
}

static int local_compare(const void *a, const void *b)
{
    const struct local *left = a;
    const struct local *right = b;
    int order = strcmp(textf("%s/", left->path), textf("%s/", right->path));

    return order != 0 ? order : strcmp(left->volume, right->volume);
}

/* A volume inside another one is saved with that. Its pods could replace a part of its path with a
 * link, so it is never opened by itself. */
static void choose_folders(struct survey *f, struct local *all, size_t n)
{
    const char *own = f->search->folder;
    const char *outer = NULL;

    qsort(all, n, sizeof *all, local_compare);
    for (const struct local *l = all; l < all + n; l++) {
        const char *name = textf("@%s", l->volume);

        if (outer == NULL || !files_is_within(l->path, outer)) {
            bool is_own = files_is_within(l->path, own);
            const char *below = l->path + strlen(own) + 1;

            outer = is_own && !text_is(l->path, own)
                        ? text_of(view_between(l->path, below + strcspn(below, "/")))
                        : l->path;
            while (!is_own && files_exists(textf("%s/%s", own, name))) {
                name = textf("@%s", name);
            }
            if (!is_own) {
                json_set_str(f->result.volumes.others, name, l->path);
            }
        }
        if (files_is_within(files_resolve(l->path), files_resolve(outer)) &&
            !view_starts_with(view_str(outer), textf("%s/.", own))) {
            json_set_str(l->entry, "path", l->path);
        } else {
            json_set_str(l->entry, "reason",
                         textf("%s is hidden, or leads out of %s", l->path, outer));
        }
    }
}

struct backup_claims backup_claims_find(const struct backup_claims_search *s)
{
    struct survey f = {
        s,
        {{.folder = s->saves_volumes ? s->folder : NULL, .others = jsonf("{}")}, jsonf("[]"), NULL},
        jsonf("{}"),
        jsonf("{}"),
        NULL};
    struct local *locals;
    size_t n = 0;

    read_objects(&f);
    locals = scratch_alloc((yyjson_mut_obj_size(f.volumes) + 1) * sizeof *locals);
    JSON_EACH_KEY(key, f.volumes) {
        yyjson_mut_val *volume = yyjson_mut_obj_iter_get_val(key);
        yyjson_mut_val *claim = kube_json_get(f.claims, claim_of(volume));
        bool is_bound =
            field_is(FIELD(JSON_AS(corev1_persistent_volume_claim, claim), spec, volumeName),
                     json_str(key, ""));
        const char *reason = judge(&f, volume, is_bound ? claim : NULL);
        yyjson_mut_val *entry = add_entry(&f,
                                          is_bound ? textf("claim %s", claim_of(volume))
                                                   : textf("volume %s", json_str(key, "")),
                                          reason);

        add_details(&f, volume, entry);
        if (is_bound) {
            json_set(f.claims, claim_of(volume), NULL);
        }
        if (reason == NULL) {
            locals[n++] = (struct local){json_str(key, ""), path_of(volume), entry};
        }
    }
    JSON_EACH_KEY(key, f.claims) {
        (void)add_entry(&f, textf("claim %s", json_str(key, "")), "it has no volume");
    }
    choose_folders(&f, locals, n);
    return f.result;
}

void backup_claims_record(const struct backup_claims *c, yyjson_mut_val *state)
{
    json_set(state, "claims", c->list);
    if (c->unseen != NULL) {
        json_set_str(state, "unseen", c->unseen);
    }
}

struct backup_claims backup_claims_recorded(yyjson_mut_val *state)
{
    return (struct backup_claims){.list = json_find(state, "claims"),
                                  .unseen = yyjson_mut_get_str(json_find(state, "unseen"))};
}

void backup_claims_print(const struct backup_claims *c, FILE *to)
{
    JSON_EACH(entry, c->list) {
        bool is_saved = json_find(entry, "path") != NULL;
        const char *note = json_str(entry, "note");

        (void)fprintf(to, "%s\n",
                      text_printable(textf("%s %s: %s%s", is_saved ? "saved:    " : "NOT saved:",
                                           json_str(entry, "name"),
                                           json_str(entry, is_saved ? "path" : "reason"),
                                           is_saved && *note != '\0' ? textf(" (%s)", note) : "")));
    }
    if (c->unseen != NULL) {
        (void)fprintf(to, "Further volumes may be missing, because %s.\n",
                      text_printable(c->unseen));
    }
}
