/* Parses flow schemas and priority levels. Validation rejects invalid objects, but those that an
 * earlier release stored must do no harm. */
#include <math.h>

#include "base/checksum.h"
#include "base/view.h"
#include "kube/access/flow/flow_int.h"

/* --- flow schemas ----------------------------------------------------------------------------- */

static int read_texts(struct arena *arena, yyjson_mut_val *list, struct flow_texts *ret_texts)
{
    struct kvs_view *items = arena_calloc(arena, yyjson_mut_arr_size(list), sizeof *items);
    size_t n = 0;

    if (items == NULL) {
        return KVS_E_NOMEM;
    }
    JSON_EACH(item, list) {
        if (arena_copy(arena, kube_json_str(item), &items[n++]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    *ret_texts =
        (struct flow_texts){.items = items, .n = n, .any = n == 1 && view_equal_str(items[0], "*")};
    return 0;
}

static int read_rule(struct arena *arena, yyjson_mut_val *rule, struct flow_rule *ret)
{
    const struct {
        const char *name;
        struct flow_texts *texts;
    } lists[] = {{"verbs", &ret->verbs},
                 {"apiGroups", &ret->groups},
                 {"resources", &ret->resources},
                 {"namespaces", &ret->namespaces},
                 {"nonResourceURLs", &ret->paths}};
    int err = 0;

    for (size_t i = 0; i < ARRAY_LEN(lists) && err == 0; i++) {
        err = read_texts(arena, kube_json_get(rule, lists[i].name), lists[i].texts);
    }
    ret->cluster_scope = kube_json_get_bool(rule, "clusterScope");
    return err;
}

static int read_rule_list(struct arena *arena,
                          yyjson_mut_val *list,
                          const struct flow_rule **ret_rules,
                          size_t *ret_n)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    struct flow_rule *rules = arena_calloc(arena, yyjson_mut_arr_size(list), sizeof *rules);
    yyjson_mut_val *item;
    int err = rules == NULL ? KVS_E_NOMEM : 0;

    *ret_n = 0;
    while (err == 0 && (item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        err = read_rule(arena, item, &rules[(*ret_n)++]);
    }
    *ret_rules = rules;
    return err;
}

/* False if the kind is unknown. */
static bool subject_kind(struct kvs_view kind, struct flow_subject *ret, const char **ret_member)
{
    static const struct {
        const char *kind;
        const char *member;
        enum flow_subject_kind as;
    } kinds[] = {{"User", "user", FLOW_SUBJECT_USER},
                 {"Group", "group", FLOW_SUBJECT_GROUP},
                 {"ServiceAccount", "serviceAccount", FLOW_SUBJECT_ACCOUNT}};

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (view_equal_str(kind, kinds[i].kind)) {
            ret->kind = kinds[i].as;
            *ret_member = kinds[i].member;
            return true;
        }
    }
    return false;
}

static int read_subjects(struct arena *arena, yyjson_mut_val *list, struct flow_rules *ret)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    struct flow_subject *subjects =
        arena_calloc(arena, yyjson_mut_arr_size(list), sizeof *subjects);
    yyjson_mut_val *item;
    int err = subjects == NULL ? KVS_E_NOMEM : 0;

    while (err == 0 && (item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        struct flow_subject *s = &subjects[ret->n_subjects];
        const char *member;
        yyjson_mut_val *who;

        if (!subject_kind(kube_json_get_str(item, "kind"), s, &member)) {
            continue;
        }
        who = kube_json_get(item, member);
        s->any = kube_json_is(who, "name", "*");
        err = arena_copy(arena, kube_json_get_str(who, "name"), &s->name);
        if (err == 0) {
            err = arena_copy(arena, kube_json_get_str(who, "namespace"), &s->namespace);
        }
        ret->n_subjects += kube_json_is_set(who);
    }
    ret->subjects = subjects;
    return err;
}

static int read_rules(struct arena *arena, yyjson_mut_val *list, struct flow_schema *ret)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    struct flow_rules *rules = arena_calloc(arena, yyjson_mut_arr_size(list), sizeof *rules);
    yyjson_mut_val *item;
    int err = rules == NULL ? KVS_E_NOMEM : 0;

    while (err == 0 && (item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        struct flow_rules *r = &rules[ret->n_rules++];

        err = read_subjects(arena, kube_json_get(item, "subjects"), r);
        if (err == 0) {
            err = read_rule_list(arena, kube_json_get(item, "resourceRules"), &r->resources,
                                 &r->n_resources);
        }
        if (err == 0) {
            err = read_rule_list(arena, kube_json_get(item, "nonResourceRules"), &r->paths,
                                 &r->n_paths);
        }
    }
    ret->rules = rules;
    return err;
}

int schema_read(struct arena *arena, yyjson_mut_val *object, struct flow_schema *ret_schema)
{
    yyjson_mut_val *meta = kube_json_get(object, "metadata");
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    yyjson_mut_val *method = kube_json_get(spec, "distinguisherMethod");
    struct kvs_view uid = kube_json_get_str(meta, "uid");
    struct flow_schema s = {.precedence = kube_json_get_int(spec, "matchingPrecedence", 1000)};
    int err = arena_copy(arena, kube_json_get_str(meta, "name"), &s.name);

    if (err == 0) {
        err = arena_copy(
            arena, kube_json_get_str(kube_json_get(spec, "priorityLevelConfiguration"), "name"),
            &s.level_name);
    }
    if (err == 0) {
        s.uid = arena_strndup(arena, uid.len == 0 ? "" : uid.data, uid.len);
        err = s.uid == NULL ? KVS_E_NOMEM : read_rules(arena, kube_json_get(spec, "rules"), &s);
    }
    s.hash = checksum64(s.name.data, s.name.len, 0);
    s.distinguisher = kube_json_is(method, "type", "ByUser")        ? FLOW_BY_USER
                      : kube_json_is(method, "type", "ByNamespace") ? FLOW_BY_NAMESPACE
                                                                    : FLOW_BY_NOTHING;
    *ret_schema = s;
    return err;
}

/* --- priority levels -------------------------------------------------------------------------- */

/* A hand is dealt from a 64-bit hash, and may use this many of its bits. */
#define HASH_BITS 60

static bool level_read_queues(yyjson_mut_val *response, struct flow_level_spec *s)
{
    yyjson_mut_val *queuing = kube_json_get(response, "queuing");
    int64_t queues = kube_json_get_int(queuing, "queues", 0);
    int64_t hand = kube_json_get_int(queuing, "handSize", 0);
    int64_t length = kube_json_get_int(queuing, "queueLengthLimit", 0);

    if (kube_json_is(response, "type", "Reject")) {
        return true;
    }
    if (queues < 1 || queues > INT32_MAX || hand < 1 || hand > queues || hand > FLOW_HAND_MAX ||
        length < 1 || length > INT32_MAX || ceil(log2((double)queues) * (double)hand) > HASH_BITS) {
        return false;
    }
    s->n_queues = (uint32_t)queues;
    s->hand = (uint32_t)hand;
    s->queue_length = (uint32_t)length;
    return true;
}

static bool is_between(int64_t n, int64_t least, int64_t most)
{
    return n >= least && n <= most;
}

bool level_read(yyjson_mut_val *object, struct flow_level_spec *ret_spec)
{
    yyjson_mut_val *spec = kube_json_get(object, "spec");
    bool exempt = kube_json_is(spec, "type", "Exempt");
    yyjson_mut_val *o = kube_json_get(spec, exempt ? "exempt" : "limited");
    int64_t shares = kube_json_get_int(o, "nominalConcurrencyShares", exempt ? 0 : 30);
    int64_t lendable = kube_json_get_int(o, "lendablePercent", 0);
    int64_t borrowing = kube_json_get_int(o, "borrowingLimitPercent", -1);

    if (exempt != kube_json_is(kube_json_get(object, "metadata"), "name", FLOW_EXEMPT) ||
        (!exempt && !kube_json_is_set(o)) || !is_between(shares, 0, INT32_MAX) ||
        !is_between(lendable, 0, 100) || !is_between(borrowing, -1, INT32_MAX)) {
        return false;
    }
    *ret_spec = (struct flow_level_spec){.is_exempt = exempt,
                                         .shares = (double)shares,
                                         .lendable = (double)lendable / 100,
                                         .borrowing = borrowing < 0 ? -1 : (double)borrowing / 100};
    return exempt || level_read_queues(kube_json_get(o, "limitResponse"), ret_spec);
}
