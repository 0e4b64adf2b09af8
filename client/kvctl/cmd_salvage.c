/* salvage: a new data directory from a damaged one, and the list of what is lost. */
#include <inttypes.h>
#include <stdio.h>

#include "commands.h"
#include "json.h"
#include "kvstore/salvage.h"
#include "output.h"
#include "quote.h"

static const struct flag salvage_flags[] = {
    {NULL, "data-dir", FLAG_STRING, NULL, "", "Data directory to create"},
    {NULL, "from-wal-dir", FLAG_STRING, NULL, "", "The damaged member's --wal-dir, if it has one"},
    {NULL, "disable-auth", FLAG_BOOL, NULL, "false",
     "Turn authentication off in the new store, for when the user root is lost"},
    FLAG_END,
};

/* The names of a loss's fields in JSON; NULL: it has none. */
static const struct {
    const char *kind;
    const char *name;
    const char *first;
    const char *last;
} fields[] = {
    [KVS_LOSS_KEY] = {"key", "key", "mod_revision", NULL},
    [KVS_LOSS_UNCERTAIN] = {"uncertain", "key", NULL, NULL},
    [KVS_LOSS_ENTRIES] = {"entries", NULL, "first", "last"},
    [KVS_LOSS_LEASE] = {"lease", NULL, "id", "ttl"},
    [KVS_LOSS_USER] = {"user", "name", NULL, NULL},
    [KVS_LOSS_ROLE] = {"role", "name", NULL, NULL},
    [KVS_LOSS_UNKNOWN] = {"unknown", "message", NULL, NULL},
    [KVS_LOSS_HISTORY] = {"history", NULL, "first", "last"},
};

static void print_json(const struct kvs_salvage_report *report)
{
    struct json j = {.out = stdout};

    json_open(&j, NULL, '{');
    json_bool(&j, "complete", report->complete);
    json_bool(&j, "exact", report->exact);
    json_bool(&j, "auth_enabled", report->auth_enabled);
    json_i64(&j, "revision", report->revision);
    json_i64(&j, "keys", report->n_keys);
    json_open(&j, "losses", '[');
    for (size_t i = 0; i < report->n_losses; i++) {
        const struct kvs_loss *l = &report->losses[i];
        bool is_key = l->kind == KVS_LOSS_KEY || l->kind == KVS_LOSS_UNCERTAIN;

        json_open(&j, NULL, '{');
        json_text(&j, "kind", ctl_view(fields[l->kind].kind));
        (is_key ? json_bytes_opt : json_text_opt)(&j, fields[l->kind].name, l->name);
        json_bytes_opt(&j, "range_end", l->range_end);
        json_i64_opt(&j, fields[l->kind].first, l->first);
        json_i64_opt(&j, fields[l->kind].last, l->last);
        json_close(&j, '}');
    }
    json_close(&j, ']');
    json_close(&j, '}');
    (void)putchar('\n');
}

static bool is_open(struct kvs_view bound)
{
    return bound.len == 1 && *(const char *)bound.data == '\0';
}

static void print_uncertain(const struct kvs_loss *l)
{
    if (is_open(l->name) && is_open(l->range_end)) {
        (void)printf("uncertain: all keys");
        return;
    }
    (void)printf("uncertain %s ", l->range_end.len > 0 ? "keys from" : "key");
    quote_put(stdout, l->name);
    if (l->range_end.len > 0 && !is_open(l->range_end)) {
        (void)printf(" to before ");
        quote_put(stdout, l->range_end);
    }
}

static void print_loss(const struct kvs_loss *l)
{
    switch (l->kind) {
    case KVS_LOSS_KEY:
    case KVS_LOSS_USER:
    case KVS_LOSS_ROLE:
        (void)printf("lost %s ", fields[l->kind].kind);
        quote_put(stdout, l->name);
        if (l->kind == KVS_LOSS_KEY) {
            (void)printf(", written at revision %" PRId64, l->first);
        }
        break;
    case KVS_LOSS_UNCERTAIN:
        print_uncertain(l);
        break;
    case KVS_LOSS_ENTRIES:
        (void)printf("lost log entries %" PRId64 " to %" PRId64, l->first, l->last);
        break;
    case KVS_LOSS_LEASE:
        (void)printf("lost lease %016" PRIx64 "; granted again for %" PRId64 "s, with its keys",
                     (uint64_t)l->first, l->last);
        break;
    case KVS_LOSS_UNKNOWN:
        (void)printf("unknown: %.*s", (int)l->name.len, (const char *)l->name.data);
        break;
    case KVS_LOSS_HISTORY:
        (void)printf("lost history of revisions %" PRId64 " to %" PRId64, l->first, l->last);
        break;
    }
    (void)putchar('\n');
}

static void print_text(const struct kvs_salvage_report *report, const char *dir)
{
    for (size_t i = 0; i < report->n_losses; i++) {
        print_loss(&report->losses[i]);
    }
    (void)printf("Wrote %s with %" PRId64 " keys at revision %" PRId64 ". Authentication is %s.\n",
                 dir, report->n_keys, report->revision, report->auth_enabled ? "on" : "off");
    (void)puts(report->n_losses == 0 ? "Nothing is lost."
               : report->exact       ? "Nothing else is lost."
                                     : "More may be lost: see the lines with \"uncertain\" and "
                                       "\"unknown\".");
}

static int salvage_run(struct ctl *ctl)
{
    const struct kvs_salvage_options options = {.size = sizeof options,
                                                .from_dir = ctl->args[0],
                                                .from_wal_dir = ctl_string(ctl, "from-wal-dir"),
                                                .data_dir = ctl_string(ctl, "data-dir"),
                                                .disable_auth = ctl_bool(ctl, "disable-auth")};
    struct kvs_salvage_report *report;
    struct kvs_error error;
    int code = printer_check(ctl, ctl->printer == &printer_simple || ctl->printer == &printer_json);

    if (code != 0) {
        return code;
    }
    if (ctl->n_args != 1 || *options.data_dir == '\0') {
        return ctl_fail(EXIT_BAD_ARGS,
                        "salvage takes the damaged data directory or snapshot as its argument, "
                        "and the new one as --data-dir");
    }
    if (kvs_salvage(&options, &report, &error) != 0) {
        return ctl_fail_kvs(&error);
    }
    if (ctl->printer == &printer_json) {
        print_json(report);
    } else {
        print_text(report, options.data_dir);
    }
    kvs_salvage_report_free(report);
    return EXIT_OK;
}

const struct command command_salvage = {
    "salvage", "<damaged data directory or snapshot> --data-dir <new one>",
    "Writes a new data directory from all that is intact in a damaged one, and lists what is lost",
    salvage_flags, salvage_run};
