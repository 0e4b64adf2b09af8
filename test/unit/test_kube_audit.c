/* Which rule of an audit policy a request meets, policies that are none, and the lines of the log.
 */
#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/access/audit/event.h"
#include "test_base.h"

#define HEAD "{\"apiVersion\":\"audit.k8s.io/v1\",\"kind\":\"Policy\","

static struct audit_policy *policy_of(const char *text)
{
    struct audit_policy *policy = NULL;
    struct kvs_error error = {0};

    if (audit_policy_read(view_str(text), &policy, NULL, &error) != 0) {
        fail_msg("%s", error.msg);
    }
    return policy;
}

/* `what`: "verb group/resource/sub namespace name", or "verb /path"; "-" stands for nothing. */
static struct kube_access access_of(const char *what, char parts[6][64])
{
    int n;

    for (int i = 0; i < 6; i++) {
        parts[i][0] = '\0';
    }
    if (strchr(what, '/')[-1] == ' ') {
        n = sscanf(what, "%63s %63s", parts[0], parts[1]);
        assert_int_equal(n, 2);
        return (struct kube_access){.verb = view_str(parts[0]), .path = view_str(parts[1])};
    }
    n = sscanf(what, "%63s %63[^/]/%63[^/]/%63s %63s %63s", parts[0], parts[1], parts[2], parts[3],
               parts[4], parts[5]);
    assert_int_equal(n, 6);
    for (int i = 0; i < 6; i++) {
        parts[i][0] = strcmp(parts[i], "-") == 0 ? '\0' : parts[i][0];
    }
    return (struct kube_access){.verb = view_str(parts[0]),
                                .is_resource = true,
                                .group = view_str(parts[1]),
                                .resource = view_str(parts[2]),
                                .sub = view_str(parts[3]),
                                .namespace = view_str(parts[4]),
                                .name = view_str(parts[5])};
}

/* Alice of the developers asks; a rule has to match. */
TEST(test_rules)
{
    static const struct {
        const char *rule;
        const char *request;
        bool matches;
    } cases[] = {
        {"", "get -/pods/- default a", true},
        {"", "get /version", true},
        {"\"users\":[\"alice\"]", "get /version", true},
        {"\"users\":[\"bob\"]", "get /version", false},
        {"\"userGroups\":[\"x\",\"developers\"]", "get /version", true},
        {"\"userGroups\":[\"x\"]", "get /version", false},
        {"\"users\":[\"alice\"],\"userGroups\":[\"x\"]", "get /version", false},
        {"\"verbs\":[\"list\"]", "list -/pods/- default -", true},
        {"\"verbs\":[\"list\"]", "watch -/pods/- default -", false},
        {"\"namespaces\":[\"default\"]", "get -/pods/- default a", true},
        {"\"namespaces\":[\"default\"]", "get -/pods/- other a", false},
        {"\"namespaces\":[\"\"]", "get -/nodes/- - a", true},
        {"\"namespaces\":[\"default\"]", "get /version", false},
        {"\"resources\":[{}]", "get -/pods/log default a", true},
        {"\"resources\":[{}]", "get apps/deployments/- default a", false},
        {"\"resources\":[{\"group\":\"apps\"}]", "get apps/deployments/scale default a", true},
        {"\"resources\":[{\"resources\":[\"pods\"]}]", "get -/pods/- default a", true},
        {"\"resources\":[{\"resources\":[\"pods\"]}]", "get -/pods/log default a", false},
        {"\"resources\":[{\"resources\":[\"pods/log\"]}]", "get -/pods/log default a", true},
        {"\"resources\":[{\"resources\":[\"pods/log\"]}]", "get -/pods/- default a", false},
        {"\"resources\":[{\"resources\":[\"pods/*\"]}]", "get -/pods/log default a", true},
        {"\"resources\":[{\"resources\":[\"pods/*\"]}]", "get -/pods/- default a", true},
        {"\"resources\":[{\"resources\":[\"pods/*\"]}]", "get -/nodes/- - a", false},
        {"\"resources\":[{\"resources\":[\"*/status\"]}]", "get -/pods/status default a", true},
        {"\"resources\":[{\"resources\":[\"*/status\"]}]", "get -/pods/- default a", false},
        {"\"resources\":[{\"resources\":[\"*\"]}]", "get -/pods/exec default a", true},
        {"\"resources\":[{\"resources\":[\"pods\"],\"resourceNames\":[\"a\"]}]",
         "get -/pods/- default a", true},
        {"\"resources\":[{\"resources\":[\"pods\"],\"resourceNames\":[\"b\"]}]",
         "get -/pods/- default a", false},
        {"\"resources\":[{\"resources\":[\"nodes\"]},{\"resources\":[\"pods\"]}]",
         "get -/pods/- default a", true},
        {"\"nonResourceURLs\":[\"/healthz*\"]", "get /healthz/ping", true},
        {"\"nonResourceURLs\":[\"/healthz\"]", "get /healthz/ping", false},
        {"\"nonResourceURLs\":[\"*\"]", "get /healthz/ping", true},
        {"\"nonResourceURLs\":[\"*\"]", "get -/pods/- default a", false},
    };
    const struct kvs_view groups[] = {VIEW_LITERAL("developers"), VIEW_LITERAL("others")};
    const struct kube_user alice = {
        .name = VIEW_LITERAL("alice"), .groups = groups, .n_groups = ARRAY_LEN(groups)};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct audit_policy *policy;
        struct kube_access access;
        char parts[6][64];
        char text[512];

        (void)snprintf(text, sizeof text, HEAD "\"rules\":[{\"level\":\"Metadata\"%s%s}]}",
                       cases[i].rule[0] == '\0' ? "" : ",", cases[i].rule);
        policy = policy_of(text);
        access = access_of(cases[i].request, parts);
        if ((audit_policy_judge(policy, &alice, &access).level != AUDIT_NONE) != cases[i].matches) {
            fail_msg("%s: %s", cases[i].rule, cases[i].request);
        }
        audit_policy_free(policy);
    }
}

/* The first rule that matches counts; what a rule leaves out adds to what the policy does. */
TEST(test_verdicts)
{
    struct audit_policy *policy = policy_of(
        "apiVersion: audit.k8s.io/v1\r\nkind: Policy\r\nomitStages: [RequestReceived]\r\n"
        "omitManagedFields: true\r\nrules:\r\n- level: Request\r\n  verbs: [get]\r\n"
        "  omitStages: [Panic]\r\n  omitManagedFields: false\r\n- level: RequestResponse\r\n");
    struct audit_verdict verdict;
    struct kube_access access;
    char parts[6][64];

    access = access_of("get /version", parts);
    verdict = audit_policy_judge(policy, NULL, &access);
    assert_int_equal(verdict.level, AUDIT_REQUEST);
    assert_int_equal(verdict.omitted, 1u << AUDIT_RECEIVED | 1u << AUDIT_PANIC);
    assert_false(verdict.omits_managed_fields);
    access = access_of("post /version", parts);
    verdict = audit_policy_judge(policy, NULL, &access);
    assert_int_equal(verdict.level, AUDIT_REQUEST_RESPONSE);
    assert_int_equal(verdict.omitted, 1u << AUDIT_RECEIVED);
    assert_true(verdict.omits_managed_fields);
    audit_policy_free(policy);
}

TEST(test_wrong)
{
    static const struct {
        const char *policy;
        const char *says;
    } cases[] = {
        {"", "the file is not an object of kind Policy"},
        {"{\"kind\":\"Pod\"}", "kind must be Policy, not Pod"},
        {"kind: Policy", "apiVersion must be audit.k8s.io/v1, not "},
        {HEAD "\"rules\":[]}", "the policy has no rules"},
        {HEAD "\"rules\":{}}", "rules: Invalid value: must be a list"},
        {HEAD "\"rules\":[{}]}", "rules[0].level: Required value"},
        {HEAD "\"rules\":[{\"level\":\"All\"}]}",
         "rules[0].level: Unsupported value: \"All\": supported values: \"None\", \"Metadata\", "
         "\"Request\", \"RequestResponse\""},
        {HEAD "\"rules\":[{\"level\":\"None\",\"users\":\"a\"}]}",
         "rules[0].users: Invalid value: must be a list"},
        {HEAD "\"rules\":[{\"level\":\"None\",\"verbs\":[1]}]}",
         "rules[0].verbs[0]: Invalid value: must be a string"},
        {HEAD "\"rules\":[{\"level\":\"None\",\"nonResourceURLs\":[\"a\",\"/a*b\"]}]}",
         "[rules[0].nonResourceURLs[0]: Invalid value: \"a\": non-resource URL rules must begin "
         "with a '/' character, rules[0].nonResourceURLs[1]: Invalid value: \"/a*b\": non-resource "
         "URL wildcards '*' must be the final character of the rule]"},
        {HEAD
         "\"rules\":[{\"level\":\"None\",\"nonResourceURLs\":[\"/\"],\"namespaces\":[\"a\"]}]}",
         "rules[0].nonResourceURLs: Invalid value: rules cannot apply to both regular resources "
         "and "
         "non-resource URLs"},
        {HEAD "\"rules\":[{\"level\":\"None\",\"resources\":[{\"resourceNames\":[\"a\"]}]}]}",
         "rules[0].resources[0].resourceNames: Invalid value: using resourceNames requires at "
         "least one resource"},
        {HEAD "\"omitStages\":[\"Received\"],\"rules\":[{\"level\":\"None\"}]}",
         "omitStages[0]: Invalid value: \"Received\": allowed stages are "
         "RequestReceived,ResponseStarted,ResponseComplete,Panic"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct audit_policy *policy = NULL;
        struct kvs_error error = {0};

        assert_int_equal(audit_policy_read(view_str(cases[i].policy), &policy, NULL, &error),
                         KVS_E_INVALID);
        assert_null(policy);
        if (strncmp(error.msg, cases[i].says, sizeof error.msg - 1) != 0) {
            assert_string_equal(error.msg, cases[i].says);
        }
    }
}

/* They have no effect, and somebody meant something by them. */
TEST(test_unknown)
{
    struct audit_policy *policy = NULL;
    struct kvs_error error = {0};
    BUF(unknown);

    assert_int_equal(audit_policy_read(
                         view_str(HEAD "\"a\":1,\"rules\":[{\"level\":\"None\",\"namespace\":\"b\","
                                       "\"resources\":[{\"resource\":\"pods\"}]}]}"),
                         &policy, &unknown, &error),
                     0);
    buf_append_u8(&unknown, 0);
    assert_string_equal(unknown.data, "a, rules[0].namespace, rules[0].resources[0].resource");
    audit_policy_free(policy);
}

/* --- lines ------------------------------------------------------------------------------------ */

TEST(test_line)
{
    const struct kvs_view groups[] = {VIEW_LITERAL("devs")};
    const struct kvs_view values[] = {VIEW_LITERAL("v")};
    const struct kube_user_extra extra = {VIEW_LITERAL("k"), values, 1};
    const struct kube_user alice = {.name = VIEW_LITERAL("alice"), .groups = groups, .n_groups = 1};
    const struct kube_user bob = {.name = VIEW_LITERAL("bob"), .extra = &extra, .n_extra = 1};
    const struct kube_access access = {.verb = VIEW_LITERAL("create"),
                                       .is_resource = true,
                                       .group = VIEW_LITERAL("apps"),
                                       .version = VIEW_LITERAL("v1"),
                                       .resource = VIEW_LITERAL("deployments"),
                                       .sub = VIEW_LITERAL("scale"),
                                       .namespace = VIEW_LITERAL("default")};
    const struct audit_event event = {.level = AUDIT_REQUEST,
                                      .id = "i",
                                      .uri = VIEW_LITERAL("/a?b&c"),
                                      .access = &access,
                                      .user = &alice,
                                      .impersonated = &bob,
                                      .sources = VIEW_LITERAL("[\"::1\"]"),
                                      .agent = VIEW_LITERAL("a\xff\xc3\xa4"),
                                      .name = VIEW_LITERAL("web"),
                                      .status = VIEW_LITERAL("{\"code\":201}"),
                                      .request_object = VIEW_LITERAL("{}"),
                                      .decision = "allow",
                                      .reason = VIEW_LITERAL("\"x\""),
                                      .received = {.seconds = 1}};
    BUF(line);

    audit_event_write(&event, AUDIT_COMPLETE, (struct kube_time){2, 5000}, &line);
    buf_append_u8(&line, 0);
    assert_string_equal(
        line.data,
        "{\"kind\":\"Event\",\"apiVersion\":\"audit.k8s.io/v1\",\"level\":\"Request\","
        "\"auditID\":\"i\",\"stage\":\"ResponseComplete\",\"requestURI\":\"/a?b\\u0026c\","
        "\"verb\":\"create\",\"user\":{\"username\":\"alice\",\"groups\":[\"devs\"]},"
        "\"impersonatedUser\":{\"username\":\"bob\",\"extra\":{\"k\":[\"v\"]}},"
        "\"sourceIPs\":[\"::1\"],\"userAgent\":\"a\xef\xbf\xbd\xc3\xa4\","
        "\"objectRef\":{\"resource\":\"deployments\",\"namespace\":\"default\",\"name\":\"web\","
        "\"apiGroup\":\"apps\",\"apiVersion\":\"v1\",\"subresource\":\"scale\"},"
        "\"responseStatus\":{\"code\":201},\"requestObject\":{},"
        "\"requestReceivedTimestamp\":\"1970-01-01T00:00:01.000000Z\","
        "\"stageTimestamp\":\"1970-01-01T00:00:02.000005Z\","
        "\"annotations\":{\"authorization.k8s.io/decision\":\"allow\","
        "\"authorization.k8s.io/reason\":\"\\\"x\\\"\"}}\n");
}

TEST(test_sources)
{
    static const struct {
        const char *forwarded;
        const char *real;
        const char *peer;
        const char *sources;
    } cases[] = {
        {"", "", "127.0.0.1:80", "[\"127.0.0.1\"]"},
        {"", "", "[::1]:80", "[\"::1\"]"},
        {"", "", "", ""},
        {"1.1.1.1, x,2.2.2.2", "", "3.3.3.3:1", "[\"1.1.1.1\",\"2.2.2.2\",\"3.3.3.3\"]"},
        {"1.1.1.1,2.2.2.2", "1.1.1.1", "2.2.2.2:1", "[\"1.1.1.1\",\"2.2.2.2\"]"},
        {"1.1.1.1", "4.4.4.4", "4.4.4.4:1", "[\"1.1.1.1\",\"4.4.4.4\"]"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        BUF(to);

        audit_sources_write(view_str(cases[i].forwarded), view_str(cases[i].real),
                            view_str(cases[i].peer), &to);
        buf_append_u8(&to, 0);
        assert_string_equal(to.data, cases[i].sources);
    }
}

TEST(test_objects)
{
    static const char list[] =
        "{\"items\":[{\"metadata\":{\"name\":\"a\",\"managedFields\":[1]}}]}";
    BUF(to);

    audit_object_write(view_str(list), &to);
    audit_status_write(
        view_str("{\"kind\":\"Status\",\"code\":1,\"reason\":\"r\",\"status\":\"s\"}"), 404, &to);
    audit_status_write(view_make(NULL, 0), 200, &to);
    buf_append_u8(&to, 0);
    assert_string_equal(to.data, "{\"items\":[{\"metadata\":{\"name\":\"a\"}}]}"
                                 "{\"metadata\":{},\"status\":\"s\",\"reason\":\"r\",\"code\":404}"
                                 "{\"metadata\":{},\"code\":200}");
}
