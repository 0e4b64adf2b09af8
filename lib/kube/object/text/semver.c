#include "kube/object/text/semver.h"

#define DIGITS "0123456789"

/* Takes the text before the first `mark` out of `rest`. Without a mark, rest->data becomes NULL. */
static struct kvs_view cut(struct kvs_view *rest, char mark)
{
    const char *at = rest->len == 0 ? NULL : memchr(rest->data, mark, rest->len);
    struct kvs_view head = at == NULL ? *rest : view_between(rest->data, at);

    *rest = at == NULL ? view_make(NULL, 0) : view_skip(*rest, head.len + 1);
    return head;
}

static bool consists_of(struct kvs_view text, const char *set)
{
    return text.len > 0 && view_trim(text, set).len == 0;
}

static bool is_padded(struct kvs_view text)
{
    return text.len > 1 && view_starts_with(text, "0") && consists_of(text, DIGITS);
}

static bool identifiers_are_valid(struct kvs_view rest, bool may_pad)
{
    while (rest.data != NULL) {
        struct kvs_view id = cut(&rest, '.');

        if (!consists_of(id, DIGITS "-abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ") ||
            (!may_pad && is_padded(id))) {
            return false;
        }
    }
    return true;
}

static bool number_parse(struct kvs_view text, uint64_t *n)
{
    bool valid = consists_of(text, DIGITS);

    for (size_t i = 0; valid && i < text.len; i++) {
        valid = !__builtin_mul_overflow(*n, 10, n) &&
                !__builtin_add_overflow(*n, ((const char *)text.data)[i] - '0', n);
    }
    return valid;
}

bool kube_semver_parse(struct kvs_view text, bool lenient, struct kube_semver *ret)
{
    struct kvs_view build = lenient && view_starts_with(text, "v") ? view_skip(text, 1) : text;
    struct kvs_view pre = cut(&build, '+');
    struct kvs_view core = cut(&pre, '-');

    *ret = (struct kube_semver){.pre = pre};
    for (size_t i = 0; i < 3; i++) {
        struct kvs_view number = cut(&core, '.');

        if (i > 0 && number.data == NULL) {
            return lenient && pre.data == NULL && build.data == NULL;
        }
        if (!number_parse(number, &ret->numbers[i]) || (!lenient && is_padded(number))) {
            return false;
        }
    }
    return core.data == NULL && identifiers_are_valid(pre, false) &&
           identifiers_are_valid(build, true);
}

bool kube_semver_is_valid(struct kvs_view text)
{
    struct kube_semver version;

    return kube_semver_parse(text, false, &version);
}

static int order_of(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

int kube_semver_compare(const struct kube_semver *a, const struct kube_semver *b)
{
    struct kvs_view left = a->pre;
    struct kvs_view right = b->pre;
    int order = 0;

    for (size_t i = 0; order == 0 && i < 3; i++) {
        order = order_of(a->numbers[i], b->numbers[i]);
    }
    order = order != 0 ? order : order_of(left.len == 0, right.len == 0);
    while (order == 0 && left.len > 0 && right.len > 0) {
        struct kvs_view x = cut(&left, '.');
        struct kvs_view y = cut(&right, '.');

        /* Short numbers come before long ones, and all numbers before words. */
        order = order_of(consists_of(x, DIGITS) ? x.len : SIZE_MAX,
                         consists_of(y, DIGITS) ? y.len : SIZE_MAX);
        order = order != 0 ? order : view_compare(x, y);
    }
    return order != 0 ? (order > 0) - (order < 0) : order_of(left.len, right.len);
}
