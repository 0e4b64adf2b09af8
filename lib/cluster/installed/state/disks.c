#include "cluster/installed/state/disks.h"

#include <errno.h>
#include <limits.h>
#include <mntent.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/installed/state/finding.h"
#include "cluster/installed/state/system.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "cluster/script/shell.h"

#define FSTAB "/etc/fstab"

/* Backups and logs are left out: a machine should run without them. */
static const struct folder {
    const char *path;
    enum component_id user; /* which would start empty */
} folders[] = {{HOST_DATA, COMPONENT_COUNT},
               {HOST_STORE, COMPONENT_STORE},
               {HOST_CONTAINERD, COMPONENT_CONTAINERD},
               {HOST_KUBELET, COMPONENT_KUBELET},
               {HOST_VOLUMES, COMPONENT_KUBELET},
               {HOST_PKI, COMPONENT_COUNT},
               {HOST_PROGRAMS, COMPONENT_COUNT},
               {HOST_GENERATED, COMPONENT_COUNT},
               {HOST_IMAGES, COMPONENT_COUNT},
               {HOST_ETC, COMPONENT_COUNT},
               {HOST_MANIFESTS, COMPONENT_COUNT}};

static yyjson_mut_val *mount_points(const char *table)
{
    yyjson_mut_val *points = jsonf("[]");
    FILE *file = setmntent(table, "re");
    char line[4 * PATH_MAX];
    struct mntent m;

    while (file != NULL && getmntent_r(file, &m, line, sizeof line) != NULL) {
        if (m.mnt_dir[0] == '/' && m.mnt_dir[1] != '\0') {
            json_push(points, textf("/%s", text_of(view_trim(view_str(m.mnt_dir), "/"))));
        }
    }
    if (file != NULL) {
        (void)endmntent(file);
    }
    return points;
}

/* In the mount namespace of a confined service, every folder that it may write is a mount point. */
static yyjson_mut_val *mounted_points(void)
{
    return mount_points(getppid() == 1 ? "/proc/1/mounts" : "/proc/self/mounts");
}

static yyjson_mut_val *recorded_points(const char *record)
{
    yyjson_mut_val *points = jsonf("[]");
    const char *line;

    for (const char *text = text_of(files_read(record)); text_next_line(&text, &line);) {
        if (*line == '/') {
            json_push(points, line);
        }
    }
    return points;
}

/* `cause` is NULL if all is well. */
static struct finding examine(const char *path, const char *table, yyjson_mut_val *mounted)
{
    struct finding f = {.id = "disk-missing"};
    const char *real = files_resolve(path);

    for (const char *at = path; strlen(at) > 1; at = files_parent(at)) {
        if (*files_link_target(at) != '\0' && access(at, F_OK) != 0 && errno != EACCES) {
            f.cause = textf("%s is a link to %s, which does not exist.", at, files_link_target(at));
            f.fix = "Mount its disk, or correct the link.";
            real = files_link_target(at);
        }
    }
    JSON_EACH(item, text_is(table, FSTAB) ? mount_points(FSTAB) : recorded_points(table)) {
        const char *point = json_str(item, "");

        if (files_is_within(real, point) && !json_has(mounted, point)) {
            f.cause = textf("%s is on the disk at %s, which is not mounted.", path, point);
            f.fix = textf("Mount it. If it is no longer used, delete its line in %s.", table);
            if (json_has(mount_points(FSTAB), point)) {
                f.commands = textf("mount %s", shell_word(point));
            }
        }
    }
    return f;
}

static struct finding examine_folders(enum component_id id)
{
    bool is_member = files_exists(HOST_MACHINE) || errno == EACCES;
    yyjson_mut_val *mounted = mounted_points();
    struct finding f = {0};

    for (size_t i = 0; f.cause == NULL && i < ARRAY_LEN(folders); i++) {
        if (id == COMPONENT_COUNT || id == folders[i].user) {
            f = examine(folders[i].path, is_member ? DISKS_RECORD : FSTAB, mounted);
        }
    }
    if (f.cause == NULL && !is_member &&
        (view_starts_with(files_read(UNITS_TARGET), GENERATED_MARK) ||
         system_has_openrc_service())) {
        f.cause = textf("%s has no machine.json, although this machine is a member of a cluster.",
                        files_resolve(HOST_DATA));
        f.fix = "Mount its disk. If the data is lost, run keelson reset --force.";
    }
    return f;
}

static bool report(struct finding f)
{
    return f.cause == NULL ||
           fail("%s %s%s", f.cause, f.fix, f.commands == NULL ? "" : textf("\n  $ %s", f.commands));
}

bool disks_check(enum component_id id)
{
    return report(examine_folders(id));
}

const char *disks_missing_for(const char *path)
{
    return examine(path, FSTAB, mounted_points()).cause;
}

bool disks_check_path(const char *path)
{
    return report(examine(path, FSTAB, mounted_points()));
}

void disks_diagnose(yyjson_mut_val *findings)
{
    struct finding f = examine_folders(COMPONENT_COUNT);

    if (f.cause != NULL) {
        finding_add(findings, f);
    }
}

bool disks_check_access(const char *folder)
{
    const char *real = files_resolve(folder);
    struct stat info;

    for (const char *at = real; strlen(at) > 1; at = files_parent(at)) {
        if (stat(at, &info) == 0 && info.st_uid != 0 &&
            (at == real || (info.st_mode & S_IXOTH) == 0)) {
            return fail("the control plane runs without root's privileges, and cannot use %s, "
                        "which belongs to another user. Choose another folder, or run:\n  $ %s %s",
                        at, at == real ? "chown root" : "chmod o+x", shell_word(at));
        }
    }
    return true;
}

/* "" if it is mounted whenever HOST_DATA is. */
static const char *separate_disk(const char *folder, yyjson_mut_val *mounted)
{
    const char *at = files_resolve(folder);

    while (strlen(at) > 1 && !json_has(mounted, at)) {
        at = files_parent(at);
    }
    return files_is_within(files_resolve(HOST_DATA), at) ? "" : at;
}

bool disks_record(void)
{
    yyjson_mut_val *mounted = mounted_points();
    yyjson_mut_val *points = jsonf("[\"\"]");
    const char *text = "";

    for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
        const char *point = separate_disk(folders[i].path, mounted);

        if (!json_has(points, point)) {
            json_push(points, point);
            text = textf("%s%s\n", text, point);
        }
    }
    return disks_check(COMPONENT_COUNT) &&
           (*text == '\0' ? files_remove(DISKS_RECORD)
                          : files_write(DISKS_RECORD, view_str(text), 0600));
}

bool disks_check_backups(const char *folder)
{
    static const char record[] = HOST_GENERATED "/backup-disk";
    yyjson_mut_val *mounted = mounted_points();

    return report(examine(folder, record, mounted)) &&
           files_write(record, view_str(textf("%s\n", separate_disk(folder, mounted))), 0600);
}

bool disks_allow(const char *component)
{
    enum component_id id = 0;

    while (id < COMPONENT_COUNT && !text_is(component, components[id].name)) {
        id++;
    }
    return disks_check(id);
}

const char *disks_unit_settings(enum component_id id)
{
    /* Only where it is needed, since a changed unit restarts containerd. */
    if (id == COMPONENT_CONTAINERD &&
        *separate_disk(HOST_CONTAINERD, recorded_points(DISKS_RECORD)) != '\0') {
        return textf("ExecStartPre=" HOST_CURRENT "/bin/keelson run-gate %s\n",
                     components[id].name);
    }
    return "";
}
