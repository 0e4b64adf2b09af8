/* make-mirror: copies keys and their values to another cluster, then every change, until it is
 * interrupted. Revisions and leases are the destination's own. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "commands.h"
#include "interrupt.h"

enum { TXN_BYTES = 1 << 20, WAIT_MS = 200, TELL_S = 30 };

static const struct flag mirror_flags[] = {
    {NULL, "prefix", FLAG_STRING, NULL, "", "Key-value prefix to mirror"},
    {NULL, "rev", FLAG_I64, NULL, "0", "Copy no keys, only the changes from this revision on"},
    {NULL, "max-txn-ops", FLAG_U64, NULL, "128",
     "Maximum number of operations in a transaction at the destination"},
    {NULL, "dest-prefix", FLAG_STRING, NULL, "", "Destination prefix that replaces --prefix"},
    {NULL, "no-dest-prefix", FLAG_BOOL, NULL, "false", "Remove --prefix from the copied keys"},
    {NULL, "dest-cacert", FLAG_STRING, NULL, "",
     "CA file to verify the destination's servers with"},
    {NULL, "dest-cert", FLAG_STRING, NULL, "", "Client certificate file for the destination"},
    {NULL, "dest-key", FLAG_STRING, NULL, "", "Client key file for the destination"},
    {NULL, "dest-user", FLAG_STRING, NULL, "", "username[:password] for the destination"},
    {NULL, "dest-password", FLAG_STRING, NULL, "", "Password for the destination"},
    {NULL, "dest-insecure-transport", FLAG_BOOL, NULL, "true",
     "Do not use TLS for a destination without a scheme"},
    FLAG_END,
};

struct mirror {
    struct ctl *ctl;
    struct kvs_client *to;
    struct interrupt interrupt;
    struct kvs_view prefix;
    struct kvs_view dest_prefix;
    struct kvs_txn_builder *txn;
    uint64_t n_ops; /* in it */
    uint64_t ops_max;
    size_t bytes;
    uint64_t total;
    time_t told;
    kvs_revision next; /* revision to follow from */
};

/* ---- writing ---- */

static int mirror_commit(struct mirror *m)
{
    const struct kvs_txn_req *req;
    const struct kvs_txn_resp *resp;
    struct kvs_error error;
    int code = EXIT_OK;

    if (m->n_ops == 0) {
        return EXIT_OK;
    }
    req = kvs_txn_builder_req(m->txn);
    if (req == NULL) {
        return ctl_fail(EXIT_ERROR, "out of memory");
    }
    if (kvs_txn_sync(m->to, req, NULL, &resp, &error) != 0) {
        code = ctl_fail_kvs(&error);
    } else {
        kvs_resp_free(resp);
        m->total += m->n_ops;
    }
    kvs_txn_builder_free(m->txn);
    m->txn = kvs_txn_builder_new();
    m->n_ops = 0;
    m->bytes = 0;
    return m->txn != NULL ? code : ctl_fail(EXIT_ERROR, "out of memory");
}

static int mirror_add(struct mirror *m, const struct kvs_kv *kv, bool deleted)
{
    struct kvs_view rest = {(const char *)kv->key.data + m->prefix.len,
                            kv->key.len - m->prefix.len};
    size_t len = m->dest_prefix.len + rest.len;
    char *key = ctl_alloc(len);
    struct kvs_op op = {.type = KVS_OP_PUT, .u.put = {.key = {key, len}, .value = kv->value}};

    if (m->dest_prefix.len > 0) {
        memcpy(key, m->dest_prefix.data, m->dest_prefix.len);
    }
    memcpy(key + m->dest_prefix.len, rest.data, rest.len);
    if (deleted) {
        op = (struct kvs_op){.type = KVS_OP_DELETE, .u.del.key = {key, len}};
    }
    kvs_txn_builder_then(m->txn, &op);
    ctl_free(key);
    m->n_ops++;
    m->bytes += len + kv->value.len;
    return m->n_ops == m->ops_max || m->bytes >= TXN_BYTES ? mirror_commit(m) : EXIT_OK;
}

/* etcdctl's: now and then the number of changes, alone. */
static void mirror_tell(struct mirror *m)
{
    time_t now = time(NULL);

    if (now - m->told >= TELL_S) {
        m->told = now;
        (void)printf("%" PRIu64 "\n", m->total);
        (void)fflush(stdout);
    }
}

/* ---- reading ---- */

static void mirror_range(const struct mirror *m, struct kvs_view *ret_key, struct kvs_view *ret_end)
{
    static const struct kvs_view all = {"", 1};

    *ret_key = m->prefix.len > 0 ? m->prefix : all;
    *ret_end = all;
}

static int mirror_copy(struct mirror *m, char *end)
{
    struct kvs_range_req req = {0};
    struct kvs_range_iter *iter;
    const struct kvs_kv *kv;
    struct kvs_error error;
    int code = EXIT_OK;

    mirror_range(m, &req.key, &req.range_end);
    if (m->prefix.len > 0) {
        req.range_end = (struct kvs_view){end, kvs_prefix_end(m->prefix, end)};
    }
    if (kvs_range_iter_open(m->ctl->client, &req, 0, &iter) != 0) {
        return ctl_fail(EXIT_ERROR, "out of memory");
    }
    while (code == EXIT_OK) {
        if (kvs_range_iter_next(iter, &kv, &error) != 0) {
            code = ctl_fail_kvs(&error);
        } else if (kv == NULL) {
            break;
        } else {
            code = mirror_add(m, kv, false);
        }
        mirror_tell(m);
        if (interrupt_came(&m->interrupt, 0)) {
            code = EXIT_INTERRUPTED;
        }
    }
    m->next = kvs_range_iter_header(iter).revision + 1;
    kvs_range_iter_close(iter);
    return code == EXIT_OK ? mirror_commit(m) : code;
}

/* A revision stays one transaction, if the destination takes as many operations. */
static int mirror_events(struct mirror *m, const struct kvs_watch_resp *resp)
{
    int code = EXIT_OK;

    for (size_t i = 0; i < resp->n_events && code == EXIT_OK; i++) {
        const struct kvs_event *e = &resp->events[i];

        if (i > 0 && e->kv.mod_revision != resp->events[i - 1].kv.mod_revision) {
            code = mirror_commit(m);
        }
        if (code == EXIT_OK) {
            code = mirror_add(m, &e->kv, e->type == KVS_EVENT_DELETE);
        }
    }
    return code == EXIT_OK ? mirror_commit(m) : code;
}

static int mirror_follow(struct mirror *m, char *end)
{
    struct kvs_watch_create_req req = {.start_revision = m->next};
    struct kvs_watch_reader *reader;
    const struct kvs_watch_resp *resp;
    struct kvs_error error;
    int code = EXIT_OK;

    mirror_range(m, &req.key, &req.range_end);
    if (m->prefix.len > 0) {
        req.range_end = (struct kvs_view){end, kvs_prefix_end(m->prefix, end)};
    }
    if (kvs_watch_reader_open(m->ctl->client, &req, 0, &reader) != 0) {
        return ctl_fail(EXIT_ERROR, "out of memory");
    }
    while (code == EXIT_OK) {
        int err = kvs_watch_reader_next(reader, WAIT_MS, &resp, &error);

        if (err == 0) {
            code = mirror_events(m, resp);
            kvs_resp_free(resp);
        } else if (err != KVS_E_TIMEOUT) {
            code = ctl_fail_kvs(&error);
        }
        mirror_tell(m);
        if (code == EXIT_OK && interrupt_came(&m->interrupt, 0)) {
            code = EXIT_INTERRUPTED;
        }
    }
    kvs_watch_reader_close(reader);
    return code;
}

/* ---- the command ---- */

static const char *or_null(const char *text)
{
    return *text != '\0' ? text : NULL;
}

static struct kvs_client *open_destination(struct ctl *ctl)
{
    struct kvs_client_options options;
    struct ctl_user user = {.password = NULL};
    struct kvs_client *client;
    struct kvs_error error;
    int err;

    ctl_client_options(ctl, &options);
    options.endpoints = ctl->args[0];
    options.tls = (struct kvs_client_tls){.ca_file = or_null(ctl_string(ctl, "dest-cacert")),
                                          .cert_file = or_null(ctl_string(ctl, "dest-cert")),
                                          .key_file = or_null(ctl_string(ctl, "dest-key"))};
    options.use_tls = !ctl_bool(ctl, "dest-insecure-transport");
    if (!ctl_take_user(&user, ctl_string(ctl, "dest-user"), ctl_string(ctl, "dest-password"),
                       &options)) {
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

static int mirror(struct mirror *m)
{
    char *end = ctl_alloc(m->prefix.len);
    int code = EXIT_OK;

    m->txn = kvs_txn_builder_new();
    m->next = ctl_int(m->ctl, "rev");
    if (m->txn == NULL) {
        code = ctl_fail(EXIT_ERROR, "out of memory");
    }
    if (code == EXIT_OK && m->next == 0) {
        code = mirror_copy(m, end);
    }
    if (code == EXIT_OK) {
        code = mirror_follow(m, end);
    }
    kvs_txn_builder_free(m->txn);
    ctl_free(end);
    return code;
}

static int mirror_run(struct ctl *ctl)
{
    struct mirror m = {.ctl = ctl, .told = time(NULL)};
    const char *dest_prefix = ctl_string(ctl, "dest-prefix");
    int code;

    if (ctl->n_args != 1) {
        return ctl_fail(EXIT_BAD_ARGS, "make-mirror takes one destination argument");
    }
    if (*dest_prefix != '\0' && ctl_bool(ctl, "no-dest-prefix")) {
        return ctl_fail(EXIT_BAD_ARGS,
                        "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, "
                        "choose one");
    }
    m.ops_max = (uint64_t)ctl_int(ctl, "max-txn-ops");
    if (m.ops_max == 0) {
        return ctl_fail(EXIT_BAD_ARGS, "--max-txn-ops must be at least 1");
    }
    m.prefix = ctl_view(ctl_string(ctl, "prefix"));
    m.dest_prefix = *dest_prefix != '\0'              ? ctl_view(dest_prefix)
                    : ctl_bool(ctl, "no-dest-prefix") ? (struct kvs_view){0}
                                                      : m.prefix;
    code = interrupt_open(&m.interrupt);
    if (code != 0) {
        return code;
    }
    m.to = open_destination(ctl);
    code = m.to != NULL && ctl_client(ctl) != NULL ? mirror(&m) : EXIT_BAD_CONNECTION;
    kvs_client_close(m.to);
    return code;
}

const struct command command_make_mirror = {
    "make-mirror", "[options] <destination>",
    "Copies keys and their changes to another cluster, without preserving revisions", mirror_flags,
    mirror_run};
