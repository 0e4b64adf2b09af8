#include "kube/object/schema/catalog.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/among.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/object/schema/catalog_gates.h"

struct kube_catalog {
    const struct kube_resource **custom; /* sorted */
    size_t n_custom;
    struct kube_group *groups; /* the built-in ones, then others */
    size_t n_groups;
    const char **versions; /* of those groups, each list ended by NULL */
    const bool *hidden;    /* NULL: none are */
    const struct kube_gates *gates;
    uint64_t generation;
};

/* ---- order ---- */

enum version_level { LEVEL_RELEASED, LEVEL_BETA, LEVEL_ALPHA, LEVEL_OTHER };

struct version_rank {
    enum version_level level;
    unsigned long major;
    unsigned long minor; /* of a beta or alpha */
};

/* A number without a leading zero; false if there is none. */
static bool rank_number(const char **at, unsigned long *ret_number)
{
    char *end;

    if (**at < '1' || **at > '9') {
        return false;
    }
    *ret_number = strtoul(*at, &end, 10);
    *at = end;
    return true;
}

static struct version_rank version_rank(const char *text)
{
    const struct version_rank other = {.level = LEVEL_OTHER};
    struct version_rank rank = {0};
    const char *at = text + 1;

    if (text[0] != 'v' || !rank_number(&at, &rank.major)) {
        return other;
    }
    if (*at == '\0') {
        return rank;
    }
    if (strncmp(at, "beta", 4) == 0) {
        rank.level = LEVEL_BETA;
        at += 4;
    } else if (strncmp(at, "alpha", 5) == 0) {
        rank.level = LEVEL_ALPHA;
        at += 5;
    } else {
        return other;
    }
    return rank_number(&at, &rank.minor) && *at == '\0' ? rank : other;
}

/* The greater one first. */
static int order_numbers(unsigned long a, unsigned long b)
{
    return (a < b) - (a > b);
}

int kube_version_order(const char *a, const char *b)
{
    struct version_rank x = version_rank(a);
    struct version_rank y = version_rank(b);

    if (x.level != y.level) {
        return x.level < y.level ? -1 : 1;
    }
    if (x.level == LEVEL_OTHER) {
        return strcmp(a, b);
    }
    return x.major != y.major ? order_numbers(x.major, y.major) : order_numbers(x.minor, y.minor);
}

static int resource_order(const void *a, const void *b)
{
    const struct kube_resource *x = *(const struct kube_resource *const *)a;
    const struct kube_resource *y = *(const struct kube_resource *const *)b;
    int order = strcmp(x->group, y->group);

    if (order == 0) {
        order = kube_version_order(x->version, y->version);
    }
    return order != 0 ? order : strcmp(x->plural, y->plural);
}

/* ---- groups ---- */

static size_t versions_count(const struct kube_group *g)
{
    size_t n = 0;

    while (g->versions[n] != NULL) {
        n++;
    }
    return n;
}

static struct kube_group *groups_find(struct kube_catalog *c, const char *name)
{
    for (size_t i = 0; i < c->n_groups; i++) {
        if (strcmp(c->groups[i].name, name) == 0) {
            return &c->groups[i];
        }
    }
    return NULL;
}

/* True if the group has a served built-in resource; `version` NULL: in any version. */
static bool catalog_has_any(const struct kube_catalog *c, const char *group, const char *version)
{
    for (size_t i = 0; c->hidden != NULL && i < kube_resource_count(); i++) {
        const struct kube_resource *r = kube_resource_at(i);

        if (!c->hidden[i] && strcmp(r->group, group) == 0 &&
            (version == NULL || strcmp(r->version, version) == 0)) {
            return true;
        }
    }
    return c->hidden == NULL;
}

/* Lists the group's built-in versions, then those of its custom resources, then NULL. Returns where
 * the next list may begin. */
static const char **
group_set_versions(const struct kube_catalog *c, struct kube_group *g, const char **to)
{
    const struct kube_group *own = kube_group_find(view_str(g->name));
    size_t n = 0;

    for (size_t i = 0; own != NULL && own->versions[i] != NULL; i++) {
        if (catalog_has_any(c, g->name, own->versions[i])) {
            to[n++] = own->versions[i];
        }
    }
    for (size_t i = 0; i < c->n_custom; i++) {
        if (strcmp(c->custom[i]->group, g->name) == 0 &&
            !view_is_among(view_str(c->custom[i]->version), to, n)) {
            to[n++] = c->custom[i]->version;
        }
    }
    to[n] = NULL;
    g->versions = to;
    return to + n + 1;
}

static int catalog_make_groups(struct kube_catalog *c)
{
    size_t built_in = kube_group_count();
    size_t room = 2 * c->n_custom; /* at most a version and a NULL for each */
    const char **at;

    for (size_t i = 0; i < built_in; i++) {
        room += versions_count(kube_group_at(i)) + 1;
    }
    c->groups = kvs_calloc(built_in + c->n_custom, sizeof *c->groups);
    c->versions = kvs_calloc(room, sizeof *c->versions);
    if (c->groups == NULL || c->versions == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < built_in; i++) {
        if (catalog_has_any(c, kube_group_at(i)->name, NULL)) {
            c->groups[c->n_groups++].name = kube_group_at(i)->name;
        }
    }
    for (size_t i = 0; i < c->n_custom; i++) {
        bool is_new = i == 0 || strcmp(c->custom[i - 1]->group, c->custom[i]->group) != 0;

        if (is_new && groups_find(c, c->custom[i]->group) == NULL) {
            c->groups[c->n_groups++].name = c->custom[i]->group;
        }
    }
    at = c->versions;
    for (size_t i = 0; i < c->n_groups; i++) {
        at = group_set_versions(c, &c->groups[i], at);
    }
    return 0;
}

/* ---- lifecycle ---- */

static void catalog_clear(struct kube_catalog *c)
{
    kvs_free(c->custom);
    kvs_free(c->groups);
    kvs_free(c->versions);
}

struct kube_catalog *kube_catalog_new(void)
{
    struct kube_catalog *c = kvs_calloc(1, sizeof *c);

    if (c != NULL && kube_catalog_set(c, NULL, 0) != 0) {
        kube_catalog_free(c);
        return NULL;
    }
    return c;
}

void kube_catalog_free(struct kube_catalog *c)
{
    if (c != NULL) {
        catalog_clear(c);
        kvs_free(c);
    }
}

int kube_catalog_set(struct kube_catalog *c, const struct kube_resource *const *custom, size_t n)
{
    struct kube_catalog next = {
        .n_custom = n, .hidden = c->hidden, .gates = c->gates, .generation = c->generation + 1};

    next.custom = kvs_calloc(n + 1, sizeof(const struct kube_resource *));
    if (next.custom == NULL) {
        return KVS_E_NOMEM;
    }
    if (n > 0) {
        memcpy(next.custom, custom, n * sizeof(const struct kube_resource *));
        qsort(next.custom, n, sizeof(const struct kube_resource *), resource_order);
    }
    if (catalog_make_groups(&next) != 0) {
        catalog_clear(&next);
        return KVS_E_NOMEM;
    }
    catalog_clear(c);
    *c = next;
    return 0;
}

int kube_catalog_hide(struct kube_catalog *c, const bool *hidden)
{
    c->hidden = hidden;
    return kube_catalog_set(c, c->custom, c->n_custom);
}

bool kube_catalog_serves(const struct kube_catalog *c, const struct kube_resource *r)
{
    return c == NULL || c->hidden == NULL || r->custom != NULL ||
           !c->hidden[kube_resource_index(r)];
}

void kube_catalog_set_gates(struct kube_catalog *c, const struct kube_gates *gates)
{
    c->gates = gates;
}

unsigned kube_catalog_minor(const struct kube_catalog *c)
{
    return kube_gates_minor(c == NULL ? NULL : c->gates);
}

unsigned kube_catalog_subresources(const struct kube_catalog *c, const struct kube_resource *r)
{
    bool resizes = c == NULL || kube_gates_is_on(c->gates, KUBE_GATE_InPlacePodVerticalScaling);

    return resizes ? r->subresources : r->subresources & ~(unsigned)KUBE_SUB_RESIZE;
}

uint64_t kube_catalog_generation(const struct kube_catalog *c)
{
    return c == NULL ? 0 : c->generation;
}

/* ---- lookups ---- */

size_t kube_catalog_count(const struct kube_catalog *c)
{
    return kube_resource_count() + (c == NULL ? 0 : c->n_custom);
}

const struct kube_resource *kube_catalog_at(const struct kube_catalog *c, size_t i)
{
    size_t built_in = kube_resource_count();

    kvs_assert(i < kube_catalog_count(c));
    return i < built_in ? kube_resource_at(i) : c->custom[i - built_in];
}

const struct kube_resource *kube_catalog_find(const struct kube_catalog *c,
                                              struct kvs_view group,
                                              struct kvs_view version,
                                              struct kvs_view plural)
{
    const struct kube_resource *r = kube_resource_find(group, version, plural);

    for (size_t i = 0; r == NULL && c != NULL && i < c->n_custom; i++) {
        if (view_equal_str(plural, c->custom[i]->plural) &&
            view_equal_str(group, c->custom[i]->group) &&
            view_equal_str(version, c->custom[i]->version)) {
            r = c->custom[i];
        }
    }
    return r != NULL && kube_catalog_serves(c, r) ? r : NULL;
}

size_t kube_catalog_group_count(const struct kube_catalog *c)
{
    return c == NULL ? kube_group_count() : c->n_groups;
}

const struct kube_group *kube_catalog_group_at(const struct kube_catalog *c, size_t i)
{
    kvs_assert(i < kube_catalog_group_count(c));
    return c == NULL ? kube_group_at(i) : &c->groups[i];
}

const struct kube_group *kube_catalog_group_find(const struct kube_catalog *c, struct kvs_view name)
{
    for (size_t i = 0; i < kube_catalog_group_count(c); i++) {
        const struct kube_group *g = kube_catalog_group_at(c, i);

        if (view_equal_str(name, g->name)) {
            return g;
        }
    }
    return NULL;
}
