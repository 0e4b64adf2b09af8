#include "kube/node/kubelet/driver/server/disks.h"

#include <stdio.h>
#include <sys/statvfs.h>

#include "base/tree.h"

enum { LINKS_BYTES = 64 * 1024 };

void disks_system(const char *path, struct kubelet_disk *ret_disk)
{
    struct statvfs st;

    *ret_disk = (struct kubelet_disk){0};
    if (statvfs(path, &st) == 0) {
        *ret_disk =
            (struct kubelet_disk){.capacity_bytes = (uint64_t)st.f_blocks * st.f_frsize,
                                  .available_bytes = (uint64_t)st.f_bavail * st.f_frsize,
                                  .used_bytes = (uint64_t)(st.f_blocks - st.f_bfree) * st.f_frsize,
                                  .inodes = st.f_files,
                                  .inodes_free = st.f_ffree,
                                  .inodes_used = st.f_files - st.f_ffree,
                                  .is_known = true};
    }
}

void disks_tree(const char *path, struct kubelet_disk *ret_disk)
{
    disks_system(path, ret_disk);
    if (ret_disk->is_known) {
        const struct tree_usage usage = tree_measure(path);

        ret_disk->used_bytes = usage.bytes;
        ret_disk->inodes_used = usage.inodes;
    }
}

void disks_links(int pid, struct arena *arena, struct kubelet_links *ret_links)
{
    char path[64] = "/proc/net/dev";
    char text[LINKS_BYTES];
    FILE *file;

    *ret_links = (struct kubelet_links){0};
    if (pid > 0) {
        (void)snprintf(path, sizeof path, "/proc/%d/net/dev", pid);
    }
    file = fopen(path, "re");
    if (file != NULL) {
        text[fread(text, 1, sizeof text - 1, file)] = '\0';
        (void)fclose(file);
        *ret_links = kubelet_usage_links(text, arena);
    }
}
