#include "controller_script.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/rcbuf.h"
#include "base/view.h"
#include "kube/object/json/yaml.h"
#include "kube/object/patch/patch_merge.h"
#include "kube_world.h"

enum { LINE_MAX_BYTES = 65536, WORDS_MAX = 32 };

enum { ANSWERS_MAX = 8 };

struct script {
    const char *file;
    unsigned line;
    const struct script_controller *controllers;
    const struct controller *controller;
    void *state;
    struct kube_world *world;
    char name[256]; /* of the case */
    size_t n_cases;
    struct buf ordered;  /* by the last sync, not yet compared */
    struct buf expected; /* what stands behind it */
    unsigned sync_line;
    struct control_answer answers[ANSWERS_MAX]; /* for the next sync, their texts in `arena` */
    size_t n_answers;
    struct arena arena;
    char omitted[64]; /* members of created objects that are not shown */
};

/* --- cases ------------------------------------------------------------------------------------ */

static void script_forget_controller(struct script *s)
{
    if (s->state != NULL && s->controller->state_fini != NULL) {
        s->controller->state_fini(s->state);
    }
    kvs_free(s->state);
    s->state = NULL;
    s->controller = NULL;
}

/* What was ordered and what was expected are the same. */
static void script_compare(struct script *s)
{
    buf_append_u8(&s->ordered, '\0');
    buf_append_u8(&s->expected, '\0');
    if (s->sync_line > 0 && strcmp((char *)s->ordered.data, (char *)s->expected.data) != 0) {
        /* Not with the message, which cmocka cuts. */
        (void)fprintf(stderr, "--- expected\n%s--- ordered\n%s---\n", (char *)s->expected.data,
                      (char *)s->ordered.data);
        fail_msg("%s:%u: case %s", s->file, s->sync_line, s->name);
    }
    buf_clear(&s->ordered);
    buf_clear(&s->expected);
    s->sync_line = 0;
}

static void script_end_case(struct script *s)
{
    script_compare(s);
    script_forget_controller(s);
    if (s->world != NULL) {
        world_free(s->world);
        s->world = NULL;
    }
}

static void script_begin_case(struct script *s, const char *name)
{
    script_end_case(s);
    (void)snprintf(s->name, sizeof s->name, "%s", name);
    s->world = world_new();
    s->n_cases++;
}

static void script_use(struct script *s, const char *name)
{
    const struct script_controller *c = s->controllers;

    script_forget_controller(s);
    while (c->name != NULL && strcmp(c->name, name) != 0) {
        c++;
    }
    if (c->name == NULL) {
        fail_msg("%s:%u: no controller %s", s->file, s->line, name);
    }
    s->controller = c->controller;
    if (s->controller->state_size > 0) {
        s->state = kvs_calloc(1, s->controller->state_size);
        assert_non_null(s->state);
    }
}

/* --- objects ---------------------------------------------------------------------------------- */

static yyjson_mut_val *script_yaml(struct script *s, yyjson_mut_doc *doc, const char *text)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_error error;
    yyjson_mut_val *value;

    if (text == NULL) {
        return yyjson_mut_obj(doc);
    }
    if (kube_yaml_read_into(doc, view_str(text), &limits, &value, NULL, &error) != 0) {
        fail_msg("%s:%u: %s", s->file, s->line, error.msg);
    }
    return value;
}

static yyjson_mut_val *member(yyjson_mut_doc *doc, yyjson_mut_val *object, const char *name)
{
    yyjson_mut_val *value = yyjson_mut_obj_get(object, name);

    return value != NULL ? value : yyjson_mut_obj_add_obj(doc, object, name);
}

static void
set_text(yyjson_mut_doc *doc, yyjson_mut_val *object, const char *name, const char *text)
{
    if (yyjson_mut_obj_get(object, name) == NULL) {
        assert_true(yyjson_mut_obj_add_strcpy(doc, object, name, text));
    }
}

static void script_put_object(struct script *s,
                              yyjson_mut_doc *doc,
                              const char *resource,
                              const char *key,
                              yyjson_mut_val *object)
{
    const struct kube_resource *r = control_resource(resource);
    yyjson_mut_val *metadata = member(doc, object, "metadata");
    const char *slash = r->namespaced ? strchr(key, '/') : NULL;
    const char *name = slash == NULL ? key : slash + 1;
    char text[512];
    struct buf json;

    (void)snprintf(text, sizeof text, "%s%s%s", r->group, r->group[0] == '\0' ? "" : "/",
                   r->version);
    set_text(doc, object, "apiVersion", text);
    set_text(doc, object, "kind", r->kind);
    set_text(doc, metadata, "name", name);
    if (slash != NULL) {
        (void)snprintf(text, sizeof text, "%.*s", (int)(slash - key), key);
        set_text(doc, metadata, "namespace", text);
    }
    (void)snprintf(text, sizeof text, "u-%s", name);
    set_text(doc, metadata, "uid", text);
    set_text(doc, metadata, "creationTimestamp", "2026-01-01T00:00:00Z");
    buf_init(&json);
    assert_int_equal(kube_json_write(&json, object), 0);
    buf_append_u8(&json, '\0');
    world_put(s->world, (char *)json.data);
    buf_fini(&json);
}

/* The text of a line from its first brace on; ends the line there. */
static char *take_yaml(char *line)
{
    char *brace = strchr(line, '{');

    if (brace == NULL) {
        return NULL;
    }
    if (brace > line) {
        brace[-1] = '\0';
    }
    return brace;
}

static void script_put(struct script *s, char *rest)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    char *yaml = take_yaml(rest);
    char *resource = strtok_r(rest, " ", &rest);
    char *key = strtok_r(rest, " ", &rest);

    if (key == NULL) {
        fail_msg("%s:%u: put RESOURCE KEY {YAML}", s->file, s->line);
    }
    script_put_object(s, doc, resource, key, script_yaml(s, doc, yaml));
    yyjson_mut_doc_free(doc);
}

static void set_ready(yyjson_mut_doc *doc, yyjson_mut_val *object, const char *value)
{
    yyjson_mut_val *status = member(doc, object, "status");
    yyjson_mut_val *conditions = yyjson_mut_obj_get(status, "conditions");
    yyjson_mut_val *condition;

    if (conditions == NULL) {
        conditions = yyjson_mut_obj_add_arr(doc, status, "conditions");
    }
    condition = yyjson_mut_arr_add_obj(doc, conditions);
    set_text(doc, condition, "type", "Ready");
    set_text(doc, condition, "status", value);
}

static void set_label(yyjson_mut_doc *doc, yyjson_mut_val *object, const char *word)
{
    const char *equals = strchr(word, '=');
    yyjson_mut_val *labels = member(doc, member(doc, object, "metadata"), "labels");

    assert_non_null(equals);
    assert_true(yyjson_mut_obj_add(labels, yyjson_mut_strncpy(doc, word, (size_t)(equals - word)),
                                   yyjson_mut_strcpy(doc, equals + 1)));
}

/* "of ReplicaSet/web": its controller. */
static void set_owner(yyjson_mut_doc *doc, yyjson_mut_val *object, const char *word)
{
    yyjson_mut_val *metadata = member(doc, object, "metadata");
    yyjson_mut_val *owners = yyjson_mut_obj_add_arr(doc, metadata, "ownerReferences");
    yyjson_mut_val *owner = yyjson_mut_arr_add_obj(doc, owners);
    const char *slash = strchr(word, '/');
    char text[256];

    assert_non_null(slash);
    (void)snprintf(text, sizeof text, "%.*s", (int)(slash - word), word);
    set_text(doc, owner, "kind", text);
    set_text(doc, owner, "apiVersion",
             strstr("Job CronJob", text) != NULL          ? "batch/v1"
             : strcmp(text, "ReplicationController") == 0 ? "v1"
                                                          : "apps/v1");
    set_text(doc, owner, "name", slash + 1);
    (void)snprintf(text, sizeof text, "u-%s", slash + 1);
    set_text(doc, owner, "uid", text);
    assert_true(yyjson_mut_obj_add_bool(doc, owner, "controller", true));
}

/* When the last condition became what it is, in seconds since the beginning of the year. */
static void set_since(yyjson_mut_doc *doc, yyjson_mut_val *object, const char *word)
{
    yyjson_mut_val *conditions = yyjson_mut_obj_get(member(doc, object, "status"), "conditions");
    unsigned s = (unsigned)strtoul(word, NULL, 10);
    char text[32];

    (void)snprintf(text, sizeof text, "2026-01-01T%02u:%02u:%02uZ", s / 3600 % 24, s / 60 % 60,
                   s % 60);
    set_text(doc, yyjson_mut_arr_get_last(conditions), "lastTransitionTime", text);
}

/* A merge patch of what is there, status included. */
static void script_patch(struct script *s, char *rest)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    const struct kube_json_limits limits = kube_json_limits_default();
    char *yaml = take_yaml(rest);
    char *resource = strtok_r(rest, " ", &rest);
    char *key = strtok_r(rest, " ", &rest);
    struct kube_item *item = key == NULL ? NULL : world_item(s->world, resource, key);
    yyjson_mut_val *object;

    if (item == NULL) {
        fail_msg("%s:%u: there is no %s %s", s->file, s->line, resource, key);
    }
    assert_int_equal(kube_json_read_into(doc, kube_item_json(item), &limits, &object, NULL), 0);
    assert_int_equal(kube_patch_merge(doc, object, script_yaml(s, doc, yaml), NULL), 0);
    script_put_object(s, doc, resource, key, object);
    yyjson_mut_doc_free(doc);
}

static void add_container(yyjson_mut_doc *doc, yyjson_mut_val *pod_spec)
{
    yyjson_mut_val *container =
        yyjson_mut_arr_add_obj(doc, yyjson_mut_obj_add_arr(doc, pod_spec, "containers"));

    set_text(doc, container, "name", "c");
    set_text(doc, container, "image", "i");
}

/* A workload that selects the pods that its template makes. */
static void script_put_workload(struct script *s, char *rest)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    char *yaml = take_yaml(rest);
    yyjson_mut_val *object = yyjson_mut_obj(doc);
    yyjson_mut_val *spec = member(doc, object, "spec");
    char *resource = strtok_r(rest, " ", &rest);
    char *key = strtok_r(rest, " ", &rest);
    bool is_plain = strcmp(resource, "replicationcontrollers") == 0;
    bool is_cron = strcmp(resource, "cronjobs") == 0;
    yyjson_mut_val *template;
    char *word;

    assert_non_null(key);
    template = member(doc, is_cron ? member(doc, member(doc, spec, "jobTemplate"), "spec") : spec,
                      "template");
    while ((word = strtok_r(rest, " ", &rest)) != NULL) {
        if (strcmp(word, "of") == 0) {
            set_owner(doc, object, strtok_r(rest, " ", &rest));
        } else {
            set_label(doc, template, word);
            set_label(doc, object, word);
        }
    }
    if (!is_cron) {
        (void)yyjson_mut_obj_add_val(
            doc, is_plain ? spec : member(doc, spec, "selector"),
            is_plain ? "selector" : "matchLabels",
            kube_json_copy(doc, member(doc, member(doc, template, "metadata"), "labels")));
    }
    if (is_cron || strcmp(resource, "jobs") == 0) {
        set_text(doc, member(doc, template, "spec"), "restartPolicy", "Never");
    }
    add_container(doc, member(doc, template, "spec"));
    assert_int_equal(kube_patch_merge(doc, object, script_yaml(s, doc, yaml), NULL), 0);
    script_put_object(s, doc, resource, key, object);
    yyjson_mut_doc_free(doc);
}

/* "pod" and "node": what most cases need of them, in words. */
static void script_put_words(struct script *s, const char *resource, char *rest)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    char *yaml = take_yaml(rest);
    yyjson_mut_val *object = yyjson_mut_obj(doc);
    char *key = strtok_r(rest, " ", &rest);
    char *word;

    assert_non_null(key);
    if (strcmp(resource, "pods") == 0) {
        add_container(doc, member(doc, object, "spec"));
    }
    while ((word = strtok_r(rest, " ", &rest)) != NULL) {
        if (strcmp(word, "ready") == 0 || strcmp(word, "unready") == 0) {
            set_ready(doc, object, word[0] == 'r' ? "True" : "False");
        } else if (strcmp(word, "deleting") == 0) {
            set_text(doc, member(doc, object, "metadata"), "deletionTimestamp",
                     "2026-01-01T00:00:30Z");
            (void)yyjson_mut_obj_add_int(doc, member(doc, object, "metadata"),
                                         "deletionGracePeriodSeconds", 30);
        } else if (word[0] >= 'A' && word[0] <= 'Z' && strchr(word, '=') == NULL) {
            set_text(doc, member(doc, object, "status"), "phase", word);
        } else if (strcmp(word, "of") == 0) {
            set_owner(doc, object, strtok_r(rest, " ", &rest));
        } else if (strcmp(word, "since") == 0) {
            set_since(doc, object, strtok_r(rest, " ", &rest));
        } else if (strcmp(word, "on") == 0) {
            set_text(doc, member(doc, object, "spec"), "nodeName", strtok_r(rest, " ", &rest));
        } else if (strcmp(word, "at") == 0) {
            set_text(doc, member(doc, object, "status"), "podIP", strtok_r(rest, " ", &rest));
            set_text(doc, member(doc, object, "status"), "phase", "Running");
        } else {
            set_label(doc, object, word);
        }
    }
    assert_int_equal(kube_patch_merge(doc, object, script_yaml(s, doc, yaml), NULL), 0);
    script_put_object(s, doc, resource, key, object);
    yyjson_mut_doc_free(doc);
}

/* "volume" and "claim". */
static void script_put_storage(struct script *s, const char *resource, char *rest)
{
    static const char volume[] = "{spec: {capacity: {storage: %s}, accessModes: [ReadWriteOnce], "
                                 "nfs: {server: s, path: /}}, "
                                 "status: {phase: Available}}";
    static const char claim[] = "{spec: {storageClassName: '', accessModes: [ReadWriteOnce], "
                                "resources: {requests: {storage: %s}}}}";
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    char *yaml = take_yaml(rest);
    char *key = strtok_r(rest, " ", &rest);
    char *size = strtok_r(rest, " ", &rest);
    yyjson_mut_val *object;
    char text[512];

    assert_non_null(size);
    if (strcmp(resource, "persistentvolumes") == 0) {
        (void)snprintf(text, sizeof text, volume, size);
    } else {
        (void)snprintf(text, sizeof text, claim, size);
    }
    object = script_yaml(s, doc, text);
    assert_int_equal(kube_patch_merge(doc, object, script_yaml(s, doc, yaml), NULL), 0);
    script_put_object(s, doc, resource, key, object);
    yyjson_mut_doc_free(doc);
}

/* --- syncs ------------------------------------------------------------------------------------ */

/* What the path of a PUT leads to now; NULL if it is not there. */
static struct kube_item *item_at(struct kube_world *w, const char *path)
{
    char copy[1024];
    char *parts[WORDS_MAX];
    char *rest = copy;
    size_t n = 0;
    size_t at;
    bool namespaced;

    (void)snprintf(copy, sizeof copy, "%s", path);
    while (n < WORDS_MAX && (parts[n] = strtok_r(rest, "/", &rest)) != NULL) {
        n++;
    }
    at = strcmp(parts[0], "api") == 0 ? 2 : 3; /* api v1 ..., apis GROUP VERSION ... */
    namespaced = n > at + 2 && strcmp(parts[at], "namespaces") == 0 &&
                 strcmp(parts[at + 2], "status") != 0 && strcmp(parts[at + 2], "finalize") != 0;
    if (namespaced) {
        char key[1024];

        (void)snprintf(key, sizeof key, "%s/%s", parts[at + 1], n > at + 3 ? parts[at + 3] : "");
        return world_item(w, parts[at + 2], key);
    }
    return world_item(w, parts[at], n > at + 1 ? parts[at + 1] : "");
}

/* A created object without what the script leaves out. */
static void script_show_post(struct script *s, const char *path, const char *body)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    const struct kube_json_limits limits = kube_json_limits_default();
    char omitted[sizeof s->omitted];
    char *rest = NULL;
    yyjson_mut_val *object;

    memcpy(omitted, s->omitted, sizeof omitted);
    assert_int_equal(kube_json_read_into(doc, view_str(body), &limits, &object, NULL), 0);
    for (char *word = strtok_r(omitted, " ", &rest); word != NULL;
         word = strtok_r(NULL, " ", &rest)) {
        (void)yyjson_mut_obj_remove_key(object, word);
    }
    buf_printf(&s->ordered, "  POST %s ", path);
    assert_int_equal(kube_json_write(&s->ordered, object), 0);
    buf_append_str(&s->ordered, "\n");
    yyjson_mut_doc_free(doc);
}

/* To a merge patch null means to remove: what is null in both would look like a change. */
static void drop_nulls(yyjson_mut_val *value)
{
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(value);
    yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(value);
    yyjson_mut_val *key;
    yyjson_mut_val *item;

    while ((key = yyjson_mut_obj_iter_next(&members)) != NULL) {
        if (yyjson_mut_is_null(yyjson_mut_obj_iter_get_val(key))) {
            (void)yyjson_mut_obj_iter_remove(&members);
        } else {
            drop_nulls(yyjson_mut_obj_iter_get_val(key));
        }
    }
    while ((item = yyjson_mut_arr_iter_next(&items)) != NULL) {
        drop_nulls(item);
    }
}

/* A PUT as the difference that it makes. */
static void script_show_put(struct script *s, const char *path, const char *body)
{
    struct kube_item *item = item_at(s->world, path);
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_val *before;
    yyjson_mut_val *after;
    yyjson_mut_val *patch;

    assert_non_null(item);
    assert_int_equal(kube_json_read_into(doc, kube_item_json(item), &limits, &before, NULL), 0);
    assert_int_equal(kube_json_read_into(doc, view_str(body), &limits, &after, NULL), 0);
    drop_nulls(before);
    drop_nulls(after);
    assert_int_equal(kube_patch_merge_diff(doc, before, after, &patch), 0);
    buf_printf(&s->ordered, "  PUT %s ", path);
    assert_int_equal(kube_json_write(&s->ordered, patch), 0);
    buf_append_str(&s->ordered, "\n");
    yyjson_mut_doc_free(doc);
}

static void script_show_delete(struct script *s, const char *path, const char *body)
{
    const struct kube_item *item = item_at(s->world, path);
    char version[64];
    const char *at;

    assert_non_null(item);
    (void)snprintf(version, sizeof version, "\"resourceVersion\":\"%llu\"",
                   (unsigned long long)item->revision);
    at = strstr(body, version);
    if (at == NULL) {
        buf_printf(&s->ordered, "  DELETE %s %s\n", path, body);
    } else {
        buf_printf(&s->ordered, "  DELETE %s %.*sunchanged%s\n", path, (int)(at - body), body,
                   at + strlen(version));
    }
}

static void script_order(struct script *s, char *line, bool is_done)
{
    static const char *const methods[] = {"POST", "PUT", "PATCH", "DELETE"};
    char *path = strchr(line, ' ');
    char *body = path == NULL ? NULL : strchr(path + 1, ' ');
    bool is_call = false;

    for (size_t i = 0; i < 4 && path != NULL; i++) {
        is_call = is_call || strncmp(line, methods[i], (size_t)(path - line)) == 0;
    }
    if (!is_call) {
        buf_printf(&s->ordered, "  %s\n", line);
        return;
    }
    *path++ = '\0';
    if (body != NULL) {
        *body++ = '\0';
    }
    if (strcmp(line, "PUT") == 0 && strstr(path, "/scale") == NULL) {
        script_show_put(s, path, body);
    } else if (strcmp(line, "POST") == 0 && body != NULL) {
        script_show_post(s, path, body);
    } else if (strcmp(line, "DELETE") == 0 && body != NULL) {
        script_show_delete(s, path, body);
    } else {
        buf_printf(&s->ordered, "  %s %s%s%s\n", line, path, body == NULL ? "" : " ",
                   body == NULL ? "" : body);
    }
    if (is_done) {
        world_call(s->world, line, path, body == NULL ? "" : body);
    }
}

static void script_sync(struct script *s, const char *key, bool is_done)
{
    char *text;
    char *rest;
    char *line;

    script_compare(s);
    s->sync_line = s->line;
    assert_non_null(s->controller);
    key = strcmp(key, "-") == 0 ? "" : key;
    s->world->answer = s->n_answers == 0 ? NULL : &s->answers[s->n_answers - 1];
    text = world_explain(s->world, s->controller, s->state, key);
    s->n_answers = 0;
    rest = text;
    while ((line = strtok_r(rest, "\n", &rest)) != NULL) {
        script_order(s, line, is_done);
    }
    kvs_free(text);
}

/* What somebody says to the question of the last sync. */
static void script_answer(struct script *s, char *rest)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    char *yaml = take_yaml(rest);
    struct control_answer *answer = &s->answers[s->n_answers];
    struct kvs_view path;
    struct kvs_view json;
    struct buf text;
    char *end;

    assert_true(s->n_answers < ANSWERS_MAX);
    buf_init(&text);
    assert_int_equal(kube_json_write(&text, script_yaml(s, doc, yaml)), 0);
    assert_int_equal(arena_copy(&s->arena, buf_view(&text), &json), 0);
    *answer = (struct control_answer){.next = s->n_answers == 0 ? NULL : answer - 1,
                                      .code = (unsigned)strtoul(rest, &end, 10),
                                      .json = json};
    end += strspn(end, " ");
    end[strcspn(end, " ")] = '\0';
    assert_int_equal(arena_copy(&s->arena, view_make(end, strlen(end) + 1), &path), 0);
    answer->path = path.data;
    s->n_answers++;
    buf_fini(&text);
    yyjson_mut_doc_free(doc);
}

/* --- lines ------------------------------------------------------------------------------------ */

static void script_line(struct script *s, char *line)
{
    char *rest = strchr(line, ' ');
    char *key;

    if (line[0] == ' ') {
        buf_printf(&s->expected, "%s\n", line);
        return;
    }
    if (line[0] == '\0' || line[0] == '#') {
        return;
    }
    if (rest == NULL) {
        fail_msg("%s:%u: %s?", s->file, s->line, line);
    }
    *rest++ = '\0';
    if (strcmp(line, "case") == 0) {
        script_begin_case(s, rest);
    } else if (strcmp(line, "use") == 0) {
        script_compare(s);
        script_use(s, rest);
    } else if (strcmp(line, "put") == 0) {
        script_put(s, rest);
    } else if (strcmp(line, "omit") == 0) {
        (void)snprintf(s->omitted, sizeof s->omitted, "%s", rest);
    } else if (strcmp(line, "patch") == 0) {
        script_patch(s, rest);
    } else if (strcmp(line, "workload") == 0) {
        script_put_workload(s, rest);
    } else if (strcmp(line, "pod") == 0) {
        script_put_words(s, "pods", rest);
    } else if (strcmp(line, "node") == 0) {
        script_put_words(s, "nodes", rest);
    } else if (strcmp(line, "volume") == 0) {
        script_put_storage(s, "persistentvolumes", rest);
    } else if (strcmp(line, "claim") == 0) {
        script_put_storage(s, "persistentvolumeclaims", rest);
    } else if (strcmp(line, "answer") == 0) {
        script_answer(s, rest);
    } else if (strcmp(line, "remove") == 0) {
        key = strchr(rest, ' ');
        assert_non_null(key);
        *key++ = '\0';
        world_remove(s->world, rest, key);
    } else if (strcmp(line, "caches") == 0) {
        s->world->is_late = strcmp(rest, "lag") == 0;
    } else if (strcmp(line, "epoch") == 0) {
        s->world->epoch = strtoull(rest, NULL, 10);
    } else if (strcmp(line, "wait") == 0) {
        s->world->now_ns += strtoull(rest, NULL, 10) * UINT64_C(1000000000);
    } else if (strcmp(line, "sync") == 0 || strcmp(line, "do") == 0) {
        script_sync(s, rest, line[0] == 'd');
    } else {
        fail_msg("%s:%u: %s?", s->file, s->line, line);
    }
}

size_t script_run(const char *file, const struct script_controller *controllers)
{
    struct script s = {.file = file, .controllers = controllers};
    char *line = kvs_malloc(LINE_MAX_BYTES);
    FILE *f = fopen(file, "r");

    assert_non_null(line);
    assert_non_null(f);
    arena_init(&s.arena, 0);
    while (fgets(line, LINE_MAX_BYTES, f) != NULL) {
        s.line++;
        line[strcspn(line, "\n")] = '\0';
        script_line(&s, line);
    }
    (void)fclose(f);
    script_end_case(&s);
    buf_fini(&s.ordered);
    buf_fini(&s.expected);
    arena_fini(&s.arena);
    kvs_free(line);
    return s.n_cases;
}
