/* kube-controller-manager --controllers: which run, as Kubernetes understands the list. */
#include "test_base.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/control/controllers/selection.h"

static bool runs(const struct selection *s, const char *name)
{
    for (size_t i = 0; s->controllers[i] != NULL; i++) {
        if (strcmp(s->controllers[i]->name, name) == 0) {
            return true;
        }
    }
    return false;
}

TEST(choices)
{
    static const struct {
        const char *list;
        bool deployment;
        bool pod_gc;
        bool signer;
        bool cleaner;
    } cases[] = {
        {"*", true, true, false, false},
        {"*,bootstrapsigner,tokencleaner", true, true, true, true},
        {"bootstrap-signer-controller,*", true, true, true, false},
        {"*,token-cleaner-controller,-podgc", true, false, false, true},
        {"-deployment,*", false, true, false, false},
        {"deployment,-deployment", true, false, false, false},
        {"deployment-controller,pod-garbage-collector", true, true, false, false},
        {"*,-service,-route,-cloud-node-lifecycle", true, true, false, false},
        {"* , tokencleaner", true, true, false, true},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct selection s;
        struct kvs_error error;

        if (selection_make(&s, cases[i].list, NULL, &error) != 0) {
            fail_msg("%s: %s", cases[i].list, error.msg);
        }
        if (runs(&s, "deployment-controller") != cases[i].deployment ||
            runs(&s, "pod-garbage-collector") != cases[i].pod_gc ||
            runs(&s, "bootstrap-signer") != cases[i].signer ||
            runs(&s, "token-cleaner") != cases[i].cleaner) {
            fail_msg("%s: others run", cases[i].list);
        }
    }
}

TEST(mistakes)
{
    static const struct {
        const char *list;
        const char *message;
    } cases[] = {
        {"*,-deploymnt", "--controllers: unknown controller \"deploymnt\""},
        {"route",
         "--controllers: \"route\" is not supported: it is part of cloud-controller-manager"},
        {"-job", "--controllers: no controllers selected"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct selection s;
        struct kvs_error error;

        assert_int_equal(selection_make(&s, cases[i].list, NULL, &error), KVS_E_INVALID);
        assert_string_equal(error.msg, cases[i].message);
    }
}

/* Each controller that `kube-controller-manager --help` of 1.32.3 lists runs, or a reason is given.
 */
TEST(all_of_kubernetes)
{
    const char *names =
        "bootstrap-signer,certificatesigningrequest-approving,"
        "certificatesigningrequest-cleaner,certificatesigningrequest-signing,"
        "cloud-node-lifecycle,clusterrole-aggregation,cronjob,daemonset,deployment,"
        "disruption,endpoints,endpointslice,endpointslice-mirroring,ephemeral-volume,"
        "garbage-collector,horizontal-pod-autoscaler,job,"
        "kube-apiserver-serving-clustertrustbundle-publisher,"
        "legacy-serviceaccount-token-cleaner,namespace,node-ipam,node-lifecycle,node-route,"
        "persistentvolume-attach-detach,persistentvolume-binder,persistentvolume-expander,"
        "persistentvolume-protection,persistentvolumeclaim-protection,pod-garbage-collector,"
        "replicaset,replicationcontroller,resourceclaim,resourcequota,"
        "root-ca-certificate-publisher,selinux-warning,service-cidr,service-lb,"
        "serviceaccount,serviceaccount-token,statefulset,storage-version-migrator,"
        "storageversion-garbage-collector,taint-eviction,token-cleaner,ttl-after-finished,"
        "ttl,validatingadmissionpolicy-status,volumeattributesclass-protection";
    struct kvs_view name;
    size_t n_running = 0;

    while (view_next_item(&names, &name)) {
        struct selection s;
        struct kvs_error error;
        char list[96];

        (void)snprintf(list, sizeof list, "%.*s-controller", (int)name.len,
                       (const char *)name.data);
        if (selection_make(&s, list, NULL, &error) == 0) {
            n_running++;
        } else {
            assert_non_null(strstr(error.msg, "is not supported: "));
        }
    }
    assert_int_equal(n_running, 44);
}

TEST(accounts)
{
    assert_string_equal(selection_account("bootstrap-signer"), "bootstrap-signer");
    assert_string_equal(selection_account("token-cleaner"), "token-cleaner");
    assert_null(selection_account("tokens-controller"));
}
