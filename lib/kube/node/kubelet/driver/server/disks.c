#include "kube/node/kubelet/driver/server/disks.h"

#include <fts.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum { LINKS_BYTES = 64 * 1024, BLOCK_BYTES = 512 };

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
    char *const paths[] = {(char *)(uintptr_t)path, NULL};
    FTS *tree;
    FTSENT *entry;

    disks_system(path, ret_disk);
    ret_disk->used_bytes = ret_disk->inodes_used = 0;
    tree = ret_disk->is_known ? fts_open(paths, FTS_PHYSICAL | FTS_XDEV | FTS_NOCHDIR, NULL) : NULL;
    while (tree != NULL && (entry = fts_read(tree)) != NULL) {
        if (entry->fts_info != FTS_DP && entry->fts_info != FTS_NS) {
            ret_disk->used_bytes += (uint64_t)entry->fts_statp->st_blocks * BLOCK_BYTES;
            ret_disk->inodes_used++;
        }
    }
    if (tree != NULL) {
        (void)fts_close(tree);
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
