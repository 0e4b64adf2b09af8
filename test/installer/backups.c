/* Backups that leave the machine, and what a restore makes of them. */
#include "cluster/installed/content/backup_settings.h"
#include "cluster/script/files.h"
#include "world.h"

static yyjson_mut_val *sent(void)
{
    return files_list(machine_path(S1, "/mnt/backups"));
}

void scheduled_backups_are_encrypted_and_thinned_out(void)
{
    const char *public_key;
    const char *path;

    scene_enter("one");
    public_key = strstr(command_must(S1, "backup --new-key /key"), "age1");
    EXPECT(public_key != NULL && files_make_dir(machine_path(S1, "/mnt/backups"), 0700));
    machine_write(S1, "/backup.yaml",
                  textf("backup: {to: /mnt/backups, interval: 1h, keep: 2, encryptTo: [%.62s]}\n",
                        public_key));
    (void)command_must(S1, "init --config /backup.yaml");
    for (size_t hour = 1; hour <= 4; hour++) {
        world.clock_s += 3600;
        (void)command_must(S1, "backup --scheduled");
        EXPECT(yyjson_mut_arr_size(sent()) == (hour < 2 ? hour : 2));
    }
    path = textf("/mnt/backups/%s", json_str(yyjson_mut_arr_get_last(sent()), ""));
    (void)command_refuses(S1, textf("backup --verify %s", path), "--key");
    (void)command_must(S1, textf("backup --verify %s --key /key", path));
}

void incomplete_credentials_of_a_bucket_are_named(void)
{
    static const char line[] = "backup s3://bucket/a --s3-endpoint https://store.test";
    static const char *const credentials[] = {"", "AWS_ACCESS_KEY_ID=a\n",
                                              "AWS_SECRET_ACCESS_KEY=b\n"};

    scene_enter("one");
    for (size_t i = 0; i < ARRAY_LEN(credentials); i++) {
        machine_write(S1, BACKUP_CREDENTIALS, credentials[i]);
        (void)command_refuses(S1, line, "no valid credentials");
    }
}

/* Leaves /all.tar and /plain.tar on S2, and S1 as a new machine. The folder of volumes is empty,
 * because their files are read through /proc; test/cluster has those. */
static void lose_the_server(void)
{
    scene_enter("one");
    EXPECT(files_make_dir(machine_path(S1, HOST_VOLUMES), 0700));
    (void)command_must(S1, "backup --volumes /all.tar");
    (void)command_must(S1, "backup /plain.tar");
    machine_copy(machine_path(S1, "/all.tar"), machine_path(S2, "/all.tar"));
    machine_copy(machine_path(S1, "/plain.tar"), machine_path(S2, "/plain.tar"));
    machine_replace(S1);
}

void volumes_return_only_to_their_node(void)
{
    lose_the_server();
    (void)command_refuses(S2, "restore /all.tar --name s2", "belong to the node s1, not s2");
    (void)command_refuses(S2, "restore /all.tar --only volumes --name s2", "belong to the node s1");
    (void)command_refuses(S2, "restore /plain.tar --only volumes", "has no volumes");
    (void)command_must(S2, "restore /all.tar --only volumes --dry-run");
    EXPECT(!files_exists(machine_path(S2, HOST_VOLUMES)));
    (void)command_must(S2, "restore /all.tar --only cluster");
    EXPECT(scene_has_users_data(S2));
    (void)command_refuses(S2, "restore /all.tar --only volumes", "belong to the node s1, not s2");
    machine_copy(machine_path(S2, "/all.tar"), machine_path(S1, "/all.tar"));
    EXPECT(strstr(command_must(S1, "restore /all.tar --only volumes"), "--name s1") != NULL);
    EXPECT(!files_exists(machine_path(S1, HOST_MACHINE)));
}

void a_restore_takes_the_settings_that_it_is_given(void)
{
    lose_the_server();
    machine_write(S2, "/new.yaml", "tlsSANs: [new.example.org]\n");
    (void)command_refuses(S2, "restore /plain.tar --virtual-address 192.0.2.12", "192.0.2.12");
    EXPECT(!files_exists(machine_path(S2, HOST_MACHINE)));
    (void)command_must(S2, "restore /plain.tar --config /new.yaml");
    EXPECT(scene_has_users_data(S2) &&
           strstr(machine_read(S2, HOST_CLUSTER), "new.example.org") != NULL);
}

void a_truncated_backup_restores_nothing(void)
{
    struct kvs_view whole;

    lose_the_server();
    whole = files_read(machine_path(S2, "/plain.tar"));
    for (size_t len = 0; len < whole.len - 1024; len += len < 2048 ? 300 : whole.len / 12) {
        EXPECT(files_write(machine_path(S2, "/cut.tar"), view_make(whole.data, len), 0600));
        (void)command_refuses(S2, "restore /cut.tar", "/cut.tar");
        EXPECT(!files_exists(machine_path(S2, HOST_MACHINE)));
    }
}
