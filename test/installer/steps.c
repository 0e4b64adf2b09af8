/* Fails and interrupts each step of each procedure in turn. The command is then repeated, and must
 * leave the cluster whole. */
#include <stdio.h>

#include "cluster/script/files.h"
#include "world.h"

#define ALL_FOUR (SERVERS | BIT(W1))

static const char *prepare_init(void)
{
    scene_write_policy(S1, "None");
    return "init --disable ingress --extra-config apiserver.audit-policy-file=" POLICY;
}

static const char *prepare_change(void)
{
    scene_write_policy(S1, "Metadata");
    return "init --tls-san api.example.org";
}

static void expect_changed(void)
{
    EXPECT(strstr(machine_read(S2, POLICY), "Metadata") != NULL);
    EXPECT(strstr(json_str(world.loaded, "s2.cert"), "api.example.org") != NULL);
}

static const char *prepare_server(void)
{
    return scene_join_command(S1, true);
}

static const char *prepare_worker(void)
{
    return scene_join_command(S1, false);
}

static const char *prepare_renewal(void)
{
    EXPECT(files_remove(machine_path(S2, HOST_PKI "/store.pem")) &&
           files_remove(machine_path(S2, HOST_PKI "/apiserver.pem")));
    return "sync";
}

static const char *prepare_worker_sync(void)
{
    EXPECT(files_remove(machine_path(W1, HOST_PKI "/kubelet.pem")));
    return "sync --start";
}

static const char *prepare_upgrade(void)
{
    machine_add_release(S1, "next", "");
    return "upgrade /opt/next.tar";
}

static void expect_upgraded(void)
{
    EXPECT(text_is(machine_read(S1, HOST_CURRENT "/bin/kubelet"), "next"));
}

static const char *prepare_rollout(void)
{
    return textf("%s --cluster", prepare_upgrade());
}

static void expect_all_upgraded(void)
{
    expect_upgraded();
    EXPECT(text_is(machine_read(S2, HOST_CURRENT "/bin/kubelet"), "next"));
}

static const char *prepare_reset(void)
{
    return "reset";
}

static void expect_backup(void)
{
    JSON_EACH(name, files_list(machine_path(S1, HOST_BACKUPS))) {
        if (view_starts_with(kube_json_str(name), "reset-")) {
            return;
        }
    }
    world_fail("the last server has left no backup");
}

static const char *prepare_remove(void)
{
    machine_switch_off(S3);
    (void)command_refuses(S1, "status", "[server-down]"); /* the model notices it now */
    return "remove s3";
}

static const char *prepare_restore(void)
{
    (void)command_must(S1, "backup /backup.tar");
    machine_copy(machine_path(S1, "/backup.tar"), machine_path(S2, "/backup.tar"));
    machine_replace(S1);
    machine_copy(machine_path(S2, "/backup.tar"), machine_path(S1, "/backup.tar"));
    return "restore /backup.tar";
}

static void expect_restored(void)
{
    EXPECT(scene_has_users_data(S1) && strstr(machine_read(S1, POLICY), "None") != NULL);
}

static const char *prepare_recover(void)
{
    machine_switch_off(S2);
    return "recover";
}

static void expect_recovered(void)
{
    EXPECT(scene_has_users_data(S1) && scene_has_users_image());
}

static const char *prepare_keys(void)
{
    machine_copy(machine_path(S1, HOST_KEYS), machine_path(S1, "/leaked.json"));
    return "keys rotate";
}

static void expect_new_keys(void)
{
    yyjson_mut_val *leaked = json_parse(view_str(machine_read(S1, "/leaked.json")));
    yyjson_mut_val *authorities = yyjson_mut_arr_get_first(json_find(leaked, "authorities"));
    const char *secrets[] = {
        json_str(leaked, "sealKey"), json_str(leaked, "serviceAccount.public"),
        json_str(authorities, "store.key"), json_str(authorities, "cluster.key"),
        json_str(yyjson_mut_arr_get_first(json_find(leaked, "encryption")), "secret")};

    for (size_t i = 0; i < ARRAY_LEN(secrets); i++) {
        const char *quoted = text_quoted(secrets[i]);

        EXPECT(*secrets[i] != '\0' &&
               strstr(machine_read(S1, HOST_KEYS),
                      textf("%.*s", (int)strlen(quoted) - 2, quoted + 1)) == NULL);
    }
    EXPECT(kube_json_is_empty(
        object_list(api_model_serving(S1), "secrets/kube-system/bootstrap-token")));
}

static const char *prepare_migrate(void)
{
    scene_make_old_cluster();
    return "migrate --yes";
}

static void expect_migrated(void)
{
    EXPECT(scene_has_users_data(S1));
}

static const char *prepare_undo(void)
{
    (void)command_must(S1, prepare_migrate());
    return "migrate --undo --yes";
}

static void expect_undone(void)
{
    EXPECT(!files_exists(machine_path(S1, HOST_UNITS "/kubelet.service.d")) &&
           *machine_read(S1, "/old/etcd") != '\0');
}

static const struct procedure {
    const char *name;
    const char *scene;
    const char *(*prepare)(void); /* returns the command */
    enum machine_id machine;
    unsigned members; /* afterwards */
    void (*expect)(void);
    const char *done; /* in the error of a repetition that finds nothing to do */
} procedures[] = {
    /* The longest come first, for parallel runs. */
    {"keys", "one", prepare_keys, S1, BIT(S1), expect_new_keys, NULL},
    {"join-server", "one", prepare_server, S2, BIT(S1) | BIT(S2), NULL, NULL},
    {"init", "empty", prepare_init, S1, BIT(S1), NULL, NULL},
    {"change", "two", prepare_change, S1, BIT(S1) | BIT(S2), expect_changed, NULL},
    {"join-worker", "one", prepare_worker, W1, BIT(S1) | BIT(W1), NULL, NULL},
    {"sync-server", "two", prepare_renewal, S2, BIT(S1) | BIT(S2), NULL, NULL},
    {"sync-worker", "four", prepare_worker_sync, W1, ALL_FOUR, NULL, NULL},
    {"upgrade", "two", prepare_upgrade, S1, BIT(S1) | BIT(S2), expect_upgraded, NULL},
    {"upgrade-cluster", "two", prepare_rollout, S1, BIT(S1) | BIT(S2), expect_all_upgraded, NULL},
    {"reset-server", "two", prepare_reset, S2, BIT(S1), NULL, NULL},
    {"reset-worker", "four", prepare_reset, W1, SERVERS, NULL, NULL},
    {"reset-last", "one", prepare_reset, S1, 0, expect_backup, NULL},
    {"remove", "three", prepare_remove, S1, BIT(S1) | BIT(S2), NULL, "it has now lost its access"},
    {"restore", "one", prepare_restore, S1, BIT(S1), expect_restored, "is part of a cluster"},
    {"recover", "two", prepare_recover, S1, BIT(S1), expect_recovered, NULL},
    {"migrate", "one", prepare_migrate, S1, BIT(S1), expect_migrated, NULL},
    {"migrate-undo", "one", prepare_undo, S1, 0, expect_undone, "was not migrated"},
};

static void expect_result(const struct procedure *p)
{
    scene_expect_whole(p->members);
    if (p->expect != NULL) {
        p->expect();
    }
}

static void try_fault(const struct procedure *p, const char *command, struct fault fault)
{
    bool had_api;
    struct result result;

    world_restore("prepared");
    had_api = scene_has_api();
    world_note(textf("%s: the fault %s step %d at its effect %d\n", p->name,
                     fault.kills ? "interrupts" : "fails", fault.step, fault.effect));
    result = command_run(p->machine, command, fault);
    EXPECT(result.was_struck);
    EXPECT(scene_has_api() || !had_api || p->members == 0);
    /* A success is a claim, so only a command that has failed gets a second chance. */
    if (!result.ok) {
        result = command_run(p->machine, command, (struct fault){0});
        EXPECT(result.ok || (p->done != NULL && strstr(result.output, p->done) != NULL));
    } else if (strstr(result.output, "run keelson remove") != NULL) {
        (void)command_run(S1, textf("remove %s", machine_name(p->machine)), (struct fault){0});
    }
    expect_result(p);
}

static void expect_dry_run(const struct procedure *p, const char *command)
{
    const char *before;
    struct result result;

    world_restore("prepared");
    before = textf("%s%d%s%s", json_text(world.stores), world.last_pid,
                   machine_read(p->machine, HOST_MACHINE),
                   json_text(files_tree(machine_path(p->machine, "/var"))));
    result = command_run(p->machine, textf("%s --dry-run", command), (struct fault){0});
    EXPECT(result.ok && strstr(result.output, "would do: ") != NULL);
    EXPECT(text_is(before, textf("%s%d%s%s", json_text(world.stores), world.last_pid,
                                 machine_read(p->machine, HOST_MACHINE),
                                 json_text(files_tree(machine_path(p->machine, "/var"))))));
}

/* The steps of a sync within another command have their turn in the procedure sync. `keys rotate`
 * runs one table for four keys, so each of its steps is tried with one of them. */
static bool has_turn(yyjson_mut_val *step, yyjson_mut_val *steps)
{
    const char *name = json_str(step, "name");
    yyjson_mut_val *same[8];
    size_t n = 0;

    if (kube_json_get_int(step, "depth", 0) != 0) {
        return false;
    }
    JSON_EACH(other, steps) {
        if (kube_json_is(other, "name", name) && kube_json_get_int(other, "depth", 0) == 0) {
            EXPECT(n < ARRAY_LEN(same));
            same[n++] = other;
        }
    }
    return n > 0 && same[strlen(name) % n] == step;
}

static void test_procedure(const struct procedure *p, bool tries_all)
{
    enum { STEPS_MAX = 64 };
    struct fault faults[STEPS_MAX];
    struct result result;
    char command[512];
    size_t n = 0;

    scene_enter(p->scene);
    (void)snprintf(command, sizeof command, "%s", p->prepare());
    world_save("prepared");
    result = command_run(p->machine, command, (struct fault){0});
    EXPECT(result.ok);
    expect_result(p);
    JSON_EACH(step, result.steps) {
        if (has_turn(step, result.steps)) {
            EXPECT(n < STEPS_MAX);
            faults[n++] = (struct fault){(int)kube_json_get_int(step, "number", 0),
                                         (int)kube_json_get_int(step, "effects", 0), false};
        }
    }
    expect_dry_run(p, command);
    for (size_t i = 0; i < n; i++) {
        int middle = (faults[i].effect + 1) / 2;

        for (int effect = 1; effect <= faults[i].effect; effect++) {
            if (tries_all || effect == middle) {
                try_fault(p, command, (struct fault){faults[i].step, effect, false});
            }
        }
        try_fault(p, command, (struct fault){faults[i].step, middle, true});
    }
    (void)printf("ok %s: %zu steps\n", p->name, n);
}

void test_print_procedures(void)
{
    for (size_t i = 0; i < ARRAY_LEN(procedures); i++) {
        (void)puts(procedures[i].name);
    }
}

void test_steps(const char *only, bool tries_all)
{
    size_t n = 0;

    for (const struct procedure *p = procedures; p < procedures + ARRAY_LEN(procedures); p++) {
        if (only == NULL || text_is(only, p->name)) {
            test_procedure(p, tries_all);
            n++;
        }
    }
    EXPECT(n > 0);
}
