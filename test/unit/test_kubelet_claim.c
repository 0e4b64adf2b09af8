/* What a pod's claim comes to on its node. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "json_doc.h"
#include "kube/node/kubelet/pod/claim.h"
#include "kube_expect.h"

#define POD_OBJECT   "{'metadata':{'name':'p','uid':'pod-1'}}"
#define CLAIM        "'persistentVolumeClaim':{'claimName':'data'}"
#define OWNER        "'ownerReferences':[{'uid':'pod-1','controller':true}]"
#define OWNED        "'metadata':{'uid':'c-1'," OWNER "}"
#define BOUND        "'spec':{'volumeName':'pv-1'},'status':{'phase':'Bound'}"
#define OF_CLAIM     "'claimRef':{'uid':'c-1'},"
#define VOLUME(spec) "{'metadata':{'name':'pv-1'},'spec':{" spec "'hostPath':{'path':'/srv/a'}}}"
#define ONLY_ON(key, value)                                                                        \
    "'nodeAffinity':{'required':{'nodeSelectorTerms':[{'matchExpressions':[{'key':'" key           \
    "','operator':'In','values':['" value "']}]}]}},"

TEST(claims)
{
    static const struct {
        const char *volume; /* of the pod */
        const char *claim;  /* NULL: none */
        const char *bound;  /* likewise */
        const char *result; /* where it is, or why it cannot be used */
    } cases[] = {
        {CLAIM, "{'metadata':{'uid':'c-1'}," BOUND "}", VOLUME(OF_CLAIM), "data /srv/a hostPath"},
        {CLAIM, "{'metadata':{'uid':'c-1'}," BOUND "}",
         "{'metadata':{'name':'pv-1'},'spec':{" OF_CLAIM "'local':{'path':'/mnt/b'}}}",
         "data /mnt/b local"},
        {CLAIM, NULL, NULL, "failed to fetch PVC from API server: persistentvolumeclaim not found"},
        {CLAIM, "{'metadata':{'uid':'c-1'},'spec':{},'status':{'phase':'Pending'}}", NULL,
         "PVC is not bound"},
        {CLAIM, "{'metadata':{'uid':'c-1'},'spec':{'volumeName':'pv-1'},'status':{'phase':'Lost'}}",
         NULL, "PVC is not bound"},
        {CLAIM, "{'metadata':{'uid':'c-1'},'spec':{},'status':{'phase':'Bound'}}", NULL,
         "PVC has empty pvc.Spec.VolumeName"},
        {CLAIM, "{'metadata':{'uid':'c-1','deletionTimestamp':'2023-11-14T22:13:20Z'}," BOUND "}",
         VOLUME(OF_CLAIM), "PVC is being deleted"},
        {CLAIM,
         "{'metadata':{'uid':'c-1','deletionTimestamp':'2023-11-14T22:13:20Z',"
         "'finalizers':['kubernetes.io/pvc-protection']}," BOUND "}",
         VOLUME(OF_CLAIM), "data /srv/a hostPath"},
        {CLAIM, "{'metadata':{'uid':'c-1'}," BOUND "}", NULL,
         "failed to fetch PV pv-1 from API server: persistentvolume not found"},
        {CLAIM, "{'metadata':{'uid':'c-1'}," BOUND "}", VOLUME(""),
         "found PV object pv-1 but it has a nil pv.Spec.ClaimRef indicating it is not yet bound to "
         "the claim"},
        {CLAIM, "{'metadata':{'uid':'c-2'}," BOUND "}", VOLUME(OF_CLAIM),
         "found PV object pv-1 but it is bound to another claim"},
        {CLAIM, "{'metadata':{'uid':'c-1'}," BOUND "}", VOLUME(OF_CLAIM ONLY_ON("zone", "a")),
         "data /srv/a hostPath"},
        {CLAIM, "{'metadata':{'uid':'c-1'}," BOUND "}", VOLUME(OF_CLAIM ONLY_ON("zone", "b")),
         "MountVolume.NodeAffinity check failed for volume \"pv-1\" : no matching "
         "NodeSelectorTerms"},
        {CLAIM, "{'metadata':{'uid':'c-1'}," BOUND "}", VOLUME(OF_CLAIM "'volumeMode':'Block',"),
         "volume pv-1 has volumeMode Block, which only csi, fc, iscsi and local volumes can have"},
        {CLAIM, "{'metadata':{'uid':'c-1'}," BOUND "}",
         "{'metadata':{'name':'pv-1'},'spec':{" OF_CLAIM
         "'volumeMode':'Block','local':{'path':'/dev/b'}}}",
         "data /dev/b local device"},
        {CLAIM, "{'metadata':{'uid':'c-1'}," BOUND "}",
         "{'metadata':{'name':'pv-1'},'spec':{" OF_CLAIM "'rbd':{}}}",
         "volume pv-1 has a type that this kubelet does not support"},
        /* Claims that were made for a volume of the pod. */
        {"'ephemeral':{'volumeClaimTemplate':{}}", "{" OWNED "," BOUND "}", VOLUME(OF_CLAIM),
         "p-v /srv/a hostPath"},
        {"'ephemeral':{'volumeClaimTemplate':{}}", "{'metadata':{'uid':'c-1'}," BOUND "}",
         VOLUME(OF_CLAIM), "PVC was not created for the pod (the pod is not its owner)"},
        {"'emptyDir':{}", NULL, NULL, "no claim"},
    };
    DOC(pod) = doc_of(POD_OBJECT);
    DOC(node) = doc_of("{'metadata':{'name':'n','labels':{'zone':'a'}}}");

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(claim) = cases[i].claim != NULL ? doc_of(cases[i].claim) : NULL;
        DOC(bound) = cases[i].bound != NULL ? doc_of(cases[i].bound) : NULL;
        struct kubelet_claimed found = {.path = {0}};
        struct kvs_view name;
        struct kvs_view volume_name;
        DOC(volume) = NULL;
        ARENA(arena);
        BUF(text);
        char json[200];
        int err;

        (void)snprintf(json, sizeof json, "{'name':'v',%s}", cases[i].volume);
        volume = doc_of(json);
        name = kubelet_claim_name(yyjson_mut_doc_get_root(pod), yyjson_mut_doc_get_root(volume),
                                  &arena);
        err = name.len == 0
                  ? KVS_E_NOT_FOUND
                  : kubelet_claim_volume(yyjson_mut_doc_get_root(pod),
                                         yyjson_mut_doc_get_root(volume),
                                         yyjson_mut_doc_get_root(claim), &volume_name, &text);
        if (err == 0) {
            assert_true(view_equal_str(volume_name, "pv-1"));
            err = kubelet_claim_path(yyjson_mut_doc_get_root(claim), yyjson_mut_doc_get_root(bound),
                                     yyjson_mut_doc_get_root(node), &arena, &found, &text);
        }
        if (err == 0) {
            buf_append_view(&text, name);
            buf_printf(&text, " %s %s%s", (const char *)found.path.data,
                       found.host_path != NULL ? "hostPath" : "local",
                       found.is_block ? " device" : "");
        } else if (err == KVS_E_NOT_FOUND) {
            buf_append_str(&text, "no claim");
        } else {
            assert_int_equal(err, KVS_E_UNAVAILABLE);
        }
        assert_text(&text, cases[i].result);
    }
}

/* Devices are no file systems, and the other way round. */
TEST(uses)
{
    static const struct {
        const char *containers;
        const char *of_device; /* what is said of one; "": nothing */
        const char *of_files;
    } cases[] = {
        {"'containers':[{'volumeDevices':[{'name':'v'}]}]", "",
         "volume v has volumeMode Filesystem, but is specified in volumeDevices"},
        {"'initContainers':[{}],'containers':[{},{'volumeMounts':[{'name':'w'},{'name':'v'}]}]",
         "volume v has volumeMode Block, but is specified in volumeMounts", ""},
        {"'initContainers':[{'volumeMounts':[{'name':'v'}]}]",
         "volume v has volumeMode Block, but is specified in volumeMounts", ""},
        {"'containers':[{'volumeMounts':[{'name':'w'}]}]", "", ""},
    };
    DOC(volume) = doc_of("{'name':'v'}");

    for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
        const struct kubelet_claimed found = {.is_block = i % 2 == 0};
        const char *expected = found.is_block ? cases[i / 2].of_device : cases[i / 2].of_files;
        DOC(pod) = NULL;
        BUF(why);
        char json[200];

        (void)snprintf(json, sizeof json, "{'spec':{%s}}", cases[i / 2].containers);
        pod = doc_of(json);
        assert_int_equal(kubelet_claim_use(yyjson_mut_doc_get_root(pod),
                                           yyjson_mut_doc_get_root(volume), &found, &why),
                         expected[0] != '\0' ? KVS_E_UNAVAILABLE : 0);
        assert_text(&why, expected);
    }
}
