#include "kube/node/kubelet/driver/runtime/user_namespace.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/error.h"
#include "base/file.h"
#include "base/path.h"
#include "base/text_file.h"
#include "kube/node/kubelet/driver/listing.h"
#include "kube/node/kubelet/driver/volumes/folder.h"

enum { NODE_IDS = 65536, SPREAD_IDS = 1 << 29, SUBORDINATE_BYTES_MAX = 16 << 20 };

struct id_range {
    uint64_t first;
    uint64_t count; /* 0: none */
};

static int fail(struct kvs_error *error, const char *path, const char *why)
{
    return error_set(error, KVS_E_INVALID, "user namespace: %s: %s", path, why);
}

static bool is_valid(struct id_range r)
{
    return r.first >= NODE_IDS && r.first < UINT32_MAX && r.count > 0 &&
           r.count <= (uint64_t)UINT32_MAX + 1 - r.first;
}

static int record_read(const char *path, struct id_range *ret, struct kvs_error *error)
{
    yyjson_doc *doc;

    *ret = (struct id_range){0};
    if (access(path, F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR)) {
        return 0;
    }
    doc = yyjson_read_file(path, 0, NULL, NULL);
    ret->first = yyjson_get_uint(yyjson_doc_ptr_get(doc, "/uidMappings/0/hostId"));
    ret->count = yyjson_get_uint(yyjson_doc_ptr_get(doc, "/uidMappings/0/length"));
    yyjson_doc_free(doc);
    return is_valid(*ret) ? 0 : fail(error, path, "cannot read a range of IDs");
}

static int record_write(const char *path, struct id_range r, struct kvs_error *error)
{
    char list[100];
    char text[256];
    int len;

    (void)snprintf(list, sizeof list,
                   "[{\"hostId\":%" PRIu64 ",\"containerId\":0,\"length\":%" PRIu64 "}]", r.first,
                   r.count);
    len = snprintf(text, sizeof text, "{\"uidMappings\":%s,\"gidMappings\":%s}", list, list);
    errno = file_replace(path, (struct kvs_view){.data = text, .len = (size_t)len},
                         &(struct file_options){.mode = 0600, .sync = true});
    return errno == 0 ? 0 : folder_fail(error, path);
}

/* The line of the user "kubelet" in a subuid(5) file. */
static int read_subordinate(const char *path, struct id_range *ret, struct kvs_error *error)
{
    static const char user[] = "kubelet:";
    char *rest = NULL;
    BUF(text);
    int err;

    *ret = (struct id_range){0};
    if (access(path, F_OK) != 0 && errno == ENOENT) {
        return 0;
    }
    err = text_file_read(path, SUBORDINATE_BYTES_MAX, &text, error);
    buf_append_u8(&text, 0);
    for (char *at = err == 0 ? strtok_r((char *)text.data, "\r\n", &rest) : NULL;
         at != NULL && err == 0; at = strtok_r(NULL, "\r\n", &rest)) {
        bool is_second = ret->count > 0;

        if (strncmp(at, user, sizeof user - 1) != 0) {
            continue;
        }
        ret->first = strtoull(at + sizeof user - 1, &at, 10);
        ret->count = *at == ':' ? strtoull(at + 1, NULL, 10) : 0;
        if (is_second || !is_valid(*ret)) {
            err = fail(error, path, "the user kubelet needs exactly one range, above 65535");
        }
    }
    return err;
}

/* The IDs of all pods together. */
static int read_pool(uint64_t per_pod, struct id_range *ret, struct kvs_error *error)
{
    struct id_range groups = {0};
    int err = read_subordinate("/etc/subuid", ret, error);

    err = err != 0 ? err : read_subordinate("/etc/subgid", &groups, error);
    if (err == 0 && (ret->first != groups.first || ret->count != groups.count)) {
        return fail(error, "/etc/subgid", "the range of the user kubelet differs from /etc/subuid");
    }
    if (ret->count == 0) { /* useradd(8) gives ordinary users subordinate IDs below this. */
        ret->first = (UINT64_C(1) << 30) > per_pod ? UINT64_C(1) << 30 : per_pod;
        ret->count = UINT32_MAX - ret->first;
    }
    return err;
}

static int by_first(const void *a, const void *b)
{
    const struct id_range *x = a;
    const struct id_range *y = b;

    return (x->first > y->first) - (x->first < y->first);
}

/* Moves `range` up until it overlaps no pod's. Sizes differ if idsPerPod was changed. */
static int
skip_taken(const char *pods, struct arena *arena, struct id_range *range, struct kvs_error *error)
{
    struct listing all;
    struct id_range *taken;
    int err;

    errno = listing_read(&all, pods, "");
    err = errno == 0 ? 0 : folder_fail(error, pods);
    taken = arena_calloc(arena, all.n + 1, sizeof *taken);
    for (size_t i = 0; err == 0 && i < all.n; i++) {
        char path[2 * PATH_BYTES];

        (void)path_format(path, sizeof path, "%s/%s/" USER_NAMESPACE_FILE, pods,
                          all.entries[i].name);
        err = record_read(path, &taken[i], error);
    }
    if (err == 0) {
        qsort(taken, all.n, sizeof *taken, by_first);
    }
    for (size_t i = 0; err == 0 && i < all.n && taken[i].first < range->first + range->count; i++) {
        if (taken[i].first + taken[i].count > range->first) {
            range->first = taken[i].first + taken[i].count;
        }
    }
    listing_fini(&all);
    return err;
}

/* The kernel cannot map the ID UINT32_MAX. */
static bool fits(struct id_range range, struct id_range pool)
{
    return range.first + range.count <= pool.first + pool.count &&
           range.first + range.count <= UINT32_MAX;
}

/* The search begins at `chance`, so that pods rarely get the IDs of an earlier pod or of one on
 * another node. That place is near the start of a large pool, since some programs mishandle IDs
 * from 2^31 on. */
static int assign(const struct kubelet *k,
                  uint64_t chance,
                  struct arena *arena,
                  struct id_range *ret,
                  struct kvs_error *error)
{
    char pods[PATH_BYTES];
    struct id_range pool;
    int err = read_pool((uint64_t)k->settings.ids_per_pod, &pool, error);

    if (!path_format(pods, sizeof pods, "%s/pods", k->options.root_dir)) {
        return folder_fail(error, pods);
    }
    *ret = (struct id_range){pool.first, (uint64_t)k->settings.ids_per_pod};
    if (err != 0) {
        return err;
    }
    ret->first += chance % SPREAD_IDS % pool.count / ret->count * ret->count;
    err = skip_taken(pods, arena, ret, error);
    if (err == 0 && !fits(*ret, pool)) {
        ret->first = pool.first;
        err = skip_taken(pods, arena, ret, error);
    }
    return err != 0 || fits(*ret, pool) ? err : fail(error, pods, "all ranges of IDs are in use");
}

bool user_namespace_is_wanted(const struct pod *p)
{
    return yyjson_mut_is_false(kube_json_get(kube_json_get(pod_object(p), "spec"), "hostUsers"));
}

int user_namespace_of(const struct pod *p,
                      struct arena *arena,
                      Cri__UserNamespace **ret,
                      struct kvs_error *error)
{
    char path[PATH_BYTES];
    struct id_range range;
    Cri__IDMapping **ids;
    int err;

    *ret = NULL;
    if (!user_namespace_is_wanted(p)) {
        return 0;
    }
    folder_path(p, path, "/" USER_NAMESPACE_FILE);
    err = record_read(path, &range, error);
    if (err == 0 && range.count == 0) {
        err = assign(p->kubelet, checksum64(path, strlen(path), 0), arena, &range, error);
        err = err != 0 ? err : record_write(path, range, error);
    }
    if (err != 0) {
        return err;
    }
    ids = pbc_list(arena, 1, sizeof **ids);
    *ret = arena_alloc(arena, sizeof **ret);
    **ids = (Cri__IDMapping){.host_id = (uint32_t)range.first, .length = (uint32_t)range.count};
    **ret = (Cri__UserNamespace){
        .mode = CRI__NAMESPACE_MODE__POD, .n_uids = 1, .uids = ids, .n_gids = 1, .gids = ids};
    return 0;
}

void user_namespace_map_mounts(const Cri__ContainerConfig *config)
{
    const Cri__UserNamespace *users =
        config->linux->security_context->namespace_options->userns_options;

    for (size_t i = 0; users != NULL && i < config->n_mounts; i++) {
        Cri__Mount *mount = config->mounts[i];

        if (mount->image == NULL) { /* an image is an overlayfs, which cannot be mapped */
            mount->n_uid_mappings = users->n_uids;
            mount->uid_mappings = users->uids;
            mount->n_gid_mappings = users->n_gids;
            mount->gid_mappings = users->gids;
        }
    }
}
