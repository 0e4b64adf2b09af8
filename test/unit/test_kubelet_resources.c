/* What requests and limits are in cgroups. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "json_doc.h"
#include "kube/node/kubelet/resources/cgroup.h"
#include "kube_expect.h"

#define MI (INT64_C(1) << 20)
#define GI (INT64_C(1) << 30)

static const struct kubelet_machine machine = {
    .memory_bytes = 8 * GI,
    .page_sizes = {2 * MI, GI},
    .n_page_sizes = 2,
};

/* A container with these resources, as in "{'requests':{...}}". */
#define C(resources) "{'resources':" resources "}"
#define POD(list)    "{'spec':{'containers':[" list "]}}"

/* --- classes ---------------------------------------------------------------------------------- */

TEST(classes)
{
    static const struct {
        const char *pod;
        enum kubelet_qos class;
    } cases[] = {
        {"{}", KUBELET_BEST_EFFORT},
        {POD(C("{}")), KUBELET_BEST_EFFORT},
        {POD(C("{'requests':{'example.com/gpu':'1'}}")), KUBELET_BEST_EFFORT},
        {POD(C("{'requests':{'cpu':'0'}}")), KUBELET_BEST_EFFORT},
        {POD(C("{'requests':{'cpu':'1'}}")), KUBELET_BURSTABLE},
        {POD(C("{'limits':{'cpu':'1','memory':'1Gi'}}")), KUBELET_GUARANTEED},
        {POD(C(
             "{'limits':{'cpu':'1','memory':'1Gi'},'requests':{'cpu':'1000m','memory':'1024Mi'}}")),
         KUBELET_GUARANTEED},
        {POD(C("{'limits':{'cpu':'1','memory':'1Gi'},'requests':{'cpu':'1','memory':'1Mi'}}")),
         KUBELET_BURSTABLE},
        {POD(C("{'limits':{'cpu':'1','memory':'1Gi'}}") "," C("{}")), KUBELET_BURSTABLE},
        {"{'status':{'qosClass':'Burstable'},'spec':{}}", KUBELET_BURSTABLE},
        {"{'status':{'qosClass':'Guaranteed'},'spec':{}}", KUBELET_GUARANTEED},
        {"{'status':{'qosClass':'BestEffort'},'spec':{}}", KUBELET_BEST_EFFORT},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(doc) = doc_of(cases[i].pod);

        print_message("%s\n", cases[i].pod);
        assert_int_equal(kubelet_qos(yyjson_mut_doc_get_root(doc)), cases[i].class);
    }
}

/* --- paths ------------------------------------------------------------------------------------ */

TEST(paths)
{
    static const struct {
        enum kubelet_cgroup_driver driver;
        const char *root;
        enum kubelet_qos class;
        const char *uid;
        const char *path; /* NULL: refused */
    } cases[] = {
        {KUBELET_CGROUPFS, "/", KUBELET_GUARANTEED, "", "/kubepods"},
        {KUBELET_CGROUPFS, "", KUBELET_GUARANTEED, "a-b", "/kubepods/poda-b"},
        {KUBELET_CGROUPFS, "/", KUBELET_BURSTABLE, "", "/kubepods/burstable"},
        {KUBELET_CGROUPFS, "/", KUBELET_BURSTABLE, "a-b", "/kubepods/burstable/poda-b"},
        {KUBELET_CGROUPFS, "/", KUBELET_BEST_EFFORT, "a-b", "/kubepods/besteffort/poda-b"},
        {KUBELET_CGROUPFS, "/node/1/", KUBELET_BEST_EFFORT, "x",
         "/node/1/kubepods/besteffort/podx"},
        {KUBELET_SYSTEMD, "/", KUBELET_GUARANTEED, "", "/kubepods.slice"},
        {KUBELET_SYSTEMD, "/", KUBELET_GUARANTEED, "a-b", "/kubepods.slice/kubepods-poda_b.slice"},
        {KUBELET_SYSTEMD, "/", KUBELET_BURSTABLE, "", "/kubepods.slice/kubepods-burstable.slice"},
        {KUBELET_SYSTEMD, "/", KUBELET_BURSTABLE, "1234-abcd-5678-efgh",
         "/kubepods.slice/kubepods-burstable.slice/"
         "kubepods-burstable-pod1234_abcd_5678_efgh.slice"},
        {KUBELET_SYSTEMD, "/", KUBELET_BEST_EFFORT, "x",
         "/kubepods.slice/kubepods-besteffort.slice/kubepods-besteffort-podx.slice"},
        {KUBELET_SYSTEMD, "/node-1", KUBELET_GUARANTEED, "x",
         "/node_1.slice/node_1-kubepods.slice/node_1-kubepods-podx.slice"},
        {KUBELET_CGROUPFS, "/a_b", KUBELET_GUARANTEED, "x", "/a_b/kubepods/podx"},
        {KUBELET_SYSTEMD, "/a_b", KUBELET_GUARANTEED, "x", NULL},
        {KUBELET_CGROUPFS, "/", KUBELET_BURSTABLE, "../../x", NULL},
        {KUBELET_CGROUPFS, "/", KUBELET_BURSTABLE, "a_b", NULL},
        {KUBELET_CGROUPFS, "/..", KUBELET_BURSTABLE, "x", NULL},
        {KUBELET_SYSTEMD, "/", KUBELET_BURSTABLE, "a/b", NULL},
    };
    ARENA(arena);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kvs_view path = {0};
        int err = kubelet_cgroup_path(cases[i].driver, view_str(cases[i].root), cases[i].class,
                                      view_str(cases[i].uid), &arena, &path);

        print_message("%s %s\n", cases[i].root, cases[i].uid);
        assert_int_equal(err, cases[i].path == NULL ? KVS_E_INVALID : 0);
        if (err == 0) {
            assert_string_equal(path.data, cases[i].path);
        }
    }
}

/* --- containers ------------------------------------------------------------------------------- */

TEST(containers)
{
    static const struct {
        const char *resources;
        struct kubelet_resources r;
    } cases[] = {
        {"{}", {.cpu_shares = 2, .cpu_period_us = 100000, .oom_score_adj = 1000}},
        {"{'requests':{'cpu':'100m'}}",
         {.cpu_shares = 102, .cpu_period_us = 100000, .oom_score_adj = 999}},
        {"{'requests':{'cpu':'1m'}}",
         {.cpu_shares = 2, .cpu_period_us = 100000, .oom_score_adj = 999}},
        {"{'requests':{'cpu':'1000'}}",
         {.cpu_shares = 262144, .cpu_period_us = 100000, .oom_score_adj = 999}},
        {"{'limits':{'cpu':'500m'}}",
         {.cpu_shares = 512, .cpu_period_us = 100000, .cpu_quota_us = 50000, .oom_score_adj = 999}},
        {"{'limits':{'cpu':'2'},'requests':{'cpu':'1'}}",
         {.cpu_shares = 1024,
          .cpu_period_us = 100000,
          .cpu_quota_us = 200000,
          .oom_score_adj = 999}},
        {"{'limits':{'cpu':'1m'}}",
         {.cpu_shares = 2, .cpu_period_us = 100000, .cpu_quota_us = 1000, .oom_score_adj = 999}},
        {"{'limits':{'memory':'64Mi'}}",
         {.cpu_shares = 2, .cpu_period_us = 100000, .memory_bytes = 64 * MI, .oom_score_adj = 999}},
        {"{'requests':{'memory':'2Gi'}}",
         {.cpu_shares = 2, .cpu_period_us = 100000, .oom_score_adj = 750}},
        {"{'requests':{'memory':'8Gi'}}",
         {.cpu_shares = 2, .cpu_period_us = 100000, .oom_score_adj = 3}},
        {"{'requests':{'memory':'1Pi'}}",
         {.cpu_shares = 2, .cpu_period_us = 100000, .oom_score_adj = 3}},
        {"{'limits':{'cpu':'1','memory':'1Gi'}}",
         {.cpu_shares = 1024,
          .cpu_period_us = 100000,
          .cpu_quota_us = 100000,
          .memory_bytes = GI,
          .oom_score_adj = -997}},
        {"{'limits':{'hugepages-2Mi':'6Mi','hugepages-64Ki':'1Mi','cpu':'1'}}",
         {.cpu_shares = 1024,
          .cpu_period_us = 100000,
          .cpu_quota_us = 100000,
          .page_bytes = {6 * MI, 0},
          .oom_score_adj = 999}},
        {"{'limits':{'hugepages-1Gi':'2Gi','cpu':'bad'},'requests':{'memory':'80Mi'}}",
         {.cpu_shares = 2,
          .cpu_period_us = 100000,
          .page_bytes = {0, 2 * GI},
          .oom_score_adj = 991}},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        BUF(text);
        DOC(doc) = NULL;
        yyjson_mut_val *pod;
        struct kubelet_resources r;

        buf_printf(&text, "{'spec':{'containers':[{'resources':%s}]}}", cases[i].resources);
        buf_append_u8(&text, '\0');
        print_message("%s\n", cases[i].resources);
        doc = doc_of((const char *)text.data);
        pod = yyjson_mut_doc_get_root(doc);
        r = kubelet_container_resources(
            &machine, pod,
            yyjson_mut_arr_get_first(kube_json_get(kube_json_get(pod, "spec"), "containers")));
        assert_int_equal(r.cpu_shares, cases[i].r.cpu_shares);
        assert_int_equal(r.cpu_quota_us, cases[i].r.cpu_quota_us);
        assert_int_equal(r.cpu_period_us, cases[i].r.cpu_period_us);
        assert_int_equal(r.memory_bytes, cases[i].r.memory_bytes);
        assert_int_equal(r.oom_score_adj, cases[i].r.oom_score_adj);
        assert_memory_equal(r.page_bytes, cases[i].r.page_bytes, sizeof r.page_bytes);
    }
}

/* Of the first init container, else of the first container. */
TEST(who_goes_first)
{
    static const struct {
        const char *spec;
        int score;
    } cases[] = {
        {"{'priorityClassName':'system-node-critical','containers':[" C("{}") "]}", -997},
        {"{'priorityClassName':'system-cluster-critical','containers':[" C("{}") "]}", 1000},
        /* a sidecar outlives the container that requests least, unless it has more itself */
        {"{'initContainers':[{'restartPolicy':'Always'}],'containers':[" C(
             "{'requests':{'memory':'4Gi'}}") "," C("{'requests':{'memory':'2Gi'}}") "]}",
         750},
        {"{'initContainers':[{'restartPolicy':'Always','resources':{'requests':{'memory':'6Gi'}}}],"
         "'containers':[" C("{'requests':{'memory':'2Gi'}}") "]}",
         250},
        {"{'initContainers':[{}],'containers':[" C("{'requests':{'memory':'4Gi'}}") "]}", 999},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(doc) = doc_of(cases[i].spec);
        yyjson_mut_val *spec = yyjson_mut_doc_get_root(doc);
        yyjson_mut_val *pod = yyjson_mut_obj(doc);
        yyjson_mut_val *list = kube_json_get(spec, "initContainers");

        print_message("%s\n", cases[i].spec);
        list = list != NULL ? list : kube_json_get(spec, "containers");
        assert_true(yyjson_mut_obj_add_val(doc, pod, "spec", spec));
        assert_int_equal(kubelet_container_resources(&machine, pod, yyjson_mut_arr_get_first(list))
                             .oom_score_adj,
                         cases[i].score);
    }
}

/* --- files of pods and classes ---------------------------------------------------------------- */

static void print_files(struct buf *to,
                        const struct kubelet_machine *m,
                        const struct kubelet_resources *r,
                        int version)
{
    struct kubelet_cgroup_file files[KUBELET_CGROUP_FILES_MAX];
    size_t n = kubelet_cgroup_files(m, r, version, files);

    for (size_t i = 0; i < n; i++) {
        buf_printf(to, "%s=%s|", files[i].name, files[i].value);
    }
}

TEST(pods)
{
    static const struct kubelet_machine plain = {.memory_bytes = 8 * GI};
    static const struct kubelet_machine strict = {.memory_bytes = 8 * GI,
                                                  .no_cpu_quota = true,
                                                  .cpu_period_us = 20000,
                                                  .pids_max = 100,
                                                  .page_sizes = {65536, 2 * MI},
                                                  .n_page_sizes = 2};
    static const struct {
        const char *pod;
        const struct kubelet_machine *machine;
        const char *files[2]; /* of either version */
    } cases[] = {
        {POD(C("{}")), &plain, {"cpu.shares=2|", "cpu.weight=1|"}},
        {POD(C("{'requests':{'cpu':'1'}}") "," C("{'requests':{'cpu':'500m'}}")),
         &plain,
         {"cpu.shares=1536|", "cpu.weight=59|"}},
        {POD(C("{'limits':{'cpu':'1','memory':'1Mi'}, 'requests':{'cpu':'1','memory':'1Mi'}}")),
         &plain,
         {"cpu.shares=1024|cpu.cfs_period_us=100000|cpu.cfs_quota_us=100000|"
          "memory.limit_in_bytes=1048576|",
          "cpu.weight=39|cpu.max=100000 100000|memory.max=1048576|"}},
        /* one container without a limit leaves the pod without */
        {POD(C("{'limits':{'cpu':'1','memory':'1Mi'}}") "," C("{'limits':{'memory':'1Mi'}}")),
         &plain,
         {"cpu.shares=2|memory.limit_in_bytes=2097152|", "cpu.weight=1|memory.max=2097152|"}},
        {"{'spec':{'initContainers':[{}],'containers':[" C(
             "{'limits':{'cpu':'1','memory':'1Mi'}}") "]}}",
         &plain,
         {"cpu.shares=2|", "cpu.weight=1|"}},
        /* an init container that needs more than the others together */
        {"{'spec':{'initContainers':[" C("{'requests':{'cpu':'4'}}") "],'containers':[" C(
             "{'requests':{'cpu':'1'}}") "]}}",
         &plain,
         {"cpu.shares=4096|", "cpu.weight=157|"}},
        {"{'spec':{'overhead':{'cpu':'250m','memory':'1Mi'},'containers':[" C(
             "{'limits':{'cpu':'1','memory':'1Mi'},'requests':{'cpu':'1','memory':'1Mi'}}") "]}}",
         &plain,
         {"cpu.shares=1280|cpu.cfs_period_us=100000|cpu.cfs_quota_us=125000|"
          "memory.limit_in_bytes=2097152|",
          "cpu.weight=49|cpu.max=125000 100000|memory.max=2097152|"}},
        {POD(C("{'limits':{'cpu':'2','hugepages-2Mi':'4Mi'},'requests':{'hugepages-2Mi':'4Mi'}}")),
         &strict,
         {"cpu.shares=2|cpu.cfs_period_us=20000|cpu.cfs_quota_us=-1|pids.max=100|"
          "hugetlb.64KB.limit_in_bytes=0|hugetlb.2MB.limit_in_bytes=4194304|",
          "cpu.weight=1|cpu.max=max "
          "20000|pids.max=100|hugetlb.64KB.max=0|hugetlb.2MB.max=4194304|"}},
    };
    ARENA(arena);
    BUF(text);

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        DOC(doc) = doc_of(cases[i].pod);
        struct kubelet_resources r;

        print_message("%s\n", cases[i].pod);
        r = kubelet_pod_resources(cases[i].machine, yyjson_mut_doc_get_root(doc), &arena);
        for (int version = 1; version <= 2; version++) {
            print_files(&text, cases[i].machine, &r, version);
            assert_text(&text, cases[i].files[version - 1]);
        }
    }
}

TEST(classes_of_pods)
{
    static const char *const texts[] = {
        POD(C("{'requests':{'cpu':'1'}}")),
        POD(C("{'requests':{'cpu':'500m'}}")),
        POD(C("{}")),
        POD(C("{'limits':{'cpu':'3','memory':'1Gi'},'requests':{'cpu':'3','memory':'1Gi'}}")),
    };
    static const struct {
        enum kubelet_qos class;
        size_t n_pods;
        const char *files;
    } cases[] = {
        {KUBELET_BURSTABLE, 4, "cpu.weight=59|"},
        {KUBELET_BURSTABLE, 1, "cpu.weight=39|"},
        {KUBELET_BURSTABLE, 0, "cpu.weight=1|"},
        {KUBELET_BEST_EFFORT, 4, "cpu.weight=1|"},
    };
    yyjson_mut_doc *docs[ARRAY_LEN(texts)];
    yyjson_mut_val *all[ARRAY_LEN(texts)];
    ARENA(arena);
    BUF(text);

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        docs[i] = doc_of(texts[i]);
        all[i] = yyjson_mut_doc_get_root(docs[i]);
    }
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_resources r;
        BUF(expected);

        r = kubelet_class_resources(&machine, cases[i].class, all, cases[i].n_pods, &arena);
        print_files(&text, &machine, &r, 2);
        buf_printf(&expected,
                   "%shugetlb.2MB.max=4611686018427387904|"
                   "hugetlb.1GB.max=4611686018427387904|",
                   cases[i].files);
        buf_append_u8(&expected, '\0');
        assert_text(&text, (const char *)expected.data);
    }
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        yyjson_mut_doc_free(docs[i]);
    }
}

TEST(the_whole_node)
{
    DOC(doc) = doc_of("{'cpu':'4','memory':'7Gi','hugepages-2Mi':'10Mi','pods':'110'}");
    struct kubelet_resources r;
    struct kube_amounts amounts;
    ARENA(arena);
    BUF(text);

    amounts = kube_amounts_read(&arena, yyjson_mut_doc_get_root(doc));
    r = kubelet_node_resources(&machine, &amounts);
    print_files(&text, &machine, &r, 1);
    assert_text(&text, "cpu.shares=4096|memory.limit_in_bytes=7516192768|"
                       "hugetlb.2MB.limit_in_bytes=10485760|hugetlb.1GB.limit_in_bytes=0|");
}
