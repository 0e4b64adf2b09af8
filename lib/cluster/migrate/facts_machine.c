/* The facts of this machine: its images, and the folders that its containers have as volumes. */
#include <dirent.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cluster/installed/machine/runtime_ask.h"
#include "cluster/migrate/containers.h"
#include "cluster/migrate/facts.h"
#include "cluster/migrate/options.h"
#include "cluster/script/apart.h"
#include "kube/object/json/lists.h"

#define VOLATILE_FOLDERS "/run, /run/*, /var/run, /var/run/*, /proc*, /sys*, /dev*"

enum { LOOK_MS = 15000 };

/* --- images ----------------------------------------------------------------------------------- */

static void take_images(void *ctx, const void *answer)
{
    const Cri__ListImagesResponse *list = answer;

    for (size_t i = 0; i < list->n_images; i++) {
        const Cri__Image *image = list->images[i];

        for (size_t j = 0; j < image->n_repo_tags + image->n_repo_digests; j++) {
            bool is_tag = j < image->n_repo_tags;
            yyjson_mut_val *fact = facts_add(ctx, NULL,
                                             is_tag ? image->repo_tags[j]
                                                    : image->repo_digests[j - image->n_repo_tags]);

            json_set_str(fact, "id", cri_text(image->id));
        }
    }
}

static bool record_images(struct observer *o, yyjson_mut_val *facts)
{
    return runtime_ask(
        o->socket, &(struct runtime_request){CRI_LIST_IMAGES, .take = take_images, .ctx = facts});
}

static bool compare_images(struct observer *o, yyjson_mut_val *facts)
{
    yyjson_mut_val *now = jsonf("[]");
    bool ok = record_images(o, now);
    struct kube_keymap index = facts_index(now);

    JSON_EACH(fact, ok ? facts : NULL) {
        const char *name = json_str(fact, "name");
        yyjson_mut_val *found = kube_keymap_get(&index, view_str(name));

        if (found == NULL) {
            json_push(o->lost, textf("the image %s is not on this machine", name));
        } else if (!kube_json_is(found, "id", json_str(fact, "id"))) {
            json_push(o->changed, textf("the image %s has other content", name));
        }
    }
    kube_keymap_fini(&index);
    return ok;
}

const struct fact_kind facts_images = {"images", "images", record_images, compare_images,
                                       .takes_time = false};

/* --- volumes ---------------------------------------------------------------------------------- */

struct mounted_folder {
    long pid;
    const char *inside;
    const char *outside;
};

/* A disk that was mounted after the container began hides the folder that the container has. So
 * this prefers the container's own view, where the kernel and the runtime allow that. */
static const char *path_to(const struct mounted_folder *m)
{
    struct open_how how = {.flags = O_PATH, .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
    int root = m->pid != 0 ? open(textf("/proc/%ld/root", m->pid), O_PATH | O_CLOEXEC) : -1;
    int fd = root >= 0 ? (int)syscall(SYS_openat2, root, m->inside, &how, sizeof how) : -1;
    struct statx info;

    return fd >= 0 && statx(fd, "", AT_EMPTY_PATH, 0, &info) == 0 &&
                   (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0
               ? textf("/proc/self/fd/%d", fd)
               : m->outside;
}

/* The device's number may differ once a disk is attached again. The time of birth tells a new file
 * system from the old one, and a new folder that has got the old one's inode. */
static const char *look_at(void *ctx)
{
    const char *path = path_to(ctx); /* its files close with this process */
    const struct dirent *entry = NULL;
    struct statx info = {0};
    DIR *folder;

    if (statx(AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &info) != 0) {
        return "{}";
    }
    folder = opendir(path);
    while (folder != NULL && (entry = readdir(folder)) != NULL &&
           options_match("., .., lost+found", entry->d_name)) {
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
    if ((info.stx_mask & STATX_BTIME) == 0) {
        info.stx_btime = (struct statx_timestamp){0};
    }
    return textf("{\"identity\":\"%s\",\"hasFiles\":%s}",
                 folder == NULL ? "a file"
                                : textf("%llu %lld.%u", (unsigned long long)info.stx_ino,
                                        (long long)info.stx_btime.tv_sec, info.stx_btime.tv_nsec),
                 entry != NULL ? "true" : "false");
}

static void add_look(yyjson_mut_val *fact, struct mounted_folder folder)
{
    const char *look = apart_call(look_at, &folder, LOOK_MS);

    json_merge(fact, look != NULL ? json_parse(view_str(look)) : NULL);
}

/* NULL for what the kubelet writes anew, such as a Secret. */
static const char *name_of_mount(struct corev1_pod pod, struct corev1_volume_mount mount)
{
    struct corev1_volume volume = {.json = kube_json_list_find(FIELD(pod, spec, volumes).json,
                                                               "name", FIELD_TEXT(mount, name))};
    const char *space = text_of(FIELD_TEXT(pod, metadata, namespace));
    const char *folder = text_of(FIELD_TEXT(volume, hostPath, path));
    const char *part = FIELD_IS_SET(mount, subPath)
                           ? textf(", below %s", text_of(FIELD_TEXT(mount, subPath)))
                           : "";

    if (FIELD_IS_SET(mount, subPathExpr)) {
        return NULL;
    }
    if (FIELD_IS_SET(volume, persistentVolumeClaim)) {
        return textf("the claim %s/%s%s", space,
                     text_of(FIELD_TEXT(volume, persistentVolumeClaim, claimName)), part);
    }
    if (*folder != '\0') {
        return options_match(VOLATILE_FOLDERS, folder) ? NULL
                                                       : textf("the path %s%s", folder, part);
    }
    return FIELD_IS_SET(volume, emptyDir) || FIELD_IS_SET(volume, ephemeral) ||
                   FIELD_IS_SET(volume, nfs)
               ? textf("the volume %s of the pod %s (%.8s)%s", text_of(FIELD_TEXT(volume, name)),
                       facts_name_of(pod.json), text_of(FIELD_TEXT(pod, metadata, uid)), part)
               : NULL;
}

static const struct node_container *
find_newest(const struct node_container *first, struct corev1_pod pod, struct corev1_container spec)
{
    const char *name = facts_name_of(pod.json);
    const struct node_container *newest = NULL;

    for (const struct node_container *c = first; c != NULL; c = c->next) {
        if (text_is(c->pod, name) && field_is(FIELD(spec, name), c->name) &&
            (newest == NULL || c->created_ns > newest->created_ns)) {
            newest = c;
        }
    }
    return newest;
}

/* Also lists those that a pod wants and has not got; they have no `identity`. */
static bool list_volumes(struct observer *o, yyjson_mut_val *facts)
{
    struct kube_keymap index = facts_index(NULL);
    struct node_container *containers;

    if (!facts_read_pods(o) || !containers_list(o->socket, &containers)) {
        return false;
    }
    containers_find_processes(containers);
    ITEMS_EACH(pod, o->pods) {
        bool has_ended =
            options_match("Succeeded, Failed", text_of(FIELD_TEXT(pod, status, phase)));

        ITEMS_EACH(spec, facts_is_own_pod(o, pod) && !has_ended
                             ? FIELD(pod, spec, containers)
                             : JSON_AS(corev1_container_items, NULL)) {
            const struct node_container *c = find_newest(containers, pod, spec);
            yyjson_mut_val *mounts = c != NULL ? containers_mounts(o->socket, c) : NULL;

            FIELD_EACH(mount, spec, volumeMounts) {
                const char *name = name_of_mount(pod, mount);
                yyjson_mut_val *fact = name != NULL ? facts_add(facts, &index, name) : NULL;
                yyjson_mut_val *path = kube_json_get_view(mounts, FIELD_TEXT(mount, mountPath));

                if (fact != NULL && path != NULL && json_find(fact, "identity") == NULL) {
                    add_look(fact,
                             (struct mounted_folder){c->pid, text_of(FIELD_TEXT(mount, mountPath)),
                                                     json_str(path, "")});
                }
            }
        }
    }
    kube_keymap_fini(&index);
    return true;
}

static bool record_volumes(struct observer *o, yyjson_mut_val *facts)
{
    yyjson_mut_val *all = jsonf("[]");
    bool ok = list_volumes(o, all);

    for (yyjson_mut_val *fact; (fact = yyjson_mut_arr_remove_first(all)) != NULL;) {
        (void)(json_find(fact, "identity") == NULL || yyjson_mut_arr_append(facts, fact));
    }
    return ok;
}

static void judge_volume(struct observer *o, yyjson_mut_val *before, yyjson_mut_val *now)
{
    const char *name = json_str(before, "name");

    if (now == NULL) {
        json_push(o->changed, textf("no pod on this machine uses %s", name));
    } else if (json_find(now, "identity") == NULL) {
        json_push(o->has_all_machines ? o->lost : o->open,
                  textf("%s is not mounted, or does not answer", name));
    } else if (!kube_json_is(now, "identity", json_str(before, "identity"))) {
        json_push(o->lost, textf("%s is another folder than before", name));
    } else if (kube_json_get_bool(before, "hasFiles") && !kube_json_get_bool(now, "hasFiles")) {
        /* Other volumes often have only sockets and temporary files. */
        json_push(options_match("the claim *", name) ? o->lost : o->changed,
                  textf("%s is empty, and had files", name));
    }
}

static bool compare_volumes(struct observer *o, yyjson_mut_val *facts)
{
    yyjson_mut_val *now = jsonf("[]");
    bool ok = list_volumes(o, now);
    struct kube_keymap index = facts_index(now);

    JSON_EACH(fact, ok ? facts : NULL) {
        judge_volume(o, fact, kube_keymap_get(&index, kube_json_get_str(fact, "name")));
    }
    kube_keymap_fini(&index);
    return ok;
}

const struct fact_kind facts_volumes = {"volumes", "mounted volumes", record_volumes,
                                        compare_volumes, .takes_time = true};
