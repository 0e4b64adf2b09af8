/* The clusters that tests start from, and what it means that a cluster is whole. */
#include "cluster/script/files.h"
#include "world.h"

#define MARKER "configmaps/default/users-data"
#define IMAGE  HOST_CONTAINERD "/users-image"

void scene_write_policy(enum machine_id m, const char *level)
{
    machine_write(m, POLICY, textf("rules: [{level: %s}]\n", level));
    if (world.machines[m].processes[COMPONENT_APISERVER].is_broken) {
        service_start(m, COMPONENT_APISERVER); /* systemd keeps trying */
    }
    world.machines[m].must_sync = true;
}

const char *scene_join_command(enum machine_id through, bool for_server)
{
    const char *output =
        command_must(through, for_server ? "token create --control-plane" : "token create");

    return text_of(view_trim_space(view_str(output + strlen("keelson "))));
}

static void build(size_t n_machines)
{
    if (n_machines == 1) {
        scene_write_policy(S1, "None");
        (void)command_must(
            S1, "init --disable ingress --extra-config apiserver.audit-policy-file=" POLICY);
        (void)object_put(api_model_serving(S1), MARKER, jsonf("{}"));
        machine_write(S1, IMAGE, "image");
    } else {
        (void)command_must((enum machine_id)(n_machines - 1),
                           scene_join_command(S1, n_machines - 1 != W1));
    }
    command_settle();
}

void scene_enter(const char *name)
{
    static const char *const names[] = {"empty", "one", "two", "three", "four"};
    size_t n = 0;

    while (n < ARRAY_LEN(names) && !text_is(name, names[n])) {
        n++;
    }
    if (!world_has_saved(name)) {
        EXPECT(n < ARRAY_LEN(names));
        if (n == 0) {
            world_clear();
        } else {
            scene_enter(names[n - 1]);
            build(n);
        }
        world_save(name);
    }
    world_restore(name);
}

void scene_make_old_cluster(void)
{
    const char *keys = machine_read(S1, HOST_KEYS);
    const char *data = json_text(api_model_serving(S1));

    machine_replace(S1);
    machine_write(S1, "/old/keys.json", keys);
    machine_write(S1, "/old/etcd", data);
}

bool scene_has_api(void)
{
    return api_model_serving(S1) != NULL || api_model_serving(S2) != NULL ||
           api_model_serving(S3) != NULL;
}

static void expect_gone(enum machine_id m, yyjson_mut_val *data)
{
    EXPECT(object_find(data, textf("nodes//%s", machine_name(m))) == NULL);
    if (world.machines[m].is_up) {
        EXPECT(!files_exists(machine_path(m, HOST_MACHINE)) &&
               !files_exists(machine_path(m, HOST_PKI)));
        EXPECT(!files_exists(machine_path(m, HOST_UNITS "/keelson.target")));
        for (enum component_id id = 0; id < COMPONENT_COUNT; id++) {
            EXPECT(!world.machines[m].processes[id].is_started);
        }
    }
}

static void expect_member(enum machine_id m, yyjson_mut_val *data, size_t n_servers)
{
    yyjson_mut_val *cluster = json_parse(view_str(machine_read(m, HOST_CLUSTER)));
    const char *machine = machine_read(m, HOST_MACHINE);

    for (enum component_id id = 0; id <= COMPONENT_KUBELET; id++) {
        EXPECT(service_works(m, id) == (m != W1 || !components[id].is_for_servers));
    }
    EXPECT(api_model_reached(m) == data && !world.machines[m].must_sync);
    EXPECT(yyjson_mut_obj_size(json_find(cluster, "servers")) == n_servers);
    EXPECT(strstr(machine, "\"pending\"") == NULL && strstr(machine, "\"previous\"") == NULL &&
           strstr(machine, "\"rejected\"") == NULL);
    EXPECT(m == W1 || (world.machines[m].api_stores == BIT(m) && store_serving(m) == data));
    EXPECT(strstr(machine_read(m, HOST_KEYS), "rotating") == NULL);
    EXPECT(object_find(data, textf("nodes//%s", machine_name(m))) != NULL);
}

void scene_expect_whole(unsigned members)
{
    size_t n_servers = (size_t)__builtin_popcount(members & SERVERS);
    yyjson_mut_val *data = NULL;

    command_settle();
    if (members != 0) {
        data = api_model_serving((enum machine_id)__builtin_ctz(members));
        EXPECT(data != NULL && yyjson_mut_arr_size(json_find(data, "members")) == n_servers);
    }
    for (enum machine_id m = 0; m < MACHINES; m++) {
        if ((members & BIT(m)) != 0) {
            expect_member(m, data, n_servers);
        } else {
            expect_gone(m, data);
        }
    }
}

bool scene_has_users_data(enum machine_id m)
{
    return object_find(api_model_serving(m), MARKER) != NULL;
}

bool scene_has_users_image(void)
{
    return files_exists(machine_path(S1, IMAGE));
}
