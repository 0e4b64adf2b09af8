/* top: the members side by side, drawn anew every few seconds at a terminal; elsewhere once.
 *
 * Rates and latencies are those of the time between two looks at a member's /metrics. */
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "base/clock.h"
#include "commands.h"
#include "interrupt.h"
#include "output.h"
#include "page.h"

enum { MEMBERS_MAX = 64, ASK_MS = 1000 };

static const struct flag top_flags[] = {
    {NULL, "interval", FLAG_LONG_DURATION_MS, NULL, "2s", "refresh interval"},
    FLAG_END,
};

/* Counters as of one look. */
struct sample {
    uint64_t at_ms; /* 0: no answer */
    double reads;
    double writes;
    double fsyncs;
    double fsync_s;
    double commits;
    double commit_s;
    double leader_changes;
    double pending;
    double watchers;
    double slow_watchers;
    double size;
    double in_use;
    double memory;
};

struct row {
    char name[64];
    char endpoint[256];
    char role[16];
    char version[24];
    uint64_t raft_index;
    struct sample now;
    struct sample before;
};

struct screen {
    struct ctl *ctl;
    struct row rows[MEMBERS_MAX];
    size_t n_rows;
    kvs_revision revision;
    uint64_t term;
    char trouble[256]; /* alarms, or why there is no list of members */
    bool live;
    struct termios saved;
};

/* ---- asking ---- */

static double requests(const char *page, const char *method)
{
    char label[64];

    (void)snprintf(label, sizeof label, "grpc_method=\"%s\"", method);
    return page_metric(page, "grpc_server_handled_total", label);
}

static void sample_take(const struct ctl *ctl, struct row *row)
{
    char *page = page_get(ctl, row->endpoint, "/metrics");

    row->before = row->now;
    row->now = (struct sample){0};
    if (page == NULL) {
        return;
    }
    row->now = (struct sample){
        .at_ms = clock_ms(clock_system()),
        .reads = requests(page, "Range"),
        .writes = requests(page, "Put") + requests(page, "DeleteRange") + requests(page, "Txn"),
        .fsyncs = page_metric(page, "etcd_disk_wal_fsync_duration_seconds_count", ""),
        .fsync_s = page_metric(page, "etcd_disk_wal_fsync_duration_seconds_sum", ""),
        .commits = page_metric(page, "etcd_disk_backend_commit_duration_seconds_count", ""),
        .commit_s = page_metric(page, "etcd_disk_backend_commit_duration_seconds_sum", ""),
        .leader_changes = page_metric(page, "etcd_server_leader_changes_seen_total", ""),
        .pending = page_metric(page, "etcd_server_proposals_pending", ""),
        .watchers = page_metric(page, "etcd_debugging_mvcc_watcher_total", ""),
        .slow_watchers = page_metric(page, "etcd_debugging_mvcc_slow_watcher_total", ""),
        .size = page_metric(page, "etcd_mvcc_db_total_size_in_bytes", ""),
        .in_use = page_metric(page, "etcd_mvcc_db_total_size_in_use_in_bytes", ""),
        .memory = page_metric(page, "process_resident_memory_bytes", ""),
    };
    ctl_free(page);
}

static void row_ask(struct screen *s, struct row *row)
{
    const struct kvs_call_options options = {
        .size = sizeof options, .timeout_ms = ASK_MS, .endpoint = row->endpoint};
    const struct kvs_status_req req = {0};
    const struct kvs_status_resp *resp;

    if (*row->endpoint == '\0') {
        (void)snprintf(row->role, sizeof row->role, "unstarted");
        return;
    }
    if (kvs_status_sync(s->ctl->client, &req, &options, &resp, NULL) != 0) {
        (void)snprintf(row->role, sizeof row->role, "no answer");
        row->before = row->now = (struct sample){0};
        return;
    }
    (void)snprintf(row->role, sizeof row->role, "%s",
                   resp->leader == resp->header.member_id ? "leader"
                   : resp->is_learner                     ? "learner"
                   : resp->leader == 0                    ? "no leader"
                                                          : "follower");
    (void)snprintf(row->version, sizeof row->version, "%s",
                   resp->version != NULL ? resp->version : "");
    row->raft_index = resp->raft_index;
    s->term = resp->raft_term > s->term ? resp->raft_term : s->term;
    s->revision = resp->header.revision > s->revision ? resp->header.revision : s->revision;
    for (size_t i = 0; i < resp->n_errors && s->trouble[0] == '\0'; i++) {
        (void)snprintf(s->trouble, sizeof s->trouble, "%s", resp->errors[i]);
    }
    kvs_resp_free(resp);
    sample_take(s->ctl, row);
}

/* A member keeps its row, and so its last sample, as long as it has the same address. */
static void row_place(struct screen *s, size_t at, struct kvs_view name, struct kvs_view endpoint)
{
    struct row fresh = {0};

    (void)snprintf(fresh.name, sizeof fresh.name, "%.*s", (int)name.len, (const char *)name.data);
    (void)snprintf(fresh.endpoint, sizeof fresh.endpoint, "%.*s", (int)endpoint.len,
                   (const char *)endpoint.data);
    if (strcmp(s->rows[at].endpoint, fresh.endpoint) != 0) {
        s->rows[at] = fresh;
    }
}

static void members_ask(struct screen *s)
{
    const struct kvs_call_options options = {.size = sizeof options, .timeout_ms = ASK_MS};
    const struct kvs_member_list_req req = {0};
    const struct kvs_member_list_resp *resp;
    struct kvs_error error;

    s->trouble[0] = '\0';
    if (kvs_member_list_sync(s->ctl->client, &req, &options, &resp, &error) != 0) {
        (void)snprintf(s->trouble, sizeof s->trouble, "%s", error.msg);
        return; /* those of the last time */
    }
    s->n_rows = 0;
    for (size_t i = 0; i < resp->n_members && s->n_rows < MEMBERS_MAX; i++) {
        const struct kvs_member *m = &resp->members[i];
        struct kvs_view endpoint = {0}; /* until it has started and told the others */

        if (m->n_client_urls > 0) {
            endpoint = m->client_urls[0];
        }
        row_place(s, s->n_rows++, m->name, endpoint);
    }
    kvs_resp_free(resp);
}

static void screen_ask(struct screen *s)
{
    members_ask(s);
    for (size_t i = 0; i < s->n_rows; i++) {
        row_ask(s, &s->rows[i]);
    }
}

/* ---- drawing ---- */

/* "-" before there are two samples. */
static const char *text_rate(double now, double before, const struct row *row, char text[TEXT_SIZE])
{
    double s = (double)(row->now.at_ms - row->before.at_ms) / 1000;

    if (row->now.at_ms == 0 || row->before.at_ms == 0 || s <= 0 || now < before) {
        return "-";
    }
    (void)snprintf(text, TEXT_SIZE, "%.0f", (now - before) / s);
    return text;
}

/* The average since the last look; "-" if nothing was written. */
static const char *text_average(double sum, double n, char text[TEXT_SIZE])
{
    if (n <= 0) {
        return "-";
    }
    (void)snprintf(text, TEXT_SIZE, "%.1f ms", sum / n * 1000);
    return text;
}

static void row_draw(const struct row *row, const char *end)
{
    const struct sample *a = &row->before;
    const struct sample *b = &row->now;
    bool known = a->at_ms != 0 && b->at_ms != 0;
    char t[7][TEXT_SIZE];

    (void)printf("%-16.16s %-9s %-8s %8s %8s %8s %8s %9s %9s %8.0f %7.0f %8s%s", row->name,
                 row->role, row->version, text_size((uint64_t)b->size, t[0]),
                 text_size((uint64_t)b->in_use, t[1]), text_rate(b->reads, a->reads, row, t[2]),
                 text_rate(b->writes, a->writes, row, t[3]),
                 text_average(b->fsync_s - a->fsync_s, known ? b->fsyncs - a->fsyncs : 0, t[4]),
                 text_average(b->commit_s - a->commit_s, known ? b->commits - a->commits : 0, t[5]),
                 b->watchers, b->pending, text_size((uint64_t)b->memory, t[6]), end);
}

static void screen_draw(const struct screen *s)
{
    const char *end = s->live ? "\033[K\n" : "\n";
    double changes = 0;
    double slow = 0;

    for (size_t i = 0; i < s->n_rows; i++) {
        const struct sample *now = &s->rows[i].now;

        changes = now->leader_changes > changes ? now->leader_changes : changes;
        slow += now->slow_watchers;
    }
    (void)printf("%srevision %" PRId64 ", term %" PRIu64
                 ", leader changes %.0f, watchers behind %.0f%s%s%s",
                 s->live ? "\033[H" : "", s->revision, s->term, changes, slow,
                 s->trouble[0] != '\0' ? "; " : "", s->trouble, end);
    (void)printf("%-16s %-9s %-8s %8s %8s %8s %8s %9s %9s %8s %7s %8s%s", "MEMBER", "ROLE",
                 "VERSION", "SIZE", "IN USE", "READS/s", "WRITES/s", "FSYNC", "COMMIT", "WATCHERS",
                 "PENDING", "MEMORY", end);
    for (size_t i = 0; i < s->n_rows; i++) {
        row_draw(&s->rows[i], end);
    }
    (void)fputs(s->live ? "\033[J" : "", stdout);
    (void)fflush(stdout);
}

/* A page of its own, which goes when the program does; keys are read one by one. */
static void screen_open(struct screen *s)
{
    struct termios keys;

    s->live = isatty(STDOUT_FILENO) == 1 && isatty(STDIN_FILENO) == 1 &&
              tcgetattr(STDIN_FILENO, &s->saved) == 0;
    if (s->live) {
        keys = s->saved;
        keys.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &keys);
        (void)fputs("\033[?1049h\033[?25l\033[2J", stdout);
    }
}

static void screen_close(struct screen *s)
{
    if (s->live) {
        (void)fputs("\033[?25h\033[?1049l", stdout);
        (void)fflush(stdout);
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &s->saved);
    }
}

/* Until the next look is due; true to end: a signal, or the key q. */
static bool screen_wait(struct screen *s, struct interrupt *interrupt, uint64_t interval_ms)
{
    uint64_t due = clock_ms(clock_system()) + interval_ms;

    for (uint64_t now = clock_ms(clock_system()); now < due; now = clock_ms(clock_system())) {
        struct pollfd fds[2] = {{.fd = interrupt->signal_fd, .events = POLLIN},
                                {.fd = s->live ? STDIN_FILENO : -1, .events = POLLIN}};
        char key = 0;

        if (poll(fds, 2, (int)(due - now)) > 0) {
            if (fds[0].revents != 0 || read(STDIN_FILENO, &key, 1) <= 0 || key == 'q') {
                return true;
            }
        }
    }
    return false;
}

static int top_run(struct ctl *ctl)
{
    struct screen *s;
    struct interrupt interrupt;
    uint64_t interval_ms = ctl_duration_ms(ctl, "interval");
    int code = ctl->n_args == 0 ? interrupt_open(&interrupt)
                                : ctl_fail(EXIT_BAD_ARGS, "top command accepts no arguments");

    if (code == 0 && interval_ms == 0) {
        code = ctl_fail(EXIT_BAD_ARGS, "--interval must be greater than 0");
    }
    if (code != 0 || ctl_client(ctl) == NULL) {
        return code != 0 ? code : EXIT_BAD_CONNECTION;
    }
    s = ctl_alloc(sizeof *s);
    s->ctl = ctl;
    screen_ask(s);
    if (s->n_rows == 0) {
        code = ctl_fail(EXIT_ERROR, "%s", s->trouble[0] != '\0' ? s->trouble : "no members");
        ctl_free(s);
        return code;
    }
    screen_open(s);
    if (s->live) {
        screen_draw(s);
    }
    while (!screen_wait(s, &interrupt, interval_ms)) {
        screen_ask(s);
        screen_draw(s);
        if (!s->live) {
            break;
        }
    }
    screen_close(s);
    ctl_free(s);
    return EXIT_OK;
}

const struct command command_top = {
    "top", "[options]",
    "Shows members, sizes, rates, latencies and watchers; refreshes on a terminal", top_flags,
    top_run};
