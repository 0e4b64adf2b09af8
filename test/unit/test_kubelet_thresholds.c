/* What a node keeps for itself: thresholds, and what is left for pods. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "kube/node/kubelet/resources/reserve.h"
#include "kube_expect.h"

#define GI (INT64_C(1) << 30)

/* --- thresholds ------------------------------------------------------------------------------- */

/* "memory.available<104857600+0; ~nodefs.available<10%/90s+5%": ~ is soft. */
static void write_part(const struct kubelet_part *part, struct buf *to)
{
    if (part->share != 0) {
        buf_printf(to, "%g%%", (double)part->share * 100);
    } else {
        buf_printf(to, "%lld", (long long)part->amount);
    }
}

static void write_thresholds(const struct kubelet_thresholds *t, struct buf *to)
{
    for (size_t i = 0; i < t->n; i++) {
        buf_printf(to, "%s%s%s<", i > 0 ? "; " : "", t->items[i].soft ? "~" : "",
                   kubelet_signal_name(t->items[i].signal));
        write_part(&t->items[i].least, to);
        if (t->items[i].soft) {
            buf_printf(to, "/%llds", (long long)t->items[i].grace_ms / 1000);
        }
        if (t->items[i].reclaim.amount != 0 || t->items[i].reclaim.share != 0) {
            buf_append_str(to, "+");
            write_part(&t->items[i].reclaim, to);
        }
    }
}

TEST(thresholds)
{
    static const struct {
        struct kubelet_eviction_texts texts;
        const char *result; /* or why there is none */
    } cases[] = {
        {{"", "", "", ""}, ""},
        {{KUBELET_EVICTION_HARD, "", "", ""},
         "memory.available<104857600; nodefs.available<10%; nodefs.inodesFree<5%; "
         "imagefs.available<15%; imagefs.inodesFree<5%"},
        {{"memory.available<1.5Gi", "", "", ""}, "memory.available<1610612736"},
        {{" memory.available<1Gi , pid.available<1k", "", "", ""},
         "memory.available<1073741824; pid.available<1000"},
        /* kubeadm's clusters in containers switch them off so. */
        {{"imagefs.available<0%,nodefs.available<0%,nodefs.inodesFree<0%", "", "", ""}, ""},
        {{"nodefs.available<100%", "", "", ""}, ""},
        {{"containerfs.available<5%,memory.available<1", "", "", ""}, "memory.available<1"},
        {{"nodefs.available<0.5%", "", "", ""}, "nodefs.available<0.5%"},
        {{"", "memory.available<2Gi", "memory.available=1m30s", ""},
         "~memory.available<2147483648/90s"},
        {{"memory.available<1Gi", "memory.available<2Gi", "memory.available=30s",
          "memory.available=500Mi"},
         "memory.available<1073741824+524288000; ~memory.available<2147483648/30s+524288000"},
        {{"nodefs.available<10%", "", "", "nodefs.available=5%"}, "nodefs.available<10%+5%"},
        {{"nodefs.available<10%", "", "", "memory.available=0"}, "nodefs.available<10%"},
        /* Refused. */
        {{"mem.available<1Gi", "", "", ""}, "unsupported eviction signal mem.available"},
        {{"memory.available<-1Mi", "", "", ""},
         "eviction threshold memory.available must be positive: -1Mi"},
        {{"memory.available<0", "", "", ""},
         "eviction threshold memory.available must be positive: 0"},
        {{"memory.available<-10%", "", "", ""},
         "eviction percentage threshold memory.available must be >= 0%: -10%"},
        {{"memory.available<110%", "", "", ""},
         "eviction percentage threshold memory.available must be <= 100%: 110%"},
        {{"memory.available<x%", "", "", ""}, "memory.available: invalid percentage x%"},
        {{"memory.available<%", "", "", ""}, "memory.available: invalid percentage %"},
        {{"memory.available<nan%", "", "", ""},
         "eviction percentage threshold memory.available must be >= 0%: nan%"},
        {{"memory.available<lots", "", "", ""}, "memory.available: " KUBE_QUANTITY_BAD_FORMAT},
        {{"memory.available", "", "", ""}, "memory.available: " KUBE_QUANTITY_BAD_FORMAT},
        {{"memory.available<1,memory.available<2", "", "", ""},
         "duplicate eviction threshold memory.available"},
        {{"", "memory.available<2Gi", "", ""},
         "grace period must be specified for the soft eviction threshold memory.available"},
        {{"", "memory.available<2Gi", "nodefs.available=1m", ""},
         "grace period must be specified for the soft eviction threshold memory.available"},
        {{"", "memory.available<2Gi", "memory.available=-30s", ""},
         "invalid eviction grace period specified: -30s, must be a positive value"},
        {{"", "", "memory.available=soon", ""}, "time: invalid duration \"soon\""},
        {{"", "", "mem=1s", ""}, "unsupported eviction signal mem"},
        {{"", "", "", "memory.available=-1"},
         "eviction threshold memory.available must be positive: -1"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_thresholds t = {.n = 0};
        BUF(text);

        if (kubelet_thresholds_read(&cases[i].texts, &t, &text) == 0) {
            assert_int_equal(text.len, 0);
            write_thresholds(&t, &text);
        } else {
            assert_int_equal(t.n, 0);
        }
        assert_text(&text, cases[i].result);
    }
}

/* --- what is left for pods -------------------------------------------------------------------- */

TEST(reserves)
{
    static const struct {
        const char *kube;
        const char *system;
        const char *hard;
        const char *left; /* or why there is none */
    } cases[] = {
        {"", "", "",
         "{\"cpu\":\"2\",\"ephemeral-storage\":\"100Gi\",\"hugepages-1Gi\":\"0\","
         "\"hugepages-2Mi\":\"0\",\"memory\":\"4Gi\",\"pods\":\"110\"}"},
        {"", "", "memory.available<100Mi,nodefs.available<10%",
         "{\"cpu\":\"2\",\"ephemeral-storage\":\"96636764000\",\"hugepages-1Gi\":\"0\","
         "\"hugepages-2Mi\":\"0\",\"memory\":\"3996Mi\",\"pods\":\"110\"}"},
        {"cpu=100m,memory=1Gi,ephemeral-storage=1Gi,pid=1000", "cpu=0.5,memory=512Mi", "",
         "{\"cpu\":\"1400m\",\"ephemeral-storage\":\"99Gi\",\"hugepages-1Gi\":\"0\","
         "\"hugepages-2Mi\":\"0\",\"memory\":\"2560Mi\",\"pods\":\"110\"}"},
        {"memory=1Gi", "memory=1Gi", "memory.available<1Gi,nodefs.inodesFree<5%",
         "{\"cpu\":\"2\",\"ephemeral-storage\":\"100Gi\",\"hugepages-1Gi\":\"0\","
         "\"hugepages-2Mi\":\"0\",\"memory\":\"1Gi\",\"pods\":\"110\"}"},
        {"cpu=2", "", "",
         "{\"cpu\":\"0\",\"ephemeral-storage\":\"100Gi\",\"hugepages-1Gi\":\"0\","
         "\"hugepages-2Mi\":\"0\",\"memory\":\"4Gi\",\"pods\":\"110\"}"},
        {"cpu=3", "", "",
         "invalid Node Allocatable configuration. Resource \"cpu\" has an allocatable of -1, "
         "capacity of 2"},
        {"memory=3Gi", "memory=1Gi", "memory.available<100Mi",
         "invalid Node Allocatable configuration. Resource \"memory\" has an allocatable of "
         "-100Mi, "
         "capacity of 4Gi"},
        {"gpu=1", "", "", "kubeReserved: cannot reserve \"gpu\" resource"},
        {"", "pods=1", "", "systemReserved: cannot reserve \"pods\" resource"},
        {"cpu=-1", "", "", "kubeReserved: \"-1\" is not a valid amount of \"cpu\" to reserve"},
        {"memory", "", "", "kubeReserved: \"\" is not a valid amount of \"memory\" to reserve"},
    };
    const struct kubelet_capacity machine = {
        .cpus = 2, .memory_bytes = 4 * GI, .disk_bytes = 100 * GI, .pods_max = 110};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_thresholds t;
        struct kubelet_reserves r = {cases[i].kube, cases[i].system, &t};
        struct kube_amounts capacity;
        struct kube_amounts left;
        ARENA(arena);
        BUF(text);

        assert_int_equal(
            kubelet_thresholds_read(&(struct kubelet_eviction_texts){cases[i].hard, "", "", ""}, &t,
                                    &text),
            0);
        capacity = kubelet_capacity_amounts(&machine, &arena);
        if (kubelet_allocatable_amounts(&capacity, &r, &arena, &left, &text) == 0) {
            kubelet_amounts_write(&left, &text);
        }
        assert_text(&text, cases[i].left);
    }
}

/* What others have added to the node's capacity is for pods, too. */
TEST(others_resources)
{
    static const struct {
        const char *status;
        const char *expected;
    } cases[] = {
        {"{'status':{}}", "{'cpu':'1'}"},
        {"{'status':{'capacity':{'cpu':'2'},'allocatable':{'cpu':'2'}}}", "{'cpu':'1'}"},
        {"{'status':{'capacity':{'cpu':'2','a.b/c':'3'},'allocatable':{'cpu':'1'}}}",
         "{'cpu':'1','a.b/c':'3'}"},
        {"{'status':{'capacity':{'a.b/c':'4'},'allocatable':{'a.b/c':'3'}}}",
         "{'cpu':'1','a.b/c':'4'}"},
        {"{'status':{'capacity':{'cpu':'2'},'allocatable':{'cpu':'1','a.b/c':'3'}}}",
         "{'cpu':'1','a.b/c':null}"},
    };
    ARENA(arena);
    struct kube_amounts own;

    own = kube_amounts_make(&arena);
    kube_amounts_add(&own, view_str("cpu"), kube_quantity_make(1, 0, KUBE_QUANTITY_DECIMAL_SI));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        yyjson_mut_doc *status = doc_of(cases[i].status);
        struct buf expected = text_of(cases[i].expected);
        BUF(text);

        kubelet_allocatable_write(&own, yyjson_mut_doc_get_root(status), &text);
        assert_int_equal(text.len, expected.len);
        assert_memory_equal(text.data, expected.data, text.len);
        buf_fini(&expected);
        yyjson_mut_doc_free(status);
    }
}
