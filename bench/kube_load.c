/* The load generator for the Kubernetes API: one kind of request, from a number of clients,
 * each with one outstanding. "{n}" in path and body becomes the request's number, so that each
 * creates or reads another object. bench/kube runs it.
 *
 * With --watch the latency is not that of the answer but of the event: from sending a request until
 * a watch of that path tells of it, one after the other. */
#include <ctype.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/attr.h"
#include "base/view.h"
#include "hist.h"
#include "kube_http.h"
#include "kube_protobuf.h"
#include "procs.h"
#include "rpc/rpc_client_http.h"

enum { CLIENTS_MAX = 1000, FIELDS_MAX = 16, BODIES_MAX = 500 };

/* Replaces "{n}" before a body is encoded. Numbers of the same width leave all lengths valid. */
static const char wide_mark[] = "{nnnnnn}";

static const char usage[] =
    "usage: kubebench --server HOST:PORT --ca F --cert F --key F --path P [flags]\n"
    "  --method M     (GET)           --body TEXT     request body; up to 500 are sent in turn\n"
    "  --fields TEXT  additional header fields, each terminated by \\r\\n\n"
    "  --clients N    (1)             --seconds N     maximum duration (5)\n"
    "  --count N      maximum number of requests; 0: no limit (0)\n"
    "  --keys N       restart the numbering after N; 0: never (0)\n"
    "  --first N      the first number (0)\n"
    "  --watch PATH   wait for the watch event of each request\n"
    "  --http2        all clients share one HTTP/2 connection; not with --watch\n"
    "  --protobuf     send the JSON of --body as protobuf; numbers get eight digits\n"
    "  --warm         begin when every client has got /version, to leave out TLS handshakes\n"
    "  --pids LIST    process ids of servers whose CPU and memory to report\n";

struct options {
    const char *server;
    const char *method;
    const char *path;
    const char *bodies[BODIES_MAX];
    size_t n_bodies;
    const char *fields;
    const char *watch;
    unsigned clients;
    unsigned seconds;
    uint64_t count;
    uint64_t keys;
    uint64_t first;
    bool http2;
    bool protobuf;
    bool warm;
    struct tls_options tls;
    struct procs pids;
};

struct client {
    struct kube_http http;
    struct rpc_client_http http2;
    struct bench *bench;
    uint64_t begun_ns;
};

struct bench {
    struct options options;
    struct loop *loop;
    struct client *clients;
    struct client watcher;
    struct rpc_client *http2;
    struct rpc_metadata fields[FIELDS_MAX]; /* for HTTP/2 */
    size_t n_fields;
    struct buf field_text;
    struct buf encoded[BODIES_MAX]; /* the bodies with --protobuf */
    struct buf path;                /* of the latest request */
    struct buf body;
    struct loop_timer end;
    uint64_t n_sent;
    uint64_t n_done;
    uint64_t n_errors;
    uint64_t n_bytes;
    unsigned first_error; /* its status */
    unsigned n_busy;
    unsigned n_cold; /* clients that --warm waits for */
    bool ending;
    uint64_t begun_ns;
    uint64_t begun_cpu_us;
    struct procs_sample before;
    uint64_t ended_ns;
    struct hist latency_ns;
};

static uint64_t now_ns(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

/* --- requests --------------------------------------------------------------------------------- */

static void fail(const char *what, const char *why)
{
    (void)fprintf(stderr, "kubebench: %s: %s\n", what, why);
    exit(1);
}

/* Sets `to` to `text` with each `mark` replaced, and a 0 byte that does not count. */
static void expand(struct buf *to, struct kvs_view text, const char *mark, const char *with)
{
    const char *from = text.data;
    const char *end = from + text.len;
    const char *at;

    to->len = 0;
    while ((at = memmem(from, (size_t)(end - from), mark, strlen(mark))) != NULL) {
        buf_append(to, from, (size_t)(at - from));
        buf_append(to, with, strlen(with));
        from = at + strlen(mark);
    }
    buf_append(to, from, (size_t)(end - from));
    buf_append(to, "", 1);
    to->len--;
}

static void maybe_stop(struct bench *b)
{
    if (b->ending && b->n_busy == 0) {
        b->ended_ns = now_ns();
        loop_stop(b->loop);
    }
}

static void
client_send(struct client *c, const char *method, struct kvs_view path, struct kvs_view body)
{
    struct bench *b = c->bench;
    struct rpc_http_question question = {
        .method = method, .path = path, .fields = b->fields, .n_fields = b->n_fields, .body = body};

    if (b->http2 == NULL) {
        kube_http_send(&c->http, method, path.data, b->options.fields, body);
    } else if (rpc_client_http_start(b->http2, &c->http2, &question) != 0) {
        fail("cannot send", path.data);
    }
}

static void client_next(struct client *c)
{
    struct bench *b = c->bench;
    const struct options *o = &b->options;
    uint64_t n = o->first + (o->keys == 0 ? b->n_sent : b->n_sent % o->keys);
    size_t turn = n % o->n_bodies;
    char number[24];

    if (b->ending || (o->count > 0 && b->n_sent == o->count)) {
        b->ending = true;
        maybe_stop(b);
        return;
    }
    (void)snprintf(number, sizeof number, "%0*" PRIu64, o->protobuf ? (int)strlen(wide_mark) : 1,
                   n);
    expand(&b->path, view_str(o->path), "{n}", number);
    if (o->protobuf) {
        expand(&b->body, buf_view(&b->encoded[turn]), wide_mark, number);
    } else {
        expand(&b->body, view_str(o->bodies[turn]), "{n}", number);
    }
    b->n_sent++;
    b->n_busy++;
    c->begun_ns = now_ns();
    client_send(c, o->method, buf_view(&b->path), buf_view(&b->body));
}

static void begin(struct bench *b)
{
    b->n_bytes = 0;
    b->before = procs_sample(&b->options.pids);
    b->begun_cpu_us = procs_cpu_us(0);
    b->begun_ns = now_ns();
    loop_timer_start(&b->end, (uint64_t)b->options.seconds * 1000);
}

static void client_start(struct client *c)
{
    if (c->bench->options.warm) {
        client_send(c, "GET", view_str("/version"), view_str(""));
    } else {
        client_next(c);
    }
}

static void client_on_open(struct kube_http *h)
{
    client_start(container_of(h, struct client, http));
}

static void client_done(struct client *c, unsigned status)
{
    struct bench *b = c->bench;

    if (b->n_cold > 0) {
        if (--b->n_cold == 0) {
            begin(b);
            for (unsigned i = 0; i < b->options.clients; i++) {
                client_next(&b->clients[i]);
            }
        }
        return;
    }
    b->n_busy--;
    if (status >= 200 && status < 300) {
        b->n_done++;
    } else {
        b->first_error = b->n_errors++ == 0 ? status : b->first_error;
    }
    if (b->options.watch == NULL) {
        hist_add(&b->latency_ns, now_ns() - c->begun_ns);
        client_next(c);
    }
    maybe_stop(b);
}

static void client_on_answer(struct kube_http *h)
{
    struct client *c = container_of(h, struct client, http);

    c->bench->n_bytes += h->body_bytes;
    client_done(c, h->status);
}

static void client_on_close(struct kube_http *h, const char *why)
{
    struct client *c = container_of(h, struct client, http);

    if (!c->bench->ending) {
        fail("connection lost", why);
    }
}

/* --- HTTP/2 ----------------------------------------------------------------------------------- */

static void http2_on_body(struct rpc_client_call *call, struct kvs_view piece)
{
    container_of(call, struct client, http2.call)->bench->n_bytes += piece.len;
}

static void http2_on_done(struct rpc_client_call *call,
                          enum rpc_status status,
                          const char *text,
                          struct kvs_view response)
{
    struct client *c = container_of(call, struct client, http2.call);

    (void)response;
    if (status != RPC_OK) {
        fail("no response", text);
    }
    client_done(c, c->http2.code);
}

/* Splits `text` in place. */
static void http2_set_fields(struct bench *b, char *text)
{
    char *line;

    b->fields[b->n_fields++] = (struct rpc_metadata){"user-agent", view_str("kubebench/1")};
    while ((line = strtok_r(text, "\n", &text)) != NULL) {
        char *value = strchr(line, ':');

        if (value == NULL || b->n_fields == FIELDS_MAX) {
            fail("--fields: invalid, or too many", line);
        }
        *value++ = '\0';
        for (char *at = line; *at != '\0'; at++) {
            *at = (char)tolower((unsigned char)*at);
        }
        b->fields[b->n_fields++] =
            (struct rpc_metadata){line, view_str(value + strspn(value, " "))};
    }
}

static int http2_start(struct client *c, const struct net_addr *addr, struct tls_context *tls)
{
    struct bench *b = c->bench;
    struct rpc_client_options options = {.target = *addr, .tls = tls};

    if (b->http2 == NULL) {
        int err = rpc_client_new(b->loop, &options, &b->http2);

        if (err != 0) {
            return err;
        }
        expand(&b->field_text, view_str(b->options.fields), "\r\n", "\n");
        http2_set_fields(b, (char *)b->field_text.data);
    }
    c->http2.call.on_message = http2_on_body;
    c->http2.call.on_done = http2_on_done;
    client_start(c);
    return 0;
}

/* --- the watch -------------------------------------------------------------------------------- */

static void watcher_on_open(struct kube_http *h)
{
    struct client *c = container_of(h, struct client, http);

    kube_http_send(h, "GET", c->bench->options.watch, "", view_make("", 0));
}

/* An event may come before the answer to its request, and in pieces: its end is a line's. */
static void watcher_on_body(struct kube_http *h, struct kvs_view piece)
{
    struct bench *b = container_of(h, struct client, http)->bench;

    if (b->n_sent > 0 && memchr(piece.data, '\n', piece.len) != NULL) {
        hist_add(&b->latency_ns, now_ns() - b->clients[0].begun_ns);
        client_next(&b->clients[0]);
    }
}

/* --- the run ---------------------------------------------------------------------------------- */

static void on_time(struct loop_timer *t)
{
    struct bench *b = container_of(t, struct bench, end);

    b->ending = true;
    maybe_stop(b);
}

static int connect_one(struct bench *b, struct client *c, struct tls_context *tls)
{
    struct net_addr addr = {.tls = true};
    const char *colon = strrchr(b->options.server, ':');

    c->bench = b;
    c->http.on_close = client_on_close;
    c->http.on_answer = client_on_answer;
    if (c == &b->watcher) {
        c->http.on_open = watcher_on_open;
        c->http.on_body = watcher_on_body;
    } else {
        c->http.on_open = client_on_open;
    }
    if (colon == NULL) {
        return KVS_E_INVALID;
    }
    (void)snprintf(addr.host, sizeof addr.host, "%.*s", (int)(colon - b->options.server),
                   b->options.server);
    addr.port = (uint16_t)strtoul(colon + 1, NULL, 10);
    return b->options.http2 ? http2_start(c, &addr, tls)
                            : kube_http_connect(&c->http, b->loop, &addr, tls);
}

static void report(const struct bench *b)
{
    struct procs_sample after = procs_sample(&b->options.pids);
    double seconds = (double)(b->ended_ns - b->begun_ns) / 1e9;
    double n = b->n_done == 0 ? 1 : (double)b->n_done;

    (void)printf(
        "{\"ops\": %" PRIu64 ", \"per_s\": %.1f, \"errors\": %" PRIu64
        ", \"first_error\": %u, \"p50_us\": %.1f, \"p99_us\": %.1f, \"bytes\": %" PRIu64
        ", \"cpu_us_per_op\": %.1f, \"rss_kb\": %" PRIu64 ", \"own_cpu_us_per_op\": %.1f}\n",
        b->n_done, (double)b->n_done / seconds, b->n_errors, b->first_error,
        (double)hist_at(&b->latency_ns, 500) / 1000, (double)hist_at(&b->latency_ns, 990) / 1000,
        b->n_bytes, (double)(after.cpu_us - b->before.cpu_us) / n, after.rss_kb,
        (double)(procs_cpu_us(0) - b->begun_cpu_us) / n);
}

static bool parse(int argc, char **argv, struct options *o)
{
    static const struct option flags[] = {
        {"server", 1, NULL, 's'},  {"ca", 1, NULL, 'a'},       {"cert", 1, NULL, 'c'},
        {"key", 1, NULL, 'k'},     {"path", 1, NULL, 'p'},     {"method", 1, NULL, 'm'},
        {"body", 1, NULL, 'b'},    {"fields", 1, NULL, 'f'},   {"clients", 1, NULL, 'n'},
        {"seconds", 1, NULL, 't'}, {"count", 1, NULL, 'x'},    {"keys", 1, NULL, 'y'},
        {"first", 1, NULL, 'z'},   {"watch", 1, NULL, 'w'},    {"pids", 1, NULL, 'i'},
        {"http2", 0, NULL, '2'},   {"protobuf", 0, NULL, 'u'}, {"warm", 0, NULL, 'r'},
        {NULL, 0, NULL, 0}};
    const char **texts[128] = {
        ['s'] = &o->server,       ['a'] = &o->tls.ca_file, ['c'] = &o->tls.cert_file,
        ['k'] = &o->tls.key_file, ['p'] = &o->path,        ['m'] = &o->method,
        ['f'] = &o->fields,       ['w'] = &o->watch};
    uint64_t *numbers[128] = {['x'] = &o->count, ['y'] = &o->keys, ['z'] = &o->first};
    bool *switches[128] = {['2'] = &o->http2, ['u'] = &o->protobuf, ['r'] = &o->warm};
    int flag;

    while ((flag = getopt_long(argc, argv, "", flags, NULL)) != -1) {
        if (flag == '?' || (flag == 'b' && o->n_bodies == BODIES_MAX)) {
            return false;
        }
        if (texts[flag] != NULL) {
            *texts[flag] = optarg;
        } else if (numbers[flag] != NULL) {
            *numbers[flag] = strtoull(optarg, NULL, 10);
        } else if (flag == 'b') {
            o->bodies[o->n_bodies++] = optarg;
        } else if (flag == 'n') {
            o->clients = (unsigned)strtoul(optarg, NULL, 10);
        } else if (flag == 't') {
            o->seconds = (unsigned)strtoul(optarg, NULL, 10);
        } else if (switches[flag] != NULL) {
            *switches[flag] = true;
        } else if (procs_parse(optarg, &o->pids) != 0) {
            return false;
        }
    }
    if (o->n_bodies == 0) {
        o->bodies[o->n_bodies++] = "";
    }
    return o->server != NULL && o->path != NULL && o->clients > 0 && o->clients <= CLIENTS_MAX &&
           (o->watch == NULL || (o->clients == 1 && !o->http2));
}

int main(int argc, char **argv)
{
    static struct bench b = {
        .options = {.method = "GET", .fields = "", .clients = 1, .seconds = 5}};
    struct tls_context *tls;
    struct kvs_error error = {0};

    if (!parse(argc, argv, &b.options)) {
        (void)fputs(usage, stderr);
        return 2;
    }
    if (tls_context_new_client(&b.options.tls, &tls, &error) != 0 || loop_new(&b.loop) != 0) {
        (void)fprintf(stderr, "kubebench: %s\n", error.msg);
        return 1;
    }
    for (size_t i = 0; b.options.protobuf && i < b.options.n_bodies; i++) {
        expand(&b.body, view_str(b.options.bodies[i]), "{n}", wide_mark);
        if (!kube_protobuf_from_json(&b.encoded[i], buf_view(&b.body))) {
            fail("--protobuf", "--body must be an object of a built-in apiVersion and kind");
        }
    }
    b.clients = calloc(b.options.clients, sizeof *b.clients);
    b.n_cold = b.options.warm ? b.options.clients : 0;
    loop_timer_init(b.loop, &b.end, on_time);
    begin(&b);
    if (b.clients == NULL || (b.options.watch != NULL && connect_one(&b, &b.watcher, tls) != 0)) {
        return 1;
    }
    for (unsigned i = 0; i < b.options.clients; i++) {
        if (connect_one(&b, &b.clients[i], tls) != 0) {
            return 1;
        }
    }
    loop_run(b.loop);
    report(&b);
    return b.n_errors == 0 && b.n_cold == 0 ? 0 : 1;
}
