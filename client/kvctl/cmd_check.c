/* check perf, check datascale: what the cluster bears, in etcdctl's words and by its measures. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "burden.h"
#include "commands.h"
#include "endpoints.h"
#include "page.h"

enum { PERF_S = 60, DELETE_TIMEOUT_MS = 30000 };

struct load {
    const char *names[2];
    unsigned per_second; /* perf */
    unsigned clients;
    uint64_t n; /* datascale */
};

static const struct load loads[] = {
    {{"s", "small"}, 150, 50, 10000},
    {{"m", "medium"}, 1000, 200, 100000},
    {{"l", "large"}, 8000, 500, 1000000},
    {{"xl", "xLarge"}, 15000, 1000, 3000000},
};

#define CHECK_FLAGS(prefix)                                                                        \
    {NULL, "load", FLAG_STRING, NULL, "s", "s(mall), m(edium), l(arge) or xl (xLarge)"},           \
        {NULL, "prefix", FLAG_STRING, NULL, prefix, "prefix of the keys that are written"},        \
        {NULL, "auto-compact", FLAG_BOOL, NULL, "false", "compact the history afterwards"},        \
        {NULL, "auto-defrag", FLAG_BOOL, NULL, "false", "defragment the members afterwards"},      \
        FLAG_END

static const struct flag perf_flags[] = {CHECK_FLAGS("/etcdctl-check-perf/")};
static const struct flag datascale_flags[] = {CHECK_FLAGS("/etcdctl-check-datascale/")};

static const struct load *load_find(const char *name)
{
    for (size_t i = 0; i < sizeof loads / sizeof loads[0]; i++) {
        if (strcmp(loads[i].names[0], name) == 0 || strcmp(loads[i].names[1], name) == 0) {
            return &loads[i];
        }
    }
    return NULL;
}

/* Nobody's keys are to be deleted afterwards. */
static int check_begin(struct ctl *ctl, const struct load **ret_load)
{
    const char *prefix = ctl_string(ctl, "prefix");
    char end[256];
    struct kvs_range_req req = {.key = ctl_view(prefix), .limit = 1};
    const struct kvs_range_resp *resp;
    struct kvs_error error;
    bool used;

    *ret_load = load_find(ctl_string(ctl, "load"));
    if (*ret_load == NULL) {
        return ctl_fail(EXIT_BAD_FEATURE, "unknown load option %s", ctl_string(ctl, "load"));
    }
    if (req.key.len == 0 || req.key.len > sizeof end) {
        return ctl_fail(EXIT_BAD_ARGS, "the prefix is empty or too long");
    }
    req.range_end = (struct kvs_view){end, kvs_prefix_end(req.key, end)};
    if (ctl_client(ctl) == NULL) {
        return EXIT_BAD_CONNECTION;
    }
    if (kvs_range_sync(ctl->client, &req, NULL, &resp, &error) != 0) {
        return ctl_fail_kvs(&error);
    }
    used = resp->n_kvs > 0;
    kvs_resp_free(resp);
    return used ? ctl_fail(EXIT_INVALID_INPUT,
                           "prefix \"%s\" has keys. Delete with kvctl del --prefix %s first",
                           prefix, prefix)
                : 0;
}

static int check_compact(struct ctl *ctl, kvs_revision revision)
{
    const struct kvs_compact_req req = {.revision = revision, .physical = true};
    const struct kvs_call_options options = {.size = sizeof options,
                                             .timeout_ms = DELETE_TIMEOUT_MS};
    const struct kvs_compact_resp *resp;
    struct kvs_error error;

    (void)printf("Compacting with revision %" PRId64 "\n", revision);
    if (kvs_compact_sync(ctl->client, &req, &options, &resp, &error) != 0) {
        return ctl_fail_kvs(&error);
    }
    kvs_resp_free(resp);
    (void)printf("Compacted with revision %" PRId64 "\n", revision);
    return 0;
}

static int check_defragment(struct ctl *ctl)
{
    struct endpoints endpoints;
    int code = endpoints_get(ctl, &endpoints);

    for (size_t i = 0; i < endpoints.count && code == 0; i++) {
        const struct kvs_call_options options = {.size = sizeof options,
                                                 .timeout_ms = DELETE_TIMEOUT_MS,
                                                 .endpoint = endpoints.names[i]};
        const struct kvs_defragment_req req = {0};
        const struct kvs_defragment_resp *resp;
        struct kvs_error error;

        (void)printf("Defragmenting \"%s\"\n", endpoints.names[i]);
        if (kvs_defragment_sync(ctl->client, &req, &options, &resp, &error) != 0) {
            code = ctl_fail_kvs(&error);
        } else {
            kvs_resp_free(resp);
            (void)printf("Defragmented \"%s\"\n", endpoints.names[i]);
        }
    }
    endpoints_free(&endpoints);
    return code;
}

static int check_clean(struct ctl *ctl)
{
    const struct kvs_call_options options = {.size = sizeof options,
                                             .timeout_ms = DELETE_TIMEOUT_MS};
    char end[256];
    struct kvs_delete_req req = {.key = ctl_view(ctl_string(ctl, "prefix"))};
    const struct kvs_delete_resp *resp;
    struct kvs_error error;
    kvs_revision revision;
    int code = 0;

    req.range_end = (struct kvs_view){end, kvs_prefix_end(req.key, end)};
    if (kvs_delete_sync(ctl->client, &req, &options, &resp, &error) != 0) {
        return ctl_fail_kvs(&error);
    }
    revision = resp->header.revision;
    kvs_resp_free(resp);
    if (ctl_bool(ctl, "auto-compact")) {
        code = check_compact(ctl, revision);
    }
    return code == 0 && ctl_bool(ctl, "auto-defrag") ? check_defragment(ctl) : code;
}

static bool put_errors(const struct burden_result *r)
{
    if (r->n_failed == 0) {
        return true;
    }
    (void)puts("FAIL: too many errors");
    for (size_t i = 0; i < BURDEN_ERRORS_MAX && r->errors[i].n > 0; i++) {
        (void)printf("FAIL: ERROR(%s) -> %" PRIu64 "\n", r->errors[i].text, r->errors[i].n);
    }
    return false;
}

static int perf_run(struct ctl *ctl)
{
    const struct load *load;
    struct burden burden = {.prefix = ctl_string(ctl, "prefix"),
                            .key_bytes = 256,
                            .value_bytes = 1024,
                            .duration_ms = PERF_S * 1000};
    struct burden_result r;
    struct progress progress;
    double rate;
    bool ok;
    int code = check_begin(ctl, &load);

    if (code != 0) {
        return code;
    }
    burden.per_second = load->per_second;
    burden.in_flight_max = load->clients;
    progress_begin(&progress, "Writing (seconds)", false);
    burden_run(ctl->client, &burden, &progress, &r);
    code = check_clean(ctl);
    if (code != 0) {
        return code;
    }
    ok = put_errors(&r);
    rate = (double)r.n_done / r.seconds;
    if (rate / load->per_second <= 0.9) {
        (void)printf("FAIL: Throughput too low: %d writes/s\n", (int)rate + 1);
        ok = false;
    } else {
        (void)printf("PASS: Throughput is %d writes/s\n", (int)rate + 1);
    }
    (void)printf(r.slowest_s > 0.5 ? "Slowest request took too long: %fs\n"
                                   : "PASS: Slowest request took %fs\n",
                 r.slowest_s);
    (void)printf(r.stddev_s > 0.1 ? "Stddev too high: %fs\n" : "PASS: Stddev is %fs\n", r.stddev_s);
    ok = ok && r.slowest_s <= 0.5 && r.stddev_s <= 0.1;
    (void)puts(ok ? "PASS" : "FAIL");
    return ok ? EXIT_OK : EXIT_ERROR;
}

/* What the process of the first endpoint takes, in bytes; 0: not known. */
static double resident_bytes(struct ctl *ctl, const char *endpoint)
{
    char *page = page_get(ctl, endpoint, "/metrics");
    double bytes = page != NULL ? page_metric(page, "process_resident_memory_bytes", "") : 0;

    ctl_free(page);
    return bytes;
}

static int datascale_measure(struct ctl *ctl, const struct load *load, const char *endpoint)
{
    const struct burden burden = {.prefix = ctl_string(ctl, "prefix"),
                                  .key_bytes = 512,
                                  .value_bytes = 512,
                                  .in_flight_max = load->clients,
                                  .n = load->n};
    double before = resident_bytes(ctl, endpoint);
    struct burden_result r;
    struct progress progress;
    double after;
    int code;

    if (before == 0) {
        (void)puts("FAIL: Could not read process_resident_memory_bytes before the put operations.");
        return EXIT_ERROR;
    }
    (void)printf("Start data scale check for work load [%" PRIu64
                 " key-value pairs, 1024 bytes per key-value, %u concurrent clients].\n",
                 load->n, load->clients);
    (void)fflush(stdout);
    progress_begin(&progress, "Writing", false);
    burden_run(ctl->client, &burden, &progress, &r);
    after = resident_bytes(ctl, endpoint);
    code = check_clean(ctl);
    if (code != 0) {
        return code;
    }
    if (after == 0) {
        (void)puts("FAIL: Could not read process_resident_memory_bytes after the put operations.");
        return EXIT_ERROR;
    }
    if (!put_errors(&r)) {
        return EXIT_ERROR;
    }
    (void)printf("PASS: Approximate system memory used : %.2f MB.\n", (after - before) / 1e6);
    return EXIT_OK;
}

static int datascale_run(struct ctl *ctl)
{
    const struct load *load;
    struct endpoints endpoints = {NULL, 0};
    int code = check_begin(ctl, &load);

    if (code == 0) {
        code = endpoints_get(ctl, &endpoints);
    }
    if (code == 0) {
        code = datascale_measure(ctl, load, endpoints.names[0]);
    }
    endpoints_free(&endpoints);
    return code;
}

const struct command command_check_datascale = {"check datascale", "[options]",
                                                "Measures a server's memory use under a workload",
                                                datascale_flags, datascale_run};
const struct command command_check_perf = {
    "check perf", "[options]", "Measures the cluster's write performance", perf_flags, perf_run};
