/* Runs static pods. Each appears in the API server as a mirror pod, which the node owns:
 *
 *   directory --scan--> struct static_pod --> struct pod, which runs
 *                         `--POST--> mirror pod <--status--'
 *
 * A deleted mirror pod is recreated. Only removing or changing the manifest stops the pod. */
#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/checksum.h"
#include "base/must.h"
#include "base/view.h"
#include "kube/object/kinds/strategy.h"
#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/pod/static_pod.h"

enum {
    UNREADABLE_WAIT_MS = 60000,
    LOOK_MS = 1000,
    SHOW_AGAIN_MS = 1000,
    DELETE_AGAIN_MS = 2000,
    UID_BYTES = 40
};

struct static_pod {
    struct list node; /* of kubelet->static_pods */
    struct kubelet *kubelet;
    struct kubelet_manifest manifest;
    char mirror[UID_BYTES]; /* uid of its mirror pod; "": there is none */
    struct pod *pod;        /* NULL: the previous version of the pod is still terminating */
    struct loop_timer show;
    uint64_t file; /* the checksum of its path */
    bool listed;
    bool showing;
    bool gone; /* freed with the answer */
};

/* --- the mirror ------------------------------------------------------------------------------- */

static void static_free(struct static_pod *s)
{
    list_remove(&s->node);
    loop_timer_stop(&s->show);
    s->gone = true;
    if (!s->showing) {
        yyjson_mut_doc_free(s->manifest.doc);
        kvs_free(s);
    }
}

static void static_shown(void *ctx, const struct kube_call *call)
{
    struct static_pod *s = ctx;

    s->showing = false;
    if (s->gone) {
        static_free(s);
    } else if (!kube_call_is_ok(call) && !s->kubelet->stopping) {
        loop_timer_start(&s->show, SHOW_AGAIN_MS); /* also if the last one is still there */
    }
}

static void static_show(struct loop_timer *t)
{
    struct static_pod *s = container_of(t, struct static_pod, show);
    struct kubelet *k = s->kubelet;
    struct buf path;
    struct buf body;

    if (s->showing || s->mirror[0] != '\0') {
        return;
    }
    if (k->node.uid[0] == '\0' || !k->pods_loaded) {
        loop_timer_start(&s->show, SHOW_AGAIN_MS); /* the node owns it */
        return;
    }
    buf_init(&path);
    buf_init(&body);
    kubelet_mirror_write(&s->manifest, k->node.uid, &path, &body);
    s->showing = true;
    api_send(k, "POST", NULL, &path, &body, static_shown, s);
}

/* A mirror pod that is being deleted. */
struct stale_mirror {
    struct list node; /* in k->stale_mirrors */
    struct kubelet *kubelet;
    struct loop_timer retry;
    char path[PATH_BYTES];
    char uid[UID_BYTES];
};

static void stale_free(struct stale_mirror *m)
{
    list_remove(&m->node);
    loop_timer_stop(&m->retry);
    kvs_free(m);
}

static void stale_deleted(void *ctx, const struct kube_call *call)
{
    struct stale_mirror *m = ctx;

    if (kube_call_is_ok(call) || call->code == 404 || call->code == 409) {
        stale_free(m);
    } else {
        loop_timer_start(&m->retry, DELETE_AGAIN_MS);
    }
}

static void stale_delete(struct loop_timer *t)
{
    struct stale_mirror *m = container_of(t, struct stale_mirror, retry);
    struct buf path;
    struct buf body;

    if (m->kubelet->stopping) {
        return;
    }
    buf_init(&path);
    buf_init(&body);
    buf_append_str(&path, m->path);
    buf_printf(&body,
               "{\"kind\":\"DeleteOptions\",\"apiVersion\":\"v1\",\"gracePeriodSeconds\":0,"
               "\"preconditions\":{\"uid\":\"%s\"}}",
               m->uid);
    api_send(m->kubelet, "DELETE", NULL, &path, &body, stale_deleted, m);
}

static void mirror_delete(struct kubelet *k, struct kvs_view key, const char *uid)
{
    const char *slash = memchr(key.data, '/', key.len);
    size_t namespace = (size_t)(slash - (const char *)key.data);
    struct stale_mirror *m;

    LIST_FOREACH(it, &k->stale_mirrors)
    {
        if (strcmp(list_entry(it, struct stale_mirror, node)->uid, uid) == 0) {
            return;
        }
    }
    m = kvs_calloc(1, sizeof *m);
    m->kubelet = k;
    (void)snprintf(m->uid, sizeof m->uid, "%s", uid);
    (void)snprintf(m->path, sizeof m->path, "/api/v1/namespaces/%.*s/pods/%.*s", (int)namespace,
                   (const char *)key.data, (int)(key.len - namespace - 1), slash + 1);
    list_push_back(&k->stale_mirrors, &m->node);
    loop_timer_init(k->loop, &m->retry, stale_delete);
    stale_delete(&m->retry);
}

static struct static_pod *static_find(const struct kubelet *k, struct kvs_view key)
{
    LIST_FOREACH(it, &k->static_pods)
    {
        struct static_pod *s = list_entry(it, struct static_pod, node);

        if (view_equal_str(key, s->manifest.key)) {
            return s;
        }
    }
    return NULL;
}

bool static_on_object(struct kubelet *k, const struct kube_reflect_object *o)
{
    yyjson_val *metadata = yyjson_obj_get(o->root, "metadata");
    const char *mirrored = kubelet_mirrored_uid(o->root);
    const char *uid = yyjson_get_str(yyjson_obj_get(metadata, "uid"));
    struct static_pod *s = static_find(k, o->key);

    if (mirrored == NULL || uid == NULL) {
        return false;
    }
    if (s == NULL || strcmp(s->manifest.uid, mirrored) != 0 ||
        yyjson_obj_get(metadata, "deletionTimestamp") != NULL) {
        mirror_delete(k, o->key, uid);
        return true;
    }
    if (s->pod != NULL && strcmp(s->mirror, uid) != 0) {
        s->pod->worker->changed = true; /* the new mirror pod has no status yet */
    }
    (void)snprintf(s->mirror, sizeof s->mirror, "%s", uid);
    if (s->pod != NULL) {
        pod_see_mirror(s->pod, o->json);
    }
    return true;
}

bool static_on_deleted(struct kubelet *k, const struct kube_reflect_object *o)
{
    struct static_pod *s = static_find(k, o->key);

    if (kubelet_mirrored_uid(o->root) == NULL) {
        return false;
    }
    if (s != NULL) {
        s->mirror[0] = '\0';
        loop_timer_start(&s->show,
                         SHOW_AGAIN_MS); /* not before kubectl has seen that it was gone */
    }
    return true;
}

const char *static_mirror(const struct static_pod *s)
{
    return s->mirror;
}

/* --- files ------------------------------------------------------------------------------------ */

/* Also one that is still ending. */
static bool is_taken(const struct kubelet *k, const char *key)
{
    LIST_FOREACH(it, &k->pods)
    {
        if (view_equal_str(list_entry(it, struct pod, node)->key, key)) {
            return true;
        }
    }
    return false;
}

/* It runs once nothing of that name is left. */
static void static_run(struct static_pod *s)
{
    struct kubelet *k = s->kubelet;
    BUF(json);
    void *old;

    if (is_taken(k, s->manifest.key)) {
        return;
    }
    if (kube_json_write(&json, yyjson_mut_doc_get_root(s->manifest.doc)) == 0) {
        s->pod = pod_new(k, view_str(s->manifest.key), buf_view(&json), s);
    }
    if (s->pod == NULL) {
        return;
    }
    supervised_init(s->pod);
    must(kube_keymap_put(&k->by_key, s->pod->key, s->pod, &old));
    loop_timer_start(&s->show, 1);
    runtime_look(k);
}

/* A pod that Kubernetes' kubelet started keeps its uid. */
static int static_take_over(const struct kubelet *k, const char *path, struct kubelet_manifest *m)
{
    int namespace_len = (int)strcspn(m->key, "/");
    char prefix[KUBELET_MANIFEST_KEY_BYTES + 2];
    char uid[STATIC_UID_BYTES] = "";

    (void)snprintf(prefix, sizeof prefix, "%.*s_%s_", namespace_len, m->key,
                   m->key + namespace_len + 1);
    static_find_uid(k, path, prefix, uid);
    return uid[0] != '\0' ? kubelet_manifest_set_uid(m, uid) : 0;
}

static uint64_t static_file(const char *path)
{
    return checksum64(path, strlen(path), 0);
}

/* Its pod stays. At the start that pod is unknown, and would be cleaned up as a leftover. */
static void static_keep(void *ctx, const char *path)
{
    struct kubelet *k = ctx;

    LIST_FOREACH(it, &k->static_pods)
    {
        struct static_pod *s = list_entry(it, struct static_pod, node);

        s->listed = s->listed || s->file == static_file(path);
    }
    k->static_in_doubt = loop_now_ms(k->loop) < k->static_opened_ms + UNREADABLE_WAIT_MS;
}

static int static_add(void *ctx, const char *path, struct kubelet_manifest *m)
{
    struct kubelet *k = ctx;
    const struct kube_change change = {
        .resource = kube_resource_find(view_str(""), view_str("v1"), view_str("pods")),
        .doc = m->doc};
    struct static_pod *s = static_find(k, view_str(m->key));
    int err;

    if (s != NULL) {
        if (strcmp(s->manifest.hash, m->hash) == 0) {
            s->listed = true;
            s->file = static_file(path);
        }
        return 0; /* a changed manifest is added after the old pod is removed */
    }
    err = k->static_loaded ? 0 : static_take_over(k, path, m);
    if (err == 0) {
        err = kube_strategy_default(&change, yyjson_mut_doc_get_root(m->doc));
    }
    if (err != 0) {
        return err;
    }
    s = kvs_calloc(1, sizeof *s);
    s->kubelet = k;
    s->manifest = *m;
    s->file = static_file(path);
    m->doc = NULL;
    s->listed = true;
    loop_timer_init(k->loop, &s->show, static_show);
    list_push_back(&k->static_pods, &s->node);
    return 0;
}

/* Its manifest was removed or changed. */
static void static_remove(struct static_pod *s)
{
    struct kubelet *k = s->kubelet;

    if (s->mirror[0] != '\0') {
        mirror_delete(k, view_str(s->manifest.key), s->mirror);
    }
    if (s->pod != NULL) {
        struct pod *p = kube_keymap_remove(&k->by_key, s->pod->key);

        p->file = NULL;
        pod_forget(p);
    }
    static_free(s);
}

static void static_scan(struct kubelet *k)
{
    const struct kubelet_manifest_scan scan = {.directory = k->settings.static_pods,
                                               .node = k->options.hostname,
                                               .now_ms = kubelet_now_ms(k),
                                               .log = k->log,
                                               .found = static_add,
                                               .unreadable = static_keep,
                                               .ctx = k};
    bool is_known;

    k->static_waiting = false;
    k->static_in_doubt = false;
    LIST_FOREACH(it, &k->static_pods)
    {
        list_entry(it, struct static_pod, node)->listed = false;
    }
    is_known = kubelet_manifests_scan(&scan);
    LIST_FOREACH_SAFE(it, after, &k->static_pods)
    {
        struct static_pod *s = list_entry(it, struct static_pod, node);

        if (is_known && !s->listed) {
            static_remove(s);
            k->static_waiting = true; /* a changed one comes next */
        } else if (s->pod == NULL) {
            static_run(s);
            k->static_waiting = k->static_waiting || s->pod == NULL;
        }
    }
    k->static_loaded = k->static_loaded || (is_known && !k->static_in_doubt);
}

/* A hash of the files' metadata, to detect changes without reading them. */
static uint64_t static_stamp(const struct kubelet *k)
{
    DIR *folder = opendir(k->settings.static_pods);
    const struct dirent *entry;
    uint64_t stamp = 0;
    struct stat st;

    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        if (entry->d_name[0] != '.' && fstatat(dirfd(folder), entry->d_name, &st, 0) == 0) {
            const uint64_t parts[] = {(uint64_t)st.st_ino, (uint64_t)st.st_size,
                                      (uint64_t)st.st_mtim.tv_sec, (uint64_t)st.st_mtim.tv_nsec};

            stamp += checksum64(parts, sizeof parts, 0); /* whatever their order */
        }
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
    return stamp;
}

/* Changed files are read within a second, all files every fileCheckFrequency. */
static void static_look(struct loop_timer *t)
{
    struct kubelet *k = container_of(t, struct kubelet, static_timer);
    uint64_t now_ms = loop_now_ms(k->loop);
    uint64_t stamp = static_stamp(k);

    if (!k->static_loaded || k->static_waiting || stamp != k->static_seen ||
        now_ms - k->static_read_ms >= k->settings.file_check_ms) {
        k->static_seen = stamp;
        k->static_read_ms = now_ms;
        static_scan(k);
    }
    loop_timer_start(t, k->settings.file_check_ms < LOOK_MS ? k->settings.file_check_ms : LOOK_MS);
}

/* --- life ------------------------------------------------------------------------------------- */

void static_open(struct kubelet *k)
{
    list_init(&k->stale_mirrors);
    loop_timer_init(k->loop, &k->static_timer, static_look);
    k->static_loaded = k->settings.static_pods == NULL;
    k->static_opened_ms = loop_now_ms(k->loop);
    if (!k->static_loaded) {
        loop_timer_start(&k->static_timer, 1);
    }
}

void static_close(struct kubelet *k)
{
    loop_timer_stop(&k->static_timer);
    LIST_FOREACH_SAFE(it, after, &k->stale_mirrors)
    {
        stale_free(list_entry(it, struct stale_mirror, node));
    }
    LIST_FOREACH_SAFE(it, after, &k->static_pods)
    {
        static_free(list_entry(it, struct static_pod, node));
    }
}
