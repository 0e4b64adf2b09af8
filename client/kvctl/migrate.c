#include "migrate.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "auth_copy.h"
#include "base/clock.h"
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

enum phase { CATCHING_UP, FROZEN, COMPARING, COMPARED, FOLLOWING };

/* On a thread of its own: changes go on. */
struct comparison {
    pthread_t thread;
    struct kvs_client *from;
    struct kvs_client *to;
    struct same_keys keys;
    atomic_bool done;
};

struct migrate {
    struct kvs_client *from;
    struct kvs_client *to;
    struct endpoints endpoints; /* of the target */
    struct interrupt *interrupt;
    struct auth_copy auth;
    struct lease_copies leases;
    struct replay replay;
    struct comparison comparison;
    struct progress progress;
    enum phase phase;
    bool cut_over;
    bool auth_given_up;
    kvs_revision source; /* as of the last look */
    uint64_t looked_ms;
    uint64_t leases_ms;
    uint64_t lost_ms; /* since when it does not answer; 0: it does */
};

static void say(struct migrate *m, const char *text)
{
    progress_clear(&m->progress);
    (void)puts(text);
    (void)fflush(stdout);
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

static bool is_login_refused(int err)
{
    return err == KVS_E_AUTH_FAILED || err == KVS_E_PERMISSION_DENIED || err == KVS_E_USER_EMPTY ||
           err == KVS_E_USER_NOT_FOUND;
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
            is_login_refused(error.code)) {
            return ctl_fail_kvs(&error);
        }
        if (!said) {
            (void)fprintf(stderr, "waiting for %s: %s\n", who, error.msg);
            said = true;
        }
        if (interrupt_came(m->interrupt, WAIT_MS)) {
            return EXIT_INTERRUPTED;
        }
    }
    return 0;
}

/* ---- users and roles ---- */

static int users_failed(struct migrate *m, const struct kvs_error *error)
{
    const char *advice =
        !is_login_refused(error->code) ? "Try again, or start over from a new snapshot"
        : m->auth.to_failed ? "Run this again with a --user that etcd now accepts as root"
                            : "Run this again with a --from-user that has the role root";

    if (m->phase == FOLLOWING && !m->auth.behind && !is_login_refused(error->code)) {
        return MIGRATE_AGAIN; /* etcd is expected to stop */
    }
    progress_clear(&m->progress);
    if (is_passing(error->code)) {
        (void)fprintf(stderr, "cannot copy users and roles yet: %s\n", error->msg);
        return MIGRATE_AGAIN;
    }
    if (!m->cut_over && !m->auth.behind) { /* a user who may only read can follow the keys */
        (void)fprintf(stderr, "users and roles are not copied: %s\n", error->msg);
        m->auth_given_up = true;
        return MIGRATE_GO_ON;
    }
    return ctl_fail(EXIT_ERROR, "cannot finish copying users and roles: %s. %s", error->msg,
                    advice);
}

/* MIGRATE_AGAIN: not now, but it may work later. */
static int copy_users(struct migrate *m)
{
    bool was_left_off = m->auth.left_off;
    struct kvs_error error;
    char text[128];

    if (m->auth_given_up) {
        return MIGRATE_GO_ON;
    }
    if (auth_copy_sync(&m->auth, &error) != 0) {
        return users_failed(m, &error);
    }
    if (m->auth.n_changes > 0) {
        (void)snprintf(text, sizeof text, "copied users and roles (changes: %u)",
                       m->auth.n_changes);
        say(m, text);
    }
    if (m->auth.left_off && !was_left_off) {
        say(m, "authentication is on in etcd; --cut-over turns it on in the target");
    }
    return MIGRATE_GO_ON;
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
    if (pthread_create(&c->thread, NULL, comparison_run, c) != 0) {
        return ctl_fail(EXIT_ERROR, "cannot start a thread");
    }
    m->phase = COMPARING;
    return MIGRATE_GO_ON;
}

static int comparison_end(struct migrate *m)
{
    const struct same_keys *keys = &m->comparison.keys;
    char text[256];

    (void)pthread_join(m->comparison.thread, NULL);
    m->phase = COMPARED;
    if (keys->error.code != 0) {
        progress_clear(&m->progress);
        (void)fprintf(stderr, "comparing again: %s\n", keys->error.msg);
        return comparison_begin(m, replay_done(&m->replay));
    }
    if (keys->different != NULL) {
        progress_clear(&m->progress);
        return ctl_fail(EXIT_ERROR,
                        "the stores differ at revision %" PRId64
                        ", first in the key %s. Start over from a new snapshot",
                        keys->revision, keys->different);
    }
    (void)snprintf(text, sizeof text,
                   "the same %" PRId64 " keys in both at revision %" PRId64 ", hash %016" PRIx64,
                   keys->n_same, keys->revision, keys->hash);
    say(m, text);
    m->looked_ms = 0;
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
    say(m, "etcd refuses writes from now on (alarm NOSPACE; to undo, run etcdctl alarm disarm)");
    m->phase = FROZEN;
    m->looked_ms = 0;
    return MIGRATE_GO_ON;
}

static int copy_leases(struct migrate *m)
{
    struct kvs_error error;
    int err = replay_wait(&m->replay, &error);

    if (err == 0) {
        err = lease_copies_sync(&m->leases, &error);
    }
    m->leases_ms = clock_ms(clock_system());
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
        /* Before etcd refuses writes, which is then for a shorter time; but only if a revision has
         * shown that the target is a copy. */
        int code = m->replay.guard != NULL ? copy_users(m) : MIGRATE_GO_ON;

        if (code != MIGRATE_GO_ON) {
            return code == MIGRATE_AGAIN ? MIGRATE_GO_ON : code;
        }
        (void)snprintf(text, sizeof text, "copied up to revision %" PRId64, m->source);
        say(m, text);
        if (m->cut_over) {
            return freeze(m);
        }
    }
    if (copy_leases(m) != 0) {
        return MIGRATE_GO_ON;
    }
    return comparison_begin(m, m->source);
}

static int compared(struct migrate *m)
{
    int code = copy_users(m);

    if (code != MIGRATE_GO_ON) {
        return code == MIGRATE_AGAIN ? MIGRATE_GO_ON : code;
    }
    if (m->auth.copied.revision == 0 && !m->auth_given_up) {
        say(m, "this etcd does not report changes of users and roles: later ones are not copied");
    }
    if (m->cut_over) {
        say(m, "etcd can be stopped now");
    }
    m->phase = FOLLOWING;
    return MIGRATE_GO_ON;
}

static int following(struct migrate *m)
{
    int code = m->auth.copied.revision != 0 ? copy_users(m) : MIGRATE_GO_ON;

    if (clock_ms(clock_system()) - m->leases_ms > LEASES_MS) {
        (void)copy_leases(m);
    }
    return code == MIGRATE_AGAIN ? MIGRATE_GO_ON : code;
}

static int source_has_stopped(struct migrate *m)
{
    struct kvs_error error;
    char text[128];

    if (replay_wait(&m->replay, &error) != 0 || replay_done(&m->replay) < m->source ||
        m->auth.behind) {
        progress_clear(&m->progress);
        return ctl_fail(
            EXIT_ERROR,
            "etcd has stopped before its last changes were copied: start it, and run this again");
    }
    (void)snprintf(text, sizeof text, "etcd has stopped; its last revision here is %" PRId64,
                   replay_done(&m->replay));
    say(m, text);
    return EXIT_OK;
}

static int source_is_lost(struct migrate *m, const struct kvs_error *error)
{
    uint64_t now = clock_ms(clock_system());

    if (is_login_refused(error->code)) {
        progress_clear(&m->progress);
        return ctl_fail(
            EXIT_ERROR,
            "etcd no longer accepts the login: %s. Run this again with another --from-user",
            error->msg);
    }
    if (m->lost_ms == 0) {
        m->lost_ms = now;
    }
    if (now - m->lost_ms < GONE_MS) {
        return MIGRATE_GO_ON;
    }
    if (m->cut_over && m->phase == FOLLOWING) {
        return source_has_stopped(m);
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
    if (clock_ms(clock_system()) - m->looked_ms < LOOK_MS) {
        return MIGRATE_GO_ON;
    }
    m->looked_ms = clock_ms(clock_system());
    if (ask_revision(m->from, &m->source, &error) != 0) {
        return source_is_lost(m, &error);
    }
    m->lost_ms = 0;
    progress_show(&m->progress, (uint64_t)replay_done(&m->replay), (uint64_t)m->source);
    if (m->phase <= FROZEN && replay_done(&m->replay) >= m->source) {
        return caught_up(m);
    }
    return m->phase == COMPARED    ? compared(m)
           : m->phase == FOLLOWING ? following(m)
                                   : MIGRATE_GO_ON;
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
                        ", the target's revision. Recreate its members from a new snapshot: kvctl "
                        "snapshot save, then restore",
                        m->replay.sent);
    } else if (err != KVS_E_TIMEOUT) {
        return MIGRATE_AGAIN;
    }
    if (interrupt_came(m->interrupt, 0)) {
        return EXIT_INTERRUPTED;
    }
    if (replay_failed(&m->replay)) {
        return MIGRATE_AGAIN;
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

static int change_failed(struct migrate *m, const struct kvs_error *error)
{
    bool too_large = error->code == KVS_E_TOO_MANY_OPS || error->code == KVS_E_REQUEST_TOO_LARGE ||
                     error->code == KVS_E_TOO_LONG;

    progress_clear(&m->progress);
    if (!too_large && error->code != KVS_E_DUPLICATE_KEY && error->code != KVS_E_AGAIN) {
        return ctl_fail_kvs(error);
    }
    return ctl_fail(EXIT_ERROR, "cannot copy revision %" PRId64 ": %s. %s",
                    replay_done(&m->replay) + 1, error->msg,
                    too_large ? "Raise the target's --max-txn-ops and --max-request-bytes and run "
                                "this again, or start over from a new snapshot"
                              : "Start over from a new snapshot");
}

static int run(struct migrate *m)
{
    kvs_revision last = 0;
    unsigned attempts = 0;

    for (;;) {
        struct kvs_error error;
        kvs_revision target = 0;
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
                            ": the target is not a copy of this etcd",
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
            return change_failed(m, &error);
        }
        if (interrupt_came(m->interrupt, WAIT_MS)) {
            return EXIT_INTERRUPTED;
        }
    }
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
        (void)fprintf(stderr, "stopped at revision %" PRId64 "; run the same command to resume\n",
                      replay_done(&m->replay));
    }
    return code;
}

int migrate_stores(const struct migrate_setup *setup)
{
    struct migrate m = {
        .from = setup->from,
        .to = setup->to,
        .endpoints = setup->to_endpoints,
        .auth = {.from = setup->from,
                 .from_options = &setup->from_options,
                 .from_endpoints = &setup->from_endpoints,
                 .to = setup->to,
                 .to_endpoints = &setup->to_endpoints,
                 .may_enable = setup->cut_over},
        .interrupt = setup->interrupt,
        .cut_over = setup->cut_over,
    };
    int code = migrate(&m);

    kvs_client_close(m.from);
    kvs_client_close(m.to); /* ends the callbacks that know `m` */
    if (m.replay.to != NULL) {
        replay_fini(&m.replay);
    }
    lease_copies_fini(&m.leases);
    same_keys_fini(&m.comparison.keys);
    return code;
}
