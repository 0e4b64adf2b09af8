/* Situations in which a command must refuse, stop, or mend something. */
#include <stdio.h>

#include "cluster/script/files.h"
#include "world.h"

#define ALL_FOUR (SERVERS | BIT(W1))

static int count_api_servers(void)
{
    return (api_model_serving(S1) != NULL) + (api_model_serving(S2) != NULL) +
           (api_model_serving(S3) != NULL);
}

static void write_all_policies(const char *level)
{
    for (enum machine_id m = S1; m <= S3; m++) {
        scene_write_policy(m, level);
    }
}

static void renew_all(void)
{
    for (enum machine_id m = S1; m <= S3; m++) {
        (void)command_run(m, "certs renew", (struct fault){0});
    }
    command_settle();
}

static void a_typo_restarts_nothing(void)
{
    scene_enter("three");
    write_all_policies(POLICY_TYPO);
    (void)command_refuses(S1, "init", POLICY_TYPO);
    (void)command_refuses(S1, "sync", POLICY_TYPO);
    (void)command_refuses(S1, "certs rotate-ca", POLICY_TYPO);
    (void)command_refuses(S2, "status", "[would-not-start]");
    renew_all();
    EXPECT(count_api_servers() == 3);
    write_all_policies("None");
    scene_expect_whole(SERVERS);
}

static void restarts_stop_at_the_first_server_that_does_not_return(void)
{
    scene_enter("three");
    write_all_policies(POLICY_CRASH);
    renew_all();
    world.clock_s += 3600; /* the lock has expired */
    renew_all();
    EXPECT(count_api_servers() == 2);
    (void)command_refuses(S2, "sync", "the API server on s1 has not come back");
    (void)command_refuses(S2, "doctor", "[restarts-stopped]");
    write_all_policies("None");
    scene_expect_whole(SERVERS);
}

static void the_last_api_server_does_not_restart_or_leave(void)
{
    scene_enter("three");
    write_all_policies(POLICY_CRASH);
    for (enum machine_id m = S1; m <= S2; m++) {
        machine_switch_off(m);
        machine_boot(m);
    }
    (void)command_refuses(S3, "certs renew", "no other API server is ready");
    (void)command_refuses(S3, "reset", "no other API server is ready");
    EXPECT(count_api_servers() == 1);
}

static void removing_a_server_frees_its_lock(void)
{
    scene_enter("three");
    scene_write_policy(S3, POLICY_CRASH);
    (void)command_refuses(S3, "certs renew", "is not healthy");
    machine_switch_off(S3);
    machine_add_release(S1, "next", "");
    (void)command_refuses(S1, "upgrade /opt/next", "keelson remove s3");
    (void)command_must(S1, "remove s3");
    (void)command_must(S1, "upgrade /opt/next");
    scene_expect_whole(BIT(S1) | BIT(S2));
}

static void a_server_that_fails_to_join_can_be_thrown_away(void)
{
    static const char *const levels[] = {POLICY_TYPO, POLICY_CRASH};

    for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
        scene_enter("one");
        scene_write_policy(S2, levels[i]);
        (void)command_refuses(S2, scene_join_command(S1, true),
                              i == 0 ? POLICY_TYPO : "does not depend on it");
        machine_replace(S2);
        scene_expect_whole(BIT(S1));
    }
}

static void files_are_distributed_but_edits_are_kept(void)
{
    scene_enter("four");
    scene_write_policy(S3, "Request");
    scene_write_policy(S1, "Metadata");
    machine_write(S1, "/etc/site/kubelet.yaml", "maxPods: 7\n");
    machine_write(S1, "/etc/site/kubelet.key", "-----BEGIN PRIVATE KEY-----\n");
    EXPECT(strstr(command_must(S1,
                               "init --extra-config kubelet.config=/etc/site/kubelet.yaml "
                               "--extra-config kubelet.tls-private-key-file=/etc/site/kubelet.key"),
                  "Distributed " POLICY) != NULL);
    (void)command_must(S2, "init"); /* its copy is older, and no edit */
    scene_expect_whole(ALL_FOUR);
    EXPECT(strstr(machine_read(S1, POLICY), "Metadata") != NULL &&
           strstr(machine_read(S2, POLICY), "Metadata") != NULL);
    EXPECT(strstr(machine_read(S3, POLICY), "Request") != NULL);
    EXPECT(strstr(command_run(S3, "doctor", (struct fault){0}).output, POLICY " differs") != NULL);
    EXPECT(text_is(machine_read(W1, "/etc/site/kubelet.yaml"), "maxPods: 7\n"));
    EXPECT(text_is(json_text(files_tree(machine_path(W1, "/etc/site"))), "[\"kubelet.yaml\"]"));
    EXPECT(strstr(machine_read(W1, HOST_CLUSTER),
                  text_base64(view_str(machine_read(S1, POLICY)))) == NULL);
    (void)command_must(W1, "reset");
    EXPECT(files_is_empty(machine_path(W1, "/etc/site")));
}

static void an_edit_that_fails_is_set_aside(void)
{
    scene_enter("two");
    scene_write_policy(S1, POLICY_CRASH);
    (void)command_refuses(S1, "init", "yours is in " POLICY ".rejected");
    scene_expect_whole(BIT(S1) | BIT(S2));
    EXPECT(strstr(machine_read(S1, POLICY ".rejected"), POLICY_CRASH) != NULL &&
           strstr(machine_read(S2, POLICY), "None") != NULL);
}

static void repeated_commands_change_nothing(void)
{
    const char *lines[] = {
        "init --disable ingress --extra-config apiserver.audit-policy-file=" POLICY, NULL, NULL};
    const enum machine_id machines[] = {S1, S2, W1};
    const char *before;

    scene_enter("four");
    lines[1] = scene_join_command(S1, true);
    lines[2] = scene_join_command(S1, false);
    for (int round = 0; round < 2; round++) {
        before = textf("%d%s", world.last_pid, json_text(world.stores));
        for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
            EXPECT(strstr(command_must(machines[i], lines[i]), "Nothing has changed.") != NULL);
        }
        EXPECT(text_is(before, textf("%d%s", world.last_pid, json_text(world.stores))));
        JSON_EACH(token,
                  object_list(api_model_serving(S1), "secrets/kube-system/bootstrap-token")) {
            (void)command_must(
                S1, textf("token delete %s", strrchr(json_str(token, "metadata.name"), '-') + 1));
        }
    }
}

/* Kills the upgrade while it watches the new programs, or before it has restarted anything. */
static void cut_power_during_upgrade(const char *broken, int effect)
{
    enum { SWITCH_STEP = 7 };

    scene_enter("three");
    machine_add_release(S1, "next", broken);
    EXPECT(
        command_run(S1, "upgrade /opt/next", (struct fault){SWITCH_STEP, effect, true}).was_struck);
    machine_switch_off(S1);
    machine_boot(S1);
    (void)command_refuses(S1, "status", "[upgrade-unfinished]");
    scene_expect_whole(SERVERS);
    EXPECT(*json_str(object_find(api_model_serving(S1), "configmaps/kube-system/keelson-lock"),
                     "data.node") == '\0');
}

static void an_interrupted_upgrade_ends_or_goes_back_at_boot(void)
{
    cut_power_during_upgrade("", 1);
    EXPECT(text_is(machine_read(S1, HOST_CURRENT "/bin/kubelet"), "keelson"));
    cut_power_during_upgrade("", 2);
    EXPECT(text_is(machine_read(S1, HOST_CURRENT "/bin/kubelet"), "next"));
    cut_power_during_upgrade("kubelet", 2);
    EXPECT(text_is(machine_read(S1, HOST_CURRENT "/bin/kubelet"), "keelson"));
    EXPECT(strstr(command_run(S1, "status", (struct fault){0}).output, "last upgrade: failed") !=
           NULL);
}

static void an_upgrade_of_the_cluster_stops_at_the_first_failure(void)
{
    scene_enter("four");
    machine_add_release(S1, "next", "");
    scene_write_policy(S2, POLICY_TYPO);
    EXPECT(strstr(command_refuses(S1, "upgrade --cluster /opt/next.tar",
                                  "the upgrade of s2 has failed"),
                  POLICY_TYPO) != NULL);
    EXPECT(text_is(machine_read(S1, HOST_CURRENT "/bin/kubelet"), "next"));
    EXPECT(text_is(machine_read(S3, HOST_CURRENT "/bin/kubelet"), "keelson"));
    scene_write_policy(S2, "None");
    (void)command_must(S1, "upgrade --cluster /opt/next.tar");
    scene_expect_whole(ALL_FOUR);
    EXPECT(text_is(machine_read(W1, HOST_CURRENT "/bin/kubelet"), "next") &&
           files_is_empty(machine_path(S1, HOST_DOWNLOADS)));
    machine_switch_off(W1);
    machine_add_release(S1, "later", "");
    (void)command_refuses(S1, "upgrade --cluster /opt/later.tar", "w1 is not Ready");
    (void)command_refuses(S1, "upgrade --cluster /opt/later", "needs the archive");
}

/* The node still has the status that the earlier kubelet gave it. */
static void an_upgrade_needs_a_report_of_the_new_kubelet(void)
{
    scene_enter("four");
    machine_add_release(S1, "next", "reports");
    world.clock_s += 60;
    EXPECT(strstr(command_refuses(S1, "upgrade --cluster /opt/next.tar", "has not reported"),
                  "runs the previous version again") != NULL);
    EXPECT(text_is(machine_read(S1, HOST_CURRENT "/bin/kubelet"), "keelson"));
    EXPECT(text_is(machine_read(S2, HOST_CURRENT "/bin/kubelet"), "keelson"));
    scene_expect_whole(ALL_FOUR);
}

static void recover_needs_a_lost_quorum(void)
{
    scene_enter("four");
    (void)command_refuses(S1, "recover", "has its quorum");
    (void)command_refuses(W1, "recover", "control plane");
    world.machines[S1].processes[COMPONENT_STORE].is_started = false;
    (void)command_refuses(S1, "recover", "only this server is cut off");
    machine_switch_off(S3);
    (void)command_refuses(S1, "recover", "still runs");
    machine_switch_off(S2);
    service_start(S1, COMPONENT_STORE);
    (void)command_refuses(S1, "doctor", "$ keelson recover");
    (void)command_must(S1, "recover");
    scene_expect_whole(BIT(S1) | BIT(W1));
    machine_replace(S2);
    (void)command_must(S2, scene_join_command(S1, true));
    scene_expect_whole(BIT(S1) | BIT(S2) | BIT(W1));
}

static void an_unfinished_rotation_is_named(void)
{
    enum { USE_STEP = 14 };

    scene_enter("four");
    EXPECT(command_run(S1, "certs rotate-ca", (struct fault){USE_STEP, 0, true}).was_struck);
    command_settle();
    (void)command_refuses(S2, "status", "$ keelson certs rotate-ca");
    machine_add_release(S1, "next", "");
    EXPECT(strstr(command_must(S1, "upgrade --cluster --dry-run /opt/next.tar"), "waits") != NULL);
    (void)command_must(S2, "certs rotate-ca");
    EXPECT(strstr(command_must(S1, "upgrade --cluster --dry-run /opt/next.tar"), "waits") == NULL);
    (void)command_must(S3, "keys rotate");
    scene_expect_whole(ALL_FOUR);
}

static void damaged_state_is_named_and_unknown_keys_are_kept(void)
{
    yyjson_mut_val *machine;

    scene_enter("one");
    machine = json_parse(view_str(machine_read(S1, HOST_MACHINE)));
    json_set(machine, "fromLaterRelease", jsonf("{\"a\":[1]}"));
    json_set(machine, "nat", jsonf("{\"alsoLater\":true}"));
    machine_write(S1, HOST_MACHINE, json_text(machine));
    (void)command_must(S1, "init --https-proxy proxy.example.org:3128");
    EXPECT(strstr(machine_read(S1, HOST_MACHINE), "\"fromLaterRelease\":{\"a\":[1]}") != NULL);
    EXPECT(strstr(machine_read(S1, HOST_MACHINE), "alsoLater") != NULL);
    json_set(machine, "controlPlane", jsonf("\"yes\""));
    machine_write(S1, HOST_MACHINE, json_text(machine));
    (void)command_refuses(S1, "sync", "controlPlane has a value of the wrong type");
    (void)command_must(S1, "reset --force");
    scene_expect_whole(0);
}

static void the_record_of_a_migration_is_checked_and_unknown_keys_are_kept(void)
{
    static const char path[] = HOST_DATA "/migration.json";
    yyjson_mut_val *record;

    scene_enter("one");
    scene_make_old_cluster();
    (void)command_must(S1, "migrate --yes");
    record = json_parse(view_str(machine_read(S1, path)));
    json_set(record, "steps", jsonf("\"cleared\""));
    machine_write(S1, path, json_text(record));
    (void)command_refuses(S1, "migrate --undo --yes", "steps has a value of the wrong type");
    json_set(record, "steps", jsonf("[\"confirmed\",\"cleared\"]"));
    json_set(record, "format", jsonf("2"));
    machine_write(S1, path, json_text(record));
    (void)command_refuses(S1, "migrate --undo --yes", "from a later release");
    json_set(record, "format", jsonf("1"));
    json_set(record, "fromLaterRelease", jsonf("[1]"));
    machine_write(S1, path, json_text(record));
    for (int step = 1; strstr(machine_read(S1, path), "undoing") == NULL; step++) {
        EXPECT(command_run(S1, "migrate --undo --yes", (struct fault){step, 0, true}).was_struck);
    }
    EXPECT(strstr(machine_read(S1, path), "\"fromLaterRelease\":[1]") != NULL);
}

#define CASE(name)                                                                                 \
    {                                                                                              \
#name, name                                                                                \
    }

void test_cases(const char *only)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } cases[] = {
        CASE(bad_settings_change_nothing),
        CASE(wrong_commands_change_nothing),
        CASE(a_machine_stays_with_its_cluster),
        CASE(an_upgrade_of_the_cluster_checks_each_machine_first),
        CASE(an_incomplete_release_is_refused),
        CASE(a_full_pod_range_admits_no_machine),
        CASE(scheduled_backups_are_encrypted_and_thinned_out),
        CASE(incomplete_credentials_of_a_bucket_are_named),
        CASE(volumes_return_only_to_their_node),
        CASE(a_restore_takes_the_settings_that_it_is_given),
        CASE(a_truncated_backup_restores_nothing),
        CASE(a_typo_restarts_nothing),
        CASE(restarts_stop_at_the_first_server_that_does_not_return),
        CASE(the_last_api_server_does_not_restart_or_leave),
        CASE(removing_a_server_frees_its_lock),
        CASE(a_server_that_fails_to_join_can_be_thrown_away),
        CASE(files_are_distributed_but_edits_are_kept),
        CASE(an_edit_that_fails_is_set_aside),
        CASE(repeated_commands_change_nothing),
        CASE(an_interrupted_upgrade_ends_or_goes_back_at_boot),
        CASE(an_upgrade_of_the_cluster_stops_at_the_first_failure),
        CASE(an_upgrade_needs_a_report_of_the_new_kubelet),
        CASE(recover_needs_a_lost_quorum),
        CASE(an_unfinished_rotation_is_named),
        CASE(damaged_state_is_named_and_unknown_keys_are_kept),
        CASE(the_record_of_a_migration_is_checked_and_unknown_keys_are_kept),
    };
    size_t n = 0;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        if (only == NULL || text_is(only, cases[i].name)) {
            cases[i].run();
            (void)printf("ok %s\n", cases[i].name);
            n++;
        }
    }
    EXPECT(n > 0);
}
