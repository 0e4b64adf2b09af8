/* What volumes and drivers come to: names, requests, and the objects that show a node's drivers. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "json_doc.h"
#include "kube/node/kubelet/csi/members.h"
#include "kube/node/kubelet/csi/volume.h"
#include "kube/object/volume/csi.h"
#include "kube_expect.h"

/* Sums by another program. */
TEST(names)
{
    char hash[CSI_HASH_BYTES];
    char id[CSI_ID_BYTES];
    BUF(unique);

    csi_hash(view_str("vol-1"), hash);
    assert_string_equal(hash, "d2e8363faaac7ae76def3b14091d8eb5755f6b92e9531627aeec833a8731cc49");
    csi_attachment_id(view_str("vol-1"), view_str("d.test"), view_str("node-a"), id);
    assert_string_equal(id, "csi-26c3cb0fee22bbf031907eecc6142d593848888e039b1ead062456a3447d9fa7");
    csi_inline_handle(view_str("uid-1"), view_str("data"), id);
    assert_string_equal(id, "csi-d6e418cffb6079f9b02d83af7dffbf3511ed5a26b3f106f1f3ca764ed6505c9c");
    csi_write_unique(view_str("d.test"), view_str("vol-1"), &unique);
    assert_text(&unique, "kubernetes.io/csi/d.test^vol-1");
}

/* --- volumes ---------------------------------------------------------------------------------- */

#define POD                                                                                        \
    "{'metadata':{'name':'p','namespace':'n','uid':'uid-1'},'spec':{'serviceAccountName':'sa'}}"
#define CLAIMED         "{'name':'data','persistentVolumeClaim':{'claimName':'c'}}"
#define READ_ONLY       "{'name':'data','persistentVolumeClaim':{'claimName':'c','readOnly':true}}"
#define INLINE          "{'name':'data','csi':{'driver':'d','volumeAttributes':{'a':'b'}}}"
#define BOUND_TO(modes) BOUND_AS(modes, "'fsType':'ext4','volumeAttributes':{'a':'b'}")
#define BOUND_AS(modes, more)                                                                      \
    "{'metadata':{'name':'pv'},'spec':{'accessModes':[" modes "],'mountOptions':['noatime'],"      \
    "'csi':{'driver':'d','volumeHandle':'h'," more "}}}"

static void write_pairs(struct buf *to, const struct csi_pairs *pairs)
{
    for (size_t i = 0; i < pairs->n; i++) {
        buf_append_str(to, i > 0 ? "," : " ");
        buf_append_view(to, pbc_view(pairs->items[i]->key));
        buf_append_str(to, "=");
        buf_append_view(to, pbc_view(pairs->items[i]->value));
    }
}

/* "MODE FS OPTION GROUP gives-group readonly context", or why it is refused. */
static void describe(const char *driver_text,
                     const char *volume_text,
                     const char *bound_text,
                     unsigned can,
                     struct buf *to)
{
    DOC(object) = driver_text != NULL ? doc_of(driver_text) : NULL;
    DOC(pod) = doc_of(POD);
    DOC(volume) = doc_of(volume_text);
    DOC(bound) = bound_text != NULL ? doc_of(bound_text) : NULL;
    Csi__VolumeCapability *capability;
    struct csi_driver driver;
    struct csi_source source;
    struct csi_pairs context;
    ARENA(arena);

    csi_driver_read(yyjson_mut_doc_get_root(object), &driver);
    assert_true(csi_source_read(yyjson_mut_doc_get_root(pod), yyjson_mut_doc_get_root(volume),
                                yyjson_mut_doc_get_root(bound), &arena, &source));
    if (csi_driver_takes(&driver, &source, to)) {
        static const Csi__MountVolume no_files = {.fs_type = "device"};
        const Csi__MountVolume *mount;

        csi_read_capability(&source, can, 2000, &arena, &capability);
        csi_read_context(&source, &driver, yyjson_mut_doc_get_root(pod), view_make(NULL, 0), &arena,
                         &context);
        mount = capability->block != NULL ? &no_files : capability->mount;
        buf_printf(to, "%d %s %s %s%s%s%s", (int)capability->access_mode->mode,
                   mount->fs_type != NULL ? mount->fs_type : "-",
                   mount->n_mount_flags > 0 ? mount->mount_flags[0] : "-",
                   mount->volume_mount_group != NULL ? mount->volume_mount_group : "-",
                   csi_gives_group(&driver, &source) ? " group" : "",
                   source.readonly ? " readonly" : "", driver.attaches ? " attached" : "");
        write_pairs(to, &context);
    }
}

TEST(volumes)
{
    enum { MORE = 1 << CSI_CAN_WRITE_TWICE, GROUP = 1 << CSI_CAN_SET_GROUP };
    static const struct {
        const char *driver; /* NULL: there is no object */
        const char *volume;
        const char *bound; /* NULL: it lives with its pod */
        unsigned can;
        const char *result;
    } cases[] = {
        {NULL, CLAIMED, BOUND_TO("'ReadWriteOnce'"), 0, "1 ext4 noatime - group attached a=b"},
        {NULL, CLAIMED, BOUND_TO("'ReadWriteOnce'"), MORE, "7 ext4 noatime - group attached a=b"},
        {NULL, CLAIMED, BOUND_TO("'ReadWriteOncePod'"), 0, "1 ext4 noatime - attached a=b"},
        {NULL, CLAIMED, BOUND_TO("'ReadWriteOncePod'"), MORE, "6 ext4 noatime - attached a=b"},
        {NULL, CLAIMED, BOUND_TO("'ReadOnlyMany'"), 0, "3 ext4 noatime - attached a=b"},
        {NULL, CLAIMED, BOUND_TO("'ReadWriteMany'"), GROUP, "5 ext4 noatime 2000 attached a=b"},
        {NULL, READ_ONLY, BOUND_TO("'ReadWriteOnce'"), 0, "1 ext4 noatime - readonly attached a=b"},
        /* Without a known file system the group gets nothing. */
        {NULL, CLAIMED, BOUND_AS("'ReadWriteOnce'", "'readOnly':false"), 0,
         "1 - noatime - attached"},
        {"{'spec':{'fsGroupPolicy':'File','attachRequired':false}}", CLAIMED,
         BOUND_TO("'ReadWriteMany'"), 0, "5 ext4 noatime - group a=b"},
        {"{'spec':{'fsGroupPolicy':'File'}}", CLAIMED,
         "{'metadata':{'name':'pv'},'spec':{'accessModes':['ReadWriteMany'],'volumeMode':'Block',"
         "'mountOptions':['noatime'],'csi':{'driver':'d','volumeHandle':'h','fsType':'ext4'}}}",
         GROUP, "5 device - - attached"},
        {"{'spec':{'fsGroupPolicy':'None','attachRequired':true}}", CLAIMED,
         BOUND_TO("'ReadWriteOnce'"), 0, "1 ext4 noatime - attached a=b"},
        {"{'spec':{'volumeLifecycleModes':['Persistent','Ephemeral'],'podInfoOnMount':true,"
         "'attachRequired':false}}",
         INLINE, NULL, 0,
         "1 - - - a=b,csi.storage.k8s.io/pod.name=p,csi.storage.k8s.io/pod.namespace=n,"
         "csi.storage.k8s.io/pod.uid=uid-1,csi.storage.k8s.io/serviceAccount.name=sa,"
         "csi.storage.k8s.io/ephemeral=true"},
        /* What a volume says of its pod is not believed. */
        {"{'spec':{'podInfoOnMount':true,'attachRequired':false}}", CLAIMED,
         BOUND_AS("'ReadWriteOnce'", "'volumeAttributes':{'csi.storage.k8s.io/pod.uid':'x'}"), 0,
         "1 - noatime - csi.storage.k8s.io/pod.uid=uid-1,csi.storage.k8s.io/pod.name=p,"
         "csi.storage.k8s.io/pod.namespace=n,csi.storage.k8s.io/serviceAccount.name=sa,"
         "csi.storage.k8s.io/ephemeral=false"},
        {NULL, INLINE, NULL, 0,
         "volume mode \"Ephemeral\" not supported by driver d (no CSIDriver object)"},
        {"{'spec':{'volumeLifecycleModes':['Persistent']}}", INLINE, NULL, 0,
         "volume mode \"Ephemeral\" not supported by driver d (only supports [\"Persistent\"])"},
        {"{'spec':{'volumeLifecycleModes':['Ephemeral']}}", CLAIMED, BOUND_TO("'ReadWriteOnce'"), 0,
         "volume mode \"Persistent\" not supported by driver d (only supports [\"Ephemeral\"])"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        BUF(text);

        describe(cases[i].driver, cases[i].volume, cases[i].bound, cases[i].can, &text);
        assert_text(&text, cases[i].result);
    }
}

/* Drivers refuse a request that says neither, so an empty one is said, too. */
TEST(access_types)
{
    Csi__Empty block = {0};
    Csi__MountVolume mount = {0};
    Csi__AccessMode access = {.mode = CSI__ACCESS_MODE__MODE__SINGLE_NODE_WRITER};
    static const uint8_t as_device[] = {5 << 3 | 2, 6, 1 << 3 | 2, 0, 3 << 3 | 2, 2, 1 << 3, 1};
    static const uint8_t as_files[] = {5 << 3 | 2, 6, 2 << 3 | 2, 0, 3 << 3 | 2, 2, 1 << 3, 1};
    Csi__VolumeCapability capability = {.block = &block, .access_mode = &access};
    Csi__NodePublishVolumeRequest request = {.volume_capability = &capability};
    BUF(text);

    pbc_pack(&text, pbc_method_types(&csi_methods[CSI_PUBLISH])->input, &request);
    assert_true(view_equal(buf_view(&text), view_make(as_device, sizeof as_device)));
    buf_clear(&text);
    capability = (Csi__VolumeCapability){.mount = &mount, .access_mode = &access};
    pbc_pack(&text, pbc_method_types(&csi_methods[CSI_PUBLISH])->input, &request);
    assert_true(view_equal(buf_view(&text), view_make(as_files, sizeof as_files)));
}

TEST(secrets)
{
    DOC(good) = doc_of("{'data':{'a':'eHkA','b':''}}");
    DOC(bad) = doc_of("{'data':{'a':'!'}}");
    struct csi_pairs pairs;
    ARENA(arena);

    assert_int_equal(csi_read_secret(yyjson_mut_doc_get_root(good), &arena, &pairs), 0);
    assert_int_equal(pairs.n, 2);
    assert_true(view_equal(pbc_view(pairs.items[0]->value), view_make("xy\0", 3)));
    assert_int_equal(pairs.items[1]->value.len, 0);
    assert_int_equal(csi_read_secret(yyjson_mut_doc_get_root(bad), &arena, &pairs),
                     KVS_E_MALFORMED);
}

/* --- drivers ---------------------------------------------------------------------------------- */

static struct csi_segment places[] = {{VIEW_LITERAL("zone"), VIEW_LITERAL("a")},
                                      {VIEW_LITERAL("rack"), VIEW_LITERAL("7")}};
static const struct csi_member known = {
    .name = "d", .info = {.id = "me", .volumes_max = 9, .topology = places, .n_topology = 2}};
static const struct csi_member gone = {.name = "d", .gone = true};

#define ENTRY "{'name':'d','nodeID':'me','topologyKeys':['rack','zone'],'allocatable':{'count':9}}"
#define OTHER "{'name':'e','nodeID':'x','topologyKeys':null}"

TEST(members)
{
    static const struct {
        const struct csi_member *member;
        const char *before;
        const char *after; /* NULL: nothing changes */
    } lists[] = {
        {&known, "{'spec':{'drivers':[]}}", "{'spec':{'drivers':[" ENTRY "]}}"},
        {&known, "{'spec':{'drivers':[{'name':'d','nodeID':'old'}," OTHER "]}}",
         "{'spec':{'drivers':[" ENTRY "," OTHER "]}}"},
        {&known, "{'spec':{'drivers':[" OTHER "," ENTRY "]}}", NULL},
        {&gone, "{'spec':{'drivers':[" OTHER "," ENTRY "]}}", "{'spec':{'drivers':[" OTHER "]}}"},
        {&gone, "{'spec':{'drivers':[" OTHER "]}}", NULL},
    };
    static const struct {
        const struct csi_member *member;
        const char *node;
        const char *patch; /* "": nothing changes */
    } patches[] = {
        {&known, "{'metadata':{}}",
         "{'metadata':{'annotations':{'csi.volume.kubernetes.io/nodeid':'{\\'d\\':\\'me\\'}'},"
         "'labels':{'rack':'7','zone':'a'}}}"}, /* by name since the list was made */
        {&known,
         "{'metadata':{'labels':{'zone':'a','rack':'7'},'annotations':{"
         "'csi.volume.kubernetes.io/nodeid':'{\\'d\\':\\'me\\'}'}}}",
         ""},
        {&gone,
         "{'metadata':{'annotations':{'csi.volume.kubernetes.io/nodeid':"
         "'{\\'d\\':\\'me\\',\\'e\\':\\'x\\'}'}}}",
         "{'metadata':{'annotations':{'csi.volume.kubernetes.io/nodeid':'{\\'e\\':\\'x\\'}'}}}"},
        {&gone,
         "{'metadata':{'annotations':{'csi.volume.kubernetes.io/nodeid':'{\\'d\\':\\'me\\'}'}}}",
         "{'metadata':{'annotations':{'csi.volume.kubernetes.io/nodeid':null}}}"},
    };

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        struct kube_edit e = {.doc = doc_of(lists[i].before)};
        bool changed = csi_members_list(&e, yyjson_mut_doc_get_root(e.doc), lists[i].member, 1);

        assert_false(e.failed);
        assert_int_equal(changed, lists[i].after != NULL);
        assert_json(yyjson_mut_doc_get_root(e.doc), changed ? lists[i].after : lists[i].before);
        yyjson_mut_doc_free(e.doc);
    }
    for (size_t i = 0; i < ARRAY_LEN(patches); i++) {
        struct kube_edit e = {.doc = doc_of(patches[i].node)};
        struct buf want = text_of(patches[i].patch);
        BUF(patch);

        csi_members_patch(&e, yyjson_mut_doc_get_root(e.doc), patches[i].member, 1, &patch);
        assert_false(e.failed);
        assert_text(&patch, (const char *)want.data);
        buf_fini(&want);
        yyjson_mut_doc_free(e.doc);
    }
}

TEST(refusals)
{
    static const struct {
        const char *versions[2];
        size_t n;
        const char *why; /* "": fine */
    } cases[] = {
        {{"1.0.0"}, 1, ""},
        {{"0.3.0", "v1.2"}, 2, ""},
        {{"0.3.0", "2.0.0"},
         2,
         "None of the versions specified [\"0.3.0\" \"2.0.0\"] are supported"},
        {{"10.0"}, 1, "None of the versions specified [\"10.0\"] are supported"},
        {{NULL}, 0, "Plugin returned an empty list for supported versions"},
    };
    DOC(node) = doc_of("{'metadata':{'labels':{'zone':'b'}}}");
    BUF(why);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(csi_versions_fit(cases[i].versions, cases[i].n, &why),
                         cases[i].why[0] == '\0');
        assert_text(&why, cases[i].why);
    }
    assert_false(csi_member_fits(yyjson_mut_doc_get_root(node), &known.info, &why));
    assert_text(&why, "detected topology value collision: driver reported \"zone\":\"a\" but "
                      "existing label is \"zone\":\"b\"");
}
