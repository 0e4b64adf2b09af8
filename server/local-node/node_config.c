#include "node_config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/error.h"
#include "cluster/plan/node_paths.h"
#include "cluster/script/api.h"
#include "cluster/script/deadline.h"
#include "cluster/script/files.h"
#include "cluster/script/run.h"

/* A cluster that is starting answers soon, and may refuse for a moment while its roles are made. */
enum { ANSWER_MS = 30000, REFUSAL_MS = 2000, FIELDS_MAX = 4 };

static const struct source {
    const char *program;
    const char *map; /* in kube-system */
    const char *key;
    const char *file;
    const char *own;
    const char *keeps[FIELDS_MAX]; /* fields that the node decides alone */
    char *const *args;             /* of the program; set in a copy */
} sources[] = {
    {"kubelet",
     "kubelet-config",
     "kubelet",
     NODE_CONFIG_KUBELET,
     NODE_OWN_KUBELET,
     {"staticPodPath", "cgroupRoot", "cgroupsPerQOS", NULL},
     NULL},
    {"kube-proxy",
     "kube-proxy",
     "config.conf",
     NODE_CONFIG_PROXY,
     NODE_OWN_PROXY,
     {"clientConnection", NULL},
     NULL},
};

/* "" if there is none, with the reason in `error`. */
static const char *fetch(const struct source *s, const char *kubeconfig, struct kvs_error *error)
{
    const char *path = textf("/api/v1/namespaces/kube-system/configmaps/%s", s->map);
    struct deadline deadline = deadline_in(ANSWER_MS);
    struct api *api = api_open(kubeconfig, NULL);
    struct api_response r = {0};
    bool was_refused = false;

    while (api != NULL && !(r = api_once(api, "GET", path, NULL)).ok && deadline_pause(&deadline)) {
        if (r.code != 0 && !was_refused) {
            was_refused = true;
            deadline = deadline_in(REFUSAL_MS);
        }
    }
    api_close(api);
    (void)error_set(error, KVS_E_UNAVAILABLE, "%s",
                    r.ok          ? textf("it has no key %s", s->key)
                    : r.code == 0 ? "the API server is unavailable"
                                  : "the ConfigMap does not exist, or access is denied");
    return text_of(kube_json_get_str(json_find(r.body, "data"), s->key));
}

/* kube-proxy prefers its file to its flags, and the ConfigMap has these fields from the start. */
static void drop_overridden(yyjson_mut_val *fields, char *const *args)
{
    static const char *const pairs[][2] = {{"--proxy-mode=", "mode"},
                                           {"--metrics-bind-address=", "metricsBindAddress"}};

    for (; *args != NULL; args++) {
        for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
            if (strncmp(*args, pairs[i][0], strlen(pairs[i][0])) == 0) {
                kube_json_remove(fields, pairs[i][1]);
            }
        }
    }
}

/* Writes the fields of `text`, with the node's own where it has none. */
static bool
write_completed(const struct source *s, const char *text, const char *path, struct kvs_error *error)
{
    yyjson_mut_val *own = json_from_yaml(view_str(text_of(files_read(s->own))), error);
    yyjson_mut_val *fields = json_from_yaml(view_str(text), error);

    if (access(s->own, R_OK) != 0) {
        (void)error_errno(error, s->own);
        return false;
    }
    if (own == NULL || fields == NULL) {
        return false;
    }
    for (size_t i = 0; s->keeps[i] != NULL; i++) {
        kube_json_remove(fields, s->keeps[i]);
    }
    drop_overridden(fields, s->args);
    JSON_EACH_KEY(key, own) {
        if (yyjson_mut_obj_get(fields, json_str(key, "")) == NULL) {
            json_set(fields, json_str(key, ""), yyjson_mut_obj_iter_get_val(key));
        }
    }
    return files_put(path, json_to_yaml(fields), 0644, error) == 0;
}

static bool is_accepted(const char *program, const char *path, struct kvs_error *error)
{
    const char *output;

    if (run_quietly(ARGS(program, "--check-config", textf("--config=%s", path)), &output)) {
        return true;
    }
    (void)error_set(error, KVS_E_INVALID, "%.*s", (int)strcspn(output, "\n"), output);
    return false;
}

/* The ConfigMap's, or else what the program had the last time. */
static bool configure(const struct source *s, const char *kubeconfig, const char *program)
{
    const char *next = textf("%s.new", s->file);
    struct kvs_error why = {0};
    const char *text = fetch(s, kubeconfig, &why);

    if (*text != '\0' && write_completed(s, text, next, &why) && is_accepted(program, next, &why)) {
        return rename(next, s->file) == 0 || fail("%s: %s", s->file, strerror(errno));
    }
    (void)unlink(next);
    (void)fail("the ConfigMap %s in kube-system is not used: %s. %s starts with its previous "
               "configuration",
               s->map, why.msg, s->program);
    return write_completed(s, text_of(files_read(s->file)), s->file, &why) || fail("%s", why.msg);
}

int node_config_main(int argc, char **argv)
{
    const char *name = argc > 2 ? strrchr(argv[1], '/') : NULL;

    for (size_t i = 0; name != NULL && i < ARRAY_LEN(sources); i++) {
        if (strcmp(name + 1, sources[i].program) == 0) {
            struct source source = sources[i];

            source.args = argv + 2;
            if (!configure(&source, argv[0], argv[1])) {
                return 1;
            }
            (void)execv(argv[1], argv + 1);
            (void)fprintf(stderr, "keelson: %s: %s\n", argv[1], strerror(errno));
            return 127;
        }
    }
    (void)fprintf(stderr, "keelson: run-configured is an internal command; use keelson start\n");
    return 2;
}
