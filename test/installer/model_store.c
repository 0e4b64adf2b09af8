/* The store: its members and their quorum. All members of one store share its data. */
#include <stdlib.h>

#include "cluster/script/files.h"
#include "world.h"

/* It has the index of the data, and the member's ID. */
#define DATA_FILE HOST_STORE "/store/data.mdb"

static const char *peer_url(enum machine_id m)
{
    return textf("https://%s:" HOST_PEER_PORT, machine_address(m));
}

static yyjson_mut_val *add_member(yyjson_mut_val *data, const char *url, bool is_learner)
{
    yyjson_mut_val *member =
        jsonf("{\"ID\":\"%d\",\"name\":\"\",\"peerURLs\":[\"%s\"],\"isLearner\":%s}",
              ++world.last_pid, url, is_learner ? "true" : "false");

    (void)yyjson_mut_arr_append(json_list(data, "members"), member);
    return member;
}

static int attach(enum machine_id m, size_t index, yyjson_mut_val *member)
{
    json_set_str(member, "name", machine_name(m));
    machine_write(m, DATA_FILE, textf("[%zu,\"%s\"]", index, json_str(member, "ID")));
    return (int)index;
}

static int found(enum machine_id m, yyjson_mut_val *data)
{
    json_set(data, "members", NULL);
    (void)yyjson_mut_arr_append(world.stores, data);
    return attach(m, yyjson_mut_arr_size(world.stores) - 1, add_member(data, peer_url(m), false));
}

static yyjson_mut_val *member_with(yyjson_mut_val *data, const char *id)
{
    JSON_EACH(member, json_find(data, "members")) {
        if (kube_json_is(member, "ID", id)) {
            return member;
        }
    }
    return NULL;
}

/* NULL if it has no data, or was removed. */
static yyjson_mut_val *member_on(enum machine_id m, int *ret_index)
{
    yyjson_mut_val *file = json_parse(view_str(machine_read(m, DATA_FILE)));

    *ret_index = (int)yyjson_mut_get_sint(yyjson_mut_arr_get_first(file));
    return file == NULL ? NULL
                        : member_with(yyjson_mut_arr_get(world.stores, (size_t)*ret_index),
                                      json_str(yyjson_mut_arr_get_last(file), ""));
}

int store_start(enum machine_id m)
{
    int index;

    if (*machine_read(m, DATA_FILE) != '\0') {
        return member_on(m, &index) != NULL ? index : -1;
    }
    if (strstr(machine_read(m, HOST_GENERATED "/store.env"), "STATE=new") != NULL) {
        return found(m, jsonf("{\"objects\":{},\"version\":0}"));
    }
    for (size_t i = 0; i < yyjson_mut_arr_size(world.stores); i++) {
        JSON_EACH(member, json_find(yyjson_mut_arr_get(world.stores, i), "members")) {
            if (kube_json_is(member, "name", "") &&
                json_has(json_find(member, "peerURLs"), peer_url(m))) {
                return attach(m, i, member);
            }
        }
    }
    return -1;
}

static bool votes_in(enum machine_id m, int index)
{
    yyjson_mut_val *member = NULL;
    int own = -1;

    if (service_works(m, COMPONENT_STORE) && world.machines[m].store == index) {
        member = member_on(m, &own);
    }
    return member != NULL && own == index && !kube_json_get_bool(member, "isLearner");
}

yyjson_mut_val *store_serving(enum machine_id m)
{
    int index = world.machines[m].store;
    yyjson_mut_val *data = yyjson_mut_arr_get(world.stores, (size_t)index);
    size_t n_voters = 0;
    size_t n_running = 0;

    JSON_EACH(member, json_find(data, "members")) {
        n_voters += kube_json_get_bool(member, "isLearner") ? 0 : 1;
    }
    for (enum machine_id each = 0; each < MACHINES; each++) {
        n_running += votes_in(each, index) ? 1 : 0;
    }
    return votes_in(m, index) && 2 * n_running > n_voters ? data : NULL;
}

bool store_save_snapshot(enum machine_id m, const char *path)
{
    machine_write(m, path,
                  json_text(yyjson_mut_arr_get(world.stores, (size_t)world.machines[m].store)));
    return true;
}

bool store_restore_snapshot(enum machine_id m, const char *path)
{
    yyjson_mut_val *data = json_parse(view_str(machine_read(m, path)));

    return data != NULL && files_is_empty(machine_path(m, HOST_STORE)) && found(m, data) >= 0;
}

static const char *change_members(yyjson_mut_val *data, const char *verb, yyjson_mut_val *body)
{
    yyjson_mut_val *member = member_with(data, json_str(body, "ID"));
    yyjson_mut_val *kept = jsonf("[]");

    if (text_is(verb, "add")) {
        JSON_EACH(other, json_find(data, "members")) {
            if (kube_json_get_bool(other, "isLearner") ||
                kube_json_equal(json_find(other, "peerURLs"), json_find(body, "peerURLs"))) {
                return "too many learners, or the URL exists";
            }
        }
        (void)add_member(data, json_str(yyjson_mut_arr_get_first(json_find(body, "peerURLs")), ""),
                         true);
    } else if (text_is(verb, "promote")) {
        if (kube_json_is(member, "name", "")) {
            return "the learner is not in sync";
        }
        json_set(member, "isLearner", NULL);
    } else if (text_is(verb, "remove")) {
        JSON_EACH(other, json_find(data, "members")) {
            (void)(other == member || yyjson_mut_arr_append(kept, json_copy(other)));
        }
        json_set(data, "members", kept);
    }
    return NULL;
}

yyjson_mut_val *store_answer(enum machine_id m, const char *path, yyjson_mut_val *body)
{
    yyjson_mut_val *data = store_serving(m);
    const char *refusal =
        data == NULL ? "NO LEADER" : change_members(data, strrchr(path, '/') + 1, body);

    return refusal != NULL ? api_model_refuse(503, refusal)
                           : api_model_reply(200, jsonf("{\"members\":%s}",
                                                        json_text(json_find(data, "members"))));
}
