#include "kube/node/kubelet/images/credentials.h"

#include <fnmatch.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/pod/nul.h"

enum { HOST_MAX = 256 };

#define DEFAULT_REGISTRY "index.docker.io"

struct reading {
    struct arena *arena;
    struct kubelet_credentials *to;
    const char *image;      /* with its registry, without tag and digest */
    bool is_default;        /* the image is from the default registry */
    size_t n_before;        /* credentials that stay ahead of all further ones */
    bool has_nul;           /* in a string of the current credential */
    yyjson_mut_val *secret; /* being read */
};

static const char *copy(struct reading *r, struct kvs_view text)
{
    const char *made = arena_strndup(r->arena, text.len > 0 ? text.data : "", text.len);

    r->has_nul = r->has_nul || kubelet_has_nul(text);
    return made;
}

/* --- names ------------------------------------------------------------------------------------ */

/* "redis:1" becomes "docker.io/library/redis". */
static const char *full_name(struct reading *r, const char *image)
{
    size_t len = strcspn(image, "@");
    const char *slash = memchr(image, '/', len);
    size_t first = slash != NULL ? (size_t)(slash - image) : 0;
    const char *last = memrchr(image, '/', len);
    const char *tag =
        memchr(last != NULL ? last : image, ':', len - (last != NULL ? (size_t)(last - image) : 0));
    bool has_host = memchr(image, '.', first) != NULL || memchr(image, ':', first) != NULL ||
                    (first == strlen("localhost") && memcmp(image, "localhost", first) == 0);
    BUF(name);

    r->is_default = !has_host || strncmp(image, "docker.io/", 10) == 0 ||
                    strncmp(image, DEFAULT_REGISTRY "/", sizeof DEFAULT_REGISTRY) == 0;
    len = tag != NULL ? (size_t)(tag - image) : len;
    buf_printf(&name, "%s%.*s",
               has_host        ? ""
               : slash != NULL ? "docker.io/"
                               : "docker.io/library/",
               (int)len, image);
    return copy(r, buf_view(&name));
}

/* "https://index.docker.io/v1/" is the same as "index.docker.io". */
static struct kvs_view registry_of(struct kvs_view key)
{
    const char *text = key.len > 0 ? key.data : "";
    const char *scheme = strstr(text, "://");
    const char *from = scheme != NULL ? scheme + 3 : text;
    const char *path = strchr(from, '/');
    size_t len = strlen(from);

    if (path != NULL &&
        (strcmp(path, "/v1/") == 0 || strcmp(path, "/v2/") == 0 || strcmp(path, "/v1") == 0 ||
         strcmp(path, "/v2") == 0 || strcmp(path, "/") == 0)) {
        len = (size_t)(path - from);
    }
    return view_make(from, len);
}

static struct kvs_view port_of(const char *host)
{
    const char *colon = strrchr(host, ':');

    return view_str(colon != NULL ? colon : "");
}

bool kubelet_registry_serves(const char *registry, const char *image)
{
    size_t host = strcspn(registry, "/");
    size_t image_host = strcspn(image, "/");
    char pattern[HOST_MAX];
    char name[HOST_MAX];

    if (host >= sizeof pattern || image_host >= sizeof name ||
        strncmp(image + image_host, registry + host, strlen(registry + host)) != 0) {
        return false;
    }
    memcpy(pattern, registry, host);
    pattern[host] = '\0';
    memcpy(name, image, image_host);
    name[image_host] = '\0';
    for (char *at = pattern; *at != '\0'; at++) {
        *at = *at == '.' ? '/' : *at; /* so that * ends at a dot */
    }
    for (char *at = name; *at != '\0'; at++) {
        *at = *at == '.' ? '/' : *at;
    }
    return view_equal(port_of(pattern), port_of(name)) && fnmatch(pattern, name, FNM_PATHNAME) == 0;
}

/* --- secrets ---------------------------------------------------------------------------------- */

/* `auth` is "user:password" in base64; it overrides the members username and password. */
static void take_auth(struct reading *r, struct kvs_view auth, struct kubelet_credential *to)
{
    struct kvs_view bytes;
    BUF(why);
    const char *colon;

    if (kubelet_decode(r->arena, auth, &bytes, &why) == 0 && bytes.len > 0 &&
        (colon = memchr(bytes.data, ':', bytes.len)) != NULL) {
        size_t user = (size_t)(colon - (const char *)bytes.data);

        to->username = copy(r, view_make(bytes.data, user));
        to->password = copy(r, view_make(colon + 1, bytes.len - user - 1));
    }
}

static void take_credential(struct reading *r, struct kvs_view key, yyjson_mut_val *value)
{
    struct kubelet_credential c = {.registry = copy(r, registry_of(key)),
                                   .username = copy(r, kube_json_get_str(value, "username")),
                                   .password = copy(r, kube_json_get_str(value, "password")),
                                   .identity_token =
                                       copy(r, kube_json_get_str(value, "identitytoken"))};
    struct kvs_view auth = kube_json_get_str(value, "auth");
    struct kubelet_credential *items;
    size_t at = r->to->n;

    if (!kubelet_registry_serves(c.registry, r->image) &&
        !(r->is_default && strcmp(c.registry, DEFAULT_REGISTRY) == 0)) {
        return;
    }
    if (auth.len > 0) {
        take_auth(r, auth, &c);
    }
    if (r->has_nul) {
        return;
    }
    items = arena_calloc(r->arena, r->to->n + 1, sizeof *items);
    while (at > r->n_before && strlen(r->to->items[at - 1].registry) < strlen(c.registry)) {
        at--;
    }
    for (size_t i = 0; i < r->to->n; i++) {
        items[i < at ? i : i + 1] = r->to->items[i];
    }
    c.secret = r->secret;
    items[at] = c;
    *r->to = (struct kubelet_credentials){items, r->to->n + 1};
}

static void take_registries(struct reading *r, yyjson_mut_val *registries)
{
    JSON_EACH_KEY(key, registries) {
        r->has_nul = kubelet_has_nul(kube_json_str(key));
        take_credential(r, kube_json_str(key), yyjson_mut_obj_iter_get_val(key));
    }
}

/* `name` is the key in the secret. The older format has no "auths" object around its registries. */
static void take_secret(struct reading *r, yyjson_mut_val *secret, const char *name, bool has_auths)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_view text = kube_json_get_str(kube_json_get(secret, "data"), name);
    yyjson_mut_doc *doc = NULL;
    struct kvs_error error = {0};
    yyjson_mut_val *registries;
    BUF(why);

    if (text.len > 0 && kubelet_decode(r->arena, text, &text, &why) == 0 &&
        kube_json_read(text, &limits, kube_json_heap(), &doc, &error) == 0) {
        registries = yyjson_mut_doc_get_root(doc);
        take_registries(r, has_auths ? kube_json_get(registries, "auths") : registries);
    }
    yyjson_mut_doc_free(doc);
}

void kubelet_credentials(yyjson_mut_val *pod,
                         const struct kubelet_lookup *objects,
                         yyjson_mut_val *of_node,
                         const char *image,
                         struct arena *arena,
                         struct kubelet_credentials *ret,
                         struct buf *missing)
{
    struct reading r = {.arena = arena, .to = ret};

    *ret = (struct kubelet_credentials){0};
    r.image = full_name(&r, image);
    JSON_EACH(reference, kube_json_get(kube_json_get(pod, "spec"), "imagePullSecrets")) {
        struct kvs_view name = kube_json_get_str(reference, "name");
        yyjson_mut_val *secret = NULL;
        BUF(why);

        if (objects->find(objects->ctx, KUBELET_SECRET, name, &secret, &why) != 0 ||
            secret == NULL) {
            buf_append_str(missing, missing->len > 0 ? ", " : "");
            buf_append_view(missing, name);
        }
        r.secret = secret;
        take_secret(&r, secret, ".dockerconfigjson", true);
        take_secret(&r, secret, ".dockercfg", false);
    }
    r.secret = NULL;
    r.n_before = ret->n;
    take_registries(&r, of_node);
}

void kubelet_credentials_append(yyjson_mut_val *registries,
                                const char *image,
                                struct arena *arena,
                                struct kubelet_credentials *to)
{
    struct reading r = {.arena = arena, .to = to, .n_before = to->n};

    r.image = full_name(&r, image);
    take_registries(&r, registries);
}

const char *kubelet_repository(const char *image, struct arena *arena)
{
    return full_name(&(struct reading){.arena = arena}, image);
}
