#include "flags/process_flags.h"

#include <err.h>
#include <string.h>

enum { VERBOSITY_DEBUG = 4 };

void process_flags_add(struct flag_table *table, struct process_flags *p)
{
    const struct flag flags[] = {
        {"Logs and metrics", "log-level", FLAG_STRING, &p->level_name, "info",
         "debug, info, warn or error; overrides --v"},
        {NULL, "v", FLAG_UINT, &p->verbosity, "0", "verbosity; 4 or more is --log-level=debug"},
        {NULL, "logging-format", FLAG_STRING, &p->format_name, "json", "json or text"},
        {NULL, "disabled-metrics", FLAG_CSV, &p->disabled_metrics, "",
         "metrics to leave out of /metrics"},
        {NULL, "vmodule", FLAG_NO_EFFECT, NULL, "",
         "no effect: per-file log levels are not supported"},
        {NULL, "log-flush-frequency", FLAG_NO_EFFECT, NULL, "", "no effect: logs are not buffered"},
        {NULL, "log-json-info-buffer-size", FLAG_NO_EFFECT, NULL, "0",
         "no effect: logs are not buffered"},
        {NULL, "log-text-info-buffer-size", FLAG_NO_EFFECT, NULL, "0",
         "no effect: logs are not buffered"},
        {NULL, "show-hidden-metrics-for-version", FLAG_NO_EFFECT, NULL, "",
         "no effect: no metrics are hidden"},
        {NULL, "profiling", FLAG_NO_EFFECT_BOOL, NULL, "false",
         "always off: /debug/pprof is Go's profiler"},
        {NULL, "contention-profiling", FLAG_NO_EFFECT_BOOL, NULL, "false",
         "always off, like --profiling"},
        {NULL, "log-json-split-stream", FLAG_REFUSED_BOOL, NULL, "false",
         "all logs go to standard error"},
        {NULL, "log-text-split-stream", FLAG_REFUSED_BOOL, NULL, "false",
         "all logs go to standard error"},
        {NULL, "allow-metric-labels", FLAG_REFUSED, NULL, "",
         "relabel in Prometheus, or use --disabled-metrics"},
        {NULL, "allow-metric-labels-manifest", FLAG_REFUSED, NULL, "",
         "relabel in Prometheus, or use --disabled-metrics"},
    };

    flag_table_add(table, flags, ARRAY_LEN(flags));
}

void process_flags_add_tls(struct flag_table *table, struct process_flags *p)
{
    const struct flag flags[] = {
        {"TLS", "tls-min-version", FLAG_STRING, &p->tls_version, "VersionTLS12",
         "oldest TLS version to accept: VersionTLS12 or VersionTLS13"},
        {NULL, "tls-cipher-suites", FLAG_CSV, &p->tls.cipher_suites, "",
         "cipher suites to accept with TLS 1.2, by their IANA names"},
        {NULL, "tls-sni-cert-key", FLAG_LIST, &p->named_certificates, "",
         "certificate selected by server name (SNI): CERT,KEY or CERT,KEY:NAME,*.NAME; may be "
         "repeated"},
        {NULL, "permit-address-sharing", FLAG_NO_EFFECT_BOOL, NULL, "true",
         "always on: ports are bound with SO_REUSEADDR"},
        {NULL, "tls-curve-preferences", FLAG_REFUSED, NULL, "",
         "the key exchange groups are those of OpenSSL"},
        {NULL, "permit-port-sharing", FLAG_REFUSED_BOOL, NULL, "false",
         "give each process its own address or port"},
        {NULL, "disable-http2-serving", FLAG_REFUSED_BOOL, NULL, "false",
         "HTTP/2 is always offered along with HTTP/1.1"},
    };

    flag_table_add(table, flags, ARRAY_LEN(flags));
}

static bool is_given(const char *value)
{
    return value != NULL && value[0] != '\0';
}

static int settle_log(struct process_flags *p, struct kvs_error *error)
{
    const char *format = is_given(p->format_name) ? p->format_name : "json";

    p->level = p->verbosity >= VERBOSITY_DEBUG ? LOG_DEBUG : LOG_INFO;
    if (p->level_name != NULL) {
        int level = log_level_parse(p->level_name);

        if (level < 0) {
            return flag_invalid(error, "log-level", p->level_name,
                                "use debug, info, warn or error");
        }
        p->level = (enum log_level)level;
    }
    if (strcmp(format, "json") != 0 && strcmp(format, "text") != 0) {
        return flag_invalid(error, "logging-format", format, "use json or text");
    }
    p->format = strcmp(format, "json") == 0 ? LOG_FORMAT_JSON : LOG_FORMAT_CONSOLE;
    return 0;
}

static int settle_tls(struct process_flags *p, struct kvs_error *error)
{
    const char *version = is_given(p->tls_version) ? p->tls_version : "VersionTLS12";

    p->tls.named = p->named_certificates.items;
    p->tls.n_named = p->named_certificates.n;
    p->tls.only_tls13 = strcmp(version, "VersionTLS13") == 0;
    if (strcmp(version, "VersionTLS10") == 0 || strcmp(version, "VersionTLS11") == 0) {
        warnx("warning: --tls-min-version=%s: versions before TLS 1.2 are never accepted", version);
    } else if (!p->tls.only_tls13 && strcmp(version, "VersionTLS12") != 0) {
        return flag_invalid(error, "tls-min-version", version, "use VersionTLS12 or VersionTLS13");
    }
    return 0;
}

int process_flags_settle(struct process_flags *p, struct kvs_error *error)
{
    int err = settle_log(p, error);

    return err != 0 ? err : settle_tls(p, error);
}
