/* snapshot save, status, restore. A snapshot ends with the SHA-256 of what is before it; a file
 * gets its name only after the sum was found right and everything is on disk. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"
#include "commands.h"
#include "kvstore/node.h"
#include "output.h"
#include "progress.h"
#include "sha256.h"

enum { PATH_MAX_BYTES = 4096, READ_BYTES = 64 * 1024 };

/* A running sum over everything but the last 32 bytes, which are kept in `tail`. */
struct sum {
    struct sha256 sha;
    uint8_t tail[SHA256_BYTES];
    size_t tail_len;
    uint64_t size_bytes;
};

static void sum_update(struct sum *s, const uint8_t *data, size_t len)
{
    uint8_t both[2 * SHA256_BYTES];
    size_t keep = len < SHA256_BYTES ? len : SHA256_BYTES;
    size_t have = s->tail_len + keep;
    size_t out = have > SHA256_BYTES ? have - SHA256_BYTES : 0;

    /* What leaves the tail comes before the bulk of `data`. */
    memcpy(both, s->tail, s->tail_len);
    if (len > SHA256_BYTES) {
        sha256_update(&s->sha, s->tail, s->tail_len);
        sha256_update(&s->sha, data, len - SHA256_BYTES);
        memcpy(s->tail, data + len - SHA256_BYTES, SHA256_BYTES);
        s->tail_len = SHA256_BYTES;
    } else {
        memcpy(both + s->tail_len, data, keep);
        sha256_update(&s->sha, both, out);
        s->tail_len = have - out;
        memcpy(s->tail, both + out, s->tail_len);
    }
    s->size_bytes += len;
}

static bool sum_is_right(struct sum *s, uint8_t ret_sum[SHA256_BYTES])
{
    sha256_final(&s->sha, ret_sum);
    return s->tail_len == SHA256_BYTES && memcmp(ret_sum, s->tail, SHA256_BYTES) == 0;
}

/* ---- save ---- */

static const struct flag save_flags[] = {
    {NULL, "format", FLAG_STRING, NULL, "kvstored",
     "kvstored, or etcd for a file that etcd's tools can read too (an etcd server always writes "
     "etcd)"},
    FLAG_END,
};

struct saving {
    int fd;
    bool etcd_format;
    int saved_errno;
    struct sum sum;
    struct progress progress;
};

/* By the first page of bbolt's files. */
static bool is_etcd_format(struct kvs_view first)
{
    return first.len >= 20 && memcmp((const char *)first.data + 16, "\xed\xda\x0c\xed", 4) == 0;
}

static int save_chunk(void *ctx, struct kvs_view blob, uint64_t remaining_bytes)
{
    struct saving *s = ctx;
    const uint8_t *at = blob.data;
    size_t left = blob.len;

    if (s->etcd_format && s->sum.size_bytes == 0 && !is_etcd_format(blob)) {
        return KVS_E_VERSION;
    }
    sum_update(&s->sum, at, left);
    progress_show(&s->progress, s->sum.size_bytes, s->sum.size_bytes + remaining_bytes);
    while (left > 0) {
        ssize_t n = write(s->fd, at, left);

        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            s->saved_errno = errno;
            return KVS_E_IO;
        }
        at += n;
        left -= (size_t)n;
    }
    return 0;
}

static int save_stream(struct ctl *ctl, struct saving *s, const char *part)
{
    const struct kvs_call_options options = {
        .size = sizeof options, .timeout_ms = KVS_NO_TIMEOUT, .etcd_format = s->etcd_format};
    uint8_t computed[SHA256_BYTES];
    struct kvs_error error;
    int err;

    sha256_init(&s->sum.sha);
    progress_begin(&s->progress, "Saving", true);
    err = kvs_snapshot_sync(ctl->client, &options, save_chunk, s, &error);
    progress_clear(&s->progress);
    if (err != 0) {
        sha256_fini(&s->sum.sha);
        if (err == KVS_E_VERSION) {
            return ctl_fail(EXIT_ERROR,
                            "this server version cannot write etcd's format; upgrade the server");
        }
        return s->saved_errno != 0
                   ? ctl_fail(EXIT_IO, "cannot write %s: %s", part, strerror(s->saved_errno))
                   : ctl_fail_kvs(&error);
    }
    if (!sum_is_right(&s->sum, computed)) {
        return ctl_fail(EXIT_ERROR, "the snapshot is damaged: its checksum does not match");
    }
    if (fsync(s->fd) != 0) {
        return ctl_fail(EXIT_IO, "cannot sync %s: %s", part, strerror(errno));
    }
    return 0;
}

static void sync_folder(const char *path)
{
    char folder[PATH_MAX_BYTES];
    const char *slash = strrchr(path, '/');
    int fd;

    (void)path_format(folder, sizeof folder, "%.*s", slash != NULL ? (int)(slash - path) + 1 : 1,
                      slash != NULL ? path : ".");
    fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0) {
        (void)fsync(fd);
        (void)close(fd);
    }
}

static int save_run(struct ctl *ctl)
{
    const char *format = ctl_string(ctl, "format");
    char part[PATH_MAX_BYTES];
    struct saving s = {.fd = -1, .etcd_format = strcmp(format, "etcd") == 0};
    const char *path = ctl->n_args == 1 ? ctl->args[0] : NULL;
    int code;

    if (path == NULL) {
        return ctl_fail(EXIT_BAD_ARGS, "snapshot save expects one argument");
    }
    if (!s.etcd_format && strcmp(format, "kvstored") != 0) {
        return ctl_fail(EXIT_BAD_ARGS, "unknown format \"%s\": use kvstored or etcd", format);
    }
    if (!path_format(part, sizeof part, "%s.part", path)) {
        return ctl_fail(EXIT_BAD_ARGS, "the file name is too long");
    }
    if (ctl_client(ctl) == NULL) {
        return EXIT_BAD_CONNECTION;
    }
    s.fd = open(part, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (s.fd < 0) {
        return ctl_fail(EXIT_IO, "cannot create %s: %s", part, strerror(errno));
    }
    code = save_stream(ctl, &s, part);
    (void)close(s.fd);
    if (code == 0 && rename(part, path) != 0) {
        code = ctl_fail(EXIT_IO, "cannot rename %s: %s", part, strerror(errno));
    }
    if (code != 0) {
        (void)unlink(part);
        return code;
    }
    sync_folder(path);
    (void)printf("Snapshot saved at %s\n", path);
    return EXIT_OK;
}

/* ---- status ---- */

static int sum_file(const char *path, struct sum *sum)
{
    uint8_t *buffer = ctl_alloc(READ_BYTES);
    FILE *in = fopen(path, "rbe");
    size_t n;
    int code = 0;

    if (in == NULL) {
        ctl_free(buffer);
        return ctl_fail(EXIT_IO, "cannot open %s: %s", path, strerror(errno));
    }
    while ((n = fread(buffer, 1, READ_BYTES, in)) > 0) {
        sum_update(sum, buffer, n);
    }
    if (ferror(in)) {
        code = ctl_fail(EXIT_IO, "cannot read %s", path);
    }
    (void)fclose(in);
    ctl_free(buffer);
    return code;
}

static bool is_folder(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* Hash and size of what is before the checksum; a stopped etcd's data directory has none. */
static int check_sum(const char *path, struct snapshot_info *info)
{
    struct sum sum = {.tail_len = 0};
    uint8_t computed[SHA256_BYTES];
    int code;

    if (is_folder(path)) {
        return 0;
    }
    sha256_init(&sum.sha);
    code = sum_file(path, &sum);
    if (code != 0) {
        sha256_fini(&sum.sha);
        return code;
    }
    if (!sum_is_right(&sum, computed)) {
        return ctl_fail(EXIT_ERROR, "%s is damaged or incomplete: its checksum does not match",
                        path);
    }
    info->hash = (uint32_t)computed[0] << 24 | (uint32_t)computed[1] << 16 |
                 (uint32_t)computed[2] << 8 | computed[3];
    info->size_bytes = sum.size_bytes - SHA256_BYTES;
    return 0;
}

static int status_run(struct ctl *ctl)
{
    struct kvs_snapshot_status inside;
    struct snapshot_info info = {0};
    struct kvs_error error;
    int code = printer_check(ctl, ctl->printer->snapshot != NULL);

    if (code == 0 && ctl->n_args != 1) {
        code = ctl_fail(EXIT_BAD_ARGS, "snapshot status requires exactly one argument");
    }
    if (code == 0) {
        code = check_sum(ctl->args[0], &info);
    }
    if (code != 0) {
        return code;
    }
    code = kvs_snapshot_status(ctl->args[0], &inside, &error);
    if (code == KVS_E_DAMAGED) { /* the sum was right */
        return ctl_fail(EXIT_ERROR,
                        "%s is complete, but it is damaged or not a kvstored or etcd snapshot (%s)",
                        ctl->args[0], error.msg);
    }
    if (code != 0) {
        return ctl_fail_kvs(&error);
    }
    code = kvs_snapshot_etcd_hash(ctl->args[0], &info.hash);
    if (code != 0 && code != KVS_E_NOT_FOUND) {
        return ctl_fail(EXIT_ERROR, "%s: %s", ctl->args[0], kvs_strerror(code));
    }
    info.revision = inside.revision;
    info.n_keys = inside.n_records;
    info.size_bytes = info.size_bytes > 0 ? info.size_bytes : inside.size_bytes;
    ctl->printer->snapshot(ctl, &info);
    return EXIT_OK;
}

/* ---- restore ---- */

static const struct flag restore_flags[] = {
    {NULL, "data-dir", FLAG_STRING, NULL, "", "Data directory to create (NAME.etcd)"},
    {NULL, "name", FLAG_STRING, NULL, "default", "Name of this member"},
    {NULL, "initial-cluster", FLAG_STRING, NULL, "default=http://localhost:2380",
     "All members of the new cluster, as name=url,..."},
    {NULL, "initial-cluster-token", FLAG_STRING, NULL, "etcd-cluster", "Token of the new cluster"},
    {NULL, "initial-advertise-peer-urls", FLAG_STRING, NULL, "http://localhost:2380",
     "Peer URLs of this member"},
    {NULL, "skip-hash-check", FLAG_BOOL, NULL, "false",
     "Skip the checksum (a file copied from a data directory has none)"},
    {NULL, "wal-dir", FLAG_STRING, NULL, "", "Separate directory for the write-ahead log"},
    {NULL, "bump-revision", FLAG_U64, NULL, "0",
     "Increase the revision by this amount; requires --mark-compacted"},
    {NULL, "mark-compacted", FLAG_BOOL, NULL, "false",
     "Compact all history, so that clients that saw newer revisions list again"},
    {NULL, "initial-memory-map-size", FLAG_NO_EFFECT, NULL, "",
     "Accepted for compatibility; no effect"},
    FLAG_END,
};

static void choice_report(const struct ctl *ctl, const struct kvs_snapshot_choice *choice)
{
    if (ctl->n_args > 1) {
        (void)printf("Restored from %s, which has the newest log (term %" PRIu64 ", index %" PRIu64
                     ")\n",
                     ctl->args[choice->newest], choice->term, choice->index);
    }
    if (choice->n_voters > 0 && choice->n_voters_given <= choice->n_voters / 2) {
        (void)fprintf(
            stderr,
            "Warning: only %zu of this etcd cluster's %zu voting members given: writes that "
            "reached only the other members are missing. To include all writes, restore again with "
            "the data directories of at least %zu members as arguments.\n",
            choice->n_voters_given, choice->n_voters, choice->n_voters / 2 + 1);
    }
}

static int restore_fail(const char *path, const struct kvs_error *error)
{
    int code = ctl_fail_kvs(error);
    uint32_t hash;

    if (error->code == KVS_E_DAMAGED && !is_folder(path) &&
        kvs_snapshot_etcd_hash(path, &hash) == KVS_E_NOT_FOUND) {
        (void)fprintf(stderr, "If there is no other snapshot, kvctl salvage recovers the intact "
                              "part of one that kvstored wrote.\n");
    }
    return code;
}

static int restore_run(struct ctl *ctl)
{
    char data_dir[PATH_MAX_BYTES];
    struct kvs_node_options options;
    const struct kvs_restore_options how = {.size = sizeof how,
                                            .skip_hash_check = ctl_bool(ctl, "skip-hash-check"),
                                            .mark_compacted = ctl_bool(ctl, "mark-compacted"),
                                            .bump_revision = ctl_int(ctl, "bump-revision")};
    struct kvs_snapshot_choice choice;
    struct kvs_error error;

    /* Only etcd's data directories come several at a time. */
    if (ctl->n_args == 0 || (ctl->n_args > 1 && !is_folder(ctl->args[0]))) {
        return ctl_fail(EXIT_BAD_ARGS, "snapshot restore requires exactly one argument");
    }
    if (how.mark_compacted != (how.bump_revision != 0)) {
        return ctl_fail(EXIT_BAD_ARGS,
                        "--bump-revision and --mark-compacted must be used together");
    }
    kvs_node_options_init(&options);
    options.name = ctl_string(ctl, "name");
    options.data_dir = ctl_string(ctl, "data-dir");
    options.wal_dir = ctl_string(ctl, "wal-dir");
    options.initial_cluster = ctl_string(ctl, "initial-cluster");
    options.initial_cluster_token = ctl_string(ctl, "initial-cluster-token");
    options.initial_advertise_peer_urls = ctl_string(ctl, "initial-advertise-peer-urls");
    if (*options.data_dir == '\0') {
        if (!path_format(data_dir, sizeof data_dir, "%s.etcd", options.name)) {
            return ctl_fail(EXIT_BAD_ARGS, "the name is too long");
        }
        options.data_dir = data_dir;
    }
    if (kvs_snapshot_choose(ctl->args, (size_t)ctl->n_args, &choice, &error) != 0 ||
        kvs_snapshot_restore_as(ctl->args[choice.newest], &options, &how, &error) != 0) {
        return restore_fail(ctl->args[0], &error);
    }
    choice_report(ctl, &choice);
    return EXIT_OK;
}

const struct command command_snapshot_restore = {
    "snapshot restore", "<filename> | <etcd data directory>...",
    "Creates a member of a new cluster from a snapshot file or a stopped etcd's data directory",
    restore_flags, restore_run};
const struct command command_snapshot_save = {
    "snapshot save", "<filename>", "Saves a snapshot of the store to a file", save_flags, save_run};
const struct command command_snapshot_status = {
    "snapshot status", "<filename>",
    "Checks a snapshot file and prints hash, revision, keys and size", NULL, status_run};
