/* An image's name, for the API server's and the kubelet's readers of it. They must agree with each
 * other, and with regular expressions for the grammar of references. */
#include <regex.h>
#include <stdlib.h>

#include "input.h"
#include "kube/node/kubelet/images/credentials.h"
#include "kube/node/kubelet/images/image_name.h"
#include "kube/object/kinds/pods/image.h"

#define LABEL "[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?"

enum { PATH_BYTES_MAX = 255, TAG_BYTES_MAX = 128, ID_DIGITS = 64 };

struct name {
    const char *host; /* NULL: none */
    const char *path;
    const char *tag;    /* NULL: none */
    const char *digest; /* NULL: none */
};

static bool matches(regex_t *compiled, const char *pattern, const char *text)
{
    kvs_assert(compiled->re_nsub > 0 || regcomp(compiled, pattern, REG_EXTENDED | REG_NOSUB) == 0);
    return regexec(compiled, text, 0, NULL, 0) == 0;
}

static struct name split(char *text)
{
    struct name name = {0};
    size_t first = strcspn(text, "/");
    char *rest = text;

    if (text[first] == '/' && (strcspn(text, ".:ABCDEFGHIJKLMNOPQRSTUVWXYZ") < first ||
                               strncmp(text, "localhost/", 10) == 0)) {
        name.host = strsep(&rest, "/");
    }
    text = strsep(&rest, "@");
    name.digest = rest;
    name.path = strsep(&text, ":");
    name.tag = text;
    return name;
}

static bool has_valid_path_and_tag(const struct name *name)
{
    static regex_t path;
    static regex_t tag;

    return matches(&path, "^[a-z0-9]+(([/._]|__|-+)[a-z0-9]+)*$", name->path) &&
           (name->tag == NULL || (strlen(name->tag) <= TAG_BYTES_MAX &&
                                  matches(&tag, "^([a-zA-Z0-9_])[a-zA-Z0-9_.-]*$", name->tag)));
}

/* The kubelet leaves the host and the digest to the runtime. */
static bool is_well_formed(const struct name *name)
{
    static regex_t host;
    static regex_t digest;

    return (name->host == NULL ||
            matches(&host, "^(" LABEL "(\\." LABEL ")*|\\[[a-fA-F0-9:]+])(:[0-9]+)?$",
                    name->host)) &&
           (name->digest == NULL || matches(&digest, "^(sha256):[a-f0-9]{64}$", name->digest));
}

static void check_valid(const char *image, const struct name *name, struct arena *arena)
{
    bool is_hub = name->host == NULL || strcmp(name->host, "docker.io") == 0 ||
                  strcmp(name->host, "index.docker.io") == 0;
    const char *library = is_hub && strchr(name->path, '/') == NULL ? "library/" : "";
    bool is_id = strlen(image) == ID_DIGITS && strspn(image, "0123456789abcdef") == ID_DIGITS;
    bool is_latest = name->tag != NULL ? strcmp(name->tag, "latest") == 0 : name->digest == NULL;
    BUF(expected);
    BUF(full);

    buf_printf(&expected, "%s/%s%s", is_hub ? "docker.io" : name->host, library, name->path);
    kvs_assert(view_equal_str(buf_view(&expected), kubelet_repository(image, arena)));
    if (name->digest != NULL) {
        buf_printf(&expected, "@%s", name->digest);
    } else {
        buf_printf(&expected, ":%s", name->tag != NULL ? name->tag : "latest");
    }
    kubelet_image_name_full(image, &full);
    kvs_assert(view_equal_str(buf_view(&expected), (const char *)full.data));
    kvs_assert(kubelet_image_name_fault((const char *)full.data) == NULL);
    kvs_assert(image_is_latest(view_str(image)) ==
               (is_latest && !is_id && strlen(library) + strlen(name->path) <= PATH_BYTES_MAX));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ARENA(arena);
    const char *image = arena_strndup(&arena, (const char *)data, size);
    const struct name name = split(arena_strndup(&arena, image, strlen(image)));
    bool is_valid = has_valid_path_and_tag(&name);

    (void)image_is_latest(view_make(data, size));
    (void)kubelet_repository(image, &arena);
    kvs_assert((kubelet_image_name_fault(image) == NULL) == is_valid);
    if (is_valid && is_well_formed(&name)) {
        check_valid(image, &name, &arena);
    }
    return 0;
}
