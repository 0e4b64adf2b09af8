/* The file of kube-scheduler --config: what it says, and what is wrong with it. */
#include "test_base.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/nearest.h"
#include "scheduler/config.h"
#include "temp_file.h"

#define HEAD "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n"

#define PLUGINS(text)    "profiles: [{plugins: {" text "}}]"
#define ARGS(name, text) "profiles: [{pluginConfig: [{name: " name ", args: {" text "}}]}]"
#define SCORING(text)    ARGS("NodeResourcesFit", "scoringStrategy: {" text "}")
#define SPREAD(text)                                                                               \
    ARGS("PodTopologySpread", "defaultingType: List, defaultConstraints: [" text "]")
#define ZONES          "maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule"
#define EXTENDER(text) "extenders: [{urlPrefix: 'https://a', " text "}]"

static int read_text(const char *text, struct scheduler_config *config, struct kvs_error *error)
{
    put_file(temp_path, "w", view_str(text));
    return config_read(temp_path, config, error);
}

TEST(values)
{
    static const char *const texts[] = {
        HEAD
        "leaderElection:\n  leaderElect: false\n  leaseDuration: 1m30s\n  renewDeadline: \"20s\"\n"
        "  resourceName: kube-scheduler\nclientConnection: {kubeconfig: /k, qps: 50.5}\n"
        "profiles:\n- schedulerName: mine\n  percentageOfNodesToScore: 7\n"
        "percentageOfNodesToScore: 40\nextenders: []\nparallelism: 16\n",
        "\xef\xbb\xbf" HEAD "percentageOfNodesToScore: 7\r\nprofiles: [{schedulerName: 'mine'}]\r\n"
        "clientConnection: {kubeconfig: /k}\r\n"
        "leaderElection: {leaderElect: no, leaseDuration: 90s, renewDeadline: 20s}\r\n",
    };

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct scheduler_config c = {.leader_elect = true, .retry_ms = 2000};
        struct kvs_error error = {0};

        if (read_text(texts[i], &c, &error) != 0) {
            fail_msg("%s", error.msg);
        }
        assert_false(c.leader_elect);
        assert_int_equal(c.lease_ms, 90000);
        assert_int_equal(c.renew_ms, 20000);
        assert_int_equal(c.retry_ms, 2000);
        assert_int_equal(c.percentage_of_nodes, i == 0 ? 40 : 7);
        assert_int_equal(c.sched->profiles[0].percentage_of_nodes, i == 0 ? 7 : -1);
        assert_string_equal(c.sched->profiles[0].name, "mine");
        sched_config_free(c.sched);
        assert_string_equal(c.kubeconfig, "/k");
    }
}

TEST(refusals)
{
    static const struct {
        const char *text;
        const char *why;
    } cases[] = {
        {"leaderElection: {leaderElekt: false}",
         "unknown field \"leaderElection.leaderElekt\"; did you mean \"leaderElect\"?"},
        {"LeaderElection: {}",
         "unknown field \"LeaderElection\"; did you mean \"leaderElection\"?"},
        {"profiles: [{schedulrName: x}]", "profiles[0] has the unknown field \"schedulrName\""},
        {"leaderElection: {leaderElect: \"false\"}",
         "leaderElection.leaderElect must be true or false"},
        {"leaderElection: {leaseDuration: 15}", "leaderElection.leaseDuration must be a duration"},
        {"leaderElection: {resourceName: a/b}", "resourceName must be the name of a Lease"},
        {"leaderElection: yes", "leaderElection must be an object"},
        {"percentageOfNodesToScore: \"50\"", "percentageOfNodesToScore must be an integer"},
        {"percentageOfNodesToScore: 101", "must be between 0 and 100"},
        {"profiles: [{schedulerName: 1}]", "profiles[0].schedulerName must be a string"},
        {"profiles: [{}, {}]", "profiles[0].schedulerName is required"},
        {"profiles: [{schedulerName: a}, {schedulerName: a}]",
         "[1].schedulerName is already used by another"},
        {"profiles: {}", "profiles must be a list"},
        {"podInitialBackoffSeconds: 0", "must be greater than 0"},
        {"podInitialBackoffSeconds: 11", "podMaxBackoffSeconds must be at least"},
        {PLUGINS("scor: {}"), "profiles[0].plugins has the unknown field \"scor\""},
        {PLUGINS("score: {enabled: [{name: Mine}]}"), "\"Mine\", which does not exist"},
        {PLUGINS("score: {enabled: [{name: NodePorts}]}"),
         "does not implement this extension point"},
        {PLUGINS("filter: {enabled: [{name: NodePorts}, {name: NodePorts}]}"), " twice"},
        {PLUGINS("score: {enabled: [{name: ImageLocality, weight: -1}]}"), "weight must be an int"},
        {PLUGINS("preFilter: {disabled: [{name: NodePorts}]}"), "must also enable it at preFilter"},
        {PLUGINS("preScore: {disabled: [{name: '*'}]}"), "must also enable it at preScore"},
        {PLUGINS("preBind: {disabled: [{name: '*'}]}"), "must also enable it at preBind"},
        {PLUGINS("reserve: {disabled: [{name: '*'}]}"), "must also enable it at reserve"},
        {PLUGINS("queueSort: {disabled: [{name: '*'}]}"), "must have a plugin at queueSort"},
        {PLUGINS("permit: {enabled: [{name: VolumeBinding}]}"),
         "does not implement this extension"},
        {PLUGINS("postBind: {enabled: [{name: VolumeBinding}]}"),
         "does not implement this extension"},
        {PLUGINS("multiPoint: {disabled: [{name: '*'}]}"), "must have a plugin at queueSort"},
        {PLUGINS("bind: {disabled: [{name: DefaultBinder}]}"), "must have a plugin at bind"},
        {ARGS("Mine", ""), "is not a plugin with arguments"},
        {ARGS("NodeAffinity", "kind: VolumeBindingArgs"), "must be one of: NodeAffinityArgs"},
        {ARGS("NodeAffinity",
              "addedAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
              "{nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Is}]}]}}"),
         "an unknown operator"},
        {ARGS("InterPodAffinity", "hardPodAffinityWeight: 101"), "between 0 and 100"},
        {ARGS("VolumeBinding", "shape: [{score: 11}]"), "args.shape[0].score"},
        {ARGS("DefaultPreemption", "minCandidateNodesPercentage: 0, minCandidateNodesAbsolute: 0"),
         "above 0"},
        {ARGS("NodeResourcesBalancedAllocation", "resources: [{name: cpu, weight: 2}]"),
         "weight must"},
        {ARGS("NodeResourcesFit", "ignoredResourceGroups: [a.b/c]"), "must not have a slash"},
        {SCORING("type: Most"), "type must be one of: LeastAllocated, MostAllocated"},
        {SCORING("type: RequestedToCapacityRatio"), "shape must have at least one point"},
        {SCORING("type: RequestedToCapacityRatio, requestedToCapacityRatio: {shape: [{}, {}]}"),
         "higher utilization"},
        {ARGS("PodTopologySpread", "defaultConstraints: [{" ZONES "}]"),
         "needs the defaultingType List"},
        {SPREAD("{" ZONES "}, {" ZONES "}"), "repeats a topologyKey"},
        {SPREAD("{" ZONES ", labelSelector: {}}"), "labelSelector is not allowed"},
        {EXTENDER("prioritizeVerb: p"), "extenders[0].weight must be an integer between 1 and"},
        {EXTENDER("filterVerb: \"a\\r\\nb\""), "filterVerb must not contain"},
        {EXTENDER("httpTimeout: soon"), "httpTimeout must be a duration"},
        {EXTENDER("managedResources: [{name: cpu}]"), "must name an extended resource"},
        {EXTENDER("managedResources: [{name: a.b/c}, {name: a.b/c}]"), " twice"},
        {EXTENDER("tlsConfig: {insecure: true, caFile: f}"), "a CA together with insecure"},
        {EXTENDER("tlsConfig: {caData: '*'}"), "caData must be base64-encoded"},
        {EXTENDER("bindVerb: b}, {bindVerb: b"), "only one extender with a bindVerb"},
        {"parallelism: 1\nparallelism: 2", "line 4: key \"parallelism\" already set in map"},
        {"a: [", "yaml: "},
    };
    struct scheduler_config c = {0};
    struct kvs_error error;
    char text[512];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        (void)snprintf(text, sizeof text, HEAD "%s\n", cases[i].text);
        assert_int_equal(read_text(text, &c, &error), KVS_E_INVALID);
        print_message("%s\n", error.msg);
        assert_non_null(strstr(error.msg, cases[i].why));
        assert_non_null(strstr(error.msg, temp_path));
    }
    assert_int_equal(read_text("kind: Pod\n", &c, &error), KVS_E_INVALID);
    assert_int_equal(config_read("/nowhere", &c, &error), KVS_E_INVALID);
    assert_string_equal(error.msg, "--config: /nowhere: No such file or directory");
}

TEST(nearest)
{
    static const struct {
        const char *word;
        const char *best;
        size_t distance;
    } cases[] = {{"port", "port", 0}, {"prot", "port", 1}, {"Store-Port", "store-port", 0},
                 {"", "dir", 3},      {"dri", "dir", 1},   {"storeport", "store-port", 1}};
    static const char *const known[] = {"port", "dir", "store-port", "nodes"};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct nearest n = {.word = cases[i].word};

        for (size_t k = 0; k < ARRAY_LEN(known); k++) {
            nearest_try(&n, known[k]);
        }
        assert_string_equal(n.best, cases[i].best);
        assert_int_equal(n.distance, cases[i].distance);
    }
}

int main(void)
{
    return tests_run(temp_file_create, temp_file_remove);
}
