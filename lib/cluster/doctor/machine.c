/* This machine's address and disks. */
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cluster/doctor/doctor_int.h"
#include "cluster/installed/machine/address.h"
#include "cluster/script/deadline.h"

enum { FULL_MB = 32, FULL_INODES = 100, LOW_MB = 1024, LOW_PERCENT = 10, WRITES = 5 };

bool doctor_check_address(struct doctor *d)
{
    const struct host *h = d->host;
    const char *second = json_str(h->machine, "secondAddress");
    bool has_first = address_interface(h->address) != NULL;

    if (has_first && (*second == '\0' || address_interface(second) != NULL)) {
        return true;
    }
    DOCTOR_FIND(d, "address-missing",
                textf("This machine has lost its address %s on %s.",
                      has_first ? second : h->address,
                      json_str(h->machine, has_first ? "secondInterface" : "interface")),
                textf("Bring that interface or VPN up again. To move to another address, run "
                      "keelson %s --address ADDRESS.",
                      h->is_server ? "init" : "join SERVER"));
    return false;
}

static bool check_space(struct doctor *d, const char *path, const struct statvfs *disk)
{
    unsigned long long free_mb = (unsigned long long)disk->f_bavail * disk->f_frsize >> 20U;
    const char *mount = textf("\"$(df -P %s/ | sed -n '2s/.*%% //p')\"", path);
    bool lacks_inodes = disk->f_files > 0 && disk->f_favail < FULL_INODES;
    bool is_full = lacks_inodes || free_mb < FULL_MB;

    if ((disk->f_flag & ST_RDONLY) != 0) {
        DOCTOR_FIND(d, "disk-read-only", textf("The file system of %s is read-only.", path),
                    "If dmesg shows errors of the disk, repair it first.",
                    textf("mount -o remount,rw %s", mount));
        return false;
    }
    if (is_full || (free_mb < LOW_MB && disk->f_bavail * 100 < disk->f_blocks * LOW_PERCENT)) {
        DOCTOR_FIND(
            d, is_full ? "disk-full" : "disk-low",
            textf("The disk of %s is %s: %s.", path, is_full ? "full" : "nearly full",
                  lacks_inodes ? "it has no inodes left" : textf("%llu MB are free", free_mb)),
            "Delete files or enlarge the disk; the components then recover by themselves. "
            "This lists the largest folders, in MB:",
            textf("du -xm -d 4 %s | sort -n | tail", mount));
    }
    return !is_full;
}

bool doctor_check_disk_space(struct doctor *d)
{
    static const char *const paths[] = {HOST_DATA,    HOST_STORE,   HOST_CONTAINERD,
                                        HOST_KUBELET, HOST_VOLUMES, HOST_RUN};
    yyjson_mut_val *seen = jsonf("[]");
    bool ok = true;

    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        struct statvfs disk;
        struct stat info;

        if (stat(paths[i], &info) == 0 && statvfs(paths[i], &disk) == 0 && disk.f_blocks > 0) {
            const char *device = textf("%ju %lu", (uintmax_t)info.st_dev, disk.f_flag & ST_RDONLY);

            ok = (json_has(seen, device) || check_space(d, paths[i], &disk)) && ok;
            json_push(seen, device);
        }
    }
    return ok;
}

/* The fastest write counts, so that a busy moment is no finding and a good disk costs one write. */
void doctor_check_disk_speed(struct doctor *d)
{
    static const char page[4096] = {1};
    int fd = d->host->is_server ? open(HOST_STORE, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600) : -1;
    uint64_t limit_ms = d->patience_ms / 20;
    uint64_t best_ms = UINT64_MAX;

    for (unsigned i = 0; fd >= 0 && i < WRITES && best_ms > limit_ms; i++) {
        uint64_t start_ms = deadline_now_ms();

        if (pwrite(fd, page, sizeof page, 0) > 0 && fdatasync(fd) == 0) {
            uint64_t ms = deadline_now_ms() - start_ms;

            best_ms = ms < best_ms ? ms : best_ms;
        }
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    if (best_ms <= limit_ms) {
        json_push(d->passed, textf("The store's disk writes in %u ms.", (unsigned)best_ms));
    } else if (best_ms != UINT64_MAX) {
        DOCTOR_FIND(d, "disk-slow",
                    textf("The store's disk is slow: the fastest of %d writes took %u ms. Each "
                          "change in the cluster waits for such a write.",
                          WRITES, (unsigned)best_ms),
                    "Stop what else keeps the disk busy, or put " HOST_STORE " on an SSD.");
    } else if (d->host->is_server) {
        json_push(d->notes, "The store's disk was not timed: it takes no temporary file.");
    }
}
