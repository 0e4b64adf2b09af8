#include "node_config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/text_file.h"
#include "cluster/plan/node_paths.h"
#include "cluster/script/run.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/yaml.h"
#include "kube/object/schema/version.h"
#include "kube/storage/client/client_https.h"

/* A cluster that is starting answers soon, and may refuse for a moment while its roles are made. */
enum { RETRY_MS = 50, ANSWER_MS = 30000, REFUSAL_MS = 2000, BYTES_MAX = 1 << 20, FIELDS_MAX = 4 };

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

/* --- the ConfigMap ---------------------------------------------------------------------------- */

struct fetch {
    struct loop *loop;
    struct kube_client *client;
    struct kube_call call;
    struct loop_timer retry;
    const struct source *source;
    uint64_t until_ms;
    bool refused;
    struct buf *text;
    struct kvs_error *error;
};

static void fetch_closed(void *ctx)
{
    const struct fetch *f = ctx;

    loop_stop(f->loop);
}

static void fetch_take(struct fetch *f)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    yyjson_mut_doc *doc = NULL;

    if (kube_json_read(f->call.json, &limits, kube_json_heap(), &doc, f->error) == 0) {
        yyjson_mut_val *data = kube_json_get(yyjson_mut_doc_get_root(doc), "data");

        buf_append_view(f->text, kube_json_get_str(data, f->source->key));
    }
    yyjson_mut_doc_free(doc);
}

static void fetch_again(struct fetch *f)
{
    uint64_t now_ms = loop_now_ms(f->loop);

    if (f->call.status == 0 && !f->refused) {
        f->refused = true;
        f->until_ms = now_ms + REFUSAL_MS;
    }
    if (now_ms < f->until_ms) {
        loop_timer_start(&f->retry, RETRY_MS);
        return;
    }
    (void)snprintf(f->error->msg, sizeof f->error->msg, "%s",
                   f->call.status != 0 ? "the API server is unavailable"
                                       : "the ConfigMap does not exist, or access is denied");
    kube_client_close(f->client, fetch_closed, f);
}

static void fetch_answered(struct kube_call *call)
{
    struct fetch *f = container_of(call, struct fetch, call);

    if (kube_call_is_ok(call)) {
        fetch_take(f);
        kube_client_close(f->client, fetch_closed, f);
    } else {
        fetch_again(f);
    }
}

static void fetch_ask(struct loop_timer *t)
{
    struct fetch *f = container_of(t, struct fetch, retry);
    char path[128];

    (void)snprintf(path, sizeof path, "/api/v1/namespaces/kube-system/configmaps/%s",
                   f->source->map);
    f->call = (struct kube_call){.cb = fetch_answered, .method = "GET", .path = view_str(path)};
    f->call.status = kube_client_call(f->client, &f->call);
    if (f->call.status != 0) {
        fetch_again(f);
    }
}

/* Leaves `text` empty if there is none, with the reason in `error`. */
static void
fetch(const struct source *s, const char *kubeconfig, struct buf *text, struct kvs_error *error)
{
    struct fetch f = {.source = s, .text = text, .error = error};
    struct kube_client_https_options options = {.kubeconfig = kubeconfig,
                                                .agent = "keelson/" KUBE_VERSION};

    if (loop_new(&f.loop) != 0) {
        (void)snprintf(error->msg, sizeof error->msg, "out of memory");
        return;
    }
    options.loop = f.loop;
    if (kube_client_open_https(&options, &f.client, error) == 0) {
        f.until_ms = loop_now_ms(f.loop) + ANSWER_MS;
        loop_timer_init(f.loop, &f.retry, fetch_ask);
        loop_timer_start(&f.retry, 1);
        loop_run(f.loop);
    }
    loop_free(f.loop);
}

/* --- the file --------------------------------------------------------------------------------- */

static int write_file(const char *path, const struct buf *text, struct kvs_error *error)
{
    FILE *file = fopen(path, "we");
    bool ok = file != NULL && fwrite(text->data, 1, text->len, file) == text->len;

    if (file != NULL && fclose(file) == 0 && ok) {
        return 0;
    }
    (void)snprintf(error->msg, sizeof error->msg, "%s: %s", path, strerror(errno));
    return KVS_E_IO;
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

/* Appends the fields of `text`, with the node's own where it has none. */
static int
complete(const struct source *s, struct kvs_view text, struct buf *to, struct kvs_error *error)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *both = edit_new(&e);
    yyjson_mut_val *fields = NULL;
    yyjson_mut_val *own = NULL;
    struct buf own_text;
    int err;

    buf_init(&own_text);
    err = text_file_read(s->own, BYTES_MAX, &own_text, error);
    if (err == 0) {
        err = kube_yaml_read_into(e.doc, buf_view(&own_text), &limits, &own, NULL, error);
    }
    if (err == 0) {
        err = kube_yaml_read_into(e.doc, text, &limits, &fields, NULL, error);
    }
    if (err == 0 && text.len > 0 && !yyjson_mut_is_obj(fields)) {
        (void)snprintf(error->msg, sizeof error->msg, "the configuration is not a YAML mapping");
        err = KVS_E_INVALID;
    }
    if (err == 0) {
        for (size_t i = 0; text.len > 0 && s->keeps[i] != NULL; i++) {
            kube_json_remove(fields, s->keeps[i]);
        }
        if (text.len > 0) {
            drop_overridden(fields, s->args);
        }
        edit_put(&e, both, "fields", text.len > 0 ? fields : edit_new(&e));
        edit_put(&e, both, "own", own);
        edit_fill(&e, both, "fields", "own");
        err = e.failed ? KVS_E_NOMEM : kube_yaml_write(to, kube_json_get(both, "fields"));
    }
    buf_fini(&own_text);
    yyjson_mut_doc_free(e.doc);
    return err;
}

/* Writes `path`. With a `program`, that has to accept it. */
static int settle(const struct source *s,
                  struct kvs_view text,
                  const char *path,
                  const char *program,
                  struct kvs_error *error)
{
    char config[256];
    const char *output;
    const char *const check[] = {program, "--check-config", config, NULL};
    struct buf whole;
    int err;

    (void)snprintf(config, sizeof config, "--config=%s", path);
    buf_init(&whole);
    err = complete(s, text, &whole, error);
    if (err == 0) {
        err = write_file(path, &whole, error);
    }
    if (err == 0 && program != NULL && !run_quietly(check, &output)) {
        err = error_set(error, KVS_E_INVALID, "%.*s", (int)strcspn(output, "\n"), output);
    }
    buf_fini(&whole);
    return err;
}

/* The ConfigMap's, or else what the program had the last time. */
static int configure(const struct source *s,
                     const char *kubeconfig,
                     const char *program,
                     struct kvs_error *error)
{
    struct kvs_error why = {0};
    char next[128];
    struct buf text;
    int err = KVS_E_UNAVAILABLE;

    (void)snprintf(next, sizeof next, "%s.new", s->file);
    buf_init(&text);
    fetch(s, kubeconfig, &text, &why);
    if (text.len > 0) {
        err = settle(s, buf_view(&text), next, program, &why);
    }
    if (err != 0) {
        (void)fprintf(stderr,
                      "keelson: the ConfigMap %s in kube-system is not used: %s. %s starts with "
                      "its previous configuration\n",
                      s->map, why.msg, s->program);
        if (text_file_read(s->file, BYTES_MAX, &text, NULL) != 0) {
            buf_clear(&text); /* the first start */
        }
        err = settle(s, buf_view(&text), next, NULL, error);
    }
    buf_fini(&text);
    if (err == 0 && rename(next, s->file) != 0) {
        (void)snprintf(error->msg, sizeof error->msg, "%s: %s", s->file, strerror(errno));
        err = KVS_E_IO;
    }
    return err;
}

int node_config_main(int argc, char **argv)
{
    const char *name = argc > 2 ? strrchr(argv[1], '/') : NULL;
    struct kvs_error error = {0};

    for (size_t i = 0; name != NULL && i < ARRAY_LEN(sources); i++) {
        if (strcmp(name + 1, sources[i].program) == 0) {
            struct source source = sources[i];

            source.args = argv + 2;
            if (configure(&source, argv[0], argv[1], &error) != 0) {
                (void)fprintf(stderr, "keelson: %s\n", error.msg);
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
