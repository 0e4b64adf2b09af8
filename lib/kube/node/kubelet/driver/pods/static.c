/* Pods from files, run without being asked by anybody. The API server gets to see each as a mirror
 * pod, which the node owns:
 *
 *   folder --now and again--> struct static_pod --> struct pod, which runs
 *                                 `--POST--> mirror pod <--status-- |
 *
 * Deleting a mirror pod stops nothing, it comes again; removing or changing its file does. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/checksum.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/yaml.h"
#include "kube/object/kinds/strategy.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/text/timestamp.h"
#include "kube/node/kubelet/driver/kubelet.h"

#define MIRROR "kubernetes.io/config.mirror"

enum { LOOK_MS = 1000, SHOW_AGAIN_MS = 1000, HASH_BYTES = 33, KEY_BYTES = 340, UID_BYTES = 40 };

struct static_pod {
    struct list node; /* of kubelet->static_pods */
    struct kubelet *kubelet;
    char key[KEY_BYTES];
    char hash[HASH_BYTES];      /* of its file: who it is, as long as it stays the same */
    char uid[STATIC_UID_BYTES]; /* the same, unless it was taken over: static_uid.c */
    char mirror[UID_BYTES];     /* uid of its mirror pod; "": there is none */
    yyjson_mut_doc *doc;        /* the pod */
    struct pod *pod;            /* NULL: what its file said before is still ending */
    struct loop_timer show;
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
        yyjson_mut_doc_free(s->doc);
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

static int static_write(struct static_pod *s, struct buf *to)
{
    yyjson_mut_doc *doc = yyjson_mut_doc_mut_copy(s->doc, kube_json_heap());
    yyjson_mut_val *metadata = kube_json_get(yyjson_mut_doc_get_root(doc), "metadata");
    struct kube_edit edit = {.doc = doc, .failed = doc == NULL};
    struct buf owner;
    int err;

    buf_init(&owner);
    buf_printf(&owner,
               "[{\"apiVersion\":\"v1\",\"kind\":\"Node\",\"name\":\"%s\",\"uid\":\"%s\","
               "\"controller\":true}]",
               s->kubelet->options.hostname, s->kubelet->node.uid);
    kube_json_remove(metadata, "uid");
    edit_put(&edit, metadata, "ownerReferences", edit_json(&edit, buf_view(&owner)));
    edit_text(&edit, edit_object(&edit, metadata, "annotations"), MIRROR, view_str(s->uid));
    err = edit.failed ? KVS_E_NOMEM : kube_json_write(to, yyjson_mut_doc_get_root(doc));
    buf_fini(&owner);
    yyjson_mut_doc_free(doc);
    return err;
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
    buf_printf(&path, "/api/v1/namespaces/%.*s/pods", (int)strcspn(s->key, "/"), s->key);
    if (static_write(s, &body) != 0) {
        body.failed = true; /* answered as what could not be sent */
    }
    s->showing = true;
    api_send(k, "POST", NULL, &path, &body, static_shown, s);
}

static void mirror_deleted(void *ctx, const struct kube_call *call)
{
    (void)ctx; /* the watch tells */
    (void)call;
}

static void mirror_delete(struct kubelet *k, struct kvs_view key, const char *uid)
{
    const char *slash = memchr(key.data, '/', key.len);
    size_t namespace = (size_t)(slash - (const char *)key.data);
    struct buf path;
    struct buf body;

    buf_init(&path);
    buf_init(&body);
    buf_printf(&path, "/api/v1/namespaces/%.*s/pods/%.*s", (int)namespace, (const char *)key.data,
               (int)(key.len - namespace - 1), slash + 1);
    buf_printf(&body,
               "{\"kind\":\"DeleteOptions\",\"apiVersion\":\"v1\",\"gracePeriodSeconds\":0,"
               "\"preconditions\":{\"uid\":\"%s\"}}",
               uid);
    api_send(k, "DELETE", NULL, &path, &body, mirror_deleted, k);
}

static struct static_pod *static_find(const struct kubelet *k, struct kvs_view key)
{
    LIST_FOREACH(it, &k->static_pods)
    {
        struct static_pod *s = list_entry(it, struct static_pod, node);

        if (view_equal_str(key, s->key)) {
            return s;
        }
    }
    return NULL;
}

bool static_on_object(struct kubelet *k, const struct kube_reflect_object *o)
{
    yyjson_val *metadata = yyjson_obj_get(o->root, "metadata");
    const char *hash =
        yyjson_get_str(yyjson_obj_get(yyjson_obj_get(metadata, "annotations"), MIRROR));
    const char *uid = yyjson_get_str(yyjson_obj_get(metadata, "uid"));
    struct static_pod *s = static_find(k, o->key);

    if (hash == NULL || uid == NULL) {
        return false;
    }
    if (s == NULL || strcmp(s->uid, hash) != 0 ||
        yyjson_obj_get(metadata, "deletionTimestamp") != NULL) {
        mirror_delete(k, o->key, uid);
        return true;
    }
    if (s->pod != NULL && strcmp(s->mirror, uid) != 0) {
        s->pod->worker->changed = true; /* nobody has told it yet */
    }
    (void)snprintf(s->mirror, sizeof s->mirror, "%s", uid);
    if (s->pod != NULL) {
        pod_see_mirror(s->pod, o->json);
    }
    return true;
}

bool static_on_deleted(struct kubelet *k, const struct kube_reflect_object *o)
{
    yyjson_val *annotations = yyjson_ptr_get(o->root, "/metadata/annotations");
    struct static_pod *s = static_find(k, o->key);

    if (yyjson_obj_get(annotations, MIRROR) == NULL) {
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

/* What a kubelet adds to a file's pod. */
static void
static_complete(struct static_pod *s, const char *file, struct kube_edit *e, yyjson_mut_val *root)
{
    static const char tolerations[] = "[{\"operator\":\"Exists\",\"effect\":\"NoExecute\"}]";
    yyjson_mut_val *metadata = edit_object(e, root, "metadata");
    yyjson_mut_val *spec = edit_object(e, root, "spec");
    yyjson_mut_val *annotations = edit_object(e, metadata, "annotations");
    const char *node = s->kubelet->options.hostname;
    int64_t now_ms = kubelet_now_ms(s->kubelet);
    struct kvs_view name = kube_json_get_str(metadata, "name");
    char seen[KUBE_TIME_TEXT_MAX];
    char full[256];
    char prefix[KEY_BYTES];

    (void)kube_time_print_micro(
        (struct kube_time){now_ms / 1000, (int32_t)(now_ms % 1000) * 1000000}, seen);
    (void)snprintf(full, sizeof full, "%.*s-%s", (int)name.len, (const char *)name.data, node);
    edit_text(e, metadata, "name", view_str(full));
    edit_default_text(e, metadata, "namespace", "default");
    (void)snprintf(prefix, sizeof prefix, "%.63s_%s_",
                   cri_text(kube_json_get_str(metadata, "namespace").data), full);
    (void)snprintf(s->uid, sizeof s->uid, "%s", s->hash);
    if (!s->kubelet->static_loaded) {
        static_find_uid(s->kubelet, file, prefix, s->uid);
    }
    edit_text(e, metadata, "uid", view_str(s->uid));
    edit_text(e, annotations, "kubernetes.io/config.hash", view_str(s->uid));
    edit_text(e, annotations, "kubernetes.io/config.seen", view_str(seen));
    edit_text(e, annotations, "kubernetes.io/config.source", view_str("file"));
    edit_text(e, spec, "nodeName", view_str(node));
    edit_put(e, spec, "tolerations", edit_json(e, view_str(tolerations)));
    if (!e->failed) {
        (void)snprintf(s->key, sizeof s->key, "%.63s/%s",
                       (const char *)kube_json_get_str(metadata, "namespace").data, full);
    }
}

static int
static_parse(struct static_pod *s, const char *file, struct kvs_view text, struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    const struct kube_change change = {
        .resource = kube_resource_find(view_str(""), view_str("v1"), view_str("pods")),
        .doc = s->doc};
    struct kube_edit edit = {.doc = s->doc};
    yyjson_mut_val *root = NULL;
    int err = kube_yaml_read_into(s->doc, text, &limits, &root, NULL, error);

    if (err == 0 && (!kube_json_is(root, "kind", "Pod") ||
                     !kube_json_is(root, "apiVersion", "v1") || kube_meta_name(root).len == 0)) {
        (void)snprintf(error->msg, sizeof error->msg, "it is no v1 Pod with a name");
        err = KVS_E_INVALID;
    }
    if (err != 0) {
        return err;
    }
    (void)snprintf(s->hash, sizeof s->hash, "%016llx%016llx",
                   (unsigned long long)checksum64(text.data, text.len, 0),
                   (unsigned long long)checksum64(text.data, text.len, 1));
    yyjson_mut_doc_set_root(s->doc, root);
    static_complete(s, file, &edit, root);
    return edit.failed ? KVS_E_NOMEM : kube_strategy_default(&change, root);
}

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
    struct buf json;
    void *old;

    if (is_taken(k, s->key)) {
        return;
    }
    buf_init(&json);
    if (kube_json_write(&json, yyjson_mut_doc_get_root(s->doc)) == 0) {
        s->pod = pod_new(k, view_str(s->key), buf_view(&json), s);
    }
    buf_fini(&json);
    if (s->pod == NULL) {
        return;
    }
    supervised_init(s->pod);
    if (kube_keymap_put(&k->by_key, s->pod->key, s->pod, &old) != 0) {
        pod_free(s->pod);
        s->pod = NULL;
        return;
    }
    loop_timer_start(&s->show, 1);
    runtime_look(k);
}

/* A file that is as it was changes nothing. */
static int
static_add(struct kubelet *k, const char *file, struct kvs_view text, struct kvs_error *error)
{
    struct static_pod *s = kvs_calloc(1, sizeof *s);
    struct static_pod *known;
    int err;

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->kubelet = k;
    s->listed = true;
    list_init(&s->node);
    loop_timer_init(k->loop, &s->show, static_show);
    s->doc = kube_json_new(kube_json_heap());
    err = s->doc == NULL ? KVS_E_NOMEM : static_parse(s, file, text, error);
    known = err == 0 ? static_find(k, view_str(s->key)) : NULL;
    if (known != NULL) {
        known->listed = known->listed || strcmp(known->hash, s->hash) == 0;
    }
    if (err != 0 || known != NULL) {
        static_free(s);
        return err; /* a changed one comes when the old one has gone */
    }
    list_push_back(&k->static_pods, &s->node);
    return 0;
}

static void static_read_file(struct kubelet *k, const char *name)
{
    struct kvs_error error = {0};
    char path[PATH_BYTES];
    struct buf text;
    int err;

    (void)snprintf(path, sizeof path, "%s/%s", k->settings.static_pods, name);
    buf_init(&text);
    err = text_file_read(path, KUBE_JSON_BYTES_MAX, &text, &error);
    if (err == 0) {
        err = static_add(k, path, buf_view(&text), &error);
    }
    if (err != 0) {
        log_warn(k->log, "a static pod's file is of no use", LOG_STR("file", path),
                 LOG_STR("why", error.msg[0] != '\0' ? error.msg : kvs_strerror(err)));
    }
    buf_fini(&text);
}

/* Its file is gone, or says something else. */
static void static_remove(struct static_pod *s)
{
    struct kubelet *k = s->kubelet;

    if (s->mirror[0] != '\0') {
        mirror_delete(k, view_str(s->key), s->mirror);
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
    struct dirent **files = NULL;
    int n = scandir(k->settings.static_pods, &files, NULL, alphasort);
    bool is_known = n >= 0 || errno == ENOENT; /* who cannot look knows nothing */

    k->static_waiting = false;
    LIST_FOREACH(it, &k->static_pods)
    {
        list_entry(it, struct static_pod, node)->listed = !is_known;
    }
    for (int i = 0; i < n; i++) {
        if (files[i]->d_name[0] != '.') {
            static_read_file(k, files[i]->d_name);
        }
        free(files[i]);
    }
    free(files);
    LIST_FOREACH_SAFE(it, after, &k->static_pods)
    {
        struct static_pod *s = list_entry(it, struct static_pod, node);

        if (!s->listed) {
            static_remove(s);
            k->static_waiting = true; /* a changed one comes next */
        } else if (s->pod == NULL) {
            static_run(s);
            k->static_waiting = k->static_waiting || s->pod == NULL;
        }
    }
    k->static_loaded = k->static_loaded || is_known;
}

/* What the folder looks like from outside. */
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

/* Changed files are read within a second, all of them now and again. */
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
    loop_timer_init(k->loop, &k->static_timer, static_look);
    k->static_loaded = k->settings.static_pods == NULL;
    if (!k->static_loaded) {
        loop_timer_start(&k->static_timer, 1);
    }
}

void static_close(struct kubelet *k)
{
    loop_timer_stop(&k->static_timer);
    LIST_FOREACH_SAFE(it, after, &k->static_pods)
    {
        static_free(list_entry(it, struct static_pod, node));
    }
}
