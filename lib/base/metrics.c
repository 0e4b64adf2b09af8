#include "base/metrics.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/process_memory.h"

void metrics_observe_ns(struct metrics_histogram *h, uint64_t ns)
{
    uint64_t bound_ns = 1000000;
    int i = 0;

    while (i < METRICS_BUCKETS && ns > bound_ns) {
        bound_ns *= 2;
        i++;
    }
    h->counts[i]++;
    h->count++;
    h->sum_s += (double)ns / 1e9;
}

void metrics_head(struct buf *b, const char *name, const char *type, const char *help)
{
    buf_printf(b, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void metrics_name(struct buf *b, const char *name, const char *labels)
{
    if (labels != NULL) {
        buf_printf(b, "%s{%s} ", name, labels);
    } else {
        buf_printf(b, "%s ", name);
    }
}

void metrics_u64(struct buf *b, const char *name, const char *labels, uint64_t value)
{
    metrics_name(b, name, labels);
    buf_printf(b, "%" PRIu64 "\n", value);
}

void metrics_f64(struct buf *b, const char *name, const char *labels, double value)
{
    metrics_name(b, name, labels);
    buf_printf(b, "%.9g\n", value);
}

void metrics_counter(struct buf *b, const char *name, const char *help, uint64_t value)
{
    metrics_head(b, name, "counter", help);
    metrics_u64(b, name, NULL, value);
}

void metrics_gauge(struct buf *b, const char *name, const char *help, uint64_t value)
{
    metrics_head(b, name, "gauge", help);
    metrics_u64(b, name, NULL, value);
}

void metrics_histogram(struct buf *b,
                       const char *name,
                       const char *help,
                       const struct metrics_histogram *h)
{
    uint64_t below = 0;
    double bound_s = 0.001;

    metrics_head(b, name, "histogram", help);
    for (int i = 0; i < METRICS_BUCKETS; i++, bound_s *= 2) {
        below += h->counts[i];
        buf_printf(b, "%s_bucket{le=\"%g\"} %" PRIu64 "\n", name, bound_s, below);
    }
    buf_printf(b, "%s_bucket{le=\"+Inf\"} %" PRIu64 "\n", name, h->count);
    buf_printf(b, "%s_sum %.9g\n%s_count %" PRIu64 "\n", name, h->sum_s, name, h->count);
}

void metrics_histogram_series(struct buf *b,
                              const char *name,
                              const char *labels,
                              double bound_s,
                              const uint64_t *counts,
                              size_t n,
                              double sum_s)
{
    const char *comma = *labels != '\0' ? "," : "";
    uint64_t below = 0;

    for (size_t i = 0; i < n; i++, bound_s *= 2) {
        below += counts[i];
        if (i + 1 < n) {
            buf_printf(b, "%s_bucket{%s%sle=\"%g\"} %" PRIu64 "\n", name, labels, comma, bound_s,
                       below);
        }
    }
    buf_printf(b, "%s_bucket{%s%sle=\"+Inf\"} %" PRIu64 "\n", name, labels, comma, below);
    if (*labels == '\0') {
        buf_printf(b, "%s_sum %.9g\n%s_count %" PRIu64 "\n", name, sum_s, name, below);
        return;
    }
    buf_printf(b, "%s_sum{%s} %.9g\n%s_count{%s} %" PRIu64 "\n", name, labels, sum_s, name, labels,
               below);
}

static uint64_t metrics_open_fds(void)
{
    DIR *dir = opendir("/proc/self/fd");
    uint64_t n = 0;

    if (dir == NULL) {
        return 0;
    }
    while (readdir(dir) != NULL) {
        n++;
    }
    (void)closedir(dir);
    return n > 3 ? n - 3 : 0; /* ".", ".." and the directory itself */
}

/* Field 22 of stat is in ticks since the machine was started; the name before may have blanks. */
double metrics_start_time_s(void)
{
    char text[1024];
    FILE *file = fopen("/proc/self/stat", "re");
    size_t n = file == NULL ? 0 : fread(text, 1, sizeof text - 1, file);
    struct timespec now = {0};
    struct timespec up = {0};
    unsigned long long ticks = 0;
    const char *at;

    if (file != NULL) {
        (void)fclose(file);
    }
    text[n] = '\0';
    at = strrchr(text, ')');
    for (int field = 2; at != NULL && field < 22; field++) {
        at = strchr(at + 1, ' ');
    }
    if (at == NULL || sscanf(at, "%llu", &ticks) != 1) {
        return 0;
    }
    (void)clock_gettime(CLOCK_REALTIME, &now);
    (void)clock_gettime(CLOCK_BOOTTIME, &up);
    return (double)(now.tv_sec - up.tv_sec) + (double)(now.tv_nsec - up.tv_nsec) / 1e9 +
           (double)ticks / (double)sysconf(_SC_CLK_TCK);
}

void metrics_process(struct buf *b)
{
    const struct process_memory memory = process_memory();
    struct rusage usage = {0};
    struct rlimit files = {0};
    uint64_t fds = metrics_open_fds();

    (void)getrusage(RUSAGE_SELF, &usage);
    (void)getrlimit(RLIMIT_NOFILE, &files);
    metrics_gauge(b, "process_resident_memory_bytes", "Resident memory in bytes.",
                  memory.resident_bytes);
    metrics_gauge(b, "process_virtual_memory_bytes", "Virtual memory in bytes.",
                  memory.virtual_bytes);
    metrics_head(b, "process_cpu_seconds_total", "counter", "User and system CPU time in seconds.");
    metrics_f64(b, "process_cpu_seconds_total", NULL,
                (double)usage.ru_utime.tv_sec + (double)usage.ru_stime.tv_sec +
                    (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6);
    metrics_head(b, "process_start_time_seconds", "gauge",
                 "Process start time in seconds since the Unix epoch.");
    metrics_f64(b, "process_start_time_seconds", NULL, metrics_start_time_s());
    metrics_gauge(b, "process_open_fds", "Open file descriptors.", fds);
    metrics_gauge(b, "process_max_fds", "Limit of open file descriptors.", files.rlim_cur);
    metrics_gauge(b, "os_fd_used", "Open file descriptors.", fds);
    metrics_gauge(b, "os_fd_limit", "Limit of open file descriptors.", files.rlim_cur);
}
