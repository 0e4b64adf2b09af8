/* A command that cannot work says why, and leaves the cluster as it was. */
#include "cluster/script/files.h"
#include "world.h"

#define MEMBERS (BIT(S1) | BIT(S2) | BIT(W1))

static void refuses(enum machine_id m, const char *line, const char *cause)
{
    const char *before = textf("%d%s", world.last_pid, machine_read(m, HOST_CLUSTER));

    (void)command_refuses(m, line, cause);
    EXPECT(text_is(before, textf("%d%s", world.last_pid, machine_read(m, HOST_CLUSTER))));
}

/* S3 stays a new machine. */
static void enter(void)
{
    scene_enter("two");
    (void)command_must(W1, scene_join_command(S1, false));
    command_settle();
}

void wrong_commands_change_nothing(void)
{
    static const struct {
        enum machine_id machine;
        const char *line;
        const char *cause;
    } commands[] = {
        {S1, "token create --allow-node A_b", "is not the name of a node"},
        {S1, "token create --allow-node w9", "a new node needs no --allow-node"},
        {S1, "token delete abcdef", "cannot delete the token abcdef"},
        {S1, "token delete a.b", "token"},
        {S1, "init --name other", "this machine is the node s1, not other"},
        {S1, "init --data-dir /data", "the data of this member is in /var/lib/keelson"},
        {S1, "init --mtu 100", "mtu"},
        {S1, "init --mtu 70000", "mtu"},
        {S1, "init --mtu 1400b", "mtu"},
        {S1, "init --pod-network none --mtu 1400", "mtu has no effect"},
        {S1, "init --virtual-address fd00::9", "only IPv4 ranges"},
        {S1, "upgrade --cluster /opt/next.deb", "needs the archive"},
        {S1, "upgrade --cluster", "needs the archive"},
        {S1, "backup ftp://store.test/a", "must start with s3://BUCKET"},
        {S1, "backup s3://", "must start with s3://BUCKET"},
        {S1, "backup s3://bucket/a", "--s3-endpoint"},
        {S1, "backup s3://bucket/a --s3-endpoint http://store.test", "no valid credentials"},
        {S1, "backup --drill /absent.tar", "/absent.tar"},
        {W1, "init", "this machine is a worker"},
        {W1, "upgrade --cluster /opt/next.tar", "control plane"},
        {W1, "join 192.0.2.11 --control-plane", "worker"},
        {W1, "join 192.0.2.11 --extra-config apiserver.v=2", "apiserver"},
        {S3, "join 192.0.2.11", "--token is required"},
    };

    enter();
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        refuses(commands[i].machine, commands[i].line, commands[i].cause);
    }
    refuses(S3, textf("%s --control-plane", scene_join_command(S1, false)), "is for workers");
    scene_expect_whole(MEMBERS);
}

void a_machine_stays_with_its_cluster(void)
{
    enter();
    (void)command_must(S3, "init --disable ingress");
    refuses(W1, scene_join_command(S3, false), "belongs to another cluster");
    (void)command_must(S3, "reset");
    scene_expect_whole(MEMBERS);
}

static yyjson_mut_val *node_of_worker(void)
{
    return object_find(api_model_serving(S1), "nodes//w1");
}

void an_upgrade_of_the_cluster_checks_each_machine_first(void)
{
    static const char line[] = "upgrade --cluster /opt/next.tar";
    yyjson_mut_val *status;

    enter();
    machine_add_release(S1, "next", "");
    status = json_copy(json_find(node_of_worker(), "status"));
    json_set(json_find(node_of_worker(), "status"), "nodeInfo",
             jsonf("{\"architecture\":\"riscv64\"}"));
    refuses(S1, line, "w1 needs the archive for riscv64");
    json_set(node_of_worker(), "status", status);
    json_extend(json_find(node_of_worker(), "status.conditions"),
                jsonf("[{\"type\":\"DiskPressure\",\"status\":\"True\"}]"));
    refuses(S1, line, "the disk of w1 is too full");
    json_set(node_of_worker(), "status", status);
    (void)object_put(api_model_serving(S1), "nodes//foreign",
                     jsonf("{\"metadata\":{\"name\":\"foreign\"}}"));
    EXPECT(strstr(command_must(S1, line), "foreign is no machine of Keelson's") != NULL);
    EXPECT(text_is(machine_read(W1, HOST_CURRENT "/bin/kubelet"), "next"));
    EXPECT(strstr(command_must(S1, line), "Upgraded") == NULL);
}

void an_incomplete_release_is_refused(void)
{
    static const char *const files[] = {"share/keelson/images.tar", "bin/kubelet",
                                        "libexec/keelson/runc"};

    scene_enter("one");
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        machine_add_release(S1, "next", "");
        EXPECT(files_remove(machine_path(S1, textf("/opt/next/%s", files[i]))));
        refuses(S1, "upgrade /opt/next", strrchr(files[i], '/') + 1);
    }
    refuses(S1, "upgrade /etc", "is not an unpacked archive of Keelson");
    refuses(S1, "upgrade /opt/next.deb", "install a package with apt");
    EXPECT(text_is(machine_read(S1, HOST_CURRENT "/bin/kubelet"), "keelson"));
}

void a_full_pod_range_admits_no_machine(void)
{
    scene_enter("empty");
    (void)command_must(S1, "init --disable ingress --pod-cidr 10.244.0.0/24");
    json_set_str(json_object(object_find(api_model_serving(S1), "nodes//s1"), "spec"), "podCIDR",
                 "10.244.0.0/24");
    refuses(W1, scene_join_command(S1, false), "is full: it serves 1 node.");
    scene_expect_whole(BIT(S1));
}
