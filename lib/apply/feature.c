#include "apply/feature.h"

#include "apply/apply_int.h"

static bool auth_is_on(const struct apply *a)
{
    return auth_state(a->auth)->enabled;
}

static bool downgrade_is_announced(const struct apply *a)
{
    return a->downgrade_len > 0;
}

static bool limits_are_set(const struct apply *a)
{
    return a->limits.n_items > 0;
}

static bool store_is_migrated(const struct apply *a)
{
    return mvcc_format(a->store) != MVCC_FORMAT_FIRST;
}

static const struct {
    uint32_t level;
    const char *name;
    bool (*in_state)(const struct apply *a); /* the state has a record that lower levels refuse */
} features[] = {
    [FEATURE_BASE] = {FEATURE_LEVEL_FIRST, "keys and leases", NULL},
    [FEATURE_AUTH] = {FEATURE_LEVEL_AUTH, "users and roles", auth_is_on},
    [FEATURE_DOWNGRADE] = {FEATURE_LEVEL_AUTH, "downgrades", downgrade_is_announced},
    [FEATURE_LIMITS] = {FEATURE_LEVEL_AUTH, "limits", limits_are_set},
    [FEATURE_FORMAT_2] = {FEATURE_LEVEL_SUMS, "files of store format 2", store_is_migrated},
};
_Static_assert(ARRAY_LEN(features) == FEATURE_COUNT, "one row per feature");

uint32_t feature_level(enum feature feature)
{
    return features[feature].level;
}

const char *feature_name(enum feature feature)
{
    return features[feature].name;
}

/* No default: a new kind does not compile until it is given a feature. */
static enum feature feature_of_kind(enum apply_kind kind)
{
    switch (kind) {
    case APPLY_AUTH:
        return FEATURE_AUTH;
    case APPLY_DOWNGRADE:
        return FEATURE_DOWNGRADE;
    case APPLY_LIMIT:
        return FEATURE_LIMITS;
    case APPLY_PUT:
    case APPLY_DELETE:
    case APPLY_TXN:
    case APPLY_COMPACT:
    case APPLY_LEASE_GRANT:
    case APPLY_LEASE_REVOKE:
    case APPLY_LEASE_CHECKPOINT:
    case APPLY_ALARM:
    case APPLY_MEMBER_ATTRIBUTES:
    case APPLY_MEMBER_CHANGE:
    case APPLY_KIND_COUNT:
        break;
    }
    return FEATURE_BASE;
}

enum feature feature_of_entry(struct kvs_view entry)
{
    bool has_caller;
    enum feature feature = feature_of_kind(apply_entry_kind(entry, &has_caller));

    return has_caller && feature == FEATURE_BASE ? FEATURE_AUTH : feature;
}

static uint32_t level_max(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

void feature_note_applied(struct apply *a, struct kvs_view entry)
{
    a->level_applied = level_max(a->level_applied, feature_level(feature_of_entry(entry)));
}

uint32_t feature_level_required(const struct apply *a)
{
    uint32_t level = FEATURE_LEVEL_FIRST;

    for (size_t i = 0; i < FEATURE_COUNT; i++) {
        if (features[i].in_state != NULL && features[i].in_state(a)) {
            level = level_max(level, features[i].level);
        }
    }
    return level;
}

uint32_t feature_level_used(const struct apply *a)
{
    uint32_t level = level_max(feature_level_required(a), a->level_applied);
    bool users_changed = auth_state(a->auth)->revision > 1;

    return users_changed ? level_max(level, feature_level(FEATURE_AUTH)) : level;
}
