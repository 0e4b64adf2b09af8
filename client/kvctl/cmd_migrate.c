/* migrate: a running etcd moves to a cluster of kvstored that was made from a copy of it.
 *
 *   catching up -> [no more writes] -> comparing -> following -> [etcd has stopped]
 *
 * In brackets: with --cut-over. Changes are followed all the time, also while keys are compared,
 * and after any failure from wherever the target is then. */
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "commands.h"
#include "endpoints.h"
#include "interrupt.h"
#include "lease_copies.h"
#include "progress.h"
#include "replay.h"
#include "same_keys.h"

enum {
    LOOK_MS = 500,      /* how often the source is asked where it is */
    LEASES_MS = 10000,  /* ... which leases it has */
    GONE_MS = 3000,     /* unreachable for so long: it has stopped */
    ASK_MS = 2000,      /* for a simple question */
    WAIT_MS = 200,      /* for changes, and between attempts */
    ATTEMPTS_MAX = 10,  /* in a row without a change that got through */
    MIGRATE_GO_ON = -1, /* beside exit codes */
    MIGRATE_AGAIN = -2,
};

static const struct flag migrate_flags[] = {
    {NULL, "from", FLAG_STRING, NULL, "", "endpoints of the etcd that moves, comma-separated"},
    {NULL, "from-cacert", FLAG_STRING, NULL, "", "CA file to verify it with (that of --cacert)"},
    {NULL, "from-cert", FLAG_STRING, NULL, "", "client certificate for it (that of --cert)"},
    {NULL, "from-key", FLAG_STRING, NULL, "", "its key (that of --key)"},
    {NULL, "from-user", FLAG_STRING, NULL, "", "its username[:password]"},
    {NULL, "cut-over", FLAG_BOOL, NULL, "false",
     "once everything is copied, let etcd refuse writes, compare, and end when it has stopped"},
    FLAG_END,
};

enum phase { CATCHING_UP, FROZEN, COMPARING, FOLLOWING };

/* On a thread of its own: changes go on. */
struct comparison {
    pthread_t thread;
    struct kvs_client *from;
    struct kvs_client *to;
    struct same_keys keys;
    atomic_bool done;
};

struct migrate {
    struct ctl *ctl;
    struct kvs_client *from;
    struct kvs_client *to;
    struct endpoints endpoints; /* of the target */
    struct interrupt interrupt;
    struct lease_copies leases;
    struct replay replay;
    struct comparison comparison;
    struct progress progress;
    enum phase phase;
    bool cut_over;
    kvs_revision source; /* as of the last look */
    uint64_t looked_ms;
    uint64_t leases_ms;
    uint64_t lost_ms; /* since when it does not answer; 0: it does */
};

static uint64_t now_ms(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static void say(struct migrate *m, const char *text)
{
    progress_clear(&m->progress);
    (void)puts(text);
    (void)fflush(stdout);
}

/* ---- where they are ---- */

static int ask_revision(struct kvs_client *client, kvs_revision *ret, struct kvs_error *ret_error)
{
    const struct kvs_call_options options = {.size = sizeof options, .timeout_ms = ASK_MS};
    const struct kvs_range_req req = {.key = {"", 1}, .count_only = true};
    const struct kvs_range_resp *resp;
    int err = kvs_range_sync(client, &req, &options, &resp, ret_error);

    if (err == 0) {
        *ret = resp->header.revision;
        kvs_resp_free(resp);
    }
    return err;
}

/* Until it answers: new members may only be starting. */
static int
wait_revision(struct migrate *m, struct kvs_client *client, const char *who, kvs_revision *ret)
{
    struct kvs_error error;
    bool said = false;

    while (ask_revision(client, ret, &error) != 0) {
        if (error.code == KVS_E_PERMISSION || error.code == KVS_E_TLS ||
            error.code == KVS_E_AUTH_FAILED || error.code == KVS_E_PERMISSION_DENIED) {
            return ctl_fail_kvs(&error);
        }
        if (!said) {
            (void)fprintf(stderr, "waiting for %s: %s\n", who, error.msg);
            said = true;
        }
        if (interrupt_came(&m->interrupt, WAIT_MS)) {
            return EXIT_INTERRUPTED;
        }
    }
    return 0;
}

/* ---- comparing ---- */

static void *comparison_run(void *arg)
{
    struct comparison *c = arg;

    (void)same_keys_run(&c->keys, c->from, c->to, NULL, NULL);
    atomic_store(&c->done, true);
    return NULL;
}

static int comparison_begin(struct migrate *m, kvs_revision revision)
{
    struct comparison *c = &m->comparison;

    same_keys_fini(&c->keys);
    *c = (struct comparison){.from = m->from, .to = m->to, .keys.revision = revision};
    return pthread_create(&c->thread, NULL, comparison_run, c) == 0
               ? MIGRATE_GO_ON
               : ctl_fail(EXIT_ERROR, "cannot start a thread");
}

static int comparison_end(struct migrate *m)
{
    const struct same_keys *keys = &m->comparison.keys;
    char text[256];

    (void)pthread_join(m->comparison.thread, NULL);
    if (keys->error.code != 0) {
        progress_clear(&m->progress);
        (void)fprintf(stderr, "comparing again: %s\n", keys->error.msg);
        return comparison_begin(m, replay_done(&m->replay));
    }
    if (keys->different != NULL) {
        progress_clear(&m->progress);
        return ctl_fail(EXIT_ERROR,
                        "the stores differ at revision %" PRId64
                        ", first in the key %s. Begin again "
                        "with a new copy",
                        keys->revision, keys->different);
    }
    (void)snprintf(text, sizeof text,
                   "the same %" PRId64 " keys in both at revision %" PRId64 ", hash %016" PRIx64,
                   keys->n_same, keys->revision, keys->hash);
    say(m, text);
    if (m->cut_over) {
        say(m, "etcd can be stopped now");
    }
    m->phase = FOLLOWING;
    return MIGRATE_GO_ON;
}

/* ---- phases ---- */

/* An etcd that believes to be full takes no puts; reads, and what ends by itself, go on. */
static int freeze(struct migrate *m)
{
    struct kvs_alarm_req req = {.action = KVS_ALARM_GET};
    const struct kvs_alarm_list_resp *resp;
    struct kvs_error error;
    int err = kvs_alarm_sync(m->from, &req, NULL, &resp, &error);

    if (err == 0) {
        req = (struct kvs_alarm_req){.action = KVS_ALARM_ACTIVATE,
                                     .type = KVS_ALARM_NOSPACE,
                                     .member_id = resp->header.member_id};
        kvs_resp_free(resp);
        err = kvs_alarm_sync(m->from, &req, NULL, &resp, &error);
    }
    if (err != 0) {
        progress_clear(&m->progress);
        return ctl_fail_kvs(&error);
    }
    kvs_resp_free(resp);
    say(m, "etcd refuses writes from now on (alarm NOSPACE; etcdctl alarm disarm takes it back)");
    m->phase = FROZEN;
    m->looked_ms = 0;
    return MIGRATE_GO_ON;
}

static int copy_leases(struct migrate *m)
{
    struct kvs_error error;
    int err = lease_copies_sync(&m->leases, &error);

    m->leases_ms = now_ms();
    if (err != 0) {
        progress_clear(&m->progress);
        (void)fprintf(stderr, "cannot copy the leases yet: %s\n", error.msg);
    }
    return err;
}

static int caught_up(struct migrate *m)
{
    char text[128];

    if (m->phase == CATCHING_UP) {
        (void)snprintf(text, sizeof text, "copied up to revision %" PRId64, m->source);
        say(m, text);
        if (m->cut_over) {
            return freeze(m);
        }
    }
    if (copy_leases(m) != 0) {
        return MIGRATE_GO_ON;
    }
    m->phase = COMPARING;
    return comparison_begin(m, m->source);
}

static int source_is_lost(struct migrate *m, const struct kvs_error *error)
{
    char text[128];
    uint64_t now = now_ms();

    if (m->lost_ms == 0) {
        m->lost_ms = now;
    }
    if (now - m->lost_ms < GONE_MS) {
        return MIGRATE_GO_ON;
    }
    if (m->cut_over && m->phase == FOLLOWING) {
        (void)snprintf(text, sizeof text, "etcd has stopped; its last revision here is %" PRId64,
                       replay_done(&m->replay));
        say(m, text);
        return EXIT_OK;
    }
    progress_clear(&m->progress);
    (void)fprintf(stderr, "waiting for etcd: %s\n", error->msg);
    m->lost_ms = now;
    return MIGRATE_GO_ON;
}

static int look(struct migrate *m)
{
    struct kvs_error error;

    if (m->phase == COMPARING && atomic_load(&m->comparison.done)) {
        return comparison_end(m);
    }
    if (now_ms() - m->looked_ms < LOOK_MS) {
        return MIGRATE_GO_ON;
    }
    m->looked_ms = now_ms();
    if (ask_revision(m->from, &m->source, &error) != 0) {
        return source_is_lost(m, &error);
    }
    m->lost_ms = 0;
    progress_show(&m->progress, (uint64_t)replay_done(&m->replay), (uint64_t)m->source);
    if (m->phase <= FROZEN && replay_done(&m->replay) >= m->source) {
        return caught_up(m);
    }
    if (m->phase == FOLLOWING && now_ms() - m->leases_ms > LEASES_MS) {
        (void)copy_leases(m);
    }
    return MIGRATE_GO_ON;
}

/* ---- following ---- */

static int take_events(struct migrate *m, const struct kvs_watch_resp *resp)
{
    for (size_t at = 0, next; at < resp->n_events; at = next) {
        next = at + 1;
        while (next < resp->n_events &&
               resp->events[next].kv.mod_revision == resp->events[at].kv.mod_revision) {
            next++;
        }
        if (!replay_revision(&m->replay, &resp->events[at], next - at)) {
            return MIGRATE_AGAIN;
        }
    }
    return MIGRATE_GO_ON;
}

static int step(struct migrate *m, struct kvs_watch_reader *reader)
{
    const struct kvs_watch_resp *resp;
    struct kvs_error error;
    int err = kvs_watch_reader_next(reader, WAIT_MS, &resp, &error);
    int code = MIGRATE_GO_ON;

    if (err == 0) {
        code = take_events(m, resp);
        kvs_resp_free(resp);
    } else if (err == KVS_E_COMPACTED) {
        progress_clear(&m->progress);
        return ctl_fail(EXIT_ERROR,
                        "etcd no longer has the changes after revision %" PRId64
                        ", where the target "
                        "is. Make its members from a new copy: kvctl snapshot save, then restore",
                        m->replay.sent);
    } else if (err != KVS_E_TIMEOUT) {
        return MIGRATE_AGAIN;
    }
    if (interrupt_came(&m->interrupt, 0)) {
        return EXIT_INTERRUPTED;
    }
    return code == MIGRATE_GO_ON ? look(m) : code;
}

/* The target's leader, or anybody who answers: it will say what is wrong. */
static const char *best_endpoint(struct migrate *m)
{
    const char *best = m->endpoints.names[0];

    for (size_t i = 0; i < m->endpoints.count; i++) {
        const struct kvs_call_options options = {
            .size = sizeof options, .timeout_ms = ASK_MS, .endpoint = m->endpoints.names[i]};
        const struct kvs_status_req req = {0};
        const struct kvs_status_resp *resp;

        if (kvs_status_sync(m->to, &req, &options, &resp, NULL) == 0) {
            bool leads = resp->leader == resp->header.member_id;

            kvs_resp_free(resp);
            best = m->endpoints.names[i];
            if (leads) {
                break;
            }
        }
    }
    return best;
}

/* From where the target is, until something fails or it is over. */
static int follow(struct migrate *m, kvs_revision from)
{
    const struct kvs_watch_create_req req = {
        .key = {"", 1}, .range_end = {"", 1}, .start_revision = from, .prev_kv = true};
    struct kvs_watch_reader *reader;
    int code = MIGRATE_GO_ON;

    replay_begin(&m->replay, best_endpoint(m), from);
    if (kvs_watch_reader_open(m->from, &req, 0, &reader) != 0) {
        return ctl_fail(EXIT_ERROR, "out of memory");
    }
    while (code == MIGRATE_GO_ON) {
        code = step(m, reader);
    }
    kvs_watch_reader_close(reader);
    return code;
}

/* What passes, and what has to be seen to. */
static bool is_passing(int err)
{
    static const int codes[] = {0,
                                KVS_E_AGAIN,
                                KVS_E_BUSY,
                                KVS_E_CONNECT,
                                KVS_E_UNAVAILABLE,
                                KVS_E_DEADLINE_EXCEEDED,
                                KVS_E_TIMEOUT,
                                KVS_E_TIMEOUT_LEADER_FAIL,
                                KVS_E_TIMEOUT_CONNECTION_LOST,
                                KVS_E_NO_LEADER,
                                KVS_E_NOT_LEADER,
                                KVS_E_LEADER_CHANGED,
                                KVS_E_TOO_MANY_REQUESTS,
                                KVS_E_STOPPED,
                                KVS_E_UNHEALTHY};

    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        if (codes[i] == err) {
            return true;
        }
    }
    return false;
}

static int run(struct migrate *m)
{
    kvs_revision last = 0;
    unsigned attempts = 0;

    for (;;) {
        struct kvs_error error;
        kvs_revision target;
        int code = wait_revision(m, m->from, "etcd", &m->source);

        if (code == 0) {
            code = wait_revision(m, m->to, "the target", &target);
        }
        if (code != 0) {
            return code;
        }
        if (target > m->source) {
            return ctl_fail(EXIT_ERROR,
                            "the target is at revision %" PRId64 ", etcd only at %" PRId64
                            ": it is no copy of it",
                            target, m->source);
        }
        code = follow(m, target);
        (void)replay_wait(&m->replay, &error);
        attempts = replay_done(&m->replay) > last ? 0 : attempts + 1;
        last = replay_done(&m->replay);
        if (code != MIGRATE_AGAIN) {
            return code;
        }
        if (!is_passing(error.code) || attempts > ATTEMPTS_MAX) {
            progress_clear(&m->progress);
            return ctl_fail_kvs(&error);
        }
        if (interrupt_came(&m->interrupt, WAIT_MS)) {
            return EXIT_INTERRUPTED;
        }
    }
}

/* ---- the command ---- */

static const char *either(struct ctl *ctl, const char *name, const char *other)
{
    const char *text = ctl_string(ctl, name);

    text = *text != '\0' ? text : ctl_string(ctl, other);
    return *text != '\0' ? text : NULL;
}

static struct kvs_client *open_source(struct ctl *ctl)
{
    struct kvs_client_options options;
    struct ctl_user user = {.password = NULL};
    struct kvs_client *client;
    struct kvs_error error;
    int err;

    ctl_client_options(ctl, &options);
    options.endpoints = ctl_string(ctl, "from");
    options.tls.ca_file = either(ctl, "from-cacert", "cacert");
    options.tls.cert_file = either(ctl, "from-cert", "cert");
    options.tls.key_file = either(ctl, "from-key", "key");
    if (!ctl_take_user(&user, ctl_string(ctl, "from-user"), "", &options)) {
        return NULL;
    }
    err = kvs_client_open(&options, &client, &error);
    ctl_free(user.password);
    if (err != 0) {
        (void)ctl_fail(EXIT_BAD_CONNECTION, "%s", error.msg);
        return NULL;
    }
    return client;
}

static int migrate(struct migrate *m)
{
    struct kvs_error error;
    kvs_revision target;
    int code = wait_revision(m, m->to, "the target", &target);

    if (code != 0) {
        return code;
    }
    if (lease_copies_init(&m->leases, m->from, m->to, &error) != 0) {
        return ctl_fail_kvs(&error);
    }
    replay_init(&m->replay, m->to, &m->leases);
    progress_begin(&m->progress, "Copying revisions", false);
    code = run(m);
    if (m->phase == COMPARING) {
        (void)pthread_join(m->comparison.thread, NULL);
    }
    if (code == EXIT_INTERRUPTED) {
        progress_clear(&m->progress);
        (void)fprintf(stderr,
                      "stopped at revision %" PRId64 "; the same command goes on from there\n",
                      replay_done(&m->replay));
    }
    return code;
}

static int migrate_run(struct ctl *ctl)
{
    struct migrate m = {.ctl = ctl, .cut_over = ctl_bool(ctl, "cut-over")};
    int code;

    if (ctl->n_args != 0 || *ctl_string(ctl, "from") == '\0') {
        return ctl_fail(EXIT_BAD_ARGS, "migrate takes no arguments, and --from with the endpoints "
                                       "of etcd; --endpoints are those of kvstored");
    }
    code = interrupt_open(&m.interrupt);
    if (code != 0) {
        return code;
    }
    m.from = open_source(ctl);
    code = m.from != NULL ? endpoints_get(ctl, &m.endpoints) : EXIT_BAD_CONNECTION;
    m.to = ctl->client;
    if (code == 0) {
        code = m.endpoints.count > 0 ? migrate(&m) : ctl_fail(EXIT_BAD_ARGS, "no endpoints");
    }
    kvs_client_close(m.from);
    kvs_client_close(ctl->client); /* ends the callbacks that know `m` */
    ctl->client = NULL;
    if (m.replay.to != NULL) {
        replay_fini(&m.replay);
    }
    endpoints_free(&m.endpoints);
    lease_copies_fini(&m.leases);
    same_keys_fini(&m.comparison.keys);
    return code;
}

const struct command command_migrate = {
    "migrate", "--from=ETCD [options]",
    "Follows a running etcd into a cluster that was restored from its snapshot", migrate_flags,
    migrate_run};
