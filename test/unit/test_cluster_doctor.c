/* What the doctor concludes from answers, and what it keeps out of a report. */
#include "cluster/doctor/doctor_int.h"
#include "cluster/doctor/redact.h"

#include "test_base.h" /* last: cmocka has a macro `fail` */

static struct doctor doctor_on(const char *name)
{
    struct host *h = scratch_alloc(sizeof *h);

    *h = host_blank();
    h->name = name;
    h->address = "192.0.2.1";
    h->is_server = *name == 's';
    return (struct doctor){.host = h,
                           .depth = DOCTOR_QUICK,
                           .has_store_data = true,
                           .findings = jsonf("[]"),
                           .passed = jsonf("[]"),
                           .notes = jsonf("[]"),
                           .explained = jsonf("[]"),
                           .peers.json = jsonf("[]")};
}

static const char *found(const struct doctor *d)
{
    yyjson_mut_val *ids = jsonf("[]");

    JSON_EACH(finding, d->findings) {
        json_push(ids, json_str(finding, "id"));
    }
    return doctor_names(ids);
}

TEST(servers)
{
    static const struct {
        const char *here;
        const char *answers[5];
        const char *found;
    } cases[] = {
        {"s1", {"ok", "ok", "ok"}, ""},
        {"s1", {"ok", "ok", "off"}, "server-down"},
        {"s1", {"RAFT NO LEADER", "off"}, "quorum-lost"},
        {"s1", {"RAFT NO LEADER", "off", "off"}, "quorum-lost"},
        {"s1", {"RAFT NO LEADER", "RAFT NO LEADER", "off", "off"}, "quorum-lost"},
        {"s1", {"RAFT NO LEADER", "ok", "ok"}, "store-cut-off"},
        {"s1", {"off"}, ""}, /* starting it is enough */
        {"s1", {"ALARM CORRUPT", "ALARM CORRUPT"}, "store-corrupt"},
        {"s1", {"DISK STALLED:log", "ok", "ok"}, "disk-stalled"},
        {"w1", {"off", "etcd failed", "off"}, "api-unreachable"},
        {"w1", {"off", "ok", "ok"}, "server-down"},
        {"w1", {"certificate verify failed"}, "credentials-refused"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct doctor d = doctor_on(cases[i].here);
        struct doctor_server servers[4];

        d.servers = servers;
        for (const char *const *said = cases[i].answers; *said != NULL; said++) {
            const char *name = textf("s%zu", d.n_servers + 1);
            const struct api_response r = {.code = text_is(*said, "off") ? 0 : 200,
                                           .ok = text_is(*said, "ok"),
                                           .message = *said};

            servers[d.n_servers++] =
                (struct doctor_server){name, "192.0.2.2", text_is(name, cases[i].here), r, r};
        }
        (void)doctor_check_servers(&d);
        assert_string_equal(found(&d), cases[i].found);
    }
    scratch_reset();
}

TEST(own_node)
{
    static const char *const cases[][2] = {
        {"{type: Ready, status: 'True'}, {type: DiskPressure, status: 'False'}", ""},
        {"{type: Ready, status: 'True'}, {type: DiskPressure, status: 'True'}", "node-pressure"},
        {"{type: Ready, status: 'False', message: PLEG is not healthy}", "node-not-ready"},
        {"{type: Ready, status: 'False', message: NetworkPluginNotReady}", "pod-range-full"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct doctor d = doctor_on("w1");

        d.nodes.ok = true;
        d.node.json =
            json_from_yaml(view_str(textf("status: {conditions: [%s]}", cases[i][0])), NULL);
        (void)doctor_check_own_node(&d);
        assert_string_equal(found(&d), cases[i][1]);
    }
    scratch_reset();
}

TEST(hundreds_of_nodes)
{
    struct doctor d = doctor_on("w590");

    d.nodes.body = jsonf("{\"items\":[]}");
    for (int i = 100; i < 600; i++) {
        (void)yyjson_mut_arr_append(
            json_find(d.nodes.body, "items"),
            jsonf("{\"metadata\":{\"name\":\"w%d\",\"annotations\":{\"keelson.io/machine\":\"1\"}},"
                  "\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"%s\"}]}}",
                  i, i < 200 ? "Unknown" : "True"));
    }
    doctor_check_other_nodes(&d);
    assert_string_equal(found(&d), "node-not-ready");
    assert_non_null(strstr(json_text(d.findings), "and 92 more"));
    assert_int_equal(yyjson_mut_arr_size(d.peers.json), 16);
    assert_string_equal(json_str(yyjson_mut_arr_get_first(d.peers.json), "metadata.name"), "w591");
    assert_string_equal(json_str(yyjson_mut_arr_get_last(d.peers.json), "metadata.name"), "w206");
    scratch_reset();
}

/* The DNS service fails in each case, and is named only if nothing explains that. */
TEST(traffic)
{
    static const struct {
        enum target_kind kind;
        bool was_answered;
        const char *found;
    } cases[] = {{TARGET_SERVICE, false, "service-rules"},
                 {TARGET_DNS, false, "dns-silent"},
                 {TARGET_DNS, true, "dns-wrong"},
                 {TARGET_SIZE, true, "mtu, dns-service"}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct probe failed = {.addresses = {"192.0.2.9"}, .query = "a", .error = "lost"};
        struct target service = {failed, TARGET_DNS_SERVICE, ""};
        struct target other = {failed, cases[i].kind, "s1"};
        struct doctor d = doctor_on("w1");

        service.probe.next = &other.probe;
        other.probe.was_answered = cases[i].was_answered;
        doctor_judge_traffic(&d, &(struct targets){.first = &service.probe});
        assert_string_equal(found(&d), cases[i].found);
    }
    scratch_reset();
}

TEST(redaction)
{
    static const char *const cases[][2] = {
        {"GET /apis/apps/v1/daemonsets: NetworkPluginNotReady", NULL},
        {"pull with plum, then kiwi: 200", "pull with (removed), then (removed): 200"},
        {"via http://ali:p@ss@proxy:3128/", "via http://(removed)@proxy:3128/"},
        {"Authorization: Bearer a.b.c", "Authorization: Bearer(removed)"},
        {"DB_PASSWORD=a b", "DB_PASSW(removed)"},
        {"as abcdef.0123456789abcdef!", "as abcdef.(removed)!"},
        {"x Zm9v/YmFy+YmF6cXV1eA== y", "x (removed)== y"},
        {"-----BEGIN A-----\nab\n-----END A-----\nc", "(removed)\n(removed)\n(removed)\nc"},
    };
    yyjson_mut_val *secrets = jsonf("[]");
    yyjson_mut_val *shown = redact_settings(
        jsonf("{\"unknown\":[\"plum\"],\"components\":{\"a-token\":\"kiwi\",\"max\":\"200\"}}"),
        secrets);

    assert_string_equal(json_str(shown, "components.max"), "200");
    assert_null(strstr(json_text(shown), "plum"));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_string_equal(redact_text(cases[i][0], secrets),
                            textf("%s\n", cases[i][cases[i][1] != NULL]));
    }
    scratch_reset();
}
