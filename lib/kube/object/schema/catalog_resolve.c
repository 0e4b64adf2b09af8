#include "kube/object/schema/catalog_resolve.h"

#include <strings.h>

#include "base/view.h"

static struct kvs_view take_word(struct kvs_view *text)
{
    const char *dot = text->len == 0 ? NULL : memchr(text->data, '.', text->len);
    struct kvs_view word = dot == NULL ? *text : view_between(text->data, dot);

    *text = view_skip(*text, word.len + (dot != NULL));
    return word;
}

static bool is_among(struct kvs_view word, const char *names)
{
    for (struct kvs_view name; word.len > 0 && view_next_item(&names, &name);) {
        if (name.len == word.len && strncasecmp(name.data, word.data, word.len) == 0) {
            return true;
        }
    }
    return false;
}

/* 0: no match. A full name beats a short one, and a whole group beats its beginning. */
static int score(const struct kube_resource *r, struct kvs_view text)
{
    struct kvs_view type = take_word(&text);
    struct kvs_view rest = text;
    struct kvs_view group = view_equal_str(take_word(&rest), r->version) ? rest : text;
    bool is_full =
        is_among(type, r->plural) || is_among(type, r->singular) || is_among(type, r->kind);

    if (!(is_full || is_among(type, r->short_names)) ||
        !view_has_prefix(view_str(r->group), group)) {
        return 0;
    }
    return 1 + 2 * is_full + view_equal_str(group, r->group);
}

const struct kube_resource *kube_catalog_resolve(const struct kube_catalog *c, struct kvs_view text)
{
    const struct kube_resource *best = NULL;
    int best_score = 0;

    for (size_t i = 0; i < kube_catalog_count(c); i++) {
        const struct kube_resource *r = kube_catalog_at(c, i);
        int points = kube_catalog_serves(c, r) ? score(r, text) : 0;

        if (points > best_score) {
            best = r;
            best_score = points;
        }
    }
    return best;
}
