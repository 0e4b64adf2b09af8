#include "runc.h"

#include <stdlib.h>
#include <unistd.h>
#include <yyjson.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/path.h"
#include "base/view.h"
#include "children.h"
#include "files.h"
#include "wire.h"

#define OPTIONS_TYPE "containerd.runc.v1.Options"
#define OPTIONS_FILE "options.json"
#define USUAL_ROOT   "/run/containerd/runc"

enum { ARGUMENTS_MAX = 32 };

bool runc_init(struct runc *r, struct kvs_view any)
{
    struct wire_fields outer;
    struct wire_fields f = {0};
    bool ok = wire_read(any, 0, &outer) &&
              (outer.bytes[2].len == 0 ||
               (view_ends_with(outer.bytes[1], OPTIONS_TYPE) &&
                wire_read(outer.bytes[2], WIRE_TEXT(3) | WIRE_TEXT(6) | WIRE_TEXT(7), &f)));

    *r = (struct runc){.no_pivot_root = f.number[1] != 0,
                       .no_new_keyring = f.number[2] != 0,
                       .shim_cgroup = wire_text(f.bytes[3]),
                       .io_uid = (uid_t)f.number[4],
                       .io_gid = (gid_t)f.number[5],
                       .program = wire_text(f.bytes[6]),
                       .root = wire_text(f.bytes[7]),
                       .uses_systemd = f.number[9] != 0};
    return ok;
}

void runc_fini(struct runc *r)
{
    kvs_free(r->program);
    kvs_free(r->root);
    kvs_free(r->shim_cgroup);
}

bool runc_save(const struct runc *r, const char *bundle)
{
    BUF(json);

    buf_append_str(&json, "{\"binary_name\":");
    buf_append_json(&json, view_str(r->program));
    buf_append_str(&json, ",\"root\":");
    buf_append_json(&json, view_str(r->root));
    buf_printf(&json, ",\"systemd_cgroup\":%s}", r->uses_systemd ? "true" : "false");
    return files_write(bundle, OPTIONS_FILE, buf_view(&json)) &&
           files_write(bundle, "runtime", view_str(r->program));
}

static char *text_in(yyjson_val *object, const char *key)
{
    const char *text = yyjson_get_str(yyjson_obj_get(object, key));

    return kvs_strdup(text != NULL ? text : "");
}

void runc_load(struct runc *r, const char *bundle)
{
    BUF(json);
    const char *text = files_read(bundle, OPTIONS_FILE, &json);
    yyjson_doc *doc = yyjson_read(text, json.len, 0);
    yyjson_val *options = yyjson_doc_get_root(doc);

    *r = (struct runc){.program = text_in(options, "binary_name"),
                       .root = text_in(options, "root"),
                       .shim_cgroup = kvs_strdup(""),
                       .uses_systemd = yyjson_get_bool(yyjson_obj_get(options, "systemd_cgroup"))};
    yyjson_doc_free(doc);
}

const char *runc_program(const struct runc *r)
{
    return r->program[0] != '\0' ? r->program : "runc";
}

static void add_arguments(const char **all, size_t *n, const char *const *more)
{
    for (; *more != NULL; more++) {
        kvs_assert(*n + 1 < ARGUMENTS_MAX);
        all[*n] = *more;
        *n += (*more)[0] != '\0';
    }
    all[*n] = NULL;
}

void runc_exec(const struct runc *r,
               const char *namespace,
               const char *bundle,
               const char *stem,
               const char *const *arguments)
{
    const char *all[ARGUMENTS_MAX];
    char root[PATH_MAX];
    char log[PATH_MAX];
    size_t n = 0;

    if (!path_format(root, sizeof root, "%s/%s", r->root[0] != '\0' ? r->root : USUAL_ROOT,
                     namespace) ||
        !path_format(log, sizeof log, "%s/%s.log", bundle, stem)) {
        child_fail("cannot run %s", runc_program(r));
    }
    (void)unlink(log);
    (void)unsetenv("NOTIFY_SOCKET"); /* runc would wait for the container to notify systemd */
    if (chdir(bundle) != 0) {
        child_fail("%s", bundle);
    }
    add_arguments(all, &n,
                  RUNC_ARGUMENTS(runc_program(r), "--root", root, "--log", log, "--log-format",
                                 "json", r->uses_systemd ? "--systemd-cgroup" : ""));
    add_arguments(all, &n, arguments);
    (void)execvp(all[0], (char *const *)(uintptr_t)all);
    child_fail("cannot run \"%s\"", all[0]);
}

const char *runc_error(
    const char *bundle, const char *stem, unsigned status, const char *output, struct buf *to)
{
    char name[NAME_MAX];
    const char *line;
    BUF(log);

    (void)path_format(name, sizeof name, "%s.log", stem);
    buf_clear(to);
    buf_append_view(to, view_trim_space(view_str(output)));
    for (line = files_read(bundle, name, &log); *line != '\0'; line += strspn(line, "\n")) {
        size_t len = strcspn(line, "\n");
        yyjson_doc *doc = yyjson_read(line, len, YYJSON_READ_ALLOW_INVALID_UNICODE);
        yyjson_val *entry = yyjson_doc_get_root(doc);
        const char *message = yyjson_get_str(yyjson_obj_get(entry, "msg"));

        if (message != NULL && yyjson_equals_str(yyjson_obj_get(entry, "level"), "error")) {
            buf_clear(to);
            buf_append_view(to, view_trim_space(view_str(message)));
        }
        yyjson_doc_free(doc);
        line += len;
    }
    if (to->len == 0) {
        buf_printf(to, "exit status %u", status);
    }
    buf_append_u8(to, 0);
    return (const char *)to->data;
}

bool runc_read_config(struct kvs_view json, struct runc_config *ret_config)
{
    yyjson_doc *doc = yyjson_read(json.data, json.len, 0);
    yyjson_val *config = yyjson_doc_get_root(doc);
    yyjson_val *annotations = yyjson_obj_get(config, "annotations");
    yyjson_val *namespaces = yyjson_obj_get(yyjson_obj_get(config, "linux"), "namespaces");
    yyjson_val *group = yyjson_obj_get(annotations, "io.containerd.runc.v2.group");
    yyjson_arr_iter iter = yyjson_arr_iter_with(namespaces);
    yyjson_val *namespace;
    bool ok = yyjson_is_obj(config);

    group = group != NULL ? group : yyjson_obj_get(annotations, "io.kubernetes.cri.sandbox-id");
    *ret_config = (struct runc_config){
        .group = yyjson_is_str(group) ? kvs_strdup(yyjson_get_str(group)) : NULL};
    while ((namespace = yyjson_arr_iter_next(&iter)) != NULL) {
        if (yyjson_equals_str(yyjson_obj_get(namespace, "type"), "pid")) {
            ret_config->has_own_pids = yyjson_get_len(yyjson_obj_get(namespace, "path")) == 0;
        }
    }
    yyjson_doc_free(doc);
    return ok;
}

bool runc_write_process(struct kvs_view json, bool has_terminal, struct buf *to)
{
    yyjson_doc *doc = yyjson_read(json.data, json.len, YYJSON_READ_NUMBER_AS_RAW);
    yyjson_mut_doc *copy = yyjson_doc_mut_copy(doc, NULL);
    yyjson_mut_val *process = yyjson_mut_doc_get_root(copy);
    char *text = NULL;

    if (yyjson_mut_is_obj(process) && yyjson_mut_obj_put(process, yyjson_mut_str(copy, "terminal"),
                                                         yyjson_mut_bool(copy, has_terminal))) {
        text = yyjson_mut_write(copy, 0, NULL);
    }
    buf_append_str(to, text != NULL ? text : "");
    free(text);
    yyjson_mut_doc_free(copy);
    yyjson_doc_free(doc);
    return to->len > 0;
}
