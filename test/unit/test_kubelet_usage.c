/* What a node uses, in the forms in which metrics-server and Prometheus read it. */
#include "kube_json_text.h"

#include "base/attr.h"
#include "kube/node/kubelet/resources/usage.h"
#include "kube_expect.h"

static struct kubelet_container_usage containers[] = {
    {.name = "c",
     .id = "1f",
     .image = "web:1",
     .began_ms = 1600000000250,
     .usage = {1600000100500, 1000000001, 300, 200, 100, 0, false}},
    {.name = "d",
     .id = "2f",
     .image = "log:1",
     .began_ms = 1600000001000,
     .usage = {1600000100400, 12345678901234567, 30, 20, 10, 0, false}},
};

static struct kubelet_pod_usage pods[] = {{.namespace = "n",
                                           .name = "p",
                                           .uid = "7",
                                           .began_ms = 1600000000000,
                                           .containers = containers,
                                           .n_containers = 2}};

static const struct kubelet_node_usage node = {
    .name = "n1",
    .cpus = 4,
    .memory_bytes = 1000,
    .began_ms = 1500000000000,
    .usage = {1600000101000, 5000000000, 600, 400, 300, 0, false},
    .cgroup.values[KUBELET_MEMORY_LIMIT_BYTES] = 1000,
    .pods = pods,
    .n_pods = 1};

static int add_up(void **state)
{
    (void)state;
    for (size_t i = 0; i < pods[0].n_containers; i++) {
        kubelet_usage_add(&pods[0].usage, &containers[i].usage);
    }
    return 0;
}

TEST(summary)
{
    struct kubelet_node_usage idle = node;
    struct buf want = text_of(
        "{'node':{'nodeName':'n1','startTime':'2017-07-14T02:40:00Z',"
        "'cpu':{'time':'2020-09-13T12:28:21Z','usageCoreNanoSeconds':5000000000},"
        "'memory':{'time':'2020-09-13T12:28:21Z','usageBytes':600,'workingSetBytes':400,"
        "'rssBytes':300,'availableBytes':600}},'pods':["
        "{'podRef':{'name':'p','namespace':'n','uid':'7'},'startTime':'2020-09-13T12:26:40Z',"
        "'containers':[{'name':'c','startTime':'2020-09-13T12:26:40Z',"
        "'cpu':{'time':'2020-09-13T12:28:20Z','usageCoreNanoSeconds':1000000001},"
        "'memory':{'time':'2020-09-13T12:28:20Z','usageBytes':300,'workingSetBytes':200,"
        "'rssBytes':100}}],"
        "'cpu':{'time':'2020-09-13T12:28:20Z','usageNanoCores':7,"
        "'usageCoreNanoSeconds':1000000001},"
        "'memory':{'time':'2020-09-13T12:28:20Z','usageBytes':300,'workingSetBytes':200,"
        "'rssBytes':100}}]}");
    struct kubelet_pod_usage one = pods[0];
    BUF(got);

    one.n_containers = 1;
    one.usage = containers[0].usage;
    one.usage.nano_cores = 7;
    one.usage.has_rate = true;
    idle.pods = &one;
    assert_int_equal(kubelet_usage_summary(&got, &idle), 0);
    assert_text(&got, (const char *)want.data);
    buf_fini(&want);
    idle.n_pods = 0;
    assert_int_equal(kubelet_usage_summary(&got, &idle), 0);
    buf_append_u8(&got, '\0');
    assert_non_null(strstr((const char *)got.data, "\"pods\":[]"));
}

static const struct kubelet_disk disk = {.capacity_bytes = 1000,
                                         .available_bytes = 700,
                                         .used_bytes = 300,
                                         .inodes = 50,
                                         .inodes_free = 40,
                                         .inodes_used = 10,
                                         .is_known = true};

#define DISK(used, inodes)                                                                         \
    "'availableBytes':700,'capacityBytes':1000,'usedBytes':" used ",'inodesFree':40,'inodes':50,"  \
    "'inodesUsed':" inodes
#define AT "'time':'2020-09-13T12:28:20Z',"

static void assert_has_all(struct buf *got, const char *const *expected, size_t n)
{
    buf_append_u8(got, '\0');
    for (size_t i = 0; i < n; i++) {
        struct buf want = text_of(expected[i]);

        if (strstr((const char *)got->data, (const char *)want.data) == NULL) {
            fail_msg("%s\nnot in %s", (const char *)want.data, (const char *)got->data);
        }
        buf_fini(&want);
    }
}

/* Of a pod with a volume on disk and one in memory. */
TEST(disks)
{
    struct kubelet_volume_usage volumes[] = {{.name = "v", .disk = disk},
                                             {.name = "m", .is_elsewhere = true, .disk = disk}};
    struct kubelet_container_usage container = containers[0];
    struct kubelet_pod_usage pod = {.namespace = "n",
                                    .name = "p",
                                    .uid = "7",
                                    .containers = &container,
                                    .n_containers = 1,
                                    .usage = containers[0].usage,
                                    .volumes = volumes,
                                    .n_volumes = 2};
    struct kubelet_node_usage one = {
        .name = "n1", .disk = disk, .images = disk, .pods = &pod, .n_pods = 1};
    static const char *const expected[] = {
        "'rootfs':{" AT DISK("5", "1") "}",
        "'logs':{" AT DISK("7", "2") "}",
        "'volume':[{" AT DISK("300", "10") ",'name':'v'},{" AT DISK("300", "10") ",'name':'m'}]",
        "'ephemeral-storage':{" AT DISK("312", "13") "}",
        "'fs':{'time':'1970-01-01T00:00:00Z'," DISK("300", "10") "}",
        "'runtime':{'imageFs':{'time':'1970-01-01T00:00:00Z'," DISK("300", "10") "},'containerFs'",
    };
    BUF(got);

    container.written = (struct kubelet_disk){.used_bytes = 5, .inodes_used = 1, .is_known = true};
    container.logs = (struct kubelet_disk){.used_bytes = 7, .inodes_used = 2, .is_known = true};
    assert_int_equal(kubelet_usage_summary(&got, &one), 0);
    assert_has_all(&got, expected, ARRAY_LEN(expected));
}

TEST(links)
{
    static const char text[] =
        "Inter-|   Receive                            |  Transmit\n"
        " face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets\n"
        "    lo: 1 1 0 0 0 0 0 0 1 1 0 0 0 0 0 0\n"
        "veth12: 2 1 0 0 0 0 0 0 1 1 0 0 0 0 0 0\n"
        "  eth0:18446744073709551615 9 8 7 0 0 0 0 16 15 14 13 0 0 0 0\n"
        " short: 5";
    struct kubelet_pod_usage pod = {
        .namespace = "n", .name = "p", .sandbox_id = "5b", .usage.at_ms = 1600000100000};
    struct kubelet_node_usage one = {.name = "n1", .pods = &pod, .n_pods = 1};
    ARENA(arena);
    BUF(got);

    pod.links = kubelet_usage_links(text, &arena);
    assert_int_equal(pod.links.n, 2);
    assert_string_equal(pod.links.items[0].name, "eth0");
    assert_true(pod.links.items[0].received[KUBELET_LINK_BYTES] == UINT64_MAX);
    assert_int_equal(pod.links.items[0].received[KUBELET_LINK_DROPPED], 7);
    assert_int_equal(pod.links.items[0].sent[KUBELET_LINK_ERRORS], 14);
    assert_int_equal(pod.links.items[1].received[KUBELET_LINK_BYTES], 5);
    assert_int_equal(pod.links.items[1].sent[KUBELET_LINK_BYTES], 0);
    kubelet_usage_cadvisor(&got, &one);
    buf_append_u8(&got, '\0');
    assert_non_null(strstr((const char *)got.data,
                           "\ncontainer_network_transmit_packets_total{namespace=\"n\",pod=\"p\","
                           "name=\"5b\",interface=\"eth0\"} 15 1600000100000\n"));
}

TEST(rates)
{
    static const struct {
        int64_t at_ms;
        uint64_t cpu_ns;
        bool has_rate;
        uint64_t nano_cores;
    } cases[] = {
        {1000000, 5000000000, false, 0},          /* the first time */
        {1000500, 5400000000, false, 0},          /* too soon */
        {1002000, 6000000000, true, 500000000},   /* a second's work in two */
        {1002900, 9000000000, true, 500000000},   /* too soon */
        {1012000, 31000000000, true, 2500000000}, /* two cores and a half */
        {1014000, 1000, false, 0},                /* it began anew */
        {1015000, 1001000, true, 1000000},
        {1615000, 5000000000, false, 0}, /* long forgotten */
    };
    struct kube_answer_cache before;

    kube_answer_cache_init(&before);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_usage usage = {.at_ms = cases[i].at_ms, .cpu_ns = cases[i].cpu_ns};

        kubelet_usage_rate(&before, "c", &usage);
        assert_int_equal(usage.has_rate, cases[i].has_rate);
        assert_int_equal(usage.nano_cores, cases[i].nano_cores);
    }
    kube_answer_cache_fini(&before);
}

/* Samples without their heads. */
static void assert_samples(struct buf *got, const char *const *expected, size_t n)
{
    char *at;
    size_t found = 0;

    buf_append_u8(got, '\0');
    for (char *line = strtok_r((char *)got->data, "\n", &at); line != NULL;
         line = strtok_r(NULL, "\n", &at)) {
        if (line[0] != '#') {
            assert_true(found < n);
            assert_string_equal(line, expected[found++]);
        }
    }
    assert_int_equal(found, n);
    buf_fini(got);
}

TEST(resource)
{
    static const char *const expected[] = {
        "container_cpu_usage_seconds_total{container=\"c\",namespace=\"n\",pod=\"p\"} 1.000000001 "
        "1600000100500",
        "container_cpu_usage_seconds_total{container=\"d\",namespace=\"n\",pod=\"p\"} "
        "12345678.901234567 1600000100400",
        "container_memory_working_set_bytes{container=\"c\",namespace=\"n\",pod=\"p\"} 200 "
        "1600000100500",
        "container_memory_working_set_bytes{container=\"d\",namespace=\"n\",pod=\"p\"} 20 "
        "1600000100400",
        "container_start_time_seconds{container=\"c\",namespace=\"n\",pod=\"p\"} 1600000000.250 "
        "1600000100500",
        "container_start_time_seconds{container=\"d\",namespace=\"n\",pod=\"p\"} 1600000001.000 "
        "1600000100400",
        "node_cpu_usage_seconds_total 5.000000000 1600000101000",
        "node_memory_working_set_bytes 400 1600000101000",
        "pod_cpu_usage_seconds_total{namespace=\"n\",pod=\"p\"} 12345679.901234568 1600000100500",
        "pod_memory_working_set_bytes{namespace=\"n\",pod=\"p\"} 220 1600000100500",
        "container_swap_limit_bytes{container=\"c\",namespace=\"n\",pod=\"p\"} 0 1600000100500",
        "container_swap_limit_bytes{container=\"d\",namespace=\"n\",pod=\"p\"} 0 1600000100400",
        "container_swap_usage_bytes{container=\"c\",namespace=\"n\",pod=\"p\"} 0 1600000100500",
        "container_swap_usage_bytes{container=\"d\",namespace=\"n\",pod=\"p\"} 0 1600000100400",
        "node_swap_usage_bytes 0 1600000101000",
        "pod_swap_usage_bytes{namespace=\"n\",pod=\"p\"} 0 1600000100500",
    };
    struct buf got;

    buf_init(&got);
    kubelet_usage_resource(&got, &node);
    assert_samples(&got, expected, ARRAY_LEN(expected));
}

TEST(cadvisor)
{
    BUF(got);

    kubelet_usage_cadvisor(&got, &node);
    buf_append_u8(&got, '\0');
    assert_non_null(
        strstr((const char *)got.data,
               "\ncontainer_cpu_usage_seconds_total{container=\"c\",namespace=\"n\",pod=\"p\","
               "image=\"web:1\",name=\"1f\",cpu=\"total\"} 1.000000001 1600000100500\n"));
    assert_non_null(strstr((const char *)got.data,
                           "\ncontainer_memory_rss{container=\"d\",namespace=\"n\",pod=\"p\","
                           "image=\"log:1\",name=\"2f\"} 10 1600000100400\n"));
    assert_non_null(strstr((const char *)got.data,
                           "\ncontainer_memory_working_set_bytes{id=\"/\"} 400 1600000101000\n"));
    assert_non_null(strstr((const char *)got.data, "\nmachine_cpu_cores 4\n"));
}

/* `ctx`: names and contents of files, ended by NULL. */
static void read_file(void *ctx, const char *controller, const char *name, struct buf *to)
{
    assert_true(strncmp(name, controller, strlen(controller)) == 0 ||
                strcmp(name, "cgroup.procs") == 0);
    for (const char **at = ctx; *at != NULL; at += 2) {
        buf_append_str(to, strcmp(at[0], name) == 0 ? at[1] : "");
    }
}

TEST(cgroup_files)
{
    static const char cpu1[] = "nr_periods 50\nnr_throttled 7\nthrottled_time 1500000000\n";
    static const char cpu2[] =
        "usage_usec 9\nnr_periods 50\nnr_throttled 7\nthrottled_usec 1500000\n";
    struct {
        int version;
        const char *files[21];
        int64_t expected[KUBELET_CPU_NS]; /* -1: not known */
    } cases[] = {
        {1,
         {"cpu.cfs_quota_us", "10000\n", "cpu.stat", cpu1, "memory.stat",
          "cache 1\nswap 2\ntotal_cache 4096\ntotal_swapcached 3\ntotal_swap 8192\n",
          "memory.oom_control", "oom_kill_disable 0\nunder_oom 0\noom_kill 2\n",
          "cpu.cfs_period_us", "100000\n", "cpu.shares", "102\n", "memory.limit_in_bytes",
          "65536\n", "memory.soft_limit_in_bytes", "9223372036854771712\n"},
         {50, 7, 1500000000, 4096, 8192, 2, 10000, 100000, 102, 65536, -1, 0}},
        {1,
         {"cpu.cfs_quota_us", "-1\n", "cpu.stat", cpu1, "memory.stat", "total_cache 0\n"},
         {-1, -1, -1, 0, -1, -1, -1, -1, -1, -1, -1, -1}},
        {2,
         {"cpu.max", "10000 100000\n", "cpu.stat", cpu2, "memory.stat",
          "anon 1\ninactive_file 2\nfile_mapped 3\nfile 4096\n", "memory.swap.current", "8192\n",
          "memory.events", "oom 5\noom_kill 2\noom_group_kill 1\n", "cpu.weight", "39\n",
          "memory.max", "65536\n", "memory.swap.max", "max\n", "memory.min", "4096\n"},
         {50, 7, 1500000000, 4096, 8192, 2, 10000, 100000, 998, 65536, 0, 4096}},
        {2,
         {"cpu.max", "max 100000\n", "cpu.stat", cpu2, "memory.stat", "file "},
         {-1, -1, -1, -1, -1, -1, -1, 100000, -1, -1, -1, -1}},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct kubelet_cgroup_usage got;

        kubelet_usage_cgroup(cases[i].version, read_file, cases[i].files, &got);
        for (size_t v = 0; v < KUBELET_CPU_NS; v++) {
            assert_int_equal(got.is_known[v] ? (int64_t)got.values[v] : -1, cases[i].expected[v]);
        }
    }
}

TEST(usage_of_cgroup)
{
    const char *files[2][9] = {
        {"cpuacct.usage", "9000\n", "memory.usage_in_bytes", "500\n", "memory.stat",
         "rss 1\ninactive_file 2\npgfault 7\ntotal_rss 100\ntotal_inactive_file 300\n",
         "cgroup.procs", "4\n15\n"},
        {"cpu.stat", "usage_usec 9\n", "memory.current", "500\n", "memory.stat",
         "anon 100\ninactive_anon 1\ninactive_file 300\npgfault 7\n", "cgroup.procs", "4\n15\n"}};
    const char *empty[] = {"cpu.stat", "usage_usec 0\n", "memory.current", "0\n", NULL};
    struct kubelet_cgroup_usage cgroup;
    struct kubelet_usage usage;

    for (int version = 1; version <= 2; version++) {
        kubelet_usage_cgroup(version, read_file, files[version - 1], &cgroup);
        assert_true(kubelet_usage_of_cgroup(&cgroup, 1, &usage));
        assert_int_equal(usage.cpu_ns, 9000);
        assert_int_equal(usage.working_bytes, 200);
        assert_int_equal(usage.rss_bytes, 100);
        assert_int_equal(cgroup.values[KUBELET_PAGE_FAULTS], 7);
        assert_int_equal(cgroup.values[KUBELET_PROCESSES], 2);
    }
    kubelet_usage_cgroup(2, read_file, empty, &cgroup);
    assert_false(kubelet_usage_of_cgroup(&cgroup, 1, &usage));
}

TEST(io_files)
{
    const char *files[] = {
        "blkio.throttle.io_serviced",
        "8:16 Read 1\n8:16 Write 0\n8:0 Read 2\n8:0 Write 3\n8:0 Total 5\nTotal 6\n",
        "blkio.throttle.io_service_bytes",
        "8:0 Read 1024\n8:0 Write 4096\n8:0 Sync 7\n8:16 Read 512\n",
        "io.stat",
        ("8:16 rbytes=512 wbytes=0 rios=1 wios=0\n9:0\n8:0 rbytes=1024 wbytes=4096 rios=2 wios=3 "
         "dios=9\n"),
        NULL};
    static const uint64_t expected[2][KUBELET_IO_COUNTS] = {{1, 0, 512, 0}, {2, 3, 1024, 4096}};
    struct kubelet_container_usage container = containers[0];
    struct kubelet_pod_usage pod = {.namespace = "n",
                                    .name = "p",
                                    .sandbox_id = "",
                                    .containers = &container,
                                    .n_containers = 1};
    ARENA(arena);
    BUF(got);

    for (int version = 1; version <= 2; version++) {
        container.io = kubelet_usage_io(version, read_file, files, &arena);
        assert_memory_equal(container.io->counts, expected[0], sizeof expected[0]);
        assert_memory_equal(container.io->next->counts, expected[1], sizeof expected[1]);
        assert_null(container.io->next->next);
    }
    kubelet_usage_cadvisor(&got, &(struct kubelet_node_usage){.pods = &pod, .n_pods = 1});
    buf_append_u8(&got, '\0');
    assert_non_null(
        strstr((const char *)got.data,
               "\ncontainer_fs_writes_bytes_total{container=\"c\",namespace=\"n\",pod=\"p\","
               "image=\"web:1\",name=\"1f\",device=\"8:0\"} 4096 1600000100500\n"));
}

TEST(pressure_files)
{
    const char *files[] = {"cpu.pressure", "some avg10=1.50 avg60=0.25 avg300=0.00 total=7\n",
                           "io.pressure",
                           ("some avg10=0.00 avg60=0.00 avg300=0.00 total=9\n"
                            "full avg10=0.00 avg60=0.00 avg300=2.00 total=8\n"),
                           NULL};
    struct kubelet_psi got[KUBELET_PSI_COUNT];

    kubelet_usage_pressure(read_file, files, got);
    assert_true(got[KUBELET_PSI_CPU].is_known);
    assert_int_equal((int)(got[KUBELET_PSI_CPU].some.percent[1] * 100), 25);
    assert_int_equal(got[KUBELET_PSI_CPU].full.total_us, 0);
    assert_false(got[KUBELET_PSI_MEMORY].is_known);
    assert_int_equal(got[KUBELET_PSI_IO].some.total_us, 9);
    assert_int_equal(got[KUBELET_PSI_IO].full.total_us, 8);
}

/* Nothing is known about memory, and the container knows only about I/O. */
TEST(pressure_is_reported)
{
    static const char *const expected[] = {
        ("'psi':{'full':{'total':7,'avg10':0.25,'avg60':0.5,'avg300':0.75},"
         "'some':{'total':2000030,'avg10':1.5,'avg60':2.5,'avg300':3.5}}},'memory':"),
        ("'io':{" AT "'psi':{'full':{'total':7,"),
        "\ncontainer_pressure_cpu_stalled_seconds_total{id='/'} 0.000007 1600000101000\n",
        "\ncontainer_pressure_cpu_waiting_seconds_total{id='/'} 2.000030 1600000101000\n",
        ("\ncontainer_pressure_io_waiting_seconds_total{container='c',namespace='n',pod='p',"
         "image='web:1',name='1f'} 2.000030 1600000100500\n"),
    };
    const struct kubelet_psi psi = {
        .some = {2000030, {1.5, 2.5, 3.5}}, .full = {7, {0.25, 0.5, 0.75}}, .is_known = true};
    struct kubelet_container_usage container = containers[0];
    struct kubelet_pod_usage pod = pods[0];
    struct kubelet_node_usage one = node;
    BUF(got);

    container.pressure[KUBELET_PSI_IO] = psi;
    pod.containers = &container;
    pod.n_containers = 1;
    one.pods = &pod;
    one.pressure[KUBELET_PSI_CPU] = psi;
    assert_int_equal(kubelet_usage_summary(&got, &one), 0);
    kubelet_usage_cadvisor(&got, &one);
    assert_has_all(&got, expected, ARRAY_LEN(expected));
    assert_null(strstr((const char *)got.data, "\ncontainer_pressure_memory"));
}

TEST(cgroup_names)
{
    static const char *const its[] = {"1f", "crio-1f", "cri-containerd-1f.scope",
                                      "docker-1f.scope"};
    static const char *const others[] = {"crio-conmon-1f.scope", "1f0", "01f", "2f", ".."};

    for (size_t i = 0; i < ARRAY_LEN(its); i++) {
        assert_true(kubelet_usage_is_cgroup_of(its[i], "1f"));
    }
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        assert_false(kubelet_usage_is_cgroup_of(others[i], "1f"));
    }
}

int main(void)
{
    return tests_run(add_up, NULL);
}
