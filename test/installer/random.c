/* Three servers and a worker, with random commands, faults and bad files. No command and no agent
 * may take the API away, and once the faults are mended, the cluster must be whole. */
#include "cluster/script/files.h"
#include "world.h"

enum { ACTIONS = 12 };

static uint64_t state;

/* SplitMix64. */
static unsigned pick(unsigned n)
{
    uint64_t z = state += 0x9e3779b97f4a7c15U;

    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9U;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebU;
    return (unsigned)((z ^ (z >> 31)) % n);
}

static const char *state_of(enum machine_id m, const char *key)
{
    return json_str(json_parse(view_str(machine_read(m, HOST_MACHINE))), key);
}

static bool is_member(enum machine_id m)
{
    return *state_of(m, "id") != '\0' && *state_of(m, "pending") == '\0';
}

/* A server that can invite others; MACHINES if there is none. */
static enum machine_id find_host(void)
{
    enum machine_id m = S1;

    while (m < MACHINES &&
           !(api_model_serving(m) != NULL && is_member(m) && service_works(m, COMPONENT_AGENT))) {
        m++;
    }
    return m;
}

static size_t count_voters(void)
{
    size_t n = 0;

    JSON_EACH(member, find_host() == MACHINES
                          ? NULL
                          : json_find(api_model_serving(find_host()), "members")) {
        n += kube_json_get_bool(member, "isLearner") ? 0 : 1;
    }
    return n;
}

static const char *pick_command(enum machine_id m)
{
    static const char *const of_servers[] = {
        "init",
        "init --tls-san a.example.org",
        "init --extra-config apiserver.audit-log-maxage=7",
        "init --extra-config apiserver.audit-policy-file=/etc/site/absent.yaml",
        "certs rotate-ca",
        "secrets rotate-key",
        "keys rotate",
        "recover",
        "upgrade --cluster /opt/next.tar"};
    static const char *const of_all[] = {"sync",
                                         "sync --start",
                                         "certs renew",
                                         "upgrade /opt/next.tar",
                                         "upgrade /opt/bad-kubelet.tar",
                                         "upgrade /opt/bad-apiserver.tar",
                                         "upgrade /opt/bad-store.tar"};
    struct result token;

    if (text_is(state_of(m, "pending"), "reset")) {
        return "reset";
    }
    if (!is_member(m)) {
        token = find_host() == MACHINES
                    ? (struct result){0}
                    : command_run(find_host(),
                                  m == W1 ? "token create" : "token create --control-plane",
                                  (struct fault){0});
        return token.ok ? text_of(view_trim_space(view_str(token.output + strlen("keelson "))))
                        : "sync";
    }
    /* A single server has nobody to stand in for it. */
    if (pick(6) == 0 && (m == W1 || count_voters() == 3)) {
        return "reset";
    }
    return m != W1 && pick(2) == 0 ? of_servers[pick(ARRAY_LEN(of_servers))]
                                   : of_all[pick(ARRAY_LEN(of_all))];
}

static void run_command(enum machine_id m)
{
    const char *command = pick_command(m);
    struct fault fault = {0};
    bool had_api = scene_has_api();

    if (pick(2) == 0) {
        fault.step = 1 + (int)pick(24);
        fault.effect = 1 + (int)pick(6);
        fault.kills = pick(2) == 0;
    }
    if (text_is(command, "recover") && !had_api) {
        return; /* the others will return */
    }
    (void)command_run(m, command, fault);
    command_settle();
    if (had_api && !scene_has_api()) {
        world_fail("keelson %s has taken the API away", command);
    }
}

static void act(void)
{
    static const char *const levels[] = {"None", "Metadata", POLICY_TYPO, POLICY_CRASH};
    enum machine_id m = pick(MACHINES);
    unsigned choice = pick(10);
    const char *level = levels[pick(ARRAY_LEN(levels))];
    bool had_api;

    if (!world.machines[m].is_up || choice == 0) {
        world_note(
            textf("%s is switched %s\n", machine_name(m), world.machines[m].is_up ? "off" : "on"));
        (world.machines[m].is_up ? machine_switch_off : machine_boot)(m);
    } else if (choice <= 2) {
        world_note(textf("the policy on %s gets the level %s\n",
                         choice == 1 ? "all servers" : machine_name(m), level));
        for (enum machine_id each = S1; each <= S3; each++) {
            if (choice == 1 || each == m) {
                scene_write_policy(each, level);
            }
        }
    } else if (choice == 3) {
        world_note("ten minutes pass\n");
        world.clock_s += 600;
    } else {
        run_command(m);
        return;
    }
    had_api = scene_has_api();
    command_settle();
    if (had_api && !scene_has_api()) {
        world_fail("an agent has taken the API away");
    }
}

static void repeat_rotation(const char *status)
{
    static const char *const commands[] = {"keys rotate", "certs rotate-ca", "secrets rotate-key"};

    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        if (strstr(status, textf("$ keelson %s", commands[i])) != NULL) {
            (void)command_must(find_host(), commands[i]);
        }
    }
}

/* With nothing but what the messages of the commands advise. */
static void mend(void)
{
    world_note("the faults are mended\n");
    world.clock_s += 600;
    for (enum machine_id m = 0; m < MACHINES; m++) {
        scene_write_policy(m, "None");
        if (!world.machines[m].is_up) {
            machine_boot(m);
        }
    }
    command_settle();
    for (enum machine_id m = 0; m < MACHINES; m++) {
        if (is_member(m) && !command_run(m, "sync --start", (struct fault){0}).ok) {
            command_settle();
        }
    }
    EXPECT(find_host() != MACHINES);
    for (enum machine_id m = 0; m < MACHINES; m++) {
        if (text_is(state_of(m, "pending"), "reset") ||
            (is_member(m) && !command_run(m, "sync --start", (struct fault){0}).ok)) {
            (void)command_must(m, "reset --force");
        }
        if (*state_of(m, "id") == '\0') {
            (void)command_run(find_host(), textf("remove %s", machine_name(m)), (struct fault){0});
        }
        if (!is_member(m)) {
            (void)command_must(m, scene_join_command(find_host(), m != W1));
        }
    }
    command_settle();
    for (int i = 0; i < 3; i++) {
        repeat_rotation(command_run(find_host(), "status", (struct fault){0}).output);
    }
}

void test_random(unsigned long long seed)
{
    if (!world_has_saved("random")) {
        scene_enter("four");
        for (enum machine_id m = 0; m < MACHINES; m++) {
            machine_add_release(m, "next", "");
            machine_add_release(m, "bad-kubelet", "kubelet");
            machine_add_release(m, "bad-apiserver", "apiserver");
            machine_add_release(m, "bad-store", "store");
        }
        world_save("random");
    }
    world_restore("random");
    world_note(textf("seed %llu\n", seed));
    state = seed;
    for (int i = 0; i < ACTIONS; i++) {
        act();
    }
    mend();
    scene_expect_whole(SERVERS | BIT(W1));
    EXPECT(scene_has_users_data(S1));
}
