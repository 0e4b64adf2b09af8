/* Maps a key of the store to its rule. Rules name groups and resources; keys have storage names. */
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/storage/encryption/covers.h"
#include "kube/storage/encryption/sealer_int.h"

static int place_order(const void *a, const void *b)
{
    return strcmp(((const struct seal_place *)a)->storage, ((const struct seal_place *)b)->storage);
}

int seal_places_new(struct kube_sealer *s)
{
    s->places = kvs_calloc(kube_resource_count(), sizeof *s->places);
    if (s->places == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);

        if (r->storage != NULL && kube_resource_storage(r) == r) {
            s->places[s->n_places++] = (struct seal_place){
                .storage = r->storage, .group = r->group, .resource = r->plural};
        }
    }
    qsort(s->places, s->n_places, sizeof *s->places, place_order);
    return 0;
}

void seal_places_settle(struct kube_sealer *s)
{
    for (size_t i = 0; i < s->n_places; i++) {
        struct seal_place *p = &s->places[i];

        p->rule = seal_config_rule(s->config, view_str(p->group), view_str(p->resource));
    }
}

/* Negative: `key`, without the prefix, sorts before the objects of the place. */
static int place_compare(struct kvs_view key, const struct seal_place *p)
{
    size_t len = strlen(p->storage);
    int order = strncmp(key.data, p->storage, key.len < len ? key.len : len);

    if (order != 0 || key.len <= len) {
        return order != 0 ? order : -1;
    }
    return ((const unsigned char *)key.data)[len] - '/';
}

/* "example.com/widgets/..." */
static struct seal_rule *place_custom(const struct kube_sealer *s, struct kvs_view key)
{
    const char *at = key.data;
    const char *end = at + key.len;
    const char *resource = memchr(at, '/', key.len);
    const char *behind;

    if (resource == NULL || memchr(at, '.', (size_t)(resource - at)) == NULL) {
        return NULL; /* not an object: an allocated address, for example */
    }
    resource++;
    behind = memchr(resource, '/', (size_t)(end - resource));
    return behind == NULL ? NULL
                          : seal_config_rule(s->config, view_make(at, (size_t)(resource - 1 - at)),
                                             view_make(resource, (size_t)(behind - resource)));
}

struct seal_rule *seal_rule_of(const struct kube_sealer *s, struct kvs_view key)
{
    size_t prefix = strlen(s->options.prefix);
    size_t low = 0;
    size_t high = s->n_places;

    if (key.len <= prefix || memcmp(key.data, s->options.prefix, prefix) != 0) {
        return NULL;
    }
    key = view_make((const char *)key.data + prefix, key.len - prefix);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = place_compare(key, &s->places[middle]);

        if (order == 0) {
            return s->places[middle].rule;
        }
        if (order < 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return place_custom(s, key);
}

bool kube_sealer_covers(const struct kube_sealer *s, struct kvs_view key)
{
    return s != NULL && seal_rule_of(s, key) != NULL;
}
