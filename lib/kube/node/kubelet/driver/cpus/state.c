/* The assignments of CPUs, and their file. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/file.h"
#include "base/text_file.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/cpus/cpus_int.h"
#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/object/json/edit.h"

struct cpu_assignment *cpus_remember(struct cpus *m,
                                     const char *uid,
                                     const char *container,
                                     const struct kubelet_cpus *cpus)
{
    size_t uid_size = strlen(uid) + 1;
    size_t name_size = strlen(container) + 1;
    struct cpu_assignment *a = kvs_malloc(sizeof *a + uid_size + name_size);

    a->cpus = *cpus;
    memcpy(a->uid, uid, uid_size);
    a->container = memcpy(a->uid + uid_size, container, name_size);
    list_push_back(&m->assignments, &a->node);
    return a;
}

void cpus_forget(struct cpu_assignment *a)
{
    list_remove(&a->node);
    kvs_free(a);
}

const struct kubelet_cpus *cpus_find(const struct cpus *m, const char *uid, const char *container)
{
    LIST_FOREACH(it, &m->assignments)
    {
        const struct cpu_assignment *a = list_entry(it, struct cpu_assignment, node);

        if (strcmp(a->uid, uid) == 0 && strcmp(a->container, container) == 0) {
            return &a->cpus;
        }
    }
    return NULL;
}

struct kubelet_cpus cpus_shared(const struct cpus *m)
{
    struct kubelet_cpus shared =
        m->kubelet->settings.placement.strict_reservation ? m->assignable : m->online;

    LIST_FOREACH(it, &m->assignments)
    {
        kubelet_cpus_remove(&shared, &list_entry(it, struct cpu_assignment, node)->cpus);
    }
    return shared;
}

/* --- the file --------------------------------------------------------------------------------- */

static void state_path(const struct cpus *m, char path[PATH_BYTES])
{
    (void)snprintf(path, PATH_BYTES, "%s/cpu_manager_state", m->kubelet->options.root_dir);
}

/* Returns NULL, or what is wrong. */
static const char *take_entries(struct cpus *m, yyjson_mut_val *entries)
{
    JSON_EACH_KEY(uid, entries) {
        JSON_EACH_KEY(name, yyjson_mut_obj_iter_get_val(uid)) {
            struct kubelet_cpus cpus;

            if (!kubelet_cpus_parse(kube_json_str(yyjson_mut_obj_iter_get_val(name)), &cpus) ||
                kubelet_cpus_count(&cpus) == 0) {
                return "a list of CPUs is malformed";
            }
            if (!kubelet_cpus_contain(&m->assignable, &cpus)) {
                return "a container has CPUs that are now reserved or offline";
            }
            (void)cpus_remember(m, yyjson_mut_get_str(uid), yyjson_mut_get_str(name), &cpus);
        }
    }
    return NULL;
}

int cpus_load(struct cpus *m, struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;
    const char *fault = "it cannot be read as JSON";
    char path[PATH_BYTES];
    BUF(text);

    state_path(m, path);
    if (access(path, F_OK) != 0) {
        return 0;
    }
    if (text_file_read(path, KUBE_JSON_BYTES_MAX, &text, NULL) == 0 &&
        kube_json_read(buf_view(&text), &limits, kube_json_heap(), &doc, NULL) == 0) {
        fault = take_entries(m, kube_json_get(yyjson_mut_doc_get_root(doc), "entries"));
    }
    yyjson_mut_doc_free(doc);
    if (fault != NULL) {
        return error_set(error, KVS_E_INVALID, "%s: %s; drain the node and delete this file", path,
                         fault);
    }
    return 0;
}

static void edit_cpus(struct kube_edit *e,
                      yyjson_mut_val *object,
                      const char *name,
                      const struct kubelet_cpus *cpus)
{
    BUF(text);

    kubelet_cpus_print(cpus, &text);
    edit_text(e, object, name, buf_view(&text));
}

/* Kubernetes' kubelet takes a checksum of 0 to mean that there is none. */
static int write_state(const struct cpus *m, struct buf *to)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *state = edit_new(&e);
    const struct kubelet_cpus shared = cpus_shared(m);
    int err;

    edit_text(&e, state, "policyName", view_str("static"));
    edit_cpus(&e, state, "defaultCpuSet", &shared);
    LIST_FOREACH(it, &m->assignments)
    {
        const struct cpu_assignment *a = list_entry(it, struct cpu_assignment, node);

        edit_cpus(&e, edit_object(&e, edit_object(&e, state, "entries"), a->uid), a->container,
                  &a->cpus);
    }
    edit_int(&e, state, "checksum", 0);
    err = e.failed ? KVS_E_NOMEM : kube_json_write(to, state);
    yyjson_mut_doc_free(e.doc);
    return err;
}

int cpus_store(const struct cpus *m, struct kvs_error *error)
{
    char path[PATH_BYTES];
    BUF(text);
    int err;

    state_path(m, path);
    err = write_state(m, &text);
    if (err == 0) {
        errno =
            file_replace(path, buf_view(&text), &(struct file_options){.mode = 0600, .sync = true});
        err = errno != 0 ? folder_fail(error, path) : 0;
    }
    return err;
}
