/* Which mounts a migration removes before the pods that may serve them stop, and how it stops pods.
 */
#include "cluster/migrate/pod_stop.h"
#include "cluster/migrate/served_mounts.h"
#include "test_base.h"

#define ROOT    "/mnt/a\\040b/kubelet"
#define VOLUMES "/volumes/kubernetes.io~"

TEST(served_mounts_come_in_reverse_order_with_their_stages_and_parts)
{
    static const char mountinfo[] =
        "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
        "2 1 8:2 / /mnt/a\\040b rw shared:1 - ext4 /dev/sda2 rw\n"
        "3 2 8:16 / " ROOT
        "/plugins/kubernetes.io/csi/d/1/globalmount rw - ext4 /dev/longhorn/a rw\n"
        "4 2 8:16 / " ROOT "/pods/u1" VOLUMES "csi/a/mount rw - ext4 /dev/longhorn/a rw\n"
        "5 2 8:16 /x " ROOT "/pods/u1/volume-subpaths/a/c/0 rw - ext4 /dev/longhorn/a rw\n"
        "6 2 0:50 / " ROOT "/pods/u2" VOLUMES "nfs/b rw - nfs4 10.43.0.9:/ rw\n"
        "7 2 0:51 / " ROOT "/pods/u2" VOLUMES "empty-dir/c rw - tmpfs tmpfs rw\n"
        "8 2 8:32 / " ROOT "/pods/u3" VOLUMES "local-volume/d rw - xfs /dev/sdc rw\n"
        "9 2 8:2 /e " ROOT "/pods/u3" VOLUMES "csi/of-this-disk/mount rw - ext4 /dev/sda2 rw\n"
        "10 1 8:16 / /mnt/by-hand rw - ext4 /dev/longhorn/a rw\n";
    const char *found = "";

    for (const struct served_mount *m = served_mounts_find(mountinfo, "/mnt/a b/kubelet");
         m != NULL; m = m->next) {
        found = textf("%s%s of %s%s; ", found, basename(m->point), m->pod_uid,
                      m->is_remote ? ", remote" : "");
    }
    assert_string_equal(found, "b of u2, remote; 0 of u1; mount of u1; globalmount of ; ");
}

TEST(the_plan_of_a_pod_has_its_sidecars_and_the_address_of_its_hook)
{
    yyjson_mut_val *list = json_from_yaml(
        view_str("items: [{metadata: {namespace: ns, name: p}, status: {podIP: 10.42.0.5}, spec: {"
                 "terminationGracePeriodSeconds: 90, initContainers: [{name: once}, "
                 "{name: side, restartPolicy: Always}], containers: [{name: c, "
                 "ports: [{name: web, containerPort: 8080}], "
                 "lifecycle: {preStop: {httpGet: {port: web}}}}]}}]"),
        NULL);

    assert_string_equal(json_text(pod_stop_plan(json_find(list, "items"))),
                        "{\"ns/p\":{\"grace\":90,\"hooks\":{\"c\":{\"httpGet\":{\"port\":8080,"
                        "\"host\":\"10.42.0.5\"}}},\"sidecars\":[\"side\"]}}");
}
