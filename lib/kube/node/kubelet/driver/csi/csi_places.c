/* The state of CSI volumes on disk. The files are the same as Kubernetes', so either kubelet can
 * take over from the other. Block devices are the exception: Kubernetes keeps their files
 * elsewhere. */
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/must.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/csi/csi.h"
#include "kube/node/kubelet/driver/listing.h"
#include "kube/object/volume/csi.h"

enum { NOTE_MAX = 64 * 1024, MOUNT_POINT_FIELD = 4 };

#define VOLUMES   "volumes/kubernetes.io~csi"
#define STAGES    "plugins/kubernetes.io/csi"
#define NOTE_FILE "vol_data.json"
#define PENDING   "keelsonPending" /* Kubernetes ignores it */

/* --- paths ------------------------------------------------------------------------------------ */

void csi_pod_folder(const struct kubelet *k,
                    const char *uid,
                    struct kvs_view name,
                    char path[PATH_BYTES])
{
    (void)path_format(path, PATH_BYTES, "%s/pods/%s/" VOLUMES "/%.*s", k->options.root_dir, uid,
                      (int)name.len, (const char *)name.data);
}

void csi_stage_folder(const struct kubelet *k,
                      struct kvs_view driver,
                      struct kvs_view handle,
                      char path[PATH_BYTES])
{
    char hash[CSI_HASH_BYTES];

    csi_hash(handle, hash);
    (void)path_format(path, PATH_BYTES, "%s/" STAGES "/%.*s/%s", k->options.root_dir,
                      (int)driver.len, (const char *)driver.data, hash);
}

/* --- mounts ----------------------------------------------------------------------------------- */

/* Compares a field of mountinfo, in which \040 is a space, with `path`. */
static bool is_point(const char *field, const char *path, bool below)
{
    while (*path != '\0') {
        unsigned char c = (unsigned char)*field++;

        if (c == '\\') {
            c = (unsigned char)((field[0] - '0') << 6 | (field[1] - '0') << 3 | (field[2] - '0'));
            field += 3;
        }
        if (c != (unsigned char)*path++) {
            return false;
        }
    }
    return *field == (below ? '/' : ' ');
}

/* Returns the path as the kernel lists it. Only the parent is resolved, because accessing the mount
 * may hang. */
static bool resolve(const char *path, char real[PATH_MAX + 256])
{
    const char *name = strrchr(path, '/');
    char around[PATH_BYTES];

    if (!path_format(around, sizeof around, "%.*s", (int)(name - path), path)) {
        return false;
    }
    if (realpath(around, real) == NULL) {
        return false;
    }
    return path_format(real + strlen(real), NAME_MAX + 2, "%s", name);
}

/* Ignores the mounts whose line contains `except`, unless that is NULL. */
static bool find_mount(const char *path, bool below, const char *except)
{
    char real[PATH_MAX + 256];
    char line[PATH_MAX + 256];
    bool begins = true;
    bool found = false;
    FILE *mounts;

    if (!resolve(path, real)) {
        return errno != ENOENT;
    }
    mounts = fopen("/proc/self/mountinfo", "re");
    if (mounts == NULL) {
        return true;
    }
    while (!found && fgets(line, sizeof line, mounts) != NULL) {
        const char *field = line;

        for (int i = 0; i < MOUNT_POINT_FIELD && field != NULL; i++) {
            field = strchr(field, ' ');
            field = field != NULL ? field + 1 : NULL;
        }
        found = begins && field != NULL && is_point(field, real, below) &&
                (except == NULL || strstr(field, except) == NULL);
        begins = strchr(line, '\n') != NULL; /* skip the rest of a long line */
    }
    (void)fclose(mounts);
    return found;
}

bool csi_is_mounted(const char *path, bool below)
{
    return find_mount(path, below, NULL);
}

bool csi_has_fixed_label(const char *path)
{
    return find_mount(path, false, ",seclabel");
}

/* --- notes ------------------------------------------------------------------------------------ */

static void add(struct buf *to, const char *name, struct kvs_view value)
{
    buf_append_str(to, to->len == 0 ? "{" : ",");
    buf_append_json(to, view_str(name));
    buf_append_str(to, ":");
    buf_append_json(to, value);
}

/* At once: half a note would be a volume that nobody unmounts. */
static int replace_note(const char *folder, struct kvs_view text, struct kvs_error *error)
{
    char path[PATH_BYTES + 32];
    char made[PATH_BYTES + 32];
    const struct file_options options = {.mode = 0600, .exact_mode = true, .temporary = made};

    (void)path_format(path, sizeof path, "%s/" NOTE_FILE, folder);
    if (!path_format(made, sizeof made, "%s/." NOTE_FILE, folder)) {
        return folder_fail(error, made);
    }
    errno = file_replace(path, text, &options);
    return errno == 0 ? 0 : folder_fail(error, path);
}

int csi_note_write(const struct kubelet *k,
                   const char *folder,
                   const struct csi_source *source,
                   bool attached,
                   bool pending,
                   const char *uid,
                   struct kvs_error *error)
{
    struct kvs_view node = view_str(k->options.hostname);
    char id[CSI_ID_BYTES];
    BUF(text);
    int err = folder_make_all(folder, error);

    if (err != 0) {
        return err;
    }
    if (attached) {
        csi_attachment_id(source->handle, source->driver, node, id);
        add(&text, "attachmentID", view_str(id));
    }
    add(&text, "driverName", source->driver);
    if (pending) {
        add(&text, PENDING, view_str("true"));
    }
    if (uid != NULL) {
        add(&text, "nodeName", node);
        add(&text, "specVolID", source->name);
    }
    if (source->label.len > 0) {
        add(&text, "seLinuxMountContext", source->label);
    }
    add(&text, "volumeHandle", source->handle);
    if (uid != NULL) {
        add(&text, "volumeLifecycleMode",
            view_str(source->spec == NULL ? "Ephemeral" : "Persistent"));
    }
    buf_append_str(&text, "}\n");
    return replace_note(folder, buf_view(&text), error);
}

struct csi_note *csi_note_read(const char *folder, struct arena *arena)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const yyjson_alc alc = kube_json_arena(arena);
    struct csi_note *note = arena_calloc(arena, 1, sizeof *note);
    yyjson_mut_doc *doc = NULL;
    yyjson_mut_val *root;
    char path[PATH_BYTES + 32];
    BUF(text);

    (void)path_format(path, sizeof path, "%s/" NOTE_FILE, folder);
    if (folder_read(path, NOTE_MAX, &text) &&
        kube_json_read(buf_view(&text), &limits, &alc, &doc, NULL) == 0) {
        root = yyjson_mut_doc_get_root(doc);
        note->folder = arena_strndup(arena, folder, strlen(folder));
        note->driver = kube_json_get_str(root, "driverName");
        note->handle = kube_json_get_str(root, "volumeHandle");
        note->label = kube_json_get_str(root, "seLinuxMountContext");
        note->is_pending = kube_json_get(root, PENDING) != NULL;
        note->is_inline = kube_json_is(root, "volumeLifecycleMode", "Ephemeral");
        note->is_attached = !note->is_inline && kube_json_get(root, "attachmentID") != NULL;
    }
    return note->folder != NULL && note->handle.len > 0 ? note : NULL;
}

bool csi_is_ready(const char *folder, const char *mount)
{
    const struct csi_note *note;
    char path[PATH_BYTES + 32];
    ARENA(arena);

    (void)path_format(path, sizeof path, "%s/%s", folder, mount);
    note = csi_note_read(folder, &arena);
    return note != NULL && !note->is_pending && csi_is_mounted(path, false);
}

static const struct csi_note *notes_of_pod(const struct kubelet *k,
                                           const char *uid,
                                           const struct csi_note *list,
                                           struct arena *arena)
{
    char around[PATH_BYTES];
    const struct dirent *entry;
    DIR *folders;

    if (!path_format(around, sizeof around, "%s/pods/%s/" VOLUMES, k->options.root_dir, uid)) {
        return list;
    }
    folders = opendir(around);
    while (folders != NULL && (entry = readdir(folders)) != NULL) {
        char folder[PATH_BYTES];
        struct csi_note *note;

        if (entry->d_name[0] == '.') {
            continue;
        }
        csi_pod_folder(k, uid, view_str(entry->d_name), folder);
        note = csi_note_read(folder, arena);
        if (note != NULL) {
            note->next = list;
            list = note;
        }
    }
    if (folders != NULL) {
        (void)closedir(folders);
    }
    return list;
}

const struct csi_note *csi_notes(const struct kubelet *k, const char *uid, struct arena *arena)
{
    const struct csi_note *list = NULL;
    const struct dirent *entry;
    char path[PATH_BYTES];
    DIR *pods;

    if (uid != NULL) {
        return notes_of_pod(k, uid, NULL, arena);
    }
    (void)path_format(path, sizeof path, "%s/pods", k->options.root_dir);
    pods = opendir(path);
    while (pods != NULL && (entry = readdir(pods)) != NULL) {
        if (entry->d_name[0] != '.') {
            list = notes_of_pod(k, entry->d_name, list, arena);
        }
    }
    if (pods != NULL) {
        (void)closedir(pods);
    }
    return list;
}

const struct csi_note *
csi_pending_stages(const struct kubelet *k, const struct csi_note *list, struct arena *arena)
{
    const char *root = k->options.root_dir;
    struct listing drivers;
    char path[PATH_BYTES];

    (void)path_format(path, sizeof path, "%s/" STAGES, root);
    (void)listing_read(&drivers, path, "");
    for (size_t i = 0; i < drivers.n; i++) {
        const char *driver = drivers.entries[i].name;
        struct listing volumes;

        (void)path_format(path, sizeof path, "%s/" STAGES "/%s", root, driver);
        (void)listing_read(&volumes, path, "");
        for (size_t j = 0; j < volumes.n; j++) {
            struct csi_note *note;

            (void)path_format(path, sizeof path, "%s/" STAGES "/%s/%s", root, driver,
                              volumes.entries[j].name);
            note = csi_note_read(path, arena);
            if (note != NULL && note->is_pending) {
                note->next = list;
                list = note;
            }
        }
        listing_fini(&volumes);
    }
    listing_fini(&drivers);
    return list;
}

bool csi_folder_remove(const char *folder, const char *mount)
{
    char path[PATH_BYTES + 32];

    (void)path_format(path, sizeof path, "%s/%s", folder, mount);
    if (csi_is_mounted(path, false) || (remove(path) != 0 && errno != ENOENT)) {
        return false;
    }
    (void)path_format(path, sizeof path, "%s/" NOTE_FILE, folder);
    return (unlink(path) == 0 || errno == ENOENT) && (rmdir(folder) == 0 || errno == ENOENT);
}

/* --- in use ----------------------------------------------------------------------------------- */

static int by_name(const void *a, const void *b)
{
    return view_compare(*(const struct kvs_view *)a, *(const struct kvs_view *)b);
}

static struct kvs_view *
unique_names(const struct csi_note *notes, struct arena *arena, size_t *ret_n)
{
    struct kvs_view *names;
    size_t n = 0;

    for (const struct csi_note *note = notes; note != NULL; note = note->next) {
        n++;
    }
    names = arena_calloc(arena, n + 1, sizeof *names);
    n = 0;
    for (; notes != NULL; notes = notes->next) {
        BUF(name);

        csi_write_unique(notes->driver, notes->handle, &name);
        if (notes->is_attached) {
            names[n++] = arena_dup(arena, buf_view(&name));
        }
    }
    if (n > 0) {
        qsort(names, n, sizeof *names, by_name);
    }
    *ret_n = n;
    return names;
}

void csi_write_in_use(const struct kubelet *k, struct buf *to)
{
    struct kvs_view *names;
    ARENA(arena);
    size_t n;

    names = unique_names(csi_pending_stages(k, csi_notes(k, NULL, &arena), &arena), &arena, &n);
    buf_append_str(to, n > 0 ? "[" : "null");
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || !view_equal(names[i - 1], names[i])) {
            buf_append_str(to, i > 0 ? "," : "");
            buf_append_json(to, names[i]);
        }
    }
    buf_append_str(to, n > 0 ? "]" : "");
}
