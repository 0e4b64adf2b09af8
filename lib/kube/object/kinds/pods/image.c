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

static bool is_domain(const char *at, const char *end)
{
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
    size_t implied = slash == NULL ? strlen("library/") : 0;

    if (slash != NULL && is_domain(at, slash)) {
        at = slash + 1;
    }
    return implied + (size_t)(end - at) <= PATH_MAX_BYTES && is_path(at, end);
}

bool image_is_latest(struct kvs_view image)
{
    enum { ID_DIGITS = 64 };
    const char *text = image.data;
    const char *digest = image.len == 0 ? NULL : memchr(text, '@', image.len);
    const char *end;
    const char *colon;

    /* 64 hex digits are an image ID, not a name. */
    if (image.len == 0 ||
        (image.len == ID_DIGITS && strspn(text, "0123456789abcdef") == ID_DIGITS)) {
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
