/* Credentials for image registries. The first line is an image, and the rest is a file.
 *
 * As a docker config file, in a Secret and on the node: the credentials are for the image's
 * registry, in the order to try them, and take memory in proportion to the file. As the settings of
 * registries.yaml: what is accepted is written below one directory, as TOML in which no text has
 * left its quotes and no table or key comes twice. Also as a provider's configuration and answer.
 */
#include <regex.h>

#include "base/error.h"
#include "cluster/installed/services/registries.h"
#include "cluster/plan/paths.h"
#include "cluster/script/files.h"
#include "input.h"
#include "kube/access/pki/pki.h"
#include "kube/node/kubelet/images/credentials.h"
#include "kube/node/kubelet/images/provider.h"
#include "quiet.h"

#define STRING "\"([^\"\\[:cntrl:]]|\\\\[\"\\]|\\\\u[0-9a-f]{4})*\""
#define VALUE  "(true|" STRING "|\\[+" STRING ", " STRING "]+)"

/* --- docker's files --------------------------------------------------------------------------- */

static int find_secret(void *secret,
                       enum kubelet_object kind,
                       struct kvs_view name,
                       yyjson_mut_val **ret_object,
                       struct buf *why)
{
    (void)name;
    (void)why;
    *ret_object = kind == KUBELET_SECRET ? secret : NULL;
    return 0;
}

static void check_docker(const char *image, struct kvs_view file)
{
    yyjson_mut_val *secret = jsonf("{\"data\":{\".dockerconfigjson\":\"%s\"}}", text_base64(file));
    const struct kubelet_lookup objects = {find_secret, secret};
    struct kubelet_credentials all;
    const char *repository;
    size_t n;
    ARENA(arena);
    BUF(missing);

    kubelet_credentials(jsonf("{\"spec\":{\"imagePullSecrets\":[{\"name\":\"a\"}]}}"), &objects,
                        json_find(json_parse(file), "auths"), image, &arena, &all, &missing);
    kvs_assert(arena.used_bytes <= 1024 + 64 * (file.len + strlen(image)));
    kvs_assert(missing.len == 0 && all.n % 2 == 0);
    repository = kubelet_repository(image, &arena);
    n = all.n / 2;
    for (size_t i = 0; i < n; i++) {
        const struct kubelet_credential *of_pod = &all.items[i];
        const struct kubelet_credential *of_node = &all.items[n + i];

        kvs_assert(of_pod->secret == secret && of_node->secret == NULL);
        kvs_assert(text_is(of_pod->registry, of_node->registry) &&
                   text_is(of_pod->username, of_node->username) &&
                   text_is(of_pod->password, of_node->password));
        kvs_assert(i == 0 || strlen(of_pod[-1].registry) >= strlen(of_pod->registry));
        if (strpbrk(of_pod->registry, "*?[\\") == NULL) {
            const char *registry =
                of_pod->registry + (view_starts_with(view_str(of_pod->registry), "index.") &&
                                            view_starts_with(view_str(repository), "docker.io/")
                                        ? strlen("index.")
                                        : 0);

            kvs_assert(view_starts_with(view_str(repository), registry) &&
                       strcspn(repository, "/") == strcspn(registry, "/"));
        }
    }
}

static void check_providers(const char *image, struct kvs_view file)
{
    yyjson_mut_val *response = json_from_yaml(take(&file, 0), NULL);
    yyjson_mut_val *all = jsonf("[]");
    ARENA(arena);
    BUF(why);

    if (kubelet_providers_take(json_from_yaml(file, NULL), all, &why) != 0) {
        kvs_assert(why.len > 0);
        return;
    }
    JSON_EACH(provider, all) {
        struct kubelet_credentials found = {0};
        struct kubelet_provided provided;
        BUF(annotations);
        BUF(request);

        (void)kubelet_provider_matches(provider, kubelet_repository(image, &arena));
        if (kubelet_provider_annotations(provider, response, &annotations)) {
            kubelet_provider_request(provider, "a/b", "token", buf_view(&annotations), &request);
            kvs_assert(json_parse(buf_view(&request)) != NULL);
        }
        if (kubelet_provider_response(provider, response, &provided) == NULL) {
            kubelet_credentials_append(provided.registries, image, &arena, &found);
        }
    }
}

/* --- registries.yaml -------------------------------------------------------------------------- */

static void check_toml(const char *text)
{
    static regex_t form;
    yyjson_mut_val *seen = jsonf("{}");
    const char *table = "";
    const char *line;

    kvs_assert(form.re_nsub > 0 ||
               regcomp(&form, "^(\\[[a-z]+(\\.([a-z]+|" STRING "))*]| *[a-z_]+ = " VALUE ")$",
                       REG_EXTENDED | REG_NOSUB) == 0);
    while (text_next_line(&text, &line)) {
        const char *name;

        kvs_assert(regexec(&form, line, 0, NULL, 0) == 0);
        table = *line == '[' ? line : table;
        name = textf("%s %.*s", table, (int)strcspn(line, "="), line);
        kvs_assert(kube_json_get(seen, name) == NULL);
        json_set_str(seen, name, "");
    }
}

bool files_remove(const char *path)
{
    struct kvs_view below;
    const char *host;

    kvs_assert(view_cut_prefix(view_str(path), HOST_REGISTRIES "/", &below));
    host = text_of(take(&below, '/'));
    kvs_assert(*host != '\0' && *host != '.' && strchr(text_of(below), '/') == NULL);
    return true;
}

bool files_write(const char *path, struct kvs_view content, mode_t mode)
{
    kvs_assert(mode == 0600);
    if (view_ends_with(view_str(path), ".toml")) {
        check_toml(text_of(content));
    }
    return files_remove(path);
}

yyjson_mut_val *files_list(const char *dir)
{
    (void)dir;
    return jsonf("[\"old.test\"]");
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's name */
int __wrap_text_file_read(const char *path, size_t max, struct buf *to, struct kvs_error *error);

/* Only two files exist. */
int __wrap_text_file_read(const char *path, size_t max, struct buf *to, struct kvs_error *error)
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
{
    static const struct kube_pki_subject subject = {.common_name = "a", .client = true, .days = 1};
    static struct buf cert;
    static struct buf key;

    (void)max;
    if (!text_is(path, HOST_ETC "/cert") && !text_is(path, "/key")) {
        return error_set(error, KVS_E_IO, "no such file");
    }
    kvs_assert(cert.len > 0 || kube_pki_temporary(&subject, &cert, &key, NULL) == 0);
    buf_append_str(to, (const char *)(text_is(path, "/key") ? key.data : cert.data));
    return 0;
}

static void check_settings(struct kvs_view file)
{
    yyjson_mut_val *registries = json_from_yaml(file, NULL);
    BUF(toml);

    if (registries != NULL && registries_check(registries)) {

        kvs_assert(registries_write(registries, HOST_REGISTRIES, &toml));
        check_toml(text_of(buf_view(&toml)));
    }
}

static void fuzz(struct kvs_view input)
{
    const char *image = text_of(take(&input, '\n'));

    check_docker(image, input);
    check_providers(image, input);
    check_settings(input);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    quietly(fuzz, view_make(data, size));
    return 0;
}
