#include "kube/object/kinds/pods/image.h"

#include <ctype.h>
#include <string.h>

#include "base/view.h"

static bool is_lower_or_digit(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

/* Words of lowercase letters and digits, joined by "/", ".", "_", "__" or dashes. */
static bool is_path(const char *at, const char *end)
{
    for (;;) {
        const char *word = at;
        const char *joint;

        while (at < end && is_lower_or_digit(*at)) {
            at++;
        }
        if (at == word || at == end) {
            return at != word;
        }
        joint = at++;
        while (at < end && *at == *joint && (*at == '-' || (*at == '_' && at == joint + 1))) {
            at++;
        }
        if (*joint != '/' && *joint != '.' && *joint != '_' && *joint != '-') {
            return false;
        }
    }
}

/* A first word that could begin a path is a domain only if it has a dot, or is localhost. */
static bool is_domain(const char *at, const char *end)
{
    if (is_path(at, end) && memchr(at, '.', (size_t)(end - at)) == NULL) {
        return view_equal_str(view_between(at, end), "localhost");
    }
    for (const char *c = at; c < end; c++) {
        if (isalnum((unsigned char)*c) == 0 && (*c == '\0' || strchr(".-:[]", *c) == NULL)) {
            return false;
        }
    }
    return *at == '[' || isalnum((unsigned char)*at) != 0;
}

static bool is_name(const char *at, const char *end)
{
    enum { PATH_MAX_BYTES = 255 };
    const char *slash = memchr(at, '/', (size_t)(end - at));
    bool is_hub = true;
    size_t implied;

    if (slash != NULL && is_domain(at, slash)) {
        is_hub = view_equal_str(view_between(at, slash), "docker.io") ||
                 view_equal_str(view_between(at, slash), "index.docker.io");
        at = slash + 1;
    }
    implied = is_hub && memchr(at, '/', (size_t)(end - at)) == NULL ? strlen("library/") : 0;
    return implied + (size_t)(end - at) <= PATH_MAX_BYTES && is_path(at, end);
}

/* 64 hex digits are an image ID, not a name. */
static bool is_id(struct kvs_view image)
{
    enum { ID_DIGITS = 64 };

    return image.len == ID_DIGITS && view_trim(image, "0123456789abcdef").len == 0;
}

bool image_is_latest(struct kvs_view image)
{
    const char *text = image.data;
    const char *digest = image.len == 0 ? NULL : memchr(text, '@', image.len);
    const char *end;
    const char *colon;

    if (image.len == 0 || is_id(image)) {
        return false;
    }
    end = digest != NULL ? digest : text + image.len;
    colon = memrchr(text, ':', (size_t)(end - text));
    if (colon == NULL || memchr(colon, '/', (size_t)(end - colon)) != NULL) {
        return digest == NULL && is_name(text, end);
    }
    return view_equal_str(view_make(colon, (size_t)(end - colon)), ":latest") &&
           is_name(text, colon);
}
