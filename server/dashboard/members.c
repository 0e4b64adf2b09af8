/* The report on the store's members and alarms. */
#include "site.h"
#include "tile.h"

static const char *member_url(yyjson_mut_val *member)
{
    return json_str(yyjson_mut_arr_get_first(json_find(member, "clientURLs")), "");
}

/* A member has no name until it has started. */
static const char *member_name(yyjson_mut_val *member)
{
    return json_str(member, *json_str(member, "name") != '\0' ? "name" : "ID");
}

static struct answer member_status(struct report *r, yyjson_mut_val *member)
{
    return store_ask(r, member_url(member), "/v3/maintenance/status", "{}");
}

/* The leader's status, or NULL. A deposed leader may not know yet, so the highest term counts. */
static yyjson_mut_val *find_leader(struct report *r, yyjson_mut_val *members)
{
    yyjson_mut_val *leader = NULL;

    JSON_EACH(member, members) {
        yyjson_mut_val *status = member_status(r, member).json;

        if (kube_json_is(status, "leader", json_str(member, "ID")) &&
            json_decimal(status, "raftTerm") > json_decimal(leader, "raftTerm")) {
            leader = status;
        }
    }
    return leader;
}

static void
add_member(struct report *r, yyjson_mut_val *list, yyjson_mut_val *member, yyjson_mut_val *leader)
{
    static const char *const series[SERIES_MAX] = {
        MEMORY_SERIES, "etcd_mvcc_range_total,etcd_mvcc_put_total,etcd_mvcc_delete_total",
        "etcd_server_quota_backend_bytes"};
    static const char *const numbers[][2] = {{"term", "raftTerm"},
                                             {"revision", "header.revision"},
                                             {"sizeBytes", "dbSize"},
                                             {"usedBytes", "dbSizeInUse"}};
    const struct site *s = &r->dashboard->site;
    struct answer status = member_status(r, member);
    struct answer metrics = report_ask(
        r, (struct question){member_url(member), s->store_tls, "/metrics", NULL, series});
    double lag = (double)json_decimal(leader, "raftIndex") -
                 (double)json_decimal(status.json, "raftAppliedIndex");
    yyjson_mut_val *tile = tile_add(list, "store", member_name(member));

    tile_probe(tile, store_ask(r, member_url(member), "/health", NULL));
    tile_metrics(tile, metrics);
    tile_number(tile, "quotaBytes", metrics.sums[2]);
    tile_number(tile, "lag", !status.ok || leader == NULL ? -1 : lag > 0 ? lag : 0);
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        tile_number(tile, numbers[i][0],
                    status.ok ? (double)json_decimal(status.json, numbers[i][1]) : -1);
    }
    json_set_str(tile, "id", json_str(member, "ID"));
    (void)yyjson_mut_obj_add_bool(json_doc(), tile, "leader",
                                  kube_json_is(leader, "leader", json_str(member, "ID")));
    (void)yyjson_mut_obj_add_bool(json_doc(), tile, "learner",
                                  yyjson_mut_is_true(json_find(member, "isLearner")));
    (void)yyjson_mut_obj_add_bool(json_doc(), tile, "embedded", s->embeds_store);
}

/* From the errors in a status, which read "memberID:1 alarm:NOSPACE". Listing alarms would need a
 * quorum, and in etcd a write to the log. */
static yyjson_mut_val *alarms_of(yyjson_mut_val *status, yyjson_mut_val *members)
{
    yyjson_mut_val *alarms = jsonf("[]");

    JSON_EACH(error, json_find(status, "errors")) {
        const char *text = json_str(error, "");
        const char *alarm = strstr(text, "alarm:");
        const char *name = "";

        JSON_EACH(member, members) {
            if (strstr(text, textf("memberID:%s ", json_str(member, "ID"))) != NULL) {
                name = member_name(member);
            }
        }
        if (alarm != NULL) {
            alarm = text_of(view_trim_space(view_str(alarm + strlen("alarm:"))));
            (void)yyjson_mut_arr_append(alarms, jsonf("{\"member\":%s,\"alarm\":%s}",
                                                      text_quoted(name), text_quoted(alarm)));
        }
    }
    return alarms;
}

void report_members(struct report *r)
{
    yyjson_mut_val *body = jsonf("{\"members\":[],\"alarms\":null}");
    yyjson_mut_val *members;
    yyjson_mut_val *leader;
    struct answer list;

    if (!site_require(r, SITE_HEALTH, NULL)) {
        return;
    }
    list = store_ask_any(r, "/v3/cluster/member/list", "{}", NULL);
    if (!report_needs(r, list)) {
        return;
    }
    members = json_find(list.json, "members");
    leader = find_leader(r, members);
    JSON_EACH(member, members) {
        add_member(r, json_find(body, "members"), member, leader);
    }
    if (leader != NULL) {
        json_set(body, "alarms", alarms_of(leader, members));
    }
    report_reply(r, body);
}
