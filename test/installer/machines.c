/* The machines' folders, and saving and restoring the whole world. */
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/script/files.h"
#include "world.h"

struct world world;

static char root[] = "/tmp/keelson-installer-XXXXXX";
static struct buf transcript;

_Noreturn void world_fail(const char *format, ...)
{
    va_list args;

    (void)fwrite(transcript.data, 1, transcript.len, stderr);
    (void)fputs("FAILED: ", stderr);
    va_start(args, format);
    (void)vfprintf(stderr, format, args);
    va_end(args);
    (void)fputc('\n', stderr);
    world_close();
    _exit(1);
}

void world_note(const char *text)
{
    buf_append_str(&transcript, text);
}

static bool write_proc(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool ok = fd >= 0 && write(fd, text, strlen(text)) > 0;

    return fd >= 0 && close(fd) == 0 && ok;
}

bool world_open(void)
{
    const char *user = textf("0 %u 1", geteuid());
    const char *group = textf("0 %u 1", getegid());

    buf_init(&transcript);
    if (unshare(CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWNET) != 0 ||
        !write_proc("/proc/self/setgroups", "deny") || !write_proc("/proc/self/uid_map", user) ||
        !write_proc("/proc/self/gid_map", group) || mkdtemp(root) == NULL) {
        return false;
    }
    if (mount("machines", root, "tmpfs", 0, "size=2g") != 0) {
        (void)rmdir(root);
        return false;
    }
    return true;
}

void world_close(void)
{
    (void)umount2(root, MNT_DETACH);
    (void)rmdir(root);
}

const char *machine_name(enum machine_id m)
{
    static const char *const names[MACHINES] = {"s1", "s2", "s3", "w1"};

    return names[m];
}

const char *machine_address(enum machine_id m)
{
    return textf("192.0.2.%d", 11 + (int)m);
}

enum machine_id machine_at(const char *address)
{
    enum machine_id m = 0;

    while (m < MACHINES && !(world.machines[m].is_up && text_is(address, machine_address(m)))) {
        m++;
    }
    return m;
}

const char *machine_path(enum machine_id m, const char *path)
{
    return textf("%s/now/%s%s", root, machine_name(m), path);
}

const char *machine_read(enum machine_id m, const char *path)
{
    return text_of(files_read(machine_path(m, path)));
}

void machine_write(enum machine_id m, const char *path, const char *text)
{
    EXPECT(files_write(machine_path(m, path), view_str(text), 0755));
}

void machine_copy(const char *from, const char *to)
{
    struct stat info;
    int fd;

    EXPECT(lstat(from, &info) == 0);
    if (S_ISLNK(info.st_mode)) {
        EXPECT(symlink(files_link_target(from), to) == 0);
    } else if (S_ISDIR(info.st_mode)) {
        EXPECT(mkdir(to, info.st_mode & ALLPERMS) == 0);
        JSON_EACH(name, files_list(from)) {
            machine_copy(files_join(from, json_str(name, "")), files_join(to, json_str(name, "")));
        }
    } else {
        struct kvs_view content = files_read(from);

        fd = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, info.st_mode & ALLPERMS);
        EXPECT(fd >= 0 && write(fd, content.data, content.len) == (ssize_t)content.len &&
               close(fd) == 0);
    }
}

/* A program's file has the name of its version. An archive has the name of its folder. */
void machine_add_release(enum machine_id m, const char *version, const char *broken)
{
    static const char *const files[] = {"bin/keelson",
                                        "bin/keelson-cni",
                                        "bin/kube-apiserver",
                                        "bin/kube-scheduler",
                                        "bin/kube-proxy",
                                        "bin/kube-controller-manager",
                                        "bin/kubelet",
                                        "bin/kvctl",
                                        "bin/kvstored",
                                        "libexec/keelson/containerd",
                                        "libexec/keelson/containerd-shim-runc-v2",
                                        "libexec/keelson/ctr",
                                        "libexec/keelson/runc",
                                        "share/keelson/images.tar"};

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        machine_write(m, textf("/opt/%s/%s", version, files[i]),
                      strstr(files[i], "bin/") != NULL ? version : "same");
    }
    machine_write(m, textf("/opt/%s/share/keelson/broken", version), broken);
    machine_write(m, textf("/opt/%s.tar", version), textf("/opt/%s", version));
}

void machine_switch_off(enum machine_id m)
{
    world.machines[m] = (struct machine){0};
    EXPECT(files_remove(machine_path(m, "/run")));
}

void machine_boot(enum machine_id m)
{
    world.machines[m].is_up = true;
    EXPECT(files_make_dir(machine_path(m, "/run/systemd/system"), 0755));
    for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
        if (files_exists(machine_path(m, textf(HOST_UNITS "/%s.service", components[id].unit)))) {
            service_start(m, id);
        }
    }
}

void machine_replace(enum machine_id m)
{
    machine_switch_off(m);
    EXPECT(files_remove(machine_path(m, "")));
    machine_write(m, "/etc/resolv.conf", "nameserver 192.0.2.1\n");
    machine_write(m, "/proc/self/mountinfo", "");
    machine_write(m, "/proc/self/mounts", "");
    machine_write(m, "/sys/fs/cgroup/cgroup.controllers", "cpu memory pids\n");
    EXPECT(files_link("/opt/keelson/bin/keelson", machine_path(m, "/proc/self/exe")));
    machine_add_release(m, "keelson", "");
    machine_boot(m);
}

static void forget(void)
{
    scratch_reset();
    buf_clear(&transcript);
    EXPECT(files_remove(textf("%s/now", root)));
}

void world_clear(void)
{
    forget();
    world = (struct world){.stores = jsonf("[]"), .loaded = jsonf("{}")};
    for (enum machine_id m = 0; m < MACHINES; m++) {
        machine_replace(m);
    }
}

bool world_has_saved(const char *name)
{
    return files_exists(textf("%s/%s", root, name));
}

void world_save(const char *name)
{
    const char *folder = textf("%s/%s", root, name);

    EXPECT(files_remove(folder));
    machine_copy(textf("%s/now", root), folder);
    EXPECT(files_write(textf("%s.struct", folder), view_make(&world, sizeof world), 0600));
    EXPECT(files_write(textf("%s.json", folder),
                       view_str(textf("[%s,%s]", json_text(world.stores), json_text(world.loaded))),
                       0600));
}

void world_restore(const char *name)
{
    char folder[128];
    yyjson_mut_val *json;

    (void)snprintf(folder, sizeof folder, "%s/%s", root, name);
    forget();
    machine_copy(folder, textf("%s/now", root));
    memcpy(&world, files_read(textf("%s.struct", folder)).data, sizeof world);
    json = json_parse(files_read(textf("%s.json", folder)));
    world.stores = yyjson_mut_arr_get_first(json);
    world.loaded = yyjson_mut_arr_get_last(json);
}
