#include "cluster/local/probe.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/local/rootless.h"
#include "cluster/script/scratch.h"
#include "loop/tls.h"
#include "rpc/rpc_client_http.h"

enum { PROBLEM_MAX = 256 };

struct request {
    struct rpc_client_http http;
    struct probe *probe;
    const char *problem;
    bool is_done;
};

static void request_done(struct rpc_client_call *call,
                         enum rpc_status status,
                         const char *text,
                         struct kvs_view body)
{
    struct request *r = container_of(call, struct request, http.call);

    r->is_done = true;
    if (status == RPC_DEADLINE_EXCEEDED) {
        r->problem = textf("no response within %u s", r->probe->timeout_ms / 1000);
    } else if (status != RPC_OK) {
        r->problem = textf("%s", text != NULL ? text : "no response");
    } else if (r->probe->kind == PROBE_HTTP && r->http.code != 200) {
        r->problem = textf("%s returned status %u", r->probe->path, r->http.code);
    } else if (r->probe->summarize != NULL) {
        r->probe->summary = r->probe->summarize(body);
    }
}

/* Frees nothing: the process ends next. */
static const char *ask(struct probe *p, const struct net_addr *target)
{
    const struct rpc_http_question question = {
        .method = "GET", .path = view_str(p->path), .timeout_ms = p->timeout_ms};
    struct rpc_client_options options = {.target = *target,
                                         .connect_timeout_ms = 2 * p->timeout_ms};
    struct request r = {.http.call.on_done = request_done, .probe = p};
    struct kvs_error error = {0};
    struct rpc_client *client = NULL;
    struct loop *loop = NULL;
    int err;

    if (target->tls) {
        const struct tls_options tls = {.cert_file = textf("%s.crt", p->identity),
                                        .key_file = textf("%s.key", p->identity),
                                        .insecure_skip_verify = true};

        if (tls_context_new_client(&tls, &options.tls, &error) != 0) {
            return textf("%s", error.msg);
        }
    }
    options.authority = net_addr_is_unix(target) ? "localhost" : NULL;
    err = loop_new(&loop);
    err = err != 0 ? err : rpc_client_new(loop, &options, &client);
    if (err == 0) {
        err = p->kind == PROBE_HTTP
                  ? rpc_client_http_start(client, &r.http, &question)
                  : rpc_client_unary(client, &r.http.call, p->path, view_str(""), p->timeout_ms);
    }
    while (err == 0 && !r.is_done) {
        (void)loop_turn(loop, true);
    }
    return err != 0 ? kvs_strerror(err) : r.problem;
}

static const char *try_connect(const struct probe *p, const struct net_addr *target)
{
    const struct timeval timeout = {.tv_sec = p->timeout_ms / 1000,
                                    .tv_usec = (suseconds_t)(p->timeout_ms % 1000) * 1000};
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(target->port)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    if (inet_pton(AF_INET, target->host, &at.sin_addr) != 1) {
        return "not an IPv4 address";
    }
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) != 0 ||
        connect(fd, (struct sockaddr *)&at, sizeof at) != 0) {
        return strerror(errno == EINPROGRESS ? ETIMEDOUT : errno);
    }
    return NULL;
}

static const char *probe_run(struct probe *p)
{
    struct net_addr target;

    if (net_addr_parse(p->url, &target) != 0) {
        return textf("invalid address %s", p->url);
    }
    if (p->network != 0 && !rootless_enter_network(p->network)) {
        return textf("cannot enter its network namespace: %s", strerror(errno));
    }
    return p->kind == PROBE_CONNECT ? try_connect(p, &target) : ask(p, &target);
}

void probe_start(struct probe *p)
{
    int ends[2];

    p->summary = "";
    p->child = -1;
    p->output = -1;
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return;
    }
    p->output = ends[0];
    p->child = fork();
    if (p->child == 0) {
        const char *problem = probe_run(p);

        (void)dprintf(ends[1], "%s", problem != NULL ? problem : p->summary);
        _exit(problem != NULL);
    }
    (void)close(ends[1]);
}

const char *probe_finish(struct probe *p)
{
    char *problem = scratch_alloc(PROBLEM_MAX + 1);
    int status = 1;

    while (p->child > 0 && waitpid(p->child, &status, 0) < 0 && errno == EINTR) {
    }
    if (p->output >= 0) {
        (void)!read(p->output, problem, PROBLEM_MAX);
        (void)close(p->output);
    }
    p->summary = status == 0 ? problem : "";
    return status == 0 ? NULL : *problem != '\0' ? problem : "the check could not be run";
}
