/* Validation of flow schemas and priority levels. */
#include <math.h>
#include <stdio.h>

#include "base/among.h"
#include "kube/object/kinds/policy/flow_standard.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"

/* --- lists with a wildcard -------------------------------------------------------------------- */

/* False: the items need no further checks. */
static bool
check_wildcard(const struct check *c, const char *name, const char *missing, const char *alone)
{
    yyjson_mut_val *list = kube_json_get(c->object, name);
    size_t n = yyjson_mut_arr_size(list);

    if (n == 0) {
        if (missing != NULL) {
            check_need(c, name, missing);
        }
        return false;
    }
    if (!check_list_has(list, "*")) {
        return true;
    }
    if (n > 1) {
        check_say_list(c, name, "string", alone);
    }
    return false;
}

static void check_verbs(const struct check *rule)
{
    static const char *const verbs[] = {"create", "delete", "deletecollection", "get",  "list",
                                        "patch",  "proxy",  "update",           "watch"};
    struct kube_path path = kube_path_child(rule->path, "verbs");
    yyjson_mut_val *list = kube_json_get(rule->object, "verbs");
    struct buf text;

    if (!check_wildcard(rule, "verbs", "verbs must contain at least one value",
                        "if '*' is present, must not specify other verbs")) {
        return;
    }
    JSON_EACH(verb, list) {
        if (!view_is_among(check_text_of(verb), verbs, ARRAY_LEN(verbs))) {
            buf_init(&text);
            check_print_list(&text, list);
            kube_errors_not_supported(rule->errors, &path, kube_bad_text(buf_view(&text)), verbs,
                                      ARRAY_LEN(verbs));
            rule->errors->failed = rule->errors->failed || text.failed;
            buf_fini(&text);
            return;
        }
    }
}

/* --- rules ------------------------------------------------------------------------------------ */

static void check_namespace(const struct check *item, void *ctx)
{
    struct kvs_view name = check_text_of(item->object);
    struct kube_name_messages messages;
    char why[512];

    (void)ctx;
    if (!kube_name_dns1123_label(name, &messages)) {
        for (size_t i = 0; i < messages.count; i++) {
            (void)snprintf(why, sizeof why,
                           "each member of this list must be '*' or a DNS-1123 label; %s",
                           messages.text[i]);
            kube_errors_invalid(item->errors, item->path, kube_bad_string(name), why);
        }
    }
}

static void check_resource_rule(const struct check *rule, void *ctx)
{
    const char *missing = kube_json_get_bool(rule->object, "clusterScope")
                              ? NULL
                              : "resource rules that are not cluster scoped must supply at least "
                                "one namespace";

    (void)ctx;
    check_verbs(rule);
    (void)check_wildcard(rule, "apiGroups", "resource rules must supply at least one api group",
                         "if '*' is present, must not specify other api groups");
    (void)check_wildcard(rule, "resources", "resource rules must supply at least one resource",
                         "if '*' is present, must not specify other resources");
    if (check_wildcard(rule, "namespaces", missing,
                       "if '*' is present, must not specify other namespaces")) {
        check_each(rule, "namespaces", check_namespace, NULL);
    }
}

/* What is wrong with a path; NULL: nothing. */
static const char *path_fault(struct kvs_view path)
{
    const char *text = path.data;
    const char *star = path.len == 0 ? NULL : memchr(text, '*', path.len);

    if (path.len == 0) {
        return "must not be empty";
    }
    if (text[0] != '/') {
        return "must start with slash";
    }
    if (memchr(text, ' ', path.len) != NULL) {
        return "must not contain white-space";
    }
    if (memmem(text, path.len, "//", 2) != NULL) {
        return "must not contain double slash";
    }
    return star != NULL && (star + 1 != text + path.len || star[-1] != '/')
               ? "wildcard can only do suffix matching"
               : NULL;
}

static void check_path(const struct check *item, void *ctx)
{
    struct kvs_view path = check_text_of(item->object);
    const char *fault = path_fault(path);

    (void)ctx;
    if (fault != NULL) {
        kube_errors_invalid(item->errors, item->path, kube_bad_string(path), fault);
    }
}

static void check_path_rule(const struct check *rule, void *ctx)
{
    (void)ctx;
    check_verbs(rule);
    if (check_wildcard(rule, "nonResourceURLs", "nonResourceURLs must contain at least one value",
                       "if '*' is present, must not specify other non-resource URLs")) {
        check_each(rule, "nonResourceURLs", check_path, NULL);
    }
}

/* --- subjects --------------------------------------------------------------------------------- */

static const char *const subject_kinds[] = {"Group", "ServiceAccount", "User"};
static const char *const subject_members[] = {"group", "serviceAccount", "user"};

static void check_account(const struct check *account)
{
    if (!kube_json_is(account->object, "name", "*")) {
        check_filled(account, "name", "", kube_name_dns1123_subdomain);
    }
    check_filled(account, "namespace", "must specify namespace for service account",
                 kube_name_dns1123_label);
}

/* The member that the subject's kind requires. */
static void check_named(const struct check *subject, size_t kind)
{
    const char *member = subject_members[kind];
    struct kube_path path;
    struct check at;
    char why[96];

    check_enter(subject, member, &path, &at);
    if (!kube_json_is_set(at.object)) {
        (void)snprintf(why, sizeof why, "%s is required when subject kind is '%s'", member,
                       subject_kinds[kind]);
        check_need(subject, member, why);
    } else if (strcmp(member, "serviceAccount") == 0) {
        check_account(&at);
    } else if (kube_json_get_str(at.object, "name").len == 0) {
        check_need(&at, "name", "");
    }
}

static void check_subject(const struct check *subject, void *ctx)
{
    static const size_t others[][2] = {{1, 2}, {2, 0}, {1, 0}}; /* in the order of their errors */
    struct kvs_view kind = kube_json_get_str(subject->object, "kind");
    char why[96];

    (void)ctx;
    check_plain_choice(subject, "kind", subject_kinds, ARRAY_LEN(subject_kinds));
    for (size_t i = 0; i < ARRAY_LEN(subject_kinds); i++) {
        if (!view_equal_str(kind, subject_kinds[i])) {
            continue;
        }
        check_named(subject, i);
        for (size_t k = 0; k < 2; k++) {
            size_t other = others[i][k];

            if (kube_json_is_set(kube_json_get(subject->object, subject_members[other]))) {
                (void)snprintf(why, sizeof why, "%s is forbidden when subject kind is not '%s'",
                               subject_members[other], subject_kinds[other]);
                check_forbid(subject, subject_members[other], why);
            }
        }
    }
}

static void check_rules(const struct check *rules, void *ctx)
{
    (void)ctx;
    if (yyjson_mut_arr_size(kube_json_get(rules->object, "subjects")) == 0) {
        check_need(rules, "subjects", "subjects must contain at least one value");
    }
    check_each(rules, "subjects", check_subject, NULL);
    if (yyjson_mut_arr_size(kube_json_get(rules->object, "resourceRules")) == 0 &&
        yyjson_mut_arr_size(kube_json_get(rules->object, "nonResourceRules")) == 0) {
        kube_errors_required(rules->errors, rules->path,
                             "at least one of resourceRules and nonResourceRules has to be "
                             "non-empty");
    }
    check_each(rules, "resourceRules", check_resource_rule, NULL);
    check_each(rules, "nonResourceRules", check_path_rule, NULL);
}

/* --- mandatory objects ------------------------------------------------------------------------ */

/* The mandatory objects cannot change, except for the seats of the exempt level. */
static void check_mandatory(const struct check *root, const char *plural)
{
    struct kvs_view name = kube_json_get_str(kube_json_get(root->object, "metadata"), "name");
    struct kube_edit e = {.doc = root->change->doc};
    struct kube_flow_standard standard;
    bool but_exempt = false;
    yyjson_mut_val *wanted;
    yyjson_mut_val *spec;
    struct buf text;
    char why[128];
    size_t i;

    if (!kube_flow_standard_find(plural, name, &i) || !kube_flow_standard_at(i, &standard) ||
        !standard.is_mandatory) {
        return;
    }
    buf_init(&text);
    kube_flow_standard_spec(i, &text);
    wanted = text.failed ? NULL : edit_json(&e, buf_view(&text));
    spec = kube_json_copy(e.doc, kube_json_get(root->object, "spec"));
    if (kube_json_is(wanted, "type", "Exempt")) {
        but_exempt = true;
        kube_json_remove(wanted, "exempt");
        kube_json_remove(spec, "exempt");
    }
    if (wanted == NULL || spec == NULL) {
        root->errors->failed = true;
    } else if (!kube_json_equal(wanted, spec)) {
        buf_clear(&text);
        (void)snprintf(why, sizeof why, "spec of '%s' %smust equal the fixed value", standard.name,
                       but_exempt ? "except the 'spec.exempt' field " : "");
        if (kube_json_write(&text, kube_json_get(root->object, "spec")) != 0) {
            text.failed = true;
        }
        check_say_text(root, "spec", &text, why);
        return;
    }
    buf_fini(&text);
}

/* --- flow schemas ----------------------------------------------------------------------------- */

enum { PRECEDENCE_MAX = 10000 };

static void check_precedence(const struct check *spec, struct kvs_view name)
{
    int64_t n = kube_json_get_int(spec->object, "matchingPrecedence", 0);

    if (n <= 0) {
        check_say(spec, "matchingPrecedence", kube_bad_int(n), "must be a positive value");
    } else if (n > PRECEDENCE_MAX) {
        check_say(spec, "matchingPrecedence", kube_bad_int(n), "must not be greater than 10000");
    } else if (n == 1 && !view_equal_str(name, "exempt")) {
        check_say(spec, "matchingPrecedence", kube_bad_int(n),
                  "only the schema named 'exempt' may have matchingPrecedence 1");
    }
}

void flow_schema_validate(const struct kube_change *change,
                          yyjson_mut_val *object,
                          struct kube_errors *errors)
{
    static const char *const methods[] = {"ByNamespace", "ByUser"};
    struct check root = {.change = change, .errors = errors, .object = object};
    struct kube_path spec_path;
    struct kube_path path;
    struct check spec;
    struct check at;

    check_enter(&root, "spec", &spec_path, &spec);
    check_precedence(&spec, kube_json_get_str(kube_json_get(object, "metadata"), "name"));
    check_enter(&spec, "distinguisherMethod", &path, &at);
    if (kube_json_is_set(at.object)) {
        check_plain_choice(&at, "type", methods, ARRAY_LEN(methods));
    }
    check_enter(&spec, "priorityLevelConfiguration", &path, &at);
    check_filled(&at, "name", "must reference a priority level", kube_name_dns1123_subdomain);
    check_each(&spec, "rules", check_rules, NULL);
    check_mandatory(&root, "flowschemas");
}

/* --- priority levels -------------------------------------------------------------------------- */

enum { QUEUES_MAX = 10 * 1000 * 1000, HASH_BITS = 60 };

static bool check_positive(const struct check *c, const char *name, int64_t number)
{
    if (number <= 0) {
        check_say(c, name, kube_bad_int(number), "must be positive");
    }
    return number > 0;
}

/* Requests are dealt to queues by a hash, which has to be long enough for the whole hand. */
static void check_hand(const struct check *queuing, int64_t hand, int64_t queues)
{
    char why[128] = "";

    if (!check_positive(queuing, "handSize", hand)) {
        return;
    }
    if (hand > queues) {
        (void)snprintf(why, sizeof why, "should not be greater than queues (%lld)",
                       (long long)queues);
    } else if (ceil(log2((double)queues) * (double)hand) > HASH_BITS) {
        (void)snprintf(why, sizeof why,
                       "required entropy bits of deckSize %lld and handSize %lld should not be "
                       "greater than %d",
                       (long long)queues, (long long)hand, HASH_BITS);
    }
    if (why[0] != '\0') {
        check_say(queuing, "handSize", kube_bad_int(hand), why);
    }
}

static void check_queuing(const struct check *queuing)
{
    int64_t queues = kube_json_get_int(queuing->object, "queues", 0);

    (void)check_positive(queuing, "queueLengthLimit",
                         kube_json_get_int(queuing->object, "queueLengthLimit", 0));
    if (check_positive(queuing, "queues", queues) && queues > QUEUES_MAX) {
        check_say(queuing, "queues", kube_bad_int(queues), "must not be greater than 10000000");
    }
    check_hand(queuing, kube_json_get_int(queuing->object, "handSize", 0), queues);
}

static void check_type(const struct check *c, const char *const *types, size_t n)
{
    if (!check_since(c, 36) || check_required(c, "type")) {
        check_plain_choice(c, "type", types, n);
    }
}

static void check_response(const struct check *response)
{
    static const char *const types[] = {"Queue", "Reject"};
    struct kube_path path;
    struct check queuing;

    check_enter(response, "queuing", &path, &queuing);
    check_type(response, types, ARRAY_LEN(types));
    if (kube_json_is(response->object, "type", "Reject") && kube_json_is_set(queuing.object)) {
        check_forbid(response, "queuing",
                     "must be nil if limited.limitResponse.type is not Limited");
    } else if (kube_json_is(response->object, "type", "Queue")) {
        if (kube_json_is_set(queuing.object)) {
            check_queuing(&queuing);
        } else {
            check_need(response, "queuing",
                       "must not be empty if limited.limitResponse.type is Limited");
        }
    }
}

static void check_shares(const struct check *c)
{
    int64_t shares = kube_json_get_int(c->object, "nominalConcurrencyShares", 0);

    if (shares < 0) {
        check_say(c, "nominalConcurrencyShares", kube_bad_int(shares),
                  "must be a non-negative integer");
    }
}

static void check_lending(const struct check *c)
{
    int64_t lendable = kube_json_get_int(c->object, "lendablePercent", 0);

    if (lendable < 0 || lendable > 100) {
        check_say(c, "lendablePercent", kube_bad_int(lendable),
                  "must be between 0 and 100, inclusive");
    }
}

static void check_limited(const struct check *limited)
{
    int64_t borrowing = kube_json_get_int(limited->object, "borrowingLimitPercent", 0);
    struct kube_path path;
    struct check response;

    check_shares(limited);
    check_enter(limited, "limitResponse", &path, &response);
    check_response(&response);
    check_lending(limited);
    if (borrowing < 0) {
        check_say(limited, "borrowingLimitPercent", kube_bad_int(borrowing),
                  "if specified, must be a non-negative integer");
    }
}

/* The type decides which of the two members is allowed. */
static void check_level_type(const struct check *spec)
{
    static const char *const types[] = {"Exempt", "Limited"};
    struct kube_path exempt_path;
    struct kube_path limited_path;
    struct check exempt;
    struct check limited;

    check_enter(spec, "exempt", &exempt_path, &exempt);
    check_enter(spec, "limited", &limited_path, &limited);
    if (kube_json_is(spec->object, "type", "Exempt")) {
        if (kube_json_is_set(limited.object)) {
            check_forbid(spec, "limited", "must be nil if the type is not Limited");
        }
        check_shares(&exempt);
        check_lending(&exempt);
    } else if (!kube_json_is(spec->object, "type", "Limited")) {
        check_type(spec, types, ARRAY_LEN(types));
    } else {
        if (kube_json_is_set(exempt.object)) {
            check_forbid(spec, "exempt", "must be nil if the type is Limited");
        }
        if (kube_json_is_set(limited.object)) {
            check_limited(&limited);
        } else {
            check_need(spec, "limited", "must not be empty when type is Limited");
        }
    }
}

void priority_level_validate(const struct kube_change *change,
                             yyjson_mut_val *object,
                             struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};
    struct kube_path path;
    struct check spec;

    check_enter(&root, "spec", &path, &spec);
    if (kube_json_is(kube_json_get(object, "metadata"), "name", "exempt") !=
        kube_json_is(spec.object, "type", "Exempt")) {
        check_say(&spec, "type", kube_bad_string(check_text_of(kube_json_get(spec.object, "type"))),
                  "type must be 'Exempt' if and only if name is 'exempt'");
    }
    check_level_type(&spec);
    check_mandatory(&root, "prioritylevelconfigurations");
}
