#include "kube/node/kubelet/images/credentials.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/images/image_name.h"
#include "kube/node/kubelet/pod/nul.h"

enum { HOST_MAX = 256 };

struct found {
    struct kubelet_credential is;
    size_t registry_len;
    size_t number; /* in the order of reading */
};

struct reading {
    struct arena *arena;
    const char *image;      /* with its registry, without tag and digest */
    struct buf found;       /* of struct found */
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

const char *kubelet_repository(const char *image, struct arena *arena)
{
    BUF(name);

    kubelet_image_name_full(arena_strndup(arena, image, strcspn(image, "@")), &name);
    image = (const char *)name.data;
    return arena_strndup(arena, image, (size_t)(strrchr(image, ':') - image));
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

/* Docker Hub has two names, and a kubelet_repository has the shorter one. */
static bool is_for(const char *registry, const char *image)
{
    bool is_hub = view_equal_str(view_make(registry, strcspn(registry, "/")), "index.docker.io");

    return kubelet_registry_serves(registry + (is_hub ? strlen("index.") : 0), image);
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
    struct found found;

    if (!is_for(c.registry, r->image)) {
        return;
    }
    if (auth.len > 0) {
        take_auth(r, auth, &c);
    }
    if (r->has_nul) {
        return;
    }
    c.secret = r->secret;
    found = (struct found){c, strlen(c.registry), r->found.len / sizeof found};
    buf_append(&r->found, &found, sizeof found);
}

static int found_compare(const void *left, const void *right)
{
    const struct found *a = left;
    const struct found *b = right;

    if (a->registry_len != b->registry_len) {
        return a->registry_len > b->registry_len ? -1 : 1;
    }
    return a->number < b->number ? -1 : a->number > b->number;
}

/* Moves what was found to the end of `to`, longer registry names first. */
static void reading_end(struct reading *r, struct kubelet_credentials *to)
{
    struct found *found = (void *)r->found.data;
    size_t n = r->found.len / sizeof *found;

    if (n > 0) {
        struct kubelet_credential *items = arena_calloc(r->arena, to->n + n, sizeof *items);

        qsort(found, n, sizeof *found, found_compare);
        for (size_t i = 0; i < to->n + n; i++) {
            items[i] = i < to->n ? to->items[i] : found[i - to->n].is;
        }
        *to = (struct kubelet_credentials){items, to->n + n};
    }
    buf_fini(&r->found);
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
    struct reading r = {.arena = arena, .image = kubelet_repository(image, arena)};

    *ret = (struct kubelet_credentials){0};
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
    reading_end(&r, ret);
    kubelet_credentials_append(of_node, image, arena, ret);
}

void kubelet_credentials_append(yyjson_mut_val *registries,
                                const char *image,
                                struct arena *arena,
                                struct kubelet_credentials *to)
{
    struct reading r = {.arena = arena, .image = kubelet_repository(image, arena)};

    take_registries(&r, registries);
    reading_end(&r, to);
}
