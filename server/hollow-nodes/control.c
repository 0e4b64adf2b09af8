/* Failures on command:  curl -X POST http://127.0.0.1:PORT/nodes/node02/stop */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/view.h"
#include "hollow.h"
#include "rpc/rpc_server.h"

static void control_reply(struct rpc_call *call, unsigned code, struct buf *text)
{
    rpc_http_reply(call, code, "application/json", NULL, 0, buf_take(text));
}

static void control_write_status(const struct hollow *h, struct buf *to)
{
    size_t registered = 0;
    size_t stopped = 0;
    size_t running = 0;
    size_t pods = 0;

    for (size_t i = 0; i < h->n_nodes; i++) {
        registered += h->nodes[i].registered;
        stopped += h->nodes[i].stopped;
    }
    for (size_t i = 0; i < h->n_links; i++) {
        struct kube_keymap_at at = {0, 0};
        const struct hollow_pod *hp;

        while ((hp = kube_keymap_next(&h->links[i].pods, &at, NULL)) != NULL) {
            pods++;
            running += hp->pod.worker->ready;
        }
    }
    buf_printf(to,
               "{\"nodes\":%zu,\"registered\":%zu,\"stopped\":%zu,\"pods\":%zu,\"ready\":%zu,"
               "\"calls\":%" PRIu64 ",\"refused\":%" PRIu64 ",\"services\":%" PRIu64 "}\n",
               h->n_nodes, registered, stopped, pods, running, h->calls.sent, h->calls.failed,
               h->services_received);
}

/* "/nodes/NAME/VERB"; NULL if it is none of ours. */
static struct node *control_node(struct hollow *h, struct kvs_view path, struct kvs_view *ret_verb)
{
    static const char prefix[] = "/nodes/";
    const char *name = (const char *)path.data + sizeof prefix - 1;
    const char *slash;

    if (path.len < sizeof prefix || memcmp(path.data, prefix, sizeof prefix - 1) != 0) {
        return NULL;
    }
    slash = memchr(name, '/', path.len - sizeof prefix + 1);
    if (slash == NULL) {
        return NULL;
    }
    *ret_verb = view_make(slash + 1, path.len - (size_t)(slash + 1 - (const char *)path.data));
    return nodes_find(h, view_make(name, (size_t)(slash - name)));
}

/* --- who may give commands -------------------------------------------------------------------- */

/* The file is made anew, so that it has no earlier mode, owner or reader. */
static int control_make_token(struct hollow *h, const char *path, struct kvs_error *error)
{
    uint64_t random[2];
    int fd = -1;
    bool ok = getrandom(random, sizeof random, 0) == sizeof random &&
              (unlink(path) == 0 || errno == ENOENT);

    if (ok) {
        (void)snprintf(h->authorization, sizeof h->authorization,
                       "Bearer %016" PRIx64 "%016" PRIx64, random[0], random[1]);
        fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    }
    ok = fd >= 0 && dprintf(fd, "%s\n", h->authorization + strlen("Bearer ")) > 0;
    if (!ok) {
        (void)snprintf(error->msg, sizeof error->msg, "--control-token-file %.150s: %s", path,
                       strerror(errno));
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return ok ? 0 : KVS_E_IO;
}

/* In constant time. */
static bool control_is_allowed(const struct hollow *h, struct rpc_call *call)
{
    size_t len = strlen(h->authorization);
    struct kvs_view given = {NULL, 0};
    unsigned differs = 0;

    if (len > 0 && (!rpc_call_header(call, "authorization", &given) || given.len != len)) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        differs |= ((const uint8_t *)given.data)[i] ^ (uint8_t)h->authorization[i];
    }
    return differs == 0;
}

/* --- requests --------------------------------------------------------------------------------- */

static void control_handle(void *ctx, struct rpc_call *call)
{
    struct hollow *h = ctx;
    struct kvs_view path = rpc_call_path(call);
    struct kvs_view verb = {NULL, 0};
    struct node *n = control_node(h, path, &verb);
    struct buf text;
    unsigned code = 200;

    buf_init(&text);
    if (n != NULL && !control_is_allowed(h, call)) {
        buf_append_str(&text, "{\"error\":\"this command needs the header Authorization: Bearer "
                              "TOKEN, with the token of --control-token-file\"}\n");
        control_reply(call, 401, &text);
        return;
    }
    if (n != NULL && view_equal_str(verb, "stop")) {
        node_stop(n);
    } else if (n != NULL && view_equal_str(verb, "start")) {
        node_start(n);
    } else if (!view_equal_str(path, "/status")) {
        code = 404;
    }
    if (code == 200) {
        control_write_status(h, &text);
    } else {
        buf_append_str(&text, "{\"error\":\"GET /status, POST /nodes/NAME/stop, .../start\"}\n");
    }
    control_reply(call, code, &text);
}

int control_open(struct hollow *h, const char *address, struct kvs_error *error)
{
    struct net_addr addr;
    uint16_t port;
    int err = net_addr_parse(address, &addr);

    if (err != 0) {
        (void)snprintf(error->msg, sizeof error->msg, "invalid --control address \"%s\"", address);
        return err;
    }
    err = rpc_server_new(h->loop, NULL, h->log, &h->control);
    if (err != 0) {
        return err;
    }
    rpc_http(h->control, control_handle, h);
    err = rpc_listen(h->control, &addr, NULL, RPC_LISTEN_HTTP, 0, &port, error);
    if (err == 0 && h->options.control_token_file != NULL) {
        err = control_make_token(h, h->options.control_token_file, error);
    }
    if (err == 0) {
        log_info(h->log, "waiting for commands", LOG_U64("port", port));
    }
    return err;
}
