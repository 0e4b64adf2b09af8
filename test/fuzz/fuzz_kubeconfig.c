/* A kubeconfig, for the readers of the servers, of the dashboard and of `keelson start`, and for
 * the renewal of a certificate in it. The readers agree. A copy of the current context reads the
 * same. Merging a cluster into the file and removing it again keeps all else, and so does a
 * renewal. OLD_CERT in the input stands for an outdated certificate in base64. */
#include "base/error.h"
#include "cluster/local/kubeconfig.h"
#include "cluster/local/roster.h"
#include "cluster/script/plugin.h"
#include "cluster/script/upstream.h"
#include "input.h"
#include "kube/access/pki/pki.h"
#include "quiet.h"
#include "work_dir.h"

#define OURS                                                                                       \
    "{current-context: a, contexts: [{name: a, context: {cluster: a, user: a}}], users: [{name: "  \
    "a, user: {token: ours}}], clusters: [{name: a, cluster: {server: 'https://ours.test'}}]}"

static struct {
    char file[WORK_PATH_BYTES];
    char token[WORK_PATH_BYTES];
    char cert[WORK_PATH_BYTES];
    struct buf old_cert; /* in base64, with a NUL */
    struct buf new_cert;
    struct cluster ours;   /* is merged into `file` */
    struct cluster copied; /* from `file` */
} world;

/* --- no program is run, and no file is read that the input names, except the token -------------
 */

bool plugin_apply(yyjson_mut_val *user, yyjson_mut_val *cluster, int64_t *expires_s)
{
    (void)cluster;
    *expires_s = INT64_MAX;
    return json_find(user, "exec") == NULL;
}

const char *roster_name_of(const char *dir)
{
    (void)dir;
    return NULL;
}

const char *roster_file(const char *dir, const char *ending)
{
    (void)dir;
    (void)ending;
    return NULL;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
int __real_text_file_read(const char *path, size_t max, struct buf *to, struct kvs_error *error);
int __wrap_text_file_read(const char *path, size_t max, struct buf *to, struct kvs_error *error);
int __wrap_tls_context_new_client(const struct tls_options *options,
                                  struct tls_context **ret,
                                  struct kvs_error *error);

int __wrap_text_file_read(const char *path, size_t max, struct buf *to, struct kvs_error *error)
{
    char target[32] = "";
    bool is_ours = view_starts_with(view_str(path), work_dir) && strstr(path, "..") == NULL;

    /* upstream_load hands its result to the other reader in such a file. */
    if (view_starts_with(view_str(path), "/proc/self/fd/") &&
        readlink(path, target, sizeof target - 1) > 0) {
        is_ours = view_starts_with(view_str(target), "/memfd:kubeconfig");
    }
    return is_ours ? __real_text_file_read(path, max, to, error)
                   : error_set(error, KVS_E_IO, "no such file");
}

int __wrap_tls_context_new_client(const struct tls_options *options,
                                  struct tls_context **ret,
                                  struct kvs_error *error)
{
    (void)options;
    (void)error;
    *ret = NULL;
    return 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* --- checks ----------------------------------------------------------------------------------- */

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

/* All that a reader has found, as one text. Frees `c`. */
static const char *describe(struct kubeconfig *c)
{
    char url[NET_TEXT_MAX];
    const char *text =
        textf("%s%s %s %s %d %s %s %s %s %s %s %s", net_addr_url(&c->server, url), c->prefix,
              or_empty(c->namespace), or_empty(c->tls.server_name), c->tls.insecure_skip_verify,
              or_empty(c->tls.ca_file), or_empty(c->tls.ca_text), or_empty(c->tls.cert_file),
              or_empty(c->tls.cert_text), or_empty(c->tls.key_file), or_empty(c->tls.key_text),
              or_empty(c->token));

    kvs_assert(*c->prefix == '\0' ||
               (*c->prefix == '/' && !view_ends_with(view_str(c->prefix), "/")));
    kubeconfig_fini(c);
    return text;
}

/* NULL if the file is refused. */
static const char *read_as_server(const char *file, bool with_namespace)
{
    struct kvs_error error = {0};
    struct kubeconfig c;

    if (kubeconfig_read(file, &c, &error) != 0) {
        kvs_assert(error.code != 0 && error.msg[0] != '\0');
        return NULL;
    }
    c.namespace = with_namespace ? c.namespace : NULL;
    return describe(&c);
}

static yyjson_mut_val *read_tree(void)
{
    BUF(text);

    return __real_text_file_read(world.file, SIZE_MAX / 2, &text, NULL) == 0
               ? json_from_yaml(text_take(&text), NULL)
               : NULL;
}

static void check_readers(void)
{
    struct upstream u = {.command = "fuzz", .files = world.file};
    const char *of_server = read_as_server(world.file, true);
    struct kvs_error error = {0};

    if (upstream_load(&u)) {
        const char *of_dashboard = describe(&u.config);

        /* The dashboard compares names only up to a NUL. */
        kvs_assert(of_server == NULL || text_is(of_server, of_dashboard) ||
                   strstr(json_text(read_tree()), "\\u0000") != NULL);
    }
    if (kubeconfig_write(&world.copied, &error) == 0 && of_server != NULL) {
        kvs_assert(text_is(read_as_server(world.file, false),
                           or_empty(read_as_server(world.copied.kubeconfig, false))));
    }
}

static void check_merge(void)
{
    static const char *const lists[] = {"clusters", "users", "contexts"};
    yyjson_mut_val *before = read_tree();
    struct kvs_error error = {0};
    yyjson_mut_val *after;

    if (kubeconfig_merge(&world.ours, kubeconfig_of_user(&world.ours), &error) != 0) {
        kvs_assert(error.msg[0] != '\0' && kube_json_equal(before, read_tree()));
        return;
    }
    kvs_assert(text_is(or_empty(read_as_server(world.file, true)),
                       read_as_server(world.ours.kubeconfig, true)));
    kvs_assert(kubeconfig_forget(&world.ours, &error) == 0);
    after = read_tree();
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        (void)json_list(before, lists[i]);
    }
    json_set_str(before, "current-context", "");
    json_set(before, "apiVersion", json_find(after, "apiVersion"));
    json_set(before, "kind", json_find(after, "kind"));
    kvs_assert(kube_json_equal(before, after));
}

static struct kvs_view replace(struct kvs_view text, const char *from, const char *to)
{
    const char *at;
    BUF(result);

    while (text.len > 0 && (at = memmem(text.data, text.len, from, strlen(from))) != NULL) {
        buf_append_view(&result, take_bytes(&text, (size_t)(at - (const char *)text.data)));
        buf_append_str(&result, to);
        text = view_skip(text, strlen(from));
    }
    buf_append_view(&result, text);
    return text_take(&result);
}

static void check_renewal(struct kvs_view input)
{
    const char *old_cert = (const char *)world.old_cert.data;
    BUF(before);
    BUF(after);

    work_write(world.file, replace(input, "OLD_CERT", textf(" %s ", old_cert)));
    (void)kube_pki_may_write_kubeconfig(world.file);
    if (__real_text_file_read(world.file, SIZE_MAX / 2, &before, NULL) != 0) {
        return;
    }
    kvs_assert(kube_pki_refresh_kubeconfig(world.file, world.cert, NULL) == 0);
    kvs_assert(__real_text_file_read(world.file, SIZE_MAX / 2, &after, NULL) == 0);
    kvs_assert(view_equal(buf_view(&before),
                          replace(buf_view(&after), (const char *)world.new_cert.data, old_cert)));
    kvs_assert(strlen(text_of(buf_view(&after))) < after.len ||
               strstr(text_of(buf_view(&after)), textf("client-certificate-data:  %s", old_cert)) ==
                   NULL);
}

static void issue(const char *name, struct buf *to)
{
    const struct kube_pki_subject subject = {
        .common_name = "admin", .names = &name, .n_names = 1, .client = true, .days = 365};
    const char *ca = textf("%s/ca.crt", work_dir);
    const char *ca_key = textf("%s/ca.key", work_dir);

    kvs_assert(kube_pki_ensure_ca(ca, ca_key, "ca", NULL) == 0);
    kvs_assert(
        kube_pki_ensure(ca, ca_key, world.cert, textf("%s/a.key", work_dir), &subject, NULL) == 0);
    work_read(world.cert, to);
    name = text_base64(buf_view(to));
    buf_clear(to);
    buf_append(to, name, strlen(name) + 1);
}

static void world_open(void)
{
    work_dir_make();
    kvs_assert(setenv("KUBECONFIG", work_path(world.file, "config"), 1) == 0);
    work_write(work_path(world.token, "token"), view_str(" secret\n"));
    (void)work_path(world.cert, "a.crt");
    issue("old.test", &world.old_cert);
    issue("new.test", &world.new_cert);
    kvs_assert(!view_equal(buf_view(&world.old_cert), buf_view(&world.new_cert)));
    (void)work_path(world.ours.dir, ".");
    work_write(work_path(world.ours.admin_config, "admin"), view_str(OURS));
    (void)work_path(world.ours.kubeconfig, "ours");
    kvs_assert(kubeconfig_write(&world.ours, &(struct kvs_error){0}) == 0);
    (void)work_path(world.copied.dir, ".");
    (void)work_path(world.copied.admin_config, "config");
    (void)work_path(world.copied.kubeconfig, "copied");
}

static void fuzz(struct kvs_view input)
{
    if (world.old_cert.len == 0) {
        world_open();
    }
    work_write(world.file, input);
    check_readers();
    check_merge();
    if (input.len < 4096 && memmem(input.data, input.len, "OLD_CERT", 8) != NULL) {
        check_renewal(input);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    quietly(fuzz, view_make(data, size));
    return 0;
}
