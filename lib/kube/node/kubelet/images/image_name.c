#include "kube/node/kubelet/images/image_name.h"

#include <string.h>

#define LOWER  "abcdefghijklmnopqrstuvwxyz0123456789"
#define UPPER  "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define FORMAT "invalid reference format"

enum { TAG_MAX = 128 };

/* The first component is a registry if it has a dot, a port or a capital letter. */
static const char *skip_registry(const char *image)
{
    size_t len = strcspn(image, "/");

    return image[len] == '/' && strcspn(image, ".:" UPPER) < len ? image + len + 1 : image;
}

/* Skips a separator between two words of a path; returns `at` if there is none. */
static const char *skip_separator(const char *at)
{
    if (strncmp(at, "__", 2) == 0) {
        return at + 2;
    }
    return at + (*at == '/' || *at == '.' || *at == '_' ? 1 : strspn(at, "-"));
}

const char *kubelet_image_name_fault(const char *image)
{
    const char *next = skip_registry(image);
    const char *at;

    if (strcspn(next, UPPER) < strcspn(next, ":@")) {
        return FORMAT ": repository name must be lowercase";
    }
    do {
        at = next + strspn(next, LOWER);
        if (at == next) {
            return FORMAT;
        }
        next = skip_separator(at);
    } while (next != at);
    if (*at == ':') {
        size_t len = strspn(++at, LOWER UPPER "_.-");

        if (len == 0 || len > TAG_MAX || *at == '.' || *at == '-') {
            return FORMAT;
        }
        at += len;
    }
    return *at == '\0' || *at == '@' ? NULL : FORMAT;
}

void kubelet_image_name_full(const char *image, struct buf *to)
{
    const char *path = strncmp(image, "localhost/", 10) == 0 ? image + 10 : skip_registry(image);
    const char *tag = path + strcspn(path, ":@");
    const char *digest = strchr(path, '@');

    if (path == image || strncmp(image, "docker.io/", 10) == 0 ||
        strncmp(image, "index.docker.io/", 16) == 0) {
        buf_append_str(to, strchr(path, '/') == NULL ? "docker.io/library/" : "docker.io/");
        image = path;
    }
    buf_append(to, image, (size_t)(tag - image));
    buf_append_str(to, digest != NULL ? digest : *tag != '\0' ? tag : ":latest");
    buf_append_u8(to, 0);
}
